//! What a script states about its run, and the steps that make a pass doubtful.

use std::fs;
use std::sync::atomic::AtomicBool;

use anachron::runs::Runner;
use anachron::scenarios::Source;

use super::random::{LINEARIZABLE, Random, WEAKER, script};
use super::{FAILOVER, SCRIPTS, assert_has, fingerprint, run, shipped};
use crate::harness::{TestDir, TestOutput, runs_all_cases};

fn catalogue(script: &str, options: &str) -> (TestOutput, String) {
    let dir = TestDir::new();
    let output = dir
        .write("test.steps", script)
        .anachron(&format!("catalogue test.steps --junit r.xml{options}"))
        .run();
    (output, dir.read("r.xml"))
}

#[test]
fn statement_fails_at_its_line_unless_it_holds() {
    let siblings = "strategy leaderless versions=version-vector\nnodes A B\nc writes X=1 at A reaching A\nd writes X=2 at B\ndeliver all";
    let open = "strategy raft\nA writes X=1 reaching n1: stays open";
    for (start, holds, differs) in [
        ("A writes X=1", "B reads X: returns 1", "B reads X: returns nothing"),
        ("A writes X=1", "B reads X: returns 1", "B reads X: returns \"1\""),
        ("A writes X=1", "B reads X at n2: is refused", "B reads X at n2: stays open"),
        (
            "A writes X=1",
            "B changes X from 2 to 3: returns false",
            "B changes X from 2 to 3: is acknowledged",
        ),
        ("A appends 1 to L\nA appends 2 to L", "B reads L: returns [1, 2]", "B reads L: returns [2, 1]"),
        ("A adds 1 to S\nA adds 2 to S", "B reads S: returns [2, 1]", "B reads S: returns [2]"),
        ("A writes X=1\ncrash n1", "promote n2: is elected", "promote n1: is elected"),
        ("A writes X=1\ncrash n1", "expect n1 is down", "expect n2 is down"),
        ("A writes X=1\ncrash n1", "expect nobody leads", "expect n1 leads"),
        ("A writes X=1\ncrash n1", "expect X=1 at all", "expect X=nothing at n1"),
        ("strategy raft\nA writes X=1\ncrash n2", "expect log n2 1 1", "expect log n2 1"),
        ("A writes X=1 reaching n2", "drop n1 to n2: has no effect", "drop n1 to n3: has no effect"),
        ("A writes X=1", "heal: has no effect", "crash n2: has no effect"),
        ("initially X=7\nA writes X=1 reaching n1", "expect X=7 at n2", "expect X=7 at n1"),
        ("strategy raft\nA writes X=1", "expect log n2 1 1", "expect log n2 1"),
        ("strategy lamport\nA writes X=1 at n2", "expect X=1 (1@n2) at n1", "expect X=1 (1@n1) at n1"),
        (siblings, "expect X=2 [0, 1] and X=1 [1, 0] at A", "expect X=2 [1, 0] and X=1 [0, 1] at A"),
        (siblings, "expect X=1 and X=2 at B", "expect X=1 at B"),
        (&format!("{open}\ndeliver all"), "expect A is acknowledged", "expect A stays open"),
    ] {
        let start = format!("# A title\n\n{start}\n");
        catalogue(&format!("{start}{holds}"), " --strict").0.assert_code(0);

        let place = format!("test.steps:{}:", start.lines().count() + 1);
        let (output, junit) = catalogue(&format!("{start}{differs}"), "");
        output.assert_code(1).assert_stdout_has(&place);
        assert!(junit.contains(&format!("<failure message=\"{place}")), "{junit}");
    }
}

#[test]
fn difference_is_marked_and_fails_only_under_the_own_strategy() {
    let script = "A writes X=1\nB reads X: returns 2\nexpect n1 leads";
    let output = run(script, "").assert_code(1).assert_stdout_has("✗ FAILED: for step 2");
    assert_has(&output, "✓ n1 leads ✗ the script states `returns 2`, but it returns 1");
    assert_eq!(fingerprint(&output), fingerprint(&run("A writes X=1\nB reads X", "")));
    run(script, "--strict").assert_code(1).assert_stderr_has("`--set allow_idle.step-2=REASON`");
    run(script, "--strict --set allow_idle.step-2=intended").assert_code(0);

    let output = run(shipped("lecture-7-failover"), "--strategy raft --strict").assert_code(0);
    assert_has(&output, "✓ LINEARIZABLE 1");
    assert_has(&output, "in place of the script's `is acknowledged`, it stays open");
    assert!(!output.stdout.contains('✗'), "{}", output.stdout);
}

#[test]
fn unstated_problem_qualifies_the_verdict_and_fails_strict() {
    for (start, step, outcome, end) in [
        ("strategy raft", "B reads X at n2", "is refused", ""),
        ("strategy raft", "A writes X=2 reaching n1", "stays open", ""),
        ("strategy raft\ncrash n1", "timeout n1", "has no effect", ""),
        ("strategy raft\ncrash n1", "timeout n2 reaching n2", "is not elected", ""),
        ("crash n1", "timeout n2", "cannot happen", ""),
        ("", "promote n1", "has no effect", ""),
        ("", "deliver n3 to n2", "has no effect", ""),
        ("", "drop all", "has no effect", ""),
        ("", "A retries", "has no effect", ""),
        ("", "partition n1 | n2 n3", "has no effect", "heal\nB reads X"),
    ] {
        let without_outcomes = run(format!("A writes X=1\n{start}\n{step}\n{end}\nshow"), "--strict");
        let is_idle = ["has no effect", "cannot happen"].contains(&outcome);
        let is_only_read = step.contains("reads");
        without_outcomes
            .assert_code(if is_idle || is_only_read { 5 } else { 0 })
            .assert_stdout_has("BUT SEE STEP");

        let start = format!("A writes X=1: is acknowledged\n{start}\n");
        let script = format!("{start}{step}\n{end}");
        run(&script, "").assert_code(0).assert_stdout_has("✓ LINEARIZABLE, BUT SEE STEP");

        let (output, junit) = catalogue(&script, " --strict");
        let place = format!("test.steps:{}:", start.lines().count() + 1);
        output.assert_code(5).assert_stdout_has(&place);
        assert!(junit.contains(&place), "{junit}");
        catalogue(&format!("{start}{step}: {outcome}\n{end}"), " --strict").0.assert_code(0);
    }

    let dir = TestDir::new();
    dir.write("s.steps", "A writes X=1\ndeliver all");
    dir.anachron("sweep s.steps --seed-count 2 --strict --out s.jsonl").run().assert_code(5);
    dir.anachron("merge s.jsonl --strict").run().assert_code(5);
}

#[test]
fn step_that_a_later_one_completes_needs_no_statement() {
    for script in [
        "strategy raft\nA writes X=1 reaching n1\ndeliver all",
        "strategy raft\nA writes X=1 at n2\nA retries at n1",
        "strategy raft\ncrash n1\ntimeout n2 reaching n2\ndeliver all",
        "strategy viewstamped\ncrash n1\ntimeout n3",
    ] {
        run(script, "--strict").assert_code(0);
    }
}

#[test]
fn client_behind_a_partition_is_told_which_node_it_can_reach() {
    let script = "strategy lamport\npartition A n1 | B n2 n3\nA writes X=1: is acknowledged\nB reads X";
    assert_has(&run(script, "--strict").assert_code(5), "can reach, write `at n2`");
    run(format!("{script} at n2"), "").assert_code(1);
}

#[test]
fn faults_of_a_script_are_counted() {
    let (_, junit) = catalogue(&shipped("raft-figure-8"), "");
    assert!(junit.contains("Exercised: 3 of 3 faults"), "{junit}");
}

#[test]
fn step_says_that_it_was_not_traced() {
    let script =
        "strategy raft\nnodes 5\nA writes X=1\nwait 1s\nA writes X=2: is acknowledged\nwait 20s\nB reads X";
    let output = run(script, "--memory 2MiB --strict").assert_code(0);
    assert_has(&output, "ran, but was not traced");
    assert!(!output.stdout.contains("no open request") && !output.stdout.contains("nothing changes"));
}

#[test]
fn step_says_that_it_did_not_run() {
    let source =
        Source::parse("strategy raft\nA writes X=1\nwait 10s\nisolate n1\nB reads X: returns 1").unwrap();
    let interrupt = AtomicBool::new(false);
    let mut runner = Runner::new(&source, &source.scenario.variants[0]).unwrap();
    runner.experiment_mut().world.step_limit = 200;

    let text = runner.run(&interrupt).unwrap().to_string();
    assert!(text.starts_with("? FAILED: ") && text.contains("did not finish"), "{text}");
    assert_eq!(text.matches("did not run").count(), 2, "{text}");
}

#[test]
fn line_that_a_field_overrides_is_refused() {
    let dir = TestDir::new();
    let buggy = r#"{"name": "raft", "injected_bugs": ["raft-commit-old-term"]}"#;
    for (line, overriding, agreeing) in [
        (
            "inject raft-commit-old-term",
            r#""strategy": "raft""#,
            &*format!(r#""variants": [{{"strategy": {buggy}}}]"#),
        ),
        ("expect stale-read", r#""variants": [{"strategy": "raft"}]"#, r#""strategy": "raft""#),
        ("strategy abd", r#""variants": [{"strategy": "raft"}]"#, r#""variants": [{"strategy": "abd"}]"#),
        ("nodes 5", r#""cluster": {"nodes": 3}"#, r#""cluster": {"nodes": 5}"#),
        ("initially X=2", r#""initial": 3"#, r#""initial": 2"#),
    ] {
        let file = |fields| format!("{{\"steps\": [\n\"{line}\",\n\"A writes X=1\"], {fields}}}");
        let output = dir.write("s.json", file(overriding)).anachron("run s.json").run();
        output.assert_code(2).assert_stderr_has("s.json:2:").assert_stderr_has("would be ignored");
        dir.write("s.json", file(agreeing)).anachron("run s.json").run().assert_code(0);
    }
}

#[test]
fn scenario_with_another_extension_is_named() {
    let dir = TestDir::new();
    dir.write("good.steps", "A writes X=1").write("README.md", "# Scripts\n\nA script reads X.");
    dir.anachron("catalogue . --strict").run().assert_code(0);

    dir.write("wrong.step", FAILOVER);
    dir.anachron("catalogue . --junit r.xml").run().assert_code(2).assert_stderr_has("wrong.step");
    assert!(dir.read("r.xml").contains("is a scenario, but does not have the extension of one"));
    dir.anachron("catalogue wrong.step --strict").run().assert_code(1);
}

/// The steps of the shipped scripts whose titles hold without them.
const DISPENSABLE: [(&str, &str); 1] = [("raft-figure-8", "drop all")];

#[test]
fn shipped_script_fails_without_any_step_that_its_title_needs() {
    let dir = TestDir::new();
    let mut expected = Vec::new();
    for entry in fs::read_dir(SCRIPTS).expect("the shipped scripts") {
        let path = entry.expect("an entry").path();
        let name = path.file_stem().expect("a name").to_string_lossy();
        let text = shipped(&name);
        let lines: Vec<&str> = text.lines().filter(|line| !line.is_empty()).collect();

        let script = anachron::Scenario::parse(&text).expect("a valid script").script().expect("a script");
        for step in script.steps.iter().filter(|step| step.text != "show") {
            let file = format!("{name}-{}", step.line);
            dir.write(
                &format!("{file}.steps"),
                [&lines[..step.line], &lines[step.line + 1..]].concat().join("\n"),
            );
            expected.push((file, DISPENSABLE.contains(&(&name, &step.text))));
        }
    }

    let results = dir.anachron("catalogue . --strict --output jsonl").run().json_objects();
    let has_passed = |file: &str| {
        let is_own =
            |result: &&serde_json::Value| result["scenario"] == file && result["variant"] == "default";
        results.iter().filter(is_own).any(|result| result["result"] == "met")
    };
    let wrong: Vec<_> = expected.iter().filter(|(file, passes)| has_passed(file) != *passes).collect();
    assert!(wrong.is_empty() && expected.len() > 75, "{wrong:?} of {}", expected.len());
}

/// The simulator judges an outcome from the replicas and the history, and the report describes it from the trace.
#[test]
fn judged_outcome_agrees_with_the_trace() {
    let interrupt = AtomicBool::new(false);
    let mut compared = 0;
    for (strategy, seed) in LINEARIZABLE.into_iter().chain(WEAKER).zip(1..) {
        for round in 0..if runs_all_cases() { 10 } else { 1 } {
            // With a statement that is always wrong or always this one, the difference tells each step's outcome.
            let lines = script(strategy, &mut Random(1_000 * seed + round));
            let stated = lines.lines().map(|line| match line.split(' ').collect::<Vec<_>>()[..] {
                [_, "reads" | "writes", ..] => format!("{line}: returns impossible\n"),
                ["timeout" | "promote", ..] => format!("{line}: is elected\n"),
                ["deliver" | "drop", ..] => format!("{line}: has no effect\n"),
                _ => format!("{line}\n"),
            });
            let text: String = stated.collect();
            let source = Source::parse(&*text).and_then(|source| source.with_changes(&[], &[])).unwrap();
            let report = Runner::new(&source, &source.scenario.variants[0]).unwrap().run(&interrupt).unwrap();

            let script = source.scenario.script().expect("a script");
            let coverage = report.coverage();
            let accounts = report.step_accounts(&script, anachron_report::Style::default());
            for (number, (step, account)) in (1..).zip(script.steps.iter().zip(&accounts)) {
                let Some((expectation, _)) = script.stated_outcome(number) else { continue };
                let warning = coverage.step_warnings().find(|warning| warning.line == step.line);
                let found = warning.and_then(|warning| warning.difference.clone()).map(|(_, found)| found);
                let traced = &account.result;
                let agrees = match (&*expectation.text, found.as_deref()) {
                    ("is elected", found) => traced.starts_with("makes") == found.is_none(),
                    ("has no effect", found) => {
                        account.clauses[0].contains("no such message") == found.is_none()
                    }
                    (_, Some("it stays open")) => traced == "stays open" || traced.contains(" in step "),
                    (_, found) => found == Some(&format!("it {traced}")),
                };
                assert!(agrees, "step {number} is judged as {found:?}:\n{text}\n{report}");
                compared += 1;
            }
        }
    }
    assert!(compared > 250, "only {compared} steps were compared");
}
