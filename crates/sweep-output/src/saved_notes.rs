//! The notes on a whole sweep that do not follow from its totals, because they are about its scenario or its command.
//!
//! A merge and Python have only the sweep's file, so its header keeps these notes:
//!
//! ```text
//! "notes":[{"code":"held-fixed","text":"held fixed: delays, retries","hint":"vary them: anachron sweep …","when":"pass"}]
//! ```
//!
//! The header is written before the first run. A note therefore says `when` it applies, and the totals decide whether it does.

use anachron_findings::Severity;
use anachron_report::Style;
use anachron_report::notice::Notice;
use anachron_report::text::sanitize;
use serde::{Deserialize, Serialize};

use super::Results;
use super::header::Header;

/// A note in the header of a sweep file.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct SavedNote {
    code: String,
    text: String,
    hint: String,
    when: When,
}

/// The results to which a note applies.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs)] // the names document the variants
pub enum When {
    Always,
    Pass,
    BrokenGuarantee,
}

impl Header {
    /// Makes the commands that the notes suggest name the scenario's file by another path.
    pub(super) fn rename_scenario_in_notes(&mut self, old: &str, new: &str) {
        let [old, new] = [old, new].map(|path| {
            format!(
                " {} ",
                anachron_files::shell::quote_path(path.as_ref(), anachron_report::Style::default())
            )
        });
        for note in &mut self.notes {
            note.hint = note.hint.replacen(&old, &new, 1);
        }
    }

    /// Adds a note, unless the header already has it.
    pub fn add_note(&mut self, Notice { code, text, hint, .. }: Notice, when: When) {
        let note = SavedNote { code, text, hint, when };
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }
}

impl Results {
    /// Returns the saved notes that apply to these results. They are escaped, because they may come from an untrusted file.
    pub(super) fn saved_notes(&self) -> Vec<Notice> {
        let applicable = self.header.notes.iter().filter(|note| match note.when {
            When::Always => true,
            When::Pass => self.status() == Severity::Pass,
            When::BrokenGuarantee => self.rows().any(|row| row.broken_guarantees() > Some(0)),
        });
        let notes = applicable.map(|SavedNote { code, text, hint, .. }| {
            let hints: Vec<String> = hint.lines().map(|line| sanitize(line, Style::default())).collect();
            Notice::note(code, sanitize(text, Style::default())).with_hint(hints.join("\n"))
        });
        notes.collect()
    }
}
