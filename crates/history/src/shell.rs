//! Quotes the words of the commands that Anachron suggests.

use std::ffi::OsStr;

/// Returns whether a character can be displayed as it is.
pub fn is_printable(c: char, is_ascii: bool) -> bool {
    // Outside ASCII, `escape_debug` escapes only unprintable characters and combining marks.
    c == ' ' || c.is_ascii_graphic() || !is_ascii && !c.is_ascii() && c.escape_debug().count() == 1
}

/// Quotes a word for a POSIX shell. The result has no control characters, so it is safe to display.
pub fn quote(word: &OsStr, is_ascii: bool) -> String {
    let is_bare = |c: char| c.is_ascii_alphanumeric() || "-_./,:=+@%".contains(c);
    match word.to_str() {
        Some(word) if !word.is_empty() && word.chars().all(is_bare) => word.to_owned(),
        Some(word) if word.chars().all(|c| is_printable(c, is_ascii)) => {
            format!("'{}'", word.replace('\'', r"'\''"))
        }
        // Dollar-single-quotes can represent any byte (POSIX.1-2024, section 2.2.4).
        _ => {
            let escaped = word.as_encoded_bytes().iter().map(|&byte| match byte {
                b'\'' | b'\\' => format!("\\{}", char::from(byte)),
                b' '..=b'~' => char::from(byte).to_string(),
                // Always three digits, so that a following digit is not read as part of the escape.
                _ => format!("\\{byte:03o}"),
            });
            format!("$'{}'", escaped.collect::<String>())
        }
    }
}
