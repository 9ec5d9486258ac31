//! Compiles one object's operations for the search: selects a machine and interns the states and classes.

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::register::{Class, Classes};
use super::text::TextClass;
use super::{GenericMachine, RegisterMachine, TextMachine};
use crate::search::instance::TimedOperation;
use crate::table::{Interner, to_u32};
use crate::transactions::sessions::find_ties;
use crate::{Model, Object, Specification, Subhistory};

/// The most values of a register for which space is reserved before they are known to differ.
const MAX_RESERVED_VALUES: usize = 1 << 14;

/// The machine for a built-in model.
pub(crate) enum Compiled {
    Register(RegisterMachine),
    Text(TextMachine),
    Object(GenericMachine<Object>),
}

/// Returns the machine and the operations of a subhistory.
///
/// Omits observers of unknown outcome, because they neither change nor constrain the state. Examples are a
/// read, and a compare-and-set whose expected and new values are equal.
pub(crate) fn compile(subhistory: &Subhistory<'_>) -> (Compiled, Vec<TimedOperation>) {
    let register = || {
        let (machine, operations) = compile_register(subhistory, &[]);
        (Compiled::Register(machine), operations)
    };
    match subhistory.model {
        _ if subhistory.has_commands() => compile_generic(subhistory),
        Model::Register | Model::CasRegister | Model::Mutex => register(),
        Model::Set if is_single_element(subhistory) => register(),
        Model::List => compile_list(subhistory),
        Model::KeyValue => {
            let is_append = |&id: &_| matches!(subhistory.history.record(id).operation, Operation::Append(_));
            if subhistory.ids.iter().any(is_append) { compile_text(subhistory) } else { register() }
        }
        _ => compile_generic(subhistory),
    }
}

/// Returns whether all operations add, remove or look up the same set element. The set is then a register
/// with the values *absent* and *present*.
fn is_single_element(subhistory: &Subhistory<'_>) -> bool {
    let element = |&id: &_| match &subhistory.history.record(id).operation {
        Operation::Add(element) | Operation::Remove(element) | Operation::Contains(element) => Some(element),
        _ => None,
    };
    let mut elements = subhistory.ids.iter().map(element);
    elements.next().is_some_and(|first| first.is_some() && elements.all(|other| other == first))
}

/// Encodes list elements as characters, so that lists can use the text machine and its hints.
#[derive(Default)]
struct Alphabet<'v> {
    elements: Interner<&'v Value>,
    /// Whether there are more distinct elements than available characters.
    is_exhausted: bool,
    /// The last list that was encoded, and its characters. The next one usually shares a long prefix with it.
    last: (&'v [Value], Vec<char>),
}

impl<'v> Alphabet<'v> {
    fn encode_element(&mut self, element: &'v Value) -> char {
        // Start above the surrogate range, which contains no valid `char`.
        const FIRST: u32 = 0x1_0000;
        let id = self.elements.intern(element);
        id.checked_add(FIRST).and_then(char::from_u32).unwrap_or_else(|| {
            self.is_exhausted = true;
            char::REPLACEMENT_CHARACTER
        })
    }

    fn encode_list(&mut self, list: &'v Value) -> Value {
        let elements: &[Value] = if let Value::List(elements) = list { elements } else { &[] };
        let (previous, mut characters) = std::mem::take(&mut self.last);
        characters.truncate(previous.iter().zip(elements).take_while(|(a, b)| a == b).count());
        let rest = &elements[characters.len()..];
        characters.extend(rest.iter().map(|element| self.encode_element(element)));
        let text: String = characters.iter().collect();
        self.last = (elements, characters);
        Value::Text(text.into())
    }
}

/// Compiles a list to a text machine, or to a generic one if it has too many distinct elements.
fn compile_list(subhistory: &Subhistory<'_>) -> (Compiled, Vec<TimedOperation>) {
    let mut alphabet = Alphabet::default();
    let mut machine = TextMachine::new(&alphabet.encode_list(&subhistory.initial));
    let mut classes: Interner<TextClass> = Interner::default();
    let operations = timed_operations(subhistory, |operation, reply| {
        let class = match (operation, reply) {
            (Operation::Read, Some(Reply::Value(seen))) => {
                TextClass::Read(machine.intern(&alphabet.encode_list(seen)))
            }
            (Operation::Read, None) => return None,
            (Operation::Append(element), _) => {
                TextClass::Append(String::from(alphabet.encode_element(element)).into())
            }
            _ => unreachable!("`subhistory::partition` rejects unsupported operations"),
        };
        Some(classes.intern(class))
    });
    if alphabet.is_exhausted {
        return compile_generic(subhistory);
    }
    for id in 0..classes.len() {
        machine.add_class(classes.get(to_u32(id)).clone());
    }
    (Compiled::Text(machine), operations)
}

fn compile_generic(subhistory: &Subhistory<'_>) -> (Compiled, Vec<TimedOperation>) {
    let (machine, operations) = compile_object(subhistory);
    (Compiled::Object(machine), operations)
}

/// Compiles a subhistory to a generic machine that runs the [`Object`] specification.
pub(crate) fn compile_object(subhistory: &Subhistory<'_>) -> (GenericMachine<Object>, Vec<TimedOperation>) {
    let object = Object { model: subhistory.model, initial: subhistory.initial.clone() };
    let mut machine = GenericMachine::new(object.clone());
    machine.ties = find_ties(subhistory);
    let operations = timed_operations(subhistory, |operation, reply| {
        let is_relevant = reply.is_some() || !object.is_observer(operation, reply);
        is_relevant.then(|| machine.class(operation, reply))
    });
    (machine, operations)
}

/// Pairs each operation's interval with its class, skipping operations for which `classify` returns `None`.
pub(super) fn timed_operations<'h>(
    subhistory: &Subhistory<'h>,
    mut classify: impl FnMut(&'h Operation, Option<&'h Reply>) -> Option<u32>,
) -> Vec<TimedOperation> {
    let mut operations = Vec::with_capacity(subhistory.ids.len());
    for &id in &subhistory.ids {
        let record = subhistory.history.record(id);
        let (reply, returned) = match &record.outcome {
            Outcome::Ok(reply) => (Some(reply), Some(record.end.map_or(i64::MAX, |end| end.0))),
            Outcome::Unknown => (None, None),
            Outcome::Failed => unreachable!("subhistories exclude failed operations"),
        };
        let call = record.call.0;
        assert!(returned.is_none_or(|returned| call <= returned), "operation {} ends before its call", id.0);
        if let Some(class) = classify(&record.operation, reply) {
            operations.push(TimedOperation { id, class, call, returned });
        }
    }
    operations
}

/// Compiles a register. The writes and deletes among `conditional` are legal only if it is not null.
pub(crate) fn compile_register(
    subhistory: &Subhistory<'_>,
    conditional: &[OperationId],
) -> (RegisterMachine, Vec<TimedOperation>) {
    let mut values: Interner<&Value> = Interner::with_capacity(subhistory.ids.len().min(MAX_RESERVED_VALUES));
    let mut classes = Classes::default();
    let (free, held) = (0, 1);
    let (absent, present) = (0, 1);
    let initial = match subhistory.model {
        Model::Mutex => free,
        Model::Set => absent,
        _ => values.intern(&subhistory.initial),
    };
    let swap = |expected, new| if expected == new { Class::Read(new) } else { Class::Swap(expected, new) };
    let mut operations = timed_operations(subhistory, |operation, reply| {
        let class = match (operation, reply) {
            (Operation::Read, Some(Reply::Value(value))) => Class::Read(values.intern(value)),
            (Operation::Write(value), _) => Class::Write(values.intern(value)),
            (Operation::Delete, _) => Class::Write(values.intern(&Value::Null)),
            (Operation::CompareAndSet { expected, .. }, Some(Reply::Answer(false))) => {
                Class::FailedSwap(values.intern(expected))
            }
            (Operation::CompareAndSet { expected, new }, _) => {
                swap(values.intern(expected), values.intern(new))
            }
            (Operation::Acquire, _) => swap(free, held),
            (Operation::Release, _) => swap(held, free),
            (Operation::Add(_), Some(Reply::Answer(true))) => Class::Swap(absent, present),
            (Operation::Add(_), Some(Reply::Answer(false)))
            | (Operation::Contains(_), Some(Reply::Answer(true))) => Class::Read(present),
            (Operation::Add(_), _) => Class::Write(present),
            (Operation::Remove(_), Some(Reply::Answer(true))) => Class::Swap(present, absent),
            (Operation::Remove(_) | Operation::Contains(_), Some(Reply::Answer(false))) => {
                Class::Read(absent)
            }
            (Operation::Remove(_), _) => Class::Write(absent),
            (Operation::Read | Operation::Contains(_), None) => return None,
            _ => unreachable!("`subhistory::partition` rejects unsupported operations"),
        };
        let is_observer = matches!(class, Class::Read(_) | Class::FailedSwap(_));
        (reply.is_some() || !is_observer).then(|| classes.intern(class))
    });
    for id in conditional {
        if let Ok(index) = operations.binary_search_by_key(id, |operation| operation.id)
            && let Class::Write(new) = classes.get(operations[index].class)
        {
            operations[index].class = classes.intern(Class::Replace(values.intern(&Value::Null), new));
        }
    }
    (RegisterMachine::new(initial, classes), operations)
}

fn compile_text(subhistory: &Subhistory<'_>) -> (Compiled, Vec<TimedOperation>) {
    let mut machine = TextMachine::new(&subhistory.initial);
    let mut classes: Interner<TextClass> = Interner::default();
    let operations = timed_operations(subhistory, |operation, reply| {
        Some(classes.intern(machine.classify(operation, reply)?))
    });
    for id in 0..classes.len() {
        machine.add_class(classes.get(to_u32(id)).clone());
    }
    (Compiled::Text(machine), operations)
}
