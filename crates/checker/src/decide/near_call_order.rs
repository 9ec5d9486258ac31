//! Looks for a linearization of a register or a key that is close to call order, in linear time.
//!
//! ```text
//! r → "ab" @0-20, w "a" @5-10, append "b" @12-15     the read must move behind the two updates
//! ```
//!
//! This is a depth-first search on the records themselves. It has no tables and interns no values, because those cost more than
//! the search if few operations overlap. Operations of unknown outcome are omitted, which is always allowed. A failure proves nothing.

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use crate::{Linearization, Subhistory};

/// The number of attempts that the search may make per operation that it has placed, and in addition to those.
const ATTEMPTS_PER_OPERATION: usize = 8;
const SPARE_ATTEMPTS: usize = 256;

/// The number of concurrent operations among which a legal read is looked for.
const MAX_LOOKAHEAD: usize = 32;

/// A successful operation.
#[derive(Clone, Copy)]
struct Access<'h> {
    id: OperationId,
    call: i64,
    returned: i64,
    effect: Effect<'h>,
}

#[derive(Clone, Copy)]
enum Effect<'h> {
    /// A read or a failed compare-and-set, which says whether the object had this value.
    Test(&'h Value, bool),
    Write(&'h Value),
    Append(&'h Value),
    /// A compare-and-set from the first value to the second.
    Swap(&'h Value, &'h Value),
}

/// The value of the object. A string is never concatenated.
#[derive(Clone, Copy)]
struct State<'h> {
    value: &'h Value,
    /// If `value` is a suffix, the position in the path of the string that it extends.
    extends: Option<usize>,
}

/// The progress in choosing the operation for one position.
#[derive(Clone, Copy)]
struct Choice<'h> {
    /// The state before that operation.
    state: State<'h>,
    /// The index of the next operation to try.
    candidate: usize,
    /// The earliest return among those that have been tried. An operation that was called later cannot precede them.
    deadline: i64,
}

/// Returns a linearization of a register or a key, unless the search gives up.
pub(crate) fn linearize(subhistory: &Subhistory<'_>) -> Option<Linearization> {
    // The operations that have been placed, followed by the others in call order.
    let mut order = accesses(subhistory)?;
    if !order.is_sorted_by_key(|access| access.call) {
        anachron_sorted::by_cached_key(&mut order, |access| access.call);
    }

    let mut path: Vec<Choice<'_>> = Vec::with_capacity(order.len());
    let state = State { value: &subhistory.initial, extends: None };
    let mut choice = Choice { state, candidate: 0, deadline: i64::MAX };
    let mut attempts = 0;
    while path.len() < order.len() {
        attempts += 1;
        if attempts > SPARE_ATTEMPTS + ATTEMPTS_PER_OPERATION * path.len() {
            return None;
        }
        if choice.candidate == path.len()
            && let Some(offset) = ready_test(&order[path.len()..], choice.state, &path)
        {
            // If any order works, one that continues with this test does, so nothing else is tried here.
            choice.candidate += offset + 1;
            move_last_to_front(&mut order[path.len()..choice.candidate]);
            path.push(Choice { deadline: i64::MIN, ..choice });
            choice.candidate = path.len();
            continue;
        }
        let Some(access) = order.get(choice.candidate).filter(|access| access.call <= choice.deadline) else {
            choice = path.pop()?;
            order[path.len()..choice.candidate].rotate_left(1);
            continue;
        };

        choice.candidate += 1;
        choice.deadline = choice.deadline.min(access.returned);
        if let Some(state) = choice.state.after(access.effect, &path) {
            move_last_to_front(&mut order[path.len()..choice.candidate]);
            path.push(choice);
            choice = Choice { state, candidate: path.len(), deadline: i64::MAX };
        }
    }
    Some(Linearization(order.iter().map(|access| access.id).collect()))
}

/// Returns the successful operations, or `None` if there is an operation that a key does not have.
fn accesses<'h>(subhistory: &Subhistory<'h>) -> Option<Vec<Access<'h>>> {
    let mut accesses = Vec::with_capacity(subhistory.ids.len());
    let mut first_bytes = 0;
    for &id in &subhistory.ids {
        let record = subhistory.history.record(id);
        let Outcome::Ok(reply) = &record.outcome else { continue };
        let effect = match (&record.operation, reply) {
            (Operation::Read, Reply::Value(value)) => Effect::Test(value, true),
            (Operation::Write(value), _) => Effect::Write(value),
            (Operation::Append(suffix), _) => Effect::Append(suffix),
            (Operation::Delete, _) => Effect::Write(&Value::Null),
            (Operation::CompareAndSet { expected, .. }, Reply::Answer(false)) => {
                Effect::Test(expected, false)
            }
            (Operation::CompareAndSet { expected, new }, _) => Effect::Swap(expected, new),
            _ => return None,
        };
        // The cache misses of this loop overlap, whereas the search would wait for each string in turn.
        if let Effect::Test(Value::Text(text), _)
        | Effect::Write(Value::Text(text))
        | Effect::Append(Value::Text(text)) = effect
        {
            first_bytes ^= text.bytes().next().unwrap_or_default();
        }
        accesses.push(Access { id, call: record.call.0, returned: record.end?.0, effect });
    }
    std::hint::black_box(first_bytes);
    Some(accesses)
}

fn move_last_to_front(accesses: &mut [Access<'_>]) {
    for index in (1..accesses.len()).rev() {
        accesses.swap(index, index - 1);
    }
}

/// Returns the index of a test that is legal in `state`, and may precede all other `remaining` operations, which are in call order.
fn ready_test(remaining: &[Access<'_>], state: State<'_>, path: &[Choice<'_>]) -> Option<usize> {
    let mut deadline = i64::MAX;
    for (index, access) in remaining.iter().enumerate().take(MAX_LOOKAHEAD) {
        if access.call > deadline {
            break;
        }
        if matches!(access.effect, Effect::Test(value, answer) if state.equals(value, path) == answer) {
            return Some(index);
        }
        deadline = deadline.min(access.returned);
    }
    None
}

impl<'h> State<'h> {
    /// Returns the state after an operation that follows `path`, if it is legal.
    fn after(self, effect: Effect<'h>, path: &[Choice<'h>]) -> Option<Self> {
        match (effect, self.value) {
            (Effect::Test(value, answer), _) => (self.equals(value, path) == answer).then_some(self),
            (Effect::Write(value), _) | (Effect::Append(value), Value::Null) => {
                Some(Self { value, extends: None })
            }
            (Effect::Append(value), Value::Text(_)) => Some(Self { value, extends: Some(path.len()) }),
            (Effect::Append(_), _) => None,
            (Effect::Swap(expected, value), _) => {
                self.equals(expected, path).then_some(Self { value, extends: None })
            }
        }
    }

    fn equals(self, value: &Value, path: &[Choice<'h>]) -> bool {
        let (Value::Text(text), Some(_)) = (value, self.extends) else { return self.value == value };
        let mut parts = std::iter::successors(Some(self), |state| Some(path[state.extends?].state));
        let rest = parts.try_fold(&**text, |rest, part| match part.value {
            Value::Text(suffix) => rest.strip_suffix(&**suffix),
            _ => None,
        });
        rest == Some("")
    }
}
