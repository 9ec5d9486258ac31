//! Reads the file of an earlier sweep, as far as it is certain.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read as _, Write};
use std::path::{Path, PathBuf};

use super::super::lines;
use super::super::tally::Tally;
use super::{CHECKSUM, Format, Header, Lines, State, Sum, WrittenState, WrittenTable};
use crate::exit::Failure;
use crate::target::{shown, state_of};

/// What a file of an earlier sweep holds.
pub(in super::super::super) struct Earlier {
    pub(super) path: PathBuf,
    pub(super) format: Format,
    pub header: Header,
    /// How far it is for certain; nothing if it was killed before the first checkpoint.
    pub state: Option<State>,
    /// True if it ends with a summary, and not with a checkpoint.
    is_summed_up: bool,
    /// Which lines are not as they were written. What stands before them is certain.
    pub damage: Option<String>,
    /// What is certain of the lines that the state stands in.
    pub(super) log: Sum,
    /// What is certain of a table that has rows only; its state lies beside it.
    pub(super) table: Option<Sum>,
}

/// A checkpoint, or an end.
struct Frame {
    state: State,
    is_end: bool,
    table: Option<WrittenTable>,
}

/// Why a line is none that a sweep has written.
enum Wrong {
    /// It ends too early.
    Short,
    /// It is not as it was.
    Damaged,
    /// It is as it was, and makes no sense here.
    Senseless(String),
}

impl Earlier {
    /// Reads a file as far as it is certain. Nothing if there is none, or an empty one.
    pub(in super::super::super) fn read(path: &Path) -> Result<Option<Self>, Failure> {
        let format = Format::of(path)?;
        let unreadable = |error: io::Error| Failure::unreadable(path, &error);
        let mut start = Vec::new();
        match File::open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            opened => opened.and_then(|file| file.take(2).read_to_end(&mut start)).map_err(unreadable)?,
        };
        if start.is_empty() {
            return Ok(None);
        }
        if format == Format::JsonLines || start == b"# " {
            return Self::of_log(path, path, format).map(Some);
        }
        let beside = state_of(path);
        if !beside.is_file() {
            let problem = format!(
                "`{}` is not a sweep file, or its state file `{}` is missing",
                shown(path),
                shown(&beside)
            );
            return Err(
                Failure::usage(problem).with_hint("keep a sweep's CSV file and its state file together")
            );
        }
        let mut earlier = Self::of_log(path, &beside, Format::JsonLines)?;
        earlier.format = format;
        Ok(Some(earlier))
    }

    /// Reads the lines that say how far it is. They may stand among others.
    fn of_log(path: &Path, log: &Path, format: Format) -> Result<Self, Failure> {
        let wrong = |why: &str| Failure::usage(format!("{}: {why}", shown(log)));
        let unreadable = |error: io::Error| Failure::unreadable(log, &error);
        let mut reader = BufReader::with_capacity(1 << 20, File::open(log).map_err(unreadable)?);
        let mut line = Vec::new();
        let mut next = |line: &mut Vec<u8>| read_line(&mut reader, line).map_err(unreadable);
        next(&mut line)?;
        let header = header(&line, format).map_err(|why| wrong(&why))?;
        let mut reached = Sum::default();
        reached.line(&line);
        let mut earlier = Self {
            path: path.to_owned(),
            format,
            header,
            state: None,
            is_summed_up: false,
            damage: None,
            log: reached.clone(),
            table: None,
        };
        let mut table = None;
        let (mut number, mut certain) = (1_u64, 1_u64);
        while let Some(is_cut_off) = next(&mut line)? {
            number += 1;
            match frame(&line, format, &reached, &earlier.header) {
                Ok(Some(frame)) => {
                    reached.line(&line);
                    (earlier.state, earlier.is_summed_up) = (Some(frame.state), frame.is_end);
                    (earlier.log, table, certain) = (reached.clone(), frame.table, number);
                }
                // What a kill has left.
                Ok(None) | Err(Wrong::Short) if is_cut_off => break,
                Ok(None) => reached.line(&line),
                Err(Wrong::Senseless(why)) => return Err(wrong(&why)),
                Err(Wrong::Short | Wrong::Damaged) => {
                    earlier.damage = Some(match number - certain {
                        1 => format!("line {number} is corrupted"),
                        _ => format!("at least one of lines {} to {number} is corrupted", certain + 1),
                    });
                    break;
                }
            }
        }
        if path != log {
            let found = rows(path, table.as_ref(), &earlier.header);
            let found = found.map_err(|error| Failure::unreadable(path, &error))?;
            if found.is_none() {
                (earlier.state, earlier.damage) =
                    (None, Some("its rows do not match their checksum".to_owned()));
            }
            earlier.table = Some(found.unwrap_or_default());
        }
        Ok(earlier)
    }

    /// True if there is nothing left to do, nor to write.
    pub(in super::super::super) fn is_whole(&self) -> bool {
        self.damage.is_none() && self.is_summed_up && self.is_complete()
    }

    /// True if it has all its seeds.
    pub(in super::super::super) fn is_complete(&self) -> bool {
        self.state.as_ref().is_some_and(|state| state.complete)
    }

    /// Writes the runs of this file.
    pub(super) fn copy_runs<W: Write>(&self, out: &mut Lines<W>) -> io::Result<()> {
        let certain = self.table.as_ref().unwrap_or(&self.log);
        copy_runs(&self.path, certain.bytes, self.format, &self.header, out)
    }
}

/// Writes the runs that stand in the first so many bytes of a file.
pub(super) fn copy_runs<W: Write>(
    path: &Path,
    bytes: u64,
    format: Format,
    header: &Header,
    out: &mut Lines<W>,
) -> io::Result<()> {
    let mut reader = BufReader::with_capacity(1 << 20, File::open(path)?.take(bytes));
    let (mut line, columns) = (Vec::new(), lines::csv_columns(header));
    while read_line(&mut reader, &mut line)?.is_some() {
        let is_run = match format {
            Format::JsonLines => line.starts_with(br#"{"v":1,"kind":"seed","#),
            Format::Csv => header.every_run && !line.starts_with(b"# {") && line != columns.as_bytes(),
        };
        if is_run {
            out.line(&line)?;
        }
    }
    Ok(())
}

/// The next line without its line feed, and whether it had none. Nothing at the end.
fn read_line(reader: &mut impl BufRead, line: &mut Vec<u8>) -> io::Result<Option<bool>> {
    line.clear();
    let read = reader.read_until(b'\n', line)?;
    let is_cut_off = line.last() != Some(&b'\n');
    if !is_cut_off {
        line.pop();
    }
    Ok((read > 0).then_some(is_cut_off))
}

/// What a file is about, as its first line says.
fn header(line: &[u8], format: Format) -> Result<Header, String> {
    let text = if format == Format::Csv { line.strip_prefix(b"# ").unwrap_or(line) } else { line };
    let fields: serde_json::Value = serde_json::from_slice(text).unwrap_or_default();
    if fields["kind"] != "header" || !fields["v"].is_u64() {
        return Err("not a sweep file\nhint: sweep files are written by `anachron sweep --out`".to_owned());
    }
    if fields["v"] != 1 {
        let version = &fields["v"];
        return Err(format!(
            "unsupported sweep format version {version}\nhint: this build reads version 1; upgrade Anachron"
        ));
    }
    serde_json::from_value(fields).map_err(|error| format!("invalid header: {error}"))
}

/// The checkpoint or the end that a line is; nothing if it is a run, a summary or a row.
fn frame(line: &[u8], format: Format, before: &Sum, header: &Header) -> Result<Option<Frame>, Wrong> {
    let text = match format {
        Format::JsonLines => line,
        Format::Csv => match line.strip_prefix(b"# ") {
            Some(text) => text,
            None => return Ok(None),
        },
    };
    if text.starts_with(br#"{"v":1,"kind":"seed","#) || text.starts_with(br#"{"v":1,"kind":"sweep","#) {
        return Ok(None);
    }
    let written: WrittenState = serde_json::from_slice(text)
        .map_err(|error| if error.is_eof() { Wrong::Short } else { Wrong::Damaged })?;
    let is_as_written = written.checksum.as_ref().is_none_or(|checksum| {
        let open = text.strip_suffix(format!("{CHECKSUM}{checksum}\"}}").as_bytes());
        open.is_some_and(|open| before.sealed(open) == *checksum)
    });
    if !is_as_written || !["checkpoint", "end"].contains(&&*written.kind) {
        return Err(Wrong::Damaged);
    }
    let tallies = written.sums.into_iter().map(Tally::try_from).collect::<Result<Vec<_>, _>>();
    let tallies = tallies.map_err(|why| Wrong::Senseless(format!("invalid totals: {why}")))?;
    if tallies.len() != header.arms.len() {
        let why = "the totals do not match the variants and configurations in the header";
        return Err(Wrong::Senseless(why.to_owned()));
    }
    let state = State { complete: written.complete, next_seed: written.next_seed, tallies };
    Ok(Some(Frame { state, is_end: written.kind == "end", table: written.table }))
}

/// What a table comes to as far as its state counts it; nothing if it is another one. Before the first checkpoint only the names
/// of the columns count.
fn rows(path: &Path, counted: Option<&WrittenTable>, header: &Header) -> io::Result<Option<Sum>> {
    let mut reader = BufReader::with_capacity(1 << 20, File::open(path)?);
    let (mut line, mut sum) = (Vec::new(), Sum::default());
    read_line(&mut reader, &mut line)?;
    let has_columns = line == lines::csv_columns(header).as_bytes();
    sum.line(&line);
    let Some(counted) = counted else { return Ok(has_columns.then_some(sum)) };
    while sum.bytes < counted.bytes && read_line(&mut reader, &mut line)?.is_some() {
        sum.line(&line);
    }
    let found = WrittenTable { bytes: sum.bytes, checksum: sum.checksum() };
    Ok((found == *counted).then_some(sum))
}
