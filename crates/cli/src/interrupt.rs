//! Ctrl-C, SIGTERM and SIGHUP: once is a request to stop and sum up, twice is an end.
//!
//! ```text
//! ^C  stopping; press Ctrl-C again to exit immediately
//! ^C  (ends)
//! ```
//!
//! Signals that arrive together are one request: `timeout` sends its signal to the program and to its group, and a terminal
//! that closes tells more than once. A SIGHUP that was ignored when the program began stays ignored, as `nohup` wants it.
//!
//! After Ctrl-C the program sums up and then dies of the signal. Bash asks for that: it ends a loop around a program that died of
//! SIGINT, and goes on with the next turn if the program only ended with code 130.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crate::exit::Exit;
use crate::output::note;

/// True from the first interrupt on.
pub(crate) static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// True once one of the requests was Ctrl-C.
static BY_KEY: AtomicBool = AtomicBool::new(false);

/// True while there is nothing to sum up and nothing that would see a request to stop.
static WAITING: AtomicBool = AtomicBool::new(false);

/// Signals that are no further apart than this are one request. No hand is as quick.
const TOGETHER: Duration = Duration::from_millis(100);

/// Starts to listen. Called before any other thread begins.
pub(crate) fn listen() {
    let mut last: Option<Instant> = None;
    on_signal(move |is_key| {
        BY_KEY.fetch_or(is_key, Ordering::Relaxed);
        let together = last.is_some_and(|last| last.elapsed() < TOGETHER);
        let again = INTERRUPTED.swap(true, Ordering::Relaxed) && !together;
        if again || WAITING.load(Ordering::Relaxed) {
            end();
        }
        if !together {
            note("\nstopping; press Ctrl-C again to exit immediately");
        }
        last = Some(Instant::now());
    });
}

/// Ends the program as one that was interrupted: `$?` is 130 in every case.
pub(crate) fn end() -> ! {
    #[cfg(unix)]
    if BY_KEY.load(Ordering::Relaxed) {
        use nix::sys::signal::{SigSet, Signal, raise};
        // If Ctrl-C is ignored here, as in the background of a script, this does nothing.
        let _ = SigSet::from(Signal::SIGINT).thread_unblock().and_then(|()| raise(Signal::SIGINT));
    }
    std::process::exit(Exit::Interrupted as i32);
}

/// Calls `handler` for each signal that asks the program to end, on a thread of its own; with true for Ctrl-C. If that can't be
/// had, such a signal ends the program at once, which is safe: nothing is half done.
#[cfg(unix)]
fn on_signal(mut handler: impl FnMut(bool) + Send + 'static) {
    use nix::sys::signal::{SigSet, Signal};
    let mut asked = SigSet::from_iter([Signal::SIGINT, Signal::SIGTERM]);
    if !is_hangup_ignored() {
        asked.add(Signal::SIGHUP);
    }
    // A file that grows beyond the shell's limit (`ulimit -f`) is an error like a full disk, and no end of the program.
    let blocked = asked.iter().chain([Signal::SIGXFSZ]).collect::<SigSet>();
    if blocked.thread_block().is_ok() {
        std::thread::spawn(move || {
            while let Ok(signal) = asked.wait() {
                handler(signal == Signal::SIGINT);
            }
        });
    }
}

#[cfg(not(unix))]
fn on_signal(mut handler: impl FnMut(bool) + Send + 'static) {
    let listening = ctrlc::set_handler(move || handler(true));
    drop(listening);
}

/// True if whoever started the program wants it to outlive the terminal. Linux alone would wake us for a signal that is
/// ignored.
#[cfg(unix)]
fn is_hangup_ignored() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    // The lowest bit stands for signal 1.
    ignored.is_some_and(|mask| u64::from_str_radix(mask.trim(), 16).is_ok_and(|mask| mask & 1 == 1))
}

/// True once the reader has interrupted.
pub(crate) fn interrupted() -> bool {
    INTERRUPTED.load(Ordering::Relaxed)
}

/// Does what can't be asked to stop, such as waiting for input: an interrupt ends the program at once.
pub(crate) fn at_the_mercy_of<T>(wait: impl FnOnce() -> T) -> T {
    WAITING.store(true, Ordering::Relaxed);
    let result = wait();
    WAITING.store(false, Ordering::Relaxed);
    result
}

/// Stops all work as an interrupt would, because nobody is there any more to hear of it.
pub(crate) fn stop() {
    INTERRUPTED.store(true, Ordering::Relaxed);
}
