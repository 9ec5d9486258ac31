//! The transactions of a proof of which each has to come before the next: arrows for the page, with what shows each.
//!
//! ```text
//! Alice ──bob: on, not off──▶ Bob       Alice read bob=on, and Bob wrote bob=off: so Alice comes first
//! ```

use anachron_checker::explain::Fact;
use anachron_checker::transactions::{Dependency, Shown};
use anachron_history::History;
use anachron_report::clash::{facts, ring};
use anachron_report::{Style, Telling, text};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Step, Value};
use serde_json::{Value as Json, json};

use crate::words::show;

/// An arrow for each step of the ring.
pub(crate) fn cycle(telling: &Telling<'_>) -> Vec<Json> {
    let ring = ring(telling);
    let steps = ring.iter().zip(ring.iter().cycle().skip(1));
    let arrow = |(&earlier, &later): (&OperationId, &OperationId)| {
        let (said, label) = facts(telling).find_map(|(said, fact)| match fact {
            Fact::Depends(one) if (one.earlier, one.later) == (earlier, later) => {
                Some((said, label(telling.history, one)))
            }
            Fact::FinishedBefore { earlier: first, later: second }
                if (*first, *second) == (earlier, later) =>
            {
                Some((said, "returned before".to_owned()))
            }
            _ => None,
        })?;
        Some(json!({ "earlier": earlier.0, "later": later.0, "label": label, "said": said }))
    };
    steps.filter_map(arrow).collect()
}

/// The register and its values, as the two transactions knew them.
fn label(history: &History, dependency: &Dependency) -> String {
    let name = |register: &str| text::safe(register, Style::default());
    match &dependency.shown {
        Shown::Read { register, value } => format!("{}: {}", name(register), show(value)),
        Shown::Missed { register, value } => {
            let found = read(history, dependency.earlier, register).map(|found| show(&found));
            match found {
                Some(found) => format!("{}: {found}, not {}", name(register), show(value)),
                None => format!("{}: missed {}", name(register), show(value)),
            }
        }
        Shown::Appended { register, first, second, .. } => {
            format!("{}: {}, then {}", name(register), show(first), show(second))
        }
        Shown::WasReplaced { register, value, .. } => format!("{}: then {}", name(register), show(value)),
        Shown::WasThere { register, value, .. } => format!("{}: still {}", name(register), show(value)),
        Shown::Session | Shown::Time => "returned before".to_owned(),
    }
}

/// What a transaction first read in a register.
fn read(history: &History, id: OperationId, register: &str) -> Option<Value> {
    let record = history.record(id);
    let (Operation::Transaction(steps), Outcome::Ok(Reply::Value(Value::List(read)))) =
        (&record.operation, &record.outcome)
    else {
        return None;
    };
    let is_it = |(step, _): &(&Step, &Value)| matches!(step, Step::Read(name) if **name == *register);
    steps.iter().zip(read.iter()).find(is_it).map(|(_, found)| found.clone())
}
