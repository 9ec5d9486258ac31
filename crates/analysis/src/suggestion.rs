//! Finds the change of a script's strategy to suggest, by running the script under each candidate.

use std::sync::atomic::AtomicBool;

use anachron_environment::FaultEffect;
use anachron_experiment::check::Limits;
use anachron_experiment::{Experiment, RunResult};
use anachron_scenario::{ExpectedVerdict, StepOutcome, Strategy, Variant};
use anachron_strategies::{OptionType, StrategyEntry};
use anachron_vocabulary::{Outcome, VirtualDuration};
use serde_json::Value as Json;

use crate::ScenarioRun;
use crate::fix::{counterpart, has_passed, is_answered_in, is_fixed_by};

/// The other strategies that are tried as fixes, in order of preference.
const STRATEGIES: [&str; 3] = ["raft", "abd", "total-order"];

/// The number of simulation steps after which a candidate is given up.
const MAX_STEPS: u64 = 200_000;

/// A strategy under which a script has been seen to do what it should.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Suggestion {
    /// The strategy.
    pub strategy: Strategy,
    /// How it differs from the one that has run.
    pub change: StrategyChange,
}

/// A way to get from one strategy to another.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum StrategyChange {
    /// Another strategy is used, with its default options.
    Name,
    /// An option has another value.
    Option(&'static str, String),
    /// A bug is injected.
    Bug(&'static str),
    /// The variant with this name runs, which the script itself states.
    Variant(String),
}

/// Runs the script of a run under other strategies.
#[derive(Clone, Copy)]
pub struct Suggester<'a> {
    /// The run.
    pub run: &'a ScenarioRun<'a>,
    /// The strategies that a script may name.
    pub strategies: &'a [StrategyEntry],
    /// The limits for checking a history.
    pub limits: Limits,
    /// Stops the work when set.
    pub interrupted: &'a AtomicBool,
}

fn other_strategies() -> impl Iterator<Item = Suggestion> {
    let strategies = STRATEGIES.into_iter().map(Strategy::named);
    strategies.map(|strategy| Suggestion { strategy, change: StrategyChange::Name })
}

impl Suggester<'_> {
    /// Returns a fix for the run's violation under which every step still acts. That is the one which the script states, or else
    /// one changed option, or else another strategy.
    pub fn fix(self) -> Option<Suggestion> {
        let own = &self.run.variant.strategy;
        let alternatives = Experiment::alternatives(self.strategies, self.run.scenario, own).into_iter();
        let stated =
            alternatives.filter(|other| other.variant.expect.verdict == ExpectedVerdict::Linearizable);
        let mut stated = stated.map(|other| self.stated(other.variant));
        if let Some(fix) =
            stated.find(|fix| self.simulate(&fix.strategy).is_some_and(|other| self.passes(&other)))
        {
            return Some(fix);
        }

        // An option could only hide an injected bug.
        let options = if own.weakenings.is_empty() { self.other_options() } else { Vec::new() };
        let (sure, unsure): (Vec<_>, Vec<_>) =
            options.into_iter().partition(|it| self.is_promised(&it.strategy));
        // Any other value may pass by luck, except the default of an option that the script has changed in order to fail.
        let defaults = self.entry().map(|entry| entry.options).unwrap_or_default();
        let is_default = |it: &Suggestion| {
            defaults
                .iter()
                .any(|option| it.change == StrategyChange::Option(option.name, option.default.to_owned()))
        };

        (sure.into_iter().find(|it| self.is_fix(&it.strategy) || self.is_slow_fix(&it.strategy)))
            .or_else(|| unsure.into_iter().filter(is_default).find(|it| self.is_free_fix(&it.strategy)))
            .or_else(|| other_strategies().find(|it| self.is_fix(&it.strategy)))
    }

    /// Returns a linearizable strategy that passes, even if it withholds the result that went wrong. That is all that a node behind
    /// a partition can do, so try this if there is no [`fix`](Self::fix).
    pub fn fix_without_result(self) -> Option<Suggestion> {
        let has_bugs = !self.run.variant.strategy.weakenings.is_empty();
        let options = if has_bugs { Vec::new() } else { self.other_options() };
        let mut candidates = options.into_iter().chain(other_strategies());
        candidates.find(|it| {
            self.is_promised(&it.strategy)
                && self.simulate(&it.strategy).is_some_and(|other| self.passes(&other))
        })
    }

    /// Returns a changed option under which the operation of the step with a number succeeds.
    pub fn way_to_serve(self, step: usize) -> Option<Suggestion> {
        self.other_options().into_iter().find(|option| {
            self.simulate(&option.strategy).is_some_and(|other| {
                let outcome = other.run.step_outcomes.get(step - 1);
                matches!(outcome, Some(Some(StepOutcome::Acknowledged | StepOutcome::Returns(_))))
            })
        })
    }

    /// Returns the injected bugs and changed options, one at a time, under which all that the script states is true.
    pub fn ways_to_hold(self) -> Vec<Suggestion> {
        let own = &self.run.variant.strategy;
        let bugs =
            self.entry().map(StrategyEntry::injectable_bugs).unwrap_or_default().into_iter().map(|bug| {
                let weakenings = [&own.weakenings[..], &[bug.name.to_owned()]].concat();
                Suggestion {
                    strategy: Strategy { weakenings, ..own.clone() },
                    change: StrategyChange::Bug(bug.name),
                }
            });
        let holds = |candidate: &Suggestion| {
            self.prepare(&candidate.strategy).is_some_and(|experiment| {
                let (_, account) =
                    experiment.run_accounted(self.run.trial.seed, self.limits, self.interrupted);
                account.false_statements().is_empty()
            })
        };
        self.other_options().into_iter().chain(bugs).filter(holds).collect()
    }

    fn entry(&self) -> Option<&StrategyEntry> {
        self.strategies.iter().find(|entry| entry.name == self.run.variant.strategy.name)
    }

    /// Describes a strategy that the script states in the simplest way.
    fn stated(self, Variant { name, strategy, .. }: Variant) -> Suggestion {
        let as_option = self.other_options().into_iter().find(|option| option.strategy == strategy);
        let is_plain = strategy == Strategy::named(&name) && name != self.run.variant.strategy.name;
        let change = if is_plain { StrategyChange::Name } else { StrategyChange::Variant(name) };
        as_option.unwrap_or(Suggestion { strategy, change })
    }

    /// Returns the strategies in which one option that selects a behaviour has another value.
    fn other_options(self) -> Vec<Suggestion> {
        let (own, mut candidates) = (&self.run.variant.strategy, Vec::new());
        let Some(entry) = self.entry() else { return candidates };
        for option in entry.options {
            let values: Vec<Json> = match entry.option_type(option.name) {
                Some(OptionType::Flag) => vec![true.into(), false.into()],
                _ => entry.option_words(option.name).into_iter().map(Json::from).collect(),
            };
            let text_of = |value: &Json| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            let current = own.options.get(option.name).map_or_else(|| option.default.to_owned(), text_of);
            for value in values.into_iter().filter(|value| text_of(value) != current) {
                let (mut strategy, change) =
                    (own.clone(), StrategyChange::Option(option.name, text_of(&value)));
                strategy.options.insert(option.name.to_owned(), value);
                candidates.push(Suggestion { strategy, change });
            }
        }
        candidates
    }

    fn prepare(self, strategy: &Strategy) -> Option<Experiment> {
        let variant = Variant::new(&strategy.name, strategy.clone());
        let mut experiment =
            Experiment::with_strategies(self.strategies, self.run.scenario, &variant).ok()?;
        experiment.world.step_limit = MAX_STEPS;
        Some(experiment)
    }

    fn is_promised(self, strategy: &Strategy) -> bool {
        let variant = Variant::new(&strategy.name, strategy.clone());
        let promise =
            |it: Experiment| it.strategy.declared().promises_linearizability(self.run.scenario, &variant);
        self.prepare(strategy).and_then(promise) == Some(true)
    }

    fn simulate(self, strategy: &Strategy) -> Option<RunResult> {
        Some(self.prepare(strategy)?.run(self.run.trial.seed, self.limits, self.interrupted))
    }

    /// Returns whether another run passes, and skips no step. A strategy that ignores a clock is the intended fix for its skew.
    fn passes(self, other: &RunResult) -> bool {
        let Some(script) = self.run.scenario.script() else { return false };
        let is_idle = |run: &RunResult, step: usize| {
            run.run.step_outcomes.get(step).is_none_or(|outcome| *outcome == Some(StepOutcome::NoEffect))
        };
        let changes_clock = |step: usize| {
            let mut faults = self.run.scenario.faults.iter().filter(|it| it.at == script.steps[step].at);
            faults.any(|scheduled| {
                matches!(scheduled.fault.effect(), Some(FaultEffect::WallClock | FaultEffect::ClockRate))
            })
        };
        has_passed(other)
            && (0..script.steps.len())
                .all(|step| !is_idle(other, step) || is_idle(self.run.trial, step) || changes_clock(step))
    }

    fn is_fix(self, strategy: &Strategy) -> bool {
        self.simulate(strategy).is_some_and(|other| self.passes(&other) && is_fixed_by(self.run, &other))
    }

    /// Returns whether a strategy passes, and gives its results once the messages in flight have arrived.
    fn is_slow_fix(self, strategy: &Strategy) -> bool {
        let Some(mut experiment) = self.prepare(strategy) else { return false };
        // The faults go on, because a fix must not depend on their end.
        let faults = experiment.world.faults.clone();
        experiment.world.extend_script_to_heal(VirtualDuration::ZERO);
        experiment.world.faults = faults;
        self.simulate(strategy).is_some_and(|other| self.passes(&other))
            && is_answered_in(
                self.run,
                &experiment.run_unobserved(self.run.trial.seed, self.interrupted).history,
            )
    }

    /// Returns whether a strategy passes, and every operation that has succeeded still does.
    fn is_free_fix(self, strategy: &Strategy) -> bool {
        let is_ok = |outcome: &Outcome| matches!(outcome, Outcome::Ok(_));
        self.simulate(strategy).is_some_and(|other| {
            let mut successes =
                self.run.trial.run.history.records.iter().filter(|record| is_ok(&record.outcome));
            self.passes(&other)
                && successes.all(|record| {
                    counterpart(&other.run.history, record).is_some_and(|it| is_ok(&it.outcome))
                })
        })
    }
}
