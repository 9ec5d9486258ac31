//! The states of a world, and which states follow one.
//!
//! A state is a short list of numbers:
//!
//! ```text
//! [ each node's state | what clients may be told | what went wrong | each client's next call | messages on their way … ]
//! ```
//!
//! Clients are as fast as can be: a request reaches its node at the moment of the call, and the client has the answer as soon as it
//! leaves. Slower ones see nothing that these don't: whatever overlaps for them, overlapping or not, has an order here.

mod successor;

use anachron_node::Answer;
use anachron_vocabulary::NodeId;

use crate::judged::Judged;
use crate::nodes::{Input, MessageId, Nodes};
use crate::plan::{Clocks, Judge, Plan};
use crate::report::Wrong;
use crate::sleep::Asleep;
use crate::spent::Spent;
use crate::steps::Steps;
use crate::table::spread;

/// What the search knows of its world.
pub(crate) struct World<'a> {
    pub(crate) steps: Steps<'a>,
    pub(crate) judged: Judged<'a>,
    pub(crate) plan: &'a Plan,
    /// Each client's calls.
    by_client: Vec<Vec<u16>>,
    /// What messages can still do, unless all are kept.
    pub(crate) spent: Option<Spent>,
    /// True if deliveries [sleep](crate::sleep) where their result is found on another way.
    pub(crate) may_sleep: bool,
    /// The number of the state that is looked at.
    number: u32,
    /// Its fingerprint, unless links keep their order.
    looked_at: u64,
    /// The states that follow those that were looked at, one behind the other.
    next: Vec<u32>,
    pub(crate) follow: Vec<Follows>,
    /// What is wrong in one of them, and the way there.
    pub(crate) wrong: Option<(u32, Wrong)>,
    /// True if any client was ever answered.
    pub(crate) answered: bool,
    /// The places of the messages that a step takes away; kept for its capacity.
    gone: Vec<usize>,
    /// How many messages were met on each link: for one state at a time.
    on_link: Vec<u32>,
}

/// A state that follows another.
#[derive(Clone, Copy, Default)]
pub(crate) struct Follows {
    /// Where its words end.
    pub(crate) end: usize,
    /// The number of the state that it follows.
    pub(crate) before: u32,
    /// Why it follows, in one word.
    pub(crate) way: u32,
    pub(crate) asleep: Asleep,
    /// Of two states with different fingerprints something differs. That two different states have one is as likely as that one of
    /// 2^64 is drawn twice.
    pub(crate) fingerprint: u64,
}

/// What happens next, to one node.
struct Event {
    node: usize,
    input: Input,
    /// The number of the node's step, or [`LOST`].
    step: usize,
    /// The message that has arrived, by its place among those on their way.
    taken: Option<usize>,
    /// What it adds to the word of what went wrong.
    cost: u32,
    /// The call that is made.
    call: Option<u16>,
    /// True if time has passed for other nodes, too.
    is_later: bool,
}

/// The node is down, and the message is lost.
const LOST: usize = usize::MAX;

// What stands in the word of what went wrong: how many timers went off, crashes and commands there were.
const TIMEOUT: u32 = 1;
const CRASH: u32 = 1 << 8;
const COMMAND: u32 = 1 << 16;

impl<'a> World<'a> {
    pub(crate) fn new(
        nodes: &'a mut dyn Nodes,
        judge: &'a mut dyn Judge,
        plan: &'a Plan,
        drops_spent: bool,
    ) -> Self {
        let clients = plan.calls.iter().map(|call| call.client + 1).max().unwrap_or(0);
        let calls_of = |client| {
            let calls = plan.calls.iter().enumerate().filter(move |(_, call)| call.client == client);
            calls.map(|(number, _)| u16::try_from(number).expect("few calls")).collect()
        };
        Self {
            steps: Steps::new(nodes),
            judged: Judged::new(judge),
            plan,
            by_client: (0..clients).map(calls_of).collect(),
            spent: drops_spent.then(Spent::default),
            may_sleep: drops_spent && !plan.links_keep_order,
            number: 0,
            looked_at: 0,
            next: Vec::new(),
            follow: Vec::new(),
            wrong: None,
            answered: false,
            gone: Vec::new(),
            on_link: vec![0; usize::from(plan.nodes).pow(2)],
        }
    }

    /// All nodes have started, and nothing else has happened.
    pub(crate) fn first(&mut self) -> Vec<u32> {
        let mut state = vec![0; self.head()];
        let mut sent = Vec::new();
        for (node, state) in state.iter_mut().enumerate().take(self.nodes()) {
            let off = self.steps.off(node);
            let number = self.steps.number(off, Input::Boot);
            let step = self.steps.get(number);
            *state = step.next;
            sent.extend_from_slice(self.steps.sends(step));
        }
        sent.retain(|&message| self.matters(&state, message));
        state.extend(sent);
        state
    }

    // The places of a state's words.

    fn nodes(&self) -> usize {
        usize::from(self.plan.nodes)
    }

    fn judge_at(&self) -> usize {
        self.nodes()
    }

    fn spent_at(&self) -> usize {
        self.nodes() + 1
    }

    fn client_at(&self, client: usize) -> usize {
        self.nodes() + 2 + client
    }

    /// How many words stand before the messages.
    pub(crate) fn head(&self) -> usize {
        self.client_at(self.by_client.len())
    }

    /// False for a message that is spent while nodes are in these states.
    #[inline]
    fn matters(&mut self, states: &[u32], message: u32) -> bool {
        match &mut self.spent {
            Some(spent) => spent.matters(&mut self.steps, states, message),
            None => true,
        }
    }

    pub(crate) fn fingerprint(&mut self, state: &[u32]) -> u64 {
        let (head, messages) = state.split_at(self.head());
        let head =
            head.iter().zip(1..).fold(0_u64, |sum, (&word, place)| sum.wrapping_add(placed(place, word)));
        if !self.plan.links_keep_order {
            // A sum: whatever order they stand in.
            return messages.iter().fold(head, |sum, &message| sum.wrapping_add(placed(0, message)));
        }
        self.on_link.fill(0);
        messages.iter().fold(head, |sum, &message| {
            let (from, to) = self.steps.ends(message);
            let before = &mut self.on_link[from * usize::from(self.plan.nodes) + to];
            *before += 1;
            sum.wrapping_add(placed(1 << 16 | u64::from(*before), message))
        })
    }

    /// The words of the states in [`follow`](Self::follow).
    pub(crate) fn followers(&self) -> impl Iterator<Item = (&[u32], Follows)> {
        let mut start = 0;
        self.follow.iter().map(move |&follows| {
            let words = &self.next[start..follows.end];
            start = follows.end;
            (words, follows)
        })
    }

    pub(crate) fn forget_followers(&mut self) {
        self.next.clear();
        self.follow.clear();
    }

    /// Adds the states that follow the one with this number to [`follow`](Self::follow). Says how many steps it has, sleeping ones
    /// included.
    pub(crate) fn look(&mut self, state: &[u32], number: u32, found: &Follows) -> usize {
        let earlier = self.follow.len();
        (self.number, self.looked_at) = (number, found.fingerprint);
        let sleeping = self.deliveries(state, found.asleep);
        self.timeouts(state);
        let gone_wrong = state[self.spent_at()];
        for node in 0..self.nodes() {
            let life = self.steps.life(state[node]);
            if !life.is_up {
                self.go(state, node, Input::Boot, 0);
                continue;
            }
            if life.syncs {
                self.go(state, node, Input::Sync, 0);
            }
            if (gone_wrong >> 8 & 0xFF) < u32::from(self.plan.bounds.crashes) {
                self.go(state, node, Input::Crash, CRASH);
            }
        }
        let command = (gone_wrong >> 16) as usize;
        if let Some(node) = self.plan.commands.get(command).map(|node| node.index())
            && self.steps.life(state[node]).is_up
        {
            let number = u16::try_from(command).expect("few commands");
            self.go(state, node, Input::Command(number), COMMAND);
        }
        self.calls(state);
        self.follow.len() - earlier + sleeping
    }

    fn look_at(&mut self, state: &[u32]) {
        if !self.plan.links_keep_order {
            self.looked_at = self.fingerprint(state);
        }
    }

    /// Each message on its way arrives, but for those that sleep. Returns how many do.
    fn deliveries(&mut self, state: &[u32], asleep: Asleep) -> usize {
        let mut sleeping = 0;
        let messages = &state[self.head()..];
        for (at, &message) in messages.iter().enumerate() {
            let ends = self.steps.ends(message);
            if self.plan.links_keep_order
                && messages[..at].iter().any(|&earlier| self.steps.ends(earlier) == ends)
            {
                continue;
            }
            let (node, input) = (ends.1, Input::Message(MessageId(message)));
            let mut event =
                Event { node, input, step: LOST, taken: Some(at), cost: 0, call: None, is_later: false };
            if self.steps.life(state[node]).is_up {
                event.step = self.steps.number(state[node], input);
                let known = self.steps.get(event.step);
                // What changes nothing may as well stay on its way, unless others wait behind it. Of two that are the same, one is enough.
                if !self.plan.links_keep_order && (known.is_nothing() || messages[..at].contains(&message)) {
                    continue;
                }
                if asleep.has(at, node) && !known.tells {
                    sleeping += 1;
                    continue;
                }
            } else if !self.plan.links_keep_order {
                continue;
            }
            self.add(state, &event);
        }
        sleeping
    }

    /// A timer goes off.
    fn timeouts(&mut self, state: &[u32]) {
        if state[self.spent_at()] & 0xFF >= u32::from(self.plan.bounds.timeouts) {
            return;
        }
        let due = |world: &Self, node: usize| world.steps.glance(state[node]).due;
        match self.plan.clocks {
            Clocks::Own => {
                for node in 0..self.nodes() {
                    if self.steps.life(state[node]).has_timer {
                        self.go(state, node, Input::Timer, TIMEOUT);
                    }
                }
            }
            Clocks::Shared => {
                let Some(first) = (0..self.nodes()).filter_map(|node| due(self, node)).min() else { return };
                let mut later = state.to_vec();
                let moment = Input::Wait(self.steps.nodes.moment(first));
                for node in 0..self.nodes() {
                    if self.steps.glance(state[node]).now < first {
                        let number = self.steps.number(state[node], moment);
                        later[node] = self.steps.get(number).next;
                        self.meet(state[node], number);
                    }
                }
                self.look_at(&later);
                for node in 0..self.nodes() {
                    if due(self, node) == Some(first) {
                        let step = self.steps.number(later[node], Input::Timer);
                        let input = Input::Timer;
                        self.add(
                            &later,
                            &Event {
                                node,
                                input,
                                step,
                                taken: None,
                                cost: TIMEOUT,
                                call: None,
                                is_later: true,
                            },
                        );
                    }
                }
                self.look_at(state);
            }
        }
    }

    /// Each client that waits for nothing makes its next call.
    fn calls(&mut self, state: &[u32]) {
        for client in 0..self.by_client.len() {
            let word = state[self.client_at(client)];
            if word & 1 != 0 {
                continue;
            }
            let Some(&call) = self.by_client[client].get((word >> 1) as usize) else { continue };
            for at in 0..self.plan.calls[usize::from(call)].nodes.len() {
                let node = self.plan.calls[usize::from(call)].nodes[at].index();
                if self.steps.life(state[node]).is_up {
                    let input = Input::Request(call);
                    let step = self.steps.number(state[node], input);
                    if !self.is_turned_away(step, call) {
                        let call = Some(call);
                        self.add(
                            state,
                            &Event { node, input, step, taken: None, cost: 0, call, is_later: false },
                        );
                    }
                }
            }
        }
    }

    fn go(&mut self, state: &[u32], node: usize, input: Input, cost: u32) {
        let step = self.steps.number(state[node], input);
        self.add(state, &Event { node, input, step, taken: None, cost, call: None, is_later: false });
    }

    /// Notes that a node took a step.
    #[inline]
    fn meet(&mut self, before: u32, step: usize) {
        if self.steps.meet(step)
            && let Some(spent) = &mut self.spent
        {
            let after = self.steps.get(step).next;
            spent.follows(&mut self.steps, before, after);
        }
    }

    /// True if a node only refuses a call: the client has asked the wrong one, and might as well not have asked.
    fn is_turned_away(&self, step: usize, call: u16) -> bool {
        let refused = |&(answered, answer): &(u16, u16)| {
            answered == call && matches!(self.steps.nodes.answer(answer), Answer::Refused(_))
        };
        self.steps.get(step).only_answers && self.steps.whole(step).answers.iter().any(refused)
    }

    /// What a word says of why a state follows.
    pub(crate) fn unpacked(&self, way: u32) -> (usize, Input) {
        let (node, number) = ((way >> 16 & 0xFFF) as usize, u16::try_from(way & 0xFFFF).expect("16 bits"));
        match way >> 28 {
            1 => (node, Input::Boot),
            2 => (node, Input::Crash),
            3 => (node, Input::Sync),
            4 => (node, Input::Timer),
            5 => {
                let message = way & 0xFFF_FFFF;
                (self.steps.ends(message).1, Input::Message(MessageId(message)))
            }
            6 => (node, Input::Request(number)),
            _ => (node, Input::Command(number)),
        }
    }
}

/// What a word adds to a fingerprint. Messages have the place zero, whatever order they stand in.
#[inline]
fn placed(place: u64, word: u32) -> u64 {
    spread(place << 32 | u64::from(word))
}

/// Why a state follows another, in one word.
fn way(node: usize, input: Input) -> u32 {
    let node = u32::from(NodeId::from_index(node).0);
    input.packed() | if matches!(input, Input::Message(_)) { 0 } else { node << 16 }
}
