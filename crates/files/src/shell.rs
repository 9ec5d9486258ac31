//! Quotes the words of the commands that Anachron suggests, and splits such commands again.

use std::ffi::OsStr;
use std::path::Path;
use std::str::Chars;

use anachron_history::shell;
use anachron_report::Style;

/// The typographic characters that PowerShell takes for `'` and for `"`.
const SINGLE_QUOTES: [char; 5] = ['\'', '‘', '’', '‚', '‛'];
const DOUBLE_QUOTES: [char; 3] = ['“', '”', '„'];

/// Quotes a word for a POSIX shell or, on Windows, for cmd and PowerShell, unless `SHELL` is set, as it is in Git Bash. The
/// result has no control characters, so it is safe to display.
pub fn quote(word: &OsStr, style: Style) -> String {
    if has_windows_shell() { quote_windows(word) } else { shell::quote(word, style.ascii) }
}

fn has_windows_shell() -> bool {
    cfg!(windows) && std::env::var_os("SHELL").is_none()
}

/// Splits words that [`quote`] has quoted.
pub fn split_quoted(text: &str) -> Option<Vec<String>> {
    if has_windows_shell() { Some(split_windows(text.trim_start())) } else { split_words(text).ok() }
}

/// Like [`quote`], but adds `./` if the path would look like an option.
pub fn quote_path(path: &Path, style: Style) -> String {
    if path.as_os_str() != "-" && path.as_os_str().as_encoded_bytes().starts_with(b"-") {
        return quote(Path::new(".").join(path).as_os_str(), style);
    }
    quote(path.as_os_str(), style)
}

/// Splits a line into words, much as a POSIX shell does. Quotes group words, and a backslash outside single quotes escapes the
/// next character. Nothing is expanded.
pub fn split_words(line: &str) -> Result<Vec<String>, String> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None::<char>);
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match (c, quote) {
            (c, Some(open)) if c == open => quote = None,
            ('$', None) if chars.as_str().starts_with('\'') => {
                chars.next();
                word.get_or_insert_default().push_str(&read_dollar_quoted(&mut chars)?);
            }
            ('\'' | '"', None) => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            ('\\', None | Some('"')) => {
                word.get_or_insert_default().push(chars.next().ok_or("trailing backslash")?);
            }
            (c, None) if c.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    if quote.is_some() { Err("unclosed quote".to_owned()) } else { Ok(words) }
}

/// Reads the rest of `$'…'`, with the escape sequences that [`quote`] writes.
fn read_dollar_quoted(chars: &mut Chars<'_>) -> Result<String, String> {
    let mut bytes = Vec::new();
    loop {
        match chars.next().ok_or("unclosed quote")? {
            '\'' => return String::from_utf8(bytes).map_err(|_| "a word is not valid UTF-8".to_owned()),
            '\\' => {
                let rest = chars.as_str();
                let octal = rest.get(..3).and_then(|digits| u8::from_str_radix(digits, 8).ok());
                let (byte, length) = match (rest.bytes().next(), octal) {
                    (Some(byte @ (b'\'' | b'\\')), _) => (byte, 1),
                    (_, Some(byte)) => (byte, 3),
                    _ => return Err("unsupported escape sequence in `$'…'`".to_owned()),
                };
                bytes.push(byte);
                *chars = rest[length..].chars();
            }
            c => bytes.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
}

/// Uses double quotes, because cmd has no others, unless PowerShell would then change the word. No quoting of such a word suits
/// both shells, and it gets PowerShell's single quotes. All printable characters are kept, and the others can only be displayed.
fn quote_windows(word: &OsStr) -> String {
    let is_bare = |c: char| c.is_ascii_alphanumeric() || r"-_./\:=+".contains(c);
    let display = |c: char| {
        if shell::is_printable(c, false) { c.to_string() } else { c.escape_unicode().to_string() }
    };
    let word: String = word.to_string_lossy().chars().map(display).collect();
    if !word.is_empty() && word.chars().all(is_bare) {
        return word;
    }
    if word.contains(['$', '`']) || word.contains(DOUBLE_QUOTES) {
        let double = |word: String, quote: &char| word.replace(*quote, &format!("{quote}{quote}"));
        return format!("'{}'", SINGLE_QUOTES.iter().fold(word, double));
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
        let quote = characters.next_if(|&next| next == '"' || next == '\'');
        let mut word = String::new();
        while let Some(character) = characters.next_if(|&next| quote.is_some() || next != ' ') {
            let is_quote =
                if quote == Some('\'') { SINGLE_QUOTES.contains(&character) } else { character == '"' };
            if is_quote && character == '"' {
                let backslashes = word.len() - word.trim_end_matches('\\').len();
                word.truncate(word.len() - backslashes / 2);
            }
            if is_quote && characters.next_if_eq(&character).is_none() {
                break;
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

    #[test]
    fn splitting_respects_quotes_and_backslashes() {
        let line = r#"anachron sweep 'my file.json' --define "slow = took > 50ms" a\ b ''"#;
        let expected = ["anachron", "sweep", "my file.json", "--define", "slow = took > 50ms", "a b", ""];
        assert_eq!(split_words(line), Ok(expected.map(str::to_owned).to_vec()));
        for line in ["anachron 'x", "x\\", "$'x", r"$'\q'", r"$'\377'", r"$'\1"] {
            assert!(split_words(line).is_err(), "{line}");
        }
    }

    #[test]
    fn splitting_inverts_quoting() {
        let parts = ["", "a", " ", "'", "\"", "\\", "$", "`", "\n", "\t7", "é", "’", "”", "\u{202e}"];
        for word in parts.iter().flat_map(|first| parts.map(|second| format!("{first}{second}"))) {
            let expected = vec![word.clone(), word.clone()];
            for is_ascii in [false, true] {
                let quoted = shell::quote(word.as_ref(), is_ascii);
                assert_eq!(split_words(&format!("{quoted} {quoted}")).as_ref(), Ok(&expected), "{quoted}");
            }
            if word.chars().all(|c| shell::is_printable(c, false)) {
                let quoted = quote_windows(word.as_ref());
                assert_eq!(split_windows(&format!("{quoted} {quoted}")), expected, "{quoted}");
            }
        }
    }

    /// The rules are those of Microsoft's "Parsing C command-line arguments", and of PowerShell's `about_Quoting_Rules`.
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
            ("cost$usd.json", "'cost$usd.json'"),
            (r"it's `a`\", r"'it''s `a`\'"),
            ("“it’s”", "'“it’’s”'"),
            ("", r#""""#),
        ] {
            assert_eq!(quote_windows(word.as_ref()), quoted);
            assert_eq!(split_windows(&format!("{quoted} a {quoted}")), [word, "a", word]);
        }
        assert!(!quote_windows("a\nb\u{1b}".as_ref()).contains(char::is_control));
    }
}
