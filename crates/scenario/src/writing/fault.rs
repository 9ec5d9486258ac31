//! Faults of the script: when, what, and whom they strike.

use std::cell::Cell;

use anachron_vocabulary::{Endpoint, NodeId, VirtualTime};
use anachron_world::{Fault, Field, ScheduledFault, UnsyncedTail};
use serde_json::{Value as Json, json};

use super::names::{LEADING, Names};
use super::quantity::{distribution, duration, moment, ratio, signed};
use super::{Object, WriteError};

/// One fault with its times and its label.
pub(crate) fn written(scheduled: &ScheduledFault, names: &Names<'_>) -> Result<Json, WriteError> {
    let ScheduledFault { at, until, fault, label } = scheduled;
    let (at, lasting, fault) = match fault {
        Fault::AtRandom { after, lasting, fault } if *at == VirtualTime::ZERO => {
            (distribution(after), lasting.as_ref().map(distribution), &**fault)
        }
        Fault::Acknowledged { writes, lasting, fault } => {
            (json!({"acknowledged": writes}), lasting.as_ref().map(distribution), &**fault)
        }
        fault => (json!(moment(*at)), None, fault),
    };
    let usual = fault.label(&|end| names.end(end).to_owned());
    let template;
    let fault = match fault {
        Fault::AtLeader(each) => {
            template = at_leader(each).ok_or_else(|| {
                WriteError::new("cannot write a fault whose other targets depend on which node is the leader")
            })?;
            &template
        }
        fault => fault,
    };
    let Action { kind, mut fields, end, victims } = action(fault, names)?;
    let mut object = Object::default().with("at", at);
    if let Some(until) = until {
        if let Some(end) = end {
            fields = fields.with(end, moment(*until));
        } else {
            object = object.with("until", moment(*until));
        }
    }
    let mut value = match victims {
        Victims::Whole(value) => value,
        Victims::Nodes(nodes) if fields.is_empty() => nodes,
        Victims::Nodes(nodes) => Object::default().with("nodes", nodes).into(),
        Victims::Links(links) => links.into(),
    };
    if let Json::Object(value) = &mut value {
        value.extend(fields.0);
    }
    Ok(object
        .with_some("lasting", lasting)
        .with(kind, value)
        .with_unless(*label == usual, "label", &**label)
        .into())
}

/// What a fault does, in the file's words.
struct Action {
    kind: &'static str,
    fields: Object,
    /// The field of its own that says when it ends.
    end: Option<&'static str>,
    victims: Victims,
}

/// Whom it strikes, and where that stands.
enum Victims {
    /// The value says nothing else.
    Whole(Json),
    /// The value, or its field `nodes`.
    Nodes(Json),
    /// The fields `from`, `to` and `both_ways`.
    Links(Object),
}

fn action(fault: &Fault, names: &Names<'_>) -> Result<Action, WriteError> {
    let parts = fault.parts();
    let first = parts.first().ok_or_else(|| WriteError::new("cannot write a fault that has no target"))?;
    let (kind, fields) = words(first)?;
    if parts.iter().any(|part| words(part).map_or(true, |(other, its)| other != kind || its.0 != fields.0)) {
        return Err(WriteError::new("cannot write a fault that combines different types of fault"));
    }
    let victims = match first {
        Fault::Partition { groups } => {
            let group = |group: &Vec<Endpoint>| group.iter().map(|&end| names.end(end)).collect::<Vec<_>>();
            Victims::Whole(json!(groups.iter().map(group).collect::<Vec<_>>()))
        }
        Fault::Isolate { alone } => Victims::Whole(names.ends(alone)),
        Fault::ClientCrash { .. } | Fault::SessionExpiry { .. } => {
            Victims::Whole(names.ends(&fault.endpoints()))
        }
        first => match first.links() {
            Some([from, to]) => {
                let is_back = |part: &Fault| part.links() == Some([to, from]);
                let links = Object::default().with("from", names.ends(from)).with("to", names.ends(to));
                Victims::Links(links.with_unless(!parts.get(1).is_some_and(is_back), "both_ways", true))
            }
            None => Victims::Nodes(names.ends(&fault.endpoints())),
        },
    };
    let end = matches!(kind, "crash" | "crash-writing" | "crash-syncing").then_some("restart");
    Ok(Action { kind, fields, end, victims })
}

/// The kind of a single fault, and its fields beside the victims.
fn words(fault: &Fault) -> Result<(&'static str, Object), WriteError> {
    let told = fault
        .told()
        .ok_or_else(|| WriteError::new("cannot write a fault that is nested in another fault"))?;
    Ok((told.kind, fields(&told.fields)))
}

/// The fields of a fault, or of a kind that is drawn.
pub(crate) fn fields(fields: &[(&'static str, Field<'_>)]) -> Object {
    let mut object = Object::default();
    for &(name, field) in fields {
        object = match field {
            Field::Duration(length) => object.with(name, duration(length)),
            Field::Step(nanos) => object.with(name, signed(nanos)),
            Field::Probability(probability) => object.with(name, ratio(probability)),
            Field::Number(number) => object.with(name, number),
            Field::Distribution(lengths) => object.with(name, distribution(lengths)),
            Field::Word(word) => object.with(name, word),
            Field::Flag(yes) => object.with_unless(!yes, name, yes),
            Field::Unsynced(tail) => object.with_some(name, tail.map(unsynced)),
        };
    }
    object
}

/// The word for what becomes of an unsynced tail.
fn unsynced(tail: UnsyncedTail) -> &'static str {
    UnsyncedTail::ALL.iter().find(|(_, known)| *known == tail).expect("each has a word").0
}

/// The fault that names the leader, of what it is for each node that may lead. Of several that could stand in the file, the one
/// that says for most nodes what happens if they lead.
fn at_leader(each: &[Fault]) -> Option<Fault> {
    let led = |fault: &Fault, from: NodeId, to: NodeId| {
        let renamed = |end| if end == Endpoint::Node(from) { Endpoint::Node(to) } else { end };
        fault.with_ends(&|end| Some(renamed(end)))
    };
    let nodes = || (0..each.len()).map(NodeId::from_index);
    let fits = |template: &Fault| {
        nodes()
            .zip(each)
            .filter(|&(leader, fault)| led(template, LEADING, leader).as_ref() == Some(fault))
            .count()
    };
    // Wherever a node stands while it leads, the leader is meant: right if the fault does not name that node besides.
    let by_name = nodes().zip(each).filter_map(|(leader, fault)| led(fault, leader, LEADING));
    // Where two nodes stand in the same place, each while it leads, the leader is meant: right if neither is left out.
    let by_place = nodes().zip(each).zip(nodes().zip(each).skip(1)).filter_map(|(one, other)| {
        let places: Vec<bool> = (one.1.endpoints().iter().zip(other.1.endpoints()))
            .map(|(&first, second)| first == Endpoint::Node(one.0) && second == Endpoint::Node(other.0))
            .collect();
        let place = Cell::new(0);
        one.1.with_ends(&|end| {
            let is_leader = places.get(place.replace(place.get() + 1)) == Some(&true);
            Some(if is_leader { Endpoint::Node(LEADING) } else { end })
        })
    });
    let templates = by_name.chain(by_place).map(|template| (fits(&template), template));
    let best = templates.reduce(|best, next| if next.0 > best.0 { next } else { best })?;
    (best.0 > 0).then_some(best.1)
}
