//! Fault-injection campaigns: tests a mode's guarantee under the most severe faults that its fault model allows.
//!
//! A [`Mode`] is a named configuration of a strategy. For each seed, a campaign checks that:
//! - the history is linearizable, or satisfies the weaker level that the mode guarantees;
//! - no replica panics or violates an [invariant](crate::watch);
//! - after healing, the replicas converge as guaranteed and requests to every node complete.
//!
//! Each mode has one *classic* scenario, with a fixed fault plan, for each of the strategy's [`cluster_configs`]:
//! usually clusters of five, three and four nodes. A [`Runner`] either runs these directly or derives a new
//! scenario from them for each seed, depending on its [`Generator`].

mod behavior;
mod chaos;
mod digest;
mod focus;
mod generator;
mod id;
pub(crate) mod migrate;
mod program;
mod restarts;
mod runner;
mod scenario;
mod support;
mod trial;
mod workload;

pub use anachron_findings::Cause;
pub use anachron_findings::coverage::NamedSubjects;
use anachron_scenario::{Scenario, Variant};
use anachron_strategies::mode::options;
use anachron_strategies::{Mode, StrategyEntry};
pub use chaos::CHAOS_VERSION;
pub use digest::Digest;
pub use generator::Generator;
pub(crate) use id::CaseId;
pub use id::{builtin_scenario_text, scenario_text};
pub use migrate::with_stated_checks;
pub use runner::{Case, Runner};
pub use scenario::{ClusterConfig, cluster_configs, find, find_mode, scenarios};
pub use trial::ProgramTrial;

pub use crate::Coverage;
use crate::Experiment;
pub use crate::requirements::incomplete_after_healing;

/// Returns a mode's strategy options for a cluster of `nodes` nodes, as they appear in a scenario.
pub fn mode_options(mode: &Mode, nodes: u16) -> serde_json::Value {
    options(mode, nodes)
}

/// Returns the index of the scenario, out of `count`, in which `seed` runs.
fn scenario_index(seed: u64, count: usize) -> usize {
    usize::try_from(seed % count as u64).expect("the remainder is less than `count`")
}

/// Finds the strategy of a built-in mode, and returns the mode's [`scenario_id`].
pub fn builtin_scenario_id(mode: &Mode, seed: u64) -> String {
    let (entry, _) = find(mode.name).expect("the mode is built in");
    scenario_id(entry, mode, seed)
}

/// Returns the ID of the scenario in which the classic generator runs `seed`.
pub fn scenario_id(entry: &StrategyEntry, mode: &Mode, seed: u64) -> String {
    let clusters = cluster_configs(entry);
    scenario::cluster_scenario_id(mode, clusters[scenario_index(seed, clusters.len())])
}

/// Returns the arguments of `anachron run` that replay a seed of a built-in mode with the classic generator.
pub fn replay_args(mode: &Mode, seed: u64) -> String {
    format!("{} --seed {seed}", builtin_scenario_id(mode, seed))
}

/// One scenario of a campaign, prepared to run.
pub struct CampaignScenario {
    /// The scenario.
    pub scenario: Scenario,
    /// The experiment for its only variant.
    pub experiment: Experiment,
}

impl CampaignScenario {
    /// Returns the scenario's only variant.
    pub fn variant(&self) -> &Variant {
        &self.scenario.variants[0]
    }
}
