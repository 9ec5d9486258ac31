//! Turns a transcript into the steps of a first draft, in more or less detail.
//!
//! An outline is short, but may not fail, because a script delivers its messages in another order. The exact form names every
//! message and timer, so it fails unless the timing matters, but it has to be shortened.

use anachron_sim::script::{MessageChoice, Reach, is_failure_timer};
use anachron_trace::Loss;
use anachron_vocabulary::{NodeId, OperationId, VirtualDuration, VirtualTime};

use super::draft::{Action, Step};
use super::transcript::{Input, Message, Moment, Transcript};

/// The shortest gap between two steps for which a draft has a `wait`.
const MIN_WAIT: VirtualDuration = VirtualDuration::millis(30);

/// How a draft tells the messages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Messages {
    /// All of them arrive at once.
    Unlimited,
    /// A step reaches the nodes that its messages have ever reached.
    Eventual,
    /// A step reaches the nodes that its messages have reached before the next step.
    Prompt,
    /// In addition, a later step delivers each message that arrives after that.
    Late,
    /// Each message has a step.
    Exact,
}

/// How a draft tells the timers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Timers {
    /// Each election that is won becomes a `timeout`.
    Elections,
    /// Each long gap becomes a `wait`.
    Waits,
    /// Each timer fires, and those that detect failures do so by `timeout`.
    Timeouts,
    /// Each timer fires.
    Exact,
}

/// The level of detail of a draft.
#[derive(Clone, Copy)]
pub(super) struct Detail {
    pub(super) messages: Messages,
    pub(super) timers: Timers,
    /// Whether a sync completes only in a step of its own.
    pub(super) holds_syncs: bool,
    /// Whether the draft starts after the first election.
    pub(super) is_elected: bool,
    pub(super) is_fifo: bool,
}

struct Teller<'a> {
    transcript: &'a Transcript,
    kept: &'a [bool],
    detail: Detail,
    steps: Vec<Step>,
    /// The index of the step that covers each moment.
    covered_by: Vec<Option<usize>>,
    /// The indices of the messages in flight, oldest first.
    in_flight: Vec<usize>,
    /// The operations that have a step, each with its client.
    called: Vec<(OperationId, usize)>,
    /// The operations whose responses are in flight, each with the node that has sent it.
    responses: Vec<(OperationId, NodeId)>,
    /// The moments of the network faults that have not ended.
    cuts: Vec<usize>,
    time: VirtualTime,
    has_had_leader: bool,
}

impl Transcript {
    /// Returns the steps for the moments that are `kept`.
    pub(super) fn retell(&self, kept: &[bool], detail: Detail) -> Vec<Step> {
        let mut teller = Teller {
            transcript: self,
            kept,
            detail,
            steps: Vec::new(),
            covered_by: vec![None; self.moments.len()],
            in_flight: Vec::new(),
            called: Vec::new(),
            responses: Vec::new(),
            cuts: Vec::new(),
            time: VirtualTime::ZERO,
            has_had_leader: !detail.is_elected,
        };
        for (index, moment) in self.moments.iter().enumerate().filter(|&(index, _)| kept[index]) {
            teller.tell(index, moment);
        }
        teller.deliver_responses(&|_| true);
        teller.steps
    }

    /// Returns the node that is the first to lead.
    pub(super) fn first_leader(&self) -> Option<NodeId> {
        self.moments.iter().find(|moment| moment.is_elected)?.node
    }
}

impl Teller<'_> {
    fn tell(&mut self, index: usize, moment: &Moment) {
        let before = self.steps.len();
        let inherited = moment.parent.and_then(|parent| self.covered_by[parent]);
        let mut step = match &moment.input {
            Input::Boot => None,
            Input::Request(operation) => self.request(index, *operation),
            Input::Message(message, loss) => self.message(index, *message, *loss, inherited),
            Input::Timer(label) => self.timer(moment, label),
            Input::Sync => match moment.node.filter(|_| self.detail.holds_syncs && inherited.is_some()) {
                Some(node) => Some(self.push(moment, Action::Sync(node))),
                None => inherited,
            },
            Input::Cut(actions) => {
                self.cuts.push(index);
                actions.iter().map(|action| self.push(moment, action.clone())).last()
            }
            Input::Mend => self.mend(moment),
            Input::Other(action) => Some(self.push(moment, action.clone())),
        };

        let is_first = moment.is_elected && !std::mem::replace(&mut self.has_had_leader, true);
        if let Some(node) = moment.node.filter(|_| moment.is_elected && !is_first && step.is_none())
            && self.detail.timers == Timers::Elections
            && !matches!(moment.input, Input::Boot)
        {
            step = Some(self.push(moment, Action::Timeout(node)));
            self.steps[before].reach.nodes = None;
        }

        self.covered_by[index] = step;
        let Some(step) = step else { return };
        let is_between_nodes = |&&message: &&usize| {
            self.transcript.messages[message].from != self.transcript.messages[message].to
        };
        self.in_flight.extend(moment.sends.iter().filter(is_between_nodes));
        if self.detail.messages == Messages::Exact && self.would_end_early(index) {
            self.steps[step].reach.without_reply = true;
            self.responses
                .extend(moment.responses.iter().filter_map(|&operation| Some((operation, moment.node?))));
        }
        let reach = &mut self.steps[step].reach;
        reach.without_sync |= self.detail.holds_syncs && moment.appends;
        reach.without_reply |= moment.loses_response && self.detail.messages != Messages::Unlimited;
    }

    /// Adds a step that reaches nobody so far, and returns its index.
    fn push(&mut self, moment: &Moment, action: Action) -> usize {
        let gap = moment.time.since(std::mem::replace(&mut self.time, moment.time));
        if self.detail.timers == Timers::Waits && gap >= MIN_WAIT && !self.steps.is_empty() {
            self.steps.push(Action::Wait(VirtualDuration::millis(gap.0.div_ceil(10_000_000) * 10)).into());
        }
        let nodes = (self.detail.messages != Messages::Unlimited).then(Vec::new);
        self.steps.push(Step { action, reach: Reach { nodes, ..Reach::default() } });
        self.steps.len() - 1
    }

    /// Returns the later moments that are kept.
    fn after(&self, index: usize) -> impl Iterator<Item = &Input> {
        let moments = self.transcript.moments.iter().zip(self.kept).skip(index + 1);
        moments.filter(|(_, is_kept)| **is_kept).map(|(moment, _)| &moment.input)
    }

    /// Returns whether an immediate response would put an operation before one that is concurrent with it in the run. That could
    /// change the kind of anomaly.
    fn would_end_early(&self, index: usize) -> bool {
        let calls = &self.transcript.calls;
        let mut ends =
            self.transcript.moments[index].responses.iter().filter_map(|operation| calls.get(operation)?.end);
        ends.any(|end| {
            self.after(index).any(|input| {
                matches!(input, Input::Request(other) if calls.get(other).is_some_and(|call| call.start < end)
                    && self.called.iter().all(|(called, _)| called != other))
            })
        })
    }

    /// Delivers the responses in flight to the operations whose ends are selected.
    fn deliver_responses(&mut self, is_due: &dyn Fn(VirtualTime) -> bool) {
        let calls = &self.transcript.calls;
        let is_due = |(operation, _): &mut (OperationId, NodeId)| {
            calls.get(operation).and_then(|call| call.end).is_some_and(is_due)
        };
        for (operation, node) in self.responses.extract_if(.., is_due) {
            let client = self.called.iter().find(|(called, _)| *called == operation);
            self.steps.extend(client.map(|&(_, client)| Action::Respond(node, client).into()));
        }
    }

    fn request(&mut self, index: usize, operation: OperationId) -> Option<usize> {
        let (moment, call) = (&self.transcript.moments[index], self.transcript.calls.get(&operation)?);
        let is_repeated =
            self.after(index).any(|input| matches!(input, Input::Request(other) if *other == operation));
        let is_refused =
            !moment.responses.is_empty() && !moment.loses_response && (is_repeated || call.has_failed);
        if is_refused && moment.sends.is_empty() && !moment.appends {
            return None;
        }

        self.deliver_responses(&|end| end <= call.start);
        let node = moment.node;
        let earlier = self.called.iter().find(|(other, _)| *other == operation).map(|&(_, client)| client);
        let has_moved_on =
            |client| self.called.iter().any(|&(other, own)| own == client && other > operation);
        let action = match earlier {
            Some(client) if has_moved_on(client) => return None,
            Some(client) => Action::Retry { client, node },
            None => {
                // A request that its client's next one has overtaken needs another client.
                let client = if has_moved_on(call.client) { usize::MAX - index } else { call.client };
                self.called.push((operation, client));
                Action::Call { client, key: call.key.clone(), operation: call.operation.clone(), node }
            }
        };
        Some(self.push(moment, action))
    }

    fn message(
        &mut self,
        index: usize,
        message: usize,
        loss: Option<Loss>,
        sender: Option<usize>,
    ) -> Option<usize> {
        let (transcript, messages) = (self.transcript, self.detail.messages);
        let (moment, Message { from, to, kind, .. }) =
            (&transcript.moments[index], &transcript.messages[message]);
        let sender = sender?;
        if from == to {
            return Some(sender);
        }

        let is_similar = |&&other: &&usize| {
            let other = &transcript.messages[other];
            (other.from, other.to) == (*from, *to) && other.kind == *kind
        };
        let older = self.in_flight.iter().take_while(|&&other| other != message).filter(is_similar).count();
        let choice = MessageChoice { kind: Some(kind.clone()), older };
        let link =
            Some((*from, *to, Some(choice).filter(|_| messages == Messages::Exact && !kind.is_empty())));
        let is_late = messages == Messages::Exact || sender + 1 < self.steps.len();
        let has_own_step = is_late && matches!(messages, Messages::Late | Messages::Exact);

        // A message that is never delivered is as good as lost, unless others wait behind it.
        if loss == Some(Loss::Dropped) {
            if self.detail.is_fifo && messages == Messages::Exact {
                self.in_flight.retain(|&other| other != message);
                self.push(moment, Action::Drop(link));
            }
            return None;
        }

        self.in_flight.retain(|&other| other != message);
        if has_own_step {
            let arrives_again =
                |input: &Input| matches!(input, Input::Message(other, None) if *other == message);
            if self.after(index).any(arrives_again) {
                self.push(moment, Action::Duplicate(link.clone()));
                self.in_flight.push(message);
            }
            return Some(self.push(moment, Action::Deliver(link)));
        }
        if let Some(nodes) =
            self.steps[sender].reach.nodes.as_mut().filter(|_| !is_late || messages == Messages::Eventual)
        {
            nodes.push(*to);
        }
        Some(sender)
    }

    fn timer(&mut self, moment: &Moment, label: &str) -> Option<usize> {
        let node = moment.node?;
        let name: String = label.chars().take_while(|&c| c.is_alphanumeric() || c == '_').collect();
        let action = match self.detail.timers {
            Timers::Elections | Timers::Waits => return None,
            _ if !self.has_had_leader && self.transcript.first_leader().is_some() => return None,
            Timers::Timeouts if is_failure_timer(label) && !moment.sends.is_empty() => Action::Timeout(node),
            _ => Action::Fire(node, if name.is_empty() { label.to_owned() } else { name }),
        };
        Some(self.push(moment, action))
    }

    /// Ends one network fault. A script can only end all of them, so the others begin again.
    fn mend(&mut self, moment: &Moment) -> Option<usize> {
        self.cuts.retain(|&cut| Some(cut) != moment.parent);
        self.push(moment, Action::Heal);
        for &cut in &self.cuts {
            if let Input::Cut(actions) = &self.transcript.moments[cut].input {
                self.steps.extend(actions.iter().cloned().map(Step::from));
            }
        }
        None
    }
}
