//! Runs models of gossip against the detector, with seeded orders of delivery and sizes of batches.

use std::collections::VecDeque;

use super::*;
use crate::runtime::message::Body;

/// The number of messages after which a model is stopped.
const MAX_MESSAGES: usize = 12_000;

/// The rule by which a node forwards a message.
#[derive(Clone, Copy, Debug)]
enum Gossip {
    ToAll,
    ToAllButSender,
    ToTwoRandomPeers,
    BothWaysOnLine,
    /// To all, until the message has made this many hops.
    HopLimit(usize),
    /// To all, until the node has forwarded this many copies.
    CopyLimit(usize),
    ToHigherNodes,
    DownTree,
    AroundRing,
}

#[derive(Clone, Copy)]
struct Packet {
    key: Option<MessageKey>,
    sender: usize,
    hops: usize,
}

struct Model {
    gossip: Gossip,
    random: FingerprintHasher,
    inboxes: Vec<VecDeque<Packet>>,
    /// The number of messages that each node has handled.
    handled: Vec<usize>,
    sent: usize,
    detector: GrowthDetector,
}

impl Model {
    /// Creates a cluster whose first node has some identical requests from clients.
    fn new(gossip: Gossip, nodes: usize, requests: usize, seed: u64) -> Self {
        let mut random = FingerprintHasher::default();
        random.word(seed);
        let mut inboxes = vec![VecDeque::new(); nodes];
        inboxes[0].resize(requests, Packet { key: None, sender: 0, hops: 0 });
        Self {
            gossip,
            random,
            inboxes,
            handled: vec![0; nodes],
            sent: 0,
            detector: GrowthDetector::default(),
        }
    }

    fn draw_below(&mut self, limit: usize) -> usize {
        self.random.word(0);
        usize::try_from(self.random.fingerprint().0 % limit as u128).unwrap()
    }

    fn receivers(&mut self, node: usize, packet: Packet) -> Vec<usize> {
        let nodes = self.inboxes.len();
        let mut peers: Vec<usize> = (0..nodes).filter(|peer| *peer != node).collect();
        match self.gossip {
            Gossip::HopLimit(limit) if packet.hops >= limit => peers.clear(),
            Gossip::CopyLimit(limit) if self.handled[node] >= limit => peers.clear(),
            Gossip::ToAll | Gossip::HopLimit(_) | Gossip::CopyLimit(_) => {}
            Gossip::ToAllButSender => peers.retain(|peer| *peer != packet.sender),
            Gossip::ToTwoRandomPeers => peers = (0..2).map(|_| peers[self.draw_below(nodes - 1)]).collect(),
            Gossip::BothWaysOnLine => peers.retain(|peer| peer.abs_diff(node) == 1),
            Gossip::ToHigherNodes => peers.retain(|peer| *peer > node),
            Gossip::DownTree => peers.retain(|peer| peer.div_ceil(2) == node + 1),
            Gossip::AroundRing => peers = vec![(node + 1) % nodes],
        }
        peers
    }

    fn handle(&mut self, node: usize, packet: Packet, step: &mut Step) -> Result<(), String> {
        step.inputs.push(packet.key);
        let hops = if matches!(self.gossip, Gossip::HopLimit(_)) { packet.hops + 1 } else { 0 };
        for receiver in self.receivers(node, packet) {
            self.sent += 1;
            let body = format!(r#"{{"type":"gossip","via":{node},"hops":{hops},"msg_id":{}}}"#, self.sent);
            let envelope = Envelope {
                src: format!("n{node}").into(),
                dest: format!("n{receiver}").into(),
                body: Body(body.into()),
            };

            let key = MessageKey::new(&envelope);
            self.detector.on_send(key, &envelope, VirtualTime::ZERO)?;
            step.outputs.push(key);
            self.inboxes[receiver].push_back(Packet { key: Some(key), sender: node, hops });
        }
        self.handled[node] += 1;
        Ok(())
    }

    fn run(&mut self) -> Result<(), String> {
        while self.sent < MAX_MESSAGES && self.inboxes.iter().any(|inbox| !inbox.is_empty()) {
            let node = self.draw_below(self.inboxes.len());
            let is_batch = self.draw_below(4) == 0;
            let inputs = if is_batch { 16 } else { 1 };

            let mut step = Step::default();
            for _ in 0..inputs {
                let Some(packet) = self.inboxes[node].pop_front() else { break };
                self.handle(node, packet, &mut step)?;
            }
            self.detector.on_step(step);
        }
        Ok(())
    }
}

#[test]
fn gossip_that_multiplies_forever_is_a_storm() {
    for gossip in [Gossip::ToAll, Gossip::ToAllButSender, Gossip::ToTwoRandomPeers, Gossip::BothWaysOnLine] {
        for (seed, nodes) in (0..).zip(4..9) {
            let result = Model::new(gossip, nodes, 1, seed).run();
            assert!(
                result.is_err_and(|text| text.contains("storm of `gossip`")),
                "{gossip:?}, {nodes} nodes"
            );
        }
    }
}

#[test]
fn gossip_that_ends_or_does_not_grow_is_no_storm() {
    for (gossip, nodes, requests) in [
        (Gossip::HopLimit(7), 5, 1),
        (Gossip::HopLimit(12), 3, 1),
        (Gossip::CopyLimit(1), 40, 1),
        (Gossip::CopyLimit(50), 6, 1),
        (Gossip::ToHigherNodes, 13, 1),
        (Gossip::DownTree, 15, 200),
        (Gossip::AroundRing, 3, 500),
    ] {
        for seed in 0..2 {
            let mut model = Model::new(gossip, nodes, requests, seed);
            assert_eq!(model.run(), Ok(()), "{gossip:?}, seed {seed}");
            assert!(model.sent > 1_000, "{gossip:?} sent only {} messages", model.sent);
        }
    }
}
