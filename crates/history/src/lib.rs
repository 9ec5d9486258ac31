//! Histories of client operations: their calls, returns and real-time order.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! A history is the checker's only input. Histories from the simulator and from real systems have the same
//! representation.
//!
//! In real-time order (Herlihy and Wing 1990, section 2), operation i precedes j only if i returned strictly
//! before j was called. Operations with equal timestamps are concurrent. An operation with an unknown outcome
//! never returns.
//!
//! See [`format`](mod@format) for reading and writing history files.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Reading JSON, EDN and tables as records with positions | `format/source.rs` |
//! | Reading the notations of lectures as the same records | `format/textbook/` |
//! | Finding a record's fields from a mapping | `format/naming.rs` |
//! | Inferring them without a mapping | `format/dialect.rs` and `format/events.rs` |
//! | Telling a missing key from a timeout | `format/error_texts.rs`, `format/zeros.rs`, `format/guesses/` and `format/rereading.rs` |
//! | Pairing calls with returns | `format/pairer.rs` |
//! | The `Reading`, with its assumptions and ignored fields | `format/interpreter.rs` |
//! | Remembering the layouts of records, so that most skip the general parser | `format/template.rs` |
//! | Reading a large file in blocks. After an error or a contradiction, it is read again as a whole. | `format/blocks.rs` and `format/pairing/batches.rs` |
//! | Operations that are passed to the checker uninterpreted | `format/raw.rs` |

mod compact;
pub mod elements;
pub mod format;
mod kinds;
mod names;
mod record;
mod responses;
mod servers;
pub mod shell;
pub mod staleness;
pub mod stores;
mod successes;

pub use compact::{CompactEffect, CompactOperation, CompactReader};
pub use format::{
    Decoder, FaultBand, FaultEvent, Format, Keys, LineReader, Naming, NamingError, Note, ParseError, Parsed,
    ParsedLine, ReadOptions, Reading, fault_bands, parse, parse_with, read, write_json_lines,
    write_operations,
};
pub use kinds::{Kinds, is_observer, returns_element};
pub use names::Names;
pub use record::{History, Malformed, Record, TimeUnit, Timestamp};
pub use responses::{ResponseStats, describe_unanswered, unanswered_clients};
pub use servers::Servers;
pub use successes::Successes;
