//! Runs the text of a script, and decides how close it is to the failure that it should show.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use anachron_analysis::Replayer;
use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_experiment::Experiment;
use anachron_experiment::assess::{AssessedRun, Assessor, Kind};
use anachron_history_check::check::Limits;
use anachron_monitor::invariant_title;
use anachron_report::Cause;
use anachron_scenario::{Scenario, StepOutcome, Variant};
use anachron_strategies::StrategyEntry;
use anachron_strategies::obligations::is_same_invariant;

/// The number of simulation steps after which a draft is given up.
const MAX_STEPS: u64 = 20_000;

/// The work of preparing a run and of reading one line, in the time of one simulation step.
const WORK_PER_RUN: u64 = 200;
const WORK_PER_LINE: u64 = 40;

/// The number of runs that finding a cause takes about as long as.
const RUNS_PER_CAUSE: u64 = 4;

/// What a script must show.
#[derive(Clone, Default)]
pub(super) struct Target {
    /// Whether the history is not linearizable. `None` allows either.
    pub(super) has_anomaly: Option<bool>,
    /// The kind of anomaly. `None` allows any.
    pub(super) anomaly: Option<AnomalyKind>,
    pub(super) invariant: Option<&'static str>,
    /// The weaker guarantee that the history violates too.
    pub(super) guarantee: Option<&'static str>,
    /// The cause of the anomaly, unless any will do.
    pub(super) cause: Option<Cause>,
    /// Whether the run must pass without its injected bugs.
    pub(super) needs_bugs: bool,
}

/// How close a script is to its target.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Grade {
    Unrelated,
    /// It has the same finding, but for another reason.
    SameFinding,
    SameCause,
}

pub(super) struct Judge<'a> {
    pub(super) strategies: &'a [StrategyEntry],
    pub(super) target: Target,
    pub(super) limits: Limits,
    pub(super) interrupt: &'a AtomicBool,
    /// The work so far, in simulation steps. Unlike time, it is the same on every machine.
    pub(super) work: u64,
}

/// The run of a script under one strategy.
pub(super) struct Trial {
    pub(super) scenario: Scenario,
    variant: Variant,
    experiment: Experiment,
    pub(super) run: AssessedRun,
    work: u64,
}

impl Trial {
    /// Returns for each step whether it has had no effect.
    pub(super) fn idle_steps(&self) -> Vec<bool> {
        self.run
            .result
            .run
            .step_outcomes
            .iter()
            .map(|outcome| *outcome == Some(StepOutcome::NoEffect))
            .collect()
    }

    pub(super) fn has_true_statements(&self) -> bool {
        self.run.observed.account.false_statements().is_empty()
    }
}

/// Returns the line which states that a run violates an invariant.
pub(super) fn violation_line(invariant: &str) -> String {
    let title = invariant_title(invariant);
    let is_plain = title.chars().all(|c| c.is_ascii_alphabetic() || c == ' ');
    if is_plain { format!("expect {title} violated") } else { format!("expect {title:?} violated") }
}

impl Judge<'_> {
    /// Runs a script under its own strategy or, if `is_control`, under the other one that it names.
    pub(super) fn run(&mut self, lines: &[String], is_control: bool) -> Option<Trial> {
        let preparation = WORK_PER_RUN + WORK_PER_LINE * lines.len() as u64;
        self.work += preparation;
        let scenario = Scenario::parse(&lines.join("\n")).ok()?;
        let mut own = scenario.variants[0].clone();
        if let Some(resolved) = Experiment::resolve_strategy(self.strategies, &own.strategy, &scenario) {
            own.strategy = resolved;
        }
        let variant = if is_control {
            Experiment::alternatives(self.strategies, &scenario, &own.strategy).pop()?.variant
        } else {
            own.clone()
        };

        let mut experiment = Experiment::with_strategies(self.strategies, &scenario, &variant).ok()?;
        if is_control {
            experiment.select_statements(self.strategies, &scenario, [&variant.strategy, &own.strategy]);
        }
        experiment.world.step_limit = MAX_STEPS;
        let limits = Limits { threads: NonZeroUsize::MIN, ..self.limits };
        let run =
            Assessor::new(&experiment, limits, self.interrupt).try_run(&experiment, variant.seed).ok()?;
        let steps = run.result.run.statistics.steps;
        self.work += steps;
        (steps < MAX_STEPS).then_some(Trial { scenario, variant, experiment, run, work: preparation + steps })
    }

    /// Returns the line which states that the run passes without its bugs.
    pub(super) fn control_line(&self) -> String {
        format!(
            "expect {} without the bug",
            self.target.guarantee.unwrap_or("linearizable").replace('_', "-")
        )
    }

    /// Runs a script that states nothing. Returns its grade and its idle steps, unless it is invalid.
    pub(super) fn grade(&mut self, lines: &[String], has_bugs: bool) -> Option<(Grade, Vec<bool>)> {
        let Target { has_anomaly, anomaly, invariant, guarantee, needs_bugs, .. } = self.target;
        // Some invariants are only checked if they are expected.
        let mut lines = [lines, invariant.map(violation_line).as_slice()].concat();
        let trial =
            self.run(&[&lines, guarantee.map(|name| format!("expect {name}")).as_slice()].concat(), false)?;
        let result = &trial.run.result;

        let has_finding = has_anomaly.is_none_or(|has_anomaly| has_anomaly == trial.run.anomaly.is_some())
            && anomaly.is_none_or(|kind| trial.run.anomaly == Some(kind))
            && invariant.is_none_or(|name| {
                result.invariant_violations().any(|it| is_same_invariant(it.invariant, name))
            })
            && (guarantee.is_none() || !trial.has_true_statements());
        if !has_finding {
            return Some((Grade::Unrelated, trial.idle_steps()));
        }

        lines.push(self.control_line());
        let has_cause =
            if needs_bugs { has_bugs && self.passes_control(&lines) } else { self.has_cause(&trial) };
        Some((if has_cause { Grade::SameCause } else { Grade::SameFinding }, trial.idle_steps()))
    }

    /// Returns whether a script that ends with the [control line](Self::control_line) passes without its bugs.
    pub(super) fn passes_control(&mut self, lines: &[String]) -> bool {
        self.run(lines, true).is_some_and(|control| {
            let result = &control.run.result;
            (self.target.guarantee.is_some() || result.verdict_kind() == VerdictKind::Linearizable)
                && control.has_true_statements()
                && result.invariant_violations().next().is_none()
                && result.assessment.find(Kind::Empty).is_none()
        })
    }

    fn has_cause(&mut self, trial: &Trial) -> bool {
        let Some(wanted) = self.target.cause.clone() else { return true };
        self.cause(trial, Some(&wanted)).is_some_and(|cause| cause.retells_mechanism_of(&wanted))
    }

    /// Returns the cause of a trial's anomaly, unless it clearly differs from a `wanted` one.
    pub(super) fn cause(&mut self, trial: &Trial, wanted: Option<&Cause>) -> Option<Cause> {
        let Trial { scenario, variant, experiment, .. } = trial;
        self.work += RUNS_PER_CAUSE * trial.work;
        Replayer { scenario, variant, experiment, limits: self.limits, interrupted: self.interrupt }
            .cause(variant.seed, wanted)
    }
}
