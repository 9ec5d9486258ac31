//! Identifies the anomalous result and the operation that it contradicts. All timelines highlight these two.
//!
//! ```text
//! C read 5 after 10 had been written        actual 5, expected 10
//! Ann read a3, Bob read b2 concurrently     the values contradict each other; neither is the expected one
//! ```

use anachron_checker::explain::{Explanation, Fact};
use anachron_history::History;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use crate::ReportInput;

/// The highlight of a value or an operation in a violation.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Tone {
    /// No highlight.
    #[default]
    Plain,
    /// The expected value.
    Want,
    /// The anomalous result.
    Got,
}

impl Tone {
    /// Returns the name used in HTML reports: `want`, `got` or an empty string.
    pub fn name(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Want => "want",
            Self::Got => "got",
        }
    }
}

/// The anomalous operation of a counterexample and the operation that it contradicts, with their values.
#[derive(Clone, Debug)]
pub struct Contradiction<'a> {
    /// The operations of the counterexample, or of a linearization.
    pub numbered: &'a [OperationId],
    /// The anomalous operation, which cannot be linearized.
    pub wrong: Option<OperationId>,
    /// The value that the anomalous operation read or wrote.
    pub got: Option<&'a Value>,
    /// The operation that the anomalous one should have observed.
    pub missed: Option<OperationId>,
    /// The expected value, which the missed operation read or wrote.
    pub due: Option<&'a Value>,
    /// The two opposing orders, if each of two values would have to precede the other. Each order is given as
    /// the first and last of the operations that imply it. In this case neither value is the expected one,
    /// and both results are anomalous.
    pub parted: Option<[[OperationId; 2]; 2]>,
}

impl<'a> Contradiction<'a> {
    pub(crate) fn new(input: &ReportInput<'a>) -> Self {
        let mut marks = input.marks();
        // In a cycle with no real-time edge, no single transaction is the anomalous one.
        marks.wrong = marks.wrong.filter(|_| !is_data_only_cycle(input));
        let opposing = input.explanation.and_then(opposing_orders);
        let counterpart = opposing.and_then(|orders| {
            let last = orders.map(|[_, last]| last);
            let index = last.iter().position(|&id| marks.wrong == Some(id))?;
            Some(last[1 - index])
        });
        let missed =
            counterpart.or_else(|| marks.wrong.and_then(|anomalous| missed_operation(input, anomalous)));
        let value = |id: OperationId| operation_value(input.history, id);
        Self {
            numbered: marks.numbered,
            wrong: marks.wrong,
            got: marks.wrong.and_then(value),
            missed,
            due: missed.and_then(value),
            parted: opposing.filter(|_| counterpart.is_some()),
        }
    }

    /// Returns the highlight of an operation.
    pub fn tone(&self, id: OperationId) -> Tone {
        match id {
            _ if self.wrong == Some(id) => Tone::Got,
            _ if self.missed == Some(id) => self.expected_tone(),
            _ => Tone::Plain,
        }
    }

    /// Returns the highlight of the expected value. If two values contradict each other, both are highlighted
    /// as anomalous.
    pub(crate) fn expected_tone(&self) -> Tone {
        if self.parted.is_some() { Tone::Got } else { Tone::Want }
    }
}

/// Returns the last numbered operation that precedes `anomalous` and wrote or read a different value,
/// preferring writes. For a lock, returns the previous acquire.
fn missed_operation(input: &ReportInput<'_>, anomalous: OperationId) -> Option<OperationId> {
    let history = input.history;
    let actual = operation_value(history, anomalous);
    let is_lock = history.record(anomalous).operation == Operation::Acquire;
    let differs = |id: OperationId| match operation_value(history, id) {
        Some(value) => Some(value) != actual,
        None => is_lock && history.record(id).operation == Operation::Acquire,
    };
    let numbered = input.marks().numbered.iter().copied();
    let earlier =
        numbered.filter(|&id| id != anomalous && history.record(id).precedes(history.record(anomalous)));
    earlier.filter(|&id| differs(id)).max_by_key(|&id| {
        let record = history.record(id);
        (!record.operation.is_read(), record.end, id)
    })
}

/// Returns the value that an operation returned or wrote, or `None` if it failed, returned false or has no
/// such value.
pub fn operation_value(history: &History, id: OperationId) -> Option<&Value> {
    let record = history.record(id);
    match &record.outcome {
        Outcome::Ok(Reply::Answer(false)) | Outcome::Failed => None,
        Outcome::Ok(Reply::Value(value)) => Some(value),
        _ => written_value(&record.operation),
    }
}

/// Returns the value or element that an operation writes if it takes effect.
pub(crate) fn written_value(operation: &Operation) -> Option<&Value> {
    match operation {
        Operation::Write(value)
        | Operation::CompareAndSet { new: value, .. }
        | Operation::Append(value)
        | Operation::Enqueue(value)
        | Operation::Push(value)
        | Operation::Add(value)
        | Operation::Insert(value)
        | Operation::Claim(value) => Some(value),
        _ => None,
    }
}

/// Returns the two opposing orders if each of two values would have to precede the other. Each order is given
/// as the first and last of the operations that imply it.
fn opposing_orders(explanation: &Explanation) -> Option<[[OperationId; 2]; 2]> {
    let facts = || explanation.sentences.iter().flat_map(|sentence| &sentence.facts);
    let orders: Vec<[OperationId; 2]> = facts()
        .filter_map(|fact| match fact {
            Fact::InTurn(sequence) => Some([sequence.first()?.0, sequence.last()?.0]),
            _ => None,
        })
        .collect();
    let is_mutual = facts().any(|fact| matches!(fact, Fact::TwoWays { .. }));
    orders.try_into().ok().filter(|_| is_mutual)
}

/// Returns the facts of the explanation, each with the index of its sentence.
pub fn facts<'a>(input: &ReportInput<'a>) -> impl Iterator<Item = (usize, &'a Fact)> + use<'a> {
    let sentences = input.explanation.into_iter().flat_map(|explanation| &explanation.sentences);
    sentences.enumerate().flat_map(|(index, sentence)| sentence.facts.iter().map(move |fact| (index, fact)))
}

/// Returns the transactions of a dependency cycle, in order. Empty if the explanation is not such a cycle.
pub fn transaction_cycle(input: &ReportInput<'_>) -> Vec<OperationId> {
    let cycle = facts(input).find_map(|(_, fact)| match fact {
        Fact::Ring(points) => points.iter().copied().collect::<Option<Vec<OperationId>>>(),
        _ => None,
    });
    let is_transaction =
        |&id: &OperationId| matches!(input.history.record(id).operation, Operation::Transaction(_));
    cycle.filter(|cycle| cycle.iter().all(is_transaction)).unwrap_or_default()
}

/// Returns whether the explanation is a transaction cycle with no real-time edge.
fn is_data_only_cycle(input: &ReportInput<'_>) -> bool {
    let is_real_time = |(_, fact): (usize, &Fact)| matches!(fact, Fact::FinishedBefore { .. });
    !transaction_cycle(input).is_empty() && !facts(input).any(is_real_time)
}
