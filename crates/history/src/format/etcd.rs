//! The operations that etcd's robustness tests record (`client-*/operations.json`).
//!
//! They are Porcupine's operations with etcd's requests in them, each key a register of its own:
//!
//! | request | becomes |
//! |---|---|
//! | `range` | a read of each key in it; `null` where the key isn't there |
//! | `txn` with puts and deletes | a write to each key; a delete writes `null` |
//! | the same behind a read of the key, or if it has a revision | a compare-and-set from the value that it had |
//! | its condition fails | what the other branch read, else the answer *no* |
//! | `leaseGrant`, `defragment`, `compact` | nothing: no key changes |
//!
//! A response with an error leaves a write unknown, and a read tells nothing. If the whole is linearizable, so is what happened to
//! each key. What happened to several keys at one moment is therefore judged on each of them alone, with a note. Left out, with a
//! note as well, are reads of an old revision and keys that have a lease.
//!
//! Revisions tell which value a condition asks for, and what a read without values saw. That they never go back is checked for
//! the store as a whole.

use std::borrow::Cow;
use std::collections::BTreeMap;

use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

use super::Note;
use super::error::{Fault, Read};
use super::json::Json;
use super::json_fields::find;
use super::json_lines::JsonFile;
use super::json_objects::{Layout, for_each};
use super::pairing::Paired;
use crate::{History, Record, Servers, Timestamp};

/// Of more keys than this, a read of many is only held against those that it shows.
const MOST_KEYS: usize = 256;

/// True if this object, the first of a file, is an operation on etcd.
pub(super) fn is_etcd(json: Json<'_>) -> bool {
    const REQUESTS: [&str; 6] = ["range", "txn", "leaseGrant", "leaseRevoke", "defragment", "compact"];
    let object = Object { json };
    object.text("Input.Type").is_ok_and(|name| REQUESTS.contains(&&*name))
        && object.at("Output").is_ok_and(|at| at.is_some())
}

/// Reads a whole file, whose text [`Layout::of`] gave.
pub(super) fn parse(text: &str, layout: Layout) -> Read<JsonFile> {
    let mut reader = Reader::default();
    let was_cut = for_each(text, layout, |json| {
        let object = Object { json: json.clone() };
        json.skip()?;
        reader.operation(&object)
    })?;
    reader.finish(text, was_cut)
}

/// What was found of a key.
#[derive(Clone, Debug)]
enum Found {
    /// This value; `null` if the key isn't there.
    Value(Value),
    /// The value that it had at this revision; 0 if it isn't there.
    Revision(i64),
    /// Another one than at this revision.
    NotRevision(i64),
}

/// What an operation did to one key.
#[derive(Debug, Default)]
struct Deed {
    found: Option<Found>,
    /// What it left; `null` for a delete.
    left: Option<Value>,
    /// What it would have left if its condition had held.
    meant: Option<Value>,
}

/// An operation, and what it did to each key.
#[derive(Debug)]
struct Request {
    client: String,
    call: i64,
    end: i64,
    /// True if the client saw an error.
    is_unknown: bool,
    deeds: SortedMap<Key, Deed>,
    /// The first key of a range that was read whole, and the one behind it.
    range: Option<[String; 2]>,
}

#[derive(Default)]
struct Reader {
    history: History,
    told: Vec<Request>,
    /// The value that each key had at a revision, as far as anybody saw it.
    values: BTreeMap<(Key, i64), Value>,
    /// Keys that have a lease, and may be gone at any time.
    leased: SortedSet<Key>,
    /// Reads of the past.
    old_reads: usize,
    /// When each operation was called and returned, and the store's revision then.
    revisions: Vec<[i64; 3]>,
}

impl Reader {
    fn operation(&mut self, object: &Object<'_>) -> Read<()> {
        match &*object.text("Input.Type")? {
            "range" => self.range(object),
            "txn" => self.transaction(object),
            "leaseGrant" | "leaseRevoke" | "defragment" | "compact" => Ok(()),
            _ => Err(Fault::expected(
                object.at("Input.Type")?.map_or(object.json.at, |json| json.at),
                "a supported etcd request type",
            )
            .note(
                "supported types are `range`, `txn`, `leaseGrant`, `leaseRevoke`, `defragment` and `compact`",
            )),
        }
    }

    fn key(&mut self, name: &str) -> Key {
        Key(self.history.keys.number(name))
    }

    fn range(&mut self, object: &Object<'_>) -> Read<()> {
        if object.number("Input.Range.Revision")? != 0 {
            self.old_reads += 1;
            return Ok(());
        }
        let mut deeds = SortedMap::new();
        let range = Object { json: object.at("Input.Range")?.unwrap_or_else(|| object.json.clone()) };
        let is_whole = self.read(&range, &object.elements("Output.Range.KVs")?, &mut deeds)?;
        let [start, end] = [range.text("Start")?, range.text("End")?];
        let range = (is_whole && !end.is_empty()).then(|| [start.into_owned(), end.into_owned()]);
        self.tell(object, deeds, range)
    }

    /// Takes what a range showed. Returns whether it showed all that is in it.
    fn read(
        &mut self,
        range: &Object<'_>,
        shown: &[Object<'_>],
        deeds: &mut SortedMap<Key, Deed>,
    ) -> Read<bool> {
        let has_values = !range.truth("KeysOnly")?;
        if range.text("End")?.is_empty() {
            let key = self.key(&range.text("Start")?);
            deeds.entry(key).or_default().see(Found::Value(Value::Null));
        }
        for pair in shown {
            let key = self.key(&pair.text("Key")?);
            let revision = pair.number("ModRevision")?;
            let found = if has_values {
                let value = pair.value()?;
                self.values.insert((key, revision), value.clone());
                Found::Value(value)
            } else {
                Found::Revision(revision)
            };
            deeds.entry(key).or_default().see(found);
        }
        let limit = range.number("Limit")?;
        Ok(limit == 0 || usize::try_from(limit).is_ok_and(|limit| shown.len() < limit))
    }

    fn transaction(&mut self, object: &Object<'_>) -> Read<()> {
        let is_unknown = object.is_unknown()?;
        let is_refused = object.truth("Output.Txn.Failure")?;
        let conditions = object.elements("Input.Txn.Conditions")?;
        let branches = ["Input.Txn.OperationsOnSuccess", "Input.Txn.OperationsOnFailure"];
        let mut deeds: SortedMap<Key, Deed> = SortedMap::new();
        for condition in &conditions {
            let key = self.key(&condition.text("Key")?);
            let revision = condition.number("ExpectedRevision")?;
            // Versions are not followed, and of several conditions it is not known which one failed.
            if condition.number("ExpectedVersion")? != 0 || is_refused && conditions.len() > 1 {
                continue;
            }
            let found = if is_refused { Found::NotRevision(revision) } else { Found::Revision(revision) };
            deeds.entry(key).or_default().see(found);
        }
        let revision = object.number("Output.Revision")?;
        let results = object.elements("Output.Txn.Results")?;
        for (branch, is_taken) in branches.into_iter().zip([!is_refused, is_refused]) {
            for (index, step) in object.elements(branch)?.iter().enumerate() {
                match step.step()? {
                    Step::Read(range) if is_taken && !is_unknown => {
                        let shown =
                            results.get(index).map_or(Ok(Vec::new()), |result| result.elements("KVs"))?;
                        self.read(&range, &shown, &mut deeds)?;
                    }
                    Step::Read(_) => {}
                    Step::Write { key, value, has_lease } => {
                        let key = self.key(&key);
                        if has_lease {
                            self.leased.insert(key);
                        }
                        // What may have happened, or not, is told without the condition that decides.
                        if is_taken || is_unknown {
                            if !is_unknown {
                                self.values.insert((key, revision), value.clone());
                            }
                            deeds.entry(key).or_default().left = Some(value);
                        } else if let Some(deed) = deeds.get_mut(&key) {
                            deed.meant = Some(value);
                        }
                    }
                }
            }
        }
        self.tell(object, deeds, None)
    }

    fn tell(
        &mut self,
        object: &Object<'_>,
        deeds: SortedMap<Key, Deed>,
        range: Option<[String; 2]>,
    ) -> Read<()> {
        let (call, end) = (object.number("Call")?, object.number("Return")?);
        if call > end {
            return Err(Fault::expected(object.json.at, "an operation that returns after its call"));
        }
        let is_unknown = object.is_unknown()?;
        if !is_unknown {
            self.revisions.push([call, end, object.number("Output.Revision")?]);
        }
        let client = object.number("ClientId")?.to_string();
        self.told.push(Request { client, call, end, is_unknown, deeds, range });
        Ok(())
    }

    fn finish(mut self, text: &str, was_cut: bool) -> Read<JsonFile> {
        let written = SortedMap::grouped(self.told.iter().flat_map(|told| {
            told.deeds.iter().filter_map(|(&key, deed)| Some(((key, deed.left.clone()?), ())))
        }));
        // The key may have had this value again, at another revision.
        let is_written_once = |key: Key, value: &Value| {
            written.get(&(key, value.clone())).is_none_or(|times| times.len() < 2) && *value != Value::Null
        };
        let names: Vec<String> = self.history.keys.iter().map(str::to_owned).collect();
        let mut on_several = 0;
        for mut told in std::mem::take(&mut self.told) {
            if let Some([start, end]) = told.range.filter(|_| names.len() <= MOST_KEYS && !told.is_unknown) {
                for (key, name) in (0..).map(Key).zip(&names) {
                    // A range that ends with a zero byte has no end.
                    if *name >= start && (*name < end || end == "\0") {
                        let deed = told.deeds.entry(key).or_default();
                        deed.found.get_or_insert(Found::Value(Value::Null));
                    }
                }
            }
            told.deeds.retain(|key, _| !self.leased.contains(key));
            let is_alone = told.deeds.len() == 1;
            on_several += usize::from(told.deeds.len() > 1);
            for (&key, deed) in &told.deeds {
                let at = |revision: i64| match revision {
                    0 => Some(Value::Null),
                    revision => self.values.get(&(key, revision)).cloned(),
                };
                let found = match &deed.found {
                    Some(Found::Value(value)) => Some(value.clone()),
                    Some(Found::Revision(revision)) => at(*revision),
                    Some(Found::NotRevision(_)) | None => None,
                };
                let refused = match &deed.found {
                    Some(Found::NotRevision(revision)) => {
                        at(*revision).filter(|value| *revision == 0 || is_written_once(key, value))
                    }
                    _ => None,
                };
                let (operation, reply) = match (found, &deed.left, refused) {
                    (Some(expected), Some(new), _) => {
                        (Operation::CompareAndSet { expected, new: new.clone() }, Reply::Answer(true))
                    }
                    (Some(found), None, _) => (Operation::Read, Reply::Value(found)),
                    (None, Some(value), _) => (Operation::Write(value.clone()), Reply::Done),
                    (None, None, Some(expected)) => {
                        let new = deed.meant.clone().unwrap_or_else(|| expected.clone());
                        (Operation::CompareAndSet { expected, new }, Reply::Answer(false))
                    }
                    (None, None, None) => continue,
                };
                let outcome = match (told.is_unknown, &operation) {
                    (false, _) => Outcome::Ok(reply),
                    (true, Operation::Read) => Outcome::Failed,
                    (true, _) => Outcome::Unknown,
                };
                let client = if is_alone {
                    told.client.clone()
                } else {
                    format!("{} on {}", told.client, names[key.index()])
                };
                let client = ClientId(self.history.clients.number(&client));
                let (call, end) = (Timestamp(told.call), Some(Timestamp(told.end)));
                self.history.records.push(Record { client, key, operation, call, end, outcome });
            }
        }
        if self.history.records.is_empty() {
            return Err(Fault::expected(text.len(), "at least one operation on a key"));
        }
        if let Err(wrong) = self.history.validate() {
            return Err(
                Fault::expected(0, "at most one pending operation per client").found(wrong.to_string())
            );
        }
        let mut notes = Vec::new();
        notes.extend((on_several > 0).then_some(Note::KeyByKey(on_several)));
        let left_out =
            [(self.old_reads, "reads of an old revision"), (self.leased.len(), "keys with a lease")];
        let left_out = left_out.into_iter().filter(|(count, _)| *count > 0);
        notes.extend(left_out.map(|(count, what)| Note::LeftOut { count, what }));
        notes.extend(revision_back(self.revisions));
        let paired = Paired { history: self.history, faults: Vec::new(), notes, initial_hint: None };
        Ok(JsonFile { paired, servers: Servers::default(), was_cut })
    }
}

/// The first revision that is lower than one which was answered before the operation was called.
fn revision_back(mut operations: Vec<[i64; 3]>) -> Option<Note> {
    operations.retain(|[_, _, revision]| *revision > 0);
    let mut by_return = operations.clone();
    anachron_sorted::by_key(&mut by_return, |[_, end, _]| *end);
    anachron_sorted::by_key(&mut operations, |[call, ..]| *call);
    let mut returned = by_return.into_iter().peekable();
    let mut highest = 0;
    for [call, _, revision] in operations {
        while let Some([_, _, before]) = returned.next_if(|[_, end, _]| *end < call) {
            highest = highest.max(before);
        }
        if revision < highest {
            return Some(Note::RevisionBack { from: highest, to: revision });
        }
    }
    None
}

impl Deed {
    /// Takes notice of what was found, unless the operation itself wrote it.
    fn see(&mut self, found: Found) {
        if self.left.is_none() {
            self.found = Some(found);
        }
    }
}

/// One step of a transaction.
enum Step<'a> {
    /// Of this range.
    Read(Object<'a>),
    Write {
        key: Cow<'a, str>,
        value: Value,
        has_lease: bool,
    },
}

/// An object as Go writes it: a field that is missing has the value that its type starts with.
#[derive(Clone)]
struct Object<'a> {
    json: Json<'a>,
}

impl<'a> Object<'a> {
    fn at(&self, path: &str) -> Read<Option<Json<'a>>> {
        let place = find(self.json.clone(), path)?;
        Ok(place.map(|place| self.json.moved_to(place)).filter(|json| !json.clone().word("null")))
    }

    fn text(&self, path: &str) -> Read<Cow<'a, str>> {
        self.at(path)?.map_or(Ok(Cow::Borrowed("")), |mut json| json.string("a string"))
    }

    fn number(&self, path: &str) -> Read<i64> {
        self.at(path)?.map_or(Ok(0), |mut json| json.integer("an integer"))
    }

    fn truth(&self, path: &str) -> Read<bool> {
        Ok(self.at(path)?.is_some_and(|mut json| json.word("true")))
    }

    fn elements(&self, path: &str) -> Read<Vec<Self>> {
        let Some(mut json) = self.at(path)? else { return Ok(Vec::new()) };
        let mut elements = Vec::new();
        json.eat(b'[', "an array")?;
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

    /// True if the client got no response, or an error.
    fn is_unknown(&self) -> Read<bool> {
        let has_error = |path| self.text(path).map(|error| !error.is_empty());
        Ok(self.at("Output")?.is_none() || has_error("Output.Error")? || has_error("Output.ClientError")?)
    }

    /// The value of a key: long ones are recorded as a hash.
    fn value(&self) -> Read<Value> {
        let hash = self.number("Value.Hash")?;
        Ok(if hash == 0 {
            Value::Text(self.text("Value.Value")?.into())
        } else {
            Value::Literal(format!("{{\"Hash\":{hash}}}").into())
        })
    }

    fn step(&self) -> Read<Step<'a>> {
        Ok(match &*self.text("Type")? {
            "range-operation" => {
                Step::Read(Self { json: self.at("Range")?.unwrap_or_else(|| self.json.clone()) })
            }
            "put-operation" => {
                let put = Self { json: self.at("Put")?.unwrap_or_else(|| self.json.clone()) };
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
                let at = self.at("Type")?.map_or(self.json.at, |json| json.at);
                return Err(Fault::expected(at, "`range-operation`, `put-operation` or `delete-operation`"));
            }
        })
    }
}
