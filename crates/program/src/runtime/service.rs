//! Maelstrom's services, which nodes may use and which never fail.
//!
//! | Name | Service |
//! |---|---|
//! | `lin-kv` | A linearizable key-value store |
//! | `seq-kv` | A sequentially consistent store. A request that changes nothing acts on one of the last 32 states, but never on an older one than that client has seen |
//! | `lww-kv` | Two replicas, one of which is chosen at random for each request. As in Maelstrom, they never converge, and `cas` cannot create a key |
//! | `lin-tso` | A timestamp oracle that returns increasing integers |
//!
//! # Differences from Maelstrom
//!
//! - Keys and values in services
//!   - Maelstrom: `0.0` equals `-0.0`.
//!   - Anachron: They differ.
//! - Unknown request to a service
//!   - Maelstrom: No response.
//!   - Anachron: Error 10 (not supported), unless the message's type is `error` or ends in `_ok`.
//! - `seq-kv`, whose reads return one of the last 32 states
//!   - Maelstrom: A client that has fallen behind them may see an older state after a newer one.
//!   - Anachron: It never does.

use std::collections::{BTreeMap, VecDeque};

use anachron_node::Random;
use anachron_sorted::SortedMap;
use serde_json::json;

use crate::runtime::json::Raw;
use crate::runtime::message::Body;

/// All services of a run.
#[derive(Default)]
pub(crate) struct Services {
    linearizable: Store,
    sequential: SequentialStore,
    eventual: [Store; 2],
    next_timestamp: u64,
}

impl Services {
    /// The service names.
    pub(crate) const NAMES: [&'static str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

    /// Returns whether a message is itself a response, which services ignore. Otherwise they would exchange
    /// errors forever with a node that rejects every unknown message.
    pub(crate) fn is_response(body: &Body) -> bool {
        let kind = body.kind();
        kind == "error" || kind.ends_with("_ok")
    }

    /// Handles a request from `client` and returns the response.
    pub(crate) fn handle(&mut self, service: &str, client: &str, body: &Body, random: &mut Random) -> Body {
        let request = Request::parse(body);
        let response = match service {
            "lin-kv" => self.linearizable.handle(&request),
            "seq-kv" => self.sequential.handle(client, &request, random),
            "lww-kv" => {
                let request = Request { create_if_missing: false, error_uses_edn: false, ..request.clone() };
                self.eventual[usize::from(random.below(2) == 1)].handle(&request)
            }
            _ if request.kind == "ts" => {
                self.next_timestamp += 1;
                json!({"type": "ts_ok", "ts": self.next_timestamp - 1}).into()
            }
            _ => request.unsupported(),
        };
        response.with("in_reply_to", request.msg_id.0)
    }
}

/// A request to a service. Missing fields are `null`.
#[derive(Clone)]
struct Request<'a> {
    kind: String,
    /// The key as canonical text, because a key may be any JSON value.
    key: String,
    value: Raw<'a>,
    from: Raw<'a>,
    to: Raw<'a>,
    msg_id: Raw<'a>,
    create_if_missing: bool,
    /// Whether a failed `cas` prints the expected value as EDN. `lww-kv` instead prints a string without quotes,
    /// and nothing for `null`.
    error_uses_edn: bool,
}

impl<'a> Request<'a> {
    fn parse(body: &'a Body) -> Self {
        let fields: SortedMap<_, _> = body.raw().fields().collect();
        let field = |name: &str| fields.get(name).copied().unwrap_or(Raw::NULL);
        Self {
            kind: field("type").as_str().unwrap_or_default().into_owned(),
            key: field("key").canonical(),
            value: field("value"),
            from: field("from"),
            to: field("to"),
            msg_id: field("msg_id"),
            create_if_missing: !matches!(field("create_if_not_exists").0, "null" | "false"),
            error_uses_edn: true,
        }
    }

    /// Evaluates the request against its key's value. Returns the value to write, if any, and the response.
    fn evaluate(&self, current: Option<Raw<'_>>) -> (Option<Raw<'a>>, Body) {
        let ok = |kind: &str| Body::from(json!({"type": kind}));
        match (&*self.kind, current) {
            ("read", Some(value)) => (None, ok("read_ok").with("value", value.0)),
            ("write", _) => (Some(self.value), ok("write_ok")),
            ("cas", Some(value)) if !value.is_equivalent(self.from) => (None, self.mismatch(value)),
            ("cas", _) if current.is_some() || self.create_if_missing => (Some(self.to), ok("cas_ok")),
            ("read" | "cas", _) => (None, error(20, "key does not exist")),
            _ => (None, self.unsupported()),
        }
    }

    fn mismatch(&self, current: Raw<'_>) -> Body {
        let mut text = "current value ".to_owned();
        current.write_edn(&mut text);
        text.push_str(" is not ");
        if !self.error_uses_edn && (self.from.is_string() || self.from.is_null()) {
            text.push_str(&self.from.as_str().unwrap_or_default());
        } else {
            self.from.write_edn(&mut text);
        }
        error(22, &text)
    }

    fn unsupported(&self) -> Body {
        error(10, &format!("unsupported request type `{}`", self.kind))
    }
}

fn error(code: u8, text: &str) -> Body {
    json!({"type": "error", "code": code, "text": text}).into()
}

/// The JSON text of each key's value.
#[derive(Default)]
struct Store(BTreeMap<String, String>);

impl Store {
    fn handle(&mut self, request: &Request<'_>) -> Body {
        let (new, response) = request.evaluate(self.0.get(&request.key).map(|value| Raw(value)));
        if let Some(new) = new {
            self.0.insert(request.key.clone(), new.0.to_owned());
        }
        response
    }
}

/// The number of states that the sequentially consistent store retains.
const MAX_STATES: u64 = 32;

#[derive(Default)]
struct SequentialStore {
    /// The recent values of each key, oldest first, each with the version that wrote it.
    values: BTreeMap<String, VecDeque<(u64, String)>>,
    /// The version of the latest state.
    latest: u64,
    /// The latest version that each client has seen.
    seen: BTreeMap<String, u64>,
}

impl SequentialStore {
    fn value_at(&self, key: &str, version: u64) -> Option<Raw<'_>> {
        let (_, value) = self.values.get(key)?.iter().rfind(|(written, _)| *written <= version)?;
        Some(Raw(value))
    }

    fn handle(&mut self, client: &str, request: &Request<'_>, random: &mut Random) -> Body {
        let oldest = self.latest.saturating_sub(MAX_STATES - 1);
        let first = oldest.max(self.seen.get(client).copied().unwrap_or_default());
        let version = first + random.below(self.latest - first + 1);
        let past = self.value_at(&request.key, version);
        let (new, response) = request.evaluate(past);
        if new.is_none_or(|new| past.is_some_and(|past| past.is_equivalent(new))) {
            self.seen.insert(client.to_owned(), version);
            return response;
        }
        // Changing a past state would break the total order, so the request acts on the latest one.
        let (new, response) = request.evaluate(self.value_at(&request.key, self.latest));
        self.latest += 1;
        if let Some(new) = new {
            let values = self.values.entry(request.key.clone()).or_default();
            values.push_back((self.latest, new.0.to_owned()));
            while values.get(1).is_some_and(|(written, _)| *written <= oldest) {
                values.pop_front();
            }
        }
        self.seen.insert(client.to_owned(), self.latest);
        response
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::Value as Json;

    use super::*;

    /// Returns a function that sends a request from a client to `service`.
    fn connect(service: &str, seed: u64) -> impl FnMut(&str, Json) -> Json {
        let (mut services, mut random) = (Services::default(), Random::new(seed, 1));
        move |client, body| {
            let response = services.handle(service, client, &body.into(), &mut random);
            serde_json::from_str(&response.0).expect("the response is JSON")
        }
    }

    fn write(key: &str, value: i64) -> Json {
        json!({"type": "write", "key": key, "value": value})
    }

    fn read(key: &str) -> Json {
        json!({"type": "read", "key": key})
    }

    #[test]
    fn lin_kv_responds_with_maelstrom_texts() {
        let mut send = connect("lin-kv", 1);
        let cas = |from: Json, creates: bool| {
            let to = json!({"a": [1, null], "b": "x"});
            json!({"type": "cas", "key": "x", "from": from, "to": to, "create_if_not_exists": creates, "msg_id": 4})
        };
        assert_eq!(
            send("n1", cas(json!(0), false)),
            json!({"type": "error", "code": 20, "text": "key does not exist", "in_reply_to": 4})
        );
        assert_eq!(send("n1", cas(json!(0), true))["type"], "cas_ok");
        let mismatch = send("n1", cas(json!("y"), true));
        assert_eq!(mismatch["code"], 22);
        assert_eq!(mismatch["text"], r#"current value {"a" [1 nil], "b" "x"} is not "y""#);
        assert_eq!(send("n1", cas(json!({"b": "x", "a": [1, null]}), false))["type"], "cas_ok");
        assert_eq!(send("n1", read("x"))["value"]["b"], "x");
        assert_eq!(send("n1", json!({"type": "increment", "key": "x"}))["code"], 10);
    }

    #[test]
    fn seq_kv_reads_are_stale_but_monotonic() {
        let mut send = connect("seq-kv", 1);
        send("n1", write("old", 7));
        for value in 0..100 {
            send("n1", write("x", value));
        }
        assert_eq!(send("n3", read("old"))["value"], 7);
        let seen: Vec<_> = (0..200).map(|_| send("n2", read("x"))["value"].as_i64()).collect();
        assert!(seen.is_sorted() && (Some(68)..Some(99)).contains(&seen[0]) && seen[199] == Some(99));
    }

    #[test]
    fn seq_kv_write_is_a_barrier_only_if_it_changes_the_value() {
        let reads_after_writing = |value| {
            let run = |seed| {
                let mut send = connect("seq-kv", seed);
                send("n2", write("barrier", 0));
                send("n1", write("x", 1));
                send("n2", write("barrier", value));
                send("n2", read("x"))["value"].as_i64()
            };
            (0..50).map(run).collect::<BTreeSet<_>>()
        };
        assert_eq!(reads_after_writing(0), [None, Some(1)].into());
        assert_eq!(reads_after_writing(1), [Some(1)].into());
    }

    #[test]
    fn lww_kv_replicas_never_converge() {
        let mut send = connect("lww-kv", 1);
        send("n1", write("x", 5));
        let reads: Vec<_> = (0..200).map(|_| send("n1", read("x"))["value"].as_i64()).collect();
        assert!(reads[150..].contains(&None) && reads[150..].contains(&Some(5)));
        let create = json!({"type": "cas", "key": "y", "from": 0, "to": 1, "create_if_not_exists": true});
        assert_eq!(send("n1", create)["code"], 20);
    }
}
