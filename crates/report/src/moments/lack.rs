//! Which server gave an answer, and what it did not have then.
//!
//! ```text
//! B reads 5 from n2, which never received 10.             Never
//! B reads 1 from N2, which had not yet applied 2.    NotApplied: it had 2 in its log
//! ```

use anachron_node::Datum;
use anachron_trace::Endpoint;
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply, VirtualTime};

use super::scene::{Scene, left};
use crate::clash::shown;

/// Why a server does not show a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lack {
    /// It gets it later.
    NotYet,
    /// It never gets it.
    Never,
    /// It has it in its log, and has not applied it.
    NotApplied,
    /// It had it, and a crash took it.
    Lost,
    /// It had it, and another change took its place.
    Replaced(OperationId),
    /// It was sent it, and kept something else.
    NotKept,
    /// It is sent it later, and keeps something else.
    TooLate,
}

impl Lack {
    /// What stood between the server and the change when it answered: `had not yet received`.
    pub fn then(self) -> &'static str {
        match self {
            Self::NotYet => "had not yet received",
            Self::Never => "never received",
            Self::NotApplied => "had not yet applied",
            Self::Lost | Self::Replaced(_) => "no longer had",
            Self::NotKept => "discarded",
            Self::TooLate => "did not have",
        }
    }

    /// What stands between the server and the change: `never received`.
    pub fn now(self) -> &'static str {
        match self {
            Self::NotYet => "has not yet received",
            Self::Never => "never received",
            Self::NotApplied => "has not yet applied",
            Self::Lost | Self::Replaced(_) => "no longer has",
            Self::NotKept => "discarded",
            Self::TooLate => "does not have",
        }
    }
}

/// An answer, with the server whose state it shows. That may be another one than the client has asked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The operation.
    pub operation: OperationId,
    /// The server.
    pub node: NodeId,
    /// When it showed that state.
    pub at: VirtualTime,
    /// What it lacked of the other operation of the clash.
    pub lack: Option<Lack>,
    /// True if the answer came from its log, though the change was not committed.
    pub is_early: bool,
}

impl Scene<'_> {
    /// Why a node does not show a change at some time; nothing if it does.
    pub(super) fn lack(&self, node: NodeId, id: OperationId, at: VirtualTime) -> Option<Lack> {
        // Without any published state, as with node programs, the trace cannot show that a write is missing.
        if !self.has_state {
            return None;
        }
        let asked = |by: VirtualTime| {
            self.journeys
                .requests(self.telling.history.record(id).client, id)
                .any(|(of, at)| of == node && at <= by)
        };
        let reached = |by: VirtualTime| self.is_reached(node, id, by) || asked(by);
        match self.place(node, id, at) {
            Some(place) if place > self.look(node, at).commit => Some(Lack::NotApplied),
            Some(_) => None,
            None if self.has(node, id, at) => None,
            None if self.had(node, id, at) => {
                Some(self.replaced(node, id, at).map_or(Lack::Lost, Lack::Replaced))
            }
            None if self.has_later(node, id, at) && self.is_reached(node, id, at) => Some(Lack::NotApplied),
            None if self.has_later(node, id, at) => Some(Lack::NotYet),
            None if reached(at) => Some(Lack::NotKept),
            None if reached(VirtualTime::MAX) => Some(Lack::TooLate),
            None => Some(Lack::Never),
        }
    }

    /// The change that a node shows in the place of another one which it had.
    fn replaced(&self, node: NodeId, id: OperationId, at: VirtualTime) -> Option<OperationId> {
        let history = self.telling.history;
        let value = self.value(node, history.record(id).key, at)?;
        self.told.iter().copied().find(|&other| {
            other != id
                && history.record(other).key == history.record(id).key
                && left(self.telling, other).is_some_and(|left| value.values().contains(&left))
                && self.has(node, other, at)
        })
    }

    /// The change that an operation made, or whose value it read.
    fn change(&self, id: OperationId) -> Option<OperationId> {
        let history = self.telling.history;
        if !history.record(id).operation.is_read() {
            return Some(id);
        }
        let got = shown(history, id)?;
        self.told.iter().copied().find(|&other| {
            history.record(other).key == history.record(id).key && left(self.telling, other) == Some(got)
        })
    }

    /// The node whose state an answer shows, and when. A node that only passes on what another one said is not it.
    pub(super) fn source(&self, id: OperationId) -> Option<(NodeId, VirtualTime)> {
        let history = self.telling.history;
        let service = self.journeys.service(history, id)?;
        let at = service.answered?;
        let record = history.record(id);
        let is_whole =
            matches!(record.operation, Operation::Transaction(_) | Operation::Acquire | Operation::Release);
        if is_whole || matches!(record.outcome, Outcome::Ok(Reply::Answer(false))) {
            return Some((service.node, at));
        }
        let shows = |node: NodeId, at: VirtualTime| match (self.change(id), shown(history, id)) {
            (Some(change), _) => self.has(node, change, at),
            // What nobody wrote is what the object was at first.
            (None, Some(got)) => {
                let held = self.value(node, record.key, at).map(Datum::values).unwrap_or_default();
                self.stores(node, record.key) && (held.is_empty() || held.contains(&got))
            }
            (None, None) => self.keeps(node),
        };
        if shows(service.node, at) {
            return Some((service.node, at));
        }
        let answer = self.journeys.answers(record.client, id).find(|(_, journey)| journey.sent == at)?.1;
        let earlier = self.chain(service.node, answer.step).into_iter().find_map(|place| {
            let journey = &self.journeys.all[place];
            match journey.from {
                Endpoint::Node(node)
                    if shows(node, journey.sent)
                        || shown(history, id).is_some_and(|got| journey.carries(got)) =>
                {
                    Some((node, journey.sent))
                }
                _ => None,
            }
        });
        Some(earlier.unwrap_or((service.node, at)))
    }

    /// The two answers that don't go together: first the one that was due, then the wrong one.
    pub(super) fn clashing(&self) -> Vec<Answer> {
        let clash = self.telling.clash();
        let answer = |(id, other): (Option<OperationId>, Option<OperationId>)| {
            let (id, (node, at)) = (id?, self.source(id?)?);
            let lack = other.and_then(|other| self.lack(node, self.change(other)?, at));
            let is_read = self.telling.history.record(id).operation.is_read();
            let is_early = is_read
                && self.change(id).is_some_and(|own| self.lack(node, own, at) == Some(Lack::NotApplied));
            Some(Answer { operation: id, node, at, lack, is_early })
        };
        [(clash.missed, clash.wrong), (clash.wrong, clash.missed)].into_iter().filter_map(answer).collect()
    }

    /// The confirmed change that the wrong answer should have known of.
    pub(super) fn due(&self, id: OperationId) -> Option<OperationId> {
        let clash = self.telling.clash();
        clash.missed.filter(|_| clash.wrong == Some(id)).and_then(|missed| self.change(missed))
    }
}
