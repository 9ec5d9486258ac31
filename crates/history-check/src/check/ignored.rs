//! The fields of a file that a verdict does not cover.

use anachron_formats::Note;
use anachron_report::notice::{Level, Notice, Shown};
use anachron_report::text::paragraph;
use serde_json::json;

use super::Style;

/// The maximum number of fields that a sentence lists.
const MAX_LISTED: usize = 20;

/// The paths of the fields that a check left out.
#[derive(Clone, Default, Debug)]
pub(crate) struct IgnoredFields {
    /// The undeclared fields, followed by those that the mapping declares as ignored.
    pub(crate) all: Vec<String>,
    undeclared: usize,
}

impl IgnoredFields {
    pub(crate) fn from_notes(notes: &[Note]) -> Self {
        let (mut all, mut declared) = (Vec::new(), Vec::new());
        for note in notes {
            match note {
                Note::NotRead(paths) => all.extend_from_slice(paths),
                Note::DeclaredIgnored(paths) => declared.extend_from_slice(paths),
                _ => {}
            }
        }
        declared.retain(|path| !all.contains(path));
        let undeclared = all.len();
        all.append(&mut declared);
        Self { all, undeclared }
    }

    pub(crate) fn undeclared(&self) -> &[String] {
        &self.all[..self.undeclared]
    }

    /// Returns a sentence that names the fields, if there are any.
    fn sentence(&self) -> Option<String> {
        let list = |paths: &[String]| {
            let names: Vec<String> = paths.iter().take(MAX_LISTED).map(|path| format!("`{path}`")).collect();
            match paths.len() - names.len() {
                0 => names.join(", "),
                more => format!("{} and {more} more", names.join(", ")),
            }
        };
        Some(match self.all.split_at(self.undeclared) {
            ([], []) => return None,
            (undeclared, []) => format!("Ignored fields: {}.", list(undeclared)),
            ([], declared) => format!("Ignored fields, as declared: {}.", list(declared)),
            (undeclared, declared) => {
                format!("Ignored fields: {}; as declared: {}.", list(undeclared), list(declared))
            }
        })
    }

    /// Returns a notice that names the fields, if there are any. A strict check rejects the undeclared ones.
    pub(crate) fn notice(&self) -> Option<Notice> {
        let level = if self.undeclared > 0 { Level::Warning } else { Level::Note };
        Some(Notice::new(level, "ignored-fields", self.sentence()?).shown(Shown::InResult))
    }

    pub(crate) fn text(&self, indent: &str, style: Style) -> String {
        self.sentence().map_or_else(String::new, |sentence| paragraph(indent, &sentence, style))
    }

    /// Adds the fields to a JSON record, if there are any.
    pub(crate) fn add_to(&self, record: &mut serde_json::Value) {
        if !self.all.is_empty() {
            record["ignored_fields"] = json!(self.all);
            record["undeclared_fields"] = json!(self.undeclared());
        }
    }
}
