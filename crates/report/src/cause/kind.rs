//! The kinds of cause, by which runs are compared and counted.

use anachron_environment::FaultEffect;

/// What became of an update or a grant, or a kind of fault that brought that about.
///
/// Shrinking may exchange the faults of one kind. Within each of the two groups, the order is that of a summary.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(missing_docs)] // `name_and_noun` describes the variants
pub enum CauseKind {
    DiscardedUpdate,
    ErasedGrant,
    SecondGrant,
    ExpiredLease,
    ErasedUpdate,
    MissingUpdate,
    UnappliedUpdate,
    OutrankedUpdate,
    ClientCrash,
    Crash,
    Delay,
    DiskFault,
    Partition,
    Pause,
    ExpiredSession,
    ClockDrift,
    ClockSkew,
    Duplication,
    Loss,
    Reordering,
}

impl CauseKind {
    /// All kinds, in declaration order.
    pub const ALL: [Self; 20] = [
        Self::DiscardedUpdate,
        Self::ErasedGrant,
        Self::SecondGrant,
        Self::ExpiredLease,
        Self::ErasedUpdate,
        Self::MissingUpdate,
        Self::UnappliedUpdate,
        Self::OutrankedUpdate,
        Self::ClientCrash,
        Self::Crash,
        Self::Delay,
        Self::DiskFault,
        Self::Partition,
        Self::Pause,
        Self::ExpiredSession,
        Self::ClockDrift,
        Self::ClockSkew,
        Self::Duplication,
        Self::Loss,
        Self::Reordering,
    ];

    /// Returns the stable name, such as `expired-lease`.
    pub fn name(self) -> &'static str {
        self.name_and_noun().0
    }

    /// Returns the noun phrase, such as `an expired lease`.
    pub(super) fn noun(self) -> &'static str {
        self.name_and_noun().1
    }

    fn name_and_noun(self) -> (&'static str, &'static str) {
        match self {
            Self::DiscardedUpdate => ("discarded-update", "a discarded update"),
            Self::ErasedGrant => ("erased-grant", "a grant that a restart erased"),
            Self::SecondGrant => ("second-grant", "a second grant to the same client"),
            Self::ExpiredLease => ("expired-lease", "an expired lease"),
            Self::ErasedUpdate => ("erased-update", "an update that a restart erased"),
            Self::MissingUpdate => ("missing-update", "an update that had not arrived"),
            Self::UnappliedUpdate => ("unapplied-update", "an update that had not been applied"),
            Self::OutrankedUpdate => ("outranked-update", "an update that lost to another"),
            Self::ClientCrash => ("client-crash", "a client's crash"),
            Self::Crash => ("crash", "a crash"),
            Self::Delay => ("delay", "a delay"),
            Self::DiskFault => ("disk-fault", "a disk fault"),
            Self::Partition => ("partition", "a partition"),
            Self::Pause => ("pause", "a pause"),
            Self::ExpiredSession => ("expired-session", "an expired session"),
            Self::ClockDrift => ("clock-drift", "clock drift"),
            Self::ClockSkew => ("clock-skew", "clock skew"),
            Self::Duplication => ("duplication", "message duplication"),
            Self::Loss => ("loss", "message loss"),
            Self::Reordering => ("reordering", "message reordering"),
        }
    }
}

impl From<FaultEffect> for CauseKind {
    fn from(effect: FaultEffect) -> Self {
        match effect {
            FaultEffect::Cut => Self::Partition,
            FaultEffect::Loss => Self::Loss,
            FaultEffect::Delay | FaultEffect::Duplication | FaultEffect::LateDuplication => Self::Delay,
            FaultEffect::Crash | FaultEffect::CrashAt(_) | FaultEffect::DiskError(_) => Self::Crash,
            FaultEffect::Pause | FaultEffect::Backlog => Self::Pause,
            FaultEffect::SlowSync | FaultEffect::LostSync | FaultEffect::Corruption => Self::DiskFault,
            FaultEffect::WallClock => Self::ClockSkew,
            FaultEffect::ClockRate => Self::ClockDrift,
            FaultEffect::ClientCrash => Self::ClientCrash,
            FaultEffect::SessionEnd => Self::ExpiredSession,
        }
    }
}
