//! Estimates how likely it is that a counter with many different amounts went through a configuration.
//!
//! ```text
//! counter at 10, read → 47, increments of -60 to 80 in flight     +37 alone is likelier than +80 -60 +17
//! ```
//!
//! With ten such increments in flight, some subset explains almost any read, and a wrong choice fails only several reads
//! later. A real system applies few increments between two reads, applies each one somewhere within its interval, and
//! applies one that timed out soon after its call or never. The weights express these odds on a logarithmic scale, and were
//! tuned on simulated accounts. A search that they cut short is marked as inexact, so they never affect a verdict.

use super::{Counter, Node};
use crate::search::beam::PENDING_COST;

/// The number of times that the beam's width is doubled, in the first search and in the last.
pub(super) const MIN_SCALE: u32 = 2;
pub(super) const MAX_SCALE: u32 = 8;
/// The effort at which a search gives up on an obstacle.
pub(super) const MAX_EFFORT: u32 = 2;
/// The most increments in one move at the lowest effort.
const MIN_MOVE_SIZE: usize = 5;
/// The number of levels after its call for which a pending increment may be used at the lowest effort.
const MIN_DELAY: u64 = 64;

/// The weight of an observation that is not explained yet, and of each further one that needs the same count.
const OPEN_OBSERVATION: i64 = 80;
const REPEATED_OBSERVATION: i64 = 20;
/// The weight of a blind increment that is not used yet. It can explain a later observation.
const OPEN_INCREMENT: i64 = -40;
/// The weight that an open operation gains between its call and its return.
const LATENESS: i64 = 60;
/// The weight of using a pending increment.
const PENDING_INCREMENT: u64 = 60;

pub(super) fn max_move_size(effort: u32) -> usize {
    MIN_MOVE_SIZE + effort as usize
}

impl Counter<'_> {
    /// Returns whether the latest enabled increment of a pending class was called too long before `level`.
    pub(super) fn is_overdue(&self, class: usize, level: u32, effort: u32) -> bool {
        let class = &self.instance.pending[class];
        let (enabled_at, _) = class.operations[class.enabled_count(level) as usize - 1];
        u64::from(level - enabled_at) > MIN_DELAY << effort.min(u32::BITS)
    }

    /// Returns a score that is lower for likelier configurations of the same level.
    pub(super) fn surprise(&self, node: &Node<i64>) -> i64 {
        // With many amounts, a pending increment is usually the last of its class.
        let mut surprise = (node.cost * PENDING_INCREMENT / (2 * PENDING_COST)).cast_signed();
        for (position, &index) in node.open.iter().enumerate() {
            surprise += self.weight(index, &node.open[..position]) + self.lateness(index, node.level());
        }
        surprise
    }

    /// Returns the weight of an open operation, given the open ones that return `earlier`.
    fn weight(&self, index: u32, earlier: &[u32]) -> i64 {
        let needed = self.effects[index as usize].before;
        if needed.is_none() {
            OPEN_INCREMENT
        } else if earlier.iter().any(|&other| self.effects[other as usize].before == needed) {
            REPEATED_OBSERVATION
        } else {
            OPEN_OBSERVATION
        }
    }

    /// Returns a weight that is negative in the first half of an operation's interval, and positive in the second.
    fn lateness(&self, index: u32, level: u32) -> i64 {
        let enabled_at = self.instance.required[index as usize].enabled_at;
        let elapsed = i64::from(level - enabled_at);
        let duration = i64::from(index - enabled_at) + 1;
        LATENESS * (2 * elapsed + 1) / (2 * duration) - LATENESS / 2
    }
}
