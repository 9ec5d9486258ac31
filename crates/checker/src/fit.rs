//! Rewrites a history into the operations that its model knows.
//!
//! | in the file | model | rewritten |
//! |---|---|---|
//! | `acquire 2` | semaphore | takes 2 permits |
//! | `acquire 2` | owned-lock | taken by owner 2 |
//! | `acquire` by client c7 | owned-lock | taken by owner c7 |
//! | `drain → [4, 5]` | queue | `dequeue → 4`, `dequeue → 5`, `dequeue → null` |
//! | `push-back 4`, `pop-front → 4` | queue | `enqueue 4`, `dequeue → 4` |
//! | `write 5`, `read → [5, 6]` | set, multiset, list | `add 5` or `append 5` |
//! | `write x=1`, `multi-read x y` | multi-register | `multi-write x=1`, `multi-read x y`, on one object |
//!
//! The same file means different things to different models, so this happens once the model is known. What a model can't
//! mean is left as it is, and [`partition`](crate::partition) refuses it by name.
//!
//! The ids of operations stay. A drain becomes several operations: the first takes its place, the others come last.

mod drains;

use anachron_history::{History, Record};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use crate::Model;

/// Rewrites the operations that `model` knows by another name. True if anything changed.
pub fn fit(history: &mut History, model: Model) -> bool {
    match model {
        Model::Mutex | Model::FencingLock | Model::OwnedLock | Model::ReentrantLock | Model::Semaphore => {
            fit_locks(history, model)
        }
        Model::Queue | Model::Stack => {
            let was_deque =
                queue_or_stack(history) == Some(model) && each(history, |record| one_way(record, model));
            drains::split(history) || was_deque
        }
        Model::Counter => each(history, |record| match &record.operation {
            Operation::Add(Value::Integer(amount)) => {
                record.operation = Operation::Increment(*amount);
                true
            }
            _ => false,
        }),
        Model::MultiRegister => join(history, several_registers),
        Model::Transactions => join(history, Record::make_transaction),
        Model::Set | Model::Multiset => {
            writes_add_elements(history) && rewrite_writes(history, Operation::Add)
        }
        Model::List => writes_add_elements(history) && rewrite_writes(history, Operation::Append),
        _ => false,
    }
}

fn each(history: &mut History, mut change: impl FnMut(&mut Record) -> bool) -> bool {
    let changed = history.records.iter_mut().filter_map(|record| change(record).then_some(())).count();
    changed > 0
}

/// Returns whether each write adds an element to a collection that reads return in full, as in Jepsen's causal-reverse workload.
///
/// This holds if the history has only reads and writes, no write is of a list, every read returns a list or `null`, and some
/// read returns an element that was written. A register could not explain any of those lists.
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
    each(history, |record| {
        match (&record.operation, &mut record.outcome) {
            (Operation::Write(element), _) => record.operation = insert(element.clone()),
            (_, Outcome::Ok(Reply::Value(result @ Value::Null))) => *result = Value::List([].into()),
            _ => return false,
        }
        true
    })
}

/// What a deque is used as, if all elements are put in at one end, and all are taken at one.
pub fn queue_or_stack(history: &History) -> Option<Model> {
    let (mut put, mut taken) = (None, None);
    for record in &history.records {
        let (place, end) = match record.operation {
            Operation::PushAt(end, _) => (&mut put, end),
            Operation::PopAt(end) | Operation::PeekAt(end) => (&mut taken, end),
            _ => return None,
        };
        if *place.get_or_insert(end) != end {
            return None;
        }
    }
    Some(if put? == taken? { Model::Stack } else { Model::Queue })
}

/// What a deque's operation is called where elements go one way.
fn one_way(record: &mut Record, model: Model) -> bool {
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

/// An operation on a lock: whether it takes it, and the value that it names.
fn turn(operation: &Operation) -> Option<(bool, Option<Value>)> {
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

fn fit_locks(history: &mut History, model: Model) -> bool {
    // Owners are named by the values if every operation has one, else they are the clients.
    let names_owner = |record: &Record| turn(&record.operation).is_none_or(|(_, value)| value.is_some());
    let are_named = history.records.iter().all(names_owner);
    let clients: Vec<Value> = history.clients.iter().map(Value::from).collect();
    each(history, |record| {
        let Some((takes, value)) = turn(&record.operation) else { return false };
        let owner = || match &value {
            Some(owner) if are_named => owner.clone(),
            _ => clients[record.client.index()].clone(),
        };
        let permits = || if let Some(Value::Integer(number)) = value { number } else { 1 };
        let operation = match (model, takes) {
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
        // A token says nothing to the other locks.
        let untold = model != Model::FencingLock && matches!(record.outcome, Outcome::Ok(Reply::Value(_)));
        if untold {
            record.outcome = Outcome::Ok(Reply::Done);
        }
        let changed = operation != record.operation;
        record.operation = operation;
        changed || untold
    })
}

/// Makes one object of all, where some operations name several registers and others one, as their key.
fn join(history: &mut History, rewrite: fn(&mut Record, &str) -> bool) -> bool {
    let names_several = |record: &&Record| {
        matches!(
            record.operation,
            Operation::MultiRead(_) | Operation::MultiWrite(_) | Operation::Transaction(_)
        )
    };
    let objects: SortedSet<Key> =
        history.records.iter().filter(names_several).map(|record| record.key).collect();
    let whole = match objects.first() {
        Some(&whole) if objects.len() == 1 => Some(whole),
        // With several such objects it is not known to which a single register belongs.
        _ => None,
    };
    let names: Vec<String> = history.keys.iter().map(str::to_owned).collect();
    each(history, |record| {
        let is_single = !names_several(&&*record);
        if is_single && whole.is_none() || !rewrite(record, &names[record.key.index()]) {
            return false;
        }
        record.key = whole.filter(|_| is_single).unwrap_or(record.key);
        true
    })
}

/// Rewrites an operation on one register as one on several.
fn several_registers(record: &mut Record, register: &str) -> bool {
    record.operation = match &record.operation {
        Operation::Read => Operation::MultiRead([register.into()].into()),
        Operation::Write(value) => Operation::MultiWrite([(register.into(), value.clone())].into()),
        Operation::Delete => Operation::MultiWrite([(register.into(), Value::Null)].into()),
        _ => return false,
    };
    if let (Operation::MultiRead(_), Outcome::Ok(Reply::Value(seen))) = (&record.operation, &record.outcome) {
        record.outcome = Outcome::Ok(Reply::Value(Value::from_iter([seen.clone()])));
    }
    true
}

#[cfg(test)]
mod tests {
    use anachron_history::parse;

    use super::*;
    use crate::{CheckOptions, Decision, check};

    /// One operation a line, one after another.
    fn history(lines: &[&str]) -> History {
        let line = |(number, line): (usize, &&str)| {
            format!("{{{line},\"call\":{},\"return\":{}}}\n", 2 * number, 2 * number + 1)
        };
        let text: String = lines.iter().enumerate().map(line).collect();
        parse(text.as_bytes(), None).expect("a history").history
    }

    fn judged(lines: &[&str], options: &CheckOptions) -> Decision {
        let mut history = history(lines);
        fit(&mut history, options.model);
        check(&history, options).expect("operations that the model knows").decision()
    }

    #[test]
    fn the_value_of_an_acquire_is_what_the_model_makes_of_it() {
        let twice = [
            r#""client":0,"f":"acquire-as","arg":1"#,
            r#""client":1,"f":"acquire-as","arg":1"#,
            r#""client":0,"f":"release-as","arg":1"#,
        ];
        let with = |model: Model| CheckOptions::new(model);
        assert_eq!(judged(&twice, &with(Model::Semaphore).initial(2.into())), Decision::Linearizable);
        assert_eq!(judged(&twice, &with(Model::Semaphore).initial(1.into())), Decision::NotLinearizable);
        assert_eq!(judged(&twice, &with(Model::ReentrantLock)), Decision::Linearizable);
        assert_eq!(judged(&twice, &with(Model::OwnedLock)), Decision::NotLinearizable);
        assert_eq!(judged(&twice, &with(Model::Mutex)), Decision::NotLinearizable);
    }

    #[test]
    fn a_lock_that_knows_its_owner_is_released_by_nobody_else() {
        let stolen = [r#""client":0,"f":"acquire""#, r#""client":1,"f":"release""#];
        assert_eq!(judged(&stolen, &CheckOptions::new(Model::Mutex)), Decision::Linearizable);
        assert_eq!(judged(&stolen, &CheckOptions::new(Model::OwnedLock)), Decision::NotLinearizable);
        let own = [r#""client":0,"f":"acquire""#, r#""client":0,"f":"release""#];
        assert_eq!(judged(&own, &CheckOptions::new(Model::OwnedLock)), Decision::Linearizable);
    }

    #[test]
    fn single_registers_join_those_that_are_read_together() {
        let write = r#""client":0,"key":"x","f":"write","arg":1"#;
        let append = r#""client":0,"key":"z","f":"append","arg":1"#;
        let read = |shown: &str| format!(r#""client":1,"f":"multi-read","arg":["x","z"],"ret":{shown}"#);
        let registers = CheckOptions::new(Model::MultiRegister);
        assert_eq!(judged(&[write, &read("[1,null]")], &registers), Decision::Linearizable);
        assert_eq!(judged(&[write, &read("[null,null]")], &registers), Decision::NotLinearizable);
        let transactions = CheckOptions::new(Model::Transactions);
        assert_eq!(judged(&[write, append, &read("[1,[1]]")], &transactions), Decision::Linearizable);
        assert_eq!(judged(&[write, append, &read("[1,[]]")], &transactions), Decision::NotLinearizable);
    }

    #[test]
    fn a_deque_that_is_used_one_way_is_a_queue_or_a_stack() {
        let push = r#""client":0,"f":"push-back","arg":4"#;
        let again = r#""client":0,"f":"push-back","arg":5"#;
        let pop = |end: &str, element: i64| format!(r#""client":1,"f":"pop-{end}","ret":{element}"#);
        for (lines, model) in [
            ([push, again, &pop("front", 4), &pop("front", 5)], Some(Model::Queue)),
            ([push, again, &pop("back", 5), &pop("back", 4)], Some(Model::Stack)),
            ([push, again, &pop("back", 5), &pop("front", 4)], None),
        ] {
            assert_eq!(queue_or_stack(&history(&lines)), model);
            assert_eq!(judged(&lines, &CheckOptions::new(Model::Deque)), Decision::Linearizable);
            if let Some(model) = model {
                assert_eq!(judged(&lines, &CheckOptions::new(model)), Decision::Linearizable);
            }
        }
        let mut wrong = history(&[push, &pop("front", 4)]);
        assert!(!fit(&mut wrong, Model::Stack), "a queue is no stack");
    }

    #[test]
    fn what_fits_already_stays() {
        let mut plain = history(&[r#""client":0,"f":"acquire""#, r#""client":0,"f":"release""#]);
        let before = plain.clone();
        assert!(!fit(&mut plain, Model::Mutex) && !fit(&mut plain, Model::Queue));
        assert_eq!(plain.records, before.records);
    }
}
