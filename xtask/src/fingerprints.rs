//! Replays the pinned runs with the optimized binary, and compares their verdicts and fingerprints with the recorded ones.
//!
//! The Rust tests check the same runs in another Cargo profile, and the CI workflow runs this step on every
//! platform. Together they show that a run depends on neither the profile nor the platform.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use crate::binary;

const PINNED_RUNS: &str = "crates/experiment/tests/pinned-runs.md";

pub(crate) fn check(root: &Path) -> Result<(), String> {
    let binary = binary::find_or_build_optimized(root)?;
    replay(root, &|| Command::new(&binary), 1)
}

/// Replays one in every `interval` runs with the binary that `anachron` starts.
pub(crate) fn replay(root: &Path, anachron: &dyn Fn() -> Command, interval: usize) -> Result<(), String> {
    let table = fs::read_to_string(root.join(PINNED_RUNS))
        .map_err(|error| format!("cannot read `{PINNED_RUNS}`: {error}"))?;
    let runs: Vec<PinnedRun> = table.lines().filter_map(PinnedRun::from_row).step_by(interval).collect();
    let mut mismatches = Vec::new();
    for run in &runs {
        let output = anachron().args(&run.arguments).output();
        let Output { stdout, stderr, status } =
            output.map_err(|error| format!("cannot run `anachron`: {error}"))?;
        if !String::from_utf8_lossy(&stdout).contains(&run.expected) {
            let stderr = String::from_utf8_lossy(&stderr);
            mismatches.push(format!("{} ({status}) {}", run.arguments.join(" "), stderr.trim_end()));
        }
    }
    match runs.len() {
        0 => Err(format!("no runs found in `{PINNED_RUNS}`")),
        _ if mismatches.is_empty() => Ok(()),
        total => Err(format!(
            "{} of {total} runs differ from `{PINNED_RUNS}`:\n{}",
            mismatches.len(),
            mismatches.join("\n")
        )),
    }
}

/// A run whose verdict and fingerprint are recorded in [`PINNED_RUNS`].
#[derive(PartialEq, Eq, Debug)]
struct PinnedRun {
    /// The command-line arguments that replay the run.
    arguments: Vec<String>,
    /// A substring of the expected output.
    expected: String,
}

impl PinnedRun {
    /// Parses a row of the report's table. Returns `None` for any other line.
    fn from_row(line: &str) -> Option<Self> {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let [_, scenario, variant, _, seed, verdict, anomaly, .., fingerprint, _] = cells.as_slice() else {
            return None;
        };
        let fingerprint = fingerprint.strip_prefix('`')?.strip_suffix('`')?;
        let verdict = verdict.replace(' ', "-");
        let anomaly = if *anomaly == "–" { "null".to_owned() } else { format!("\"{anomaly}\"") };
        let arguments = ["run", scenario, "--variant", variant, "--seed", seed, "--output", "jsonl"];
        Some(Self {
            arguments: arguments.map(str::to_owned).to_vec(),
            expected: format!(r#""verdict":"{verdict}","anomaly":{anomaly},"fingerprint":"{fingerprint}""#),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_pinned_run_from_table_row() {
        let row = "| back | raft | raft | 7 | not linearizable | stale-read | 3 | yes | yes | `00ff` |";
        let run = PinnedRun::from_row(row).expect("the row describes a run");
        assert_eq!(run.arguments.join(" "), "run back --variant raft --seed 7 --output jsonl");
        assert_eq!(
            run.expected,
            r#""verdict":"not-linearizable","anomaly":"stale-read","fingerprint":"00ff""#
        );
        let row = "| back | raft | raft | 7 | linearizable | – | – | yes | yes | `00ff` |";
        assert!(PinnedRun::from_row(row).is_some_and(|run| run.expected.contains(r#""anomaly":null"#)));
        assert_eq!(PinnedRun::from_row("| scenario | variant | strategy | seed | fingerprint |"), None);
        assert_eq!(PinnedRun::from_row("one run: `anachron run SCENARIO`"), None);
    }
}
