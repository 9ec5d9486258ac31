//! The [`Replica`] trait, which a replication strategy implements.

use std::fmt::Debug;
use std::hash::Hash;

use anachron_vocabulary::{Key, NodeId, OperatorCommand, Value, VirtualTime};

use crate::{
    AuditedLog, Claim, Context, Disk, DiskError, DiskErrorAction, IgnoredCommand, Position, Quorums, Request,
    RequestId, State, Summary,
};

/// Data that a client receives with a response and passes on with its next requests for that key, such as a version vector.
pub type ClientContext = std::sync::Arc<dyn std::any::Any + Send + Sync>;

/// The state machine of a replication strategy. Each node has one instance. Implement `boot`, `on_client`, `on_message`, `on_timer`,
/// `view` and `contents`. The other methods are optional.
///
/// Handlers must be deterministic: their effects may depend only on their arguments and `self`, so use
/// ordered maps. Messages, timers and records are hashed into the run's fingerprint, so their `Hash`
/// implementations must not depend on memory addresses.
pub trait Replica: Sized {
    /// The settings shared by all nodes, such as timeouts, modes and injected bugs.
    type Config: Clone;
    /// A message between nodes. It is cloned for multicasts and duplicates, so keep it small and share large
    /// payloads (`Arc<[Entry]>`).
    type Message: Clone + Hash + Debug;
    /// Identifies one of a node's timers. Setting a pending timer replaces its deadline.
    type Timer: Copy + Eq + Hash + Debug;
    /// A journal record.
    type Record: Clone + Hash + Debug;

    /// The roles that at most one node may have in a term, epoch, view or ballot.
    ///
    /// The invariant monitor reports a violation if two nodes have such a role in the same term. Timelines
    /// draw a node in such a role as the leader.
    const LEADING_ROLES: &'static [&'static str] = &["leader", "primary", "sequencer", "head"];

    /// Whether each journal record can be recovered independently of the ones before it.
    ///
    /// Any subset of the unsynced records may survive a crash. If this is `true`, the replica recovers all of
    /// the survivors. Otherwise it recovers only those before the first gap, as a log with sequence numbers
    /// and checksums would.
    const RECORDS_STAND_ALONE: bool = false;

    /// Whether the protocol keeps its guarantees when one node rejoins with an empty disk. If so, some runs of a
    /// campaign erase one node's disk once.
    const TOLERATES_DISK_LOSS: bool = false;

    /// The states that at least one run of a fault-injection campaign should reach. The replica reports
    /// reaching them with [`Context::sometimes`].
    const SOMETIMES: &'static [&'static str] = &[];

    /// Whether the simulator calls `context_for_client` and `on_client_context`.
    #[doc(hidden)] // internal, but `anachron` re-exports the trait
    const USES_CLIENT_CONTEXTS: bool = false;

    /// The timer that a script fires to make a leader start a new election, if the protocol allows that.
    #[doc(hidden)] // internal, but `anachron` re-exports the trait
    const REELECTION_TIMER: Option<Self::Timer> = None;

    /// Starts the node. The disk is empty the first time, and holds the surviving records after a crash. The
    /// monotonic clock has an arbitrary origin at each boot.
    fn boot(config: &Self::Config, disk: Disk<'_, Self::Record>, cx: &mut Context<'_, Self>) -> Self;

    /// Returns the journal of a node that has reached `term`, and whose log has one entry without a command for each of
    /// `entry_terms`. A script's `log` lines need this. The default, `None`, refuses such scripts.
    fn journal_with_log(term: u64, entry_terms: &[u64]) -> Option<Vec<Self::Record>> {
        let _ = (term, entry_terms);
        None
    }

    /// Handles a client's request.
    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>);

    /// Handles a message from a node. Messages may be delayed, duplicated or reordered.
    fn on_message(&mut self, from: NodeId, message: Self::Message, cx: &mut Context<'_, Self>);

    /// Handles a timer that has fired. The timer is no longer set.
    fn on_timer(&mut self, timer: Self::Timer, cx: &mut Context<'_, Self>);

    /// Called when the journal is durable up to `synced`. Messages and responses that were waiting for this
    /// sync have already been sent.
    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        let _ = (synced, cx);
    }

    /// Handles a sync that has failed because of a `failing-write` fault. The default stops the node.
    ///
    /// As on Linux, a later sync succeeds without writing the affected records, so a replica that continues
    /// must append them again.
    fn on_disk_error(&mut self, error: DiskError, cx: &mut Context<'_, Self>) -> DiskErrorAction {
        let _ = (error, cx);
        DiskErrorAction::Stop
    }

    /// Handles an operator's command. If it has no effect, call [`Context::ignore_command`], as the default does.
    fn on_operator(&mut self, command: OperatorCommand, cx: &mut Context<'_, Self>) {
        let _ = command;
        cx.ignore_command(IgnoredCommand::Unsupported);
    }

    /// Returns the workers of a cluster with `nodes` nodes: the nodes that hold leases on behalf of clients. Only the worker that
    /// received an acquire can release that lock. By default there are none.
    fn workers(config: &Self::Config, nodes: u16) -> Vec<NodeId> {
        let _ = (config, nodes);
        Vec::new()
    }

    /// Tells a [worker](Self::workers) whether the keep-alive has arrived that was due for the lock which it granted to `acquire`.
    /// Returns the local time at which the lease ends, or `None` if the worker does not hold it.
    ///
    /// With the setting `expire_leases`, this is called after a grant and then several times per lease.
    fn on_keep_alive_due(&mut self, acquire: RequestId, has_arrived: bool) -> Option<VirtualTime> {
        let _ = (acquire, has_arrived);
        None
    }

    /// Stops waiting for a lock on behalf of an earlier request that `request` supersedes.
    ///
    /// With the setting `release_locks`, this is called before each call of [`on_client`](Self::on_client).
    fn cancel_superseded(&mut self, request: &Request, cx: &mut Context<'_, Self>) {
        let _ = (request, cx);
    }

    /// Returns the context that accompanies the response which this step has sent to `request`.
    #[doc(hidden)] // internal, but `anachron` re-exports the trait
    fn context_for_client(&self, request: RequestId) -> Option<ClientContext> {
        let _ = request;
        None
    }

    /// Receives the context that accompanies a request, just before [`on_client`](Self::on_client).
    #[doc(hidden)] // internal, but `anachron` re-exports the trait
    fn on_client_context(&mut self, request: &Request, context: Option<&ClientContext>) {
        let _ = (request, context);
    }

    /// Returns the node's role, term and commit index, for invariants and timelines. Other nodes cannot read
    /// this summary.
    ///
    /// This is called after every step of a monitored run, so it should not format text.
    fn view(&self) -> View;

    /// Describes the rest of the node's state to an observer. Called only when the state is being traced or
    /// printed.
    ///
    /// In a trace, the values from [`contents`](Self::contents) are already included. A strategy can add
    /// details to them, such as timestamps.
    fn state(&self, state: &mut State) {
        let _ = state;
    }

    /// Returns the replica's entire state, which is usually `Some(self)`. The model checker then merges the states whose `Debug`
    /// output is equal, and not only those that had the same inputs. The output must show all that can affect a later step.
    fn whole_state(&self) -> Option<&dyn Debug> {
        None
    }

    /// Describes a message, for timelines and for following an operation through the cluster. Called only
    /// when messages are being traced, or when the model checker names a message.
    fn summary(message: &Self::Message) -> Summary {
        Summary::from_debug(message)
    }

    /// Returns the node's objects, ordered by key, to check that replicas converge. Values that are equal
    /// here must be indistinguishable to every later read.
    fn contents(&self) -> Vec<(Key, Value)>;

    /// Returns whether this node is a replica for `key`, and so must store it once the cluster is quiescent.
    /// The convergence check compares only the key's replicas.
    fn keeps(&self, key: Key) -> bool {
        let _ = key;
        true
    }

    /// Returns whether `node` is a member of the cluster, as far as this node knows. The checks after a run ask the leader, and
    /// skip the nodes that are not members.
    fn has_member(&self, node: NodeId) -> bool {
        let _ = node;
        true
    }

    /// Returns the node's progress through the sequence of updates that all nodes must apply, or `None` if
    /// the strategy does not guarantee such a sequence.
    ///
    /// An observer uses this to detect nodes that apply different updates (Raft's State Machine Safety, or
    /// total order in a broadcast).
    fn applied(&self) -> Option<Applied> {
        None
    }

    /// Calls `claim` once for each commitment that an outgoing message makes.
    ///
    /// This is called for every message between nodes in a monitored run, so it should not format text.
    fn claims(&self, message: &Self::Message, to: NodeId, claim: &mut dyn FnMut(Claim)) {
        let _ = (message, to, claim);
    }

    /// Returns whether the node's state still supports a message that it has sent, or `None` if the message promises nothing.
    ///
    /// A campaign asks this about recent messages, after later steps and restarts. State what the message holds and what it forbids,
    /// because a comparison of epochs alone lets any later epoch excuse a loss. For example, a vote that carries the voter's log
    /// holds that log's committed entries for good, and forbids any change to the log until the voter has joined the new epoch.
    fn upholds(&self, message: &Self::Message, to: NodeId) -> Option<bool> {
        let _ = (message, to);
        None
    }

    /// Returns how many of `nodes` nodes must take part in an operation. A campaign checks this at each response. The numbers may
    /// depend on the state: a request is exempt if they change while it is open. See also [`Quorums::follows_members`].
    fn quorums(&self, config: &Self::Config, nodes: usize) -> Quorums {
        let _ = (config, nodes);
        Quorums::NONE
    }

    /// Returns whether this node, such as a controller, would now let `node` take over without asking others for their logs.
    ///
    /// A campaign checks that the [`log_length`](Self::log_length) of such a node reaches the highest [`View::commit`] so far.
    fn may_promote(&self, node: NodeId) -> bool {
        let _ = node;
        false
    }

    /// Returns the index of the last log entry, for the check of [`may_promote`](Self::may_promote).
    fn log_length(&self) -> Option<u64> {
        None
    }

    /// Returns the node's log for invariants that compare logs, or `None` if the strategy has no log. Called
    /// after every step of a monitored run.
    fn audited_log(&self) -> Option<&dyn AuditedLog> {
        None
    }
}

/// A summary of the updates that a node has applied. It is equal on nodes that have applied the same updates
/// in the same order.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Applied {
    /// The number of updates.
    pub changes: u64,
    /// An order-dependent digest of the updates.
    pub digest: u64,
}

/// A summary of a node's state. Fields may be added, so construct it with `..View::default()`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct View {
    /// The node's role, such as `leader`, `follower`, `candidate` or `replica`.
    pub role: &'static str,
    /// The term, epoch, view or ballot, or zero if the strategy has none.
    pub term: u64,
    /// The number of log entries known to be committed, or applied if the strategy does not distinguish the
    /// two.
    pub commit: u64,
    /// Other state as text, with unique names. Prefer [`Replica::state`], which is structured and costs
    /// nothing unless it is called.
    pub facts: Vec<(&'static str, String)>,
}
