//! Quotes the words of the commands that Anachron suggests.

use std::ffi::OsStr;
use std::path::Path;

use anachron_history::shell;
use anachron_report::Style;

/// Quotes a word for a POSIX shell or, on Windows, for cmd and PowerShell, unless `SHELL` is set, as it is in Git Bash. The
/// result has no control characters, so it is safe to display.
pub fn quote(word: &OsStr, style: Style) -> String {
    if cfg!(windows) && std::env::var_os("SHELL").is_none() {
        quote_windows(word)
    } else {
        shell::quote(word, style.ascii)
    }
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
        }
        assert!(!quote_windows("a\nb\u{1b}".as_ref()).contains(char::is_control));
    }
}
