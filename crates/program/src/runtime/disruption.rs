//! Tracks the faults that can keep a correct node from making progress.
//!
//! A replica cannot read the true time, so the active faults come from the trace.

use std::collections::BTreeSet;

use anachron_environment::FaultEffect;
use anachron_sim::{Environment, Fault};
use anachron_trace::EventKind;
use anachron_vocabulary::NodeId;

/// Returns whether `fault` may keep a node from making progress.
pub(crate) fn is_disruptive(fault: &Fault) -> bool {
    fault.row().is_none_or(|row| row.is_disruptive)
}

/// Returns the node that `fault` kills or pauses.
pub(crate) fn stopped_node(fault: &Fault) -> Option<NodeId> {
    fault.node_with(FaultEffect::Pause).or(fault.downed_node())
}

/// The disruptive faults of a run.
#[derive(Default)]
pub(crate) struct Disruptions {
    /// Whether each fault in the schedule is disruptive.
    schedule: Vec<bool>,
    active: BTreeSet<usize>,
    /// The number of disruptive faults that have ended.
    pub(crate) ended: u64,
}

impl Disruptions {
    pub(crate) fn new(environment: &Environment) -> Self {
        let schedule = environment.faults.iter().map(|fault| fault.fault.parts().iter().any(is_disruptive));
        Self { schedule: schedule.collect(), ..Self::default() }
    }

    pub(crate) fn is_active(&self) -> bool {
        !self.active.is_empty()
    }

    pub(crate) fn observe(&mut self, event: &EventKind) {
        match *event {
            EventKind::FaultBegins { fault, .. } if self.schedule.get(fault) == Some(&true) => {
                self.active.insert(fault);
            }
            EventKind::FaultEnds { fault } => self.ended += u64::from(self.active.remove(&fault)),
            _ => {}
        }
    }
}
