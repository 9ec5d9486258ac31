//! Checks the obligations that a replica declares, in the step that breaks one.
//!
//! A history shows such a bug only if further faults follow before the damage is repaired. These checks need the messages, the
//! disks or several replicas at once, which the invariant monitor does not see. They assume that no disk loses synced data.

use std::collections::{BTreeMap, VecDeque};

use anachron_node::{Answer, Position, Quorums, Request, RequestId};
use anachron_trace::{Rule, TraceLevel};
use anachron_vocabulary::{NodeId, OperatorCommand, Reply, VirtualDuration, VirtualTime};

use super::Simulation;
use super::lease_support::LeaseSupport;
use super::rules::{
    LEASE_SUPPORT, PROMISE_KEEPING, READ_CONFIRMATION, SUCCESSOR_COMPLETENESS, UPDATE_DURABILITY,
};
use super::successors::Successors;
use super::versions::{Step, VersionAudit};
use crate::clock::on_fastest_clock;
use crate::process::AfterSync;
use crate::replicas::{Input, MessageHandle, Replicas, Response};
use crate::{Duties, Environment};

/// The number of a node's latest promises that are checked.
const MAX_PROMISES: usize = 32;

/// The number of characters of a broken promise that are quoted.
const MAX_QUOTE_LENGTH: usize = 200;

/// What the nodes have promised, heard and committed so far.
pub(super) struct Obligations {
    /// Whether a node has accepted a command that changes the members.
    has_changed_members: bool,
    /// Whether some node has required a quorum, so that messages and requests are tracked.
    has_quorums: bool,
    nodes: Vec<Node>,
    /// Indexed by the message's handle.
    in_flight: Vec<Stamp>,
    requests: BTreeMap<RequestId, Arrival>,
    successors: Successors,
    versions: Option<VersionAudit>,
    /// The true length of a tombstone's grace period on the fastest clock, if tombstones are purged.
    grace: Option<VirtualDuration>,
    lease_support: Option<LeaseSupport>,
    /// The time by which the steps of a script have advanced all clocks, although true time has not passed.
    skipped: VirtualDuration,
    used: UsedHooks,
}

/// The methods of `Replica` that have returned something to check.
#[derive(Default)]
#[allow(clippy::struct_excessive_bools)] // the methods are independent
struct UsedHooks {
    upholds: bool,
    claims: bool,
    applied: bool,
    audited_log: bool,
    /// Whether `view` has had a commit index.
    commit: bool,
    may_promote: bool,
}

#[derive(Clone, Default)]
struct Node {
    promises: VecDeque<Promise>,
    /// The index of the promise that the node's last step checked in turn.
    turn: usize,
    /// The messages that wait for a sync. Only a run that is being explained tracks them.
    held: Vec<Promise>,
    /// A vector clock: the latest step of each node from which a chain of messages leads to this one.
    heard: Vec<u64>,
    quorums: Option<Quorums>,
    /// The step in which `quorums` last changed.
    quorums_since: u64,
    /// The responses since the last step ended. They are checked after the next, which may change the quorums.
    responses: Vec<Support>,
}

/// The time at which a message was sent, and the [`Node::heard`] of its sender if any node has required a quorum.
#[derive(Clone, Default)]
struct Stamp {
    sent: VirtualTime,
    heard: Vec<u64>,
}

/// The nodes that can have confirmed a read, or synced an update.
#[derive(Clone, Copy)]
struct Support {
    is_read: bool,
    count: usize,
    /// The step in which the request arrived.
    since: u64,
}

#[derive(Clone, Copy)]
struct Promise {
    message: MessageHandle,
    to: NodeId,
    sent: VirtualTime,
    /// The step that sent it or, in a run that is being explained, made it wait for a sync.
    step: u64,
    /// The step since which it has not been upheld. Only a run that is being explained tracks this.
    broken_since: Option<u64>,
}

/// The state in which a request first reached any node.
enum Arrival {
    Read { step: u64 },
    Update { step: u64, journals: Vec<JournalEnd> },
}

struct JournalEnd {
    incarnation: u32,
    appended: Position,
}

impl Obligations {
    pub(super) fn new(env: &Environment, duties: &Duties) -> Self {
        let count = usize::from(env.nodes);
        let grace = duties.versions.and_then(|rules| rules.tombstone_grace);
        Self {
            has_changed_members: false,
            has_quorums: false,
            nodes: vec![Node { heard: vec![0; count], ..Node::default() }; count],
            in_flight: Vec::new(),
            skipped: VirtualDuration::ZERO,
            requests: BTreeMap::new(),
            successors: Successors::new(count),
            versions: duties.versions.map(VersionAudit::new),
            grace: grace.map(|grace| on_fastest_clock(grace, env)),
            lease_support: duties.lease.map(|(heartbeat, duration)| {
                LeaseSupport::new(heartbeat, on_fastest_clock(duration, env), count)
            }),
            used: UsedHooks::default(),
        }
    }

    /// Records a command that a node has accepted in `term`.
    pub(super) fn on_command(&mut self, command: &OperatorCommand, term: u64) {
        match (command, &mut self.lease_support) {
            (OperatorCommand::TransferLeadership { .. }, Some(support)) => support.on_transfer(term),
            (OperatorCommand::TransferLeadership { .. } | OperatorCommand::Promote, _) => {}
            _ => {
                self.has_changed_members = true;
                // The change may remove the leader of any later term, which then hands over too.
                self.lease_support = None;
            }
        }
    }

    /// Returns the methods of `Replica` that have returned nothing to check.
    pub(super) fn idle_hooks(&self) -> Vec<&'static str> {
        let hooks = [
            ("upholds", self.used.upholds),
            ("quorums", self.has_quorums),
            ("claims", self.used.claims),
            // These suit only a protocol with one log, which reports a commit index.
            ("applied", self.used.applied || !self.used.commit),
            ("audited_log", self.used.audited_log || !self.used.commit),
            // Most protocols elect their leaders, so only one that reports `log_length` is expected to name successors.
            ("may_promote", self.used.may_promote || self.successors.committed.is_none()),
        ];
        hooks.into_iter().filter(|&(_, is_used)| !is_used).map(|(name, _)| name).collect()
    }

    /// Returns the number of nodes that a response of `node` needed, or `None` if that is unknown.
    fn required(&self, node: NodeId, support: Support) -> Option<usize> {
        let size_at = |state: &Node| {
            let quorums = state.quorums.filter(|_| support.since > state.quorums_since)?;
            Some(if support.is_read { quorums.read } else { quorums.durable })
        };
        let own = size_at(&self.nodes[node.index()])?;
        if !self.has_changed_members {
            return Some(own);
        }

        // Another node may have gathered the quorum, among members that this one does not know yet.
        let follows_members = |state: &&Node| state.quorums.is_some_and(|quorums| quorums.follows_members);
        if !follows_members(&&self.nodes[node.index()]) {
            return None;
        }
        self.nodes
            .iter()
            .filter(follows_members)
            .try_fold(own, |least, state| Some(least.min(size_at(state)?)))
    }

    /// Attaches the sender's vector clock and the time to a message.
    pub(super) fn stamp(&mut self, from: NodeId, message: MessageHandle, now: VirtualTime) {
        if self.in_flight.len() <= message.index() {
            self.in_flight.resize(message.index() + 1, Stamp::default());
        }
        let stamp = &mut self.in_flight[message.index()];
        stamp.sent = now + self.skipped;
        if self.has_quorums {
            stamp.heard.clone_from(&self.nodes[from.index()].heard);
        }
    }

    /// Gives the copy of a message in flight the stamp of the original.
    pub(super) fn copy_stamp(&mut self, original: MessageHandle, copy: MessageHandle) {
        if self.in_flight.len() <= copy.index() {
            self.in_flight.resize(copy.index() + 1, Stamp::default());
        }
        self.in_flight[copy.index()] = self.in_flight[original.index()].clone();
    }

    /// Records that a script has advanced all clocks, which ages the messages and the leases.
    pub(super) fn skip(&mut self, elapsed: VirtualDuration) {
        self.skipped = self.skipped + elapsed;
    }

    pub(super) fn on_send(
        &mut self,
        replicas: &mut dyn Replicas,
        (from, to): (NodeId, NodeId),
        message: MessageHandle,
        (sent, step): (VirtualTime, u64),
    ) {
        self.stamp(from, message, sent);
        let held = &mut self.nodes[from.index()].held;
        let (step, broken_since) = match held.iter().position(|promise| promise.message == message) {
            Some(index) => {
                let promise = held.swap_remove(index);
                (promise.step, promise.broken_since)
            }
            None => (step, None),
        };
        if !self.used.claims {
            replicas.claims(from, to, message, &mut |_| self.used.claims = true);
        }
        if replicas.upholds(from, to, message).is_none() {
            return;
        }

        self.used.upholds = true;
        let promises = &mut self.nodes[from.index()].promises;
        let message = replicas.clone_message(message);
        promises.push_front(Promise { message, to, sent, step, broken_since });
        if let Some(oldest) = promises.remove(MAX_PROMISES) {
            replicas.discard(oldest.message, None);
        }
    }
}

fn excerpt(text: &str) -> String {
    text.char_indices()
        .nth(MAX_QUOTE_LENGTH)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

impl Simulation<'_> {
    /// Records what a node learns from the input of its next step.
    pub(super) fn track_input(&mut self, replicas: &dyn Replicas, node: NodeId, input: &Input<'_>) {
        let Some(obligations) = &mut self.obligations else { return };
        let heard = &mut obligations.nodes[node.index()].heard;
        heard[node.index()] = self.step;

        match *input {
            Input::Message { from, message } => {
                let Some(stamp) = obligations.in_flight.get(message.index()) else { return };
                if let Some(support) = &mut obligations.lease_support {
                    support.on_message(replicas, (from, node), message, stamp.sent);
                }
                for (own, &other) in heard.iter_mut().zip(&stamp.heard) {
                    *own = other.max(*own);
                }
            }
            Input::Request(Request { id, operation, .. }) if obligations.has_quorums => {
                let arrival = if operation.is_read() {
                    Arrival::Read { step: self.step }
                } else {
                    let journals = self.processes.iter().map(|process| JournalEnd {
                        incarnation: process.incarnation,
                        appended: process.journal.appended(),
                    });
                    Arrival::Update { step: self.step, journals: journals.collect() }
                };
                obligations.requests.entry(*id).or_insert(arrival);
            }
            Input::Boot { .. } => {
                obligations.nodes[node.index()].held.clear();
                if let Some(support) = &mut obligations.lease_support {
                    support.on_boot(node);
                }
                if let Some(versions) = &mut obligations.versions {
                    versions.on_boot(node);
                }
            }
            Input::Synced(position) => {
                if let Some(versions) = &mut obligations.versions {
                    versions.on_synced(node, position);
                }
            }
            _ => {}
        }
    }

    /// Counts the nodes that can have confirmed a read, or stored an update.
    pub(super) fn check_quorum(&mut self, node: NodeId, (request, answer): &Response) {
        let Some(obligations) = &mut self.obligations else { return };
        let state = &mut obligations.nodes[node.index()];

        match (obligations.requests.get(request), answer) {
            (Some(Arrival::Read { step }), Answer::Ok(_)) => {
                let count = state.heard.iter().filter(|&heard| heard >= step).count();
                state.responses.push(Support { is_read: true, count, since: *step });
            }
            (Some(Arrival::Update { step, journals }), Answer::Ok(Reply::Done | Reply::Answer(true))) => {
                // Positions from different boots cannot be compared.
                let have_synced = self.processes.iter().zip(journals).filter(|(process, before)| {
                    process.incarnation != before.incarnation || process.synced > before.appended
                });
                state.responses.push(Support { is_read: false, count: have_synced.count(), since: *step });
            }
            _ => {}
        }
    }

    /// Records a node's quorums after a step, and reports any response of that step that fell short of them.
    pub(super) fn update_quorums(&mut self, replicas: &dyn Replicas, node: NodeId) {
        let Some(obligations) = &mut self.obligations else { return };
        let UsedHooks { applied, audited_log, commit, .. } = obligations.used;
        if !(applied && audited_log && commit)
            && let Some((status, _)) = replicas.status(node)
        {
            obligations.used.applied |= status.applied.is_some();
            obligations.used.audited_log |= status.log.is_some();
            obligations.used.commit |= status.commit > 0;
        }

        let state = &mut obligations.nodes[node.index()];
        let responses = std::mem::take(&mut state.responses);
        let Some(quorums) = replicas.quorums(node) else { return };
        obligations.has_quorums |= quorums != Quorums::NONE;
        if state.quorums.replace(quorums) != Some(quorums) {
            state.quorums_since = self.step;
        }

        for support @ Support { is_read, count, .. } in responses {
            let Some(needed) = obligations.required(node, support).filter(|&needed| count < needed) else {
                continue;
            };
            let (invariant, response, action) = if is_read {
                (READ_CONFIRMATION, "serves a read", "confirmed")
            } else {
                (UPDATE_DURABILITY, "acknowledges an update", "synced")
            };
            let text =
                format!("{response} that only {count} of the required {needed} nodes can have {action}");
            return self.report_obligation(node, invariant, &text);
        }
    }

    /// Checks all of a node's recent promises after a boot. After any other step, it checks the latest and two others.
    pub(super) fn check_promises(&mut self, replicas: &dyn Replicas, node: NodeId, input: &Input<'_>) {
        let Some(obligations) = &mut self.obligations else { return };
        let Node { promises, held, turn, .. } = &mut obligations.nodes[node.index()];
        let is_broken =
            |promise: &&Promise| replicas.upholds(node, promise.to, promise.message) == Some(false);
        if self.trace_level != TraceLevel::Nothing && self.observer.wants_calls() {
            let waiting = self.processes[node.index()].after_sync.iter().filter_map(|(_, effect)| {
                let AfterSync::Send(to, message) = *effect else { return None };
                let new = Promise { message, to, sent: self.now, step: self.step, broken_since: None };
                Some(held.iter().copied().find(|promise| promise.message == message).unwrap_or(new))
            });
            *held = waiting.collect();
            for promise in promises.iter_mut().chain(held) {
                let since = promise.broken_since.unwrap_or(self.step);
                promise.broken_since = is_broken(&&*promise).then_some(since);
            }
        }

        let (verb, broken) = if matches!(input, Input::Boot { .. }) {
            ("restarts without", promises.iter().find(is_broken))
        } else {
            // The step's number picks the promises that saved cases expect, but skips some for good in a periodic run.
            let by_step = usize::try_from(self.step % MAX_PROMISES as u64).expect("the remainder is small");
            *turn = (*turn + 1) % promises.len().max(1);
            let broken_at = |index: usize| promises.get(index).filter(is_broken);
            ("does not hold", broken_at(0).or_else(|| broken_at(by_step)).or_else(|| broken_at(*turn)))
        };
        if let Some(&Promise { message, to, sent, step, broken_since }) = broken {
            let kind = replicas.summary(message).kind;
            let contents = excerpt(&format!("{:?}", replicas.message(message)));
            let text =
                format!("{verb} the state that it promised in its {kind} to {to} at {sent}, `{contents}`");
            self.report_obligation(node, PROMISE_KEEPING, &text);
            self.observer.on_broken_promise(node, step, broken_since.unwrap_or(self.step));
        }
    }

    /// Checks that a message is no vote against a lease that its sender supports.
    pub(super) fn check_lease_support(
        &mut self,
        replicas: &dyn Replicas,
        (from, to): (NodeId, NodeId),
        message: MessageHandle,
    ) {
        let Some(obligations) = &mut self.obligations else { return };
        let Some(support) = &mut obligations.lease_support else { return };
        let now = self.now + obligations.skipped;

        // A node whose disk is empty cannot have acknowledged a heartbeat, because it could not tell a restart from its first boot.
        let process = &self.processes[from.index()];
        if process.journal.count_up_to(process.synced) > 0 {
            support.on_send(from, to);
        }

        let mut violations = Vec::new();
        replicas.claims(from, to, message, &mut |claim| {
            violations.extend(support.violation(replicas, from, claim, now));
        });
        if let Some(text) = violations.first() {
            self.report_obligation(from, LEASE_SUPPORT, text);
        }
    }

    /// Checks that every node that may take over holds all committed entries.
    pub(super) fn check_successors(&mut self, replicas: &dyn Replicas, node: NodeId) {
        let Some(obligations) = &mut self.obligations else { return };
        let Some(replica) = replicas.get(node) else { return };
        let successors = &mut obligations.successors;
        let log = replica.log_length().map(|length| (length, replica.view().commit));
        successors.on_step(
            node,
            log,
            (0..self.env.nodes).map(NodeId).filter(|&other| replica.may_promote(other)),
        );
        if successors.committed.is_none() {
            return;
        }
        obligations.used.may_promote |= !successors.allowed[node.index()].is_empty();

        for other in (0..self.env.nodes).map(NodeId).filter(|other| !self.processes[other.index()].is_up) {
            successors.on_crash(other);
        }
        if let Some((successor, text)) = successors.violation() {
            self.report_obligation(successor, SUCCESSOR_COMPLETENESS, &text);
        }
    }

    /// Passes on what a step has done with versions, before its effects are applied. `appended` includes the step's records.
    pub(crate) fn check_versions(&mut self, node: NodeId, input: &Input<'_>, appended: Position) {
        let request = match *input {
            Input::Request(request) => {
                Some((request, self.contexts_of(request.id.client).source_of(request)))
            }
            _ => None,
        };
        let Some(facts) = &mut self.version_facts else { return };
        for fact in facts.iter() {
            self.observer.on_version_fact(self.now, node, fact);
        }

        let Some(obligations) = &mut self.obligations else { return facts.clear() };
        let Some(versions) = &mut obligations.versions else { return facts.clear() };
        let has_late_message = match (*input, obligations.grace) {
            (Input::Message { message, .. }, Some(grace)) => {
                (self.now + obligations.skipped).since(obligations.in_flight[message.index()].sent) >= grace
            }
            _ => false,
        };
        let step =
            Step { node, request, appended, synced: self.processes[node.index()].synced, has_late_message };
        if let Err((invariant, text)) = versions.check_step(&step, facts.drain(..)) {
            self.report_obligation(node, invariant, &text);
        }
    }

    /// Checks that enough nodes have synced the versions of a request that succeeds.
    pub(super) fn check_versions_of_response(&mut self, node: NodeId, (request, answer): &Response) {
        let (Some(obligations), Answer::Ok(_)) = (&mut self.obligations, answer) else { return };
        let Some(versions) = &mut obligations.versions else { return };
        // A response that has waited for a sync leaves before the step that handles the sync.
        versions.on_synced(node, self.processes[node.index()].synced);
        if let Err((invariant, text)) = versions.check_response(node, *request) {
            self.report_obligation(node, invariant, &text);
        }
    }

    /// Reports a violation and ends the checks, because most later steps would repeat it.
    fn report_obligation(&mut self, node: NodeId, rule: Rule, text: &str) {
        self.trace_violation(node, rule.name, text);
        self.obligations = None;
    }
}
