//! The environment of a run as plain data: links, clocks, disks, clients and faults.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! ```
//! use anachron_environment::Distribution;
//! use anachron_environment::Fault;
//! use anachron_environment::Link;
//! use anachron_environment::ScheduledFault;
//! # use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};
//! let link = Link::reliable(Distribution::Constant(VirtualDuration::millis(2)));
//! let pause = ScheduledFault {
//!     at: VirtualTime(10_000_000),
//!     until: Some(VirtualTime(30_000_000)),
//!     fault: Fault::Pause { node: NodeId(0) },
//!     label: "n1 pauses".into(),
//! };
//! ```
//!
//! The `scenario` crate parses files into these types, and `sim` runs them.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | The table of all types of fault, with their properties | `table.rs` |
//! | Drawing schedules of random faults | `plan/` |
//! | Settings that select the simulator's behaviour | `settings.rs` |

mod client;
mod cluster;
mod distribution;
mod duties;
mod fault;
mod fault_kind;
mod fields;
mod healing;
mod label;
mod plan;
mod sampling;
mod schedule;
pub mod script;
mod separation;
mod settings;
mod table;
mod targets;
mod validate;
mod version_rules;

use anachron_vocabulary::{Key, NodeId, Operation, OperatorCommand, VirtualDuration, VirtualTime};
pub use client::{
    AfterTimeout, ClientPlan, Generated, NodeChoice, OperationKind, Rate, Retry, ScriptedOperation,
    UNIQUE_VALUES_PER_CLIENT, Values, Workload, zipf_weights,
};
pub use cluster::{ClockSettings, DiskSettings, Link, LinkOverride};
pub use distribution::Distribution;
pub use duties::Duties;
pub use fault::{Fault, FaultDetails, Magnitude, TimeMut};
use fault_kind::FaultFamily;
pub use fault_kind::FaultKind;
pub use fields::{Field, Fields};
pub use plan::{
    FaultPlan, Interval, MAX_FAULTS, RandomEntry, RandomSchedule, RecurringFault, Scope, Shortfall, Topology,
};
pub use schedule::{ScheduledFault, UnsyncedTail};
pub use settings::{AmbushLimits, ENGINE, LATEST_ENGINE, SimulationSettings, TIMEOUTS_PER_UPDATE, WarmUp};
pub use table::{Assumption, DiskAccess, FAULTS, FaultEffect, FaultType, TargetType, Tolerated};
pub use version_rules::{CausalContext, DeliveryOrder, Precision, Repair, Supersession, VersionRules};

/// The environment of one run. Running the same strategy in the same environment, including its seed, always
/// produces the same events.
#[derive(Clone, PartialEq, Debug)]
pub struct Environment {
    /// The seed of all random streams.
    pub seed: u64,
    /// The number of nodes.
    pub nodes: u16,
    /// The links between nodes.
    pub network: Link,
    /// The links between clients and nodes. Like connections, they never duplicate messages.
    pub client_network: Link,
    /// Overrides for individual directed links.
    pub link_overrides: Vec<LinkOverride>,
    /// The clock settings, indexed by node. A node without an entry has a perfect clock.
    pub clocks: Vec<ClockSettings>,
    /// The disk settings, indexed by node. A node without an entry has a disk with no latency.
    pub disks: Vec<DiskSettings>,
    /// The clients.
    pub clients: Vec<ClientPlan>,
    /// The names of the keys, indexed by [`Key`].
    pub keys: Vec<String>,
    /// The fault schedule.
    pub faults: Vec<ScheduledFault>,
    /// The scheduled operator commands.
    pub operator: Vec<OperatorAction>,
    /// The time after which clients stop. Operations that are still pending have an unknown outcome.
    pub duration: VirtualDuration,
    /// The maximum number of steps, which bounds runs that never become quiescent.
    pub step_limit: u64,
    /// The convergence and liveness checks to run at the end, if any. A history alone cannot show these
    /// properties.
    pub recovery: Option<FinalProbes>,
    /// The optional behaviour of the simulator and its clients.
    pub settings: SimulationSettings,
}

/// A scheduled operator command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperatorAction {
    /// The time at which the command is sent.
    pub at: VirtualTime,
    /// The node that receives it.
    pub node: NodeId,
    /// The command.
    pub command: OperatorCommand,
}

/// Settings for the convergence and liveness checks at the end of a run.
///
/// All faults end, crashed nodes restart, and the cluster is given time to settle. The replicas must then
/// agree, and a probe operation must complete.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FinalProbes {
    /// The time that the cluster is given to settle.
    pub settle: VirtualDuration,
    /// The operation that must complete. It is not part of the history.
    pub probe: (Key, Operation),
    /// The probe's time limit, including retries at every node.
    pub within: VirtualDuration,
}
