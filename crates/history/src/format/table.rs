//! Reads a table, such as a CSV file, that has a header and one operation or event per row.
//!
//! ```text
//! client,op,value,start,end
//! 0,write,7,10,20    becomes    {"client":0,"op":"write","value":7,"start":10,"end":20}
//! ```
//!
//! Each row is translated to a JSON object, so a column may have any name that a field may have. Errors in
//! the JSON are mapped back to the cell that caused them.

mod numbers;
mod rows;

use super::aliases::{is_call_or_return, ranks, timestamp_rank};
use super::canonical::quote;
use super::error::{ParseResult, RawError, quoted};
use super::json::Json;
use super::json_fields::Field;
use super::pairing::EventType;
use super::verb::Verb;
use super::{Naming, Note};
use numbers::{DecimalMark, Evidence};
use rows::{Cell, Separator, line, next_line};

/// The maximum length of a header, in bytes.
const MAX_HEADER_LENGTH: usize = 10_000;

/// The maximum number of title lines above the header.
const MAX_TITLE_LINES: usize = 10;

/// A table and its translation to JSON Lines.
pub(super) struct Table<'a> {
    text: &'a str,
    header: Header,
    decimal_mark: DecimalMark,
    pub(super) json: String,
    /// The start of each row in `json` and in `text`.
    rows: Vec<(usize, usize)>,
}

struct Header {
    separator: Separator,
    columns: Vec<Column>,
    /// The start of the line after the header.
    body: usize,
    title_lines: usize,
}

struct Column {
    /// The column's name, which is empty if it has none.
    name: String,
    is_time: bool,
    is_value: bool,
    is_key: bool,
}

impl<'a> Table<'a> {
    /// Reads a table, or returns `None` if the text has no header and `naming` does not refer to columns by position.
    pub(super) fn read(text: &'a str, naming: &Naming) -> ParseResult<Option<Self>> {
        let header =
            if naming.is_positional() { Header::by_position(text) } else { Header::find(text, naming)? };
        let Some(header) = header else { return Ok(None) };
        let mut evidence = Evidence::default();
        header.for_each_row(text, |_, cells| {
            let mut times = header.columns.iter().zip(cells).filter(|(column, _)| column.is_time);
            times.try_for_each(|(_, cell)| evidence.add(cell))
        })?;
        let default_mark =
            if header.separator == Separator::SEMICOLON { DecimalMark::Comma } else { DecimalMark::Point };
        let decimal_mark = evidence.decimal_mark(default_mark)?;
        let (mut json, mut rows) = (String::new(), Vec::new());
        header.for_each_row(text, |start, cells| {
            rows.push((json.len(), start));
            header.write_row(cells, decimal_mark, &mut json, |_, _| {});
            Ok(())
        })?;
        Ok(Some(Self { text, header, decimal_mark, json, rows }))
    }

    pub(super) fn notes(&self) -> impl Iterator<Item = Note> {
        let names =
            self.header.columns.iter().map(|column| column.name.clone()).filter(|name| !name.is_empty());
        let count = self.header.title_lines;
        let description = "lines above the header";
        std::iter::once(Note::Table(names.collect()))
            .chain((count > 0).then_some(Note::LeftOut { count, what: description }))
    }

    /// Converts an error in the JSON to an error in the table.
    #[cold]
    pub(super) fn translate(&self, error: RawError) -> RawError {
        let found = match self.source(error.at()) {
            (_, Some((column, cell))) if cell.text.is_empty() => {
                format!("an empty cell in column {}", quoted(column))
            }
            (_, Some((column, cell))) => format!("{} in column {}", quoted(&cell.text), quoted(column)),
            _ if self.rows.is_empty() => "a table without rows".to_owned(),
            _ => "a row without it".to_owned(),
        };
        let reword = |expected: &str| {
            let expected = expected
                .replace(" before the end of the object", "")
                .replace(" before the end of the event", "");
            expected.replace("a field `", "a column `").replace("unique field names", "unique column names")
        };
        error.or_found(found).map_expected(reword).map_offsets(|at| self.source(at).0)
    }

    /// Maps an offset in the JSON to an offset in the table. If it lies in a cell, also returns the column
    /// name and the cell.
    fn source(&self, at: usize) -> (usize, Option<(&str, Cell<'a>)>) {
        let row = self.rows[..self.rows.partition_point(|&(json, _)| json <= at)].last();
        let Some(&(json_start, start)) = row else { return (self.text.len(), None) };
        let Ok((mut cells, _)) = self.header.separator.row(self.text, start) else { return (start, None) };
        let (mut json, mut cell_index) = (String::new(), None);
        self.header.write_row(&cells, self.decimal_mark, &mut json, |index, member| {
            cell_index = cell_index.or(member.contains(&(at - json_start)).then_some(index));
        });
        match cell_index {
            Some(index) => {
                (cells[index].at, Some((&self.header.columns[index].name, cells.swap_remove(index))))
            }
            None => (start, None),
        }
    }
}

impl Header {
    /// Names the columns of a table without a header `[0]`, `[1]` and so on.
    fn by_position(text: &str) -> Option<Self> {
        let rows = || text.lines().filter(|row| comment_text(row).is_none());
        let width = |separator: Separator| {
            rows().filter_map(move |row| separator.row(row, 0).ok()).map(|(cells, _)| cells.len())
        };
        let separator = Separator::ALL
            .into_iter()
            .find(|&separator| width(separator).take(MAX_TITLE_LINES).any(|cells| cells > 1))?;
        let columns = (0..width(separator).max()?).map(|index| Column::new(&format!("[{index}]"))).collect();
        Some(Self { separator, columns, body: 0, title_lines: 0 })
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
                        let columns = cells.iter().map(|cell| Column::new(&cell.text)).collect();
                        return Ok(Some(Self { separator, columns, body, title_lines }));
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

    /// Calls `visit` with the start and the cells of each row. Skips comments, empty rows and repetitions of
    /// the header.
    fn for_each_row(
        &self,
        text: &str,
        mut visit: impl FnMut(usize, &[Cell<'_>]) -> ParseResult<()>,
    ) -> ParseResult<()> {
        let mut start = self.body;
        while start < text.len() {
            let content = line(text, start);
            if let Some(comment) = comment_text(content) {
                // A row whose first cell starts like a comment, such as `//a`, must not be skipped silently.
                if self.columns.first().is_some_and(|column| column.is_value || column.is_key)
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
            if used > 0 && !is_header {
                // Trailing spaces do not start another cell.
                visit(start, &cells[..if self.separator.0 == b' ' { used } else { cells.len() }])?;
            }
            start = next_line(text, end);
        }
        Ok(())
    }

    /// Appends a row as a line of JSON, and passes the index of each cell and its range in `json` to
    /// `on_cell`.
    fn write_row(
        &self,
        cells: &[Cell<'_>],
        decimal_mark: DecimalMark,
        json: &mut String,
        mut on_cell: impl FnMut(usize, std::ops::Range<usize>),
    ) {
        json.push('{');
        for (index, (column, cell)) in self.columns.iter().zip(cells).enumerate() {
            if column.name.is_empty() && cell.text.is_empty() {
                continue;
            }
            if !json.ends_with('{') {
                json.push(',');
            }
            let start = json.len();
            if column.name.is_empty() {
                quote(&format!("column {}", index + 1), json);
            } else {
                quote(&column.name, json);
            }
            json.push(':');
            column.write_cell(&cell.text, decimal_mark, json);
            on_cell(index, start..json.len());
        }
        json.push_str("}\n");
    }
}

impl Column {
    fn new(name: &str) -> Self {
        let matches_field = |field: Field| ranks(name).is_some_and(|ranks| ranks[field as usize].is_some());
        let is_value = [Field::Arg, Field::Ret, Field::Expected, Field::New].into_iter().any(matches_field);
        Self {
            name: name.to_owned(),
            is_time: is_call_or_return(name) || timestamp_rank(name).is_some(),
            is_value,
            is_key: matches_field(Field::Key),
        }
    }

    fn write_cell(&self, cell: &str, decimal_mark: DecimalMark, json: &mut String) {
        if matches!(cell, "" | "nil" | "None" | "NULL" | "NaN" | "nan") {
            return json.push_str("null");
        }
        let may_be_formatted = self.is_time && !cell.bytes().all(|byte| byte.is_ascii_digit());
        let has_decimal_comma = self.is_value && decimal_mark == DecimalMark::Comma && cell.contains(',');
        let number = (may_be_formatted || has_decimal_comma).then(|| decimal_mark.normalize(cell)).flatten();
        let candidate = number.as_deref().unwrap_or(cell);
        let mut parser = Json::new(candidate, 0);
        if parser.skip().is_ok() && parser.peek().is_none() {
            json.push_str(candidate);
        } else {
            quote(cell, json);
        }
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
            let names = suggest_column_names(&cells).join(&char::from(separator.0).to_string());
            return Err(RawError::expected(at, "a header row with column names")
                .found("a data row")
                .note(format!("add a first line such as `{names}`, or map the columns by position, as in `--names 'f=[1]'`")));
        }
    }
    Ok(())
}

/// Suggests a column name for each cell of a data row.
fn suggest_column_names(cells: &[&str]) -> Vec<&'static str> {
    let is_event = cells.iter().any(|cell| !is_number(cell) && EventType::from_alias(cell).is_some());
    let mut before =
        if is_event { vec!["time", "process"] } else { vec!["client", "call", "return"] }.into_iter();
    let operation = cells.iter().position(|cell| Verb::from_alias(cell).is_some()).unwrap_or(0);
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
