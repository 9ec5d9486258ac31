//! `--guided` finds a bug that needs several events, and saves it as a cluster file.

use serde_json::{Value as Json, json};

use super::{IDLE, assert_replays, client, cluster, planted_bug, run, run_file, servers, summary};
use crate::harness::TestOutput;

fn objects(output: &TestOutput, kind: &str) -> Vec<Json> {
    output.json_objects().into_iter().filter(|object| object["kind"] == kind).collect()
}

#[test]
fn a_search_does_not_depend_on_threads_or_interruptions() {
    let record = r#"{"antithesis_assert":{"assert_type":"reachability","message":"boot %s","hit":true,"must_hit":true}}"#;
    let server = format!("echo >> boots; set -- $(wc -l < boots); printf '{record}\\n' $1; {IDLE}");
    let dir =
        cluster(&["duration = '5s'\nfaults = ['kill', 'pause']", &servers("a", "", &server), &client("")]);
    let search = |flags: &str| run(&dir, &format!("--guided --seed-count 14 --output jsonl {flags}"));
    let Some(one) = search("--threads 1 --out one.jsonl") else { return };
    search("--threads 5 --out five.jsonl --time 1ms").unwrap();
    search("--threads 5 --out five.jsonl").unwrap().assert_stderr_has("the loaded seeds run again");
    assert_eq!(dir.read("one.jsonl"), dir.read("five.jsonl"));
    run(&dir, "--seed-count 14 --out one.jsonl")
        .unwrap()
        .assert_code(2)
        .assert_stderr_has("different settings");

    // Each assertion is reached by the seed or the file that the search names.
    let (one, mut seeds) = (one.assert_code(0), 0);
    for (name, seed) in
        objects(&one, "coverage")[0]["assertion_seeds"].as_object().unwrap().iter().rev().take(2)
    {
        let replay = match objects(&one, "saved").iter().find(|saved| saved["seed"] == *seed) {
            Some(saved) => run_file(&dir, saved["file"].as_str().unwrap(), "--output jsonl"),
            None => run(&dir, &format!("--seed {seed} --output jsonl")),
        };
        assert_eq!(summary(&replay.unwrap())["coverage"]["assertions_reached"][name], json!(1), "{name}");
        seeds += 1;
    }
    assert_eq!(seeds, 2);
}

#[test]
fn a_search_needs_random_faults() {
    let dir = cluster(&["schedule = []", &servers("a", "", IDLE), &client("")]);
    let Some(output) = run(&dir, "--guided") else { return };
    output.assert_code(2).assert_stderr_has("hint: list some in `faults`");
}

mod slow {
    use super::*;

    #[test]
    fn a_deep_bug_in_a_silent_server_is_found_saved_and_shrunk() {
        let Some(dir) = planted_bug("reserve") else { return };
        let Some(output) = run(&dir, "--guided --seed-count 400 --shrink small.toml --output jsonl") else {
            return;
        };
        let output = output.assert_code(1).assert_stderr_has("is saved as cluster-runs/test-");
        assert_replays(&dir, &output);
        run_file(&dir, "small.toml", "").unwrap().assert_code(1);
        let saved = &objects(&output, "saved")[0];
        run_file(&dir, saved["file"].as_str().unwrap(), "--env BUG=0").unwrap().assert_code(0);
    }
}
