//! Checks a lock, whose acquires and releases must alternate.
//!
//! ```text
//! acquire ├──┤
//! acquire       ├──┤               not linearizable: no release can come between the two
//! release              ├──┤
//! ```
//!
//! At each step only one kind of operation can come next, so [`decide`] builds a linearization in one greedy
//! pass, and gets stuck only if there is none. It takes O(n log n) time.
//! - Among the enabled acquires, it places the one that returns first, and likewise for releases.
//! - Fencing tokens (Kleppmann 2016) increase with each *grant* (an acquire that takes effect). So the next
//!   grant is the one with the smallest token, and a release that specifies a token directly follows that
//!   token's grant.
//! - An operation of unknown outcome may take effect at any time after its call, or never. It has the lowest
//!   priority among its kind, and is placed only if the next operation cannot proceed without it.
//!
//! With fencing tokens, the next step is ambiguous if an operation's outcome or a grant's token is unknown.
//! [`decide`] then returns `None`, and the caller searches using [`TokenMachine`]. That machine knows all
//! tokens of the history in advance, and prunes every step that skips one. It cannot be used to minimize
//! counterexamples, because dropping operations leaves gaps in the sequence of tokens.
//!
//! # Proof
//!
//! **The pass is exact.** Take a linearization in which, of two enabled acquires, the one that returns later
//! comes first. Swapping them keeps both within their intervals. The pass places nothing earlier than
//! necessary, so it minimizes the number of alternations. So if it gets stuck, there is no linearization.
//! The verdict does not depend on `minimize/lock_windows.rs`, which finds a small counterexample for most
//! violations but not for all.
//!
//! **`TokenMachine` rejects no step of a complete linearization.** Call a token *certain* if a successful
//! grant returned it or a successful release specified it. Either operation takes effect in every complete
//! linearization, while its token is the lock's current one. The current token never decreases, and between
//! two grants it changes only when a release specifies a greater one. So in a complete linearization, the
//! current token never passes a certain token whose operations have not all been placed. The machine rejects:
//! - a grant that returned *t*, if a certain token lies between the current token and *t*;
//! - a grant with an unknown token that must be greater than an upcoming certain token, or at least as great
//!   as an upcoming token that another grant returned;
//! - a release of a grant that a different release certainly ended. If no operation reveals the grant's
//!   token, it is assumed to be the smallest possible, as in the lock's specification;
//! - a release that specifies a token for a grant whose token is unknown, if that skips a certain token or
//!   another grant returned the same token.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::ops::Bound;
use std::rc::Rc;

use anachron_history::History;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use crate::machine::{GenericMachine, Machine};
use crate::memory::{Memory, bytes};
use crate::object::{Grant, Object, ObjectState};
use crate::operations::{reply_of, token};
use crate::search::instance::TimedOperation;
use crate::table::to_u32;
use crate::{Model, Specification};

/// The result of the greedy pass.
pub(crate) enum LockVerdict {
    /// A linearization.
    Linearizable(Vec<OperationId>),
    /// Not linearizable: `longest` cannot be extended to include the operation at index `furthest` in return
    /// order.
    Stuck { furthest: u32, longest: Vec<OperationId> },
}

/// A lock operation, with its fencing token if it has one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum LockAction {
    Acquire(Option<i64>),
    Release(Option<i64>),
}

/// Checks a lock that has no tokens, or whose operations all succeeded and whose grants all returned tokens.
/// Returns `None` for other histories.
pub(crate) fn decide(history: &History, operations: &[TimedOperation]) -> Option<LockVerdict> {
    let mut entries: Vec<Entry> = Vec::with_capacity(operations.len());
    for timed in operations {
        let returned = timed.returned.unwrap_or(i64::MAX);
        let record = history.record(timed.id);
        let action = match (&record.operation, &record.outcome) {
            (Operation::Acquire, Outcome::Ok(Reply::Value(Value::Integer(token)))) => {
                LockAction::Acquire(Some(*token))
            }
            (Operation::Acquire, _) => LockAction::Acquire(None),
            (Operation::Release, _) => LockAction::Release(None),
            (Operation::ReleaseToken(token), _) => LockAction::Release(Some(*token)),
            _ => return None,
        };
        let unknown = timed.returned.is_none();
        entries.push(Entry { call: timed.call, unknown, returned, id: timed.id, action, rank: 0 });
    }
    entries.sort_unstable_by_key(|entry| (entry.unknown, entry.returned, entry.id));
    for (rank, entry) in entries.iter_mut().enumerate() {
        entry.rank = to_u32(rank);
    }
    let returns: Vec<i64> =
        entries.iter().filter(|entry| !entry.unknown).map(|entry| entry.returned).collect();
    let grant_count = entries.iter().filter(|entry| matches!(entry.action, LockAction::Acquire(_))).count();
    let grants_with_token =
        entries.iter().filter(|entry| matches!(entry.action, LockAction::Acquire(Some(_)))).count();
    if grants_with_token != 0 && grants_with_token != grant_count {
        return None;
    }
    let has_release_token = entries.iter().any(|entry| matches!(entry.action, LockAction::Release(Some(_))));
    if grants_with_token == 0 && has_release_token && grant_count > 0 {
        return None;
    }
    if returns.len() < entries.len() && (grants_with_token > 0 || has_release_token) {
        return None;
    }
    // Other sorts make the `mutex` benchmarks 5 to 15% slower.
    entries.sort_unstable_by_key(|entry| entry.call);
    Some(GreedyPass::new(entries, returns).run())
}

#[derive(Clone, Copy)]
struct Entry {
    call: i64,
    /// Whether the outcome is unknown, in which case the operation may be omitted.
    unknown: bool,
    returned: i64,
    id: OperationId,
    action: LockAction,
    /// The operation's index in return order.
    rank: u32,
}

/// Operations that can be placed next, ordered by earliest return.
type Enabled = BinaryHeap<Reverse<(u32, OperationId)>>;

#[derive(Default)]
struct GreedyPass {
    by_call: Vec<Entry>,
    /// The length of the prefix of `by_call` that is enabled or placed.
    enabled_count: usize,
    /// The sorted return times of the successful operations.
    returns: Vec<i64>,
    /// Whether each operation has been placed, indexed by rank.
    placed: Vec<bool>,
    /// The rank of the unplaced operation that returns first.
    first_unplaced: usize,
    acquires: Enabled,
    releases: Enabled,
    /// The enabled acquires that returned a token, by token.
    grants: BTreeMap<i64, Vec<(u32, OperationId)>>,
    /// The enabled releases that specify a token, by token.
    token_releases: BTreeMap<i64, Vec<(u32, OperationId)>>,
    /// The sorted tokens of all grants.
    grant_tokens: Vec<i64>,
    /// The sorted tokens that releases specify.
    release_tokens: Vec<i64>,
    order: Vec<OperationId>,
}

impl GreedyPass {
    fn new(by_call: Vec<Entry>, returns: Vec<i64>) -> Self {
        let mut grant_tokens = Vec::new();
        let mut release_tokens = Vec::new();
        for entry in &by_call {
            match entry.action {
                LockAction::Acquire(Some(token)) => grant_tokens.push(token),
                LockAction::Release(Some(token)) => release_tokens.push(token),
                _ => {}
            }
        }
        grant_tokens.sort_unstable();
        release_tokens.sort_unstable();
        let placed = vec![false; by_call.len()];
        let order = Vec::with_capacity(by_call.len());
        Self { by_call, returns, placed, grant_tokens, release_tokens, order, ..Self::default() }
    }

    fn run(mut self) -> LockVerdict {
        let mut tokens = std::mem::take(&mut self.grant_tokens).into_iter();
        // `None` while the lock is free, and otherwise the token of the grant, if it has one.
        let mut current_grant: Option<Option<i64>> = None;
        let has_tokens = tokens.len() > 0;
        let mut last_token: Option<i64> = None;
        while self.first_unplaced < self.returns.len() {
            self.enable();
            let next = match current_grant {
                None if has_tokens => {
                    let token = tokens.next();
                    // Tokens must strictly increase.
                    let increases = token.is_some() && token != last_token;
                    last_token = token;
                    current_grant = Some(token);
                    token.filter(|_| increases).and_then(|token| pop_by_token(&mut self.grants, token))
                }
                None => {
                    current_grant = Some(None);
                    self.acquires.pop().map(|Reverse(next)| next)
                }
                Some(token) => {
                    current_grant = None;
                    match token {
                        Some(token) if self.release_tokens.binary_search(&token).is_ok() => {
                            pop_by_token(&mut self.token_releases, token)
                        }
                        _ => self.releases.pop().map(|Reverse(next)| next),
                    }
                }
            };
            let Some((rank, id)) = next else {
                return LockVerdict::Stuck { furthest: to_u32(self.first_unplaced), longest: self.order };
            };
            self.placed[rank as usize] = true;
            self.order.push(id);
            while self.placed.get(self.first_unplaced) == Some(&true) {
                self.first_unplaced += 1;
            }
        }
        LockVerdict::Linearizable(self.order)
    }

    /// Enables the operations that were called no later than the first unplaced operation's return.
    fn enable(&mut self) {
        while let Some(entry) = self.by_call.get(self.enabled_count)
            && entry.call <= self.returns[self.first_unplaced]
        {
            let next = (entry.rank, entry.id);
            match entry.action {
                LockAction::Acquire(None) => self.acquires.push(Reverse(next)),
                LockAction::Release(None) => self.releases.push(Reverse(next)),
                LockAction::Acquire(Some(token)) => self.grants.entry(token).or_default().push(next),
                LockAction::Release(Some(token)) => self.token_releases.entry(token).or_default().push(next),
            }
            self.enabled_count += 1;
        }
    }
}

/// Removes and returns an enabled operation with this token.
fn pop_by_token(
    by_token: &mut BTreeMap<i64, Vec<(u32, OperationId)>>,
    token: i64,
) -> Option<(u32, OperationId)> {
    by_token.get_mut(&token)?.pop()
}

/// The specification of a fencing lock, restricted to steps that skip no certain token.
#[derive(Clone)]
struct CertainTokens {
    lock: Object,
    /// The tokens that grants returned.
    granted: BTreeSet<i64>,
    /// The tokens that successful releases specified.
    released: BTreeSet<i64>,
}

impl CertainTokens {
    fn new(history: &History, operations: &[TimedOperation]) -> Self {
        let lock = Object { model: Model::FencingLock, initial: Value::Null };
        let mut certain = Self { lock, granted: BTreeSet::new(), released: BTreeSet::new() };
        for (token, is_release) in operations.iter().filter_map(|timed| token(history.record(timed.id))) {
            let tokens = if is_release { &mut certain.released } else { &mut certain.granted };
            tokens.insert(token);
        }
        certain
    }

    /// Returns the smallest certain token that is greater than `above`, or the smallest of all if `above` is
    /// `None`.
    fn next_token(&self, above: Option<i64>) -> Option<i64> {
        let range = (above.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded);
        let smallest = |tokens: &BTreeSet<i64>| tokens.range(range).next().copied();
        smallest(&self.granted).into_iter().chain(smallest(&self.released)).min()
    }

    /// Returns whether this step skips a certain token, so that no complete linearization contains it.
    fn skips_token(&self, before: Grant, operation: &Operation, reply: Option<&Reply>, after: Grant) -> bool {
        let Some(token) = after.token else { return false };
        match operation {
            Operation::Acquire if after.is_lower_bound => self
                .next_token(before.token)
                .is_some_and(|next| next < token || next == token && self.granted.contains(&next)),
            Operation::Acquire => self.next_token(before.token).is_some_and(|next| next < token),
            // This ends the grant, so a release that certainly specified its token could no longer be placed.
            Operation::Release => self.released.contains(&token),
            Operation::ReleaseToken(_) => {
                let lower_bound = before.token.unwrap_or(token);
                let skipped = before.is_lower_bound
                    && (self.granted.contains(&token)
                        || self.granted.range(lower_bound..token).next().is_some()
                        || self.released.range(lower_bound..token).next().is_some());
                skipped || reply.is_none() && self.released.contains(&token)
            }
            _ => false,
        }
    }
}

impl Specification for CertainTokens {
    type State = ObjectState;
    type Operation = Operation;
    type Reply = Reply;

    fn initial(&self) -> ObjectState {
        self.lock.initial()
    }

    fn step(&self, state: &ObjectState, operation: &Operation, reply: Option<&Reply>) -> Option<ObjectState> {
        let after = self.lock.step(state, operation, reply)?;
        let (ObjectState::Fenced(before), ObjectState::Fenced(grant)) = (state, &after) else { return None };
        (!self.skips_token(*before, operation, reply, *grant)).then_some(after)
    }

    fn bytes(&self, state: &ObjectState) -> usize {
        state.bytes()
    }
}

/// The state machine for [`CertainTokens`], with interned states and operations.
pub(crate) struct TokenMachine {
    machine: GenericMachine<CertainTokens>,
    /// For each operation class, the only state in which it is valid. This is set only for releases that
    /// specify a granted token.
    required_states: Vec<Option<u32>>,
}

impl TokenMachine {
    /// Builds the machine for a lock with tokens, and converts the operations to its classes.
    pub(crate) fn new(history: &History, operations: &[TimedOperation]) -> (Self, Vec<TimedOperation>) {
        let certain = CertainTokens::new(history, operations);
        let mut machine = GenericMachine::new(certain.clone());
        let mut required_states = Vec::new();
        let mut reclassify = |timed: &TimedOperation| {
            let record = history.record(timed.id);
            let class = machine.class(&record.operation, reply_of(record));
            if class as usize == required_states.len() {
                // A release that specifies a granted token is valid only while that grant is held.
                required_states.push(match record.operation {
                    Operation::ReleaseToken(token) if certain.granted.contains(&token) => {
                        let held = Grant { held: true, token: Some(token), is_lower_bound: false };
                        Some(machine.intern(&ObjectState::Fenced(held)))
                    }
                    _ => None,
                });
            }
            TimedOperation { class, ..*timed }
        };
        let operations = operations.iter().map(&mut reclassify).collect();
        (Self { machine, required_states }, operations)
    }
}

impl Machine for TokenMachine {
    fn initial(&self) -> u32 {
        self.machine.initial()
    }

    fn step(&mut self, state: u32, class: u32) -> u32 {
        self.machine.step(state, class)
    }

    fn is_observer(&self, _class: u32) -> bool {
        false
    }

    fn required_state(&self, class: u32) -> Option<u32> {
        self.required_states[class as usize]
    }

    fn bytes(&self) -> usize {
        self.machine.bytes() + bytes(&self.required_states)
    }

    fn set_memory(&mut self, memory: &Rc<Memory>) {
        self.machine.set_memory(memory);
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{self, Shape};
    use crate::{Budget, CheckOptions, Model, VerdictKind, partition};

    /// Operations of unknown outcome force a search, which stays linear because it tries grants only in token
    /// order.
    #[test]
    fn fencing_lock_search_is_linear() {
        for concurrency in [5, 20, 50] {
            for unknown_permille in [10, 50, 200] {
                let shape = Shape {
                    model: Model::FencingLock,
                    operations: 600,
                    concurrency,
                    values: 0,
                    keys: 1,
                    unknown_permille,
                    seed: concurrency as u64,
                };
                let history = testing::linearizable(&shape);
                let subhistories = partition(&history, &CheckOptions::new(Model::FencingLock))
                    .expect("operations match the model");
                let result = subhistories[0].check(&mut Budget::default().configurations(20 * 600));
                let explored = result.configurations;
                assert_eq!(result.verdict.kind(), VerdictKind::Linearizable, "{shape:?}: {explored}");
            }
        }
    }
}
