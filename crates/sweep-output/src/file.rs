//! The format of sweep files.
//!
//! ```text
//! {"v":1,"kind":"header","engine":3,"scenario":"…","digest":"…","first_seed":0,"end_seed":1000,…}
//! {"v":1,"kind":"seed",…}          one per failed run, or one per run with `every_run`
//! {"v":1,"kind":"sweep",…}         one per row
//! {"v":1,"kind":"end","complete":true,"next_seed":1000,"sums":[…],"checksum":"…"}
//! ```
//!
//! A running sweep appends a `checkpoint` every second, with the same fields as `end`. Lines after the last
//! checkpoint are ignored, and resuming truncates them. A complete file is rewritten without checkpoints,
//! which makes it deterministic. A `checksum` covers all earlier lines, and its own line up to that field.
//! It ignores a carriage return before a line feed, which Git adds on Windows.
//!
//! A CSV file holds only records. Its header and checkpoints are in `FILE.csv.state`, with the length and
//! checksum of the records that they cover. Files from engine versions 1 and 2 have no checksums, and their
//! CSV files hold the header and checkpoints as `# ` comments.

mod entry;
mod read;
mod write;

use std::hash::Hasher as _;
use std::io::{self, Write};
use std::path::Path;

use anachron_report::jsonl;
use anachron_trace::FingerprintHasher;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::header::Header;
use super::results::Progress;
use super::tally::StoredTally;
use super::{Error, Results, records};
pub(super) use entry::{parse_cause, parse_entry};
pub use read::StoredSweep;
pub use write::{Appender, SweepFile};

/// The text before a checkpoint's checksum, which is its last field.
const CHECKSUM_FIELD: &str = ",\"checksum\":\"";

/// The format of a sweep file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names document the variants
pub enum Format {
    JsonLines,
    Csv,
}

impl Format {
    fn from_path(path: &Path) -> Result<Self, Error> {
        match path.extension().map(|extension| extension.to_string_lossy().to_ascii_lowercase()).as_deref() {
            Some("csv") => Ok(Self::Csv),
            None | Some("jsonl" | "ndjson" | "json") => Ok(Self::JsonLines),
            Some(_) => Err(Error::Extension(path.to_owned())),
        }
    }

    fn first_line(self, header: &Header) -> String {
        match self {
            Self::JsonLines => jsonl::line("header", json!(header)),
            Self::Csv => records::csv_header_row(header),
        }
    }
}

/// The characters that follow a line in a file.
#[derive(Clone, Copy, Default)]
struct LineEnd {
    has_carriage_return: bool,
    has_line_feed: bool,
}

/// The length and running checksum of the first lines of a file.
#[derive(Clone, Default)]
struct Prefix {
    /// The length without the carriage returns.
    bytes: u64,
    carriage_returns: u64,
    hasher: FingerprintHasher,
}

impl Prefix {
    /// Returns this prefix extended by a line, which is given without its line feed.
    fn with_line(mut self, line: &[u8]) -> Self {
        self.add_line(line);
        self
    }

    fn add_line(&mut self, line: &[u8]) {
        self.hasher.write(line);
        self.bytes += line.len() as u64 + 1;
    }

    /// Adds a line that has been read from a file.
    fn add_read_line(&mut self, line: &[u8], end: LineEnd) {
        self.add_line(line);
        self.carriage_returns += u64::from(end.has_carriage_return);
    }

    fn length_in_file(&self) -> u64 {
        self.bytes + self.carriage_returns
    }

    fn checksum(&self) -> String {
        self.hasher.fingerprint().to_string()
    }

    fn to_stored(&self) -> StoredPrefix {
        StoredPrefix { bytes: self.bytes, checksum: self.checksum() }
    }
}

/// The prefix of a CSV file that a checkpoint covers.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
struct StoredPrefix {
    bytes: u64,
    checksum: String,
}

/// Writes lines and keeps track of their checksum.
pub struct LineWriter<W> {
    out: W,
    written: Prefix,
}

impl<W: Write> LineWriter<W> {
    fn write_line(&mut self, line: impl AsRef<[u8]>) -> io::Result<()> {
        self.written.add_line(line.as_ref());
        self.out.write_all(line.as_ref())?;
        self.out.write_all(b"\n")
    }

    fn write_summaries(&mut self, format: Format, results: &Results) -> io::Result<()> {
        results.rows().try_for_each(|row| match format {
            Format::JsonLines => self.write_line(row.to_json()),
            Format::Csv if results.header.every_run => Ok(()),
            Format::Csv => self.write_line(records::summary_csv(row)),
        })
    }

    /// Writes a line of kind `checkpoint` or `end`. In a state file, `csv` is the prefix of the CSV file that
    /// the checkpoint covers.
    fn write_checkpoint(&mut self, kind: &str, progress: &Progress, csv: Option<&Prefix>) -> io::Result<()> {
        let sums: Vec<StoredTally> = progress.tallies.iter().map(StoredTally::from).collect();
        let mut fields =
            json!({ "complete": progress.is_complete, "next_seed": progress.next_seed, "sums": sums });
        if let Some(csv) = csv {
            fields["table"] = json!(csv.to_stored());
        }
        let line = jsonl::line(kind, fields);
        let unclosed = line.strip_suffix('}').expect("the line is an object");
        let checksum = self.written.clone().with_line(unclosed.as_bytes()).checksum();
        self.write_line(format!("{unclosed}{CHECKSUM_FIELD}{checksum}\"}}"))
    }
}
