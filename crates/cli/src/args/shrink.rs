//! What `shrink`, `mutants`, `artefact` and `reproduce` can be asked.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::Args;

use super::values::{parse_count, parse_whole};
use super::{Budget, Played};

/// `shrink`
#[derive(Args, Debug)]
pub(crate) struct ShrinkArgs {
    /// A story of the catalogue (see `anachron list`), or a scenario file
    #[arg(value_name = "SCENARIO")]
    pub story: OsString,
    /// The seed of the run that fails [default: the variant's own]
    #[arg(long, value_name = "N", value_parser = parse_whole)]
    pub seed: Option<u64>,
    /// Under which strategy [default: the story's first]
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,
    /// Write the story to a file [default: print it]
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// Stop after so many runs, with the smallest that was found [default: 30,000; of a program 1,000]
    #[arg(long = "max-runs", alias = "most-runs", value_name = "N", value_parser = parse_count)]
    pub most_runs: Option<u64>,
    /// A program in place of a strategy.
    #[command(flatten)]
    pub played: Played,
    /// What the search may take for each run.
    #[command(flatten)]
    pub budget: Budget,
}

/// `mutants`
#[derive(Args, Debug)]
pub(crate) struct MutantsArgs {
    /// Known bugs, or strategies for all of theirs (see `anachron list --strategies`) [default: all of all]
    #[arg(value_name = "BUG")]
    pub weakening: Vec<String>,
    /// With how many seeds each mode is run
    #[arg(long, value_name = "N", default_value_t = 200, value_parser = parse_count)]
    pub seeds: u64,
    /// Look for a bug that they don't show with so many
    #[arg(long = "max-seeds", alias = "most-seeds", value_name = "N", default_value_t = 2_000, value_parser = parse_count)]
    pub most_seeds: u64,
    /// Write the smallest case of each bug into this folder, as a story
    #[arg(long, value_name = "DIR")]
    pub cases: Option<PathBuf>,
    /// Write the figures into this file, as a page in Markdown
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Look for the smallest case of each bug with so many runs at most
    #[arg(long = "max-runs", alias = "most-runs", value_name = "N", default_value_t = 20_000, value_parser = parse_count)]
    pub most_runs: u64,
    /// What the search may take for each run.
    #[command(flatten)]
    pub budget: Budget,
}

/// `artefact`
#[derive(Args, Debug)]
pub(crate) struct ArtefactArgs {
    /// The new folder
    #[arg(value_name = "DIR")]
    pub folder: PathBuf,
    /// The commands, one a line; a line that begins with `#` is the title of the next
    pub figures: PathBuf,
    /// The licence of the data, by its SPDX name
    #[arg(long, value_name = "NAME", default_value = "CC-BY-4.0")]
    pub licence: String,
    /// Leave the program and the container out: who runs it again brings Anachron along
    #[arg(long)]
    pub without_program: bool,
}

/// `reproduce`
#[derive(Args, Debug)]
pub(crate) struct ReproduceArgs {
    /// Only figures with one of these words in their names; a folder that `artefact` made comes first
    #[arg(value_name = "DIR|WORD")]
    pub filter: Vec<String>,
    /// Figures of your own, in a file like `scenarios/published/figures.json`
    #[arg(long, value_name = "FILE")]
    pub figures: Option<PathBuf>,
    /// Run so many seeds for each figure [default: as many as the figure says]
    #[arg(long, value_name = "N", value_parser = parse_count)]
    pub seeds: Option<u64>,
    /// Write what came out into this file, as a page in Markdown
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// What the search may take for each run.
    #[command(flatten)]
    pub budget: Budget,
}
