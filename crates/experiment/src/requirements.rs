//! Turns the `checks` that a scenario states into the requirements for its runs.

pub(crate) mod agenda;
pub(crate) mod convergence;
mod probes;
mod promised;
mod review;

use anachron_findings::Policy;
use anachron_scenario::{Against, Check, Scenario, Variant};
use anachron_strategies::{Declared, Mode, StrategyEntry};
use anachron_vocabulary::VirtualTime;
pub use probes::incomplete_after_healing;
pub(crate) use probes::{
    EXTRA_RECOVERY, PROBE_CLIENTS, PROBE_PERIOD, is_probe_client, with_longer_deadlines, with_longer_recovery,
};
pub use promised::Promised;
pub(crate) use promised::home;
pub(crate) use review::{FAULT_MODEL, Review};

/// What a scenario that is checked against a mode requires of a run. Any other is held to linearizability and its `expect`.
#[derive(Clone, Copy, Debug)]
#[allow(clippy::struct_excessive_bools)] // the requirements are independent
pub struct Requirements {
    /// The mode, whose consistency and convergence guarantees must hold.
    pub mode: Mode,
    /// Whether a mode that is linearizable only under timing assumptions must be linearizable.
    pub meets_timing_assumptions: bool,
    /// The time at which the random faults end. Without it, a run is never given longer to recover.
    pub faults_end: Option<VirtualTime>,
    /// Whether the scenario's probe clients must complete all their operations.
    pub has_probes: bool,
    /// Whether every client that has had a response must get another after healing.
    pub serves_every_client: bool,
    /// Whether `run` and `sweep` fail a history that meets the mode's guarantee but is not linearizable. That is the case
    /// for the scenarios of the swarm and classic generators.
    pub rejects_weak_histories: bool,
    /// The further checks of a scenario that is checked against its options.
    pub promised: Option<Promised>,
}

impl Requirements {
    /// Returns the requirements for the classic scenarios of a mode.
    pub fn of_mode(mode: &Mode) -> Self {
        Self {
            mode: *mode,
            meets_timing_assumptions: false,
            faults_end: None,
            has_probes: true,
            serves_every_client: false,
            rejects_weak_histories: false,
            promised: None,
        }
    }

    /// Returns a command's policy with what the scenario adds to it.
    pub fn apply_to(&self, policy: Policy) -> Policy {
        let mut policy = policy.requiring_recovery();
        if self.promised.is_some() && !self.mode.is_linearizable() {
            policy = policy.requiring_promises();
        }
        if !self.rejects_weak_histories {
            policy = policy.requiring_only_guarantee();
        }
        policy
    }

    /// Returns the requirements of a variant, if its scenario is checked against a mode of its strategy.
    pub(crate) fn of_variant(
        entry: &StrategyEntry,
        declared: Declared,
        scenario: &Scenario,
        variant: &Variant,
    ) -> Option<Self> {
        let name = scenario.checks.clone()?.mode;
        let mode = entry.campaign_modes().iter().find(|mode| mode.name == name)?;
        Self::stated(mode, declared, scenario, variant)
    }

    /// Returns what a scenario's `checks` require of `mode`, unless they are against its `expect`.
    pub(crate) fn stated(
        mode: &Mode,
        declared: Declared,
        scenario: &Scenario,
        variant: &Variant,
    ) -> Option<Self> {
        let checks = scenario.checks.clone()?;
        match checks.against() {
            Against::Options => Some(Self::of_checks(mode, declared, &checks, scenario, variant)),
            Against::Mode => Some(Self {
                meets_timing_assumptions: checks.require.contains(&Check::Timing),
                faults_end: checks.stated_faults_end(),
                has_probes: checks.require.contains(&Check::Probes),
                rejects_weak_histories: checks.require.contains(&Check::Linearizable),
                ..Self::of_mode(&declared.narrow(*mode, scenario, variant))
            }),
            _ => None,
        }
    }
}
