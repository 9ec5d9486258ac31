//! Decides whether a statement about a step is true. A statement of an unknown form is false.

use std::ops::Range;

use anachron_node::{Datum, Property};
use anachron_scenario::Script;
use anachron_trace::{Endpoint, EventKind, Loss};
use anachron_vocabulary::{NodeId, Operation, Outcome, Reply, Value, VirtualTime};

use super::replay::{Message, Node, Replay, is_term};

/// Returns the parts of a text that the `*`s of a pattern stand for.
fn parts<'t, const N: usize>(text: &'t str, pattern: &str) -> Option<[&'t str; N]> {
    let mut literals = pattern.split('*');
    let mut rest = text.strip_prefix(literals.next()?)?;
    let mut found = Vec::new();
    for literal in literals {
        let (part, after) = if literal.is_empty() { (rest, "") } else { rest.split_once(literal)? };
        found.push(part);
        rest = after;
    }
    found.try_into().ok().filter(|_| rest.is_empty())
}

fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(" and ").flat_map(|part| part.split(", "))
}

/// Returns the values that follow `X=` in a text.
fn values(text: &str) -> Vec<&str> {
    text.split("X=").skip(1).filter_map(|rest| rest.split([' ', ',']).next()).collect()
}

fn index_of(name: &str) -> Option<usize> {
    name.strip_prefix('n')?.parse::<usize>().ok()?.checked_sub(1)
}

fn endpoint(node: usize) -> Endpoint {
    Endpoint::Node(NodeId::from_index(node))
}

fn is_node(name: &str, actual: Endpoint) -> bool {
    index_of(name).map(endpoint) == Some(actual)
}

fn is_result(outcome: &Outcome, phrase: &str) -> bool {
    match outcome {
        Outcome::Ok(Reply::Value(Value::Null)) => phrase == "returns nothing",
        Outcome::Ok(Reply::Value(Value::Integer(value))) => phrase == format!("returns {value}"),
        Outcome::Ok(Reply::Value(siblings)) => {
            phrase.replace(' ', "") == format!("returns{siblings}").replace(' ', "")
        }
        Outcome::Ok(_) => phrase == "is acknowledged",
        Outcome::Failed => phrase == "is refused",
        Outcome::Unknown => phrase == "ends with an unknown outcome",
    }
}

pub(super) struct StepChecker<'a> {
    replay: &'a Replay<'a>,
    script: &'a Script,
    index: usize,
    time: Range<VirtualTime>,
}

impl<'a> StepChecker<'a> {
    pub(super) fn new(replay: &'a Replay<'a>, script: &'a Script, index: usize) -> Self {
        Self { replay, script, index, time: script.steps[index].at..script.steps[index].end }
    }

    fn events(&self) -> impl Iterator<Item = &'a EventKind> {
        self.replay.events.iter().filter(|event| self.time.contains(&event.time)).map(|event| &event.what)
    }

    fn sent(&self) -> impl Iterator<Item = &'a Message<'a>> {
        self.replay.messages.iter().filter(|message| self.time.contains(&message.sent))
    }

    fn sent_by(&self, node: usize, kind: &str) -> impl Iterator<Item = &'a Message<'a>> {
        self.sent().filter(move |message| message.from == endpoint(node) && message.summary.kind == kind)
    }

    fn has_ended(&self, message: &Message<'_>) -> bool {
        message.ended.is_some_and(|at| self.time.contains(&at))
    }

    fn received_by(&self, node: usize) -> impl Iterator<Item = &'a Message<'a>> {
        let all = self.replay.messages.iter();
        all.filter(move |message| {
            message.to == endpoint(node) && self.has_ended(message) && message.loss.is_none()
        })
    }

    fn states(&self, node: usize) -> [&'a Node<'a>; 2] {
        [self.time.start, self.time.end].map(|time| self.replay.before(node, time))
    }

    /// Returns whether a node's state has met a condition at any time in the step.
    fn ever(&self, node: usize, condition: impl Fn(&Node<'_>) -> bool) -> bool {
        self.replay.states[node].iter().any(|(since, state)| self.time.contains(since) && condition(state))
    }

    /// Returns the operation that a step has called, and its outcome if this step has ended it.
    fn operation(&self, index: usize) -> Option<(&'a Operation, Option<&'a Outcome>)> {
        let (id, operation) = self.replay.events.iter().find_map(|event| match &event.what {
            EventKind::Call { id, operation, .. } if event.time == self.script.steps[index].at => {
                Some((id, operation))
            }
            _ => None,
        })?;
        let outcome = self.events().find_map(|event| match event {
            EventKind::Return { id: other, outcome, .. } if other == id => Some(outcome),
            _ => None,
        });
        Some((operation, outcome))
    }

    fn nodes(&self, list: &str) -> Option<Vec<usize>> {
        if list == "all nodes" {
            Some((0..self.replay.states.len()).collect())
        } else {
            items(list).map(index_of).collect()
        }
    }

    /// Returns the refusals in the trace that no statement mentions.
    pub(super) fn unexplained(&self, statements: &[String]) -> Vec<String> {
        let is_wait = self.script.steps[self.index].text.starts_with("wait");
        let refusals = self.sent().filter_map(|message| match message.grants() {
            Some(false) if !is_wait => Some((message, "refuses ")),
            _ => (message.summary.kind == "Preempted" || message.summary.kind == "Fenced")
                .then_some((message, "rejects ")),
        });
        let missing = refusals.filter(|(message, verb)| {
            let mut said = statements.iter().filter_map(|statement| self.subject(statement));
            !said.any(|(nodes, predicate)| {
                predicate.starts_with(verb) && nodes.iter().any(|&node| endpoint(node) == message.from)
            })
        });
        missing
            .map(|(message, _)| format!("nothing explains {} from {:?}", message.summary.kind, message.from))
            .collect()
    }

    /// Splits a statement into the nodes that it starts with, and its predicate in the singular.
    fn subject(&self, statement: &str) -> Option<(Vec<usize>, String)> {
        let spaces = statement.rmatch_indices(' ').map(|(at, _)| (&statement[..at], &statement[at + 1..]));
        let (nodes, predicate) =
            spaces.into_iter().find_map(|(list, rest)| Some((self.nodes(list)?, rest)))?;
        let (verb, rest) = predicate.split_once(' ')?;
        let verb = match verb {
            _ if nodes.len() == 1 || verb == "cannot" => verb.to_owned(),
            "are" => "is".to_owned(),
            _ => format!("{verb}s"),
        };
        Some((nodes, format!("{verb} {}", rest.replace(", each because", ", because"))))
    }

    pub(super) fn is_true(&self, statement: &str) -> bool {
        // The label of an operation in the counterexample.
        let statement = parts(statement, "op*: *").map_or(statement, |[_, rest]| rest);
        let verdict = match self.subject(statement) {
            Some((nodes, predicate)) => Some(nodes.iter().all(|&node| self.is_true_of(node, &predicate))),
            None => self.about_operation(statement).or_else(|| self.about_network(statement)),
        };
        verdict == Some(true)
    }

    fn is_true_of(&self, node: usize, predicate: &str) -> bool {
        let verdict = self.about_role(node, predicate).or_else(|| self.about_data(node, predicate));
        verdict
            .or_else(|| self.about_election(node, predicate))
            .or_else(|| self.about_rejection(node, predicate))
            .or_else(|| self.lacks_messages(node, predicate))
            == Some(true)
    }

    fn about_role(&self, node: usize, predicate: &str) -> Option<bool> {
        let [before, after] = self.states(node);
        if let Some([role]) = parts(predicate, "is up and *") {
            return Some(before.is_down && self.is_true_of(node, role));
        }
        if let Some([role]) = parts(predicate, "becomes *") {
            let (role, term) = role.split_once(" in ").unwrap_or((role, "term 0"));
            let own = after
                .facts
                .get(&Property::Promised)
                .map_or(Datum::Number(after.term), |&ballot| ballot.clone());
            let is_new = !before.leads || before.term != after.term;
            return Some(after.leads && is_new && after.role == role && is_term(&own, term));
        }
        if let Some([role]) = parts(predicate, "is already a *") {
            return Some(before.leads && after.role == role);
        }
        if let Some([index]) = parts(predicate, "commits up to index *") {
            return Some(before.commit < after.commit && after.commit.to_string() == index);
        }
        Some(match predicate {
            "is down" => !before.is_down && after.is_down,
            "is up" => before.is_down && !after.is_down,
            "steps down" => before.leads && !after.leads,
            _ => return None,
        })
    }

    fn about_data(&self, node: usize, predicate: &str) -> Option<bool> {
        let [before, after] = self.states(node);
        let gains = |old: &Node<'_>, new: &Node<'_>, is_place: fn(&Property) -> bool| {
            let places = || {
                new.facts
                    .iter()
                    .filter(|&(place, datum)| is_place(place) && old.facts.get(place) != Some(datum))
            };
            values(predicate)
                .iter()
                .all(|value| places().any(|(_, datum)| self.replay.has_value(datum, value)))
        };
        let is_entry = |place: &Property| matches!(place, Property::Entry(_));
        let replies =
            |kind| self.sent_by(node, kind).any(|reply| self.has_ended(reply) && reply.loss.is_none());
        Some(match predicate.split(' ').next()? {
            "logs" => gains(before, after, is_entry),
            // An entry that is only given another term is not discarded.
            "discards" => gains(after, before, is_entry) && !gains(before, after, is_entry),
            "accepts" => gains(before, after, |place| matches!(place, Property::Accepted(_))),
            "stores" => gains(before, after, |place| matches!(place, Property::Value(_))),
            "returns" => replies("ok") && is_result(self.operation(self.index)?.1?, predicate),
            "refuses:" => {
                replies("refused")
                    && !(predicate.contains("it is not the leader") && before.leads && after.leads)
            }
            _ => return None,
        })
    }

    fn about_election(&self, node: usize, predicate: &str) -> Option<bool> {
        let [before, after] = self.states(node);
        let answers = |kind: &str, candidate: &str, is_granted| {
            self.sent_by(node, kind)
                .any(|answer| is_node(candidate, answer.to) && answer.grants() == Some(is_granted))
        };
        if let Some([candidate]) = parts(predicate, "grants a pre-vote to *") {
            return Some(answers("PreVote", candidate, true));
        }
        let pre_vote = parts(predicate, "refuses a pre-vote to *, because *");
        if let Some([candidate, reason]) =
            pre_vote.or_else(|| parts(predicate, "refuses to vote for *, because *"))
        {
            let mut requests = self.received_by(node).filter(|request| {
                let kind = &request.summary.kind;
                is_node(candidate, request.from)
                    && kind.contains("Request")
                    && kind.contains("PreVote") == pre_vote.is_some()
            });
            // A node that has a leader may not answer a request for a vote at all.
            let is_denied = if pre_vote.is_none() {
                answers("Vote", candidate, false) || !answers("Vote", candidate, true)
            } else {
                answers("PreVote", candidate, false)
            };
            return Some(is_denied && requests.any(|request| is_reason_to_deny(request, reason)));
        }
        if let Some([candidate, term]) = parts(predicate, "votes for * in *") {
            if is_node(candidate, endpoint(node)) {
                return Some(self.ever(node, |state| {
                    state.role == "candidate" && is_term(&Datum::Number(state.term), term)
                }));
            }
            return Some(self.sent_by(node, "Vote").any(|vote| {
                is_node(candidate, vote.to) && vote.grants() == Some(true) && vote.has_term(term)
            }));
        }
        if let Some([term]) = parts(predicate, "promises *") {
            return Some(
                self.sent_by(node, "Promise")
                    .chain(self.sent_by(node, "Prepare"))
                    .any(|message| message.has_term(term)),
            );
        }
        if predicate.starts_with("reports ") {
            let reported = || self.sent_by(node, "Promise").flat_map(|promise| &promise.summary.carries);
            return Some(items(predicate).all(|item| {
                reported().any(|(place, datum)| {
                    let is_round = matches!(datum, Datum::Entry(entry) if item.ends_with(&format!(" round {}", entry.term)));
                    matches!(place, Property::Accepted(_)) && is_round && self.replay.has_value(datum, values(item)[0])
                })
            }));
        }
        if let Some([view]) = parts(predicate, "joins the view change to *") {
            return Some(
                before.term < after.term
                    && self.sent_by(node, "StartViewChange").any(|message| message.has_term(view)),
            );
        }
        if let Some([primary]) = parts(predicate, "sends a log to *") {
            return Some(self.sent_by(node, "DoViewChange").any(|message| is_node(primary, message.to)));
        }
        let reason = predicate.strip_prefix("is not elected")?;
        Some(!after.leads && self.is_reason_for_defeat(node, reason)?)
    }

    fn is_reason_for_defeat(&self, node: usize, reason: &str) -> Option<bool> {
        let nodes = self.replay.states.len();
        if let Some([view, primary]) = parts(reason, ": the primary of view * is *") {
            // The nodes of Viewstamped Replication lead in turn.
            return Some(
                view.parse::<usize>().ok()? % nodes == index_of(primary)? && index_of(primary)? != node,
            );
        }
        let Some([count, total, phase]) = parts(reason, ": it has * of * *") else {
            return Some(reason.is_empty());
        };
        let kind = [("pre-votes", "PreVote"), ("votes", "Vote"), ("promises", "Promise")]
            .into_iter()
            .find(|row| row.0 == phase)?
            .1;
        let granted = self
            .received_by(node)
            .filter(|answer| answer.summary.kind == kind && answer.grants() != Some(false));
        let count: usize = count.parse().ok()?;
        Some(granted.count() + 1 == count && total == nodes.to_string() && 2 * count <= nodes)
    }

    fn about_rejection(&self, node: usize, predicate: &str) -> Option<bool> {
        let [object, reason] = parts(predicate, "*, because *")?;
        let carries = |message: &Message<'_>| {
            values(object).iter().all(|value| {
                message.summary.carries.iter().any(|(_, datum)| self.replay.has_value(datum, value))
            })
        };
        let mut candidates = self.received_by(node).filter(|message| carries(message));
        if object.starts_with("ignores ") {
            return Some(candidates.any(|message| {
                let has =
                    |value| message.receiver.facts.values().any(|datum| self.replay.has_value(datum, value));
                let is_kept = self.states(node)[1]
                    .facts
                    .values()
                    .all(|datum| !self.replay.has_value(datum, values(object)[0]));
                values(reason).into_iter().all(has) && (is_kept || has(values(object)[0]))
            }));
        }

        let [sender, rest] = parts(object, "rejects *'s *").or_else(|| parts(object, "cannot use *'s *"))?;
        let kind = rest.split(' ').next()?;
        Some(candidates.filter(|message| is_node(sender, message.from) && message.summary.kind == kind).any(
            |message| {
                let Message { sender, receiver, .. } = message;
                if let Some([index]) = parts(reason, "its log has no entry *") {
                    let index: u64 = index.parse().expect("an index");
                    return receiver.term_at(index).is_none()
                        && message.carried(Property::Entry(index + 1)).is_some();
                }
                if let Some([index, _, own, theirs]) = parts(reason, "its entry * is from * *, not *") {
                    let term =
                        |node: &Node<'_>| node.term_at(index.parse().ok()?).map(|term| term.to_string());
                    return own != theirs
                        && term(receiver).as_deref() == Some(own)
                        && term(sender).as_deref() == Some(theirs);
                }
                let own = match parts(reason, "it has * *") {
                    Some(["promised", ballot]) => {
                        receiver.facts.get(&Property::Promised).is_some_and(|own| is_term(own, ballot))
                    }
                    Some(["reached", term]) => is_term(&Datum::Number(receiver.term), term),
                    _ => false,
                };
                own && rest
                    .split_once(" from ")
                    .is_some_and(|(_, term)| message.has_term(term) && !reason.ends_with(term))
            },
        ))
    }

    fn about_operation(&self, statement: &str) -> Option<bool> {
        if let Some([number, result]) = parts(statement, "step * *") {
            return Some(is_result(self.operation(number.parse::<usize>().ok()? - 1)?.1?, result));
        }
        let (operation, outcome) = self.operation(self.index)?;
        if let Some([server]) = parts(statement, "acknowledged by *") {
            return Some(
                self.sent_by(index_of(server)?, "ok").count() > 0 && is_result(outcome?, "is acknowledged"),
            );
        }
        if let Some([reason]) = parts(statement, "stays open: *") {
            return Some(!matches!(outcome, Some(Outcome::Ok(_))) && self.is_obstacle(reason)?);
        }

        let Operation::Write(value) = operation else { return None };
        let value = value.to_string();
        let all = 0..self.replay.states.len();
        let holders: Vec<usize> = all
            .filter(|&node| {
                self.ever(node, |state| {
                    state.facts.values().any(|datum| self.replay.has_value(datum, &value))
                })
            })
            .collect();
        if statement.ends_with(", and no node stores it") {
            return Some(holders.is_empty());
        }
        let [stage, list] = parts(statement, "* on *").or_else(|| parts(statement, "* by *"))?;
        let is_at_stage = |&node: &usize| {
            let facts = self.states(node)[1].facts.iter();
            facts.filter(|(_, datum)| self.replay.has_value(datum, &value)).any(|(place, datum)| {
                match (stage, place) {
                    ("accepted", Property::Accepted(_)) | ("logged", Property::Entry(_)) => true,
                    ("stored", Property::Value(_)) => datum.values().len() == 1,
                    ("a sibling", Property::Value(_)) => datum.values().len() > 1,
                    _ => false,
                }
            })
        };
        // A node may keep a proposal that it knows to be chosen.
        let mut expected: Vec<usize> = holders.iter().copied().filter(is_at_stage).collect();
        let listed = self.nodes(list.split(" with ").next()?)?;
        expected.retain(|node| stage != "accepted" || listed.contains(node));
        Some(listed == expected)
    }

    /// Checks the reason for which an operation stays open.
    fn is_obstacle(&self, reason: &str) -> Option<bool> {
        let is_reached = |node| self.received_by(node).next().is_some();
        let (name, predicate) = reason.split_once(' ')?;
        let node = index_of(name)?;
        Some(match predicate {
            "is down" => self.states(node)[1].is_down,
            "cannot tell the outcome" => self.sent().any(|message| message.summary.kind == "unknown"),
            "has not responded" => is_reached(node) && self.sent_by(node, "ok").next().is_none(),
            // Replays test the rest of a node's own reason, in `steps/reasons.rs` of the command line's tests.
            _ if predicate.starts_with("waits") => {
                let is_down = |(other, _)| {
                    self.states(other)[1].is_down == predicate.contains(&format!("n{} (down)", other + 1))
                };
                let mut named = self
                    .replay
                    .states
                    .iter()
                    .enumerate()
                    .filter(|(other, _)| predicate.contains(&format!(" n{}", other + 1)));
                is_reached(node) && named.all(is_down)
            }
            _ => return None,
        })
    }

    fn lacks_messages(&self, node: usize, predicate: &str) -> Option<bool> {
        let [_, senders] = parts(predicate, "lacks * from *")?;
        let has_sent_in_vain = |sender| {
            let mut sent = self.sent().filter(|message| message.from == endpoint(sender));
            sent.any(|message| {
                message.to == endpoint(node) && (!self.has_ended(message) || message.loss.is_some())
            })
        };
        Some(self.nodes(senders)?.into_iter().all(has_sent_in_vain))
    }

    fn about_network(&self, statement: &str) -> Option<bool> {
        let receivers = |list: &str, is_match: &dyn Fn(&Message<'_>) -> bool| {
            Some(
                self.nodes(list)?
                    .into_iter()
                    .all(|node| self.sent().any(|message| message.to == endpoint(node) && is_match(message))),
            )
        };
        if let Some([list]) = parts(statement, "in flight to *") {
            return receivers(list, &|message| !self.has_ended(message));
        }
        if let Some([list]) = parts(statement, "cut off from *") {
            return receivers(list, &|message| self.has_ended(message) && message.loss == Some(Loss::Cut));
        }
        if let Some([list]) = parts(statement, "the members are now *") {
            let is_listed = |members: &[NodeId]| {
                list.matches('n').count() == members.len()
                    && members.iter().all(|node| list.contains(&format!("n{}", node.index() + 1)))
            };
            let mut all = (0..self.replay.states.len())
                .filter_map(|node| self.states(node)[1].facts.get(&Property::Members));
            return Some(all.any(|datum| matches!(datum, Datum::Nodes(members) if is_listed(members))));
        }
        if let Some([reason]) = parts(statement, "cannot happen: *") {
            let is_down = parts(reason, "* is down")
                .is_none_or(|[name]| index_of(name).is_some_and(|node| self.states(node)[1].is_down));
            return Some(is_down && self.sent().next().is_none());
        }

        let earlier = self
            .replay
            .messages
            .iter()
            .filter(|message| message.sent < self.time.start && self.has_ended(message));
        let (lost, delivered): (Vec<_>, Vec<_>) = earlier.partition(|message| message.loss.is_some());
        let begins = self
            .events()
            .any(|event| matches!(event, EventKind::FaultBegins { cuts, .. } if !cuts.is_empty()));
        Some(match statement {
            "no such message is in flight" => lost.is_empty() && delivered.is_empty(),
            "nothing changes" | "no value or leader changes" => (0..self.replay.states.len()).all(|node| {
                let [before, after] = self.states(node);
                let mut changed =
                    after.facts.iter().filter(|&(property, datum)| before.facts.get(property) != Some(datum));
                (before.leads, before.is_down) == (after.leads, after.is_down)
                    && changed.all(|(property, _)| {
                        statement != "nothing changes" && !matches!(property, Property::Value(_))
                    })
            }),
            "the sides cannot talk" | "messages in that direction are lost" => begins,
            "all links work" => self.events().any(|event| matches!(event, EventKind::FaultEnds { .. })),
            // Advice, which states nothing about the run.
            _ if statement.starts_with("use `promote ") => true,
            _ => {
                let counts = [(delivered.len(), "delivered"), (lost.len(), "lost")]
                    .into_iter()
                    .filter(|(count, _)| *count > 0);
                let expected: Vec<String> = counts.map(|(count, fate)| format!("{count} {fate}")).collect();
                statement.replace(" messages", "").replace(" message", "") == expected.join(", ")
            }
        })
    }
}

/// Checks a reason against the state in which a node was when a request for its vote arrived.
fn is_reason_to_deny(request: &Message<'_>, reason: &str) -> bool {
    let Message { sender, receiver, .. } = request;
    let term =
        if let Some(Datum::Number(term)) = request.carried(Property::Term) { Some(*term) } else { None };
    match reason {
        "it is the leader" => receiver.leads,
        "it still has a leader" => !receiver.leads && receiver.facts.contains_key(&Property::Follows),
        "a leader may have contacted it recently" => {
            !receiver.leads && !receiver.facts.contains_key(&Property::Follows)
        }
        "its log is newer" => receiver.log_end() > sender.log_end(),
        "the request is outdated" => term.is_some_and(|term| term <= receiver.term),
        "it has already voted in this election" => term == Some(receiver.term),
        _ => false,
    }
}
