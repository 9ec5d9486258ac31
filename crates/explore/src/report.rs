//! The progress and results of a search.

use anachron_node::Answer;
use anachron_vocabulary::NodeId;

use crate::nodes::{Counts, Input, MessageId};

/// The violation at the end of a path.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Violation {
    /// No correct object could have produced the responses that clients received.
    Answers,
    /// A protocol invariant is violated.
    Invariant {
        /// The name of the invariant, such as `Election Safety`.
        name: &'static str,
        /// The description from the node that detected the violation. Empty if the model checker detected it.
        text: String,
    },
}

/// The progress of a search. Starting a new pass does not reset `states` or `depth`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Progress {
    /// The number of global states visited.
    pub states: usize,
    /// The depth up to which every interleaving is known to be free of violations.
    pub depth: usize,
    /// The memory used to store states.
    pub bytes: usize,
}

/// The result of a search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report {
    /// The final progress.
    pub progress: Progress,
    /// The numbers of node, checker and terminal states reached.
    pub reached: Reached,
    /// The number of transitions between global states, including those skipped by sleep sets.
    pub steps: u64,
    /// The number of passes. The search restarts whenever a message that it dropped as dead turns out to have
    /// an effect.
    pub passes: u32,
    /// The numbers of node states, messages and steps, across all nodes.
    pub nodes: Counts,
    /// Whether an operation succeeded in at least one state.
    pub answered: bool,
    /// The outcome.
    pub outcome: Outcome,
}

/// The numbers of states that a search reached. Dropping dead messages does not change them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Reached {
    /// The number of distinct node states.
    pub nodes: usize,
    /// The number of states of the [`ResponseChecker`](crate::ResponseChecker).
    pub judged: usize,
    /// The number of terminal global states, in which no step is enabled. States that differ only in their
    /// in-flight messages count once.
    pub ends: usize,
}

/// How a search ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// No reachable state has a violation. [`Search`](crate::Search) also returns this if no operation succeeded: check
    /// [`Report::answered`].
    Sound,
    /// A violation was found. The fields are a shortest path to it and the violation itself.
    Wrong(Vec<PathStep>, Violation),
    /// The search was stopped before it had visited all states.
    Stopped,
}

/// One step of a path.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PathStep {
    /// The node that takes the step.
    pub node: NodeId,
    /// The input that triggers the step.
    pub input: Input,
    /// The messages sent.
    pub sends: Vec<MessageId>,
    /// The responses sent, each with the index of its call in the plan.
    pub answers: Vec<(u16, Answer)>,
    /// The number of syncs that the step started and left pending.
    pub syncs: usize,
}
