//! Serializes scheduled faults.

use std::cell::Cell;

use anachron_environment::{Fault, FaultEffect, Field, ScheduledFault, TargetType};
use anachron_vocabulary::{Endpoint, NodeId, VirtualTime};
use serde_json::{Value as Json, json};

use super::names::{FIRST_FOLLOWER_ID, LEADER_ID, Names, REST_ID};
use super::quantity::{distribution, duration, ratio, signed, time};
use super::{Object, WriteError};
use crate::raw::Keywords;
use crate::resolve::{FOLLOWERS, REST, fill_with_rest};

/// Serializes a fault with its timing and label.
pub(crate) fn to_json(scheduled: &ScheduledFault, names: &Names<'_>) -> Result<Json, WriteError> {
    let ScheduledFault { at, until, fault, label } = scheduled;
    let (at, lasting, fault) = match fault {
        Fault::AtRandom { after, lasting, fault } if *at == VirtualTime::ZERO => {
            (distribution(after), lasting.as_ref().map(distribution), &**fault)
        }
        Fault::Acknowledged { writes, lasting, fault } => {
            (json!({"acknowledged": writes}), lasting.as_ref().map(distribution), &**fault)
        }
        fault => (json!(time(*at)), None, fault),
    };
    let default_label = fault.label(&|endpoint| names.endpoint(endpoint).to_owned());
    let template;
    let fault = match fault {
        Fault::AtLeader(per_leader) => {
            template = best_template(per_leader, names).ok_or_else(|| {
                WriteError::new("cannot write a fault whose other targets depend on which node is the leader")
            })?;
            &template
        }
        fault => fault,
    };
    let Action { kind, mut fields, end_field, targets } = action(fault, names)?;
    let mut object = Object::default().with("at", at);
    if let Some(until) = until {
        if let Some(field) = end_field {
            fields = fields.with(field, time(*until));
        } else {
            object = object.with("until", time(*until));
        }
    }
    let mut value = match targets {
        Targets::Value(value) => value,
        Targets::Nodes(nodes) if fields.is_empty() => nodes,
        Targets::Nodes(nodes) => Object::default().with("nodes", nodes).into(),
        Targets::Links(links) => links.into(),
    };
    if let Json::Object(value) = &mut value {
        value.extend(fields.0);
    }
    Ok(object
        .with_some("lasting", lasting)
        .with(kind, value)
        .with_unless(*label == default_label, "label", &**label)
        .into())
}

/// The serialized form of a fault's action: its type, targets and parameters, without its timing or label.
struct Action {
    kind: &'static str,
    fields: Object,
    /// The name of the action's own end-time field, if it has one.
    end_field: Option<&'static str>,
    targets: Targets,
}

/// The targets of a fault, by how they are serialized.
enum Targets {
    /// The targets are the entire value.
    Value(Json),
    /// The targets are the entire value if the fault has no other fields. Otherwise they go in a `nodes` field.
    Nodes(Json),
    /// The targets go in the fields `from`, `to` and `both_ways`.
    Links(Object),
}

fn action(fault: &Fault, names: &Names<'_>) -> Result<Action, WriteError> {
    let first =
        fault.parts().first().ok_or_else(|| WriteError::new("cannot write a fault that has no target"))?;
    let (kind, fields) = kind_and_fields(first)?;
    if fault.parts().iter().any(|part| {
        kind_and_fields(part)
            .map_or(true, |(other_kind, other_fields)| other_kind != kind || other_fields.0 != fields.0)
    }) {
        return Err(WriteError::new("cannot write a fault whose parts differ in type or parameters"));
    }
    let end_field =
        matches!(first.effect(), Some(FaultEffect::Crash | FaultEffect::CrashAt(_))).then_some("restart");
    let targets = match first {
        Fault::Partition { groups } => {
            let group = |group: &Vec<Endpoint>| {
                let mut members: Vec<_> = group.iter().map(|&endpoint| names.endpoint(endpoint)).collect();
                members.dedup();
                members
            };
            Targets::Value(json!(groups.iter().map(group).collect::<Vec<_>>()))
        }
        Fault::Isolate { alone: isolated } => Targets::Value(names.endpoints(isolated)),
        _ if first.row().is_some_and(|row| row.targets == TargetType::Clients) => {
            Targets::Value(names.endpoints(&fault.endpoints()))
        }
        first => match first.links() {
            Some([from, to]) => {
                let is_reverse = |part: &Fault| part.links() == Some([to, from]);
                let links =
                    Object::default().with("from", names.endpoints(from)).with("to", names.endpoints(to));
                Targets::Links(links.with_unless(
                    !fault.parts().get(1).is_some_and(is_reverse),
                    "both_ways",
                    true,
                ))
            }
            None => Targets::Nodes(names.endpoints(&fault.endpoints())),
        },
    };
    Ok(Action { kind, fields, end_field, targets })
}

/// Returns the type of a single fault and its fields other than the targets.
fn kind_and_fields(fault: &Fault) -> Result<(&'static str, Object), WriteError> {
    let details = fault
        .details()
        .ok_or_else(|| WriteError::new("cannot write a fault that is nested in another fault"))?;
    Ok((details.kind, fields(&details.fields)))
}

/// Serializes the fields of a scheduled fault or a random fault kind.
pub(crate) fn fields(fields: &[(&'static str, Field<'_>)]) -> Object {
    let mut object = Object::default();
    for &(name, field) in fields {
        object = match field {
            Field::Duration(value) => object.with(name, duration(value)),
            Field::Step(nanos) => object.with(name, signed(nanos)),
            Field::Probability(probability) => object.with(name, ratio(probability)),
            Field::Number(number) => object.with(name, number),
            Field::Distribution(value) => object.with(name, distribution(value)),
            Field::Word(word) => object.with(name, word),
            Field::Flag(enabled) => object.with_unless(!enabled, name, enabled),
            Field::Unsynced(tail) => object.with_some(name, tail.map(Keywords::keyword)),
        };
    }
    object
}

/// Reconstructs a fault from its expansion for each possible leader. Uses `followers` or `rest` only if that reproduces more
/// expansions than `leader` alone.
fn best_template(per_leader: &[Fault], names: &Names<'_>) -> Option<Fault> {
    let mut templates = vec![leader_template(per_leader)];
    if !names.contains(FOLLOWERS) {
        templates.push(followers_template(per_leader).map(|template| (per_leader.len(), template)));
    }
    if !names.contains(REST)
        && let Some(Fault::Partition { groups }) = per_leader.first()
    {
        templates.extend((0..groups.len()).map(|index| rest_template(per_leader, index)));
    }
    templates.into_iter().flatten().rev().max_by_key(|(matches, _)| *matches).map(|(_, template)| template)
}

/// Returns the fault with `followers` that reproduces every expansion, if there is one.
fn followers_template(per_leader: &[Fault]) -> Option<Fault> {
    let [first, .., last] = per_leader else { return None };
    // Follower k is node k + 1 if the first node leads, and node k if the last one does.
    let under_last = last.endpoints();
    let position = Cell::new(0);
    let template = first.map_endpoints(&|endpoint| {
        Some(match (endpoint, *under_last.get(position.replace(position.get() + 1))?) {
            (_, other) if other == endpoint => endpoint,
            (Endpoint::Node(NodeId(node @ 1..)), _) => Endpoint::Node(NodeId(FIRST_FOLLOWER_ID.0 + node - 1)),
            _ => Endpoint::Node(LEADER_ID),
        })
    })?;
    let is_follower = |node: &NodeId| (FIRST_FOLLOWER_ID..REST_ID).contains(node);
    let expand = |leader: u16| {
        template.map_endpoints(&|endpoint| {
            Some(match endpoint {
                Endpoint::Node(LEADER_ID) => Endpoint::Node(NodeId(leader)),
                Endpoint::Node(node) if is_follower(&node) => {
                    let rank = node.0 - FIRST_FOLLOWER_ID.0;
                    Endpoint::Node(NodeId(rank + u16::from(rank >= leader)))
                }
                other => other,
            })
        })
    };
    let has_all = template.nodes().into_iter().filter(is_follower).count() == per_leader.len() - 1;
    let is_exact = (0..).zip(per_leader).all(|(leader, fault)| expand(leader).as_ref() == Some(fault));
    (has_all && is_exact).then_some(template)
}

/// Like [`leader_template`], for a partition in which the nodes of the group at `index` are the `rest`.
fn rest_template(per_leader: &[Fault], index: usize) -> Option<(usize, Fault)> {
    let abbreviate = |fault: &Fault| {
        let Fault::Partition { groups: original } = fault else { return None };
        original.get(index).filter(|group| !group.is_empty())?;
        let mut groups = original.clone();
        fill_with_rest(&mut groups, index, (0..per_leader.len()).map(NodeId::from_index));
        (groups == *original).then(|| {
            fill_with_rest(&mut groups, index, [REST_ID]);
            Fault::Partition { groups }
        })
    };
    leader_template(&per_leader.iter().map(abbreviate).collect::<Option<Vec<_>>>()?)
}

/// Reconstructs a fault that targets `leader` from its expansion for each possible leader. Among the
/// candidate templates, returns the one that reproduces the most expansions, and their number.
fn leader_template(per_leader: &[Fault]) -> Option<(usize, Fault)> {
    let substitute = |fault: &Fault, from: NodeId, to: NodeId| {
        let renamed = |endpoint| if endpoint == Endpoint::Node(from) { Endpoint::Node(to) } else { endpoint };
        fault.map_endpoints(&|endpoint| Some(renamed(endpoint)))
    };
    let nodes = || (0..per_leader.len()).map(NodeId::from_index);
    let match_count = |template: &Fault| {
        nodes()
            .zip(per_leader)
            .filter(|&(leader, fault)| substitute(template, LEADER_ID, leader).as_ref() == Some(fault))
            .count()
    };
    // Replace every occurrence of the leader's ID. This is correct unless the fault also names that node
    // explicitly.
    let by_id = nodes().zip(per_leader).filter_map(|(leader, fault)| substitute(fault, leader, LEADER_ID));
    // Compare the expansions for two consecutive leaders. Wherever both name their own leader, the template
    // has `leader`. This is correct unless deduplication has removed an endpoint from either expansion.
    let by_position =
        nodes().zip(per_leader).zip(nodes().zip(per_leader).skip(1)).filter_map(|(left, right)| {
            let leader_positions: Vec<bool> = (left.1.endpoints().iter().zip(right.1.endpoints()))
                .map(|(&first, second)| first == Endpoint::Node(left.0) && second == Endpoint::Node(right.0))
                .collect();
            let position = Cell::new(0);
            left.1.map_endpoints(&|endpoint| {
                let is_leader = leader_positions.get(position.replace(position.get() + 1)) == Some(&true);
                Some(if is_leader { Endpoint::Node(LEADER_ID) } else { endpoint })
            })
        });
    let templates = by_id.chain(by_position).map(|template| (match_count(&template), template));
    let best = templates.reduce(|best, next| if next.0 > best.0 { next } else { best })?;
    (best.0 > 0).then_some(best)
}
