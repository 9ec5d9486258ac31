//! Checks the objects of a history in parallel, within time and memory limits.
//!
//! The checker itself has no threads and no clock. This module adds both, but they affect only scheduling
//! and when a search stops. Verdicts are combined in key order, regardless of which thread finishes first.

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, AtomicUsize, Ordering};
use std::sync::{LazyLock, Mutex};
use std::thread;
use std::time::Duration;

use anachron_checker::{
    Algorithm, Budget, CheckOptions, HistoryVerdict, InvalidOperation, Limit, Objects, Progress, Subhistory,
    SubhistoryVerdict, Verdict, VerdictKind, combine, partition,
};
use anachron_history::{History, Timestamp};
use anachron_sorted::SortedSet;
use anachron_vocabulary::Key;

use crate::clock::Instant;
use crate::memory::free_memory;

/// Resource limits for checking one history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The wall-clock time limit, or `None` for no limit.
    pub time: Option<Duration>,
    /// The memory that the process may use during the search, in bytes, across all threads.
    pub memory: usize,
    /// The number of threads.
    pub threads: NonZeroUsize,
}

impl Limits {
    /// Returns the limits for each of [`threads`](Self::threads) concurrent checks: one thread and an equal
    /// share of the memory.
    #[must_use]
    pub fn per_thread(self) -> Self {
        Self { threads: NonZeroUsize::MIN, memory: self.memory / self.threads.get(), ..self }
    }
}

impl Default for Limits {
    /// One minute, half of the free memory and all CPU cores.
    fn default() -> Self {
        Self { time: Some(Duration::from_mins(1)), memory: free_memory() / 2, threads: cores() }
    }
}

/// Returns the number of threads that can run in parallel. The system is asked only once.
pub fn cores() -> NonZeroUsize {
    static CORES: LazyLock<NonZeroUsize> =
        LazyLock::new(|| thread::available_parallelism().unwrap_or(NonZeroUsize::MIN));
    *CORES
}

/// Histories with fewer operations are checked on the calling thread, which is faster than spawning threads.
const PARALLEL_THRESHOLD: usize = 2_000;

/// The number of configurations that the first pass may visit per object. This keeps a hard object from
/// delaying the discovery of an easy violation in another.
const FIRST_PASS_BUDGET: u64 = 4_000;

/// With [`Minimize::EveryOfAll`], the factor by which each further pass raises that number.
const PASS_GROWTH: u64 = 8;

/// With [`Minimize::EarliestOfFew`], the objects that do not pass may take [`FIRST_PASS_BUDGET`] steps together, plus one for this
/// many operations of the history.
const OPERATIONS_PER_FAILING_STEP: u64 = 64;
/// The most operations of one object that count as such steps, so that its length alone does not leave the others undecided.
const MAX_COUNTED_OPERATIONS: u64 = FIRST_PASS_BUDGET / 2;

/// The memory that the process needs in addition to the search tables: code, threads and a small history.
const PROCESS_OVERHEAD_BYTES: usize = 16 << 20;

/// For histories with at least this many operations, free memory is checked before the search starts.
const MEMORY_CHECK_THRESHOLD: usize = 100_000;

/// The memory that every algorithm needs per operation before it starts to search.
const BYTES_PER_OPERATION: usize = 250;

/// Checks a history for linearizability.
///
/// If there are several objects, a first pass checks each with a small budget, and a second pass finishes
/// the rest. A violation cancels only the second pass. Both passes stop at the time limit or when
/// `interrupted` is set. Objects left without a verdict are reported as undecided.
///
/// # Errors
/// Returns the first operation that the model does not support.
pub fn check_history(
    history: &History,
    options: &CheckOptions,
    limits: Limits,
    interrupted: &AtomicBool,
) -> Result<HistoryVerdict, InvalidOperation> {
    check_objects(history, options, limits, interrupted, Minimize::Every)
}

/// The counterexamples that a check minimizes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Minimize {
    /// That of every object with a violation.
    Every,
    /// Like `Every`. After a violation, the other objects are searched until half of the time limit has passed.
    EveryOfAll,
    /// At least that of [`HistoryVerdict::first_violation`]. Any other may consist of its entire object.
    Earliest,
    /// Like `Earliest`. If failing objects take many steps, those whose violation could only come later are left undecided.
    EarliestOfFew,
}

/// Like [`check_history`], with a choice of counterexamples. The verdict on the history does not depend on it.
///
/// # Errors
/// Returns the first operation that the model does not support.
pub fn check_objects(
    history: &History,
    options: &CheckOptions,
    limits: Limits,
    interrupted: &AtomicBool,
    minimize: Minimize,
) -> Result<HistoryVerdict, InvalidOperation> {
    Ok(check_keeping_objects(history, options, limits, interrupted, minimize)?.0)
}

/// Like [`check_objects`], but also returns the objects that have a violation.
///
/// # Errors
/// Returns the first operation that the model does not support.
pub fn check_keeping_objects<'h>(
    history: &'h History,
    options: &CheckOptions,
    limits: Limits,
    interrupted: &AtomicBool,
    minimize: Minimize,
) -> Result<(HistoryVerdict, Objects<'h>), InvalidOperation> {
    if lacks_memory(history) {
        return Ok((unchecked(history, options, Limit::Memory)?, Objects::default()));
    }
    let mut objects = Objects::all(history, options)?;
    let verdict = check_parts(history, &objects.parts, limits, interrupted, minimize);
    objects.keep_violated(&verdict);
    Ok((verdict, objects))
}

fn check_parts(
    history: &History,
    subhistories: &[Subhistory<'_>],
    limits: Limits,
    interrupted: &AtomicBool,
    minimize: Minimize,
) -> HistoryVerdict {
    let deadline = limits.time.and_then(|time| Instant::now().checked_add(time));
    let stop =
        || interrupted.load(Ordering::Relaxed) || deadline.is_some_and(|deadline| Instant::now() >= deadline);
    let is_small = history.records.len() < PARALLEL_THRESHOLD;
    let threads = if is_small { 1 } else { limits.threads.get().min(subhistories.len()).max(1) };
    // Reserve memory for the process itself, but at most a quarter of the limit.
    let memory = limits.memory - PROCESS_OVERHEAD_BYTES.min(limits.memory / 4);
    let found_violation = AtomicBool::new(false);
    // The other half of the time is left for explaining the violation.
    let halfway = limits.time.and_then(|time| Instant::now().checked_add(time / 2));
    let is_cancelled = || {
        found_violation.load(Ordering::Relaxed)
            && (minimize != Minimize::EveryOfAll || halfway.is_some_and(|halfway| Instant::now() >= halfway))
    };
    let earliest_violation = AtomicI64::new(i64::MAX);
    let check = |subhistory: &Subhistory<'_>, configurations: u64| -> SubhistoryVerdict {
        if !is_small && stop() {
            return unchecked_object(subhistory, Limit::Stopped);
        }
        let mut stop = || stop() || configurations > FIRST_PASS_BUDGET && is_cancelled();
        let budget =
            &mut Budget::with_stop(&mut stop).memory(memory / threads).configurations(configurations);
        let verdict = match (minimize, earliest_violation.load(Ordering::Relaxed)) {
            (Minimize::Every | Minimize::EveryOfAll, _) | (_, i64::MAX) => subhistory.check(budget),
            (_, time) => subhistory.check_given_violation(Timestamp(time), budget),
        };
        if let Some(Timestamp(time)) = violation_time(history, &verdict) {
            found_violation.store(true, Ordering::Relaxed);
            earliest_violation.fetch_min(time, Ordering::Relaxed);
        }
        verdict
    };
    if let [subhistory] = subhistories {
        return combine(vec![check(subhistory, u64::MAX)]);
    }
    let allowance = match minimize {
        Minimize::EarliestOfFew => {
            FIRST_PASS_BUDGET + history.records.len() as u64 / OPERATIONS_PER_FAILING_STEP
        }
        Minimize::Every | Minimize::EveryOfAll | Minimize::Earliest => u64::MAX,
    };
    let mut verdicts =
        check_until_spent(threads, subhistories, allowance, |object| check(object, FIRST_PASS_BUDGET));
    if let rest @ [_, ..] = &subhistories[verdicts.len()..] {
        // Only an object that fails by then can change which violation is reported.
        let time = verdicts
            .iter()
            .filter_map(|verdict| violation_time(history, verdict))
            .min()
            .unwrap_or(Timestamp(i64::MAX));
        let records =
            history.records.iter().rposition(|record| record.call <= time).map_or(0, |last| last + 1);
        verdicts.extend(check_in_parallel(
            threads,
            rest,
            || false,
            |object| {
                let mut poll = stop;
                let budget = &mut Budget::with_stop(&mut poll)
                    .memory(memory / threads)
                    .configurations(FIRST_PASS_BUDGET);
                if !stop() && object.holds_until(time, records, budget) {
                    unchecked_object(object, Limit::Configurations)
                } else {
                    check(object, FIRST_PASS_BUDGET)
                }
            },
        ));
    }
    let mut configurations = FIRST_PASS_BUDGET;
    while configurations < u64::MAX && !is_cancelled() && !stop() {
        // After a violation, the objects take turns, so that one that cannot be decided does not starve the others.
        let takes_turns = found_violation.load(Ordering::Relaxed);
        configurations = if takes_turns { configurations.saturating_mul(PASS_GROWTH) } else { u64::MAX };
        let undecided_keys: SortedSet<Key> = verdicts
            .extract_if(.., |verdict| verdict.verdict.kind() == VerdictKind::Undecided)
            .map(|verdict| verdict.key)
            .collect();
        let undecided: Vec<&Subhistory<'_>> =
            subhistories.iter().filter(|subhistory| undecided_keys.contains(&subhistory.key())).collect();
        verdicts.extend(check_in_parallel(
            threads,
            &undecided,
            || false,
            |subhistory| check(subhistory, configurations),
        ));
    }
    if configurations == FIRST_PASS_BUDGET && !found_violation.load(Ordering::Relaxed) {
        // Report the deadline or interrupt as the reason, not the budget of the first pass.
        for verdict in &mut verdicts {
            if let Verdict::Undecided(progress) = &mut verdict.verdict {
                progress.limit = Limit::Stopped;
            }
        }
    }
    combine(verdicts)
}

/// Returns the time at which an object's violation is certain, if it has one.
fn violation_time(history: &History, object: &SubhistoryVerdict) -> Option<Timestamp> {
    let Verdict::NotLinearizable(counterexample) = &object.verdict else { return None };
    Some(counterexample.certain_at(history).unwrap_or(Timestamp(i64::MAX)))
}

/// The work on objects that did not pass. A step is an operation or a configuration.
#[derive(Default)]
struct Failures {
    steps: AtomicU64,
    has_violation: AtomicBool,
}

impl Failures {
    fn add(&self, object: &SubhistoryVerdict) {
        let kind = object.verdict.kind();
        if kind != VerdictKind::Linearizable {
            let operations = (object.operations as u64).min(MAX_COUNTED_OPERATIONS);
            self.steps.fetch_add(operations + object.configurations, Ordering::Relaxed);
            self.has_violation.fetch_or(kind == VerdictKind::NotLinearizable, Ordering::Relaxed);
        }
    }

    fn exceed(&self, allowance: u64) -> bool {
        self.has_violation.load(Ordering::Relaxed) && self.steps.load(Ordering::Relaxed) > allowance
    }
}

/// Returns the verdicts on the leading objects, until one has had a violation and the [`Failures`] exceed `allowance`.
fn check_until_spent(
    threads: usize,
    objects: &[Subhistory<'_>],
    allowance: u64,
    check: impl Fn(&Subhistory<'_>) -> SubhistoryVerdict + Sync,
) -> Vec<SubhistoryVerdict> {
    let failures = Failures::default();
    let mut verdicts = check_in_parallel(
        threads,
        objects,
        || failures.exceed(allowance),
        |object| {
            let verdict = check(object);
            failures.add(&verdict);
            verdict
        },
    );
    if !failures.exceed(allowance) {
        return verdicts;
    }

    // Several threads may get further than one would, which must not show in the result.
    anachron_sorted::by_key(&mut verdicts, |verdict| verdict.key);
    let failures = Failures::default();
    verdicts
        .into_iter()
        .take_while(|_| !failures.exceed(allowance))
        .inspect(|verdict| failures.add(verdict))
        .collect()
}

/// Returns whether checking the history would exhaust the free memory.
fn lacks_memory(history: &History) -> bool {
    let operations = history.records.len();
    operations >= MEMORY_CHECK_THRESHOLD && free_memory() / BYTES_PER_OPERATION < operations
}

/// Returns the verdict on a history that was not checked because of `limit`: every object is undecided.
///
/// # Errors
/// Returns the first operation that the model does not support.
pub fn unchecked(
    history: &History,
    options: &CheckOptions,
    limit: Limit,
) -> Result<HistoryVerdict, InvalidOperation> {
    Ok(combine(
        partition(history, options)?.iter().map(|subhistory| unchecked_object(subhistory, limit)).collect(),
    ))
}

fn unchecked_object(subhistory: &Subhistory<'_>, limit: Limit) -> SubhistoryVerdict {
    let progress = Progress { longest_order: Vec::new(), placed: 0, required: subhistory.len(), limit };
    SubhistoryVerdict {
        key: subhistory.key(),
        operations: subhistory.len(),
        verdict: Verdict::Undecided(progress),
        road: Algorithm::Search,
        configurations: 0,
        initial: None,
    }
}

/// Applies `check` to the leading items in parallel until `is_enough`, and returns the verdicts in arbitrary order. Continues
/// with fewer threads if spawning fails.
fn check_in_parallel<P: Sync>(
    threads: usize,
    items: &[P],
    is_enough: impl Fn() -> bool + Sync,
    check: impl Fn(&P) -> SubhistoryVerdict + Sync,
) -> Vec<SubhistoryVerdict> {
    if threads == 1 {
        return items.iter().take_while(|_| !is_enough()).map(check).collect();
    }
    let next = AtomicUsize::new(0);
    let verdicts = Mutex::new(Vec::with_capacity(items.len()));
    thread::scope(|scope| {
        let work = || {
            let mut local = Vec::new();
            while !is_enough()
                && let Some(item) = items.get(next.fetch_add(1, Ordering::Relaxed))
            {
                local.push(check(item));
            }
            verdicts.lock().expect("no thread panics while it holds the lock").append(&mut local);
        };
        let spawned = (1..threads).take_while(|_| thread::Builder::new().spawn_scoped(scope, work).is_ok());
        spawned.for_each(drop);
        work();
    });
    verdicts.into_inner().expect("no thread panicked")
}
