//! The result of comparing a catalogue with its baseline.

mod difference;

use anachron_report::notice::{Failure, Level, Subject};
use anachron_report::number::count;
pub use difference::{Change, Difference};
use serde_json::{Value as Json, json};

use super::account::failure_in_result;

/// The name of the baseline's group in the account.
const GROUP: &str = "baseline";

/// The advice to accept the differences. A job that has the flag accepts every difference, so the advice must keep it out of there.
pub const UPDATE_HINT: &str = "run the command locally with `--update-baseline`, and commit the file";

/// The differences between a catalogue and its baseline.
pub struct Comparison {
    /// The path of the baseline, for display.
    pub file: String,
    /// The missing scenarios, followed by the differences of those that have run.
    pub differences: Vec<Difference>,
    /// The number of the baseline's scenarios that the command has not selected.
    pub unselected: usize,
    /// The number of those whose files could not be loaded.
    pub unloaded: usize,
    /// Whether the differences are to be accepted.
    pub is_update: bool,
    /// Whether the catalogue passes apart from the differences. A failure must not become part of a baseline.
    pub can_update: bool,
}

impl Comparison {
    fn summary(&self) -> String {
        let differences = match self.differences.len() as u64 {
            0 => "no differences".to_owned(),
            number if self.is_update && self.can_update => {
                format!("{} accepted", count(number, "difference"))
            }
            number => count(number, "difference"),
        };
        let left_out = [(self.unselected, "not selected"), (self.unloaded, "not compared")];
        let left_out = left_out.into_iter().filter(|&(number, _)| number > 0);
        left_out.fold(format!("Baseline {}: {differences}", self.file), |text, (number, reason)| {
            format!("{text} ({} {reason})", count(number as u64, "scenario"))
        })
    }

    /// Returns the advice to update, if an update is needed and would succeed.
    fn hint(&self) -> Option<String> {
        let is_needed = !self.differences.is_empty() && !self.is_update;
        (is_needed && self.can_update).then(|| format!("if this is intended, {UPDATE_HINT}"))
    }

    pub(super) fn text(&self) -> String {
        format!("{}{}\n", self.summary(), self.hint().map(|hint| format!("; {hint}")).unwrap_or_default())
    }

    /// Returns a subject that passes or fails as a whole, followed by one for each difference.
    pub(super) fn subjects(&self) -> Vec<Subject> {
        let level = if self.is_update { Level::Note } else { Level::Failure(Failure::Violation) };
        let mut whole = Subject::new("comparison", &self.summary(), []).within(GROUP, &self.file);
        if !self.differences.is_empty() {
            let mut notice = failure_in_result(Failure::Violation, "baseline-differs", &self.summary());
            notice.level = level;
            whole.notices.push(notice.with_hint(self.hint().unwrap_or_default()));
        }
        let differences = self.differences.iter().map(|difference| difference.subject(level));
        std::iter::once(whole).chain(differences).collect()
    }

    pub(super) fn to_json(&self) -> Json {
        let differences: Vec<Json> = self.differences.iter().map(Difference::to_json).collect();
        let mut fields =
            json!({ "file": self.file, "differences": differences, "unselected": self.unselected });
        if self.is_update {
            fields["updated"] = self.can_update.into();
        }
        fields
    }
}
