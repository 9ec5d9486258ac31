//! Sentences about the outcomes of client operations.

use anachron_history::Record;
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply, VirtualTime};

use super::{first_that_fits, word_count};
use crate::contradiction::operation_value;
use crate::phrases::{ReadSource, capitalize, list, number};
use crate::trace_index::Message;
use crate::trace_index::virtual_time;
use crate::walkthrough::{MAX_SENTENCE_WORDS, Narrator};

impl Narrator<'_> {
    pub(super) fn responses(&self, ids: &[OperationId], at: VirtualTime, to: VirtualTime) -> String {
        if let [id] = ids {
            return self.response(*id, at, to);
        }
        let history = self.trace.history;
        let record = |id: OperationId| history.record(id);
        if let Some(sentence) = self.identical_reads(ids) {
            return sentence;
        }
        let describe_each =
            |describe: &dyn Fn(OperationId) -> String| ids.iter().map(|&id| describe(id)).collect::<Vec<_>>();
        let join = |clauses: &[String]| match clauses {
            [first, second] if record(ids[0]).precedes(record(ids[1])) => format!("{first}, then {second}."),
            [first, second] => format!("{first} while {second}."),
            clauses => format!("{}.", list(clauses)),
        };
        first_that_fits([
            join(&describe_each(&|id| self.operation_clause(id))),
            join(&describe_each(&|id| self.phrases.operation(id, self.read_source(id)))),
            join(&describe_each(&|id| self.phrases.operation(id, None))),
            format!("{} operations return.", capitalize(&number(ids.len()))),
        ])
    }

    /// Describes reads by different clients with the same result: `A and B both read 1 from n1.`
    fn identical_reads(&self, ids: &[OperationId]) -> Option<String> {
        let history = self.trace.history;
        let mut clients: Vec<String> = Vec::new();
        let mut common_result = None;
        for &id in ids {
            let client = self.phrases.client(history.record(id).client);
            let read = self.phrases.value_read(history.record(id))?
                + &self.phrases.source(self.read_source(id), "from");
            if clients.contains(&client)
                || common_result.replace(read.clone()).is_some_and(|common_result| common_result != read)
            {
                return None;
            }
            clients.push(client);
        }
        let all = if ids.len() == 2 { "both" } else { "all" };
        Some(format!("{} {all} read {}.", list(&clients), common_result?))
    }

    /// Describes an operation and its result, naming the node that served it where relevant.
    fn operation_clause(&self, id: OperationId) -> String {
        format!(
            "{} {}",
            self.phrases.client(self.trace.history.record(id).client),
            self.operation_predicate(id)
        )
    }

    /// Like [`Self::operation_clause`], without the client.
    fn operation_predicate(&self, id: OperationId) -> String {
        let clause = self.phrases.predicate(self.trace.history.record(id), self.read_source(id));
        self.retry_target(id)
            .map_or_else(|| clause.clone(), |node| format!("{clause} at {}", self.phrases.node(node)))
    }

    /// Returns the node that served a write, if the client contacted another node first.
    fn retry_target(&self, id: OperationId) -> Option<NodeId> {
        let (messages, history) = (&self.trace.messages, self.trace.history);
        let record = history.record(id);
        // Appending "at n2" to "becomes leader of the database" would change its meaning.
        let can_name_node = !matches!(record.operation, Operation::Claim(_) | Operation::Resign(_));
        let served =
            messages.served_by(history, id).filter(|_| can_name_node && !record.operation.is_read())?;
        let requests = || messages.requests(record.client, id);
        let (first, _) = requests().min_by_key(|&(_, at)| at)?;
        (first != served.node && requests().any(|(node, _)| node == served.node)).then_some(served.node)
    }

    /// Returns the source of a read, if it is known.
    fn read_source(&self, id: OperationId) -> Option<ReadSource> {
        let is_read = self.trace.history.record(id).operation.is_read();
        let (node, _) = self.trace.source(id).filter(|_| is_read)?;
        let responder = self.trace.messages.served_by(self.trace.history, id).map(|served| served.node);
        Some(ReadSource { node, forwarder: responder.filter(|&responder| responder != node) })
    }

    /// Describes one operation and its result. Where relevant, adds a retry, the nodes that store the written
    /// value, a concurrent write that was lost, or a write that the serving node was missing.
    fn response(&self, id: OperationId, at: VirtualTime, to: VirtualTime) -> String {
        let (trace, history) = (self.trace, self.trace.history);
        let record = history.record(id);
        let mut clause = self.operation_clause(id);
        if trace.messages.lost_results(id).any(|(_, lost_at)| lost_at < at) {
            let client = self.phrases.client(record.client);
            let served = trace.messages.served_by(history, id);
            clause = match self.phrases.write_result(record).zip(served) {
                Some((result, served)) => {
                    format!("{client} retries, and {} responds: {result}", self.phrases.node(served.node))
                }
                None => {
                    format!("{client} retries and {}", self.operation_predicate(id))
                }
            };
        } else if matches!(record.operation, Operation::Transaction(_))
            && trace.messages.replies(record.client, id).any(|(_, reply)| reply.summary.kind == "refused")
        {
            let client = self.phrases.client(record.client);
            let retried = format!("{client} aborts, retries and {}", self.operation_predicate(id));
            clause = if word_count(&retried) <= MAX_SENTENCE_WORDS { retried } else { clause };
        }
        let basic = format!("{clause}.");
        let Some(served) = trace.messages.served_by(history, id) else { return basic };
        let responded_at = served.responded_at.unwrap_or(served.received_at);
        let call = virtual_time(record.call.0);
        if record.operation.is_read() {
            let (node, at) = trace.source(id).unwrap_or((served.node, responded_at));
            let describe_missing = |missed| {
                Some(self.phrases.missing_write_past_tense(missed, trace.why_missing(node, missed, at)?))
            };
            let missed = trace
                .missed_write(&self.input.contradiction(), id)
                .and_then(describe_missing)
                .or_else(|| describe_missing(self.missed_by_read(id, node, at, call)?));
            return first_that_fits([
                missed.map_or_else(String::new, |missing| format!("{clause}, which {missing}.")),
                basic,
            ]);
        }
        if record.outcome == Outcome::Ok(Reply::Answer(false)) {
            return basic;
        }
        // This write may have overwritten a concurrent acknowledged write, which no node has any more.
        let acknowledged = trace.acknowledged(virtual_time(record.returned().map_or(0, |end| end.0 - 1)));
        let overwritten = acknowledged
            .into_iter()
            .find(|&other| !history.record(other).precedes(record) && trace.is_lost(other, at));
        if let Some(value) = overwritten.and_then(|other| trace.written(other)) {
            return first_that_fits([format!("{clause}, and {} is lost.", self.phrases.value(value)), basic]);
        }
        if trace.written(id).is_none() || matches!(record.operation, Operation::Claim(_)) {
            let missing = self.missing_write(served.node, responded_at.min(call));
            let missing =
                missing.map(|(missed, reason)| self.phrases.missing_write_past_tense(missed, reason));
            let node = self.phrases.node(served.node);
            return first_that_fits([
                missing.map_or_else(String::new, |missing| format!("{clause}; {node} {missing}.")),
                basic,
            ]);
        }
        let [with_long_clause, with_short_clause] =
            self.replication_clauses(id, at, to).map(|stored| match stored.as_str() {
                "" => String::new(),
                stored => format!("{clause}, {stored}."),
            });
        first_that_fits([with_long_clause, with_short_clause, basic])
    }

    /// Returns a long and a short clause that say which nodes have a write when it is acknowledged:
    /// `and only n1 has it`, or `and so far only n1 has it` if others receive it later. Either clause may
    /// be empty.
    fn replication_clauses(&self, id: OperationId, at: VirtualTime, to: VirtualTime) -> [String; 2] {
        let trace = self.trace;
        let (at_return, at_end) = (trace.holders(id, at), trace.holders(id, to));
        // Copies that are in flight at the return can arrive within the same step. "Soon" means within the
        // operation's own latency, before another request could have completed.
        let call = virtual_time(trace.history.record(id).call.0);
        let soon = VirtualTime(at.0 + (at.0 - call.0)).min(to);
        let spreads_soon = at_end.len() > at_return.len()
            && at_return.iter().all(|node| at_end.contains(node))
            && at_end == trace.holders(id, soon);
        let (holders, at) = if spreads_soon { (at_end, soon) } else { (at_return, at) };
        let others: Vec<NodeId> =
            trace.nodes().filter(|node| trace.is_replica(*node) && !holders.contains(node)).collect();
        let spreads_later = others.iter().any(|&node| trace.has_write_later(node, id, at));
        // Other nodes may have received the write without applying it, because it is waiting to be ordered or
        // is held for an unavailable node.
        let buffering: Vec<NodeId> = others
            .iter()
            .copied()
            .filter(|&node| trace.has_received(node, id, at) && !trace.is_superseded(node, id, at))
            .collect();
        let is_eventually_applied = holders.iter().all(|&node| trace.why_missing(node, id, at).is_none())
            && buffering.iter().all(|&node| trace.has_write_later(node, id, at));
        // A follower may have the write in its log without having applied it.
        let is_logged = holders.iter().any(|&node| !trace.has_applied(node, id, at));
        let logged = if is_logged { " logged" } else { "" };
        let node_count = trace.nodes().len();
        let clause = match holders.as_slice() {
            [] if spreads_later
                || !trace.has_state
                || !buffering.is_empty()
                || !trace.nodes().any(|node| trace.is_replica(node)) =>
            {
                String::new()
            }
            [] => "but no node stores it".to_owned(),
            nodes if nodes.len() == node_count && node_count > 1 => {
                format!("and {}all nodes have{logged} it", if spreads_soon { "soon " } else { "" })
            }
            [only] if trace.status(*only, at).role == "resource" => String::new(),
            nodes => {
                let have = if nodes.len() == 1 { "has" } else { "have" };
                let names = self.phrases.nodes(nodes);
                if spreads_soon {
                    let soon_clause = format!("and soon {names} {have}{logged} it");
                    let exception = match others.as_slice() {
                        [other] if buffering.is_empty() => format!(", but not {}", self.phrases.node(*other)),
                        _ => String::new(),
                    };
                    return [soon_clause.clone() + &exception, soon_clause];
                }
                if !buffering.is_empty() && !is_eventually_applied {
                    return [format!("and {names} {have}{logged} it"), String::new()];
                }
                let so_far = if spreads_later { "so far " } else { "" };
                let only = if nodes.len() == 1 { "only " } else { "" };
                let applied = if buffering.is_empty() { logged } else { " applied" };
                let with_subject = |names: &str| format!("and {so_far}{only}{names} {have}{applied} it");
                let is_long = nodes.len() > 2 && buffering.is_empty();
                let short = is_long.then(|| with_subject(&format!("{} nodes", number(nodes.len()))));
                return [with_subject(&names), short.unwrap_or_default()];
            }
        };
        [clause, String::new()]
    }

    /// Returns the acknowledged write that a read should have observed, if its node returned an older local
    /// value.
    fn missed_by_read(
        &self,
        id: OperationId,
        node: NodeId,
        responded_at: VirtualTime,
        call: VirtualTime,
    ) -> Option<OperationId> {
        let trace = self.trace;
        let input = self.input;
        let key = input.history.record(id).key;
        let result = operation_value(input.history, id)?;
        let is_initial = input.options.initial_of(key) == result;
        let stored = trace.value(node, key, responded_at).map(anachron_node::Datum::values);
        if !stored.map_or(is_initial, |stored| stored.contains(&result)) {
            return None;
        }
        let result_precedes = |newer: OperationId| {
            let writers = trace.operations.iter().filter(|&&other| {
                input.history.record(other).key == key && self.trace.written(other) == Some(result)
            });
            let mut writers = writers.map(|&other| input.history.record(other)).peekable();
            (is_initial || writers.peek().is_some())
                && writers.all(|writer| writer.precedes(input.history.record(newer)))
        };
        trace.acknowledged(call).into_iter().find(|&other| {
            input.history.record(other).key == key
                && self.trace.written(other).is_some_and(|written| written != result)
                && result_precedes(other)
        })
    }

    pub(super) fn lost_response(&self, id: OperationId, node: NodeId, at: VirtualTime) -> String {
        let record = self.trace.history.record(id);
        let (client, name) = (self.phrases.client(record.client), self.phrases.node(node));
        match self.trace.written(id) {
            Some(value) if self.trace.has_write(node, id, at) => {
                format!(
                    "{name} has {}, but its response to {client} is lost.",
                    self.phrases.keyed_value(record.key, value)
                )
            }
            None if self.trace.has_write(node, id, at) => {
                format!("{name} has accepted the request, but its response to {client} is lost.")
            }
            _ => format!("{name}'s response to {client} is lost."),
        }
    }

    /// Describes operations that have no result by time `at`: they failed, timed out, were rejected or are
    /// still pending.
    pub(super) fn no_result(&self, ids: &[OperationId], at: VirtualTime) -> String {
        let history = self.trace.history;
        let [id] = ids else {
            let records = || ids.iter().map(|&id| history.record(id));
            let describe = |record: &Record| {
                format!("{} ({})", self.phrases.client(record.client), self.phrases.request_label(record))
            };
            return first_that_fits([
                format!("{} receive no result.", list(&records().map(describe).collect::<Vec<_>>())),
                format!(
                    "{} receive no result.",
                    list(&records().map(|record| self.phrases.client(record.client)).collect::<Vec<_>>())
                ),
            ]);
        };
        let record = history.record(*id);
        let (client, noun) = (self.phrases.client(record.client), noun(record));
        if record.outcome == Outcome::Failed {
            return format!("{client}'s {noun} fails.");
        }
        // The simulator records the expiry of a lock as a release that no client awaits.
        if matches!(record.operation, Operation::Release | Operation::ReleaseToken(_))
            && record.end == Some(record.call)
        {
            return "From here on, the checker allows another client to hold the lock.".to_owned();
        }
        let replies = self.trace.messages.replies(record.client, *id);
        let replies: Vec<(NodeId, &Message<'_>)> =
            replies.filter(|(_, message)| message.arrived().is_some_and(|arrived| arrived <= at)).collect();
        let last = replies.iter().max_by_key(|(_, message)| message.arrived());
        let gives_up = record.end.is_some();
        if let Some((node, _)) =
            last.filter(|(_, last)| gives_up && last.summary.kind == "unknown" && last.arrived() == Some(at))
        {
            return format!(
                "{} responds that the outcome of {client}'s {noun} is unknown.",
                self.phrases.node(*node)
            );
        }
        if gives_up && !replies.is_empty() && replies.iter().all(|(_, message)| message.is_result()) {
            let late = format!("Every response to {client} arrives too late");
            return if record.operation.is_read() {
                format!("{late}.")
            } else {
                format!("{late}: its {noun} may have taken effect.")
            };
        }
        // A node that received the request but did not respond may still have executed it.
        let may_have_executed =
            self.trace.messages.requests(record.client, *id).any(|(node, received_at)| {
                received_at <= at && !replies.iter().any(|(sender, _)| *sender == node)
            });
        let is_rejected = !may_have_executed
            && !replies.is_empty()
            && replies.iter().all(|(_, message)| message.summary.kind == "refused");
        let predicate = match (gives_up, is_rejected, replies.is_empty()) {
            (true, true, _) => "is rejected on every attempt",
            (false, true, _) => {
                return format!("{client}'s {noun} has been rejected on every attempt so far.");
            }
            (true, _, true) => "times out",
            (false, ..) => return format!("{client}'s {noun} is still pending."),
            _ => "receives no definite response",
        };
        let rest = match record.operation.is_read() {
            true if gives_up && is_rejected => " and gives up".to_owned(),
            false if gives_up && is_rejected => format!(", but its {noun} is recorded as unknown"),
            false if gives_up => format!(": its {noun} may have taken effect"),
            _ => String::new(),
        };
        format!("{client} {predicate}{rest}.")
    }
}

/// Returns the noun for an operation, such as `write` or `compare-and-set`.
fn noun(record: &Record) -> &'static str {
    match &record.operation {
        Operation::CompareAndSet { .. } => "compare-and-set",
        Operation::Transaction(_) => "transaction",
        Operation::Acquire | Operation::Dequeue => "request",
        other => other.name(),
    }
}
