//! Checks sentences about client requests and responses against the trace.

use anachron_report::walkthrough::WalkthroughStep;
use anachron_report::{Style, text};
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply, Value, VirtualTime};

use crate::observer::{Delivery, written_value};
use crate::sentences::{CheckResult, SentenceChecker, captures, ensure, parse_number, strip_name};

fn time(at: anachron_history::Timestamp) -> VirtualTime {
    VirtualTime(u64::try_from(at.0).expect("times are not negative"))
}

impl SentenceChecker<'_, '_> {
    pub(crate) fn check_request(&self, sentence: &str, id: OperationId, at: VirtualTime) -> CheckResult {
        let rest = strip_name(sentence, &self.client_name(id)).ok_or("the client's name")?;
        let after_begin = rest.strip_prefix(" begins a transaction at ");
        let (node, request) =
            self.parse_node(after_begin.or_else(|| rest.strip_prefix(" asks ")).ok_or("a request verb")?)?;
        // If the client acquires something, the sentence must read `asks n1 for the lock`, because
        // `asks n1 to take the lock` suggests that n1 gets it.
        let is_acquisition = matches!(
            self.observer.record(id).operation,
            Operation::Acquire | Operation::Claim(_) | Operation::Dequeue
        );
        ensure(is_acquisition == request.starts_with(" for "), "the wording names the recipient")?;
        let client = Endpoint::Client(self.observer.record(id).client);
        let mut messages = self.observer.messages.iter();
        let has_arrived = messages.any(|message| {
            message.from == client
                && message.to == Endpoint::Node(node)
                && message.operations.contains(&id)
                && (message.summary.kind == "snapshot") == after_begin.is_some()
                && message.delivery == Delivery::Arrived(at)
        });
        ensure(has_arrived, "a request arrives")
    }

    pub(crate) fn check_responses(&self, sentence: &str, step: &WalkthroughStep) -> CheckResult {
        let observer = self.observer;
        let ids = &step.operations;
        for &id in ids {
            let record = observer.record(id);
            let has_ended = record.end.is_some_and(|end| time(end) <= step.at);
            ensure(has_ended && matches!(record.outcome, Outcome::Ok(_)), "the operation succeeded")?;
        }
        if let [id] = ids.as_slice() {
            return self.check_response(sentence, *id, step);
        }
        if sentence.ends_with(" operations return") {
            return Ok(());
        }
        if let Some((_, read)) =
            sentence.split_once(" both read ").or_else(|| sentence.split_once(" all read "))
        {
            return ids.iter().try_for_each(|&id| {
                ensure(sentence.contains(&self.client_name(id)), "each reader is named")?;
                self.check_action(&format!("{} reads {read}", self.client_name(id)), id)
            });
        }
        if let [first, second] = ids.as_slice() {
            let (first, second) = (observer.record(*first), observer.record(*second));
            ensure(sentence.contains(", then ") == first.precedes(second), "the real-time order")?;
        }
        // Each clause begins with its client.
        let mut rest = sentence;
        let mut clauses = Vec::new();
        for (index, &id) in ids.iter().enumerate() {
            let name = self.client_name(id);
            let starts_with_name =
                |from: &usize| strip_name(&rest[*from..], &name).is_some_and(|rest| rest.starts_with(' '));
            let is_word_start = |from: &usize| *from == 0 || rest[..*from].ends_with(' ');
            let from = rest
                .char_indices()
                .map(|(from, _)| from)
                .filter(|from| (index == 0) == (*from == 0))
                .find(|from| is_word_start(from) && starts_with_name(from))
                .ok_or_else(|| format!("what {name} did"))?;
            if index > 0 {
                clauses.push(rest[..from].trim_end_matches(" while ").trim_end_matches(", then "));
            }
            rest = &rest[from..];
        }
        clauses.push(rest);
        ids.iter().zip(clauses).try_for_each(|(&id, clause)| self.check_action(clause, id))
    }

    /// Checks a sentence about one response, including any clause that explains it.
    fn check_response(&self, sentence: &str, id: OperationId, step: &WalkthroughStep) -> CheckResult {
        let (at, to) = (step.at, step.to);
        if let Some((action, missing)) = sentence.split_once(", which ") {
            let node = self.check_action_source(action, id)?.ok_or("the responding node")?;
            let times = self.times_while_pending(id);
            let results = times.into_iter().map(|at| self.check_was_missing(missing, node, at));
            return results
                .reduce(Result::or)
                .unwrap_or_else(|| Err("an event while the operation is pending".to_owned()));
        }
        if let Some((action, missing)) = sentence.split_once("; ") {
            let (node, missing) = self.parse_node(missing)?;
            self.check_action(action, id)?;
            return self.check_was_missing(missing.trim_start(), node, time(self.observer.record(id).call));
        }
        if let Some((action, _)) = sentence.split_once(", but no node stores it") {
            let mut nodes = self.observer.nodes();
            ensure(
                nodes.all(|node| !self.observer.has(node, id, at) && !self.observer.has_after(node, id, at)),
                "no node stores it",
            )?;
            return self.check_action(action, id);
        }
        // `A retries, and n1 responds: 1 is written, and only n1 has it`
        let clause_start = sentence.find(" responds: ").unwrap_or(0);
        let Some(separator) = sentence[clause_start..].find(", and ") else {
            return self.check_action(sentence, id);
        };
        let (action, stored) = sentence.split_at(clause_start + separator);
        let stored = stored.trim_start_matches(", and ");
        self.check_action(action, id)?;
        match captures("{} is lost", stored) {
            Some([value]) => self.check_lost_value(value, at),
            None => self.check_stored(stored, id, at, to),
        }
    }

    /// Checks a clause such as `so far only n1 has it`.
    fn check_stored(&self, sentence: &str, id: OperationId, at: VirtualTime, to: VirtualTime) -> CheckResult {
        let observer = self.observer;
        let (is_soon, sentence) =
            sentence.strip_prefix("soon ").map_or((false, sentence), |sentence| (true, sentence));
        let (is_so_far, sentence) =
            sentence.strip_prefix("so far ").map_or((false, sentence), |sentence| (true, sentence));
        let (is_only, sentence) =
            sentence.strip_prefix("only ").map_or((false, sentence), |sentence| (true, sentence));
        // "Soon" means before the client could have completed another request.
        let waited = at.0 - time(observer.record(id).call).0;
        let at = if is_soon { VirtualTime(at.0 + waited).min(to) } else { at };
        // A node that has the write only in its log must not be described as having the value.
        let is_logged = sentence.contains(" logged it");
        let value = written_value(&observer.record(id).operation).ok_or("the operation wrote a value")?;
        let only_logs = |node: NodeId| observer.has(node, id, at) && !observer.has_value(node, id, value, at);
        ensure(
            is_logged || sentence.contains(" applied it") || !observer.nodes().any(only_logs),
            "the nodes have applied the write",
        )?;
        let sentence = &sentence.replace(" logged it", " it");
        if let Some([count]) =
            captures("{} nodes have it", sentence).filter(|[count]| parse_number(count) < usize::MAX)
        {
            let has = |node: &NodeId| observer.has(*node, id, at);
            let later = observer.nodes().any(|node| !has(&node) && observer.has_after(node, id, at));
            ensure(is_so_far == later, "whether other nodes receive the write later")?;
            return ensure(
                observer.nodes().filter(has).count() == parse_number(count),
                "the number of nodes with the write",
            );
        }
        let (holders, rest) = self.parse_nodes(sentence)?;
        let (rest, other) = rest.split_once(", but not ").unwrap_or((rest, ""));
        if !other.is_empty() {
            let node = self.parse_node(other)?.0;
            ensure(
                observer.nodes().all(|candidate| (candidate == node) != observer.has(candidate, id, at)),
                "only one does not have it",
            )?;
        }
        let is_applied = [" has applied it", " have applied it"].contains(&rest);
        ensure(is_applied || [" has it", " have it"].contains(&rest), format!("not checked: {rest}"))?;
        ensure(holders.iter().all(|&node| observer.has(node, id, at)), "the named nodes have the write")?;
        let others = || observer.nodes().filter(|node| !holders.contains(node));
        let is_single_holder = holders.len() == 1 && !is_only;
        ensure(
            is_single_holder || others().all(|node| !observer.has(node, id, at)),
            "no other node has the write",
        )?;
        let later = others().any(|node| observer.has_after(node, id, at));
        ensure(
            is_soon || is_single_holder || is_so_far == later,
            "whether other nodes receive the write later",
        )?;
        // A node that has received the write but not applied it, or stores it as a hint, must not be
        // described as missing it.
        let pending = |node: NodeId| {
            let state = observer.state(node, at);
            let is_hinted = (is_only || is_so_far) && state.get("hints pending".into()).is_some();
            is_hinted || observer.has_received(node, id, at) && observer.has_after(node, id, at)
        };
        ensure(
            is_applied || is_soon || is_single_holder || !others().any(pending),
            "no other node has the write pending",
        )
    }

    /// Returns the times at which a node may have computed an operation's result.
    fn times_while_pending(&self, id: OperationId) -> Vec<VirtualTime> {
        let record = self.observer.record(id);
        let (call, end) = (time(record.call), record.end.map_or(VirtualTime::MAX, time));
        let event_times = self.observer.input.events.iter().map(|event| event.time);
        let mut times: Vec<VirtualTime> = event_times.filter(|at| call <= *at && *at <= end).collect();
        times.dedup();
        times
    }

    fn check_action(&self, sentence: &str, id: OperationId) -> CheckResult {
        self.check_action_source(sentence, id).map(drop)
    }

    /// Checks what a client did, and returns the node whose state it observed if the sentence names one.
    fn check_action_source(&self, sentence: &str, id: OperationId) -> Result<Option<NodeId>, String> {
        let observer = self.observer;
        let record = observer.record(id);
        let rest = strip_name(sentence, &self.client_name(id)).ok_or("the client's name")?;
        if rest.starts_with(" aborts, retries and") {
            let mut rejections =
                observer.responses(id).filter(|(_, response)| response.summary.kind == "refused");
            ensure(rejections.next().is_some(), "an attempt was rejected")?;
        }
        if rest.starts_with(" retries") {
            let client = Endpoint::Client(record.client);
            let requests = observer
                .messages
                .iter()
                .filter(|message| message.from == client && message.operations.contains(&id));
            ensure(requests.count() > 1, "the client retried")?;
        }
        if let Some((node, response)) =
            rest.strip_prefix(" retries, and ").and_then(|rest| rest.split_once(" responds: "))
        {
            return self.check_retry_response(self.parse_node(node)?.0, response, id).map(|()| None);
        }
        // An operation that was rejected or found nothing must not be described as successful.
        let is_negated =
            [" not ", " no ", " fails to ", " already"].into_iter().any(|negation| rest.contains(negation));
        match &record.outcome {
            Outcome::Ok(Reply::Answer(result)) => ensure(is_negated != *result, "the boolean result")?,
            _ => ensure(!is_negated, "the operation succeeded")?,
        }
        let node_after = |word: &str| {
            let mut occurrences = rest.match_indices(word);
            occurrences.find_map(|(from, _)| Some(self.parse_node(&rest[from + word.len()..]).ok()?.0))
        };
        let Some(source) = node_after(" from ").or_else(|| node_after(" at ")) else { return Ok(None) };
        let end = record.end.map(time).ok_or("the operation returned")?;
        let mut responses = observer.responses(id);
        let contacted = node_after(" through ").unwrap_or(source);
        ensure(
            responses.any(|(node, message)| node == contacted && message.delivery == Delivery::Arrived(end)),
            "the responding node",
        )?;
        if let (Operation::Read, Outcome::Ok(Reply::Value(value))) = (&record.operation, &record.outcome) {
            // If a node is not a replica and another node sent it the value, it is not the source.
            let was_forwarded = observer.messages.iter().any(|message| {
                message.to == Endpoint::Node(source)
                    && matches!(message.from, Endpoint::Node(_))
                    && message.operations.contains(&id)
                    && message.summary.carries.iter().any(|(_, datum)| datum.values().contains(&value))
            });
            ensure(!was_forwarded || observer.is_replica(source, id), "the source is a replica")?;
            let mut times = self.times_while_pending(id).into_iter();
            let shown = text::format_value(value, Style::default());
            // An uncommitted value is only in the log.
            let is_logged = |at| {
                self.matching_updates(&shown).into_iter().any(|candidate| observer.has(source, candidate, at))
            };
            ensure(
                times.any(|at| observer.has_value(source, id, value, at) || is_logged(at)),
                "the source had the value",
            )?;
        }
        Ok(Some(source))
    }

    /// Checks a node's response to a retried update.
    fn check_retry_response(&self, node: NodeId, sentence: &str, id: OperationId) -> CheckResult {
        let record = self.observer.record(id);
        let end = record.end.map(time).ok_or("the operation returned")?;
        ensure(
            self.observer
                .responses(id)
                .any(|(candidate, message)| candidate == node && message.delivery == Delivery::Arrived(end)),
            "the responding node",
        )?;
        let shown = |value: &Value| text::format_value(value, Style::default());
        let claim = match (&record.operation, &record.outcome) {
            (Operation::Write(value), Outcome::Ok(_)) => format!("{} is written", shown(value)),
            (Operation::CompareAndSet { expected, new }, Outcome::Ok(Reply::Answer(true))) => {
                format!(" changed from {} to {}", shown(expected), shown(new))
            }
            (Operation::CompareAndSet { expected, .. }, Outcome::Ok(Reply::Answer(false))) => {
                format!(" is not {}", shown(expected))
            }
            (Operation::Increment(_), Outcome::Ok(Reply::Value(sum))) => format!(" is {}", shown(sum)),
            _ => return Err(format!("not checked: {sentence}")),
        };
        ensure(sentence.ends_with(&claim), "the content of the response")
    }

    pub(crate) fn check_lost_response(
        &self,
        sentence: &str,
        id: OperationId,
        at: VirtualTime,
    ) -> CheckResult {
        let observer = self.observer;
        let (node, rest) = self.parse_node(sentence)?;
        let is_lost = observer
            .responses(id)
            .any(|(candidate, message)| candidate == node && message.delivery == Delivery::Lost(at));
        ensure(is_lost && sentence.ends_with(" is lost"), "the response is lost")?;
        ensure(
            rest.starts_with("'s response") || observer.has(node, id, at),
            "the node executed the operation",
        )
    }

    pub(crate) fn check_no_result(&self, sentence: &str, step: &WalkthroughStep) -> CheckResult {
        let observer = self.observer;
        let at = step.at;
        for &id in &step.operations {
            ensure(!matches!(observer.record(id).outcome, Outcome::Ok(_)), "the operation has no result")?;
        }
        if sentence.ends_with(" receive no result") {
            return Ok(());
        }
        let id = step.operations[0];
        let received = || observer.responses(id).filter(|(_, message)| message.arrived_by(at));
        let returns = observer
            .events_at(at)
            .any(|event| matches!(event, EventKind::Return { id: candidate, .. } if *candidate == id));
        if let Some([name, _, _]) = captures("{} responds that the outcome of {}'s {} is unknown", sentence) {
            let node = self.parse_node(name)?.0;
            let reports_unknown = |(candidate, message): (NodeId, &crate::observer::Message<'_>)| {
                candidate == node
                    && message.summary.kind == "unknown"
                    && message.delivery == Delivery::Arrived(at)
            };
            return ensure(returns && received().any(reports_unknown), "a node reported an unknown outcome");
        }
        if let Some(rest) = sentence.strip_prefix("Every response to ") {
            let is_late = strip_name(rest, &self.client_name(id))
                .is_some_and(|rest| rest.starts_with(" arrives too late"));
            let all_succeeded =
                received().count() > 0 && received().all(|(_, message)| message.summary.kind == "ok");
            return ensure(is_late && returns && all_succeeded, "every response is late");
        }
        let rest = strip_name(sentence, &self.client_name(id)).ok_or("the client's name")?;
        let rejections = received().filter(|(_, message)| message.summary.kind == "refused").count();
        let (response_count, is_rejected) =
            (received().count(), received().count() == rejections && rejections > 0);
        // A node that received the request and did not respond may have executed it.
        let client = Endpoint::Client(observer.record(id).client);
        let mut requests = observer.messages.iter().filter(|message| {
            message.from == client && message.operations.contains(&id) && message.arrived_by(at)
        });
        let is_uncertain =
            requests.any(|request| !received().any(|(node, _)| request.to == Endpoint::Node(node)));
        let is_rejected = is_rejected && !is_uncertain;
        let status = rest.strip_prefix("'s ").and_then(|rest| Some(rest.split_once(' ')?.1));
        if let Some(status) = status {
            let is_true = match status {
                "is still pending" => !returns && !is_rejected,
                "has been rejected on every attempt so far" => !returns && is_rejected,
                "fails" => observer.record(id).outcome == Outcome::Failed,
                _ => false,
            };
            return ensure(is_true, status);
        }
        let claims = [
            (" times out", returns && response_count == 0),
            (" is rejected on every attempt", returns && is_rejected && !rest.contains("may have")),
            (" receives no definite response", returns && response_count > 0 && !is_rejected),
        ];
        let claim = claims.iter().find(|(prefix, _)| rest.starts_with(prefix));
        let (phrase, is_true) = claim.ok_or_else(|| format!("not checked: {rest}"))?;
        ensure(*is_true, *phrase)
    }
}
