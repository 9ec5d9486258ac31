//! Reads the operations that etcd's robustness tests record (`client-*/operations.json`).
//!
//! These are Porcupine operations that contain etcd requests. Each key is modelled as a separate register:
//!
//! | Request | Converted to |
//! |---|---|
//! | `range` | a read of each key in the range, returning `null` for an absent key |
//! | `txn` with puts and deletes | a write to each key; a delete writes `null` |
//! | `txn` that first reads the key or compares its revision | a compare-and-set from the observed value |
//! | `txn` whose condition fails | the reads of the failure branch, or else a failed compare-and-set |
//! | `leaseGrant`, `defragment`, `compact` | nothing, because no key changes |
//! | `leaseRevoke` | nothing, because keys with a lease are omitted |
//!
//! After an error response, a write has an unknown outcome and a read is treated as failed. If the entire
//! history is linearizable, so is each key's subhistory. Multi-key operations are therefore checked on each
//! key separately, with a note. Reads at old revisions and keys with a lease are omitted, also with a note.
//! If the history has more than [`MAX_RANGE_KEYS`] keys, a range read is not checked on absent keys.
//!
//! A transaction with an unknown outcome may have run either branch. The writes of its failure branch become
//! separate, unconditional writes with an unknown outcome. This allows both branches to take effect, so it
//! can hide a violation but never causes a false one. A note reports the number of such transactions.
//!
//! If a transaction reads a value that contradicts its own condition, the condition becomes a separate,
//! concurrent operation, so that both are checked.
//!
//! Revisions identify the value that a condition expects and the value that a keys-only read observed. The
//! reader also adds a note if the store's revision ever decreases.

use std::borrow::Cow;
use std::collections::BTreeMap;

use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

use super::Note;
use super::error::{ParseResult, RawError};
use super::json::Json;
use super::json_fields::find;
use super::json_lines::JsonFile;
use super::json_objects::{Layout, for_each};
use super::pairing::PairedHistory;
use crate::{History, Record, Servers, Timestamp};

/// If a history has more keys than this, a range read is checked only on the keys that it returned, not on
/// absent ones.
const MAX_RANGE_KEYS: usize = 256;

/// Returns whether the first object of a file is an etcd operation.
pub(super) fn is_etcd(json: Json<'_>) -> bool {
    const REQUESTS: [&str; 6] = ["range", "txn", "leaseGrant", "leaseRevoke", "defragment", "compact"];
    let object = Object { json };
    object.text("Input.Type").is_ok_and(|name| REQUESTS.contains(&&*name))
        && object.get("Output").is_ok_and(|at| at.is_some())
}

/// Reads an entire file whose objects are arranged in the given [`Layout`].
pub(super) fn parse(text: &str, layout: Layout) -> ParseResult<JsonFile> {
    let mut reader = Reader::default();
    let truncated = for_each(text, layout, |json| {
        let object = Object { json: json.clone() };
        json.skip()?;
        reader.add_operation(&object)
    })?;
    reader.finish(text, truncated)
}

/// What an operation observed about a key.
#[derive(Clone, Debug)]
enum Observation {
    /// The key had this value, or was absent if it is `null`.
    Value(Value),
    /// The key had the value written at this revision, or was absent if it is 0.
    Revision(i64),
    /// The key's revision was different from this one.
    NotRevision(i64),
}

/// An operation's access to one key.
#[derive(Debug, Default)]
struct Access {
    /// What the transaction's condition implies about the key.
    condition: Option<Observation>,
    /// What a read returned.
    observed: Option<Observation>,
    /// The value written, which is `null` for a delete.
    written: Option<Value>,
    /// The value that the branch that did not run would have written.
    attempted: Option<Value>,
    /// The value that the failure branch writes, if it is unknown which branch ran.
    written_on_failure: Option<Value>,
}

/// An etcd request and its access to each key.
#[derive(Debug)]
struct Request {
    client: String,
    call: i64,
    end: i64,
    /// Whether the client received an error or no response.
    is_unknown: bool,
    accesses: SortedMap<Key, Access>,
    ranges: Vec<FullRange>,
}

/// A range that was read in full, so that every key that it did not return was absent.
#[derive(Debug)]
struct FullRange {
    start: String,
    /// The exclusive end, or `\0` if the range is unbounded.
    end: String,
    /// The keys that the transaction had already written, whose earlier state the read does not show.
    written: Vec<Key>,
}

impl FullRange {
    /// Returns whether the read reveals the state that `key`, named `name`, had before the transaction.
    fn reveals(&self, key: Key, name: &str) -> bool {
        *name >= *self.start && (*name < *self.end || self.end == "\0") && !self.written.contains(&key)
    }
}

#[derive(Default)]
struct Reader {
    history: History,
    requests: Vec<Request>,
    /// The value of each key at each revision, where known.
    values: BTreeMap<(Key, i64), Value>,
    /// Keys with a lease, which may expire at any time.
    leased: SortedSet<Key>,
    /// The number of reads at an old revision.
    old_reads: usize,
    /// The number of transactions with an unknown outcome whose failure branch writes.
    unknown_branches: usize,
    /// The call time, return time and store revision of each successful request.
    revisions: Vec<[i64; 3]>,
}

impl Reader {
    fn add_operation(&mut self, object: &Object<'_>) -> ParseResult<()> {
        match &*object.text("Input.Type")? {
            "range" => self.add_range(object),
            "txn" => self.add_transaction(object),
            "leaseGrant" | "leaseRevoke" | "defragment" | "compact" => Ok(()),
            _ => Err(RawError::expected(
                object.get("Input.Type")?.map_or(object.json.at, |json| json.at),
                "a supported etcd request type",
            )
            .note(
                "supported types are `range`, `txn`, `leaseGrant`, `leaseRevoke`, `defragment` and `compact`",
            )),
        }
    }

    fn intern_key(&mut self, name: &str) -> Key {
        Key(self.history.keys.intern(name))
    }

    fn add_range(&mut self, object: &Object<'_>) -> ParseResult<()> {
        if object.number("Input.Range.Revision")? != 0 {
            self.old_reads += 1;
            return Ok(());
        }
        let mut accesses = SortedMap::new();
        let range = Object { json: object.get("Input.Range")?.unwrap_or_else(|| object.json.clone()) };
        let range = self.observe_range(&range, &object.elements("Output.Range.KVs")?, &mut accesses)?;
        self.push_request(object, accesses, Vec::from_iter(range))
    }

    /// Records the key-value pairs that a range request returned. Returns the range, unless it is a single
    /// key or a limit cut the result short.
    fn observe_range(
        &mut self,
        range: &Object<'_>,
        pairs: &[Object<'_>],
        accesses: &mut SortedMap<Key, Access>,
    ) -> ParseResult<Option<FullRange>> {
        let has_values = !range.boolean("KeysOnly")?;
        if range.text("End")?.is_empty() {
            let key = self.intern_key(&range.text("Start")?);
            accesses.entry(key).or_default().observe(Observation::Value(Value::Null));
        }
        for entry in pairs {
            let key = self.intern_key(&entry.text("Key")?);
            let revision = entry.number("ModRevision")?;
            let observed = if has_values {
                let value = entry.value()?;
                self.values.insert((key, revision), value.clone());
                Observation::Value(value)
            } else {
                Observation::Revision(revision)
            };
            accesses.entry(key).or_default().observe(observed);
        }
        let limit = range.number("Limit")?;
        let is_complete = limit == 0 || usize::try_from(limit).is_ok_and(|limit| pairs.len() < limit);
        let [start, end] = [range.text("Start")?, range.text("End")?];
        let written = accesses.iter().filter(|(_, access)| access.written.is_some()).map(|(&key, _)| key);
        Ok((is_complete && !end.is_empty()).then(|| FullRange {
            start: start.into_owned(),
            end: end.into_owned(),
            written: written.collect(),
        }))
    }

    fn add_transaction(&mut self, object: &Object<'_>) -> ParseResult<()> {
        let is_unknown = object.is_unknown()?;
        let has_failed = !is_unknown && object.boolean("Output.Txn.Failure")?;
        let conditions = object.elements("Input.Txn.Conditions")?;
        let branches = ["Input.Txn.OperationsOnSuccess", "Input.Txn.OperationsOnFailure"];
        let mut accesses: SortedMap<Key, Access> = SortedMap::new();
        for condition in &conditions {
            let key = self.intern_key(&condition.text("Key")?);
            let revision = condition.number("ExpectedRevision")?;
            // Versions are not tracked. If a transaction with several conditions fails, it is unknown which
            // one was false.
            if condition.number("ExpectedVersion")? != 0 || has_failed && conditions.len() > 1 {
                continue;
            }
            let observed =
                if has_failed { Observation::NotRevision(revision) } else { Observation::Revision(revision) };
            accesses.entry(key).or_default().condition = Some(observed);
        }
        let mut ranges = Vec::new();
        let revision = object.number("Output.Revision")?;
        let results = object.elements("Output.Txn.Results")?;
        for (branch, is_taken) in branches.into_iter().zip([!has_failed, has_failed]) {
            for (index, step) in object.elements(branch)?.iter().enumerate() {
                match step.step()? {
                    Step::Read(range) if is_taken && !is_unknown => {
                        let pairs =
                            results.get(index).map_or(Ok(Vec::new()), |result| result.elements("KVs"))?;
                        let range = self.observe_range(&range, &pairs, &mut accesses)?;
                        ranges.extend(range.filter(|_| index < results.len()));
                    }
                    Step::Read(_) => {}
                    Step::Write { key, value, has_lease } => {
                        let key = self.intern_key(&key);
                        if has_lease {
                            self.leased.insert(key);
                        }
                        if is_taken {
                            if !is_unknown {
                                self.values.insert((key, revision), value.clone());
                            }
                            accesses.entry(key).or_default().written = Some(value);
                        } else if is_unknown {
                            accesses.entry(key).or_default().written_on_failure = Some(value);
                        } else if let Some(access) = accesses.get_mut(&key) {
                            access.attempted = Some(value);
                        }
                    }
                }
            }
        }
        self.unknown_branches +=
            usize::from(accesses.iter().any(|(_, access)| access.written_on_failure.is_some()));
        self.push_request(object, accesses, ranges)
    }

    fn push_request(
        &mut self,
        object: &Object<'_>,
        accesses: SortedMap<Key, Access>,
        ranges: Vec<FullRange>,
    ) -> ParseResult<()> {
        let (call, end) = (object.number("Call")?, object.number("Return")?);
        if call > end {
            return Err(RawError::expected(object.json.at, "an operation that returns after its call")
                .found("a `Return` time before its `Call` time"));
        }
        let is_unknown = object.is_unknown()?;
        if !is_unknown {
            self.revisions.push([call, end, object.number("Output.Revision")?]);
        }
        let client = object.number("ClientId")?.to_string();
        self.requests.push(Request { client, call, end, is_unknown, accesses, ranges });
        Ok(())
    }

    fn finish(mut self, text: &str, truncated: bool) -> ParseResult<JsonFile> {
        let writes = SortedMap::grouped(self.requests.iter().flat_map(|request| {
            request.accesses.iter().flat_map(|(&key, access)| {
                access
                    .written
                    .iter()
                    .chain(&access.written_on_failure)
                    .map(move |value| ((key, value.clone()), ()))
            })
        }));
        // A value that is written more than once does not identify a revision.
        let is_written_once = |key: Key, value: &Value| {
            writes.get(&(key, value.clone())).is_none_or(|all| all.len() < 2) && *value != Value::Null
        };
        let names: Vec<String> = self.history.keys.iter().map(str::to_owned).collect();
        let mut multi_key = 0;
        for mut request in std::mem::take(&mut self.requests) {
            request.observe_absent_keys(&names);
            request.accesses.retain(|key, _| !self.leased.contains(key));
            let is_single_key = request.accesses.len() == 1;
            multi_key += usize::from(request.accesses.len() > 1);
            let (call, end) = (Timestamp(request.call), Some(Timestamp(request.end)));
            for (&key, access) in &request.accesses {
                if let Some(value) = &access.written_on_failure {
                    let client = format!("{} on {}, failure branch", request.client, names[key.index()]);
                    let client = ClientId(self.history.clients.intern(&client));
                    let (operation, outcome) = (Operation::Write(value.clone()), Outcome::Unknown);
                    self.history.records.push(Record { client, key, operation, call, end, outcome });
                }
                let value_at = |revision: i64| match revision {
                    0 => Some(Value::Null),
                    revision => self.values.get(&(key, revision)).cloned(),
                };
                // Converts an observation to the value that the key had and a value that it did not have,
                // where these are known.
                let resolve = |observation: Option<&Observation>| match observation {
                    Some(Observation::Value(value)) => (Some(value.clone()), None),
                    Some(Observation::Revision(revision)) => (value_at(*revision), None),
                    Some(Observation::NotRevision(revision)) => (
                        None,
                        value_at(*revision).filter(|value| *revision == 0 || is_written_once(key, value)),
                    ),
                    None => (None, None),
                };
                let (required, mismatched) = resolve(access.condition.as_ref());
                let observed = resolve(access.observed.as_ref()).0.or_else(|| required.clone());
                if let Some((operation, reply)) = observed
                    .as_ref()
                    .and_then(|read| contradicted_condition(read, required, mismatched.as_ref()))
                {
                    let client = format!("{} on {}, condition", request.client, names[key.index()]);
                    let client = ClientId(self.history.clients.intern(&client));
                    let outcome = Outcome::Ok(reply);
                    self.history.records.push(Record { client, key, operation, call, end, outcome });
                }
                let (operation, reply) = match (observed, &access.written, mismatched) {
                    (Some(expected), Some(new), _) => {
                        (Operation::CompareAndSet { expected, new: new.clone() }, Reply::Answer(true))
                    }
                    (Some(observed), None, _) => (Operation::Read, Reply::Value(observed)),
                    (None, Some(value), _) => (Operation::Write(value.clone()), Reply::Done),
                    (None, None, Some(expected)) => {
                        let new = access.attempted.clone().unwrap_or_else(|| expected.clone());
                        (Operation::CompareAndSet { expected, new }, Reply::Answer(false))
                    }
                    (None, None, None) => continue,
                };
                let outcome = match (request.is_unknown, &operation) {
                    (false, _) => Outcome::Ok(reply),
                    (true, Operation::Read) => Outcome::Failed,
                    (true, _) => Outcome::Unknown,
                };
                let client = if is_single_key {
                    request.client.clone()
                } else {
                    format!("{} on {}", request.client, names[key.index()])
                };
                let client = ClientId(self.history.clients.intern(&client));
                self.history.records.push(Record { client, key, operation, call, end, outcome });
            }
        }
        if self.history.records.is_empty() {
            return Err(RawError::expected(text.len(), "at least one operation on a key"));
        }
        if let Err(error) = self.history.validate() {
            return Err(
                RawError::expected(0, "at most one pending operation per client").found(error.to_string())
            );
        }
        let mut notes = Vec::new();
        notes.extend((multi_key > 0).then_some(Note::KeyByKey(multi_key)));
        let omitted = [
            (self.old_reads, "reads of an old revision"),
            (self.leased.len(), "keys with a lease"),
            (self.unknown_branches, "conditions on failure branches with an unknown outcome"),
        ];
        let omitted = omitted.into_iter().filter(|(count, _)| *count > 0);
        notes.extend(omitted.map(|(count, what)| Note::LeftOut { count, what }));
        notes.extend(find_revision_regression(self.revisions));
        let paired = PairedHistory { history: self.history, faults: Vec::new(), notes, initial_hint: None };
        Ok(JsonFile { paired, servers: Servers::default(), truncated })
    }
}

/// Returns an operation that represents a transaction's condition, if the value that the transaction read
/// contradicts the condition. The condition showed that the key had the value `required`, or did not have the
/// value `mismatched`.
fn contradicted_condition(
    read: &Value,
    required: Option<Value>,
    mismatched: Option<&Value>,
) -> Option<(Operation, Reply)> {
    if mismatched == Some(read) {
        let operation = Operation::CompareAndSet { expected: read.clone(), new: read.clone() };
        return Some((operation, Reply::Answer(false)));
    }
    required.filter(|value| value != read).map(|value| (Operation::Read, Reply::Value(value)))
}

/// Returns a note for the first operation whose revision is lower than that of an operation that returned
/// before it was called.
fn find_revision_regression(mut operations: Vec<[i64; 3]>) -> Option<Note> {
    operations.retain(|[_, _, revision]| *revision > 0);
    let mut by_return = operations.clone();
    anachron_sorted::by_key(&mut by_return, |[_, end, _]| *end);
    anachron_sorted::by_key(&mut operations, |[call, ..]| *call);
    let mut returned = by_return.into_iter().peekable();
    let mut highest = 0;
    for [call, _, revision] in operations {
        while let Some([_, _, earlier]) = returned.next_if(|[_, end, _]| *end < call) {
            highest = highest.max(earlier);
        }
        if revision < highest {
            return Some(Note::RevisionBack { from: highest, to: revision });
        }
    }
    None
}

impl Request {
    /// Records as absent each key that a range covers but did not return. `names` lists all keys. Does
    /// nothing if the outcome is unknown or there are more than [`MAX_RANGE_KEYS`] keys.
    fn observe_absent_keys(&mut self, names: &[String]) {
        if self.ranges.is_empty() || self.is_unknown || names.len() > MAX_RANGE_KEYS {
            return;
        }
        for (key, name) in (0..).map(Key).zip(names) {
            if self.ranges.iter().any(|range| range.reveals(key, name)) {
                self.accesses.entry(key).or_default().observed.get_or_insert(Observation::Value(Value::Null));
            }
        }
    }
}

impl Access {
    /// Replaces any earlier observation, unless the operation has already written the key.
    fn observe(&mut self, observed: Observation) {
        if self.written.is_none() {
            self.observed = Some(observed);
        }
    }
}

/// One step of a transaction.
enum Step<'a> {
    /// A read of this range.
    Read(Object<'a>),
    Write {
        key: Cow<'a, str>,
        value: Value,
        has_lease: bool,
    },
}

/// A JSON object serialized by Go. A missing field has its type's zero value.
#[derive(Clone)]
struct Object<'a> {
    json: Json<'a>,
}

impl<'a> Object<'a> {
    fn get(&self, path: &str) -> ParseResult<Option<Json<'a>>> {
        let offset = find(self.json.clone(), path)?;
        Ok(offset.map(|offset| self.json.moved_to(offset)).filter(|json| !json.clone().token("null")))
    }

    fn text(&self, path: &str) -> ParseResult<Cow<'a, str>> {
        self.get(path)?.map_or(Ok(Cow::Borrowed("")), |mut json| json.string("a string"))
    }

    fn number(&self, path: &str) -> ParseResult<i64> {
        self.get(path)?.map_or(Ok(0), |mut json| json.integer("an integer"))
    }

    fn boolean(&self, path: &str) -> ParseResult<bool> {
        Ok(self.get(path)?.is_some_and(|mut json| json.token("true")))
    }

    fn elements(&self, path: &str) -> ParseResult<Vec<Self>> {
        let Some(mut json) = self.get(path)? else { return Ok(Vec::new()) };
        let mut elements = Vec::new();
        json.expect_byte(b'[', "an array")?;
        loop {
            json.skip_space();
            match json.peek() {
                Some(b']') => return Ok(elements),
                Some(b',') => json.at += 1,
                _ => {
                    elements.push(Self { json: json.clone() });
                    json.skip()?;
                }
            }
        }
    }

    /// Returns whether the client received an error or no response.
    fn is_unknown(&self) -> ParseResult<bool> {
        let has_error = |path| self.text(path).map(|error| !error.is_empty());
        Ok(self.get("Output")?.is_none() || has_error("Output.Error")? || has_error("Output.ClientError")?)
    }

    /// Returns the value of a key-value pair. etcd records large values as a hash.
    fn value(&self) -> ParseResult<Value> {
        let hash = self.number("Value.Hash")?;
        Ok(if hash == 0 {
            Value::Text(self.text("Value.Value")?.into())
        } else {
            Value::Literal(format!("{{\"Hash\":{hash}}}").into())
        })
    }

    fn step(&self) -> ParseResult<Step<'a>> {
        Ok(match &*self.text("Type")? {
            "range-operation" => {
                Step::Read(Self { json: self.get("Range")?.unwrap_or_else(|| self.json.clone()) })
            }
            "put-operation" => {
                let put = Self { json: self.get("Put")?.unwrap_or_else(|| self.json.clone()) };
                Step::Write {
                    key: put.text("Key")?,
                    value: put.value()?,
                    has_lease: put.number("LeaseID")? != 0,
                }
            }
            "delete-operation" => {
                Step::Write { key: self.text("Delete.Key")?, value: Value::Null, has_lease: false }
            }
            _ => {
                let at = self.get("Type")?.map_or(self.json.at, |json| json.at);
                return Err(RawError::expected(
                    at,
                    "`range-operation`, `put-operation` or `delete-operation`",
                ));
            }
        })
    }
}
