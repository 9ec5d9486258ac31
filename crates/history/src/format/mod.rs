//! Reads histories in the native format and in those of other tools, and writes the native format.
//!
//! The format is detected from the content:
//!
//! | input | module |
//! |---|---|
//! | native JSON Lines and Go's `porcupine.Operation` | `json_lines`; written by [`write_json_lines`] |
//! | Jepsen's and Knossos's events in EDN; Porcupine's key-value data | `edn_history` |
//! | Jepsen's console log and `history.txt` | `jepsen_log` |
//! | Jepsen's events in JSON | `json_events` |
//! | Porcupine's events in JSON | `porcupine_events` |
//! | etcd's robustness tests | `etcd` |
//! | CSV and other tables | `table` |
//! | `r(key,value,session,transaction)` lines | `plume` |
//! | dbcop's JSON | `dbcop` |
//!
//! For any input, the result is either a history that passes [`History::validate`] or an error with a line
//! and column. Time and memory grow with the length of the input, and the stack depth is bounded. Nothing
//! that looks like an operation is skipped silently. A file without operations is an error, except for EDN
//! that is explicitly empty (`[]`) or has only nemesis events.
//!
//! A history without timestamps has a call time and a return time of 0 in every record, lists each client's
//! records in session order, and comes with [`Note::NoClock`].
//!
//! [`LineReader`] reads an unbounded stream of native JSON Lines.

mod aliases;
mod arguments;
mod bank;
mod canonical;
mod clockless;
mod completions;
mod conditions;
mod dbcop;
mod details;
mod dialect;
mod disambiguate;
mod edn;
mod edn_atom;
mod edn_field;
mod edn_history;
mod encoding;
mod error;
#[doc(hidden)]
pub mod etcd;
mod gzip;
mod ignored;
mod jepsen_log;
mod json;
mod json_argument;
mod json_events;
mod json_fields;
mod json_lines;
mod json_objects;
mod json_operation;
mod json_result;
mod json_steps;
mod json_write;
mod keys;
mod naming;
mod nemesis;
mod note;
mod offsets;
mod order;
mod pairing;
mod plume;
mod porcupine_events;
#[doc(hidden)]
pub mod raw;
mod registers;
mod results;
mod rewrite;
mod steps;
mod stream;
mod table;
mod timestamp;
mod unmodelled;
mod updates;
mod verb;
mod versions;
#[doc(hidden)]
pub mod watch;

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use anachron_vocabulary::Value;

pub use encoding::Decoder;
pub use error::ParseError;
#[doc(hidden)]
pub use ignored::strict_hint;
pub use json_write::{write_json_lines, write_operations};
pub use keys::{Keys, UnknownKeys};
pub use naming::{Alternative, AlternativeKind, Naming, NamingError, alternatives, propose_mapping};
pub use nemesis::{FaultBand, FaultEvent, fault_bands};
pub use note::{Note, observe_failed_cas};
pub use pairing::FailedCas;
pub use stream::{LineReader, ParsedLine};

pub use crate::renamed::format::*;
use crate::{History, Servers, TimeUnit};
use error::{ParseResult, RawError};
use json_lines::JsonFile;
use json_objects::Layout;
use naming::translate::Translation;
use pairing::PairedHistory;
use table::Table;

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
    /// The faults that the test's nemesis injected, in time order.
    pub faults: Vec<FaultEvent>,
    /// The server that responded to each operation, if the file records it.
    pub servers: Servers,
}

impl Parsed {
    /// Returns the name of the file's format, including the formats that [`Format`] does not distinguish.
    pub fn format_name(&self) -> &'static str {
        let name = |note: &Note| match note {
            Note::Table(_) => Some("table"),
            Note::Plume => Some("plume"),
            Note::Dbcop => Some("dbcop"),
            _ => None,
        };
        self.notes.iter().find_map(name).unwrap_or(self.format.name())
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
    #[doc(hidden)]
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
    /// Whether to add [`Note::InferredRules`].
    records_inference: bool,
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
    let decoded = encoding::decode_file(bytes)?;
    let text = &*decoded.text;
    let mut parsed = parse_text(text, options).map_err(|mut error| {
        let unmatched = naming::unmatched_rule(&options.names, text, &[]);
        error.note = unmatched
            .into_iter()
            .chain(error.note.take())
            .reduce(|first, second| first + "\nhint: " + &second);
        error
    })?;
    match naming::unmatched_rule(&options.names, text, &parsed.notes) {
        Some(problem) if options.strict || options.records_inference => {
            let error = RawError::expected(0, "every rule of the mapping to match the file")
                .found("one that does not");
            return Err(error.note(problem).locate(text));
        }
        problem => parsed.notes.extend(problem.map(Note::UnmatchedRule)),
    }
    ignored::require_declared(&parsed.notes, options.strict, text).map_err(|error| error.locate(text))?;
    parsed
        .notes
        .extend(Some(options.names.ignored()).filter(|paths| !paths.is_empty()).map(Note::DeclaredIgnored));
    if decoded.truncated {
        // A Plume file stores its sessions one after another, so the surviving reads may have observed writes
        // that were lost in the truncation.
        if parsed.notes.contains(&Note::Plume) {
            let error = RawError::expected(decoded.text.len(), "the rest of the compressed file");
            return Err(error
                .note("a history without timestamps must be complete to be checked")
                .locate(&decoded.text));
        }
        parsed.notes.push(Note::PackedFileCut);
    }
    Ok(parsed)
}

/// Returns the names and values of a JSON object or an EDN map, or `None` for any other value.
#[doc(hidden)]
pub fn members(map: &Value) -> Option<Vec<(String, Value)>> {
    Some(edn::map_entries(map)?.into_iter().map(|(name, value)| (keys::key_name(&name), value)).collect())
}

/// Parses decoded text with the appropriate reader. Plume files, dbcop files and tables have no [`Format`] of
/// their own, so they can only be detected from the content.
fn parse_text(text: &str, options: &ReadOptions) -> Result<Parsed, ParseError> {
    let locate = |error: RawError| error.locate(text);
    let start = text.trim_start();
    if matches!(options.format, None | Some(Format::JsonLines))
        && options.names.is_positional()
        && start.starts_with('[')
    {
        return parse_as(Format::JsonLines, text, options).map_err(locate);
    }
    if options.format.is_none() && plume::is_plume(start) {
        return plume::parse(text).map(|paired| paired.into_parsed(Format::JsonLines)).map_err(locate);
    }
    if matches!(options.format, None | Some(Format::JsonLines)) && dbcop::is_dbcop(text) {
        return dbcop::parse(text).map(|paired| paired.into_parsed(Format::JsonLines)).map_err(locate);
    }
    if matches!(options.format, None | Some(Format::JepsenLog))
        && start.starts_with('{')
        && let Some((log, truncation)) = jepsen_log::json::unwrap_log(text)
    {
        let mut parsed = parse_as(Format::JepsenLog, &log, options).map_err(|error| error.locate(&log))?;
        parsed.notes.extend(truncation);
        return Ok(parsed);
    }
    // `# ` starts a comment in a table, and `;` is either an EDN comment or an empty first cell.
    let is_edn = start.starts_with('#') && !start.starts_with("# ")
        || start.starts_with(';') && [":type", ":invoke"].iter().any(|keyword| text.contains(keyword));
    let format = match options.format {
        Some(format) => format,
        None if is_edn || start.is_empty() || start.starts_with(['{', '[', '(']) => {
            detect_format(text).map_err(locate)?
        }
        None if jepsen_log::is_log(text) => Format::JepsenLog,
        None => match Table::read(text, &options.names).map_err(locate)? {
            Some(table) => {
                let parsed = parse_as(Format::JsonLines, &table.json, options);
                let mut parsed = parsed.map_err(|error| locate(table.translate(error)))?;
                parsed.notes.extend(table.notes());
                return Ok(parsed);
            }
            None => detect_format(text).map_err(locate)?,
        },
    };
    parse_as(format, text, options).map_err(locate)
}

fn parse_as(format: Format, text: &str, options: &ReadOptions) -> ParseResult<Parsed> {
    let Some(translation) = Translation::of(format, text, options)? else {
        return raw::reader::parse_or(format, text, options, || parse_built_in(format, text, options));
    };
    let parsed = parse_as(Format::JsonLines, &translation.text, &translation.options);
    let mut parsed = Parsed { format, ..parsed.map_err(|error| translation.locate(error))? };
    translation.add_notes(&mut parsed.notes);
    if translation.is_positional() {
        parsed.history.time_unit = TimeUnit::EventIndex;
    }
    Ok(parsed)
}

fn parse_built_in(format: Format, text: &str, options: &ReadOptions) -> ParseResult<Parsed> {
    Ok(match format {
        Format::JsonLines => {
            let JsonFile { mut paired, servers, truncated } = read_json(text, options)?;
            paired.notes.extend(
                truncated.then(|| Note::LastLineCut { line: error::count_newlines(text.trim_end()) + 1 }),
            );
            Parsed { servers, ..paired.into_parsed(format) }
        }
        Format::JepsenLog => jepsen_log::parse(text, options)?.into_parsed(format),
        Format::Edn => edn_history::parse(text, options)?.into_parsed(format),
    })
}

impl PairedHistory {
    fn into_parsed(self, format: Format) -> Parsed {
        let Self { history, faults, notes, initial_hint } = self;
        // A log with offsets starts empty, so no other initial value should be suggested for the register
        // that represents it.
        let initial_hint = initial_hint.or_else(|| notes.contains(&Note::Log).then_some(Value::Null));
        let initial_hint = initial_hint.or_else(|| updates::implied_zero(&history));
        Parsed { history, format, initial_hint, notes, faults, servers: Servers::default() }
    }
}

/// Parses a JSON file with the reader that matches its first objects.
fn read_json(text: &str, options: &ReadOptions) -> ParseResult<JsonFile> {
    let (layout, text) = Layout::detect(text);
    let (others, layout, text) = match json_objects::unwrap_history(&text, layout) {
        Some(array) => {
            (json_objects::wrapper_fields(&text, layout, &array), Layout::Array, Cow::Owned(array))
        }
        None => (Vec::new(), layout, text),
    };
    let mut file = match json_objects::first(&text, layout) {
        Some(json) if porcupine_events::is_event(&json) => porcupine_events::parse(&text, layout, options),
        Some(json) if etcd::is_etcd(&json) => etcd::parse(&text, layout, options),
        _ if contains_events(&text, layout, options) => json_events::parse(&text, layout, options),
        _ => json_lines::parse(&text, layout, options),
    }?;
    ignored::add_ignored(&mut file.paired.notes, ignored::wrapper_note(&others, &options.names));
    Ok(file)
}

/// Returns whether the file contains events rather than operations. Leading objects that are neither are
/// skipped.
fn contains_events(text: &str, layout: Layout, options: &ReadOptions) -> bool {
    let mut is_event = None;
    // Return a dummy error to stop at the first object that is either an event or an operation.
    let _ = json_objects::for_each(text, layout, |json| {
        is_event = json_events::is_event(text, json.clone(), &options.names);
        match is_event {
            Some(_) => Err(RawError::expected(json.at, "nothing more")),
            None => json.skip(),
        }
    });
    is_event == Some(true)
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
            "supported formats include JSON Lines, EDN, Jepsen logs, CSV tables with a header row, and \
             `r(key,value,session,transaction)` lines",
        )
    })
}
