//! Detects message storms and endless retry loops.
//!
//! Computation takes no virtual time, so nothing else bounds the number of messages in a run. Three limits apply:
//!
//! - A *chain* is a sequence of messages in which each one causes the next. A timer or a response to a client ends it.
//!   Messages deep in a chain consume a budget, which is refunded if the chain ends with a response to a client.
//! - The number of messages per virtual second is limited.
//! - Messages that a timer or a client causes are the first *generation*, those that they cause are the second, and so on. A
//!   storm widens with every generation, which shows long before the previous limit is reached.
//!
//! The first two limits grow with the number of client requests. During a fault, a loop may be waiting for the fault to
//! end, as when it spins on a lock whose holder is paused. Chains then have a separate, larger budget.

use anachron_sorted::SortedMap;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use crate::disruption::Disruptions;
use crate::message::{Envelope, truncate};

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
/// The additional messages per client request and pair of nodes, which allow for flooding with retries.
const MESSAGES_PER_REQUEST_AND_PAIR: u64 = 8;

/// The size of a generation, within one second, from which its growth is examined.
const MIN_STORM_WIDTH: u64 = 3_000;
/// The number of successive generations that must each be larger than the one before.
const MIN_GROWING_GENERATIONS: usize = 4;
/// The factor by which they must have grown in total. Gossip with a small limit on its hops stays below it.
const MIN_GROWTH: u64 = 200;
/// The factor per node, in a large cluster. A flood that forwards each value once grows by at most twice the number of nodes.
const MIN_GROWTH_PER_NODE: u64 = 4;

/// The message counts of an entire cluster.
#[derive(Default)]
pub(crate) struct StormDetector {
    requests: u64,
    messages: u64,
    /// The number of messages in each generation.
    generations: Vec<u64>,
    deep_messages: u64,
    deep_messages_in_fault: u64,
    /// The number of faults that had ended at the time of the last message.
    ended_faults: u64,
    /// A description of the loop that is using up a budget, if there is one.
    pub(crate) current_loop: Option<String>,
    /// The first such loop during a fault. Any other loop either ends with a response or fails the run.
    pub(crate) loop_in_fault: Option<String>,
}

/// One node's view of the current second. Nodes have separate windows because their clocks are unrelated.
#[derive(Default)]
pub(crate) struct Window {
    end: VirtualTime,
    /// The cluster's counts at the start of the window.
    requests: u64,
    messages: u64,
    generations: Vec<u64>,
    /// The number of messages of each type that this node has sent in the window, counted only after the cluster
    /// has exceeded half of its limit.
    kinds: SortedMap<String, u64>,
}

/// Returns the warning about a loop that [`RunOptions::on_loop`](crate::RunOptions::on_loop) has named.
#[doc(hidden)]
pub fn loop_warning(name: &str) -> String {
    format!(
        "The nodes were caught in {name}: thousands of messages each caused the next, with no pause and no response to a \
         client. This makes the run slow."
    )
}

impl StormDetector {
    pub(crate) fn on_request(&mut self) {
        self.requests += 1;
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
            let end = now + VirtualDuration::secs(1);
            *window = Window {
                end,
                requests: self.requests,
                messages: self.messages,
                generations: self.generations.clone(),
                ..Window::default()
            };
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
        let limit = MESSAGES_PER_SECOND + requests * nodes * nodes * MESSAGES_PER_REQUEST_AND_PAIR;
        if messages <= limit / 2 {
            return Ok(());
        }
        let kind = envelope.body.kind();
        *window.kinds.entry(kind.to_string()).or_default() += 1;
        // Wait for a message of the most frequent type, so that the error names that type.
        if messages <= limit || window.kinds.values().any(|count| *count > window.kinds[&*kind]) {
            return Ok(());
        }
        Err(format!(
            "took part in a storm of `{kind}` messages, so the run was stopped. The nodes sent {messages} messages \
             within one second. The latest was:\n{}",
            example()
        ))
    }

    /// Counts a message that [`on_message`](Self::on_message) has accepted in its generation.
    ///
    /// # Errors
    /// Describes the storm if the generations up to this one keep growing, in a clause whose subject is the node.
    pub(crate) fn check_growth(
        &mut self,
        envelope: &Envelope,
        generation: u8,
        window: &Window,
        nodes: u64,
    ) -> Result<(), String> {
        // The last generation also holds all later ones.
        if generation == u8::MAX {
            return Ok(());
        }
        let latest = usize::from(generation);
        self.generations.resize(self.generations.len().max(latest + 1), 0);
        self.generations[latest] += 1;
        if self.width(latest, window) < MIN_STORM_WIDTH {
            return Ok(());
        }

        let widths: Vec<u64> = (1..=latest).map(|generation| self.width(generation, window)).collect();
        let growing = growing_end(&widths);
        if growing.len() <= MIN_GROWING_GENERATIONS
            || sustained_growth(growing) < MIN_GROWTH.max(MIN_GROWTH_PER_NODE * nodes)
        {
            return Ok(());
        }
        Err(format!(
            "took part in a storm of `{}` messages, so the run was stopped. Messages kept causing more messages: the nodes \
             sent {} within one second, and their number still grew with every hop. The latest was:\nto {}: {}",
            envelope.body.kind(),
            self.messages - window.messages,
            envelope.dest,
            truncate(&envelope.body.0)
        ))
    }

    /// Returns the number of messages of a generation that the cluster has sent in a window.
    fn width(&self, generation: usize, window: &Window) -> u64 {
        self.generations[generation] - window.generations.get(generation).unwrap_or(&0)
    }
}

/// Returns the longest end of `widths` in which each is positive and larger than the one before.
fn growing_end(widths: &[u64]) -> &[u64] {
    let growing_steps = widths.windows(2).rev().take_while(|pair| 0 < pair[0] && pair[0] < pair[1]).count();
    &widths[widths.len() - growing_steps - 1..]
}

/// Returns the factor between the first and the last of some positive widths, without the largest step. That step may be any
/// size in a correct program, as when one message brings many values and each is forwarded separately.
fn sustained_growth(widths: &[u64]) -> u64 {
    let (first, last) = (widths[0], widths[widths.len() - 1]);
    widths.windows(2).map(|pair| last * pair[0] / (first * pair[1])).min().unwrap_or(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Default)]
    struct Cluster(StormDetector, Window);

    impl Cluster {
        fn send(&mut self, kind: &str, depth: u64, micros: u64) -> Result<(), String> {
            let body = crate::message::Body(format!(r#"{{"type":"{kind}"}}"#).into());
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

    /// Returns the number of messages after which generations of these widths are called a storm.
    fn messages_until_storm(widths: impl IntoIterator<Item = u64>, nodes: u64) -> Option<usize> {
        let body = crate::message::Body(r#"{"type":"gossip"}"#.into());
        let envelope = Envelope { src: "n0".into(), dest: "n1".into(), body };
        let (mut detector, window) = (StormDetector::default(), Window::default());
        let mut generations =
            (1..).zip(widths).flat_map(|(generation, width)| (0..width).map(move |_| generation));
        generations
            .position(|generation| detector.check_growth(&envelope, generation, &window, nodes).is_err())
    }

    #[test]
    fn flood_that_never_ends_is_recognized_early() {
        for (nodes, fanout) in [(3, 2_u64), (5, 2), (5, 4), (10, 9), (25, 2), (25, 3)] {
            let messages = messages_until_storm((1..20).map(|hops| fanout.pow(hops)), nodes);
            assert!(messages.is_some_and(|messages| messages < 25_000), "{nodes}, {fanout}: {messages:?}");
        }
    }

    #[test]
    fn floods_that_end_are_no_storm() {
        for values in [1, 100, 3_000] {
            // Every node tells every other, a tree forwards to its leaves, and gossip has a limit of six hops.
            for (nodes, widths) in
                [(25, vec![24, 576]), (341, vec![4, 16, 64, 256]), (5, vec![3, 9, 27, 81, 243, 729])]
            {
                let widths = widths.into_iter().map(|width| width * values.min(200_000 / 729));
                assert_eq!(messages_until_storm(widths, nodes), None);
            }
            // One response brings many values, which then spread over a grid.
            let widths = [1, 2].into_iter().chain([2, 6, 10, 14, 16].map(|width| width * values));
            assert_eq!(messages_until_storm(widths, 25), None);
        }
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
