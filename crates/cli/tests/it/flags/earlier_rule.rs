//! Under manual failover, releases 78a96d8f and 90f53199 gave some seeds of `--chaos=3` different runs. Both must replay.
//!
//! Each release has run `sweep s.json --chaos=3 --seeds 0..8 --every-run` for its file in `tests/data/manual-failover`. Those
//! builds did not know their commits, unlike the one that has saved `78a96d8f-two-seeds.jsonl`.

use std::fs;
use std::path::Path;

use serde_json::Value as Json;

use super::run;
use crate::harness::TestDir;

const RELEASES: [&str; 2] = ["78a96d8f", "90f53199"];

/// The seed on which the two files differ.
const SEED: usize = 5;

fn fixture() -> TestDir {
    let dir = TestDir::new();
    for file in
        fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/manual-failover")).unwrap()
    {
        let file = file.unwrap();
        dir.write(file.file_name().to_str().unwrap(), fs::read(file.path()).unwrap());
    }
    dir
}

/// Returns the fingerprints in a sweep file, by seed.
fn fingerprints(dir: &TestDir, name: &str) -> Vec<String> {
    let text = dir.read(&format!("{name}.jsonl"));
    let records = text.lines().map(|line| serde_json::from_str::<Json>(line).unwrap());
    let runs = records.filter(|record| record["kind"] == "seed");
    runs.map(|run| run["fingerprint"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn the_fingerprint_selects_the_rule_of_a_replay() {
    let dir = fixture();
    let [earlier, later] = RELEASES.map(|release| fingerprints(&dir, release).remove(SEED));
    assert_ne!(earlier, later);
    let command = format!("s.json --chaos=3 --seed {SEED}");
    assert_eq!(run(&dir, &command)["fingerprint"], later, "a new run has the later rule");

    let replay = |name: &str, fingerprint: &str| {
        dir.anachron(&format!("{name} {command} --engine 4 --expect-run {fingerprint}")).run()
    };
    for fingerprint in [&earlier, &later] {
        replay("run", fingerprint).assert_code(0).assert_stdout_has(fingerprint);
        replay("shrink", fingerprint).assert_stderr_has("nothing to shrink");
    }
    replay("run", &"1".repeat(32)).assert_code(4);
}

#[test]
fn the_recorded_runs_select_the_rule_of_a_sweep_file() {
    let dir = fixture();
    for release in RELEASES {
        let saved = fingerprints(&dir, release);
        assert_eq!(run(&dir, &format!("{release}.jsonl --seed {SEED}"))["fingerprint"], saved[SEED]);
        dir.anachron(&format!("sweep s.json --chaos=3 --seeds 0..8 --every-run --out {release}.jsonl"))
            .run()
            .assert_code(0);
        dir.anachron(&format!("sweep --resume {release}.jsonl --seeds 0..14")).run().assert_code(0);
        assert_eq!(fingerprints(&dir, release)[..8], saved);
    }
    // Each file has continued by its own rule.
    let [earlier, later] = RELEASES.map(|release| fingerprints(&dir, release).split_off(8));
    assert_ne!(earlier, later);
}

#[test]
fn the_recorded_build_decides_if_both_rules_have_given_the_same_runs() {
    let dir = fixture();
    dir.anachron("sweep s.json --chaos=3 --seeds 0..2 --every-run --out new.jsonl").run().assert_code(0);
    assert_eq!(fingerprints(&dir, "new"), fingerprints(&dir, "78a96d8f-two-seeds"));

    for (file, release) in ["78a96d8f-two-seeds", "new"].into_iter().zip(RELEASES) {
        dir.anachron(&format!("sweep --resume {file}.jsonl --seeds 0..8")).run().assert_code(0);
        assert_eq!(fingerprints(&dir, file), fingerprints(&dir, release));
    }
}
