//! Finds the messages that a node has received and not accepted, and the reason for each.
//!
//! The reasons follow from what a message carries and what its receiver has published, so they also apply to custom strategies.

use std::cmp::Ordering;

use anachron_node::{Datum, Property, StepFact};
use anachron_vocabulary::NodeId;
use anachron_world::script::StepAction;

use super::Interval;
use super::statement::{Rejection, RejectionReason};
use crate::trace_index::{Message, Step, compare, versions};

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
    message.summary.carries.iter().find(|(property, _)| *property == Property::Term).map(|(_, term)| term)
}

fn is_older(term: &Datum, other: &Datum) -> bool {
    match (term, other) {
        (Datum::Number(term), Datum::Number(other)) => term < other,
        (Datum::Clock(ballot), Datum::Clock(other)) => ballot < other,
        _ => false,
    }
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
        let arrivals = self.inputs().iter().filter_map(|input| {
            let message = self.trace.delivered_in(input)?;
            let receiver = message.receiving_peer()?;
            Some(Arrival { message, receiver, input, index: self.trace.step_index(input.start) })
        });
        let rejections = arrivals.filter_map(|arrival| {
            self.outdated(arrival).or_else(|| self.mismatched(arrival)).or_else(|| self.superseded(arrival))
        });
        rejections.collect()
    }

    /// Returns the first rejection on each link.
    pub(super) fn first_rejections(&self) -> Vec<Rejection<'a>> {
        // A leader that repairs a log is rejected many times, and the first time says why.
        let mut shown: Vec<Rejection<'_>> = Vec::new();
        for rejection in self.rejections() {
            let link = (rejection.message.from, rejection.receiver);
            if !shown.iter().any(|other| (other.message.from, other.receiver) == link) {
                shown.push(rejection);
            }
        }

        shown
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
        let entries =
            message.summary.carries.iter().filter(|(property, _)| matches!(property, Property::Entry(_)));
        let mut updates: Vec<String> = entries.filter_map(|(_, entry)| self.update_in(entry)).collect();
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

    /// Explains a request from an earlier term than its receiver's.
    fn outdated(&self, arrival: Arrival<'a>) -> Option<Rejection<'a>> {
        let Arrival { message, receiver, input, index } = arrival;
        let term = term_of(message)?;
        let own = match term {
            Datum::Number(_) => Datum::Number(input.before.term),
            _ => self.trace.fact(receiver, Property::Promised, index)?.clone(),
        };
        let is_vote = input.facts().any(|fact| matches!(fact, StepFact::VoteRefused(_)));
        if !is_older(term, &own) || input.has_effect() || is_vote {
            return None;
        }

        // A late response is dropped too, but it carries no request.
        let sender = self.trace.step_of(message.position).after;
        let is_response = self
            .trace
            .trigger(message)
            .is_some_and(|cause| self.trace.messages.all[cause].from == message.to);
        let is_request =
            sender.is_leader || sender.role == "candidate" || message.carries_data() && !is_response;
        let is_refused = match self.response(arrival) {
            Some(response) => {
                response.summary.carries.len() == 1
                    && term_of(response).is_some_and(|newer| is_older(term, newer))
            }
            None => message.carries_data(),
        };
        if !is_request || !is_refused {
            return None;
        }

        Some(Rejection { message, receiver, reason: RejectionReason::Outdated { term, own } })
    }

    /// Explains log entries that do not continue the receiver's log.
    fn mismatched(&self, arrival: Arrival<'a>) -> Option<Rejection<'a>> {
        let Arrival { message, receiver, input, index } = arrival;
        let previous = message.summary.carries.iter().find_map(|(property, _)| match property {
            Property::Entry(first) => first.checked_sub(1),
            _ => None,
        })?;
        // A protocol with ballots decides each index by itself, and a committed entry may have been compacted.
        let is_current = matches!(term_of(message), Some(&Datum::Number(term)) if term == input.after.term);
        let has_stored =
            input.changes(|property| matches!(property, Property::Entry(_) | Property::Value(_)));
        if !is_current || has_stored || previous <= input.after.commit_index {
            return None;
        }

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
        let reason = RejectionReason::Mismatched { previous, terms, response: self.response(arrival) };
        Some(Rejection { message, receiver, reason })
    }

    /// Explains a version that is older than the one that the receiver stores.
    fn superseded(&self, Arrival { message, receiver, input, index }: Arrival<'a>) -> Option<Rejection<'a>> {
        // Anti-entropy sends old versions all the time.
        if matches!(self.step.action, StepAction::Wait(_)) {
            return None;
        }
        let mut values =
            message.summary.carries.iter().filter(|(property, _)| matches!(property, Property::Value(_)));
        let (Some((property, offered)), None) = (values.next(), values.next()) else { return None };
        let stored =
            self.trace.fact(receiver, *property, index).filter(|_| input.change(*property).is_none())?;

        let is_superseded = versions(Some(offered)).iter().all(|old| {
            versions(Some(stored))
                .iter()
                .any(|new| compare(&new.clock, &old.clock) == Some(Ordering::Greater))
        });
        if !is_superseded || versions(Some(offered)).is_empty() {
            return None;
        }
        let reason = RejectionReason::Superseded { property: *property, offered, stored };
        Some(Rejection { message, receiver, reason })
    }
}
