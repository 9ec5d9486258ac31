//! The injectable bugs that a campaign of the built-in modes cannot expose, and why.
//!
//! They remain available, because a scenario with other options or other faults can still expose them.

use crate::campaign::Generator;

/// The reason why a campaign cannot find an injected bug.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Exemption {
    /// No run of the generator executes the code that the bug changes. The text explains why.
    NotExecuted(&'static str),
    /// The bug changes runs, but cannot violate a guarantee within the strategy's fault model. The text
    /// explains why.
    Harmless(&'static str),
}

impl Exemption {
    /// Returns the name used in JSON output.
    pub fn name(self) -> &'static str {
        match self {
            Self::NotExecuted(_) => "not-executed",
            Self::Harmless(_) => "harmless",
        }
    }

    /// Returns the explanation, in full sentences.
    pub fn reason(self) -> &'static str {
        let (Self::NotExecuted(reason) | Self::Harmless(reason)) = self;
        reason
    }
}

/// Returns the exemption of a built-in strategy's bug in the campaigns of a generator.
pub(super) fn find(strategy: &str, bug: &str, generator: Generator) -> Option<Exemption> {
    use Exemption::{Harmless, NotExecuted};
    // Chaos draws options that no mode sets, and checks all that the drawn configuration promises.
    let keeps_modes = !generator.is_chaos();
    Some(match (strategy, bug) {
        ("lamport" | "leaderless", "dynamo-sloppy-quorum") if keeps_modes => {
            NotExecuted("Every node stores every key unless `n` is set, so there are no fallback replicas.")
        }
        ("lamport" | "leaderless", "tombstone-gc-early") if keeps_modes => {
            NotExecuted("Tombstones are purged only if `tombstone_grace` is set.")
        }
        ("lamport" | "leaderless", "leaderless-unknown-reported-as-failed") if keeps_modes => {
            NotExecuted("A coordinator gives up only if `request_timeout` is set.")
        }
        ("lamport" | "leaderless", "leaderless-repair-before-sync") if keeps_modes => {
            NotExecuted("The code runs only if `read_repair` is `background`.")
        }
        ("lamport", "siblings-concurrent-dropped" | "vv-actor-reuse") => {
            NotExecuted("The code belongs to version vectors, and this strategy uses Lamport timestamps.")
        }
        ("leaderless", "lamport-not-merged-on-receive" | "abd-no-tag-tiebreak" | "lww-wall-clock") => {
            NotExecuted(
                "The code belongs to timestamps, and the modes of this strategy use dotted version vectors.",
            )
        }
        ("multi-leader", "vv-actor-reuse") => Harmless(
            "An actor ID is reused only after a node loses its disk, and the fault model assumes that synced data is durable.",
        ),
        ("single-leader", "sl-promote-any") if keeps_modes => Harmless(
            "With synchronous replication, every node has every acknowledged write, so any node is a safe leader. The other \
             modes guarantee only convergence, and followers adopt the log of whichever leader is elected.",
        ),
        _ => return None,
    })
}
