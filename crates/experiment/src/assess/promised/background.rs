//! Checks that handoffs and purges finish after the faults have healed.
//!
//! No client can see a hint or a tombstone that stays for ever, so a [`Backlog`] watches what the nodes store. If work is left
//! when the run has settled, the run is repeated with much more time.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_findings::coverage::SearchNote;
use anachron_node::{AuditedVersion, VersionFact};
use anachron_sim::{Ending, Environment, Run, VersionRules};
use anachron_strategies::Declared;
use anachron_trace::{Event, Observer, TraceLevel};
use anachron_vocabulary::{Key, NodeId, Operation, Ratio, VirtualDuration, VirtualTime};

use super::progress::finding;
use crate::Experiment;
use crate::assess::Finding;

/// The number of handoff intervals or grace periods that the work may take. A purge needs four.
const ROUNDS: u64 = 20;

/// The further time in which messages and syncs that a fault has delayed complete.
const SLACK: VirtualDuration = VirtualDuration::secs(30);

/// Work with a longer interval is not checked, because simulating its rounds would take too long.
const MAX_INTERVAL: VirtualDuration = VirtualDuration::secs(10);

/// Returns whether work that is tried at this interval must finish within [`ROUNDS`], and can be simulated for that long.
fn is_checkable(interval: VirtualDuration, environment: &Environment) -> bool {
    // The network's own loss outlasts the faults, and could defeat every round.
    let max_loss = Ratio::new(1, 5).expect("a fifth is a probability");
    let mut links =
        environment.link_overrides.iter().map(|special| &special.link).chain([&environment.network]);
    interval <= MAX_INTERVAL && !links.any(|link| max_loss.is_less_than(link.drop))
}

/// Returns a note for each kind of work that the options ask for, but that [`unfinished_work`] leaves out.
pub(super) fn unchecked_notes(declared: Declared, environment: &Environment) -> Vec<SearchNote> {
    let mut notes = Vec::new();
    let Some(rules) = declared.duties.versions else { return notes };
    for (name, interval) in [("handoffs", rules.handoff_interval), ("purges", rules.tombstone_grace)] {
        if interval.is_some_and(|interval| !is_checkable(interval, environment)) {
            let hint = "to check it, use an interval of at most 10 s and a loss of at most 20%";
            notes.push(SearchNote::new(name, &format!("not checked: that {name} finish"), hint));
        }
    }
    notes
}

/// Returns a hint or a tombstone that a node has at the end of the workload, and never gets rid of.
pub(super) fn unfinished_work(
    experiment: &Experiment,
    environment: &Environment,
    run: &Run,
) -> Option<Finding> {
    let mut backlog = Backlog::new(experiment.strategy.declared(), environment)?;
    if !run.history.records.iter().any(|record| record.operation == Operation::Delete) {
        backlog.intervals.purge = None;
    }
    let longer = with_time_to_finish(environment, backlog.intervals)?;

    // The longer run stops as soon as the work is done, so only a failure pays for its length.
    let is_done = AtomicBool::new(false);
    let mut observer = UntilDone { backlog: &mut backlog, is_done: &is_done };
    if experiment.strategy.simulate(&longer, &mut observer, &is_done).ending != Ending::TimeUp {
        return None;
    }

    let (work, &since) = backlog.work.first_key_value()?;
    let key = &environment.keys[work.key.index()];
    let (rule, what) = match work.task {
        Task::Handoff { replica } => {
            ("handoff", format!("hint of {key} for {}", experiment.nodes[replica.index()]))
        }
        Task::Purge => ("purge", format!("tombstone of {key}")),
    };
    let (node, allowed) = (&experiment.nodes[work.node.index()], longer.recovery?.settle);
    let text = format!("{node} has stored a {what} since {since}, and still does {allowed} after healing");
    Some(Finding { nodes: vec![work.node], ..finding(rule, backlog.healed, text) })
}

/// The interval at which each kind of work is tried, or `None` if it is not checked.
#[derive(Clone, Copy)]
struct Intervals {
    handoff: Option<VirtualDuration>,
    purge: Option<VirtualDuration>,
}

/// Lengthens the time after healing. Returns `None` if there is no work to check, or the faults never heal.
fn with_time_to_finish(environment: &Environment, intervals: Intervals) -> Option<Environment> {
    let interval = intervals.handoff.max(intervals.purge)?;
    let mut longer = environment.clone();
    let afterwards = longer.recovery.as_mut()?;
    afterwards.settle = afterwards.settle + interval.saturating_mul(ROUNDS) + SLACK;
    longer.step_limit = longer.step_limit.saturating_mul(ROUNDS);
    Some(longer)
}

/// A version that a node must get rid of.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Work {
    node: NodeId,
    key: Key,
    task: Task,
    version: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Task {
    Purge,
    Handoff { replica: NodeId },
}

/// A key, the replica for which a node keeps it as a hint, and one of its versions.
type StoredVersion = (Key, Option<NodeId>, AuditedVersion);

/// Follows what the nodes store, and keeps the work that they have yet to do.
pub(crate) struct Backlog {
    rules: VersionRules,
    intervals: Intervals,
    healed: VirtualTime,
    /// The work that arose before healing, each with its time. Gossip may bring a purged tombstone back, so later work does not count.
    work: BTreeMap<Work, VirtualTime>,
}

impl Backlog {
    /// Returns `None` if the options ask for no work that can be checked.
    pub(crate) fn new(declared: Declared, environment: &Environment) -> Option<Self> {
        let rules = declared.duties.versions?;
        let [handoff, purge] = [rules.handoff_interval, rules.tombstone_grace]
            .map(|interval| interval.filter(|&interval| is_checkable(interval, environment)));
        handoff.or(purge)?;
        let healed = VirtualTime::ZERO + environment.duration;
        Some(Self { rules, intervals: Intervals { handoff, purge }, healed, work: BTreeMap::new() })
    }

    pub(crate) fn on_version_fact(&mut self, time: VirtualTime, node: NodeId, fact: &VersionFact) {
        let VersionFact::Stores(stored) = fact else { return };
        let current = self.work_in(node, stored);
        self.work.retain(|work, _| work.node != node || current.contains(work));
        if time < self.healed {
            for work in current {
                self.work.entry(work).or_insert(time);
            }
        }
    }

    /// Returns whether no work is left at `time`, and none can arise any more.
    pub(crate) fn is_done(&self, time: VirtualTime) -> bool {
        time >= self.healed && self.work.is_empty()
    }

    fn work_in(&self, node: NodeId, stored: &[StoredVersion]) -> Vec<Work> {
        let must_purge = |key| {
            self.intervals.purge.is_some() && self.rules.is_replica(node, key) && is_deleted(stored, key)
        };

        let mut work = Vec::new();
        for &(key, hint_for, ref version) in stored {
            let task = match hint_for {
                Some(replica) if self.intervals.handoff.is_some() => Task::Handoff { replica },
                None if version.is_tombstone && must_purge(key) => Task::Purge,
                _ => continue,
            };
            work.push(Work { node, key, task, version: version.id });
        }
        work
    }
}

/// Returns whether a register has only tombstones. One that has a value as its sibling is not purged.
fn is_deleted(stored: &[StoredVersion], key: Key) -> bool {
    let mut register = stored.iter().filter(|(other, hint_for, _)| *other == key && hint_for.is_none());
    register.all(|(.., version)| version.is_tombstone)
}

/// Stops a run once its backlog is done.
struct UntilDone<'a> {
    backlog: &'a mut Backlog,
    is_done: &'a AtomicBool,
}

impl Observer for UntilDone<'_> {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Nothing
    }

    fn observe(&mut self, _: Event) {}

    fn wants_version_facts(&self) -> bool {
        true
    }

    fn on_version_fact(&mut self, time: VirtualTime, node: NodeId, fact: &VersionFact) {
        self.backlog.on_version_fact(time, node, fact);
        self.is_done.store(self.backlog.is_done(time), Ordering::Relaxed);
    }
}
