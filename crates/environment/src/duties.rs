//! What a strategy's options oblige its nodes to do in each step.

use anachron_vocabulary::VirtualDuration;

use crate::VersionRules;

/// The rules that the simulator checks for one configuration. They come from the options, so a node that ignores an option cannot
/// also turn off its check.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Duties {
    /// The type of the message that renews a leader's lease, and the time for which its receiver may not vote.
    pub lease: Option<(&'static str, VirtualDuration)>,
    /// The rules for the versions of a key.
    pub versions: Option<VersionRules>,
}

impl Duties {
    /// Requires nothing.
    pub const NONE: Self = Self { lease: None, versions: None };

    /// Forbids a node to vote in a later term for `duration`, by its own clock, after it has received a heartbeat of its term.
    ///
    /// `heartbeat` is the `kind` of that message's summary, which must also have its `term`. Votes are known by their claims.
    #[must_use]
    pub const fn with_lease(self, heartbeat: &'static str, duration: VirtualDuration) -> Self {
        Self { lease: Some((heartbeat, duration)), ..self }
    }

    /// Checks what the replicas report about their versions against these rules.
    #[must_use]
    pub const fn with_versions(self, rules: VersionRules) -> Self {
        Self { versions: Some(rules), ..self }
    }
}
