//! The invariant monitor, which checks protocol invariants after every step of a run.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! A history reveals a protocol bug only if a client happens to observe it. [`InvariantMonitor`] detects the
//! faulty step itself, such as a second vote in one term, a committed entry that is not durable on a
//! majority, or a fencing token with two holders. The `run`, `sweep` and `campaign` commands all use it.
//!
//! The monitor has four inputs. All are structured data, so monitoring adds little to the cost of a run:
//! - trace events for crashes, role changes and applied updates;
//! - each node's log after each step ([`AuditedLog`](anachron_node::AuditedLog)), whose durable index the
//!   simulator has checked against the disk;
//! - the protocol facts that each message asserts, such as a vote or a promise ([`Claim`]);
//! - the violations that replicas detect themselves
//!   ([`Context::report_violation`](anachron_node::Context::report_violation)).
//!
//! # Adding an invariant
//! Add an [`Invariant`] to the table in the module for its family. List the kinds of observation that it
//! applies to, and write a function that checks an observation against the state so far. Any state that it
//! needs belongs in the `state` module, and `investigator::clues` names the state that a violation conflicts with.

mod ballots;
mod elections;
mod invariant;
mod investigator;
mod leases;
mod logs;
pub mod metrics;
mod promises;
mod run_observer;
mod shadow_log;
mod state;
mod state_machine;
mod storage;

use std::hash::{Hash as _, Hasher};

use anachron_node::Claim;
use anachron_trace::{Audit, Clue, Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, VirtualTime};
use invariant::Breach;

pub use invariant::{
    INVARIANT_TITLES, INVARIANTS, Invariant, InvariantViolation, invariant_title, violation_label,
};
pub use investigator::Investigator;
pub use promises::is_promise;
pub use run_observer::RunObserver;
pub use storage::{StorageRecorder, StoredValues};

use shadow_log::LoggedEntry;
use state::{ClusterState, Observation};
use state_machine::COMMIT_MONOTONICITY;

/// An observer that checks invariants and records their violations.
#[derive(Clone, Debug, Default)]
pub struct InvariantMonitor {
    cluster: ClusterState,
    /// The first violation of each invariant.
    violations: Vec<InvariantViolation>,
    /// A description of the first violation of each invariant, except commit index monotonicity.
    pub broken: Vec<String>,
    /// A description of the first decrease of a running node's commit index, if any.
    pub went_back: Vec<String>,
    /// What conflicts in the first violation of each invariant.
    clues: Vec<(&'static str, Vec<Clue>)>,
    /// Reusable buffer for a leader's match indices.
    match_buffer: Vec<u64>,
}

impl InvariantMonitor {
    /// Creates a monitor that uses `names` for the nodes in its messages.
    pub fn with_names(names: Vec<String>) -> Self {
        Self { cluster: ClusterState::new(names), ..Self::default() }
    }

    /// Returns the first violation of each invariant. Commit index monotonicity is included only if
    /// `monotonic_commits` is true, because some strategies allow the reported commit index to decrease.
    pub fn into_violations(self, monotonic_commits: bool) -> Vec<InvariantViolation> {
        let mut violations = self.into_violations_and_broken_promises(monotonic_commits);
        violations.retain(|violation| !promises::is_promise(violation.invariant));
        violations
    }

    /// Like [`into_violations`](Self::into_violations), with the obligations that assume that no disk loses synced data.
    pub fn into_violations_and_broken_promises(self, monotonic_commits: bool) -> Vec<InvariantViolation> {
        let applies =
            |violation: &InvariantViolation| monotonic_commits || violation.invariant != COMMIT_MONOTONICITY;
        self.violations.into_iter().filter(applies).collect()
    }

    /// Returns the name of the first violated invariant. The arguments say whether commit index monotonicity counts, and whether
    /// the obligations do that assume that no disk loses synced data.
    pub fn first_violated(&self, monotonic_commits: bool, has_obligations: bool) -> Option<&'static str> {
        let mut names = self.violations.iter().map(|violation| violation.invariant);
        names.find(|&name| {
            (monotonic_commits || name != COMMIT_MONOTONICITY) && (has_obligations || !is_promise(name))
        })
    }

    /// Hashes all that later checks depend on. Monitors with equal hashes find the same further violations.
    pub fn hash_state(&self, hasher: &mut impl Hasher) {
        self.cluster.hash(hasher);
    }

    #[cold]
    fn record_violation(
        &mut self,
        invariant: &'static str,
        at: VirtualTime,
        Breach { node, text }: Breach,
        location: Option<String>,
        observation: Option<&Observation<'_>>,
    ) {
        if let Some(existing) = self.violations.iter_mut().find(|existing| existing.invariant == invariant) {
            existing.times += 1;
            return;
        }
        let clues = observation.map(|observation| investigator::clues(&self.cluster, observation));
        self.clues.push((invariant, clues.unwrap_or_default()));
        let violation = InvariantViolation { invariant, at, node: Some(node), text, location, times: 1 };
        let messages = if invariant == COMMIT_MONOTONICITY { &mut self.went_back } else { &mut self.broken };
        if !promises::is_promise(invariant) {
            messages.push(violation.to_string());
        }
        self.violations.push(violation);
    }

    /// Checks an observation against the invariants that apply to it, then records it.
    #[inline(always)]
    #[allow(clippy::inline_always)] // Each caller passes one variant, so inlining leaves one match arm.
    fn check(&mut self, time: VirtualTime, observation: Observation<'_>) {
        for invariant in invariant::applicable_to(&self.cluster, &observation) {
            if let Some(breach) = (invariant.check)(&self.cluster, &observation) {
                self.record_violation(invariant.name, time, breach, None, Some(&observation));
            }
        }
        self.cluster.record(time, observation);
    }

    /// Checks a trace event. Events that no invariant depends on are ignored.
    pub fn on_event(&mut self, event: &Event) {
        let time = event.time;
        match &event.what {
            EventKind::Crashed { node, .. } => self.cluster.node_mut(*node).crash(),
            &EventKind::Role { node, role, term, commit, leads } => {
                let state = self.cluster.node_mut(node);
                let before = std::mem::replace(&mut state.reported_commit, commit);
                // Term zero has no elected leader.
                (state.term, state.is_leader) = (term, leads && term > 0);
                if term < state.promised_before_crash && role != promises::RECOVERING {
                    self.check(time, Observation::Term { node, term });
                }
                if leads && term > 0 {
                    self.check(time, Observation::Leader { node, role, term });
                }
                if commit < before {
                    self.check(time, Observation::CommitDecreased { node, before, commit });
                }
            }
            &EventKind::Applied { node, changes, digest } => {
                self.check(time, Observation::Applied { node, update_count: changes, digest });
            }
            EventKind::Broken { node, invariant, text, location } => {
                let text = format!("{} {text}", self.cluster.name(*node));
                self.record_violation(invariant, time, Breach::new(*node, text), location.clone(), None);
            }
            _ => {}
        }
    }

    /// Like [`Observer::audit`], but compares every entry with the previous audit, because the log may have
    /// changed anywhere.
    pub fn audit_entire_log(&mut self, audit: &Audit<'_>) {
        self.cluster.node_mut(audit.node).log.needs_full_scan = true;
        self.audit(audit);
    }

    /// Updates the shadow log (the monitor's copy) to match the node's log. Checks each new entry, and any
    /// truncation or change of voters.
    #[inline(never)]
    fn update_shadow_log(&mut self, audit: &Audit<'_>) {
        let Audit { time, node, log, ref outline, .. } = *audit;
        let shadow = &self.cluster.node(node).log;
        // After a violation, there may be no single committed log with which to compare a snapshot.
        if outline.base > 0
            && (outline.base != shadow.base || shadow.needs_full_scan)
            && self.broken.is_empty()
        {
            let (index, term, voters) = (outline.base, log.term(outline.base), log.voters(outline.base));
            self.check(time, Observation::Snapshot { node, index, term, voters: voters.as_ref() });
        }
        let mut voters_changed = false;
        let mut truncated_to = None;
        let last_kept = self.cluster.node(node).log.last_common_index(log, outline);
        if let Some(last_kept) = last_kept {
            if last_kept < self.cluster.node(node).log.last_index() {
                truncated_to = Some(last_kept);
                let shadow = &mut self.cluster.node_mut(node).log;
                let before = shadow.voters().to_vec();
                shadow.truncate(last_kept);
                voters_changed = before != shadow.voters();
            }
        } else {
            self.cluster.node_mut(node).log.reset(log);
        }
        let (mut index, mut term) = self.cluster.node(node).log.last_index_and_term();
        while index < outline.last {
            let previous_term = term;
            index += 1;
            term = if index == outline.last { outline.last_term } else { log.term(index) };
            let entry =
                LoggedEntry { term, digest: log.digest(index), previous_term, voters: log.voters(index) };
            self.check(time, Observation::Appended { node, index, entry: &entry });
            voters_changed |= entry.voters.is_some();
            self.cluster.node_mut(node).log.push(&entry);
        }
        // Check the truncation only after adding the new entries: a crash may have undone a recent overwrite,
        // and so restored the entries that a leader had matched.
        if let Some(last_kept) = truncated_to {
            self.check(time, Observation::Truncated { node, last_kept });
        }
        let shadow = &mut self.cluster.node_mut(node).log;
        shadow.compact(outline.base);
        shadow.needs_full_scan = false;
        if voters_changed {
            self.check(time, Observation::Reconfigured { node, in_use: &log.voters_in_force() });
        }
    }

    /// Updates the monitor's copy of a leader's match indices, and checks each follower's index that changed.
    #[inline(never)]
    fn update_match_indices(&mut self, audit: &Audit<'_>) {
        let Audit { time, node: leader, log, .. } = *audit;
        let mut indices = std::mem::take(&mut self.match_buffer);
        log.all_matched(&mut indices);
        let previous = &mut self.cluster.node_mut(leader).match_index;
        previous.resize(indices.len(), 0);
        let mut from = 0;
        let differs = |(old, new): (&u64, &u64)| old != new;
        while let Some(offset) =
            self.cluster.node(leader).match_index[from..].iter().zip(&indices[from..]).position(differs)
        {
            let (follower, index) = (NodeId::from_index(from + offset), indices[from + offset]);
            from += offset + 1;
            self.cluster.node_mut(leader).match_index[follower.index()] = index;
            if follower != leader {
                self.check(time, Observation::Matched { leader, follower, index });
            }
        }
        self.match_buffer = indices;
    }
}

impl Observer for InvariantMonitor {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Invariants
    }

    fn observe(&mut self, event: Event) {
        self.on_event(&event);
    }

    fn hear(&mut self, time: VirtualTime, node: NodeId, claim: Claim) {
        self.check(time, Observation::Claim { node, claim: &claim });
    }

    fn audit(&mut self, audit: &Audit<'_>) {
        let Audit { node, ref outline, .. } = *audit;
        let mut state = self.cluster.node_mut(node);
        if std::mem::replace(&mut state.term, audit.term) != audit.term {
            state.clear_match_indices();
        }
        let commit_advanced =
            std::mem::replace(&mut state.commit_index, outline.committed) < outline.committed;
        if !state.log.matches_outline(outline) {
            self.update_shadow_log(audit);
            state = self.cluster.node_mut(node);
        }
        let durable = if audit.is_durable { outline.last } else { state.log.durable.max(outline.durable) };
        state.log.durable = durable.min(state.log.last_index());
        if std::mem::replace(&mut state.match_digest, outline.matched) != outline.matched {
            self.update_match_indices(audit);
        }
        if commit_advanced {
            self.check(audit.time, Observation::Committed { node, index: outline.committed });
        }
        let is_stale = self.cluster.latest_leader.is_some_and(|(latest, _)| latest > audit.term);
        if is_stale && audit.log.reads_alone(audit.clock, audit.wall_clock) {
            self.check(audit.time, Observation::HoldsLease { node, term: audit.term });
        }
    }
}

#[cfg(test)]
mod tests;
