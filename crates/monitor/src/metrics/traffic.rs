//! Separates the messages of a workload from those after its last response, which is known only when the run ends.

use anachron_vocabulary::{VirtualDuration, VirtualTime};

/// The time after the last response in which idle messages are counted.
pub const IDLE_PERIOD: VirtualDuration = VirtualDuration::secs(1);

/// The traffic that one node has sent.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Sent {
    /// The number of messages.
    pub messages: u64,
    /// The size of their payloads.
    pub bytes: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Traffic {
    /// The traffic so far, by sender.
    pub(super) total: Vec<Sent>,
    /// The traffic up to and including the time of the latest response, unless that is still the `total`.
    settled: Vec<Sent>,
    has_later_messages: bool,
    last_return: VirtualTime,
    /// The number of messages within [`IDLE_PERIOD`] after the latest response.
    pub(super) idle: u64,
}

impl Traffic {
    pub(super) fn on_message(&mut self, time: VirtualTime, sender: usize, bytes: u64) {
        if time > self.last_return {
            if !std::mem::replace(&mut self.has_later_messages, true) {
                self.settled.clone_from(&self.total);
            }
            self.idle += u64::from(time.since(self.last_return) <= IDLE_PERIOD);
        }
        if sender >= self.total.len() {
            self.total.resize(sender + 1, Sent::default());
        }
        self.total[sender].messages += 1;
        self.total[sender].bytes += bytes;
    }

    pub(super) fn on_return(&mut self, time: VirtualTime) {
        self.last_return = time;
        self.has_later_messages = false;
        self.idle = 0;
    }

    pub(super) fn until_last_return(self) -> Vec<Sent> {
        if self.has_later_messages { self.settled } else { self.total }
    }
}
