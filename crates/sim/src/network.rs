//! The links: how long a message takes, and whether it arrives.

use anachron_trace::Endpoint;
use anachron_vocabulary::{ClientId, NodeId, Ratio, VirtualDuration, VirtualTime};

use crate::streams::{Blocks, Streams, block, respun};
use crate::{Distribution, Fault, Link, ScheduledFault, World};

/// Every directed link of a world. Endpoints are numbered with nodes first, then clients, which never talk to each other.
pub(crate) struct Network {
    nodes: usize,
    endpoints: usize,
    streams: Streams,
    /// How links behave: first as described, then as the faults in force make them.
    conditions: Vec<Condition>,
    /// How many of them are described.
    described: usize,
    /// By the sender and then the receiver: the links between nodes, from clients to nodes, from nodes to clients.
    links: Vec<LinkState>,
    /// True if no link loses a message that arrives now.
    is_safe: bool,
    /// When the second one arrives that the network has made of the message sent last, if it has.
    pub(crate) duplicate: Option<Transit>,
}

/// How a link behaves, with the faults that are in force on it.
#[derive(Clone)]
struct Condition {
    link: Link,
    blocked: bool,
    flapping: Vec<Flapping>,
    /// Added latencies.
    extra: Vec<Distribution>,
    /// How likely a message is copied, and when the copies arrive.
    copies: Vec<(Ratio, VirtualTime)>,
    /// True if a message that arrives now is certainly not lost on its way.
    is_safe: bool,
    /// True if chance has no part in what becomes of a message that leaves now, but for its latency.
    is_plain: bool,
}

/// A directed link as it is now.
struct LinkState {
    /// Its description, in `conditions`.
    base: u32,
    /// Its present condition.
    condition: u32,
    /// The latest arrival planned so far, for links that keep order.
    latest: VirtualTime,
    /// The link's stream. The k-th message takes the k-th block, if it needs any draws.
    random: Blocks,
}

/// A link that is down in the first part of every period since the fault began.
#[derive(Clone, Copy)]
struct Flapping {
    since: VirtualTime,
    period: VirtualDuration,
    down: Ratio,
}

impl Flapping {
    fn is_down(self, now: VirtualTime) -> bool {
        let period = self.period.0.max(1);
        // How far into its period the link is, in units of 2^-64.
        let phase = (u128::from(now.since(self.since).0 % period) << 64) / u128::from(period);
        self.down.happens(u64::try_from(phase).expect("less than a whole period"))
    }
}

/// What decides, when a message would arrive, whether it was dropped: a draw, or a draw of a block of the link's stream, which nothing
/// needed when the message left. Both in one number: most messages only carry it along.
#[derive(Clone, Copy)]
pub(crate) struct Fate(u64);

impl Fate {
    /// Stands above the number of a block.
    const IN_BLOCK: u64 = 1 << 32;

    fn drawn(draw: u32) -> Self {
        Self(draw.into())
    }

    /// These fates repeat after 2^32 messages.
    fn in_block(number: u64) -> Self {
        Self(Self::IN_BLOCK | (number % Self::IN_BLOCK))
    }
}

/// When a message arrives, and its fate.
#[derive(Clone, Copy)]
pub(crate) struct Transit {
    pub(crate) arrival: VirtualTime,
    pub(crate) fate: Fate,
}

impl Condition {
    fn new(link: &Link) -> Self {
        let mut condition = Self {
            link: link.clone(),
            blocked: false,
            flapping: Vec::new(),
            extra: Vec::new(),
            copies: Vec::new(),
            is_safe: false,
            is_plain: false,
        };
        condition.sum_up();
        condition
    }

    /// Works out what most messages need to know.
    fn sum_up(&mut self) {
        let Link { drop, duplicate, reorder, .. } = &self.link;
        self.is_safe = !self.blocked && self.flapping.is_empty() && drop.is_zero();
        let is_sure = drop.is_zero() && duplicate.is_zero() && reorder.is_zero();
        self.is_plain = is_sure && self.extra.is_empty() && self.copies.is_empty();
    }
}

impl Network {
    pub(crate) fn new(world: &World, streams: Streams) -> Self {
        let nodes = usize::from(world.nodes);
        // One client more: the one that asks whether an operation completes afterwards.
        let endpoints = nodes + world.clients.len() + 1;
        let to_clients = Link { duplicate: Ratio::ZERO, ..world.client_network.clone() };
        let own = Link::reliable(Distribution::ZERO);
        let conditions = [&own, &world.network, &to_clients].map(Condition::new).to_vec();
        let mut links: Vec<_> = (0..nodes * nodes).map(|_| LinkState::new(1)).collect();
        (0..nodes).for_each(|node| links[node * nodes + node] = LinkState::new(0));
        links.extend((0..2 * nodes * (endpoints - nodes)).map(|_| LinkState::new(2)));
        let mut network = Self {
            nodes,
            endpoints,
            streams,
            conditions,
            described: 0,
            links,
            is_safe: false,
            duplicate: None,
        };
        for special in &world.special_links {
            let ends = (network.endpoint(special.from), network.endpoint(special.to));
            let Some(at) = network.index(ends.0, ends.1) else { continue };
            let mut link = special.link.clone();
            if ends.0.max(ends.1) >= nodes {
                link.duplicate = Ratio::ZERO;
            }
            let base = u32::try_from(network.conditions.len()).expect("fewer than 2^32 special links");
            network.conditions.push(Condition::new(&link));
            network.links[at] = LinkState::new(base);
        }
        network.described = network.conditions.len();
        network.apply(std::iter::empty());
        network
    }

    /// An endpoint's number.
    #[inline]
    pub(crate) fn endpoint(&self, endpoint: Endpoint) -> usize {
        match endpoint {
            Endpoint::Node(node) => node.index(),
            Endpoint::Client(client) => self.nodes + client.index(),
        }
    }

    /// A link's place, if one of its ends is a node.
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
        let at = self.index(from, to).expect("clients talk to nodes");
        &self.conditions[self.links[at].condition as usize]
    }

    /// All nodes, those first to which a client's messages take the least time, as the links are described.
    pub(crate) fn near(&self, client: ClientId) -> Vec<NodeId> {
        let from = self.endpoint(Endpoint::Client(client));
        let mean = |node: &NodeId| {
            let at = self.index(from, node.index()).expect("clients talk to nodes");
            self.conditions[self.links[at].base as usize].link.latency.mean()
        };
        let mut near: Vec<NodeId> = (0..self.nodes).map(NodeId::from_index).collect();
        near.sort_by(|a, b| mean(a).total_cmp(&mean(b)));
        near
    }

    /// Sends a message now. The network may make a second one of it: [`duplicate`](Self::duplicate).
    #[inline]
    pub(crate) fn send(&mut self, now: VirtualTime, from: usize, to: usize) -> Transit {
        let at = self.index(from, to).expect("clients talk to nodes");
        let state = &mut self.links[at];
        let condition = &self.conditions[state.condition as usize];
        if !condition.is_plain {
            return self.send_by_chance(now, from, to, at);
        }
        let (latency, fate) = if let Distribution::Constant(latency) = condition.link.latency {
            (latency, Fate::in_block(state.random.skip()))
        } else {
            let streams = self.streams;
            let draws = state.random.take(|| streams.link(from, to));
            (condition.link.latency.sample([draws[2], draws[3]]), Fate::drawn(fate(draws[0])))
        };
        Transit { arrival: state.in_line(&condition.link, now + latency), fate }
    }

    /// Sends a message between nodes now, if there is little to it: the link only delays it, by a draw that is at hand.
    #[inline]
    pub(crate) fn send_quickly(&mut self, now: VirtualTime, from: NodeId, to: NodeId) -> Option<Transit> {
        let state = &mut self.links[from.index() * self.nodes + to.index()];
        let condition = &self.conditions[state.condition as usize];
        if !condition.is_plain {
            return None;
        }
        let (latency, fate) = match condition.link.latency {
            Distribution::Constant(latency) => (latency, Fate::in_block(state.random.skip())),
            ref uniform @ Distribution::Uniform { .. } => {
                let draws = state.random.take_made()?;
                (uniform.sample([draws[2], draws[3]]), Fate::drawn(fate(draws[0])))
            }
            _ => return None,
        };
        Some(Transit { arrival: state.in_line(&condition.link, now + latency), fate })
    }

    /// Sends a message over the link at `at`, which may lose it, double it or hold it back.
    #[inline(never)]
    fn send_by_chance(&mut self, now: VirtualTime, from: usize, to: usize, at: usize) -> Transit {
        let state = &mut self.links[at];
        let condition = &self.conditions[state.condition as usize];
        let link = &condition.link;
        let streams = self.streams;
        let draws = state.random.take(|| streams.link(from, to));
        let [chance, order, ..] = draws;
        // One sample of a latency for each of several delays, in this order: the message's own, its duplicate's, that of
        // being held back, and what faults add.
        let nth = |number| respun([draws[2], draws[3]], number);
        let (fate, twice) = (fate(chance), chance << 32);
        let mut slowed = VirtualDuration::ZERO;
        for (number, extra) in condition.extra.iter().enumerate() {
            slowed = slowed + extra.sample(nth(number + 3));
        }
        let mut latency = link.latency.sample(nth(0)) + slowed;
        let held_back = link.reorder.happens(order);
        if held_back {
            latency = latency + link.latency.sample(nth(2));
        }
        let arrival = if held_back { now + latency } else { state.in_line(link, now + latency) };
        let duplicate = link.duplicate.happens(twice).then(|| {
            // In line like any other message: neither before an earlier message nor after a later one.
            let late = state.in_line(link, now + link.latency.sample(nth(1)) + slowed);
            #[allow(clippy::cast_possible_truncation)] // any 32 of the bits
            Transit { arrival: late, fate: Fate::drawn(order as u32) }
        });
        let copy = |(number, &(likely, arrival)): (usize, &(Ratio, VirtualTime))| {
            let [chance, order] = respun([chance, order], number + 1);
            #[allow(clippy::cast_possible_truncation)] // any 32 of the bits
            likely.happens(chance).then_some(Transit { arrival, fate: Fate::drawn(order as u32) })
        };
        self.duplicate = duplicate.or_else(|| condition.copies.iter().enumerate().find_map(copy));
        Transit { arrival, fate: Fate::drawn(fate) }
    }

    /// True if a message that arrives now is certainly not lost on its way.
    #[inline]
    pub(crate) fn is_safe(&self, from: Endpoint, to: Endpoint) -> bool {
        self.is_safe || self.condition(self.endpoint(from), self.endpoint(to)).is_safe
    }

    /// True if the link is cut now.
    pub(crate) fn is_cut(&self, now: VirtualTime, from: usize, to: usize) -> bool {
        let condition = self.condition(from, to);
        condition.blocked || condition.flapping.iter().any(|flapping| flapping.is_down(now))
    }

    /// True if a message with this fate is lost on its way. Decided when it would arrive.
    pub(crate) fn drops(&self, from: usize, to: usize, fate: Fate) -> bool {
        let drop = self.condition(from, to).link.drop;
        !drop.is_zero() && drop.happens(u64::from(self.drawn(from, to, fate)) << 32)
    }

    fn drawn(&self, from: usize, to: usize, Fate(number): Fate) -> u32 {
        match number.checked_sub(Fate::IN_BLOCK) {
            Some(number) => fate(block(self.streams.link(from, to), number)[0]),
            None => u32::try_from(number).expect("a draw has 32 bits"),
        }
    }

    /// Sets every link to its description plus the faults in force.
    pub(crate) fn apply<'a>(&mut self, faults: impl Iterator<Item = &'a ScheduledFault>) {
        if self.conditions.len() > self.described {
            self.links.iter_mut().for_each(|link| link.condition = link.base);
            self.conditions.truncate(self.described);
        }
        for fault in faults {
            fault.fault.parts().iter().for_each(|part| self.apply_one(fault, part));
        }
        self.is_safe = self.conditions.iter().all(|condition| condition.is_safe);
    }

    fn apply_one(&mut self, scheduled: &ScheduledFault, fault: &Fault) {
        match fault {
            Fault::Partition { groups } => {
                for (number, group) in groups.iter().enumerate() {
                    for others in groups.iter().skip(number + 1) {
                        self.each(group, others, |link| link.blocked = true);
                        self.each(others, group, |link| link.blocked = true);
                    }
                }
            }
            Fault::Isolate { alone } => {
                let nodes = (0..self.nodes).map(|node| Endpoint::Node(NodeId::from_index(node)));
                let clients = self.nodes..self.endpoints;
                let clients = clients.map(|at| Endpoint::Client(ClientId::from_index(at - self.nodes)));
                let others: Vec<_> = nodes.chain(clients).filter(|other| !alone.contains(other)).collect();
                self.each(alone, &others, |link| link.blocked = true);
                self.each(&others, alone, |link| link.blocked = true);
            }
            Fault::Cut { from, to } => self.each(from, to, |link| link.blocked = true),
            Fault::Flapping { from, to, period, down } => {
                let flapping = Flapping { since: scheduled.at, period: *period, down: *down };
                self.each(from, to, |link| link.flapping.push(flapping));
            }
            Fault::Slow { from, to, extra } => self.each(from, to, |link| link.extra.push(extra.clone())),
            Fault::Lossy { from, to, drop } => {
                self.each(from, to, |on| on.link.drop = likelier(on.link.drop, *drop));
            }
            Fault::Duplicating { from, to, duplicate } => {
                let (from, to) = (only_nodes(from), only_nodes(to));
                self.each(&from, &to, |on| on.link.duplicate = likelier(on.link.duplicate, *duplicate));
            }
            Fault::DelayedDuplicates { from, to, duplicate } => {
                let Some(end) = scheduled.until else { return };
                let (from, to) = (only_nodes(from), only_nodes(to));
                self.each(&from, &to, |on| on.copies.push((*duplicate, end)));
            }
            Fault::Reordering { from, to, reorder } => {
                self.each(from, to, |on| on.link.reorder = likelier(on.link.reorder, *reorder));
            }
            // What else a fault does is carried out by `simulation/faults.rs`. Each kind is named, so that a new one is not passed over.
            Fault::SlowMessages { .. }
            | Fault::Narrow { .. }
            | Fault::Crash { .. }
            | Fault::CrashWriting { .. }
            | Fault::CrashSyncing { .. }
            | Fault::Pause { .. }
            | Fault::Busy { .. }
            | Fault::ClientCrash { .. }
            | Fault::SessionExpiry { .. }
            | Fault::ClockStep { .. }
            | Fault::ClockDrift { .. }
            | Fault::ClockFreeze { .. }
            | Fault::SlowDisk { .. }
            | Fault::LyingSync { .. }
            | Fault::DiskFull { .. }
            | Fault::FailingWrite { .. }
            | Fault::Rot { .. }
            | Fault::Together(_)
            | Fault::AtLeader(_)
            | Fault::Acknowledged { .. }
            | Fault::AtRandom { .. } => {}
        }
    }

    fn each(&mut self, from: &[Endpoint], to: &[Endpoint], mut change: impl FnMut(&mut Condition)) {
        for &sender in from {
            for &receiver in to {
                let (sender, receiver) = (self.endpoint(sender), self.endpoint(receiver));
                if sender != receiver
                    && let Some(at) = self.index(sender, receiver)
                {
                    let condition = self.own_condition(at);
                    change(condition);
                    condition.sum_up();
                }
            }
        }
    }

    /// The condition of a link, made its own if it shares the one that was described.
    fn own_condition(&mut self, at: usize) -> &mut Condition {
        let shared = self.links[at].condition as usize;
        if shared >= self.described {
            return &mut self.conditions[shared];
        }
        self.links[at].condition = u32::try_from(self.conditions.len()).expect("fewer than 2^32 links");
        self.conditions.push(self.conditions[shared].clone());
        self.conditions.last_mut().expect("one was added")
    }
}

impl LinkState {
    fn new(base: u32) -> Self {
        Self { base, condition: base, latest: VirtualTime::ZERO, random: Blocks::default() }
    }

    /// When a message arrives that could be there at this time: on a link that keeps order, not before those sent earlier.
    #[inline]
    fn in_line(&mut self, link: &Link, earliest: VirtualTime) -> VirtualTime {
        if !link.fifo {
            return earliest;
        }
        self.latest = self.latest.max(earliest);
        self.latest
    }
}

/// The part of a message's first draw that decides whether it is dropped; the other half decides on a duplicate.
fn fate(chance: u64) -> u32 {
    u32::try_from(chance >> 32).expect("half of the bits")
}

/// The nodes among these: links with clients never duplicate.
fn only_nodes(ends: &[Endpoint]) -> Vec<Endpoint> {
    ends.iter().copied().filter(|end| matches!(end, Endpoint::Node(_))).collect()
}

fn likelier(a: Ratio, b: Ratio) -> Ratio {
    if a.is_less_than(b) { b } else { a }
}
