//! Collects metrics that cannot be computed from a history: leader availability, partition sides and message
//! traffic.

pub use crate::renamed::metrics::*;
use anachron_sorted::SortedMap;
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{NodeId, OperationId, VirtualDuration, VirtualTime};

/// The metrics collected from a run's trace.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TraceMetrics {
    /// Whether the cluster ever had an available leader.
    pub has_led: bool,
    /// The total time without a running, reachable leader, after the first one was elected.
    pub leaderless: VirtualDuration,
    /// The duration of each leaderless interval. An unfinished interval is cut off at the end of the run.
    pub elections: Vec<VirtualDuration>,
    /// The number of messages between nodes.
    pub messages: u64,
    /// The total size of those messages in bytes.
    pub bytes: u64,
    /// For each operation, the node that its last request was sent to, or [`NO_NODE`] if there was none.
    pub asked: Vec<NodeId>,
    /// For each operation whose first request was sent during a partition, the side of the partition that
    /// the request was sent to.
    pub sides: SortedMap<OperationId, Side>,
}

/// A placeholder for a missing node. No cluster is large enough to use this ID.
pub const NO_NODE: NodeId = NodeId(u16::MAX);

/// A side of a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Side {
    /// The nodes that no fault isolates, normally the larger side.
    Majority,
    /// The nodes that a fault isolates from the rest.
    Minority,
}

/// Collects the [`TraceMetrics`] of one run.
#[derive(Clone, Debug)]
pub struct MetricsCollector {
    metrics: TraceMetrics,
    /// The end of the run, excluding the final probes.
    end: VirtualTime,
    is_leader: Vec<bool>,
    is_paused: Vec<bool>,
    /// The nodes that each active fault isolates.
    isolated: SortedMap<usize, Vec<NodeId>>,
    /// The start of the current leaderless interval, if any.
    leaderless_since: Option<VirtualTime>,
    /// The number of operations whose first request has been sent.
    requested: usize,
}

impl MetricsCollector {
    /// Creates a collector for a cluster of `nodes` nodes. Events after `end` are ignored.
    pub fn new(nodes: u16, end: VirtualTime) -> Self {
        let nodes = usize::from(nodes);
        Self {
            metrics: TraceMetrics::default(),
            end,
            is_leader: vec![false; nodes],
            is_paused: vec![false; nodes],
            isolated: SortedMap::new(),
            leaderless_since: None,
            requested: 0,
        }
    }

    /// Updates the metrics with a trace event.
    #[inline]
    pub fn on_event(&mut self, event: &Event) {
        if event.time > self.end {
            return;
        }
        match &event.what {
            EventKind::Role { node, leads, .. } if self.is_leader[node.index()] != *leads => {
                self.is_leader[node.index()] = *leads;
            }
            EventKind::Crashed { node, .. } => self.is_leader[node.index()] = false,
            EventKind::Paused { node } => self.is_paused[node.index()] = true,
            EventKind::Resumed { node } => self.is_paused[node.index()] = false,
            EventKind::FaultBegins { fault, separates, .. } if !separates.is_empty() => {
                self.isolated.insert(*fault, separates.clone());
            }
            EventKind::FaultEnds { fault } => {
                self.isolated.remove(fault);
            }
            _ => return,
        }
        self.update_availability(event.time);
    }

    /// Starts or ends a leaderless interval after a change in leadership or reachability.
    fn update_availability(&mut self, now: VirtualTime) {
        let has_leader = (0..self.is_leader.len()).any(|node| {
            self.is_leader[node] && !self.is_paused[node] && !self.is_isolated(NodeId::from_index(node))
        });
        match (has_leader, self.leaderless_since) {
            (true, Some(since)) => self.end_leaderless_interval(since, now),
            (false, None) if self.metrics.has_led => self.leaderless_since = Some(now),
            _ => {}
        }
        self.metrics.has_led |= has_leader;
    }

    fn is_isolated(&self, node: NodeId) -> bool {
        self.isolated.values().any(|nodes| nodes.contains(&node))
    }

    fn end_leaderless_interval(&mut self, since: VirtualTime, now: VirtualTime) {
        self.leaderless_since = None;
        // An instantaneous handover does not count.
        if now > since {
            self.metrics.leaderless = self.metrics.leaderless + now.since(since);
            self.metrics.elections.push(now.since(since));
        }
    }

    /// Records that a client sent a request for `operation` to `node`.
    pub fn on_request(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        if time > self.end {
            return;
        }
        if operation.index() >= self.metrics.asked.len() {
            self.metrics.asked.resize(operation.index() + 1, NO_NODE);
        }
        self.metrics.asked[operation.index()] = node;
        // Operations are numbered in call order. A retry keeps the side of the first request.
        if operation.index() < self.requested {
            return;
        }
        self.requested = operation.index() + 1;
        if !self.isolated.is_empty() {
            let side = if self.is_isolated(node) { Side::Minority } else { Side::Majority };
            self.metrics.sides.insert(operation, side);
        }
    }

    /// Records that a message of `bytes` bytes was sent.
    pub fn on_message(&mut self, time: VirtualTime, bytes: u64) {
        if time <= self.end {
            self.metrics.messages += 1;
            self.metrics.bytes += bytes;
        }
    }

    /// Returns the metrics up to the end of the run.
    pub fn finish(mut self) -> TraceMetrics {
        if let Some(since) = self.leaderless_since {
            self.end_leaderless_interval(since, self.end);
        }
        self.metrics
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    fn event(at_ms: u64, kind: EventKind) -> Event {
        Event { time: VirtualTime(at_ms * MS), step: 0, what: kind }
    }

    fn role(node: u16, leads: bool) -> EventKind {
        EventKind::Role { node: NodeId(node), role: "leader", term: 1, commit: 0, leads }
    }

    #[test]
    fn crashed_paused_or_isolated_leader_is_unavailable() {
        let mut collector = MetricsCollector::new(3, VirtualTime(1000 * MS));
        let partition = EventKind::FaultBegins {
            fault: 0,
            label: String::new(),
            nodes: vec![],
            separates: vec![NodeId(1)],
            cuts: vec![],
        };
        for event in [
            event(50, role(0, true)), // The first election does not count.
            event(100, EventKind::Crashed { node: NodeId(0), lost_records: 0 }),
            event(130, role(1, true)),
            event(200, partition),
            event(240, role(2, true)),
            event(300, EventKind::FaultEnds { fault: 0 }),
            event(400, role(1, false)),
            event(500, EventKind::Paused { node: NodeId(2) }),
            event(505, EventKind::Resumed { node: NodeId(2) }),
            event(900, role(2, false)),
            event(2000, role(0, true)),
        ] {
            collector.on_event(&event);
        }
        let metrics = collector.finish();
        assert_eq!(metrics.elections, [30, 40, 5, 100].map(VirtualDuration::millis));
        assert_eq!(metrics.leaderless, VirtualDuration::millis(175));
    }

    #[test]
    fn first_request_determines_partition_side() {
        let mut collector = MetricsCollector::new(3, VirtualTime(1000 * MS));
        collector.on_request(VirtualTime(1), OperationId(0), NodeId(1));
        let separates = vec![NodeId(1)];
        collector.on_event(&event(
            10,
            EventKind::FaultBegins { fault: 4, label: String::new(), nodes: vec![], separates, cuts: vec![] },
        ));
        for (operation, node) in [(0, 1), (1, 1), (2, 0), (1, 2)] {
            collector.on_request(VirtualTime(20 * MS), OperationId(operation), NodeId(node));
        }
        let sides = SortedMap::from([(OperationId(1), Side::Minority), (OperationId(2), Side::Majority)]);
        let metrics = collector.finish();
        assert_eq!(metrics.sides, sides);
        assert_eq!(metrics.asked, [1, 2, 0].map(NodeId), "the target of the last request");
    }
}
