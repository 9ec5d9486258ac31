//! Decides a level for a history in which reads may have several possible writers.
//!
//! The level holds if it holds for some attribution of reads to writes. The search starts from the most plausible
//! attribution. Each violation names the few choices that it depends on, and only those are varied.

use super::effort::Effort;
use super::index::Index;
use super::level::Definition;
use super::minimize::minimize;
use super::observed::{Observed, sorted};
use super::reads::BadRead;
use super::sources::Sources;
use super::{Outcome, check_observed};
use crate::Limit;

/// The most choices that may differ from the guess at once, which bounds the recursion.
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
                sorted([Some(read.reader), read.other, read.interrupted].into_iter().flatten())
            }
            Self::Subhistory(observed) => observed.transactions.iter().map(|one| one.number).collect(),
        }
    }
}

pub(super) enum Decided<'h> {
    /// For the serializable levels, the transactions are in a serial order.
    Holds(Vec<u32>),
    Violated(Violation<'h>),
    /// Every attribution among these transactions violates the level. The violation is that of the guess.
    AlwaysViolated(Violation<'h>, Vec<u32>),
}

/// Decides a level. `guess` is the history with every choice at rank 0.
pub(super) fn decide<'h>(
    index: &Index<'h>,
    sources: &Sources<'h>,
    guess: &Result<Observed<'h>, BadRead<'h>>,
    level: Definition,
    effort: &mut Effort<'_, '_>,
) -> Result<Decided<'h>, Limit> {
    let first = match check(guess, level, effort)? {
        Decided::Violated(violation) => violation,
        decided => return Ok(decided),
    };
    let ranks = vec![0; sources.choices()];
    if sources.choices_among(index, &first.members(), &ranks).is_empty() {
        return Ok(Decided::Violated(first));
    }
    if let decided @ Decided::Violated(_) = check(&sources.resolve(index, None), level, effort)? {
        return Ok(decided);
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
        blamed: Vec::new(),
    };
    loop {
        match search.vary(&first, 0, effort)? {
            Varied::Holds(order) => return Ok(Decided::Holds(order)),
            Varied::Refuted(_) if std::mem::take(&mut search.is_truncated) => search.max_rank *= 4,
            Varied::Refuted(_) => return Ok(Decided::AlwaysViolated(first, search.blamed)),
        }
    }
}

fn check<'h>(
    resolved: &Result<Observed<'h>, BadRead<'h>>,
    level: Definition,
    effort: &mut Effort<'_, '_>,
) -> Result<Decided<'h>, Limit> {
    Ok(match resolved {
        Err(read) => Decided::Violated(Violation::Read(*read)),
        Ok(observed) => match check_observed(observed, level, effort)? {
            Outcome::Holds(order) => Decided::Holds(order),
            Outcome::Violated(suspects) => {
                Decided::Violated(Violation::Subhistory(minimize(observed, suspects, level, effort)))
            }
        },
    })
}

enum Varied {
    Holds(Vec<u32>),
    /// No attribution works, given the current bounds on these choices.
    Refuted(Vec<u32>),
}

/// A depth-first search with conflict-directed backjumping.
struct Search<'a, 'h> {
    index: &'a Index<'h>,
    sources: &'a Sources<'h>,
    level: Definition,
    /// The current candidate of each choice, which is also a lower bound for the subtree.
    ranks: Vec<u32>,
    is_fixed: Vec<bool>,
    /// Plausible candidates are exhausted first, by widening this bound.
    max_rank: u32,
    is_truncated: bool,
    blamed: Vec<u32>,
}

impl<'h> Search<'_, 'h> {
    /// Tries the attributions that avoid `violation`: each branch advances one choice and fixes the earlier ones.
    fn vary(
        &mut self,
        violation: &Violation<'h>,
        depth: usize,
        effort: &mut Effort<'_, '_>,
    ) -> Result<Varied, Limit> {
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
        self.blamed = sorted(self.blamed.iter().copied().chain(members));
        let mut free: Vec<u32> =
            conflict.iter().copied().filter(|&one| !self.is_fixed[one as usize]).collect();
        free.sort_by_cached_key(|&one| self.sources.regret(self.index, one, self.ranks[one as usize]));
        for (tried, &choice) in free.iter().enumerate() {
            let next = self.ranks[choice as usize] + 1;
            if next < self.sources.alternatives(choice) && next > self.max_rank {
                self.is_truncated = true;
            } else if next < self.sources.alternatives(choice) {
                effort.spend(2_000 + 20 * self.index.step_keys.len())?;
                self.ranks[choice as usize] = next;
                let resolved = self.sources.resolve(self.index, Some(&self.ranks));
                let decided = check(&resolved, self.level, effort)?;
                drop(resolved);
                let below = match decided {
                    Decided::Holds(order) => Varied::Holds(order),
                    Decided::Violated(next) | Decided::AlwaysViolated(next, _) => {
                        self.vary(&next, depth + 1, effort)?
                    }
                };
                let Varied::Refuted(below) = below else { return Ok(below) };
                self.ranks[choice as usize] -= 1;
                if !free[..=tried].iter().any(|one| below.contains(one)) {
                    conflict = below;
                    break;
                }
                conflict = sorted(conflict.into_iter().chain(below));
            }
            self.is_fixed[choice as usize] = true;
        }
        for choice in free {
            self.is_fixed[choice as usize] = false;
        }
        Ok(Varied::Refuted(conflict))
    }
}
