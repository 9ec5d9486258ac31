//! An environment always produces the same run, with or without an observer, and on any thread.

use anachron_sim::plan::{FaultKind, FaultPlan};
use anachron_sim::{
    AfterTimeout, ClientPlan, ClockSettings, Control, DiskSettings, Distribution, Environment, FinalProbes,
    Generated, Link, NodeChoice, OperationKind, Retry, Run, Values, Workload, simulate,
};
use anachron_trace::{Event, NoopObserver, Recorder};
use anachron_vocabulary::{Key, NodeId, Operation};

use crate::common::broadcaster::{Traffic, broadcast_untraced};
use crate::common::scripted::{Do, On, run_rules};
use crate::common::store::{Settings, Store};
use crate::common::trace::Trace;
use crate::common::{
    KEY, at, client, cluster, constant, disk, draw_faults, fault, ms, n, no_retry, ratio, recurring, uniform,
};

/// Returns an environment with random latencies, message faults, clock drift, generated workloads and a fault
/// plan.
fn faulty_cluster(seed: u64) -> Environment {
    let mut env = Environment { seed, duration: ms(600), ..cluster(3) };
    env.network = Link {
        latency: Distribution::Mixture(vec![
            (9, uniform(1, 5)),
            (1, Distribution::Pareto { minimum: ms(5), shape: 1.5 }),
        ]),
        drop: ratio(1, 20),
        duplicate: ratio(1, 20),
        reorder: ratio(1, 20),
        fifo: false,
    };
    env.client_network =
        Link { drop: ratio(1, 20), ..Link::reliable(Distribution::Exponential { mean: ms(1) }) };
    env.clocks = vec![
        ClockSettings { offset: 5_000, drift_ppm: 200 },
        ClockSettings { offset: -9, drift_ppm: -3_000 },
    ];
    env.disks = vec![DiskSettings { write: uniform(0, 1), sync: uniform(1, 6) }; 3];
    let workload = Workload::Generated(Generated {
        rate: None,
        repeats_mix: false,
        start: at(0),
        operations: 20,
        think_time: Distribution::Exponential { mean: ms(5) },
        keys: vec![(1, Key(0)), (1, Key(1))],
        mix: vec![(3, OperationKind::Read), (2, OperationKind::Write), (1, OperationKind::CompareAndSet)],
        values: Values::Below(5),
    });
    let policy = Retry { deadline: Some(ms(100)), backoff: uniform(1, 9), ..no_retry() };
    let plan = |name: &str, choice, after_timeout| ClientPlan {
        choice,
        retry: Retry { attempts: 4, after_timeout, ..policy.clone() },
        ..client(name, workload.clone())
    };
    let all: Vec<_> = (0..3).map(NodeId).collect();
    env.clients = vec![
        plan("a", NodeChoice::Leader(all.clone()), AfterTimeout::SameRequest),
        plan("b", NodeChoice::Sticky(all), AfterTimeout::NewRequest),
        plan("c", NodeChoice::Nearest, AfterTimeout::GiveUp),
    ];
    let kinds = [
        FaultKind::Split,
        FaultKind::OneWay,
        FaultKind::Crash(None),
        FaultKind::Pause,
        FaultKind::ClockDrift(100_000),
        FaultKind::Slow(uniform(1, 30)),
    ];
    let planned = |kind| recurring(kind, ms(150), ms(40));
    let plan = FaultPlan {
        entries: kinds.map(planned).to_vec(),
        from: at(0),
        until: at(500),
        max_down: Some(2),
        max_crashed: u16::MAX,
    };
    env.faults = draw_faults(&plan, seed, 3);
    env.recovery = Some(FinalProbes { settle: ms(300), probe: (KEY, Operation::Read), within: ms(300) });
    env
}

fn run_untraced(seed: u64) -> Run {
    simulate::<Store>(&faulty_cluster(seed), &Settings::default(), &mut NoopObserver, Control::default())
}

fn run_traced(seed: u64) -> (Run, Vec<Event>) {
    let mut recorder = Recorder::default();
    let run =
        simulate::<Store>(&faulty_cluster(seed), &Settings::default(), &mut recorder, Control::default());
    (run, recorder.events)
}

#[track_caller]
fn assert_same(left: &Run, right: &Run) {
    assert_eq!(left.fingerprint, right.fingerprint);
    assert_eq!(left.history.records, right.history.records);
    assert_eq!(left.statistics, right.statistics);
    assert_eq!(left.rest, right.rest);
    assert_eq!(left.step_limit_reached, right.step_limit_reached);
}

#[test]
#[allow(clippy::disallowed_methods)] // this test checks that threads do not affect runs
fn concurrent_runs_match_sequential_runs() {
    let sequential: Vec<_> = (0..100).map(run_untraced).collect();
    let concurrent = std::thread::scope(|scope| {
        let threads: Vec<_> =
            (0..4).map(|_| scope.spawn(|| (0..100).map(run_untraced).collect::<Vec<_>>())).collect();
        threads
            .into_iter()
            .map(|thread| thread.join().expect("the thread does not panic"))
            .collect::<Vec<_>>()
    });
    for runs in concurrent {
        for (left, right) in sequential.iter().zip(&runs) {
            assert_same(left, right);
        }
    }
}

#[test]
fn tracing_is_deterministic_and_does_not_affect_run() {
    for seed in 0..50 {
        let (run, events) = run_traced(seed);
        assert_same(&run, &run_untraced(seed));
        assert_eq!(events, run_traced(seed).1);
        run.history.validate().expect("a well-formed history");
        Trace::new(events);
    }
}

#[test]
fn different_seeds_give_different_fingerprints() {
    let mut fingerprints: Vec<_> = (0..300).map(|seed| run_untraced(seed).fingerprint).collect();
    fingerprints.sort_unstable();
    fingerprints.dedup();
    assert_eq!(fingerprints.len(), 300);
}

#[test]
fn fingerprint_is_pinned() {
    // The fingerprint is the same in every build profile and on every machine. It may change only with the
    // engine version. That invalidates saved replay commands, so explain the reason in the changelog.
    let mut env = cluster(3);
    env.network = Link {
        drop: ratio(1, 10),
        duplicate: ratio(1, 10),
        ..Link::reliable(Distribution::LogNormal { median: ms(4), sigma: 0.7 })
    };
    assert_eq!(
        broadcast_untraced(&env, &Traffic::default()).fingerprint.to_string(),
        "2fba80a9cf16667285b92bd14ef90cbf"
    );
}

#[test]
fn fingerprint_covers_message_contents() {
    let baseline = broadcast_untraced(&cluster(3), &Traffic::default());
    let other = broadcast_untraced(&cluster(3), &Traffic { fifth_payload: 6, ..Traffic::default() });
    assert_eq!(baseline.statistics, other.statistics);
    assert_ne!(baseline.fingerprint, other.fingerprint);
}

#[test]
fn fingerprint_covers_lost_messages() {
    // A run in which a message is lost must differ from one in which it is never sent, even if no node
    // notices.
    let cut = |from| fault(from, 900, anachron_sim::Fault::Cut { from: vec![n(0)], to: vec![n(1)] });
    let send =
        |text| [(0, On::Boot, vec![Do::Timer("t", ms(100))]), (0, On::Timer("t"), vec![Do::Send(1, text)])];
    let silent = [(0, On::Boot, vec![Do::Timer("t", ms(100))])];
    let mut env = cluster(2);
    env.faults = vec![cut(50)];
    let lost = run_rules(&env, &send("m")).0;
    assert_eq!(lost.statistics.cut, 1);
    assert_ne!(lost.fingerprint, run_rules(&env, &silent).0.fingerprint);
    // The message's contents and the reason for its loss also count.
    assert_ne!(lost.fingerprint, run_rules(&env, &send("other")).0.fingerprint);
    env.network.drop = ratio(1, 1);
    assert_ne!(
        lost.fingerprint,
        run_rules(&Environment { faults: vec![cut(800)], ..env }, &send("m")).0.fingerprint
    );
}

#[test]
fn fingerprint_covers_disk_records() {
    let rules = |record| [(0, On::Boot, vec![Do::Append(record), Do::Sync])];
    let mut env = cluster(1);
    env.disks = vec![disk(3)];
    assert_ne!(run_rules(&env, &rules(1)).0.fingerprint, run_rules(&env, &rules(2)).0.fingerprint);
}

#[test]
fn fingerprint_covers_timing() {
    let mut slower = cluster(2);
    slower.network.latency = constant(2);
    let rules = [(0, On::Boot, vec![Do::Send(1, "m")])];
    assert_ne!(run_rules(&cluster(2), &rules).0.fingerprint, run_rules(&slower, &rules).0.fingerprint);
}

mod slow {
    use super::*;

    #[test]
    fn repeated_runs_are_identical() {
        let first = run_untraced(1);
        assert!(
            first.statistics.steps > 300 && first.statistics.lost() > 10 && first.statistics.duplicated > 0
        );
        for _ in 1..1_000 {
            assert_same(&first, &run_untraced(1));
        }
    }
}
