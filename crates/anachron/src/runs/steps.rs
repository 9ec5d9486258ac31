//! Renders the run of a script of steps.

use anachron_report::script::{StepAccount, add_findings, events_text, qualification, steps_text};
use anachron_report::text::paragraph;
use anachron_report::{Cause, FailureTrace, ReportContent, Style};
use anachron_scenario::{Script, Variant};

use super::text::join;
use super::{Layout, Report, Runner, Status};
use crate::check::analysis::Wording;

impl Report<'_> {
    /// Renders the verdict, what each step did, the cause of a violation, and the difference that another strategy makes.
    pub(super) fn script_text(
        &self,
        script: &Script,
        cause: Option<&Cause>,
        content: &ReportContent,
        layout: Layout,
        wording: Wording,
    ) -> String {
        let (input, style) = (self.report_input(), wording.style);
        let failure = self.leading_failure();
        let (verdict, evidence) = match &failure {
            Some(failure) => (failure.clone().in_script(script).verdict_text(style), String::new()),
            None if input.history.records.is_empty() => {
                (format!("{} NO INVARIANT VIOLATED\n", style.verdict(true)), String::new())
            }
            None => {
                let (mut verdict, evidence) = self.verdict_and_evidence(content, layout.verbose, wording);
                verdict.extend(
                    input.later_back_in_time(style).map(|sentence| paragraph("  ", &sentence, style)),
                );
                (verdict + &self.caveat(false, style) + &self.isolation_summary(style), evidence)
            }
        };

        let mut sections = vec![
            self.qualified(verdict) + &self.failures(failure.as_ref(), style),
            steps_text(&self.step_accounts(script, style), style)
                + &self.scenario_run().cause_text(script, cause, style),
            self.comparison_text(script, style).unwrap_or_default(),
        ];
        if layout.full_timeline {
            sections.push(self.timeline(layout, style));
        }
        if layout.verbose {
            let trace = failure.map(|failure| {
                FailureTrace::new(&input, &self.with_evidence(failure, layout.verbose), style)
            });
            sections.extend(trace.map(|trace| events_text("Cause:", &trace.cause, script, style)));
            sections.extend([self.background(style), evidence, input.final_states_text(style)]);
        }
        join(sections)
    }

    /// Describes each step, and marks what the script states about it.
    pub fn step_accounts(&self, script: &Script, style: Style) -> Vec<StepAccount> {
        let mut accounts = self.scenario_run().step_accounts(self.experiment(), script, style);
        let (findings, false_statements) = (self.coverage.step_findings(), self.coverage.false_statements());
        add_findings(&mut accounts, script, findings, &false_statements, self.traced_interval, style);
        accounts
    }

    /// Points from the headline of a pass to the steps that make it doubtful.
    fn qualified(&self, verdict: String) -> String {
        match qualification(&self.coverage.warned_steps()).filter(|_| self.status() == Status::Pass) {
            Some(remark) => verdict.replacen('\n', &format!(", BUT {}\n", remark.to_uppercase()), 1),
            None => verdict,
        }
    }

    /// Returns whether every step has run, and is in the trace.
    fn has_all_steps(&self) -> bool {
        self.traced_interval.is_none() && self.stopped_after_steps().is_none()
    }

    /// Describes the violated invariants and the other failures of the run. A script's violation names its step instead of a time.
    pub(super) fn failure_descriptions(&self) -> Vec<String> {
        let result = &self.run.trial;
        let Some(script) = &self.experiment().simulation_settings().script else {
            return self.report_input().run_failures().to_vec();
        };

        let violations = result.invariant_violations().map(|violation| {
            let number = script.steps.partition_point(|step| step.at <= violation.at);
            violation.describe(&format!("in step {number}"))
        });
        let others = result.failures().iter().filter(|finding| !finding.is_violation());
        violations.chain(others.map(|finding| finding.text.clone())).collect()
    }

    /// Compares the run with that under the script's own strategy, unless this is that run.
    fn comparison_text(&self, script: &Script, style: Style) -> Option<String> {
        let source = self.source();
        if self.variant().strategy == source.first_strategy || !self.has_all_steps() {
            return None;
        }

        let variant = Variant { strategy: source.first_strategy.clone(), ..self.variant().clone() };
        let runner =
            Runner::with_experiment(source, &variant, source.prepare(&source.scenario, &variant).ok()?);
        let original =
            runner.seed(self.run.trial.seed).limits(self.runner.limits).run(self.interrupt).ok()?;
        if !original.has_all_steps() {
            return None;
        }
        let original = (&original.scenario_run(), original.experiment());
        Some(self.scenario_run().comparison_text(self.experiment(), original, script, style))
    }
}
