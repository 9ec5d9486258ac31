//! Reads and writes the text of a baseline.
//!
//! ```text
//! anachron baseline 1
//!
//! scenario stale-read.json
//!   fault: {at: 10ms, crash: n1}
//!   variant raft
//!     result: no failure
//!
//! end
//! ```
//!
//! Indentation, blank lines, line ends and lines that start with `#` have no meaning. The last line reveals a truncated file.

use super::{Entry, Origin, VariantEntry};

const HEADER: &str = "anachron baseline ";
const VERSION: &str = "1";
const COMMENT: &str =
    "# `anachron catalogue --update-baseline` writes this file. Review its changes, and commit it.";
const END: &str = "end";

const CONFLICT_MARKERS: [&str; 4] = ["<<<<<<<", "|||||||", "=======", ">>>>>>>"];

/// The reason why a text is not a valid baseline.
#[derive(Debug, thiserror::Error)]
pub(super) enum Problem {
    #[error("it does not start with `{HEADER}{VERSION}`")]
    NoHeader,
    #[error("it has the format of another release")]
    OtherVersion,
    #[error("line {0} has a merge conflict")]
    Conflict(usize),
    #[error("line {0} is malformed")]
    Malformed(usize),
    #[error("it is truncated, because its last line is not `{END}`")]
    Truncated,
}

pub(super) fn write(entries: &[&Entry]) -> String {
    let mut lines = vec![format!("{HEADER}{VERSION}"), COMMENT.to_owned()];
    for entry in entries {
        lines.push(match &entry.origin {
            Origin::BuiltIn(id) => format!("\nbuilt-in {id}"),
            Origin::File(path) => format!("\nscenario {path}"),
        });
        lines.extend(entry.lines.iter().map(|line| format!("  {line}")));
        for variant in &entry.variants {
            lines.push(format!("  variant {}", variant.name));
            lines.extend(variant.lines.iter().map(|line| format!("    {line}")));
        }
    }
    format!("{}\n\n{END}\n", lines.join("\n"))
}

/// Returns whether a text is a baseline, even if a damaged one.
pub(super) fn has_header(text: &str) -> bool {
    text.lines().any(|line| line.strip_prefix(HEADER).is_some_and(|rest| rest.trim().parse::<u32>().is_ok()))
}

pub(super) fn parse(text: &str) -> Result<Vec<Entry>, Problem> {
    let lines: Vec<(usize, &str)> = (1..)
        .zip(text.lines().map(str::trim))
        .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
        .collect();
    for &(number, line) in &lines {
        if CONFLICT_MARKERS.iter().any(|marker| line.starts_with(marker)) {
            return Err(Problem::Conflict(number));
        }
    }

    match lines.first().and_then(|(_, line)| line.strip_prefix(HEADER)) {
        Some(VERSION) => {}
        Some(_) => return Err(Problem::OtherVersion),
        None => return Err(Problem::NoHeader),
    }
    let [_, body @ .., (_, END)] = &lines[..] else { return Err(Problem::Truncated) };

    let mut entries = Vec::new();
    for &(number, line) in body {
        add_line(&mut entries, line).ok_or(Problem::Malformed(number))?;
    }
    Ok(entries)
}

/// Adds a line to the last entry, or starts another. Returns `None` if the line has no place.
fn add_line(entries: &mut Vec<Entry>, line: &str) -> Option<()> {
    match line.split_once(' ')? {
        ("built-in", id) => entries.push(empty_entry(Origin::BuiltIn(id.to_owned()))),
        ("scenario", path) => entries.push(empty_entry(Origin::File(path.to_owned()))),
        ("variant", name) => {
            entries.last_mut()?.variants.push(VariantEntry { name: name.to_owned(), lines: Vec::new() });
        }
        _ if !line.contains(": ") => return None,
        _ => {
            let entry = entries.last_mut()?;
            match entry.variants.last_mut() {
                Some(variant) => variant.lines.push(line.to_owned()),
                None => entry.lines.push(line.to_owned()),
            }
        }
    }
    Some(())
}

fn empty_entry(origin: Origin) -> Entry {
    Entry { origin, lines: Vec::new(), variants: Vec::new() }
}
