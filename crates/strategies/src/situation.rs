//! The situations that a strategy's guarantees are about.

use super::prerequisites::{Need, Subject};

/// Something that must happen in some run before a pass says much, such as a handoff. A search names those that it did not reach.
///
/// A run reaches a situation when a replica passes its name to [`Context::sometimes`](anachron_node::Context::sometimes). The
/// simulator recognizes the constants of this type by itself.
#[derive(Clone, Copy)]
#[allow(missing_docs)] // the names document the fields
pub struct Situation {
    pub name: &'static str,
    conditions: &'static [Need],
    needs: &'static [Need],
}

impl Situation {
    /// Another node becomes the leader.
    pub const LEADER_CHANGE: Self = Self::new("leader change");

    /// A node installs a snapshot from the leader.
    pub const SNAPSHOT: Self = Self::new("snapshot installed");

    /// A node restarts after a crash that lost some of its disk writes.
    pub const UNSYNCED_RESTART: Self = Self::new("restart with unsynced data");

    /// Creates a situation that every configuration has.
    pub const fn new(name: &'static str) -> Self {
        Self { name, conditions: &[], needs: &[] }
    }

    /// Limits the situation to the configurations that have its mechanism. The guarantees of the others are not about it.
    #[must_use]
    pub const fn only_if(self, conditions: &'static [Need]) -> Self {
        Self { conditions, ..self }
    }

    /// Lists what a run needs in order to reach it. If the user's values leave no run with all of that, `--strict` fails,
    /// unless only their choice of faults is the reason.
    #[must_use]
    pub const fn needs(self, needs: &'static [Need]) -> Self {
        Self { needs, ..self }
    }

    /// Returns whether a configuration can reach the situation.
    pub fn applies_to(&self, subject: Subject<'_>) -> bool {
        self.conditions.iter().all(|condition| condition.is_met(subject))
    }

    /// Returns a prerequisite that a run lacks.
    pub fn missing_need(&self, subject: Subject<'_>) -> Option<&'static Need> {
        self.needs.iter().find(|need| !need.is_met(subject))
    }
}
