//! A naive linearizability checker: Wing and Gong's search, whose only optimization is memoization. Read this
//! module first.
//!
//! ```
//! use anachron_checker::{CheckOptions, Model, naive};
//!
//! // B reads 0 after A's write of 1 has returned.
//! let lines = r#"{"client": "A", "operation": "write", "argument": 1, "call": 0, "return": 10}
//!                {"client": "B", "operation": "read", "result": 0, "call": 20, "return": 30}"#;
//! let history = anachron_formats::parse(lines.as_bytes(), None).unwrap().history;
//! let options = CheckOptions::new(Model::Register).initial(0.into());
//! assert_eq!(naive::linearization(&history, &options), None);
//! ```
//!
//! The search builds a linearization one operation at a time. An operation can come next if no remaining
//! operation returned before its call, and if the specification allows its result in the current state. The
//! search succeeds once it has placed every successful operation, and fails once it has tried every choice.
//!
//! Different orders of the same operations often reach the same state. The search remembers each
//! *configuration*, the set of placed operations together with the state, and explores it only once (Lowe
//! 2017). It still takes exponential time in the worst case.
//!
//! The rest of the crate computes the same verdicts faster, and is tested against this module. Continue with:
//! - `subhistory`, which splits a history into independent objects;
//! - `decide`, which chooses an algorithm for each object, usually one that takes O(n log n) time;
//! - `search`, which is this search with the pruning rules in `search/rules.rs`;
//! - [`proof`](crate::proof), which verifies a verdict without the code that found it.

use std::collections::BTreeSet;

use anachron_history::History;
use anachron_vocabulary::{OperationId, Outcome};

use crate::{CheckOptions, Specification};

/// Returns a linearization of a history of one object, or `None` if there is none. The linearization omits
/// failed operations, and may omit operations of unknown outcome.
///
/// # Panics
/// Panics if more than 64 operations may have taken effect, because sets of operations are stored as bit masks.
pub fn linearization(history: &History, options: &CheckOptions) -> Option<Vec<OperationId>> {
    let object = options.object();
    // A failed operation had no effect.
    let ids: Vec<OperationId> =
        history.iter().filter(|(_, record)| record.outcome != Outcome::Failed).map(|(id, _)| id).collect();
    assert!(ids.len() <= 64, "the naive search supports at most 64 operations");
    let mut seen = BTreeSet::new();
    let mut stack = vec![(0_u64, object.initial(), Vec::new())];
    while let Some((placed, state, order)) = stack.pop() {
        let remaining = || (0..ids.len()).filter(|index| placed >> index & 1 == 0);
        if remaining().all(|index| history.record(ids[index]).outcome == Outcome::Unknown) {
            return Some(order);
        }
        if !seen.insert((placed, state.clone())) {
            continue;
        }
        for index in remaining() {
            let record = history.record(ids[index]);
            if remaining().any(|other| history.record(ids[other]).precedes(record)) {
                continue;
            }
            let reply = match &record.outcome {
                Outcome::Ok(reply) => Some(reply),
                _ => None,
            };
            if let Some(next_state) = object.step(&state, &record.operation, reply) {
                let order = order.iter().copied().chain([ids[index]]).collect();
                stack.push((placed | 1 << index, next_state, order));
            }
        }
    }
    None
}
