//! Formats the results of a campaign as text, Markdown and JSON Lines.

use std::fmt::Write as _;

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::State;
use anachron_experiment::campaign::{Coverage, Generator, SeedReport, report};
use anachron_experiment::strategy::Mode;
use anachron_report::number::{count, thousands};
use anachron_report::text::{paragraph, table};
use anachron_report::{Style, jsonl};
use serde_json::{Value as Json, json};

use super::{CampaignResults, FailureGroup, ModeResult};
use crate::strategy::findings::{coverage_lines, percentage};
use crate::strategy::operation_coverage;
use crate::studies::{Render, mark};
use crate::sweeps::{Results, SmallCase};

pub(super) struct RunRecord<'a> {
    pub(super) mode: &'a Mode,
    pub(super) report: &'a SeedReport,
    pub(super) scenario: &'a str,
    pub(super) engine: u32,
}

impl CampaignResults {
    /// Formats the results as a Markdown report.
    pub fn markdown(&self) -> String {
        let mut text = report(&self.modes.iter().map(|mode| mode.tally.clone()).collect::<Vec<_>>());
        let remarks: Vec<String> = self.modes.iter().flat_map(ModeResult::remarks).collect();
        if !remarks.is_empty() {
            let _ = writeln!(text, "\n## Remarks\n\n- {}", remarks.join("\n- "));
        }
        if let Some(bug) = &self.options.bug {
            let _ = writeln!(text, "\nThese runs have the injected bug `{bug}`.");
        }
        let generator = self.options.generator.name();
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

    /// Describes the states that the modes reached, followed by a warning for each mode that missed some.
    fn coverage_text(&self, style: Style) -> String {
        let mut total = Coverage::default();
        self.coverage().for_each(|(_, coverage)| total.merge(coverage));
        // A state's percentage is relative to the runs of the modes to which that state applies.
        let applicable_runs = |state: &str| {
            let modes =
                self.coverage().filter(|(_, coverage)| coverage.states().any(|(other, _)| other == state));
            modes.map(|(_, coverage)| coverage.runs()).sum()
        };
        let mut text =
            coverage_lines(total.states().map(|(state, runs)| (state, runs, applicable_runs(state))));
        text += &operation_coverage::text(&total);
        for row in self.totals.iter().flat_map(Results::rows) {
            for warning in row.warnings() {
                text += &paragraph("warning: ", &format!("{}: {}", row.variant(), warning.text), style);
            }
            for note in row.coverage().notes() {
                text += &paragraph("note: ", &format!("{}: {note}", row.variant()), style);
            }
        }
        if text.is_empty() { text } else { format!("\n{text}") }
    }
}

impl Render for CampaignResults {
    fn text(&self, style: Style) -> String {
        let failed = self.modes.iter().filter(|mode| mode.has_failed()).count();
        let undecided = self.undecided();
        let (modes, runs, cross) =
            (count(self.modes.len() as u64, "mode"), count(self.runs(), "run"), mark(false, style));
        let verdict = if failed > 0 {
            format!("{cross} Guarantees violated in {failed} of {modes} ({runs})")
        } else if undecided > 0 {
            format!("? Undecided in {} of {runs}", thousands(undecided))
        } else if let Some(mode) = self.untested_mode() {
            format!("? No operation succeeded in {mode}, so it was not tested; try more seeds")
        } else {
            format!("{} No guarantee violated in {runs} ({modes})", mark(true, style))
        };
        let bug = self.options.bug.as_ref().map(|bug| format!("Injected bug: {bug}\n")).unwrap_or_default();
        let mut rows =
            vec![["mode", "seeds", "ok", cross, "?", "invariants", "diverged", "stuck"].map(str::to_owned)];
        rows.extend(self.modes.iter().map(|ModeResult { tally, .. }| {
            [
                tally.mode.name.to_owned(),
                thousands(tally.seeds),
                format!("{}%", tally.answered * 100 / tally.called.max(1)),
                thousands(tally.violations),
                thousands(tally.undecided),
                thousands(tally.broken),
                thousands(tally.diverged),
                thousands(tally.stuck),
            ]
        }));
        let legend = format!("(ok: successful operations, {cross} non-linearizable runs, ? undecided runs)");
        let details: String = self.modes.iter().map(|mode| mode.details(style)).collect();
        let failures: String = self.modes.iter().map(|mode| mode.failures_text(style)).collect();
        // Coverage shows how thorough a passing campaign was, and would only distract from a failure.
        let coverage = if failed == 0 { self.coverage_text(style) } else { String::new() };
        format!(
            "{verdict}\n{bug}\n{}{}{details}{failures}{coverage}",
            table(&rows, style),
            paragraph("", &legend, style)
        )
    }
}

impl ModeResult {
    /// Describes the runs that the table's columns do not account for.
    fn remarks(&self) -> Vec<String> {
        let name = self.tally.mode.name;
        let excused = self
            .excused
            .iter()
            .map(|(label, runs)| format!("Excused in {} of {name}: {label}", count(*runs, "run")));
        let others = [
            (
                self.fallbacks,
                "used the classic generator, because the strategy rejected the generated scenario",
            ),
            (self.resumed, "came from the file; the anomalies and the digest cover only the other runs"),
        ];
        let others = others.into_iter().filter(|(runs, _)| *runs > 0);
        excused.chain(others.map(|(runs, text)| format!("{name}: {} {text}", count(runs, "run")))).collect()
    }

    /// Describes how many runs met the mode's guarantee, and which anomalies occurred.
    fn details(&self, style: Style) -> String {
        let tally = &self.tally;
        let (name, guarantee) = (tally.mode.name, tally.mode.promise.label());
        let mut parts = Vec::new();
        if tally.graded > 0 {
            let (holds, checked) = (thousands(tally.holds), thousands(tally.graded));
            parts.push(format!("{name}: its guarantee ({guarantee}) holds in {holds} of {checked} runs\n"));
        }
        let anomalies = tally
            .kinds
            .iter()
            .map(|(kind, (runs, seed))| format!("{kind} {} (first at seed {seed})", thousands(*runs)));
        let anomalies = anomalies.collect::<Vec<_>>().join(", ");
        if !anomalies.is_empty() {
            parts.push(paragraph("", &format!("Anomalies in {name}: {anomalies}"), style));
        }
        parts.extend(self.remarks().iter().map(|remark| paragraph("", remark, style)));
        parts.concat()
    }

    /// Describes the first run of each cause.
    fn failures_text(&self, style: Style) -> String {
        let mode = self.tally.mode;
        let groups = self.failures.iter().map(|group| {
            let FailureGroup { cause, runs, first, replay, shrunk, .. } = group;
            let summary = format!("{cause} ({})", count(*runs, "run"));
            let mut text = paragraph("  ", &summary, style);
            text += &paragraph(&format!("    Seed {}: ", first.seed), &group.symptoms(mode), style);
            if let Some(SmallCase { file_name, shrunk }) = shrunk {
                text += &paragraph("    Shrunk: ", &format!("{}, in {file_name}", shrunk.size_text()), style);
            }
            format!("{text}Replay: {replay}\n")
        });
        let groups: String = groups.chain(self.retry_hint.clone()).collect();
        if groups.is_empty() { groups } else { format!("\nFailures in {}, by cause:\n{groups}", mode.name) }
    }
}

impl FailureGroup {
    /// Lists every check that the first run failed.
    fn symptoms(&self, mode: &Mode) -> String {
        let (first, mut symptoms) = (&self.first, Vec::new());
        if mode.is_linearizable()
            && first.decision != VerdictKind::Linearizable
            && first.fingerprint.is_some()
        {
            symptoms.push(first.decision.to_string());
        }
        if let Some(state) = first.level.filter(|&state| state != State::Holds) {
            symptoms.push(format!("its guarantee ({}) is {}", mode.promise.label(), state.name()));
        }
        symptoms.extend(first.broken.iter().cloned());
        if !first.at_rest {
            symptoms.push("the replicas did not converge as guaranteed after healing".to_owned());
        }
        if !first.stuck.is_empty() {
            // A chaos run also checks other kinds of progress.
            let is_chaos = self.scenario.starts_with(Generator::Chaos.name())
                || self.scenario.starts_with(Generator::Chaos1.name());
            let lead = if is_chaos { "liveness failed" } else { "operations did not complete after healing" };
            symptoms.push(format!("{lead}: {}", first.stuck.join(", ")));
        }
        symptoms.join("; ")
    }

    fn to_json(&self) -> Json {
        let shrunk = self.shrunk.as_ref().map(|SmallCase { file_name, shrunk }| {
            json!({"file": file_name, "operations": shrunk.after.operations, "faults": shrunk.after.faults,
                   "operator_actions": shrunk.scenario.operator.len()})
        });
        json!({
            "cause": self.cause.to_string(), "runs": self.runs, "first_seed": self.first.seed,
            "replay": self.replay, "shrunk": shrunk,
        })
    }
}

impl Render for ModeResult {
    fn json_lines(&self) -> Vec<String> {
        let tally = &self.tally;
        let fields = json!({
            "mode": tally.mode.name, "promise": tally.mode.promise.name(), "seeds": tally.seeds,
            "called": tally.called, "answered": tally.answered, "faults": tally.faults,
            "violations": tally.violations, "undecided": tally.undecided, "graded": tally.graded, "holds": tally.holds,
            "broken": tally.broken, "diverged": tally.diverged, "stuck": tally.stuck,
            "digest": tally.digest().to_string(), "engine": self.generator.engine(), "generator": self.generator.name(),
            "coverage": self.coverage.states().collect::<Json>(),
            "operation_coverage": self.coverage.operations_json(),
            "untested_models": self.untested_models.iter().map(|model| model.name()).collect::<Json>(),
            "causes": self.failures.iter().map(FailureGroup::to_json).collect::<Json>(),
            "excused": self.excused.iter().cloned().collect::<Json>(), "fallbacks": self.fallbacks, "resumed": self.resumed,
        });
        vec![jsonl::line("campaign", fields)]
    }
}

impl Render for RunRecord<'_> {
    fn json_lines(&self) -> Vec<String> {
        let Self { mode, report, scenario, engine } = self;
        let run = &report.result;
        let fields = json!({
            "mode": mode.name, "seed": run.seed, "verdict": run.decision.name(),
            "promised": run.level.map(State::name), "anomaly": run.kind.map(AnomalyKind::name),
            "broken": run.broken, "at_rest": run.at_rest, "stuck": run.stuck,
            "called": run.called, "answered": run.answered, "faults": run.faults,
            "fingerprint": run.fingerprint.map(|fingerprint| fingerprint.to_string()), "engine": engine,
            "clean": report.cause.is_none(), "scenario": scenario, "cause": report.cause.as_ref().map(ToString::to_string),
            "excused": report.assessment.excused(),
        });
        vec![jsonl::line("finding", fields)]
    }
}
