//! Replays the runs listed in `reports/stories.md` with the optimized binary, and compares their verdicts and
//! fingerprints with the recorded ones.
//!
//! The slow tests check the same report in another Cargo profile, and the CI workflow runs this step on every
//! platform. Together they show that a run depends on neither the profile nor the platform.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::binary;
use crate::step::Counts;

pub(crate) fn check(root: &Path, counts: &mut Counts) -> Result<(), String> {
    let binary = binary::find_or_build_optimized(root)?;
    let report = fs::read_to_string(root.join("reports/stories.md"))
        .map_err(|error| format!("cannot read `reports/stories.md`: {error}"))?;
    let runs: Vec<PinnedRun> = report.lines().filter_map(PinnedRun::from_row).collect();
    let mut mismatches = Vec::new();
    for run in &runs {
        let output = Command::new(&binary).args(&run.arguments).output();
        let stdout = output.map_err(|error| format!("cannot run `{}`: {error}", binary.display()))?.stdout;
        if !String::from_utf8_lossy(&stdout).contains(&run.expected) {
            mismatches.push(run.arguments.join(" "));
        }
    }
    counts.passed += (runs.len() - mismatches.len()) as u64;
    counts.failed += mismatches.len() as u64;
    match runs.len() {
        0 => Err("no runs found in `reports/stories.md`".to_owned()),
        _ if mismatches.is_empty() => Ok(()),
        total => Err(format!(
            "{} of {total} runs differ from `reports/stories.md`:\n{}",
            mismatches.len(),
            mismatches.join("\n")
        )),
    }
}

/// A run whose verdict and fingerprint are recorded in `reports/stories.md`.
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
