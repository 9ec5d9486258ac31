//! Checks sequential consistency: a legal order across all objects that respects each client's process order.
//!
//! ```text
//! c1: w(x=1)    c2: r(x)→0     legal even if the read starts later: real time is ignored
//! ```
//!
//! The definition is Lamport's (IEEE Trans. Comp. 1979). Deciding it is NP-complete even if reads-from is
//! known (Gibbons and Korach 1997). It is not a local property, so all objects are ordered together. Three
//! steps are tried in turn:
//! 1. If the history is linearizable, the objects' linearizations are merged. Assign each operation the
//!    latest call time up to and including it in its object's linearization. Sorting by that time, and
//!    breaking ties by the linearizations and process order, gives a total order. The merge fails only if
//!    equal timestamps let the linearizations contradict process order.
//! 2. If reads-from is known, process order and reads-from are closed under both rules of
//!    [`closure`](super::closure) (saturation: Zennou, Bouajjani, Enea and Erradi, CAV 2019). A cycle is a
//!    violation. This step finds almost all violations. Unique appends and compare-and-sets are checked as
//!    transactions instead ([`versions`]).
//! 3. A depth-first search runs within the budget. A configuration consists of each client's progress and
//!    each object's state.
//!
//! The search takes some steps without branching. An observer (an operation that never changes the state)
//! that is legal in the current state can be moved to the front of any valid completion. The same is true of
//! a write if no remaining operation must observe the object's current value, and the closure orders all
//! other remaining writes to the object after it. The search backtracks when a remaining operation must
//! observe a state that has become unreachable.
//!
//! An operation of unknown outcome may be placed anywhere after the operations that its client had completed,
//! or omitted.

mod versions;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use anachron_history::History;
use anachron_vocabulary::OperationId;

use super::closure::{Closure, ClosureError, RuleScope, base_edges};
use super::evidence::Evidence;
use super::level::LevelResult;
use super::process_order::{Location, Sessions};
use super::registers::Registers;
use crate::machine::{Compiled, ILLEGAL, Machine, compile};
use crate::search::instance::TimedOperation;
use crate::table::to_u32;
use crate::{Budget, HistoryVerdict, Limit, Subhistory, Verdict};

/// The number of configurations that the search explores before [`versions`] is tried.
const SHORT_SEARCH: u64 = 2_000;

/// Checks sequential consistency. `registers` is `None` if the reads-from relation is unknown.
pub(super) fn check_sequential(
    history: &History,
    subhistories: &[Subhistory<'_>],
    verdict: &HistoryVerdict,
    registers: Option<&Registers>,
    budget: &mut Budget<'_>,
) -> LevelResult {
    if let Some(order) = merge_linearizations(history, verdict) {
        return LevelResult::Holds(Evidence::Order(order));
    }
    let Some(registers) = registers else {
        return check_without_reads_from(history, subhistories, budget);
    };
    if let Some(&read) = registers.thin_air.first() {
        return LevelResult::Violated(Evidence::ThinAir { read: registers.id(read) });
    }
    let base = base_edges(registers, true);
    let mut closure = match Closure::new(registers, &base, budget) {
        Ok(closure) => closure,
        // The closure does not fit in memory, but the search also works without it.
        Err(Limit::Memory) => return Search::new(history, subhistories, None).run(budget),
        Err(limit) => return LevelResult::Undecided(limit),
    };
    match closure.saturate(RuleScope::All, budget) {
        Ok(()) => Search::new(history, subhistories, Some((registers, &closure))).run(budget),
        Err(ClosureError::Contradiction(contradiction)) => {
            LevelResult::Violated(closure.evidence(contradiction, RuleScope::All))
        }
        Err(ClosureError::LimitReached(limit)) => LevelResult::Undecided(limit),
    }
}

/// Checks objects other than plain registers. A short search decides most small histories, and the values of a larger
/// one may reveal the order of its updates.
fn check_without_reads_from(
    history: &History,
    subhistories: &[Subhistory<'_>],
    budget: &mut Budget<'_>,
) -> LevelResult {
    let search = |budget: &mut Budget<'_>| Search::new(history, subhistories, None).run(budget);
    if budget.configurations <= SHORT_SEARCH {
        return search(budget);
    }

    match budget.limited(SHORT_SEARCH, search) {
        LevelResult::Undecided(Limit::Configurations) => {
            versions::check(history, subhistories, budget).unwrap_or_else(|| search(budget))
        }
        result => result,
    }
}

/// Searches for a linearization of these objects that also respects process order.
pub(super) fn check_with_real_time(
    history: &History,
    subhistories: &[Subhistory<'_>],
    budget: &mut Budget<'_>,
) -> LevelResult {
    Search { has_real_time: true, ..Search::new(history, subhistories, None) }.run(budget)
}

/// Merges the objects' linearizations into one order that respects process order.
///
/// Returns `None` if an object has no linearization, or if equal timestamps let the linearizations contradict
/// process order.
pub(super) fn merge_linearizations(history: &History, verdict: &HistoryVerdict) -> Option<Vec<OperationId>> {
    let mut ids = Vec::new();
    let mut times = Vec::new();
    let mut next_in_object: Vec<Option<u32>> = Vec::new();
    for subhistory in &verdict.parts {
        let Verdict::Linearizable(order) = &subhistory.verdict else { return None };
        let mut time = i64::MIN;
        for (position, &id) in order.0.iter().enumerate() {
            time = time.max(history.record(id).call.0);
            if position > 0 {
                next_in_object[ids.len() - 1] = Some(to_u32(ids.len()));
            }
            ids.push(id);
            times.push(time);
            next_in_object.push(None);
        }
    }
    let sessions = Sessions::new(history, &ids);
    let mut successors: Vec<Vec<u32>> =
        next_in_object.into_iter().map(|next| next.into_iter().collect()).collect();
    let mut in_degree: Vec<u32> = vec![0; ids.len()];
    for (index, location) in sessions.locations.iter().enumerate() {
        if let Some(previous) = location.previous {
            successors[previous as usize].push(to_u32(index));
        }
    }
    successors.iter().flatten().for_each(|&successor| in_degree[successor as usize] += 1);
    let queue_entry = |index: u32| Reverse((times[index as usize], index));
    let mut queue: BinaryHeap<_> =
        (0..to_u32(ids.len())).filter(|&index| in_degree[index as usize] == 0).map(queue_entry).collect();
    let mut merged = Vec::with_capacity(ids.len());
    while let Some(Reverse((_, index))) = queue.pop() {
        merged.push(ids[index as usize]);
        for &successor in &successors[index as usize] {
            in_degree[successor as usize] -= 1;
            if in_degree[successor as usize] == 0 {
                queue.push(queue_entry(successor));
            }
        }
    }
    (merged.len() == ids.len()).then_some(merged)
}

/// An operation to be placed by the search.
#[derive(Clone, Copy)]
struct SearchOp {
    id: OperationId,
    object: u32,
    class: u32,
    location: Location,
    call: i64,
    returned: Option<i64>,
    is_required: bool,
    is_observer: bool,
}

/// An object's state machine and current state, with counts of its unplaced operations.
struct SearchObject {
    machine: Compiled,
    state: u32,
    /// For each state, the number of unplaced required operations that must observe it, and the number of
    /// unplaced operations that produce it.
    counts: BTreeMap<u32, (u32, u32)>,
    /// Whether every mutator always results in the same state, regardless of the state that it is applied to.
    has_fixed_results: bool,
}

impl SearchObject {
    fn machine(&self) -> &dyn Machine {
        match &self.machine {
            Compiled::Register(machine) => machine,
            Compiled::Text(machine) => machine,
            Compiled::Object(machine) => machine,
        }
    }

    /// Returns the state that an operation of `class` would produce, without changing the current state.
    fn step(&mut self, class: u32) -> u32 {
        match &mut self.machine {
            Compiled::Register(machine) => machine.step(self.state, class),
            Compiled::Text(machine) => machine.step(self.state, class),
            Compiled::Object(machine) => machine.step(self.state, class),
        }
    }

    /// Applies `update`, an increment or decrement, to the counts of the states that `op` requires and
    /// produces.
    fn update_counts(&mut self, op: &SearchOp, update: impl Fn(&mut u32)) {
        let (requires, produces) =
            (self.machine().required_state(op.class), self.machine().resulting_state(op.class));
        if let Some(state) = requires
            && op.is_required
        {
            update(&mut self.counts.entry(state).or_default().0);
        }
        if let Some(state) = produces {
            update(&mut self.counts.entry(state).or_default().1);
        }
    }

    /// Returns the number of unplaced required operations that must observe `state`.
    fn consumer_count(&self, state: u32) -> u32 {
        self.counts.get(&state).map_or(0, |counts| counts.0)
    }

    /// Returns whether an unplaced operation must observe `state`, but none can produce it. Always returns
    /// `false` unless `has_fixed_results` is set.
    fn lacks_producer(&self, state: u32) -> bool {
        self.has_fixed_results
            && self.counts.get(&state).is_some_and(|&(consumers, producers)| consumers > 0 && producers == 0)
    }
}

struct Search<'a> {
    ops: Vec<SearchOp>,
    chains: Vec<Vec<u32>>,
    objects: Vec<SearchObject>,
    closure: Option<(&'a Registers, &'a Closure<'a>)>,
    /// For each operation, the chains in which the closure gives it more predecessors than the one before it in its chain.
    awaited_chains: Vec<Vec<u32>>,
    /// Whether an operation must also follow those that returned before its call.
    has_real_time: bool,
    /// The number of chains and objects that have been examined since the budget was last polled.
    work: usize,
    /// The number of placed operations in each chain.
    placed: Vec<u32>,
    /// The number of required operations that are not placed.
    remaining: usize,
    /// The placed operations, each with the previous state of its object.
    trail: Vec<(u32, u32)>,
}

/// The amount of [`Search::work`] between two polls of the budget.
const WORK_PER_POLL: usize = 8_192;

/// Computes [`Search::awaited_chains`].
fn awaited_chains(ops: &[SearchOp], chains: &[Vec<u32>], closure: &Closure<'_>) -> Vec<Vec<u32>> {
    let no_predecessors = vec![0; chains.len()];
    let awaited = |(index, op): (u32, &SearchOp)| {
        let Location { chain, position, .. } = op.location;
        let previous = position.checked_sub(1).map(|position| chains[chain as usize][position as usize]);
        let before = previous.map_or(&no_predecessors[..], |previous| closure.prefixes(previous));
        let counts = (0..).zip(closure.prefixes(index).iter().zip(before));
        counts.filter(|(_, (own, before))| own > before).map(|(chain, _)| chain).collect()
    };
    (0..).zip(ops).map(awaited).collect()
}

struct Frame {
    depth: usize,
    choices: Vec<u32>,
}

impl<'a> Search<'a> {
    fn new(
        history: &History,
        subhistories: &[Subhistory<'_>],
        closure: Option<(&'a Registers, &'a Closure<'a>)>,
    ) -> Self {
        let mut objects = Vec::new();
        let mut timed: Vec<(TimedOperation, u32)> = Vec::new();
        for subhistory in subhistories {
            let (machine, operations) = compile(subhistory);
            timed.extend(operations.into_iter().map(|operation| (operation, to_u32(objects.len()))));
            let mut object =
                SearchObject { machine, state: 0, counts: BTreeMap::new(), has_fixed_results: false };
            object.state = object.machine().initial();
            object.has_fixed_results = object.machine().has_fixed_results();
            objects.push(object);
        }
        let (ids, sessions) = if let Some((registers, _)) = closure {
            // Use the closure's numbering, which omits writes of unknown outcome that were never read.
            let ids: Vec<OperationId> = registers.ops.iter().map(|op| op.id).collect();
            let locations = registers.ops.iter().map(|op| op.location).collect();
            let chains = registers.chains.clone();
            (ids, Sessions { locations, chains, clients: registers.clients.clone() })
        } else {
            let ids: Vec<OperationId> = timed.iter().map(|(operation, _)| operation.id).collect();
            let sessions = Sessions::with_split_operations(history, &ids);
            (ids, sessions)
        };
        anachron_sorted::by_key(&mut timed, |(operation, _)| operation.id);
        let ops: Vec<SearchOp> = ids
            .iter()
            .zip(&sessions.locations)
            .map(|(&id, &location)| {
                let position = timed.binary_search_by_key(&id, |(operation, _)| operation.id);
                let (operation, object_index) = timed[position.expect("every operation was compiled")];
                SearchOp {
                    id,
                    object: object_index,
                    class: operation.class,
                    location,
                    call: operation.call,
                    returned: operation.returned,
                    is_required: operation.returned.is_some(),
                    is_observer: objects[object_index as usize].machine().is_observer(operation.class),
                }
            })
            .collect();
        for op in &ops {
            objects[op.object as usize].update_counts(op, |count| *count += 1);
        }
        let placed = vec![0; sessions.chains.len()];
        let remaining = ops.iter().filter(|op| op.is_required).count();
        let awaited_chains =
            closure.map_or_else(Vec::new, |(_, closure)| awaited_chains(&ops, &sessions.chains, closure));
        let chains = sessions.chains;
        Self {
            ops,
            chains,
            objects,
            closure,
            awaited_chains,
            has_real_time: false,
            work: 0,
            placed,
            remaining,
            trail: Vec::new(),
        }
    }

    fn run(mut self, budget: &mut Budget<'_>) -> LevelResult {
        let mut visited: BTreeSet<Vec<u32>> = BTreeSet::new();
        let mut bytes = 0;
        let mut configurations = 0;
        let mut frames: Vec<Frame> = Vec::new();
        let mut is_viable = !self.objects.iter().any(|object| {
            object.counts.keys().any(|&state| state != object.state && object.lacks_producer(state))
        });
        loop {
            if is_viable {
                configurations += 1;
                if configurations > budget.configurations {
                    return LevelResult::Undecided(Limit::Configurations);
                }
                // The machines keep every state that they reach, which counts towards the memory limit.
                // Adding up their sizes visits every object, so it is not done for each configuration.
                if configurations.is_multiple_of(64) {
                    let machine_bytes: usize =
                        self.objects.iter().map(|object| object.machine().bytes()).sum();
                    if bytes + machine_bytes > budget.memory {
                        return LevelResult::Undecided(Limit::Memory);
                    }
                }
                is_viable = match self.place_greedily(budget) {
                    Ok(is_viable) => is_viable,
                    Err(limit) => return LevelResult::Undecided(limit),
                };
                if is_viable && self.remaining == 0 {
                    let order = self.trail.iter().map(|&(op, _)| self.ops[op as usize].id);
                    return LevelResult::Holds(Evidence::Order(order.collect()));
                }
                let mut choices = if is_viable { self.choices() } else { Vec::new() };
                if choices.len() > 1 {
                    let key = self.configuration();
                    bytes += key.len() * size_of::<u32>() + 64;
                    if bytes > budget.memory {
                        return LevelResult::Undecided(Limit::Memory);
                    }
                    if !visited.insert(key) {
                        choices.clear();
                    }
                }
                frames.push(Frame { depth: self.trail.len(), choices });
            }
            let Some(frame) = frames.last_mut() else {
                return LevelResult::Violated(Evidence::NoOrder { configurations });
            };
            let (depth, next) = (frame.depth, frame.choices.pop());
            while self.trail.len() > depth {
                self.undo();
            }
            if let Some(next) = next {
                is_viable = self.place(next);
            } else {
                frames.pop();
                is_viable = false;
            }
        }
    }

    /// Returns the first unplaced operation of each chain, if all of that operation's predecessors in process
    /// order, in the closure and, if that counts, in real time are placed.
    fn heads(&self) -> impl Iterator<Item = u32> {
        let heads = self
            .chains
            .iter()
            .zip(&self.placed)
            .filter_map(|(chain, &placed)| chain.get(placed as usize).copied());
        let returns = heads.clone().filter_map(|head| self.ops[head as usize].returned);
        let first_return = if self.has_real_time { returns.min() } else { None };
        heads
            .filter(move |&head| first_return.is_none_or(|returned| self.ops[head as usize].call <= returned))
            .filter(|&head| match self.closure {
                Some((_, closure)) => self.awaited_chains[head as usize]
                    .iter()
                    .all(|&chain| closure.prefix(head, chain) <= self.placed[chain as usize]),
                None => self.ops[head as usize].location.previous.is_none_or(|previous| {
                    let before = self.ops[previous as usize].location;
                    self.placed[before.chain as usize] > before.position
                }),
            })
    }

    /// Places all operations that need no branching. Returns `false` at a dead end.
    fn place_greedily(&mut self, budget: &mut Budget<'_>) -> Result<bool, Limit> {
        loop {
            self.work += self.chains.len() + self.objects.len();
            if self.work >= WORK_PER_POLL {
                self.work = 0;
                budget.poll()?;
            }

            let heads: Vec<u32> = self.heads().collect();
            let Some(next) = heads.into_iter().find(|&head| self.is_safe_to_place(head)) else {
                return Ok(true);
            };
            if !self.place(next) {
                return Ok(false);
            }
        }
    }

    fn is_safe_to_place(&mut self, head: u32) -> bool {
        let op = self.ops[head as usize];
        if op.is_observer {
            return self.objects[op.object as usize].step(op.class) != ILLEGAL;
        }
        let Some((registers, closure)) = self.closure else { return false };
        let object = &self.objects[op.object as usize];
        let key = registers.op(head).key as usize;
        object.consumer_count(object.state) == 0
            && registers.writes[key].iter().all(|group| {
                let placed = group.count_within(self.placed[group.chain as usize]);
                let next = group.operations.get(placed);
                next.is_none_or(|&other| other == head || closure.precedes(head, other))
            })
    }

    /// Returns the mutators that can be placed next. The one with the earliest call is last, so that it is
    /// tried first.
    fn choices(&mut self) -> Vec<u32> {
        let mut choices: Vec<u32> =
            self.heads().filter(|&head| !self.ops[head as usize].is_observer).collect();
        choices.retain(|&head| {
            let op = self.ops[head as usize];
            self.objects[op.object as usize].step(op.class) != ILLEGAL
        });
        anachron_sorted::by_key(&mut choices, |&head| Reverse((self.ops[head as usize].call, head)));
        choices
    }

    /// Places a legal operation. Returns `false` if a remaining required operation must observe a state that
    /// this has made unreachable.
    fn place(&mut self, index: u32) -> bool {
        let op = self.ops[index as usize];
        let object = &mut self.objects[op.object as usize];
        let before = object.state;
        let after = object.step(op.class);
        assert!(after != ILLEGAL, "only legal operations are placed");
        object.update_counts(&op, |count| *count -= 1);
        object.state = after;
        self.placed[op.location.chain as usize] += 1;
        self.remaining -= usize::from(op.is_required);
        self.trail.push((index, before));
        let produces = object.machine().resulting_state(op.class);
        let is_unreachable = |state: u32| state != after && object.lacks_producer(state);
        !is_unreachable(before) && !produces.is_some_and(is_unreachable)
    }

    fn undo(&mut self) {
        let (index, before) = self.trail.pop().expect("the trail is not empty");
        let op = self.ops[index as usize];
        let object = &mut self.objects[op.object as usize];
        object.state = before;
        object.update_counts(&op, |count| *count += 1);
        self.placed[op.location.chain as usize] -= 1;
        self.remaining += usize::from(op.is_required);
    }

    fn configuration(&self) -> Vec<u32> {
        self.placed.iter().copied().chain(self.objects.iter().map(|object| object.state)).collect()
    }
}
