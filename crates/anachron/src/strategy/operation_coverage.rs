//! Formats the operations in a campaign's coverage.

use std::fmt::Write as _;

use anachron_report::number::{count, thousands};
use serde_json::{Value as Json, json};

use super::Coverage;

/// Lists how often each operation succeeded.
pub(crate) fn text(coverage: &Coverage) -> String {
    let mut lines = String::new();
    for (name, called, succeeded) in coverage.operations() {
        let _ = writeln!(lines, "  {name:<9}  {} of {}", thousands(succeeded), thousands(called));
    }
    let keys = count(coverage.max_keys() as u64, "key");
    if lines.is_empty() { lines } else { format!("Successful operations (up to {keys} per run):\n{lines}") }
}

/// Maps the name of each operation to its numbers of calls and of successes.
pub(crate) fn json(coverage: &Coverage) -> Json {
    let counts = |(name, called, succeeded)| (name, json!({ "called": called, "succeeded": succeeded }));
    coverage.operations().map(counts).collect()
}
