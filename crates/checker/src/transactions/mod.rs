//! Checks histories of transactions against isolation levels.
//!
//! ```
//! use anachron_checker::transactions::{IsolationChecker, IsolationLevel};
//! use anachron_checker::{Budget, CheckOptions, Model, levels::State};
//!
//! let history = anachron_formats::parse(br#"
//! {"client":0,"f":"txn","arg":[["r","x",null],["w","y",1]],"ret":[null,null],"call":0,"return":9}
//! {"client":1,"f":"txn","arg":[["r","y",null],["w","x",1]],"ret":[null,null],"call":1,"return":8}
//! "#, None).unwrap().history;
//! let options = CheckOptions::new(Model::Transactions);
//! let mut checker = IsolationChecker::new(&history, &options).unwrap();
//! let budget = &mut Budget::default();
//!
//! assert_eq!(checker.decide(IsolationLevel::SNAPSHOT_ISOLATION, budget), State::Holds);
//! assert_eq!(checker.decide(IsolationLevel::SERIALIZABLE, budget), State::Violated);
//! assert_eq!(checker.results().counterexamples().next().unwrap().name(), "write skew (G2-item)");
//! ```
//!
//! A history passes through these modules:
//!
//! 1. `index`, `reads` and `sources` match each read to the writes that it could have returned, and reject
//!    reads that have none. The result is an `observed` history. If values repeat, `attribution` searches
//!    among the matches.
//! 2. `weak` decides the levels up to causal consistency in polynomial time, and `strong` decides the
//!    stronger levels by search.
//! 3. `minimize` reduces a violation to a few transactions, and `prove` derives a cycle that the level forbids.
//! 4. `certificate` turns a counterexample into a certificate for `anachron verify`.

pub(crate) mod accesses;
mod anomaly;
mod attribution;
mod certificate;
mod checker;
mod clocks;
pub(crate) mod counterexample;
mod dependency;
mod effort;
mod graph;
mod groups;
mod index;
mod last_writes;
mod level;
mod lost_update;
mod minimize;
mod misread;
pub(crate) mod multi_register;
mod observed;
mod prove;
mod reads;
mod results;
pub(crate) mod sessions;
mod sources;
mod strong;
mod verdict;
mod weak;

use anachron_history::History;
pub use anomaly::{Anomaly, Claims};
pub use checker::IsolationChecker;
pub use counterexample::IsolationCounterexample;
pub use dependency::{Dependency, DependencyKind};
pub(crate) use dependency::{as_elements as elements, read_values, steps, writes};
use effort::Effort;
pub use index::UnsupportedHistory;
pub(crate) use level::Axioms;
use level::Definition;
pub use level::{IsolationLevel, Level};
pub(crate) use misread::find_internal_contradiction;
pub use misread::{Misread, MisreadKind};
use observed::Observed;
pub(crate) use reads::ReadAnomaly;
pub use results::IsolationResults;
pub(crate) use verdict::{check, weakest_counterexample};

use crate::{Budget, CheckOptions, InvalidOperation, Limit, SubhistoryVerdict, partition};

/// Tries to decide every [standard](IsolationLevel::STANDARD) level, until the budget or a search limit stops
/// the check.
///
/// For a malformed history, every level is reported as not defined: see [`IsolationChecker::new`].
///
/// # Errors
/// Returns an error if a key is used both as a register and as a list.
pub fn classify(
    history: &History,
    options: &CheckOptions,
    budget: &mut Budget<'_>,
) -> Result<IsolationResults, UnsupportedHistory> {
    let mut checker = IsolationChecker::new(history, options)?;
    checker.survey(IsolationLevel::STRICT_SERIALIZABLE, budget);
    checker.decide_all(IsolationLevel::STANDARD, budget);
    Ok(checker.results().clone())
}

/// Decides strict serializability, as [`Subhistory::check`](crate::Subhistory::check) does, and
/// [surveys](IsolationChecker::survey) the other levels.
///
/// Returns `None` if the history is empty, has several objects, or has a key that is used both as a register
/// and as a list.
///
/// # Errors
/// Returns the first operation that is not a valid transaction.
pub fn check_and_classify(
    history: &History,
    options: &CheckOptions,
    budget: &mut Budget<'_>,
) -> Result<Option<(SubhistoryVerdict, IsolationResults)>, InvalidOperation> {
    let subhistories = partition(history, options)?;
    let ([subhistory], Ok(mut checker)) = (&subhistories[..], IsolationChecker::new(history, options)) else {
        return Ok(None);
    };
    let verdict = checker.check_subhistory(subhistory, budget);
    Ok(Some((verdict, checker.results().clone())))
}

/// The result of checking an [`Observed`] history against one level.
enum CheckResult {
    /// The level holds. For the serializable levels, contains a serial order of the transactions.
    Holds(Vec<u32>),
    /// The level is violated. Contains the transactions involved, in any order.
    Violated(Vec<u32>),
}

fn check_observed(
    observed: &Observed<'_>,
    level: Definition,
    effort: &mut Effort<'_, '_>,
) -> Result<CheckResult, Limit> {
    if level.axioms <= Axioms::Causal {
        weak::check(observed, level, effort)
    } else {
        strong::check(observed, level, effort)
    }
}
