//! Reads the native format: JSON Lines with one operation per line. See `docs/reference/history-formats.md`.
//!
//! ```json
//! {"client":0,"key":"x","f":"write","arg":1,"ret":null,"call":120,"return":180}
//! ```
//!
//! | Field | Value |
//! |---|---|
//! | `client` | An integer or string; `7` and `"7"` are the same client. If no line has one, each operation gets a separate client. |
//! | `key` | An integer or string. If missing or `null`, the key is the empty string. |
//! | `f` | registers: `read` (`get`), `write` (`put`), `cas`, `append`, `delete`, `multi-read`, `multi-write`; transactions: `txn`; locks: `acquire`, `release`, with an owner `acquire-as`, `release-as`; semaphores: `acquire-permits`, `release-permits`; leadership: `claim`, `resign`; collections: `enqueue`, `dequeue`, `drain`, `push`, `pop`, `add`, `remove`, `contains`, `insert`, `extract-min`; counters: `increment`, `decrement`. See [`verb`](super::verb) for the other operations and for aliases. |
//! | `arg` | The value to write or add; `[expected,new]` for `cas`; `["x","y"]` for `multi-read`; `{"x":1}` for `multi-write`; the candidate for `claim` and `resign`; steps such as `[["r","x",null],["w","y",1],["append","z",2]]` for `txn`; the owner for `acquire-as` and `release-as`; the amount or number of permits (1 if missing or `null`); an optional owner for `acquire`; an optional fencing token (an integer) or owner for `release`. Otherwise ignored. |
//! | `ret` | The value read or removed (`null` if empty); the values of `multi-read`, in the order of `arg`; one value per step of `txn` (`null` for writes); the list of elements for `drain`; a boolean for `cas`, `contains`, `claim` and `resign`, and optionally for `add` and `remove`; optionally the count for `increment` and the fencing token for `acquire`. See [`results`](super::results) and [`disambiguate`](super::disambiguate) for other lock results. See [`updates`](super::updates) for the results of writes. |
//! | `call`, `return` | 64-bit integers or decimals in the same unit, or RFC 3339 dates. `"return":null` means that the outcome is unknown. |
//! | `outcome` | `ok`, `fail` (certainly did not take effect) or `unknown`. If missing, it is inferred from `return`. |
//! | `time_unit` | `ns` on the first line causes times to be displayed with units, such as `22.1 ms`. |
//!
//! A call and its return may be on separate lines, so that a streaming reader knows which operations are
//! pending:
//!
//! ```json
//! {"event":"call","client":0,"key":"x","f":"write","arg":1,"call":120}
//! {"event":"return","client":0,"ret":null,"return":180}
//! ```
//!
//! A return completes its client's pending operation. Operations that are still pending at the end have an
//! unknown outcome. A line with both `call` and `return` is a complete operation, even if its `event` is
//! `call` or `return`.
//!
//! If no operation has `call` or `return`, the history has no clock: see [`clockless`].
//!
//! Blank lines and metadata are ignored. Duplicate fields are errors. A missing `return` is also an
//! error, unless the line states that the operation did not succeed. If it were accepted, a misspelled
//! `return` would make the outcome unknown and could turn a violation into a pass.
//!
//! The reader makes one pass and builds no JSON tree. It records the offsets of a line's fields before
//! parsing them, because `f` determines the meaning of `arg` and may come last.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply, Value};

use super::dialect::{Dialect, Timing};
use super::disambiguate::{disambiguate_results, has_ambiguous_result};
use super::error::{ParseResult, RawError, count_newlines, quoted};
use super::json::Json;
use super::json_objects::{Layout, for_each};
use super::json_operation::{Invocation, Line, parse_line, parse_name};
use super::nemesis::FaultEvent;
use super::pairing::PairedHistory;
use super::rewrite::Rewriter;
use super::updates::{Updates, empty_strings_to_null};
use super::verb::Verb;
use super::{Note, ReadOptions, clockless};
use crate::record::{ClientOrder, OrderCheck};
use crate::{History, Malformed, Names, Record, Servers, TimeUnit, Timestamp};

/// The approximate length in bytes of the shortest line that holds a timestamped operation. It keeps the
/// preallocated memory proportional to the file size.
const MIN_LINE_LENGTH: usize = 45;

/// The contents of a JSON file.
pub(super) struct JsonFile {
    pub(super) paired: PairedHistory,
    pub(super) servers: Servers,
    /// Whether the last object was truncated and ignored.
    pub(super) truncated: bool,
}

/// Reads an entire file. `text` and `layout` come from [`Layout::detect`].
pub(super) fn parse(text: &str, layout: Layout, options: &ReadOptions) -> ParseResult<JsonFile> {
    let lines = count_newlines(text) + 1;
    let mut reader = Reader {
        text,
        history: History {
            records: Vec::with_capacity(lines.min(text.len() / MIN_LINE_LENGTH + 1)),
            time_unit: TimeUnit::Unstated,
            ..History::default()
        },
        dialect: Dialect::new(options),
        order: ClientOrder::default(),
        needs_validation: false,
        line_starts: Vec::new(),
        pending: BTreeMap::new(),
        first_annotation: None,
        has_ambiguous_results: false,
        rewriter: Rewriter::default(),
        updates: Updates::default(),
        faults: Vec::new(),
        servers: Servers::default(),
        omitted_answers: Vec::new(),
    };
    reader.dialect.timing = Timing::Undetermined;
    reader.dialect.takes_details = true;
    let truncated = for_each(text, layout, |json| reader.read_object(json))?;
    if reader.history.records.is_empty() {
        let no_operation = || RawError::expected(text.len(), "at least one operation");
        return Err(reader.first_annotation.unwrap_or_else(no_operation));
    }
    reader.finish(truncated)
}

struct Reader<'a> {
    text: &'a str,
    history: History,
    dialect: Dialect,
    /// The incremental check that no client has overlapping operations. It identifies operations by their
    /// offsets in the text.
    order: ClientOrder,
    /// Whether the incremental order check was inconclusive, so that the entire history must be validated at
    /// the end.
    needs_validation: bool,
    /// The offset of each record's line.
    line_starts: Vec<usize>,
    /// The verb and record index of each client's pending call.
    pending: BTreeMap<ClientId, (Verb, usize)>,
    /// The error for the first line that is not an operation. It is reported if the file has no operations.
    first_annotation: Option<RawError>,
    /// Whether any result can be interpreted only together with other results.
    has_ambiguous_results: bool,
    rewriter: Rewriter,
    updates: Updates,
    faults: Vec<FaultEvent>,
    servers: Servers,
    /// The records that lack their boolean result, each with an error unless another field implies the result.
    omitted_answers: Vec<(usize, ParseResult<()>)>,
}

impl<'a> Reader<'a> {
    fn read_object(&mut self, json: &mut Json<'a>) -> ParseResult<()> {
        let (start, previous_format) = (json.at, self.dialect.time_format);
        (self.dialect.node, self.dialect.omitted_answer) = (None, None);
        let mut parsed = parse_line(self.text, json, &mut self.dialect);
        if self.dialect.time_format.scale() != previous_format.scale() {
            self.rescale_times(start)?;
            json.at = start;
            parsed = parse_line(self.text, json, &mut self.dialect);
        }
        match parsed? {
            Line::Complete { client, invocation, end, outcome, version } => {
                if let Some(version) = version {
                    self.rewriter.record_version(self.history.records.len(), version);
                }
                // If the file has no clients, each operation gets a separate one.
                let synthetic_client =
                    (self.dialect.has_clients == Some(false)).then(|| self.history.records.len() + 1);
                let client = synthetic_client.map_or(client, |number| number.to_string().into());
                let client = ClientId(self.history.clients.intern(&client));
                self.push(client, invocation, end.map(Timestamp), outcome, start)?;
                self.record_completion(self.history.records.len() - 1);
                Ok(())
            }
            Line::Call { client, invocation } => {
                let client = ClientId(self.history.clients.intern(&client));
                let (verb, id) = (invocation.verb, self.history.records.len());
                if let Some(&(_, earlier)) = self.pending.get(&client) {
                    let name = self.history.client_name(client);
                    return Err(overlap_error(invocation.call_offset, name, self.line_starts[earlier]));
                }
                self.push(client, invocation, None, Outcome::Unknown, start)?;
                self.pending.insert(client, (verb, id));
                Ok(())
            }
            Line::Return { client, completion } => {
                let client = ClientId(self.history.clients.intern(&client));
                let Some((verb, id)) = self.pending.remove(&client) else {
                    return Err(unmatched_return_error(completion.start, self.history.client_name(client)));
                };
                let record = &mut self.history.records[id];
                let (end, outcome) = completion.read(
                    self.text,
                    self.history.keys.name(record.key.0),
                    verb,
                    &record.operation,
                    record.call.0,
                    &mut self.dialect,
                )?;
                if self.dialect.time_format.scale() != previous_format.scale() {
                    // The return time is the first fractional timestamp. Read the line again in the new unit.
                    self.rescale_times(start)?;
                    self.pending.insert(client, (verb, id));
                    json.at = start;
                    return self.read_object(json);
                }
                record.end = end.map(Timestamp);
                record.outcome = outcome;
                self.updates.record(id, verb, start, &mut self.dialect.details);
                if let Some(version) = completion.version(self.text, verb) {
                    self.rewriter.record_version(id, version);
                }
                self.record_completion(id);
                // The incremental order check has not seen this return.
                self.needs_validation = true;
                Ok(())
            }
            Line::Fault(fault) => {
                self.faults.push(fault);
                Ok(())
            }
            Line::Annotation(error) => {
                self.dialect.annotation_count += 1;
                self.first_annotation.get_or_insert(error);
                Ok(())
            }
        }
    }

    /// Reads omitted boolean results as `false` if the file has a field for them that is never `false`, as Go's `omitempty` does.
    fn resolve_omitted_answers(&mut self) -> ParseResult<()> {
        let mut omitted = std::mem::take(&mut self.omitted_answers);
        if omitted.is_empty() {
            return Ok(());
        }
        let records = &mut self.history.records;
        let count = |answer| {
            records.iter().filter(|record| record.outcome == Outcome::Ok(Reply::Answer(answer))).count()
        };
        let omitted_false = omitted
            .iter()
            .filter(|(id, _)| records[*id].outcome == Outcome::Ok(Reply::Answer(false)))
            .count();
        let is_declared =
            self.dialect.naming().field("ret").is_some() || self.dialect.naming().is_partial("ret");
        if count(false) > omitted_false || count(true) == 0 || !self.dialect.has_answer_field && !is_declared
        {
            return omitted.drain(..).try_for_each(|(_, result)| result);
        }
        for (id, _) in omitted {
            if let Outcome::Ok(Reply::Answer(answer)) = &mut records[id].outcome {
                *answer = false;
            }
        }
        Ok(())
    }

    /// Records whether the current line omits the result of operation `id`, and the server that it names.
    fn record_completion(&mut self, id: usize) {
        if let Some(omitted) = self.dialect.omitted_answer.take() {
            self.omitted_answers.push((id, omitted));
        }
        let server = self.dialect.node.and_then(|offset| parse_name(self.text, offset, "a server").ok());
        if let Some(server) = server {
            self.servers.set(OperationId::from_index(id), &server);
        }
    }

    fn push(
        &mut self,
        client: ClientId,
        invocation: Invocation<'a>,
        end: Option<Timestamp>,
        outcome: Outcome,
        start: usize,
    ) -> ParseResult<()> {
        let key = Key(self.history.keys.intern(&invocation.key));
        self.has_ambiguous_results |= has_ambiguous_result(&invocation.operation);
        self.rewriter.record_call(self.history.records.len(), invocation.verb, &invocation.operation, start);
        self.updates.record(self.history.records.len(), invocation.verb, start, &mut self.dialect.details);
        let record = Record {
            client,
            key,
            operation: invocation.operation,
            call: Timestamp(invocation.call),
            end,
            outcome,
        };
        match self.order.push(&record, start) {
            OrderCheck::InOrder => {}
            OrderCheck::OutOfOrder => self.needs_validation = true,
            OrderCheck::Overlaps(_) if self.dialect.is_porcupine => self.needs_validation = true,
            OrderCheck::Overlaps(earlier) => {
                return Err(overlap_error(invocation.call_offset, self.history.client_name(client), earlier));
            }
        }
        self.history.records.push(record);
        self.line_starts.push(start);
        Ok(())
    }

    /// Converts all earlier timestamps to the finer unit required by the first fractional timestamp, which is
    /// on the line at `offset`.
    #[cold]
    fn rescale_times(&mut self, offset: usize) -> ParseResult<()> {
        let scale = self.dialect.time_format.scale();
        let rescale = |time: &mut Timestamp| {
            time.0 = time.0.checked_mul(scale)?;
            Some(())
        };
        for record in &mut self.history.records {
            let rescaled =
                rescale(&mut record.call).and_then(|()| record.end.as_mut().map_or(Some(()), rescale));
            rescaled.ok_or_else(|| {
                RawError::expected(offset, "timestamps in a single unit")
                    .found("fractional timestamps after much larger integer ones")
            })?;
        }
        self.faults.iter_mut().for_each(|fault| _ = rescale(&mut fault.at));
        self.order = ClientOrder::default();
        self.needs_validation = true;
        Ok(())
    }

    /// Converts a history without timestamps to transactions, or returns an error if that is not possible.
    fn convert_clockless(&mut self, notes: &mut Vec<Note>) -> ParseResult<()> {
        const MISSING: &str = "`call` and `return` timestamps";
        self.rewriter.require_no_rewrites(&self.line_starts, MISSING)?;
        let converted = clockless::make_transactional(&mut self.history, &self.line_starts, MISSING)?;
        if converted.is_some()
            && let Some(ignored) = notes.iter().find(|note| matches!(note, Note::NotRead(_)))
        {
            // Register tests almost always have timestamps, so the ignored fields probably contain them.
            return Err(RawError::expected(self.line_starts[0], MISSING).found("neither").note(format!(
                "{ignored}; if these are the timestamps, pass `--names call=FIELD,return=FIELD`"
            )));
        }
        notes.extend(converted);
        clockless::erase_times(&mut self.history);
        self.faults.clear();
        Ok(())
    }

    fn finish(mut self, truncated: bool) -> ParseResult<JsonFile> {
        self.resolve_omitted_answers()?;
        self.dialect.survey.require_metadata()?;
        if self.needs_validation {
            match self.history.validate() {
                Ok(()) => {}
                Err(Malformed::OverlapWithinClient(..)) if self.dialect.is_porcupine => {
                    reassign_clients(&mut self.history);
                }
                Err(Malformed::OverlapWithinClient(earlier, later)) => {
                    let line = |id: OperationId| self.line_starts[id.index()];
                    let client = self.history.client_name(self.history.record(later).client);
                    return Err(overlap_error(line(later), client, line(earlier)));
                }
                Err(Malformed::EndsBeforeCall(id) | Malformed::OkWithoutReturn(id)) => {
                    unreachable!("operation {} was checked when it was read", id.0)
                }
            }
        }
        if self.dialect.is_in_nanoseconds && self.dialect.time_format.scale() == 1 {
            self.history.time_unit = TimeUnit::Nanoseconds;
        }
        self.history.set_time_scale(self.dialect.time_format.scale());
        let mut notes = self.dialect.notes();
        notes.extend(std::mem::take(&mut self.updates).finish(&mut self.history)?);
        let is_clockless = self.dialect.timing == Timing::Clockless;
        if is_clockless {
            self.convert_clockless(&mut notes)?;
        } else {
            notes.extend(self.rewriter.finish(&mut self.history, self.dialect.naming(), "ret")?);
        }
        if is_clockless || clockless::has_only_zero_times(&self.history) {
            notes.push(Note::NoClock);
        }
        if self.has_ambiguous_results {
            notes.extend(disambiguate_results(&mut self.history, self.dialect.naming()));
        }
        anachron_sorted::by_key(&mut self.faults, |fault| fault.at);
        let initial_hint =
            (self.dialect.is_porcupine && is_key_value(&self.history)).then(|| Value::from(""));
        if self.dialect.is_porcupine && initial_hint.is_none() {
            empty_strings_to_null(&mut self.history);
        }
        let paired = PairedHistory { history: self.history, faults: self.faults, notes, initial_hint };
        Ok(JsonFile { paired, servers: self.servers, truncated })
    }
}

/// Returns whether the history looks like Porcupine's key-value data, in which every key is initially `""`.
/// Every operation must be a read, write or append on a named key, and every value written or read must be a
/// string.
pub(super) fn is_key_value(history: &History) -> bool {
    let is_text = |value: &Value| matches!(value, Value::Text(_));
    history.records.iter().all(|record| {
        !history.key_name(record.key).is_empty()
            && match (&record.operation, &record.outcome) {
                (Operation::Read, Outcome::Ok(Reply::Value(value)))
                | (Operation::Write(value) | Operation::Append(value), _) => is_text(value),
                (operation, outcome) if let Some(command) = Command::decode(operation) => {
                    is_text(&command.argument())
                        && matches!(command.base, Operation::Write(_) | Operation::Append(_))
                        && command.guard == Guard::Always
                        && command.returns != Returns::Existed
                        && *outcome != Outcome::Ok(Reply::Value(Value::Null))
                }
                (operation, _) => *operation == Operation::Read,
            }
    })
}

/// Reassigns clients so that concurrent operations have different ones. Porcupine ignores client IDs, so many
/// programs set them all to 0.
pub(super) fn reassign_clients(history: &mut History) {
    let mut by_call: Vec<usize> = (0..history.records.len()).collect();
    anachron_sorted::by_cached_key(&mut by_call, |&index| history.records[index].call);
    history.clients = Names::default();
    // The time at which each client becomes idle.
    let mut idle: BinaryHeap<Reverse<(Timestamp, u32)>> = BinaryHeap::new();
    for index in by_call {
        let record = &mut history.records[index];
        let client = match idle.peek() {
            Some(&Reverse((time, client))) if time <= record.call => {
                idle.pop();
                client
            }
            _ => history.clients.intern(&history.clients.len().to_string()),
        };
        record.client = ClientId(client);
        if let Some(returned) = record.returned() {
            idle.push(Reverse((returned, client)));
        }
    }
}

#[cold]
fn overlap_error(at: usize, client: &str, earlier: usize) -> RawError {
    let client = quoted(client);
    RawError::expected(at, format!("at most one pending operation for client {client}"))
        .found("a call before the previous operation returned")
        .note_line("concurrent operations need different clients; the pending operation is", earlier)
}

#[cold]
pub(super) fn unmatched_return_error(at: usize, client: &str) -> RawError {
    let client = quoted(client);
    RawError::expected(at, format!("a call by client {client} before this return"))
        .found("no pending operation")
}
