//! Classifies a history by the consistency levels that it satisfies.
//!
//! ```text
//! linearizable          violated
//! sequential            violated
//! causal memory (CM)    holds
//! ```
//!
//! For each level of [`Level::ALL`], [`classify`] reports one of four results: it holds, it is violated, it
//! is undecided because the budget ran out, or it is not defined for the history (see [`Undefined`]). The
//! first two come with [`Evidence`], except that k-atomicity and Δ-atomicity are violated without evidence if
//! the budget runs out after a violation is found but before the minimum k or Δ is.
//!
//! - Linearizability, the regular and safe levels, k-atomicity and Δ-atomicity depend on real time, and are
//!   checked per object.
//! - Sequential consistency, the causal levels, PRAM and the session guarantees depend on each client's
//!   process order, and are checked across all objects.
//! - Linearizability and sequential consistency are NP-complete in general and may be undecided. The others
//!   take polynomial time. They are undecided only if they reach the memory limit or the caller stops them,
//!   or if k-atomicity reaches the limit on configurations. The budget applies to each level separately.
//!
//! The levels form a hierarchy:
//!
//! - linearizable ⇒ sequential ⇒ CM and CCv
//! - CM ⇒ PRAM, and all four session guarantees with a version order per session
//! - CCv ⇒ all four with a shared version order ⇒ all four with an order per session ⇒ CC, and each
//!   individual guarantee
//! - PRAM ⇒ each session guarantee except writes follow reads
//! - linearizable ⇒ regular ⇒ safe
//! - linearizable ⇔ k = 1 ⇔ Δ = 0
//!
//! Linearizability implies sequential consistency only if no client calls an operation at the same timestamp
//! at which its previous one returned. Two such operations are concurrent in real time, but ordered in
//! process order.
//!
//! Failed operations are ignored. A write of unknown outcome may take effect at any time after its call, or
//! never. The levels below sequential consistency ignore such a write unless its value was read, except for
//! the safe level, which always considers it.
//!
//! Transactions have separate [isolation levels](crate::transactions::IsolationLevel).
//!
//! Each submodule cites its sources. Convergence of replicas is not checked, because a client history cannot
//! show it.

mod causal;
mod closure;
mod delta;
mod evidence;
mod k_atomicity;
mod level;
mod process_order;
mod registers;
mod regularity;
mod sequential;
mod sessions;

use anachron_history::History;

use crate::{
    Budget, CheckOptions, HistoryVerdict, InvalidOperation, Limit, Subhistory, Verdict, VerdictKind,
    check_within, partition,
};
use closure::{Closure, base_edges};
use registers::Registers;
use sessions::{Guarantee, Sharing};

pub use evidence::{Endpoint, Evidence, Link, LinkReason, VersionOrder, View};
pub use level::{Level, LevelResult, LevelResults, StalenessBound, State};
pub use registers::Undefined;

/// Checks a history against every consistency level.
///
/// ```
/// use anachron_checker::levels::{Level, State, classify};
/// use anachron_checker::{Budget, CheckOptions, Model};
/// use anachron_history::History;
///
/// let options = CheckOptions::new(Model::Register);
/// let results = classify(&History::default(), &options, &mut Budget::default())?;
/// assert!(Level::ALL.into_iter().all(|level| results.state(level) == State::Holds));
/// # Ok::<(), anachron_checker::InvalidOperation>(())
/// ```
///
/// # Errors
/// Returns the first operation that the model does not support.
pub fn classify(
    history: &History,
    options: &CheckOptions,
    budget: &mut Budget<'_>,
) -> Result<LevelResults, InvalidOperation> {
    let verdict = check_within(history, options, budget)?;
    classify_with_verdict(history, options, verdict, budget, &mut |_| {})
}

/// Like [`classify`], but reuses an existing linearizability verdict, such as one that was computed in
/// parallel.
///
/// `on_start` is called before work on a level starts, so that the caller can show progress or give each
/// level the same time limit. For levels that are computed together (the causal levels, the session
/// guarantees, regular and safe), it is called only for the first.
///
/// # Errors
/// Returns the first operation that the model does not support.
pub fn classify_with_verdict(
    history: &History,
    options: &CheckOptions,
    verdict: HistoryVerdict,
    budget: &mut Budget<'_>,
    on_start: &mut dyn FnMut(Level),
) -> Result<LevelResults, InvalidOperation> {
    let subhistories = partition(history, options)?;
    let registers = Registers::new(history, options);
    // Check the weaker, mostly polynomial-time levels first, so that they are available if the check is
    // stopped early.
    let weaker = registers.as_ref().map(|registers| check_weaker_levels(registers, budget, on_start));
    on_start(Level::Sequential);
    let sequential =
        sequential::check_sequential(history, &subhistories, &verdict, registers.as_ref().ok(), budget);
    let linearizable = linearizability_result(verdict);
    Ok(match weaker {
        Ok(weaker) => LevelResults { linearizable, sequential, ..weaker },
        Err(&undefined) => {
            let result = LevelResult::NotDefined(undefined);
            let bound = StalenessBound::NotDefined(undefined);
            LevelResults {
                linearizable,
                sequential,
                causal_memory: result.clone(),
                causal_convergence: result.clone(),
                weak_causal: result.clone(),
                pram: result.clone(),
                read_your_writes: result.clone(),
                monotonic_reads: result.clone(),
                monotonic_writes: result.clone(),
                writes_follow_reads: result.clone(),
                four_session_guarantees_one_order_each: result.clone(),
                four_session_guarantees_one_order_for_all: result.clone(),
                regular: result.clone(),
                safe: result,
                k_atomicity: bound.clone(),
                delta: bound,
            }
        }
    })
}

/// Returns whether a verdict on linearizability shows that `level` holds.
#[doc(hidden)] // internal, but `anachron` re-exports the module
pub fn follows_from(level: Level, history: &History, verdict: &HistoryVerdict) -> bool {
    use Level::{DeltaAtomicity, KAtomicity, Linearizable, Regular, Safe};
    verdict.kind() == VerdictKind::Linearizable
        && (matches!(level, Linearizable | Regular | Safe | KAtomicity | DeltaAtomicity)
            || sequential::merge_linearizations(history, verdict).is_some())
}

/// Decides whether some objects have a linearization that keeps each client's order even where its timestamps are equal.
#[doc(hidden)] // internal, but `anachron` re-exports the module
pub fn keeps_process_order(history: &History, objects: &[Subhistory<'_>], budget: &mut Budget<'_>) -> State {
    match sequential::check_with_real_time(history, objects, budget) {
        LevelResult::Holds(_) => State::Holds,
        // The search tries only one initial value.
        LevelResult::Violated(_) if !objects.iter().any(|object| object.any_initial) => State::Violated,
        _ => State::Undecided,
    }
}

/// Finds the smallest k for which a history is k-atomic.
pub(crate) fn min_k(history: &History, options: &CheckOptions, budget: &mut Budget<'_>) -> StalenessBound {
    Registers::new(history, options)
        .map_or_else(StalenessBound::NotDefined, |registers| k_atomicity::min_k(&registers, budget))
}

/// Checks one level, and no other.
pub(crate) fn check_level(
    level: Level,
    history: &History,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    budget: &mut Budget<'_>,
) -> Result<LevelResult, InvalidOperation> {
    let subhistories = partition(history, options)?;
    Ok(match (level, Registers::new(history, options)) {
        (Level::Linearizable | Level::KAtomicity | Level::DeltaAtomicity, _) => {
            linearizability_result(verdict.clone())
        }
        (Level::Sequential, registers) => {
            sequential::check_sequential(history, &subhistories, verdict, registers.as_ref().ok(), budget)
        }
        (_, Err(undefined)) => LevelResult::NotDefined(undefined),
        (Level::Regular, Ok(registers)) => regularity::check_regular_and_safe(&registers).0,
        (Level::Safe, Ok(registers)) => regularity::check_regular_and_safe(&registers).1,
        (Level::Pram, Ok(registers)) => causal::check_pram(&registers, budget),
        (_, Ok(registers)) => {
            check_causal_level(level, &registers, budget).unwrap_or_else(LevelResult::Undecided)
        }
    })
}

/// Checks one of the levels that depend on the causal order.
fn check_causal_level(
    level: Level,
    registers: &Registers,
    budget: &mut Budget<'_>,
) -> Result<LevelResult, Limit> {
    let base = base_edges(registers, true);
    let order = Closure::new(registers, &base, budget)?;
    let (guarantee, sharing) = match level {
        Level::CausalMemory => return Ok(causal::check_causal(registers, &order, &base, budget).memory),
        Level::CausalConvergence => {
            return Ok(causal::check_causal(registers, &order, &base, budget).convergence);
        }
        Level::WeakCausal => return Ok(causal::check_causal(registers, &order, &base, budget).weak),
        Level::ReadYourWrites => (Guarantee::ReadYourWrites, Sharing::PerSession),
        Level::MonotonicReads => (Guarantee::MonotonicReads, Sharing::PerSession),
        Level::MonotonicWrites => (Guarantee::MonotonicWrites, Sharing::PerSession),
        Level::WritesFollowReads => (Guarantee::WritesFollowReads, Sharing::PerSession),
        Level::FourSessionGuaranteesOneOrderEach => (Guarantee::AllFour, Sharing::PerSession),
        Level::FourSessionGuaranteesOneOrderForAll => (Guarantee::AllFour, Sharing::Shared),
        _ => unreachable!("{level} does not depend on the causal order"),
    };
    Ok(sessions::check_guarantee(registers, &order, guarantee, sharing, budget))
}

fn linearizability_result(verdict: HistoryVerdict) -> LevelResult {
    match verdict.kind() {
        VerdictKind::Linearizable => LevelResult::Holds(Evidence::Judgement(verdict)),
        VerdictKind::NotLinearizable => LevelResult::Violated(Evidence::Judgement(verdict)),
        VerdictKind::Undecided => {
            let limit = verdict.parts.iter().find_map(|subhistory| match &subhistory.verdict {
                Verdict::Undecided(progress) => Some(progress.limit),
                _ => None,
            });
            LevelResult::Undecided(limit.expect("some subhistory is undecided"))
        }
    }
}

/// Checks all levels that require the reads-from relation. The `linearizable` and `sequential` fields of the
/// result are placeholders, which the caller replaces.
fn check_weaker_levels(
    registers: &Registers,
    budget: &mut Budget<'_>,
    on_start: &mut dyn FnMut(Level),
) -> LevelResults {
    on_start(Level::Regular);
    let (regular, safe) = regularity::check_regular_and_safe(registers);
    on_start(Level::DeltaAtomicity);
    let delta = delta::min_delta(registers, budget);
    on_start(Level::CausalMemory);
    let base = base_edges(registers, true);
    let causal_order = Closure::new(registers, &base, budget);
    let causal = match &causal_order {
        Ok(causal_order) => causal::check_causal(registers, causal_order, &base, budget),
        Err(limit) => causal::CausalResults {
            memory: LevelResult::Undecided(*limit),
            convergence: LevelResult::Undecided(*limit),
            weak: LevelResult::Undecided(*limit),
        },
    };
    let mut check_session = |guarantee, sharing| match &causal_order {
        Ok(causal_order) => sessions::check_guarantee(registers, causal_order, guarantee, sharing, budget),
        Err(limit) => LevelResult::Undecided(*limit),
    };
    on_start(Level::ReadYourWrites);
    let read_your_writes = check_session(Guarantee::ReadYourWrites, Sharing::PerSession);
    let monotonic_reads = check_session(Guarantee::MonotonicReads, Sharing::PerSession);
    let monotonic_writes = check_session(Guarantee::MonotonicWrites, Sharing::PerSession);
    let writes_follow_reads = check_session(Guarantee::WritesFollowReads, Sharing::PerSession);
    let per_session = check_session(Guarantee::AllFour, Sharing::PerSession);
    let shared = check_session(Guarantee::AllFour, Sharing::Shared);
    // PRAM has its own order, which takes as much memory.
    drop(causal_order);
    drop(base);
    on_start(Level::Pram);
    let pram = causal::check_pram(registers, budget);
    on_start(Level::KAtomicity);
    LevelResults {
        linearizable: LevelResult::Undecided(Limit::Stopped),
        sequential: LevelResult::Undecided(Limit::Stopped),
        causal_memory: causal.memory,
        causal_convergence: causal.convergence,
        weak_causal: causal.weak,
        pram,
        read_your_writes,
        monotonic_reads,
        monotonic_writes,
        writes_follow_reads,
        four_session_guarantees_one_order_each: per_session,
        four_session_guarantees_one_order_for_all: shared,
        regular,
        safe,
        k_atomicity: k_atomicity::min_k(registers, budget),
        delta,
    }
}
