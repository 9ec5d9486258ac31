//! Checks that an operation without faults keeps to the number of message delays that its mode declares, and is served
//! by the node that the mode names.
//!
//! No other check notices a broken main path if a timer resends what is missing, or if a slower path takes over.
//!
//! ```text
//! without faults, the operation `write` takes 4 message delays on 5 nodes, but the mode viewstamped declares 2
//! ```

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use anachron_strategies::mode::NodePosition;
use anachron_strategies::{Mode, StrategyEntry};
use anachron_vocabulary::VirtualTime;

use super::{DRILL, finding};
use crate::assess::Finding;
use crate::{Experiment, cost};

/// The result for each mode that has been measured. It depends on no seed, so every seed can afford the check.
static RESULTS: Mutex<BTreeMap<ModeKey, Option<String>>> = Mutex::new(BTreeMap::new());

/// The address of a strategy's modes, and the name, options and declared delays of a mode. A user's copy of either may
/// keep the name.
type ModeKey = (usize, [&'static str; 4]);

/// The delays of the round trip in which a mode that departs from its paper may confirm a read, as chain replication does.
const CONFIRMATION: u64 = 2;

/// Checks that an operation without faults keeps to the number of delays that the experiment's mode declares.
pub(super) fn check_delays(experiment: &Experiment) -> Option<Finding> {
    let described = experiment.strategy.declared().protocol.map(|description| &description.entry);
    let entry = described.or(experiment.entry.as_ref())?;
    let mode = &experiment.requirements?.mode;
    let mut results = RESULTS.lock().unwrap_or_else(PoisonError::into_inner);
    let declaration = [mode.name, mode.options, mode.write.delays.text, mode.read.delays.text];
    let result = results.entry((entry.modes.as_ptr().addr(), declaration));
    let text = result.or_insert_with(|| excess_delays(entry, mode)).clone()?;
    Some(finding(DRILL, VirtualTime::ZERO, text))
}

/// Describes an operation that takes too many delays. The options are the mode's own, because it declares nothing about others.
fn excess_delays(entry: &StrategyEntry, mode: &Mode) -> Option<String> {
    let limits = |nodes: u16| [mode.write, mode.read].map(|cost| (cost.delays.of)(nodes.into()));
    // Finding the cluster's size starts nodes, which a mode without declared costs should not pay for.
    if limits(cost::LARGEST_CLUSTER) == [u64::MAX; 2] {
        return None;
    }
    let nodes = cost::cluster_size(entry, mode);
    let [write_limit, read_limit] = limits(nodes);
    let costs = match cost::measure(entry, mode, nodes) {
        Ok(costs) => costs,
        Err(error) => return Some(error.message()),
    };

    let [write, read] = mode.object.operations();
    // A leader may be any node, but the other positions are fixed.
    if costs.moves_reads && mode.asks.read != NodePosition::First {
        let node = &mode.cluster.entry_nodes(nodes)[usize::from(mode.asks.read.index(nodes))];
        return Some(format!(
            "without faults, {node} does not serve the operation `{read}`, but the mode {} declares that it does",
            mode.name
        ));
    }

    let margin = if mode.difference.is_some() { CONFIRMATION } else { 0 };
    let measurements = [
        ("without faults", write, Some(costs.write.most.delays), write_limit, 0),
        ("without faults", read, Some(costs.read.most.delays), read_limit, margin),
        ("at a new leader", read, cost::read_delays_after_failover(entry, mode, nodes), read_limit, margin),
    ];
    measurements.into_iter().find_map(|(when, operation, delays, declared, margin)| {
        let delays = delays.filter(|&delays| delays > declared.saturating_add(margin))?;
        Some(format!(
            "{when}, the operation `{operation}` takes {delays} message delays on {nodes} nodes, but the mode {} declares {declared}",
            mode.name
        ))
    })
}

#[cfg(test)]
mod tests {
    use anachron_strategies::built_in_strategies;
    use anachron_strategies::mode::PaperCost;

    use super::*;

    #[test]
    fn every_mode_keeps_to_its_delays() {
        let mut checked = 0;
        for entry in built_in_strategies() {
            for mode in entry.modes {
                assert_eq!(excess_delays(entry, mode), None);
                checked += 1;
            }
        }
        assert!(checked >= 40, "only {checked} modes were checked");
    }

    #[test]
    fn every_seed_checks_the_delays() {
        let text = crate::campaign::builtin_scenario_text("chaos-abd-0").unwrap();
        let scenario = anachron_scenario::Scenario::parse(&text).unwrap();
        let mut experiment = Experiment::new(&scenario, &scenario.variants[0]).unwrap();
        let mode = &mut experiment.requirements.as_mut().unwrap().mode;
        *mode = Mode { name: "abd-in-one-round", write: PaperCost::ROUND, ..*mode };

        for seed in 1..4 {
            let run = experiment.run_unobserved(seed, &false.into());
            let finding = super::super::check(&experiment, seed, &run).unwrap();
            assert!(finding.text.ends_with("abd-in-one-round declares 2"), "{}", finding.text);
        }
    }

    #[test]
    fn a_read_must_be_served_where_the_mode_says() {
        let (entry, at_leader) = crate::campaign::find("raft-read-index").unwrap();
        let (_, at_follower) = crate::campaign::find("raft-follower-read-index").unwrap();
        let text = excess_delays(entry, &Mode { asks: at_follower.asks, ..*at_leader }).unwrap();
        assert!(text.contains("n2 does not serve the operation `read`"), "{text}");
    }

    #[test]
    fn a_new_leader_reads_as_fast_as_the_first() {
        for (name, delays) in [("raft-lease", 0), ("raft-read-index", 2), ("viewstamped", 2)] {
            let (entry, mode) = crate::campaign::find(name).unwrap();
            assert_eq!(cost::read_delays_after_failover(entry, mode, 5), Some(delays), "{name}");
        }
    }

    #[test]
    fn two_round_trips_exceed_one() {
        // Each operation of ABD has two phases (Attiya, Bar-Noy and Dolev 1995, with several writers).
        let entry = built_in_strategies().iter().find(|entry| entry.name == "abd").unwrap();
        let abd = entry.modes[0];
        for (operation, mode) in [
            ("write", Mode { write: PaperCost::ROUND, ..abd }),
            ("read", Mode { read: PaperCost::ROUND, ..abd }),
        ] {
            let text = excess_delays(entry, &mode).unwrap();
            assert!(text.contains(&format!("`{operation}` takes 4 message delays")), "{text}");
        }
    }
}
