//! Holds what clients asked and heard against what an observer saw.

use anachron_report::moments::Moment;
use anachron_report::{Style, text};
use anachron_trace::{Endpoint, Happening};
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply, Value, VirtualTime};

use crate::observer::{End, left};
use crate::sentences::{Checked, Sentences, behind, hold, holes, number};

fn time(at: anachron_history::Timestamp) -> VirtualTime {
    VirtualTime(u64::try_from(at.0).expect("a run begins at zero"))
}

impl Sentences<'_, '_> {
    pub(crate) fn asks(&self, said: &str, id: OperationId, at: VirtualTime) -> Checked {
        let rest = behind(said, &self.client(id)).ok_or("who asks")?;
        let begins = rest.strip_prefix(" begins a transaction at ");
        let (node, asked) = self.node(begins.or_else(|| rest.strip_prefix(" asks ")).ok_or("it asks")?)?;
        // `asks n1 to take the lock` would say that n1 is to have it.
        let is_had = matches!(
            self.see.record(id).operation,
            Operation::Acquire | Operation::Claim(_) | Operation::Dequeue
        );
        hold(is_had == asked.starts_with(" for "), "who is to have it")?;
        let client = Endpoint::Client(self.see.record(id).client);
        let mut messages = self.see.messages.iter();
        let is_asked = messages.any(|message| {
            message.from == client
                && message.to == Endpoint::Node(node)
                && message.operations.contains(&id)
                && (message.summary.kind == "snapshot") == begins.is_some()
                && message.end == End::Arrived(at)
        });
        hold(is_asked, "a request arrives")
    }

    pub(crate) fn answers(&self, said: &str, moment: &Moment) -> Checked {
        let see = self.see;
        let ids = &moment.operations;
        for &id in ids {
            let record = see.record(id);
            let ends = record.end.is_some_and(|end| time(end) <= moment.at);
            hold(ends && matches!(record.outcome, Outcome::Ok(_)), "it has an answer")?;
        }
        if let [id] = ids.as_slice() {
            return self.answer(said, *id, moment);
        }
        if said.ends_with(" operations return") {
            return Ok(());
        }
        if let Some((_, read)) = said.split_once(" both read ").or_else(|| said.split_once(" all read ")) {
            return ids.iter().try_for_each(|&id| {
                hold(said.contains(&self.client(id)), "who reads")?;
                self.did(&format!("{} reads {read}", self.client(id)), id)
            });
        }
        if let [one, two] = ids.as_slice() {
            let (one, two) = (see.record(*one), see.record(*two));
            hold(said.contains(", then ") == one.precedes(two), "one after the other")?;
        }
        // Each clause begins with its client.
        let mut rest = said;
        let mut clauses = Vec::new();
        for (place, &id) in ids.iter().enumerate() {
            let name = self.client(id);
            let starts =
                |from: &usize| behind(&rest[*from..], &name).is_some_and(|rest| rest.starts_with(' '));
            let begins = |from: &usize| *from == 0 || rest[..*from].ends_with(' ');
            let from = rest
                .char_indices()
                .map(|(from, _)| from)
                .filter(|from| (place == 0) == (*from == 0))
                .find(|from| begins(from) && starts(from))
                .ok_or_else(|| format!("what {name} did"))?;
            if place > 0 {
                clauses.push(rest[..from].trim_end_matches(" while ").trim_end_matches(", then "));
            }
            rest = &rest[from..];
        }
        clauses.push(rest);
        ids.iter().zip(clauses).try_for_each(|(&id, clause)| self.did(clause, id))
    }

    /// One answer, with what explains it.
    fn answer(&self, said: &str, id: OperationId, moment: &Moment) -> Checked {
        let (at, to) = (moment.at, moment.to);
        if let Some((did, lack)) = said.split_once(", which ") {
            let node = self.did_at(did, id)?.ok_or("who answered")?;
            let times = self.while_open(id);
            let found = times.into_iter().map(|at| self.lacked(lack, node, at));
            return found.reduce(Result::or).unwrap_or_else(|| Err("no time".to_owned()));
        }
        if let Some((did, lack)) = said.split_once("; ") {
            let (node, lack) = self.node(lack)?;
            self.did(did, id)?;
            return self.lacked(lack.trim_start(), node, time(self.see.record(id).call));
        }
        if let Some((did, _)) = said.split_once(", but no node stores it") {
            let mut nodes = self.see.nodes();
            hold(
                nodes.all(|node| !self.see.has(node, id, at) && !self.see.has_after(node, id, at)),
                "no node stores it",
            )?;
            return self.did(did, id);
        }
        // `A retries, and n1 responds: 1 is written, and only n1 has it`
        let answers = said.find(" responds: ").unwrap_or(0);
        let Some(between) = said[answers..].find(", and ") else { return self.did(said, id) };
        let (did, stored) = said.split_at(answers + between);
        let stored = stored.trim_start_matches(", and ");
        self.did(did, id)?;
        match holes("{} is lost", stored) {
            Some([value]) => self.gone(value, at),
            None => self.stored(stored, id, at, to),
        }
    }

    /// `so far only n1 has it`.
    fn stored(&self, said: &str, id: OperationId, at: VirtualTime, to: VirtualTime) -> Checked {
        let see = self.see;
        let (is_soon, said) = said.strip_prefix("soon ").map_or((false, said), |said| (true, said));
        let (is_so_far, said) = said.strip_prefix("so far ").map_or((false, said), |said| (true, said));
        let (is_only, said) = said.strip_prefix("only ").map_or((false, said), |said| (true, said));
        // Soon is before the client could have asked again.
        let waited = at.0 - time(see.record(id).call).0;
        let at = if is_soon { VirtualTime(at.0 + waited).min(to) } else { at };
        // A node that has the write only in its log must not be described as having the value.
        let is_logged = said.contains(" logged it");
        let value = left(&see.record(id).operation).ok_or("it wrote a value")?;
        let only_logs = |node: NodeId| see.has(node, id, at) && !see.shows(node, id, value, at);
        hold(
            is_logged || said.contains(" applied it") || !see.nodes().any(only_logs),
            "they show the value",
        )?;
        let said = &said.replace(" logged it", " it");
        if let Some([count]) = holes("{} nodes have it", said).filter(|[count]| number(count) < usize::MAX) {
            let has = |node: &NodeId| see.has(*node, id, at);
            let later = see.nodes().any(|node| !has(&node) && see.has_after(node, id, at));
            hold(is_so_far == later, "whether others get it later")?;
            return hold(see.nodes().filter(has).count() == number(count), "so many servers have it");
        }
        let (holders, rest) = self.nodes(said)?;
        let (rest, other) = rest.split_once(", but not ").unwrap_or((rest, ""));
        if !other.is_empty() {
            let node = self.node(other)?.0;
            hold(see.nodes().all(|of| (of == node) != see.has(of, id, at)), "only one does not have it")?;
        }
        let is_applied = [" has applied it", " have applied it"].contains(&rest);
        hold(is_applied || [" has it", " have it"].contains(&rest), format!("not checked: {rest}"))?;
        hold(holders.iter().all(|&node| see.has(node, id, at)), "they have it")?;
        let others = || see.nodes().filter(|node| !holders.contains(node));
        let is_plain = holders.len() == 1 && !is_only;
        hold(is_plain || others().all(|node| !see.has(node, id, at)), "no others have it")?;
        let later = others().any(|node| see.has_after(node, id, at));
        hold(is_soon || is_plain || is_so_far == later, "whether others get it later")?;
        // What waits for its turn, or for a node that is away, is somewhere.
        let pending = |node: NodeId| {
            let state = see.state(node, at);
            let is_kept = (is_only || is_so_far) && state.get("hints pending".into()).is_some();
            is_kept || see.is_reached(node, id, at) && see.has_after(node, id, at)
        };
        hold(is_applied || is_soon || is_plain || !others().any(pending), "others have only to apply it")
    }

    /// The times at which a server may have made up its answer.
    fn while_open(&self, id: OperationId) -> Vec<VirtualTime> {
        let record = self.see.record(id);
        let (call, end) = (time(record.call), record.end.map_or(VirtualTime::MAX, time));
        let within = self.see.telling.events.iter().map(|event| event.time);
        let mut times: Vec<VirtualTime> = within.filter(|at| call <= *at && *at <= end).collect();
        times.dedup();
        times
    }

    fn did(&self, said: &str, id: OperationId) -> Checked {
        self.did_at(said, id).map(drop)
    }

    /// What a client did, and the server whose state it saw.
    fn did_at(&self, said: &str, id: OperationId) -> Result<Option<NodeId>, String> {
        let see = self.see;
        let record = see.record(id);
        let rest = behind(said, &self.client(id)).ok_or("who did it")?;
        if rest.starts_with(" aborts, retries and") {
            let mut refusals = see.answers(id).filter(|(_, answer)| answer.summary.kind == "refused");
            hold(refusals.next().is_some(), "it is refused")?;
        }
        if rest.starts_with(" retries") {
            let client = Endpoint::Client(record.client);
            let asked = see
                .messages
                .iter()
                .filter(|message| message.from == client && message.operations.contains(&id));
            hold(asked.count() > 1, "it asks again")?;
        }
        if let Some((node, heard)) =
            rest.strip_prefix(" retries, and ").and_then(|rest| rest.split_once(" responds: "))
        {
            return self.heard(self.node(node)?.0, heard, id).map(|()| None);
        }
        // What was refused or not found is not told as done.
        let denies = [" not ", " no ", " fails to ", " already"].into_iter().any(|not| rest.contains(not));
        match &record.outcome {
            Outcome::Ok(Reply::Answer(yes)) => hold(denies != *yes, "yes or no")?,
            _ => hold(!denies, "it was done")?,
        }
        let node_behind = |word: &str| {
            let mut places = rest.match_indices(word);
            places.find_map(|(from, _)| Some(self.node(&rest[from + word.len()..]).ok()?.0))
        };
        let Some(source) = node_behind(" from ").or_else(|| node_behind(" at ")) else { return Ok(None) };
        let end = record.end.map(time).ok_or("it has an end")?;
        let mut answers = see.answers(id);
        let asked = node_behind(" through ").unwrap_or(source);
        hold(
            answers.any(|(node, message)| node == asked && message.end == End::Arrived(end)),
            "who answered",
        )?;
        if let (Operation::Read, Outcome::Ok(Reply::Value(value))) = (&record.operation, &record.outcome) {
            // Who never stores the object has its value from another server, if one told it.
            let told = see.messages.iter().any(|message| {
                message.to == Endpoint::Node(source)
                    && matches!(message.from, Endpoint::Node(_))
                    && message.operations.contains(&id)
                    && message.summary.carries.iter().any(|(_, datum)| datum.values().contains(&value))
            });
            hold(!told || see.stores(source, id), "who had the value")?;
            let mut times = self.while_open(id).into_iter();
            let shown = text::value(value, Style::default());
            // A value that is not committed stands in a log alone.
            let is_logged = |at| self.changes(&shown).into_iter().any(|of| see.has(source, of, at));
            hold(times.any(|at| see.shows(source, id, value, at) || is_logged(at)), "whose value it is")?;
        }
        Ok(Some(source))
    }

    /// What a node answered to a change that its client had asked for before.
    fn heard(&self, node: NodeId, said: &str, id: OperationId) -> Checked {
        let record = self.see.record(id);
        let end = record.end.map(time).ok_or("it has an end")?;
        hold(
            self.see.answers(id).any(|(of, message)| of == node && message.end == End::Arrived(end)),
            "who answered",
        )?;
        let shown = |value: &Value| text::value(value, Style::default());
        let claim = match (&record.operation, &record.outcome) {
            (Operation::Write(value), Outcome::Ok(_)) => format!("{} is written", shown(value)),
            (Operation::CompareAndSet { expected, new }, Outcome::Ok(Reply::Answer(true))) => {
                format!(" changed from {} to {}", shown(expected), shown(new))
            }
            (Operation::CompareAndSet { expected, .. }, Outcome::Ok(Reply::Answer(false))) => {
                format!(" is not {}", shown(expected))
            }
            (Operation::Increment(_), Outcome::Ok(Reply::Value(sum))) => format!(" is {}", shown(sum)),
            _ => return Err(format!("not checked: {said}")),
        };
        hold(said.ends_with(&claim), "what the answer says")
    }

    pub(crate) fn unheard(&self, said: &str, id: OperationId, at: VirtualTime) -> Checked {
        let see = self.see;
        let (node, rest) = self.node(said)?;
        let is_lost = see.answers(id).any(|(of, message)| of == node && message.end == End::Lost(at));
        hold(is_lost && said.ends_with(" is lost"), "its answer is lost")?;
        hold(rest.starts_with("'s response") || see.has(node, id, at), "it has done it")
    }

    pub(crate) fn silence(&self, said: &str, moment: &Moment) -> Checked {
        let see = self.see;
        let at = moment.at;
        for &id in &moment.operations {
            hold(!matches!(see.record(id).outcome, Outcome::Ok(_)), "it has no answer")?;
        }
        if said.ends_with(" receive no result") {
            return Ok(());
        }
        let id = moment.operations[0];
        let heard = || see.answers(id).filter(|(_, message)| message.arrived_by(at));
        let returns =
            see.events_at(at).any(|event| matches!(event, Happening::Return { id: of, .. } if *of == id));
        if let Some([name, _, _]) = holes("{} responds that the outcome of {}'s {} is unknown", said) {
            let node = self.node(name)?.0;
            let says = |(of, message): (NodeId, &crate::observer::Message<'_>)| {
                of == node && message.summary.kind == "unknown" && message.end == End::Arrived(at)
            };
            return hold(returns && heard().any(says), "a node says so");
        }
        if let Some(late) = said.strip_prefix("Every response to ") {
            let is_late =
                behind(late, &self.client(id)).is_some_and(|rest| rest.starts_with(" arrives too late"));
            let is_all = heard().count() > 0 && heard().all(|(_, message)| message.summary.kind == "ok");
            return hold(is_late && returns && is_all, "each is late");
        }
        let rest = behind(said, &self.client(id)).ok_or("who waits")?;
        let refusals = heard().filter(|(_, message)| message.summary.kind == "refused").count();
        let (all, refused) = (heard().count(), heard().count() == refusals && refusals > 0);
        // Who was asked and said nothing may have done it.
        let client = Endpoint::Client(see.record(id).client);
        let mut asked = see.messages.iter().filter(|message| {
            message.from == client && message.operations.contains(&id) && message.arrived_by(at)
        });
        let is_open = asked.any(|asked| !heard().any(|(node, _)| asked.to == Endpoint::Node(node)));
        let refused = refused && !is_open;
        let waits = rest.strip_prefix("'s ").and_then(|rest| Some(rest.split_once(' ')?.1));
        if let Some(waits) = waits {
            let is_so = match waits {
                "is still pending" => !returns && !refused,
                "has been rejected on every attempt so far" => !returns && refused,
                "fails" => see.record(id).outcome == Outcome::Failed,
                _ => false,
            };
            return hold(is_so, waits);
        }
        let claims = [
            (" times out", returns && all == 0),
            (" is rejected on every attempt", returns && refused),
            (" receives no definite response", returns && all > 0 && !refused),
        ];
        let claim = claims.iter().find(|(begins, _)| rest.starts_with(begins));
        let (what, is_so) = claim.ok_or_else(|| format!("not checked: {rest}"))?;
        hold(*is_so, *what)
    }
}
