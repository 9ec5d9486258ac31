//! Leader leases (dissertation, section 6.4.1), which let a leader serve reads without a round of heartbeats.
//!
//! With leader stickiness, a follower grants no votes within the minimum election timeout E of hearing from a
//! leader (`check_quorum.rs`). Once a majority has acknowledged a heartbeat, no other leader can be elected
//! for E, by the followers' clocks, after that heartbeat was *sent*. During that time the leader can serve
//! reads immediately.
//!
//! If each clock's rate is within ρ of real time, a fast follower's timeout E expires after E / (1 + ρ) of
//! real time, and a slow leader's lease of length L expires after L / (1 - ρ). The lease therefore lasts
//! L = E (1 - ρ) / (1 + ρ) on the leader's monotonic clock. Without this margin, a partitioned leader with a
//! slow clock could serve a stale read after a node with a fast clock had timed out, been elected and
//! acknowledged a write.
//!
//! Leases depend on four more rules, each of which an injected bug breaks:
//! - A lease starts when the heartbeat is sent, not when it is acknowledged.
//! - A lease must not use the wall clock.
//! - Leader stickiness must survive a follower's restart.
//! - A leader that has sent `TimeoutNow` must give up its lease for the rest of its term, because that
//!   message may arrive at any later time.
//!
//! As with other reads, a new leader waits until an entry from its term is committed. Without a valid lease,
//! it falls back to a read index (`reads.rs`).

use std::collections::VecDeque;

use anachron_node::{Context, StepFact};
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use super::config::Reads;
use super::injected_bugs::InjectedBug;
use super::leader_state::LeaderState;
use super::messages::Round;
use super::{Config, Raft, Role};

/// A leader's lease. Times are in nanoseconds on the clock that `Raft::lease_clock` reads.
#[derive(Debug, Default)]
pub(super) struct Lease {
    /// The start time of each round that a majority has not yet acknowledged.
    pending_rounds: VecDeque<(Round, i64)>,
    /// The start time of the latest round that a majority has acknowledged.
    start: Option<i64>,
    /// Whether the leader has sent `TimeoutNow` in this term.
    revoked: bool,
}

/// The denominator of parts per million.
const MILLION: u64 = 1_000_000;

/// Returns the lease duration: the minimum election timeout minus a margin for clock drift.
fn lease_duration(config: &Config) -> i64 {
    let timeout = config.election_timeout_min.0;
    let bound = u64::from(config.clock_drift_bound_ppm);
    let duration = if config.weakenings.contains(InjectedBug::LeaseNoDriftBound) {
        timeout
    } else {
        let shortened = u128::from(timeout) * u128::from(MILLION - bound) / u128::from(MILLION + bound);
        // Each of the two clocks rounds to whole nanoseconds.
        u64::try_from(shortened).expect("the lease is shorter than the timeout").saturating_sub(2)
    };
    i64::try_from(duration).unwrap_or(i64::MAX)
}

impl Raft {
    /// Reads the clock that measures leases (the *lease clock*), which is monotonic unless
    /// `raft-lease-wall-clock` is injected.
    fn lease_clock(&self, cx: &Context<'_, Self>) -> i64 {
        if self.has_bug(InjectedBug::LeaseWallClock) { cx.wall_clock() } else { monotonic_nanos(cx.now()) }
    }

    /// Starts a new heartbeat round, so that later acknowledgements can be distinguished from earlier ones.
    /// If `lease_clock` is given, it is recorded as the start time of the round, for lease renewal.
    pub(super) fn begin_round(leader_state: &mut LeaderState, lease_clock: Option<i64>) -> Round {
        leader_state.round = leader_state.round.next();
        if let Some(now) = lease_clock {
            leader_state.lease.pending_rounds.push_back((leader_state.round, now));
        }
        leader_state.round
    }

    /// Reads the lease clock, or returns `None` if lease reads are disabled.
    pub(super) fn lease_clock_if_enabled(&self, cx: &Context<'_, Self>) -> Option<i64> {
        (self.config.effective_reads() == Reads::Lease).then(|| self.lease_clock(cx))
    }

    /// Starts a round whose acknowledgements will renew the lease. Called before the leader sends heartbeats.
    /// Does nothing unless lease reads are enabled.
    pub(super) fn begin_lease_renewal(&mut self, cx: &Context<'_, Self>) {
        if let Some(now) = self.lease_clock_if_enabled(cx)
            && let Role::Leader(leader_state) = &mut self.role
        {
            Self::begin_round(leader_state, Some(now));
        }
    }

    /// Extends the lease if a majority has now acknowledged a newer round.
    pub(super) fn extend_lease(&mut self, cx: &mut Context<'_, Self>) {
        let Some(now) = self.lease_clock_if_enabled(cx) else { return };
        let from_ack = self.has_bug(InjectedBug::LeaseFromAckTime);
        let Role::Leader(leader_state) = &mut self.role else { return };
        let quorum_round = self.configurations.quorum_value(|node| leader_state.acked_round(node, cx.me()));
        let lease = &mut leader_state.lease;
        let is_first_lease = lease.start.is_none();
        while let Some((_, started_at)) =
            lease.pending_rounds.pop_front_if(|(round, _)| *round <= quorum_round)
        {
            lease.start = Some(if from_ack { now } else { started_at });
        }
        if is_first_lease && lease.start.is_some() {
            let term = self.term;
            cx.note(|| format!("holds a leader lease in term {term}"));
        }
    }

    /// Returns whether this node can currently serve reads under a lease.
    pub(super) fn holds_lease(&self, cx: &Context<'_, Self>) -> bool {
        self.holds_lease_at(self.lease_clock(cx))
    }

    /// States that a read relies on the lease.
    pub(super) fn state_lease_read(&self, cx: &mut Context<'_, Self>) {
        let now = self.lease_clock(cx);
        cx.fact(|| StepFact::LeaseRead(VirtualDuration(self.lease_expiry().unwrap_or(now).abs_diff(now))));
    }

    fn holds_lease_at(&self, now: i64) -> bool {
        let Role::Leader(leader_state) = &self.role else { return false };
        let lease = &leader_state.lease;
        let unexpired = lease.start.is_some_and(|start| now < self.expiry_from(start));
        unexpired && !lease.revoked && self.commit_index >= leader_state.term_start
    }

    /// Returns whether this node would serve a lease read at the given clock readings, for invariant checks.
    pub fn would_read_by_lease(&self, now: VirtualTime, wall_clock: i64) -> bool {
        self.holds_lease_at(if self.has_bug(InjectedBug::LeaseWallClock) {
            wall_clock
        } else {
            monotonic_nanos(now)
        })
    }

    /// Returns the lease's expiry time on the lease clock, or `None` if there is no lease or it has been
    /// revoked. Used for display.
    pub(super) fn lease_expiry(&self) -> Option<i64> {
        let Role::Leader(leader_state) = &self.role else { return None };
        let start = leader_state.lease.start.filter(|_| !leader_state.lease.revoked)?;
        Some(self.expiry_from(start))
    }

    fn expiry_from(&self, start: i64) -> i64 {
        let never_expires = self.has_bug(InjectedBug::LeaseUntilStepDown);
        if never_expires { i64::MAX } else { start.saturating_add(lease_duration(&self.config)) }
    }

    /// Revokes the lease for the rest of the term. Called before sending `TimeoutNow`.
    pub(super) fn revoke_lease(&mut self) {
        let survives = self.has_bug(InjectedBug::LeaseSurvivesTransfer);
        if let Role::Leader(leader_state) = &mut self.role {
            leader_state.lease.revoked |= !survives;
        }
    }
}

fn monotonic_nanos(now: VirtualTime) -> i64 {
    i64::try_from(now.0).unwrap_or(i64::MAX)
}
