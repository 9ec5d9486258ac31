//! Generates collection histories for tests and benchmarks.
//!
//! [`generate`] simulates concurrent clients of an atomic queue, stack or priority queue, so its histories
//! are linearizable by construction. [`corrupt`] then injects an anomaly. All output is determined by the
//! seed.

use std::collections::{BTreeSet, VecDeque};

use anachron_vocabulary::OperationId;

use super::{Action, Collection, CollectionVerdict, Event};
use crate::testing::TestRng;

/// The order in which a collection removes its elements.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Discipline {
    /// Oldest first.
    Queue,
    /// Newest first.
    Stack,
    /// Lowest rank first.
    PriorityQueue,
}

impl Discipline {
    /// Every discipline.
    pub const ALL: [Self; 3] = [Self::Queue, Self::Stack, Self::PriorityQueue];

    /// Checks a collection with this discipline's algorithm.
    #[inline]
    pub fn decide(self, collection: &Collection) -> Option<CollectionVerdict> {
        match self {
            Self::Queue => super::queue(collection),
            Self::Stack => super::stack(collection),
            Self::PriorityQueue => super::priority_queue(collection),
        }
    }
}

/// The state of the simulated collection.
#[derive(Clone, Debug)]
enum Contents {
    Queue(VecDeque<u32>),
    Stack(Vec<u32>),
    PriorityQueue(BTreeSet<(i64, u32)>),
}

impl Contents {
    #[inline]
    fn insert(&mut self, value: u32, rank: i64) {
        match self {
            Self::Queue(values) => values.push_back(value),
            Self::Stack(values) => values.push(value),
            Self::PriorityQueue(values) => {
                values.insert((rank, value));
            }
        }
    }

    #[inline]
    fn remove(&mut self) -> Option<u32> {
        match self {
            Self::Queue(values) => values.pop_front(),
            Self::Stack(values) => values.pop(),
            Self::PriorityQueue(values) => values.pop_first().map(|(_, value)| value),
        }
    }
}

/// The parameters of a generated history.
#[derive(Clone, Copy, Debug)]
pub struct Workload {
    /// The kind of collection.
    pub discipline: Discipline,
    /// The number of operations.
    pub operations: usize,
    /// The number of clients. Each has an operation in progress almost all the time.
    pub concurrency: usize,
    /// Inserts per thousand operations. About 500 keeps the collection small, so that some removes find it
    /// empty.
    pub insert_permille: u64,
    /// Operations of unknown outcome per thousand. About half of them take effect.
    pub unknown_permille: u64,
    /// The random seed.
    pub seed: u64,
}

/// Generates a linearizable history by running the workload against an atomic collection.
#[inline]
pub fn generate(workload: &Workload) -> Vec<Event> {
    let mut rng = TestRng::new(workload.seed);
    let mut contents = match workload.discipline {
        Discipline::Queue => Contents::Queue(VecDeque::new()),
        Discipline::Stack => Contents::Stack(Vec::new()),
        Discipline::PriorityQueue => Contents::PriorityQueue(BTreeSet::new()),
    };
    // Each operation takes effect and returns after random delays. The effects are then applied in time
    // order.
    let mut next_calls: Vec<i64> = (0..workload.concurrency).map(|_| rng.below_i64(8)).collect();
    let mut effects: Vec<(i64, usize, bool)> = Vec::with_capacity(workload.operations);
    let mut events: Vec<Event> = Vec::with_capacity(workload.operations);
    let mut value_count = 0;
    for index in 0..workload.operations {
        let client =
            (0..next_calls.len()).min_by_key(|&client| next_calls[client]).expect("there are clients");
        let call = next_calls[client];
        let effect = call + rng.below_i64(40);
        let returned = effect + rng.below_i64(40);
        next_calls[client] = returned + 1 + rng.below_i64(4);
        let unknown = rng.permille(workload.unknown_permille);
        let takes_effect = !unknown || rng.permille(500);
        let action = if rng.permille(workload.insert_permille) {
            value_count += 1;
            Action::Insert { value: value_count - 1, rank: rng.below_i64(1 << 40) }
        } else {
            Action::Pending
        };
        // An operation of unknown outcome has no recorded return.
        let returned = (!unknown).then_some(returned);
        effects.push((effect, index, takes_effect));
        events.push(Event { id: OperationId::from_index(index), action, call, returned });
    }
    effects.sort_unstable();
    for (_, index, takes_effect) in effects {
        let event = &mut events[index];
        match event.action {
            _ if !takes_effect => {}
            Action::Insert { value, rank } => contents.insert(value, rank),
            _ => {
                let removed = contents.remove();
                if event.returned.is_some() {
                    event.action = removed.map_or(Action::Empty, |value| Action::Remove { value });
                }
            }
        }
    }
    events
}

/// An anomaly to inject into a generated history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Corruption {
    /// Two removes exchange their results.
    Swapped,
    /// A remove is deleted from the history, so its value is lost.
    Lost,
    /// A remove that returned a value reports an empty collection instead.
    Empty,
}

/// Injects an anomaly into the middle half of the history. The result may still be linearizable by
/// coincidence. Returns `false`, and changes nothing, if fewer than two removes in that half returned a
/// value.
#[inline]
pub fn corrupt(events: &mut Vec<Event>, corruption: Corruption, seed: u64) -> bool {
    let mut rng = TestRng::new(seed);
    let removes: Vec<usize> = (events.len() / 4..events.len() * 3 / 4)
        .filter(|&index| matches!(events[index].action, Action::Remove { .. }))
        .collect();
    if removes.len() < 2 {
        return false;
    }
    let first = rng.index(removes.len() - 1);
    let (target, other) = (removes[first], removes[(first + 1 + rng.index(100)).min(removes.len() - 1)]);
    match corruption {
        Corruption::Swapped => {
            let action = events[target].action;
            events[target].action = events[other].action;
            events[other].action = action;
        }
        Corruption::Lost => {
            events.remove(target);
        }
        Corruption::Empty => events[target].action = Action::Empty,
    }
    true
}

/// Generates up to `max_events` random operations, which need not be linearizable. Each value is inserted
/// once and removed at most once.
#[cfg(test)]
pub(crate) fn random_events(rng: &mut TestRng, max_events: usize) -> Vec<Event> {
    let span = rng.choose(&[4, 8, 16, 40]);
    let max_duration = rng.choose(&[2, 4, 8, 20]);
    let unknown_permille = rng.choose(&[0, 0, 150, 400]);
    let empty_permille = rng.choose(&[0, 100, 300]);
    let unremoved_permille = rng.choose(&[0, 200, 500]);
    let ranks = rng.choose(&[2, 4, 1000]);
    let mut events: Vec<Event> = Vec::new();
    let mut value_count = 0;
    let target = 2 + rng.index(max_events - 1);
    let push = |events: &mut Vec<Event>, rng: &mut TestRng, action: Action, from: i64, known: bool| {
        let call = from + rng.below_i64(span);
        let returned =
            (known || !rng.permille(unknown_permille)).then_some(call + rng.below_i64(max_duration));
        events.push(Event { id: OperationId::from_index(events.len()), action, call, returned });
    };
    while events.len() < target {
        if rng.permille(empty_permille) {
            push(&mut events, rng, Action::Empty, 0, false);
            continue;
        }
        let value = value_count;
        value_count += 1;
        let rank = rng.below_i64(ranks);
        push(&mut events, rng, Action::Insert { value, rank }, 0, false);
        if rng.permille(unremoved_permille) || events.len() == target {
            if rng.permille(unknown_permille) && events.len() < target {
                push(&mut events, rng, Action::Pending, 0, false);
            }
            continue;
        }
        // Usually call the remove after the insert, so that most violations involve several values.
        let from = if rng.permille(900) { events[events.len() - 1].call } else { 0 };
        push(&mut events, rng, Action::Remove { value }, from, false);
    }
    for event in &mut events {
        if event.action == Action::Pending {
            event.returned = None;
        }
    }
    events
}
