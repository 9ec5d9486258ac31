//! Tightens the insert and remove intervals of each value, using the fact that the insert takes effect first.
//!
//! ```text
//! insert a ├──────────────┤
//! remove a      ├─────┤         the insert can be assumed to end when the remove does
//! ```

use anachron_vocabulary::OperationId;

use super::{Collection, Contradiction};

/// The remove time of a value that is never removed. It is later than every other time.
pub(super) const NEVER: i64 = i64::MAX;

/// The return time of an operation of unknown outcome. It is later than every recorded return.
pub(super) const UNKNOWN_RETURN: i64 = i64::MAX - 1;

/// The tightened intervals of a value that was certainly inserted, because its insert succeeded or it was
/// removed.
///
/// Invariants: `insert_call` ≤ `insert_return` ≤ `remove_return` and `insert_call` ≤ `remove_call` ≤
/// `remove_return`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lifetime {
    /// The value's index among the collection's elements.
    pub(super) element: usize,
    pub(super) insert: OperationId,
    /// `None` if the value is never removed, in which case both remove times are [`NEVER`].
    pub(super) remove: Option<OperationId>,
    pub(super) rank: i64,
    pub(super) insert_call: i64,
    pub(super) insert_return: i64,
    pub(super) remove_call: i64,
    pub(super) remove_return: i64,
}

impl Lifetime {
    /// Returns whether the value is certainly present at some instant.
    pub(super) fn has_presence(&self) -> bool {
        self.insert_return < self.remove_call
    }

    /// Returns whether no operation is known to have removed the value.
    pub(super) fn is_unremoved(&self) -> bool {
        self.remove_call == NEVER
    }

    /// Returns the open interval in which the value is certainly present, and its element index.
    pub(super) fn presence(&self) -> (i64, i64, usize) {
        (self.insert_return, self.remove_call, self.element)
    }
}

/// Returns the lifetime of each value that was certainly inserted, or a contradiction if one was removed
/// before its insert. Returns `None` if a timestamp is reserved: `i64::MIN`, [`UNKNOWN_RETURN`] or [`NEVER`].
pub(super) fn tighten(collection: &Collection) -> Option<Result<Vec<Lifetime>, Contradiction>> {
    let in_range = |time: i64| time < UNKNOWN_RETURN && time > i64::MIN;
    let both_in_range = |call: i64, returned: i64| in_range(call) && in_range(returned);
    if !collection.empties.iter().all(|empty| both_in_range(empty.call, empty.returned))
        || !collection.pending.iter().all(|pending| in_range(pending.call))
    {
        return None;
    }
    let mut lifetimes = Vec::with_capacity(collection.elements.len());
    for (index, element) in collection.elements.iter().enumerate() {
        let insert = element.insert;
        let removed = element.remove.map_or((NEVER, NEVER), |remove| (remove.call, remove.returned));
        let return_or_call = insert.returned.unwrap_or(insert.call);
        if !both_in_range(insert.call, return_or_call)
            || element.remove.is_some_and(|remove| !both_in_range(remove.call, remove.returned))
        {
            return None;
        }
        if removed.1 < insert.call {
            return Some(Err(Contradiction { elements: vec![index], ..Contradiction::default() }));
        }
        if insert.returned.is_none() && element.remove.is_none() {
            continue;
        }
        lifetimes.push(Lifetime {
            element: index,
            insert: insert.id,
            remove: element.remove.map(|remove| remove.id),
            rank: element.rank,
            insert_call: insert.call,
            insert_return: insert.returned.unwrap_or(UNKNOWN_RETURN).min(removed.1),
            remove_call: removed.0.max(insert.call),
            remove_return: removed.1,
        });
    }
    Some(Ok(lifetimes))
}
