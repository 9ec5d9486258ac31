//! Stores a [`StepFact`] in an [`EventKind`], which is released and has no case for it, and reads it back as a typed view.

use anachron_node::{Change, StepFact};
use anachron_vocabulary::NodeId;

use crate::EventKind;

/// What an event reports about a replica.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EventView<'a> {
    /// The replica has stated a fact about its step.
    StepFact(StepFact),
    /// Properties of the replica's state have changed.
    StateChanges(&'a [Change]),
    /// The event is not an [`EventKind::Facts`].
    Other,
}

impl EventKind {
    /// Creates the event that states a fact.
    #[doc(hidden)]
    pub fn step_fact(node: NodeId, fact: StepFact) -> Self {
        Self::Facts { node, changed: fact.into_changes() }
    }

    /// Distinguishes a step's fact from changes of state. Both are stored as [`Facts`](Self::Facts).
    #[doc(hidden)]
    pub fn view(&self) -> EventView<'_> {
        let Self::Facts { changed, .. } = self else { return EventView::Other };
        StepFact::from_changes(changed).map_or(EventView::StateChanges(changed), EventView::StepFact)
    }
}
