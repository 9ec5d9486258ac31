//! Statements about elections, and about what a leader relied on when it responded.

use anachron_node::{Datum, Entry, Property};
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::Wording;
use super::names::role_noun;
use crate::cause::Detail;
use crate::cause::chain::Chain;
use crate::trace_index::{Message, RoleChange, Status};

pub(in crate::cause) enum Leadership<'a> {
    /// A node became leader, although it lacked the update `missing`.
    Elected {
        leader: &'a RoleChange,
        is_promoted: bool,
        voters: Vec<NodeId>,
        missing: Option<OperationId>,
    },
    Resumed(&'a RoleChange),
    /// A leader was still in an earlier term after another node's promotion.
    Uninformed(NodeId),
    /// This message was the last that a leader had sent.
    SilentSince(&'a Message<'a>),
    /// Another node had this status when a node in `own_term` responded.
    Rival {
        node: NodeId,
        status: Status,
        own_term: u64,
    },
    /// A leader acknowledged this entry of an earlier term.
    Inherited(&'a Entry),
    /// A node reported this in-sync set or configuration.
    Replicas(NodeId, Property, &'a Datum),
    /// A node served a read with `left` nanoseconds of its lease remaining.
    TrustedLease {
        node: NodeId,
        renewed: VirtualTime,
        left: u64,
    },
}

impl Wording for Leadership<'_> {
    fn say(&self, chain: &Chain<'_>) -> String {
        let phrases = &chain.phrases;
        match *self {
            Self::Elected {
                leader: &RoleChange { node, role, term, .. },
                is_promoted,
                ref voters,
                missing,
            } => {
                let mut parts = vec![if is_promoted {
                    format!("an operator promoted {} to {role}", chain.name(node))
                } else {
                    format!("{} became {role}", chain.name(node))
                }];
                if term > 0 && chain.detail == Detail::Full {
                    parts.push(format!(" in {}", phrases.term(term)));
                }
                if !voters.is_empty() {
                    parts.push(format!(" with the votes of {}", phrases.nodes(voters)));
                }
                parts.extend(missing.map(|id| format!(", although it lacked {}", chain.mention(id))));
                parts.concat()
            }
            Self::Resumed(leader) => {
                format!("{} restarted and resumed its role as {}", chain.name(leader.node), leader.role)
            }
            Self::Uninformed(node) => format!("{} did not learn of the promotion", chain.name(node)),
            Self::SilentSince(message) => {
                format!("{} had sent nothing since {}", chain.sender(message), phrases.time(message.sent))
            }
            Self::Rival { node, status, own_term } => {
                let adverb = if status.term > own_term { "already" } else { "also" };
                let (name, role) = (chain.name(node), role_noun(status.role));
                format!("{name} was {adverb} {role} in {}", phrases.term(status.term))
            }
            Self::Inherited(entry) => format!("its entry was from {}", phrases.term(entry.term)),
            Self::Replicas(node, property, datum) => {
                let noun = if property == Property::InSync { "in-sync set" } else { "configuration" };
                format!("{}'s {noun} was {}", chain.name(node), phrases.datum(datum))
            }
            Self::TrustedLease { node, renewed, left } => {
                let left = if left > u64::MAX / 4 {
                    "no end".to_owned()
                } else {
                    format!("{} left by its own clock", chain.duration(left))
                };
                format!(
                    "{} trusted its lease from {}, which had {left}",
                    chain.name(node),
                    phrases.time(renewed)
                )
            }
        }
    }
}
