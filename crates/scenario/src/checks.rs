//! The `checks` object, with which a generated scenario says what its runs must satisfy.

use anachron_vocabulary::VirtualTime;
use serde::{Deserialize, Serialize};

use crate::Scenario;
use crate::extension::Extension;
use crate::quantity::DurationText;

/// The guarantees against which a scenario is checked, in place of its `expect`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Checks {
    /// The name of the mode whose guarantees apply, as far as the variant's options keep them.
    pub mode: String,
    faults_end: DurationText,
    /// The further checks that the scenario's faults allow.
    #[serde(default)]
    pub require: Vec<Check>,
    /// The checks that the strategy does not claim, which report what they see without failing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub observe: Vec<Check>,
    /// The factor by which the deadlines of the checks are longer than usual.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_scale: Option<u64>,
    /// The reason why the faults exceed those that the mode tolerates, so that none of its guarantees applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outside_fault_model: Option<String>,
}

/// A check that a correct strategy passes only in a suitable scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Check {
    /// The history is linearizable, even if the mode does not promise that.
    Linearizable,
    /// The timing assumptions of a lock are met, so it must be safe.
    Timing,
    /// The operations of the probe clients succeed.
    Probes,
    /// The operations that began during the faults end.
    Completion,
    /// A healthy leader stays in office.
    StableLeader,
    /// The followers catch up although the clients keep writing.
    CatchUp,
    /// The last membership change takes effect.
    Membership,
    /// The faults are the user's, so an idle one deserves a warning.
    FaultsAct,
    /// The nodes keep what their messages have promised, also across restarts.
    Promises,
}

impl Checks {
    /// Creates the checks of a mode.
    pub fn new(mode: &str, faults_end: VirtualTime, require: Vec<Check>) -> Self {
        Self {
            mode: mode.to_owned(),
            faults_end: DurationText(faults_end.since(VirtualTime::ZERO)),
            require,
            observe: Vec::new(),
            time_scale: None,
            outside_fault_model: None,
        }
    }

    /// Returns the time after which the only faults are those that the strategy must mask.
    pub fn faults_end(&self) -> VirtualTime {
        VirtualTime::ZERO + self.faults_end.0
    }
}

impl Scenario {
    /// Returns the file's `checks` object.
    #[doc(hidden)]
    pub fn checks(&self) -> Option<Checks> {
        Extension::of(self).checks
    }

    /// Replaces the file's `checks` object.
    #[doc(hidden)]
    pub fn set_checks(&mut self, checks: Option<Checks>) {
        self.settings = Extension { checks, ..Extension::of(self) }.store(self.presets());
    }

    /// Turns `simulation.wait_for_leader` off, so that no fault lasts beyond its scheduled end.
    #[doc(hidden)]
    pub fn keep_fault_times(&mut self) {
        let mut extension = Extension::of(self);
        extension.simulation.wait_for_leader = Some(false);
        self.settings = extension.store(self.presets());
    }
}
