//! Adds the simulator's record of faults and commands to the observers of a run.

use anachron_monitor::RunObserver;
use anachron_node::Claim;
use anachron_trace::{Activity, Audit, Event, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::states::CoverageObserver;

pub(crate) struct ActivityObserver {
    pub(crate) inner: RunObserver,
    /// Stays empty if a replica panics, or if a custom strategy does not pass its observer to the simulator.
    pub(crate) activity: Activity,
    /// Present if the states that a campaign looks for are counted too.
    pub(crate) states: Option<CoverageObserver>,
}

impl Observer for ActivityObserver {
    fn on_activity(&mut self, activity: Activity) {
        if let Some(states) = &mut self.states {
            states.on_activity(activity.clone());
        }
        self.activity = activity;
    }

    fn attention(&self) -> TraceLevel {
        self.inner.attention()
    }

    fn reads(&self) -> bool {
        self.inner.reads()
    }

    fn observe(&mut self, event: Event) {
        if let Some(states) = &mut self.states {
            states.observe(event.clone());
        }
        self.inner.observe(event);
    }

    fn ask(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        if let Some(states) = &mut self.states {
            states.ask(time, operation, node);
        }
        self.inner.ask(time, operation, node);
    }

    fn on_other_responder(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        self.inner.on_other_responder(time, operation, node);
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
        if let Some(states) = &mut self.states {
            states.hear(time, sender, claim);
        }
        self.inner.hear(time, sender, claim);
    }

    fn audit(&mut self, audit: &Audit<'_>) {
        if let Some(states) = &mut self.states {
            states.audit(audit);
        }
        self.inner.audit(audit);
    }

    fn sometimes(&mut self, state: &'static str, is_reached: bool) {
        if let Some(states) = &mut self.states {
            states.sometimes(state, is_reached);
        }
    }
}
