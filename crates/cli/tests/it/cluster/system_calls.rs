//! Programs on a host see the same results as on Linux.
//!
//! Every case runs on the real kernel and on a simulated host. It must pass on both, and log the same results.

use std::process::Command;

use super::{IDLE, assert_cases_pass, client, python, results, servers, write_cluster};
use crate::harness::{TestDir, report_skip};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/clusters");

/// Runs a shell command that runs cases, first natively and then on a server.
#[track_caller]
fn assert_like_linux(command: &str) {
    let dir = TestDir::new();
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", &command.replace("$CLUSTER_DIR", SCRIPTS)]).current_dir(dir.path());
    let native = shell.env_remove("IP").env_remove("SEEDS").env("OUTSIDE", dir.path()).output().unwrap();
    let native = String::from_utf8_lossy(&native.stderr);
    assert!(!native.contains("failed ") && native.ends_with("finished\n"), "on the real kernel:\n{native}");

    let dir = TestDir::new();
    let settings = format!("duration = '300s'\nenv.OUTSIDE = '{}'", dir.path().display());
    write_cluster(&dir, &[&settings, &servers("a", "", &format!("{command}; {IDLE}")), &client("")]);
    let Some(simulated) = assert_cases_pass(&dir, 1) else { return };
    let (simulated, native) = (results(&simulated), results(&native));
    for (index, (actual, expected)) in simulated.iter().zip(&native).enumerate() {
        assert_eq!(actual, expected, "after {:#?}", &native[index.saturating_sub(20)..index]);
    }
    assert_eq!(simulated.len(), native.len());
}

#[test]
fn threads_and_interrupted_calls() {
    let dir = TestDir::new();
    let program = dir.path().join("threads");
    match Command::new("cc").args(["-pthread", &format!("{SCRIPTS}/threads.c"), "-o"]).arg(&program).status()
    {
        Ok(status) => assert!(status.success()),
        Err(_) => return report_skip("cc not found"),
    }
    assert_like_linux(&format!("\"{}\"", program.display()));
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_machine_that_cannot_supervise_programs_is_told_why() {
    let dir = super::cluster(&[&client("")]);
    let wrapper = dir.path().join("unsupervised");
    let Ok(status) =
        Command::new("cc").args([&format!("{SCRIPTS}/unsupervised.c"), "-o"]).arg(&wrapper).status()
    else {
        return report_skip("cc not found");
    };
    assert!(status.success());
    if super::run(&dir, "").is_none() {
        return;
    }
    for (machine, cause) in [("listener", "networkingMode=NAT"), ("emulator", "under emulation")] {
        for arguments in ["cluster test.toml", "test --no-store -w echo --nodes 1 --bin /bin/true"] {
            let mut command = Command::new(&wrapper);
            command.args([machine, env!("CARGO_BIN_EXE_anachron")]).args(arguments.split(' '));
            let output = command.current_dir(dir.path()).output().unwrap();
            let stderr = String::from_utf8_lossy(&output.stderr);
            assert!(
                stderr.contains(cause) && !stderr.contains("5.9") && !output.status.success(),
                "{stderr}"
            );
        }
    }
}

/// Defines a test for each group of cases.
macro_rules! cases {
    ($script:literal: $($test:ident: $($case:ident)+;)+) => {$(
        #[test]
        fn $test() {
            assert_like_linux(&python(concat!($script, $(" ", stringify!($case)),+)));
        }
    )+};
}

cases! { "sockets.py":
    tcp_connections: addresses refused closing_with_unread_data_resets closing_a_listener_resets_its_backlog
        the_last_copy_closes_the_connection;
    tcp_reads_and_writes: receive_flags wait_for_all edge_triggered_transfer;
    blocked_socket_calls_wake: shutdown_wakes_blocked_calls signals_interrupt_blocked_calls;
    tcp_half_close: half_close;
    poll_reports_hangups_and_errors: half_close_sets_pollrdhup refusal_sets_pollerr;
    zero_linger_resets: zero_linger_resets;
    a_long_backlog_is_accepted: long_backlog;
    ports_are_shared_only_on_request: a_bound_port_is_in_use reuse_port;
    unconnected_reads_fail: unconnected_reads_fail;
    udp: datagrams control_messages;
    unix_sockets: unix_streams pass_a_connection a_socket_outside_the_disk_has_a_file;
    socket_options: options small_buffers_cause_short_sends;
    ended_connections: a_closed_connection_keeps_its_port connect_can_be_retried sigpipe;
    sendfile: send_a_file;
    interfaces_and_ipv6: interfaces dual_stack;
}

cases! { "processes.py":
    fork_and_wait: process_ids spawn wait_options orphans_get_another_parent;
    process_information: proc_describes_a_child sleeping_takes_no_cpu_time affinity;
    polling_lets_others_run: polling_lets_others_run;
    signals: sigchld blocked_signals process_groups stop_and_continue;
    communication_between_processes: named_pipe shared_memory locks_wait_for_their_holder;
    a_blocking_pipe_write_is_complete: a_blocking_pipe_write_is_complete;
}

cases! { "files.py":
    file_metadata: listing identity;
    copy_file_range: copy_a_range;
    link_counts: link_counts;
    the_real_directory_stays_hidden: links_in_proc;
    the_disk_is_an_ordinary_directory: a_path_opens_one_component_at_a_time the_directory_survives_closing_every_file
        a_new_file_can_be_executed;
    symbolic_links: absolute_symbolic_link parent_of_a_symbolic_link;
}

cases! { "sequences.py":
    random_file_calls: files;
    random_socket_calls: sockets;
}

cases! { "identities.py":
    file_owners: file_owners an_owner_gets_sigio;
    unix_credentials: message_credentials credentials_of_named_sockets;
    message_timestamps: timestamps;
    real_ids_stay_hidden: lock_holders calls_accept_process_ids the_auxiliary_vector_names_the_user sigpipe_names_its_process
        links_name_the_process;
    signalfd_reports_pending_signals: signalfd_reports_pending_signals;
    file_size_limit: the_file_size_limit_applies_to_resizing;
}

#[test]
fn a_seed_has_one_trace_with_one_line_per_call() {
    let threads = "import signal, threading, time; signal.signal(10, print); t = threading.Thread(target=time.sleep, args=[0.1]); \
        t.start(); signal.pthread_kill(t.ident, 10); t.join()";
    let script = format!(
        "read line < /proc/self/maps; echo > \"$(printf 'two\\nlines')\"; echo > /dev/shm/a; \"{}\" -SBc '{threads}'; {IDLE}",
        super::PYTHON.display()
    );
    let dir = super::cluster(&["duration = '1s'", &servers("a", "", &script), &client("")]);
    let Some(_) = super::run(&dir, "--strace first") else { return };
    super::run(&dir, "--strace second").unwrap().assert_code(0);
    let trace = dir.read("first");
    assert!(trace.contains("<$DATA/two\\nlines>") && trace.contains("tgkill("), "{trace}");
    for (first, second) in trace.lines().zip(dir.read("second").lines()) {
        assert_eq!(first, second);
        assert!(first.contains(") = "), "{first}");
    }
}
