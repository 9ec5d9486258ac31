//! A buffer of recently discarded clusters, so that a violation can still list their operations.
//!
//! A read of a discarded value is always a violation, and most such reads occur soon after the value was
//! overwritten. All objects share one fixed-size buffer, so its memory does not depend on the object count.

use std::collections::VecDeque;

use anachron_vocabulary::{Key, Value};

use super::clusters::Cluster;

/// The number of clusters to retain if the buffer is enabled.
const CAPACITY: usize = 1024;

/// The most recently discarded clusters, oldest first.
#[derive(Clone, Debug)]
pub(super) struct DiscardedClusters {
    capacity: usize,
    entries: VecDeque<(Key, Cluster)>,
}

impl DiscardedClusters {
    /// Creates a buffer, which retains nothing unless `enabled` is set.
    pub(super) fn new(enabled: bool) -> Self {
        Self { capacity: if enabled { CAPACITY } else { 0 }, entries: VecDeque::new() }
    }

    pub(super) fn push(&mut self, key: Key, cluster: Cluster) {
        self.entries.push_back((key, cluster));
        if self.entries.len() > self.capacity {
            self.entries.pop_front();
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
