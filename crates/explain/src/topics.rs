//! Explanations of anomalies, glossary terms, invariants and metrics.

use anachron_checker::explain::AnomalyKind;
use anachron_experiment::metrics::{MetricDoc, built_in_metrics};
use anachron_findings::metrics::distribution_name;
use anachron_monitor::invariant_title;
use anachron_report::text::{self, paragraph};
use anachron_report::{Style, jsonl};
use anachron_run::rules::rules;
use anachron_studies::Render;
use anachron_studies::list::Anomalies;
use anachron_trace::Rule;
use serde_json::json;

use super::glossary::{self, Entry, normalize};

/// The width that the anomaly pages are written for.
const PAGE_WIDTH: usize = 80;

/// An anomaly, glossary term, invariant or metric.
///
/// ```
/// # mod anachron { pub use anachron_history_check::check; pub use anachron_explain as site; pub use anachron_studies as studies; }
/// use anachron::{check::Style, site::Topic, studies::Render};
///
/// let topic = Topic::find("Quorums").unwrap();
/// assert!(topic.text(Style::default()).starts_with("quorum"));
/// ```
pub struct Topic(Kind);

enum Kind {
    Anomaly(AnomalyKind),
    Term(Entry),
    Invariant(Rule),
    Metric(&'static MetricDoc),
}

/// The list of all topics.
pub struct TopicIndex;

fn invariant_titles() -> impl Iterator<Item = &'static str> {
    rules().map(|rule| invariant_title(rule.name))
}

/// Finds the metric of a statistic, such as `latency` for `clients:latency.read.ok.p99`.
fn find_metric(statistic: &str) -> Option<&'static MetricDoc> {
    let name = statistic.rsplit(':').next()?;
    let name = if name.starts_with("latency.") { "latency" } else { distribution_name(name).unwrap_or(name) };
    built_in_metrics().iter().find(|metric| metric.name == name)
}

impl Topic {
    /// Finds a topic by name. For terms and invariants, case is ignored, and hyphens and underscores match spaces.
    pub fn find(name: &str) -> Option<Self> {
        let is_named = |invariant: &Rule| {
            [invariant.name, invariant_title(invariant.name)].map(normalize).contains(&normalize(name))
        };
        let anomaly = AnomalyKind::from_name(name).map(Kind::Anomaly);
        anomaly
            .or_else(|| glossary::find(name).map(Kind::Term))
            .or_else(|| rules().find(is_named).map(Kind::Invariant))
            .or_else(|| anachron_experiment::find_anomaly(name).map(Kind::Anomaly))
            .or_else(|| find_metric(name).map(Kind::Metric))
            .map(Self)
    }

    /// Returns the name of every topic.
    pub fn names() -> impl Iterator<Item = &'static str> {
        AnomalyKind::ALL.iter().map(|kind| kind.name()).chain(glossary::terms()).chain(invariant_titles())
    }
}

impl Render for Topic {
    fn text(&self, style: Style) -> String {
        let definition =
            |name: &str, meaning: &str| paragraph("", name, style) + &paragraph("  ", meaning, style);
        match &self.0 {
            Kind::Anomaly(kind) => reflow(kind.page(), style),
            Kind::Term(entry) => {
                let chapter =
                    entry.chapter.map(|(number, link)| format!("Chapter {number}: docs/course/{link}\n"));
                let example = entry.scenario.map(|id| format!("Example: anachron run {id}\n"));
                let references: String = chapter.into_iter().chain(example).collect();
                let gap = if references.is_empty() { "" } else { "\n" };
                definition(&entry.terms.join(", "), &entry.meaning) + gap + &references
            }
            Kind::Invariant(invariant) => {
                definition(invariant_title(invariant.name), invariant.says)
                    + "\n"
                    + &paragraph("Source: ", invariant.source, style)
            }
            Kind::Metric(metric) => {
                definition(metric.name, &format!("A metric: {}.", metric.says))
                    + "\nReference: docs/metrics.md\n"
            }
        }
    }

    fn json_lines(&self) -> Vec<String> {
        vec![match &self.0 {
            Kind::Anomaly(kind) => jsonl::line("page", json!({ "name": kind.name(), "text": kind.page() })),
            Kind::Term(Entry { terms, meaning, chapter, scenario }) => {
                let chapter = chapter.map(|(_, link)| format!("docs/course/{link}"));
                jsonl::line(
                    "word",
                    json!({ "words": terms, "text": meaning, "chapter": chapter, "story": scenario }),
                )
            }
            Kind::Invariant(Rule { name, says, .. }) | Kind::Metric(MetricDoc { name, says, .. }) => {
                jsonl::line("word", json!({ "words": [name], "text": says, "chapter": null, "story": null }))
            }
        }]
    }
}

impl Render for TopicIndex {
    fn text(&self, style: Style) -> String {
        let list = |names: Vec<&str>| paragraph("  ", &names.join(", "), style);
        let (terms, invariants) = (list(glossary::terms().collect()), list(invariant_titles().collect()));
        format!(
            "Anomalies:\n{}\nGlossary terms:\n{terms}\nInvariants:\n{invariants}\n",
            Anomalies.text(style)
        )
    }

    fn json_lines(&self) -> Vec<String> {
        Anomalies.json_lines()
    }
}

/// Rewraps the paragraphs and list items of an anomaly page if the terminal is narrower than the page.
fn reflow(page: &str, style: Style) -> String {
    let is_verbatim = |line: &str| {
        style.width >= PAGE_WIDTH || line.is_empty() || line.starts_with('#') || line.starts_with("    ")
    };
    let mut blocks: Vec<String> = Vec::new();
    for line in page.lines() {
        match blocks.last_mut() {
            Some(last) if !is_verbatim(last) && !is_verbatim(line) && !line.starts_with("- ") => {
                last.extend([" ", line.trim_start()]);
            }
            _ => blocks.push(line.to_owned()),
        }
    }
    let wrapped = blocks.iter().map(|block| match block.strip_prefix("- ") {
        _ if is_verbatim(block) => text::sanitize(block, style) + "\n",
        Some(item) => paragraph("- ", item, style),
        None => paragraph("", block, style),
    });
    wrapped.collect()
}
