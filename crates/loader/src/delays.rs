//! Inlines files of measured delays into a scenario's text.
//!
//! ```text
//! "latency": { "empirical": { "file": "delays.txt" } }
//! ```
//!
//! The path is relative to the scenario. The file has one delay per line, with a unit or in milliseconds. Blank lines and `#`
//! comments are ignored. The inlined list spans as many lines as the reference that it replaces, so that line numbers
//! in errors stay correct.

use std::path::Path;
use std::sync::{Mutex, PoisonError};

use anachron_scenario::{Change, parse_duration, strip_comments};
use anachron_vocabulary::Diagnostic;
use serde_json::{Value as Json, json};

use super::overrides::dotted;
use super::{Delays, Error};

/// The source of the delays that overrides name.
pub enum DelayFiles {
    /// The file system. This holds what has been read from it, which a sweep saves.
    Read(Mutex<Delays>),
    /// The copies in a sweep file. That may be untrusted, so the paths that it names are never opened.
    Saved(Delays),
}

impl Default for DelayFiles {
    fn default() -> Self {
        Self::Read(Mutex::default())
    }
}

impl DelayFiles {
    pub fn contents(&self) -> Delays {
        match self {
            Self::Read(read) => read.lock().unwrap_or_else(PoisonError::into_inner).clone(),
            Self::Saved(saved) => saved.clone(),
        }
    }

    fn get(&self, name: &str, scenario_path: &Path) -> Result<Vec<String>, Error> {
        match self {
            Self::Read(read) => {
                let delays = read_delays(&scenario_path.with_file_name(name))?;
                read.lock().unwrap_or_else(PoisonError::into_inner).insert(name.to_owned(), delays.clone());
                Ok(delays)
            }
            Self::Saved(saved) => saved.get(name).cloned().ok_or_else(|| {
                Error::Flag(
                    Diagnostic::new(format!(
                        "the sweep file has no copy of the delays in `{}`",
                        name.escape_debug()
                    ))
                    .with_hint("repeat the command that created it, with `--resume`"),
                )
            }),
        }
    }
}

/// Replaces each reference to a delay file with the list of its delays.
pub(super) fn inline(text: &str, scenario_path: &Path) -> Result<String, Error> {
    // Stripping comments preserves byte offsets.
    let stripped = strip_comments(text);
    let (mut out, mut rest, mut copied) = (String::with_capacity(text.len()), stripped.as_str(), 0);
    while let Some((_, after_key)) = rest.split_once("\"empirical\"") {
        rest = after_key;
        if let Some((name, after_value)) = file_reference(after_key) {
            out += &text[copied..text.len() - after_key.len()];
            out += ": [";
            let delays = read_delays(&scenario_path.with_file_name(name))?;
            out += &delays.iter().map(|delay| format!("\"{delay}\"")).collect::<Vec<_>>().join(", ");
            out.extend(after_key[..after_key.len() - after_value.len()].matches('\n'));
            out.push(']');
            (rest, copied) = (after_value, text.len() - after_value.len());
        }
    }
    Ok(out + &text[copied..])
}

/// Returns an override in which each reference to a delay file is replaced by its delays, or `None` if it has none.
pub(super) fn inline_change(
    change: &Change,
    files: &DelayFiles,
    scenario_path: &Path,
) -> Result<Option<Change>, Error> {
    let path = dotted(&change.path);
    let (path, mut value) = match (path.strip_suffix(".empirical.file"), path.strip_suffix(".empirical")) {
        (Some(parent), _) => (parent, json!({ "empirical": { "file": change.value } })),
        (_, Some(parent)) => (parent, json!({ "empirical": change.value })),
        _ => (&*path, change.value.clone()),
    };
    let has_files = inline_value(&mut value, files, scenario_path)?;
    Ok(has_files.then(|| Change { path: path.to_owned(), value }))
}

/// Inlines the delay files in a JSON value, and returns whether there were any.
fn inline_value(value: &mut Json, files: &DelayFiles, scenario_path: &Path) -> Result<bool, Error> {
    if let Some(name) = value.pointer("/empirical/file").and_then(Json::as_str) {
        value["empirical"] = files.get(name, scenario_path)?.into();
        return Ok(true);
    }
    let children: Vec<&mut Json> = match value {
        Json::Object(fields) => fields.values_mut().collect(),
        Json::Array(items) => items.iter_mut().collect(),
        _ => Vec::new(),
    };
    children
        .into_iter()
        .try_fold(false, |found, child| Ok(inline_value(child, files, scenario_path)? || found))
}

/// Returns the files of measured delays that a scenario's text refers to.
pub fn delay_files(text: &str) -> Vec<&str> {
    // Stripping comments preserves byte offsets, so each name can be borrowed from `text`.
    let stripped = strip_comments(text);
    let name = |(at, key): (usize, &str)| {
        let (name, _) = file_reference(&stripped[at + key.len()..])?;
        let start = name.as_ptr().addr() - stripped.as_ptr().addr();
        text.get(start..start + name.len())
    };
    stripped.match_indices("\"empirical\"").filter_map(name).collect()
}

/// Parses `: { "file": "NAME" }`. Returns the name and the remaining text.
fn file_reference(text: &str) -> Option<(&str, &str)> {
    let object = text.trim_start().strip_prefix(':')?.trim_start().strip_prefix('{')?;
    let value = object.trim_start().strip_prefix("\"file\"")?.trim_start().strip_prefix(':')?;
    let (name, rest) = value.trim_start().strip_prefix('"')?.split_once('"')?;
    Some((name, rest.trim_start().strip_prefix('}')?))
}

/// Returns the delays in a file, each with a unit.
fn read_delays(path: &Path) -> Result<Vec<String>, Error> {
    let text = anachron_files::text_file::read(path)
        .map_err(|source| Error::Read { path: path.to_owned(), source })?;
    let mut delays = Vec::new();
    for (line, content) in (1..).zip(text.lines()) {
        let delay = content.split('#').next().unwrap_or_default().trim();
        if delay.is_empty() {
            continue;
        }
        let unit = if delay.ends_with(|c: char| c.is_ascii_digit()) { "ms" } else { "" };
        if let Err(reason) = parse_duration(&format!("{delay}{unit}")) {
            return Err(Error::Delay { path: path.to_owned(), line, reason });
        }
        delays.push(format!("{delay}{unit}"));
    }
    Ok(delays)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_file_reference_is_replaced_by_its_delays() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("delays.txt");
        fs::write(&file, "# one way\n0.42\n\n1.3ms # slow\n").unwrap();
        let inline = |text: &str| inline(text, &dir.path().join("scenario.json"));
        let text = r#"{"latency": {"empirical" : { "file": "delays.txt" }}, "title": "x"}"#;
        let expected = r#"{"latency": {"empirical": ["0.42ms", "1.3ms"]}, "title": "x"}"#;
        assert_eq!(inline(text).unwrap(), expected);
        assert_eq!(inline(expected).unwrap(), expected);
        assert_eq!((delay_files(text), delay_files(expected)), (vec!["delays.txt"], vec![]));
        fs::write(&file, "1\nsoon\n").unwrap();
        assert!(inline(text).unwrap_err().to_string().contains("delays.txt:2: "));
        assert!(matches!(inline(&text.replace("delays", "missing")), Err(Error::Read { .. })));
    }

    #[test]
    fn inlining_preserves_line_numbers() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("delays.txt"), "1\n2\n").unwrap();
        let text = "{\"empirical\": {\n  \"file\": \"delays.txt\" // measured\n},\n\"title\": \"x\"}";
        let inlined = inline(text, &dir.path().join("scenario.json")).unwrap();
        assert_eq!(inlined, "{\"empirical\": [\"1ms\", \"2ms\"\n\n],\n\"title\": \"x\"}");
    }

    #[test]
    fn delay_files_ignores_comments() {
        let text = r#"{
            // "empirical": { "file": "old.txt" }
            "empirical": /* µs */ { "file": "new.txt" }
        }"#;
        assert_eq!(delay_files(text), ["new.txt"]);
    }
}
