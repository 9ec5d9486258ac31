//! Statements about a decisive step. Each is a whole sentence in the present tense.

use anachron_history::Record;
use anachron_node::Version;
use anachron_vocabulary::NodeId;

use super::Wording;
use super::ranking::Contest;
use crate::cause::chain::Chain;
use crate::phrases::list;
use crate::trace_index::{Message, Step};

pub(in crate::cause) enum Decision<'a> {
    /// A step gave up an update. `was_last` says that no running node has it afterwards.
    Discards {
        step: &'a Step<'a>,
        record: &'a Record,
        reason: Discard<'a>,
        is_acknowledged: bool,
        was_last: bool,
    },
    /// The protocol itself states the reason.
    RefusesVote {
        step: &'a Step<'a>,
        candidate: NodeId,
        reason: String,
    },
    ReadsUnderLease(&'a Step<'a>),
    /// A step found that a time to live of this many nanoseconds had passed.
    ExpiresLease(&'a Step<'a>, u64),
    KeepsSiblings(&'a Step<'a>, &'a [Version]),
    AcceptsLateWrite(&'a Message<'a>),
    RejectsLateWrite {
        message: &'a Message<'a>,
        token: i64,
        highest: i64,
    },
}

/// The reason why a node gave up an update.
#[derive(Clone, Copy)]
pub(in crate::cause) enum Discard<'a> {
    /// The node truncated its log.
    Truncated,
    Restarted,
    /// The node restarted, and a crash had lost every record that may have held the update.
    NotOnDisk,
    Outranked(Contest<'a>),
}

impl Wording for Decision<'_> {
    fn say(&self, chain: &Chain<'_>) -> String {
        match *self {
            Self::Discards { step, record, reason, is_acknowledged, was_last } => format!(
                "{} discards {}“{}”{}.{}",
                chain.actor(step),
                if is_acknowledged { "the acknowledged " } else { "" },
                chain.phrases.request_label(record),
                reason.say(chain, step),
                if is_acknowledged && was_last { " No running node has it now." } else { "" },
            ),
            Self::RefusesVote { step, candidate, ref reason } => {
                let (name, candidate) = (chain.actor(step), chain.name(candidate));
                format!("{name} refuses to vote for {candidate}, because {}.", chain.phrases.text(reason))
            }
            Self::ReadsUnderLease(step) => {
                let name = chain.actor(step);
                format!("{name} reads without asking other nodes, because by its clock it has a lease.")
            }
            Self::ExpiresLease(step, ttl) => format!(
                "{} considers the lease of {} expired, by its own clock.",
                chain.actor(step),
                chain.duration(ttl)
            ),
            Self::KeepsSiblings(step, siblings) => {
                let values = list(&siblings.iter().map(|version| chain.version(version)).collect::<Vec<_>>());
                format!("{} keeps {values} as siblings.", chain.actor(step))
            }
            Self::AcceptsLateWrite(message) => {
                let (name, worker) = (chain.receiver(message), chain.sender(message));
                format!("{name} accepts a write from {worker}, although {worker}'s lease has expired.")
            }
            Self::RejectsLateWrite { message, token, highest } => {
                let (name, worker) = (chain.receiver(message), chain.sender(message));
                format!(
                    "{name} rejects the write from {worker}, whose token {token} is lower than {highest}."
                )
            }
        }
    }
}

impl Discard<'_> {
    fn say(self, chain: &Chain<'_>, step: &Step<'_>) -> String {
        match self {
            Self::Truncated => chain.trigger(step),
            Self::Restarted => " as it restarts".to_owned(),
            Self::NotOnDisk => " as it restarts, because it was not on its disk".to_owned(),
            Self::Outranked(contest) => format!(" in favour of {}", chain.winner(contest)),
        }
    }
}
