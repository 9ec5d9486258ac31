//! Looks for a violation among the operations on one element of a collection, or on two.
//!
//! ```text
//! a queue of 10,000 elements, and one of them taken twice: the operations on that one are enough
//! ```
//!
//! If all operations on other elements are taken out of a legal order, it is still legal. So a violation among the
//! operations on a few elements is one of the whole, and a search through them is short.

use anachron_history::{History, Record};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use super::object::{self, Proposals, elements};
use crate::{Budget, CheckOptions, Core, Model, Part, Verdict, partition};

/// Configurations that the search among a few elements may take.
const TRIAL: u64 = 3_000;
/// How many violations are compared before the smallest core is taken.
const COMPARED: usize = 4;
/// A core of so many operations is not compared with others.
const GOOD_ENOUGH: usize = 4;
/// How many reads of the whole that don't show an element are looked at for the nearest to a moment.
const NEAR: usize = 4;
/// Pairs of elements that are looked at.
const PAIRS: usize = 200;

/// Some of an object's operations, as an object of their own.
pub(super) struct Projection {
    history: History,
    options: CheckOptions,
    /// What each operation is in the whole, ascending.
    ids: Vec<OperationId>,
}

/// What a read of the whole, or the answer *empty*, shows.
fn shown(record: &Record) -> Option<&[Value]> {
    match (&record.operation, &record.outcome) {
        (Operation::Read, Outcome::Ok(Reply::Value(Value::List(elements)))) => Some(elements),
        (
            Operation::Read | Operation::Dequeue | Operation::Pop | Operation::ExtractMin,
            Outcome::Ok(Reply::Value(Value::Null)),
        ) => Some(&[]),
        _ => None,
    }
}

/// True if it is not known what the operation removed, if anything.
fn removes_any(record: &Record) -> bool {
    matches!(record.operation, Operation::Dequeue | Operation::Pop | Operation::ExtractMin)
        && record.outcome == Outcome::Unknown
}

impl Projection {
    /// These operations, with nothing but these elements in what they show.
    fn new(part: &Part<'_>, mut ids: Vec<OperationId>, among: &SortedSet<&Value>) -> Self {
        ids.sort_unstable();
        ids.dedup();
        let only = |list: &[Value]| -> Value { list.iter().filter(|e| among.contains(e)).cloned().collect() };
        let records = ids.iter().map(|&id| {
            let record = part.history.record(id);
            let mut record = Record { key: Key(0), ..record.clone() };
            if let Outcome::Ok(Reply::Value(Value::List(list))) = &record.outcome {
                let list = only(list);
                record.outcome = Outcome::Ok(Reply::Value(list));
            }
            record
        });
        let initial = match &part.initial {
            Value::List(list) => only(list),
            other => other.clone(),
        };
        let history = History { records: records.collect(), ..History::default() };
        Self { history, options: CheckOptions::new(part.model).initial(initial), ids }
    }

    /// Whatever is about the elements of a core, and what else it holds.
    pub(super) fn around(part: &Part<'_>, core: &Core) -> Self {
        let kept = || core.operations.iter().map(|kept| part.history.record(kept.id));
        let among: SortedSet<&Value> = kept().filter_map(elements).collect();
        let about = |id: &&OperationId| {
            let record = part.history.record(**id);
            removes_any(record) || elements(record).is_some_and(|element| among.contains(element))
        };
        let ids = part.ids.iter().filter(about).copied();
        Self::new(part, ids.chain(core.operations.iter().map(|kept| kept.id)).collect(), &among)
    }

    fn part(&self) -> Part<'_> {
        let parts = partition(&self.history, &self.options).expect("the model knows its own operations");
        parts.into_iter().next().expect("a projection has operations")
    }

    /// The core of the whole that is made from this one of the whole by leaving out what can go here.
    pub(super) fn smaller(&self, core: &Core, budget: &mut Budget<'_>) -> Option<Core> {
        let place = |id| self.ids.binary_search(&id).expect("the projection holds the core");
        let order = core.longest_order.iter().filter(|id| self.ids.binary_search(id).is_ok());
        let core = Core { longest_order: order.copied().collect(), ..core.clone() };
        let inside = core.with_ids(|id| OperationId::from_index(place(id)));
        let part = self.part();
        let mut judge = Proposals::new(&part, budget);
        judge.accepts(&inside).then(|| self.outside(&judge.smaller(inside)))
    }

    fn outside(&self, core: &Core) -> Core {
        core.with_ids(|id| self.ids[id.index()])
    }

    /// The core of what is here, as a core of the whole.
    fn core(&self, budget: &mut Budget<'_>) -> Option<Core> {
        let part = self.part();
        let (shrinks, largest_minimized) = (budget.shrinks, budget.largest_minimized);
        let mut stop = || budget.stopped();
        let mut trial = Budget::with_stop(&mut stop).configurations(TRIAL);
        trial.shrinks = shrinks;
        trial.largest_minimized = largest_minimized;
        match part.decided(&mut trial).verdict {
            Verdict::NotLinearizable(core) => Some(self.outside(&core)),
            _ => None,
        }
    }
}

/// An object's operations by what they speak of.
struct Index<'h> {
    /// By position, ascending.
    about: SortedMap<&'h Value, Vec<OperationId>>,
    /// Removes of an element that is not known.
    any: Vec<OperationId>,
    /// Those that show the whole, by call, and by return.
    by_call: Vec<(OperationId, &'h Record)>,
    by_return: Vec<(OperationId, &'h Record)>,
}

impl<'h> Index<'h> {
    fn new(part: &Part<'h>) -> Self {
        let (mut about, mut any, mut by_call) = (Vec::new(), Vec::new(), Vec::new());
        for &id in &part.ids {
            let record = part.history.record(id);
            if let Some(element) = elements(record) {
                about.push((element, id));
            } else if removes_any(record) {
                any.push(id);
            } else if let Some(shown) = shown(record) {
                by_call.push((id, record));
                about.extend(shown.iter().map(|element| (element, id)));
            }
        }
        let mut about = SortedMap::grouped(about);
        // What a read shows twice was shown by one read.
        about.values_mut().for_each(Vec::dedup);
        anachron_sorted::by_key(&mut by_call, |(id, record)| (record.call, *id));
        let mut by_return = by_call.clone();
        anachron_sorted::by_key(&mut by_return, |(id, record)| (record.returned(), *id));
        Self { about, any, by_call, by_return }
    }

    /// What is about an element, and the reads nearest to it that don't show it.
    fn near(&self, part: &Part<'_>, element: &Value) -> Vec<OperationId> {
        let mut ids = self.any.clone();
        let about = &self.about[element];
        for &id in about {
            ids.push(id);
            let record = part.history.record(id);
            let lacks = |(id, _): &&(OperationId, &Record)| about.binary_search(id).is_err();
            for time in [Some(record.call), record.returned()].into_iter().flatten() {
                let after = self.by_call.partition_point(|(_, read)| read.call <= time);
                let before = self.by_return.partition_point(|(_, read)| read.returned() < Some(time));
                ids.extend(self.by_call[after..].iter().take(NEAR).find(lacks).map(|(id, _)| *id));
                ids.extend(self.by_return[..before].iter().rev().take(NEAR).find(lacks).map(|(id, _)| *id));
            }
        }
        ids
    }
}

/// Keeps the smallest core that the verifier accepts in the whole history.
struct Best<'a, 'h> {
    part: &'a Part<'h>,
    core: Option<Core>,
    seen: usize,
}

impl Best<'_, '_> {
    /// True if it is time to stop.
    fn offer(&mut self, core: Option<Core>, budget: &mut Budget<'_>) -> bool {
        let size = |core: &Core| core.operations.len();
        if let Some(core) = core
            && self.core.as_ref().is_none_or(|best| size(&core) < size(best))
            && Proposals::new(self.part, budget).accepts(&core)
        {
            self.seen += 1;
            self.core = Some(core);
        }
        budget.stopped()
            || self.core.is_some() && !budget.shrinks
            || self.seen >= COMPARED
            || self.core.as_ref().is_some_and(|best| size(best) <= GOOD_ENOUGH)
    }
}

/// A core about one element alone, if there is one.
pub(crate) fn of_one_element(part: &Part<'_>, budget: &mut Budget<'_>) -> Option<Core> {
    if !object::is_collection(part.model) || budget.stopped() {
        return None;
    }
    let index = Index::new(part);
    if index.about.len() < 2 {
        return None;
    }
    let mut best = Best { part, core: None, seen: 0 };
    for &element in index.about.keys() {
        let projection = Projection::new(part, index.near(part, element), &SortedSet::from([element]));
        let core = projection.core(budget);
        if best.offer(core, budget) {
            break;
        }
    }
    best.core
}

/// A core about two elements, one of which was removed near the end of a core that is known.
pub(super) fn of_two_elements(part: &Part<'_>, known: &Core, budget: &mut Budget<'_>) -> Option<Core> {
    if !matches!(part.model, Model::Queue | Model::Stack | Model::PriorityQueue) {
        return None;
    }
    let index = Index::new(part);
    // A pair is a projection too, and looked at in the same way.
    if index.about.len() < 3 {
        return None;
    }
    let record = |id: OperationId| part.history.record(id);
    let mut last: Vec<&Record> = known.operations.iter().map(|kept| record(kept.id)).collect();
    last.retain(|record| record.returned().is_some() && elements(record).is_some());
    anachron_sorted::by_key(&mut last, |record| std::cmp::Reverse(record.returned()));
    let mut best = Best { part, core: None, seen: 0 };
    let mut tried: SortedSet<SortedSet<&Value>> = SortedSet::new();
    for late in last {
        if budget.stopped() {
            break;
        }
        let Some(element) = elements(late) else { continue };
        // Elements that are certainly there when it takes effect.
        let is_there = |ids: &[OperationId]| {
            let inserts =
                ids.iter().filter(|&&id| object::inserts(&record(id).operation) && record(id).precedes(late));
            let removes = ids.iter().filter(|&&id| {
                shown(record(id)).is_none()
                    && !object::inserts(&record(id).operation)
                    && !late.precedes(record(id))
            });
            inserts.count() > removes.count()
        };
        let there = index.about.iter().filter(|(other, ids)| **other != element && is_there(ids));
        for (other, _) in there {
            let pair = SortedSet::from([element, *other]);
            if !tried.insert(pair.clone()) {
                continue;
            }
            if tried.len() > PAIRS {
                return best.core;
            }
            let ids = pair.iter().flat_map(|element| index.about[element].iter()).chain(&index.any);
            let core = Projection::new(part, ids.copied().collect(), &pair).core(budget);
            if best.offer(core, budget) {
                return best.core;
            }
        }
    }
    best.core
}
