//! Renders what one run or a sweep has exercised.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anachron_files::display_path;
use anachron_findings::intern;
use anachron_report::number::{count, thousands};
use anachron_report::text::{paragraph, sanitize};
use anachron_report::{Style, jsonl};
use anachron_sweep_output::{Results, RunRecord};
use serde_json::{Value as Json, json};

use crate::counts::{
    ASSERTION, CORRUPTIONS, DAMAGES, FAULT, KNOWN, KNOWN_RUNS, LEADERLESS, MALFORMED, MISSED, OPERATION,
    POWER_LOSS, REACHED, UNSYNCED,
};

/// The maximum number of assertions that the text names.
const MAX_LISTED_ASSERTIONS: usize = 10;

/// The maximum number of assertions for which the text names a seed.
const MAX_LISTED_SEEDS: usize = 30;

/// The faults, operations and assertions that one run, or all runs of a sweep, have exercised.
#[derive(Clone, Debug, Default)]
pub struct Coverage {
    runs: u64,
    counts: BTreeMap<String, u64>,
    /// In a sweep, the first seed that has added to some of the counts.
    first_seeds: BTreeMap<String, u64>,
}

/// Returns the entries whose names start with `prefix`, without that prefix.
fn with_prefix<'a>(entries: &'a BTreeMap<String, u64>, prefix: &str) -> BTreeMap<&'a str, u64> {
    entries.iter().filter_map(|(name, &value)| Some((name.strip_prefix(prefix)?, value))).collect()
}

impl Coverage {
    /// Returns the coverage of one run, given its [counts](crate::counts).
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn of_run(counts: BTreeMap<String, u64>) -> Self {
        Self { runs: 1, counts, first_seeds: BTreeMap::new() }
    }

    /// Returns the sum over the runs of a sweep of a cluster, including those that it has loaded from its file.
    pub fn of_sweep(results: &Results) -> Self {
        Self {
            runs: results.runs(),
            counts: results.rows().flat_map(|row| row.counts().clone()).collect(),
            first_seeds: results.rows().flat_map(|row| row.first_seeds().clone()).collect(),
        }
    }

    /// Stores the counts in a run's record.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn add_to(self, entry: &mut RunRecord) {
        entry.milestones = self
            .counts
            .keys()
            .filter(|name| name.starts_with(REACHED) || name.starts_with(KNOWN))
            .cloned()
            .collect();
        entry.counts = self.counts.into_iter().map(|(name, count)| (intern(name), count)).collect();
    }

    /// Renders the number of runs and the first seed of each assertion that a sweep has reached, and of each known failure. `files`
    /// has the cluster files of the seeds that need one. Empty if there are neither.
    pub fn seeds_text(&self, files: &BTreeMap<u64, PathBuf>, style: Style) -> String {
        let text = self.list_seeds("Reached:\n", REACHED, files, style)
            + &self.list_seeds("Known failures:\n", KNOWN, files, style);
        if self.count(KNOWN_RUNS) == self.runs && self.runs > 0 {
            text + &paragraph("", "Every run had a known failure, which may hide others.", style)
        } else {
            text
        }
    }

    /// Lists the seeds of the names that have a prefix, starting with the rarest.
    fn list_seeds(
        &self,
        heading: &str,
        prefix: &str,
        files: &BTreeMap<u64, PathBuf>,
        style: Style,
    ) -> String {
        let runs = |name: &str| self.count(&format!("{prefix}{name}"));
        let mut seeds: Vec<(&str, u64)> = with_prefix(&self.first_seeds, prefix).into_iter().collect();
        anachron_sorted::by_key(&mut seeds, |(name, _)| runs(name));
        let mut text = String::from(if seeds.is_empty() { "" } else { heading });
        for &(name, seed) in seeds.iter().take(MAX_LISTED_SEEDS) {
            let line = format!("{name} ({}, starting with seed {seed})", count(runs(name), "run"));
            text += &paragraph("  ", &sanitize(&line, style), style);
            text.extend(files.get(&seed).map(|path| format!("    {}\n", display_path(path))));
        }
        if let omitted @ 1.. = seeds.len().saturating_sub(MAX_LISTED_SEEDS) {
            text += &paragraph("  ", &format!("and {omitted} more (see `--output jsonl`)"), style);
        }
        text
    }

    fn count(&self, name: &str) -> u64 {
        self.counts.get(name).copied().unwrap_or(0)
    }

    fn unreached(&self) -> Vec<&str> {
        let reached = with_prefix(&self.counts, REACHED);
        with_prefix(&self.counts, ASSERTION).into_keys().filter(|name| !reached.contains_key(name)).collect()
    }

    /// Renders a heading, and a line each for the faults, the power losses, the operations and the assertions.
    pub fn text(&self, style: Style) -> String {
        let list = |prefix| {
            let items: Vec<_> = with_prefix(&self.counts, prefix)
                .iter()
                .map(|(name, &count)| format!("{} {name}", thousands(count)))
                .collect();
            if items.is_empty() { "none".to_owned() } else { items.join(", ") }
        };
        let mut lines = vec![format!("Faults: {}", list(FAULT))];
        if let missed @ 1.. = self.count(MISSED) {
            lines.push(format!("Faults that were due only after the test had ended: {}", thousands(missed)));
        }
        if let runs @ 1.. = self.count(LEADERLESS) {
            lines.push(format!("Runs whose faults found no leader to target: {}", thousands(runs)));
        }
        if let losses @ 1.. = self.count(&format!("{FAULT}{POWER_LOSS}")) {
            lines.push(format!(
                "Power losses that undid unsynced data: {} of {}",
                thousands(self.count(UNSYNCED)),
                thousands(losses)
            ));
        }
        if let corruptions @ 1.. = self.count(CORRUPTIONS) {
            let (damages, corruptions) = (thousands(self.count(DAMAGES)), thousands(corruptions));
            lines.push(format!("Corruptions that damaged a file: {damages} of {corruptions}"));
        }
        // A `test` client records no operations, and a workload without a successful one is reported as empty.
        if !with_prefix(&self.counts, OPERATION).is_empty() {
            lines.push(format!("Successful operations: {}", list(OPERATION)));
        }
        if let total @ 1.. = with_prefix(&self.counts, ASSERTION).len() {
            let unreached = self.unreached();
            lines.push(format!("Assertions reached: {} of {total}", total - unreached.len()));
            lines.extend(
                unreached.iter().take(MAX_LISTED_ASSERTIONS).map(|name| format!("Never reached: {name}")),
            );
            if let omitted @ 1.. = unreached.len().saturating_sub(MAX_LISTED_ASSERTIONS) {
                lines.push(format!("Never reached: {omitted} more (see `--output jsonl`)"));
            }
        }
        if let records @ 1.. = self.count(MALFORMED) {
            lines.push(format!("Assertion records that could not be read in full: {}", thousands(records)));
        }
        lines.iter().fold("Covered:\n".to_owned(), |text, line| {
            text + &paragraph("  ", &sanitize(line, style), style)
        })
    }

    pub(crate) fn to_json(&self) -> Json {
        json!({
            "faults": with_prefix(&self.counts, FAULT),
            "crashes_with_unsynced_data": self.count(UNSYNCED),
            "operations": with_prefix(&self.counts, OPERATION),
            "assertions_reached": with_prefix(&self.counts, REACHED),
            "assertions_never_reached": self.unreached(),
            "known_failures": with_prefix(&self.counts, KNOWN),
            "faults_after_test": self.count(MISSED),
            "malformed_assertion_records": self.count(MALFORMED),
        })
    }

    /// Returns a JSON Lines record of kind `coverage`.
    pub fn json_line(&self) -> String {
        let mut fields = self.to_json();
        fields["assertion_seeds"] = json!(with_prefix(&self.first_seeds, REACHED));
        jsonl::line("coverage", fields)
    }
}
