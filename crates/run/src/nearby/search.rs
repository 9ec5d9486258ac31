//! Tries single edits and then pairs, within a budget of steps.

use std::num::NonZeroUsize;
use std::rc::Rc;
use std::sync::atomic::Ordering;

use anachron_environment::Workload;
use anachron_experiment::{Coverage, CoverageWarning, RunResult};
use anachron_history_check::check::{Limits, VerdictKind};
use anachron_scenario::{Scenario, Variant};
use anachron_sorted::{SortedMap, SortedSet};
use serde_json::Value as Json;

use super::edit::{Edit, Kind, Script, StrategyFacts};
use crate::{Report, Runner, invariant_title};

/// The steps that all searches around a run may take.
const MAX_STEPS: u64 = 280_000;

/// The least cost of resolving and preparing a script, and the further cost of each operation, in steps.
const STEPS_PER_SCRIPT: u64 = 400;
const STEPS_PER_OPERATION: u64 = 30;

/// The length of a longer script that takes as much time as one step.
const BYTES_PER_STEP: u64 = 2;

/// A run that takes more than this share of the steps has too few affordable neighbours.
const MAX_STEPS_PER_RUN: u64 = MAX_STEPS / 8;

/// The divisor of the remaining steps for a search that should be brief.
const BRIEF_SHARE: u64 = 2;

/// The size above which a scenario has too many edits even to list.
const MAX_NODES: usize = 16;
const MAX_SCRIPTED_EVENTS: usize = 100;

/// The number of single edits that are combined with a second one.
const MAX_FIRST_EDITS: usize = 12;

/// The fields that are costly to resolve, and do not affect a run.
const TEXTS: [&str; 11] = [
    "setup",
    "result",
    "lesson",
    "why",
    "rule",
    "fix",
    "claims",
    "in_practice",
    "question",
    "answer",
    "walkthrough",
];

/// What an edit should achieve.
#[derive(Clone, Copy)]
pub(super) enum Goal<'a> {
    /// The history is not linearizable.
    Anomaly,
    /// A safety invariant is violated.
    BrokenInvariant,
    /// Some operation succeeds, and no kind of operation has a warning.
    Success,
    /// This warning disappears, and no other takes its place.
    Without(&'a CoverageWarning),
}

/// An edit that has achieved its goal in a complete run.
#[derive(Clone)]
pub(super) struct Found {
    pub(super) edit: Edit,
    /// The name of the anomaly or violated invariant of that run, unless the original run was not linearizable either.
    pub(super) failure: Option<String>,
    observed: Observed,
}

/// What the goals need to know about a run.
#[derive(Clone)]
struct Observed {
    is_anomalous: bool,
    breaks_invariant: bool,
    has_run_failure: bool,
    /// The number of the scenario's own operations that succeeded, in all and by name.
    successes: u64,
    successes_by_name: SortedMap<&'static str, u64>,
    warnings: Vec<CoverageWarning>,
}

impl Observed {
    fn new(result: &RunResult, coverage: &Coverage) -> Self {
        let successes_by_name: SortedMap<_, _> =
            coverage.operations().map(|(name, _, succeeded)| (name, succeeded)).collect();
        Self {
            is_anomalous: result.verdict_kind() == VerdictKind::NotLinearizable,
            breaks_invariant: result.invariant_violations().count() > result.expected_violations.len(),
            has_run_failure: !result.failures().is_empty(),
            successes: successes_by_name.values().sum(),
            successes_by_name,
            warnings: coverage.warnings(),
        }
    }

    fn count(&self, warning: &CoverageWarning) -> usize {
        self.warnings.iter().filter(|other| other.name == warning.name).count()
    }

    /// Returns whether the operations that a warning is about have fared better. A failing run has no such warnings in any case.
    fn improves(&self, warning: &CoverageWarning, edit: &Edit, original: &Self) -> bool {
        let name = warning.name.as_str();
        let has_more = self.successes_by_name.get(name) > original.successes_by_name.get(name);
        let has_failed = self.is_anomalous || self.breaks_invariant;
        has_more || edit.kind == Kind::Data || !has_failed && self.successes >= original.successes
    }

    fn meets(&self, goal: Goal<'_>, edit: &Edit, original: &Self) -> bool {
        let is_usable = self.successes > 0 && (self.is_anomalous || !self.has_run_failure);
        match goal {
            Goal::Anomaly => self.is_anomalous,
            Goal::BrokenInvariant => self.breaks_invariant,
            Goal::Success => is_usable && !self.warnings.iter().any(CoverageWarning::is_about_operations),
            Goal::Without(warning) => {
                is_usable
                    && (!warning.is_about_operations() || self.improves(warning, edit, original))
                    && self.count(warning) < original.count(warning)
                    && self.warnings.iter().all(|other| self.count(other) <= original.count(other))
            }
        }
    }
}

/// The order in which single edits are combined with others, with the lowest first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
#[allow(clippy::struct_excessive_bools)] // a sort key
struct Priority {
    is_worse: bool,
    is_no_better: bool,
    /// There are so many other times that any one of them is unlikely to be right.
    is_timing: bool,
    /// Most anomalies need a replica that lags.
    has_no_lag: bool,
    warnings: usize,
}

/// An edited script that has run.
struct Neighbour {
    edit: Edit,
    script: Script,
    observed: Observed,
}

pub(super) struct Search<'r, 'a> {
    report: &'r Report<'a>,
    origin: Rc<Neighbour>,
    /// The result of each edit so far, by its changes. An edit that is invalid or too long has none.
    tried: SortedMap<String, Option<Rc<Neighbour>>>,
    steps_per_script: u64,
    steps_left: u64,
    /// The steps that the current search must leave for later ones.
    reserve: u64,
}

impl<'r, 'a> Search<'r, 'a> {
    /// Returns `None` if the run is too slow to repeat, or if `--set` does not apply to its scenario.
    pub(super) fn new(report: &'r Report<'a>) -> Option<Self> {
        let source = report.source();
        let result = &report.run.trial;
        if source.program.is_some()
            || source.scenario.has_steps()
            || report.experiment().requirements.is_some()
            || cost(result) > MAX_STEPS_PER_RUN
            || is_large(&source.scenario, report.variant())
        {
            return None;
        }
        let mut file = source.document.fields().clone();
        let mut variant = file.get_mut("variants")?.get_mut(source.variant_index(report.variant()))?.take();
        for object in [&mut file, &mut variant] {
            object.as_object_mut()?.retain(|field, _| !TEXTS.contains(&field.as_str()));
        }
        file["variants"] = Json::Array(vec![variant]);
        let steps_per_script = STEPS_PER_SCRIPT.max(file.to_string().len() as u64 / BYTES_PER_STEP);
        if steps_per_script > MAX_STEPS_PER_RUN {
            return None;
        }
        let scenario = Scenario { variants: vec![report.variant().clone()], ..source.scenario.clone() };
        let strategy = Rc::new(StrategyFacts::new(report)?);
        let origin = Neighbour {
            edit: Edit::default(),
            script: Script { file, scenario, history: result.run.history.clone(), strategy },
            observed: Observed::new(result, &report.coverage),
        };
        Some(Self {
            report,
            origin: Rc::new(origin),
            tried: SortedMap::new(),
            steps_per_script,
            steps_left: MAX_STEPS,
            reserve: 0,
        })
    }

    /// Returns the number of edited scripts that have run.
    pub(super) fn tried(&self) -> u64 {
        self.tried.values().flatten().count() as u64
    }

    pub(super) fn meets(&self, found: &Found, goal: Goal<'_>) -> bool {
        found.observed.meets(goal, &found.edit, &self.origin.observed)
    }

    pub(super) fn find_remedy(&mut self, order: &[Kind], goal: Goal<'_>) -> Option<Found> {
        self.reserve = self.steps_left - self.steps_left / BRIEF_SHARE;
        self.find(order, goal)
    }

    /// Prefers an anomaly that clients observe to a violated invariant.
    pub(super) fn find_failure(&mut self, order: &[Kind]) -> Option<Found> {
        // The author expects a correct protocol to pass, and should not wait long to see that.
        self.reserve = if self.origin.script.strategy.is_linearizable {
            self.steps_left - self.steps_left / BRIEF_SHARE
        } else {
            0
        };
        self.find(order, Goal::Anomaly).or_else(|| self.find(order, Goal::BrokenInvariant))
    }

    fn find(&mut self, order: &[Kind], goal: Goal<'_>) -> Option<Found> {
        let origin = Rc::clone(&self.origin);
        let mut singles = Vec::new();
        let mut examined = Vec::new();
        for &kind in order {
            singles.extend(origin.script.edits(kind));
        }
        // Each subject's most promising edits come before anyone's remote ones.
        anachron_sorted::by_key(&mut singles, Edit::is_remote);
        for edit in singles {
            let Some(neighbour) = self.run(edit) else { continue };
            if let Some(found) = self.confirm(&neighbour, goal) {
                return Some(found);
            }
            examined.push(neighbour);
        }
        if self.is_exhausted() {
            return None;
        }
        let mut pairs = Vec::new();
        for (position, first) in self.most_promising(examined).iter().enumerate() {
            let mut seconds: Vec<Edit> = order.iter().flat_map(|&kind| first.script.edits(kind)).collect();
            anachron_sorted::by_key(&mut seconds, |second| second.rank);
            let combined = seconds.iter().filter_map(|second| first.edit.then(second));
            // A first edit's share of the budget falls with its position.
            pairs.extend(combined.enumerate().map(|(index, pair)| ((position + 1) * (index + 1), pair)));
        }
        anachron_sorted::by_key(&mut pairs, |(priority, _)| *priority);
        pairs
            .into_iter()
            .find_map(|(_, pair)| self.run(pair).and_then(|neighbour| self.confirm(&neighbour, goal)))
    }

    /// Selects the edits to build on: first those that test more than the original, and of the others one of each sort.
    fn most_promising(&self, mut singles: Vec<Rc<Neighbour>>) -> Vec<Rc<Neighbour>> {
        let mut seen = SortedSet::new();
        singles.retain(|single| {
            let Observed { successes, warnings, .. } = &single.observed;
            seen.insert((
                single.edit.changes.iter().map(|change| change.path.clone()).collect::<Vec<_>>(),
                *successes,
                warnings.len(),
            ))
        });
        let original = &self.origin.observed;
        anachron_sorted::by_key(&mut singles, |single| {
            let observed = &single.observed;
            let is_better =
                observed.successes > original.successes || observed.warnings.len() < original.warnings.len();
            let is_worse = observed.successes < original.successes;
            let is_timing = matches!(single.edit.kind, Kind::Call | Kind::Fault);
            Priority {
                is_worse,
                is_no_better: !is_better,
                is_timing,
                has_no_lag: single.edit.kind != Kind::Lag,
                warnings: observed.warnings.len(),
            }
        });
        // Lag rarely helps by itself, so it must not be crowded out by the edits that do.
        if let Some(rest) = singles.get_mut(2..) {
            anachron_sorted::by_key(rest, |single| {
                single.edit.kind != Kind::Lag || single.observed.successes < original.successes
            });
        }
        singles.truncate(MAX_FIRST_EDITS);
        singles
    }

    fn is_exhausted(&self) -> bool {
        self.steps_left <= self.reserve || self.report.interrupt.load(Ordering::Relaxed)
    }

    fn limits(&self) -> Limits {
        Limits { threads: NonZeroUsize::MIN, ..self.report.runner.limits }
    }

    /// Returns the result of an edit, unless it is invalid or the budget has run out.
    fn run(&mut self, edit: Edit) -> Option<Rc<Neighbour>> {
        let key = edit.key();
        if let Some(known) = self.tried.get(&key) {
            return known.clone();
        }
        if self.is_exhausted() {
            return None;
        }
        let neighbour = self.screen(edit).map(Rc::new);
        self.tried.insert(key, neighbour.clone());
        neighbour
    }

    /// Runs an edit without the parts of the scenario that cannot change its history.
    fn screen(&mut self, edit: Edit) -> Option<Neighbour> {
        self.steps_left = self.steps_left.saturating_sub(self.steps_per_script);
        let mut file = self.origin.script.file.clone();
        edit.changes.iter().try_for_each(|change| change.apply_to_canonical(&mut file)).ok()?;
        let mut scenario = Scenario::from_json(&file)?;
        scenario.variants[0].strategy.weakenings.clone_from(&self.report.variant().strategy.weakenings);
        let mut experiment = self.report.source().prepare(&scenario, &scenario.variants[0]).ok()?;
        experiment.world.step_limit = 2 * MAX_STEPS_PER_RUN;
        if !scenario.simulation_settings().final_reads {
            experiment.world.recovery = None;
        }
        let (result, coverage) =
            experiment.run_accounted(self.report.runner.seed, self.limits(), self.report.interrupt);
        self.steps_left = self.steps_left.saturating_sub(cost(&result));
        if result.run.step_limit_reached {
            return None;
        }
        let mut observed = Observed::new(&result, &coverage);
        // Liveness cannot be decided without the recovery phase.
        observed.has_run_failure &= experiment.world.recovery.is_some();
        let strategy = Rc::clone(&self.origin.script.strategy);
        Some(Neighbour {
            edit,
            observed,
            script: Script { file, scenario, history: result.run.history, strategy },
        })
    }

    /// If a neighbour seems to meet the goal, replays it as the printed command would.
    fn confirm(&mut self, neighbour: &Neighbour, goal: Goal<'_>) -> Option<Found> {
        let original = &self.origin.observed;
        if !neighbour.observed.meets(goal, &neighbour.edit, original) {
            return None;
        }
        let source = self.report.source().with_changes(&neighbour.edit.changes, &[]).ok()?;
        let runner = Runner::new(&source, source.variant(Some(&self.report.variant().name)).ok()?).ok()?;
        let runner = runner.seed(self.report.runner.seed).limits(self.limits()).full_trace(false);
        let replay = runner.run(self.report.interrupt).ok()?;
        // Recording a trace makes each step several times slower.
        self.steps_left =
            self.steps_left.saturating_sub(4 * (self.steps_per_script + cost(&replay.run.trial)));
        let anomaly = replay.run.explanation().map(|explanation| explanation.title().to_lowercase());
        let invariant =
            replay.violated_invariants().next().map(|name| format!("{} violated", invariant_title(name)));
        let failure = if original.is_anomalous { None } else { anomaly.or(invariant) };
        let observed = Observed::new(&replay.run.trial, &replay.coverage);
        observed.meets(goal, &neighbour.edit, original).then(|| Found {
            edit: neighbour.edit.clone(),
            failure,
            observed,
        })
    }
}

fn cost(result: &RunResult) -> u64 {
    result.run.statistics.steps + STEPS_PER_OPERATION * result.run.history.records.len() as u64
}

fn is_large(scenario: &Scenario, variant: &Variant) -> bool {
    let scripts = scenario.clients.iter().filter(|client| matches!(client.workload, Workload::Script(_)));
    let operations: usize = scripts.map(|client| client.workload.operations()).sum();
    let events = operations.max(scenario.faults.len()).max(scenario.operator_for(variant).len());
    scenario.cluster.nodes.len() > MAX_NODES || events > MAX_SCRIPTED_EVENTS
}
