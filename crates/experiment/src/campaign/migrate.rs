//! Migrates the scenarios that releases saved without a `checks` object, whose ID implied their checks.
//!
//! For an ID such as `swarm-raft-log-17-reduced`, the case is generated again, and the file gets the checks of that case.
//!
//! A scenario that is requested by name, such as `swarm-raft-log-17`, gets its checks in the same way, because its text must
//! keep its hash.

use std::borrow::Cow;

use anachron_scenario::{Against, Check, Checks, Scenario, Variant};
use anachron_strategies::obligations::may_lose_synced_data;
use anachron_strategies::{Mode, StrategyEntry};

use super::{CaseId, Generator, Runner, cluster_configs};
use crate::shrink::{SMALLEST_SUFFIX, expecting_success};

/// Returns a scenario that states the checks of `variant`, if the scenario omits some that its ID implies. Returns any
/// other scenario as it is. `entry` is the variant's strategy, if that is in a table.
pub fn with_stated_checks<'s>(
    entry: Option<&StrategyEntry>,
    scenario: &'s Scenario,
    variant: &Variant,
) -> Cow<'s, Scenario> {
    let checks = match scenario.checks.clone() {
        Some(checks) if checks.is_complete() => None,
        Some(checks) => Some(add_implied_promises(checks, scenario)),
        None => implied_checks(entry, scenario, variant),
    };
    let Some(checks) = checks else { return Cow::Borrowed(scenario) };

    let mut stated = scenario.clone();
    stated.checks = Some(checks);
    Cow::Owned(stated)
}

/// Adds the check of promises, which a saved chaos run or a run around a user's scenario may omit.
fn add_implied_promises(mut checks: Checks, scenario: &Scenario) -> Checks {
    let is_implied = ["chaos1", "drawn-"].iter().any(|prefix| scenario.id.starts_with(prefix));
    if is_implied && !checks.require.contains(&Check::Promises) && !may_lose_synced_data(scenario) {
        checks.require.push(Check::Promises);
    }
    checks.set_against(Some(Against::Options));
    checks
}

/// Returns the checks of a scenario without a `checks` object, if it has the ID of a case.
fn implied_checks(entry: Option<&StrategyEntry>, scenario: &Scenario, variant: &Variant) -> Option<Checks> {
    // The cases of every version of chaos imply the same checks.
    let earlier_chaos = ["chaos1-", "chaos2-"].iter().find_map(|prefix| scenario.id.strip_prefix(prefix));
    let id = earlier_chaos
        .map_or_else(|| scenario.id.clone(), |rest| format!("{}-{rest}", Generator::Chaos.name()));
    // Every case had its promises checked, also after it was shrunk or edited.
    CaseId::parse(&id.replace(SMALLEST_SUFFIX, ""))?;
    let ordinary = Checks::of_expect(true);

    Some(match (CaseId::parse(&id), entry) {
        (Some(id), Some(entry)) if !id.generator.is_chaos() => {
            id.generated_checks(entry, scenario, variant).unwrap_or(ordinary)
        }
        // The caller supplies the mode of a strategy that is in no table.
        (Some(id), None) => Checks::of_mode(id.name, None, vec![Check::Probes, Check::Promises]),
        _ => ordinary,
    })
}

impl CaseId<'_> {
    /// Generates the case again and returns its checks. Returns `None` if the strategy has no such case, or if the variant's
    /// expectation has been edited, because that expectation then applies instead.
    fn generated_checks(
        &self,
        entry: &StrategyEntry,
        scenario: &Scenario,
        variant: &Variant,
    ) -> Option<Checks> {
        let (mode, seed) = self.find_case(entry)?;
        let runner = Runner::new(entry, mode, None, self.generator).ok()?;
        let case = runner.case(seed);
        if !self.has_original_expectation(scenario, variant, case.variant()) {
            return None;
        }

        let mut checks = case.scenario.checks.clone()?;
        if self.is_reduced || self.generator == Generator::Full {
            checks.require.retain(|&check| check != Check::Linearizable);
        }
        Some(checks)
    }

    /// Returns the mode and the seed that generate this case.
    fn find_case<'e>(&self, entry: &'e StrategyEntry) -> Option<(&'e Mode, u64)> {
        entry.campaign_modes().iter().find_map(|mode| {
            let suffix = self.name.strip_prefix(mode.name)?;
            let seed = match self.seed {
                Some(seed) => suffix.is_empty().then_some(seed)?,
                // The classic generator's first seeds take the clusters in order.
                None => cluster_configs(entry).iter().position(|cluster| cluster.suffix == suffix)? as u64,
            };
            Some((mode, seed))
        })
    }

    /// Returns whether a variant still expects what it did when it was generated or shrunk.
    fn has_original_expectation(&self, scenario: &Scenario, variant: &Variant, generated: &Variant) -> bool {
        if !self.is_reduced {
            return variant.expect == generated.expect;
        }
        // This expectation may equal the default, so the variant's name must confirm the ID.
        variant.expect == expecting_success(generated).expect && scenario.variant(&generated.name).is_some()
    }
}
