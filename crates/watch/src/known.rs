//! What the watch knows of the cluster, and what it sees next.
//!
//! Something is seen, held against the invariants with what was known before, and only then [learnt](Known::learn).

use std::collections::BTreeMap;

use anachron_node::{AuditedBallot, Claim};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Key, NodeId};

use super::known_log::{KnownLog, LoggedEntry};

/// Something that happened at a node.
#[derive(Clone, Copy, Debug)]
pub(super) enum Seen<'a> {
    /// A node takes an office that one node has in a term.
    Leads { node: NodeId, role: &'static str, term: u64 },
    /// A message left that commits its sender to something.
    Said { node: NodeId, claim: &'a Claim },
    /// An entry came into a node's log.
    Logged { node: NodeId, place: u64, entry: &'a LoggedEntry },
    /// A node has dropped every entry behind a place.
    Dropped { node: NodeId, keep: u64 },
    /// The configuration that a node goes by, after its log has changed.
    Configured { node: NodeId, in_force: &'a [Vec<NodeId>] },
    /// A leader takes another's log for the same as its own up to a place.
    Matched { leader: NodeId, follower: NodeId, place: u64 },
    /// A node knows its log to be committed further than before.
    Committed { node: NodeId, place: u64 },
    /// A node shows a lower commit point than before, though it did not crash.
    WentBack { node: NodeId, before: u64, commit: u64 },
    /// A node has applied so many changes; the digest is over all of them.
    Applied { node: NodeId, changes: u64, digest: u64 },
    /// A node would answer a read by its lease.
    ReadsAlone { node: NodeId, term: u64 },
}

/// What something that is seen is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Topic {
    Leads,
    Said,
    Logged,
    Dropped,
    Configured,
    Matched,
    Committed,
    WentBack,
    Applied,
    ReadsAlone,
}

impl Topic {
    pub(super) const COUNT: usize = Self::ReadsAlone as usize + 1;
}

impl Seen<'_> {
    pub(super) fn topic(&self) -> Topic {
        match self {
            Self::Leads { .. } => Topic::Leads,
            Self::Said { .. } => Topic::Said,
            Self::Logged { .. } => Topic::Logged,
            Self::Dropped { .. } => Topic::Dropped,
            Self::Configured { .. } => Topic::Configured,
            Self::Matched { .. } => Topic::Matched,
            Self::Committed { .. } => Topic::Committed,
            Self::WentBack { .. } => Topic::WentBack,
            Self::Applied { .. } => Topic::Applied,
            Self::ReadsAlone { .. } => Topic::ReadsAlone,
        }
    }
}

/// One node.
#[derive(Clone, Debug, Default)]
pub(super) struct KnownNode {
    pub(super) term: u64,
    /// True while it has an office in its term.
    pub(super) leads: bool,
    /// The commit point that it shows.
    pub(super) commit: u64,
    pub(super) log: KnownLog,
    /// How far its log is committed.
    pub(super) committed: u64,
    /// If it leads: up to where it takes each other log for the same as its own.
    pub(super) matched: Vec<u64>,
    /// A digest of that.
    pub(super) matched_digest: u64,
    /// The highest ballot that it has promised or accepted anything in.
    pub(super) ballot: Option<AuditedBallot>,
    /// The furthest place up to which it has said to hold a leader's log, by the leader's term.
    pub(super) held: SortedMap<u64, u64>,
}

/// The last entry that is known to be committed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Decided {
    pub(super) place: u64,
    pub(super) term: u64,
    /// The term of the leader that committed it.
    pub(super) in_term: u64,
}

/// The cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Known {
    names: Vec<String>,
    nodes: Vec<KnownNode>,
    /// Who has held an office in a term.
    pub(super) offices: SortedMap<(&'static str, u64), NodeId>,
    /// Who led the latest term that anyone has led.
    pub(super) latest: Option<(u64, NodeId)>,
    pub(super) votes: SortedMap<(NodeId, u64), NodeId>,
    /// Each entry by place and term, and a node that had it.
    pub(super) entries: SortedMap<(u64, u64), (LoggedEntry, NodeId)>,
    pub(super) decided: Option<Decided>,
    /// The digest of so many changes, and who was first to have applied them.
    pub(super) applied: SortedMap<u64, (u64, NodeId)>,
    /// Who has promised a ballot.
    pub(super) promised: SortedMap<AuditedBallot, Vec<NodeId>>,
    /// What was proposed for a place in a ballot.
    pub(super) proposed: SortedMap<(u64, AuditedBallot), u64>,
    /// Who has accepted that, the proposer included.
    pub(super) accepted: SortedMap<(u64, AuditedBallot), Vec<NodeId>>,
    pub(super) chosen: SortedMap<u64, u64>,
    /// How far a log is committed by what its leaders say.
    pub(super) said_committed: u64,
    /// What goes by each name, by its digest, and who said so first.
    pub(super) named: BTreeMap<u64, (u64, NodeId)>,
    /// The greatest token that was let in with each object.
    pub(super) fences: SortedMap<Key, i64>,
    /// Who worked under a lock with this token.
    pub(super) tokens: SortedMap<(Key, i64), (NodeId, ClientId)>,
}

impl Known {
    pub(super) fn new(names: Vec<String>) -> Self {
        Self { names, ..Self::default() }
    }

    /// What a node is called.
    pub(super) fn name(&self, node: NodeId) -> String {
        self.names.get(node.index()).cloned().unwrap_or_else(|| node.to_string())
    }

    pub(super) fn names(&self, nodes: &[NodeId]) -> String {
        nodes.iter().map(|&node| self.name(node)).collect::<Vec<_>>().join(" ")
    }

    pub(super) fn node(&self, node: NodeId) -> &KnownNode {
        static NEVER_SEEN: KnownNode = KnownNode::never_seen();
        self.nodes.get(node.index()).unwrap_or(&NEVER_SEEN)
    }

    #[inline]
    pub(super) fn node_mut(&mut self, node: NodeId) -> &mut KnownNode {
        if node.index() < self.nodes.len() { &mut self.nodes[node.index()] } else { self.new_node(node) }
    }

    #[cold]
    #[inline(never)]
    fn new_node(&mut self, node: NodeId) -> &mut KnownNode {
        self.nodes.resize_with(node.index() + 1, KnownNode::default);
        &mut self.nodes[node.index()]
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = (NodeId, &KnownNode)> {
        self.nodes.iter().enumerate().map(|(number, node)| (NodeId::from_index(number), node))
    }

    /// Takes in what was seen.
    #[inline(always)]
    #[allow(clippy::inline_always)] // each caller sees one kind of thing, and needs one arm
    pub(super) fn learn(&mut self, seen: Seen<'_>) {
        match seen {
            Seen::Leads { node, role, term } => {
                self.offices.entry((role, term)).or_insert(node);
                if self.latest.is_none_or(|(latest, _)| latest < term) {
                    self.latest = Some((term, node));
                }
            }
            Seen::Said { node, claim } => self.learn_claim(node, claim),
            Seen::Logged { node, place, entry } => {
                self.entries.entry((place, entry.term)).or_insert_with(|| (entry.clone(), node));
            }
            Seen::Committed { node, place } => {
                let node = self.node(node);
                if self.decided.is_none_or(|decided| decided.place < place)
                    && let Some(term) = node.log.term(place)
                {
                    self.decided = Some(Decided { place, term, in_term: node.term });
                }
            }
            Seen::Applied { node, changes, digest } => {
                self.applied.entry(changes).or_insert((digest, node));
            }
            Seen::Dropped { .. }
            | Seen::Configured { .. }
            | Seen::Matched { .. }
            | Seen::WentBack { .. }
            | Seen::ReadsAlone { .. } => {}
        }
    }

    fn learn_claim(&mut self, node: NodeId, claim: &Claim) {
        match *claim {
            Claim::Stands { term } => {
                self.votes.entry((node, term)).or_insert(node);
            }
            Claim::Votes { term, candidate } => {
                self.votes.entry((node, term)).or_insert(candidate);
            }
            Claim::Promises { ballot } => {
                let promised = self.promised.entry(ballot).or_default();
                if !promised.contains(&node) {
                    promised.push(node);
                }
                let highest = &mut self.node_mut(node).ballot;
                *highest = (*highest).max(Some(ballot));
            }
            Claim::Proposes { ballot, place, value, .. } => {
                self.proposed.entry((place, ballot)).or_insert(value);
                self.accept(node, (place, ballot));
            }
            Claim::Accepts { ballot, place } => {
                self.accept(node, (place, ballot));
                let highest = &mut self.node_mut(node).ballot;
                *highest = (*highest).max(Some(ballot));
            }
            Claim::Counts { .. } => {}
            Claim::Chosen { place, value, .. } => {
                self.chosen.entry(place).or_insert(value);
            }
            Claim::Holds { term, up_to } => {
                let held = self.node_mut(node).held.entry(term).or_default();
                *held = up_to.max(*held);
            }
            Claim::Commits { up_to, .. } => self.said_committed = self.said_committed.max(up_to),
            Claim::Names { name, what } => {
                self.named.entry(name).or_insert((what, node));
            }
            Claim::Admits { key, token } => {
                let highest = self.fences.entry(key).or_insert(token);
                *highest = token.max(*highest);
            }
            Claim::Locks { lock, token, client } => {
                self.tokens.entry((lock, token)).or_insert((node, client));
            }
        }
    }

    fn accept(&mut self, node: NodeId, what: (u64, AuditedBallot)) {
        let acceptors = self.accepted.entry(what).or_default();
        if !acceptors.contains(&node) {
            acceptors.push(node);
        }
    }
}

impl KnownNode {
    const fn never_seen() -> Self {
        Self {
            term: 0,
            leads: false,
            commit: 0,
            log: KnownLog::new(),
            committed: 0,
            matched: Vec::new(),
            matched_digest: 0,
            ballot: None,
            held: SortedMap::new(),
        }
    }

    /// Forgets what a crash takes from a node's memory. What is on its disk stays.
    pub(super) fn crash(&mut self) {
        (self.leads, self.commit, self.committed) = (false, 0, 0);
        self.forget_matches();
        self.log.is_uncertain = true;
    }

    /// A new office begins: how far other logs match, its holder finds out anew.
    pub(super) fn forget_matches(&mut self) {
        self.matched.clear();
        self.matched_digest = 0;
    }
}
