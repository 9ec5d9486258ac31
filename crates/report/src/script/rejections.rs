//! Finds the messages for which a node has stated a rejection.
//!
//! The node states which rule applies. The terms, indices and versions that illustrate it come from the message and the node's state.

use anachron_environment::script::StepAction;
use anachron_node::{Datum, Property, StepFact};
use anachron_sorted::SortedSet;
use anachron_vocabulary::NodeId;

use super::Interval;
use super::statement::{Rejection, RejectionReason};
use crate::phrases::{carried, carried_entries};
use crate::trace_index::{Message, Step};

/// The arrival of a message from another node.
#[derive(Clone, Copy)]
struct Arrival<'a> {
    message: &'a Message<'a>,
    receiver: NodeId,
    input: &'a Step<'a>,
    /// The index of the input in the trace.
    index: usize,
}

/// Returns the term, view or ballot of a message.
pub(super) fn term_of<'a>(message: &Message<'a>) -> Option<&'a Datum> {
    carried(message, Property::Term)
}

impl<'a> Interval<'a> {
    /// Names the term of a message: `term 2`, `view 2` or `ballot 2.n3`.
    pub(super) fn term(&self, term: &Datum) -> String {
        match term {
            Datum::Number(number) => self.phrases.term(*number),
            ballot => format!("ballot {}", self.phrases.datum(ballot)),
        }
    }

    /// Returns the step's rejected messages, in the order of their arrival.
    pub(super) fn rejections(&self) -> Vec<Rejection<'a>> {
        let rejections = self.inputs().iter().filter_map(|input| {
            let message = self.trace.delivered_in(input)?;
            let receiver = message.receiving_peer()?;
            let arrival = Arrival { message, receiver, input, index: self.trace.step_index(input.start) };
            let reason = input.facts().find_map(|fact| match fact {
                StepFact::OutdatedTerm => self.outdated(arrival),
                StepFact::LogMismatch => self.mismatched(arrival),
                StepFact::OlderVersion => self.superseded(arrival),
                _ => None,
            })?;
            Some(Rejection { message, receiver, reason })
        });
        rejections.collect()
    }

    /// Returns the first rejection on each link.
    pub(super) fn first_rejections(&self) -> Vec<Rejection<'a>> {
        // A leader that repairs a log is rejected many times, and the first time says why.
        let mut links = SortedSet::new();
        let mut rejections = self.rejections();
        rejections.retain(|rejection| links.insert((rejection.message.from, rejection.receiver)));
        rejections
    }

    /// Returns the protocol's own name for the type of a message.
    pub(super) fn kind(&self, message: &Message<'_>) -> String {
        if message.summary.kind.is_empty() {
            "message".to_owned()
        } else {
            self.phrases.shorten(&message.summary.kind)
        }
    }

    /// Names the first of the clients' updates in a message's log entries, and counts the others.
    pub(super) fn updates_in(&self, message: &'a Message<'a>) -> Vec<String> {
        const MAX_UPDATES: usize = 3;
        let mut updates: Vec<String> =
            carried_entries(message).filter_map(|(_, entry)| self.update_in(entry)).collect();
        if updates.len() > MAX_UPDATES {
            let rest = format!("{} more", updates.len() + 1 - MAX_UPDATES);
            updates.splice(MAX_UPDATES - 1.., [rest]);
        }
        updates
    }

    /// Returns the message with which the receiver has answered, perhaps after a sync.
    fn response(&self, arrival: Arrival<'a>) -> Option<&'a Message<'a>> {
        let request = self.trace.messages.index_of(arrival.message.id);
        let sent = self.sent();
        let later = &sent[sent.partition_point(|message| message.position < arrival.input.start)..];
        later.iter().find(|response| {
            (response.from, response.to) == (arrival.message.to, arrival.message.from)
                && self.trace.trigger(response) == request
        })
    }

    /// Describes a message from an earlier term than its receiver's.
    fn outdated(&self, arrival: Arrival<'a>) -> Option<RejectionReason<'a>> {
        let Arrival { message, receiver, input, index } = arrival;
        let term = term_of(message)?;
        let own = match term {
            Datum::Number(_) => Datum::Number(input.before.term),
            _ => self.trace.fact(receiver, Property::Promised, index)?.clone(),
        };
        Some(RejectionReason::Outdated { term, own })
    }

    /// Describes log entries that do not continue the receiver's log.
    fn mismatched(&self, arrival: Arrival<'a>) -> Option<RejectionReason<'a>> {
        let Arrival { message, receiver, index, .. } = arrival;
        let previous = carried_entries(message).find_map(|(first, _)| first.checked_sub(1))?;
        let sender = message.sender()?;
        let theirs =
            self.trace.fact(sender, Property::Entry(previous), self.trace.step_index(message.position));
        let terms = match (self.trace.fact(receiver, Property::Entry(previous), index), theirs) {
            (None, _) => None,
            (Some(Datum::Entry(own)), Some(Datum::Entry(theirs))) if own.term != theirs.term => {
                Some([own.term, theirs.term])
            }
            _ => return None,
        };
        Some(RejectionReason::Mismatched { previous, terms, response: self.response(arrival) })
    }

    /// Describes a version that is older than the one that the receiver stores.
    fn superseded(&self, arrival: Arrival<'a>) -> Option<RejectionReason<'a>> {
        let Arrival { message, receiver, input, index } = arrival;
        // Anti-entropy sends old versions all the time.
        if matches!(self.step.action, StepAction::Wait(_)) {
            return None;
        }
        let mut values =
            message.summary.carries.iter().filter(|(property, _)| matches!(property, Property::Value(_)));
        let (Some((property, offered)), None) = (values.next(), values.next()) else { return None };
        let stored =
            self.trace.fact(receiver, *property, index).filter(|_| input.change(*property).is_none())?;
        Some(RejectionReason::Superseded { property: *property, offered, stored })
    }
}
