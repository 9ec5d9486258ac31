//! Old names.

/// What a scenario says itself.
pub mod lower {
    use anachron_scenario::{Scenario, Variant};
    use anachron_sim::World;
    use anachron_sim::plan::FaultPlan;

    /// The world of a scenario's variant.
    #[deprecated(since = "0.1.0", note = "use `Scenario::world` instead")]
    pub fn world(scenario: &Scenario, variant: &Variant) -> World {
        scenario.world(variant)
    }

    /// What may go wrong by chance.
    #[deprecated(
        since = "0.1.0",
        note = "no conversion is needed: scenarios and the simulator share one fault plan type"
    )]
    pub fn fault_plan(written: &FaultPlan) -> FaultPlan {
        written.clone()
    }
}
