//! Counts what one run has exercised, which is what gives a pass its meaning.
//!
//! A fault on several hosts or links may count once for each.

use std::collections::BTreeMap;

use anachron_cluster_output::Coverage;
use anachron_cluster_output::counts::{
    ASSERTION, CORRUPTIONS, DAMAGES, FAULT, KNOWN, KNOWN_RUNS, LEADERLESS, MALFORMED, MISSED, OPERATION,
    POWER_LOSS, REACHED, UNSYNCED,
};
use anachron_environment::Fault;
use anachron_trace::EventKind;
use anachron_vocabulary::Outcome;

use super::{ClusterRun, history};
use crate::hosts::Effect;
use crate::hosts::description::damage_name;

/// Returns the name by which a cluster file asks for a fault.
fn fault_name<'a>(fault: &Fault, effect: Option<&'a Effect>) -> Option<&'a str> {
    match (fault, effect) {
        (_, Some(Effect::Stall(_))) => Some("stall"),
        (_, Some(Effect::ShortSends)) => Some("short-sends"),
        (_, Some(Effect::Corrupt { damage, .. })) => Some(damage_name(*damage)),
        (_, Some(Effect::Stop)) => Some("stop"),
        (_, Some(Effect::Action { name, .. })) => Some(name),
        (Fault::Crash { .. }, _) => Some(POWER_LOSS),
        _ => fault.name(),
    }
}

impl ClusterRun {
    /// Returns what the run has exercised.
    pub fn coverage(&self) -> Coverage {
        let mut counts = BTreeMap::new();
        let mut add = |prefix: &str, name: &str, number: u64| {
            if number > 0 {
                *counts.entry(format!("{prefix}{name}")).or_default() += number;
            }
        };
        let effects = self.plan.effects();
        add(FAULT, "split-sends", (self.outcome.split_sends > 0).into());
        for event in self.outcome.events.iter().filter(|event| self.is_during_test(event.time)) {
            match event.what {
                EventKind::FaultBegins { fault, .. } => {
                    let effect = effects[fault].as_ref();
                    let parts = self.scenario.faults[fault].fault.parts().iter();
                    parts.filter_map(|part| fault_name(part, effect)).for_each(|name| add(FAULT, name, 1));
                }
                EventKind::Crashed { lost_records: 1.., .. } => add(UNSYNCED, "", 1),
                _ => {}
            }
        }
        for (.., description) in &self.outcome.damages {
            add(CORRUPTIONS, "", 1);
            add(DAMAGES, "", description.is_some().into());
        }
        let records = self.report.history().records.iter();
        for record in records.filter(|record| matches!(record.outcome, Outcome::Ok(_))) {
            add(OPERATION, record.operation.as_raw().map_or(record.operation.name(), |raw| &*raw.f), 1);
        }
        add(OPERATION, "transfer", history::count_transfers(&self.outcome.history).1);
        for (name, &is_reached) in &self.assertions.reached {
            add(ASSERTION, name, 1);
            add(REACHED, name, is_reached.into());
        }
        self.known.found.iter().for_each(|(name, _)| add(KNOWN, name, 1));
        add(KNOWN_RUNS, "", (!self.known.found.is_empty()).into());
        add(MISSED, "", self.missed_faults());
        add(LEADERLESS, "", self.has_missed_leader().into());
        add(MALFORMED, "", self.assertions.malformed_count());
        Coverage::of_run(counts)
    }
}
