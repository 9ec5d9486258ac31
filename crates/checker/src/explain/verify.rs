//! Checks a [`Fact`] against an object's history.
//!
//! Most facts are checked against all operations of the object, not only those of the counterexample, using
//! linear scans and the definition of real-time order. Facts about a search or about how a read splits into
//! appends are checked by rerunning the code that proposed them.

use anachron_vocabulary::OperationId;

use super::checks::{
    all_ok_and_same_kind, are_conflicting_updates, are_unreachable, implies, is_flip_flop, is_impossible,
    is_missing_append, is_set_once, no_writer_between, observed_in_order, required_value, same_set,
    unchanged_value,
};
use super::fact::Fact;
use super::subject::{Subject, value_text};
use super::{appends, counting, cycle, no_order, omitted, projection, tokens};
use crate::transactions::{Dependency, DependencyKind};

impl Fact {
    /// Returns whether the fact is true of the object's entire history or follows from the `earlier` facts,
    /// which must already have been checked.
    #[allow(clippy::too_many_lines)] // one match arm per fact
    pub fn holds(&self, subject: &Subject<'_>, earlier: &[Self]) -> bool {
        match self {
            Self::Did(id) => subject.includes(*id),
            Self::NotNeeded(ids) | Self::TakenForWrites(ids) => {
                ids.iter().all(|&id| subject.includes(id) && subject.is_ok(id))
            }
            Self::AllDid(ids) => all_ok_and_same_kind(subject, ids),
            Self::StillHeld { holder, taker: acquirer } => {
                counting::is_still_held(subject, *holder, *acquirer)
            }
            Self::FinishedBefore { earlier, later } => {
                subject.includes(*earlier) && subject.includes(*later) && subject.precedes(*earlier, *later)
            }
            Self::InTurn(observations) => {
                observations
                    .iter()
                    .all(|(id, observation)| subject.includes(*id) && implies(subject, *id, observation))
                    && observations.windows(2).all(|pair| subject.precedes(pair[0].0, pair[1].0))
            }
            Self::OnlyMakers { value, starts: is_initial, makers: writers, until } => {
                let relevant = |id: &OperationId| until.is_none_or(|until| !subject.precedes(until, *id));
                *is_initial == (subject.initial() == value)
                    && same_set(writers, subject.writers(value).into_iter().filter(relevant))
            }
            Self::NoMakerBetween { value, from, until } => {
                no_writer_between(subject, value, *from, *until) && subject.precedes(*from, *until)
            }
            Self::Refused { value, attempts } => {
                same_set(attempts, subject.failed_writers(value)) && !attempts.is_empty()
            }
            Self::NeverMade { values, makers: writers } => are_unreachable(subject, values, writers),
            Self::MustBeThere { at, since } => required_value(subject, *at, *since)
                .is_some_and(|value| subject.includes(*at) && subject.state_before(*at).is_not(value)),
            Self::CannotSee { at, value, still } => {
                subject.includes(*at)
                    && subject.observed_value(*at) == Some(value)
                    && is_impossible(subject, *at, value, earlier)
                    && still.is_none_or(|since| {
                        unchanged_value(subject, since, *at).is_some_and(|unchanged| unchanged != value)
                    })
            }
            Self::BackAndForth { value, middle, once } => {
                is_flip_flop(value, middle.as_ref(), *once, earlier)
            }
            Self::TwoWays { first, second } => {
                [first, second].into_iter().all(|value| is_set_once(value, earlier))
                    && observed_in_order(earlier, first, second)
                    && observed_in_order(earlier, second, first)
            }
            Self::TooManyWinners { value, winners } => {
                are_conflicting_updates(subject, value, winners, earlier)
            }
            Self::NothingReplaced { append, read } => {
                subject.precedes(*append, *read)
                    && subject
                        .non_failed()
                        .filter(|&id| subject.may_overwrite(id))
                        .all(|id| subject.precedes(id, *append) || subject.precedes(*read, id))
            }
            Self::LacksPiece { append, read } => is_missing_append(subject, *append, *read),
            Self::OnlyGrows => !subject.non_failed().any(|id| subject.may_overwrite(id)),
            Self::NotBeginning { first, second } => {
                let (Some(first_value), Some(second_value)) =
                    (subject.observed_value(*first), subject.observed_value(*second))
                else {
                    return false;
                };
                let (first_text, second_text) = (value_text(first_value), value_text(second_value));
                earlier.contains(&Self::OnlyGrows)
                    && !second_text.starts_with(&first_text)
                    && (subject.precedes(*first, *second) || !first_text.starts_with(&second_text))
            }
            Self::NoCut { read } => appends::split_read(subject, *read) == appends::Split::Impossible,
            Self::OneCut { read, pieces: segments } => {
                appends::split_read(subject, *read) == appends::Split::Unique(segments.clone())
            }
            Self::TooManyPieces { read, piece: suffix, times: count, appends } => {
                same_set(
                    appends,
                    appends::appends_by_suffix(subject, *read).remove(suffix).unwrap_or_default(),
                ) && appends.len() < *count
                    && earlier.iter().any(|fact| {
                        matches!(fact, Self::OneCut { read: split_read, pieces: segments }
                            if split_read == read
                                && segments.iter().skip(1).filter(|segment| *segment == suffix).count()
                                    == *count)
                    })
            }
            Self::Source { read, source, excluded } => cycle::source_holds(subject, *read, *source, excluded),
            Self::BeforeSource { path, source } => {
                cycle::before_source_holds(subject, path, *source, earlier)
            }
            Self::AfterRead { path, read } => cycle::after_read_holds(subject, path, *read, earlier),
            Self::Succession(fact) => fact.holds(subject, earlier),
            Self::Of { register, fact } => projection::holds(subject, register, fact, earlier),
            Self::Count(fact) => fact.holds(subject, earlier),
            Self::NeverGranted(release) => tokens::is_never_granted(subject, *release),
            Self::Depends(dependency) => {
                let known = earlier.iter().filter_map(|fact| match fact {
                    Self::Depends(known) => Some(known.clone()),
                    Self::FinishedBefore { earlier, later } => {
                        Some(Dependency { earlier: *earlier, later: *later, shown: DependencyKind::Time })
                    }
                    _ => None,
                });
                let known: Vec<Dependency> = known.collect();
                dependency.holds_given_write_order(subject.history(), &known)
            }
            Self::Misread(misread) => misread.holds(subject.history(), subject.initial()),
            Self::Element(fact) => fact.holds(subject, earlier),
            Self::Verified(counterexample) => omitted::is_verified(subject, counterexample),
            Self::TokensFall { first, second } => tokens::is_regression(subject, *first, *second),
            Self::Ring(points) => cycle::cycle_holds(points, earlier),
            Self::LongestOrder { order, only: elements, .. } => {
                no_order::replay(subject, order, elements).is_some()
            }
            Self::Blocked { order, next, only: elements } => {
                no_order::is_blocked(subject, order, *next, elements)
            }
            Self::Tried { core: counterexample, configurations, all: exhaustive, only: elements } => {
                let search =
                    no_order::search(subject, counterexample, elements, &mut crate::Budget::default());
                search.linearization.is_none()
                    && search.is_exhaustive == *exhaustive
                    && search.configurations == *configurations
            }
        }
    }
}
