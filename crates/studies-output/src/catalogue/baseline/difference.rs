//! Formats a difference between the recorded and the current entry of a scenario.

use anachron_report::Style;
use anachron_report::notice::{Level, Notice, Shown, Subject};
use anachron_report::text::{self, paragraph};
use serde_json::{Value as Json, json};

use super::GROUP;
use crate::{Render, mark};

/// A scenario or a variant that is not as the baseline has recorded it.
pub struct Difference {
    /// The name of the scenario in the baseline.
    pub scenario: String,
    /// The variant, unless the whole scenario differs.
    pub variant: Option<String>,
    /// The scenario's file, or the baseline if the scenario is missing.
    pub file: String,
    /// The kind of difference.
    pub change: Change,
    /// The lines that only the baseline has.
    pub removed: Vec<String>,
    /// The lines that only the current entry has.
    pub added: Vec<String>,
    /// Whether an update writes the difference to the baseline.
    pub is_accepted: bool,
}

/// The kind of a [`Difference`].
#[derive(Clone, Copy)]
pub enum Change {
    /// Only the baseline has the scenario or variant.
    Missing,
    /// Only the catalogue has it.
    New,
    /// Both have it, with different lines.
    Edited,
}

impl Difference {
    /// Returns the scenario and the variant.
    fn title(&self) -> String {
        match &self.variant {
            Some(variant) => format!("{}, variant {variant}", self.scenario),
            None => self.scenario.clone(),
        }
    }

    fn headline(&self) -> String {
        let summary = match self.change {
            Change::Missing if self.is_accepted => "removed from the baseline",
            Change::New if self.is_accepted => "added to the baseline",
            Change::Edited if self.is_accepted => "updated in the baseline",
            Change::Missing => "is in the baseline, but is missing from the catalogue",
            Change::New => "is not in the baseline",
            Change::Edited => "differs from the baseline",
        };
        format!("{}: {summary}", self.title())
    }

    /// Returns the baseline's lines, each after a `-`, and the current ones, each after a `+`.
    fn lines(&self) -> impl Iterator<Item = String> {
        let removed = self.removed.iter().map(|line| format!("- {line}"));
        removed.chain(self.added.iter().map(|line| format!("+ {line}")))
    }

    pub(super) fn subject(&self, level: Level) -> Subject {
        let lines: Vec<String> = self.lines().collect();
        let notice =
            Notice::new(level, "baseline-difference", self.headline()).with_details(lines.join("\n"));
        let notice = notice.shown(Shown::InResult).at(&self.file, 1, 1);
        Subject::new(&self.title(), "", [notice]).within(GROUP, &self.file)
    }

    pub(super) fn to_json(&self) -> Json {
        let change = match self.change {
            Change::Missing => "missing",
            Change::New => "new",
            Change::Edited => "changed",
        };
        json!({
            "scenario": self.scenario, "variant": self.variant, "change": change,
            "removed": self.removed, "added": self.added,
        })
    }
}

impl Render for Difference {
    fn text(&self, style: Style) -> String {
        let sign = match self.change {
            _ if !self.is_accepted => mark(false, style),
            Change::Missing => "-",
            Change::New => "+",
            Change::Edited => "~",
        };
        let mut out = paragraph(&format!("{} ", text::pad(sign, 2)), &self.headline(), style);
        out.extend(self.lines().map(|line| format!("     {}\n", text::sanitize(&line, style))));
        out
    }
}
