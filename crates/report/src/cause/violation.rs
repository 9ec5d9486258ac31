//! Works backwards from an anomalous result to the events that led to it.
//!
//! The lines cover the node that responded and its state, the write that it missed and the messages that should have carried
//! that write, retried requests, leader changes, crashes and faults.

use anachron_node::{Clock, Datum, Property};
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply, Value, VirtualTime};

use super::chain::Chain;
use super::{CauseLine, Detail, Involved, Priority};
use crate::describe;
use crate::number::count;
use crate::text::{format_value, sanitize, truncate};
use crate::timeline::TimelineInput;
use crate::trace_index::{
    Delivery, Messages, MissingReason, ServedBy, Step, TraceIndex, clock_of, is_greater,
};

/// The operations behind an anomalous result, and how they were served.
pub(super) struct Anomaly {
    operation: OperationId,
    served: ServedBy,
    responded_at: VirtualTime,
    missed: Option<(OperationId, ServedBy)>,
    /// The read whose value needs explaining: the anomalous one, or an earlier read that the anomalous one
    /// contradicts.
    suspect_read: (OperationId, ServedBy),
    origin: Option<(OperationId, ServedBy)>,
}

impl Anomaly {
    pub(super) fn new(input: &TimelineInput<'_>, messages: &Messages<'_>) -> Option<Self> {
        let anomalous = input.marks.wrong?;
        let served = messages.served_by(input.history, anomalous)?;
        let responded_at = served.responded_at?;
        let missed = missed_operation(input, anomalous).and_then(|id| {
            Some((id, messages.served_by(input.history, id).filter(|served| served.responded_at.is_some())?))
        });
        // If two reads contradict each other, the earlier one may have the surprising value.
        let contradicted = missed.filter(|(id, _)| input.history.record(*id).operation.is_read());
        let suspect_read = contradicted.unwrap_or((anomalous, served));
        let origin = origin_write(input, suspect_read.0)
            .and_then(|id| Some((id, messages.served_by(input.history, id)?)));
        Some(Self { operation: anomalous, served, responded_at, missed, suspect_read, origin })
    }

    pub(super) fn involved(&self) -> Involved {
        let with_node = |(id, served): (OperationId, ServedBy)| (id, served.node);
        Involved {
            wrong: self.operation,
            node: self.served.node,
            missed: self.missed.map(with_node),
            origin: self.origin.map(with_node),
        }
    }
}

/// Returns the lines in order of time, or `None` if the trace does not show which node responded.
pub(super) fn lines(input: &TimelineInput<'_>, detail: Detail) -> Option<Vec<CauseLine>> {
    let Anomaly { operation: anomalous, served, responded_at, missed, suspect_read, origin } =
        Anomaly::new(input, &Messages::new(input.events))?;
    let others = || [missed, origin].into_iter().flatten();
    let operations = input.marks.numbered.iter().copied().chain(others().map(|(id, _)| id)).collect();
    let trace = &TraceIndex::new(input.history, input.events, input.nodes, operations, responded_at);
    let (source, _) = trace.source(anomalous)?;
    let mut nodes = vec![served.node, source];
    nodes.extend(others().map(|(_, served)| served.node));
    // For a lock, the nodes that grant it matter too.
    let grant = Property::Grant(input.history.record(anomalous).key);
    let grants = trace.steps.iter().filter(|step| step.changes(|property| property == grant));
    nodes.extend(grants.filter_map(Step::node));
    nodes.sort_unstable();
    nodes.dedup();

    let mut chain = Chain::new(input, trace, detail);
    chain.add_response(anomalous, served.node, source, missed.map(|(id, _)| id));
    if let Some((id, from)) = missed {
        chain.add_acknowledgement(id, from);
        if suspect_read.0 == anomalous && from.node != source {
            chain.add_replication(id, from, source);
        }
        chain.add_overwrite(anomalous, source, id);
    }
    if let Some((id, from)) = origin {
        chain.add_origin(id, from, suspect_read.1);
    }
    chain.add_late_writes();
    chain.add_retries(anomalous);
    chain.add_leader_changes(&nodes);
    let since = others().map(|(_, served)| served.received_at).min().unwrap_or(served.received_at);
    chain.add_crashes(&nodes, since);
    if detail == Detail::Full {
        chain.add_faults(&nodes, since);
    }
    Some(chain.finish())
}

/// Returns the operation that `anomalous` should have observed: the last numbered write of another value to
/// the same key that completed before `anomalous` was called or, failing that, the last such read.
fn missed_operation(input: &TimelineInput<'_>, anomalous: OperationId) -> Option<OperationId> {
    let history = input.history;
    let record = history.record(anomalous);
    let result = returned_value(input, anomalous);
    let earlier = |id: &OperationId| {
        let other = history.record(*id);
        *id != anomalous
            && other.key == record.key
            && other.precedes(record)
            && match &other.outcome {
                Outcome::Ok(Reply::Answer(false)) => false,
                Outcome::Ok(_) => true,
                _ => false,
            }
    };
    let last = |ids: &mut dyn Iterator<Item = OperationId>| {
        ids.max_by_key(|&id| (history.record(id).returned(), history.record(id).call, id))
    };
    let earlier_numbered = || input.marks.numbered.iter().copied().filter(earlier);
    let writes = earlier_numbered().filter(|&id| {
        !history.record(id).operation.is_read() && (result.is_none() || written_value(input, id) != result)
    });
    last(&mut writes.into_iter()).or_else(|| {
        let reads = earlier_numbered()
            .filter(|&id| history.record(id).operation.is_read() && returned_value(input, id) != result);
        last(&mut reads.into_iter())
    })
}

/// Returns the write whose value a read returned, if only one write of that value may have taken effect.
fn origin_write(input: &TimelineInput<'_>, read: OperationId) -> Option<OperationId> {
    let result = returned_value(input, read)?;
    let key = input.history.record(read).key;
    let mut writers = input.history.iter().filter(|(id, record)| {
        record.key == key && record.outcome != Outcome::Failed && written_value(input, *id) == Some(result)
    });
    let (id, _) = writers.next()?;
    writers.next().is_none().then_some(id)
}

fn returned_value<'a>(input: &TimelineInput<'a>, id: OperationId) -> Option<&'a Value> {
    match &input.history.record(id).outcome {
        Outcome::Ok(Reply::Value(value)) => Some(value),
        _ => None,
    }
}

fn written_value<'a>(input: &TimelineInput<'a>, id: OperationId) -> Option<&'a Value> {
    let record = input.history.record(id);
    match (&record.operation, &record.outcome) {
        (_, Outcome::Ok(Reply::Answer(false))) => None,
        (Operation::Write(value) | Operation::CompareAndSet { new: value, .. }, _) => Some(value),
        _ => None,
    }
}

impl Chain<'_> {
    fn add_response(
        &mut self,
        anomalous: OperationId,
        node: NodeId,
        source: NodeId,
        missed: Option<OperationId>,
    ) {
        let (trace, at) = (self.trace, self.trace.until);
        let mut text = format!(
            "{} {} {}{}",
            self.name(node),
            self.verb(anomalous),
            self.operation(anomalous),
            self.role(node, at)
        );
        let status = trace.status(node, at);
        let statuses = trace.nodes().map(|other| (trace.status(other, at), other));
        let newer_leaders = statuses
            .filter(|(other, _)| status.is_leader && other.is_active_leader() && other.term > status.term);
        if let Some((term, other)) =
            newer_leaders.map(|(status, other)| (status.term, self.name(other))).max()
        {
            text = format!("{text} after {other} had become leader in term {term}");
        } else if source != node {
            text = format!("{text} with the value from {}", self.name(source));
        }
        if let Some(write) = missed.and_then(|id| trace.write_of(id))
            && let Some(expected) =
                written_value(self.input, write).map(|expected| self.format_truncated(expected))
            && trace.value(source, trace.history.record(write).key, at).is_some()
        {
            let subject = if source == node { "it".to_owned() } else { self.name(source) };
            text = match trace.why_missing(source, write, at) {
                None | Some(MissingReason::Lost | MissingReason::Replaced(_)) => text,
                Some(_) if trace.log_index(source, write, at).is_some() => {
                    format!("{text}; {subject} had {expected} in its log but had not applied it")
                }
                Some(_) => format!("{text}; {subject} had never stored the value {expected}"),
            };
        }
        self.push(Priority::Response, at, text);
    }

    /// Returns the past-tense verb for a node's response to an operation.
    fn verb(&self, id: OperationId) -> &'static str {
        let record = self.input.history.record(id);
        match (&record.operation, &record.outcome) {
            (operation, _) if operation.is_read() => "served",
            (Operation::CompareAndSet { .. }, Outcome::Ok(Reply::Answer(false))) => "returned false for",
            (Operation::CompareAndSet { .. }, Outcome::Ok(Reply::Answer(true))) => "returned true for",
            (_, Outcome::Ok(Reply::Answer(false)) | Outcome::Failed) => "rejected",
            (Operation::Acquire, _) => "granted the lock for",
            (Operation::Transaction(_), _) => "committed",
            _ => "acknowledged",
        }
    }

    fn format_truncated(&self, raw: &Value) -> String {
        truncate(&format_value(raw, self.input.style), 40, self.input.style)
    }

    /// Appends a clause to the acknowledgement line of a brief cause. Returns `false` if the cause is not
    /// brief or has no such line.
    fn extend_acknowledgement(&mut self, clause: &str) -> bool {
        let line = self.lines.iter_mut().find(|(priority, _)| *priority == Priority::Acknowledgement);
        let line = line.filter(|_| self.detail == Detail::Brief);
        line.map(|(_, line)| line.text.push_str(clause)).is_some()
    }

    fn add_acknowledgement(&mut self, id: OperationId, served: ServedBy) {
        let at = served.responded_at.expect("a missed operation has a response");
        let (verb, role) = (self.verb(id), self.role(served.node, at));
        let kept = self.kept_value_clause(id, served.node, at);
        let text = format!("{} {verb} {}{role}{kept}", self.name(served.node), self.operation(id));
        self.push(Priority::Acknowledgement, at, text);
    }

    /// Returns a clause for a node that acknowledged write `id` but kept another value with a greater
    /// timestamp. Returns an empty string in any other case.
    fn kept_value_clause(&self, id: OperationId, node: NodeId, at: VirtualTime) -> String {
        let (events, record) = (self.input.events, self.input.history.record(id));
        let Operation::Write(written) = &record.operation else { return String::new() };
        let values = self.trace.value(node, record.key, at).map(Datum::values).unwrap_or_default();
        let (Some(&other), false) = (values.first(), values.contains(&written)) else { return String::new() };
        let clocks = (clock_of(events, record.key, written), clock_of(events, record.key, other));
        let (Some(lesser), Some(greater)) = clocks else { return String::new() };
        if !is_greater(greater, lesser) {
            return String::new();
        }
        format!(
            " but kept {}, whose timestamp {} is greater than {}",
            self.format_truncated(other),
            self.format_clock(greater),
            self.format_clock(lesser)
        )
    }

    /// Adds the loss or delay of the messages that carried the missed write to `node`.
    fn add_replication(
        &mut self,
        id: OperationId,
        ServedBy { node: from, received_at, .. }: ServedBy,
        node: NodeId,
    ) {
        let messages = self.trace.messages.for_operation(id);
        let on_link = messages
            .filter(|message| message.sender() == Some(from) && message.receiving_peer() == Some(node));
        let sent: Vec<_> =
            on_link.filter(|message| (received_at..=self.trace.until).contains(&message.sent)).collect();
        let late = |at: VirtualTime| at > self.trace.until;
        let losses: Vec<_> = sent
            .iter()
            .filter_map(|message| match message.delivery {
                Delivery::Lost { at, reason } if !late(at) => Some((at, reason)),
                _ => None,
            })
            .collect();
        let (label, from, to) = (self.short_label(id), self.name(from), self.name(node));
        let route = format!("carrying {label} from {from} to {to}");
        if let Some(&(at, _)) = losses.first() {
            let mut reasons: Vec<String> = losses.iter().map(|(_, reason)| reason.to_string()).collect();
            anachron_sorted::by(&mut reasons, Ord::cmp);
            reasons.dedup();
            let reasons = reasons.join(", ");
            let text = match (losses.len(), sent.len()) {
                (1, 1) => format!("the message {route} was lost ({reasons})"),
                (2, 2) => format!("both messages {route} were lost ({reasons})"),
                (lost, all) if lost == all => {
                    format!("all {} {route} were lost ({reasons})", count(all as u64, "message"))
                }
                (1, all) => format!("1 of {} {route} was lost ({reasons})", count(all as u64, "message")),
                (lost, all) => {
                    format!("{lost} of {} {route} were lost ({reasons})", count(all as u64, "message"))
                }
            };
            let all_lost = losses.len() == sent.len();
            if !(all_lost
                && self.extend_acknowledgement(&format!("; the update did not reach {to} ({reasons})")))
            {
                self.push(Priority::Replication, at, text);
            }
        } else if let Some(first) = sent.first()
            && sent.iter().all(|message| message.arrived().is_none_or(late))
        {
            let first_arrival = sent.iter().filter_map(|message| message.arrived()).min();
            let delay = match first_arrival {
                Some(at) => format!("did not reach {to} until {}", self.phrases.time(at)),
                None => format!("did not reach {to} in time"),
            };
            if !self.extend_acknowledgement(&format!("; the update {delay}")) {
                self.push(Priority::Replication, first.sent, format!("{from} sent {label}, but it {delay}"));
            }
        }
    }

    /// Adds the point at which a node replaced the missed value with the one that it later returned.
    fn add_overwrite(&mut self, anomalous: OperationId, node: NodeId, missed: OperationId) {
        let (events, key) = (self.input.events, self.input.history.record(anomalous).key);
        let result_and_expected = (returned_value(self.input, anomalous), written_value(self.input, missed));
        let (Some(result), Some(expected)) = result_and_expected else { return };
        let mut had_expected = false;
        for (at, stored) in self.trace.values(node, key).take_while(|&(at, _)| at <= self.trace.until) {
            let Some(values) = stored.map(Datum::values) else { continue };
            if had_expected && values.contains(&result) && !values.contains(&expected) {
                let clocks = (clock_of(events, key, result), clock_of(events, key, expected));
                let show = |raw: &Value| self.format_truncated(raw);
                let reason = match clocks {
                    (Some(greater), Some(lesser)) if is_greater(greater, lesser) => {
                        let (greater, lesser) = (self.format_clock(greater), self.format_clock(lesser));
                        format!(", whose timestamp {greater} is greater than {lesser}")
                    }
                    _ => ", which arrived later".to_owned(),
                };
                let text =
                    format!("{} overwrote {} with {}{reason}", self.name(node), show(expected), show(result));
                self.push(Priority::Replication, at, text);
                return;
            }
            had_expected = values.contains(&expected);
        }
    }

    fn format_clock(&self, clock: &Clock) -> String {
        sanitize(&describe::clock(clock, &self.trace.names()), self.input.style)
    }

    /// Adds the write that a read returned, if the write was never acknowledged or was served by a different
    /// node than the read.
    fn add_origin(&mut self, id: OperationId, write: ServedBy, read: ServedBy) {
        let is_unknown = self.input.history.record(id).outcome == Outcome::Unknown;
        if write.node == read.node && !is_unknown {
            return;
        }
        // The client may have contacted a node that forwarded the request.
        let client = self.input.history.record(id).client;
        let Some((node, at)) = self.trace.messages.first_request(client, id) else {
            return;
        };
        let remark = if is_unknown { " but was never acknowledged" } else { "" };
        let text = format!("{} reached {}{remark}", self.operation(id), self.name(node));
        let priority = if is_unknown { Priority::Unacknowledged } else { Priority::Background };
        self.push(priority, at, text);
    }

    /// Adds the writes to the anomalous operation's key that were logged more than once, and the lost
    /// responses that caused the retries.
    fn add_retries(&mut self, anomalous: OperationId) {
        let trace = self.trace;
        let key = trace.history.record(anomalous).key;
        for (id, _) in
            trace.history.iter().filter(|(_, record)| record.key == key && !record.operation.is_read())
        {
            let duplicates = trace.logs().filter_map(|(node, log)| {
                let (at, indices) =
                    log.changes(id).find(|&(at, indices)| at <= trace.until && indices.len() > 1)?;
                Some((at, node, indices))
            });
            let Some((at, node, indices)) = duplicates.min() else { continue };
            self.add_lost_results(Priority::Retry, id, &self.short_label(id), 1);
            let indices = indices.iter().map(u64::to_string).collect::<Vec<_>>().join(" and ");
            let text = format!(
                "{} was retried, and {} logged it at indices {indices}",
                self.operation(id),
                self.name(node)
            );
            self.push(Priority::Retry, at, text);
        }
    }
}
