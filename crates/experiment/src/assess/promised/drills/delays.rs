//! Checks that an operation without faults keeps to the number of message delays that its mode declares.
//!
//! No other check notices a broken main path if a timer resends what is missing.
//!
//! ```text
//! without faults, the operation `write` takes 4 message delays on 5 nodes, but the mode viewstamped declares 2
//! ```

use anachron_vocabulary::VirtualTime;

use super::{DRILL, finding};
use crate::assess::Finding;
use crate::strategy::{Mode, StrategyEntry};
use crate::{Experiment, cost};

/// One in this many seeds measures the delays, starting with seed 0. The result is the same for each.
const SEEDS_PER_MEASUREMENT: u64 = 128;

/// The size of the measured cluster. With three nodes, a majority is the same as any one other node.
const MEASURED_NODES: u16 = 5;

/// Checks, in some seeds, that an operation without faults keeps to the number of delays that the experiment's mode declares.
pub(super) fn check_delays(experiment: &Experiment, seed: u64) -> Option<Finding> {
    if !seed.is_multiple_of(SEEDS_PER_MEASUREMENT) {
        return None;
    }
    let entry = &experiment.strategy.declared().protocol?.entry;
    let text = excess_delays(entry, &experiment.requirements?.mode)?;
    Some(finding(DRILL, VirtualTime::ZERO, text))
}

/// Describes an operation that takes too many delays. The options are the mode's own, because it declares nothing about others.
fn excess_delays(entry: &StrategyEntry, mode: &Mode) -> Option<String> {
    let costs = match cost::measure(entry, mode, MEASURED_NODES) {
        Ok(costs) => costs,
        Err(error) => return Some(error.message()),
    };
    let [write, read] = mode.object.operations();
    let mut operations = vec![(write, costs.write, mode.write)];
    // A mode that departs from its paper may confirm its reads, as chain replication does.
    if mode.difference.is_none() {
        operations.push((read, costs.read, mode.read));
    }

    operations.into_iter().find_map(|(operation, measured, declared)| {
        let declared = (declared.delays.of)(MEASURED_NODES.into());
        (measured.most.delays > declared).then(|| {
            format!(
                "without faults, the operation `{operation}` takes {} message delays on {MEASURED_NODES} nodes, but the mode {} \
                 declares {declared}",
                measured.most.delays, mode.name
            )
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::strategy::built_in_strategies;
    use crate::strategy::mode::PaperCost;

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
