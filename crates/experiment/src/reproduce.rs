//! Validates the simulator by reproducing published measurements.
//!
//! A [`Figure`] names a scenario, changes to it, a metric and the published value. Figures are data, with one
//! entry per value in `scenarios/published/figures.json`.
//!
//! A measurement agrees if it is within the figure's [tolerance](Figure::tolerance), which is fixed in
//! advance, or if it satisfies the published bound. The confidence interval never establishes agreement,
//! because with few seeds it may be wide enough to contain a very different value. It only indicates whether
//! a difference may be noise, in which case more seeds are needed.

use std::fmt;
use std::sync::atomic::AtomicBool;

use anachron_scenario::{Change, Document};
use anachron_statistics::Estimate;
use anachron_strategies::StrategyEntry;
use serde::Deserialize;
use serde_json::{Map, Value as Json};

use crate::Experiment;
use crate::assess::AssessedRun;
use crate::check::Limits;
use crate::metrics::{Selection, Sums, Unit, built_in_metrics};

/// A published value and the way to reproduce it.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Figure {
    /// A description of the value.
    pub of: String,
    /// The ID of the scenario in which it is measured.
    #[serde(alias = "story")]
    pub scenario: String,
    /// Changes to the scenario, as a map from field paths to values.
    #[serde(default)]
    pub set: Map<String, Json>,
    /// The full name of a statistic, such as `latency.read.ok.p99`, or `fresh-reads` for the proportion of
    /// reads that are not stale.
    #[serde(alias = "measure")]
    pub metric: String,
    /// The published value.
    pub published: f64,
    /// The unit of the published value: `%`, `ms` or that of a count.
    pub unit: String,
    /// The uncertainty of the published value: half a unit in its last digit, or more if it was read from a
    /// plot.
    pub precision: f64,
    /// Overrides the default [`Figure::tolerance`].
    #[serde(default, rename = "tolerance")]
    pub own_tolerance: Option<f64>,
    /// The direction of the bound, if the published value is a bound rather than a measurement.
    pub bound: Option<Bound>,
    /// The number of seeds to run.
    pub seeds: u64,
    /// The publication.
    pub source: String,
    /// An explanation of any known difference from the published value.
    pub difference: Option<String>,
}

/// The direction of a published bound.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Bound {
    /// An upper bound.
    AtMost,
    /// A lower bound.
    AtLeast,
}

/// The result of reproducing a figure.
#[derive(Clone, PartialEq, Debug)]
pub struct Reproduced {
    /// The measured value, in the figure's unit.
    pub ours: Estimate,
    /// How the measured value compares with the published one.
    pub agreement: Agreement,
}

/// How a measured value compares with the published one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Agreement {
    /// The value is within the tolerance, or satisfies the bound.
    Agrees,
    /// The value does not agree, but part of its confidence interval does. More seeds are needed.
    Close,
    /// No value in the confidence interval agrees.
    Differs,
}

impl fmt::Display for Agreement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Agrees => "agrees",
            Self::Close => "needs more seeds",
            Self::Differs => "differs",
        })
    }
}

/// Parses a JSON array of figures.
///
/// # Errors
/// Returns a message with the location of the problem if `text` is invalid.
pub fn parse_figures(text: &str) -> Result<Vec<Figure>, String> {
    serde_json::from_str(text).map_err(|error| error.to_string())
}

/// The default relative tolerance.
const RELATIVE_TOLERANCE: f64 = 0.05;

impl Figure {
    /// Returns the allowed difference from the published value.
    ///
    /// The default is 5% of the value. For a percentage, it is 5% of the complement if that is smaller: for
    /// 99.9% fresh reads, 5% of the stale reads. The tolerance is never less than the precision of the
    /// published value.
    pub fn tolerance(&self) -> f64 {
        let base = if self.unit == "%" { self.published.min(100.0 - self.published) } else { self.published };
        self.own_tolerance.unwrap_or(RELATIVE_TOLERANCE * base).max(self.precision)
    }

    /// Returns whether the figure's runs collect the metrics of the whole run, instead of only its own.
    fn collects_all(&self) -> bool {
        // Throughput is measured under overload, where other metrics would have to follow a long backlog.
        self.metric != "throughput"
            && !self.metric.contains(':')
            && !built_in_metrics().iter().any(|metric| metric.must_be_named && metric.name == self.metric)
    }

    /// Returns whether both figures can be computed from the same runs.
    pub fn shares_runs(&self, other: &Self) -> bool {
        // Messages are counted only by the runs of a figure that needs them.
        let counts_messages = |figure: &Self| {
            built_in_metrics().iter().any(|metric| metric.needs_message_sizes && metric.name == figure.metric)
        };
        self.scenario == other.scenario
            && self.set == other.set
            && self.collects_all()
            && other.collects_all()
            && counts_messages(self) == counts_messages(other)
    }

    /// Applies the figure's changes to the scenario, runs its first variant and aggregates the metrics.
    ///
    /// # Errors
    /// Fails if the changes make the scenario invalid, or if it cannot be run.
    pub fn run(
        &self,
        strategies: &'static [StrategyEntry],
        scenario: &Document,
        seeds: u64,
        limits: Limits,
        interrupted: &AtomicBool,
        on_run: &(dyn Fn() + Sync),
    ) -> Result<Sums, String> {
        let mut file = scenario.fields().clone();
        for (path, value) in &self.set {
            Change { path: path.clone(), value: value.clone() }
                .apply(&mut file)
                .map_err(|error| error.to_string())?;
        }
        let scenario =
            Document::from_json(file).resolve(&self.scenario).map_err(|errors| errors.to_string())?;
        let mut experiment = Experiment::with_strategies(strategies, &scenario, &scenario.variants[0])
            .map_err(|error| error.to_string())?;
        experiment.prepare_for([&*self.metric]);
        let shared = if self.collects_all() { Selection::all(&experiment) } else { Selection::default() };
        let selection = shared.with(&experiment, std::slice::from_ref(&self.metric));
        let mut sums = Sums::default();
        let measure = |run: AssessedRun| {
            on_run();
            selection.compute(&experiment, &run.result, &AtomicBool::new(false))
        };
        experiment.assess_seeds(0..seeds, limits, interrupted, &measure, &mut |metrics| sums.add(&metrics));
        Ok(sums)
    }

    /// Compares aggregated metrics with the published value. Returns `None` if there are no samples of the
    /// figure's metric.
    pub fn evaluate(&self, sums: &Sums) -> Option<Reproduced> {
        let (metric, is_complement) =
            if self.metric == "fresh-reads" { ("stale-reads", true) } else { (&*self.metric, false) };
        let statistic =
            sums.statistics(&[metric.to_owned()]).into_iter().find(|statistic| statistic.name == metric);
        statistic.map(|statistic| {
            let scale = match statistic.unit {
                Unit::Share => 100.0,
                Unit::Time => 1e-6,
                Unit::Count => 1.0,
            };
            let convert = |value: f64| if is_complement { 100.0 - value * scale } else { value * scale };
            let interval = statistic.estimate.interval.map(|(low, high)| {
                let (low, high) = (convert(low), convert(high));
                (low.min(high), low.max(high))
            });
            let measured = Estimate { value: convert(statistic.estimate.value), interval };
            Reproduced { ours: measured, agreement: self.agreement(measured) }
        })
    }

    fn agreement(&self, measured: Estimate) -> Agreement {
        let tolerance = self.tolerance();
        let is_met = |value: f64| match self.bound {
            Some(Bound::AtMost) => value <= self.published + self.precision,
            Some(Bound::AtLeast) => value >= self.published - self.precision,
            None => (value - self.published).abs() <= tolerance,
        };
        let (low, high) = measured.interval.unwrap_or((measured.value, measured.value));
        // The value in the interval that is closest to the published one.
        let nearest = self.published.clamp(low, high);
        match () {
            () if is_met(measured.value) => Agreement::Agrees,
            () if is_met(nearest) => Agreement::Close,
            () => Agreement::Differs,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn figure(published: f64, unit: &str, extra_fields: &str) -> Figure {
        let text = format!(
            r#"[{{"of": "a", "story": "b", "measure": "c", "published": {published}, "unit": "{unit}", "precision": 0.05,
                "seeds": 1, "source": "d"{extra_fields}}}]"#
        );
        parse_figures(&text).expect("the figure is valid").remove(0)
    }

    fn estimate(value: f64, interval: (f64, f64)) -> Estimate {
        Estimate { value, interval: Some(interval) }
    }

    #[test]
    fn message_figures_share_only_runs_that_count_messages() {
        let measuring = |metric: &str| Figure { metric: metric.to_owned(), ..figure(1.0, "ms", "") };
        assert!(!measuring("fresh-reads").shares_runs(&measuring("messages")));
        assert!(measuring("bytes").shares_runs(&measuring("messages")));
    }

    #[test]
    fn wide_interval_does_not_imply_agreement() {
        let writes = figure(112.65, "ms", "");
        assert_eq!(writes.agreement(estimate(183.9, (108.2, 238.6))), Agreement::Close);
        assert_eq!(writes.agreement(estimate(110.0, (106.0, 114.0))), Agreement::Agrees);
        assert_eq!(writes.agreement(estimate(183.9, (150.0, 238.6))), Agreement::Differs);
        assert_eq!(writes.agreement(Estimate { value: 130.0, interval: None }), Agreement::Differs);
    }

    #[test]
    fn default_tolerance_is_five_percent() {
        let near = |figure: Figure, tolerance: f64| (figure.tolerance() - tolerance).abs() < 1e-9;
        assert!(near(figure(20.0, "ms", ""), 1.0) && near(figure(40.0, "%", ""), 2.0));
        assert!(near(figure(90.0, "%", ""), 0.5), "5% of the complement");
        assert!(near(figure(99.9, "%", ""), 0.05), "at least the precision");
        assert!(near(figure(20.0, "ms", r#", "tolerance": 3"#), 3.0));
    }

    #[test]
    fn values_below_upper_bound_agree() {
        let upper_bound = figure(1500.0, "ms", r#", "bound": "at-most""#);
        assert_eq!(upper_bound.agreement(estimate(900.0, (800.0, f64::INFINITY))), Agreement::Agrees);
        assert_eq!(upper_bound.agreement(estimate(1600.0, (1400.0, 1700.0))), Agreement::Close);
        assert_eq!(upper_bound.agreement(estimate(1600.0, (1550.0, 1700.0))), Agreement::Differs);
    }
}
