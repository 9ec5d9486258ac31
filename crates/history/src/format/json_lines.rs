//! Native histories: JSON Lines, one operation a line. `docs/reference/history-formats.md` has the format.
//!
//! ```json
//! {"client":0,"key":"x","f":"write","arg":1,"ret":null,"call":120,"return":180}
//! ```
//!
//! | field | what it may be |
//! |---|---|
//! | `client` | integer or string; `7` and `"7"` are the same client; missing in every line: each operation has its own |
//! | `key` | string or integer, likewise; missing or `null` is the one object whose name is empty |
//! | `f` | registers: `read` (`get`), `write` (`put`), `cas`, `append`, `delete`, `multi-read`, `multi-write`; transactions: `txn`; locks: `acquire`, `release`, with an owner `acquire-as`, `release-as`; semaphores: `acquire-permits`, `release-permits`; leadership: `claim`, `resign`; collections: `enqueue`, `dequeue`, `drain`, `push`, `pop`, `add`, `remove`, `contains`, `insert`, `extract-min`; counters: `increment`, `decrement` |
//! | `arg` | the value to write or add; `[expected,new]` for `cas`; `["x","y"]` for `multi-read`, `{"x":1}` for `multi-write`; the candidate of `claim` and `resign`; the steps of `txn`: `[["r","x",null],["w","y",1],["append","z",2]]`; the owner of `acquire-as` and `release-as`; the amount of `increment` and how many permits (1 if missing or `null`); the token of `release`, if there is one; else ignored |
//! | `ret` | the value read or taken (`null` when empty); the values of `multi-read`, in the order of `arg`; one value a step of `txn`, `null` for what was written; the list that `drain` took; `true` or `false` for `cas`, `contains`, `claim`, `resign`, and for `add`, `remove` if they tell; the count of `increment` and the token of `acquire` if they tell; what locks say besides is told in [`answers`](super::answers) and [`settle`](super::settle); a note tells of answers that nothing judges |
//! | `call`, `return` | integers of 64 bits in one unit; `"return":null`: nobody knows the outcome |
//! | `outcome` | `ok`, `fail` (certainly did not happen) or `unknown`; missing: `return` tells |
//! | `time_unit` | `ns` in the first line: times are told as `22.1 ms` and not as bare numbers |
//!
//! A call may be told when it happens, and the return in a line of its own, so that a reader of a growing stream
//! knows what is open:
//!
//! ```json
//! {"event":"call","client":0,"key":"x","f":"write","arg":1,"call":120}
//! {"event":"return","client":0,"ret":null,"return":180}
//! ```
//!
//! A return belongs to the operation that its client has open; what is open at the end is of unknown outcome. A line
//! with `call` and `return` is a whole operation, whatever else it calls itself.
//!
//! If no operation has `call` or `return`, the history has no clock: see [`clockless`].
//!
//! Blank lines and unknown fields are ignored; a field that comes twice is an error. So is a missing `return`: a
//! typo there would turn an operation into one of unknown outcome, and a violation into a pass.
//!
//! One pass, no allocation for a line but the text of its values: the fields' places are noted first and read when
//! all are known, since `f` decides what `arg` means and may come last.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply, Value};

use super::dialect::{Dialect, Timing};
use super::error::{Fault, Read, newlines, quoted};
use super::json::Json;
use super::json_objects::{Layout, for_each};
use super::json_operation::{Asked, Line, line, name};
use super::nemesis::FaultEvent;
use super::pairing::Paired;
use super::retold::Retold;
use super::settle::{hangs_on_others, settle};
use super::verb::Verb;
use super::{Note, ReadOptions, clockless};
use crate::record::{ClientOrder, Place};
use crate::{History, Malformed, Names, Record, Servers, TimeUnit, Timestamp};

/// No operation takes fewer bytes than this, so no file can make us reserve much more memory than it deserves.
const SHORTEST_LINE: usize = 45;

/// What a JSON file tells.
pub(super) struct JsonFile {
    pub(super) paired: Paired,
    pub(super) servers: Servers,
    /// True if the last operation was cut off and left out.
    pub(super) was_cut: bool,
}

/// Reads a whole file, whose text [`Layout::of`] gave.
pub(super) fn parse(text: &str, layout: Layout, options: &ReadOptions) -> Read<JsonFile> {
    let lines = newlines(text) + 1;
    let mut reader = Reader {
        text,
        history: History {
            records: Vec::with_capacity(lines.min(text.len() / SHORTEST_LINE + 1)),
            time_unit: TimeUnit::Unstated,
            ..History::default()
        },
        dialect: Dialect::new(options.names.clone()),
        order: ClientOrder::default(),
        out_of_order: false,
        places: Vec::new(),
        open: BTreeMap::new(),
        remark: None,
        hangs_on_others: false,
        retold: Retold::default(),
        faults: Vec::new(),
        servers: Servers::default(),
    };
    reader.dialect.timing = Timing::Undetermined;
    let was_cut = for_each(text, layout, |json| reader.record(json))?;
    if reader.history.records.is_empty() {
        let no_operation = || Fault::expected(text.len(), "at least one operation");
        return Err(reader.remark.unwrap_or_else(no_operation));
    }
    reader.finish(was_cut)
}

struct Reader<'a> {
    text: &'a str,
    history: History,
    dialect: Dialect,
    /// Marks are places in the text.
    order: ClientOrder,
    /// True once a client's operations did not come in the order of their calls.
    out_of_order: bool,
    /// Where each record's line starts.
    places: Vec<usize>,
    /// Of each client whose call was told apart: the verb and the number of the record.
    open: BTreeMap<ClientId, (Verb, usize)>,
    /// What is wrong with the first line that tells of no operation, if all are such lines.
    remark: Option<Fault>,
    /// Some answer can only be understood with the others.
    hangs_on_others: bool,
    retold: Retold,
    faults: Vec<FaultEvent>,
    servers: Servers,
}

impl<'a> Reader<'a> {
    fn record(&mut self, json: &mut Json<'a>) -> Read<()> {
        let (start, clock) = (json.at, self.dialect.clock);
        self.dialect.node = None;
        let mut told = line(self.text, json, &mut self.dialect);
        if self.dialect.clock.scale() != clock.scale() {
            self.grow_times(start)?;
            json.at = start;
            told = line(self.text, json, &mut self.dialect);
        }
        match told? {
            Line::Whole { client, asked, end, outcome, version } => {
                if let Some(version) = version {
                    self.retold.version(self.history.records.len(), version);
                }
                // Without clients, each operation is its own.
                let own = (self.dialect.has_clients == Some(false)).then(|| self.history.records.len() + 1);
                let client = own.map_or(client, |number| number.to_string().into());
                let client = ClientId(self.history.clients.number(&client));
                self.push(client, asked, end.map(Timestamp), outcome, start)?;
                self.answered(self.history.records.len() - 1);
                Ok(())
            }
            Line::Called { client, asked } => {
                let client = ClientId(self.history.clients.number(&client));
                let (verb, id) = (asked.verb, self.history.records.len());
                if let Some(&(_, earlier)) = self.open.get(&client) {
                    let name = self.history.client_name(client);
                    return Err(overlap(asked.call_at, name, self.places[earlier]));
                }
                self.push(client, asked, None, Outcome::Unknown, start)?;
                self.open.insert(client, (verb, id));
                Ok(())
            }
            Line::Ended { client, ending } => {
                let client = ClientId(self.history.clients.number(&client));
                let Some((verb, id)) = self.open.remove(&client) else {
                    return Err(nothing_open(ending.start, self.history.client_name(client)));
                };
                let record = &mut self.history.records[id];
                let (end, outcome) =
                    ending.read(self.text, verb, &record.operation, record.call.0, &mut self.dialect)?;
                record.end = end.map(Timestamp);
                record.outcome = outcome;
                self.answered(id);
                // The client's next call was not held against this return.
                self.out_of_order = true;
                Ok(())
            }
            Line::Fault(fault) => {
                self.faults.push(fault);
                Ok(())
            }
            Line::Remark(fault) => {
                self.dialect.remarks += 1;
                self.remark.get_or_insert(fault);
                Ok(())
            }
        }
    }

    /// Takes note of the server that answered an operation, if this line tells it.
    fn answered(&mut self, id: usize) {
        let server = self.dialect.node.and_then(|place| name(self.text, place, "a server").ok());
        if let Some(server) = server {
            self.servers.set(OperationId::from_index(id), &server);
        }
    }

    fn push(
        &mut self,
        client: ClientId,
        asked: Asked<'a>,
        end: Option<Timestamp>,
        outcome: Outcome,
        start: usize,
    ) -> Read<()> {
        let key = Key(self.history.keys.number(&asked.key));
        self.hangs_on_others |= hangs_on_others(&asked.operation);
        self.retold.call(self.history.records.len(), asked.verb, &asked.operation, start);
        let record =
            Record { client, key, operation: asked.operation, call: Timestamp(asked.call), end, outcome };
        match self.order.place(&record, start) {
            Place::InOrder => {}
            Place::OutOfOrder => self.out_of_order = true,
            Place::Overlaps(_) if self.dialect.has_go => self.out_of_order = true,
            Place::Overlaps(earlier) => {
                return Err(overlap(asked.call_at, self.history.client_name(client), earlier));
            }
        }
        self.history.records.push(record);
        self.places.push(start);
        Ok(())
    }

    /// Gives the times that were read so far the unit of the first that has decimals, which stands at `place`.
    #[cold]
    fn grow_times(&mut self, place: usize) -> Read<()> {
        let scale = self.dialect.clock.scale();
        let grown = |time: &mut Timestamp| {
            time.0 = time.0.checked_mul(scale)?;
            Some(())
        };
        for record in &mut self.history.records {
            let is_grown = grown(&mut record.call).and_then(|()| record.end.as_mut().map_or(Some(()), grown));
            is_grown.ok_or_else(|| {
                Fault::expected(place, "timestamps in a single unit")
                    .found("fractional timestamps after much larger integer ones")
            })?;
        }
        self.faults.iter_mut().for_each(|fault| _ = grown(&mut fault.at));
        self.order = ClientOrder::default();
        self.out_of_order = true;
        Ok(())
    }

    /// Checks that a history without times can be read as transactions, and converts it.
    fn accept_without_clock(&mut self, notes: &mut Vec<Note>) -> Read<()> {
        const MISSING: &str = "`call` and `return` timestamps";
        self.retold.require_no_rewrites(&self.places, MISSING)?;
        let converted = clockless::make_transactional(&mut self.history, &self.places, MISSING)?;
        if converted.is_some()
            && let Some(unread) = notes.iter().find(|note| matches!(note, Note::NotRead(_)))
        {
            // Times under unknown names are far more likely than a register test without a clock.
            return Err(Fault::expected(self.places[0], MISSING).found("neither").note(format!(
                "{unread}; if these are the timestamps, pass `--names call=FIELD,return=FIELD`"
            )));
        }
        notes.extend(converted);
        clockless::erase_times(&mut self.history);
        self.faults.clear();
        Ok(())
    }

    fn finish(mut self, was_cut: bool) -> Read<JsonFile> {
        if self.out_of_order {
            match self.history.validate() {
                Ok(()) => {}
                Err(Malformed::OverlapWithinClient(..)) if self.dialect.has_go => spread(&mut self.history),
                Err(Malformed::OverlapWithinClient(earlier, later)) => {
                    let line = |id: OperationId| self.places[id.index()];
                    let client = self.history.client_name(self.history.record(later).client);
                    return Err(overlap(line(later), client, line(earlier)));
                }
                Err(Malformed::EndsBeforeCall(id) | Malformed::OkWithoutReturn(id)) => {
                    unreachable!("operation {} was checked when it was read", id.0)
                }
            }
        }
        if self.dialect.is_in_nanoseconds && self.dialect.clock.scale() == 1 {
            self.history.time_unit = TimeUnit::Nanoseconds;
        }
        let mut notes = self.dialect.notes();
        let is_clockless = self.dialect.timing == Timing::Clockless;
        if is_clockless {
            self.accept_without_clock(&mut notes)?;
        } else {
            notes.extend(self.retold.finish(&mut self.history)?);
        }
        if is_clockless || clockless::has_only_zero_times(&self.history) {
            notes.push(Note::NoClock);
        }
        if self.hangs_on_others {
            notes.extend(settle(&mut self.history));
        }
        self.faults.sort_by_key(|fault| fault.at);
        let initial_hint = (self.dialect.has_go && is_key_value(&self.history)).then(|| Value::from(""));
        let paired = Paired { history: self.history, faults: self.faults, notes, initial_hint };
        Ok(JsonFile { paired, servers: self.servers, was_cut })
    }
}

/// True if every operation is of Porcupine's key-value data, in which each key starts as `""`: a key is read, written or
/// appended to, and every value is text.
pub(super) fn is_key_value(history: &History) -> bool {
    let is_text = |value: &Value| matches!(value, Value::Text(_));
    history.records.iter().all(|record| {
        !history.key_name(record.key).is_empty()
            && match (&record.operation, &record.outcome) {
                (Operation::Read, Outcome::Ok(Reply::Value(value)))
                | (Operation::Write(value) | Operation::Append(value), _) => is_text(value),
                (operation, _) => *operation == Operation::Read,
            }
    })
}

/// Gives operations at the same time to different clients: Porcupine doesn't ask who a client is, so many programs call
/// them all 0.
pub(super) fn spread(history: &mut History) {
    let mut by_call: Vec<usize> = (0..history.records.len()).collect();
    by_call.sort_by_key(|&index| history.records[index].call);
    history.clients = Names::default();
    // When each client is free again.
    let mut free: BinaryHeap<Reverse<(Timestamp, u32)>> = BinaryHeap::new();
    for index in by_call {
        let record = &mut history.records[index];
        let client = match free.peek() {
            Some(&Reverse((time, client))) if time <= record.call => {
                free.pop();
                client
            }
            _ => history.clients.number(&history.clients.len().to_string()),
        };
        record.client = ClientId(client);
        if let Some(returned) = record.returned() {
            free.push(Reverse((returned, client)));
        }
    }
}

#[cold]
fn overlap(at: usize, client: &str, earlier: usize) -> Fault {
    let client = quoted(client);
    Fault::expected(at, format!("at most one pending operation for client {client}"))
        .found("a call before the previous operation returned")
        .note_line("concurrent operations need different clients; the pending operation is", earlier)
}

#[cold]
pub(super) fn nothing_open(at: usize, client: &str) -> Fault {
    let client = quoted(client);
    Fault::expected(at, format!("a call by client {client} before this return")).found("no pending operation")
}
