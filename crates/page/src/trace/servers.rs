//! What each server held when it answered, and what it had not got by then: bars of the picture, and the sentence below the
//! headline.
//!
//! ```text
//! n1  X=5 leader | X=10 leader                           the value that was due
//! n2  X=5 follower      | X=5 leader · never received X=10    the server that gave the wrong answer
//! ```

use anachron_checker::{ObjectState, Specification as _};
use anachron_node::{Clock, Naming as _, Writer};
use anachron_report::clash::shown;
use anachron_report::moments::Lack;
use anachron_trace::Endpoint;
use anachron_vocabulary::{NodeId, Operation, OperationId, Value, VirtualTime};
use serde_json::{Value as Json, json};

use super::Reader;
use crate::words::show;

/// What a server's bar shows.
#[derive(Clone, PartialEq, Eq, Default)]
pub(super) struct Bar {
    pub(super) down: bool,
    pub(super) paused: bool,
    pub(super) role: String,
    pub(super) leads: bool,
    pub(super) value: String,
    /// The stamp or vector of that value.
    pub(super) stamp: String,
}

impl Bar {
    /// True if it shows this value, or this holder of a lock with its lease.
    fn shows(&self, value: &str) -> bool {
        self.value.strip_prefix(value).is_some_and(|rest| rest.is_empty() || rest.starts_with(" until "))
    }
}

/// `held by C1`; of a lease also until when.
pub(super) fn holds(holder: &str) -> String {
    match holder.split_once(", until ") {
        Some((who, end)) => format!("held by {who} until {end}"),
        None => format!("held by {holder}"),
    }
}

/// An operation of the proof as its server answered it.
struct Answer {
    id: OperationId,
    node: NodeId,
    at: VirtualTime,
    /// What the server lacked then.
    lacked: Option<Lacked>,
}

/// What a server did not know when it answered.
struct Lacked {
    /// `X=10`, or the client that held a lock.
    what: String,
    is_lock: bool,
    why: Lack,
}

impl Lacked {
    /// `never received X=10`, `had not yet received it`.
    fn told(&self, what: &str) -> String {
        match (self.is_lock, self.why) {
            (true, Lack::NotYet) => format!("had not yet learned of {what}"),
            (true, _) => format!("never learned of {what}"),
            (false, Lack::NotYet) => format!("had not yet received {what}"),
            (false, Lack::Never) => format!("never received {what}"),
            (false, Lack::NotApplied) => format!("had not yet applied {what}"),
            (false, Lack::Lost) => format!("had lost {what}"),
            (false, Lack::Replaced(_)) => format!("had overwritten {what}"),
            (false, Lack::NotKept) => format!("discarded {what}"),
            (false, Lack::TooLate) => format!("did not have {what}"),
        }
    }
}

impl Answer {
    fn note(&self) -> Option<String> {
        self.lacked.as_ref().map(|lacked| lacked.told(&lacked.what))
    }
}

impl Reader<'_> {
    /// The node whose state an answer shows, and when; of one that took an element the moment before, when it was still there.
    fn answered(&self, id: OperationId) -> Option<(NodeId, VirtualTime)> {
        if let Some(answer) = self.moments.clash.iter().find(|answer| answer.operation == id) {
            return Some((answer.node, answer.at));
        }
        let record = self.telling.history.record(id);
        let end = u64::try_from(record.end?.0).ok()?;
        let takes = matches!(record.operation, Operation::Dequeue | Operation::Pop | Operation::ExtractMin);
        let answers = self.messages.iter().filter(|message| {
            matches!(message.to, Endpoint::Client(_))
                && message.lost.is_none()
                && message.operations.contains(&id)
                && message.arrived.is_some_and(|at| at.0 <= end)
        });
        answers.max_by_key(|message| message.arrived).and_then(|message| match message.from {
            Endpoint::Node(node) => {
                Some((node, VirtualTime(message.sent.0.saturating_sub(u64::from(takes)))))
            }
            Endpoint::Client(_) => None,
        })
    }

    /// What the bars show of an object that an operation left or found: `X=10`, `held by C1`. `None` where it changed only
    /// a part.
    fn shown(&self, id: OperationId) -> Option<String> {
        let record = self.telling.history.record(id);
        match record.operation {
            Operation::Acquire => Some(holds(&self.names.client(record.client))),
            Operation::Read | Operation::Write(_) | Operation::CompareAndSet { .. } | Operation::Claim(_) => {
                shown(self.telling.history, id).map(|value| self.named(&show(value)))
            }
            _ => None,
        }
    }

    /// How a server answered an operation that should have known of another one.
    fn answer(&self, id: OperationId, other: OperationId) -> Option<Answer> {
        let (node, at) = self.answered(id)?;
        let bars = self.bars.get(node.index())?;
        let record = self.telling.history.record(other);
        let lacked = if record.operation == Operation::Acquire {
            let shown = self.shown(other).filter(|_| bars.iter().any(|(_, bar)| !bar.value.is_empty()));
            shown.and_then(|holder| {
                let first = bars.iter().find(|(_, bar)| bar.shows(&holder)).map(|(since, _)| *since);
                let why = if first.is_some() { Lack::NotYet } else { Lack::Never };
                let what = self.names.client(record.client).into_owned();
                first.is_none_or(|since| since > at).then_some(Lacked { what, is_lock: true, why })
            })
        } else {
            let told = self.moments.clash.iter().find(|answer| answer.operation == id);
            let what = || self.shown(other).unwrap_or_else(|| format!("“{}”", self.did(other)));
            told.and_then(|answer| answer.lack).map(|why| Lacked { what: what(), is_lock: false, why })
        };
        Some(Answer { id, node, at, lacked })
    }

    fn did(&self, id: OperationId) -> String {
        let record = self.telling.history.record(id);
        self.names.operation(record.key, &record.operation)
    }

    /// Servers that keep values hold the first one until a client changes it.
    pub(super) fn fill_initial(&mut self) {
        let ObjectState::Holds(value) = self.telling.options.object_of(self.key).initial() else { return };
        if value == Value::Null || !self.registers.is_empty() {
            return;
        }
        let initial = self.named(&show(&value));
        for node in &self.moments.keepers {
            let Some(bars) = self.bars.get_mut(node.index()) else { continue };
            for (_, bar) in bars.iter_mut().filter(|(_, bar)| !bar.down && bar.value.is_empty()) {
                bar.value.clone_from(&initial);
            }
        }
    }

    /// The answers that can't be right: one, or two that clash.
    fn wrong_answers(&self) -> Vec<Answer> {
        let (Some(wrong), Some(missed)) = (self.proof.wrong, self.proof.missed) else {
            let alone = self.proof.wrong.and_then(|id| Some((id, self.answered(id)?)));
            return alone.map(|(id, (node, at))| Answer { id, node, at, lacked: None }).into_iter().collect();
        };
        let clashing = self.proof.parted.map(|_| (missed, wrong));
        [clashing, Some((wrong, missed))]
            .into_iter()
            .flatten()
            .filter_map(|(id, other)| self.answer(id, other))
            .collect()
    }

    /// The bars, those of wrong answers and of the value that was due in their colours.
    pub(super) fn coloured_bars(&self) -> Vec<Json> {
        let wrong = self.wrong_answers();
        let due = self.proof.missed.filter(|_| self.proof.parted.is_none()).and_then(|id| self.shown(id));
        // Before the missed operation had returned, the old value was as good as the other.
        let stale = self.proof.missed.filter(|_| self.proof.parted.is_none()).and_then(|id| {
            let end = self.telling.history.record(id).returned()?;
            u64::try_from(end.0).ok().map(VirtualTime)
        });
        // An answer from the log alone: the bar shows what is committed.
        let early = self
            .moments
            .clash
            .iter()
            .find(|answer| answer.is_early && self.proof.wrong != Some(answer.operation));
        let early = early.and_then(|answer| Some((answer.node, answer.at, self.shown(answer.operation)?)));
        let mut all = Vec::new();
        for (node, bars) in self.bars.iter().enumerate() {
            for (place, (since, bar)) in bars.iter().enumerate() {
                let until = bars.get(place + 1).map(|(next, _)| *next);
                let within = |at: VirtualTime| *since <= at && until.is_none_or(|until| at < until);
                let gave = wrong.iter().find(|answer| answer.node.index() == node && within(answer.at));
                let mut push = |from: VirtualTime, to: Option<VirtualTime>, tone: &str, note: String| {
                    all.push(json!({
                        "node": node,
                        "from": self.at(from),
                        "to": to.map(|to| self.at(to)),
                        "kind": if bar.down { "down" } else if bar.paused { "paused" } else { "up" },
                        "leads": bar.leads,
                        "value": bar.value,
                        "role": if bar.stamp.is_empty() { &bar.role } else { &bar.stamp },
                        "tone": tone,
                        "note": note,
                    }));
                };
                let Some(gave) = gave else {
                    let is_due = due.as_ref().is_some_and(|due| bar.shows(due));
                    let early = early.as_ref().filter(|(of, at, _)| of.index() == node && within(*at));
                    let note =
                        early.map_or_else(String::new, |(.., value)| format!("returned uncommitted {value}"));
                    push(*since, until, if is_due { "want" } else { "" }, note);
                    continue;
                };
                let turned = stale.filter(|&at| *since < at && at <= gave.at);
                if let Some(turned) = turned {
                    push(*since, Some(turned), "", String::new());
                }
                push(turned.unwrap_or(*since), until, "got", gave.note().unwrap_or_default());
            }
        }
        all
    }

    /// A server in a sentence. A letter alone could be a client's name.
    fn server(&self, node: NodeId) -> String {
        let name = self.names.node(node);
        if name.chars().count() == 1 { format!("node {name}") } else { name.into_owned() }
    }

    /// What the stamp behind a value says.
    pub(super) fn legend(&self, clock: &Clock) -> String {
        let shown = clock.shown(&self.names);
        match clock {
            Clock::Stamp { counter, node } if *counter > 0 => {
                format!(
                    "{shown} after a value is its Lamport timestamp: counter {counter}, assigned by {}.",
                    self.server(*node)
                )
            }
            Clock::Wall { node, .. } => {
                format!(
                    "{shown} after a value is its timestamp, taken from the local clock of {}.",
                    self.server(*node)
                )
            }
            Clock::Vector(entries) if !entries.is_empty() => {
                let by_client = entries.iter().any(|(writer, _)| matches!(writer, Writer::Client(_)));
                let whose = if by_client { "client" } else { "node" };
                format!(
                    "{shown} after a value is its version vector: the number of writes from each {whose} that it includes."
                )
            }
            _ => String::new(),
        }
    }

    /// Who knew of what the wrong answer should have known of, and who gave that answer.
    pub(super) fn summary(&self) -> String {
        let told = self.told();
        told.strip_prefix("node ").map_or_else(|| told.clone(), |rest| format!("Node {rest}"))
    }

    fn told(&self) -> String {
        let (Some(wrong), Some(missed)) = (self.proof.wrong, self.proof.missed) else { return String::new() };
        let (Some(answer), Some((other, _))) = (self.answer(wrong, missed), self.answered(missed)) else {
            return String::new();
        };
        let history = self.telling.history;
        let client = |id: OperationId| self.names.client(history.record(id).client);
        let [node, other] = [answer.node, other].map(|node| self.server(node));
        if self.proof.parted.is_some() {
            let mut answers = self.wrong_answers();
            anachron_sorted::by_key(&mut answers, |answer| answer.id);
            let asked: Vec<String> = answers
                .iter()
                .filter_map(|answer| {
                    Some(format!(
                        "{} was served by {}, which {}",
                        client(answer.id),
                        self.server(answer.node),
                        answer.note()?
                    ))
                })
                .collect();
            return match asked.as_slice() {
                [one, two] => format!("{one}; {two}."),
                _ => format!("{other} and {node} had diverged, and each responded from its local replica."),
            };
        }
        let record = history.record(missed);
        if [missed, wrong].iter().all(|&id| history.record(id).operation == Operation::Acquire) {
            let name = self.names.key(record.key);
            let lock = if name.is_empty() || name == "lock" { "the lock" } else { &*name };
            let given = format!("{other} had granted {lock} to {}", client(missed));
            return match answer.lacked {
                Some(_) => {
                    format!("{given}. {node} was unaware of this and also granted it to {}.", client(wrong))
                }
                None => format!("{given}, but {node} later granted it to {}.", client(wrong)),
            };
        }
        let value = |id| self.shown(id).filter(|_| shown(history, id).is_some());
        // `n2 never received it`; if both operations went to the same node, `later lost it`.
        let lacked = answer.lacked.as_ref().map(|lacked| match (node == other, lacked.why) {
            (true, Lack::Lost) => "later lost it".to_owned(),
            (true, Lack::Replaced(_)) => "later overwrote it".to_owned(),
            (true, _) => lacked.told("it"),
            (false, _) => format!("{node} {}", lacked.told("it")),
        });
        let (Some(known), Some(got)) = (value(missed), value(wrong)) else {
            let (did, client) = (self.did(missed), client(wrong));
            let how = match lacked {
                Some(lacked) => format!("{lacked} and responded"),
                None if node == other => "later responded".to_owned(),
                None => format!("{node} responded"),
            };
            return format!(
                "{other} had acknowledged “{did}”, but {how} to {client} as if that had not happened."
            );
        };
        let knew = if record.operation.is_read() {
            format!("{other} had returned {known} to {}", client(missed))
        } else {
            format!("{other} had acknowledged {known}")
        };
        let is_same_client = record.operation.is_read() && record.client == history.record(wrong).client;
        match lacked {
            Some(lacked) => format!("{knew}, but {lacked} and returned {got} to {}.", client(wrong)),
            None if node == other && is_same_client => format!("{knew}, but later returned {got}."),
            None if node == other => format!("{knew}, but later returned {got} to {}.", client(wrong)),
            // That another server has answered says nothing of why: the story may know.
            None => String::new(),
        }
    }
}
