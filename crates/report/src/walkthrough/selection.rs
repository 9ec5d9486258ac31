//! Selects the steps of a walkthrough by listing all candidates, merging related ones and dropping the least
//! important.

use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, VirtualTime};

use super::MAX_STEPS;
use super::messages::VisibleMessage;
use super::reversal::Reversal;
use crate::ReportInput;
use crate::trace_index::{TraceIndex, virtual_time};

/// A walkthrough with fewer steps than this is padded by giving requests their own steps.
const MIN_STEPS: usize = 6;
/// Above this number of steps, adjacent responses outside the counterexample are merged.
const MERGE_THRESHOLD: usize = 8;
/// The maximum number of operations in one step.
const MAX_STEP_OPERATIONS: usize = 3;
/// The number of candidates above which the least important are dropped at once, without adjusting the others.
const MAX_CANDIDATES: usize = 500;
/// The highest weight, for steps that are needed to explain the verdict.
const ESSENTIAL: u8 = 9;

/// The event that a step describes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum StepKind {
    /// The initial state.
    Start,
    /// A node becomes leader. Holds an index into `TraceIndex::leaders`.
    Leader(usize),
    /// A node starts an election. If it wins, `leader` is an index into `TraceIndex::leaders`.
    Candidacy { node: NodeId, leader: Option<usize> },
    /// A request reaches a node.
    Request { id: OperationId, node: NodeId },
    /// Operations complete successfully.
    Responses(Vec<OperationId>),
    /// A response is lost.
    LostResponse { id: OperationId, node: NodeId },
    /// Operations fail, time out or remain pending.
    NoResult(Vec<OperationId>),
    /// Faults begin. Holds indices into `TraceIndex::faults`.
    Faults(Vec<usize>),
    /// A partition heals. Holds an index into `TraceIndex::faults`.
    Heal(usize),
    /// Nodes restart.
    Restart(Vec<NodeId>),
    /// The anomalous result.
    Anomaly,
    /// Non-monotonic reads by one client, the last of which returns after the anomaly.
    Reversal(Vec<OperationId>),
    /// Any other event that a scenario names.
    Event,
    /// The candidate linearizations.
    Orders,
}

impl StepKind {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Leader(_) => "leader",
            Self::Candidacy { .. } => "candidacy",
            Self::Request { .. } => "request",
            Self::Responses(_) => "answer",
            Self::LostResponse { .. } => "lost-answer",
            Self::NoResult(_) => "no-answer",
            Self::Faults(_) => "fault",
            Self::Heal(_) => "fault-ends",
            Self::Restart(_) => "restart",
            Self::Anomaly => "wrong-answer",
            Self::Reversal(_) => "reversal",
            Self::Event => "event",
            Self::Orders => "orders",
        }
    }

    pub(super) fn operations(&self) -> Vec<OperationId> {
        match self {
            Self::Responses(ids) | Self::NoResult(ids) | Self::Reversal(ids) => ids.clone(),
            Self::Request { id, .. } | Self::LostResponse { id, .. } => vec![*id],
            _ => Vec::new(),
        }
    }

    /// Returns the step's election, as an index into `TraceIndex::leaders`.
    pub(super) fn election(&self) -> Option<usize> {
        match self {
            Self::Leader(index) | Self::Candidacy { leader: Some(index), .. } => Some(*index),
            _ => None,
        }
    }

    /// Returns whether the step reports the outcome of operations.
    fn is_return(&self) -> bool {
        matches!(self, Self::Responses(_) | Self::NoResult(_))
    }
}

/// A candidate step, before its sentence is written.
#[derive(Clone, Debug)]
pub(super) struct DraftStep {
    pub(super) at: VirtualTime,
    /// The earliest call time of the step's operations.
    first_call: Option<VirtualTime>,
    pub(super) kind: StepKind,
    /// The step's importance. Steps with the lowest weight are dropped first.
    weight: u8,
}

impl DraftStep {
    fn new(at: VirtualTime, weight: u8, kind: StepKind) -> Self {
        Self { at, first_call: None, kind, weight }
    }

    pub(super) fn essential(at: VirtualTime, kind: StepKind) -> Self {
        Self::new(at, ESSENTIAL, kind)
    }

    pub(super) fn start_time(&self) -> VirtualTime {
        self.first_call.unwrap_or(self.at)
    }
}

/// Returns the steps of a run, in order of time.
pub(super) fn select_steps(
    input: &ReportInput<'_>,
    trace: &TraceIndex<'_>,
    visible: &[VisibleMessage],
    reversal: Option<&Reversal>,
) -> Vec<DraftStep> {
    let has_violation = input.explanation.is_some();
    let mut steps = candidates(input, trace);
    // The sort is stable, so simultaneous steps stay in the order in which `candidates` lists them.
    anachron_sorted::by_key(&mut steps, |step| (step.kind != StepKind::Start, step.at));
    // A transaction may have been retried, so it needs a sentence of its own.
    let has_transaction = |ids: &[OperationId]| {
        let mut operations = ids.iter().map(|&id| &trace.history.record(id).operation);
        operations.any(|operation| matches!(operation, Operation::Transaction(_)))
    };
    merge_adjacent(&mut steps, |previous, step| match (&previous.kind, &step.kind) {
        (StepKind::Responses(ids), StepKind::Responses(more))
            if has_transaction(ids) || has_transaction(more) =>
        {
            false
        }
        (StepKind::Responses(ids), StepKind::Responses(more)) => {
            // Writes that are acknowledged at different times get separate steps.
            let has_write =
                |ids: &[OperationId]| ids.iter().any(|&id| !trace.history.record(id).operation.is_read());
            step.start_time() < previous.at && (step.at == previous.at || !has_write(ids) || !has_write(more))
        }
        (StepKind::NoResult(_), StepKind::NoResult(_)) | (StepKind::Faults(_), StepKind::Faults(_)) => {
            step.at == previous.at
        }
        (StepKind::Restart(_), StepKind::Restart(_)) => true,
        _ => false,
    });
    if steps.len() > MERGE_THRESHOLD {
        merge_adjacent(&mut steps, |previous, step| {
            matches!((&previous.kind, &step.kind), (StepKind::Responses(ids), StepKind::Responses(more)) if !has_transaction(ids) && !has_transaction(more))
                && previous.weight.max(step.weight) < ESSENTIAL
        });
    }
    let capacity = MAX_STEPS - 1 - usize::from(has_violation) - usize::from(reversal.is_some());
    drop_surplus(&mut steps);
    while steps.len() > capacity {
        let min_weight = steps[1..].iter().map(|step| step.weight).min();
        // Break ties by dropping the earliest step, which is furthest from the result.
        let index = 1 + steps[1..].iter().position(|step| Some(step.weight) == min_weight).unwrap_or(0);
        let dropped = steps.remove(index);
        match dropped.kind {
            StepKind::Restart(nodes) => defer_restarts(trace, &mut steps[index..], &nodes),
            StepKind::Faults(faults) => {
                let crashed = faults.iter().flat_map(|&fault| trace.faults[fault].crashed.iter().copied());
                drop_restarts(&mut steps, index, &crashed.collect::<Vec<_>>());
            }
            _ => {}
        }
    }
    add_request_steps(trace, visible, &mut steps, MIN_STEPS - 1 - usize::from(has_violation));
    if has_violation {
        steps.push(DraftStep::new(trace.until, ESSENTIAL, StepKind::Anomaly));
    }
    if let Some(Reversal { reads, at }) = reversal {
        steps.push(DraftStep::essential(*at, StepKind::Reversal(reads.clone())));
    }
    steps.push(DraftStep::essential(reversal.map_or(trace.until, |reversal| reversal.at), StepKind::Orders));
    steps
}

/// Keeps the start and [`MAX_CANDIDATES`] other steps, because dropping steps one at a time takes quadratic time.
fn drop_surplus(steps: &mut Vec<DraftStep>) {
    if steps.len() <= MAX_CANDIDATES + 1 {
        return;
    }
    let mut ranks: Vec<(u8, usize)> = steps.iter().map(|step| step.weight).zip(0..).skip(1).collect();
    anachron_sorted::by(&mut ranks, Ord::cmp);
    let lowest_kept = ranks[ranks.len() - MAX_CANDIDATES];

    let is_kept = |(index, step): &(usize, DraftStep)| *index == 0 || (step.weight, *index) >= lowest_kept;
    *steps = steps.drain(..).enumerate().filter(is_kept).map(|(_, step)| step).collect();
}

/// Merges adjacent steps for which `should_merge` returns true, if they are of the same kind and the result
/// has at most [`MAX_STEP_OPERATIONS`] operations.
fn merge_adjacent(steps: &mut Vec<DraftStep>, should_merge: impl Fn(&DraftStep, &DraftStep) -> bool) {
    let mut merged: Vec<DraftStep> = Vec::with_capacity(steps.len());
    for step in steps.drain(..) {
        let Some(previous) = merged.last_mut().filter(|previous| should_merge(previous, &step)) else {
            merged.push(step);
            continue;
        };
        match (&mut previous.kind, &step.kind) {
            (StepKind::Responses(ids), StepKind::Responses(more))
            | (StepKind::NoResult(ids), StepKind::NoResult(more))
                if ids.len() + more.len() <= MAX_STEP_OPERATIONS =>
            {
                ids.extend(more);
            }
            (StepKind::Faults(faults), StepKind::Faults(more)) => faults.extend(more),
            (StepKind::Restart(nodes), StepKind::Restart(more)) => {
                nodes.retain(|node| !more.contains(node));
                nodes.extend(more);
            }
            _ => {
                merged.push(step);
                continue;
            }
        }
        previous.first_call = previous.first_call.min(step.first_call);
        previous.at = previous.at.max(step.at);
        previous.weight = previous.weight.max(step.weight);
    }
    *steps = merged;
}

/// Moves the nodes of a dropped restart step to the next restart step. Otherwise the walkthrough would imply
/// that they are still down.
fn defer_restarts(trace: &TraceIndex<'_>, steps: &mut [DraftStep], nodes: &[NodeId]) {
    let next = steps.iter_mut().find_map(|step| match &mut step.kind {
        StepKind::Restart(more) => Some((step.at, more)),
        _ => None,
    });
    let Some((at, more)) = next else { return };
    let missing: Vec<NodeId> =
        nodes.iter().copied().filter(|node| !more.contains(node) && !trace.status(*node, at).down).collect();
    more.splice(0..0, missing);
}

/// Removes the nodes of a dropped crash step from their next restart step, because a restart makes no sense
/// without the crash.
fn drop_restarts(steps: &mut Vec<DraftStep>, index: usize, crashed: &[NodeId]) {
    let restart = steps[index..].iter_mut().find_map(|step| match &mut step.kind {
        StepKind::Restart(nodes) if nodes.iter().any(|node| crashed.contains(node)) => Some(nodes),
        _ => None,
    });
    if let Some(nodes) = restart {
        nodes.retain(|node| !crashed.contains(node));
        steps.retain(|step| step.kind != StepKind::Restart(Vec::new()));
    }
}

/// Gives requests their own steps until there are `min_steps` steps, if possible.
fn add_request_steps(
    trace: &TraceIndex<'_>,
    visible: &[VisibleMessage],
    steps: &mut Vec<DraftStep>,
    min_steps: usize,
) {
    let mut index = 0;
    while index < steps.len() && steps.len() < min_steps {
        let step = &steps[index];
        if let StepKind::Responses(ids) = &step.kind
            && let [id] = ids.as_slice()
            && let Some((node, received_at)) = first_request(trace, *id)
            && received_at < step.at
            && steps[..index].last().is_none_or(|previous| previous.at <= received_at)
            && visible.iter().any(|message| message.sent >= received_at && message.operations.contains(id))
        {
            steps.insert(index, DraftStep::new(received_at, 5, StepKind::Request { id: *id, node }));
            index += 1;
        }
        index += 1;
    }
}

/// Returns the first node that received an operation's request, and when.
fn first_request(trace: &TraceIndex<'_>, id: OperationId) -> Option<(NodeId, VirtualTime)> {
    trace.messages.first_request(trace.history.record(id).client, id)
}

/// Returns all candidate steps.
fn candidates(input: &ReportInput<'_>, trace: &TraceIndex<'_>) -> Vec<DraftStep> {
    let history = trace.history;
    let call = |id: &OperationId| virtual_time(history.record(*id).call.0);
    let first_call = trace.operations.iter().map(call).min().unwrap_or(VirtualTime::MAX);
    let mut steps = vec![DraftStep::new(VirtualTime::ZERO, ESSENTIAL, StepKind::Start)];
    steps.extend(election_steps(trace, first_call));
    steps.extend(fault_steps(trace));
    let numbered = input.marks().numbered;
    let is_essential = |id: &OperationId| match input.explanation {
        Some(_) => numbered.contains(id),
        None => trace.operations.len() <= MIN_STEPS,
    };
    let mut requests = Vec::new();
    for id in &trace.operations {
        let record = history.record(*id);
        if let Some((node, at)) = trace.messages.lost_results(*id).find(|&(_, at)| at <= trace.until) {
            steps.push(DraftStep::new(at, 7, StepKind::LostResponse { id: *id, node }));
        }
        let has_violation = input.explanation.is_some();
        let end = record.end.map(|end| virtual_time(end.0)).or(Some(trace.until).filter(|_| !has_violation));
        let Some(end) = end.filter(|&end| end <= trace.until) else {
            // The response arrives after the end of the walkthrough.
            let arrival = first_request(trace, *id).filter(|&(_, arrival)| arrival <= trace.until);
            requests.extend(arrival.map(|(node, received_at)| {
                DraftStep::new(received_at, 7, StepKind::Request { id: *id, node })
            }));
            continue;
        };
        let (kind, weight) = match record.outcome {
            Outcome::Ok(_) => (StepKind::Responses(vec![*id]), 4),
            Outcome::Failed | Outcome::Unknown => (StepKind::NoResult(vec![*id]), 5),
        };
        let weight = if is_essential(id) { ESSENTIAL } else { weight };
        steps.push(DraftStep { first_call: Some(call(id)), ..DraftStep::new(end, weight, kind) });
        // Give the request its own step if something else happens before the response.
        if let Some((node, received_at)) = first_request(trace, *id).filter(|_| is_essential(id))
            && steps.iter().any(|step| {
                !step.kind.is_return()
                    && !matches!(step.kind, StepKind::Heal(_))
                    && received_at < step.at
                    && step.at < end
            })
        {
            requests.push(DraftStep::new(received_at, 6, StepKind::Request { id: *id, node }));
        }
    }
    // Drop the step of a minor fault (one that takes down no node or link) if a response is lost while the
    // fault is active. The step for the lost response already shows its effect.
    let loss_times: Vec<VirtualTime> = steps
        .iter()
        .filter(|step| matches!(step.kind, StepKind::LostResponse { .. }))
        .map(|step| step.at)
        .collect();
    steps.retain(|step| match &step.kind {
        StepKind::Faults(faults) if step.weight < 8 => !faults.iter().any(|&fault| {
            let until = trace.faults[fault].until.unwrap_or(VirtualTime::MAX);
            loss_times.iter().any(|at| (step.at..=until).contains(at))
        }),
        _ => true,
    });
    steps.extend(requests);
    steps
}

/// Returns the steps for new leaders and candidacies.
fn election_steps(trace: &TraceIndex<'_>, first_call: VirtualTime) -> Vec<DraftStep> {
    let mut steps = Vec::new();
    let mut previous = None;
    for (index, leader) in trace.leaders.iter().enumerate() {
        let is_elected = !trace.votes(leader).is_empty();
        let precedes_first_call = leader.at < first_call;
        if !precedes_first_call || is_elected {
            let weight = if previous == Some(leader.node) { 4 } else { 8 };
            // A leader that is missing an acknowledged write is a common cause of violations.
            let misses_write =
                trace.acknowledged(leader.at).iter().any(|&id| !trace.has_write(leader.node, id, leader.at));
            let weight = if misses_write {
                ESSENTIAL
            } else if precedes_first_call {
                6
            } else {
                weight
            };
            steps.push(DraftStep::new(leader.at, weight, StepKind::Leader(index)));
        }
        previous = Some(leader.node);
        let earlier =
            &trace.candidates[..trace.candidates.partition_point(|candidacy| candidacy.at <= leader.at)];
        let candidacy = earlier.iter().rfind(|candidacy| candidacy.node == leader.node);
        if let Some(candidacy) = candidacy.filter(|candidacy| is_elected && candidacy.at >= first_call) {
            // A candidate requests votes only after its own vote is durable.
            let all = &trace.messages.all;
            let requests = trace.votes(leader).into_iter().filter_map(|vote| trace.trigger(&all[vote]));
            let request_times = requests.map(|request| all[request].sent);
            let at = request_times.min().filter(|&at| at < leader.at).unwrap_or(candidacy.at);
            steps.push(DraftStep::new(
                at,
                5,
                StepKind::Candidacy { node: candidacy.node, leader: Some(index) },
            ));
        }
    }
    // Include the first failed candidacy after the last leader change, because it shows why clients are
    // waiting.
    let is_unknown = |&id: &OperationId| trace.history.record(id).outcome == Outcome::Unknown;
    let last = trace.leaders.last().map_or(VirtualTime::ZERO, |leader| leader.at);
    if trace.operations.iter().any(is_unknown)
        && let Some(candidacy) = trace.candidates.iter().find(|candidacy| candidacy.at > last.max(first_call))
    {
        steps.push(DraftStep::new(
            candidacy.at,
            5,
            StepKind::Candidacy { node: candidacy.node, leader: None },
        ));
    }
    steps
}

/// Returns the steps for faults, healed partitions and restarts.
fn fault_steps(trace: &TraceIndex<'_>) -> Vec<DraftStep> {
    let mut steps = Vec::new();
    for (index, fault) in trace.faults.iter().enumerate() {
        let is_minor = fault.crashed.is_empty() && fault.down_links.is_empty();
        let weight = match fault.crashed.as_slice() {
            [] => 7 + u8::from(!is_minor),
            crashed if trace.write_stored_only_on(crashed, fault.at).is_some() => ESSENTIAL,
            _ => 8,
        };
        steps.push(DraftStep::new(fault.at, weight, StepKind::Faults(vec![index])));
        if let Some(until) = fault.until.filter(|&until| until < trace.until && !fault.isolated.is_empty()) {
            steps.push(DraftStep::new(until, 3, StepKind::Heal(index)));
        }
    }
    // A node that restarts as leader is covered by its leader step.
    let becomes_leader = |node: NodeId, at| {
        let later = &trace.leaders[trace.leaders.partition_point(|leader| leader.at < at)..];
        later.iter().take_while(|leader| leader.at == at).any(|leader| leader.node == node)
    };
    for restarts in trace.restarts.chunk_by(|(first, _), (second, _)| first == second) {
        let (at, _) = restarts[0];
        let nodes: Vec<NodeId> =
            restarts.iter().map(|&(_, node)| node).filter(|&node| !becomes_leader(node, at)).collect();
        if nodes.is_empty() {
            continue;
        }
        let loses_write = trace.lost_everywhere(&nodes, at).is_some()
            || nodes.iter().any(|&node| trace.write_lost_in_crash(node, at).is_some());
        let weight = if loses_write || nodes.iter().any(|&node| trace.acts_after(node, at)) { 8 } else { 3 };
        steps.push(DraftStep::new(at, weight, StepKind::Restart(nodes)));
    }
    steps
}
