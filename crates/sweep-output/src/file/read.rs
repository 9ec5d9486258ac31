//! Reads a sweep file up to its last intact checkpoint.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read as _, Write};
use std::path::{Path, PathBuf};

use anachron_files::sweep_state_path;
use anachron_report::jsonl;
use anachron_vocabulary::Diagnostic;
use serde::Deserialize;

use super::{CHECKSUM_FIELD, Format, LineEnd, LineWriter, Prefix, StoredPrefix};
use crate::header::{Case, Header};
use crate::results::Progress;
use crate::samples::SavedRun;
use crate::tally::StoredTally;
use crate::{Error, migrate, records};

const MAX_LINE_BYTES: usize = 1 << 30;
const RUN_LINE_START: &[u8] = br#"{"v":1,"kind":"seed","#;
const SUMMARY_LINE_START: &[u8] = br#"{"v":1,"kind":"sweep","#;

/// The intact part of a sweep file.
#[allow(missing_docs)] // the names document the fields
pub struct StoredSweep {
    pub path: PathBuf,
    pub format: Format,
    pub header: Header,
    /// The last intact checkpoint, if there is one.
    pub progress: Option<Progress>,
    /// A description of the lines that are malformed or do not match their checksum, if there are any.
    pub corruption: Option<String>,
    /// Whether the last intact checkpoint is of kind `end`.
    has_end: bool,
    /// The intact part of the file that holds the checkpoints.
    pub(super) log: Prefix,
    /// The intact part of a CSV file that has a separate state file.
    pub(super) csv: Option<Prefix>,
}

/// A line of kind `checkpoint` or `end`. An unknown field is a sign of corruption.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Checkpoint {
    #[serde(rename = "v")]
    _version: u64,
    kind: String,
    complete: bool,
    next_seed: u64,
    /// The totals so far for each case in the header.
    sums: Vec<StoredTally>,
    /// The prefix of the separate CSV file that this checkpoint covers, if there is such a file.
    table: Option<StoredPrefix>,
    checksum: Option<String>,
}

enum Line {
    Record,
    Checkpoint(Checkpoint),
    /// Truncated JSON.
    Incomplete,
    Corrupted,
}

impl StoredSweep {
    /// Like [`read`](Self::read), but the file must exist.
    pub fn open(path: &Path) -> Result<Self, Error> {
        Self::read(path)?.ok_or_else(|| Error::NotFound(path.to_owned()))
    }

    /// Reads the sweep that writing to `path` would overwrite. Returns `None` unless `path` is a non-empty
    /// regular file.
    pub fn read_existing_output(path: &Path) -> Result<Option<Self>, Error> {
        if path.is_file() { Self::read(path) } else { Ok(None) }
    }

    /// Reads a sweep file. Returns `None` if it is missing or empty.
    pub fn read(path: &Path) -> Result<Option<Self>, Error> {
        let format = Format::from_path(path)?;
        let mut start = Vec::new();
        match File::open(path).and_then(|file| file.take(2).read_to_end(&mut start)) {
            Ok(0) => return Ok(None),
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            result => result.map_err(Error::reading(path))?,
        };
        if format == Format::JsonLines && !start.starts_with(b"{") {
            return Err(Error::NotASweep(path.to_owned()));
        }
        if format == Format::JsonLines || start == b"# " {
            return Ok(Some(Self::read_log(path, format)?.0));
        }
        let state_path = sweep_state_path(path);
        if !state_path.is_file() {
            return Err(Error::StateMissing(path.to_owned()));
        }
        let (mut stored, covered) = Self::read_log(&state_path, Format::JsonLines)?;
        let csv = verify_csv(path, covered.as_ref(), &stored.header).map_err(Error::reading(path))?;
        if csv.is_none() {
            stored.progress = None;
            stored.corruption = Some("its rows do not match their checksum".to_owned());
        }
        Ok(Some(Self { path: path.to_owned(), format, csv: Some(csv.unwrap_or_default()), ..stored }))
    }

    /// Reads the file that holds the checkpoints. Also returns the prefix of a separate CSV file that the
    /// last checkpoint covers.
    fn read_log(path: &Path, format: Format) -> Result<(Self, Option<StoredPrefix>), Error> {
        let read_error = Error::reading(path);
        let mut reader = BufReader::with_capacity(1 << 20, File::open(path).map_err(read_error)?);
        let mut line = Vec::new();
        let mut prefix = read_first_line(&mut reader, &mut line).map_err(read_error)?;
        let header = parse_header(path, &line, format)?;
        let (path, log) = (path.to_owned(), prefix.clone());
        let mut stored =
            Self { path, format, header, progress: None, corruption: None, has_end: false, log, csv: None };
        let (mut number, mut last_intact, mut covered) = (1_u64, 1_u64, None);
        while let Some(end) = read_line(&mut reader, &mut line).map_err(read_error)? {
            number += 1;
            match parse_line(&line, format, &prefix) {
                // A killed process can leave a partial line.
                Line::Record | Line::Incomplete if !end.has_line_feed => break,
                Line::Record => prefix.add_read_line(&line, end),
                Line::Checkpoint(mut checkpoint) => {
                    prefix.add_read_line(&line, end);
                    (stored.log, stored.has_end) = (prefix.clone(), checkpoint.kind == "end");
                    (last_intact, covered) = (number, checkpoint.table.take());
                    let progress = checkpoint.into_progress(&stored.header);
                    let invalid =
                        |reason: String| Error::Invalid { path: stored.path.clone(), reason: reason.into() };
                    stored.progress = Some(progress.map_err(invalid)?);
                }
                Line::Incomplete | Line::Corrupted => {
                    stored.corruption = Some(match number - last_intact {
                        1 => format!("line {number} is corrupted"),
                        _ => format!("at least one of lines {} to {number} is corrupted", last_intact + 1),
                    });
                    break;
                }
            }
        }
        Ok((stored, covered))
    }

    /// Returns whether there is nothing left to run or to write.
    pub fn is_final(&self) -> bool {
        self.corruption.is_none() && self.has_end && self.is_complete()
    }

    /// Returns whether the sweep has reached its last seed or its stop condition.
    pub fn is_complete(&self) -> bool {
        self.progress.as_ref().is_some_and(|progress| progress.is_complete)
    }

    /// Returns the first intact run record, if there is one.
    pub fn first_run(&self) -> io::Result<Option<SavedRun>> {
        let mut first = None;
        self.visit_runs(&mut |record| {
            first.get_or_insert_with(|| SavedRun::from_record(record));
            Ok(())
        })?;
        Ok(first.flatten())
    }

    /// Calls `visit` with each intact run record. That of a CSV file has a string for each column.
    pub(crate) fn visit_runs(
        &self,
        visit: &mut dyn FnMut(&serde_json::Value) -> io::Result<()>,
    ) -> io::Result<()> {
        let cells = |row: &[u8]| {
            let mut reader = csv::ReaderBuilder::new().has_headers(false).from_reader(row);
            reader.records().next().and_then(Result::ok).unwrap_or_default()
        };
        let names = cells(records::csv_header_row(&self.header).as_bytes());
        self.visit_lines(&mut |line| {
            visit(&match self.format {
                Format::JsonLines => serde_json::from_slice(line).unwrap_or_default(),
                Format::Csv => names.iter().zip(&cells(line)).collect(),
            })
        })
    }

    /// Copies the intact run records.
    pub(crate) fn copy_runs(&self, out: &mut LineWriter<impl Write>) -> io::Result<()> {
        self.visit_lines(&mut |line| out.write_line(line))
    }

    /// Calls `visit` with the line of each intact run record.
    fn visit_lines(&self, visit: &mut dyn FnMut(&[u8]) -> io::Result<()>) -> io::Result<()> {
        for_each_run(&self.path, self.csv.as_ref().unwrap_or(&self.log), self.format, &self.header, visit)
    }

    /// Writes the run records that belong in a file with another `format`, or with a `header` that has only some of the rows.
    pub fn convert_runs(
        &self,
        header: &Header,
        format: Format,
        out: &mut LineWriter<impl Write>,
    ) -> io::Result<()> {
        if format == self.format && header.cases.len() == self.header.cases.len() {
            return self.copy_runs(out);
        }
        // A CSV record does not name its values, but the file lists all rows in order.
        let mut in_order = self.header.cases.iter().cycle();
        self.visit_runs(&mut |record| {
            let own = in_order.next().filter(|_| self.format == Format::Csv);
            let is_own = |case: &&Case| own.map_or_else(|| case.may_have(record), |own| own == *case);
            let Some(case) = header.cases.iter().find(is_own) else { return Ok(()) };
            match (self.format, format) {
                (_, Format::JsonLines) => out.write_line(jsonl::line("seed", record.clone())),
                (Format::JsonLines, Format::Csv) if header.every_run => {
                    out.write_line(records::run_csv(header, case, record))
                }
                (Format::JsonLines, Format::Csv) => Ok(()),
                (Format::Csv, Format::Csv) => {
                    let cells = record.as_object().into_iter().flat_map(serde_json::Map::values);
                    out.write_line(records::csv_line(cells.map(records::unquoted)))
                }
            }
        })
    }
}

impl Checkpoint {
    fn into_progress(self, header: &Header) -> Result<Progress, String> {
        let tallies = self
            .sums
            .into_iter()
            .map(|stored| migrate::complete_tally(stored, header))
            .collect::<Result<Vec<_>, _>>();
        let tallies = tallies.map_err(|reason| format!("invalid totals: {reason}"))?;
        if tallies.len() != header.cases.len() {
            return Err("the totals do not match the variants and parameter values in the header".to_owned());
        }
        if !(header.first_seed..=header.end_seed).contains(&self.next_seed) {
            return Err("the totals do not match the seeds in the header".to_owned());
        }
        Ok(Progress { is_complete: self.complete, next_seed: self.next_seed, tallies })
    }
}

/// Calls `visit` with each run record in a prefix of a file.
pub(super) fn for_each_run(
    path: &Path,
    prefix: &Prefix,
    format: Format,
    header: &Header,
    visit: &mut dyn FnMut(&[u8]) -> io::Result<()>,
) -> io::Result<()> {
    let mut reader = BufReader::with_capacity(1 << 20, File::open(path)?.take(prefix.length_in_file()));
    let (mut line, upgrade, mut has_header_row) = (Vec::new(), migrate::csv_upgrader(header), false);
    while read_line(&mut reader, &mut line)?.is_some() {
        let is_run = match format {
            Format::JsonLines => line.starts_with(RUN_LINE_START),
            // The first line that is not a comment is the header row.
            Format::Csv => {
                header.every_run && !line.starts_with(b"# {") && std::mem::replace(&mut has_header_row, true)
            }
        };
        if is_run {
            if format == Format::Csv {
                upgrade(&mut line);
            }
            visit(&line)?;
        }
    }
    Ok(())
}

/// Reads a line without its end. Returns `None` at the end of the input.
fn read_line(reader: &mut impl BufRead, line: &mut Vec<u8>) -> io::Result<Option<LineEnd>> {
    // Growing a line in steps turns a lack of memory into an error.
    const STEP_BYTES: usize = 1 << 16;
    line.clear();
    loop {
        line.try_reserve(STEP_BYTES)?;
        if reader.take(STEP_BYTES as u64).read_until(b'\n', line)? < STEP_BYTES || line.ends_with(b"\n") {
            break;
        }
        if line.len() > MAX_LINE_BYTES {
            return Err(io::Error::other(format!(
                "a line exceeds the limit of {} MiB",
                MAX_LINE_BYTES >> 20
            )));
        }
    }
    let length = line.len();
    let has_line_feed = line.pop_if(|last| *last == b'\n').is_some();
    let has_carriage_return = line.pop_if(|last| *last == b'\r').is_some();
    Ok((length > 0).then_some(LineEnd { has_carriage_return, has_line_feed }))
}

/// Reads the first line of a file, and returns the prefix that consists of it.
fn read_first_line(reader: &mut impl BufRead, line: &mut Vec<u8>) -> io::Result<Prefix> {
    let end = read_line(reader, line)?.unwrap_or_default();
    let mut prefix = Prefix::default();
    prefix.add_read_line(line, end);
    Ok(prefix)
}

/// Returns the JSON in a line, or `None` for a CSV record.
fn json_part(line: &[u8], format: Format) -> Option<&[u8]> {
    if format == Format::Csv { line.strip_prefix(b"# ") } else { Some(line) }
}

fn parse_header(path: &Path, line: &[u8], format: Format) -> Result<Header, Error> {
    let invalid = |reason: Diagnostic| Error::Invalid { path: path.to_owned(), reason };
    let fields: serde_json::Value =
        json_part(line, format).and_then(|json| serde_json::from_slice(json).ok()).unwrap_or_default();
    match fields["v"].as_u64().filter(|_| fields["kind"] == "header") {
        None => Err(Error::NotASweep(path.to_owned())),
        Some(1) => match serde_json::from_value::<Header>(fields) {
            Ok(mut header) if header.is_consistent() => {
                migrate::complete_header(&mut header);
                Ok(header)
            }
            Ok(_) => Err(invalid("invalid header: its seeds or variants are inconsistent".into())),
            Err(error) => Err(invalid(format!("invalid header: {error}").into())),
        },
        Some(version) => Err(invalid(
            Diagnostic::new(format!("unsupported sweep format version {version}"))
                .with_hint("this build reads version 1; upgrade Anachron"),
        )),
    }
}

/// Classifies the line that follows `before`, and verifies its checksum if it has one.
fn parse_line(line: &[u8], format: Format, before: &Prefix) -> Line {
    let json = json_part(line, format)
        .filter(|json| !json.starts_with(RUN_LINE_START) && !json.starts_with(SUMMARY_LINE_START));
    let Some(json) = json else { return Line::Record };
    let checkpoint: Checkpoint = match serde_json::from_slice(json) {
        Ok(checkpoint) => checkpoint,
        Err(error) if error.is_eof() => return Line::Incomplete,
        Err(_) => return Line::Corrupted,
    };
    let is_intact = checkpoint.checksum.as_ref().is_none_or(|checksum| {
        let unclosed = json.strip_suffix(format!("{CHECKSUM_FIELD}{checksum}\"}}").as_bytes());
        unclosed.is_some_and(|unclosed| before.clone().with_line(unclosed).checksum() == *checksum)
    });
    let is_known = matches!(checkpoint.kind.as_str(), "checkpoint" | "end");
    if is_intact && is_known { Line::Checkpoint(checkpoint) } else { Line::Corrupted }
}

/// Returns the `covered` prefix of a CSV file, or `None` if that prefix has changed. Before the first checkpoint,
/// `covered` is `None` and only the header row is verified.
fn verify_csv(path: &Path, covered: Option<&StoredPrefix>, header: &Header) -> io::Result<Option<Prefix>> {
    let mut reader = BufReader::with_capacity(1 << 20, File::open(path)?);
    let mut line = Vec::new();
    let mut prefix = read_first_line(&mut reader, &mut line)?;
    let Some(covered) = covered else {
        return Ok(migrate::is_csv_header_row(&line, header).then_some(prefix));
    };
    while prefix.bytes < covered.bytes
        && let Some(end) = read_line(&mut reader, &mut line)?
    {
        prefix.add_read_line(&line, end);
    }
    Ok((prefix.to_stored() == *covered).then_some(prefix))
}
