//! Timers and local clocks.

use anachron_node::OperatorCommand;
use anachron_sim::{ClockSettings, Environment, Fault, OperatorAction, ScheduledFault};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use crate::common::scripted::{Do, On, run_rules};
use crate::common::trace::Trace;
use crate::common::{at, cluster, fault, ms, permanent};

const N1: NodeId = NodeId(0);

fn timer(name: &'static str, millis: u64) -> Do {
    Do::Timer(name, ms(millis))
}

/// Returns the time in milliseconds and the name of each timer that fires on node 0.
fn fired_timers(env: &Environment, rules: &[(u16, On, Vec<Do>)]) -> Vec<(f64, String)> {
    let (_, trace) = run_rules(env, rules);
    trace.timers(0).into_iter().map(|(time, name)| (VirtualTime(time).as_millis_f64(), name)).collect()
}

fn assert_timers(actual: &[(f64, String)], expected: &[(f64, &str)]) {
    let actual: Vec<_> = actual.iter().map(|(time, name)| (*time, name.as_str())).collect();
    assert_eq!(actual, expected);
}

#[test]
fn timer_fires_once_at_its_deadline() {
    assert_timers(&fired_timers(&cluster(1), &[(0, On::Boot, vec![timer("a", 30)])]), &[(30.0, "a")]);
}

#[test]
fn resetting_a_timer_replaces_its_deadline() {
    let boot = |delay| vec![timer("a", 30), timer("tick", 10), timer("late", delay)];
    let rules = |delay| vec![(0, On::Boot, boot(100)), (0, On::Timer("tick"), vec![timer("a", delay)])];
    assert_timers(&fired_timers(&cluster(1), &rules(40)), &[(10.0, "tick"), (50.0, "a"), (100.0, "late")]);
    assert_timers(&fired_timers(&cluster(1), &rules(5)), &[(10.0, "tick"), (15.0, "a"), (100.0, "late")]);
    assert_timers(&fired_timers(&cluster(1), &rules(0)), &[(10.0, "tick"), (10.0, "a"), (100.0, "late")]);
    // Move the deadline earlier, and then past the original one.
    let rules = [
        (0, On::Boot, vec![timer("a", 50), timer("one", 10), timer("two", 20)]),
        (0, On::Timer("one"), vec![timer("a", 20)]),
        (0, On::Timer("two"), vec![timer("a", 60)]),
    ];
    assert_timers(&fired_timers(&cluster(1), &rules), &[(10.0, "one"), (20.0, "two"), (80.0, "a")]);
}

#[test]
fn cancelled_timer_does_not_fire_until_reset() {
    let rules = [
        (0, On::Boot, vec![timer("a", 30), timer("b", 30), timer("tick", 10), Do::Cancel("nothing")]),
        (0, On::Timer("tick"), vec![Do::Cancel("a"), Do::Cancel("b"), timer("b", 20), timer("tock", 50)]),
        (0, On::Timer("tock"), vec![timer("a", 5)]),
    ];
    let expected = [(10.0, "tick"), (30.0, "b"), (60.0, "tock"), (65.0, "a")];
    assert_timers(&fired_timers(&cluster(1), &rules), &expected);
}

#[test]
fn timer_slots_are_reused_safely() {
    // Each of 100 timers sets the next but one when it fires. Every third one also sets and cancels a decoy.
    const NAMES: [&str; 100] = [
        "00", "01", "02", "03", "04", "05", "06", "07", "08", "09", "10", "11", "12", "13", "14", "15", "16",
        "17", "18", "19", "20", "21", "22", "23", "24", "25", "26", "27", "28", "29", "30", "31", "32", "33",
        "34", "35", "36", "37", "38", "39", "40", "41", "42", "43", "44", "45", "46", "47", "48", "49", "50",
        "51", "52", "53", "54", "55", "56", "57", "58", "59", "60", "61", "62", "63", "64", "65", "66", "67",
        "68", "69", "70", "71", "72", "73", "74", "75", "76", "77", "78", "79", "80", "81", "82", "83", "84",
        "85", "86", "87", "88", "89", "90", "91", "92", "93", "94", "95", "96", "97", "98", "99",
    ];
    let mut rules = vec![(0, On::Boot, vec![timer(NAMES[0], 3), timer(NAMES[1], 6)])];
    for k in 0..98 {
        let mut actions = vec![timer(NAMES[k + 2], 6)];
        if k % 3 == 0 {
            // Cancelling the decoy frees its slot while an event for that slot is still queued.
            actions.extend([timer("decoy", 4), Do::Cancel("decoy"), timer("decoy", 2), Do::Cancel("decoy")]);
        }
        rules.push((0, On::Timer(NAMES[k]), actions));
    }
    let actual = fired_timers(&cluster(1), &rules);
    assert_eq!(actual.len(), 100, "{actual:?}");
    for (k, (time, name)) in actual.iter().enumerate() {
        assert_eq!(
            (*time, name.as_str()),
            (3.0 * (f64::from(u32::try_from(k).expect("the index fits in a u32")) + 1.0), NAMES[k])
        );
    }
}

#[test]
fn simultaneous_timers_fire_in_the_order_they_were_set() {
    let rules = [(0, On::Boot, vec![timer("c", 10), timer("a", 10), timer("b", 10)])];
    assert_timers(&fired_timers(&cluster(1), &rules), &[(10.0, "c"), (10.0, "a"), (10.0, "b")]);
}

#[test]
fn timers_follow_local_clock_drift() {
    let mut env = cluster(1);
    let rules = [(0, On::Boot, vec![timer("a", 100)])];
    for (drift_ppm, expected) in
        [(0, 100_000_000_u64), (250_000, 80_000_000), (-200_000, 125_000_000), (70, 99_993_001)]
    {
        env.clocks = vec![ClockSettings { offset: -5, drift_ppm }];
        let (_, trace) = run_rules(&env, &rules);
        assert_eq!(trace.timers(0), [(expected, "a".to_owned())], "drift {drift_ppm}");
        let (_, note) = trace.notes(0).last().expect("a note");
        assert!(note.starts_with("timer a @1000000"), "must not fire early by the local clock: {note}");
    }
}

/// Returns the monotonic and wall-clock times of the last note that starts with `name`.
fn clocks_at(trace: &Trace, name: &str) -> (u64, i64) {
    let (_, note) = trace.notes(0).filter(|(_, note)| note.starts_with(name)).last().expect("a note");
    let (_, clocks) = note.split_once('@').expect("the note has clock readings");
    let (local, wall) = clocks.split_once(" wall ").expect("both clocks");
    (local.parse().expect("a number"), wall.parse().expect("a number"))
}

#[test]
fn drift_change_reschedules_pending_timer() {
    // The timer needs 100 ms of local time, and the drift starts at 20 ms. The comments below give true time
    // in ms.
    let mut env = cluster(1);
    let rules = [(0, On::Boot, vec![timer("a", 100)])];
    let drift = |ppm| Fault::ClockDrift { node: N1, ppm };
    for (ppm, until, expected) in [
        (1_000_000, 500, 60_000_000_u64), // 20 + 80/2
        (1_000_000, 40, 80_000_000),      // 20 + 20 (40 local) + 40
        (-500_000, 500, 180_000_000),     // 20 + 80*2
        (-500_000, 60, 120_000_000),      // 20 + 40 (20 local) + 60
        (333, 50, 99_990_010),            // 20, then 30 at 1.000333
        (-999_999, 30, 109_999_990),      // the clock almost stops for 10
    ] {
        env.faults = vec![fault(20, until, drift(ppm))];
        let (_, trace) = run_rules(&env, &rules);
        let [(actual, _)] = trace.timers(0).try_into().expect("one timer");
        assert!(actual.abs_diff(expected) <= 1, "{ppm} until {until}: {actual}, not {expected}");
        assert!(clocks_at(&trace, "timer").0 >= 100_000_000);
    }
    // The configured drift is restored when the fault ends.
    env.clocks = vec![ClockSettings { offset: 0, drift_ppm: 1_000_000 }];
    env.faults = vec![fault(20, 40, drift(0))];
    let (_, trace) = run_rules(&env, &rules);
    assert_eq!(trace.timers(0), [(60_000_000, "a".to_owned())]); // 20 (40 local) + 20 + 20 (40 local)
}

#[test]
fn latest_overlapping_drift_applies() {
    // When the later drift ends, the clock must return to the earlier drift, not to its normal rate.
    let mut env = cluster(1);
    let drift = |ppm| Fault::ClockDrift { node: N1, ppm };
    env.faults = vec![fault(0, 100, drift(1_000_000)), fault(20, 40, drift(-500_000))];
    // 20 ms at double rate (40 local), 20 ms at half rate (10 local), then 25 ms at double rate (50 local).
    let (_, trace) = run_rules(&env, &[(0, On::Boot, vec![timer("a", 100)])]);
    assert_eq!(trace.timers(0), [(65_000_000, "a".to_owned())]);
    // If the earlier drift ends first, the later one stays in effect.
    env.faults = vec![fault(0, 40, drift(1_000_000)), fault(20, 100, drift(-500_000))];
    // 20 ms at double rate (40 local), 80 ms at half rate (40 local), then 20 ms at the normal rate.
    let (_, trace) = run_rules(&env, &[(0, On::Boot, vec![timer("a", 100)])]);
    assert_eq!(trace.timers(0), [(120_000_000, "a".to_owned())]);
}

#[test]
fn frozen_clock_delays_timers() {
    let mut env = cluster(1);
    let rules = [
        (0, On::Boot, vec![timer("a", 100), timer("tick", 10)]),
        (0, On::Operator, vec![timer("now", 0), timer("soon", 5)]),
    ];
    env.faults =
        vec![fault(50, 90, Fault::ClockFreeze { node: N1 }), fault(70, 100, Fault::ClockFreeze { node: N1 })];
    env.operator = vec![OperatorAction { at: at(80), node: N1, command: OperatorCommand::Promote }];
    let (_, trace) = run_rules(&env, &rules);
    let actual: Vec<_> = trace.timers(0).into_iter().map(|(time, name)| (time / 1_000_000, name)).collect();
    // A zero-length timer fires even while the clock is frozen. The others wait until it resumes.
    let expected =
        [(10, "tick"), (80, "now"), (105, "soon"), (150, "a")].map(|(time, name)| (time, name.to_owned()));
    assert_eq!(actual, expected);
    assert_eq!(clocks_at(&trace, "operator"), (50_000_000, 50_000_000), "both clocks are frozen");
    assert_eq!(clocks_at(&trace, "timer a"), (100_000_000, 100_000_000));
}

#[test]
fn permanently_frozen_clock_fires_no_later_timers() {
    let mut env = cluster(1);
    env.faults = vec![permanent(50, Fault::ClockFreeze { node: N1 })];
    let rules = [(0, On::Boot, vec![timer("a", 50), timer("b", 51)])];
    assert_timers(&fired_timers(&env, &rules), &[(50.0, "a")]);
}

#[test]
fn wall_clock_steps_do_not_affect_timers() {
    let mut env = cluster(1);
    env.clocks = vec![ClockSettings { offset: 7, drift_ppm: 0 }];
    let step = |by| Fault::ClockStep { node: N1, by };
    env.faults = vec![permanent(10, step(-3_000_000_000)), permanent(20, step(1_000_000))];
    let (_, trace) = run_rules(&env, &[(0, On::Boot, vec![timer("a", 30), timer("early", 15)])]);
    assert_eq!(trace.timers(0).len(), 2);
    assert_eq!(clocks_at(&trace, "timer early"), (15_000_000, 15_000_007 - 3_000_000_000));
    assert_eq!(clocks_at(&trace, "timer a"), (30_000_000, 31_000_007 - 3_000_000_000));
}

#[test]
fn clock_step_in_a_lasting_fault_happens_once() {
    let mut env = cluster(1);
    let parts = [Fault::ClockStep { node: N1, by: 1_000_000 }, Fault::LyingSync { node: N1 }];
    env.faults = vec![fault(10, 20, Fault::together(parts))];
    let (_, trace) = run_rules(&env, &[(0, On::Boot, vec![timer("a", 30)])]);
    assert_eq!(clocks_at(&trace, "timer a"), (30_000_000, 31_000_000));
}

#[test]
fn clocks_are_per_node() {
    let mut env = cluster(2);
    env.clocks = vec![ClockSettings { offset: 0, drift_ppm: 500_000 }];
    let rules = [(0, On::Boot, vec![timer("a", 30)]), (1, On::Boot, vec![timer("a", 30)])];
    let (_, trace) = run_rules(&env, &rules);
    assert_eq!(trace.timers(0), [(20_000_000, "a".to_owned())]);
    assert_eq!(trace.timers(1), [(30_000_000, "a".to_owned())]);
}

#[test]
fn monotonic_clock_never_decreases() {
    let mut env = cluster(1);
    let node = N1;
    let kinds = [
        Fault::ClockDrift { node, ppm: -900_000 },
        Fault::ClockFreeze { node },
        Fault::ClockDrift { node, ppm: 3_000_000 },
        Fault::ClockStep { node, by: -1_000_000_000_000 },
        Fault::ClockDrift { node, ppm: -5_000_000 },
    ];
    env.faults = (0..60_u64)
        .map(|k| ScheduledFault {
            at: VirtualTime(k * 15_000_007),
            until: Some(VirtualTime(k * 15_000_007 + 1 + (k * 7_919_777) % 40_000_000)),
            fault: kinds[usize::try_from(k % 5).expect("the index fits in a usize")].clone(),
            label: String::new(),
        })
        .collect();
    let rules = [
        (0, On::Boot, vec![Do::Timer("t", VirtualDuration::micros(1_300))]),
        (0, On::Timer("t"), vec![Do::Timer("t", VirtualDuration::micros(1_300))]),
    ];
    let (run, trace) = run_rules(&env, &rules);
    assert!(run.statistics.timers > 100);
    let local: Vec<u64> = trace
        .notes(0)
        .map(|(_, note)| {
            let (_, clocks) = note.split_once('@').expect("the note has clock readings");
            clocks.split(' ').next().expect("a monotonic clock reading").parse().expect("a number")
        })
        .collect();
    assert!(local.windows(2).all(|pair| pair[1] >= pair[0] + 1_300_000 || pair[0] == 0), "{local:?}");
}

#[test]
fn restart_randomizes_only_the_monotonic_clock() {
    let crash = Fault::Crash { node: N1, tail: anachron_sim::UnsyncedTail::Lose, wipe: false };
    let clock_at_restart = |seed| {
        let env = Environment { seed, faults: vec![fault(100, 200, crash.clone())], ..cluster(1) };
        let (_, trace) = run_rules(&env, &[(0, On::Boot, vec![timer("a", 30)])]);
        assert_eq!(trace.timers(0), [(30_000_000, "a".to_owned()), (230_000_000, "a".to_owned())]);
        let (_, first) = trace.notes(0).next().expect("a first boot");
        assert!(first.ends_with("@0 wall 0"), "clocks start at zero: {first}");
        let (local, wall) = clocks_at(&trace, "boot");
        assert_eq!(wall, 200_000_000);
        assert_eq!(clocks_at(&trace, "timer a"), (local + 30_000_000, 230_000_000));
        local
    };
    let (behind, ahead): (Vec<u64>, Vec<u64>) =
        (0..60).map(clock_at_restart).partition(|&local| local < 100_000_000);
    assert!(behind.len() > 15 && ahead.len() > 15, "{behind:?} {ahead:?}");
}
