//! Detects message storms and endless retry loops.
//!
//! Computation takes no virtual time, so nothing else bounds the number of messages in a run. Two limits apply:
//!
//! - A *chain* is a sequence of messages in which each one causes the next. A timer or a response to a client ends it.
//!   Messages deep in a chain consume a budget, which is refunded if the chain ends with a response to a client.
//! - The number of messages per virtual second is limited, which catches storms that widen quickly.
//!
//! Both limits grow with the number of client requests. During a fault, a loop may be waiting for the fault to
//! end, as when it spins on a lock whose holder is paused. Chains then have a separate, larger budget.
//!
//! [`growth`] recognizes the usual storm before it reaches either limit. Any other may still end, so it is only named early, as a *burst*.
//!
//! Only the messages that nodes send after the 500th in a chain count. The budget during faults is reset whenever such a fault
//! ends. Chains are tracked only if the mean network latency, including jitter, is at most 2 ms.
//!
//! After 2,000 messages in long chains, the progress line names the loop's sender, receiver and message type. If that happens
//! during a fault, the run continues, and its result has a warning. The progress line also names the most frequent type once the
//! nodes have sent 10,000 messages in one virtual second, plus 8n² per client request.

pub(crate) mod growth;

use anachron_sorted::SortedMap;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use crate::runtime::disruption::Disruptions;
use crate::runtime::message::{Envelope, truncate};

/// Messages up to this depth do not count towards the budget.
const MAX_UNCOUNTED_DEPTH: u64 = 500;
/// The budget for messages beyond [`MAX_UNCOUNTED_DEPTH`].
const DEEP_MESSAGES: u64 = 40_000;
/// The additional budget per client request. To serve a final poll, a node may fetch each message separately.
const DEEP_MESSAGES_PER_REQUEST: u64 = 50;
/// The budget for deep messages during a fault, which is renewed when a fault ends.
const DEEP_MESSAGES_PER_FAULT: u64 = 400_000;
/// The number of deep messages after which a loop is named, although the run continues.
const SUSPICIOUS_MESSAGES: u64 = 2_000;
/// The limit on messages per second, which is several times what Maelstrom's network can carry.
const MESSAGES_PER_SECOND: u64 = 200_000;
/// The messages per second from which a burst is named, although the run continues.
const BURST_MESSAGES_PER_SECOND: u64 = 10_000;
/// The messages per second from which repeated messages may be the start of a storm.
const SUSPICIOUS_MESSAGES_PER_SECOND: u64 = 1_000;
/// The additional messages per client request and pair of nodes, which allow for flooding with retries.
const MESSAGES_PER_REQUEST_AND_PAIR: u64 = 8;

/// The message counts of an entire cluster.
#[derive(Default)]
pub(crate) struct StormDetector {
    pub(crate) growth: growth::GrowthDetector,
    requests: u64,
    messages: u64,
    deep_messages: u64,
    deep_messages_in_fault: u64,
    /// The number of faults that had ended at the time of the last message.
    ended_faults: u64,
    /// A description of the loop that is using up a budget, if there is one.
    pub(crate) current_loop: Option<String>,
    /// The first such loop during a fault. Any other loop either ends with a response or fails the run.
    pub(crate) loop_in_fault: Option<String>,
    /// A description of the current burst, which lasts until a quieter second has passed.
    pub(crate) burst: Option<String>,
}

/// One node's view of the current second. Nodes have separate windows because their clocks are unrelated.
#[derive(Default)]
pub(crate) struct Window {
    end: VirtualTime,
    /// The cluster's counts at the start of the window.
    requests: u64,
    messages: u64,
    /// The number of messages of each type that this node has sent in the window, counted only after the cluster
    /// has sent half as many as make a burst.
    kinds: SortedMap<String, u64>,
}

/// Returns the warning about a loop that [`RunOptions::on_loop`](crate::runtime::RunOptions::on_loop) has named.
pub(crate) fn loop_warning(name: &str) -> String {
    format!(
        "The nodes were caught in {name}, which makes the run slow. Look for a handler that immediately answers or \
         passes on every such message."
    )
}

impl StormDetector {
    pub(crate) fn on_request(&mut self) {
        self.requests += 1;
    }

    /// Returns whether to deliver a message on its own, because it may be part of a storm.
    pub(crate) fn take_probe(&mut self, key: growth::MessageKey, window: &Window) -> bool {
        self.messages - window.messages >= SUSPICIOUS_MESSAGES_PER_SECOND && self.growth.take_probe(key)
    }

    /// Refunds the budget of a chain of length `depth` that ended with a response to a client. Half of its deep messages are
    /// assumed to be service responses, which were never counted.
    pub(crate) fn on_response(&mut self, depth: u64) {
        self.deep_messages = self.deep_messages.saturating_sub(depth.saturating_sub(MAX_UNCOUNTED_DEPTH) / 2);
    }

    /// Records that a node sent a message to a node or service, at position `depth` in its chain.
    ///
    /// # Errors
    /// Describes the storm if a limit is exceeded, in a clause whose subject is the node.
    pub(crate) fn on_message(
        &mut self,
        envelope: &Envelope,
        depth: u64,
        (window, now): (&mut Window, VirtualTime),
        nodes: u64,
        disruptions: &Disruptions,
    ) -> Result<(), String> {
        if now >= window.end {
            if self.messages - window.messages <= BURST_MESSAGES_PER_SECOND {
                self.burst = None;
            }
            let end = now + VirtualDuration::secs(1);
            *window = Window { end, requests: self.requests, messages: self.messages, ..Window::default() };
        }
        self.messages += 1;
        if std::mem::replace(&mut self.ended_faults, disruptions.ended) != disruptions.ended {
            self.deep_messages_in_fault = 0;
        }
        let used =
            if disruptions.is_active() { &mut self.deep_messages_in_fault } else { &mut self.deep_messages };
        *used += u64::from(depth > MAX_UNCOUNTED_DEPTH);
        if *used < SUSPICIOUS_MESSAGES {
            self.current_loop = None;
        } else if depth > MAX_UNCOUNTED_DEPTH && self.current_loop.is_none() {
            let Envelope { src, dest, body } = envelope;
            self.current_loop = Some(format!("a loop of `{}` messages from {src} to {dest}", body.kind()));
        }
        if disruptions.is_active() && self.loop_in_fault.is_none() {
            self.loop_in_fault.clone_from(&self.current_loop);
        }
        let example = || format!("to {}: {}", envelope.dest, truncate(&envelope.body.0));
        if self.deep_messages > DEEP_MESSAGES + self.requests * DEEP_MESSAGES_PER_REQUEST
            || self.deep_messages_in_fault > DEEP_MESSAGES_PER_FAULT
        {
            return Err(format!(
                "was caught in an endless loop of `{}` messages, so the run was stopped. The last {depth} messages \
                 each caused the next, with no pause and no response to a client. The latest was:\n{}",
                envelope.body.kind(),
                example()
            ));
        }
        let messages = self.messages - window.messages;
        let requests = self.requests - window.requests;
        let excess = messages.saturating_sub(requests * nodes * nodes * MESSAGES_PER_REQUEST_AND_PAIR);
        if excess <= BURST_MESSAGES_PER_SECOND / 2 {
            return Ok(());
        }
        let kind = envelope.body.kind();
        *window.kinds.entry(kind.to_string()).or_default() += 1;
        // Wait for a message of the most frequent type, so that the output names that type.
        if excess <= BURST_MESSAGES_PER_SECOND
            || window.kinds.values().any(|count| *count > window.kinds[&*kind])
        {
            return Ok(());
        }
        if excess <= MESSAGES_PER_SECOND {
            self.burst.get_or_insert_with(|| format!("a burst of `{kind}` messages that may be a storm"));
            return Ok(());
        }
        Err(format!(
            "took part in a storm of `{kind}` messages, so the run was stopped. The nodes sent {messages} messages \
             within one second. The latest was:\n{}",
            example()
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Default)]
    struct Cluster(StormDetector, Window);

    impl Cluster {
        fn send(&mut self, kind: &str, depth: u64, micros: u64) -> Result<(), String> {
            let body = crate::runtime::message::Body(format!(r#"{{"type":"{kind}"}}"#).into());
            let envelope = Envelope { src: "n0".into(), dest: "n1".into(), body };
            self.0.on_message(
                &envelope,
                depth,
                (&mut self.1, VirtualTime(micros * 1000)),
                25,
                &Disruptions::default(),
            )
        }
    }

    #[test]
    fn endless_chain_is_reported() {
        let mut cluster = Cluster::default();
        let error = (1..100_000).find_map(|depth| cluster.send("cas", depth, depth * 300).err());
        assert!(error.expect("a storm").contains("endless loop of `cas` messages"));
    }

    #[test]
    fn long_chains_that_answer_clients_are_allowed() {
        let mut cluster = Cluster::default();
        for request in 0..30 {
            // Every other message of the chain is a service's response.
            for depth in (1..10_000).step_by(2) {
                assert_eq!(cluster.send("cas", depth, (request * 10_000 + depth) * 300), Ok(()));
            }
            cluster.0.on_response(10_000);
        }
    }

    #[test]
    fn burst_is_named_long_before_the_limit() {
        let burst = |micros_apart: u64| {
            let mut cluster = Cluster::default();
            for index in 0..12_000 {
                assert_eq!(
                    cluster.send(if index % 4 == 0 { "ack" } else { "gossip" }, 3, index * micros_apart),
                    Ok(())
                );
            }
            cluster.0.burst
        };
        assert!(burst(10).expect("a burst").contains("`gossip` messages"));
        assert_eq!(burst(200), None);
    }

    #[test]
    fn rate_limit_depends_on_client_requests() {
        let flood = |requests| {
            let mut cluster = Cluster::default();
            (0..300_000).find_map(|index| {
                if index < requests {
                    cluster.0.on_request();
                }
                cluster.send(if index % 4 == 0 { "ack" } else { "gossip" }, 3, index).err()
            })
        };
        assert!(flood(0).expect("a storm").contains("storm of `gossip` messages"));
        assert_eq!(flood(100), None);
    }
}
