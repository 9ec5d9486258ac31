//! Statistical tests, with fixed seeds, of the rates at which messages are dropped, duplicated and reordered.

use anachron_sim::{Environment, Fault, Link};
use anachron_trace::Loss;
use anachron_vocabulary::Ratio;

use crate::common::broadcaster::{Traffic, broadcast, broadcast_untraced};
use crate::common::trace::MessageRecord;
use crate::common::{c, client, cluster, constant, fault, ms, n, permanent, ratio, script, uniform};

/// Asserts that `count` is within five standard deviations of the binomial mean.
#[allow(clippy::cast_precision_loss)] // counts of messages
fn assert_rate(count: u64, trials: u64, probability: f64, label: &str) {
    let (mean, trials) = (trials as f64 * probability, trials as f64);
    let bound = 5.0 * (trials * probability * (1.0 - probability)).sqrt() + 1e-9;
    assert!((count as f64 - mean).abs() <= bound, "{label}: {count} of {trials}, expected {mean} ± {bound}");
}

const TRAFFIC: Traffic = Traffic { interval: ms(1), count: 20_000, fifth_payload: 5 };

fn long_env(seed: u64, network: Link) -> Environment {
    Environment { seed, network, duration: ms(21_000), ..cluster(2) }
}

#[test]
fn links_drop_and_duplicate_at_configured_rates() {
    for seed in 0..3 {
        for (drop, duplicate) in [((1, 100), (1, 50)), ((1, 2), (1, 3)), ((0, 1), (1, 1)), ((9, 10), (0, 1))]
        {
            let (drop_probability, duplicate_probability) =
                (f64::from(drop.0) / f64::from(drop.1), f64::from(duplicate.0) / f64::from(duplicate.1));
            let (drop, duplicate) = (ratio(drop.0, drop.1), ratio(duplicate.0, duplicate.1));
            let run = broadcast_untraced(
                &long_env(seed, Link { drop, duplicate, ..Link::reliable(constant(1)) }),
                &TRAFFIC,
            );
            let stats = run.statistics;
            assert_rate(stats.duplicated, 40_000, duplicate_probability, "duplicates");
            assert_rate(stats.dropped, stats.sent, drop_probability, "losses");
            assert_eq!(stats.sent, 40_000 + stats.duplicated);
            assert_eq!(stats.sent, stats.delivered + stats.lost());
        }
    }
}

#[test]
fn message_losses_are_independent() {
    let half = ratio(1, 2);
    let env =
        long_env(4, Link { drop: half, duplicate: half, reorder: half, ..Link::reliable(uniform(1, 2)) });
    let (_, trace) = broadcast(&env, &TRAFFIC);
    let messages: Vec<_> = trace.link(n(0), n(1)).collect();
    let lost = |message: &MessageRecord| message.loss() == Some(Loss::Dropped);
    let is_duplicate = |message: &MessageRecord| message.label.ends_with("(duplicate)");
    let (mut both_lost, mut pairs, mut single_lost, mut single, mut consecutive_lost) = (0, 0, 0, 0, 0);
    let (mut delayed_lost, mut delayed) = (0, 0);
    for pair in messages.windows(2) {
        // A duplicate is sent immediately before its original.
        let (previous, message) = (pair[0], pair[1]);
        if is_duplicate(message) {
            continue;
        }
        if is_duplicate(previous) {
            pairs += 1;
            both_lost += u64::from(lost(message) && lost(previous));
        } else {
            single += 1;
            single_lost += u64::from(lost(message));
            consecutive_lost += u64::from(lost(message) && lost(previous));
        }
        let (end, _) = message.end.expect("delivered or lost");
        if end.since(message.sent) > ms(2) {
            delayed += 1;
            delayed_lost += u64::from(lost(message));
        }
    }
    assert!(pairs > 9_000 && single > 9_000);
    assert_rate(both_lost, pairs, 0.25, "a message and its duplicate lost");
    assert_rate(single_lost, single, 0.5, "a message without a duplicate lost");
    assert_rate(consecutive_lost, single, 0.25, "two in a row lost");
    assert_rate(delayed, 20_000, 0.5, "delayed");
    assert_rate(delayed_lost, delayed, 0.5, "delayed and lost");
}

#[test]
fn faults_raise_rates_and_never_lower_them() {
    let endpoints = || vec![n(0), n(1)];
    let lossy = |from, to, drop| fault(from, to, Fault::Lossy { from: endpoints(), to: endpoints(), drop });
    let mut env = long_env(7, Link { drop: ratio(1, 4), ..Link::reliable(constant(1)) });
    env.faults = vec![lossy(0, 5_000, ratio(1, 2)), lossy(5_000, 10_000, ratio(1, 10))];
    let (_, trace) = broadcast(&env, &TRAFFIC);
    for (from, probability) in [(0, 0.5), (5_000, 0.25), (10_000, 0.25)] {
        let ends_in_interval = |message: &&MessageRecord| {
            (from..from + 5_000).contains(&(message.end.expect("delivered or lost").0.0 / 1_000_000))
        };
        let messages: Vec<_> = trace.messages.iter().filter(ends_in_interval).collect();
        let lost = messages.iter().filter(|message| message.loss().is_some()).count();
        assert_rate(lost as u64, messages.len() as u64, probability, "losses in one interval");
    }
}

#[test]
fn client_links_drop_but_never_duplicate() {
    let mut env = Environment { duration: ms(10_000), ..cluster(1) };
    let always = ratio(1, 1);
    env.client_network = Link { duplicate: always, drop: ratio(1, 3), ..Link::reliable(constant(1)) };
    let operations: Vec<_> = (0..400).map(|k| (k * 25, anachron_vocabulary::Operation::Read)).collect();
    env.clients = vec![client("a", script(&operations))];
    let endpoints = || vec![n(0), c(0)];
    env.faults =
        vec![permanent(0, Fault::Duplicating { from: endpoints(), to: endpoints(), duplicate: always })];
    let (run, trace) = crate::common::scripted::run_rules(&env, &[]);
    assert_eq!(run.statistics.duplicated, 0);
    assert_eq!(trace.link(c(0), n(0)).count(), 400);
    assert_rate(run.statistics.dropped, 400, 1.0 / 3.0, "losses");
}

mod slow {
    use super::*;

    #[test]
    fn links_reorder_at_configured_rate() {
        for (numerator, denominator) in [(0, 1), (1, 20), (1, 2), (1, 1)] {
            let reorder = ratio(numerator, denominator);
            let (_, trace) =
                broadcast(&long_env(5, Link { reorder, ..Link::reliable(constant(10)) }), &TRAFFIC);
            let delayed =
                trace.messages.iter().filter(|message| message.arrival() == Some(message.sent + ms(20)));
            assert_rate(
                delayed.count() as u64,
                40_000,
                f64::from(numerator) / f64::from(denominator),
                "delayed",
            );
        }
    }

    #[test]
    fn slow_link_and_reordering_delays_are_independent() {
        // If the delays shared random samples, their sum would be spread evenly instead of concentrated around
        // its mean.
        let mut env = long_env(6, Link { reorder: Ratio::ONE, ..Link::reliable(uniform(0, 10)) });
        let slow = || Fault::Slow { from: vec![n(0), n(1)], to: vec![n(0), n(1)], extra: uniform(0, 10) };
        env.faults = vec![permanent(0, slow())];
        let (_, trace) = broadcast(&env, &TRAFFIC);
        let count_between = |trace: &crate::common::trace::Trace, low, high| {
            let within = |message: &&MessageRecord| {
                let latency = message.end.expect("delivered or lost").0.since(message.sent);
                latency >= ms(low) && latency <= ms(high)
            };
            trace.messages.iter().filter(within).count() as u64
        };
        // The sum of three uniform numbers lies in the middle third of its range with probability 2/3 (Irwin-Hall).
        assert_rate(count_between(&trace, 10, 20), 40_000, 2.0 / 3.0, "sum of three delays near its mean");
        // For four, P(1.5 <= sum <= 2.5) = 115/192.
        env.faults = vec![permanent(0, slow()), permanent(0, slow())];
        let (_, trace) = broadcast(&env, &TRAFFIC);
        assert_rate(count_between(&trace, 15, 25), 40_000, 115.0 / 192.0, "sum of four delays near its mean");
    }
}
