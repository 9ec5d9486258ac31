//! Interactive transactions, whose writes depend on what the client reads.
//!
//! ```text
//! if bob=on, w alice=off         the plan: Alice goes off call if Bob is on call
//! snapshot of bob                first request: one node returns log index 2 and bob=on
//! commit r bob, w alice=off      second request: becomes one log entry
//! ```
//!
//! The history records the executed steps, `[["r","bob",null],["w","alice","off"]]`, together with the value
//! that the read returned, `on`.

use std::fmt;
use std::sync::Arc;

use crate::{Operation, Value};

/// One step of a [`Transaction`](Operation::Transaction), with the name of its register.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Step {
    /// Returns the register's value.
    Read(Arc<str>),
    /// Replaces the register's value.
    Write(Arc<str>, Value),
    /// Adds an element to the end of the register's list.
    Append(Arc<str>, Value),
}

impl Step {
    /// Returns the step's name in history files: `r`, `w` or `append`.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Read(_) => "r",
            Self::Write(..) => "w",
            Self::Append(..) => "append",
        }
    }

    /// Returns the name of the register that the step accesses.
    pub fn register(&self) -> &Arc<str> {
        match self {
            Self::Read(name) | Self::Write(name, _) | Self::Append(name, _) => name,
        }
    }

    /// Returns the value that the step writes or appends.
    pub fn value(&self) -> Option<&Value> {
        match self {
            Self::Read(_) => None,
            Self::Write(_, value) | Self::Append(_, value) => Some(value),
        }
    }
}

/// Formats the step as `r x`, `w x=1` or `append x 1`.
impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read(name) => write!(f, "r {name}"),
            Self::Write(name, value) => write!(f, "w {name}={value}"),
            Self::Append(name, element) => write!(f, "append {name} {element}"),
        }
    }
}

/// One clause in the plan of an interactive transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Clause {
    /// An unconditional read, write or append.
    Take(Step),
    /// Reads the register and continues only if the comparison holds. Otherwise the transaction consists of
    /// the steps so far.
    If(Arc<str>, Comparison, Value),
    /// Reads the register and writes its value plus this amount. Null counts as 0. The transaction stops here
    /// if the value is not an integer or the sum overflows.
    Add(Arc<str>, i64),
}

impl Clause {
    /// Returns the clause as it is written in scenario files, such as `["if", "bob", "=", "on"]`.
    pub fn parts(&self) -> Vec<Value> {
        let text = |text: &str| Value::from(text);
        match self {
            Self::Take(step) => {
                let prefix = [text(step.name()), text(step.register())];
                prefix.into_iter().chain(step.value().cloned()).collect()
            }
            Self::If(register, comparison, value) => {
                vec![text("if"), text(register), text(comparison.symbol()), value.clone()]
            }
            Self::Add(register, amount) => vec![text("add"), text(register), Value::Integer(*amount)],
        }
    }

    /// Returns the register that this clause reads, if any.
    fn register_to_read(&self) -> Option<&Arc<str>> {
        match self {
            Self::Take(Step::Read(register)) | Self::If(register, ..) | Self::Add(register, _) => {
                Some(register)
            }
            Self::Take(_) => None,
        }
    }
}

/// Formats the clause as `r x`, `if x=1` or `add x 1`.
impl fmt::Display for Clause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Take(step) => step.fmt(f),
            Self::If(register, comparison, value) => {
                write!(f, "if {register}{}{value}", comparison.symbol())
            }
            Self::Add(register, amount) => write!(f, "add {register} {amount}"),
        }
    }
}

/// A comparison operator. `<` and `>=` are false unless both values are integers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Comparison {
    /// `=`
    Equal,
    /// `!=`
    Different,
    /// `<`
    Less,
    /// `>=`
    NotLess,
}

impl Comparison {
    /// All comparison operators.
    pub const ALL: [Self; 4] = [Self::Equal, Self::Different, Self::Less, Self::NotLess];

    /// Returns the operator's symbol in scenario files.
    pub fn symbol(self) -> &'static str {
        match self {
            Self::Equal => "=",
            Self::Different => "!=",
            Self::Less => "<",
            Self::NotLess => ">=",
        }
    }

    /// Returns whether the comparison holds with `actual` on the left and `expected` on the right.
    pub fn holds(self, actual: &Value, expected: &Value) -> bool {
        let is_less = match (actual, expected) {
            (Value::Integer(actual), Value::Integer(expected)) => Some(actual < expected),
            _ => None,
        };
        match self {
            Self::Equal => actual == expected,
            Self::Different => actual != expected,
            Self::Less => is_less == Some(true),
            Self::NotLess => is_less == Some(false),
        }
    }
}

/// A phase of an interactive transaction: the client's plan, or one of its requests.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Interactive {
    /// The client's plan. It is never sent to a node.
    Plan(Arc<[Clause]>),
    /// Reads these registers from a node's snapshot. The reply lists the snapshot's log index, followed by
    /// the values.
    Snapshot(Arc<[Arc<str>]>),
    /// Commits these steps atomically. The reply is [`Done`](crate::Reply::Done), because the client already
    /// knows the values read.
    Commit {
        /// The log index of the snapshot that the client read.
        snapshot: i64,
        /// The client's reads and writes.
        steps: Arc<[Step]>,
    },
}

impl Interactive {
    /// Returns a snapshot request for every register that a plan may read.
    pub fn snapshot_for(plan: &[Clause]) -> Self {
        let mut registers: Vec<Arc<str>> = Vec::new();
        for register in plan.iter().filter_map(Clause::register_to_read) {
            if !registers.contains(register) {
                registers.push(Arc::clone(register));
            }
        }
        Self::Snapshot(registers.into())
    }

    /// Returns the operation to record in the history if the transaction stops at this phase.
    pub fn in_history(&self) -> Operation {
        match self {
            Self::Plan(clauses) => Self::snapshot_for(clauses).in_history(),
            Self::Snapshot(registers) => {
                Operation::Transaction(registers.iter().map(|name| Step::Read(Arc::clone(name))).collect())
            }
            Self::Commit { steps, .. } => Operation::Transaction(Arc::clone(steps)),
        }
    }

    /// Returns the name under which this phase appears in traces.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Plan(_) => "txn",
            Self::Snapshot(_) => "snapshot",
            Self::Commit { .. } => "commit",
        }
    }

    pub(crate) fn arguments(&self) -> Vec<Value> {
        match self {
            Self::Plan(clauses) => {
                clauses.iter().map(|clause| clause.parts().into_iter().collect()).collect()
            }
            Self::Snapshot(registers) => registers.iter().map(|name| Value::from(&**name)).collect(),
            Self::Commit { steps, .. } => Operation::Transaction(Arc::clone(steps)).arguments(),
        }
    }

    pub(crate) fn is_read(&self) -> bool {
        let is_read = |step: &Step| matches!(step, Step::Read(_));
        match self {
            Self::Plan(clauses) => clauses.iter().all(|clause| match clause {
                Clause::Take(step) => is_read(step),
                Clause::If(..) => true,
                Clause::Add(..) => false,
            }),
            Self::Snapshot(_) => true,
            Self::Commit { steps, .. } => steps.iter().all(is_read),
        }
    }
}

/// Formats the phase as `if bob=on, w alice=off`, `snapshot of bob` or `commit r bob, w alice=off`.
impl fmt::Display for Interactive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (head, parts): (_, Vec<String>) = match self {
            Self::Plan(clauses) => ("", clauses.iter().map(ToString::to_string).collect()),
            Self::Snapshot(registers) => {
                ("snapshot of ", registers.iter().map(ToString::to_string).collect())
            }
            Self::Commit { steps, .. } => ("commit ", steps.iter().map(ToString::to_string).collect()),
        };
        write!(f, "{head}{}", parts.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ordering_applies_only_to_integers() {
        let results = |actual: Value| Comparison::ALL.map(|comparison| comparison.holds(&actual, &5.into()));
        assert_eq!(results(5.into()), [true, false, false, true]);
        assert_eq!(results(4.into()), [false, true, true, false]);
        assert_eq!(results(Value::Null), [false, true, false, false]);
    }

    #[test]
    fn unevaluated_plan_is_recorded_as_its_reads() {
        let plan = [
            Clause::If("bob".into(), Comparison::Equal, "on".into()),
            Clause::Take(Step::Write("alice".into(), "off".into())),
        ];
        let plan = Interactive::Plan(plan.into());
        assert_eq!(plan.to_string(), "if bob=on, w alice=off");
        assert_eq!(plan.in_history(), Operation::Transaction([Step::Read("bob".into())].into()));
    }
}
