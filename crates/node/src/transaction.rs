//! Transaction semantics for clients and replicas. The checker has an independent implementation.

use std::sync::Arc;

use anachron_vocabulary::{Clause, Step, Value};

/// Returns a register's value after a step, or `None` for an invalid append. Any value can be appended to a
/// list, and text to text. Appending to null creates a list.
pub fn apply_step(current: &Value, step: &Step) -> Option<Value> {
    match (step, current) {
        (Step::Read(_), _) => Some(current.clone()),
        (Step::Write(_, value), _) => Some(value.clone()),
        (Step::Append(_, element), Value::Null) => Some(Value::from_iter([element.clone()])),
        (Step::Append(_, element), Value::List(elements)) => {
            Some(elements.iter().chain([element]).cloned().collect())
        }
        (Step::Append(_, Value::Text(tail)), Value::Text(text)) => {
            Some(Value::Text([&**text, tail].concat().into()))
        }
        (Step::Append(..), _) => None,
    }
}

/// Evaluates a transaction's clauses against a snapshot, stopping at the first false condition or invalid
/// addition. Returns the steps executed and the value that each one read ([`Value::Null`] for a write or an
/// append).
///
/// ```
/// # use anachron_node::transaction::evaluate_plan;
/// # use anachron_vocabulary::{Clause, Comparison, Step, Value};
/// // Withdraw 60 if the balance is sufficient.
/// let plan = [Clause::If("balance".into(), Comparison::NotLess, 60.into()), Clause::Add("balance".into(), -60)];
/// let (steps, _) = evaluate_plan(&plan, |_| Value::Integer(100));
/// assert_eq!(steps, [Step::Read("balance".into()), Step::Write("balance".into(), 40.into())]);
/// assert_eq!(evaluate_plan(&plan, |_| Value::Integer(40)).0, [Step::Read("balance".into())]);
/// ```
pub fn evaluate_plan(plan: &[Clause], snapshot: impl Fn(&str) -> Value) -> (Vec<Step>, Vec<Value>) {
    let mut evaluator = Evaluator { snapshot, steps: Vec::new(), results: Vec::new(), writes: Vec::new() };
    for clause in plan {
        match clause {
            Clause::Take(step) => evaluator.push_step(step.clone()),
            Clause::If(register, comparison, expected) => {
                if !comparison.holds(&evaluator.read(register), expected) {
                    break;
                }
            }
            Clause::Add(register, amount) => {
                let sum = match evaluator.read(register) {
                    Value::Null => Some(*amount),
                    Value::Integer(number) => number.checked_add(*amount),
                    _ => None,
                };
                let Some(sum) = sum else { break };
                evaluator.push_step(Step::Write(Arc::clone(register), Value::Integer(sum)));
            }
        }
    }
    (evaluator.steps, evaluator.results)
}

/// A partly evaluated transaction.
struct Evaluator<F> {
    snapshot: F,
    steps: Vec<Step>,
    results: Vec<Value>,
    /// The transaction's own writes, oldest first.
    writes: Vec<(Arc<str>, Value)>,
}

impl<F: Fn(&str) -> Value> Evaluator<F> {
    fn current_value(&self, register: &str) -> Value {
        let last_write = self.writes.iter().rfind(|(name, _)| **name == *register);
        last_write.map_or_else(|| (self.snapshot)(register), |(_, value)| value.clone())
    }

    /// Returns a register's value, adding a read step unless an earlier read or write determines it.
    fn read(&mut self, register: &Arc<str>) -> Value {
        let determines_value = |step: &Step| step.register() == register && !matches!(step, Step::Append(..));
        if !self.steps.iter().any(determines_value) {
            self.push_step(Step::Read(Arc::clone(register)));
        }
        self.current_value(register)
    }

    fn push_step(&mut self, step: Step) {
        let current = self.current_value(step.register());
        self.results.push(if matches!(step, Step::Read(_)) { current.clone() } else { Value::Null });
        if let Some(value) = apply_step(&current, &step).filter(|_| step.value().is_some()) {
            self.writes.push((Arc::clone(step.register()), value));
        }
        self.steps.push(step);
    }
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::Comparison;

    use super::*;

    fn describe(plan: &[Clause], snapshot: impl Fn(&str) -> Value) -> String {
        let (steps, results) = evaluate_plan(plan, snapshot);
        let format_step = |(step, result): (&Step, &Value)| format!("{step} {result}");
        steps.iter().zip(&results).map(format_step).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn reads_own_writes_and_stops_at_failed_condition() {
        let x = || Arc::<str>::from("x");
        let plan = [
            Clause::Add(x(), 1),
            Clause::Add(x(), 1),
            Clause::Take(Step::Read(x())),
            Clause::If(x(), Comparison::Less, 7.into()),
            Clause::Take(Step::Append("y".into(), 1.into())),
            Clause::Take(Step::Read("y".into())),
        ];
        assert_eq!(
            describe(&plan, |_| Value::Null),
            "r x null, w x=1 null, w x=2 null, r x 2, append y 1 null, r y [1]"
        );
        assert_eq!(describe(&plan, |_| Value::Integer(5)), "r x 5, w x=6 null, w x=7 null, r x 7");
        assert_eq!(describe(&plan, |_| Value::from("five")), "r x five", "cannot add to a string");
    }
}
