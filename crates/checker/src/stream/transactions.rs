//! Checks a stream of transactions by rechecking all of them whenever their number doubles.
//!
//! Dependencies between transactions never expire, so nothing is discarded. Unless a check has to search, it
//! takes linear time, so all checks together take two to three times as long as the last one.

use anachron_history::{History, Names, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Outcome};

use super::elements::CheckResult;
use super::{END, StreamOperation, Violation, ViolationKind, is_before};
use crate::{Budget, CheckOptions, Verdict, partition};

/// Maximum number of configurations to search while the stream is still growing.
const INTERIM_CONFIGURATIONS: u64 = 10_000;

/// Checks all of `ops`, treating every transaction that did not return before the watermark as having an
/// unknown outcome.
pub(super) fn check(
    mut ops: Vec<&StreamOperation>,
    key: Key,
    options: &CheckOptions,
    watermark: i64,
    budget: &mut Budget<'_>,
) -> CheckResult {
    // If a client's transactions have equal timestamps, their IDs determine their order.
    anachron_sorted::by_key(&mut ops, |op| (op.call, op.mark));
    let mut history = History { keys: std::iter::once("").collect(), ..History::default() };
    let mut clients = Names::default();
    for op in &ops {
        let result = op.answer.as_ref().filter(|(end, _)| is_before(*end, watermark));
        history.records.push(Record {
            client: ClientId(clients.intern(&op.client)),
            key: Key(0),
            operation: op.operation.clone(),
            call: Timestamp(op.call),
            end: result.map(|&(end, _)| Timestamp(end)),
            outcome: result.map_or(Outcome::Unknown, |(_, reply)| Outcome::Ok(reply.clone())),
        });
    }
    history.clients = clients;
    let subhistories = partition(&history, options).expect("the operations were validated");
    let Some(subhistory) = subhistories.first() else { return CheckResult::Passed };
    let configurations = budget.configurations;
    if watermark != END {
        budget.configurations = configurations.min(INTERIM_CONFIGURATIONS);
    }
    let verdict = subhistory.check(budget).verdict;
    budget.configurations = configurations;
    match verdict {
        Verdict::Linearizable(_) => CheckResult::Passed,
        Verdict::NotLinearizable(counterexample) => {
            let returned = |index: &usize| ops[*index].answer.as_ref().map(|&(end, _)| end);
            let indices = counterexample.operations.iter().map(|op| op.id.index());
            let last = indices.max_by_key(returned).expect("a counterexample is not empty");
            // Include all transactions, because the counterexample's reads are meaningless without their
            // writers.
            let window = ops.iter().map(|&op| op.clone()).collect();
            CheckResult::Violated(Violation { key, at: ops[last].mark, window, why: ViolationKind::Alone })
        }
        Verdict::Undecided(progress) if watermark == END => CheckResult::LimitReached(progress.limit),
        // Every transaction is retained, so a later check can still decide.
        Verdict::Undecided(_) => CheckResult::Inconclusive,
    }
}
