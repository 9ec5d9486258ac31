//! Reconstructs and replays the path from the initial state to a violation.

use anachron_vocabulary::NodeId;

use crate::nodes::{Input, StateId};
use crate::plan::Clocks;
use crate::report::{PathStep, Violation};
use crate::state_space::StateSpace;

/// Returns the encoded actions from the initial state to state `last`, followed by `action`.
///
/// `parents` holds each state's predecessor and the action that led from it.
pub(crate) fn reconstruct_path(parents: &[(u32, u32)], last: u32, action: u32) -> Vec<u32> {
    let mut path = vec![action];
    let mut current = last;
    while current != 0 {
        let (parent, action) = parents[current as usize];
        path.push(action);
        current = parent;
    }
    path.reverse();
    path
}

/// Replays a path from the first boot, and returns the details of each step and the names of the timers that fire.
pub(crate) fn replay(space: &mut StateSpace<'_>, path: &[u32]) -> (Vec<PathStep>, Vec<Option<String>>) {
    let (mut header, ..) = space.boot();
    let mut steps = Vec::new();
    let mut timers = Vec::new();
    for &action in path {
        let (node, input) = space.decode_action(action);
        if input == Input::Timer {
            timers.push(space.steps.nodes.next_timer(StateId(header[node])));
        }
        steps.push(take_step(space, &mut header, node, input).0);
    }
    (steps, timers)
}

/// Applies one input to the nodes and the monitor in the header of a state. Also returns any violation of an invariant.
pub(crate) fn take_step(
    space: &mut StateSpace<'_>,
    header: &mut [u32],
    node: usize,
    input: Input,
) -> (PathStep, Option<Violation>) {
    if input == Input::Suspect {
        space.outlast_suspicions(header);
    }
    let steps = &mut space.steps;
    let states = &mut header[..usize::from(space.plan.nodes)];
    if input == Input::Timer && space.plan.clocks == Clocks::Shared {
        let deadline = steps.summary(states[node]).due.expect("a timer is pending");
        let wait = Input::Wait(steps.nodes.moment(deadline));
        for state in &mut *states {
            if steps.summary(*state).now < deadline {
                let id = steps.step_id(*state, wait);
                *state = steps.get(id).next;
            }
        }
    }
    let mut path_step =
        PathStep { node: NodeId::from_index(node), input, sends: Vec::new(), answers: Vec::new(), syncs: 0 };
    let is_lost = matches!(input, Input::Message(_)) && !steps.summary(states[node]).is_up;
    let mut violation = None;
    if !is_lost {
        let syncs = steps.summary(states[node]).syncs;
        let id = steps.step_id(states[node], input);
        let step = steps.details(id);
        path_step.sends.clone_from(&step.sends);
        let responses = step.answers.iter();
        path_step.answers =
            responses.map(|&(call, response)| (call, steps.nodes.answer(response).clone())).collect();
        states[node] = step.next.0;
        let remaining = if input == Input::Crash { 0 } else { syncs - usize::from(input == Input::Sync) };
        path_step.syncs = steps.summary(states[node]).syncs.saturating_sub(remaining);
        violation = space.reported_violation(id).or(space.advance_monitor(header, id));
    }
    (path_step, violation)
}
