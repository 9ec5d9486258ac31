//! One run of a scenario, and what follows from its record: its captions, its failure and the steps of its script.
//!
//! ```text
//! let run = ScenarioRun { scenario, variant, options, trial, events, explanation, original: None };
//! run.outcome(style)    // Ok("n2 never received 10, so C reads 5.")
//! ```

use anachron_checker::explain::Explanation;
use anachron_checker::{CheckOptions, VerdictKind};
use anachron_experiment::assess::{DRILL, Evidence, Finding, Kind, Unanswered, find_unanswered};
use anachron_experiment::campaign::incomplete_after_healing;
use anachron_experiment::watch::InvariantViolation;
use anachron_experiment::{Experiment, RunResult};
use anachron_history::Record;
use anachron_monitor::invariant_title;
use anachron_report::script::{StepAccount, StrategyTraits};
use anachron_report::{Failure, NodeName, ReportInput, Style};
use anachron_scenario::{ClockSettings, Cluster, ExpectedVerdict, Scenario, Script, Strategy, Variant};
use anachron_trace::Event;
use anachron_vocabulary::{Outcome, VirtualDuration, VirtualTime};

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
    /// linearizable and some operation succeeded. This may run the other variants.
    pub fn unanswered(&self) -> Unanswered {
        let history = &self.trial.run.history;
        if self.trial.verdict_kind() != VerdictKind::Linearizable || history.is_vacuous() {
            return Unanswered::default();
        }
        find_unanswered(&Experiment::new, self.scenario, self.variant, history)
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

    /// Describes each step of the script that this run of `experiment` has followed.
    pub fn step_accounts(&self, experiment: &Experiment, script: &Script, style: Style) -> Vec<StepAccount> {
        let rules = experiment.strategy.declared().rules(self.scenario, self.variant);
        let traits = rules.map(|rules| StrategyTraits { has_manual_failover: rules.has_manual_failover });
        let nodes = node_names(&self.scenario.cluster);
        self.report_input(&nodes).step_accounts(script, traits.unwrap_or_default(), style)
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
            responses: Some(self.trial.responses),
            run_failures: &self.trial.failure_lines,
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

/// Describes a strategy as a script's `strategy` line would give it, followed by any injected bugs.
pub fn strategy_line(strategy: &Strategy) -> String {
    let options = strategy
        .options
        .iter()
        .map(|(name, value)| format!(" {name}={}", value.to_string().replace('"', "")));
    let bugs = strategy.weakenings.iter().map(|bug| format!(", injected bug {bug}"));
    strategy.name.clone() + &options.chain(bugs).collect::<String>()
}

/// Returns the names of a cluster's nodes, with a note on any clock offset or drift.
pub fn node_names(cluster: &Cluster) -> Vec<NodeName> {
    let nodes = cluster.nodes.iter().zip(&cluster.clocks);
    nodes.map(|(name, clock)| NodeName { name: name.clone(), note: clock_note(clock) }).collect()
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
