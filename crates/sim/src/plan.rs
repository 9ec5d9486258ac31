//! Fault plans, which generate a random fault schedule from the seed. See [`FaultPlan`].

pub use anachron_world::{
    FAULTS, FaultKind, FaultPlan, FaultType, Interval, MAX_FAULTS, RandomEntry, RandomSchedule,
    RecurringFault, Scope, Shortfall, Topology,
};
