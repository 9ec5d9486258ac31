//! A buffer of recently discarded clusters, so that a violation can still list their operations.
//!
//! A read of a discarded value is always a violation, and most such reads occur soon after the value was
//! overwritten. All objects share one fixed-size buffer, so its memory does not depend on the object count.

use std::collections::VecDeque;

use anachron_vocabulary::{Key, Value};

use super::clusters::Cluster;

/// The maximum number of clusters to retain.
const CAPACITY: usize = 1024;

/// The most recently discarded clusters, oldest first.
#[derive(Clone, Debug)]
pub(super) struct DiscardedClusters {
    bytes: usize,
    max_bytes: usize,
    entries: VecDeque<(Key, Cluster)>,
}

impl DiscardedClusters {
    pub(super) fn new(max_bytes: usize) -> Self {
        Self { bytes: 0, max_bytes, entries: VecDeque::new() }
    }

    pub(super) fn push(&mut self, key: Key, cluster: Cluster) {
        let bytes = |cluster: &Cluster| size_of::<Cluster>() + cluster.heap_bytes();
        self.bytes += bytes(&cluster);
        self.entries.push_back((key, cluster));
        while (self.entries.len() > CAPACITY || self.bytes > self.max_bytes)
            && let Some((_, oldest)) = self.entries.pop_front()
        {
            self.bytes -= bytes(&oldest);
        }
    }

    /// Returns the most recently discarded cluster with this key and value.
    pub(super) fn find(&self, key: Key, value: &Value) -> Option<&Cluster> {
        self.for_key(key).rfind(|cluster| cluster.value == *value)
    }

    /// Returns the discarded clusters of one object.
    pub(super) fn for_key(&self, key: Key) -> impl DoubleEndedIterator<Item = &Cluster> {
        self.entries.iter().filter(move |(other, _)| *other == key).map(|(_, cluster)| cluster)
    }
}
