//! Formats catalogue results as text, JSON Lines, JUnit XML and Markdown.

use anachron_experiment::assess::Evidence;
use anachron_experiment::catalogue::Warning;
use anachron_report::number::{count, thousands};
use anachron_report::text::{self, paragraph};
use anachron_report::{Style, jsonl, junit, verdict};
use serde_json::json;

use super::baseline::{Comparison, Difference};
use super::claims::{ClaimResult, Finding};
use super::{CatalogueResults, Problem, STEPS_FIELD, VariantResult, total_runs};
use crate::scenarios::{ScenarioError, Source};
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
    pub message: String,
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
                if warnings
                    .all(|warning| matches!(warning.finding().evidence, Some(Evidence::Unanswered(_)))) =>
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
        let summary = format!("{}  {variants}, {runs}{unavailable}", self.0[0].label);
        let mut out = paragraph(&format!("{} ", text::pad(self.mark(style), 2)), &summary, style);
        for result in self.0 {
            let VariantResult { variant, verification, .. } = result;
            let item = |message: &str| paragraph("     ", &format!("{}: {message}", variant.name), style);
            out.extend(
                result
                    .problems()
                    .map(|Problem { text, replay, .. }| format!("{}       Replay: {replay}\n", item(&text))),
            );
            if verification.interrupted {
                out += &item("interrupted");
            }
        }
        out
    }
}

/// Returns the field of `expect` that a warning concerns, by its stored name.
pub(super) fn warning_field(warning: &Warning) -> &'static str {
    match warning.finding().evidence {
        Some(Evidence::Silent { .. }) => "falls_silent",
        Some(Evidence::Unanswered(_)) => "available",
        Some(Evidence::Diverged) => "converges",
        Some(Evidence::LostValues(_)) => "keeps",
        _ => "progresses",
    }
}

pub(super) fn describe_warning(warning: &Warning) -> String {
    let remedy = match warning.finding().evidence {
        Some(Evidence::Silent { .. }) => "set `expect.stalls` to true",
        Some(Evidence::Unanswered(_)) => "declare it in `expect.available`",
        Some(Evidence::Diverged) => "set `expect.converges` to false",
        Some(Evidence::LostValues(_)) => "remove what is lost from `expect.retains`",
        Some(Evidence::Stuck | Evidence::LockedOut(_)) => "set `expect.progresses` to false",
        _ => return warning.trouble.to_string(),
    };
    format!("{}; if this is intended, {remedy}", warning.trouble)
}

impl VariantResult<'_> {
    fn junit_case(&self) -> junit::Case {
        let details =
            self.problems().map(|Problem { text, replay, .. }| format!("{text}\n  Replay: {replay}\n"));
        let outcome = match self.problems().next() {
            Some(first) if self.status() == Status::Undecided => {
                junit::Outcome::Error(first.text, details.collect())
            }
            Some(first) => junit::Outcome::Failed(first.text, details.collect()),
            None if self.verification.interrupted => junit::Outcome::Skipped("interrupted".to_owned()),
            None => junit::Outcome::Passed,
        };
        junit::Case { name: self.variant.name.clone(), file: self.source.file.clone(), outcome }
    }
}

impl Render for VariantResult<'_> {
    fn json_lines(&self) -> Vec<String> {
        let verification = &self.verification;
        let result = match self.status() {
            Status::Pass | Status::Failure => "met",
            Status::Empty if verification.is_met() => "not-exercised",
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
        let differences = verification.coverage.step_warnings().filter_map(|step| {
            let (expected, found) = step.difference.as_ref()?;
            let seed = self.variant.seed;
            Some(json!({
                "field": STEPS_FIELD, "expected": expected, "found": found, "undecided": false, "seed": seed,
                "replay": self.source.run_command(self.variant, seed),
                "line": ScenarioError::in_steps(&self.source.text, step.line, String::new()).line,
            }))
        });
        let warnings = verification.warnings.iter().map(|warning| {
            json!({
                "trouble": warning.trouble.name(), "text": warning.trouble.to_string(),
                "seed": warning.seed, "replay": self.source.replay_command(self.variant, warning.seed, warning.fingerprint),
            })
        });
        let fields = json!({
            "scenario": self.source.scenario.id, "variant": self.variant.name, "result": result, "runs": verification.runs,
            "unanswered": verification.unanswered.clients, "found_at": verification.found_at,
            "missed": differences.chain(unmet).collect::<Vec<_>>(), "warnings": warnings.collect::<Vec<_>>(), "file": self.source.file,
            "coverage": verification.coverage.to_json(),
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
        let Finding { status, evidence, command, .. } = &self.finding;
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

impl Comparison {
    fn summary(&self) -> String {
        let Self { file, differences, unselected } = self;
        let scope = match *unselected as u64 {
            0 => String::new(),
            number => format!(" ({} not selected)", count(number, "scenario")),
        };
        match differences.len() as u64 {
            0 => format!("Baseline {file}: no differences{scope}\n"),
            number => format!(
                "Baseline {file}: {}{scope}; if this is intended, add --update-baseline\n",
                count(number, "difference")
            ),
        }
    }

    /// Returns a suite that passes or fails as a whole, followed by a failed test case for each difference.
    fn junit_suite(&self) -> junit::Suite {
        let outcome = if self.differences.is_empty() {
            junit::Outcome::Passed
        } else {
            junit::Outcome::Failed(first_line(&self.summary()), self.summary())
        };
        let mut cases = vec![junit::Case { name: "comparison".to_owned(), file: self.file.clone(), outcome }];
        cases.extend(self.differences.iter().map(Difference::junit_case));
        junit::Suite { name: "baseline".to_owned(), cases }
    }
}

impl CatalogueResults<'_> {
    /// Formats the results as JUnit XML, with a suite per scenario and a test case per variant and per claim. A baseline has a suite too.
    pub fn junit(&self) -> String {
        let suites = self.by_scenario().map(|results| {
            let source = results[0].source;
            let claims = self.claims.iter().filter(|claim| std::ptr::eq(claim.source, source));
            let cases =
                results.iter().map(VariantResult::junit_case).chain(claims.map(ClaimResult::junit_case));
            let captions = self.hard_coded.iter().filter(|caption| std::ptr::eq(caption.source, source));
            let captions = captions.zip(1..).map(|(caption, number)| junit::Case {
                name: format!("hard-coded result {number}"),
                file: source.file.clone(),
                outcome: junit::Outcome::Failed(first_line(&caption.message), caption.message.clone()),
            });
            junit::Suite { name: results[0].label.to_owned(), cases: cases.chain(captions).collect() }
        });
        let invalid = self.invalid.iter().map(|input| {
            let outcome = junit::Outcome::Error(first_line(&input.message), input.message.clone());
            let case = junit::Case { name: "load".to_owned(), file: input.title.clone(), outcome };
            junit::Suite { name: input.title.clone(), cases: vec![case] }
        });
        let account = |case: &junit::Case| {
            let result = self
                .variants
                .iter()
                .find(|result| result.source.file == case.file && result.variant.name == case.name)?;
            let summary = format!("Exercised: {}.", result.verification.coverage.summary());
            let text =
                result.doubts.iter().fold(summary, |text, warning| format!("{text} Warning: {warning}."));
            Some(result.rare_faults.iter().fold(text, |text, note| format!("{text} Note: {note}.")))
        };
        junit::document_with_output(
            "anachron catalogue",
            &invalid
                .chain(suites)
                .chain(self.comparison.iter().map(Comparison::junit_suite))
                .collect::<Vec<_>>(),
            &account,
        )
    }

    /// Formats the results as Markdown: a table of scenarios, and a table of any unmet expectations and failed claims.
    pub fn markdown(&self) -> String {
        let (mut scenarios, mut unmet) =
            ("| | Scenario | Variants | Runs |\n|-|-|-|-|\n".to_owned(), String::new());
        for input in self.invalid {
            let file = escape_cell(&input.title);
            scenarios += &row(&[mark(false, Style::default()), &file, "0", "0"]);
            unmet += &row(&[&file, "", &escape_cell(&first_line(&input.message)), ""]);
        }
        for results in self.by_scenario() {
            let (mark, id) = (ScenarioResult(results).mark(Style::default()), escape_cell(results[0].label));
            scenarios += &row(&[mark, &id, &results.len().to_string(), &thousands(total_runs(results))]);
            for result in results {
                for Problem { text, replay, .. } in result.problems() {
                    let cells = [&result.variant.name, &text, &replay].map(|cell| escape_cell(cell));
                    unmet += &row(&[&id, &cells.join(" | ")]);
                }
            }
        }
        for claim in self.failed_claims() {
            let command = claim.finding.command.as_deref().unwrap_or_default();
            let cells = [claim.label, &claim.variant.name, &claim.describe(), command];
            unmet += &row(&[&cells.map(escape_cell).join(" | ")]);
        }
        for difference in self.differences() {
            let variant = difference.variant.as_deref().unwrap_or_default();
            let lines: Vec<String> = difference.message().lines().map(escape_cell).collect();
            unmet +=
                &row(&[&escape_cell(&difference.scenario), &escape_cell(variant), &lines.join("<br>"), ""]);
        }
        if !unmet.is_empty() {
            unmet = format!("\n{}{unmet}", header(&["Scenario", "Variant", "Failed expectation", "Replay"]));
        }
        format!("### anachron catalogue\n\n{scenarios}{unmet}\n")
    }

    fn count_variants(&self, statuses: &[Status]) -> usize {
        self.variants.iter().filter(|result| statuses.contains(&result.status())).count()
    }

    fn count_claims(&self, status: Status, is_untested: bool) -> usize {
        let findings = self.claims.iter().map(|claim| &claim.finding);
        findings.filter(|finding| (finding.status, finding.is_untested) == (status, is_untested)).count()
    }
}

fn first_line(text: &str) -> String {
    text.lines().next().unwrap_or_default().to_owned()
}

/// Formats the numbers of passed and failed items, and the other numbers unless they are zero.
fn tally(passed: usize, failed: usize, others: &[(usize, &str)]) -> String {
    let others = others.iter().filter(|(number, _)| *number > 0);
    others.fold(format!("{passed} passed, {failed} failed"), |text, (number, word)| {
        format!("{text}, {number} {word}")
    })
}

impl Render for CatalogueResults<'_> {
    fn text(&self, _: Style) -> String {
        let counts = tally(
            self.count_variants(&[Status::Pass]),
            self.count_variants(&[Status::Violation, Status::Failure, Status::Empty]),
            &[
                (self.count_variants(&[Status::Undecided]), "undecided"),
                (self.invalid.len(), "could not be loaded"),
                (self.differences().len(), "not as in the baseline"),
            ],
        );
        let warnings: usize =
            self.variants.iter().map(|result| result.doubts.len() + usize::from(result.is_one_sample)).sum();
        let verdict = match self.status() {
            Status::Pass if warnings > 0 => format!("all passed, with {}", count(warnings as u64, "warning")),
            Status::Pass => "all passed".to_owned(),
            Status::Interrupted => format!("interrupted; {counts}"),
            _ => counts,
        };
        let (scenarios, variants) =
            (count(self.scenarios as u64, "scenario"), count(self.variants.len() as u64, "variant"));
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
        let baseline = self.comparison.as_ref().map(Comparison::summary).unwrap_or_default();
        format!(
            "{scenarios}, {variants}: {verdict}\n{claims}{baseline}{}",
            hard_coded_note.unwrap_or_default()
        )
    }

    fn json_lines(&self) -> Vec<String> {
        // In JSON, a variant whose only problem is a warning has met its expectations.
        let passed = self.count_variants(&[Status::Pass, Status::Failure]);
        let failed = self.count_variants(&[Status::Violation, Status::Empty]);
        let undecided = self.count_variants(&[Status::Undecided]);
        let warnings: usize = self.variants.iter().map(|result| result.verification.warnings.len()).sum();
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
        if let Some(Comparison { file, differences, unselected }) = &self.comparison {
            let differences: Vec<_> = differences.iter().map(Difference::to_json).collect();
            fields["baseline"] =
                json!({ "file": file, "differences": differences, "unselected": unselected });
        }
        vec![jsonl::line("catalogue", fields)]
    }
}
