//! Checks the guarantees of watches as far as the revisions of their events settle them.
//!
//! A watch delivers only the changes that it asked for, in order, once each, and without splitting a revision. It
//! skips none between its start and its last event or progress notification. Changes whose revision nobody observed
//! are left to the search.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use anachron_history::stores::watch::{Batch, Change, Watch};
use anachron_sorted::SortedSet;
use anachron_vocabulary::OperationId;

use super::Anomaly;
use crate::explain::AnomalyKind;

/// A guarantee that a watch can break.
#[derive(Clone, Copy)]
pub(super) enum Broken {
    Order,
    Uniqueness,
    Completeness,
    Atomicity,
    Accuracy,
}

impl Broken {
    pub(super) fn anomaly(self, text: String, ids: impl IntoIterator<Item = OperationId>) -> Anomaly {
        let (kind, title) = match self {
            Self::Order => (AnomalyKind::OutOfOrder, "Watch out of order"),
            Self::Uniqueness => (AnomalyKind::DeliveredTwice, "Duplicate event"),
            Self::Completeness => (AnomalyKind::Vanished, "Missing event"),
            Self::Atomicity => (AnomalyKind::FracturedRead, "Split revision"),
            Self::Accuracy => (AnomalyKind::Phantom, "Wrong event"),
        };
        Anomaly::new(kind, title, text, ids)
    }
}

/// Iterates over a watch's events, each with the operation that delivered it.
pub(super) fn events(watch: &Watch) -> impl Iterator<Item = (OperationId, &Change)> {
    watch.batches.iter().flat_map(|batch| batch.changes.iter().map(|change| (batch.id, change)))
}

/// Returns the revision up to which a batch completes its watch.
pub(super) fn last_revision(batch: &Batch) -> Option<i64> {
    batch.progress.or_else(|| batch.changes.last()?.revision)
}

/// Returns the revisions of which a watch must have delivered every change to its keys. `established` is a revision
/// that was created after the watch had been opened.
pub(super) fn span(watch: &Watch, established: Option<i64>) -> Option<RangeInclusive<i64>> {
    let start = |batch: &Batch| match batch.changes.first() {
        Some(change) => change.revision,
        None => batch.progress.map(|revision| revision.saturating_add(1)),
    };
    let first =
        watch.from.or_else(|| watch.batches.iter().find_map(start).into_iter().chain(established).min())?;
    Some(first..=watch.batches.iter().filter_map(last_revision).max()?)
}

/// Returns the first response by which a watch claims to have delivered a revision in its [`span`].
pub(super) fn batch_at(watch: &Watch, revision: i64) -> usize {
    watch
        .batches
        .iter()
        .position(|batch| last_revision(batch) >= Some(revision))
        .expect("the revision is in the span")
}

/// Checks each watch by itself, against the others, and against the `acknowledged` changes.
pub(super) fn check(
    watches: &[Watch],
    spans: &[Option<RangeInclusive<i64>>],
    acknowledged: &[(OperationId, Change)],
) -> Result<(), Anomaly> {
    watches.iter().try_for_each(check_sequence)?;
    let mut log = BTreeMap::new();
    for (id, change) in
        acknowledged.iter().map(|(id, change)| (*id, change)).chain(watches.iter().flat_map(events))
    {
        let Some(revision) = change.revision else { continue };
        let (source, known) = *log.entry((revision, &*change.key)).or_insert((id, change));
        if known != change && source != id {
            let text = format!("a watch delivered {change}, but another response shows {known}");
            return Err(Broken::Accuracy.anomaly(text, [source, id]));
        }
    }
    for (watch, span) in watches.iter().zip(spans) {
        let Some(span) = span else { continue };
        let delivered: SortedSet<_> =
            events(watch).filter_map(|(_, change)| Some((change.revision?, &*change.key))).collect();
        let mut due =
            log.range((*span.start(), "")..).take_while(|((revision, _), _)| revision <= span.end());
        if let Some((&(revision, _), &(source, change))) =
            due.find(|(at, _)| watch.covers(at.1) && !delivered.contains(*at))
        {
            let (earlier, later) = watch.batches.split_at(batch_at(watch, revision));
            let before = earlier.iter().rfind(|batch| last_revision(batch).is_some()).or(earlier.first());
            let reached = last_revision(&later[0]).unwrap_or(revision);
            let text = format!(
                "a watch went from revision {} to {reached} without delivering {change}",
                span.start()
            );
            let ids = before.map(|batch| batch.id).into_iter().chain([source, later[0].id]);
            return Err(Broken::Completeness.anomaly(text, ids));
        }
    }
    Ok(())
}

fn check_sequence(watch: &Watch) -> Result<(), Anomaly> {
    let mut seen = BTreeMap::new();
    // The highest revision so far, the response that had it, and whether it was a progress notification.
    let mut latest: Option<(i64, OperationId, bool)> = None;
    for Batch { id, changes, progress } in &watch.batches {
        for change in changes {
            if !watch.covers(&change.key) || change.revision.is_some() && change.revision < watch.from {
                let text = format!("a watch delivered {change}, which it had not asked for");
                return Err(Broken::Accuracy.anomaly(text, [watch.batches[0].id, *id]));
            }
            let Some(revision) = change.revision else { continue };
            if let Some(first) = seen.insert((revision, &change.key), *id) {
                return Err(
                    Broken::Uniqueness.anomaly(format!("a watch delivered {change} twice"), [first, *id])
                );
            }
            match latest.replace((revision, *id, false)) {
                Some((reached, earlier, is_progress))
                    if revision < reached || revision == reached && is_progress =>
                {
                    let text =
                        format!("a watch delivered {change} after it had completed revision {reached}");
                    return Err(Broken::Order.anomaly(text, [earlier, *id]));
                }
                Some((reached, earlier, _)) if revision == reached && earlier != *id => {
                    let text = format!("a watch delivered revision {revision} in two responses");
                    return Err(Broken::Atomicity.anomaly(text, [earlier, *id]));
                }
                _ => {}
            }
        }
        if let Some(revision) = *progress
            && let Some((reached, earlier, _)) = latest.replace((revision, *id, true))
            && revision < reached
        {
            let text = format!(
                "a watch reported progress to revision {revision} after it had reached revision {reached}"
            );
            return Err(Broken::Order.anomaly(text, [earlier, *id]));
        }
    }
    Ok(())
}
