//! Derives candidates from where and when a run's operations were served.
//!
//! Removing an operation reroutes its client's later ones, and lets others get a lock sooner, which usually changes the cause of a
//! violation. These candidates keep the remaining operations in place.

use std::sync::atomic::AtomicBool;

use anachron_history::{History, Record};
use anachron_scenario::{NodeChoice, Scenario};
use anachron_sim::Workload;
use anachron_sorted::SortedMap;
use anachron_trace::{Event, Observer, TraceLevel};
use anachron_vocabulary::{NodeId, OperationId, Outcome, VirtualDuration, VirtualTime};

use super::edit;
use crate::Experiment;
use crate::assess::Finding;

/// The number of a counterexample's operations, besides the last, from which one or two are kept.
const RECENT_OPERATIONS: usize = 5;

/// Records the node to which each operation was last sent.
struct Targets(SortedMap<OperationId, NodeId>);

impl Observer for Targets {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Invariants
    }

    fn observe(&mut self, _: Event) {}

    fn ask(&mut self, _: VirtualTime, operation: OperationId, node: NodeId) {
        self.0.insert(operation, node);
    }
}

/// Returns candidates for a run of `experiment` that `scripted` repeats, from the smallest to the whole run with fixed routes.
pub(super) fn candidates(scripted: &Scenario, experiment: &Experiment, finding: &Finding) -> Vec<Scenario> {
    let mut targets = Targets(SortedMap::new());
    let environment = experiment.environment(scripted.variants[0].seed);
    let history = experiment.strategy.simulate(&environment, &mut targets, &AtomicBool::new(false)).history;
    let mut routed = scripted.clone();
    let mut prompt = scripted.clone();
    let mut shown = Vec::new();
    for (client, (plan, prompt_plan)) in routed.clients.iter_mut().zip(&mut prompt.clients).enumerate() {
        let (Workload::Script(routed), Workload::Script(prompt)) =
            (&mut plan.workload, &mut prompt_plan.workload)
        else {
            continue;
        };
        let records = history.iter().filter(|(_, record)| history.client_name(record.client) == plan.name);
        for (index, (id, record)) in records.take(routed.len()).enumerate() {
            let target = targets.0.get(&id).copied();
            if matches!(plan.choice, NodeChoice::RoundRobin(_)) || environment.settings.standard_clients {
                routed[index].node = target;
            }
            if finding.operations.contains(&(record.client.index(), index)) {
                prompt[index].node = target;
                prompt[index].at = latest_call(&history, record);
                shown.push((prompt[index].at, (client, index)));
            }
        }
    }
    anachron_sorted::by_key(&mut shown, |&(at, _)| at);
    let recent: Vec<_> = shown.iter().rev().take(1 + RECENT_OPERATIONS).map(|&(_, place)| place).collect();
    let pairs = (1..recent.len()).map(|other| vec![0, other]);
    let triples = (2..recent.len()).flat_map(|far| (1..far).map(move |near| vec![0, near, far]));
    // Given more time, a lock that is never released expires, which is another cause.
    let end = finding.at + VirtualDuration::millis(10);
    let mut candidates = Vec::new();
    for kept in pairs.chain(triples) {
        let keep = |client, index| kept.iter().any(|&rank| recent[rank] == (client, index));
        for subset in [&prompt, &routed].into_iter().filter_map(|whole| edit::with_operations(whole, &keep)) {
            candidates.push(edit::trim_end(&subset, end).unwrap_or(subset));
        }
    }
    candidates.push(routed);
    candidates
}

/// Returns when an operation would have been called to succeed at the same time without waiting.
fn latest_call(history: &History, record: &Record) -> VirtualTime {
    let latency = |record: &Record| match record.outcome {
        Outcome::Ok(_) => Some(record.end?.0 - record.call.0),
        _ => None,
    };
    let alike = history.records.iter().filter(|other| other.operation.name() == record.operation.name());
    let wait = latency(record).zip(alike.filter_map(latency).min()).map_or(0, |(own, least)| own - least);
    VirtualTime((record.call.0 + wait).unsigned_abs())
}
