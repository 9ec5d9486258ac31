//! Last writer wins: the value with the greatest timestamp is kept (Thomas, *A Majority Consensus Approach to
//! Concurrency Control*, TODS 1979; DDIA §5, Last write wins).
//!
//! Replicas converge using constant space, but one of two concurrent writes is lost, even if it was
//! acknowledged.

use std::fmt;

use anachron_node::{AuditedVersion, Claim, Datum, Property, State};
use anachron_vocabulary::{Key, NodeId, Value};

use super::{
    Content, Encoder, LamportTimestamp, ReceiveRule, Timestamp, TimestampClock, VersionOrder, VersionVector,
    Versioning, VersioningParams, Versions, Write, digest,
};

/// A value or tombstone with the timestamp of its write.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Timestamped<S = LamportTimestamp> {
    /// The timestamp of the write.
    pub stamp: S,
    /// The value or tombstone.
    pub content: Content,
}

impl<S: Timestamp> Timestamped<S> {
    /// Creates a timestamped value.
    pub fn new(stamp: S, value: Value) -> Self {
        Self { stamp, content: Content::Value(value) }
    }

    /// Returns whether this write replaces `old`. If two writes have the same timestamp, as they can with
    /// wall clocks, the greater value wins, so that all nodes keep the same one. `CounterOnly` breaks no
    /// ties, by node or by value.
    pub fn is_newer(&self, old: &Self, order: VersionOrder) -> bool {
        match order {
            VersionOrder::Total | VersionOrder::GreatestOnly => {
                (self.stamp, &self.content) > (old.stamp, &old.content)
            }
            VersionOrder::CounterOnly => self.stamp.shows_more(old.stamp),
        }
    }
}

/// Formats as `5 at 2@n2`.
impl<S: fmt::Debug> fmt::Debug for Timestamped<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} at {:?}", self.content, self.stamp)
    }
}

impl<S: Timestamp> Versions for Timestamped<S> {
    type Mark = S;

    fn absent(initial: &Value) -> Self {
        Self::new(S::default(), initial.clone())
    }

    fn merge(&mut self, other: &Self, order: VersionOrder) -> bool {
        let newer = other.is_newer(self, order);
        if newer {
            self.clone_from(other);
        }
        newer
    }

    fn mark(&self) -> S {
        self.stamp
    }

    fn contents(&self) -> Vec<&Content> {
        vec![&self.content]
    }

    fn seen(&self) -> VersionVector {
        VersionVector::default()
    }

    fn encode(&self, encoder: &mut Encoder) {
        self.stamp.encode(encoder);
    }

    fn claims(&self, _: Option<Key>, claim: &mut dyn FnMut(Claim)) {
        // The initial value was never written, so its timestamp does not identify a write.
        if S::IS_UNIQUE && self.stamp != S::default() {
            claim(Claim::Names { name: digest(&self.stamp), what: digest(&self.content) });
        }
    }

    fn audit(&self, visit: &mut dyn FnMut(AuditedVersion)) {
        if self.stamp != S::default() {
            visit(self.content.audited(&self.stamp, Some(self.stamp.clock())));
        }
    }

    fn shown(&self) -> Datum {
        Datum::Versions(vec![self.content.version(self.stamp.clock())])
    }
}

/// Last-writer-wins versioning, which timestamps writes with the clock `C`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LastWriterWins<C> {
    clock: C,
    rule: ReceiveRule,
}

impl<C: TimestampClock> Versioning for LastWriterWins<C> {
    type Versions = Timestamped<C::Stamp>;

    const NAMES_ACTORS: bool = false;
    const READS_WALL_CLOCK: bool = C::READS_WALL_CLOCK;

    fn new(params: VersioningParams) -> Self {
        Self { clock: C::default(), rule: params.receive_rule }
    }

    fn write(&mut self, content: Content, write: Write<'_, Self::Versions>) -> Self::Versions {
        Timestamped { stamp: self.clock.stamp(write.node, write.wall_clock), content }
    }

    fn observe(&mut self, versions: &Self::Versions) {
        self.clock.receive(versions.stamp, self.rule);
    }

    fn recall(&mut self, versions: &Self::Versions, me: NodeId) {
        if versions.stamp.node() == me {
            self.clock.observe(versions.stamp);
        }
    }

    fn show(&self, state: &mut State) {
        state.set_optional(Property::Clock, self.clock.shows());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::WallTimestamp;

    fn timestamped(counter: u64, node: u16, value: i64) -> Timestamped {
        Timestamped::new(LamportTimestamp { counter, node: NodeId(node) }, value.into())
    }

    /// Merges the two writes in both orders and returns both results.
    fn merge_both_ways<S: Timestamp>(writes: [&Timestamped<S>; 2], order: VersionOrder) -> [Content; 2] {
        let run = |[first, second]: [&Timestamped<S>; 2]| {
            let mut stored = Timestamped::absent(&Value::Null);
            stored.merge(first, order);
            stored.merge(second, order);
            stored.content
        };
        [run(writes), run([writes[1], writes[0]])]
    }

    #[test]
    fn merge_converges_only_with_tie_break() {
        let [five, one] = [5, 1].map(|value: i64| Content::Value(value.into()));
        let later = [&timestamped(2, 0, 5), &timestamped(1, 1, 1)];
        let tie = [&timestamped(1, 0, 5), &timestamped(1, 1, 1)];
        assert_eq!(merge_both_ways(later, VersionOrder::Total), [five.clone(), five.clone()]);
        assert_eq!(merge_both_ways(tie, VersionOrder::Total), [one.clone(), one.clone()]);
        assert_eq!(merge_both_ways(tie, VersionOrder::CounterOnly), [five.clone(), one]);
        // With equal wall-clock timestamps, the greater value wins.
        let wall =
            |value: i64| Timestamped::new(WallTimestamp { nanoseconds: 7, node: NodeId(0) }, value.into());
        assert_eq!(merge_both_ways([&wall(1), &wall(5)], VersionOrder::Total), [five.clone(), five]);
    }

    #[test]
    fn metadata_size_is_independent_of_cluster_size() {
        assert_eq!(timestamped(9, 0, 1).metadata_bytes(), timestamped(9, 99, 1).metadata_bytes());
    }
}
