//! Edge cases that the supervisor must handle, implemented in `tests/programs/traps.c`.

use std::net::UdpSocket;
use std::path::Path;
use std::process::Command;
use std::{fs, io};

use anachron_supervisor::{Clocks, KillReason, PolicyViolation, RunStatus, StartError, Supervisor};

use crate::programs::{Transcript, c_program, run_until, start};

/// Runs the named case to completion.
fn run_case(name: &str) -> Option<Transcript> {
    Some(run_until(&mut start(c_program(name), 1)?, &[], 60_000))
}

fn assert_output(name: &str, expected: &[&str]) {
    if let Some(transcript) = run_case(name) {
        assert_eq!(transcript.texts(), expected, "{transcript:?}");
        assert!(matches!(transcript.status, RunStatus::Ended(status) if status.success()), "{transcript:?}");
    }
}

#[test]
fn timers_fire_slightly_late() {
    assert_output("late", &["polls 1"]);
}

#[test]
fn busy_polling_advances_time() {
    assert_output("polls", &["elapsed 20"]);
}

#[test]
fn polling_a_ready_file_takes_no_time_unless_it_never_ends() {
    assert_output("ready", &["elapsed 0", "done"]);
}

#[test]
fn spinning_on_clock_advances_time() {
    assert_output("spins", &["elapsed 40"]);
}

#[test]
fn computation_takes_no_virtual_time() {
    assert_output("computes", &["elapsed 0"]);
}

#[test]
fn blocking_calls_use_virtual_time() {
    let expected = ["select 0", "set 0", "ppoll 0", "epoll 0", "condition 110", "elapsed 1040"];
    assert_output("waits", &expected);
}

#[test]
fn forked_child_sees_virtual_time() {
    assert_output("forks", &["child 5", "status 3", "parent 5"]);
}

#[test]
fn signal_interrupts_wait_before_sender_resumes() {
    assert_output("signals", &["interrupted 1", "handled 1", "exists 0", "raised 2", "restart 3"]);
}

#[test]
fn randomness_addresses_and_pids_are_deterministic() {
    let Some(first) = run_case("random") else { return };
    assert_eq!(run_case("random").as_ref(), Some(&first));
    assert!(first.texts().contains(&"pid_is_tid 1"), "{first:?}");
    let other = run_until(
        &mut start(c_program("random"), 2).expect("supervision was available for the first run"),
        &[],
        1,
    );
    let same = first.texts().iter().zip(other.texts()).filter(|(a, b)| **a == *b).count();
    assert_eq!(same, 2, "only the address and `pid_is_tid` should match: {first:?} {other:?}");
}

#[test]
fn the_seed_determines_the_random_device_of_cxx() {
    let source = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("device-{}.cc", std::process::id()));
    let (text, program) = (
        "#include <cstdio>\n#include <random>\nint main() { printf(\"%u\", std::random_device()()); }",
        source.with_extension(""),
    );
    fs::write(&source, text).expect("the file can be written");
    if Command::new("c++").arg(&source).arg("-o").arg(&program).status().is_err() {
        return test_support::report_skip("c++ not found");
    }
    let runs = [1, 1, 2].map(|seed| Some(run_until(&mut start(Command::new(&program), seed)?, &[], 1)));
    fs::remove_file(source).and(fs::remove_file(program)).expect("the files exist");
    assert!(runs[0].is_none() || runs[0] == runs[1] && runs[0] != runs[2], "{runs:?}");
}

#[test]
fn cycle_frequency_need_not_be_measured() {
    assert_output("frequency", &["known 1"]);
}

#[test]
fn network_access_is_denied_and_recorded() {
    let receiver = UdpSocket::bind("127.0.0.1:0").expect("a free port");
    receiver.set_nonblocking(true).expect("the socket is open");
    let mut command = c_program("network");
    command.env("PORT", receiver.local_addr().expect("the socket is bound").port().to_string());
    let Some(mut supervisor) = start(command, 1) else { return };
    let expected = ["connect 13", "sendto 13", "sendmsg 13", "write -1", "io_uring 38"];
    assert_eq!(run_until(&mut supervisor, &[], 1).texts(), expected);
    assert_eq!(receiver.recv(&mut [0]).map_err(|error| error.kind()), Err(io::ErrorKind::WouldBlock));
    assert_eq!(supervisor.violations().collect::<Vec<_>>(), [PolicyViolation::Socket]);
}

#[test]
fn binding_socket_is_not_a_violation() {
    let Some(mut supervisor) = start(c_program("binds"), 1) else { return };
    let expected = ["udp 0", "has_port 1", "device 0", "tcp 0", "backlog 0", "ready 0"];
    assert_eq!(run_until(&mut supervisor, &[], 100).texts(), expected);
    assert_eq!(supervisor.violations().count(), 0);
}

#[test]
fn timerfd_uses_virtual_time() {
    assert_output("timerfd", &["first 100", "count 3", "epoll 140", "interval 10", "disarmed 0"]);
}

#[test]
fn alarms_interrupt_waits_in_virtual_time() {
    assert_output("alarms", &["replaced 5", "alarm 2000", "poll 1", "handled 5", "left 19"]);
}

#[test]
fn posix_timers_use_virtual_time() {
    assert_output("posix_timers", &["value 7", "elapsed 3000", "thread 8"]);
}

#[test]
fn repeated_short_sleeps_are_coalesced() {
    assert_output("naps", &["coalesced 1", "monitor 1"]);
}

#[test]
fn wall_clocks_agree_and_increase() {
    assert_output("clocks", &["alarm_is_wall 1", "increases 1", "exceeds_microsecond 1"]);
}

/// Counts the running processes whose command line contains `name`.
fn count_processes(name: &str) -> usize {
    let listing = Command::new("ps").args(["-eo", "args"]).output().expect("`ps` runs").stdout;
    String::from_utf8_lossy(&listing)
        .lines()
        .filter(|line| line.contains(name) && !line.contains("ps -eo"))
        .count()
}

#[test]
fn leftover_processes_are_killed() {
    let Some(mut supervisor) = start(c_program("daemon"), 1) else { return };
    assert_eq!(run_until(&mut supervisor, &[], 1).texts(), ["forked 1"]);
    assert_eq!(supervisor.violations().collect::<Vec<_>>(), [PolicyViolation::LeftBehind]);
    drop(supervisor);
    assert_eq!(count_processes("traps daemon"), 0);
}

/// Returns a shell command that runs the test program. `prefix` is either empty or `exec`.
fn shell_wrapper(prefix: &str) -> Command {
    let program = c_program("late").get_program().to_owned();
    let mut command = Command::new("sh");
    command
        .arg("-c")
        .arg(format!("cd \"$(dirname \"$0\")\" && {prefix} ./traps polls; echo ends"))
        .arg(program);
    command
}

#[test]
fn supports_wrapper_scripts() {
    for (prefix, expected) in [("", &["elapsed 20", "ends"][..]), ("exec", &["elapsed 20"])] {
        let Some(mut supervisor) = start(shell_wrapper(prefix), 1) else { return };
        assert_eq!(run_until(&mut supervisor, &[], 100).texts(), expected);
    }
}

#[test]
fn drop_kills_wrapped_program() {
    let Some(mut supervisor) = start(shell_wrapper(""), 1) else { return };
    assert_eq!(run_until(&mut supervisor, &[], 5).status, RunStatus::Quiet);
    assert_eq!(count_processes("traps polls"), 2);
    drop(supervisor);
    assert_eq!(count_processes("traps polls"), 0);
}

#[test]
fn enforces_thread_limit() {
    let Some(mut supervisor) = start(c_program("threads"), 1) else { return };
    assert_eq!(run_until(&mut supervisor, &[], 1).texts(), ["stopped 1"]);
    assert!(supervisor.violations().any(|violation| violation == PolicyViolation::Threads));
}

#[test]
fn abort_is_reported_with_its_signal() {
    use std::os::unix::process::ExitStatusExt as _;
    let Some(transcript) = run_case("aborts") else { return };
    assert!(
        matches!(transcript.status, RunStatus::Ended(status) if status.signal() == Some(6)),
        "{transcript:?}"
    );
}

#[test]
fn reports_missing_program() {
    let missing = anachron_supervisor::Supervisor::start(
        Command::new("/no/such/program"),
        1,
        anachron_supervisor::Clocks { monotonic: 0, wall: 0 },
    );
    let message = missing.err().expect("the program does not exist").to_string();
    assert!(message.contains("No such file") || message.contains("virtual time here"), "{message}");
}

#[test]
fn rejects_non_executable_file() {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("no-program-{}", std::process::id()));
    fs::write(&file, "echo 5\n").expect("the file can be written");
    match Supervisor::start(Command::new(&file), 1, Clocks { monotonic: 0, wall: 0 }) {
        Err(StartError::Program(error)) => assert_eq!(error.kind(), io::ErrorKind::PermissionDenied),
        Err(StartError::NoCell(reason)) => {
            test_support::report_skip(&format!("virtual time is unavailable: {reason}"));
        }
        Err(error @ StartError::Clocks) => panic!("{error}"),
        Ok(_) => panic!("a non-executable file was started"),
    }
    fs::remove_file(file).expect("the file exists");
}

mod slow {
    use super::*;

    #[test]
    fn endless_retry_loop_is_killed() {
        let Some(transcript) = run_case("retries") else { return };
        assert_eq!(transcript.status, RunStatus::Restless(KillReason::Computes));
    }

    #[test]
    fn runaway_program_is_killed() {
        for (name, reason) in
            [("busy", KillReason::Computes), ("floods", KillReason::Writes), ("syscalls", KillReason::Calls)]
        {
            let Some(mut supervisor) = start(c_program(name), 1) else { return };
            supervisor.set_cpu_limit(1);
            assert_eq!(run_until(&mut supervisor, &[], 60_000).status, RunStatus::Restless(reason), "{name}");
            assert_eq!(count_processes(&format!("traps {name}")), 0);
        }
    }
}
