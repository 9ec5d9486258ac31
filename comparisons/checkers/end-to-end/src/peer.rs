//! Checks a file with porcupine-rs, which is a library and has no reader of its own.

mod recorded;

use std::collections::BTreeMap;
use std::marker::PhantomData;

use porcupine_rs::Model;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::history::Line;
use crate::model::{Object, Operation, Part, Reply, Scalar};

/// A register of integers, as a user of the library would write it.
#[derive(Clone)]
struct Register;

#[derive(Clone, Debug)]
enum Access {
    Read(i64),
    Write(i64),
}

impl Model for Register {
    type State = i64;
    type Op = Access;
    type Metadata = ();

    fn init() -> i64 {
        0
    }

    fn step(&state: &i64, access: &Access) -> (bool, i64) {
        match *access {
            Access::Read(value) => (value == state, state),
            Access::Write(value) => (true, value),
        }
    }
}

/// The register of the usual Jepsen test.
#[derive(Clone)]
struct JepsenRegister;

#[derive(Clone, Debug)]
enum JepsenAccess {
    Read(Option<i64>),
    Write(Option<i64>),
    CompareAndSet(Option<i64>, Option<i64>),
    UnansweredCas(Option<i64>, Option<i64>),
}

impl Model for JepsenRegister {
    type State = Option<i64>;
    type Op = JepsenAccess;
    type Metadata = ();

    fn init() -> Option<i64> {
        None
    }

    fn step(&state: &Option<i64>, access: &JepsenAccess) -> (bool, Option<i64>) {
        match *access {
            JepsenAccess::Read(value) => (value == state, state),
            JepsenAccess::Write(value) => (true, value),
            JepsenAccess::CompareAndSet(expected, new) => (expected == state, new),
            JepsenAccess::UnansweredCas(expected, new) => (true, if expected == state { new } else { state }),
        }
    }
}

/// Checks lines such as `{:type :ok, :process 0, :f :cas, :value [7 [1 2]]}`, by splitting them and validating nothing.
/// Operations that fail are dropped, as Jepsen does. Returns `None` for any other layout, or for an unknown outcome.
fn is_jepsen_linearizable(text: &str) -> Option<bool> {
    let mut by_key: BTreeMap<usize, Vec<porcupine_rs::Operation<JepsenRegister>>> = BTreeMap::new();
    let mut calls = BTreeMap::new();
    for (time, line) in (0..).zip(text.lines()) {
        let mut words = line.split([' ', ',', '[', ']', '}']).filter(|word| !word.is_empty());
        let (kind, client, name) = (words.nth(1)?, words.nth(1)?.parse().ok()?, words.nth(1)?);
        match kind {
            ":invoke" => drop(calls.insert(client, time)),
            ":fail" => {}
            ":ok" => {
                let key = words.nth(1)?.parse().ok()?;
                let mut value = || words.next()?.parse().ok();
                let op = match name {
                    ":read" => JepsenAccess::Read(value()),
                    ":write" => JepsenAccess::Write(value()),
                    _ => JepsenAccess::CompareAndSet(value(), value()),
                };
                by_key.entry(key).or_default().push(porcupine_rs::Operation {
                    client_id: Some(client),
                    call_time: *calls.get(&client)?,
                    return_time: time,
                    op,
                    metadata: None,
                });
            }
            _ => return None,
        }
    }
    Some(by_key.values().all(|operations| porcupine_rs::check_operations(operations)))
}

/// Checks rows of `client,key,f,arg,ret,call,return` on registers, by splitting them and validating nothing. Returns `None`
/// for any other layout, or for an unknown outcome.
fn is_csv_linearizable(text: &str) -> Option<bool> {
    let mut by_key: BTreeMap<usize, Vec<porcupine_rs::Operation<Register>>> = BTreeMap::new();
    for row in text.lines().skip(1) {
        let mut cells = row.split(',');
        let client = cells.next()?.parse().ok()?;
        let key = cells.next()?.parse().ok()?;
        let op = match (cells.next()?, cells.next()?, cells.next()?) {
            ("read", _, result) => Access::Read(result.parse().unwrap_or(0)),
            (_, argument, _) => Access::Write(argument.parse().ok()?),
        };
        by_key.entry(key).or_default().push(porcupine_rs::Operation {
            client_id: Some(client),
            call_time: cells.next()?.parse().ok()?,
            return_time: cells.next()?.parse().ok()?,
            op,
            metadata: None,
        });
    }
    Some(by_key.values().all(|operations| porcupine_rs::check_operations(operations)))
}

/// Any other model, whose state has the type `S`.
#[derive(Clone)]
struct Specification<S>(PhantomData<S>);

impl<S: Object> Model for Specification<S> {
    type State = S;
    /// The operation, and its reply if it returned.
    type Op = (Operation, Option<Reply>);
    type Metadata = ();

    fn init() -> S {
        S::default()
    }

    fn step(state: &S, (operation, recorded): &Self::Op) -> (bool, S) {
        let token = if let Some(Reply::Number(Some(token))) = recorded { *token } else { 0 };
        let mut next = state.clone();
        let reply = next.apply(operation, token);
        (recorded.is_none() || reply == *recorded, next)
    }
}

/// Checks a file. `reader` names a layout, or the model of JSON Lines.
pub fn is_linearizable(reader: &str, text: &str) -> crate::Result<bool> {
    let passes = match reader {
        "jepsen" => is_jepsen_linearizable(text),
        "csv" => is_csv_linearizable(text),
        "porcupine" => recorded::is_store_linearizable(text),
        "knossos" => recorded::is_register_linearizable(text),
        model => Some(is_json_linearizable(model, text)?),
    };
    Ok(passes.ok_or("the peer cannot read this layout")?)
}

fn is_json_linearizable(model: &str, text: &str) -> serde_json::Result<bool> {
    if model == "register" {
        return check::<Register, Option<i64>>(text, |line| match line.f {
            "read" => Access::Read(line.ret.unwrap_or(0)),
            _ => Access::Write(line.arg.unwrap_or(0)),
        });
    }

    let convert = |line: Line<'_>| {
        (Operation::parse(model, line.f, &line.arg), line.returned.map(|_| Reply::from_json(line.ret)))
    };
    match Part::of(model) {
        Part::Scalar => check::<Specification<Scalar>, Value>(text, convert),
        Part::Elements => check::<Specification<Vec<i64>>, Value>(text, convert),
        Part::Text => check::<Specification<String>, Value>(text, convert),
    }
}

/// Checks the keys one after another, which takes less CPU time than the library's thread per key.
fn check<M: Model, V: DeserializeOwned>(
    text: &str,
    convert: impl Fn(Line<'_, V>) -> M::Op,
) -> serde_json::Result<bool> {
    let mut by_key: BTreeMap<usize, Vec<porcupine_rs::Operation<M>>> = BTreeMap::new();
    for line in text.lines() {
        let line: Line<'_, V> = serde_json::from_str(line)?;
        // A read that timed out constrains nothing, and would only slow the search down.
        if line.returned.is_some() || !matches!(line.f, "read" | "contains") {
            by_key.entry(line.key).or_default().push(porcupine_rs::Operation {
                client_id: Some(line.client),
                call_time: line.call,
                return_time: line.returned.unwrap_or(i64::MAX),
                op: convert(line),
                metadata: None,
            });
        }
    }
    Ok(by_key.values().all(|operations| porcupine_rs::check_operations(operations)))
}
