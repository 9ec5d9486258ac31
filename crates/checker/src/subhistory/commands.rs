//! Checks an object that has `Command`s.
//!
//! The object's [`Relaxation`] is checked first, with the specialized algorithms. If it has no linearization, neither
//! does the object. If it has one, that order often satisfies the commands too. Only otherwise does the general
//! search run.

use anachron_vocabulary::{OperationId, Outcome, Value};

use crate::decide::{check_without_hints, lengths, presence};
use crate::machine::compile_object;
use crate::operations::reply_of;
use crate::proof::Relaxation;
use crate::{
    Algorithm, Budget, FoundInitial, Limit, Linearization, Object, Specification, Subhistory,
    SubhistoryVerdict, Verdict,
};

/// The limit on configurations for a relaxation, as `(factor, constant)`: `factor` times its operations, plus
/// `constant`.
const RELAXATION_LIMIT: (u64, u64) = (100, 200_000);

/// The numbers of operations and of pending operations up to which the general search is fast enough for any object. Its
/// counterexamples are explained in more detail.
const SMALL_OBJECT: (usize, usize) = (30, 3);

impl Subhistory<'_> {
    pub(crate) fn has_commands(&self) -> bool {
        self.ids.iter().any(|&id| self.history.record(id).operation.is_command())
    }

    pub(crate) fn check_commands(&self, budget: &mut Budget<'_>) -> SubhistoryVerdict {
        let mut initial = self.initial.clone();
        if let Some(result) = self.check_relaxation(budget) {
            initial = result.initial.as_ref().map_or(initial, |found| found.value.clone());
            match &result.verdict {
                Verdict::NotLinearizable(_) => return result,
                Verdict::Linearizable(Linearization(order)) if self.accepts(order, &initial) => {
                    return result;
                }
                _ => {}
            }
        }
        if !self.any_initial {
            return self.search_from(initial, budget);
        }
        // The initial values cannot be enumerated, so the search can only prove a pass.
        for value in [initial, self.model.default_initial()] {
            let result = self.search_from(value.clone(), budget);
            if matches!(result.verdict, Verdict::Linearizable(_)) {
                return SubhistoryVerdict {
                    initial: Some(FoundInitial { value, others: Vec::new() }),
                    ..result
                };
            }
        }
        self.conclude(Verdict::without_progress(self.ids.len(), Limit::Configurations), Algorithm::Search, 0)
    }

    fn search_from(&self, initial: Value, budget: &mut Budget<'_>) -> SubhistoryVerdict {
        let object = Subhistory { initial, any_initial: false, ..self.clone() };
        let pending =
            self.ids.iter().filter(|&&id| self.history.record(id).outcome == Outcome::Unknown).count();
        let is_small = self.ids.len() <= SMALL_OBJECT.0 && pending <= SMALL_OBJECT.1;
        let with_hints = if is_small { None } else { object.check_with_hints(budget) };
        let (verdict, configurations) = with_hints.unwrap_or_else(|| {
            let (mut machine, operations) = compile_object(&object);
            check_without_hints(&mut machine, &operations, budget)
        });
        self.conclude(verdict, Algorithm::Search, configurations)
    }

    /// Searches with a machine that is specific to the commands, if there is one.
    fn check_with_hints(&self, budget: &mut Budget<'_>) -> Option<(Verdict, u64)> {
        lengths::check(self, budget).or_else(|| {
            presence::check(self, budget).filter(|(verdict, _)| match verdict {
                Verdict::Linearizable(Linearization(order)) => self.accepts(order, &self.initial),
                Verdict::NotLinearizable(_) | Verdict::Undecided(_) => true,
            })
        })
    }

    /// Returns the verdict on the relaxation, with the original IDs, if there is a relaxation and it is decided.
    fn check_relaxation(&self, budget: &mut Budget<'_>) -> Option<SubhistoryVerdict> {
        let records = self.ids.iter().map(|&id| (id, self.history.record(id)));
        let Relaxation { history, ids, model } = Relaxation::new(records, self.model)?;
        let relaxed = Subhistory { model, ..self.derived(&history) };
        // A relaxation can be harder than the object, so it must not use up the budget.
        let limit = budget.configurations.min(RELAXATION_LIMIT.0 * ids.len() as u64 + RELAXATION_LIMIT.1);
        let mut result = budget.limited(limit, |budget| relaxed.check(budget));
        let original = |id: OperationId| ids[id.index()];
        result.verdict = match result.verdict {
            Verdict::Undecided(_) => return None,
            decided => decided.with_ids(original),
        };
        for (_, counterexample) in result.initial.iter_mut().flat_map(|found| &mut found.others) {
            *counterexample = counterexample.with_ids(original);
        }
        Some(SubhistoryVerdict { operations: self.len(), ..result })
    }

    /// Returns whether an order that respects real time has every successful operation and is legal.
    fn accepts(&self, order: &[OperationId], initial: &Value) -> bool {
        let reply = |id: OperationId| reply_of(self.history.record(id));
        let count = |ids: &[OperationId]| ids.iter().filter_map(|&id| reply(id)).count();
        let object = Object { model: self.model, initial: initial.clone() };
        let step = |state, &id| object.step(&state, &self.history.record(id).operation, reply(id));
        count(order) == count(&self.ids) && order.iter().try_fold(object.initial(), step).is_some()
    }
}
