//! Writes a failing run as a short script with the same finding and cause.
//!
//! ```text
//! trace ─▶ transcript ─▶ drafts ─▶ search ─▶ statements ─▶ text
//!                                  ▲    │
//!                                  └ judge
//! ```
//!
//! A script has no times, so no translation is sure to fail as its run does. Every draft is therefore run as the text that a user
//! would run. Only the trace is used, so this works for any strategy.

mod draft;
mod edits;
mod judge;
mod retell;
mod search;
mod statements;
mod transcript;
mod wording;

use std::sync::atomic::{AtomicBool, Ordering};

use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::State;
use anachron_experiment::assess::{Assessor, Kind, Recording};
use anachron_report::Cause;
use anachron_scenario::{Model, Scenario, Strategy, Variant};
use anachron_sim::{Fault, PANIC_INVARIANT, ScheduledFault};
use anachron_trace::{Event, EventKind, MAX_EVENTS, TraceLimits};
use anachron_vocabulary::{Key, NodeId, OperatorCommand, Value};

use self::draft::{Action, Draft};
use self::judge::{Grade, Judge, Target};
use self::search::{Budget, Search};
use self::transcript::{Transcript, parts};
use self::wording::{Names, operation_text};
use super::{Reduction, Runner};

/// The work for a script that the user has asked for.
const FULL_BUDGET: Budget = Budget { total: 10_000_000, per_extra_step: 150_000 };

/// The work for a counterexample of the model checker, which needs little because it has no times.
const PATH_BUDGET: Budget = Budget { total: 2_000_000, per_extra_step: 50_000 };

/// The work for a script that is shown unasked.
const SMALL_BUDGET: Budget = Budget { total: 150_000, per_extra_step: 10_000 };

/// A script that has been seen to fail as it states.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct WrittenScript {
    /// The lines, starting with the title.
    pub lines: Vec<String>,
    /// The number of steps.
    pub steps: usize,
    /// The anomaly, unless the run only violates an invariant.
    pub anomaly: Option<AnomalyKind>,
}

/// The reason why a failure has not become a script.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ScriptError {
    /// No script can have a part of the run, which the text names.
    #[error("the grammar of scripts lacks {0}")]
    Lacks(String),
    /// The search has found none. The texts name what the run has, and scripts lack.
    #[error("no script was found that fails in the same way: the grammar of scripts lacks {}, which the run may need", .0.join(" and "))]
    NotFound(Vec<&'static str>),
    /// The search has only found scripts in which the finding has another cause.
    #[error("the scripts that were found have the same finding, but another cause: the grammar of scripts lacks {}, which the run may need", .0.join(" and "))]
    OtherCause(Vec<&'static str>),
    /// The search was interrupted.
    #[error("interrupted before a script was found")]
    Interrupted,
}

/// The record of a failing run.
struct Recorded<'a> {
    scenario: &'a Scenario,
    strategy: &'a Strategy,
    events: &'a [Event],
    faults: &'a [ScheduledFault],
    /// The offset of each node's wall clock, in nanoseconds.
    clock_offsets: Vec<i64>,
    /// Whether the network has duplicated a message.
    has_copies: bool,
    /// Whether the events begin after the first election.
    is_elected: bool,
}

impl Runner<'_> {
    /// Writes a shrunk run as a script with the same finding and cause. If an injected bug is the cause, the script also states
    /// that it passes without that.
    ///
    /// # Errors
    /// Fails if the run needs something that scripts cannot say.
    pub fn write_script(
        &self,
        reduction: &Reduction,
        interrupt: &AtomicBool,
    ) -> Result<WrittenScript, ScriptError> {
        self.write_run(
            &reduction.shrunk.scenario,
            &reduction.shrunk.scenario.variants[0],
            reduction.cause.clone(),
            FULL_BUDGET,
            interrupt,
        )
    }

    /// Like [`write_script`](Self::write_script), but gives up within a fraction of a second.
    pub(super) fn write_example(
        &self,
        reduction: &Reduction,
        interrupt: &AtomicBool,
    ) -> Option<WrittenScript> {
        let scenario = &reduction.shrunk.scenario;
        self.write_run(scenario, &scenario.variants[0], reduction.cause.clone(), SMALL_BUDGET, interrupt).ok()
    }

    /// Writes the run of this runner's variant as a script with the same finding.
    ///
    /// # Errors
    /// See [`write_script`](Self::write_script).
    #[doc(hidden)] // only for `anachron-studies`
    pub fn write_own_run(&self, interrupt: &AtomicBool) -> Result<WrittenScript, ScriptError> {
        self.write_run(&self.source.scenario, self.variant, None, PATH_BUDGET, interrupt)
    }

    /// Writes a path of the model checker as a script that violates an `invariant` or, without one, linearizability.
    ///
    /// # Errors
    /// See [`write_script`](Self::write_script).
    #[doc(hidden)] // only for `anachron-studies`
    pub fn write_path(
        &self,
        events: &[Event],
        clock_offsets: Vec<i64>,
        (invariant, anomaly): (Option<&'static str>, Option<AnomalyKind>),
        interrupt: &AtomicBool,
    ) -> Result<WrittenScript, ScriptError> {
        let (scenario, strategy) = (&self.source.scenario, &self.variant.strategy);
        let is_elected = scenario.script().is_some_and(|script| !script.skips_election);
        let recorded = Recorded {
            scenario,
            strategy,
            events,
            faults: &[],
            clock_offsets,
            has_copies: false,
            is_elected,
        };
        let target = Target {
            has_anomaly: invariant.is_none().then_some(true),
            anomaly,
            invariant,
            ..Target::default()
        };
        self.write(&recorded, target, PATH_BUDGET, interrupt)
    }

    fn write_run(
        &self,
        scenario: &Scenario,
        variant: &Variant,
        cause: Option<Cause>,
        budget: Budget,
        interrupt: &AtomicBool,
    ) -> Result<WrittenScript, ScriptError> {
        let lacks = |what: &str| ScriptError::Lacks(what.to_owned());
        if self.source.program.is_some() {
            return Err(lacks("node programs"));
        }
        let experiment =
            self.source.prepare(scenario, variant).map_err(|_| lacks("the settings of this run"))?;
        let recording = Recording::Trace(TraceLimits {
            events: MAX_EVENTS,
            bytes: self.limits.memory / 2,
            in_words: true,
        });
        let assessor = Assessor { recording, ..Assessor::new(&experiment, self.limits, interrupt) };
        let run = assessor.run_to_end(&experiment, variant.seed).ok_or(ScriptError::Interrupted)?;
        let (result, events) = (&run.result, &run.observed.trace.events);

        let is_anomaly = run.anomaly.is_some()
            && result.assessment.findings().first().is_none_or(|first| first.kind == Kind::Consistency);
        let violation = result.invariant_violations().next();
        if violation.is_some_and(|violation| violation.invariant == PANIC_INVARIANT) {
            return Err(lacks("a statement that a replica panics"));
        } else if !is_anomaly && violation.is_none() {
            return Err(lacks(
                "a statement about liveness or convergence, which are judged after the faults have ended",
            ));
        }
        let level = run.requirements.and_then(|it| it.mode.checker_level(scenario.keys.len()));
        let target = Target {
            has_anomaly: Some(is_anomaly),
            anomaly: run.anomaly.filter(|_| is_anomaly),
            invariant: violation.map(|violation| violation.invariant),
            guarantee: level
                .filter(|_| run.level == Some(State::Violated))
                .map(anachron_checker::levels::Level::name),
            cause: cause.filter(|_| is_anomaly),
            needs_bugs: false,
        };

        // The operations after those of the history only probe the recovery.
        let operations = result.run.history.records.len();
        let is_needed = |event: &Event| {
            violation.is_some_and(|violation| event.time <= violation.at)
                || is_anomaly && matches!(event.what, EventKind::Return { id, .. } if id.index() < operations)
        };
        let environment = experiment.environment(variant.seed);
        let recorded = Recorded {
            scenario,
            strategy: &variant.strategy,
            events: &events[..events.iter().rposition(is_needed).map_or(0, |last| last + 1)],
            faults: result.run.settled_faults.as_deref().unwrap_or(&environment.faults),
            clock_offsets: environment.clocks.iter().map(|clock| clock.offset).collect(),
            has_copies: result.run.statistics.duplicated > 0,
            is_elected: false,
        };
        // The second variant of a shrunk scenario shows that the bug is the cause.
        let is_bug_proven =
            scenario.variants.get(1).is_some_and(|other| other.strategy.weakenings.is_empty());
        let needs_bugs = is_bug_proven && !variant.strategy.weakenings.is_empty();
        self.write(&recorded, Target { needs_bugs, ..target }, budget, interrupt)
    }

    fn write(
        &self,
        recorded: &Recorded<'_>,
        target: Target,
        budget: Budget,
        interrupt: &AtomicBool,
    ) -> Result<WrittenScript, ScriptError> {
        let Recorded { scenario, strategy, events, faults, has_copies, is_elected, .. } = *recorded;
        let transcript =
            Transcript::new(events, scenario.cluster.nodes.len(), &scenario.keys, faults, has_copies);
        let names = Names::new(scenario, strategy);
        let mut operations = transcript.calls.values().map(|call| &call.operation);
        if let Some(operation) = operations.find(|it| operation_text(it, "", &mut names.clone()).is_none()) {
            return Err(ScriptError::Lacks(format!("the run's operation `{}`", operation.name())));
        }

        let mut judge =
            Judge { strategies: self.source.strategies, target, limits: self.limits, interrupt, work: 0 };
        let mut search = Search::new(&mut judge, &names, budget);
        search.run(&transcript, &recorded.start(), is_elected);
        let found = search.found;
        if interrupt.load(Ordering::Relaxed) {
            return Err(ScriptError::Interrupted);
        }

        let mut drafts = found.iter().rev().filter(|(grade, _)| *grade == Grade::SameCause);
        drafts.find_map(|(_, draft)| statements::complete(&mut judge, draft, &names)).ok_or_else(|| {
            match found.last() {
                Some((Grade::SameFinding, _)) => ScriptError::OtherCause(recorded.unsayable()),
                _ => ScriptError::NotFound(recorded.unsayable()),
            }
        })
    }
}

impl Recorded<'_> {
    /// Returns the draft that has only the state before the first event.
    fn start(&self) -> Draft {
        let scenario = self.scenario;
        let value_of =
            |index| scenario.initial_by_key.get(&Key::from_index(index)).unwrap_or(&scenario.initial);
        let is_default = |value: &Value| match scenario.model {
            Model::Counter => *value == Value::Integer(0),
            Model::Register | Model::CasRegister | Model::Transactions => *value == Value::Null,
            _ => true,
        };
        let initial =
            scenario.keys.iter().enumerate().map(|(index, key)| (key.clone(), value_of(index).clone()));
        let offsets = self.clock_offsets.iter().enumerate().filter(|&(_, &offset)| offset != 0);
        Draft {
            strategy: self.strategy.clone(),
            nodes: scenario.cluster.nodes.len(),
            model: Some(scenario.model),
            initial: initial.filter(|(_, value)| !is_default(value)).collect(),
            is_fifo: scenario.cluster.network.between_nodes.fifo,
            skips_election: false,
            steps: offsets
                .map(|(node, &offset)| Action::Clock(NodeId::from_index(node), offset).into())
                .collect(),
        }
    }

    /// Names what the run has, and scripts lack.
    fn unsayable(&self) -> Vec<&'static str> {
        let mut features = Vec::new();
        for fault in self.faults.iter().flat_map(|scheduled| parts(&scheduled.fault)) {
            features.push(match fault {
                Fault::ClockDrift { .. } => "the drift of a clock",
                Fault::CrashWriting { .. } | Fault::CrashSyncing { .. } => "a crash in the middle of a write",
                Fault::LyingSync { .. }
                | Fault::DiskFull { .. }
                | Fault::FailingWrite { .. }
                | Fault::Rot { .. } => "a faulty disk",
                Fault::SessionExpiry { .. } => "the expiry of a session",
                _ => continue,
            });
        }
        if self.scenario.cluster.clocks.iter().any(|clock| clock.drift_ppm != 0) {
            features.push("the drift of a clock");
        }
        if self.events.iter().any(|event| matches!(&event.what, EventKind::Operator { command, .. } if *command != OperatorCommand::Promote)) {
            features.push("an operator's commands other than `promote`");
        }
        anachron_sorted::by_key(&mut features, |feature| *feature);
        features.dedup();
        if features.is_empty() { vec!["exact times"] } else { features }
    }
}
