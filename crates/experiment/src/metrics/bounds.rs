//! Validates the bounds that a scenario expects of a metric.

use anachron_findings::metrics::{ANOMALY_RATE, FIRST_ANOMALY};
use anachron_scenario::{Bounds, Quantity};
use anachron_vocabulary::Diagnostic;

use super::{Unit, built_in_metrics};

/// Returns a bound in the unit of a statistic: nanoseconds, or a plain number.
#[allow(clippy::cast_precision_loss)] // statistics are approximate too
pub(crate) fn to_number(bound: Quantity) -> f64 {
    match bound {
        Quantity::Time(duration) => duration.0 as f64,
        Quantity::Millionths(millionths) => millionths as f64 / 1e6,
    }
}

/// The shares of runs that fail apart from their verdict.
pub(crate) const SHARES_OF_FAILURES: [&str; 3] = ["broken-invariants", "diverged", "stuck"];

/// Returns whether the bounds are on how often a run fails in some way, and allow for some runs but not all. One run has 0 or 1, so
/// they can only be meant for a range of seeds.
pub(crate) fn is_rate_of_runs(Bounds { metric, min, max }: &Bounds) -> bool {
    let is_fraction = |&bound: &Quantity| to_number(bound) > 0.0 && to_number(bound) < 1.0;
    (metric == "violations" || SHARES_OF_FAILURES.contains(&metric.as_str()))
        && min.iter().chain(max).any(is_fraction)
}

/// Returns the reason why the bounds do not suit their metric, if there is one.
pub(crate) fn problem(Bounds { metric: name, min, max }: &Bounds) -> Option<Diagnostic> {
    let metric = name.rsplit(':').next()?.split('.').next()?;
    if metric == FIRST_ANOMALY && min.is_some() {
        let problem =
            format!("`{name}` cannot have a `min`, because it has no value if the runs have no anomaly");
        return Some(Diagnostic::new(problem).with_hint(format!("give `{ANOMALY_RATE}` a `max` instead")));
    }
    let unit = built_in_metrics().iter().find(|doc| doc.name == metric)?.unit;
    for &bound in min.iter().chain(max) {
        let number = to_number(bound);
        let problem = match (unit, bound) {
            _ if number == 0.0 => continue,
            (Unit::Time, Quantity::Millionths(_)) => {
                Diagnostic::new(format!("a duration, but the bound {number} has no unit"))
                    .with_hint(format!("add one, as in \"{number}ms\""))
            }
            (Unit::Count, Quantity::Time(time)) => {
                format!("a count, but the bound {time} is a duration").into()
            }
            (Unit::Share, Quantity::Time(time)) => {
                format!("a proportion from 0 to 1, but the bound {time} is a duration").into()
            }
            (Unit::Share, _) if number > 1.0 => {
                Diagnostic::new(format!("a proportion from 0 to 1, but the bound is {number}"))
                    .with_hint("write a percentage with its sign, as in \"5%\"")
            }
            _ => continue,
        };
        return Some(Diagnostic::new(format!("`{name}` is ")).followed_by(problem));
    }
    (to_number((*min)?) > to_number((*max)?))
        .then(|| format!("the `min` of `{name}` exceeds its `max`").into())
}
