//! Reads native JSON Lines incrementally, one line at a time.
//!
//! Operations are parsed as in a file, but their meaning cannot depend on later lines. Jepsen's events and
//! JSON arrays need the entire file, so they cannot be streamed.
//!
//! Only pending operations are stored, so memory use is proportional to the number of concurrent operations.
//! Overlapping operations of one client are therefore detected only if calls and returns are on separate
//! lines: the general check would need state for every client ever seen.

use anachron_history::{Record, Successes, Timestamp};
use anachron_syntax::error::{ParseResult, RawError, not_utf8};
use anachron_syntax::json::Json;
use anachron_syntax::node::Row;
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

use super::dialect::Dialect;
use super::disambiguate::StreamDisambiguator;
use super::json_objects::{is_unclosed, read_row};
use super::json_operation::{Calls, Invocation, Line, Response, parse_line};
use super::naming::translate::Translator;
use super::values::{self, StreamValues};
use super::verb::Verb;
use super::{Ambiguity, Effect, Note, ReadOptions, events, ignored};
use crate::ParseError;

/// The number of lines after which a stream's unfamiliar fields are classified again.
const SURVEY_INTERVAL: u64 = 1_024;

/// The content of one line of a stream.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ParsedLine {
    /// A line without an operation, such as a blank line or a fault.
    Nothing,
    /// A complete operation.
    Operation {
        /// The client's name.
        client: String,
        /// The object's name.
        key: String,
        /// The operation and its argument.
        operation: Operation,
        /// The call time.
        call: i64,
        /// The return time, if known.
        end: Option<i64>,
        /// The outcome.
        outcome: Outcome,
    },
    /// The call of an operation.
    Called {
        /// The line number, by which the matching return refers to this call.
        mark: u64,
        /// The client's name.
        client: String,
        /// The object's name.
        key: String,
        /// The operation and its argument.
        operation: Operation,
        /// The call time.
        call: i64,
    },
    /// The return of an operation that was called on an earlier line.
    Ended {
        /// The line number of the call.
        mark: u64,
        /// The object's name.
        key: String,
        /// The return time, if known.
        end: Option<i64>,
        /// The outcome.
        outcome: Outcome,
    },
}

/// A reader that parses a stream line by line.
#[derive(Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub struct LineReader {
    /// The number of lines read.
    lines: u64,
    calls: Calls,
    successes: Successes,
    dialect: Dialect,
    disambiguator: StreamDisambiguator,
    values: StreamValues,
    replaces_zeros: bool,
    /// Whether any line has contained an operation.
    has_operations: bool,
    has_keys: bool,
    /// Whether the last line was truncated.
    truncated: bool,
    translator: Option<Box<Translator>>,
    is_strict: bool,
    /// The fields that are declared as ignored.
    declared: Vec<String>,
}

impl LineReader {
    /// Creates a reader with the given options.
    pub fn with_options(options: &ReadOptions) -> Self {
        let translator = options.names.needs_translation().then(|| Box::new(Translator::new(&options.names)));
        let names = translator
            .as_ref()
            .map_or_else(|| options.names.clone(), |translator| translator.reader_naming());
        let mut dialect = Dialect::new(&ReadOptions { names, ..options.clone() });
        dialect.has_tokens = options.has_tokens;
        Self {
            dialect,
            translator,
            is_strict: options.strict,
            replaces_zeros: options.replaces_zeros,
            declared: options.names.ignored(),
            ..Self::default()
        }
    }

    /// Returns notes on how the lines so far were interpreted.
    pub fn notes(&self) -> Vec<Note> {
        let mut notes = self.dialect.notes();
        notes.extend(self.values.absent_zeros.iter().cloned().map(Note::ZeroIsAbsent));
        notes.extend(self.dialect.inferred.note());
        notes.extend(self.successes.never_succeeded().map(Note::NeverSucceeded));
        self.translator.iter().for_each(|translator| translator.add_notes(&mut notes));
        ignored::consolidate(&mut notes, self.dialect.naming());
        notes.extend((!self.declared.is_empty()).then(|| Note::DeclaredIgnored(self.declared.clone())));
        let line = usize::try_from(self.lines).unwrap_or(usize::MAX);
        notes.extend(self.truncated.then_some(Note::LastLineCut { line }));
        notes
    }

    /// Returns the fields of the lines so far that have another reading, for objects that start with the `initial` value.
    pub fn ambiguities(&self, initial: &Value) -> Vec<Ambiguity> {
        let Self { dialect, values, .. } = self;
        let naming = dialect.naming();
        let mut open = dialect.guesses.decide(None, naming).open;
        open.extend(dialect.survey.ambiguities(self.has_keys, false, &|| false, naming));
        let has_timeouts = open.iter().any(|field| field.effect == Effect::Weaker);
        open.extend(dialect.errors.ambiguities(|| !has_timeouts && values.has_miss, naming));
        open.extend(
            dialect.result_field().into_iter().flat_map(|field| values.ambiguities(&field, initial, naming)),
        );
        open
    }

    /// Returns whether the lines so far have only the standard names, so that their meaning does not depend on later lines.
    pub fn is_native(&self) -> bool {
        self.dialect.is_native()
    }

    /// Returns whether the stream has ended in the middle of a line.
    pub fn is_truncated(&self) -> bool {
        self.truncated
    }

    /// Returns which kinds of operation have succeeded.
    pub fn successes(&self) -> &Successes {
        &self.successes
    }

    /// Parses the bytes after the last newline, once the stream has ended. A truncated line is ignored and
    /// reported in [`notes`](Self::notes).
    ///
    /// # Errors
    /// See [`read`](Self::read).
    pub fn end(&mut self, bytes: &[u8]) -> Result<ParsedLine, ParseError> {
        let is_first = !self.has_operations;
        self.read(bytes).or_else(|error| {
            let text = String::from_utf8_lossy(bytes);
            self.truncated = !is_first && text.trim_start().starts_with('{') && is_unclosed(text.trim());
            if self.truncated { Ok(ParsedLine::Nothing) } else { Err(error) }
        })
    }

    /// Parses the next line, without its newline.
    ///
    /// # Errors
    /// If the line is invalid. Earlier lines remain valid, but no further lines should be read.
    pub fn read(&mut self, bytes: &[u8]) -> Result<ParsedLine, ParseError> {
        // The first lines have most names, and a violation among them must not preempt the error.
        if self.lines.is_multiple_of(SURVEY_INTERVAL) {
            self.require_metadata()?;
        } else if self.is_strict && self.lines < SURVEY_INTERVAL {
            self.locate_late(ignored::require_declared(&self.notes(), true, ""))?;
        }
        self.lines += 1;
        let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
        let result = match std::str::from_utf8(bytes) {
            Ok(text) => self.translate_and_read(text).map_err(|error| error.locate(text)),
            Err(error) => Err(not_utf8(bytes, error.valid_up_to())),
        };
        result
            .map_err(|error| ParseError { line: usize::try_from(self.lines).unwrap_or(usize::MAX), ..error })
    }

    /// Requires the fields that were ignored so far to look like metadata. Call this once the stream has ended.
    ///
    /// # Errors
    /// If the values of an ignored field suggest that it is a condition or a result, or if the options are strict and the
    /// field is not declared as ignored.
    pub fn require_metadata(&self) -> Result<(), ParseError> {
        self.locate_late(self.dialect.require_metadata())?;
        if let Some((problem, hint)) = self.dialect.inferred.discarded_reads(|| self.successes.clone()) {
            return self.locate_late(Err(RawError::expected(0, "a result to check")
                .found(format!("that {problem}"))
                .note(hint)));
        }
        if self.is_strict {
            self.locate_late(ignored::require_declared(&self.notes(), true, ""))
        } else {
            Ok(())
        }
    }

    /// Reports an error about a line that is gone at the current one.
    fn locate_late(&self, result: ParseResult<()>) -> Result<(), ParseError> {
        let line = usize::try_from(self.lines).unwrap_or(usize::MAX);
        result.map_err(|error| ParseError { line, ..error.locate("") })
    }

    /// Returns the number of lines read.
    pub fn lines(&self) -> u64 {
        self.lines
    }

    /// Sets the number of lines read to `line`, after some lines were parsed elsewhere.
    pub fn resume_after(&mut self, line: u64) {
        self.lines = line;
    }

    /// Accounts for the operations of lines that were parsed elsewhere.
    pub fn add_successes(&mut self, successes: &Successes) {
        self.successes.merge(successes);
    }

    fn translate_and_read(&mut self, text: &str) -> ParseResult<ParsedLine> {
        let mut json = Json::new(text, 0);
        json.skip_space();
        match (json.peek(), &self.translator) {
            (None, _) => return Ok(ParsedLine::Nothing),
            (Some(b'{'), _) | (Some(b'['), Some(_)) => {}
            _ => return Err(RawError::expected(json.at, "a JSON object")),
        }
        let mut row = Row { members: Vec::with_capacity(8), ..Row::default() };
        read_row(&mut json, &mut row, &mut self.dialect.step_reader)?;
        expect_end_of_line(&mut json)?;
        let line = usize::try_from(self.lines).unwrap_or(usize::MAX);
        let Some(mut translator) = self.translator.take() else { return self.interpret(&row, line) };
        let mut parsed = ParsedLine::Nothing;
        translator.set_line(line);
        let result = translator
            .translate(&mut row, &mut |row| self.interpret(row, line).map(|content| parsed = content));
        self.translator = Some(translator);
        result.map(|()| parsed)
    }

    fn interpret(&mut self, row: &Row<'_>, line: usize) -> ParseResult<ParsedLine> {
        if !self.has_operations && events::detection::is_event(row, self.dialect.naming()) == Some(true) {
            return Err(RawError::expected(row.at, "one operation per line")
                .found("a Jepsen-style event")
                .note(
                    "events cannot be checked as a stream; save the history to a file and check the file",
                ));
        }
        let scale = self.dialect.time_format.scale();
        self.calls.line = Some(line);
        let parsed = parse_line(row, line, &mut self.dialect, &mut self.calls)?;
        if self.dialect.time_format.scale() != scale {
            if self.has_operations {
                return Err(late_fraction_error(row.at));
            }
            (self.calls, self.dialect.survey) = Default::default();
            return self.interpret(row, line);
        }
        self.has_operations |= !matches!(parsed, Line::Annotation(_) | Line::Fault(_));
        match parsed {
            Line::Operation { client, mut invocation, response } => {
                require_streamable(invocation.verb, row.at)?;
                let Some(Response { end, outcome, .. }) = response else {
                    // An element can be removed before its insertion returns, so record the insertion at the
                    // call. Otherwise, the removal of a value such as `-1` would be interpreted as "the
                    // collection is empty".
                    self.resolve(&mut invocation, None, Outcome::Unknown, row.at)?;
                    let Invocation { key, operation, call, .. } = invocation;
                    return Ok(ParsedLine::Called {
                        mark: self.lines,
                        client: client.into_owned(),
                        key: key.into_owned(),
                        operation,
                        call,
                    });
                };
                let outcome = self.resolve(&mut invocation, end, outcome, row.at)?;
                let Invocation { key, operation, call, .. } = invocation;
                let client = if self.dialect.has_clients == Some(false) {
                    self.lines.to_string()
                } else {
                    client.into_owned()
                };
                Ok(ParsedLine::Operation { client, key: key.into_owned(), operation, call, end, outcome })
            }
            Line::Return { mark, mut invocation, response: Response { end, outcome, .. } } => {
                let outcome = self.resolve(&mut invocation, end, outcome, row.at)?;
                Ok(ParsedLine::Ended { mark: mark as u64, key: invocation.key.into_owned(), end, outcome })
            }
            Line::Fault(_) => Ok(ParsedLine::Nothing),
            Line::Annotation(_) => {
                self.dialect.annotation_count += 1;
                Ok(ParsedLine::Nothing)
            }
        }
    }

    /// Interprets an outcome based on the earlier lines, and records what later lines may depend on. Fails if
    /// the operation contradicts an earlier interpretation.
    fn resolve(
        &mut self,
        invocation: &mut Invocation<'_>,
        end: Option<i64>,
        outcome: Outcome,
        at: usize,
    ) -> ParseResult<Outcome> {
        let Invocation { key, operation, call, .. } = invocation;
        self.successes.add(operation, &outcome);
        self.has_keys |= !key.is_empty();
        self.disambiguator.requires_tokens = self.dialect.has_tokens;
        let outcome = self.disambiguator.resolve(operation, outcome, at)?;
        if self.dialect.is_native() {
            return Ok(outcome);
        }

        let (call, end) = (Timestamp(*call), end.map(Timestamp));
        let mut record =
            Record { client: ClientId(0), key: Key(0), operation: operation.clone(), call, end, outcome };
        if self.dialect.naming().changes_values() {
            values::apply_rules(self.dialect.naming(), &mut record);
        }
        // Porcupine's keys start with the empty string.
        let is_initial = self.dialect.is_porcupine && record.outcome == Outcome::Ok(Reply::Value("".into()));
        let replaces_zeros = self.replaces_zeros && self.dialect.infers_zeros() && !is_initial;
        self.values.add(key, &mut record, replaces_zeros).map_err(|zero| {
            RawError::expected(at, format!("{zero} to mean \"no value\" for this key, as on earlier lines"))
                .found("another use")
                .needs_file()
        })?;
        *operation = record.operation;
        Ok(record.outcome)
    }
}

/// Rejects an operation that must be rewritten, which requires the entire history.
fn require_streamable(verb: Verb, at: usize) -> ParseResult<()> {
    if verb.needs_full_history() {
        return Err(RawError::expected(at, "an operation that supports streaming")
            .found(format!("`{verb}`"))
            .needs_file());
    }
    Ok(())
}

fn late_fraction_error(at: usize) -> RawError {
    RawError::expected(at, "integer timestamps, as on earlier lines")
        .found("a fractional timestamp")
        .needs_file()
}

fn expect_end_of_line(json: &mut Json<'_>) -> ParseResult<()> {
    json.skip_space();
    match json.peek() {
        None => Ok(()),
        Some(_) => Err(RawError::expected(json.at, "the end of the line").note("write one object per line")),
    }
}
