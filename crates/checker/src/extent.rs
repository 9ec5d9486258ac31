//! Measures the extent of a violation: how many results are anomalous, and when they occurred.
//!
//! ```text
//! w(1), w(2), r→1, r→2, r→1      2 of 3 reads are anomalous: the first and the last
//! ```
//!
//! Results are considered in return order. A result is anomalous if it cannot be linearized together with the
//! earlier results that are not anomalous. Its operation's outcome is then treated as unknown, so the
//! remaining results are always linearizable.
//!
//! The streaming checker makes one pass over the operations. At each anomaly it rolls back to a checkpoint
//! from before that operation. That checkpoint is usually recent, so few operations are replayed. A register whose written values
//! are unique has a faster algorithm, `zones::anomalous_reads`.
//!
//! Each anomaly makes the next one harder to find, so the limits below end a count that has become expensive. None of them
//! applies to an [exhaustive](Budget::set_exhaustive) budget.

use std::sync::Arc;

use anachron_history::{History, Record, Timestamp, staleness};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use crate::decide::zones;
use crate::stream::{Finding, OnlineChecker, StreamOperation, Violation};
use crate::{Budget, CheckOptions, HistoryVerdict, Model, Objects, Subhistory, VerdictKind};

/// The minimum number of operations between two checkpoints.
const CHECKPOINT_INTERVAL: usize = 32;
/// The maximum number of checkpoints retained.
const MAX_CHECKPOINTS: usize = 16;
/// The limit on operations fed to the checker, including replays, as `(factor, constant)`: `factor` times the
/// object's operations, plus `constant`.
const WORK_LIMIT: (usize, usize) = (20, 200_000);
/// The maximum number of search configurations to explore between two checkpoints.
const MAX_CONFIGURATIONS: u64 = 20_000;
/// The same limit for a collection with removals, whose states are large and multiply with every anomaly.
const MAX_COLLECTION_CONFIGURATIONS: u64 = 2_000;
/// For a model other than a register, counting stops once it has explored this many configurations, plus twice
/// as many as it took to find the first anomaly or [`CONFIGURATIONS_PER_OPERATION`], whichever is more.
const EXTRA_CONFIGURATIONS: u64 = 3_000;
const CONFIGURATIONS_PER_OPERATION: u64 = 8;
/// A configuration's cost grows with the size of the state. The allowance for further anomalies is therefore divided
/// by one plus the number of times that this many elements fit into the longest list that was read.
const ELEMENTS_PER_CONFIGURATION: usize = 16;
/// The memory limit of one checkpoint, in bytes.
const MAX_MEMORY: usize = 1 << 24;

/// The number and time span of the anomalous results in a history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Extent {
    /// The number of anomalous results.
    pub wrong: usize,
    /// The number of anomalous results that are stale reads, meaning that the value had certainly been
    /// overwritten before the read was called.
    pub stale: usize,
    /// Whether all anomalous results are from reads.
    pub reads: bool,
    /// The total number of successful reads if `reads` is true, or of successful operations otherwise.
    pub answers: usize,
    /// The return time of the first anomalous result.
    pub first: Timestamp,
    /// The return time of the last anomalous result.
    pub last: Timestamp,
    /// Whether every result was examined. If not, there may be more anomalies.
    pub complete: bool,
}

/// Measures the violations in a history that has been checked. Returns `None` if no anomaly is found within
/// the work limit.
pub fn extent_of(history: &History, options: &CheckOptions, verdict: &HistoryVerdict) -> Option<Extent> {
    extent_within(history, options, verdict, &mut Budget::default())
}

/// Like [`extent_of`], but stops when the budget's callback requests it, or after about as many steps as the budget
/// allows configurations. The result is then not [complete](Extent::complete).
pub fn extent_within(
    history: &History,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    budget: &mut Budget<'_>,
) -> Option<Extent> {
    extent_among(&Objects::violated(history, options, verdict), options, verdict, budget)
}

/// Like [`extent_within`], given the objects that have a violation.
pub fn extent_among(
    violated: &Objects<'_>,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    budget: &mut Budget<'_>,
) -> Option<Extent> {
    let Objects { parts: ref objects, results, read_results } = *violated;
    let history = objects.first()?.history;
    let (anomalies, complete) = anomalies_in(objects, options, verdict, usize::MAX, budget);
    if anomalies.is_empty() {
        return None;
    }
    let returns = || anomalies.iter().filter_map(|&id| history.record(id).returned());
    let reads = anomalies.iter().all(|&id| history.record(id).operation.is_read());
    Some(Extent {
        wrong: anomalies.len(),
        stale: count_stale_reads(objects, options, &anomalies),
        reads,
        answers: if reads { read_results } else { results },
        first: returns().min()?,
        last: returns().max()?,
        complete,
    })
}

/// Returns up to `limit` of the operations that an [`Extent`] counts, and whether there are certainly no others.
pub fn first_anomalies(
    history: &History,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    limit: usize,
    budget: &mut Budget<'_>,
) -> (Vec<OperationId>, bool) {
    anomalies_in(&Objects::violated(history, options, verdict).parts, options, verdict, limit, budget)
}

/// Like [`first_anomalies`], given the `objects` that have a violation.
fn anomalies_in(
    objects: &[Subhistory<'_>],
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    limit: usize,
    budget: &mut Budget<'_>,
) -> (Vec<OperationId>, bool) {
    // The streaming checker does not support commands.
    if objects.iter().any(Subhistory::has_commands) {
        return (Vec::new(), false);
    }
    let (mut anomalies, mut complete) = (Vec::new(), true);
    // A step examines one operation or explores one configuration.
    let mut steps_left = budget.configurations;
    // A count that is cut short should include the violation that the report shows.
    let first =
        objects.first().and_then(|object| verdict.first_violation(object.history)).map(|(result, _)| result);
    let others = verdict.parts.iter().filter(|result| first.is_none_or(|first| first.key != result.key));
    for result in first.into_iter().chain(others) {
        match result.verdict.kind() {
            VerdictKind::NotLinearizable
                if anomalies.len() >= limit || steps_left == 0 || budget.stopped() =>
            {
                return (anomalies, false);
            }
            VerdictKind::NotLinearizable => {
                let initial =
                    result.initial.as_ref().map_or(options.initial_of(result.key), |initial| &initial.value);
                let Ok(index) = objects.binary_search_by_key(&result.key, Subhistory::key) else {
                    return (anomalies, false);
                };
                let wanted = limit - anomalies.len();
                if let Some(reads) = zones::anomalous_reads(&objects[index], initial, wanted) {
                    complete &= reads.len() < wanted;
                    anomalies.extend(reads);
                    steps_left = steps_left.saturating_sub(objects[index].len() as u64);
                    continue;
                }
                let mut finder = AnomalyFinder::new(
                    &objects[index],
                    CheckOptions::new(options.model).initial(initial.clone()),
                    steps_left,
                );
                complete &= finder.run(&mut anomalies, limit, budget);
                steps_left = finder.steps_left;
            }
            VerdictKind::Undecided => complete = false,
            VerdictKind::Linearizable => {}
        }
    }
    (anomalies, complete)
}

/// Counts the anomalies that are stale reads of a register or key-value store. Returns 0 for other models,
/// and if one of the `objects` has appends.
fn count_stale_reads(objects: &[Subhistory<'_>], options: &CheckOptions, anomalies: &[OperationId]) -> usize {
    let is_register = matches!(options.model, Model::Register | Model::CasRegister | Model::KeyValue);
    let all =
        || objects.iter().flat_map(|object| object.ids.iter().map(|&id| (id, object.history.record(id))));
    if !is_register || all().any(|(_, record)| matches!(record.operation, Operation::Append(_))) {
        return 0;
    }
    let anomalies: SortedSet<OperationId> = anomalies.iter().copied().collect();
    let relevant = all().filter(|(id, record)| !record.operation.is_read() || anomalies.contains(id));
    let records: Vec<Record> = relevant.map(|(_, record)| record.clone()).collect();
    let lag = staleness::measure_reads(&records, |key| options.initial_of(key));
    lag.into_iter().filter(|lag| lag.versions > 0).count()
}

/// Removes a register's writes of unknown outcome whose value no read returned. They cannot explain any
/// result, but the streaming checker would have to keep them until the end of the history. Does nothing if
/// there are operations other than reads and writes.
fn drop_unobserved_writes(records: &mut Vec<(OperationId, &Record)>, model: Model) {
    let is_read_or_write =
        |record: &Record| matches!(record.operation, Operation::Read | Operation::Write(_));
    if !matches!(model, Model::Register | Model::CasRegister)
        || !records.iter().all(|(_, record)| is_read_or_write(record))
    {
        return;
    }
    let observed: SortedSet<&Value> = records
        .iter()
        .filter_map(|&(_, record)| match &record.outcome {
            Outcome::Ok(Reply::Value(value)) => Some(value),
            _ => None,
        })
        .collect();
    records.retain(|(_, record)| match (&record.operation, &record.outcome) {
        (Operation::Write(value), Outcome::Unknown) => observed.contains(value),
        _ => true,
    });
}

/// Returns the mark of the operation whose result is anomalous. That is never an insertion, which can always take effect.
fn culprit_mark(violation: &Violation) -> u64 {
    let is_insertion = |op: &StreamOperation| {
        matches!(op.operation, Operation::Enqueue(_) | Operation::Push(_) | Operation::Insert(_))
    };
    if !violation.window.iter().any(|op| op.mark == violation.at && is_insertion(op)) {
        return violation.at;
    }
    let results = violation.window.iter().filter(|op| !is_insertion(op));
    results
        .filter_map(|op| Some((op.answer.as_ref()?.0, op.mark)))
        .max()
        .map_or(violation.at, |(_, mark)| mark)
}

/// Finds the anomalous results in one object's subhistory.
struct AnomalyFinder {
    key: Key,
    options: CheckOptions,
    /// The operations, sorted by call. The streaming checker identifies each by its index here.
    operations: Vec<StreamOperation>,
    /// The ID of each operation in the history.
    ids: Vec<OperationId>,
    /// The number of leading `operations` whose results have all been checked.
    checked: usize,
    /// The number of configurations explored.
    explored: u64,
    /// The relative cost of a configuration.
    cost: u64,
    /// The number of operations that may still be fed, or configurations explored.
    steps_left: u64,
}

impl AnomalyFinder {
    fn new(object: &Subhistory<'_>, options: CheckOptions, steps_left: u64) -> Self {
        let mut records: Vec<_> = object.ids.iter().map(|&id| (id, object.history.record(id))).collect();
        drop_unobserved_writes(&mut records, options.model);
        anachron_sorted::by_key(&mut records, |(id, record)| (record.call, *id));
        let client: Arc<str> = Arc::from("");
        let convert = |(mark, (_, record)): (u64, &(OperationId, &Record))| StreamOperation {
            mark,
            client: Arc::clone(&client),
            operation: record.operation.clone(),
            call: record.call.0,
            answer: match (&record.outcome, record.end) {
                (Outcome::Ok(reply), Some(end)) => Some((end.0, reply.clone())),
                _ => None,
            },
        };
        let operations: Vec<_> = (0..).zip(&records).map(convert).collect();
        let lengths = operations.iter().filter_map(|operation| match &operation.answer {
            Some((_, Reply::Value(Value::List(elements)))) => Some(elements.len()),
            _ => None,
        });
        let cost = (1 + lengths.max().unwrap_or(0) / ELEMENTS_PER_CONFIGURATION) as u64;
        Self {
            key: object.key,
            options,
            operations,
            ids: records.iter().map(|(id, _)| *id).collect(),
            checked: 0,
            explored: 0,
            cost,
            steps_left,
        }
    }

    /// Appends the anomalous operations to `anomalies`, and returns whether it found all of them.
    fn run(&mut self, anomalies: &mut Vec<OperationId>, limit: usize, budget: &mut Budget<'_>) -> bool {
        let total = self.operations.len();
        let mut work_left = WORK_LIMIT.0 * total + WORK_LIMIT.1;
        let is_register = matches!(self.options.model, Model::Register | Model::CasRegister);
        let mut max_explored = None;
        // The checker that is being fed takes memory besides the checkpoints.
        let share = budget.memory / (MAX_CHECKPOINTS + 1);
        let memory = if budget.is_exhaustive { share.max(MAX_MEMORY) } else { MAX_MEMORY };
        // Each checkpoint is stored with the number of operations that it has been fed.
        let mut checkpoints = vec![(0, OnlineChecker::without_witnesses(&self.options, memory))];
        loop {
            let (from, checker) = checkpoints.last().expect("the first checkpoint is never removed");
            let (from, mut checker) = (*from, checker.clone());
            // A large checker is expensive to clone, so checkpoint it less often.
            let to = total.min(from + CHECKPOINT_INTERVAL.max(checker.bytes() / 256));
            let is_expensive = work_left < to - from || max_explored.is_some_and(|max| self.explored > max);
            if is_expensive && !budget.is_exhaustive
                || self.steps_left == 0
                || anomalies.len() >= limit
                || budget.stopped()
            {
                return false;
            }
            work_left = work_left.saturating_sub(to - from);
            match self.feed(&mut checker, from, to, budget).first() {
                None if to == total => return true,
                None => {
                    checkpoints.push((to, checker));
                    self.prune_checkpoints(&mut checkpoints);
                }
                Some(Finding::Violation(violation)) => {
                    let culprit = usize::try_from(culprit_mark(violation)).expect("the mark is an index");
                    if self.operations[culprit].answer.take().is_none() {
                        return false;
                    }
                    anomalies.push(self.ids[culprit]);
                    if self.options.model == Model::PriorityQueue {
                        // Each anomaly becomes a pending removal, which makes the next one harder to find.
                        work_left /= 2;
                    }
                    if !is_register {
                        // Replaying takes a configuration per operation even if nothing is hard, and `work_left` limits that.
                        let replay = (to - from) as u64 / self.cost;
                        *max_explored.get_or_insert_with(|| self.explored + self.allowance()) += replay;
                    }
                    checkpoints.retain(|&(fed, _)| fed <= culprit);
                }
                Some(Finding::Undecided(..)) => return false,
            }
        }
    }

    /// Returns the number of configurations that may be explored after the first anomaly.
    fn allowance(&self) -> u64 {
        let proportional =
            (2 * self.explored).max(CONFIGURATIONS_PER_OPERATION * self.operations.len() as u64);
        (proportional + EXTRA_CONFIGURATIONS - self.explored) / self.cost
    }

    /// Feeds the operations `from..to` to the checker, and returns the findings that are certain by the
    /// call time of operation `to`.
    fn feed(
        &mut self,
        checker: &mut OnlineChecker,
        from: usize,
        to: usize,
        budget: &mut Budget<'_>,
    ) -> Vec<Finding> {
        let max_configurations = match self.options.model {
            _ if budget.is_exhaustive => u64::MAX,
            Model::Queue | Model::Stack | Model::Deque | Model::PriorityQueue => {
                MAX_COLLECTION_CONFIGURATIONS
            }
            Model::Set => MAX_CONFIGURATIONS
                .min(MAX_CONFIGURATIONS / self.cost + CONFIGURATIONS_PER_OPERATION * (to - from) as u64),
            _ => MAX_CONFIGURATIONS,
        };
        let mut stop = || budget.stopped();
        let budget =
            &mut Budget::with_stop(&mut stop).configurations(max_configurations.min(self.steps_left));
        for operation in &self.operations[from..to] {
            checker
                .record_operation(self.key, operation.clone())
                .expect("operations are valid and sorted by call");
        }
        let findings = match self.operations.get(to) {
            Some(next) => checker.advance_now(next.call, budget),
            None => checker.finish(budget),
        };
        self.explored += budget.explored_in_windows;
        self.steps_left = self.steps_left.saturating_sub(budget.explored_in_windows + (to - from) as u64);
        findings
    }

    /// Discards the checkpoints that are not needed to roll back an unchecked result, and then the oldest one
    /// if more than [`MAX_CHECKPOINTS`] remain. The initial checkpoint is never discarded.
    fn prune_checkpoints(&mut self, checkpoints: &mut Vec<(usize, OnlineChecker)>) {
        let latest = checkpoints.last().map_or(0, |&(fed, _)| fed);
        let Some(next) = self.operations.get(latest) else { return };
        let is_checked =
            |operation: &StreamOperation| operation.answer.as_ref().is_none_or(|&(end, _)| end < next.call);
        while self.checked < latest && is_checked(&self.operations[self.checked]) {
            self.checked += 1;
        }
        let needed = checkpoints.iter().rposition(|&(fed, _)| fed <= self.checked).unwrap_or(0);
        checkpoints.drain(1..needed.max(1));
        if checkpoints.len() > MAX_CHECKPOINTS {
            checkpoints.remove(1);
        }
    }
}
