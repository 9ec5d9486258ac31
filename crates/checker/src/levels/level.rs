//! The consistency levels and the results of checking them.

use std::fmt;

use super::evidence::Evidence;
use super::registers::Undefined;
use crate::Limit;

/// A consistency level.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Level {
    /// There is a legal order that respects real time (Herlihy and Wing 1990).
    Linearizable,
    /// There is a legal order across all objects that respects each client's process order (Lamport 1979).
    Sequential,
    /// CM: for each client, its reads and all writes have a legal order that extends the causal order (Ahamad
    /// et al. 1995).
    CausalMemory,
    /// CCv: there is a total order that extends the causal order, and each read returns the write of its
    /// causal past that is last in this order (Bouajjani et al. 2017).
    CausalConvergence,
    /// CC: each read is explained by some order of its causal past (Bouajjani et al. 2017).
    WeakCausal,
    /// For each client, its reads and all writes have a legal order that respects every client's process
    /// order (Lipton and Sandberg 1988).
    Pram,
    /// A read never returns a version older than an earlier write of the same session (Terry et al. 1994).
    ReadYourWrites,
    /// A session's successive reads of an object never return an older version.
    MonotonicReads,
    /// A session that observes a write also observes the writer's earlier writes.
    MonotonicWrites,
    /// A session that observes a write also observes the writes that the writer had read before it.
    WritesFollowReads,
    /// All four session guarantees, with a separate version order for each observing session.
    FourSessionGuaranteesOneOrderEach,
    /// All four session guarantees, with one version order shared by all sessions.
    FourSessionGuaranteesOneOrderForAll,
    /// Each read, considered individually, is consistent with the real-time order of all writes (Lamport
    /// 1986; weak multi-writer regularity: Shao et al. 2011).
    Regular,
    /// Like regular, except that a read that overlaps a write may return any value (Lamport 1986).
    Safe,
    /// Each read returns one of the last k writes in some order that respects real time. The level holds if
    /// `k = 1`.
    KAtomicity,
    /// The history is linearizable if every read starts Δ earlier. The level holds if Δ = 0 (Golab, Li and
    /// Shah 2011).
    DeltaAtomicity,
}

impl Level {
    /// All levels, in display order, starting with the strongest.
    pub const ALL: [Self; 16] = [
        Self::Linearizable,
        Self::Sequential,
        Self::CausalMemory,
        Self::CausalConvergence,
        Self::WeakCausal,
        Self::Pram,
        Self::ReadYourWrites,
        Self::MonotonicReads,
        Self::MonotonicWrites,
        Self::WritesFollowReads,
        Self::FourSessionGuaranteesOneOrderEach,
        Self::FourSessionGuaranteesOneOrderForAll,
        Self::Regular,
        Self::Safe,
        Self::KAtomicity,
        Self::DeltaAtomicity,
    ];

    /// Returns the level's name in machine-readable output and in the catalogue. Δ-atomicity is `delta_ms`
    /// regardless of the history's time unit.
    pub fn name(self) -> &'static str {
        self.name_and_title().0
    }

    /// Returns the level's display name, which for the causal levels includes the abbreviation used in the
    /// literature.
    pub fn title(self) -> &'static str {
        self.name_and_title().1
    }

    fn name_and_title(self) -> (&'static str, &'static str) {
        match self {
            Self::Linearizable => ("linearizable", "linearizable"),
            Self::Sequential => ("sequential", "sequential"),
            Self::CausalMemory => ("causal_memory", "causal memory (CM)"),
            Self::CausalConvergence => ("causal_convergence", "causal convergence (CCv)"),
            Self::WeakCausal => ("weak_causal", "weak causal (CC)"),
            Self::Pram => ("pram", "PRAM"),
            Self::ReadYourWrites => ("read_your_writes", "read your writes"),
            Self::MonotonicReads => ("monotonic_reads", "monotonic reads"),
            Self::MonotonicWrites => ("monotonic_writes", "monotonic writes"),
            Self::WritesFollowReads => ("writes_follow_reads", "writes follow reads"),
            Self::FourSessionGuaranteesOneOrderEach => {
                ("four_session_guarantees_one_order_each", "all four, separate orders")
            }
            Self::FourSessionGuaranteesOneOrderForAll => {
                ("four_session_guarantees_one_order_for_all", "all four, shared order")
            }
            Self::Regular => ("regular", "regular"),
            Self::Safe => ("safe", "safe"),
            Self::KAtomicity => ("k_atomicity", "k-atomicity"),
            Self::DeltaAtomicity => ("delta_ms", "\u{394}-atomicity"),
        }
    }

    /// Returns the levels that directly imply this one.
    ///
    /// Linearizability implies sequential consistency only if no client calls an operation at the same
    /// timestamp at which its previous one returned.
    pub fn implied_by(self) -> &'static [Self] {
        match self {
            Self::Linearizable => &[],
            Self::Sequential | Self::Regular | Self::KAtomicity | Self::DeltaAtomicity => {
                &[Self::Linearizable]
            }
            Self::CausalMemory | Self::CausalConvergence => &[Self::Sequential],
            Self::WeakCausal => {
                &[Self::CausalMemory, Self::CausalConvergence, Self::FourSessionGuaranteesOneOrderEach]
            }
            Self::Pram => &[Self::CausalMemory],
            Self::ReadYourWrites | Self::MonotonicReads | Self::MonotonicWrites => {
                &[Self::Pram, Self::FourSessionGuaranteesOneOrderEach]
            }
            Self::WritesFollowReads => &[Self::FourSessionGuaranteesOneOrderEach],
            Self::FourSessionGuaranteesOneOrderEach => {
                &[Self::CausalMemory, Self::FourSessionGuaranteesOneOrderForAll]
            }
            Self::FourSessionGuaranteesOneOrderForAll => &[Self::CausalConvergence],
            Self::Safe => &[Self::Regular],
        }
    }

    /// Returns the level with this [`name`](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|level| level.name() == name)
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The result for a level, without evidence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum State {
    /// The level holds.
    Holds,
    /// The level is violated.
    Violated,
    /// The budget ran out.
    Undecided,
    /// The level is not defined for the history.
    NotDefined,
}

impl State {
    /// Returns `holds`, `violated`, `undecided` or `not-defined`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Holds => "holds",
            Self::Violated => "violated",
            Self::Undecided => "undecided",
            Self::NotDefined => "not-defined",
        }
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The result of checking one consistency level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LevelResult {
    /// The level holds.
    Holds(Evidence),
    /// The level is violated.
    Violated(Evidence),
    /// The check reached this limit before it finished.
    Undecided(Limit),
    /// The level is not defined for the history.
    NotDefined(Undefined),
}

impl LevelResult {
    /// Returns the result without its evidence.
    pub fn state(&self) -> State {
        match self {
            Self::Holds(_) => State::Holds,
            Self::Violated(_) => State::Violated,
            Self::Undecided(_) => State::Undecided,
            Self::NotDefined(_) => State::NotDefined,
        }
    }

    /// Returns the evidence, if the level holds or is violated.
    pub fn evidence(&self) -> Option<&Evidence> {
        match self {
            Self::Holds(evidence) | Self::Violated(evidence) => Some(evidence),
            Self::Undecided(_) | Self::NotDefined(_) => None,
        }
    }
}

/// The result for k-atomicity or Δ-atomicity: the smallest bound on staleness that the history satisfies.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StalenessBound {
    /// The minimum k or Δ was found.
    Least {
        /// The minimum.
        value: u64,
        /// Orders that show that `value` is sufficient.
        enough: Evidence,
        /// Evidence that `value - 1` is insufficient, or `None` if `value` is the smallest possible.
        too_little: Option<Evidence>,
    },
    /// No finite bound is sufficient.
    Never(Evidence),
    /// The budget ran out.
    Undecided {
        /// A lower bound: every smaller value is insufficient.
        at_least: u64,
        /// The limit that was reached.
        limit: Limit,
    },
    /// The level is not defined for the history.
    NotDefined(Undefined),
}

impl StalenessBound {
    /// Returns the minimum, if it exists and is known.
    pub fn value(&self) -> Option<u64> {
        match self {
            Self::Least { value, .. } => Some(*value),
            Self::Never(_) | Self::Undecided { .. } | Self::NotDefined(_) => None,
        }
    }

    /// Returns the state of the level. The level holds if the minimum equals `ideal`, which is the minimum
    /// for a linearizable history.
    fn state(&self, ideal: u64) -> State {
        match self {
            Self::Least { value, .. } if *value == ideal => State::Holds,
            Self::Least { .. } | Self::Never(_) => State::Violated,
            Self::Undecided { at_least, .. } if *at_least > ideal => State::Violated,
            Self::Undecided { .. } => State::Undecided,
            Self::NotDefined(_) => State::NotDefined,
        }
    }

    fn evidence(&self) -> Option<&Evidence> {
        match self {
            Self::Least { too_little: Some(evidence), .. }
            | Self::Least { enough: evidence, .. }
            | Self::Never(evidence) => Some(evidence),
            Self::Undecided { .. } | Self::NotDefined(_) => None,
        }
    }
}

/// The results for all consistency levels of one history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LevelResults {
    /// [`Level::Linearizable`].
    pub linearizable: LevelResult,
    /// [`Level::Sequential`].
    pub sequential: LevelResult,
    /// [`Level::CausalMemory`].
    pub causal_memory: LevelResult,
    /// [`Level::CausalConvergence`].
    pub causal_convergence: LevelResult,
    /// [`Level::WeakCausal`].
    pub weak_causal: LevelResult,
    /// [`Level::Pram`].
    pub pram: LevelResult,
    /// [`Level::ReadYourWrites`].
    pub read_your_writes: LevelResult,
    /// [`Level::MonotonicReads`].
    pub monotonic_reads: LevelResult,
    /// [`Level::MonotonicWrites`].
    pub monotonic_writes: LevelResult,
    /// [`Level::WritesFollowReads`].
    pub writes_follow_reads: LevelResult,
    /// [`Level::FourSessionGuaranteesOneOrderEach`].
    pub four_session_guarantees_one_order_each: LevelResult,
    /// [`Level::FourSessionGuaranteesOneOrderForAll`].
    pub four_session_guarantees_one_order_for_all: LevelResult,
    /// [`Level::Regular`].
    pub regular: LevelResult,
    /// [`Level::Safe`].
    pub safe: LevelResult,
    /// [`Level::KAtomicity`]: the minimum k.
    pub k_atomicity: StalenessBound,
    /// [`Level::DeltaAtomicity`]: the minimum Δ, in the history's time unit.
    pub delta: StalenessBound,
}

impl LevelResults {
    /// Returns the state of `level`.
    pub fn state(&self, level: Level) -> State {
        match level {
            Level::KAtomicity => self.k_atomicity.state(1),
            Level::DeltaAtomicity => self.delta.state(0),
            _ => self.result(level).map_or(State::NotDefined, LevelResult::state),
        }
    }

    /// Returns the evidence for `level`. If k is greater than 1 or Δ is greater than 0, the evidence shows
    /// why a smaller value is insufficient.
    pub fn evidence(&self, level: Level) -> Option<&Evidence> {
        match level {
            Level::KAtomicity => self.k_atomicity.evidence(),
            Level::DeltaAtomicity => self.delta.evidence(),
            _ => self.result(level).and_then(LevelResult::evidence),
        }
    }

    /// Returns the result for `level`, or `None` for k-atomicity and Δ-atomicity, which have a
    /// [`StalenessBound`] instead.
    pub fn result(&self, level: Level) -> Option<&LevelResult> {
        Some(match level {
            Level::Linearizable => &self.linearizable,
            Level::Sequential => &self.sequential,
            Level::CausalMemory => &self.causal_memory,
            Level::CausalConvergence => &self.causal_convergence,
            Level::WeakCausal => &self.weak_causal,
            Level::Pram => &self.pram,
            Level::ReadYourWrites => &self.read_your_writes,
            Level::MonotonicReads => &self.monotonic_reads,
            Level::MonotonicWrites => &self.monotonic_writes,
            Level::WritesFollowReads => &self.writes_follow_reads,
            Level::FourSessionGuaranteesOneOrderEach => &self.four_session_guarantees_one_order_each,
            Level::FourSessionGuaranteesOneOrderForAll => &self.four_session_guarantees_one_order_for_all,
            Level::Regular => &self.regular,
            Level::Safe => &self.safe,
            Level::KAtomicity | Level::DeltaAtomicity => return None,
        })
    }
}
