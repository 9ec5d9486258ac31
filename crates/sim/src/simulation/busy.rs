//! Processing time. A busy node handles one input at a time, and other inputs queue up.
//!
//! With the setting `service_time`, messages wait in a queue, and each is handled at the end of its processing time.
//!
//! Without it, a busy node is treated as paused while it processes an input. The input's effects are applied at the
//! start, so the processing time delays only later inputs.

use std::collections::VecDeque;

use anachron_node::Random;
use anachron_trace::{MessageId, TraceLevel};
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::{Occasion, SimEvent, Simulation};
use crate::Distribution;
use crate::replicas::Replicas;

/// The processing-time state of a node.
#[derive(Default)]
pub(crate) struct BusyState {
    /// The time per input added by each active fault.
    delays: Vec<Distribution>,
    /// Whether the node is processing an input.
    pub(crate) is_processing: bool,
    /// The messages that await service. The first is being served.
    pub(super) waiting: VecDeque<SimEvent>,
    /// The random stream for service times.
    random: Option<Random>,
}

fn sample_sum(delays: &[Distribution], random: &mut Random) -> VirtualDuration {
    delays.iter().fold(VirtualDuration::ZERO, |sum, delay| sum + delay.sample([random.bits(), random.bits()]))
}

impl Simulation<'_> {
    /// Starts or ends a fault that adds `delay` to the processing time of each input.
    pub(super) fn set_busy(&mut self, node: NodeId, delay: &Distribution, begins: bool) {
        let busy = self.processes[node.index()].busy.get_or_insert_default();
        if begins {
            busy.delays.push(delay.clone());
        } else if let Some(index) = busy.delays.iter().position(|other| other == delay) {
            busy.delays.remove(index);
        }
    }

    /// Returns whether a message that reaches a node now must wait for service.
    pub(super) fn needs_service(&self, node: NodeId) -> bool {
        let Some(busy) = &self.processes[node.index()].busy else { return false };
        self.settings.service_time
            && (!busy.waiting.is_empty() || busy.delays.iter().any(|delay| *delay != Distribution::ZERO))
    }

    /// Adds a message to a node's queue.
    #[cold]
    pub(super) fn await_service(&mut self, node: NodeId, id: MessageId, message: SimEvent) {
        if self.trace_level == TraceLevel::Everything {
            self.observer.on_message_queued(self.now, id);
        }
        let waiting = &mut self.processes[node.index()].busy.get_or_insert_default().waiting;
        waiting.push_back(message);
        if waiting.len() == 1 {
            self.start_service(node);
        }
    }

    /// Starts to serve the first message in a node's queue, if there is one.
    fn start_service(&mut self, node: NodeId) {
        let process = &mut self.processes[node.index()];
        let Some(busy) = process.busy.as_mut().filter(|busy| !busy.waiting.is_empty()) else { return };
        let time = sample_sum(&busy.delays, busy.random.get_or_insert_with(|| self.streams.service(node)));
        self.queue.push(self.now + time, SimEvent::Processed { node, incarnation: process.incarnation });
        self.note(Occasion::Processed(node));
    }

    /// Delivers the message that a node has served, unless the node is paused.
    #[cold]
    fn finish_service(&mut self, replicas: &mut dyn Replicas, node: NodeId, incarnation: u32) {
        let process = &mut self.processes[node.index()];
        if process.pause_count > 0 {
            self.defer(node, SimEvent::Processed { node, incarnation });
            return;
        }
        match process.busy.as_mut().and_then(|busy| busy.waiting.pop_front()) {
            Some(SimEvent::Message { from, to, drop_sample, deferred, id, message }) => {
                self.on_message(replicas, (from, to), drop_sample, deferred, id, message);
            }
            Some(SimEvent::Request { to, drop_sample, deferred, id, request }) => {
                self.on_request(replicas, to, drop_sample, deferred, id, request);
            }
            _ => unreachable!("a message is being served"),
        }
        self.start_service(node);
    }

    /// Pauses a node for the processing time of the input that it has just handled.
    #[cold]
    pub(super) fn start_processing(&mut self, node: NodeId) {
        if self.settings.service_time {
            return;
        }
        let mut random: Random = self.streams.processing(node, self.now);
        let process = &mut self.processes[node.index()];
        let (incarnation, is_up) = (process.incarnation, process.is_up);
        let Some(busy) = &mut process.busy else { return };
        let time = sample_sum(&busy.delays, &mut random);
        if is_up && !busy.is_processing && time > VirtualDuration::ZERO {
            busy.is_processing = true;
            process.pause_count += 1;
            self.queue.push(self.now + time, SimEvent::Processed { node, incarnation });
            self.note(Occasion::Processed(node));
        }
    }

    /// Handles the end of a node's processing time.
    pub(super) fn on_processed(&mut self, replicas: &mut dyn Replicas, node: NodeId, incarnation: u32) {
        let process = &mut self.processes[node.index()];
        let is_stale = process.incarnation != incarnation || !process.is_up;
        if !is_stale && self.settings.service_time {
            self.finish_service(replicas, node, incarnation);
            return;
        }
        if is_stale || !process.finish_processing() {
            return;
        }
        let can_resume = process.pause_count == 0;
        self.record_step(11, u64::from(node.0), u64::from(incarnation));
        if can_resume {
            self.resume(replicas, node);
        } else if !self.processes[node.index()].deferred.is_empty() {
            self.note(Occasion::Deferred(node));
        }
    }
}
