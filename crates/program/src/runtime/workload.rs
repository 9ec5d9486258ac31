//! Maelstrom's workloads, and the encoding of their requests and responses.
//!
//! ```text
//! operation              request                                           response
//! write x=5              {"type":"write","key":"x","value":5}              {"type":"write_ok"}
//! cas x 5→6              {"type":"cas","key":"x","from":5,"to":6}          {"type":"error","code":22,…} if x is not 5
//! ```
//!
//! Some requests have no matching `Operation` variant, so they reuse one from the scenario's model:
//!
//! | Workload | Operation | Request |
//! |---|---|---|
//! | `echo` | `Contains` | `echo` |
//! | `unique-ids` | `Dequeue` | `generate` |
//! | `kafka` | `Enqueue`, `Dequeue`, `Peek`, `Drain` | See `consumer.rs` |
//!
//! Except for a missing key and a failed compare-and-set, every definite error becomes
//! `Refusal::Unsupported`, which fails the operation without a retry.

use std::fmt;

use anachron_node::{Answer, Refusal};
use anachron_scenario::Model;
use anachron_vocabulary::{Operation, Reply, Step, Value};
use serde_json::{Value as Json, json};

use crate::runtime::json::Raw;
use crate::runtime::message::{Body, to_json, truncate};
use crate::runtime::schema::Response;

/// A set of requests that nodes must support, and the guarantee that they must provide.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Workload {
    /// Linearizable registers with read, write and compare-and-set.
    LinKv,
    /// Each response repeats its request.
    Echo,
    /// Each response is a unique ID.
    UniqueIds,
    /// A value sent to one node eventually reaches all nodes. Nodes first receive a topology.
    Broadcast,
    /// A grow-only set.
    GSet,
    /// A grow-only counter.
    GCounter,
    /// A counter with increments and decrements.
    PnCounter,
    /// Transactions that read lists and append to them.
    TxnListAppend,
    /// Transactions that read and write registers.
    TxnRwRegister,
    /// Logs whose messages have offsets.
    Kafka,
}

impl Workload {
    /// All workloads.
    pub const ALL: [Self; 10] = [
        Self::LinKv,
        Self::Echo,
        Self::UniqueIds,
        Self::Broadcast,
        Self::GSet,
        Self::GCounter,
        Self::PnCounter,
        Self::TxnListAppend,
        Self::TxnRwRegister,
        Self::Kafka,
    ];

    /// Returns the workload's command-line name.
    pub fn name(self) -> &'static str {
        match self {
            Self::LinKv => "lin-kv",
            Self::Echo => "echo",
            Self::UniqueIds => "unique-ids",
            Self::Broadcast => "broadcast",
            Self::GSet => "g-set",
            Self::GCounter => "g-counter",
            Self::PnCounter => "pn-counter",
            Self::TxnListAppend => "txn-list-append",
            Self::TxnRwRegister => "txn-rw-register",
            Self::Kafka => "kafka",
        }
    }

    /// Encodes an operation on `key` as a request, or returns `None` if the workload does not support it.
    ///
    /// `kafka` requests depend on the client's state, so [`crate::runtime::consumer`] encodes them instead.
    pub(crate) fn encode_request(self, operation: &Operation, key: &str) -> Option<Body> {
        // Maelstrom sends numeric keys as JSON numbers.
        let key = crate::runtime::integers::key_number(key).map_or_else(|| Json::from(key), Json::from);
        let request = match (self, operation) {
            (Self::LinKv, Operation::Read) => json!({"type": "read", "key": key}),
            (Self::LinKv, Operation::Write(value)) => {
                json!({"type": "write", "key": key, "value": to_json(value)})
            }
            (Self::LinKv, Operation::CompareAndSet { expected, new }) => {
                json!({"type": "cas", "key": key, "from": to_json(expected), "to": to_json(new)})
            }
            (Self::Echo, Operation::Contains(value)) => json!({"type": "echo", "echo": to_json(value)}),
            (Self::UniqueIds, Operation::Dequeue) => json!({"type": "generate"}),
            (Self::Broadcast | Self::GSet | Self::GCounter | Self::PnCounter, Operation::Read) => {
                json!({"type": "read"})
            }
            (Self::Broadcast, Operation::Add(value)) => {
                json!({"type": "broadcast", "message": to_json(value)})
            }
            (Self::GSet, Operation::Add(value)) => json!({"type": "add", "element": to_json(value)}),
            (Self::GCounter | Self::PnCounter, Operation::Increment(delta)) => {
                json!({"type": "add", "delta": delta})
            }
            (Self::TxnListAppend | Self::TxnRwRegister, Operation::Transaction(steps)) => {
                json!({"type": "txn", "txn": steps.iter().map(encode_step).collect::<Json>()})
            }
            _ => return None,
        };
        Some(request.into())
    }

    /// Returns the name that Maelstrom's histories give to an operation of this workload.
    pub fn operation_name(self, operation: &Operation) -> &'static str {
        match (self, operation) {
            (Self::Echo, _) => "echo",
            (Self::UniqueIds, _) => "generate",
            (Self::Broadcast, Operation::Add(_)) => "broadcast",
            (Self::Kafka, Operation::Enqueue(_)) => "send",
            (Self::Kafka, Operation::Peek) => "assign",
            (Self::Kafka, _) => "poll",
            (_, Operation::Increment(_)) => "add",
            (_, Operation::Transaction(_)) => "txn",
            _ => operation.name(),
        }
    }

    /// Returns the [names](Self::operation_name) of the operations that a test of this workload generates.
    pub fn operation_names(self) -> &'static [&'static str] {
        match self {
            Self::LinKv => &["read", "write", "cas"],
            Self::Echo => &["echo"],
            Self::UniqueIds => &["generate"],
            Self::Broadcast => &["broadcast", "read"],
            Self::GSet | Self::GCounter | Self::PnCounter => &["add", "read"],
            Self::TxnListAppend | Self::TxnRwRegister => &["txn"],
            Self::Kafka => &["send", "poll", "assign"],
        }
    }

    /// Returns the workload that supports the operations of `model`, if there is one.
    pub fn for_model(model: Model) -> Option<Self> {
        Some(match model {
            Model::Register | Model::CasRegister | Model::KeyValue => Self::LinKv,
            Model::Set => Self::GSet,
            Model::Counter => Self::PnCounter,
            Model::Transactions => Self::TxnListAppend,
            // No workload implements the semantics of any other model.
            _ => return None,
        })
    }

    /// Returns the model that this workload's scenarios use.
    pub fn model(self) -> Model {
        match self {
            Self::LinKv => Model::CasRegister,
            Self::Echo | Self::Broadcast | Self::GSet => Model::Set,
            Self::UniqueIds | Self::Kafka => Model::Queue,
            Self::GCounter | Self::PnCounter => Model::Counter,
            Self::TxnListAppend | Self::TxnRwRegister => Model::Transactions,
        }
    }

    /// Returns whether `check_history` checks this workload. The others use the
    /// linearizability or isolation checker.
    pub fn has_dedicated_checker(self) -> bool {
        !matches!(self, Self::LinKv | Self::TxnListAppend | Self::TxnRwRegister)
    }

    /// Returns whether a test ends with a quiet period for convergence, followed by final reads.
    pub fn has_final_reads(self) -> bool {
        matches!(self, Self::Broadcast | Self::GSet | Self::GCounter | Self::PnCounter | Self::Kafka)
    }

    /// Decodes the response to `operation`. `initial` is the initial value of the key.
    ///
    /// # Errors
    /// Describes a malformed response, in a phrase that completes "responded to …".
    pub(crate) fn decode_response(
        self,
        operation: &Operation,
        initial: &Value,
        response: Response<'_>,
    ) -> Result<Answer, String> {
        let result = match response {
            Response::Ok(result) => result,
            Response::Error(code) => return Ok(self.decode_error(operation, initial, code)),
        };
        let reply = match (self, operation) {
            (_, Operation::CompareAndSet { .. }) => Reply::Answer(true),
            // Go encodes an empty slice as `null`.
            (Self::Broadcast | Self::GSet, Operation::Read) => {
                Reply::Value(result.elements().map(Raw::to_value).collect())
            }
            (_, Operation::Read | Operation::Contains(_) | Operation::Dequeue) => {
                Reply::Value(result.to_value())
            }
            (_, Operation::Transaction(steps)) => {
                let results: Vec<Raw<'_>> = result.elements().collect();
                if results.len() != steps.len() {
                    return Err(format!(
                        "`txn` with the wrong number of micro-operations: expected {}, found {}",
                        steps.len(),
                        results.len()
                    ));
                }
                if let Some((index, (step, result))) = (1..)
                    .zip(steps.iter().zip(&results))
                    .find(|(_, (step, result))| !is_result_of(step, **result))
                {
                    return Err(format!(
                        "`txn` with micro-operations that are not those of the request, in order: number {index} is {} in \
                         the request, but {} in the response",
                        encode_step(step),
                        truncate(result.0)
                    ));
                }
                let read = steps.iter().zip(results).map(|(step, result)| match step {
                    Step::Read(_) => match result.elements().nth(2).map(Raw::to_value).unwrap_or_default() {
                        // A Go map returns 0 for a missing key, and no client writes 0.
                        Value::Integer(0) if self == Self::TxnRwRegister => Value::Null,
                        value => value,
                    },
                    _ => Value::Null,
                });
                Reply::Value(read.collect())
            }
            _ => Reply::Done,
        };
        Ok(Answer::Ok(reply))
    }

    /// Decodes an error response. Some errors are valid results, such as a missing key or a failed
    /// compare-and-set.
    fn decode_error(self, operation: &Operation, initial: &Value, code: i64) -> Answer {
        match (self, operation, code) {
            // The program reports an unwritten key as missing, but the key's initial value would have matched, so
            // this cannot count as a failed comparison.
            (Self::LinKv, Operation::CompareAndSet { expected, .. }, 20) if expected == initial => {
                Answer::Refused(Refusal::Unsupported)
            }
            (Self::LinKv, Operation::CompareAndSet { .. }, 20 | 22) => Answer::Ok(Reply::Answer(false)),
            (Self::LinKv, Operation::Read, 20) => Answer::Ok(Reply::Value(initial.clone())),
            // A read has no effect, whatever the error.
            (_, operation, _) if operation.is_read() => Answer::Refused(Refusal::Unsupported),
            (_, _, code) if is_definite(code) => Answer::Refused(Refusal::Unsupported),
            _ => Answer::Unknown,
        }
    }
}

/// Returns whether an error code guarantees that the operation had no effect. After any other error, the
/// outcome is unknown.
pub(crate) fn is_definite(code: i64) -> bool {
    matches!(code, 1 | 10 | 11 | 12 | 14 | 20 | 21 | 22 | 30)
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Encodes a transaction step, such as `["r", "x", null]` or `["append", "x", 5]`.
fn encode_step(step: &Step) -> Json {
    let register: &str = step.register();
    let register = register.parse::<i64>().map_or_else(|_| Json::from(register), Json::from);
    json!([step.name(), register, step.value().map(to_json)])
}

/// Returns whether a micro-operation of a response has the function and the key of `step` and, unless it is a read, its value.
fn is_result_of(step: &Step, result: Raw<'_>) -> bool {
    // Many nodes store keys as strings, or numbers as floats.
    let spell = |value: Raw<'_>| {
        let text = value.as_str().map_or_else(|| value.canonical(), Into::into);
        text.strip_suffix(".0").unwrap_or(&text).to_owned()
    };
    let request = encode_step(step).to_string();
    let length = if matches!(step, Step::Read(_)) { 2 } else { 3 };
    Raw(&request).elements().take(length).map(spell).eq(result.elements().take(length).map(spell))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_error_codes() {
        let error = Response::Error;
        let cas = Operation::CompareAndSet { expected: 1.into(), new: 2.into() };
        let write = Operation::Write(1.into());
        let decode = |operation: &Operation, code| {
            Workload::LinKv
                .decode_response(operation, &Value::Null, error(code))
                .expect("error responses can always be decoded")
        };
        assert_eq!(decode(&cas, 22), Answer::Ok(Reply::Answer(false)));
        assert_eq!(decode(&Operation::Read, 20), Answer::Ok(Reply::Value(Value::Null)));
        assert_eq!(decode(&write, 11), Answer::Refused(Refusal::Unsupported));
        assert_eq!(decode(&write, 13), Answer::Unknown);
        assert_eq!(decode(&Operation::Read, 13), Answer::Refused(Refusal::Unsupported));
        // A scenario may have an initial value that the program does not know.
        let decode = |operation: &Operation| Workload::LinKv.decode_response(operation, &1.into(), error(20));
        assert_eq!(decode(&Operation::Read), Ok(Answer::Ok(Reply::Value(1.into()))));
        assert_eq!(decode(&cas), Ok(Answer::Refused(Refusal::Unsupported)));
    }

    #[test]
    fn null_is_an_empty_set() {
        let read =
            Workload::Broadcast.decode_response(&Operation::Read, &Value::Null, Response::Ok(Raw::NULL));
        assert_eq!(read, Ok(Answer::Ok(Reply::Value(Value::List([].into())))));
    }

    #[test]
    fn unwritten_register_may_read_as_zero() {
        let steps: [Step; 1] = [Step::Read("1".into())];
        let decode = |workload: Workload| {
            let response = Response::Ok(Raw(r#"[["r",1,0]]"#));
            workload.decode_response(&Operation::Transaction(steps.clone().into()), &Value::Null, response)
        };
        let read = |value| Ok(Answer::Ok(Reply::Value(Value::from_iter([value]))));
        assert_eq!(decode(Workload::TxnRwRegister), read(Value::Null));
        assert_eq!(decode(Workload::TxnListAppend), read(0.into()));
    }

    #[test]
    fn response_must_repeat_the_micro_operations_of_its_request() {
        for (workload, write) in [
            (Workload::TxnRwRegister, Step::Write("2".into(), 6.into())),
            (Workload::TxnListAppend, Step::Append("2".into(), 6.into())),
        ] {
            let name = write.name();
            let operation = Operation::Transaction([Step::Read("1".into()), write].into());
            for (response, is_valid) in [
                (r#"[["r",1,null],["W",2,6]]"#, true),
                (r#"[["r","1",null],["W",2.0,6.0]]"#, true),
                (r#"[["W",2,6],["r",1,null]]"#, false),
                (r#"[["r",2,null],["W",2,6]]"#, false),
                (r#"[["r",1,null],["r",2,6]]"#, false),
                (r#"[["r",1,null],["W",2,7]]"#, false),
                (r#"[["r",1,null]]"#, false),
            ] {
                let response = response.replace('W', name);
                let answer = workload.decode_response(&operation, &Value::Null, Response::Ok(Raw(&response)));
                assert_eq!(answer.is_ok(), is_valid, "{response}");
            }
        }
    }

    #[test]
    fn decodes_transaction_reads() {
        let steps = [Step::Read("1".into()), Step::Append("1".into(), 6.into())];
        let operation = Operation::Transaction(steps.into());
        let request = Workload::TxnListAppend.encode_request(&operation, "").expect("a transaction");
        assert_eq!(request.get("txn"), Some(Raw(r#"[["r",1,null],["append",1,6]]"#)));
        let response = Response::Ok(Raw(r#"[["r",1,[8]],["append",1,6]]"#));
        let read = Value::from_iter([Value::from_iter([8.into()]), Value::Null]);
        assert_eq!(
            Workload::TxnListAppend.decode_response(&operation, &Value::Null, response),
            Ok(Answer::Ok(Reply::Value(read)))
        );
    }
}
