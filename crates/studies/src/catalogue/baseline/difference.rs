//! Finds the differences between the recorded and the current entry of a scenario.

use anachron_studies_output::catalogue::{Change, Difference};

use super::Entry;

/// Returns the differences of a scenario that has run. `file` is its path.
pub(super) fn between(recorded: &Entry, current: &Entry, file: &str) -> Vec<Difference> {
    let mut differences = Vec::new();
    if recorded.lines != current.lines {
        let edited = of_entry(Change::Edited, current, None, file);
        differences.push(with_lines(edited, &recorded.lines, &current.lines));
    }

    for variant in recorded.variants.iter().filter(|variant| current.variant(&variant.name).is_none()) {
        differences.push(of_entry(Change::Missing, current, Some(&variant.name), file));
    }
    for variant in &current.variants {
        match recorded.variant(&variant.name) {
            None => differences.push(of_entry(Change::New, current, Some(&variant.name), file)),
            Some(old) if old != variant => {
                let edited = of_entry(Change::Edited, current, Some(&variant.name), file);
                differences.push(with_lines(edited, &old.lines, &variant.lines));
            }
            Some(_) => {}
        }
    }
    differences
}

/// Returns a difference that lists no lines.
pub(super) fn of_entry(change: Change, entry: &Entry, variant: Option<&str>, file: &str) -> Difference {
    Difference {
        scenario: entry.origin.name().to_owned(),
        variant: variant.map(str::to_owned),
        file: file.to_owned(),
        change,
        removed: Vec::new(),
        added: Vec::new(),
        is_accepted: false,
    }
}

/// Adds the lines that only one side has or, if only their order differs, the span in which it does.
fn with_lines(mut difference: Difference, old: &[String], new: &[String]) -> Difference {
    let (old, new) = without_common_ends(old, new);
    difference.removed = subtract(old, new);
    difference.added = subtract(new, old);
    if difference.removed.is_empty() && difference.added.is_empty() {
        difference.removed = old.to_vec();
        difference.added = new.to_vec();
    }
    difference
}

fn without_common_ends<'a>(mut old: &'a [String], mut new: &'a [String]) -> (&'a [String], &'a [String]) {
    while !old.is_empty() && old.first() == new.first() {
        (old, new) = (&old[1..], &new[1..]);
    }
    while !old.is_empty() && old.last() == new.last() {
        (old, new) = (&old[..old.len() - 1], &new[..new.len() - 1]);
    }
    (old, new)
}

/// Returns `lines` without one occurrence of each of `others`.
fn subtract(lines: &[String], others: &[String]) -> Vec<String> {
    let mut rest = lines.to_vec();
    for other in others {
        if let Some(position) = rest.iter().position(|line| line == other) {
            rest.remove(position);
        }
    }
    rest
}
