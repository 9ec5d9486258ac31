//! Sequential reference implementations of the models, which do not use the checker.

use std::collections::{BTreeMap, VecDeque};

use serde_json::{Value as Json, json};

/// A recorded operation.
#[derive(Clone, Debug, Default)]
pub(crate) struct Op {
    pub(crate) f: &'static str,
    pub(crate) key: &'static str,
    pub(crate) arg: Json,
    pub(crate) if_match: Option<Json>,
    /// The result, or `None` for a bare acknowledgement.
    pub(crate) ret: Option<Json>,
}

/// A seeded linear congruential generator.
pub(crate) struct Rng(pub(crate) u64);

impl Rng {
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).unwrap() % bound
    }
}

/// A model and its operations. After a `/`, an operation names what it returns.
pub(crate) const WORKLOADS: [(&str, &str); 32] = [
    ("register", "write read"),
    ("cas-register", "write read cas"),
    ("key-value", "write read append delete cas"),
    ("multi-register", "multi-write multi-read"),
    ("transactions", "txn"),
    ("mutex", "acquire release"),
    ("owned-lock", "acquire release"),
    ("reentrant-lock", "acquire release"),
    ("fencing-lock", "acquire release"),
    ("semaphore", "acquire acquire release"),
    ("leader-register", "claim resign read"),
    ("queue", "enqueue dequeue peek"),
    ("stack", "push pop peek"),
    ("priority-queue", "insert extract-min peek"),
    ("deque", "push-front push-back pop-front pop-back"),
    ("set", "add remove contains"),
    ("multiset", "add remove contains"),
    ("counter", "add-and-get read"),
    ("list", "append read"),
    ("register", "write/previous write/previous read"),
    ("key-value", "write delete/existed delete/existed read"),
    ("key-value", "append/previous append/previous read"),
    ("key-value", "append/length append/length read"),
    ("key-value", "write/etag write/if-match read"),
    ("deque", "push-back/length push-front/length pop-front"),
    ("list", "append-all/length append-all/length read"),
    // In the remaining workloads, the name of an operation determines the meaning of its result.
    ("key-value", "get-and-set get-and-delete get-and-append read exists cas"),
    ("key-value", "put-if-absent delete/existed write read"),
    ("key-value", "write/number add-and-get delete read"),
    ("key-value", "get-and-set put-if-absent delete/existed size"),
    ("queue", "enqueue dequeue size"),
    ("set", "add remove size"),
];

/// The index of the first workload in which no result needs inference.
pub(crate) const EXPLICIT: usize = 26;

#[derive(Clone, Default)]
pub(crate) struct Store {
    model: &'static str,
    keys: BTreeMap<&'static str, Json>,
    items: VecDeque<Json>,
    /// The latest fencing token or entity tag.
    serial: usize,
}

impl Store {
    pub(crate) fn new(model: &'static str) -> Self {
        Self { model, ..Self::default() }
    }

    /// Runs each operation of a workload once, and then random ones.
    pub(crate) fn run(model: &'static str, names: &'static str, length: usize, rng: &mut Rng) -> Vec<Op> {
        let (mut store, names) = (Self::new(model), names.split(' ').collect::<Vec<_>>());
        let is_map = model == "key-value" && names.contains(&"size");
        let step = |index: usize| {
            let f = names[if index < names.len() { index } else { rng.below(names.len()) }];
            let f = if f == "release" && store.items.is_empty() { "acquire" } else { f };
            let key = if !is_map {
                "k"
            } else if f == "size" {
                ""
            } else {
                ["k", "l"][rng.below(2)]
            };
            let if_match = (f == "write/if-match")
                .then(|| json!(format!("e{}", store.serial - rng.below(2).min(index - 1))));
            let mut op = Op { f, key, arg: store.argument(f, index, rng), if_match, ret: None };
            op.ret = store.apply(&op);
            op
        };
        (0..length).map(step).collect()
    }

    fn argument(&self, f: &str, index: usize, rng: &mut Rng) -> Json {
        let (unique, name) = (json!(format!("v{index}x")), json!(["a", "b"][rng.below(2)]));
        let has_owners = matches!(self.model, "owned-lock" | "reentrant-lock");
        match f.split('/').next().unwrap() {
            "write" if f == "write/number" => json!(100 * (index + 1)),
            "write" | "append" | "enqueue" | "push" | "push-front" | "push-back" | "get-and-set"
            | "get-and-append" | "put-if-absent" => unique,
            "cas" => json!([self.keys.get("k").filter(|_| rng.below(2) == 0).unwrap_or(&name), unique]),
            "append-all" => (0..=rng.below(3)).map(|part| format!("v{index}p{part}")).collect(),
            "insert" | "add-and-get" => json!(1 + rng.below(9)),
            "add" | "remove" | "contains" | "claim" | "resign" => name,
            "acquire" if has_owners => name,
            "release" => self.items[0].clone(),
            "multi-write" => json!({ "x": index + 1, "y": index + 1 }),
            "multi-read" => json!(["x", "y"]),
            "txn" => json!([["r", 7, null], ["w", 7, index + 1]]),
            _ => Json::Null,
        }
    }

    /// Executes an operation, and returns its result.
    pub(crate) fn apply(&mut self, op: &Op) -> Option<Json> {
        if matches!(self.model, "key-value" | "counter" | "transactions") || self.model.ends_with("register")
        {
            self.apply_to_key(op)
        } else {
            self.apply_to_items(op)
        }
    }

    fn apply_to_key(&mut self, op: &Op) -> Option<Json> {
        if op.f == "size" {
            return Some(json!(self.keys.values().filter(|value| !value.is_null()).count()));
        }
        let (old, arg) = (self.keys.get(op.key).cloned().unwrap_or_default(), op.arg.clone());
        let joined = format!("{}{}", old.as_str().unwrap_or(""), arg.as_str().unwrap_or(""));
        let only_if =
            |holds: bool, new: &Json| (if holds { new.clone() } else { old.clone() }, Some(json!(holds)));
        let (new, result) = match op.f {
            "read" => (old.clone(), Some(old)),
            "exists" => only_if(!old.is_null(), &old),
            "write" | "write/number" | "delete" | "multi-write" => (arg, None),
            "write/previous" | "get-and-set" | "get-and-delete" => (arg, Some(old)),
            "delete/existed" => only_if(!old.is_null(), &arg),
            "append" => (json!(joined), None),
            "append/previous" | "get-and-append" => (json!(joined), Some(old)),
            "append/length" => (json!(joined), Some(json!(joined.len()))),
            "cas" => only_if(old == arg[0], &arg[1]),
            "put-if-absent" => only_if(old.is_null(), &arg),
            "claim" => only_if(old.is_null() || old == arg, &arg),
            "resign" => only_if(old == arg, &Json::Null),
            "multi-read" => (old.clone(), Some(json!([old["x"], old["y"]]))),
            "txn" => (arg[1][2].clone(), Some(json!([old, null]))),
            "add-and-get" => {
                let sum = json!(old.as_i64().unwrap_or(0) + arg.as_i64().unwrap());
                (sum.clone(), Some(sum))
            }
            "write/if-match" if op.if_match != Some(json!(format!("e{}", self.serial))) => {
                only_if(false, &arg)
            }
            "write/etag" | "write/if-match" => {
                self.serial += 1;
                (arg, Some(json!(format!("e{}", self.serial))))
            }
            other => unreachable!("{other}"),
        };
        self.keys.insert(op.key, new);
        result
    }

    fn apply_to_items(&mut self, op: &Op) -> Option<Json> {
        let (items, arg) = (&mut self.items, op.arg.clone());
        let position = items.iter().position(|item| *item == arg);
        match op.f.split('/').next().unwrap() {
            "enqueue" | "append" | "push-back" => items.push_back(arg),
            "push" | "push-front" => items.push_front(arg),
            "append-all" => items.extend(arg.as_array().unwrap().iter().cloned()),
            "insert" => items.insert(items.partition_point(|item| item.as_i64() < arg.as_i64()), arg),
            "release" => _ = items.pop_front(),
            "dequeue" | "pop" | "pop-front" | "extract-min" => return Some(json!(items.pop_front())),
            "pop-back" => return Some(json!(items.pop_back())),
            "peek" => return Some(json!(items.front())),
            "read" => return Some(json!(items)),
            "size" => return Some(json!(items.len())),
            "contains" => return Some(json!(position.is_some())),
            "remove" => return Some(json!(position.and_then(|position| items.remove(position)).is_some())),
            _ => {
                let is_accepted = match self.model {
                    "multiset" => true,
                    "set" => position.is_none(),
                    "semaphore" => items.len() < 2,
                    "reentrant-lock" => items.is_empty() || position.is_some(),
                    _ => items.is_empty(),
                };
                items.extend(is_accepted.then_some(arg));
                self.serial += 10;
                return Some(if is_accepted && self.model == "fencing-lock" {
                    json!(self.serial)
                } else {
                    json!(is_accepted)
                });
            }
        }
        op.f.ends_with("/length").then(|| json!(items.len()))
    }
}
