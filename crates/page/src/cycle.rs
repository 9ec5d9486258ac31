//! Converts a transaction dependency cycle into labelled arrows for the timeline.
//!
//! ```text
//! T1 ──x: on, not off──▶ T2       T1 read x=on and T2 wrote x=off, so T1 must precede T2
//! ```

use anachron_checker::explain::Fact;
use anachron_checker::transactions::{Dependency, DependencyKind};
use anachron_history::History;
use anachron_report::contradiction::{facts, transaction_cycle};
use anachron_report::{ReportInput, Style, text};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Step, Value};
use serde_json::{Value as Json, json};

use crate::label::format_value;
use crate::operations::Operations;

/// Returns an arrow for each edge of the cycle.
pub(crate) fn cycle_arrows(input: &ReportInput<'_>, operations: &Operations<'_>) -> Vec<Json> {
    let cycle = transaction_cycle(input);
    let edges = cycle.iter().zip(cycle.iter().cycle().skip(1));
    let arrow = |(&earlier, &later): (&OperationId, &OperationId)| {
        let (sentence_index, label) = facts(input).find_map(|(sentence_index, fact)| match fact {
            Fact::Depends(dependency) if (dependency.earlier, dependency.later) == (earlier, later) => {
                Some((sentence_index, label(input.history, dependency)))
            }
            Fact::FinishedBefore { earlier: first, later: second }
                if (*first, *second) == (earlier, later) =>
            {
                Some((sentence_index, "returned before".to_owned()))
            }
            _ => None,
        })?;
        let [earlier, later] = [earlier, later].map(|id| operations.index(id));
        Some(json!({ "earlier": earlier, "later": later, "label": label, "said": sentence_index }))
    };
    edges.filter_map(arrow).collect()
}

/// Returns the label of a dependency: the register and the values that the two transactions read or wrote, or
/// `returned before` for a session or real-time dependency.
fn label(history: &History, dependency: &Dependency) -> String {
    let name = |register: &str| text::escape(register, Style::default());
    match &dependency.shown {
        DependencyKind::Read { register, value } => format!("{}: {}", name(register), format_value(value)),
        DependencyKind::Missed { register, value } => {
            let actual =
                first_read(history, dependency.earlier, register).map(|actual| format_value(&actual));
            match actual {
                Some(actual) => format!("{}: {actual}, not {}", name(register), format_value(value)),
                None => format!("{}: missed {}", name(register), format_value(value)),
            }
        }
        DependencyKind::Appended { register, first, second, .. } => {
            format!("{}: {}, then {}", name(register), format_value(first), format_value(second))
        }
        DependencyKind::WasReplaced { register, value, .. } => {
            format!("{}: then {}", name(register), format_value(value))
        }
        DependencyKind::WasThere { register, value, .. } => {
            format!("{}: still {}", name(register), format_value(value))
        }
        DependencyKind::Session | DependencyKind::Time => "returned before".to_owned(),
    }
}

/// Returns the value that a transaction first read from a register.
fn first_read(history: &History, id: OperationId, register: &str) -> Option<Value> {
    let record = history.record(id);
    let (Operation::Transaction(steps), Outcome::Ok(Reply::Value(Value::List(results)))) =
        (&record.operation, &record.outcome)
    else {
        return None;
    };
    let reads_register =
        |(step, _): &(&Step, &Value)| matches!(step, Step::Read(name) if **name == *register);
    steps.iter().zip(results.iter()).find(reads_register).map(|(_, result)| result.clone())
}
