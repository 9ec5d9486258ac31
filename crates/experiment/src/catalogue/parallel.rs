//! Distributes the runs of many variants over threads and merges the results of each variant.

use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use anachron_checker::explain::AnomalyKind;
use anachron_monitor::invariant_title;
use anachron_scenario::{Occurs, SeedRange};
use anachron_sorted::SortedSet;
use anachron_strategies::obligations::lists_invariant;

use super::bounds::{RangeTotals, bounds_failures, range_bounds};
use super::expectation::{
    INVARIANTS_FIELD, check_certificate_and_levels, check_result, is_known, reports_invariants_as_failures,
};
use super::sample::further_seeds;
use super::{Case, Mismatch, Plan, Verification, Warning};
use crate::RunResult;
use crate::assess::{Assessment, Assessor, Problem, Severity};
use crate::check::Limits;
use crate::sweep::in_batches;

/// The number of seeds in one unit of work.
const BATCH_SIZE: u8 = 32;

/// A batch of runs for one thread.
struct WorkUnit {
    case: usize,
    seeds: Seeds,
}

enum Seeds {
    /// The variant's default seed, for which the certificate and the levels are also tested.
    Default,
    /// Part of the variant's range of seeds.
    Range(Range<u64>),
    /// Part of the sample of a random variant without a range.
    Sample(Vec<u64>),
}

/// Verifies every case. Calls `on_run` after each run, and `on_result` for each case, in order.
///
/// Setting `interrupted` stops the work after the current runs. Unfinished cases are marked as interrupted.
pub fn verify(
    cases: &[Case<'_>],
    plan: Plan,
    interrupted: &AtomicBool,
    on_run: &(dyn Fn() + Sync),
    on_result: &mut (dyn FnMut(usize, &Verification) + Send),
) {
    let units: Vec<WorkUnit> = (0..cases.len()).flat_map(|case| work_units(cases, case, plan)).collect();
    let threads = plan.threads.get().min(units.len()).max(1);
    let limits =
        Limits { threads: std::num::NonZeroUsize::MIN, memory: plan.limits.memory / threads, ..plan.limits };

    // For each case, the first unit that is known to have found a matching seed. The later ones are not needed.
    let first_matches: Vec<AtomicUsize> = cases.iter().map(|_| AtomicUsize::new(usize::MAX)).collect();
    let work = |index: u64| {
        let index = usize::try_from(index).ok()?;
        let WorkUnit { case, ref seeds } = units[index];
        let is_settled = || first_matches[case].load(Ordering::Relaxed) < index;
        let partial = run_unit(&cases[case], seeds, limits, interrupted, on_run, &is_settled);
        if partial.ends_search(&cases[case]) {
            first_matches[case].fetch_min(index, Ordering::Relaxed);
        }
        Some((index, partial))
    };

    let mut verification = Verification::default();
    let mut consume = |(index, partial): (usize, Verification)| {
        let case = units[index].case;
        if !verification.ends_search(&cases[case]) {
            verification.merge(&units[index].seeds, partial);
        }
        if units.get(index + 1).is_none_or(|next| next.case != case) {
            on_result(case, &std::mem::take(&mut verification).finish(&cases[case]));
        }
        ControlFlow::Continue(())
    };
    // After an interrupt, the remaining units return at once, so that every case is still reported.
    in_batches(1, 0..units.len() as u64, plan.threads, &AtomicBool::new(false), &work, &mut consume);
}

fn work_units(cases: &[Case<'_>], case: usize, plan: Plan) -> Vec<WorkUnit> {
    let mut units = vec![WorkUnit { case, seeds: Seeds::Default }];
    if let Some(range) = cases[case].variant.expect.seeds {
        let mut from = range.from;
        let end = range_end(&cases[case], range, plan);
        while from < end {
            let until = from.saturating_add(BATCH_SIZE.into()).min(end);
            units.push(WorkUnit { case, seeds: Seeds::Range(from..until) });
            from = until;
        }
    }
    for seeds in further_seeds(&cases[case], plan.most_seeds).chunks(BATCH_SIZE.into()) {
        units.push(WorkUnit { case, seeds: Seeds::Sample(seeds.to_vec()) });
    }
    units
}

/// Returns the exclusive end of `range`, capped by [`Plan::most_seeds`]. An [`Occurs::Within`] range is not
/// capped, because any of its seeds may be the only one that produces the expected result. Nor is one whose
/// metrics have bounds, which a part of it need not meet.
pub(super) fn range_end(case: &Case<'_>, range: SeedRange, plan: Plan) -> u64 {
    match plan.most_seeds {
        Some(max) if range.occurs != Occurs::Within && !is_measured(case) => {
            range.to.min(range.from.saturating_add(max))
        }
        _ => range.to,
    }
}

/// Returns whether a case has bounds on its whole range, so that all of those seeds must run.
fn is_measured(case: &Case<'_>) -> bool {
    !range_bounds(&case.variant.expect).is_empty()
}

/// Verifies a case with its default seed, on this thread.
pub(crate) fn verify_default_seed(case: &Case<'_>, limits: Limits) -> Verification {
    run_unit(case, &Seeds::Default, limits, &AtomicBool::new(false), &|| {}, &|| false)
}

/// Verifies a case on this thread, and stops after the first batch of seeds that does not pass.
pub(super) fn verify_until_failure(case: &Case<'_>, plan: Plan, interrupted: &AtomicBool) -> Verification {
    let mut verification = Verification::default();
    for WorkUnit { seeds, .. } in work_units(std::slice::from_ref(case), 0, plan) {
        verification.merge(&seeds, run_unit(case, &seeds, plan.limits, interrupted, &|| {}, &|| false));
        if !verification.has_passed() || verification.ends_search(case) {
            // The bounds on a range say nothing about a part of it.
            verification.range_totals = RangeTotals::default();
            break;
        }
    }
    verification.finish(case)
}

fn run_unit(
    case: &Case<'_>,
    seeds: &Seeds,
    limits: Limits,
    interrupted: &AtomicBool,
    on_run: &(dyn Fn() + Sync),
    is_settled: &dyn Fn() -> bool,
) -> Verification {
    let mut partial = Verification::default();
    let occurs = case.variant.expect.seeds.map_or(Occurs::Always, |range| range.occurs);
    let is_default_seed = matches!(seeds, Seeds::Default);
    let seeds = match seeds {
        Seeds::Default => vec![case.variant.seed],
        Seeds::Range(range) => range.clone().collect(),
        Seeds::Sample(seeds) => seeds.clone(),
    };
    for seed in seeds {
        if !is_default_seed && is_settled() {
            break;
        }
        if interrupted.load(Ordering::Relaxed) {
            partial.interrupted = true;
            break;
        }
        let mut run = Assessor::new(&case.experiment, limits, interrupted).run(&case.experiment, seed);
        let coverage = std::mem::take(&mut run.observed.account);
        let failures = failure_names(&run.result.assessment);
        let unlisted = unlisted_invariants(case, &run.result.assessment);
        if !is_default_seed && is_measured(case) {
            partial.range_totals.merge(RangeTotals::of_run(case, &run.result));
        }
        let (result, mut unmet) = check_result(case, run.result);
        if is_default_seed && occurs != Occurs::Never {
            unmet.extend(check_certificate_and_levels(case, &result, limits, interrupted));
        }
        // Discard an interrupted run: it may be undecided only because of the interrupt.
        if interrupted.load(Ordering::Relaxed) {
            partial.interrupted = true;
            break;
        }
        partial.runs += 1;
        // The seeds that a search passes over are not evidence for its result.
        let checks_failures = is_measured(case) && !bounds_failures(&case.variant.expect);
        if is_default_seed || occurs != Occurs::Within || checks_failures {
            partial.coverage.merge(&coverage);
            partial.unlisted_invariants.extend(unlisted);
            for name in failures {
                *partial.failures.entry(name).or_default() += 1;
            }
        }
        on_run();
        if let Some(panic) = result.failures().iter().find(|failure| failure.is_panic()) {
            partial.add_unmet(Mismatch::new(
                Problem::Panic,
                INVARIANTS_FIELD,
                "no panics",
                panic.to_string(),
                &result,
            ));
            continue;
        }
        if is_default_seed || occurs == Occurs::Always || checks_failures {
            partial.warn_about_failures(&result, case);
        }
        if checks_failures && occurs == Occurs::Within {
            // A bound allows for other verdicts, but not for other failures.
            for mismatch in unmet.iter().filter(|mismatch| mismatch.severity() == Severity::Failure) {
                partial.add_unmet(mismatch.clone());
            }
        }
        match (occurs, is_default_seed) {
            (Occurs::Always, _) | (Occurs::Within, true) => {
                for mismatch in unmet {
                    partial.add_unmet(mismatch);
                }
            }
            (Occurs::Within, false) if unmet.is_empty() => {
                partial.found_at.get_or_insert(seed);
                if partial.ends_search(case) {
                    break;
                }
            }
            (Occurs::Within, false) => {
                partial.first_mismatch = partial.first_mismatch.take().or(unmet.into_iter().next());
            }
            (Occurs::Never, _) => {
                if unmet.iter().all(|mismatch| mismatch.severity() == Severity::Failure) {
                    partial.add_unmet(forbidden_result(case, &result));
                }
                // An undecided run does not show that the result did not occur, and invariants must hold either way.
                unmet.retain(|mismatch| {
                    matches!(mismatch.severity(), Severity::Undecided | Severity::Failure)
                });
                for mismatch in unmet {
                    partial.add_unmet(mismatch);
                }
            }
        }
    }
    partial
}

/// Returns the names of a run's anomaly and of the other rules that it has broken.
fn failure_names(assessment: &Assessment) -> SortedSet<&'static str> {
    let findings = assessment.findings().iter();
    findings.map(|finding| finding.anomaly.map_or(invariant_title(finding.rule), AnomalyKind::name)).collect()
}

/// Returns the titles of the violated invariants that are neither expected nor known failures.
fn unlisted_invariants(case: &Case<'_>, assessment: &Assessment) -> Vec<&'static str> {
    let violations = assessment.findings().iter().filter(|finding| finding.is_violation());
    let titles = violations.map(|finding| invariant_title(finding.rule));
    let is_listed = |title| is_known(&case.experiment, title) || lists_invariant(&case.variant.expect, title);
    titles.filter(|&title| !is_listed(title)).collect()
}

fn forbidden_result(case: &Case<'_>, result: &RunResult) -> Mismatch {
    let expect = &case.variant.expect;
    let description = expect.anomaly.as_deref().unwrap_or(expect.verdict.name());
    let expected = format!("no seed with the result {description}");
    Mismatch::new(Problem::FalseStatement, "seeds", expected, description, result)
}

impl Verification {
    /// Returns whether a matching seed has been found, and nothing else needs the later ones.
    fn ends_search(&self, case: &Case<'_>) -> bool {
        self.found_at.is_some() && !is_measured(case)
    }

    /// Completes the merged results of all the units of a case.
    fn finish(mut self, case: &Case<'_>) -> Self {
        if let Some(range) = case.variant.expect.seeds.filter(|range| range.occurs == Occurs::Within)
            && self.found_at.is_none()
            && !self.interrupted
            && let Some(mismatch) = self.first_mismatch.take()
        {
            self.missed.push(Mismatch {
                field: "seeds",
                expected: format!(
                    "at least one seed in {}..{} that meets the expectations",
                    range.from, range.to
                ),
                found: "no such seed (the first seed is shown)".to_owned(),
                problem: if mismatch.is_undecided() { Problem::Undecided } else { Problem::FalseStatement },
                ..mismatch
            });
        }
        let totals = std::mem::take(&mut self.range_totals);
        if !self.interrupted {
            self.missed.extend(totals.mismatches(&case.variant.expect));
        }
        anachron_sorted::by_key(&mut self.missed, |unmet| (unmet.seed, unmet.field));
        self
    }

    /// Merges the result of another unit of the same case.
    fn merge(&mut self, seeds: &Seeds, other: Self) {
        if matches!(seeds, Seeds::Sample(_)) && self.own_seed.is_none() {
            self.own_seed = Some(Box::new(self.clone()));
        }
        self.runs += other.runs;
        self.range_totals.merge(other.range_totals);
        self.coverage.merge(&other.coverage);
        for (name, runs) in other.failures {
            *self.failures.entry(name).or_default() += runs;
        }
        self.unlisted_invariants.extend(other.unlisted_invariants);
        self.interrupted |= other.interrupted;
        self.found_at = self.found_at.into_iter().chain(other.found_at).min();
        for mismatch in other.missed {
            self.add_unmet(mismatch);
        }
        for warning in other.warnings {
            self.add_warning(warning);
        }
        let mismatches = self.first_mismatch.take().into_iter().chain(other.first_mismatch);
        self.first_mismatch = mismatches.min_by_key(|mismatch| mismatch.seed);
    }

    /// Adds a warning for each run failure, except for the invariant violations that count as unmet expectations.
    fn warn_about_failures(&mut self, result: &RunResult, case: &Case<'_>) {
        let includes_invariants = reports_invariants_as_failures(case);
        for failure in
            result.failures().iter().filter(|failure| includes_invariants || !failure.is_violation())
        {
            self.add_warning(Warning::new(failure.clone(), result));
        }
    }

    /// Adds a warning, keeping only the smallest seed of each kind.
    fn add_warning(&mut self, warning: Warning) {
        let kind = warning.finding.name();
        match self.warnings.iter_mut().find(|existing| existing.finding.name() == kind) {
            None => self.warnings.push(warning),
            Some(existing) if warning.seed < existing.seed => *existing = warning,
            Some(_) => {}
        }
    }

    /// Adds an unmet expectation, keeping only the smallest seed of each field.
    fn add_unmet(&mut self, mismatch: Mismatch) {
        match self.missed.iter_mut().find(|existing| existing.field == mismatch.field) {
            None => self.missed.push(mismatch),
            Some(existing) if mismatch.seed < existing.seed => *existing = mismatch,
            Some(_) => {}
        }
    }
}
