//! An observer that combines the invariant monitor, metrics collection and trace recording.

use anachron_node::Claim;
use anachron_trace::{Audit, BoundedRecorder, Event, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use crate::InvariantMonitor;
use crate::metrics::MetricsCollector;

/// All the observers of a run, combined into one.
#[derive(Clone, Debug)]
pub struct RunObserver {
    /// The invariant monitor.
    pub watch: InvariantMonitor,
    /// The collector of metrics that cannot be computed from the history.
    pub meter: MetricsCollector,
    /// Whether to count messages and their bytes, which slows the run.
    pub weighs_messages: bool,
    /// The trace recorder, if the trace is needed.
    pub chronicle: Option<BoundedRecorder>,
}

impl Observer for RunObserver {
    fn attention(&self) -> TraceLevel {
        let recorder_level = self.chronicle.as_ref().map_or(TraceLevel::Nothing, BoundedRecorder::attention);
        recorder_level.max(self.watch.attention())
    }

    fn reads(&self) -> bool {
        self.chronicle.as_ref().is_some_and(BoundedRecorder::reads)
    }

    #[inline]
    fn observe(&mut self, event: Event) {
        self.watch.on_event(&event);
        self.meter.on_event(&event);
        if let Some(recorder) = &mut self.chronicle {
            recorder.observe(event);
        }
    }

    #[inline]
    fn ask(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        self.meter.on_request(time, operation, node);
    }

    fn on_other_responder(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        self.meter.on_other_responder(time, operation, node);
    }

    fn weighs(&self) -> bool {
        self.weighs_messages
    }

    fn on_traffic(&mut self, time: VirtualTime, link: (NodeId, NodeId), bytes: &dyn Fn() -> u64) {
        self.meter.on_traffic(time, link, bytes);
    }

    fn on_return(&mut self, time: VirtualTime) {
        self.meter.on_return(time);
    }

    fn weigh(&mut self, time: VirtualTime, bytes: u64) {
        self.meter.on_message(time, bytes);
    }

    #[inline]
    fn hear(&mut self, time: VirtualTime, sender: NodeId, claim: Claim) {
        self.watch.hear(time, sender, claim);
    }

    #[inline]
    fn audit(&mut self, audit: &Audit<'_>) {
        self.watch.audit(audit);
    }
}
