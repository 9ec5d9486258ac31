//! Keeps the sweep files of earlier releases valid after a built-in scenario's expectations were corrected.

use serde_json::{Value as Json, json};

/// The built-in scenarios whose first variant lists more violated invariants than it did in the releases, with the released list.
const RELEASED_VIOLATIONS: [(&str, &[&str]); 2] = [
    ("paxos-own-value", &["One value a place", "State Machine Safety"]),
    ("raft-half-is-majority", &["Committed means on enough disks"]),
];

/// Undoes the corrections to a built-in scenario's expectations before it is hashed. They change no run, so its files stay valid.
pub(super) fn restore_expectations(id: &str, scenario: &mut Json, built_in: impl FnOnce() -> Json) {
    const POINTER: &str = "/variants/0/expect/violates";
    if let Some((_, released)) = RELEASED_VIOLATIONS.iter().find(|(listed, _)| *listed == id)
        && let Some(field) = scenario.pointer_mut(POINTER)
        && built_in().pointer(POINTER) == Some(field)
    {
        *field = json!(released);
    }
}
