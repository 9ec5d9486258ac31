//! Lets the nodes start and elect a leader before time zero.
//!
//! True time stays at zero. Before each event, the nodes' clocks advance and all other events move closer instead. Faults, clients
//! and metrics therefore keep the times that they have for a strategy that starts with a leader.
//!
//! The intended leader is favoured only by late boots and delayed messages, which every protocol must tolerate.

use anachron_environment::WarmUp;
use anachron_trace::{EventKind, TraceLevel};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use super::{SimEvent, Simulation};
use crate::queue::Queue;
use crate::replicas::Replicas;
use crate::run::Statistics;

impl Simulation<'_> {
    /// Runs the nodes until the intended leader is in office and no message is in flight, or until the limit.
    #[cold]
    pub(super) fn warm_up(&mut self, replicas: &mut dyn Replicas, WarmUp { limit, leader }: WarmUp) {
        let trace_level = self.trace_level;
        let reports_sizes = std::mem::take(&mut self.reports_sizes);
        self.trace_level = trace_level.min(TraceLevel::Nodes);
        let third = VirtualDuration(limit.0 / 3);
        if let Some(leader) = leader {
            // The others boot when the intended leader first contacts them, so its election timeout is the first to expire.
            self.try_boot(replicas, leader);
            let mut remaining = third;
            while !self.queue.any(is_message)
                && let Some(event) = self.next_early_event(&mut remaining)
            {
                self.dispatch(replicas, event);
            }
        }
        for node in 0..self.env.nodes {
            self.try_boot(replicas, NodeId(node));
        }
        if leader.is_some() {
            self.await_leader(replicas, leader, third);
        }
        self.await_leader(replicas, None, if leader.is_some() { third } else { limit });
        self.statistics = Statistics::default();
        self.trace_level = trace_level;
        self.reports_sizes = reports_sizes;
        for node in (0..self.env.nodes).map(NodeId) {
            let records = self.processes[node.index()].journal.durable().0;
            self.observe(|| EventKind::Synced { node, records });
        }
    }

    /// Runs the nodes until `intended`, or any node, leads an idle cluster. Another leader's messages wait until it is deposed.
    fn await_leader(
        &mut self,
        replicas: &mut dyn Replicas,
        intended: Option<NodeId>,
        mut remaining: VirtualDuration,
    ) {
        let mut delayed = Vec::new();
        loop {
            let leader = self.leader(replicas);
            let rival = if intended.is_some() && leader != intended { leader } else { None };
            for event in delayed.extract_if(.., |event| sender(event) != rival) {
                self.queue.push(self.now, event);
            }
            let is_idle = !self.queue.any(|event| !matches!(event, SimEvent::Timer { .. }));
            if leader.is_some() && rival.is_none() && is_idle {
                break;
            }
            let Some(event) = self.next_early_event(&mut remaining) else { break };
            if rival.is_some() && sender(&event) == rival {
                delayed.push(event);
            } else {
                self.dispatch(replicas, event);
            }
        }
        for event in delayed {
            self.queue.push(self.now, event);
        }
    }

    /// Lets time pass until the next event and returns it, unless that takes more than the `remaining` time.
    fn next_early_event(&mut self, remaining: &mut VirtualDuration) -> Option<SimEvent> {
        if self.poll_stop() {
            return None;
        }
        let mut queue = std::mem::replace(&mut self.queue, Queue::new());
        let next = queue.pop_until(VirtualTime::ZERO + *remaining);
        let elapsed = next.as_ref().map_or(VirtualDuration::ZERO, |(time, _)| time.since(VirtualTime::ZERO));
        let earlier = |time: VirtualTime| VirtualTime(time.0.saturating_sub(elapsed.0));
        while let Some((time, event)) = queue.pop_until(VirtualTime::MAX) {
            self.queue.push(earlier(time), event);
        }
        for process in &mut self.processes {
            process.clock.advance(elapsed);
            process.timers.move_events(earlier);
            process.last_sync = earlier(process.last_sync);
        }
        remaining.0 -= elapsed.0;
        next.map(|(_, event)| event)
    }
}

fn sender(event: &SimEvent) -> Option<NodeId> {
    match event {
        SimEvent::Message { from, to, .. } if from != to => Some(*from),
        _ => None,
    }
}

fn is_message(event: &SimEvent) -> bool {
    sender(event).is_some()
}
