//! Tests of generated schedules.

use super::*;
use crate::{Fault, ScheduledFault};

fn plan(kinds: Vec<FaultKind>) -> FaultPlan {
    let entry = |kind| {
        RandomEntry::Recurring(RecurringFault::new(
            kind,
            VirtualDuration::millis(50),
            VirtualDuration::millis(100),
        ))
    };
    FaultPlan {
        entries: kinds.into_iter().map(entry).collect(),
        from: VirtualTime(1_000_000_000),
        until: VirtualTime(9_000_000_000),
        max_down: Some(2),
        max_crashed: u16::MAX,
    }
}

fn generate(plan: &FaultPlan, seed: u64, nodes: u16) -> Vec<ScheduledFault> {
    let topology = Topology { nodes, clients: &[], regions: Vec::new(), name: &|node| node.to_string() };
    plan.generate(seed, &topology).faults
}

#[test]
fn schedule_is_deterministic_and_within_bounds() {
    let plan = plan(vec![FaultKind::Split, FaultKind::Crash(None), FaultKind::Pause]);
    let schedule = generate(&plan, 11, 5);
    assert_eq!(schedule, generate(&plan, 11, 5));
    assert_ne!(schedule, generate(&plan, 12, 5));
    assert!(schedule.len() > 50);
    for fault in &schedule {
        assert!(
            fault.at > plan.from && fault.until.is_some_and(|until| fault.at < until && until <= plan.until)
        );
    }
}

#[test]
fn clock_skew_is_uniform_and_leaves_other_faults_unchanged() {
    let without = plan(vec![FaultKind::Split]);
    let mut with = without.clone();
    with.entries.push(RandomEntry::ClockSkew(VirtualDuration::millis(10)));
    let mut quarters = [0; 4];
    for seed in 0..200 {
        let schedule = generate(&with, seed, 5);
        assert_eq!(schedule[5..], generate(&without, seed, 5));
        for (index, scheduled) in (0..).zip(&schedule[..5]) {
            let Fault::ClockStep { node, by } = scheduled.fault else { panic!("{scheduled:?}") };
            assert_eq!((node, scheduled.at), (NodeId(index), VirtualTime::ZERO));
            quarters[usize::try_from((by + 10_000_000) / 5_000_001).expect("at least -10 ms")] += 1;
        }
    }
    assert!(quarters.iter().all(|count| (200..300).contains(count)), "{quarters:?}");
}

#[test]
fn respects_max_down() {
    let plan = plan(vec![FaultKind::Crash(None), FaultKind::Pause, FaultKind::Pause, FaultKind::Pause]);
    let mut max_down = 0;
    for seed in 0..50 {
        let schedule = generate(&plan, seed, 5);
        for fault in &schedule {
            let overlaps = |other: &&ScheduledFault| other.at <= fault.at && other.until > Some(fault.at);
            max_down = max_down.max(schedule.iter().filter(overlaps).count());
        }
    }
    assert_eq!(max_down, 2);
}

#[test]
fn respects_max_crashed() {
    let kinds = vec![FaultKind::Crash(None), FaultKind::CrashWriting(None)];
    let plan = FaultPlan { max_crashed: 2, ..plan(kinds) };
    for seed in 0..50 {
        let schedule = generate(&plan, seed, 5);
        let crashed: std::collections::BTreeSet<_> =
            schedule.iter().flat_map(|fault| fault.fault.nodes()).collect();
        assert_eq!(crashed.len(), 2, "seed {seed}");
        assert!(schedule.len() > 10, "the same two nodes should crash repeatedly");
    }
}

#[test]
fn omits_kinds_and_families() {
    let kinds = [FaultKind::Isolate, FaultKind::OneWay, FaultKind::Pause, FaultKind::ClockFreeze];
    let always = plan(kinds.to_vec());
    let mut sometimes = always.clone();
    for entry in &mut sometimes.entries {
        let RandomEntry::Recurring(fault) = entry else { unreachable!("the plan has only recurring faults") };
        fault.omit = Ratio::new(1, 3).ok();
    }
    let (mut with_links, mut without_links, mut complete) = (0, 0, 0);
    for seed in 0..300 {
        let (full, partial) = (generate(&always, seed, 3), generate(&sometimes, seed, 3));
        assert!(partial.iter().all(|fault| full.contains(fault)), "the remaining faults must be unchanged");
        let is_link =
            |fault: &&ScheduledFault| matches!(fault.fault, Fault::Partition { .. } | Fault::Cut { .. });
        *(if partial.iter().any(|fault| is_link(&fault)) { &mut with_links } else { &mut without_links }) +=
            1;
        complete += usize::from(partial.len() == full.len());
    }
    // Both link faults are omitted with probability 1/3 + 2/3 * 1/9. Nothing is omitted with probability
    // (2/3)^7.
    assert!((90..150).contains(&without_links) && with_links + without_links == 300, "{without_links}");
    assert!((5..35).contains(&complete), "{complete}");
}

#[test]
fn omitting_one_kind_does_not_affect_others() {
    let both = generate(&plan(vec![FaultKind::Isolate, FaultKind::Lossy(Ratio::ONE)]), 3, 3);
    let first = generate(&plan(vec![FaultKind::Isolate]), 3, 3);
    let partitions: Vec<_> =
        both.into_iter().filter(|fault| matches!(fault.fault, Fault::Partition { .. })).collect();
    assert_eq!(partitions, first);
}
