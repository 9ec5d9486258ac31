//! Lists the clauses that a trace supports, and checks that a text consists only of those.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::trace::{NodeState, Trace, number, text};

/// Ends a part of a clause that may be cut short with an ellipsis.
pub(super) const CUT: char = '\u{1}';

/// What may stand between clauses.
const SEPARATORS: [&str; 6] = [", ", " and ", ". ", "; ", " [", "]"];

/// The displayed names of the properties that a trace file names differently.
const LABELS: [(&str, &str); 8] = [
    ("follows", "leader"),
    ("place", "index"),
    ("decided places", "decided up to"),
    ("agree up to", "logs match up to"),
    ("updates held back", "buffered updates"),
    ("asks", "request"),
    ("holds", "stored value"),
    ("greatest token", "highest token"),
];

/// Returns the number of clauses in `text`, or the part at which it stops being a sequence of `clauses`.
pub(super) fn count_clauses<'a>(text: &'a str, clauses: &[String]) -> Result<usize, &'a str> {
    let mut unsupported = text;
    for rest in clauses.iter().filter_map(|clause| strip_clause(text, clause)) {
        if ["", ".", "]"].contains(&rest) {
            return Ok(1);
        }
        for next in SEPARATORS.iter().filter_map(|separator| rest.strip_prefix(separator)) {
            match count_clauses(next, clauses) {
                Ok(count) => return Ok(count + 1),
                Err(rest) if rest.len() < unsupported.len() => unsupported = rest,
                Err(_) => {}
            }
        }
    }
    Err(unsupported)
}

fn strip_clause<'a>(mut text: &'a str, clause: &str) -> Option<&'a str> {
    for part in clause.split(CUT) {
        let shortened = || text.split_once('…').filter(|(start, _)| part.starts_with(start));
        text = text.strip_prefix(part).or_else(|| Some(shortened()?.1))?;
    }
    Some(text)
}

pub(super) fn list(items: &[String]) -> String {
    match items {
        [rest @ .., last] if !rest.is_empty() => format!("{} and {last}", rest.join(", ")),
        _ => items.concat(),
    }
}

pub(super) fn counted(count: usize, noun: &str) -> String {
    anachron_report::number::count(count as u64, noun)
}

pub(super) fn label(name: &str) -> String {
    if let Some(node) = name.strip_suffix(" has up to") {
        return format!("match index of {node}");
    }
    let (stem, key) = name.split_at(name.find(" for ").unwrap_or(name.len()));
    format!("{}{key}", LABELS.iter().find(|(own, _)| *own == stem).map_or(stem, |(_, label)| label))
}

/// Names a node or a client.
fn name_of(trace: &Trace, name: &str) -> String {
    match name {
        _ if trace.is_node(name) => name.to_owned(),
        "probe" => "a liveness probe".to_owned(),
        _ => format!("client {name}"),
    }
}

/// Returns the clauses for the event at `position`, if it can start a step.
pub(super) fn of_input(trace: &Trace, position: usize) -> Vec<String> {
    let event = &trace.events[position];
    let actor = name_of(trace, trace.actor(event));
    let label = text(&event["label"]);
    let route = || ["label", "from", "to"].map(|field| text(&trace.message(event)[field]));
    match text(&event["what"]) {
        "delivered" => {
            let [label, from, _] = route();
            vec![format!("{actor} receives `{label}{CUT}` from {}", name_of(trace, from))]
        }
        "lost" => {
            let [label, from, to] = route();
            let [from, to] = [from, to].map(|name| name_of(trace, name));
            let reason = match text(&event["why"]) {
                "receiver down" => format!("{to} is down"),
                why if why.contains("cut") => "the link is cut".to_owned(),
                _ => "the network drops it".to_owned(),
            };
            let loss = format!("`{label}{CUT}` from {from} to {to} is lost because {reason}");
            let is_refusal = |sent: &&Json| {
                sent["type"] == "refused" && sent["operations"] == trace.message(event)["operations"]
            };
            let refusals = trace.events[..position].iter().filter(is_refusal);
            refusals
                .map(|sent| format!("{loss} ({} had turned it away)", text(&sent["from"])))
                .chain([loss.clone()])
                .collect()
        }
        "call" => {
            let request = trace.all("sent").find(|sent| sent["operations"][0] == event["operation"]);
            let operation = request.and_then(|sent| text(&sent["label"]).rsplit_once(" ("));
            Vec::from_iter(operation.map(|(operation, _)| format!("{actor} calls `{operation}{CUT}`")))
        }
        "operator" => {
            let (nodes, words): (Vec<_>, Vec<_>) =
                label.split(' ').map(str::to_owned).partition(|word| trace.is_node(word));
            let nodes = list(&nodes);
            let command = match &*words.join(" ") {
                "Promote" => "take over as leader".to_owned(),
                "Add learner" => format!("add {nodes} as a learner"),
                "Add voter" => format!("add {nodes} as a voter"),
                "Set voters" => format!("make {nodes} the voters"),
                _ => label.to_lowercase(),
            };
            vec![format!("an operator tells {actor} to {command}")]
        }
        "crashed" => vec![format!("{actor} crashes{}", lost_data(trace, position))],
        "timer" => vec![format!("{actor}'s timer `{label}{CUT}` fires")],
        "synced" => vec![format!("{actor} finishes syncing its disk")],
        "booted" if event["boot"] == 1 => vec![format!("{actor} starts")],
        "booted" => vec![format!("{actor} restarts")],
        "paused" => vec![format!("{actor} pauses")],
        "resumed" => vec![format!("{actor} resumes")],
        _ => Vec::new(),
    }
}

fn lost_data(trace: &Trace, position: usize) -> String {
    let crash = &trace.events[position];
    let mut appended = 0;
    let mut synced = 0;
    let mut lost_earlier = 0;
    for event in trace.events[..position].iter().filter(|event| event["node"] == crash["node"]) {
        appended += u64::from(event["what"] == "appended");
        synced = synced.max(number(&event["records"]));
        lost_earlier += number(&event["lost_records"]);
    }

    let lost = number(&crash["lost_records"]);
    let records = |noun| counted(lost.try_into().unwrap(), noun);
    match lost {
        0 => String::new(),
        _ if lost + synced <= appended => format!(" and loses {}", records("unsynced record")),
        _ if lost + lost_earlier == appended => format!(" and loses its disk ({})", records("record")),
        _ => format!(" and loses {}, including synced data", records("record")),
    }
}

/// Returns the verb phrases for the notes and messages among a step's events.
pub(super) fn of_outputs(trace: &Trace, events: &[Json]) -> Vec<String> {
    let notes = events.iter().filter(|event| event["what"] == "note");
    let mut clauses: Vec<_> = notes.map(|note| format!("notes `{}{CUT}`", text(&note["text"]))).collect();

    let sent: Vec<&Json> = events.iter().filter(|event| event["what"] == "sent").collect();
    let field = if sent.len() == 1 { "label" } else { "type" };
    let messages: BTreeSet<&str> = sent.iter().map(|sent| text(&sent[field])).collect();
    for &message in &messages {
        let mut seen = BTreeSet::new();
        let receivers = sent.iter().filter(|sent| sent[field] == message && seen.insert(text(&sent["to"])));
        let receivers: Vec<_> = receivers.map(|sent| name_of(trace, text(&sent["to"]))).collect();
        clauses.push(format!("sends `{message}{CUT}` to {}{CUT}", list(&receivers)));
    }
    clauses.extend((messages.len() > 3).then(|| "sends other messages".to_owned()));
    clauses
}

/// Returns the verb phrases for a change of role, term or commit index.
pub(super) fn of_status(trace: &Trace, before: &NodeState, after: &NodeState, is_boot: bool) -> Vec<String> {
    let mut clauses = Vec::new();
    let term = trace.term(after.term);
    if before.term != after.term {
        clauses.push(format!("moves to {term}"));
    }
    if before.role != after.role || is_boot {
        let role = &after.role;
        let suffix = if after.term == 0 { String::new() } else { format!(" in {term}") };
        let forms = [
            format!("becomes {role}"),
            format!("becomes a {role} node"),
            format!("enters the {role} state"),
            format!("is {role} the chain"),
        ];
        clauses.extend(forms.map(|form| form + &suffix));
    }

    let (old, new) = (before.commit, after.commit);
    if new < old {
        clauses.push(format!("lowers its commit index from {old} to {new}"));
    } else if new > old {
        let entries =
            if new == old + 1 { format!("entry {new}") } else { format!("entries {} to {new}", old + 1) };
        clauses.extend(["commits", "applies"].map(|verb| format!("{verb} {entries}")));
    }
    clauses
}

/// Describes the log entries of `state` that `other` does not have, and returns the last one's index.
fn entries_only_in(state: &NodeState, other: &NodeState) -> Option<(String, u64)> {
    let own = state.facts.iter().filter(|&(name, value)| other.facts.get(name) != Some(value));
    let indices: BTreeSet<u64> =
        own.filter_map(|(name, _)| name.strip_prefix("entry ")?.parse().ok()).collect();
    let (&first, &last) = indices.first().zip(indices.last())?;
    let entries = match indices.len() as u64 {
        1 => format!("entry {first} ({}{CUT})", state.facts[&format!("entry {first}")]),
        count if first + count == last + 1 => format!("entries {first} to {last}"),
        count => format!("{count} entries"),
    };
    Some((entries, last))
}

/// Returns the verb phrases for the changes to a node's log and other properties.
pub(super) fn of_changes(node: &str, before: &NodeState, after: &NodeState, is_boot: bool) -> Vec<String> {
    let mut clauses = Vec::new();
    if let Some((entries, last)) = entries_only_in(before, after) {
        clauses.push(format!("removes {entries} from its log"));
        clauses.extend((last <= after.commit).then(|| format!("trims the committed {entries} from its log")));
        clauses.extend(is_boot.then(|| format!("has not yet applied {entries} again")));
    }
    if let Some((entries, _)) = entries_only_in(after, before) {
        clauses.push(format!("has {entries} in its log"));
        clauses.push(if is_boot {
            format!("reloads {entries} from its disk")
        } else {
            format!("appends {entries} to its log")
        });
    }

    let mut names: BTreeSet<&String> = before.facts.keys().chain(after.facts.keys()).collect();
    names.retain(|&name| !name.starts_with("entry ") && before.facts.get(name) != after.facts.get(name));
    for &name in &names {
        let old = before.facts.get(name).map_or("", String::as_str);
        let was = if old.is_empty() { String::new() } else { format!(" (was {old}{CUT})") };
        match after.facts.get(name) {
            Some(new) => {
                clauses.extend(of_new_value(node, name, new).into_iter().map(|clause| clause + &was));
            }
            None => clauses.extend(of_removal(name, old)),
        }
    }
    // The text leaves out some routine changes.
    clauses.extend(
        (1..=names.len().saturating_sub(4)).map(|count| format!("makes {}", counted(count, "more change"))),
    );
    clauses
}

fn of_new_value(node: &str, name: &str, value: &str) -> Vec<String> {
    let new = format!("{value}{CUT}");
    let argument = name.rsplit(' ').next().unwrap();
    let mut clauses = match name {
        "voted for" => vec![format!("votes for {}", if value == node { "itself" } else { value })],
        "clock" => vec![format!("sets its logical clock to {new}")],
        "vector" => vec![format!("sets its version vector to {new}")],
        "promised" => vec![format!("promises ballot {new}"), format!("recalls a promise for ballot {new}")],
        "follows" => vec![format!("follows {new}"), format!("appoints {new} as leader")],
        "lease" => vec![format!("holds a lease until {new}")],
        "members" => vec![format!("takes the members to be {new}")],
        "in sync" => vec![format!("takes the in-sync replicas to be {new}")],
        _ if name.starts_with("accepted in slot ") => {
            vec![
                format!("accepts {new} for slot {argument}"),
                format!("still has its vote for {new} in slot {argument}"),
            ]
        }
        _ if name.starts_with("holder of ") => {
            vec![
                format!("holds the lock on {argument} for {new}"),
                format!("considers the lock on {argument} held by {new}"),
            ]
        }
        _ => vec![format!("stores {name}={new}"), format!("stores {}", versions(name, value))],
    };
    clauses.extend([
        format!("records {} = {new}", label(name)),
        format!("records {new} as the {}", label(name)),
    ]);
    clauses
}

/// Converts `5 at 2@n1` to `x=5 (timestamp 2@n1)`, and likewise for siblings.
fn versions(key: &str, value: &str) -> String {
    let version = |version: &str| {
        let (value, clock) = version.rsplit_once(" at ").unwrap_or((version, ""));
        let noun = if clock.contains('[') { "vector" } else { "timestamp" };
        format!("{key}={value}{CUT} ({noun} {clock}{CUT})")
    };
    match value.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) {
        Some(siblings) => {
            format!("the siblings {}", list(&siblings.split(", ").map(version).collect::<Vec<_>>()))
        }
        None => version(value),
    }
}

fn of_removal(name: &str, old: &str) -> Vec<String> {
    match name.split_once(" of ").unwrap_or((name, "")) {
        ("voted for", _) => vec![format!("forgets its vote for {old}")],
        ("lease", _) => vec!["gives up its lease".to_owned()],
        ("holder" | "grant", key) => {
            vec![format!("stops holding the lock on {key}"), format!("considers the lock on {key} free")]
        }
        _ => ["forgets", "drops"].map(|verb| format!("{verb} {} (was {old}{CUT})", label(name))).into(),
    }
}
