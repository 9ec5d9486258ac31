//! Turns a script into a bounded model, so that a search can try its steps in every order.
//!
//! | Lines | In the model |
//! |-|-|
//! | Operations | Each client keeps its order. An operation that its client abandons gets a client of its own. |
//! | `at n2` | Kept, unless the operation completes there in no order |
//! | `promote`, `timeout`, and `crash` with a later `restart` | Each happens at most once, at any time. |
//! | `wait`, `fire` | Each lets one timer fire. |
//! | `clock` before the first other step | The offset of a wall clock |
//! | Partitions, pauses, `crash` alone, and the steps and clauses about messages | Nothing, because any message may be late or lost |
//!
//! A node that stays down is one that takes no further step, and the search has those paths anyway.

use std::sync::atomic::AtomicBool;

use anachron_explore::{Incident, MAX_INCIDENTS};
use anachron_node::{Request, RequestId};
use anachron_scenario::{Scenario, Script, Variant};
use anachron_sim::Fault;
use anachron_sim::plan::FaultEffect;
use anachron_sim::script::{ScriptStep, StepAction, StepOutcome};
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{ClientId, Endpoint, NodeId, Operation, VirtualTime};

use super::{ClientCall, ExploreError, client_calls};
use crate::check::Limits;
use crate::{Experiment, RunResult};

/// What the steps of a script allow a search to do.
#[derive(Clone)]
pub(super) struct ScriptModel {
    pub(super) calls: Vec<ClientCall>,
    pub(super) incidents: Vec<(NodeId, Incident)>,
    /// The node that times out before the first step, if one does.
    pub(super) first_candidate: Option<NodeId>,
    pub(super) clock_offsets: Vec<i64>,
    pub(super) delays_syncs: bool,
    pub(super) scope: ScriptScope,
}

/// What a search of a script has covered, apart from the operations and their messages.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ScriptScope {
    /// The number of `promote` steps that have an effect in the written order.
    pub promotions: usize,
    /// The number of `timeout` steps.
    pub elections: usize,
    /// The number of crashes that end with a restart.
    pub restarts: usize,
    /// The number of steps that each let a timer fire.
    pub waits: u8,
    /// The operations that any node may get, because they complete in no order where the script sends them.
    pub rerouted: Vec<String>,
    /// The leader that the script crashes, if nothing in the search can replace it.
    pub irreplaceable_leader: Option<NodeId>,
    /// Whether no operation returns a value, so that no order could show a lost write.
    pub observes_nothing: bool,
}

impl ScriptModel {
    /// Builds the model from a script, and from its run in the written order.
    pub(super) fn new(
        experiment: &Experiment,
        scenario: &Scenario,
        variant: &Variant,
        script: &Script,
    ) -> Result<Self, ExploreError> {
        let (written, events) =
            experiment.run_with_events(variant.seed, Limits::default(), &AtomicBool::new(false));
        let start = script.steps.iter().find(|step| !is_clock_step(scenario, step));
        let start = start.map_or(VirtualTime::MAX, |step| step.at);
        ensure_supported(scenario, script, start)?;

        let mut scope = ScriptScope::default();
        let mut incidents = Vec::new();
        let mut command = 0;
        for (index, step) in script.steps.iter().enumerate() {
            match step.action {
                StepAction::Promote(node) => {
                    // A strategy without that command starts an election instead.
                    let has_timed_out = timer_between(&events, step.at, step.end).is_some();
                    incidents.push((
                        node,
                        if has_timed_out { Incident::Timeout } else { Incident::Command(command) },
                    ));
                    command += 1;
                    let outcome = written.run.step_outcomes.get(index);
                    scope.promotions += usize::from(outcome != Some(&Some(StepOutcome::NoEffect)));
                }
                StepAction::Timeout(node) => {
                    incidents.push((node, Incident::Timeout));
                    scope.elections += 1;
                }
                StepAction::Wait(_) | StepAction::Fire(..) => scope.waits = scope.waits.saturating_add(1),
                _ => {}
            }
            let ending = scenario.faults.iter().filter(|fault| fault.at == step.at && fault.until.is_some());
            for node in ending.filter_map(|scheduled| scheduled.fault.downed_node()) {
                incidents.push((node, Incident::Crash));
                scope.restarts += 1;
            }
            if incidents.len() > MAX_INCIDENTS {
                let what = format!("more than {MAX_INCIDENTS} promotions, timeouts and restarts");
                return Err(ExploreError::Step { line: Some(step.line), what });
            }
        }

        let calls = calls(scenario, variant, script, &events, &written)?;
        scope.irreplaceable_leader = irreplaceable_leader(scenario, script, &events, &written);
        scope.observes_nothing = calls.iter().all(|call| is_blind(&call.request.operation));
        Ok(Self {
            calls,
            incidents,
            first_candidate: timer_between(&events, VirtualTime::ZERO, script.steps[0].at),
            clock_offsets: scenario.clock_skews_before(start),
            delays_syncs: scope.restarts > 0 || script.steps.iter().any(|step| step.reach.without_sync),
            scope,
        })
    }

    /// Lets any node get the calls at these indices. Returns `None` if every node already may.
    pub(super) fn rerouting(&self, scenario: &Scenario, indices: &[usize]) -> Option<Self> {
        let mut wider = self.clone();
        for &index in indices {
            let call = &mut wider.calls[index];
            if call.nodes.len() < scenario.cluster.nodes.len() {
                call.nodes = scenario.node_ids().collect();
                wider.scope.rerouted.push(call.label(scenario));
            }
        }
        (wider.scope.rerouted.len() > self.scope.rerouted.len()).then_some(wider)
    }
}

/// Returns whether an operation's result says nothing about the data.
fn is_blind(operation: &Operation) -> bool {
    matches!(
        operation,
        Operation::Write(_) | Operation::Append(_) | Operation::Delete | Operation::Enqueue(_)
    )
}

fn is_clock_step(scenario: &Scenario, step: &ScriptStep) -> bool {
    scenario.faults.iter().any(|fault| fault.at == step.at && matches!(fault.fault, Fault::ClockStep { .. }))
}

/// Fails at the first line that the search cannot follow. `start` is the time of the first step that sets no clock.
fn ensure_supported(scenario: &Scenario, script: &Script, start: VirtualTime) -> Result<(), ExploreError> {
    if script.start.is_some() {
        return Err(ExploreError::Step { line: None, what: "`log` lines".to_owned() });
    }
    for step in &script.steps {
        let mut faults = scenario.faults.iter().filter(|fault| fault.at == step.at);
        let what = match step.action {
            StepAction::Retry(_) => Some("a retry"),
            StepAction::Duplicate(_) => Some("a duplicated message"),
            _ => faults.find_map(|scheduled| match scheduled.fault {
                Fault::ClockStep { .. } if step.at > start => Some("a clock that jumps after the start"),
                ref fault if fault.effect() == Some(FaultEffect::ClockRate) => Some("a frozen clock"),
                Fault::Crash { wipe: true, .. } => Some("a crash that loses the disk"),
                _ => None,
            }),
        };
        if let Some(what) = what {
            return Err(ExploreError::Step { line: Some(step.line), what: what.to_owned() });
        }
    }
    Ok(())
}

/// Returns the node of the first timer that fires in an interval.
fn timer_between(events: &[Event], from: VirtualTime, until: VirtualTime) -> Option<NodeId> {
    events.iter().filter(|event| (from..until).contains(&event.time)).find_map(|event| match event.what {
        EventKind::Timer { node, .. } => Some(node),
        _ => None,
    })
}

/// Returns the node that has last become a leader before a time.
fn leader_before(events: &[Event], time: VirtualTime) -> Option<NodeId> {
    events.iter().rev().filter(|event| event.time < time).find_map(|event| match event.what {
        EventKind::Role { node, leads: true, .. } => Some(node),
        _ => None,
    })
}

/// Returns the calls of a script. One without `at` may go wherever it went in the written order, and to any node that may lead.
fn calls(
    scenario: &Scenario,
    variant: &Variant,
    script: &Script,
    events: &[Event],
    written: &RunResult,
) -> Result<Vec<ClientCall>, ExploreError> {
    let mut leaders = Vec::from_iter(leader_before(events, script.steps[0].at));
    for (step, outcome) in script.steps.iter().zip(&written.run.step_outcomes) {
        if let StepAction::Promote(node) | StepAction::Timeout(node) = step.action
            && *outcome != Some(StepOutcome::NoEffect)
        {
            leaders.push(node);
        }
    }

    let mut calls = client_calls(scenario, variant)?;
    let mut next_client = scenario.clients.len();
    for (owner, own_calls) in calls.chunk_by_mut(|first, second| first.owner == second.owner).enumerate() {
        let client = ClientId::from_index(owner);
        let steps: Vec<_> = script
            .steps
            .iter()
            .filter_map(|step| match step.action {
                StepAction::Call(attempt) if attempt.client == client => Some((step, attempt.node)),
                _ => None,
            })
            .collect();

        for (index, (call, &(step, node))) in own_calls.iter_mut().zip(&steps).enumerate() {
            call.nodes =
                node.map_or_else(|| [receivers(events, step), leaders.clone()].concat(), |node| vec![node]);
            anachron_sorted::ascending(&mut call.nodes);
            call.nodes.dedup();

            let mut records = written.run.history.records.iter().filter(|record| record.client == client);
            let is_open = records.nth(index).is_some_and(|record| record.returned().is_none());
            if is_open && index + 1 < steps.len() {
                let id = RequestId { client: ClientId::from_index(next_client), serial: 1 };
                (call.client, call.request) = (next_client, Request { id, ..call.request.clone() });
                next_client += 1;
            }
        }
    }
    Ok(calls)
}

/// Returns the nodes to which a client has sent a request during a step.
fn receivers(events: &[Event], step: &ScriptStep) -> Vec<NodeId> {
    let during = events.iter().filter(|event| (step.at..step.end).contains(&event.time));
    let requests = during.filter_map(|event| match event.what {
        EventKind::Sent { from: Endpoint::Client(_), to: Endpoint::Node(node), .. } => Some(node),
        _ => None,
    });
    requests.collect()
}

/// Returns a leader that the script crashes for good, if no step starts an election or lets a timer fire.
fn irreplaceable_leader(
    scenario: &Scenario,
    script: &Script,
    events: &[Event],
    written: &RunResult,
) -> Option<NodeId> {
    let may_elect = |(step, outcome): (&ScriptStep, &Option<StepOutcome>)| match step.action {
        StepAction::Promote(_) | StepAction::Timeout(_) => *outcome != Some(StepOutcome::NoEffect),
        StepAction::Wait(_) | StepAction::Fire(..) => true,
        _ => false,
    };
    if script.steps.iter().zip(&written.run.step_outcomes).any(may_elect) {
        return None;
    }
    let lasting = scenario.faults.iter().filter(|scheduled| scheduled.until.is_none());
    let mut crashes = lasting.filter_map(|scheduled| Some((scheduled.fault.downed_node()?, scheduled.at)));
    crashes.find(|&(node, at)| leader_before(events, at) == Some(node)).map(|(node, _)| node)
}
