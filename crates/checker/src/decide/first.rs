//! Finds the first violation of an object, and its core.
//!
//! ```text
//! w(1) ├──┤
//! w(2)       ├──┤
//! r→1              ├──┤             this read is told,
//! r→1                     ├──┤      and not this one, which is as wrong
//! ```
//!
//! A violation is *certain* at a moment if the answers until then have no order. This is the history as it was at a moment
//! ([`Prefix`]):
//! - An operation that had returned is there as it was.
//! - An operation that was open has an unknown outcome. If it turned out to change nothing, it is left out.
//! - An operation that was called later is left out.
//!
//! What is certain stays certain, so the first such moment is found by halving. The core is one of the history at that
//! moment. So it blames no answer that came later.
//!
//! # Cost
//!
//! Most methods name the first violation, or one near it. So the moment that they name is tried first, then the one before
//! it, and then the middle. An object with one violation is judged four times, the last time for its core. No object is judged
//! more often than three times the logarithm of its returns.

use anachron_history::{History, Record, Timestamp};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use crate::shrink::{object, recent};
use crate::{Budget, Core, CoreOperation, Kept, Model, Part, PartVerdict, Verdict};

/// All looks at single moments may take so many configurations for each one that the whole took, and so many in any case. What is
/// told then may be a later violation.
const EFFORT: (u64, u64) = (4, 200_000);

/// Average number of inserts per element from which a collection counts as having many copies.
const MANY_COPIES: usize = 4;
/// Size of the largest counterexample of such a collection that is minimized one operation at a time. It must keep every
/// earlier operation on its elements, so each attempt costs a search and the result stays too long to read.
const LARGEST_WITH_COPIES: usize = 48;

/// Decides by the methods of the object's model. Of several violations it tells the first.
pub(super) fn check(part: &Part<'_>, budget: &mut Budget<'_>) -> PartVerdict {
    let whole = without_core(part, budget);
    let Verdict::NotLinearizable(shown) = &whole.verdict else { return whole };
    let effort = EFFORT.0 * whole.configurations + EFFORT.1;
    let moment = first_moment(part, shown, effort, budget);
    let largest = budget.largest_minimized;
    if !budget.stopped() && has_many_copies(part) {
        budget.largest_minimized = largest.min(LARGEST_WITH_COPIES);
    }
    let mut core = core(part, moment, budget);
    budget.largest_minimized = largest;
    if !budget.stopped() {
        core = recent::shorter(part, &core, budget).unwrap_or(core);
    }
    PartVerdict { verdict: Verdict::NotLinearizable(core), ..whole }
}

/// Returns whether the object is a queue, stack or priority queue whose elements are inserted many times each.
fn has_many_copies(part: &Part<'_>) -> bool {
    if !matches!(part.model, Model::Queue | Model::Stack | Model::PriorityQueue) {
        return false;
    }
    let records = part.ids.iter().map(|&id| part.history.record(id));
    let inserts = records.filter(|record| object::inserts(&record.operation));
    let inserted: Vec<&Value> = inserts.filter_map(object::elements).collect();
    inserted.len() >= MANY_COPIES * inserted.iter().collect::<SortedSet<_>>().len()
}

/// The verdict alone: the core of a violation is what showed it.
fn without_core(part: &Part<'_>, budget: &mut Budget<'_>) -> PartVerdict {
    let shrinks = std::mem::replace(&mut budget.shrinks, false);
    let judged = part.check_by_model(budget);
    budget.shrinks = shrinks;
    judged
}

/// The first return at which a violation is certain. `shown` are operations of one.
fn first_moment(part: &Part<'_>, shown: &Core, mut effort: u64, budget: &mut Budget<'_>) -> Timestamp {
    let all = budget.configurations;
    let mut returns: Vec<Timestamp> =
        part.ids.iter().filter_map(|&id| part.history.record(id).returned()).collect();
    returns.sort_unstable();
    returns.dedup();
    let last_return = |core: &Core, history: &History| {
        let last = core.operations.iter().filter_map(|kept| history.record(kept.id).returned()).max();
        returns.partition_point(|&returned| Some(returned) <= last)
    };
    // After so many returns there is no violation yet, and after so many there is one.
    let (mut fine, mut broken) = (0, returns.len());
    let mut named = last_return(shown, part.history);
    for turn in 0.. {
        if fine + 1 >= broken || effort == 0 || budget.stopped() {
            break;
        }
        let tried = match turn % 3 {
            0 => named,
            1 => broken - 1,
            _ => fine + (broken - fine) / 2,
        };
        if tried <= fine || tried >= broken {
            continue;
        }
        let prefix = Prefix::new(part, returns[tried - 1]);
        budget.configurations = all.min(effort);
        let judged = without_core(&prefix.part(part), budget);
        effort = effort.saturating_sub(judged.configurations);
        match judged.verdict {
            Verdict::NotLinearizable(shown) => {
                broken = tried;
                named = last_return(&shown, &prefix.history);
            }
            Verdict::Linearizable(_) | Verdict::Undecided(_) => fine = tried,
        }
    }
    budget.configurations = all;
    returns[broken - 1]
}

/// The core of a violation that is certain at this moment.
fn core(part: &Part<'_>, moment: Timestamp, budget: &mut Budget<'_>) -> Core {
    if !budget.stopped()
        && let Some(core) = recent::two_holders(part, moment, budget)
    {
        return core;
    }
    let prefix = Prefix::new(part, moment);
    let form = |id: OperationId| kept_at(part, id, moment);
    if !budget.stopped()
        && let Verdict::NotLinearizable(core) = prefix.part(part).check_by_model(budget).verdict
    {
        let core = core.with_ids(|id| prefix.ids[id.index()]);
        if let Some(core) = object::of_the_whole(part, core, form, budget) {
            return core;
        }
    }
    // No smaller core is known that the check of certificates accepts, or the budget was spent meanwhile.
    let operations = prefix.ids.iter().map(|&id| CoreOperation { id, kept: form(id) }).collect();
    Core { operations, ..Core::default() }
}

/// The form in which an operation was known at a moment.
fn kept_at(part: &Part<'_>, id: OperationId, moment: Timestamp) -> Kept {
    let has_returned = part.history.record(id).returned().is_some_and(|returned| returned <= moment);
    if has_returned { Kept::AsItWas } else { Kept::AsUnknown }
}

/// True if the answer of an operation shows that it changed nothing.
fn changed_nothing(model: Model, record: &Record) -> bool {
    let refused = record.outcome == Outcome::Ok(Reply::Answer(false));
    match record.operation {
        Operation::CompareAndSet { .. }
        | Operation::Claim(_)
        | Operation::Resign(_)
        | Operation::Remove(_) => refused,
        // To a multiset, an element is added in any case.
        Operation::Add(_) => refused && model == Model::Set,
        Operation::Dequeue | Operation::Pop | Operation::ExtractMin => {
            record.outcome == Outcome::Ok(Reply::Value(Value::Null))
        }
        _ => record.operation.is_read(),
    }
}

/// An object's operations as they were known at a moment.
struct Prefix {
    history: History,
    /// What each operation is in the whole history.
    ids: Vec<OperationId>,
}

impl Prefix {
    fn new(part: &Part<'_>, moment: Timestamp) -> Self {
        let (mut records, mut ids) = (Vec::new(), Vec::new());
        for &id in &part.ids {
            let record = part.history.record(id);
            let is_open = kept_at(part, id, moment) == Kept::AsUnknown;
            if record.call > moment || is_open && changed_nothing(part.model, record) {
                continue;
            }
            let mut record = record.clone();
            if is_open {
                record.outcome = Outcome::Unknown;
            }
            records.push(record);
            ids.push(id);
        }
        Self { history: History { records, ..History::default() }, ids }
    }

    fn part<'p>(&'p self, whole: &Part<'_>) -> Part<'p> {
        Part {
            history: &self.history,
            model: whole.model,
            initial: whole.initial.clone(),
            any_initial: false,
            key: whole.key,
            ids: (0..self.ids.len()).map(OperationId::from_index).collect(),
            failed: 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracle::oracle;
    use crate::proof::verify;
    use crate::testing::{Dice, initial, scramble, table};
    use crate::{CheckOptions, check, extent};

    /// The first return at which what had been seen has no order, by trying every order at every return.
    fn first_by_brute_force(history: &History, options: &CheckOptions) -> Option<Timestamp> {
        let seen_until = |moment: Timestamp| {
            let mut records = history.records.clone();
            records.retain(|record| record.call <= moment);
            for record in records.iter_mut().filter(|record| record.end.is_none_or(|end| end > moment)) {
                record.outcome = Outcome::Unknown;
            }
            History { records, ..History::default() }
        };
        let mut ends: Vec<Timestamp> = history.records.iter().filter_map(|record| record.end).collect();
        ends.sort_unstable();
        ends.into_iter().find(|&end| !oracle(&seen_until(end), options))
    }

    #[test]
    fn no_answer_is_blamed_that_came_after_the_first_impossible_one() {
        let mut dice = Dice::new(11);
        // Transactions are told by the lowest level that they break.
        for model in Model::ALL.into_iter().filter(|&model| model != Model::Transactions) {
            let options = CheckOptions::new(model).initial(initial(model));
            let (mut violations, mut later) = (0, 0);
            for _ in 0..600 {
                let history = scramble(model, &mut dice);
                let judgement = check(&history, &options).expect("operations of the model");
                let expected = first_by_brute_force(&history, &options);
                let told = judgement.first_violation(&history);
                assert_eq!(told.is_some(), expected.is_some(), "{model}\n{}", table(&history));
                let (Some((part, core)), Some(expected)) = (told, expected) else { continue };
                let case = format!("{model}: certain at {expected:?}, {core:?}\n{}", table(&history));
                assert!(core.certain_at(&history) <= Some(expected), "{case}");
                assert_eq!(verify(&history, &options, part), Ok(()), "{case}");
                violations += 1;
                let last = history.records.iter().filter_map(Record::returned).max();
                later += usize::from(Some(expected) < last);
            }
            assert!(
                violations > 50 && later > 20,
                "{model}: {violations} violations, {later} before the end"
            );
        }
    }

    #[test]
    fn without_the_wrong_answers_there_is_an_order() {
        let mut dice = Dice::new(12);
        for model in Model::ALL {
            let options = CheckOptions::new(model).initial(initial(model));
            let mut several = 0;
            for _ in 0..400 {
                let mut history = scramble(model, &mut dice);
                let judgement = check(&history, &options).expect("operations of the model");
                let Some((_, core)) = judgement.first_violation(&history) else { continue };
                let case = format!("{model}: {core:?}\n{}", table(&history));
                let wrong = extent::wrong_answers(&history, &options, &judgement, &mut Budget::default()).0;
                several += usize::from(wrong.len() > 1);
                for id in &wrong {
                    history.records[id.index()].outcome = Outcome::Unknown;
                }
                assert!(!wrong.is_empty() && oracle(&history, &options), "{wrong:?} {case}");
            }
            assert!(several > 10, "{model}: {several} with several wrong answers");
        }
    }
}
