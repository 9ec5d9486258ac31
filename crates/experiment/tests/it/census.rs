//! Compares the census of small runs and histories with naive oracles.

mod oracle;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;

use anachron_checker::census::{self, Kind};
use anachron_checker::explain::{AnomalyKind, explain_first};
use anachron_checker::testing::{TestRng, format_history, initial, random_history};
use anachron_checker::{Budget, CheckOptions, Model, VerdictKind, check, naive};
use anachron_experiment::{Experiment, RunResult};
use anachron_history::{History, Record, Timestamp};
use anachron_scenario::Scenario;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};
use serde_json::{Value as Json, json};

use crate::single_threaded;

fn kinds_in(history: &History, options: &CheckOptions) -> BTreeSet<AnomalyKind> {
    let verdict = check(history, options).unwrap();
    let kinds = census::anomalies(history, options, &verdict, &mut Budget::default());
    assert_eq!(kinds.is_empty(), verdict.kind() == VerdictKind::Linearizable, "{}", format_history(history));
    for &kind in &kinds {
        let model = options.model;
        assert!(Kind::Observed(kind).can_occur_in(model), "{kind} in {model}\n{}", format_history(history));
    }
    kinds.into_iter().collect()
}

/// The results of comparing many censuses with their oracles.
#[derive(Default)]
struct Comparison {
    disagreements: Vec<String>,
    /// The number of histories in which an oracle has found each kind.
    found: BTreeMap<&'static str, usize>,
}

impl Comparison {
    fn add_history(&mut self, history: &History, options: &CheckOptions) {
        let mut expected = oracle::anomalies(history);
        for kind in &expected {
            *self.found.entry(kind.name()).or_default() += 1;
        }

        let verdict = check(history, options).unwrap();
        expected.extend(explain_first(history, options, &verdict).map(|explanation| explanation.kind));
        let kinds = kinds_in(history, options);
        if kinds != expected {
            self.disagreements.push(format!("{kinds:?}, not {expected:?}\n{}", format_history(history)));
        }
    }

    fn assert_agreement(&self, kinds: &[&str]) {
        println!("{} disagreements; {:?}", self.disagreements.len(), self.found);
        assert_eq!(self.disagreements.first(), None);
        for kind in kinds {
            assert!(self.found.get(kind) >= Some(&10), "too few cases of {kind}: {:?}", self.found);
        }
    }
}

/// Returns three clients of a slow cluster with partitions and crashes. If `has_failover`, an operator replaces the first leader.
fn small_experiment(name: &str, options: &Json, model: &str, has_failover: bool) -> Experiment {
    let workload =
        json!({"operations": 5, "think_time": {"uniform": {"low": "0ms", "high": "20ms"}}, "start": "320ms"});
    let client =
        |name: &str| json!({"name": name, "node": "round-robin", "timeout": "150ms", "workload": workload});
    let fault_rate = json!({"every": "80ms", "lasting": "40ms"});
    let operator = if has_failover { json!([{"at": "355ms", "promote": "n2"}]) } else { json!([]) };
    let text = json!({
        "model": model, "duration": "900ms", "recovery": {"settle": "500ms"},
        "strategy": {"name": name, "options": options},
        "cluster": {"nodes": 3, "network": {
            "latency": {"uniform": {"low": "1ms", "high": "25ms"}}, "clients": {"latency": "1ms"},
        }},
        "clients": [client("A"), client("B"), client("C")],
        "fault_plan": {"from": "310ms", "until": "450ms", "kinds": {"partition": fault_rate, "crash": fault_rate}},
        "operator": operator,
    });
    let scenario = Scenario::parse(&text.to_string()).unwrap_or_else(|errors| panic!("{errors}"));
    Experiment::new(&scenario, &scenario.variants[0]).unwrap()
}

/// Returns whether the naive checker rejects a last read of any replica's final value or sibling, even if no other read counts.
fn ends_without_a_write(result: &RunResult, options: &CheckOptions) -> bool {
    let history = &result.run.history;
    let replicas = result.run.rest.iter().flat_map(|state| state.contents.iter().flatten());
    let mut values = replicas.flat_map(|contents| match contents.first() {
        Some((_, Value::List(siblings))) => siblings.to_vec(),
        stored => vec![stored.map(|(_, value)| value.clone()).unwrap_or_default()],
    });
    values.all(|value| {
        let is_blind = |record: &&Record| matches!(record.operation, Operation::Write(_));
        let mut records: Vec<Record> = history.records.iter().filter(is_blind).cloned().collect();
        records.push(Record {
            operation: Operation::Read,
            call: Timestamp(i64::MAX / 2),
            end: Some(Timestamp(i64::MAX / 2)),
            outcome: Outcome::Ok(Reply::Value(value)),
            ..history.records[0].clone()
        });
        naive::linearization(&History { records, ..history.clone() }, options).is_none()
    })
}

/// Returns the acknowledged appends whose element no replica has in the end.
fn missing_appends(result: &RunResult) -> Vec<OperationId> {
    let stored = || result.run.rest.iter().flat_map(|state| state.contents.iter().flatten().flatten());
    let is_missing = |(_, record): &(OperationId, &Record)| match (&record.operation, &record.outcome) {
        (Operation::Append(element), Outcome::Ok(_)) => {
            !stored().any(|(_, list)| matches!(list, Value::List(elements) if elements.contains(element)))
        }
        _ => false,
    };
    result.run.history.iter().filter(is_missing).map(|(id, _)| id).collect()
}

#[test]
fn small_runs_agree_with_the_oracles() {
    let local_reads = json!({"reads": "any"});
    // The last field says whether the strategy keeps every acknowledged write.
    let experiments = vec![
        (small_experiment("lamport", &json!({}), "register", false), false),
        (small_experiment("multi-leader", &json!({"conflicts": "wall-clock"}), "register", false), false),
        (small_experiment("leaderless", &json!({"r": 1, "w": 1}), "register", false), false),
        (small_experiment("version-vectors", &json!({}), "register", false), false),
        (small_experiment("single-leader", &local_reads, "register", true), false),
        (small_experiment("single-leader", &local_reads, "cas-register", true), false),
        (small_experiment("single-leader", &local_reads, "list", true), false),
        (small_experiment("single-leader", &local_reads, "register", false), true),
        (small_experiment("abd", &json!({}), "register", false), true),
        (small_experiment("raft", &json!({"reads": "local"}), "register", false), true),
    ];

    let (mut comparison, stop) = (Comparison::default(), AtomicBool::new(false));
    for (seed, (experiment, is_durable)) in
        (0..test_support::cases(1_500, 5_000)).zip(experiments.iter().cycle())
    {
        let result = experiment.run(seed, single_threaded(), &stop);
        let (history, options) = (&result.run.history, &experiment.options);
        if options.model == Model::List {
            kinds_in(history, options);
        } else {
            comparison.add_history(history, options);
        }

        let Some(lost) = experiment.lost_writes(&result, &stop) else {
            *comparison.found.entry("no recovery").or_default() += 1;
            continue;
        };
        *comparison.found.entry("lost-write").or_default() += usize::from(!lost.is_empty());
        let agrees = match options.model {
            Model::List => lost == missing_appends(&result),
            _ if *is_durable => lost.is_empty(),
            // A later write hides a loss from the oracle.
            Model::Register => !lost.is_empty() || !ends_without_a_write(&result, options),
            _ => true,
        };
        if !agrees {
            comparison.disagreements.push(format!(
                "seed {seed} lost {lost:?}: {:?}\n{}",
                result.run.rest,
                format_history(history)
            ));
        }
    }
    comparison.assert_agreement(&["phantom", "stale-read", "flip-flop", "lost-write"]);
}

#[test]
fn every_kind_that_is_found_can_occur_in_its_model() {
    let mut rng = TestRng::new(158);
    let models = [
        Model::KeyValue,
        Model::Mutex,
        Model::FencingLock,
        Model::LeaderRegister,
        Model::List,
        Model::Queue,
        Model::Set,
        Model::Counter,
        Model::Transactions,
    ];
    for model in models {
        let options = CheckOptions::new(model).initial(initial(model));
        let found = (0..500).map(|_| kinds_in(&random_history(model, &mut rng), &options).len());
        assert!(found.max() > Some(0), "{model}");
    }
}

#[test]
fn a_list_has_the_kinds_that_follow_its_first_anomaly() {
    let list =
        |elements: &[i64]| Reply::Value(elements.iter().map(|&element| Value::Integer(element)).collect());
    let append = |element| (Operation::Append(Value::Integer(element)), Reply::Done);
    let kinds_with_last_read = |last: &[i64]| {
        let operations = [
            append(1),
            (Operation::Read, list(&[])),
            append(2),
            (Operation::Read, list(&[1, 2])),
            (Operation::Read, list(last)),
            (Operation::Read, list(&[1, 2])),
        ];
        let record = |(time, (operation, reply)): (i64, (Operation, Reply))| Record {
            client: anachron_vocabulary::ClientId(0),
            key: anachron_vocabulary::Key(0),
            operation,
            call: Timestamp(2 * time),
            end: Some(Timestamp(2 * time + 1)),
            outcome: Outcome::Ok(reply),
        };
        let records = (0..).zip(operations).map(record).collect();
        let names = || ["x"].into_iter().collect();
        let history = History { records, keys: names(), clients: names(), ..History::default() };
        Vec::from_iter(kinds_in(&history, &CheckOptions::new(Model::List).initial(initial(Model::List))))
    };
    assert_eq!(kinds_with_last_read(&[1, 2]), [AnomalyKind::StaleRead]);
    assert_eq!(kinds_with_last_read(&[1, 2, 2]), [AnomalyKind::StaleRead, AnomalyKind::DuplicateAppend]);
}

mod slow {
    use super::*;

    #[test]
    fn random_histories_agree_with_the_oracle() {
        let (mut comparison, mut rng) = (Comparison::default(), TestRng::new(158));
        for model in [Model::Register, Model::CasRegister].into_iter().cycle().take(20_000) {
            comparison.add_history(&random_history(model, &mut rng), &CheckOptions::new(model));
        }
        let kinds =
            ["phantom", "from-the-future", "stale-read", "flip-flop", "double-winner", "false-refusal"];
        comparison.assert_agreement(&kinds);
    }
}
