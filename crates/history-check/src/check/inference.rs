//! Model inference: determines a history's model from its operations.
//!
//! | Operations | Model |
//! |---|---|
//! | `read`, `write` | register |
//! | `write 5`, `read → [5, 6]` | set |
//! | `acquire`, `release` | mutex |
//! | `acquire {:client "n1"}`, `release {:client "n1"}` | owned-lock |
//! | `acquire 1`, `release 1` | ambiguous: one permit, or owner 1 |
//! | only `read → {0 10, 1 10}` | ambiguous: nothing was written |
//!
//! Inference never depends on which model would pass. If models disagree on what the operations mean, the caller must
//! choose. If they agree, the simplest one is used.

use std::collections::BTreeSet;
use std::mem::discriminant;

use anachron_checker::{Model, queue_or_stack, writes_add_elements};
use anachron_formats::Parsed;
use anachron_history::{History, Record};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Diagnostic, Operation, Outcome, Reply, Step, Value};

use super::{Setting, Syntax};

/// Infers the model, or returns why it cannot be inferred. `has_initial` is whether the caller specified an
/// initial value, and `examples` is the result of [`History::examples`].
pub(crate) fn infer_model(
    parsed: &Parsed,
    examples: &[&Record],
    has_initial: bool,
    syntax: Syntax,
) -> Result<Model, Diagnostic> {
    let (model_setting, initial_setting) =
        (|name| syntax.quote(Setting::Model, name), |value| syntax.quote(Setting::Initial, value));
    let history = &parsed.history;
    if matches!(parsed.initial_hint, Some(Value::Text(_))) {
        return Ok(Model::KeyValue);
    }
    if is_unique_ids_test(history) {
        return Err(Diagnostic::new("the history comes from the `unique-ids` workload, which records each generated ID as a `dequeue`").with_hint(format!("pass `--names generate=dequeue` to check that the IDs are unique, or {} if this is a queue", model_setting("queue"))));
    }
    if let Some(result) = lock_model(history, syntax) {
        return result;
    }
    let kinds = distinct_kinds(examples);
    if let Some(model) = multi_key_model(&kinds) {
        if model == Model::Transactions && uses_keys_as_sets(history) {
            return Err(Diagnostic::new("the transactions write single elements but read entire collections, and sets in transactions are \
                        not supported").with_hint(format!("record the writes as appends if reads return the elements in order, or pass \
                        {} to check the keys as registers", model_setting("transactions"))));
        }
        return Ok(model);
    }
    if writes_add_elements(history) {
        return Ok(Model::Set);
    }
    if !has_initial && only_reads_collections(history) {
        return Err(Diagnostic::new("the history contains only reads of collections").with_hint(format!(
            "pass {} or {} to \
                    check them as registers, or choose a model with {}",
            initial_setting("VALUE"),
            initial_setting("any"),
            model_setting("")
        )));
    }
    let operations = || history.records.iter().map(|record| &record.operation);
    let supports_all = |model: Model| kinds.iter().all(|operation| model.supports(operation));
    let candidates: Vec<Model> = Model::ALL.into_iter().filter(|&model| supports_all(model)).collect();
    let is_candidate = |model: Model| candidates.contains(&model);
    if is_candidate(Model::Deque)
        && let Some(model) = queue_or_stack(history)
    {
        return Ok(model);
    }
    if is_candidate(Model::KeyValue) && is_candidate(Model::List) && appends_elements(history) {
        return Ok(Model::List);
    }
    if is_candidate(Model::Multiset) && is_counter(history) {
        return Ok(Model::Counter);
    }
    if is_candidate(Model::Multiset) && reads_duplicates(history) {
        return Ok(Model::Multiset);
    }
    candidates.first().copied().ok_or_else(|| {
        let names: SortedSet<&str> = operations().map(Operation::name).collect();
        let names: Vec<&str> = names.into_iter().collect();
        Diagnostic::new(format!("no model supports all of the operations ({})", names.join(", ")))
            .with_hint(format!("pass {} to see which operation that model rejects", model_setting("<MODEL>")))
    })
}

/// Returns one operation of each kind, and every command.
fn distinct_kinds<'h>(examples: &[&'h Record]) -> Vec<&'h Operation> {
    let mut plain: Vec<&Operation> = Vec::new();
    let mut commands = Vec::new();
    for Record { operation, .. } in examples {
        if operation.is_command() {
            commands.push(operation);
        } else if !plain
            .iter()
            .any(|&known| discriminant(known) == discriminant(operation) && known.name() == operation.name())
        {
            plain.push(operation);
        }
    }
    plain.append(&mut commands);
    plain
}

/// Returns the model that checks a history for which the caller chose `model`. A counter that is also written is a
/// key, and the keys of a store with a size form one object.
pub(super) fn widen_model(examples: &[&Record], model: Model) -> Model {
    let mut commands = examples.iter().filter_map(|record| record.operation.as_command());
    match model {
        Model::Counter if commands.any(|command| matches!(command.base, Operation::Increment(_))) => {
            Model::KeyValue
        }
        Model::KeyValue if commands.any(|command| command.entry.is_some()) => Model::MultiRegister,
        model => model,
    }
}

/// Returns whether `anachron test -w unique-ids` wrote the history. Checked as a queue, every ID in it would be
/// a violation, because nothing is enqueued.
fn is_unique_ids_test(history: &History) -> bool {
    let is_generate = |record: &Record| {
        record.operation == Operation::Dequeue && history.key_name(record.key) == "unique-ids"
    };
    !history.records.is_empty() && history.records.iter().all(is_generate)
}

/// Returns the other models that could apply to the history and may give a different verdict.
pub(super) fn alternatives(history: &History, inferred: Model) -> Vec<Model> {
    let models: &[Model] = match inferred {
        Model::Mutex | Model::OwnedLock => &[Model::ReentrantLock],
        Model::Set if may_add_twice(history) => &[Model::Multiset],
        Model::Multiset => &[Model::Set],
        Model::KeyValue => &[Model::List],
        Model::List => &[Model::KeyValue],
        _ => &[],
    };
    let is_compatible = |model: &Model| {
        *model == Model::ReentrantLock
            || history.records.iter().all(|record| model.supports(&record.operation))
    };
    models.iter().copied().filter(is_compatible).collect()
}

/// Infers the kind of lock. Returns `None` if the history is empty or has an operation that is not a lock operation.
fn lock_model(history: &History, syntax: Syntax) -> Option<Result<Model, Diagnostic>> {
    let (mut owners, mut numeric_arguments, mut permits, mut tokens) = (false, false, false, false);
    for record in &history.records {
        match &record.operation {
            Operation::Acquire => {
                tokens |= matches!(record.outcome, Outcome::Ok(Reply::Value(Value::Integer(_))));
            }
            Operation::Release => {}
            Operation::ReleaseToken(_) => tokens = true,
            Operation::AcquireAs(Value::Integer(_)) => numeric_arguments = true,
            Operation::AcquireAs(_) | Operation::ReleaseAs(_) => owners = true,
            Operation::AcquirePermits(_) | Operation::ReleasePermits(_) => permits = true,
            _ => return None,
        }
    }
    Some(if permits {
        Ok(Model::Semaphore)
    } else if numeric_arguments {
        let model = |name| syntax.quote(Setting::Model, name);
        Err(Diagnostic::new("the argument of `acquire` could be a number of permits or an owner")
            .with_hint(format!(
                "for permits, pass `{} {}`",
                syntax.spell(Setting::Model, "semaphore"),
                syntax.spell(Setting::Initial, "N")
            ))
            .with_hint(format!("for owners, pass {} or {}", model("owned-lock"), model("reentrant-lock")))
            .with_hint(format!(
                "if only one client may hold the lock and any may release it, pass {}",
                model("mutex")
            )))
    } else if owners && !releases_granted_tokens(history) {
        Ok(Model::OwnedLock)
    } else if tokens {
        Ok(Model::FencingLock)
    } else if history.records.is_empty() {
        return None;
    } else {
        Ok(Model::Mutex)
    })
}

/// Returns whether acquires return fencing tokens and releases pass them back, so that a release does not name an owner.
fn releases_granted_tokens(history: &History) -> bool {
    history.records.iter().any(|record| matches!(record.operation, Operation::ReleaseToken(_)))
        && super::caveats::count_fencing_tokens(history) > 0
}

/// Returns the model for a history with transactions or multi-key operations, or `None` if it has neither.
fn multi_key_model(kinds: &[&Operation]) -> Option<Model> {
    let any = |predicate: fn(&Operation) -> bool| kinds.iter().copied().any(predicate);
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
fn uses_keys_as_sets(history: &History) -> bool {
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

/// Returns whether every operation is a read, and at least one returns a collection, which a register is unlikely to
/// store.
fn only_reads_collections(history: &History) -> bool {
    let is_collection = |value: &Value| match value {
        Value::List(_) => true,
        Value::Literal(text) => text.contains('{'),
        _ => false,
    };
    let reads_collection = |record: &Record| matches!(&record.outcome, Outcome::Ok(Reply::Value(result)) if is_collection(result));
    history.records.iter().all(|record| record.operation == Operation::Read)
        && history.records.iter().any(reads_collection)
}

/// Returns whether appends extend lists rather than strings.
fn appends_elements(history: &History) -> bool {
    history.records.iter().any(|record| match (&record.operation, &record.outcome) {
        (Operation::Append(tail), _) => !matches!(tail, Value::Text(_)),
        (_, Outcome::Ok(Reply::Value(result))) => matches!(result, Value::List(_)),
        _ => false,
    })
}

/// Returns whether the history adds numbers and observes their sum.
fn is_counter(history: &History) -> bool {
    let is_number = |value: &Value| matches!(value, Value::Integer(_));
    let is_compatible = |record: &Record| match (&record.operation, &record.outcome) {
        (Operation::Add(amount), _) => is_number(amount),
        (Operation::Read, Outcome::Ok(Reply::Value(result))) => is_number(result) || *result == Value::Null,
        (operation, _) => *operation == Operation::Read,
    };
    let adds = |record: &Record| matches!(record.operation, Operation::Add(_));
    let reads = |record: &Record| {
        record.operation == Operation::Read
            && matches!(record.outcome, Outcome::Ok(Reply::Value(Value::Integer(_))))
    };
    let records = &history.records;
    let returns_sum =
        |record: &Record| adds(record) && matches!(record.outcome, Outcome::Ok(Reply::Value(_)));
    records.iter().all(is_compatible)
        && records.iter().any(adds)
        && (records.iter().any(reads) || records.iter().any(returns_sum))
}

/// Returns whether a read returns an element twice, which is impossible for a set.
fn reads_duplicates(history: &History) -> bool {
    history.records.iter().any(|record| match &record.outcome {
        Outcome::Ok(Reply::Value(Value::List(elements))) if record.operation == Operation::Read => {
            has_duplicates(elements)
        }
        _ => false,
    })
}

fn has_duplicates(elements: &[Value]) -> bool {
    // The reads of a set can have millions of elements in all, which are usually sorted or integers.
    if elements.is_sorted_by(|left, right| left < right) {
        return false;
    }
    let as_integer = |value: &Value| if let Value::Integer(number) = value { Some(*number) } else { None };
    let Some(mut integers) = elements.iter().map(as_integer).collect::<Option<Vec<i64>>>() else {
        return elements.iter().collect::<SortedSet<_>>().len() < elements.len();
    };
    integers.sort_unstable();
    integers.windows(2).any(|pair| pair[0] == pair[1])
}

/// Returns whether an element may be added twice. Otherwise a set and a multiset behave alike.
fn may_add_twice(history: &History) -> bool {
    let mut added = BTreeSet::new();
    history.records.iter().any(|record| match &record.operation {
        operation if operation.is_command() => true,
        Operation::Add(element) => !added.insert(element),
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use anachron_checker::testing::{Shape, TestRng, linearizable};
    use anachron_formats::{Format, parse};

    use super::*;

    fn inferred(lines: &[&str]) -> Result<Model, Diagnostic> {
        let line = |(number, line): (usize, &&str)| {
            format!("{{\"client\":{number},{line},\"call\":{number},\"return\":{}}}\n", number + 1)
        };
        let text: String = lines.iter().enumerate().map(line).collect();
        let parsed = parse(text.as_bytes(), Some(Format::JsonLines)).expect("a history");
        infer_model(&parsed, &parsed.history.examples(), false, Syntax::default())
    }

    #[test]
    fn infers_model_from_operations() {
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
            assert_eq!(inferred(&lines), Ok(model), "{lines:?}");
        }
    }

    #[test]
    fn ambiguous_history_requires_a_model() {
        for (lines, expected) in [
            (
                vec![r#""f":"acquire-as","arg":1"#, r#""f":"release","arg":1"#],
                "`.model(Model::Semaphore) .initial(N)`",
            ),
            (vec![r#""f":"read","ret":{"a":10}"#], "`.any_initial()`"),
            (vec![r#""f":"push","arg":1"#, r#""f":"acquire""#], "(acquire, push)"),
        ] {
            let error = inferred(&lines).expect_err("the history is ambiguous");
            assert!(
                error.to_string().contains(expected) && error.to_string().contains("`.model("),
                "{error}"
            );
        }
    }

    #[test]
    fn inferred_model_supports_generated_operations() {
        let mut rng = TestRng::new(3);
        for model in Model::ALL {
            let shape = Shape {
                model,
                operations: 40,
                concurrency: 3,
                values: 4,
                keys: 1,
                unknown_permille: 50,
                seed: rng.next_u64(),
            };
            let parsed = Parsed {
                history: linearizable(&shape),
                format: Format::JsonLines,
                initial_hint: None,
                notes: Vec::new(),
                facts: anachron_formats::Facts::default(),
                faults: Vec::new(),
                servers: anachron_history::Servers::default(),
            };
            let inferred = infer_model(&parsed, &parsed.history.examples(), false, Syntax::default());
            // Numeric owners are ambiguous: they could be permit counts.
            if matches!(model, Model::OwnedLock | Model::ReentrantLock) {
                assert!(inferred.is_err(), "{inferred:?}");
                continue;
            }
            let inferred = inferred.expect("the history is unambiguous");
            assert!(parsed.history.records.iter().all(|record| inferred.supports(&record.operation)));
            // The simplest suitable model wins, such as a set for a multiset.
            assert!(inferred <= model, "{model}, inferred {inferred}");
        }
    }
}
