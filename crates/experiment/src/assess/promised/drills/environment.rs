//! Turns the steps of a drill into the faults, commands and clients of a simulation.

use anachron_scenario::{Checks, Model, Recovery, Regions, Scenario, Variant};
use anachron_sim::plan::FaultPlan;
use anachron_sim::{
    AfterTimeout, ClientPlan, DiskSettings, Distribution, Environment, Fault, Link, NodeChoice,
    OperatorAction, Retry, ScheduledFault, ScriptedOperation, UnsyncedTail, Workload,
};
use anachron_strategies::drill::DrillStep;
use anachron_vocabulary::{
    Endpoint, Key, NodeId, Operation, OperatorCommand, Ratio, Value, VirtualDuration, VirtualTime,
};

/// The time that a message or a sync takes, which is far below any timeout.
const LATENCY: Distribution = Distribution::Constant(VirtualDuration::micros(10));

/// The time after an action, in which a few round trips finish.
const ACTION_TIME: VirtualDuration = VirtualDuration::micros(200);

/// A time that outlasts any drill.
const FOREVER: VirtualDuration = VirtualDuration::secs(1_000_000);

/// The number of attempts that a client spreads over a period.
const ATTEMPTS: u32 = 20;

/// Returns the environment in which the nodes of `original` take these steps, and the time at which each step ends.
pub(super) fn of_steps(
    original: &Environment,
    seed: u64,
    steps: &[DrillStep],
    period: VirtualDuration,
) -> (Environment, Vec<VirtualTime>) {
    let mut environment = idle_cluster(original, seed, period);
    let mut ends = Vec::new();
    for step in steps {
        append_step(&mut environment, step, period);
        ends.push(VirtualTime::ZERO + environment.duration);
    }

    // A scenario needs a client, so a drill without one ends with a read that no check looks at.
    if environment.clients.is_empty() {
        add_client(&mut environment, NodeId(0), Operation::Read, period);
        environment.duration = environment.duration + ACTION_TIME;
    }
    (environment, ends)
}

/// Returns a scenario whose only run is `environment`. It keeps the nodes, options and seed that select the drill, so it fails
/// for as long as the drill does.
pub(super) fn to_scenario(environment: Environment, original: &Scenario, variant: &Variant) -> Scenario {
    let Environment { seed, network, client_network, disks, clients, faults, operator, duration, .. } =
        environment;
    let mut scenario = Scenario {
        model: Model::Register,
        initial: Value::Null,
        initial_by_key: [].into(),
        keys: original.keys[..1].to_vec(),
        clients,
        faults,
        fault_plan: FaultPlan::default(),
        operator,
        duration,
        recovery: Recovery { heal: false, ..Recovery::default() },
        variants: vec![Variant { seed, node_choices: Vec::new(), operator: None, ..variant.clone() }],
        ..original.clone()
    };
    scenario.cluster.network.between_nodes = network;
    scenario.cluster.network.with_clients = client_network;
    scenario.cluster.network.exceptions.clear();
    scenario.cluster.network.regions = Regions::default();
    scenario.cluster.clocks.fill(anachron_sim::ClockSettings { offset: 0, drift_ppm: 0 });
    scenario.cluster.disks = disks;
    scenario.checks = original
        .option_checks()
        .map(|checks| Checks::new(&checks.mode, VirtualTime::ZERO + duration, Vec::new()));
    scenario
}

/// Returns an environment in which the nodes of `original` only start.
fn idle_cluster(original: &Environment, seed: u64, period: VirtualDuration) -> Environment {
    let disk = DiskSettings { write: Distribution::ZERO, sync: LATENCY };
    Environment {
        seed,
        nodes: original.nodes,
        network: Link::reliable(LATENCY),
        client_network: Link::reliable(LATENCY),
        link_overrides: Vec::new(),
        clocks: Vec::new(),
        disks: vec![disk; original.nodes.into()],
        clients: Vec::new(),
        keys: original.keys.clone(),
        faults: Vec::new(),
        operator: Vec::new(),
        duration: period,
        step_limit: u64::MAX,
        recovery: None,
        settings: original.settings.clone(),
    }
}

/// Starts a step at the end of an environment, and lengthens the environment by the step's time.
fn append_step(environment: &mut Environment, step: &DrillStep, period: VirtualDuration) {
    let at = VirtualTime::ZERO + environment.duration;
    let nodes = (0..environment.nodes).map(NodeId);
    let mut add_fault =
        |fault, until| environment.faults.push(ScheduledFault { at, until, fault, label: String::new() });

    match *step {
        DrillStep::Isolate(node) => {
            let others = nodes.filter(|&other| other != node).map(Endpoint::Node).collect();
            add_fault(Fault::Partition { groups: vec![vec![Endpoint::Node(node)], others] }, None);
        }
        DrillStep::LoseMessages => {
            let from: Vec<Endpoint> = nodes.map(Endpoint::Node).collect();
            let drop = Ratio::new(1, 2).expect("a half is a probability");
            add_fault(Fault::Lossy { to: from.clone(), from, drop }, None);
        }
        DrillStep::AskEveryNode { reads } => {
            for node in nodes {
                let value = i64::try_from(environment.clients.len()).expect("a drill has few clients")
                    / (1 + i64::from(reads))
                    + 1;
                for operation in
                    [Operation::Write(value.into())].into_iter().chain(reads.then_some(Operation::Read))
                {
                    add_client(environment, node, operation, period).retry.attempts = 1;
                }
            }
        }
        DrillStep::StallDisk(node) => {
            add_fault(Fault::SlowDisk { node, extra: Distribution::Constant(FOREVER) }, None);
        }
        DrillStep::Restart(node) => {
            add_fault(Fault::Crash { node, tail: UnsyncedTail::Lose, wipe: false }, Some(at + ACTION_TIME));
        }
        DrillStep::Heal => {
            for fault in &mut environment.faults {
                fault.until.get_or_insert(at);
            }
        }
        DrillStep::Promote(node) => {
            environment.operator.push(OperatorAction { at, node, command: OperatorCommand::Promote });
        }
        DrillStep::Command(ref command) => {
            let actions = nodes.map(|node| OperatorAction { at, node, command: command.clone() });
            environment.operator.extend(actions);
        }
        DrillStep::Submit(node, value) => {
            add_client(environment, node, Operation::Write(value.into()), period).retry.attempts = 1;
        }
        DrillStep::ExpectWrite(node, value) => {
            add_client(environment, node, Operation::Write(value.into()), period);
        }
        DrillStep::ExpectRead(node, _) => {
            add_client(environment, node, Operation::Read, period);
        }
        DrillStep::Wait
        | DrillStep::ExpectResponse
        | DrillStep::ExpectResponseOrNewRole
        | DrillStep::ExpectLeader(_)
        | DrillStep::ExpectVoters(_) => {}
    }
    environment.duration = environment.duration + if step.is_action() { ACTION_TIME } else { period };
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
            backoff_multiplier: None,
            max_backoff: None,
            after_timeout: AfterTimeout::GiveUp,
            lock_retry_interval: None,
            deadline: None,
        },
    });
    &mut environment.clients[index]
}
