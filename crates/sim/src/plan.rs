//! Fault plans, which generate a random fault schedule from the seed. See [`FaultPlan`].

#[doc(hidden)]
pub use anachron_world::{
    FAULTS, FaultType, Interval, MAX_FAULTS, PlanSupplement, RandomEntry, RandomFaults, RandomKind,
    RandomSchedule, RecurringFault, Scope, Shortfall, Topology,
};
pub use anachron_world::{FaultKind, FaultPlan, PlannedFault};
