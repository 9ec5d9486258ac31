//! Tests with small histories that can be checked by hand, and with large ones that are deeply nested, long
//! or highly concurrent.

use anachron_vocabulary::OperationId;

use super::testing::Discipline::{self, PriorityQueue, Queue, Stack};
use super::{Collection, CollectionVerdict, Completed, Contradiction, Element, Insert, Pending};

type Interval = (i64, i64);

/// Builds a collection from each value's insert and remove intervals. A value's rank is its index.
fn collection_of(intervals: &[(Interval, Option<Interval>)]) -> Collection {
    let mut next = 0;
    let mut id = || {
        next += 1;
        OperationId(next - 1)
    };
    let element = |(rank, &(insert, remove)): (i64, &(Interval, Option<Interval>))| Element {
        insert: Insert { id: id(), call: insert.0, returned: Some(insert.1) },
        remove: remove.map(|(call, returned)| Completed { id: id(), call, returned }),
        rank,
    };
    Collection { elements: (0..).zip(intervals).map(element).collect(), ..Collection::default() }
}

fn empty(call: i64, returned: i64) -> Completed {
    Completed { id: OperationId(1_000_000), call, returned }
}

fn pending(call: i64) -> Pending {
    Pending { id: OperationId(2_000_000), call }
}

/// Checks a collection and returns its contradiction, panicking if there is none.
fn expect_contradiction(discipline: Discipline, collection: &Collection) -> Contradiction {
    match discipline.decide(collection) {
        Some(CollectionVerdict::Clash(contradiction)) => contradiction,
        other => panic!("{discipline:?}: {other:?}"),
    }
}

fn minimal_contradiction(elements: &[usize], empties: &[usize], pending: &[usize]) -> Contradiction {
    let [elements, empties, pending] = [elements, empties, pending].map(<[usize]>::to_vec);
    Contradiction { elements, empties, pending, minimal: true }
}

fn is_linearizable(discipline: Discipline, collection: &Collection) -> bool {
    matches!(discipline.decide(collection), Some(CollectionVerdict::Order(_)))
}

#[test]
fn queue_rejects_reordered_removes() {
    // Insert 0, insert 1, remove 1, remove 0. Value 2 is unrelated.
    let crossed = [((0, 1), Some((6, 7))), ((2, 3), Some((4, 5))), ((8, 8), None)];
    assert_eq!(
        expect_contradiction(Queue, &collection_of(&crossed)),
        minimal_contradiction(&[0, 1], &[], &[])
    );
    assert!(is_linearizable(Stack, &collection_of(&crossed)));
    assert_eq!(
        expect_contradiction(PriorityQueue, &collection_of(&crossed)),
        minimal_contradiction(&[0, 1], &[], &[])
    );
}

#[test]
fn stack_rejects_fifo_order() {
    let fifo = [((0, 1), Some((4, 5))), ((2, 3), Some((6, 7)))];
    assert_eq!(expect_contradiction(Stack, &collection_of(&fifo)), minimal_contradiction(&[0, 1], &[], &[]));
    assert!(
        is_linearizable(Queue, &collection_of(&fifo))
            && is_linearizable(PriorityQueue, &collection_of(&fifo))
    );
}

#[test]
fn rejects_remove_before_insert() {
    let early = [((0, 9), Some((1, 9))), ((5, 6), Some((2, 4)))];
    for discipline in Discipline::ALL {
        assert_eq!(
            expect_contradiction(discipline, &collection_of(&early)),
            minimal_contradiction(&[1], &[], &[])
        );
    }
}

#[test]
fn empty_remove_requires_gap() {
    // Each value is removed only after the next has been inserted.
    let overlapping = [((0, 1), Some((5, 6))), ((3, 4), Some((9, 10))), ((7, 8), Some((12, 13)))];
    for discipline in Discipline::ALL {
        let mut collection = collection_of(&overlapping);
        collection.empties = vec![empty(2, 11)];
        // For a stack, this is a violation even without the empty remove.
        let expected = if discipline == Stack {
            minimal_contradiction(&[0, 1], &[], &[])
        } else {
            minimal_contradiction(&[0, 1, 2], &[0], &[])
        };
        assert_eq!(expect_contradiction(discipline, &collection), expected);
        collection.empties = vec![empty(2, 12)];
        assert_eq!(is_linearizable(discipline, &collection), discipline != Stack);
    }
}

#[test]
fn pending_remove_explains_lost_value() {
    // Value 0 is never removed, although the later value 1 is.
    let lost = [((0, 1), None), ((2, 3), Some((4, 5)))];
    for discipline in [Queue, PriorityQueue] {
        let mut collection = collection_of(&lost);
        assert_eq!(expect_contradiction(discipline, &collection), minimal_contradiction(&[0, 1], &[], &[]));
        collection.pending = vec![pending(6)];
        assert_eq!(
            expect_contradiction(discipline, &collection),
            minimal_contradiction(&[0, 1], &[], &[]),
            "called too late"
        );
        collection.pending = vec![pending(5)];
        assert!(is_linearizable(discipline, &collection), "just in time");
    }
    // Two values are lost, but only one pending remove is early enough.
    let two_lost = [((0, 1), None), ((0, 1), None), ((2, 3), Some((4, 5)))];
    for discipline in [Queue, PriorityQueue] {
        let mut collection = collection_of(&two_lost);
        collection.pending = vec![pending(0), pending(6)];
        assert_eq!(
            expect_contradiction(discipline, &collection),
            minimal_contradiction(&[0, 1, 2], &[], &[0])
        );
    }
    // In a stack, it is the later value that must have been removed.
    let buried = [((0, 1), Some((4, 5))), ((2, 3), None)];
    let mut collection = collection_of(&buried);
    assert_eq!(expect_contradiction(Stack, &collection), minimal_contradiction(&[0, 1], &[], &[]));
    collection.pending = vec![pending(6)];
    assert_eq!(
        expect_contradiction(Stack, &collection),
        minimal_contradiction(&[0, 1], &[], &[]),
        "called too late"
    );
    collection.pending = vec![pending(5)];
    assert!(is_linearizable(Stack, &collection), "just in time");
}

#[test]
fn unknown_insert_takes_effect_if_removed() {
    let mut collection = collection_of(&[((0, 0), Some((4, 5))), ((7, 7), None)]);
    for element in &mut collection.elements {
        element.insert.returned = None;
    }
    collection.empties = vec![empty(6, 6), empty(9, 9)];
    for discipline in Discipline::ALL {
        let Some(CollectionVerdict::Order(order)) = discipline.decide(&collection) else {
            panic!("expected a linearization")
        };
        assert_eq!(order.len(), 4, "expected one insert, its remove and both empty removes");
    }
}

#[test]
fn equal_ranks_are_removed_in_any_order() {
    let mut collection = collection_of(&[((0, 1), Some((6, 7))), ((2, 3), Some((4, 5)))]);
    collection.elements[1].rank = collection.elements[0].rank;
    assert!(is_linearizable(PriorityQueue, &collection));
}

#[test]
fn reserved_timestamps_are_inconclusive() {
    for discipline in Discipline::ALL {
        assert_eq!(discipline.decide(&collection_of(&[((0, i64::MAX - 1), None)])), None);
        assert_eq!(discipline.decide(&collection_of(&[((i64::MIN, 0), None)])), None);
        assert!(is_linearizable(discipline, &collection_of(&[((i64::MIN + 1, i64::MAX - 2), None)])));
        assert!(is_linearizable(discipline, &Collection::default()));
    }
}

#[test]
fn handles_large_collections() {
    let count = 20_000;
    let deep: Vec<_> = (0..count).map(|i| ((i, i), Some((3 * count - i, 3 * count - i)))).collect();
    assert!(is_linearizable(Stack, &collection_of(&deep)));
    let fifo: Vec<_> = (0..count).map(|i| ((i, i), Some((2 * count + i, 2 * count + i)))).collect();
    assert!(
        is_linearizable(Queue, &collection_of(&fifo))
            && is_linearizable(PriorityQueue, &collection_of(&fifo))
    );
    let wide: Vec<_> = (0..count).map(|_| ((0, 9), Some((5, 14)))).collect();
    // A long sequence in which each value is removed only after the next is inserted, plus one redundant
    // value.
    let mut overlapping: Vec<_> =
        (0..count).map(|i| ((4 * i, 4 * i + 1), Some((4 * i + 6, 4 * i + 7)))).collect();
    overlapping.push(((8, 8), Some((13, 13))));
    for discipline in Discipline::ALL {
        assert!(is_linearizable(discipline, &collection_of(&wide)));
    }
    for discipline in [Queue, PriorityQueue] {
        let mut collection = collection_of(&overlapping[..overlapping.len() - 1]);
        assert!(is_linearizable(discipline, &collection));
        collection.empties = vec![empty(2, 4 * count)];
        let contradiction = expect_contradiction(discipline, &collection);
        assert!(
            contradiction.minimal && contradiction.empties == [0] && contradiction.elements.len() >= 10_000,
            "{contradiction:?}"
        );
    }
    assert_eq!(expect_contradiction(Stack, &collection_of(&overlapping)).elements.len(), 2);
}
