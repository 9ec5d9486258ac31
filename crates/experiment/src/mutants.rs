//! Measures how many seeds a [campaign] needs to find an injected bug, and which check finds it.
//!
//! A campaign that finds nothing is convincing only if it can find real bugs. Each bug therefore runs in the same scenarios as the
//! correct strategy, with a fault plan that is not tailored to it. A failing run is then [shrunk](crate::shrink).

mod exemptions;

use std::fmt;
use std::num::NonZeroUsize;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_checker::VerdictKind;
use anachron_checker::levels::State;
use anachron_scenario::{Scenario, Variant, WriteError};
use anachron_strategies::mode::Consistency;
use anachron_strategies::{BugDoc, Mode, StrategyEntry, built_in_strategies};
pub use exemptions::Exemption;
use serde_json::Value as Json;

use crate::Experiment;
use crate::assess::{AssessedRun, Assessment, Kind, SeedSearch};
use crate::campaign::{self, Cause, Generator, Runner};
use crate::catalogue::{Case, Plan, verify};
use crate::check::Limits;
use crate::shrink::{Settings, ShrinkError, Shrinker, Shrunk, Size};
use crate::sweep::over_seeds;

/// A strategy with one injected bug.
#[derive(Clone, Copy)]
pub struct Mutant {
    /// The strategy.
    pub entry: &'static StrategyEntry,
    /// The injected bug.
    pub weakening: BugDoc,
}

/// A check that can detect a bug.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Oracle {
    /// The history violates the mode's consistency guarantee.
    History,
    /// An invariant was violated, or a replica panicked.
    Invariants,
    /// Convergence: the replicas do not converge as guaranteed after healing.
    Rest,
    /// Liveness: operations do not complete after healing.
    Progress,
}

impl Oracle {
    /// All oracles, in the order of the report's columns.
    pub const ALL: [Self; 4] = [Self::History, Self::Invariants, Self::Rest, Self::Progress];

    /// Returns the oracle's key in JSON output.
    pub fn name(self) -> &'static str {
        match self {
            Self::History => "history",
            Self::Invariants => "invariants",
            Self::Rest => "at rest",
            Self::Progress => "progress",
        }
    }

    /// Returns the text to display for this check. [`name`](Self::name) is its stable JSON key.
    pub fn label(self) -> &'static str {
        match self {
            Self::History => "history",
            Self::Invariants => "invariant",
            Self::Rest => "convergence",
            Self::Progress => "liveness",
        }
    }

    /// Returns whether this check fails for a run.
    fn detects(self, mode: &Mode, run: &Result<AssessedRun, Assessment>) -> bool {
        let Ok(run) = run else { return self == Self::Invariants };
        let mut kinds = run.result.failures().iter().map(|finding| finding.kind);
        match self {
            Self::History if mode.promise == Consistency::Linearizable => {
                run.result.verdict_kind() == VerdictKind::NotLinearizable
            }
            Self::History => run.level == Some(State::Violated),
            Self::Invariants => kinds.any(|kind| kind.is_safety() || kind == Kind::LostWrite),
            Self::Rest => kinds.any(|kind| kind == Kind::Divergence),
            Self::Progress => kinds.any(|kind| kind == Kind::Liveness),
        }
    }
}

/// How often a bug was found in the campaign of one mode.
#[derive(Clone, Debug)]
pub struct Detection {
    /// The mode.
    pub mode: &'static Mode,
    /// The number of seeds that were run.
    pub seeds: u64,
    /// The number of seeds for which each oracle detected the bug, in the order of [`Oracle::ALL`].
    pub by: [u64; 4],
    /// The first few seeds for which any oracle detected the bug.
    pub found: Vec<u64>,
    /// The number of seeds for which any oracle detected the bug.
    pub times: u64,
}

/// The results of investigating a bug that the initial range of seeds did not expose.
#[derive(Clone, Copy, Debug)]
pub struct Undetected {
    /// The number of runs that were compared with those of the correct strategy.
    pub runs: u64,
    /// The number of those runs whose fingerprint differed from the correct strategy's.
    pub changed: u64,
    /// The first seed beyond the initial range that exposes the bug, if one was found.
    pub later: Option<LateDetection>,
}

/// A seed beyond the initial range that exposes a bug.
#[derive(Clone, Copy, Debug)]
pub struct LateDetection {
    /// The mode.
    pub mode: &'static Mode,
    /// The seed.
    pub seed: u64,
    /// The check that detects the bug.
    pub by: Oracle,
}

impl fmt::Display for Undetected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { runs, changed, later } = self;
        match later {
            Some(LateDetection { mode, seed, by }) => {
                write!(f, "Found after {} seeds of {}, by the {} check.", seed + 1, mode.name, by.label())
            }
            None if *changed == 0 => {
                write!(f, "The bug changes none of the {runs} runs, and additional seeds do not expose it.")
            }
            None => write!(
                f,
                "The bug changes {changed} of {runs} runs but violates no guarantee, even with additional seeds."
            ),
        }
    }
}

/// The number of failing seeds that are kept for shrinking.
const MAX_FAILING_SEEDS: usize = 8;

/// No further failing seeds are shrunk once a result has at most this many operations and faults in total.
const SMALL_ENOUGH: usize = 8;

/// Estimates the median and 90th percentile of the number of seeds needed to find a bug, given that it was
/// detected in `detections` out of `seeds` runs. Returns `None` if it was never detected.
///
/// ```
/// use anachron_experiment::mutants::seeds_to_detect;
/// assert_eq!(seeds_to_detect(100, 100), Some((1, 1)));
/// assert_eq!(seeds_to_detect(1, 100), Some((69, 230)));
/// assert_eq!(seeds_to_detect(0, 100), None);
/// ```
pub fn seeds_to_detect(detections: u64, seeds: u64) -> Option<(u64, u64)> {
    if detections == 0 {
        return None;
    }
    if detections >= seeds {
        return Some((1, 1));
    }
    #[allow(clippy::cast_precision_loss, clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    // The counts are far below 2^53.
    let quantile = |probability: f64| {
        let miss_rate = 1.0 - detections as f64 / seeds as f64;
        // Seeds are independent, so n seeds all miss the bug with probability `miss_rate^n`.
        ((1.0 - probability).ln() / miss_rate.ln()).ceil() as u64
    };
    Some((quantile(0.5), quantile(0.9)))
}

impl Mutant {
    /// Returns every injectable bug of every built-in strategy.
    pub fn all() -> Vec<Self> {
        Self::all_in(built_in_strategies())
    }

    /// Returns every injectable bug of every strategy in `table`.
    pub fn all_in(table: &'static [StrategyEntry]) -> Vec<Self> {
        let mutants = |entry: &'static StrategyEntry| {
            entry.injectable_bugs().into_iter().map(move |bug| Self { entry, weakening: bug })
        };
        table.iter().flat_map(mutants).collect()
    }

    /// Returns the name that identifies the mutant among the built-in strategies.
    pub fn id(&self) -> String {
        self.id_in(built_in_strategies())
    }

    /// Returns the name of the bug, followed by `-in-` and the strategy's name if another strategy in `table` has a
    /// bug of the same name.
    pub fn id_in(&self, table: &[StrategyEntry]) -> String {
        let (bug, strategy) = (self.weakening.name, self.entry.name);
        let mut others =
            table.iter().filter(|entry| entry.name != strategy).flat_map(StrategyEntry::injectable_bugs);
        if others.any(|other| other.name == bug) { format!("{bug}-in-{strategy}") } else { bug.to_owned() }
    }

    /// Returns the reason why no campaign with this generator can find the bug, if there is one.
    pub fn exemption(&self, generator: Generator) -> Option<Exemption> {
        exemptions::find(self.entry.name, self.weakening.name, generator)
    }

    /// Returns a runner with the bug injected for each mode of the strategy, skipping modes that reject the bug.
    pub fn runners(&self, generator: Generator) -> impl Iterator<Item = (&'static Mode, Runner<'static>)> {
        let Self { entry, weakening } = *self;
        let runner =
            move |mode| Some((mode, Runner::new(entry, mode, Some(weakening.name), generator).ok()?));
        entry.campaign_modes().iter().filter_map(runner)
    }
}

/// Runs a case, and returns the run if it fails with the runner's bug and passes without it.
pub fn exposing_run(
    runner: &Runner<'_>,
    case: &campaign::Case<'_>,
    limits: Limits,
    interrupted: &AtomicBool,
) -> Option<Result<AssessedRun, Assessment>> {
    let run = runner.assess(case, limits, interrupted);
    if passes(&run) {
        return None;
    }
    passes(&runner.assess(&runner.without_bug(case)?, limits, interrupted)).then_some(run)
}

fn passes(run: &Result<AssessedRun, Assessment>) -> bool {
    run.as_ref().is_ok_and(|run| Cause::of(&run.result.assessment).is_none())
}

/// A search for seeds that expose a mutant's bug. Seeds run in parallel.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct MutantSearch<'a> {
    /// The fault generator.
    pub generator: Generator,
    /// Called after each run.
    pub on_run: &'a (dyn Fn() + Sync),
    limits: Limits,
    interrupted: &'a AtomicBool,
}

impl<'a> MutantSearch<'a> {
    /// Creates a search that uses `limits.threads` threads, and stops when `interrupted` is set.
    pub fn new(limits: Limits, interrupted: &'a AtomicBool) -> Self {
        Self { generator: Generator::default(), on_run: &|| (), limits, interrupted }
    }

    /// Runs `seeds` seeds of every mode, and returns the results of the mode that exposes the bug most often, if any does.
    pub fn measure_detection(&self, mutant: &Mutant, seeds: u64) -> Option<Detection> {
        let mut best: Option<Detection> = None;
        for (mode, runner) in mutant.runners(self.generator) {
            let mut detection = Detection { mode, seeds: 0, by: [0; 4], found: Vec::new(), times: 0 };
            self.detect(mode, &runner, 0..seeds, &mut |(seed, oracles)| {
                detection.seeds += 1;
                for (count, detected) in detection.by.iter_mut().zip(oracles) {
                    *count += u64::from(detected);
                }
                if oracles.contains(&true) {
                    detection.times += 1;
                    if detection.found.len() < MAX_FAILING_SEEDS {
                        detection.found.push(seed);
                    }
                }
                ControlFlow::Continue(())
            });
            if detection.times > best.as_ref().map_or(0, |best| best.times) {
                best = Some(detection);
            }
        }
        best
    }

    /// Investigates a bug that `seeds` seeds did not expose: counts the runs that it changes, and tries seeds up to `max_seeds`.
    pub fn investigate_undetected(&self, mutant: &Mutant, seeds: u64, max_seeds: u64) -> Undetected {
        let mut undetected = Undetected { runs: 0, changed: 0, later: None };
        let runners: Vec<_> = mutant.runners(self.generator).collect();
        for (_, runner) in &runners {
            let fingerprint = |case: &campaign::Case<'_>, seed| {
                let (run, _) =
                    case.experiment.run_monitored(&case.experiment.environment(seed), self.interrupted);
                run.fingerprint
            };
            let differs = |seed| {
                let case = runner.case(seed);
                let correct = runner.without_bug(&case).map(|fixed| fingerprint(&fixed, seed));
                self.finish_run(correct != Some(fingerprint(&case, seed)))
            };
            over_seeds(0..seeds, self.limits.threads, self.interrupted, &differs, &mut |&differs| {
                undetected.runs += 1;
                undetected.changed += u64::from(differs);
            });
        }
        // It is not known which modes can expose the bug, so each round tries the same range of seeds in all
        // of them.
        let mut start = seeds;
        while start < max_seeds && undetected.later.is_none() && !self.interrupted.load(Ordering::Relaxed) {
            let round_end = start.saturating_mul(2).clamp(start + 1, max_seeds);
            for (mode, runner) in &runners {
                // Another mode matters only if it exposes the bug sooner.
                let end = undetected.later.map_or(round_end, |later| later.seed);
                self.detect(mode, runner, start..end, &mut |(seed, oracles)| {
                    let Some(index) = oracles.iter().position(|&detected| detected) else {
                        return ControlFlow::Continue(());
                    };
                    undetected.later = Some(LateDetection { mode, seed, by: Oracle::ALL[index] });
                    ControlFlow::Break(())
                });
            }
            start = round_end;
        }
        undetected
    }

    /// Shrinks the failing runs in turn until one is small enough, and returns the smallest result, or `None` if
    /// no run could be shrunk.
    ///
    /// Runs that violate only a weaker consistency level are skipped, because the shrinker does not check those levels.
    pub fn shrink_failures(
        &self,
        mutant: &Mutant,
        detection: &Detection,
        settings: Settings,
        observe: &(dyn Fn(u64, Size) + Sync),
    ) -> Option<Shrunk> {
        let prepare = &|scenario: &Scenario, variant: &Variant| {
            Experiment::with_strategies(std::slice::from_ref(mutant.entry), scenario, variant)
        };
        let shrinker = Shrinker { prepare, is_slow: false, settings, interrupted: self.interrupted, observe };
        let runner =
            Runner::new(mutant.entry, detection.mode, Some(mutant.weakening.name), self.generator).ok()?;
        let mut best: Option<Shrunk> = None;
        for &seed in &detection.found {
            let case = runner.case(seed);
            match shrinker.shrink(&case.scenario, case.variant(), seed) {
                Ok(shrunk) if best.as_ref().is_none_or(|best| shrunk.after < best.after) => {
                    best = Some(shrunk);
                }
                Ok(_) | Err(ShrinkError::Sound) => {}
                Err(_) => break,
            }
            let is_small =
                best.as_ref().is_some_and(|best| best.after.operations + best.after.faults <= SMALL_ENOUGH);
            if is_small || self.interrupted.load(Ordering::Relaxed) {
                break;
            }
        }
        let mut smallest = best?;
        smallest.scenario.id = mutant.id();
        // The scenario becomes an ordinary one of the catalogue, whose `expect` lists what the bug breaks.
        smallest.scenario.checks = None;
        Some(smallest)
    }

    /// Calls `on_run` and returns `result`, or `None` if the search was interrupted.
    fn finish_run<T>(&self, result: T) -> Option<T> {
        (self.on_run)();
        (!self.interrupted.load(Ordering::Relaxed)).then_some(result)
    }

    /// Runs the seeds in parallel, and passes each one to `on_result` in order, with a flag for each of
    /// [`Oracle::ALL`] that is set if the oracle detects the bug.
    fn detect(
        &self,
        mode: &Mode,
        runner: &Runner<'_>,
        seeds: Range<u64>,
        on_result: &mut (dyn FnMut((u64, [bool; 4])) -> ControlFlow<()> + Send),
    ) {
        let threads = self.limits.threads;
        let limits =
            Limits { threads: NonZeroUsize::MIN, memory: self.limits.memory / threads, ..self.limits };
        let run = |_, seed| {
            let result = exposing_run(runner, &runner.case(seed), limits, self.interrupted);
            let detects = |oracle: Oracle| result.as_ref().is_some_and(|result| oracle.detects(mode, result));
            self.finish_run((seed, Oracle::ALL.map(detects)))
        };
        SeedSearch { seeds, rows: 1, time: None, threads, interrupted: self.interrupted }
            .run(&run, &mut |results| results.into_iter().try_for_each(&mut *on_result));
    }
}

/// Returns whether every variant of a scenario has its expected result.
pub fn meets_expectations(
    table: &[StrategyEntry],
    scenario: &Scenario,
    limits: Limits,
    interrupted: &AtomicBool,
) -> bool {
    let case = |variant| {
        Some(Case { variant, experiment: Experiment::with_strategies(table, scenario, variant).ok()? })
    };
    let Some(cases) = scenario.variants.iter().map(case).collect::<Option<Vec<_>>>() else { return false };
    let plan = Plan { threads: limits.threads, limits, most_seeds: None };
    let mut is_met = true;
    verify(&cases, plan, interrupted, &|| (), &mut |_, verification| is_met &= verification.is_met());
    is_met
}

/// Returns the distinct kinds of fault and operator action in a scenario, by their names in a scenario file, such as
/// `crash` and `cut`.
///
/// # Errors
/// Fails if the scenario cannot be written as JSON.
pub fn fault_kinds(scenario: &Scenario) -> Result<Vec<String>, WriteError> {
    let text = scenario.to_json()?;
    let file: Json = serde_json::from_str(&text).expect("`to_json` writes JSON");
    let metadata = ["at", "until", "lasting", "label", "send_to"];
    let mut names: Vec<String> = Vec::new();
    for list in ["faults", "operator"] {
        let entries = file[list].as_array().into_iter().flatten().filter_map(Json::as_object);
        for name in entries.flat_map(|entry| entry.keys()).filter(|name| !metadata.contains(&name.as_str())) {
            if !names.contains(name) {
                names.push(name.clone());
            }
        }
    }
    Ok(names)
}
