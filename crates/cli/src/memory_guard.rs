//! Ends a command with an error shortly before it would run out of memory, which would abort it without one.
//!
//! No estimate before a run is enough. For example, each read of a list returns the whole list, so the history grows with the square
//! of the operations that succeed.

use std::thread;
use std::time::Duration;

use anachron::memory::{free_memory, resident_memory};

use crate::exit::CliError;

/// The process must be able to grow by one part in this many.
const HEADROOM: usize = 4;

/// A smaller process is not to blame for a lack of memory.
const MIN_BYTES: usize = 64 << 20;

/// The bounds on the time between two measurements.
const MIN_PAUSE: Duration = Duration::from_millis(5);
const MAX_PAUSE: Duration = Duration::from_millis(500);

/// More than a process can allocate and fill in a microsecond.
const BYTES_PER_MICROSECOND: usize = 10_000;

/// Starts a thread that watches the memory, on a system that reports it.
pub(crate) fn start() {
    let _ = thread::Builder::new().spawn(|| {
        thread::sleep(4 * MIN_PAUSE);
        while let Some(used) = resident_memory() {
            let free = free_memory();
            if used > MIN_BYTES && free < used / HEADROOM {
                let message = format!(
                    "not enough memory: this command needs more than the {} MiB that it can have",
                    (used + free) >> 20
                );
                let hint = "use fewer operations or `--threads`, or raise the process's memory limit";
                std::process::exit(CliError::internal(message).with_hint(hint).report() as i32);
            }
            thread::sleep(
                Duration::from_micros((free / BYTES_PER_MICROSECOND) as u64).clamp(MIN_PAUSE, MAX_PAUSE),
            );
        }
    });
}
