//! Variants, their expectations, and what an operator does.

use std::collections::BTreeSet;

use anachron_vocabulary::{Endpoint, NodeId, OperatorCommand, VirtualDuration, VirtualTime};
use anachron_world::OperatorAction;

use super::check::Check;
use super::client::node_choice;
use super::names::{Names, each};
use crate::json::shortened;
use crate::path::Path;
use crate::written::{self, QuantityText};
use crate::{Available, Bounds, Expectation, ExpectedVerdict, SeedRange, Strategy, Variant};

/// The seed of a variant that names none.
pub(crate) const DEFAULT_SEED: u64 = 1;
/// More than an expectation is ever held against.
const MOST_SEEDS: u64 = 10_000_000;

pub(crate) fn resolve(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    written: Vec<written::Variant>,
) -> Vec<Variant> {
    if written.is_empty() {
        check.form(path, "expected at least one variant");
    }
    let mut taken = BTreeSet::new();
    let mut variants = Vec::with_capacity(written.len());
    for (index, written) in written.into_iter().enumerate() {
        let path = path.index(index);
        check.kebab_case(&path.field("name"), &written.name);
        if let Some(title) = &written.title {
            check.not_blank(&path.field("title"), title);
        }
        if let Some(notice) = &written.notice {
            check.not_blank(&path.field("notice"), notice);
        }
        if !taken.insert(written.name.clone()) {
            check.error(&path.field("name"), format!("duplicate variant `{}`", shortened(&written.name)));
        }
        variants.push(one(check, &path, names, duration, written));
    }
    variants
}

fn one(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    written: written::Variant,
) -> Variant {
    let strategy_path = path.field("strategy");
    check.kebab_case(&strategy_path.field("name"), &written.strategy.name);
    let mut on = BTreeSet::new();
    for (index, weakening) in written.strategy.weakenings.iter().enumerate() {
        let path = strategy_path.field("weakenings").index(index);
        check.kebab_case(&path, weakening);
        if !on.insert(weakening) {
            check.error(&path, format!("duplicate injected bug `{}`", shortened(weakening)));
        }
    }
    let mut node_choices = Vec::new();
    for (name, choice) in &written.client_nodes {
        let path = path.field("client_nodes").field(name);
        let choice = node_choice(check, &path, names, choice);
        for client in names.clients(check, &path, name) {
            if node_choices.iter().any(|(other, _)| *other == client) {
                check.error(&path, "`client_nodes` has more than one entry for the same client\nhint: list either the group or its members");
                break;
            }
            node_choices.push((client, choice.clone()));
        }
    }
    node_choices.sort_by_key(|(client, _)| *client);
    let operator_path = path.field("operator");
    let operator = written.operator.map(|actions| operator(check, &operator_path, names, duration, &actions));
    let expect = match written.expect {
        Some(expect) => expectation(check, &path.field("expect"), names, duration, expect),
        None => Expectation::of(ExpectedVerdict::Linearizable),
    };
    Variant {
        name: written.name,
        title: written.title.unwrap_or_else(|| written.strategy.name.clone()),
        notice: written.notice,
        strategy: Strategy {
            name: written.strategy.name,
            options: written.strategy.options,
            weakenings: written.strategy.weakenings,
        },
        node_choices,
        operator,
        seed: written.seed.unwrap_or(DEFAULT_SEED),
        expect,
    }
}

/// What an operator does, by time.
pub(crate) fn operator(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    written: &[written::OperatorAction],
) -> Vec<OperatorAction> {
    let mut actions = Vec::with_capacity(written.len());
    for (index, action) in written.iter().enumerate() {
        let path = path.index(index);
        let at = VirtualTime(action.at.0.0);
        check.before_end(&path.field("at"), at, duration);
        let node = |check: &mut Check<'_>, field: &'static str, name: &Option<String>| {
            let name = name.as_ref()?;
            Some(names.node(check, &path.field(field), name).unwrap_or(NodeId(0)))
        };
        let mut tell = node(check, "tell", &action.tell);
        let promoted = node(check, "promote", &action.promote);
        let orders = [
            promoted.map(|_| OperatorCommand::Promote),
            node(check, "transfer", &action.transfer).map(|to| OperatorCommand::TransferLeadership { to }),
            node(check, "add_learner", &action.add_learner).map(|node| OperatorCommand::AddLearner { node }),
            node(check, "add_voter", &action.add_voter).map(|node| OperatorCommand::AddVoter { node }),
            node(check, "remove", &action.remove).map(|node| OperatorCommand::RemoveNode { node }),
            action.voters.as_ref().map(|written| OperatorCommand::SetVoters {
                voters: names.nodes(check, &path.field("voters"), written),
            }),
        ];
        let mut orders = orders.into_iter().flatten();
        let (Some(command), None) = (orders.next(), orders.next()) else {
            check.form(
                &path,
                "expected exactly one of `promote`, `transfer`, `add_learner`, `add_voter`, `remove` or `voters`",
            );
            continue;
        };
        if let Some(promoted) = promoted {
            if tell.is_some() {
                check.form(
                    &path.field("tell"),
                    "`promote` is always sent to the node being promoted\nhint: remove this field",
                );
            }
            tell = Some(promoted);
        }
        // Who leads obeys, if nobody in particular is told.
        let told = tell.map_or_else(|| names.all_nodes(), |node| vec![node]);
        actions.extend(told.into_iter().map(|node| OperatorAction { at, node, command: command.clone() }));
    }
    actions.sort_by_key(|action| action.at);
    actions
}

fn expectation(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    written: written::Expect,
) -> Expectation {
    if let Some(kind) = &written.kind {
        check.kebab_case(&path.field("kind"), kind);
        if written.verdict == ExpectedVerdict::Linearizable {
            check.form(&path.field("kind"), "a linearizable history has no anomaly\nhint: remove this field, or set `verdict` to `not-linearizable`");
        }
    }
    if let Some(levels) = &written.holds {
        let path = path.field("holds");
        if written.verdict == ExpectedVerdict::Linearizable {
            check.form(&path, "a linearizable history satisfies every consistency level\nhint: remove `holds`, or set `verdict` to `not-linearizable`");
        }
        for (index, level) in levels.iter().enumerate() {
            if levels[..index].contains(level) {
                check.error(&path.index(index), format!("duplicate consistency level `{}`", level.name()));
            }
        }
    }
    if let Some(k) = written.k_atomicity
        && (k < 2 || written.verdict == ExpectedVerdict::Linearizable)
    {
        let message = "`k_atomicity` must be at least 2 and requires the verdict `not-linearizable`";
        check.form(&path.field("k_atomicity"), message);
    }
    let available_path = path.field("available");
    let mut available = Vec::with_capacity(written.available.len());
    for (index, written) in written.available.into_iter().enumerate() {
        available.push(availability(check, &available_path.index(index), names, duration, &written));
    }
    let measures = written.measures.into_iter().map(|(measure, bounds)| {
        if bounds.least.is_none() && bounds.most.is_none() {
            check.form(&path.field("measures").field(&measure), "expected `min`, `max` or both");
        }
        let [least, most] = [bounds.least, bounds.most].map(|bound| bound.map(|QuantityText(bound)| bound));
        Bounds { measure, least, most }
    });
    let measures = measures.collect();
    let seeds = written.seeds.map(|seeds| {
        if seeds.to <= seeds.from {
            let message = format!(
                "the seed range is empty\nhint: `to` is exclusive, so it must be greater than {}",
                seeds.from
            );
            check.error(&path.field("seeds").field("to"), message);
        } else if seeds.to - seeds.from > MOST_SEEDS {
            let message = format!("expected at most {MOST_SEEDS} seeds, found {}", seeds.to - seeds.from);
            check.error(&path.field("seeds").field("to"), message);
        }
        SeedRange { from: seeds.from, to: seeds.to, occurs: seeds.occurs }
    });
    Expectation {
        verdict: written.verdict,
        kind: written.kind,
        holds: written.holds,
        k_atomicity: written.k_atomicity,
        converges: written.converges,
        progresses: written.progresses,
        falls_silent: written.falls_silent,
        keeps: written.keeps.into_iter().map(|value| value.0).collect(),
        breaks: written.breaks,
        available,
        measures,
        seeds,
    }
}

/// Whose operations complete, and until when. Left out: everybody's, from the start, until the end.
fn availability(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    written: &written::Available,
) -> Available {
    let clients_path = path.field("clients");
    let everybody = written::Names { names: vec!["clients".into()], listed: false };
    let asked = each(&clients_path, written.clients.as_ref().unwrap_or(&everybody));
    let mut clients = Vec::new();
    for endpoint in names.endpoints(check, &clients_path, asked) {
        match endpoint {
            Endpoint::Client(client) => clients.push(client),
            Endpoint::Node(_) => check.error(&clients_path, "expected clients, found a node"),
        }
    }
    let from = written.from.map_or(VirtualTime::ZERO, |from| VirtualTime(from.0.0));
    let by = written.by.map_or(VirtualTime(duration.0), |by| VirtualTime(by.0.0));
    check.ends_after(&path.field("by"), from, by, duration);
    Available { clients, from, by, completes: written.completes }
}
