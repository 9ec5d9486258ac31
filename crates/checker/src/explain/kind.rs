//! Anomaly kinds, with their names, titles and documentation pages.
//!
//! ```
//! use anachron_checker::explain::AnomalyKind;
//!
//! assert_eq!(AnomalyKind::from_name("stale-read"), Some(AnomalyKind::StaleRead));
//! ```
//!
//! The names are stable because file formats and flags use them: `"kind": "stale-read"` in scenario files,
//! `--expect not-linearizable:stale-read` and `anachron explain stale-read`.

use std::fmt;

/// The kind of anomaly that a violation exhibits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum AnomalyKind {
    /// A garbage read: a read returned a value that was never written. This is not SQL's phantom read.
    Phantom,
    /// A future read: a read returned a value before its write started.
    FromTheFuture,
    /// A read returned a value that had already been overwritten.
    StaleRead,
    /// An overwritten value reappeared without being written again.
    FlipFlop,
    /// Conflicting updates: two conditional updates succeeded where only one could.
    DoubleWinner,
    /// A spurious failure: a conditional update failed although its condition held.
    FalseRefusal,
    /// A mutual exclusion violation: a lock was acquired while it was already held.
    TwoHolders,
    /// More permits were held than the semaphore has.
    TooManyHolders,
    /// A candidate became leader while another was still leader.
    TwoLeaders,
    /// An unmatched release: a lock was released more often than it was acquired.
    ReleaseWithoutHold,
    /// An acknowledged append is missing from a later read.
    LostAppend,
    /// An incompatible order: two reads disagree on the order of appends.
    AppendFork,
    /// A value that was appended once appears twice.
    DuplicateAppend,
    /// A duplicate delivery: an element was removed more often than it was inserted.
    DeliveredTwice,
    /// A collection returned its elements in the wrong order.
    OutOfOrder,
    /// A missing element: an element was not found although it had not been removed.
    Vanished,
    /// A counter's value is inconsistent with its increments.
    ImpossibleValue,
    /// A fencing token was not greater than an earlier one.
    TokenRegression,
    /// A read observed only part of an atomic multi-key write.
    FracturedRead,
    /// Two transactions overwrote each other's writes (G0).
    DirtyWrite,
    /// A transaction read a write of an aborted transaction (G1a).
    AbortedRead,
    /// A transaction read another's intermediate write (G1b).
    IntermediateRead,
    /// Circular information flow: transactions observed each other's writes in a cycle (G1c).
    CircularReads,
    /// A transaction observed one write but missed an earlier one.
    ReadSkew,
    /// A transaction overwrote an update that it had not observed.
    LostUpdate,
    /// Two transactions observed two writes in opposite orders.
    LongFork,
    /// Transactions each updated data that another had read.
    WriteSkew,
    /// An internal inconsistency: a transaction contradicted its own earlier write or read.
    OwnWriteMissed,
    /// The ordering constraints between operations form a cycle.
    Cycle,
    /// A search found no valid order, and no simpler anomaly applies.
    NoOrder,
    /// A transaction read one key twice with different results.
    NonRepeatableRead,
}

impl AnomalyKind {
    /// All kinds, in declaration order.
    pub const ALL: [Self; 31] = [
        Self::Phantom,
        Self::FromTheFuture,
        Self::StaleRead,
        Self::FlipFlop,
        Self::DoubleWinner,
        Self::FalseRefusal,
        Self::TwoHolders,
        Self::TooManyHolders,
        Self::TwoLeaders,
        Self::ReleaseWithoutHold,
        Self::LostAppend,
        Self::AppendFork,
        Self::DuplicateAppend,
        Self::DeliveredTwice,
        Self::OutOfOrder,
        Self::Vanished,
        Self::ImpossibleValue,
        Self::TokenRegression,
        Self::FracturedRead,
        Self::DirtyWrite,
        Self::AbortedRead,
        Self::IntermediateRead,
        Self::CircularReads,
        Self::ReadSkew,
        Self::LostUpdate,
        Self::LongFork,
        Self::WriteSkew,
        Self::OwnWriteMissed,
        Self::Cycle,
        Self::NoOrder,
        Self::NonRepeatableRead,
    ];

    /// Returns the stable name, such as `stale-read`.
    pub fn name(self) -> &'static str {
        self.name_and_title().0
    }

    /// Returns the kind with the given [name](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }

    /// Returns the title that starts a headline, such as `Stale read`.
    pub fn title(self) -> &'static str {
        self.name_and_title().1
    }

    fn name_and_title(self) -> (&'static str, &'static str) {
        match self {
            Self::Phantom => ("phantom", "Garbage read"),
            Self::FromTheFuture => ("from-the-future", "Future read"),
            Self::StaleRead => ("stale-read", "Stale read"),
            Self::FlipFlop => ("flip-flop", "Flip-flop"),
            Self::DoubleWinner => ("double-winner", "Conflicting updates"),
            Self::FalseRefusal => ("false-refusal", "Spurious failure"),
            Self::TwoHolders => ("two-holders", "Mutual exclusion violation"),
            Self::TooManyHolders => ("too-many-holders", "Semaphore limit exceeded"),
            Self::TwoLeaders => ("two-leaders", "Two leaders"),
            Self::ReleaseWithoutHold => ("release-without-hold", "Unmatched release"),
            Self::LostAppend => ("lost-append", "Lost append"),
            Self::AppendFork => ("append-fork", "Incompatible order"),
            Self::DuplicateAppend => ("duplicate-append", "Duplicate append"),
            Self::DeliveredTwice => ("delivered-twice", "Duplicate delivery"),
            Self::OutOfOrder => ("out-of-order", "Reordered elements"),
            Self::Vanished => ("vanished", "Missing element"),
            Self::ImpossibleValue => ("impossible-value", "Impossible counter value"),
            Self::TokenRegression => ("token-regression", "Token regression"),
            Self::FracturedRead => ("fractured-read", "Fractured read"),
            Self::DirtyWrite => ("dirty-write", "Dirty write"),
            Self::AbortedRead => ("aborted-read", "Aborted read"),
            Self::IntermediateRead => ("intermediate-read", "Intermediate read"),
            Self::CircularReads => ("circular-reads", "Circular information flow"),
            Self::ReadSkew => ("read-skew", "Read skew"),
            Self::LostUpdate => ("lost-update", "Lost update"),
            Self::LongFork => ("long-fork", "Long fork"),
            Self::WriteSkew => ("write-skew", "Write skew"),
            Self::OwnWriteMissed => ("own-write-missed", "Internal inconsistency"),
            Self::Cycle => ("cycle", "Dependency cycle"),
            Self::NoOrder => ("no-order", "No valid order"),
            Self::NonRepeatableRead => ("non-repeatable-read", "Non-repeatable read"),
        }
    }

    /// Returns a one-line description.
    pub fn summary(self) -> &'static str {
        match self {
            Self::Phantom => "a read returned a value that was never written",
            Self::FromTheFuture => "a read returned a value before its write started",
            Self::StaleRead => "a read returned a value that had already been overwritten",
            Self::FlipFlop => "an overwritten value reappeared without being written again",
            Self::DoubleWinner => "two conditional updates succeeded where only one could",
            Self::FalseRefusal => "a conditional update failed although its condition held",
            Self::TwoHolders => "a lock was acquired while it was already held",
            Self::TooManyHolders => "more permits were held than the semaphore has",
            Self::TwoLeaders => "a candidate became leader while another was still leader",
            Self::ReleaseWithoutHold => "a lock was released more often than it was acquired",
            Self::LostAppend => "an acknowledged append is missing from a later read",
            Self::AppendFork => "two reads disagree on the order of appends",
            Self::DuplicateAppend => "a value that was appended once appears twice",
            Self::DeliveredTwice => "an element was removed more often than it was inserted",
            Self::OutOfOrder => "a collection returned its elements in the wrong order",
            Self::Vanished => "an element was not found although it had not been removed",
            Self::ImpossibleValue => "a counter's value is inconsistent with its increments",
            Self::TokenRegression => "a fencing token was not greater than an earlier one",
            Self::FracturedRead => "a read observed only part of an atomic multi-key write",
            Self::DirtyWrite => "two transactions overwrote each other's writes (G0)",
            Self::AbortedRead => "a transaction read a write of an aborted transaction (G1a)",
            Self::IntermediateRead => "a transaction read another's intermediate write (G1b)",
            Self::CircularReads => "transactions observed each other's writes in a cycle (G1c)",
            Self::ReadSkew => "a transaction observed one write but missed an earlier one",
            Self::LostUpdate => "a transaction overwrote an update that it had not observed",
            Self::LongFork => "two transactions observed two writes in opposite orders",
            Self::WriteSkew => "transactions each updated data that another had read",
            Self::OwnWriteMissed => "a transaction contradicted its own earlier write or read",
            Self::Cycle => "the ordering constraints between operations form a cycle",
            Self::NoOrder => "a search found no valid order, and no simpler anomaly applies",
            Self::NonRepeatableRead => "a transaction read one key twice with different results",
        }
    }

    /// Returns the page that `anachron explain` prints, as plain text of at most 80 columns.
    pub fn page(self) -> &'static str {
        match self {
            Self::Phantom => include_str!("pages/phantom.md"),
            Self::FromTheFuture => include_str!("pages/from-the-future.md"),
            Self::StaleRead => include_str!("pages/stale-read.md"),
            Self::FlipFlop => include_str!("pages/flip-flop.md"),
            Self::DoubleWinner => include_str!("pages/double-winner.md"),
            Self::FalseRefusal => include_str!("pages/false-refusal.md"),
            Self::TwoHolders => include_str!("pages/two-holders.md"),
            Self::TooManyHolders => include_str!("pages/too-many-holders.md"),
            Self::TwoLeaders => include_str!("pages/two-leaders.md"),
            Self::ReleaseWithoutHold => include_str!("pages/release-without-hold.md"),
            Self::LostAppend => include_str!("pages/lost-append.md"),
            Self::AppendFork => include_str!("pages/append-fork.md"),
            Self::DuplicateAppend => include_str!("pages/duplicate-append.md"),
            Self::DeliveredTwice => include_str!("pages/delivered-twice.md"),
            Self::OutOfOrder => include_str!("pages/out-of-order.md"),
            Self::Vanished => include_str!("pages/vanished.md"),
            Self::ImpossibleValue => include_str!("pages/impossible-value.md"),
            Self::TokenRegression => include_str!("pages/token-regression.md"),
            Self::FracturedRead => include_str!("pages/fractured-read.md"),
            Self::DirtyWrite => include_str!("pages/dirty-write.md"),
            Self::AbortedRead => include_str!("pages/aborted-read.md"),
            Self::IntermediateRead => include_str!("pages/intermediate-read.md"),
            Self::CircularReads => include_str!("pages/circular-reads.md"),
            Self::ReadSkew => include_str!("pages/read-skew.md"),
            Self::LostUpdate => include_str!("pages/lost-update.md"),
            Self::LongFork => include_str!("pages/long-fork.md"),
            Self::WriteSkew => include_str!("pages/write-skew.md"),
            Self::OwnWriteMissed => include_str!("pages/own-write-missed.md"),
            Self::Cycle => include_str!("pages/cycle.md"),
            Self::NoOrder => include_str!("pages/no-order.md"),
            Self::NonRepeatableRead => include_str!("pages/non-repeatable-read.md"),
        }
    }
}

impl fmt::Display for AnomalyKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
