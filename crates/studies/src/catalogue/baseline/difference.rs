//! Finds and formats the differences between the recorded and the current entry of a scenario.

use anachron_report::Style;
use anachron_report::notice::{Level, Notice, Shown, Subject};
use anachron_report::text::{self, paragraph};
use serde_json::{Value as Json, json};

use super::{Entry, GROUP};
use crate::{Render, mark};

/// A scenario or a variant that is not as the baseline has recorded it.
pub(in crate::catalogue) struct Difference {
    /// The name of the scenario in the baseline.
    scenario: String,
    variant: Option<String>,
    /// The scenario's file, or the baseline if the scenario is missing.
    file: String,
    change: Change,
    removed: Vec<String>,
    added: Vec<String>,
    /// Whether an update writes the difference to the baseline.
    pub(super) is_accepted: bool,
}

#[derive(Clone, Copy)]
pub(super) enum Change {
    Missing,
    New,
    Edited,
}

impl Difference {
    /// Returns the differences of a scenario that has run. `file` is its path.
    pub(super) fn between(recorded: &Entry, current: &Entry, file: &str) -> Vec<Self> {
        let mut differences = Vec::new();
        if recorded.lines != current.lines {
            let edited = Self::new(Change::Edited, current, None, file);
            differences.push(edited.with_lines(&recorded.lines, &current.lines));
        }

        for variant in recorded.variants.iter().filter(|variant| current.variant(&variant.name).is_none()) {
            differences.push(Self::new(Change::Missing, current, Some(&variant.name), file));
        }
        for variant in &current.variants {
            match recorded.variant(&variant.name) {
                None => differences.push(Self::new(Change::New, current, Some(&variant.name), file)),
                Some(old) if old != variant => {
                    let edited = Self::new(Change::Edited, current, Some(&variant.name), file);
                    differences.push(edited.with_lines(&old.lines, &variant.lines));
                }
                Some(_) => {}
            }
        }
        differences
    }

    pub(super) fn new(change: Change, entry: &Entry, variant: Option<&str>, file: &str) -> Self {
        Self {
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
    fn with_lines(mut self, old: &[String], new: &[String]) -> Self {
        let (old, new) = without_common_ends(old, new);
        self.removed = subtract(old, new);
        self.added = subtract(new, old);
        if self.removed.is_empty() && self.added.is_empty() {
            self.removed = old.to_vec();
            self.added = new.to_vec();
        }
        self
    }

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

    pub(crate) fn to_json(&self) -> Json {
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
