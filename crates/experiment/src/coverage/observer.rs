//! Adds the simulator's record of faults and commands to the observers of a run.

use anachron_node::Claim;
use anachron_trace::{Activity, Audit, Event, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};
use anachron_watch::RunObserver;

pub(crate) struct ActivityObserver {
    pub(crate) inner: RunObserver,
    /// Stays empty if a replica panics, or if a custom strategy does not pass its observer to the simulator.
    pub(crate) activity: Activity,
}

impl Observer for ActivityObserver {
    fn on_activity(&mut self, activity: Activity) {
        self.activity = activity;
    }

    fn attention(&self) -> TraceLevel {
        self.inner.attention()
    }

    fn reads(&self) -> bool {
        self.inner.reads()
    }

    fn observe(&mut self, event: Event) {
        self.inner.observe(event);
    }

    fn ask(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        self.inner.ask(time, operation, node);
    }

    fn weighs(&self) -> bool {
        self.inner.weighs()
    }

    fn on_traffic(&mut self, time: VirtualTime, link: (NodeId, NodeId), bytes: &dyn Fn() -> u64) {
        self.inner.on_traffic(time, link, bytes);
    }

    fn on_return(&mut self, time: VirtualTime) {
        self.inner.on_return(time);
    }

    fn weigh(&mut self, time: VirtualTime, bytes: u64) {
        self.inner.weigh(time, bytes);
    }

    fn hear(&mut self, time: VirtualTime, sender: NodeId, claim: Claim) {
        self.inner.hear(time, sender, claim);
    }

    fn audit(&mut self, audit: &Audit<'_>) {
        self.inner.audit(audit);
    }
}
