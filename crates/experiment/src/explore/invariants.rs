//! Says which invariants a search cannot decide, so that its pass can name them.
//!
//! ```text
//! Checked on only one path to each state, because they depend on earlier messages: One Vote per Term, Election Quorum.
//! Not checked: Read Confirmation, Update Durability, liveness and convergence.
//! ```

use std::mem::discriminant;

use anachron_monitor::{INVARIANTS, Invariant, invariant_title, is_promise};
use anachron_node::Claim;
use anachron_sim::{Duties, PROMISE_KEEPING, SUCCESSOR_COMPLETENESS, obligations_of};

/// What decides how far a search checks each invariant.
#[derive(Clone, Debug, Default)]
pub(super) struct InvariantScope {
    pub(super) duties: Duties,
    /// Whether the scenario asks for the obligations that replicas declare.
    pub(super) has_obligations: bool,
    /// One claim of each kind that a message has made.
    pub(super) claims: Vec<Claim>,
    /// Whether the replicas expose their logs.
    pub(super) has_log: bool,
    /// Whether a complete search has let other steps come between each write and its sync.
    pub(super) delays_syncs: bool,
}

impl InvariantScope {
    /// Records a claim that a message has made.
    pub(super) fn add_claim(&mut self, claim: Claim) {
        if self.claims.iter().all(|other| discriminant(other) != discriminant(&claim)) {
            self.claims.push(claim);
        }
    }

    /// Returns a sentence for each group of invariants that a search has not checked in full.
    pub(super) fn describe(&self) -> Vec<String> {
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
    fn incomplete_checks(&self) -> (Vec<&'static str>, Vec<&'static str>) {
        let is_checked = |name: &&str| {
            self.has_obligations && [PROMISE_KEEPING.name, SUCCESSOR_COMPLETENESS.name].contains(name)
        };
        let mut unchecked: Vec<_> =
            obligations_of(&self.duties).into_iter().filter(|name| !is_checked(name)).collect();
        let mut partial = Vec::new();
        for invariant in INVARIANTS.iter().copied().flatten().filter(|invariant| invariant.needs_claims()) {
            // An invariant holds on every path if no path has a claim that it is about.
            if self.claims.iter().any(|&claim| is_about(invariant, claim)) {
                if self.has_obligations || !is_promise(invariant.name) {
                    partial.push(invariant_title(invariant.name));
                } else {
                    unchecked.push(invariant_title(invariant.name));
                }
            }
        }
        (partial, unchecked)
    }
}

/// Returns whether a claim can lead to a violation of an invariant. One that is not listed may be about any claim.
fn is_about(invariant: &Invariant, claim: Claim) -> bool {
    let is_vote = matches!(claim, Claim::Stands { .. } | Claim::Votes { .. });
    let is_proposal = matches!(claim, Claim::Proposes { .. });
    match invariant.name {
        "One vote a term" => is_vote,
        "Elected by a majority" => is_vote || is_proposal,
        "Ballots only rise" => matches!(claim, Claim::Promises { .. } | Claim::Accepts { .. }),
        "One value a ballot" | "What is chosen is proposed again" => is_proposal,
        "One ballot a quorum" => matches!(claim, Claim::Counts { .. } | Claim::Chosen { .. }),
        "One value a place" => matches!(claim, Claim::Chosen { .. }),
        "Committed means held by enough" => matches!(claim, Claim::Commits { .. }),
        "One write a name" => matches!(claim, Claim::Names { .. }),
        "One holder a token" => matches!(claim, Claim::Locks { .. }),
        "Fences only rise" => matches!(claim, Claim::Admits { .. }),
        _ => true,
    }
}
