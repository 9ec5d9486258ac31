//! Explains violations of multi-register objects, by projecting onto one register or by finding a cycle
//! across several.
//!
//! ```text
//! w(x=1, y=1) ├──┤     r(x, y)→(1, 0)     the read follows the write for x, but precedes it for y
//! ```
//!
//! A linearization of all registers is also a linearization of each one alone. A violation on one register is
//! therefore a violation of the object, and the register detectors apply unchanged, with their facts wrapped
//! in [`Fact::Of`]. The remaining violations may form a cycle across several registers.
//!
//! If an operation lists a register twice, a read uses the first occurrence and a write uses the last.

use std::sync::Arc;

use anachron_history::{History, Names};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use super::candidate::{Candidate, ids_of};
use super::cycle;
use super::detectors::REGISTER_DETECTORS;
use super::fact::Fact;
use super::kind::AnomalyKind;
use super::render::Renderer;
use super::subject::Subject;
use crate::{Budget, CounterexampleOperation, Model};

/// Projects the object's history onto one register. Operation IDs are preserved, and operations that do not
/// access the register become failed reads of a placeholder key.
fn project(subject: &Subject<'_>, register: &str) -> History {
    let original = subject.history();
    let mut history = History {
        records: original.records.clone(),
        keys: Names::default(),
        clients: original.clients.clone(),
        time_unit: original.time_unit,
        time_decimals: original.time_decimals,
    };
    let (register_key, other_key) = (Key(history.keys.intern(register)), Key(history.keys.intern("")));
    for record in &mut history.records {
        let is_relevant = record.key == subject.key();
        let projected = match (&record.operation, &record.outcome) {
            (Operation::MultiRead(names), outcome) if is_relevant => {
                names.iter().position(|name| **name == *register).map(|index| {
                    let outcome = match outcome {
                        Outcome::Ok(Reply::Value(Value::List(values))) => {
                            Outcome::Ok(Reply::Value(values.get(index).cloned().unwrap_or_default()))
                        }
                        other => other.clone(),
                    };
                    (Operation::Read, outcome)
                })
            }
            (Operation::MultiWrite(pairs), outcome) if is_relevant => {
                let last = pairs.iter().rev().find(|(name, _)| **name == *register);
                last.map(|(_, value)| (Operation::Write(value.clone()), outcome.clone()))
            }
            _ => None,
        };
        record.key = if projected.is_some() { register_key } else { other_key };
        (record.operation, record.outcome) = projected.unwrap_or((Operation::Read, Outcome::Failed));
    }
    history
}

fn projected_subject<'a>(history: &'a History, subject: &Subject<'_>) -> Subject<'a> {
    Subject::new(history, Key(0), Model::Register, subject.initial().clone()).with_origin(subject.origin())
}

/// Returns the earlier facts, with those about `register` unwrapped from [`Fact::Of`].
fn unwrap_facts(register: &str, earlier: &[Fact]) -> Vec<Fact> {
    let unwrap = |fact: &Fact| match fact {
        Fact::Of { register: other, fact } if **other == *register => (**fact).clone(),
        other => other.clone(),
    };
    earlier.iter().map(unwrap).collect()
}

/// Checks [`Fact::Of`]: `fact` holds in the projection onto `register`.
pub(crate) fn holds(subject: &Subject<'_>, register: &str, fact: &Fact, earlier: &[Fact]) -> bool {
    let history = project(subject, register);
    subject.model() == Model::MultiRegister
        && fact.holds(&projected_subject(&history, subject), &unwrap_facts(register, earlier))
}

/// Returns the sentence for [`Fact::Of`].
pub(crate) fn describe(renderer: &Renderer<'_>, register: &str, fact: &Fact) -> String {
    let history = project(renderer.subject, register);
    let text = renderer.with_subject(&projected_subject(&history, renderer.subject)).describe_fact(fact);
    match fact {
        Fact::Source { .. }
        | Fact::BeforeSource { .. }
        | Fact::AfterRead { .. }
        | Fact::InTurn(_)
        | Fact::OnlyMakers { .. } => {
            format!("Register {}: {text}", history.key_name(Key(0)).escape_debug())
        }
        _ => text,
    }
}

/// Returns the registers that the counterexample's operations access.
fn registers(subject: &Subject<'_>, ids: &[OperationId]) -> SortedSet<Arc<str>> {
    ids.iter()
        .flat_map(|&id| match &subject.record(id).operation {
            Operation::MultiRead(names) => names.to_vec(),
            Operation::MultiWrite(pairs) => pairs.iter().map(|(name, _)| Arc::clone(name)).collect(),
            _ => Vec::new(),
        })
        .collect()
}

/// Wraps a fact about one register in [`Fact::Of`]. [`Fact::Did`] and [`Fact::FinishedBefore`] concern entire
/// operations, so they are left unchanged.
fn wrap_fact(register: &Arc<str>, fact: Fact) -> Fact {
    match fact {
        Fact::Did(_) | Fact::FinishedBefore { .. } => fact,
        fact => Fact::Of { register: Arc::clone(register), fact: Box::new(fact) },
    }
}

/// Runs the register detectors on each register separately.
pub(crate) fn find_per_register(
    subject: &Subject<'_>,
    counterexample: &[CounterexampleOperation],
    budget: &mut Budget<'_>,
) -> Vec<Candidate> {
    let mut candidates = Vec::new();
    for register in registers(subject, &ids_of(counterexample)) {
        let history = project(subject, &register);
        let projection = projected_subject(&history, subject);
        let counterexample: Vec<CounterexampleOperation> =
            counterexample.iter().copied().filter(|op| projection.includes(op.id)).collect();
        for candidate in REGISTER_DETECTORS
            .iter()
            .flat_map(|detector| detector.propose(&projection, &counterexample, budget))
        {
            let wrap = |facts: Vec<Fact>| facts.into_iter().map(|fact| wrap_fact(&register, fact)).collect();
            let sentences = candidate.sentences.into_iter().map(wrap).collect();
            candidates.push(Candidate { sentences, ..candidate });
        }
    }
    candidates
}

/// Finds a cycle across several registers. A cycle of one read and one write is a fractured read.
pub(crate) fn find_cycle(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let names: Vec<Arc<str>> = registers(subject, ids).into_iter().collect();
    let histories: Vec<History> = names.iter().map(|name| project(subject, name)).collect();
    let projections: Vec<(Arc<str>, Subject<'_>)> = names
        .iter()
        .cloned()
        .zip(histories.iter().map(|history| projected_subject(history, subject)))
        .collect();
    let Some((points, mut candidate)) = cycle::find_cycle_across(subject, &projections, ids, &wrap_fact)
    else {
        return Vec::new();
    };
    if let &[Some(first), Some(second)] = points.as_slice() {
        let is_read = |id: OperationId| subject.record(id).operation.is_read();
        if is_read(first) != is_read(second) {
            let (read, write) = if is_read(first) { (first, second) } else { (second, first) };
            let renderer = Renderer::new(subject);
            candidate.kind = AnomalyKind::FracturedRead;
            candidate.headline = format!(
                "{}, which reflects only part of the atomic update in which {}",
                renderer.operation(read),
                renderer.operation(write)
            );
        }
    }
    vec![candidate]
}
