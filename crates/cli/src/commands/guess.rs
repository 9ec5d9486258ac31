//! Guesses which model a history is about.
//!
//! | operations | model |
//! |---|---|
//! | `read`, `write` | register |
//! | `write 5`, `read → [5, 6]` | set |
//! | `acquire`, `release` | mutex |
//! | `acquire {:client "n1"}`, `release {:client "n1"}` | owned-lock |
//! | `acquire 1`, `release 1` | none: a semaphore, or an owner 1 |
//! | `read → {0 10, 1 10}` alone | none: nothing was written |
//!
//! A guess rests on what operations are there, never on which model accepts them. Where the operations mean different things
//! to different models, there is none, and the reader is asked. Where several models agree on what they mean, the plainest is
//! taken.

use anachron_checker::{Model, queue_or_stack, writes_add_elements};
use anachron_history::{History, Parsed, Record};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};

/// The model of a history, or why it is not clear. `has_initial` says that the reader told what objects hold at first.
pub(super) fn guess(parsed: &Parsed, has_initial: bool) -> Result<Model, String> {
    let history = &parsed.history;
    if matches!(parsed.initial_hint, Some(Value::Text(_))) {
        return Ok(Model::KeyValue);
    }
    if let Some(guessed) = lock(history) {
        return guessed;
    }
    if let Some(model) = several_registers(history) {
        if model == Model::Transactions && transactions_read_sets(history) {
            return Err("the transactions write single elements but read entire collections, and sets in transactions are \
                        not supported\nhint: record the writes as appends if reads return the elements in order, or pass \
                        `--model transactions` to check the keys as registers"
                .to_owned());
        }
        return Ok(model);
    }
    if writes_add_elements(history) {
        return Ok(Model::Set);
    }
    if !has_initial && shows_what_was_never_written(history) {
        return Err("the history contains only reads of collections\nhint: pass `--initial VALUE` or `--initial any` to \
                    check them as registers, or choose a model with `--model`"
            .to_owned());
    }
    let operations = || history.records.iter().map(|record| &record.operation);
    let knows_all = |model: Model| operations().all(|operation| model.knows(operation));
    let candidates: Vec<Model> = Model::ALL.into_iter().filter(|&model| knows_all(model)).collect();
    let is_there = |model: Model| candidates.contains(&model);
    if is_there(Model::Deque)
        && let Some(model) = queue_or_stack(history)
    {
        return Ok(model);
    }
    if is_there(Model::KeyValue) && is_there(Model::List) && appends_elements(history) {
        return Ok(Model::List);
    }
    if is_there(Model::Multiset) && adds_to_a_number(history) {
        return Ok(Model::Counter);
    }
    if is_there(Model::Multiset) && shows_something_twice(history) {
        return Ok(Model::Multiset);
    }
    candidates.first().copied().ok_or_else(|| {
        let names: SortedSet<&str> = operations().map(Operation::name).collect();
        let names: Vec<&str> = names.into_iter().collect();
        format!(
            "no model supports all of the operations ({})\nhint: pass `--model <MODEL>` to see which operation that model rejects",
            names.join(", ")
        )
    })
}

/// The other models that a guess could have taken: they know all operations, and may judge them otherwise.
pub(super) fn others(history: &History, guessed: Model) -> Vec<Model> {
    let alternatives: &[Model] = match guessed {
        Model::Mutex | Model::OwnedLock => &[Model::ReentrantLock],
        Model::Set => &[Model::Multiset],
        Model::Multiset => &[Model::Set],
        Model::KeyValue => &[Model::List],
        Model::List => &[Model::KeyValue],
        _ => &[],
    };
    let fits = |model: &Model| {
        *model == Model::ReentrantLock || history.records.iter().all(|record| model.knows(&record.operation))
    };
    alternatives.iter().copied().filter(fits).collect()
}

/// Which kind of lock it is, if it is one.
fn lock(history: &History) -> Option<Result<Model, String>> {
    let (mut owners, mut numbers, mut permits, mut tokens) = (false, false, false, false);
    for record in &history.records {
        match &record.operation {
            Operation::Acquire => tokens |= matches!(record.outcome, Outcome::Ok(Reply::Value(_))),
            Operation::Release => {}
            Operation::ReleaseToken(_) => tokens = true,
            Operation::AcquireAs(Value::Integer(_)) => numbers = true,
            Operation::AcquireAs(_) | Operation::ReleaseAs(_) => owners = true,
            Operation::AcquirePermits(_) | Operation::ReleasePermits(_) => permits = true,
            _ => return None,
        }
    }
    Some(if permits {
        Ok(Model::Semaphore)
    } else if numbers {
        Err("the argument of `acquire` could be a number of permits or an owner\nhint: for permits, pass `--model semaphore --initial N`\n\
             hint: for owners, pass `--model owned-lock` or `--model reentrant-lock`\nhint: to ignore the argument, pass `--model mutex`"
            .to_owned())
    } else if owners {
        Ok(Model::OwnedLock)
    } else if tokens {
        Ok(Model::FencingLock)
    } else if history.records.is_empty() {
        return None;
    } else {
        Ok(Model::Mutex)
    })
}

/// What takes transactions, or operations on one register beside others on several.
fn several_registers(history: &History) -> Option<Model> {
    let any = |wanted: fn(&Operation) -> bool| history.records.iter().any(|record| wanted(&record.operation));
    let appends = any(|operation| matches!(operation, Operation::Append(_)));
    if any(|operation| matches!(operation, Operation::Transaction(_))) {
        Some(Model::Transactions)
    } else if any(|operation| matches!(operation, Operation::MultiRead(_) | Operation::MultiWrite(_))) {
        Some(if appends { Model::Transactions } else { Model::MultiRegister })
    } else {
        None
    }
}

/// Returns whether transactions use their keys as sets: they write single elements, and every read returns a collection or
/// `null`. Lists that are built by appends do not count.
fn transactions_read_sets(history: &History) -> bool {
    let is_set = |value: &Value| matches!(value, Value::Literal(text) if text.starts_with("#{"));
    let (mut writes, mut appends, mut reads_list, mut reads_set) = (false, false, false, false);
    for record in &history.records {
        appends |= matches!(record.operation, Operation::Append(_));
        let Operation::Transaction(steps) = &record.operation else { continue };
        let results: &[Value] = match &record.outcome {
            Outcome::Ok(Reply::Value(Value::List(results))) => results,
            _ => &[],
        };
        for (index, step) in steps.iter().enumerate() {
            match (step, results.get(index)) {
                (Step::Write(_, value), _) if is_set(value) || matches!(value, Value::List(_)) => {
                    return false;
                }
                (Step::Write(..), _) => writes = true,
                (Step::Append(..), _) => appends = true,
                (Step::Read(_), None | Some(Value::Null)) => {}
                (Step::Read(_), Some(Value::List(elements))) => reads_list |= !elements.is_empty(),
                (Step::Read(_), Some(value)) if is_set(value) => reads_set = true,
                (Step::Read(_), Some(_)) => return false,
            }
        }
    }
    reads_set && (writes || appends) || reads_list && writes && !appends
}

/// Everything only reads, and some read shows a structure that no register is likely to hold: a map of accounts, a set.
fn shows_what_was_never_written(history: &History) -> bool {
    let is_structure = |value: &Value| match value {
        Value::List(_) => true,
        Value::Literal(text) => text.contains('{'),
        _ => false,
    };
    let shows =
        |record: &Record| matches!(&record.outcome, Outcome::Ok(Reply::Value(seen)) if is_structure(seen));
    history.records.iter().all(|record| record.operation == Operation::Read)
        && history.records.iter().any(shows)
}

/// Appends are to lists, not to texts: what is appended is no text, or what is read is a list.
fn appends_elements(history: &History) -> bool {
    history.records.iter().any(|record| match (&record.operation, &record.outcome) {
        (Operation::Append(tail), _) => !matches!(tail, Value::Text(_)),
        (Operation::Read, Outcome::Ok(Reply::Value(seen))) => matches!(seen, Value::List(_)),
        _ => false,
    })
}

/// What is added are numbers, and what is read or answered is one.
fn adds_to_a_number(history: &History) -> bool {
    let is_number = |value: &Value| matches!(value, Value::Integer(_));
    let fits = |record: &Record| match (&record.operation, &record.outcome) {
        (Operation::Add(amount), _) => is_number(amount),
        (Operation::Read, Outcome::Ok(Reply::Value(seen))) => is_number(seen),
        (operation, _) => *operation == Operation::Read,
    };
    let adds = |record: &Record| matches!(record.operation, Operation::Add(_));
    let reads =
        |record: &Record| record.operation == Operation::Read && matches!(record.outcome, Outcome::Ok(_));
    let records = &history.records;
    let counts = |record: &Record| adds(record) && matches!(record.outcome, Outcome::Ok(Reply::Value(_)));
    records.iter().all(fits)
        && records.iter().any(adds)
        && (records.iter().any(reads) || records.iter().any(counts))
}

/// Some read shows an element twice, which a set can't.
fn shows_something_twice(history: &History) -> bool {
    history.records.iter().any(|record| match &record.outcome {
        Outcome::Ok(Reply::Value(Value::List(elements))) if record.operation == Operation::Read => {
            elements.iter().collect::<SortedSet<_>>().len() < elements.len()
        }
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use anachron_checker::testing::{Dice, Shape, linearizable};
    use anachron_history::{Format, parse};

    use super::*;

    fn guessed(lines: &[&str]) -> Result<Model, String> {
        let line = |(number, line): (usize, &&str)| {
            format!("{{\"client\":{number},{line},\"call\":{number},\"return\":{}}}\n", number + 1)
        };
        let text: String = lines.iter().enumerate().map(line).collect();
        guess(&parse(text.as_bytes(), Some(Format::JsonLines)).expect("a history"), false)
    }

    #[test]
    fn operations_tell_the_model() {
        let read = r#""f":"read","ret":1"#;
        for (lines, model) in [
            (vec![r#""f":"read","ret":null"#], Model::Register),
            (vec![read, r#""f":"write","arg":1"#], Model::Register),
            (vec![read, r#""f":"cas","arg":[1,2],"ret":true"#], Model::CasRegister),
            (vec![read, r#""f":"append","arg":"a""#], Model::KeyValue),
            (vec![read, r#""f":"delete""#], Model::KeyValue),
            (vec![r#""f":"append","arg":1"#], Model::List),
            (vec![r#""f":"append","arg":"a""#, r#""f":"read","ret":["a"]"#], Model::List),
            (vec![r#""f":"multi-write","arg":{"x":1}"#], Model::MultiRegister),
            (
                vec![r#""f":"multi-write","arg":{"x":1}"#, r#""key":"x","f":"read","ret":1"#],
                Model::MultiRegister,
            ),
            (vec![r#""f":"txn","arg":[["r","x",null]],"ret":[1]"#], Model::Transactions),
            (vec![r#""f":"acquire""#, r#""f":"release""#], Model::Mutex),
            (vec![r#""f":"acquire","ret":33"#, r#""f":"release""#], Model::FencingLock),
            (vec![r#""f":"acquire""#, r#""f":"release","arg":33"#], Model::FencingLock),
            (vec![r#""f":"acquire-as","arg":"n1""#, r#""f":"release-as","arg":"n1""#], Model::OwnedLock),
            (vec![r#""f":"acquire-permits","arg":2"#, r#""f":"release-permits""#], Model::Semaphore),
            (vec![read, r#""f":"claim","arg":"a","ret":true"#], Model::LeaderRegister),
            (vec![r#""f":"enqueue","arg":1"#, r#""f":"dequeue","ret":1"#], Model::Queue),
            (vec![r#""f":"enqueue","arg":1"#, r#""f":"drain","ret":[1]"#], Model::Queue),
            (vec![r#""f":"push","arg":1"#, r#""f":"pop","ret":1"#], Model::Stack),
            (vec![r#""f":"add","arg":1"#, r#""f":"read","ret":[1,2]"#], Model::Set),
            (vec![r#""f":"add","arg":1"#, r#""f":"read","ret":[1,1]"#], Model::Multiset),
            (vec![r#""f":"add","arg":1"#, r#""f":"add","arg":4"#, r#""f":"read","ret":5"#], Model::Counter),
            (vec![read, r#""f":"increment","arg":1"#], Model::Counter),
            (vec![r#""f":"insert","arg":1"#, r#""f":"extract-min","ret":1"#], Model::PriorityQueue),
        ] {
            assert_eq!(guessed(&lines), Ok(model), "{lines:?}");
        }
    }

    #[test]
    fn what_has_several_meanings_is_asked_for() {
        for (lines, said) in [
            (
                vec![r#""f":"acquire-as","arg":1"#, r#""f":"release","arg":1"#],
                "`--model semaphore --initial N`",
            ),
            (vec![r#""f":"read","ret":{"a":10}"#], "`--initial any`"),
            (vec![r#""f":"push","arg":1"#, r#""f":"acquire""#], "(acquire, push)"),
        ] {
            let why = guessed(&lines).expect_err("several meanings");
            assert!(why.contains(said) && why.contains("`--model"), "{why}");
        }
    }

    /// Whatever a model's own clients do, the guess knows it all.
    #[test]
    fn every_models_histories_can_be_judged_as_guessed() {
        let mut dice = Dice::new(3);
        for model in Model::ALL {
            let shape = Shape {
                model,
                operations: 40,
                concurrency: 3,
                values: 4,
                keys: 1,
                unknown_permille: 50,
                seed: dice.bits(),
            };
            let parsed = Parsed {
                history: linearizable(&shape),
                format: Format::JsonLines,
                initial_hint: None,
                notes: Vec::new(),
                faults: Vec::new(),
                servers: anachron_history::Servers::default(),
            };
            let guessed = guess(&parsed, false);
            // Owners that are numbers may be permits.
            if matches!(model, Model::OwnedLock | Model::ReentrantLock) {
                assert!(guessed.is_err(), "{guessed:?}");
                continue;
            }
            let guessed = guessed.expect("clear");
            assert!(parsed.history.records.iter().all(|record| guessed.knows(&record.operation)));
            // Of several that know its operations, the plainest: a set for a multiset.
            assert!(guessed <= model, "{model}, guessed {guessed}");
        }
    }
}
