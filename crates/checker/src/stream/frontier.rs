//! Checks one object of a stream with a windowed search.
//!
//! The *frontier* is the set of live configurations after the last checked return. [`Frontier`] stores it,
//! together with the operations that some configuration has not linearized yet. The `window` module advances
//! the frontier to a later return.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, Outcome};

use super::window::{FrontierEntry, UnknownGroup, Window, WindowVerdict};
use super::{Finding, StreamOperation, UndecidedReason, Violation, ViolationKind, is_before, size};
use crate::memory::bytes;
use crate::table::to_u32;
use crate::{Budget, CheckOptions, Limit, ObjectState};

/// The minimum number of returns in a window, unless the check is eager.
const MIN_BATCH_SIZE: usize = 256;

/// The maximum number of configurations that merging the elements of a set may produce.
const MAX_MERGED_CONFIGURATIONS: usize = 1 << 16;

/// The memory that setting up a search needs per operation, in bytes.
const SETUP_BYTES_PER_OP: usize = 200;

/// The search state of one object.
#[derive(Clone, Debug, Default)]
pub(super) struct Frontier {
    /// The configurations after the last checked return. Non-empty unless the object has been abandoned.
    entries: Vec<FrontierEntry>,
    /// Successful operations that span the watermark of the last window, and so may already be linearized.
    /// Entries refer to them by index.
    spanning: Vec<StreamOperation>,
    /// Successful operations that have not been part of a window yet.
    waiting: Vec<StreamOperation>,
    /// Operations of unknown outcome that some configuration has not used, grouped by operation.
    unknown: Vec<UnknownGroup>,
    /// The operations whose outcome has not been recorded yet, by ID.
    open: BTreeMap<u64, StreamOperation>,
    /// The ID of an operation that arrived too late to be tried at every position.
    late_id: Option<u64>,
    /// The watermark of the last window or, before the first window, the time passed to `starting_at`.
    since: Option<i64>,
    is_abandoned: bool,
    /// The memory used by `entries`, in bytes.
    entries_bytes: usize,
}

impl Frontier {
    /// Creates a frontier in `state`, which reflects every operation that returned before `since`.
    pub(super) fn starting_at(state: ObjectState, since: Option<i64>) -> Self {
        let entries = vec![FrontierEntry::new(state)];
        Self { entries, since, entries_bytes: size_of::<FrontierEntry>(), ..Self::default() }
    }

    /// Creates a frontier that is no longer checked. It still accepts the outcomes of the `open` operations.
    pub(super) fn abandoned(open: BTreeMap<u64, StreamOperation>) -> Self {
        Self { open, is_abandoned: true, ..Self::default() }
    }

    /// Returns whether `state` is the only possible state and no operation is outstanding.
    pub(super) fn is_idle_in(&self, state: &ObjectState) -> bool {
        let is_idle = self.spanning.is_empty() && self.waiting.is_empty() && self.open.is_empty();
        let is_only_state =
            matches!(&self.entries[..], [entry] if *entry == FrontierEntry::new(state.clone()));
        is_idle && is_only_state && self.unknown.is_empty() && self.late_id.is_none()
    }

    /// Merges the frontier of an independent element of the same set. The result is the product of the two
    /// sets of configurations. The set is abandoned if that product is too large or either frontier has
    /// already been abandoned.
    pub(super) fn merge(&mut self, other: Self, memory: usize) -> Result<(), Limit> {
        self.open.extend(other.open);
        let product_bytes = self.entries_bytes.saturating_mul(other.entries.len());
        let is_too_large = self.entries.len() * other.entries.len() > MAX_MERGED_CONFIGURATIONS;
        if self.is_abandoned || other.is_abandoned || is_too_large || product_bytes > memory {
            self.abandon();
            return Err(if product_bytes > memory { Limit::Memory } else { Limit::Configurations });
        }
        let offsets = (to_u32(self.spanning.len()), to_u32(self.unknown.len()));
        // `repeat_n` moves its last item, so an element with one configuration does not copy the set.
        let product = |left: FrontierEntry| {
            let copies = std::iter::repeat_n(left, other.entries.len());
            copies.zip(&other.entries).map(|(left, right)| left.combine(right, offsets))
        };
        self.entries = std::mem::take(&mut self.entries).into_iter().flat_map(product).collect();
        self.spanning.extend(other.spanning);
        self.waiting.extend(other.waiting);
        self.unknown.extend(other.unknown);
        self.late_id = self.late_id.or(other.late_id);
        self.since = self.since.max(other.since);
        self.entries_bytes = self.entries.iter().map(FrontierEntry::bytes).sum();
        Ok(())
    }

    pub(super) fn open(&mut self, op: StreamOperation) {
        let previous = self.open.insert(op.mark, op);
        assert!(previous.is_none(), "operation IDs are unique");
    }

    pub(super) fn get_open(&self, id: u64) -> &StreamOperation {
        self.open.get(&id).expect("the operation is open")
    }

    pub(super) fn close(&mut self, id: u64, end: i64, outcome: Outcome) {
        let op = self.open.remove(&id).expect("the operation is open");
        if let Some(op) = op.with_outcome(end, outcome) {
            self.add(op, false);
        }
    }

    pub(super) fn add(&mut self, op: StreamOperation, is_late: bool) {
        if self.is_abandoned {
            return;
        }
        if op.answer.is_some() {
            self.waiting.push(op);
        } else {
            if is_late && !op.operation.is_read() {
                self.late_id.get_or_insert(op.mark);
            }
            UnknownGroup::add(&mut self.unknown, &op);
        }
    }

    /// Treats every open operation as having an unknown outcome.
    pub(super) fn mark_open_unknown(&mut self) {
        for op in std::mem::take(&mut self.open).into_values() {
            self.add(op, false);
        }
    }

    pub(super) fn is_abandoned(&self) -> bool {
        self.is_abandoned
    }

    pub(super) fn abandon(&mut self) {
        *self = Self::abandoned(std::mem::take(&mut self.open));
    }

    pub(super) fn configurations(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn shrink(&mut self) {
        self.waiting.shrink_to(2 * self.waiting.len());
        if self.open.is_empty() {
            self.open = BTreeMap::new();
        }
    }

    pub(super) fn entries_bytes(&self) -> usize {
        self.entries_bytes
    }

    pub(super) fn bytes(&self) -> usize {
        let ops = self.spanning.iter().chain(&self.waiting).chain(self.open.values());
        ops.map(StreamOperation::heap_bytes).sum::<usize>()
            + bytes(&self.spanning)
            + bytes(&self.waiting)
            + size::tree::<(u64, StreamOperation)>(self.open.len())
            + bytes(&self.unknown)
            + self.unknown.iter().map(UnknownGroup::heap_bytes).sum::<usize>()
            + self.entries.first().map_or(0, |entry| size::contents(&entry.state))
            + self.entries_bytes
    }

    /// Advances the frontier to the last return before both the watermark and the earliest open call. Unless
    /// `eager` is set, waits for a full batch of returns. If there is a finding, the object is abandoned.
    pub(super) fn advance(
        &mut self,
        key: Key,
        options: &CheckOptions,
        watermark: i64,
        eager: bool,
        budget: &mut Budget<'_>,
    ) -> Option<Finding> {
        if self.is_abandoned {
            return None;
        }
        let first_open = self.open.values().map(|op| op.call).min();
        let watermark = first_open.map_or(watermark, |call| call.min(watermark));
        let ready =
            self.waiting.iter().chain(&self.spanning).filter(|op| op.returned_before(watermark)).count();
        let threshold =
            if eager { 1 } else { MIN_BATCH_SIZE.max((self.spanning.len() + self.waiting.len()) / 4) };
        if ready < threshold {
            return None;
        }
        if (ready + self.unknown.len()) * SETUP_BYTES_PER_OP > budget.memory {
            self.abandon();
            return Some(Finding::Undecided(key, UndecidedReason::Spent(Limit::Memory)));
        }
        // Operations that are called later cannot affect anything before the watermark.
        let mut window = std::mem::take(&mut self.spanning);
        window.extend(self.waiting.extract_if(.., |op| is_before(op.call, watermark)));
        let verdict =
            Window { options, from: &self.entries, operations: &window, unknown: &self.unknown, watermark }
                .search(budget);
        match verdict {
            WindowVerdict::Advanced { frontier, spanning } => {
                let mut slots: Vec<Option<StreamOperation>> = window.into_iter().map(Some).collect();
                self.spanning = spanning
                    .iter()
                    .map(|&index| slots[index].take().expect("the indices are distinct"))
                    .collect();
                self.entries = frontier;
                UnknownGroup::discard_used(&mut self.unknown, &mut self.entries);
                self.entries_bytes = self.entries.iter().map(FrontierEntry::bytes).sum();
                self.since = Some(watermark);
                None
            }
            WindowVerdict::LimitReached(limit) => {
                self.abandon();
                Some(Finding::Undecided(key, UndecidedReason::Spent(limit)))
            }
            WindowVerdict::Violation(culprit) => {
                let violation = self.violation(key, &window, &[], culprit);
                let finding = match self.late_id {
                    Some(id) => Finding::Undecided(key, UndecidedReason::ToldLate(id)),
                    None => Finding::Violation(violation),
                };
                self.abandon();
                Some(finding)
            }
        }
    }

    /// Returns a violation before the watermark that is certain regardless of the open operations.
    pub(super) fn look_ahead(
        &self,
        key: Key,
        options: &CheckOptions,
        watermark: i64,
        budget: &mut Budget<'_>,
    ) -> Option<Violation> {
        let setup_bytes = (self.waiting.len() + self.unknown.len()) * SETUP_BYTES_PER_OP;
        if self.is_abandoned || self.late_id.is_some() || setup_bytes > budget.memory {
            return None;
        }
        let called = |op: &&StreamOperation| is_before(op.call, watermark);
        if !self.spanning.iter().chain(&self.waiting).any(|op| op.returned_before(watermark)) {
            return None;
        }
        let window: Vec<StreamOperation> =
            self.spanning.iter().chain(self.waiting.iter().filter(called)).cloned().collect();
        let open: Vec<StreamOperation> = self.open.values().filter(called).cloned().collect();
        let mut unknown = self.unknown.clone();
        for op in &open {
            UnknownGroup::add(&mut unknown, op);
        }
        let verdict =
            Window { options, from: &self.entries, operations: &window, unknown: &unknown, watermark }
                .search(budget);
        match verdict {
            WindowVerdict::Violation(culprit) => Some(self.violation(key, &window, &open, culprit)),
            WindowVerdict::Advanced { .. } | WindowVerdict::LimitReached(_) => None,
        }
    }

    /// Builds the violation in which no configuration survives the return of `window[culprit]`.
    fn violation(
        &self,
        key: Key,
        window: &[StreamOperation],
        open: &[StreamOperation],
        culprit: usize,
    ) -> Violation {
        let end = |op: &StreamOperation| op.returned().unwrap_or(i64::MAX);
        let culprit_return = end(&window[culprit]);
        let mut operations: Vec<StreamOperation> =
            window.iter().filter(|op| op.call <= culprit_return).cloned().collect();
        anachron_sorted::by_key(&mut operations, |op| (end(op), op.mark));
        operations.extend(
            self.unknown.iter().flat_map(UnknownGroup::operations).filter(|op| op.call <= culprit_return),
        );
        operations.extend(open.iter().filter(|op| op.call <= culprit_return).cloned());
        let kind = self.since.map_or(ViolationKind::Alone, |since| {
            let mut from: Vec<ObjectState> = self.entries.iter().map(|entry| entry.state.clone()).collect();
            anachron_sorted::by(&mut from, Ord::cmp);
            from.dedup();
            ViolationKind::NoOrder { from, since }
        });
        Violation { key, at: window[culprit].mark, window: operations, why: kind }
    }
}
