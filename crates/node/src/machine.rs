//! A single node outside the simulator: its replica, disk, timers and clocks, advanced one input at a time.
//!
//! ```text
//! machine.step(|replica, cx| replica.on_client(request, cx))   → [append, sync, send after sync]
//! machine.apply_effect(effect), for each effect                → no output yet
//! machine.complete_sync(position)                              → [send]
//! ```
//!
//! The scripted [driver](crate::driver) and the model checker (`anachron-explore`) run nodes this way. The
//! caller must apply all effects of a step before the next step.

use anachron_vocabulary::{NodeId, VirtualTime};

use crate::{Answer, Context, ContextParts, Disk, Effect, Position, Random, Replica, RequestId};

/// A replica with its disk, timers and clocks.
pub struct Machine<R: Replica> {
    /// The node's ID.
    pub node: NodeId,
    /// The number of nodes in the cluster.
    pub nodes: u16,
    /// The state machine, or `None` while the node is down.
    pub replica: Option<R>,
    /// The pending timers and their deadlines, in the order they were set.
    pub timers: Vec<(R::Timer, VirtualTime)>,
    /// The target position of each sync in progress, oldest first.
    pub syncing: Vec<Position>,
    /// The journal's records, both synced and unsynced.
    pub journal: Vec<R::Record>,
    /// The number of records ever written, including those lost in crashes, so positions are never reused.
    pub written: Position,
    /// The position up to which the journal is durable. Never exceeds `written`.
    pub synced: Position,
    /// Whether the next boot finds a partly written record.
    pub torn_tail: bool,
    /// Outputs that are waiting for the journal to be durable up to a position, oldest first.
    pub waiting: Vec<(Position, Output<R::Message>)>,
    /// The monotonic clock.
    pub now: VirtualTime,
    /// The wall clock minus the monotonic clock, in nanoseconds.
    pub wall_offset: i64,
    /// The node's random stream.
    pub random: Random,
    /// Whether to produce the replica's notes.
    pub observed: bool,
}

/// An effect that is visible outside the node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Output<M> {
    /// A message to one node.
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: M,
    },
    /// A message to every other node.
    Multicast {
        /// The message.
        message: M,
    },
    /// A response to a client.
    Reply {
        /// The request.
        to: RequestId,
        /// The response.
        answer: Answer,
    },
    /// A note for the observer.
    Note(String),
    /// An invariant violation that the replica detected.
    Broken {
        /// The invariant's name.
        invariant: &'static str,
        /// A description of the violation.
        text: String,
    },
}

impl<R: Replica> Machine<R> {
    /// Creates a node that is down and has an empty disk.
    pub fn new(node: NodeId, nodes: u16, random: Random) -> Self {
        Self {
            node,
            nodes,
            replica: None,
            timers: Vec::new(),
            syncing: Vec::new(),
            journal: Vec::new(),
            written: Position(0),
            synced: Position(0),
            torn_tail: false,
            waiting: Vec::new(),
            now: VirtualTime::ZERO,
            wall_offset: 0,
            random,
            observed: false,
        }
    }

    /// Starts the node from the contents of its disk, and returns the effects of booting.
    pub fn boot(&mut self, config: &R::Config) -> Vec<Effect<R>> {
        assert!(self.replica.is_none(), "cannot boot a node that is already running");
        let torn_tail = std::mem::take(&mut self.torn_tail);
        self.with_context(|replica, records, cx| {
            *replica = Some(R::boot(config, Disk { records, torn_tail }, cx));
        })
    }

    /// Runs one handler on the replica and returns its effects.
    pub fn step(&mut self, handler: impl FnOnce(&mut R, &mut Context<'_, R>)) -> Vec<Effect<R>> {
        self.with_context(|replica, _, cx| {
            handler(replica.as_mut().expect("a node must be up to take a step"), cx);
        })
    }

    fn with_context(
        &mut self,
        handler: impl FnOnce(&mut Option<R>, &[R::Record], &mut Context<'_, R>),
    ) -> Vec<Effect<R>> {
        let mut effects = Vec::new();
        // `written` advances only when the effects are applied.
        let mut appended = self.written;
        let mut cx = Context::new(ContextParts {
            node: self.node,
            nodes: self.nodes,
            now: self.now,
            wall_clock: i64::try_from(self.now.0).unwrap_or(i64::MAX).saturating_add(self.wall_offset),
            observed: self.observed,
            appended: &mut appended,
            random: &mut self.random,
            effects: &mut effects,
        });
        handler(&mut self.replica, &self.journal, &mut cx);
        effects
    }

    /// Applies an effect to the node's local state, and returns any output that is ready to leave the node.
    pub fn apply_effect(&mut self, effect: Effect<R>) -> Option<Output<R::Message>> {
        match effect {
            Effect::Send { to, message } => return Some(Output::Send { to, message }),
            Effect::Multicast { message } => return Some(Output::Multicast { message }),
            Effect::Reply { to, answer } => return Some(Output::Reply { to, answer }),
            Effect::SendAfterSync { position, to, message } => {
                return self.after_sync(position, Output::Send { to, message });
            }
            Effect::ReplyAfterSync { position, to, answer } => {
                return self.after_sync(position, Output::Reply { to, answer });
            }
            Effect::Note(text) => return Some(Output::Note(text)),
            Effect::Broken { invariant, text } => return Some(Output::Broken { invariant, text }),
            Effect::SetTimer { timer, after } => {
                self.timers.retain(|(pending, _)| *pending != timer);
                self.timers.push((timer, self.now + after));
            }
            Effect::CancelTimer { timer } => self.timers.retain(|(pending, _)| *pending != timer),
            Effect::Append(record) => {
                self.written.0 += 1;
                self.journal.push(record);
            }
            // A sync covers only the records appended before it, even within one step.
            Effect::Sync => self.syncing.push(self.written),
        }
        None
    }

    fn after_sync(&mut self, position: Position, output: Output<R::Message>) -> Option<Output<R::Message>> {
        if position <= self.synced {
            return Some(output);
        }
        self.waiting.push((position, output));
        None
    }

    /// Fires a timer: removes it, advances the clock to at least its deadline, and runs the handler.
    pub fn fire(&mut self, timer: R::Timer) -> Vec<Effect<R>> {
        let index = self
            .timers
            .iter()
            .position(|(pending, _)| *pending == timer)
            .expect("a timer must be set before it fires");
        self.now = self.now.max(self.timers.remove(index).1);
        self.step(|replica, cx| replica.on_timer(timer, cx))
    }

    /// Completes all syncs up to `position` and returns the outputs that were waiting for them. The caller
    /// must then call [`Replica::on_synced`].
    pub fn complete_sync(&mut self, position: Position) -> Vec<Output<R::Message>> {
        self.syncing.retain(|&target| target > position);
        self.synced = self.synced.max(position);
        let waiting = std::mem::take(&mut self.waiting);
        let (ready, waiting): (Vec<_>, Vec<_>) =
            waiting.into_iter().partition(|(needed, _)| *needed <= position);
        self.waiting = waiting;
        ready.into_iter().map(|(_, output)| output).collect()
    }

    /// Returns the number of records that a crash could lose.
    pub fn unsynced(&self) -> usize {
        usize::try_from(self.written.0 - self.synced.0).expect("the journal fits in memory")
    }

    /// Crashes the node, keeping only the first `kept` unsynced records.
    pub fn crash(&mut self, kept: usize) {
        self.journal.truncate(self.journal.len() - self.unsynced() + kept);
        // Records that survive the crash are treated as durable.
        self.synced = self.written;
        self.syncing.clear();
        self.waiting.clear();
        self.timers.clear();
        self.replica = None;
    }
}
