//! Recognizes files that each hold one client's part of the same history.

use std::collections::BTreeSet;

use anachron::check::History;

/// The files so far that have exactly one client.
#[derive(Default)]
pub(super) struct ClientFiles {
    clients: BTreeSet<String>,
    /// The first and the last time in each.
    spans: Vec<(i128, i128)>,
}

impl ClientFiles {
    pub(super) fn add(&mut self, history: &History) {
        const FINEST_SCALE: i128 = 1_000_000_000;
        let times = || {
            let times = history.records.iter().flat_map(|record| [Some(record.call), record.end]).flatten();
            times.map(|time| i128::from(time.0) * FINEST_SCALE / i128::from(history.time_scale()))
        };
        if history.clients.len() == 1 {
            self.clients.insert(history.clients.name(0).to_owned());
            self.spans.extend(times().min().zip(times().max()));
        }
    }

    /// Returns whether each of the `files` has a different client, and some of them overlap in time.
    pub(super) fn look_like_one_history(&mut self, files: usize) -> bool {
        self.spans.sort_unstable();
        self.clients.len() == files && self.spans.windows(2).any(|pair| pair[1].0 <= pair[0].1)
    }
}
