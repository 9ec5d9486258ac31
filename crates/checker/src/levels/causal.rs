//! Checks causal memory (CM), causal convergence (CCv), weak causal consistency (CC) and PRAM.
//!
//! ```text
//! c1: w(x=1)    c2: r(x)→1, w(x=2)    c3: r(x)→2, r(x)→1     violated: c3 read 1 after it was overwritten
//! ```
//!
//! If the reads-from relation is known, each causal level holds if and only if the history has none of its
//! *bad patterns* (Bouajjani, Enea, Guerraoui and Hamza, POPL 2017, sections 3 and 5). CO is the causal
//! order: the transitive closure of process order and reads-from.
//! - CC: a thin-air read; a cycle in CO; a read of the initial value that follows a write to the object in
//!   CO; or a read of w with another write to the object between w and the read in CO.
//! - CCv: the patterns of CC, and a cycle in the union of CO and the conflict relation CF, where w' CF w if
//!   some read of w's value follows w' in CO.
//! - CM: the patterns of CC, and a contradiction in some session's happened-before relation, which is CO
//!   closed under the first rule of [`closure`](super::closure) for the reads of that session.
//!
//! PRAM uses the same closure as CM, but starts from process order and the session's reads-from edges instead
//! of CO (Wei, De Biasi, Huang, Cao and Lu, TPDS 2016).
//!
//! # Proof
//!
//! **If the PRAM closure has no contradiction, the views in the evidence are legal.** The reads of a session
//! are totally ordered. Before each read, place its predecessors that are not placed yet, in an order that
//! extends the closure. Every other write to the object that has been placed precedes the write that the read
//! observed, so the read is legal.

use anachron_vocabulary::OperationId;

use super::closure::{Closure, ClosureError, Contradiction, Edge, Edges, RuleScope, base_edges};
use super::evidence::{Evidence, LinkReason, View};
use super::level::LevelResult;
use super::registers::{Kind, Registers, Source};
use crate::table::to_u32;
use crate::{Budget, Limit};

/// The results for CM, CCv and CC.
pub(super) struct CausalResults {
    pub(super) memory: LevelResult,
    pub(super) convergence: LevelResult,
    pub(super) weak: LevelResult,
}

/// Checks CM, CCv and CC. `order` is the causal order, the closure of the edges in `base`.
pub(super) fn check_causal(
    registers: &Registers,
    order: &Closure<'_>,
    base: &Edges,
    budget: &mut Budget<'_>,
) -> CausalResults {
    if let Some(result) = find_bad_pattern(registers, order, budget) {
        return CausalResults { memory: result.clone(), convergence: result.clone(), weak: result };
    }
    let ranks = order.ranks();
    let mut extension: Vec<u32> = (0..to_u32(registers.len())).collect();
    anachron_sorted::by_key(&mut extension, |&index| ranks[index as usize]);
    let extension = extension.into_iter().map(|index| registers.id(index)).collect();
    CausalResults {
        memory: check_views(registers, order.clone(), |_, _| (), budget)
            .unwrap_or_else(LevelResult::Undecided),
        convergence: check_convergence(registers, order, base, budget).unwrap_or_else(LevelResult::Undecided),
        weak: LevelResult::Holds(Evidence::Order(extension)),
    }
}

/// Checks PRAM.
pub(super) fn check_pram(registers: &Registers, budget: &mut Budget<'_>) -> LevelResult {
    if let Some(&read) = registers.thin_air.first() {
        return LevelResult::Violated(Evidence::ThinAir { read: registers.id(read) });
    }
    let base = base_edges(registers, false);
    let process_order = match Closure::new(registers, &base, budget) {
        Ok(closure) => closure,
        Err(limit) => return LevelResult::Undecided(limit),
    };
    let add_reads_from = |closure: &mut Closure<'_>, session: u32| {
        for &read in &registers.chains[session as usize] {
            if let Kind::Read(Source::Write(write)) = registers.op(read).kind {
                closure.add(write, read, LinkReason::ReadsFrom);
            }
        }
    };
    check_views(registers, process_order, add_reads_from, budget).unwrap_or_else(LevelResult::Undecided)
}

/// Searches for a bad pattern of CC. Returns `None` if there is none, and otherwise the result for all three
/// causal levels: violated, or undecided if the budget ran out.
fn find_bad_pattern(
    registers: &Registers,
    order: &Closure<'_>,
    budget: &mut Budget<'_>,
) -> Option<LevelResult> {
    if let Some(&read) = registers.thin_air.first() {
        return Some(LevelResult::Violated(Evidence::ThinAir { read: registers.id(read) }));
    }
    if let Some(cycle) = order.cycle() {
        return Some(LevelResult::Violated(order.evidence(Contradiction::Cycle(cycle), RuleScope::None)));
    }
    for (index, op) in registers.ops.iter().enumerate() {
        if let Err(limit) = budget.poll_at(index) {
            return Some(LevelResult::Undecided(limit));
        }
        let (read, Kind::Read(source)) = (to_u32(index), op.kind) else { continue };
        for group in &registers.writes[op.key as usize] {
            let Some(other) = group.last_within(order.prefix(read, group.chain)) else { continue };
            match source {
                Source::Initial => {
                    let contradiction =
                        Contradiction::InitialOverwritten { write: group.operations[0], read };
                    return Some(LevelResult::Violated(order.evidence(contradiction, RuleScope::None)));
                }
                // Testing the chain's last write is enough: if an earlier write of the chain follows `write`,
                // so does the last.
                Source::Write(write) if write != other && order.precedes(write, other) => {
                    let mut links = order.path(write, other);
                    links.extend(order.path(other, read));
                    return Some(LevelResult::Violated(Evidence::Overwritten {
                        by: registers.id(other),
                        links,
                    }));
                }
                Source::Write(_) => {}
                Source::ThinAir => unreachable!("thin-air reads were handled above"),
            }
        }
    }
    None
}

/// Checks CCv, given that CC holds: the union of CO and CF must be acyclic.
fn check_convergence(
    registers: &Registers,
    order: &Closure<'_>,
    base: &Edges,
    budget: &mut Budget<'_>,
) -> Result<LevelResult, Limit> {
    let mut edges = base.clone();
    for (index, op) in registers.ops.iter().enumerate() {
        budget.poll_at(index)?;
        let (read, Kind::Read(Source::Write(write))) = (to_u32(index), op.kind) else { continue };
        for group in &registers.writes[op.key as usize] {
            let Some(other) = group.last_within(order.prefix(read, group.chain)) else { continue };
            if other != write && !order.precedes(other, write) {
                let reason = LinkReason::Overwritten { read: op.id };
                edges[other as usize].push(Edge { to: write, reason });
            }
        }
    }
    let union = Closure::new(registers, &edges, budget)?;
    if let Some(cycle) = union.cycle() {
        return Ok(LevelResult::Violated(union.evidence(Contradiction::Cycle(cycle), RuleScope::None)));
    }
    let ranks = union.ranks();
    let mut writes: Vec<u32> =
        (0..to_u32(registers.len())).filter(|&index| registers.op(index).is_write()).collect();
    anachron_sorted::by_key(&mut writes, |&write| ranks[write as usize]);
    Ok(LevelResult::Holds(Evidence::Order(writes.into_iter().map(|write| registers.id(write)).collect())))
}

/// Builds a view for each session that has reads, or finds a contradiction.
///
/// Each session starts from `closure` and the edges that `add_edges` adds for it.
fn check_views<'r>(
    registers: &'r Registers,
    mut closure: Closure<'r>,
    add_edges: impl Fn(&mut Closure<'r>, u32),
    budget: &mut Budget<'_>,
) -> Result<LevelResult, Limit> {
    let mut views = Vec::new();
    for session in 0..to_u32(registers.clients.len()) {
        let is_read = |index: &u32| !registers.op(*index).is_write();
        let reads: Vec<u32> = registers.chains[session as usize].iter().copied().filter(is_read).collect();
        if reads.is_empty() {
            continue;
        }
        budget.poll()?;
        closure.checkpoint();
        add_edges(&mut closure, session);
        let scope = RuleScope::Session(session);
        match closure.saturate(scope, budget) {
            Ok(()) => {}
            Err(ClosureError::LimitReached(limit)) => return Err(limit),
            Err(ClosureError::Contradiction(contradiction)) => {
                return Ok(LevelResult::Violated(closure.evidence(contradiction, scope)));
            }
        }
        views.push(View {
            client: registers.clients[session as usize],
            order: build_view(registers, &closure, &reads),
        });
        closure.rollback();
    }
    Ok(LevelResult::Holds(Evidence::Views(views)))
}

/// Builds a session's view by placing before each read the preceding writes that are not placed yet.
fn build_view(registers: &Registers, closure: &Closure<'_>, reads: &[u32]) -> Vec<OperationId> {
    let ranks = closure.ranks();
    let mut placed: Vec<u32> = vec![0; registers.chains.len()];
    let mut order = Vec::new();
    for &read in reads {
        let mut new_writes: Vec<u32> = Vec::new();
        for (chain, &length) in closure.prefixes(read).iter().enumerate() {
            while placed[chain] < length {
                let index = registers.chains[chain][placed[chain] as usize];
                placed[chain] += 1;
                if registers.op(index).is_write() {
                    new_writes.push(index);
                }
            }
        }
        anachron_sorted::by_key(&mut new_writes, |&index| ranks[index as usize]);
        order.extend(new_writes.into_iter().map(|index| registers.id(index)));
        order.push(registers.id(read));
    }
    order
}
