//! Checks each sentence of a walkthrough against the trace.
//!
//! Every kind of claim has its own check. An unrecognized sentence is also a failure, so that no claim goes
//! unchecked.

use anachron_checker::{OperationForm, VerdictKind};
use anachron_node::Property;
use anachron_report::contradiction::operation_value;
use anachron_report::walkthrough::{OrderStep, Walkthrough, WalkthroughStep};
use anachron_report::{Style, plain_text, text};
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Value, VirtualTime};

use crate::observer::{Delivery, Observer, written_value};

/// The result of checking a sentence. An error names the claim that is false.
pub(crate) type CheckResult = Result<(), String>;

/// A claim about a node and one of the updates that a sentence may refer to.
type Claim<'c> = &'c dyn Fn(OperationId) -> bool;

pub(crate) fn ensure(condition: bool, claim: impl Into<String>) -> CheckResult {
    if condition { Ok(()) } else { Err(claim.into()) }
}

/// Matches `sentence` against a pattern such as `{} asks {}` and returns the text of each placeholder.
pub(crate) fn captures<'s, const N: usize>(pattern: &str, sentence: &'s str) -> Option<[&'s str; N]> {
    let (first, pieces) = pattern.split_once("{}")?;
    let pieces: Vec<&str> = pieces.split("{}").collect();
    let (mut rest, mut captured) = (sentence.strip_prefix(first)?, Vec::new());
    for (index, piece) in pieces.iter().enumerate() {
        let is_last = index + 1 == pieces.len();
        let at = if is_last { rest.strip_suffix(piece).map(str::len) } else { rest.find(piece) }?;
        captured.push(&rest[..at]);
        rest = &rest[at + piece.len()..];
    }
    captured.try_into().ok()
}

/// Parses a number word such as `two`. Returns `usize::MAX` if it is not one.
pub(crate) fn parse_number(word: &str) -> usize {
    const WORDS: [&str; 8] = ["no", "one", "two", "three", "four", "five", "six", "seven"];
    WORDS.iter().position(|numeral| numeral.eq_ignore_ascii_case(word)).unwrap_or(usize::MAX)
}

/// Strips `name` from the start of `sentence`, ignoring case, if it is a complete word.
pub(crate) fn strip_name<'s>(sentence: &'s str, name: &str) -> Option<&'s str> {
    let prefix = sentence.get(..name.len())?;
    let rest = &sentence[name.len()..];
    let at_boundary = !rest.starts_with(|c: char| c.is_alphanumeric() || c == '-');
    (prefix.eq_ignore_ascii_case(name) && at_boundary).then_some(rest)
}

pub(crate) struct SentenceChecker<'a, 'b> {
    pub(crate) observer: &'b Observer<'a>,
    pub(crate) walkthrough: &'b Walkthrough,
}

impl SentenceChecker<'_, '_> {
    pub(crate) fn check(&self, step: &WalkthroughStep) -> CheckResult {
        let sentence = plain_text(&step.sentence);
        let sentence = sentence.strip_suffix('.').ok_or("a final full stop")?;
        let at = step.at;
        match step.kind {
            "start" => self.check_start(sentence),
            "leader" => self.check_leader(sentence, step.nodes[0], at),
            "candidacy" => self.check_candidacy(sentence, step.nodes[0], at),
            "request" => self.check_request(sentence, step.operations[0], at),
            "answer" => self.check_responses(sentence, step),
            "lost-answer" => self.check_lost_response(sentence, step.operations[0], at),
            "no-answer" => self.check_no_result(sentence, step),
            "fault" => self.check_fault(sentence, at),
            "fault-ends" => self.check_healing(sentence, at),
            "restart" => self.check_restart(sentence, at),
            "wrong-answer" => self.check_anomaly(sentence),
            "reversal" => self.check_reversal(sentence, step),
            "orders" => self.check_orders(sentence),
            other => Err(format!("{other} is not checked")),
        }
    }

    /// Parses a leading node name and returns the node with the remaining text.
    pub(crate) fn parse_node<'s>(&self, sentence: &'s str) -> Result<(NodeId, &'s str), String> {
        let matched = self.observer.nodes().find_map(|node| {
            Some((node, strip_name(sentence, &self.observer.input.nodes[node.index()].name)?))
        });
        matched.ok_or_else(|| format!("no node: {sentence}"))
    }

    /// Parses a leading list of nodes and returns it with the remaining text.
    pub(crate) fn parse_nodes<'s>(&self, sentence: &'s str) -> Result<(Vec<NodeId>, &'s str), String> {
        let node_count = self.observer.input.nodes.len();
        for phrase in ["all nodes".to_owned(), "both nodes".to_owned()] {
            if let Some(rest) = strip_name(sentence, &phrase) {
                return Ok((self.observer.nodes().collect(), rest));
            }
        }
        if let Some([count, rest]) = captures("All {} nodes{}", sentence) {
            ensure(parse_number(count) == node_count, "the number of nodes")?;
            return Ok((self.observer.nodes().collect(), rest));
        }
        let (node, mut rest) = self.parse_node(sentence)?;
        let mut nodes = vec![node];
        while let Some((node, remainder)) =
            [", ", " and "].iter().find_map(|separator| self.parse_node(rest.strip_prefix(separator)?).ok())
        {
            nodes.push(node);
            rest = remainder;
        }
        Ok((nodes, rest))
    }

    pub(crate) fn client_name(&self, id: OperationId) -> String {
        let history = self.observer.input.history;
        let name = history.client_name(history.record(id).client);
        if name.chars().all(|c| c.is_ascii_digit()) { format!("client {name}") } else { name.to_owned() }
    }

    /// Returns the updates that a phrase such as `10`, `x=10` or `A's update` may refer to.
    pub(crate) fn matching_updates(&self, phrase: &str) -> Vec<OperationId> {
        let history = self.observer.input.history;
        let is_match = |value: &Value, key: &str| {
            let value = text::format_value(value, Style::default());
            phrase == value || phrase == format!("{key}={value}")
        };
        let updates = history.iter().filter(|(id, record)| {
            if let Some(client) = phrase.strip_suffix("'s update") {
                return client == self.client_name(*id) && !record.operation.is_read();
            }
            written_value(&record.operation)
                .is_some_and(|value| is_match(value, history.key_name(record.key)))
        });
        updates.map(|(id, _)| id).collect()
    }

    /// Checks a past-tense clause such as `had not yet received 10` for a node that responded at time `at`.
    pub(crate) fn check_was_missing(&self, sentence: &str, node: NodeId, at: VirtualTime) -> CheckResult {
        let tenses = [
            ("had not yet ", "has not yet "),
            ("did not have ", "does not have "),
            ("no longer had ", "no longer has "),
            ("did not know that ", "does not know that "),
            ("never received ", "never received "),
            ("discarded ", "discarded "),
        ];
        let present_tense = tenses
            .into_iter()
            .find_map(|(past, present_tense)| Some(present_tense.to_owned() + sentence.strip_prefix(past)?));
        let present_tense =
            present_tense.ok_or_else(|| format!("the clause is not in the past tense: {sentence}"))?;
        self.check_missing(&present_tense, node, at)
    }

    /// Checks a clause such as `never received 10` for a node at time `at`.
    pub(crate) fn check_missing(&self, sentence: &str, node: NodeId, at: VirtualTime) -> CheckResult {
        let observer = self.observer;
        let was_requested = |id: OperationId, at: VirtualTime| {
            let client = Endpoint::Client(observer.record(id).client);
            observer.messages.iter().any(|message| {
                message.from == client
                    && message.to == Endpoint::Node(node)
                    && message.operations.contains(&id)
                    && message.arrived_by(at)
            })
        };
        let reached = |id, at| observer.has_received(node, id, at) || was_requested(id, at);
        let ever_has = |id| {
            observer.had_before(node, id, at)
                || observer.has(node, id, at)
                || observer.has_after(node, id, at)
        };
        let end_of_time = VirtualTime::MAX;
        let claims: [(&str, Claim<'_>); 6] = [
            ("never received ", &|id| !ever_has(id) && !reached(id, end_of_time)),
            ("has not yet received ", &|id| {
                !observer.has(node, id, at)
                    && !observer.had_before(node, id, at)
                    && !observer.has_received(node, id, at)
                    && observer.has_after(node, id, at)
            }),
            ("does not have ", &|id| !observer.has(node, id, at) && !reached(id, at)),
            ("has not yet applied ", &|id| {
                let is_applied = written_value(&observer.record(id).operation)
                    .is_some_and(|value| observer.has_value(node, id, value, at));
                (observer.has(node, id, at) || observer.has_received(node, id, at)) && !is_applied
            }),
            ("no longer has ", &|id| observer.had_before(node, id, at) && !observer.has(node, id, at)),
            ("discarded ", &|id| reached(id, at) && !ever_has(id)),
        ];
        for (verb, claim) in claims {
            if let Some(phrase) = sentence.strip_prefix(verb) {
                let updates = self.matching_updates(phrase);
                return ensure(updates.into_iter().any(claim), format!("the node {sentence}"));
            }
        }
        let Some(known) = sentence.strip_prefix("does not know that ") else {
            return Err(format!("it is not checked whether the node {sentence}"));
        };
        let history = observer.input.history;
        let is_match = |id: OperationId, operation: &Operation| {
            let client_did = |verb: &str| {
                strip_name(known, &self.client_name(id)).is_some_and(|rest| rest.starts_with(verb))
            };
            let value_was = |value: &Value, verb: &str| {
                known == format!("{}{verb}", text::format_value(value, Style::default()))
            };
            match operation {
                Operation::Acquire => client_did(" holds ") || client_did(" held "),
                Operation::Release => client_did(" released "),
                Operation::Dequeue => client_did(" dequeued "),
                Operation::Claim(value) => {
                    value_was(value, " is the leader") || value_was(value, " was the leader")
                }
                Operation::Remove(value) => value_was(value, " was removed"),
                _ => false,
            }
        };
        let mut done = history.iter().filter(|(id, record)| {
            matches!(record.outcome, Outcome::Ok(_)) && is_match(*id, &record.operation)
        });
        ensure(done.any(|(id, _)| !observer.has(node, id, at)), format!("the node {sentence}"))
    }

    fn check_start(&self, sentence: &str) -> CheckResult {
        let observer = self.observer;
        let (sentence, initial_clause) = sentence.split_once(", and ").unwrap_or((sentence, ""));
        let leaders: Vec<NodeId> =
            observer.nodes().filter(|&node| observer.role(node, VirtualTime::ZERO).leads).collect();
        let node_count = observer.input.nodes.len();
        if let Some([_, phrase]) =
            captures::<2>("{} is {}", initial_clause).or_else(|| captures("{} are {}", initial_clause))
        {
            let initial = text::format_value(&observer.input.options.initial, Style::default());
            ensure(["empty", "free", "0"].contains(&phrase) || phrase == initial, "the initial value")?;
        }
        if let Some([leader, count]) = captures("{} leads a cluster of {} nodes", sentence) {
            ensure(
                leaders == [self.parse_node(leader)?.0] && parse_number(count) == node_count,
                "there is exactly one leader",
            )
        } else if let Some(head) = sentence.strip_suffix(" is the head of a chain") {
            ensure(leaders == [self.parse_node(head)?.0], "there is exactly one leader")
        } else if let Some([leader, role, count]) = captures("{} is the {} among {} nodes", sentence) {
            let leader = self.parse_node(leader)?.0;
            ensure(observer.role(leader, VirtualTime::ZERO).name == role, "the role")?;
            ensure(leaders == [leader] && parse_number(count) == node_count, "there is exactly one leader")
        } else if let Some(writers) = sentence.strip_suffix(" accept writes") {
            ensure(
                leaders == self.parse_nodes(writers)?.0 && leaders.len() == node_count,
                "every node accepts writes",
            )
        } else {
            ensure(
                leaders.is_empty() && sentence.contains(" start")
                    || sentence.ends_with(" have no leader yet"),
                "there is no leader",
            )
        }
    }

    fn check_leader(&self, sentence: &str, node: NodeId, at: VirtualTime) -> CheckResult {
        let observer = self.observer;
        let role = observer.role(node, at);
        ensure(role.leads, "the node is a leader")?;
        let (sentence, missing) = sentence.split_once(", but ").unwrap_or((sentence, ""));
        if !missing.is_empty() {
            self.check_missing(missing.strip_prefix("it ").unwrap_or(missing), node, at)?;
        }
        let mut events = observer.events_at(at);
        if let Some([name, new_role]) = captures("An operator promotes {} to {}", sentence) {
            ensure(self.parse_node(name)?.0 == node && new_role == role.name, "the role")?;
            return ensure(
                events.any(
                    |event| matches!(event, EventKind::Operator { node: subject, .. } if *subject == node),
                ),
                "an operator's command",
            );
        }
        let (subject, rest) = self.parse_node(sentence)?;
        ensure(subject == node, "the sentence names the leader")?;
        if let Some(name) = rest.strip_prefix(" restarts as ") {
            let is_boot = |event: &EventKind| matches!(event, EventKind::Booted { node: subject, boot } if *subject == node && *boot > 1);
            return ensure(name == role.name && events.any(is_boot), "a restart");
        }
        let (rest, votes) = rest.split_once(" with ").unwrap_or((rest, ""));
        if let Some(term) = rest.strip_prefix(" wins the election for ") {
            ensure(term == crate::observer::term_name(observer.input, role.term), "the term")?;
        } else if let Some([name, term]) = captures(" becomes {} in {}", rest) {
            ensure(
                name == role.name && term == crate::observer::term_name(observer.input, role.term),
                "the term",
            )?;
        } else if let Some(name) = rest.strip_prefix(" becomes ") {
            ensure(name == role.name, "the role")?;
        } else {
            ensure(rest == " takes over", format!("not checked: {rest}"))?;
        }
        self.check_votes(votes, node, at)
    }

    fn check_votes(&self, sentence: &str, node: NodeId, at: VirtualTime) -> CheckResult {
        let observer = self.observer;
        let term = |message: &crate::observer::Message<'_>| {
            message
                .summary
                .carries
                .iter()
                .find(|(property, _)| *property == Property::Term)
                .map(|(_, term)| term.clone())
        };
        let vote_messages = || {
            observer.messages.iter().filter(|message| {
                let is_denial = |(property, datum): &(Property, anachron_node::Datum)| {
                    *property == Property::Own("granted") && *datum == anachron_node::Datum::Flag(false)
                };
                message.to == Endpoint::Node(node)
                    && message.arrived_by(at)
                    && term(message).is_some()
                    && !message.summary.carries.iter().any(is_denial)
            })
        };
        let arrival = |message: &&crate::observer::Message<'_>| match message.delivery {
            Delivery::Arrived(at) => at,
            _ => VirtualTime::ZERO,
        };
        let voters = |before_last_vote: bool| -> Vec<NodeId> {
            let Some(last) = vote_messages().max_by_key(arrival) else { return vec![node] };
            let same = vote_messages().filter(|message| {
                message.summary.kind == last.summary.kind
                    && term(message) == term(last)
                    && (!before_last_vote || arrival(message) < arrival(&last))
            });
            let from = same.filter_map(|message| match message.from {
                Endpoint::Node(node) => Some(node),
                Endpoint::Client(_) => None,
            });
            let mut all: Vec<NodeId> = from.chain([node]).collect();
            all.sort_unstable();
            all.dedup();
            all
        };
        let named = match sentence.strip_prefix("votes from ") {
            _ if sentence.is_empty() => return Ok(()),
            Some(list) => self.parse_nodes(list)?.0,
            None if sentence == "both votes" => observer.nodes().collect(),
            None => {
                let count = captures("all {} votes", sentence).or_else(|| captures("{} votes", sentence));
                let [count] = count.ok_or_else(|| format!("not checked: {sentence}"))?;
                return ensure(voters(false).len() >= parse_number(count), "the number of votes");
            }
        };
        ensure(
            named.iter().all(|node| voters(false).contains(node)),
            "the named nodes voted for the leader",
        )?;
        ensure(voters(true).iter().all(|node| named.contains(node)), "every voter is named")
    }

    fn check_candidacy(&self, sentence: &str, node: NodeId, at: VirtualTime) -> CheckResult {
        let observer = self.observer;
        let by_operator = captures("An operator tells {} to start an election", sentence);
        let (subject, rest) = self.parse_node(by_operator.map_or(sentence, |[name]| name))?;
        ensure(
            subject == node && observer.role(node, at).name.ends_with("candidate"),
            "the node is a candidate",
        )?;
        let mut events = observer.events_at(observer.candidate_since(node, at));
        let is_by_operator = events
            .any(|event| matches!(event, EventKind::Operator { node: subject, .. } if *subject == node));
        ensure(is_by_operator == by_operator.is_some(), "whether an operator started the election")?;
        if is_by_operator {
            return Ok(());
        }
        if rest == " is asked to take over and starts an election" {
            return Ok(());
        }
        // An active leader would have sent it a message in the last few milliseconds.
        let heard_from_leader =
            observer.messages.iter().any(|message| match (message.from, message.delivery) {
                (Endpoint::Node(leader), Delivery::Arrived(arrived)) => {
                    message.to == Endpoint::Node(node)
                        && observer.role(leader, message.sent).leads
                        && arrived <= at
                        && arrived.0 + 5_000_000 > at.0
                }
                _ => false,
            });
        ensure(rest.starts_with(" times out") && !heard_from_leader, "no recent message from a leader")?;
        if rest.ends_with(" but is not elected") {
            let leads = |event: &anachron_trace::Event| matches!(event.what, EventKind::Role { node: subject, leads: true, .. } if subject == node);
            let until = self.walkthrough.all.last().map_or(at, |last| last.to);
            let mut later =
                observer.input.events.iter().filter(|event| event.time >= at && event.time <= until);
            return ensure(!later.any(leads), "the node does not become leader later");
        }
        ensure(rest.ends_with(" starts an election"), format!("not checked: {rest}"))
    }

    fn check_fault(&self, sentence: &str, at: VirtualTime) -> CheckResult {
        let observer = self.observer;
        let crashed: Vec<NodeId> = observer
            .events_at(at)
            .filter_map(|event| if let EventKind::Crashed { node, .. } = event { Some(*node) } else { None })
            .collect();
        if !crashed.is_empty() {
            let (nodes, rest) = self.parse_nodes(sentence)?;
            ensure(
                nodes.len() == crashed.len() && nodes.iter().all(|node| crashed.contains(node)),
                "the crashed nodes",
            )?;
            let rest = rest.strip_prefix(" crashes").or_else(|| rest.strip_prefix(" crash")).unwrap_or(rest);
            let (rest, more) = rest.split_once("; ").unwrap_or((rest, ""));
            if !more.is_empty() {
                self.check_non_crash_fault(more, at)?;
            }
            if let Some(value) = rest.strip_prefix(" with the only copy of ") {
                let is_only = |id: &OperationId| {
                    crashed.iter().any(|&node| observer.has(node, *id, at))
                        && observer
                            .nodes()
                            .filter(|node| !crashed.contains(node))
                            .all(|node| !observer.has(node, *id, at))
                };
                return ensure(self.matching_updates(value).iter().any(is_only), "the only copy");
            }
            if rest == ", leaving no leader" {
                return ensure(
                    observer.nodes().all(|node| !observer.role(node, at).leads),
                    "there is no leader",
                );
            }
            return ensure(rest.is_empty(), format!("not checked: {rest}"));
        }
        self.check_non_crash_fault(sentence, at)
    }

    /// Checks a sentence about any fault other than a crash: a partition, or a fault described by its label.
    fn check_non_crash_fault(&self, sentence: &str, at: VirtualTime) -> CheckResult {
        // A fault's label is free text, and may resemble a generated sentence.
        self.check_partition(sentence, at)
            .or_else(|error| self.check_fault_label(sentence, at).map_err(|_| error))
    }

    fn check_partition(&self, sentence: &str, at: VirtualTime) -> CheckResult {
        let observer = self.observer;
        if let Some((sentence, until)) = sentence.split_once(" until ") {
            let fault_index = |event: &EventKind| match event {
                EventKind::FaultBegins { fault, .. } => Some(*fault),
                _ => None,
            };
            let started_faults: Vec<usize> = observer.events_at(at).filter_map(fault_index).collect();
            let end_time = observer.input.events.iter().find_map(|event| match event.what {
                EventKind::FaultEnds { fault } if started_faults.contains(&fault) => {
                    Some(event.time.to_string())
                }
                _ => None,
            });
            ensure(end_time.as_deref() == Some(until), "the end time")?;
            return self.check_non_crash_fault(sentence, at);
        }
        let cuts = observer.down_links(at);
        let are_partitioned = |a: &[NodeId], b: &[NodeId]| {
            a.iter().all(|&a| b.iter().all(|&b| cuts.contains(&(a, b)) && cuts.contains(&(b, a))))
        };
        if let Some([side, rest]) = captures("A partition separates {} from {}", sentence) {
            let (side, rest) = (self.parse_nodes(side)?.0, self.parse_nodes(rest)?.0);
            return ensure(
                are_partitioned(&side, &rest) && side.len() + rest.len() == observer.input.nodes.len(),
                "the partition",
            );
        }
        if let Some(both) = sentence.strip_suffix(" are partitioned from each other")
            && let [a, b] = self.parse_nodes(both)?.0.as_slice()
        {
            return ensure(are_partitioned(&[*a], &[*b]), "the partition");
        }
        if sentence == "Some nodes cannot reach each other" {
            return ensure(!cuts.is_empty(), "a link is down");
        }
        let is_cut = |a: NodeId, b: NodeId| a == b || cuts.contains(&(a, b));
        sentence.split(", and ").try_for_each(|sentence| {
            if let Some(among) = sentence.strip_suffix(" cannot reach each other") {
                let among = self.parse_nodes(among)?.0;
                return ensure(among.iter().all(|&a| among.iter().all(|&b| is_cut(a, b))), "the partition");
            }
            if let Some([from, to]) = captures("{} cannot reach {}", sentence) {
                let (from, to) = (self.parse_nodes(from)?.0, self.parse_nodes(to)?.0);
                return ensure(from.iter().all(|&a| to.iter().all(|&b| is_cut(a, b))), "the partition");
            }
            let verbs = [" is partitioned from ", " are partitioned from "];
            if let Some((one, other)) = verbs.into_iter().find_map(|verb| sentence.split_once(verb)) {
                return ensure(
                    are_partitioned(&self.parse_nodes(one)?.0, &self.parse_nodes(other)?.0),
                    "the partition",
                );
            }
            self.check_fault_label(sentence, at)
        })
    }

    /// Checks a sentence that repeats a fault's label from the scenario. If it says that a message is lost,
    /// one must be lost at that time.
    fn check_fault_label(&self, sentence: &str, at: VirtualTime) -> CheckResult {
        let mut labels = self.observer.events_at(at).filter_map(|event| match event {
            EventKind::FaultBegins { label, .. } => Some(label.to_lowercase()),
            _ => None,
        });
        ensure(labels.any(|label| sentence.to_lowercase() == label), "the fault's label")?;
        let is_lost = self.observer.messages.iter().any(|message| message.delivery == Delivery::Lost(at));
        ensure(is_lost || !sentence.ends_with(" lost"), "a message is lost at that time")
    }

    fn check_healing(&self, sentence: &str, at: VirtualTime) -> CheckResult {
        let mut events = self.observer.events_at(at);
        ensure(events.any(|event| matches!(event, EventKind::FaultEnds { .. })), "a fault ends")?;
        let cuts = self.observer.down_links(at);
        let are_connected = |a: &[NodeId], b: &[NodeId]| {
            a.iter().all(|&a| b.iter().all(|&b| !cuts.contains(&(a, b)) && !cuts.contains(&(b, a))))
        };
        if let Some(both) = sentence.strip_suffix(" can reach each other again") {
            let both = self.parse_nodes(both)?.0;
            return ensure(are_connected(&both[..1], &both[1..]), "the links are up");
        }
        if let Some([side, rest]) = captures("{} can reach {} again", sentence) {
            return ensure(
                are_connected(&self.parse_nodes(side)?.0, &self.parse_nodes(rest)?.0),
                "the links are up",
            );
        }
        ensure(sentence == "One of the partitions heals", format!("not checked: {sentence}"))
    }

    fn check_restart(&self, sentence: &str, at: VirtualTime) -> CheckResult {
        let (nodes, rest) = self.parse_nodes(sentence)?;
        let booted = |node: &NodeId| {
            self.observer
                .events_at(at)
                .any(|event| matches!(event, EventKind::Booted { node: subject, boot } if subject == node && *boot > 1))
        };
        let after_has_restarted =
            [" has restarted", " have restarted"].into_iter().find_map(|verb| rest.strip_prefix(verb));
        let after_restarts = [" restarts", " restart"].into_iter().find_map(|verb| rest.strip_prefix(verb));
        let are_up = nodes.iter().all(|&node| self.observer.restarted_at(node, at).is_some());
        ensure(
            if after_has_restarted.is_some() { are_up } else { nodes.iter().all(booted) },
            "the nodes restart",
        )?;
        // The user would assume that a node is still down if its restart is not mentioned.
        let is_mentioned = |node: NodeId, since: VirtualTime| {
            let named =
                |step: &WalkthroughStep| step.at >= since && step.at < at && step.nodes.contains(&node);
            nodes.contains(&node) || self.walkthrough.all.iter().any(named)
        };
        let mut others =
            self.observer.nodes().filter_map(|node| Some((node, self.observer.restarted_at(node, at)?)));
        ensure(others.all(|(node, since)| is_mentioned(node, since)), "every restart is mentioned")?;
        let rest = after_has_restarted.or(after_restarts).ok_or_else(|| format!("not checked: {rest}"))?;
        if let Some([value]) = captures(", and {} is lost", rest) {
            return self.check_lost_value(value, at);
        }
        match (rest.strip_prefix(", but it "), nodes.as_slice()) {
            (Some(missing), [node]) => self.check_missing(missing, *node, at),
            _ => ensure(rest.is_empty(), format!("not checked: {rest}")),
        }
    }

    /// Checks that a value was stored before `at` and that no node has it from then on.
    pub(crate) fn check_lost_value(&self, value: &str, at: VirtualTime) -> CheckResult {
        let observer = self.observer;
        let is_lost = |id: &OperationId| {
            observer.nodes().any(|node| observer.had_before(node, *id, at))
                && observer
                    .nodes()
                    .all(|node| !observer.has(node, *id, at) && !observer.has_after(node, *id, at))
        };
        ensure(self.matching_updates(value).iter().any(is_lost), format!("{value} is lost"))
    }

    /// Checks that the sentence is about the anomalous result. The checker verifies the explanation itself.
    fn check_anomaly(&self, sentence: &str) -> CheckResult {
        let numbered = self.observer.input.explanation.map(|explanation| explanation.numbered.as_slice());
        let mut clients = numbered.unwrap_or_default().iter().map(|&id| self.client_name(id).to_lowercase());
        let sentence = sentence.to_lowercase();
        ensure(!sentence.contains("contradict each other"), "the anomaly is specific")?;
        // A value that is inferred from the history may differ from what the nodes store.
        let is_inferred = sentence.starts_with("but the history implies that ")
            || sentence.starts_with("in this history, ");
        ensure(is_inferred || !sentence.contains(" though "), "inferred values are marked")?;
        ensure(is_inferred || clients.any(|name| sentence.contains(&name)), "the client is named")
    }

    fn check_reversal(&self, sentence: &str, step: &WalkthroughStep) -> CheckResult {
        let [client, values] =
            captures("{} also reads non-monotonically: {}", sentence).ok_or("a list of values")?;
        let values: Vec<&str> = values.trim_end_matches(" again").split(", then ").collect();
        ensure(values.len() == step.operations.len(), "one value per read")?;
        for (&id, value) in step.operations.iter().zip(values) {
            let result = operation_value(self.observer.input.history, id).ok_or("a result")?;
            let result = text::format_value(result, Style::default());
            ensure(self.client_name(id).eq_ignore_ascii_case(client), "the client")?;
            ensure(value.ends_with(&result) || (value, &*result) == ("nothing", "null"), "the value")?;
        }
        let record = |id| self.observer.record(id);
        ensure(step.operations.windows(2).all(|pair| record(pair[0]).precedes(record(pair[1]))), "the order")
    }

    fn check_orders(&self, sentence: &str) -> CheckResult {
        let (input, rows) = (self.observer.input, &self.walkthrough.orders.rows);
        let record = |id: OperationId| input.history.record(id);
        let has_unknown = input.history.records.iter().any(|record| record.outcome == Outcome::Unknown);
        match sentence {
            "The operations have a valid order, so this history is linearizable" => {
                return ensure(
                    input.judgement.kind() == VerdictKind::Linearizable && !has_unknown,
                    "linearizable, with no unknown outcomes",
                );
            }
            "The completed operations have a valid order, so this history is linearizable" => {
                return ensure(
                    input.judgement.kind() == VerdictKind::Linearizable && has_unknown,
                    "linearizable, with unknown outcomes",
                );
            }
            _ => {}
        }
        ensure(input.judgement.kind() == VerdictKind::NotLinearizable, "not linearizable")?;
        ensure(rows.iter().all(|row| row.breaks), "every order is contradicted")?;
        let is_sequential = |steps: &[OrderStep]| {
            steps.windows(2).all(|pair| record(pair[0].operation).precedes(record(pair[1].operation)))
        };
        if sentence == "Every possible order contradicts a result, so this history is not linearizable" {
            return ensure(rows.len() != 1 || !is_sequential(&rows[0].steps), "there is more than one order");
        }
        if let Some(quantifier) =
            sentence.strip_suffix(" possible orders of the updates contradict a result: not linearizable")
        {
            let count =
                if quantifier == "Both" { 2 } else { parse_number(quantifier.trim_start_matches("All ")) };
            return ensure(rows.len() == count, "the number of orders");
        }
        if let Some([client]) = captures("{}'s result is invalid in any order: not linearizable", sentence) {
            let [row] = rows.as_slice() else { return Err("one order".to_owned()) };
            let [only] = row.steps.as_slice() else { return Err("one operation".to_owned()) };
            return ensure(
                self.client_name(only.operation).eq_ignore_ascii_case(client),
                "the anomalous client",
            );
        }
        let [client] = captures(
            "{}'s result contradicts the real-time order, so this history is not linearizable",
            sentence,
        )
        .ok_or_else(|| format!("not checked: {sentence}"))?;
        let last = rows[0].steps.last().ok_or("an order")?.operation;
        ensure(
            rows.len() == 1 && self.client_name(last).eq_ignore_ascii_case(client),
            "the anomalous client",
        )?;
        let (_, counterexample) = input.violation().ok_or("a counterexample")?;
        let certain = || {
            counterexample
                .operations
                .iter()
                .filter(|operation| operation.kept != OperationForm::AsUnknown)
                .map(|operation| operation.id)
        };
        let ordered = |a: OperationId, b: OperationId| {
            a == b || record(a).precedes(record(b)) || record(b).precedes(record(a))
        };
        ensure(certain().all(|a| certain().all(|b| ordered(a, b))), "real time orders them totally")
    }
}
