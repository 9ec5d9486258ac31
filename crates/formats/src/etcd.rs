//! Reads the reports of etcd's robustness tests: `client-*/operations.json` and `client-*/watch.json`.
//!
//! Each request becomes a [raw operation](super::raw) on a single object, the store. So does each response to a
//! watch, at the instant at which it arrived. [`decode()`] gives them their types. A field that those
//! types do not represent is an error.
//!
//! # What is checked
//!
//! - Revisions: A request that changes keys increases the revision by one. Each range, transaction and lease response has the
//!   current revision.
//! - Ranges: The keys, their order, values, `ModRevision`, `Version` and `Count` are right, given `Limit` and `KeysOnly`.
//!   Versions are compared if the report has any.
//! - Old revisions: A read returns the store as it was at that revision, which must exist and not be compacted.
//! - Transactions: The conditions select the branch, which runs atomically. Each of its results is right.
//! - Leases: A put needs its lease to exist, and detaches the key from any other. A revocation deletes the lease's keys in one
//!   revision.
//! - Compaction: It fails exactly if its revision is already compacted or does not exist yet. Omit the `Revision` of its
//!   response, which etcd reads after later writes.
//! - Watches: The guarantees of watches hold, no revision is split between responses, and `IsCreate` and any `PrevValue` are
//!   right.
//!
//! The `Output` of a request may have these fields:
//!
//! - `Error`: The request may take effect at any time after its call, or never. A read or a watch response that is only an error
//!   shows nothing.
//! - `ClientError`: The request was rejected, and the reason must be true.
//! - `Persisted`: The request was executed before `Return`, at `PersistedRevision` if that is set.
//!
//! The files may also be concatenated on standard input. In timelines, the clients `w1`, `w2` and so on are the watches, in the
//! order of the input.
//!
//! # Differences from etcd's validator
//!
//! - Watches and reads of old revisions must agree with the same linearization as the other requests. etcd compares them with the
//!   write-ahead log, so its model alone accepts any contents for an old revision.
//! - A watch may not report a revision before it exists.
//! - A successful put with a missing lease is a violation. etcd's model accepts it as having no effect.
//!
//! # Limits
//!
//! - As in etcd's model, granting or revoking a lease a second time may succeed, and has no effect.
//! - Watches without the requests can be shown to be wrong, but never pass.
//! - If many writes time out and no watch shows which took effect, a violation after them may be left undecided. So may a correct
//!   history, if those writes change several keys each or leases are revoked.

mod decode;

use std::sync::Arc;

use anachron_history::stores::etcd::{Body, EtcdHistory, Request, Response};
use anachron_history::stores::watch::Batch;
use anachron_history::{History, Record, Servers, TimeUnit, Timestamp};
use anachron_sorted::SortedMap;
use anachron_syntax::error::ParseResult;
use anachron_syntax::node::{Node, Row};
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Value};

use super::json_lines::reassign_clients;
use super::raw::object::Object;
use super::raw::{InvalidRaw, RawModel, RawOperation, raw_operation, succeeded};
use super::source::Source;
use super::{Naming, ReadOptions, Reading};

/// The name of the raw operation for a response to a watch.
const WATCH: &str = "watch";

/// Returns whether the first object of a file is one of etcd's operations or watches.
pub(super) fn is_etcd(row: &Row<'_>) -> bool {
    const REQUESTS: [&str; 6] = ["range", "txn", "leaseGrant", "leaseRevoke", "defragment", "compact"];
    let inner = |outer, name: &str| row.get(outer)?.children().iter().find(|member| member.name == name);
    inner("Input", "Type").and_then(Node::text).is_some_and(|name| REQUESTS.contains(&name))
        || row.get("Request").and(row.get("Responses")).or(inner("Request", "WithPrefix")).is_some()
}

/// Reads all the records of `source`.
pub(super) fn parse(source: Source<'_>, options: &ReadOptions) -> ParseResult<Reading> {
    let mut reader = Reader {
        names: &options.names,
        history: History { time_unit: TimeUnit::Nanoseconds, ..History::default() },
        servers: Servers::default(),
        watches: Vec::new(),
    };
    reader.history.keys.intern("");
    let notes = source.for_each(&mut |row| {
        Object::read(row.take(), Some(&options.names), |object| {
            object.skip_metadata();
            // A copy of the response, for Porcupine's visualization.
            object.take("Metadata");
            match object.take("Request") {
                Some(request) => reader.add_watch(&request, object),
                None => reader.add_operation(object),
            }
        })
    })?;
    let Reader { mut history, servers, watches, .. } = reader;
    if history.validate().is_err() {
        reassign_clients(&mut history);
    }
    // A response without a time arrived by the end of the test.
    let end = history.records.iter().chain(watches.iter().flatten()).filter_map(|record| record.end).max();
    for (index, responses) in watches.into_iter().enumerate() {
        for record in responses {
            let client = ClientId(history.clients.intern(&format!("w{}", index + 1)));
            let call = record.end.or(end).unwrap_or(record.call);
            history.records.push(Record { client, call, end: Some(call), ..record });
        }
    }
    let mut reading = Reading::new(history, notes, None);
    reading.parsed.servers = servers;
    Ok(reading)
}

struct Reader<'a> {
    names: &'a Naming,
    history: History,
    servers: Servers,
    /// The responses to each watch, which have no client yet.
    watches: Vec<Vec<Record>>,
}

impl Reader<'_> {
    fn add_operation(&mut self, object: &mut Object<'_>) -> ParseResult<()> {
        let input =
            object.take("Input").ok_or_else(|| object.expected("an object with `Input` or `Request`"))?;
        let request = Object::read(input.clone(), Some(self.names), decode::request)?;
        let (mut response, mut ret) = (None, Value::Null);
        if let Some(output) = object.take("Output") {
            let member;
            (response, member) = Object::read(output.clone(), Some(self.names), decode::response)?;
            ret = output.value()?;
            if !member.is_empty() {
                self.servers.set(OperationId::from_index(self.history.records.len()), &member);
            }
        }
        let (Some(call), Some(end)) = (object.optional_integer("Call")?, object.optional_integer("Return")?)
        else {
            return Err(object.expected("an operation with `Call` and `Return` times"));
        };
        if call > end && response.is_some() {
            return Err(object
                .expected("an operation that returns after its call")
                .found("a `Return` time before its `Call` time"));
        }
        let arg = input.value()?;
        let operation = to_operation(request.name(), arg, ret, &request.to_string(), request.is_read());
        self.history.records.push(Record {
            client: ClientId(self.history.clients.intern(&object.integer("ClientId")?.to_string())),
            key: Key(0),
            operation,
            call: Timestamp(call),
            end: (response.is_some() || (call..i64::MAX).contains(&end)).then_some(Timestamp(end)),
            outcome: match response {
                Some(response) => succeeded(&response.describe(&request)),
                None if request.is_read() => Outcome::Failed,
                None => Outcome::Unknown,
            },
        });
        Ok(())
    }

    fn add_watch(&mut self, request: &Node<'_>, object: &mut Object<'_>) -> ParseResult<()> {
        let watch = Object::read(request.clone(), Some(self.names), decode::watch)?;
        let from = watch.from.map(|revision| format!(", from {revision}")).unwrap_or_default();
        let label = format!("watch({}{}{from})", watch.key, if watch.is_prefix { "*" } else { "" });
        let (arg, mut records) = (request.value()?, Vec::new());
        for node in object.elements("Responses")? {
            let (response, time) = Object::read(node.clone(), Some(self.names), decode::watch_response)?;
            records.push(Record {
                client: ClientId(0),
                key: Key(0),
                operation: to_operation(WATCH, arg.clone(), node.value()?, &label, true),
                call: Timestamp(time),
                end: (time != 0).then_some(Timestamp(time)),
                outcome: response
                    .map_or(Outcome::Failed, |response| succeeded(&response.describe(&Request::Watch))),
            });
        }
        self.watches.push(records);
        Ok(())
    }
}

/// Decodes the raw operations of a history.
///
/// # Errors
/// Fails if an operation did not come from the reader.
pub fn decode(history: &History) -> Result<EtcdHistory, InvalidRaw> {
    let (mut operations, mut watches) = (Vec::new(), SortedMap::new());
    for (id, record) in history.iter() {
        let raw = raw_operation(history, id, RawModel::Etcd)?;
        let [arg, ret] = [&raw.arg, &raw.ret].map(Node::view);
        let invalid = |_| InvalidRaw { id, message: "not an etcd request".to_owned() };
        let is_ok = matches!(record.outcome, Outcome::Ok(_));
        if &*raw.f != WATCH {
            let request = Object::read(arg, None, decode::request).map_err(invalid)?;
            let response =
                is_ok.then(|| Object::read(ret, None, decode::response)).transpose().map_err(invalid)?;
            operations.push((request, response.and_then(|(response, _)| response)));
            continue;
        }
        let watch = Object::read(arg, None, decode::watch).map_err(invalid)?;
        let response = Object::read(ret, None, decode::watch_response).map_err(invalid)?.0.filter(|_| is_ok);
        if let Some(Response { body: Body::Events { events, is_progress }, revision }) = &response {
            let changes = events.iter().map(|event| event.change.clone()).collect();
            let batch = Batch { id, changes, progress: is_progress.then(|| revision.unwrap_or(0)) };
            watches.entry(record.client).or_insert(watch).batches.push(batch);
        }
        operations.push((Request::Watch, response));
    }
    Ok(EtcdHistory { operations, watches: watches.into_values().collect() })
}

/// Returns an operation whose client and key are recorded elsewhere.
fn to_operation(f: &str, arg: Value, ret: Value, label: &str, is_read: bool) -> Operation {
    Operation::Raw(Arc::new(RawOperation {
        model: RawModel::Etcd,
        f: f.into(),
        client: Value::Null,
        key: Value::Null,
        arg,
        ret,
        fields: Arc::default(),
        label: label.into(),
        is_read,
    }))
}
