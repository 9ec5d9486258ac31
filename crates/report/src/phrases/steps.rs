//! Phrases for what starts a step, and for what the node or client does in it.
//!
//! ```text
//! n2 receives a vote request from n1. n2 moves to term 2 and votes for n1.
//! ```

use anachron_node::{Datum, Naming as _, Property};
use anachron_trace::{Endpoint, EventKind, Loss};
use anachron_vocabulary::{Key, OperationId, OperatorCommand, Outcome, Reply};

use super::state::MAX_LISTED;
use super::{Phrases, ReadSource, is_essential, list};
use crate::number::count;
use crate::trace_index::{Change, FaultSpan, Message, Step};

/// The maximum number of notes, and of different messages, that are listed for a step.
const MAX_OUTPUTS: usize = 3;

impl Phrases<'_> {
    /// Describes a step in one or two sentences, without the final period: `input`, and then its effects.
    pub(crate) fn step(&self, step: &Step<'_>, input: Option<&EventKind>) -> String {
        let mut effects = self.state_effects(step);
        let outputs = || step.events.iter().map(|event| &event.what);
        effects.extend(
            self.outputs(step, outputs().filter(|event| !matches!(event, EventKind::Appended { .. }))),
        );
        // A write to the disk is worth mentioning only if nothing else happens.
        if effects.is_empty() {
            effects = self.outputs(step, outputs());
        }
        self.input_and_effects(step, input, &effects)
    }

    /// Like [`step`](Self::step), without the messages and notes.
    pub(crate) fn step_without_outputs(&self, step: &Step<'_>) -> String {
        self.input_and_effects(step, step.input, &self.state_effects(step))
    }

    fn input_and_effects(&self, step: &Step<'_>, input: Option<&EventKind>, effects: &[String]) -> String {
        let (actor, effects) = (self.actor(step), list(effects));
        // A client's request says what it has called, and its result says which node responded.
        let is_implied = |input: &&EventKind| match input {
            EventKind::Call { .. } => !effects.is_empty(),
            _ => step.has(|event| matches!(event, EventKind::Return { outcome: Outcome::Ok(_), .. })),
        };
        match (input.filter(|input| !is_implied(input)).and_then(|input| self.input(step, input)), effects) {
            (Some(input), effects) if effects.is_empty() => input,
            (Some(input), effects) => format!("{input}. {} {effects}", self.capitalized(&actor)),
            (None, effects) if effects.is_empty() => format!("{actor} takes a step"),
            (None, effects) => format!("{actor} {effects}"),
        }
    }

    /// Describes a single event of a step.
    pub(crate) fn event(&self, step: &Step<'_>, event: &EventKind) -> String {
        self.input(step, event).unwrap_or_else(|| {
            let effects = match event {
                EventKind::Role { .. } => self.status_effects(step).into_iter().flatten().collect(),
                EventKind::StepFact { .. } => Vec::new(),
                EventKind::Facts { .. } => Self { is_exact: true, ..*self }.change_effects(step).concat(),
                EventKind::Applied { changes, .. } => {
                    vec![format!("has applied {}", count(*changes, "update"))]
                }
                EventKind::Note { .. } => Self { is_exact: true, ..*self }.outputs(step, [event].into_iter()),
                _ => self.outputs(step, [event].into_iter()),
            };
            let actor = self.actor(step);
            let effects = if effects.is_empty() { "reports its state".to_owned() } else { list(&effects) };
            format!("{actor} {effects}")
        })
    }

    /// Describes the event that starts a step. Returns `None` for an effect.
    fn input(&self, step: &Step<'_>, event: &EventKind) -> Option<String> {
        let actor = self.actor(step);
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
                    EventKind::FaultEnds { .. } => self
                        .heal(span)
                        .unwrap_or_else(|| format!("the fault \"{}\" ends", self.text(span.label))),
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
        let trigger = self.trace.trigger(message).map(|trigger| &self.trace.messages.all[trigger]);
        let refusal = trigger
            .filter(|trigger| trigger.summary.kind == "refused" && trigger.operations == message.operations);
        let detour = refusal
            .map(|refusal| format!(" ({} had turned it away)", self.endpoint(refusal.from)))
            .unwrap_or_default();
        format!("{} from {from} to {to} is lost because {reason}{detour}", self.message(message))
    }

    fn lock(&self, key: Key) -> String {
        let object = self.object(key, "lock");
        if matches!(&*self.trace.names().key(key), "" | "lock") {
            object
        } else {
            format!("the lock on {object}")
        }
    }

    fn command(&self, command: &OperatorCommand) -> String {
        command.describe(&self.nodes(command.nodes()))
    }

    /// Returns a verb phrase for each change to a node's role, commit index and published state.
    pub(crate) fn state_effects(&self, step: &Step<'_>) -> Vec<String> {
        let ([role, commit], [log, others]) = (self.status_effects(step), self.change_effects(step));
        role.into_iter().chain(log).chain(commit).chain(others).collect()
    }

    /// Returns the verb phrases for a new role or term, and for a new commit index.
    fn status_effects(&self, step: &Step<'_>) -> [Option<String>; 2] {
        let (before, after) = (step.before, step.after);
        // Some roles are activities, such as `recovering` and `view change`.
        let becomes = match after.role {
            "outside" => "is outside the chain".to_owned(),
            "middle" => "becomes a middle node".to_owned(),
            role if role.ends_with("ing") || role.contains(' ') => format!("enters the {role} state"),
            role => format!("becomes {role}"),
        };
        let role = step.changes_role().then(|| match after.term {
            term if before.role == after.role => format!("moves to {}", self.term(term)),
            0 => becomes,
            term => format!("{becomes} in {}", self.term(term)),
        });
        let commit = match (before.commit_index, after.commit_index) {
            (old, new) if old == new || !self.trace.has_log => None,
            (old, new) if old > new => Some(format!("lowers its commit index from {old} to {new}")),
            (old, new) if old + 1 == new => Some(format!("{} entry {new}", self.commit_verb(step))),
            (old, new) => Some(format!("{} entries {} to {new}", self.commit_verb(step), old + 1)),
        };
        [role, commit]
    }

    /// Returns the verb for a rising commit index. A follower that is ahead of every leader has only applied the entries,
    /// which a failover can still discard.
    fn commit_verb(&self, step: &Step<'_>) -> &'static str {
        let index = self.trace.step_index(step.start);
        let mut statuses = self.trace.nodes().map(|node| self.trace.status_after(node, index));
        let is_committed =
            statuses.any(|status| status.is_leader && status.commit_index >= step.after.commit_index);
        if step.after.role == "follower" && !is_committed { "applies" } else { "commits" }
    }

    /// Returns the verb phrases for changes to the log, and those for other changes.
    fn change_effects(&self, step: &Step<'_>) -> [Vec<String>; 2] {
        let entries = |select: for<'c> fn(&Change<'c>) -> Option<&'c Datum>| {
            let entries = step.changes.iter().filter_map(|change| match change.0 {
                Property::Entry(index) => Some((index, select(change)?)),
                _ => None,
            });
            self.entries(&entries.collect::<Vec<_>>())
        };
        let mut effects = Vec::new();
        let is_trimmed = !step.is_boot()
            && step.changes.iter().all(|change| match *change {
                (Property::Entry(index), Some(_), after) => {
                    after.is_none() && index <= step.after.commit_index
                }
                _ => true,
            });
        let verb = if is_trimmed { "trims the committed" } else { "removes" };
        // A node that leads at once may also append a new entry as it starts.
        let is_reloaded = step.is_boot() && !step.has(|event| matches!(event, EventKind::Appended { .. }));
        let redelivers = step.is_boot() && step.node().is_some_and(|node| self.trace.logs_deliveries(node));
        effects.extend(entries(|change| change.1).map(|old| {
            if redelivers {
                format!("has not yet applied {old} again")
            } else {
                format!("{verb} {old} from its log")
            }
        }));
        effects.extend(entries(|change| change.2).map(|new| {
            if is_reloaded {
                format!("reloads {new} from its disk")
            } else if step.is_boot() {
                // The trace does not say which entries are new.
                format!("has {new} in its log")
            } else {
                format!("appends {new} to its log")
            }
        }));
        let mut changes: Vec<&Change<'_>> = step.changes.iter().collect();
        anachron_sorted::by_key(&mut changes, |(property, ..)| !is_essential(*property));
        let mut others: Vec<String> = changes.iter().filter_map(|change| self.change(step, change)).collect();
        if others.len() > MAX_LISTED {
            let rest = format!("makes {}", count((others.len() - MAX_LISTED) as u64, "more change"));
            others.splice(MAX_LISTED.., [rest]);
        }
        [effects, others]
    }

    /// Returns a verb phrase for a change outside the log, or `None` if the reader does not need it.
    fn change(&self, step: &Step<'_>, &(property, before, after): &Change<'_>) -> Option<String> {
        let name = self.property(property);
        let old = before.map(|datum| self.datum(datum));
        let Some(datum) = after else {
            // A running node drops its bookkeeping, old votes and decided proposals as a matter of course.
            let is_routine = matches!(property, Property::VotedFor | Property::Accepted(_))
                && !step.is_boot()
                && !self.is_exact;
            return match property {
                Property::Entry(_) => None,
                _ if is_routine || !is_essential(property) => None,
                Property::VotedFor => Some(format!("forgets its vote for {}", old?)),
                Property::Holder(key) if step.after.role == "worker" => {
                    Some(format!("stops holding {}", self.lock(key)))
                }
                Property::Holder(key) | Property::Grant(key) => {
                    Some(format!("considers {} free", self.lock(key)))
                }
                Property::Lease => Some("gives up its lease".to_owned()),
                _ => Some(format!(
                    "{} {name} (was {})",
                    if step.is_boot() { "forgets" } else { "drops" },
                    old?
                )),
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
            Property::Promised if step.is_boot() => format!("recalls a promise for ballot {new}"),
            Property::Promised => format!("promises ballot {new}"),
            Property::Accepted(slot) if step.is_boot() => {
                format!("still has its vote for {} in slot {slot}", self.entry(datum))
            }
            Property::Accepted(slot) => format!("accepts {} for slot {slot}", self.entry(datum)),
            Property::Follows if step.after.role == "controller" => format!("appoints {new} as leader"),
            Property::Follows if !is_self => format!("follows {new}"),
            Property::Lease if before.is_none() => format!("holds a lease until {new}"),
            Property::Members => format!("takes the members to be {new}"),
            Property::InSync => format!("takes the in-sync replicas to be {new}"),
            Property::Holder(key) if step.after.role == "worker" => {
                format!("holds {} for {new}", self.lock(key))
            }
            Property::Holder(key) => format!("considers {} held by {new}", self.lock(key)),
            Property::Fence(_) => format!("records {new} as the {name}"),
            _ if self.is_exact => format!("records {name} = {new}"),
            Property::Grant(key) => format!("updates its record of {}", self.lock(key)),
            _ => return None,
        };
        Some(
            old.filter(|old| self.is_exact && !old.is_empty())
                .map_or_else(|| phrase.clone(), |old| format!("{phrase} (was {old})")),
        )
    }

    /// Returns verb phrases for the results, disk writes, notes, violations and messages among `events`.
    fn outputs<'e>(&self, step: &Step<'_>, events: impl Iterator<Item = &'e EventKind>) -> Vec<String> {
        let (mut effects, mut notes) = (Vec::new(), 0);
        let mut sent: Vec<(String, &Message<'_>, Vec<String>)> = Vec::new();
        for event in events {
            match event {
                EventKind::Return { id, outcome, .. } => effects.push(self.result(step, *id, outcome)),
                EventKind::Appended { .. } if !self.is_exact => effects.push("writes to its disk".to_owned()),
                EventKind::Note { text, .. } if self.is_exact && notes < MAX_OUTPUTS => {
                    effects.push(format!("notes {}", self.quoted(text)));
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
            match message.from {
                Endpoint::Client(_) if !self.is_exact => {
                    format!("asks {receivers} {}", self.client_request(message))
                }
                _ => format!("sends {what} to {receivers}"),
            }
        }));
        effects.extend((sent.len() > MAX_OUTPUTS).then(|| "sends other messages".to_owned()));
        effects
    }

    /// Returns a verb phrase for the end of an operation, from its client's point of view.
    fn result(&self, step: &Step<'_>, id: OperationId, outcome: &Outcome) -> String {
        let responder = self.trace.delivered_in(step).and_then(Message::sender);
        let source = responder.map(|node| ReadSource { node, forwarder: None });
        let from = self.source(source, "from");
        match (outcome, self.history.records.get(id.index())) {
            (Outcome::Ok(_), None) => format!("receives a result{from}"),
            (Outcome::Ok(reply), Some(record)) => match (self.write_result(record), reply) {
                (Some(result), _) => format!("learns{from} that {result}"),
                (None, Reply::Done) => {
                    format!("learns{from} that its request {} succeeded", self.request(record))
                }
                (None, _) if record.operation.is_read() => self.predicate(record, source),
                (None, _) => format!("receives a response{from} and {}", self.predicate(record, None)),
            },
            (Outcome::Failed, _) => "learns that the operation failed".to_owned(),
            (Outcome::Unknown, Some(record)) if !record.operation.is_read() => {
                format!(
                    "gives up without a result, so its request {} may or may not take effect",
                    self.request(record)
                )
            }
            (Outcome::Unknown, _) => "gives up without a result".to_owned(),
        }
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
