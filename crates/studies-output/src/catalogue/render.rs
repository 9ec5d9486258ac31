//! Formats catalogue results as text and as JSON Lines.

use anachron_findings::Evidence;
use anachron_report::notice::Notice;
use anachron_report::number::count;
use anachron_report::text::{self, paragraph};
use anachron_report::{Style, jsonl, verdict};
use anachron_scenario::ScenarioError;
use serde_json::json;

use super::baseline::Comparison;
use super::claims::{ClaimResult, Finding};
use super::{Catalogue, Remark, ScenarioFile, VariantRecord, total_runs};
use crate::{Render, Status, mark};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The numbers of selected scenarios and variants, printed before the results.
pub struct Header {
    /// The number of scenarios.
    pub scenarios: usize,
    /// The number of variants.
    pub variants: usize,
}

/// A caption that hard-codes a result.
pub struct HardCodedResult<'a> {
    /// The scenario.
    pub source: ScenarioFile<'a>,
    /// The error, as it is printed.
    pub message: String,
    /// The place of the caption in the file.
    pub place: ScenarioError,
}

/// The results of one scenario's variants.
pub struct ScenarioResult<'a>(pub &'a [VariantRecord<'a>]);

impl Render for Header {
    fn text(&self, style: Style) -> String {
        if self.scenarios == 0 {
            return String::new();
        }
        let (scenarios, variants) =
            (count(self.scenarios as u64, "scenario"), count(self.variants as u64, "variant"));
        verdict::footer(&[scenarios, variants, format!("anachron {VERSION}")], style)
    }

    fn json_lines(&self) -> Vec<String> {
        vec![jsonl::start(&jsonl::Start {
            command: "catalogue",
            version: VERSION,
            scenario: None,
            variant: None,
            seed: None,
        })]
    }
}

impl Render for HardCodedResult<'_> {
    fn text(&self, style: Style) -> String {
        self.message.lines().map(|line| paragraph("", line, style)).collect()
    }

    fn json_lines(&self) -> Vec<String> {
        vec![jsonl::line("literal", json!({ "scenario": self.source.scenario.id, "text": self.message }))]
    }
}

impl ScenarioResult<'_> {
    /// Returns a phrase such as ` (100 seeds of raft, abd)` for the random variants that have no range, or nothing.
    fn samples(&self) -> String {
        let Some(seeds) = self.0.iter().find_map(VariantRecord::sample_size) else { return String::new() };
        let sampled = self.0.iter().filter(|result| result.sample_size().is_some());
        let names: Vec<&str> = sampled.map(|result| &*result.variant.name).collect();
        format!(" ({} of {})", count(seeds, "seed"), names.join(", "))
    }

    fn mark(&self, style: Style) -> &'static str {
        let statuses = || self.0.iter().map(VariantRecord::status);
        let mut warnings = self.0.iter().flat_map(|result| &result.warnings);
        match statuses().max() {
            Some(Status::Pass) => mark(true, style),
            Some(Status::Failure)
                if self.0.iter().all(VariantRecord::is_met)
                    && warnings
                        .all(|warning| matches!(warning.finding.evidence, Some(Evidence::Unanswered(_)))) =>
            {
                style.no_response()
            }
            Some(Status::Failure) => "!",
            _ if self.0.iter().any(|result| result.interrupted) => "?",
            _ if statuses().any(|status| matches!(status, Status::Violation | Status::Empty)) => {
                mark(false, style)
            }
            _ => "?",
        }
    }
}

impl Render for ScenarioResult<'_> {
    fn text(&self, style: Style) -> String {
        let unavailable = self.0.iter().filter(|result| !result.unanswered.is_empty());
        let mut unavailable = unavailable.map(|result| &*result.variant.name).collect::<Vec<_>>().join(", ");
        if !unavailable.is_empty() {
            unavailable = format!("  {} unavailable in {unavailable}", style.no_response());
        }
        let (variants, runs) = (count(self.0.len() as u64, "variant"), count(total_runs(self.0), "run"));
        let summary = format!("{}  {variants}, {runs}{}{unavailable}", self.0[0].label, self.samples());
        let mut out = paragraph(&format!("{} ", text::pad(self.mark(style), 2)), &summary, style);
        for result in self.0 {
            let variant = result.variant;
            let item = |message: &str| paragraph("     ", &format!("{}: {message}", variant.name), style);
            for (Remark { notice, replay, .. }, _) in result.failures() {
                out.extend([&item(&in_one_line(notice)), "       Replay: ", replay, "\n"]);
            }
            if result.interrupted {
                out += &item("interrupted");
            }
        }
        out
    }
}

/// Returns the text of a notice, followed by its hint.
pub(super) fn in_one_line(Notice { text, hint, .. }: &Notice) -> String {
    if hint.is_empty() { text.clone() } else { format!("{text}; {hint}") }
}

impl VariantRecord<'_> {
    /// Returns the JSON field `result`. A variant whose only problem is a run failure has met its expectations.
    fn result_name(&self) -> &'static str {
        match (self.status(), self.is_met()) {
            (Status::Pass | Status::Failure, true) => "met",
            (Status::Empty, true) => "not-exercised",
            (Status::Interrupted, _) => "interrupted",
            _ if self.is_vacuous => "nothing-observed",
            _ if self.is_undecided() => "undecided",
            _ => "missed",
        }
    }
}

impl Render for VariantRecord<'_> {
    fn json_lines(&self) -> Vec<String> {
        let missed = self.false_statements.iter().chain(&self.missed).map(|unmet| {
            let mut fields = json!({
                "field": unmet.field, "expected": unmet.expected, "found": unmet.found, "undecided": unmet.is_undecided,
                "seed": unmet.seed, "replay": unmet.replay,
            });
            if let Some(line) = unmet.line {
                fields["line"] = line.into();
            }
            fields
        });
        let warnings = self.warnings.iter().map(|warning| {
            json!({
                "trouble": warning.finding.name(), "text": warning.finding.to_string(),
                "seed": warning.seed, "replay": warning.replay,
            })
        });
        let fields = json!({
            "scenario": self.source.scenario.id, "variant": self.variant.name, "result": self.result_name(), "runs": self.runs,
            "unanswered": self.unanswered.clients, "found_at": self.found_at,
            "missed": missed.collect::<Vec<_>>(), "warnings": warnings.collect::<Vec<_>>(), "file": self.source.file,
            "coverage": self.coverage.to_json(),
        });
        vec![jsonl::line("expectation", fields)]
    }
}

impl ClaimResult<'_> {
    /// Returns the claim's kind and name, such as ``fix `abd` ``.
    pub(super) fn title(&self) -> String {
        format!("{} `{}`", self.kind.name(), self.name)
    }

    pub(super) fn describe(&self) -> String {
        format!("{}: {}", self.title(), self.finding.evidence)
    }
}

impl Render for ClaimResult<'_> {
    fn text(&self, style: Style) -> String {
        let Finding { status, command, .. } = &self.finding;
        let sign = if *status == Status::Undecided { "?" } else { mark(*status == Status::Pass, style) };
        let summary = format!("{}  {}", self.label, self.describe());
        let replay =
            command.as_ref().map_or_else(String::new, |command| format!("       Replay: {command}\n"));
        paragraph(&format!("{} ", text::pad(sign, 2)), &summary, style) + &replay
    }

    fn json_lines(&self) -> Vec<String> {
        let Finding { status, evidence, command, is_untested } = &self.finding;
        let result = match status {
            _ if *is_untested => "untested",
            Status::Pass => "holds",
            Status::Undecided => "undecided",
            _ => "refuted",
        };
        let fields = json!({
            "scenario": self.source.scenario.id, "claim": self.kind.name(), "name": self.name, "result": result,
            "text": evidence, "replay": command,
        });
        vec![jsonl::line("claim", fields)]
    }
}

impl Catalogue<'_> {
    fn count_variants(&self, statuses: &[Status]) -> usize {
        self.variants.iter().filter(|result| statuses.contains(&result.status())).count()
    }

    fn count_claims(&self, status: Status, is_untested: bool) -> usize {
        let findings = self.claims.iter().map(|claim| &claim.finding);
        findings.filter(|finding| (finding.status, finding.is_untested) == (status, is_untested)).count()
    }

    /// Returns the overall result in one line, without its mark.
    pub(super) fn summary(&self, has_passed: bool) -> String {
        let counts = tally(
            self.count_variants(&[Status::Pass]),
            self.count_variants(&[Status::Violation, Status::Failure, Status::Empty]),
            &[
                (self.count_variants(&[Status::Undecided]), "undecided"),
                (self.invalid.len(), "could not be loaded"),
                (self.differences().len(), "not as in the baseline"),
                (self.failed_claims().count(), "unconfirmed in `claims`"),
                (self.hard_coded.len(), "hard-coded in a text"),
            ],
        );
        let verdict = match (self.is_complete, has_passed) {
            (false, _) => format!("interrupted; {counts}"),
            (true, true) => "all passed".to_owned(),
            (true, false) => counts,
        };
        format!(
            "{}, {}: {verdict}",
            count(self.scenarios as u64, "scenario"),
            count(self.variants.len() as u64, "variant")
        )
    }

    /// Returns the lines that follow the headline: the totals of the claims, of the baseline and of the hard-coded results.
    pub fn totals(&self) -> String {
        let hard_coded_note = (!self.hard_coded.is_empty()).then(|| {
            let results = count(self.hard_coded.len() as u64, "hard-coded result");
            format!(
                "Found {results} in scenario text; use placeholders so that the values come from the run\n"
            )
        });
        let claims = if self.claims.is_empty() {
            String::new()
        } else {
            let [passed, failed, undecided] = [Status::Pass, Status::Violation, Status::Undecided]
                .map(|status| self.count_claims(status, false));
            let others = [(undecided, "undecided"), (self.count_claims(Status::Undecided, true), "untested")];
            format!("{}: {}\n", count(self.claims.len() as u64, "claim"), tally(passed, failed, &others))
        };
        let baseline = self.comparison.as_ref().map(Comparison::text).unwrap_or_default();
        format!("{claims}{baseline}{}", hard_coded_note.unwrap_or_default())
    }
}

/// Formats the numbers of passed and failed items, and the other numbers unless they are zero.
fn tally(passed: usize, failed: usize, others: &[(usize, &str)]) -> String {
    let others = others.iter().filter(|(number, _)| *number > 0);
    others.fold(format!("{passed} passed, {failed} failed"), |text, (number, word)| {
        format!("{text}, {number} {word}")
    })
}

impl Render for Catalogue<'_> {
    fn text(&self, style: Style) -> String {
        format!("{}\n{}", self.account().headline(style), self.totals())
    }

    fn json_lines(&self) -> Vec<String> {
        let count_results = |names: &[&str]| {
            self.variants.iter().filter(|result| names.contains(&result.result_name())).count()
        };
        let passed = count_results(&["met"]);
        let failed = count_results(&["missed", "not-exercised", "nothing-observed"]);
        let undecided = count_results(&["undecided"]);
        let warnings: usize = self.variants.iter().map(|result| result.warnings.len()).sum();
        let mut fields = json!({
            "stories": self.scenarios, "variants": self.variants.len(), "met": passed, "missed": failed, "undecided": undecided,
            "warnings": warnings, "runs": self.runs(),
        });
        if !self.claims.is_empty() {
            fields["claims"] = self.claims.len().into();
            fields["failed_claims"] = self.failed_claims().count().into();
            fields["untested_claims"] = self.count_claims(Status::Undecided, true).into();
        }
        if !self.invalid.is_empty() {
            let inputs = self.invalid.iter().map(|input| {
                json!({ "file": input.title, "line": input.line, "column": input.column, "text": input.message })
            });
            fields["invalid"] = inputs.collect();
        }
        if let Some(comparison) = &self.comparison {
            fields["baseline"] = comparison.to_json();
        }
        vec![jsonl::line("catalogue", fields)]
    }
}
