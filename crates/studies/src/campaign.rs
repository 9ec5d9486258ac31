//! Runs a sweep of modes, and reports its results as those of a campaign.

mod retries;

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::time::{Duration, Instant};

use anachron_experiment::assess::Kind;
use anachron_experiment::campaign::{Cause, Digest, Generator, Runner};
use anachron_experiment::shrink::{ShrinkError, Size};
use anachron_findings::records::ModeRun;
use anachron_loader::PROGRAM_STRATEGY;
use anachron_report::notice::Notice;
use anachron_strategies::{Mode, StrategyEntry};
use anachron_studies_output::campaign::{
    self as output, CampaignResults, FindingRecord, FirstFailure, ModeRecord, ModeResult, ShrunkCase,
};
use anachron_sweep as sweeps;
use anachron_sweep::{ModeSettings, Row, RunRecord, SmallCase, Sweep};

use super::{Error, Evaluator, Event, StrategyMode, is_custom};

/// The settings of [`Evaluator::plan_campaign`]. Start from [`CampaignOptions::default`] and assign to its fields.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CampaignOptions {
    /// The seeds to run in each mode. The default is `0..1000`.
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
        Self { seeds: 0..1000, time: None, bug: None, generator: Generator::default(), shrinks: false }
    }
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
            let modes = modes.iter().map(|(_, mode)| empty_result(mode)).collect();
            return Ok(CampaignResults::new(
                modes,
                None,
                options.generator.name(),
                options.bug.clone(),
                true,
            ));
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
                    let shrunk = self.shrink_failures(sweep, row).into_iter();
                    result.shrunk = shrunk.map(|(seed, case)| (seed, shrunk_case(case))).collect();
                }
                self.emit(Event::Result(&ModeRecord {
                    row,
                    result: &result,
                    untested_models: cases.runner.untested_models(),
                    generator: options.generator.name(),
                    engine: options.generator.engine(),
                }));

                replays.extend(result.failures.iter().map(|failure| (row.index, failure.replay.clone())));
                if let Some(seed) = row.coverage().observed_seed().filter(|_| result.failures.is_empty())
                    && let Some(run) =
                        sweep.run_seed(row.index, seed, self.interrupted).and_then(|entry| entry.mode_run)
                {
                    replays
                        .push((row.index, self.replay_command(cases.mode().name, &run, options.generator)));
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
        Ok(CampaignResults::new(
            tested,
            Some(totals),
            options.generator.name(),
            options.bug.clone(),
            is_complete,
        ))
    }

    fn replay_command(&self, mode: &str, run: &ModeRun, generator: Generator) -> String {
        let (scenario, seed) = (&run.scenario, run.seed);
        let expect =
            run.fingerprint.map(|fingerprint| format!(" --expect-run {fingerprint}")).unwrap_or_default();
        let program = if mode == PROGRAM_STRATEGY { self.program_command } else { "" };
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
        let mut results: Vec<_> = rows.clone().map(|row| empty_result(sweep.mode_row(row).mode())).collect();
        let task = if let [only] = &results[..] { only.mode.name } else { "campaign" };
        // A file has only the first seed of each cause, so run those again to describe them.
        for (result, row) in results.iter_mut().zip(sweep.results().rows().skip(rows.start)) {
            result.resumed = row.summary().seeds;
            let entries = row
                .causes()
                .into_iter()
                .filter_map(|(.., seed)| sweep.run_seed(row.index, seed, self.interrupted));
            entries.for_each(|entry| self.add_failure(result, &entry, generator));
        }

        let mut digests = vec![Digest::default(); results.len()];
        let mut error = None;
        let mut observer = |records: &[sweeps::RunInRow<'_>]| {
            self.emit(Event::Advanced);
            for ((entry, result), digest) in
                records.iter().map(|record| record.entry).zip(&mut results).zip(&mut digests)
            {
                let Some(run) = entry.mode_run.as_deref() else { continue };
                let (mode, assessment) = (result.mode.name, &entry.assessment);
                if let Some(finding) = assessment.find(Kind::Nondeterminism) {
                    error = Some(Error::Nondeterministic { mode, details: finding.text.clone() });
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
                digest.add(run.fingerprint);
                self.add_failure(result, entry, generator);
            }
            ControlFlow::Continue(())
        };
        let seeds = if sweep.is_saved() { sweep.remaining_seeds() } else { sweep.results().seeds() };
        let progress = time.is_none().then_some((seeds.end - seeds.start, "seed"));
        self.task(task, progress, || sweep.run_rows(rows.clone(), time, self.interrupted, &mut observer))
            .map_err(sweep_error)?;
        for (result, digest) in results.iter_mut().zip(digests) {
            result.digest = digest.fingerprint();
        }
        error.map_or(Ok(results), Err)
    }

    /// Keeps a run in `result` if it is the first with its cause.
    fn add_failure(&self, result: &mut ModeResult, entry: &RunRecord, generator: Generator) {
        let Some((cause, run)) = Cause::of(&entry.assessment).zip(entry.mode_run.as_deref()) else { return };
        if result.failures.iter().any(|failure| failure.cause == cause) {
            return;
        }
        let replay = self.replay_command(result.mode.name, run, generator);
        result.failures.push(FirstFailure { cause, seed: run.seed, verdict: entry.verdict_kind(), replay });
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

/// Returns the result of a mode before its first run.
fn empty_result(mode: &Mode) -> ModeResult {
    ModeResult {
        mode: output::Mode {
            name: mode.name,
            guarantee: mode.promise.name(),
            guarantee_label: mode.promise.label(),
            is_linearizable: mode.is_linearizable(),
        },
        digest: Digest::default().fingerprint(),
        failures: Vec::new(),
        shrunk: BTreeMap::new(),
        resumed: 0,
        retry_hint: None,
    }
}

fn shrunk_case(SmallCase { file_name, shrunk }: SmallCase) -> ShrunkCase {
    let Size { operations, faults, .. } = shrunk.after;
    ShrunkCase { file_name, scenario: shrunk.scenario, operations, faults }
}

#[cfg(test)]
mod tests {
    use anachron_strategies::modes;
    use anachron_studies_output::campaign::REPORT_HEAD;

    const REPORT_PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../reports/strategy-campaign.md");

    #[test]
    fn report_has_10_000_clean_runs_per_checkable_mode() {
        let report = std::fs::read_to_string(REPORT_PATH).expect("reports/strategy-campaign.md");
        let tables = report.strip_prefix(REPORT_HEAD).expect("the report's introduction is up to date");
        let rows: Vec<Vec<&str>> = tables
            .lines()
            .filter(|line| line.starts_with("| ") && !line.starts_with("| mode "))
            .map(|row| row.split('|').map(str::trim).skip(1).collect())
            .collect();
        let reported: Vec<&str> = rows.iter().map(|row| row[0]).collect();
        let checkable_modes = |linearizable: bool| {
            modes()
                .map(|(_, mode)| mode)
                .filter(move |mode| mode.promise.is_checkable() && mode.is_linearizable() == linearizable)
        };
        let expected: Vec<&str> =
            checkable_modes(true).chain(checkable_modes(false)).map(|mode| mode.name).collect();
        assert_eq!(reported, expected, "regenerate the report with the command that it gives");
        for row in &rows {
            let number = |column: usize| row[column].parse::<u64>().expect("a number");
            // Rows of weaker modes have the guarantee and "N of M" between the name and the seeds.
            let (seeds_column, failure_columns) = if row.len() > 12 { (3, 8..11) } else { (1, 5..10) };
            assert!(number(seeds_column) >= 10_000, "{row:?}");
            assert!(failure_columns.into_iter().all(|column| number(column) == 0), "{row:?}");
            assert!(seeds_column == 1 || row[2] == format!("{0} of {0}", row[3]), "{row:?}");
        }
    }
}
