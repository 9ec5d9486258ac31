//! Statements about where an update was and where a result came from, each with the step of the trace that proves it.
//!
//! The fields are private, so only the constructors here can make a statement. Each returns the strongest claim that the trace
//! supports, or `None`. For an update that a node lacks, that is the first of these that is proven:
//!
//! ```text
//! op2 had not reached n2 yet                 no message that can have carried it leads to n2
//! op2 was not in n2's log                    the logs name their requests
//! n2's copy had not held the value of op2    the nodes report their values
//! ```
//!
//! Each public submodule has the statements about one other topic, with their [`Wording`].

pub(super) mod absence;
pub(super) mod decisions;
pub(super) mod faults;
pub(super) mod leaders;
pub(super) mod locks;
mod names;
pub(super) mod ranking;
pub(super) mod rejections;
pub(super) mod results;
pub(super) mod update;
mod wording;

use anachron_node::{Datum, Property};
use anachron_trace::EventKind;
use anachron_vocabulary::{NodeId, Operation, OperationId};

use super::chain::Chain;
use crate::trace_index::{Basis, Fate, Message, Observation, TraceIndex, virtual_time};
pub(super) use wording::Wording;

/// A claim about a node and an operation.
pub(super) struct Statement<'a> {
    node: NodeId,
    operation: OperationId,
    /// The index of the step after which the claim holds.
    step: usize,
    claim: Claim<'a>,
}

enum Claim<'a> {
    /// The node responded to the update when it had spread this far.
    Acknowledged(Spread),
    /// The node responded to the operation.
    Responded {
        /// The nodes whose copies a read's result was taken from. Empty if the trace does not prove them.
        copies: Vec<NodeId>,
        /// The update that wrote the result.
        origin: Option<OperationId>,
        /// Whether those copies held no written value.
        is_unwritten: bool,
    },
    /// The node's copy of the operation's key held this.
    OwnCopy(Option<&'a Datum>),
    /// The node sent this message, which names the operation.
    Answered(&'a Message<'a>),
    /// The node's copy of the operation's key changed from the first value to the second, for the last time before the operation read it.
    LastChange(Option<&'a Datum>, Option<&'a Datum>),
    /// The node cannot have heard of the update.
    Unreached,
    /// No node had sent the update to the node.
    Unsent,
    /// The update had never been in the node's log.
    Unlogged,
    /// The node's copy had never held the update's value.
    NeverHeld,
    /// The node's copy did not hold the update's value.
    NotHeld,
    /// The update was at this index of the node's log.
    Logged(u64, Progress),
    /// The node restarted, and the update was no longer in its log.
    UnloggedAtRestart,
    /// The node restarted, and its copy did not hold the update's value.
    NotHeldAtRestart,
    /// The node restarted with a lower commit index.
    CommitRolledBack,
    /// The node restarted, and its copy of the operation's key changed from the first value to the second.
    CopyRolledBack(Option<&'a Datum>, Option<&'a Datum>),
}

/// What is known about an update at the other nodes.
enum Spread {
    /// These nodes had logged or stored it, and had not discarded it.
    Holders(Vec<NodeId>),
    Nowhere,
    InNoLog,
    Unknown,
}

impl Spread {
    fn of(trace: &TraceIndex<'_>, &Observation { id, node, step, .. }: &Observation) -> Self {
        let Some(mut receivers) = trace.reached(id, step) else { return Self::Unknown };
        receivers.retain(|&other| other != node);

        // The arrival of a message proves nothing, because its receiver may have rejected the update or discarded it since.
        let update = trace.update(id);
        let mut holders = Vec::new();
        let mut is_uncertain = false;
        for &other in &receivers {
            match update.fate(other, step) {
                Fate::Unapplied { .. } | Fate::Held | Fate::Overwritten { .. } => holders.push(other),
                Fate::Unknown => is_uncertain = true,
                _ => is_uncertain |= trace.logs_deliveries(other),
            }
        }

        if !holders.is_empty() {
            Self::Holders(holders)
        } else if receivers.is_empty() && trace.possibly_informed(id, step).iter().all(|&other| other == node)
        {
            Self::Nowhere
        } else if trace.is_ever_logged(id) && !is_uncertain {
            Self::InNoLog
        } else {
            Self::Unknown
        }
    }
}

/// What is known about how far a node is from applying an entry of its log.
enum Progress {
    /// The node's commit index, which is below the entry's.
    Uncommitted(u64),
    Unapplied,
    NotHeld,
    Unknown,
}

/// Returns the nodes whose copies a read's result was taken from, if the trace proves them.
pub(super) fn proven_copies(trace: &TraceIndex<'_>, observation: &Observation) -> Option<Vec<NodeId>> {
    let &Observation { id, node, step, ref copies, basis } = observation;
    let is_proven = if basis == Basis::Stated {
        true
    } else if trace.trusts_summaries {
        // Without a log, a response that a peer's message triggers may be based on that message rather than on the local copy.
        let follows_peer =
            trace.delivered_in(&trace.steps[step]).is_some_and(|message| message.sender().is_some());
        !follows_peer || trace.has_log || copies[..] != [(node, step)]
    } else {
        // Any message may have carried the result, and the node may have state that it does not report, such as a cache.
        let (source, read_in) = copies[0];
        source == node
            && trace.agrees_with_result(id, node, read_in)
            && trace.possible_answers(id, node, step).is_empty()
    };
    is_proven.then(|| copies.iter().map(|&(node, _)| node).collect())
}

/// Returns whether a missing value means an empty copy. A custom strategy may report its state without its values.
fn reports_values(trace: &TraceIndex<'_>) -> bool {
    let mut changes = trace.steps.iter().flat_map(|step| &step.changes);
    trace.has_state
        && (trace.trusts_summaries || changes.any(|(property, ..)| matches!(property, Property::Value(_))))
}

impl<'a> Statement<'a> {
    /// Returns the index of the step after which the claim holds.
    pub(super) fn step(&self) -> usize {
        self.step
    }

    /// Restates that a node cannot have heard of an update as a claim about the senders. That needs complete summaries,
    /// because a lost message may have carried the update without saying so. Any other claim stays as it is.
    pub(super) fn into_unsent(self, trace: &TraceIndex<'_>) -> Self {
        let is_proven = trace.trusts_summaries && matches!(self.claim, Claim::Unreached);
        if is_proven { Self { claim: Claim::Unsent, ..self } } else { self }
    }

    /// States the response to an update, and how far the update had spread.
    pub(super) fn acknowledgement(trace: &TraceIndex<'a>, response: &Observation) -> Self {
        let &Observation { id, node, step, .. } = response;
        let claim = Claim::Acknowledged(Spread::of(trace, response));
        Self { node, operation: id, step, claim }
    }

    /// States a response without its source.
    pub(super) fn bare_response(&Observation { id, node, step, .. }: &Observation) -> Self {
        let claim = Claim::Responded { copies: Vec::new(), origin: None, is_unwritten: false };
        Self { node, operation: id, step, claim }
    }

    /// States a response and, for a read, where its value came from.
    pub(super) fn response(trace: &TraceIndex<'a>, observation: &Observation) -> Self {
        let &Observation { id, node, step, .. } = observation;
        let operation = &trace.history.record(id).operation;
        if !operation.is_read() || !trace.has_state {
            return Self::bare_response(observation);
        }
        let copies = proven_copies(trace, observation).unwrap_or_default();
        let origin = trace.origin(observation);
        let is_unwritten = *operation == Operation::Read
            && origin.is_none()
            && reports_values(trace)
            && !copies.is_empty()
            && trace.stored(observation).all(|stored| stored.is_none());
        let claim = Claim::Responded { copies, origin, is_unwritten };
        Self { node, operation: id, step, claim }
    }

    /// States that the peer whose copy may be behind a read sent the responding node a message about it.
    pub(super) fn answer(trace: &'a TraceIndex<'a>, read: &Observation) -> Option<Self> {
        let &(peer, _) = read.copies.first().filter(|&&(peer, _)| peer != read.node)?;
        let mut receipts = trace.receipts(read.id, read.node, read.step).map(|(_, message)| message);
        let message = receipts.find(|message| message.sender() == Some(peer))?;
        let step = trace.step_index(message.position);
        Some(Self { node: peer, operation: read.id, step, claim: Claim::Answered(message) })
    }

    /// States the last change to the copy that an operation may have read.
    pub(super) fn last_change(trace: &'a TraceIndex<'a>, observation: &Observation) -> Option<Self> {
        let [(node, last)] = observation.copies[..] else { return None };
        let subject = Subject { trace, id: observation.id, node };
        let (step, [before, after]) = subject.last_change(last)?;
        let is_read = trace.history.record(observation.id).operation.is_read();
        (is_read && trace.is_traced(observation.id) && trace.steps[step].delivered().is_some())
            .then_some(subject.state(step, Claim::LastChange(before, after)))
    }
}

/// An operation at a node, about which the trace may prove a [`Statement`].
pub(super) struct Subject<'a> {
    trace: &'a TraceIndex<'a>,
    id: OperationId,
    node: NodeId,
}

impl<'a> Chain<'a> {
    pub(super) fn about(&self, id: OperationId, node: NodeId) -> Subject<'a> {
        Subject { trace: self.trace, id, node }
    }
}

impl<'a> Subject<'a> {
    fn state(&self, step: usize, claim: Claim<'a>) -> Statement<'a> {
        Statement { node: self.node, operation: self.id, step, claim }
    }

    /// Returns the property that is the node's copy of the operation's key.
    fn copy(&self) -> Property {
        Property::Value(self.trace.history.record(self.id).key)
    }

    /// Returns whether the copy after a step shows that it lacks the value of the update.
    fn lacks_value(&self, step: usize) -> bool {
        reports_values(self.trace)
            && self.trace.written(self.id).is_some()
            && !self.trace.includes(self.trace.fact(self.node, self.copy(), step), self.id)
    }

    /// Returns the last step up to `last` that changed the copy, with the values before and after it.
    fn last_change(&self, last: usize) -> Option<(usize, [Option<&'a Datum>; 2])> {
        self.trace.steps_of(self.node, ..=last).rev().find_map(|(index, step)| {
            let &(_, before, after) = step.changes.iter().find(|change| change.0 == self.copy())?;
            Some((index, [before, after]))
        })
    }

    /// Returns whether the trace proves that the node, which restarted in the step `boot`, had no record of the update on its disk.
    pub(super) fn is_lost_from_disk(&self, boot: usize) -> bool {
        let called = virtual_time(self.trace.history.record(self.id).call.0);
        let steps = self.trace.steps_of(self.node, ..boot).filter(|(_, step)| step.at >= called);

        // A record does not say what it holds, so every record since the call must be gone.
        let mut records: u64 = 0;
        for event in steps.flat_map(|(_, step)| step.events) {
            match event.what {
                EventKind::Appended { .. } => records += 1,
                EventKind::Crashed { lost_records, .. } => records = records.saturating_sub(lost_records),
                _ => {}
            }
        }
        records == 0
    }

    /// States what the copy held after a step, unless that is the result of the read.
    pub(super) fn own_copy(&self, step: usize) -> Option<Statement<'a>> {
        let stored = self.trace.fact(self.node, self.copy(), step);
        let is_other = match stored {
            Some(Datum::Value(value)) => Some(value) != self.trace.result(self.id),
            Some(_) => false,
            None => reports_values(self.trace),
        };
        let is_plain = self.trace.history.record(self.id).operation == Operation::Read;
        (is_plain && is_other).then_some(self.state(step, Claim::OwnCopy(stored)))
    }

    /// States that the node had shown no sign of the update by a step.
    pub(super) fn absence(&self, step: usize) -> Option<Statement<'a>> {
        let &Self { trace, id, node } = self;
        if trace.update(id).fate(node, step) != Fate::Absent {
            return None;
        }
        let claim = if trace.has_payloads && !trace.possibly_informed(id, step).contains(&node) {
            Claim::Unreached
        } else if trace.is_ever_logged(id) {
            Claim::Unlogged
        } else {
            let mut steps = trace.steps_of(node, ..=step).map(|(_, step)| step);
            let has_held = steps.any(|step| trace.includes(step.change(self.copy()).flatten(), id));
            (!has_held && self.lacks_value(step)).then_some(Claim::NeverHeld)?
        };
        Some(self.state(step, claim))
    }

    /// States that the copy lacked the value of the update after a step.
    pub(super) fn not_held(&self, step: usize) -> Option<Statement<'a>> {
        let claim = if self.trace.steps[step].is_boot() { Claim::NotHeldAtRestart } else { Claim::NotHeld };
        self.lacks_value(step).then_some(self.state(step, claim))
    }

    /// States that the update was waiting in the node's log after a step.
    pub(super) fn waiting(&self, step: usize) -> Option<Statement<'a>> {
        let &Self { trace, id, node } = self;
        let Fate::Unapplied { index, .. } = trace.update(id).fate(node, step) else { return None };
        let commit_index = trace.status_after(node, step).commit_index;
        let progress = if commit_index < index && (trace.has_commit_index || trace.trusts_summaries) {
            Progress::Uncommitted(commit_index)
        } else if trace.fact(node, "applied".into(), step).is_some() {
            Progress::Unapplied
        } else if self.lacks_value(step) {
            Progress::NotHeld
        } else {
            Progress::Unknown
        };
        Some(self.state(step, Claim::Logged(index, progress)))
    }

    /// States what the node's state showed of the update after its restart in the step `boot`. The update may still be on its disk.
    pub(super) fn missing_at_restart(&self, boot: usize) -> Option<Statement<'a>> {
        match self.trace.update(self.id).fates(self.node, boot)[..] {
            [
                ..,
                (_, Fate::Held | Fate::Unapplied { .. } | Fate::Overwritten { .. }),
                (_, Fate::LostInCrash { .. }),
            ] if self.trace.is_ever_logged(self.id) => Some(self.state(boot, Claim::UnloggedAtRestart)),
            _ => self.not_held(boot),
        }
    }

    /// States that the last change to the copy, up to the step `last`, was a restart that took it back.
    pub(super) fn rollback(&self, last: usize) -> Option<Statement<'a>> {
        let (step, [before, after]) = self.last_change(last)?;
        let boot = &self.trace.steps[step];
        let claim =
            if self.trace.has_log { Claim::CommitRolledBack } else { Claim::CopyRolledBack(before, after) };
        let is_rollback = boot.is_boot() && boot.after.commit_index < boot.before.commit_index;
        is_rollback.then_some(self.state(step, claim))
    }
}
