//! Measures how often each kind of 95% interval covers the truth.
//!
//! A setting is a fixed population of runs, so its true share, mean or percentile is known by counting. A simulated sweep draws
//! its runs from that population with replacement. Each kind must reach 93% over its settings, and so must each
//! setting except the [`DIPS`]. Pass `--nocapture` to see the counts.

use anachron_statistics::{Estimate, Estimator, Pair, Ratio, Sample, wilson};

const POPULATION_SIZE: usize = 5000;
const SWEEPS: u32 = 2000;
const MIN_PERCENT: u32 = 93;

/// The settings that need only reach [`MIN_PERCENT_IN_DIP`]. `docs/metrics.md` lists them among its limits.
const DIPS: [&str; 4] = [
    // Newcombe's interval ends just below the truth if none of the two expected seeds differs.
    "paired, 400 in both rows, 20 and 0 in one, 100 seeds",
    // The differences are skewed, although neither row is.
    "paired, normal values, and more in 10% of seeds, 20 seeds",
    "paired, normal values, and more in 10% of seeds, 100 seeds",
    // Ten runs often lack a long outage.
    "exponential outages, 10 runs",
];
const MIN_PERCENT_IN_DIP: u32 = 90;

/// The numerator and the denominator that one run contributes to a ratio.
type Run = (u64, u64);

/// The generator `SplitMix64` (Steele, Lea and Flood 2014).
struct Rng(u64);

impl Rng {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % bound
    }

    fn chance(&mut self, per_mille: u64) -> bool {
        self.below(1000) < per_mille
    }

    fn binomial(&mut self, trials: u64, per_mille: u64) -> u64 {
        (0..trials).map(|_| u64::from(self.chance(per_mille))).sum()
    }

    /// Returns a nearly normal value around 10,000.
    fn bell(&mut self) -> u64 {
        8000 + (0..4).map(|_| self.below(1001)).sum::<u64>()
    }

    /// Returns a nearly exponential value, whose mean is about 1,000.
    fn exponential(&mut self) -> u64 {
        let mut value = self.below(20);
        while !self.chance(20) {
            value += 20;
        }
        value
    }

    /// Returns 1 to 7 hits in the given share of runs, and otherwise none.
    fn burst(&mut self, per_mille: u64) -> u64 {
        if self.chance(per_mille) { 1 + self.below(7) } else { 0 }
    }

    fn draw<'a, T>(&mut self, population: &'a [T]) -> &'a T {
        &population[usize::try_from(self.below(population.len() as u64)).expect("an index")]
    }
}

fn population<T>(mut run: impl FnMut(&mut Rng) -> T) -> Vec<T> {
    let mut rng = Rng(1);
    (0..POPULATION_SIZE).map(|_| run(&mut rng)).collect()
}

#[allow(clippy::cast_precision_loss)] // The sums are far below 2^53.
fn true_ratio(runs: impl Iterator<Item = Run>) -> f64 {
    let (total, of) = runs.fold((0, 0), |sum, run| (sum.0 + run.0, sum.1 + run.1));
    total as f64 / of as f64
}

#[allow(clippy::cast_precision_loss)] // The values are far below 2^53.
fn true_percentile(population: &[Vec<u64>], percent: u8) -> f64 {
    let mut values = population.concat();
    values.sort_unstable();
    values[(values.len() * usize::from(percent)).div_ceil(100) - 1] as f64
}

/// The counts for one kind of interval.
#[derive(Default)]
struct Coverage {
    covered: u32,
    given: u32,
    /// The settings that fall short.
    shortfalls: Vec<String>,
}

impl Coverage {
    /// Counts how many intervals cover `truth`. A sweep that gives no interval claims nothing, but a quarter must give one.
    fn measure(&mut self, setting: &str, truth: f64, mut sweep: impl FnMut(&mut Rng) -> Option<Estimate>) {
        let mut rng = Rng(2);
        let intervals: Vec<(f64, f64)> = (0..SWEEPS).filter_map(|_| sweep(&mut rng)?.interval).collect();
        let given = u32::try_from(intervals.len()).expect("at most one for each sweep");
        let covered: u32 =
            intervals.iter().map(|&(low, high)| u32::from(low <= truth && truth <= high)).sum();

        let line = format!("{setting}: {covered} of {given}");
        println!("{line}");
        let percent = if DIPS.contains(&setting) { MIN_PERCENT_IN_DIP } else { MIN_PERCENT };
        if 100 * covered < percent * given || 4 * given < SWEEPS {
            self.shortfalls.push(line);
        }
        self.covered += covered;
        self.given += given;
    }

    fn ratio(&mut self, setting: &str, runs: u32, estimator: Estimator, run: impl FnMut(&mut Rng) -> Run) {
        let population = population(run);
        self.measure(&format!("{setting}, {runs} runs"), true_ratio(population.iter().copied()), |rng| {
            let mut ratio = Ratio::default();
            for _ in 0..runs {
                let &(total, of) = rng.draw(&population);
                ratio.add(total, of);
            }
            estimator.estimate(&ratio)
        });
    }

    /// Measures the paired difference of two rows, and the unpaired difference of independent sweeps of them.
    fn difference(
        &mut self,
        setting: &str,
        runs: u32,
        estimator: Estimator,
        seed: impl FnMut(&mut Rng) -> [Run; 2],
    ) {
        let population = population(seed);
        let [first, second] = [0, 1].map(|row| true_ratio(population.iter().map(|seed| seed[row])));
        let sweep = |rng: &mut Rng| {
            let (mut pair, mut rows) = (Pair::default(), [Ratio::default(); 2]);
            for _ in 0..runs {
                let &[first, second] = rng.draw(&population);
                rows[0].add(first.0, first.1);
                rows[1].add(second.0, second.1);
                pair.add(first, second);
            }
            (pair, rows)
        };

        self.measure(&format!("paired, {setting}, {runs} seeds"), first - second, |rng| {
            let (pair, [first, second]) = sweep(rng);
            pair.difference(&first, &second, estimator)
        });
        self.measure(&format!("unpaired, {setting}, {runs} seeds"), first - second, |rng| {
            Pair::unpaired_difference(&sweep(rng).1[0], &sweep(rng).1[1], estimator)
        });
    }

    fn assert_sufficient(self) {
        let Self { covered, given, shortfalls } = self;
        println!("all settings: {covered} of {given}");
        assert!(shortfalls.is_empty() && 100 * covered >= MIN_PERCENT * given, "{shortfalls:#?}");
    }
}

#[test]
fn a_narrow_interval_falls_short() {
    let mut coverage = Coverage::default();
    for margin in [0.45, 0.475] {
        coverage.measure(&format!("{margin}"), 0.5, |rng| {
            let value = true_ratio([(rng.below(10_000), 10_000)].into_iter());
            Some(Estimate { value, interval: Some((value - margin, value + margin)) })
        });
    }
    assert!(
        matches!(&coverage.shortfalls[..], [line] if line.starts_with("0.45:")),
        "{:?}",
        coverage.shortfalls
    );
}

#[test]
fn shares_of_runs() {
    let mut coverage = Coverage::default();
    for runs in [10, 20, 100, 1000] {
        for per_mille in [1, 5, 10, 50, 200, 500, 990] {
            let truth = true_ratio([(per_mille, 1000)].into_iter());
            coverage.measure(&format!("{truth} of runs, {runs} runs"), truth, |rng| {
                let rate = wilson(rng.binomial(runs, per_mille), runs);
                Some(Estimate { value: rate.estimate, interval: Some((rate.low, rate.high)) })
            });
        }
    }
    coverage.assert_sufficient();
}

#[test]
fn shares_of_operations() {
    let mut coverage = Coverage::default();
    for runs in [10, 20, 100] {
        let mut measure = |setting, run: fn(&mut Rng) -> Run| {
            coverage.ratio(setting, runs, Estimator::Proportion, run);
        };
        measure("independent trials", |rng| (rng.binomial(40, 100), 40));
        measure("rare independent trials", |rng| (rng.binomial(40, 2), 40));
        measure("a rate for each run", |rng| {
            let (trials, per_mille) = (10 + rng.below(60), rng.below(400));
            (rng.binomial(trials, per_mille), trials)
        });
        measure("bursts in 30% of runs", |rng| (rng.burst(300), 40));
        measure("bursts in 5% of runs", |rng| (rng.burst(50), 40));
        measure("exponential outages", |rng| (20_000 - rng.exponential(), 20_000));
    }
    coverage.assert_sufficient();
}

#[test]
fn means() {
    let mut coverage = Coverage::default();
    for runs in [2, 3, 5] {
        coverage.ratio("normal values", runs, Estimator::Ratio, |rng| (rng.bell(), 1));
    }
    for runs in [10, 20, 100] {
        let mut measure = |setting, run: fn(&mut Rng) -> Run| {
            coverage.ratio(setting, runs, Estimator::Ratio, run);
        };
        measure("normal values", |rng| (rng.bell(), 1));
        measure("one exponential value", |rng| (rng.exponential(), 1));
        measure("many exponential values", |rng| {
            let count = 10 + rng.below(30);
            ((0..count).map(|_| rng.exponential()).sum(), count)
        });
        measure("bursts in 30% of runs", |rng| (rng.burst(300), 1));
        measure("bursts in 10% of runs", |rng| (rng.burst(100), 1));
    }
    coverage.assert_sufficient();
}

#[test]
fn differences_of_shares_of_runs() {
    let mut coverage = Coverage::default();
    for runs in [20, 100] {
        // The seeds per thousand that fail in both rows, only in the first, and only in the second.
        for (both, first, second) in [
            (450, 50, 0),
            (450, 10, 0),
            (400, 20, 0),
            (50, 10, 0),
            (300, 100, 50),
            (0, 50, 0),
            (100, 400, 100),
        ] {
            let setting = format!("{both} in both rows, {first} and {second} in one");
            coverage.difference(&setting, runs, Estimator::Proportion, |rng| {
                let position = rng.below(1000);
                let fails = [position < both + first, (first..first + both + second).contains(&position)];
                fails.map(|fails| (fails.into(), 1))
            });
        }
    }
    coverage.assert_sufficient();
}

#[test]
fn differences_of_shares_of_operations() {
    let mut coverage = Coverage::default();
    for runs in [20, 100] {
        let mut measure = |setting, seed: fn(&mut Rng) -> [Run; 2]| {
            coverage.difference(setting, runs, Estimator::Proportion, seed);
        };
        measure("a rate for each seed", |rng| {
            let per_mille = rng.below(400);
            [(rng.binomial(40, per_mille + 50), 40), (rng.binomial(40, per_mille), 40)]
        });
        measure("bursts in one row", |rng| [(rng.burst(100), 40), (0, 40)]);
        measure("shared bursts, and more in 20% of seeds", |rng| {
            let shared = rng.burst(450);
            [(shared + rng.burst(200), 40), (shared, 40)]
        });
        measure("shared bursts, and more in 2% of seeds", |rng| {
            let shared = rng.burst(450);
            [(shared + rng.burst(20), 40), (shared, 40)]
        });
    }
    coverage.assert_sufficient();
}

#[test]
fn differences_of_means() {
    let mut coverage = Coverage::default();
    for runs in [2, 5, 20, 100] {
        coverage.difference("normal values", runs, Estimator::Ratio, |rng| {
            let shared = 3 * rng.bell();
            [(shared + rng.bell() + 100, 1), (shared + rng.bell(), 1)]
        });
    }
    for runs in [20, 100] {
        let mut measure = |setting, seed: fn(&mut Rng) -> [Run; 2]| {
            coverage.difference(setting, runs, Estimator::Ratio, seed);
        };
        measure("exponential values", |rng| [(3 * rng.exponential(), 1), (rng.exponential(), 1)]);
        measure("an exponential value more", |rng| {
            let shared = rng.exponential();
            [(shared + rng.exponential(), 1), (shared, 1)]
        });
        measure("shared bursts, and more in 2% of seeds", |rng| {
            let shared = rng.burst(450);
            [(shared + rng.burst(20), 1), (shared, 1)]
        });
        measure("normal values, and more in 10% of seeds", |rng| {
            let shared = rng.bell();
            [(shared + 100 * rng.burst(100), 1), (shared, 1)]
        });
    }
    coverage.assert_sufficient();
}

/// Returns populations whose runs have one value, independent values, and values that depend on each other.
fn populations_of_values() -> [(&'static str, Vec<Vec<u64>>); 3] {
    let shifted = |rng: &mut Rng| {
        let shift = 2 * rng.exponential();
        (0..8).map(|_| shift + rng.exponential()).collect()
    };
    [
        ("one value", population(|rng| vec![rng.exponential()])),
        ("independent values", population(|rng| (0..=rng.below(15)).map(|_| rng.exponential()).collect())),
        ("a shift for each run", population(shifted)),
    ]
}

/// Estimates a percentile from a simulated sweep.
fn percentile(rng: &mut Rng, population: &[Vec<u64>], runs: u32, percent: u8) -> Option<Estimate> {
    sample(rng, population, runs).quantile(f64::from(percent) / 100.0)
}

fn sample(rng: &mut Rng, population: &[Vec<u64>], runs: u32) -> Sample {
    let mut sample = Sample::default();
    for _ in 0..runs {
        sample.add(&mut rng.draw(population).clone());
    }
    sample
}

/// With dependent values, the interval of p99 from 50 runs covers the truth only 86% of the time, so the output marks it.
#[test]
fn a_far_percentile_covers_the_truth_or_is_marked() {
    for (setting, population) in populations_of_values() {
        let truth = true_percentile(&population, 99);
        let mut rng = Rng(2);
        let mut unmarked_misses = 0;
        for _ in 0..SWEEPS {
            let sample = sample(&mut rng, &population, 50);
            let (low, high) = sample.quantile(0.99).and_then(|it| it.interval).expect("an interval");
            unmarked_misses += u32::from(!(low..=high).contains(&truth) && !sample.has_few_tail_bursts(0.99));
        }
        println!("p99 of {setting}: {unmarked_misses} unmarked misses");
        assert!(100 * unmarked_misses <= (100 - MIN_PERCENT) * SWEEPS, "{setting}: {unmarked_misses}");
    }
}

#[test]
fn differences_of_percentiles() {
    let mut coverage = Coverage::default();
    let [_, (_, second), (_, first)] = populations_of_values();
    for (runs, percent) in [(20, 50), (50, 90)] {
        let truth = true_percentile(&first, percent) - true_percentile(&second, percent);
        coverage.measure(&format!("difference of p{percent}, {runs} runs"), truth, |rng| {
            Some(percentile(rng, &first, runs, percent)?.minus(percentile(rng, &second, runs, percent)?, 0.0))
        });
    }
    coverage.assert_sufficient();
}

mod slow {
    use super::*;

    #[test]
    fn percentiles() {
        let mut coverage = Coverage::default();
        for (setting, population) in populations_of_values() {
            for (runs, percent) in [(10, 50), (50, 10), (50, 50), (50, 90), (100, 95)] {
                let setting = format!("p{percent} of {setting}, {runs} runs");
                let truth = true_percentile(&population, percent);
                coverage.measure(&setting, truth, |rng| percentile(rng, &population, runs, percent));
            }
        }
        coverage.assert_sufficient();
    }
}
