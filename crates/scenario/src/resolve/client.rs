//! Resolves clients: their scripts, generated workloads, timeouts and retries.

use std::collections::BTreeMap;

use anachron_environment::{
    AfterTimeout, ClientPlan, Distribution, Generated, NodeChoice, OperationKind, Retry, ScriptedOperation,
    Values, Workload,
};
use anachron_vocabulary::{Diagnostic, Key, NodeId, Operation, Value, VirtualDuration, VirtualTime};

use super::context::Context;
use super::names::{Names, expand};
use super::{latency, load, transaction};
use crate::Model;
use crate::json::excerpt;
use crate::path::Path;
use crate::quantity::DurationText;
use crate::raw::{self, Argument, CountOrNames, KeyChoice, Keyword, LatencyText, ValuesText};
use crate::suggest::{choice_hint, join_or, similar_hint};

pub(crate) const DEFAULT_TIMEOUT: VirtualDuration = VirtualDuration::millis(100);
/// Enough attempts for a client to find the leader by trying nodes until one accepts the request. A rejected
/// request has no effect, so it is safe to retry.
pub(crate) const DEFAULT_ATTEMPTS: u32 = 10;
pub(crate) const DEFAULT_BACKOFF: Distribution = Distribution::Constant(VirtualDuration::millis(5));
pub(crate) const DEFAULT_THINK_TIME: Distribution =
    Distribution::Exponential { mean: VirtualDuration::millis(5) };
const MAX_KEYS: usize = 100_000;
/// The maximum number of generated operations per client. Each client takes its unique values from a separate
/// range of one million.
const MAX_OPERATIONS: u32 = 999_999;
const MAX_ATTEMPTS: u32 = 1_000_000;

/// Assigns IDs to keys in order of first appearance.
pub(crate) struct Keys {
    model: Model,
    names: Vec<String>,
    ids: BTreeMap<String, Key>,
}

impl Keys {
    /// Creates the table, starting with the keys in the file's `keys` field.
    pub(crate) fn new(cx: &mut Context<'_>, path: &Path, model: Model, raw: &[String]) -> Self {
        let mut keys = Self { model, names: Vec::new(), ids: BTreeMap::new() };
        for (index, name) in raw.iter().enumerate() {
            let path = path.index(index);
            cx.check_name(&path, name);
            if keys.intern(name).index() < index {
                cx.error(&path, format!("duplicate key `{}`", excerpt(name)));
            }
        }
        keys
    }

    pub(super) fn intern(&mut self, name: &str) -> Key {
        if let Some(&key) = self.ids.get(name) {
            return key;
        }
        let key = Key::from_index(self.names.len());
        self.names.push(name.to_owned());
        self.ids.insert(name.to_owned(), key);
        key
    }

    /// Looks up a key by name.
    ///
    /// # Errors
    /// Returns a message, with suggestions, if the key is unknown.
    pub(super) fn find(&self, name: &str) -> Result<Key, Diagnostic> {
        self.ids.get(name).copied().ok_or_else(|| {
            let hint = choice_hint(name, self.names.iter().map(String::as_str));
            Diagnostic::new(format!("no client uses the key `{}`", excerpt(name))).with_hints(hint)
        })
    }

    pub(crate) fn into_names(self) -> Vec<String> {
        self.names
    }
}

pub(crate) fn resolve(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    keys: &mut Keys,
    duration: VirtualDuration,
    raw: Vec<raw::Client>,
) -> Vec<ClientPlan> {
    let mut sharing = load::KeySharing::default();
    let mut clients: Vec<ClientPlan> = Vec::new();
    for (index, mut entry) in raw.into_iter().enumerate() {
        let path = path.index(index);
        let rate = load::resolve(cx, &path, keys.model, duration, &mut entry);
        let count_or_one =
            |specified: Option<u32>| specified.map_or(1, |count| usize::try_from(count).unwrap_or(0));
        let (count, streams) = (count_or_one(entry.count), count_or_one(entry.streams));
        let node_choice = entry.node.as_ref().map_or_else(
            || NodeChoice::Leader(names.all_nodes()),
            |choice| resolve_node_choice(cx, &path.field("node"), names, choice),
        );
        let timeout = entry.timeout.map_or(DEFAULT_TIMEOUT, |timeout| timeout.0);
        cx.check_positive(&path.field("timeout"), timeout);
        let retry = resolve_retry(cx, &path.field("retry"), keys.model, &entry.retry);
        let client_workload = match (entry.operations, entry.workload) {
            (Some(operations), None) => {
                if entry.count.is_some() {
                    let message = Diagnostic::new("`count` cannot be combined with `operations`")
                        .with_hint("use `workload` for a group of clients");
                    cx.schema_error(&path.field("count"), message);
                }
                resolve_script(cx, &path.field("operations"), names, keys, duration, operations)
            }
            (None, Some(generated)) => {
                let mut generated = resolve_workload(cx, &path.field("workload"), keys, duration, generated);
                generated.rate = rate;
                if rate.is_some() {
                    // The streams share the arrivals.
                    generated.operations = generated.operations.div_ceil(entry.streams.unwrap_or(1).max(1));
                }
                Workload::Generated(generated)
            }
            (None, None) => {
                cx.schema_error(
                    &path,
                    Diagnostic::new("the client has no operations")
                        .with_hint("add `operations` or `workload`"),
                );
                Workload::Script(Vec::new())
            }
            (Some(_), Some(_)) => {
                cx.schema_error(&path, "expected either `operations` or `workload`, found both");
                Workload::Script(Vec::new())
            }
        };
        if matches!(&client_workload, Workload::Script(operations) if operations.len() < streams && !operations.is_empty())
        {
            cx.error(&path.field("streams"), "the client has more streams than operations");
        }
        let mut template = ClientPlan {
            name: String::new(),
            workload: client_workload,
            choice: node_choice,
            timeout,
            retry,
        };
        let client_names = names.client_names_from(clients.len(), count.saturating_mul(streams));
        for (position, name) in client_names.into_iter().enumerate() {
            sharing.share(&mut template.workload);
            let workload = stream_workload(&template.workload, position % streams, streams);
            clients.push(ClientPlan { name, workload, ..template.clone() });
        }
    }
    clients
}

/// Returns the workload of one of a client's streams. Scripted operations are distributed round-robin.
fn stream_workload(workload: &Workload, stream: usize, streams: usize) -> Workload {
    match workload {
        Workload::Script(operations) => {
            Workload::Script(operations.iter().skip(stream).step_by(streams).cloned().collect())
        }
        Workload::Generated(generated) => Workload::Generated(generated.clone()),
    }
}

/// Resolves how a client selects a node. An omitted list means all nodes, in order.
pub(crate) fn resolve_node_choice(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    raw: &raw::NodeChoice,
) -> NodeChoice {
    let mut resolve_list =
        |field: &str, raw: &raw::Names| -> Vec<NodeId> { names.nodes(cx, &path.field(field), raw) };
    match raw {
        raw::NodeChoice::Sticky(nodes) => NodeChoice::Sticky(resolve_list("sticky", nodes)),
        raw::NodeChoice::RoundRobin(nodes) => NodeChoice::RoundRobin(resolve_list("round-robin", nodes)),
        raw::NodeChoice::Leader(nodes) => NodeChoice::Leader(resolve_list("leader", nodes)),
        raw::NodeChoice::Name(word) => match &**word {
            "sticky" => NodeChoice::Sticky(names.all_nodes()),
            "round-robin" => NodeChoice::RoundRobin(names.all_nodes()),
            "leader" => NodeChoice::Leader(names.all_nodes()),
            "nearest" => NodeChoice::Nearest,
            name => {
                let hint = similar_hint(name, ["sticky", "round-robin", "leader", "nearest"]);
                if hint.is_none() || names.find_node(name).is_some() {
                    names.node(cx, path, name).map_or(NodeChoice::Nearest, NodeChoice::Fixed)
                } else {
                    cx.error(
                        path,
                        Diagnostic::new(format!("unknown node `{}`", excerpt(name))).with_hints(hint),
                    );
                    NodeChoice::Nearest
                }
            }
        },
    }
}

fn resolve_retry(cx: &mut Context<'_>, path: &Path, model: Model, raw: &raw::Retry) -> Retry {
    let attempts = raw.attempts.unwrap_or(DEFAULT_ATTEMPTS);
    if attempts == 0 {
        cx.schema_error(
            &path.field("attempts"),
            "`attempts` must be at least 1, because it includes the first attempt",
        );
    }
    if attempts > MAX_ATTEMPTS {
        cx.schema_error(
            &path.field("attempts"),
            format!("expected at most {MAX_ATTEMPTS} attempts, found {attempts}"),
        );
    }
    let backoff = raw.backoff.clone().map_or(DEFAULT_BACKOFF, |LatencyText(backoff)| backoff);
    latency::validate(cx, &path.field("backoff"), &backoff);
    let mut resolve_positive = |field: &str, duration: Option<DurationText>| {
        let duration = duration?.0;
        cx.check_positive(&path.field(field), duration);
        Some(duration)
    };
    let deadline = resolve_positive("deadline", raw.deadline);
    let lock_retry_interval = resolve_positive("lock_retry_interval", raw.lock_retry_interval);
    if lock_retry_interval.is_some() && !model.is_lock() {
        let message = format!("a lock retry interval requires the `mutex` model, but the model is `{model}`");
        cx.error(&path.field("lock_retry_interval"), message);
    }
    Retry {
        backoff_multiplier: raw.backoff_multiplier,
        max_backoff: raw.max_backoff.map(|max| max.0),
        attempts,
        backoff,
        after_timeout: raw.after_timeout.map_or(AfterTimeout::GiveUp, |Keyword(policy)| policy),
        lock_retry_interval,
        deadline,
    }
}

fn resolve_script(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    keys: &mut Keys,
    duration: VirtualDuration,
    raw: Vec<raw::Operation>,
) -> Workload {
    if raw.is_empty() {
        cx.schema_error(path, "expected at least one operation");
    }
    let mut script: Vec<ScriptedOperation> = Vec::with_capacity(raw.len());
    for (index, raw) in raw.into_iter().enumerate() {
        let path = path.index(index);
        let previous = script.last().map_or(VirtualTime::ZERO, |operation| operation.at);
        let at = raw.at.map_or(previous, |at| VirtualTime(at.0.0));
        if at < previous {
            cx.error(
                &path.field("at"),
                Diagnostic::new(format!(
                    "this operation at {at} is earlier than the previous one at {previous}"
                ))
                .with_hint("list each client's operations in chronological order"),
            );
        }
        cx.check_before_end(&path.field("at"), at, duration);
        let key = raw.key.as_deref().unwrap_or(keys.model.default_key());
        cx.check_name(&path.field("key"), key);
        if keys.model == Model::Transactions && raw.key.is_some() {
            cx.schema_error(
                &path.field("key"),
                Diagnostic::new("a transaction specifies its keys in its steps").with_hint("remove `key`"),
            );
        }
        let key = keys.intern(key);
        let operation = if keys.model == Model::Transactions && raw.f.0 == OperationKind::Transaction {
            transaction::resolve(cx, &path, keys, &raw.arg, raw.one_shot == Some(true))
        } else {
            if raw.one_shot.is_some() {
                cx.schema_error(&path.field("one_shot"), "`one_shot` applies only to `txn`");
            }
            resolve_operation(cx, &path, keys.model, raw.f.0, &raw.arg)
        };
        let node = raw.node.and_then(|name| names.node(cx, &path.field("node"), &name));
        script.push(ScriptedOperation { at, key, operation, node });
    }
    Workload::Script(script)
}

/// Returns whether a model has a kind of operation, and records an error if it does not.
fn check_supported(cx: &mut Context<'_>, path: &Path, model: Model, kind: OperationKind) -> bool {
    let is_supported = model.operations().contains(&kind);
    if !is_supported {
        let known = join_or(model.operations().iter().map(|kind| kind.name()));
        let hint = format!("use {known}, or set a different `model`");
        cx.schema_error(
            path,
            Diagnostic::new(format!("the `{model}` model does not support `{kind}`")).with_hint(hint),
        );
    }
    is_supported
}

/// Builds an operation, checking that the model supports it and that its argument is valid.
fn resolve_operation(
    cx: &mut Context<'_>,
    path: &Path,
    model: Model,
    kind: OperationKind,
    argument: &Argument,
) -> Operation {
    if !check_supported(cx, &path.field("f"), model, kind) {
        return Operation::Read;
    }
    with_argument(kind, argument, model).unwrap_or_else(|| {
        let path = if *argument == Argument::Missing { path.clone() } else { path.field("arg") };
        cx.schema_error(&path, format!("`{kind}` {}", requirement(kind, model)));
        Operation::Read
    })
}

/// Returns an operation of a kind, unless it cannot have this argument.
fn with_argument(kind: OperationKind, argument: &Argument, model: Model) -> Option<Operation> {
    Some(match (kind, argument.clone()) {
        (OperationKind::Read, Argument::Missing) => Operation::Read,
        (OperationKind::Delete, Argument::Missing) => Operation::Delete,
        (OperationKind::Acquire | OperationKind::Lock, Argument::Missing) => Operation::Acquire,
        (OperationKind::Release, Argument::Missing) => Operation::Release,
        (OperationKind::Dequeue, Argument::Missing) => Operation::Dequeue,
        (OperationKind::CompareAndSet, Argument::Pair(expected, new)) => {
            Operation::CompareAndSet { expected, new }
        }
        (OperationKind::Write, Argument::One(value)) => Operation::Write(value),
        // Only a write can have null as its single argument.
        (_, Argument::One(Value::Null)) => return None,
        (OperationKind::Append, Argument::One(suffix @ Value::Text(_))) => Operation::Append(suffix),
        (OperationKind::Append, Argument::One(suffix)) if model != Model::KeyValue => {
            Operation::Append(suffix)
        }
        (OperationKind::Increment, Argument::One(Value::Integer(amount))) => Operation::Increment(amount),
        (OperationKind::Claim, Argument::One(candidate)) => Operation::Claim(candidate),
        (OperationKind::Resign, Argument::One(candidate)) => Operation::Resign(candidate),
        (OperationKind::Enqueue, Argument::One(element)) => Operation::Enqueue(element),
        (OperationKind::Add, Argument::One(element)) => Operation::Add(element),
        (OperationKind::Remove, Argument::One(element)) => Operation::Remove(element),
        (OperationKind::Contains, Argument::One(element)) => Operation::Contains(element),
        _ => return None,
    })
}

/// Says which argument a kind of operation needs.
fn requirement(kind: OperationKind, model: Model) -> &'static str {
    use OperationKind::{Add, Append, Claim, CompareAndSet, Contains, Enqueue, Increment, Remove, Resign};
    match kind {
        CompareAndSet => "requires an array of the form [expected, new] as its `arg`",
        OperationKind::Write => "requires a single value as its `arg`",
        Append if model == Model::KeyValue => "requires a string as its `arg`",
        Append => "requires a string or an integer as its `arg`",
        Increment => "requires an integer as its `arg`",
        Claim | Resign => "requires a candidate (a string or an integer) as its `arg`",
        Enqueue | Add | Remove | Contains => "requires an element (a string or an integer) as its `arg`",
        OperationKind::Transaction => "requires the `transactions` model",
        _ => "does not take an `arg`",
    }
}

fn resolve_workload(
    cx: &mut Context<'_>,
    path: &Path,
    keys: &mut Keys,
    duration: VirtualDuration,
    raw: raw::Workload,
) -> Generated {
    let operations = raw.operations.unwrap_or_else(|| {
        cx.schema_error(
            &path.field("operations"),
            Diagnostic::new("missing field `operations`")
                .with_hint("set it, or a `rate` of arrivals per second"),
        );
        1
    });
    if !(1..=MAX_OPERATIONS).contains(&operations) {
        let message = format!("expected 1 to {MAX_OPERATIONS} operations, found {operations}");
        cx.schema_error(&path.field("operations"), message);
    }
    let start = raw.start.map_or(VirtualTime::ZERO, |start| VirtualTime(start.0.0));
    cx.check_before_end(&path.field("start"), start, duration);
    let repeats_mix = raw.sequence.is_some();
    let is_mutex = keys.model.is_lock();
    let mut mix = match &raw.mix {
        _ if is_mutex => {
            for (is_specified, field) in [(raw.mix.is_some(), "mix"), (raw.values.is_some(), "values")] {
                if is_specified {
                    let message = format!(
                        "`{field}` cannot be used with the `mutex` model, whose clients alternate `acquire` and `release`"
                    );
                    cx.schema_error(&path.field(field), message);
                }
            }
            vec![(1, OperationKind::Lock)]
        }
        Some(_) if keys.model == Model::Transactions => {
            cx.schema_error(
                &path.field("mix"),
                "`mix` cannot be used with the `transactions` model, which generates random steps",
            );
            vec![(1, OperationKind::Transaction)]
        }
        None => keys
            .model
            .operations()
            .iter()
            .filter(|&&kind| can_generate(keys.model, kind))
            .map(|&kind| (1, kind))
            .collect(),
        Some(weights) => resolve_mix(cx, &path.field("mix"), keys.model, weights),
    };
    if let Some(sequence) = &raw.sequence {
        if raw.mix.is_some() {
            cx.error(&path.field("sequence"), "expected either `mix` or `sequence`, found both");
        }
        mix = resolve_sequence(cx, &path.field("sequence"), keys.model, sequence);
    }
    let database_key =
        (keys.model == Model::Transactions).then(|| (0, keys.intern(keys.model.default_key())));
    let keys = database_key.into_iter().chain(weighted_keys(cx, path, keys, &raw)).collect();
    let values = raw.values.map_or(Values::Unique, |ValuesText(values)| values);
    if values == Values::Below(0) {
        cx.schema_error(&path.field("values"), "expected at least one value");
    }
    let think_time = raw.think_time.map_or(DEFAULT_THINK_TIME, |LatencyText(think_time)| think_time);
    latency::validate(cx, &path.field("think_time"), &think_time);
    Generated { start, operations, mix, keys, values, think_time, rate: None, repeats_mix }
}

fn resolve_mix(cx: &mut Context<'_>, path: &Path, model: Model, raw: &raw::Mix) -> Vec<(u32, OperationKind)> {
    let mut mix = Vec::new();
    for (weight, kind) in raw.weights() {
        check_supported(cx, &path.field(kind.name()), model, kind);
        if weight > 0 && !can_generate(model, kind) {
            let message = Diagnostic::new(format!("cannot generate `{kind}` for the `{model}` model: it requires strings, but generated values are integers")).with_hint("list these operations in `operations` instead");
            cx.schema_error(&path.field(kind.name()), message);
        }
        mix.push((weight, kind));
    }
    check_weights(cx, path, mix.iter().map(|(weight, _)| *weight));
    mix
}

/// Returns the mix that a client repeats in order.
fn resolve_sequence(
    cx: &mut Context<'_>,
    path: &Path,
    model: Model,
    sequence: &[Keyword<OperationKind>],
) -> Vec<(u32, OperationKind)> {
    if sequence.is_empty() {
        cx.schema_error(path, "expected at least one operation");
    }
    if matches!(model, Model::Mutex | Model::FencingLock | Model::Transactions) {
        cx.error(
            path,
            format!(
                "`sequence` cannot be used with the `{model}` model, which has its own order of operations"
            ),
        );
        return Vec::new();
    }

    let known: Vec<OperationKind> =
        model.operations().iter().copied().filter(|&kind| can_generate(model, kind)).collect();
    for (index, Keyword(kind)) in sequence.iter().enumerate() {
        if !known.contains(kind) {
            let known = join_or(known.iter().map(|kind| kind.name()));
            let message = Diagnostic::new(format!("cannot generate `{kind}` for the `{model}` model"))
                .with_hint(format!("use {known}, or set a different `model`"));
            cx.error(&path.index(index), message);
        }
    }
    sequence.iter().map(|kind| (1, kind.0)).collect()
}

/// Returns whether a workload can generate this operation. Generated values are integers, but `append` in the
/// key-value model requires a string.
pub(crate) fn can_generate(model: Model, kind: OperationKind) -> bool {
    (model, kind) != (Model::KeyValue, OperationKind::Append)
}

/// Checks that the sum of the weights is positive and fits in a `u32`, as sampling requires.
fn check_weights(cx: &mut Context<'_>, path: &Path, weights: impl Iterator<Item = u32>) {
    let total: u64 = weights.map(u64::from).sum();
    if total == 0 {
        cx.error(path, "at least one weight must be greater than zero");
    } else if u32::try_from(total).is_err() {
        cx.error(path, format!("the weights add up to more than {}", u32::MAX));
    }
}

/// Returns Zipf weights: the weight of the k-th key is proportional to 1/k. The sum over 100,000 keys stays
/// far below 2^32.
pub(crate) fn zipf_weights(keys: usize) -> Vec<u32> {
    (1_u32..).take(keys).map(|rank| 10_000_000 / rank).collect()
}

/// Returns the default key of a generated workload, which is also the prefix of numbered keys.
pub(crate) fn workload_key(model: Model) -> &'static str {
    if model == Model::Transactions { "x" } else { model.default_key() }
}

/// Interns the keys of a generated workload, and returns each one with its sampling weight.
fn weighted_keys(cx: &mut Context<'_>, path: &Path, keys: &mut Keys, raw: &raw::Workload) -> Vec<(u32, Key)> {
    let list_path = path.field("keys");
    let default_key = workload_key(keys.model);
    let names: Vec<String> = match &raw.keys {
        None | Some(CountOrNames::Count(1)) => vec![default_key.to_owned()],
        Some(keys) => expand(cx, &list_path, keys, default_key, MAX_KEYS, "keys"),
    };
    let weights_path = path.field("key_choice");
    let mut weights: Vec<u32> = match &raw.key_choice {
        None | Some(KeyChoice::Uniform) => vec![1; names.len()],
        Some(KeyChoice::Harmonic) => zipf_weights(names.len()),
        Some(KeyChoice::Zipf(exponent)) => {
            load::check_range(cx, &weights_path.field("zipf"), *exponent, 0.0..=10.0);
            anachron_environment::zipf_weights(names.len(), *exponent)
        }
        Some(KeyChoice::Weights(weights)) => {
            if weights.len() != names.len() {
                let message =
                    format!("expected one weight per key ({}), found {}", names.len(), weights.len());
                cx.error(&weights_path, message);
            }
            check_weights(cx, &weights_path, weights.iter().copied());
            weights.clone()
        }
    };
    weights.resize(names.len(), 0);
    let mut weighted: Vec<(u32, Key)> = Vec::with_capacity(names.len());
    let is_named = matches!(raw.keys, Some(CountOrNames::Named(_)));
    let mut seen = std::collections::BTreeSet::new();
    for (index, (name, weight)) in names.iter().zip(weights).enumerate() {
        let path = if is_named { list_path.index(index) } else { list_path.clone() };
        cx.check_name(&path, name);
        if !seen.insert(name) {
            cx.error(&path, format!("duplicate key `{}`", excerpt(name)));
        }
        weighted.push((weight, keys.intern(name)));
    }
    weighted
}
