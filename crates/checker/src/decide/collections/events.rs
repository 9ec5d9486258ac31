//! Builds a [`Collection`] from events by pairing each value's insert with its remove.

use anachron_vocabulary::OperationId;

use super::{Collection, Completed, Element, Insert, Pending};

/// The kind and result of an operation on a collection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    /// An insert of a value.
    Insert {
        /// The value's ID. IDs should be dense, because memory use is proportional to the largest.
        value: u32,
        /// The value's priority (see [`Element::rank`]).
        rank: i64,
    },
    /// A remove that returned a value.
    Remove {
        /// The value's ID.
        value: u32,
    },
    /// A remove that found the collection empty.
    Empty,
    /// A remove of unknown outcome.
    Pending,
}

/// One operation on a collection. Omit operations that certainly had no effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Event {
    /// The operation's ID.
    pub id: OperationId,
    /// The operation's kind and result. A `Remove` or `Empty` that never returned is treated as `Pending`.
    pub action: Action,
    /// The time of the call.
    pub call: i64,
    /// The time of the return, or `None` if the outcome is unknown.
    pub returned: Option<i64>,
}

/// The reason why a list of events cannot be converted to a collection with unique values.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BuildError {
    /// A value was inserted twice, counting inserts of unknown outcome. A different algorithm is needed.
    NotUnique,
    /// A violation: a value was removed twice, or removed but never inserted. Lists the operations involved.
    Clash(Vec<OperationId>),
}

/// The operations seen so far for one value.
#[derive(Clone, Copy, Default)]
struct ValueOperations {
    insert: Option<(Insert, i64)>,
    remove: Option<Completed>,
    removed_again: Option<Completed>,
}

impl Collection {
    /// Builds a collection by grouping events by value.
    ///
    /// # Errors
    /// Returns an error if a value was inserted twice, removed twice, or removed but never inserted.
    ///
    /// # Panics
    /// Panics if an operation returned before its call.
    pub(crate) fn from_events(events: &[Event]) -> Result<Self, BuildError> {
        let mut by_value: Vec<ValueOperations> = Vec::new();
        let mut collection = Self::default();
        for event in events {
            assert!(
                event.returned.is_none_or(|returned| event.call <= returned),
                "an operation returned before its call"
            );
            let Event { id, call, .. } = *event;
            let completed = event.returned.map(|returned| Completed { id, call, returned });
            if let Action::Insert { value, .. } | Action::Remove { value } = event.action
                && by_value.len() <= value as usize
            {
                by_value.resize(value as usize + 1, ValueOperations::default());
            }
            match (event.action, completed) {
                (Action::Insert { value, rank }, _) => {
                    let insert = Insert { id, call, returned: event.returned };
                    if by_value[value as usize].insert.replace((insert, rank)).is_some() {
                        return Err(BuildError::NotUnique);
                    }
                }
                (Action::Remove { value }, Some(completed)) => {
                    let entry = &mut by_value[value as usize];
                    if entry.remove.is_some() {
                        entry.removed_again = Some(completed);
                    } else {
                        entry.remove = Some(completed);
                    }
                }
                (Action::Empty, Some(completed)) => collection.empties.push(completed),
                (Action::Remove { .. } | Action::Empty | Action::Pending, _) => {
                    collection.pending.push(Pending { id, call });
                }
            }
        }
        for ValueOperations { insert, remove, removed_again } in by_value {
            match (insert, remove, removed_again) {
                (Some((insert, _)), Some(first), Some(second)) => {
                    return Err(BuildError::Clash(vec![insert.id, first.id, second.id]));
                }
                (None, Some(remove), _) => return Err(BuildError::Clash(vec![remove.id])),
                (Some((insert, rank)), remove, None) => {
                    collection.elements.push(Element { insert, remove, rank });
                }
                (None | Some(_), None, _) => {}
            }
        }
        Ok(collection)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(id: u32, action: Action, call: i64, returned: Option<i64>) -> Event {
        Event { id: OperationId(id), action, call, returned }
    }

    const INSERT: Action = Action::Insert { value: 1, rank: 0 };
    const REMOVE: Action = Action::Remove { value: 1 };

    #[test]
    fn rejects_duplicate_insert() {
        let events = [event(0, INSERT, 0, None), event(1, INSERT, 5, Some(6))];
        assert_eq!(Collection::from_events(&events), Err(BuildError::NotUnique));
    }

    #[test]
    fn remove_without_insert_is_a_contradiction() {
        let events = [event(0, Action::Empty, 0, Some(1)), event(1, REMOVE, 5, Some(6))];
        assert_eq!(Collection::from_events(&events), Err(BuildError::Clash(vec![OperationId(1)])));
    }

    #[test]
    fn double_remove_is_a_contradiction() {
        let events =
            [event(0, REMOVE, 0, Some(1)), event(1, INSERT, 0, Some(6)), event(2, REMOVE, 3, Some(8))];
        let expected = [1, 0, 2].map(OperationId).to_vec();
        assert_eq!(Collection::from_events(&events), Err(BuildError::Clash(expected)));
    }

    #[test]
    fn remove_without_return_is_pending() {
        let events =
            [event(0, INSERT, 0, Some(1)), event(1, REMOVE, 2, None), event(2, Action::Empty, 3, None)];
        let collection = Collection::from_events(&events).expect("values are unique");
        assert_eq!(
            (collection.elements.len(), collection.empties.len(), collection.pending.len()),
            (1, 0, 2)
        );
    }
}
