//! Checks the EDN files that Porcupine and Knossos ship, by splitting their lines and validating nothing.

use std::collections::BTreeMap;

use porcupine_rs::Model;

use super::{JepsenAccess, JepsenRegister};

/// The store of Porcupine's tests.
#[derive(Clone)]
struct Store;

#[derive(Clone, Debug)]
enum Request {
    Get(String),
    Put(String),
    Append(String),
}

type StoreOperation = porcupine_rs::Operation<Store>;

impl Model for Store {
    type State = String;
    /// The key and the request.
    type Op = (String, Request);
    type Metadata = ();

    /// The library gives each key a thread, so a hard key does not delay the violation in another.
    fn partition_operations(history: &[StoreOperation]) -> Vec<Vec<StoreOperation>> {
        let mut by_key: BTreeMap<&str, Vec<StoreOperation>> = BTreeMap::new();
        for operation in history {
            by_key.entry(&operation.op.0).or_default().push(operation.clone());
        }
        by_key.into_values().collect()
    }

    fn init() -> String {
        String::new()
    }

    fn step(state: &String, (_, request): &Self::Op) -> (bool, String) {
        match request {
            Request::Get(value) => (value == state, state.clone()),
            Request::Put(value) => (true, value.clone()),
            Request::Append(suffix) => (true, state.clone() + suffix),
        }
    }
}

#[derive(Clone, Copy)]
struct Call<'a> {
    name: &'a str,
    /// The rest of the line of the operation's latest event.
    fields: &'a str,
    time: i64,
    returned: Option<i64>,
}

pub fn is_store_linearizable(text: &str) -> Option<bool> {
    check::<Store>(text, |Call { name, fields, .. }| {
        let mut strings = fields.split('"').skip(1).step_by(2).map(str::to_owned);
        let key = strings.next()?;
        let value = strings.next()?;
        Some(match name {
            "get" => (key, Request::Get(value)),
            "put" => (key, Request::Put(value)),
            _ => (key, Request::Append(value)),
        })
    })
}

pub fn is_register_linearizable(text: &str) -> Option<bool> {
    check::<JepsenRegister>(text, |Call { name, fields, returned, .. }| {
        let mut numbers = fields.split([' ', '[', ']', '}']).filter_map(|word| word.parse().ok());
        Some(match name {
            "read" => JepsenAccess::Read(numbers.next()),
            "write" => JepsenAccess::Write(numbers.next()),
            _ if returned.is_none() => JepsenAccess::UnansweredCas(numbers.next(), numbers.next()),
            _ => JepsenAccess::CompareAndSet(numbers.next(), numbers.next()),
        })
    })
}

fn check<M: Model>(text: &str, parse: fn(Call<'_>) -> Option<M::Op>) -> Option<bool> {
    let mut operations = Vec::new();
    for call in pair_events(text)? {
        operations.push(porcupine_rs::Operation::<M> {
            client_id: None,
            call_time: call.time,
            return_time: call.returned.unwrap_or(i64::MAX),
            op: parse(call)?,
            metadata: None,
        });
    }
    Some(porcupine_rs::check_operations(&operations))
}

/// Pairs lines such as `{:process 0, :type :ok, :f :read, :value 1}`. Returns `None` for any other layout.
fn pair_events(text: &str) -> Option<Vec<Call<'_>>> {
    let mut calls = Vec::new();
    let mut pending = BTreeMap::new();
    for (time, line) in (0..).zip(text.lines()) {
        let mut parts = line.splitn(4, ',');
        // Comments and the nemesis have no client.
        let Ok(client) = parts.next()?.rsplit(' ').next()?.parse::<u32>() else { continue };
        let kind = parts.next()?.strip_prefix(" :type :")?;
        let name = parts.next()?.strip_prefix(" :f :")?;
        let fields = parts.next()?;
        match kind {
            "invoke" => drop(pending.insert(client, Call { name, fields, time, returned: None })),
            "fail" => drop(pending.remove(&client)),
            "ok" => calls.push(Call { fields, returned: Some(time), ..pending.remove(&client)? }),
            _ => {}
        }
    }

    // An update without a response may take effect at any later time, but such a read constrains nothing.
    calls.extend(pending.into_values().filter(|call| !matches!(call.name, "read" | "get")));
    Some(calls)
}
