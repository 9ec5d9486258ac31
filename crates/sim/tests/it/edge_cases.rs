//! Invalid environments panic with a clear message, and extreme but valid ones run.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_node::OperatorCommand;
use anachron_sim::plan::FaultPlan;
use anachron_sim::{
    ClockSettings, Control, Distribution, Ending, Environment, Fault, FinalProbes, Generated, Link,
    LinkOverride, NodeChoice, OperationKind, OperatorAction, ScheduledFault, ScriptedOperation, UnsyncedTail,
    Values, Workload,
};
use anachron_trace::{Endpoint, Event, Observer, TraceLevel};
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, VirtualDuration, VirtualTime};

use crate::common::broadcaster::{Broadcaster, Traffic};
use crate::common::scripted::{Do, On, Rules, run_rules};
use crate::common::store::Settings;
use crate::common::{
    KEY, at, c, client, cluster, constant, disk, draw_faults, fault, ms, n, permanent, ratio, script, write,
};

/// Returns the message with which the simulator rejects `env`. The panic also appears in the test's output.
fn panic_message(env: &Environment) -> String {
    let run = || {
        anachron_sim::simulate::<crate::common::scripted::ScriptedReplica>(
            env,
            &Rules::default(),
            &mut anachron_trace::NoopObserver,
            Control::default(),
        )
    };
    let payload = catch_unwind(AssertUnwindSafe(run)).expect_err("the environment is invalid");
    let text = payload.downcast_ref::<String>().cloned();
    text.or_else(|| payload.downcast_ref::<&str>().map(|&text| text.to_owned())).expect("a message")
}

/// Returns an environment with two nodes and one writing client, after applying `change`.
fn env_with(change: impl FnOnce(&mut Environment)) -> Environment {
    let mut env = cluster(2);
    env.clients = vec![client("alice", script(&[(10, write(1))]))];
    change(&mut env);
    env
}

#[track_caller]
fn assert_rejected(expected: &str, change: impl FnOnce(&mut Environment)) {
    let message = panic_message(&env_with(change));
    assert!(message.contains(expected), "the message is `{message}`, which does not contain `{expected}`");
}

#[test]
fn rejects_empty_cluster() {
    assert_rejected("at least one node", |env| env.nodes = 0);
    assert_rejected("at least one node", |env| {
        env.nodes = 0;
        env.recovery = Some(FinalProbes { settle: ms(1), probe: (KEY, Operation::Read), within: ms(1) });
    });
}

#[test]
fn rejects_invalid_references_and_duplicate_names() {
    // Without validation, an out-of-range node would silently be treated as a client or select the wrong
    // link.
    let pause = |node| permanent(1, Fault::Pause { node: NodeId(node) });
    assert_rejected("fault 0 (fault at 1) refers to n3, but the number of nodes is 2", |env| {
        env.faults = vec![pause(2)];
    });
    let cut = |from, to| permanent(1, Fault::Cut { from: vec![from], to: vec![to] });
    assert_rejected("refers to n3", |env| env.faults = vec![cut(n(2), n(0))]);
    assert_rejected("refers to n3", |env| env.faults = vec![cut(n(0), n(2))]);
    assert_rejected("refers to client c2, but the number of clients is 1", |env| {
        env.faults = vec![cut(n(0), c(1))];
    });
    let partition = Fault::Partition { groups: vec![vec![n(0)], vec![Endpoint::Client(ClientId(u32::MAX))]] };
    assert_rejected("refers to client", |env| env.faults = vec![permanent(1, partition)]);
    let link_override = |from, to| LinkOverride { from, to, link: Link::reliable(constant(1)) };
    assert_rejected("a link override refers to n9", |env| {
        env.link_overrides = vec![link_override(n(0), n(8))];
    });
    assert_rejected("to itself", |env| env.link_overrides = vec![link_override(n(1), n(1))]);
    let action = OperatorAction { at: at(1), node: NodeId(7), command: OperatorCommand::Promote };
    assert_rejected("operator action 0 refers to n8", |env| env.operator = vec![action]);
    assert_rejected("more clocks or disks are configured than there are nodes", |env| {
        env.clocks = vec![ClockSettings::default(); 3];
    });
    assert_rejected("more clocks or disks are configured than there are nodes", |env| {
        env.disks = vec![disk(1); 3];
    });
    assert_rejected("duplicate client name `alice`", |env| env.clients.push(env.clients[0].clone()));
    assert_rejected("duplicate key name `x`", |env| env.keys = vec!["x".to_owned(), "x".to_owned()]);
}

#[test]
fn rejects_invalid_clients() {
    let choose = |choice| move |env: &mut Environment| env.clients[0].choice = choice;
    assert_rejected("client alice refers to n3", choose(NodeChoice::Fixed(NodeId(2))));
    assert_rejected("client alice refers to n3", choose(NodeChoice::Leader(vec![NodeId(0), NodeId(2)])));
    assert_rejected("client alice has an empty list of nodes", choose(NodeChoice::RoundRobin(vec![])));
    assert_rejected("client alice has an empty list of nodes", choose(NodeChoice::Sticky(vec![])));
    assert_rejected("client alice has an empty list of nodes", choose(NodeChoice::Leader(vec![])));
    let unknown_key = ScriptedOperation { at: at(1), key: Key(9), operation: Operation::Read, node: None };
    let unknown_node = ScriptedOperation { key: KEY, node: Some(NodeId(4)), ..unknown_key.clone() };
    assert_rejected("undefined key 9", |env| env.clients[0].workload = Workload::Script(vec![unknown_key]));
    assert_rejected("client alice refers to n5", |env| {
        env.clients[0].workload = Workload::Script(vec![unknown_node]);
    });
    let generated = Generated {
        rate: None,
        repeats_mix: false,
        start: at(0),
        operations: 3,
        think_time: constant(1),
        keys: vec![(1, KEY)],
        mix: vec![(1, OperationKind::Write)],
        values: Values::Unique,
    };
    let generate =
        |generated| move |env: &mut Environment| env.clients[0].workload = Workload::Generated(generated);
    assert_rejected(
        "no operation with a positive weight",
        generate(Generated { mix: vec![], ..generated.clone() }),
    );
    assert_rejected(
        "no operation with a positive weight",
        generate(Generated { mix: vec![(0, OperationKind::Read)], ..generated.clone() }),
    );
    assert_rejected(
        "no key with a positive weight",
        generate(Generated { keys: vec![], ..generated.clone() }),
    );
    assert_rejected(
        "no key with a positive weight",
        generate(Generated { keys: vec![(0, KEY)], ..generated.clone() }),
    );
    assert_rejected("key 5", generate(Generated { keys: vec![(1, Key(5))], ..generated.clone() }));
    assert_rejected(
        "operations to write unique values",
        generate(Generated { operations: 1_000_000, ..generated.clone() }),
    );
    assert_rejected("empty range of values", generate(Generated { values: Values::Below(0), ..generated }));
}

#[test]
fn rejects_invalid_faults() {
    // Without validation, the end event would come first and be ignored, so the fault would never end.
    let pause = Fault::Pause { node: NodeId(0) };
    assert_rejected("must end after it starts", |env| env.faults = vec![fault(50, 40, pause.clone())]);
    assert_rejected("must end after it starts", |env| env.faults = vec![fault(50, 50, pause)]);
    let overlapping = Fault::Partition { groups: vec![vec![n(0)], vec![n(1), n(0)]] };
    assert_rejected("lists n1 more than once", |env| env.faults = vec![permanent(1, overlapping)]);
    let zero_period = Fault::Flapping {
        from: vec![n(0)],
        to: vec![n(1)],
        period: VirtualDuration::ZERO,
        down: ratio(1, 2),
    };
    assert_rejected("period greater than zero", |env| env.faults = vec![permanent(1, zero_period)]);
}

#[test]
fn rejects_invalid_distributions() {
    let latency = |latency| move |env: &mut Environment| env.network.latency = latency;
    assert_rejected(
        "the lower bound 2 ms exceeds the upper bound 1 ms",
        latency(Distribution::Uniform { low: ms(2), high: ms(1) }),
    );
    assert_rejected(
        "non-negative, found NaN",
        latency(Distribution::LogNormal { median: ms(1), sigma: f64::NAN }),
    );
    assert_rejected("positive, found 0", latency(Distribution::Pareto { minimum: ms(1), shape: 0.0 }));
    assert_rejected(
        "positive, found -1",
        latency(Distribution::Shifted {
            by: ms(1),
            rest: Box::new(Distribution::Pareto { minimum: ms(1), shape: -1.0 }),
        }),
    );
    assert_rejected("at least one component", latency(Distribution::Mixture(vec![(0, constant(1))])));
    assert_rejected(
        "mixtures cannot be nested",
        latency(Distribution::Mixture(vec![(1, Distribution::Mixture(vec![(1, constant(1))]))])),
    );
}

#[test]
fn rejects_durations_that_overflow_timestamps() {
    assert_rejected("292 years", |env| env.duration = VirtualDuration(u64::MAX));
    assert_rejected("292 years", |env| {
        env.duration = VirtualDuration(u64::MAX / 4);
        let long = VirtualDuration(u64::MAX / 2);
        env.recovery = Some(FinalProbes { settle: long, probe: (KEY, Operation::Read), within: long });
    });
}

#[test]
#[should_panic(expected = "at least one node")]
fn fault_plan_for_empty_cluster_panics() {
    draw_faults(&FaultPlan::default(), 1, 0);
}

#[test]
#[should_panic(expected = "n1 sends to n10, which is not in the cluster")]
fn sending_to_unknown_node_panics() {
    run_rules(&cluster(2), &[(0, On::Boot, vec![Do::Send(9, "hello")])]);
}

#[test]
#[should_panic(expected = "n1 redirects a client to n10, which is not in the cluster")]
fn redirecting_to_unknown_node_panics() {
    let redirect =
        anachron_node::Answer::Refused(anachron_node::Refusal::NotLeader { leader: Some(NodeId(9)) });
    run_rules(&env_with(|_| {}), &[(0, On::EveryRequest, vec![Do::ReplyToLast(redirect)])]);
}

#[test]
fn extreme_times_do_not_overflow() {
    let longest = VirtualDuration(i64::MAX.cast_unsigned());
    let mut extreme = env_with(|env| {
        env.duration = longest;
        env.network.latency = Distribution::Constant(VirtualDuration(u64::MAX));
        env.disks = vec![anachron_sim::DiskSettings {
            write: Distribution::Constant(VirtualDuration(u64::MAX)),
            sync: Distribution::Constant(VirtualDuration(u64::MAX)),
        }];
        env.clocks = vec![
            ClockSettings { offset: i64::MAX, drift_ppm: i32::MAX },
            ClockSettings { offset: i64::MIN, drift_ppm: i32::MIN },
        ];
    });
    extreme.clients[0].timeout = VirtualDuration(u64::MAX);
    let node = NodeId(0);
    extreme.faults = vec![
        ScheduledFault {
            at: VirtualTime::MAX,
            until: None,
            fault: Fault::Pause { node },
            label: String::new(),
        },
        ScheduledFault {
            at: at(5),
            until: Some(VirtualTime::MAX),
            fault: Fault::ClockDrift { node, ppm: i32::MIN },
            label: String::new(),
        },
        permanent(6, Fault::ClockStep { node, by: i64::MIN }),
        permanent(7, Fault::ClockStep { node, by: i64::MAX }),
    ];
    let never = Do::Timer("never", VirtualDuration(u64::MAX));
    let boot = vec![never.clone(), Do::Timer("t", ms(1)), Do::Send(1, "m"), Do::Append(1), Do::Sync];
    let rules = [(0, On::Boot, boot.clone()), (1, On::Boot, boot), (0, On::Timer("t"), vec![never])];
    let (run, trace) = run_rules(&extreme, &rules);
    assert!(!run.step_limit_reached);
    assert_eq!(run.history.records[0].end, None);
    assert_eq!(trace.timers(0).len(), 1);
    assert!(trace.events.iter().all(|event| event.time.0 <= longest.0));
}

#[test]
fn step_limit_stops_infinite_loops() {
    // Two nodes exchange messages over zero-latency links, so time never advances.
    let mut zero_latency = Environment { step_limit: 5_000, ..cluster(2) };
    zero_latency.network.latency = Distribution::ZERO;
    let rules = [
        (0, On::Boot, vec![Do::Send(1, "ping")]),
        (1, On::Message("ping"), vec![Do::Send(0, "pong")]),
        (0, On::Message("pong"), vec![Do::Send(1, "ping")]),
    ];
    let (run, trace) = run_rules(&zero_latency, &rules);
    assert!(run.step_limit_reached);
    assert_eq!(run.statistics.steps, 5_000);
    assert!(trace.events.iter().all(|event| event.time == VirtualTime::ZERO));
    // A zero-length timer, and then a client with a zero timeout.
    let rules =
        [(0, On::Boot, vec![Do::Timer("t", ms(0))]), (0, On::Timer("t"), vec![Do::Timer("t", ms(0))])];
    assert!(run_rules(&zero_latency, &rules).0.step_limit_reached);
    let mut zero_timeout = env_with(|env| env.step_limit = 5_000);
    zero_timeout.clients[0].timeout = VirtualDuration::ZERO;
    zero_timeout.clients[0].retry = anachron_sim::Retry {
        backoff: Distribution::ZERO,
        ..crate::common::retry(u32::MAX, anachron_sim::AfterTimeout::NewRequest)
    };
    assert!(run_rules(&zero_timeout, &[]).0.step_limit_reached);
    // A step limit of zero.
    let (run, _) = run_rules(&Environment { step_limit: 0, ..cluster(2) }, &[]);
    assert!(run.step_limit_reached && run.history.records.is_empty());
}

/// An observer that counts events and turns tracing off after 1,000.
struct LimitedObserver(usize);

impl Observer for LimitedObserver {
    fn attention(&self) -> TraceLevel {
        if self.0 > 1_000 { TraceLevel::Nothing } else { TraceLevel::Everything }
    }

    fn observe(&mut self, _: Event) {
        self.0 += 1;
    }
}

#[test]
fn disabling_trace_mid_run_does_not_affect_run() {
    let traffic = Traffic { count: 10_000, ..Traffic::default() };
    let env = Environment { duration: VirtualDuration::secs(10), ..cluster(2) };
    let mut observer = LimitedObserver(0);
    let run = anachron_sim::simulate::<Broadcaster>(&env, &traffic, &mut observer, Control::default());
    assert!(observer.0 < 3_000, "{} events of {} steps", observer.0, run.statistics.steps);
    let untraced = anachron_sim::simulate::<Broadcaster>(
        &env,
        &traffic,
        &mut anachron_trace::NoopObserver,
        Control::default(),
    );
    assert_eq!(run.fingerprint, untraced.fingerprint);
}

/// An observer that sets a flag after `limit` events.
struct Interrupter<'a> {
    limit: usize,
    count: &'a mut usize,
    flag: &'a AtomicBool,
}

impl Observer for Interrupter<'_> {
    fn observe(&mut self, _: Event) {
        *self.count += 1;
        self.flag.store(*self.count >= self.limit, Ordering::Relaxed);
    }
}

#[test]
fn run_stops_soon_after_interrupt() {
    let env = Environment {
        duration: VirtualDuration::secs(1_000_000),
        step_limit: u64::MAX,
        recovery: Some(FinalProbes { settle: ms(10), probe: (KEY, Operation::Read), within: ms(10) }),
        ..cluster(2)
    };
    let flag = AtomicBool::new(false);
    let mut count = 0;
    let mut observer = Interrupter { limit: 10_000, count: &mut count, flag: &flag };
    let run = anachron_sim::simulate::<Broadcaster>(
        &env,
        &Traffic { count: u64::MAX, ..Traffic::default() },
        &mut observer,
        Control::guarded(&flag),
    );
    assert_eq!((run.ending, run.rest), (Ending::Interrupted, None));
    assert!((10_000..15_000).contains(&count), "{count} events");
}

#[test]
fn idle_nodes_take_no_steps_after_boot() {
    let env = Environment { duration: VirtualDuration::secs(1_000_000_000), ..cluster(100) };
    let (run, _) = run_rules(&env, &[]);
    assert_eq!(run.statistics.steps, 100, "each node only boots");
}

#[test]
fn single_node_cluster_recovers_from_crash() {
    let mut env = Environment {
        clients: vec![client("a", script(&[(10, write(1)), (20, Operation::Read)]))],
        ..cluster(1)
    };
    env.faults = vec![fault(15, 18, Fault::Crash { node: NodeId(0), tail: UnsyncedTail::Lose, wipe: false })];
    let run = anachron_sim::simulate::<crate::common::store::Store>(
        &env,
        &Settings::default(),
        &mut anachron_trace::NoopObserver,
        Control::default(),
    );
    let read = &run.history.records[1].outcome;
    assert_eq!(*read, anachron_vocabulary::Outcome::Ok(anachron_vocabulary::Reply::Value(1.into())));
}
