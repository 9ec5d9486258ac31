//! The simulated network: latency, and fault injection for links (partitions, loss, duplication and
//! reordering).
//!
//! The topology is a matrix. A network fault affects a set of directed links, so it can express asymmetric and partial
//! partitions, and routing a message takes one lookup.

use anachron_trace::Endpoint;
use anachron_vocabulary::{ClientId, NodeId, Ratio, VirtualDuration, VirtualTime};

use crate::streams::{BlockStream, Streams, block, derive_bits};
use crate::{Distribution, Environment, Fault, Link, ScheduledFault};

/// All directed links of an environment. Endpoints are indexed with nodes first, then clients. There are no
/// links between clients.
pub(crate) struct Network {
    nodes: usize,
    endpoints: usize,
    streams: Streams,
    /// The configured link conditions, followed by those that active faults have modified.
    conditions: Vec<Condition>,
    /// The number of configured entries in `conditions`.
    base_count: usize,
    /// The links between nodes, then those from clients to nodes, then those from nodes to clients. See
    /// [`Self::index`].
    links: Vec<LinkState>,
    /// Whether no link can currently lose a message.
    is_lossless: bool,
    /// The duplicate of the most recently sent message, if the network made one. The caller must take it
    /// before sending another message.
    pub(crate) duplicate: Option<Transit>,
}

/// A link's configuration combined with the faults that are active on it.
#[derive(Clone)]
struct Condition {
    link: Link,
    blocked: bool,
    flapping: Vec<Flapping>,
    extra_latencies: Vec<Distribution>,
    /// For each active delayed-duplicate fault, the probability of a duplicate and its arrival time.
    delayed_duplicates: Vec<(Ratio, VirtualTime)>,
    /// Whether the link is currently guaranteed to deliver arriving messages.
    is_lossless: bool,
    /// Whether sending a message now needs no random decision other than its latency.
    is_latency_only: bool,
}

/// The current state of a directed link.
struct LinkState {
    /// The index of the configured condition in `conditions`.
    base: u32,
    /// The index of the current condition in `conditions`.
    condition: u32,
    /// The latest arrival time scheduled so far. Used only by FIFO links.
    last_arrival: VirtualTime,
    /// The link's random stream. The k-th message uses the k-th block, if it needs any randomness.
    random: BlockStream,
}

/// A link that is down for the first `down` fraction of each period, counted from `since`.
#[derive(Clone, Copy)]
struct Flapping {
    since: VirtualTime,
    period: VirtualDuration,
    down: Ratio,
}

impl Flapping {
    fn is_down(self, now: VirtualTime) -> bool {
        let period = self.period.0.max(1);
        // The elapsed fraction of the current period, in units of 2^-64.
        let phase = (u128::from(now.since(self.since).0 % period) << 64) / u128::from(period);
        self.down.happens(u64::try_from(phase).expect("the phase is less than one period"))
    }
}

/// The random sample that decides, on arrival, whether a message is dropped.
///
/// The integer holds either the sample itself or, if sending needed no randomness, the index of the block in
/// the link's stream from which to compute it. Both forms are packed into one integer to keep messages small,
/// because most messages never need the sample.
#[derive(Clone, Copy)]
pub(crate) struct DropSample(u64);

impl DropSample {
    /// Tag bit that marks the lower 32 bits as a block index.
    const LAZY: u64 = 1 << 32;

    fn eager(bits: u32) -> Self {
        Self(bits.into())
    }

    /// Refers to a block of the link's stream. Block indices wrap after 2^32 messages.
    fn lazy(block_index: u64) -> Self {
        Self(Self::LAZY | (block_index % Self::LAZY))
    }
}

/// The arrival time and drop sample of a message in flight.
#[derive(Clone, Copy)]
pub(crate) struct Transit {
    pub(crate) arrival: VirtualTime,
    pub(crate) drop_sample: DropSample,
}

impl Condition {
    fn new(link: &Link) -> Self {
        let mut condition = Self {
            link: link.clone(),
            blocked: false,
            flapping: Vec::new(),
            extra_latencies: Vec::new(),
            delayed_duplicates: Vec::new(),
            is_lossless: false,
            is_latency_only: false,
        };
        condition.update_flags();
        condition
    }

    /// Recomputes the fast-path flags.
    fn update_flags(&mut self) {
        let Link { drop, duplicate, reorder, .. } = &self.link;
        self.is_lossless = !self.blocked && self.flapping.is_empty() && drop.is_zero();
        let is_reliable = drop.is_zero() && duplicate.is_zero() && reorder.is_zero();
        self.is_latency_only =
            is_reliable && self.extra_latencies.is_empty() && self.delayed_duplicates.is_empty();
    }
}

impl Network {
    pub(crate) fn new(env: &Environment, streams: Streams) -> Self {
        let nodes = usize::from(env.nodes);
        // Add an endpoint for the client that sends the final probes.
        let endpoints = nodes + env.clients.len() + 1;
        let client_link = Link { duplicate: Ratio::ZERO, ..env.client_network.clone() };
        let loopback = Link::reliable(Distribution::ZERO);
        let conditions = [&loopback, &env.network, &client_link].map(Condition::new).to_vec();
        let mut links: Vec<_> = (0..nodes * nodes).map(|_| LinkState::new(1)).collect();
        (0..nodes).for_each(|node| links[node * nodes + node] = LinkState::new(0));
        links.extend((0..2 * nodes * (endpoints - nodes)).map(|_| LinkState::new(2)));
        let mut network = Self {
            nodes,
            endpoints,
            streams,
            conditions,
            base_count: 0,
            links,
            is_lossless: false,
            duplicate: None,
        };
        for link_override in &env.link_overrides {
            let indices =
                (network.endpoint_index(link_override.from), network.endpoint_index(link_override.to));
            let Some(index) = network.index(indices.0, indices.1) else { continue };
            let mut link = link_override.link.clone();
            if indices.0.max(indices.1) >= nodes {
                link.duplicate = Ratio::ZERO;
            }
            let base = u32::try_from(network.conditions.len()).expect("fewer than 2^32 link overrides");
            network.conditions.push(Condition::new(&link));
            network.links[index] = LinkState::new(base);
        }
        network.base_count = network.conditions.len();
        network.apply_faults(std::iter::empty());
        network
    }

    /// Returns the index of an endpoint.
    #[inline]
    pub(crate) fn endpoint_index(&self, endpoint: Endpoint) -> usize {
        match endpoint {
            Endpoint::Node(node) => node.index(),
            Endpoint::Client(client) => self.nodes + client.index(),
        }
    }

    /// Returns the index of a link in `links`, or `None` if both ends are clients.
    #[inline]
    fn index(&self, from: usize, to: usize) -> Option<usize> {
        let nodes = self.nodes;
        match (from < nodes, to < nodes) {
            (_, true) => Some(from * nodes + to),
            (true, false) => Some((self.endpoints + to - nodes) * nodes + from),
            (false, false) => None,
        }
    }

    #[inline]
    fn condition(&self, from: usize, to: usize) -> &Condition {
        let index = self.index(from, to).expect("at least one endpoint is a node");
        &self.conditions[self.links[index].condition as usize]
    }

    /// Returns all nodes, sorted by the configured mean latency from `client`.
    pub(crate) fn nodes_by_latency(&self, client: ClientId) -> Vec<NodeId> {
        let from = self.endpoint_index(Endpoint::Client(client));
        let mean = |node: &NodeId| {
            let index = self.index(from, node.index()).expect("at least one endpoint is a node");
            self.conditions[self.links[index].base as usize].link.latency.mean()
        };
        let mut nodes: Vec<NodeId> = (0..self.nodes).map(NodeId::from_index).collect();
        anachron_sorted::by(&mut nodes, |a, b| mean(a).total_cmp(&mean(b)));
        nodes
    }

    /// Samples the arrival time and drop sample of a message sent at `now`. If the network duplicates the
    /// message, those of the copy are stored in [`duplicate`](Self::duplicate).
    #[inline]
    pub(crate) fn send(&mut self, now: VirtualTime, from: usize, to: usize) -> Transit {
        let index = self.index(from, to).expect("at least one endpoint is a node");
        let state = &mut self.links[index];
        let condition = &self.conditions[state.condition as usize];
        if !condition.is_latency_only {
            return self.send_slow(now, from, to, index);
        }
        let (latency, drop_sample) = if let Distribution::Constant(latency) = condition.link.latency {
            (latency, DropSample::lazy(state.random.skip()))
        } else {
            let streams = self.streams;
            let bits = state.random.take(|| streams.link(from, to));
            (condition.link.latency.sample([bits[2], bits[3]]), DropSample::eager(drop_bits(bits[0])))
        };
        Transit { arrival: state.schedule_arrival(&condition.link, now + latency), drop_sample }
    }

    /// Fast path for sending between nodes. Returns `None` unless the link only adds latency, and that
    /// latency is constant, or is uniform or a mixture and can be sampled from buffered random bits.
    #[inline]
    pub(crate) fn try_send_fast(&mut self, now: VirtualTime, from: NodeId, to: NodeId) -> Option<Transit> {
        let state = &mut self.links[from.index() * self.nodes + to.index()];
        let condition = &self.conditions[state.condition as usize];
        if !condition.is_latency_only {
            return None;
        }
        let (latency, drop_sample) = match condition.link.latency {
            Distribution::Constant(latency) => (latency, DropSample::lazy(state.random.skip())),
            ref random @ (Distribution::Uniform { .. } | Distribution::Mixture(_)) => {
                let bits = state.random.take_buffered()?;
                (random.sample([bits[2], bits[3]]), DropSample::eager(drop_bits(bits[0])))
            }
            _ => return None,
        };
        Some(Transit { arrival: state.schedule_arrival(&condition.link, now + latency), drop_sample })
    }

    /// Slow path of [`send`](Self::send), for a link that may drop, duplicate, reorder or further delay the
    /// message. `index` is the link's index in `links`.
    #[inline(never)]
    fn send_slow(&mut self, now: VirtualTime, from: usize, to: usize, index: usize) -> Transit {
        let state = &mut self.links[index];
        let condition = &self.conditions[state.condition as usize];
        let link = &condition.link;
        let streams = self.streams;
        let bits = state.random.take(|| streams.link(from, to));
        let [fault_bits, reorder_bits, ..] = bits;
        // Each delay uses its own sample: 0 for the message's latency, 1 for the duplicate's, 2 for the
        // reordering delay, and 3 onwards for latency added by faults.
        let delay_bits = |number| derive_bits([bits[2], bits[3]], number);
        let (drop_sample, duplicate_bits) = (drop_bits(fault_bits), fault_bits << 32);
        let mut added_latency = VirtualDuration::ZERO;
        for (number, extra) in condition.extra_latencies.iter().enumerate() {
            added_latency = added_latency + extra.sample(delay_bits(number + 3));
        }
        let mut latency = link.latency.sample(delay_bits(0)) + added_latency;
        let is_reordered = link.reorder.happens(reorder_bits);
        if is_reordered {
            latency = latency + link.latency.sample(delay_bits(2));
        }
        let arrival = if is_reordered { now + latency } else { state.schedule_arrival(link, now + latency) };
        let duplicate = link.duplicate.happens(duplicate_bits).then(|| {
            // On a FIFO link, a duplicate is ordered like any other message.
            let duplicate_arrival =
                state.schedule_arrival(link, now + link.latency.sample(delay_bits(1)) + added_latency);
            #[allow(clippy::cast_possible_truncation)] // Any 32 of the bits will do.
            Transit { arrival: duplicate_arrival, drop_sample: DropSample::eager(reorder_bits as u32) }
        });
        let delayed_duplicate = |(number, &(probability, arrival)): (usize, &(Ratio, VirtualTime))| {
            let [duplicate_bits, loss_bits] = derive_bits([fault_bits, reorder_bits], number + 1);
            #[allow(clippy::cast_possible_truncation)] // Any 32 of the bits will do.
            probability
                .happens(duplicate_bits)
                .then_some(Transit { arrival, drop_sample: DropSample::eager(loss_bits as u32) })
        };
        self.duplicate =
            duplicate.or_else(|| condition.delayed_duplicates.iter().enumerate().find_map(delayed_duplicate));
        Transit { arrival, drop_sample: DropSample::eager(drop_sample) }
    }

    /// Returns the time before which no further message may arrive on a FIFO link.
    pub(crate) fn last_arrival(&mut self, from: usize, to: usize) -> &mut VirtualTime {
        let index = self.index(from, to).expect("at least one endpoint is a node");
        &mut self.links[index].last_arrival
    }

    /// Returns the first time from `earliest` at which a message can arrive in order, and reserves it.
    pub(crate) fn schedule_arrival(&mut self, from: usize, to: usize, earliest: VirtualTime) -> VirtualTime {
        let index = self.index(from, to).expect("at least one endpoint is a node");
        let state = &mut self.links[index];
        state.schedule_arrival(&self.conditions[state.condition as usize].link, earliest)
    }

    /// Returns whether a fault delivers its delayed duplicates on a link at this time.
    pub(crate) fn delivers_duplicates_at(&self, from: NodeId, to: NodeId, time: VirtualTime) -> bool {
        self.condition(from.index(), to.index()).delayed_duplicates.iter().any(|&(_, end)| end == time)
    }

    /// Returns whether the link is currently guaranteed to deliver arriving messages.
    #[inline]
    pub(crate) fn is_lossless(&self, from: Endpoint, to: Endpoint) -> bool {
        self.is_lossless || self.condition(self.endpoint_index(from), self.endpoint_index(to)).is_lossless
    }

    /// Returns whether the link is down at `now`.
    pub(crate) fn is_down(&self, now: VirtualTime, from: usize, to: usize) -> bool {
        let condition = self.condition(from, to);
        condition.blocked || condition.flapping.iter().any(|flapping| flapping.is_down(now))
    }

    /// Returns whether an arriving message is dropped at random.
    pub(crate) fn drops(&self, from: usize, to: usize, drop_sample: DropSample) -> bool {
        let drop = self.condition(from, to).link.drop;
        !drop.is_zero() && drop.happens(u64::from(self.resolve_sample(from, to, drop_sample)) << 32)
    }

    fn resolve_sample(&self, from: usize, to: usize, DropSample(encoded): DropSample) -> u32 {
        match encoded.checked_sub(DropSample::LAZY) {
            Some(block_index) => drop_bits(block(self.streams.link(from, to), block_index)[0]),
            None => u32::try_from(encoded).expect("a sample has 32 bits"),
        }
    }

    /// Removes the configured loss from every link. The next call of [`apply_faults`](Self::apply_faults) completes that.
    pub(crate) fn end_loss(&mut self) {
        for condition in &mut self.conditions[..self.base_count] {
            condition.link.drop = Ratio::ZERO;
            condition.update_flags();
        }
    }

    /// Resets every link to its configuration, then applies the active `faults`.
    pub(crate) fn apply_faults<'a>(&mut self, faults: impl Iterator<Item = &'a ScheduledFault>) {
        if self.conditions.len() > self.base_count {
            self.links.iter_mut().for_each(|link| link.condition = link.base);
            self.conditions.truncate(self.base_count);
        }
        for fault in faults {
            fault.fault.parts().iter().for_each(|part| self.apply_fault(fault, part));
        }
        self.is_lossless = self.conditions.iter().all(|condition| condition.is_lossless);
    }

    fn apply_fault(&mut self, scheduled: &ScheduledFault, fault: &Fault) {
        match fault {
            Fault::Partition { groups } => {
                for (index, group) in groups.iter().enumerate() {
                    for others in groups.iter().skip(index + 1) {
                        self.update_links(group, others, |link| link.blocked = true);
                        self.update_links(others, group, |link| link.blocked = true);
                    }
                }
            }
            Fault::Isolate { alone: isolated } => {
                let nodes = (0..self.nodes).map(|node| Endpoint::Node(NodeId::from_index(node)));
                let clients = self.nodes..self.endpoints;
                let clients = clients.map(|index| Endpoint::Client(ClientId::from_index(index - self.nodes)));
                let others: Vec<_> = nodes.chain(clients).filter(|other| !isolated.contains(other)).collect();
                self.update_links(isolated, &others, |link| link.blocked = true);
                self.update_links(&others, isolated, |link| link.blocked = true);
            }
            Fault::Cut { from, to } => self.update_links(from, to, |link| link.blocked = true),
            Fault::Flapping { from, to, period, down } => {
                let flapping = Flapping { since: scheduled.at, period: *period, down: *down };
                self.update_links(from, to, |link| link.flapping.push(flapping));
            }
            Fault::Slow { from, to, extra } => {
                self.update_links(from, to, |link| link.extra_latencies.push(extra.clone()));
            }
            Fault::Lossy { from, to, drop } => {
                self.update_links(from, to, |condition| {
                    condition.link.drop = max_ratio(condition.link.drop, *drop);
                });
            }
            Fault::Duplicating { from, to, duplicate } => {
                let (from, to) = (only_nodes(from), only_nodes(to));
                self.update_links(&from, &to, |condition| {
                    condition.link.duplicate = max_ratio(condition.link.duplicate, *duplicate);
                });
            }
            Fault::DelayedDuplicates { from, to, duplicate } => {
                let Some(end) = scheduled.until else { return };
                let (from, to) = (only_nodes(from), only_nodes(to));
                self.update_links(&from, &to, |condition| {
                    condition.delayed_duplicates.push((*duplicate, end));
                });
            }
            Fault::Reordering { from, to, reorder } => {
                self.update_links(from, to, |condition| {
                    condition.link.reorder = max_ratio(condition.link.reorder, *reorder);
                });
            }
            // The exhaustive match in `simulation/faults.rs` injects the other faults.
            _ => {}
        }
    }

    fn update_links(&mut self, from: &[Endpoint], to: &[Endpoint], mut update: impl FnMut(&mut Condition)) {
        for &sender in from {
            for &receiver in to {
                let (sender, receiver) = (self.endpoint_index(sender), self.endpoint_index(receiver));
                if sender != receiver
                    && let Some(index) = self.index(sender, receiver)
                {
                    let condition = self.condition_mut(index);
                    update(condition);
                    condition.update_flags();
                }
            }
        }
    }

    /// Returns a link's condition for modification. Configured conditions are shared between links, so they
    /// are copied first.
    fn condition_mut(&mut self, index: usize) -> &mut Condition {
        let current = self.links[index].condition as usize;
        if current >= self.base_count {
            return &mut self.conditions[current];
        }
        self.links[index].condition = u32::try_from(self.conditions.len()).expect("fewer than 2^32 links");
        self.conditions.push(self.conditions[current].clone());
        self.conditions.last_mut().expect("a condition was just pushed")
    }
}

impl LinkState {
    fn new(base: u32) -> Self {
        Self { base, condition: base, last_arrival: VirtualTime::ZERO, random: BlockStream::default() }
    }

    /// Returns the arrival time of a message: `earliest`, or on a FIFO link the arrival time of the previous
    /// message if that is later.
    #[inline]
    fn schedule_arrival(&mut self, link: &Link, earliest: VirtualTime) -> VirtualTime {
        if !link.fifo {
            return earliest;
        }
        self.last_arrival = self.last_arrival.max(earliest);
        self.last_arrival
    }
}

/// Returns the upper half of a message's first random word, which decides whether it is dropped. The lower
/// half decides whether it is duplicated.
fn drop_bits(word: u64) -> u32 {
    u32::try_from(word >> 32).expect("the upper half of a u64 fits in u32")
}

/// Filters out clients, whose links never duplicate messages.
fn only_nodes(endpoints: &[Endpoint]) -> Vec<Endpoint> {
    endpoints.iter().copied().filter(|endpoint| matches!(endpoint, Endpoint::Node(_))).collect()
}

fn max_ratio(a: Ratio, b: Ratio) -> Ratio {
    if a.is_less_than(b) { b } else { a }
}
