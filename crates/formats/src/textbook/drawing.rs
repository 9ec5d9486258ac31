//! Reads operations that are drawn between two bars or brackets, whose columns are the call and the return.
//!
//! ```text
//! C1: |--Wx1--|--Wx2--|   |--Wx3-----       the last write never returns
//! C2:      [--R(x)2--]
//! ```

use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::node::{Data, Node};

use super::cursor::Cursor;
use super::{Entry, Interval};

const OPENERS: &[&str] = &["|", "│", "├", "┼", "[", "<"];

/// The closing bars that can also open the next operation.
const SHARED_BARS: [char; 3] = ['|', '│', '┼'];

/// The characters of the line between two bars.
const FILL: [char; 10] = ['-', '–', '—', '─', '_', '=', '~', '.', '…', '·'];

/// The widest tab stop that a drawing must agree with.
const MAX_TAB_WIDTH: i64 = 8;

/// An operation's place in a drawing.
pub(super) struct Span<'a> {
    /// A cursor that sees only the operation.
    pub(super) label: Cursor<'a>,
    /// The times are placeholders until [`measure_columns`] replaces them.
    pub(super) interval: Interval<'a>,
}

fn is_fill(c: char) -> bool {
    FILL.contains(&c) || c.is_whitespace()
}

/// Returns whether nothing but a drawn line comes before the end of the line or the next opening bar.
fn is_gap(cursor: Cursor<'_>) -> bool {
    let next = cursor.line_characters().find(|&(_, c)| !is_fill(c) && !",;>→▶".contains(c));
    next.is_none_or(|(at, _)| OPENERS.iter().any(|opener| cursor.rest()[at..].starts_with(opener)))
}

/// Returns a cursor at the operation that follows an opening bar, if one comes next.
pub(super) fn skip_opener(mut cursor: Cursor<'_>) -> Option<Cursor<'_>> {
    cursor.eat(OPENERS).then_some(())?;
    while cursor.rest().starts_with(FILL) {
        cursor.skip_character();
    }
    Some(cursor)
}

/// Consumes an operation with its bars, if one comes next. A bar that also opens the next operation is left.
pub(super) fn read_span<'a>(cursor: &mut Cursor<'a>) -> ParseResult<Option<Span<'a>>> {
    let Some(label) = skip_opener(*cursor) else { return Ok(None) };
    let is_closing_bar = |&(at, c): &(usize, char)| match cursor.rest().as_bytes()[0] {
        b'[' => c == ']',
        // The arrow in `R(x)->1` closes nothing.
        b'<' => c == '>' && is_gap(label.moved_to(label.at + at + 1)),
        _ => c == '┤' || SHARED_BARS.contains(&c),
    };
    let closer = label.line_characters().find(is_closing_bar);
    let length =
        closer.map_or_else(|| label.line_characters().map(|(_, c)| c.len_utf8()).sum(), |(at, _)| at);

    let inside = label.rest()[..length].trim_end();
    let operation = inside.trim_end_matches(|c| is_fill(c) || ">→▶?".contains(c));
    if closer.is_none() && operation.len() == inside.len() {
        return Err(RawError::expected(label.at + inside.len(), "a closing bar")
            .note("draw an operation as `|--W(x)1--|`, or as `|--W(x)1---` if it never returns"));
    }

    let start = Node::new(cursor.at, Data::Integer(0));
    let end_at = label.at + length;
    let end = Node::new(end_at, if closer.is_some() { Data::Integer(0) } else { Data::Null });
    *cursor = cursor.moved_to(end_at);
    if closer.is_some_and(|(_, c)| !SHARED_BARS.contains(&c) || is_gap(label.moved_to(end_at + c.len_utf8())))
    {
        cursor.skip_character();
    }
    Ok(Some(Span { label: label.truncated(operation.len()), interval: Interval { start, end } }))
}

/// Sets the times of all operations to the columns of their bars.
///
/// # Errors
/// If the order of the bars depends on how wide an editor shows tabs or East Asian characters.
pub(super) fn measure_columns(entries: &mut [Entry<'_>], text: &str) -> ParseResult<()> {
    let intervals = entries.iter_mut().filter_map(|entry| entry.interval.as_mut());
    let mut bars: Vec<&mut Node<'_>> =
        intervals.flat_map(|Interval { start, end }| [start, end]).filter(|bar| !bar.is_null()).collect();
    let offsets: Vec<usize> = bars.iter().map(|bar| bar.at).collect();
    let columns = columns_of(text, &offsets, MAX_TAB_WIDTH, 2);

    if let Some(at) = text.find(|c| c == '\t' || is_wide(c)) {
        let mut order: Vec<usize> = (0..columns.len()).collect();
        anachron_sorted::by_key(&mut order, |&bar| columns[bar]);
        let has_same_order = |other: Vec<i64>| {
            order
                .windows(2)
                .all(|pair| columns[pair[0]].cmp(&columns[pair[1]]) == other[pair[0]].cmp(&other[pair[1]]))
        };
        let mut widths = (1..=MAX_TAB_WIDTH).flat_map(|tab| [(tab, 1), (tab, 2)]);
        if !widths.all(|(tab, wide)| has_same_order(columns_of(text, &offsets, tab, wide))) {
            return Err(RawError::expected(at, "a drawing that looks the same in every editor")
                .found(if text[at..].starts_with('\t') { "a tab" } else { "a wide character" })
                .note(
                    "the columns of the bars are the times, so align them with spaces and narrow characters",
                ));
        }
    }

    for (bar, column) in bars.iter_mut().zip(columns) {
        bar.data = Data::Integer(column);
    }
    Ok(())
}

/// Returns whether a character belongs to the East Asian scripts or the symbols that usually take two columns.
fn is_wide(c: char) -> bool {
    matches!(c, '\u{2e80}'..='\u{d7a3}' | '\u{ff01}'..='\u{ff60}' | '\u{1f300}'..)
}

/// Returns the column, from 1, of each of the ascending `offsets`.
fn columns_of(text: &str, offsets: &[usize], tab_width: i64, wide_width: i64) -> Vec<i64> {
    let mut column = 0;
    let mut measured = 0;
    let measure = |&offset: &usize| {
        for c in text[measured..offset].chars() {
            column = match c {
                '\t' => (column / tab_width + 1) * tab_width,
                '\u{200b}' | '\u{feff}' => column,
                _ if super::cursor::LINE_ENDS.contains(&c) => 0,
                _ if is_wide(c) => column + wide_width,
                _ => column + 1,
            };
        }
        measured = offset;
        column + 1
    };
    offsets.iter().map(measure).collect()
}
