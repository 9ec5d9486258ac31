//! Gives checking code the history and the verdict of a run, without a dependency on whatever has produced the run.

use std::ops::Deref;

use anachron_checker::explain::Subject;
use anachron_checker::{CheckOptions, Counterexample, HistoryVerdict};
use anachron_history::History;

/// A producer of runs whose histories have been checked, such as an `Experiment`.
pub trait CheckedRuns {
    /// The result of one run.
    type Run;

    /// Returns the history of a run, the options with which it was checked, and the verdict.
    fn checked_history<'a>(
        &'a self,
        run: &'a Self::Run,
    ) -> (&'a History, &'a CheckOptions, &'a HistoryVerdict);

    /// Returns the first object of a run that is not linearizable, with its counterexample.
    fn first_violation<'a>(&'a self, run: &'a Self::Run) -> Option<(Subject<'a>, &'a Counterexample)> {
        let (history, options, verdict) = self.checked_history(run);
        let (part, counterexample) = verdict.first_violation(history)?;
        let initial = options.initial_of(part.key).clone();
        Some((Subject::new(history, part.key, options.model, initial), counterexample))
    }
}

/// Callers may pass a `&Box<Experiment>` or an `&Arc<Experiment>`, and a generic parameter gets no deref coercion.
impl<P: Deref<Target: CheckedRuns>> CheckedRuns for P {
    type Run = <P::Target as CheckedRuns>::Run;

    fn checked_history<'a>(
        &'a self,
        run: &'a Self::Run,
    ) -> (&'a History, &'a CheckOptions, &'a HistoryVerdict) {
        self.deref().checked_history(run)
    }
}
