//! Handles Ctrl-C, SIGTERM and SIGHUP. The first signal stops the work and prints a summary; the second exits immediately.
//!
//! Not all work can stop halfway, so Ctrl-C also ends a command that is still computing after [`GRACE`].
//!
//! Signals that arrive together count as one, because the `timeout` command signals both the process and its group, and a
//! closing terminal sends several signals. If SIGHUP was ignored at startup, as under `nohup`, it stays ignored.
//!
//! If the process received SIGINT, it re-raises that signal after the summary. Bash aborts a loop only if its command was
//! killed by SIGINT, and continues if the command merely exited with code 130.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crate::exit::Exit;
use crate::output::status;
use crate::stale_results::Requested;

/// Set by the first signal, or by [`request_stop`].
pub(crate) static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Whether a SIGINT has been received.
static RECEIVED_SIGINT: AtomicBool = AtomicBool::new(false);

/// Set during a blocking call that does not poll [`INTERRUPTED`].
static EXIT_IMMEDIATELY: AtomicBool = AtomicBool::new(false);

/// Signals within this interval count as one. It is shorter than the time between two key presses.
const DEBOUNCE: Duration = Duration::from_millis(100);

/// The time that a command has for its summary after Ctrl-C.
#[cfg(unix)]
const GRACE: Duration = Duration::from_millis(750);

/// Installs the signal handler. Must be called before any thread is spawned, so that all threads inherit the signal mask.
pub(crate) fn install_handler() {
    let mut last: Option<Instant> = None;
    on_signal(move |is_sigint| {
        RECEIVED_SIGINT.fetch_or(is_sigint, Ordering::Relaxed);
        let is_duplicate = last.is_some_and(|last| last.elapsed() < DEBOUNCE);
        let is_second = INTERRUPTED.swap(true, Ordering::Relaxed) && !is_duplicate;
        if is_second || EXIT_IMMEDIATELY.load(Ordering::Relaxed) {
            terminate();
        }
        if !is_duplicate {
            status("\nstopping; press Ctrl-C again to exit immediately");
            #[cfg(unix)]
            if is_sigint {
                drop(std::thread::Builder::new().spawn(terminate_after_grace));
            }
        }
        last = Some(Instant::now());
    });
}

/// Terminates the process once it has computed for [`GRACE`]. Waiting does not count, so that a pager or a busy machine does not
/// cost the summary.
#[cfg(unix)]
fn terminate_after_grace() {
    let cpu_time = || nix::time::ClockId::CLOCK_PROCESS_CPUTIME_ID.now().map(Duration::from);
    let Ok(start) = cpu_time() else { return };
    std::thread::sleep(GRACE);
    while cpu_time().is_ok_and(|now| now < start + GRACE) {
        std::thread::sleep(GRACE / 20);
    }
    terminate();
}

/// Terminates the process after an interrupt. The caller's shell sees exit code 130, whichever signal caused
/// the interrupt.
pub(crate) fn terminate() -> ! {
    Requested::of_process().remove_stale_junit();
    #[cfg(unix)]
    if RECEIVED_SIGINT.load(Ordering::Relaxed) {
        use nix::sys::signal::{SigSet, Signal, raise};
        // This has no effect if SIGINT is ignored, as in a background job of a script.
        let _ = SigSet::from(Signal::SIGINT).thread_unblock().and_then(|()| raise(Signal::SIGINT));
    }
    std::process::exit(Exit::Interrupted as i32);
}

/// Calls `handler` on a dedicated thread for each termination signal, passing whether it is SIGINT.
///
/// If the signals cannot be blocked, they kill the process. That is safe, because files are replaced atomically.
#[cfg(unix)]
fn on_signal(mut handler: impl FnMut(bool) + Send + 'static) {
    use nix::sys::signal::{SigSet, Signal};
    let mut awaited = SigSet::from_iter([Signal::SIGINT, Signal::SIGTERM]);
    if !is_hangup_ignored() {
        awaited.add(Signal::SIGHUP);
    }
    // Blocking SIGXFSZ turns a write beyond `ulimit -f` into an ordinary I/O error.
    let blocked = awaited.iter().chain([Signal::SIGXFSZ]).collect::<SigSet>();
    if blocked.thread_block().is_ok() {
        std::thread::spawn(move || {
            while let Ok(signal) = awaited.wait() {
                handler(signal == Signal::SIGINT);
            }
        });
    }
}

#[cfg(not(unix))]
fn on_signal(mut handler: impl FnMut(bool) + Send + 'static) {
    let result = ctrlc::set_handler(move || handler(true));
    drop(result);
}

/// Returns whether SIGHUP was ignored at startup, according to Linux's `/proc`. Other systems do not need this
/// check, because only Linux delivers ignored signals to `sigwait`.
#[cfg(unix)]
fn is_hangup_ignored() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    // The lowest bit is signal 1, SIGHUP.
    ignored.is_some_and(|mask| u64::from_str_radix(mask.trim(), 16).is_ok_and(|mask| mask & 1 == 1))
}

/// Returns whether a signal has been received or [`request_stop`] has been called.
pub(crate) fn interrupted() -> bool {
    INTERRUPTED.load(Ordering::Relaxed)
}

/// Runs a blocking call, such as a read from a pipe, during which a signal terminates the process immediately.
pub(crate) fn exit_on_signal<T>(blocking_call: impl FnOnce() -> T) -> T {
    let was_immediate = EXIT_IMMEDIATELY.swap(true, Ordering::Relaxed);
    let result = blocking_call();
    EXIT_IMMEDIATELY.store(was_immediate, Ordering::Relaxed);
    result
}

/// Stops all work as a signal would. Used when the results can no longer be written.
pub(crate) fn request_stop() {
    INTERRUPTED.store(true, Ordering::Relaxed);
}
