//! An incremental linearizability checker for the model checker, which can resume from any earlier state.
//!
//! ```text
//! A calls write 1, B calls read   → B may return 0 (before the write) or 1 (after it)
//! B returns 0                     → the write did not take effect before the read
//! ```
//!
//! A state is the set of all linearizations of the history so far. Each is reduced to what can affect the
//! future: the object's value, and the results that linearized pending calls will return. Objects are checked
//! separately, because linearizability is local (Herlihy and Wing 1990, section 3).

use std::collections::{BTreeMap, BTreeSet};

use anachron_checker::{CheckOptions, Object, ObjectState, Specification as _};
use anachron_node::{Answer, Refusal};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Key, Operation, Reply};

/// The checker for one search. Its states are interned and identified by index.
pub(super) struct IncrementalChecker {
    object: Object,
    /// The index in `values` of the initial value of each object that overrides the default.
    initial_values: SortedMap<Key, u32>,
    calls: Vec<(Key, Operation)>,
    /// The calls that have returned a result on some path.
    pub(super) completed: SortedSet<u16>,
    /// The interned object states.
    values: Vec<ObjectState>,
    /// Maps a call and a bit mask of its possible results to one representative of all values that give those
    /// results. Used only for calls that return nothing or a boolean.
    representatives: SortedMap<(u16, u8), u32>,
    states: Vec<State>,
    state_ids: BTreeMap<State, u32>,
}

/// The possible linearizations of each object on which an operation has been called.
type State = SortedMap<Key, Frontier>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Frontier {
    /// The calls that may still take effect.
    pending: SortedSet<u16>,
    linearizations: BTreeSet<Linearization>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Linearization {
    /// The object's current value.
    value: u32,
    /// The pending calls that have taken effect, each with the value that it observed.
    applied: SortedMap<u16, u32>,
}

impl IncrementalChecker {
    pub(super) fn new(options: &CheckOptions, calls: Vec<(Key, Operation)>) -> Self {
        let object = options.object();
        let values = vec![object.initial()];
        let (states, state_ids) = (vec![State::new()], BTreeMap::from([(State::new(), 0)]));
        let (initial_values, representatives) = (SortedMap::new(), SortedMap::new());
        let mut checker = Self {
            object,
            initial_values,
            calls,
            completed: SortedSet::new(),
            values,
            representatives,
            states,
            state_ids,
        };
        for &key in options.own_initial.keys() {
            let id = checker.intern_value(options.object_of(key).initial());
            checker.initial_values.insert(key, id);
        }
        checker
    }

    fn intern_state(&mut self, state: State) -> u32 {
        if let Some(&id) = self.state_ids.get(&state) {
            return id;
        }
        let id = u32::try_from(self.states.len()).expect("the number of states fits in `u32`");
        self.states.push(state.clone());
        self.state_ids.insert(state, id);
        id
    }

    fn intern_value(&mut self, value: ObjectState) -> u32 {
        let existing = self.values.iter().position(|existing| *existing == value);
        let id = existing.unwrap_or_else(|| {
            self.values.push(value);
            self.values.len() - 1
        });
        u32::try_from(id).expect("the number of values fits in `u32`")
    }

    /// Returns the representative of the values that the result of `call` cannot distinguish from `value`.
    fn canonical_value(&mut self, call: u16, value: u32) -> u32 {
        use Operation as Op;
        let operation = &self.calls[usize::from(call)].1;
        let returns_at_most_a_boolean = matches!(
            operation,
            Op::Write(_)
                | Op::Delete
                | Op::Append(_)
                | Op::CompareAndSet { .. }
                | Op::Claim(_)
                | Op::Resign(_)
                | Op::Enqueue(_)
                | Op::Add(_)
                | Op::Remove(_)
                | Op::Contains(_)
        );
        if !returns_at_most_a_boolean {
            return value;
        }
        let object_state = &self.values[value as usize];
        let replies = [Reply::Done, Reply::Answer(false), Reply::Answer(true)];
        let can_return = |reply| self.object.step(object_state, operation, Some(reply)).is_some();
        let result_mask = replies.iter().fold(0, |bits, reply| bits << 1 | u8::from(can_return(reply)));
        *self.representatives.entry((call, result_mask)).or_insert(value)
    }

    /// Extends the linearizations with every order in which pending calls can take effect.
    fn linearize_pending(&mut self, frontier: &mut Frontier) {
        let mut worklist: Vec<Linearization> = frontier.linearizations.iter().cloned().collect();
        while let Some(linearization) = worklist.pop() {
            for &call in frontier.pending.iter().filter(|call| !linearization.applied.contains_key(call)) {
                let operation = &self.calls[usize::from(call)].1;
                let current = &self.values[linearization.value as usize];
                let Some(after) = self.object.step(current, operation, None) else { continue };
                let mut next = Linearization { value: self.intern_value(after), ..linearization.clone() };
                let observed = self.canonical_value(call, linearization.value);
                next.applied.insert(call, observed);
                if frontier.linearizations.insert(next.clone()) {
                    worklist.push(next);
                }
            }
        }
    }
}

impl anachron_explore::ResponseChecker for IncrementalChecker {
    fn call(&mut self, state: u32, call: u16) -> u32 {
        let mut state = self.states[state as usize].clone();
        let key = self.calls[usize::from(call)].0;
        let frontier = state.entry(key).or_insert_with(|| {
            let value = self.initial_values.get(&key).copied().unwrap_or(0);
            let initial = Linearization { value, applied: SortedMap::new() };
            Frontier { pending: SortedSet::new(), linearizations: BTreeSet::from([initial]) }
        });
        frontier.pending.insert(call);
        self.linearize_pending(frontier);
        self.intern_state(state)
    }

    fn answer(&mut self, state: u32, call: u16, response: &Answer) -> Option<u32> {
        // A lock that refuses a request because of its state has executed it.
        if matches!(response, Answer::Ok(_) | Answer::Refused(Refusal::LockState)) {
            self.completed.insert(call);
        }
        let reply = match response {
            // The call stays pending: it may take effect at any time, or never.
            Answer::Unknown => return Some(state),
            Answer::Refused(_) => None,
            Answer::Ok(reply) => Some(reply),
        };
        let (key, operation) = &self.calls[usize::from(call)];
        let mut state = self.states[state as usize].clone();
        let frontier = state.get_mut(key).expect("a response follows a call to the same object");
        frontier.pending.remove(&call);
        let before = std::mem::take(&mut frontier.linearizations);
        frontier.linearizations = before
            .into_iter()
            .filter_map(|mut linearization| {
                let observed = linearization.applied.remove(&call);
                let is_consistent = match (observed, reply) {
                    (None, reply) => reply.is_none(),
                    (Some(_), None) => false,
                    (Some(observed), Some(reply)) => {
                        self.object.step(&self.values[observed as usize], operation, Some(reply)).is_some()
                    }
                };
                is_consistent.then_some(linearization)
            })
            .collect();
        let is_possible = !frontier.linearizations.is_empty();
        is_possible.then(|| self.intern_state(state))
    }
}
