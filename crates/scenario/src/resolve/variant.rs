//! Resolves variants, their expectations and operator actions.

use std::collections::BTreeMap;

use anachron_environment::OperatorAction;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Diagnostic, Endpoint, NodeId, OperatorCommand, VirtualDuration, VirtualTime};

use super::client::resolve_node_choice;
use super::context::Context;
use super::names::{Names, with_paths};
use crate::json::excerpt;
use crate::path::Path;
use crate::raw::{self, QuantityText};
use crate::{Available, Bounds, Expectation, ExpectedVerdict, SeedRange, Variant};

/// Each variant is prepared with regard to the others, so their cost is quadratic.
const MAX_VARIANTS: usize = 1_000;

/// The seed of a variant that does not specify one.
pub(crate) const DEFAULT_SEED: u64 = 1;
/// The maximum number of seeds in an expectation's range, far more than a scenario needs in practice.
const MAX_SEEDS: u64 = 10_000_000;

pub(crate) fn resolve(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    raw: Vec<raw::Variant>,
) -> Vec<Variant> {
    if raw.is_empty() {
        cx.schema_error(path, "expected at least one variant");
    }
    if raw.len() > MAX_VARIANTS {
        let problem = format!("expected at most {MAX_VARIANTS} variants, found {}", raw.len());
        cx.error(path, Diagnostic::new(problem).with_hint("split the file, or use `sweep --vary`"));
    }
    let mut seen = SortedSet::new();
    let mut variants = Vec::with_capacity(raw.len());
    for (index, raw) in raw.into_iter().enumerate() {
        let path = path.index(index);
        cx.check_kebab_case(&path.field("name"), &raw.name);
        if let Some(title) = &raw.title {
            cx.check_not_blank(&path.field("title"), title);
        }
        if let Some(notice) = &raw.result {
            cx.check_not_blank(&path.field("result"), notice);
        }
        if !seen.insert(raw.name.clone()) {
            cx.error(&path.field("name"), format!("duplicate variant `{}`", excerpt(&raw.name)));
        }
        variants.push(resolve_variant(cx, &path, names, duration, raw));
    }
    variants
}

fn resolve_variant(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    raw: raw::Variant,
) -> Variant {
    let strategy_path = path.field("strategy");
    cx.check_kebab_case(&strategy_path.field("name"), &raw.strategy.name);
    let mut seen = SortedSet::new();
    for (index, bug) in raw.strategy.weakenings.iter().enumerate() {
        let path = strategy_path.field("injected_bugs").index(index);
        cx.check_kebab_case(&path, bug);
        if !seen.insert(bug) {
            cx.error(&path, format!("duplicate injected bug `{}`", excerpt(bug)));
        }
    }
    let mut node_choices = Vec::new();
    for (name, choice) in &raw.client_nodes {
        let path = path.field("client_nodes").field(name);
        let choice = resolve_node_choice(cx, &path, names, choice);
        for client in names.clients(cx, &path, name) {
            if node_choices.iter().any(|(other, _)| *other == client) {
                cx.error(
                    &path,
                    Diagnostic::new("`client_nodes` has more than one entry for the same client")
                        .with_hint("list either the group or its members"),
                );
                break;
            }
            node_choices.push((client, choice.clone()));
        }
    }
    anachron_sorted::by_key(&mut node_choices, |(client, _)| *client);
    let operator_path = path.field("operator");
    let operator =
        raw.operator.map(|actions| resolve_operator(cx, &operator_path, names, duration, &actions));
    let expect = match raw.expect {
        Some(expect) => resolve_expectation(cx, &path.field("expect"), names, duration, expect),
        None => Expectation::new(ExpectedVerdict::Linearizable),
    };
    Variant {
        name: raw.name,
        title: raw.title.unwrap_or_else(|| raw.strategy.name.clone()),
        result: raw.result,
        strategy: raw.strategy,
        node_choices,
        operator,
        seed: raw.seed.unwrap_or(DEFAULT_SEED),
        expect,
    }
}

/// Resolves operator actions and sorts them by time.
pub(crate) fn resolve_operator(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    raw: &[raw::OperatorAction],
) -> Vec<OperatorAction> {
    let mut actions = Vec::with_capacity(raw.len());
    for (index, action) in raw.iter().enumerate() {
        let path = path.index(index);
        let at = VirtualTime(action.at.0.0);
        cx.check_before_end(&path.field("at"), at, duration);
        let node = |cx: &mut Context<'_>, field: &'static str, name: &Option<String>| {
            let name = name.as_ref()?;
            Some(names.node(cx, &path.field(field), name).unwrap_or(NodeId(0)))
        };
        let mut recipient = node(cx, "send_to", &action.send_to);
        let promoted = node(cx, "promote", &action.promote);
        let commands = [
            promoted.map(|_| OperatorCommand::Promote),
            node(cx, "transfer", &action.transfer).map(|to| OperatorCommand::TransferLeadership { to }),
            node(cx, "add_learner", &action.add_learner).map(|node| OperatorCommand::AddLearner { node }),
            node(cx, "add_voter", &action.add_voter).map(|node| OperatorCommand::AddVoter { node }),
            node(cx, "remove", &action.remove).map(|node| OperatorCommand::RemoveNode { node }),
            action.voters.as_ref().map(|raw| OperatorCommand::SetVoters {
                voters: names.nodes(cx, &path.field("voters"), raw),
            }),
        ];
        let mut commands = commands.into_iter().flatten();
        let (Some(command), None) = (commands.next(), commands.next()) else {
            cx.schema_error(
                &path,
                "expected exactly one of `promote`, `transfer`, `add_learner`, `add_voter`, `remove` or `voters`",
            );
            continue;
        };
        if let Some(promoted) = promoted {
            if recipient.is_some() {
                cx.schema_error(
                    &path.field("send_to"),
                    Diagnostic::new("`promote` is always sent to the node being promoted")
                        .with_hint("remove this field"),
                );
            }
            recipient = Some(promoted);
        }
        // Without a recipient, send the command to every node; only the leader acts on it.
        let recipients = recipient.map_or_else(|| names.all_nodes(), |node| vec![node]);
        actions.extend(recipients.into_iter().map(|node| OperatorAction {
            at,
            node,
            command: command.clone(),
        }));
    }
    anachron_sorted::by_key(&mut actions, |action| action.at);
    actions
}

fn resolve_expectation(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    raw: raw::Expect,
) -> Expectation {
    if let Some(kind) = &raw.anomaly {
        cx.check_kebab_case(&path.field("anomaly"), kind);
        if raw.verdict == ExpectedVerdict::Linearizable {
            cx.schema_error(
                &path.field("anomaly"),
                Diagnostic::new("a linearizable history has no anomaly")
                    .with_hint("remove this field, or set `verdict` to `not-linearizable`"),
            );
        }
    }
    if let Some(levels) = &raw.holds {
        let path = path.field("holds");
        if raw.verdict == ExpectedVerdict::Linearizable {
            cx.schema_error(
                &path,
                Diagnostic::new("a linearizable history satisfies every consistency level")
                    .with_hint("remove `holds`, or set `verdict` to `not-linearizable`"),
            );
        }
        for (index, level) in levels.iter().enumerate() {
            if levels[..index].contains(level) {
                cx.error(&path.index(index), format!("duplicate consistency level `{}`", level.name()));
            }
        }
    }
    if let Some(k) = raw.k_atomicity
        && (k < 2 || raw.verdict == ExpectedVerdict::Linearizable)
    {
        let message = "`k_atomicity` must be at least 2 and requires the verdict `not-linearizable`";
        cx.schema_error(&path.field("k_atomicity"), message);
    }
    let available_path = path.field("available");
    let mut available = Vec::with_capacity(raw.available.len());
    for (index, raw) in raw.available.into_iter().enumerate() {
        available.push(resolve_availability(cx, &available_path.index(index), names, duration, &raw));
    }
    let metrics = resolve_bounds(cx, &path.field("metrics"), raw.metrics);
    let range =
        raw.seeds.as_ref().map(|seeds| SeedRange { from: seeds.from, to: seeds.to, occurs: seeds.occurs });
    let range_metrics = raw.seeds.map(|seeds| seeds.metrics).unwrap_or_default();
    let range_metrics = resolve_bounds(cx, &path.field("seeds").field("metrics"), range_metrics);
    if let Some(seeds) = range {
        if seeds.to <= seeds.from {
            let message = Diagnostic::new("the seed range is empty")
                .with_hint(format!("`to` is exclusive, so it must be greater than {}", seeds.from));
            cx.error(&path.field("seeds").field("to"), message);
        } else if seeds.to - seeds.from > MAX_SEEDS {
            let message = format!("expected at most {MAX_SEEDS} seeds, found {}", seeds.to - seeds.from);
            cx.error(&path.field("seeds").field("to"), message);
        }
    }
    Expectation {
        verdict: raw.verdict,
        anomaly: raw.anomaly,
        holds: raw.holds,
        k_atomicity: raw.k_atomicity,
        converges: raw.converges,
        progresses: raw.progresses,
        stalls: raw.stalls,
        retains: raw.retains.into_iter().map(|value| value.0).collect(),
        violates: raw.violates,
        available,
        metrics,
        seeds: range,
        range_metrics,
    }
}

fn resolve_bounds(cx: &mut Context<'_>, path: &Path, raw: BTreeMap<String, raw::Bounds>) -> Vec<Bounds> {
    let mut all = Vec::new();
    for (metric, bounds) in raw {
        if bounds.min.is_none() && bounds.max.is_none() {
            cx.schema_error(&path.field(&metric), "expected `min`, `max` or both");
        }
        let [min, max] = [bounds.min, bounds.max].map(|bound| bound.map(|QuantityText(bound)| bound));
        all.push(Bounds { metric, min, max });
    }
    all
}

/// Resolves an availability expectation. By default it covers all clients for the entire run.
fn resolve_availability(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    raw: &raw::Available,
) -> Available {
    let clients_path = path.field("clients");
    let all_clients = raw::Names { names: vec!["clients".into()], is_array: false };
    let selected = with_paths(&clients_path, raw.clients.as_ref().unwrap_or(&all_clients));
    let mut clients = Vec::new();
    for endpoint in names.endpoints(cx, &clients_path, selected) {
        match endpoint {
            Endpoint::Client(client) => clients.push(client),
            Endpoint::Node(_) => cx.error(&clients_path, "expected clients, found a node"),
        }
    }
    let from = raw.from.map_or(VirtualTime::ZERO, |from| VirtualTime(from.0.0));
    let by = raw.by.map_or(VirtualTime(duration.0), |by| VirtualTime(by.0.0));
    cx.check_end_time(&path.field("by"), from, by, duration);
    Available { clients, from, by, completes: raw.completes }
}
