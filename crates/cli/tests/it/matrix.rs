//! `anachron matrix`: the checked-in reports are up to date, and the commands in them reproduce the stated
//! results.
//!
//! `UPDATE_EXPECT=1 ANACHRON_ALL_CASES=1 cargo test --release -p anachron-cli matrix` rewrites `reports/catalogue.md` and
//! `reports/strategy-matrix.svg`. Without `ANACHRON_ALL_CASES`, only their first seeds run, and they are never rewritten.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use crate::harness::{TestDir, anachron, assert_golden, cases};

fn report_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../reports").join(name)
}

/// The number of seeds in the checked-in reports.
const ALL_SEEDS: u64 = 400;

/// Returns whether a cell of a report shows a violation that the first `seeds` seeds cannot find.
fn shows_later_seed(cell: &str, seeds: u64) -> bool {
    let words: Vec<&str> = cell.split(|c: char| !c.is_ascii_alphanumeric()).collect();
    let is_later = |pair: &[&str]| pair[0] == "seed" && pair[1].parse().is_ok_and(|seed: u64| seed >= seeds);
    (cell.contains('✗') || cell.contains("run matrix-")) && words.windows(2).any(is_later)
}

/// Compares a report of fewer seeds with the checked-in one, apart from the cells that later seeds decide.
fn assert_agrees_with_report(name: &str, sample: &str, seeds: u64) {
    let cells = |report: &str| -> Vec<String> {
        let report = report.replace(&format!(" --seeds {seeds}"), "");
        let separator = if name == "catalogue.md" { " | " } else { "<a " };
        report.split(separator).map(str::to_owned).collect()
    };
    let scaled = |cell: &str| cell.replace(&ALL_SEEDS.to_string(), &seeds.to_string());
    let expected = cells(&fs::read_to_string(report_path(name)).expect("a report"));
    let actual = cells(sample);

    let hint = format!("reports/{name} is outdated; rewrite it with UPDATE_EXPECT=1 ANACHRON_ALL_CASES=1");
    let mut compared = 0;
    for (expected, actual) in expected.iter().zip(&actual) {
        if !shows_later_seed(expected, seeds) {
            assert_eq!(scaled(expected), scaled(actual), "{hint}");
            compared += 1;
        }
    }
    assert_eq!(expected.len(), actual.len(), "{hint}");
    assert!(compared * 4 >= expected.len() * 3, "only {compared} cells of {name} were compared");
}

/// Returns the table rows of the report that end in a command, as the other cells and the command.
fn command_rows() -> Vec<(Vec<String>, String)> {
    let markdown = fs::read_to_string(report_path("catalogue.md")).expect("reports/catalogue.md");
    let row = |line: &str| {
        let mut cells: Vec<String> = line
            .strip_prefix("| ")?
            .strip_suffix(" |")?
            .split(" | ")
            .map(|cell| cell.trim_matches('`').to_owned())
            .collect();
        let command = cells.pop()?.strip_prefix("anachron ")?.to_owned();
        Some((cells, command))
    };
    markdown.lines().filter_map(row).collect()
}

/// Takes every `step`-th row, to sample the entire report while keeping the test fast.
fn sample(rows: &[(Vec<String>, String)], step: usize) -> impl Iterator<Item = &(Vec<String>, String)> {
    rows.iter().step_by(step)
}

/// Returns whether a cell has the form `✓ 20 of 20`, with equal counts.
fn has_equal_counts(cell: &str) -> bool {
    let numbers: Vec<&str> = cell.split(' ').filter(|word| word.parse::<u32>().is_ok()).collect();
    matches!(numbers.as_slice(), [count, total] if count == total)
}

#[test]
fn matrix_commands_reproduce_their_rows() {
    let rows: Vec<_> = command_rows().into_iter().filter(|(cells, _)| cells.len() == 2).collect();
    let runs: Vec<_> = rows.into_iter().filter(|(_, command)| command.starts_with("run ")).collect();
    assert!(runs.len() > 100);
    for (cells, command) in sample(&runs, 11) {
        let objects = anachron(&format!("{command} --output jsonl")).run().json_objects();
        let (guarantee, result) = (cells[0].as_str(), cells[1].as_str());
        let of_kind = |kind: &'static str| objects.iter().filter(move |object| object["kind"] == kind);
        let probes: Vec<&Json> = of_kind("operation")
            .filter(|operation| operation["client"].as_str().is_some_and(|name| name.starts_with("asks-at-")))
            .collect();
        let is_reproduced = match guarantee {
            "linearizable" => of_kind("run").all(|run| run["verdict"] == "not-linearizable"),
            "replicas converge" => of_kind("run").all(|run| run["converged"] == false),
            "reads in a minority" | "writes in a minority" | "tolerates f crashes" => {
                let relevant = probes.iter().filter(|operation| match guarantee {
                    "reads in a minority" => operation["f"] == "read",
                    "writes in a minority" => operation["f"] != "read",
                    _ => true,
                });
                let succeeded = |operation: &&&Json| operation["outcome"] == "ok";
                let all_succeeded =
                    relevant.clone().count() > 0 && relevant.clone().all(|operation| succeeded(&operation));
                all_succeeded == (has_equal_counts(result) || result == "✓ f = 4")
            }
            level => of_kind("level").any(|record| {
                level.replace(' ', "_").starts_with(record["level"].as_str().expect("a name"))
                    && record["state"] == "violated"
            }),
        };
        assert!(is_reproduced, "`anachron {command}` does not show {guarantee}: {result}");
    }
}

#[test]
fn scenario_commands_reproduce_their_rows() {
    let rows: Vec<_> = command_rows().into_iter().filter(|(cells, _)| cells.len() == 10).collect();
    assert!(rows.len() > 150);
    for (cells, command) in sample(&rows, 13) {
        let output = anachron(&format!("{command} --output jsonl")).run();
        let objects = output.json_objects();
        let run = objects.iter().find(|object| object["kind"] == "run").expect("a run");
        assert_eq!(run["verdict"], cells[4].replace(' ', "-"), "anachron {command}");
        let anomaly = run["anomaly"].as_str().unwrap_or("–");
        assert_eq!(anomaly, cells[5], "anachron {command}");
    }
}

#[test]
fn selected_modes_match_golden() {
    assert_golden(
        "matrix",
        &[
            anachron("matrix abd total-order-local-reads --seeds 3").run().assert_code(0),
            anachron("matrix raft-local --seeds 3 --ascii").run().assert_code(0),
            anachron("matrix raft-lokal").run().assert_code(2),
            anachron("matrix --seeds 0").run().assert_code(2),
            anachron("matrix --report /dev/null/reports").run().assert_code(2),
        ],
    );
}

mod slow {
    use super::*;

    #[test]
    fn reports_are_up_to_date() {
        let dir = TestDir::new();
        let seeds = cases(5, ALL_SEEDS);
        let flag = cases(format!("--seeds {seeds}"), String::new());
        // Exit code 0 means that every mode's results match its guarantees.
        let output = dir.anachron(&format!("matrix {flag} --report . --output jsonl")).run().assert_code(0);
        for name in ["catalogue.md", "strategy-matrix.svg"] {
            let actual = dir.read(name);
            if seeds == ALL_SEEDS {
                expect_test::expect_file![report_path(name)].assert_eq(&actual);
            } else {
                assert_agrees_with_report(name, &actual, seeds);
            }
        }

        let mut modes: BTreeMap<String, Vec<Json>> = BTreeMap::new();
        for cell in output.json_objects() {
            modes.entry(cell["mode"].as_str().expect("a mode").to_owned()).or_default().push(cell);
        }
        assert!(modes.len() > 30, "every mode of every strategy has a row");
        let rows = command_rows();
        for (mode, cells) in modes {
            assert_eq!(cells.len(), 12, "{mode}");
            let linearizable = &cells[0];
            if linearizable["promised"] == true {
                assert_eq!(linearizable["answer"], "holds", "{mode}");
                continue;
            }

            // A mode that does not guarantee linearizability must be seen to violate it. Otherwise the faults are
            // too mild. The report names the seed, which may be beyond the sample.
            let replay = format!(" --variant {mode} --seed ");
            let row =
                rows.iter().find(|(cells, command)| cells[0] == "linearizable" && command.contains(&replay));
            let (_, command) = row.unwrap_or_else(|| panic!("no run of {mode} violates linearizability"));
            anachron(&format!("{command} --output jsonl"))
                .run()
                .assert_stdout_has(r#""verdict":"not-linearizable""#);
        }
    }
}
