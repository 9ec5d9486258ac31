//! Tests that explanations blame the earliest impossible result.
//!
//! A naive algorithm finds that result. It processes calls and returns in time order and keeps every
//! linearization that is still possible. The first return that leaves none is the earliest impossible result.
//!
//! Transactional scenarios are skipped, because they are explained by the weakest level that they violate
//! rather than by time.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use anachron_checker::{CheckOptions, Model, Object, ObjectState, Specification};
use anachron_experiment::Experiment;
use anachron_history::{History, Timestamp};
use anachron_vocabulary::{Key, OperationId, Outcome};

use crate::{scenarios, single_threaded};

/// Scenarios that need more configurations than this at once are skipped.
const MAX_CONFIGURATIONS: usize = 20_000;

/// The number of configurations exceeded the limit.
struct LimitExceeded;

/// The operations that have taken effect but not yet returned, and the state of the object.
type Configuration = (BTreeSet<OperationId>, ObjectState);

/// Returns every configuration that is reachable by linearizing pending operations.
fn linearize_pending(
    history: &History,
    object: &Object,
    from: BTreeSet<Configuration>,
    pending: &[OperationId],
) -> Result<BTreeSet<Configuration>, LimitExceeded> {
    let mut reached = from.clone();
    let mut worklist: Vec<Configuration> = from.into_iter().collect();
    while let Some((linearized, state)) = worklist.pop() {
        for &id in pending.iter().filter(|id| !linearized.contains(id)) {
            let record = history.record(id);
            let reply = if let Outcome::Ok(reply) = &record.outcome { Some(reply) } else { None };
            if let Some(after) = object.step(&state, &record.operation, reply) {
                let next = (linearized.iter().copied().chain([id]).collect(), after);
                if reached.insert(next.clone()) {
                    worklist.push(next);
                }
            }
        }
        if reached.len() > MAX_CONFIGURATIONS {
            return Err(LimitExceeded);
        }
    }
    Ok(reached)
}

/// Returns the time of an object's first impossible result, if there is one.
fn first_impossible(
    history: &History,
    options: &CheckOptions,
    key: Key,
) -> Result<Option<Timestamp>, LimitExceeded> {
    let object = options.object();
    let is_relevant = |id: &OperationId| {
        let record = history.record(*id);
        record.key == key && record.outcome != Outcome::Failed
    };
    let ids: Vec<OperationId> = history.iter().map(|(id, _)| id).filter(is_relevant).collect();
    let mut events: Vec<(Timestamp, bool, OperationId)> = Vec::new();
    for &id in &ids {
        events.push((history.record(id).call, false, id));
        events.extend(history.record(id).returned().map(|returned| (returned, true, id)));
    }
    events.sort_unstable();
    let mut pending: Vec<OperationId> = Vec::new();
    let mut configurations: BTreeSet<Configuration> = BTreeSet::from([(BTreeSet::new(), object.initial())]);
    for (time, is_return, id) in events {
        if !is_return {
            pending.push(id);
            continue;
        }
        configurations = linearize_pending(history, &object, configurations, &pending)?;
        configurations.retain(|(linearized, _)| linearized.contains(&id));
        configurations = configurations
            .into_iter()
            .map(|(mut linearized, state)| {
                linearized.remove(&id);
                (linearized, state)
            })
            .collect();
        if configurations.is_empty() {
            return Ok(Some(time));
        }
        pending.retain(|&other| other != id);
    }
    Ok(None)
}

#[test]
fn explanations_blame_earliest_impossible_result() {
    let (mut compared, mut skipped) = (0, Vec::new());
    for scenario in scenarios() {
        for variant in &scenario.variants {
            let name = format!("{} --variant {}", scenario.id, variant.name);
            let experiment = Experiment::new(&scenario, variant).expect("the variant is valid");
            if experiment.options.model == Model::Transactions {
                continue;
            }
            let result = experiment.run(variant.seed, single_threaded(), &AtomicBool::new(false));
            let history = &result.run.history;
            let Some((_, counterexample)) = result.verdict.first_violation(history) else { continue };
            let keys = result.verdict.parts.iter().map(|subhistory| subhistory.key);
            let first_per_key: Result<Vec<_>, LimitExceeded> =
                keys.map(|key| first_impossible(history, &experiment.options, key)).collect();
            let Ok(first_per_key) = first_per_key else {
                skipped.push(name);
                continue;
            };
            let earliest = first_per_key.into_iter().flatten().min();
            let explanation = experiment.explain(&result).expect("a violation is explained");
            let blamed = explanation.numbered.last().and_then(|&id| history.record(id).returned());
            assert_eq!(counterexample.certain_at(history), earliest, "{name}: {}", explanation.headline);
            assert!(
                blamed <= earliest,
                "{name}: the blamed result is at {blamed:?}, but {earliest:?} is the time of the first impossible result"
            );
            compared += 1;
        }
    }
    println!("{compared} compared, left out: {skipped:?}");
    assert!(compared > 50 && skipped.len() * 10 < compared, "{compared} compared, skipped: {skipped:?}");
}
