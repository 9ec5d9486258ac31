//! Reduces a cause to what a smaller run must share with it to show the same thing.

use std::fmt;

use anachron_environment::Fault;
use anachron_sorted::SortedSet;

use super::CauseKind;
use super::chain::Chain;
use super::faults::Faults;
use crate::phrases::list;
use crate::trace_index::Fate;

/// A cause without its nodes, times and values.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Mechanism {
    /// What became of an update or a grant.
    effects: SortedSet<CauseKind>,
    /// The kinds of cited fault that brought that about.
    faults: SortedSet<CauseKind>,
}

impl Mechanism {
    pub(super) fn new(chain: &Chain<'_>, cited: &Faults) -> Self {
        let mut effects = chain.lock_effects.clone();
        effects.extend(chain.followed.iter().filter_map(|&(_, _, fate)| effect(fate)));
        let mut faults = SortedSet::new();
        for &index in cited.intersection(&chain.faults_on_path()) {
            if let Some(setting) = chain.setting(index) {
                faults.insert(setting.kind());
            } else if let Some((environment, number)) =
                chain.environment.zip(chain.trace.faults[index].number)
            {
                let parts = environment.faults[number].fault.parts();
                faults.extend(parts.iter().filter_map(Fault::effect).map(CauseKind::from));
            }
        }
        Self { effects, faults }
    }

    pub(super) fn kinds(&self) -> impl Iterator<Item = CauseKind> {
        self.effects.iter().chain(self.faults.iter()).copied()
    }

    /// Returns whether this has some of the original's effects and kinds of fault, and no others.
    pub(super) fn is_part_of(&self, original: &Self) -> bool {
        self.has_effects_of(original) && is_part(&self.faults, &original.faults)
    }

    /// Like [`is_part_of`](Self::is_part_of), for the run of a script. Its steps hold back messages and syncs without a fault, so
    /// they take the place of the faults that only do that.
    pub(super) fn is_scripted_part_of(&self, original: &Self) -> bool {
        use CauseKind::{Delay, DiskFault, Duplication, Loss, Reordering};
        let needs_no_fault =
            |kind: &CauseKind| matches!(kind, Delay | DiskFault | Duplication | Loss | Reordering);
        self.is_part_of(original)
            || self.has_effects_of(original)
                && self.faults.is_empty()
                && original.faults.iter().any(needs_no_fault)
    }

    pub(super) fn has_effects_of(&self, original: &Self) -> bool {
        is_part(&self.effects, &original.effects)
    }
}

fn is_part(part: &SortedSet<CauseKind>, whole: &SortedSet<CauseKind>) -> bool {
    part.iter().all(|kind| whole.contains(kind)) && part.is_empty() == whole.is_empty()
}

fn effect(fate: Fate) -> Option<CauseKind> {
    Some(match fate {
        Fate::Absent => CauseKind::MissingUpdate,
        Fate::Unapplied { .. } => CauseKind::UnappliedUpdate,
        Fate::Unstored { .. } | Fate::Truncated { .. } => CauseKind::DiscardedUpdate,
        Fate::Outranked { .. } | Fate::Overwritten { .. } => CauseKind::OutrankedUpdate,
        Fate::LostInCrash { .. } => CauseKind::ErasedUpdate,
        Fate::Unknown | Fate::Held => return None,
    })
}

/// Formats as `an expired lease, due to a pause`. Empty if nothing is known.
impl fmt::Display for Mechanism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts: Vec<String> = [&self.effects, &self.faults]
            .into_iter()
            .filter(|kinds| !kinds.is_empty())
            .map(|kinds| list(&kinds.iter().map(|kind| kind.noun().to_owned()).collect::<Vec<_>>()))
            .collect();
        f.write_str(&parts.join(", due to "))
    }
}
