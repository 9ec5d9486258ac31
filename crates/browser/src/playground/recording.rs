//! Records a run's trace, and the pending timers and queued messages that a trace does not show.

use std::fmt::Debug;
use std::sync::atomic::AtomicBool;

use anachron_trace::{Event, MessageId, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, VirtualTime};

use super::MAX_EVENTS;
use crate::requests::PreparedRun;

/// Parts of the names of the timers after which a node tries to replace its leader.
const ELECTION_TIMERS: [&str; 3] = ["Election", "Susp", "ViewChange"];

#[derive(Default)]
pub(super) struct Recording {
    /// The trace. Recording stops soon after it exceeds [`MAX_EVENTS`].
    pub(super) events: Vec<Event>,
    /// Each change to an election timer: its time, its node, and when the timer is due unless it was cancelled.
    pub(super) election_timers: Vec<(VirtualTime, NodeId, Option<VirtualTime>)>,
    /// The messages that had to wait at a paused node, and when they reached it.
    pub(super) queued: Vec<(MessageId, VirtualTime)>,
}

impl Recording {
    pub(super) fn new(PreparedRun { experiment, seed, .. }: &PreparedRun) -> Self {
        let mut environment = experiment.environment(*seed);
        environment.recovery = None;
        let mut recording = Self::default();
        experiment.strategy.simulate(&environment, &mut recording, &AtomicBool::new(false));
        recording
    }
}

impl Observer for Recording {
    fn attention(&self) -> TraceLevel {
        if self.events.len() > MAX_EVENTS { TraceLevel::Nothing } else { TraceLevel::Everything }
    }

    fn observe(&mut self, event: Event) {
        self.events.push(event);
    }

    fn on_timer_set(&mut self, time: VirtualTime, node: NodeId, timer: &dyn Debug, due: Option<VirtualTime>) {
        let name = format!("{timer:?}");
        if ELECTION_TIMERS.iter().any(|part| name.contains(part)) {
            self.election_timers.push((time, node, due));
        }
    }

    fn on_message_queued(&mut self, time: VirtualTime, message: MessageId) {
        self.queued.push((message, time));
    }
}
