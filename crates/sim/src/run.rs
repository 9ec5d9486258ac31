//! Entry points of the simulator, and the result of a run.

use std::sync::atomic::AtomicBool;

use anachron_history::History;
use anachron_node::Replica;
use anachron_trace::{Fingerprint, Observer};
use anachron_vocabulary::{ClientId, Key, Value, VirtualDuration};

use crate::journal::{DiskListener, GapPolicy};
use crate::probe_plans::ProbePlans;
use crate::replicas::TypedReplicas;
use crate::simulation::Simulation;
use crate::{Environment, ScheduledFault};

/// The result of one run.
#[derive(Clone, Debug)]
pub struct Run {
    /// The operations that the clients observed.
    pub history: History,
    /// A hash of the run, determined by the engine version, environment, strategy and seed.
    pub fingerprint: Fingerprint,
    /// Event and message counts.
    pub statistics: Statistics,
    /// The state of the cluster after healing. `None` if no final probes were configured or the run stopped
    /// before they finished.
    pub rest: Option<FinalState>,
    /// Whether the run stopped at [`Environment::step_limit`]. Its history is then valid but incomplete.
    pub step_limit_reached: bool,
    /// The reason the run ended.
    pub ending: Ending,
    /// The results of the liveness probes under active faults and for individual clients.
    pub asked: ProbeResults,
    /// The fault schedule with random times and leader targets resolved. `None` if it is the same as the
    /// environment's.
    pub settled_faults: Option<Vec<ScheduledFault>>,
    /// The outcome of each step of a script when that step ended. `None` if it has acted, and is of a kind that has no other outcome.
    pub step_outcomes: Vec<Option<anachron_environment::script::StepOutcome>>,
}

/// The reason a run ended. The history is valid in every case: pending operations have an unknown outcome.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Ending {
    /// The run reached its end, including the probes of [`Environment::recovery`], or a replica panicked.
    #[default]
    TimeUp,
    /// The run reached [`Environment::step_limit`].
    StepLimit,
    /// The flag [`Control::interrupted`] was set. The stopping point is nondeterministic, so the
    /// fingerprint is meaningless.
    Interrupted,
}

/// Event and message counts for a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Statistics {
    /// Events processed, such as deliveries, timers, syncs, client wakeups, faults and boots.
    pub steps: u64,
    /// Messages sent, including duplicates and messages to and from clients.
    pub sent: u64,
    /// Messages delivered to a handler.
    pub delivered: u64,
    /// Messages dropped at random.
    pub dropped: u64,
    /// Messages lost because their link was down when they would have arrived.
    pub cut: u64,
    /// Messages lost because their receiver was down.
    pub receiver_down: u64,
    /// Messages that the network duplicated.
    pub duplicated: u64,
    /// Timers that fired.
    pub timers: u64,
    /// Syncs that completed.
    pub syncs: u64,
}

/// The state of the cluster after all faults have ended and it has had time to settle.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FinalState {
    /// Whether the replicas of each key store the same value.
    pub converged: bool,
    /// The keys and values that each node stores. They are empty for a node that is not a member of the cluster. This is
    /// `None` if node programs have not reported their values.
    pub contents: Option<Vec<Vec<(Key, Value)>>>,
    /// Whether a probe operation succeeded before its deadline.
    pub progressed: bool,
}

impl FinalState {
    /// Returns whether the replicas have converged, or `None` if their values are unknown.
    pub fn convergence(&self) -> Option<bool> {
        self.contents.is_some().then_some(self.converged)
    }
}

/// The results of the liveness probes under active faults and for individual clients.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ProbeResults {
    /// Whether the cluster made progress before healing: a probe operation, tried at every node in turn,
    /// succeeded. `None` unless faults were active at the end of the run and clients had stopped getting results.
    pub progressed_in_trouble: Option<bool>,
    /// The clients that had a successful operation during the run, but whose probe operation did not succeed
    /// after healing. Each probe uses the client's session and first tries its configured nodes.
    pub locked_out: Vec<ClientId>,
}

/// How the caller of [`simulate`] controls a run. By default, nothing interrupts the run, and a panic unwinds into the caller.
#[derive(Clone, Copy, Default)]
pub struct Control<'a> {
    /// A flag that ends the run with [`Ending::Interrupted`]. It is polled every few hundred steps.
    pub interrupted: Option<&'a AtomicBool>,
    /// What a panic in a replica does. A replica that breaks its contract counts as having panicked.
    pub on_panic: OnPanic,
    /// Receives what happens to the disks, for replicas that keep their data in files.
    pub disk_listener: Option<DiskListener<'a>>,
}

impl<'a> Control<'a> {
    /// Returns the control of a run that stops when `interrupted` is set, and that reports a panic to its observer.
    pub fn guarded(interrupted: &'a AtomicBool) -> Self {
        Self { interrupted: Some(interrupted), on_panic: OnPanic::Report, disk_listener: None }
    }
}

/// What happens when a replica panics.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum OnPanic {
    /// The panic unwinds into the caller.
    #[default]
    Propagate,
    /// The run ends with the history so far, and without a [`Run::rest`]. The observer receives the panic as a violation of
    /// [`PANIC_INVARIANT`](crate::PANIC_INVARIANT), regardless of its trace level.
    Report,
}

/// Runs the strategy `R` in `env` and reports events to `observer`.
///
/// The same environment and configuration produce the same [`Run`], regardless of the observer.
///
/// # Panics
/// Panics if the environment is invalid, for example if it refers to a node or client that does not exist, a fault ends before
/// it begins, or the run lasts longer than 292 years. With [`OnPanic::Propagate`], it also panics if a replica does.
pub fn simulate<R: Replica>(
    env: &Environment,
    config: &R::Config,
    observer: &mut dyn Observer,
    control: Control<'_>,
) -> Run {
    if let Err(error) = env.validate() {
        panic!("{error}");
    }
    let probes = env.recovery.as_ref().map(|settings| ProbePlans::new(env, settings));
    for coverage_point in R::SOMETIMES {
        observer.sometimes(coverage_point, false);
    }
    let mut replicas = TypedReplicas::<R>::new(config, env.nodes);
    if control.on_panic == OnPanic::Report {
        replicas.progress = Some(crate::progress::Progress::start(env.seed));
    }

    let gap_policy = if R::RECORDS_STAND_ALONE { GapPolicy::Skip } else { GapPolicy::Truncate };
    let never_interrupted = AtomicBool::new(false);
    let interrupted = control.interrupted.unwrap_or(&never_interrupted);
    let mut simulation = Simulation::new(env, gap_policy, probes.as_ref(), observer, interrupted);
    simulation.disk_listener = control.disk_listener;
    simulation.run(&mut replicas, control.on_panic)
}

/// The progress of a workload that runs inside the replicas.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Stage {
    /// The workload has not started.
    Starting,
    /// The workload is running.
    Running,
    /// The workload has finished, which ends the run.
    Finished,
}

/// Simulates replicas that run their own workload and take an unknown time to start it.
///
/// The times of the faults and operator actions, and the duration, are measured from the step after which `stage` first
/// returns [`Stage::Running`]. The run ends when that duration has elapsed, when `stage` returns [`Stage::Finished`], or if
/// `stage` still returns [`Stage::Starting`] after `start_limit`. The environment's clients and final probes
/// are not run.
///
/// # Panics
/// Panics if the environment is invalid or a replica panics.
pub fn simulate_in_stages<R: Replica>(
    env: &Environment,
    config: &R::Config,
    observer: &mut dyn Observer,
    interrupted: &AtomicBool,
    start_limit: VirtualDuration,
    stage: &dyn Fn() -> Stage,
) -> Run {
    if let Err(error) = env.validate() {
        panic!("{error}");
    }
    let mut replicas = TypedReplicas::<R>::new(config, env.nodes);
    Simulation::new(env, GapPolicy::Truncate, None, observer, interrupted).run_in_stages(
        &mut replicas,
        start_limit,
        stage,
    )
}

impl Statistics {
    /// Returns the number of messages that were lost, for any reason.
    pub fn lost(&self) -> u64 {
        self.dropped + self.cut + self.receiver_down
    }
}
