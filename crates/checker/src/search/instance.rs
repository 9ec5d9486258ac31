//! Encodes the real-time order of one object's operations as small integers.
//!
//! ```text
//! index 0  ├──┤             enabled_at 0
//! index 1    ├────┤         enabled_at 0: can be linearized first
//! index 2       ├─────┤     enabled_at 1: can be linearized once index 0 is
//! ```
//!
//! Successful operations are *required*, and are indexed in order of return. Let `m` be the first one that is
//! not linearized. An operation is *enabled* (can be linearized next) if and only if it was called no later
//! than `m` returned, because all of its real-time predecessors then returned before `m` and are linearized.
//! Its `enabled_at` is the smallest such `m`, which is at most its own index.
//!
//! For a given `m`, configurations differ only in the operations with `enabled_at ≤ m < index`. Each of these
//! *live* operations gets a *slot* that no other operation live at the same `m` has. A set of linearized
//! operations is therefore `m` plus a bitset over slots, which takes a few words regardless of the history's
//! size. Operations of unknown outcome are *pending* and stay live forever. They have no slot and are counted
//! per class instead.
//!
//! An enabled transaction may still be *blocked* by its predecessor in a [tie](crate::transactions::sessions). That
//! predecessor is enabled too, and has a lower index.

use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::OperationId;

use super::finger::Finger;
use crate::machine::{ILLEGAL, Machine};
use crate::memory::bytes;
use crate::table::to_u32;
use crate::transactions::sessions::Ties;

/// An operation's class and time interval. Operations of the same class have the same effect on every state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct TimedOperation {
    pub(crate) id: OperationId,
    pub(crate) class: u32,
    pub(crate) call: i64,
    /// `None` if the outcome is unknown, in which case the operation need not be linearized.
    pub(crate) returned: Option<i64>,
}

/// A successful operation, which must be linearized.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Required {
    pub(crate) id: OperationId,
    pub(crate) class: u32,
    /// The smallest `m` (see the module documentation) at which the operation is enabled. At most its own
    /// index.
    pub(crate) enabled_at: u32,
    /// The operation's bit in the bitset of linearized operations.
    pub(crate) slot: u32,
    /// The machine's hints for the class, or [`ILLEGAL`]. The search needs them too often to make a dynamic call each time.
    precondition: u32,
    result: u32,
}

impl Required {
    /// Returns the only state in which the operation is legal.
    #[inline]
    pub(crate) fn required_state(&self) -> Option<u32> {
        (self.precondition != ILLEGAL).then_some(self.precondition)
    }

    /// Returns the state that the operation always results in.
    #[inline]
    pub(crate) fn resulting_state(&self) -> Option<u32> {
        (self.result != ILLEGAL).then_some(self.result)
    }
}

/// The pending operations of one class. They are interchangeable, so they are used in the order in which they
/// become enabled, and only the number used matters.
#[derive(Clone, Debug)]
pub(crate) struct Pending {
    pub(crate) class: u32,
    /// The `enabled_at` and ID of each operation, sorted.
    pub(crate) operations: Vec<(u32, OperationId)>,
    /// The index of the required operation that blocks them.
    pub(crate) blocker: Option<u32>,
    finger: Finger,
}

impl Pending {
    /// Returns how many of the operations are enabled at `m`.
    #[inline]
    pub(crate) fn enabled_count(&self, m: u32) -> u32 {
        to_u32(self.finger.partition_point(&self.operations, |&(enabled_at, _)| enabled_at <= m))
    }
}

/// The operations that produce a given state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Producers {
    /// The `enabled_at` of each required producer, sorted.
    pub(crate) enabled_at: Vec<u32>,
    /// The indices of the pending classes that produce the state.
    pub(crate) pending: Vec<u32>,
    finger: Finger,
}

impl Producers {
    /// Returns the least `enabled_at` of the required producers that are not yet enabled at `m`.
    #[inline]
    pub(crate) fn next_enabled_at(&self, m: u32) -> Option<u32> {
        let next = self.finger.partition_point(&self.enabled_at, |&enabled_at| enabled_at <= m);
        self.enabled_at.get(next).copied()
    }

    /// Returns whether some required producer is not yet enabled at `m`.
    #[inline]
    pub(crate) fn any_enabled_after(&self, m: u32) -> bool {
        self.enabled_at.last().is_some_and(|&enabled_at| enabled_at > m)
    }
}

/// The required operations that are legal only in a given state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Consumers {
    /// One entry per consumer, sorted by `enabled_at`. Each holds the consumer's `enabled_at`, and the
    /// smallest operation index among this consumer and all that follow it.
    entries: Vec<(u32, u32)>,
    finger: Finger,
}

impl Consumers {
    /// Returns the index of the earliest-returning consumer that is not yet enabled at `m`.
    pub(crate) fn first_after(&self, m: u32) -> Option<u32> {
        let next = self.finger.partition_point(&self.entries, |&(enabled_at, _)| enabled_at <= m);
        self.entries.get(next).map(|&(_, index)| index)
    }
}

/// All operations with a fixed resulting state, such as writes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Writes {
    /// The `enabled_at` and class of each required write, sorted by `enabled_at`.
    pub(crate) required: Vec<(u32, u32)>,
    /// The indices of the pending write classes.
    pub(crate) pending: Vec<u32>,
}

#[derive(Clone, Copy, Debug)]
struct SessionLink {
    blocker: Option<u32>,
    blocks_another: bool,
}

/// A preprocessed input to the search.
#[derive(Debug)]
pub(crate) struct Instance {
    /// The required operations, sorted by return time and then, if there are no ties, by ID.
    pub(crate) required: Vec<Required>,
    /// The indices of the required operations, sorted by `enabled_at` and then by index.
    pub(crate) by_enabled_at: Vec<u32>,
    /// The pending classes, sorted by the `enabled_at` of their first operation.
    pub(crate) pending: Vec<Pending>,
    /// The number of slots.
    pub(crate) slots: u32,
    /// The producers of each state, sorted by state.
    producers: Vec<(u32, Producers)>,
    /// The consumers of each state, sorted by state.
    consumers: Vec<(u32, Consumers)>,
    /// Whether every operation is either legal in exactly one state or a blind write.
    pub(crate) conditions_are_exact: bool,
    /// The operations with a fixed resulting state, which discard any earlier appends.
    pub(crate) writes: Writes,
    /// The indices of the required reads that are used for lookahead, sorted.
    pub(crate) lookahead_reads: Vec<u32>,
    /// The indices of the required operations with a fixed resulting state, sorted.
    pub(crate) write_indices: Vec<u32>,
    /// The place of each required operation in its session. Empty if there are no ties.
    links: Vec<SessionLink>,
}

impl Instance {
    /// Prepares `operations` for the search.
    ///
    /// # Panics
    /// Panics if there are 2^31 or more operations.
    pub(crate) fn new(machine: &dyn Machine, operations: &[TimedOperation]) -> Self {
        Self::build(machine, operations, false)
    }

    /// Like [`Self::new`], but enables a blocked operation only once its blocker has returned. This rules out some
    /// linearizations, but not the one that really happened if the history lists its calls or its returns in order.
    pub(crate) fn with_guessed_times(machine: &dyn Machine, operations: &[TimedOperation]) -> Self {
        Self::build(machine, operations, true)
    }

    fn build(machine: &dyn Machine, operations: &[TimedOperation], guesses_times: bool) -> Self {
        assert!(operations.len() < 1 << 31, "an object must have fewer than 2^31 operations");
        let mut successful: Vec<&TimedOperation> =
            operations.iter().filter(|operation| operation.returned.is_some()).collect();
        successful.sort_unstable_by_key(|operation| (operation.returned, operation.id));
        let (mut links, mut blockers) =
            machine.ties().map(|ties| link_sessions(ties, operations, &mut successful)).unwrap_or_default();
        let returns: Vec<i64> = successful.iter().filter_map(|operation| operation.returned).collect();
        let finger = Finger::default();
        let mut awaited = SortedMap::new();
        if guesses_times {
            links.clear();
            awaited = std::mem::take(&mut blockers);
        }
        let enabled_at = |operation: &TimedOperation| {
            let level = to_u32(finger.partition_point(&returns, |&returned| returned < operation.call));
            awaited.get(&operation.id).map_or(level, |&blocker: &u32| level.max(blocker + 1))
        };
        let mut required: Vec<Required> = successful
            .iter()
            .map(|operation| Required {
                id: operation.id,
                class: operation.class,
                enabled_at: enabled_at(operation),
                slot: 0,
                precondition: machine.required_state(operation.class).unwrap_or(ILLEGAL),
                result: machine.resulting_state(operation.class).unwrap_or(ILLEGAL),
            })
            .collect();
        let by_enabled_at = sort_by_enabled_at(&required);
        let slots = assign_slots(&mut required, &by_enabled_at);
        let pending = group_pending(machine, operations, &blockers, to_u32(returns.len()), enabled_at);
        let (producers, writes) = group_producers(machine, &required, &by_enabled_at, &pending);
        let lookahead_reads = (0..to_u32(required.len()))
            .filter(|&index| machine.is_lookahead_read(required[index as usize].class))
            .collect();
        let write_indices = (0..to_u32(required.len()))
            .filter(|&index| required[index as usize].resulting_state().is_some())
            .collect();
        let consumers = group_consumers(&required, &by_enabled_at);
        let conditions_are_exact = (required.iter())
            .all(|operation| operation.required_state().is_some() || machine.is_blind_write(operation.class))
            && (pending.iter()).all(|group| {
                machine.required_state(group.class).is_some() || machine.is_blind_write(group.class)
            });
        Self {
            required,
            by_enabled_at,
            pending,
            slots,
            producers,
            consumers,
            conditions_are_exact,
            writes,
            lookahead_reads,
            write_indices,
            links,
        }
    }

    #[inline]
    pub(crate) fn has_ties(&self) -> bool {
        !self.links.is_empty()
    }

    /// Returns the index of the operation that blocks a required one.
    #[inline]
    pub(crate) fn blocker(&self, index: u32) -> Option<u32> {
        self.links.get(index as usize)?.blocker
    }

    #[inline]
    pub(crate) fn blocks_another(&self, index: u32) -> bool {
        self.links.get(index as usize).is_some_and(|link| link.blocks_another)
    }

    /// Returns the number of required operations.
    #[inline]
    pub(crate) fn len(&self) -> u32 {
        to_u32(self.required.len())
    }

    /// Returns the number of words in a slot bitset.
    pub(crate) fn words(&self) -> usize {
        (self.slots as usize).div_ceil(64)
    }

    /// Returns the heap size in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let pending: usize = self.pending.iter().map(|pending| bytes(&pending.operations)).sum();
        let producer_bytes: usize = self
            .producers
            .iter()
            .map(|(_, producers)| bytes(&producers.enabled_at) + bytes(&producers.pending))
            .sum();
        let consumer_bytes: usize =
            self.consumers.iter().map(|(_, consumers)| bytes(&consumers.entries)).sum();
        let writes = bytes(&self.writes.required) + bytes(&self.writes.pending);
        let lists = bytes(&self.by_enabled_at) + bytes(&self.lookahead_reads) + bytes(&self.write_indices);
        let entries =
            bytes(&self.required) + bytes(&self.pending) + bytes(&self.producers) + bytes(&self.consumers);
        pending + producer_bytes + consumer_bytes + writes + lists + entries + bytes(&self.links)
    }

    /// Returns the operations that require `state`, if any.
    pub(crate) fn consumers_of(&self, state: u32) -> Option<&Consumers> {
        let position = self.consumers.binary_search_by_key(&state, |(state, _)| *state).ok()?;
        Some(&self.consumers[position].1)
    }

    /// Returns the operations that produce `state`, if any.
    pub(crate) fn producers_of(&self, state: u32) -> Option<&Producers> {
        let position = self.producers.binary_search_by_key(&state, |(state, _)| *state).ok()?;
        Some(&self.producers[position].1)
    }
}

/// Reorders equal returns so that a blocker precedes what it blocks. Returns the link of each successful operation,
/// and the index of every blocked operation's blocker.
fn link_sessions(
    ties: &Ties,
    operations: &[TimedOperation],
    successful: &mut [&TimedOperation],
) -> (Vec<SessionLink>, SortedMap<OperationId, u32>) {
    let required: SortedSet<OperationId> = successful.iter().map(|operation| operation.id).collect();
    let mut pairs = Vec::new();
    for operation in operations {
        // A candidate counterexample may omit or weaken the direct predecessor.
        let mut predecessors = std::iter::successors(ties.get(&operation.id), |&id| ties.get(id));
        pairs.extend(predecessors.find(|&id| required.contains(id)).map(|&blocker| (operation.id, blocker)));
    }
    // If the calls are listed in order, a blocker returned before the call of what it blocks. Otherwise assume that the
    // returns are.
    let is_in_call_order = operations.is_sorted_by_key(|operation| operation.call);
    let mut positions: SortedMap<OperationId, OperationId> =
        pairs.iter().map(|&(_, blocker)| (blocker, blocker)).collect();
    if is_in_call_order {
        for &(id, blocker) in pairs.iter().rev() {
            positions.insert(blocker, id);
        }
    }
    // Whatever the order of the records, positions must not decrease within a session.
    let predecessors: SortedMap<OperationId, OperationId> = pairs.iter().copied().collect();
    anachron_sorted::by_key(successful, |operation| (operation.returned, operation.call, operation.id));
    for operation in successful.iter() {
        if let Some(earlier) = predecessors.get(&operation.id).map(|blocker| positions[blocker])
            && let Some(position) = positions.get_mut(&operation.id)
        {
            *position = earlier.max(*position);
        }
    }
    anachron_sorted::by_cached_key(successful, |operation| {
        (operation.returned, positions.get(&operation.id).copied().unwrap_or(OperationId(u32::MAX)))
    });
    let indices: SortedMap<OperationId, u32> =
        successful.iter().map(|operation| operation.id).zip(0..).collect();
    let blockers: SortedMap<OperationId, u32> =
        pairs.iter().map(|(id, blocker)| (*id, indices[blocker])).collect();
    let links = successful.iter().map(|operation| SessionLink {
        blocker: blockers.get(&operation.id).copied(),
        blocks_another: positions.contains_key(&operation.id),
    });
    (links.collect(), blockers)
}

/// Sorts the indices by `enabled_at`, then by index. A counting sort suffices because `enabled_at` never
/// exceeds the index.
fn sort_by_enabled_at(required: &[Required]) -> Vec<u32> {
    let mut offsets = vec![0_usize; required.len() + 1];
    for operation in required {
        offsets[operation.enabled_at as usize + 1] += 1;
    }
    for enabled_at in 1..offsets.len() {
        offsets[enabled_at] += offsets[enabled_at - 1];
    }
    let mut by_enabled_at = vec![0; required.len()];
    for (operation, index) in required.iter().zip(0..) {
        let offset = &mut offsets[operation.enabled_at as usize];
        by_enabled_at[*offset] = index;
        *offset += 1;
    }
    by_enabled_at
}

/// Groups the required operations by the state that they require.
fn group_consumers(required: &[Required], by_enabled_at: &[u32]) -> Vec<(u32, Consumers)> {
    let mut needed: Vec<(u32, u32, u32)> = Vec::new();
    for &index in by_enabled_at {
        let operation = &required[index as usize];
        if let Some(state) = operation.required_state() {
            needed.push((state, operation.enabled_at, index));
        }
    }
    // Here and for the producers, the standard sort is faster in the `cas` benchmarks, which have few states.
    needed.sort_by_key(|&(state, ..)| state);
    let consumers = |group: &[(u32, u32, u32)]| {
        let mut entries: Vec<(u32, u32)> =
            group.iter().map(|&(_, enabled_at, index)| (enabled_at, index)).collect();
        for position in (1..entries.len()).rev() {
            entries[position - 1].1 = entries[position - 1].1.min(entries[position].1);
        }
        (group[0].0, Consumers { entries, finger: Finger::default() })
    };
    needed.chunk_by(|a, b| a.0 == b.0).map(consumers).collect()
}

/// Assigns slots by greedily colouring the intervals `enabled_at..=index`. This is optimal for interval
/// graphs, so the returned number of slots equals the largest number of intervals that overlap.
fn assign_slots(required: &mut [Required], by_enabled_at: &[u32]) -> u32 {
    let mut free: Vec<u32> = Vec::new();
    let mut slots = 0;
    let mut upcoming = by_enabled_at.iter().peekable();
    for m in 0..to_u32(required.len()) {
        while let Some(&&index) = upcoming.peek()
            && required[index as usize].enabled_at <= m
        {
            upcoming.next();
            required[index as usize].slot = free.pop().unwrap_or_else(|| {
                slots += 1;
                slots - 1
            });
        }
        assert!(required[m as usize].enabled_at <= m, "an operation is enabled before it returns");
        free.push(required[m as usize].slot);
    }
    slots
}

/// Groups the pending mutators by class and blocker. Omits those called after the last return, which no linearization
/// needs.
fn group_pending(
    machine: &dyn Machine,
    operations: &[TimedOperation],
    blockers: &SortedMap<OperationId, u32>,
    end: u32,
    enabled_at: impl Fn(&TimedOperation) -> u32,
) -> Vec<Pending> {
    let mut unknown: Vec<_> = operations
        .iter()
        .filter(|operation| operation.returned.is_none() && !machine.is_observer(operation.class))
        .map(|operation| {
            ((operation.class, blockers.get(&operation.id).copied()), enabled_at(operation), operation.id)
        })
        .filter(|&(_, enabled_at, _)| enabled_at < end)
        .collect();
    unknown.sort_unstable();
    let mut pending: Vec<Pending> = unknown
        .chunk_by(|a, b| a.0 == b.0)
        .map(|group| Pending {
            class: group[0].0.0,
            blocker: group[0].0.1,
            operations: group.iter().map(|&(_, enabled_at, id)| (enabled_at, id)).collect(),
            finger: Finger::default(),
        })
        .collect();
    anachron_sorted::by_cached_key(&mut pending, |pending| pending.operations[0]);
    pending
}

/// Groups the operations with a fixed resulting state by that state, and also lists them all as writes.
fn group_producers(
    machine: &dyn Machine,
    required: &[Required],
    by_enabled_at: &[u32],
    pending: &[Pending],
) -> (Vec<(u32, Producers)>, Writes) {
    let mut produced: Vec<(u32, u32)> = Vec::new();
    let mut writes = Writes::default();
    for &index in by_enabled_at {
        let operation @ Required { class, enabled_at, .. } = required[index as usize];
        if let Some(state) = operation.resulting_state() {
            produced.push((state, enabled_at));
            writes.required.push((enabled_at, class));
        }
    }
    produced.sort_by_key(|&(state, _)| state);
    let mut by_state: Vec<(u32, Producers)> = produced
        .chunk_by(|a, b| a.0 == b.0)
        .map(|group| {
            let enabled_at = group.iter().map(|&(_, enabled_at)| enabled_at).collect();
            (group[0].0, Producers { enabled_at, ..Producers::default() })
        })
        .collect();
    for (index, group) in pending.iter().enumerate() {
        let Some(state) = machine.resulting_state(group.class) else { continue };
        writes.pending.push(to_u32(index));
        match by_state.binary_search_by_key(&state, |(state, _)| *state) {
            Ok(position) => by_state[position].1.pending.push(to_u32(index)),
            Err(position) => {
                let producers = Producers { pending: vec![to_u32(index)], ..Producers::default() };
                by_state.insert(position, (state, producers));
            }
        }
    }
    (by_state, writes)
}
