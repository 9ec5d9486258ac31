//! Property tests that check the simulator's invariants in random environments.

use std::collections::BTreeMap;

use anachron_sim::plan::{FaultKind, FaultPlan};
use anachron_sim::{
    AfterTimeout, ClientPlan, ClockSettings, Control, DiskSettings, Distribution, Environment, Fault,
    FinalProbes, Generated, Link, NodeChoice, OperationKind, Retry, Run, ScheduledFault, UnsyncedTail,
    Values, Workload, simulate,
};
use anachron_trace::{Endpoint, Event, EventKind, NoopObserver, Recorder};
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, Outcome, VirtualDuration, VirtualTime};
use proptest::prelude::*;

use crate::common::store::{Settings, Store};
use crate::common::trace::{MessageRecord, Trace};
use crate::common::{KEY, at, c, client, cluster, draw_faults, ms, n, ratio, recurring};

fn micros(range: std::ops::Range<u64>) -> impl Strategy<Value = VirtualDuration> {
    range.prop_map(VirtualDuration::micros)
}

fn distribution() -> BoxedStrategy<Distribution> {
    let simple = prop_oneof![
        Just(Distribution::ZERO),
        micros(0..5_000).prop_map(Distribution::Constant),
        (micros(0..4_000), micros(0..9_000))
            .prop_map(|(low, width)| Distribution::Uniform { low, high: low + width }),
        micros(0..5_000).prop_map(|mean| Distribution::Exponential { mean }),
        (micros(1..5_000), 0_u8..30)
            .prop_map(|(median, tenths)| Distribution::LogNormal { median, sigma: f64::from(tenths) / 10.0 }),
        (micros(1..2_000), 5_u8..40)
            .prop_map(|(minimum, tenths)| Distribution::Pareto { minimum, shape: f64::from(tenths) / 10.0 }),
    ];
    let pair = (1_u32..9, simple.clone(), 0_u32..9, simple.clone());
    prop_oneof![
        4 => simple,
        1 => pair.prop_map(|(a, left, b, right)| Distribution::Mixture(vec![(a, left), (b, right)])),
    ]
    .boxed()
}

fn link() -> impl Strategy<Value = Link> {
    (distribution(), 0_u32..4, 0_u32..4, 0_u32..4, any::<bool>()).prop_map(
        |(latency, drop, duplicate, reorder, fifo)| Link {
            latency,
            drop: ratio(drop, 10),
            duplicate: ratio(duplicate, 10),
            reorder: ratio(reorder, 10),
            fifo,
        },
    )
}

fn endpoints(nodes: u16, clients: u32) -> impl Strategy<Value = Vec<Endpoint>> {
    let all: Vec<_> = (0..nodes).map(n).chain((0..clients).map(c)).collect();
    let count = all.len();
    proptest::sample::subsequence(all, 0..=count)
}

fn fault(nodes: u16, clients: u32) -> BoxedStrategy<Fault> {
    let link_ends = || (endpoints(nodes, clients), endpoints(nodes, clients));
    let node = (0..nodes).prop_map(NodeId);
    // Without clients, use a fault that affects no links instead.
    let client_fault =
        (0..clients.max(1), any::<bool>()).prop_map(move |(client, is_crash)| match (clients, is_crash) {
            (0, _) => Fault::Cut { from: Vec::new(), to: Vec::new() },
            (_, true) => Fault::ClientCrash { client: ClientId(client) },
            (_, false) => Fault::SessionExpiry { client: ClientId(client) },
        });
    prop_oneof![
        2 => client_fault,
        1 => (node.clone(), distribution()).prop_map(|(node, each)| Fault::Busy { node, each }),
        1 => (link_ends(), 100_u32..100_000).prop_map(|((from, to), bytes_per_second)| Fault::Narrow { from, to, bytes_per_second }),
        14 => basic_fault(nodes, clients),
    ]
    .boxed()
}

fn basic_fault(nodes: u16, clients: u32) -> BoxedStrategy<Fault> {
    let link_ends = || (endpoints(nodes, clients), endpoints(nodes, clients));
    let node = (0..nodes).prop_map(NodeId);
    let tail = prop_oneof![
        Just(UnsyncedTail::Lose),
        Just(UnsyncedTail::Keep),
        Just(UnsyncedTail::Prefix),
        Just(UnsyncedTail::Torn),
        Just(UnsyncedTail::AllButOne),
        Just(UnsyncedTail::Any)
    ];
    prop_oneof![
        link_ends().prop_map(|(left, right)| {
            let right = right.into_iter().filter(|endpoint| !left.contains(endpoint)).collect();
            Fault::Partition { groups: vec![left, right] }
        }),
        link_ends().prop_map(|(from, to)| Fault::Cut { from, to }),
        (link_ends(), micros(1..50_000), 0_u32..=10).prop_map(|((from, to), period, down)| Fault::Flapping {
            from,
            to,
            period,
            down: ratio(down, 10)
        }),
        (link_ends(), distribution()).prop_map(|((from, to), extra)| Fault::Slow { from, to, extra }),
        (link_ends(), 0_u32..=10).prop_map(|((from, to), drop)| Fault::Lossy {
            from,
            to,
            drop: ratio(drop, 10)
        }),
        (link_ends(), 0_u32..=10).prop_map(|((from, to), duplicate)| Fault::Duplicating {
            from,
            to,
            duplicate: ratio(duplicate, 10)
        }),
        (link_ends(), 0_u32..=10).prop_map(|((from, to), reorder)| Fault::Reordering {
            from,
            to,
            reorder: ratio(reorder, 10)
        }),
        // Wiping the primary's disk would lose acknowledged writes by design, so only backups are wiped.
        (node.clone(), tail, any::<bool>()).prop_map(|(node, tail, wipe)| Fault::Crash {
            node,
            tail,
            wipe: wipe && node.0 > 0
        }),
        node.clone().prop_map(|node| Fault::Pause { node }),
        node.clone().prop_map(|node| Fault::FailingWrite { node }),
        node.clone().prop_map(|node| Fault::Rot { node, unnoticed: false }),
        (link_ends(), 0_u32..=10).prop_map(|((from, to), duplicate)| Fault::DelayedDuplicates {
            from,
            to,
            duplicate: ratio(duplicate, 10)
        }),
        (node.clone(), any::<i64>()).prop_map(|(node, by)| Fault::ClockStep { node, by }),
        (node.clone(), -900_000..2_000_000_i32).prop_map(|(node, ppm)| Fault::ClockDrift { node, ppm }),
        node.clone().prop_map(|node| Fault::ClockFreeze { node }),
        (node, distribution()).prop_map(|(node, extra)| Fault::SlowDisk { node, extra }),
    ]
    .boxed()
}

/// Generates faults that start and end on multiples of 5 ms, so that ties are common.
fn scheduled(nodes: u16, clients: u32) -> impl Strategy<Value = ScheduledFault> {
    (0_u64..40, proptest::option::weighted(0.9, 1_u64..20), fault(nodes, clients)).prop_map(
        |(from, length, fault)| {
            let length = length.filter(|_| !fault.is_instantaneous());
            ScheduledFault {
                at: at(from * 5),
                until: length.map(|length| at((from + length) * 5)),
                fault,
                label: "f".to_owned(),
            }
        },
    )
}

fn choice(nodes: u16) -> impl Strategy<Value = NodeChoice> {
    let list = proptest::collection::vec((0..nodes).prop_map(NodeId), 1..4);
    prop_oneof![
        (0..nodes).prop_map(|node| NodeChoice::Fixed(NodeId(node))),
        list.clone().prop_map(NodeChoice::RoundRobin),
        list.clone().prop_map(NodeChoice::Sticky),
        Just(NodeChoice::Nearest),
        list.prop_map(NodeChoice::Leader),
    ]
}

fn any_client(nodes: u16) -> impl Strategy<Value = ClientPlan> {
    let mix = prop_oneof![
        Just(vec![(1, OperationKind::Read), (1, OperationKind::Write)]),
        Just(vec![(1, OperationKind::CompareAndSet), (1, OperationKind::Append), (1, OperationKind::Read)]),
        Just(vec![(1, OperationKind::Lock)]),
    ];
    let after_timeout = prop_oneof![
        Just(AfterTimeout::GiveUp),
        Just(AfterTimeout::SameRequest),
        Just(AfterTimeout::NewRequest)
    ];
    let retry = (
        1_u32..5,
        distribution(),
        after_timeout,
        proptest::option::of(1_u64..9),
        proptest::option::of(0_u64..60),
    );
    let workload = (0_u32..15, distribution(), mix, any::<bool>());
    (choice(nodes), 0_u64..30, retry, workload).prop_map(
        |(
            choice,
            timeout,
            (attempts, backoff, after_timeout, lock_retry_ms, deadline),
            (operations, think_time, mix, unique),
        )| {
            let lock_only = mix[0].1 == OperationKind::Lock;
            let workload = Workload::Generated(Generated {
                rate: None,
                repeats_mix: false,
                start: at(0),
                operations,
                think_time,
                // Locks and registers use separate keys.
                keys: vec![(1, if lock_only { Key(1) } else { Key(0) })],
                mix,
                values: if unique { Values::Unique } else { Values::Below(3) },
            });
            let lock_retry_interval = lock_retry_ms.map(ms);
            let retry = Retry {
                backoff_multiplier: None,
                max_backoff: None,
                attempts,
                backoff,
                after_timeout,
                lock_retry_interval,
                deadline: deadline.map(ms),
            };
            ClientPlan { choice, timeout: ms(timeout), retry, ..client("", workload) }
        },
    )
}

prop_compose! {
    fn any_environment()(nodes in 1_u16..5, clients in 0_u32..4)(
        seed in any::<u64>(),
        network in link(),
        client_network in link(),
        clocks in proptest::collection::vec((-1_000_000_000..1_000_000_000_i64, -300_000..300_000_i32), 0..=usize::from(nodes)),
        disks in proptest::collection::vec((distribution(), distribution()), 0..=usize::from(nodes)),
        plans in proptest::collection::vec(any_client(nodes), clients as usize),
        faults in proptest::collection::vec(scheduled(nodes, clients), 0..12),
        probes in any::<bool>(),
        step_limit in prop_oneof![9 => Just(200_000_u64), 1 => 0_u64..500],
        nodes in Just(nodes),
    ) -> Environment {
        let mut env = Environment { seed, network, client_network, step_limit, duration: ms(200), faults, ..cluster(nodes) };
        env.clocks = clocks.into_iter().map(|(offset, drift_ppm)| ClockSettings { offset, drift_ppm }).collect();
        env.disks = disks.into_iter().map(|(write, sync)| DiskSettings { write, sync }).collect();
        env.clients = plans;
        for (number, plan) in env.clients.iter_mut().enumerate() {
            plan.name = format!("c{number}");
        }
        env.recovery = probes.then(|| FinalProbes { settle: ms(100), probe: (KEY, Operation::Read), within: ms(200) });
        env
    }
}

fn run_traced(env: &Environment) -> (Run, Vec<Event>) {
    let mut recorder = Recorder::default();
    let run = simulate::<Store>(env, &Settings::default(), &mut recorder, Control::default());
    (run, recorder.events)
}

/// Asserts the invariants that hold for every run.
fn check_invariants(env: &Environment, run: &Run, trace: &Trace) {
    run.history.validate().expect("a well-formed history");
    let stats = run.statistics;
    let in_flight = trace.messages.iter().filter(|message| message.end.is_none()).count() as u64;
    assert_eq!(stats.sent, trace.messages.len() as u64);
    // Messages that are still queued for a paused node count as in flight.
    assert_eq!(stats.sent, stats.delivered + stats.lost() + in_flight);
    assert_eq!(
        stats.delivered,
        trace.messages.iter().filter(|message| message.arrival().is_some()).count() as u64
    );
    assert_eq!(stats.timers, trace.count(|kind| matches!(kind, EventKind::Timer { .. })) as u64);
    assert_eq!(stats.syncs, trace.count(|kind| matches!(kind, EventKind::Synced { .. })) as u64);
    for message in &trace.messages {
        let involves_client = [message.from, message.to].iter().any(|end| matches!(end, Endpoint::Client(_)));
        assert!(!(involves_client && message.label.contains("duplicate")), "{message:?}");
        assert!(message.end.is_none_or(|(end, _)| end >= message.sent), "{message:?}");
    }
    check_history_against_messages(env, run, trace);
    check_faults_block_delivery(env, trace);
}

/// Asserts that an operation succeeds only if a successful response arrived in time, and fails only if every
/// attempt was rejected.
fn check_history_against_messages(env: &Environment, run: &Run, trace: &Trace) {
    let end = VirtualTime::ZERO + env.duration;
    let mut last_end_times: BTreeMap<u32, i64> = BTreeMap::new();
    for record in &run.history.records {
        let call = VirtualTime(record.call.0.cast_unsigned());
        assert!(call <= end);
        if let Some(earlier) = last_end_times.get(&record.client.0) {
            assert!(record.call.0 > *earlier, "a client's operations must not overlap");
        }
        let endpoint = Endpoint::Client(record.client);
        let until = record.end.map_or(end, |end| VirtualTime(end.0.cast_unsigned()));
        last_end_times.insert(record.client.0, i64::try_from(until.0).expect("the time fits in i64"));
        let request = |message: &MessageRecord| message.summary.requests[0];
        let attempts: Vec<_> = trace
            .messages
            .iter()
            .filter(|message| message.from == endpoint && message.sent >= call && message.sent <= until)
            .map(request)
            .collect();
        let count_responses = |kind: &str| {
            let is_response = |message: &&MessageRecord| {
                let in_time = message.arrival().is_some_and(|arrival| arrival <= until);
                message.to == endpoint
                    && message.summary.kind == kind
                    && in_time
                    && attempts.contains(&request(message))
            };
            trace.messages.iter().filter(is_response).count()
        };
        match record.outcome {
            Outcome::Ok(_) => assert!(count_responses("ok") > 0, "no successful response: {record:?}"),
            Outcome::Failed => {
                assert!(record.end.is_some());
                let rejected = count_responses("refused");
                assert_eq!(
                    rejected,
                    attempts.len(),
                    "failed, but not every attempt was rejected: {record:?}"
                );
            }
            Outcome::Unknown => {}
        }
        let plan = &env.clients[record.client.index()];
        if let (Some(deadline), Some(ended)) = (plan.retry.deadline, record.end) {
            assert!(ended.0.cast_unsigned() <= (call + deadline).0, "later than its deadline: {record:?}");
        }
    }
}

/// Asserts that no message is delivered over a failed link, or to a crashed or paused node.
fn check_faults_block_delivery(env: &Environment, trace: &Trace) {
    for scheduled in &env.faults {
        let until = scheduled.until.unwrap_or(VirtualTime::MAX).min(VirtualTime::ZERO + env.duration);
        // Exclude the boundaries: a message that arrives at the same instant may be ordered on either side.
        let during_fault = |time: VirtualTime| time > scheduled.at && time < until;
        for message in &trace.messages {
            let Some(arrival) = message.arrival() else { continue };
            let is_allowed = match &scheduled.fault {
                // A paused or busy node may handle a message long after it crossed the link.
                Fault::Cut { from, to } => {
                    !from.contains(&message.from)
                        || !to.contains(&message.to)
                        || message.from == message.to
                        || env
                            .faults
                            .iter()
                            .any(|other| matches!(other.fault, Fault::Pause { .. } | Fault::Busy { .. }))
                }
                Fault::Crash { node, .. } | Fault::Pause { node } => message.to != Endpoint::Node(*node),
                _ => true,
            };
            assert!(is_allowed || !during_fault(arrival), "{message:?} is delivered despite {scheduled:?}");
        }
    }
}

/// Asserts that reads return only written values. Empty registers and the results of appends are not checked.
fn check_no_garbage_reads(run: &Run) {
    let written: Vec<_> = run
        .history
        .records
        .iter()
        .filter_map(|record| match &record.operation {
            Operation::Write(value) | Operation::CompareAndSet { new: value, .. } => Some(value.clone()),
            _ => None,
        })
        .collect();
    for record in &run.history.records {
        if let Outcome::Ok(anachron_vocabulary::Reply::Value(value)) = &record.outcome {
            let is_append_result = matches!(value, anachron_vocabulary::Value::Text(_));
            assert!(
                is_append_result || *value == anachron_vocabulary::Value::Null || written.contains(value),
                "{record:?}"
            );
        }
    }
}

mod slow {
    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { cases: test_support::cases(500, 1_500), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn runs_are_consistent_and_deterministic(env in any_environment()) {
            let (run, events) = run_traced(&env);
            let (rerun, rerun_events) = run_traced(&env);
            prop_assert_eq!(&events, &rerun_events);
            let untraced = simulate::<Store>(&env, &Settings::default(), &mut NoopObserver, Control::default());
            for other in [&rerun, &untraced] {
                prop_assert_eq!(run.fingerprint, other.fingerprint);
                prop_assert_eq!(&run.history.records, &other.history.records);
                prop_assert_eq!(run.statistics, other.statistics);
                prop_assert_eq!(&run.rest, &other.rest);
            }
            check_invariants(&env, &run, &Trace::new(events));
            check_no_garbage_reads(&run);
        }

        #[test]
        fn removing_a_fault_preserves_earlier_events(env in any_environment(), choice in any::<prop::sample::Index>()) {
            prop_assume!(!env.faults.is_empty());
            let index = choice.index(env.faults.len());
            let mut without = env.clone();
            let removed = without.faults.remove(index);
            let before = |events: Vec<Event>| -> Vec<(VirtualTime, String)> {
                let is_not_fault = |event: &Event| !matches!(event.what, EventKind::FaultBegins { .. } | EventKind::FaultEnds { .. });
                let early = events.into_iter().filter(|event| event.time < removed.at).filter(is_not_fault);
                early.map(|event| (event.time, format!("{:?}", event.what))).collect()
            };
            let with_high_step_limit = |env: Environment| Environment { step_limit: 1_000_000, ..env };
            prop_assert_eq!(before(run_traced(&with_high_step_limit(env)).1), before(run_traced(&with_high_step_limit(without)).1));
        }

        #[test]
        fn cluster_recovers_from_generated_faults(seed in any::<u64>(), nodes in 1_u16..6, mean in 1_u64..60, max_down in 0_u16..6) {
            let kinds = [
                FaultKind::Split, FaultKind::Isolate, FaultKind::OneWay, FaultKind::Bridge, FaultKind::Crash(None),
                FaultKind::Pause, FaultKind::ClockFreeze, FaultKind::ClockDrift(900_000), FaultKind::LyingSync,
            ];
            let planned = |kind| recurring(kind, ms(mean), ms(mean));
            let plan = FaultPlan { entries: kinds.map(planned).to_vec(), from: at(0), until: at(190), max_down: Some(max_down), max_crashed: u16::MAX };
            let faults = draw_faults(&plan, seed, nodes);
            let probes = Some(FinalProbes { settle: ms(100), probe: (KEY, Operation::Read), within: ms(100) });
            let env = Environment { seed, duration: ms(200), faults, recovery: probes, ..cluster(nodes) };
            let (run, events) = run_traced(&env);
            check_invariants(&env, &run, &Trace::new(events));
            // After healing, the primary responds and the backups catch up.
            let final_state = run.rest.expect("probes are enabled");
            prop_assert!(final_state.progressed && final_state.converged);
        }
    }
}
