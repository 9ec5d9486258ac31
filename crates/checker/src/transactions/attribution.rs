//! Decides an isolation level for a history in which reads may have several possible writers.
//!
//! The level holds if it holds for some *attribution* of reads to writes. Each ambiguous read or list element
//! is a *choice*, whose candidate writers are ranked from 0, the most plausible. The search starts from the
//! most plausible attribution. Each violation depends on only a few choices, and the search varies only
//! those.

use super::effort::Effort;
use super::index::Index;
use super::level::Definition;
use super::minimize::minimize;
use super::observed::{Observed, sorted_unique};
use super::reads::BadRead;
use super::sources::Sources;
use super::{CheckResult, check_observed};
use crate::Limit;

/// The maximum recursion depth. Each recursive call moves one choice to its next candidate, so this also
/// bounds the sum of all ranks.
const MAX_DEPTH: usize = 1_000;

/// Evidence against a level.
#[derive(Clone)]
pub(super) enum Violation<'h> {
    Read(BadRead<'h>),
    /// A subhistory that violates the level.
    Subhistory(Observed<'h>),
}

impl Violation<'_> {
    /// Returns the sorted numbers of the transactions involved.
    pub(super) fn members(&self) -> Vec<u32> {
        match self {
            Self::Read(read) => {
                sorted_unique([Some(read.reader), read.other, read.interrupted].into_iter().flatten())
            }
            Self::Subhistory(observed) => observed.transactions.iter().map(|txn| txn.number).collect(),
        }
    }
}

/// The result of deciding a level over all attributions.
pub(super) enum AttributionResult<'h> {
    /// The level holds. For the serializable levels, contains a serial order of the transactions.
    Holds(Vec<u32>),
    /// The level is violated, and this one violation shows it.
    Violated(Violation<'h>),
    /// The level is violated, as shown by a search that refuted every attribution. Contains the violation
    /// found under the most plausible attribution, and the transactions involved in refuting all
    /// attributions.
    AlwaysViolated(Violation<'h>, Vec<u32>),
}

/// Decides a level. `most_plausible` is the history with every choice at rank 0.
pub(super) fn decide<'h>(
    index: &Index<'h>,
    sources: &Sources<'h>,
    most_plausible: &Result<Observed<'h>, BadRead<'h>>,
    level: Definition,
    effort: &mut Effort<'_, '_>,
) -> Result<AttributionResult<'h>, Limit> {
    let first_violation = match check(most_plausible, level, effort)? {
        AttributionResult::Violated(violation) => violation,
        result => return Ok(result),
    };
    let ranks = vec![0; sources.choice_count()];
    if sources.choices_among(index, &first_violation.members(), &ranks).is_empty() {
        return Ok(AttributionResult::Violated(first_violation));
    }
    if let result @ AttributionResult::Violated(_) = check(&sources.resolve(index, None), level, effort)? {
        return Ok(result);
    }
    let is_fixed = vec![false; ranks.len()];
    let mut search = Search {
        index,
        sources,
        level,
        ranks,
        is_fixed,
        max_rank: 2,
        is_truncated: false,
        implicated: Vec::new(),
    };
    loop {
        match search.search(&first_violation, 0, effort)? {
            SearchResult::Holds(order) => return Ok(AttributionResult::Holds(order)),
            SearchResult::Refuted(_) if std::mem::take(&mut search.is_truncated) => search.max_rank *= 4,
            SearchResult::Refuted(_) => {
                return Ok(AttributionResult::AlwaysViolated(first_violation, search.implicated));
            }
        }
    }
}

/// Checks a level under a single attribution, and minimizes the violating subhistory if there is one.
fn check<'h>(
    resolved: &Result<Observed<'h>, BadRead<'h>>,
    level: Definition,
    effort: &mut Effort<'_, '_>,
) -> Result<AttributionResult<'h>, Limit> {
    Ok(match resolved {
        Err(read) => AttributionResult::Violated(Violation::Read(*read)),
        Ok(observed) => match check_observed(observed, level, effort)? {
            CheckResult::Holds(order) => AttributionResult::Holds(order),
            CheckResult::Violated(suspects) => AttributionResult::Violated(Violation::Subhistory(minimize(
                observed, suspects, level, effort,
            ))),
        },
    })
}

enum SearchResult {
    Holds(Vec<u32>),
    /// Every attribution in the subtree violates the level. Contains the conflict set: the choices on which
    /// that result depends.
    Refuted(Vec<u32>),
}

/// A depth-first search with conflict-directed backjumping.
struct Search<'a, 'h> {
    index: &'a Index<'h>,
    sources: &'a Sources<'h>,
    level: Definition,
    /// The rank of each choice's current candidate. The subtree tries only this rank and higher ones.
    ranks: Vec<u32>,
    /// Whether each choice must keep its rank in the subtree.
    is_fixed: Vec<bool>,
    /// The highest rank to try. It is raised gradually, so that the most plausible candidates are tried
    /// first.
    max_rank: u32,
    /// Whether a candidate was skipped because of `max_rank`.
    is_truncated: bool,
    /// The transactions involved in the violations found so far, sorted.
    implicated: Vec<u32>,
}

impl<'h> Search<'_, 'h> {
    /// Tries the attributions that may avoid `violation`. Each branch moves one of the violation's choices to
    /// its next candidate, and keeps the choices of the earlier branches fixed.
    fn search(
        &mut self,
        violation: &Violation<'h>,
        depth: usize,
        effort: &mut Effort<'_, '_>,
    ) -> Result<SearchResult, Limit> {
        if depth == MAX_DEPTH {
            return Err(Limit::Configurations);
        }
        let members = violation.members();
        let mut conflict = match violation {
            Violation::Read(BadRead { key, element: Some(last), .. }) => {
                self.sources.choices_in_prefix(*key, *last)
            }
            _ => self.sources.choices_among(self.index, &members, &self.ranks),
        };
        self.implicated = sorted_unique(self.implicated.iter().copied().chain(members));
        let mut free: Vec<u32> =
            conflict.iter().copied().filter(|&choice| !self.is_fixed[choice as usize]).collect();
        anachron_sorted::by_cached_key(&mut free, |&choice| {
            self.sources.next_candidate_distance(self.index, choice, self.ranks[choice as usize])
        });
        for (position, &choice) in free.iter().enumerate() {
            let next = self.ranks[choice as usize] + 1;
            if next < self.sources.candidate_count(choice) && next > self.max_rank {
                self.is_truncated = true;
            } else if next < self.sources.candidate_count(choice) {
                effort.spend(2_000 + 20 * self.index.step_keys.len())?;
                self.ranks[choice as usize] = next;
                let resolved = self.sources.resolve(self.index, Some(&self.ranks));
                let result = check(&resolved, self.level, effort)?;
                drop(resolved);
                let subtree_result = match result {
                    AttributionResult::Holds(order) => SearchResult::Holds(order),
                    AttributionResult::Violated(next_violation)
                    | AttributionResult::AlwaysViolated(next_violation, _) => {
                        self.search(&next_violation, depth + 1, effort)?
                    }
                };
                let SearchResult::Refuted(subtree_conflict) = subtree_result else {
                    return Ok(subtree_result);
                };
                self.ranks[choice as usize] -= 1;
                if !free[..=position].iter().any(|choice| subtree_conflict.contains(choice)) {
                    conflict = subtree_conflict;
                    break;
                }
                conflict = sorted_unique(conflict.into_iter().chain(subtree_conflict));
            }
            self.is_fixed[choice as usize] = true;
        }
        for choice in free {
            self.is_fixed[choice as usize] = false;
        }
        Ok(SearchResult::Refuted(conflict))
    }
}
