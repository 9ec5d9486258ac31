//! Looks on while a run lasts, and notes what its history can't tell: leaders, partitions, messages.

use anachron_sorted::SortedMap;
use anachron_trace::{Event, Happening};
use anachron_vocabulary::{NodeId, OperationId, VirtualDuration, VirtualTime};

/// What an observer has to add to a run's history.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Seen {
    /// True if some node ever led.
    pub has_led: bool,
    /// For how long no leader was up and within reach of the others, once there had been one.
    pub leaderless: VirtualDuration,
    /// How long it took each time until there was one again. If there was none any more, until the end.
    pub elections: Vec<VirtualDuration>,
    /// Messages between nodes.
    pub messages: u64,
    /// The bytes of their content.
    pub bytes: u64,
    /// For each operation, the node that was asked last. Who was never asked for has none, which is [`NOBODY`].
    pub asked: Vec<NodeId>,
    /// The operations that were first asked for during a partition, and on which side.
    pub sides: SortedMap<OperationId, Side>,
}

/// No node: no cluster has so many.
pub const NOBODY: NodeId = NodeId(u16::MAX);

/// A side of a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Side {
    /// The larger one.
    Majority,
    /// The one that is cut off.
    Minority,
}

/// An observer of one run.
#[derive(Clone, Debug)]
pub struct Meter {
    seen: Seen,
    /// When the run's own part ends.
    end: VirtualTime,
    leads: Vec<bool>,
    is_paused: Vec<bool>,
    /// The nodes that each fault in force cuts off.
    cut_off: SortedMap<usize, Vec<NodeId>>,
    /// Since when there is no leader, if there was one.
    missing_since: Option<VirtualTime>,
    /// The operations that were asked for already.
    asked: usize,
}

impl Meter {
    /// Looks on at a run with so many nodes until its own part ends.
    pub fn new(nodes: u16, end: VirtualTime) -> Self {
        let nodes = usize::from(nodes);
        Self {
            seen: Seen::default(),
            end,
            leads: vec![false; nodes],
            is_paused: vec![false; nodes],
            cut_off: SortedMap::new(),
            missing_since: None,
            asked: 0,
        }
    }

    /// Looks at an event.
    #[inline]
    pub fn look(&mut self, event: &Event) {
        if event.time > self.end {
            return;
        }
        match &event.what {
            Happening::Role { node, leads, .. } if self.leads[node.index()] != *leads => {
                self.leads[node.index()] = *leads;
            }
            Happening::Crashed { node, .. } => self.leads[node.index()] = false,
            Happening::Paused { node } => self.is_paused[node.index()] = true,
            Happening::Resumed { node } => self.is_paused[node.index()] = false,
            Happening::FaultBegins { fault, separates, .. } if !separates.is_empty() => {
                self.cut_off.insert(*fault, separates.clone());
            }
            Happening::FaultEnds { fault } => {
                self.cut_off.remove(fault);
            }
            _ => return,
        }
        self.look_for_leader(event.time);
    }

    /// Who leads, or can be reached, has changed.
    fn look_for_leader(&mut self, now: VirtualTime) {
        let is_there = (0..self.leads.len()).any(|node| {
            self.leads[node] && !self.is_paused[node] && !self.is_cut_off(NodeId::from_index(node))
        });
        match (is_there, self.missing_since) {
            (true, Some(since)) => self.found(since, now),
            (false, None) if self.seen.has_led => self.missing_since = Some(now),
            _ => {}
        }
        self.seen.has_led |= is_there;
    }

    fn is_cut_off(&self, node: NodeId) -> bool {
        self.cut_off.values().any(|nodes| nodes.contains(&node))
    }

    fn found(&mut self, since: VirtualTime, now: VirtualTime) {
        self.missing_since = None;
        // Leadership that is handed over at one moment was never missing.
        if now > since {
            self.seen.leaderless = self.seen.leaderless + now.since(since);
            self.seen.elections.push(now.since(since));
        }
    }

    /// A client asks a node to carry out an operation.
    pub fn ask(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        if time > self.end {
            return;
        }
        if operation.index() >= self.seen.asked.len() {
            self.seen.asked.resize(operation.index() + 1, NOBODY);
        }
        self.seen.asked[operation.index()] = node;
        // Operations have numbers in the order of their calls. One that is asked for again stays where it was.
        if operation.index() < self.asked {
            return;
        }
        self.asked = operation.index() + 1;
        if !self.cut_off.is_empty() {
            let side = if self.is_cut_off(node) { Side::Minority } else { Side::Majority };
            self.seen.sides.insert(operation, side);
        }
    }

    /// A message with so many bytes of content leaves.
    pub fn weigh(&mut self, time: VirtualTime, bytes: u64) {
        if time <= self.end {
            self.seen.messages += 1;
            self.seen.bytes += bytes;
        }
    }

    /// What was seen until the end.
    pub fn seen(mut self) -> Seen {
        if let Some(since) = self.missing_since {
            self.found(since, self.end);
        }
        self.seen
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    fn event(at_ms: u64, what: Happening) -> Event {
        Event { time: VirtualTime(at_ms * MS), step: 0, what }
    }

    fn role(node: u16, leads: bool) -> Happening {
        Happening::Role { node: NodeId(node), role: "leader", term: 1, commit: 0, leads }
    }

    #[test]
    fn a_leader_is_missing_while_it_is_down_paused_or_cut_off() {
        let mut meter = Meter::new(3, VirtualTime(1000 * MS));
        let cut = Happening::FaultBegins {
            fault: 0,
            label: String::new(),
            nodes: vec![],
            separates: vec![NodeId(1)],
            cuts: vec![],
        };
        for event in [
            event(50, role(0, true)), // the first leader is no election after a loss
            event(100, Happening::Crashed { node: NodeId(0), lost_records: 0 }),
            event(130, role(1, true)),
            event(200, cut),
            event(240, role(2, true)),
            event(300, Happening::FaultEnds { fault: 0 }),
            event(400, role(1, false)),
            event(500, Happening::Paused { node: NodeId(2) }),
            event(505, Happening::Resumed { node: NodeId(2) }),
            event(900, role(2, false)),
            event(2000, role(0, true)),
        ] {
            meter.look(&event);
        }
        let seen = meter.seen();
        assert_eq!(seen.elections, [30, 40, 5, 100].map(VirtualDuration::millis));
        assert_eq!(seen.leaderless, VirtualDuration::millis(175));
    }

    #[test]
    fn an_operation_is_on_the_side_of_the_node_that_was_asked_first() {
        let mut meter = Meter::new(3, VirtualTime(1000 * MS));
        meter.ask(VirtualTime(1), OperationId(0), NodeId(1));
        let separates = vec![NodeId(1)];
        meter.look(&event(
            10,
            Happening::FaultBegins { fault: 4, label: String::new(), nodes: vec![], separates, cuts: vec![] },
        ));
        for (operation, node) in [(0, 1), (1, 1), (2, 0), (1, 2)] {
            meter.ask(VirtualTime(20 * MS), OperationId(operation), NodeId(node));
        }
        let sides = SortedMap::from([(OperationId(1), Side::Minority), (OperationId(2), Side::Majority)]);
        let seen = meter.seen();
        assert_eq!(seen.sides, sides);
        assert_eq!(seen.asked, [1, 2, 0].map(NodeId), "the node that was asked last");
    }
}
