//! Shrinks a run of a built-in or custom strategy, without turning it into one that a correct strategy would fail too.

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicU64, Ordering};

use anachron_checker::VerdictKind;
use anachron_scenario::{Against, Check, Checks, Scenario, Variant};
use anachron_sim::{Ending, Fault, catch_panic};
use anachron_strategies::Mode;

use super::search::Search;
use super::{
    REDUCED_SUFFIX, Scope, ShrinkError, Shrinker, Shrunk, Size, describe, explicit, losses, passes,
    require_failure, shortcuts,
};
use crate::assess::{
    AssessedRun, Assessment, Assessor, DRILL, Kind, Observed, Requirements, Severity, failed_drill,
};
use crate::campaign::migrate::with_stated_checks;
use crate::check::Limits;
use crate::rerun::STEPS_PER_OPERATION;
use crate::{Experiment, ExperimentError};

/// The number of runs to spend on one failing seed before trying another that fails in the same way.
const RUNS_PER_ATTEMPT: u64 = 8_000;

/// The number of runs in which plain deletion must make the failure of an injected bug small.
const DELETION_RUNS: u64 = 800;

/// The size of the smallest cluster in which a majority survives a fault.
const MIN_TOLERANT_NODES: usize = 3;

/// The cost of preparing a run, in steps.
const STEPS_PER_RUN: u64 = 250;

/// The cost of copying an operation or a fault into a candidate, in steps.
const STEPS_PER_ELEMENT: u64 = 1;

/// Returns whether a candidate's violation with a seed has the same cause as the original's.
type HasSameCause<'a> = &'a (dyn Fn(&Scenario, u64) -> bool + Sync);

/// Further limits on a search.
#[derive(Clone, Copy, Default)]
pub struct Constraints<'a> {
    /// The test of a candidate's cause. It does not apply if an injected bug or a broken guarantee defines the failure.
    pub has_same_cause: Option<HasSameCause<'a>>,
    /// The number of simulation steps after which the search stops. The result is then reproducible only with one thread.
    pub total_steps: Option<u64>,
}

/// Decides which candidates may replace a failing run.
struct Oracle<'a> {
    shrinker: Shrinker<'a>,
    /// The failing run, with scripted operations and faults.
    start: Scenario,
    original: Assessment,
    requirements: Option<Requirements>,
    /// Whether the run passes without its injected bug. If so, every candidate must too.
    caused_by_bug: bool,
    /// Whether a campaign generated the scenario, so that its faults are within the strategy's fault model.
    is_generated: bool,
    max_steps: u64,
    has_same_cause: Option<HasSameCause<'a>>,
    /// Whether a counterexample must consist of the scenario's own operations, as the original's does.
    rejects_final_reads: bool,
    /// The cost of all runs so far.
    steps: AtomicU64,
}

impl Oracle<'_> {
    /// Returns `None` if the candidate is invalid, reaches its step limit or is interrupted, or if a panic escapes the simulator.
    fn run(&self, scenario: &Scenario, variant: &Variant, seed: u64) -> Option<Assessment> {
        let Shrinker { prepare, settings, interrupted, .. } = self.shrinker;
        let limits = Limits { threads: NonZeroUsize::MIN, ..settings.limits };
        let mut experiment = prepare(scenario, variant).ok()?;
        experiment.world.step_limit = self.max_steps;
        let run = || {
            let assessor = Assessor {
                requirements: self.requirements,
                ..Assessor::new(&experiment, limits, interrupted)
            };
            let result = assessor.run(&experiment, seed).result;
            let checking = STEPS_PER_OPERATION * result.run.history.records.len() as u64;
            self.steps.fetch_add(STEPS_PER_RUN + result.run.statistics.steps + checking, Ordering::Relaxed);
            (result.run.ending == Ending::TimeUp).then_some(result.assessment)
        };
        catch_panic(run).ok()?.filter(|_| !interrupted.load(Ordering::Relaxed))
    }

    /// Returns whether only safety matters, so that a candidate may leave the nodes no time to recover.
    fn ignores_recovery(&self) -> bool {
        self.requirements.is_none() && self.original.symptoms().all(|finding| finding.kind.is_safety())
    }

    fn passes_without_bug(&self, scenario: &Scenario, seed: u64) -> bool {
        self.run(scenario, &without_bug(&scenario.variants[0]), seed).is_some_and(|fixed| {
            if self.ignores_recovery() {
                !fixed.findings().iter().any(|finding| {
                    finding.kind.is_safety() || matches!(finding.kind, Kind::Undecided | Kind::Empty)
                })
            } else {
                fixed.severity() == Severity::Pass
            }
        })
    }

    /// Returns whether a correct strategy would pass a candidate, as far as its elements show.
    fn is_fair(&self, candidate: &Scenario) -> bool {
        // The loss of a disk is tolerable only with enough other nodes, and enough time to recover from the previous loss.
        let wipes = |fault: &Fault| matches!(fault, Fault::Crash { wipe: true, .. });
        let mut losses =
            candidate.faults.iter().filter(|scheduled| scheduled.fault.parts().iter().any(wipes));
        let is_tolerable = losses.all(|loss| {
            candidate.cluster.nodes.len() == self.start.cluster.nodes.len()
                && self.start.faults.iter().any(|other| other.at == loss.at && other.fault == loss.fault)
        });
        if self.is_generated && !is_tolerable {
            return false;
        }
        // Any fault stalls a smaller cluster, so it would not show which of the user's faults were too many.
        let is_too_small =
            candidate.cluster.nodes.len() < self.start.cluster.nodes.len().min(MIN_TOLERANT_NODES);
        if !self.is_generated && !self.ignores_recovery() && !candidate.faults.is_empty() && is_too_small {
            return false;
        }
        let requirements = self.requirements.unwrap_or_else(|| Requirements::of_mode(&Mode::BASE));
        // Scripted faults make the writes that must survive concurrent, so that none supersedes another.
        let keeps_writes_concurrent = || {
            let is_random = |at| requirements.faults_end.is_some_and(|end| at <= end);
            let scripted =
                |scenario: &Scenario| scenario.faults.iter().filter(|fault| !is_random(fault.at)).count();
            candidate.variants[0].expect.retains.is_empty() || scripted(candidate) == scripted(&self.start)
        };
        self.ignores_recovery()
            || requirements.allows_recovery(&self.start, candidate) && keeps_writes_concurrent()
    }

    fn assess(&self, candidate: &Scenario, seed: u64) -> Option<Assessment> {
        if !self.caused_by_bug && !self.is_fair(candidate) {
            return None;
        }
        let steps_before = self.steps.load(Ordering::Relaxed);
        let mut assessment = self.run(candidate, &candidate.variants[0], seed)?;
        if self.requirements.is_some() && self.caused_by_bug {
            // The run without the bug shows that the candidate can confirm a fix.
            assessment =
                assessment.findings().iter().filter(|finding| finding.kind != Kind::Empty).cloned().collect();
        }
        if !assessment.reproduces(&self.original)
            || self.rejects_final_reads && needs_final_read(&assessment, candidate)
        {
            return None;
        }
        if let Some(has_same_cause) = self.has_same_cause {
            // Deriving a cause takes a traced run and replays without its faults.
            let cost = (self.steps.load(Ordering::Relaxed) - steps_before).min(self.max_steps);
            self.steps.fetch_add((4 + candidate.faults.len() as u64 / 2) * cost, Ordering::Relaxed);
            return has_same_cause(candidate, seed).then_some(assessment);
        }
        (!self.caused_by_bug || self.passes_without_bug(candidate, seed)).then_some(assessment)
    }
}

impl Shrinker<'_> {
    /// Like [`shrink`](Self::shrink), for a scenario that may be a case of a campaign.
    ///
    /// # Errors
    /// See [`shrink`](Self::shrink).
    pub fn shrink_case(
        self,
        scenario: &Scenario,
        variant: &Variant,
        seed: u64,
        requirements: Option<Requirements>,
    ) -> Result<Shrunk, ShrinkError> {
        self.shrink_within(scenario, variant, seed, requirements, Constraints::default())
    }

    /// Like [`shrink_case`](Self::shrink_case), with further constraints.
    ///
    /// # Errors
    /// See [`shrink`](Self::shrink).
    pub fn shrink_within(
        self,
        scenario: &Scenario,
        variant: &Variant,
        seed: u64,
        requirements: Option<Requirements>,
        constraints: Constraints<'_>,
    ) -> Result<Shrunk, ShrinkError> {
        let Self { prepare, settings, interrupted, .. } = self;
        let entry = prepare(scenario, variant).map_err(ShrinkError::Experiment)?.entry;
        let scenario = &*with_stated_checks(entry.as_ref(), scenario, variant);
        let variant = &describe::expecting_success(variant);
        let experiment = prepare(scenario, variant).map_err(ShrinkError::Experiment)?;
        let result = experiment.run(seed, settings.limits, interrupted);
        let anomaly = experiment.classify(&result);
        let assess = |requirements: Option<Requirements>| {
            let run = AssessedRun::new(result.clone(), Observed::default(), requirements.as_ref());
            experiment.assess(AssessedRun { anomaly, ..run }, settings.limits, interrupted).result.assessment
        };
        let is_generated = requirements.is_some();
        // Some invariants, such as the durability of promises, apply only under a scenario's `checks`.
        let needs_checks = || {
            scenario.option_checks().is_some()
                && result.invariant_violations().next().is_some()
                && self
                    .assess_without_checks(scenario, variant, seed)
                    .is_some_and(|plain| !plain.reproduces(&assess(None)))
        };
        // A failure that an ordinary scenario can show needs no requirements, which leaves more room for shrinking.
        let requirements = requirements.filter(|&requirements| {
            let assessment = assess(Some(requirements));
            if assessment.has_failed() {
                !requirements.mode.is_linearizable()
                    || !assessment.findings()[0].kind.is_safety()
                    || needs_checks()
            } else {
                result.verdict_kind() == VerdictKind::Linearizable
            }
        });
        let original = assess(requirements);
        if interrupted.load(Ordering::Relaxed) {
            return Err(ShrinkError::Interrupted);
        }
        require_shrinkable(&original, &result.run)?;
        let scenario = &with_needed_checks(scenario, requirements.is_some());
        let start = explicit::from_run(scenario, variant, &experiment, seed, &result.run);
        let has_failed_drill = original.cause().is_some_and(|cause| cause.rule == DRILL);
        let drill = has_failed_drill.then(|| failed_drill(&experiment, scenario, variant, seed)).flatten();
        if let Some(shrunk) = drill.and_then(|drill| self.drill_as_result(drill, &start, &original)) {
            return Ok(shrunk);
        }
        let rejects_final_reads =
            constraints.has_same_cause.is_some() && !needs_final_read(&original, scenario);
        let mut oracle = Oracle {
            shrinker: self,
            start,
            original,
            requirements,
            caused_by_bug: false,
            is_generated,
            max_steps: result.run.statistics.steps * 4 + 100_000,
            has_same_cause: None,
            rejects_final_reads,
            steps: AtomicU64::new(0),
        };
        oracle.caused_by_bug =
            !variant.strategy.weakenings.is_empty() && oracle.passes_without_bug(&oracle.start, seed);
        if !oracle.caused_by_bug && requirements.is_none() {
            oracle.has_same_cause = constraints.has_same_cause;
        }

        let is_out_of_steps =
            || constraints.total_steps.is_some_and(|total| oracle.steps.load(Ordering::Relaxed) >= total);
        let on_build =
            |elements| _ = oracle.steps.fetch_add(STEPS_PER_ELEMENT * elements as u64, Ordering::Relaxed);
        let assess = |candidate: &Scenario, seed| oracle.assess(candidate, seed);
        let mut search = self.search(oracle.start.clone(), &oracle.original, &assess);
        search.declared = experiment.strategy.declared();
        search.caused_by_bug = oracle.caused_by_bug;
        search.keeps_cause = constraints.has_same_cause.is_some();

        search.is_out_of_steps = &is_out_of_steps;
        search.on_build = &on_build;
        let source_seed = if oracle.ignores_recovery() || oracle.caused_by_bug && requirements.is_none() {
            if search.keeps_cause {
                let shortcuts =
                    shortcuts::candidates(&oracle.start, &experiment, &oracle.original.findings()[0]);
                search.try_candidates(shortcuts.len(), 1, &|_, index| Some(shortcuts[index].clone()));
                if oracle.caused_by_bug && settings.most_runs >= RUNS_PER_ATTEMPT {
                    delete_or_restart(&mut search, &oracle.start);
                }
            }
            let single = Scenario { variants: vec![Variant { seed, ..variant.clone() }], ..scenario.clone() };
            self.shrink_several_seeds(&mut search, &single, &experiment)
        } else {
            passes::run(&mut search, Scope::Elements);
            seed
        };
        self.finish(search, Size::of(&oracle.start), |mut search| {
            if requirements.is_none() {
                return describe::finish_scenario(self, scenario, source_seed, search);
            }
            if search.keeps_cause {
                describe::tidy(&mut search, &[&super::values::renumber_values]);
            }
            let mut shrunk = describe::finish_custom_scenario(scenario, seed, search);
            shrunk.id = format!("{}{REDUCED_SUFFIX}", scenario.id.trim_end_matches(REDUCED_SUFFIX));
            let fixed = oracle.caused_by_bug.then(|| describe::fixed_variant(&shrunk.variants[0]));
            shrunk.variants.extend(fixed);
            shrunk
        })
    }

    /// Returns the scenario of a failed drill as the shrunk form of `start`, if it fails in the same way. The seed's own operations
    /// and faults play no part in that failure.
    fn drill_as_result(self, mut drill: Scenario, start: &Scenario, original: &Assessment) -> Option<Shrunk> {
        super::relabel_faults(&mut drill);
        let seed = drill.variants[0].seed;
        let experiment = (self.prepare)(&drill, &drill.variants[0]).ok()?;
        let run = Assessor::new(&experiment, self.settings.limits, self.interrupted).run(&experiment, seed);
        run.result.assessment.cause().filter(|cause| cause.rule == DRILL)?;

        let failure = super::Failure::from_symptoms(original);
        let scenario = Scenario {
            id: format!("{}{REDUCED_SUFFIX}", start.id.trim_end_matches(REDUCED_SUFFIX)),
            engine: Some(drill.engine_version()),
            title: failure.title(),
            setup: format!("The drill of `{}`, seed {seed}.", start.id),
            result: failure.description(),
            ..drill
        };
        Some(Shrunk {
            before: Size::of(start),
            after: Size::of(&scenario),
            scenario,
            failure,
            runs: 1,
            is_cut_short: false,
        })
    }

    /// Assesses a run as that of an ordinary scenario. Returns `None` if it cannot be run as one.
    fn assess_without_checks(self, scenario: &Scenario, variant: &Variant, seed: u64) -> Option<Assessment> {
        let plain = (self.prepare)(&with_needed_checks(scenario, false), variant).ok()?;
        Some(
            Assessor::new(&plain, self.settings.limits, self.interrupted).run(&plain, seed).result.assessment,
        )
    }

    /// Shrinks the search's run and, until the result is small, later seeds of `scenario` that fail in the same way. A failure
    /// that depends on rare timing may shrink further from another seed. Returns the seed that gave the best result.
    fn shrink_several_seeds(
        self,
        search: &mut Search<'_>,
        scenario: &Scenario,
        experiment: &Experiment,
    ) -> u64 {
        let variant = &scenario.variants[0];
        let allow_attempt = |search: &mut Search<'_>| {
            search.max_runs = self.settings.most_runs.min(search.runs + RUNS_PER_ATTEMPT);
        };
        allow_attempt(search);
        passes::run(search, Scope::Everything);
        let (mut smallest, mut evidence) = (search.best.clone(), search.evidence.take());
        let (mut latest_seed, mut source_seed) = (variant.seed, variant.seed);
        if evidence.is_none() && search.keeps_cause {
            return source_seed;
        }
        if !self.is_slow
            && !Size::of(&smallest).is_small()
            && let Ok(prepared) = (self.prepare)(&smallest, &smallest.variants[0])
            && let Some(explicit) = losses::with_explicit_losses(&smallest, &prepared)
        {
            allow_attempt(search);
            search.best = explicit;
            passes::run(search, Scope::Everything);
            if search.evidence.is_some() && Size::of(&search.best) < Size::of(&smallest) {
                (smallest, evidence) = (search.best.clone(), search.evidence.take());
            }
        }
        while !self.is_slow && !Size::of(&smallest).is_small() {
            allow_attempt(search);
            search.best.clone_from(scenario);
            let Some(seed) = search.next_failing_seed(latest_seed) else { break };
            latest_seed = seed;
            let run = experiment.run_unobserved(seed, self.interrupted);
            search.best = explicit::from_run(scenario, variant, experiment, seed, &run);
            passes::run(search, Scope::Everything);
            if search.evidence.is_some() && Size::of(&search.best) < Size::of(&smallest) {
                (smallest, evidence, source_seed) = (search.best.clone(), search.evidence.take(), seed);
            }
        }
        (search.best, search.evidence) = (smallest, evidence);
        source_seed
    }
}

/// Tries plain deletion first, and returns to `start` if that stalls. A bug that needs rare timing shrinks better by random subsets.
fn delete_or_restart(search: &mut Search<'_>, start: &Scenario) {
    search.max_runs = DELETION_RUNS;
    passes::run(search, Scope::Everything);
    search.max_runs = RUNS_PER_ATTEMPT;
    if !search.should_stop() && !Size::of(&search.best).is_small() {
        search.best.clone_from(start);
        search.keeps_cause = false;
    }
}

/// Returns whether a counterexample has a read that the simulator added after recovery.
fn needs_final_read(assessment: &Assessment, scenario: &Scenario) -> bool {
    let mut operations = assessment.symptoms().flat_map(|finding| &finding.operations);
    // The added operations of a lock are its expiries.
    !scenario.model.is_lock() && operations.any(|&(client, _)| client >= scenario.clients.len())
}

/// Fails unless a run has a failure that a shorter one could also have.
fn require_shrinkable(assessment: &Assessment, run: &anachron_sim::Run) -> Result<(), ShrinkError> {
    require_failure(assessment)?;
    if run.step_limit_reached && !assessment.findings()[0].kind.is_safety() {
        let message = "cannot shrink a run that reaches its step limit".into();
        return Err(ShrinkError::Experiment(ExperimentError::World(message)));
    }
    Ok(())
}

/// Returns a copy that is checked against the guarantees of its mode if the failure needs those, and otherwise against its `expect`.
fn with_needed_checks(scenario: &Scenario, is_needed: bool) -> Scenario {
    let mut checks = scenario.checks.clone().unwrap_or_else(|| Checks::of_expect(false));
    if is_needed {
        checks.require.retain(|&check| !matches!(check, Check::Linearizable | Check::FaultsAct));
    } else {
        // A run that was drawn around a user's scenario becomes one like that, whose promises are not checked.
        let is_users = checks.against() == Against::Options && checks.require.contains(&Check::Linearizable);
        checks = Checks::of_expect(checks.require.contains(&Check::Promises) && !is_users);
    }

    let mut copy = scenario.clone();
    copy.checks = Some(checks);
    copy
}

/// Returns the variant without its injected bugs.
pub(crate) fn without_bug(variant: &Variant) -> Variant {
    let mut fixed = variant.clone();
    fixed.strategy.weakenings.clear();
    fixed
}
