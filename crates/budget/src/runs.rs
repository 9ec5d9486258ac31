//! Gives checking code the history and the verdict of a run, without a dependency on whatever has produced the run.
//!
//! For example, an `Experiment` holds the `CheckOptions`, and the result of its run holds the `History` and the `HistoryVerdict`.

use std::ops::Deref;

use anachron_checker::explain::Subject;
use anachron_checker::{CheckOptions, Counterexample, HistoryVerdict};
use anachron_history::History;

/// A type that contains a `T`. Unlike `AsRef`, this is also implemented for any pointer to such a type.
pub trait Holds<T> {
    /// Returns the `T`.
    fn held(&self) -> &T;
}

/// Callers may pass a `&Box<Experiment>` or an `&Arc<Experiment>`, and a generic parameter gets no deref coercion.
impl<T, P: Deref<Target: Holds<T>>> Holds<T> for P {
    fn held(&self) -> &T {
        self.deref().held()
    }
}

/// Returns the first object of a simulated run that is not linearizable, with its counterexample.
pub fn first_violation<'a>(
    history: &'a History,
    options: &CheckOptions,
    verdict: &'a HistoryVerdict,
) -> Option<(Subject<'a>, &'a Counterexample)> {
    let (part, counterexample) = verdict.first_violation(history)?;
    let initial = options.initial_of(part.key).clone();
    Some((Subject::new(history, part.key, options.model, initial), counterexample))
}
