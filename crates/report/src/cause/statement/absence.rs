//! Statements about the messages that should have brought an update to a node.

use anachron_trace::Loss;
use anachron_vocabulary::{OperationId, VirtualTime};

use super::Wording;
use super::faults::list_losses;
use crate::cause::chain::{Chain, Clause};
use crate::trace_index::{Message, Step};

pub(in crate::cause) enum Transit<'a> {
    /// Neither the first message with an update nor a later one had been handled by `until`.
    Undelivered {
        id: OperationId,
        first: &'a Message<'a>,
        holdup: Holdup,
        until: VirtualTime,
    },
    /// This message had the same update, and another sender.
    Relayed(&'a Message<'a>),
    LastAttempt(&'a Message<'a>),
    NotResent(VirtualTime),
    /// A leader logged an update in this step, and its replication delay held the update back.
    Delayed(OperationId, &'a Step<'a>),
    SteppedDown(&'a Step<'a>),
    /// This obstruction occurred after the call of an update.
    SinceCall(OperationId, Clause<'a>),
}

/// What became of the messages that carried an update to a node.
pub(in crate::cause) enum Holdup {
    Late(VirtualTime),
    InFlight,
    LostLater(Vec<Loss>),
    /// Some were lost, and one was waiting for the node to resume.
    Queued(Vec<Loss>),
    /// The only one was lost.
    Lost(Vec<Loss>),
    AllLost(Vec<Loss>),
    LostOrInFlight(Vec<Loss>),
}

impl Wording for Transit<'_> {
    fn say(&self, chain: &Chain<'_>) -> String {
        let phrases = &chain.phrases;
        match *self {
            Self::Undelivered { id, first, ref holdup, until } => {
                let (from, to) = (chain.sender(first), chain.receiver(first));
                let about = if chain.trace.has_payloads { "" } else { "a message about " };
                format!("{from} sent {about}{} to {to}, but {}", chain.mention(id), holdup.say(chain, until))
            }
            Self::Relayed(message) => format!("{} also sent it", chain.sender(message)),
            Self::LastAttempt(message) => {
                format!("the last was sent by {} at {}", chain.sender(message), phrases.time(message.sent))
            }
            Self::NotResent(until) => format!("it had not been sent again by {}", phrases.time(until)),
            Self::Delayed(id, step) => {
                let (leader, label) = (chain.actor(step), chain.mention(id));
                format!("{leader} had not yet sent {label} to any follower, because of its replication delay")
            }
            Self::SteppedDown(step) => {
                format!("{} stepped down at {}", chain.actor(step), phrases.time(step.at))
            }
            Self::SinceCall(id, ref obstruction) => {
                format!("since {} was called, {}", chain.mention(id), chain.text(obstruction))
            }
        }
    }
}

impl Holdup {
    fn say(&self, chain: &Chain<'_>, until: VirtualTime) -> String {
        let until = chain.phrases.time(until);
        // A custom strategy may send an update without saying so.
        let attempt = if chain.trace.trusts_summaries { "attempt" } else { "reported attempt" };
        match self {
            Self::Late(at) => format!("it did not arrive until {}", chain.phrases.time(*at)),
            Self::InFlight => format!("it was still in flight at {until}"),
            Self::LostLater(reasons) => {
                format!("it was in flight at {until}, and then lost ({})", list_losses(reasons))
            }
            Self::Queued(reasons) => {
                let reasons = list_losses(reasons);
                format!("it was lost at first ({reasons}), and a later attempt was still queued at {until}")
            }
            Self::Lost(reasons) => format!("the message was lost ({})", list_losses(reasons)),
            Self::AllLost(reasons) => {
                format!("every {attempt} up to {until} was lost ({})", list_losses(reasons))
            }
            Self::LostOrInFlight(reasons) => {
                format!("every {attempt} was lost ({}) or still in flight at {until}", list_losses(reasons))
            }
        }
    }
}
