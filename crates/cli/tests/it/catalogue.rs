//! `anachron catalogue`: checking the expectations of scenarios and reporting unmet ones.

mod advice;
mod agreement;
mod baseline;
mod damage;
mod directories;
mod invalid;
mod judges;
mod random;
mod range_bounds;
mod saved;
mod statements;

use std::collections::BTreeSet;
use std::path::Path;

use crate::harness::{TestCommand, TestDir, TestOutput, anachron, assert_golden};

const BACK_IN_TIME: &str = include_str!("../../../../scenarios/back-in-time-two-followers.json");

/// Returns the scenario with wrong expectations for its anomaly, a consistency level, convergence and a seed
/// range.
fn broken_scenario() -> String {
    let mut text = BACK_IN_TIME.to_owned();
    for (old, new) in [
        (r#""anomaly": "stale-read""#, r#""anomaly": "phantom""#),
        (r#""holds": ["read_your_writes", "#, r#""holds": ["sequential", "#),
        (
            r#"{ "verdict": "linearizable", "converges": true"#,
            r#"{ "verdict": "linearizable", "converges": false"#,
        ),
        (r#""seeds": { "from": 0, "to": 200 }"#, r#""seeds": { "from": 0, "to": 3, "occurs": "never" }"#),
    ] {
        assert!(text.contains(old), "the scenario does not contain {old}");
        text = text.replacen(old, new, 1);
    }
    // The fixes no longer expect to pass.
    let (start, end) = text.split_once(r#""claims""#).expect("claims");
    format!("{start}{}", end.split_once('\n').expect("further lines").1.trim_start())
}

/// Runs some of the repository's scenarios against its baseline, or updates that if `UPDATE_EXPECT` is set.
///
/// The file is not in `scenarios/`, where each change would rebuild the library.
fn run_with_own_baseline(arguments: &str) -> TestOutput {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let update = if std::env::var_os("UPDATE_EXPECT").is_some() { "--update-baseline" } else { "" };
    let options = "--max-seeds 10 --baseline reports/baseline.txt";
    TestCommand::in_dir(&root, &format!("catalogue {arguments} {options} {update}")).run().assert_code(0)
}

/// Returns the distinct values of a field in the objects of an output.
fn scenario_ids(output: &TestOutput, field: &str) -> BTreeSet<String> {
    output.json_objects().iter().filter_map(|object| Some(object[field].as_str()?.to_owned())).collect()
}

#[test]
fn every_shipped_scenario_is_built_in_and_in_the_index() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut files = anachron::scenarios::scenario_files(&root.join("scenarios"), |_| {}).expect("scenarios");
    files.retain(|file| !file.starts_with(root.join("scenarios/published")));
    let shipped: BTreeSet<String> =
        files.iter().map(|file| file.file_stem().expect("a name").to_string_lossy().into_owned()).collect();
    assert_eq!(scenario_ids(&anachron("list --output jsonl").run(), "id"), shipped);

    let index = std::fs::read_to_string(root.join("docs/catalogue.md")).expect("the index");
    let anchors = index.split("<a id=\"").skip(1).filter_map(|rest| Some(rest.split_once('"')?.0.to_owned()));
    assert_eq!(anchors.collect::<BTreeSet<_>>(), shipped);
}

#[test]
fn filter_runs_what_it_lists() {
    // A file of the user's own does not stand in for a built-in script.
    let dir = TestDir::new();
    dir.write("lecture-2-lock.steps", "not a script");
    for (filter, count) in [("lecture", 11), ("Transactions", 3), ("lecture-7-failover", 1)] {
        let listed = scenario_ids(&dir.anachron(&format!("list {filter} --output jsonl")).run(), "id");
        let output =
            dir.anachron(&format!("catalogue {filter} --max-seeds 0 --output jsonl")).run().assert_code(0);
        assert_eq!((listed.len(), &listed), (count, &scenario_ids(&output, "scenario")));
    }
}

#[test]
fn unmet_expectations_match_golden() {
    let dir = TestDir::new();
    dir.write("broken.json", broken_scenario());
    let threads = "--threads 2";
    assert_golden(
        "catalogue",
        &[
            anachron("catalogue back-in-time --max-seeds 5").run().assert_code(0),
            anachron("catalogue followers/sticky --ascii").run().assert_code(0),
            dir.anachron(&format!("catalogue broken.json {threads}")).run().assert_code(1),
            dir.anachron(&format!("catalogue broken.json --output jsonl {threads}"))
                .env("GITHUB_ACTIONS", "true")
                .run()
                .assert_code(1),
            dir.anachron("catalogue lost-acked-wirte").run().assert_code(5),
            dir.anachron("catalogue missing.json").run().assert_code(2),
        ],
    );
}

#[test]
fn replay_commands_of_unmet_expectations_run() {
    let dir = TestDir::new();
    dir.write("broken.json", broken_scenario());
    let output = dir.anachron("catalogue broken.json --output jsonl").run().assert_code(1);
    let replays: Vec<String> = output
        .json_objects()
        .iter()
        .flat_map(|object| object["missed"].as_array().cloned().unwrap_or_default())
        .map(|missed| missed["replay"].as_str().expect("a replay command").to_owned())
        .collect();
    assert_eq!(replays.len(), 4);
    for replay in replays {
        let arguments = replay.strip_prefix("anachron ").expect("an anachron command");
        let code = dir.anachron(arguments).run().code;
        assert!(code < 2, "{replay} exited with code {code}");
    }
}

#[test]
fn writes_junit_report() {
    let dir = TestDir::new();
    dir.write("broken.json", broken_scenario());
    dir.anachron("catalogue broken.json followers/raft --max-seeds 3 --junit out.xml").run().assert_code(1);
    let xml = dir.read("out.xml");
    assert!(
        xml.contains(r#"<testsuites name="anachron catalogue" tests="5" failures="3" errors="0" time="0">"#),
        "{xml}"
    );
    assert!(
        xml.contains("classname=\"back-in-time-two-followers\" time=\"0\">\n      <system-out>Exercised: "),
        "{xml}"
    );
    assert!(xml.contains("Replay: anachron run broken.json --variant sticky-session"), "{xml}");
    dir.anachron("catalogue broken.json --junit broken.json")
        .run()
        .assert_code(2)
        .assert_stderr_has("it is also an input");
}

#[test]
fn junit_suite_of_a_sweep_names_only_a_file_that_exists() {
    let dir = TestDir::new();
    dir.write("s.json", BACK_IN_TIME);
    for (subject, file) in [("s.json", Some("s.json")), ("--strategy abd", None), ("deposit-lost", None)] {
        dir.anachron(&format!("sweep {subject} --seed-count 1 --junit r.xml")).run();
        let xml = dir.read("r.xml");
        assert_eq!(xml.split_once(" file=\"").and_then(|(_, rest)| rest.split('"').next()), file, "{xml}");
    }
}

#[test]
fn run_count_does_not_depend_on_threads() {
    let dir = TestDir::new();
    // Every seed matches, so the search needs only the first one, whichever batches other threads have started.
    let seeds = r#""seeds": {"from": 0, "to": 640, "occurs": "within"}"#;
    let client = r#"{"name": "A", "workload": {"operations": 200}}"#;
    dir.write(
        "s.json",
        format!(r#"{{"strategy": "abd", "clients": [{client}], "expect": {{"verdict": "linearizable", {seeds}}}}}"#),
    );
    for threads in [1, 8, 16] {
        dir.anachron(&format!("catalogue s.json --threads {threads}"))
            .run()
            .assert_stdout_has("1 variant, 2 runs");
    }
}

#[test]
fn run_failure_is_a_failure_in_every_format() {
    let dir = TestDir::new();
    // B's read is rejected, because n2 is a follower.
    dir.write(
        "s.json",
        r#"{"clients": [{"name": "A", "node": "n1", "operations": [{"at": "10ms", "f": "write", "arg": 1}]},
                        {"name": "B", "node": "n2", "operations": [{"at": "15ms", "f": "read"}]}],
            "cluster": {"network": {"latency": "20ms"}},
            "variants": [
              {"strategy": {"name": "single-leader", "options": {"reads": "any"}}, "expect": {"verdict": "not-linearizable"}},
              {"name": "leader", "strategy": {"name": "single-leader", "options": {"reads": "leader"}}}]}"#,
    );
    let output =
        dir.anachron("catalogue s.json --junit out.xml").env("GITHUB_ACTIONS", "true").run().assert_code(6);
    output.assert_stdout_has("2 variants: 1 passed, 1 failed").assert_stderr_has("::error file=");
    assert!(dir.read("out.xml").contains(r#"tests="2" failures="1""#), "{}", dir.read("out.xml"));
}

mod slow {
    use super::*;

    /// Runs every built-in scenario with a few seeds from each range, which is fast enough for every CI run.
    #[test]
    fn built_in_scenarios_meet_expectations() {
        let output = run_with_own_baseline("--output jsonl");
        let objects = output.json_objects();
        let last = objects.last().expect("a summary");
        assert_eq!(
            (&last["kind"], &last["missed"], &last["undecided"]),
            (&"catalogue".into(), &0.into(), &0.into())
        );
        let variants = objects.iter().filter(|object| object["kind"] == "expectation");
        assert!(variants.clone().all(|object| object["result"] == "met"));
        assert_eq!(variants.count() as u64, last["variants"].as_u64().expect("a count"));
        assert_eq!(
            scenario_ids(&output, "scenario"),
            scenario_ids(&anachron("list --output jsonl").run(), "id")
        );
    }
}
