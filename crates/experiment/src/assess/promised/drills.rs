//! Simulates a run's drill, and reports the first check that fails.
//!
//! ```text
//! a drill on a new cluster with these options fails: isolate n1; isolate n2; then a write of 2 at n3 does not succeed
//! ```

mod delays;
mod environment;

use anachron_history::{History, Record};
use anachron_scenario::{Scenario, Variant};
use anachron_sim::{Environment, Run};
use anachron_strategies::drill::DrillStep;
use anachron_vocabulary::{NodeId, Outcome, Reply, VirtualDuration, VirtualTime};

use super::progress::finding;
use super::timeline::{NodePanic, Timeline};
use crate::Experiment;
use crate::assess::Finding;
use crate::run::with_storm_limit;

/// The rule of a finding about a drill. Its time is zero, unless the run that has it is the drill's own.
pub const DRILL: &str = "drill";

/// The factor by which the period grows before a failure counts, so that a series of split votes is no false alarm.
const PATIENCE: u64 = 10;

/// Returns the failure of the tests that accompany a run.
pub(super) fn check(experiment: &Experiment, seed: u64, run: &Run) -> Option<Finding> {
    let Some(failure) = confirmed_failure(experiment, seed) else {
        return if experiment.review.tests.checks_costs { delays::check_delays(experiment) } else { None };
    };
    let text = format!("a drill on a new cluster with these options fails: {}", failure.text);

    // The run of a saved failure is the drill's own, so its trace shows what went wrong.
    let (drill, _) = Timeline::record(experiment, with_storm_limit(&failure.environment), VirtualTime::MAX);
    let is_own_run = drill.fingerprint == run.fingerprint;
    let at = if is_own_run { VirtualTime::ZERO + failure.environment.duration } else { VirtualTime::ZERO };
    Some(finding(DRILL, at, text))
}

/// Returns a variant's scenario with the run of its failing drill in place of its own. `experiment` runs that variant.
pub(crate) fn failed_drill(
    experiment: &Experiment,
    scenario: &Scenario,
    variant: &Variant,
    seed: u64,
) -> Option<Scenario> {
    let failure = confirmed_failure(experiment, seed)?;
    Some(environment::to_scenario(failure.environment, scenario, variant))
}

struct Failure {
    /// The steps before the one that failed, and what did not happen in that one.
    text: String,
    /// The environment of the drill, up to the end of that step.
    environment: Environment,
}

fn confirmed_failure(experiment: &Experiment, seed: u64) -> Option<Failure> {
    let drill = experiment.review.tests.drill.as_ref()?;

    // Only a drill that fails is repeated with more time, and only the second failure counts. If the first is the same, it is
    // easier to read.
    let first = first_failure(experiment, seed, &drill.steps, drill.period)?;
    let second = first_failure(experiment, seed, &drill.steps, drill.period.saturating_mul(PATIENCE))?;
    Some(if first.text == second.text { first } else { second })
}

/// Simulates the steps, and returns the first that fails.
fn first_failure(
    experiment: &Experiment,
    seed: u64,
    steps: &[DrillStep],
    period: VirtualDuration,
) -> Option<Failure> {
    let (environment, ends) = environment::of_steps(&experiment.world, seed, steps, period);
    let expects_voters = steps.iter().any(|step| matches!(step, DrillStep::ExpectVoters(_)));
    let voters_since = if expects_voters { VirtualTime::ZERO } else { VirtualTime::MAX };
    let (run, mut timeline) = Timeline::record(experiment, with_storm_limit(&environment), voters_since);

    let names = &experiment.nodes;
    for (index, (step, end)) in steps.iter().zip(ends).enumerate() {
        let (done, outcome) = match timeline.panic.take_if(|panic| panic.time < end) {
            Some(NodePanic { node, message, .. }) => {
                (index + usize::from(step.is_action()), format!("{} {message}", names[node.index()]))
            }
            None if holds(step, end, &run.history, &timeline) => continue,
            None => (index, describe(step, names, false)),
        };
        let mut parts: Vec<String> = steps[..done].iter().map(|step| describe(step, names, true)).collect();
        parts.push(if parts.is_empty() { outcome } else { format!("then {outcome}") });
        let (environment, _) = environment::of_steps(&experiment.world, seed, &steps[..=index], period);
        return Some(Failure { text: parts.join("; "), environment });
    }
    None
}

/// Returns whether a step that ends at `end` has passed.
fn holds(step: &DrillStep, end: VirtualTime, history: &History, timeline: &Timeline) -> bool {
    let nodes = &timeline.nodes;
    let mut called = history.records.iter().filter(|record| record.call.0.unsigned_abs() < end.0);
    match step {
        DrillStep::ExpectWrite(..) | DrillStep::ExpectRead(_, None) => {
            matches!(called.next_back().and_then(|record| outcome_by(record, end)), Some(Outcome::Ok(_)))
        }
        DrillStep::ExpectRead(_, Some(value)) => {
            let expected = Outcome::Ok(Reply::Value((*value).into()));
            called.next_back().and_then(|record| outcome_by(record, end)) == Some(&expected)
        }
        DrillStep::ExpectResponse => called.all(|record| outcome_by(record, end).is_some()),
        DrillStep::ExpectResponseOrNewRole => {
            let first_call = history.records.first().map(|record| VirtualTime(record.call.0.unsigned_abs()));
            Some(timeline.last_role_change) >= first_call
                || holds(&DrillStep::ExpectResponse, end, history, timeline)
        }
        DrillStep::ExpectLeader(node) => nodes.get(node.index()).is_some_and(|node| node.leads(end)),
        DrillStep::ExpectVoters(voters) => {
            let mut candidates = voters.iter().filter_map(|node| nodes.get(node.index()));
            candidates.any(|node| node.leads(end) && node.has_voters(end, voters))
        }
        _ => step.is_action() || matches!(step, DrillStep::Wait),
    }
}

fn outcome_by(record: &Record, time: VirtualTime) -> Option<&Outcome> {
    (record.end?.0.unsigned_abs() < time.0).then_some(&record.outcome)
}

/// Says what a step has done, or else what its check has missed.
fn describe(step: &DrillStep, names: &[String], has_passed: bool) -> String {
    let verb = |verb: &str| if has_passed { format!("{verb}s") } else { format!("does not {verb}") };
    let name = |node: &NodeId| names[node.index()].as_str();
    let list = |nodes: &[NodeId]| nodes.iter().map(name).collect::<Vec<_>>().join(", ");
    match step {
        DrillStep::Isolate(node) => format!("isolate {}", name(node)),
        DrillStep::StallDisk(node) => format!("stall the disk of {}", name(node)),
        DrillStep::Heal => "heal".to_owned(),
        DrillStep::Restart(node) => format!("restart {}", name(node)),
        DrillStep::Promote(node) => format!("promote {}", name(node)),
        DrillStep::Command(command) => command.describe(&list(command.nodes())),
        DrillStep::Submit(node, value) => format!("send a write of {value} to {}", name(node)),
        DrillStep::LoseMessages => "lose half of the messages".to_owned(),
        DrillStep::AskEveryNode { reads: true } => "send a write and a read to each node".to_owned(),
        DrillStep::AskEveryNode { reads: false } => "send a write to each node".to_owned(),
        DrillStep::Wait => "wait".to_owned(),
        DrillStep::ExpectWrite(node, value) => {
            format!("a write of {value} at {} {}", name(node), verb("succeed"))
        }
        DrillStep::ExpectRead(node, None) => format!("a read at {} {}", name(node), verb("succeed")),
        DrillStep::ExpectRead(node, Some(value)) => {
            format!("a read at {} {} {value}", name(node), verb("return"))
        }
        DrillStep::ExpectResponse if has_passed => "each request has a response".to_owned(),
        DrillStep::ExpectResponse => "a request gets no response".to_owned(),
        DrillStep::ExpectResponseOrNewRole if has_passed => {
            "each request has a response, or a role changes".to_owned()
        }
        DrillStep::ExpectResponseOrNewRole => {
            "a request gets no response, although no role changes".to_owned()
        }
        DrillStep::ExpectLeader(node) => format!("{} {}", name(node), verb("lead")),
        DrillStep::ExpectVoters(voters) => {
            let count = if has_passed { "one" } else { "none" };
            format!("{count} of {} leads with exactly these voters", list(voters))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stable_chain_must_resend_a_lost_update() {
        let steps = |check| {
            [DrillStep::LoseMessages, DrillStep::AskEveryNode { reads: true }, DrillStep::Heal, check]
        };
        let fails = |bugs: &str| {
            let text = format!(
                r#"{{"strategy": {{"name": "craq", "injected_bugs": [{bugs}]}}, "cluster": {{"nodes": 4}},
                "clients": [{{"name": "A", "operations": [{{"at": "1ms", "f": "read"}}]}}]}}"#
            );
            let scenario = Scenario::parse(&text).unwrap();
            let experiment = Experiment::new(&scenario, &scenario.variants[0]).unwrap();
            let steps = steps(DrillStep::ExpectResponseOrNewRole);
            (0..10).any(|seed| first_failure(&experiment, seed, &steps, VirtualDuration::secs(1)).is_some())
        };
        assert!(!fails(""));
        assert!(fails(r#""chain-sent-list-not-resent""#));
    }
}
