//! The buckets of a histogram, and the mapping from values to them.

use serde::{Deserialize, Serialize};

use crate::{serde_u128, to_f64};

/// The number of leading bits of a value that determine its bucket. The default is the lowest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(try_from = "u32")]
pub(crate) struct Precision(u32);

impl Default for Precision {
    fn default() -> Self {
        Self::LOWEST
    }
}

impl TryFrom<u32> for Precision {
    type Error = &'static str;

    fn try_from(bits: u32) -> Result<Self, Self::Error> {
        if (Self::LOWEST..=Self::HIGHEST).contains(&Self(bits)) {
            Ok(Self(bits))
        } else {
            Err("invalid precision")
        }
    }
}

impl Precision {
    const LOWEST: Self = Self(8);
    pub(crate) const HIGHEST: Self = Self(40);

    #[allow(clippy::trivially_copy_pass_by_ref)] // serde requires this signature
    pub(crate) fn is_lowest(&self) -> bool {
        *self == Self::LOWEST
    }

    /// Returns the index of a value's bucket. The index is monotonic in the value.
    pub(crate) fn index(self, value: u64) -> u64 {
        let exponent = (u64::BITS - value.leading_zeros()).saturating_sub(self.0);
        (u64::from(exponent) << (self.0 - 1)) + (value >> exponent)
    }

    /// Returns the smallest and the largest value that belong in a bucket.
    pub(crate) fn bounds(self, index: u64) -> (u64, u64) {
        let exponent = (index >> (self.0 - 1)).saturating_sub(1).min(63);
        let low = (index - (exponent << (self.0 - 1))) << exponent;
        (low, low | ((1 << exponent) - 1))
    }

    /// Returns the highest lower precision at which the sorted `values` use at most `limit` buckets, or else the lowest.
    pub(crate) fn lower_to_fit(self, values: &[u64], limit: usize) -> Self {
        let fits = |lower: &Self| values.chunk_by(|&a, &b| lower.index(a) == lower.index(b)).count() <= limit;
        (Self::LOWEST.0..self.0).rev().map(Self).find(fits).unwrap_or_default()
    }
}

/// The sums for a narrow range of values.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(from = "StoredBucket", into = "StoredBucket")]
pub(crate) struct Bucket {
    pub(crate) count: u64,
    pub(crate) sum: u128,
    /// This bucket's increment to the sum of `c²` over runs (see [`crate::sample`]).
    pub(crate) square: u128,
    /// This bucket's increment to the sum of `c · n` over runs.
    pub(crate) product: u128,
    /// The smallest and the largest value. `None` if the bucket is empty, or has values from a file that does not record them.
    pub(crate) extremes: Option<(u64, u64)>,
}

impl Bucket {
    pub(crate) fn merge(&mut self, other: &Self) {
        self.extremes = match self.count {
            0 => other.extremes,
            _ => self.extremes.zip(other.extremes).map(|(a, b)| (a.0.min(b.0), a.1.max(b.1))),
        };
        self.count += other.count;
        self.sum += other.sum;
        self.square += other.square;
        self.product += other.product;
    }

    pub(crate) fn mean(&self) -> f64 {
        to_f64(self.sum) / to_f64(self.count.into())
    }

    /// Estimates the value with a rank from 1 to `count`. The values are taken to rise linearly from the smallest to the
    /// mean, and from there to the largest, with the bend at the rank that preserves the mean.
    pub(crate) fn value_at(&self, rank: f64) -> f64 {
        let mean = self.mean();
        let Some((min, max)) = self.extremes.filter(|(min, max)| min < max) else { return mean };
        let [min, max, count] = [min, max, self.count].map(|number| to_f64(number.into()));
        let position = (rank - 1.0) / (count - 1.0);
        let bend = (max - mean) / (max - min);
        if position < bend {
            min + (mean - min) * position / bend
        } else {
            max - (max - mean) * (1.0 - position) / (1.0 - bend).max(f64::EPSILON)
        }
    }
}

/// The fields of a [`Bucket`] as an array, because a file contains many buckets.
#[derive(Serialize, Deserialize)]
struct StoredBucket(
    u64,
    #[serde(with = "serde_u128")] u128,
    #[serde(with = "serde_u128")] u128,
    #[serde(with = "serde_u128")] u128,
    #[serde(default, skip_serializing_if = "Option::is_none")] Option<(u64, u64)>,
);

impl From<StoredBucket> for Bucket {
    fn from(StoredBucket(count, sum, square, product, extremes): StoredBucket) -> Self {
        Self { count, sum, square, product, extremes }
    }
}

impl From<Bucket> for StoredBucket {
    fn from(Bucket { count, sum, square, product, extremes }: Bucket) -> Self {
        Self(count, sum, square, product, extremes)
    }
}
