//! Words the evidence for a level in a textbook's terms and notation.
//!
//! ```text
//! P3 and P4 disagree on the order of two writes:
//!   P3 sees P2:W(x)b, then P1:W(x)a.
//! ```

use std::collections::BTreeMap;

use anachron_checker::GuaranteeResult;
use anachron_checker::levels::{Evidence, Level, Link, LinkReason};
use anachron_vocabulary::{ClientId, Operation, OperationId, Outcome, Reply};

use super::MAX_OPERATIONS;
use crate::check::{History, Value};

/// The maximum number of operations that are listed of an order.
const MAX_LISTED: usize = 30;

/// Replaces the lines of evidence.
pub(super) fn explain(result: &mut GuaranteeResult, level: Level, history: &History) {
    let name = |id| format_operation(history, id);
    let order = |ids: &[OperationId]| {
        let listed: Vec<String> = ids.iter().copied().take(MAX_LISTED).map(name).collect();
        listed.join(", ") + if ids.len() > MAX_LISTED { ", ..." } else { "" }
    };
    let path = |headline: String, links: &[Link]| {
        std::iter::once(headline).chain(links.iter().map(|link| format_link(history, link))).collect()
    };
    let viewer = |client: Option<ClientId>| {
        client.map_or_else(String::new, |client| format!(" in the view of {}", history.client_name(client)))
    };
    let Some(evidence) = &result.level_evidence else { return };
    result.evidence = match evidence {
        // The orders that witness other levels need not be legal.
        Evidence::Order(ids) if level == Level::Sequential => vec![format!("A legal order: {}", order(ids))],
        Evidence::Views(views) => {
            let views = views
                .iter()
                .map(|view| format!("  {} sees {}", history.client_name(view.client), order(&view.order)));
            std::iter::once("Each process has a legal order of its own:".to_owned()).chain(views).collect()
        }
        Evidence::ThinAir { read } => {
            vec![format!(
                "{} returns a value that no process writes, and that is not the initial one.",
                name(*read)
            )]
        }
        Evidence::Cycle { client, links } => {
            path(format!("The required order has a cycle{}:", viewer(*client)), links)
        }
        Evidence::InitialOverwritten { client, links } => path(
            format!("A read returns the initial value, but must follow a write{}:", viewer(*client)),
            links,
        ),
        Evidence::Overwritten { by, links } => {
            path(format!("A read returns a value that {} has overwritten:", name(*by)), links)
        }
        Evidence::NoOrder { .. } => {
            vec!["No interleaving that keeps each process's order gives these results.".to_owned()]
        }
        _ => return,
    };
}

/// Replaces the evidence against sequential consistency if two clients disagree on an order. Written values must be unique.
pub(super) fn explain_disagreement(result: &mut GuaranteeResult, history: &History) {
    let Some(sightings) = find_disagreement(history) else { return };
    let [first, second] = sightings.map(|sighting| history.client_name(sighting.client));
    result.evidence = vec![format!("{first} and {second} disagree on the order of two writes:")];
    result.operations = sightings[0].writes.to_vec();
    for Sighting { client, reads, writes } in sightings {
        let [earlier, later] = writes.map(|write| format_operation(history, write));
        result.evidence.push(format!("  {} sees {earlier}, then {later}.", history.client_name(client)));
        result.operations.extend(reads);
    }
}

/// Two reads by one client, and the two writes to one object that they returned.
#[derive(Clone, Copy)]
struct Sighting {
    client: ClientId,
    reads: [OperationId; 2],
    writes: [OperationId; 2],
}

/// Finds two clients that read two writes in opposite orders, which is easier to follow than the cycle that it causes.
fn find_disagreement(history: &History) -> Option<[Sighting; 2]> {
    if history.records.len() > MAX_OPERATIONS {
        return None;
    }
    let mut writers = BTreeMap::new();
    for (id, record) in history.iter().filter(|(_, record)| record.outcome != Outcome::Failed) {
        if let Operation::Write(value) = &record.operation {
            writers.insert((record.key, value), id);
        }
    }
    let mut earlier = BTreeMap::<_, Vec<(OperationId, OperationId)>>::new();
    let mut sightings = BTreeMap::<_, Sighting>::new();
    for (read, record) in history.iter() {
        let Outcome::Ok(Reply::Value(value)) = &record.outcome else { continue };
        let Some(&write) = writers.get(&(record.key, value)) else { continue };
        let earlier = earlier.entry((record.client, record.key)).or_default();
        for &(first_read, first_write) in earlier.iter().filter(|(_, other)| *other != write) {
            let sighting =
                Sighting { client: record.client, reads: [first_read, read], writes: [first_write, write] };
            if let Some(&opposite) =
                sightings.get(&[write, first_write]).filter(|other| other.client != record.client)
            {
                return Some([opposite, sighting]);
            }
            sightings.insert(sighting.writes, sighting);
        }
        earlier.push((read, write));
    }
    None
}

fn format_link(history: &History, link: &Link) -> String {
    let name = |id| format_operation(history, id);
    let reason = match link.why {
        LinkReason::Initial => "as it precedes every write".to_owned(),
        LinkReason::Session => "by program order".to_owned(),
        LinkReason::ReadsFrom => "which reads its value".to_owned(),
        LinkReason::Causal => "which causally depends on it".to_owned(),
        LinkReason::NotYet => "which overwrites the value that was read".to_owned(),
        LinkReason::Overwritten { read } => {
            format!("because {} follows the first but returns the second", name(read))
        }
        LinkReason::NotOlder { read, met } => {
            format!("because {} returns the second after {} made the first visible", name(read), name(met))
        }
    };
    let [from, to] = [link.from, link.to].map(|end| end.map_or_else(|| "the initial value".to_owned(), name));
    format!("  {from} precedes {to}, {reason}.")
}

/// Formats an operation as `P1:W(x)1` or `A:q.dequeue():x`.
fn format_operation(history: &History, id: OperationId) -> String {
    let record = history.record(id);
    let client = history.client_name(record.client);
    let object = history.key_name(record.key);
    let access = |letter, value| match object {
        "" | "register" => format!("{client}:{letter}({})", format_value(value)),
        _ => format!("{client}:{letter}({object}){}", format_value(value)),
    };
    let result = match (&record.operation, &record.outcome) {
        (Operation::Write(value), _) => return access('W', value),
        (Operation::Read, Outcome::Ok(Reply::Value(value))) => return access('R', value),
        (_, Outcome::Ok(Reply::Value(value))) => format!(":{}", format_value(value)),
        (_, Outcome::Ok(Reply::Answer(answer))) => format!(":{answer}"),
        _ => String::new(),
    };
    let arguments: Vec<String> = record.operation.arguments().iter().map(format_value).collect();
    let dot = if object.is_empty() { "" } else { "." };
    format!("{client}:{object}{dot}{}({}){result}", record.operation.name(), arguments.join(","))
}

fn format_value(value: &Value) -> String {
    match value {
        Value::Null => "NIL".to_owned(),
        Value::Text(text)
            if text.starts_with(char::is_alphabetic) && text.chars().all(char::is_alphanumeric) =>
        {
            text.to_string()
        }
        Value::List(elements) => {
            format!("{{{}}}", elements.iter().map(format_value).collect::<Vec<_>>().join(","))
        }
        other => other.to_string(),
    }
}
