//! Counts the wrong answers of a history, and says from when to when they came.
//!
//! ```text
//! w(1), w(2), r→1, r→2, r→1      2 of 3 reads are wrong: the first and the last
//! ```
//!
//! The answers are taken in the order of their returns. One that has no order together with those before it is wrong, and is set
//! aside: the operation may have taken effect or not. So all other answers have an order.
//!
//! The judge of streams goes through the operations once. At a wrong answer it starts again from a copy of itself that did
//! not know the answer yet. That takes time for each wrong answer, but not for how long the history is.

use std::sync::Arc;

use anachron_history::{History, Record, Timestamp, staleness};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use crate::stream::{Finding, Online, Told};
use crate::{Budget, CheckOptions, Decision, Judgement, Model};

/// So many operations are told between two copies.
const STRIDE: usize = 32;
/// So many copies are kept.
const COPIES: usize = 16;
/// So many operations may be told for each one of the object, and so many in any case.
const EFFORT: (usize, usize) = (20, 200_000);
/// Configurations that the way from one copy to the next may take.
const CONFIGURATIONS: u64 = 20_000;
/// Bytes that a copy may take.
const MEMORY: usize = 1 << 24;

/// How many answers of a history are wrong, and from when to when.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Extent {
    /// How many answers are wrong.
    pub wrong: usize,
    /// How many of them are reads of a value that had certainly been overwritten when they began.
    pub stale: usize,
    /// True if all of them are reads.
    pub reads: bool,
    /// How many answers there are: of reads if all wrong ones are reads, or else of all operations.
    pub answers: usize,
    /// When the first wrong answer came.
    pub first: Timestamp,
    /// When the last one came.
    pub last: Timestamp,
    /// False if it takes too long to look at all answers: then there may be more that are wrong.
    pub complete: bool,
}

/// The extent of what is wrong with a history that was judged. Nothing is returned if no wrong answer is found in time.
pub fn extent_of(history: &History, options: &CheckOptions, judgement: &Judgement) -> Option<Extent> {
    extent_within(history, options, judgement, &mut Budget::default())
}

/// Like [`extent_of`], but ends when the budget's callback asks to stop. The result is then not [complete](Extent::complete).
pub fn extent_within(
    history: &History,
    options: &CheckOptions,
    judgement: &Judgement,
    budget: &mut Budget<'_>,
) -> Option<Extent> {
    let (wrong, complete) = wrong_answers(history, options, judgement, budget);
    if wrong.is_empty() {
        return None;
    }
    let returns = || wrong.iter().filter_map(|&id| history.record(id).returned());
    let reads = wrong.iter().all(|&id| history.record(id).operation.is_read());
    let answered = history.records.iter().filter(|record| matches!(record.outcome, Outcome::Ok(_)));
    Some(Extent {
        wrong: wrong.len(),
        stale: stale(history, options, &wrong),
        reads,
        answers: answered.filter(|record| !reads || record.operation.is_read()).count(),
        first: returns().min()?,
        last: returns().max()?,
        complete,
    })
}

/// The wrong answers; false if there may be more.
pub(crate) fn wrong_answers(
    history: &History,
    options: &CheckOptions,
    judgement: &Judgement,
    budget: &mut Budget<'_>,
) -> (Vec<OperationId>, bool) {
    let (mut wrong, mut complete) = (Vec::new(), true);
    for part in &judgement.parts {
        match part.verdict.decision() {
            Decision::NotLinearizable if budget.stopped() => return (wrong, false),
            Decision::NotLinearizable => {
                let initial =
                    part.initial.as_ref().map_or(options.initial_of(part.key), |found| &found.value);
                let sieve = Sieve::new(history, part.key, options.clone().initial(initial.clone()));
                complete &= sieve.wrong_answers(&mut wrong, budget);
            }
            Decision::Undecided => complete = false,
            Decision::Linearizable => {}
        }
    }
    (wrong, complete)
}

/// How many of the wrong answers are reads of registers that returned what had been overwritten.
fn stale(history: &History, options: &CheckOptions, wrong: &[OperationId]) -> usize {
    let is_register = matches!(options.model, Model::Register | Model::CasRegister | Model::KeyValue);
    let appends = |operation: &Operation| matches!(operation, Operation::Append(_));
    if !is_register || history.records.iter().any(|record| appends(&record.operation)) {
        return 0;
    }
    let mut wrong = wrong.to_vec();
    wrong.sort_unstable();
    let is_wrong = |id: OperationId| wrong.binary_search(&id).is_ok();
    let looked_at = history.iter().filter(|(id, record)| !record.operation.is_read() || is_wrong(*id));
    let records: Vec<Record> = looked_at.map(|(_, record)| record.clone()).collect();
    let behind = staleness::behind(&records, |key| options.initial_of(key));
    behind.into_iter().filter(|behind| behind.versions > 0).count()
}

/// Removes a register's writes of unknown outcome whose value no read returned. They cannot explain any result, but the
/// streaming checker would have to keep them until the end of the history.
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

/// Takes the wrong answers out of one object's history.
struct Sieve {
    key: Key,
    options: CheckOptions,
    /// By call. An operation is known by its place here.
    operations: Vec<Told>,
    /// The same in the history.
    ids: Vec<OperationId>,
    /// The answers of so many operations are judged.
    judged: usize,
}

impl Sieve {
    fn new(history: &History, key: Key, options: CheckOptions) -> Self {
        let of_object =
            |(_, record): &(OperationId, &Record)| record.key == key && record.outcome != Outcome::Failed;
        let mut records: Vec<_> = history.iter().filter(of_object).collect();
        drop_unobserved_writes(&mut records, options.model);
        anachron_sorted::by_key(&mut records, |(id, record)| (record.call, *id));
        let client: Arc<str> = Arc::from("");
        let told = |(mark, (_, record)): (u64, &(OperationId, &Record))| Told {
            mark,
            client: Arc::clone(&client),
            operation: record.operation.clone(),
            call: record.call.0,
            answer: match (&record.outcome, record.end) {
                (Outcome::Ok(reply), Some(end)) => Some((end.0, reply.clone())),
                _ => None,
            },
        };
        let operations = (0..).zip(&records).map(told).collect();
        Self { key, options, operations, ids: records.iter().map(|(id, _)| *id).collect(), judged: 0 }
    }

    /// Adds the wrong answers. False if there may be more.
    fn wrong_answers(mut self, wrong: &mut Vec<OperationId>, budget: &mut Budget<'_>) -> bool {
        let all = self.operations.len();
        let mut effort = EFFORT.0 * all + EFFORT.1;
        // Each copy with the number of operations that it was told. The first one knows none.
        let mut copies = vec![(0, Online::nameless(&self.options, MEMORY))];
        loop {
            let (from, judge) = copies.last().expect("the first copy stays");
            let (from, mut judge) = (*from, judge.clone());
            // What takes long to copy is copied less often.
            let to = all.min(from + STRIDE.max(judge.bytes() / 256));
            if effort < to - from || budget.stopped() {
                return false;
            }
            effort -= to - from;
            match self.tell(&mut judge, from, to, budget).first() {
                None if to == all => return true,
                None => {
                    copies.push((to, judge));
                    self.forget(&mut copies);
                }
                Some(Finding::Violation(violation)) => {
                    let blamed = usize::try_from(violation.at).expect("a place in a vector");
                    if self.operations[blamed].answer.take().is_none() {
                        return false;
                    }
                    wrong.push(self.ids[blamed]);
                    copies.retain(|&(told, _)| told <= blamed);
                }
                Some(Finding::Undecided(..)) => return false,
            }
        }
    }

    /// Tells the judge of these operations, and answers what is certain before the next one is called.
    fn tell(&self, judge: &mut Online, from: usize, to: usize, budget: &mut Budget<'_>) -> Vec<Finding> {
        let mut stop = || budget.stopped();
        let budget = &mut Budget::with_stop(&mut stop).configurations(CONFIGURATIONS);
        for told in &self.operations[from..to] {
            judge.completed(self.key, told.clone()).expect("the model knows it, and it comes by its call");
        }
        match self.operations.get(to) {
            Some(next) => judge.settle_now(next.call, budget),
            None => judge.finish(budget),
        }
    }

    /// Keeps the first copy, and those from which an answer that is not judged yet can be set aside.
    fn forget(&mut self, copies: &mut Vec<(usize, Online)>) {
        let now = copies.last().map_or(0, |&(told, _)| told);
        let Some(next) = self.operations.get(now) else { return };
        let is_judged = |told: &Told| told.answer.as_ref().is_none_or(|&(end, _)| end < next.call);
        while self.judged < now && is_judged(&self.operations[self.judged]) {
            self.judged += 1;
        }
        let needed = copies.iter().rposition(|&(told, _)| told <= self.judged).unwrap_or(0);
        copies.drain(1..needed.max(1));
        if copies.len() > COPIES {
            copies.remove(1);
        }
    }
}
