//! Repeats a run without some of its faults, settings or injected bugs, to test the cause of a violation.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use anachron_checker::{Budget, HistoryVerdict, VerdictKind, check_within};
use anachron_history::{History, Record};
use anachron_scenario::{Scenario, Variant};
use anachron_sim::{Ending, Environment};
use anachron_strategies::BugDoc;
use anachron_trace::{Endpoint, Event, EventKind, MessageId, NoopObserver, Observer};
use anachron_vocabulary::{ClientId, NodeId, OperationId, Outcome, VirtualDuration, VirtualTime};

use crate::{Experiment, RunResult};

/// The number of steps that all replays of a run may take together. Time is not a limit, so that a cause is reproducible.
const MAX_STEPS: u64 = 400_000;
/// The cost of checking an operation, in steps.
pub(crate) const STEPS_PER_OPERATION: u64 = 20;
/// The number of configurations that the check of a replay may visit for each object.
const MAX_CONFIGURATIONS: u64 = 50_000;

/// Records what the nodes send and store, and how their roles change.
#[derive(Default)]
struct Actions(Vec<Action>);

#[derive(PartialEq)]
struct Action {
    at: VirtualTime,
    node: NodeId,
    what: EventKind,
}

impl Observer for Actions {
    fn observe(&mut self, event: Event) {
        if let EventKind::Sent { from: Endpoint::Node(node), .. }
        | EventKind::Appended { node, .. }
        | EventKind::Role { node, .. }
        | EventKind::Applied { node, .. } = event.what
        {
            self.0.push(Action { at: event.time, node, what: event.what });
        }
    }
}

/// Counts how often the request for each operation reaches a node.
#[derive(Default)]
struct Arrivals {
    in_flight: BTreeMap<MessageId, OperationId>,
    counts: BTreeMap<OperationId, usize>,
    /// The operation whose request has arrived last, and the step in which it did.
    latest: Option<(OperationId, u64)>,
    /// For each record in a node's journal, the operation whose request the node was handling.
    journals: BTreeMap<NodeId, Vec<Option<OperationId>>>,
    /// The operations that have had a record lost in a crash.
    lost: Vec<OperationId>,
}

impl Arrivals {
    /// Returns how often an operation may have taken effect. It is right to repeat one whose record a crash has lost, so then
    /// only its remaining records count.
    fn executions(&self, id: OperationId) -> usize {
        if self.lost.contains(&id) {
            self.journals.values().flatten().filter(|&&record| record == Some(id)).count()
        } else {
            self.counts[&id]
        }
    }
}

impl Observer for Arrivals {
    fn observe(&mut self, event: Event) {
        match event.what {
            EventKind::Sent { message, from: Endpoint::Client(_), operations, .. } => {
                self.in_flight.extend(operations.first().map(|&id| (message, id)));
            }
            EventKind::Delivered { message } => {
                if let Some(id) = self.in_flight.remove(&message) {
                    *self.counts.entry(id).or_default() += 1;
                    self.latest = Some((id, event.step));
                }
            }
            EventKind::Appended { node, .. } => {
                let id = self.latest.filter(|&(_, step)| step == event.step).map(|(id, _)| id);
                self.journals.entry(node).or_default().push(id);
            }
            EventKind::Crashed { node, lost_records } => {
                let journal = self.journals.entry(node).or_default();
                self.lost.extend((0..lost_records).filter_map(|_| journal.pop().flatten()));
            }
            _ => {}
        }
    }
}

type EnvironmentEdit<'e> = &'e dyn Fn(&mut Environment);

impl Experiment {
    /// Returns each bug that is injected into a variant, with an experiment that lacks it.
    pub fn without_each_bug(&self, scenario: &Scenario, variant: &Variant) -> Vec<(BugDoc, Self)> {
        let controls = variant.strategy.weakenings.iter().filter_map(|name| {
            let entry = self.entry?;
            let bug = entry.injectable_bugs().into_iter().find(|bug| bug.name == name)?;
            let mut fixed = variant.clone();
            fixed.strategy.weakenings.retain(|other| other != name);
            Some((bug, Self::with_strategies(&[entry], scenario, &fixed).ok()?))
        });
        controls.collect()
    }

    /// Returns the first time at which a node acts differently in `other`, unless that is too far into the run.
    pub fn first_difference(&self, other: &Self, seed: u64) -> Option<(VirtualTime, NodeId)> {
        let environment = Environment { step_limit: MAX_STEPS / 8, ..self.environment(seed) };
        let [ours, theirs] = [self, other].map(|experiment| {
            let mut actions = Actions::default();
            experiment.strategy.simulate(&environment, &mut actions, &AtomicBool::new(false));
            actions.0
        });
        let index = ours.iter().zip(&theirs).position(|(ours, theirs)| ours != theirs)?;
        let at = ours[index].at.min(theirs[index].at);
        // An extra or missing action shifts those of the other nodes at the same time.
        let [ours, theirs] = [&ours, &theirs].map(|actions| {
            actions[index..]
                .iter()
                .take_while(|action| action.at == at)
                .map(|action| action.node)
                .collect::<Vec<_>>()
        });
        let count = |nodes: &[NodeId], node| nodes.iter().filter(|&&other| other == node).count();
        let nodes = ours.first().into_iter().chain(theirs.first()).copied();
        Some((at, nodes.min_by_key(|&node| count(&ours, node) == count(&theirs, node))?))
    }

    /// Returns whether a seed's history is linearizable if an update may take effect once for each time that its request arrived,
    /// not counting those whose records a crash has lost.
    pub fn is_explained_by_repeated_requests(&self, seed: u64, interrupted: &AtomicBool) -> bool {
        let mut arrivals = Arrivals::default();
        let mut history = self.strategy.simulate(&self.environment(seed), &mut arrivals, interrupted).history;
        for &id in arrivals.counts.keys() {
            let update = history.records.get(id.index()).filter(|record| !record.operation.is_read());
            let Some(update) = update.cloned() else { continue };
            for attempt in 1..arrivals.executions(id) {
                let client =
                    ClientId(history.clients.intern(&format!("attempt {attempt} of {}", id.index())));
                history.records.push(Record {
                    client,
                    end: None,
                    outcome: Outcome::Unknown,
                    ..update.clone()
                });
            }
        }

        let budget = &mut Budget::default().configurations(MAX_CONFIGURATIONS);
        check_within(&history, &self.options, budget)
            .is_ok_and(|verdict| verdict.kind() == VerdictKind::Linearizable)
    }

    /// Returns the time at which to stop the replays of a long run whose violation is complete at `violation`, or `None` to repeat it all.
    pub fn replay_end(&self, result: &RunResult, violation: VirtualDuration) -> Option<VirtualDuration> {
        let end = VirtualDuration::millis((violation.0.div_ceil(1_000_000_000) + 1) * 1000);
        (result.run.statistics.steps > MAX_STEPS / 16 && end < self.world.duration).then_some(end)
    }

    /// Returns a function that repeats a run in an edited environment, and checks its history. It returns `None`
    /// once its steps are used up. The replays stop at `end`, if that is given.
    pub fn rerunner(
        &self,
        result: &RunResult,
        end: Option<VirtualDuration>,
    ) -> impl FnMut(EnvironmentEdit<'_>) -> Option<(History, HistoryVerdict)> {
        let (mut original, run) = (self.environment(result.seed), &result.run);
        // The recovery phase adds nothing to a history but the final reads.
        if run.history.records.iter().all(|record| record.call.0.unsigned_abs() <= original.duration.0) {
            original.recovery = None;
        }
        if let Some(end) = end {
            (original.duration, original.recovery) = (end, None);
        }
        // A strategy without an entry may be a recording, which cannot run again.
        let mut steps_left = if self.entry.is_some() { MAX_STEPS } else { 0 };
        move |edit| {
            steps_left = steps_left.checked_sub(1)?;
            let mut environment = original.clone();
            environment.step_limit = environment.step_limit.min(steps_left + 1);
            edit(&mut environment);
            let run = self.strategy.simulate(&environment, &mut NoopObserver, &AtomicBool::new(false));
            steps_left = steps_left.saturating_sub(
                run.statistics.steps + STEPS_PER_OPERATION * run.history.records.len() as u64,
            );
            if run.ending != Ending::TimeUp {
                return None;
            }
            let budget = &mut Budget::default().configurations(MAX_CONFIGURATIONS);
            let verdict = check_within(&run.history, &self.options, budget).ok()?;
            Some((run.history, verdict))
        }
    }
}
