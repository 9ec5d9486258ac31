//! Escapes, measures, truncates and wraps untrusted text for display.
//!
//! ```
//! use anachron_report::{Style, text::escape};
//!
//! assert_eq!(escape("हिन्दी", Style::default()), "हिन्दी");
//! assert_eq!(escape("x\u{1b}[2J", Style::default()), "x\\u{1b}[2J");
//! ```
//!
//! Keys, values and client names come from untrusted files. An escape sequence in a key must not reach the
//! terminal, a line break must not forge a line of output, and a huge value must not bury the verdict.
//!
//! [`escape`] makes control and invisible characters visible and keeps distinct strings distinct, except that
//! it shows only the first 64 KiB of a string, which bounds the cost. Truncated text ends with an ellipsis.
//! Non-ASCII letters keep their combining marks and joiners, but a combining accent on an ASCII letter is
//! escaped, because it would look like a precomposed character such as `é`.
//!
//! Widths are measured per character, using East Asian Width (Unicode UAX 11). A non-spacing mark has width
//! zero.

mod layout;

use std::borrow::Cow;
use std::fmt::Write as _;

use anachron_vocabulary::Value;
use textwrap::{WordSeparator, WordSplitter, WrapAlgorithm};
use unicode_width::UnicodeWidthChar as _;

use crate::Style;
pub use layout::{fitting_table, paragraph, split_table, table};

/// The maximum number of bytes of a string that are displayed.
const MAX_BYTES: usize = 1 << 16;

/// Returns the displayable prefix of `text`, and an ellipsis if the prefix is not the entire text.
fn bounded_prefix(text: &str, style: Style) -> (&str, &'static str) {
    if text.len() <= MAX_BYTES {
        return (text, "");
    }
    (&text[..text.floor_char_boundary(MAX_BYTES)], style.glyphs().ellipsis)
}

/// Escapes characters that could control a terminal or mislead the user: control characters, direction marks,
/// invisible characters and the backslash. In ASCII style, also escapes all non-ASCII characters.
pub fn escape(text: &str, style: Style) -> String {
    let (text, ellipsis) = bounded_prefix(text, style);
    let mut out = String::with_capacity(text.len());
    push_escaped(&mut out, text, style, "\\");
    out + ellipsis
}

/// Prepares a message for display, assuming that its untrusted parts are already escaped.
///
/// Escapes any remaining control characters, but not backslashes, so nothing is escaped twice. In ASCII
/// style, replaces symbols such as `→` with ASCII equivalents.
pub fn sanitize(text: &str, style: Style) -> String {
    let (text, ellipsis) = bounded_prefix(text, style);
    let mut out = String::with_capacity(text.len());
    if !style.ascii {
        push_escaped(&mut out, text, style, "");
        return out + ellipsis;
    }
    for c in text.chars() {
        let replacement = match c {
            '→' => "->",
            '–' | '—' | '−' | '·' => "-",
            '…' => "..",
            '≤' => "<=",
            '×' => "x",
            'µ' => "u",
            '✓' => "OK",
            '✗' => "X",
            _ => "",
        };
        if replacement.is_empty() {
            push_escaped(&mut out, c.encode_utf8(&mut [0; 4]), style, "");
        } else {
            out.push_str(replacement);
        }
    }
    out + ellipsis
}

/// Appends `text` to `out`, escaping unsafe characters and putting a backslash before those in `special`.
fn push_escaped(out: &mut String, text: &str, style: Style, special: &str) {
    let mut rest = text.chars();
    while let Some(c) = rest.next() {
        if special.contains(c) {
            out.push('\\');
            out.push(c);
        } else if c == ' ' || c.is_ascii_graphic() {
            out.push(c);
        } else if style.ascii && !c.is_ascii() {
            write!(out, "{}", c.escape_unicode()).expect("writing to a String cannot fail");
        } else if belongs_to_letter(c, out, rest.as_str().chars().next()) {
            out.push(c);
        } else {
            // `escape_debug` escapes unprintable characters and grapheme extenders.
            write!(out, "{}", c.escape_debug()).expect("writing to a String cannot fail");
        }
    }
}

/// The maximum number of combining marks on a letter. No language needs more, and a taller stack would
/// overlap adjacent lines.
const MAX_MARKS: usize = 4;

/// Returns whether `c` is a legitimate continuation of the last letter of `before`: a vowel sign, a virama,
/// another diacritic, or a joiner that selects the form of the adjacent letters.
fn belongs_to_letter(c: char, before: &str, next: Option<char>) -> bool {
    let is_letter = |c: char| !c.is_ascii() && c.is_alphabetic();
    if matches!(c, '\u{200c}' | '\u{200d}') {
        let is_arabic = |c: char| matches!(c, '\u{620}'..='\u{8c9}') && c.is_alphabetic();
        let last = before.chars().next_back();
        let joins = last
            .is_some_and(|last| is_mark(last) && !last.is_alphabetic() || is_arabic(last) && c == '\u{200c}');
        return joins && next.is_some_and(is_letter);
    }
    let marks = before.chars().rev().take_while(|&c| is_mark(c)).count();
    is_mark(c) && marks < MAX_MARKS && before.chars().rev().nth(marks).is_some_and(is_letter)
}

/// Returns whether `c` is a visible combining mark.
fn is_mark(c: char) -> bool {
    let is_invisible = matches!(c, '\u{34f}' | '\u{17b4}' | '\u{17b5}' | '\u{180b}'..='\u{180f}' | '\u{fe00}'..='\u{fe0f}')
        || c >= '\u{e0100}';
    // `str::escape_debug` escapes a combining mark only at the start of a string.
    let is_escaped = |text: &str| !text.escape_debug().eq(text.chars());
    !c.is_ascii()
        && !is_invisible
        && is_escaped(&String::from(c))
        && !is_escaped(&String::from_iter(['a', c]))
}

/// Formats a value for display. A string is quoted unless it is a single word that cannot be mistaken for a
/// number or for `null`.
pub fn format_value(value: &Value, style: Style) -> String {
    match value {
        Value::Text(text) => {
            let (text, ellipsis) = bounded_prefix(text, style);
            let is_bare_word = !text.is_empty()
                && text != "null"
                && text.chars().all(|c| c.is_alphanumeric() || "_-.".contains(c))
                && !text.starts_with(|c: char| c.is_ascii_digit() || c == '-' || c == '.');
            if is_bare_word {
                return escape(text, style) + ellipsis;
            }
            let mut out = String::from('"');
            push_escaped(&mut out, text, style, "\\\"");
            out.push_str(if ellipsis.is_empty() { "\"" } else { ellipsis });
            out
        }
        Value::Null => "null".to_owned(),
        Value::Integer(number) => number.to_string(),
        Value::List(values) => {
            let mut out = String::from('[');
            for (index, element) in values.iter().enumerate() {
                if index > 0 {
                    out.push_str(", ");
                }
                if out.len() > MAX_BYTES {
                    return out + style.glyphs().ellipsis;
                }
                out.push_str(&self::format_value(element, style));
            }
            out + "]"
        }
        // A literal keeps the backslashes of its own notation.
        Value::Literal(text) => {
            let (text, ellipsis) = bounded_prefix(text, style);
            let mut out = String::new();
            push_escaped(&mut out, text, style, "");
            out + ellipsis
        }
    }
}

/// Returns the width of a character in columns: 1 or 2, or 0 for a non-spacing mark. Valid only for
/// characters that [`escape`] leaves unchanged.
pub(crate) fn char_width(c: char) -> usize {
    match c {
        _ if c.is_ascii() => 1,
        _ if c.escape_debug().len() > 1 => 0,
        _ => c.width().unwrap_or(1).min(2),
    }
}

/// Returns the width of `text` in columns.
pub fn width(text: &str) -> usize {
    text.chars().map(char_width).sum()
}

/// Truncates `text` to at most `columns` columns, ending with an ellipsis if anything was removed.
pub fn truncate(text: &str, columns: usize, style: Style) -> String {
    if width(text) <= columns {
        return text.to_owned();
    }
    let ellipsis = style.glyphs().ellipsis;
    let available = columns.saturating_sub(width(ellipsis));
    let mut out = String::new();
    let mut used = 0;
    for c in text.chars() {
        used += char_width(c);
        if used > available {
            break;
        }
        out.push(c);
    }
    out.push_str(ellipsis);
    out
}

/// Pads `text` on the right with spaces to a width of `columns`.
pub fn pad(text: &str, columns: usize) -> String {
    format!("{text}{}", " ".repeat(columns.saturating_sub(width(text))))
}

/// Wraps `text` at spaces into lines of at most `columns` columns. A longer word is not split.
pub fn wrap(text: &str, columns: usize) -> Vec<String> {
    let options = textwrap::Options::new(columns)
        .break_words(false)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation)
        .wrap_algorithm(WrapAlgorithm::FirstFit);
    textwrap::wrap(text.trim_start_matches(' '), options).into_iter().map(Cow::into_owned).collect()
}

/// Wraps each line that is wider than `columns`, unless it contains colour escape sequences.
///
/// A command that the user may copy is not split if it follows a one-word label (`Replay: anachron run …`).
/// If it follows a longer label and at least two spaces, it moves unsplit to its own line.
pub fn fold(text: &str, columns: usize) -> Cow<'_, str> {
    if text.lines().all(|line| width(line) <= columns) {
        return text.into();
    }
    let mut out = String::with_capacity(text.len() + text.len() / 8);
    for line in text.split_inclusive('\n') {
        // Coloured text is for terminals, which wrap lines themselves.
        if line.contains('\u{1b}') {
            out.push_str(line);
        } else {
            let hanging_indent = " ".repeat(line.len() - line.trim_start().len() + 2);
            fold_line(&mut out, line.trim_end_matches('\n'), &hanging_indent, columns);
            out.push_str(&line[line.trim_end_matches('\n').len()..]);
        }
    }
    out.into()
}

/// Appends `line` to `out`, starting each continuation line with `hanging_indent`.
fn fold_line(out: &mut String, line: &str, hanging_indent: &str, columns: usize) {
    let command_start = line.find("anachron ").filter(|&at| {
        let label = line[..at].trim();
        !label.is_empty() && (!label.contains(' ') || line[..at].ends_with("  "))
    });
    let has_short_label = command_start.is_some_and(|at| !line[..at].trim().contains(' '));
    if width(line) <= columns || has_short_label {
        out.push_str(line);
        return;
    }
    let indent = line.len() - line.trim_start().len();
    // Prefer to break between table columns, then between words.
    let gaps =
        line.match_indices("  ").map(|(at, _)| at).filter(|&at| at > indent && width(&line[..at]) <= columns);
    if let Some(at) = command_start.or(gaps.last()) {
        fold_line(out, line[..at].trim_end(), hanging_indent, columns);
        let rest = format!("{hanging_indent}{}", line[at..].trim_start());
        out.push('\n');
        if command_start.is_some() {
            out.push_str(&rest);
        } else {
            fold_line(out, &rest, hanging_indent, columns);
        }
        return;
    }
    let wrapped_lines = wrap(line.trim_start(), columns.saturating_sub(hanging_indent.len()).max(20));
    out.push_str(&" ".repeat(indent));
    out.push_str(&wrapped_lines.join(&format!("\n{hanging_indent}")));
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNICODE: Style = Style { width: 80, ascii: false, colour: false };
    const ASCII: Style = Style { width: 80, ascii: true, colour: false };

    #[test]
    fn escapes_control_and_invisible_characters() {
        // An escape sequence, a bell, a line break, C1 controls, a direction override, a zero-width space, a
        // combining accent, a byte-order mark.
        let input = "\u{1b}[2J\u{7}\r\n\u{9b}31m\u{202e}\u{200b}e\u{301}\u{feff}\u{2028}";
        for style in [UNICODE, ASCII] {
            let displayed = escape(input, style);
            assert!(displayed.chars().all(|c| c == ' ' || c.is_ascii_graphic()), "{displayed}");
            let displayed = format_value(&Value::Text(input.into()), style);
            assert!(displayed.chars().all(|c| c == ' ' || c.is_ascii_graphic()), "{displayed}");
            let displayed = format_value(&Value::Literal(input.into()), style);
            assert!(displayed.chars().all(|c| c == ' ' || c.is_ascii_graphic()), "{displayed}");
        }
    }

    #[test]
    fn escaping_is_unambiguous() {
        assert_ne!(escape("\n", UNICODE), escape("\\n", UNICODE));
        assert_eq!(escape("naïve 日本", UNICODE), "naïve 日本");
        assert_eq!(escape("naïve", ASCII), "na\\u{ef}ve");
        assert_eq!(format_value(&"say \"x\"".into(), UNICODE), "\"say \\\"x\\\"\"");
        assert_eq!(format_value(&"A".into(), UNICODE), "A");
        assert_eq!(format_value(&"7".into(), UNICODE), "\"7\"");
    }

    #[test]
    fn preserves_combining_marks() {
        // Hindi, Sinhala with a joiner, Persian with a non-joiner, Thai, pointed Hebrew, Cyrillic with a stress, Yoruba.
        for text in ["हिन्दी", "ශ්\u{200d}රී", "می\u{200c}خواهم", "น้ำ", "שָׁלוֹם", "за\u{301}мок", "ẹ\u{301}"]
        {
            assert_eq!(escape(text, UNICODE), text);
            assert_eq!(sanitize(text, UNICODE), text);
            assert!(escape(text, ASCII).is_ascii());
        }
        assert_eq!((width("हिन्दी"), width("น้ำ")), (5, 2));
        assert_eq!(truncate("हिन्दी दो", 4, UNICODE), "हिन्…");
        // Invisible characters, stray marks and overlong stacks of marks are escaped.
        assert_eq!(escape("می\u{200c}", UNICODE), "می\\u{200c}");
        assert_eq!(escape("葛\u{fe00}", UNICODE), "葛\\u{fe00}");
        assert_eq!(escape("\u{94d}", UNICODE), "\\u{94d}");
        assert!(escape(&format!("я{}", "\u{301}".repeat(9)), UNICODE).ends_with("\\u{301}"));
    }

    #[test]
    fn truncates_huge_strings() {
        let long = "é".repeat(50_000);
        let literal = Value::Literal(long.as_str().into());
        for displayed in [
            escape(&long, UNICODE),
            sanitize(&long, UNICODE),
            format_value(&long.as_str().into(), UNICODE),
            format_value(&literal, UNICODE),
        ] {
            assert!(
                displayed.len() <= MAX_BYTES + 3 && displayed.starts_with('é') && displayed.ends_with("é…"),
                "{}",
                displayed.len()
            );
        }
    }

    #[test]
    fn measures_truncates_and_wraps() {
        assert_eq!(width("日本x"), 5);
        assert_eq!(truncate("0123456789", 6, UNICODE), "01234…");
        assert_eq!(truncate("0123456789", 6, ASCII), "0123..");
        assert_eq!(truncate("日本日本", 4, UNICODE), "日…");
        assert_eq!(wrap("one two three", 8), ["one two", "three"]);
        assert_eq!(wrap("unbreakable x", 5), ["unbreakable", "x"]);
    }

    #[test]
    fn fold_wraps_lines_but_not_commands() {
        assert_eq!(fold("fits\n", 10), "fits\n");
        assert_eq!(fold("  one two three four five six\n", 24), "  one two three four\n    five six\n");
        let replay = "replay  anachron run example --variant a\n";
        assert_eq!(fold(replay, 24), replay);
        assert_eq!(
            fold("  holds   2 runs   anachron run example\n", 24),
            "  holds   2 runs\n    anachron run example\n"
        );
    }
}
