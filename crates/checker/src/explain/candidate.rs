//! Checks the argument that a detector proposes and renders it as an [`Explanation`].

use anachron_vocabulary::OperationId;

use super::explanation::{Explanation, Sentence, all_hold};
use super::fact::{Fact, Point};
use super::kind::AnomalyKind;
use super::render::Renderer;
use super::sentences::polls::PollAnomaly;
use super::sentences::siblings::SiblingRead;
use super::subject::Subject;
use crate::CounterexampleOperation;

/// An explanation that has not been checked yet.
pub(crate) struct Candidate {
    pub(super) kind: AnomalyKind,
    /// The headline, without the kind's title.
    pub(super) headline: String,
    pub(super) sentences: Vec<Vec<Fact>>,
}

impl Candidate {
    /// Returns the explanation if all facts hold.
    pub(super) fn check(self, subject: &Subject<'_>) -> Option<Explanation> {
        all_hold(subject, self.sentences.iter()).then(|| self.into_explanation(subject))
    }

    /// Renders the facts without checking them.
    pub(super) fn into_explanation(self, subject: &Subject<'_>) -> Explanation {
        let mut numbered: Vec<OperationId> =
            self.sentences.iter().flatten().flat_map(Fact::operations).collect();
        anachron_sorted::by_key(&mut numbered, |&id| subject.call_order(id));
        numbered.dedup();
        let renderer = Renderer::numbered(subject, &numbered);
        let garbage_read = match self.sentences.first().map(Vec::as_slice) {
            Some(&[Fact::Did(read)]) if self.kind == AnomalyKind::Phantom => Some(read),
            _ => None,
        };
        if let Some(poll) = garbage_read.and_then(|read| PollAnomaly::parse(subject, read)) {
            let (summary, sentences) = (poll.summary(&renderer), poll.sentences(&renderer, self.sentences));
            return Explanation::new(self.kind, summary, sentences, numbered).with_title(poll.title());
        }
        if let Some(siblings) = garbage_read.and_then(|read| SiblingRead::parse(subject, read)) {
            let (summary, sentences) =
                (siblings.summary(&renderer), siblings.sentences(&renderer, self.sentences));
            return Explanation::new(self.kind, summary, sentences, numbered).with_title("Sibling read");
        }

        let step = |facts: Vec<Fact>| Sentence {
            text: if subject.needs_text { renderer.describe_step(&facts) } else { String::new() },
            facts,
        };
        let sentences = self.sentences.into_iter().map(step).collect();
        Explanation::new(self.kind, self.headline, sentences, numbered)
    }
}

/// Returns the step that presents `id`, and that says so if `previous` returned before it started.
pub(super) fn step_after(subject: &Subject<'_>, previous: Point, id: OperationId) -> Vec<Fact> {
    let predecessor = previous.filter(|&previous| subject.precedes(previous, id));
    let order = predecessor.map(|earlier| Fact::FinishedBefore { earlier, later: id });
    std::iter::once(Fact::Did(id)).chain(order).collect()
}

pub(super) fn ids_of(counterexample: &[CounterexampleOperation]) -> Vec<OperationId> {
    counterexample.iter().map(|op| op.id).collect()
}
