//! The report of many runs: a grid whose cells open their runs in the embedded WebAssembly module.
//!
//! The report stores no traces. It has each row's scenario, and the seed and fingerprint of each run that it lists.
//! `web/src/grid/data.ts` declares the matching types.

use std::io::{self, Write};

use serde::{Serialize, Serializer};
use serde_json::{Value as Json, json};

use crate::data::engine_version;
use crate::html::{escape_html, write_document};

/// The results of a sweep or a catalogue.
#[derive(Debug, Default, Serialize)]
pub struct Grid {
    /// What was run.
    pub title: String,
    /// The overall result.
    pub headline: String,
    /// A sentence that says what the cells stand for.
    pub deck: String,
    /// Whether the cells are seeds, rather than expectations.
    pub has_seeds: bool,
    /// The distinct scenarios of the subjects, as strict JSON.
    pub scenarios: Vec<String>,
    /// The configurations that ran.
    pub subjects: Vec<Subject>,
    /// The rows. In a sweep, each has the subject with the same index.
    pub rows: Vec<Row>,
    /// The runs that did not simply pass, by cause.
    pub findings: Vec<Finding>,
    /// The plot of the metrics, as SVG.
    pub plot: Option<String>,
    /// The tables and remarks.
    pub sections: Vec<Section>,
    /// The values of each option that has a fixed set of them, by strategy and option, for the editor of a run.
    #[serde(skip)]
    pub choices: Json,
}

/// A result, in increasing order of interest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Status {
    /// Every check passed.
    Passed,
    /// The sweep file has only totals.
    Unrecorded,
    /// There was an anomaly that the strategy permits or the scenario expects.
    Expected,
    /// The run was undecided or had nothing to check.
    Inconclusive,
    /// A check failed.
    Failed,
}

/// One variant with one combination of settings.
#[derive(Debug, Default, Serialize)]
pub struct Subject {
    /// The name to display.
    pub label: String,
    /// The name of the variant.
    pub variant: String,
    /// The index of the scenario, unless the module cannot run it.
    pub scenario: Option<usize>,
    /// Whether the scenario was loaded. Otherwise only a sweep file describes it.
    #[serde(skip)]
    pub is_loaded: bool,
    /// The fields that the user has named, if each seed draws the others.
    pub chaos: Option<Vec<String>>,
    /// The generator that draws the whole scenario, if the variant is a mode of a campaign.
    pub generator: Option<&'static str>,
    /// The command that replays a seed.
    pub replay: Option<ReplayTemplate>,
    /// What else a replay needs.
    pub hint: String,
}

/// A replay command of the form `{start} --seed N{options} --expect-run FINGERPRINT{end}`.
#[derive(Debug, Default, Serialize)]
pub struct ReplayTemplate {
    /// The text before the seed.
    pub start: String,
    /// The text between the seed and the fingerprint.
    pub options: String,
    /// The text after the fingerprint.
    pub end: String,
    /// Whether the command accepts `--expect-run`.
    pub checks_run: bool,
}

/// A run that can be opened.
#[derive(Clone, Debug, Serialize)]
pub struct Run {
    /// The index of its subject.
    pub subject: usize,
    /// The seed.
    #[serde(serialize_with = "as_text")]
    pub seed: u64,
    /// The fingerprint, or the identity of a program's run, if it was recorded.
    pub fingerprint: Option<String>,
    /// A description of the result.
    pub result: String,
}

/// JavaScript numbers cannot represent all 64-bit integers.
fn as_text<S: Serializer>(number: &impl ToString, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&number.to_string())
}

/// A row of a sweep, or a scenario of a catalogue.
#[derive(Debug, Serialize)]
pub struct Row {
    /// The name.
    pub label: String,
    /// The totals.
    pub summary: String,
    /// The cells.
    pub cells: Vec<Cell>,
}

/// A seed, a range of seeds or an expectation.
#[derive(Debug, Serialize)]
pub struct Cell {
    /// The seeds, or the name of the variant.
    pub label: String,
    /// The result or the expectation.
    pub text: String,
    /// The status of its most interesting run.
    pub status: Status,
    /// The percentage of its runs that have this status, rounded up.
    pub percent: u64,
    /// The first run with this status.
    pub run: Option<Run>,
}

/// The runs of one row that have the same cause.
#[derive(Debug, Serialize)]
pub struct Finding {
    /// The cause, by which the findings of all rows are grouped.
    pub cause: String,
    /// Whether the cause is a failure.
    pub status: Status,
    /// The name of the row.
    pub label: String,
    /// The number of runs, or other details.
    pub text: String,
    /// The first of the runs.
    pub runs: Vec<Run>,
    /// The command that replays the first run.
    pub command: Option<String>,
}

/// A table and some paragraphs, either of which may be empty.
#[derive(Debug, Default, Serialize)]
pub struct Section {
    /// The heading.
    pub title: String,
    /// The rows of the table, starting with its header.
    pub table: Vec<Vec<String>>,
    /// The paragraphs.
    pub paragraphs: Vec<String>,
}

impl Section {
    /// Creates a section from terminal output, in which an indented line continues the paragraph before it.
    pub fn from_text(title: &str, text: &str) -> Self {
        let mut paragraphs: Vec<String> = Vec::new();
        for line in text.lines().filter(|line| !line.is_empty()) {
            match paragraphs.last_mut() {
                Some(last) if line.starts_with(' ') => last.extend([" ", line.trim_start()]),
                _ => paragraphs.push(line.to_owned()),
            }
        }
        Self { title: title.to_owned(), table: Vec::new(), paragraphs }
    }
}

impl ReplayTemplate {
    /// Returns the command that replays a run.
    pub fn command(&self, run: &Run) -> String {
        let Self { start, options, end, checks_run } = self;
        let expected = match &run.fingerprint {
            Some(fingerprint) if *checks_run => format!(" --expect-run {fingerprint}"),
            _ => String::new(),
        };
        format!("{start} --seed {}{options}{expected}{end}", run.seed)
    }
}

impl Grid {
    /// Writes the report as a self-contained HTML file.
    ///
    /// # Errors
    /// Returns an error if writing to `out` fails.
    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let data = json!({ "v": 1, "engine": engine_version(), "choices": self.choices, "grid": self });
        write_document(&self.title, &data, !self.scenarios.is_empty(), &|out| self.write_fallback(out), out)
    }

    /// Writes the totals, findings and remarks, for browsers without JavaScript.
    fn write_fallback(&self, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "<div class=\"still\"><h1>{}</h1>", escape_html(&self.headline))?;
        let rows = self.rows.iter().map(|row| format!("{}: {}", row.label, row.summary));
        let findings = self.findings.iter().flat_map(|finding| {
            let Finding { label, cause, text, command, .. } = finding;
            [format!("{label}: {cause} ({text})")].into_iter().chain(command.clone())
        });
        let remarks = self.sections.iter().filter(|section| section.table.is_empty());
        for line in rows.chain(findings).chain(remarks.flat_map(|section| section.paragraphs.clone())) {
            writeln!(out, "<p>{}</p>", escape_html(&line))?;
        }
        writeln!(out, "</div>")
    }
}
