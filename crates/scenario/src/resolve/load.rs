//! Resolves what heavy load needs: arrival rates, exponential backoff, and keys that many clients share.

use std::ops::RangeInclusive;

use anachron_environment::{Rate, Workload};
use anachron_vocabulary::{Diagnostic, Key, VirtualDuration};

use super::context::Context;
use crate::path::Path;
use crate::{Model, raw};

/// The default number of streams of a client that has a rate, and of all such clients in a group.
const DEFAULT_STREAMS: u32 = 100;
const DEFAULT_GROUP_STREAMS: u32 = 1000;

/// The highest expected number of arrivals per client. The actual number then stays below the limit on its operations.
const MAX_ARRIVALS: f64 = 990_000.0;

/// Returns the default number of streams of each client in a group of `count` that has a rate.
pub fn default_streams(count: u32) -> u32 {
    (DEFAULT_GROUP_STREAMS / count.max(1)).clamp(1, DEFAULT_STREAMS)
}

/// Lets the operations of each client that has a rate overlap.
pub(super) fn add_default_streams(clients: &mut [raw::Client]) {
    for client in clients {
        if client.workload.as_ref().is_some_and(|workload| workload.rate.is_some()) {
            client.streams.get_or_insert(default_streams(client.count.unwrap_or(1)));
        }
    }
}

pub(super) fn check_range(cx: &mut Context<'_>, path: &Path, number: f64, range: RangeInclusive<f64>) {
    if !range.contains(&number) {
        cx.schema_error(
            path,
            format!("expected a number from {} to {}, found {number}", range.start(), range.end()),
        );
    }
}

/// Validates a client's rate and backoff, and returns the rate. If it has a rate but no `operations`, sets them to the expected number.
pub(super) fn resolve(
    cx: &mut Context<'_>,
    path: &Path,
    model: Model,
    duration: VirtualDuration,
    client: &mut raw::Client,
) -> Option<Rate> {
    if let Some(multiplier) = client.retry.backoff_multiplier {
        check_range(cx, &path.field("retry").field("backoff_multiplier"), multiplier, 1.0..=100.0);
    }
    let Some(raw::Workload { rate: Some(rate), operations, start, .. }) = &mut client.workload else {
        return None;
    };
    let path = path.field("workload").field("rate");
    check_range(cx, &path, *rate, 0.001..=1e7);
    if model.is_lock() {
        cx.error(
            &path,
            Diagnostic::new("clients of a lock alternate `acquire` and `release`, so they have no `rate`")
                .with_hint("use `think_time`"),
        );
    }
    let arrivals = *operations;
    #[allow(clippy::cast_possible_truncation, clippy::cast_precision_loss, clippy::cast_sign_loss)]
    // an estimate
    if arrivals.is_none() {
        let expected = *rate * duration.0.saturating_sub(start.map_or(0, |start| start.0.0)) as f64 / 1e9;
        if cx.root_field("duration").is_none() {
            cx.error(
                &path,
                Diagnostic::new("the arrivals never end")
                    .with_hint("set the scenario's `duration` or the workload's `operations`"),
            );
        } else if expected > MAX_ARRIVALS {
            let message = Diagnostic::new(format!(
                "about {expected:.0} operations would arrive, but the limit is {MAX_ARRIVALS} per client"
            ))
            .with_hint("lower `rate` or `duration`");
            cx.error(&path, message);
        }
        *operations = Some(expected.clamp(1.0, MAX_ARRIVALS) as u32);
    }
    Some(Rate { per_second: *rate, arrivals })
}

/// Empties the lists of keys that repeat the previous one, once the lists have become large.
#[derive(Default)]
pub(crate) struct KeySharing {
    previous: Vec<(u32, Key)>,
    total: usize,
}

impl KeySharing {
    const MAX_UNSHARED: usize = 50_000;

    /// Handles the workload of the next client.
    pub(crate) fn share(&mut self, workload: &mut Workload) {
        let Workload::Generated(generated) = workload else { return };
        self.total += generated.keys.len();
        if generated.keys == self.previous && self.total > Self::MAX_UNSHARED {
            generated.keys = Vec::new();
        } else if !generated.keys.is_empty() {
            self.previous.clone_from(&generated.keys);
        }
    }
}
