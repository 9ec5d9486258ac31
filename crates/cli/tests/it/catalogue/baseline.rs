//! `anachron catalogue --baseline`: writing a baseline, reading it, and reporting differences.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anachron::studies::{Baseline, Evaluator};
use serde_json::{Value as Json, json};

use crate::harness::{TestCommand, TestDir, assert_golden};

const COMPARE: &str = "catalogue anomalies --baseline anomalies/baseline.txt";
const UPDATE: &str = "catalogue anomalies --baseline anomalies/baseline.txt --update-baseline";
const BASELINE: &str = "anomalies/baseline.txt";

const SCRIPT: &str =
    "strategy abd\nA writes X=1\ncrash n3\nB reads X at n2: returns 1\nexpect X=1 at n1 n2\n";

const STALE_READ: &str = r#"{
    "initial": 0, "cluster": {"network": {"latency": "20ms", "clients": {"latency": "1ms"}}},
    "clients": [{"name": "W", "node": "n1", "operations": [{"at": "100ms", "f": "write", "arg": 3}]},
                {"name": "R", "node": "n3", "operations": [{"at": "110ms", "f": "read"}]}],
    "variants": [
        {"name": "any", "strategy": {"name": "single-leader", "options": {"reads": "any"}},
         "expect": {"verdict": "not-linearizable"}},
        {"name": "abd", "strategy": "abd", "expect": {"verdict": "linearizable", "seeds": {"from": 0, "to": 8}}}]}"#;

/// Creates a catalogue of two scenarios, with its baseline.
fn project() -> TestDir {
    let dir = TestDir::new();
    fs::create_dir(dir.path().join("anomalies")).expect("a directory");
    dir.write("anomalies/script.steps", SCRIPT).write("anomalies/stale.json", STALE_READ);
    dir.anachron(UPDATE).run().assert_code(0).assert_stderr_has("Wrote anomalies/baseline.txt");
    dir
}

fn delete(dir: &TestDir, name: &str) {
    fs::remove_file(dir.path().join(name)).expect("the file exists");
}

#[test]
fn file_and_differences_match_golden() {
    let dir = project();
    expect_test::expect_file!["../../golden/baseline-file.txt"].assert_eq(&dir.read(BASELINE));
    let unchanged = dir.anachron(COMPARE).run().assert_code(0);

    dir.write("anomalies/script.steps", SCRIPT.replace(": returns 1", ""))
        .write(
            "anomalies/stale.json",
            STALE_READ
                .replace("\"to\": 8", "\"to\": 2")
                .replace("\"name\": \"any\"", "\"name\": \"all\", \"seed\": 2"),
        )
        .write("anomalies/new.steps", "A writes X=1\n");
    let changed = dir.anachron(COMPARE).run().assert_code(1);

    dir.anachron(UPDATE).run().assert_code(0);
    dir.anachron(COMPARE).run().assert_code(0);
    delete(&dir, "anomalies/new.steps");
    assert_golden("baseline", &[unchanged, changed, dir.anachron(COMPARE).run().assert_code(1)]);
}

#[test]
fn difference_appears_in_every_format() {
    let dir = project();
    dir.write("anomalies/script.steps", SCRIPT.replace("expect X=1 at n1 n2\n", ""));
    let output = dir
        .anachron(&format!("{COMPARE} --junit r.xml --report r.html --output jsonl"))
        .env("GITHUB_ACTIONS", "true")
        .env("GITHUB_STEP_SUMMARY", "summary.md")
        .run()
        .assert_code(1)
        .assert_stderr_has("script.steps,line=1,");

    let line = "expect: X=1 at n1 n2";
    let difference = json!({"scenario": "script.steps", "variant": null, "change": "changed", "removed": [line], "added": []});
    let summary = output.json_objects().pop().expect("a summary");
    assert_eq!(summary["baseline"], json!({"file": BASELINE, "differences": [difference], "unselected": 0}));
    assert!(dir.read("r.xml").contains("<failure message=\"script.steps: differs from the baseline\">"));
    for file in ["r.xml", "r.html", "summary.md"] {
        assert!(dir.read(file).contains(line), "{file}");
    }
}

#[test]
fn subset_is_compared_and_updated_alone() {
    let dir = project();
    let subset = format!("catalogue anomalies/script.steps --baseline {BASELINE}");
    dir.anachron(&subset).run().assert_code(0).assert_stdout_has("1 scenario not selected");

    dir.write("anomalies/script.steps", SCRIPT.replace("crash n3\n", ""));
    dir.anachron(&subset).run().assert_code(1).assert_stdout_has("- step: crash n3");
    dir.anachron(&format!("{subset} --update-baseline")).run().assert_code(0);
    dir.anachron(COMPARE).run().assert_code(0);

    // The loss is outside the subset, so only the whole catalogue fails.
    delete(&dir, "anomalies/stale.json");
    dir.anachron(&subset).run().assert_code(0).assert_stderr_has("`stale.json` no longer exists");
    dir.anachron(COMPARE)
        .run()
        .assert_code(1)
        .assert_stdout_has("stale.json: is in the baseline, but is missing");
}

#[test]
fn update_prints_the_differences_of_a_comparison() {
    let dir = project();
    delete(&dir, "anomalies/stale.json");
    dir.write("anomalies/script.steps", SCRIPT.replace("crash n3\n", ""));
    let compared = dir.anachron(COMPARE).run().assert_code(1).assert_stdout_has("locally");
    let updated = dir.anachron(UPDATE).run().assert_code(0).assert_stdout_has("3 differences accepted");

    let changed_lines = |text: &str| -> Vec<String> {
        text.lines().filter(|line| line.starts_with("     ")).map(str::to_owned).collect()
    };
    assert!(compared.stdout.contains("- step: crash n3"), "{}", compared.stdout);
    assert_eq!(changed_lines(&updated.stdout), changed_lines(&compared.stdout));
}

#[test]
fn update_marks_a_difference_as_a_failure_only_if_it_is_not_accepted() {
    let dir = project();
    delete(&dir, "anomalies/stale.json");
    dir.write("anomalies/script.steps", SCRIPT.replace("crash n3\n", ""));
    dir.write("anomalies/new.steps", "A writes X=1\nB reads X: returns 2");
    dir.anachron(UPDATE).run().assert_code(1).assert_stdout_has("✗  new.steps: is not in the baseline");

    dir.write("anomalies/new.steps", "A writes X=1\nB reads X: returns 1");
    let output = dir
        .anachron(UPDATE)
        .run()
        .assert_code(0)
        .assert_stdout_has("+  new.steps: added to the baseline")
        .assert_stdout_has("-  stale.json: removed from the baseline")
        .assert_stdout_has("~  script.steps: updated in the baseline");
    assert!(!output.stdout.contains('✗'), "{}", output.stdout);
}

#[test]
fn simultaneous_updates_are_all_kept() {
    const JOBS: usize = 4;
    let dir = TestDir::new();
    for job in 0..JOBS {
        fs::create_dir(dir.path().join(format!("d{job}"))).expect("a directory");
        for value in 0..5 {
            dir.write(&format!("d{job}/{value}.steps"), format!("A writes X={job}1{value}"));
        }
    }
    std::thread::scope(|scope| {
        for job in 0..JOBS {
            let update = dir.anachron(&format!("catalogue d{job} --baseline b.txt --update-baseline"));
            scope.spawn(move || drop(update.run().assert_code(0)));
        }
    });

    dir.anachron("catalogue . --baseline b.txt").run().assert_code(0).assert_stdout_has("20 scenarios");
    assert_eq!(fs::read_dir(dir.path()).expect("the directory").count(), JOBS + 1, "a lock file is left");
}

#[test]
fn update_waits_for_one_that_has_read_the_baseline() {
    let dir = project();
    dir.write("first.steps", "A writes X=7").write("second.steps", "A writes X=8");
    let (path, evaluator) = (dir.path().join(BASELINE), Evaluator::default());
    let selection =
        evaluator.select(&[dir.path().join("first.steps").to_str().expect("UTF-8")]).expect("a script");
    let mut results = evaluator.verify(&selection, None).expect("a valid script");
    let baseline = Baseline::read_for_update(&path).expect("a baseline");
    evaluator.compare_with_baseline(&mut results, &baseline).expect("the lock is free");

    std::thread::scope(|scope| {
        let update = dir.anachron(&format!("catalogue second.steps --baseline {BASELINE} --update-baseline"));
        scope.spawn(move || drop(update.run().assert_code(0)));
        // Without a lock, the other update would finish meanwhile, and be overwritten.
        std::thread::sleep(Duration::from_millis(300));
        fs::write(&path, results.updated_baseline().expect("an update")).expect("a writable file");
        drop(results);
    });
    let text = dir.read(BASELINE);
    assert!(text.contains("first.steps") && text.contains("second.steps"), "{text}");
}

/// The baseline is from a release that ran one seed of a random scenario.
#[test]
fn sample_of_seeds_is_no_difference() {
    let data = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/baseline-random");
    for (options, seeds) in [("", "100 seeds"), ("--max-seeds 7", "7 seeds")] {
        TestCommand::in_dir(&data, &format!("catalogue . --baseline baseline.txt {options}"))
            .run()
            .assert_code(0)
            .assert_stdout_has(seeds)
            .assert_stdout_has("no differences");
    }
}

/// Copies the files of a directory in `tests/data/`.
fn copy_data(from: &str, to: &Path) {
    fs::create_dir_all(to).expect("a directory");
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data").join(from);
    for entry in fs::read_dir(data).expect("the test data") {
        let entry = entry.expect("a file");
        fs::copy(entry.path(), to.join(entry.file_name())).expect("a copy");
    }
}

/// Returns the removed and the added lines of each difference from a baseline.
fn changed_lines(dir: &TestDir, command: &str) -> Vec<Json> {
    let output = dir.anachron(&format!("{command} --output jsonl")).run().assert_code(1);
    let summary = output.json_objects().pop().expect("a summary");
    let differences = summary["baseline"]["differences"].as_array().expect("the differences");
    differences.iter().map(|difference| json!([difference["removed"], difference["added"]])).collect()
}

#[test]
fn bound_in_a_baseline_of_2eaee26b_differs_only_if_it_changes() {
    let dir = TestDir::new();
    let scenario = include_str!("../../data/baseline-2eaee26b/raft-random.json");
    fs::create_dir(dir.path().join("suite")).expect("a directory");
    dir.write("suite/raft-random.json", scenario);
    dir.write("baseline.txt", include_str!("../../data/baseline-2eaee26b/raft-random.txt"));
    let command = "catalogue suite --baseline baseline.txt";
    dir.anachron(command).run().assert_code(0).assert_stdout_has("no differences");

    dir.write("suite/raft-random.json", scenario.replace("60ms", "70ms"));
    let changes = changed_lines(&dir, command);
    assert_eq!(changes.len(), 1);
    assert!(changes[0][1][0].as_str().is_some_and(|line| line.contains("{max: 70ms}")), "{changes:?}");
}

/// Creates a catalogue that uses every field of 2eaee26b, with the baseline that this release wrote for it.
fn every_field_of_2eaee26b() -> TestDir {
    let dir = TestDir::new();
    copy_data("release-302b72062/stored/every-field", &dir.path().join("every-field"));
    for newer in
        ["since-302b72062.json", "known-failure.json", "fault-steps.steps", "fixes.steps", "fix-of-bug.steps"]
    {
        delete(&dir, &format!("every-field/{newer}"));
    }
    dir.write("baseline.txt", include_str!("../../data/baseline-2eaee26b/every-field.txt"));
    dir
}

#[test]
fn baseline_of_2eaee26b_has_no_false_difference() {
    let dir = every_field_of_2eaee26b();
    let command = "catalogue every-field --max-seeds 2 --baseline baseline.txt";
    dir.anachron(command).run().assert_code(0).assert_stdout_has("no differences");

    dir.write("every-field/moved.json", dir.read("every-field/earlier-names.json"));
    delete(&dir, "every-field/earlier-names.json");
    dir.anachron(command).run().assert_code(0).assert_stdout_has("no differences");

    dir.anachron(&format!("{command} --update-baseline")).run().assert_code(0);
    assert!(!dir.read("baseline.txt").contains("most: 60ms"));
}

#[test]
fn change_beside_an_earlier_name_is_the_only_difference() {
    let dir = every_field_of_2eaee26b();
    let file = "every-field/earlier-names.json";
    let text = dir.read(file);
    let changes_after = |from: &str, to: &str| {
        assert!(text.contains(from));
        dir.write(file, text.replace(from, to));
        changed_lines(&dir, &format!("catalogue {file} --max-seeds 2 --baseline baseline.txt"))
    };

    let [removed, added] = ["{least: 1ms, most: 70ms}", "{max: 80ms, min: 1ms}"]
        .map(|bounds| format!("expect.metrics.latency.read.ok.p50: {bounds}"));
    assert_eq!(changes_after("70ms", "80ms"), [json!([[removed], [added]])]);
    assert_eq!(
        changes_after("700ms", "800ms"),
        [json!([["recovery: {settle: 700ms}"], ["recovery: {settle: 800ms}"]])]
    );

    // Only the hash of the command's line covers its last voter.
    let changes = changes_after("thirty-chars7", "thirty-chars8");
    let added = changes[0][1].as_array().expect("the added lines");
    assert!(
        added.iter().any(|line| line.as_str().is_some_and(|line| line.starts_with("operator: "))),
        "{added:?}"
    );
}

#[test]
fn baseline_of_90f53199_has_no_false_difference() {
    let dir = TestDir::new();
    copy_data("baseline-90f53199", dir.path());
    let command = "catalogue . --max-seeds 2 --baseline baseline.txt --output jsonl";
    // Two of the scripts have steps without effect, which that release accepted.
    let assert_no_difference = || {
        let summary = dir.anachron(command).run().assert_code(5).json_objects().pop().expect("a summary");
        assert_eq!(summary["baseline"]["differences"], json!([]));
    };
    assert_no_difference();

    let script =
        dir.read("spelled.steps").replace("1000ms", "1s").replace("isolate S1", "partition rest | S1");
    delete(&dir, "spelled.steps");
    dir.write("moved.steps", &script);
    assert_no_difference();

    delete(&dir, "moved.steps");
    let output =
        dir.write("spelled.steps", script.replace("-2000ms", "-3s")).anachron(command).run().assert_code(1);
    let summary = output.json_objects().pop().expect("a summary");
    let difference = &summary["baseline"]["differences"][0];
    assert_eq!(difference["removed"], json!(["step: clock S2 -2s"]));
    assert_eq!(difference["added"], json!(["step: clock S2 -3s"]));
}

#[test]
fn filter_leaves_out_built_in_variants() {
    let dir = TestDir::new();
    let options = "--max-seeds 0 --baseline b.txt";
    dir.anachron(&format!("catalogue back-in-time deposit-lost {options} --update-baseline"))
        .run()
        .assert_code(0);
    let whole = dir.read("b.txt");

    dir.anachron(&format!("catalogue followers/sticky {options}")).run().assert_code(0);
    dir.anachron(&format!("catalogue followers/sticky {options} --update-baseline")).run().assert_code(0);
    assert_eq!(dir.read("b.txt"), whole);
}

#[test]
fn emptied_directory_is_reported() {
    let dir = project();
    delete(&dir, "anomalies/script.steps");
    delete(&dir, "anomalies/stale.json");
    dir.anachron(&format!("{COMPARE} --junit r.xml")).run().assert_code(5);
    assert!(dir.read("r.xml").contains("stale.json: is in the baseline, but is missing"));
}

#[test]
fn copy_does_not_stand_in_for_another_scenario() {
    let dir = project();
    dir.write("anomalies/copy.json", STALE_READ);
    dir.anachron(COMPARE).run().assert_code(1).assert_stdout_has("copy.json: is not in the baseline");
    delete(&dir, "anomalies/stale.json");
    dir.anachron(COMPARE).run().assert_code(0).assert_stderr_has("`stale.json` has moved to `copy.json`");
}

#[test]
fn max_seeds_is_a_difference_if_it_shortens_a_range() {
    let dir = project();
    dir.anachron(&format!("{COMPARE} --max-seeds 8")).run().assert_code(0);
    dir.anachron(&format!("{COMPARE} --max-seeds 7"))
        .run()
        .assert_code(1)
        .assert_stdout_has("+ runs: 8, limited by --max-seeds 7");
}

#[test]
fn working_directory_and_line_ends_do_not_matter() {
    let dir = project();
    let text = dir.read(BASELINE);
    let inside = dir.path().join("anomalies");
    TestCommand::in_dir(&inside, "catalogue . --baseline ../anomalies/baseline.txt --update-baseline")
        .run()
        .assert_code(0);
    assert_eq!(dir.read(BASELINE), text);

    for line_end in [" \r\n", "\r"] {
        dir.write(BASELINE, text.replace('\n', line_end));
        dir.anachron(COMPARE).run().assert_code(0);
    }
}

#[test]
fn damaged_baseline_is_an_error_until_it_is_updated() {
    let dir = project();
    let text = dir.read(BASELINE);
    let (first, _) = text.split_once("\nscenario stale.json").expect("two scenarios");
    for (damaged, problem) in [
        (String::new(), "does not start with `anachron baseline 1`"),
        (first.to_owned(), "it is truncated"),
        (text.replacen("\n\n", "\n<<<<<<< HEAD\n", 1), "line 3 has a merge conflict"),
        (text.replacen("\n\n", "\nstray\n", 1), "line 3 is malformed"),
        (text.replacen("baseline 1", "baseline 2", 1), "the format of another release"),
    ] {
        dir.write(BASELINE, damaged);
        dir.anachron(&format!("{COMPARE} --junit r.xml")).run().assert_code(2).assert_stderr_has(problem);
        assert!(dir.read("r.xml").contains(problem));
        dir.anachron(UPDATE).run().assert_code(0);
        assert_eq!(dir.read(BASELINE), text);
    }

    delete(&dir, BASELINE);
    dir.anachron(COMPARE).run().assert_code(2).assert_stderr_has("`--update-baseline`");
    assert!(!dir.path().join(BASELINE).exists());
}

#[test]
fn failing_catalogue_does_not_update_its_baseline() {
    let dir = project();
    let text = dir.read(BASELINE);
    for (script, code) in [(SCRIPT.replace("returns 1", "returns 2"), 1), ("A wirtes".to_owned(), 2)] {
        dir.write("anomalies/script.steps", script);
        dir.anachron(UPDATE).run().assert_code(code).assert_stderr_has("was not written");
        assert_eq!(dir.read(BASELINE), text);
    }
}

#[test]
fn no_other_file_is_overwritten() {
    let dir = project();
    let text = dir.read(BASELINE);
    dir.write("notes.txt", "Notes");
    for (options, error) in [
        ("--baseline notes.txt --update-baseline", "is not a baseline"),
        ("--baseline anomalies/baseline.json --update-baseline", "would be taken for a scenario"),
        ("--baseline anomalies/baseline.txt --junit anomalies/baseline.txt", "it is also an input"),
        ("--update-baseline", "--baseline <FILE>"),
    ] {
        dir.anachron(&format!("catalogue anomalies {options}")).run().assert_code(2).assert_stderr_has(error);
    }
    assert_eq!((dir.read("notes.txt"), dir.read(BASELINE)), ("Notes".to_owned(), text));
}

#[test]
fn fault_that_acts_in_almost_no_run_gets_a_note() {
    let dir = TestDir::new();
    for (every, is_rare) in [("20s", true), ("100ms", false)] {
        let scenario = json!({
            "engine": 4, "strategy": "abd", "duration": "400ms",
            "clients": [{"name": "c", "workload": {"operations": 15, "think_time": "20ms"}}],
            "fault_plan": {"kinds": {"partition": {"every": every, "lasting": "30ms"}}},
            "expect": {"verdict": "linearizable", "seeds": {"from": 0, "to": 200}},
        });
        dir.write("s.json", scenario.to_string());
        let output = dir
            .anachron("catalogue s.json --junit r.xml --baseline b.txt --update-baseline")
            .run()
            .assert_code(0);
        for text in [&output.stderr, &dir.read("r.xml")] {
            assert_eq!(text.contains("the fault `partition` acted in only"), is_rare, "{text}");
        }
        assert!(dir.read("b.txt").contains("random fault partition: acted in "));
    }
}

#[test]
fn partial_update_keeps_and_names_both_sides_of_a_conflict_elsewhere() {
    let dir = project();
    let intact = dir.read(BASELINE);
    let line = "  step: crash n3\n";
    let conflict = format!("<<<<<<< ours\n  step: crash n1\n=======\n{line}>>>>>>> theirs\n");
    dir.write(BASELINE, intact.replace(line, &conflict));

    let note = "`script.steps` still has an entry from each side";
    let elsewhere = format!("catalogue anomalies/stale.json --baseline {BASELINE}");
    dir.anachron(&format!("{elsewhere} --update-baseline")).run().assert_code(0).assert_stderr_has(note);
    assert!(dir.read(BASELINE).contains("step: crash n1") && dir.read(BASELINE).contains(line));
    dir.anachron(&elsewhere).run().assert_code(0).assert_stderr_has(note);
    dir.anachron(COMPARE).run().assert_code(1).assert_stdout_has("- step: crash n1").assert_stderr_has(note);

    let repair = dir.anachron(UPDATE).run().assert_code(0).assert_stdout_has("- step: crash n1");
    assert!(!repair.stderr.contains(note), "{}", repair.stderr);
    assert_eq!(dir.read(BASELINE), intact);
}
