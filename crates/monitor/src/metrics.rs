//! Collects metrics that cannot be computed from a history: leader availability, partition sides and message
//! traffic.

mod attempts;
mod reachability;
mod traffic;

use anachron_sorted::SortedMap;
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{NodeId, OperationId, VirtualDuration, VirtualTime};
pub use attempts::Attempt;
use attempts::AttemptLog;
use reachability::Reachability;
use traffic::Traffic;
pub use traffic::{IDLE_PERIOD, Sent};

/// The metrics collected from a run's trace.
#[derive(Clone, Debug, Default)]
pub struct TraceMetrics {
    /// Whether the cluster ever had an available leader.
    pub has_led: bool,
    /// The total time without a running, reachable leader, after the first one was elected.
    pub leaderless: VirtualDuration,
    /// The duration of each leaderless interval that has ended.
    pub elections: Vec<VirtualDuration>,
    /// The number of messages between nodes until the last response.
    pub messages: u64,
    /// The total size of those messages in bytes.
    pub bytes: u64,
    /// For each operation, the node that its last request was sent to, or `NO_NODE` if there was none. If the response to an
    /// earlier request has ended the operation, it is the node of that request.
    pub asked: Vec<NodeId>,
    /// For each operation with a request during a partition, the side that the first such request was sent to.
    pub sides: SortedMap<OperationId, Side>,
    /// Whether the cluster had lost its leader and was still without one at the end.
    pub has_unfinished_election: bool,
    /// The number of nodes that have been a leader.
    pub leaders: usize,
    /// The traffic until the last response, by sender. The last nodes are missing if they sent nothing.
    pub sent: Vec<Sent>,
    /// The number of messages within [`IDLE_PERIOD`] after the workload.
    pub idle_messages: u64,
    /// The start and any end of each fault, in order of start.
    pub faults: Vec<(VirtualTime, Option<VirtualTime>)>,
    /// The requests of the clients, in the order in which they were sent.
    pub attempts: Vec<Attempt>,
}

/// What a [`MetricsCollector`] needs to know about a scenario.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct CollectorOptions {
    /// The end of the warm-up.
    pub start: VirtualTime,
    /// The number of nodes, from the first, among which a majority is counted. The default is all of them.
    pub servers: Option<usize>,
    /// The links that are configured to lose every message.
    pub dead_links: Vec<(NodeId, NodeId)>,
    /// Whether messages are only counted, which is faster.
    pub skips_sizes: bool,
    /// The number of scripted faults, if the end of the run is arbitrary. Leadership is then measured until [`IDLE_PERIOD`] after
    /// the last response, scripted fault or operator command.
    pub scripted_faults: Option<usize>,
}

/// A placeholder for a missing node. No cluster is large enough to use this ID.
pub(crate) const NO_NODE: NodeId = NodeId(u16::MAX);

/// A side of a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Side {
    /// The nodes that have working links, in both directions, with a majority.
    Majority,
    /// All other nodes.
    Minority,
}

/// Collects the [`TraceMetrics`] of one run.
#[derive(Clone, Debug)]
pub struct MetricsCollector {
    metrics: TraceMetrics,
    /// The end of the run, excluding the final probes.
    end: VirtualTime,
    is_leader: Vec<bool>,
    has_led: Vec<bool>,
    is_paused: Vec<bool>,
    is_crashed: Vec<bool>,
    options: CollectorOptions,
    reachability: Reachability,
    traffic: Traffic,
    faults: Vec<(VirtualTime, Option<VirtualTime>)>,
    /// For each active fault, its position in `faults` and the links that it takes down.
    active_faults: SortedMap<usize, (usize, Vec<(NodeId, NodeId)>)>,
    /// The time of the latest operator command, or start or end of a scripted fault.
    last_scripted: VirtualTime,
    /// The intervals with an available leader, of which the last may be open.
    reigns: Vec<(VirtualTime, Option<VirtualTime>)>,
    attempts: AttemptLog,
}

impl MetricsCollector {
    /// Creates a collector for a cluster of `nodes` nodes. Events after `end` are ignored.
    pub fn new(nodes: u16, end: VirtualTime, options: CollectorOptions) -> Self {
        let nodes = usize::from(nodes);
        let mut reachability = Reachability::new(nodes, options.servers.unwrap_or(nodes));
        reachability.update(&options.dead_links, true);
        Self {
            metrics: TraceMetrics::default(),
            end,
            is_leader: vec![false; nodes],
            has_led: vec![false; nodes],
            is_paused: vec![false; nodes],
            is_crashed: vec![false; nodes],
            options,
            attempts: AttemptLog::new(nodes, &reachability),
            reachability,
            traffic: Traffic::default(),
            faults: Vec::new(),
            active_faults: SortedMap::new(),
            last_scripted: VirtualTime::ZERO,
            reigns: Vec::new(),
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
                self.has_led[node.index()] |= *leads;
            }
            EventKind::Crashed { node, .. } => {
                self.is_leader[node.index()] = false;
                self.is_crashed[node.index()] = true;
            }
            EventKind::Booted { node, .. } => self.is_crashed[node.index()] = false,
            EventKind::Paused { node } => self.is_paused[node.index()] = true,
            EventKind::Resumed { node } => self.is_paused[node.index()] = false,
            EventKind::FaultBegins { fault, cuts, .. } => self.on_fault(event.time, *fault, Some(cuts)),
            EventKind::FaultEnds { fault } => self.on_fault(event.time, *fault, None),
            EventKind::Operator { .. } => self.last_scripted = event.time,
            _ => return,
        }
        self.update_availability(event.time);
    }

    /// Handles the start of a fault that takes `cuts` down, or else its end.
    fn on_fault(&mut self, now: VirtualTime, fault: usize, cuts: Option<&[(NodeId, NodeId)]>) {
        // Healing is not scripted.
        if now < self.end && self.options.scripted_faults.is_some_and(|count| fault < count) {
            self.last_scripted = now;
        }
        if let Some(cuts) = cuts {
            self.reachability.update(cuts, true);
            self.active_faults.insert(fault, (self.faults.len(), cuts.to_vec()));
            self.faults.push((now, None));
        } else if let Some((position, cuts)) = self.active_faults.remove(&fault) {
            self.reachability.update(&cuts, false);
            self.faults[position].1 = Some(now);
        }
        self.attempts.update_sides(now, &self.reachability);
    }

    /// Starts or ends a reign after a change in leadership or reachability. A state that lasts no time does not count.
    fn update_availability(&mut self, now: VirtualTime) {
        let is_stopped = |node: usize| self.is_paused[node] || self.is_crashed[node];
        let has_leader = (0..self.is_leader.len()).any(|node| {
            self.is_leader[node]
                && !is_stopped(node)
                && self.reachability.has_running_majority(node, is_stopped)
        });
        match (has_leader, self.reigns.last_mut()) {
            (true, Some((_, end))) if end.is_none_or(|end| end == now) => *end = None,
            (true, _) => self.reigns.push((now, None)),
            (false, Some((start, None))) if *start == now => drop(self.reigns.pop()),
            (false, Some((_, end @ None))) => *end = Some(now),
            (false, _) => {}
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
        if let Some(side) = self.attempts.add(time, operation, node)
            && !self.metrics.sides.contains_key(&operation)
        {
            self.metrics.sides.insert(operation, side);
        }
    }

    /// Credits an operation to the node that has ended it. The response to a forwarded request counts for the node that forwarded it.
    pub(crate) fn on_other_responder(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        if time <= self.end && self.attempts.has_asked(operation, node) {
            self.metrics.asked[operation.index()] = node;
        }
    }

    /// Records that a message of `bytes` bytes was sent.
    pub fn on_message(&mut self, time: VirtualTime, bytes: u64) {
        if time <= self.end {
            self.metrics.messages += 1;
            self.metrics.bytes += bytes;
        }
    }

    pub(crate) fn on_traffic(
        &mut self,
        time: VirtualTime,
        (from, to): (NodeId, NodeId),
        bytes: &dyn Fn() -> u64,
    ) {
        if from != to && (self.options.start..=self.end).contains(&time) {
            self.traffic.on_message(time, from.index(), if self.options.skips_sizes { 0 } else { bytes() });
        }
    }

    pub(crate) fn on_return(&mut self, time: VirtualTime) {
        if time <= self.end {
            self.traffic.on_return(time);
        }
    }

    /// Returns the metrics of a workload that lasted until its last response, or until the end of the run.
    pub fn finish(self, workload_end: VirtualTime) -> TraceMetrics {
        let Self { mut metrics, mut reigns, traffic, options, faults, attempts, has_led, .. } = self;
        metrics.leaders = has_led.into_iter().filter(|&has_led| has_led).count();
        metrics.idle_messages = traffic.idle;
        metrics.faults = faults;
        metrics.attempts = attempts.attempts;
        metrics.sent = if workload_end < self.end { traffic.until_last_return() } else { traffic.total };
        for sent in &metrics.sent {
            metrics.messages += sent.messages;
            metrics.bytes += sent.bytes;
        }
        let end = match options.scripted_faults {
            Some(_) => self.end.min(workload_end.max(self.last_scripted) + IDLE_PERIOD),
            None => self.end,
        };
        // Healing ends every fault at the end of the run, which does not finish an election.
        reigns.retain(|(start, _)| *start < end);
        metrics.has_led = !reigns.is_empty();
        for (index, (_, lost)) in reigns.iter().enumerate() {
            let Some(lost) = lost.filter(|lost| *lost < end) else { break };
            let next = reigns.get(index + 1).map(|(start, _)| *start);
            let [from, until] = [lost, next.unwrap_or(end)].map(|time| time.max(options.start));
            metrics.leaderless = metrics.leaderless + until.since(from);
            match next {
                Some(next) if lost >= options.start => metrics.elections.push(next.since(lost)),
                Some(_) => {}
                None => metrics.has_unfinished_election = true,
            }
        }
        metrics
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;
    const END: VirtualTime = VirtualTime(1000 * MS);

    fn event(at_ms: u64, kind: EventKind) -> Event {
        Event { time: VirtualTime(at_ms * MS), step: 0, what: kind }
    }

    fn role(node: u16, leads: bool) -> EventKind {
        EventKind::Role { node: NodeId(node), role: "leader", term: 1, commit: 0, leads }
    }

    #[test]
    fn crashed_paused_or_isolated_leader_is_unavailable() {
        let mut collector = MetricsCollector::new(3, END, CollectorOptions::default());
        let partition = EventKind::FaultBegins {
            fault: 0,
            label: String::new(),
            nodes: vec![],
            separates: vec![NodeId(1)],
            cuts: vec![(NodeId(1), NodeId(0)), (NodeId(2), NodeId(1))],
        };
        for event in [
            event(50, role(0, true)), // The first election does not count.
            event(100, EventKind::Crashed { node: NodeId(0), lost_records: 0 }),
            event(130, role(1, true)),
            event(150, EventKind::Booted { node: NodeId(0), boot: 2 }),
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
        let metrics = collector.finish(END);
        assert_eq!(metrics.elections, [30, 40, 5].map(VirtualDuration::millis));
        assert_eq!(metrics.leaderless, VirtualDuration::millis(175));
    }

    #[test]
    fn stopped_followers_are_not_part_of_a_majority() {
        let crash = |node| EventKind::Crashed { node: NodeId(node), lost_records: 0 };
        let mut collector = MetricsCollector::new(3, END, CollectorOptions::default());
        for event in [
            event(50, role(0, true)),
            event(100, crash(1)),
            event(200, crash(2)),
            event(500, EventKind::Booted { node: NodeId(2), boot: 2 }),
            event(600, EventKind::Paused { node: NodeId(2) }),
            event(640, EventKind::Resumed { node: NodeId(2) }),
        ] {
            collector.on_event(&event);
        }
        assert_eq!(collector.finish(END).elections, [300, 40].map(VirtualDuration::millis));
    }

    #[test]
    fn operations_have_the_side_of_a_request_and_the_node_that_answered() {
        let mut collector = MetricsCollector::new(3, END, CollectorOptions::default());
        collector.on_request(VirtualTime(1), OperationId(0), NodeId(1));
        let cuts = vec![(NodeId(1), NodeId(0)), (NodeId(1), NodeId(2))];
        let separates = vec![NodeId(1)];
        collector.on_event(&event(
            10,
            EventKind::FaultBegins { fault: 4, label: String::new(), nodes: vec![], separates, cuts },
        ));
        for (operation, node) in [(0, 1), (1, 1), (2, 0), (1, 2)] {
            collector.on_request(VirtualTime(20 * MS), OperationId(operation), NodeId(node));
        }
        let sides = [(0, Side::Minority), (1, Side::Minority), (2, Side::Majority)];
        let metrics = collector.clone().finish(END);
        assert_eq!(
            metrics.sides,
            SortedMap::from(sides.map(|(operation, side)| (OperationId(operation), side)))
        );
        assert_eq!(metrics.asked, [1, 2, 0].map(NodeId), "the target of the last request");

        // Only operation 1 has asked that node. Operation 2 was forwarded to it.
        for operation in [1, 2] {
            collector.on_other_responder(VirtualTime(30 * MS), OperationId(operation), NodeId(1));
        }
        assert_eq!(collector.finish(END).asked, [1, 1, 0].map(NodeId));
    }
}
