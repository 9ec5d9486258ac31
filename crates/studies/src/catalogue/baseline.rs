//! Compares a catalogue with its baseline: a committed record of what each scenario tests, and with which result.
//!
//! A scenario that has been deleted or weakened still meets its expectations, so only a record from outside it shows the loss.
//! `describe` and `results` turn the runs into entries, `format` reads and writes those, `matching` pairs the recorded ones
//! with the current ones, and `difference` compares a pair. An update is a comparison whose differences are then accepted,
//! and `lock` makes updates of one file take turns.

mod describe;
mod difference;
mod format;
mod lines;
mod lock;
mod matching;
mod migrate;
mod paths;
mod results;

use std::io;
use std::path::{Path, PathBuf};

use anachron_files::display_path;
use anachron_loader::{Error, check_extension};
use anachron_report::notice::Notice;
use anachron_studies_output::catalogue::{Comparison, UPDATE_HINT};
use anachron_vocabulary::Diagnostic;
use lock::UpdateLock;
use matching::Matching;

use super::CatalogueResults;
use crate::{Evaluator, Event, Status};

/// The record of a catalogue that later runs are compared with.
pub struct Baseline {
    path: PathBuf,
    /// After a merge conflict, a scenario may have an entry from each side.
    entries: Vec<Entry>,
    /// Whether the differences are to be accepted.
    is_update: bool,
    damage: Option<format::Problem>,
}

/// The record of one scenario.
#[derive(Clone, PartialEq)]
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
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    /// The ID of a scenario that has no file.
    BuiltIn(String),
    /// The path from the baseline's directory, with forward slashes.
    File(String),
}

/// A baseline that is about to be written.
pub(super) struct Update {
    /// The text of a baseline that records the results. It keeps the scenarios and variants that were not selected.
    accepted: String,
    /// Keeps other updates waiting until the results are dropped, by which time `accepted` has been written.
    _lock: UpdateLock,
}

impl Baseline {
    /// Reads a baseline to compare a catalogue with.
    ///
    /// # Errors
    /// Fails if the file is missing, unreadable or malformed.
    pub fn read(path: &Path) -> Result<Self, Error> {
        let name = display_path(path);
        let Some(text) = read_if_present(path)? else {
            return Err(Error::Flag(
                Diagnostic::new(format!("baseline `{name}` not found"))
                    .with_hint(format!("to create it, {UPDATE_HINT}")),
            ));
        };

        match format::parse(&text) {
            (entries, None) => Ok(Self { path: path.to_owned(), entries, is_update: false, damage: None }),
            (_, Some(problem)) => Err(Error::Flag(
                Diagnostic::new(format!("invalid baseline `{name}`: {problem}"))
                    .with_hint(format!("to repair it and list what differs, {UPDATE_HINT}")),
            )),
        }
    }

    /// Reads a baseline that is about to be replaced. A missing one is empty, and a damaged one has the entries that can be read.
    ///
    /// # Errors
    /// Fails if the file is unreadable, holds something else, or has a name that would make it a scenario.
    pub fn read_for_update(path: &Path) -> Result<Self, Error> {
        let name = display_path(path);
        if check_extension(path).is_ok() {
            return Err(Error::Flag(
                Diagnostic::new(format!("the baseline `{name}` would be taken for a scenario"))
                    .with_hint("a baseline is plain text, so name it `baseline.txt`"),
            ));
        }

        let text = read_if_present(path)?.unwrap_or_default();
        let is_new = text.trim().is_empty();
        if !is_new && !format::has_header(&text) {
            return Err(Error::Flag(
                Diagnostic::new(format!("`{name}` is not a baseline"))
                    .with_hint("choose another path, or delete the file first"),
            ));
        }
        let (entries, damage) = if is_new { (Vec::new(), None) } else { format::parse(&text) };
        Ok(Self { path: path.to_owned(), entries, is_update: true, damage })
    }

    /// Returns the notes on what is no difference: conflicts, new names, entries that were not compared, and damage.
    fn notes(&self, matching: &Matching<'_>, file: &str) -> Vec<Notice> {
        let mut notes = self.unresolved_conflicts(&matching.unselected);
        let renamings = matching.current.iter().flat_map(|current| &current.renamings);
        notes.extend(renamings.map(|text| Notice::note("renamed", text)));
        for entry in matching.unselected.iter().filter(|entry| self.is_gone(entry)) {
            let text =
                format!("`{}` no longer exists, but keeps its entry in the baseline", entry.origin.name());
            let hint = "to compare it, name a directory that contained it";
            notes.push(Notice::note("unselected-entry", text).with_hint(hint));
        }
        if let Some(problem) = &self.damage {
            let text = format!(
                "invalid baseline `{file}`: {problem}; the comparison uses the entries that can be read"
            );
            notes.push(Notice::note("damaged-baseline", text));
        }
        notes
    }

    /// Returns a note for each scenario that keeps the entries of both sides of a merge. Only an update that runs the
    /// scenario can tell which side is right.
    fn unresolved_conflicts(&self, unselected: &[&Entry]) -> Vec<Notice> {
        let mut notices = Vec::new();
        for (index, entry) in self.entries.iter().enumerate() {
            let is_repeated = self.entries[..index].iter().any(|other| other.origin == entry.origin);
            if is_repeated && (!self.is_update || unselected.contains(&entry)) {
                let text = format!("`{}` still has an entry from each side of a merge", entry.origin.name());
                let hint = format!("to keep only the right one, select that scenario too, {UPDATE_HINT}");
                notices.push(Notice::note("unresolved-conflict", text).with_hint(hint));
            }
        }
        notices
    }

    /// Returns whether the file of an entry no longer exists.
    fn is_gone(&self, entry: &Entry) -> bool {
        matches!(&entry.origin, Origin::File(relative) if !paths::resolve(relative, &self.path).is_file())
    }
}

fn read_if_present(path: &Path) -> Result<Option<String>, Error> {
    match anachron_files::text_file::read(path) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(source) => Err(Error::Read { path: path.to_owned(), source }),
    }
}

impl Entry {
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

impl Evaluator<'_> {
    /// Compares `results` with a baseline, and adds the differences to them. Does nothing after an interrupt.
    ///
    /// An update reads the file again, because another may have finished meanwhile, and locks it until `results` are dropped.
    ///
    /// # Errors
    /// Fails if the baseline of an update cannot be locked, or can no longer be read.
    pub fn compare_with_baseline(
        &self,
        results: &mut CatalogueResults<'_>,
        baseline: &Baseline,
    ) -> Result<(), Error> {
        if !results.catalogue.is_complete {
            return Ok(());
        }
        let file = display_path(&baseline.path);
        let can_update = results.status() == Status::Pass;
        let is_update = baseline.is_update;
        let is_accepted = is_update && can_update;

        let mut lock = None;
        let mut latest = None;
        if is_accepted {
            lock = UpdateLock::acquire(&baseline.path, self.interrupted)
                .map_err(|error| Error::Flag(format!("cannot lock the baseline `{file}`: {error}").into()))?;
            if lock.is_none() {
                results.catalogue.is_complete = false;
                return Ok(());
            }
            latest = Some(Baseline::read_for_update(&baseline.path)?);
        }
        let baseline = latest.as_ref().unwrap_or(baseline);
        let matching = Matching::new(baseline, results);

        let mut differences = matching.differences(&file);
        for difference in &mut differences {
            difference.is_accepted = is_accepted;
            self.emit(Event::Result(difference));
        }
        let mut notices = baseline.notes(&matching, &file);
        if is_update && !can_update {
            let text = format!("`{file}` was not written, because the catalogue did not pass");
            notices.push(Notice::note("not-updated", text));
        }

        let Matching { current, unselected, unloaded, .. } = matching;
        let accepted = format::write(current.iter().map(|it| &it.entry).chain(unselected.clone()).collect());
        let unselected = unselected.len();
        results.catalogue.comparison =
            Some(Comparison { file, differences, unselected, unloaded, is_update, can_update });
        results.update = lock.map(|lock| Update { accepted, _lock: lock });
        for notice in notices {
            self.add_notice(&mut results.catalogue.notices, notice);
        }
        Ok(())
    }
}

impl CatalogueResults<'_> {
    /// Returns the new text of a baseline that was [read for an update](Baseline::read_for_update), if the catalogue has passed.
    pub fn updated_baseline(&self) -> Option<&str> {
        Some(&self.update.as_ref()?.accepted)
    }
}
