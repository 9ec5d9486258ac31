//! The messages of Multi-Paxos. In "Paxos Made Moderately Complex" (section 3), `Prepare` and `Promise` are
//! p1a and p1b, and `Accept` and `Accepted` are p2a and p2b.

use std::fmt;
use std::sync::Arc;

use anachron_node::{Datum, Property, Summary};

use super::{Ballot, Command, Slot};

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Message {
    /// A candidate's request for a promise that covers all slots.
    Prepare {
        /// The candidate's ballot.
        ballot: Ballot,
        /// The first slot that the candidate does not know to be chosen. Earlier slots need not be reported.
        from: Slot,
    },
    /// A promise to reject all lower ballots.
    Promise {
        /// The ballot promised.
        ballot: Ballot,
        /// The last accepted value for each requested slot that is not known to be chosen.
        accepted: Arc<[Vote]>,
        /// The values that the acceptor knows to be chosen for the requested slots.
        chosen: Arc<[Chosen]>,
    },
    /// A leader's proposal of a value for a slot.
    Accept {
        /// The leader's ballot.
        ballot: Ballot,
        /// The slot.
        slot: Slot,
        /// The value.
        command: Command,
    },
    /// The response to `Accept`: the proposal has been accepted.
    Accepted {
        /// The ballot.
        ballot: Ballot,
        /// The slot.
        slot: Slot,
    },
    /// A rejection: the sender has promised a higher ballot than the receiver's.
    Preempted {
        /// The ballot promised.
        ballot: Ballot,
    },
    /// Announces a chosen value.
    Decision(Chosen),
    /// A pre-vote request from a node that has lost contact with the leader.
    RequestPreVote {
        /// The ballot that the sender would use in phase 1. No node has promised it yet.
        ballot: Ballot,
    },
    /// The response to `RequestPreVote`.
    PreVote {
        /// The ballot from the request.
        ballot: Ballot,
        /// Whether the sender has also lost contact with the leader.
        granted: bool,
    },
    /// A leader's periodic heartbeat.
    Heartbeat {
        /// The leader's ballot.
        ballot: Ballot,
        /// The last slot of the prefix that the leader knows to be chosen.
        chosen: Slot,
    },
    /// A follower's response to `Heartbeat`, sent only if `check_quorum` is enabled.
    Following {
        /// The leader's ballot.
        ballot: Ballot,
    },
    /// A request for missing decisions.
    Missing {
        /// The first slot that the sender is missing.
        from: Slot,
    },
    /// The response to `Missing`.
    Decisions {
        /// The decisions, limited by `decisions_per_message`.
        chosen: Arc<[Chosen]>,
        /// The last slot of the prefix that the sender knows to be chosen.
        up_to: Slot,
    },
}

impl Message {
    /// Returns a summary for traces.
    pub(super) fn summary(&self) -> Summary {
        let summary = Summary::from_debug(self);
        let ballot_property = |ballot: &Ballot| (Property::Term, ballot.to_clock());
        let entries = |chosen: &[Chosen]| -> Vec<(u64, Datum)> {
            chosen.iter().map(|Chosen { slot, command }| (slot.0, command.to_datum(0))).collect()
        };
        let (property, summary) = match self {
            Self::Prepare { ballot, from } => (ballot_property(ballot), summary.with("from slot", from.0)),
            Self::Promise { ballot, accepted, chosen } => {
                let summary = accepted.iter().fold(summary.entries(entries(chosen)), |summary, vote| {
                    let accepted = Property::Accepted(vote.slot.0);
                    summary.with(accepted, vote.command.to_datum(vote.ballot.round))
                });
                (ballot_property(ballot), summary)
            }
            Self::Accept { ballot, slot, command } => {
                (ballot_property(ballot), summary.entries([(slot.0, command.to_datum(ballot.round))]))
            }
            Self::Accepted { ballot, slot } => (ballot_property(ballot), summary.with("slot", slot.0)),
            Self::PreVote { ballot, granted } => (ballot_property(ballot), summary.with("granted", *granted)),
            Self::Preempted { ballot } | Self::RequestPreVote { ballot } | Self::Following { ballot } => {
                (ballot_property(ballot), summary)
            }
            Self::Heartbeat { ballot, chosen } => {
                (ballot_property(ballot), summary.with(Property::Committed, chosen.0))
            }
            Self::Decision(chosen) => return summary.entries(entries(std::slice::from_ref(chosen))),
            Self::Decisions { chosen, .. } => return summary.entries(entries(chosen)),
            Self::Missing { from } => return summary.with("from slot", from.0),
        };
        summary.with(property.0, property.1)
    }
}

/// A value accepted for a slot in a ballot.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Vote {
    /// The slot.
    pub slot: Slot,
    /// The ballot.
    pub ballot: Ballot,
    /// The value.
    pub command: Command,
}

/// A value chosen for a slot.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Chosen {
    /// The slot.
    pub slot: Slot,
    /// The value.
    pub command: Command,
}

impl fmt::Debug for Vote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {:?} in {}", self.slot, self.command, self.ballot)
    }
}

impl fmt::Debug for Chosen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {:?}", self.slot, self.command)
    }
}

/// Formats as one compact line for traces.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prepare { ballot, from } => write!(f, "Prepare({ballot}, from slot {from})"),
            Self::Promise { ballot, accepted, chosen } => {
                write!(f, "Promise({ballot}")?;
                if !accepted.is_empty() {
                    write!(f, ", accepted {accepted:?}")?;
                }
                if !chosen.is_empty() {
                    write!(f, ", chosen {chosen:?}")?;
                }
                f.write_str(")")
            }
            Self::Accept { ballot, slot, command } => write!(f, "Accept({ballot}, {slot}: {command:?})"),
            Self::Accepted { ballot, slot } => write!(f, "Accepted({ballot}, slot {slot})"),
            Self::Preempted { ballot } => write!(f, "Preempted(by {ballot})"),
            Self::Decision(chosen) => write!(f, "Decision({chosen:?})"),
            Self::Heartbeat { ballot, chosen } => write!(f, "Heartbeat({ballot}, chosen up to {chosen})"),
            Self::RequestPreVote { ballot } => write!(f, "RequestPreVote({ballot})"),
            Self::PreVote { ballot, granted } => {
                write!(f, "PreVote({ballot}, {})", if *granted { "granted" } else { "denied" })
            }
            Self::Following { ballot } => write!(f, "Following({ballot})"),
            Self::Missing { from } => write!(f, "Missing(from slot {from})"),
            Self::Decisions { chosen, up_to } => write!(f, "Decisions({chosen:?}, chosen up to {up_to})"),
        }
    }
}
