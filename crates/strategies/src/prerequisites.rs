//! Finds the options and injected bugs that cannot act in a scenario.
//!
//! Each strategy lists its [`Rule`]s next to its options. A prerequisite is necessary, not sufficient: without it, removing the setting
//! leaves the history unchanged. A bug that skips a sync therefore does not need a crash, because it also changes the timing.

pub mod needs;

use anachron_scenario::{Scenario, Variant, parse_duration};
use anachron_vocabulary::{NodeId, VirtualDuration};
use serde_json::Value as Json;

use super::description::Description;

/// An option or injected bug that cannot act.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Inactive {
    pub is_bug: bool,
    pub name: String,
    /// The text that follows "has no effect: ".
    pub reason: String,
    /// Advice that meets every missing prerequisite.
    pub remedy: String,
}

/// Some settings, and everything that they need. A setting is a bug, an option, or `option=value`, and may be in several rules.
pub type Rule = (&'static [&'static str], &'static [Need]);

/// A prerequisite. Where there is a choice, the remedy uses the first.
#[non_exhaustive]
pub enum Need {
    /// An option has one of these values, possibly by default.
    Is(&'static str, &'static [&'static str]),
    /// An option is set, for example to this value.
    Set(&'static str, &'static str),
    /// A bug is injected.
    Bug(&'static str),
    /// A bug that takes precedence is not injected.
    NoBug(&'static str),
    /// One of these holds.
    Any(&'static [Need]),
    /// The scenario has something.
    Feature {
        /// A noun phrase for it.
        what: &'static str,
        /// Returns whether the scenario has it.
        is_present: fn(Subject<'_>) -> bool,
        /// Returns a way to add it.
        remedy: fn(Subject<'_>) -> Remedy,
    },
}

/// A way to meet one prerequisite.
#[non_exhaustive]
pub enum Remedy {
    /// Command-line arguments.
    Pass(String),
    /// An instruction to edit the scenario.
    Edit(String),
}

/// A configuration of a described strategy, and its scenario.
#[derive(Clone, Copy)]
#[allow(missing_docs)] // the names document the fields
pub struct Subject<'a> {
    pub description: &'static Description,
    /// The scenario.
    pub scenario: &'a Scenario,
    /// The variant that has the options and the injected bugs.
    pub variant: &'a Variant,
}

impl<'a> Subject<'a> {
    /// Returns the explicit options and injected bugs that lack a prerequisite. Nothing is simulated.
    pub fn inactive_settings(self) -> Vec<Inactive> {
        let options = self.variant.strategy.options.keys().map(|name| (name, false));
        let bugs = self.variant.strategy.weakenings.iter().map(|name| (name, true));
        options.chain(bugs).filter_map(|(name, is_bug)| self.check(name, is_bug)).collect()
    }

    pub(super) fn check(self, name: &str, is_bug: bool) -> Option<Inactive> {
        let is_named = |setting: &&str| match setting.split_once('=') {
            Some((option, value)) => option == name && self.choice(option) == Some(value),
            None => *setting == name,
        };
        let rules = self.description.prerequisites.iter().copied().flatten();
        let rules = rules.filter(|(settings, _)| settings.iter().any(is_named));
        let mut missing = Vec::new();
        let mut arguments = Vec::new();
        let mut steps = Vec::new();
        for need in rules.flat_map(|(_, needs)| *needs).filter(|need| !need.is_met(self)) {
            missing.push(need.describe());
            match need.remedy(self) {
                Remedy::Pass(text) => arguments.push(text),
                Remedy::Edit(text) => steps.push(text),
            }
        }
        if !arguments.is_empty() {
            steps.push(format!("pass `{}`", arguments.join(" ")));
        }
        (!missing.is_empty()).then(|| Inactive {
            is_bug,
            name: name.to_owned(),
            reason: format!("it needs {}", missing.join(", and ")),
            remedy: steps.join(", and "),
        })
    }

    /// Returns an option's explicit value.
    pub fn option(self, name: &str) -> Option<&'a Json> {
        self.variant.strategy.options.get(name)
    }

    /// Returns the value or the default of an option that is a string or a boolean.
    pub fn choice(self, name: &str) -> Option<&'a str> {
        match self.option(name) {
            Some(Json::Bool(flag)) => Some(if *flag { "true" } else { "false" }),
            Some(value) => value.as_str(),
            None => Some(self.description.entry.options.iter().find(|doc| doc.name == name)?.default),
        }
    }

    /// Returns whether an option that is a string or a boolean has this value, possibly by default.
    pub fn is(self, name: &str, value: &str) -> bool {
        self.choice(name) == Some(value)
    }

    /// Returns the explicit value of an option that is a number.
    pub fn count(self, name: &str) -> Option<usize> {
        usize::try_from(self.option(name)?.as_u64()?).ok()
    }

    /// Returns the explicit value of an option that is a duration.
    pub fn duration(self, name: &str) -> Option<VirtualDuration> {
        parse_duration(self.option(name)?.as_str()?).ok()
    }

    /// Returns the least and the greatest value of a duration or a range of them, possibly by default. Both are zero if it has none.
    pub fn duration_range(self, name: &str) -> (VirtualDuration, VirtualDuration) {
        self.description.entry.duration_range(&self.variant.strategy, name).unwrap_or_default()
    }

    /// Returns the sum of the greatest values of such options.
    pub fn total_duration(self, names: &[&str]) -> VirtualDuration {
        names.iter().fold(VirtualDuration::ZERO, |total, name| total + self.duration_range(name).1)
    }

    /// Returns the explicit value of an option that names a node.
    pub fn node(self, name: &str) -> Option<NodeId> {
        let name = self.option(name)?;
        self.scenario.cluster.nodes.iter().position(|node| name == node).map(NodeId::from_index)
    }

    /// Returns a generous estimate of the time in which a message arrives and is synced, without faults.
    pub fn message_delay(self) -> VirtualDuration {
        let cluster = &self.scenario.cluster;
        let median = [u64::MAX / 2; 2];
        let sync = cluster.disks.iter().map(|disk| disk.sync.sample(median)).max().unwrap_or_default();
        (cluster.network.between_nodes.latency.sample(median) + sync).saturating_mul(2)
    }

    /// Returns the size of the cluster.
    pub fn nodes(self) -> usize {
        self.scenario.cluster.nodes.len()
    }

    /// Returns whether this bug is injected.
    pub fn has_bug(self, name: &str) -> bool {
        self.variant.strategy.weakenings.iter().any(|bug| bug == name)
    }

    /// Returns the remedy that assigns to a field of this variant's strategy. Other variants may not have that field.
    pub fn set(self, assignment: &str) -> Remedy {
        Remedy::Pass(match self.scenario.variants.len() {
            1 => format!("--set strategy.{assignment}"),
            _ => format!("--set variants.{}.strategy.{assignment}", self.variant.name),
        })
    }
}

impl Need {
    /// Returns whether a configuration meets this prerequisite.
    pub fn is_met(&self, subject: Subject<'_>) -> bool {
        match self {
            Self::Is(option, values) => subject.choice(option).is_some_and(|value| values.contains(&value)),
            Self::Set(option, _) => subject.option(option).is_some(),
            Self::Bug(bug) => subject.has_bug(bug),
            Self::NoBug(bug) => !subject.has_bug(bug),
            Self::Any(needs) => needs.iter().any(|need| need.is_met(subject)),
            Self::Feature { is_present, .. } => is_present(subject),
        }
    }

    /// Describes the need, for a message.
    pub fn describe(&self) -> String {
        match self {
            Self::Is(option, ["true"]) => format!("`{option}` to be true"),
            Self::Is(option, values) => format!("`{option}` to be \"{}\"", values.join("\" or \"")),
            Self::Set(option, _) => format!("`{option}` to be set"),
            Self::Bug(bug) => format!("the injected bug `{bug}`"),
            Self::NoBug(bug) => format!("`{bug}` not to be injected"),
            Self::Any(needs) => needs.iter().map(Self::describe).collect::<Vec<_>>().join(", or "),
            Self::Feature { what, .. } => (*what).to_owned(),
        }
    }

    /// Returns a way to meet it.
    pub fn remedy(&self, subject: Subject<'_>) -> Remedy {
        match self {
            Self::Is(option, values) => subject.set(&format!("options.{option}={}", values[0])),
            Self::Set(option, value) => subject.set(&format!("options.{option}={value}")),
            Self::Bug(bug) if subject.scenario.variants.len() == 1 => {
                Remedy::Pass(format!("--inject-bug {bug}"))
            }
            Self::Bug(bug) => {
                Remedy::Edit(format!("add `{bug}` to the `injected_bugs` of this variant's strategy"))
            }
            Self::NoBug(bug) => Remedy::Edit(format!("remove the injected bug `{bug}`")),
            Self::Any(needs) => needs[0].remedy(subject),
            Self::Feature { remedy, .. } => remedy(subject),
        }
    }
}
