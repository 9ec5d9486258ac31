//! Checks a key whose appends return the new length.
//!
//! The search runs on a [`LengthMachine`], in rounds of growing budget. If a round finds no linearization, the verifier's
//! rule for lengths is tried on the operations around the one that the search did not get past. That finds most
//! violations without exhausting the search, and gives a counterexample of a few operations. It fails if pending
//! updates could explain those operations but are needed elsewhere. The counterexample is then the entire prefix.

use anachron_vocabulary::OperationId;

use super::{RawVerdict, prefix_counterexample};
use crate::machine::LengthMachine;
use crate::proof::{ObjectRecords, is_length_evidence, is_length_violation};
use crate::search::instance::Instance;
use crate::search::{Reductions, SearchResult, Strategy, search};
use crate::{
    Budget, Counterexample, CounterexampleOperation, Limit, OperationForm, Start, Subhistory, Verdict,
};

/// The number of configurations in the first round, as `(factor, constant)`: `factor` times the operations, plus `constant`.
const FIRST_ROUND: (u64, u64) = (20, 20_000);
/// The numbers of operations to examine on each side of the one at which the search is stuck.
const RADII: [usize; 3] = [8, 24, 64];

/// Returns the verdict and the number of configurations explored, or `None` if the object is not such a key.
pub(crate) fn check(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> Option<(Verdict, u64)> {
    let (mut machine, operations) = LengthMachine::compile(subhistory)?;
    let instance = Instance::new(&machine, &operations);
    let (mut round, mut explored, mut examined) =
        (FIRST_ROUND.0 * operations.len() as u64 + FIRST_ROUND.1, 0, None);
    loop {
        // Breadth-first search is slower at finding the obstacle, but faster at exhausting the search.
        let strategy = if examined.is_none() { Strategy::BestFirst } else { Strategy::Guided };
        let (result, cost) = budget.limited(round.min(budget.configurations - explored), |budget| {
            search(&instance, &mut machine, strategy, Reductions::ALL, budget)
        });
        explored += cost;
        if let SearchResult::NotLinearizable { furthest: stuck, .. }
        | SearchResult::LimitReached { linearized: stuck, .. } = result
            && examined.replace(stuck) != Some(stuck)
            && let Some(counterexample) = find_near(subhistory, &instance, stuck as usize, budget)
        {
            return Some((Verdict::NotLinearizable(counterexample), explored));
        }
        let verdict = match result {
            SearchResult::LimitReached { limit, .. }
                if explored < budget.configurations
                    && (limit == Limit::Configurations
                        || (limit, strategy) == (Limit::Memory, Strategy::BestFirst)) =>
            {
                round = round.saturating_mul(64);
                continue;
            }
            SearchResult::NotLinearizable { furthest, longest } => {
                Verdict::NotLinearizable(prefix_counterexample(&operations, furthest, longest))
            }
            result => RawVerdict::from_search(result, cost, &operations).into_verdict(
                &mut machine,
                &operations,
                budget,
            ),
        };
        return Some((verdict, explored));
    }
}

/// Looks for a counterexample around the required operation with index `stuck`.
fn find_near(
    subhistory: &Subhistory<'_>,
    instance: &Instance,
    stuck: usize,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    let history = subhistory.history;
    let object = ObjectRecords::for_key(history, subhistory.key);
    let mut ids = RADII.into_iter().take_while(|_| !budget.stopped()).find_map(|radius| {
        let window = instance.required.iter().take(stuck + radius).skip(stuck.saturating_sub(radius));
        let ids: Vec<OperationId> = window
            .map(|operation| operation.id)
            .filter(|&id| is_length_evidence(history.record(id)))
            .collect();
        is_length_violation(&object, &ids).then_some(ids)
    })?;
    // Remove ever smaller chunks, the latest first, so that the earliest violation remains.
    let (mut chunk, mut minimal) = (ids.len(), false);
    while !minimal && !budget.stopped() {
        chunk = chunk.div_ceil(2);
        minimal = chunk == 1;
        for start in (0..ids.len()).step_by(chunk).rev() {
            let rest = [&ids[..start], &ids[(start + chunk).min(ids.len())..]].concat();
            if is_length_violation(&object, &rest) {
                (ids, minimal) = (rest, false);
            }
        }
    }
    anachron_sorted::by_key(&mut ids, |&id| (history.record(id).call, id));
    let operations = ids.into_iter().map(|id| CounterexampleOperation { id, kept: OperationForm::AsItWas });
    Some(Counterexample {
        operations: operations.collect(),
        longest_order: Vec::new(),
        minimal,
        start: Start::Any,
    })
}
