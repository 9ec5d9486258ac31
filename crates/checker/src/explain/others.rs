//! Tells a core together with the operations that it leaves out.
//!
//! ```text
//! When ② had finished, x could only be 1 or 2. From then until ③ had finished, x could only be 2, but C got 3.
//! ```
//!
//! A core that is judged together with the others, or from any state, has no longest order to show, because the
//! others may take effect in between. So this says what the object can hold whenever an operation of the core
//! returns, up to the return that nothing can meet. The values are those of the check itself
//! (`proof/with_others.rs`). They may be too many, never too few, so "can only be" is true of every order. Which
//! operation made which value possible is not told: many may have.

use anachron_vocabulary::OperationId;

use super::fact::Fact;
use super::no_order::weakened;
use super::subject::Subject;
use super::words::{Voice, count_of, these_operations};
use super::{AnomalyKind, Candidate};
use crate::proof::{Moment, moments, verify_core};
use crate::{CheckOptions, Core, CoreOperation, Kept, Start};

/// Up to this many operations are told one by one.
const TOLD_OPERATIONS: usize = 12;
/// As many returns are told, the last ones.
const TOLD_MOMENTS: usize = 6;

/// What is true of an object whatever those do that a core leaves out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum OthersFact {
    /// Premise: the core's operations took effect as they were kept (one kept as unknown between its call and its return, or
    /// never), and each of these many others between its call and its return, any number of times or never.
    OthersAct {
        /// The core.
        core: Vec<CoreOperation>,
        /// How many operations it leaves out.
        others: usize,
    },
    /// When one of the core had returned, the object could only hold this.
    CanHold(Moment),
    /// Conclusion: one of the core can't have taken effect before it returned.
    CannotBePlaced {
        /// The moment at which it returned.
        moment: Moment,
        /// How many returns had been met before.
        met: usize,
    },
    /// The core proves that there is no order of all, as the verifier's rules say: by themselves, where it has to be judged
    /// from the initial state because its operations have none.
    Verified(Core),
}

fn options(subject: &Subject<'_>) -> CheckOptions {
    CheckOptions::new(subject.model()).initial(subject.initial().clone())
}

/// What the judgement of the core goes through; nothing if that is not how it is judged.
fn moments_of(subject: &Subject<'_>, core: &[CoreOperation]) -> Vec<Moment> {
    moments(subject.history(), &options(subject), subject.key(), core).unwrap_or_default()
}

/// How many operations the core leaves out.
pub(super) fn left_out(subject: &Subject<'_>, core: &[CoreOperation]) -> usize {
    subject.possible().filter(|id| core.iter().all(|kept| kept.id != *id)).count()
}

impl OthersFact {
    /// True if the fact is true of the whole history, or follows from the facts before it.
    pub(crate) fn holds(&self, subject: &Subject<'_>, earlier: &[Fact]) -> bool {
        // All moments of the core that is spoken of.
        let all = || {
            let core = earlier.iter().find_map(|fact| match fact {
                Fact::Others(Self::OthersAct { core, .. }) => Some(core),
                _ => None,
            });
            core.map_or_else(Vec::new, |core| moments_of(subject, core))
        };
        match self {
            Self::OthersAct { core, others } => {
                core.iter().all(|kept| subject.owns(kept.id)) && left_out(subject, core) == *others
            }
            Self::CanHold(moment) => all().contains(moment),
            Self::CannotBePlaced { moment, met } => {
                let all = all();
                all.len() == met + 1 && all.last() == Some(moment) && moment.with.is_empty()
            }
            Self::Verified(core) => {
                verify_core(subject.history(), &options(subject), subject.key(), core).is_ok()
            }
        }
    }

    /// The operations that the fact names.
    pub(crate) fn operations(&self) -> Vec<OperationId> {
        let ids = |core: &[CoreOperation]| core.iter().map(|kept| kept.id).collect();
        match self {
            Self::OthersAct { core, .. } => ids(core),
            Self::Verified(core) => ids(&core.operations),
            Self::CanHold(moment) | Self::CannotBePlaced { moment, .. } => vec![moment.returned],
        }
    }
}

/// That the core may leave out whatever it leaves out, if it leaves out anything and the verifier agrees.
pub(crate) fn left_out_rightly(subject: &Subject<'_>, operations: &[CoreOperation]) -> Option<Fact> {
    let core = Core { operations: operations.to_vec(), ..Core::default() };
    let fact = Fact::Others(OthersFact::Verified(core));
    (left_out(subject, operations) > 0 && fact.holds(subject, &[])).then_some(fact)
}

/// The account of a core that does not start at the initial state, or of one that is judged together with the others.
pub(crate) fn account(
    subject: &Subject<'_>,
    operations: Vec<CoreOperation>,
    start: Start,
) -> Option<Candidate> {
    let voice = Voice::new(subject);
    let (count, others) = (operations.len(), left_out(subject, &operations));
    let mut sentences = Vec::new();
    let mut operations = operations;
    operations
        .sort_by_key(|kept| (subject.record(kept.id).call, subject.record(kept.id).returned(), kept.id));
    if count <= TOLD_OPERATIONS {
        sentences.extend(operations.iter().map(|kept| vec![Fact::Did(kept.id)]));
    }
    sentences.extend(weakened(subject, &operations, Kept::AsWrite));
    let mut moments = moments_of(subject, &operations);
    if let Some(last) = moments.pop() {
        sentences.push(vec![Fact::Others(OthersFact::OthersAct { core: operations, others })]);
        let met = moments.len();
        let told = moments.into_iter().skip(met.saturating_sub(TOLD_MOMENTS));
        sentences.extend(told.map(|moment| vec![Fact::Others(OthersFact::CanHold(moment))]));
        sentences.push(vec![Fact::Others(OthersFact::CannotBePlaced { moment: last, met })]);
    } else {
        let verified = Fact::Others(OthersFact::Verified(Core { operations, start, ..Core::default() }));
        if !verified.holds(subject, &[]) {
            return None;
        }
        sentences.push(vec![verified]);
    }
    let headline = format!(
        "{} on {} cannot be linearized, regardless of the other {others}",
        these_operations(count),
        voice.object(),
        others = count_of(others, "operation"),
    );
    Some(Candidate { kind: AnomalyKind::NoOrder, headline, sentences })
}
