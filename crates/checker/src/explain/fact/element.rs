//! Facts about the elements of a collection. They are checked in `explain/elements.rs`.

use anachron_vocabulary::{OperationId, Value};

/// A fact about the elements of a collection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ElementFact {
    /// Only these operations can have inserted the element.
    Inserts {
        /// The element.
        element: Value,
        /// The insertions, whose outcome is ok or unknown.
        inserts: Vec<OperationId>,
        /// If set, insertions that started after this operation returned are excluded.
        until: Option<OperationId>,
    },
    /// Conclusion: the element was removed, or appears in a read, more often than it was inserted.
    TooOften {
        /// The element.
        element: Value,
        /// The operations that removed the element, or the single operation that observed it.
        takers: Vec<OperationId>,
        /// The number of times that it was removed or observed.
        times: usize,
        /// The number of times that it can have been inserted.
        inserts: usize,
    },
    /// These operations removed the element as often as it can have been inserted, so no operation with an
    /// unknown outcome removed it.
    AllTaken {
        /// The element.
        element: Value,
        /// All operations that can have inserted it.
        inserts: Vec<OperationId>,
        /// The operations that removed it.
        takers: Vec<OperationId>,
    },
    /// Apart from `since` and `at`, every operation that can have removed (or inserted) the element returned
    /// before `since` started, or started after `at` returned. After an [`ElementFact::AllTaken`] for the
    /// element, removals of unknown outcome are ignored.
    NoneBetween {
        /// The element.
        element: Value,
        /// Whether the fact is about removals rather than insertions.
        removes: bool,
        /// The operation after which the element is known to be present (or absent).
        since: OperationId,
        /// The operation that observed the opposite.
        at: OperationId,
    },
    /// Conclusion: the element must be present (or absent) when `at` takes effect, but `at` observed the
    /// opposite.
    MustBeInside {
        /// The element.
        element: Value,
        /// Whether the element must be present.
        inside: bool,
        /// The operation after which the element is known to be present (or absent).
        since: OperationId,
        /// The operation that observed the opposite.
        at: OperationId,
    },
    /// Conclusion: an element was removed while another, which had to be removed first, was still present.
    Overtook {
        /// The element that was removed.
        taken: Value,
        /// The element that was still present.
        inside: Value,
        /// The insertion of the element that was still present.
        insert: OperationId,
        /// The removal.
        at: OperationId,
    },
    /// Conclusion: an add returned false, although a multiset accepts every element.
    Refused(OperationId),
    /// Conclusion: the read started after the append returned, but does not contain its element.
    Lacks {
        /// The append.
        append: OperationId,
        /// The read.
        read: OperationId,
    },
    /// Conclusion: of two reads of a list, neither result is a prefix of the other, or `second` started after
    /// `first` returned and its result is shorter. This is the list counterpart of
    /// [`Fact::NotBeginning`](super::Fact::NotBeginning).
    Disagree {
        /// The first read.
        first: OperationId,
        /// The second read.
        second: OperationId,
    },
    /// Conclusion: the read has the second element before the first, although each was appended once and
    /// `first` returned before `second` started.
    WrongOrder {
        /// The read.
        read: OperationId,
        /// The append of the first element.
        first: OperationId,
        /// The append of the second element.
        second: OperationId,
    },
}

impl ElementFact {
    /// Returns the operations that the fact refers to.
    pub(crate) fn operations(&self) -> Vec<OperationId> {
        match self {
            Self::Inserts { inserts, until, .. } => inserts.iter().copied().chain(*until).collect(),
            Self::TooOften { takers: observers, .. } => observers.clone(),
            Self::AllTaken { inserts, takers: removals, .. } => {
                inserts.iter().chain(removals).copied().collect()
            }
            Self::Refused(add) => vec![*add],
            Self::NoneBetween { since, at, .. } | Self::MustBeInside { since, at, .. } => vec![*since, *at],
            Self::Overtook { insert, at, .. } => vec![*insert, *at],
            Self::Lacks { append, read } => vec![*append, *read],
            Self::Disagree { first, second } => vec![*first, *second],
            Self::WrongOrder { read, first, second } => vec![*read, *first, *second],
        }
    }
}
