//! Phrases for what starts a step, what the node or client does in it, and the state that results.
//!
//! ```text
//! n2 receives a vote request from n1. n2 moves to term 2, votes for n1 and writes to its disk.
//! ```

use anachron_node::{Clock, Command, Datum, Naming as _, Property, Version};
use anachron_trace::{Endpoint, EventKind, Loss};
use anachron_vocabulary::{Key, NodeId, OperationId, OperatorCommand, Outcome, Value, VirtualTime};

use super::{Phrases, list};
use crate::content::capitalize_word;
use crate::number::count;
use crate::trace_index::{Change, FaultSpan, Message, Step};

/// The maximum number of changes that are listed for a step, and of log entries and values for a node.
const MAX_LISTED: usize = 4;
/// The maximum number of notes, and of different messages, that are listed for a step.
const MAX_OUTPUTS: usize = 3;

impl Phrases<'_> {
    /// Describes a step in one or two sentences, without the final period: `input`, and then its effects.
    pub(crate) fn step(&self, step: &Step<'_>, input: Option<&EventKind>) -> String {
        let mut effects = self.state_effects(step);
        effects.extend(self.outputs(step, step.events.iter().map(|event| &event.what)));
        let actor = step.actor.map(|actor| self.endpoint(actor)).unwrap_or_default();
        // The request that a client sends says what it has called.
        let is_implied = |input: &&EventKind| matches!(input, EventKind::Call { .. }) && !effects.is_empty();
        match (
            input.filter(|input| !is_implied(input)).and_then(|input| self.input(step, input)),
            list(&effects),
        ) {
            (Some(input), effects) if effects.is_empty() => input,
            (Some(input), effects) => format!("{input}. {} {effects}", capitalize_word(&actor)),
            (None, effects) if effects.is_empty() => format!("{actor} takes a step"),
            (None, effects) => format!("{actor} {effects}"),
        }
    }

    /// Describes a single event of a step.
    pub(crate) fn event(&self, step: &Step<'_>, event: &EventKind) -> String {
        self.input(step, event).unwrap_or_else(|| {
            let effects = match event {
                EventKind::Role { .. } => Self::status_effects(step),
                EventKind::Facts { .. } => Self { is_exact: true, ..*self }.change_effects(step),
                EventKind::Applied { changes, .. } => {
                    vec![format!("has applied {}", count(*changes, "update"))]
                }
                EventKind::Note { .. } => Self { is_exact: true, ..*self }.outputs(step, [event].into_iter()),
                _ => self.outputs(step, [event].into_iter()),
            };
            let actor = step.actor.map(|actor| self.endpoint(actor)).unwrap_or_default();
            let effects =
                if effects.is_empty() { "reports an unchanged state".to_owned() } else { list(&effects) };
            format!("{actor} {effects}")
        })
    }

    /// Describes the event that starts a step. Returns `None` for an effect.
    fn input(&self, step: &Step<'_>, event: &EventKind) -> Option<String> {
        let actor = step.actor.map(|actor| self.endpoint(actor)).unwrap_or_default();
        Some(match event {
            EventKind::Call { key, operation, .. } => {
                format!("{actor} calls `{}`", self.text(&self.trace.names().operation(*key, operation)))
            }
            EventKind::Delivered { message } => match self.trace.messages.get(*message) {
                Some(message) => {
                    format!("{actor} receives {} from {}", self.message(message), self.endpoint(message.from))
                }
                None => "an earlier message arrives".to_owned(),
            },
            EventKind::Lost { message, why } => self.loss(self.trace.messages.get(*message), *why),
            EventKind::Timer { label, .. } if label.is_empty() => format!("{actor}'s timer fires"),
            EventKind::Timer { label, .. } if self.is_exact => {
                format!("{actor}'s timer {} fires", self.quoted(label))
            }
            EventKind::Timer { label, .. } => {
                format!("{actor}'s {} timer fires", self.shorten(&timer_name(label)))
            }
            EventKind::Operator { command, .. } => {
                format!("an operator tells {actor} to {}", self.command(command))
            }
            EventKind::Synced { .. } => format!("{actor} finishes syncing its disk"),
            EventKind::Crashed { .. } => match self.data_loss(step) {
                Some(data) => format!("{actor} crashes and loses {data}"),
                None => format!("{actor} crashes"),
            },
            EventKind::Booted { boot: ..=1, .. } => format!("{actor} starts"),
            EventKind::Booted { .. } => format!("{actor} restarts"),
            EventKind::Paused { .. } => format!("{actor} pauses"),
            EventKind::Resumed { .. } => format!("{actor} resumes"),
            EventKind::FaultBegins { fault, .. } | EventKind::FaultEnds { fault } => {
                let is_match = |span: &&FaultSpan<'_>| span.number == Some(*fault) && span.at <= step.at;
                let Some(span) = self.trace.faults.iter().rfind(is_match) else {
                    return Some("a fault ends".to_owned());
                };
                match event {
                    EventKind::FaultEnds { .. } => {
                        self.heal(span).unwrap_or_else(|| format!("a fault ends: {}", self.text(span.label)))
                    }
                    _ if span.down_links.is_empty() => format!("a fault begins: {}", self.text(span.label)),
                    _ => self.fault_clause(span),
                }
            }
            _ => return None,
        })
    }

    pub(crate) fn loss(&self, message: Option<&Message<'_>>, reason: Loss) -> String {
        let Some(message) = message else { return "an earlier message is lost".to_owned() };
        let (from, to) = (self.endpoint(message.from), self.endpoint(message.to));
        let reason = match reason {
            Loss::Dropped => "the network drops it".to_owned(),
            Loss::Cut => "the link is cut".to_owned(),
            Loss::ReceiverDown => format!("{to} is down"),
        };
        format!("{} from {from} to {to} is lost because {reason}", self.message(message))
    }

    fn command(&self, command: &OperatorCommand) -> String {
        let nodes = self.nodes(command.nodes());
        match command {
            OperatorCommand::TransferLeadership { .. } => format!("transfer leadership to {nodes}"),
            OperatorCommand::AddLearner { .. } => format!("add {nodes} as a learner"),
            OperatorCommand::AddVoter { .. } => format!("add {nodes} as a voter"),
            OperatorCommand::RemoveNode { .. } => format!("remove {nodes}"),
            OperatorCommand::SetVoters { .. } => format!("make {nodes} the voters"),
            OperatorCommand::Promote => "take over as leader".to_owned(),
        }
    }

    /// Returns a verb phrase for each change to a node's role, commit index and published state.
    pub(crate) fn state_effects(&self, step: &Step<'_>) -> Vec<String> {
        [Self::status_effects(step), self.change_effects(step)].concat()
    }

    fn status_effects(step: &Step<'_>) -> Vec<String> {
        let (before, after) = (step.before, step.after);
        let role = step.changes_role().then(|| match after.term {
            term if before.role == after.role => format!("moves to term {term}"),
            0 => format!("becomes {}", after.role),
            term => format!("becomes {} in term {term}", after.role),
        });
        let commit = match (before.commit_index, after.commit_index) {
            (old, new) if old == new => None,
            (old, new) if old > new => Some(format!("lowers its commit index from {old} to {new}")),
            (old, new) if old + 1 == new => Some(format!("commits entry {new}")),
            (old, new) => Some(format!("commits entries {} to {new}", old + 1)),
        };
        role.into_iter().chain(commit).collect()
    }

    fn change_effects(&self, step: &Step<'_>) -> Vec<String> {
        let entries = |select: for<'c> fn(&Change<'c>) -> Option<&'c Datum>| {
            let entries = step.changes.iter().filter_map(|change| match change.0 {
                Property::Entry(index) => Some((index, select(change)?)),
                _ => None,
            });
            self.entries(&entries.collect::<Vec<_>>())
        };
        let mut effects = Vec::new();
        effects.extend(entries(|change| change.1).map(|old| format!("removes {old} from its log")));
        effects.extend(entries(|change| change.2).map(|new| format!("appends {new} to its log")));
        let mut changes: Vec<&Change<'_>> = step.changes.iter().collect();
        anachron_sorted::by_key(&mut changes, |(property, ..)| !is_essential(*property));
        let mut others: Vec<String> = changes.iter().filter_map(|change| self.change(step, change)).collect();
        if others.len() > MAX_LISTED {
            let rest = format!("makes {}", count((others.len() - MAX_LISTED) as u64, "more change"));
            others.splice(MAX_LISTED.., [rest]);
        }
        [effects, others].concat()
    }

    /// Returns a verb phrase for a change outside the log, or `None` if the reader does not need it.
    fn change(&self, step: &Step<'_>, &(property, before, after): &Change<'_>) -> Option<String> {
        let name = self.property(property);
        let old = before.map(|datum| self.datum(datum));
        let Some(datum) = after else {
            // A node that changes its role or term drops its vote and its bookkeeping as a matter of course.
            let is_routine = property == Property::VotedFor && !step.is_boot() && !self.is_exact;
            return match property {
                Property::Entry(_) => None,
                _ if is_routine || !is_essential(property) => None,
                Property::VotedFor => Some(format!("forgets its vote for {}", old?)),
                Property::Holder(key) | Property::Grant(key) => {
                    Some(format!("considers {} free", self.object(key, "lock")))
                }
                Property::Lease => Some("gives up its lease".to_owned()),
                _ => Some(format!("drops {name} ({})", old?)),
            };
        };
        let new = self.datum(datum);
        let is_self = step.node().is_some_and(|node| *datum == Datum::Node(node));
        let phrase = match property {
            Property::Entry(_) => return None,
            Property::Value(key) => format!("stores {}", self.stored(Some(key), datum)),
            Property::VotedFor => format!("votes for {}", if is_self { "itself" } else { &new }),
            Property::Clock => format!("sets its logical clock to {new}"),
            Property::Vector => format!("sets its version vector to {new}"),
            Property::Promised => format!("promises ballot {new}"),
            Property::Accepted(slot) => format!("accepts {} for slot {slot}", self.entry(datum)),
            Property::Follows if !is_self => format!("follows {new}"),
            Property::Lease if before.is_none() => format!("holds a lease until {new}"),
            Property::Members | Property::InSync | Property::Holder(_) | Property::Fence(_) => {
                format!("records {name} = {new}")
            }
            _ if self.is_exact => format!("records {name} = {new}"),
            Property::Grant(key) => format!("updates its record of {}", self.object(key, "lock")),
            _ => return None,
        };
        Some(
            old.filter(|_| self.is_exact)
                .map_or_else(|| phrase.clone(), |old| format!("{phrase} (was {old})")),
        )
    }

    /// Returns verb phrases for the results, disk writes, notes, violations and messages among `events`.
    fn outputs<'e>(&self, step: &Step<'_>, events: impl Iterator<Item = &'e EventKind>) -> Vec<String> {
        let (mut effects, mut notes) = (Vec::new(), 0);
        let mut sent: Vec<(String, &Message<'_>, Vec<String>)> = Vec::new();
        for event in events {
            match event {
                EventKind::Return { id, outcome, .. } => effects.push(self.result(*id, outcome)),
                EventKind::Appended { .. } if !self.is_exact => effects.push("writes to its disk".to_owned()),
                EventKind::Note { text, .. } if self.is_exact && notes < MAX_OUTPUTS => {
                    effects.push(format!("logs {}", self.quoted(text)));
                    notes += 1;
                }
                EventKind::Broken { text, .. } if !self.is_exact => {
                    effects.push(format!("reports a violated invariant ({})", self.text(text)));
                }
                EventKind::Sent { message, .. } => {
                    let Some(message) = self.trace.messages.get(*message) else { continue };
                    // The exact texts of a broadcast can differ for each receiver.
                    let is_broadcast = self.is_exact && step.sent().nth(1).is_some();
                    let what =
                        if is_broadcast { self.quoted(&message.summary.kind) } else { self.message(message) };
                    let to = self.endpoint(message.to);
                    match sent.iter_mut().find(|(other, ..)| *other == what) {
                        Some((.., receivers)) if receivers.contains(&to) => {}
                        Some((.., receivers)) => receivers.push(to),
                        None => sent.push((what, message, vec![to])),
                    }
                }
                _ => {}
            }
        }
        effects.dedup();
        effects.extend(sent.iter().take(MAX_OUTPUTS).map(|(what, message, receivers)| {
            let receivers = self.text(&list(receivers));
            match (message.from, what.strip_prefix("a request ")) {
                (Endpoint::Client(_), Some(request)) => format!("asks {receivers} {request}"),
                _ => format!("sends {what} to {receivers}"),
            }
        }));
        effects.extend((sent.len() > MAX_OUTPUTS).then(|| "sends other messages".to_owned()));
        effects
    }

    /// Returns a verb phrase for the end of an operation, from its client's point of view.
    fn result(&self, id: OperationId, outcome: &Outcome) -> String {
        match (outcome, self.history.records.get(id.index())) {
            (Outcome::Ok(_), None) => "receives a result".to_owned(),
            (Outcome::Ok(_), Some(record)) => self
                .write_result(record)
                .map_or_else(|| self.predicate(record, ""), |result| format!("learns that {result}")),
            (Outcome::Failed, _) => "learns that the operation failed".to_owned(),
            (Outcome::Unknown, Some(record)) if !record.operation.is_read() => {
                "gives up without a result, so the operation may or may not take effect".to_owned()
            }
            (Outcome::Unknown, _) => "gives up without a result".to_owned(),
        }
    }

    fn property(&self, property: Property) -> String {
        self.text(&property.label(&self.trace.names()))
    }

    /// Describes a stored value: `x=5`, `x=5 (timestamp 2@n1)`, `the siblings x=1 (vector [1,0]) and x=2 (vector [0,1])`.
    pub(super) fn stored(&self, key: Option<Key>, datum: &Datum) -> String {
        let name = key.map(|key| self.property(Property::Value(key))).filter(|name| !name.is_empty());
        let prefix = name.map(|name| name + "=").unwrap_or_default();
        let show =
            |value: &Value| if self.is_exact { self.text(&value.to_string()) } else { self.value(value) };
        let version = |Version { value, clock }: &Version| {
            let noun =
                if matches!(clock, Clock::Vector(_) | Clock::Dotted { .. }) { "vector" } else { "timestamp" };
            let value = value.as_ref().map_or_else(|| "deleted".to_owned(), show);
            format!("{prefix}{value} ({noun} {})", self.text(&clock.format(&self.trace.names())))
        };
        match datum {
            Datum::Value(value) => format!("{prefix}{}", show(value)),
            Datum::Versions(versions) if versions.len() == 1 => version(&versions[0]),
            Datum::Versions(versions) if (2..=MAX_LISTED).contains(&versions.len()) => {
                format!("the siblings {}", list(&versions.iter().map(version).collect::<Vec<_>>()))
            }
            other => format!("{prefix}{}", self.datum(other)),
        }
    }

    /// Describes the command in a log entry: `write x=5`.
    fn entry(&self, datum: &Datum) -> String {
        let (Datum::Entry(entry), false) = (datum, self.is_exact) else { return self.datum(datum) };
        let names = self.trace.names();
        let record = entry.command.request().and_then(|request| self.trace.requests.get(&request));
        self.text(&match (&entry.command, record.map(|&id| self.history.record(id))) {
            (_, Some(record)) => names.operation(record.key, &record.operation),
            // The arguments of an internal request mean nothing to the user.
            (Command::Request(request), None) => request.operation.name().to_owned(),
            (Command::Named(request), None) => names.request(*request),
            (Command::Own(description), None) => description.clone(),
        })
    }

    /// Describes log entries that are sorted by index: `entry 3 (write x=5)`, `entries 3 to 5`. Returns `None` if there are none.
    pub(super) fn entries(&self, entries: &[(u64, &Datum)]) -> Option<String> {
        Some(match *entries {
            [] => return None,
            [(index, datum)] => format!("entry {index} ({})", self.entry(datum)),
            [(first, _), .., (last, _)] if last.checked_sub(first) == Some(entries.len() as u64 - 1) => {
                format!("entries {first} to {last}")
            }
            _ => format!("{} entries", entries.len()),
        })
    }

    /// Describes a node's last state. `contents` replaces the values in the trace, and `keys` are listed first.
    pub(crate) fn final_state(
        &self,
        node: NodeId,
        contents: Option<&Vec<(Key, Value)>>,
        keys: &[Key],
    ) -> String {
        let status = self.trace.status(node, VirtualTime::MAX);
        let mut parts = vec![match status.role {
            _ if status.down => "crashed".to_owned(),
            "" => "running".to_owned(),
            role => role.to_owned(),
        }];
        parts.extend(status.paused.then(|| "paused".to_owned()));
        parts.extend((status.term > 0).then(|| format!("term {}", status.term)));
        parts.extend((status.commit_index > 0).then(|| format!("commit index {}", status.commit_index)));
        let mut parts = vec![parts.join(", ")];
        let fact = |(property, datum)| format!("{} = {}", self.property(property), self.datum(datum));
        let facts = || self.trace.facts(node);
        let mut values: Vec<(Key, Option<Datum>)> = match contents {
            Some(contents) => {
                contents.iter().map(|(key, value)| (*key, Some(Datum::Value(value.clone())))).collect()
            }
            None => facts()
                .filter_map(|(property, datum)| match property {
                    Property::Value(key) => Some((key, Some(datum.clone()))),
                    _ => None,
                })
                .collect(),
        };
        let missing = keys.iter().filter(|&&key| values.iter().all(|(other, _)| *other != key));
        values.extend(missing.map(|&key| (key, None)).collect::<Vec<_>>());
        values.sort_by_key(|(key, _)| (!keys.contains(key), *key));
        parts.extend(values.iter().take(MAX_LISTED).map(|(key, datum)| match datum {
            Some(datum) => format!("{} = {}", self.property(Property::Value(*key)), self.datum(datum)),
            None => format!("no {}", self.property(Property::Value(*key))),
        }));
        if values.len() > MAX_LISTED {
            parts.push(count((values.len() - MAX_LISTED) as u64, "more key"));
        }
        let is_indexed = |property| matches!(property, Property::Entry(_) | Property::Accepted(_));
        let others =
            facts().filter(|&(property, _)| !is_indexed(property) && !matches!(property, Property::Value(_)));
        parts.extend(others.take(3 * MAX_LISTED).map(fact));
        let last: Vec<_> =
            facts().rev().filter(|&(property, _)| is_indexed(property)).take(MAX_LISTED - 1).collect();
        parts.extend(last.into_iter().rev().map(fact));
        parts.join("; ")
    }
}

/// Returns a timer's name from its `Debug` text, in which the last capitalized word is the most specific: `view change` for
/// `Lock(ViewChange)`.
fn timer_name(label: &str) -> String {
    let mut words = label.split(|c: char| !c.is_alphanumeric());
    let is_name = |word: &&str| {
        word.starts_with(char::is_uppercase) && word.contains(char::is_lowercase) && !word.ends_with("Id")
    };
    match words.rfind(is_name).unwrap_or(label) {
        "Suspect" | "Suspicion" | "Session" | "Check" => "failure detection".to_owned(),
        "Again" | "Ask" | "Look" => "resend".to_owned(),
        word => {
            let spaced = word
                .chars()
                .flat_map(|c| c.is_uppercase().then_some(' ').into_iter().chain(c.to_lowercase()));
            spaced.collect::<String>().trim().to_owned()
        }
    }
}

/// Returns whether a property is replicated or durable state, as opposed to a node's bookkeeping.
pub(crate) fn is_essential(property: Property) -> bool {
    !matches!(property, Property::Matched(_) | Property::Follows | Property::Clock | Property::Own(_))
}
