//! Isolation levels, their names, and the implications between them.
//!
//! ```
//! use anachron_checker::transactions::IsolationLevel;
//!
//! let level = IsolationLevel::from_name("strong-session-snapshot-isolation").unwrap();
//! assert!(level.implies(IsolationLevel::CAUSAL));
//! // Serializability may reorder a client's transactions, which causal consistency forbids.
//! assert!(!IsolationLevel::SERIALIZABLE.implies(IsolationLevel::CAUSAL));
//! ```

use std::fmt;

/// The axioms of a level, apart from session and real-time order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Axioms {
    /// No G0 (Adya 1999, PL-1).
    ReadUncommitted,
    /// No G1 (Adya 1999, PL-2).
    ReadCommitted,
    /// Once a read observes one write of a transaction, later reads observe all of that transaction's writes
    /// (Bailis et al. 2014).
    MonotonicAtomicView,
    /// The INT and EXT axioms. This and the following definitions are from Cerone, Bernardi and Gotsman
    /// (2015).
    ReadAtomic,
    /// Read atomic with transitive visibility.
    Causal,
    /// Every snapshot is a prefix of the commit order.
    Prefix,
    /// Causal consistency in which concurrent transactions never write the same key.
    ParallelSnapshot,
    /// Prefix consistency in which concurrent transactions never write the same key.
    Snapshot,
    /// Visibility is total.
    Serializable,
}

/// The external order that a level respects.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Respects {
    Nothing,
    /// The order of each client's transactions.
    Sessions,
    /// Session order and real-time order.
    RealTime,
}

/// A level that the checker decides exactly.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Definition {
    pub(crate) axioms: Axioms,
    pub(crate) respects: Respects,
}

impl Definition {
    /// Returns the first level in [`IsolationLevel::all`] that has this definition.
    pub(crate) fn level(self) -> IsolationLevel {
        IsolationLevel::all().find(|level| level.sufficient == self).expect("every definition has a name")
    }

    /// Returns whether every history that satisfies `self` satisfies `other`.
    pub(crate) fn implies(self, other: Self) -> bool {
        let is_incomparable = (self.axioms, other.axioms) == (Axioms::ParallelSnapshot, Axioms::Prefix);
        self.axioms >= other.axioms && !is_incomparable && self.respects >= other.respects
    }
}

/// An isolation level.
///
/// The levels are partially ordered by strength: see [`implies`](Self::implies).
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct IsolationLevel {
    name: &'static str,
    title: &'static str,
    /// A history that violates this definition violates the level.
    pub(crate) necessary: Definition,
    /// A history that satisfies this definition satisfies the level.
    pub(crate) sufficient: Definition,
}

/// Creates a level that one definition decides exactly.
const fn exact(
    name: &'static str,
    title: &'static str,
    axioms: Axioms,
    respects: Respects,
) -> IsolationLevel {
    let definition = Definition { axioms, respects };
    IsolationLevel { name, title, necessary: definition, sufficient: definition }
}

/// Creates a level that is known only to lie between two definitions.
const fn between(
    name: &'static str,
    title: &'static str,
    weaker: Axioms,
    stronger: Axioms,
) -> IsolationLevel {
    let necessary = Definition { axioms: weaker, respects: Respects::Nothing };
    IsolationLevel { name, title, necessary, sufficient: Definition { axioms: stronger, ..necessary } }
}

/// Levels that are checked on request only.
const ON_REQUEST_LEVELS: [IsolationLevel; 11] = {
    use Axioms::{ParallelSnapshot, ReadAtomic, ReadCommitted, ReadUncommitted, Serializable, Snapshot};
    use Respects::{RealTime, Sessions};
    [
        IsolationLevel::REPEATABLE_READ,
        exact("strong-read-committed", "strong read committed", ReadCommitted, RealTime),
        exact("session-read-committed", "session read committed", ReadCommitted, Sessions),
        exact("strong-read-uncommitted", "strong read uncommitted", ReadUncommitted, RealTime),
        exact("session-read-uncommitted", "session read uncommitted", ReadUncommitted, Sessions),
        between("update-serializable", "update serializability", ParallelSnapshot, Serializable),
        between("forward-consistent-view", "forward consistent view", ParallelSnapshot, Snapshot),
        between("update-atomic", "update atomic isolation", ReadAtomic, ParallelSnapshot),
        between("monotonic-snapshot-read", "monotonic snapshot read", ReadCommitted, Snapshot),
        between("monotonic-view", "monotonic view", ReadCommitted, ParallelSnapshot),
        between("cursor-stability", "cursor stability", ReadCommitted, ParallelSnapshot),
    ]
};

/// The names that SQL, Adya, Elle and other checkers use for each canonical name.
const ALIASES: [(&str, &[&str]); 21] = [
    ("strict-serializable", &["strong-serializable", "strict-serializability", "linearizable", "pl-ss"]),
    ("session-serializable", &["session-serializability", "sequential"]),
    (
        "serializable",
        &["serializability", "conflict-serializable", "view-serializable", "1sr", "pl-3", "ser"],
    ),
    ("repeatable-read", &["pl-2.99"]),
    ("snapshot-isolation", &["snapshot", "pl-si", "si"]),
    ("parallel-snapshot-isolation", &["consistent-view", "pl-2+", "psi"]),
    ("prefix", &["prefix-consistency"]),
    ("causal", &["causal-consistency", "causal-cerone", "cc", "tcc"]),
    ("read-atomic", &["atomic-read", "ra"]),
    ("monotonic-atomic-view", &["mav"]),
    ("read-committed", &["pl-2", "rc"]),
    ("read-uncommitted", &["pl-1"]),
    ("strong-read-committed", &["strong-pl-2"]),
    ("session-read-committed", &["session-pl-2"]),
    ("strong-read-uncommitted", &["strong-pl-1"]),
    ("session-read-uncommitted", &["session-pl-1"]),
    ("update-serializable", &["pl-3u"]),
    ("forward-consistent-view", &["pl-fcv"]),
    ("monotonic-snapshot-read", &["pl-msr"]),
    ("monotonic-view", &["pl-2l"]),
    ("cursor-stability", &["pl-cs"]),
];

impl IsolationLevel {
    /// Some serial order explains all reads and respects session order and real time.
    pub const STRICT_SERIALIZABLE: Self =
        exact("strict-serializable", "strict serializability", Axioms::Serializable, Respects::RealTime);
    /// Some serial order explains all reads and respects session order.
    pub const SESSION_SERIALIZABLE: Self =
        exact("session-serializable", "session serializability", Axioms::Serializable, Respects::Sessions);
    /// Some serial order explains all reads.
    pub const SERIALIZABLE: Self =
        exact("serializable", "serializability", Axioms::Serializable, Respects::Nothing);
    /// Adya's PL-2.99, which equals serializability for histories without predicate reads.
    pub const REPEATABLE_READ: Self =
        exact("repeatable-read", "repeatable read", Axioms::Serializable, Respects::Nothing);
    /// Snapshot isolation in which a snapshot includes every transaction that has already returned.
    pub const STRONG_SNAPSHOT_ISOLATION: Self =
        exact("strong-snapshot-isolation", "strong snapshot isolation", Axioms::Snapshot, Respects::RealTime);
    /// Snapshot isolation in which a snapshot includes the client's earlier transactions.
    pub const SESSION_SNAPSHOT_ISOLATION: Self = exact(
        "session-snapshot-isolation",
        "session snapshot isolation",
        Axioms::Snapshot,
        Respects::Sessions,
    );
    /// Each transaction reads a prefix of one commit order, and concurrent transactions write different keys.
    pub const SNAPSHOT_ISOLATION: Self =
        exact("snapshot-isolation", "snapshot isolation", Axioms::Snapshot, Respects::Nothing);
    /// Snapshot isolation that lets two transactions observe independent writes in different orders.
    pub const PARALLEL_SNAPSHOT_ISOLATION: Self = exact(
        "parallel-snapshot-isolation",
        "parallel snapshot isolation",
        Axioms::ParallelSnapshot,
        Respects::Nothing,
    );
    /// Each transaction reads a prefix of one commit order that includes the client's earlier transactions.
    pub const PREFIX: Self = exact("prefix", "prefix consistency", Axioms::Prefix, Respects::Sessions);
    /// Each transaction observes everything that precedes it through reads and session order.
    pub const CAUSAL: Self = exact("causal", "causal consistency", Axioms::Causal, Respects::Sessions);
    /// Read atomic isolation in which a transaction observes the client's earlier transactions.
    pub const SESSION_READ_ATOMIC: Self =
        exact("session-read-atomic", "session read atomic isolation", Axioms::ReadAtomic, Respects::Sessions);
    /// A transaction observes all writes of another or none, reads its own writes, and reads repeatably.
    pub const READ_ATOMIC: Self =
        exact("read-atomic", "read atomic isolation", Axioms::ReadAtomic, Respects::Nothing);
    /// Once a transaction has observed one write of another, its later reads observe all of them.
    pub const MONOTONIC_ATOMIC_VIEW: Self = exact(
        "monotonic-atomic-view",
        "monotonic atomic view",
        Axioms::MonotonicAtomicView,
        Respects::Nothing,
    );
    /// Reads return only the final writes of committed transactions, and information does not flow in a cycle.
    pub const READ_COMMITTED: Self =
        exact("read-committed", "read committed", Axioms::ReadCommitted, Respects::Nothing);
    /// Reads return values that were written, and writes to all keys follow one order.
    pub const READ_UNCOMMITTED: Self =
        exact("read-uncommitted", "read uncommitted", Axioms::ReadUncommitted, Respects::Nothing);

    /// The levels that a classification reports, strongest first: no level implies an earlier one.
    pub const STANDARD: &'static [Self] = &[
        Self::STRICT_SERIALIZABLE,
        Self::SESSION_SERIALIZABLE,
        Self::SERIALIZABLE,
        Self::STRONG_SNAPSHOT_ISOLATION,
        Self::SESSION_SNAPSHOT_ISOLATION,
        Self::SNAPSHOT_ISOLATION,
        Self::PARALLEL_SNAPSHOT_ISOLATION,
        Self::PREFIX,
        Self::CAUSAL,
        Self::SESSION_READ_ATOMIC,
        Self::READ_ATOMIC,
        Self::MONOTONIC_ATOMIC_VIEW,
        Self::READ_COMMITTED,
        Self::READ_UNCOMMITTED,
    ];

    /// Returns the [standard](Self::STANDARD) levels, followed by those that are checked on request only.
    pub fn all() -> impl Iterator<Item = Self> {
        Self::STANDARD.iter().copied().chain(ON_REQUEST_LEVELS)
    }

    /// Looks up a level by its canonical name or by the one that SQL, Adya, Elle or Maelstrom uses.
    ///
    /// Ignores case and a leading colon, and accepts spaces or underscores for hyphens.
    pub fn from_name(name: &str) -> Option<Self> {
        let name = name.trim_start_matches(':').to_ascii_lowercase().replace([' ', '_'], "-");
        let name = name.replacen("strong-session-", "session-", 1);
        let alias = ALIASES.iter().find(|(_, aliases)| aliases.contains(&name.as_str()));
        let name = alias.map_or(name.as_str(), |&(name, _)| name);
        Self::all().find(|level| level.name == name)
    }

    /// Returns the name used on the command line and in machine-readable output, such as `causal`.
    pub fn name(self) -> &'static str {
        self.name
    }

    /// Returns the name used in sentences, such as `causal consistency`.
    pub fn title(self) -> &'static str {
        self.title
    }

    /// Returns whether every history that satisfies this level is known to satisfy `other`.
    pub fn implies(self, other: Self) -> bool {
        self == other || self.necessary.implies(other.sufficient)
    }

    /// Returns whether this level has no exact check, but is known to forbid lost updates.
    pub(crate) fn forbids_lost_updates(self) -> bool {
        matches!(self.name, "cursor-stability" | "update-atomic")
    }

    /// Returns the weaker and the stronger level through which this one is decided, or `None` if it is decided
    /// exactly. A history that satisfies only the weaker one may leave this level undecided.
    pub fn bounds(self) -> Option<(Self, Self)> {
        (self.necessary != self.sufficient).then(|| (self.necessary.level(), self.sufficient.level()))
    }
}

impl fmt::Display for IsolationLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl fmt::Debug for IsolationLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// The nine most common isolation levels. [`IsolationLevel`] has these and more, with their definitions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Level {
    /// [`IsolationLevel::STRICT_SERIALIZABLE`].
    StrictSerializable,
    /// [`IsolationLevel::SESSION_SERIALIZABLE`].
    SessionSerializable,
    /// [`IsolationLevel::SERIALIZABLE`].
    Serializable,
    /// [`IsolationLevel::SNAPSHOT_ISOLATION`].
    SnapshotIsolation,
    /// [`IsolationLevel::PARALLEL_SNAPSHOT_ISOLATION`].
    ParallelSnapshotIsolation,
    /// [`IsolationLevel::CAUSAL`].
    Causal,
    /// [`IsolationLevel::READ_ATOMIC`].
    ReadAtomic,
    /// [`IsolationLevel::READ_COMMITTED`].
    ReadCommitted,
    /// [`IsolationLevel::READ_UNCOMMITTED`].
    ReadUncommitted,
}

impl Level {
    /// Every level, strongest first: no level implies an earlier one.
    pub const ALL: [Self; 9] = [
        Self::StrictSerializable,
        Self::SessionSerializable,
        Self::Serializable,
        Self::SnapshotIsolation,
        Self::ParallelSnapshotIsolation,
        Self::Causal,
        Self::ReadAtomic,
        Self::ReadCommitted,
        Self::ReadUncommitted,
    ];

    /// Returns the name used on the command line and in machine-readable output, such as `snapshot-isolation`.
    pub fn name(self) -> &'static str {
        IsolationLevel::from(self).name
    }

    /// Returns the name with spaces instead of hyphens, such as `snapshot isolation`.
    pub fn title(self) -> &'static str {
        match self {
            Self::StrictSerializable => "strict serializable",
            Self::SessionSerializable => "session serializable",
            Self::ReadAtomic => "read atomic",
            Self::Serializable | Self::Causal => self.name(),
            _ => IsolationLevel::from(self).title,
        }
    }

    /// Looks up a level by its [name](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|level| level.name() == name)
    }
}

impl From<Level> for IsolationLevel {
    fn from(level: Level) -> Self {
        match level {
            Level::StrictSerializable => Self::STRICT_SERIALIZABLE,
            Level::SessionSerializable => Self::SESSION_SERIALIZABLE,
            Level::Serializable => Self::SERIALIZABLE,
            Level::SnapshotIsolation => Self::SNAPSHOT_ISOLATION,
            Level::ParallelSnapshotIsolation => Self::PARALLEL_SNAPSHOT_ISOLATION,
            Level::Causal => Self::CAUSAL,
            Level::ReadAtomic => Self::READ_ATOMIC,
            Level::ReadCommitted => Self::READ_COMMITTED,
            Level::ReadUncommitted => Self::READ_UNCOMMITTED,
        }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_aliases() {
        for (name, expected) in [
            ("READ COMMITTED", "read-committed"),
            ("repeatable_read", "repeatable-read"),
            (":strong-session-serializable", "session-serializable"),
            ("strong-session-PL-2", "session-read-committed"),
            ("strong-serializable", "strict-serializable"),
            ("PL-CS", "cursor-stability"),
        ] {
            assert_eq!(IsolationLevel::from_name(name).map(IsolationLevel::name), Some(expected));
        }
        assert!(ALIASES.iter().all(|(name, _)| IsolationLevel::from_name(name).is_some()));
        assert_eq!(IsolationLevel::from_name("eventual"), None);
    }

    #[test]
    fn no_standard_level_implies_an_earlier_one() {
        for (index, level) in IsolationLevel::STANDARD.iter().enumerate() {
            assert!(IsolationLevel::STANDARD[..index].iter().all(|&earlier| !level.implies(earlier)));
        }
    }
}
