//! Reruns published experiments and compares the results with the published values.
//!
//! ```
//! use std::sync::atomic::AtomicBool;
//!
//! # mod anachron { pub use anachron_artefact as artefact; }
//! use anachron::artefact::published::{self, Reproducer};
//!
//! let figures = published::select(published::built_in(), &["quorum".to_owned()]);
//! let result = Reproducer::default().measure(&figures[0], 20, &AtomicBool::new(false), || {})?.unwrap();
//! assert!(result.to_string().contains(": published "));
//! assert!(published::report(&[result]).starts_with("# Reproductions of published results"));
//! # Ok::<(), published::Error>(())
//! ```
//!
//! A measurement agrees only if it is within a tolerance that is fixed in advance. Testing against the confidence interval
//! instead would make agreement easier with fewer seeds.

mod drawing;

use std::fmt::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_experiment::ENGINE;
use anachron_experiment::metrics::Sums;
pub use anachron_experiment::reproduce::{Agreement, Figure, parse_figures as parse};
use anachron_experiment::reproduce::{Bound, Reproduced};
use anachron_loader as scenarios;
use anachron_loader::Source;
use anachron_report::jsonl;
use anachron_strategies::{StrategyEntry, built_in_strategies};
use anachron_sweep::Limits;
use anachron_sweep::metrics::Estimate;
pub use drawing::Drawing;
use serde_json::json;

/// An error from measuring a figure.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages document the fields
pub enum Error {
    /// The figure's scenario cannot be loaded.
    #[error(transparent)]
    Scenario(#[from] scenarios::Error),
    /// The figure's field overrides make the scenario invalid.
    #[error("{figure}: {reason}")]
    Invalid { figure: String, reason: String },
    /// The metric is unknown, or no run produced a value for it.
    #[error("{figure}: no run produced a value for the metric `{metric}`")]
    NoValue { figure: String, metric: String },
}

/// Returns the figures on partial quorums (Bailis et al. 2012), Raft elections (Ongaro 2014), leader saturation (Ailijiang et
/// al. 2019), metastable failures (Bronson et al. 2021) and the availability of quorums.
pub fn built_in() -> Vec<Figure> {
    parse(anachron_loader::FIGURES).expect("the built-in figures are valid")
}

/// Keeps the figures whose scenario or description contains one of `words`, ignoring case, or all figures if
/// `words` is empty.
pub fn select(mut figures: Vec<Figure>, words: &[String]) -> Vec<Figure> {
    figures.retain(|figure| super::matches_filter(&format!("{} {}", figure.scenario, figure.of), words));
    figures
}

/// Measures figures. Consecutive figures of the same experiment share their runs.
pub struct Reproducer {
    strategies: &'static [StrategyEntry],
    limits: Limits,
    /// The last figure, its number of seeds, and the metrics of its runs.
    last: Option<(Figure, u64, Sums)>,
}

impl Default for Reproducer {
    fn default() -> Self {
        Self::new(built_in_strategies(), Limits::default())
    }
}

impl Reproducer {
    /// Creates a reproducer whose scenarios may name any of `strategies`.
    pub fn new(strategies: &'static [StrategyEntry], limits: Limits) -> Self {
        Self { strategies, limits, last: None }
    }

    /// Measures a figure with seeds `0..seeds`, and calls `on_run` after each run. Returns `None` if `interrupted` is set.
    ///
    /// # Errors
    /// Fails if the figure's scenario or field overrides are invalid, or if no run produces a value for its metric.
    pub fn measure(
        &mut self,
        figure: &Figure,
        seeds: u64,
        interrupted: &AtomicBool,
        on_run: impl Fn() + Sync,
    ) -> Result<Option<Measurement>, Error> {
        let sums = match self.last.take() {
            Some((last, last_seeds, sums)) if last_seeds == seeds && last.shares_runs(figure) => sums,
            _ => {
                let source = Source::load_with(&figure.scenario, self.strategies)?;
                let sums =
                    figure.run(self.strategies, &source.document, seeds, self.limits, interrupted, &on_run);
                sums.map_err(|reason| Error::Invalid { figure: figure.of.clone(), reason })?
            }
        };
        if interrupted.load(Ordering::Relaxed) {
            return Ok(None);
        }
        let no_value = || Error::NoValue { figure: figure.of.clone(), metric: figure.metric.clone() };
        let Reproduced { ours: estimate, agreement } = figure.evaluate(&sums).ok_or_else(no_value)?;
        self.last = Some((figure.clone(), seeds, sums));
        Ok(Some(Measurement { figure: figure.clone(), estimate, agreement }))
    }
}

/// A published value and Anachron's measurement of it. It displays as a one-line summary.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Measurement {
    /// The published value.
    pub figure: Figure,
    /// The measured value, in the figure's unit.
    pub estimate: Estimate,
    /// Whether the two agree.
    pub agreement: Agreement,
}

impl Measurement {
    /// Returns the measurement as a JSON Lines record of kind `figure`.
    pub fn to_json(&self) -> String {
        let Self { figure, estimate, agreement } = self;
        let fields = json!({
            "of": figure.of, "story": figure.scenario, "set": figure.set, "measure": figure.metric,
            "published": figure.published, "unit": figure.unit, "source": figure.source,
            "ours": estimate.value, "interval": estimate.interval,
            "tolerance": figure.bound.is_none().then(|| figure.tolerance()),
            "agreement": agreement.to_string(), "engine": ENGINE,
        });
        jsonl::line("figure", fields)
    }

    fn published(&self) -> String {
        let bound = match self.figure.bound {
            Some(Bound::AtMost) => "at most ",
            Some(Bound::AtLeast) => "at least ",
            None => "",
        };
        format!("{bound}{} {}", self.figure.published, self.figure.unit)
    }

    /// Formats the tolerance with about two significant digits, as in `±5.6 ms`. Returns `None` if the published value
    /// is an upper or lower bound, which has no tolerance.
    fn tolerance(&self) -> Option<String> {
        let tolerance = self.figure.tolerance();
        let decimals = [0.1, 1.0, 10.0].into_iter().filter(|&limit| tolerance < limit).count();
        self.figure.bound.is_none().then(|| format!("±{tolerance:.decimals$} {}", self.figure.unit))
    }

    /// Formats the measured value, as in `43.8 % (42.8–44.8)`.
    fn measured(&self) -> String {
        let Estimate { value, interval } = self.estimate;
        let decimals = if value.abs() < 10.0 { 2 } else { 1 };
        let number =
            |value: f64| if value.is_finite() { format!("{value:.decimals$}") } else { "?".to_owned() };
        let interval =
            interval.map_or(String::new(), |(low, high)| format!(" ({}–{})", number(low), number(high)));
        format!("{} {}{interval}", number(value), self.figure.unit)
    }
}

impl fmt::Display for Measurement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tolerance = self.tolerance().map_or(String::new(), |tolerance| format!(" {tolerance}"));
        let (published, measured) = (self.published(), self.measured());
        write!(
            f,
            "{}: published {published}{tolerance}, measured {measured}: {}",
            self.figure.of, self.agreement
        )
    }
}

/// Returns a Markdown report with one table row per measurement.
pub fn report(measurements: &[Measurement]) -> String {
    let mut text = format!(
        "\
# Reproductions of published results

Each row compares a published result with Anachron's measurement of the same quantity. The scenarios are in `scenarios/published/`, and
`figures.json` in that directory lists the parameters for each row. Measurements include their 95% confidence interval.

The tolerance is 5% of the published value (or of its distance from 100%), and never less than the precision of that value. A measurement
*agrees* if it is within the tolerance. It *needs more seeds* if it is outside the tolerance by an amount that sampling error could explain.

Generated by `anachron reproduce --report reports/reproductions.md` with engine version {ENGINE}.

| quantity | published | tolerance | measured | result | source |
|-|-|-|-|-|-|
"
    );
    for row @ Measurement { figure, agreement, .. } in measurements {
        let result = match &figure.difference {
            Some(reason) if *agreement != Agreement::Agrees => format!("{agreement}: {reason}"),
            _ => agreement.to_string(),
        };
        let cells =
            [row.published(), row.tolerance().unwrap_or_default(), row.measured(), result].join(" | ");
        writeln!(text, "| {} | {cells} | {} |", figure.of, figure.source)
            .expect("writing to a string succeeds");
    }
    text
}
