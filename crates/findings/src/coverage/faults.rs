//! The classes of fault that the runs of a search have had.
//!
//! A search that draws its scenarios lists no faults in advance, and the user's settings may exclude whole classes of them:
//!
//! ```text
//! note: not tested, because no run had any: crashes, pauses, clock jumps
//! ```

use anachron_environment::{Fault, FaultEffect};
use serde::{Deserialize, Serialize};

use super::SearchNote;

/// A set of classes, with a bit for each. Sweep files store these bits.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct FaultClasses(u8);

impl FaultClasses {
    const PARTITIONS: Self = Self(1);
    const CRASHES: Self = Self(2);
    const PAUSES: Self = Self(4);
    const CLOCK_JUMPS: Self = Self(8);

    /// Returns the classes of some faults and of their parts.
    pub fn of<'a>(faults: impl IntoIterator<Item = &'a Fault>) -> Self {
        faults.into_iter().map(Self::of_one).fold(Self::default(), Self::union)
    }

    fn of_one(fault: &Fault) -> Self {
        match fault {
            Fault::Together(parts) | Fault::AtLeader(parts) => Self::of(parts),
            Fault::Acknowledged { fault, .. } | Fault::AtRandom { fault, .. } => Self::of_one(fault),
            _ => match fault.effect() {
                Some(FaultEffect::Cut) => Self::PARTITIONS,
                Some(FaultEffect::Crash | FaultEffect::CrashAt(_)) => Self::CRASHES,
                Some(FaultEffect::Pause) if fault.node().is_some() => Self::PAUSES,
                Some(FaultEffect::WallClock) => Self::CLOCK_JUMPS,
                _ => Self::default(),
            },
        }
    }

    pub(super) fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    /// Returns a note that names the classes which are not in the set, if there are any.
    pub(super) fn note(self) -> Option<SearchNote> {
        let all = [
            (Self::PARTITIONS, "partitions"),
            (Self::CRASHES, "crashes"),
            (Self::PAUSES, "pauses"),
            (Self::CLOCK_JUMPS, "clock jumps"),
        ];
        let absent = all.into_iter().filter(|(class, _)| self.0 & class.0 == 0);
        let names: Vec<&str> = absent.map(|(_, name)| name).collect();
        if names.is_empty() {
            return None;
        }
        let text = format!("not tested, because no run had any: {}", names.join(", "));
        Some(SearchNote::new("absent-faults", &text, ""))
    }
}
