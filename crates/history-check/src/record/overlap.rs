//! Helps the operations of different threads overlap, and detects a history in which none did.
//!
//! On a busy machine, a thread can finish hundreds of short operations before the next thread gets a core. Starting at a
//! barrier does not prevent that, so threads also meet in pairs before each operation. They meet before the call is timed,
//! because a longer interval could hide a violation, and use only relaxed atomics, which order no other memory accesses.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::thread::{self, ThreadId};
use std::time::Duration;

use crate::check::{History, Report, Verdict};

/// The number of times that a thread polls for a partner in one attempt. Clocks are avoided because tests may mock them.
const POLLS: usize = if cfg!(miri) { 1 } else { 1_000 };
/// The pause after an attempt, in which the operating system can start other threads or move this one to another core.
const PAUSE: Duration = Duration::from_micros(20);
const ATTEMPTS_PER_OPERATION: usize = 2;
/// Threads stop waiting after this many failed attempts in total.
const MAX_MISSES: usize = 500;
/// Threads also stop waiting after this many attempts, whether or not they succeed.
const MAX_MEETINGS: usize = 5_000;

/// A meeting point that releases two threads at once.
pub(super) struct Rendezvous {
    /// The thread that created the recorder, which usually runs the sequential parts of a test and so never waits.
    creator: ThreadId,
    /// Odd while a thread is waiting. Arriving and giving up both add one.
    tickets: AtomicUsize,
    misses: AtomicUsize,
}

impl Rendezvous {
    pub(super) fn new() -> Self {
        Self { creator: thread::current().id(), tickets: AtomicUsize::new(0), misses: AtomicUsize::new(0) }
    }

    /// Waits briefly until another thread is also about to start an operation.
    pub(super) fn meet(&self) {
        for _ in 0..ATTEMPTS_PER_OPERATION {
            if self.misses.load(Relaxed) >= MAX_MISSES || self.tickets.load(Relaxed) >= 2 * MAX_MEETINGS {
                return;
            }
            if thread::current().id() == self.creator {
                self.release(self.tickets.load(Relaxed) | 1);
                return;
            }
            let ticket = self.tickets.fetch_add(1, Relaxed) + 1;
            let has_partner = |_| {
                std::hint::spin_loop();
                self.tickets.load(Relaxed) != ticket
            };
            if ticket.is_multiple_of(2) || (0..POLLS).any(has_partner) || !self.release(ticket) {
                return;
            }
            self.misses.fetch_add(1, Relaxed);
            thread::sleep(PAUSE);
        }
    }

    /// Ends the wait of the thread that holds `ticket`, and returns whether it was still waiting.
    fn release(&self, ticket: usize) -> bool {
        self.tickets.compare_exchange(ticket, ticket + 1, Relaxed, Relaxed).is_ok()
    }
}

/// Returns a warning if several clients passed the check without ever running at the same time.
pub(super) fn warning(report: &Report) -> Option<String> {
    let (history, clients) = (report.history(), report.history().clients.len());
    (report.verdict() == Verdict::Pass && clients > 1 && !has_overlap(history)).then(|| {
        format!(
            "the operations of the {clients} clients never overlapped, so this run tested only sequential behaviour; start \
             the threads at a `std::sync::Barrier`, run more operations, or use `anachron::record::repeat`"
        )
    })
}

fn has_overlap(history: &History) -> bool {
    let records = history.records.iter();
    let mut intervals: Vec<_> = records.map(|record| (record.call, record.end, record.client)).collect();
    anachron_sorted::ascending(&mut intervals);
    intervals.windows(2).any(|pair| {
        let ((_, end, client), (next_call, _, next_client)) = (pair[0], pair[1]);
        client != next_client && end.is_none_or(|end| next_call < end)
    })
}

/// Runs `test` up to `runs` times, and returns the first report that is not a pass.
///
/// If every run passes, returns the report of one in which operations overlapped, if there is one. The warning about a
/// sequential run therefore appears only if it applies to all of them.
///
/// ```
/// # use anachron_history_check as anachron;
/// use std::sync::atomic::{AtomicI64, Ordering::SeqCst};
///
/// use anachron::check::Model;
/// use anachron::record::{Recorder, repeat};
///
/// let report = repeat(20, || {
///     let (counter, log) = (AtomicI64::new(0), Recorder::new(Model::Counter));
///     std::thread::scope(|scope| {
///         scope.spawn(|| log.increment("hits", 1, || _ = counter.fetch_add(1, SeqCst)));
///         scope.spawn(|| log.read("hits", || counter.load(SeqCst)));
///     });
///     log.check()
/// });
/// report.assert();
/// ```
///
/// # Panics
/// Panics if `runs` is 0.
#[track_caller]
pub fn repeat(runs: usize, mut test: impl FnMut() -> Report) -> Report {
    let mut passed = None;
    for _ in 0..runs {
        let report = test();
        if report.verdict() != Verdict::Pass {
            return report;
        }
        if passed.is_none() || has_overlap(report.history()) {
            passed = Some(report);
        }
    }
    passed.expect("`repeat` needs at least one run")
}
