//! Detects dead messages, whose delivery cannot change anything, so that the search can drop them.
//!
//! ```text
//! n1 has replies from a majority, and another is in flight   → n1 will ignore it, so two global states merge
//! ```
//!
//! A message is *dead* if its receiver ignores it in the current state and in every later state. It is also
//! dead if the receiver only replies, and the sender will ignore every such reply. Any other message is
//! *live*.
//!
//! # Contract
//! The later states are known only when the search ends. Until then, a message is assumed dead unless a known
//! transition shows otherwise. If a new transition shows that a dropped message was live,
//! [`needs_restart`](DeadMessages::needs_restart) returns true and the search restarts with the transitions
//! found so far. A pass that completes without needing a restart has dropped only dead messages.

use crate::nodes::{Input, MessageId};
use crate::steps::StepCache;
use crate::table::{BitMatrix, PairMap};

/// The analysis of which messages are dead.
#[derive(Default)]
pub(crate) struct DeadMessages {
    /// The class of each `(receiver state, message ID + 1)`: [`LIVE`] or an index into `candidates`.
    classes: PairMap,
    /// The pairs in `classes` that are [`LIVE`]. Most are, and testing a bit is faster than a hash lookup.
    live: BitMatrix,
    candidates: Vec<Candidate>,
    /// The decision for each `(candidate index, sender state + 1)`: 1 if the message was dropped, or 0 if it
    /// was kept.
    dropped: PairMap,
    /// The transition graph, indexed by node state.
    graph: Vec<Vertex>,
    needs_restart: bool,
}

/// A message that may be dead: it leaves its receiver unchanged in a given state and in all known later
/// states.
#[derive(Default)]
struct Candidate {
    /// The replies that the receiver may send to the sender.
    replies: Vec<u32>,
    /// The sender states in which the message was dropped.
    dropped_in: Vec<u32>,
    /// Whether another message may have been dropped on the assumption that this one is ignored.
    is_relied_on: bool,
}

/// A node state in the transition graph.
#[derive(Clone, Default)]
struct Vertex {
    predecessors: Vec<u32>,
    successors: Vec<u32>,
    /// The messages that left this state unchanged when they were first classified.
    ignored: Vec<u32>,
}

/// The class of a message that changes its receiver, sends output to a client or a third node, or violates an
/// invariant.
const LIVE: u32 = u32::MAX;

impl DeadMessages {
    /// Starts a pass. Forgets which messages were dropped, but keeps the transition graph and the
    /// classification of messages.
    pub(crate) fn start_pass(&mut self) {
        self.needs_restart = false;
        self.dropped = PairMap::default();
        for candidate in &mut self.candidates {
            candidate.dropped_in.clear();
            candidate.is_relied_on = false;
        }
    }

    /// Returns whether this pass has dropped a live message.
    pub(crate) fn needs_restart(&self) -> bool {
        self.needs_restart
    }

    /// Returns whether an in-flight message is live. `states` holds the state of every node.
    #[inline]
    pub(crate) fn is_live(&mut self, steps: &mut StepCache<'_>, states: &[u32], message: u32) -> bool {
        let (from, to) = steps.endpoints(message);
        self.live.contains(states[to], message)
            || self.is_live_between(steps, states[from], states[to], message)
    }

    /// Fills `dead` with the indices of the messages that are dead after a step, excluding the index
    /// `delivered`.
    ///
    /// Only messages to or from the `changed` node can have become dead. If `changed` is `None`, any node may
    /// have changed.
    #[allow(clippy::needless_bitwise_bool)] // short-circuit operators would branch
    pub(crate) fn find_dead(
        &mut self,
        steps: &mut StepCache<'_>,
        states: &[u32],
        messages: &[u32],
        (changed, delivered): (Option<usize>, Option<usize>),
        dead: &mut Vec<usize>,
    ) {
        // A branch on this filter would often be mispredicted, so avoid it: always store the index, and keep
        // it only if it needs the full check.
        dead.resize(messages.len(), 0);
        let mut count = 0;
        for (index, &message) in messages.iter().enumerate() {
            let (from, to) = steps.endpoints(message);
            let is_affected = changed.is_none_or(|node| (from == node) | (to == node));
            dead[count] = index;
            count += usize::from(is_affected & !self.live.contains(states[to], message));
        }
        dead.truncate(count);
        dead.retain(|&index| {
            let (from, to) = steps.endpoints(messages[index]);
            delivered != Some(index)
                && !self.is_live_between(steps, states[from], states[to], messages[index])
        });
    }

    #[inline(never)]
    fn is_live_between(
        &mut self,
        steps: &mut StepCache<'_>,
        sender: u32,
        receiver: u32,
        message: u32,
    ) -> bool {
        let candidate = self.classify(steps, receiver, message);
        if candidate == LIVE {
            return true;
        }
        match self.dropped.get(candidate, sender + 1) {
            Some(dropped) => dropped == 0,
            None => self.is_live_uncached(steps, candidate, sender),
        }
    }

    #[cold]
    fn is_live_uncached(&mut self, steps: &mut StepCache<'_>, candidate: u32, sender: u32) -> bool {
        let is_dead = self.ignores_replies(steps, candidate, sender);
        self.dropped.set(candidate, sender + 1, u32::from(is_dead));
        if is_dead {
            self.candidates[candidate as usize].dropped_in.push(sender);
        }
        !is_dead
    }

    /// Returns whether the sender ignores every possible reply to the candidate, in state `sender` and all
    /// known later states.
    fn ignores_replies(&mut self, steps: &mut StepCache<'_>, candidate: u32, sender: u32) -> bool {
        for index in 0..self.candidates[candidate as usize].replies.len() {
            let class = self.classify(steps, sender, self.candidates[candidate as usize].replies[index]);
            let Some(reply) =
                self.candidates.get_mut(class as usize).filter(|reply| reply.replies.is_empty())
            else {
                return false;
            };
            reply.is_relied_on = true;
        }
        true
    }

    /// Records a newly taken transition. A message that is live in `after` is also live in `before`.
    pub(crate) fn add_transition(&mut self, steps: &mut StepCache<'_>, before: u32, after: u32) {
        if before == after || self.vertex(before).successors.contains(&after) {
            return;
        }
        self.vertex(before).successors.push(after);
        self.vertex(after).predecessors.push(before);
        for index in 0..self.vertex(before).ignored.len() {
            let message = self.vertex(before).ignored[index];
            if !self.live.contains(before, message) {
                let later = self.classify(steps, after, message);
                self.propagate(steps, before, message, later);
            }
        }
    }

    fn vertex(&mut self, state: u32) -> &mut Vertex {
        let index = state as usize;
        if self.graph.len() <= index {
            self.graph.resize(index + 1, Vertex::default());
        }
        &mut self.graph[index]
    }

    #[inline]
    fn classify(&mut self, steps: &mut StepCache<'_>, state: u32, message: u32) -> u32 {
        match self.classes.get(state, message + 1) {
            Some(class) => class,
            None => self.classify_uncached(steps, state, message),
        }
    }

    /// Classifies a message by its effect in `state` and in all known later states.
    #[cold]
    fn classify_uncached(&mut self, steps: &mut StepCache<'_>, state: u32, message: u32) -> u32 {
        let Some(replies) = replies_if_unchanged(steps, state, message) else {
            self.mark_live(state, message);
            return LIVE;
        };
        let candidate = u32::try_from(self.candidates.len()).expect("fewer than 2^32 candidates");
        self.candidates.push(Candidate { replies, ..Candidate::default() });
        self.classes.set(state, message + 1, candidate);
        self.vertex(state).ignored.push(message);
        for index in 0..self.vertex(state).successors.len() {
            let after = self.vertex(state).successors[index];
            let later = self.classify(steps, after, message);
            self.propagate(steps, state, message, later);
            if later == LIVE {
                return LIVE;
            }
        }
        self.classes.get(state, message + 1).expect("the class was set above")
    }

    fn mark_live(&mut self, state: u32, message: u32) {
        self.classes.set(state, message + 1, LIVE);
        self.live.insert(state, message);
    }

    /// Merges `later`, the message's class in a successor, into its class in `state` and in all predecessors.
    fn propagate(&mut self, steps: &mut StepCache<'_>, state: u32, message: u32, later: u32) {
        let Some(class) = self.classes.get(state, message + 1).filter(|class| *class != LIVE) else {
            return;
        };
        let index = class as usize;
        if later == LIVE {
            self.needs_restart |=
                self.candidates[index].is_relied_on || !self.candidates[index].dropped_in.is_empty();
            self.mark_live(state, message);
        } else {
            let mut new_replies = self.candidates[later as usize].replies.clone();
            new_replies.retain(|reply| !self.candidates[index].replies.contains(reply));
            if new_replies.is_empty() {
                return;
            }
            self.candidates[index].replies.extend(new_replies);
            let senders = self.candidates[index].dropped_in.clone();
            self.needs_restart |= self.candidates[index].is_relied_on
                || !senders.into_iter().all(|sender| self.ignores_replies(steps, class, sender));
        }
        let merged = if later == LIVE { LIVE } else { class };
        for index in 0..self.vertex(state).predecessors.len() {
            let before = self.vertex(state).predecessors[index];
            self.propagate(steps, before, message, merged);
        }
    }
}

/// Returns the replies to `message`, possibly none, if its receiver in `state` does nothing except reply to
/// the sender. Returns `None` if the message has any other effect.
fn replies_if_unchanged(steps: &mut StepCache<'_>, state: u32, message: u32) -> Option<Vec<u32>> {
    if !steps.flags(state).is_up {
        return Some(Vec::new());
    }
    let id = steps.step_id(state, Input::Message(MessageId(message)));
    let step = steps.get(id);
    let (from, to) = steps.endpoints(message);
    let is_reply = |&sent: &u32| steps.endpoints(sent) == (to, from);
    (step.next == state && !step.is_observable && steps.sends(step).iter().all(is_reply)).then(|| {
        let mut replies = steps.sends(step).to_vec();
        replies.sort_unstable();
        replies.dedup();
        replies
    })
}
