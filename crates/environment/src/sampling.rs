//! Random choice of a fault's targets and magnitude.

use anachron_vocabulary::{ClientId, Endpoint, NodeId, VirtualDuration};
use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};

use crate::UnsyncedTail;

/// The random stream of one kind of fault. It is independent of all other streams of the run.
pub(crate) struct FaultRng(ChaCha8Rng);

impl FaultRng {
    pub(crate) fn new(seed: u64, kind_index: usize) -> Self {
        Self::stream(seed, kind_index, 0)
    }

    /// Returns the stream that chooses which clients a kind of fault targets.
    pub(crate) fn for_clients(seed: u64, kind_index: usize) -> Self {
        Self::stream(seed, kind_index, 1)
    }

    /// Returns the stream that decides whether a kind or family of faults is omitted.
    pub(crate) fn for_omission(seed: u64, index: usize) -> Self {
        Self::stream(seed, index, 2)
    }

    /// Returns the stream of the clocks' initial offsets.
    pub(crate) fn for_clock_skew(seed: u64) -> Self {
        Self::stream(seed, 0, 3)
    }

    /// Returns the stream of the clocks' lasting drift.
    pub(crate) fn for_clock_drift(seed: u64) -> Self {
        Self::stream(seed, 0, 4)
    }

    /// Returns the stream of one node, link or region that fails independently.
    pub(crate) fn for_unit(seed: u64, kind_index: usize, unit: u32) -> Self {
        const FIRST_UNIT_PURPOSE: u64 = 16;
        Self::stream(seed, kind_index, FIRST_UNIT_PURPOSE + u64::from(unit))
    }

    fn stream(seed: u64, kind_index: usize, purpose: u64) -> Self {
        assert!(kind_index < 1 << 24, "the fault index does not fit in a stream number");
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        // The simulator's streams use other values of the top byte. See `Purpose` in `sim/src/streams.rs`.
        rng.set_stream(5 << 56 | (kind_index as u64) << 32 | purpose);
        Self(rng)
    }

    pub(crate) fn bits(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a number less than `bound`, consuming exactly one word.
    fn below(&mut self, bound: usize) -> usize {
        let value = (u128::from(self.bits()) * bound as u128) >> 64;
        usize::try_from(value).expect("the value is less than a usize bound")
    }
}

/// The possible effects on unsynced records when the plan does not specify one.
const TAILS: [UnsyncedTail; 4] =
    [UnsyncedTail::Lose, UnsyncedTail::Keep, UnsyncedTail::Prefix, UnsyncedTail::Torn];

/// The random choices for one fault. Every kind samples all of them, so the kind never affects later values
/// in the stream.
#[derive(Clone)]
pub(crate) struct SampledTargets {
    /// All nodes in random order. Most faults target the first node, or the link from the first to the last.
    order: Vec<NodeId>,
    /// The index at which a partition splits `order`. At least 1.
    split_index: usize,
    /// A clock fault's magnitude, in millionths of its maximum, from -1,000,000 to 1,000,000.
    magnitude_ppm: i64,
    /// The starting index into [`TAILS`].
    tail_index: usize,
    /// The choices for a fault that targets clients, if there are any clients.
    pub(crate) clients: Option<SampledClients>,
}

/// The random choices for a fault on clients or their links.
#[derive(Clone)]
pub(crate) struct SampledClients {
    /// For each client process, the client IDs of its concurrent request streams.
    pub(crate) processes: Vec<Vec<ClientId>>,
    /// The index of the target, for faults that affect a single client.
    target_index: usize,
    /// Whether the fault affects messages from the target instead of messages to it.
    pub(crate) is_sender: bool,
    /// Random bits that assign each client process to a side of a partition.
    side_bits: u64,
}

impl SampledClients {
    /// Samples the choices, or returns `None` if there are no clients.
    pub(crate) fn sample(processes: &[Vec<ClientId>], rng: &mut FaultRng) -> Option<Self> {
        if processes.is_empty() {
            return None;
        }
        let target_index = rng.below(processes.len());
        Some(Self {
            processes: processes.to_vec(),
            target_index,
            is_sender: rng.below(2) == 0,
            side_bits: rng.bits(),
        })
    }

    /// Returns the client IDs of the target process, for faults that affect a single client.
    pub(crate) fn target(&self) -> &[ClientId] {
        &self.processes[self.target_index]
    }

    /// Returns the side of a partition (0 or 1) that the client process at `index` is on.
    pub(crate) fn side(&self, index: usize) -> usize {
        usize::from(self.side_bits >> (index % 64) & 1 == 1)
    }
}

impl SampledTargets {
    pub(crate) fn sample(nodes: u16, rng: &mut FaultRng) -> Self {
        let mut order: Vec<NodeId> = (0..nodes).map(NodeId).collect();
        for last in (1..order.len()).rev() {
            order.swap(last, rng.below(last + 1));
        }
        let split_index = 1 + rng.below(order.len().saturating_sub(1).max(1));
        let magnitude_ppm = i64::try_from(rng.below(2_000_001)).expect("the sample fits in i64") - 1_000_000;
        Self { order, split_index, magnitude_ppm, tail_index: rng.below(TAILS.len()), clients: None }
    }

    /// Returns a copy with `node` swapped into the first position.
    pub(crate) fn with_first(&self, node: NodeId) -> Self {
        let mut targets = self.clone();
        if let Some(index) = self.order.iter().position(|&other| other == node) {
            targets.order.swap(0, index);
        }
        targets
    }

    pub(crate) fn first(&self) -> NodeId {
        self.order[0]
    }

    /// Returns the first node that satisfies `is_match`, which is a uniform choice among those that do.
    pub(crate) fn find(&self, is_match: impl Fn(NodeId) -> bool) -> Option<NodeId> {
        self.order.iter().copied().find(|&node| is_match(node))
    }

    pub(crate) fn last(&self) -> NodeId {
        self.order[self.order.len() - 1]
    }

    /// Returns all nodes in ID order.
    pub(crate) fn sorted_nodes(&self) -> Vec<NodeId> {
        let mut nodes = self.order.clone();
        nodes.sort_unstable();
        nodes
    }

    /// Splits the nodes into two sides. The first side's size and members are chosen uniformly at random.
    pub(crate) fn sides(&self) -> Vec<Vec<Endpoint>> {
        split(&self.order, self.split_index)
    }

    /// Splits the nodes into the first one and the rest.
    pub(crate) fn isolate_first(&self) -> Vec<Vec<Endpoint>> {
        split(&self.order, 1)
    }

    /// Splits all nodes except the first, which is the bridge, into two sides.
    pub(crate) fn bridge_sides(&self) -> Vec<Vec<Endpoint>> {
        let others = &self.order[1..];
        split(others, 1 + (self.split_index - 1) % others.len().saturating_sub(1).max(1))
    }

    /// Returns the effect on unsynced records for the crashed node at `index`.
    pub(crate) fn tail(&self, index: usize) -> UnsyncedTail {
        TAILS[(self.tail_index + index) % TAILS.len()]
    }

    /// Scales `max` by the sampled magnitude, giving a value between `-max` and `max`.
    pub(crate) fn scale(&self, max: VirtualDuration) -> i64 {
        let max = i128::from(i64::try_from(max.0).unwrap_or(i64::MAX));
        i64::try_from(max * i128::from(self.magnitude_ppm) / 1_000_000)
            .expect("the magnitude is at most `max`")
    }
}

fn split(nodes: &[NodeId], at: usize) -> Vec<Vec<Endpoint>> {
    let (left, right) = nodes.split_at(at.min(nodes.len()));
    [left, right].map(|side| side.iter().copied().map(Endpoint::Node).collect()).into()
}
