//! The strategy whose nodes are processes of a program. Every command runs a program through it.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anachron_environment::WarmUp;
use anachron_experiment::campaign::ProgramTrial;
use anachron_experiment::watch::InvariantViolation;
use anachron_sim::{Environment, Run};
use anachron_strategies::{Declared, OptionDoc, OptionError, Options, Strategy};
use anachron_trace::{Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{
    Diagnostic, NodeId, Operation, Outcome, Reply, Value, VirtualDuration, VirtualTime,
};

use super::invariants::Evidence;
use super::progress::Position;
use super::{Program, Workload, arguments};
use crate::runtime::{ProgramConfig, RunOptions, SharedState, integer_keys, simulate_with};

pub(super) const WARM_UP: &str = "warm_up";
pub(super) const INITIAL_LEADER: &str = "initial_leader";
pub(super) const CLOCK_SPEED: &str = "clock_speed";
pub(super) const RETRY_UNAVAILABLE: &str = "retry_unavailable";
pub(super) const INTEGERS: &str = "integers";

/// The highest speed at which a clock that starts at 2^53 ns stays well within 63 bits.
pub(super) const MAX_CLOCK_SPEED: u16 = 500;

/// The options that every program has. Its [arguments] add others.
pub(super) const OPTIONS: [OptionDoc; 6] = [
    OptionDoc {
        name: WARM_UP,
        values: "a duration",
        default: "0s",
        meaning: "How long, by their own clocks, the nodes may take to elect a leader before time zero",
    },
    OptionDoc {
        name: INITIAL_LEADER,
        values: "a node",
        default: "none",
        meaning: "The node that the warm-up favours",
    },
    OptionDoc {
        name: CLOCK_SPEED,
        values: "an integer",
        default: "1",
        meaning: "The factor by which the program's clocks run faster than the scenario's",
    },
    OptionDoc {
        name: RETRY_UNAVAILABLE,
        values: "true or false",
        default: "true from engine 4",
        meaning: "Whether a client may retry after error 11",
    },
    OptionDoc {
        name: INTEGERS,
        values: "true or false",
        default: "true from engine 4",
        meaning: "Whether the keys and values of registers and sets are sent as integers, as in Maelstrom",
    },
    OptionDoc {
        name: ProgramTrial::OPTION,
        values: "text",
        default: "none",
        meaning: "The results of the trial from which the scenario was drawn",
    },
];

#[derive(Clone)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct ProgramStrategy {
    program: Program,
    pub(super) config: Arc<ProgramConfig>,
    warm_up: Option<WarmUp>,
    clock_speed: u16,
    retry_unavailable: bool,
    sends_integers: bool,
    /// Whether the nodes have a simulated disk if they run under the supervisor.
    has_disk: bool,
    /// Whether a search has drawn the scenario.
    is_drawn: bool,
    /// Whether the progress shows the run as a second attempt, for nodes that were too slow for the first.
    pub(super) is_rescheduled: bool,
}

impl ProgramStrategy {
    /// Applies a variant's options to the configuration of the nodes.
    pub(super) fn new(
        program: &Program,
        mut config: ProgramConfig,
        options: &Options<'_>,
    ) -> Result<Self, OptionError> {
        let mut values = options.values().clone();
        values.retain(|name, _| OPTIONS.iter().all(|option| option.name != name));
        config.arguments = arguments::apply(&config.arguments, &values, &program.trusted_options)?;
        let clock_speed = options.number(CLOCK_SPEED, 1..=MAX_CLOCK_SPEED.into())?.unwrap_or(1);
        let clock_speed = u16::try_from(clock_speed).expect("the range was checked");
        let limit = options.duration(WARM_UP, VirtualDuration::ZERO)?.0 / u64::from(clock_speed);
        let leader = options.node(INITIAL_LEADER)?;
        if leader.is_some() && !options.values().contains_key(WARM_UP) {
            let message = Diagnostic::new("a program elects its initial leader in a warm-up")
                .with_hint("also set `warm_up`, for example to \"5s\"");
            return Err(options.error(INITIAL_LEADER, message));
        }
        if program.is_live && (limit > 0 || clock_speed > 1) {
            return Err(options.error("options", "`warm_up` and `clock_speed` require virtual time"));
        }
        let is_recent = options.scenario().engine_version() >= 4;
        let sends_integers =
            options.flag(INTEGERS, is_recent)? && matches!(config.workload, Workload::LinKv | Workload::GSet);
        if sends_integers {
            config.keys = integer_keys(&config.keys);
        }
        Ok(Self {
            program: program.clone(),
            config: Arc::new(config),
            warm_up: (limit > 0).then_some(WarmUp { limit: VirtualDuration(limit), leader }),
            clock_speed,
            retry_unavailable: options.flag(RETRY_UNAVAILABLE, is_recent)?,
            sends_integers,
            has_disk: options.scenario().has_program_disk(),
            is_drawn: options.values().contains_key(ProgramTrial::OPTION),
            is_rescheduled: false,
        })
    }

    /// Runs the processes. `options` need only say what to record and when to stop.
    pub(super) fn execute(
        &self,
        environment: &Environment,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
        options: RunOptions<'_>,
    ) -> (Run, SharedState) {
        let mut environment = environment.clone();
        environment.settings.warm_up = self.warm_up;
        environment.settings.program_disk = self.has_disk;
        if let Some((probes, warm_up)) = environment.recovery.as_mut().zip(self.warm_up) {
            // An election after the faults may take as long as the first one.
            probes.within = probes.within.max(warm_up.limit);
            probes.settle = probes.settle.max(VirtualDuration(warm_up.limit.0 / 2));
        }
        if let Some(probes) = environment.recovery.as_mut().filter(|_| self.is_drawn) {
            // A search does not require a program to converge, so the probes start early, and get the rest of its time to recover.
            let saved = VirtualDuration(probes.within.0.min(probes.settle.0) / 2);
            (probes.settle, probes.within) = (probes.settle - saved, probes.within + saved);
        }
        let (progress, started) = (&self.program.progress, Instant::now());
        let on_progress = |now| {
            progress.update(Position {
                started,
                now,
                duration: environment.duration,
                recovery: environment.recovery.as_ref().map(|probes| probes.settle).unwrap_or_default(),
                is_rescheduled: self.is_rescheduled,
                current_loop: None,
            });
        };
        let on_loop = |name: &str| progress.record_loop(name);
        on_progress(VirtualTime::ZERO);

        let mut options: RunOptions<'_> = options;
        options.progress = Some(&on_progress);
        options.on_loop = Some(&on_loop);
        options.sends_integers = self.sends_integers;
        options.lockstep = self.program.is_lockstep();
        options.node_environment = Some(&self.program.environment);
        options.clock_speed = self.clock_speed;
        options.retry_unavailable = self.retry_unavailable;
        let (run, shared_state) = simulate_with(&environment, &self.config, observer, interrupted, options);
        progress.finish(environment.seed, shared_state.first_stop());
        (run, shared_state)
    }

    /// Converts a violation to an event, whose text must follow the name of a node.
    fn violation_event(&self, violation: &InvariantViolation, step: u64) -> Event {
        let names = &self.config.nodes;
        let index = violation.node.map_or(0, NodeId::index);
        let text = match violation.text.strip_prefix(&format!("{} ", names[index])) {
            Some(rest) => rest.to_owned(),
            None => format!("and its peers report that {}", violation.text),
        };
        let what = EventKind::Broken {
            node: NodeId::from_index(index),
            invariant: violation.invariant,
            text,
            location: None,
        };
        Event { time: violation.at, step, what }
    }
}

impl Strategy for ProgramStrategy {
    fn simulate(
        &self,
        environment: &Environment,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
    ) -> Run {
        let checks_logs = observer.attention() >= TraceLevel::Invariants;
        let options = RunOptions::default();
        let (run, shared_state) = self.execute(environment, observer, interrupted, options);
        if checks_logs {
            let evidence = Evidence {
                config: &self.config,
                environment,
                run: &run,
                shared_state: &shared_state,
                journal: &[],
            };
            let mut violations = Vec::new();
            evidence.check(&mut violations, true);
            for violation in &violations {
                observer.observe(self.violation_event(violation, run.statistics.steps));
            }
        }
        normalize_results(self.config.workload, run)
    }

    fn declared(&self) -> Declared {
        Declared::PROGRAM
    }
}

/// Rewrites workload-specific results that the scenario's model would reject into a form that it accepts.
pub(super) fn normalize_results(workload: Workload, mut run: Run) -> Run {
    use Workload::{Echo, GCounter, Kafka, PnCounter};
    for record in &mut run.history.records {
        let Outcome::Ok(Reply::Value(result)) = &record.outcome else { continue };
        record.outcome = match (workload, &record.operation, result) {
            // The result is an offset.
            (Kafka, Operation::Enqueue(_), _) => Outcome::Ok(Reply::Done),
            (Echo, Operation::Contains(sent), echo) => Outcome::Ok(Reply::Answer(sent == echo)),
            // The integer exceeds 64 bits.
            (GCounter | PnCounter, Operation::Read, Value::Literal(_)) => Outcome::Unknown,
            _ => continue,
        };
    }
    run
}
