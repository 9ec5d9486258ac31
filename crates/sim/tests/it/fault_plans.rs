//! Generated fault schedules are valid for every cluster size and match their plan.

use std::collections::BTreeSet;

use anachron_sim::plan::{FaultKind, FaultPlan, RandomEntry, RecurringFault, Scope, Topology};
use anachron_sim::{ClientPlan, Control, Fault, ScheduledFault, UnsyncedTail, simulate};
use anachron_trace::{Endpoint, Recorder};
use anachron_vocabulary::{NodeId, Ratio, VirtualDuration, VirtualTime};

use crate::common::broadcaster::{Broadcaster, Traffic};
use crate::common::trace::Trace;
use crate::common::{
    at, client, cluster, constant, draw_faults, ms, ratio, recurring, script, uniform, write,
};

fn non_client_kinds() -> Vec<FaultKind> {
    vec![
        FaultKind::Split,
        FaultKind::Isolate,
        FaultKind::OneWay,
        FaultKind::Flapping(ms(7), ratio(1, 2)),
        FaultKind::Bridge,
        FaultKind::Slow(uniform(1, 20)),
        FaultKind::Lossy(ratio(1, 2)),
        FaultKind::Duplicating(ratio(1, 2)),
        FaultKind::Reordering(ratio(1, 2)),
        FaultKind::Crash(None),
        FaultKind::Pause,
        FaultKind::ClockStep(ms(500)),
        FaultKind::ClockDrift(400_000),
        FaultKind::ClockFreeze,
        FaultKind::SlowDisk(constant(5)),
        FaultKind::LyingSync,
        FaultKind::CrashWriting(None),
        FaultKind::CrashSyncing(None),
        FaultKind::CrashAll(None),
        FaultKind::DiskFull,
        FaultKind::FailingWrite,
        FaultKind::Rot,
        FaultKind::Deaf,
        FaultKind::DelayedDuplicates(ratio(1, 2)),
        FaultKind::Crash(Some(UnsyncedTail::Any)),
        FaultKind::Narrow(10_000),
        FaultKind::Busy(constant(2)),
        FaultKind::Kill,
    ]
}

fn with_scope(kind: FaultKind, scope: Scope) -> RandomEntry {
    RandomEntry::Recurring(RecurringFault { scope, ..RecurringFault::new(kind, ms(200), ms(60)) })
}

/// Returns a plan with every kind that needs no client, and with faults on the leader.
fn full_plan() -> FaultPlan {
    let mut plan = plan(non_client_kinds());
    plan.entries
        .extend([FaultKind::Isolate, FaultKind::Crash(None)].map(|kind| with_scope(kind, Scope::Leader)));
    plan
}

fn plan(kinds: Vec<FaultKind>) -> FaultPlan {
    let planned = |kind| recurring(kind, ms(200), ms(60));
    FaultPlan {
        entries: kinds.into_iter().map(planned).collect(),
        from: at(100),
        until: at(900),
        max_down: Some(1),
        max_crashed: u16::MAX,
    }
}

fn node_set(group: &[Endpoint]) -> BTreeSet<u16> {
    let node = |endpoint: &Endpoint| match endpoint {
        Endpoint::Node(NodeId(node)) => *node,
        Endpoint::Client(client) => panic!("a generated fault names {client}"),
    };
    group.iter().map(node).collect()
}

fn sample_faults(kind: &FaultKind, nodes: u16) -> Vec<ScheduledFault> {
    (0..200).flat_map(|seed| draw_faults(&plan(vec![kind.clone()]), seed, nodes)).collect()
}

#[test]
fn partitions_have_expected_shape() {
    // Both sides must be non-empty, even for a bridge in a three-node cluster, or the fault would have no
    // effect.
    for nodes in 3..=7 {
        for (kind, bridge_nodes) in [(FaultKind::Split, 0), (FaultKind::Isolate, 0), (FaultKind::Bridge, 1)] {
            let mut shapes = BTreeSet::new();
            for scheduled in sample_faults(&kind, nodes) {
                let Fault::Partition { groups } = &scheduled.fault else { panic!("{scheduled:?}") };
                let [left, right] = [node_set(&groups[0]), node_set(&groups[1])];
                assert_eq!(groups.len(), 2);
                assert!(!left.is_empty() && !right.is_empty() && left.is_disjoint(&right), "{scheduled:?}");
                assert_eq!(left.len() + right.len() + bridge_nodes, usize::from(nodes));
                if kind == FaultKind::Isolate {
                    assert_eq!(left.len(), 1);
                }
                shapes.insert((left, right));
            }
            assert!(shapes.len() >= usize::from(nodes), "{kind:?} of {nodes}: {shapes:?}");
        }
        let links: BTreeSet<_> = sample_faults(&FaultKind::OneWay, nodes)
            .into_iter()
            .map(|scheduled| match scheduled.fault {
                Fault::Cut { from, to } => (node_set(&from), node_set(&to)),
                other => panic!("{other:?}"),
            })
            .collect();
        assert_eq!(
            links.len(),
            usize::from(nodes) * usize::from(nodes - 1),
            "every directed link is sampled"
        );
        assert!(links.iter().all(|(from, to)| from != to));
    }
}

#[test]
fn power_failure_crashes_all_nodes_with_distinct_tails() {
    let plan = FaultPlan { max_down: Some(4), ..plan(vec![FaultKind::CrashAll(None)]) };
    let failures: Vec<ScheduledFault> = (0..50).flat_map(|seed| draw_faults(&plan, seed, 4)).collect();
    assert!(failures.len() > 50);
    for failure in failures {
        assert_eq!(failure.fault.nodes().len(), 4);
        let parts = failure.fault.parts().iter();
        let tails: Vec<_> = parts
            .map(|part| if let Fault::Crash { tail, .. } = part { *tail } else { panic!("{part:?}") })
            .collect();
        assert!((1..4).all(|node| !tails[..node].contains(&tails[node])), "{tails:?}");
    }
}

#[test]
fn clock_steps_and_drifts_stay_within_bounds() {
    let steps: Vec<_> = sample_faults(&FaultKind::ClockStep(ms(500)), 3)
        .into_iter()
        .map(|scheduled| match scheduled.fault {
            Fault::ClockStep { by, .. } => by,
            other => panic!("{other:?}"),
        })
        .collect();
    assert!(steps.iter().all(|by| by.abs() <= 500_000_000));
    assert!(steps.iter().any(|by| *by > 400_000_000) && steps.iter().any(|by| *by < -400_000_000));
    let drifts: Vec<_> = sample_faults(&FaultKind::ClockDrift(100), 3)
        .into_iter()
        .map(|scheduled| match scheduled.fault {
            Fault::ClockDrift { ppm, .. } => ppm,
            other => panic!("{other:?}"),
        })
        .collect();
    assert!(drifts.iter().all(|ppm| ppm.abs() <= 100));
    assert!(drifts.iter().any(|ppm| *ppm > 80) && drifts.iter().any(|ppm| *ppm < -80));
}

#[test]
fn client_faults_require_clients() {
    let kinds = [
        FaultKind::Split,
        FaultKind::OneWay,
        FaultKind::Isolate,
        FaultKind::Slow(uniform(1, 20)),
        FaultKind::Flapping(ms(7), ratio(1, 2)),
        FaultKind::Lossy(ratio(1, 2)),
        FaultKind::Reordering(ratio(1, 2)),
        FaultKind::Narrow(10_000),
        FaultKind::ClientCrash,
        FaultKind::SessionExpiry,
    ];
    for kind in kinds {
        let mut plan = plan(vec![FaultKind::Lossy(Ratio::ONE)]);
        plan.entries.push(with_scope(kind.clone(), Scope::Clients));
        let name = |endpoint: Endpoint| endpoint.to_string();
        let without_clients = draw_faults(&plan, 3, 4);
        assert!(without_clients.iter().all(|fault| matches!(fault.fault, Fault::Lossy { .. })));
        let mut targets = BTreeSet::new();
        for seed in 0..60 {
            let processes = ClientPlan::group_by_process(&clients(3));
            let topology = Topology { nodes: 4, clients: &processes, regions: Vec::new(), name: &name };
            let faults = plan.generate(seed, &topology).faults;
            let env = anachron_sim::Environment { clients: clients(3), seed, faults, ..cluster(4) };
            assert_eq!(env.validate(), Ok(()));
            let is_client = |endpoint: &Endpoint| matches!(endpoint, Endpoint::Client(_));
            targets.extend(env.faults.iter().flat_map(|fault| fault.fault.endpoints()).filter(is_client));
        }
        assert_eq!(targets.len(), 3, "{kind:?} targets every client");
    }
}

fn clients(count: usize) -> Vec<anachron_sim::ClientPlan> {
    (0..count).map(|number| client(&format!("c{number}"), script(&[(1, write(1))]))).collect()
}

#[test]
fn leader_crashes_respect_max_crashed() {
    let crash = with_scope(FaultKind::Crash(None), Scope::Leader);
    for (max_crashed, entries) in
        [(0, vec![crash.clone()]), (2, vec![with_scope(FaultKind::Crash(None), Scope::Any), crash])]
    {
        let plan = FaultPlan { entries, max_crashed, ..full_plan() };
        for seed in 0..30 {
            let schedule = draw_faults(&plan, seed, 5);
            let nodes: BTreeSet<_> = schedule.iter().flat_map(|fault| fault.fault.nodes()).collect();
            assert_eq!(nodes.len(), usize::from(max_crashed), "seed {seed}: {schedule:?}");
        }
    }
}

mod slow {
    use super::*;

    #[test]
    fn every_kind_is_valid_for_every_cluster_size() {
        for nodes in 1..=7 {
            for entry in full_plan().entries {
                let mut fault_count = 0;
                for seed in 0..15 {
                    let mut env = cluster(nodes);
                    env.seed = seed;
                    env.faults =
                        draw_faults(&FaultPlan { entries: vec![entry.clone()], ..full_plan() }, seed, nodes);
                    fault_count += env.faults.len();
                    if seed >= test_support::cases(3, 15) {
                        continue;
                    }
                    let mut recorder = Recorder::default();
                    let run =
                        simulate::<Broadcaster>(&env, &Traffic::default(), &mut recorder, Control::default());
                    Trace::new(recorder.events);
                    assert!(!run.step_limit_reached);
                }
                assert!(fault_count > 15, "{entry:?} for {nodes} nodes: {fault_count} faults");
            }
        }
    }

    #[test]
    fn all_kinds_can_be_combined() {
        for seed in 0..100 {
            let mut env = cluster(5);
            env.seed = seed;
            env.faults = draw_faults(&full_plan(), seed, 5);
            let mut recorder = Recorder::default();
            let run = simulate::<Broadcaster>(&env, &Traffic::default(), &mut recorder, Control::default());
            let trace = Trace::new(recorder.events);
            let in_flight = trace.messages.iter().filter(|message| message.end.is_none()).count() as u64;
            assert_eq!(run.statistics.sent, run.statistics.delivered + run.statistics.lost() + in_flight);
        }
    }

    #[test]
    fn generation_terminates_with_extreme_parameters() {
        let extreme = |mean_interval, mean_duration, until| FaultPlan {
            entries: non_client_kinds()
                .into_iter()
                .map(|kind| recurring(kind, mean_interval, mean_duration))
                .collect(),
            from: VirtualTime::ZERO,
            until,
            max_down: Some(9),
            max_crashed: u16::MAX,
        };
        let never = VirtualDuration(u64::MAX);
        assert!(draw_faults(&extreme(never, never, at(1_000)), 1, 3).is_empty());
        assert!(draw_faults(&extreme(ms(1), ms(1), VirtualTime::ZERO), 1, 3).is_empty());
        let frequent =
            draw_faults(&extreme(VirtualDuration::ZERO, VirtualDuration::ZERO, VirtualTime(1_000)), 1, 3);
        assert!(frequent.len() > 1_000);
        let long = draw_faults(&extreme(ms(100), ms(100), VirtualTime::MAX), 1, 3);
        assert!(long.len() <= 100_000 && !long.is_empty());
        let mut endless = extreme(VirtualDuration::ZERO, never, at(1_000));
        endless.entries = vec![recurring(FaultKind::Lossy(Ratio::ONE), VirtualDuration::ZERO, never)];
        let [only] = draw_faults(&endless, 1, 1).try_into().expect("one fault that never ends by itself");
        assert_eq!(only.until, Some(at(1_000)));
    }
}
