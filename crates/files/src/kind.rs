//! The kinds of file that a user can name as an output, and how each is recognized.

use std::path::Path;

use anachron_scenario::{SAVED_SCRIPT, Scenario, migrate};
use serde_json::Value as Json;

use super::marks;

/// The extensions of images. Only those of [`Kind::Plot`] can be written.
pub const IMAGE_EXTENSIONS: [&str; 15] = [
    "svg", "pdf", "png", "avif", "bmp", "emf", "eps", "gif", "jpeg", "jpg", "ps", "svgz", "tif", "tiff",
    "webp",
];

/// The other extensions that promise a format. One that is not listed, such as the random part of a name from `mktemp`, is
/// accepted for every kind.
const DOCUMENT_EXTENSIONS: [&str; 22] = [
    "html", "htm", "md", "markdown", "txt", "tex", "docx", "pptx", "xlsx", "xml", "json", "jsonc", "jsonl",
    "csv", "tsv", "edn", "toml", "yaml", "yml", "steps", "gz", "zip",
];

/// How much of a file is read to recognize it.
const SAMPLE_BYTES: u64 = 1 << 20;

/// The same for an HTML report, whose title comes early, and whose rest takes long to decode.
const HTML_SAMPLE_BYTES: u64 = 1 << 14;

/// What an output file holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Kind {
    /// An HTML report.
    Html,
    /// A report in Markdown.
    Markdown,
    /// A JUnit file.
    Junit,
    /// The results for Gradescope.
    Gradescope,
    /// The plot of a sweep or a comparison.
    Plot,
    /// The timeline of a run or a history, as an image.
    Timeline,
    /// The data of a plot, as CSV or separated by tabs.
    PlotData,
    /// The history of a simulated run, which can be simulated again. A recording is of no kind, because it cannot.
    History,
    /// The same from a cluster, whose client chooses the format.
    ClusterHistory,
    /// The trace of a run.
    Trace,
    /// A certificate.
    Certificate,
    /// A scenario that a search has saved.
    Scenario,
    /// The same as a script of steps.
    Script,
    /// A cluster file that shrinking has saved.
    ClusterFile,
    /// The log of a node program or a cluster, or a cluster's system calls.
    Log,
    /// The packets of a cluster.
    Capture,
    /// The results of a sweep, or their state file.
    Sweep,
    /// The summaries of a sweep's rows.
    Summaries,
    /// The baseline of a catalogue.
    Baseline,
}

impl Kind {
    /// Returns the name of the kind in messages, with its article.
    pub fn noun(self) -> &'static str {
        match self {
            Self::Html => "an HTML report",
            Self::Markdown => "a Markdown report",
            Self::Junit => "a JUnit file",
            Self::Gradescope => "a file of Gradescope results",
            Self::Plot => "a plot",
            Self::Timeline => "a timeline",
            Self::PlotData => "a plot's data",
            Self::History | Self::ClusterHistory => "a simulated history",
            Self::Trace => "a trace",
            Self::Certificate => "a certificate",
            Self::Scenario => "a saved scenario",
            Self::Script => "a saved script",
            Self::ClusterFile => "a shrunk cluster file",
            Self::Log => "a log",
            Self::Capture => "a packet capture",
            Self::Sweep => "a sweep file",
            Self::Summaries => "a file of summaries",
            Self::Baseline => "a baseline",
        }
    }

    /// Returns the extensions that suit the kind, starting with the usual one.
    pub fn extensions(self) -> &'static [&'static str] {
        match self {
            Self::Html => &["html", "htm"],
            Self::Markdown => &["md", "markdown", "txt"],
            Self::Junit => &["xml", "txt"],
            Self::Gradescope | Self::Certificate => &["json", "jsonl", "txt"],
            Self::Plot | Self::Timeline => &["svg", "pdf", "png"],
            Self::PlotData => &["csv", "dat"],
            Self::ClusterHistory => &["jsonl", "json", "txt", "edn", "csv"],
            Self::History | Self::Trace | Self::Summaries => &["jsonl", "json", "txt"],
            Self::Scenario => &["json", "jsonc", "txt"],
            Self::Script => &["steps"],
            Self::ClusterFile => &["toml", "txt"],
            Self::Log => &["log", "txt"],
            Self::Capture => &["pcap"],
            Self::Sweep => &["jsonl", "json", "csv"],
            Self::Baseline => &["txt"],
        }
    }

    /// Returns whether the extension of `path` promises another format.
    pub(super) fn contradicts_extension(self, path: &Path) -> bool {
        let extension = path.extension().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
        let is_known = IMAGE_EXTENSIONS.contains(&&*extension) || DOCUMENT_EXTENSIONS.contains(&&*extension);
        is_known && !self.extensions().contains(&&*extension)
    }

    /// Returns whether the file at `path` is one that Anachron has written as this kind. One that cannot be read is not.
    pub(super) fn recognizes(self, path: &Path) -> bool {
        let limit = if self == Self::Html { HTML_SAMPLE_BYTES } else { SAMPLE_BYTES };
        let Ok(start) = marks::read_start(path, limit) else { return false };
        let text = String::from_utf8_lossy(&start);
        let first_line = text.lines().next().unwrap_or_default();
        match self {
            Self::Html => first_line == "<!doctype html>" && text.contains(" · Anachron</title>"),
            Self::Markdown => is_markdown_report(&text),
            Self::Junit => text
                .lines()
                .nth(1)
                .is_some_and(|root| root.starts_with("<testsuites name=") && root.ends_with(r#" time="0">"#)),
            Self::Gradescope => is_gradescope(path),
            Self::Plot | Self::Timeline => {
                svg_kind(first_line) == Some(self) || marks::data_checksums(path, self).is_some()
            }
            Self::PlotData => first_line.starts_with("measure,variant,") || first_line.contains("_low\t"),
            Self::History | Self::ClusterHistory => marks::is_simulated(first_line),
            Self::Trace => has_json_kind(first_line, "event"),
            Self::Certificate => has_json_kind(first_line, "certificate"),
            Self::Scenario => is_saved_scenario(path),
            Self::Script => text.lines().next_back() == Some(SAVED_SCRIPT),
            Self::ClusterFile => first_line == marks::SHRUNK_CLUSTER,
            Self::Log => is_log_line(first_line),
            Self::Capture => start.starts_with(&CAPTURE_HEADER.map(u32::to_le_bytes).concat()),
            Self::Sweep => is_sweep_start(first_line),
            Self::Summaries => has_json_kind(first_line, "sweep"),
            Self::Baseline => is_baseline(&text),
        }
    }
}

/// The header of a pcap file of raw IP packets, with timestamps in nanoseconds.
const CAPTURE_HEADER: [u32; 6] = [0xa1b2_3c4d, 0x0004_0002, 0, 0, 65_535, 101];

fn has_json_kind(line: &str, kind: &str) -> bool {
    line.starts_with(&format!(r#"{{"v":1,"kind":"{kind}""#))
}

/// Recognizes the report of a study, which names its command, and the account of a sweep.
fn is_markdown_report(text: &str) -> bool {
    text.starts_with("# ") && text.contains("\nGenerated by `anachron ")
        || text.starts_with("### ") && text.contains("\n|  | Subject | Result |")
}

fn is_gradescope(path: &Path) -> bool {
    let Ok(text) = crate::text_file::read(path) else { return false };
    serde_json::from_str::<Json>(&text).is_ok_and(|json| json["extra_data"]["grader"] == "anachron")
}

/// Recognizes the root element of a plot, and that of a timeline.
fn svg_kind(line: &str) -> Option<Kind> {
    let attributes = line.strip_prefix(r#"<svg xmlns="http://www.w3.org/2000/svg" width=""#)?;
    if attributes.ends_with(r#" role="img" aria-labelledby="title">"#) {
        return Some(Kind::Plot);
    }
    attributes
        .contains(r#" role="img" font-family="Helvetica, Arial, 'Liberation Sans'"#)
        .then_some(Kind::Timeline)
}

/// Returns whether a scenario has exactly the fields, the order and the layout in which it would be saved.
fn is_saved_scenario(path: &Path) -> bool {
    let Ok(text) = crate::text_file::read(path) else { return false };
    let Ok(scenario) = Scenario::parse(&text) else { return false };
    let saved = [scenario.to_json().ok(), migrate::earlier_text(&scenario)];
    saved.into_iter().flatten().any(|saved| saved.lines().eq(text.lines()))
}

/// Recognizes `n1  120.000 ms  text` from a node program, and `  1.250 s  n1  text` from a cluster.
fn is_log_line(line: &str) -> bool {
    line.trim_start().split("  ").take(2).any(|column| {
        let Some(time) = column.strip_suffix(" ms").or(column.strip_suffix(" s")) else { return false };
        time.parse::<f64>().is_ok() && time.split_once('.').is_some_and(|(_, decimals)| decimals.len() == 3)
    })
}

/// Recognizes a header in JSON, which a CSV file may have as a comment, and the columns of runs and of summaries.
fn is_sweep_start(line: &str) -> bool {
    has_json_kind(line.strip_prefix("# ").unwrap_or(line), "header")
        || line.starts_with("variant,")
            && (line.contains(",seed,verdict,") || line.contains(",seeds,violations,"))
}

/// Recognizes the header in any line, because an update repairs a file that starts with a merge conflict.
fn is_baseline(text: &str) -> bool {
    text.trim().is_empty() || text.lines().any(|line| line.trim_start().starts_with("anachron baseline "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scenario_that_the_last_release_saved_is_recognized_until_it_is_edited() {
        let stored =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../cli/tests/data/release-2eaee26b/stored/scenarios");
        let edited = tempfile::NamedTempFile::new().unwrap();
        for name in ["shrunk.json", "chaos-shrunk.json", "test-shrunk.json", "explored.json"] {
            let path = stored.join(name);
            assert!(is_saved_scenario(&path), "{name}");

            std::fs::write(&edited, format!("// My notes\n{}", std::fs::read_to_string(path).unwrap()))
                .unwrap();
            assert!(!is_saved_scenario(edited.path()), "{name}");
        }
    }
}
