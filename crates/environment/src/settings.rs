//! The optional behaviour of the simulator and its clients, and each engine's defaults.
//!
//! ```
//! use anachron_environment::SimulationSettings;
//!
//! assert!(SimulationSettings::of_engine(4).final_reads);
//! assert_eq!(SimulationSettings::of_engine(3), SimulationSettings::default());
//! ```
//!
//! # Add a setting
//!
//! | File | Change |
//! |-|-|
//! | `crates/environment/src/settings.rs` | A field of `SimulationSettings` whose default changes no run, and its value in `of_engine` |
//! | `crates/scenario/src/simulation.rs` | A field of `SimulationOverrides`, and a line in `simulation_settings` |
//! | `scenarios/schema.json` | Its schema, under `simulation` |
//! | `crates/sim/src/`, which reads `Environment::settings`, or a strategy's `configure` | Its effect |
//! | `crates/experiment/src/explore/scope.rs` | Its name, only if `explore` ignores it |
//! | `crates/strategies/src/built_in/` | A condition, only if it lets an option act |
//! | `crates/strategies/src/benchmark.rs` | Its value, only if the standard clients need it |
//!
//! Shrinking, saved files, custom strategies and the browser then have it too. Add it to
//! `crates/scenario/tests/data/everything.json`, and describe it in `docs/scenarios.md`.

use std::ops::Range;

use anachron_vocabulary::{Initial, NodeId, VirtualDuration, VirtualTime};

/// The engine version, which covers the simulator, the strategies and the translation of a scenario into an
/// environment. The same engine version, scenario, variant and seed always produce the same run.
///
/// This is the version of a scenario that names none. Later versions, up to [`LATEST_ENGINE`], change only the defaults of
/// [`SimulationSettings`]. `crates/experiment/tests/engines/` holds the fingerprints.
pub const ENGINE: u32 = 3;

/// The newest engine version. Like a Rust edition, it selects only the defaults of [`SimulationSettings`].
pub const LATEST_ENGINE: u32 = 4;

/// The number of timeouts for which a client waits under [`standard_clients`](SimulationSettings::standard_clients). That outlasts
/// the resends between nodes even under heavy loss, so the slowest updates are still measured.
pub const TIMEOUTS_PER_UPDATE: u32 = 10;

/// The [`settings`](crate::Environment::settings) of an environment. The default is the behaviour of engine 3.
#[derive(Clone, PartialEq, Debug, Default)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools)] // the settings are independent
pub struct SimulationSettings {
    /// Whether an additional client reads every key after recovery. Its reads are part of the history.
    pub final_reads: bool,
    /// Whether a fault that targets the leader waits until there is one, instead of having no effect.
    pub wait_for_leader: bool,
    /// The index of the first fault that a fault plan has generated. From there on, a fault that waits for a leader keeps its end
    /// instead of its duration, so that the plan's limits hold.
    pub first_planned_fault: Option<usize>,
    /// Whether a read that times out is retried at another node, even if its client gives up on updates.
    pub retry_reads: bool,
    /// Whether clients release a lock, at the worker that received the acquire, until they know that they do not hold it.
    pub release_locks: bool,
    /// Whether a lease is renewed only while its holder is responsive, and the history records when a lock may have expired.
    pub expire_leases: bool,
    /// Whether clients with the default routing start at different workers of a lock strategy.
    pub spread_clients: bool,
    /// Whether a busy node handles each message after its processing time instead of before, and timers and syncs at no cost.
    pub service_time: bool,
    /// Whether supervised node programs have a simulated disk instead of an ordinary directory.
    pub program_disk: bool,
    /// Whether the cluster starts with a leader, and clients with the default routing and retries adapt to the strategy.
    pub benchmark: bool,
    /// Whether those clients also spread their reads if any replica serves them, and give up on an update that they must not repeat
    /// after [`TIMEOUTS_PER_UPDATE`] timeouts. Otherwise they read at one node, and wait for such an update until their deadline.
    pub standard_clients: bool,
    /// Whether links stop losing messages at random when the workload ends.
    pub end_loss: bool,
    /// For each client, the node at which it starts its reads if it follows redirects. It then routes reads and updates separately.
    pub first_read_nodes: Vec<NodeId>,
    /// The initial values of registers whose replicas start from null. Each is exchanged with null in requests and responses.
    pub initial_as_null: Option<Initial>,
    /// The period before time zero, for a strategy that cannot be configured with an initial leader.
    pub warm_up: Option<WarmUp>,
    /// Whether the obligations that replicas declare are checked. This does not change the run.
    pub check_obligations: bool,
    /// What the strategy's options add to those obligations.
    pub duties: crate::Duties,
    /// The steps that decide which messages arrive and which timers fire.
    pub script: Option<crate::script::Script>,
    /// The limits within which the simulator adds faults of its own, which it aims at what the nodes do.
    pub ambush: Option<AmbushLimits>,
}

/// What an ambush may do in a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AmbushLimits {
    /// The interval in which its faults start and end.
    pub window: Range<VirtualTime>,
    /// The time after which the next cue is the last.
    pub last_cue_after: VirtualTime,
    /// The factor by which its durations are longer than usual.
    pub time_scale: u64,
    /// The time within which most messages between nodes arrive.
    pub flight_time: VirtualDuration,
    /// The nodes that may lose power. No other fault may crash them during the window.
    pub crashable: Vec<NodeId>,
    /// The names of the nodes, for the labels of faults.
    pub names: Vec<String>,
}

/// A period without clients and faults in which the nodes elect a leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WarmUp {
    /// The time that the election may take.
    pub limit: VirtualDuration,
    /// The node that should win it.
    pub leader: Option<NodeId>,
}

impl SimulationSettings {
    /// Returns the defaults of an engine version.
    pub fn of_engine(engine: u32) -> Self {
        match engine {
            ..=3 => Self::default(),
            4.. => Self {
                final_reads: true,
                wait_for_leader: true,
                retry_reads: true,
                release_locks: true,
                expire_leases: true,
                spread_clients: true,
                service_time: true,
                ..Self::default()
            },
        }
    }
}
