//! Searches for a short draft that fails as its run does.
//!
//! The outlines come first, then the exact retelling with as few moments as possible, and then random edits of all these. Each
//! draft that fails is shortened. The search is deterministic, and so is its budget.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use anachron_node::Random;
use anachron_vocabulary::NodeId;

use super::draft::{Action, Draft};
use super::judge::{Grade, Judge};
use super::retell::{Detail, Messages, Timers};
use super::transcript::{Input, Transcript};
use super::wording::Names;

/// A script with this many steps is short enough to end the search.
const SHORT_STEPS: usize = 6;

/// The maximum number of steps of a draft that is edited at random.
const MAX_EDITED_STEPS: usize = 30;

/// The work that a search may take, in simulation steps.
#[derive(Clone, Copy)]
pub(super) struct Budget {
    pub(super) total: u64,
    /// The further work of looking for another script once one is known, for each step by which that is too long.
    pub(super) per_extra_step: u64,
}

pub(super) struct Search<'s, 'a> {
    pub(super) judge: &'s mut Judge<'a>,
    names: &'s Names,
    budget: Budget,
    known: BTreeMap<Vec<String>, Option<(Grade, Vec<bool>)>>,
    /// The drafts that random edits start from.
    seeds: Vec<Draft>,
    /// The shortened drafts that have the finding, with the best one last.
    pub(super) found: Vec<(Grade, Draft)>,
    /// The work at the time when the first draft with the same cause was known.
    first_success: Option<u64>,
}

impl<'s, 'a> Search<'s, 'a> {
    pub(super) fn new(judge: &'s mut Judge<'a>, names: &'s Names, budget: Budget) -> Self {
        Self {
            judge,
            names,
            budget,
            known: BTreeMap::new(),
            seeds: Vec::new(),
            found: Vec::new(),
            first_success: None,
        }
    }

    /// Searches for a draft that continues `start`. If `is_elected`, the transcript begins after the first election.
    pub(super) fn run(&mut self, transcript: &Transcript, start: &Draft, is_elected: bool) {
        let teller = |kept: &[bool], detail: Detail| {
            start.edited(|draft| {
                draft.steps.extend(transcript.retell(kept, detail));
                draft.skips_election = !detail.is_elected && !is_elected;
                if let Some(leader) = transcript.first_leader().filter(|_| detail.is_elected) {
                    draft.swap_nodes(leader, NodeId(0));
                }
            })
        };
        let details = |messages: &'static [Messages], timers: &'static [Timers]| {
            let pairs = timers
                .iter()
                .flat_map(move |&timers| messages.iter().map(move |&messages| (messages, timers)));
            pairs.flat_map(|pair| [!is_elected, false].map(|is_elected| (pair, is_elected))).map(
                |((messages, timers), is_elected)| Detail {
                    messages,
                    timers,
                    holds_syncs: false,
                    is_elected,
                    is_fifo: start.is_fifo,
                },
            )
        };

        let all = transcript.without(&|_, _| false);
        let outlines = &[Messages::Prompt, Messages::Eventual, Messages::Unlimited, Messages::Late];
        for detail in details(outlines, &[Timers::Elections, Timers::Waits]) {
            let draft = teller(&all, detail);
            self.consider(draft.edited(Draft::magnify_clocks));
            self.consider(draft);
        }

        for detail in details(&[Messages::Exact], &[Timers::Elections, Timers::Exact, Timers::Timeouts]) {
            for detail in [detail, Detail { holds_syncs: true, ..detail }] {
                let Some(kept) = self.slice(transcript, &|kept| teller(kept, detail)) else { continue };
                for messages in [Messages::Prompt, Messages::Late, Messages::Exact] {
                    self.consider(teller(&kept, Detail { messages, ..detail }));
                }
            }
        }
        for detail in details(outlines, &[Timers::Timeouts]) {
            self.consider(teller(&all, detail));
        }
        self.edit_at_random();
    }

    fn is_out_of_work(&self) -> bool {
        self.judge.work >= self.budget.total || self.judge.interrupt.load(Ordering::Relaxed)
    }

    fn is_done(&self) -> bool {
        let is_good_enough = |first_success: u64| {
            let steps = self.found.last().map_or(0, |(_, best)| best.steps.len());
            self.judge.work
                >= first_success
                    + steps.saturating_sub(SHORT_STEPS).min(4) as u64 * self.budget.per_extra_step
        };
        self.is_out_of_work() || self.first_success.is_some_and(is_good_enough)
    }

    /// Returns the grade of a draft and its idle steps, unless it is invalid.
    fn grade(&mut self, draft: &Draft) -> Option<(Grade, Vec<bool>)> {
        // A draft that is known costs little, but a search must end even if all of them are.
        self.judge.work += 1 + draft.steps.len() as u64;
        let (header, steps) = draft.lines(self.names).filter(|_| !self.is_out_of_work())?;
        let has_bugs = !draft.strategy.weakenings.is_empty();
        self.known
            .entry([header, steps].concat())
            .or_insert_with_key(|lines| self.judge.grade(lines, has_bugs))
            .clone()
    }

    /// Tries a first draft, and keeps it for random edits.
    fn consider(&mut self, draft: Draft) {
        if self.is_done() || self.seeds.contains(&draft) {
            return;
        }
        let Some((grade, _)) = self.grade(&draft) else { return };
        if grade > Grade::Unrelated && self.found.last().is_none_or(|(best, _)| grade >= *best) {
            self.shorten(draft.clone(), grade);
        }
        if draft.steps.len() <= MAX_EDITED_STEPS {
            self.seeds.push(draft);
        }
    }

    /// Removes as many moments as possible from a retelling that has the finding. Returns `None` if it does not.
    fn slice(&mut self, transcript: &Transcript, tell: &dyn Fn(&[bool]) -> Draft) -> Option<Vec<bool>> {
        let mut kept = transcript.without(&|_, _| false);
        let mut grade = if self.is_done() { return None } else { self.grade(&tell(&kept))?.0 };
        if grade == Grade::Unrelated {
            return None;
        }

        // The inputs that have no cause go first, because each takes many others with it.
        for only_roots in [true, false] {
            let mut size = usize::MAX;
            while size > 1 && !self.is_out_of_work() {
                let is_candidate = |&index: &usize| {
                    let moment = &transcript.moments[index];
                    kept[index]
                        && (moment.parent.is_none() || !only_roots)
                        && !matches!(moment.input, Input::Boot)
                };
                let candidates: Vec<usize> = (0..kept.len()).filter(is_candidate).collect();
                size = size.min(candidates.len()).div_ceil(2).max(1);
                for chunk in candidates.rchunks(size) {
                    let fewer = transcript.without(&|index, _| !kept[index] || chunk.contains(&index));
                    if let Some((new, _)) = self.grade(&tell(&fewer)).filter(|(new, _)| *new >= grade) {
                        (kept, grade) = (fewer, new);
                    }
                }
            }
        }
        Some(kept)
    }

    /// Replaces the `best` draft if another one, without its idle steps, is closer to the target or is shorter.
    fn improve(&mut self, best: &mut (Grade, Draft), draft: Draft) -> bool {
        if draft == best.1 {
            return false;
        }
        let Some((grade, idle)) = self.grade(&draft).filter(|(grade, _)| *grade >= best.0) else {
            return false;
        };
        let mut idle = idle.into_iter();
        let pruned = draft.edited(|draft| draft.steps.retain(|_| idle.next() != Some(true)));
        let is_as_good = self.grade(&pruned).is_some_and(|(new, _)| new >= grade);
        let draft = if is_as_good { pruned } else { draft };

        let is_better = grade > best.0 || draft.weight() < best.1.weight();
        if is_better {
            *best = (grade, draft);
        }
        is_better
    }

    /// Shortens a draft that has the finding until no single edit helps, and records it.
    fn shorten(&mut self, draft: Draft, grade: Grade) {
        let mut best = (grade, draft);
        let mut before = None;
        while before.replace((best.0, best.1.weight())) != Some((best.0, best.1.weight())) {
            let mut size = best.1.steps.len();
            while size > 1 {
                size = if size > 4 { size / 2 } else { size - 1 };
                let stride = if size > 2 { size } else { 1 };
                for start in (0..best.1.steps.len()).rev().step_by(stride) {
                    let range = start.min(best.1.steps.len())..(start + size).min(best.1.steps.len());
                    let fewer = best.1.edited(|draft| _ = draft.steps.drain(range));
                    self.improve(&mut best, fewer);
                }
            }
            // An edit changes which messages the later steps find, so those are made tolerant first.
            for index in (0..best.1.steps.len()).rev() {
                while !self.is_out_of_work()
                    && best.1.simpler_steps(index).into_iter().any(|draft| self.improve(&mut best, draft))
                {
                }
            }
            while best.1.simpler_starts().into_iter().any(|draft| self.improve(&mut best, draft)) {}
        }

        if best.0 == Grade::SameCause {
            self.first_success.get_or_insert(self.judge.work);
        }
        if !self.found.contains(&best) {
            self.found.push(best);
            anachron_sorted::by_key(&mut self.found, |(grade, draft)| (*grade, usize::MAX - draft.weight()));
        }
    }

    fn edit_at_random(&mut self) {
        let mut random = Random::new(0, 0);
        let has_call =
            |draft: &Draft| draft.steps.iter().any(|step| matches!(step.action, Action::Call { .. }));
        anachron_sorted::by_key(&mut self.seeds, |draft| (!has_call(draft), draft.weight()));

        while !self.is_done() && !self.seeds.is_empty() {
            // The smaller of two picks favours the short seeds and the good results.
            let starts_from_result = !self.found.is_empty() && random.below(3) > 0;
            let count = if starts_from_result { self.found.len() } else { self.seeds.len() } as u64;
            let pick = usize::try_from(random.below(count).min(random.below(count))).unwrap_or_default();
            let seed = if starts_from_result {
                &self.found[self.found.len() - 1 - pick].1
            } else {
                &self.seeds[pick]
            };
            let draft = seed.edited(|draft| (0..=random.below(4)).for_each(|_| draft.mutate(&mut random)));

            let Some((grade, _)) = self.grade(&draft) else { continue };
            let is_promising = match self.found.last() {
                Some((best, _)) if *best == Grade::SameCause => grade == Grade::SameCause,
                Some(_) => {
                    grade == Grade::SameCause
                        || grade == Grade::SameFinding && !starts_from_result && self.found.len() < 4
                }
                None => grade > Grade::Unrelated,
            };
            if is_promising {
                self.shorten(draft, grade);
            }
        }
    }
}
