//! Runs the executable as a user would.

use std::fs;
use std::process::Command;

const EXECUTABLE: &str = env!("CARGO_BIN_EXE_custom-cli");

#[test]
fn commands_treat_the_custom_strategy_like_a_built_in_one() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("two-hosts.json"), include_str!("../two-hosts.json")).unwrap();
    // Checks the exit code and that the output contains `expected`, and returns the output.
    let run = |arguments: &str, code: i32, expected: &str| {
        let result = Command::new(EXECUTABLE).args(arguments.split(' ')).current_dir(&dir).output().unwrap();
        let output = String::from_utf8([result.stdout, result.stderr].concat()).unwrap();
        assert!(
            result.status.code() == Some(code) && output.contains(expected),
            "{arguments}: {}\n{output}",
            result.status
        );
        output
    };
    let replay_arguments = |output: &str| {
        output.lines().find_map(|line| line.strip_prefix("Replay: custom-cli ")).expect(output).to_owned()
    };

    run("--help", 0, "Custom strategies: primary-backup");
    run("campaign --help", 0, "\n  custom-cli campaign raft\n");
    run("completions bash", 0, "bashdefault -o default custom-cli");
    run("list --strategies", 0, "primary-backup    the primary orders writes");
    run("list primary-backup", 0, "pb-answer-at-primary");
    run("explain primary-backup", 2, "try `custom-cli list --strategies primary-backup`");
    run("explain two-hosts.json", 0, "NOT LINEARIZABLE");

    run("campaign primary-bakup", 2, "did you mean `primary-backup`?");
    run("campaign primary-backup --seeds 0..3", 0, "No guarantee violated in 3 runs");
    let output = run("campaign --inject-bug pb-answer-at-primary --seeds 0..3", 1, "Guarantees violated in");
    let replay = replay_arguments(&output);
    assert!(replay.contains("--expect-run"), "{replay}");
    run(&format!("{replay} --report run.html"), 1, "NOT LINEARIZABLE");
    assert!(fs::read_to_string(dir.path().join("run.html")).unwrap().contains("primary-backup"));

    let (failing_run, _) = replay["run ".len()..].split_once(" --engine").unwrap();
    run(&format!("shrink {failing_run} --max-runs 200 --out small.json"), 0, "small.json");
    run("run small.json", 1, "NOT LINEARIZABLE");
    for format in ["human", "jsonl"] {
        run(&format!("run small.json --output {format}"), 1, "src/primary_backup.rs");
    }

    run("sweep two-hosts.json --variant any-host --seeds 0..3", 1, "any-host");
    run("sweep two-hosts.json --variant backup --seeds 0..3", 0, "backup");
    run("catalogue two-hosts.json", 0, "3 variants: all passed");

    run("explore two-hosts.json --variant backup", 0, "no violation after exploring all");
    let output = run("explore two-hosts.json --variant any-host", 1, "steps");
    run(&replay_arguments(&output), 1, "NOT LINEARIZABLE");

    run("mutants pb-answer-at-primary --seeds 3 --max-runs 200", 0, "found in mode primary-backup");
    run("matrix primary-backup", 2, "requires exactly two nodes");
}

/// Runs the executable, and returns its exit code and its output on one line.
fn run(arguments: &str) -> (Option<i32>, String) {
    let result = Command::new(EXECUTABLE).args(arguments.split(' ')).output().unwrap();
    let output = String::from_utf8([result.stdout, result.stderr].concat()).unwrap();
    (result.status.code(), output.split_whitespace().collect::<Vec<_>>().join(" "))
}

#[test]
fn every_variant_has_its_expected_verdict() {
    let (code, output) = run("catalogue two-hosts.json storm.json");
    assert_eq!(code, Some(0), "{output}");
}

#[test]
fn model_checking_agrees_with_the_expected_verdicts() {
    // The command saves each counterexample in the working directory.
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("two-hosts.json"), include_str!("../two-hosts.json")).unwrap();
    for (variant, expected) in [("any-host", 1), ("answer-at-primary", 1), ("backup", 0)] {
        let arguments = ["explore", "two-hosts.json", "--variant", variant];
        let result = Command::new(EXECUTABLE).args(arguments).current_dir(&dir).output().unwrap();
        assert_eq!(result.status.code(), Some(expected), "{variant}: {result:?}");
    }
}

#[test]
fn the_description_warns_about_a_missing_prerequisite() {
    let command = "run --strategy primary-backup --nodes 2 --set strategy.options.reads=any";
    let warning = "`reads` has no effect: it needs a read";
    let (_, output) = run(&format!(
        r#"{command} --set clients.*.workload.mix={{"write":1}} --set simulation.final_reads=false"#
    ));
    assert!(output.contains(warning), "{output}");
    assert!(!run(command).1.contains(warning));
}

#[test]
fn a_search_draws_the_feature_of_the_description() {
    let (code, output) = run("campaign primary-backup --chaos --seed-count 60 -v");
    assert_eq!(code, Some(0), "{output}");
    assert!(
        output.contains("% fast resends with a restart") && !output.contains(" 0% fast resends"),
        "{output}"
    );
}

#[test]
fn the_promise_of_linearizability_depends_on_an_option() {
    let command = "campaign --strategy primary-backup --nodes 2 --chaos --seed-count 20";
    let stale = "--set strategy.options.reads=any";
    let (code, output) = run(&format!("{command} {stale}"));
    assert_eq!(code, Some(0), "{output}");
    assert_eq!(run(&format!("{} {stale}", command.replace("campaign", "sweep"))).0, Some(1));
    assert_eq!(run(&format!("{command} --inject-bug pb-answer-at-primary")).0, Some(1));
}
