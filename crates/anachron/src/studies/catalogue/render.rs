//! Formats catalogue results as text, JSON Lines, JUnit XML and Markdown.

use anachron_experiment::catalogue::Warning;
use anachron_experiment::run_failure::RunFailure;
use anachron_report::number::{count, thousands};
use anachron_report::text::{self, paragraph};
use anachron_report::{Style, jsonl, junit, verdict};
use serde_json::json;

use super::claims::{ClaimResult, Finding};
use super::{CatalogueResults, VariantResult, describe_mismatch, total_runs};
use crate::scenarios::Source;
use crate::studies::markdown::{escape_cell, header, row};
use crate::studies::{Render, Status, mark};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The numbers of selected scenarios and variants, printed before the results.
pub(super) struct Header {
    pub scenarios: usize,
    pub variants: usize,
}

/// A caption that hard-codes a result.
pub(super) struct HardCodedResult<'a> {
    pub source: &'a Source,
    pub message: &'a str,
}

/// The results of one scenario's variants.
pub(super) struct ScenarioResult<'a>(pub &'a [VariantResult<'a>]);

impl Render for Header {
    fn text(&self, style: Style) -> String {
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
    fn mark(&self, style: Style) -> &'static str {
        let statuses = || self.0.iter().map(VariantResult::status);
        let mut warnings = self.0.iter().flat_map(|result| &result.verification.warnings);
        match statuses().max() {
            Some(Status::Pass) => mark(true, style),
            Some(Status::Failure)
                if warnings.all(|warning| matches!(warning.trouble, RunFailure::Unanswered(_))) =>
            {
                style.no_response()
            }
            Some(Status::Failure) => "!",
            _ if self.0.iter().any(|result| result.verification.interrupted) => "?",
            _ if statuses().any(|status| matches!(status, Status::Violation | Status::Empty)) => {
                mark(false, style)
            }
            _ => "?",
        }
    }
}

impl Render for ScenarioResult<'_> {
    fn text(&self, style: Style) -> String {
        let unavailable = self.0.iter().filter(|result| !result.verification.unanswered.is_empty());
        let mut unavailable = unavailable.map(|result| &*result.variant.name).collect::<Vec<_>>().join(", ");
        if !unavailable.is_empty() {
            unavailable = format!("  {} unavailable in {unavailable}", style.no_response());
        }
        let (variants, runs) = (count(self.0.len() as u64, "variant"), count(total_runs(self.0), "run"));
        let summary = format!("{}  {variants}, {runs}{unavailable}", self.0[0].source.scenario.id);
        let mut out = paragraph(&format!("{} ", text::pad(self.mark(style), 2)), &summary, style);
        for result in self.0 {
            let VariantResult { variant, verification, .. } = result;
            let item = |message: &str| paragraph("     ", &format!("{}: {message}", variant.name), style);
            let unmet =
                verification.missed.iter().map(|unmet| (describe_mismatch(unmet), result.replay(unmet)));
            let warnings = verification
                .warnings
                .iter()
                .map(|warning| (describe_warning(warning), result.warning_replay_command(warning)));
            out.extend(
                unmet
                    .chain(warnings)
                    .map(|(message, replay)| format!("{}       Replay: {replay}\n", item(&message))),
            );
            if verification.interrupted {
                out += &item("interrupted");
            }
        }
        out
    }
}

/// Describes a warning, and names the field that declares the behaviour as intended.
fn describe_warning(warning: &Warning) -> String {
    let field = match warning.trouble {
        RunFailure::Silent { .. } => "falls_silent",
        RunFailure::Unanswered(_) => "available",
        _ => "progresses",
    };
    format!("warning: {}; if this is intended, declare it in `expect.{field}`", warning.trouble)
}

impl VariantResult<'_> {
    fn warning_replay_command(&self, warning: &Warning) -> String {
        self.source.replay_command(self.variant, warning.seed, warning.fingerprint)
    }

    fn junit_case(&self) -> junit::Case {
        let verification = &self.verification;
        let details = verification.missed.iter().map(|mismatch| {
            format!("{}\n  Replay: {}\n", describe_mismatch(mismatch), self.replay(mismatch))
        });
        let outcome = match verification.missed.first() {
            Some(first) if verification.is_undecided() => {
                junit::Outcome::Error(describe_mismatch(first), details.collect())
            }
            Some(first) => junit::Outcome::Failed(describe_mismatch(first), details.collect()),
            None if verification.interrupted => junit::Outcome::Skipped("interrupted".to_owned()),
            None if verification.unanswered.is_told => junit::Outcome::Passed,
            None => junit::Outcome::Skipped(format!("unavailable: {}", verification.unanswered)),
        };
        junit::Case { name: self.variant.name.clone(), file: self.source.file.clone(), outcome }
    }
}

impl Render for VariantResult<'_> {
    fn json_lines(&self) -> Vec<String> {
        let verification = &self.verification;
        let result = match self.status() {
            Status::Pass | Status::Failure => "met",
            Status::Empty => "nothing-observed",
            Status::Undecided => "undecided",
            Status::Violation => "missed",
            Status::Interrupted => "interrupted",
        };
        let unmet = verification.missed.iter().map(|unmet| {
            json!({
                "field": unmet.field, "expected": unmet.expected, "found": unmet.found, "undecided": unmet.undecided,
                "seed": unmet.seed, "replay": self.replay(unmet),
            })
        });
        let warnings = verification.warnings.iter().map(|warning| {
            json!({
                "trouble": warning.trouble.name(), "text": warning.trouble.to_string(),
                "seed": warning.seed, "replay": self.warning_replay_command(warning),
            })
        });
        let fields = json!({
            "scenario": self.source.scenario.id, "variant": self.variant.name, "result": result, "runs": verification.runs,
            "unanswered": verification.unanswered.clients, "found_at": verification.found_at,
            "missed": unmet.collect::<Vec<_>>(), "warnings": warnings.collect::<Vec<_>>(),
        });
        vec![jsonl::line("expectation", fields)]
    }
}

impl ClaimResult<'_> {
    /// Returns the claim's kind and name, such as ``fix `abd` ``.
    fn title(&self) -> String {
        format!("{} `{}`", self.kind.name(), self.name)
    }

    pub(super) fn describe(&self) -> String {
        format!("{}: {}", self.title(), self.finding.evidence)
    }

    fn junit_case(&self) -> junit::Case {
        let Finding { status, evidence, command } = &self.finding;
        let details = command.as_ref().map_or_else(String::new, |command| format!("Replay: {command}\n"));
        let outcome = match status {
            Status::Pass => junit::Outcome::Passed,
            Status::Undecided => junit::Outcome::Error(evidence.clone(), details),
            _ => junit::Outcome::Failed(evidence.clone(), details),
        };
        junit::Case { name: self.title(), file: self.source.file.clone(), outcome }
    }
}

impl Render for ClaimResult<'_> {
    fn text(&self, style: Style) -> String {
        let Finding { status, command, .. } = &self.finding;
        let sign = if *status == Status::Undecided { "?" } else { mark(*status == Status::Pass, style) };
        let summary = format!("{}  {}", self.source.scenario.id, self.describe());
        let replay =
            command.as_ref().map_or_else(String::new, |command| format!("       Replay: {command}\n"));
        paragraph(&format!("{} ", text::pad(sign, 2)), &summary, style) + &replay
    }

    fn json_lines(&self) -> Vec<String> {
        let Finding { status, evidence, command } = &self.finding;
        let result = match status {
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

impl CatalogueResults<'_> {
    /// Formats the results as JUnit XML, with a suite per scenario and a test case per variant and per claim.
    pub fn junit(&self) -> String {
        let suites = self.by_scenario().map(|results| {
            let source = results[0].source;
            let claims = self.claims.iter().filter(|claim| std::ptr::eq(claim.source, source));
            let cases =
                results.iter().map(VariantResult::junit_case).chain(claims.map(ClaimResult::junit_case));
            junit::Suite { name: source.scenario.id.clone(), cases: cases.collect() }
        });
        junit::document("anachron catalogue", &suites.collect::<Vec<_>>())
    }

    /// Formats the results as Markdown: a table of scenarios, and a table of any unmet expectations and failed claims.
    pub fn markdown(&self) -> String {
        let (mut scenarios, mut unmet) =
            ("| | Scenario | Variants | Runs |\n|-|-|-|-|\n".to_owned(), String::new());
        for results in self.by_scenario() {
            let (mark, id) =
                (ScenarioResult(results).mark(Style::default()), escape_cell(&results[0].source.scenario.id));
            scenarios += &row(&[mark, &id, &results.len().to_string(), &thousands(total_runs(results))]);
            for result in results {
                for mismatch in &result.verification.missed {
                    let cells =
                        [&result.variant.name, &describe_mismatch(mismatch), &result.replay(mismatch)]
                            .map(|cell| escape_cell(cell));
                    unmet += &row(&[&id, &cells.join(" | ")]);
                }
            }
        }
        for claim in self.failed_claims() {
            let command = claim.finding.command.as_deref().unwrap_or_default();
            let cells = [&*claim.source.scenario.id, &claim.variant.name, &claim.describe(), command];
            unmet += &row(&[&cells.map(escape_cell).join(" | ")]);
        }
        if !unmet.is_empty() {
            unmet = format!("\n{}{unmet}", header(&["Scenario", "Variant", "Failed expectation", "Replay"]));
        }
        format!("### anachron catalogue\n\n{scenarios}{unmet}\n")
    }

    /// Returns the numbers of passed, failed and undecided variants, and of warnings.
    fn counts(&self) -> [usize; 4] {
        let count_with = |statuses: &[Status]| {
            self.variants.iter().filter(|result| statuses.contains(&result.status())).count()
        };
        [
            count_with(&[Status::Pass, Status::Failure]),
            count_with(&[Status::Violation, Status::Empty]),
            count_with(&[Status::Undecided]),
            self.variants.iter().map(|result| result.verification.warnings.len()).sum(),
        ]
    }
}

impl Render for CatalogueResults<'_> {
    fn text(&self, _: Style) -> String {
        let [passed, failed, undecided, warnings] = self.counts();
        let verdict = match self.status() {
            Status::Pass => "all passed".to_owned(),
            Status::Failure => format!("all passed, with {}", count(warnings as u64, "warning")),
            Status::Interrupted => format!("interrupted; {passed} passed, {failed} failed"),
            _ if undecided > 0 => format!("{passed} passed, {failed} failed, {undecided} undecided"),
            _ => format!("{passed} passed, {failed} failed"),
        };
        let (scenarios, variants) =
            (count(self.scenarios as u64, "scenario"), count(self.variants.len() as u64, "variant"));
        let hard_coded_note = (self.hard_coded_count > 0).then(|| {
            let results = count(self.hard_coded_count as u64, "hard-coded result");
            format!(
                "Found {results} in scenario text; use placeholders so that the values come from the run\n"
            )
        });
        let claims = match (self.claims.len(), self.failed_claims().count()) {
            (0, _) => String::new(),
            (total, failed) => {
                format!("{}: {} passed, {failed} failed\n", count(total as u64, "claim"), total - failed)
            }
        };
        format!("{scenarios}, {variants}: {verdict}\n{claims}{}", hard_coded_note.unwrap_or_default())
    }

    fn json_lines(&self) -> Vec<String> {
        let [passed, failed, undecided, warnings] = self.counts();
        let mut fields = json!({
            "stories": self.scenarios, "variants": self.variants.len(), "met": passed, "missed": failed, "undecided": undecided,
            "warnings": warnings, "runs": self.runs(),
        });
        if !self.claims.is_empty() {
            fields["claims"] = self.claims.len().into();
            fields["failed_claims"] = self.failed_claims().count().into();
        }
        vec![jsonl::line("catalogue", fields)]
    }
}
