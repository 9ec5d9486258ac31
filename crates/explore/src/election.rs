//! Runs a healthy cluster until it has a leader, so that a search need not spend its timeouts on the first election.

use std::collections::VecDeque;

use anachron_vocabulary::NodeId;

use crate::nodes::{Input, MessageId};
use crate::path::take_step;
use crate::report::Violation;
use crate::state_space::{StateSpace, encode_action};

/// The number of steps after which a cluster counts as one that elects no leader.
const MAX_STEPS: usize = 2_000;

/// A cluster that has a leader, and no message or sync in progress.
pub(crate) struct Elected {
    /// The header of the global state.
    pub(crate) header: Vec<u32>,
    /// The encoded actions that lead there from the first boot.
    pub(crate) actions: Vec<u32>,
    /// The violation at which the election has stopped early.
    pub(crate) violation: Option<Violation>,
}

/// Which timers fire when the cluster is idle.
#[derive(Clone, Copy)]
pub(crate) enum Election {
    /// The earliest one, until a single node leads.
    ByTimers,
    /// Only the failure timer of this node, once. No node need lead afterwards.
    Scripted(Option<NodeId>),
}

/// Delivers every message in the order sent, and fires timers whenever the cluster is idle.
///
/// Returns `None` if the election does not end.
pub(crate) fn elect(space: &mut StateSpace<'_>, mut election: Election) -> Option<Elected> {
    let (mut header, sent, mut violation) = space.boot();
    let mut in_flight: VecDeque<MessageId> = sent.into_iter().map(MessageId).collect();
    let mut actions = Vec::new();

    while actions.len() < MAX_STEPS {
        if violation.is_some() {
            return Some(Elected { header, actions, violation });
        }
        let states = &header[..usize::from(space.plan.nodes)];
        let summaries: Vec<_> = states.iter().map(|&state| space.steps.summary(state)).collect();
        let (node, input) = if let Some(node) = summaries.iter().position(|summary| summary.syncs > 0) {
            (node, Input::Sync)
        } else if let Some(message) = in_flight.pop_front() {
            (space.steps.endpoints(message.0).1, Input::Message(message))
        } else if let Election::Scripted(candidate) = &mut election {
            let Some(node) = candidate.take() else {
                return Some(Elected { header, actions, violation: None });
            };
            (node.index(), Input::Suspect)
        } else if summaries.iter().filter(|summary| summary.leads.is_some()).count() == 1 {
            return Some(Elected { header, actions, violation: None });
        } else {
            let deadlines =
                summaries.iter().enumerate().filter_map(|(node, summary)| Some((summary.due?, node)));
            (deadlines.min()?.1, Input::Timer)
        };

        let (step, found) = take_step(space, &mut header, node, input);
        violation = found;
        in_flight.extend(step.sends);
        actions.push(encode_action(node, input));
    }
    None
}
