//! Compares the estimators with published values and closed forms.

// The samples need not be the same on every platform, and their times are far below 2⁵³.
#![allow(clippy::disallowed_methods, clippy::cast_possible_truncation, clippy::cast_sign_loss)]

use super::*;
use crate::wilson;

/// The scale of the simulated times.
const SCALE: f64 = 1e9;

/// A linear congruential generator.
struct Lcg(u64);

impl Lcg {
    /// Returns a number strictly between 0 and 1.
    fn uniform(&mut self) -> f64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (to_f64((self.0 >> 32).into()) + 0.5) / to_f64(1 << 32)
    }

    /// Returns a time with the survival function `exp(−t^shape)`.
    fn weibull(&mut self, shape: f64) -> f64 {
        (-self.uniform().ln()).powf(1.0 / shape)
    }
}

fn observe(survival: &mut Survival, event: f64, end: f64) {
    if event <= end {
        survival.add_event((event * SCALE) as u64);
    } else {
        survival.add_censored((end * SCALE) as u64);
    }
}

fn step_at(survival: &Survival, time: f64) -> SurvivalStep {
    survival.curve().into_iter().rfind(|step| step.time <= time).expect("a curve starts at zero")
}

fn contains((low, high): (f64, f64), truth: f64) -> bool {
    (low..=high).contains(&truth)
}

/// The weeks of remission under 6-MP in Freireich et al. (1963), as analysed in Klein and Moeschberger (2003), table 4.1A.
#[test]
fn curve_agrees_with_published_values() {
    let mut survival = Survival::default();
    for week in [6, 6, 6, 7, 10, 13, 16, 22, 23] {
        survival.add_event(week);
    }
    for week in [6, 9, 10, 11, 17, 19, 20, 25, 32, 32, 34, 35] {
        survival.add_censored(week);
    }

    let weeks = [5.0, 6.0, 7.0, 10.0, 13.0, 16.0, 22.0, 23.0, 35.0];
    let shares = [1.0, 0.857, 0.807, 0.753, 0.690, 0.627, 0.538, 0.448, 0.448];
    for (week, share) in weeks.into_iter().zip(shares) {
        assert!((step_at(&survival, week).share - share).abs() < 5e-4, "week {week}");
    }
    assert_eq!(survival.quantile(0.5), Some(Estimate { value: 23.0, interval: Some((13.0, f64::INFINITY)) }));
    assert_eq!(survival.mean().map(|mean| mean.value), Some(359.0 / 9.0));
    assert_eq!((survival.quantile(0.9), survival.max()), (None, None));
}

#[test]
fn runs_of_one_length_give_the_share_of_runs_with_its_interval() {
    let mut survival = Survival::default();
    (1..=81).for_each(|time| survival.add_event(time));
    (81..263).for_each(|_| survival.add_censored(100));

    let expected = wilson(263 - 81, 263);
    let SurvivalStep { time, share, interval: (low, high), .. } = step_at(&survival, f64::INFINITY);
    for (actual, expected) in
        [(time, 100.0), (share, expected.estimate), (low, expected.low), (high, expected.high)]
    {
        assert!((actual - expected).abs() < 1e-9, "{actual} and {expected}");
    }
}

/// The exact limits are those of Garwood (1936).
#[test]
fn rate_agrees_with_exact_poisson_limits() {
    for (events, low, high) in [(0, 0.0, 3.689), (3, 0.619, 8.767), (10, 4.795, 18.39), (100, 81.36, 121.63)]
    {
        let mut exposure = Ratio::default();
        (0..1000).for_each(|run| exposure.add((run < events).into(), 1));
        let bounds = event_rate(&exposure).and_then(|rate| rate.interval).expect("an interval");
        for (actual, exact) in [(bounds.0, low), (bounds.1, high)] {
            assert!((1000.0 * actual - exact).abs() <= 0.03 * exact, "{events} events: {bounds:?}");
        }
    }
}

#[test]
fn mean_does_not_depend_on_the_length_of_the_runs() {
    let mut rng = Lcg(1);
    for length in [0.03, 0.3, 30.0] {
        let mut survival = Survival::default();
        (0..20_000).for_each(|_| observe(&mut survival, rng.weibull(1.0), length));
        assert!((survival.mean().expect("events").value / SCALE - 1.0).abs() < 0.1, "length {length}");

        // The mean of only the runs that had the event cannot exceed their length.
        let naive = survival.events.mean().expect("events").value / SCALE;
        assert_eq!((naive - 1.0).abs() < 0.1, length > 1.0, "length {length}: {naive}");
    }
}

#[test]
fn shards_merge_exactly() {
    let mut rng = Lcg(2);
    let mut whole = Survival::default();
    let mut shards = [Survival::default(), Survival::default(), Survival::default()];
    // There are more times than a histogram has buckets.
    for run in 0..6000 {
        let event = rng.weibull(1.0);
        let end = 2.0 * rng.uniform();
        observe(&mut whole, event, end);
        observe(&mut shards[run % 3], event, end);
    }

    let mut merged = Survival::default();
    for shard in shards.iter().rev() {
        merged.merge(&serde_json::from_str(&serde_json::to_string(shard).expect("JSON")).expect("a shard"));
    }
    assert_eq!(merged, whole);
}

/// Returns the share of many experiments in which `is_covered` holds. Each run has a Weibull time, and ends within `ends`.
fn coverage(runs: u32, shape: f64, ends: (f64, f64), is_covered: impl Fn(&Survival) -> bool) -> f64 {
    const EXPERIMENTS: u32 = 2000;
    let mut rng = Lcg(runs.into());
    let mut covered = 0;
    for _ in 0..EXPERIMENTS {
        let mut survival = Survival::default();
        for _ in 0..runs {
            let event = rng.weibull(shape);
            observe(&mut survival, event, ends.0 + (ends.1 - ends.0) * rng.uniform());
        }
        covered += u32::from(is_covered(&survival));
    }
    f64::from(covered) / f64::from(EXPERIMENTS)
}

#[track_caller]
fn assert_covers(case: &str, coverage: f64) {
    println!("{case}: {:.1}%", 100.0 * coverage);
    assert!(coverage >= 0.93, "{case}: {coverage}");
}

#[test]
fn intervals_of_the_rate_and_the_mean_cover_the_truth() {
    let has_mean = |truth: f64| {
        move |survival: &Survival| match survival.mean() {
            Some(mean) => contains(mean.interval.expect("an interval"), truth * SCALE),
            // Without an event, only the rate has an interval.
            None => event_rate(&survival.exposure)
                .and_then(|rate| rate.interval)
                .is_some_and(|interval| contains(interval, 1.0 / truth / SCALE)),
        }
    };
    for runs in [20, 100] {
        for ends in [(0.03, 0.03), (0.2, 0.2), (0.2, 2.0), (50.0, 50.0)] {
            assert_covers(&format!("{runs} runs until {ends:?}"), coverage(runs, 1.0, ends, has_mean(1.0)));
        }
    }

    // Without censoring, the hazard need not be constant. These means are Γ(1 + 1 / shape).
    for (shape, mean) in [(2.0, 0.886_227), (2.0 / 3.0, 1.329_340)] {
        assert_covers(&format!("shape {shape:.2}"), coverage(200, shape, (1e3, 1e3), has_mean(mean)));
    }
}

#[test]
fn intervals_of_the_curve_and_the_median_cover_the_truth() {
    for runs in [20, 100] {
        for (shape, ends) in [(1.0, (3.0, 3.0)), (1.0, (0.2, 3.0)), (0.5, (0.2, 3.0)), (3.0, (0.2, 3.0))] {
            let case = format!("{runs} runs of shape {shape} until {ends:?}");
            for time in [0.5, 1.0_f64] {
                let truth = (-time.powf(shape)).exp();
                let is_covered =
                    |survival: &Survival| contains(step_at(survival, time * SCALE).interval, truth);
                assert_covers(&format!("{case}, at {time}"), coverage(runs, shape, ends, is_covered));
            }

            // A median that is not reached counts as a miss.
            let median = std::f64::consts::LN_2.powf(1.0 / shape) * SCALE;
            let is_covered = |survival: &Survival| {
                survival.quantile(0.5).and_then(|it| it.interval).is_some_and(|it| contains(it, median))
            };
            assert_covers(&format!("{case}, median"), coverage(runs, shape, ends, is_covered));
        }
    }
}
