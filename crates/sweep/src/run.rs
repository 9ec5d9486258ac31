//! Runs the seeds of a planned sweep.

use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anachron_experiment::Experiment;
use anachron_experiment::assess::SeedSearch;
use anachron_experiment::metrics::Selection;
use anachron_files::Outputs;
use anachron_report::notice::Notice;
use anachron_sweep_output::file::{StoredSweep, SweepFile};
use anachron_sweep_output::header::Header;
use anachron_sweep_output::report::SeedMap;

use super::drawn::DrawnRow;
use super::fixed::FixedRow;
use super::rows::{Cases, RunSettings};
use super::saved::Loaded;
use super::{Criterion, Error, Limits, Results, RunInRow, RunRecord, StopAt};

/// A function that runs one seed of an input that is not a scenario, such as a cluster file. Its second argument says
/// which runs to repeat. It returns `None` if interrupted.
pub(crate) type Runner = Arc<dyn Fn(u64, Repeat, &AtomicBool) -> Option<RunRecord> + Send + Sync>;

/// The results after which a seed must run a second time, to test that it is deterministic.
#[derive(Clone, Copy)]
#[allow(missing_docs)] // the names document the fields
pub struct Repeat {
    pub after_pass: bool,
    pub after_failure: bool,
}

/// A function that runs one seed of one row. `None` ends the sweep.
type Work<'a> = &'a (dyn Fn(usize, u64) -> Option<RunRecord> + Sync);

/// A function that receives the runs of each seed, and decides whether to go on.
type Observer<'a> = &'a mut (dyn FnMut(&[RunInRow<'_>]) -> ControlFlow<()> + Send);

/// A sweep that has been validated and is ready to run. No file is modified until it runs.
#[allow(missing_docs)] // the names document the fields
pub struct Sweep {
    pub(super) results: Results,
    /// The criterion of the returned results. A resumed file keeps its own.
    pub(super) criterion: Criterion,
    /// The source of each row's runs. It is empty for a search by `test` or `cluster`, which has a single row.
    pub(super) rows: Vec<Cases>,
    /// The function that runs the seeds of a cluster.
    pub(super) runner: Option<Runner>,
    /// If runs depend on earlier ones, the number of runs that may be unfinished when the run at an index starts.
    pub(super) lookahead: Option<fn(u64) -> u64>,
    pub(super) limits: Limits,
    pub time: Option<Duration>,
    pub(super) outputs: Outputs,
    pub(super) file: Option<SweepFile>,
    /// The part of the sweep that `file` already holds.
    pub(super) stored: Option<StoredSweep>,
    /// The stored results, until they have been confirmed.
    pub(super) loaded: Option<Loaded>,
    /// What is known before the runs.
    pub(super) notices: Vec<Notice>,
    /// The same as text.
    pub(super) warnings: Vec<String>,
}

impl Sweep {
    /// Returns whether the sweep may run out of [time](super::Options::time) before its last seed.
    pub fn has_time_limit(&self) -> bool {
        self.time.is_some()
    }

    /// Sets the function that [`run_with`](Self::run_with) calls for each seed.
    #[must_use]
    pub fn with_runner(self, runner: Runner) -> Self {
        Self { runner: Some(runner), ..self }
    }

    /// Declares that each run depends on all earlier ones but the last `lookahead(index)`.
    #[must_use]
    pub fn with_lookahead(mut self, lookahead: fn(u64) -> u64) -> Self {
        if self.loaded.is_some() && !self.remaining_seeds().is_empty() {
            self.notify(Notice::note(
                "seeds-repeated",
                "the loaded seeds run again, to restore the state of the search",
            ));
        }
        Self { lookahead: Some(lookahead), ..self }
    }

    /// Returns the condition that ends the sweep early.
    pub fn stop_at(&self) -> Option<StopAt> {
        self.results.header.stop_at
    }

    /// Returns whether the sweep has a file.
    pub fn is_saved(&self) -> bool {
        self.file.is_some()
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

    /// Returns warnings about questionable strategy options, about corrupted lines whose seeds will be run again, and about
    /// a file from another build. For a node program or a cluster, also says what was loaded from the sweep file.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Returns the same as [`warnings`](Self::warnings), with their parts.
    pub fn notices(&self) -> &[Notice] {
        &self.notices
    }

    pub(super) fn notify(&mut self, notice: Notice) {
        if !self.notices.contains(&notice) {
            self.warnings.push(notice.lines());
            self.notices.push(notice);
        }
    }

    /// Returns the set of output files. A file opened through it cannot overwrite the scenario or the sweep file.
    pub fn outputs(&mut self) -> &mut Outputs {
        &mut self.outputs
    }

    /// Keeps the results by seed for [`Results::grid`], starting with those in the sweep's file.
    ///
    /// # Errors
    /// Fails if the file cannot be read.
    pub fn map_seeds(&mut self) -> Result<(), Error> {
        self.results.seed_map = Some(SeedMap::new(&self.results.header, self.stored.as_slice())?);
        Ok(())
    }

    /// Runs the remaining seeds.
    ///
    /// # Errors
    /// See [`run_with`](Self::run_with).
    pub fn run(self) -> Result<Results, Error> {
        self.run_with(&AtomicBool::new(false), |_| ControlFlow::Continue(()))
    }

    /// Runs the remaining seeds, and passes the runs of each seed to `observer`, in seed order.
    ///
    /// If `interrupted` is set or `observer` breaks, the results are incomplete and the file can be resumed.
    ///
    /// # Errors
    /// Fails if the file cannot be written, or if a seed that it records gives another run or result.
    pub fn run_with(
        mut self,
        interrupted: &AtomicBool,
        mut observer: impl FnMut(&[RunInRow<'_>]) -> ControlFlow<()> + Send,
    ) -> Result<Results, Error> {
        self.search(interrupted, &mut observer)
    }

    /// Like [`run_with`](Self::run_with), but keeps the sweep, so that its failures can be shrunk.
    ///
    /// # Errors
    /// See [`run_with`](Self::run_with).
    pub fn search(&mut self, interrupted: &AtomicBool, observer: Observer<'_>) -> Result<Results, Error> {
        if let Some(runner) = self.runner.take() {
            let first = self.results.header.first_seed;
            let keeps_going = self.stop_at().is_none();
            // The failure that ends a sweep is repeated when it is reported.
            let repeat = |seed| Repeat { after_pass: seed == first, after_failure: keeps_going };
            return self.drive(interrupted, &|_, seed| runner(seed, repeat(seed), interrupted), observer);
        }
        if !self.remaining_seeds().is_empty() {
            self.select_metrics(interrupted);
        }
        self.run_rows(0..self.rows.len(), self.time, interrupted, observer)?;

        let mut results = self.results.clone();
        results.set_criterion(self.criterion);
        results.set_replay_commands(self.replay_commands()?.into_iter());
        Ok(results)
    }

    /// Calls `work` for the remaining seeds of a search by `test` or `cluster`.
    pub fn drive(
        &mut self,
        interrupted: &AtomicBool,
        work: Work<'_>,
        observer: Observer<'_>,
    ) -> Result<Results, Error> {
        self.advance(0..1, self.time, interrupted, work, observer)?;
        Ok(self.results.clone())
    }

    /// Runs the remaining seeds of some rows. Only a sweep without a file can run its rows separately.
    pub fn run_rows(
        &mut self,
        rows: Range<usize>,
        time: Option<Duration>,
        interrupted: &AtomicBool,
        observer: Observer<'_>,
    ) -> Result<(), Error> {
        if rows.start > 0 {
            let Results { header, progress, .. } = &mut self.results;
            (progress.next_seed, progress.is_complete) = (header.first_seed, false);
        }
        let settings = self.run_settings(interrupted);
        let cases = std::mem::take(&mut self.rows);
        let result =
            self.advance(rows, time, interrupted, &|row, seed| cases[row].run(seed, settings), observer);
        self.rows = cases;
        result
    }

    /// Runs one seed of one row, without counting it.
    pub fn run_seed(&self, row: usize, seed: u64, interrupted: &AtomicBool) -> Option<RunRecord> {
        self.rows[row].run(seed, self.run_settings(interrupted))
    }

    /// Returns a row of a sweep of modes.
    pub fn mode_row(&self, row: usize) -> &DrawnRow {
        let Cases::Drawn(row) = &self.rows[row] else { panic!("the sweep is not one of modes") };
        row
    }

    pub(super) fn fixed_rows(&self) -> impl Iterator<Item = &FixedRow> {
        self.rows.iter().filter_map(|row| if let Cases::Fixed(row) = row { Some(&**row) } else { None })
    }

    fn run_settings<'a>(&self, interrupted: &'a AtomicBool) -> RunSettings<'a> {
        RunSettings {
            policy: self.results.header.policy(),
            limits: self.limits.per_thread(),
            interrupted,
            determinism_from: (self.criterion == Criterion::Guarantees).then(|| self.remaining_seeds().start),
        }
    }

    /// Resolves the metrics of all rows together, because they share their thresholds.
    fn select_metrics(&mut self, interrupted: &AtomicBool) {
        let experiments: Vec<&Experiment> = self.fixed_rows().map(|row| &row.experiment).collect();
        let selections = Selection::for_rows(&experiments, &self.results.header.metrics, interrupted);
        for (row, selection) in self.rows.iter_mut().zip(selections) {
            if let Cases::Fixed(row) = row {
                row.metrics = selection;
            }
        }
    }

    /// Calls `work` for the remaining seeds of `rows`, adds up and saves the entries, and passes those of each seed to `observer`.
    fn advance(
        &mut self,
        rows: Range<usize>,
        time: Option<Duration>,
        interrupted: &AtomicBool,
        work: Work<'_>,
        observer: Observer<'_>,
    ) -> Result<(), Error> {
        let file = self.file.take().filter(|_| !self.stored.as_ref().is_some_and(StoredSweep::is_final));
        if let Some(loaded) = self.loaded.take()
            && !loaded.confirm(work, self.limits, interrupted)?
        {
            self.results = Results::new(self.results.header.clone(), None)?;
            return Ok(());
        }
        let stored = self.stored.as_ref();
        let mut appender = file.map(|file| file.append(&self.results.header, stored)).transpose()?;

        let mut save_result = Ok(());
        self.results.is_out_of_time =
            self.run_seeds(&rows, time, interrupted, work, &mut |results, entries| {
                results.add_seed(&rows, entries);
                let records = records_of(&results.header, &rows, entries);
                if let Some(map) = &mut results.seed_map {
                    map.add(&records);
                }
                save_result = appender.as_mut().map_or(Ok(()), |file| file.add(&records, &results.progress));
                observer(&records)?;
                let has_ended = results.progress.is_complete || save_result.is_err();
                if has_ended { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            });
        save_result?;

        let Results { header, progress, is_out_of_time, .. } = &mut self.results;
        progress.is_complete |=
            progress.next_seed == header.end_seed || *is_out_of_time && header.is_unlimited();
        Ok(appender.map_or(Ok(()), |appender| appender.finish(&self.results))?)
    }

    /// Runs the remaining seeds in parallel, and passes the entries of each to `consume`, in seed order. Returns whether the
    /// time ran out.
    fn run_seeds(
        &mut self,
        rows: &Range<usize>,
        time: Option<Duration>,
        interrupted: &AtomicBool,
        work: Work<'_>,
        consume: &mut (dyn FnMut(&mut Results, &[RunRecord]) -> ControlFlow<()> + Send),
    ) -> bool {
        let seeds = self.remaining_seeds();
        let search = SeedSearch { seeds, rows: rows.len(), time, threads: self.limits.threads, interrupted };
        let work = &|offset, seed| work(rows.start + offset, seed);
        let first = self.results.header.first_seed;
        let lookahead = self.lookahead.map(|lookahead| move |seed| lookahead(seed - first));
        let lookahead = lookahead.as_ref().map(|lookahead| lookahead as &(dyn Fn(u64) -> u64 + Sync));

        // Runs that depend on earlier ones need the state that the loaded seeds have left.
        if lookahead.is_some() && !search.seeds.is_empty() {
            let loaded = SeedSearch { seeds: first..search.seeds.start, time: None, ..search };
            loaded.run_dependent(lookahead, work, &mut |_| ControlFlow::Continue(()));
        }
        let results = &mut self.results;
        search.run_dependent(lookahead, work, &mut |entries| consume(results, &entries))
    }

    /// Returns a replay command, with its row, for each variant that had a problem. The command reproduces the most severe problem
    /// in the variant's first affected row, or in each row of a chaos sweep.
    fn replay_commands(&mut self) -> Result<Vec<(usize, String)>, Error> {
        let mut commands = Vec::new();
        let mut last_variant = None;
        for (row, cases) in self.results.rows().zip(&mut self.rows) {
            let example = row.tally().examples.into_iter().flatten().next();
            let command = match cases {
                Cases::Fixed(fixed) if last_variant != Some(row.variant()) => {
                    example.map(|(seed, fingerprint)| {
                        fixed.source.replay_command(&fixed.variant, seed, fingerprint)
                    })
                }
                Cases::Drawn(drawn) => drawn.replay_command(row, example)?,
                Cases::Fixed(_) => None,
            };
            if let Some(command) = command {
                last_variant = Some(row.variant());
                commands.push((row.index, command));
            }
        }
        Ok(commands)
    }
}

fn records_of<'a>(header: &'a Header, rows: &Range<usize>, entries: &'a [RunRecord]) -> Vec<RunInRow<'a>> {
    rows.clone().zip(entries).map(|(row, entry)| RunInRow { header, row, entry }).collect()
}
