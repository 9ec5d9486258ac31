//! The shrinking passes, from those that remove the most to those that only improve readability.

use std::ops::Range;

use anachron_scenario::{ClientPlan, Cluster, Recovery, Scenario};
use anachron_sim::{ClockSettings, Fault, UnsyncedTail, Workload};
use anachron_vocabulary::{Endpoint, NodeId, VirtualTime};

use super::edit::{self, Quorums};
use super::search::Search;
use super::{Scope, Size, budgeted};

/// The default number of additional seeds with which a candidate is tried.
const FEW_SEEDS: u64 = 8;
/// The number of additional seeds for a candidate that removes a lot, or once [`FEW_SEEDS`] makes no
/// progress.
const MANY_SEEDS: u64 = 64;
/// The maximum number of distinct times that are rounded one by one. Beyond this, rounding does not help
/// readability.
const MAX_ROUNDED_TIMES: usize = 40;
/// The maximum expected number of operations in a random subset, and likewise of faults and of operator
/// actions.
const MAX_SUBSET_SIZE: usize = 5;

const MILLISECOND: u64 = 1_000_000;

/// The shortest interval of a run to try keeping, in nanoseconds. Few node programs elect a leader in less time.
const MIN_INTERVAL: u64 = 500 * MILLISECOND;
/// The time at which a kept interval starts in the shrunk scenario. The nodes have been initialized by then.
const INTERVAL_START: VirtualTime = VirtualTime(100 * MILLISECOND);

/// The number of operations, faults and operator actions up to which a scenario is easy to read.
const READABLE_SIZE: usize = 12;
/// The total virtual time, in nanoseconds, that slow runs may spend on improving a readable scenario.
const POLISH_TIME: u64 = 120_000 * MILLISECOND;
/// The maximum number of chunks into which plain deletion splits a list if runs are slow. Deleting single events from a long run
/// would use up all the runs.
const MAX_SLOW_CHUNKS: usize = 16;

/// Confirms that the search's first scenario fails, and then shrinks it.
pub(super) fn run(search: &mut Search<'_>, scope: Scope) {
    if search.is_program {
        return budgeted::run(search, scope);
    }
    search.evidence = search.reproduce(&search.best, search.best.variants[0].seed);
    search.runs += 1;
    // Scripting a run's random events may have changed its timing.
    if search.evidence.is_none()
        && search.try_candidates(1, seeds_to_try(search), &|best, _| Some(best.clone())).is_none()
        && (search.is_slow || search.keeps_cause)
    {
        return;
    }
    match scope {
        Scope::Everything => run_all(search),
        Scope::Elements => run_removal_passes(search),
    }
}

/// Runs all passes until none makes progress.
fn run_all(search: &mut Search<'_>) {
    if search.is_safety_violation() && search.best.recovery.heal {
        // Most failures occur long before healing, so try without it.
        search.try_candidates(1, 0, &|best, _| {
            let recovery = Recovery { heal: false, ..best.recovery };
            Some(Scenario { recovery, ..best.clone() })
        });
    }
    if search.keeps_cause {
        end_after_failure(search);

        start_before_failure(search);
    }
    keep_counterexample(search, if search.is_slow { 0 } else { seeds_to_try(search) });
    // Plain deletion may end in a local minimum, so the first random subsets also draw on what it has removed.
    let whole = search.best.clone();
    // Random subsets only accept a smaller scenario, so they go first where runs are cheap and the failure is short.
    if search.is_slow || search.keeps_cause || !search.is_safety_violation() {
        end_after_failure(search);
        delete_plainly(search);
    }
    if search.is_slow && element_count(&search.best) > READABLE_SIZE {
        keep_counterexample(search, MANY_SEEDS);
        end_after_failure(search);
        while shrink_to_interval(search) {
            end_after_failure(search);
        }
    }
    if !search.keeps_cause || !Size::of(&search.best).is_small() {
        try_random_subsets(search, &whole, 3_000);
    }
    let mut other_seeds = FEW_SEEDS;
    while !search.should_stop() {
        let before = search.best.clone();
        end_after_failure(search);
        delete_plainly(search);
        remove_elements(search, other_seeds);
        if search.best != before {
            continue;
        }
        if other_seeds == FEW_SEEDS && !is_nearly_minimal(&before) {
            // A scenario that is still large may have a rare failure, so try more seeds.
            other_seeds = MANY_SEEDS;
            continue;
        }
        // Leave some runs for the passes that improve readability.
        let spare_runs =
            usize::try_from(search.max_runs.saturating_sub(search.runs) / 2).unwrap_or(usize::MAX);
        if try_random_subsets(search, &before, if search.is_slow { 5_000 } else { spare_runs.min(5_000) }) {
            continue;
        }
        if search.keeps_cause {
            start_before_failure(search);
        }
        restore_defaults(search);
        simplify_times(search);
        if search.best == before {
            break;
        }
    }
}

/// Runs only the passes that remove scenario elements, until none makes progress.
fn run_removal_passes(search: &mut Search<'_>) {
    keep_counterexample(search, 0);
    while !search.should_stop() {
        delete_plainly(search);
        let before = search.best.clone();
        keep_counterexample(search, MANY_SEEDS);
        remove_elements(search, FEW_SEEDS);
        if search.best == before {
            break;
        }
    }
}

/// Removes what the failing seed does not need. This is much cheaper than the passes that try other seeds and timings, so if runs
/// are slow and the result is readable, those get only a few more runs.
fn delete_plainly(search: &mut Search<'_>) {
    loop {
        let before = search.best.clone();
        remove_elements(search, 0);
        if search.best == before || search.is_slow {
            break;
        }
    }
    if search.is_slow && element_count(&search.best) <= READABLE_SIZE {
        let runs = (POLISH_TIME / search.best.duration.0.max(1)).clamp(3, 150);
        search.max_runs = search.max_runs.min(search.runs + runs);
    }
}

fn element_count(scenario: &Scenario) -> usize {
    edit::operation_count(scenario) + scenario.faults.len() + scenario.operator.len()
}

/// Runs only the passes that shorten the scenario and remove faults.
pub(super) fn run_fault_passes(search: &mut Search<'_>) {
    let end_earlier = |search: &mut Search<'_>| {
        let duration = search.best.duration.0;
        let ends = [1, 2, 3].map(|quarters| (duration / 4 * quarters).next_multiple_of(MIN_INTERVAL));
        let ends: Vec<u64> = ends.into_iter().filter(|end| *end < duration).collect();
        search.try_candidates(ends.len(), 0, &|best, index| {
            Some(edit::heal_at(best, VirtualTime(ends[index])))
        });
    };
    if !heal_after_failure(search) {
        end_earlier(search);
    }
    // Every run is slow, so the large cuts come first, and each success shortens the later runs.
    for max_chunks in [2, 4, usize::MAX] {
        remove_faults(search, 0, max_chunks);
        heal_after_failure(search);
    }
    end_earlier(search);
}

/// Tries ending the faults and the workload soon after the failure. Returns whether that was accepted.
fn heal_after_failure(search: &mut Search<'_>) -> bool {
    let evidence = search.evidence.as_ref().unwrap_or(search.original);
    let failed_at = evidence.symptoms().map(|finding| finding.at.0).max().unwrap_or(0);
    let end = VirtualTime((failed_at + 1).next_multiple_of(MIN_INTERVAL));
    if failed_at == 0 || end.0 >= search.best.duration.0 {
        return false;
    }
    search.try_candidates(1, 0, &|best, _| Some(edit::heal_at(best, end))).is_some()
}

/// Returns whether a scenario has so few operations and faults that it is unlikely to shrink further.
fn is_nearly_minimal(scenario: &Scenario) -> bool {
    edit::operation_count(scenario) <= 4 && scenario.faults.len() <= 2
}

/// Tries removing faults, operator actions, clients, operations and nodes, and then lowering numeric options.
fn remove_elements(search: &mut Search<'_>, other_seeds: u64) {
    let is_frugal = search.is_slow && other_seeds == 0;
    let max_chunks = if is_frugal { MAX_SLOW_CHUNKS } else { usize::MAX };
    remove_faults(search, other_seeds, max_chunks);
    remove_chunks(
        search,
        other_seeds,
        max_chunks,
        |scenario| scenario.operator.len(),
        |scenario, removed, _| Some(edit::without_actions(scenario, removed)),
    );
    if !is_frugal || edit::operation_count(&search.best) > MAX_SLOW_CHUNKS {
        remove_chunks(
            search,
            other_seeds,
            max_chunks,
            |scenario| scenario.clients.len(),
            |scenario, removed, _| edit::with_operations(scenario, &|client, _| !removed.contains(&client)),
        );
    }
    remove_chunks(
        search,
        other_seeds,
        max_chunks,
        edit::operation_count,
        |scenario, removed, counterexample| {
            without_operations(scenario, removed, if is_frugal { counterexample } else { &[] })
        },
    );
    remove_nodes(search, other_seeds.min(FEW_SEEDS));
    if other_seeds > 0 {
        reduce_options(search);
    }
}

pub(super) fn remove_faults(search: &mut Search<'_>, other_seeds: u64, max_chunks: usize) {
    remove_chunks(
        search,
        other_seeds,
        max_chunks,
        |scenario| scenario.faults.len(),
        |scenario, removed, _| Some(edit::without_faults(scenario, removed)),
    );
}

/// Tries short intervals of a long run, latest first, each with several seeds. Returns whether one was accepted.
///
/// Removing anything that precedes a timing-dependent failure usually makes it disappear. However, such a
/// failure is as likely per second in a short run as in a long one, and a short scenario speeds up all later
/// passes.
fn shrink_to_interval(search: &mut Search<'_>) -> bool {
    if is_nearly_minimal(&search.best) || !search.is_safety_violation() {
        return false;
    }
    let duration = search.best.duration.0;
    let mut lengths =
        [8, 4, 2].into_iter().map(|parts| duration / parts).filter(|length| *length >= MIN_INTERVAL);
    lengths.any(|length| {
        // Consecutive intervals overlap by half.
        let starts: Vec<u64> =
            (0..).map_while(|index| (duration - length).checked_sub(index * length / 2)).collect();
        let interval = |best: &Scenario, index: usize| {
            let (from, end) = (VirtualTime(starts[index]), VirtualTime(starts[index] + length));
            edit::trim_start(&edit::trim_end(best, end).unwrap_or_else(|| best.clone()), from, INTERVAL_START)
        };
        search.try_candidates(starts.len(), MANY_SEEDS, &interval).is_some()
    })
}

/// Tries small random subsets of `source`, with shorter gaps between events. A rare failure may depend on
/// a few scattered events, and may be more likely when they are close together. Small scenarios run quickly,
/// so thousands can be tried. Returns whether a subset was accepted.
fn try_random_subsets(search: &mut Search<'_>, source: &Scenario, candidates: usize) -> bool {
    if is_nearly_minimal(&search.best) || search.is_slow && element_count(&search.best) <= READABLE_SIZE {
        return false;
    }
    let candidates = if search.is_slow { candidates / 50 } else { candidates };
    let subset = |best: &Scenario, index: usize| {
        let sample = |kind: u64, item: usize, bound: usize| {
            let random = mix(index as u64, kind, item as u64) >> 32;
            usize::try_from(random).unwrap_or(0) % bound.max(1)
        };
        // The expected number of items kept does not depend on `total`.
        let keep = |kind: u64, item: usize, total: usize| {
            sample(kind, item, total) < 1 + sample(kind, usize::MAX, MAX_SUBSET_SIZE)
        };
        let mut smaller = source.clone();
        let (faults, actions, operations) =
            (source.faults.len(), source.operator.len(), edit::operation_count(source));
        let mut indices = 0..;
        smaller.faults.retain(|_| indices.next().is_some_and(|item| keep(1, item, faults)));
        let mut indices = 0..;
        smaller.operator.retain(|_| indices.next().is_some_and(|item| keep(2, item, actions)));
        let smaller =
            edit::with_operations(&smaller, &|client, item| keep(3 + client as u64, item, operations))?;
        let max_gap = [10, 20, 50, 100, 200, 500][sample(0, 0, 6)] * MILLISECOND;
        let smaller = shorten_gaps(&smaller, max_gap).unwrap_or(smaller);
        let last = edit::times(&smaller).last().copied().unwrap_or_default();
        let end = VirtualTime(last.0 + 500 * MILLISECOND);
        Some(edit::trim_end(&smaller, end).unwrap_or(smaller))
            .filter(|smaller| element_count(smaller) < element_count(best))
    };
    search.try_candidates(candidates, 0, &subset).is_some()
}

/// Hashes its arguments to a pseudorandom number with the `SplitMix64` finalizer.
fn mix(candidate: u64, kind: u64, item: u64) -> u64 {
    let mut mixed = (candidate << 32 | kind << 16 | item).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    mixed ^ (mixed >> 31)
}

/// Tries lowering the strategy's numeric options: for example, a log that is compacted sooner needs fewer
/// operations. This applies only if an injected bug causes the failure. Otherwise, there is no passing run to
/// compare with, and a lower value, such as a smaller quorum, could introduce a different bug unnoticed.
fn reduce_options(search: &mut Search<'_>) {
    if !search.caused_by_bug {
        return;
    }
    let options: Vec<String> = search.best.variants[0].strategy.options.keys().cloned().collect();
    for name in options {
        let current = search.best.variants[0].strategy.options[&name].as_u64().unwrap_or(0);
        let lower: Vec<u64> = [1, 2, 3, 5, 10, 20].into_iter().filter(|&lower| lower < current).collect();
        search.try_candidates(lower.len(), FEW_SEEDS, &|best, index| {
            let mut smaller = best.clone();
            smaller.variants[0].strategy.options[&name] = lower[index].into();
            Some(smaller)
        });
    }
}

/// Tries to remove chunks of a list, as in delta debugging: first the entire list, then halves, then
/// quarters, and so on, up to `max_chunks` chunks. `without` also receives the operations of the current counterexample.
pub(super) fn remove_chunks(
    search: &mut Search<'_>,
    other_seeds: u64,
    max_chunks: usize,
    count: impl Fn(&Scenario) -> usize,
    without: impl Fn(&Scenario, Range<usize>, &[(usize, usize)]) -> Option<Scenario> + Sync,
) {
    let mut chunk_size = count(&search.best);
    while chunk_size > 0 && count(&search.best).div_ceil(chunk_size) <= max_chunks {
        let mut start = 0;
        loop {
            let total = count(&search.best);
            let range = |index: usize| {
                let first = start + index * chunk_size;
                first..(first + chunk_size).min(total)
            };
            let candidates = total.saturating_sub(start).div_ceil(chunk_size);
            let needed = search.counterexample();
            match search
                .try_candidates(candidates, other_seeds, &|best, index| without(best, range(index), &needed))
            {
                Some(index) => start += index * chunk_size,
                None => break,
            }
        }
        chunk_size = match chunk_size {
            1 => 0,
            // In a short list, the intermediate sizes cost more runs than they save.
            _ if search.is_slow && count(&search.best) <= MAX_SLOW_CHUNKS / 2 => 1,
            _ => chunk_size.div_ceil(2),
        };
    }
}

/// Removes a range of operations, indexed in time order, except for those in `kept`.
pub(super) fn without_operations(
    scenario: &Scenario,
    removed: Range<usize>,
    kept: &[(usize, usize)],
) -> Option<Scenario> {
    let mut operations_by_time: Vec<_> =
        edit::operations(scenario).map(|(place, operation)| (operation.at, place)).collect();
    anachron_sorted::ascending(&mut operations_by_time);
    let mut removed: Vec<(usize, usize)> =
        operations_by_time.get(removed)?.iter().map(|&(_, place)| place).collect();
    removed.retain(|operation| !kept.contains(operation));
    if removed.is_empty() {
        return None;
    }
    anachron_sorted::by_key(&mut removed, |&removed| removed);
    edit::with_operations(scenario, &|client, index| removed.binary_search(&(client, index)).is_err())
}

/// Tries keeping only the operations of the counterexample. All faults stay, since any of them may be needed.
pub(super) fn keep_counterexample(search: &mut Search<'_>, other_seeds: u64) {
    let counterexample = search.counterexample();
    search.try_candidates(1, other_seeds, &|best, _| {
        edit::with_operations(best, &|client, index| counterexample.contains(&(client, index)))
            .filter(|smaller| element_count(smaller) < element_count(best))
    });
}

/// Tries removing all but the last moments before the failure, and moving those to the start. That makes every later run cheaper.
fn start_before_failure(search: &mut Search<'_>) {
    let Some(failed_at) = search.symptoms().map(|finding| finding.at.0).max() else { return };
    let starts = [100, 200, 300, 500, 750, 1_000, 1_500, 2_000, 4_000]
        .map(|length| VirtualTime((failed_at / MILLISECOND).saturating_sub(length) / 10 * 10 * MILLISECOND));
    search.try_candidates(starts.len(), 2, &|best, index| {
        let from = starts[index];
        if from.0 < MIN_INTERVAL {
            return None;
        }
        let mut later = best.clone();
        for fault in later.faults.iter_mut().filter(|fault| fault.until.is_none_or(|end| end > from)) {
            fault.at = fault.at.max(from);
        }
        edit::trim_start(&later, from, INTERVAL_START)
    });
}

/// Tries ending the scenario soon after the failure.
fn end_after_failure(search: &mut Search<'_>) {
    if !search.is_safety_violation() {
        return;
    }
    let Some(failed_at) = search.symptoms().map(|finding| finding.at).max() else { return };
    let end_times =
        [1, 10, 100].map(|margin| VirtualTime((failed_at.0 / MILLISECOND + margin) * MILLISECOND));
    search.try_candidates(end_times.len(), 0, &|best, index| edit::trim_end(best, end_times[index]));
}

pub(super) fn remove_nodes(search: &mut Search<'_>, other_seeds: u64) {
    let declared = search.declared;
    loop {
        let count = search.best.cluster.nodes.len();
        // Try removing two nodes as well as one, because a majority of four is as large as a majority of
        // five.
        let mut removals: Vec<(Vec<NodeId>, Quorums)> = Vec::new();
        let has_options = !search.best.variants[0].strategy.options.is_empty();
        for quorums in has_options.then_some(Quorums::Adjust).into_iter().chain([Quorums::Keep]) {
            let pairs = (0..count).flat_map(|low| (low + 1..count).map(move |high| vec![high, low]));
            let singles = (0..count).map(|node| vec![node]);
            let nodes = pairs.chain(singles).map(|nodes| nodes.into_iter().map(NodeId::from_index).collect());
            removals.extend(nodes.map(|nodes| (nodes, quorums)));
        }
        let without = |best: &Scenario, index: usize| {
            let (nodes, quorums) = &removals[index];
            nodes.iter().try_fold(best.clone(), |smaller, &node| {
                edit::without_node(declared, &smaller, node, *quorums)
            })
        };
        if search.try_candidates(removals.len(), other_seeds, &without).is_none() {
            break;
        }
    }
}

/// An edit that restores a default setting.
type Reset = fn(&mut Scenario);

/// Edits that restore defaults, which a scenario file can omit.
const RESETS: [Reset; 10] = [
    |scenario| scenario.simulation.end_loss = None,
    |scenario| (scenario.simulation.benchmark, scenario.simulation.standard_clients) = (None, None),
    |scenario| {
        let nodes = std::mem::take(&mut scenario.cluster.nodes);
        scenario.cluster = Cluster { nodes: nodes.clone(), ..Cluster::with_nodes(nodes.len()) };
    },
    |scenario| scenario.cluster.network = Cluster::with_nodes(1).network,
    |scenario| scenario.cluster.network.with_clients = Cluster::with_nodes(1).network.with_clients,
    |scenario| scenario.cluster.disks = Cluster::with_nodes(scenario.cluster.nodes.len()).disks,
    |scenario| scenario.cluster.clocks.fill(ClockSettings::default()),
    |scenario| reset_clients(scenario, |client, default| client.choice = default.choice),
    |scenario| reset_clients(scenario, |client, default| client.retry = default.retry),
    |scenario| reset_clients(scenario, |client, default| client.timeout = default.timeout),
];

fn reset_clients(scenario: &mut Scenario, change: fn(&mut ClientPlan, ClientPlan)) {
    for client in &mut scenario.clients {
        change(client, scenario.cluster.client("", Workload::Script(Vec::new())));
    }
}

/// Tries resetting cluster and client settings to their defaults, and then simplifying each fault.
fn restore_defaults(search: &mut Search<'_>) {
    let changed = |best: &Scenario, change: &dyn Fn(&mut Scenario)| {
        let mut simpler = best.clone();
        change(&mut simpler);
        (simpler != *best).then_some(simpler)
    };
    let mut start = 0;
    while let Some(accepted) = search.try_candidates(RESETS.len() - start, FEW_SEEDS, &|best, offset| {
        changed(best, &RESETS[start + offset])
    }) {
        start += accepted + 1;
    }
    for fault_index in 0..search.best.faults.len() {
        let simpler = simpler_faults(&search.best.faults[fault_index].fault);
        let with_simpler = |best: &Scenario, index: usize| {
            changed(best, &|scenario| {
                scenario.faults[fault_index].fault = simpler[index].clone();
                edit::relabel_faults(scenario);
            })
        };
        // Also try letting the fault last until the end, so that it needs no end time.
        let endless =
            |best: &Scenario, _| changed(best, &|scenario| scenario.faults[fault_index].until = None);
        search.try_candidates(simpler.len(), FEW_SEEDS, &with_simpler);
        search.try_candidates(1, FEW_SEEDS, &endless);
    }
}

/// Returns simpler replacements for a fault.
fn simpler_faults(fault: &Fault) -> Vec<Fault> {
    let is_node = |endpoint: &Endpoint| matches!(endpoint, Endpoint::Node(_));
    let without_clients = fault.map_endpoints(&|endpoint| is_node(&endpoint).then_some(endpoint));
    let crash = |node: NodeId, tail| Fault::Crash { node, tail, wipe: false };
    let others = match *fault {
        Fault::Crash { node, tail, .. } if tail != UnsyncedTail::Lose => {
            vec![crash(node, UnsyncedTail::Lose)]
        }
        Fault::CrashWriting { node, tail } | Fault::CrashSyncing { node, tail } => {
            vec![crash(node, UnsyncedTail::Lose), crash(node, tail)]
        }
        Fault::DiskFull { node } | Fault::FailingWrite { node } => vec![crash(node, UnsyncedTail::Lose)],
        _ => Vec::new(),
    };
    others.into_iter().chain(without_clients).collect()
}

/// Shortens idle gaps, then rounds the times: first all together, then one at a time.
fn simplify_times(search: &mut Search<'_>) {
    let gaps = [5, 10, 20, 50, 100, 200, 500].map(|max_gap| max_gap * MILLISECOND);
    search.try_candidates(gaps.len(), FEW_SEEDS, &|best, index| shorten_gaps(best, gaps[index]));
    let units = [100, 50, 10, 5, 1].map(|unit| unit * MILLISECOND);
    let rounded = |time: VirtualTime, unit: u64| VirtualTime((time.0 + unit / 2) / unit * unit);
    let changed = |best: &Scenario, moved: Option<Scenario>| moved.filter(|moved| moved != best);
    search.try_candidates(units.len(), FEW_SEEDS, &|best, index| {
        changed(best, edit::map_times(best, &|time| rounded(time, units[index])))
    });
    if edit::times(&search.best).len() > MAX_ROUNDED_TIMES {
        return;
    }
    let mut position = 0;
    while let Some(&time) = edit::times(&search.best).get(position) {
        let is_round = |unit: u64| time.0.is_multiple_of(unit);
        let coarser_units: Vec<u64> = units.into_iter().take_while(|&unit| !is_round(unit)).collect();
        search.try_candidates(coarser_units.len(), 1, &|best, index| {
            let moved = rounded(time, coarser_units[index]);
            let times = edit::times(best);
            let is_between = (position == 0 || times[position - 1] <= moved)
                && times.get(position + 1).is_none_or(|next| moved <= *next);
            let moved =
                is_between.then(|| edit::map_times(best, &|other| if other == time { moved } else { other }));
            changed(best, moved.flatten())
        });
        position += 1;
    }
}

/// Shortens every gap between consecutive events to at most `max_gap` nanoseconds. Returns `None` if nothing
/// changes or the result is invalid.
fn shorten_gaps(best: &Scenario, max_gap: u64) -> Option<Scenario> {
    let times = edit::times(best);
    let mut moved = Vec::with_capacity(times.len());
    let (mut previous, mut now) = (0, 0);
    for time in &times {
        now += (time.0 - previous).min(max_gap);
        previous = time.0;
        moved.push(VirtualTime(now));
    }
    let new_time = |time: VirtualTime| times.binary_search(&time).map_or(time, |index| moved[index]);
    edit::map_times(best, &new_time).filter(|shorter| shorter != best)
}

/// Returns the number of other seeds with which to try a candidate that is worth some effort.
fn seeds_to_try(search: &Search<'_>) -> u64 {
    if search.keeps_cause { FEW_SEEDS } else { MANY_SEEDS }
}
