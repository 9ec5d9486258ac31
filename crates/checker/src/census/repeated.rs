//! Finds the anomalies of any object by checking it repeatedly.
//!
//! Each round explains one violation, and then treats the outcome of its last operation as unknown. That only permits more
//! linearizations, so every later violation is also one of the original history.

use anachron_vocabulary::{OperationId, Outcome};

use crate::explain::{AnomalyKind, Subject, explain_within};
use crate::subhistory::partition_keys;
use crate::{Budget, CheckOptions, Model, OperationForm, Verdict};

/// The maximum number of violations that are explained for one object.
const MAX_ROUNDS: usize = 50;

/// Returns the kind of each violation that has a short argument.
pub(super) fn anomalies(
    subject: &Subject<'_>,
    options: &CheckOptions,
    budget: &mut Budget<'_>,
) -> Vec<AnomalyKind> {
    let mut history = subject.history().clone();
    let mut kinds = Vec::new();
    for _ in 0..MAX_ROUNDS {
        let objects =
            partition_keys(&history, options, |record| record.key == subject.key()).unwrap_or_default();
        let verdict = objects.first().map(|object| object.check(budget).verdict);
        let Some(Verdict::NotLinearizable(counterexample)) = verdict else { break };

        // The kind may depend on results that an earlier round has removed, such as the last read of a list. Transactions are
        // explained by a search of their own, which would find the same violation in the original history every time.
        let is_searched = subject.model() == Model::Transactions;
        let weakened = Subject::new(&history, subject.key(), subject.model(), subject.initial().clone());
        let explanation =
            explain_within(if is_searched { &weakened } else { subject }, &counterexample, budget);
        kinds.extend(explanation.as_ref().map(|explanation| explanation.kind));

        let involved: Vec<OperationId> = match explanation {
            Some(explanation) if is_searched => explanation.numbered,
            _ => {
                let required =
                    counterexample.operations.iter().filter(|op| op.kept != OperationForm::AsUnknown);
                required.map(|op| op.id).collect()
            }
        };
        let successful = involved.into_iter().filter(|&id| weakened.is_ok(id));
        let Some(last) = successful.max_by_key(|&id| (history.record(id).end, id)) else { break };
        history.records[last.index()].outcome = Outcome::Unknown;
    }

    // These kinds only say that no other applies, which may be due to the removed results.
    kinds.retain(|kind| !matches!(kind, AnomalyKind::Cycle | AnomalyKind::NoOrder));
    kinds
}
