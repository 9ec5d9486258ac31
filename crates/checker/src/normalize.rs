//! Rewrites a history in terms of the operations that its model supports.
//!
//! | Recorded | Model | Normalized |
//! |---|---|---|
//! | `acquire 2` | semaphore | acquires 2 permits |
//! | `acquire 2` | owned-lock | acquires as owner 2 |
//! | `acquire` by client c7 | owned-lock | acquires as owner c7 |
//! | `drain → [4, 5]` | queue | `dequeue → 4`, `dequeue → 5`, `dequeue → null` |
//! | `push-back 4`, `pop-front → 4` | queue | `enqueue 4`, `dequeue → 4` |
//! | `write 5`, `read → [5, 6]` | set, multiset, list | `add 5` or `append 5` |
//! | `write x=1`, `multi-read x y` | multi-register | `multi-write x=1`, `multi-read x y`, on one object |
//!
//! The same file means different things under different models, so this runs once the model is known.
//! Operations that have no meaning in the model are left unchanged, and [`partition`](crate::partition)
//! rejects them.
//!
//! Operation IDs are preserved. A drain becomes several operations: the first keeps its ID, and the rest are
//! appended to the history.

mod drains;

use anachron_history::{History, Record};
use anachron_sorted::SortedSet;
use anachron_vocabulary::command::Command;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use crate::Model;
use crate::subhistory::has_numeric_literal;

/// Rewrites operations into the equivalent ones that `model` supports. Returns whether anything changed.
pub fn normalize(history: &mut History, model: Model) -> bool {
    match model {
        Model::Mutex | Model::FencingLock | Model::OwnedLock | Model::ReentrantLock | Model::Semaphore => {
            normalize_locks(history, model)
        }
        Model::Queue | Model::Stack => {
            let was_deque = queue_or_stack(history) == Some(model)
                && rewrite_each(history, |record| rewrite_deque_operation(record, model));
            drains::split(history) || was_deque
        }
        Model::Counter => normalize_counter(history),
        Model::MultiRegister => merge_registers(history, to_multi_register),
        Model::Transactions => merge_registers(history, Record::make_transaction),
        Model::Set | Model::Multiset => {
            writes_add_elements(history) && rewrite_writes(history, Operation::Add)
        }
        Model::List => writes_add_elements(history) && rewrite_writes(history, Operation::Append),
        _ => false,
    }
}

/// Rewrites additions as increments, and handles reads of a counter that does not exist yet.
///
/// A read of `null` that no update or non-zero read precedes can be linearized before all updates, so it is
/// equivalent to a read of 0. Any other becomes a command, which keeps its result and is illegal in every state.
fn normalize_counter(history: &mut History) -> bool {
    let absent = Outcome::Ok(Reply::Value(Value::Null));
    let mut exists_from = std::collections::BTreeMap::new();
    if history.records.iter().any(|record| record.outcome == absent) {
        for record in &history.records {
            let is_initial = record.operation.is_read()
                && matches!(record.outcome, Outcome::Ok(Reply::Value(Value::Null | Value::Integer(0))));
            if let (Outcome::Ok(_), Some(end), false) = (&record.outcome, record.end, is_initial) {
                let earliest = exists_from.entry(record.key).or_insert(end);
                *earliest = end.min(*earliest);
            }
        }
    }
    rewrite_each(history, |record| {
        match record.operation {
            Operation::Add(Value::Integer(amount)) => record.operation = Operation::Increment(amount),
            Operation::Read if record.outcome == absent => {
                if exists_from.get(&record.key).is_some_and(|&time| time < record.call) {
                    record.operation = Command::new(Operation::Read).into();
                } else {
                    record.outcome = Outcome::Ok(Reply::Value(0.into()));
                }
            }
            _ => return false,
        }
        true
    })
}

/// Applies `rewrite` to every record. Returns whether it changed any.
fn rewrite_each(history: &mut History, mut rewrite: impl FnMut(&mut Record) -> bool) -> bool {
    let changed = history.records.iter_mut().filter_map(|record| rewrite(record).then_some(())).count();
    changed > 0
}

/// Returns whether each write adds an element to a collection and each read returns the entire collection, as
/// in Jepsen's causal-reverse workload.
///
/// This holds if the history has only reads and writes, no write is of a list, every read returns a list or
/// `null`, and some read returns an element that was written. A register could not explain any of those
/// lists.
pub fn writes_add_elements(history: &History) -> bool {
    let mut written = Vec::new();
    let mut lists = Vec::new();
    for record in &history.records {
        match (&record.operation, &record.outcome) {
            (Operation::Write(value), _) if !matches!(value, Value::List(_)) => written.push(value),
            (Operation::Read, Outcome::Ok(Reply::Value(Value::List(elements)))) => lists.push(elements),
            (
                Operation::Read,
                Outcome::Ok(Reply::Value(Value::Null)) | Outcome::Failed | Outcome::Unknown,
            ) => {}
            _ => return false,
        }
    }
    let written: SortedSet<&Value> = written.into_iter().collect();
    lists.iter().any(|elements| elements.iter().any(|element| written.contains(&element)))
}

/// Replaces each write with `insert`, and each read of `null` with a read of the empty collection.
fn rewrite_writes(history: &mut History, insert: fn(Value) -> Operation) -> bool {
    rewrite_each(history, |record| {
        match (&record.operation, &mut record.outcome) {
            (Operation::Write(element), _) => record.operation = insert(element.clone()),
            (_, Outcome::Ok(Reply::Value(result @ Value::Null))) => *result = Value::List([].into()),
            _ => return false,
        }
        true
    })
}

/// Returns whether a deque is used as a stack (all operations at the same end) or as a queue (all pushes at
/// one end, all pops and peeks at the other). Returns `None` for any other history, including one that only
/// pushes or never pushes.
pub fn queue_or_stack(history: &History) -> Option<Model> {
    let (mut insert_end, mut remove_end) = (None, None);
    for record in &history.records {
        let (expected_end, end) =
            match record.operation.as_command().map_or(&record.operation, |command| &command.base) {
                Operation::Read if record.operation.name() == "size" => continue,
                &Operation::PushAt(end, _) => (&mut insert_end, end),
                &(Operation::PopAt(end) | Operation::PeekAt(end)) => (&mut remove_end, end),
                _ => return None,
            };
        if *expected_end.get_or_insert(end) != end {
            return None;
        }
    }
    Some(if insert_end? == remove_end? { Model::Stack } else { Model::Queue })
}

/// Rewrites a deque operation as the equivalent queue or stack operation.
fn rewrite_deque_operation(record: &mut Record, model: Model) -> bool {
    if let Some(command) = record.operation.as_command().cloned() {
        record.operation = command.base.clone();
        let is_changed = rewrite_deque_operation(record, model);
        record.operation = Command { base: record.operation.clone(), ..command }.into();
        return is_changed;
    }
    record.operation = match (&record.operation, model) {
        (Operation::PushAt(_, element), Model::Queue) => Operation::Enqueue(element.clone()),
        (Operation::PushAt(_, element), _) => Operation::Push(element.clone()),
        (Operation::PopAt(_), Model::Queue) => Operation::Dequeue,
        (Operation::PopAt(_), _) => Operation::Pop,
        (Operation::PeekAt(_), _) => Operation::Peek,
        _ => return false,
    };
    true
}

/// Returns whether a lock operation is an acquire, and its argument. Returns `None` for other operations.
fn parse_lock_operation(operation: &Operation) -> Option<(bool, Option<Value>)> {
    Some(match operation {
        Operation::Acquire => (true, None),
        Operation::Release => (false, None),
        Operation::AcquireAs(value) => (true, Some(value.clone())),
        Operation::ReleaseAs(value) => (false, Some(value.clone())),
        Operation::AcquirePermits(number) => (true, Some(Value::Integer(*number))),
        Operation::ReleasePermits(number) | Operation::ReleaseToken(number) => {
            (false, Some(Value::Integer(*number)))
        }
        _ => return None,
    })
}

fn normalize_locks(history: &mut History, model: Model) -> bool {
    // The arguments identify the owners if every operation has one. Otherwise the clients are the owners.
    let has_owner =
        |record: &Record| parse_lock_operation(&record.operation).is_none_or(|(_, value)| value.is_some());
    let explicit_owners = history.records.iter().all(has_owner);
    let clients: Vec<Value> = history.clients.iter().map(Value::from).collect();
    rewrite_each(history, |record| {
        let Some((is_acquire, value)) = parse_lock_operation(&record.operation) else { return false };
        let owner = || match &value {
            Some(owner) if explicit_owners => owner.clone(),
            _ => clients[record.client.index()].clone(),
        };
        let permits = || match &value {
            Some(Value::Integer(number)) => *number,
            // A number that is not an `i64` becomes 0, which `partition` rejects.
            Some(literal @ Value::Literal(_)) if has_numeric_literal(literal) => 0,
            _ => 1,
        };
        let operation = match (model, is_acquire) {
            (Model::OwnedLock | Model::ReentrantLock, true) => Operation::AcquireAs(owner()),
            (Model::OwnedLock | Model::ReentrantLock, false) => Operation::ReleaseAs(owner()),
            (Model::Semaphore, true) => Operation::AcquirePermits(permits()),
            (Model::Semaphore, false) => Operation::ReleasePermits(permits()),
            (Model::FencingLock, false) => match value {
                Some(Value::Integer(token)) => Operation::ReleaseToken(token),
                _ => Operation::Release,
            },
            (_, true) => Operation::Acquire,
            (_, false) => Operation::Release,
        };
        // Only the fencing lock model uses tokens.
        let drop_token =
            model != Model::FencingLock && matches!(record.outcome, Outcome::Ok(Reply::Value(_)));
        if drop_token {
            record.outcome = Outcome::Ok(Reply::Done);
        }
        let changed = operation != record.operation;
        record.operation = operation;
        changed || drop_token
    })
}

/// Merges operations on single registers, which use the register's name as their key, into the object that
/// the multi-register operations act on. `rewrite` is applied to the merged and the multi-register
/// operations alike. Returns whether anything changed.
fn merge_registers(history: &mut History, rewrite: fn(&mut Record, &str) -> bool) -> bool {
    let is_multi = |record: &&Record| {
        matches!(
            record.operation,
            Operation::MultiRead(_) | Operation::MultiWrite(_) | Operation::Transaction(_)
        )
    };
    let mut objects = history.records.iter().filter(is_multi).map(|record| record.key);
    // Without exactly one such object, operations on single registers are left unchanged: there is either
    // nothing to merge them into, or no way to choose.
    let shared_key = objects.next().filter(|&first| objects.all(|key| key == first));
    let names: Vec<String> = history.keys.iter().map(str::to_owned).collect();
    rewrite_each(history, |record| {
        let is_single = !is_multi(&&*record);
        if is_single && shared_key.is_none() || !rewrite(record, &names[record.key.index()]) {
            return false;
        }
        record.key = shared_key.filter(|_| is_single).unwrap_or(record.key);
        true
    })
}

/// Rewrites a single-register operation as a multi-register operation.
fn to_multi_register(record: &mut Record, register: &str) -> bool {
    record.operation = match &record.operation {
        Operation::Read => Operation::MultiRead([register.into()].into()),
        Operation::Write(value) => Operation::MultiWrite([(register.into(), value.clone())].into()),
        Operation::Delete => Operation::MultiWrite([(register.into(), Value::Null)].into()),
        _ => return false,
    };
    if let (Operation::MultiRead(_), Outcome::Ok(Reply::Value(value))) = (&record.operation, &record.outcome)
    {
        record.outcome = Outcome::Ok(Reply::Value(Value::from_iter([value.clone()])));
    }
    true
}

#[cfg(test)]
mod tests {
    use anachron_formats::parse;

    use super::*;
    use crate::{CheckOptions, VerdictKind, check};

    /// Builds a sequential history. Each line holds the JSON fields of one operation, without its timestamps.
    fn history(lines: &[&str]) -> History {
        let line = |(number, line): (usize, &&str)| {
            format!("{{{line},\"call\":{},\"return\":{}}}\n", 2 * number, 2 * number + 1)
        };
        let text: String = lines.iter().enumerate().map(line).collect();
        parse(text.as_bytes(), None).expect("valid history").history
    }

    fn normalize_and_check(lines: &[&str], options: &CheckOptions) -> VerdictKind {
        let mut history = history(lines);
        normalize(&mut history, options.model);
        check(&history, options).expect("operations match the model").kind()
    }

    #[test]
    fn acquire_argument_depends_on_model() {
        let acquired_twice = [
            r#""client":0,"f":"acquire-as","arg":1"#,
            r#""client":1,"f":"acquire-as","arg":1"#,
            r#""client":0,"f":"release-as","arg":1"#,
        ];
        let options = |model: Model| CheckOptions::new(model);
        assert_eq!(
            normalize_and_check(&acquired_twice, &options(Model::Semaphore).initial(2.into())),
            VerdictKind::Linearizable
        );
        assert_eq!(
            normalize_and_check(&acquired_twice, &options(Model::Semaphore).initial(1.into())),
            VerdictKind::NotLinearizable
        );
        assert_eq!(
            normalize_and_check(&acquired_twice, &options(Model::ReentrantLock)),
            VerdictKind::Linearizable
        );
        assert_eq!(
            normalize_and_check(&acquired_twice, &options(Model::OwnedLock)),
            VerdictKind::NotLinearizable
        );
        assert_eq!(
            normalize_and_check(&acquired_twice, &options(Model::Mutex)),
            VerdictKind::NotLinearizable
        );
    }

    #[test]
    fn only_owner_releases_owned_lock() {
        let stolen = [r#""client":0,"f":"acquire""#, r#""client":1,"f":"release""#];
        assert_eq!(normalize_and_check(&stolen, &CheckOptions::new(Model::Mutex)), VerdictKind::Linearizable);
        assert_eq!(
            normalize_and_check(&stolen, &CheckOptions::new(Model::OwnedLock)),
            VerdictKind::NotLinearizable
        );
        let by_owner = [r#""client":0,"f":"acquire""#, r#""client":0,"f":"release""#];
        assert_eq!(
            normalize_and_check(&by_owner, &CheckOptions::new(Model::OwnedLock)),
            VerdictKind::Linearizable
        );
    }

    #[test]
    fn single_register_operations_are_merged() {
        let write = r#""client":0,"key":"x","f":"write","arg":1"#;
        let append = r#""client":0,"key":"z","f":"append","arg":1"#;
        let read = |result: &str| format!(r#""client":1,"f":"multi-read","arg":["x","z"],"ret":{result}"#);
        let registers = CheckOptions::new(Model::MultiRegister);
        assert_eq!(normalize_and_check(&[write, &read("[1,null]")], &registers), VerdictKind::Linearizable);
        assert_eq!(
            normalize_and_check(&[write, &read("[null,null]")], &registers),
            VerdictKind::NotLinearizable
        );
        let transactions = CheckOptions::new(Model::Transactions);
        assert_eq!(
            normalize_and_check(&[write, append, &read("[1,[1]]")], &transactions),
            VerdictKind::Linearizable
        );
        assert_eq!(
            normalize_and_check(&[write, append, &read("[1,[]]")], &transactions),
            VerdictKind::NotLinearizable
        );
    }

    #[test]
    fn deque_normalizes_to_queue_or_stack() {
        let push = r#""client":0,"f":"push-back","arg":4"#;
        let second_push = r#""client":0,"f":"push-back","arg":5"#;
        let pop = |end: &str, element: i64| format!(r#""client":1,"f":"pop-{end}","ret":{element}"#);
        for (lines, model) in [
            ([push, second_push, &pop("front", 4), &pop("front", 5)], Some(Model::Queue)),
            ([push, second_push, &pop("back", 5), &pop("back", 4)], Some(Model::Stack)),
            ([push, second_push, &pop("back", 5), &pop("front", 4)], None),
        ] {
            assert_eq!(queue_or_stack(&history(&lines)), model);
            assert_eq!(
                normalize_and_check(&lines, &CheckOptions::new(Model::Deque)),
                VerdictKind::Linearizable
            );
            if let Some(model) = model {
                assert_eq!(normalize_and_check(&lines, &CheckOptions::new(model)), VerdictKind::Linearizable);
            }
        }
        let mut queue = history(&[push, &pop("front", 4)]);
        assert!(!normalize(&mut queue, Model::Stack), "a queue must not normalize to a stack");
    }

    #[test]
    fn normalized_history_is_unchanged() {
        let mut normalized = history(&[r#""client":0,"f":"acquire""#, r#""client":0,"f":"release""#]);
        let before = normalized.clone();
        assert!(!normalize(&mut normalized, Model::Mutex) && !normalize(&mut normalized, Model::Queue));
        assert_eq!(normalized.records, before.records);
    }
}
