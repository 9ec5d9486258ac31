//! Reads the IDs of a campaign's scenarios, such as `campaign-raft-log` and `swarm-raft-log-17-reduced`.
//!
//! A generated or saved scenario states its checks, so its ID is only a name. [`scenario_text`] generates the scenario that an ID
//! names, and `migrate.rs` migrates the files whose ID implied their checks. No other module parses such an ID.

use anachron_scenario::Scenario;
use anachron_strategies::{StrategyEntry, built_in_strategies};

use super::scenario::{CLUSTERS, FALLBACK_CLUSTERS, PREFIX, mode_scenario_fields};
use super::{Generator, Runner, cluster_configs, find_mode};
use crate::shrink::{REDUCED_SUFFIX, SMALLEST_SUFFIX};

/// The parts of a case's ID.
pub(crate) struct CaseId<'a> {
    pub(crate) generator: Generator,
    /// The name of the mode. For the classic generator, the cluster's suffix follows it.
    pub(crate) name: &'a str,
    /// The seed, except for the classic generator, whose scenarios serve many seeds.
    pub(crate) seed: Option<u64>,
    /// Whether the case was shrunk and still needs the campaign's checks.
    pub(crate) is_reduced: bool,
}

impl<'a> CaseId<'a> {
    pub(crate) fn parse(full: &'a str) -> Option<Self> {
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
}

/// Removes the checks that a generated scenario's ID implies. Sweep files identify a named scenario by a hash of its text, so
/// that text must not change.
fn remove_implied_checks(scenario: &mut Scenario) {
    let mut checks = scenario.option_checks().cloned();
    if let Some(checks) = &mut checks {
        checks.set_against(None);
    }
    scenario.checks = checks;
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
        remove_implied_checks(&mut scenario);
        return scenario.to_json().ok();
    }
    // Try the empty suffix last, because it matches every name.
    CLUSTERS.iter().chain(&FALLBACK_CLUSTERS).rev().find_map(|cluster| {
        let (entry, mode) = find_mode(table, name.strip_suffix(cluster.suffix)?)?;
        cluster_configs(entry)
            .contains(cluster)
            .then(|| mode_scenario_fields(entry, mode, *cluster, injected_bug).to_string())
    })
}
