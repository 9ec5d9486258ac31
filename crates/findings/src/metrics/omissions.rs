//! Detects when a metric leaves out a real share of the operations.
//!
//! ```text
//! note: abd: the latency omits the 9% of `write` operations that did not succeed
//! ```
//!
//! Each run collects these shares beside the selected metrics, as their context. A sweep adds them up and saves them.

use super::{LATENCY, Sums, split_prefix, split_window};

/// The share up to which an omission is negligible, in percent.
const TOLERATED_PERCENT: u128 = 5;

/// The operations that a metric leaves out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Omitted {
    /// The latency of successful operations omits the others.
    Unsuccessful,
    /// The throughput omits the operations that end after the run.
    Late,
}

/// A share of the operations that a selected metric leaves out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Omission {
    /// Which operations these are.
    pub omitted: Omitted,
    /// A sentence that gives their share.
    pub text: String,
}

impl Omitted {
    /// Returns the name of the share in a sweep file.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unsuccessful => "omitted",
            Self::Late => "late",
        }
    }

    /// Returns the code of the note.
    pub fn code(self) -> &'static str {
        match self {
            Self::Unsuccessful => "omitted-operations",
            Self::Late => "late-responses",
        }
    }

    /// Returns the omission in a few words, for a plot.
    pub fn brief(self) -> &'static str {
        match self {
            Self::Unsuccessful => "latencies omit unsuccessful operations",
            Self::Late => "throughput omits late responses",
        }
    }

    fn describe(self, percent: u128, operation: Option<&str>) -> String {
        let operations = operation.map_or("operations".to_owned(), |name| format!("`{name}` operations"));
        match self {
            Self::Unsuccessful => {
                format!("the latency omits the {percent}% of {operations} that did not succeed")
            }
            Self::Late => format!(
                "the throughput omits the {percent}% of {operations} that were still pending at the end of the run"
            ),
        }
    }
}

/// Returns the name of a share, which may be about only one operation.
pub fn figure_name(name: &str, operation: Option<&str>) -> String {
    operation.map_or_else(|| name.to_owned(), |operation| format!("{name}.{operation}"))
}

/// Returns what the selected metrics may leave out, each with the only operation that it is about.
pub fn needed_shares(wanted: &[String]) -> Vec<(Omitted, Option<&str>)> {
    let mut needed = Vec::new();
    for name in wanted {
        let mut parts = split_prefix(name).1.split('.');
        let share = match (parts.next(), parts.next(), parts.next()) {
            (Some(LATENCY), operation, None | Some("ok")) => (Omitted::Unsuccessful, operation),
            (Some("throughput"), ..) if split_window(name).is_none() => (Omitted::Late, None),
            _ => continue,
        };
        if !needed.contains(&share) {
            needed.push(share);
        }
    }
    needed
}

impl Sums {
    /// Returns the real shares of the operations that the statistics in `wanted` leave out.
    pub fn omissions(&self, wanted: &[String]) -> Vec<Omission> {
        let mut found = Vec::new();
        for (omitted, operation) in needed_shares(wanted) {
            let name = figure_name(omitted.name(), operation);
            let share = self.context().find(|&(other, _, whole)| other == name && whole > 0);
            if let Some((_, part, whole)) = share
                && part.saturating_mul(100) > whole.saturating_mul(TOLERATED_PERCENT)
            {
                let percent = part.saturating_mul(100).saturating_add(whole / 2) / whole;
                found.push(Omission { omitted, text: omitted.describe(percent, operation) });
            }
        }
        found
    }
}
