//! Plans and runs a sweep.

use std::ops::{ControlFlow, Range};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use anachron_experiment::metrics::{Metrics, statistic_names};
use anachron_experiment::sweep::{Outcome, in_batches, sweep_together};
use anachron_experiment::{Experiment, RunResult};

use super::file::{Appender, StoredSweep, SweepFile};
use super::header::Header;
use super::metrics::{self, CustomMetric};
use super::tally::Expectation;
use super::{Error, Limits, Mismatch, Options, Results, RunRecord, StopAt, Storage};
use crate::output::{Outputs, display_path};
use crate::scenarios::{Source, ensure_memory, strategy_warning};

/// A function that runs one seed of an input that is not a scenario, such as a cluster file. It returns `None` if interrupted.
pub(crate) type Runner = Arc<dyn Fn(u64, &AtomicBool) -> Option<Outcome> + Send + Sync>;

/// A sweep that has been validated and is ready to run. No file is modified until it runs.
pub struct Sweep {
    results: Results,
    /// The scenario and experiment of each row.
    experiments: Vec<(Source, Experiment)>,
    /// The function that runs the seeds of a sweep without experiments. Such a sweep has a single row.
    runner: Option<Runner>,
    expectation: Option<Expectation>,
    limits: Limits,
    outputs: Outputs,
    file: Option<SweepFile>,
    /// The part of the sweep that `file` already holds.
    stored: Option<StoredSweep>,
    warnings: Vec<String>,
}

impl Sweep {
    /// Plans a sweep, and loads any results that its file already holds.
    ///
    /// # Errors
    /// Fails if an option is invalid, or if the file is unusable or belongs to another sweep.
    pub fn new(source: &Source, options: &Options) -> Result<Self, Error> {
        let resumed = read_resumed(options)?;
        let header = Header::new(source, options, resumed.as_ref().map(|stored| &stored.header))?;
        let custom =
            header.custom_metrics.iter().map(|text| CustomMetric::parse(text).map_err(Error::Syntax));
        let custom = custom.collect::<Result<Vec<_>, _>>()?;
        let (mut experiments, mut warnings) = (Vec::new(), Vec::new());
        for case in &header.cases {
            let source = case.source(source, &header.injected_bugs)?;
            let variant = source.variant(Some(&case.variant))?;
            let mut experiment = source.experiment(variant)?;
            experiment.own.clone_from(&custom);
            if let Some(warning) = strategy_warning(variant).filter(|warning| !warnings.contains(warning)) {
                warnings.push(warning);
            }
            experiments.push((source, experiment));
        }
        Self { warnings, ..Self::from_experiments(header, experiments, options.limits)? }
            .with_storage(options, resumed)
    }

    /// Plans a single-row sweep that calls `runner` for each seed. `name` and `digest` identify the `input` file.
    #[cfg(feature = "clusters")]
    pub(crate) fn with_runner(
        input: &Path,
        name: &str,
        digest: &str,
        options: &Options,
        runner: Runner,
    ) -> Result<Self, Error> {
        let resumed = read_resumed(options)?;
        let header =
            Header::with_one_row(name, digest, options, resumed.as_ref().map(|stored| &stored.header))?;
        let sweep = Self::from_header(header, Outputs::new(&[input]), options.limits)?;
        Self { runner: Some(runner), ..sweep }.with_storage(options, resumed)
    }

    /// Opens the sweep's file, and loads the results that it holds.
    fn with_storage(self, options: &Options, resumed: Option<StoredSweep>) -> Result<Self, Error> {
        let mut sweep = self;
        let stored = match &options.storage {
            Storage::Create(path) => read_finished(path, &sweep.results.header).map_err(Error::occupied)?,
            _ => resumed.map(|stored| sweep.validate_resumed(stored)).transpose()?,
        };
        sweep.file =
            options.storage.path().map(|path| SweepFile::open(path, &mut sweep.outputs)).transpose()?;
        if let Some(progress) = stored.as_ref().and_then(|stored| stored.progress.clone()) {
            sweep.results.progress = progress;
        }
        Ok(Self { stored, ..sweep })
    }

    /// Plans a sweep that has no file. `experiments` has one element per case of the header.
    pub(super) fn from_experiments(
        mut header: Header,
        mut experiments: Vec<(Source, Experiment)>,
        limits: Limits,
    ) -> Result<Self, Error> {
        let (source, first) = &experiments[0];
        let outputs = Outputs::new(&[source.path.as_deref().unwrap_or(source.file.as_ref())]);
        if header.statistics.is_empty() {
            header.metrics = metrics::select(first, &header.metrics)?;
            header.statistics = statistic_names(first, &header.metrics);
        }
        for (_, experiment) in &mut experiments {
            ensure_memory(experiment, limits.threads.get())?;
            experiment.prepare_for(header.statistics.iter().map(String::as_str));
        }
        Ok(Self { experiments, ..Self::from_header(header, outputs, limits)? })
    }

    fn from_header(header: Header, outputs: Outputs, limits: Limits) -> Result<Self, Error> {
        let expectation = header.expect.as_deref().map(Expectation::parse).transpose()?;
        let results = Results::new(header, None)?;
        Ok(Self {
            results,
            experiments: Vec::new(),
            runner: None,
            expectation,
            limits,
            outputs,
            file: None,
            stored: None,
            warnings: Vec::new(),
        })
    }

    fn validate_resumed(&mut self, stored: StoredSweep) -> Result<StoredSweep, Error> {
        let (header, path) = (&self.results.header, stored.path.clone());
        let seeds = stored.header.seeds();
        let seed_mismatch = (seeds != header.seeds()).then_some(Mismatch::Seeds(seeds));
        if let Some(mismatch) = seed_mismatch.or_else(|| header.mismatch(&stored.header)) {
            return Err(Error::ResumeMismatch { path, mismatch });
        }
        if let Some(reason) = stored.corruption.clone() {
            let Some(progress) = &stored.progress else {
                return Err(Error::ResumeCorrupted { path, reason });
            };
            let (path, seed) = (display_path(&path), progress.next_seed);
            self.warnings.push(format!("warning: {path}: {reason}; resuming from seed {seed}"));
        }
        Ok(stored)
    }

    /// Returns the results so far, which are empty unless some were loaded from the sweep file.
    pub fn results(&self) -> &Results {
        &self.results
    }

    /// Returns the seeds that have not run yet.
    pub fn remaining_seeds(&self) -> Range<u64> {
        let Results { header, progress, .. } = &self.results;
        progress.next_seed..if progress.is_complete { progress.next_seed } else { header.end_seed }
    }

    /// Returns warnings about questionable strategy options, and about corrupted lines whose seeds will be
    /// run again.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Returns the set of output files. A file opened through it cannot overwrite the scenario or the sweep file.
    pub fn outputs(&mut self) -> &mut Outputs {
        &mut self.outputs
    }

    /// Runs the remaining seeds.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn run(self) -> Result<Results, Error> {
        self.run_with(&AtomicBool::new(false), |_| ControlFlow::Continue(()))
    }

    /// Runs the remaining seeds, and passes the runs of each seed to `observer`, in seed order.
    ///
    /// If `interrupted` is set or `observer` breaks, the results are incomplete and the file can be resumed.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn run_with(
        mut self,
        interrupted: &AtomicBool,
        mut observer: impl FnMut(&[RunRecord<'_>]) -> ControlFlow<()> + Send,
    ) -> Result<Results, Error> {
        let file = self.file.take().filter(|_| !self.stored.as_ref().is_some_and(StoredSweep::is_final));
        let mut appender =
            file.map(|file| file.append(&self.results.header, self.stored.as_ref())).transpose()?;
        self.run_seeds(appender.as_mut(), interrupted, &mut observer)?;
        let Self { mut results, experiments, .. } = self;
        results.progress.is_complete |= results.progress.next_seed == results.header.end_seed;
        appender.map_or(Ok(()), |appender| appender.finish(&results))?;
        results.replay_commands = replay_commands(&results, &experiments)?;
        Ok(results)
    }

    fn run_seeds(
        &mut self,
        mut appender: Option<&mut Appender>,
        interrupted: &AtomicBool,
        observer: &mut (dyn FnMut(&[RunRecord<'_>]) -> ControlFlow<()> + Send),
    ) -> Result<(), Error> {
        let (seeds, limits, expectation) = (self.remaining_seeds(), self.limits, self.expectation);
        let Results { header, progress, baselines, .. } = &mut self.results;
        let header = &*header;
        let measure = |experiment: &Experiment, run: &RunResult| {
            if header.metrics.is_empty() {
                return Metrics::default();
            }
            let mut run_metrics = Metrics::with_groups(experiment, run, &header.metrics);
            run_metrics.retain(&header.metrics);
            run_metrics
        };
        let mut save_result = Ok(());
        let mut on_seed = |runs: &[(Outcome, Metrics)]| {
            let mut records = Vec::with_capacity(runs.len());
            for (index, ((outcome, run_metrics), tally)) in runs.iter().zip(&mut progress.tallies).enumerate()
            {
                let passed = tally.add(outcome, expectation);
                tally.metrics.add(run_metrics);
                if baselines[index] != index {
                    tally.pairs.add(run_metrics, &runs[baselines[index]].1);
                }
                records.push(RunRecord {
                    header,
                    case: &header.cases[index],
                    outcome,
                    metrics: run_metrics,
                    passed,
                });
            }
            progress.next_seed += 1;
            progress.is_complete = records.iter().any(|record| match header.stop_at {
                Some(StopAt::Violation) => record.is_violation(),
                Some(StopAt::Failure) => !record.passed,
                None => false,
            });
            save_result = appender.as_mut().map_or(Ok(()), |appender| appender.add(&records, progress));
            observer(&records)?;
            if progress.is_complete || save_result.is_err() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        };
        if let Some(runner) = &self.runner {
            let run = |seed| runner(seed, interrupted);
            in_batches(1, seeds, limits.threads, interrupted, &run, &mut |outcome| {
                on_seed(&[(outcome, Metrics::default())])
            });
            return save_result;
        }
        let experiments: Vec<&Experiment> =
            self.experiments.iter().map(|(_, experiment)| experiment).collect();
        sweep_together(&experiments, seeds, limits.threads, limits, interrupted, &measure, &mut on_seed);
        save_result
    }
}

fn read_resumed(options: &Options) -> Result<Option<StoredSweep>, Error> {
    match &options.storage {
        Storage::Resume(path) => StoredSweep::read(path),
        _ => Ok(None),
    }
}

/// Reads the file at `path` if it holds this sweep in full, and fails if it holds anything else. Returns `None`
/// unless `path` is a non-empty regular file.
fn read_finished(path: &Path, header: &Header) -> Result<Option<StoredSweep>, Error> {
    let Some(stored) = StoredSweep::read_existing_output(path)? else { return Ok(None) };
    let (old, path) = (&stored.header, path.to_owned());
    let same_seeds = (old.seeds(), old.shard) == (header.seeds(), header.shard);
    if let Some(mismatch) = header.mismatch(old).or((!same_seeds).then(|| Mismatch::Seeds(old.seeds()))) {
        return Err(Error::DifferentSweep { path, mismatch });
    }
    match (&stored.progress, &stored.corruption) {
        (Some(progress), _) if progress.is_complete => Ok(Some(stored)),
        (None, Some(reason)) => {
            Err(Error::Invalid { path, reason: format!("{reason}\nhint: restore the file from a backup") })
        }
        _ => Err(Error::Unfinished(path)),
    }
}

/// Returns a replay command for each variant that had a problem. The command reproduces the most severe problem
/// in the variant's first affected row.
fn replay_commands(results: &Results, experiments: &[(Source, Experiment)]) -> Result<Vec<String>, Error> {
    let (mut commands, mut last_variant) = (Vec::new(), None);
    for (row, (source, _)) in results.rows().zip(experiments) {
        if let Some(&(seed, fingerprint)) = row.tally().examples.iter().flatten().next()
            && last_variant.replace(row.variant()) != Some(row.variant())
        {
            commands.push(source.replay_command(source.variant(Some(row.variant()))?, seed, fingerprint));
        }
    }
    Ok(commands)
}
