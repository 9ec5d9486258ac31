//! Resolves the steps of a transaction, such as `[["if", "bob", "=", "on"], ["w", "alice", "off"]]`.

use anachron_vocabulary::{Clause, Comparison, Diagnostic, Interactive, Operation, Step, Value};

use super::client::Keys;
use super::context::Context;
use crate::path::Path;
use crate::raw::Argument;

const STEP_FORMS: &str = "[\"r\", key], [\"w\", key, value], [\"append\", key, value], [\"add\", key, number] \
                     or [\"if\", key, \"=\", value], which can also compare with \"!=\", \"<\" or \">=\"";

/// Resolves the steps of a transaction. The registers of an interactive transaction are assigned key IDs.
pub(super) fn resolve(
    cx: &mut Context<'_>,
    path: &Path,
    keys: &mut Keys,
    argument: &Argument,
    is_one_shot: bool,
) -> Operation {
    let steps = match argument {
        Argument::Steps(steps) => steps.as_slice(),
        other => {
            let path = if *other == Argument::Missing { path.clone() } else { path.field("arg") };
            cx.schema_error(
                &path,
                Diagnostic::new("`txn` requires an array of steps as its `arg`")
                    .with_hint("for example, [[\"r\", \"x\"], [\"w\", \"y\", 1]]"),
            );
            &[]
        }
    };
    let mut clauses = Vec::with_capacity(steps.len());
    let mut one_shot_steps = Vec::new();
    for (index, parts) in steps.iter().enumerate() {
        let path = path.field("arg").index(index);
        let Some(clause) = parse_clause(parts) else {
            cx.error(
                &path,
                Diagnostic::new("invalid transaction step").with_hint(format!("use {STEP_FORMS}")),
            );
            continue;
        };
        if let Some(Value::Text(register)) = parts.get(1) {
            cx.check_name(&path.index(1), register);
            if !is_one_shot {
                keys.intern(register);
            }
        }
        match clause {
            clause if !is_one_shot => clauses.push(clause),
            Clause::Take(step) => one_shot_steps.push(step),
            Clause::If(..) | Clause::Add(..) => {
                cx.error(
                    &path,
                    Diagnostic::new("a one-shot transaction cannot use `if` or `add`")
                        .with_hint("remove `one_shot`"),
                );
            }
        }
    }
    if is_one_shot {
        return Operation::Transaction(one_shot_steps.into());
    }
    Operation::Interactive(Interactive::Plan(clauses.into()))
}

fn parse_clause(parts: &[Value]) -> Option<Clause> {
    let [Value::Text(kind), Value::Text(register), rest @ ..] = parts else { return None };
    let register = register.clone();
    Some(match (&**kind, rest) {
        ("r", []) => Clause::Take(Step::Read(register)),
        ("w", [value]) => Clause::Take(Step::Write(register, value.clone())),
        ("append", [value]) if *value != Value::Null => Clause::Take(Step::Append(register, value.clone())),
        ("add", [Value::Integer(amount)]) => Clause::Add(register, *amount),
        ("if", [Value::Text(operator), value]) => {
            let comparison =
                Comparison::ALL.into_iter().find(|comparison| comparison.symbol() == &**operator)?;
            Clause::If(register, comparison, value.clone())
        }
        _ => return None,
    })
}
