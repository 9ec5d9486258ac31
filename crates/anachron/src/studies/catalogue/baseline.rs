//! Compares a catalogue with its baseline: a committed record of what each scenario tests, and with which result.
//!
//! A scenario that has been deleted or weakened still meets its expectations, so only a record from outside it shows the loss.
//! `describe` and `results` turn the runs into entries, `format` reads and writes those, and `difference` compares two of them.

mod describe;
mod difference;
mod format;
mod lines;
mod paths;
mod results;

use std::io;
use std::path::{Path, PathBuf};

use super::{CatalogueResults, VariantResult};
use crate::output::display_path;
use crate::scenarios::{Error, built_in, check_extension};
use crate::studies::{Evaluator, Event};
pub(super) use difference::Difference;

/// The record of a catalogue that later runs are compared with.
pub struct Baseline {
    path: PathBuf,
    entries: Vec<Entry>,
}

/// The record of one scenario.
struct Entry {
    origin: Origin,
    /// The lines that apply to every variant.
    lines: Vec<String>,
    /// Sorted by name.
    variants: Vec<VariantEntry>,
}

#[derive(Clone, PartialEq)]
struct VariantEntry {
    name: String,
    lines: Vec<String>,
}

/// Where a scenario comes from.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    /// The ID of a scenario that has no file.
    BuiltIn(String),
    /// The path from the baseline's directory, with forward slashes.
    File(String),
}

/// The result of [`Evaluator::compare_with_baseline`].
pub(super) struct Comparison {
    /// The path of the baseline, for display.
    pub file: String,
    pub differences: Vec<Difference>,
    /// The number of the baseline's scenarios that still exist, but that the command has not selected.
    pub unselected: usize,
}

/// A scenario that has run.
struct Current<'r> {
    results: &'r [VariantResult<'r>],
    entry: Entry,
    /// The baseline's entry for the same scenario.
    recorded: Option<&'r Entry>,
}

/// The scenarios that have run, and the entries of the baseline that belong to none of them.
struct Matching<'r> {
    current: Vec<Current<'r>>,
    missing: Vec<&'r Entry>,
    unselected: Vec<&'r Entry>,
}

impl Baseline {
    /// Reads a baseline to compare a catalogue with.
    ///
    /// # Errors
    /// Fails if the file is missing, unreadable or malformed.
    pub fn read(path: &Path) -> Result<Self, Error> {
        let name = display_path(path);
        let Some(text) = read_if_present(path)? else {
            return Err(Error::Flag(format!(
                "baseline `{name}` not found\nhint: to create it, add `--update-baseline`"
            )));
        };

        let entries = format::parse(&text).map_err(|problem| {
            Error::Flag(format!(
                "invalid baseline `{name}`: {problem}\nhint: restore the file, or write it again with `--update-baseline`"
            ))
        })?;
        Ok(Self { path: path.to_owned(), entries })
    }

    /// Reads a baseline that is about to be replaced. A missing one is empty, and so is a damaged one, which is reported to `warn`.
    ///
    /// # Errors
    /// Fails if the file is unreadable, holds something else, or has a name that would make it a scenario.
    pub fn read_for_update(path: &Path, warn: impl FnOnce(&str)) -> Result<Self, Error> {
        let name = display_path(path);
        if check_extension(path).is_ok() {
            return Err(Error::Flag(format!(
                "the baseline `{name}` would be taken for a scenario\nhint: a baseline is plain text, so name it `baseline.txt`"
            )));
        }

        let text = read_if_present(path)?.unwrap_or_default();
        let entries = match format::parse(&text) {
            Ok(entries) => entries,
            Err(_) if text.trim().is_empty() => Vec::new(),
            Err(problem) if format::has_header(&text) => {
                warn(&format!(
                    "warning: invalid baseline `{name}`: {problem}; the new one lists only the selected scenarios"
                ));
                Vec::new()
            }
            Err(_) => {
                return Err(Error::Flag(format!(
                    "`{name}` is not a baseline\nhint: choose another path, or delete the file first"
                )));
            }
        };
        Ok(Self { path: path.to_owned(), entries })
    }

    /// Returns the text of a baseline that records `results`. It keeps the scenarios and variants that were not selected.
    pub fn updated(&self, results: &CatalogueResults<'_>) -> String {
        let Matching { current, unselected, .. } = self.match_scenarios(results);
        let mut entries: Vec<&Entry> =
            current.iter().map(|current| &current.entry).chain(unselected).collect();
        entries.sort_by(|first, second| first.origin.cmp(&second.origin));
        format::write(&entries)
    }

    fn match_scenarios<'r>(&'r self, results: &'r CatalogueResults<'_>) -> Matching<'r> {
        let mut current: Vec<Current<'r>> = results
            .by_scenario()
            .map(|results| Current { results, entry: describe::entry(results, &self.path), recorded: None })
            .collect();
        let (unselected, mut unmatched): (Vec<&Entry>, Vec<&Entry>) =
            self.entries.iter().partition(|entry| {
                current.iter().all(|current| current.entry.origin != entry.origin)
                    && self.exists_outside(&entry.origin, results.paths)
            });

        // A file that has only been renamed or moved tests the same thing, so content identifies it before its path does.
        for is_match in [Entry::is_identical, Entry::has_same_content, Entry::has_same_origin] {
            for current in current.iter_mut().filter(|current| current.recorded.is_none()) {
                let position = unmatched.iter().position(|entry| is_match(entry, &current.entry));
                current.recorded = position.map(|position| unmatched.remove(position));
            }
        }
        current.iter_mut().for_each(Current::keep_unselected_variants);
        Matching { current, missing: unmatched, unselected }
    }

    /// Returns whether a scenario still exists, but in none of the selected `paths`.
    fn exists_outside(&self, origin: &Origin, paths: &[PathBuf]) -> bool {
        match origin {
            Origin::BuiltIn(id) => built_in(id).is_some(),
            Origin::File(relative) => {
                let file = paths::resolve(relative, &self.path);
                file.is_file() && !paths.iter().any(|path| file.starts_with(paths::normalize(path)))
            }
        }
    }
}

fn read_if_present(path: &Path) -> Result<Option<String>, Error> {
    match crate::text_file::read(path) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(source) => Err(Error::Read { path: path.to_owned(), source }),
    }
}

impl Entry {
    fn is_identical(&self, other: &Self) -> bool {
        self.has_same_origin(other) && self.has_same_content(other)
    }

    fn has_same_origin(&self, other: &Self) -> bool {
        self.origin == other.origin
    }

    fn has_same_content(&self, other: &Self) -> bool {
        self.lines == other.lines && self.variants == other.variants
    }

    fn variant(&self, name: &str) -> Option<&VariantEntry> {
        self.variants.iter().find(|variant| variant.name == name)
    }
}

impl Origin {
    fn name(&self) -> &str {
        let (Self::BuiltIn(name) | Self::File(name)) = self;
        name
    }
}

impl Current<'_> {
    /// Copies the records of the variants that a filter has left out.
    fn keep_unselected_variants(&mut self) {
        let Some(recorded) = self.recorded else { return };
        for variant in &self.results[0].source.scenario.variants {
            if self.entry.variant(&variant.name).is_none() {
                self.entry.variants.extend(recorded.variant(&variant.name).cloned());
            }
        }
        self.entry.variants.sort_by(|first, second| first.name.cmp(&second.name));
    }
}

impl Evaluator<'_> {
    /// Compares `results` with a baseline, and adds the differences to them. Does nothing after an interrupt.
    #[doc(hidden)]
    pub fn compare_with_baseline(&self, results: &mut CatalogueResults<'_>, baseline: &Baseline) {
        if !results.is_complete {
            return;
        }
        let file = display_path(&baseline.path);
        let Matching { current, missing, unselected } = baseline.match_scenarios(results);

        let mut differences: Vec<Difference> =
            missing.iter().map(|entry| Difference::of_missing_scenario(entry, &file)).collect();
        for Current { results, entry, recorded } in &current {
            differences.extend(Difference::between(*recorded, entry, &results[0].source.file));
            if let Some(moved) = recorded.filter(|recorded| !recorded.has_same_origin(entry)) {
                self.emit(Event::Warning(&format!(
                    "note: `{}` has moved to `{}`; `--update-baseline` records that",
                    moved.origin.name(),
                    entry.origin.name()
                )));
            }
        }

        for difference in &differences {
            self.emit(Event::Result(difference));
        }
        results.comparison = Some(Comparison { file, differences, unselected: unselected.len() });
    }
}
