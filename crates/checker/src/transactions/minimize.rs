//! Reduces a violation to a small subhistory by delta debugging.

use super::effort::Effort;
use super::index::NONE;
use super::level::Definition;
use super::observed::{Observed, sorted_unique};
use super::{CheckResult, check_observed};
use crate::Limit;

/// The search effort allowed for each candidate subhistory. A candidate that needs more is treated as not
/// violating.
const MAX_EFFORT_PER_CANDIDATE: u64 = 2_000_000;

/// Returns a small subhistory that violates `level`, which `observed` must violate.
///
/// `suspects` are the transactions that the failed check implicated. If time runs out, the result is larger,
/// but still a violation.
pub(super) fn minimize<'h>(
    observed: &Observed<'h>,
    suspects: Vec<u32>,
    level: Definition,
    effort: &mut Effort<'_, '_>,
) -> Observed<'h> {
    let candidate = observed.restrict(&with_witnesses(observed, sorted_unique(suspects)));
    let mut smallest =
        if violates(&candidate, level, effort) == Ok(true) { candidate } else { observed.clone() };
    let mut chunk_size = smallest.len().div_ceil(2);
    while chunk_size > 0 {
        let mut end = smallest.len();
        while end > 0 {
            let start = end.saturating_sub(chunk_size);
            let rest: Vec<u32> = (0..start).chain(end..smallest.len()).collect();
            let candidate = smallest.restrict(&rest);
            match violates(&candidate, level, effort) {
                Ok(true) => smallest = candidate,
                Ok(false) => {}
                Err(_) => return smallest,
            }
            end = start;
        }
        chunk_size /= 2;
    }
    smallest
}

/// Returns whether a subhistory is shown to violate a level within [`MAX_EFFORT_PER_CANDIDATE`], or an error
/// if the budget stops the check.
pub(super) fn violates(
    observed: &Observed<'_>,
    level: Definition,
    effort: &mut Effort<'_, '_>,
) -> Result<bool, Limit> {
    effort.poll(1_000 + 20 * observed.size())?;
    match effort.separately(MAX_EFFORT_PER_CANDIDATE, |effort| check_observed(observed, level, effort)) {
        Err(Limit::Stopped) => Err(Limit::Stopped),
        result => Ok(matches!(result, Ok(CheckResult::Violated(_)))),
    }
}

/// Returns the suspects, the writers of the register values that they read, and the readers that show the
/// order or the effect of their writes.
fn with_witnesses(observed: &Observed<'_>, suspects: Vec<u32>) -> Vec<u32> {
    let mut readers = vec![NONE; observed.versions.len()];
    for read in observed.reads.iter().rev() {
        if let Some(reader) = readers.get_mut(read.version as usize) {
            *reader = read.transaction;
        }
    }
    let mut witnesses = Vec::new();
    for &suspect in &suspects {
        let register_reads = observed.reads_of(suspect).iter().filter(|read| !observed.is_list(read.key));
        witnesses.extend(register_reads.filter_map(|read| observed.writer(read.version)));
        for version in observed.versions_of(suspect) {
            let witness = match observed.list_orders[observed.version(version).key as usize].last() {
                Some(&last) => readers[last as usize],
                None if observed.is_acknowledged(suspect) => NONE,
                None => readers[version as usize],
            };
            witnesses.extend(Some(witness).filter(|&reader| reader != NONE));
        }
    }
    sorted_unique(suspects.into_iter().chain(witnesses))
}
