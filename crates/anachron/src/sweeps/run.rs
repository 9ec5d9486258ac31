//! Plans and runs a sweep.

use std::ops::{ControlFlow, Range};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anachron_experiment::Experiment;
use anachron_experiment::assess::{Expectation, SeedSearch, Severity};
use anachron_experiment::metrics::{Selection, statistic_names};
use anachron_experiment::sweep::{Outcome, run_seed};

use super::chaos::{self, ChaosRow};
use super::file::{StoredSweep, SweepFile};
use super::header::{Case, Header};
use super::metrics::{self, CustomMetric};
use super::replay::Replay;
use super::report::SeedMap;
use super::saved::{Loaded, Programs};
use super::tally::{Entry, parse_expectation};
use super::{
    Error, HOST_SIMULATION, Limits, Mismatch, Options, Results, RunRecord, StopAt, Storage, identity,
};
use crate::output::{Outputs, display_path};
use crate::scenarios::{Source, ensure_memory, strategy_warning};

/// One seed in this many runs again without each injected bug, to see whether the bug has changed it.
const CONTROL_INTERVAL: u64 = 100;

/// A function that runs one seed of an input that is not a scenario, such as a cluster file. Its second argument says
/// which runs to repeat. It returns `None` if interrupted.
pub(crate) type Runner = Arc<dyn Fn(u64, Repeat, &AtomicBool) -> Option<Entry> + Send + Sync>;

/// The results after which a seed must run a second time, to test that it is deterministic.
#[derive(Clone, Copy)]
#[cfg_attr(not(feature = "clusters"), allow(dead_code))]
pub(crate) struct Repeat {
    pub after_pass: bool,
    pub after_failure: bool,
}

/// A function that runs one seed of one row, and returns its entry with a value for the observer. `None` ends the sweep.
type Work<'a, T> = &'a (dyn Fn(usize, u64) -> Option<(Entry, T)> + Sync);

/// A sweep that has been validated and is ready to run. No file is modified until it runs.
pub struct Sweep {
    results: Results,
    /// The scenario and experiment of each row.
    pub(super) experiments: Vec<(Source, Experiment)>,
    /// The generator of each row, if the seeds draw their scenarios.
    chaos: Vec<ChaosRow>,
    /// The function that runs the seeds of a sweep without experiments. Such a sweep has a single row.
    runner: Option<Runner>,
    /// If runs depend on earlier ones, the number of runs that may be unfinished when the run at an index starts.
    lookahead: Option<fn(u64) -> u64>,
    expectation: Option<Expectation>,
    limits: Limits,
    time: Option<Duration>,
    outputs: Outputs,
    file: Option<SweepFile>,
    /// The part of the sweep that `file` already holds.
    stored: Option<StoredSweep>,
    /// The stored results, if they are those of programs.
    loaded: Option<Loaded>,
    warnings: Vec<String>,
}

impl Sweep {
    /// Plans a sweep, and loads any results that its file already holds.
    ///
    /// # Errors
    /// Fails if an option is invalid, or if the file is unusable or belongs to another sweep.
    pub fn new(source: &Source, options: &Options) -> Result<Self, Error> {
        let resumed = read_resumed(options)?;
        let mut header = Header::new(source, options, resumed.as_ref().map(|stored| &stored.header))?;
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
            let faults = source.scenario.random_faults();
            header.crashes_all |=
                faults.max_down.is_none() && faults.recurring().any(|fault| fault.kind.name() == "crash-all");
            experiments.push((source, experiment));
        }
        header.delay_hash = identity::delay_hash(source, &header.cases)?;
        header.replay = Replay::new(source, &experiments);
        let chaos = chaos::rows(&header, &experiments)?;
        let sweep = Self::from_experiments(header, experiments, options.limits)?;
        let metrics = &sweep.results.header.metrics;
        warnings.extend(
            sweep.experiments.iter().find_map(|(_, row)| row.measurement_warning(metrics)).map(str::to_owned),
        );
        Self { chaos, warnings, ..sweep }.with_storage(options, resumed)
    }

    /// Plans a sweep of something other than a scenario, which `name` and `digest` identify. Its file must not overwrite
    /// any of `inputs`. If it tests `programs`, any results in its file are confirmed before they are used.
    pub(crate) fn with_rows(
        (name, digest): (&str, &str),
        rows: &[&str],
        inputs: &[&Path],
        programs: Option<&Programs>,
        options: &Options,
    ) -> Result<Self, Error> {
        let resumed = read_resumed(options)?;
        let header = Header {
            host: programs.map(|_| HOST_SIMULATION),
            scripts: programs.and_then(|programs| programs.scripts.clone()),
            cases: rows.iter().copied().map(Case::new).collect(),
            ..Header::with_one_row(name, digest, options, resumed.as_ref().map(|stored| &stored.header))?
        };
        let mut sweep = Self::from_header(header, Outputs::new(inputs), options.limits)?
            .with_storage(options, resumed)?;
        if let Some((stored, programs)) = sweep.stored.as_ref().zip(programs) {
            sweep.loaded = Loaded::new(stored, programs)?;
            sweep.warnings.extend(sweep.loaded.as_ref().map(|loaded| loaded.note.clone()));
            // A file from an earlier build must not come to claim an origin that it did not record.
            let header = &mut sweep.results.header;
            (header.host, header.scripts) = (stored.header.host, stored.header.scripts.clone());
        }
        Ok(sweep)
    }

    /// Sets the function that [`run_with`](Self::run_with) calls for each seed.
    #[cfg(feature = "clusters")]
    pub(crate) fn with_runner(self, runner: Runner) -> Self {
        Self { runner: Some(runner), ..self }
    }

    /// Declares that each run depends on all earlier ones but the last `lookahead(index)`.
    #[cfg(feature = "clusters")]
    pub(crate) fn with_lookahead(mut self, lookahead: fn(u64) -> u64) -> Self {
        if self.loaded.is_some() && !self.remaining_seeds().is_empty() {
            self.warnings
                .push("note: the loaded seeds run again, to restore the state of the search".to_owned());
        }
        Self { lookahead: Some(lookahead), ..self }
    }

    /// Returns whether the first run that does not pass ends the sweep.
    #[cfg(feature = "programs")]
    pub(crate) fn stops_at_failure(&self) -> bool {
        self.results.header.stop_at == Some(StopAt::Failure)
    }

    /// Returns whether the sweep has a file.
    #[cfg(feature = "programs")]
    pub(crate) fn is_saved(&self) -> bool {
        self.file.is_some()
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
            for ((_, experiment), tally) in sweep.experiments.iter().zip(&mut sweep.results.progress.tallies)
            {
                experiment.update_coverage(&mut tally.coverage);
            }
        }
        Ok(Self { stored, time: options.time, ..sweep })
    }

    /// Plans a sweep that has no file. `experiments` has one element per case of the header.
    pub(super) fn from_experiments(
        mut header: Header,
        mut experiments: Vec<(Source, Experiment)>,
        limits: Limits,
    ) -> Result<Self, Error> {
        let (source, _) = &experiments[0];
        let outputs = Outputs::new(&source.input_files());
        if header.statistics.is_empty() {
            let rows: Vec<&Experiment> = experiments.iter().map(|(_, experiment)| experiment).collect();
            header.metrics = metrics::select_for_rows(&rows, &header.metrics)?;
            header.statistics = metrics::union(&rows, |row| statistic_names(row, &header.metrics));
        }
        header.metric_version = header.current_metric_version();
        for (_, experiment) in &mut experiments {
            ensure_memory(experiment, limits.threads.get())?;
            experiment.prepare_only_for(&header.statistics);
        }
        Ok(Self { experiments, ..Self::from_header(header, outputs, limits)? })
    }

    fn from_header(header: Header, outputs: Outputs, limits: Limits) -> Result<Self, Error> {
        let expectation = header.expect.as_deref().map(parse_expectation).transpose()?;
        let results = Results::new(header, None)?;
        Ok(Self {
            results,
            experiments: Vec::new(),
            chaos: Vec::new(),
            runner: None,
            lookahead: None,
            expectation,
            limits,
            time: None,
            outputs,
            file: None,
            stored: None,
            loaded: None,
            warnings: Vec::new(),
        })
    }

    fn validate_resumed(&mut self, mut stored: StoredSweep) -> Result<StoredSweep, Error> {
        let adds_seeds = adds_seeds(&self.results.header, &stored);
        if adds_seeds && let Some(progress) = &mut stored.progress {
            progress.is_complete = false;
        }
        // No run is added to a complete sweep, so it keeps its definitions.
        if stored.progress.as_ref().is_some_and(|progress| progress.is_complete) {
            self.results.header.metric_version = stored.header.metric_version;
        }
        let (header, path) = (&self.results.header, stored.path.clone());
        let seeds = stored.header.seeds();
        let seed_mismatch = (seeds != header.seeds() && !adds_seeds).then_some(Mismatch::Seeds(seeds));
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
        // The columns of the file cannot change.
        self.results.header.statistics.clone_from(&stored.header.statistics);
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
    /// run again. For a node program or a cluster, also says what was loaded from the sweep file.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Returns the set of output files. A file opened through it cannot overwrite the scenario or the sweep file.
    pub fn outputs(&mut self) -> &mut Outputs {
        &mut self.outputs
    }

    /// Keeps the results by seed for [`Results::grid`], starting with those in the sweep's file.
    ///
    /// # Errors
    /// Fails if the file cannot be read.
    #[doc(hidden)]
    pub fn map_seeds(&mut self) -> Result<(), Error> {
        self.results.seed_map = Some(SeedMap::new(&self.results.header, self.stored.as_slice())?);
        Ok(())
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
    /// Fails if the file cannot be written, or if a seed of a cluster does not give the run that the file records.
    pub fn run_with(
        mut self,
        interrupted: &AtomicBool,
        mut observer: impl FnMut(&[RunRecord<'_>]) -> ControlFlow<()> + Send,
    ) -> Result<Results, Error> {
        if let Some(runner) = self.runner.take() {
            let (first, keeps_going) =
                (self.results.header.first_seed, self.results.header.stop_at.is_none());
            // The failure that ends a sweep is repeated when it is reported.
            let repeat = |seed| Repeat { after_pass: seed == first, after_failure: keeps_going };
            let work = |_, seed| Some((runner(seed, repeat(seed), interrupted)?, ()));
            return self.drive(true, interrupted, &work, |records, _| observer(records));
        }
        let (experiments, limits) = (std::mem::take(&mut self.experiments), self.limits.per_thread());
        let is_slow = self.results.header.program.is_some();
        if !self.chaos.is_empty() {
            let rows = std::mem::take(&mut self.chaos);
            let work = |row: usize, seed| Some((rows[row].run(seed, limits, interrupted)?, ()));
            let mut results = self.drive(is_slow, interrupted, &work, |records, _| observer(records))?;
            results.replay_commands = chaos::replay_commands(&results, rows)?;
            return Ok(results);
        }
        let (names, has_expectation) = (self.results.header.metrics.clone(), self.expectation.is_some());
        let variants: Vec<String> = self.results.rows().map(|row| row.variant().to_owned()).collect();
        let rows: Vec<&Experiment> = experiments.iter().map(|(_, experiment)| experiment).collect();
        let selections = if self.remaining_seeds().is_empty() {
            Vec::new()
        } else {
            Selection::for_rows(&rows, &names, interrupted)
        };
        let work = |row: usize, seed: u64| {
            let (source, experiment) = &experiments[row];
            let (mut outcome, result, assessment, mut coverage, details) =
                run_seed(experiment, seed, limits, interrupted)?;
            if seed.is_multiple_of(CONTROL_INTERVAL) {
                let variant = source.scenario.variant(&variants[row]).expect("each row has a variant");
                // An interrupt must not change the account of a seed that is recorded.
                coverage.run_controls(variant, false, &|control| {
                    source.differs(control, &result, &AtomicBool::new(false))
                });
            }
            let has_weaker_guarantee = experiment.requirements.is_some_and(|requirements| {
                !requirements.rejects_weak_histories && !requirements.mode.is_linearizable()
            });
            // An expected verdict always refers to linearizability.
            if has_weaker_guarantee && !has_expectation {
                let Outcome { decision, kind, core, .. } =
                    Outcome::from_assessment(seed, outcome.fingerprint, &assessment);
                outcome = Outcome { decision, kind, core, ..outcome };
            }
            let metrics = selections[row].compute(experiment, &result, Some(details), interrupted);
            // Measuring may simulate the seed again, which an interrupt cuts short.
            if !names.is_empty() && interrupted.load(Ordering::Relaxed) {
                return None;
            }
            Some((
                Entry { metrics, coverage, excused: assessment.excused(), ..Entry::of_scenario(outcome) },
                (),
            ))
        };
        let mut results = self.drive(is_slow, interrupted, &work, |records, _| observer(records))?;
        results.replay_commands = replay_commands(&results, &experiments)?;
        Ok(results)
    }

    /// Calls `work` for the remaining seeds, adds up and saves the entries, and passes those of each seed to `observer`.
    pub(crate) fn drive<T: Send>(
        mut self,
        is_slow: bool,
        interrupted: &AtomicBool,
        work: Work<'_, T>,
        mut observer: impl FnMut(&[RunRecord<'_>], Vec<T>) -> ControlFlow<()> + Send,
    ) -> Result<Results, Error> {
        if let Some(loaded) = self.loaded.take()
            && !loaded.confirm(|seed| Some(work(0, seed)?.0))?
        {
            return Results::new(self.results.header, None);
        }
        let file = self.file.take().filter(|_| !self.stored.as_ref().is_some_and(StoredSweep::is_final));
        let mut appender =
            file.map(|file| file.append(&self.results.header, self.stored.as_ref())).transpose()?;
        let (seeds, rows, expectation) =
            (self.remaining_seeds(), self.results.rows().len(), self.expectation);
        let search =
            SeedSearch { seeds, rows, time: self.time, threads: self.limits.threads, is_slow, interrupted };
        let first = self.results.header.first_seed;
        let lookahead = self.lookahead.map(|lookahead| move |seed| lookahead(seed - first));
        let lookahead = lookahead.as_ref().map(|lookahead| lookahead as &(dyn Fn(u64) -> u64 + Sync));
        if lookahead.is_some() && !search.seeds.is_empty() {
            let loaded = SeedSearch { seeds: first..search.seeds.start, time: None, ..search };
            loaded.run_dependent(lookahead, work, &mut |_| ControlFlow::Continue(()));
        }
        let Results { header, progress, baselines, seed_map, .. } = &mut self.results;
        let (header, mut save_result) = (&*header, Ok(()));
        let is_out_of_time = search.run_dependent(lookahead, work, &mut |runs| {
            let (entries, values): (Vec<Entry>, Vec<T>) = runs.into_iter().unzip();
            let mut records = Vec::with_capacity(rows);
            for (index, (entry, tally)) in entries.iter().zip(&mut progress.tallies).enumerate() {
                let (passed, Entry { outcome, metrics, .. }) = (tally.add(entry, expectation), entry);
                if baselines[index] != index {
                    tally.pairs.add(metrics, &entries[baselines[index]].metrics);
                }
                let cause = entry.cause.as_deref();
                records.push(RunRecord {
                    header,
                    case: &header.cases[index],
                    outcome,
                    metrics,
                    cause,
                    passed,
                });
            }
            if let Some(map) = seed_map {
                map.add(&records);
            }
            progress.next_seed += 1;
            progress.is_complete = records.iter().any(|record| match header.stop_at {
                Some(StopAt::Violation) => record.is_violation(),
                Some(StopAt::Failure) => !record.passed,
                Some(StopAt::BrokenGuarantee) => entries.iter().any(|entry| entry.cause.is_some()),
                None => false,
            });
            save_result = appender.as_mut().map_or(Ok(()), |appender| appender.add(&records, progress));
            observer(&records, values)?;
            if progress.is_complete || save_result.is_err() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        });
        save_result?;
        progress.is_complete |= progress.next_seed == header.end_seed;
        appender.map_or(Ok(()), |appender| appender.finish(&self.results))?;
        Ok(Results { is_out_of_time, ..self.results })
    }
}

/// Returns whether a sweep can continue a stored one beyond its last seed.
fn adds_seeds(new: &Header, stored: &StoredSweep) -> bool {
    let old = &stored.header;
    let complete = stored.progress.iter().filter(|progress| progress.is_complete);
    let has_stopped = complete.flat_map(|progress| &progress.tallies).any(|tally| match old.stop_at {
        Some(StopAt::Violation) => tally.summary.violations > 0,
        Some(StopAt::Failure) => {
            tally.summary.nothing_observed > 0 || tally.severity(old.expect.is_some()) != Severity::Pass
        }
        Some(StopAt::BrokenGuarantee) => tally.counts.get(super::tally::BROKEN_GUARANTEE) > Some(&0),
        None => false,
    });
    old.shard.is_none()
        && new.shard.is_none()
        && old.first_seed == new.first_seed
        && old.end_seed < new.end_seed
        && !has_stopped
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
