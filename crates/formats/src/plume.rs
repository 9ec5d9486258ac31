//! Reads the text format of Plume, `PolySI`, `IsoVista` and AWDIT, which has one step of a transaction per
//! line.
//!
//! ```text
//! w(7,1,0,0)      transaction 0 of session 0 writes 1 to key 7
//! r(7,1,1,4)      transaction 4 of session 1 reads that value
//! w(7,2,0,-1)     an aborted transaction wrote 2
//! ```
//!
//! Every key is initially 0. A transaction is identified by its session and its ID, so IDs may be global or
//! per session. Lines of different transactions may be interleaved; session order is the order in which
//! transactions first appear.
//!
//! The reader makes one pass and two allocations per transaction.
//!
//! If a session consists of a single transaction that writes 0 to every key, that transaction is treated as the initial state.

use std::collections::BTreeMap;
use std::sync::Arc;

use anachron_history::History;
use anachron_sorted::SortedSet;
use anachron_syntax::error::{ParseResult, RawError, count_newlines};
use anachron_syntax::json::Json;
use anachron_vocabulary::{ClientId, Operation, Outcome, Step, Value};

use super::clockless::{self, TransactionBuilder};
use super::registers::Registers;
use super::{Note, Reading};

/// The transaction ID that marks a step of an aborted transaction.
const ABORTED: i64 = -1;

const INITIAL: Value = Value::Integer(0);

/// Returns whether the first line that is not blank or a comment starts like a step.
pub(super) fn is_plume(text: &str) -> bool {
    let mut cursor = Cursor { text, json: Json::new(text, 0) };
    cursor.skip_to_step() && matches!(cursor.json.rest(), [b'r' | b'w' | b'R' | b'W', b'(', ..])
}

/// Reads an entire file.
pub(super) fn parse(text: &str) -> ParseResult<Reading> {
    let mut cursor = Cursor { text, json: Json::new(text, 0) };
    let mut reader = Reader::default();
    reader.history.records.reserve(count_newlines(text).min(text.len() / "r(0,0,0,0)".len()) / 2);
    while cursor.skip_to_step() {
        let line = cursor.line(&mut reader.registers)?;
        reader.push(line);
    }
    Ok(reader.finish())
}

/// One parsed line.
struct Line {
    is_write: bool,
    register: Arc<str>,
    value: Value,
    session: i64,
    transaction: i64,
}

struct Cursor<'a> {
    text: &'a str,
    json: Json<'a>,
}

impl<'a> Cursor<'a> {
    /// Skips white space and comments. Returns `false` at the end of the file.
    #[inline]
    fn skip_to_step(&mut self) -> bool {
        loop {
            match self.json.rest() {
                [] => return false,
                [b'\n' | b'\r' | b' ' | b'\t', ..] => self.json.at += 1,
                rest @ ([b'#', ..] | [b'/', b'/', ..]) => {
                    self.json.at += rest.iter().position(|byte| b"\r\n".contains(byte)).unwrap_or(rest.len());
                }
                _ => return true,
            }
        }
    }

    #[inline]
    fn line(&mut self, registers: &mut Registers) -> ParseResult<Line> {
        let is_write = match self.json.rest() {
            [b'r' | b'R', b'(', ..] => false,
            [b'w' | b'W', b'(', ..] => true,
            _ => {
                let expected = "`r(key,value,session,transaction)` or `w(key,value,session,transaction)`";
                return Err(RawError::expected(self.json.at, expected));
            }
        };
        self.json.at += 2;
        let register = match self.fast_integer(b',') {
            Some(key) => registers.intern_integer(key),
            None => self.field(b',', "a key", |key| match key.parse() {
                Ok(key) => Some(registers.intern_integer(key)),
                Err(_) => Some(registers.intern(key)),
            })?,
        };
        let value = match self.fast_integer(b',') {
            Some(value) => Value::Integer(value),
            None => self.field(b',', "a value (an integer)", |value| {
                let value: i128 = value.parse().ok()?;
                Some(
                    i64::try_from(value)
                        .map_or_else(|_| Value::Literal(value.to_string().into()), Value::Integer),
                )
            })?,
        };
        let session = self.integer(b',', "a session ID (an integer)")?;
        let transaction = self.integer(b')', "a transaction ID (an integer)")?;
        Ok(Line { is_write, register, value, session, transaction })
    }

    #[inline]
    fn integer(&mut self, end: u8, expected: &'static str) -> ParseResult<i64> {
        match self.fast_integer(end) {
            Some(number) => Ok(number),
            None => self.field(end, expected, |number| number.parse().ok()),
        }
    }

    /// Reads an unsigned integer that is directly followed by `end`, or consumes nothing.
    #[inline]
    fn fast_integer(&mut self, end: u8) -> Option<i64> {
        let start = self.json.at;
        let number = self.json.short_integer().filter(|_| self.json.peek() == Some(end));
        self.json.at = if number.is_some() { self.json.at + 1 } else { start };
        number
    }

    /// Reads any field, with optional spaces around it, and the delimiter `end` that follows it.
    fn field<T>(
        &mut self,
        end: u8,
        expected: &'static str,
        parse: impl FnOnce(&'a str) -> Option<T>,
    ) -> ParseResult<T> {
        self.json.skip_space();
        let start = self.json.at;
        let rest = &self.text[start..];
        let token =
            &rest[..rest.find(|c: char| c.is_whitespace() || ",()".contains(c)).unwrap_or(rest.len())];
        let field = Some(token).filter(|token| !token.is_empty()).and_then(parse);
        let field = field.ok_or_else(|| RawError::expected(start, expected))?;
        self.json.at += token.len();
        self.json.skip_space();
        let punctuation = if end == b',' { "`,`" } else { "`)`" };
        self.json
            .expect_byte(end, punctuation)
            .map_err(|error| error.note("each line has four fields: key, value, session and transaction"))?;
        Ok(field)
    }
}

/// A map from the transaction IDs of one session to record indices.
#[derive(Default)]
struct Session {
    /// The IDs that first appeared in ascending order, as nearly all do.
    ascending: Vec<(i64, usize)>,
    others: BTreeMap<i64, usize>,
}

impl Session {
    /// Returns the record index of transaction `id`. A new transaction is assigned the index `next`.
    #[inline]
    fn find_or_insert(&mut self, id: i64, next: usize) -> usize {
        if self.ascending.last().is_none_or(|&(last, _)| last < id) {
            self.ascending.push((id, next));
            return next;
        }
        match self.ascending.binary_search_by_key(&id, |&(id, _)| id) {
            Ok(position) => self.ascending[position].1,
            Err(_) => *self.others.entry(id).or_insert(next),
        }
    }
}

#[derive(Default)]
struct Reader {
    history: History,
    registers: Registers,
    sessions: Vec<Session>,
    /// The session, ID and client of the transaction in `builder`, which becomes the next record.
    current: Option<(i64, i64, ClientId)>,
    builder: TransactionBuilder,
    /// The transactions whose lines are interleaved with those of others, by record index.
    resumed: BTreeMap<usize, TransactionBuilder>,
}

impl Reader {
    #[inline]
    fn push(&mut self, line: Line) {
        let Line { is_write, register, value, session, transaction } = line;
        if self.current.is_some_and(|current| (current.0, current.1) == (session, transaction)) {
            return self.builder.push(is_write, register, value);
        }
        self.flush();
        if transaction == ABORTED {
            // Keep only the writes of an aborted transaction. Skip a write of 0, because a read of 0 is
            // always explained by the initial state.
            if is_write && value != INITIAL {
                let client = self.client(session);
                self.builder.push(is_write, register, value);
                self.history.records.push(self.builder.finish(client, false));
            }
            return;
        }
        let client = self.client(session);
        let records = &self.history.records;
        let index = self.sessions[client.index()].find_or_insert(transaction, records.len());
        let builder = if let Some(record) = records.get(index) {
            self.resumed.entry(index).or_insert_with(|| TransactionBuilder::resume(record))
        } else {
            self.current = Some((session, transaction, client));
            &mut self.builder
        };
        builder.push(is_write, register, value);
    }

    #[inline]
    fn flush(&mut self) {
        if let Some((.., client)) = self.current.take() {
            self.history.records.push(self.builder.finish(client, true));
        }
    }

    #[inline]
    fn client(&mut self, session: i64) -> ClientId {
        let client = self.history.clients.intern_integer(session);
        self.sessions.resize_with(self.history.clients.len(), Session::default);
        ClientId(client)
    }

    fn finish(mut self) -> Reading {
        self.flush();
        for (index, mut builder) in std::mem::take(&mut self.resumed) {
            let record = &mut self.history.records[index];
            *record = builder.finish(record.client, true);
        }
        let mut notes = vec![Note::Plume];
        if let Some(index) = self.find_initializer() {
            self.history.records.remove(index);
            notes.push(Note::LeftOut {
                count: 1,
                what: "transactions that only set every key to its initial value",
            });
        }
        clockless::from_sessions(self.history, super::Notation::Plume, notes, Some(INITIAL))
    }

    /// Returns the record index of a transaction that is alone in its session and writes 0 to every key.
    /// Converters write the initial state in this form, and keeping it would give every read of 0 two
    /// possible sources.
    fn find_initializer(&self) -> Option<usize> {
        let single_transaction_sessions =
            self.sessions.iter().filter(|session| session.ascending.len() == 1 && session.others.is_empty());
        single_transaction_sessions
            .map(|session| session.ascending[0].1)
            .filter(|_| self.history.records.len() > 1)
            .find(|&index| {
                let record = &self.history.records[index];
                let (Operation::Transaction(steps), Outcome::Ok(_)) = (&record.operation, &record.outcome)
                else {
                    return false;
                };
                steps.iter().all(|step| matches!(step, Step::Write(_, value) if *value == INITIAL))
                    && steps.iter().map(Step::register).collect::<SortedSet<_>>().len()
                        == self.registers.len()
            })
    }
}
