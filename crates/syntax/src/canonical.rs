//! Canonical text of nested literals, shared by the JSON and EDN readers.
//!
//! The checker compares literals by their text, so equal values must have the same text. The entries of maps
//! and sets are therefore sorted. The entries are written directly into one string and reordered there,
//! without building a tree, so a large literal is copied at most twice per nesting level.

use std::fmt::Write as _;
use std::ops::Range;

/// The maximum nesting depth. Deeper values are rejected so that no input can overflow the stack.
pub(super) const NESTING_LIMIT: usize = 128;

/// One entry of a map or set that has been written to the output.
pub(super) struct Entry {
    /// The output range of the sort key, which must be unique: a map's key or a set's element.
    pub(super) key: Range<usize>,
    /// The end of the entry in the output. The entry starts at `key.start`.
    pub(super) end: usize,
    /// The offset of the key in the input file.
    pub(super) at: usize,
}

/// Sorts `entries`, which must be at the end of `out` and joined by `separator`.
///
/// # Errors
/// Returns the input offset of a duplicate key.
pub(super) fn sort_entries(out: &mut String, entries: &mut [Entry], separator: &str) -> Result<(), usize> {
    let Some(start) = entries.first().map(|entry| entry.key.start) else { return Ok(()) };
    let key = |entry: &Entry| &out[entry.key.clone()];
    let in_order = entries.windows(2).all(|pair| key(&pair[0]) < key(&pair[1]));
    if in_order {
        return Ok(());
    }
    // Break ties by offset, so that the later of two equal keys is reported.
    entries.sort_unstable_by(|a, b| (key(a), a.at).cmp(&(key(b), b.at)));
    if let Some(pair) = entries.windows(2).find(|pair| key(&pair[0]) == key(&pair[1])) {
        return Err(pair[1].at);
    }
    let mut sorted = String::with_capacity(out.len() - start);
    for (index, entry) in entries.iter().enumerate() {
        if index > 0 {
            sorted.push_str(separator);
        }
        sorted.push_str(&out[entry.key.start..entry.end]);
    }
    out.truncate(start);
    out.push_str(&sorted);
    Ok(())
}

/// Formats `number` with the fewest significant digits that parse back to it. The text is valid in both JSON
/// and EDN.
pub(super) fn format_float(number: f64) -> String {
    // Normalize -0.0 to 0.0.
    format!("{:?}", if number == 0.0 { 0.0 } else { number })
}

/// Writes a quoted string, using only escapes that are valid in both JSON and EDN.
pub fn quote(text: &str, out: &mut String) {
    out.push('"');
    let mut rest = text;
    while let Some(index) = rest.find(|c: char| c == '"' || c == '\\' || c < ' ') {
        out.push_str(&rest[..index]);
        match rest.as_bytes()[index] {
            b'"' => out.push_str("\\\""),
            b'\\' => out.push_str("\\\\"),
            b'\n' => out.push_str("\\n"),
            b'\t' => out.push_str("\\t"),
            b'\r' => out.push_str("\\r"),
            8 => out.push_str("\\b"),
            12 => out.push_str("\\f"),
            control => write!(out, "\\u{control:04x}").expect("writing to a String cannot fail"),
        }
        rest = &rest[index + 1..];
    }
    out.push_str(rest);
    out.push('"');
}

/// Appends to a canonical text, unless the value is only being skipped.
#[inline]
pub(super) fn emit(out: Option<&mut String>, text: &str) {
    if let Some(out) = out {
        out.push_str(text);
    }
}

/// Returns the character that a backslash and `kind` stand for in both JSON and EDN.
pub(super) fn unescape(kind: u8) -> Option<char> {
    Some(match kind {
        b'"' | b'\\' => char::from(kind),
        b'n' => '\n',
        b't' => '\t',
        b'r' => '\r',
        b'b' => '\u{8}',
        b'f' => '\u{c}',
        _ => return None,
    })
}
