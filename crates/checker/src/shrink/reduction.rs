//! Makes a core smaller, one operation at a time, as long as it stays a proof.
//!
//! ```text
//! w(1), w(2), w(3), r→1     without w(3)? still a proof.  without w(2)? no.     core: w(1), w(2), r→1
//! ```
//!
//! A [`Judge`] says whether a core is a proof. For the operations of this crate, that is the check of certificates (`object`). A
//! search through a register's operations is faster for large cores, and the only judge of a reader's own types
//! ([`Shrinker`](super::Shrinker)).
//!
//! The result is *locally minimal*: no operation can go, and none can become unknown. That takes at most as many questions as
//! the square of the core's operations.

use anachron_vocabulary::OperationId;

use crate::{Core, CoreOperation, Kept, Start};

/// What says whether a core is a proof.
pub(super) trait Judge {
    /// Checks a core. An error names an operation that the core lacks, if that is the reason.
    fn ask(&mut self, core: &Core) -> Result<(), Option<OperationId>>;

    /// True if no more questions are allowed.
    fn is_spent(&mut self) -> bool;

    /// Returns whether the caller has stopped the check.
    fn is_stopped(&mut self) -> bool;

    /// When an operation was called.
    fn call(&self, id: OperationId) -> i64;

    /// True if the operation may have changed the object. One that only observes says nothing as a write, or as unknown.
    fn is_change(&self, id: OperationId) -> bool;

    /// True if a core holds every change since the start: then the latest operations are tried first.
    fn keeps_the_past(&self) -> bool {
        false
    }
}

type Step<J> = fn(&mut J, &mut Core, CoreOperation) -> bool;

/// The same core with less in it, as far as that goes.
pub(super) fn smaller<J: Judge>(judge: &mut J, mut core: Core) -> Core {
    // To let operations go comes first. Otherwise a write that became unknown early would need a read to say that it
    // happened, and that read could have gone.
    let mut minimal = reduce(judge, &mut core, &[let_go, keep_as_write, keep_as_unknown]);
    // What is kept as a write, and need not be, is kept as it was: that is easier to follow.
    for index in 0..core.operations.len() {
        if core.operations[index].kept == Kept::AsWrite && !judge.is_stopped() {
            core.operations[index].kept = Kept::AsItWas;
            if judge.ask(&core).is_err() {
                core.operations[index].kept = Kept::AsWrite;
            }
        }
    }
    // It says more then, so that others may have to say less.
    minimal = minimal && reduce(judge, &mut core, &[let_go, keep_as_unknown]);
    while minimal && keep_what_took_effect(judge, &mut core) {
        minimal = reduce(judge, &mut core, &[let_go, keep_as_unknown]);
    }
    anachron_sorted::by_key(&mut core.operations, |kept| (judge.call(kept.id), kept.id));
    // A trial that was stopped looks like one that failed.
    core.minimal = minimal && !judge.is_stopped();
    core
}

/// Takes these steps as long as one of them leads anywhere, the first ones first. True if none does any more.
fn reduce<J: Judge>(judge: &mut J, core: &mut Core, steps: &[Step<J>]) -> bool {
    loop {
        let mut is_changed = false;
        for step in steps {
            // The oldest operations first: what is left is close to the violation.
            let mut queue: Vec<CoreOperation> = core.operations.clone();
            anachron_sorted::by_key(&mut queue, |kept| (judge.call(kept.id), kept.id));
            if judge.keeps_the_past() {
                queue.reverse();
            }
            for kept in queue {
                if judge.is_spent() {
                    return false;
                }
                is_changed |= step(judge, core, kept);
            }
            if is_changed {
                break;
            }
        }
        if !is_changed {
            return true;
        }
    }
}

/// Takes another core if it is a proof as well.
fn take(judge: &mut impl Judge, core: &mut Core, less: Core) -> bool {
    let is_proof = judge.ask(&less).is_ok();
    if is_proof {
        *core = less;
    }
    is_proof
}

fn let_go(judge: &mut impl Judge, core: &mut Core, kept: CoreOperation) -> bool {
    let mut less = core.clone();
    less.operations.retain(|other| other.id != kept.id);
    take(judge, core, less)
}

fn keep_as_write(judge: &mut impl Judge, core: &mut Core, kept: CoreOperation) -> bool {
    kept.kept == Kept::AsItWas && weaken(judge, core, kept, Kept::AsWrite)
}

fn keep_as_unknown(judge: &mut impl Judge, core: &mut Core, kept: CoreOperation) -> bool {
    kept.kept != Kept::AsUnknown && weaken(judge, core, kept, Kept::AsUnknown)
}

fn weaken(judge: &mut impl Judge, core: &mut Core, kept: CoreOperation, weaker: Kept) -> bool {
    if !judge.is_change(kept.id) || core.start == Start::Any {
        return false;
    }
    let mut less = core.clone();
    less.operations.iter_mut().filter(|other| other.id == kept.id).for_each(|other| other.kept = weaker);
    take(judge, core, less)
}

/// Starts again from the operations that took effect, if these need fewer others than there are: some of the others may be there
/// for one another only.
fn keep_what_took_effect(judge: &mut impl Judge, core: &mut Core) -> bool {
    let mut less = core.clone();
    less.operations.retain(|kept| kept.kept != Kept::AsUnknown);
    while less.operations.len() < core.operations.len() && !judge.is_stopped() {
        match judge.ask(&less) {
            Ok(()) => {
                *core = less;
                return true;
            }
            Err(Some(id)) => less.operations.push(CoreOperation { id, kept: Kept::AsUnknown }),
            Err(None) => return false,
        }
    }
    false
}
