//! Compares what each step of a script does with what the script states.
//!
//! This inspects the replicas and the history, so it needs no trace and never changes the run.

use std::collections::BTreeMap;

use anachron_environment::script::{
    Claim, Expectation, Script, ScriptStep, StepAction, StepOutcome, StoredVersion, VersionClock,
};
use anachron_node::{Clock, Command, Datum, Property, Request, State, Writer};
use anachron_trace::{Endpoint, StepFinding, StepProblem};
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, Outcome, Reply, Value};

use super::{Driver, SimEvent};

/// The state before a step, from which its effect shows.
pub(super) struct Baseline {
    leaders: Vec<(NodeId, u64)>,
    sent: u64,
    /// Whether there is no message, sync or timer for the step to act on.
    lacks_target: bool,
}

/// What a step has done.
struct StepResult {
    /// The outcome at the end of the step. `None` if it has acted, and is of a kind that has no other outcome.
    outcome: Option<StepOutcome>,
    /// The index in the history of the operation that it has called or retried.
    operation: Option<usize>,
    /// Whether the script has stated its outcome, or a later step has taken it over.
    is_accounted_for: bool,
    hint: Option<String>,
}

/// The results of the steps so far.
#[derive(Default)]
pub(super) struct Outcomes {
    steps: Vec<StepResult>,
    /// The indices of the elections that have produced no leader yet.
    undecided: Vec<usize>,
    findings: Vec<StepFinding>,
    /// What each node published before the last fault that found it running.
    states_before_fault: BTreeMap<NodeId, State>,
}

impl Driver<'_, '_> {
    fn leaders(&self) -> Vec<(NodeId, u64)> {
        self.nodes().filter_map(|node| Some((node, self.leader_term(node)?))).collect()
    }

    pub(super) fn baseline(&self, step: &ScriptStep) -> Baseline {
        let is_between_nodes =
            |&position: &usize| matches!(self.in_flight[position], SimEvent::Message { .. });
        let lacks_target = match &step.action {
            StepAction::Deliver(links) | StepAction::Drop(links) => {
                self.select(links, &step.reach).is_empty()
            }
            StepAction::Duplicate(links) => !self.select(links, &step.reach).iter().any(is_between_nodes),
            StepAction::Sync(node) => !self.has_pending_sync(*node),
            StepAction::Fire(node, name) => self.named_timer(*node, name).is_none(),
            _ => false,
        };
        Baseline { leaders: self.leaders(), sent: self.simulation.statistics.sent, lacks_target }
    }

    /// Records what a step has just done.
    pub(super) fn record_outcome(&mut self, script: &Script, step: &ScriptStep, before: &Baseline) {
        let mut result = StepResult { outcome: None, operation: None, is_accounted_for: false, hint: None };
        let has_sent = self.simulation.statistics.sent > before.sent;
        let mut new_leaders = self.leaders();
        new_leaders.retain(|leader| !before.leaders.contains(leader));

        match step.action {
            StepAction::Call(attempt) | StepAction::Retry(attempt) if has_sent => {
                if let Some(previous) = self.latest_attempt(script, attempt.client)
                    && matches!(step.action, StepAction::Retry(_))
                {
                    self.outcomes.steps[previous].is_accounted_for = true;
                }
                let records = &self.simulation.history_records;
                result.operation = records.iter().rposition(|record| record.client == attempt.client);
                result.outcome = result.operation.map(|operation| self.outcome_of(operation));
                result.hint = self.reachable_node_hint(script, attempt.client);
            }
            StepAction::Call(_) | StepAction::Retry(_) => result.outcome = Some(StepOutcome::NoEffect),
            StepAction::Promote(node) | StepAction::Timeout(node) => {
                let has_led = before.leaders.iter().any(|&(leader, _)| leader == node);
                let is_paused = self.simulation.processes[node.index()].pause_count > 0;
                let outcome = if new_leaders.iter().any(|&(leader, _)| leader == node) {
                    StepOutcome::Elected
                } else if !has_sent || has_led && self.leader_term(node).is_some() {
                    StepOutcome::NoEffect
                } else {
                    StepOutcome::NotElected
                };
                // A view change elects another node than the one that has timed out.
                result.is_accounted_for = !new_leaders.is_empty();
                if outcome == StepOutcome::NotElected || is_paused {
                    self.outcomes.undecided.push(self.outcomes.steps.len());
                }
                result.outcome = Some(outcome);
            }
            _ => {
                result.outcome = before.lacks_target.then_some(StepOutcome::NoEffect);
                if !new_leaders.is_empty() {
                    for index in self.outcomes.undecided.drain(..) {
                        self.outcomes.steps[index].is_accounted_for = true;
                    }
                }
            }
        }
        self.outcomes.steps.push(result);
    }

    /// Returns the index of the last recorded step in which a client has sent a request.
    fn latest_attempt(&self, script: &Script, client: ClientId) -> Option<usize> {
        script.steps.iter().zip(&self.outcomes.steps).rposition(|(step, result)| match step.action {
            StepAction::Call(attempt) | StepAction::Retry(attempt) => {
                attempt.client == client && result.operation.is_some()
            }
            _ => false,
        })
    }

    /// Returns the outcome that an operation has now.
    fn outcome_of(&self, operation: usize) -> StepOutcome {
        let record = &self.simulation.history_records[operation];
        match &record.outcome {
            Outcome::Ok(Reply::Done) => StepOutcome::Acknowledged,
            Outcome::Ok(Reply::Value(value)) => StepOutcome::Returns(value.clone()),
            Outcome::Ok(Reply::Answer(answer)) => {
                StepOutcome::Returns(Value::Text(answer.to_string().into()))
            }
            Outcome::Failed => StepOutcome::Refused,
            Outcome::Unknown if self.refused.contains(&operation) => StepOutcome::Refused,
            Outcome::Unknown => StepOutcome::Open,
        }
    }

    /// Suggests another node, if a fault separates a client from the one that it has asked.
    fn reachable_node_hint(&self, script: &Script, client: ClientId) -> Option<String> {
        let now = self.simulation.now;
        let is_cut_off = |node| {
            self.simulation.env.faults.iter().any(|scheduled| {
                (scheduled.at <= now && scheduled.until.is_none_or(|until| now < until))
                    && scheduled.fault.covers((Endpoint::Client(client), Endpoint::Node(node)))
            })
        };
        if !is_cut_off(*self.origins.last()?) {
            return None;
        }

        let reachable = self.nodes().filter(|&node| self.is_running(node) && !is_cut_off(node));
        let other = reachable.min_by_key(|&node| self.leader_term(node).is_none())?;
        Some(format!("to ask a node that the client can reach, write `at {}`", script.nodes[other.index()]))
    }

    /// Tests the `expect` lines that follow the steps so far.
    pub(super) fn check_state(&mut self, script: &Script) {
        for expectation in script.expectations_after(self.outcomes.steps.len()) {
            let found = match &expectation.claim {
                Claim::Outcome(_) | Claim::Violated(_) | Claim::Guarantee(_) => None,
                Claim::Operation(client, stated) => {
                    self.operation_difference(script, expectation, *client, stated)
                }
                Claim::Leader(node) => self.leader_difference(script, *node),
                Claim::Down(node) => {
                    self.simulation.processes[node.index()].is_up.then(|| "it is up".to_owned())
                }
                Claim::Stored { nodes, key, versions, initial } => {
                    nodes.iter().find_map(|&node| self.value_difference(script, node, key, versions, initial))
                }
                Claim::Log(node, terms) => self.log_difference(script, *node, terms),
            };
            self.outcomes.findings.extend(found.map(|found| difference(expectation, found)));
        }
    }

    fn operation_difference(
        &mut self,
        script: &Script,
        expectation: &Expectation,
        client: ClientId,
        stated: &StepOutcome,
    ) -> Option<String> {
        let Some(index) = self.latest_attempt(script, client) else {
            return Some("it has sent no request".to_owned());
        };
        let found = self.outcome_of(self.outcomes.steps[index].operation?);
        let holds = is_met(stated, &found, script);
        self.outcomes.steps[index].is_accounted_for |= holds || !is_superseded(expectation, script);
        (!holds).then(|| format!("it {found}"))
    }

    fn leader_difference(&self, script: &Script, stated: Option<NodeId>) -> Option<String> {
        let leaders: Vec<NodeId> = self.leaders().into_iter().map(|(node, _)| node).collect();
        if stated.map_or(leaders.is_empty(), |node| leaders.contains(&node)) {
            return None;
        }
        let names: Vec<&str> = leaders.iter().map(|node| &*script.nodes[node.index()]).collect();
        Some(match names[..] {
            [] => "nobody leads".to_owned(),
            [name] => format!("{name} leads"),
            _ => format!("{} lead", names.join(" and ")),
        })
    }

    /// Keeps the nodes' states before a step that may crash one.
    pub(super) fn remember_states(&mut self, script: &Script, step: &ScriptStep) {
        if step.action != StepAction::Fault || script.expectations.is_empty() {
            return;
        }
        for node in self.nodes() {
            if let Some(state) = self.state_of(node) {
                self.outcomes.states_before_fault.insert(node, state);
            }
        }
    }

    /// Returns what a node publishes or, as `show` does for a node that is down, what it had when it crashed.
    fn state_of(&self, node: NodeId) -> Option<State> {
        let Some(replica) = self.replicas.get(node) else {
            return self.outcomes.states_before_fault.get(&node).cloned();
        };
        let mut state = State::default();
        state.update(|state| {
            for (key, value) in replica.contents() {
                state.set(Property::Value(key), value);
            }
            replica.state(state);
        });
        Some(state)
    }

    fn value_difference(
        &self,
        script: &Script,
        node: NodeId,
        name: &str,
        stated: &[StoredVersion],
        initial: &Value,
    ) -> Option<String> {
        let node_name = &script.nodes[node.index()];
        let Some(state) = self.state_of(node) else { return Some(format!("{node_name} is down")) };
        let key = self.simulation.env.keys.iter().position(|key| key == name).map(Key::from_index);
        let mut stored = key.map_or_else(Vec::new, |key| self.versions(&state, key));
        if stored.is_empty() {
            stored.push(StoredVersion { value: initial.clone(), clock: None });
        }

        let is_same = |stated: &StoredVersion, stored: &StoredVersion| {
            is_same_value(&stated.value, &stored.value, script)
                && (stated.clock.is_none() || stated.clock == stored.clock)
        };
        if is_permutation(stated, &stored, is_same) {
            return None;
        }
        let texts: Vec<String> = stored.iter().map(|version| version.format(name, &script.nodes)).collect();
        let reason = key.and_then(|key| self.why_unapplied(node, &state, key, stated)).unwrap_or_default();
        Some(format!("{node_name} has {}{reason}", texts.join(" and ")))
    }

    /// Returns the end of a sentence that says why a running node has not applied a stated value that is in its log.
    fn why_unapplied(
        &self,
        node: NodeId,
        state: &State,
        key: Key,
        stated: &[StoredVersion],
    ) -> Option<&'static str> {
        let [StoredVersion { value, .. }] = stated else { return None };
        let commit_index = self.replicas.get(node)?.view().commit;
        let entries = state.entries().map(|(index, entry)| (Property::Entry(index), entry));
        let (logged_at, request) = entries.chain(state.facts()).find_map(|(place, datum)| {
            let (Property::Entry(index) | Property::Accepted(index)) = place else { return None };
            let request = request_in(datum)?;
            let is_write = request.key == key && request.operation == Operation::Write(value.clone());
            (is_write && index > commit_index).then_some((index, request))
        })?;

        let has_committed = |other| {
            self.replicas.get(other).is_some_and(|replica| replica.view().commit >= logged_at)
                && self.state_of(other).is_some_and(|state| {
                    state.get(Property::Entry(logged_at)).and_then(request_in) == Some(request)
                })
        };
        Some(if self.nodes().any(has_committed) {
            ": it has logged the write, but has not learned of its commit"
        } else {
            ": it has logged the write, but has not applied it"
        })
    }

    fn versions(&self, state: &State, key: Key) -> Vec<StoredVersion> {
        let version = |value: Value, clock: Option<&Clock>| {
            let mut contents = [(key, value)];
            self.simulation.restore_initial_contents(&mut contents);
            let [(_, value)] = contents;
            StoredVersion { value, clock: clock.and_then(|clock| self.version_clock(clock)) }
        };
        match state.get(Property::Value(key)) {
            Some(Datum::Value(value)) => vec![version(value.clone(), None)],
            Some(Datum::Versions(all)) => all
                .iter()
                .map(|one| version(one.value.clone().unwrap_or_default(), Some(&one.clock)))
                .collect(),
            _ => Vec::new(),
        }
    }

    /// Converts a clock to the form in which a script states it, if there is one.
    fn version_clock(&self, clock: &Clock) -> Option<VersionClock> {
        let entries = match clock {
            &Clock::Stamp { counter, node } => return Some(VersionClock::Timestamp(counter, node)),
            Clock::Vector(entries) => entries.clone(),
            // A dot that directly follows its context is part of that vector.
            Clock::Dotted { dot: dot @ (writer, count), past }
                if *count == 1 || past.contains(&(*writer, count - 1)) =>
            {
                past.iter().chain([dot]).copied().collect()
            }
            _ => return None,
        };
        let mut counts = vec![0; usize::from(self.simulation.env.nodes)];
        for (writer, count) in entries {
            let Writer::Node(node, None) = writer else { return None };
            *counts.get_mut(node.index())? = count;
        }
        Some(VersionClock::Vector(counts))
    }

    fn log_difference(&self, script: &Script, node: NodeId, stated: &[u64]) -> Option<String> {
        let name = &script.nodes[node.index()];
        let Some(state) = self.state_of(node) else { return Some(format!("{name} is down")) };
        let terms =
            state.entries().map(|(_, datum)| if let Datum::Entry(entry) = datum { entry.term } else { 0 });
        let terms: Vec<u64> = terms.collect();
        (terms != stated).then(|| format!("the terms in the log of {name} are {terms:?}"))
    }

    /// Returns the findings of the run. Only its end shows whether a fault has acted, and whether an operation is left open.
    ///
    /// Also returns the outcome of each step that has run.
    pub(super) fn conclude(&mut self, script: &Script) -> (Vec<StepFinding>, Vec<Option<StepOutcome>>) {
        let performed = self.outcomes.steps.len();
        let is_complete = performed == script.steps.len();
        for (index, step) in script.steps[..performed].iter().enumerate() {
            if is_complete && step.action == StepAction::Fault && !self.has_fault_acted(step) {
                self.outcomes.steps[index].outcome = Some(StepOutcome::NoEffect);
            }
            let mut is_stated = false;
            if let Some((expectation, stated)) = script.stated_outcome(index + 1) {
                let found = match &self.outcomes.steps[index].outcome {
                    Some(found) if is_met(stated, found, script) => None,
                    Some(found) => Some(format!("it {found}")),
                    None => Some("it has an effect".to_owned()),
                };
                is_stated = found.is_none() || !is_superseded(expectation, script);
                self.outcomes.findings.extend(found.map(|found| difference(expectation, found)));
            }
            if is_complete && !is_stated {
                let finding = self.unstated_problem(index, step);
                self.outcomes.findings.extend(finding);
            }
        }

        if let Some(step) = script.steps.get(performed) {
            let stop = StepFinding { step: performed + 1, line: step.line, problem: StepProblem::Stopped };
            self.outcomes.findings.push(stop);
        }
        let outcomes = self.outcomes.steps.drain(..).map(|result| result.outcome).collect();
        (std::mem::take(&mut self.outcomes.findings), outcomes)
    }

    /// Returns whether a step has ended a fault, or has started one that made a difference.
    fn has_fault_acted(&self, step: &ScriptStep) -> bool {
        let mut faults = self.simulation.env.faults.iter().zip(&self.simulation.activity.faults);
        faults.any(|(fault, status)| fault.until == Some(step.at) || fault.at == step.at && status.is_ok())
    }

    /// Returns a finding if a step has not done what it is usually for, and the script does not say so.
    fn unstated_problem(&self, index: usize, step: &ScriptStep) -> Option<StepFinding> {
        let result = &self.outcomes.steps[index];
        let outcome =
            result.operation.map(|operation| self.outcome_of(operation)).or(result.outcome.clone())?;
        if result.is_accounted_for
            || matches!(outcome, StepOutcome::Returns(_) | StepOutcome::Acknowledged | StepOutcome::Elected)
        {
            return None;
        }
        // The outcome to state is that at the end of the step, even if a later step brings the refusal.
        let statement = result.outcome.as_ref()?.to_string();
        let problem = StepProblem::Unstated {
            found: outcome.to_string(),
            statement,
            is_idle: outcome == StepOutcome::NoEffect,
            hint: result.hint.clone(),
        };
        Some(StepFinding { step: index + 1, line: step.line, problem })
    }
}

/// Returns the client's request in a log entry.
fn request_in(datum: &Datum) -> Option<&Request> {
    let Datum::Entry(entry) = datum else { return None };
    if let Command::Request(request) = &entry.command { Some(request) } else { None }
}

/// Returns whether a statement is about the script's own strategy, in a run for which the script has other statements.
fn is_superseded(expectation: &Expectation, script: &Script) -> bool {
    script.is_alternative && !expectation.is_alternative
}

fn difference(expectation: &Expectation, found: String) -> StepFinding {
    StepFinding { step: expectation.step, line: expectation.line, problem: StepProblem::Differs { found } }
}

fn is_met(stated: &StepOutcome, found: &StepOutcome, script: &Script) -> bool {
    match (stated, found) {
        (StepOutcome::Returns(stated), StepOutcome::Returns(found)) => is_same_value(stated, found, script),
        (StepOutcome::Acknowledged, StepOutcome::Returns(value)) => *value != Value::Text("false".into()),
        _ => stated == found,
    }
}

fn is_same_value(stated: &Value, found: &Value, script: &Script) -> bool {
    match (stated, found) {
        (Value::List(stated), Value::List(found)) if !script.has_ordered_lists => {
            is_permutation(stated, found, Value::eq)
        }
        // `writes X=[a, b]` stores one string.
        (Value::List(items), Value::Text(text)) => {
            let plain =
                |item: &Value| if let Value::Text(text) = item { text.to_string() } else { item.to_string() };
            items.iter().map(plain).collect::<Vec<_>>().join(", ") == **text
        }
        _ => stated == found,
    }
}

/// Returns whether each item on the left matches a different one on the right, and none is left over.
fn is_permutation<T>(left: &[T], right: &[T], is_same: impl Fn(&T, &T) -> bool) -> bool {
    let mut unmatched: Vec<&T> = right.iter().collect();
    for item in left {
        let Some(index) = unmatched.iter().position(|other| is_same(item, other)) else { return false };
        unmatched.swap_remove(index);
    }
    unmatched.is_empty()
}
