//! Statements about how the execution of operations led to a result.

use anachron_vocabulary::{NodeId, OperationId};

use super::Wording;
use crate::cause::chain::Chain;
use crate::phrases::list;
use crate::trace_index::{Message, Step};

pub(in crate::cause) enum Execution<'a> {
    /// A node applied `late` in this step, after `early`.
    InOrder {
        early: OperationId,
        late: OperationId,
        step: &'a Step<'a>,
    },
    /// A node had executed an operation whose outcome is unknown.
    Unreported(NodeId, OperationId),
    /// The update that wrote the preceding result had not been acknowledged.
    Incomplete,
    FailedAfterReaching {
        id: OperationId,
        reply: &'a Message<'a>,
        nodes: Vec<NodeId>,
    },
    Duplicated {
        node: NodeId,
        id: OperationId,
        indices: Vec<u64>,
    },
    /// A client repeated a request that a node had accepted in this step.
    Retried(OperationId, &'a Step<'a>),
    /// A transaction's snapshot lacked an update, which may have had the same snapshot.
    Snapshot {
        node: NodeId,
        reader: OperationId,
        update: OperationId,
        is_same: bool,
    },
    /// A commit did not check a register that it had read and an update had changed.
    Unvalidated {
        update: OperationId,
        register: &'a str,
        checks_writes: bool,
    },
}

impl Wording for Execution<'_> {
    fn say(&self, chain: &Chain<'_>) -> String {
        let phrases = &chain.phrases;
        match *self {
            Self::InOrder { early, late, step } => {
                let (name, early, late) = (chain.actor(step), chain.mention(early), chain.mention(late));
                format!("{name} applied {early} first, and {late} only at {}", phrases.time(step.at))
            }
            Self::Unreported(node, id) => {
                let (name, label) = (chain.name(node), chain.mention(id));
                format!("{name} had already executed {label}, whose client got no result")
            }
            Self::Incomplete => "that update had not completed".to_owned(),
            Self::FailedAfterReaching { id, reply, ref nodes } => {
                let (name, label, nodes) = (chain.sender(reply), chain.mention(id), phrases.nodes(nodes));
                format!("{name} reported that {label} had failed, although it had reached {nodes}")
            }
            Self::Duplicated { node, id, ref indices } => {
                let (name, label) = (chain.name(node), chain.mention(id));
                let indices = list(&indices.iter().map(ToString::to_string).collect::<Vec<_>>());
                format!("{name} logged {label} again, and committed it at indices {indices}")
            }
            Self::Retried(id, receipt) => {
                let client = phrases.client(chain.trace.history.record(id).client);
                let (name, label) = (chain.actor(receipt), chain.mention(id));
                format!("{client} retried {label}, which {name} had already received")
            }
            Self::Snapshot { node, reader, update, is_same } => {
                let snapshot = if is_same { "the same snapshot as" } else { "a snapshot without" };
                let (reader, update) = (chain.mention(reader), chain.mention(update));
                format!("{} gave {reader} {snapshot} {update}", chain.name(node))
            }
            Self::Unvalidated { update, register, checks_writes } => {
                let checked = if checks_writes { "only the keys that it wrote" } else { "nothing" };
                let (label, register) = (chain.mention(update), phrases.shorten(register));
                format!("{label} had changed {register} since the snapshot, but the commit checked {checked}")
            }
        }
    }
}
