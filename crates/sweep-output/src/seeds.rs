//! The part of a range of seeds that a sweep runs, and the condition that ends it early.

use std::ops::Range;

use serde::{Deserialize, Serialize};

/// One of several contiguous parts of a seed range, whose sizes differ by at most one seed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Shard {
    /// The number of the shard, counting from 1.
    #[doc(hidden)] // only for `anachron-sweep`
    pub number: u64,
    /// The number of shards.
    #[serde(rename = "of")]
    #[doc(hidden)] // only for `anachron-sweep`
    pub total: u64,
}

impl Shard {
    /// Returns shard `number` of `total`, counting from 1, or `None` if there is no such shard.
    pub fn new(number: u64, total: u64) -> Option<Self> {
        (1..=total).contains(&number).then_some(Self { number, total })
    }

    /// Returns this shard's part of a range.
    #[doc(hidden)] // only for `anachron-sweep`
    pub fn seeds(self, all: &Range<u64>) -> Range<u64> {
        let boundary = |number: u64| {
            let offset = u128::from(all.end - all.start) * u128::from(number) / u128::from(self.total);
            all.start + u64::try_from(offset).expect("the offset is within the range")
        };
        boundary(self.number - 1)..boundary(self.number)
    }
}

/// A condition that ends a sweep early.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum StopAt {
    /// The first linearizability violation.
    #[serde(rename = "violation")]
    Violation,
    /// The first run that does not pass, for any reason.
    #[serde(rename = "no-pass")]
    Failure,
    /// The first run of a chaos sweep that breaks a guarantee of its own configuration.
    #[serde(rename = "broken-guarantee")]
    BrokenGuarantee,
}
