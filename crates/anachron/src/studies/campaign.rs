//! Fault-injection campaigns over several modes.

mod render;

use std::num::NonZeroUsize;
use std::ops::{ControlFlow, Range};
use std::time::{Duration, Instant};

use anachron_experiment::campaign::{Cause, Coverage, Generator, Runner, SeedReport, SeedResult, Tally};
use anachron_experiment::shrink::{Settings, Shrunk, Size};
use anachron_experiment::strategy::StrategyEntry;
use anachron_experiment::sweep::in_order;
use anachron_experiment::{ENGINE, determinism};

use super::{Error, Evaluator, Event, Status, StrategyMode, is_custom};
use crate::check::Limits;
use render::RunRecord;

/// The settings of [`Evaluator::campaign_with`]. Start from [`CampaignOptions::default`] and assign to its fields.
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
}

struct ModeResult {
    tally: Tally,
    generator: Generator,
    coverage: Coverage,
    /// The runs that did not pass, grouped by cause, in the order of each cause's first seed.
    failures: Vec<FailureGroup>,
}

/// The runs of one mode that did not pass and have the same cause. Undecided runs form a group too.
struct FailureGroup {
    cause: Cause,
    runs: u64,
    first: SeedResult,
    /// The name of the first run's scenario.
    scenario: String,
    /// The command that replays the first run.
    replay: String,
    shrunk: Option<Shrunk>,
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
        self.campaign_with(
            modes,
            &CampaignOptions { seeds, bug: bug.map(str::to_owned), ..CampaignOptions::default() },
        )
    }

    /// Like [`campaign`](Self::campaign), with a time budget, shrinking or another generator.
    ///
    /// # Errors
    /// The same as for [`campaign`](Self::campaign).
    pub fn campaign_with(
        &self,
        modes: &[StrategyMode],
        options: &CampaignOptions,
    ) -> Result<CampaignResults, Error> {
        let bug = options.bug.as_deref();
        let bugs = |entry: &StrategyEntry| entry.injectable_bugs().into_iter().map(|bug| bug.name);
        let has_bug = |(entry, _): &&StrategyMode| bug.is_none_or(|bug| bugs(entry).any(|name| name == bug));
        let modes: Vec<StrategyMode> = modes.iter().filter(has_bug).copied().collect();
        if let Some(bug) = bug.filter(|_| modes.is_empty()) {
            let available = self.strategies.iter().flat_map(bugs).filter(|&name| name != bug).collect();
            return Err(Error::UnknownBug { name: bug.to_owned(), available });
        }
        let total = options.seeds.end.saturating_sub(options.seeds.start);
        let (mut results, mut remaining_time) = (Vec::new(), options.time);
        for &(entry, mode) in modes.iter().take_while(|_| !self.is_interrupted()) {
            let runner = Runner::new(entry, mode, bug, options.generator)
                .map_err(|error| Error::UnsupportedMode { mode: mode.name, reason: error.message() })?;
            let remaining_modes = u32::try_from(modes.len() - results.len()).unwrap_or(u32::MAX);
            let start = Instant::now();
            let deadline = remaining_time.and_then(|time| start.checked_add(time / remaining_modes));
            let progress = options.time.is_none().then_some((total, "seed"));
            let mut result =
                self.task(mode.name, progress, || self.test_mode((entry, mode), &runner, options, deadline))?;
            remaining_time = remaining_time.map(|time| time.saturating_sub(start.elapsed()));
            if options.shrinks {
                result.failures.iter_mut().for_each(|group| self.shrink_first(&runner, group));
            }
            self.emit(Event::Result(&result));
            results.push(result);
        }
        let is_finished = |result: &ModeResult| {
            result.tally.seeds == total || options.time.is_some() && !self.is_interrupted()
        };
        let is_complete = results.len() == modes.len() && results.iter().all(is_finished);
        Ok(CampaignResults { modes: results, options: options.clone(), is_complete })
    }

    fn test_mode(
        &self,
        (entry, mode): StrategyMode,
        runner: &Runner<'_>,
        CampaignOptions { seeds, generator, time, .. }: &CampaignOptions,
        deadline: Option<Instant>,
    ) -> Result<ModeResult, Error> {
        let threads = self.limits.threads;
        let per_run =
            Limits { threads: NonZeroUsize::MIN, memory: self.limits.memory / threads, ..self.limits };
        let run = |seed| {
            // The first seed always runs, so that no mode passes untested.
            if seed > seeds.start && deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                return None;
            }
            let case = runner.case(seed);
            let report = runner.run(&case, per_run, self.interrupted);
            // Discard an undecided verdict that may be due to the interrupt rather than the strategy.
            if report.cause == Some(Cause::Undecided) && self.is_interrupted() {
                return None;
            }
            let should_rerun = report.cause.is_some() || determinism::is_sampled(seed - seeds.start);
            let fingerprint = report.result.fingerprint.filter(|_| is_custom(entry) && should_rerun);
            let nondeterminism = fingerprint.and_then(|fingerprint| {
                determinism::check(&case.experiment, seed, fingerprint, self.interrupted)
            });
            Some((report, case.name(), nondeterminism))
        };
        let (tally, coverage) = (Tally::new(mode), Coverage::default());
        let (mut result, mut error) =
            (ModeResult { tally, generator: *generator, coverage, failures: Vec::new() }, None);
        in_order(seeds.clone(), threads, self.interrupted, &run, &mut |(
            report,
            scenario,
            nondeterminism,
        )| {
            if let Some(details) = nondeterminism {
                error = Some(Error::Nondeterministic { mode: mode.name, details: details.to_string() });
                return ControlFlow::Break(());
            }
            self.emit(Event::Advanced);
            if time.is_some() && result.tally.seeds.is_multiple_of(256) {
                self.emit(Event::Message(&format!("seed {}", report.result.seed)));
            }
            if report.cause.is_some() {
                self.emit(Event::Failed);
            }
            self.emit(Event::Result(&RunRecord { mode, report: &report, scenario: &scenario }));
            result.add(report, scenario, self.executable);
            ControlFlow::Continue(())
        });
        error.map_or(Ok(result), Err)
    }

    fn shrink_first(&self, runner: &Runner<'_>, group: &mut FailureGroup) {
        let settings =
            Settings { threads: self.limits.threads, limits: self.limits, most_runs: MAX_SHRINK_RUNS };
        let on_smaller = &|_, size: Size| self.emit(Event::Message(&size.to_string()));
        let case = runner.case(group.first.seed);
        let task = format!("shrinking {}", group.scenario);
        group.shrunk =
            self.task(&task, None, || runner.shrink(&case, settings, self.interrupted, on_smaller).ok());
    }
}

/// The maximum number of runs for shrinking one failure.
const MAX_SHRINK_RUNS: u64 = 10_000;

impl ModeResult {
    fn add(
        &mut self,
        SeedReport { result, cause, coverage, .. }: SeedReport,
        scenario: String,
        executable: &str,
    ) {
        self.tally.add(&result);
        self.coverage.merge(&coverage);
        let Some(cause) = cause else { return };
        if let Some(group) = self.failures.iter_mut().find(|group| group.cause == cause) {
            group.runs += 1;
            return;
        }
        let expect =
            result.fingerprint.map(|fingerprint| format!(" --expect-run {fingerprint}")).unwrap_or_default();
        let replay = format!("{executable} run {scenario} --seed {} --engine {ENGINE}{expect}", result.seed);
        self.failures.push(FailureGroup { cause, runs: 1, first: result, scenario, replay, shrunk: None });
    }

    /// Returns whether a run failed, as opposed to being merely undecided.
    fn has_failed(&self) -> bool {
        self.failures.iter().any(|group| group.cause != Cause::Undecided)
    }

    /// Returns the number of runs for which the checker could not decide the mode's guarantee.
    fn undecided(&self) -> u64 {
        let group = self.failures.iter().find(|group| group.cause == Cause::Undecided);
        self.tally.undecided.max(group.map_or(0, |group| group.runs))
    }
}

impl FailureGroup {
    /// Returns the name of the file for the shrunk scenario.
    fn file_name(&self) -> String {
        let seed = format!("-{}", self.first.seed);
        let (id, bug) =
            self.scenario.split_once('+').map_or((&*self.scenario, None), |(id, bug)| (id, Some(bug)));
        let bug = bug.map(|bug| format!("-{bug}")).unwrap_or_default();
        format!("{}{seed}{bug}.json", id.strip_suffix(&seed).unwrap_or(id))
    }
}

impl CampaignResults {
    /// Returns the overall result.
    pub fn status(&self) -> Status {
        if !self.is_complete {
            Status::Interrupted
        } else if self.modes.iter().any(ModeResult::has_failed) {
            Status::Violation
        } else if self.undecided() > 0 {
            Status::Undecided
        } else if self.runs() == 0 || self.untested_mode().is_some() {
            Status::Empty
        } else {
            Status::Pass
        }
    }

    /// Returns the number of runs, over all modes.
    pub fn runs(&self) -> u64 {
        self.modes.iter().map(|mode| mode.tally.seeds).sum()
    }

    /// Returns the name of each mode and its coverage: the states of interest that its runs reached.
    pub fn coverage(&self) -> impl Iterator<Item = (&'static str, &Coverage)> {
        self.modes.iter().map(|mode| (mode.tally.mode.name, &mode.coverage))
    }

    /// Returns the shrunk scenario of each mode and cause, with a file name for it.
    pub fn shrunk_scenarios(&self) -> impl Iterator<Item = (String, &crate::Scenario)> {
        let groups = self.modes.iter().flat_map(|mode| &mode.failures);
        groups.filter_map(|group| Some((group.file_name(), &group.shrunk.as_ref()?.scenario)))
    }

    /// Returns the name of the first mode in which no operation succeeded, if there is one.
    fn untested_mode(&self) -> Option<&'static str> {
        self.modes.iter().find(|mode| mode.tally.answered == 0).map(|mode| mode.tally.mode.name)
    }

    fn undecided(&self) -> u64 {
        self.modes.iter().map(ModeResult::undecided).sum()
    }
}
