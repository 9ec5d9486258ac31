//! Serializes variants, their expectations and operator actions.

use anachron_environment::OperatorAction;
use anachron_vocabulary::{Endpoint, NodeId, OperatorCommand};
use serde_json::{Value as Json, json};

use super::Object;
use super::client::node_choice;
use super::names::Names;
use super::quantity::{duration, scalar, time};
use crate::resolve::DEFAULT_SEED;
use crate::{Available, Bounds, Expectation, ExpectedLevel, Occurs, Quantity, Scenario, SeedRange, Variant};

pub(crate) fn to_json(variant: &Variant, scenario: &Scenario, names: &Names<'_>) -> Json {
    let Variant { name, title, result, strategy, node_choices, operator, seed, expect } = variant;
    let strategy = Object::default()
        .with("name", &*strategy.name)
        .with_unless(strategy.options.is_empty(), "options", strategy.options.clone())
        .with_unless(strategy.weakenings.is_empty(), "injected_bugs", strategy.weakenings.clone());
    let choices = node_choices.iter().fold(Object::default(), |object, (client, choice)| {
        object.with(names.client(*client), node_choice(choice, names))
    });
    Object::default()
        .with("name", &**name)
        .with("title", &**title)
        .with_some("result", result.clone())
        .with("strategy", strategy)
        .with_unless(choices.is_empty(), "client_nodes", choices)
        .with_some("operator", operator.as_ref().map(|actions| self::operator(actions, names)))
        .with_unless(*seed == DEFAULT_SEED, "seed", *seed)
        .with("expect", expectation(expect, scenario, names))
        .into()
}

/// Serializes operator actions. A command sent to every node becomes a single entry.
pub(crate) fn operator(actions: &[OperatorAction], names: &Names<'_>) -> Vec<Json> {
    let count = names.node_count();
    let mut entries = Vec::new();
    let mut rest = actions;
    while let [first, ..] = rest {
        let is_same = |(index, action): (usize, &OperatorAction)| {
            *action == OperatorAction { node: NodeId::from_index(index), ..first.clone() }
        };
        let to_all = first.command != OperatorCommand::Promote
            && rest.len() >= count
            && rest[..count].iter().enumerate().all(is_same);
        let (field, value) = match &first.command {
            OperatorCommand::Promote => ("promote", json!(names.node(first.node))),
            OperatorCommand::TransferLeadership { to } => ("transfer", json!(names.node(*to))),
            OperatorCommand::AddLearner { node } => ("add_learner", json!(names.node(*node))),
            OperatorCommand::AddVoter { node } => ("add_voter", json!(names.node(*node))),
            OperatorCommand::RemoveNode { node } => ("remove", json!(names.node(*node))),
            OperatorCommand::SetVoters { voters } => ("voters", names.nodes(voters)),
        };
        let is_recipient_implied = first.command == OperatorCommand::Promote || to_all;
        entries.push(
            Object::default()
                .with("at", time(first.at))
                .with_unless(is_recipient_implied, "send_to", names.node(first.node))
                .with(field, value)
                .into(),
        );
        rest = &rest[if to_all { count } else { 1 }..];
    }
    entries
}

fn expectation(expect: &Expectation, scenario: &Scenario, names: &Names<'_>) -> Json {
    let levels = |levels: &Vec<ExpectedLevel>| levels.iter().map(|level| level.name()).collect::<Vec<_>>();
    let retained: Vec<Json> = expect.retains.iter().map(scalar).collect();
    let available: Vec<Json> =
        expect.available.iter().map(|available| self::available(available, scenario, names)).collect();
    Object::default()
        .with("verdict", expect.verdict.name())
        .with_some("anomaly", expect.anomaly.clone())
        .with_some("holds", expect.holds.as_ref().map(levels))
        .with_some("k_atomicity", expect.k_atomicity)
        .with_some("converges", expect.converges)
        .with_some("progresses", expect.progresses)
        .with_some("stalls", expect.stalls)
        .with_unless(retained.is_empty(), "retains", retained)
        .with_unless(expect.violates.is_empty(), "violates", expect.violates.clone())
        .with_unless(available.is_empty(), "available", available)
        .with_unless(expect.metrics.is_empty(), "metrics", metrics(&expect.metrics))
        .with_some("seeds", expect.seeds.map(|range| seeds(range, &expect.range_metrics)))
        .into()
}

fn available(available: &Available, scenario: &Scenario, names: &Names<'_>) -> Json {
    let Available { clients, from, by, completes } = available;
    let endpoints: Vec<Endpoint> = clients.iter().copied().map(Endpoint::Client).collect();
    let clients = names.endpoints(&endpoints);
    Object::default()
        .with_unless(clients == json!("clients"), "clients", clients)
        .with_unless(from.0 == 0, "from", time(*from))
        .with_unless(by.0 == scenario.duration.0, "by", time(*by))
        .with("completes", completes.name())
        .into()
}

fn metrics(all: &[Bounds]) -> Json {
    let quantity = |quantity: Quantity| match quantity {
        Quantity::Time(length) => json!(duration(length)),
        Quantity::Millionths(number) => {
            let text = format!("{}.{:06}", number / 1_000_000, number % 1_000_000);
            json!(text.trim_end_matches('0').trim_end_matches('.'))
        }
    };
    let bounds = |Bounds { metric, min, max }: &Bounds| {
        let bounds =
            Object::default().with_some("min", min.map(quantity)).with_some("max", max.map(quantity));
        (metric.clone(), bounds.into())
    };
    Json::Object(all.iter().map(bounds).collect())
}

fn seeds(SeedRange { from, to, occurs }: SeedRange, bounds: &[Bounds]) -> Json {
    let word = match occurs {
        Occurs::Always => None,
        Occurs::Within => Some("within"),
        Occurs::Never => Some("never"),
    };
    Object::default()
        .with("from", from)
        .with("to", to)
        .with_some("occurs", word)
        .with_unless(bounds.is_empty(), "metrics", metrics(bounds))
        .into()
}
