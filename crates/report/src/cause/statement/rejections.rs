//! Statements about what the nodes did with the requests of a correct run.

use anachron_node::{Datum, Holder};
use anachron_vocabulary::{NodeId, OperationId, Value};

use super::Wording;
use crate::cause::chain::Chain;
use crate::text::format_value;
use crate::trace_index::{Message, Status};

pub(in crate::cause) enum Incident<'a> {
    Rejected {
        id: OperationId,
        reply: &'a Message<'a>,
        holder: Option<&'a Holder>,
    },
    /// A request carried `token`, and the resource had reported `seen`.
    StaleToken {
        id: OperationId,
        reply: &'a Message<'a>,
        token: &'a Datum,
        resource: NodeId,
        seen: &'a Datum,
    },
    ResponseLost(NodeId, OperationId),
    Unanswered(NodeId, OperationId),
    Responded(NodeId, OperationId, Status),
    /// A reply redirected a read, which `server` then served.
    Declined {
        id: OperationId,
        reply: &'a Message<'a>,
        server: NodeId,
    },
    /// A peer's answer carried the result of a read.
    Queried {
        id: OperationId,
        answer: &'a Message<'a>,
        result: &'a Value,
    },
    Discarded {
        node: NodeId,
        id: OperationId,
        index: u64,
    },
    /// A message overwrote an update that had been called later than its own.
    LateWrite {
        id: OperationId,
        message: &'a Message<'a>,
        newer: OperationId,
    },
}

impl Wording for Incident<'_> {
    fn say(&self, chain: &Chain<'_>) -> String {
        match *self {
            Self::Rejected { id, reply, holder } => {
                let holder = holder.map(|holder| chain.phrases.session(holder.client));
                let state = holder.map(|name| format!(" while {name} held the lock")).unwrap_or_default();
                format!("{} rejected {}{state}", chain.sender(reply), chain.operation(id))
            }
            Self::StaleToken { id, reply, token, resource, seen } => {
                let resource = chain.name(resource);
                let tokens =
                    format!("it carried token {token}, and {resource} had already seen token {seen}");
                format!(
                    "{} reported that {} was rejected; {tokens}",
                    chain.sender(reply),
                    chain.operation(id)
                )
            }
            Self::ResponseLost(node, id) => {
                format!("{}'s response to {} was lost", chain.name(node), chain.operation(id))
            }
            Self::Unanswered(node, id) => {
                format!("{} received {} but did not respond", chain.name(node), chain.operation(id))
            }
            Self::Responded(node, id, status) => {
                format!("{} responded to {}{}", chain.name(node), chain.mention(id), chain.role(status))
            }
            Self::Declined { id, reply, server } => {
                let (name, operation) = (chain.sender(reply), chain.operation(id));
                format!("{name} declined to serve {operation} locally; {} served it", chain.name(server))
            }
            Self::Queried { id, answer, result } => {
                let (name, peer, operation) =
                    (chain.receiver(answer), chain.sender(answer), chain.operation(id));
                let result = format_value(result, chain.input.style);
                format!("{name} queried other nodes before serving {operation}; {peer} returned {result}")
            }
            Self::Discarded { node, id, index } => format!(
                "{} discarded {} from its log at index {index}",
                chain.name(node),
                chain.operation(id)
            ),
            Self::LateWrite { id, message, newer } => {
                let (name, worker) = (chain.receiver(message), chain.sender(message));
                let (operation, newer) = (chain.operation(id), chain.mention(newer));
                format!("{name} applied {operation}, which arrived late from {worker}, and overwrote {newer}")
            }
        }
    }
}
