//! Delivers messages one at a time to an idle program, so that [`crate::storm::growth`] learns what each one causes.

use std::collections::VecDeque;

use anachron_node::Context;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use super::{Message, Program};
use crate::process::Process;

/// The longest wait for a program to finish its earlier work. One that busy-waits never does.
const MAX_WAIT: VirtualDuration = VirtualDuration::millis(100);

/// The messages that are waiting for a program to become idle.
#[derive(Default)]
pub(super) struct ProbeQueue {
    /// A probe and the messages that arrived after it, which must not overtake it.
    pub(super) messages: VecDeque<Message>,
    /// The end of the wait. It stays set until the program is found idle, so a busy-waiting one is awaited only once.
    deadline: Option<VirtualTime>,
}

impl Program {
    /// Delivers queued messages until the program is busy. Its next run continues with the rest.
    pub(super) fn deliver_probes(&mut self, cx: &mut Context<'_, Self>) {
        if self.probes.messages.is_empty() {
            return;
        }

        // `run` calls this function, so take the queue to prevent recursion.
        let mut messages = std::mem::take(&mut self.probes.messages);
        // A probe must be the only input of its step, so let the program read any earlier input first.
        self.end_batch(cx);
        while !messages.is_empty()
            && !self.must_wait(cx.now())
            && let Some(message) = messages.pop_front()
        {
            self.write(&message);
            self.run(cx);
        }
        self.probes.messages = messages;
    }

    /// Returns whether the program is still busy. Starts the deadline if it is, and clears it otherwise.
    fn must_wait(&mut self, now: VirtualTime) -> bool {
        if !self.process.as_ref().is_some_and(Process::is_delayed) {
            self.probes.deadline = None;
            return false;
        }
        now < *self.probes.deadline.get_or_insert(now + MAX_WAIT)
    }
}
