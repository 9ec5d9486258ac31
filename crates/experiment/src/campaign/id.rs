//! Reads the IDs of a campaign's scenarios, such as `campaign-raft-log` and `swarm-raft-log-17-reduced`.
//!
//! A generated or saved scenario states its checks, so its ID is only a name. Earlier releases derived the checks from the ID.
//! [`with_stated_checks`] does that for their files, and [`scenario_text`] generates the scenario that an ID names. No other
//! module parses such an ID.

use std::borrow::Cow;

use anachron_scenario::{Against, Check, Checks, Scenario, Variant};

use super::scenario::{CLUSTERS, FALLBACK_CLUSTERS, PREFIX, mode_scenario_text};
use super::{Generator, Runner, cluster_configs, find_mode};
use crate::assess::may_lose_synced_data;
use crate::shrink::{REDUCED_SUFFIX, SMALLEST_SUFFIX, expecting_success};
use crate::strategy::{Mode, StrategyEntry, built_in_strategies};

/// The parts of a case's ID.
struct CaseId<'a> {
    generator: Generator,
    /// The name of the mode. For the classic generator, the cluster's suffix follows it.
    name: &'a str,
    /// The seed, except for the classic generator, whose scenarios serve many seeds.
    seed: Option<u64>,
    /// Whether the case was shrunk and still needs the campaign's checks.
    is_reduced: bool,
}

impl<'a> CaseId<'a> {
    fn parse(full: &'a str) -> Option<Self> {
        let id = full.trim_end_matches(REDUCED_SUFFIX);
        let is_reduced = id != full;
        // A case that was shrunk to a safety violation is an ordinary scenario.
        if full.ends_with(SMALLEST_SUFFIX) {
            return None;
        }
        if let Some(name) = id.strip_prefix(PREFIX) {
            return Some(Self { generator: Generator::Classic, name, seed: None, is_reduced });
        }
        let (prefix, rest) = id.split_once('-')?;
        let generator = Generator::from_name(prefix).filter(|&generator| generator != Generator::Classic)?;
        let (name, seed) = rest.rsplit_once('-')?;
        Some(Self { generator, name, seed: Some(seed.parse().ok()?), is_reduced })
    }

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

        let mut checks = case.scenario.stated_checks()?;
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

/// Returns a scenario that states the checks of `variant`, if the scenario is an older file whose ID implies any. Returns any
/// other scenario as it is. `entry` is the variant's strategy, if that is in a table.
#[doc(hidden)]
pub fn with_stated_checks<'s>(
    entry: Option<&StrategyEntry>,
    scenario: &'s Scenario,
    variant: &Variant,
) -> Cow<'s, Scenario> {
    let checks = match scenario.stated_checks() {
        Some(checks) if checks.is_complete() => None,
        Some(checks) => Some(add_implied_promises(checks, scenario)),
        None => implied_checks(entry, scenario, variant),
    };
    let Some(checks) = checks else { return Cow::Borrowed(scenario) };

    let mut stated = scenario.clone();
    stated.set_checks(Some(checks));
    Cow::Owned(stated)
}

/// Adds the check of promises, which the first chaos generator and the runs around a user's scenario did not always list.
fn add_implied_promises(mut checks: Checks, scenario: &Scenario) -> Checks {
    let is_implied =
        [Generator::Chaos1.name(), "drawn-"].iter().any(|prefix| scenario.id.starts_with(prefix));
    if is_implied && !checks.require.contains(&Check::Promises) && !may_lose_synced_data(scenario) {
        checks.require.push(Check::Promises);
    }
    checks.set_against(Some(Against::Options));
    checks
}

/// Returns the checks of a scenario without a `checks` object, if it has the ID of a case.
fn implied_checks(entry: Option<&StrategyEntry>, scenario: &Scenario, variant: &Variant) -> Option<Checks> {
    // Every case had its promises checked, also after it was shrunk or edited.
    CaseId::parse(&scenario.id.replace(SMALLEST_SUFFIX, ""))?;
    let ordinary = Checks::of_expect(true);

    Some(match (CaseId::parse(&scenario.id), entry) {
        (Some(id), Some(entry)) if !id.generator.is_chaos() => {
            id.generated_checks(entry, scenario, variant).unwrap_or(ordinary)
        }
        // The caller supplies the mode of a strategy that is in no table.
        (Some(id), None) => Checks::of_mode(id.name, None, vec![Check::Probes, Check::Promises]),
        _ => ordinary,
    })
}

/// Removes the checks that a generated scenario's ID implies. Sweep files identify a named scenario by a hash of its text, so
/// that text must stay as it was released.
fn remove_implied_checks(scenario: &mut Scenario, generator: Generator) {
    let mut checks = scenario.checks();
    if let Some(checks) = &mut checks {
        checks.set_against(None);
        if generator == Generator::Chaos1 {
            checks.require.retain(|&check| check != Check::Promises);
        }
    }
    scenario.set_checks(checks);
}

/// Like [`scenario_text`], for the built-in strategies.
pub fn builtin_scenario_text(id: &str) -> Option<String> {
    scenario_text(built_in_strategies(), id)
}

/// Returns the campaign scenario with this ID as JSON, if it belongs to a strategy in `table`.
///
/// The ID of a swarm scenario ends with its seed, as in `swarm-raft-log-17`. A suffix injects a bug, as in
/// `campaign-raft-log+raft-vote-not-persisted`.
pub fn scenario_text(table: &[StrategyEntry], id: &str) -> Option<String> {
    let (id, injected_bug) = id.split_once('+').map_or((id, None), |(id, bug)| (id, Some(bug)));
    let CaseId { generator, name, seed, .. } = CaseId::parse(id).filter(|id| !id.is_reduced)?;
    if let Some(seed) = seed {
        let (entry, mode) = find_mode(table, name)?;
        // An ambush reacts to what the nodes do, which depends on the bug.
        let runner = |bug| Runner::new(entry, mode, bug, generator).ok();
        let aimed_at = injected_bug.filter(|_| generator == Generator::Chaos);
        let mut scenario = runner(aimed_at).or_else(|| runner(None))?.case(seed).scenario.clone();
        // Loading the scenario reports an unknown bug with a suggestion.
        scenario.variants[0].strategy.weakenings = injected_bug.into_iter().map(str::to_owned).collect();
        remove_implied_checks(&mut scenario, generator);
        return scenario.to_json().ok();
    }
    // Try the empty suffix last, because it matches every name.
    CLUSTERS.iter().chain(&FALLBACK_CLUSTERS).rev().find_map(|cluster| {
        let (entry, mode) = find_mode(table, name.strip_suffix(cluster.suffix)?)?;
        cluster_configs(entry)
            .contains(cluster)
            .then(|| mode_scenario_text(entry, mode, *cluster, injected_bug))
    })
}
