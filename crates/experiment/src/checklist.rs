//! Tells the checklist of a scenario what it needs to know of a strategy and of a simulated run.

use anachron_findings::coverage::{Checklist, RunFacts, StrategyFacts};
use anachron_scenario::{Scenario, Variant};
use anachron_strategies::{Declared, Roles};

use crate::RunResult;

/// Lists what a variant asks its runs to exercise.
pub(crate) fn checklist(declared: Declared, scenario: &Scenario, variant: &Variant) -> Checklist {
    let inactive = declared.inactive_settings(scenario, variant);
    let defect_of = |name: &str, is_bug: bool| {
        let setting = inactive.iter().find(|setting| setting.name == name && setting.is_bug == is_bug)?;
        Some((format!("has no effect: {}", setting.reason), setting.remedy.clone()))
    };
    let has_workers =
        declared.roles(scenario, variant).is_none_or(|roles| matches!(roles, Roles::LockServers(_)));
    Checklist::new(&StrategyFacts { has_workers, defect_of: &defect_of }, scenario, variant)
}

pub(crate) fn run_facts(result: &RunResult) -> RunFacts<'_> {
    RunFacts {
        history: &result.run.history,
        verdict: result.verdict_kind(),
        dropped_messages: result.run.statistics.dropped,
        has_failures: !result.failures().is_empty(),
        has_panicked: result.panic().is_some(),
        has_violated_invariant: result.invariant_violations().next().is_some(),
        is_convergence_unknown: result.run.rest.as_ref().is_some_and(|state| state.convergence().is_none()),
    }
}
