//! Decodes etcd's requests and responses as Go marshals them. A missing field has its type's zero value.

use anachron_history::stores::etcd::{
    Body, Condition, Entry, Range, Rejection, Request, Response, Rows, Step, WatchEvent,
};
use anachron_history::stores::watch::{Change, Watch};
use anachron_syntax::error::{ParseResult, quoted};
use anachron_vocabulary::Value;

use crate::raw::object::Object;

/// etcd's tests record a value of at least this many bytes as its hash.
const HASHED_LENGTH: usize = 20;

/// Decodes the field `Value`. A long value is hashed, because requests may have it in full and responses do not.
fn value(parent: &mut Object<'_>) -> ParseResult<Value> {
    let value = parent.object("Value", |object| {
        let hash = match (object.text("Value")?, object.integer("Hash")?) {
            (text, 0) if text.len() < HASHED_LENGTH => return Ok(Value::Text(text.into())),
            // 32-bit FNV-1a.
            (text, 0) => text
                .bytes()
                .fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
                .into(),
            (text, hash) if text.is_empty() => hash,
            _ => return Err(object.expected("either a `Value` or a `Hash`").found("both")),
        };
        Ok(Value::Literal(format!("hash {hash}").into()))
    })?;
    Ok(value.unwrap_or_else(|| "".into()))
}

fn range(object: &mut Object<'_>) -> ParseResult<Range> {
    Ok(Range {
        start: object.text("Start")?,
        end: object.text("End")?,
        limit: object.integer("Limit")?,
        keys_only: object.boolean("KeysOnly")?,
    })
}

fn condition(object: &mut Object<'_>) -> ParseResult<Condition> {
    let key = object.text("Key")?;
    match (object.integer("ExpectedRevision")?, object.integer("ExpectedVersion")?) {
        (expected, 0) => Ok(Condition { key, is_version: false, expected }),
        (0, expected) => Ok(Condition { key, is_version: true, expected }),
        _ => Err(object.expected("either an `ExpectedRevision` or an `ExpectedVersion`").found("both")),
    }
}

/// Decodes a step. Go writes the options of all three types, and those of the other two must be zero.
fn step(object: &mut Object<'_>) -> ParseResult<Step> {
    let no_put = (String::new(), Value::from(""), 0);
    let read = object.object("Range", range)?.unwrap_or_default();
    let put = object.object("Put", |put| Ok((put.text("Key")?, value(put)?, put.integer("LeaseID")?)))?;
    let put = put.unwrap_or_else(|| no_put.clone());
    let deleted = object.object("Delete", |delete| delete.text("Key"))?.unwrap_or_default();
    match (&*object.text("Type")?, read != Range::default(), put != no_put, !deleted.is_empty()) {
        ("range-operation", _, false, false) => Ok(Step::Range(read)),
        ("put-operation", false, _, false) => Ok(Step::Put { key: put.0, value: put.1, lease: put.2 }),
        ("delete-operation", false, false, _) => Ok(Step::Delete(deleted)),
        _ => Err(object.expected(
            "a `range-operation`, `put-operation` or `delete-operation` with only its own options",
        )),
    }
}

pub(super) fn request(object: &mut Object<'_>) -> ParseResult<Request> {
    let name = object.text("Type")?;
    let request = match &*name {
        "range" => object.object("Range", |read| {
            Ok(Request::Range(
                range(read)?,
                read.optional_integer("Revision")?.filter(|&revision| revision > 0),
            ))
        })?,
        "txn" => object.object("Txn", |txn| {
            let branches = [txn.list("OperationsOnSuccess", step)?, txn.list("OperationsOnFailure", step)?];
            Ok(Request::Txn { conditions: txn.list("Conditions", condition)?, branches })
        })?,
        "leaseGrant" => object.object("LeaseGrant", |grant| grant.integer("LeaseID"))?.map(Request::Grant),
        "leaseRevoke" => {
            object.object("LeaseRevoke", |revoke| revoke.integer("LeaseID"))?.map(Request::Revoke)
        }
        "compact" => object.object("Compact", |compact| compact.integer("Revision"))?.map(Request::Compact),
        "defragment" => object.object("Defragment", |_| Ok(())).map(|_| Some(Request::Defragment))?,
        _ => {
            return Err(object.expected("a supported etcd request type").found(quoted(&name)).note(
                "supported types are `range`, `txn`, `leaseGrant`, `leaseRevoke`, `defragment` and `compact`",
            ));
        }
    };
    request.ok_or_else(|| object.expected(&format!("the options of the `{name}` request")).found("none"))
}

fn entry(object: &mut Object<'_>) -> ParseResult<Entry> {
    Ok(Entry {
        value: value(object)?,
        modified: object.integer("ModRevision")?,
        version: object.integer("Version")?,
    })
}

fn rows(object: &mut Object<'_>) -> ParseResult<Rows> {
    Ok(Rows {
        entries: object.list("KVs", |pair| Ok((pair.text("Key")?, entry(pair)?)))?,
        count: object.optional_integer("Count")?,
        deleted: object.optional_integer("Deleted")?,
    })
}

fn rejection(object: &mut Object<'_>) -> ParseResult<Option<Rejection>> {
    match &*object.text("ClientError")? {
        "" => Ok(None),
        text if text.contains("compacted") => Ok(Some(Rejection::Compacted)),
        text if text.contains("future rev") => Ok(Some(Rejection::FutureRevision)),
        text if text.contains("lease not found") => Ok(Some(Rejection::LeaseNotFound)),
        text => Err(object
            .expected("a `ClientError` about a compacted revision, a future revision or a missing lease")
            .found(quoted(text))
            .note("record any other error in `Error`, which makes the outcome unknown")),
    }
}

/// Returns the response, unless the outcome is unknown, and the member that sent it.
pub(super) fn response(object: &mut Object<'_>) -> ParseResult<(Option<Response>, String)> {
    let txn = |txn: &mut Object<'_>| {
        Ok(Body::Txn { has_failed: txn.boolean("Failure")?, results: txn.list("Results", rows)? })
    };
    let bodies = [
        object.object("Range", rows)?.map(Body::Range),
        object.object("Txn", txn)?,
        object.object("LeaseGrant", |grant| grant.integer("LeaseID"))?.map(Body::Granted),
        object.object("LeaseRevoke", |_| Ok(Body::Revoked))?,
        object.object("Compact", |_| Ok(Body::Compacted))?,
        object.object("Defragment", |_| Ok(Body::Defragmented))?,
        rejection(object)?.map(Body::Rejected),
        object.boolean("Persisted")?.then_some(Body::Persisted),
        object.boolean("PartialResponse")?.then_some(Body::Persisted),
    ];
    let mut bodies = bodies.into_iter().flatten();
    let (body, member) = (bodies.next(), object.text("member-id")?);
    let (revision, persisted) = (object.optional_integer("Revision")?, object.integer("PersistedRevision")?);
    let positive = revision.filter(|&revision| revision > 0);
    let has_error = !object.text("Error")?.is_empty();
    object.skip_metadata();
    if bodies.next().is_some() || has_error == body.is_some() || has_error && positive.is_some() {
        return Err(object.expected("an `Output` with either one response or an `Error`"));
    }
    let revision = match (&body, persisted) {
        (Some(Body::Range(_) | Body::Txn { .. } | Body::Granted(_) | Body::Revoked), 0) => Some(
            revision.ok_or_else(|| object.expected("a response with a `Revision`").found("one without"))?,
        ),
        (_, 0) => positive,
        (Some(Body::Persisted), _) if positive.is_none() => Some(persisted),
        _ => {
            return Err(
                object.expected("a `PersistedRevision` only with `Persisted`, in place of `Revision`")
            );
        }
    };
    Ok((body.map(|body| Response { body, revision }), member))
}

pub(super) fn watch(object: &mut Object<'_>) -> ParseResult<Watch> {
    // These options guarantee nothing. Notifications and previous values are checked wherever they appear.
    object.boolean("WithProgressNotify")?;
    object.boolean("WithPrevKV")?;
    Ok(Watch {
        key: object.text("Key")?,
        is_prefix: object.boolean("WithPrefix")?,
        from: object.optional_integer("Revision")?.filter(|&revision| revision > 0),
        batches: Vec::new(),
    })
}

fn watch_event(object: &mut Object<'_>) -> ParseResult<WatchEvent> {
    let value = match (&*object.text("Type")?, value(object)?) {
        ("put-operation", value) => value,
        ("delete-operation", value) if value == "".into() => Value::Null,
        _ => return Err(object.expected("a `put-operation`, or a `delete-operation` without a value")),
    };
    Ok(WatchEvent {
        change: Change { key: object.text("Key")?, value, revision: Some(object.integer("Revision")?) },
        is_create: object.boolean("IsCreate")?,
        previous: object.object("PrevValue", entry)?,
    })
}

/// Returns a response to a watch, unless it is only an error, and its time.
pub(super) fn watch_response(object: &mut Object<'_>) -> ParseResult<(Option<Response>, i64)> {
    let (events, is_progress) = (object.list("Events", watch_event)?, object.boolean("IsProgressNotify")?);
    let revision = object.optional_integer("Revision")?.filter(|&revision| revision != 0);
    let has_content = object.text("Error")?.is_empty() || !events.is_empty() || is_progress;
    let response = Response { body: Body::Events { events, is_progress }, revision };
    Ok((has_content.then_some(response), object.integer("Time")?))
}
