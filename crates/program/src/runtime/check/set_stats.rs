//! Measures how long added values take to appear in every read, as Jepsen's `set-full` checker does.
//!
//! ```text
//! add 7 acknowledged at 100 ms; the last read without 7 is called at 450 ms   →   stable latency 350 ms
//! ```

use std::collections::BTreeMap;

use anachron_history::elements::{Element, Elements};
use anachron_history::{History, Timestamp};
use anachron_vocabulary::{OperationId, Value};

use crate::runtime::Workload;

/// The quantiles that Jepsen reports, in percent.
const PERCENTILES: [u8; 5] = [0, 50, 95, 99, 100];

/// Statistics of the added values in a `broadcast` or `g-set` history.
#[derive(Clone, PartialEq, Debug, Default)]
#[non_exhaustive]
pub(crate) struct SetStats {
    /// The number of values that clients tried to add.
    pub attempt_count: usize,
    /// The number of values that every read contains from some time on.
    pub stable_count: usize,
    /// The values that were known to exist, but that the last read lacks.
    pub lost: Vec<Value>,
    /// The values that are neither stable nor lost.
    pub never_read: Vec<Value>,
    /// The stable values with a stable latency of at least 1 ms.
    pub stale: Vec<Value>,
    /// Quantiles of the milliseconds from when a stable value was known to exist until the last read that lacks it.
    pub stable_latencies: Vec<(f64, u64)>,
    /// Quantiles of the milliseconds from when a lost value was known to exist until the last read with it.
    pub lost_latencies: Vec<(f64, u64)>,
}

/// Follows each added value through the reads of a history.
pub(super) fn track_elements(history: &History) -> BTreeMap<&Value, Element<'_>> {
    let ids: Vec<OperationId> = history.iter().map(|(id, _)| id).collect();
    Elements::track(history, &ids).added.into_iter().map(|element| (element.value, element)).collect()
}

/// Returns the statistics of a `broadcast` or `g-set` history, or `None` for another workload.
pub(crate) fn set_stats(workload: Workload, history: &History) -> Option<SetStats> {
    if !matches!(workload, Workload::Broadcast | Workload::GSet) {
        return None;
    }
    let (mut stats, mut stable, mut lost) = (SetStats::default(), Vec::new(), Vec::new());
    for (value, Element { known, last_present, last_absent, .. }) in track_elements(history) {
        let millis_until = |read: Option<(Timestamp, _)>| match (known, read) {
            (Some((known, _)), Some((call, _))) => {
                u64::try_from(call.0 + 1 - known.0).unwrap_or(0) / 1_000_000
            }
            _ => 0,
        };
        stats.attempt_count += 1;
        if last_present > last_absent {
            stable.push(millis_until(last_absent));
            stats.stale.extend((millis_until(last_absent) > 0).then(|| value.clone()));
        } else if let (Some((known_at, _)), Some((absent_at, _))) = (known, last_absent)
            // Operations with equal timestamps are concurrent, so such a read may lack the value.
            && known_at < absent_at
        {
            lost.push(millis_until(last_present));
            stats.lost.push(value.clone());
        } else {
            stats.never_read.push(value.clone());
        }
    }
    let stable_count = stable.len();
    Some(SetStats {
        stable_count,
        stable_latencies: quantiles(stable),
        lost_latencies: quantiles(lost),
        ..stats
    })
}

fn quantiles(mut samples: Vec<u64>) -> Vec<(f64, u64)> {
    anachron_sorted::ascending(&mut samples);
    let quantile = |percent: u8| {
        let index = (samples.len() * usize::from(percent) / 100).min(samples.len().checked_sub(1)?);
        Some((f64::from(percent) / 100.0, samples[index]))
    };
    PERCENTILES.into_iter().filter_map(quantile).collect()
}
