//! Names the kinds of anomaly that an explanation can tell, and has the page of each.
//!
//! ```
//! use anachron_checker::explain::AnomalyKind;
//!
//! assert_eq!(AnomalyKind::from_name("stale-read"), Some(AnomalyKind::StaleRead));
//! ```
//!
//! The names are part of file formats and stay as they are: scenario files expect a kind (`"kind": "stale-read"`),
//! `--expect not-linearizable:stale-read` asks for one, and `anachron explain stale-read` prints its page.

use std::fmt;

/// The shape of a violation, in the order in which explanations try them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum AnomalyKind {
    /// A value was seen that was never written.
    Phantom,
    /// A value was seen before anyone began to write it.
    FromTheFuture,
    /// A value was seen after it had been overwritten.
    StaleRead,
    /// The object went from one value to another and back, though each was written once.
    FlipFlop,
    /// More compare-and-sets succeeded from a value than there were ways to reach it, or an element was new to a set twice.
    DoubleWinner,
    /// A compare-and-set answered false although the value that it expected was there.
    FalseRefusal,
    /// A lock was granted again with no release in between.
    TwoHolders,
    /// More permits of a semaphore were held at once than it has.
    TooManyHolders,
    /// A leader was made while another led.
    TwoLeaders,
    /// A lock was given back more often than it was taken.
    ReleaseWithoutHold,
    /// An append was acknowledged, and a later read does not have it.
    LostAppend,
    /// Two reads of a text that only grows have neither as the beginning of the other.
    AppendFork,
    /// Text was appended once and stands there twice.
    DuplicateAppend,
    /// An element was taken more often than it can have been there.
    DeliveredTwice,
    /// An element came before one that had to come first.
    OutOfOrder,
    /// An element that must be there was not found.
    Vanished,
    /// A counter showed more, or less, than can have been added.
    ImpossibleValue,
    /// A fencing token was not greater than one before it.
    TokenRegression,
    /// A read of several registers saw one half of a write and missed the other.
    FracturedRead,
    /// Writes of two transactions are mixed: each overwrote the other.
    DirtyWrite,
    /// A value was read whose transaction had failed.
    AbortedRead,
    /// A value was read that its transaction replaced before it ended.
    IntermediateRead,
    /// Transactions read what one another wrote, all the way round.
    CircularReads,
    /// A transaction saw one change and missed another that came before it.
    ReadSkew,
    /// Two transactions changed the same value, and one did not know of the other.
    LostUpdate,
    /// Two transactions saw two changes in opposite orders.
    LongFork,
    /// Each of some transactions missed what the next one changed.
    WriteSkew,
    /// A transaction did not see what it had written or read itself.
    OwnWriteMissed,
    /// Each operation of a ring has to come before the next.
    Cycle,
    /// No short proof: every order was tried.
    NoOrder,
    /// A transaction read the same key twice and got different values.
    NonRepeatableRead,
}

impl AnomalyKind {
    /// Every kind, in the order in which explanations try them.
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

    /// The stable name: `stale-read`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Phantom => "phantom",
            Self::FromTheFuture => "from-the-future",
            Self::StaleRead => "stale-read",
            Self::FlipFlop => "flip-flop",
            Self::DoubleWinner => "double-winner",
            Self::FalseRefusal => "false-refusal",
            Self::TwoHolders => "two-holders",
            Self::TooManyHolders => "too-many-holders",
            Self::TwoLeaders => "two-leaders",
            Self::ReleaseWithoutHold => "release-without-hold",
            Self::LostAppend => "lost-append",
            Self::AppendFork => "append-fork",
            Self::DuplicateAppend => "duplicate-append",
            Self::DeliveredTwice => "delivered-twice",
            Self::OutOfOrder => "out-of-order",
            Self::Vanished => "vanished",
            Self::ImpossibleValue => "impossible-value",
            Self::TokenRegression => "token-regression",
            Self::FracturedRead => "fractured-read",
            Self::DirtyWrite => "dirty-write",
            Self::AbortedRead => "aborted-read",
            Self::IntermediateRead => "intermediate-read",
            Self::CircularReads => "circular-reads",
            Self::ReadSkew => "read-skew",
            Self::LostUpdate => "lost-update",
            Self::LongFork => "long-fork",
            Self::WriteSkew => "write-skew",
            Self::OwnWriteMissed => "own-write-missed",
            Self::Cycle => "cycle",
            Self::NoOrder => "no-order",
            Self::NonRepeatableRead => "non-repeatable-read",
        }
    }

    /// The kind of this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }

    /// The name as a headline begins with it: `Stale read`.
    pub fn title(self) -> &'static str {
        match self {
            Self::Phantom => "Phantom",
            Self::FromTheFuture => "From the future",
            Self::StaleRead => "Stale read",
            Self::FlipFlop => "Flip-flop",
            Self::DoubleWinner => "Double winner",
            Self::FalseRefusal => "False refusal",
            Self::TwoHolders => "Two holders",
            Self::TooManyHolders => "Too many holders",
            Self::TwoLeaders => "Two leaders",
            Self::ReleaseWithoutHold => "Release without hold",
            Self::LostAppend => "Lost append",
            Self::AppendFork => "Append fork",
            Self::DuplicateAppend => "Duplicate append",
            Self::DeliveredTwice => "Delivered twice",
            Self::OutOfOrder => "Out of order",
            Self::Vanished => "Vanished",
            Self::ImpossibleValue => "Impossible value",
            Self::TokenRegression => "Token regression",
            Self::FracturedRead => "Fractured read",
            Self::DirtyWrite => "Dirty write",
            Self::AbortedRead => "Aborted read",
            Self::IntermediateRead => "Intermediate read",
            Self::CircularReads => "Circular reads",
            Self::ReadSkew => "Read skew",
            Self::LostUpdate => "Lost update",
            Self::LongFork => "Long fork",
            Self::WriteSkew => "Write skew",
            Self::OwnWriteMissed => "Own write missed",
            Self::Cycle => "Cycle",
            Self::NoOrder => "No order",
            Self::NonRepeatableRead => "Non-repeatable read",
        }
    }

    /// One line that says what it is.
    pub fn summary(self) -> &'static str {
        match self {
            Self::Phantom => "a value was seen that nobody wrote",
            Self::FromTheFuture => "a value was seen before anyone began to write it",
            Self::StaleRead => "a value was seen after it had been overwritten",
            Self::FlipFlop => "a value gave way to another and came back, though it was written once",
            Self::DoubleWinner => "two compare-and-sets succeeded where only one could",
            Self::FalseRefusal => "a compare-and-set was refused though the value was there",
            Self::TwoHolders => "a lock was granted again before anyone released it",
            Self::TooManyHolders => "more permits of a semaphore were held at once than it has",
            Self::TwoLeaders => "somebody became leader while another led",
            Self::ReleaseWithoutHold => "a lock was released more often than it was acquired",
            Self::LostAppend => "an acknowledged append is missing from a later read",
            Self::AppendFork => "two reads saw the same appends in different orders",
            Self::DuplicateAppend => "text appended once stands there twice",
            Self::DeliveredTwice => "an element was taken out more often than it was put in",
            Self::OutOfOrder => "an element came before one that had to come first",
            Self::Vanished => "an element was put in, never taken out, and not found",
            Self::ImpossibleValue => "a counter showed more, or less, than can have been added",
            Self::TokenRegression => "a fencing token was not greater than one before it",
            Self::FracturedRead => "a read of several registers saw only half of a write",
            Self::DirtyWrite => "the writes of two transactions are mixed: each overwrote the other",
            Self::AbortedRead => "a value was read whose transaction had failed",
            Self::IntermediateRead => "a value was read that its transaction replaced before it ended",
            Self::CircularReads => "transactions read what one another wrote, all the way round",
            Self::ReadSkew => "a transaction saw one change and missed another that came before it",
            Self::LostUpdate => "two transactions changed the same value, and one did not know of the other",
            Self::LongFork => "two transactions saw two changes in opposite orders",
            Self::WriteSkew => "each of some transactions missed what the next one changed",
            Self::OwnWriteMissed => "a transaction did not see what it had written or read itself",
            Self::Cycle => "each operation of a ring has to come before the next",
            Self::NoOrder => "no short proof, but every order was tried and none works",
            Self::NonRepeatableRead => "a transaction read the same key twice and got different values",
        }
    }

    /// The page that `anachron explain` prints: plain text, at most 80 columns.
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
