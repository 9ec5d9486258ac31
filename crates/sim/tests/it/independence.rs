//! Random streams are independent: changing one part of an environment affects only the events that depend on
//! it.

use anachron_sim::{Distribution, Environment, Fault, Link, ScheduledFault, UnsyncedTail};
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::NodeId;

use crate::common::broadcaster::{Traffic, broadcast};
use crate::common::scripted::{Do, On, run_rules};
use crate::common::trace::{MessageRecord, Trace};
use crate::common::{c, client, cluster, disk, fault, ms, n, ratio, script, uniform, write};

/// Returns four nodes on an unreliable network, with five link faults that each affect some messages.
fn faulty_cluster() -> Environment {
    let mut env = Environment { duration: ms(400), ..cluster(4) };
    env.network = Link {
        drop: ratio(1, 20),
        duplicate: ratio(1, 20),
        reorder: ratio(1, 10),
        fifo: false,
        latency: Distribution::LogNormal { median: ms(3), sigma: 0.8 },
    };
    env.faults = vec![
        fault(20, 60, Fault::Slow { from: vec![n(3)], to: vec![n(0)], extra: uniform(1, 9) }),
        fault(100, 160, Fault::Cut { from: vec![n(0)], to: vec![n(1)] }),
        fault(120, 140, Fault::Lossy { from: vec![n(2)], to: vec![n(1), n(3)], drop: ratio(1, 2) }),
        fault(150, 200, Fault::Duplicating { from: vec![n(1)], to: vec![n(2)], duplicate: ratio(1, 2) }),
        fault(150, 200, Fault::Reordering { from: vec![n(1)], to: vec![n(2)], reorder: ratio(1, 2) }),
    ];
    env
}

fn link(trace: &Trace, from: Endpoint, to: Endpoint) -> Vec<MessageRecord> {
    trace.link(from, to).cloned().collect()
}

#[test]
fn removing_a_fault_affects_only_its_links_after_its_start() {
    let env = faulty_cluster();
    let (_, before) = broadcast(&env, &Traffic { count: 300, ..Traffic::default() });
    let affected = [vec![(3, 0)], vec![(0, 1)], vec![(2, 1), (2, 3)], vec![(1, 2)], vec![(1, 2)]];
    for (index, affected) in affected.iter().enumerate() {
        let mut without = env.clone();
        let removed = without.faults.remove(index);
        let (_, after) = broadcast(&without, &Traffic { count: 300, ..Traffic::default() });
        for from in 0..4 {
            for to in (0..4).filter(|&to| to != from) {
                let (old, new) = (link(&before, n(from), n(to)), link(&after, n(from), n(to)));
                if !affected.contains(&(from, to)) {
                    assert_eq!(old, new, "fault {index}, link {from} to {to}");
                    continue;
                }
                assert!(old != new, "fault {index} has no effect");
                let earlier = |messages: Vec<MessageRecord>| {
                    let ends_before_fault =
                        |message: &MessageRecord| message.end.is_some_and(|(end, _)| end < removed.at);
                    messages.into_iter().filter(ends_before_fault).collect::<Vec<_>>()
                };
                assert_eq!(earlier(old), earlier(new), "fault {index}, link {from} to {to}");
            }
        }
    }
}

#[test]
fn message_loss_does_not_change_latencies() {
    // Every message has the same latency with and without losses.
    let lossless = Environment {
        network: Link { drop: ratio(0, 1), ..faulty_cluster().network },
        faults: vec![],
        ..faulty_cluster()
    };
    let lossy =
        Environment { network: Link { drop: ratio(1, 2), ..lossless.network.clone() }, ..lossless.clone() };
    let (_, lossless) = broadcast(&lossless, &Traffic::default());
    let (_, lossy) = broadcast(&lossy, &Traffic::default());
    let ends = |trace: &Trace| {
        link(trace, n(0), n(1))
            .iter()
            .map(|message| message.end.expect("delivered or lost").0)
            .collect::<Vec<_>>()
    };
    assert_eq!(ends(&lossless), ends(&lossy));
}

#[test]
fn adding_clients_faults_or_nodes_does_not_affect_other_links() {
    let env = Environment { faults: vec![], ..faulty_cluster() };
    let (_, baseline) = broadcast(&env, &Traffic::default());
    let mut extended = env.clone();
    extended.clients = vec![client("a", script(&[(10, write(1)), (20, write(2))]))];
    extended.link_overrides =
        vec![anachron_sim::LinkOverride { from: n(3), to: n(2), link: Link::reliable(uniform(1, 2)) }];
    extended.faults = vec![fault(50, 60, Fault::Pause { node: NodeId(3) })];
    let (_, extended) = broadcast(&extended, &Traffic::default());
    for (from, to) in [(0, 1), (1, 0), (0, 2), (2, 0), (1, 2), (2, 1)] {
        assert_eq!(link(&baseline, n(from), n(to)), link(&extended, n(from), n(to)));
    }
    assert_ne!(link(&baseline, n(3), n(2)), link(&extended, n(3), n(2)));
    // A link's random stream depends only on its endpoints, so a fifth node does not change the existing
    // links.
    let larger = Environment { nodes: 5, ..env };
    let (_, larger) = broadcast(&larger, &Traffic::default());
    for (from, to) in [(0, 1), (3, 2)] {
        let times = |trace: &Trace| {
            link(trace, n(from), n(to)).iter().map(|message| (message.sent, message.end)).collect::<Vec<_>>()
        };
        assert_eq!(times(&baseline), times(&larger));
    }
}

#[test]
fn client_links_do_not_depend_on_other_clients() {
    let mut env = cluster(2);
    env.client_network = Link { drop: ratio(1, 4), ..Link::reliable(uniform(1, 5)) };
    let operations: Vec<_> = (0..20_u64).map(|k| (k * 30, write(k.cast_signed()))).collect();
    env.clients = vec![client("a", script(&operations))];
    let rules = [(0, On::EveryRequest, vec![Do::ReplyToLast(anachron_node::Answer::Unknown)])];
    let (_, alone) = run_rules(&env, &rules);
    env.clients.push(client("b", script(&operations)));
    let (_, together) = run_rules(&env, &rules);
    assert_eq!(link(&alone, c(0), n(0)), link(&together, c(0), n(0)));
    assert_eq!(link(&alone, n(0), c(0)), link(&together, n(0), c(0)));
}

#[test]
fn records_lost_in_crash_do_not_depend_on_other_faults() {
    // The sample must not depend on the crash's index in the schedule, which changes when an earlier fault is
    // removed.
    let crash = |from, until| {
        fault(from, until, Fault::Crash { node: NodeId(0), tail: UnsyncedTail::Prefix, wipe: false })
    };
    let slow = fault(1, 2, Fault::Slow { from: vec![n(1)], to: vec![n(0)], extra: uniform(1, 2) });
    let mut rules = vec![(0, On::Boot, vec![Do::Sync])];
    rules[0].2.extend((0..40).map(Do::Append));
    let lost_in_crashes = |seed, faults: Vec<ScheduledFault>| {
        let env = Environment { seed, faults, disks: vec![disk(1)], ..cluster(2) };
        let (_, trace) = run_rules(&env, &rules);
        let crashed = trace.events.iter().filter_map(|event| match event.what {
            EventKind::Crashed { lost_records, .. } => Some((event.time, lost_records)),
            _ => None,
        });
        crashed.collect::<Vec<_>>()
    };
    let mut seeds_with_different_losses = 0;
    for seed in 0..20 {
        let baseline = lost_in_crashes(seed, vec![slow.clone(), crash(100, 110), crash(200, 210)]);
        assert_eq!(lost_in_crashes(seed, vec![crash(100, 110), crash(200, 210)]), baseline);
        assert_eq!(lost_in_crashes(seed, vec![slow.clone(), crash(100, 110)]), baseline[..1]);
        seeds_with_different_losses +=
            usize::from(baseline[0].1 != lost_in_crashes(seed + 1, vec![crash(100, 110)])[0].1);
    }
    assert!(seeds_with_different_losses > 10, "the losses depend on the seed");
}
