//! Says which invariants a search cannot decide, so that its pass can name them.
//!
//! ```text
//! Checked on only one path to each state, because they depend on earlier messages: One Vote per Term, Election Quorum, …
//! Not checked: Read Confirmation, Update Durability, liveness and convergence.
//! ```

use anachron_sim::{Duties, PROMISE_KEEPING, SUCCESSOR_COMPLETENESS, obligations_of};
use anachron_watch::{INVARIANTS, invariant_title, is_promise};

/// What decides how far a search checks each invariant.
#[derive(Clone, Copy, Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // independent facts
pub(super) struct InvariantScope {
    pub(super) duties: Duties,
    /// Whether the scenario asks for the obligations that replicas declare.
    pub(super) has_obligations: bool,
    /// Whether a message has made a claim.
    pub(super) has_claims: bool,
    /// Whether the replicas expose their logs.
    pub(super) has_log: bool,
    /// Whether a complete search has let other steps come between each write and its sync.
    pub(super) delays_syncs: bool,
}

impl InvariantScope {
    /// Returns a sentence for each group of invariants that a search has not checked in full.
    pub(super) fn describe(self) -> Vec<String> {
        let (partial, unchecked) = self.incomplete_checks();
        let mut sentences = Vec::new();
        if !partial.is_empty() {
            let reason = "Checked on only one path to each state, because they depend on earlier messages";
            sentences.push(format!("{reason}: {}.", partial.join(", ")));
        }
        if self.has_log && !self.delays_syncs {
            let text = "Match Index Durability and Commit Durability were checked for only some delays of syncs; use `--crashes 1` \
                to try all.";
            sentences.push(text.to_owned());
        }
        if self.has_obligations {
            sentences.push(format!("{} was checked only for messages in flight.", PROMISE_KEEPING.name));
        }
        sentences.push(format!("Not checked: {}, liveness and convergence.", unchecked.join(", ")));
        sentences
    }

    /// Returns the invariants that are checked on only one path to each state, and those that are not checked at all.
    fn incomplete_checks(self) -> (Vec<&'static str>, Vec<&'static str>) {
        let is_checked = |name: &&str| {
            self.has_obligations && [PROMISE_KEEPING.name, SUCCESSOR_COMPLETENESS.name].contains(name)
        };
        let mut unchecked: Vec<_> =
            obligations_of(&self.duties).into_iter().filter(|name| !is_checked(name)).collect();
        let mut partial = Vec::new();
        for invariant in
            INVARIANTS.iter().copied().flatten().filter(|it| self.has_claims && it.needs_claims())
        {
            if self.has_obligations || !is_promise(invariant.name) {
                partial.push(invariant_title(invariant.name));
            } else {
                unchecked.push(invariant_title(invariant.name));
            }
        }
        (partial, unchecked)
    }
}
