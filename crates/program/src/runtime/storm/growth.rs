//! Recognizes a message that multiplies, long before its copies reach the limit on the rate.
//!
//! ```text
//! n0 → n1 ─┬─▶ n1 → n0 ─────────────▶ n0 → n1
//!          └─▶ n1 → n2 ──▶ n2 → n0 ──▶ n0 → n1
//! ```
//!
//! Here, one message leads back to itself in two ways, so each copy causes two more. A message is reported if it has two
//! such cycles and its copies pile up on their link. Growth alone would prove nothing, because gossip with a limit on its
//! hops grows just as fast before it ends. Such gossip has no cycle, since each hop changes the message.
//!
//! Causes are learned only from steps with a single input, because any input of a batch may have caused an output.
//! In a busy cluster, a few copies of a frequent message are therefore delivered on their own, as *probes*.
//!
//! Copies may differ only in `msg_id` and `in_reply_to`, so gossip that has IDs of its own or waits for a timer is subject only
//! to the other limits. Gossip that would end only after forwarding more than 64 equal copies may be stopped. Probes start above
//! 1,000 messages per second, and wait up to 100 ms for their receiver to finish its work.
//!
//! A step lasts until the node has finished, which may be many instants later if it has threads or an event loop. Its inputs
//! count as undelivered until then, so a backlog inside a node is seen too.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;
use std::ops::Range;

use anachron_trace::FingerprintHasher;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use crate::runtime::message::{Envelope, truncate};

/// The number of undelivered copies from which a message is examined. A node that forwards a value only the first few
/// times that it sees it has cycles too, but stays below this number.
const MIN_BACKLOG: u64 = 64;
/// The number of copies that are sent between two examinations of a message.
const COPIES_PER_SEARCH: u64 = 16;
/// The number of successive copies that must have caused equally many messages before a cycle may include the message.
const MIN_CONFIRMATIONS: u64 = 3;
/// The number of copies from which a message is probed even without a backlog, which may be hidden inside a busy node.
const MANY_COPIES: u64 = 256;
/// The limit on a message's probes until its copies have doubled. Probes hide races between threads.
const PROBES_PER_DOUBLING: u64 = 16;
/// The time for which a message's copies are counted. Lost copies would otherwise add up to a backlog.
const WINDOW: VirtualDuration = VirtualDuration::secs(1);
/// The number of different messages at which all observations are discarded, which bounds their memory.
const MAX_TRACKED_MESSAGES: usize = 50_000;

/// A hash that the copies of a message share. It covers the addresses and the body, except for `msg_id` and `in_reply_to`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MessageKey(u128);

impl MessageKey {
    pub(crate) fn new(envelope: &Envelope) -> Self {
        // A sum does not depend on the order of the fields.
        let mut sum = 0_u128;
        for (name, value) in envelope.body.raw().fields() {
            if name != "msg_id" && name != "in_reply_to" {
                let mut hasher = FingerprintHasher::default();
                (&envelope.src, &envelope.dest, name, value.0).hash(&mut hasher);
                sum = sum.wrapping_add(hasher.fingerprint().0);
            }
        }
        Self(sum)
    }
}

/// The messages that a node has read and written since it last finished all of its work.
#[derive(Default)]
pub(crate) struct Step {
    /// A message from a client or a service has no key.
    pub(crate) inputs: Vec<Option<MessageKey>>,
    /// The messages to nodes.
    pub(crate) outputs: Vec<MessageKey>,
}

/// What has been observed about the copies of one message.
#[derive(Default)]
struct Copies {
    /// The period of these observations, by the sender's clock.
    window: Range<VirtualTime>,
    sent: u64,
    delivered: u64,
    /// The number of probes since `sent` was last a power of two.
    probes: u64,
    /// The outputs of the latest step in which a copy was the only input.
    effects: Vec<MessageKey>,
    /// The number of successive copies whose steps agree with the number of `effects`.
    confirmations: u64,
}

/// The graph of which messages cause which, in an entire cluster.
#[derive(Default)]
pub(crate) struct GrowthDetector {
    messages: BTreeMap<MessageKey, Copies>,
}

impl GrowthDetector {
    /// Records a message between nodes.
    ///
    /// # Errors
    /// Describes the storm if the message multiplies, in a clause whose subject is the sender.
    pub(crate) fn on_send(
        &mut self,
        key: MessageKey,
        envelope: &Envelope,
        now: VirtualTime,
    ) -> Result<(), String> {
        if self.messages.len() >= MAX_TRACKED_MESSAGES {
            self.messages.clear();
        }

        let copies = self.messages.entry(key).or_default();
        if !copies.window.contains(&now) {
            *copies = Copies { window: now..now + WINDOW, ..Copies::default() };
        }
        copies.sent += 1;
        if copies.sent.is_power_of_two() {
            copies.probes = 0;
        }

        let sent = copies.sent;
        let is_piling_up = sent >= copies.delivered + MIN_BACKLOG;
        if !(is_piling_up && sent.is_multiple_of(COPIES_PER_SEARCH) && self.multiplies(key)) {
            return Ok(());
        }

        Err(format!(
            "took part in a storm of `{}` messages, so the run was stopped. The nodes keep passing on messages that they \
             have already handled, so each copy causes several more. This one was sent {sent} times within one second:\nto {}: {}",
            envelope.body.kind(),
            envelope.dest,
            truncate(&envelope.body.0)
        ))
    }

    /// Returns whether the copy that is about to be delivered is a probe.
    pub(super) fn take_probe(&mut self, key: MessageKey) -> bool {
        let Some(copies) = self.messages.get_mut(&key) else { return false };

        // Probes start at half the backlog, so that the effects are known by the time of the first examination.
        let is_frequent = copies.sent >= copies.delivered + MIN_BACKLOG / 2 || copies.sent >= MANY_COPIES;
        let is_probe = is_frequent && copies.probes < PROBES_PER_DOUBLING;
        copies.probes += u64::from(is_probe);
        is_probe
    }

    /// Learns the effects of a step's input, or compares a batch with what is known about its inputs.
    pub(crate) fn on_step(&mut self, step: Step) {
        if let [Some(input)] = step.inputs[..] {
            let copies = self.messages.entry(input).or_default();
            let agrees = step.outputs.len() == copies.effects.len();
            copies.record_delivery(agrees);
            copies.effects = step.outputs;
            return;
        }

        // Too few outputs mean that the node has stopped passing on some input, which may be any of them.
        let known_inputs = step.inputs.iter().flatten().filter_map(|input| self.messages.get(input));
        let expected_outputs: usize = known_inputs.map(|copies| copies.effects.len()).sum();
        let agrees = step.outputs.len() >= expected_outputs;
        for input in step.inputs.into_iter().flatten() {
            self.messages.entry(input).or_default().record_delivery(agrees);
        }
    }

    /// Returns whether at least two effects of a message lead back to it.
    fn multiplies(&self, key: MessageKey) -> bool {
        let mut returning = self.confirmed_effects(key).iter().filter(|effect| self.leads_to(**effect, key));
        returning.nth(1).is_some()
    }

    fn leads_to(&self, start: MessageKey, target: MessageKey) -> bool {
        let mut visited = BTreeSet::new();
        let mut pending = vec![start];
        while let Some(key) = pending.pop() {
            if key == target {
                return true;
            }
            if visited.insert(key) {
                pending.extend(self.confirmed_effects(key));
            }
        }
        false
    }

    fn confirmed_effects(&self, key: MessageKey) -> &[MessageKey] {
        match self.messages.get(&key) {
            Some(copies) if copies.confirmations >= MIN_CONFIRMATIONS => &copies.effects,
            _ => &[],
        }
    }
}

impl Copies {
    fn record_delivery(&mut self, agrees: bool) {
        self.delivered += 1;
        self.confirmations = if agrees { self.confirmations + 1 } else { 0 };
    }
}

#[cfg(test)]
mod tests;
