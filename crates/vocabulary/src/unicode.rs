//! Quoting and escaping that keep text readable in every writing system.

/// Returns whether a character extends the preceding one (Unicode's `Grapheme_Extend`), as a combining
/// accent or the virama `्` in हिन्दी does.
///
/// `char::is_alphanumeric` may reject such a character, and `char::escape_debug` escapes it.
pub fn extends_previous(c: char) -> bool {
    // Reuse the standard library's Unicode table: these are exactly the characters that `escape_debug`
    // escapes on their own, but leaves unchanged when they follow another character.
    let mut pair = [b'a'; 5];
    let length = 1 + c.encode_utf8(&mut pair[1..]).len();
    let pair = std::str::from_utf8(&pair[..length]).expect("two encoded characters are valid UTF-8");
    c.escape_debug().count() > 1 && pair.escape_debug().count() == 2
}

/// Quotes a string, escaping only double quotes, backslashes, unprintable characters and a leading combining
/// mark.
pub(crate) fn quote(text: &str) -> String {
    let mut out = String::from("\"");
    for (offset, c) in text.char_indices() {
        if c == '\'' || offset > 0 && extends_previous(c) {
            out.push(c);
        } else {
            out.extend(c.escape_debug());
        }
    }
    out.push('"');
    out
}

#[cfg(test)]
mod tests {
    use crate::Value;

    #[test]
    fn combining_marks_are_not_escaped() {
        for text in ["हिन्दी", "ภาษาไทย", "עִבְרִית", "日本語", "e\u{301}"]
        {
            assert_eq!(Value::from(text).to_string(), text);
        }
        assert_eq!(Value::from("हिन्दी 2").to_string(), "\"हिन्दी 2\"");
        assert_eq!(Value::from("it's\t\u{202e}\"x\"").to_string(), r#""it's\t\u{202e}\"x\"""#);
        // A leading accent is escaped, because it would combine with the opening quote.
        assert_eq!(Value::from("\u{301}").to_string(), r#""\u{301}""#);
    }
}
