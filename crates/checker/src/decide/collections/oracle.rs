//! Tests the collection algorithms against a brute-force search.

use std::collections::BTreeSet;

use anachron_vocabulary::OperationId;

use super::dispatch::ObjectVerdict;
use super::duplicates::{self, RemovalOrder};
use super::testing::{Corruption, Discipline, Workload, corrupt, generate, random_events};
use super::{Action, BuildError, CheckFn, Collection, CollectionVerdict, Contradiction, Event};
use crate::Budget;
use crate::testing::{TestRng, cases};

/// Returns every possible state after `event`, or none if its result is impossible. A state lists
/// `(rank, value)` pairs.
fn step(discipline: Discipline, contents: &[(i64, u32)], event: &Event) -> Vec<Vec<(i64, u32)>> {
    let next = match discipline {
        Discipline::Queue => contents.first().map(|_| 0),
        Discipline::Stack => contents.len().checked_sub(1),
        Discipline::PriorityQueue => None,
    };
    // The elements that may be removed next. There are several if the lowest rank is tied.
    let min_rank = contents.iter().map(|&(rank, _)| rank).min();
    let removable = (0..contents.len()).filter(|&index| {
        next.map_or(discipline == Discipline::PriorityQueue && Some(contents[index].0) == min_rank, |next| {
            next == index
        })
    });
    let without = |index: usize| {
        let mut after = contents.to_vec();
        after.remove(index);
        after
    };
    match event.action {
        Action::Insert { value, rank } => {
            let mut after = contents.to_vec();
            after.push((rank, value));
            vec![after]
        }
        Action::Remove { value } if event.returned.is_some() => {
            removable.filter(|&index| contents[index].1 == value).map(without).collect()
        }
        Action::Empty if event.returned.is_some() => {
            if contents.is_empty() {
                vec![Vec::new()]
            } else {
                Vec::new()
            }
        }
        _ => removable.map(without).collect(),
    }
}

/// Returns whether the events are linearizable, by trying every order.
fn brute_force(discipline: Discipline, events: &[Event]) -> bool {
    let mut seen: BTreeSet<(u32, Vec<(i64, u32)>)> = BTreeSet::new();
    let mut stack = vec![(0_u32, Vec::new())];
    while let Some((linearized, contents)) = stack.pop() {
        if !seen.insert((linearized, contents.clone())) {
            continue;
        }
        let remaining = || (0..events.len()).filter(|index| linearized >> index & 1 == 0);
        if remaining().all(|index| events[index].returned.is_none()) {
            return true;
        }
        for index in remaining() {
            let call = events[index].call;
            if remaining().any(|other| events[other].returned.is_some_and(|returned| returned < call)) {
                continue;
            }
            let after = step(discipline, &contents, &events[index]);
            stack.extend(after.into_iter().map(|after| (linearized | 1 << index, after)));
        }
    }
    false
}

/// Asserts that `order` is a linearization: valid, complete, free of duplicates and consistent with real
/// time.
fn assert_linearization(discipline: Discipline, events: &[Event], order: &[OperationId]) {
    let by_id = |id: OperationId| {
        events.iter().find(|event| event.id == id).expect("the order lists only operations of the history")
    };
    let ids_are_indices = events.iter().enumerate().all(|(index, event)| event.id.index() == index);
    let mut linearized = BTreeSet::new();
    let mut states: Vec<Vec<(i64, u32)>> = vec![Vec::new()];
    let mut latest_call = i64::MIN;
    for &id in order {
        let event = if ids_are_indices { &events[id.index()] } else { by_id(id) };
        assert!(linearized.insert(id), "{id:?} is listed twice");
        assert!(
            event.returned.is_none_or(|returned| latest_call <= returned),
            "{id:?} violates real-time order"
        );
        latest_call = latest_call.max(event.call);
        // There are several states only in a priority queue, where a remove may take any of several elements
        // of equal rank.
        states = states.iter().flat_map(|state| step(discipline, state, event)).collect();
        states.sort_unstable();
        states.dedup();
        assert!(!states.is_empty(), "{id:?} is invalid at this position");
    }
    assert!(
        events.iter().all(|event| event.returned.is_none() || linearized.contains(&event.id)),
        "a completed operation is missing"
    );
}

/// Returns the events that belong to a contradiction.
fn events_of(events: &[Event], collection: &Collection, contradiction: &Contradiction) -> Vec<Event> {
    let ids = contradiction.operations(collection);
    events.iter().filter(|event| ids.contains(&event.id)).copied().collect()
}

#[derive(Default, Debug)]
struct Tally {
    linearizable: u64,
    contradictions: u64,
    undecided: u64,
    undecided_violations: u64,
    not_minimal: u64,
    /// Contradictions with at least three values and no empty remove.
    three_or_more_values: u64,
    build_errors: u64,
}

/// Asserts that the algorithm agrees with the brute-force search and that its linearization or contradiction
/// is valid, and counts the result in `tally`.
fn compare_with_brute_force(discipline: Discipline, events: &[Event], tally: &mut Tally) {
    let expected = brute_force(discipline, events);
    let context = || format!("{discipline:?} {events:#?}");
    let collection = match Collection::from_events(events) {
        Ok(collection) => collection,
        Err(BuildError::NotUnique) => panic!("a value was inserted twice: {}", context()),
        Err(BuildError::Clash(ids)) => {
            assert!(!expected, "{}", context());
            let subset: Vec<Event> = events.iter().filter(|event| ids.contains(&event.id)).copied().collect();
            assert!(!brute_force(discipline, &subset), "{}", context());
            tally.build_errors += 1;
            return;
        }
    };
    match discipline.decide(&collection) {
        Some(CollectionVerdict::Order(order)) => {
            assert!(expected, "{}", context());
            assert_linearization(discipline, events, &order);
            tally.linearizable += 1;
        }
        Some(CollectionVerdict::Clash(contradiction)) => {
            assert!(!expected, "{}", context());
            let is_linearizable = |contradiction: &Contradiction| {
                brute_force(discipline, &events_of(events, &collection, contradiction))
            };
            let mut with_all_pending = contradiction.clone();
            with_all_pending.pending = (0..collection.pending.len()).collect();
            assert!(
                !is_linearizable(&contradiction) && !is_linearizable(&with_all_pending),
                "{contradiction:?} is linearizable: {}",
                context()
            );
            let is_minimal = contradiction.minimal;
            assert!(
                is_minimal || discipline != Discipline::Queue && !collection.pending.is_empty(),
                "{}",
                context()
            );
            for index in 0..contradiction.elements.len() {
                let mut reduced = contradiction.clone();
                reduced.elements.remove(index);
                assert!(
                    !is_minimal || is_linearizable(&reduced),
                    "{contradiction:?} is not minimal: {}",
                    context()
                );
            }
            for index in 0..contradiction.empties.len() {
                let mut reduced = contradiction.clone();
                reduced.empties.remove(index);
                assert!(
                    !is_minimal || is_linearizable(&reduced),
                    "{contradiction:?} is not minimal: {}",
                    context()
                );
            }
            tally.contradictions += 1;
            tally.three_or_more_values +=
                u64::from(contradiction.empties.is_empty() && contradiction.elements.len() > 2);
            tally.not_minimal += u64::from(!is_minimal);
        }
        None => {
            assert!(discipline != Discipline::Queue, "a queue is always decided: {}", context());
            assert!(!collection.pending.is_empty(), "{}", context());
            tally.undecided += 1;
            tally.undecided_violations += u64::from(!expected);
        }
    }
}

/// Returns the number of histories to test per discipline: `ANACHRON_COLLECTIONS` if it is set, or else
/// `default` scaled by `cases`.
#[allow(clippy::disallowed_methods)] // a test may read its environment
fn round_count(default: u64) -> u64 {
    let setting = std::env::var("ANACHRON_COLLECTIONS").ok();
    setting.map_or_else(
        || cases(default),
        |setting| setting.parse().expect("ANACHRON_COLLECTIONS must be a number"),
    )
}

#[test]
fn duplicates_agree_with_brute_force() {
    let rounds = round_count(20_000);
    let algorithms: [(Discipline, RemovalOrder, CheckFn); 3] = [
        (Discipline::Queue, RemovalOrder::Fifo, super::queue),
        (Discipline::Stack, RemovalOrder::Lifo, super::stack),
        (Discipline::PriorityQueue, RemovalOrder::Any, super::priority_queue),
    ];
    for (discipline, removal_order, check) in algorithms {
        let mut tally = Tally::default();
        let mut rng = TestRng::new(20_261_123);
        for seed in 0..rounds {
            let mut events = if rng.permille(500) {
                random_events(&mut rng, 9)
            } else {
                generate(&Workload {
                    discipline,
                    operations: 4 + rng.index(7),
                    concurrency: rng.choose(&[2, 3, 5]),
                    insert_permille: rng.choose(&[500, 600]),
                    unknown_permille: rng.choose(&[0, 0, 200]),
                    seed,
                })
            };
            if rng.permille(300) {
                corrupt(
                    &mut events,
                    rng.choose(&[Corruption::Swapped, Corruption::Lost, Corruption::Empty]),
                    seed,
                );
            }
            let distinct_values = rng.choose(&[1, 2, 3]);
            for event in &mut events {
                match &mut event.action {
                    Action::Insert { value, rank } => {
                        *value %= distinct_values;
                        *rank = i64::from(*value / 2);
                    }
                    Action::Remove { value } => *value %= distinct_values,
                    Action::Empty | Action::Pending => {}
                }
            }
            let expected = brute_force(discipline, &events);
            let context = || format!("{discipline:?} {events:#?}");
            match duplicates::decide(&events, removal_order, check, &mut Budget::default()) {
                Some(ObjectVerdict::Linearizable(order)) => {
                    assert!(expected, "{}", context());
                    assert_linearization(discipline, &events, &order);
                    tally.linearizable += 1;
                }
                Some(ObjectVerdict::Contradiction(ids)) => {
                    assert!(!expected, "{}", context());
                    let is_included = |event: &&Event| {
                        let is_pending_remove =
                            event.returned.is_none() && !matches!(event.action, Action::Insert { .. });
                        is_pending_remove || ids.contains(&event.id)
                    };
                    let subset: Vec<Event> = events.iter().filter(is_included).copied().collect();
                    assert!(!brute_force(discipline, &subset), "{ids:?} is linearizable: {}", context());
                    tally.contradictions += 1;
                }
                None => tally.undecided += 1,
            }
        }
        println!("{discipline:?}: {tally:?}");
        assert!(
            tally.linearizable > rounds / 4 && tally.contradictions > rounds / 20,
            "{discipline:?}: {tally:?}"
        );
        assert!(tally.undecided < rounds / 10, "{discipline:?}: {tally:?}");
    }
}

/// The budget must be polled between attempts, or a large history with duplicates can overrun its time limit.
#[test]
fn budget_stops_matching_attempts() {
    let mut attempt_counts = Vec::new();
    for seed in 0..200 {
        let mut events = random_events(&mut TestRng::new(seed), 9);
        for event in &mut events {
            if let Action::Insert { value, .. } | Action::Remove { value } = &mut event.action {
                *value %= 2;
            }
        }
        let run_with_limit = |attempts: u64| {
            let mut polls = 0;
            let mut stop = || {
                polls += 1;
                polls > attempts
            };
            let verdict = duplicates::decide(
                &events,
                RemovalOrder::Fifo,
                super::queue,
                &mut Budget::with_stop(&mut stop),
            );
            (verdict.is_some(), polls)
        };
        let (is_decided, attempts) = run_with_limit(u64::MAX);
        if is_decided && attempts > 0 {
            assert_eq!(run_with_limit(attempts), (true, attempts), "seed {seed}");
            assert_eq!(run_with_limit(attempts - 1), (false, attempts), "seed {seed}");
            assert_eq!(run_with_limit(0), (false, 1), "seed {seed}");
            attempt_counts.push(attempts);
        }
    }
    assert!(attempt_counts.iter().any(|&attempts| attempts > 2), "{attempt_counts:?}");
}

/// Generates a history of 2,000 operations, optionally corrupts it, and checks it.
fn check_large_workload(
    discipline: Discipline,
    unknown_permille: u64,
    corruption: Option<Corruption>,
    seed: u64,
) -> (Vec<Event>, Collection, Option<CollectionVerdict>) {
    let workload = Workload {
        discipline,
        operations: 2000,
        concurrency: 20,
        insert_permille: 520,
        unknown_permille,
        seed,
    };
    let mut events = generate(&workload);
    if let Some(corruption) = corruption {
        assert!(corrupt(&mut events, corruption, seed), "too few removes to corrupt");
    }
    let collection = Collection::from_events(&events).expect("values are unique");
    let verdict = discipline.decide(&collection);
    (events, collection, verdict)
}

#[test]
fn large_workloads_are_linearizable() {
    for discipline in Discipline::ALL {
        for (unknown_permille, seed) in [(0, 1), (0, 2), (10, 3), (10, 4), (50, 5), (50, 6)] {
            let (events, _, verdict) = check_large_workload(discipline, unknown_permille, None, seed);
            let Some(CollectionVerdict::Order(order)) = verdict else {
                panic!("{discipline:?}, {unknown_permille} ‰ unknown, seed {seed}: {verdict:?}");
            };
            assert_linearization(discipline, &events, &order);
        }
    }
}

mod slow {
    use super::*;

    #[test]
    fn random_operations_agree_with_brute_force() {
        let rounds = round_count(40_000);
        for discipline in Discipline::ALL {
            let mut tally = Tally::default();
            let mut rng = TestRng::new(20_250_922);
            for _ in 0..rounds {
                let events = random_events(&mut rng, 9);
                compare_with_brute_force(discipline, &events, &mut tally);
            }
            println!("{discipline:?}: {tally:?}");
            assert!(
                tally.linearizable > rounds / 10 && tally.contradictions > rounds / 10,
                "{discipline:?}: {tally:?}"
            );
            assert!(
                tally.undecided < rounds / 100 && tally.not_minimal < rounds / 1000,
                "{discipline:?}: {tally:?}"
            );
            assert!(tally.three_or_more_values > rounds / 1000, "{discipline:?}: {tally:?}");
        }
    }

    #[test]
    fn small_workloads_agree_with_brute_force() {
        let rounds = round_count(20_000);
        for discipline in Discipline::ALL {
            let mut tally = Tally::default();
            for seed in 0..rounds {
                let mut rng = TestRng::new(seed);
                let mut events = generate(&Workload {
                    discipline,
                    operations: 4 + rng.index(8),
                    concurrency: rng.choose(&[2, 3, 5]),
                    insert_permille: rng.choose(&[400, 500, 700]),
                    unknown_permille: rng.choose(&[0, 0, 200]),
                    seed,
                });
                let corruption = rng.choose(&[
                    None,
                    Some(Corruption::Swapped),
                    Some(Corruption::Lost),
                    Some(Corruption::Empty),
                ]);
                let injected = corruption.is_some_and(|corruption| corrupt(&mut events, corruption, seed));
                if !injected {
                    assert!(
                        brute_force(discipline, &events),
                        "generated history is not linearizable: {events:#?}"
                    );
                }
                compare_with_brute_force(discipline, &events, &mut tally);
            }
            println!("{discipline:?}: {tally:?}");
            assert!(
                tally.linearizable > rounds / 4 && tally.contradictions > rounds / 20,
                "{discipline:?}: {tally:?}"
            );
        }
    }

    #[test]
    fn injected_violations_have_small_contradictions() {
        for discipline in Discipline::ALL {
            for corruption in [Corruption::Swapped, Corruption::Lost, Corruption::Empty] {
                let mut violations = 0;
                for seed in 0..40 {
                    let (events, collection, verdict) =
                        check_large_workload(discipline, 0, Some(corruption), seed);
                    match verdict {
                        Some(CollectionVerdict::Clash(contradiction)) => {
                            violations += 1;
                            let operations = events_of(&events, &collection, &contradiction);
                            assert!(
                                operations.len() <= 16,
                                "{discipline:?} {corruption:?} {seed}: {operations:#?}"
                            );
                            assert!(
                                !brute_force(discipline, &operations),
                                "{discipline:?} {corruption:?} {seed}"
                            );
                        }
                        Some(CollectionVerdict::Order(order)) => {
                            assert_linearization(discipline, &events, &order);
                        }
                        None => panic!("undecided, although no remove is pending"),
                    }
                }
                assert!(
                    violations >= 10,
                    "{discipline:?} {corruption:?}: only {violations} of 40 are violations"
                );
            }
        }
    }
}
