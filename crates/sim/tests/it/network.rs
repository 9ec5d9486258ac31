//! Network links: latency, ordering and link faults.

use std::collections::BTreeSet;

use anachron_sim::{Distribution, Environment, Fault, Link, LinkOverride};
use anachron_trace::{Endpoint, Loss};
use anachron_vocabulary::{Operation, VirtualDuration};

use crate::common::broadcaster::{Traffic, broadcast};
use crate::common::scripted::{Do, On, run_rules};
use crate::common::{at, c, client, cluster, constant, fault, ms, n, permanent, ratio, script, uniform};

/// Returns the directed links that lose messages under `faults`, and asserts that they do so exactly while
/// the faults are active.
///
/// The faults last from 50 to 150 ms. Nodes broadcast from 1 to 200 ms over 1 ms links.
fn failed_links(nodes: u16, faults: Vec<Fault>) -> BTreeSet<(u16, u16)> {
    let mut env = Environment { duration: ms(300), ..cluster(nodes) };
    env.faults = faults.into_iter().map(|injected| fault(50, 150, injected)).collect();
    let (run, trace) = broadcast(&env, &Traffic { count: 200, ..Traffic::default() });
    let mut failed = BTreeSet::new();
    for from in 0..nodes {
        for to in (0..nodes).filter(|&to| to != from) {
            let messages: Vec<_> = trace.link(n(from), n(to)).collect();
            assert_eq!(messages.len(), 200);
            let lost: Vec<_> = messages.iter().filter(|message| message.arrival().is_none()).collect();
            if lost.is_empty() {
                continue;
            }
            failed.insert((from, to));
            for message in messages {
                // Loss is decided on arrival: a message sent at 49 ms arrives at 50 ms and is lost, but one
                // sent at 149 ms is delivered.
                let during_fault = (at(49)..at(149)).contains(&message.sent);
                assert_eq!(message.loss(), during_fault.then_some(Loss::Cut), "{message:?}");
                assert_eq!(message.end.map(|(end, _)| end), Some(message.sent + ms(1)), "{message:?}");
            }
        }
    }
    assert_eq!(run.statistics.cut, 100 * failed.len() as u64);
    failed
}

fn both_ways(pairs: &[(u16, u16)]) -> BTreeSet<(u16, u16)> {
    pairs.iter().flat_map(|&(a, b)| [(a, b), (b, a)]).collect()
}

fn group(nodes: &[u16]) -> Vec<Endpoint> {
    nodes.iter().map(|&node| n(node)).collect()
}

#[test]
fn partition_blocks_only_links_between_groups() {
    let split = Fault::Partition { groups: vec![group(&[0, 1]), group(&[2, 3, 4])] };
    assert_eq!(failed_links(5, vec![split]), both_ways(&[(0, 2), (0, 3), (0, 4), (1, 2), (1, 3), (1, 4)]));
    let three_way = Fault::Partition { groups: vec![group(&[0]), group(&[1]), group(&[2])] };
    assert_eq!(failed_links(3, vec![three_way]), both_ways(&[(0, 1), (0, 2), (1, 2)]));
}

#[test]
fn isolated_node_cannot_send_or_receive() {
    let isolate = Fault::Partition { groups: vec![group(&[2]), group(&[0, 1, 3])] };
    assert_eq!(failed_links(4, vec![isolate]), both_ways(&[(2, 0), (2, 1), (2, 3)]));
}

#[test]
fn a_node_in_no_group_is_a_bridge() {
    let bridge = Fault::Partition { groups: vec![group(&[1, 2]), group(&[3, 4])] };
    assert_eq!(failed_links(5, vec![bridge]), both_ways(&[(1, 3), (1, 4), (2, 3), (2, 4)]));
}

#[test]
fn one_way_faults_can_form_a_ring() {
    // Each of five nodes can reach only its neighbours (Jepsen's majorities-ring).
    let cuts = (0..5).map(|node| {
        let far = [(node + 2) % 5, (node + 3) % 5];
        Fault::Cut { from: group(&[node]), to: group(&far) }
    });
    let failed = failed_links(5, cuts.collect());
    assert_eq!(failed, both_ways(&[(0, 2), (0, 3), (1, 3), (1, 4), (2, 4)]));
}

#[test]
fn one_way_fault_leaves_reverse_link_up() {
    let cut = Fault::Cut { from: group(&[0]), to: group(&[1]) };
    assert_eq!(failed_links(3, vec![cut]), BTreeSet::from([(0, 1)]));
    // A fault from a set to itself blocks every link within the set.
    let within_set = Fault::Cut { from: group(&[0, 1]), to: group(&[0, 1]) };
    assert_eq!(failed_links(3, vec![within_set]), both_ways(&[(0, 1)]));
}

#[test]
fn overlapping_partitions_heal_independently() {
    let mut env = Environment { duration: ms(300), ..cluster(3) };
    env.faults = vec![
        fault(50, 150, Fault::Partition { groups: vec![group(&[0]), group(&[1, 2])] }),
        fault(100, 200, Fault::Partition { groups: vec![group(&[0, 2]), group(&[1])] }),
    ];
    let (_, trace) = broadcast(&env, &Traffic { count: 250, ..Traffic::default() });
    for (from, to, outage) in [(0, 1, 50..200), (0, 2, 50..150), (1, 2, 100..200)] {
        for message in trace.link(n(from), n(to)) {
            let (end, result) = message.end.expect("delivered or lost");
            assert_eq!(result.is_err(), outage.contains(&(end.0 / 1_000_000)), "{message:?}");
        }
    }
}

#[test]
fn partitions_apply_to_clients() {
    // n1 receives the request, but its response is lost. Its link to n2 is unaffected.
    let mut env = cluster(2);
    env.clients = vec![client("a", script(&[(10, Operation::Read), (60, Operation::Read)]))];
    env.faults = vec![fault(0, 50, Fault::Cut { from: vec![n(0)], to: vec![c(0)] })];
    let ok = anachron_node::Answer::Ok(anachron_vocabulary::Reply::Done);
    let (run, trace) =
        run_rules(&env, &[(0, On::EveryRequest, vec![Do::ReplyToLast(ok), Do::Multicast("m")])]);
    let losses: Vec<_> = trace.link(n(0), c(0)).map(crate::common::trace::MessageRecord::loss).collect();
    assert_eq!(losses, [Some(Loss::Cut), None]);
    assert_eq!(trace.link(n(0), n(1)).filter(|message| message.arrival().is_some()).count(), 2);
    assert_eq!(run.history.records[0].outcome, anachron_vocabulary::Outcome::Unknown);
    assert!(matches!(run.history.records[1].outcome, anachron_vocabulary::Outcome::Ok(_)));
    // If the client is isolated instead, the request itself is lost.
    env.faults = vec![fault(0, 50, Fault::Partition { groups: vec![vec![c(0)], group(&[0, 1])] })];
    let (_, trace) = run_rules(&env, &[]);
    let losses: Vec<_> = trace.link(c(0), n(0)).map(crate::common::trace::MessageRecord::loss).collect();
    assert_eq!(losses, [Some(Loss::Cut), None]);
}

#[test]
fn fault_at_time_zero_applies_to_boot_messages() {
    // Faults at time zero must start before the nodes boot.
    let mut env = cluster(2);
    let slow = Fault::Slow { from: group(&[0]), to: group(&[1]), extra: constant(30) };
    env.faults = vec![permanent(0, slow)];
    let (_, trace) = run_rules(&env, &[(0, On::Boot, vec![Do::Send(1, "hello")])]);
    assert_eq!(trace.inputs(1), ["0 boot []", "31 message hello from n1"]);
}

#[test]
fn slow_link_delays_messages_sent_during_fault() {
    let mut env = Environment { duration: ms(300), ..cluster(3) };
    let slow = Fault::Slow { from: group(&[0]), to: group(&[1]), extra: constant(40) };
    env.faults = vec![fault(50, 150, slow.clone()), fault(100, 150, slow)];
    let (_, trace) = broadcast(&env, &Traffic { count: 200, ..Traffic::default() });
    for message in &trace.messages {
        let extra = match (message.from == n(0) && message.to == n(1), message.sent.0 / 1_000_000) {
            (true, 50..100) => 40,
            (true, 100..150) => 80, // both faults
            _ => 0,
        };
        assert_eq!(message.arrival(), Some(message.sent + ms(1 + extra)), "{message:?}");
    }
}

#[test]
fn flapping_link_is_down_at_start_of_each_period() {
    let mut env = Environment { duration: ms(300), ..cluster(2) };
    let (from, to) = (group(&[0]), group(&[1]));
    env.faults = vec![fault(50, 150, Fault::Flapping { from, to, period: ms(20), down: ratio(1, 4) })];
    let (_, trace) = broadcast(&env, &Traffic { count: 200, ..Traffic::default() });
    for message in &trace.messages {
        let end = message.end.expect("delivered or lost").0.0 / 1_000_000;
        let down = message.from == n(0) && (50..150).contains(&end) && (end - 50) % 20 < 5;
        assert_eq!(message.loss(), down.then_some(Loss::Cut), "{message:?}");
    }
}

#[test]
fn link_override_applies_in_one_direction() {
    let mut env = cluster(2);
    env.clients = vec![client("a", script(&[(10, Operation::Read)]))];
    env.link_overrides = vec![
        LinkOverride { from: n(0), to: n(1), link: Link::reliable(constant(9)) },
        LinkOverride {
            from: c(0),
            to: n(0),
            link: Link { duplicate: ratio(1, 1), ..Link::reliable(constant(4)) },
        },
    ];
    let (run, trace) = run_rules(
        &env,
        &[(0, On::Boot, vec![Do::Send(1, "ping")]), (1, On::Message("ping"), vec![Do::Send(0, "pong")])],
    );
    assert_eq!(trace.inputs(0), ["0 boot []", "10 message pong from n2", "14 request 0.1"]);
    assert_eq!(run.statistics.duplicated, 0, "clients' links never duplicate");
}

/// Returns the sequence numbers that node 1 receives from node 0, in order of arrival.
fn arrivals(env: &Environment) -> Vec<u64> {
    let (_, trace) = broadcast(env, &Traffic { count: 400, ..Traffic::default() });
    let mut arrived: Vec<_> = Vec::new();
    for event in &trace.events {
        if let anachron_trace::EventKind::Delivered { message } = event.what {
            arrived.push(message);
        }
    }
    // Map node 0's message IDs to their labels, which start with the sequence number.
    let labels: Vec<_> = trace
        .events
        .iter()
        .filter_map(|event| match &event.what {
            anachron_trace::EventKind::Sent { message, from, label, .. } if *from == n(0) => {
                Some((*message, label.clone()))
            }
            _ => None,
        })
        .collect();
    let number = |id| {
        let (_, label) = labels.iter().find(|(sent, _)| *sent == id)?;
        label.split(' ').next().expect("the label starts with a sequence number").parse().ok()
    };
    arrived.into_iter().filter_map(number).collect()
}

#[test]
fn only_fifo_links_preserve_order() {
    let mut env = Environment { duration: ms(2_000), ..cluster(2) };
    env.network = Link::reliable(uniform(1, 50));
    assert!(!arrivals(&env).is_sorted(), "a non-FIFO link reorders messages");
    env.network.fifo = true;
    let fifo = arrivals(&env);
    assert_eq!(fifo.len(), 400);
    assert!(fifo.is_sorted(), "{fifo:?}");
    env.network.drop = ratio(1, 4);
    let fifo = arrivals(&env);
    assert!(fifo.is_sorted() && (250..350).contains(&fifo.len()), "{fifo:?}");
}

#[test]
fn fifo_link_reorders_only_at_configured_rate() {
    let mut env = Environment { duration: ms(2_000), ..cluster(2) };
    env.network = Link { fifo: true, reorder: ratio(1, 10), ..Link::reliable(uniform(10, 20)) };
    let order = arrivals(&env);
    // Count the messages that arrive after a higher sequence number.
    let mut latest = 0;
    let overtaken = order.iter().filter(|&&number| {
        latest = latest.max(number);
        number < latest
    });
    let overtaken = overtaken.count();
    assert!((15..70).contains(&overtaken), "{overtaken} of 400 were overtaken");
}

#[test]
fn duplicates_preserve_fifo_order() {
    // A duplicate has its own latency, but must neither overtake an earlier message nor arrive after a later
    // one.
    let mut env = Environment { duration: ms(2_000), ..cluster(2) };
    env.network = Link { fifo: true, duplicate: ratio(1, 2), ..Link::reliable(uniform(1, 50)) };
    let order = arrivals(&env);
    assert!(order.len() > 550, "{} arrivals", order.len());
    assert!(order.is_sorted(), "{order:?}");
}

#[test]
fn slow_link_delays_duplicates() {
    let mut env = Environment { duration: ms(2_000), ..cluster(2) };
    env.network = Link { duplicate: ratio(1, 1), ..Link::reliable(constant(1)) };
    env.faults = vec![permanent(0, Fault::Slow { from: group(&[0]), to: group(&[1]), extra: constant(40) })];
    let (_, trace) = broadcast(&env, &Traffic::default());
    for message in trace.link(n(0), n(1)) {
        assert_eq!(message.arrival(), Some(message.sent + ms(41)), "{message:?}");
    }
}

#[test]
fn message_to_self_bypasses_network() {
    let mut env = cluster(2);
    env.network = Link { drop: ratio(1, 1), ..Link::reliable(constant(50)) };
    let all = group(&[0, 1]);
    env.faults = vec![
        permanent(0, Fault::Cut { from: all.clone(), to: all.clone() }),
        permanent(0, Fault::Lossy { from: all.clone(), to: all, drop: ratio(1, 1) }),
    ];
    let (_, trace) = run_rules(&env, &[(0, On::Boot, vec![Do::Send(0, "self"), Do::Send(1, "other")])]);
    assert_eq!(trace.inputs(0), ["0 boot []", "0 message self from n1"]);
    assert_eq!(trace.inputs(1), ["0 boot []"]);
}

#[test]
fn each_directed_link_has_its_own_random_stream() {
    let mut env = Environment { duration: ms(500), ..cluster(3) };
    env.network = Link::reliable(Distribution::Uniform { low: VirtualDuration::ZERO, high: ms(50) });
    let (_, trace) = broadcast(&env, &Traffic::default());
    let latencies = |from, to| -> Vec<u64> {
        trace
            .link(n(from), n(to))
            .map(|message| message.arrival().map_or(0, |end| end.since(message.sent).0))
            .collect()
    };
    let mut all = BTreeSet::new();
    for from in 0..3 {
        for to in (0..3).filter(|&to| to != from) {
            assert!(all.insert(latencies(from, to)), "two links with the same latencies");
        }
    }
}

#[test]
fn delayed_duplicates_arrive_together_when_the_fault_ends() {
    let mut env = Environment { duration: ms(400), ..cluster(2) };
    let duplicate = ratio(1, 2);
    env.faults =
        vec![fault(50, 300, Fault::DelayedDuplicates { from: group(&[0]), to: group(&[1]), duplicate })];
    let (run, trace) = broadcast(&env, &Traffic { count: 200, ..Traffic::default() });
    let copies: Vec<_> =
        trace.link(n(0), n(1)).filter(|message| message.label.contains("duplicate")).collect();
    assert!((50..100).contains(&copies.len()), "{} of 150", copies.len());
    assert_eq!(run.statistics.duplicated, copies.len() as u64);
    assert!(copies.iter().all(|copy| copy.arrival() == Some(at(300)) && copy.sent >= at(50)), "{copies:?}");
    assert!(trace.link(n(1), n(0)).all(|message| !message.label.contains("duplicate")));
}

#[test]
fn bandwidth_limit_queues_messages_by_size() {
    let throttle = |from: u16, to: u16| {
        fault(0, 100, Fault::Narrow { from: group(&[from]), to: group(&[to]), bytes_per_second: 1_000 })
    };
    let rules =
        [(0, On::Boot, vec![Do::Send(1, "nine byte"), Do::Send(1, "four"), Do::Send(1, "nine byte")])];
    let inputs = |faults| run_rules(&Environment { faults, ..cluster(2) }, &rules).1.inputs(1);
    // A string's size is its length plus one byte, and the link adds 1 ms of latency.
    let expected = [
        "0 boot []",
        "11 message nine byte from n1",
        "16 message four from n1",
        "26 message nine byte from n1",
    ];
    assert_eq!(inputs(vec![throttle(0, 1)]), expected);
    assert_eq!(
        inputs(vec![throttle(1, 0)])[1..],
        ["1 message nine byte from n1", "1 message four from n1", "1 message nine byte from n1"]
    );
    // The limit also applies to client links.
    let client_throttle = Fault::Narrow { from: vec![c(0)], to: group(&[0]), bytes_per_second: 1_000 };
    let mut env = Environment { faults: vec![permanent(0, client_throttle)], ..cluster(1) };
    env.clients = vec![client("a", script(&[(10, Operation::Read)]))];
    let (_, trace) = run_rules(&env, &[]);
    let arrival = trace.link(c(0), n(0)).next().and_then(crate::common::trace::MessageRecord::arrival);
    assert!(arrival > Some(at(20)), "{arrival:?}");
}

mod slow {
    use super::*;

    #[test]
    fn latencies_follow_distribution() {
        let mut env = Environment { duration: ms(20_000), ..cluster(2) };
        for (latency, p10, median, p90) in [
            (uniform(10, 20), 11.0, 15.0, 19.0),
            (Distribution::Exponential { mean: ms(10) }, 1.0536, 6.9315, 23.026),
            (Distribution::LogNormal { median: ms(10), sigma: 0.5 }, 5.2688, 10.0, 18.980),
            (Distribution::Pareto { minimum: ms(10), shape: 2.0 }, 10.541, 14.142, 31.623),
        ] {
            env.network = Link::reliable(latency.clone());
            let (_, trace) = broadcast(&env, &Traffic { count: 10_000, ..Traffic::default() });
            let mut times: Vec<f64> = trace
                .link(n(1), n(0))
                .map(|message| {
                    message.arrival().map_or(f64::MAX, |end| end.since(message.sent).as_millis_f64())
                })
                .collect();
            times.sort_by(f64::total_cmp);
            for (index, expected) in [(1_000, p10), (5_000, median), (9_000, p90)] {
                let actual: f64 = times[index];
                assert!((actual / expected - 1.0).abs() < 0.06, "{latency:?}: {actual}, not {expected}");
            }
        }
    }
}
