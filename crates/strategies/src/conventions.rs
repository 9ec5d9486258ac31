//! What a strategy without a [`Description`](super::Description) implies by the names of its options and its family.
//!
//! The generated runs of such strategies depend on these names. No other general code knows them.

use anachron_scenario::Strategy;

use super::StrategyEntry;
use super::description::{Purpose, Routing};

/// Returns the name of the option that has a purpose.
pub(super) fn option_for(purpose: Purpose) -> Option<&'static str> {
    Some(match purpose {
        Purpose::InitialLeader => "initial_leader",
        Purpose::Voters => "voters",
        Purpose::Learners => "learners",
        Purpose::Replicas => "n",
        Purpose::BatchSize => "entries_per_message",
        Purpose::ClockDriftBound => "clock_drift_bound_ppm",
        Purpose::Heartbeat => "heartbeat_interval",
        Purpose::ElectionTimeout => "election_timeout",
        Purpose::ViewChangeTimeout => "view_change_timeout",
        Purpose::GossipInterval => "gossip_interval",
        Purpose::WorkTime => "work_time",
        Purpose::LockServers => "lock_nodes",
        Purpose::Failover => "failover",
        Purpose::ReplicationDelay => "replication_delay",
        Purpose::Siblings => "siblings",
        Purpose::ReadRepair => "read_repair",
        Purpose::QuorumCheck => "check_quorum",
        Purpose::SuspicionTimeout | Purpose::Pipelining => return None,
    })
}

/// Returns whether the strategy's options leave failover to the operator.
pub fn has_manual_failover(entry: &StrategyEntry, strategy: &Strategy) -> bool {
    entry.value(strategy, "failover").is_some_and(|failover| failover == "manual")
}

pub(super) fn routing(entry: &StrategyEntry) -> Routing {
    match entry.family {
        "leaderless" => Routing::Coordinator,
        "multi-leader" => Routing::Local,
        _ => Routing::Leader,
    }
}
