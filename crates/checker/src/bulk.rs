//! Checks registers and queues with unique values incrementally, storing a few numbers per value.
//!
//! ```
//! use anachron_checker::Model;
//! use anachron_checker::bulk::{BulkChecker, BulkVerdict};
//! use anachron_history::{CompactEffect, CompactOperation};
//!
//! let mut register = BulkChecker::new(Model::Register, 0, 1 << 20).expect("a supported model");
//! register.add(&[
//!     CompactOperation { key: 0, effect: CompactEffect::Write(5), call: 10, returned: Some(20) },
//!     CompactOperation { key: 0, effect: CompactEffect::Read(0), call: 30, returned: Some(40) },
//! ]);
//! // 5 was written before the read of 0 was called.
//! assert_eq!(register.finish(), BulkVerdict::Clash { object: 0, values: vec![0, 5] });
//! ```
//!
//! Ten million operations take gigabytes as a [`History`](anachron_history::History), but a verdict needs
//! only a *summary*: a few timestamps per value. Registers and queues each have their own kind of summary.
//! Two types build and check a summary:
//!
//! - [`BulkChecker`] takes the operations of a large file in any order and checks them once, at the end.
//! - [`Prefilter`] takes the text of a stream, checks it periodically and discards values that no longer
//!   matter.
//!
//! Neither produces a certificate. A violation involves one or two values, and [`check`](crate::check()) can
//! confirm it from the operations on those values alone. A history that a summary cannot decide needs a full
//! check.

mod prefilter;
mod queues;
mod registers;
mod table;
#[cfg(test)]
mod tests;

use anachron_history::CompactOperation;

use crate::Model;
use crate::stream::END;
use queues::Queues;
use registers::Registers;

pub use prefilter::{Checkpoint, Lines, Prefilter, Progress};

/// A checker for a history that is too large to hold in memory.
#[derive(Debug)]
pub struct BulkChecker {
    /// `None` after an unsupported operation, or when the memory limit has been reached.
    summary: Option<Summary<()>>,
}

/// The verdict on a large history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BulkVerdict {
    /// Every object is linearizable.
    Linearizable,
    /// A violation: the operations on these values of one object have no linearization, regardless of all
    /// other operations.
    Clash {
        /// The object.
        object: u32,
        /// The values, in ascending order.
        values: Vec<u64>,
    },
    /// Inconclusive: the history needs a full check.
    Unsaid,
}

impl BulkVerdict {
    fn violation(object: u32, mut values: Vec<u64>) -> Self {
        values.sort_unstable();
        Self::Clash { object, values }
    }
}

impl BulkChecker {
    /// Creates a checker that uses at most `memory` bytes. Returns `None` unless `model` is a register, a
    /// key-value store or a queue.
    ///
    /// `initial` is the initial value of each register.
    pub fn new(model: Model, initial: u64, memory: usize) -> Option<Self> {
        Summary::new(model, initial, memory).map(|summary| Self { summary: Some(summary) })
    }

    /// Adds operations. Returns `false` once the history is known to need a full check.
    pub fn add(&mut self, operations: &[CompactOperation]) -> bool {
        self.summary.take_if(|summary| !operations.iter().all(|operation| summary.add((), operation)));
        self.summary.is_some()
    }

    /// Counts `bytes` that the caller has allocated against the memory limit.
    pub fn charge(&mut self, bytes: usize) {
        self.summary.take_if(|summary| match summary {
            Summary::Registers(registers) => !registers.clusters.memory.charge(bytes),
            Summary::Queues(queues) => !queues.elements.memory.charge(bytes),
        });
    }

    /// Returns the verdict on all operations that were added.
    pub fn finish(self) -> BulkVerdict {
        let Some(mut summary) = self.summary else { return BulkVerdict::Unsaid };
        match &mut summary {
            Summary::Registers(registers) => registers.clusters.free_index(),
            Summary::Queues(queues) => queues.elements.free_index(),
        }
        summary.check(END)
    }
}

/// The state of the incremental check of all objects.
///
/// `L` identifies an input line. It is `()` if lines need not be recovered. `L::default()` represents no line.
#[derive(Debug)]
enum Summary<L> {
    Registers(Registers<L>),
    Queues(Queues<L>),
}

impl<L: Copy + Default + Ord> Summary<L> {
    fn new(model: Model, initial: u64, memory: usize) -> Option<Self> {
        match model {
            Model::Register | Model::CasRegister | Model::KeyValue => {
                Some(Self::Registers(Registers::new(initial, memory)))
            }
            Model::Queue => Some(Self::Queues(Queues::new(memory))),
            _ => None,
        }
    }

    /// Adds an operation. Returns `false` if it is unsupported or there is no memory for it; the summary is
    /// then unusable.
    #[inline]
    fn add(&mut self, line: L, operation: &CompactOperation) -> bool {
        match self {
            Self::Registers(registers) => registers.add(line, operation),
            Self::Queues(queues) => queues.add(line, operation),
        }
    }

    /// Checks the operations added so far, given that all later ones are called at or after `watermark`.
    fn check(&self, watermark: i64) -> BulkVerdict {
        match self {
            Self::Registers(registers) => registers.check(watermark),
            Self::Queues(queues) => queues.check(watermark),
        }
    }

    /// Discards the values that no later operation can legally observe, and returns whether there were any.
    ///
    /// [`check`](Self::check) must have passed with the same watermark.
    fn discard(&mut self, watermark: i64) -> bool {
        match self {
            Self::Registers(registers) => registers.discard(watermark),
            Self::Queues(queues) => queues.discard(watermark),
        }
    }

    /// Returns, in ascending order, the lines from which this summary can be rebuilt.
    fn lines(&self) -> Vec<L> {
        let mut lines: Vec<L> = match self {
            Self::Registers(registers) => registers.lines().collect(),
            Self::Queues(queues) => queues.lines().collect(),
        };
        lines.retain(|&line| line != L::default());
        lines.sort_unstable();
        lines.dedup();
        lines
    }
}
