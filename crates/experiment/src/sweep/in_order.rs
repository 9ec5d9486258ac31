//! Maps a range of numbers in parallel and delivers the results in order.
//!
//! ```
//! use std::{num::NonZeroUsize, ops::ControlFlow, sync::atomic::AtomicBool};
//! use anachron_experiment::sweep::in_order;
//!
//! let (mut squares, interrupted) = (Vec::new(), AtomicBool::new(false));
//! in_order(0..4, NonZeroUsize::MIN, &interrupted, &|n| Some(n * n), &mut |square| {
//!     squares.push(square);
//!     if square < 4 { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
//! });
//! assert_eq!(squares, [0, 1, 4]);
//! ```
//!
//! - **No gaps.** The results always cover a prefix of the range, even if the work stops early.
//! - **Bounded memory.** A thread that is more than [`MAX_LOOKAHEAD`] numbers ahead of the first missing
//!   result waits.

use std::num::NonZeroUsize;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Condvar, Mutex};
use std::thread;
use std::time::Duration;

use anachron_sorted::SortedMap;

/// The maximum number of items that a thread claims at a time.
const MAX_BATCH_SIZE: u64 = 16;
/// The minimum number of batches per thread, so that no thread is left with all the slow items.
const MIN_BATCHES_PER_THREAD: u64 = 8;
/// How far a thread may run ahead of the first missing result.
const MAX_LOOKAHEAD: u64 = 4096;
/// How often a waiting thread checks whether it should stop.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Runs `work` for every seed in a range, in parallel.
///
/// `observe` is called with each result in seed order, regardless of the number of threads. If `work` returns
/// `None`, for example after an interrupt, no later seed is reported. Setting `interrupted` stops the work
/// once the running seeds have finished.
pub fn over_seeds<T: Send>(
    seeds: Range<u64>,
    threads: NonZeroUsize,
    interrupted: &AtomicBool,
    work: &(dyn Fn(u64) -> Option<T> + Sync),
    observe: &mut (dyn FnMut(&T) + Send),
) {
    in_order(seeds, threads, interrupted, work, &mut |result| {
        observe(&result);
        ControlFlow::Continue(())
    });
}

/// Runs `work` for every number in a range, in parallel, and passes the results to `consume` in order.
///
/// Stops early if `consume` breaks, `work` returns `None` or `interrupted` is set.
pub fn in_order<T: Send>(
    numbers: Range<u64>,
    threads: NonZeroUsize,
    interrupted: &AtomicBool,
    work: &(dyn Fn(u64) -> Option<T> + Sync),
    consume: &mut (dyn FnMut(T) -> ControlFlow<()> + Send),
) {
    let per_thread = numbers.end.saturating_sub(numbers.start) / threads.get() as u64;
    let batch_size = (per_thread / MIN_BATCHES_PER_THREAD).clamp(1, MAX_BATCH_SIZE);
    in_batches(batch_size, numbers, threads, interrupted, work, consume);
}

/// Like [`in_order`], but each thread claims `batch_size` numbers at a time and delivers their results
/// together.
pub fn in_batches<T: Send>(
    batch_size: u64,
    numbers: Range<u64>,
    threads: NonZeroUsize,
    interrupted: &AtomicBool,
    work: &(dyn Fn(u64) -> Option<T> + Sync),
    consume: &mut (dyn FnMut(T) -> ControlFlow<()> + Send),
) {
    with_lookahead(batch_size, &|_| MAX_LOOKAHEAD, numbers, threads, interrupted, work, consume);
}

/// Like [`in_batches`], but the batch that starts at `n` waits until at most `lookahead(n)` earlier results have not been consumed.
pub(crate) fn with_lookahead<T: Send>(
    batch_size: u64,
    lookahead: &(dyn Fn(u64) -> u64 + Sync),
    numbers: Range<u64>,
    threads: NonZeroUsize,
    interrupted: &AtomicBool,
    work: &(dyn Fn(u64) -> Option<T> + Sync),
    consume: &mut (dyn FnMut(T) -> ControlFlow<()> + Send),
) {
    let next = AtomicU64::new(numbers.start);
    let buffer = Mutex::new(ReorderBuffer {
        next_expected: numbers.start,
        pending: SortedMap::new(),
        is_stopping: false,
        is_closed: false,
        consume,
    });
    let progress = Condvar::new();
    let worker = || {
        while !interrupted.load(Ordering::Relaxed) {
            // Clamp to the end of the range, because `fetch_add` could wrap around to 0.
            let batch_end = |first: u64| Some(first.saturating_add(batch_size).min(numbers.end));
            let first =
                next.fetch_update(Ordering::Relaxed, Ordering::Relaxed, batch_end).unwrap_or(numbers.end);
            if first >= numbers.end {
                break;
            }
            let end = first.saturating_add(batch_size).min(numbers.end);
            {
                let mut buffer = buffer.lock().expect("no thread panics while it holds the lock");
                while first - buffer.next_expected > lookahead(first) && !buffer.is_closed {
                    if buffer.is_stopping || interrupted.load(Ordering::Relaxed) {
                        return;
                    }
                    buffer = progress
                        .wait_timeout(buffer, POLL_INTERVAL)
                        .expect("no thread panics while it holds the lock")
                        .0;
                }
                if buffer.is_closed {
                    return;
                }
            }
            let results: Vec<T> = (first..end)
                .map_while(|n| if interrupted.load(Ordering::Relaxed) { None } else { work(n) })
                .collect();
            let mut buffer = buffer.lock().expect("no thread panics while it holds the lock");
            buffer.submit(first, end, results);
            progress.notify_all();
            if buffer.is_stopping {
                break;
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..threads.get() {
            scope.spawn(worker);
        }
    });
}

/// Buffers out-of-order results until they can be passed to `consume`.
struct ReorderBuffer<'t, T> {
    /// The first number whose result is missing.
    next_expected: u64,
    /// Batches that finished before an earlier one, keyed by their first number.
    pending: SortedMap<u64, Vec<T>>,
    /// Whether threads should stop starting new batches.
    is_stopping: bool,
    /// Whether `consume` has asked to stop.
    is_closed: bool,
    consume: &'t mut (dyn FnMut(T) -> ControlFlow<()> + Send),
}

impl<T> ReorderBuffer<'_, T> {
    /// Adds the results for `first..end` and delivers those that are next in order. If the batch is
    /// incomplete, later batches are never delivered.
    fn submit(&mut self, first: u64, end: u64, results: Vec<T>) {
        if self.is_closed {
            return;
        }
        self.is_stopping |= (results.len() as u64) < end - first;
        self.pending.insert(first, results);
        while let Some(batch) = self.pending.remove(&self.next_expected) {
            for result in batch {
                self.next_expected += 1;
                if (self.consume)(result).is_break() {
                    (self.is_stopping, self.is_closed) = (true, true);
                    return;
                }
            }
        }
    }
}
