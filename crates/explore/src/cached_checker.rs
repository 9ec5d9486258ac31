//! Memoizes the checker's transitions and tracks which of its states were reached.

use std::collections::BTreeSet;

use anachron_node::Answer;

use crate::plan::ResponseChecker;
use crate::table::PairMap;

/// The checker state after an invalid response.
pub(crate) const VIOLATED: u32 = u32::MAX;

/// A memoizing wrapper around a [`ResponseChecker`].
pub(crate) struct CachedChecker<'a> {
    checker: &'a mut dyn ResponseChecker,
    /// Maps a state and a packed call and response to the next state.
    cache: PairMap,
    reached: BTreeSet<u32>,
}

impl<'a> CachedChecker<'a> {
    pub(crate) fn new(checker: &'a mut dyn ResponseChecker) -> Self {
        Self { checker, cache: PairMap::default(), reached: BTreeSet::from([0]) }
    }

    /// Returns the number of checker states reached.
    pub(crate) fn reached(&self) -> usize {
        self.reached.len()
    }

    /// Returns the state after `call` is made or, if `response` (an ID and its value) is given, after the
    /// call returns. Returns [`VIOLATED`] if the response is invalid.
    pub(crate) fn transition(&mut self, state: u32, call: u16, response: Option<(u16, &Answer)>) -> u32 {
        let key = (u32::from(call) + 1) << 16 | response.map_or(0, |(id, _)| u32::from(id) + 1);
        if let Some(next) = self.cache.get(state, key) {
            return next;
        }
        let next = match response {
            None => self.checker.call(state, call),
            Some((_, response)) => self.checker.answer(state, call, response).unwrap_or(VIOLATED),
        };
        self.cache.set(state, key, next);
        self.reached.insert(next);
        next
    }
}
