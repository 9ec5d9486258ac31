//! Replaces the values in a shrunk scenario with small numbers.

use std::sync::Arc;

use anachron_scenario::{Model, Scenario};
use anachron_sim::Workload;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Clause, Interactive, Operation, Step, Value, VirtualTime};

/// The number of digits in the smallest unique value that a random workload generates.
const GENERATED_DIGITS: usize = 7;

/// Replaces the operations' values with 1, 2, 3, … in order of first use. Null and the initial values are kept.
pub(super) fn renumber_values(scenario: &mut Scenario) {
    if scenario.model == Model::Counter {
        return; // Values are summed.
    }
    let keeps = &mut scenario.variants[0].expect.retains;
    // In these scenarios, a value that a person has chosen has a meaning.
    let is_selective = matches!(scenario.model, Model::KeyValue | Model::Transactions)
        || !keeps.is_empty()
        || !scenario.initial_by_key.is_empty();
    let is_initial = |value: &Value| {
        *value == scenario.initial || scenario.initial_by_key.values().any(|initial| initial == value)
    };
    let mut uses: Vec<(VirtualTime, &mut Value)> = Vec::new();
    for client in &mut scenario.clients {
        let Workload::Script(operations) = &mut client.workload else { continue };
        for scripted in operations {
            uses.extend(values(&mut scripted.operation).into_iter().map(|value| (scripted.at, value)));
        }
    }
    uses.extend(keeps.iter_mut().map(|value| (VirtualTime::MAX, value)));
    anachron_sorted::by_key(&mut uses, |(at, _)| *at);
    let (replaced, kept): (Vec<_>, Vec<_>) = uses.into_iter().map(|(_, value)| value).partition(|value| {
        **value != Value::Null
            && !is_initial(value)
            && (!is_selective || digits(&value.to_string()).len() >= GENERATED_DIGITS)
    });
    let mut unused = (1..i64::MAX)
        .map(Value::Integer)
        .filter(|number| !is_initial(number) && kept.iter().all(|value| **value != *number));
    let mut numbers: SortedMap<Value, Value> = SortedMap::new();
    for value in replaced {
        let number =
            numbers.entry(value.clone()).or_insert_with(|| unused.next().expect("a number is unused"));
        *value = match &*value {
            // Strings may be concatenated, so they keep their type and separators.
            Value::Text(text) if is_selective => {
                Value::from(&*text.replace(digits(text), &number.to_string()))
            }
            _ => number.clone(),
        };
    }
}

/// Returns the longest sequence of digits in a text.
fn digits(text: &str) -> &str {
    text.split(|c: char| !c.is_ascii_digit()).max_by_key(|digits| digits.len()).unwrap_or_default()
}

fn values(operation: &mut Operation) -> Vec<&mut Value> {
    match operation {
        Operation::Write(value)
        | Operation::Append(value)
        | Operation::Enqueue(value)
        | Operation::Push(value)
        | Operation::Add(value)
        | Operation::Remove(value)
        | Operation::Contains(value)
        | Operation::Claim(value)
        | Operation::Resign(value) => vec![value],
        Operation::CompareAndSet { expected, new } => vec![expected, new],
        Operation::Interactive(Interactive::Plan(clauses)) => Arc::make_mut(clauses)
            .iter_mut()
            .filter_map(|clause| match clause {
                Clause::Take(Step::Write(_, value) | Step::Append(_, value)) | Clause::If(_, _, value) => {
                    Some(value)
                }
                _ => None,
            })
            .collect(),
        _ => Vec::new(),
    }
}
