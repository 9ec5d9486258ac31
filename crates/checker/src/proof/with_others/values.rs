//! Abstracts a register's values to the distinctions that are relevant to a counterexample.
//!
//! A value is *tracked* if the counterexample requires it, or if compare-and-sets lead from it to such a
//! value. Every prefix of a tracked string is tracked too, because the rest may be appended. All other
//! strings are merged into [`State::OtherText`], and all other values into [`State::OtherValue`]. An
//! operation that requires an untracked value is legal in the corresponding merged state.
//!
//! Leadership is modelled as a register that holds the leader or null.

use anachron_history::{Record, Timestamp};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::super::records::ObjectRecords;
use super::super::{CounterexampleOperation, OperationForm};

/// The maximum number of tracked values, apart from those that the counterexample itself requires.
const MAX_TRACKED: usize = 64;

static NULL: Value = Value::Null;

/// The abstract state of the object.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum State<'h> {
    /// An untracked string.
    OtherText,
    /// An untracked value that is not a string.
    OtherValue,
    /// A tracked value that is not a string. Null is always tracked, because it can be appended to.
    Value(&'h Value),
    /// A tracked string, or a prefix of one.
    Text(&'h str),
}

impl State<'_> {
    fn is_tracked(self) -> bool {
        !matches!(self, Self::OtherText | Self::OtherValue)
    }
}

/// An abstract transition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Step<'h> {
    /// Requires this state.
    Read(State<'h>),
    /// Requires any other state. The given state is always tracked.
    ReadOther(State<'h>),
    /// Sets the state.
    Write(State<'h>),
    /// Requires the first state and sets the second.
    Swap(State<'h>, State<'h>),
    /// Appends this suffix.
    Append(&'h str),
    /// Requires this state or null, and sets this state.
    Claim(State<'h>),
    /// Requires a state other than this one or null. The given state is always tracked.
    FailedClaim(State<'h>),
    /// A step that is never legal, such as an append of a value that is not a string.
    Illegal,
}

impl Step<'_> {
    pub(super) fn is_observer(self) -> bool {
        matches!(self, Self::Read(_) | Self::ReadOther(_) | Self::FailedClaim(_))
    }
}

/// The tracked values.
pub(super) struct TrackedValues<'h> {
    non_strings: SortedSet<&'h Value>,
    texts: Vec<&'h str>,
}

impl<'h> TrackedValues<'h> {
    /// Tracks the values that the counterexample requires, and those that lead to them through
    /// compare-and-sets called at or before `end`.
    pub(super) fn new(
        object: &ObjectRecords<'h>,
        operations: &[CounterexampleOperation],
        end: Timestamp,
    ) -> Self {
        let mut values = Self { non_strings: SortedSet::from([&NULL]), texts: Vec::new() };
        for entry in operations {
            let record = object.record(entry.id);
            match (&record.operation, &record.outcome) {
                (Operation::Read, Outcome::Ok(Reply::Value(seen))) => values.track(seen),
                (
                    Operation::CompareAndSet { expected: value, .. }
                    | Operation::Claim(value)
                    | Operation::Resign(value),
                    _,
                ) => values.track(value),
                _ => {}
            }
        }
        let swaps = || {
            object.iter().filter(|(_, record)| record.call <= end).filter_map(|(_, record)| {
                match (&record.operation, &record.outcome) {
                    (_, Outcome::Failed | Outcome::Ok(Reply::Answer(false))) => None,
                    (Operation::CompareAndSet { expected, new }, _) => Some((expected, new)),
                    (Operation::Resign(leader), _) => Some((leader, &NULL)),
                    _ => None,
                }
            })
        };
        let mut added = 0;
        while added < MAX_TRACKED {
            let before = added;
            for (expected, new) in swaps() {
                let is_predecessor = values.state(new).is_tracked() && !values.state(expected).is_tracked();
                if is_predecessor && added < MAX_TRACKED {
                    values.track(expected);
                    added += 1;
                }
            }
            if added == before {
                break;
            }
        }
        values
    }

    fn track(&mut self, value: &'h Value) {
        match value {
            Value::Text(text) if !self.texts.iter().any(|other| other.starts_with(&**text)) => {
                self.texts.push(text);
            }
            Value::Text(_) => {}
            other => {
                self.non_strings.insert(other);
            }
        }
    }

    /// Returns the abstract state for a value.
    pub(super) fn state(&self, value: &Value) -> State<'h> {
        match value {
            Value::Text(text) => self.text("", text),
            other => self.non_strings.get(other).map_or(State::OtherValue, |other| State::Value(other)),
        }
    }

    /// Returns the abstract state for the string `start` + `rest`.
    fn text(&self, start: &str, rest: &str) -> State<'h> {
        let matches = |text: &&&'h str| text.strip_prefix(start).is_some_and(|text| text.starts_with(rest));
        let found = self.texts.iter().find(matches);
        found.map_or(State::OtherText, |text| State::Text(&text[..start.len() + rest.len()]))
    }

    /// Returns the transition of an operation in the given form, or `None` if it neither changes nor
    /// constrains the state. An omitted operation has the same transition as one included as unknown.
    pub(super) fn step(&self, record: &'h Record, form: OperationForm) -> Option<Step<'h>> {
        let exact = form == OperationForm::AsItWas;
        Some(match (&record.operation, &record.outcome) {
            (Operation::Read, Outcome::Ok(Reply::Value(seen))) if exact => Step::Read(self.state(seen)),
            (Operation::CompareAndSet { expected, .. }, Outcome::Ok(Reply::Answer(false))) if exact => {
                Step::ReadOther(self.state(expected))
            }
            (Operation::Claim(leader), Outcome::Ok(Reply::Answer(false))) if exact => {
                Step::FailedClaim(self.state(leader))
            }
            (Operation::Resign(leader), Outcome::Ok(Reply::Answer(false))) if exact => {
                Step::ReadOther(self.state(leader))
            }
            (Operation::Read, _)
            | (
                Operation::CompareAndSet { .. } | Operation::Claim(_) | Operation::Resign(_),
                Outcome::Ok(Reply::Answer(false)),
            ) => return None,
            (Operation::Claim(leader), _) if form == OperationForm::AsWrite => {
                Step::Write(self.state(leader))
            }
            (Operation::Resign(_), _) if form == OperationForm::AsWrite => Step::Write(State::Value(&NULL)),
            (Operation::Claim(leader), _) => Step::Claim(self.state(leader)),
            (Operation::Resign(leader), _) => Step::Swap(self.state(leader), State::Value(&NULL)),
            (Operation::CompareAndSet { new, .. }, _) if form == OperationForm::AsWrite => {
                Step::Write(self.state(new))
            }
            (Operation::CompareAndSet { expected, new }, _) => {
                Step::Swap(self.state(expected), self.state(new))
            }
            (Operation::Write(value), _) => Step::Write(self.state(value)),
            (Operation::Delete, _) => Step::Write(State::Value(&NULL)),
            (Operation::Append(Value::Text(suffix)), _) => Step::Append(suffix),
            _ => Step::Illegal,
        })
    }

    /// Returns the state after a step, or `None` if the step is illegal in `state`.
    pub(super) fn apply(&self, step: Step<'h>, state: State<'h>) -> Option<State<'h>> {
        match (step, state) {
            (Step::Read(value), _) => (state == value).then_some(state),
            (Step::ReadOther(value), _) => (state != value).then_some(state),
            (Step::Write(value), _) => Some(value),
            (Step::Swap(expected, new), _) => (state == expected).then_some(new),
            (Step::Claim(leader), _) => (state == leader || state == State::Value(&NULL)).then_some(leader),
            (Step::FailedClaim(leader), _) => {
                (state != leader && state != State::Value(&NULL)).then_some(state)
            }
            (Step::Append(suffix), State::Text(text)) => Some(self.text(text, suffix)),
            (Step::Append(suffix), State::Value(Value::Null)) => Some(self.text("", suffix)),
            (Step::Append(_), State::OtherText) => Some(State::OtherText),
            (Step::Append(_), State::Value(_) | State::OtherValue) | (Step::Illegal, _) => None,
        }
    }
}
