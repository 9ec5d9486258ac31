//! Explains an [`IsolationCounterexample`].
//!
//! ```text
//! Write skew: c1 wrote y=1 and c2 wrote x=1, and neither saw what the other wrote
//!   1. op1: c1 read x=null and wrote y=1.
//!   2. op2: c2 read y=null and wrote x=1.
//!   3. op1 → op2 (rw): op1 read x=null and did not see op2's write of x=1.
//!   …
//! ```

use anachron_vocabulary::OperationId;

use super::explanation::{Explanation, Sentence};
use super::fact::Fact;
use super::kind::AnomalyKind;
use super::render::{self, Renderer, sequence};
use super::sentences::transactions::{NameStyle, level_guarantee};
use super::subject::Subject;
use crate::transactions::counterexample::{DependencyEdge, Evidence, Lemma, Refutation, Relation};
use crate::transactions::{DependencyKind, IsolationCounterexample, IsolationLevel, weakest_counterexample};
use crate::{Budget, CounterexampleOperation, OperationForm};

/// The maximum number of transactions described individually if the only evidence is a search.
const MAX_DESCRIBED: usize = 50;

/// Explains the violation of the weakest isolation level that the transactions do not satisfy.
///
/// The subject does not record whether the initial values of its keys are unknown. If they are, assuming a
/// fixed initial value produces spurious garbage reads. So if the search finds a garbage read that is not the
/// violation in `operations`, the search is repeated with unknown initial values.
pub(super) fn explain_operations(
    subject: &Subject<'_>,
    operations: &[CounterexampleOperation],
    budget: &mut Budget<'_>,
) -> Option<Explanation> {
    let mut find = |initial| weakest_counterexample(subject.history(), subject.key(), initial, budget);
    let with_initial = find(Some(subject.initial()));
    let is_unrelated = |candidate: &IsolationCounterexample| match &candidate.evidence {
        Evidence::Read(read) => operations.iter().all(|op| op.id != read.reader) || operations.len() > 1,
        Evidence::Cycle(_) | Evidence::Search => false,
    };
    let is_garbage = |candidate: &IsolationCounterexample| candidate.kind() == AnomalyKind::Phantom;
    let counterexample = match with_initial {
        Some(with_initial) if is_garbage(&with_initial) && is_unrelated(&with_initial) => {
            find(None).unwrap_or(with_initial)
        }
        with_initial => with_initial?,
    };
    Some(explain(subject, &counterexample))
}

pub(super) fn explain(subject: &Subject<'_>, counterexample: &IsolationCounterexample) -> Explanation {
    let mut numbered = counterexample.transactions().to_vec();
    if counterexample.evidence == Evidence::Search {
        let unchanged = |&id| CounterexampleOperation { id, kept: OperationForm::AsItWas };
        if counterexample.level() == IsolationLevel::STRICT_SERIALIZABLE
            && numbered.iter().all(|&id| subject.includes(id))
            && let Some(mut counted) =
                super::supply::explain(subject, &numbered.iter().map(unchanged).collect::<Vec<_>>())
        {
            counted.kind = counterexample.kind();
            return counted;
        }
        numbered.truncate(MAX_DESCRIBED);
    }
    let renderer = Renderer::numbered(subject, &numbered);
    let mut builder = SentenceBuilder { renderer: &renderer, sentences: Vec::new(), facts: Vec::new() };
    for &id in &numbered {
        builder.add(renderer.describe_transaction(id), Some(Fact::Did(id)));
    }
    if counterexample.is_ambiguous && counterexample.early_read.is_none() {
        let text = "Several of these transactions wrote the same value, so a read has several possible writers. A \
                    search found that every choice violates the level. The following steps assume the most plausible one.";
        builder.add(text.to_owned(), None);
    }
    let level = counterexample.level();
    let mut summary = match &counterexample.evidence {
        _ if let Some(read) = &counterexample.early_read => {
            let text = format!(
                "{}. Whichever write it observed, that violates {}: a transaction cannot observe a write that comes after it.",
                renderer.describe_early_read(read, NameStyle::Labels),
                level.title()
            );
            builder.add(text, None);
            renderer.describe_early_read(read, NameStyle::Clients)
        }
        Evidence::Read(read) => {
            builder.add(
                format!("{}.", renderer.describe_invalid_read(read, NameStyle::Labels)),
                Some(Fact::Misread(read.misread())),
            );
            renderer.describe_invalid_read(read, NameStyle::Clients)
        }
        Evidence::Cycle(refutation) => {
            builder.add_refutation(refutation, true);
            let cycle = builder.cycle(&refutation.cycle);
            let cycle_fact = Fact::Ring(refutation.cycle.iter().map(|edge| Some(edge.from)).collect());
            let guarantee = match counterexample.kind() {
                AnomalyKind::FromTheFuture => "a transaction cannot observe a write that comes after it",
                _ => level_guarantee(level),
            };
            builder
                .add(format!("The cycle {cycle} violates {}: {guarantee}.", level.title()), Some(cycle_fact));
            renderer.summarize_cycle(&refutation.cycle)
        }
        Evidence::Search => {
            let count = counterexample.transactions().len();
            let summary = format!("no execution of {count} transactions satisfies {}", level.title());
            builder.add(format!("A search found that {summary}. It did not find a short proof."), None);
            summary
        }
    };
    // The headline stands alone, so it cannot assume a writer.
    if counterexample.is_ambiguous && counterexample.early_read.is_none() {
        let count = counterexample.transactions().len();
        summary = format!(
            "{count} transactions violate {}, whichever write of a repeated value each read observed",
            level.title()
        );
    }
    let (kind, sentences) = (counterexample.kind(), builder.sentences);
    Explanation::new(kind, summary, sentences, numbered)
}

struct SentenceBuilder<'a> {
    renderer: &'a Renderer<'a>,
    sentences: Vec<Sentence>,
    /// The facts of all sentences so far.
    facts: Vec<Fact>,
}

impl SentenceBuilder<'_> {
    /// Adds a sentence. Its fact is attached only if it holds, given the history and the earlier facts.
    fn add(&mut self, text: String, fact: Option<Fact>) {
        let facts: Vec<Fact> =
            fact.into_iter().filter(|fact| fact.holds(self.renderer.subject, &self.facts)).collect();
        self.facts.extend_from_slice(&facts);
        self.sentences.push(Sentence { facts, text });
    }

    /// Adds the lemmas and edges of a refutation. Only the outermost refutation attaches facts to its
    /// edges, because nested ones depend on an assumption.
    fn add_refutation(&mut self, refutation: &Refutation, is_outermost: bool) {
        refutation.lemmas.iter().for_each(|lemma| self.add_lemma(lemma));
        for edge in &refutation.cycle {
            let (from, to) = (self.label(edge.from), self.label(edge.to));
            let text = format!(
                "{from} → {to} ({}): {}.",
                edge_label(edge.relation),
                self.renderer.describe_edge(edge, NameStyle::Labels)
            );
            let fact =
                edge.dependency(self.renderer.subject.history()).filter(|_| is_outermost).map(|dependency| {
                    match dependency.shown {
                        DependencyKind::Time => Fact::FinishedBefore { earlier: edge.from, later: edge.to },
                        _ => Fact::Depends(dependency),
                    }
                });
            self.add(text, fact);
        }
    }

    fn add_lemma(&mut self, lemma: &Lemma) {
        let (first, second) = (self.label(lemma.first), self.label(lemma.second));
        let premise = format!("{first} and {second} both write {}", Renderer::format_key(&lemma.key));
        let Refutation { lemmas, cycle } = &lemma.opposite;
        let is_assumed = |edge: &DependencyEdge| {
            (edge.from, edge.to, edge.relation)
                == (lemma.second, lemma.first, Relation::WriteWrite { reader: None })
        };
        let reasons = |edges: &mut dyn Iterator<Item = &DependencyEdge>| {
            let reasons = edges
                .filter(|edge| !is_assumed(edge))
                .map(|edge| self.renderer.describe_edge(edge, NameStyle::Labels));
            sequence(&reasons.collect::<Vec<String>>(), ", and ")
        };
        let assumed = cycle.iter().position(is_assumed);
        let text = match assumed {
            _ if !lemmas.is_empty() => {
                self.add(format!("{premise}. Suppose that {second} commits first."), None);
                self.add_refutation(&lemma.opposite, false);
                format!("The cycle {} is forbidden, so {first} commits before {second}.", self.cycle(cycle))
            }
            Some(assumed) if !cycle.iter().any(|edge| edge.relation.is_antidependency()) => {
                let path = &mut cycle[assumed..].iter().chain(&cycle[..assumed]);
                format!("{first} commits before {second}, because {}.", reasons(path))
            }
            _ => format!(
                "{premise}, and {first} must commit first. The opposite order would create the forbidden cycle {}, because {}.",
                self.cycle(cycle),
                reasons(&mut cycle.iter())
            ),
        };
        self.add(text, None);
    }

    fn label(&self, id: OperationId) -> String {
        self.renderer.label(id)
    }

    /// Formats a cycle with the types of its edges: `op1 → op2 → op1 (wr, rw)`.
    fn cycle(&self, cycle: &[DependencyEdge]) -> String {
        let nodes: Vec<String> = cycle.iter().map(|edge| self.label(edge.from)).collect();
        let labels: Vec<String> = cycle.iter().map(|edge| edge_label(edge.relation).to_owned()).collect();
        format!("{} ({})", render::cycle(&nodes), sequence(&labels, ", "))
    }
}

fn edge_label(relation: Relation) -> &'static str {
    match relation {
        Relation::WriteRead => "wr",
        Relation::WriteWrite { .. } => "ww",
        Relation::ReadWrite { .. } => "rw",
        Relation::Session => "session",
        Relation::RealTime => "real time",
    }
}
