//! Pairs the scenarios that have run with their entries in a baseline, and decides what becomes of the other entries.
//!
//! For `anachron catalogue quorums/`:
//!
//! | Entry | File | Result |
//! |-|-|-|
//! | `quorums/abd.steps` | Has run, here or under another name | Compared |
//! | `quorums/sloppy.steps` | Is gone | Missing |
//! | `quorums/typo.steps` | Does not load | Not compared |
//! | `failover/split.steps` | Is elsewhere, or is gone from there | Not selected, and kept by an update |
//! | `old/sloppy.steps` | Is gone with `old/`, whose other files have moved to `quorums/` | Missing |

use std::cell::OnceCell;
use std::path::{Path, PathBuf};

use anachron_loader::Source;
use anachron_studies_output::catalogue::{Change, Difference};
use anachron_vocabulary::NodeId;

use super::migrate::Spellings;
use super::{Baseline, Entry, Origin, describe, difference, paths};
use crate::catalogue::CatalogueResults;

/// The scenarios that have run, and the entries of the baseline that belong to none of them.
pub(super) struct Matching<'r> {
    pub current: Vec<Current<'r>>,
    pub missing: Vec<&'r Entry>,
    pub unselected: Vec<&'r Entry>,
    /// The number of entries whose files could not be loaded.
    pub unloaded: usize,
}

/// A scenario that has run.
pub(super) struct Current<'r> {
    source: &'r Source,
    pub entry: Entry,
    receivers: Vec<Option<NodeId>>,
    outline: String,
    spellings: Spellings,
    /// The baseline's entries for the scenario, [in its present terms](Self::restate). Only a merge leaves more than one.
    recorded: Vec<Entry>,
    /// A sentence for each new name of the file or of a variant.
    pub renamings: Vec<String>,
}

/// An entry of the baseline that belongs to no scenario yet.
struct Candidate<'r> {
    entry: &'r Entry,
    /// Its [outline](describe::outline), once a scenario with the same setup has compiled its steps.
    outline: OnceCell<String>,
}

impl<'r> Matching<'r> {
    pub(super) fn new(baseline: &'r Baseline, results: &'r CatalogueResults<'_>) -> Self {
        let scenarios = results.by_scenario().map(|results| {
            let source = results[0].source;
            let receivers = describe::receivers(source);
            let file = describe::file(source);
            let spellings = Spellings::new(source, &file);
            let entry = describe::entry(results, file, &receivers, &baseline.path);
            let outline = describe::outline(&entry.lines);
            Current {
                source,
                entry,
                receivers,
                outline,
                spellings,
                recorded: Vec::new(),
                renamings: Vec::new(),
            }
        });
        let mut matching =
            Self { current: scenarios.collect(), missing: Vec::new(), unselected: Vec::new(), unloaded: 0 };

        let scope = &results.selection.scope;
        let is_selected = |entry: &Entry| match entry.origin {
            Origin::BuiltIn(_) => scope.has_all_built_in,
            Origin::File(_) => baseline.is_under(entry, &scope.paths),
        };
        // A file that is gone from another directory may have moved to a selected one. Such entries come last, so that a
        // scenario takes one only if no selected entry fits.
        let mut candidates = Vec::new();
        let mut gone_elsewhere = Vec::new();
        for entry in &baseline.entries {
            let has_run = matching.current.iter().any(|scenario| scenario.has_origin_of(entry));
            if !has_run && baseline.is_under(entry, &scope.unloaded) {
                matching.unloaded += 1;
            } else if has_run || is_selected(entry) {
                candidates.push(entry);
            } else if baseline.is_gone(entry) {
                gone_elsewhere.push(entry);
            } else {
                matching.unselected.push(entry);
            }
        }
        let candidates = candidates.into_iter().chain(gone_elsewhere);
        let mut candidates = candidates.map(|entry| Candidate { entry, outline: OnceCell::new() }).collect();

        let paired = matching.pair(&mut candidates);

        // A directory that has been renamed is still selected, so a file that was lost on the way is missing.
        let renamed: Vec<PathBuf> =
            paired.iter().filter_map(|entry| baseline.vanished_directory(entry)).collect();
        for Candidate { entry, .. } in candidates {
            if is_selected(entry) || baseline.is_under(entry, &renamed) {
                matching.missing.push(entry);
            } else {
                matching.unselected.push(entry);
            }
        }
        matching
    }

    /// Returns the missing scenarios, followed by the differences of those that have run. `file` is the baseline's path.
    pub(super) fn differences(&self, file: &str) -> Vec<Difference> {
        let missing =
            self.missing.iter().map(|entry| difference::of_entry(Change::Missing, entry, None, file));
        missing.chain(self.current.iter().flat_map(Current::differences)).collect()
    }

    /// Moves the entries of each scenario from `candidates` to that scenario, and returns them.
    fn pair(&mut self, candidates: &mut Vec<Candidate<'r>>) -> Vec<&'r Entry> {
        let mut paired = Vec::new();
        // A file that has only been renamed or moved tests the same thing, so content identifies it before its path does.
        let has_origin_of =
            |scenario: &Current<'r>, other: &Candidate<'_>| scenario.has_origin_of(other.entry);
        for is_match in [Current::is_identical_to, Current::has_content_of, has_origin_of] {
            for scenario in self.current.iter_mut().filter(|scenario| scenario.recorded.is_empty()) {
                let Some(&Candidate { entry: found, .. }) =
                    candidates.iter().find(|other| is_match(scenario, other))
                else {
                    continue;
                };
                for Candidate { entry, .. } in
                    candidates.extract_if(.., |other| other.entry.origin == found.origin)
                {
                    scenario.add_record(entry);
                    paired.push(entry);
                }
            }
        }
        paired
    }
}

impl Baseline {
    fn file_of(&self, entry: &Entry) -> Option<PathBuf> {
        let Origin::File(relative) = &entry.origin else { return None };
        Some(paths::resolve(relative, &self.path))
    }

    fn is_under(&self, entry: &Entry, roots: &[PathBuf]) -> bool {
        self.file_of(entry)
            .is_some_and(|file| roots.iter().any(|root| file.starts_with(paths::normalize(root))))
    }

    /// Returns the outermost directory around an entry's file that no longer exists.
    fn vanished_directory(&self, entry: &Entry) -> Option<PathBuf> {
        let file = self.file_of(entry)?;
        file.ancestors().skip(1).take_while(|directory| !directory.exists()).last().map(Path::to_owned)
    }
}

impl Current<'_> {
    fn differences(&self) -> Vec<Difference> {
        let file = &self.source.file;
        if self.recorded.is_empty() {
            return vec![difference::of_entry(Change::New, &self.entry, None, file)];
        }
        self.recorded.iter().flat_map(|recorded| difference::between(recorded, &self.entry, file)).collect()
    }

    fn is_identical_to(&self, candidate: &Candidate<'_>) -> bool {
        self.has_origin_of(candidate.entry) && self.has_content_of(candidate)
    }

    fn has_origin_of(&self, recorded: &Entry) -> bool {
        self.entry.origin == recorded.origin
    }

    fn has_content_of(&self, Candidate { entry: recorded, outline }: &Candidate<'_>) -> bool {
        let recorded = &*self.spellings.translate(recorded);
        // Restating a script compiles it, which is too slow for every pair of scenarios.
        let is_recorded = |lines: &[String]| recorded.variants.iter().any(|old| old.lines == lines);
        let compile = || {
            let mut lines = recorded.lines.clone();
            describe::respell_steps(&mut lines, self.source, &[]);
            describe::outline(&lines)
        };
        let is_similar = outline.get().is_none_or(|outline| *outline == self.outline)
            && self.entry.variants.iter().all(|variant| is_recorded(&variant.lines))
            && describe::split_setup(&recorded.lines).0 == describe::split_setup(&self.entry.lines).0
            && (recorded.lines == self.entry.lines || *outline.get_or_init(compile) == self.outline);
        if !is_similar {
            return false;
        }
        let (restated, _) = self.restate(recorded);
        restated.lines == self.entry.lines && restated.variants == self.entry.variants
    }

    /// Returns an entry with its steps in the canonical spelling and its variants under their present names, and a sentence
    /// for each name that has changed. A baseline may have a step in any spelling that a script accepts.
    fn restate(&self, recorded: &Entry) -> (Entry, Vec<String>) {
        let scenario = &self.source.scenario;
        let mut restated = recorded.clone();
        if restated.lines != self.entry.lines {
            describe::respell_steps(&mut restated.lines, self.source, &self.receivers);
        }

        let mut renamings = Vec::new();
        for new in self.entry.variants.iter().filter(|new| recorded.variant(&new.name).is_none()) {
            let mut lost = restated.variants.iter_mut().filter(|old| scenario.variant(&old.name).is_none());
            if let Some(old) = lost.find(|old| old.lines == new.lines) {
                let name = self.entry.origin.name();
                renamings
                    .push(format!("the variant `{}` of `{name}` is now called `{}`", old.name, new.name));
                old.name.clone_from(&new.name);
            }
        }
        restated.variants.sort_by(|first, second| first.name.cmp(&second.name));
        (restated, renamings)
    }

    fn add_record(&mut self, recorded: &Entry) {
        let (restated, renamings) = self.restate(&self.spellings.translate(recorded));
        self.renamings.extend(renamings);
        if !self.has_origin_of(recorded) {
            self.renamings.push(format!(
                "`{}` has moved to `{}`",
                recorded.origin.name(),
                self.entry.origin.name()
            ));
        }

        // A variant that a filter has left out keeps its record.
        for variant in &self.source.scenario.variants {
            if self.entry.variant(&variant.name).is_none() {
                self.entry.variants.extend(restated.variant(&variant.name).cloned());
            }
        }
        self.entry.variants.sort_by(|first, second| first.name.cmp(&second.name));
        self.recorded.push(restated);
    }
}
