//! Serializes clients, merging identical ones into groups.

use anachron_environment::{
    AfterTimeout, ClientPlan, Generated, NodeChoice, OperationKind, Retry, ScriptedOperation, Values,
    Workload,
};
use anachron_vocabulary::{Clause, Interactive, Key, NodeId, Operation};
use serde_json::{Value as Json, json};

use super::Object;
use super::names::Names;
use super::quantity::{distribution, duration, scalar, time};
use crate::raw::Keywords as _;
use crate::resolve::client::{
    DEFAULT_ATTEMPTS, DEFAULT_BACKOFF, DEFAULT_THINK_TIME, DEFAULT_TIMEOUT, can_generate, workload_key,
    zipf_weights,
};
use crate::{Model, Scenario};

/// An element of the `clients` array: its name and its other fields.
struct Entry {
    name: String,
    fields: Object,
}

pub(crate) fn to_json(scenario: &Scenario, names: &Names<'_>) -> Vec<Json> {
    let mut keys = KeyFields::default();
    let entries = scenario.clients.iter().map(|client| {
        if let Workload::Generated(generated) = &client.workload
            && !generated.keys.is_empty()
        {
            keys = key_fields(&generated.keys, scenario);
        }
        Entry { name: client.name.clone(), fields: client_fields(client, &keys, scenario, names) }
    });
    let is_taken = |name: &str| {
        let mut taken =
            scenario.cluster.nodes.iter().chain(scenario.clients.iter().map(|client| &client.name));
        taken.any(|taken| taken == name)
    };
    let entries = merge_groups(entries.collect(), "streams", ".", &is_taken);
    let entries = merge_groups(entries, "count", "", &is_taken);
    let object = |entry: Entry| {
        let mut object = Object::default().with("name", entry.name);
        object.0.extend(entry.fields.0);
        object.into()
    };
    entries.into_iter().map(object).collect()
}

/// Merges consecutive entries that differ only in their numeric suffix (`c1`, `c2`, … or `A.1`, `A.2`, …).
/// The merged entry stores their number in `field`. Scripted clients are never merged, nor are entries whose
/// name without the suffix is already taken.
fn merge_groups(
    entries: Vec<Entry>,
    field: &str,
    separator: &str,
    is_taken: &dyn Fn(&str) -> bool,
) -> Vec<Entry> {
    let mut groups: Vec<Entry> = Vec::new();
    let mut entries = entries.into_iter().peekable();
    while let Some(first) = entries.next() {
        let stem = first.name.strip_suffix(&format!("{separator}1")).map(str::to_owned);
        let stem = stem
            .filter(|stem| !stem.is_empty() && !is_taken(stem) && first.fields.0.contains_key("workload"));
        let Some(stem) = stem else {
            groups.push(first);
            continue;
        };
        let mut count = 1;
        while entries
            .next_if(|next| {
                next.name == format!("{stem}{separator}{}", count + 1) && next.fields.0 == first.fields.0
            })
            .is_some()
        {
            count += 1;
        }
        // A client with a rate has several streams by default.
        let needs_field = field == "streams" && first.fields.0["workload"].get("rate").is_some();
        if count == 1 && !needs_field {
            groups.push(first);
            continue;
        }
        let mut fields = Object::default().with(field, count);
        fields.0.extend(first.fields.0);
        groups.push(Entry { name: stem, fields });
    }
    groups
}

fn client_fields(client: &ClientPlan, keys: &KeyFields, scenario: &Scenario, names: &Names<'_>) -> Object {
    let ClientPlan { name: _, workload, choice, timeout, retry } = client;
    let all: Vec<NodeId> = scenario.node_ids().collect();
    let retry = self::retry(retry)
        .with_some("backoff_multiplier", retry.backoff_multiplier)
        .with_some("max_backoff", retry.max_backoff.map(duration));
    let object = Object::default()
        .with_unless(*choice == NodeChoice::Leader(all), "node", node_choice(choice, names))
        .with_unless(*timeout == DEFAULT_TIMEOUT, "timeout", duration(*timeout))
        .with_unless(retry.is_empty(), "retry", retry);
    match workload {
        Workload::Script(operations) => {
            let operations: Vec<Json> =
                operations.iter().map(|operation| scripted(operation, scenario, names)).collect();
            object.with("operations", operations)
        }
        Workload::Generated(generated) => object.with("workload", self::generated(generated, keys, scenario)),
    }
}

/// Serializes a client's node selection policy.
pub(crate) fn node_choice(choice: &NodeChoice, names: &Names<'_>) -> Json {
    let keyword_or_list = |word: &str, nodes: &[NodeId]| {
        let is_all = nodes.len() == names.node_count() && nodes.is_sorted();
        if is_all { json!(word) } else { json!({ word: names.nodes(nodes) }) }
    };
    match choice {
        NodeChoice::Fixed(node) => json!(names.node(*node)),
        NodeChoice::Nearest => json!("nearest"),
        NodeChoice::RoundRobin(nodes) => keyword_or_list("round-robin", nodes),
        NodeChoice::Sticky(nodes) => keyword_or_list("sticky", nodes),
        NodeChoice::Leader(nodes) => keyword_or_list("leader", nodes),
    }
}

fn retry(retry: &Retry) -> Object {
    let Retry { attempts, backoff, after_timeout, lock_retry_interval, deadline, .. } = retry;

    Object::default()
        .with_unless(*attempts == DEFAULT_ATTEMPTS, "attempts", *attempts)
        .with_unless(*backoff == DEFAULT_BACKOFF, "backoff", distribution(backoff))
        .with_unless(*after_timeout == AfterTimeout::GiveUp, "after_timeout", after_timeout.keyword())
        .with_some("lock_retry_interval", lock_retry_interval.map(duration))
        .with_some("deadline", deadline.map(duration))
}

fn scripted(scripted: &ScriptedOperation, scenario: &Scenario, names: &Names<'_>) -> Json {
    let ScriptedOperation { at, key, operation, node } = scripted;
    let key = scenario.keys.get(key.index()).map_or("?", |name| &**name);
    let parts = |clause: &Clause| -> Json { clause.parts().iter().map(scalar).collect() };
    let arg = match operation {
        Operation::CompareAndSet { expected, new } => Some(json!([scalar(expected), scalar(new)])),
        Operation::Interactive(Interactive::Plan(clauses)) => Some(clauses.iter().map(parts).collect()),
        Operation::Transaction(steps) => {
            Some(steps.iter().map(|step| parts(&Clause::Take(step.clone()))).collect())
        }
        other => other.arguments().first().map(scalar),
    };
    Object::default()
        .with("at", time(*at))
        .with("f", operation.name())
        .with_unless(key == scenario.model.default_key(), "key", key)
        .with_some("arg", arg)
        .with_unless(!matches!(operation, Operation::Transaction(_)), "one_shot", true)
        .with_some("node", node.map(|node| names.node(node)))
        .into()
}

/// The `keys` and `key_choice` of a workload, unless they are the defaults.
#[derive(Default)]
struct KeyFields {
    list: Option<Json>,
    choice: Option<Json>,
}

fn key_fields(keys: &[(u32, Key)], scenario: &Scenario) -> KeyFields {
    let model = scenario.model;
    // With transactions, the first key names the database that contains the registers, and is implicit in the
    // file.
    let keys = if model == Model::Transactions { keys.get(1..).unwrap_or_default() } else { keys };
    let (weights, names): (Vec<u32>, Vec<&str>) = keys
        .iter()
        .map(|(weight, key)| (*weight, scenario.keys.get(key.index()).map_or("?", |name| &**name)))
        .unzip();
    let numbered = |(index, name): (usize, &&str)| **name == format!("{}{}", workload_key(model), index + 1);
    let key_list = match names[..] {
        [name] if name == workload_key(model) => None,
        [_, _, ..] if names.iter().enumerate().all(numbered) => Some(json!(names.len())),
        _ => Some(json!(names)),
    };
    let choice = match () {
        () if weights.iter().all(|weight| *weight == 1) => None,
        () if weights == zipf_weights(names.len()) => Some(json!("zipf")),
        () => Some(json!(weights)),
    };
    KeyFields { list: key_list, choice }
}

fn generated(generated: &Generated, keys: &KeyFields, scenario: &Scenario) -> Json {
    let Generated { start, operations, think_time, keys: _, mix, values, rate, repeats_mix } = generated;
    let model = scenario.model;
    let default_mix: Vec<(u32, OperationKind)> =
        model.operations().iter().filter(|&&kind| can_generate(model, kind)).map(|&kind| (1, kind)).collect();
    let is_default_mix = *mix == default_mix || matches!(mix[..], [(1, OperationKind::Lock)]);
    let mix_fields =
        mix.iter().fold(Object::default(), |object, (weight, kind)| object.with(kind.name(), *weight));
    let sequence = mix.iter().flat_map(|&(weight, kind)| (0..weight).map(move |_| kind.name()));
    Object::default()
        .with_some("operations", rate.map_or(Some(*operations), |rate| rate.arrivals))
        .with_some("rate", rate.map(|rate| rate.per_second))
        .with_unless(start.0 == 0, "start", time(*start))
        .with_unless(is_default_mix || *repeats_mix, "mix", mix_fields)
        .with_some("sequence", repeats_mix.then(|| sequence.collect::<Json>()))
        .with_some("keys", keys.list.clone())
        .with_some("key_choice", keys.choice.clone())
        .with_some("values", if let Values::Below(count) = values { Some(*count) } else { None })
        .with_unless(*think_time == DEFAULT_THINK_TIME, "think_time", distribution(think_time))
        .into()
}
