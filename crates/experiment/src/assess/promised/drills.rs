//! Chooses a run's [`Drill`], simulates it, and reports the first check that fails.
//!
//! ```text
//! a drill on a new cluster with these options fails at its last step: isolate n1; isolate n2; a write of 2 at n3 succeeds
//! ```

mod environment;

use std::sync::atomic::AtomicBool;

use anachron_history::{History, Record};
use anachron_scenario::{Against, Scenario, Variant};
use anachron_sim::PANIC_INVARIANT;
use anachron_trace::{Audit, Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, Outcome, Reply, VirtualDuration, VirtualTime};

use super::progress::finding;
use crate::Experiment;
use crate::assess::Finding;
use crate::run::with_storm_limit;
use crate::strategy::Declared;
use crate::strategy::drill::{Drill, DrillStep};
use crate::swarm::{Rng, Stream};
use environment::{append_step, idle_cluster};

/// The rule of a finding about a drill. The trace of the seed's own run says nothing about it.
#[doc(hidden)]
pub const DRILL: &str = "drill";

/// The factor by which the period grows before a failure counts, so that a series of split votes is no false alarm.
const PATIENCE: u64 = 10;

/// A longer period would take too many heartbeats to simulate.
const MAX_PERIOD: VirtualDuration = VirtualDuration::secs(30);

/// Returns the drill that a variant's seed selects, if its scenario is checked against its options.
pub(crate) fn choose_drill(declared: Declared, scenario: &Scenario, variant: &Variant) -> Option<Drill> {
    let subject = declared.subject(scenario, variant)?;
    if scenario.checked_against() != Against::Options || scenario.has_steps() {
        return None;
    }
    // A drill that fails whatever happens in the run would hide the failure that an injected bug is meant to show.
    if !variant.strategy.weakenings.is_empty() {
        return None;
    }

    let mut rng = Rng::unscaled(variant.seed, Stream::Drill);
    let mut nodes: Vec<NodeId> = scenario.node_ids().collect();
    rng.shuffle(&mut nodes);
    let mut drills = subject.description.drills?(subject, &nodes);
    drills.retain(|drill| drill.period <= MAX_PERIOD);
    (!drills.is_empty()).then(|| rng.pick(&drills))
}

/// Returns the failure of an experiment's drill.
pub(super) fn check(experiment: &Experiment, seed: u64) -> Option<Finding> {
    let drill = experiment.review.drill.as_ref()?;

    // Only a drill that fails is repeated with more time, and only the second failure counts.
    first_failure(experiment, seed, &drill.steps, drill.period)?;
    let failure = first_failure(experiment, seed, &drill.steps, drill.period.saturating_mul(PATIENCE))?;

    let names = &experiment.nodes;
    let steps: Vec<String> = drill.steps[..=failure.step].iter().map(|step| describe(step, names)).collect();
    let panic = failure.panic.map(|panic| format!(", because {} {}", names[panic.node.index()], panic.value));
    let text = format!(
        "a drill on a new cluster with these options fails at its last step: {}{}",
        steps.join("; "),
        panic.unwrap_or_default()
    );
    Some(finding(DRILL, VirtualTime::ZERO, text))
}

struct Failure {
    /// The index of the step.
    step: usize,
    /// The panic that has ended the simulation in that step.
    panic: Option<Change<String>>,
}

/// Simulates the steps, and returns the first that fails.
fn first_failure(
    experiment: &Experiment,
    seed: u64,
    steps: &[DrillStep],
    period: VirtualDuration,
) -> Option<Failure> {
    let mut environment = idle_cluster(&experiment.world, seed, period);
    let mut ends = Vec::new();
    for step in steps {
        append_step(&mut environment, step, period);
        ends.push(VirtualTime::ZERO + environment.duration);
    }

    let mut nodes = NodeLog::default();
    let run =
        experiment.strategy.run_until(&with_storm_limit(&environment), &mut nodes, &AtomicBool::new(false));
    for (index, (step, end)) in steps.iter().zip(ends).enumerate() {
        let panic = nodes.panic.take_if(|panic| panic.at < end);
        if panic.is_some() || !holds(step, end, &run.history, &nodes) {
            return Some(Failure { step: index, panic });
        }
    }
    None
}

/// Returns whether a step that ends at `end` has passed.
fn holds(step: &DrillStep, end: VirtualTime, history: &History, nodes: &NodeLog) -> bool {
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
        DrillStep::ExpectLeader(node) => nodes.leads(*node, end),
        DrillStep::ExpectVoters(voters) => {
            voters.iter().any(|&node| nodes.leads(node, end) && nodes.has_voters(node, end, voters))
        }
        _ => step.is_action() || matches!(step, DrillStep::Wait),
    }
}

fn outcome_by(record: &Record, time: VirtualTime) -> Option<&Outcome> {
    (record.end?.0.unsigned_abs() < time.0).then_some(&record.outcome)
}

fn describe(step: &DrillStep, names: &[String]) -> String {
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
        DrillStep::Wait => "wait".to_owned(),
        DrillStep::ExpectWrite(node, value) => format!("a write of {value} at {} succeeds", name(node)),
        DrillStep::ExpectRead(node, None) => format!("a read at {} succeeds", name(node)),
        DrillStep::ExpectRead(node, Some(value)) => format!("a read at {} returns {value}", name(node)),
        DrillStep::ExpectResponse => "each write has a response".to_owned(),
        DrillStep::ExpectLeader(node) => format!("{} leads", name(node)),
        DrillStep::ExpectVoters(voters) => format!("the voters, of which one leads, are {}", list(voters)),
    }
}

/// The changes of the nodes' roles and voters, in order of time, and any panic.
#[derive(Default)]
struct NodeLog {
    roles: Vec<Change<bool>>,
    /// Joint consensus has two sets of voters.
    voters: Vec<Change<Vec<Vec<NodeId>>>>,
    panic: Option<Change<String>>,
}

struct Change<T> {
    at: VirtualTime,
    node: NodeId,
    value: T,
}

fn value_before<T>(changes: &[Change<T>], node: NodeId, time: VirtualTime) -> Option<&T> {
    changes.iter().rfind(|change| change.node == node && change.at < time).map(|change| &change.value)
}

impl NodeLog {
    fn leads(&self, node: NodeId, time: VirtualTime) -> bool {
        value_before(&self.roles, node, time) == Some(&true)
    }

    fn has_voters(&self, node: NodeId, time: VirtualTime, expected: &[NodeId]) -> bool {
        let Some([voters]) = value_before(&self.voters, node, time).map(Vec::as_slice) else { return false };
        voters.len() == expected.len() && expected.iter().all(|voter| voters.contains(voter))
    }
}

impl Observer for NodeLog {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Invariants
    }

    fn wants_faults(&self) -> bool {
        false
    }

    fn observe(&mut self, event: Event) {
        let at = event.time;
        match event.what {
            EventKind::Role { node, leads, .. } => self.roles.push(Change { at, node, value: leads }),
            EventKind::Broken { node, invariant: PANIC_INVARIANT, text } => {
                self.panic = Some(Change { at, node, value: text });
            }
            _ => {}
        }
    }

    fn audit(&mut self, audit: &Audit<'_>) {
        self.voters.push(Change { at: audit.time, node: audit.node, value: audit.log.voters_in_force() });
    }
}
