//! Reduces Jepsen's bank workload to its invariant: the total of all balances never changes.
//!
//! ```text
//! :transfer {:from 0, :to 1, :amount 5}       does not change the total
//! :read     {0 10, 1 15}  or  [10 15]         a read of `total` that returns 25
//! :read     {0 10, 1 -5}                      returns "account 1 at -5", unless negative balances are allowed
//! ```
//!
//! The total is a register that is never written, so any two reads that disagree are a violation. The
//! inferred initial total only determines which of the two reads is reported as wrong.

use anachron_history::History;
use anachron_syntax::edn::map_entries;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::keys::key_name;

/// The name of the register that holds the total.
const TOTAL: &str = "total";

/// The number of early reads from which the total is inferred.
const EARLY_READS: usize = 10;

/// The positions of a read's call and return among those of the transfers.
#[derive(Clone, Copy)]
pub(super) struct Span {
    pub(super) call: i64,
    pub(super) end: i64,
    /// The offset that errors point to.
    pub(super) at: usize,
}

/// The position of each call or return of a transfer, and the number of transfers in progress after it.
#[derive(Default)]
pub(super) struct Transfers(Vec<(i64, usize)>);

impl Transfers {
    pub(super) fn push(&mut self, at: i64, is_return: bool) {
        let pending = self.0.last().map_or(0, |&(_, pending)| pending);
        self.0.push((at, if is_return { pending.saturating_sub(1) } else { pending + 1 }));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the number of transfer events before position `at`.
    fn count_before(&self, at: i64) -> usize {
        self.0.partition_point(|&(event, _)| event < at)
    }

    /// Returns whether any transfer was in progress during `read`.
    fn overlaps(&self, read: Span) -> bool {
        let before = self.count_before(read.call);
        before != self.count_before(read.end)
            || self.0[..before].last().is_some_and(|&(_, pending)| pending > 0)
    }
}

/// Replaces each read of all balances with a read of their total, and returns the inferred initial total, or
/// `None` if no read yields a total.
///
/// # Errors
/// If a read returns anything but balances.
pub(super) fn reduce_to_totals(
    history: &mut History,
    spans: &[Span],
    transfers: &Transfers,
    allow_negative: bool,
) -> ParseResult<Option<Value>> {
    let mut reads: Vec<(Span, i64)> = Vec::new();
    for (record, &span) in history.records.iter_mut().zip(spans) {
        let Outcome::Ok(Reply::Value(result)) = &mut record.outcome else { continue };
        let sum = (record.operation == Operation::Read).then(|| total(result, allow_negative)).flatten();
        *result = sum.ok_or_else(|| {
            RawError::expected(span.at, "a read of all balances, such as `{0 10, 1 15}` or `[10 15]`")
                .found("a different kind of result")
                .note("the history contains transfers, so it is checked as a bank workload")
        })?;
        if let Value::Integer(sum) = result {
            reads.push((span, *sum));
        }
    }
    if history.keys.len() == 1 && history.keys.name(0).is_empty() {
        history.keys = std::iter::once(TOTAL).collect();
    }
    Ok(initial_total(reads, transfers).map(Value::Integer))
}

/// Infers the true total from the earliest reads. A majority vote over all reads would be wrong if money is
/// permanently lost.
fn initial_total(mut reads: Vec<(Span, i64)>, transfers: &Transfers) -> Option<i64> {
    // A total of 0 is usually a read of accounts that have not been created yet.
    if reads.iter().any(|&(_, total)| total != 0) {
        reads.retain(|&(_, total)| total != 0);
    }
    anachron_sorted::by_cached_key(&mut reads, |(span, _)| span.end);
    reads.truncate(EARLY_READS);
    let votes = |reads: &[(Span, i64)], total: i64| reads.iter().filter(|read| read.1 == total).count();
    let before_transfers = &reads[..reads.partition_point(|(span, _)| transfers.count_before(span.end) == 0)];
    let trusted = before_transfers.iter().rev().max_by_key(|read| votes(before_transfers, read.1));
    // A read that overlaps a transfer may have seen half of it, so it counts only if another read agrees.
    let trusted = trusted
        .or_else(|| reads.iter().find(|read| !transfers.overlaps(read.0) || votes(&reads, read.1) > 1));
    trusted.or(reads.first()).map(|&(_, total)| total)
}

/// Returns the accounts and balances of a map, a vector of balances or a vector of `[account balance]` pairs.
fn accounts(balances: &Value) -> Option<Vec<(Value, Value)>> {
    let Value::List(balances) = balances else { return map_entries(balances) };
    let account = |(index, entry): (i64, &Value)| match entry {
        Value::List(pair) if pair.len() == 2 => (pair[0].clone(), pair[1].clone()),
        balance => (index.into(), balance.clone()),
    };
    Some((0..).zip(balances.iter()).map(account).collect())
}

/// Returns the total of all balances, or a description of the first negative or missing balance. Returns
/// `None` if the value does not hold integer balances or the total overflows.
fn total(balances: &Value, allow_negative: bool) -> Option<Value> {
    let mut total = 0_i64;
    for (account, balance) in accounts(balances)? {
        let problem = match balance {
            Value::Integer(balance) if balance >= 0 || allow_negative => {
                total = total.checked_add(balance)?;
                continue;
            }
            Value::Integer(balance) => format!("at {balance}"),
            Value::Null => "without a balance".to_owned(),
            _ => return None,
        };
        return Some(Value::from(&*format!("account {} {problem}", key_name(&account))));
    }
    Some(Value::Integer(total))
}
