//! Entry points of the simulator, and the result of a run.

use std::sync::atomic::AtomicBool;

use anachron_history::History;
use anachron_node::Replica;
use anachron_trace::{Fingerprint, Observer};
use anachron_vocabulary::{ClientId, Key, Value, VirtualDuration};

use crate::journal::{DiskListener, GapPolicy};
use crate::probe_plans::ProbePlans;
use crate::replicas::TypedReplicas;
use crate::simulation::{OnPanic, Simulation};
use crate::{Environment, ScheduledFault, SimulationSettings};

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
}

/// The reason a run ended. The history is valid in every case: pending operations have an unknown outcome.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Ending {
    /// The run reached its end, including the probes of [`Environment::afterwards`], or [`simulate_catching`] caught a panic.
    #[default]
    TimeUp,
    /// The run reached [`Environment::step_limit`].
    StepLimit,
    /// The flag passed to [`simulate_until`] was set. The stopping point is nondeterministic, so the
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

/// Runs the strategy `R` in `env` and reports events to `observer`.
///
/// The same environment, configuration and engine version produce the same [`Run`], regardless of the
/// observer.
///
/// # Panics
/// Panics if a replica breaks its contract or the environment is invalid, for example if it refers to a node
/// or client that does not exist, a fault ends before it begins, or the run lasts longer than 292 years.
pub fn simulate<R: Replica>(env: &Environment, config: &R::Config, observer: &mut dyn Observer) -> Run {
    simulate_until::<R>(env, config, observer, &AtomicBool::new(false))
}

/// Like [`simulate`], but stops soon after `interrupted` is set and records this in [`Run::ending`]. The flag
/// is polled every few hundred steps.
///
/// # Panics
/// Panics in the same cases as [`simulate`].
pub fn simulate_until<R: Replica>(
    env: &Environment,
    config: &R::Config,
    observer: &mut dyn Observer,
    interrupted: &AtomicBool,
) -> Run {
    run::<R>(env, &SimulationSettings::default(), config, observer, interrupted, OnPanic::Propagate, None)
}

/// Like [`simulate_until`], but a panic in a replica ends the run instead of unwinding into the caller.
///
/// The observer receives the panic as a violation of [`PANIC_INVARIANT`](crate::PANIC_INVARIANT), regardless
/// of its trace level. The run has the history up to the panic and no [`Run::rest`]. A replica that breaks
/// its contract counts as having panicked.
///
/// # Panics
/// Panics if the environment is invalid.
pub fn simulate_catching<R: Replica>(
    env: &Environment,
    config: &R::Config,
    observer: &mut dyn Observer,
    interrupted: &AtomicBool,
) -> Run {
    simulate_with_settings::<R>(env, &SimulationSettings::default(), config, observer, interrupted)
}

/// Like [`simulate_catching`], with other settings than those of engine 3.
///
/// # Panics
/// Panics if the environment is invalid.
pub fn simulate_with_settings<R: Replica>(
    env: &Environment,
    settings: &SimulationSettings,
    config: &R::Config,
    observer: &mut dyn Observer,
    interrupted: &AtomicBool,
) -> Run {
    run::<R>(env, settings, config, observer, interrupted, OnPanic::Report, None)
}

/// Like [`simulate_with_settings`], for replicas that keep their data in files. Such a replica only drives a process, so its
/// panic is not a result of the run.
#[doc(hidden)]
pub fn simulate_with_files<R: Replica>(
    env: &Environment,
    settings: &SimulationSettings,
    config: &R::Config,
    observer: &mut dyn Observer,
    interrupted: &AtomicBool,
    listener: DiskListener<'_>,
) -> Run {
    run::<R>(env, settings, config, observer, interrupted, OnPanic::Propagate, Some(listener))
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

/// Like [`simulate_until`], for replicas that run their own workload and take an unknown time to start it.
///
/// The times of the faults and operator actions, and the duration, are measured from the step after which `stage` first
/// returns [`Stage::Running`]. The run ends when that duration has elapsed, when `stage` returns [`Stage::Finished`], or if
/// `stage` still returns [`Stage::Starting`] after `start_limit`. The environment's clients and final probes
/// are not run.
///
/// # Panics
/// Panics in the same cases as [`simulate`].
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
    Simulation::new(env, &SimulationSettings::default(), GapPolicy::Truncate, None, observer, interrupted)
        .run_in_stages(&mut replicas, start_limit, stage)
}

fn run<R: Replica>(
    env: &Environment,
    settings: &SimulationSettings,
    config: &R::Config,
    observer: &mut dyn Observer,
    interrupted: &AtomicBool,
    on_panic: OnPanic,
    disk_listener: Option<DiskListener<'_>>,
) -> Run {
    if let Err(error) = env.validate() {
        panic!("{error}");
    }
    let probes = env.recovery.as_ref().map(|settings| ProbePlans::new(env, settings));
    for coverage_point in R::SOMETIMES {
        observer.sometimes(coverage_point, false);
    }
    let mut replicas = TypedReplicas::<R>::new(config, env.nodes);
    if matches!(on_panic, OnPanic::Report) {
        replicas.progress = Some(crate::progress::Progress::start(env.seed));
    }
    let gap_policy = if R::RECORDS_STAND_ALONE { GapPolicy::Skip } else { GapPolicy::Truncate };
    let mut simulation = Simulation::new(env, settings, gap_policy, probes.as_ref(), observer, interrupted);
    simulation.disk_listener = disk_listener;
    simulation.run(&mut replicas, on_panic)
}

impl Statistics {
    /// Returns the number of messages that were lost, for any reason.
    pub fn lost(&self) -> u64 {
        self.dropped + self.cut + self.receiver_down
    }
}
