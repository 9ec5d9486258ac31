//! Runs a healthy cluster until it has a leader, so that a search need not spend its timeouts on the first election.

use std::collections::VecDeque;

use crate::nodes::{Input, MessageId};
use crate::path::take_step;
use crate::state_space::{StateSpace, encode_action};

/// The number of steps after which a cluster counts as one that elects no leader.
const MAX_STEPS: usize = 2_000;

/// A cluster that has a leader, and no message or sync in progress.
pub(crate) struct Elected {
    /// The state of each node.
    pub(crate) states: Vec<u32>,
    /// The encoded actions that lead there from the first boot.
    pub(crate) actions: Vec<u32>,
}

/// Delivers every message in the order sent, and fires the earliest timer whenever the cluster is idle without a leader.
///
/// Returns `None` if no single leader emerges, or if a replica reports a violation on the way.
pub(crate) fn elect(space: &mut StateSpace<'_>) -> Option<Elected> {
    let (mut states, sent) = space.boot();
    let mut in_flight: VecDeque<MessageId> = sent.into_iter().map(MessageId).collect();
    let mut actions = Vec::new();

    while actions.len() < MAX_STEPS {
        let summaries: Vec<_> = states.iter().map(|&state| space.steps.summary(state)).collect();
        let (node, input) = if let Some(node) = summaries.iter().position(|summary| summary.syncs > 0) {
            (node, Input::Sync)
        } else if let Some(message) = in_flight.pop_front() {
            (space.steps.endpoints(message.0).1, Input::Message(message))
        } else if summaries.iter().filter(|summary| summary.leads.is_some()).count() == 1 {
            return Some(Elected { states, actions });
        } else {
            let deadlines =
                summaries.iter().enumerate().filter_map(|(node, summary)| Some((summary.due?, node)));
            (deadlines.min()?.1, Input::Timer)
        };

        let (step, is_broken) = take_step(space, &mut states, node, input);
        if is_broken {
            return None;
        }
        in_flight.extend(step.sends);
        actions.push(encode_action(node, input));
    }
    None
}
