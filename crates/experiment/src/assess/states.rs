//! Counts the runs that reach the states in which protocols tend to fail.
//!
//! A campaign that finds no failure says little about a state that it never reached. The built-in states are derived
//! from trace events and from the replicas' logs. A strategy can add its own with
//! [`Context::sometimes`](anachron_node::Context::sometimes).

use anachron_history::History;
use anachron_node::{Claim, LogOutline, VersionFact};
use anachron_sim::Run;
use anachron_strategies::description::Situation;
use anachron_trace::{Activity, Audit, Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use crate::Coverage;
use crate::assess::Backlog;
use crate::watch::InvariantMonitor;

const LEADER_CHANGE: &str = Situation::LEADER_CHANGE.name;
const UNCOMMITTED_ENTRIES: &str = "leader change with uncommitted entries";
const READ_DURING_ELECTION: &str = "read during an election";
const TWO_LEADERS: &str = "deposed leader still active";
const SECOND_OFFICE: &str = "second period in office";
const INTERRUPTED_CHANGE: &str = "leader change during a membership change";
const SNAPSHOT_INSTALLED: &str = Situation::SNAPSHOT.name;
const UNSYNCED_DATA: &str = Situation::UNSYNCED_RESTART.name;

/// The states that need a second leader.
pub(crate) const FAILOVER_STATES: [&str; 6] = [
    LEADER_CHANGE,
    UNCOMMITTED_ENTRIES,
    READ_DURING_ELECTION,
    TWO_LEADERS,
    SECOND_OFFICE,
    INTERRUPTED_CHANGE,
];

/// Collects the coverage of one run, and passes every event on to an invariant monitor.
#[derive(Default)]
pub(crate) struct CoverageObserver {
    pub(crate) monitor: InvariantMonitor,
    /// The handoffs and purges to follow, if there are any.
    pub(crate) backlog: Option<Backlog>,
    /// Whether those were done when the cluster had settled. The probes that follow could finish them by accident.
    pub(crate) is_backlog_done: bool,
    nodes: Vec<NodeState>,
    /// The leader with the highest term so far, and that term.
    leader: Option<(NodeId, u64)>,
    /// Whether several nodes have led in one term, as in multi-leader replication, which has no elections.
    has_concurrent_leaders: bool,
    highest_term: u64,
    highest_commit: u64,
    /// The index of the latest membership change that the leader has appended.
    change_index: Option<u64>,
    /// The operations that clients sent while the highest term had no leader, excluding the first election.
    during_election: Vec<OperationId>,
    coverage: Coverage,
}

#[derive(Clone, Default)]
struct NodeState {
    is_leader: bool,
    /// Whether the node has been the leader since it booted.
    has_led: bool,
    /// The log after the node's latest step, or `None` if it has not taken one since it booted.
    log: Option<LogOutline>,
    /// The last log index before that step.
    previous_last_index: u64,
    /// Whether the node's latest crash discarded unsynced records.
    has_lost_records: bool,
}

impl CoverageObserver {
    pub(crate) fn new(monitor: InvariantMonitor, nodes: u16) -> Self {
        let nodes = vec![NodeState::default(); nodes.into()];
        Self { monitor, nodes, coverage: Coverage::of_one_run(), ..Self::default() }
    }

    /// Returns the coverage of the finished run.
    pub(crate) fn finish(&mut self, run: &Run) -> Coverage {
        self.coverage.record_operations(&run.history, usize::MAX);
        self.coverage.record_keys(&run.history);
        let History { records, .. } = &run.history;
        if self.leader.is_some() && records.iter().any(|record| record.operation.is_read()) {
            let is_read =
                |id: &OperationId| records.get(id.index()).is_some_and(|record| record.operation.is_read());
            self.coverage.record(READ_DURING_ELECTION, self.during_election.iter().any(is_read));
        }
        if run.statistics.syncs > 0 {
            self.coverage.record(UNSYNCED_DATA, false);
        }
        if self.has_concurrent_leaders {
            self.coverage.omit_states(&[LEADER_CHANGE, READ_DURING_ELECTION, TWO_LEADERS, SECOND_OFFICE]);
        }
        std::mem::take(&mut self.coverage)
    }

    fn on_role(&mut self, node: NodeId, term: u64, is_leader: bool) {
        self.nodes[node.index()].is_leader = is_leader;
        self.highest_term = self.highest_term.max(term);
        self.has_concurrent_leaders |=
            is_leader && self.leader.is_some_and(|(other, latest)| other != node && latest == term);
        if !is_leader || self.leader.is_some_and(|(_, latest)| latest >= term) {
            return;
        }
        let is_change = self.leader.replace((node, term)).is_some_and(|(previous, _)| previous != node);
        self.coverage.record(LEADER_CHANGE, is_change);
        if std::mem::replace(&mut self.nodes[node.index()].has_led, true) && is_change {
            self.coverage.record(SECOND_OFFICE, true);
        }
        if is_change && self.change_index.take().is_some_and(|index| index > self.highest_commit) {
            self.coverage.record(INTERRUPTED_CHANGE, true);
        }
        self.coverage.record(TWO_LEADERS, self.nodes.iter().filter(|node| node.is_leader).count() > 1);
        if self.nodes[node.index()].log.is_some() {
            // The new leader may have appended an entry in the step that made it the leader, so use its last
            // index from before that step.
            let last_index = |(index, state): (usize, &NodeState)| match state.log {
                Some(log) if index != node.index() => log.last,
                _ => state.previous_last_index,
            };
            let longest = self.nodes.iter().enumerate().map(last_index).max().unwrap_or(0);
            self.coverage.record(UNCOMMITTED_ENTRIES, is_change && longest > self.highest_commit);
        }
    }
}

impl Observer for CoverageObserver {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Invariants
    }

    fn wants_faults(&self) -> bool {
        false
    }

    fn observe(&mut self, event: Event) {
        self.monitor.on_event(&event);
        match event.what {
            EventKind::Role { node, term, leads, .. } => self.on_role(node, term, leads),
            EventKind::Crashed { node, lost_records } => {
                self.nodes[node.index()] =
                    NodeState { has_lost_records: lost_records > 0, ..NodeState::default() };
            }
            EventKind::Booted { node, .. } if self.nodes[node.index()].has_lost_records => {
                self.coverage.record(UNSYNCED_DATA, true);
            }
            _ => {}
        }
    }

    fn hear(&mut self, time: VirtualTime, sender: NodeId, claim: Claim) {
        self.monitor.hear(time, sender, claim);
    }

    fn ask(&mut self, _: VirtualTime, operation: OperationId, _: NodeId) {
        if self.leader.is_some_and(|(_, term)| term < self.highest_term) {
            self.during_election.push(operation);
        }
    }

    fn audit(&mut self, audit: &Audit<'_>) {
        self.monitor.audit(audit);
        let (node, log) = (&mut self.nodes[audit.node.index()], audit.outline);
        self.highest_commit = self.highest_commit.max(log.committed);
        let Some(previous) = node.log.replace(log) else { return };
        node.previous_last_index = previous.last;
        if node.is_leader && log.last > previous.last.max(log.base) && audit.log.voters(log.last).is_some() {
            self.change_index = Some(log.last);
        }
        if log.base > previous.base {
            // A node can compact only entries that it has, so a snapshot that extends beyond the end of its
            // previous log must have come from the leader.
            self.coverage.record(SNAPSHOT_INSTALLED, log.base == log.last && log.base > previous.last);
        }
    }

    fn wants_version_facts(&self) -> bool {
        self.backlog.is_some()
    }

    fn on_version_fact(&mut self, time: VirtualTime, node: NodeId, fact: &VersionFact) {
        if let Some(backlog) = &mut self.backlog {
            backlog.on_version_fact(time, node, fact);
        }
    }

    fn on_convergence_check(&mut self, time: VirtualTime) {
        self.is_backlog_done = self.backlog.as_ref().is_some_and(|backlog| backlog.is_done(time));
    }

    fn on_activity(&mut self, activity: Activity) {
        self.coverage.merge_idle_hooks(activity.idle_hooks.as_deref());
    }

    fn sometimes(&mut self, state: &'static str, is_reached: bool) {
        self.coverage.record(state, is_reached);
    }
}
