//! Builds `results.edn`, with the keys of Maelstrom's checkers.
//!
//! The server messages per operation are in `:net :servers :msgs-per-op`. They are counted until the last operation ends, without
//! the requests that are forwarded with a client's `src`. The stable latencies are in `:workload :stable-latencies`.
//!
//! # Differences from Maelstrom
//!
//! `:errors` contains text instead of Maelstrom's data structures. `:anomaly-types` has Anachron's name for the first anomaly,
//! and `:not` has the violated model, under Elle's name if there is one.
//!
//! Per-key results, linearizations and diagnostic fields such as `:also-not`, `:worst-stale` and `:error-types` are omitted.
//! `:lost` follows Maelstrom's weaker rule, so a failing set test can have `:lost-count 0`. `:perf`, `:timeline` and
//! `:exceptions` are empty and valid.
//!
//! ## `:stats`
//!
//! **Maelstrom:** An indefinite error or timeout is `:info`, except for some reads. A `lin-kv` read of `null` is `:ok`.
//!
//! **Anachron:** An operation that has no side effects, such as a read or an echo, may count as `:fail` after an indefinite error
//! or a timeout. A `kafka` poll whose commit is rejected counts as `:info`, even after a definite error. An `add` with a definite
//! error counts as `:fail`, and so does a `lin-kv` read of `null`.

use std::collections::BTreeMap;

use anachron_program_output::Verdict;
use anachron_run::Severity;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::edn::{Edn, map};
use crate::runtime::{MessageCounts, OperationStats, SetStats, operation_stats};
use crate::{TestRun, Workload};

/// The maximum number of workload errors and of duplicate IDs to list.
const MAX_EXAMPLES: usize = 48;

pub(super) fn to_edn(run: &TestRun<'_>) -> Edn {
    let is_valid = match run.status() {
        Severity::Pass => Some(true),
        Severity::Undecided => None,
        Severity::Violation | Severity::Failure | Severity::Empty => Some(false),
    };
    #[allow(clippy::cast_possible_truncation)] // Maelstrom reports single precision
    let ok_fraction = run.success_fraction() as f32;
    let protocol_errors = run.violations.iter().map(ToString::to_string);
    let failures = protocol_errors.chain(run.liveness_failures.iter().map(|failure| failure.text.clone()));
    let failures: Vec<Edn> = failures.map(|text| Edn::from(&*text)).collect();
    map! {
        "perf" => map! { "valid?" => true },
        "timeline" => map! { "valid?" => true },
        "exceptions" => map! { "valid?" => true },
        "stats" => stats(&operation_stats(run.test.workload, run.history())),
        "availability" => map! { "valid?" => run.low_availability().is_none(), "ok-fraction" => ok_fraction },
        "net" => net(run),
        "workload" => workload(run),
        "anachron" => map! {
            "valid?" => failures.is_empty(),
            "errors" => Edn::Vector(failures),
            "seed" => run.seed(),
            "fingerprint" => &*run.fingerprint().to_string(),
            "deterministic?" => run.is_deterministic(),
        },
        "valid?" => validity(is_valid),
    }
}

fn validity(is_valid: Option<bool>) -> Edn {
    is_valid.map_or(Edn::Keyword("unknown"), Edn::from)
}

fn stats(by_function: &[OperationStats]) -> Edn {
    let counts = |functions: &[OperationStats]| {
        let sum = |field: fn(&OperationStats) -> u64| functions.iter().map(field).sum::<u64>();
        let (ok, fail, info) = (sum(|f| f.ok), sum(|f| f.fail), sum(|f| f.info));
        map! {
            "valid?" => functions.iter().all(|function| function.is_valid),
            "count" => ok + fail + info,
            "ok-count" => ok,
            "fail-count" => fail,
            "info-count" => info,
        }
    };
    let entries = by_function.chunks(1).map(|function| (Edn::Keyword(function[0].name), counts(function)));
    counts(by_function).merge(map! { "by-f" => Edn::Map(entries.collect()) })
}

fn net(run: &TestRun<'_>) -> Edn {
    let counts = |counts: &MessageCounts| {
        map! { "send-count" => counts.sent, "recv-count" => counts.received, "msg-count" => counts.sent }
    };
    #[allow(clippy::cast_possible_truncation)] // Maelstrom reports single precision
    let with_ratio = |messages: &MessageCounts| match messages.per_operation(run.history()) {
        Some(ratio) => counts(messages).merge(map! { "msgs-per-op" => ratio as f32 }),
        None => counts(messages),
    };
    let stats = run.shared_state.net_stats();
    map! {
        "all" => with_ratio(&stats.all),
        "clients" => counts(&stats.clients),
        "servers" => with_ratio(&stats.servers),
        "valid?" => true,
    }
}

fn workload(run: &TestRun<'_>) -> Edn {
    let (is_valid, errors) = match &run.verdict {
        // Maelstrom's `echo` checker rejects unanswered requests.
        Verdict::Pass if run.test.workload == Workload::Echo && !run.liveness_failures.is_empty() => {
            (Some(false), run.liveness_failures.iter().map(|failure| &*failure.text).collect())
        }
        Verdict::Pass => (Some(true), Vec::new()),
        Verdict::Incorrect(findings) => {
            (Some(false), findings.iter().map(|finding| &*finding.text).collect())
        }
        Verdict::ConsistencyViolation(_) => (Some(false), Vec::new()),
        _ => (None, Vec::new()),
    };
    let errors = (!errors.is_empty()).then(|| Edn::vector(errors.into_iter().take(MAX_EXAMPLES)));
    let details = match run.test.workload {
        Workload::UniqueIds => unique_ids(run),
        Workload::GCounter | Workload::PnCounter => {
            let reads =
                returned_values(run, |call| run.final_reads_start.is_some_and(|start| call >= start.0));
            let reads = reads.filter(|(operation, _)| **operation == Operation::Read);
            map! { "final-reads" => Edn::vector(reads.map(|(_, value)| value)) }
        }
        Workload::TxnListAppend | Workload::TxnRwRegister => match &run.verdict {
            Verdict::ConsistencyViolation(Some(violated)) => {
                let anomaly = violated.explanation.iter().map(|explanation| explanation.kind.name());
                map! {
                    "anomaly-types" => Edn::vector(anomaly.map(Edn::Keyword)),
                    "not" => Edn::vector([Edn::Keyword(violated.model.elle_name())]),
                }
            }
            _ => map! {},
        },
        _ => run.set_stats().map_or(map! {}, set_details),
    };
    map! { "valid?" => validity(is_valid), "errors" => errors }.merge(details)
}

/// Returns each operation that returned a value, with that value, if its call time in nanoseconds satisfies `filter`.
fn returned_values<'a>(
    run: &'a TestRun<'_>,
    filter: impl Fn(u64) -> bool,
) -> impl Iterator<Item = (&'a Operation, &'a Value)> {
    run.history().records.iter().filter_map(move |record| match &record.outcome {
        Outcome::Ok(Reply::Value(value)) if u64::try_from(record.call.0).is_ok_and(&filter) => {
            Some((&record.operation, value))
        }
        _ => None,
    })
}

fn unique_ids(run: &TestRun<'_>) -> Edn {
    let mut counts: BTreeMap<&Value, usize> = BTreeMap::new();
    returned_values(run, |_| true).for_each(|(_, id)| *counts.entry(id).or_default() += 1);
    let duplicated = counts.iter().filter(|(_, count)| **count > 1);
    let examples = duplicated.clone().take(MAX_EXAMPLES).map(|(id, count)| ((*id).into(), (*count).into()));
    map! {
        "attempted-count" => run.history().records.len(),
        "acknowledged-count" => counts.values().sum::<usize>(),
        "duplicated-count" => duplicated.count(),
        "duplicated" => Edn::Map(examples.collect()),
        "range" => Edn::vector([counts.keys().next().copied(), counts.keys().next_back().copied()]),
    }
}

fn set_details(stats: &SetStats) -> Edn {
    let mut results = map! {
        "attempt-count" => stats.attempt_count,
        "stable-count" => stats.stable_count,
        "lost-count" => stats.lost.len(),
        "lost" => Edn::vector(&stats.lost),
        "never-read-count" => stats.never_read.len(),
        "never-read" => Edn::vector(&stats.never_read),
        "stale-count" => stats.stale.len(),
        "stale" => Edn::vector(&stats.stale),
    };
    for (key, latencies) in
        [("stable-latencies", &stats.stable_latencies), ("lost-latencies", &stats.lost_latencies)]
    {
        let quantiles =
            latencies.iter().map(|(quantile, ms)| (Edn::Atom(quantile.to_string()), (*ms).into()));
        if !latencies.is_empty() {
            results = results.merge(Edn::Map(vec![(Edn::Keyword(key), Edn::Map(quantiles.collect()))]));
        }
    }
    results
}
