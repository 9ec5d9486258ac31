//! Turns what the runs of one variant have shown into notices, each with its place in the file and a way to see it happen.
//!
//! ```text
//! `expect.verdict` is not met with seed 7  ─▶  failure at failover.json:12, with the replay command of seed 7
//! a crash had no effect in any run         ─▶  failure at the variant's `expect`
//! ```

use anachron_experiment::assess::Evidence;
use anachron_experiment::catalogue::{Mismatch, Warning};
use anachron_loader::{Source, strategy_warning};
use anachron_monitor::invariant_title;
use anachron_report::notice::{Failure, Level, Notice, Shown};
use anachron_run::{CoverageWarning, Fingerprint};
use anachron_run_output::notices::{self, of_coverage};
use anachron_scenario::ScenarioError;
use anachron_sim::PANIC_INVARIANT;
use anachron_studies_output::catalogue::Remark;

use super::{STEPS_FIELD, VariantResult, describe_mismatch};

impl VariantResult<'_> {
    /// Returns the failures of the variant, followed by its notes.
    pub(super) fn collect_remarks(
        &self,
        idle_parts: &[CoverageWarning],
        rare_faults: Vec<String>,
    ) -> Vec<Remark> {
        let verification = &self.verification;
        let mut remarks = self.step_remarks();
        remarks.extend(verification.missed.iter().map(|mismatch| self.unmet_expectation(mismatch)));
        remarks.extend(verification.warnings.iter().map(|warning| self.run_failure(warning)));
        let has_failed = remarks.iter().any(|remark| remark.field.is_some());

        // The warnings about steps are already there, with their lines.
        let is_about_step = |doubt: &CoverageWarning| {
            verification.coverage.step_warnings().any(|step| step.text == doubt.text)
        };
        let idle_parts = idle_parts.iter().filter(|part| !is_about_step(part));
        remarks.extend(idle_parts.map(|part| self.remark(self.idle_notice(part), None, None)));

        let mut notes: Vec<Notice> =
            rare_faults.into_iter().map(|text| Notice::note("rare-fault", text)).collect();
        notes.extend(strategy_warning(self.variant).map(|text| Notice::note("doubtful-options", text)));
        if !has_failed && !verification.unlisted_invariants.is_empty() {
            let titles: Vec<&str> = verification.unlisted_invariants.iter().copied().collect();
            let text = format!("the expected failure comes with a violation of {}", titles.join(", "));
            notes.push(Notice::note("unlisted-invariant", text).with_hint(self.listing_hint()));
        }
        remarks.extend(notes.into_iter().map(|note| self.remark(note, None, None)));
        remarks
    }

    /// Completes a notice with its place in the file and, if it fails the variant, with its replay command.
    fn remark(
        &self,
        mut notice: Notice,
        field: Option<&'static str>,
        run: Option<(u64, Fingerprint)>,
    ) -> Remark {
        let Self { source, variant, .. } = self;
        let replay = match run {
            Some((seed, fingerprint)) => source.replay_command(variant, seed, fingerprint),
            None => source.run_command(variant, variant.seed),
        };
        if notice.location.is_none() {
            let place = source.locate(variant, &["expect", field.unwrap_or("verdict")], String::new());
            notice = notice.at(&source.file, place.line, place.column);
        }
        if matches!(notice.level, Level::Failure(_)) {
            notice = notice.with_details(format!("Replay: {replay}")).shown(Shown::InResult);
        }
        Remark { notice, field, run, replay }
    }

    /// Returns the notice that a part of the scenario was not exercised.
    fn idle_notice(&self, part: &CoverageWarning) -> Notice {
        let Self { source, variant, verification, .. } = self;
        // A built-in scenario says nothing about a node program, and its user cannot add to its `allow_idle`.
        let is_replaced = source.path.is_none() && Source::has_default_expectation(variant);
        // A campaign draws the parts of a case without knowing which will act. The checks of `--chaos` name those that must.
        let is_drawn = self.campaign_mode.is_some() && source.scenario.option_checks().is_none();
        if is_replaced || is_drawn {
            return Notice::note(verification.coverage.code_of(part), &*part.text);
        }

        let mut notice = of_coverage(&verification.coverage, part, Level::Failure(Failure::Empty));
        if source.program.is_none() && (part.is_about_idle_fault() || part.is_about_operations()) {
            let name = serde_json::json!(part.name);
            notice.hint = format!(
                "`run` may suggest a remedy; if this is intended, add `\"allow_idle\": {{{name}: \"REASON\"}}`"
            );
        }
        notice
    }

    /// Returns a failure for each line of a script whose statement does not hold, or whose step has an unstated outcome.
    fn step_remarks(&self) -> Vec<Remark> {
        let (file, text) = (&self.source.file, self.source.text());
        let remarks = self.verification.coverage.step_warnings().map(|step| {
            let ScenarioError { line, column, .. } = ScenarioError::in_steps(text, step.line, String::new());
            let mut notice = match step.difference {
                Some(_) => Notice::failure(Failure::Violation, "unmet-statement", &step.text),
                None => self.idle_notice(&step.describe()),
            };
            notice.text = format!("{file}:{line}: {}", notice.text);
            let field = step.difference.is_some().then_some(STEPS_FIELD);
            self.remark(notice.at(file, line, column), field, None)
        });
        remarks.collect()
    }

    fn unmet_expectation(&self, mismatch: &Mismatch) -> Remark {
        let failure = notices::failure(mismatch.severity()).unwrap_or(Failure::Violation);
        let own = self.variant.seed;
        let hint = match self.verification.found_at {
            // A seed of a `within` range has the expected result, but the variant's own seed does not.
            Some(found) if mismatch.seed == own && found != own => {
                format!("the variant's own seed ({own}) must have the result too, so try `\"seed\": {found}`")
            }
            _ if failure == Failure::Run => self.listing_hint(),
            _ => String::new(),
        };
        let notice =
            Notice::failure(failure, "unmet-expectation", describe_mismatch(mismatch)).with_hint(hint);
        self.remark(notice, Some(mismatch.field), Some((mismatch.seed, mismatch.fingerprint)))
    }

    /// Returns the advice to list the unlisted invariants, if the user has a file.
    fn listing_hint(&self) -> String {
        let unlisted = &self.verification.unlisted_invariants;
        if self.source.path.is_none()
            || unlisted.is_empty()
            || unlisted.contains(&invariant_title(PANIC_INVARIANT))
        {
            return String::new();
        }
        if self.source.scenario.has_steps() && self.source.variant_index(self.variant) == 0 {
            let lines: Vec<String> =
                unlisted.iter().map(|title| format!("`expect {title} violated`")).collect();
            return format!("if this is intended, add {}", lines.join(" and "));
        }
        if self.source.alternative(self.variant).is_some() {
            return "if this is intended, state it in a line such as `expect NAME violated under STRATEGY`"
                .to_owned();
        }
        format!(
            "if this is intended, add {} to `expect.violates`",
            serde_json::json!(Vec::from_iter(unlisted))
        )
    }

    fn run_failure(&self, warning: &Warning) -> Remark {
        let (field, remedy) = match warning.finding.evidence {
            Some(Evidence::Silent { .. }) => ("stalls", Some("set `expect.stalls` to true")),
            Some(Evidence::Unanswered(_)) => ("available", Some("declare it in `expect.available`")),
            Some(Evidence::Diverged) => ("converges", Some("set `expect.converges` to false")),
            Some(Evidence::LostValues(_)) => ("retains", Some("remove what is lost from `expect.retains`")),
            Some(Evidence::Stuck | Evidence::LockedOut(_)) => {
                ("progresses", Some("set `expect.progresses` to false"))
            }
            _ => ("progresses", None),
        };
        let known = self.source.scenario.known_failures.get(&self.variant.name).cloned();
        let hint = match known {
            Some(mut rules) => {
                rules.push(warning.finding.rule.to_owned());
                format!("if this is known too, set its `known_failures` to {}", serde_json::json!(rules))
            }
            None => remedy.map(|remedy| format!("if this is intended, {remedy}")).unwrap_or_default(),
        };

        // As in `run`, a run in which nothing succeeded is empty rather than stalled, unless it is a campaign's case.
        let is_empty = self.verification.is_vacuous() && self.campaign_mode.is_none();
        let failure = if is_empty { Failure::Empty } else { Failure::Run };
        let notice = Notice::failure(failure, "run-failure", warning.finding.to_string()).with_hint(hint);
        self.remark(notice, Some(field), Some((warning.seed, warning.fingerprint)))
    }
}
