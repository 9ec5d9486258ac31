//! Spelling suggestions, scenario IDs derived from file names, and shell quoting for replay commands.

use std::ffi::OsStr;
use std::path::Path;

use anachron_report::Style;
use anachron_scenario::{Scenario, nearest};

/// Returns the candidate of which `name` is a likely misspelling. Failing that, returns the first candidate that contains
/// `name`, provided that `name` is longer than three bytes.
pub fn closest<'a>(name: &str, candidates: &[&'a str]) -> Option<&'a str> {
    let containing =
        || candidates.iter().copied().find(|candidate| name.len() > 3 && candidate.contains(name));
    nearest(name, candidates.iter().copied()).or_else(containing)
}

/// Returns a "did you mean" hint to append to an error message, including its leading line feed. Returns an empty
/// string if no candidate is close to `name`.
pub fn did_you_mean(name: &str, candidates: &[impl AsRef<str>]) -> String {
    let candidates: Vec<&str> = candidates.iter().map(AsRef::as_ref).collect();
    closest(name, &candidates)
        .map_or_else(String::new, |suggestion| format!("\nhint: did you mean `{suggestion}`?"))
}

/// Sets a scenario's ID to the stem of the file that it will be saved in, if that is a valid ID.
pub fn name_after_file(scenario: &mut Scenario, path: &Path) {
    let is_word =
        |word: &str| !word.is_empty() && word.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
    if let Some(stem) = path.file_stem().and_then(OsStr::to_str)
        && stem.len() <= 80
        && stem.split('-').all(is_word)
    {
        stem.clone_into(&mut scenario.id);
    }
}

/// Quotes a word for a POSIX shell. The result has no control characters, so it is safe to display.
pub fn quote(word: &OsStr, style: Style) -> String {
    let is_bare = |c: char| c.is_ascii_alphanumeric() || "-_./,:=+@%".contains(c);
    // Outside ASCII, `escape_debug` escapes only unprintable characters and combining marks.
    let is_printable = |c: char| {
        c == ' ' || c.is_ascii_graphic() || !style.ascii && !c.is_ascii() && c.escape_debug().count() == 1
    };
    match word.to_str() {
        Some(word) if !word.is_empty() && word.chars().all(is_bare) => word.to_owned(),
        Some(word) if word.chars().all(is_printable) => format!("'{}'", word.replace('\'', r"'\''")),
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

/// Quotes a path for a POSIX shell, adding `./` if it would look like an option.
pub fn quote_path(path: &Path, style: Style) -> String {
    if path.as_os_str() != "-" && path.as_os_str().as_encoded_bytes().starts_with(b"-") {
        return quote(Path::new(".").join(path).as_os_str(), style);
    }
    quote(path.as_os_str(), style)
}
