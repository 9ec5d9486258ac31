//! Deprecated aliases of released names.

#![allow(deprecated, missing_docs, clippy::pedantic)]

#[deprecated(since = "0.1.0", note = "use `anachron_world::ClientPlan` instead")]
pub type Client = anachron_world::ClientPlan;
#[deprecated(since = "0.1.0", note = "use `anachron_world::ClockSettings` instead")]
pub type Clock = anachron_world::ClockSettings;
#[deprecated(since = "0.1.0", note = "use `anachron_world::DiskSettings` instead")]
pub type Disk = anachron_world::DiskSettings;
#[deprecated(since = "0.1.0", note = "use `anachron_world::ScheduledFault` instead")]
pub type Fault = anachron_world::ScheduledFault;
#[deprecated(since = "0.1.0", note = "use `anachron_world::Fault` instead")]
pub type FaultAction = anachron_world::Fault;
#[deprecated(since = "0.1.0", note = "use `anachron_world::Distribution` instead")]
pub type Latency = anachron_world::Distribution;
#[deprecated(since = "0.1.0", note = "use `anachron_vocabulary::OperatorCommand` instead")]
pub type Order = anachron_vocabulary::OperatorCommand;
#[deprecated(since = "0.1.0", note = "use `anachron_world::FaultKind` instead")]
pub type PlannedKind = anachron_world::FaultKind;
#[deprecated(since = "0.1.0", note = "use `anachron_world::Workload` instead")]
pub type Task = anachron_world::Workload;
#[deprecated(since = "0.1.0", note = "use `anachron_world::UnsyncedTail` instead")]
pub type Unsynced = anachron_world::UnsyncedTail;
#[deprecated(since = "0.1.0", note = "use `anachron_world::Values` instead")]
pub type ValueSource = anachron_world::Values;
#[deprecated(since = "0.1.0", note = "use `anachron_world::Generated` instead")]
pub type Workload = anachron_world::Generated;

pub(crate) mod root {
    #[deprecated(since = "0.1.0", note = "renamed to `Recovery`")]
    #[doc(hidden)]
    pub type Afterwards = crate::Recovery;

    #[deprecated(since = "0.1.0", note = "renamed to `Placeholder`")]
    #[doc(hidden)]
    pub use crate::Placeholder as Blank;

    #[deprecated(since = "0.1.0", note = "renamed to `CaptionSegment`")]
    #[doc(hidden)]
    pub use crate::CaptionSegment as Piece;
}

impl crate::Change {
    #[deprecated(since = "0.1.0", note = "renamed to `apply_to_text`")]
    #[doc(hidden)]
    pub fn text_of(&self, scenario: &str) -> Result<String, String> {
        self.apply_to_text(scenario)
    }
}

impl crate::Cluster {
    #[deprecated(since = "0.1.0", note = "renamed to `with_nodes`")]
    #[doc(hidden)]
    pub fn of(nodes: usize) -> Self {
        Self::with_nodes(nodes)
    }
}

impl crate::Expectation {
    #[deprecated(since = "0.1.0", note = "renamed to `new`")]
    #[doc(hidden)]
    pub fn of(verdict: crate::ExpectedVerdict) -> Self {
        Self::new(verdict)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `is_safe_but_unavailable`")]
    #[doc(hidden)]
    pub fn leaves_unanswered(&self) -> bool {
        self.is_safe_but_unavailable()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `describe_unavailability`")]
    #[doc(hidden)]
    pub fn missing_answers(&self) -> Option<&'static str> {
        self.describe_unavailability()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `is_passing`")]
    #[doc(hidden)]
    pub fn is_cure(&self) -> bool {
        self.is_passing()
    }
}

impl crate::LinkChange {
    #[deprecated(since = "0.1.0", note = "renamed to `apply`")]
    #[doc(hidden)]
    pub fn of(&self, link: &anachron_world::Link) -> anachron_world::Link {
        self.apply(link)
    }
}

impl crate::Regions {
    #[deprecated(since = "0.1.0", note = "renamed to `map_members`")]
    #[doc(hidden)]
    pub fn rename(
        &mut self,
        mapping: &dyn Fn(anachron_vocabulary::Endpoint) -> Option<anachron_vocabulary::Endpoint>,
    ) {
        self.map_members(mapping);
    }

    #[deprecated(since = "0.1.0", note = "renamed to `region_of`")]
    #[doc(hidden)]
    pub fn of(&self, endpoint: anachron_vocabulary::Endpoint) -> Option<&str> {
        self.region_of(endpoint)
    }
}

impl crate::Scenario {
    #[deprecated(since = "0.1.0", note = "renamed to `lint_captions`")]
    #[doc(hidden)]
    pub fn literals(&self, text: &str) -> Vec<crate::ScenarioError> {
        self.lint_captions(text)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `clients_for`")]
    #[doc(hidden)]
    pub fn clients_under(&self, variant: &crate::Variant) -> Vec<anachron_world::ClientPlan> {
        self.clients_for(variant)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `operator_for`")]
    #[doc(hidden)]
    pub fn operator_under<'a>(&'a self, variant: &'a crate::Variant) -> &'a [anachron_world::OperatorAction] {
        self.operator_for(variant)
    }

    #[deprecated(since = "0.1.0", note = "use `environment_and_settings` instead")]
    #[doc(hidden)]
    pub fn world(&self, variant: &crate::Variant) -> anachron_world::Environment {
        self.environment_and_settings(variant).0
    }
}

impl crate::ScenarioError {
    #[deprecated(since = "0.1.0", note = "renamed to `in_variant`")]
    #[doc(hidden)]
    pub fn of_variant(text: &str, variant: usize, subpath: &[&str], message: String) -> Self {
        Self::in_variant(text, variant, subpath, message)
    }
}
