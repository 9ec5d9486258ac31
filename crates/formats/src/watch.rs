//! Watches and change feeds, and key-value histories that have them. See `docs/models.md`.
//!
//! ```json
//! {"client":0,"key":"x","f":"write","arg":1,"revision":7,"call":0,"return":10}
//! {"client":1,"f":"watch","arg":{"from":7},"ret":[{"key":"x","value":1,"revision":7}],"call":5,"return":20}
//! ```
//!
//! # Changes and revisions
//!
//! Each write and successful `cas` is one change, even if the value stays the same. Deleting an absent key is not a change, so a
//! feed that reports it must record the delete as a write of `null`. A `delete` may return whether the key existed. Keys start
//! absent, or with the number or string in `--initial`. Any other operation or field is an error, except for metadata and ignored
//! fields.
//!
//! A revision is a positive integer that increases with every change, such as an offset or a log sequence number. It may skip
//! numbers. If every watch has a `key`, the keys are checked separately, and each may have its own sequence of revisions.
//!
//! - Either all events have a revision or none does. Without revisions, events are matched to writes by key and value, and
//!   `{"from":0}` means from the first change.
//! - A write, delete or `cas` may report its revision in a `revision` field. If it changed nothing, that must be the store's
//!   current revision. A write or delete may instead return `{"revision":N}`.
//! - `rev`, `mod_revision`, `offset` and `lsn` are synonyms of `revision`. For other names and layouts, use a mapping.

use std::collections::BTreeMap;

use anachron_history::History;
use anachron_history::stores::watch::{Access, Batch, Change, Watch, WatchHistory};
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Data, Node};
use anachron_vocabulary::{ClientId, OperationId, Outcome, Value};

use super::Naming;
use super::raw::object::Object;
use super::raw::{InvalidRaw, RawModel, RawOperation, raw_operation, to_json};
use super::verb::Verb;

/// Decodes the raw operations of a history.
///
/// # Errors
/// Fails if an operation did not come from the reader.
pub fn decode(history: &History) -> Result<WatchHistory, InvalidRaw> {
    decode_with(history, None)
        .map_err(|(id, _)| InvalidRaw { id, message: "invalid in a history with watches".to_owned() })
}

/// Returns the name under which the decoder knows an operation, given any of its aliases.
pub(super) fn standard_name(name: &str) -> &str {
    match (!name.starts_with("watch")).then(|| Verb::from_alias(name)).flatten() {
        Some(Verb::Read) => "read",
        Some(Verb::Write) => "write",
        Some(Verb::Delete) => "delete",
        Some(Verb::CompareAndSet) => "cas",
        _ => name,
    }
}

/// Rejects any operation or field that the check would not account for.
pub(super) fn validate(history: &History, names: &Naming) -> Result<(), (OperationId, RawError)> {
    decode_with(history, Some(names)).map(drop)
}

fn decode_with(history: &History, names: Option<&Naming>) -> Result<WatchHistory, (OperationId, RawError)> {
    let mut ids: Vec<OperationId> = history.iter().map(|(id, _)| id).collect();
    anachron_sorted::by_cached_key(&mut ids, |&id| history.record(id).call);
    let mut decoder =
        Decoder { history, decoded: WatchHistory::default(), open: BTreeMap::new(), has_revisions: None };
    for id in ids {
        let raw = raw_operation(history, id, RawModel::Watch)
            .map_err(|_| (id, RawError::expected(0, "a raw operation")))?;
        let fields = raw.named_fields().map(|(name, value)| Node::view(value).named(name)).collect();
        let parts = vec![
            Node::view(&raw.arg).named("arg"),
            Node::view(&raw.ret).named("ret"),
            Node::new(0, Data::Map(fields)).named("fields"),
        ];
        let result = Object::read(Node::new(0, Data::Map(parts)), names, |object| match &*raw.f {
            "watch" | "watch-next" => decoder.add_batch(id, raw, object),
            _ => decoder.add_access(id, raw, object),
        });
        result.map_err(|error| (id, error))?;
    }
    let is_resumed = |watch: &&Watch| watch.from.is_some_and(|from| from > 1) && !watch.batches.is_empty();
    match decoder.decoded.watches.iter().find(is_resumed) {
        Some(watch) if decoder.has_revisions == Some(false) => {
            let error = RawError::expected(0, "events with a `revision`, because this watch starts at one");
            Err((watch.batches[0].id, error.found("events without")))
        }
        _ => Ok(decoder.decoded),
    }
}

struct Decoder<'h> {
    history: &'h History,
    decoded: WatchHistory,
    /// The index of the latest watch with each ID, and of each client's latest watch.
    open: BTreeMap<Stream, usize>,
    /// Whether events have revisions, once one has been read.
    has_revisions: Option<bool>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Stream {
    Named(Value),
    LatestOf(ClientId),
}

fn revision(object: &mut Object<'_>, name: &str) -> ParseResult<Option<i64>> {
    match object.optional_integer(name)? {
        Some(number) if !(0..i64::MAX).contains(&number) => {
            Err(object.expected(&format!("a non-negative `{name}`")).found(number.to_string()))
        }
        number => Ok(number),
    }
}

/// Decodes the revision of a change, under any of its names.
fn position(object: &mut Object<'_>) -> ParseResult<Option<i64>> {
    let names = ["revision", "rev", "mod_revision", "offset", "lsn"];
    let position = names.into_iter().find_map(|name| revision(object, name).transpose());
    object.lacks_revision = position.is_none();
    position.transpose()
}

fn skip_remarks(fields: &mut Object<'_>, is_ok: bool) {
    fields.skip_metadata();
    if !is_ok {
        fields.take("error");
        fields.take("exception");
    }
}

impl Decoder<'_> {
    fn add_access(
        &mut self,
        id: OperationId,
        raw: &RawOperation,
        object: &mut Object<'_>,
    ) -> ParseResult<()> {
        let outcome = &self.history.record(id).outcome;
        let (is_ok, is_read) = (matches!(outcome, Outcome::Ok(_)), &*raw.f == "read");
        let (mut arg, mut ret, mut access) = (object.value("arg")?, raw.ret.clone(), Access::default());
        if !is_read && ret != arg && matches!(&ret, Value::Literal(text) if text.starts_with('{')) {
            access.revision = object.object("ret", position)?.flatten();
            ret = Value::Null;
        }
        object.take("ret");
        object.object("fields", |fields| {
            let value = if is_read { &mut ret } else { &mut arg };
            if *value == Value::Null {
                *value = fields.value("value")?;
            } else if raw.named_fields().any(|(name, other)| name == "value" && other == value) {
                fields.take("value");
            }
            if !is_read && access.revision.is_none() {
                access.revision = position(fields)?;
            }
            skip_remarks(fields, is_ok);
            Ok(())
        })?;
        let answer = match &*to_json(&ret) {
            "true" | "1" => Some(true),
            "false" | "0" => Some(false),
            _ => None,
        };
        let is_plain = !is_ok || ret == arg || matches!(&*to_json(&ret), "null" | "\"ok\"" | "\"OK\"");
        let invalid =
            |expected| Err(object.expected(expected).found(quoted(&format!("{}({arg}) → {ret}", raw.f))));
        match (&*raw.f, &arg) {
            ("read", Value::Null) => access.observed = Some((ret.clone(), true)),
            ("write", _) if is_plain || to_json(&ret) == "true" => {
                access.written = Some(arg.clone());
            }
            ("delete", Value::Null) if is_plain || answer.is_some() => {
                access.observed = answer.filter(|_| is_ok).map(|existed| (Value::Null, !existed));
                (access.written, access.is_delete) = (Some(Value::Null), true);
            }
            ("cas", Value::List(pair)) if pair.len() == 2 && (!is_ok || ret == arg || answer.is_some()) => {
                let is_swapped = !is_ok || answer != Some(false);
                access.observed = Some((pair[0].clone(), is_swapped));
                access.written = is_swapped.then(|| pair[1].clone());
            }
            ("read" | "write" | "delete" | "cas", _) => {
                return invalid("an argument and a result that the `watch` model checks");
            }
            _ => {
                return invalid(
                    "`read`, `write`, `delete`, `cas`, `watch` or `watch-next` in a history with watches",
                );
            }
        }
        if is_ok || *outcome == Outcome::Unknown && !is_read {
            access.revision = access.revision.filter(|_| is_ok);
            self.decoded.accesses.push((id, access));
        }
        Ok(())
    }

    /// Opens a watch or finds the one to continue, and returns its index.
    fn resolve_watch(&mut self, id: OperationId, opens: bool, object: &mut Object<'_>) -> ParseResult<usize> {
        let record = self.history.record(id);
        let key = self.history.key_name(record.key);
        let mut watch =
            Watch { key: key.to_owned(), is_prefix: key.is_empty(), from: None, batches: Vec::new() };
        let name = object.object("arg", |options| {
            if opens {
                if watch.is_prefix {
                    watch.key = options.text("prefix")?;
                }
                watch.from = match revision(options, "after")? {
                    Some(after) => Some(after + 1),
                    None => revision(options, "from")?,
                };
            }
            options.value("id")
        })?;
        let name = name.filter(|name| *name != Value::Null).map(Stream::Named);
        let (latest, watches) = (Stream::LatestOf(record.client), &mut self.decoded.watches);
        if opens {
            self.open.extend(name.into_iter().chain([latest]).map(|stream| (stream, watches.len())));
            watches.push(watch);
            return Ok(watches.len() - 1);
        }
        let index = self
            .open
            .get(&name.unwrap_or(latest))
            .filter(|&&index| key.is_empty() || watches[index].key == key);
        index.copied().ok_or_else(|| {
            object
                .expected("a `watch` to continue")
                .found("none")
                .note("`watch-next` continues the watch with its `id`, or else its client's latest watch")
        })
    }

    fn add_batch(&mut self, id: OperationId, raw: &RawOperation, object: &mut Object<'_>) -> ParseResult<()> {
        let is_ok = matches!(self.history.record(id).outcome, Outcome::Ok(_));
        let index = self.resolve_watch(id, &*raw.f == "watch", object)?;
        object.object("fields", |fields| {
            skip_remarks(fields, is_ok);
            Ok(())
        })?;
        if !is_ok {
            object.take("ret");
            return match &raw.ret {
                Value::List(events) if !events.is_empty() => Err(object
                    .expected("a successful outcome for a watch that delivered events")
                    .found("another outcome")
                    .note("record the events that arrived as a successful operation")),
                _ => Ok(()),
            };
        }
        let watch = &mut self.decoded.watches[index];
        let mut batch = Batch { id, changes: Vec::new(), progress: None };
        object.list("ret", |event| {
            if batch.progress.is_some() {
                watch
                    .batches
                    .push(std::mem::replace(&mut batch, Batch { id, changes: Vec::new(), progress: None }));
            }
            batch.progress = revision(event, "progress")?;
            let mut has_revision = true;
            if batch.progress.is_none() {
                let key =
                    event.take("key").map(|node| node.identifier("a key").map(String::from)).transpose()?;
                let key = key.unwrap_or_else(|| watch.key.clone());
                let change = Change { key, value: event.value("value")?, revision: position(event)? };
                match (&*event.text("type")?.to_ascii_lowercase(), change.value == Value::Null) {
                    ("", _) | ("put" | "write", false) | ("delete", true) => {}
                    _ => {
                        return Err(
                            event.expected("an event of type `put` with a value, or `delete` without one")
                        );
                    }
                }
                has_revision = change.revision.is_some();
                batch.changes.push(change);
            }
            event.skip_metadata();
            if *self.has_revisions.get_or_insert(has_revision) == has_revision {
                Ok(())
            } else {
                Err(event.expected("a `revision` in every event or in none").found("a mixture"))
            }
        })?;
        watch.batches.push(batch);
        Ok(())
    }
}
