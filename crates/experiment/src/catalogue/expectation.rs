//! Tests a variant's expectations on one run. Each that is unmet becomes a [`Mismatch`], which the judge weighs.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::{Level, LevelResults, StalenessBound, State, classify_with_verdict};
use anachron_checker::proof::{Flaw, Verifier};
use anachron_checker::{Budget, VerdictKind};
use anachron_monitor::invariant_title;
use anachron_scenario::{Completes, Expectation, ExpectedLevel, ExpectedVerdict, Occurs, Variant};
use anachron_strategies::mode::{Consistency, Convergence};
use anachron_strategies::obligations::lists_invariant;

use super::{Case, Mismatch};
use crate::assess::failures::{count_completed, silent_since};
use crate::assess::{self, Assessment, Evidence, Finding, Kind, Problem, Requirements, Severity};
use crate::check::Limits;
use crate::{Experiment, RunResult, find_anomaly};

/// The [`Mismatch::field`] of a run that has panicked, or has violated an invariant that its variant does not list.
pub(super) const INVARIANTS_FIELD: &str = "invariants";

/// The parts of a variant's `expect` that apply. In a campaign's case, the campaign's checks take the place of some.
#[derive(Clone, Copy)]
struct Scope {
    /// Whether `verdict` and `anomaly` apply.
    verdict: bool,
    /// Whether `converges`, `progresses` and `stalls` apply.
    recovery: bool,
    /// Whether an invariant may be violated only if `violates` lists it.
    invariants: bool,
}

impl Scope {
    const ALL: Self = Self { verdict: true, recovery: true, invariants: true };

    fn of(case: &Case<'_>) -> Self {
        let Some(requirements) = &case.experiment.requirements else {
            let has_any_verdict = case.variant.expect.verdict == ExpectedVerdict::Linearizable
                && case.experiment.states_only_guarantee();
            return Self { verdict: !has_any_verdict, ..Self::ALL };
        };
        let is_placeholder = is_placeholder(&case.variant.expect, &case.experiment, requirements);
        Self {
            verdict: !is_placeholder || requirements.rejects_weak_histories,
            recovery: !is_placeholder,
            invariants: !reports_invariants_as_failures(case),
        }
    }
}

/// Returns a run without its known failures, and the expectations that it does not meet. A campaign's case also gets the
/// campaign's checks, as in `run` and `sweep`.
pub(super) fn check_result(case: &Case<'_>, mut result: RunResult) -> (RunResult, Vec<Mismatch>) {
    let assessment = &result.assessment;
    let Case { variant, experiment } = case;
    let known: Vec<&Finding> = assessment
        .findings()
        .iter()
        .filter(|finding| finding.kind.severity() >= Severity::Failure && is_known(experiment, finding.rule))
        .collect();
    let mut collector = Collector { result: &result, unmet: Vec::new() };
    collector.require_known_failures(&experiment.known_failures, &known, assessment);

    collector.unmet.extend(compare_with_expectation(variant, experiment, &result, Scope::of(case), &known));
    if let Some(requirements) = &experiment.requirements {
        for finding in assessment.findings().iter().filter(|finding| !known.contains(finding)) {
            let severity = finding.kind.severity();
            if matches!(severity, Severity::Violation | Severity::Undecided) {
                let expected = requirements.mode.promise.label();
                collector.record("verdict", expected, &finding.text, severity == Severity::Undecided);
            }
        }
    }

    let unmet = collector.unmet;
    if !known.is_empty() {
        result.retain_failures(|finding| !is_known(experiment, finding.rule));
    }
    (result, unmet)
}

/// Returns whether the variant's `known_failures`, or the statements of its script, name a rule.
pub(super) fn is_known(experiment: &Experiment, rule: &str) -> bool {
    experiment.known_failures.iter().any(|name| invariant_title(name) == invariant_title(rule))
        || experiment.states_violation_of(rule)
}

/// Returns whether a violated invariant is a run failure like any other, as in a campaign's case with an injected bug whose
/// failure is not yet known. Otherwise it is an unmet expectation.
pub(super) fn reports_invariants_as_failures(Case { variant, experiment }: &Case<'_>) -> bool {
    experiment.requirements.is_some()
        && !variant.strategy.weakenings.is_empty()
        && experiment.known_failures.is_empty()
}

/// Returns whether an expectation says no more than those that the generators write for every case of the mode. Such a one
/// stands for the scenario's `checks`, which test the same properties as far as the mode guarantees them.
fn is_placeholder(expect: &Expectation, experiment: &Experiment, requirements: &Requirements) -> bool {
    // The drawn options may have changed the guarantees since the generator wrote the expectation.
    let modes = experiment.entry.as_ref().map_or(&[][..], |entry| entry.campaign_modes());
    let mode = modes.iter().find(|mode| mode.name == requirements.mode.name).unwrap_or(&requirements.mode);
    let has_generated_verdict = match (expect.verdict, mode.promise) {
        (ExpectedVerdict::Linearizable, _) => true,
        (ExpectedVerdict::NotLinearizable, Consistency::Linearizable) => false,
        (ExpectedVerdict::NotLinearizable, Consistency::Less { shown_by, .. }) => {
            expect.anomaly.as_deref() == Some(shown_by.kind.name()) && expect.progresses == Some(true)
        }
    };
    let generated = Expectation {
        anomaly: expect.anomaly.clone(),
        converges: expect
            .converges
            .filter(|&converges| converges && mode.convergence() == Convergence::AllAgree),
        progresses: expect.progresses.filter(|&progresses| progresses),
        stalls: expect.stalls,
        retains: expect.retains.clone(),
        violates: expect.violates.clone(),
        seeds: expect.seeds,
        ..Expectation::new(expect.verdict)
    };
    has_generated_verdict && *expect == generated
}

/// Returns the expectations that a run does not meet, except for its certificate and consistency levels.
pub fn check_expectations(variant: &Variant, experiment: &Experiment, result: &RunResult) -> Vec<Mismatch> {
    compare_with_expectation(variant, experiment, result, Scope::ALL, &[])
}

/// Like [`check_expectations`], but only within a `scope`, and without what only restates one of the run's `known` failures.
fn compare_with_expectation(
    variant: &Variant,
    experiment: &Experiment,
    result: &RunResult,
    scope: Scope,
    known: &[&Finding],
) -> Vec<Mismatch> {
    let expect = &variant.expect;
    let mut collector = Collector { result, unmet: Vec::new() };
    // The checks of a case have a finding of their own for this.
    if result.run.step_limit_reached && experiment.requirements.is_none() {
        collector.record("verdict", "a run that terminates", "a run that reached its step limit", true);
    }
    // Only the variant's default seed must produce a successful operation, unless it shows a known failure instead. With
    // other seeds, random faults can prevent every operation from succeeding.
    if result.seed == variant.seed && experiment.observes_nothing(&result.run) && known.is_empty() {
        collector.add(Problem::Empty, "observed", "at least one successful operation", "none");
    } else if scope.verdict {
        collector.check_verdict(expect, experiment, known);
    }
    if scope.invariants {
        collector.check_invariants(expect, known);
    }
    let is_violated = |name: &&String| {
        result.invariant_violations().any(|found| invariant_title(found.invariant) == invariant_title(name))
    };
    if let Some(name) = expect.violates.iter().find(|name| !is_violated(name)) {
        collector.fail("violates", format!("a violation of the invariant `{name}`"), "no such violation");
    }
    if scope.recovery
        && expect.stalls == Some(true)
        && silent_since(&result.run, experiment.world.duration).is_none()
    {
        collector.fail("stalls", "the cluster to stop responding", "responses until the end of the run");
    }
    for available in &expect.available {
        let counts = count_completed(&result.run.history, available);
        if counts
            .is_none_or(|(completed, called)| !completion_matches(available.completes, completed, called))
        {
            let expected = format!(
                "{} of the operations called at or after {} to complete by {}",
                available.completes.name(),
                available.from,
                available.by
            );
            let actual = counts.map_or("no operations in that interval".to_owned(), |(completed, called)| {
                format!("{completed} of {called}")
            });
            collector.fail("available", expected, actual);
        }
    }
    for (expected, actual) in super::bounds::check_run(expect, experiment, result) {
        collector.fail("metrics", expected, actual);
    }
    if scope.recovery {
        collector.check_recovery(expect, known);
    }
    collector.unmet
}

/// Verifies the certificate and tests the expected consistency levels. This is done only for the variant's
/// default seed.
pub(super) fn check_certificate_and_levels(
    case: &Case<'_>,
    result: &RunResult,
    limits: Limits,
    interrupted: &AtomicBool,
) -> Vec<Mismatch> {
    let expect = &case.variant.expect;
    let options = &case.experiment.options;
    let mut collector = Collector { result, unmet: Vec::new() };
    let verifier = Verifier::new(&result.run.history);
    for subhistory in &result.verdict.parts {
        match verifier.verify(options, subhistory) {
            // An undecided subhistory is already reported through the verdict.
            Ok(()) | Err(Flaw::Undecided) => {}
            Err(flaw) => {
                let undecided = flaw == Flaw::TooBig;
                collector.record("certificate", "a valid certificate", flaw.to_string(), undecided);
            }
        }
    }
    if expect.holds.is_none() && expect.k_atomicity.is_none() {
        return collector.unmet;
    }
    let results = check_levels(case, result, limits, interrupted);
    if let Some(expected) = &expect.holds {
        let wanted: Vec<Level> = expected_levels()
            .filter(|level| expected.iter().any(|wanted| wanted.name() == level.name()))
            .collect();
        let holding = levels_in(&results, State::Holds);
        let undecided = levels_in(&results, State::Undecided);
        if !undecided.is_empty() {
            let actual = format!("{}; undecided: {}", list_levels(&holding), list_levels(&undecided));
            collector.record("holds", list_levels(&wanted), actual, true);
        } else if holding != wanted {
            collector.fail("holds", list_levels(&wanted), list_levels(&holding));
        }
    }
    if let Some(expected) = expect.k_atomicity {
        let actual = match &results.k_atomicity {
            StalenessBound::Least { value, .. } => value.to_string(),
            StalenessBound::Never(_) => "not k-atomic for any k".to_owned(),
            StalenessBound::NotDefined(reason) => reason.to_string(),
            StalenessBound::Undecided { at_least, .. } => format!("at least {at_least}"),
        };
        if actual != expected.to_string() {
            let undecided = matches!(results.k_atomicity, StalenessBound::Undecided { .. });
            collector.record("k_atomicity", expected.to_string(), actual, undecided);
        }
    }
    collector.unmet
}

/// Checks a run's history against every consistency level.
pub(super) fn check_levels(
    case: &Case<'_>,
    result: &RunResult,
    limits: Limits,
    interrupted: &AtomicBool,
) -> LevelResults {
    let deadline = limits.time.map(|time| Instant::now() + time);
    let mut stop =
        || interrupted.load(Ordering::Relaxed) || deadline.is_some_and(|deadline| Instant::now() >= deadline);
    let mut budget = Budget::with_stop(&mut stop).memory(limits.memory);
    let verdict = result.verdict.clone();
    classify_with_verdict(&result.run.history, &case.experiment.options, verdict, &mut budget, &mut |_| {})
        .expect("the history was just checked against this model")
}

fn completion_matches(expected: Completes, completed: usize, called: usize) -> bool {
    match expected {
        Completes::None => completed == 0,
        Completes::Some => completed > 0,
        Completes::All => completed == called,
    }
}

/// Collects the unmet expectations of one run.
struct Collector<'t> {
    result: &'t RunResult,
    unmet: Vec<Mismatch>,
}

impl Collector<'_> {
    /// Requires each failure that `known_failures` names to be among those that have `occurred`.
    fn require_known_failures(&mut self, names: &[String], occurred: &[&Finding], assessment: &Assessment) {
        let has_occurred = |name: &&String| {
            occurred.iter().any(|finding| invariant_title(finding.rule) == invariant_title(name))
        };
        let Some(missing) = names.iter().find(|name| !has_occurred(name)) else { return };
        let other = assessment.cause().filter(|_| occurred.is_empty());
        let actual = other
            .map_or("no such failure; if it is fixed, remove it from `known_failures`", |finding| {
                &finding.text
            });
        let undecided = assessment.severity() == Severity::Undecided;
        self.record("verdict", format!("the known failure `{missing}`"), actual, undecided);
    }

    /// Tests `verdict`, unless a `known` failure is the violation, and then `anomaly`.
    fn check_verdict(&mut self, expect: &Expectation, experiment: &Experiment, known: &[&Finding]) {
        let expected_verdict = match expect.verdict {
            ExpectedVerdict::Linearizable => VerdictKind::Linearizable,
            ExpectedVerdict::NotLinearizable => VerdictKind::NotLinearizable,
        };
        let verdict = self.result.verdict_kind();
        let anomaly = experiment.explain(self.result).map(|explanation| explanation.kind);
        let severity =
            assess::Expectation { verdict: expected_verdict, anomaly: None }.severity(verdict, anomaly);
        let is_known = verdict == VerdictKind::NotLinearizable
            && known.iter().any(|finding| finding.kind == Kind::Consistency);

        if severity != Severity::Pass && !is_known {
            let actual =
                anomaly.map_or(verdict.name().to_owned(), |kind| format!("{}: {kind}", verdict.name()));
            self.record("verdict", expected_verdict.name(), actual, severity == Severity::Undecided);
        } else if let Some(expected) = expect.anomaly.as_ref().filter(|name| find_anomaly(name) != anomaly) {
            self.fail("anomaly", expected.as_str(), anomaly.map_or("none", AnomalyKind::name));
        }
    }

    /// Records the first violated invariant that is neither listed in `expect` nor a `known` failure.
    fn check_invariants(&mut self, expect: &Expectation, known: &[&Finding]) {
        // An anomaly often follows from a violated invariant. A variant that lists none says nothing about them.
        let is_forbidden = expect.seeds.is_some_and(|range| range.occurs == Occurs::Never);
        let expects_anomaly = (expect.verdict == ExpectedVerdict::NotLinearizable) != is_forbidden;
        let lists_none = expect.violates.is_empty() && !known.iter().any(|finding| finding.is_violation());
        if expects_anomaly && lists_none {
            return;
        }

        let is_known = |invariant| known.iter().any(|finding| finding.rule == invariant);
        let mut violations = self.result.invariant_violations().filter(|found| !is_known(found.invariant));
        if let Some(violation) = violations.find(|violation| !lists_invariant(expect, violation.invariant)) {
            let other = if lists_none { "" } else { " other" };
            let expected = format!("no{other} invariant violations");
            self.add(Problem::Failure, INVARIANTS_FIELD, expected, violation.to_string());
        }
    }

    /// Tests `converges` and `progresses`, unless a `known` failure is their opposite or has ended the run before healing.
    fn check_recovery(&mut self, expect: &Expectation, known: &[&Finding]) {
        let run = &self.result.run;
        let final_state = run.rest.as_ref();
        let evidence = || known.iter().filter_map(|finding| finding.evidence.as_ref());
        let has_ended_early = known.iter().any(|finding| finding.kind == Kind::Panic)
            || evidence().any(|evidence| *evidence == Evidence::StepLimit);
        if has_ended_early {
            return;
        }

        let describe = |holds: Option<bool>, texts: [&str; 2]| match holds {
            Some(holds) => texts[usize::from(!holds)].to_owned(),
            None if final_state.is_some() => {
                "no result, because the nodes did not report their values".to_owned()
            }
            None => "no result, because the run ended early or `recovery.heal` is false".to_owned(),
        };
        let has_converged = final_state.and_then(anachron_sim::FinalState::convergence);
        let is_known_divergence = evidence().any(|evidence| *evidence == Evidence::Diverged);
        if expect.converges.is_some() && expect.converges != has_converged && !is_known_divergence {
            let texts = ["replicas converge after healing", "replicas diverge after healing"];
            self.fail("converges", describe(expect.converges, texts), describe(has_converged, texts));
        }

        let all_responded = final_state.map(|state| state.progressed && run.asked.locked_out.is_empty());
        let is_known_stall =
            evidence().any(|evidence| matches!(evidence, Evidence::Stuck | Evidence::LockedOut(_)));
        if expect.progresses.is_some() && expect.progresses != all_responded && !is_known_stall {
            let texts = ["requests succeed after healing", "some requests fail after healing"];
            self.fail("progresses", describe(expect.progresses, texts), describe(all_responded, texts));
        }
    }

    fn fail(&mut self, field: &'static str, expected: impl Into<String>, actual: impl Into<String>) {
        self.record(field, expected, actual, false);
    }

    fn record(
        &mut self,
        field: &'static str,
        expected: impl Into<String>,
        actual: impl Into<String>,
        undecided: bool,
    ) {
        let problem = if undecided { Problem::Undecided } else { Problem::FalseStatement };
        self.add(problem, field, expected, actual);
    }

    fn add(
        &mut self,
        problem: Problem,
        field: &'static str,
        expected: impl Into<String>,
        actual: impl Into<String>,
    ) {
        self.unmet.push(Mismatch::new(problem, field, expected, actual, self.result));
    }
}

/// Returns the levels that an expectation can name.
fn expected_levels() -> impl Iterator<Item = Level> {
    ExpectedLevel::NAMES.iter().filter_map(|name| Level::from_name(name))
}

/// Returns those of the [`expected_levels`] that are in `state`.
pub(super) fn levels_in(results: &LevelResults, state: State) -> Vec<Level> {
    expected_levels().filter(|&level| results.state(level) == state).collect()
}

fn list_levels(levels: &[Level]) -> String {
    let names: Vec<&str> = levels.iter().map(|level| level.name()).collect();
    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
}
