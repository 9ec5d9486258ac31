//! Pairs each return with its call. Every format, streams and mappings use this one implementation.
//!
//! A caller has at most one pending operation, and a return completes it. Memory is proportional to the number of pending
//! operations, plus one slot for each interned process.

use std::collections::BTreeMap;

use anachron_history::Names;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_vocabulary::ClientId;

/// The description of the events that are left out, as Knossos does, although they have no call.
pub(super) const UNPAIRED: &str = "`:info` events without an invocation";

/// What a call and its return have in common.
#[derive(Clone, Copy)]
pub(super) enum Caller<'a> {
    /// The process of one of Jepsen's events, and the table that has its name.
    Process(ClientId, &'a Names),
    Client(&'a str),
    /// The ID of the operation itself.
    Id(&'a str),
}

/// The pending calls, each with its position and with what its reader needs at the return.
#[derive(Debug)]
pub(super) struct Pairer<T> {
    interned: Vec<Option<(usize, T)>>,
    /// The index in `slots` of each other caller that has a pending call. The map's code is thus shared by all readers.
    named: BTreeMap<String, usize>,
    slots: Vec<Option<(usize, T)>>,
    free_slots: Vec<usize>,
    /// The names of the clients that have a slot in `interned`, if memory need not be bounded.
    clients: Option<Names>,
    /// The current line of a stream, whose offsets do not outlast their line.
    pub(super) line: Option<usize>,
}

impl<T> Default for Pairer<T> {
    fn default() -> Self {
        Self {
            interned: Vec::new(),
            named: BTreeMap::new(),
            slots: Vec::new(),
            free_slots: Vec::new(),
            clients: None,
            line: None,
        }
    }
}

impl<T> Pairer<T> {
    /// Creates a pairer that keeps a slot for every [`Caller::Client`], which is faster. It takes no other callers.
    pub(super) fn for_clients() -> Self {
        Self { clients: Some(Names::default()), ..Self::default() }
    }

    /// Returns the slot of a caller that keeps it between operations.
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each event, and the call costs as much as the work
    fn interned_slot(&mut self, caller: Caller<'_>) -> Option<&mut Option<(usize, T)>> {
        let index = match (caller, &mut self.clients) {
            (Caller::Process(id, _), _) => id.index(),
            (Caller::Client(name), Some(clients)) => clients.intern(name) as usize,
            _ => return None,
        };
        if self.interned.len() <= index {
            self.interned.resize_with(index + 1, || None);
        }
        Some(&mut self.interned[index])
    }

    /// Records a call at offset `at`. It replaces any pending one, which is an error.
    #[inline]
    pub(super) fn call(&mut self, caller: Caller<'_>, at: usize, call: T) -> ParseResult<()> {
        let call = (self.line.unwrap_or(at), call);
        let earlier = match self.interned_slot(caller) {
            Some(slot) => slot.replace(call),
            None => self.slot_of(caller.name()).replace(call),
        };
        earlier.map_or(Ok(()), |(earlier, _)| Err(self.overlap(caller, at, earlier)))
    }

    #[cold]
    fn overlap(&self, caller: Caller<'_>, at: usize, earlier: usize) -> RawError {
        match self.line {
            Some(_) => {
                caller.overlap(at, at).note(format!("the pending operation was called on line {earlier}"))
            }
            None => caller.overlap(at, earlier),
        }
    }

    fn slot_of(&mut self, name: &str) -> &mut Option<(usize, T)> {
        let unused = || self.free_slots.pop().unwrap_or(self.slots.len());
        let index = *self.named.entry(name.to_owned()).or_insert_with(unused);
        if index == self.slots.len() {
            self.slots.push(None);
        }
        &mut self.slots[index]
    }

    fn release_slot(&mut self, name: &str) -> Option<(usize, T)> {
        let index = self.named.remove(name)?;
        self.free_slots.push(index);
        self.slots[index].take()
    }

    /// Removes the pending call, if there is one.
    #[inline]
    pub(super) fn take(&mut self, caller: Caller<'_>) -> Option<T> {
        let (_, call) = match self.interned_slot(caller) {
            Some(slot) => slot.take()?,
            None => self.release_slot(caller.name())?,
        };
        Some(call)
    }

    /// Removes the pending call of a caller that keeps its slot, if `accept` returns something for it.
    #[inline]
    pub(super) fn take_with<R>(
        &mut self,
        caller: Caller<'_>,
        accept: impl FnOnce(&T) -> Option<R>,
    ) -> Option<(T, R)> {
        let slot = self.interned_slot(caller)?;
        let accepted = accept(&slot.as_ref()?.1)?;
        slot.take().map(|(_, call)| (call, accepted))
    }

    /// Removes the call that the return at offset `at` completes.
    #[inline]
    pub(super) fn complete(&mut self, caller: Caller<'_>, at: usize) -> ParseResult<T> {
        self.take(caller).ok_or_else(|| {
            let call = if matches!(caller, Caller::Process(..)) { "`:invoke`" } else { "call" };
            RawError::expected(at, format!("a preceding {call} by {}", caller.describe()))
                .found("no pending operation")
        })
    }

    pub(super) fn is_pending(&self, name: &str) -> bool {
        self.named.contains_key(name)
    }
}

impl<'a> Caller<'a> {
    fn name(self) -> &'a str {
        match self {
            Self::Process(id, names) => names.name(id.0),
            Self::Client(name) | Self::Id(name) => name,
        }
    }

    pub(super) fn describe(self) -> String {
        match self {
            Self::Process(id, names) => format!("process {}", quoted(names.name(id.0))),
            Self::Client(name) => format!("client {}", quoted(name)),
            Self::Id(id) => format!("the `id` {}", quoted(id)),
        }
    }

    /// Returns the error for a call at offset `at` while the one at `earlier` is pending.
    #[cold]
    pub(super) fn overlap(self, at: usize, earlier: usize) -> RawError {
        let callers = if matches!(self, Self::Id(_)) { "IDs" } else { "clients" };
        RawError::expected(at, format!("at most one pending operation for {}", self.describe()))
            .found("a call before the previous operation returned")
            .note_line(
                format!("concurrent operations need different {callers}; the pending operation is"),
                earlier,
            )
    }
}
