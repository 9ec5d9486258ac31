//! The notes on a whole sweep that do not follow from its totals, because they are about its scenario or its command.
//!
//! A merge and Python have only the sweep's file, so its header keeps these notes:
//!
//! ```text
//! "notes":[{"code":"held-fixed","text":"held fixed: delays, retries","hint":"vary them: anachron sweep …","when":"pass"}]
//! ```
//!
//! The header is written before the first run. A note therefore says `when` it applies, and the totals decide whether it does.

use anachron_experiment::assess::Severity;
use anachron_loader::{Source, held_fixed, named_assumptions, quote, quote_path};
use anachron_report::Style;
use anachron_report::notice::Notice;
use anachron_report::text::sanitize;
use serde::{Deserialize, Serialize};

use super::Results;
use super::header::Header;

/// A note in the header of a sweep file.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct SavedNote {
    code: String,
    text: String,
    hint: String,
    when: When,
}

/// The results to which a note applies.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum When {
    Always,
    Pass,
    BrokenGuarantee,
}

impl Header {
    pub(super) fn add_note(&mut self, Notice { code, text, hint, .. }: Notice, when: When) {
        let note = SavedNote { code, text, hint, when };
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// Makes the commands that the notes suggest name the scenario's file by another path.
    pub(super) fn rename_scenario_in_notes(&mut self, old: &str, new: &str) {
        let [old, new] = [old, new].map(|path| format!(" {} ", quote_path(path.as_ref(), Style::default())));
        for note in &mut self.notes {
            note.hint = note.hint.replacen(&old, &new, 1);
        }
    }

    /// Says which settings of `source` may account for a pass, or for a broken guarantee. `variants` are those that the user selected.
    pub(super) fn note_settings(&mut self, source: &Source, variants: &[String]) {
        let assumptions = named_assumptions(source).join(", ");
        if self.chaos.is_some() && !assumptions.is_empty() {
            let text = format!(
                "the guarantees assume tolerable faults, delays and clocks, so your settings may be the cause: {assumptions}"
            );
            let hint = "to distinguish that from a bug, sweep without them";
            self.add_note(Notice::note("named-assumptions", text).with_hint(hint), When::BrokenGuarantee);
        }

        // A measurement, a comparison and a test of an expected verdict hold their environment fixed on purpose.
        let is_varied =
            self.cases.iter().any(|case| !case.parameters.is_empty() || case.extra_nodes.is_some());
        let is_measurement = !self.metrics.is_empty() || !self.custom_metrics.is_empty();
        if self.chaos.is_some() || is_varied || is_measurement || self.expect.is_some() {
            return;
        }
        let Some(fixed) = held_fixed(source) else { return };
        let mut hint = format!("vary them: {}", source.chaos_command());
        hint.extend(
            variants.iter().map(|name| format!(" --variant {}", quote(name.as_ref(), Style::default()))),
        );
        // A sweep file never suggests a program to run.
        hint.extend(self.program.as_ref().map(|_| "  # append the sweep's --bin and arguments"));
        self.add_note(Notice::note("held-fixed", format!("held fixed: {fixed}")).with_hint(hint), When::Pass);
    }
}

impl Results {
    /// Returns the saved notes that apply to these results. They are escaped, because they may come from an untrusted file.
    pub(super) fn saved_notes(&self) -> Vec<Notice> {
        let applicable = self.header.notes.iter().filter(|note| match note.when {
            When::Always => true,
            When::Pass => self.severity() == Severity::Pass,
            When::BrokenGuarantee => self.rows().any(|row| row.broken_guarantees() > Some(0)),
        });
        let notes = applicable.map(|SavedNote { code, text, hint, .. }| {
            let hints: Vec<String> = hint.lines().map(|line| sanitize(line, Style::default())).collect();
            Notice::note(code, sanitize(text, Style::default())).with_hint(hints.join("\n"))
        });
        notes.collect()
    }
}
