//! One object of a stream, and the choice of algorithm for it.

use anachron_vocabulary::{Key, Outcome};

use super::clusters::{Contradiction, UniqueRegister};
use super::discarded::DiscardedClusters;
use super::elements::{self, CheckResult, Elements};
use super::frontier::Frontier;
use super::{END, Finding, StreamOperation, UndecidedReason, Violation};
use crate::{Budget, CheckOptions, Model, Specification};

/// The checker for one object of a stream.
#[derive(Clone, Debug)]
pub(super) enum ObjectChecker {
    /// A register, as long as its values are unique.
    Clusters(UniqueRegister),
    /// A queue, a stack or a priority queue, as long as its elements are unique. Also used for transactions.
    Elements(Elements),
    /// Any other object, checked by search. Also represents an object that has been abandoned.
    Frontier(Frontier),
}

impl ObjectChecker {
    /// Creates the checker of an object in its initial state. For a set element that may have been discarded
    /// earlier, `since` is the time from which that state is known.
    pub(super) fn new(options: &CheckOptions, since: Option<i64>) -> Self {
        match options.model {
            Model::Register | Model::CasRegister | Model::KeyValue => {
                Self::Clusters(UniqueRegister::new(options.initial.clone()))
            }
            model if elements::supports(model) => Self::Elements(Elements::default()),
            _ => Self::Frontier(Frontier::starting_at(options.object().initial(), since)),
        }
    }

    /// Returns whether the object uses the zone test, which needs every call and end delivered in time order.
    pub(super) fn uses_zones(&self) -> bool {
        matches!(self, Self::Clusters(_))
    }

    /// Adds an operation whose outcome is not known yet.
    pub(super) fn open(&mut self, op: StreamOperation) {
        match self {
            Self::Clusters(clusters) => clusters.open(op),
            Self::Elements(elements) => elements.open(op),
            Self::Frontier(frontier) => frontier.open(op),
        }
    }

    pub(super) fn get_open(&self, id: u64) -> &StreamOperation {
        match self {
            Self::Clusters(clusters) => clusters.get_open(id),
            Self::Elements(elements) => elements.get_open(id),
            Self::Frontier(frontier) => frontier.get_open(id),
        }
    }

    pub(super) fn close(&mut self, id: u64, end: i64, outcome: Outcome) {
        match self {
            Self::Clusters(clusters) => clusters.close(id, end, outcome),
            Self::Elements(elements) => elements.close(id, end, outcome),
            Self::Frontier(frontier) => frontier.close(id, end, outcome),
        }
    }

    /// Adds an operation that has returned or whose outcome is unknown.
    pub(super) fn add(&mut self, op: StreamOperation, is_late: bool) {
        match self {
            Self::Clusters(clusters) => clusters.add(op, is_late),
            // Lateness is ignored: the operation can still explain any retained result.
            Self::Elements(elements) => elements.add(op),
            Self::Frontier(frontier) => frontier.add(op, is_late),
        }
    }

    /// Treats every open operation as having an unknown outcome.
    pub(super) fn mark_open_unknown(&mut self) {
        match self {
            Self::Clusters(clusters) => clusters.mark_open_unknown(),
            Self::Elements(elements) => elements.mark_open_unknown(),
            Self::Frontier(frontier) => frontier.mark_open_unknown(),
        }
    }

    /// Declares that a register's omitted earlier values were overwritten before `time`.
    pub(super) fn forget_before(&mut self, time: i64) {
        if let Self::Clusters(clusters) = self {
            clusters.forget_before(time);
        }
    }

    /// Delivers an operation's call to the zone test once the watermark has passed it. Falls back to the
    /// search if the zone test cannot handle the operation.
    pub(super) fn on_call(&mut self, id: u64) {
        let Self::Clusters(clusters) = self else { return };
        if !clusters.on_call(id) {
            let clusters = std::mem::take(clusters);
            *self = Self::Frontier(clusters.into_frontier());
        }
    }

    /// Delivers an operation's end to the zone test once the watermark has passed it. If that reveals a
    /// violation, abandons the object and returns the violation.
    pub(super) fn on_end(
        &mut self,
        key: Key,
        id: u64,
        now: i64,
        discarded: &mut DiscardedClusters,
    ) -> Option<Violation> {
        let Self::Clusters(clusters) = self else { return None };
        let (mut window, kind): Contradiction = clusters.on_end(key, id, now, discarded)?;
        anachron_sorted::by_key(&mut window, |op| (op.returned().unwrap_or(i64::MAX), op.mark));
        self.abandon();
        Some(Violation { key, at: id, window, why: kind })
    }

    /// Checks up to the last return before the watermark, unless it has to wait for a full batch or an open
    /// operation. Does nothing for the zone test, which is driven by events.
    pub(super) fn advance(
        &mut self,
        key: Key,
        options: &CheckOptions,
        watermark: i64,
        eager: bool,
        budget: &mut Budget<'_>,
    ) -> Option<Finding> {
        if let Self::Elements(elements) = self {
            match elements.advance(key, options, watermark, eager, budget) {
                CheckResult::Passed => return None,
                CheckResult::Inconclusive if watermark != END => return None,
                CheckResult::Violated(violation) => {
                    self.abandon();
                    return Some(Finding::Violation(violation));
                }
                CheckResult::LimitReached(limit) => {
                    self.abandon();
                    return Some(Finding::Undecided(key, UndecidedReason::Spent(limit)));
                }
                CheckResult::Inconclusive | CheckResult::Unsupported => {
                    *self = Self::Frontier(std::mem::take(elements).into_frontier(options));
                }
            }
        }
        let Self::Frontier(frontier) = self else { return None };
        frontier.advance(key, options, watermark, eager, budget)
    }

    /// Returns a violation before the watermark that is certain regardless of the open operations. Returns
    /// `None` for the zone test, which has already reported any such violation.
    pub(super) fn look_ahead(
        &self,
        key: Key,
        options: &CheckOptions,
        watermark: i64,
        budget: &mut Budget<'_>,
    ) -> Option<Violation> {
        match self {
            Self::Clusters(_) => None,
            Self::Elements(elements) => elements.look_ahead(key, options, watermark, budget.memory),
            Self::Frontier(frontier) => frontier.look_ahead(key, options, watermark, budget),
        }
    }

    /// Returns whether the object is idle in its initial state, and so can be discarded.
    pub(super) fn is_discardable(&self, options: &CheckOptions) -> bool {
        matches!(self, Self::Frontier(frontier) if frontier.is_idle_in(&options.object().initial()))
    }

    pub(super) fn is_abandoned(&self) -> bool {
        matches!(self, Self::Frontier(frontier) if frontier.is_abandoned())
    }

    /// Stops checking the object and frees everything except its open operations.
    pub(super) fn abandon(&mut self) {
        let open = match self {
            Self::Clusters(clusters) => std::mem::take(clusters).into_open(),
            Self::Elements(elements) => std::mem::take(elements).into_open(),
            Self::Frontier(frontier) => return frontier.abandon(),
        };
        *self = Self::Frontier(Frontier::abandoned(open));
    }

    pub(super) fn configurations(&self) -> usize {
        match self {
            Self::Clusters(_) | Self::Elements(_) => 1,
            Self::Frontier(frontier) => frontier.configurations(),
        }
    }

    /// Frees the capacity that an object without outstanding operations does not need.
    pub(super) fn shrink(&mut self) {
        match self {
            Self::Clusters(clusters) => clusters.shrink(),
            Self::Elements(elements) => elements.shrink(),
            Self::Frontier(frontier) => frontier.shrink(),
        }
    }

    /// Returns the part of [`bytes`](Self::bytes) that a search can increase.
    pub(super) fn frontier_bytes(&self) -> usize {
        if let Self::Frontier(frontier) = self { frontier.entries_bytes() } else { 0 }
    }

    /// Returns the heap memory of the object.
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Clusters(clusters) => clusters.bytes(),
            Self::Elements(elements) => elements.bytes(),
            Self::Frontier(frontier) => frontier.bytes(),
        }
    }
}
