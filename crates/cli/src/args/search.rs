//! The arguments that `sweep`, `campaign`, `test` and `cluster` share.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anachron::sweeps::{self, Options, Results, RunIdentity, Shard, StopAt, Storage};
use anachron_report::notice::{Failure, Notice};
use clap::Args;

use super::values::{Seeds, parse_seed, parse_seeds, parse_shard, parse_time};
use crate::exit::CliError;

/// The seeds of `sweep`, `campaign` and `compare`.
#[derive(Args, Debug)]
pub(crate) struct SeedArgs {
    /// Number of seeds, or a range: A..B (excluding B) or A..=B
    ///
    /// A number N runs the seeds 0..N. The default is 1000 for `sweep` and for a campaign of named modes or a scenario, and otherwise 100.
    #[arg(long, visible_alias = "seed-count", value_name = "N|RANGE", value_parser = parse_seeds, help_heading = "Search")]
    seeds: Option<Seeds>,
    /// Run only this seed
    #[arg(long, value_name = "N", value_parser = parse_seed, conflicts_with = "seeds", help_heading = "Search")]
    seed: Option<Seeds>,
}

impl SeedArgs {
    /// Returns the selected seeds.
    pub(crate) fn selected(&self) -> Option<Seeds> {
        self.seeds.or(self.seed)
    }
}

/// The option with which `test` and `cluster` confirm a replay.
#[derive(Args, Debug)]
pub(crate) struct ReplayArgs {
    /// Exit with code 4 unless the run has this identity or fingerprint
    ///
    /// An identity consists of the versions of the engine and the host simulation, a hash of the scripts and binaries, and the
    /// run's fingerprint. The replay command of each failing run includes it.
    #[arg(long, value_name = "IDENTITY", conflicts_with_all = SEARCH_IDS)]
    pub expect_run: Option<RunIdentity>,
}

impl ReplayArgs {
    /// Returns a failure if a run is not the expected one. `identity` is called only if a run is expected.
    pub(crate) fn mismatch(&self, identity: impl FnOnce() -> RunIdentity) -> Option<Notice> {
        let expected = self.expect_run.as_ref()?;
        let text = format!("this is not the original run: {}", identity().difference(expected)?);
        let hint = "to test this seed as it is today, for example after a fix, remove `--expect-run`";
        Some(Notice::failure(Failure::Diverged, "different-run", text).with_hint(hint))
    }
}

/// The options of a search over many seeds.
#[derive(Args, Debug)]
pub(crate) struct SearchArgs {
    /// Start no further seed after this much real time
    ///
    /// The number of seeds is unlimited unless `--seeds` or `--shard` is given.
    #[arg(id = "search_time", long = "time", value_name = "TIME", value_parser = parse_time, help_heading = "Search")]
    pub time: Option<Duration>,
    /// Continue after a failure, and group the failures by cause
    ///
    /// This is the default for `sweep` and `campaign`, and whenever the results are saved.
    #[arg(long, help_heading = "Search")]
    keep_going: bool,
    /// Stop at the first run that does not pass
    ///
    /// This is the default for `test` and `cluster`, unless the results are saved.
    #[arg(long, conflicts_with_all = ["keep_going", "shard"], help_heading = "Search")]
    fail_fast: bool,
    /// Write results to a .jsonl or .csv file as they arrive
    ///
    /// Pass `--replace` to overwrite the results of an earlier search.
    #[arg(short, long, value_name = "FILE", help_heading = "Search")]
    pub out: Option<PathBuf>,
    /// Resume the search saved in this file, or start it if the file does not exist
    ///
    /// The file of a `sweep` or a `campaign` records its scenario and options, so only a node program must be named again.
    #[arg(long, value_name = "FILE", conflicts_with = "out", help_heading = "Search")]
    resume: Option<PathBuf>,
    /// Overwrite the results in the `--out` file
    #[arg(long, requires = "out", help_heading = "Search")]
    replace: bool,
    /// Run only one shard of the seed range, e.g. 3/10
    ///
    /// A shard that is saved exits with code 0 when it is complete, even if some runs failed. Combine the shards' files with
    /// `anachron merge`, which exits as the undivided search would.
    #[arg(long, value_name = "N/TOTAL", value_parser = parse_shard, help_heading = "Search")]
    shard: Option<Shard>,
}

/// The IDs of the arguments that make `test` or `cluster` run many seeds.
pub(super) const SEARCH_IDS: [&str; 7] =
    ["seeds", "search_time", "keep_going", "fail_fast", "out", "resume", "shard"];

/// The seeds of a search of slow programs or of every mode, if it has no range, count or time.
pub(crate) const DEFAULT_SEEDS: Range<u64> = 0..100;

impl SearchArgs {
    /// Returns the file for the results.
    pub(crate) fn file(&self) -> Option<&PathBuf> {
        self.out.as_ref().or(self.resume.as_ref())
    }

    /// Returns the file to resume and the description of its search, if the file exists. Fails if this build cannot draw its runs.
    pub(crate) fn saved(&self) -> Result<Option<(&Path, Results)>, CliError> {
        let Some(path) = self.resume.as_deref().filter(|path| path.is_file()) else { return Ok(None) };
        let Some(results) = Results::open_header(path)? else { return Ok(None) };
        sweeps::ensure_generator(&results)?;
        Ok(Some((path, results)))
    }

    /// Returns the options for `sweep`.
    pub(crate) fn sweep_options(&self, seeds: Option<Seeds>) -> Options {
        let mut options = Options::default();
        options.seeds = seeds.map(|seeds| seeds.first..seeds.end);
        options.time = self.time;
        options.commit = super::COMMIT;
        options.shard = self.shard;
        options.stop_at = self.fail_fast.then_some(StopAt::Failure);
        options.storage = match (self.resume.clone(), self.out.clone()) {
            (Some(path), _) => Storage::Resume(path),
            (None, Some(path)) if self.replace => Storage::Replace(path),
            (None, Some(path)) => Storage::Create(path),
            (None, None) => Storage::None,
        };
        options
    }

    /// Returns the options for `campaign`, which runs `default_seeds` unless the arguments or a file say otherwise.
    pub(crate) fn options(
        &self,
        seeds: Option<Seeds>,
        default_seeds: Range<u64>,
    ) -> Result<Options, CliError> {
        if self.shard.is_some() && self.file().is_none() {
            return Err(CliError::usage("`--shard` requires `--out` or `--resume`").with_hint(
                "a shard's exit code ignores its failures, so save its results for `anachron merge`",
            ));
        }
        let mut options = self.sweep_options(seeds);
        let is_resumed =
            self.resume.as_ref().is_some_and(|path| fs::metadata(path).is_ok_and(|file| file.len() > 0));
        match &options.seeds {
            Some(seeds) if seeds.is_empty() => {
                return Err(sweeps::Error::EmptySeedRange(seeds.clone()).into());
            }
            None if (self.time.is_none() || self.shard.is_some()) && !is_resumed => {
                options.seeds = Some(default_seeds);
            }
            _ => {}
        }
        Ok(options)
    }

    /// Returns the options for `test` or `cluster`, or `None` if it is to run a single seed.
    pub(crate) fn options_if_requested(&self, seeds: Option<Seeds>) -> Result<Option<Options>, CliError> {
        let options = self.program_options(seeds)?;
        let has_extent = seeds.is_some() || self.time.is_some();
        Ok((has_extent || self.runs_all_seeds() || self.fail_fast).then_some(options))
    }

    /// Returns the options for a search by `test` or `cluster`.
    pub(crate) fn program_options(&self, seeds: Option<Seeds>) -> Result<Options, CliError> {
        let mut options = self.options(seeds, DEFAULT_SEEDS)?;
        options.stop_at = options.stop_at.or((!self.runs_all_seeds()).then_some(StopAt::Failure));
        options.every_run = true;
        Ok(options)
    }

    fn runs_all_seeds(&self) -> bool {
        self.keep_going || self.file().is_some()
    }
}
