//! Counts the copies that had to leave a queue or a stack before another element could.
//!
//! ```text
//! enqueue a, enqueue a, enqueue b, dequeue → a, dequeue → b     out of order: one a is still in front of b
//! ```
//!
//! With repeated elements it is not known which insert a take belongs to. But the order of leaving still tells.
//! - *Queue*: the k-th take of y takes the k-th y that went in. Let some copies of x have gone in before all but j
//!   inserts of y began, and let j takes of y have returned before another one is called. Then all these copies were
//!   in front of that y, and each has left.
//! - *Stack*: copies of x that went in after all inserts of y were over lie above every y. Each has to leave before a
//!   y can.
//!
//! Takes of unknown outcome count as takes of x.

use anachron_sorted::SortedSet;
use anachron_vocabulary::{OperationId, Value};

use super::super::counting::{CountFact, Quantity};
use super::super::fact::Fact;
use super::super::stretch::{From, Stretch, Times, Until};
use super::super::subject::Subject;
use super::super::words::Voice;
use super::super::{AnomalyKind, Candidate};
use super::attempts::{TOLD, element, ok, spoken_of, told};
use super::{ElementFact, inserted, inserts_of, may_remove, taken};
use crate::{Budget, CoreOperation, Model};

/// Copies of one element that had to leave before another was taken.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ahead {
    /// The element that was taken.
    pub taken: Value,
    /// Who took it.
    pub at: OperationId,
    /// Others that had taken it before `at` began; none in a stack.
    pub gone: Vec<OperationId>,
    /// The element that had to leave first.
    pub inside: Value,
    /// The inserts of its copies, all ok.
    pub inserts: Vec<OperationId>,
}

/// True if there are none twice.
fn are_distinct(ids: &[OperationId]) -> bool {
    ids.iter().collect::<SortedSet<_>>().len() == ids.len()
}

/// Counts those of `others` that were called before all of `inserts`, which are ok, had returned.
fn count_not_behind(subject: &Subject<'_>, others: &[OperationId], inserts: &[OperationId]) -> usize {
    let last = inserts.iter().copied().max_by_key(|&id| subject.record(id).returned());
    last.map_or(0, |last| others.iter().filter(|&&other| !subject.precedes(last, other)).count())
}

impl Ahead {
    /// True if all those copies have left by the time at which `at` takes effect, in every legal order.
    pub(super) fn holds(&self, subject: &Subject<'_>) -> bool {
        let Self { taken: out, at, gone, inside, inserts } = self;
        let is_known = subject.owns(*at)
            && taken(subject, *at) == Some(out)
            && inside != out
            && are_distinct(inserts)
            && inserts
                .iter()
                .all(|&id| subject.owns(id) && subject.is_ok(id) && inserted(subject, id) == Some(inside));
        let others = inserts_of(subject, out, Some(*at));
        is_known
            && match subject.model() {
                Model::Queue => {
                    let went = |&id: &OperationId| {
                        subject.owns(id) && taken(subject, id) == Some(out) && subject.precedes(id, *at)
                    };
                    let early = count_not_behind(subject, &others, inserts);
                    are_distinct(gone) && gone.iter().all(went) && early <= gone.len()
                }
                Model::Stack => {
                    gone.is_empty()
                        && inserts.iter().all(|&id| {
                            subject.precedes(id, *at)
                                && others.iter().all(|&other| subject.precedes(other, id))
                        })
                }
                _ => false,
            }
    }

    /// Where those copies are taken.
    pub(super) fn stretch(&self, subject: &Subject<'_>) -> Stretch {
        let first = self.inserts.iter().copied().min_by_key(|&id| (subject.record(id).call, id));
        let from = match (subject.model(), first) {
            (Model::Stack, Some(first)) => From::Call(first),
            _ => From::Start,
        };
        Stretch { from, until: Until::Before(self.at) }
    }

    pub(super) fn operations(&self) -> Vec<OperationId> {
        std::iter::once(self.at)
            .chain(self.gone.iter().copied())
            .chain(self.inserts.iter().copied())
            .collect()
    }
}

/// The copies of `inside` that had to leave before `at`, the greatest number of them.
fn ahead(subject: &Subject<'_>, at: OperationId, out: &Value, inside: &Value) -> Option<Ahead> {
    let mut others = inserts_of(subject, out, Some(at));
    let copies =
        inserts_of(subject, inside, Some(at)).into_iter().filter(|&id| subject.is_ok(id)).collect::<Vec<_>>();
    let (gone, inserts) = if subject.model() == Model::Stack {
        let above = |&id: &OperationId| {
            subject.precedes(id, at) && others.iter().rev().all(|&other| subject.precedes(other, id))
        };
        (Vec::new(), copies.into_iter().filter(above).collect())
    } else {
        anachron_sorted::by_key(&mut others, |&id| (subject.record(id).call, id));
        let went = |&id: &OperationId| taken(subject, id) == Some(out) && subject.precedes(id, at);
        let mut gone: Vec<OperationId> = subject.possible().filter(went).collect();
        gone.truncate(others.len().saturating_sub(1));
        // `others` is sorted by call, so what precedes the first of them precedes them all.
        let front =
            |&id: &OperationId| others.get(gone.len()).is_none_or(|&other| subject.precedes(id, other));
        let inserts: Vec<OperationId> = copies.into_iter().filter(front).collect();
        // As few of those that had taken one as are needed.
        gone.truncate(count_not_behind(subject, &others, &inserts));
        (gone, inserts)
    };
    let found = Ahead { taken: out.clone(), at, gone, inside: inside.clone(), inserts };
    (!found.inserts.is_empty() && found.holds(subject)).then_some(found)
}

/// Of more operations than this only the last are looked at: the violation is at the end of a counterexample.
const LOOKED_AT: usize = 60;

/// Out of order, counted: copies that were still inside should have left first.
pub(crate) fn left_behind(
    subject: &Subject<'_>,
    core: &[CoreOperation],
    budget: &mut Budget<'_>,
) -> Vec<Candidate> {
    if !matches!(subject.model(), Model::Queue | Model::Stack) {
        return Vec::new();
    }
    let times = Times::of(subject);
    let mut elements = spoken_of(subject, core);
    elements.truncate(subject.compared(LOOKED_AT));
    let mut best: Option<(usize, Ahead, Vec<OperationId>)> = None;
    let ok = ok(subject, core);
    for &at in &ok[ok.len().saturating_sub(subject.compared(LOOKED_AT))..] {
        let Some(out) = taken(subject, at) else { continue };
        for inside in elements.iter().filter(|&inside| inside != out).take_while(|_| !budget.stopped()) {
            let Some(mut found) = ahead(subject, at, out, inside) else { continue };
            let takes = |found: &Ahead| -> Vec<OperationId> {
                let stretch = found.stretch(subject);
                subject
                    .possible()
                    .filter(|&id| may_remove(subject, id, inside) && stretch.may_hold(&times, id))
                    .collect()
            };
            let mut possible = takes(&found);
            if possible.len() >= found.inserts.len() {
                continue;
            }
            if subject.model() == Model::Queue {
                // One more than can have left is enough.
                found.inserts.truncate(possible.len() + 1);
                possible = takes(&found);
            }
            let cost = found.inserts.len() + found.gone.len() + possible.len();
            if best.as_ref().is_none_or(|(least, ..)| cost < *least) {
                best = Some((cost, found, possible));
            }
        }
    }
    best.map(|(_, found, possible)| story(subject, found, possible)).into_iter().collect()
}

fn story(subject: &Subject<'_>, found: Ahead, possible: Vec<OperationId>) -> Candidate {
    let voice = Voice::new(subject);
    let headline = format!("{}, but {} should have been removed first", voice.did(found.at), found.inside);
    let puts = inserts_of(subject, &found.taken, Some(found.at));
    let until = (puts.len() < inserts_of(subject, &found.taken, None).len()).then_some(found.at);
    let mut named = found.operations();
    for crowd in [&puts, &possible] {
        if crowd.len() <= TOLD {
            named.extend(crowd);
        }
    }
    let mut sentences = told(subject, &named);
    sentences.push(element(ElementFact::Inserts { element: found.taken.clone(), inserts: puts, until }));
    let takes = possible.len();
    let stretch = found.stretch(subject);
    sentences.push(vec![Fact::Count(CountFact::Possible {
        quantity: Quantity::Copies(Some(found.inside.clone())),
        stretch,
        raises: false,
        operations: possible,
    })]);
    sentences.push(element(ElementFact::LeftBehind { ahead: found, takes }));
    Candidate { kind: AnomalyKind::OutOfOrder, headline, sentences }
}
