//! What can be asked of a sweep, and of the files that sweeps write.

use std::ffi::OsString;
use std::path::PathBuf;

use anachron_experiment::measure::Own;
use anachron_scenario::Change;
use clap::Args;

use super::Budget;
use super::values::{
    Expected, Seeds, Shard, Varied, parse_axis, parse_axis_look, parse_change, parse_expected, parse_label,
    parse_seeds, parse_shard,
};
use anachron_report::plot::Axis;

/// How `sweep` is called.
pub(super) const EXAMPLES: &str = "\
Examples:
  anachron sweep lost-acked-write-on-failover --seeds 0..1000
  anachron sweep my-scenario.json --vary cluster.network.latency=1ms,5ms,20ms
  anachron sweep my-scenario.json --seeds 0..1_000_000 --out all.jsonl
  anachron sweep my-scenario.json --seeds 0..1_000_000 --resume all.jsonl
  anachron sweep my-scenario.json --seeds 0..1_000_000 --shard 3/10 --out part-3.jsonl";

/// `sweep`
#[allow(clippy::struct_excessive_bools)] // each is a flag of its own on the command line
#[derive(Args, Debug)]
pub(crate) struct SweepArgs {
    /// A story of the catalogue (see `anachron list`), or a scenario file
    #[arg(value_name = "SCENARIO")]
    pub story: OsString,
    /// Which seeds: `A..B` (without B), `A..=B` (with B), or one [default: 0..1000]
    #[arg(long, value_name = "SEEDS", value_parser = parse_seeds)]
    pub seeds: Option<Seeds>,
    /// Under which strategy; may be given more than once [default: all of the story]
    #[arg(long, value_name = "NAME")]
    pub variant: Vec<String>,
    /// Sweep each of several values of a field of the story, with the same seeds: `cluster.network.latency=1ms,5ms`;
    /// or each setting of a list that the story has in `settings`, by the list's name. Given more than once, every
    /// combination
    #[arg(long, value_name = "PATH=V1,V2,…", value_parser = parse_axis)]
    pub vary: Vec<Varied>,
    /// Change a field of the story first, for all rows: `cluster.nodes=5`; may be given more than once
    #[arg(long = "set", value_name = "PATH=VALUE", value_parser = parse_change)]
    pub set: Vec<Change>,
    /// Compare every row with this variant at the same point, or with this point (`PATH=VALUE`) of the same variant; both
    /// name one row [default: the first row]
    #[arg(long, value_name = "VARIANT|PATH=VALUE")]
    pub against: Vec<String>,
    /// Give the strategy a known bug (see `anachron list --strategies`); may be given more than once
    #[arg(long = "inject-bug", aliases = ["weaken", "weakening"], value_name = "NAME")]
    pub weaken: Vec<String>,
    /// Measure this, too: `stale-reads,latency.read.ok.p99`, `all` (see `anachron list --metrics`)
    #[arg(long = "metric", aliases = ["measure", "metrics", "measures"], value_name = "NAMES", value_delimiter = ',')]
    pub measure: Vec<String>,
    /// Measure something of your own: `slow = took > 50ms where f = read` (docs/guides/measure-and-plot.md); may be given more than once
    #[arg(long, value_name = "NAME=VALUE", value_parser = Own::parse)]
    pub define: Vec<Own>,
    /// Draw what is measured [default: violations], as SVG, PDF or PNG: curves over a field that is varied, a heatmap over
    /// two. The numbers are beside it: a line each in the `.csv`, in columns in the `.dat`
    #[arg(long, value_name = "FILE.svg")]
    pub plot: Option<PathBuf>,
    /// How the picture looks.
    #[command(flatten)]
    pub look: PlotArgs,
    /// End with 0 if this comes out for every seed and with 1 if not
    #[arg(long, value_name = "VERDICT[:KIND]", value_parser = parse_expected)]
    pub expect: Option<Expected>,
    /// Stop at the first seed with a violation
    #[arg(long, conflicts_with_all = ["fail_fast", "shard"])]
    pub until_violation: bool,
    /// Stop at the first seed that is no pass: not as expected, a violation, or anything else that is wrong
    #[arg(long, conflicts_with = "shard")]
    pub fail_fast: bool,
    /// Write the results to a file while they come: `.jsonl` or `.csv`. A sweep that is there already is kept
    #[arg(long, value_name = "FILE", help_heading = "Results that last")]
    pub out: Option<PathBuf>,
    /// Go on where this file of an earlier call ends, or begin it
    #[arg(long, value_name = "FILE", conflicts_with = "out", help_heading = "Results that last")]
    pub resume: Option<PathBuf>,
    /// Begin anew where the file of `--out` has results already
    #[arg(long, requires = "out", help_heading = "Results that last")]
    pub replace: bool,
    /// Write every run to the file, not only the findings and the summary
    #[arg(long, help_heading = "Results that last")]
    pub every_run: bool,
    /// Sweep one of so many parts of the range: `3/10`. Code 0 means that the part is complete, whatever was found
    #[arg(long, value_name = "N/OF", value_parser = parse_shard, help_heading = "Results that last")]
    pub shard: Option<Shard>,
    /// What the search may take for each seed.
    #[command(flatten)]
    pub budget: Budget,
}

/// How a picture looks.
#[derive(Args, Debug, Default)]
pub(crate) struct PlotArgs {
    /// Call a measure, a varied field or a variant so in the picture: `stale-reads=Stale reads`; may be given more than once
    #[arg(long, value_name = "NAME=WORDS", value_parser = parse_label, requires = "plot", help_heading = "Pictures")]
    pub label: Vec<(String, String)>,
    /// Fix the axis of a measure or a varied field: `stale-reads=0..50`, `cluster.network.latency=log` or `=linear`, both with a
    /// comma: `=1..100,log`
    #[arg(long, value_name = "NAME=AXIS", value_parser = parse_axis_look, requires = "plot", help_heading = "Pictures")]
    pub axis: Vec<(String, Axis)>,
    /// The headline; an empty one leaves it out, with the note below it, for a figure with a caption
    #[arg(long, value_name = "WORDS", requires = "plot", help_heading = "Pictures")]
    pub title: Option<String>,
}

impl PlotArgs {
    /// What something is called. The words for a measure are those for the same of a region, behind its name.
    pub(crate) fn words(&self, name: &str) -> String {
        let label = |name: &str| self.label.iter().find(|(of, _)| of == name).map(|(_, words)| words.clone());
        let of_whom = || {
            let (who, measure) = name.split_once(':')?;
            let is_known = label(who).is_some() || label(measure).is_some();
            is_known.then(|| format!("{}: {}", self.words(who), self.words(measure)))
        };
        label(name).or_else(of_whom).unwrap_or_else(|| name.to_owned())
    }

    /// How an axis is to be. That of a measure is that of its percentiles, too, and of the same in each region.
    pub(crate) fn axis(&self, name: &str) -> Axis {
        let name = name.split_once(':').map_or(name, |(_, measure)| measure);
        let is_it =
            |of: &str| name.strip_prefix(of).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
        self.axis.iter().find(|(of, _)| is_it(of)).map_or_else(Axis::default, |(_, axis)| *axis)
    }
}

/// `compare`
#[derive(Args, Debug)]
pub(crate) struct CompareArgs {
    /// A story of the catalogue (see `anachron list`), or a scenario file; its clients read and write registers
    #[arg(value_name = "SCENARIO")]
    pub story: OsString,
    /// Modes of strategies (see `anachron list --strategies`) [default: all that fit]
    #[arg(value_name = "MODE")]
    pub mode: Vec<OsString>,
    /// Which seeds: `A..B` (without B), `A..=B` (with B), or one
    #[arg(long, value_name = "SEEDS", default_value = "0..100", value_parser = parse_seeds)]
    pub seeds: Seeds,
    /// Draw it, as SVG, PDF or PNG
    #[arg(long, value_name = "FILE.svg")]
    pub plot: Option<PathBuf>,
    /// What the search may take for each seed.
    #[command(flatten)]
    pub budget: Budget,
}

/// `merge`
#[derive(Args, Debug)]
pub(crate) struct MergeArgs {
    /// Files that `sweep --out` has written, in any order
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Where the whole goes: the same bytes as one sweep of the whole range
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
    /// Write over the file of `--out`, even if it has seeds that these files lack
    #[arg(long)]
    pub replace: bool,
    /// Draw what was measured, as `sweep --plot` does
    #[arg(long, value_name = "FILE.svg")]
    pub plot: Option<PathBuf>,
    /// How the picture looks.
    #[command(flatten)]
    pub look: PlotArgs,
}
