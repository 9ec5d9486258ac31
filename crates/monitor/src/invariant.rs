//! The invariants that the invariant monitor checks, and their violations.

use std::fmt;
use std::sync::LazyLock;

use anachron_vocabulary::{NodeId, VirtualTime};

use super::state::{ClusterState, Observation, ObservationKind};
use super::{ballots, elections, leases, logs, state_machine};

/// A safety property that every correct run satisfies.
#[derive(Clone, Copy)]
pub struct Invariant {
    /// The stable name, taken from the literature where there is one.
    pub name: &'static str,
    /// A one-sentence statement of the invariant.
    pub says: &'static str,
    /// A citation of its source.
    pub source: &'static str,
    /// The kinds of observation that it applies to. `check` must return `None` for all others.
    pub(super) applies_to: &'static [ObservationKind],
    /// Checks an observation against the state before it, and describes the violation if there is one.
    pub(super) check: fn(&ClusterState, &Observation<'_>) -> Option<Breach>,
}

/// What an invariant's check has found.
pub(super) struct Breach {
    /// The node that the text is about.
    pub(super) node: NodeId,
    pub(super) text: String,
}

impl Breach {
    pub(super) fn new(node: NodeId, text: String) -> Self {
        Self { node, text }
    }
}

impl Invariant {
    /// Returns whether the invariant is about the claims of earlier messages, which the nodes' current states do not show.
    pub fn needs_claims(&self) -> bool {
        self.applies_to.iter().any(|kind| matches!(kind, ObservationKind::Claim | ObservationKind::Term))
    }
}

impl fmt::Debug for Invariant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// All invariants that the monitor checks, grouped by family. Replicas may report others.
pub static INVARIANTS: [&[Invariant]; 5] = [
    elections::INVARIANTS,
    logs::INVARIANTS,
    ballots::INVARIANTS,
    state_machine::INVARIANTS,
    leases::INVARIANTS,
];

/// The invariants that apply to each kind of observation.
static BY_KIND: LazyLock<[Vec<Invariant>; ObservationKind::COUNT]> = LazyLock::new(|| {
    let mut by_kind = [const { Vec::new() }; ObservationKind::COUNT];
    for invariant in INVARIANTS.iter().copied().flatten() {
        invariant.applies_to.iter().for_each(|&kind| by_kind[kind as usize].push(*invariant));
    }
    by_kind
});

/// Returns the invariants that apply to `observation`. Debug builds also assert that no other invariant
/// reports a violation for it.
pub(super) fn applicable_to(cluster: &ClusterState, observation: &Observation<'_>) -> &'static [Invariant] {
    let kind = observation.kind();
    let others =
        || INVARIANTS.iter().copied().flatten().filter(|invariant| !invariant.applies_to.contains(&kind));
    debug_assert!(others().all(|invariant| (invariant.check)(cluster, observation).is_none()));
    &BY_KIND[kind as usize]
}

/// The violations of one invariant in a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InvariantViolation {
    /// The invariant's name.
    pub invariant: &'static str,
    /// The time of the first violation.
    pub at: VirtualTime,
    /// The node that the first violation is about, if it is known.
    pub node: Option<NodeId>,
    /// A description of the first violation.
    pub text: String,
    /// The source position as `file:line:column`, if the first violation is a panic.
    pub location: Option<String>,
    /// The total number of violations.
    pub times: u64,
}

/// Formats as `Invariant violated at 12 ms: n1 and n3 both became leader in term 4 (Election Safety, 403
/// violations)`.
impl fmt::Display for InvariantViolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe(&format!("at {}", self.at)))
    }
}

impl InvariantViolation {
    /// Describes the violation with a phrase for its time, such as `in step 3`.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn describe(&self, when: &str) -> String {
        let Self { invariant, text, times, .. } = self;
        let count = if *times > 1 { format!(", {times} violations") } else { String::new() };
        format!("Invariant violated {when}: {text} ({}{count})", invariant_title(invariant))
    }
}

/// Says what has happened when the invariant called `name` is violated: `Election Safety violated`, or `a node exited`.
pub fn violation_label(name: &str) -> String {
    match SENTENCE_RULES.iter().find(|(candidate, _)| *candidate == name) {
        Some((_, label)) => (*label).to_owned(),
        None => format!("{} violated", invariant_title(name)),
    }
}

/// The rules whose names are sentences, each with what violates it. Node programs and clusters report them.
const SENTENCE_RULES: &[(&str, &str)] = &[
    ("a node starts", "a node did not start"),
    ("a node stays up", "a node exited"),
    ("a node comes to rest", "a node did not come to rest"),
    ("a node answers `init`", "a node did not answer `init`"),
    ("a node answers `topology`", "a node did not answer `topology`"),
    ("a node has few threads", "a node started too many threads"),
    ("standard output is for messages", "a node printed something that is not a message"),
    ("messages have a receiver", "a message had no valid receiver"),
    ("messages have a sender", "a message had a wrong sender"),
    ("no message storm", "the nodes caused a message storm"),
    ("nodes talk by messages", "a node opened a network connection"),
    ("nodes use no services", "a node used a service that is not available"),
    ("a command keeps running", "a command exited"),
    ("no process crashes", "a process crashed"),
];

/// Returns the title to display for the invariant called `name`.
///
/// Names are stable identifiers, used in scenario files and JSON output. Titles may change between releases.
/// An invariant without a separate title, such as one reported by a custom strategy, is displayed by its
/// name.
///
/// ```
/// use anachron_monitor::invariant_title;
///
/// assert_eq!(invariant_title("Match index is held"), "Match Index Durability");
/// assert_eq!(invariant_title("Election Safety"), "Election Safety");
/// ```
pub fn invariant_title(name: &str) -> &str {
    INVARIANT_TITLES.iter().find(|(candidate, _)| *candidate == name).map_or(name, |(_, title)| title)
}

/// Pairs of an invariant's name and its title.
pub const INVARIANT_TITLES: &[(&str, &str)] = &[
    ("One vote a term", "One Vote per Term"),
    ("Elected by a majority", "Election Quorum"),
    ("Match index is held", "Match Index Durability"),
    ("Committed means on enough disks", "Commit Durability"),
    ("One configuration change at a time", "One Configuration Change at a Time"),
    ("The latest configuration counts", "Latest Configuration in Effect"),
    ("Ballots only rise", "Ballot Monotonicity"),
    ("One value a ballot", "One Value per Ballot"),
    ("What is chosen is proposed again", "Chosen Value Preservation"),
    ("One ballot a quorum", "Single-Ballot Quorum"),
    ("One value a place", "One Value per Slot"),
    ("Committed means held by enough", "Commit Quorum"),
    ("One write a name", "Version Uniqueness"),
    (state_machine::COMMIT_MONOTONICITY, "Commit Index Monotonicity"),
    ("Leases don't overlap", "Lease Exclusivity"),
    ("One holder a token", "Fencing Token Uniqueness"),
    ("Fences only rise", "Fencing Token Monotonicity"),
    // Reported by Raft replicas, so it is not in `INVARIANTS`.
    ("no answer before its round", "Heartbeat Round Order"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn titles_are_distinct() {
        let mut titles: Vec<&str> =
            INVARIANTS.iter().copied().flatten().map(|invariant| invariant_title(invariant.name)).collect();
        let count = titles.len();
        titles.sort_unstable();
        titles.dedup();
        assert_eq!(titles.len(), count);
    }

    #[test]
    fn violation_displays_time_cause_title_and_count() {
        let text = "n1 votes twice".to_owned();
        let once = InvariantViolation {
            invariant: "One vote a term",
            at: VirtualTime(30_000_000),
            node: None,
            text,
            location: None,
            times: 1,
        };
        assert_eq!(once.to_string(), "Invariant violated at 30 ms: n1 votes twice (One Vote per Term)");
        assert_eq!(
            InvariantViolation { times: 3, ..once }.to_string(),
            "Invariant violated at 30 ms: n1 votes twice (One Vote per Term, 3 violations)"
        );
    }
}
