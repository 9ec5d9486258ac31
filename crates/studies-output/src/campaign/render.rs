//! Formats the results of a campaign as text, Markdown and JSON Lines.

use std::fmt::Write as _;

use anachron_findings::Assessment;
use anachron_findings::records::ModeRun;
use anachron_report::notice::Shown;
use anachron_report::number::count;
use anachron_report::text::paragraph;
use anachron_report::{Style, jsonl};
use anachron_scenario::Model;
use anachron_sweep_output::coverage_text::percentage;
use anachron_sweep_output::{FALLBACKS, Row, Summary, text};
use serde_json::{Value as Json, json};

use super::totals::{markdown_report, totals_json};
use super::{CampaignResults, FirstFailure, ModeResult, ShrunkCase};
use crate::Render;

/// The `campaign` record of one mode.
pub struct ModeRecord<'a> {
    /// The mode's row of the sweep.
    pub row: Row<'a>,
    /// The rest of its results.
    pub result: &'a ModeResult,
    /// The data types that the strategy accepts, but that the campaign could not test.
    pub untested_models: Vec<Model>,
    /// The name of the fault generator.
    pub generator: &'static str,
    /// The engine version.
    pub engine: u32,
}

/// The `finding` record of one run.
pub struct FindingRecord<'a> {
    /// The name of the mode.
    pub mode: &'static str,
    /// The run.
    pub run: &'a ModeRun,
    /// Its findings.
    pub assessment: &'a Assessment,
    /// The engine version.
    pub engine: u32,
}

impl CampaignResults {
    /// Formats the results as a Markdown report.
    pub fn markdown(&self) -> String {
        let mut text = markdown_report(self.rows());
        let mut remarks = Vec::new();
        if let Some(totals) = &self.totals {
            remarks = totals.account(false).remarks(&[Shown::Always, Shown::IfVerbose, Shown::InResult]);
        }
        remarks.extend(self.modes.iter().filter_map(ModeResult::resumed_remark));
        if !remarks.is_empty() {
            let _ = writeln!(text, "\n## Remarks\n\n- {}", remarks.join("\n- "));
        }
        if let Some(bug) = &self.bug {
            let _ = writeln!(text, "\nThese runs have the injected bug `{bug}`.");
        }
        let generator = self.generator;
        let _ = write!(
            text,
            "\n## Coverage\n\nThe share of runs that reached each state, with the `{generator}` generator.\n\n"
        );
        for (mode, coverage) in self.coverage().filter(|(_, coverage)| coverage.states().next().is_some()) {
            let states = coverage
                .states()
                .map(|(state, runs)| format!("{state} {}", percentage(runs, coverage.runs())));
            let _ = writeln!(text, "- `{mode}`: {}", states.collect::<Vec<_>>().join("; "));
        }
        text
    }

    /// Describes the anomalies of each mode beside its guarantee, and any remedy for retries.
    pub fn details(&self, style: Style) -> String {
        let mut lines = Vec::new();
        let empty = Summary::default();
        for (result @ ModeResult { mode, .. }, row) in self.rows() {
            let summary = row.map_or(&empty, Row::summary);
            if mode.is_linearizable && summary.kinds.is_empty() {
                continue;
            }
            let kinds =
                summary.kinds.iter().map(|(&kind, &(runs, seed))| text::describe_anomaly(kind, runs, seed));
            let mut kinds: Vec<String> = kinds.collect();
            // A file may count anomalies without recording their kinds.
            let unnamed =
                summary.kinds.values().fold(summary.violations, |rest, (runs, _)| rest.saturating_sub(*runs));
            kinds.extend((unnamed > 0).then(|| format!("{unnamed} of unknown kind")));
            let kinds = if kinds.is_empty() { "none".to_owned() } else { kinds.join(", ") };
            lines.push(format!("Anomalies in {} (guarantee: {}): {kinds}", mode.name, mode.guarantee_label));
            lines.extend(result.resumed_remark());
        }
        let hints = self.modes.iter().filter_map(|mode| mode.retry_hint.clone());
        lines.iter().map(|line| paragraph("", line, style)).chain(hints).collect()
    }
}

impl ModeResult {
    fn resumed_remark(&self) -> Option<String> {
        let runs = count(self.resumed, "run");
        let name = self.mode.name;
        (self.resumed > 0)
            .then(|| format!("{name}: {runs} came from the file; the digest covers only the other runs"))
    }
}

impl Render for CampaignResults {
    fn text(&self, style: Style) -> String {
        let Some(totals) = &self.totals else { return "? No runs completed\n".to_owned() };
        let account = totals.account(false);
        let mut text = text::totals(totals, &account, text::Layout::default(), style);
        let remarks = account.remarks(&[Shown::Always]).join("\n");
        text.extend(remarks.lines().map(|line| paragraph("", line, style)));
        text.extend(totals.replay_commands().iter().map(|command| format!("Replay: {command}\n")));
        text + &self.details(style)
    }
}

impl ModeRecord<'_> {
    fn cause_json(&self, FirstFailure { cause, seed, replay, .. }: &FirstFailure) -> Json {
        let shrunk =
            self.result.shrunk.get(seed).map(|ShrunkCase { file_name, scenario, operations, faults }| {
                json!({"file": file_name, "operations": operations, "faults": faults,
                   "operator_actions": scenario.operator.len()})
            });
        let group = self.row.causes().into_iter().find(|(.., first)| first == seed);
        json!({
            "cause": cause.to_string(), "runs": group.map_or(1, |(_, runs, _)| runs), "first_seed": seed,
            "replay": replay, "shrunk": shrunk,
        })
    }
}

impl Render for ModeRecord<'_> {
    fn json_lines(&self) -> Vec<String> {
        let Self {
            row,
            result: ModeResult { mode, digest, failures, resumed, .. },
            untested_models,
            generator,
            engine,
        } = self;
        let mut fields = totals_json(mode, *row, *digest);
        let details = json!({
            "engine": engine, "generator": generator,
            "coverage": row.coverage().states().collect::<Json>(),
            "operation_coverage": row.coverage().operations_json(),
            "untested_models": untested_models.iter().map(|model| model.name()).collect::<Json>(),
            "causes": failures.iter().map(|failure| self.cause_json(failure)).collect::<Json>(),
            "excused": row.excused().collect::<Json>(), "fallbacks": row.count(FALLBACKS), "resumed": resumed,
            "notices": row.notices_json(),
        });
        for (name, value) in details.as_object().into_iter().flatten() {
            fields[name] = value.clone();
        }
        vec![jsonl::line("campaign", fields)]
    }
}

impl Render for FindingRecord<'_> {
    fn json_lines(&self) -> Vec<String> {
        vec![jsonl::line("finding", self.run.to_json(self.mode, self.engine, self.assessment))]
    }
}
