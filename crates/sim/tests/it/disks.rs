//! Disks: synced records are durable, unsynced records may be lost, and deferred effects wait for their sync.

use std::collections::BTreeSet;

use anachron_node::Answer;
use anachron_sim::{DiskSettings, Environment, Fault, UnsyncedTail};
use anachron_trace::EventKind;
use anachron_vocabulary::{NodeId, Operation, Outcome, Reply};

use crate::common::scripted::{Do, On, run_rules};
use crate::common::{client, cluster, constant, disk, fault, ms, n, permanent, script, uniform};

const N1: NodeId = NodeId(0);

fn crash(tail: UnsyncedTail, wipe: bool) -> Fault {
    Fault::Crash { node: N1, tail, wipe }
}

/// Returns rules that append and sync records 1 and 2, and then append 3, 4 and 5 without syncing.
fn writer_rules() -> Vec<(u16, On, Vec<Do>)> {
    vec![
        (0, On::Boot, vec![Do::Append(1), Do::Append(2), Do::Sync]),
        (0, On::Synced(2), vec![Do::Append(3), Do::Append(4), Do::Append(5)]),
    ]
}

fn with_sync_latency(millis: u64) -> Environment {
    Environment { disks: vec![disk(millis)], ..cluster(2) }
}

/// Runs [`writer_rules`] with a fault from `time` until 500 ms, and returns the disk state that the node logs
/// when it restarts.
fn recovered_state(seed: u64, time: u64, injected: Fault) -> String {
    let env = Environment { seed, faults: vec![fault(time, 500, injected)], ..with_sync_latency(10) };
    let (_, trace) = run_rules(&env, &writer_rules());
    let lines = trace.inputs(0);
    lines.iter().find_map(|line| line.strip_prefix("500 boot ")).expect("a second boot").to_owned()
}

#[test]
fn crash_keeps_synced_records_and_applies_tail_policy() {
    assert_eq!(recovered_state(1, 100, crash(UnsyncedTail::Lose, false)), "[1, 2] appended 5");
    assert_eq!(recovered_state(1, 100, crash(UnsyncedTail::Keep, false)), "[1, 2, 3, 4, 5] appended 5");
    assert_eq!(recovered_state(1, 100, crash(UnsyncedTail::Keep, true)), "[] appended 5");
    assert_eq!(recovered_state(1, 5, crash(UnsyncedTail::Lose, false)), "[] appended 2");
    assert_eq!(recovered_state(1, 5, crash(UnsyncedTail::Keep, false)), "[1, 2] appended 2");
}

#[test]
fn full_disk_crashes_node_at_next_write() {
    let full = Fault::DiskFull { node: N1 };
    assert_eq!(recovered_state(1, 5, full.clone()), "[1, 2] appended 3", "record 3 was rejected");
    let idle = Environment { faults: vec![fault(100, 500, full)], ..with_sync_latency(10) };
    assert_eq!(
        run_rules(&idle, &writer_rules()).1.count(|kind| matches!(kind, EventKind::Crashed { .. })),
        0
    );
}

#[test]
fn crash_during_sync_prevents_its_completion() {
    let crash = |tail| Fault::CrashSyncing { node: N1, tail };
    assert_eq!(recovered_state(1, 5, crash(UnsyncedTail::Lose)), "[] appended 2");
    assert_eq!(recovered_state(1, 5, crash(UnsyncedTail::Keep)), "[1, 2] appended 2");
    // A message that does not wait for the sync is delivered. One that waits for it is never sent.
    let rules = [(
        0,
        On::Boot,
        vec![Do::Append(1), Do::SendAfterSync(0, 1, "at once"), Do::SendAfterSync(1, 1, "synced"), Do::Sync],
    )];
    let env = Environment { faults: vec![fault(5, 500, crash(UnsyncedTail::Lose))], ..with_sync_latency(10) };
    let (_, trace) = run_rules(&env, &rules);
    let (receiver_log, sender_log) = (trace.inputs(1), trace.inputs(0));
    assert!(receiver_log.iter().any(|line| line.contains("at once")), "{receiver_log:?}");
    assert!(sender_log.iter().any(|line| line.starts_with("500 boot []")), "{sender_log:?}");
    assert!(
        !receiver_log.iter().any(|line| line.contains("synced") && line.starts_with("11 ")),
        "{receiver_log:?}"
    );
    // If no further sync occurs, the node does not crash.
    let idle =
        Environment { faults: vec![fault(100, 500, crash(UnsyncedTail::Lose))], ..with_sync_latency(10) };
    let (_, trace) = run_rules(&idle, &writer_rules());
    assert_eq!(trace.inputs(0).iter().filter(|line| line.contains(" boot ")).count(), 1);
}

#[test]
fn prefix_and_torn_tails_keep_any_prefix() {
    let outcomes =
        |tail| (0..60).map(|seed| recovered_state(seed, 100, crash(tail, false))).collect::<BTreeSet<_>>();
    let prefixes = ["[1, 2, 3, 4, 5]", "[1, 2, 3, 4]", "[1, 2, 3]", "[1, 2]"];
    let expected = |torn: &str| {
        let line = |prefix: &&str| {
            let torn = if prefix.contains('5') { "" } else { torn };
            format!("{prefix}{torn} appended 5")
        };
        prefixes.iter().map(line).collect::<BTreeSet<_>>()
    };
    assert_eq!(outcomes(UnsyncedTail::Prefix), expected(""));
    assert_eq!(outcomes(UnsyncedTail::Torn), expected(" torn"));
}

#[test]
fn deferred_effects_follow_sync_in_position_order() {
    let env = with_sync_latency(10);
    let rules = [
        (
            0,
            On::Boot,
            vec![
                Do::SendAfterSync(0, 1, "at once"),
                Do::Append(1),
                Do::Append(2),
                Do::SendAfterSync(2, 1, "two"),
                Do::SendAfterSync(1, 1, "one"),
                Do::SendAfterSync(2, 1, "two again"),
                Do::SendAfterSync(3, 1, "three"),
                Do::SendAfterSync(4, 1, "never"),
                Do::Sync,
                Do::Append(3),
                Do::Timer("sync", ms(50)),
            ],
        ),
        (0, On::Timer("sync"), vec![Do::Sync]),
        (0, On::Synced(2), vec![Do::SendAfterSync(2, 1, "late")]),
    ];
    let (run, trace) = run_rules(&env, &rules);
    let expected = [
        "0 boot []",
        "1 message at once from n1",
        "11 message one from n1",
        "11 message two from n1",
        "11 message two again from n1",
        "11 message late from n1",
        "61 message three from n1",
    ];
    assert_eq!(trace.inputs(1), expected);
    assert_eq!(trace.inputs(0), ["0 boot []", "10 synced 2", "50 timer sync", "60 synced 3"]);
    assert_eq!(run.statistics.syncs, 2);
}

#[test]
fn crash_discards_deferred_effects() {
    // The node crashes during a sync and restarts before that sync would have completed. The old sync must
    // neither release the first incarnation's effects nor make the second incarnation's records durable.
    let mut env = with_sync_latency(40);
    env.faults = vec![
        fault(10, 20, crash(UnsyncedTail::Lose, false)),
        fault(100, 120, crash(UnsyncedTail::Lose, false)),
    ];
    let rules = [
        (0, On::Boot, vec![Do::Append(7), Do::SendAfterSync(1, 1, "deferred"), Do::Sync]),
        (0, On::Restart, vec![Do::Cancel("x")]),
    ];
    let (_, trace) = run_rules(&env, &rules);
    let lines = trace.inputs(0);
    // Positions are not reused, so the second incarnation appends at position 2. Its sync completes at 60 ms,
    // not at 40 ms.
    assert_eq!(lines[..4], ["0 boot []", "20 boot [] appended 1", "60 synced 2", "120 boot [7] appended 2"]);
    // Position 1 precedes the second incarnation, so an effect that waits for it happens immediately.
    assert_eq!(trace.inputs(1)[..2], ["0 boot []", "21 message deferred from n1"]);
}

#[test]
fn crash_precedes_simultaneous_sync_completion() {
    // The fault was scheduled before the run started, so it wins the tie. The records are lost, and the node
    // never sees the sync complete.
    let mut env = with_sync_latency(10);
    env.faults = vec![fault(10, 20, crash(UnsyncedTail::Lose, false))];
    let (_, trace) = run_rules(&env, &writer_rules());
    assert_eq!(trace.inputs(0)[..2], ["0 boot []", "20 boot [] appended 2"]);
}

#[test]
fn deferred_response_requires_completed_sync() {
    for (crash_at, outcome) in [(12, Outcome::Unknown), (40, Outcome::Ok(Reply::Done))] {
        let mut env = with_sync_latency(10);
        env.clients = vec![client("a", script(&[(5, Operation::Read)]))];
        env.faults = vec![fault(crash_at, 60, crash(UnsyncedTail::Lose, false))];
        let done = Answer::Ok(Reply::Done);
        let rules = [(0, On::Request(1), vec![Do::Append(1), Do::ReplyAfterSync(1, 1, done), Do::Sync])];
        let (run, trace) = run_rules(&env, &rules);
        assert_eq!(run.history.records[0].outcome, outcome);
        let expected = if crash_at == 12 { "60 boot [] appended 1" } else { "60 boot [1] appended 1" };
        assert_eq!(trace.inputs(0).last().expect("a boot"), expected);
    }
}

#[test]
fn lying_sync_completes_without_persisting() {
    let mut env = with_sync_latency(10);
    let rules = [
        (
            0,
            On::Boot,
            vec![Do::Append(1), Do::SendAfterSync(1, 1, "safe"), Do::Sync, Do::Timer("t", ms(100))],
        ),
        (0, On::Timer("t"), vec![Do::Append(2), Do::Sync]),
    ];
    let lying = |until| fault(0, until, Fault::LyingSync { node: N1 });
    env.faults = vec![lying(400), fault(200, 300, crash(UnsyncedTail::Lose, false))];
    let (_, trace) = run_rules(&env, &rules);
    assert_eq!(trace.inputs(1)[..2], ["0 boot []", "11 message safe from n1"]);
    assert_eq!(trace.inputs(0)[4], "300 boot [] appended 2");
    // A later, honest sync persists what the lying one did not. Overlapping faults last until the later one
    // ends.
    env.faults = vec![lying(20), lying(50), fault(200, 300, crash(UnsyncedTail::Lose, false))];
    assert_eq!(run_rules(&env, &rules).1.inputs(0)[4], "300 boot [1, 2] appended 2");
    env.faults[1] = lying(150);
    assert_eq!(run_rules(&env, &rules).1.inputs(0)[4], "300 boot [] appended 2");
}

#[test]
fn slow_disk_delays_syncs_started_during_fault() {
    let mut env = with_sync_latency(10);
    let slow = Fault::SlowDisk { node: N1, extra: constant(100) };
    env.faults = vec![fault(50, 150, slow.clone()), fault(120, 150, slow)];
    let mut rules = vec![(0, On::Boot, vec![])];
    for (name, time) in [("a", 0), ("b", 60), ("c", 130), ("d", 300)] {
        rules[0].2.push(Do::Timer(name, ms(time)));
        rules.push((0, On::Timer(name), vec![Do::Append(1), Do::Sync]));
    }
    let (_, trace) = run_rules(&env, &rules);
    let synced: Vec<_> = trace.inputs(0).into_iter().filter(|line| line.contains("synced")).collect();
    // Syncs complete in order: the fourth waits for the third.
    assert_eq!(synced, ["10 synced 1", "170 synced 2", "340 synced 3", "340 synced 4"]);
}

#[test]
fn write_latency_delays_next_sync() {
    let mut env = cluster(1);
    env.disks = vec![DiskSettings { write: constant(3), sync: constant(10) }];
    let rules = [
        (0, On::Boot, vec![Do::Append(1), Do::Append(2), Do::Sync]),
        (0, On::Synced(2), vec![Do::Append(3), Do::Sync]),
        (0, On::Synced(3), vec![Do::Append(4), Do::Timer("t", ms(50))]),
        (0, On::Timer("t"), vec![Do::Sync]),
    ];
    let (_, trace) = run_rules(&env, &rules);
    let expected = ["0 boot []", "16 synced 2", "29 synced 3", "79 timer t", "92 synced 4"];
    assert_eq!(trace.inputs(0), expected);
}

#[test]
fn syncs_complete_in_order() {
    let mut env = cluster(1);
    env.disks = vec![DiskSettings { write: constant(0), sync: uniform(1, 100) }];
    let rules: Vec<_> = [(0, On::Boot, vec![Do::Timer("t", ms(1))])]
        .into_iter()
        .chain([(0, On::Timer("t"), vec![Do::Append(1), Do::Sync, Do::Timer("t", ms(1))])])
        .collect();
    for seed in 0..20 {
        env.seed = seed;
        let (run, trace) = run_rules(&env, &rules);
        assert!(run.statistics.syncs > 800);
        let positions: Vec<u64> = trace
            .events
            .iter()
            .filter_map(|event| match event.what {
                EventKind::Synced { records, .. } => Some(records),
                _ => None,
            })
            .collect();
        assert!(positions.is_sorted());
    }
}

#[test]
fn slow_disk_does_not_change_later_latencies() {
    // Sampling the extra delay must not advance the disk's random stream, or removing the fault would change
    // every later sync.
    let mut env = cluster(1);
    env.disks = vec![DiskSettings { write: constant(0), sync: uniform(1, 8) }];
    let rules = [
        (0, On::Boot, vec![Do::Timer("t", ms(200))]),
        (0, On::Timer("t"), vec![Do::Append(1), Do::Sync, Do::Timer("t", ms(200))]),
    ];
    let synced = |env: &Environment| {
        let times = run_rules(env, &rules)
            .1
            .events
            .into_iter()
            .filter_map(|event| matches!(event.what, EventKind::Synced { .. }).then_some(event.time));
        times.collect::<Vec<_>>()
    };
    let baseline = synced(&env);
    env.faults = vec![fault(100, 300, Fault::SlowDisk { node: N1, extra: uniform(10, 20) })];
    let slowed = synced(&env);
    assert!(slowed[0] >= baseline[0] + ms(10));
    assert_eq!(slowed[1..], baseline[1..]);
}

#[test]
fn wipe_erases_records_but_not_positions() {
    let mut env = with_sync_latency(0);
    env.faults = vec![
        fault(100, 110, crash(UnsyncedTail::Keep, true)),
        permanent(400, crash(UnsyncedTail::Lose, false)),
    ];
    let (_, trace) = run_rules(&env, &[(0, On::Boot, vec![Do::Append(9), Do::Append(9), Do::Sync])]);
    assert_eq!(trace.inputs(0), ["0 boot []", "0 synced 2", "110 boot [] appended 2", "110 synced 4"]);
    assert_eq!(trace.link(n(0), n(1)).count(), 0);
    let lost: Vec<_> = trace
        .events
        .iter()
        .filter_map(|event| match event.what {
            EventKind::Crashed { lost_records, .. } => Some(lost_records),
            _ => None,
        })
        .collect();
    assert_eq!(lost, [2, 0]);
}

#[test]
fn surviving_tail_may_have_gaps_and_stays_unsynced() {
    let any = crash(UnsyncedTail::Any, false);
    let recovered: BTreeSet<String> = (0..200).map(|seed| recovered_state(seed, 100, any.clone())).collect();
    for expected in ["[1, 2] appended 5", "[1, 2, 4] appended 5", "[1, 2, 3, 4, 5] appended 5"] {
        assert!(recovered.contains(expected), "{recovered:?}");
    }
    // The node does not sync the records that it recovers, so a second crash loses them.
    let seed_keeping_all =
        (0..1_000).find(|&seed| recovered_state(seed, 100, any.clone()) == "[1, 2, 3, 4, 5] appended 5");
    let env = Environment {
        seed: seed_keeping_all.expect("some seed keeps all"),
        faults: vec![fault(100, 500, any), fault(600, 700, crash(UnsyncedTail::Lose, false))],
        ..with_sync_latency(10)
    };
    let (_, trace) = run_rules(&env, &writer_rules()[1..]);
    assert!(
        trace.inputs(0).iter().all(|line| !line.contains('3')),
        "without writes there is nothing to lose"
    );
    let append_only = [(0, On::Boot, vec![Do::Append(1), Do::Append(2), Do::Append(3)])];
    let (_, trace) = run_rules(&env, &append_only);
    let boots: Vec<String> = trace.inputs(0).into_iter().filter(|line| line.contains(" boot ")).collect();
    assert!(boots[2].starts_with("700 boot [] "), "{boots:?}");
}

#[test]
fn failed_write_crashes_node_at_sync_and_loses_one_record() {
    let failing_write = Fault::FailingWrite { node: N1 };
    let recovered: BTreeSet<String> =
        (0..30).map(|seed| recovered_state(seed, 5, failing_write.clone()).replace(" torn", "")).collect();
    assert_eq!(recovered, BTreeSet::from(["[1] appended 2".to_owned(), "[2] appended 2".to_owned()]));
    let idle = Environment { faults: vec![fault(100, 500, failing_write)], ..with_sync_latency(10) };
    assert_eq!(
        run_rules(&idle, &writer_rules()).1.count(|kind| matches!(kind, EventKind::Crashed { .. })),
        0
    );
}

#[test]
fn corrupt_record_blocks_restart_until_repaired() {
    let corruption = |undetected| fault(50, 700, Fault::Rot { node: N1, unnoticed: undetected });
    let boots = |corruption, seed| {
        let faults = vec![corruption, fault(100, 200, crash(UnsyncedTail::Lose, false))];
        let (_, trace) = run_rules(&Environment { seed, faults, ..with_sync_latency(10) }, &writer_rules());
        trace.inputs(0).into_iter().filter(|line| line.contains(" boot ")).collect::<Vec<_>>()
    };
    assert_eq!(boots(corruption(false), 1), ["0 boot []", "700 boot [1, 2] appended 5"]);
    let undetected: BTreeSet<String> = (0..20).map(|seed| boots(corruption(true), seed).remove(1)).collect();
    assert_eq!(
        undetected,
        BTreeSet::from(["200 boot [1] appended 5".into(), "200 boot [2] appended 5".into()])
    );
    // A node that does not restart during the fault never detects the corruption.
    let (_, trace) =
        run_rules(&Environment { faults: vec![corruption(false)], ..with_sync_latency(10) }, &writer_rules());
    assert_eq!(trace.count(|kind| matches!(kind, EventKind::Booted { .. })), 2);
}

#[test]
fn killed_node_keeps_unsynced_records_until_it_loses_power() {
    assert_eq!(recovered_state(1, 100, Fault::Kill { node: N1 }), "[1, 2, 3, 4, 5] appended 5");
    let faults =
        vec![fault(100, 500, Fault::Kill { node: N1 }), fault(200, 300, crash(UnsyncedTail::Lose, false))];
    let (_, trace) = run_rules(&Environment { faults, ..with_sync_latency(10) }, &writer_rules());
    assert!(trace.inputs(0).iter().any(|line| line == "500 boot [1, 2] appended 5"));
}
