//! Arguments of `sweep`, `compare` and `merge`.

use std::ffi::OsString;
use std::path::PathBuf;

use anachron::scenarios::Change;
use anachron::sweeps::metrics::CustomMetric;
use anachron::sweeps::{Axis, Options, Parameter, PlotStyle, StopAt};
use clap::Args;

use super::Budget;
use super::run::OverrideArgs;
use super::search::{SearchArgs, SeedArgs};
use super::values::{
    Expected, VariedParameter, parse_axis, parse_change, parse_expected, parse_extra_nodes, parse_label,
    parse_vary,
};

pub(super) const SWEEP_HELP: &str = "\
Examples:
  anachron sweep lost-acked-write-on-failover --seeds 1000
  anachron sweep --strategy single-leader,lamport,version-vectors,raft
  anachron sweep --strategy raft,lamport --nodes 3,5,7 --loss 0,5%
  anachron sweep --strategy raft --seeds 20 --bin python3 -- raft.py
  anachron sweep my-scenario.json --vary cluster.network.latency=1ms,5ms,20ms
  anachron sweep my-scenario.json --seeds 1_000_000 --out all.jsonl
  anachron sweep --resume all.jsonl
  anachron sweep my-scenario.json --seeds 1_000_000 --shard 3/10 --out shard-3.jsonl

Exit codes: 0 all linearizable, 1 violation or false statement in a script,
2 invalid input, 3 undecided or step limit reached, 5 nothing was tested,
6 invariant, liveness or convergence failure";

/// Arguments of `sweep`.
#[derive(Args, Debug)]
#[allow(clippy::struct_excessive_bools)] // each is a flag
pub(crate) struct SweepArgs {
    /// Built-in scenario (see `anachron list`) or scenario file; optional with --strategy, --bin or --resume
    #[arg(value_name = "SCENARIO", required_unless_present_any = ["strategy", "bin", "resume"])]
    pub scenario: Option<OsString>,
    /// The flags that build or modify the scenario.
    #[command(flatten)]
    pub flags: super::FlagArgs,
    /// Whether the seed draws the scenario.
    #[command(flatten)]
    pub chaos: super::ChaosArg,
    /// The seeds.
    #[command(flatten)]
    pub seeds: SeedArgs,
    /// The options of a search.
    #[command(flatten)]
    pub search: SearchArgs,
    /// Variant to run [default: all]
    ///
    /// May be repeated.
    #[arg(long, value_name = "NAME")]
    pub variant: Vec<String>,
    /// Vary a scenario field, e.g. cluster.network.latency=1ms,5ms
    ///
    /// Each value is run with the same seeds. If this option is repeated, every combination of values is run. The name of
    /// a flag stands for a list in that flag, as in `loss=1%,5%`, whereas a path changes only its field. The name of an argument of the `--bin` program stands for its value.
    ///
    /// A scenario can also define named lists of presets in its `settings` field. `--vary NAME` runs every preset in the list
    /// called NAME.
    #[arg(long, value_name = "PATH=VALUES", value_parser = parse_vary)]
    pub vary: Vec<VariedParameter>,
    /// Changes to the scenario.
    #[command(flatten)]
    pub overrides: OverrideArgs,
    /// A node program.
    #[command(flatten)]
    pub program: super::ProgramArgs,
    /// Add nodes to one variant's cluster, e.g. chain=1
    ///
    /// Some strategies reserve a node for a role other than storing data, such as the master in chain replication. Use this
    /// option to give such a variant as many replicas as the other variants. May be repeated.
    #[arg(long, value_name = "VARIANT=N", value_parser = parse_extra_nodes)]
    pub extra_nodes: Vec<(String, u16)>,
    /// Also show all columns and notes, and each variant's anomalies and example
    #[arg(short, long)]
    pub verbose: bool,
    /// The options with which an artefact runs the command.
    #[command(flatten)]
    pub tables: TableArgs,
    /// Write an HTML report in which each cell opens its run
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Write the results as JUnit XML, with replay commands
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Shrink the first run of each kind of failure, and save it in this directory
    #[arg(long, value_name = "DIR")]
    pub cases: Option<PathBuf>,

    /// Exit with 0 only if every run has this verdict
    ///
    /// The verdict is `linearizable`, `not-linearizable` or `undecided`. To require a specific anomaly, append its name, as in
    /// `not-linearizable:stale-read`.
    #[arg(long, value_name = "VERDICT[:KIND]", value_parser = parse_expected, help_heading = "Checks")]
    pub expect: Option<Expected>,
    /// Exit with code 5 if a fault, command, option or operation was not exercised
    ///
    /// Without this option, that is a warning. A scenario can accept it in its `allow_idle` field. Without `--chaos`, every run must
    /// also have a successful operation.
    #[arg(long, help_heading = "Checks")]
    pub strict: bool,
    /// Stop at the first linearizability violation
    #[arg(long, conflicts_with_all = ["fail_fast", "keep_going", "shard"], help_heading = "Checks")]
    pub until_violation: bool,

    /// Report metrics, e.g. stale-reads,latency.read.ok.p99 or `all`
    ///
    /// `anachron list --metrics` lists the metrics. `anomalies`, `violated` and `causes` give the share of the runs with each
    /// kind of anomaly, violated level and cause.
    #[arg(
        long = "metric",
        aliases = ["measure", "metrics", "measures"],
        value_name = "NAMES",
        value_delimiter = ',',
        help_heading = "Metrics"
    )]
    pub metrics: Vec<String>,
    /// Define a custom metric, e.g. 'slow = took > 50ms where f = read'
    ///
    /// May be repeated. See docs/metrics.md for the syntax.
    #[arg(long, value_name = "NAME=EXPR", value_parser = CustomMetric::parse, help_heading = "Metrics")]
    pub define: Vec<CustomMetric>,
    /// Show the differences from a baseline: a variant or PATH=VALUE
    ///
    /// The results table has one row for each combination of variant and `--vary` values. If you pass a variant, each row is
    /// compared with the row that has that variant and the same values. If you pass PATH=VALUE, each row is compared with the
    /// row that has the same variant and that value. Pass the option twice, once in each form, to compare every row with a
    /// single baseline.
    #[arg(long, value_name = "BASELINE", help_heading = "Metrics")]
    pub against: Vec<String>,

    /// Plot the metrics as .svg, .pdf or .png
    ///
    /// One varied field is the horizontal axis, and the variants and any other field are the curves. A metric such as `every-1s:throughput` is
    /// plotted over time. If you select no metrics, the plot shows the share of the runs with
    /// each kind of failure. The plotted data is also saved in the same directory, as .csv (long format, one value per row) and .dat (wide
    /// format).
    #[arg(long, value_name = "FILE", help_heading = "Plot")]
    pub plot: Option<PathBuf>,
    /// Plot options.
    #[command(flatten)]
    pub style: PlotArgs,

    /// Record every run, not just failures and the summary
    #[arg(long, help_heading = "Search")]
    pub every_run: bool,
    /// Time, memory and thread limits.
    #[command(flatten)]
    pub budget: Budget,
}

impl SweepArgs {
    pub(crate) fn to_options(&self) -> Options {
        let mut options = self.search.sweep_options(self.seeds.selected());
        options.variants.clone_from(&self.variant);
        options.parameters = self.vary.iter().map(VariedParameter::to_parameter).collect();
        options.extra_nodes.clone_from(&self.extra_nodes);
        options.injected_bugs.clone_from(&self.overrides.bugs);
        options.expect = self.expect.map(Expected::name);
        options.stop_at = self.until_violation.then_some(StopAt::Violation).or(options.stop_at);
        options.metrics.clone_from(&self.metrics);
        if self.plot.is_some() && !self.chaos.is_set() {
            options.default_metrics.push("violations".to_owned());
        }
        options.custom_metrics = self.define.iter().map(|metric| metric.text.clone()).collect();
        options.baseline.clone_from(&self.against);
        options.chaos = self.chaos.is_set();
        options.every_run = self.every_run;
        options.limits = self.budget.limits();
        options
    }
}

impl VariedParameter {
    pub(crate) fn to_parameter(&self) -> Parameter {
        Parameter::new(&self.path, self.changes.iter().map(|change| change.value.clone()))
    }
}

/// The options with which an artefact runs a command that prints the tables of a sweep.
#[derive(Args, Debug)]
pub(crate) struct TableArgs {
    /// Also write the summary of each row to this file, as JSON Lines
    #[arg(long, value_name = "FILE", hide = true)]
    pub summaries: Option<PathBuf>,
}

/// Plot options.
#[derive(Args, Debug, Default)]
pub(crate) struct PlotArgs {
    /// Put this varied field, or `variant`, on the horizontal axis
    ///
    /// A field is named by its path, or by the last part of that. The default is the numeric field with the most values.
    #[arg(long, value_name = "FIELD", requires = "plot", help_heading = "Plot")]
    pub x_axis: Option<String>,
    /// Draw a curve for each value of these fields, or each `variant`
    ///
    /// This is the default for a field without another role.
    #[arg(long, value_name = "FIELDS", value_delimiter = ',', requires = "plot", help_heading = "Plot")]
    pub curves: Vec<String>,
    /// Draw a panel for each value of these fields, or each `variant`
    #[arg(long, value_name = "FIELDS", value_delimiter = ',', requires = "plot", help_heading = "Plot")]
    pub panels: Vec<String>,
    /// Draw a heatmap of two varied fields instead of curves
    #[arg(long, requires = "plot", conflicts_with_all = ["versus", "distribution"], help_heading = "Plot")]
    pub heatmap: bool,
    /// Label a metric, field, value or variant, e.g. 'stale-reads=Stale reads'
    ///
    /// A name such as `nodes:3` is a value of only one field. May be repeated.
    #[arg(long, value_name = "NAME=TEXT", value_parser = parse_label, requires = "plot", help_heading = "Plot")]
    pub label: Vec<(String, String)>,
    /// Set the range or scale of an axis, e.g. stale-reads=0..50
    ///
    /// NAME is a metric or a varied field. AXIS is a range, a scale (`log` or `linear`), or both: `1..100,log`. In a
    /// heatmap, a metric's range is the colour scale. An arrow and a warning mark the values that a range cuts off.
    #[arg(long, value_name = "NAME=AXIS", value_parser = parse_axis, requires = "plot", help_heading = "Plot")]
    pub axis: Vec<(String, Axis)>,
    /// Plot the other metrics against this one, e.g. throughput
    ///
    /// It must be one of the selected metrics. Each curve follows the values of `--x-axis`, or of the first varied field.
    #[arg(long, value_name = "METRIC", requires = "plot", help_heading = "Plot")]
    pub versus: Option<String>,
    /// Draw one distribution curve per row, for a metric such as election
    ///
    /// This is the default if no field is varied, or one whose values are not numbers.
    #[arg(long, requires = "plot", help_heading = "Plot")]
    pub distribution: bool,
    /// Printed size of the plot, e.g. 240pt or 3.3x2in
    ///
    /// Give a width and optionally a height, in pt, in, cm or mm. The panels are arranged to fit, and the labels are 8 pt high
    /// unless that leaves too little room.
    #[arg(long, value_name = "SIZE", value_parser = super::plot_size::parse, requires = "plot", help_heading = "Plot")]
    pub plot_size: Option<anachron::sweeps::PlotSize>,
    /// Title of the plot
    ///
    /// Pass an empty string to omit the title and subtitle, for a figure that has its own caption.
    #[arg(long, value_name = "TEXT", requires = "plot", help_heading = "Plot")]
    pub title: Option<String>,
}

impl PlotArgs {
    pub(crate) fn to_style(&self) -> PlotStyle {
        let mut style = PlotStyle::default();
        (style.title, style.labels, style.axes) = (self.title.clone(), self.label.clone(), self.axis.clone());
        style.versus.clone_from(&self.versus);
        style.distributions = self.distribution;
        style.size = self.plot_size;
        style.x_axis.clone_from(&self.x_axis);
        style.curves.clone_from(&self.curves);
        style.panels.clone_from(&self.panels);
        style.heatmap = self.heatmap;
        style
    }
}

pub(super) const COMPARE_HELP: &str = "\
Examples:
  anachron compare my-scenario.json
  anachron compare --strategy raft,abd --nodes 5
  anachron compare my-scenario.json raft-read-index abd lamport-one --plot costs.svg

Exit codes: 0 finished (even with violations), 2 invalid input, 3 step limit
reached, 5 empty seed range or a warning with --strict";

/// Arguments of `compare`.
#[derive(Args, Debug)]
pub(crate) struct CompareArgs {
    /// Built-in scenario or scenario file with a read/write register workload; optional with --strategy or --bin
    #[arg(value_name = "SCENARIO", required_unless_present_any = ["strategy", "bin"])]
    pub scenario: Option<OsString>,
    /// The flags that build or modify the scenario.
    #[command(flatten)]
    pub flags: super::FlagArgs,
    /// A node program.
    #[command(flatten)]
    pub program: super::ProgramArgs,
    /// Modes or strategies to compare (see `anachron list --modes`) [default: all that support the scenario]
    #[arg(value_name = "MODE")]
    pub modes: Vec<OsString>,
    /// The seeds.
    #[command(flatten)]
    pub seeds: SeedArgs,
    /// Override a scenario field, e.g. cluster.network.latency=5ms
    #[arg(long = "set", value_name = "PATH=VALUE", value_parser = parse_change)]
    pub set: Vec<Change>,
    /// Also show all columns and notes
    #[arg(short, long)]
    pub verbose: bool,
    /// The options with which an artefact runs the command.
    #[command(flatten)]
    pub tables: TableArgs,
    /// Exit with code 5 if a fault, command, option or operation was not exercised
    ///
    /// Without this option, that is a warning. A scenario can accept it in its `allow_idle` field.
    #[arg(long)]
    pub strict: bool,
    /// Plot the comparison as .svg, .pdf or .png
    #[arg(long, value_name = "FILE")]
    pub plot: Option<PathBuf>,
    /// Time, memory and thread limits.
    #[command(flatten)]
    pub budget: Budget,
}

pub(super) const MERGE_HELP: &str = "\
Examples:
  anachron merge shard-*.jsonl --out all.jsonl
  anachron merge all.jsonl --metric throughput --plot a.svg
  anachron merge all.jsonl --variant raft --out raft.csv

Exit codes: those of the undivided search, such as 1 for a violation;
2 invalid input, 3 the search is unfinished";

/// Arguments of `merge`.
#[derive(Args, Debug)]
pub(crate) struct MergeArgs {
    /// Files written by the `--out` option of `sweep`, `campaign`, `test` or `cluster`, in any order
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Write the combined results to this .jsonl or .csv file
    #[arg(short, long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// Overwrite the `--out` file even if it contains seeds missing from the inputs
    #[arg(long, requires = "out")]
    pub replace: bool,
    /// Exit with code 5 if a fault, command, option or operation was not exercised
    #[arg(long)]
    pub strict: bool,
    /// Accept a warning under --strict, e.g. allow_idle.partition=intended
    #[arg(long, value_name = "PATH=VALUE", value_parser = parse_change)]
    pub set: Vec<Change>,
    /// Keep only the rows of this variant or mode, or those with a value, e.g. loss=0
    ///
    /// May be repeated.
    #[arg(long, value_name = "NAME")]
    pub variant: Vec<String>,
    /// Show the differences from a baseline: a variant or PATH=VALUE
    #[arg(long, value_name = "BASELINE")]
    pub against: Vec<String>,
    /// Also show all columns and notes, and each variant's anomalies
    #[arg(short, long)]
    pub verbose: bool,
    /// The options with which an artefact runs the command.
    #[command(flatten)]
    pub tables: TableArgs,
    /// Print and plot only these of the saved metrics
    ///
    /// Any percentile of a saved distribution can be named. The `--out` file keeps all metrics.
    #[arg(long = "metric", aliases = ["measure", "metrics", "measures"], value_name = "NAMES", value_delimiter = ',')]
    pub metrics: Vec<String>,
    /// Write an HTML report in which each cell opens its run
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Write the results as JUnit XML, with replay commands
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Path of the scenario file, for replay commands and the report [default: as given to `sweep`]
    #[arg(long, value_name = "FILE")]
    pub scenario: Option<PathBuf>,
    /// Plot the metrics as .svg, .pdf or .png
    #[arg(long, value_name = "FILE", help_heading = "Plot")]
    pub plot: Option<PathBuf>,
    /// Plot options.
    #[command(flatten)]
    pub style: PlotArgs,
}
