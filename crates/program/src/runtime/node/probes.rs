//! Delivers messages one at a time to an idle program, so that [`crate::runtime::storm::growth`] learns what each one causes.

use std::collections::VecDeque;

use anachron_node::Context;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use super::{Message, Program};

/// The longest time for which messages are held back, so that a correct program under load is not starved.
const MAX_WAIT: VirtualDuration = VirtualDuration::millis(100);

/// The messages that are waiting for a program to become idle.
#[derive(Default)]
pub(super) struct ProbeQueue {
    /// A probe and the messages that arrived after it, which must not overtake it.
    pub(super) messages: VecDeque<Message>,
    /// Whether the program's last run may have left work unfinished.
    pub(super) is_busy: bool,
    /// The time at which all remaining messages are delivered. It is set while there are any.
    deadline: Option<VirtualTime>,
}

impl ProbeQueue {
    pub(super) fn is_waiting(&self) -> bool {
        self.deadline.is_some()
    }
}

impl Program {
    /// Delivers queued messages until the program is busy. Its next run continues with the rest.
    pub(super) fn deliver_probes(&mut self, cx: &mut Context<'_, Self>) {
        if self.probes.messages.is_empty() {
            return;
        }

        // `run` calls this function, so take the queue to prevent recursion.
        let mut messages = std::mem::take(&mut self.probes.messages);
        let deadline = *self.probes.deadline.get_or_insert(cx.now() + MAX_WAIT);
        // A probe must be the only input of its step, so let the program read any earlier input first.
        self.end_batch(cx);
        while (!self.probes.is_busy || cx.now() >= deadline)
            && let Some(message) = messages.pop_front()
        {
            self.write(&message);
            self.run(cx);
        }

        if messages.is_empty() {
            self.probes.deadline = None;
        }
        self.probes.messages = messages;
    }
}
