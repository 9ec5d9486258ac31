//! Tests the generic search with custom specifications: a FIFO queue, and a shop that is partitioned by
//! product.

use std::collections::BTreeMap;

use anachron_checker::testing::TestRng;
use anachron_checker::{Budget, Event, Linearization, Specification, Verdict, check_specification};

struct Queue;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum QueueOperation {
    Enqueue(u32),
    Dequeue,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum QueueReply {
    Done,
    Empty,
    Dequeued(u32),
}

impl Specification for Queue {
    type State = Vec<u32>;
    type Operation = QueueOperation;
    type Reply = QueueReply;

    fn initial(&self) -> Vec<u32> {
        Vec::new()
    }

    fn step(
        &self,
        queue: &Vec<u32>,
        operation: &QueueOperation,
        reply: Option<&QueueReply>,
    ) -> Option<Vec<u32>> {
        let mut queue = queue.clone();
        let expected = match operation {
            QueueOperation::Enqueue(value) => {
                queue.push(*value);
                QueueReply::Done
            }
            QueueOperation::Dequeue if queue.is_empty() => QueueReply::Empty,
            QueueOperation::Dequeue => QueueReply::Dequeued(queue.remove(0)),
        };
        reply.is_none_or(|reply| *reply == expected).then_some(queue)
    }
}

fn check_queue(events: &[(QueueOperation, Option<QueueReply>, i64, i64)]) -> Verdict {
    let events: Vec<Event<Queue>> = events
        .iter()
        .map(|(operation, reply, call, returned)| Event {
            operation: operation.clone(),
            reply: *reply,
            call: *call,
            returned: *returned,
        })
        .collect();
    check_specification(&Queue, &events, &mut Budget::default())
}

#[test]
fn checks_custom_queue() {
    let enqueue = |value, call, end| (QueueOperation::Enqueue(value), Some(QueueReply::Done), call, end);
    let dequeue = |value, call, end| (QueueOperation::Dequeue, Some(value), call, end);
    let valid = [
        enqueue(1, 0, 5),
        enqueue(2, 3, 8),
        dequeue(QueueReply::Dequeued(2), 10, 12),
        dequeue(QueueReply::Dequeued(1), 13, 15),
    ];
    assert!(matches!(check_queue(&valid), Verdict::Linearizable(_)));
    let overtaken = [
        enqueue(1, 0, 5),
        enqueue(2, 6, 8),
        dequeue(QueueReply::Dequeued(2), 10, 12),
        dequeue(QueueReply::Dequeued(1), 13, 15),
    ];
    let Verdict::NotLinearizable(counterexample) = check_queue(&overtaken) else {
        panic!("expected a violation, because 2 overtook 1")
    };
    assert!(counterexample.minimal && counterexample.operations.len() <= 4, "{counterexample:?}");
    let lost = [enqueue(1, 0, 5), (QueueOperation::Dequeue, None, 6, 0), dequeue(QueueReply::Empty, 10, 12)];
    assert!(
        matches!(check_queue(&lost), Verdict::Linearizable(_)),
        "the pending dequeue may have removed it"
    );
    assert!(matches!(check_queue(&lost[..1]), Verdict::Linearizable(_)));
    assert!(matches!(check_queue(&[lost[0].clone(), lost[2].clone()]), Verdict::NotLinearizable(_)));
}

/// The stock of several products. If `partitioned` is set, each product is checked as a separate subhistory.
#[derive(Clone, Copy)]
struct Shop {
    partitioned: bool,
}

/// A product and the quantity to buy. The reply is the remaining stock.
type Purchase = (u64, i64);

impl Specification for Shop {
    type State = BTreeMap<u64, i64>;
    type Operation = Purchase;
    type Reply = i64;

    fn initial(&self) -> BTreeMap<u64, i64> {
        BTreeMap::new()
    }

    fn step(
        &self,
        stock: &Self::State,
        (product, quantity): &Purchase,
        remaining: Option<&i64>,
    ) -> Option<Self::State> {
        let mut stock = stock.clone();
        let after = stock.get(product).copied().unwrap_or(5) - quantity;
        if after < 0 || remaining.is_some_and(|&remaining| remaining != after) {
            return None;
        }
        stock.insert(*product, after);
        Some(stock)
    }

    fn part(&self, (product, _): &Purchase) -> Option<u64> {
        self.partitioned.then_some(*product)
    }
}

/// Asserts that `order` is a valid linearization of `events`.
fn assert_valid_order(order: &Linearization, events: &[Event<Shop>]) {
    let shop = Shop { partitioned: false };
    let mut stock = shop.initial();
    for (position, id) in order.0.iter().enumerate() {
        let event = &events[id.index()];
        stock = shop.step(&stock, &event.operation, event.reply.as_ref()).expect("a legal step");
        let violates_real_time = |before: &&anachron_vocabulary::OperationId| {
            event.reply.is_some() && event.returned < events[before.index()].call
        };
        assert_eq!(
            order.0[..position].iter().find(violates_real_time),
            None,
            "the order violates real-time order"
        );
    }
    let is_included = |event: usize| order.0.iter().any(|id| id.index() == event);
    assert!(
        (0..events.len()).all(|event| events[event].reply.is_none() || is_included(event)),
        "every successful operation is included"
    );
}

mod slow {
    use super::*;

    #[test]
    fn partitioning_preserves_verdict() {
        let mut rng = TestRng::new(0x5409);
        let mut verdict_counts = [0, 0];
        for _ in 0..5_000 {
            let products = 1 + rng.below(3);
            let events: Vec<Event<Shop>> = (0..=rng.below(7))
                .map(|_| {
                    let call = rng.below_i64(12);
                    Event {
                        operation: (rng.below(products), rng.below_i64(3)),
                        reply: (!rng.permille(150)).then(|| 5 - rng.below_i64(4)),
                        call,
                        returned: call + rng.below_i64(8),
                    }
                })
                .collect();
            let unpartitioned =
                check_specification(&Shop { partitioned: false }, &events, &mut Budget::default());
            let partitioned =
                check_specification(&Shop { partitioned: true }, &events, &mut Budget::default());
            assert_eq!(unpartitioned.kind(), partitioned.kind());
            match &partitioned {
                Verdict::Linearizable(order) => assert_valid_order(order, &events),
                Verdict::NotLinearizable(counterexample) => {
                    let product_of = |id: anachron_vocabulary::OperationId| events[id.index()].operation.0;
                    let products: std::collections::BTreeSet<u64> =
                        counterexample.operations.iter().map(|operation| product_of(operation.id)).collect();
                    assert_eq!(products.len(), 1, "a counterexample involves one product");
                }
                Verdict::Undecided(_) => panic!("a history of at most seven operations must be decided"),
            }
            verdict_counts[usize::from(matches!(partitioned, Verdict::Linearizable(_)))] += 1;
        }
        assert!(verdict_counts.iter().all(|&count| count > 250), "{verdict_counts:?}");
    }
}
