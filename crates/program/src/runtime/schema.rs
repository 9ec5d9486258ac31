//! The fields that each response must have. As in Maelstrom, a successful response must have no other fields.

use crate::runtime::Workload;
use crate::runtime::json::Raw;
use crate::runtime::message::{Body, truncate};

/// The type of a field.
#[derive(Clone, Copy)]
enum Type {
    Any,
    Integer,
    /// An array. `null` counts as an empty one.
    Array,
    /// An object that maps logs to offsets.
    Offsets,
    /// An object that maps logs to arrays of `[offset, message]` pairs.
    Entries,
    /// The micro-operations of a `txn-list-append` transaction.
    ListSteps,
    /// The micro-operations of a `txn-rw-register` transaction.
    RegisterSteps,
}

impl Type {
    fn accepts(self, value: Raw<'_>) -> bool {
        let is_array_of = |value: Raw<'_>, accepts: &dyn Fn(&[Raw<'_>]) -> bool| {
            Self::Array.accepts(value)
                && value.elements().all(|tuple| accepts(&tuple.elements().collect::<Vec<_>>()))
        };
        match self {
            Self::Any => true,
            Self::Integer => value.is_integer(),
            Self::Array => value.is_array() || value.is_null(),
            Self::Offsets => value.is_object() && value.fields().all(|(_, offset)| offset.is_integer()),
            Self::Entries => {
                let is_entry = |entry: &[Raw<'_>]| matches!(entry, [offset, _] if offset.as_i64().is_some());
                value.is_object() && value.fields().all(|(_, entries)| is_array_of(entries, &is_entry))
            }
            Self::ListSteps => is_array_of(value, &|step| match step {
                [Raw("\"r\""), _, list] => Self::Array.accepts(*list),
                _ => matches!(step, [Raw("\"append\""), _, _]),
            }),
            Self::RegisterSteps => is_array_of(value, &|step| matches!(step, [Raw("\"r\"" | "\"w\""), _, _])),
        }
    }

    fn description(self) -> &'static str {
        match self {
            Self::Any => "a value",
            Self::Integer => "an integer",
            Self::Array => "an array",
            Self::Offsets => "an object of integers",
            Self::Entries => "an object of arrays of [offset, message] pairs",
            Self::ListSteps => "an array of [\"r\", key, list] and [\"append\", key, element]",
            Self::RegisterSteps => "an array of [\"r\", key, value] and [\"w\", key, value]",
        }
    }
}

/// Returns the field that holds the result of a request, if it has one.
fn result_field(workload: Workload, request: &str) -> Option<(&'static str, Type)> {
    Some(match (request, workload) {
        ("read", Workload::Broadcast) => ("messages", Type::Array),
        ("read", Workload::GSet) => ("value", Type::Array),
        ("read", Workload::GCounter | Workload::PnCounter) => ("value", Type::Integer),
        ("read", _) => ("value", Type::Any),
        ("echo", _) => ("echo", Type::Any),
        ("generate", _) => ("id", Type::Any),
        ("txn", Workload::TxnListAppend) => ("txn", Type::ListSteps),
        ("txn", _) => ("txn", Type::RegisterSteps),
        ("send", _) => ("offset", Type::Integer),
        ("poll", _) => ("msgs", Type::Entries),
        ("list_committed_offsets", _) => ("offsets", Type::Offsets),
        _ => return None,
    })
}

/// A response that matches its schema.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Response<'a> {
    /// The request succeeded with this result, which is `null` if it has none.
    Ok(Raw<'a>),
    /// The request failed with this code.
    Error(i64),
}

/// Validates the response to a request of type `request`.
///
/// # Errors
/// Describes a malformed response, in a phrase that completes "responded to …".
pub(crate) fn parse_response<'a>(
    workload: Workload,
    request: &str,
    body: &'a Body,
) -> Result<Response<'a>, String> {
    let kind = body.kind();
    if kind.strip_suffix("_ok") != Some(request) {
        let mismatch = || format!("`{request}` with `{}` instead of `{request}_ok`", truncate(&kind));
        return body.error_code().map(Response::Error).ok_or_else(mismatch);
    }
    let (field, mut result) = (result_field(workload, request), None);
    for (name, value) in body.raw().fields() {
        let expected = match (&*name, field) {
            ("type", _) => Type::Any,
            ("msg_id" | "in_reply_to", _) => Type::Integer,
            (name, Some((field, expected))) if name == field => {
                result = Some(value);
                expected
            }
            _ => return Err(format!("`{request}` with the unexpected field `{}`", truncate(&name))),
        };
        if !expected.accepts(value) {
            let (value, expected) = (truncate(value.0), expected.description());
            return Err(format!("`{request}` with {value} in `{name}`, which must be {expected}"));
        }
    }
    match (field, result) {
        (Some((name, _)), None) => Err(format!("`{request}` without the `{name}` field")),
        _ => Ok(Response::Ok(result.unwrap_or(Raw::NULL))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_what_maelstrom_accepts() {
        use Workload::{Broadcast, GCounter, Kafka, LinKv, TxnListAppend, TxnRwRegister};
        for (workload, request, fields, is_valid) in [
            (Broadcast, "broadcast", r#""msg_id":3"#, true),
            (Broadcast, "broadcast", r#""msg_id":null"#, false),
            (Broadcast, "broadcast", r#""message":3"#, false),
            (Broadcast, "topology", r#""topology":{}"#, false),
            (Broadcast, "read", r#""messages":null"#, true),
            (Broadcast, "read", r#""messages":{}"#, false),
            (GCounter, "read", r#""value":1.0"#, false),
            (LinKv, "read", r#""value":null"#, true),
            (LinKv, "read", r#""msg_id":1"#, false),
            (Kafka, "poll", r#""msgs":{"1":null,"2":[[0,"a"]]}"#, true),
            (Kafka, "poll", r#""msgs":null"#, false),
            (Kafka, "poll", r#""msgs":{"1":[5]}"#, false),
            (Kafka, "poll", r#""msgs":{"1":[[0,1,2]]}"#, false),
            (Kafka, "list_committed_offsets", r#""offsets":{"1":null}"#, false),
            (TxnListAppend, "txn", r#""txn":[["r",1,null],["append",1,2]]"#, true),
            (TxnListAppend, "txn", r#""txn":[["r",1,2]]"#, false),
            (TxnRwRegister, "txn", r#""txn":[["r",1,2],["w",1,2]]"#, true),
            (TxnRwRegister, "txn", r#""txn":[["r",1]]"#, false),
        ] {
            let body = Body(format!(r#"{{"type":"{request}_ok","in_reply_to":1,{fields}}}"#).into());
            assert_eq!(parse_response(workload, request, &body).is_ok(), is_valid, "{body:?}");
        }
    }

    #[test]
    fn errors_may_have_any_fields() {
        let body = |text: &str| Body(text.into());
        let error = body(r#"{"type":"error","code":11,"leader":"n1"}"#);
        assert_eq!(parse_response(Workload::LinKv, "read", &error), Ok(Response::Error(11)));
        assert_eq!(
            parse_response(Workload::LinKv, "read", &body(r#"{"type":"write_ok"}"#)),
            Err("`read` with `write_ok` instead of `read_ok`".to_owned())
        );
    }
}
