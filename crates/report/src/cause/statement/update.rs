//! Statements about what nodes did with an update that they had, and why a read did not find it there.

use anachron_node::Property;
use anachron_vocabulary::{NodeId, OperationId, Value, VirtualTime};

use super::Wording;
use crate::cause::chain::Chain;
use crate::trace_index::{Message, Step};

pub(in crate::cause) enum Handling<'a> {
    /// A step removed an update from an index. A failover did so only after the violation.
    Truncated {
        id: OperationId,
        step: &'a Step<'a>,
        index: u64,
        is_failover: bool,
    },
    /// An update arrived in a step, and was neither logged nor stored by `until`.
    Unstored {
        id: OperationId,
        step: &'a Step<'a>,
        outcome: Receipt,
        until: VirtualTime,
    },
    Removed {
        id: OperationId,
        step: &'a Step<'a>,
        is_tombstone: bool,
    },
    Overwrote {
        id: OperationId,
        step: &'a Step<'a>,
        value: &'a Value,
        writer: Option<OperationId>,
    },
    /// A step applied an update that its node had removed from the log.
    Reapplied(OperationId, &'a Step<'a>),
    CommitUnannounced(NodeId),
    NotWrittenBack {
        update: OperationId,
        read: OperationId,
        lacking: Vec<NodeId>,
    },
    NoHolderConsulted {
        update: OperationId,
        read: OperationId,
    },
    /// A node that had the update sent this message before the read's response.
    HolderAnswered {
        update: OperationId,
        read: OperationId,
        answer: &'a Message<'a>,
    },
    /// No answer to this request arrived before the read's response.
    Unanswered(&'a Message<'a>),
}

/// What a node did with an update that it did not store.
#[derive(Clone, Copy)]
pub(in crate::cause) enum Receipt {
    /// The message names the update, and may not have carried it.
    Mentioned,
    Hinted,
    HeldBack,
    /// The node has stated that the message is from an earlier term.
    Outdated,
    /// The node has stated that the message does not continue its log.
    Mismatched,
    Unapplied,
    Unshown,
}

impl Wording for Handling<'_> {
    fn say(&self, chain: &Chain<'_>) -> String {
        match *self {
            Self::Truncated { id, step, index, is_failover } => {
                let prefix = if is_failover {
                    "in addition to this violation, a failover undid the update: "
                } else {
                    ""
                };
                format!("{prefix}{}", chain.truncation(id, step, index))
            }
            Self::Unstored { id, step, outcome, until } => chain.receipt(id, step, outcome, until),
            Self::Removed { id, step, is_tombstone } => {
                let what = if is_tombstone { "purged the tombstone" } else { "removed the value" };
                format!("{} {what} of {}", chain.actor(step), chain.mention(id))
            }
            Self::Overwrote { id, step, value, writer } => {
                let new = match writer {
                    Some(writer) => chain.mention(writer),
                    None => format!("the value {}", chain.value(value)),
                };
                format!("{} overwrote {} with {new}", chain.actor(step), chain.mention(id))
            }
            Self::Reapplied(id, step) => {
                let (name, label) = (chain.actor(step), chain.mention(id));
                format!("{name} had removed {label} from its log, but reapplied it on top of the new entries")
            }
            Self::CommitUnannounced(node) => {
                format!("no message had announced the commit to {} yet", chain.name(node))
            }
            Self::NotWrittenBack { update, read, ref lacking } => {
                let (read, update) = (chain.mention(read), chain.mention(update));
                format!("{read} did not first write {update} back to {}", chain.phrases.nodes(lacking))
            }
            Self::NoHolderConsulted { update, read } => {
                format!("{} consulted no node that had {}", chain.mention(read), chain.mention(update))
            }
            Self::HolderAnswered { update, read, answer } => format!(
                "{} received {} from {}, which had {}, before it answered {}",
                chain.receiver(answer),
                chain.phrases.quoted(&answer.summary.kind),
                chain.sender(answer),
                chain.mention(update),
                chain.mention(read)
            ),
            Self::Unanswered(request) => format!("{} did not answer in time", chain.receiver(request)),
        }
    }
}

impl Chain<'_> {
    fn truncation(&self, id: OperationId, step: &Step<'_>, index: u64) -> String {
        // The entry that is decided for an index may replace a proposal that was never in the log.
        let mut changes = step.changes.iter();
        let was_logged =
            changes.any(|&(property, before, _)| property == Property::Entry(index) && before.is_some());
        let place = if was_logged { "log" } else { "accepted proposals" };
        let (name, label) = (self.actor(step), self.mention(id));
        format!("{name} removed {label} from index {index} of its {place}{}", self.trigger(step))
    }

    fn receipt(&self, id: OperationId, step: &Step<'_>, outcome: Receipt, until: VirtualTime) -> String {
        let (name, label, until) = (self.actor(step), self.mention(id), self.phrases.time(until));
        let outcome = match outcome {
            Receipt::Mentioned => {
                return format!(
                    "{name} received a message about {label}, but had not shown its value by {until}"
                );
            }
            Receipt::Outdated => {
                return format!("{name} rejected {label}, because its message was from an older term");
            }
            Receipt::Mismatched => {
                return format!("{name} rejected {label}, because its log lacked an earlier entry");
            }
            Receipt::Hinted => "kept it only as a hint for another node".to_owned(),
            Receipt::HeldBack => "held it back until the updates before it had arrived".to_owned(),
            Receipt::Unapplied => format!("had not applied it by {until}"),
            Receipt::Unshown => format!("had not shown it in its state by {until}"),
        };
        format!("{name} received {label} but {outcome}")
    }
}
