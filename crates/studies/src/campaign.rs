//! Runs a sweep of modes, and reports its results as those of a campaign.

mod render;
mod retries;
mod totals;

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use anachron_checker::VerdictKind;
use anachron_experiment::assess::{Kind, Severity};
use anachron_experiment::campaign::{Cause, Coverage, Digest, Generator, Runner};
use anachron_experiment::shrink::{ShrinkError, Size};
use anachron_findings::records::ModeRun;
use anachron_loader::PROGRAM_STRATEGY;
use anachron_report::notice::Notice;
use anachron_strategies::{Mode, StrategyEntry};
use anachron_sweep as sweeps;
use anachron_sweep::{ModeSettings, Results, Row, RunRecord, SmallCase, Sweep};
use render::{FindingRecord, ModeRecord};

use super::{Error, Evaluator, Event, Status, StrategyMode, is_custom};

/// The settings of [`Evaluator::plan_campaign`]. Start from [`CampaignOptions::default`] and assign to its fields.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CampaignOptions {
    /// The seeds to run in each mode. The default is `0..100`.
    pub seeds: Range<u64>,
    /// Ends the search after this much time, even if seeds remain. The modes share it equally.
    pub time: Option<Duration>,
    /// The bug to inject. Only the modes whose strategy has this injectable bug are tested.
    pub bug: Option<String>,
    /// The fault generator.
    pub generator: Generator,
    /// Whether to shrink the first failure of each cause. This happens after the search, and does not count towards `time`.
    pub shrinks: bool,
}

impl Default for CampaignOptions {
    fn default() -> Self {
        Self { seeds: 0..100, time: None, bug: None, generator: Generator::default(), shrinks: false }
    }
}

/// The results of [`Evaluator::campaign`].
pub struct CampaignResults {
    modes: Vec<ModeResult>,
    options: CampaignOptions,
    is_complete: bool,
    /// The results of the sweep, unless there was no seed or no mode.
    totals: Option<Results>,
}

/// What the records of a mode need beyond its row of the sweep.
struct ModeResult {
    mode: &'static Mode,
    digest: Digest,
    /// The first run of each cause, in seed order.
    failures: Vec<FirstFailure>,
    /// The shrunk failures, by seed.
    shrunk: BTreeMap<u64, SmallCase>,
    /// The number of seeds that were loaded from a file. The digest omits them.
    resumed: u64,
    /// The remedy for violations that occur only if clients retry.
    retry_hint: Option<String>,
}

struct FirstFailure {
    cause: Cause,
    seed: u64,
    /// The verdict on linearizability.
    verdict: VerdictKind,
    /// The command that replays the run.
    replay: String,
}

impl Evaluator<'_> {
    /// Tests the guarantee of each mode under the random faults that it claims to tolerate.
    ///
    /// If `bug` is given, it is injected, and only the modes whose strategy has that bug are tested. Some seeds of a custom
    /// strategy are run twice to detect nondeterminism.
    ///
    /// # Errors
    /// Fails if no mode has the bug, or if a custom strategy is nondeterministic or rejects the campaign's scenarios.
    pub fn campaign(
        &self,
        modes: &[StrategyMode],
        bug: Option<&str>,
        seeds: Range<u64>,
    ) -> Result<CampaignResults, Error> {
        let options = &CampaignOptions { seeds, bug: bug.map(str::to_owned), ..CampaignOptions::default() };
        if modes.is_empty() && options.bug.is_none() || options.seeds.is_empty() {
            let modes = self.modes_with_bug(modes, options)?;
            let modes = modes.iter().map(|(_, mode)| ModeResult::new(mode)).collect();
            return Ok(CampaignResults { modes, options: options.clone(), is_complete: true, totals: None });
        }
        let mut search = sweeps::Options::default();
        search.seeds = Some(options.seeds.clone());
        let mut sweep = self.plan_campaign(modes, options, &search)?;
        sweep.notices().iter().for_each(|notice| self.notify(notice));
        self.run_campaign(&mut sweep, options)
    }

    /// Plans the sweep of a campaign, so that the caller can open further outputs. `search` has the seeds, time, shard, stop condition
    /// and storage.
    ///
    /// # Errors
    /// Fails as [`campaign`](Self::campaign) does, or if the file is unusable or belongs to another campaign.
    pub fn plan_campaign(
        &self,
        modes: &[StrategyMode],
        options: &CampaignOptions,
        search: &sweeps::Options,
    ) -> Result<Sweep, Error> {
        let modes = self.modes_with_bug(modes, options)?;
        let settings = ModeSettings { generator: options.generator, bug: options.bug.as_deref() };
        let mut search = search.clone();
        search.limits = self.limits;
        Sweep::of_modes(&self.context(), &modes, settings, &search).map_err(sweep_error)
    }

    /// Runs a planned campaign.
    ///
    /// # Errors
    /// Fails as [`campaign`](Self::campaign) does, or if the file is unusable or belongs to another campaign.
    pub fn run_campaign(
        &self,
        sweep: &mut Sweep,
        options: &CampaignOptions,
    ) -> Result<CampaignResults, Error> {
        // A file records each seed for all modes at once. Without one, the modes take turns, so that they get equal time.
        let modes = sweep.results().rows().len();
        let batch_size = if sweep.is_saved() { modes } else { 1 };
        let mut remaining_time = sweep.time;
        let mut tested = Vec::new();
        let mut replays = Vec::new();
        while tested.len() < modes {
            let rows = tested.len()..tested.len() + batch_size;
            let turns = u32::try_from((modes - rows.start) / batch_size).unwrap_or(u32::MAX);
            let start = Instant::now();
            let results = self.test_modes(
                sweep,
                rows.clone(),
                remaining_time.map(|time| time / turns),
                options.generator,
            )?;
            remaining_time = remaining_time.map(|time| time.saturating_sub(start.elapsed()));

            for (row, mut result) in sweep.results().rows().skip(rows.start).zip(results) {
                let cases = sweep.mode_row(row.index);
                result.retry_hint = self.retry_hint((cases.strategy, cases.mode()), &result, options);
                if options.shrinks {
                    result.shrunk = self.shrink_failures(sweep, row);
                }
                self.emit(Event::Result(&ModeRecord {
                    row,
                    result: &result,
                    runner: &cases.runner,
                    generator: options.generator,
                }));

                replays.extend(result.failures.iter().map(|failure| (row.index, failure.replay.clone())));
                if let Some(seed) = row.coverage().observed_seed().filter(|_| result.failures.is_empty())
                    && let Some(run) =
                        sweep.run_seed(row.index, seed, self.interrupted).and_then(|entry| entry.mode_run)
                {
                    replays.push((row.index, self.replay_command(cases.mode(), &run, options.generator)));
                }
                tested.push(result);
            }
            let has_stopped =
                sweep.stop_at().is_some() && tested.iter().any(|result| !result.failures.is_empty());
            if has_stopped || self.is_interrupted() || sweep.results().is_interrupted() {
                break;
            }
        }

        let mut totals = sweep
            .results()
            .keeping_rows(&(0..tested.len()).collect::<Vec<_>>(), &[])
            .map_err(|error| sweep_error(error.into()))?;
        totals.shows_modes = true;
        totals.set_replay_commands(replays.into_iter());
        let is_complete = !self.is_interrupted() && !totals.is_interrupted();
        Ok(CampaignResults { modes: tested, options: options.clone(), is_complete, totals: Some(totals) })
    }

    fn replay_command(&self, mode: &Mode, run: &ModeRun, generator: Generator) -> String {
        let (scenario, seed) = (&run.scenario, run.seed);
        let expect =
            run.fingerprint.map(|fingerprint| format!(" --expect-run {fingerprint}")).unwrap_or_default();
        let program = if mode.name == PROGRAM_STRATEGY { self.program_command } else { "" };
        format!(
            "{} run {scenario} --seed {seed} --engine {}{expect}{program}",
            self.executable,
            generator.engine()
        )
    }

    /// Returns the modes whose strategy has the injected bug, if there is one.
    fn modes_with_bug(
        &self,
        modes: &[StrategyMode],
        options: &CampaignOptions,
    ) -> Result<Vec<StrategyMode>, Error> {
        let Some(bug) = options.bug.as_deref() else { return Ok(modes.to_vec()) };
        let bugs = |entry: &StrategyEntry| entry.injectable_bugs().into_iter().map(|bug| bug.name);
        let has_bug = |(entry, _): &&StrategyMode| bugs(entry).any(|name| name == bug);
        let modes: Vec<StrategyMode> = modes.iter().filter(has_bug).copied().collect();
        if modes.is_empty() {
            let available = self.strategies.iter().flat_map(bugs).filter(|&name| name != bug).collect();
            return Err(Error::UnknownBug { name: bug.to_owned(), available });
        }
        Ok(modes)
    }

    /// Runs some rows of the sweep, and describes their runs as they end.
    fn test_modes(
        &self,
        sweep: &mut Sweep,
        rows: Range<usize>,
        time: Option<Duration>,
        generator: Generator,
    ) -> Result<Vec<ModeResult>, Error> {
        let mut results: Vec<_> =
            rows.clone().map(|row| ModeResult::new(sweep.mode_row(row).mode())).collect();
        let task = if let [only] = &results[..] { only.mode.name } else { "campaign" };
        // A file has only the first seed of each cause, so run those again to describe them.
        for (result, row) in results.iter_mut().zip(sweep.results().rows().skip(rows.start)) {
            result.resumed = row.summary().seeds;
            let entries = row
                .causes()
                .into_iter()
                .filter_map(|(.., seed)| sweep.run_seed(row.index, seed, self.interrupted));
            entries.for_each(|entry| result.add_failure(&entry, generator, self));
        }

        let mut error = None;
        let mut observer = |records: &[sweeps::RunInRow<'_>]| {
            self.emit(Event::Advanced);
            for (entry, result) in records.iter().map(|record| record.entry).zip(&mut results) {
                let Some(run) = entry.mode_run.as_deref() else { continue };
                let (mode, assessment) = (result.mode, &entry.assessment);
                if let Some(finding) = assessment.find(Kind::Nondeterminism) {
                    error = Some(Error::Nondeterministic { mode: mode.name, details: finding.text.clone() });
                    return ControlFlow::Break(());
                }
                if time.is_some() && run.seed.is_multiple_of(256) {
                    self.emit(Event::Message(&format!("seed {}", run.seed)));
                }
                if entry.cause.is_some() {
                    self.emit(Event::Failed);
                }
                self.emit(Event::Result(&FindingRecord {
                    mode,
                    run,
                    assessment,
                    engine: generator.engine(),
                }));
                result.digest.add(run.fingerprint);
                result.add_failure(entry, generator, self);
            }
            ControlFlow::Continue(())
        };
        let seeds = if sweep.is_saved() { sweep.remaining_seeds() } else { sweep.results().seeds() };
        let progress = time.is_none().then_some((seeds.end - seeds.start, "seed"));
        self.task(task, progress, || sweep.run_rows(rows.clone(), time, self.interrupted, &mut observer))
            .map_err(sweep_error)?;
        error.map_or(Ok(results), Err)
    }

    /// Shrinks the first run of each kind of failure in a row of any sweep, and returns the results by seed.
    pub fn shrink_failures(&self, sweep: &Sweep, row: Row<'_>) -> BTreeMap<u64, SmallCase> {
        let on_smaller = &|size: Size| self.emit(Event::Message(&size.to_string()));
        let mut cases = BTreeMap::new();
        for seed in row.first_failures() {
            let run = format!("seed {seed} of {}", row.label());
            match self.task(&format!("shrinking {run}"), None, || {
                sweep.shrink(row.index, seed, self.interrupted, on_smaller)
            }) {
                Ok(case) => _ = cases.insert(seed, case),
                Err(ShrinkError::Interrupted) => break,
                Err(error) => {
                    self.notify(&Notice::note("case-not-saved", format!("{run} was not saved: {error}")));
                }
            }
        }
        cases
    }
}

fn sweep_error(error: sweeps::Error) -> Error {
    match error {
        sweeps::Error::UnsupportedMode { mode, reason } => Error::UnsupportedMode { mode, reason },
        error => Error::Sweep(Box::new(error)),
    }
}

impl ModeResult {
    fn new(mode: &'static Mode) -> Self {
        Self {
            mode,
            digest: Digest::default(),
            failures: Vec::new(),
            shrunk: BTreeMap::new(),
            resumed: 0,
            retry_hint: None,
        }
    }

    /// Keeps a run if it is the first with its cause.
    fn add_failure(&mut self, entry: &RunRecord, generator: Generator, evaluator: &Evaluator<'_>) {
        let Some((cause, run)) = Cause::of(&entry.assessment).zip(entry.mode_run.as_deref()) else { return };
        if self.failures.iter().any(|failure| failure.cause == cause) {
            return;
        }
        let replay = evaluator.replay_command(self.mode, run, generator);
        self.failures.push(FirstFailure { cause, seed: run.seed, verdict: entry.verdict_kind(), replay });
    }
}

impl CampaignResults {
    /// Returns the overall result. Any failed run gives [`Status::Violation`], even if its history is consistent.
    pub fn status(&self) -> Status {
        match self.totals.as_ref().map_or(Severity::Empty, Results::status) {
            _ if !self.is_complete => Status::Interrupted,
            Severity::Violation | Severity::Failure => Status::Violation,
            Severity::Undecided => Status::Undecided,
            Severity::Empty => Status::Empty,
            Severity::Pass => Status::Pass,
        }
    }

    /// Returns the results of the sweep, unless there was nothing to run.
    pub fn totals(&self) -> Option<&Results> {
        self.totals.as_ref()
    }

    /// Returns the number of runs, over all modes.
    pub fn runs(&self) -> u64 {
        self.totals.iter().flat_map(Results::rows).map(|row| row.summary().seeds).sum()
    }

    /// Returns the name of each mode and its coverage: the states of interest that its runs reached.
    pub fn coverage(&self) -> impl Iterator<Item = (&'static str, &Coverage)> {
        static NONE: LazyLock<Coverage> = LazyLock::new(Coverage::default);
        self.rows().map(|(result, row)| (result.mode.name, row.map_or(&*NONE, Row::coverage)))
    }

    /// Returns each mode with its row of the sweep, which it lacks if there was no seed to run.
    fn rows(&self) -> impl Iterator<Item = (&ModeResult, Option<Row<'_>>)> {
        let mut rows = self.totals.iter().flat_map(Results::rows);
        self.modes.iter().map(move |result| (result, rows.next()))
    }

    /// Returns the shrunk scenario of each mode and cause, with a file name for it.
    pub fn shrunk_scenarios(&self) -> impl Iterator<Item = (String, &anachron_scenario::Scenario)> {
        let cases = self.modes.iter().flat_map(|mode| mode.shrunk.values());
        cases.map(|case| (case.file_name.clone(), &case.shrunk.scenario))
    }
}
