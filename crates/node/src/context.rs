//! The context through which a replica reads its clocks and emits effects.

use std::panic::Location;

use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use crate::{
    Answer, Call, CallLog, ClockReads, Position, Random, Refusal, Replica, RequestId, StepClocks, StepFact,
    VersionFact,
};

/// An action requested by a replica. The driver applies effects in order after the handler returns.
pub enum Effect<R: Replica> {
    /// Sends a message to one node, which may be the sender itself.
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: R::Message,
    },
    /// Sends a message to every other node, in ID order.
    Multicast {
        /// The message.
        message: R::Message,
    },
    /// Responds to a client's request.
    Reply {
        /// The request.
        to: RequestId,
        /// The response.
        answer: Answer,
    },
    /// Sends a message once the journal is durable up to `position`. The message is discarded if the node
    /// crashes first.
    SendAfterSync {
        /// The journal position that must be durable first.
        position: Position,
        /// The receiver.
        to: NodeId,
        /// The message.
        message: R::Message,
    },
    /// Responds once the journal is durable up to `position`. The response is discarded if the node crashes
    /// first.
    ReplyAfterSync {
        /// The journal position that must be durable first.
        position: Position,
        /// The request.
        to: RequestId,
        /// The response.
        answer: Answer,
    },
    /// Sets a timer, replacing any previous deadline.
    SetTimer {
        /// The timer.
        timer: R::Timer,
        /// The delay, measured by the node's monotonic clock.
        after: VirtualDuration,
    },
    /// Cancels a timer. Does nothing if the timer is not set.
    CancelTimer {
        /// The timer.
        timer: R::Timer,
    },
    /// Appends a record to the journal. The record is durable only once a later sync has completed.
    Append(R::Record),
    /// Makes all records appended so far durable, then calls [`Replica::on_synced`].
    Sync,
    /// Sends a note to the observer. Does not affect the fingerprint.
    Note(String),
    /// Reports an invariant violation to the observer. Does not affect the fingerprint.
    Broken {
        /// The invariant's name, such as `Election Safety`.
        invariant: &'static str,
        /// A description of the violation.
        text: String,
    },
}

/// The reason why a node does nothing in response to an operator's command.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum IgnoredCommand {
    /// The strategy has no such command.
    Unsupported,
    /// Only the leader acts on the command.
    NotLeader,
    /// Another reason, such as `the node is not a member`.
    Because(&'static str),
}

/// A handler's access to the node's clocks, random stream and effect buffer.
pub struct Context<'a, R: Replica> {
    node: NodeId,
    nodes: u16,
    clocks: StepClocks<'a>,
    observed: bool,
    appended: &'a mut Position,
    random: &'a mut Random,
    effects: &'a mut Vec<Effect<R>>,
    /// The arguments of each call to [`sometimes`](Self::sometimes), if the driver collects coverage.
    coverage: Option<&'a mut Vec<(&'static str, bool)>>,
    /// The facts of this step, if an observer wants them.
    facts: Option<&'a mut Vec<StepFact>>,
    wants_reasons: bool,
    /// What this step has done with versions, if that is checked or measured.
    version_facts: Option<&'a mut Vec<VersionFact>>,
    ignored_command: Option<IgnoredCommand>,
    /// The calls of this step, if the run is being explained.
    calls: Option<&'a CallLog>,
    /// The number of the simulation step, for the condition of a debugger's breakpoint.
    step: u64,
}

/// The values from which a driver builds the [`Context`] for one step.
pub struct ContextParts<'a, R: Replica> {
    /// The node that takes the step.
    pub node: NodeId,
    /// The number of nodes in the cluster. Their IDs start at 0.
    pub nodes: u16,
    /// The node's monotonic clock.
    pub now: VirtualTime,
    /// The node's wall clock in nanoseconds. It may jump in either direction.
    pub wall_clock: i64,
    /// Whether an observer wants notes.
    pub observed: bool,
    /// The number of records ever appended to the journal. [`Context::append`] increments it.
    pub appended: &'a mut Position,
    /// The node's random stream.
    pub random: &'a mut Random,
    /// The buffer that receives the effects, in order.
    pub effects: &'a mut Vec<Effect<R>>,
}

impl<'a, R: Replica> Context<'a, R> {
    /// Creates the context for one step. Only drivers need to call this.
    pub fn new(parts: ContextParts<'a, R>) -> Self {
        let ContextParts { node, nodes, now, wall_clock, observed, appended, random, effects } = parts;
        Self {
            node,
            nodes,
            clocks: StepClocks { monotonic: now, wall: wall_clock, reads: None },
            observed,
            appended,
            random,
            effects,
            coverage: None,
            facts: None,
            wants_reasons: false,
            version_facts: None,
            ignored_command: None,
            calls: None,
            step: 0,
        }
    }

    /// Collects the calls to [`sometimes`](Self::sometimes) in `buffer`. Only drivers need to call this.
    #[must_use]
    pub fn with_coverage(self, buffer: &'a mut Vec<(&'static str, bool)>) -> Self {
        Self { coverage: Some(buffer), ..self }
    }

    /// Collects the calls to [`fact`](Self::fact) in `buffer`, if there is one. Only drivers need to call this.
    #[must_use]
    pub fn with_facts(self, buffer: Option<&'a mut Vec<StepFact>>) -> Self {
        Self { facts: buffer, ..self }
    }

    /// Sets whether the calls to [`reasons`](Self::reasons) are collected with the facts. Only drivers need to call this.
    #[must_use]
    pub fn with_reasons(self, wants_reasons: bool) -> Self {
        Self { wants_reasons, ..self }
    }

    /// Returns the argument of [`with_reasons`](Self::with_reasons), for the context of a wrapped replica.
    pub fn wants_reasons(&self) -> bool {
        self.wants_reasons
    }

    /// Collects the calls to [`version_fact`](Self::version_fact) in `buffer`, if there is one.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    #[must_use]
    pub fn with_version_facts(self, buffer: Option<&'a mut Vec<VersionFact>>) -> Self {
        Self { version_facts: buffer, ..self }
    }

    /// Records the replica's reads of its clocks in `reads`, if that is given.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    #[must_use]
    pub fn with_clock_reads(self, reads: Option<&'a ClockReads>) -> Self {
        Self { clocks: StepClocks { reads, ..self.clocks }, ..self }
    }

    /// Sets the number of the simulation step, and the buffer that collects its calls.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    #[must_use]
    pub fn in_step(self, (step, calls): (u64, Option<&'a CallLog>)) -> Self {
        Self { calls, step, ..self }
    }

    /// Returns the argument of [`in_step`](Self::in_step), for the context of a wrapped replica.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn traced_step(&self) -> (u64, Option<&'a CallLog>) {
        (self.step, self.calls)
    }

    /// Runs `forward`, whose calls only pass on those of a wrapped replica, and so are not cited.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn forwarding<T>(&mut self, forward: impl FnOnce(&mut Self) -> T) -> T {
        let calls = self.calls.take();
        let result = forward(self);
        self.calls = calls;
        result
    }

    /// Returns the clocks without counting that as a read, for the context of a wrapped replica.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn step_clocks(&self) -> StepClocks<'a> {
        self.clocks
    }

    /// Returns what the context of a wrapped replica borrows from this one: the random stream and the buffers for facts.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn shared_parts(
        &mut self,
    ) -> (&mut Random, Option<&mut Vec<StepFact>>, Option<&mut Vec<VersionFact>>) {
        (self.random, self.facts.as_deref_mut(), self.version_facts.as_deref_mut())
    }

    /// Returns this node's ID.
    pub fn me(&self) -> NodeId {
        self.node
    }

    /// Returns the number of nodes in the cluster.
    pub fn nodes(&self) -> usize {
        usize::from(self.nodes)
    }

    /// Returns all other nodes, in ID order.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<R> {
        let me = self.node;
        (0..self.nodes).map(NodeId).filter(move |&node| node != me)
    }

    /// Returns the node's monotonic clock.
    ///
    /// It never goes backwards while the node is up, but it may drift and is unrelated to other nodes'
    /// clocks. After a restart it may be earlier than, equal to or much later than before.
    pub fn now(&self) -> VirtualTime {
        self.clocks.read_monotonic()
    }

    /// Returns the node's wall clock in nanoseconds. It may be skewed, drift, and jump in either direction.
    pub fn wall_clock(&self) -> i64 {
        self.clocks.read_wall()
    }

    /// Returns the node's random stream.
    pub fn random(&mut self) -> &mut Random {
        self.random
    }

    /// Constructs an effect in place in the buffer. `push` would build it on the stack and then copy it.
    #[inline(always)]
    #[allow(clippy::inline_always)] // otherwise a sweep takes 1% more instructions
    #[track_caller]
    fn emit(&mut self, effect: impl FnOnce() -> Effect<R>) {
        // A loop that keeps sending would otherwise use up the memory before anything could name it.
        const MAX_EFFECTS: usize = 1_000_000;
        assert!(
            self.effects.len() < MAX_EFFECTS,
            "one step has a million effects, so the replica probably loops"
        );
        self.effects.extend(std::iter::once_with(effect));
        if let Some(calls) = self.calls {
            Self::log_call(calls, self.effects, Location::caller());
        }
    }

    #[cold]
    #[inline(never)]
    fn log_call(calls: &CallLog, effects: &[Effect<R>], location: &'static Location<'static>) {
        calls.extend(effects.last().map(|effect| Call::new(effect, location)));
    }

    /// Sends `message` to `to`.
    #[track_caller]
    pub fn send(&mut self, to: NodeId, message: R::Message) {
        self.emit(|| Effect::Send { to, message });
    }

    /// Sends `message` to every other node.
    #[track_caller]
    pub fn multicast(&mut self, message: R::Message) {
        self.emit(|| Effect::Multicast { message });
    }

    /// Responds to a request.
    #[track_caller]
    pub fn reply(&mut self, to: RequestId, answer: Answer) {
        self.emit(|| Effect::Reply { to, answer });
    }

    /// Rejects a request, which guarantees that it has no effect.
    #[track_caller]
    pub fn refuse(&mut self, to: RequestId, reason: Refusal) {
        self.reply(to, Answer::Refused(reason));
    }

    /// Sends `message` once the journal is durable up to `position`.
    #[track_caller]
    pub fn send_after_sync(&mut self, position: Position, to: NodeId, message: R::Message) {
        self.emit(|| Effect::SendAfterSync { position, to, message });
    }

    /// Responds to a request once the journal is durable up to `position`.
    #[track_caller]
    pub fn reply_after_sync(&mut self, position: Position, to: RequestId, answer: Answer) {
        self.emit(|| Effect::ReplyAfterSync { position, to, answer });
    }

    /// Sets a timer to fire once `after` has elapsed on the local clock, replacing any previous deadline.
    #[track_caller]
    pub fn set_timer(&mut self, timer: R::Timer, after: VirtualDuration) {
        self.emit(|| Effect::SetTimer { timer, after });
    }

    /// Cancels a timer.
    #[track_caller]
    pub fn cancel_timer(&mut self, timer: R::Timer) {
        self.emit(|| Effect::CancelTimer { timer });
    }

    /// Appends a record to the journal and returns the position after it. The record is not durable until it
    /// is synced.
    #[track_caller]
    pub fn append(&mut self, record: R::Record) -> Position {
        self.appended.0 += 1;
        self.emit(|| Effect::Append(record));
        *self.appended
    }

    /// Returns the position after the last appended record.
    pub fn appended(&self) -> Position {
        *self.appended
    }

    /// Starts a sync of all records appended so far.
    #[track_caller]
    pub fn sync(&mut self) {
        self.emit(|| Effect::Sync);
    }

    /// Returns whether an observer wants notes. A replica that wraps another needs this to build the inner
    /// context.
    pub fn observed(&self) -> bool {
        self.observed
    }

    /// Sends a note to the observer. `text` is called only if an observer wants notes.
    #[track_caller]
    pub fn note(&mut self, text: impl FnOnce() -> String) {
        if self.observed {
            self.emit(|| Effect::Note(text()));
        }
    }

    /// States a fact that helps to explain a violation. This is optional, and does not affect the run or its fingerprint.
    /// `fact` is called only if the nodes' state is being traced.
    #[inline]
    pub fn fact(&mut self, fact: impl FnOnce() -> StepFact) {
        if let Some(facts) = &mut self.facts {
            facts.push(fact());
        }
    }

    /// States why the node waits or rejects a message, for the account of a script's step. Without such facts, the account gives no
    /// reason. `facts` is called only in a script, because a timed run may have thousands of open requests in each step.
    ///
    /// ```ignore
    /// cx.reasons(|_| [StepFact::OutdatedTerm]);
    /// ```
    #[inline]
    pub fn reasons<I: IntoIterator<Item = StepFact>>(&mut self, facts: impl FnOnce(&Self) -> I) {
        if self.wants_reasons {
            self.collect_reasons(facts);
        }
    }

    /// Only scripts want reasons. Inlining their code would make a replica's handlers too large to be inlined themselves.
    #[cold]
    #[inline(never)]
    fn collect_reasons<I: IntoIterator<Item = StepFact>>(&mut self, facts: impl FnOnce(&Self) -> I) {
        for fact in facts(self) {
            self.fact(|| fact);
        }
    }

    /// States what this step has done with versions. `fact` is called only if they are checked or measured.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    #[inline]
    pub fn version_fact(&mut self, fact: impl FnOnce() -> VersionFact) {
        if let Some(facts) = &mut self.version_facts {
            facts.push(fact());
        }
    }

    /// States a fact about each message that this step has sent so far. `fact` also receives the position that the message waits for.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    #[inline]
    pub fn version_facts_of_sends(&mut self, fact: impl Fn(NodeId, Position, &R::Message) -> VersionFact) {
        let peers = self.peers();
        let Some(facts) = &mut self.version_facts else { return };
        let peers: Vec<NodeId> = peers.collect();
        for effect in self.effects.iter() {
            match effect {
                Effect::Send { to, message } => facts.push(fact(*to, Position(0), message)),
                Effect::SendAfterSync { position, to, message } => facts.push(fact(*to, *position, message)),
                Effect::Multicast { message } => {
                    facts.extend(peers.iter().map(|&to| fact(to, Position(0), message)));
                }
                _ => {}
            }
        }
    }

    /// Records that the run has reached `state` if `condition` is true. This does not affect the run.
    ///
    /// A fault-injection campaign reports how many runs reached each state, and warns about any state that no
    /// run reached. List the state in [`Replica::SOMETIMES`] to get the warning even if this call is never
    /// executed.
    ///
    /// ```ignore
    /// cx.sometimes("log truncated", conflict_index <= self.log.last_index());
    /// ```
    pub fn sometimes(&mut self, state: &'static str, condition: bool) {
        if let Some(coverage) = &mut self.coverage {
            coverage.push((state, condition));
        }
    }

    /// Reports that the operator's command that is being handled has no effect, so that the run does not claim to have tested it.
    pub fn ignore_command(&mut self, reason: IgnoredCommand) {
        self.ignored_command = Some(reason);
    }

    /// Returns the argument of [`ignore_command`](Self::ignore_command). Only drivers need to call this.
    pub fn ignored_command(&self) -> Option<IgnoredCommand> {
        self.ignored_command
    }

    /// Reports that the node has detected an invariant violation. Runs, sweeps and campaigns list it under
    /// the invariant's name.
    ///
    /// ```ignore
    /// cx.report_violation("Election Safety", format!("{from} is also the leader of term {term}"));
    /// ```
    #[track_caller]
    pub fn report_violation(&mut self, invariant: &'static str, text: impl Into<String>) {
        self.emit(|| Effect::Broken { invariant, text: text.into() });
    }
}
