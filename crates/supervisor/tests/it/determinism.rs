//! The same seed produces the same run, regardless of machine load.

use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use test_support::cases;

use crate::programs::{Transcript, c_program, go, python, run_until, rust, start};

/// Calls `work` while other threads compete for the CPU.
fn under_load<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let done = AtomicBool::new(false);
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                while !done.load(Ordering::Relaxed) {
                    std::hint::spin_loop();
                }
            });
        }
        let result = scope.spawn(work).join();
        done.store(true, Ordering::Relaxed);
        result.expect("the work does not panic")
    })
}

/// Asserts that repeated runs of a program are identical while other threads compete for the CPU.
fn assert_deterministic(command: impl Fn() -> Command + Sync) {
    let input: Vec<(u64, String)> = (0..30).map(|line| (30 + line * 3, format!("line {line}"))).collect();
    let input: Vec<(u64, &str)> = input.iter().map(|(at, line)| (*at, &**line)).collect();
    let run = |seed| -> Option<Transcript> { Some(run_until(&mut start(command(), seed)?, &input, 200)) };
    let Some(first) = run(17) else { return };
    let responses = first.lines.iter().filter(|(_, line)| !line.contains("beat")).count();
    assert_eq!(responses, 30, "{first:?}");
    assert!(first.lines.len() > 38, "{first:?}");
    let transcripts: Vec<Option<Transcript>> = under_load(|| (0..cases(2, 19)).map(|_| run(17)).collect());
    for (number, transcript) in transcripts.iter().enumerate() {
        assert_eq!(transcript.as_ref(), Some(&first), "run {number}");
    }
    assert_ne!(run(18), Some(first), "a different seed must give a different run");
}

#[test]
fn time_does_not_advance_while_vfork_waits_for_cpu() {
    let children = cases(25, 200);
    let mut command = c_program("vforks");
    command.env("CHILDREN", children.to_string());
    let transcript = under_load(|| Some(run_until(&mut start(command, 1)?, &[], 1_000)));
    let Some(transcript) = transcript else { return };
    assert_eq!(transcript.lines, [(0.0, format!("children {children}"))], "{:?}", transcript.status);
}

/// A child that inherited the files of other simulations would keep them open until its `exec`.
#[test]
fn program_is_forked_without_the_supervisors_files() {
    let file = File::open("/dev/null").unwrap();
    fcntl(&file, FcntlArg::F_SETFD(FdFlag::empty())).unwrap();
    let mut command = Command::new("/bin/sh");
    command.arg("-c").arg(format!("test -e /proc/self/fd/{} || echo closed", file.as_raw_fd()));
    let Some(mut supervisor) = start(command, 1) else { return };
    assert_eq!(run_until(&mut supervisor, &[], 10).texts(), ["closed"]);
}

#[test]
fn full_output_pipe_does_not_switch_threads() {
    let Some(mut supervisor) = start(c_program("long_lines"), 1) else { return };
    let transcript = under_load(|| run_until(&mut supervisor, &[], 1_000));
    let mut letters: Vec<Vec<u8>> = transcript.texts().iter().map(|line| line.as_bytes().to_vec()).collect();
    letters.iter_mut().for_each(Vec::dedup);
    letters.sort();
    assert_eq!(letters, [b"a", b"b"]);
}

mod slow {
    use super::*;

    #[test]
    fn rust_program_is_deterministic() {
        assert_deterministic(rust);
    }

    #[test]
    fn python_program_is_deterministic() {
        assert_deterministic(python);
    }

    /// Go randomizes map iteration order. Up to version 1.21, it seeds this without a system call.
    #[test]
    fn go_program_is_deterministic() {
        let Some(program) = go() else { return };
        assert_deterministic(|| Command::new(&program));
        std::fs::remove_file(program).expect("the file exists");
    }
}
