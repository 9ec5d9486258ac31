//! Global states and their successors.
//!
//! A state is a short list of words: a fixed-size header followed by the messages.
//!
//! ```text
//! [ node states | checker state | event counters | each client's next call | monitor | in-flight messages … ]
//! ```
//! A client's word holds the number of calls that it has completed, shifted left by one. Bit 0 is set while its
//! next call is pending. The [monitor](crate::monitors) is not part of the state's hash.
//!
//! Clients have no latency: a request reaches its node when the call is made, and a response reaches the
//! client when it is sent. This misses no violations. Latency would only lengthen operations, and a
//! linearization of the shorter operations is also valid for the longer ones.

mod successor;

use anachron_node::Answer;
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::cached_checker::CachedChecker;
use crate::dead_messages::DeadMessages;
use crate::election::Elected;
use crate::nodes::{Input, MessageId, Nodes};
use crate::plan::{Clocks, Incident, Plan, ResponseChecker};
use crate::report::Violation;
use crate::sleep::SleepSet;
use crate::steps::StepCache;
use crate::table::mix64;

/// Generates the global states of a bounded model.
pub(crate) struct StateSpace<'a> {
    pub(crate) steps: StepCache<'a>,
    pub(crate) checker: CachedChecker<'a>,
    pub(crate) plan: &'a Plan,
    /// The cluster from which the search starts, unless that is the first boot.
    pub(crate) elected: Option<Elected>,
    /// The indices of each client's calls.
    calls_by_client: Vec<Vec<u16>>,
    /// The dead-message analysis, or `None` if all messages are kept.
    pub(crate) dead_messages: Option<DeadMessages>,
    /// Whether [sleep sets](crate::sleep) are enabled.
    pub(crate) use_sleep_sets: bool,
    /// The index of the state being expanded.
    current_index: u32,
    /// The hash of the state being expanded. Unused with FIFO links.
    current_hash: u64,
    /// The words of the pending successors, stored contiguously.
    successor_words: Vec<u32>,
    pub(crate) successors: Vec<Successor>,
    /// The first violation among the successors, and the action that leads to it.
    pub(crate) violation: Option<(u32, Violation)>,
    /// Whether an operation has succeeded in any state.
    pub(crate) any_succeeded: bool,
    /// Scratch space for the indices of the messages that a step removes.
    removed: Vec<usize>,
    /// Scratch space for counting the messages on each link while hashing a state.
    link_counts: Vec<u32>,
}

/// The metadata of a successor state.
#[derive(Clone, Copy, Default)]
pub(crate) struct Successor {
    /// The end offset of the state's words.
    pub(crate) end: usize,
    /// The index of the predecessor state.
    pub(crate) parent: u32,
    /// The encoded action that leads from the predecessor to this state.
    pub(crate) action: u32,
    pub(crate) sleep_set: SleepSet,
    /// The hash of the state. Two given distinct states collide with probability 2^-64.
    pub(crate) hash: u64,
}

/// An enabled step of one node.
struct Event {
    node: usize,
    input: Input,
    /// The ID of the node's step, or [`LOST`].
    step: usize,
    /// The index of the delivered message among those in flight.
    delivered: Option<usize>,
    /// The amount to add to the event counters.
    counter_increment: u32,
    /// The call that this event makes, if any.
    call: Option<u16>,
    /// Whether this event also advances the clocks of the other nodes.
    advances_time: bool,
}

impl Event {
    /// Creates an event that does nothing but take a step.
    fn new(node: usize, input: Input, step: usize) -> Self {
        Self { node, input, step, delivered: None, counter_increment: 0, call: None, advances_time: false }
    }
}

/// The step ID for a message that is lost because its receiver is down.
const LOST: usize = usize::MAX;

// Increments for the event counters word, which packs the numbers of timeouts, crashes and commands. In a plan with incidents,
// the bits of the commands say which of those have happened.
const TIMEOUT: u32 = 1;
const CRASH: u32 = 1 << 8;
const COMMAND: u32 = 1 << 16;

impl<'a> StateSpace<'a> {
    pub(crate) fn new(
        nodes: &'a mut dyn Nodes,
        checker: &'a mut dyn ResponseChecker,
        plan: &'a Plan,
        reduce: bool,
    ) -> Self {
        let clients = plan.calls.iter().map(|call| call.client + 1).max().unwrap_or(0);
        let calls_of = |client| {
            let calls = plan.calls.iter().enumerate().filter(move |(_, call)| call.client == client);
            calls.map(|(index, _)| u16::try_from(index).expect("fewer than 2^16 calls")).collect()
        };
        Self {
            steps: StepCache::new(nodes, plan.nodes.into()),
            checker: CachedChecker::new(checker),
            plan,
            elected: None,
            calls_by_client: (0..clients).map(calls_of).collect(),
            dead_messages: reduce.then(DeadMessages::default),
            use_sleep_sets: reduce && !plan.links_keep_order,
            current_index: 0,
            current_hash: 0,
            successor_words: Vec::new(),
            successors: Vec::new(),
            violation: None,
            any_succeeded: false,
            removed: Vec::new(),
            link_counts: vec![0; usize::from(plan.nodes).pow(2)],
        }
    }

    /// Boots all nodes, and returns the header of the resulting state and the messages that they send. Also returns any
    /// violation of an invariant.
    pub(crate) fn boot(&mut self) -> (Vec<u32>, Vec<u32>, Option<Violation>) {
        let mut header = vec![0; self.header_len()];
        let mut sent = Vec::new();
        let mut violation = None;
        for node in 0..self.node_count() {
            let unbooted = self.steps.unbooted_state(node);
            let id = self.steps.step_id(unbooted, Input::Boot);
            let step = self.steps.get(id);
            header[node] = step.next;
            sent.extend_from_slice(self.steps.sends(step));
            violation = violation.or(self.reported_violation(id)).or(self.advance_monitor(&mut header, id));
        }
        (header, sent, violation)
    }

    /// Shows a step to the monitor in `header`, and returns any violation of an invariant.
    #[inline]
    pub(crate) fn advance_monitor(&mut self, header: &mut [u32], step: usize) -> Option<Violation> {
        if !self.plan.invariants {
            return None;
        }
        let observations = self.steps.get(step).observations;
        self.steps.monitors.advance(&mut header[self.monitor_index()], observations)
    }

    /// Returns the initial state, in which all nodes have just booted or have elected a leader, and any violation in it.
    pub(crate) fn initial_state(&mut self) -> (Vec<u32>, Option<Violation>) {
        let (mut state, mut sent, violation) = match &self.elected {
            Some(elected) => (elected.header.clone(), Vec::new(), elected.violation.clone()),
            None => self.boot(),
        };
        sent.retain(|&message| self.is_live(&state, message));
        state.extend(sent);
        (state, violation)
    }

    // The layout of a state.

    fn node_count(&self) -> usize {
        usize::from(self.plan.nodes)
    }

    fn checker_index(&self) -> usize {
        self.node_count()
    }

    fn counters_index(&self) -> usize {
        self.node_count() + 1
    }

    fn client_index(&self, client: usize) -> usize {
        self.node_count() + 2 + client
    }

    fn monitor_index(&self) -> usize {
        self.client_index(self.calls_by_client.len())
    }

    /// Returns the number of words before the messages.
    pub(crate) fn header_len(&self) -> usize {
        self.monitor_index() + 1
    }

    /// Returns whether `message` must be kept when the nodes are in `states`.
    #[inline]
    fn is_live(&mut self, states: &[u32], message: u32) -> bool {
        match &mut self.dead_messages {
            Some(dead_messages) => dead_messages.is_live(&mut self.steps, states, message),
            None => true,
        }
    }

    pub(crate) fn hash_state(&mut self, state: &[u32]) -> u64 {
        let (header, messages) = state.split_at(self.header_len());
        let header = header[..self.monitor_index()]
            .iter()
            .zip(1..)
            .fold(0_u64, |sum, (&word, position)| sum.wrapping_add(hash_word(position, word)));
        if !self.plan.links_keep_order {
            // A sum does not depend on the order of the messages.
            return messages.iter().fold(header, |sum, &message| sum.wrapping_add(hash_word(0, message)));
        }
        self.link_counts.fill(0);
        messages.iter().fold(header, |sum, &message| {
            let (from, to) = self.steps.endpoints(message);
            let count = &mut self.link_counts[from * usize::from(self.plan.nodes) + to];
            *count += 1;
            sum.wrapping_add(hash_word(1 << 16 | u64::from(*count), message))
        })
    }

    /// Returns the pending successors with their words.
    pub(crate) fn pending_successors(&self) -> impl Iterator<Item = (&[u32], Successor)> {
        let mut start = 0;
        self.successors.iter().map(move |&successor| {
            let words = &self.successor_words[start..successor.end];
            start = successor.end;
            (words, successor)
        })
    }

    pub(crate) fn clear_successors(&mut self) {
        self.successor_words.clear();
        self.successors.clear();
    }

    /// Appends the successors of `state` to [`successors`](Self::successors). Returns the number of enabled
    /// steps, including sleeping ones.
    pub(crate) fn expand(&mut self, state: &[u32], index: u32, entry: &Successor) -> usize {
        let pending = self.successors.len();
        (self.current_index, self.current_hash) = (index, entry.hash);
        let sleeping = self.expand_deliveries(state, entry.sleep_set);
        self.expand_timeouts(state);
        let counters = state[self.counters_index()];
        for node in 0..self.node_count() {
            let flags = self.steps.flags(state[node]);
            if !flags.is_up {
                self.add_local_step(state, node, Input::Boot, 0);
                continue;
            }
            if flags.has_pending_sync {
                self.add_local_step(state, node, Input::Sync, 0);
            }
            if (counters >> 8 & 0xFF) < u32::from(self.plan.bounds.crashes) {
                self.add_local_step(state, node, Input::Crash, CRASH);
            }
        }
        let command = (counters >> 16) as usize;
        if let Some(node) = self.plan.commands.get(command).map(|node| node.index())
            && self.steps.flags(state[node]).is_up
        {
            let command_index = u16::try_from(command).expect("fewer than 2^16 commands");
            self.add_local_step(state, node, Input::Command(command_index), COMMAND);
        }
        self.expand_incidents(state);
        self.expand_calls(state);
        self.successors.len() - pending + sleeping
    }

    fn update_current_hash(&mut self, state: &[u32]) {
        if !self.plan.links_keep_order {
            self.current_hash = self.hash_state(state);
        }
    }

    /// Adds a successor for each deliverable message that is not asleep. Returns the number that are asleep.
    fn expand_deliveries(&mut self, state: &[u32], sleep_set: SleepSet) -> usize {
        let mut sleeping = 0;
        let messages = &state[self.header_len()..];
        for (index, &message) in messages.iter().enumerate() {
            let link = self.steps.endpoints(message);
            if self.plan.links_keep_order
                && messages[..index].iter().any(|&earlier| self.steps.endpoints(earlier) == link)
            {
                continue;
            }
            let (node, input) = (link.1, Input::Message(MessageId(message)));
            let mut event = Event { delivered: Some(index), ..Event::new(node, input, LOST) };
            if self.steps.flags(state[node]).is_up {
                event.step = self.steps.step_id(state[node], input);
                let step = self.steps.get(event.step);
                // Without FIFO links, a message with no effect blocks nothing and can stay in flight. Of
                // several identical messages, only the first needs to be tried.
                if !self.plan.links_keep_order && (step.is_noop() || messages[..index].contains(&message)) {
                    continue;
                }
                if sleep_set.contains(index, node) && !step.is_observable {
                    sleeping += 1;
                    continue;
                }
            } else if !self.plan.links_keep_order {
                continue;
            }
            self.add_successor(state, &event);
        }
        sleeping
    }

    /// Adds a successor for each timer that can fire next.
    fn expand_timeouts(&mut self, state: &[u32]) {
        if state[self.counters_index()] & 0xFF >= u32::from(self.plan.bounds.timeouts) {
            return;
        }
        let deadline = |space: &Self, node: usize| space.steps.summary(state[node]).due;
        match self.plan.clocks {
            Clocks::Own => {
                for node in 0..self.node_count() {
                    if self.steps.flags(state[node]).has_timer {
                        self.add_local_step(state, node, Input::Timer, TIMEOUT);
                    }
                }
            }
            Clocks::Shared => {
                let Some(earliest) = (0..self.node_count()).filter_map(|node| deadline(self, node)).min()
                else {
                    return;
                };
                let mut advanced = state.to_vec();
                let wait = Input::Wait(self.steps.nodes.moment(earliest));
                for node in 0..self.node_count() {
                    if self.steps.summary(state[node]).now < earliest {
                        let id = self.steps.step_id(state[node], wait);
                        advanced[node] = self.steps.get(id).next;
                        self.record_step(state[node], id);
                    }
                }
                self.update_current_hash(&advanced);
                for node in 0..self.node_count() {
                    if deadline(self, node) == Some(earliest) {
                        let step = self.steps.step_id(advanced[node], Input::Timer);
                        let event = Event::new(node, Input::Timer, step);
                        self.add_successor(
                            &advanced,
                            &Event { counter_increment: TIMEOUT, advances_time: true, ..event },
                        );
                    }
                }
                self.update_current_hash(state);
            }
        }
    }

    /// Adds a successor for each incident that has yet to happen.
    fn expand_incidents(&mut self, state: &[u32]) {
        for (index, &(node, incident)) in self.plan.incidents.iter().enumerate() {
            let (node, bit) = (node.index(), COMMAND << index);
            if state[self.counters_index()] & bit != 0 || !self.steps.flags(state[node]).is_up {
                continue;
            }
            match incident {
                Incident::Command(command) => self.add_local_step(state, node, Input::Command(command), bit),
                Incident::Crash => self.add_local_step(state, node, Input::Crash, bit),
                Incident::Timeout if self.steps.summary(state[node]).until_suspicion.is_none() => {}
                Incident::Timeout => {
                    let mut advanced = state.to_vec();
                    for (before, step) in self.outlast_suspicions(&mut advanced) {
                        self.record_step(before, step);
                    }
                    self.update_current_hash(&advanced);
                    let event =
                        Event::new(node, Input::Suspect, self.steps.step_id(advanced[node], Input::Suspect));
                    self.add_successor(
                        &advanced,
                        &Event { counter_increment: bit, advances_time: true, ..event },
                    );
                    self.update_current_hash(state);
                }
            }
        }
    }

    /// Advances all clocks in a header by the longest time until a failure timer is due, so that no node trusts the leader that it
    /// last heard from. The timers become late. Returns each node's earlier state, with the ID of its step.
    pub(crate) fn outlast_suspicions(&mut self, header: &mut [u32]) -> Vec<(u32, usize)> {
        let states = &mut header[..self.node_count()];
        let waits = states.iter().filter_map(|&state| self.steps.summary(state).until_suspicion);
        let elapsed = waits.max().unwrap_or_default();
        let input = Input::Postpone(self.steps.nodes.moment(VirtualTime::ZERO + elapsed));

        let mut taken = Vec::new();
        for state in states {
            let step = self.steps.step_id(*state, input);
            taken.push((*state, step));
            *state = self.steps.get(step).next;
        }
        taken
    }

    /// Adds successors for the next call of each idle client.
    fn expand_calls(&mut self, state: &[u32]) {
        for client in 0..self.calls_by_client.len() {
            let word = state[self.client_index(client)];
            if word & 1 != 0 {
                continue;
            }
            let Some(&call) = self.calls_by_client[client].get((word >> 1) as usize) else { continue };
            for index in 0..self.plan.calls[usize::from(call)].nodes.len() {
                let node = self.plan.calls[usize::from(call)].nodes[index].index();
                if self.steps.flags(state[node]).is_up {
                    let input = Input::Request(call);
                    let step = self.steps.step_id(state[node], input);
                    if !self.only_rejects(step, call) {
                        self.add_successor(
                            state,
                            &Event { call: Some(call), ..Event::new(node, input, step) },
                        );
                    }
                }
            }
        }
    }

    fn add_local_step(&mut self, state: &[u32], node: usize, input: Input, counter_increment: u32) {
        let step = self.steps.step_id(state[node], input);
        self.add_successor(state, &Event { counter_increment, ..Event::new(node, input, step) });
    }

    /// Records that a node took `step` from state `before`.
    #[inline]
    fn record_step(&mut self, before: u32, step: usize) {
        if self.steps.mark_taken(step)
            && let Some(dead_messages) = &mut self.dead_messages
        {
            let after = self.steps.get(step).next;
            dead_messages.add_transition(&mut self.steps, before, after);
        }
    }

    /// Returns whether the step only rejects the call. That is equivalent to not making the call, so it need
    /// not be explored.
    fn only_rejects(&self, step: usize, call: u16) -> bool {
        let is_rejection = |&(responded_to, response): &(u16, u16)| {
            responded_to == call && matches!(self.steps.nodes.answer(response), Answer::Refused(_))
        };
        self.steps.get(step).only_responds && self.steps.details(step).answers.iter().any(is_rejection)
    }

    /// Decodes an action into its node and input.
    pub(crate) fn decode_action(&self, action: u32) -> (usize, Input) {
        let (node, index) =
            ((action >> 16 & 0xFFF) as usize, u16::try_from(action & 0xFFFF).expect("16 bits"));
        match action >> 28 {
            1 => (node, Input::Boot),
            2 => (node, Input::Crash),
            3 => (node, Input::Sync),
            4 => (node, Input::Timer),
            5 => {
                let message = action & 0xFFF_FFFF;
                (self.steps.endpoints(message).1, Input::Message(MessageId(message)))
            }
            6 => (node, Input::Request(index)),
            7 => (node, Input::Command(index)),
            _ => (node, Input::Suspect),
        }
    }
}

/// Returns a word's contribution to the state hash. Unordered messages all use position 0.
#[inline]
fn hash_word(position: u64, word: u32) -> u64 {
    mix64(position << 32 | u64::from(word))
}

/// Encodes a node and its input in one word.
pub(crate) fn encode_action(node: usize, input: Input) -> u32 {
    let node = u32::from(NodeId::from_index(node).0);
    input.encode() | if matches!(input, Input::Message(_)) { 0 } else { node << 16 }
}
