//! Verifies that the increments in flight cannot explain some reads of a counter, given the sum of all earlier ones.
//!
//! ```text
//! 900 increments that add up to 2,700     +2 ├──────┤
//!                                     r→2703   ├──┤       only 2,700 and 2,702 are possible
//! ```
//!
//! The *observations* are the listed operations that are unchanged and returned a count. The *window* lasts from their first
//! call to their last return. The increments need not be listed, because the verifier takes them from the history.
//!
//! # Proof
//!
//! An increment that returned before the window precedes every observation, and one that was called after it follows them
//! all. Addition commutes. So a linearization, restricted to the window, explains the observations if it starts
//! from the initial value plus the earlier increments. The verifier finds no such order.
//!
//! Its search takes a read as soon as that is legal, which changes no sum. Of equal increments it takes the one that returns
//! first, because the other can take its later place.

use std::collections::BTreeSet;

use anachron_history::Record;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{OperationId, Outcome, Value};

use super::counting::{counter_delta, observed_count};
use super::records::ObjectRecords;
use super::{CounterexampleOperation, Flaw, OperationForm};
use crate::CheckOptions;

/// The effort that one state of the search counts for.
const EFFORT_PER_STATE: usize = 16;

/// The terms of a verified argument.
pub(crate) struct SumWindow {
    /// The number of increments that returned before the window.
    pub(crate) earlier: usize,
    /// The value of the counter after those increments alone.
    pub(crate) base: i128,
    pub(crate) observations: Vec<OperationId>,
    /// The other increments that may take effect within the window, with their amounts.
    pub(crate) in_flight: Vec<(OperationId, i128)>,
}

struct Step<'h> {
    record: &'h Record,
    amount: i128,
    /// The sum of the window's increments that an observation needs before it.
    needs: Option<i128>,
}

/// Verifies a counterexample of a counter.
pub(crate) fn verify_sums(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    operations: &[CounterexampleOperation],
    effort: usize,
) -> Result<SumWindow, Flaw> {
    let unchanged = operations.iter().filter(|entry| entry.kept == OperationForm::AsItWas);
    let observations: Vec<OperationId> =
        unchanged.map(|entry| entry.id).filter(|&id| observed_count(object.record(id)).is_some()).collect();
    let begin = observations.iter().map(|&id| object.record(id).call).min().ok_or(Flaw::NoWindow)?;
    let end =
        observations.iter().filter_map(|&id| object.record(id).returned()).max().ok_or(Flaw::NoWindow)?;
    let base = if let Value::Integer(count) = options.initial { count.into() } else { 0 };
    let mut window = SumWindow { earlier: 0, base, observations, in_flight: Vec::new() };
    let observed: SortedSet<OperationId> = window.observations.iter().copied().collect();
    let mut steps = Vec::new();
    for (id, record) in object.iter() {
        let amount = counter_delta(record);
        if amount == 0 || record.outcome == Outcome::Failed || record.call > end {
            continue;
        }
        if record.returned().is_some_and(|returned| returned < begin) {
            window.earlier += 1;
            window.base += amount;
        } else if !observed.contains(&id) {
            window.in_flight.push((id, amount));
            steps.push(Step { record, amount, needs: None });
        }
    }
    for record in window.observations.iter().map(|&id| object.record(id)) {
        let amount = counter_delta(record);
        let needs = observed_count(record).map(|count| count - amount - window.base);
        steps.push(Step { record, amount, needs });
    }
    anachron_sorted::by_key(&mut steps, |step| step.record.returned().map_or(i64::MAX, |time| time.0));
    if window.observations.len() > 1 || has_subset_sum(&steps, effort) {
        refute_orders(&steps, effort)?;
    }
    Ok(window)
}

/// Returns whether some of the increments add up to what the only observation needs, or if that takes too long to rule out.
fn has_subset_sum(steps: &[Step<'_>], effort: usize) -> bool {
    let amounts = || steps.iter().filter(|step| step.needs.is_none()).map(|step| step.amount);
    let mut lowest: i128 = amounts().map(|amount| amount.min(0)).sum();
    let mut highest: i128 = amounts().map(|amount| amount.max(0)).sum();
    // What the increments that have not been considered yet would have to add.
    let mut remainders: Vec<i128> = steps.iter().filter_map(|step| step.needs).collect();
    for amount in amounts() {
        if remainders.contains(&0) || remainders.len() * steps.len() > effort {
            return true;
        }
        lowest -= amount.min(0);
        highest -= amount.max(0);
        remainders = remainders.iter().flat_map(|&rest| [rest, rest - amount]).collect();
        remainders.retain(|rest| (lowest..=highest).contains(rest));
        anachron_sorted::ascending(&mut remainders);
        remainders.dedup();
    }
    remainders.contains(&0)
}

/// Tries the orders that respect real time. The steps are in return order. Those that remain determine the sum, so they are
/// the entire state.
fn refute_orders(steps: &[Step<'_>], effort: usize) -> Result<(), Flaw> {
    if steps.len() >= u128::BITS as usize {
        return Err(Flaw::TooBig);
    }
    let only_grows = steps.iter().all(|step| step.amount >= 0);
    let mut visited = BTreeSet::new();
    let mut stack = vec![((1_u128 << steps.len()) - 1, 0)];
    let mut moves: Vec<usize> = Vec::new();
    while let Some((left, sum)) = stack.pop() {
        let remaining = || steps.iter().enumerate().filter(|(index, _)| left >> index & 1 == 1);
        let lowest = remaining().filter_map(|(_, step)| step.needs).min().ok_or(Flaw::Excused)?;
        if visited.len() * EFFORT_PER_STATE > effort {
            return Err(Flaw::TooBig);
        }
        let first_return = remaining().find_map(|(_, step)| step.record.returned());
        moves.clear();
        for (index, step) in remaining().filter(|(_, step)| Some(step.record.call) <= first_return) {
            match step.needs {
                Some(needed) if needed != sum => {}
                Some(_) if step.amount == 0 => {
                    moves = vec![index];
                    break;
                }
                None if only_grows && sum + step.amount > lowest => {}
                None if moves
                    .iter()
                    .any(|&other| steps[other].needs.is_none() && steps[other].amount == step.amount) => {}
                _ => moves.push(index),
            }
        }
        for &index in moves.iter().rev() {
            if visited.insert(left & !(1 << index)) {
                stack.push((left & !(1 << index), sum + steps[index].amount));
            }
        }
    }
    Ok(())
}
