//! A scenario file as data: the fields that its author has written, before defaults are applied and names are resolved.
//!
//! ```
//! use anachron_scenario::{Change, Document};
//!
//! let text = r#"{"strategy": "raft", "clients": [{"name": "A", "operations": [{"f": "read"}]}]}"#;
//! let (document, scenario) = Document::parse(text, "example")?;
//! assert_eq!(scenario.cluster.nodes.len(), 3);
//!
//! let larger = document.with_changes(&[Change::new("cluster.nodes", "5")]).expect("a valid path");
//! assert_eq!(larger.resolve("example")?.cluster.nodes.len(), 5);
//! # Ok::<(), anachron_scenario::ScenarioErrors>(())
//! ```
//!
//! *Parsing* turns a text into a document, and *resolving* turns a document into a [`Scenario`]. A text is parsed once, and is
//! read again only to find the line of an error.
//!
//! A change by path applies to the document, because other fields may follow from the one that it sets. For example, a file
//! without a `duration` lasts until its latest operation has had time to finish.

use std::sync::OnceLock;

use anachron_vocabulary::Diagnostic;
use serde::Deserialize as _;
use serde_json::Value as Json;

use crate::canonical::canonical_form;
use crate::{Change, Claims, Scenario, ScenarioError, ScenarioErrors, WriteError, resolve, steps};

/// The fields of a scenario file, which need not be valid. The default stands for a scenario that has no file.
#[derive(Clone, Debug, Default)]
pub struct Document {
    written: Json,
    /// The canonical form, if it differs.
    canonical: Option<Json>,
    /// The text that was parsed. Any other document is serialized on first use.
    text: OnceLock<String>,
    /// Whether that text is a script instead of JSON.
    is_script: bool,
}

impl Document {
    /// Parses and resolves a scenario file. `name` provides the default ID, as in [`Scenario::parse_named`].
    ///
    /// # Errors
    /// Returns the errors found in the file.
    pub fn parse(text: impl Into<String>, name: &str) -> Result<(Self, Scenario), ScenarioErrors> {
        let text = text.into();
        let mut written = Json::Null;
        let scenario = resolve::parse(&text, name, Some(&mut written))?;
        let is_script = steps::is_script(&text);
        Ok((Self { is_script, text: text.into(), ..Self::from_json(written) }, scenario))
    }

    /// Wraps the fields of a file.
    pub fn from_json(written: Json) -> Self {
        Self { canonical: canonical_form(&written), written, ..Self::default() }
    }

    /// Returns the file that [`Scenario::to_json`] writes.
    ///
    /// # Errors
    /// Fails if the file format cannot represent the scenario.
    pub fn of_scenario(scenario: &Scenario) -> Result<Self, WriteError> {
        let written = crate::serialize::write(scenario)?;
        Ok(Self { text: crate::format_file(&written).into(), ..Self::from_json(written) })
    }

    /// Returns the fields in canonical form.
    pub fn fields(&self) -> &Json {
        self.canonical.as_ref().unwrap_or(&self.written)
    }

    /// Returns the text that was parsed, or else the fields as compact JSON.
    pub fn text(&self) -> &str {
        self.text
            .get_or_init(|| if self.written.is_null() { String::new() } else { self.written.to_string() })
    }

    /// Returns the same as [`canonical_json`](crate::canonical_json) does for the text.
    pub fn canonical_text(&self) -> String {
        self.canonical.as_ref().map_or_else(|| crate::strip_comments(self.text()), Json::to_string)
    }

    /// Returns a copy to which the changes have been applied in order.
    ///
    /// # Errors
    /// Returns the index of a change whose path or setting cannot be resolved, and the reason.
    pub fn with_changes(&self, changes: &[Change]) -> Result<Self, (usize, Diagnostic)> {
        let mut written = self.fields().clone();
        // Finding the canonical form costs much more than a change.
        let mut is_canonical = true;
        for (index, change) in changes.iter().enumerate() {
            let is_plain = change.keeps_canonical_form(&written);
            let result = if is_canonical && is_plain {
                change.apply_to_canonical(&mut written)
            } else {
                change.apply(&mut written)
            };
            result.map_err(|reason| (index, reason))?;
            is_canonical = is_plain;
        }
        Ok(if is_canonical { Self { written, ..Self::default() } } else { Self::from_json(written) })
    }

    /// Validates the fields, and returns their scenario. `name` provides the default ID.
    ///
    /// # Errors
    /// Returns the errors, with their positions in the [text](Self::text).
    pub fn resolve(&self, name: &str) -> Result<Scenario, ScenarioErrors> {
        resolve::from_json(&self.written, name).map_or_else(|| Scenario::parse_named(self.text(), name), Ok)
    }

    /// Returns whether the duration is left to be inferred, because a JSON file does not state it.
    pub fn omits_duration(&self) -> bool {
        !self.is_script && self.written.is_object() && self.written["duration"].is_null()
    }

    /// Returns the `claims` field, if there is one.
    pub fn claims(&self) -> Option<Claims> {
        Claims::deserialize(self.fields().get("claims")?).ok()
    }

    /// Returns an error for each claim that names no variant or fault of this document's `scenario`.
    pub fn unknown_claims(&self, scenario: &Scenario) -> Vec<ScenarioError> {
        crate::claims::find_unknown_names(self, scenario)
    }

    /// Returns an error for each seed-dependent value that is hard-coded in a caption of this document's `scenario`.
    pub fn lint_captions(&self, scenario: &Scenario) -> Vec<ScenarioError> {
        crate::caption_lint::lint(self, scenario)
    }

    /// Returns an error for each line in the `steps` of a valid JSON file that no variant follows.
    ///
    /// Resolving cannot refuse such a line, because `--strategy` and `--set` override lines in the same way.
    pub fn ignored_lines(&self) -> Vec<ScenarioError> {
        if self.is_script || self.written["steps"].is_null() {
            return Vec::new();
        }
        steps::find_ignored_lines(&self.written, self.text())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Files in canonical form, with shorthands, with a whole number written as a float, and a script.
    const TEXTS: [&str; 4] = [
        include_str!("../tests/data/everything.json"),
        include_str!("../tests/data/single-strategy.json"),
        r#"{"cluster": {"nodes": 3.0}, "clients": [{"name": "A", "operations": [{"f": "read"}]}], // comment
            "variants": [{"name": "v", "strategy": {"name": "raft"}}]}"#,
        "# Title\nstrategy raft\nA writes X=5\ncrash n1\nB reads X",
    ];

    #[test]
    fn a_document_agrees_with_its_text() {
        for text in TEXTS {
            let (document, scenario) = Document::parse(text, "name").expect(text);
            let canonical = crate::canonical_json(text);
            assert_eq!(document.canonical_text(), canonical);
            assert_eq!(*document.fields(), serde_json::from_str::<Json>(&canonical).expect(text));
            assert_eq!(resolve::from_json(&document.written, "name"), Some(scenario));

            let changed = document.with_changes(&[Change::new("seed", "7.0")]).expect(text);
            let parsed = Scenario::parse_named(changed.text(), "name").expect(text);
            assert_eq!(resolve::from_json(&changed.written, "name"), Some(parsed));
        }
    }

    #[test]
    fn changes_give_the_same_fields_together_as_one_by_one() {
        let paths = [
            "cluster",
            "cluster.nodes",
            "cluster.network.latency",
            "clients",
            "clients[0].timeout",
            "clients[0].workload",
            "duration",
            "fault_plan",
            "latency",
            "model",
            "recovery",
            "strategy",
        ];
        let values = ["3", "2ms", "raft", "null", r#"["n1"]"#, r#"{"name": "abd"}"#];
        let changes: Vec<Change> =
            paths.iter().flat_map(|path| values.map(|value| Change::new(path, value))).collect();
        let mut compared = 0;
        for text in TEXTS {
            let (document, _) = Document::parse(text, "name").expect(text);
            for (index, first) in changes.iter().enumerate() {
                let pair = [first.clone(), changes[index * 29 % changes.len()].clone()];
                let mut written = document.written.clone();
                let result = pair.iter().try_for_each(|change| change.apply(&mut written));
                let expected = result.ok().map(|()| Document::from_json(written).fields().clone());
                compared += usize::from(expected.is_some());
                let actual = document.with_changes(&pair).ok();
                assert_eq!(actual.as_ref().map(Document::fields), expected.as_ref(), "{pair:?}");
            }
        }
        assert!(compared > 100, "{compared}");
    }

    #[test]
    fn an_invalid_document_has_the_errors_of_its_text() {
        let deep = ["a"; 200].join(".");
        for (path, value) in
            [("cluster.nodez", "3"), ("title", "\" \""), ("steps", r#"["A wrtes"]"#), (&deep, "1")]
        {
            let (document, _) = Document::parse(TEXTS[1], "name").expect("a valid file");
            let changed = document.with_changes(&[Change::new(path, value)]).expect(path);
            assert_eq!(
                changed.resolve("name").expect_err(path),
                Scenario::parse(changed.text()).expect_err(path)
            );
        }
    }
}
