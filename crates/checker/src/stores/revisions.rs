//! Finds two operations whose revisions contradict each other.

use std::collections::BTreeMap;

use anachron_history::History;
use anachron_vocabulary::OperationId;

use super::Anomaly;
use crate::explain::AnomalyKind;

/// The store's revision as of a successful operation.
#[derive(Clone, Copy)]
pub(super) struct Stamp {
    pub(super) id: OperationId,
    pub(super) revision: i64,
    /// Whether the operation certainly created the revision.
    pub(super) is_change: bool,
}

/// Checks that revisions never decrease in real time, and that each change has a new one.
pub(super) fn check(history: &History, mut stamps: Vec<Stamp>) -> Result<(), Anomaly> {
    let mut by_return = stamps.clone();
    anachron_sorted::by_key(&mut by_return, |stamp| history.record(stamp.id).end);
    anachron_sorted::by_key(&mut stamps, |stamp| history.record(stamp.id).call);
    let mut returned = by_return.into_iter().peekable();
    let (mut highest, mut creators) = (None::<Stamp>, BTreeMap::new());
    for Stamp { id, revision, is_change } in stamps {
        while let Some(earlier) =
            returned.next_if(|earlier| history.record(earlier.id).precedes(history.record(id)))
        {
            highest = highest.filter(|highest| highest.revision > earlier.revision).or(Some(earlier));
        }
        if let Some(earlier) =
            highest.filter(|earlier| revision < earlier.revision || is_change && revision == earlier.revision)
        {
            let (kind, title, subject) = if is_change {
                (AnomalyKind::OutOfOrder, "Revision regression", "a change was given")
            } else {
                (AnomalyKind::StaleRead, "Stale read", "a request observed")
            };
            let text = format!(
                "{subject} revision {revision} after the store had reported revision {}",
                earlier.revision
            );
            return Err(Anomaly::new(kind, title, text, [earlier.id, id]));
        }
        if is_change && let Some(other) = creators.insert(revision, id) {
            let text = format!("two changes were both given revision {revision}");
            return Err(Anomaly::new(AnomalyKind::DoubleWinner, "Duplicate revision", text, [other, id]));
        }
    }
    Ok(())
}
