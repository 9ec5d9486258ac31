//! Quotes the words of the commands that Anachron suggests.

use std::ffi::OsStr;
use std::path::Path;

use anachron_history::shell;
use anachron_report::Style;

use crate::artefact::command::split_words;

/// Quotes a word for a POSIX shell or, on Windows, for cmd and PowerShell, unless `SHELL` is set, as it is in Git Bash. The
/// result has no control characters, so it is safe to display.
pub fn quote(word: &OsStr, style: Style) -> String {
    if has_windows_shell() { quote_windows(word) } else { shell::quote(word, style.ascii) }
}

fn has_windows_shell() -> bool {
    cfg!(windows) && std::env::var_os("SHELL").is_none()
}

/// Splits words that [`quote`] has quoted.
pub(crate) fn split_quoted(text: &str) -> Option<Vec<String>> {
    if has_windows_shell() { Some(split_windows(text.trim_start())) } else { split_words(text).ok() }
}

/// Like [`quote`], but adds `./` if the path would look like an option.
pub fn quote_path(path: &Path, style: Style) -> String {
    if path.as_os_str() != "-" && path.as_os_str().as_encoded_bytes().starts_with(b"-") {
        return quote(Path::new(".").join(path).as_os_str(), style);
    }
    quote(path.as_os_str(), style)
}

/// Uses double quotes, because cmd has no others. Neither shell has escape sequences, so all printable characters are kept,
/// and the others can only be displayed.
fn quote_windows(word: &OsStr) -> String {
    let is_bare = |c: char| c.is_ascii_alphanumeric() || r"-_./\:=+".contains(c);
    let display = |c: char| {
        if shell::is_printable(c, false) { c.to_string() } else { c.escape_unicode().to_string() }
    };
    let word: String = word.to_string_lossy().chars().map(display).collect();
    if !word.is_empty() && word.chars().all(is_bare) {
        return word;
    }
    // Backslashes are special only before a quote, where they must be doubled.
    let parts = word.split('"').map(|part| format!("{part}{}", &part[part.trim_end_matches('\\').len()..]));
    format!("\"{}\"", parts.collect::<Vec<_>>().join("\"\""))
}

/// Splits words that [`quote_windows`] has quoted.
fn split_windows(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut characters = text.chars().peekable();
    while characters.peek().is_some() {
        let is_quoted = characters.next_if_eq(&'"').is_some();
        let mut word = String::new();
        while let Some(character) = characters.next_if(|&next| is_quoted || next != ' ') {
            if character == '"' {
                let backslashes = word.len() - word.trim_end_matches('\\').len();
                word.truncate(word.len() - backslashes / 2);
                if characters.next_if_eq(&'"').is_none() {
                    break;
                }
            }
            word.push(character);
        }
        characters.next_if_eq(&' ');
        words.push(word);
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rules are those of Microsoft's "Parsing C command-line arguments".
    #[test]
    fn words_are_quoted_for_windows() {
        for (word, quoted) in [
            (r".\small.json", r".\small.json"),
            (r"C:\my runs\it's.json", r#""C:\my runs\it's.json""#),
            (r"my runs\", r#""my runs\\""#),
            (r#"name="a\""#, r#""name=""a\\""""#),
            ("drop=0,1/5", r#""drop=0,1/5""#),
            ("José.json", r#""José.json""#),
            ("a&b", r#""a&b""#),
            ("", r#""""#),
        ] {
            assert_eq!(quote_windows(word.as_ref()), quoted);
            assert_eq!(split_windows(&format!("{quoted} a {quoted}")), [word, "a", word]);
        }
        assert!(!quote_windows("a\nb\u{1b}".as_ref()).contains(char::is_control));
    }
}
