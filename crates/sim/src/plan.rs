//! Fault plans, which generate a random fault schedule from the seed, and the properties of faults. See [`FaultPlan`] and
//! [`FaultType`].

pub use anachron_environment::{
    Assumption, FAULTS, FaultEffect, FaultKind, FaultPlan, FaultType, Interval, MAX_FAULTS, Magnitude,
    RandomEntry, RandomSchedule, RecurringFault, Scope, Shortfall, TimeMut, Tolerated, Topology,
};
