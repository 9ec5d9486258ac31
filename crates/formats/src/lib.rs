//! Reads histories in the native format and in those of other tools, and writes the native format.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! The format is detected from the content. Reading has four stages:
//!
//! | stage | modules |
//! |---|---|
//! | A syntax yields records with positions (`source`) | `json_objects`, `edn_history`, `table`, `textbook` |
//! | The mapping and inference find each record's fields | `naming`; `dialect` for operations, `events` for Jepsen's events |
//! | Returns are paired with their calls | `pairer` |
//! | Arguments and results get their meaning, which yields a [`Reading`] | `operands`, `interpreter` |
//!
//! If the entire file rules out the usual meaning of an inferred field (`guesses`), the file is read again with a rule for the other. If two meanings remain,
//! the reading has the rules of a mapping for each (`ambiguity`), and leaves the decision to the caller.
//!
//! A record that differs from an earlier one only in its values skips the first two stages (`template` in `anachron-syntax`).
//! Jepsen's logs (`jepsen_log`) have templates but no field names, and enter at the third stage. `raw` omits the last one, for custom models.
//! The formats of `etcd`, `plume` and `dbcop` have fixed layouts and their own decoders.
//!
//! For any input, the result is either a history that passes [`History::validate`] or an error with a line
//! and column. Time and memory grow with the length of the input, and the stack depth is bounded. Nothing
//! that looks like an operation is skipped silently. A file without operations is an error, except for EDN
//! that is explicitly empty (`[]`) or has only nemesis events.
//!
//! [`LineReader`] reads an unbounded stream of native JSON Lines.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Reading JSON, EDN and tables as records with positions | `source.rs` |
//! | Reading the notations of lectures as the same records | `textbook/` |
//! | Finding a record's fields from a mapping | `naming.rs` |
//! | Inferring them without a mapping | `dialect.rs` and `events.rs` |
//! | Telling a missing key from a timeout | `error_texts.rs`, `values.rs` and `guesses/` |
//! | Pairing calls with returns | `pairer.rs` |
//! | The `Reading`, with its assumptions and ignored fields | `interpreter.rs` |
//! | Reading a large file in blocks. After an error or a contradiction, it is read again as a whole. | `blocks.rs` and `pairing/batches.rs` |
//! | Operations that are passed to the checker uninterpreted | `raw.rs` |
//!
//! # Add a history format
//!
//! 1. Write a module for it. Follow `table.rs` for a syntax with named fields, and `etcd.rs` for a fixed layout.
//! 2. In this file, recognize it in `detect` or `read_records`.
//! 3. Add a test in `crates/formats/tests/it/`, and a row to `docs/history-formats.md`.
//!
//! If a file does not state an operation's outcome, the outcome is unknown, not failed. Report any skipped operations in a
//! note.

mod aliases;
mod ambiguity;
mod arguments;
mod bank;
mod blocks;
mod clockless;
mod completions;
mod conditions;
mod dbcop;
mod details;
mod dialect;
mod disambiguate;
mod edn_history;
mod error_texts;
mod error_words;
pub mod etcd;
mod event_times;
mod events;
mod facts;
mod guesses;
mod ignored;
mod interpreter;
mod jepsen_log;
mod json_argument;
mod json_fields;
mod json_lines;
mod json_objects;
mod json_operation;
mod json_steps;
mod json_write;
mod keys;
mod naming;
mod nemesis;
mod note;
mod offsets;
mod operands;
mod order;
mod pairer;
mod pairing;
mod plume;
mod porcupine_events;
pub mod raw;
mod reading;
mod registers;
mod response;
mod results;
mod rewrite;
mod second_results;
mod source;
mod steps;
mod stream;
mod table;
mod textbook;
mod unmodelled;
mod updates;
mod values;
mod verb;
mod versions;
pub mod watch;

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

pub use ambiguity::{Ambiguities, Ambiguity, Effect, Interpretation};
use anachron_history::{History, Servers, Successes, TimeUnit};
pub use anachron_syntax::encoding::{Decoder, read_whole};
pub use anachron_syntax::error::ParseError;
use anachron_syntax::error::{ParseResult, RawError};
pub use anachron_syntax::template::SharedTrie;
use anachron_syntax::{encoding, error};
use anachron_vocabulary::{Diagnostic, Outcome, Reply, Value};
pub use blocks::{Block, Blocks, read_in_blocks};
pub use event_times::EventTimes;
pub use facts::{Clock, Facts, Notation, Workload};
pub use ignored::strict_hint;
use json_objects::JsonFile;
pub use json_write::{write_json_lines, write_operations};
pub use keys::{Keys, UnknownKeys};
pub use naming::{Naming, NamingError, names_option, option, propose_mapping};
pub use nemesis::{FaultBand, FaultEvent, fault_bands};
pub use note::Note;
pub use pairing::FailedCas;
pub use reading::Reading;
use source::{Rest, Source, Syntax};
pub use stream::{LineReader, ParsedLine};
use table::Table;
use textbook::Textbook;

/// A text format of histories.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Format {
    /// Native JSON Lines, with one operation per line, or one of the other supported JSON formats.
    JsonLines,
    /// Jepsen's console log, with one event per line.
    JepsenLog,
    /// Events as EDN maps, either in a single vector or list, or at the top level.
    Edn,
}

impl Format {
    /// All formats.
    pub const ALL: [Self; 3] = [Self::JsonLines, Self::JepsenLog, Self::Edn];

    /// The format's name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::JsonLines => "jsonl",
            Self::JepsenLog => "jepsen-log",
            Self::Edn => "edn",
        }
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The error for an unrecognized format name.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("unknown format {}; expected `jsonl`, `jepsen-log` or `edn`", error::quoted(.0))]
pub struct UnknownFormat(String);

impl FromStr for Format {
    type Err = UnknownFormat;

    fn from_str(name: &str) -> Result<Self, UnknownFormat> {
        Self::ALL
            .into_iter()
            .find(|format| format.name() == name)
            .ok_or_else(|| UnknownFormat(name.to_owned()))
    }
}

/// A parsed history and the metadata from its file.
#[derive(Clone, Debug)]
pub struct Parsed {
    /// The operations that clients observed.
    pub history: History,
    /// The file's format. Tables, Plume files and dbcop files are reported as JSON Lines; see
    /// [`Self::format_name`].
    pub format: Format,
    /// The initial value of every object, if the format implies one. For example, it is `""` for Porcupine's
    /// key-value data, in which every event has a `:key` and is a `:get`, `:put` or `:append`. An initial
    /// value that the user specifies takes precedence.
    pub initial_hint: Option<Value>,
    /// Notes for the user on how the file was interpreted.
    pub notes: Vec<Note>,
    /// What decides how the history is checked.
    pub facts: Facts,
    /// The faults that the test's nemesis injected, in time order.
    pub faults: Vec<FaultEvent>,
    /// The server that responded to each operation, if the file records it.
    pub servers: Servers,
}

impl Parsed {
    /// Returns the name of the file's format, including the formats that [`Format`] does not distinguish.
    pub fn format_name(&self) -> &'static str {
        match self.facts.notation {
            Notation::Records => self.format.name(),
            Notation::Table => "table",
            Notation::Textbook => "textbook",
            Notation::Plume => "plume",
            Notation::Dbcop => "dbcop",
        }
    }

    /// Reinterprets the compare-and-sets that failed without a reason as having returned `false`. Returns whether there were any.
    pub fn observe_failed_cas(&mut self) -> bool {
        for id in &self.facts.failed_cas {
            self.history.records[id.index()].outcome = Outcome::Ok(Reply::Answer(false));
        }
        !self.facts.failed_cas.is_empty()
    }

    /// Returns a declared initial value as the history spells it. If it stands for "no value" in one key, it does so in all.
    pub fn spell_initial(&mut self, initial: &Value) -> Value {
        if !self.facts.absent_values.contains(initial) {
            return initial.clone();
        }
        updates::replace_with_null(&mut self.history.records, initial);
        Value::Null
    }
}

/// Options for reading a history. By default, the format and its conventions are detected from the content.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools)] // the options are independent
pub struct ReadOptions {
    /// The file's format.
    pub format: Option<Format>,
    /// Whether to keep operations as they were recorded, for a custom model.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub raw: bool,
    /// Whether event values are `[key value]` tuples.
    pub keys: Keys,
    /// The mapping from the file's fields and values to those of a history.
    pub names: Naming,
    /// How to interpret a compare-and-set that fails without a reason.
    pub failed_cas: FailedCas,
    /// Whether bank account balances may be negative.
    pub negative_balances: bool,
    /// Whether a field that is neither used nor declared as ignored is an error.
    pub strict: bool,
    /// Whether a rule that matches nothing is an error, even without `strict`.
    rejects_unmatched_rules: bool,
    /// The rules that the file has established, and that `names` therefore includes.
    settled: Vec<String>,
    /// Whether a result or a status of zero is taken as it stands.
    keeps_zeros: bool,
    /// Whether a zero that means "no value" always becomes `null`, because a stream cannot make it the initial value.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub replaces_zeros: bool,
    /// Whether the model requires the numbers that acquires return to be fencing tokens.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub has_tokens: bool,
    /// Whether the model requires appends to extend a string.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub has_strings: bool,
    /// Whether a second thread may read a large file.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub reads_ahead: bool,
    /// Whether the text has been decompressed from a truncated file.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub is_truncated: bool,
}

impl ReadOptions {
    /// Returns options that infer nothing from a zero. Certificates of earlier releases are about that reading.
    #[must_use]
    pub fn literal(&self) -> Self {
        Self { keeps_zeros: true, ..self.clone() }
    }

    /// Sets the words that the named model takes for each standard operation, unless the mapping has a rule for them.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn set_model_words(&mut self, words: &'static [(&'static str, &'static str)]) {
        self.names.model_words = words;
    }
}

/// Parses a history. If `format` is `None`, it is detected from the content.
///
/// # Errors
/// Returns the first error in the input, with its line, its column and what was expected there.
pub fn parse(bytes: &[u8], format: Option<Format>) -> Result<Parsed, ParseError> {
    parse_with(bytes, &ReadOptions { format, ..ReadOptions::default() })
}

/// Parses a history with the given options.
///
/// # Errors
/// See [`parse`].
pub fn parse_with(bytes: &[u8], options: &ReadOptions) -> Result<Parsed, ParseError> {
    read(bytes, options).map(|reading| reading.parsed)
}

/// Reads a history, and records how it was interpreted.
///
/// # Errors
/// See [`parse`].
pub fn read(bytes: &[u8], options: &ReadOptions) -> Result<Reading, ParseError> {
    read_merged(&[bytes], options).map_err(|(_, error)| error)
}

/// Reads one history from one or more files whose timestamps come from the same clock.
///
/// # Errors
/// Returns the first error, with the index of its file.
#[allow(clippy::result_large_err)] // returned once per history
pub fn read_merged(files: &[&[u8]], options: &ReadOptions) -> Result<Reading, (usize, ParseError)> {
    let decode = |(index, bytes)| encoding::decode_file(bytes).map_err(|error| (index, error));
    let mut decoded = files.iter().copied().enumerate().map(decode).collect::<Result<Vec<_>, _>>()?;
    let mut notes = Vec::new();
    let mut options = options.clone();
    if let [file] = &mut *decoded
        && matches!(options.format, None | Some(Format::JepsenLog))
        && let Some((log, truncation)) = jepsen_log::json::unwrap_log(&file.text)
    {
        file.text = log.into();
        options.format = Some(Format::JepsenLog);
        notes.extend(truncation);
    }
    for file in decoded.iter_mut().filter(|file| file.truncated || options.is_truncated) {
        drop_partial_line(&mut file.text, &options);
        notes.extend((!notes.contains(&Note::PackedFileCut)).then_some(Note::PackedFileCut));
    }
    let mut texts: Vec<(usize, &str)> = Vec::new();
    for file in &decoded {
        texts.push((texts.last().map_or(0, |(start, text)| start + text.len() + 1), &file.text));
    }
    let unmatched_rule = |notes: &[Note]| {
        texts
            .iter()
            .map(|(_, text)| naming::unmatched_rule(&options.names, text, notes))
            .reduce(Option::and)?
    };
    let mut reading = read_texts(&texts, &options).map_err(|error| {
        let (index, mut error) = error.locate_among(&texts);
        error.hints.splice(..0, unmatched_rule(&[]));
        (index, error)
    })?;
    ignored::consolidate(&mut reading.parsed.notes, &options.names);
    notes.extend(unmatched_rule(&reading.parsed.notes).map(Note::UnmatchedRule));
    reading.parsed.notes.append(&mut notes);
    conclude(reading, texts[0].1, options).map_err(|error| error.locate_among(&texts))
}

/// Removes what follows the last line end of a truncated file, unless its brackets show which records are complete. Otherwise,
/// the start of `1004` would be read as `10`.
fn drop_partial_line(text: &mut Cow<'_, str>, options: &ReadOptions) {
    let length = text.rfind(['\n', '\r']).map_or(0, |end| end + 1);
    let has_brackets = matches!(
        detect(text, options),
        Ok(Detected::Records(Syntax::Json(_) | Syntax::Edn(_)) | Detected::Dbcop)
    );
    if !has_brackets {
        text.to_mut().truncate(length);
    }
}

/// Adds the assumptions that do not depend on the format, and rejects those that the options forbid.
fn conclude(mut reading: Reading, text: &str, options: ReadOptions) -> ParseResult<Reading> {
    let Parsed { history, notes, initial_hint, faults, facts, .. } = &mut reading.parsed;
    facts.is_truncated = notes.iter().any(Note::is_truncation);
    if let Some(Note::UnmatchedRule(problem)) = notes.last()
        && (options.strict || options.rejects_unmatched_rules)
    {
        let error = RawError::expected(0, "every rule of the mapping to match the file");
        return Err(error.found("one that does not").note(problem));
    }
    ignored::require_declared(notes, options.strict, text)?;
    // Plume files and textbooks store their sessions one after another, so the surviving reads may have observed writes
    // that were lost in the truncation.
    if facts.is_truncated && matches!(facts.notation, Notation::Plume | Notation::Textbook) {
        let error = RawError::expected(text.len(), "the rest of the compressed file");
        return Err(error.note("a history that is not in time order must be complete to be checked"));
    }
    notes.extend(Some(options.names.ignored()).filter(|paths| !paths.is_empty()).map(Note::DeclaredIgnored));
    let discarded = reading.inferred.discarded_reads(|| Successes::of(history));
    facts.unchecked =
        facts.unchecked.take().or(discarded.map(|(problem, hint)| Diagnostic::new(problem).with_hint(hint)));
    notes.extend(reading.inferred.note());
    if initial_hint.is_none() {
        // A log with offsets starts empty, so no other initial value should be suggested for the register
        // that represents it.
        *initial_hint = if facts.workload == Workload::Log {
            Some(Value::Null)
        } else if reading.may_have_increments {
            updates::implied_zero(history)
        } else {
            None
        };
    }
    anachron_sorted::by_key(faults, |fault| fault.at);
    reading.declared = options.names;
    Ok(reading)
}

/// Returns the names and values of a JSON object or an EDN map, or `None` for any other value.
pub fn members(map: &Value) -> Option<Vec<(String, Value)>> {
    Some(
        anachron_syntax::edn::map_entries(map)?
            .into_iter()
            .map(|(name, value)| (keys::key_name(&name), value))
            .collect(),
    )
}

/// The syntax of a file. Plume files, dbcop files and tables have no [`Format`] of their own.
#[allow(clippy::large_enum_variant)] // there is one per file
enum Detected<'a> {
    Records(Syntax<'a>),
    JepsenLog,
    Plume,
    Dbcop,
}

fn detect<'a>(text: &'a str, options: &ReadOptions) -> ParseResult<Detected<'a>> {
    if options.format.is_some() || !textbook::has_operation(text) {
        return detect_recording(text, options);
    }
    let error = match Textbook::read(text, options) {
        Ok(textbook) => return Ok(Detected::Records(Syntax::Textbook(textbook))),
        Err(error) => error,
    };
    // A log or a table may mention an operation too, and a comment's `#` alone does not make a text EDN.
    match detect_recording(text, options) {
        Ok(Detected::Records(Syntax::Edn(_))) if !text.contains(":type") && !text.contains(":invoke") => {
            Err(error)
        }
        detected => detected.or(Err(error)),
    }
}

/// Detects the formats that programs write.
fn detect_recording<'a>(text: &'a str, options: &ReadOptions) -> ParseResult<Detected<'a>> {
    let start = text.trim_start();
    let names = &options.names;
    // `# ` starts a comment in a table, and `;` is either an EDN comment or an empty first cell.
    let is_edn = start.starts_with('#') && !start.starts_with("# ")
        || start.starts_with(';') && [":type", ":invoke"].iter().any(|keyword| text.contains(keyword));
    let format = match options.format {
        None | Some(Format::JsonLines)
            if start.starts_with('[') && (names.is_positional() || names.operations_path().is_some()) =>
        {
            Format::JsonLines
        }
        None if plume::is_plume(start) => return Ok(Detected::Plume),
        None | Some(Format::JsonLines) if dbcop::is_dbcop(text) => return Ok(Detected::Dbcop),
        Some(format) => format,
        None if is_edn || start.is_empty() || start.starts_with(['{', '[', '(']) => detect_format(text)?,
        None if jepsen_log::is_log(text) => Format::JepsenLog,
        None => match Table::read(text, names)? {
            Some(table) => return Ok(Detected::Records(Syntax::Table(table))),
            None => detect_format(text)?,
        },
    };
    Ok(match format {
        Format::JsonLines => Detected::Records(Syntax::Json(JsonFile::new(text, names)?)),
        Format::Edn => Detected::Records(Syntax::Edn(text)),
        Format::JepsenLog => Detected::JepsenLog,
    })
}

/// Reads decoded files, each with the offset at which its positions start.
fn read_texts(texts: &[(usize, &str)], options: &ReadOptions) -> ParseResult<Reading> {
    let mut files = Vec::new();
    // A client that did nothing leaves an empty file.
    let has_content = texts.iter().any(|(_, text)| !text.trim_start().is_empty());
    for &(start, text) in texts.iter().filter(|(_, text)| !has_content || !text.trim_start().is_empty()) {
        match detect(text, options).map_err(|error| error.map_offsets(|at| start + at))? {
            Detected::Records(Syntax::Textbook(_))
            | Detected::JepsenLog
            | Detected::Plume
            | Detected::Dbcop
                if texts.len() > 1 =>
            {
                return Err(RawError::expected(start, "JSON, EDN or a table, because the files are merged"));
            }
            Detected::Records(syntax) => files.push((start, syntax)),
            Detected::JepsenLog => return jepsen_log::parse(text, options),
            Detected::Plume => return plume::parse(text),
            Detected::Dbcop => return dbcop::parse(text),
        }
    }
    read_syntaxes(files, texts, None, options)
}

/// Reads files with named fields. `rest` has the further blocks of the only file, if `texts` is just its first.
fn read_syntaxes(
    mut files: Vec<(usize, Syntax<'_>)>,
    texts: &[(usize, &str)],
    rest: Option<Rest<'_>>,
    options: &ReadOptions,
) -> ParseResult<Reading> {
    let is_etcd = Source { files: &files, ..Source::default() }.starts_with(etcd::is_etcd);
    // The concatenated files of a report may mix single-line and indented objects.
    if is_etcd && let [(_, Syntax::Json(file))] = &mut *files {
        file.join_lines();
    }
    let mut settled = Vec::new();
    let result = read_records(&files, texts, rest, options, &mut settled);
    settled.retain(|field| !options.settled.contains(&field.rules));
    if !settled.is_empty() {
        // Blocks can be read only once.
        return if rest.is_some() {
            Err(RawError::expected(0, "the entire file"))
        } else {
            read_settled(texts, options, settled)
        };
    }

    let mut tables = files
        .iter()
        .filter_map(|(_, syntax)| if let Syntax::Table(table) = syntax { Some(table) } else { None });
    let times = tables.clone().find_map(Table::time_ambiguity);
    if let (Err(_), Some(times)) = (&result, &times)
        && rest.is_none()
        && let Ok(reading) = read_settled(texts, options, vec![times.other.clone()])
    {
        return Ok(reading);
    }

    let mut reading =
        result.map_err(|error| match files.iter().rfind(|(start, _)| *start <= error.at()) {
            Some((start, Syntax::Table(table))) if let Err(error) = table.validate() => {
                error.map_offsets(|at| start + at)
            }
            Some((start, Syntax::Table(table))) => {
                let found = table.describe(error.at() - start);
                error.or_found(found)
            }
            _ => error,
        })?;
    match &files[0].1 {
        Syntax::Edn(_) => reading.parsed.format = Format::Edn,
        Syntax::Textbook(textbook) => textbook.complete(&mut reading.parsed),
        Syntax::Table(_) => {
            reading.parsed.facts.notation = Notation::Table;
            if reading.may_have_appends {
                table::read_digits_as_strings(&mut reading.parsed.history);
            }
        }
        Syntax::Json(_) => {}
    }

    reading.ambiguities.open.extend(times.into_iter().chain(tables.clone().find_map(Table::value_ambiguity)));
    match tables.next() {
        Some(table) => reading.ambiguities.open.extend(table.key_ambiguity(&reading.parsed.history.keys)),
        None if options.names.field(naming::AS_NUMBER).or(options.names.field(naming::AS_TEXT)).is_some() => {
            return Err(RawError::expected(0, "a table, because the mapping gives a column a type")
                .note("remove the rules `as-number` and `as-text`"));
        }
        None => {}
    }
    Ok(reading)
}

/// Reads files with the rules of the interpretations that they have `settled`.
fn read_settled(
    texts: &[(usize, &str)],
    options: &ReadOptions,
    mut settled: Vec<Interpretation>,
) -> ParseResult<Reading> {
    let mut options = settled.iter().fold(options.clone(), |options, field| field.options(&options));
    options.settled.extend(settled.iter().map(|field| field.rules.clone()));
    let mut reading = read_texts(texts, &options)?;
    reading.parsed.notes.extend(settled.iter().map(|field| Note::Settled(field.premise.clone())));
    reading.ambiguities.settled.append(&mut settled);
    Ok(reading)
}

/// Applies the mapping, and reads the records as what the first of them describe.
fn read_records(
    files: &[(usize, Syntax<'_>)],
    texts: &[(usize, &str)],
    rest: Option<Rest<'_>>,
    options: &ReadOptions,
    settled: &mut Vec<Interpretation>,
) -> ParseResult<Reading> {
    let names = &options.names;
    let is_plain = options.raw || files.iter().any(|(_, syntax)| !matches!(syntax, Syntax::Edn(_)));
    let mut source = Source { files, is_plain, rest, ..Source::default() };
    source.has_porcupine_events = !options.raw
        && !names.declares_events()
        && source.starts_with(|row| porcupine_events::is_return(row).is_some());
    let mut is_positional = source.has_porcupine_events;
    let mut keeps_records = !names.renames();
    let mut options = options.clone();
    if names.needs_translation()
        || names.has_operation_fields() && events::detection::are_events(source, names)
    {
        source.is_plain = true;
        let translator = source.sample(names);
        is_positional |= translator.is_positional();
        keeps_records = names.only_ignores() && !translator.has_events();
        options.names = translator.reader_naming();
        source.mapping = Some(names);
    }
    source.has_templates = texts.len() == 1 && keeps_records && !options.raw && !source.has_porcupine_events;
    if is_positional && source.is_split() {
        return Err(order::missing_time_error(0));
    }
    let mut reading = raw::reader::parse_or(source, texts, &options, || {
        if source.starts_with(etcd::is_etcd) {
            etcd::parse(source, &options)
        } else if events::detection::are_events(source, &options.names) {
            events::parse(source, &options)
        } else {
            json_lines::parse(source, texts, &options, settled)
        }
    })?;
    if source.has_porcupine_events {
        json_lines::reassign_clients(&mut reading.parsed.history);
    }
    if is_positional {
        reading.parsed.history.time_unit = TimeUnit::EventIndex;
    }
    Ok(reading)
}

/// Detects the format from the first characters, or from an event line of a Jepsen log.
fn detect_format(text: &str) -> ParseResult<Format> {
    let mut significant = text.char_indices().filter(|(_, c)| !c.is_whitespace() && *c != ',');
    let Some((at, first)) = significant.next() else {
        return Err(RawError::expected(0, "at least one operation").found("an empty file"));
    };
    let second = significant.next().map(|(_, c)| c);
    let third = significant.next().map(|(_, c)| c);
    let (guess, certain) = match (first, second) {
        ('{', Some('"' | '}') | None) => (Some(Format::JsonLines), true),
        // A JSON array of objects.
        ('[', Some('{')) if third == Some('"') => (Some(Format::JsonLines), true),
        ('{', Some(':')) | ('[' | '(', Some('{' | ']' | ')') | None) => (Some(Format::Edn), true),
        ('{' | ';' | '#', _) | ('[' | '(', Some(';' | '#' | ':' | '[' | '(' | '-' | '0'..='9')) => {
            (Some(Format::Edn), false)
        }
        _ => (None, false),
    };
    // A log can start with arbitrary output, so an event line overrides an uncertain guess.
    if !certain && jepsen_log::is_log(text) {
        return Ok(Format::JepsenLog);
    }
    guess.ok_or_else(|| {
        RawError::expected(at, "a history in a supported format").note(
            "supported formats include JSON Lines, EDN, Jepsen logs, CSV with a header, \
             `r(key,value,session,transaction)`, `P1: W(x)1` and `A q.enq(x)`, but not schedules such as `r1[x]`",
        )
    })
}
