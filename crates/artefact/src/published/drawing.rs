//! The plots of the published experiments whose result is a curve.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anachron_loader::{Change, Source};
use anachron_sweep::{Error, Limits, Options, Parameter, PlotFiles, PlotStyle, Sweep};

use super::Figure;

const RATE: &str = "clients.users.workload.rate";

/// A sweep of a built-in scenario, and how to plot it.
pub struct Drawing {
    scenario: &'static str,
    seeds: u64,
    parameters: &'static [(&'static str, &'static [&'static str])],
    metrics: &'static [&'static str],
    versus: Option<&'static str>,
}

const DRAWINGS: &[Drawing] = &[
    Drawing {
        scenario: "leader-saturation",
        seeds: 5,
        parameters: &[(RATE, &["100", "300", "500", "700", "800", "900", "950", "980", "1000"])],
        metrics: &["latency.write.ok.mean", "throughput"],
        versus: Some("throughput"),
    },
    Drawing {
        scenario: "metastable-retries",
        seeds: 5,
        parameters: &[(RATE, &["280", "100"])],
        metrics: &["every-1s:throughput"],
        versus: None,
    },
    Drawing {
        scenario: "quorum-availability",
        seeds: 20,
        parameters: &[
            ("cluster.nodes", &["3", "5", "7"]),
            ("quorum", &["read-one", "majority", "write-all"]),
        ],
        metrics: &["completed"],
        versus: None,
    },
];

const LABELS: [(&str, &str); 4] = [
    ("throughput", "Successful operations per second"),
    ("latency.write.ok.mean", "Mean latency"),
    ("completed", "Availability"),
    ("cluster.nodes", "Nodes"),
];

impl Drawing {
    /// Returns the plots of these figures' scenarios.
    pub fn of(figures: &[Figure]) -> Vec<&'static Self> {
        DRAWINGS
            .iter()
            .filter(|drawing| figures.iter().any(|figure| figure.scenario == drawing.scenario))
            .collect()
    }

    /// Runs the sweep and writes its plot and data to `directory`. Returns the path of the plot, or `None` if interrupted.
    ///
    /// # Errors
    /// Fails if a file cannot be written.
    pub fn draw(
        &self,
        directory: &Path,
        seeds: Option<u64>,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> Result<Option<PathBuf>, Error> {
        let source = Source::load(self.scenario)?;
        let parameter = |(path, values): &(&str, &[&str])| {
            Parameter::new(path, values.iter().map(|value| Change::new(path, value).value))
        };
        let mut options = Options::default();
        options.seeds = Some(0..seeds.unwrap_or(self.seeds));
        options.parameters = self.parameters.iter().map(parameter).collect();
        options.metrics = self.metrics.iter().map(|&name| name.to_owned()).collect();
        options.limits = limits;
        let sweep = Sweep::new(&source, &options)?;
        let path = directory.join(self.scenario).with_extension("svg");
        let results = sweep.run_with(interrupted, |_| ControlFlow::Continue(()))?;
        if results.is_interrupted() {
            return Ok(None);
        }
        let style = PlotStyle {
            title: Some(source.scenario.title),
            labels: LABELS.map(|(name, label)| (name.to_owned(), label.to_owned())).into(),
            versus: self.versus.map(str::to_owned),
            ..PlotStyle::default()
        };
        PlotFiles::write_in(directory, self.scenario, &results, &style)?;
        Ok(Some(path))
    }
}
