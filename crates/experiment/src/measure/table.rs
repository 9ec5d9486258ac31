//! Every measure: its name, what it says, and how it is taken from a run.
//!
//! ```text
//! of_run("stuck", "runs after which no operation completed, …", |trial| …)
//! ```
//!
//! Commands, sweeps, plots, stories and the Python package read this table. What a run's history can't tell is in [`Trial::seen`]:
//! `crates/watch/src/meter.rs` notes it while the run lasts.

use anachron_checker::Decision;
use anachron_vocabulary::VirtualDuration;
use anachron_watch::meter::Side;

use super::Observed;
use super::clients::{Answers, completed, is_answered, longest_outage};
use crate::Trial;
use crate::soundness::Trouble;

/// What is known of a measure before any run.
#[derive(Clone, Copy, Debug)]
pub struct MeasureDoc {
    /// Its name; of `latency`, the operation and the outcome follow.
    pub name: &'static str,
    /// What it is.
    pub says: &'static str,
    /// True if a run has several values of it, with a mean and percentiles.
    pub has_values: bool,
    /// True if there is one for each client, node and region, too.
    pub of_clients: bool,
    /// True if every message has to be weighed for it, which takes time.
    pub(crate) weighs: bool,
    /// How it is taken.
    pub(super) source: Source,
}

/// How a measure is taken from a run. What a run has nothing to say of is left out.
#[derive(Clone, Copy, Debug)]
pub(super) enum Source {
    /// From all that happened.
    Run(fn(&Trial) -> Option<Observed>),
    /// From the operations of some clients, or of all.
    Answers(fn(&Answers<'_>) -> Option<Observed>),
    /// The same, one measure for each operation and outcome.
    Latency,
}

const fn of_run(name: &'static str, says: &'static str, take: fn(&Trial) -> Option<Observed>) -> MeasureDoc {
    MeasureDoc { name, says, has_values: false, of_clients: false, weighs: false, source: Source::Run(take) }
}

const fn of_clients(
    name: &'static str,
    says: &'static str,
    take: fn(&Answers<'_>) -> Option<Observed>,
) -> MeasureDoc {
    MeasureDoc {
        name,
        says,
        has_values: false,
        of_clients: true,
        weighs: false,
        source: Source::Answers(take),
    }
}

/// The same with several values a run.
const fn many(doc: MeasureDoc) -> MeasureDoc {
    MeasureDoc { has_values: true, ..doc }
}

/// The same of messages, which are weighed only for such a measure.
const fn weighed(doc: MeasureDoc) -> MeasureDoc {
    MeasureDoc { weighs: true, ..doc }
}

/// Every measure, by name.
pub const MEASURES: [MeasureDoc; 19] = [
    of_run("broken-invariants", "fraction of runs that violate a protocol invariant", |trial| {
        share(trial.troubles.iter().any(|trouble| matches!(trouble, Trouble::Broken(_))).into(), 1)
    }),
    weighed(of_run("bytes", "payload bytes sent between nodes, per operation", |trial| {
        for_each_operation(trial, trial.seen.bytes)
    })),
    of_clients("completed", "fraction of operations that returned a result", completed),
    of_run(
        "completed.majority",
        "fraction of operations that returned a result, among those sent to the majority side of a partition",
        |trial| completed_on(trial, Side::Majority),
    ),
    of_run(
        "completed.minority",
        "fraction of operations that returned a result, among those sent to the minority side of a partition",
        |trial| completed_on(trial, Side::Minority),
    ),
    of_run(
        "diverged",
        "fraction of runs in which replicas did not converge after all faults healed",
        |trial| share((!trial.run.rest.as_ref()?.converged).into(), 1),
    ),
    many(of_run("election", "time from the loss of a leader until a new leader takes over", |trial| {
        times(&trial.seen.elections)
    })),
    many(MeasureDoc {
        source: Source::Latency,
        ..of_clients(
            "latency",
            "time from call to return, by operation and outcome, such as latency.read.ok",
            |_| None,
        )
    }),
    many(of_run(
        "leaderless",
        "time per run without a live, reachable leader, counted after the first leader takes over",
        |trial| if trial.seen.has_led { times(&[trial.seen.leaderless]) } else { None },
    )),
    weighed(of_run("messages", "messages sent between nodes, per operation", |trial| {
        for_each_operation(trial, trial.seen.messages)
    })),
    many(of_clients(
        "outage",
        "longest interval per run in which clients sent requests and none received a response",
        longest_outage,
    )),
    of_clients("stale-by-2", "fraction of reads that are provably stale by at least 2 writes", |all| {
        all.stale(2)
    }),
    of_clients("stale-by-3", "fraction of reads that are provably stale by at least 3 writes", |all| {
        all.stale(3)
    }),
    of_clients("stale-by-4", "fraction of reads that are provably stale by at least 4 writes", |all| {
        all.stale(4)
    }),
    of_clients(
        "stale-reads",
        "fraction of reads whose value was provably overwritten before the read began",
        |all| all.stale(1),
    ),
    of_run("stuck", "fraction of runs in which no operation completed after all faults healed", |trial| {
        share((!trial.run.rest.as_ref()?.progressed).into(), 1)
    }),
    many(of_clients(
        "time-behind",
        "lower bound on the time since the value of a read was overwritten; 0 for a fresh read",
        |all| all.of_reads(Observed::Times, |behind| behind.time),
    )),
    many(of_clients(
        "versions-behind",
        "lower bound on the number of writes by which a read is stale",
        |all| all.of_reads(Observed::Counts, |behind| behind.versions),
    )),
    of_run("violations", "fraction of decided runs whose history is not linearizable", |trial| {
        let decision = trial.decision();
        share((decision == Decision::NotLinearizable).into(), (decision != Decision::Undecided).into())
    }),
];

/// So many of so many, if there are any.
pub(super) fn share(hits: u64, of: u64) -> Option<Observed> {
    (of > 0).then_some(Observed::Share { hits, of })
}

fn times(times: &[VirtualDuration]) -> Option<Observed> {
    (!times.is_empty()).then(|| Observed::Times(times.iter().map(|time| time.0).collect()))
}

/// What was sent between nodes, against the operations called.
fn for_each_operation(trial: &Trial, total: u64) -> Option<Observed> {
    let of = trial.run.history.records.len() as u64;
    (of > 0 && trial.seen.messages > 0).then_some(Observed::Ratio { total, of })
}

/// How many of the operations that were called on this side of a partition completed.
fn completed_on(trial: &Trial, side: Side) -> Option<Observed> {
    let asked = trial.seen.sides.iter().filter(|(_, of)| **of == side);
    let asked = asked.filter_map(|(operation, _)| trial.run.history.records.get(operation.index()));
    let answered: Vec<bool> = asked.map(is_answered).collect();
    share(answered.iter().filter(|&&answered| answered).count() as u64, answered.len() as u64)
}
