//! Chooses the variants to suggest after a run, by running them.

use std::time::Duration;

use anachron_analysis::fix::is_answered_in;
use anachron_analysis::suggestion::Suggester;
use anachron_experiment::catalogue::check_expectations;
use anachron_history_check::check::{Limits, VerdictKind};
use anachron_scenario::{ExpectedVerdict, Variant};

use super::{Report, Runner, Severity};

/// After a run with more steps than this, which take about a tenth of a second, no other variant is tried.
pub(super) const MAX_STEPS: u64 = 500_000;

/// The time limit for checking the history of another variant.
const MAX_CHECK_TIME: Duration = Duration::from_secs(5);

/// The maximum number of other variants that are run unasked.
pub const MAX_OTHER_VARIANTS: usize = 20;

/// The maximum number of variants to suggest.
const MAX_SUGGESTIONS: usize = 2;

/// Variants that have been seen to do what `purpose` says.
#[derive(Debug)]
#[non_exhaustive]
pub struct Advice<'a> {
    /// The variants, with the best first. Never empty.
    pub variants: Vec<&'a Variant>,
    /// The end of a sentence that starts with "Try" and the variants, such as `for a fix`.
    pub purpose: &'static str,
}

/// Implements [`Report::advice`].
pub(super) fn advice<'a>(report: &Report<'a>, seed: Option<u64>) -> Option<Advice<'a>> {
    let verdict = report.run.verdict();
    let (candidates, purpose) = match verdict {
        VerdictKind::NotLinearizable => candidate_fixes(report),
        VerdictKind::Undecided => return None,
        VerdictKind::Linearizable if shows_expected_outage(report) => {
            (candidate_fixes(report).0, "to avoid this failure")
        }
        VerdictKind::Linearizable => return anomaly_advice(report, seed),
    };
    let passes = |variant, seed| {
        run_variant(report, variant, seed).is_some_and(|other| {
            other.run.is_linearizable()
                && other.status() == Severity::Pass
                && (!report.source().scenario.has_steps()
                    || is_answered_in(&report.scenario_run(), other.run.history()))
                && (verdict == VerdictKind::NotLinearizable || meets_expectations(&other))
        })
    };
    let this_seed = report.run.trial.seed;
    // Scenarios list their fixes from the weakest to the strongest.
    let fixes = candidates.into_iter().rev().take(MAX_OTHER_VARIANTS).filter(|&variant| {
        let next_seed = seed.unwrap_or(variant.seed);
        passes(variant, this_seed) && (next_seed == this_seed || passes(variant, next_seed))
    });
    let variants: Vec<_> = fixes.take(MAX_SUGGESTIONS).collect();
    (!variants.is_empty()).then_some(Advice { variants, purpose })
}

/// Calls a function that runs a script under other strategies, unless its run is too long for that.
pub(super) fn suggest<T: Default>(report: &Report<'_>, find: impl FnOnce(Suggester<'_>) -> T) -> T {
    if report.run.trial.run.statistics.steps > MAX_STEPS || !report.source().scenario.has_steps() {
        return T::default();
    }
    let time = report.runner.limits.time.map_or(MAX_CHECK_TIME, |time| time.min(MAX_CHECK_TIME));
    find(Suggester {
        run: &report.scenario_run(),
        strategies: report.source().strategies,
        limits: Limits { time: Some(time), ..report.runner.limits },
        interrupted: report.interrupt,
    })
}

/// Implements [`Report::run_variant`].
pub(super) fn run_variant<'a>(report: &Report<'a>, variant: &'a Variant, seed: u64) -> Option<Report<'a>> {
    if report.run.trial.run.statistics.steps > MAX_STEPS || report.source().program.is_some() {
        return None;
    }
    let time = report.runner.limits.time.map_or(MAX_CHECK_TIME, |time| time.min(MAX_CHECK_TIME));
    let runner = Runner::new(report.source(), variant).ok()?.seed(seed).full_trace(false);
    runner.limits(Limits { time: Some(time), ..report.runner.limits }).run(report.interrupt).ok()
}

fn anomaly_advice<'a>(report: &Report<'a>, seed: Option<u64>) -> Option<Advice<'a>> {
    let candidates =
        other_variants(report).filter(|variant| variant.expect.verdict == ExpectedVerdict::NotLinearizable);
    let variant = candidates.take(MAX_OTHER_VARIANTS).find(|&variant| {
        run_variant(report, variant, seed.unwrap_or(variant.seed))
            .is_some_and(|other| other.run.verdict() == VerdictKind::NotLinearizable)
    })?;
    Some(Advice { variants: vec![variant], purpose: "to see the anomaly" })
}

/// Returns the claimed fixes or, if there are none, the variants that are expected to pass and to stay available.
fn candidate_fixes<'a>(report: &Report<'a>) -> (Vec<&'a Variant>, &'static str) {
    let claimed = report.claimed_fixes();
    let is_claimed = |variant: &&Variant| claimed.iter().flatten().any(|fix| fix.name == variant.name);
    let fixes: Vec<_> = other_variants(report).filter(is_claimed).collect();
    if !fixes.is_empty() {
        return (fixes, "for a fix");
    }
    let mut passing: Vec<_> = other_variants(report).filter(|variant| !variant.expect.is_anomaly()).collect();
    // A variant that is tested on a single seed may pass by luck.
    let has_ranges = passing.iter().any(|variant| variant.expect.seeds.is_some());
    passing.retain(|variant| !has_ranges || variant.expect.seeds.is_some());
    let purpose = match claimed {
        Some(_) => "for a partial fix",
        None if has_ranges || report.variant().expect.is_anomaly() => "for a fix",
        None => "to see this seed pass",
    };
    (passing, purpose)
}

fn other_variants<'a>(report: &Report<'a>) -> impl Iterator<Item = &'a Variant> {
    report.source().scenario.variants.iter().filter(|variant| variant.name != report.variant().name)
}

/// Returns whether the scenario demonstrates a loss of availability or convergence, and this run has it. In a
/// scenario about a violation, such a loss is the price of a fix.
fn shows_expected_outage(report: &Report<'_>) -> bool {
    let first = &report.source().scenario.variants[0].expect;
    let is_fix = report.claimed_fixes().iter().flatten().any(|fix| fix.name == report.variant().name);
    first.verdict == ExpectedVerdict::Linearizable
        && report.variant().expect.is_anomaly()
        && !is_fix
        && meets_expectations(report)
}

fn meets_expectations(report: &Report<'_>) -> bool {
    check_expectations(report.variant(), report.experiment(), &report.run.trial).is_empty()
}
