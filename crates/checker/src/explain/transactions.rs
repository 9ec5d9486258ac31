//! Explains a [`Counterexample`] to an isolation level.
//!
//! ```text
//! Write skew: c1 wrote y=1 and c2 wrote x=1, and neither saw what the other wrote
//!   1. op1: c1 read x=null and wrote y=1.
//!   2. op2: c2 read y=null and wrote x=1.
//!   3. op1 → op2 (rw): op1 read x=null, without op2's write of x=1.
//!   …
//! ```

use anachron_vocabulary::OperationId;

use super::sentences::transactions::{Names, rule};
use super::subject::Subject;
use super::words::{self, Voice, sequence};
use super::{Explanation, Fact, Sentence};
use crate::transactions::counterexample::{Evidence, Lemma, Link, Refutation, Relation};
use crate::transactions::{Counterexample, Shown, weakest_counterexample};
use crate::{Budget, CoreOperation};

/// The most transactions that an explanation describes one by one.
const MAX_DESCRIBED: usize = 50;

/// Explains the weakest level that an object violates.
///
/// The subject does not say whether its keys may start with any value. If they may, the core is about a different
/// anomaly than the garbage reads that the fixed initial value leads to.
pub(super) fn explain_core(
    subject: &Subject<'_>,
    core: &[CoreOperation],
    budget: &mut Budget<'_>,
) -> Option<Explanation> {
    let mut find = |initial| weakest_counterexample(subject.history(), subject.key(), initial, budget);
    let fixed = find(Some(subject.initial()));
    let is_beside_core = |one: &Counterexample| match &one.evidence {
        Evidence::Read(read) => core.iter().all(|kept| kept.id != read.reader) || core.len() > 1,
        Evidence::Cycle(_) | Evidence::Search => false,
    };
    let is_garbage = |one: &Counterexample| one.kind() == super::AnomalyKind::Phantom;
    let counterexample = match fixed {
        Some(fixed) if is_garbage(&fixed) && is_beside_core(&fixed) => find(None).unwrap_or(fixed),
        fixed => fixed?,
    };
    Some(explain(subject, &counterexample))
}

pub(super) fn explain(subject: &Subject<'_>, counterexample: &Counterexample) -> Explanation {
    let mut numbered = counterexample.transactions().to_vec();
    if counterexample.evidence == Evidence::Search {
        numbered.truncate(MAX_DESCRIBED);
    }
    let voice = Voice::numbered(subject, &numbered);
    let mut narrator = Narrator { voice: &voice, sentences: Vec::new(), facts: Vec::new() };
    for &id in &numbered {
        narrator.add(voice.say_transaction(id), Some(Fact::Did(id)));
    }
    if counterexample.is_ambiguous {
        let text = "Several of these transactions wrote the same value, so a read has several possible writers. A \
                    search found that every choice violates the level. The following steps assume the most plausible one.";
        narrator.add(text.to_owned(), None);
    }
    let level = counterexample.level();
    let summary = match &counterexample.evidence {
        Evidence::Read(read) => {
            narrator.add(
                format!("{}.", voice.say_invalid_read(read, Names::Marks)),
                Some(Fact::Misread(read.misread())),
            );
            voice.say_invalid_read(read, Names::Clients)
        }
        Evidence::Cycle(refutation) => {
            narrator.add_refutation(refutation, true);
            let cycle = narrator.cycle(&refutation.cycle);
            let ring = Fact::Ring(refutation.cycle.iter().map(|link| Some(link.from)).collect());
            narrator
                .add(format!("The cycle {cycle} violates {}: {}.", level.title(), rule(level)), Some(ring));
            voice.summarize_cycle(&refutation.cycle)
        }
        Evidence::Search => {
            let count = counterexample.transactions().len();
            let summary = format!("no execution of {count} transactions satisfies {}", level.title());
            narrator.add(format!("A search found that {summary}. It did not find a short proof."), None);
            summary
        }
    };
    let (kind, sentences) = (counterexample.kind(), narrator.sentences);
    Explanation { kind, headline: format!("{}: {summary}", kind.title()), sentences, numbered, extent: None }
}

struct Narrator<'a> {
    voice: &'a Voice<'a>,
    sentences: Vec<Sentence>,
    /// The facts of all sentences so far.
    facts: Vec<Fact>,
}

impl Narrator<'_> {
    /// Adds a sentence. Its fact is attached only if it can be checked against the history and the earlier facts.
    fn add(&mut self, text: String, fact: Option<Fact>) {
        let facts: Vec<Fact> =
            fact.into_iter().filter(|fact| fact.holds(self.voice.subject, &self.facts)).collect();
        self.facts.extend_from_slice(&facts);
        self.sentences.push(Sentence { facts, text });
    }

    /// Adds the lemmas and edges of a refutation. Only the outermost one states facts: the others are hypothetical.
    fn add_refutation(&mut self, refutation: &Refutation, is_outermost: bool) {
        refutation.lemmas.iter().for_each(|lemma| self.add_lemma(lemma));
        for link in &refutation.cycle {
            let (from, to) = (self.mark(link.from), self.mark(link.to));
            let text = format!(
                "{from} → {to} ({}): {}.",
                label(link.relation),
                self.voice.say_link(link, Names::Marks)
            );
            let fact =
                link.dependency(self.voice.subject.history()).filter(|_| is_outermost).map(|dependency| {
                    match dependency.shown {
                        Shown::Time => Fact::FinishedBefore { earlier: link.from, later: link.to },
                        _ => Fact::Depends(dependency),
                    }
                });
            self.add(text, fact);
        }
    }

    fn add_lemma(&mut self, lemma: &Lemma) {
        let (first, second) = (self.mark(lemma.first), self.mark(lemma.second));
        let both = format!("{first} and {second} both write {}", Voice::key(&lemma.key));
        let Refutation { lemmas, cycle } = &lemma.opposite;
        let is_assumed = |link: &Link| {
            (link.from, link.to, link.relation)
                == (lemma.second, lemma.first, Relation::WriteWrite { reader: None })
        };
        let reasons = |links: &mut dyn Iterator<Item = &Link>| {
            let reasons =
                links.filter(|link| !is_assumed(link)).map(|link| self.voice.say_link(link, Names::Marks));
            sequence(&reasons.collect::<Vec<String>>(), ", and ")
        };
        let assumed = cycle.iter().position(is_assumed);
        let text = match assumed {
            _ if !lemmas.is_empty() => {
                self.add(format!("{both}. Suppose that {second} commits first."), None);
                self.add_refutation(&lemma.opposite, false);
                format!("The cycle {} is forbidden, so {first} commits before {second}.", self.cycle(cycle))
            }
            Some(assumed) if !cycle.iter().any(|link| link.relation.is_antidependency()) => {
                let path = &mut cycle[assumed..].iter().chain(&cycle[..assumed]);
                format!("{first} commits before {second}, because {}.", reasons(path))
            }
            _ => format!(
                "{both}, and {first} must commit first. The opposite order closes the forbidden cycle {}, because {}.",
                self.cycle(cycle),
                reasons(&mut cycle.iter())
            ),
        };
        self.add(text, None);
    }

    fn mark(&self, id: OperationId) -> String {
        self.voice.mark(id)
    }

    /// Formats a cycle with the types of its edges: `op1 → op2 → op1 (wr, rw)`.
    fn cycle(&self, cycle: &[Link]) -> String {
        let marks: Vec<String> = cycle.iter().map(|link| self.mark(link.from)).collect();
        let labels: Vec<String> = cycle.iter().map(|link| label(link.relation).to_owned()).collect();
        format!("{} ({})", words::cycle(&marks), sequence(&labels, ", "))
    }
}

fn label(relation: Relation) -> &'static str {
    match relation {
        Relation::WriteRead => "wr",
        Relation::WriteWrite { .. } => "ww",
        Relation::ReadWrite { .. } => "rw",
        Relation::Session => "session",
        Relation::RealTime => "real time",
    }
}
