//! Builds the captions, node names and report view for one run of a scenario.
//!
//! ```text
//! let run = ScenarioRun { scenario, variant, options, trial, events, explanation, original: None };
//! run.outcome(style)           // Ok("n2 never received 10, so C reads 5.")
//! run.view(&nodes, command)    // the same run, for the HTML report
//! ```
//!
//! The terminal output, the HTML report and its WebAssembly module all use this module, so they describe a
//! run identically.

use anachron_checker::explain::Explanation;
use anachron_checker::{CheckOptions, VerdictKind};
use anachron_experiment::assess::{DRILL, Evidence, Finding, Kind, Unanswered};
use anachron_experiment::campaign::incomplete_after_healing;
use anachron_experiment::watch::{InvariantViolation, invariant_title};
use anachron_experiment::{CoverageWarning, Experiment, RunResult};
use anachron_history::Record;
use anachron_report::text::sanitize;
use anachron_report::{BugReplay, Cause, Failure, NodeName, ReportInput, Style};
use anachron_scenario::{ClockSettings, Cluster, ExpectedVerdict, Scenario, Variant};
use anachron_trace::Event;
use anachron_vocabulary::{Outcome, VirtualDuration, VirtualTime};

use crate::captions::read_captions;
use crate::requests::{MAX_CLIENTS, MAX_NODES, MAX_STEPS};
use crate::{Coverage, PropertyVerdict, View};

/// A run of one variant of a scenario, with its verdict.
#[derive(Clone, Copy, Debug)]
pub struct ScenarioRun<'a> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// The variant that ran.
    pub variant: &'a Variant,
    /// The options that the history was checked with.
    pub options: &'a CheckOptions,
    /// The run and its verdict.
    pub trial: &'a RunResult,
    /// The trace.
    pub events: &'a [Event],
    /// The explanation of the violation, if there is one.
    pub explanation: Option<&'a Explanation>,
    /// The original scenario, if `scenario` is an edited copy.
    pub original: Option<&'a Scenario>,
}

impl<'a> ScenarioRun<'a> {
    /// Returns the variant's description of its result, which defaults to the scenario's.
    ///
    /// # Errors
    /// Returns a replacement sentence if the description may not apply to this run.
    pub fn outcome(&self, style: Style) -> Result<String, String> {
        let scenario = self.scenario;
        let notice = self.variant.result.as_ref().unwrap_or(&scenario.result);
        if notice.is_empty() {
            return Ok(String::new());
        }
        if self.original.is_some_and(|original| has_stale_notice(scenario, self.variant, original)) {
            return Err(format!(
                "This scenario is an edited copy of {} that keeps the original text. Its description of the result is omitted, \
                 and the rest may not apply to this run.",
                scenario.id
            ));
        }
        let expected = match self.variant.expect.verdict {
            ExpectedVerdict::Linearizable => VerdictKind::Linearizable,
            ExpectedVerdict::NotLinearizable => VerdictKind::NotLinearizable,
        };
        if self.trial.verdict_kind() != expected {
            return Err(format!(
                "The scenario's description of the result is omitted: the expected verdict is {}, but this run is {}.",
                expected.name().replace('-', " "),
                self.trial.verdict_kind().name().replace('-', " ")
            ));
        }
        Ok(self.caption(notice, style))
    }

    /// Returns the clients that should have received a response but did not. Empty unless the run is
    /// linearizable and some operation succeeded.
    pub fn unanswered(&self) -> Unanswered {
        let history = &self.trial.run.history;
        if self.trial.verdict_kind() != VerdictKind::Linearizable || history.is_vacuous() {
            return Unanswered::default();
        }
        Unanswered::find(&anachron_experiment::Experiment::new, self.scenario, self.variant, history)
    }

    /// Returns a panic, or else the first invariant violation.
    pub(crate) fn leading_violation(&self) -> Option<&'a InvariantViolation> {
        self.trial.panic().or_else(|| self.trial.invariant_violations().min_by_key(|violation| violation.at))
    }

    /// Returns the failure to explain besides the verdict on the history: a panic or the first invariant violation, whether
    /// expected or not, or else the first unexpected liveness or convergence failure.
    pub fn failure(&self) -> Option<Failure> {
        let (result, run) = (self.trial, &self.trial.run);
        if let Some(violation) = self.leading_violation() {
            return Some(Failure::invariant(
                invariant_title(violation.invariant),
                violation.at,
                &violation.text,
            ));
        }
        let unsuccessful =
            || run.history.iter().filter(|(_, record)| !matches!(record.outcome, Outcome::Ok(_)));
        // Silence under a fault says less than a failure that outlasts the fault.
        let mut failures: Vec<Finding> = result.failures().to_vec();
        anachron_sorted::by_key(&mut failures, |failure| {
            matches!(failure.evidence, Some(Evidence::Silent { .. }))
        });
        let failure = failures.into_iter().find_map(|finding| {
            let text = &finding.text;
            Some(match &finding.evidence {
                // A scenario in which nothing succeeds is reported as empty.
                Some(Evidence::Stuck) if run.history.is_vacuous() => return None,
                Some(Evidence::Silent { since }) => {
                    let is_later =
                        |record: &Record| record.call.0 >= i64::try_from(since.0).unwrap_or(i64::MAX);
                    Failure::liveness(
                        unsuccessful().find(|(_, record)| is_later(record)).map(|(id, _)| id),
                        text,
                    )
                }
                Some(Evidence::Incomplete(_)) => {
                    // Only the campaign's probe clients have to succeed.
                    let mut single = run.history.clone();
                    let required = unsuccessful().find(|&(_, record)| {
                        single.records = vec![record.clone()];
                        !incomplete_after_healing(&single).is_empty()
                    });
                    Failure::liveness(required.map(|(id, _)| id), text)
                }
                Some(Evidence::Stuck | Evidence::LockedOut(_) | Evidence::StepLimit) => {
                    Failure::liveness(None, text)
                }
                None if finding.rule == DRILL && finding.at > VirtualTime::ZERO => {
                    let open = run.history.iter().find(|(_, record)| {
                        record.end.is_none() && record.call.0.unsigned_abs() < finding.at.0
                    });
                    match open {
                        Some((request, _)) => Failure::liveness(Some(request), text),
                        None => Failure::missed_deadline(Vec::new(), finding.at, text),
                    }
                }
                None if finding.kind == Kind::Liveness && finding.rule != DRILL => {
                    let is_shown = |(_, record): &(_, &Record)| record.call.0.unsigned_abs() == finding.at.0;
                    match unsuccessful().find(is_shown).filter(|_| finding.nodes.is_empty()) {
                        Some((request, _)) => Failure::liveness(Some(request), text),
                        None if finding.nodes.is_empty() => Failure::missed_deadline(
                            Vec::new(),
                            VirtualTime::ZERO + self.scenario.duration,
                            text,
                        ),
                        None => Failure::missed_deadline(finding.nodes.clone(), finding.at, text),
                    }
                }
                Some(Evidence::Diverged) => Failure::divergence(text),
                Some(Evidence::LostValues(values)) => Failure::lost_values(values.clone(), text),
                _ => return None,
            })
        })?;
        Some(failure.with_final_contents(
            run.rest.as_ref().and_then(|state| state.contents.clone()).unwrap_or_default(),
        ))
    }

    /// Derives the cause of the violation in `input`, which is this run or a prefix of it, and tests it if the run `can_replay`.
    pub fn cause(
        &self,
        input: &ReportInput<'_>,
        experiment: &Experiment,
        can_replay: bool,
        style: Style,
    ) -> Option<Cause> {
        input.violation()?;
        let mut environment = experiment.environment(self.trial.seed);
        if let Some(faults) = &self.trial.run.settled_faults {
            environment.faults.clone_from(faults);
        }
        let returns = input.marks().numbered.iter().filter_map(|&id| input.history.record(id).returned());
        let end = returns
            .max()
            .and_then(|last| experiment.replay_end(self.trial, VirtualDuration(last.0.unsigned_abs())));
        let (mut rerunner, mut has_replayed) = (experiment.rerunner(self.trial, end), false);
        let rerun =
            &mut |edit: &dyn Fn(&mut _)| can_replay.then(|| rerunner(edit))?.inspect(|_| has_replayed = true);
        let controls =
            if can_replay { experiment.without_each_bug(self.scenario, self.variant) } else { Vec::new() };
        let bugs: Vec<_> = controls
            .into_iter()
            .map(|(bug, control)| BugReplay {
                name: bug.name,
                summary: bug.summary,
                first_effect: experiment.first_difference(&control, self.trial.seed),
                result: control.rerunner(self.trial, end)(&|_| {}),
            })
            .collect();
        let is_built_in = experiment.strategy.declared().built_in_name().is_some();
        let mut cause = Cause::tested(input, &environment, rerun, &bugs, is_built_in, style);
        if self.scenario.has_steps() {
            // A replay without faults would mislead, because the other steps hold messages back too.
            cause.retain_bug_replays();
        }
        cause.replays.extend(
            end.filter(|_| has_replayed || !bugs.is_empty())
                .map(|end| format!("Each replay covers the first {end}.")),
        );
        Some(cause)
    }

    /// Returns whether the run is small enough for the simulator that an editable report embeds.
    pub fn fits_in_browser(&self) -> bool {
        self.trial.run.statistics.steps <= MAX_STEPS
            && self.scenario.cluster.nodes.len() <= MAX_NODES
            && self.scenario.clients.len() <= MAX_CLIENTS
    }

    /// Fills in a scenario caption's placeholders from this run.
    pub fn caption(&self, text: &str, style: Style) -> String {
        let nodes = node_names(&self.scenario.cluster);
        self.report_input(&nodes).caption(&self.scenario.caption(text), style)
    }

    /// Returns the input for this run's report. `nodes` comes from [`node_names`].
    pub fn report_input<'b>(&self, nodes: &'b [NodeName]) -> ReportInput<'b>
    where
        'a: 'b,
    {
        ReportInput {
            history: &self.trial.run.history,
            events: self.events,
            nodes,
            options: self.options,
            judgement: &self.trial.verdict,
            explanation: self.explanation,
            beside: &self.trial.summary_lines,
        }
    }

    /// Returns what the walkthrough needs from the scenario: its clock drifts and any captions for this run.
    /// `fields` are those of the scenario file, in canonical form.
    pub fn coverage(&self, fields: &serde_json::Value) -> Coverage {
        Coverage {
            captions: read_captions(fields, &self.variant.name, self.trial.run.fingerprint),
            ..self.coverage_without_captions()
        }
    }

    /// Returns the sentences that say what a passing run has exercised, and the warnings of any run.
    pub(crate) fn coverage_note(&self, account: &anachron_experiment::Coverage) -> String {
        self.note_with_warnings(account, &account.warnings())
    }

    /// Like [`Self::coverage_note`], with only the given warnings.
    pub fn note_with_warnings(
        &self,
        account: &anachron_experiment::Coverage,
        warnings: &[CoverageWarning],
    ) -> String {
        let has_passed =
            self.trial.verdict_kind() == VerdictKind::Linearizable && self.trial.failures().is_empty();
        let summary = has_passed.then(|| format!("Exercised: {}.", account.summary()));
        let warnings = warnings.iter().map(|warning| format!("Warning: {warning}."));
        let sentences: Vec<String> = summary.into_iter().chain(warnings).collect();
        sanitize(&sentences.join(" ").replace(" `", " “").replace('`', "”"), Style::default())
    }

    pub(crate) fn coverage_without_captions(&self) -> Coverage {
        let is_violation = self.trial.verdict_kind() == VerdictKind::NotLinearizable;
        // Next to a counterexample, only an invariant violation helps to find the cause.
        let failure = self.failure().filter(|failure| !is_violation || failure.time().is_some());
        Coverage { clock_drifts: clock_drifts(self.scenario), failure, ..Coverage::default() }
    }

    /// Returns the run as a view of an HTML report. `command` is the command line that reproduces it.
    pub fn view<'b>(&self, nodes: &'b [NodeName], command: String) -> View<'b>
    where
        'a: 'b,
    {
        let failure = self.failure().filter(|_| self.trial.verdict_kind() != VerdictKind::NotLinearizable);
        View {
            name: self.variant.name.clone(),
            title: self.variant.title.clone(),
            summary: self.outcome(Style::default()).unwrap_or_else(|replacement| replacement),
            telling: self.report_input(nodes),
            unanswered: self.unanswered().clients,
            command,
            run: Some((self.trial.seed, self.trial.run.fingerprint)),
            ruling: failure.as_ref().map(PropertyVerdict::from),
        }
    }
}

/// Returns whether an edited copy of a scenario changes how `variant` runs but keeps the original description
/// of its result.
fn has_stale_notice(copy: &Scenario, variant: &Variant, original: &Scenario) -> bool {
    let notice_of = |variant: &Variant, scenario: &Scenario| {
        variant.result.clone().unwrap_or_else(|| scenario.result.clone())
    };
    let copied_notice = notice_of(variant, copy);
    if !original.variants.iter().any(|other| notice_of(other, original) == copied_notice) {
        return false;
    }
    // Titles, descriptions and expectations do not affect the run.
    let same_variant = original.variant(&variant.name).is_some_and(|other| {
        let Variant { title, result, expect, .. } = variant.clone();
        Variant { title, result, expect, ..other.clone() } == *variant
    });
    let setup = |scenario: &Scenario| {
        let Scenario { model, initial, initial_by_key, keys, cluster, clients, faults, operator, .. } =
            scenario.clone();
        (
            (model, initial, initial_by_key, keys, cluster),
            (clients, faults, scenario.fault_plan.clone(), operator),
            scenario.duration,
            scenario.recovery,
            (scenario.simulation_settings(), scenario.model.name()),
        )
    };
    !same_variant || setup(copy) != setup(original)
}

/// Returns the names of a cluster's nodes, with a note on any clock offset or drift.
pub fn node_names(cluster: &Cluster) -> Vec<NodeName> {
    let nodes = cluster.nodes.iter().zip(&cluster.clocks);
    nodes.map(|(name, clock)| NodeName { name: name.clone(), note: clock_note(clock) }).collect()
}

/// Returns the drift of each node's clock in parts per million, or `None` for a clock that has an offset or
/// that a fault may change.
fn clock_drifts(scenario: &Scenario) -> Vec<Option<i32>> {
    let parts = || scenario.faults.iter().flat_map(|scheduled| scheduled.fault.parts());
    let may_change = |index: usize| {
        // A fault without details chooses its targets during the run.
        parts().any(|part| {
            part.details().is_none_or(|details| {
                details.kind.starts_with("clock-") && part.nodes().iter().any(|node| node.index() == index)
            })
        })
    };
    let drift = |(index, clock): (usize, &ClockSettings)| {
        (scenario.fault_plan.is_empty() && clock.offset == 0 && !may_change(index)).then_some(clock.drift_ppm)
    };
    scenario.cluster.clocks.iter().enumerate().map(drift).collect()
}

fn clock_note(clock: &ClockSettings) -> Option<String> {
    let offset = (clock.offset != 0).then(|| {
        let sign = if clock.offset < 0 { '-' } else { '+' };
        format!("{sign}{}", VirtualDuration(clock.offset.unsigned_abs()))
    });
    // Show a large drift as a rate: 0.5 is clearer than -500000 ppm.
    let drift = (clock.drift_ppm != 0).then(|| match clock.drift_ppm {
        small @ -999..=999 => format!("{small:+} ppm"),
        large => format!("rate {}", (1_000_000.0 + f64::from(large)) / 1_000_000.0),
    });
    let parts: Vec<String> = offset.into_iter().chain(drift).collect();
    (!parts.is_empty()).then(|| parts.join(" "))
}
