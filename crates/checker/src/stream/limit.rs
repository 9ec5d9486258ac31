//! Keeps an [`OnlineChecker`] within its memory limit.
//!
//! ```text
//! Retained state     Response
//! over 5/8           `is_nearly_full` tells the caller to stop adding keys
//! over 3/4           every object is checked at once, and then the largest keys are abandoned
//! ```
//!
//! The rest of the limit is left for searches. Measuring the state takes linear time, so it is repeated only when
//! new operations may have added a fixed fraction of the limit.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use anachron_vocabulary::{Key, Value};

use super::frontier::Frontier;
use super::object::ObjectChecker;
use super::{Event, Finding, ObjectId, OnlineChecker, UndecidedReason, size};
use crate::memory::bytes;
use crate::{Budget, Limit};

/// The most that an operation adds to an object, apart from its own size.
pub(super) const OPERATION_OVERHEAD: usize = 512;
/// The most that a new object takes.
pub(super) const OBJECT_OVERHEAD: usize = 1536;

impl OnlineChecker {
    /// Returns the memory used by the objects and their queued events, in bytes.
    pub fn bytes(&self) -> usize {
        self.objects.iter().map(object_bytes).sum::<usize>()
            + bytes(&self.events)
            + size::tree::<(u64, Value)>(self.open_elements.len())
            + size::tree::<(Key, i64)>(self.discarded_at.len())
    }

    /// Returns a recent result of [`bytes`](Self::bytes) in constant time.
    pub fn measured_bytes(&self) -> usize {
        self.measured
    }

    /// Returns whether more keys would soon displace the ones that are being checked.
    pub fn is_nearly_full(&self) -> bool {
        self.measured > self.memory_limit / 8 * 5
    }

    /// Returns the memory that the retained state leaves for a search.
    pub(super) fn free_bytes(&self) -> usize {
        self.memory_limit.saturating_sub(self.measured.saturating_add(self.unmeasured))
    }

    pub(super) fn measure(&mut self) {
        (self.measured, self.unmeasured) = (self.bytes(), 0);
    }

    /// Measures the state if that is due, and reduces it if it is too large.
    pub(super) fn enforce_limit(&mut self, budget: &mut Budget<'_>, findings: &mut Vec<Finding>) {
        if self.unmeasured <= self.memory_limit / 16 {
            return;
        }
        self.objects.values_mut().for_each(ObjectChecker::shrink);
        self.measure();
        let allowed = self.memory_limit / 4 * 3;
        if self.measured > allowed {
            self.check_objects(true, budget, findings);
            self.measure();
        }
        if self.measured > allowed {
            self.abandon_largest(self.measured - allowed, findings);
            self.measure();
        }
    }

    /// Abandons as few keys as possible to free `excess` bytes.
    fn abandon_largest(&mut self, mut excess: usize, findings: &mut Vec<Finding>) {
        let mut sizes: Vec<(Key, usize)> = Vec::new();
        for (id, object) in &self.objects {
            // The abandoned elements of a set can still be replaced by a single object.
            if object.is_abandoned() && id.1.is_none() {
                continue;
            }
            match sizes.last_mut() {
                Some((key, total)) if *key == id.0 => *total += object_bytes((id, object)),
                _ => sizes.push((id.0, object_bytes((id, object)))),
            }
        }
        anachron_sorted::by_key(&mut sizes, |&(key, total)| (total, key));
        while excess > 0
            && let Some((key, total)) = sizes.pop()
        {
            match self.objects.get_mut(&(key, None)) {
                Some(object) => object.abandon(),
                None => _ = self.merge_elements(key, Frontier::abandoned(BTreeMap::new())),
            }
            excess = excess.saturating_sub(total - ENTRY_BYTES);
            findings.push(Finding::Undecided(key, UndecidedReason::Spent(Limit::Memory)));
        }
        self.events.retain(|&Reverse(Event { key, .. })| self.objects[&(key, None)].uses_zones());
        self.events.shrink_to_fit();
    }
}

/// The memory of an entry in the map of objects, whose nodes are half full.
const ENTRY_BYTES: usize = 2 * size_of::<(ObjectId, ObjectChecker)>();

fn object_bytes(((_, element), object): (&ObjectId, &ObjectChecker)) -> usize {
    ENTRY_BYTES + element.as_ref().map_or(0, size::value) + object.bytes()
}
