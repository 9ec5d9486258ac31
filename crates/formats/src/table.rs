//! Reads a table, such as a CSV file, that has a header and one operation or event per row.
//!
//! ```text
//! client,op,value,start,end
//! 0,write,7,10,20
//! ```
//!
//! Each row is a record, so a column may have any name that a field may have. A key or a client is its text, and
//! [`values`] gives all arguments and results one type.
//!
//! # Accepted syntax
//!
//! Cells are separated by commas, semicolons, tabs, pipes (`|`) or spaces, and quoted as in RFC 4180. Excel's `sep=` line, up to
//! ten title lines above the header, and empty rows and columns are accepted. Times may have decimal commas and thousands
//! separators, but must not be rounded (`1.71457E+18`).
//!
//! If `1` is written and `1.0` is read, they are equal. The table is ambiguous if both are written, or if it has another unusual
//! spelling of a number, such as `0e41`, which may be a hexadecimal word. If a gzip file is truncated, the last row is dropped
//! unless it has a line end.
//!
//! Lines that start with `# `, `//` or `--` are comments, so quote a first cell that starts with one of these. If the first
//! column holds keys or values, a complete row without a space after `//` or `--`, such as `--x,write,7`, is rejected as
//! ambiguous.

mod column;
mod keys;
mod numbers;
mod rows;
mod values;

use std::cell::OnceCell;

use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Data, Node, Notation, Row};
use column::{Column, Content};
use numbers::{DecimalMark, Evidence, require_full_precision};
use rows::{Cell, Separator, line, next_line};
use values::{ValueType, read_json};
pub(super) use values::{is_null_word, read_digits_as_strings};

use super::aliases::{ranks, timestamp_rank};
use super::json_fields::Field;
use super::naming::names_option;
use super::pairing::EventType;
use super::source::Visit;
use super::verb::Verb;
use super::{Ambiguity, Naming, Note};

/// The maximum length of a header, in bytes.
const MAX_HEADER_LENGTH: usize = 10_000;

/// The maximum number of title lines above the header.
const MAX_TITLE_LINES: usize = 10;

/// The number of rows that show the types of a table which is read in blocks.
const SAMPLED_ROWS: usize = 100;

/// A table whose header has been read. What depends on all of its rows is determined when a cell first needs it.
pub(super) struct Table<'a> {
    text: &'a str,
    header: Header,
    /// Whether the text is only a part of the table.
    is_block: bool,
    decimal_mark: OnceCell<DecimalMark>,
    /// The decimal mark, if the times allow the other one too.
    guessed_mark: OnceCell<DecimalMark>,
    value_type: OnceCell<ValueType>,
    mixes_integers: OnceCell<bool>,
    /// A column that has had a number which may instead be text.
    doubtful_column: OnceCell<String>,
}

#[derive(Clone)]
struct Header {
    separator: Separator,
    columns: Vec<Column>,
    /// The index of the column that names the operation.
    operation: Option<usize>,
    naming: Naming,
    /// The start of the line after the header.
    body: usize,
    title_lines: usize,
}

/// Returns the error that makes the reader of blocks give up.
fn partial_table_error() -> RawError {
    RawError::expected(0, "the entire table")
}

impl<'a> Table<'a> {
    /// Reads a table, or returns `None` if the text has no header and `naming` does not refer to columns by position.
    pub(super) fn read(text: &'a str, naming: &Naming) -> ParseResult<Option<Self>> {
        let header = if naming.is_positional() {
            Header::by_position(text, naming)
        } else {
            Header::find(text, naming)?
        };
        let header = header.map(|header| header.without_numeric_weak_keys(text));
        let decimal_mark = DecimalMark::declared(naming).map(OnceCell::from).unwrap_or_default();
        Ok(header.map(|header| Self { decimal_mark, ..Self::new(text, header) }))
    }

    fn new(text: &'a str, header: Header) -> Self {
        let (decimal_mark, guessed_mark, mixes_integers, doubtful_column) = Default::default();
        let value_type = ValueType::declared(&header.naming).map(OnceCell::from).unwrap_or_default();
        Self {
            text,
            header,
            is_block: false,
            decimal_mark,
            guessed_mark,
            value_type,
            mixes_integers,
            doubtful_column,
        }
    }

    /// Returns a block of the table that begins with this one. It keeps only the types that no later row can change.
    pub(super) fn continued<'b>(&self, block: &'b str, is_first: bool) -> Option<Table<'b>> {
        let header = Header { body: if is_first { self.header.body } else { 0 }, ..self.header.clone() };
        let (mut decimal_mark, mut value_type) = (self.decimal_mark.clone(), self.value_type.clone());
        if !self.is_block {
            decimal_mark =
                self.evidence(SAMPLED_ROWS).ok()?.certain().map(OnceCell::from).unwrap_or_default();
            value_type = match self.find_value_type(SAMPLED_ROWS).ok()? {
                ValueType::Text if value_type.get().is_none() => ValueType::Text.into(),
                _ => value_type,
            };
        }
        Some(Table { is_block: true, decimal_mark, value_type, ..Table::new(block, header) })
    }

    fn decimal_mark(&self) -> ParseResult<DecimalMark> {
        match self.decimal_mark.get() {
            Some(&known) => Ok(known),
            None if self.is_block => Err(partial_table_error()),
            None => {
                let is_european = self.header.separator == Separator::SEMICOLON;
                let default_mark = if is_european { DecimalMark::Comma } else { DecimalMark::Point };
                let found = self.evidence(usize::MAX)?.decimal_mark(default_mark);
                let found = found.unwrap_or_else(|| *self.guessed_mark.get_or_init(|| default_mark));
                Ok(*self.decimal_mark.get_or_init(|| found))
            }
        }
    }

    /// Returns an ambiguity if a row has been read with a decimal mark that may instead separate thousands.
    pub(super) fn time_ambiguity(&self) -> Option<Ambiguity> {
        let column = self.header.columns.iter().find(|column| column.content == Content::Time)?;
        Some(self.guessed_mark.get()?.ambiguity(&column.name))
    }

    /// Examines the timestamps until the decimal mark is certain, or until `patience` rows have had none.
    fn evidence(&self, mut patience: usize) -> ParseResult<Evidence> {
        let mut evidence = Evidence::default();
        self.header.for_each_row(self.text, |_, cells, next| {
            let times =
                self.header.columns.iter().zip(cells).filter(|(column, _)| column.content == Content::Time);
            times.for_each(|(_, cell)| evidence.add(cell));
            patience -= usize::from(evidence.is_empty());
            if evidence.certain().is_some() || patience == 0 {
                *next = self.text.len();
            }
            Ok(())
        })?;
        Ok(evidence)
    }

    fn read_cell<'c>(&self, column: &Column, cell: &'c Cell<'_>, row: &[Cell<'_>]) -> ParseResult<Node<'c>> {
        Ok(match column.content {
            Content::Argument | Content::Result => self.read_value(column, cell, row)?,
            Content::Key
                if column.is_numeric
                    && let Some(number) = keys::usual_spelling(&cell.text) =>
            {
                Node::string(cell.at, number)
            }
            Content::Key | Content::Caller if !cell.spelling().is_empty() => {
                let node = read_json(cell.at, &cell.text);
                let is_integer = matches!(node.data, Data::Integer(_)) && cell.text == cell.spelling();
                if is_integer { node } else { Node::string(cell.at, cell.spelling()) }
            }
            Content::Time if !cell.text.bytes().all(|byte| byte.is_ascii_digit()) => self.read_time(cell)?,
            _ => read_json(cell.at, &cell.text),
        })
    }

    fn read_time<'c>(&self, cell: &'c Cell<'_>) -> ParseResult<Node<'c>> {
        require_full_precision(cell)?;
        let readings = [DecimalMark::Point, DecimalMark::Comma].map(|mark| mark.normalize(&cell.text));
        let [with_point, with_comma] = readings;
        let has_point = with_point == with_comma || self.decimal_mark()? == DecimalMark::Point;
        Ok(match if has_point { with_point } else { with_comma } {
            Some(number) if Node::from_json(cell.at, &number).is_some() => {
                Node::new(cell.at, Data::Number(number.into()))
            }
            _ => read_json(cell.at, &cell.text),
        })
    }

    /// Visits every row, and returns notes on the header.
    pub(super) fn for_each(&self, owner: Option<&str>, visit: Visit<'_>) -> ParseResult<Vec<Note>> {
        let Header { columns, title_lines: count, .. } = &self.header;
        let is_resumable = Separator::ALL.contains(&self.header.separator);
        self.header.for_each_row(self.text, |at, cells, next| {
            let mut members = Vec::with_capacity(cells.len());
            for (number, (column, cell)) in (1..).zip(columns.iter().zip(cells)) {
                let node = self.read_cell(column, cell, cells)?;
                if !column.name.is_empty() {
                    members.push(node.named(&column.name));
                } else if !cell.text.is_empty() {
                    members.push(node.named(format!("column {number}")));
                }
            }
            let resume_at =
                if is_resumable && self.text[..*next].ends_with(['\n', '\r']) { *next } else { 0 };
            let mut row = Row {
                notation: Notation::Table,
                at,
                end: at,
                members,
                owner,
                text: self.text,
                resume_at,
                ..Row::default()
            };
            visit(&mut row)?;
            *next = row.resume_at.max(*next);
            Ok(())
        })?;
        let names = columns.iter().map(|column| column.name.clone()).filter(|name| !name.is_empty());
        let titles = (*count > 0).then_some(Note::LeftOut { count: *count, what: "lines above the header" });
        Ok(std::iter::once(Note::Table(names.collect())).chain(titles).collect())
    }

    /// Returns the first row that cannot be split into cells. That error takes precedence over one in the content of a row.
    pub(super) fn validate(&self) -> ParseResult<()> {
        self.header.for_each_row(self.text, |_, _, _| Ok(()))
    }

    /// Describes the cell at an offset, for an error message.
    #[cold]
    pub(super) fn describe(&self, at: usize) -> String {
        let mut found = "a table without rows".to_owned();
        let _ = self.header.for_each_row(self.text, |_, cells, next| {
            if *next > at {
                *next = self.text.len();
            }
            if let Some((column, cell)) =
                self.header.columns.iter().zip(cells).rfind(|(_, cell)| cell.at <= at)
            {
                let content =
                    if cell.text.is_empty() { "an empty cell".to_owned() } else { quoted(&cell.text) };
                found = format!("{content} in column {}", quoted(&column.name));
            }
            Ok(())
        });
        found
    }
}

impl Header {
    fn new(separator: Separator, names: impl Iterator<Item = impl AsRef<str>>, naming: &Naming) -> Self {
        let columns: Vec<Column> = names.map(|name| Column::new(name.as_ref(), naming)).collect();
        let rank = |&index: &usize| {
            let name = &columns[index].name;
            (
                naming.targets_of(name).all(|target| target != "f"),
                ranks(name).and_then(|ranks| ranks[Field::F as usize]),
            )
        };
        let operation =
            (0..columns.len()).filter(|&index| columns[index].content == Content::Operation).min_by_key(rank);
        Self { separator, columns, operation, naming: naming.clone(), body: 0, title_lines: 0 }
    }

    /// Takes a column such as `queue` for a key only if its first cell is text, because a number there may be a length.
    fn without_numeric_weak_keys(mut self, text: &str) -> Self {
        for index in 0..self.columns.len() {
            if !self.columns[index].is_weak || self.columns[index].content != Content::Key {
                continue;
            }
            let mut is_text = true;
            // A malformed row is reported when the rows are read.
            let _ = self.for_each_row(text, |_, cells, next| {
                if let Some(cell) = cells.get(index).filter(|cell| !cell.text.is_empty()) {
                    is_text = read_json(cell.at, &cell.text).text().is_some();
                    *next = text.len();
                }
                Ok(())
            });
            if !is_text {
                self.columns[index].content = Content::Other;
            }
        }
        self
    }

    /// Names the columns of a table without a header `[0]`, `[1]` and so on.
    fn by_position(text: &str, naming: &Naming) -> Option<Self> {
        let rows = || text.lines().filter(|row| comment_text(row).is_none());
        let width = |separator: Separator| {
            rows().filter_map(move |row| separator.row(row, 0).ok()).map(|(cells, _)| cells.len())
        };
        let separator = Separator::ALL
            .into_iter()
            .find(|&separator| width(separator).take(MAX_TITLE_LINES).any(|cells| cells > 1))?;
        let names = (0..width(separator).max()?).map(|index| format!("[{index}]"));
        Some(Self::new(separator, names, naming))
    }

    /// Finds the header. It may be written as a comment, and may be preceded by title lines or by Excel's
    /// `sep=;` line.
    fn find(text: &str, naming: &Naming) -> ParseResult<Option<Self>> {
        let mut separators = Separator::ALL.to_vec();
        let (mut start, mut title_lines) = (0, 0);
        while start < text.len() && title_lines <= MAX_TITLE_LINES {
            let content = line(text, start);
            let body = next_line(text, start + content.len());
            if content.len() > MAX_HEADER_LENGTH {
                break;
            }
            if let [b's' | b'S', b'e' | b'E', b'p' | b'P', b'=', separator, ..] =
                *content.trim_start_matches('"').as_bytes()
                && separator.is_ascii()
            {
                separators = vec![Separator(separator)];
            } else if !content.trim_matches([' ', '\t', ',', ';', '|']).is_empty() {
                let comment = comment_text(content);
                for &separator in &separators {
                    let Ok((cells, _)) = separator.row(comment.unwrap_or(content), 0) else { continue };
                    if is_header_row(&cells, naming) {
                        let names = cells.iter().map(|cell| &cell.text);
                        return Ok(Some(Self { body, title_lines, ..Self::new(separator, names, naming) }));
                    }
                }
                if comment.is_none() {
                    reject_if_data_row(content, start)?;
                    title_lines += 1;
                }
            }
            start = body;
        }
        Ok(None)
    }

    /// Calls `visit` with the start and the cells of each row, and with the start of the next, which it may move on. Skips comments, empty rows and repetitions of
    /// the header.
    fn for_each_row(
        &self,
        text: &str,
        mut visit: impl FnMut(usize, &[Cell<'_>], &mut usize) -> ParseResult<()>,
    ) -> ParseResult<()> {
        let mut start = self.body;
        while start < text.len() {
            let content = line(text, start);
            if let Some(comment) = comment_text(content) {
                // A row whose first cell starts like a comment, such as `//a`, must not be skipped silently.
                if self
                    .columns
                    .first()
                    .is_some_and(|column| column.holds_values() || column.content == Content::Key)
                    && !comment.starts_with([' ', '\t'])
                    && !content.trim_start().starts_with('#')
                    && let Ok((cells, _)) = self.separator.row(content, 0)
                    && cells.len() == self.columns.len()
                    && cells.iter().any(|cell| Verb::from_alias(&cell.text).is_some())
                {
                    return Err(RawError::expected(start, "a row or a comment")
                        .found("a line that could be either")
                        .note("quote the first cell, or put a space after the comment marker"));
                }
                start = next_line(text, start + content.len());
                continue;
            }
            let (cells, end) = self.separator.row(text, start)?;
            let used = cells.iter().rposition(|cell| !cell.text.is_empty()).map_or(0, |last| last + 1);
            let columns = self.columns.len();
            if used > columns {
                return Err(RawError::expected(
                    cells[columns].at,
                    format!("at most {columns} cells, one per column"),
                )
                .found(format!("{used} cells"))
                .note("quote any cell that contains the separator"));
            }
            let is_header =
                used > 2 && self.columns.iter().zip(&cells).all(|(column, cell)| column.name == cell.text);
            let mut next = next_line(text, end);
            if used > 0 && !is_header {
                // Trailing spaces do not start another cell.
                visit(start, &cells[..if self.separator.0 == b' ' { used } else { cells.len() }], &mut next)?;
            }
            start = next;
        }
        Ok(())
    }
}

/// Returns the text of a comment line. A Markdown code fence counts as a comment.
fn comment_text(line: &str) -> Option<&str> {
    ["# ", "#\t", "//", "--", "```"].iter().find_map(|mark| line.trim_start().strip_prefix(mark))
}

/// Returns whether these cells are column names.
fn is_header_row(cells: &[Cell<'_>], naming: &Naming) -> bool {
    let is_name = |cell: &&Cell<'_>| {
        ranks(&cell.text).is_some() || timestamp_rank(&cell.text).is_some() || naming.reads(&cell.text)
    };
    cells.iter().filter(is_name).count() > 2 && !cells.iter().any(|cell| is_number(&cell.text))
}

fn is_number(cell: &str) -> bool {
    cell.parse::<f64>().is_ok()
}

/// Rejects a line above the header that looks like an operation, and suggests a header for it.
fn reject_if_data_row(row: &str, at: usize) -> ParseResult<()> {
    for separator in Separator::ALL {
        let Ok((cells, _)) = separator.row(row.trim(), 0) else { continue };
        let cells: Vec<&str> = cells.iter().map(|cell| &*cell.text).collect();
        let has_operation = cells.iter().any(|cell| Verb::from_alias(cell).is_some());
        let is_prose = separator.0 == b' ' && !cells.iter().any(|cell| is_number(cell));
        if cells.len() > 3 && has_operation && !is_prose {
            let names = suggest_column_names(&cells);
            let header = names.join(&char::from(separator.0).to_string());
            let rules = names.iter().enumerate().map(|(index, &name)| match name {
                "result" => format!("ret=[{index}]"),
                "other" => format!("ignore=[{index}]"),
                "value" if !names.contains(&"type") && names.contains(&"result") => format!("arg=[{index}]"),
                "value" if !names.contains(&"type") => format!("arg=[{index}],ret=[{index}]"),
                _ => format!("{name}=[{index}]"),
            });
            let option = names_option(&rules.collect::<Vec<_>>().join(","));
            return Err(RawError::expected(at, "a header row with column names").found("a data row").note(
                format!(
                    "add a first line such as `{header}`, or map the columns by position, as in {option}"
                ),
            ));
        }
    }
    Ok(())
}

/// Suggests a column name for each cell of a data row.
fn suggest_column_names(cells: &[&str]) -> Vec<&'static str> {
    let is_event = cells.iter().any(|cell| !is_number(cell) && EventType::from_alias(cell).is_some());
    let operation = cells.iter().position(|cell| Verb::from_alias(cell).is_some()).unwrap_or(0);
    let is_type = |cell: &&&str| !is_number(cell) && EventType::from_alias(cell).is_some();
    let mut before = match (is_event, operation - cells[..operation].iter().filter(is_type).count()) {
        (true, 1) => vec!["process"],
        (true, _) => vec!["time", "process"],
        (false, 2) => vec!["call", "return"],
        (false, _) => vec!["client", "call", "return"],
    }
    .into_iter();
    let cells_after = cells.len() - operation - 1;
    let mut after = if cells_after > 1 { vec!["key", "value", "result"] } else { vec!["value"] }.into_iter();
    let name = |(index, cell): (usize, &&str)| match index {
        _ if index == operation => "f",
        _ if is_event && !is_number(cell) && EventType::from_alias(cell).is_some() => "type",
        _ if index < operation => before.next().unwrap_or("key"),
        _ => after.next().unwrap_or("other"),
    };
    cells.iter().enumerate().map(name).collect()
}
