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

use super::{Entry, Origin, VariantEntry, migrate};

const HEADER: &str = "anachron baseline ";
const VERSION: &str = "1";
const COMMENT: &str =
    "# `anachron catalogue --update-baseline` writes this file. Review its changes, and commit it.";
const END: &str = "end";

/// Git's markers, each with whether the lines that follow it belong to our version of the file, and whether to theirs. With
/// `merge.conflictStyle=diff3`, the second one starts the common ancestor.
const CONFLICT_MARKERS: [(&str, bool, bool); 4] =
    [("<<<<<<<", true, false), ("|||||||", false, false), ("=======", false, true), (">>>>>>>", true, true)];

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

pub(super) fn write(mut entries: Vec<&Entry>) -> String {
    entries.sort_by(|first, second| first.origin.cmp(&second.origin));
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

/// Splits a text at LF, CRLF and CR.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().flat_map(|line| line.split('\r'))
}

/// Returns whether a text is a baseline, even if a damaged one.
pub(super) fn has_header(text: &str) -> bool {
    lines(text).any(|line| line.strip_prefix(HEADER).is_some_and(|rest| rest.trim().parse::<u32>().is_ok()))
}

/// Returns the entries that can be read, and the first problem of the text.
///
/// A conflict may cut through an entry, because Git shares the lines that two new entries have in common. Each side is therefore
/// read as a file of its own, and the result has the entries of both.
pub(super) fn parse(text: &str) -> (Vec<Entry>, Option<Problem>) {
    let (mut ours, mut theirs) = (Vec::new(), Vec::new());
    let (mut is_ours, mut is_theirs) = (true, true);
    let mut conflict = None;
    for (number, line) in (1..).zip(lines(text).map(str::trim)) {
        if let Some(&marker) = CONFLICT_MARKERS.iter().find(|(marker, ..)| line.starts_with(marker)) {
            conflict.get_or_insert(Problem::Conflict(number));
            (_, is_ours, is_theirs) = marker;
        } else if !line.is_empty() && !line.starts_with('#') {
            ours.extend(is_ours.then_some((number, line)));
            theirs.extend(is_theirs.then_some((number, line)));
        }
    }

    let (mut entries, problem) = parse_side(&ours);
    if conflict.is_some() {
        let (mut others, _) = parse_side(&theirs);
        others.retain(|entry| !entries.contains(entry));
        entries.extend(others);
    }
    (entries, conflict.or(problem))
}

/// Reads numbered lines that have no conflict, and skips those that have no place.
fn parse_side(lines: &[(usize, &str)]) -> (Vec<Entry>, Option<Problem>) {
    let (body, mut problem) = match lines {
        [body @ .., (_, END)] => (body, None),
        _ => (lines, Some(Problem::Truncated)),
    };
    let body = match body.first().and_then(|(_, line)| line.strip_prefix(HEADER)) {
        Some(VERSION) => &body[1..],
        Some(_) => return (Vec::new(), Some(Problem::OtherVersion)),
        None => {
            problem = Some(Problem::NoHeader);
            body
        }
    };

    let mut entries = Vec::new();
    for &(number, line) in body {
        if add_line(&mut entries, line).is_none() {
            problem.get_or_insert(Problem::Malformed(number));
        }
    }
    entries.iter_mut().for_each(migrate::sort_fields);
    (entries, problem)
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
