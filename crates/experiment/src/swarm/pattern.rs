//! Fault patterns: a kind of fault with parameters that stay fixed throughout a run.

use anachron_sim::{Distribution, Fault, UnsyncedTail};
use anachron_strategies::rng::Rng;
use anachron_vocabulary::{Endpoint, NodeId, Ratio, VirtualDuration};

use super::kind::Site;
use super::{Kind, Swarm};

/// One kind of fault with its duration, rate, severity and targets.
#[derive(Clone, Debug)]
pub(super) struct Pattern {
    pub(super) kind: Kind,
    /// The mean duration.
    pub(super) duration: VirtualDuration,
    /// The mean time from one start to the next.
    pub(super) interval: VirtualDuration,
    /// Whether the duration is too short for other nodes to time out.
    pub(super) is_brief: bool,
    /// Whether copies of old messages are delivered when the fault ends: to the target node, or to all nodes if
    /// the fault targets the leader.
    pub(super) has_late_duplicates: bool,
    /// The node that the faults target, or `None` to choose one for each fault. In episodes and rounds, this
    /// applies only to brief and instantaneous faults.
    pub(super) target: Option<NodeId>,
    /// The probability, in percent, that a target chosen for a single fault is the leader. It is halved for
    /// brief and instantaneous faults in episodes and rounds.
    pub(super) leader_percent: u64,
    /// The links that the faults affect, or `None` to choose them for each fault.
    pub(super) links: Option<Links>,
    /// The duration from which delays and clock steps are derived, or the period of a flapping link.
    pub(super) magnitude: VirtualDuration,
    /// Selects between the two forms that some kinds have, such as a constant or a random delay.
    pub(super) uses_alternate_form: bool,
    /// The probability that a message is dropped, duplicated or reordered.
    pub(super) probability: Ratio,
    /// The type of message that [`Kind::SlowMessages`] delays. It is empty for other kinds.
    pub(super) message_type: String,
}

/// A set of directed links, relative to a target node and one of its peers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Links {
    /// The link from the target to the peer.
    ToPeer,
    /// The link from the peer to the target.
    FromPeer,
    /// The links between the target and the peer, in both directions.
    WithPeer,
    /// All links from the target.
    Outgoing,
    /// All links to the target.
    Incoming,
    /// All links to and from the target.
    Both,
    /// Every link that faults may affect.
    All,
}

impl Links {
    /// Returns the sets of links that suit a kind of fault. A set is repeated to make it more likely.
    pub(super) fn choices(kind: Kind) -> &'static [Self] {
        use Links::{All, Both, FromPeer, Incoming, Outgoing, ToPeer, WithPeer};
        match kind {
            Kind::Isolate | Kind::Suspend => &[Both],
            Kind::Client => &[All],
            Kind::Cut => &[ToPeer, FromPeer, WithPeer, Outgoing, Incoming],
            Kind::Flapping | Kind::SlowLink | Kind::NarrowLink => {
                &[ToPeer, FromPeer, WithPeer, Outgoing, Incoming, Both, All]
            }
            // These faults affect only some messages, so they need more links to have an effect.
            _ => &[ToPeer, FromPeer, WithPeer, Outgoing, Incoming, Both, All, All, All, All, All, All],
        }
    }
}

/// The parameters that are sampled separately for each fault of a pattern.
pub(super) struct Occurrence {
    pub(super) links: Links,
    pub(super) peer: NodeId,
    pub(super) tail: UnsyncedTail,
    /// The direction of a clock fault: 1 or -1.
    pub(super) sign: i32,
}

pub(super) fn ratio(numerator: u32, denominator: u32) -> Ratio {
    Ratio::new(numerator, denominator).expect("the numerator is at most the denominator")
}

impl Pattern {
    /// Samples a pattern. The mean gap between its faults is 0.4 to 3.1 times `pace`.
    pub(super) fn sample(swarm: &Swarm, kinds: &[Kind], pace: VirtualDuration, rng: &mut Rng) -> Self {
        let kind = Kind::sample(kinds, rng);
        let is_brief = match kind {
            Kind::Restart => true,
            Kind::Crash | Kind::RestartInFlight | Kind::Suspend => false,
            kind if kind.is_crash() => rng.percent(66),
            _ => rng.percent(17),
        };
        let duration = if is_brief {
            rng.choose_millis(&[(2, 23), (8, 27), (25, 22), (70, 28)])
        } else if kind == Kind::Suspend {
            // The other nodes need time to replace the suspended node and to make progress without it.
            rng.choose_millis(&[(250, 30), (500, 70)])
        } else {
            rng.choose_millis(&[(130, 35), (250, 37), (500, 28)])
        };
        let gap = VirtualDuration::micros(pace.0 / 1_000 * rng.log_uniform(4, 31) / 10);
        let interval = if kind.is_instantaneous() { gap } else { duration + gap };
        let probabilities = match kind {
            Kind::Lossy => [ratio(1, 5), ratio(2, 5), ratio(3, 5)],
            _ => [ratio(1, 4), ratio(1, 2), Ratio::ONE],
        };
        let late_duplicates_percent = match kind {
            Kind::Suspend => 70,
            Kind::Crash | Kind::CrashWriting | Kind::CrashSyncing => 15,
            _ => 0,
        };
        let links = rng.pick(Links::choices(kind));
        Self {
            kind,
            duration,
            interval,
            is_brief,
            has_late_duplicates: rng.percent(late_duplicates_percent),
            target: rng.percent(29).then(|| rng.node(swarm.nodes)),
            leader_percent: rng.choose(&[(0, 27), (50, 36), (100, 37)]),
            links: rng.percent(50).then_some(links),
            magnitude: rng.choose_millis(&[(6, 17), (20, 19), (60, 22), (150, 23), (350, 19)]),
            uses_alternate_form: rng.percent(50),
            probability: rng.pick(&probabilities),
            message_type: if kind == Kind::SlowMessages {
                rng.pick(&swarm.message_types)
            } else {
                String::new()
            },
        }
    }

    /// Returns the distribution of the extra latency on a slow link.
    pub(super) fn delay(&self) -> Distribution {
        if self.uses_alternate_form { Distribution::Constant(self.magnitude) } else { self.exponential(1) }
    }

    /// Returns an exponential distribution whose mean is the magnitude divided by `divisor`.
    pub(super) fn exponential(&self, divisor: u64) -> Distribution {
        Distribution::Exponential { mean: VirtualDuration::micros(self.magnitude.0 / 1_000 / divisor + 1) }
    }

    /// Returns the pattern's effect on a set of links, if it has one.
    pub(super) fn link_fault(&self, from: Vec<Endpoint>, to: Vec<Endpoint>) -> Option<Fault> {
        self.kind.row().on_links.map(|build| build(self, from, to))
    }

    /// Returns the pattern's effect on a node, if it has one.
    pub(super) fn node_fault(&self, swarm: &Swarm, node: NodeId, occurrence: &Occurrence) -> Option<Fault> {
        let Occurrence { tail, sign, .. } = *occurrence;
        self.kind.row().on_node.map(|build| build(Site { pattern: self, swarm, node, tail, sign }))
    }
}
