//! Chooses a run's [`Drill`], simulates it, and reports the first check that fails.
//!
//! ```text
//! a drill on a new cluster with these options fails at its last step: isolate n1; isolate n2; a write of 2 at n3 succeeds
//! ```

use std::sync::atomic::AtomicBool;

use anachron_history::{History, Record};
use anachron_scenario::{Against, Scenario, Variant};
use anachron_sim::{
    AfterTimeout, ClientPlan, DiskSettings, Distribution, Environment, Fault, Link, NodeChoice,
    OperatorAction, Retry, ScheduledFault, ScriptedOperation, UnsyncedTail, Workload,
};
use anachron_trace::{Audit, Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{
    Endpoint, Key, NodeId, Operation, OperatorCommand, Outcome, Reply, VirtualDuration, VirtualTime,
};

use super::progress::finding;
use crate::Experiment;
use crate::assess::Finding;
use crate::run::with_storm_limit;
use crate::strategy::Declared;
use crate::strategy::drill::{Drill, DrillStep};
use crate::swarm::{Rng, Stream};

/// The rule of a finding about a drill. The trace of the seed's own run says nothing about it.
#[doc(hidden)]
pub const DRILL: &str = "drill";

/// The time that a message or a sync takes, which is far below any timeout.
const LATENCY: Distribution = Distribution::Constant(VirtualDuration::micros(10));

/// The time after an action, in which a few round trips finish.
const ACTION_TIME: VirtualDuration = VirtualDuration::micros(200);

/// A time that outlasts any drill.
const FOREVER: VirtualDuration = VirtualDuration::secs(1_000_000);

/// The number of attempts that a client spreads over a period.
const ATTEMPTS: u32 = 20;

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
    let failed = first_failure(experiment, seed, &drill.steps, drill.period.saturating_mul(PATIENCE))?;

    let steps: Vec<String> =
        drill.steps[..=failed].iter().map(|step| describe(step, &experiment.nodes)).collect();
    let text =
        format!("a drill on a new cluster with these options fails at its last step: {}", steps.join("; "));
    Some(finding(DRILL, VirtualTime::ZERO, text))
}

/// Simulates the steps, and returns the index of the first that fails.
fn first_failure(
    experiment: &Experiment,
    seed: u64,
    steps: &[DrillStep],
    period: VirtualDuration,
) -> Option<usize> {
    let mut environment = idle_cluster(&experiment.world, seed, period);
    let mut ends = Vec::new();
    for step in steps {
        append_step(&mut environment, step, period);
        ends.push(VirtualTime::ZERO + environment.duration);
    }

    let mut leaders = Leaders::default();
    let run =
        experiment.strategy.run_until(&with_storm_limit(&environment), &mut leaders, &AtomicBool::new(false));
    steps.iter().zip(ends).position(|(step, end)| !holds(step, end, &run.history, &leaders))
}

/// Returns an environment in which the nodes of `original` only start.
fn idle_cluster(original: &Environment, seed: u64, period: VirtualDuration) -> Environment {
    let disk = DiskSettings { write: Distribution::ZERO, sync: LATENCY };
    Environment {
        seed,
        nodes: original.nodes,
        network: Link::reliable(LATENCY),
        client_network: Link::reliable(LATENCY),
        special_links: Vec::new(),
        clocks: Vec::new(),
        disks: vec![disk; original.nodes.into()],
        clients: Vec::new(),
        keys: original.keys.clone(),
        faults: Vec::new(),
        operator: Vec::new(),
        duration: period,
        step_limit: u64::MAX,
        afterwards: None,
    }
}

/// Starts a step at the end of an environment, and lengthens the environment by the step's time.
fn append_step(environment: &mut Environment, step: &DrillStep, period: VirtualDuration) {
    let at = VirtualTime::ZERO + environment.duration;
    let nodes = (0..environment.nodes).map(NodeId);
    let length = match *step {
        DrillStep::Isolate(node) => {
            let others = nodes.filter(|&other| other != node).map(Endpoint::Node).collect();
            let fault = Fault::Partition { groups: vec![vec![Endpoint::Node(node)], others] };
            environment.faults.push(ScheduledFault { at, until: None, fault, label: String::new() });
            ACTION_TIME
        }
        DrillStep::StallDisk(node) => {
            let fault = Fault::SlowDisk { node, extra: Distribution::Constant(FOREVER) };
            environment.faults.push(ScheduledFault { at, until: None, fault, label: String::new() });
            ACTION_TIME
        }
        DrillStep::Heal => {
            for fault in &mut environment.faults {
                fault.until.get_or_insert(at);
            }
            ACTION_TIME
        }
        DrillStep::Restart(node) => {
            let fault = Fault::Crash { node, tail: UnsyncedTail::Lose, wipe: false };
            let until = Some(at + ACTION_TIME);
            environment.faults.push(ScheduledFault { at, until, fault, label: String::new() });
            ACTION_TIME
        }
        DrillStep::Promote(node) => {
            environment.operator.push(OperatorAction { at, node, command: OperatorCommand::Promote });
            ACTION_TIME
        }
        DrillStep::Command(ref command) => {
            environment.operator.extend(nodes.map(|node| OperatorAction {
                at,
                node,
                command: command.clone(),
            }));
            ACTION_TIME
        }
        DrillStep::Submit(node, value) => {
            add_client(environment, node, Operation::Write(value.into()), period).retry.attempts = 1;
            ACTION_TIME
        }
        DrillStep::ExpectWrite(node, value) => {
            add_client(environment, node, Operation::Write(value.into()), period);
            period
        }
        DrillStep::ExpectRead(node, _) => {
            add_client(environment, node, Operation::Read, period);
            period
        }
        DrillStep::Wait
        | DrillStep::ExpectResponse
        | DrillStep::ExpectLeader(_)
        | DrillStep::ExpectVoters(_) => period,
    };
    environment.duration = environment.duration + length;
}

/// Adds a client that calls one operation at the end of an environment, and never times out.
fn add_client(
    environment: &mut Environment,
    node: NodeId,
    operation: Operation,
    period: VirtualDuration,
) -> &mut ClientPlan {
    let at = VirtualTime::ZERO + environment.duration;
    let index = environment.clients.len();
    environment.clients.push(ClientPlan {
        name: format!("drill{index}"),
        workload: Workload::Script(vec![ScriptedOperation { at, key: Key(0), operation, node: None }]),
        choice: NodeChoice::Leader(vec![node]),
        timeout: FOREVER,
        retry: Retry {
            attempts: ATTEMPTS,
            backoff: Distribution::Constant(VirtualDuration(period.0 / u64::from(ATTEMPTS))),
            after_timeout: AfterTimeout::GiveUp,
            ask_again_for_lock: None,
            deadline: None,
        },
    });
    &mut environment.clients[index]
}

/// Returns whether a step that ends at `end` has passed. An action always has.
fn holds(step: &DrillStep, end: VirtualTime, history: &History, leaders: &Leaders) -> bool {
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
        DrillStep::ExpectLeader(node) => leaders.leads(*node, end),
        DrillStep::ExpectVoters(voters) => {
            voters.iter().any(|&node| leaders.leads(node, end) && leaders.has_voters(node, end, voters))
        }
        _ => true,
    }
}

fn outcome_by(record: &Record, time: VirtualTime) -> Option<&Outcome> {
    (record.end?.0.unsigned_abs() < time.0).then_some(&record.outcome)
}

fn describe(step: &DrillStep, names: &[String]) -> String {
    let name = |node: &NodeId| names[node.index()].as_str();
    match step {
        DrillStep::Isolate(node) => format!("isolate {}", name(node)),
        DrillStep::StallDisk(node) => format!("stall the disk of {}", name(node)),
        DrillStep::Heal => "heal".to_owned(),
        DrillStep::Restart(node) => format!("restart {}", name(node)),
        DrillStep::Promote(node) => format!("promote {}", name(node)),
        DrillStep::Command(command) => format!("{command:?}"),
        DrillStep::Submit(node, value) => format!("send a write of {value} to {}", name(node)),
        DrillStep::Wait => "wait".to_owned(),
        DrillStep::ExpectWrite(node, value) => format!("a write of {value} at {} succeeds", name(node)),
        DrillStep::ExpectRead(node, None) => format!("a read at {} succeeds", name(node)),
        DrillStep::ExpectRead(node, Some(value)) => format!("a read at {} returns {value}", name(node)),
        DrillStep::ExpectResponse => "each write has a response".to_owned(),
        DrillStep::ExpectLeader(node) => format!("{} leads", name(node)),
        DrillStep::ExpectVoters(voters) => {
            let voters: Vec<&str> = voters.iter().map(name).collect();
            format!("the voters, of which one leads, are {}", voters.join(", "))
        }
    }
}

/// The changes of the nodes' roles and voters, in order of time.
#[derive(Default)]
struct Leaders {
    roles: Vec<Change<bool>>,
    /// Joint consensus has two sets of voters.
    voters: Vec<Change<Vec<Vec<NodeId>>>>,
}

struct Change<T> {
    at: VirtualTime,
    node: NodeId,
    value: T,
}

fn value_before<T>(changes: &[Change<T>], node: NodeId, time: VirtualTime) -> Option<&T> {
    changes.iter().rfind(|change| change.node == node && change.at < time).map(|change| &change.value)
}

impl Leaders {
    fn leads(&self, node: NodeId, time: VirtualTime) -> bool {
        value_before(&self.roles, node, time) == Some(&true)
    }

    fn has_voters(&self, node: NodeId, time: VirtualTime, expected: &[NodeId]) -> bool {
        let Some([voters]) = value_before(&self.voters, node, time).map(Vec::as_slice) else { return false };
        voters.len() == expected.len() && expected.iter().all(|voter| voters.contains(voter))
    }
}

impl Observer for Leaders {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Invariants
    }

    fn wants_faults(&self) -> bool {
        false
    }

    fn observe(&mut self, event: Event) {
        if let EventKind::Role { node, leads, .. } = event.what {
            self.roles.push(Change { at: event.time, node, value: leads });
        }
    }

    fn audit(&mut self, audit: &Audit<'_>) {
        self.voters.push(Change { at: audit.time, node: audit.node, value: audit.log.voters_in_force() });
    }
}
