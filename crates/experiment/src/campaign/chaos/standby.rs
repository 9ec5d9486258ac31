//! The operator of a strategy in which a promotion takes effect without an election.
//!
//! A promoted node takes the epoch after the last one that it knows. A schedule cannot tell what a node will know, so promoting two
//! nodes could give one epoch two leaders, through no fault of the strategy. This operator therefore promotes only one standby.

use anachron_scenario::Scenario;
use anachron_strategies::{Declared, ManualFailover};
use anachron_vocabulary::OperatorCommand;

/// Aims all promotions at the first promoted node that is not the initial leader, if failover is manual.
pub(in crate::campaign) fn promote_one_standby(declared: Declared, scenario: &mut Scenario) {
    let Some(ManualFailover { leader, successor }) =
        declared.manual_failover(scenario, &scenario.variants[0])
    else {
        return;
    };

    let mut promotions: Vec<_> =
        scenario.operator.iter_mut().filter(|action| action.command == OperatorCommand::Promote).collect();
    let standby = promotions.iter().map(|action| action.node).find(|node| *node != leader);
    for action in &mut promotions {
        action.node = standby.unwrap_or(successor);
    }
}
