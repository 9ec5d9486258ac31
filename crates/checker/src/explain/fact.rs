//! Defines the facts that an explanation consists of.
//!
//! ```text
//! FinishedBefore { earlier: op1, later: op2 }     holds if op1 returned before op2 was called
//! ```
//!
//! A detector's argument is discarded if [`Fact::holds`] rejects any of its facts. The text is generated from
//! the facts (see `sentences`), never the reverse.
//!
//! Together, the facts of an explanation imply that no linearization exists. The tests confirm this with an
//! independent inference procedure. The exception is `AnomalyKind::NoOrder`, whose explanation only reports
//! the result of a search, the verifier or the checker.

mod count;
mod element;
mod point;
mod succession;

use std::sync::Arc;

use anachron_vocabulary::{OperationId, Value};

pub use count::{CountFact, Quantity};
pub use element::ElementFact;
pub use point::Point;
pub use succession::{SuccessionFact, Transition};

use crate::CounterexampleOperation;
use crate::transactions::{Dependency, Misread};

/// What an operation implies about the object's state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Observation {
    /// The state was this value.
    Is(Value),
    /// The state was not this value, for example because a compare-and-set from it returned false.
    IsNot(Value),
}

/// The reason that a writer cannot be the source of a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exclusion {
    /// The writer started after the read returned.
    BeganAfter,
    /// The value was overwritten: the given operation lies between the writer and the read in real time, and
    /// implies that the object had another value.
    Replaced(OperationId),
}

/// A statement that is true of the history or follows from earlier facts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Fact {
    /// The operation belongs to the object and did not fail. As text, this fact describes the operation.
    Did(OperationId),
    /// These operations all succeeded and are of the same kind.
    AllDid(Vec<OperationId>),
    /// `holder` acquired a lock, and no release for its owner had started when `taker` also acquired it.
    StillHeld {
        /// The first grant.
        holder: OperationId,
        /// The second grant, to a different owner.
        taker: OperationId,
    },
    /// `earlier` returned strictly before `later` was called.
    FinishedBefore {
        /// The operation that comes first.
        earlier: OperationId,
        /// The operation that comes second.
        later: OperationId,
    },
    /// A sequence of observations: each operation implies the given state, and returned before the next
    /// started.
    InTurn(Vec<(OperationId, Observation)>),
    /// The complete list of a value's possible writers.
    OnlyMakers {
        /// The value.
        value: Value,
        /// Whether the value is the initial value.
        starts: bool,
        /// The possible writers, whose outcome is ok or unknown.
        makers: Vec<OperationId>,
        /// If set, writers that started after this operation returned are excluded.
        until: Option<OperationId>,
    },
    /// No operation can write `value` between `from` and `until`. Every possible writer returned before `from` started,
    /// started after `until` returned, or is a compare-and-set that cannot find its expected value in between.
    NoMakerBetween {
        /// The value.
        value: Value,
        /// The operation that observed or wrote another value.
        from: OperationId,
        /// The operation that observed the value.
        until: OperationId,
    },
    /// These operations tried to write the value, but failed or returned false.
    Refused {
        /// The value.
        value: Value,
        /// The operations.
        attempts: Vec<OperationId>,
    },
    /// These values are unreachable: none is the initial value, and each can be written only by a
    /// compare-and-set that expects a value from the same list.
    NeverMade {
        /// The values.
        values: Vec<Value>,
        /// All possible writers of the values, which are all compare-and-sets.
        makers: Vec<OperationId>,
    },
    /// Conclusion: `at` failed spuriously. Its result implies that the object did not have a certain value,
    /// but the object had that value at `since` and no operation can have changed it in between.
    MustBeThere {
        /// The rejected compare-and-set, claim or resignation.
        at: OperationId,
        /// The point at which the value was written or observed.
        since: Point,
    },
    /// Conclusion: the operation observed `value`, which the object cannot have had.
    CannotSee {
        /// The operation.
        at: OperationId,
        /// The observed value.
        value: Value,
        /// If set, the object must still have the value that this operation wrote or observed, because no
        /// other operation can have changed it in between.
        still: Option<OperationId>,
    },
    /// Conclusion: the object would have to change from `value` to another value and back, but no write can
    /// have restored `value`.
    BackAndForth {
        /// The value at both ends.
        value: Value,
        /// The intermediate value, if known.
        middle: Option<Value>,
        /// True if the value was set only once. False if the argument is instead that none of its writers can
        /// lie between the intermediate and the last observation (see [`Fact::NoMakerBetween`]).
        once: bool,
    },
    /// Conclusion: two values were each set only once, and each would have to precede the other.
    TwoWays {
        /// The first value.
        first: Value,
        /// The second value.
        second: Value,
    },
    /// Conclusion: more conditional updates replaced a value than the number of times that it can have been
    /// set.
    TooManyWinners {
        /// The value.
        value: Value,
        /// The successful conditional updates, which are compare-and-sets or resignations.
        winners: Vec<OperationId>,
    },
    /// Every operation that can overwrite the string returned before `append` started, or started after
    /// `read` returned.
    NothingReplaced {
        /// The append.
        append: OperationId,
        /// The read.
        read: OperationId,
    },
    /// Conclusion: the read must contain the appended suffix, but does not.
    LacksPiece {
        /// The append.
        append: OperationId,
        /// The read.
        read: OperationId,
    },
    /// No operation overwrites the string, so it is append-only.
    OnlyGrows,
    /// Conclusion: of two reads of an append-only string, the first is not a prefix of the second. Unless the
    /// first returned before the second started, the second is not a prefix of the first either.
    NotBeginning {
        /// The first read.
        first: OperationId,
        /// The second read.
        second: OperationId,
    },
    /// No written or initial string, followed by any sequence of appends, produces the result of the read.
    NoCut {
        /// The read.
        read: OperationId,
    },
    /// There is exactly one way to split the result of the read into a base string and appended suffixes.
    OneCut {
        /// The read.
        read: OperationId,
        /// The written or initial string, followed by the appended suffixes.
        pieces: Vec<String>,
    },
    /// Conclusion: a suffix occurs in the result more often than it was appended before the read returned.
    TooManyPieces {
        /// The read.
        read: OperationId,
        /// The suffix.
        piece: String,
        /// The number of times that it occurs as an appended suffix.
        times: usize,
        /// The appends of the suffix, except those that started after the read returned.
        appends: Vec<OperationId>,
    },
    /// The read observed the value from `source`, because every other writer is excluded.
    Source {
        /// The read, or the successful compare-and-set or resignation.
        read: OperationId,
        /// The writer of the value, or the initial state.
        source: Point,
        /// The other possible sources, each with the reason for excluding it.
        excluded: Vec<(Point, Exclusion)>,
    },
    /// A write that precedes a read also precedes the read's source, because no write comes between a source
    /// and its read.
    BeforeSource {
        /// A path of ordering constraints from the write to the read.
        path: Vec<Point>,
        /// The source of the read.
        source: Point,
    },
    /// A write that follows a read's source also follows the read, because no write comes between a source
    /// and its read.
    AfterRead {
        /// A path of ordering constraints from the source to the write.
        path: Vec<Point>,
        /// The read.
        read: OperationId,
    },
    /// A fact about the possible orders of two operations.
    Succession(SuccessionFact),
    /// A fact about one register of a multi-register object, ignoring the others.
    Of {
        /// The register.
        register: Arc<str>,
        /// The fact about that register.
        fact: Box<Self>,
    },
    /// One transaction precedes another.
    Depends(Dependency),
    /// A transaction read a value that no serial order can produce.
    Misread(Misread),
    /// A fact about the elements of a collection.
    Element(ElementFact),
    /// A step of a counting argument.
    Count(CountFact),
    /// The verifier accepts this counterexample, so the entire history is not linearizable. The `omitted` module checks it.
    Verified(crate::Counterexample),
    /// Conclusion: the release specifies a fencing token that cannot have been granted before the release
    /// returned.
    NeverGranted(OperationId),
    /// Conclusion: the fencing tokens of two operations do not increase.
    TokensFall {
        /// The operation with the greater or equal token.
        first: OperationId,
        /// The other operation.
        second: OperationId,
    },
    /// Conclusion: the points form a cycle, in which each must precede the next and the last must precede the
    /// first.
    Ring(Vec<Point>),
    /// A valid partial linearization of the counterexample.
    LongestOrder {
        /// The operations, in order.
        order: Vec<CounterexampleOperation>,
        /// The number of operations that a complete linearization must include.
        required: usize,
        /// The elements that reads are restricted to. Empty means no restriction.
        only: Vec<Value>,
    },
    /// Real-time order allows `next` to follow a partial linearization, but the model rejects it.
    Blocked {
        /// The partial linearization.
        order: Vec<CounterexampleOperation>,
        /// The operation.
        next: OperationId,
        /// As in [`Fact::LongestOrder`].
        only: Vec<Value>,
    },
    /// These operations succeeded, but the argument does not depend on that. Each may take effect at any time
    /// after its call, or never.
    NotNeeded(Vec<OperationId>),
    /// These operations are treated as unconditional writes, ignoring the values that they observed.
    TakenForWrites(Vec<OperationId>),
    /// Conclusion: a search found no linearization of the counterexample.
    Tried {
        /// The operations of the counterexample.
        core: Vec<CounterexampleOperation>,
        /// The number of configurations visited.
        configurations: usize,
        /// Whether the search was exhaustive.
        all: bool,
        /// As in [`Fact::LongestOrder`].
        only: Vec<Value>,
    },
}

impl Fact {
    /// Returns the operations that the fact refers to.
    pub fn operations(&self) -> Vec<OperationId> {
        match self {
            Self::Did(id)
            | Self::NeverGranted(id)
            | Self::NoCut { read: id }
            | Self::OneCut { read: id, .. } => vec![*id],
            Self::FinishedBefore { earlier: a, later: b }
            | Self::StillHeld { holder: a, taker: b }
            | Self::NoMakerBetween { from: a, until: b, .. }
            | Self::NothingReplaced { append: a, read: b }
            | Self::LacksPiece { append: a, read: b }
            | Self::TokensFall { first: a, second: b }
            | Self::NotBeginning { first: a, second: b } => vec![*a, *b],
            Self::Of { fact, .. } => fact.operations(),
            Self::Count(fact) => fact.operations(),
            Self::Depends(dependency) => dependency.operations(),
            Self::Misread(misread) => misread.operations(),
            Self::Element(fact) => fact.operations(),
            Self::Verified(counterexample) => counterexample.operations.iter().map(|op| op.id).collect(),
            Self::BackAndForth { .. } | Self::TwoWays { .. } | Self::OnlyGrows => Vec::new(),
            Self::Succession(fact) => fact.operations(),
            Self::InTurn(observations) => observations.iter().map(|(id, _)| *id).collect(),
            Self::OnlyMakers { makers: writers, until, .. } => {
                writers.iter().copied().chain(*until).collect()
            }
            Self::Refused { attempts, .. } => attempts.clone(),
            Self::NeverMade { makers: writers, .. } => writers.clone(),
            Self::MustBeThere { at, since } => std::iter::once(*at).chain(*since).collect(),
            Self::CannotSee { at, still, .. } => std::iter::once(*at).chain(*still).collect(),
            Self::TooManyWinners { winners, .. } => winners.clone(),
            Self::AllDid(ids) | Self::NotNeeded(ids) | Self::TakenForWrites(ids) => ids.clone(),
            Self::TooManyPieces { read, appends, .. } => {
                std::iter::once(*read).chain(appends.iter().copied()).collect()
            }
            Self::Source { read, source, excluded } => {
                let others = excluded.iter().flat_map(|(point, reason)| {
                    let overwriter = match reason {
                        Exclusion::Replaced(overwriter) => Some(*overwriter),
                        Exclusion::BeganAfter => None,
                    };
                    point.iter().copied().chain(overwriter)
                });
                std::iter::once(*read).chain(*source).chain(others).collect()
            }
            Self::BeforeSource { path, source } => path.iter().copied().flatten().chain(*source).collect(),
            Self::AfterRead { path, read } => path.iter().copied().flatten().chain(Some(*read)).collect(),
            Self::Ring(points) => points.iter().copied().flatten().collect(),
            Self::LongestOrder { order, .. } => order.iter().map(|op| op.id).collect(),
            Self::Blocked { order, next, .. } => order.iter().map(|op| op.id).chain(Some(*next)).collect(),
            Self::Tried { core: counterexample, .. } => counterexample.iter().map(|op| op.id).collect(),
        }
    }
}
