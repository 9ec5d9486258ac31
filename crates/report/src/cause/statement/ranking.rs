//! Statements about the clocks of versions, and about which version prevailed.

use std::cmp::Ordering;

use anachron_node::Version;
use anachron_vocabulary::{NodeId, OperationId};

use super::Wording;
use crate::cause::chain::Chain;
use crate::describe;
use crate::phrases::{clock_noun, is_vector};
use crate::trace_index::{Message, Stamp, compare, is_tie};

/// Two versions that met at a node.
#[derive(Clone, Copy)]
pub(in crate::cause) struct Contest<'a> {
    pub(in crate::cause) node: NodeId,
    pub(in crate::cause) loser: &'a Version,
    pub(in crate::cause) winner: &'a Version,
}

pub(in crate::cause) enum Ranking<'a> {
    Kept(Contest<'a>),
    Replaced(Contest<'a>),
    Chose(Contest<'a>),
    Combined(Contest<'a>),
    /// The versions of the preceding choice are concurrent.
    HidSibling,
    /// This message was the first to bring an update to a consulted copy.
    LateArrival(OperationId, &'a Message<'a>),
    StoredOlder(&'a Version, &'a Message<'a>),
    Stamped(Stamp<'a>),
    /// A fault delayed this request.
    HeldUp(&'a Message<'a>),
    /// The wall clock that issued a timestamp was this many nanoseconds ahead.
    Skewed(Stamp<'a>, i64),
    /// The node that issued the later clock did not have the earlier update.
    Lacked {
        earlier: Stamp<'a>,
        later: Stamp<'a>,
    },
    /// The node had the earlier update, but the later clock does not supersede it.
    Ignored {
        earlier: Stamp<'a>,
        later: Stamp<'a>,
    },
}

impl Wording for Ranking<'_> {
    fn say(&self, chain: &Chain<'_>) -> String {
        match *self {
            Self::Kept(contest) => contest.say(chain, "received", "but kept"),
            Self::Replaced(contest) => contest.say(chain, "replaced", "with"),
            Self::Chose(contest) => contest.say(chain, "found", "but chose"),
            Self::Combined(contest) => contest.say(chain, "combined", "with its sibling"),
            Self::HidSibling => {
                "the read returned only one of the siblings, though neither supersedes the other".to_owned()
            }
            Self::LateArrival(id, message) => {
                let (name, sender) = (chain.receiver(message), chain.sender(message));
                format!("{name} received {} only now, from {sender}", chain.mention(id))
            }
            Self::StoredOlder(old, message) => {
                let (name, sender) = (chain.receiver(message), chain.sender(message));
                format!("{name} stored the older value {} from {sender}", chain.version(old))
            }
            Self::Stamped(Stamp { update, version, node, .. }) => {
                let (name, label) = (chain.name(node), chain.mention(update));
                format!("{name} gave {label} the {} {}", clock_noun(&version.clock), chain.clock(version))
            }
            Self::HeldUp(request) => {
                format!("the request had been held up since {}", chain.phrases.time(request.sent))
            }
            Self::Skewed(stamp, skew) => {
                let word = if skew > 0 { "ahead" } else { "behind" };
                format!(
                    "{}'s clock was {} {word}",
                    chain.name(stamp.node),
                    chain.duration(skew.unsigned_abs())
                )
            }
            Self::Lacked { earlier, later } => {
                format!("{} did not have {}", chain.name(later.node), chain.mention(earlier.update))
            }
            Self::Ignored { earlier, later } => {
                let (name, label) = (chain.name(later.node), chain.mention(earlier.update));
                if is_vector(&later.version.clock) {
                    format!("{name} had received {label}, but it was not in this write's causal context")
                } else {
                    format!("{name} had received {label}, but its clock had not advanced past it")
                }
            }
        }
    }
}

impl Contest<'_> {
    fn say(self, chain: &Chain<'_>, verb: &str, link: &str) -> String {
        let (name, loser) = (chain.name(self.node), chain.version(self.loser));
        format!("{name} {verb} {loser} {link} {}", chain.winner(self))
    }
}

impl Chain<'_> {
    fn clock(&self, version: &Version) -> String {
        if !self.trace.script_steps.is_empty() {
            return self.phrases.reading(&version.clock);
        }
        self.phrases.text(&describe::clock(&version.clock, &self.trace.names()))
    }

    pub(super) fn version(&self, version: &Version) -> String {
        version.value.as_ref().map_or_else(|| "a tombstone".to_owned(), |value| self.value(value))
    }

    /// Compares the winner with the loser: `1, whose timestamp (1, n3) is greater than (1, n1)`.
    pub(super) fn winner(&self, Contest { winner: version, loser: other, .. }: Contest<'_>) -> String {
        let relation = match compare(&version.clock, &other.clock) {
            Some(Ordering::Greater) if is_vector(&version.clock) => "dominates",
            Some(Ordering::Greater) => "is greater than",
            Some(Ordering::Equal) => "equals",
            Some(Ordering::Less) if is_tie(&version.clock, &other.clock) => "ties with",
            Some(Ordering::Less) => "is less than",
            None => "is concurrent with",
        };
        let tiebreak = match version.clock.cmp(&other.clock) {
            Ordering::Greater if is_tie(&version.clock, &other.clock) => " by node ID",
            Ordering::Less if is_tie(&version.clock, &other.clock) => " but for node ID",
            _ => "",
        };
        format!(
            "{}, whose {} {} {relation} {}{tiebreak}",
            self.version(version),
            clock_noun(&version.clock),
            self.clock(version),
            self.clock(other)
        )
    }
}
