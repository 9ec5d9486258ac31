//! Sleep sets (Godefroid 1996), which skip deliveries whose result is reached by another path.
//!
//! ```text
//! m1 to n1 and m2 to n2 are in flight   → after m1, m2 is delivered; after m2, m1 is asleep
//! ```
//!
//! Only transitions are skipped, never states. States are discovered in the same order as without sleep sets,
//! so the path to a violation is still a shortest one.
//!
//! # Proof
//! Suppose that state `s` was first reached from `p` by step `a`, and that delivery `b` is asleep in `s`.
//!
//! - *The steps commute.* `b` occurs at a different node from `a` and sends no response to a client, so both
//!   orders lead to the same state. If `b` makes the message that `a` delivers dead, `b` alone leads to that
//!   state.
//! - *`b` was explored first.* It was enabled in `p` and is tried there before `a`, so the state after `b`
//!   was discovered before `s`.
//!
//! The result of `b` in `s` is therefore a successor of an earlier state. If that step is also asleep, the
//! same argument gives a still earlier state. The induction ends because nothing is asleep in the initial
//! state.

/// The deliveries that need not be explored from a state.
#[derive(Clone, Copy, Default)]
pub(crate) struct SleepSet {
    /// The number of messages, at the start of the in-flight list, whose delivery was tried before the step
    /// that led to this state.
    prefix_len: u16,
    /// The node that took that step.
    node: u16,
}

impl SleepSet {
    /// Returns the sleep set after a step of `node`. `prefix_len` counts the messages tried before that step
    /// that are still in flight.
    pub(crate) fn after(node: usize, prefix_len: usize) -> Self {
        let saturate = |number: usize| u16::try_from(number).unwrap_or(u16::MAX);
        Self { prefix_len: saturate(prefix_len), node: saturate(node) }
    }

    /// Returns whether the message at `index` is asleep. The caller must still deliver it if that produces a
    /// response to a client or violates an invariant.
    #[inline]
    pub(crate) fn contains(self, index: usize, receiver: usize) -> bool {
        index < usize::from(self.prefix_len) && receiver != usize::from(self.node)
    }
}
