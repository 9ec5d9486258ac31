//! Puts the statements about a failure into words.

use anachron_history::Record;
use anachron_node::{Datum, Property};
use anachron_sorted::SortedSet;
use anachron_trace::Endpoint;
use anachron_vocabulary::{Key, NodeId};

use super::statement::{Circumstance, Held, Remark, Statement, Unserved};
use crate::number::{count, thousands};
use crate::phrases::{Phrases, list};
use crate::trace_index::{Change, Step};

/// The maximum number of changes that are listed for a broken promise.
const MAX_CHANGES: usize = 5;

impl Statement<'_> {
    pub(super) fn say(&self, phrases: &Phrases<'_>) -> String {
        match self {
            Self::ConflictingEntries(index, entries) => {
                let [ours, theirs] = entries.map(|entry| describe_entry(phrases, entry));
                format!("The first entry whose command differs is entry {index}: {ours}; {theirs}.")
            }
            Self::FinalValues(key, values) => {
                let values =
                    values.map(|(node, value)| (node, value.map(|value| phrases.text(&value.to_string()))));
                format!("When the replicas are compared, {}.", contrast(phrases, *key, values))
            }
            Self::Difference { key, copies, agreement } => {
                let index = copies[0].step.after.commit_index;
                let difference = describe_difference(phrases, *key, copies);
                let agreement = agreement
                    .map(|step| format!(" They agreed at commit index {}.", step.after.commit_index));
                format!("At commit index {index}, {difference}.{}", agreement.unwrap_or_default())
            }
            Self::BrokenPromise(step) => describe_changes(phrases, step),
            Self::ShortLog { last_index, written } => {
                let node = phrases.actor(written);
                format!("The log of {node} ends at entry {last_index}, but another node's is longer.")
            }
            Self::Losses { exchanged, period: [from, to] } => format!(
                "Messages were still being lost: the network dropped {} of the {} that the nodes exchanged from {} to {}.",
                thousands(exchanged.iter().filter(|message| message.is_dropped()).count() as u64),
                thousands(exchanged.len() as u64),
                phrases.time(*from),
                phrases.time(*to)
            ),
            Self::Unserved(unserved) => unserved.say(phrases),
            Self::Untraced(since) => {
                format!(
                    "Most steps before {} are not traced. To see them, shrink the run.",
                    phrases.time(*since)
                )
            }
        }
    }
}

impl Remark<'_> {
    pub(super) fn say(&self, phrases: &Phrases<'_>, step: &Step<'_>) -> String {
        match self {
            Self::MakesPromise => "this step makes the promise".to_owned(),
            Self::BreaksPromise => "this step breaks the promise".to_owned(),
            Self::Interrupts => "during its last step, whose calls may not all take effect".to_owned(),
            Self::NoReaction => "no visible reaction".to_owned(),
            Self::UnsyncedSend(message) => {
                format!(
                    "{} leaves before this step's records are synced",
                    phrases.quoted(&message.summary.kind)
                )
            }
            Self::Update { index, entry, earlier_index } => {
                let repetition =
                    earlier_index.map(|earlier| format!("; the same operation was also entry {earlier}"));
                format!(
                    "the update is entry {index}: `{}`{}",
                    phrases.datum(entry),
                    repetition.unwrap_or_default()
                )
            }
            Self::LastProgress => {
                let end = phrases.time(phrases.trace.until);
                format!("{} applies no further update until at least {end}", phrases.actor(step))
            }
            Self::Recurs(later) => {
                let nodes: SortedSet<_> = later.iter().filter_map(|step| step.node()).collect();
                let nodes = phrases.nodes(&Vec::from_iter(nodes));
                let place = if nodes.is_empty() { nodes } else { format!(" on {nodes}") };
                let until = phrases.time(later.last().map_or(step.at, |last| last.at));
                format!("and {}{place}, until {until}", count(later.len() as u64, "similar event"))
            }
        }
    }
}

impl Circumstance<'_> {
    pub(super) fn say(&self, phrases: &Phrases<'_>) -> String {
        match self {
            Self::TraceStarts(step) => {
                format!(
                    "the full trace starts, and {} already has the state in question",
                    phrases.actor(step)
                )
            }
            Self::NoMajority { requests, lost } => {
                let unreachable: Vec<_> =
                    lost.iter().filter_map(|request| request.receiving_peer()).collect();
                format!(
                    "{} asks for votes, but its requests to {} are lost",
                    phrases.endpoint(requests[0].from),
                    phrases.nodes(&unreachable)
                )
            }
            Self::HeldLock { key, holder, attempts, .. } => {
                let holder = phrases.session(*holder);
                let waiting = describe_waiting(phrases, &holder, attempts);
                format!("{holder} holds {} from now on{waiting}", phrases.object(*key, "lock"))
            }
            Self::Arrival(message) => {
                let [sender, receiver] = [message.from, message.to].map(|end| phrases.endpoint(end));
                format!("{receiver} receives {} from {sender}", phrases.message(message))
            }
            Self::FailedRequest { request, error } => {
                let problem = if error.is_some() { "an error" } else { "no response" };
                format!("{}, which gets {problem}", Self::Arrival(request).say(phrases))
            }
            Self::LastResponse(response, unserved) => {
                let name = phrases.node(unserved.node);
                let kind = unserved.missing_response();
                let [sender, client] = [response.from, response.to].map(|end| phrases.endpoint(end));
                let response = phrases.message(response);
                if unserved.has_stopped {
                    format!("{name}'s last {kind} goes to {client}: {response}")
                } else {
                    format!("{sender} sends {client} a {kind} to a request that {name} received: {response}")
                }
            }
        }
    }
}

impl Unserved<'_> {
    fn missing_response(&self) -> &'static str {
        if self.is_silent { "response" } else { "successful response" }
    }

    fn say(&self, phrases: &Phrases<'_>) -> String {
        let name = phrases.node(self.node);
        let failed = count(self.failed.len() as u64, "request");

        if self.earlier.is_empty() {
            let verb = if self.is_silent { "responded to" } else { "served" };
            format!("{name} received {failed}, and {verb} none.")
        } else if self.has_stopped {
            let activity = if self.is_silent { "responding" } else { "serving clients" };
            let earlier = count(self.earlier.len() as u64, "request");
            format!("{name} stopped {activity} after {earlier}, and received {failed} after that.")
        } else {
            let total = count((self.earlier.len() + self.failed.len()) as u64, "request");
            format!("{name} received {total}, and the last {failed} got no {}.", self.missing_response())
        }
    }
}

fn describe_entry(phrases: &Phrases<'_>, Held { node, step, datum }: Held<'_>) -> String {
    let entry = datum.map(|entry| phrases.datum(entry)).unwrap_or_default();
    format!("as of {}, {} has `{entry}`", phrases.time(step.at), phrases.node(node))
}

fn describe_difference(phrases: &Phrases<'_>, key: Option<Key>, copies: &[Held<'_>; 2]) -> String {
    let Some(key) = key else {
        return format!("{} have applied different updates", phrases.nodes(&copies.map(|copy| copy.node)));
    };
    contrast(phrases, key, copies.map(|copy| (copy.node, copy.datum.map(|datum| phrases.datum(datum)))))
}

/// Returns `n1 has x = 1, but n2 has no x`.
fn contrast(phrases: &Phrases<'_>, key: Key, values: [(NodeId, Option<String>); 2]) -> String {
    let name = phrases.property(Property::Value(key));
    let [ours, theirs] = values.map(|(node, value)| match value {
        Some(value) => format!("{} has {name} = {value}", phrases.node(node)),
        None => format!("{} has no {name}", phrases.node(node)),
    });
    format!("{ours}, but {theirs}")
}

/// Names the clients other than its holder that have tried to acquire a lock.
fn describe_waiting(phrases: &Phrases<'_>, holder: &str, attempts: &[&Record]) -> String {
    let clients: SortedSet<_> = attempts.iter().map(|record| record.client).collect();
    let names = clients.into_iter().map(|client| phrases.endpoint(Endpoint::Client(client)));
    let names: Vec<String> = names.filter(|name| name != holder).collect();
    if names.is_empty() {
        String::new()
    } else {
        format!(", and no attempt by {} to acquire it succeeds", list(&names))
    }
}

/// Compares a node's state after the step that breaks a promise with the state that upheld it.
fn describe_changes(phrases: &Phrases<'_>, step: &Step<'_>) -> String {
    let mut changes = Vec::new();
    if step.after.term != step.before.term {
        changes.push(format!("{} (was {})", phrases.term(step.after.term), phrases.term(step.before.term)));
    }

    // The values and the log would crowd out the protocol's own state, so they come last.
    let mut others: Vec<&Change<'_>> = step.changes.iter().collect();
    others.retain(|(property, ..)| !matches!(property, Property::Matched(_) | Property::Follows));
    anachron_sorted::by_key(&mut others, |(property, ..)| match property {
        Property::Value(_) => 2,
        Property::Entry(_) => 1,
        _ => 0,
    });
    changes.extend(
        others
            .into_iter()
            .map(|&(property, before, after)| describe_change(phrases, property, before, after)),
    );
    changes.truncate(MAX_CHANGES);

    let name = phrases.actor(step);
    match (changes.is_empty(), step.is_boot()) {
        (true, _) => {
            format!("The step that breaks the promise changes no term, entry or value that {name} reports.")
        }
        (false, true) => {
            format!("What {name} recovers differs from what it had: {}.", changes.join("; "))
        }
        (false, false) => {
            format!("The step that breaks the promise changes {name}: {}.", changes.join("; "))
        }
    }
}

fn describe_change(
    phrases: &Phrases<'_>,
    property: Property,
    before: Option<&Datum>,
    after: Option<&Datum>,
) -> String {
    let name = phrases.property(property);
    let old = before.map(|datum| format!(" (was {})", phrases.datum(datum))).unwrap_or_default();
    match after {
        Some(datum) => format!("{name} = {}{old}", phrases.datum(datum)),
        None => format!("no {name}{old}"),
    }
}
