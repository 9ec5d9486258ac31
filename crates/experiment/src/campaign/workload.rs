//! Chooses the operations and keys of a run of the full generator.

use std::sync::Arc;

use anachron_scenario::{Model, Scenario};
use anachron_sim::{Generated, OperationKind, ScriptedOperation, Values, Workload};
use anachron_strategies::rng::Rng;
use anachron_vocabulary::{Clause, Interactive, Key, Operation, Step, Value, VirtualDuration};

use crate::requirements::is_probe_client;

/// The number of operations to which a run is limited if the checker must search for their order.
const MAX_SEARCHED_OPERATIONS: usize = 90;

/// A set of operations that one run can use together.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Operations {
    /// Those that the simulator generates for a model.
    Of(Model),
    /// Those of the key-value model including `append`, which needs strings.
    Strings,
    /// Interactive and one-shot transactions that read and append to lists.
    ListTransactions,
}

impl Operations {
    pub(super) fn model(self) -> Model {
        match self {
            Self::Of(model) => model,
            Self::Strings => Model::KeyValue,
            Self::ListTransactions => Model::Transactions,
        }
    }

    /// Returns the kinds of operation in this set. Generated values are integers, so only `Strings` appends to a key's value.
    pub(super) fn kinds(self) -> impl Iterator<Item = OperationKind> {
        let kinds = self.model().operations().iter().copied();
        kinds.filter(move |&kind| (self, kind) != (Self::Of(Model::KeyValue), OperationKind::Append))
    }

    /// Returns the relative frequency among a strategy's sets.
    fn weight(self) -> u64 {
        match self.model() {
            Model::Transactions => 12,
            Model::CasRegister => 4,
            _ => 1,
        }
    }

    /// Makes the generated clients of a scenario perform these operations on `key_count` keys.
    pub(super) fn assign(self, scenario: &mut Scenario, key_count: usize, rng: &mut Rng) {
        let model = self.model();
        let keeps_mix = scenario.model == model;
        (scenario.model, scenario.initial) = (model, model.default_initial());
        let keys = set_keys(scenario, key_count, rng);
        // An operation that names an existing value rarely finds it if all values are unique.
        let values = match model {
            Model::CasRegister | Model::Set | Model::LeaderRegister if rng.percent(75) => {
                Values::Below(rng.pick(&[2, 3, 5]))
            }
            _ => Values::Unique,
        };
        let is_generated = |workload: &Workload| matches!(workload, Workload::Generated(_));
        let clients = scenario.clients.iter().filter(|client| is_generated(&client.workload)).count();
        let mut last_value = 0;
        for client in &mut scenario.clients {
            let Workload::Generated(workload) = &mut client.workload else { continue };
            (workload.keys, workload.values) = (keys.clone(), values);
            if !keeps_mix {
                workload.mix = sample_mix(model, rng);
            }
            if !matches!(model, Model::Register | Model::List) {
                limit_operations(workload, MAX_SEARCHED_OPERATIONS / clients);
            }
            if matches!(self, Self::Of(_)) {
                continue;
            }
            let mut script = Script { keys: &keys, names: &scenario.keys, last_value: &mut last_value, rng };
            client.workload = Workload::Script(script.replace(self, workload, scenario.duration));
        }
    }
}

/// Samples the operations of a scenario from `supported`, and the number of its keys.
pub(super) fn vary(scenario: &mut Scenario, supported: &[Operations], rng: &mut Rng) {
    let current = scenario.model;
    let has_probes = probe_scripts(scenario).next().is_some();
    let suits_probes = |operations: &Operations| match (current, operations) {
        (Model::Register, Operations::Of(Model::CasRegister)) => true,
        (Model::Register | Model::KeyValue, _) => operations.model() == Model::KeyValue,
        _ => false,
    };
    // Unique values in a register or a list show replication bugs most clearly, so they keep a large share.
    let mut choices = vec![(Operations::Of(current), 2 + supported.len() as u64)];
    // A run starts with sets only if its configuration stores nothing else.
    let others = supported
        .iter()
        .filter(|operations| current != Model::Set && (!has_probes || suits_probes(operations)));
    choices.extend(others.map(|&operations| (operations, operations.weight())));
    let operations = rng.choose(&choices);
    // Races need contention, so most runs have few keys.
    let key_count = rng.choose(&[(1, 35), (2, 30), (3, 20), (5, 10), (12, 5)]);
    operations.assign(scenario, key_count, rng);
    if scenario.model == Model::List {
        // A probe may be the first to append to its key, which text would turn into a string instead of a list.
        for (number, scripted) in (1_i64..).zip(probe_scripts(scenario).flatten()) {
            if let Operation::Append(element) = &mut scripted.operation {
                *element = number.into();
            }
        }
    }
}

/// Makes the probe clients update every key, because a majority is certain to agree only after a write.
pub(super) fn probe_every_key(scenario: &mut Scenario) {
    let keys = if scenario.model == Model::Transactions { 1 } else { scenario.keys.len() };
    let mut writers: Vec<_> =
        probe_scripts(scenario).filter(|script| !script[0].operation.is_read()).collect();
    for (key, writer) in (1..keys).zip((0..writers.len()).cycle()) {
        let update = ScriptedOperation { key: Key::from_index(key), ..writers[writer][0].clone() };
        writers[writer].insert(1, update);
    }
}

fn probe_scripts(scenario: &mut Scenario) -> impl Iterator<Item = &mut Vec<ScriptedOperation>> {
    scenario.clients.iter_mut().filter_map(|client| match &mut client.workload {
        Workload::Script(script) if is_probe_client(&client.name) => Some(script),
        _ => None,
    })
}

/// Names the keys of a scenario, and returns their weights. The first is the one that probe clients use.
fn set_keys(scenario: &mut Scenario, count: usize, rng: &mut Rng) -> Vec<(u32, Key)> {
    let mut weights = Vec::new();
    let mut stem = scenario.model.default_key();
    scenario.keys.clear();
    if scenario.model == Model::Transactions {
        scenario.keys.push(std::mem::replace(&mut stem, "x").to_owned());
        weights.push(0);
    }
    scenario.keys.push(stem.to_owned());
    scenario.keys.extend((2..=count).map(|number| format!("{stem}{number}")));
    // A key that is rarely written must survive snapshots and failovers without being repaired by a write.
    weights.push(if count > 1 { rng.pick(&[1, 4]) } else { 1 });
    weights.resize(scenario.keys.len(), 1);
    weights.into_iter().zip((0..).map(Key::from_index)).collect()
}

fn sample_mix(model: Model, rng: &mut Rng) -> Vec<(u32, OperationKind)> {
    match model {
        Model::Mutex | Model::FencingLock => vec![(1, OperationKind::Lock)],
        Model::Transactions => vec![(1, OperationKind::Transaction)],
        _ => {
            let kinds = Operations::Of(model).kinds();
            let observes = |kind| matches!(kind, OperationKind::Read | OperationKind::Dequeue);
            kinds.map(|kind| (if observes(kind) { 3 } else { rng.pick(&[1, 2, 3]) }, kind)).collect()
        }
    }
}

/// Returns the longest pause between a client's operations.
pub(super) fn max_think_time(workload: &Generated) -> VirtualDuration {
    workload.think_time.sample([u64::MAX; 2])
}

/// Spreads at most `limit` operations over the time that the workload takes.
fn limit_operations(workload: &mut Generated, limit: usize) {
    let limit = u32::try_from(limit.max(1)).unwrap_or(u32::MAX);
    if workload.operations > limit {
        let micros = max_think_time(workload).0 / 1_000 * u64::from(workload.operations) / u64::from(limit);
        let (low, high) = (VirtualDuration::ZERO, VirtualDuration::micros(micros));
        (workload.operations, workload.think_time) =
            (limit, anachron_sim::Distribution::Uniform { low, high });
    }
}

/// Samples the operations that a generated workload cannot express.
struct Script<'a> {
    keys: &'a [(u32, Key)],
    names: &'a [String],
    last_value: &'a mut i64,
    rng: &'a mut Rng,
}

impl Script<'_> {
    /// Returns a nonempty script with the pace of `workload`.
    fn replace(
        &mut self,
        operations: Operations,
        workload: &Generated,
        duration: VirtualDuration,
    ) -> Vec<ScriptedOperation> {
        let max_pause = max_think_time(workload).min(VirtualDuration(duration.0 / 2));
        let (mut script, mut at) = (Vec::new(), workload.start);
        for _ in 0..workload.operations {
            at += self.rng.up_to(max_pause);
            if at.0 >= duration.0 {
                break;
            }
            let (key, operation) = if operations == Operations::Strings {
                (self.key(), self.string_operation())
            } else {
                (Key(0), self.transaction())
            };
            script.push(ScriptedOperation { at, key, operation, node: None });
        }
        script
    }

    fn key(&mut self) -> Key {
        self.rng.choose(&self.keys.iter().map(|&(weight, key)| (key, weight.into())).collect::<Vec<_>>())
    }

    fn unique_value(&mut self) -> i64 {
        *self.last_value += 1;
        *self.last_value
    }

    fn string_operation(&mut self) -> Operation {
        let text = Value::from(&*format!("({})", self.unique_value()));
        match self.rng.index(10) {
            0 => Operation::Write(text),
            1 => Operation::Delete,
            2..5 => Operation::Append(text),
            _ => Operation::Read,
        }
    }

    fn transaction(&mut self) -> Operation {
        let is_one_shot = self.rng.percent(35);
        let steps = (0..=self.rng.index(4)).map(|_| {
            let register: Arc<str> = self.names[self.key().index()].as_str().into();
            if self.rng.percent(55) {
                Step::Read(register)
            } else {
                Step::Append(register, self.unique_value().into())
            }
        });
        if is_one_shot {
            Operation::Transaction(steps.collect())
        } else {
            Operation::Interactive(Interactive::Plan(steps.map(Clause::Take).collect()))
        }
    }
}
