//! Two reductions for registers: never overwrite a value that is still needed, and linearize a write together
//! with its reads.
//!
//! They apply to objects whose mutators all have a fixed resulting state (`Machine::has_fixed_results`):
//!
//! - *Preserve needed states.* Suppose that a remaining operation `o` requires the current state, and nothing
//!   that can be linearized before `o` returns produces that state again. Then no operation other than `o`
//!   may change the state next.
//! - *Write clusters.* Suppose that a blind write `w` of value `v` is enabled, that all remaining operations
//!   that require `v` are enabled reads, and that no enabled operation requires the current state. Then `w`
//!   is a forced move, followed by those reads.
//!
//! If every value is written once, the two rules together leave no choice at all, as in `decide::clusters`.
//! Without write clusters, a few generated register histories (3 of 960) need more than 20,000
//! configurations.
//!
//! # Proof
//!
//! A *completion* is a linearization of the remaining operations.
//!
//! **Preserve needed states.** If another operation changes the state, there is no completion, because the
//! state that `o` requires does not recur in time. *Dead-end detection* (see `rules`) would notice this only
//! once `o` is enabled, perhaps a hundred configurations later.
//!
//! **Write clusters.** Take a completion. It begins with a blind write, because no enabled operation requires
//! the current state. Move `w` and all reads of `v` to the front. They are all enabled there, and the blind
//! write follows them. Their old positions are followed by a blind write or by nothing, because no other
//! operation requires `v`.
//! - *Pending writes.* If `w` is pending and was not in the completion, the new completion has one more
//!   operation, and the reads previously observed another write. This is consistent with *lazy pending
//!   operations*, because an enabled read of `v` observes `w`. If there are several pending writes of `v`,
//!   the first is used.
//! - *Chains.* The argument extends to a chain in which each value but the last is also required by one
//!   compare-and-set and produced by no other operation. The operations of such a chain are contiguous in a
//!   completion.
//! - *Failed compare-and-sets.* The reduction does not apply if an operation observed that the value was not
//!   `x`, because the moved operations may have been what separated it from `x`. That includes a delete which found a value.
//! - *Prefixes.* The argument also holds for every prefix in return order, which is how violations are
//!   located (`Rules::furthest`): a prefix can only have fewer operations that require `v` or the current
//!   state. If `w` is not in the prefix, `w` and its reads can precede a linearization of the prefix just as
//!   they precede a completion.

use super::Move;
use super::rules::{Position, Rules};
use crate::search::instance::Consumers;

impl Rules<'_> {
    /// *Preserve needed states*: returns an operation, other than `mutator`, that can never be linearized if
    /// the state changes now.
    pub(super) fn find_stranded(&self, at: Position, enabled: &[u32], mutator: Option<u32>) -> Option<u32> {
        if !self.reductions.preserve_needed_state || !self.machine.has_fixed_results() {
            return None;
        }
        let restores_state = |&index: &u32| self.required(index).resulting_state() == Some(at.state);
        if enabled.iter().any(restores_state) {
            return None;
        }
        let consumers = self.instance.consumers_of(at.state)?;
        let needs_state =
            |&index: &u32| Some(index) != mutator && self.required(index).required_state() == Some(at.state);
        let first =
            enabled.iter().copied().find(needs_state).into_iter().chain(consumers.first_after(at.m)).min()?;
        // It is enough to check the consumer that returns first, because any producer that can precede it can
        // also precede the remaining consumers.
        let is_stranded = first < self.known_until
            && !self
                .instance
                .producers_of(at.state)
                .is_some_and(|producers| self.can_produce_in_time(at, first, producers));
        is_stranded.then_some(first)
    }

    /// *Write clusters*: returns a write that is a forced move, if there is one. Does not apply in a stream
    /// window, where the remaining operations are not all known.
    pub(super) fn forced_write(&mut self, at: Position, enabled: &[u32]) -> Option<Move> {
        let applies = self.reductions.write_clusters
            && self.machine.has_fixed_results()
            && self.known_until == u32::MAX
            && self.instance.conditions_are_exact
            && !self.has_pending_cas(at.state)
            && !enabled.iter().any(|&index| self.required(index).required_state() == Some(at.state));
        if !applies {
            return None;
        }
        for &index in enabled {
            let class = self.class(index);
            if let Some(value) = self.required(index).resulting_state()
                && self.machine.is_blind_write(class)
                && self.is_cluster_enabled(at, enabled, value)
                && self.may_follow(at, class, value)
            {
                return Some(Move::Required(index));
            }
        }
        let instance = self.instance;
        for &index in enabled {
            let Some(value) = self.required(index).required_state() else { continue };
            let Some(producers) = instance.producers_of(value) else { continue };
            for &pending_index in &producers.pending {
                let class = instance.pending[pending_index as usize].class;
                if self.machine.is_blind_write(class)
                    && self.has_unused(at.used, pending_index, at.m)
                    && self.is_cluster_enabled(at, enabled, value)
                    && self.may_follow(at, class, value)
                {
                    return Some(Move::Pending(pending_index));
                }
            }
        }
        None
    }

    /// Returns whether every remaining operation that requires `value` is enabled, and all are reads except
    /// for at most one compare-and-set. If there is such a compare-and-set, `value` must have a single
    /// producer, and the value that the compare-and-set writes must pass this test too.
    fn is_cluster_enabled(&self, at: Position, enabled: &[u32], mut value: u32) -> bool {
        loop {
            let is_needed_later = |consumers: &Consumers| consumers.first_after(at.m).is_some();
            if self.instance.consumers_of(value).is_some_and(is_needed_later) || self.has_pending_cas(value) {
                return false;
            }
            let mut cas_operations = enabled.iter().copied().filter(|&index| {
                self.required(index).required_state() == Some(value)
                    && !self.machine.is_observer(self.class(index))
            });
            let Some(cas) = cas_operations.next() else { return true };
            if cas_operations.next().is_some() || !self.has_single_producer(at, enabled, value) {
                return false;
            }
            let Some(next) = self.required(cas).resulting_state() else { return false };
            value = next;
        }
    }

    /// Returns whether exactly one remaining operation produces `value`, and that operation is enabled.
    fn has_single_producer(&self, at: Position, enabled: &[u32], value: u32) -> bool {
        let produces = |&&index: &&u32| self.required(index).resulting_state() == Some(value);
        enabled.iter().filter(produces).count() == 1
            && self
                .instance
                .producers_of(value)
                .is_some_and(|producers| producers.pending.is_empty() && !producers.any_enabled_after(at.m))
    }
}
