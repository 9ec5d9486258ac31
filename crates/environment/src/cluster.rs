//! The fault-free behaviour of links, clocks and disks.

use anachron_vocabulary::{Endpoint, Ratio};

use crate::Distribution;

/// The behaviour of a directed link in the absence of faults.
#[derive(Clone, PartialEq, Debug)]
pub struct Link {
    /// The one-way latency.
    pub latency: Distribution,
    /// The probability that a message is dropped.
    pub drop: Ratio,
    /// The probability that a message is duplicated. The copy's latency is sampled independently.
    pub duplicate: Ratio,
    /// The probability that a message is delayed by a second latency sample, so that later messages can
    /// overtake it.
    pub reorder: Ratio,
    /// Whether messages arrive in order, except for those delayed by `reorder`.
    pub fifo: bool,
}

impl Link {
    /// Creates a link that never drops or duplicates messages.
    pub fn reliable(latency: Distribution) -> Self {
        Self { latency, drop: Ratio::ZERO, duplicate: Ratio::ZERO, reorder: Ratio::ZERO, fifo: false }
    }
}

/// An override for one directed link.
#[derive(Clone, PartialEq, Debug)]
pub struct LinkOverride {
    /// The sender.
    pub from: Endpoint,
    /// The receiver.
    pub to: Endpoint,
    /// The link's behaviour.
    pub link: Link,
}

/// The settings of a node's clocks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ClockSettings {
    /// The wall clock minus true time at the start, in nanoseconds.
    pub offset: i64,
    /// The drift rate of the wall and monotonic clocks, in parts per million. A positive rate makes them run
    /// fast.
    pub drift_ppm: i32,
}

/// The latencies of a node's disk.
#[derive(Clone, PartialEq, Debug)]
pub struct DiskSettings {
    /// The time to write one record. Writes delay the next sync, but do not block the node.
    pub write: Distribution,
    /// The time that a sync takes, in addition to the time for the writes since the previous sync.
    pub sync: Distribution,
}
