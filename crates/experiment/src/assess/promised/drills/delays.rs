//! Checks that an operation without faults keeps to the number of message delays that its mode declares.
//!
//! No other check notices a broken main path if a timer resends what is missing.
//!
//! ```text
//! without faults, the operation `write` takes 4 message delays on 5 nodes, but the mode viewstamped declares 2
//! ```

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use anachron_strategies::{Mode, StrategyEntry};
use anachron_vocabulary::VirtualTime;

use super::{DRILL, finding};
use crate::assess::Finding;
use crate::{Experiment, cost};

/// The result for each mode that has been measured. It depends on no seed, so every seed can afford the check.
static RESULTS: Mutex<BTreeMap<ModeKey, Option<String>>> = Mutex::new(BTreeMap::new());

/// The address of a strategy's entry, and the name, options and declared delays of a mode. A user's copy of either may
/// keep the name.
type ModeKey = (usize, [&'static str; 4]);

/// The size of the measured cluster. With three nodes, a majority is the same as any one other node.
const MEASURED_NODES: u16 = 5;

/// Checks that an operation without faults keeps to the number of delays that the experiment's mode declares.
pub(super) fn check_delays(experiment: &Experiment) -> Option<Finding> {
    let entry = &experiment.strategy.declared().protocol?.entry;
    let mode = &experiment.requirements?.mode;
    let mut results = RESULTS.lock().unwrap_or_else(PoisonError::into_inner);
    let declaration = [mode.name, mode.options, mode.write.delays.text, mode.read.delays.text];
    let result = results.entry((std::ptr::from_ref(entry).addr(), declaration));
    let text = result.or_insert_with(|| excess_delays(entry, mode)).clone()?;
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
        let text = crate::campaign::builtin_scenario_text("chaos3-abd-0").unwrap();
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
