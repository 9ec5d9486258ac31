//! Clients: scripts, workloads, patience.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, NodeId, Operation, Value, VirtualDuration, VirtualTime};
use anachron_world::{
    AfterTimeout, ClientPlan, Distribution, Generated, NodeChoice, OperationKind, Retry, ScriptedOperation,
    Values, Workload,
};

use super::check::Check;
use super::names::Names;
use super::{latency, transaction};
use crate::Model;
use crate::json::shortened;
use crate::nearest::{listed, suggestion, suggestion_or_all};
use crate::path::Path;
use crate::quantity::DurationText;
use crate::written::{self, Argument, KeyChoice, KeyWeights, LatencyText, NodeList, ValuesText, Word};

pub(crate) const DEFAULT_TIMEOUT: VirtualDuration = VirtualDuration::millis(100);
/// Enough to find the leader by refusals, which are definite and cost nothing.
pub(crate) const DEFAULT_ATTEMPTS: u32 = 10;
pub(crate) const DEFAULT_BACKOFF: Distribution = Distribution::Constant(VirtualDuration::millis(5));
pub(crate) const DEFAULT_THINK_TIME: Distribution =
    Distribution::Exponential { mean: VirtualDuration::millis(5) };
const MOST_KEYS: usize = 100_000;
/// Each client numbers the values that it writes within a million of its own.
const MOST_OPERATIONS: u32 = 999_999;
const MOST_ATTEMPTS: u32 = 1_000_000;

/// The objects, numbered in the order of their first appearance.
pub(crate) struct Keys {
    model: Model,
    names: Vec<String>,
    numbers: BTreeMap<String, Key>,
}

impl Keys {
    /// Those that the file names come first, in its order.
    pub(crate) fn new(check: &mut Check<'_>, path: &Path, model: Model, written: &[String]) -> Self {
        let mut keys = Self { model, names: Vec::new(), numbers: BTreeMap::new() };
        for (index, name) in written.iter().enumerate() {
            let path = path.index(index);
            check.plain_name(&path, name);
            if keys.number(name).index() < index {
                check.error(&path, format!("duplicate key `{}`", shortened(name)));
            }
        }
        keys
    }

    pub(super) fn number(&mut self, name: &str) -> Key {
        if let Some(&key) = self.numbers.get(name) {
            return key;
        }
        let key = Key::from_index(self.names.len());
        self.names.push(name.to_owned());
        self.numbers.insert(name.to_owned(), key);
        key
    }

    /// The object of this name.
    ///
    /// # Errors
    /// Says which names there are.
    pub(super) fn find(&self, name: &str) -> Result<Key, String> {
        self.numbers.get(name).copied().ok_or_else(|| {
            let near = suggestion_or_all(name, self.names.iter().map(String::as_str));
            format!("no client uses the key `{}`{near}", shortened(name))
        })
    }

    pub(crate) fn into_names(self) -> Vec<String> {
        self.names
    }
}

pub(crate) fn resolve(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    keys: &mut Keys,
    duration: VirtualDuration,
    written: Vec<written::Client>,
) -> Vec<ClientPlan> {
    let mut clients: Vec<ClientPlan> = Vec::new();
    for (index, entry) in written.into_iter().enumerate() {
        let path = path.index(index);
        let number = |number: Option<u32>| number.map_or(1, |number| usize::try_from(number).unwrap_or(0));
        let (count, streams) = (number(entry.count), number(entry.streams));
        let node = entry.node.as_ref().map_or_else(
            || NodeChoice::Leader(names.all_nodes()),
            |choice| node_choice(check, &path.field("node"), names, choice),
        );
        let timeout = entry.timeout.map_or(DEFAULT_TIMEOUT, |timeout| timeout.0);
        check.positive(&path.field("timeout"), timeout);
        let retry = retry(check, &path.field("retry"), keys.model, &entry.retry);
        let task = match (entry.operations, entry.workload) {
            (Some(operations), None) => {
                if entry.count.is_some() {
                    let message = "`count` cannot be combined with `operations`\nhint: use `workload` for a group of clients";
                    check.form(&path.field("count"), message);
                }
                script(check, &path.field("operations"), names, keys, duration, operations)
            }
            (None, Some(generated)) => {
                Workload::Generated(workload(check, &path.field("workload"), keys, duration, generated))
            }
            (None, None) => {
                check.form(&path, "the client has no operations\nhint: add `operations` or `workload`");
                Workload::Script(Vec::new())
            }
            (Some(_), Some(_)) => {
                check.form(&path, "expected either `operations` or `workload`, found both");
                Workload::Script(Vec::new())
            }
        };
        if matches!(&task, Workload::Script(operations) if operations.len() < streams && !operations.is_empty())
        {
            check.error(&path.field("streams"), "the client has more streams than operations");
        }
        let common = ClientPlan { name: String::new(), workload: task, choice: node, timeout, retry };
        let all = names.clients_of_entry(clients.len(), count.saturating_mul(streams));
        for (number, name) in all.into_iter().enumerate() {
            let workload = of_stream(&common.workload, number % streams, streams);
            clients.push(ClientPlan { name, workload, ..common.clone() });
        }
    }
    clients
}

/// What one of a client's streams asks. A script's operations are dealt to them in turn.
fn of_stream(workload: &Workload, stream: usize, streams: usize) -> Workload {
    match workload {
        Workload::Script(operations) => {
            Workload::Script(operations.iter().skip(stream).step_by(streams).cloned().collect())
        }
        Workload::Generated(generated) => Workload::Generated(generated.clone()),
    }
}

/// A client's choice of node. A list that is left out means all nodes in their order.
pub(crate) fn node_choice(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    written: &written::NodeChoice,
) -> NodeChoice {
    let mut list = |field: &str, written: &written::Names| -> Vec<NodeId> {
        names.nodes(check, &path.field(field), written)
    };
    match written {
        written::NodeChoice::Sticky(nodes) => NodeChoice::Sticky(list("sticky", nodes)),
        written::NodeChoice::RoundRobin(nodes) => NodeChoice::RoundRobin(list("round-robin", nodes)),
        written::NodeChoice::Leader(nodes) => NodeChoice::Leader(list("leader", nodes)),
        written::NodeChoice::Word(word) => match &**word {
            "sticky" => NodeChoice::Sticky(names.all_nodes()),
            "round-robin" => NodeChoice::RoundRobin(names.all_nodes()),
            "leader" => NodeChoice::Leader(names.all_nodes()),
            "nearest" => NodeChoice::Nearest,
            name => {
                let near = suggestion(name, ["sticky", "round-robin", "leader", "nearest"]);
                if near.is_empty() {
                    names.node(check, path, name).map_or(NodeChoice::Nearest, NodeChoice::Fixed)
                } else {
                    check.error(path, format!("unknown node `{}`{near}", shortened(name)));
                    NodeChoice::Nearest
                }
            }
        },
    }
}

fn retry(check: &mut Check<'_>, path: &Path, model: Model, written: &written::Retry) -> Retry {
    let attempts = written.attempts.unwrap_or(DEFAULT_ATTEMPTS);
    if attempts == 0 {
        check.form(
            &path.field("attempts"),
            "`attempts` must be at least 1, because it includes the first attempt",
        );
    }
    if attempts > MOST_ATTEMPTS {
        check.form(
            &path.field("attempts"),
            format!("expected at most {MOST_ATTEMPTS} attempts, found {attempts}"),
        );
    }
    let backoff = written.backoff.clone().map_or(DEFAULT_BACKOFF, |LatencyText(backoff)| backoff);
    latency::check(check, &path.field("backoff"), &backoff);
    let mut positive = |field: &str, duration: Option<DurationText>| {
        let duration = duration?.0;
        check.positive(&path.field(field), duration);
        Some(duration)
    };
    let deadline = positive("deadline", written.deadline);
    let ask_again_for_lock = positive("ask_again_for_lock", written.ask_again_for_lock);
    if ask_again_for_lock.is_some() && model != Model::Mutex {
        let message = format!("a lock retry interval requires the `mutex` model, but the model is `{model}`");
        check.error(&path.field("ask_again_for_lock"), message);
    }
    Retry {
        attempts,
        backoff,
        after_timeout: written.after_timeout.map_or(AfterTimeout::GiveUp, |Word(what)| what),
        ask_again_for_lock,
        deadline,
    }
}

fn script(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    keys: &mut Keys,
    duration: VirtualDuration,
    written: Vec<written::Operation>,
) -> Workload {
    if written.is_empty() {
        check.form(path, "expected at least one operation");
    }
    let mut script: Vec<ScriptedOperation> = Vec::with_capacity(written.len());
    for (index, written) in written.into_iter().enumerate() {
        let path = path.index(index);
        let before = script.last().map_or(VirtualTime::ZERO, |operation| operation.at);
        let at = written.at.map_or(before, |at| VirtualTime(at.0.0));
        if at < before {
            check.error(
                &path.field("at"),
                format!("this operation at {at} is earlier than the previous one at {before}\nhint: list each client's operations in chronological order"),
            );
        }
        check.before_end(&path.field("at"), at, duration);
        let key = written.key.as_deref().unwrap_or(keys.model.default_key());
        check.plain_name(&path.field("key"), key);
        if keys.model == Model::Transactions && written.key.is_some() {
            check.form(
                &path.field("key"),
                "a transaction specifies its keys in its steps\nhint: remove `key`",
            );
        }
        let key = keys.number(key);
        let operation = if keys.model == Model::Transactions && written.f.0 == OperationKind::Transaction {
            transaction::planned(check, &path, keys, &written.arg)
        } else {
            operation(check, &path, keys.model, written.f.0, &written.arg)
        };
        let node = written.node.and_then(|name| names.node(check, &path.field("node"), &name));
        script.push(ScriptedOperation { at, key, operation, node });
    }
    Workload::Script(script)
}

/// An operation that the model knows, with the argument that it needs.
fn operation(
    check: &mut Check<'_>,
    path: &Path,
    model: Model,
    kind: OperationKind,
    argument: &Argument,
) -> Operation {
    if !model.operations().contains(&kind) {
        let known = listed(model.operations().iter().map(|kind| kind.name()));
        check.form(
            &path.field("f"),
            format!(
                "the `{model}` model does not support `{kind}`\nhint: use {known}, or set a different `model`"
            ),
        );
        return Operation::Read;
    }
    let argument_path = path.field("arg");
    let mut wrong = |what: &str| {
        let path = if *argument == Argument::Missing { path } else { &argument_path };
        check.form(path, format!("`{kind}` {what}"));
        Operation::Read
    };
    match kind {
        OperationKind::CompareAndSet => match argument {
            Argument::Pair(expected, new) => {
                Operation::CompareAndSet { expected: expected.clone(), new: new.clone() }
            }
            _ => wrong("requires an array of the form [expected, new] as its `arg`"),
        },
        OperationKind::Write => match argument {
            Argument::One(value) => Operation::Write(value.clone()),
            _ => wrong("requires a single value as its `arg`"),
        },
        OperationKind::Append => match argument {
            Argument::One(tail @ Value::Text(_)) => Operation::Append(tail.clone()),
            Argument::One(tail) if *tail != Value::Null && model != Model::KeyValue => {
                Operation::Append(tail.clone())
            }
            _ if model == Model::KeyValue => wrong("requires a string as its `arg`"),
            _ => wrong("requires a string or an integer as its `arg`"),
        },
        OperationKind::Increment => match argument {
            Argument::One(Value::Integer(amount)) => Operation::Increment(*amount),
            _ => wrong("requires an integer as its `arg`"),
        },
        OperationKind::Claim | OperationKind::Resign => match argument {
            Argument::One(candidate) if *candidate != Value::Null && kind == OperationKind::Claim => {
                Operation::Claim(candidate.clone())
            }
            Argument::One(candidate) if *candidate != Value::Null => Operation::Resign(candidate.clone()),
            _ => wrong("requires a candidate (a string or an integer) as its `arg`"),
        },
        OperationKind::Enqueue | OperationKind::Add | OperationKind::Remove | OperationKind::Contains => {
            match argument {
                Argument::One(element) if *element != Value::Null => match kind {
                    OperationKind::Enqueue => Operation::Enqueue(element.clone()),
                    OperationKind::Add => Operation::Add(element.clone()),
                    OperationKind::Remove => Operation::Remove(element.clone()),
                    _ => Operation::Contains(element.clone()),
                },
                _ => wrong("requires an element (a string or an integer) as its `arg`"),
            }
        }
        OperationKind::Transaction => wrong("requires the `transactions` model"),
        OperationKind::Read
        | OperationKind::Delete
        | OperationKind::Acquire
        | OperationKind::Release
        | OperationKind::Lock
        | OperationKind::Dequeue => match (argument, kind) {
            (Argument::Missing, OperationKind::Read) => Operation::Read,
            (Argument::Missing, OperationKind::Delete) => Operation::Delete,
            (Argument::Missing, OperationKind::Acquire | OperationKind::Lock) => Operation::Acquire,
            (Argument::Missing, OperationKind::Release) => Operation::Release,
            (Argument::Missing, _) => Operation::Dequeue,
            _ => wrong("does not take an `arg`"),
        },
    }
}

fn workload(
    check: &mut Check<'_>,
    path: &Path,
    keys: &mut Keys,
    duration: VirtualDuration,
    written: written::Workload,
) -> Generated {
    if !(1..=MOST_OPERATIONS).contains(&written.operations) {
        let message = format!("expected 1 to {MOST_OPERATIONS} operations, found {}", written.operations);
        check.form(&path.field("operations"), message);
    }
    let start = written.start.map_or(VirtualTime::ZERO, |start| VirtualTime(start.0.0));
    check.before_end(&path.field("start"), start, duration);
    let mutex = keys.model == Model::Mutex;
    let mix = match &written.mix {
        _ if mutex => {
            for (given, field) in [(written.mix.is_some(), "mix"), (written.values.is_some(), "values")] {
                if given {
                    let message = format!(
                        "`{field}` cannot be used with the `mutex` model, whose clients alternate `acquire` and `release`"
                    );
                    check.form(&path.field(field), message);
                }
            }
            vec![(1, OperationKind::Lock)]
        }
        Some(_) if keys.model == Model::Transactions => {
            check.form(
                &path.field("mix"),
                "`mix` cannot be used with the `transactions` model, which generates random steps",
            );
            vec![(1, OperationKind::Transaction)]
        }
        None => keys
            .model
            .operations()
            .iter()
            .filter(|&&kind| drawable(keys.model, kind))
            .map(|&kind| (1, kind))
            .collect(),
        Some(weights) => mix(check, &path.field("mix"), keys.model, weights),
    };
    let whole = (keys.model == Model::Transactions).then(|| (0, keys.number(keys.model.default_key())));
    let keys = whole.into_iter().chain(weighted_keys(check, path, keys, &written)).collect();
    let values = written.values.map_or(Values::Unique, |ValuesText(values)| values);
    if values == Values::Below(0) {
        check.form(&path.field("values"), "expected at least one value");
    }
    let think_time = written.think_time.map_or(DEFAULT_THINK_TIME, |LatencyText(think_time)| think_time);
    latency::check(check, &path.field("think_time"), &think_time);
    Generated { start, operations: written.operations, mix, keys, values, think_time }
}

fn mix(
    check: &mut Check<'_>,
    path: &Path,
    model: Model,
    written: &written::Mix,
) -> Vec<(u32, OperationKind)> {
    let mut mix = Vec::new();
    for (weight, kind) in written.weights() {
        if !model.operations().contains(&kind) {
            let known = listed(model.operations().iter().map(|kind| kind.name()));
            check.form(&path.field(kind.name()), format!("the `{model}` model does not support `{kind}`\nhint: use {known}, or set a different `model`"));
        }
        if weight > 0 && !drawable(model, kind) {
            let message = format!(
                "cannot generate `{kind}` for the `{model}` model: it requires strings, but generated values are integers\nhint: list these operations in `operations` instead"
            );
            check.form(&path.field(kind.name()), message);
        }
        mix.push((weight, kind));
    }
    positive_total(check, path, mix.iter().map(|(weight, _)| *weight));
    mix
}

/// True if an operation can be drawn: a drawn value is a number, and a key's text takes text only.
pub(crate) fn drawable(model: Model, kind: OperationKind) -> bool {
    (model, kind) != (Model::KeyValue, OperationKind::Append)
}

/// Weights need a sum that is not zero and that a draw can be made from.
fn positive_total(check: &mut Check<'_>, path: &Path, weights: impl Iterator<Item = u32>) {
    let total: u64 = weights.map(u64::from).sum();
    if total == 0 {
        check.error(path, "at least one weight must be greater than zero");
    } else if u32::try_from(total).is_err() {
        check.error(path, format!("the weights add up to more than {}", u32::MAX));
    }
}

/// The weight of the k-th key is proportional to 1/k. The sum over 100,000 keys stays far below 2^32.
pub(crate) fn zipf(keys: usize) -> Vec<u32> {
    (1_u32..).take(keys).map(|rank| 10_000_000 / rank).collect()
}

/// What the object of a generated workload is called, and what the names of several begin with.
pub(crate) fn drawn_key(model: Model) -> &'static str {
    if model == Model::Transactions { "x" } else { model.default_key() }
}

fn weighted_keys(
    check: &mut Check<'_>,
    path: &Path,
    keys: &mut Keys,
    written: &written::Workload,
) -> Vec<(u32, Key)> {
    let list_path = path.field("keys");
    let default_key = drawn_key(keys.model);
    let names: Vec<String> = match &written.keys {
        None | Some(NodeList::Count(1)) => vec![default_key.to_owned()],
        Some(NodeList::Count(count)) => {
            let count = usize::try_from(*count).unwrap_or(usize::MAX);
            if !(1..=MOST_KEYS).contains(&count) {
                check.form(&list_path, format!("expected 1 to {MOST_KEYS} keys, found {count}"));
            }
            (1..=count.clamp(1, MOST_KEYS)).map(|number| format!("{default_key}{number}")).collect()
        }
        Some(NodeList::Named(names)) => {
            if !(1..=MOST_KEYS).contains(&names.len()) {
                check.form(&list_path, format!("expected 1 to {MOST_KEYS} keys, found {}", names.len()));
            }
            names.clone()
        }
    };
    let weights_path = path.field("key_choice");
    let mut weights: Vec<u32> = match &written.key_choice {
        None | Some(KeyChoice::Law(KeyWeights::Uniform)) => vec![1; names.len()],
        Some(KeyChoice::Law(KeyWeights::Zipf)) => zipf(names.len()),
        Some(KeyChoice::Weights(weights)) => {
            if weights.len() != names.len() {
                let message =
                    format!("expected one weight per key ({}), found {}", names.len(), weights.len());
                check.error(&weights_path, message);
            }
            positive_total(check, &weights_path, weights.iter().copied());
            weights.clone()
        }
    };
    weights.resize(names.len(), 0);
    let mut weighted: Vec<(u32, Key)> = Vec::with_capacity(names.len());
    let spelt_out = matches!(written.keys, Some(NodeList::Named(_)));
    let mut seen = std::collections::BTreeSet::new();
    for (index, (name, weight)) in names.iter().zip(weights).enumerate() {
        let path = if spelt_out { list_path.index(index) } else { list_path.clone() };
        check.plain_name(&path, name);
        if !seen.insert(name) {
            check.error(&path, format!("duplicate key `{}`", shortened(name)));
        }
        weighted.push((weight, keys.number(name)));
    }
    weighted
}
