//! The claims that a node's messages make, for the invariant monitor.

use anachron_node::{AuditedBallot, Claim};

use super::messages::Message;
use super::{ViewNumber, Viewstamped};
use crate::common::digest;

impl Viewstamped {
    /// Converts a view to a ballot owned by its primary.
    fn ballot(&self, view: ViewNumber) -> AuditedBallot {
        (view.0, view.primary(self.nodes))
    }

    /// Returns the claim that the sender participates in `view`, and therefore in no earlier one. It is
    /// encoded as a Paxos-style acceptance of operation number 0, which no request uses.
    fn participation_claim(&self, view: ViewNumber) -> Claim {
        Claim::Accepts { ballot: self.ballot(view), place: 0 }
    }

    /// Reports the claims that sending `message` implies.
    pub(super) fn report_claims(&self, message: &Message, claim: &mut dyn FnMut(Claim)) {
        let commits = |view: ViewNumber, commit: usize| Claim::Commits {
            term: view.0,
            up_to: commit as u64,
            holders: self.nodes,
        };
        match message {
            Message::Prepare { view, op, request, commit } => {
                let (ballot, value) = (self.ballot(*view), digest(request));
                claim(Claim::Proposes { ballot, place: *op as u64, value, acceptors: self.nodes });
                claim(commits(*view, *commit));
            }
            Message::Commit { view, commit } => claim(commits(*view, *commit)),
            Message::StartView { view, state } => {
                claim(Claim::Holds { term: view.0, up_to: state.log.len() as u64 });
                claim(commits(*view, state.commit));
            }
            // Only a view's primary is asked for its state, and a backup appends these requests as if it had prepared them.
            Message::NewState { view, after, state } => {
                if let Some(request) = state.log.first() {
                    let (ballot, value) = (self.ballot(*view), digest(request));
                    claim(Claim::Proposes { ballot, place: *after as u64 + 1, value, acceptors: self.nodes });
                }
                claim(commits(*view, state.commit));
            }
            Message::RecoveryResponse { view, state: Some(state), .. } => claim(commits(*view, state.commit)),
            Message::PrepareOk { view, op } => {
                claim(Claim::Holds { term: view.0, up_to: *op as u64 });
                claim(self.participation_claim(*view));
            }
            Message::StartViewChange { view } => claim(self.participation_claim(*view)),
            Message::DoViewChange { view, last_normal, state } => {
                // The old primary may have committed operations without announcing them.
                claim(commits(*last_normal, state.commit));
                claim(Claim::Promises { ballot: self.ballot(*view) });
            }
            _ => {}
        }
    }
}
