//! Ends a command with an error shortly before it would run out of memory, which would abort it without one.
//!
//! No estimate before a run is enough. For example, each read of a list returns the whole list, so the history grows with the square
//! of the operations that succeed.

use std::thread;
use std::time::Duration;

use anachron::memory::{free_memory, resident_memory};

use crate::exit::CliError;
use crate::stale_results::Requested;

/// The process must be able to grow by one part in this many.
const HEADROOM: usize = 8;

/// A smaller process is not to blame for a lack of memory.
const MIN_BYTES: usize = 64 << 20;

/// The bounds on the time between two measurements.
const MIN_PAUSE: Duration = Duration::from_millis(2);
const MAX_PAUSE: Duration = Duration::from_millis(500);

/// More than a process can allocate and fill in a microsecond.
const BYTES_PER_MICROSECOND: usize = 10_000;

/// Starts a thread that watches the memory, on a system that reports it.
pub(crate) fn start() {
    let _ = thread::Builder::new().spawn(|| {
        thread::sleep(10 * MIN_PAUSE);
        let mut peak = MIN_BYTES;
        while let Some(used) = resident_memory() {
            let free = free_memory();
            // A process that has stopped growing may well finish.
            if used > peak && free < used / HEADROOM {
                refuse(used + free);
            }
            peak = peak.max(used);
            thread::sleep(
                Duration::from_micros((free / BYTES_PER_MICROSECOND) as u64).clamp(MIN_PAUSE, MAX_PAUSE),
            );
        }
    });
}

fn refuse(limit: usize) -> ! {
    let message = format!("not enough memory: this command has nearly used up its {} MiB", limit >> 20);
    let hint = "use fewer operations or `--threads`, or raise the process's memory limit";
    let exit = crate::report_failure(CliError::internal(message).with_hint(hint));
    Requested::of_process().remove_stale_results();
    std::process::exit(exit as i32);
}
