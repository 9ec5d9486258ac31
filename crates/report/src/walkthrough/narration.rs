//! Writes one sentence for each step, describing its event and the relevant state of the nodes.
//!
//! Most sentences have several alternatives, listed from most to least detailed. The first that is short
//! enough is used.

mod anomaly;
mod faults;
mod responses;

use anachron_checker::{ObjectState, Specification as _, VerdictKind};
use anachron_vocabulary::{Key, NodeId, Operation, OperationId, Outcome, Value, VirtualTime};

use super::orders::{CandidateOrder, OrderStep};
use super::selection::{DraftStep, StepKind};
use super::{MAX_SENTENCE_WORDS, MissingReason, Narrator};
use crate::Span;
use crate::content::capitalize_word;
use crate::phrases::{capitalize, list, number};

/// The maximum number of objects whose differing initial values are listed.
const MAX_LISTED_OBJECTS: usize = 3;

fn word_count(text: &str) -> usize {
    text.split_whitespace().count()
}

/// Returns `Both nodes` or, for example, `All three nodes`.
fn all_nodes(count: usize) -> String {
    if count == 2 { "Both nodes".to_owned() } else { format!("All {} nodes", number(count)) }
}

/// Returns the first non-empty alternative that is short enough or, failing that, the last one truncated.
fn first_that_fits(alternatives: impl IntoIterator<Item = String>) -> String {
    let mut last = String::new();
    for sentence in alternatives.into_iter().filter(|sentence| !sentence.is_empty()) {
        if word_count(&sentence) <= MAX_SENTENCE_WORDS {
            return sentence;
        }
        last = sentence;
    }
    let words: Vec<&str> = last.split_whitespace().take(MAX_SENTENCE_WORDS).collect();
    format!("{}…", words.join(" "))
}

impl Narrator<'_> {
    pub(super) fn narrate(&self, draft: &DraftStep, to: VirtualTime) -> Vec<Span> {
        // A sentence describes the state at `at`, the time that is printed next to it. Only a clause with
        // "soon" looks ahead to `to`.
        let at = draft.at;
        let sentence = match &draft.kind {
            StepKind::Start => self.start(),
            StepKind::Leader(index) => self.new_leader(*index),
            StepKind::Candidacy { node, leader } => self.candidacy(*node, leader.is_some(), at),
            StepKind::Request { id, node } => {
                let record = self.trace.history.record(*id);
                let (client, node) = (self.phrases.client(record.client), self.phrases.node(*node));
                match record.operation {
                    // A transaction first requests a snapshot.
                    Operation::Transaction(_) => format!("{client} begins a transaction at {node}."),
                    _ => format!("{client} asks {node} {}.", self.phrases.request(record)),
                }
            }
            StepKind::Responses(ids) => self.responses(ids, at, to),
            StepKind::LostResponse { id, node } => self.lost_response(*id, *node, at),
            StepKind::NoResult(ids) => self.no_result(ids, at),
            StepKind::Faults(faults) => self.faults_begin(faults, at),
            StepKind::Heal(fault) => first_that_fits([
                self.phrases.heal(&self.trace.faults[*fault]).map(|clause| clause + ".").unwrap_or_default(),
                "One of the partitions heals.".to_owned(),
            ]),
            StepKind::Restart(nodes) => self.restart(nodes, at),
            StepKind::Anomaly => return self.anomaly(),
            StepKind::Reversal(reads) => return self.reversal(reads),
            StepKind::Event => unreachable!("a named event has the scenario's caption"),
            StepKind::Orders => self.conclusion(),
        };
        vec![Span::plain(capitalize_word(&first_that_fits([sentence])))]
    }

    /// Describes the initial state: `n1 leads a cluster of three nodes, and x is 0.`
    fn start(&self) -> String {
        let trace = self.trace;
        let all: Vec<NodeId> = trace.nodes().collect();
        let status = |node: NodeId| trace.status(node, VirtualTime::ZERO);
        let node_count = match all.len() {
            1 => "one node".to_owned(),
            count => format!("{} nodes", number(count)),
        };
        let initial = self.initial_values();
        let with_initial = |clause: String| {
            first_that_fits([
                if initial.is_empty() { String::new() } else { format!("{clause}, and {initial}.") },
                format!("{clause}."),
            ])
        };
        // A lock scenario has up to three kinds of node: lock servers, workers and resources.
        let count_role = |role: &str| all.iter().filter(|&&node| status(node).role == role).count();
        let (workers, resources) = (count_role("worker"), count_role("resource"));
        if workers + resources > 0 {
            let kinds = [
                (all.len() - workers - resources, "lock server"),
                (workers, "worker"),
                (resources, "resource"),
            ];
            let kinds = kinds.into_iter().filter(|(count, _)| *count > 0).map(|(count, kind)| match count {
                1 => format!("a {kind}"),
                count => format!("{} {kind}s", number(count)),
            });
            return format!("{} start.", capitalize(&list(&kinds.collect::<Vec<_>>())));
        }
        let leaders: Vec<NodeId> = all.iter().copied().filter(|&node| status(node).is_leader).collect();
        match leaders.as_slice() {
            several if several.len() > 1 => {
                with_initial(format!("{} accept writes", all_nodes(several.len())))
            }
            [leader] => {
                let name = self.phrases.node(*leader);
                with_initial(match status(*leader).role {
                    "leader" => format!("{name} leads a cluster of {node_count}"),
                    // The master is not part of the chain, so omit the node count.
                    "head" => format!("{name} is the head of a chain"),
                    role => format!("{name} is the {role} among {node_count}"),
                })
            }
            // Mention the lack of a leader only if the run goes on to elect one.
            _ if trace.leaders.first().is_some_and(|leader| !trace.votes(leader).is_empty()) => {
                with_initial(format!("{} have no leader yet", capitalize(&node_count)))
            }
            _ if all.len() == 1 => with_initial("One node starts".to_owned()),
            _ => with_initial(format!("{} start", capitalize(&node_count))),
        }
    }

    /// Describes the objects' initial values: `x is 0`, `the lock is free`.
    fn initial_values(&self) -> String {
        let history = self.trace.history;
        let mut keys: Vec<_> = self.trace.operations.iter().map(|&id| history.record(id).key).collect();
        anachron_sorted::ascending(&mut keys);
        keys.dedup();
        let options = self.input.options;
        let initial_text = |key: Key| match &options.object_of(key).initial() {
            ObjectState::Holds(value) if *value == Value::Null => Some("empty".to_owned()),
            ObjectState::Holds(value) => Some(self.phrases.value(value)),
            ObjectState::Free => Some("free".to_owned()),
            ObjectState::Sequence(_) | ObjectState::Bag(_) => Some("empty".to_owned()),
            ObjectState::Count(count) => Some(count.to_string()),
            _ => None,
        };
        let kind = options.model.name().trim_end_matches("-register");
        if keys.iter().any(|&key| options.initial_of(key) != options.initial_of(keys[0])) {
            if keys.len() > MAX_LISTED_OBJECTS {
                return String::new();
            }
            let clause =
                |&key: &Key| Some(format!("{} is {}", self.phrases.object(key, kind), initial_text(key)?));
            return list(&keys.iter().filter_map(clause).collect::<Vec<_>>());
        }
        let Some((&key, text)) = keys.first().and_then(|key| Some((key, initial_text(*key)?))) else {
            return String::new();
        };
        match keys.as_slice() {
            [_] => {
                format!("{} is {text}", self.phrases.object(key, if kind == "mutex" { "lock" } else { kind }))
            }
            [_, _] => {
                let names: Vec<String> = keys.iter().map(|&key| self.phrases.object(key, kind)).collect();
                format!("{} are {text}", list(&names))
            }
            _ => format!("each object is {text}"),
        }
    }

    /// Returns an acknowledged write that a node is missing at time `at`, and the reason.
    fn missing_write(&self, node: NodeId, at: VirtualTime) -> Option<(OperationId, MissingReason)> {
        let trace = self.trace;
        let mut missing = trace
            .acknowledged(at)
            .into_iter()
            .filter(|&id| trace.is_replica(node) && !trace.has_write(node, id, at));
        missing.find_map(|id| Some((id, trace.why_missing(node, id, at)?)))
    }

    fn new_leader(&self, index: usize) -> String {
        let (trace, leader) = (self.trace, &self.trace.leaders[index]);
        let name = self.phrases.node(leader.node);
        let role = leader.role;
        let voters = trace.voters(leader);
        let by_operator = trace.operator_commands.contains(&(leader.at, leader.node));
        let becomes = if by_operator {
            format!("An operator promotes {name} to {role}")
        } else if trace.restarts.contains(&(leader.at, leader.node)) {
            format!("{name} restarts as {role}")
        } else {
            format!("{name} becomes {role}")
        };
        if let Some((id, reason)) = self.missing_write(leader.node, leader.at) {
            let missing = self.phrases.missing_write_present_tense(id, reason);
            return first_that_fits([
                format!("{becomes}, but it {missing}."),
                format!("{name} takes over, but {missing}."),
                format!("{becomes}."),
            ]);
        }
        if voters.is_empty() {
            let term = if leader.term > 0 && !by_operator {
                format!(" in {}", self.phrases.term(leader.term))
            } else {
                String::new()
            };
            return format!("{becomes}{term}.");
        }
        let is_unanimous = voters.len() == trace.nodes().len();
        let votes_phrase = if is_unanimous {
            if voters.len() == 2 {
                "both votes".to_owned()
            } else {
                format!("all {} votes", number(voters.len()))
            }
        } else {
            format!("votes from {}", self.phrases.nodes(&voters))
        };
        let wins = if role == "leader" {
            format!("{name} wins the election for {}", self.phrases.term(leader.term))
        } else {
            becomes
        };
        first_that_fits([
            format!("{wins} with {votes_phrase}."),
            format!("{wins} with {} votes.", number(voters.len())),
        ])
    }

    fn candidacy(&self, node: NodeId, wins: bool, at: VirtualTime) -> String {
        let name = self.phrases.node(node);
        let candidacy =
            self.trace.candidates.iter().rfind(|candidacy| candidacy.node == node && candidacy.at <= at);
        if candidacy.is_some_and(|candidacy| self.trace.operator_commands.contains(&(candidacy.at, node))) {
            return format!("An operator tells {name} to start an election.");
        }
        // If a message triggered the candidacy, it was either a leadership transfer or a response to a
        // pre-vote.
        let messages = &self.trace.messages.all;
        let cause = candidacy
            .and_then(|candidacy| self.trace.cause(node, candidacy.step))
            .map(|index| &messages[index]);
        let request = cause.and_then(|cause| self.trace.trigger(cause));
        let is_pre_vote = request.is_some_and(|index| messages[index].sender() == Some(node));
        match if is_pre_vote { "pre-candidate" } else { candidacy.map_or("", |candidacy| candidacy.role) } {
            _ if cause.is_some() && !is_pre_vote => {
                format!("{name} is asked to take over and starts an election.")
            }
            "pre-candidate" if wins => format!("{name} times out, wins the pre-vote and starts an election."),
            _ if wins => format!("{name} times out waiting for a leader and starts an election."),
            _ => format!("{name} times out waiting for a leader, but is not elected."),
        }
    }

    /// Describes the verdict, for the last step.
    fn conclusion(&self) -> String {
        let input = self.input;
        let has_unknown = input.history.records.iter().any(|record| record.outcome == Outcome::Unknown);
        match input.judgement.kind() {
            VerdictKind::Undecided => {
                "The checker could not decide whether this history is linearizable.".to_owned()
            }
            VerdictKind::Linearizable if input.history.is_vacuous() => {
                "No operation succeeded, so there is nothing to check.".to_owned()
            }
            VerdictKind::Linearizable if has_unknown => {
                "The completed operations have a valid order, so this history is linearizable.".to_owned()
            }
            VerdictKind::Linearizable => {
                "The operations have a valid order, so this history is linearizable.".to_owned()
            }
            VerdictKind::NotLinearizable => self.violation_conclusion(),
        }
    }

    fn violation_conclusion(&self) -> String {
        let rows = &self.orders.rows;
        let invalid_step = rows.first().and_then(|order| order.steps.last());
        let record = |step: &OrderStep| self.trace.history.record(step.operation);
        // Even with unknown outcomes, the order is unique if each operation precedes the next in real time.
        let is_sequential = |order: &CandidateOrder| {
            order.steps.windows(2).all(|pair| record(&pair[0]).precedes(record(&pair[1])))
        };
        let total = if matches!(rows.as_slice(), [order] if is_sequential(order)) {
            Some(1)
        } else {
            self.orders.total
        };
        match (total, self.orders.write_order_count, invalid_step) {
            (Some(1), _, Some(step)) if rows[0].steps.len() == 1 => {
                format!(
                    "{}'s result is invalid in any order: not linearizable.",
                    self.phrases.client(record(step).client)
                )
            }
            (Some(1), _, Some(step)) => {
                let client = self.phrases.client(record(step).client);
                format!(
                    "{client}'s result contradicts the real-time order, so this history is not linearizable."
                )
            }
            (_, Some(write_orders), Some(_)) if write_orders > 1 && write_orders == rows.len() => {
                let all = if write_orders == 2 {
                    "Both".to_owned()
                } else {
                    format!("All {}", number(write_orders))
                };
                format!("{all} possible orders of the updates contradict a result: not linearizable.")
            }
            _ => "Every possible order contradicts a result, so this history is not linearizable.".to_owned(),
        }
    }
}
