//! The law of a baseline: every edit that changes what is tested is a difference, and no other edit is.
//!
//! Each seed takes one scenario, writes its baseline, and tries the edits that apply to it, each at a random place.

mod edits;
mod projects;
mod spellings;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use super::random::Random;
use crate::harness::{TestDir, TestOutput, cases};
use edits::{DAMAGE, Edit, File, HARMLESS};

const COMMAND: &str = "catalogue anomalies --max-seeds 1 --baseline anomalies/baseline.txt";

/// A scenario with what few shipped ones have: workloads, random faults, checks and durations in options.
const RANDOM_SCENARIO: &str = r#"{
    "engine": 4, "duration": "600ms",
    "cluster": {"network": {"latency": {"uniform": {"low": "1ms", "high": "4ms"}}}},
    "clients": [
        {"name": "c", "count": 2, "workload": {"operations": 12, "think_time": "20ms", "mix": {"read": 2, "write": 1}}},
        {"name": "R", "workload": {"operations": 8, "think_time": "30ms"}}],
    "fault_plan": {"kinds": {"partition": {"every": "100ms", "lasting": "30ms"}, "pause": {"every": "120ms", "lasting": "10ms"}}},
    "variants": [
        {"name": "raft", "strategy": {"name": "raft", "options": {"heartbeat_interval": "20ms", "reads": "log"}},
         "expect": {"verdict": "linearizable", "converges": true, "seeds": {"from": 0, "to": 40}}},
        {"name": "abd", "strategy": "abd", "expect": {"verdict": "linearizable", "seeds": {"from": 0, "to": 40}}}]
}"#;

/// What has happened to the edits of one kind.
#[derive(Default, Debug)]
struct Tally {
    tried: usize,
    /// The edits after which every expectation was still met.
    met: usize,
    wrong: Vec<String>,
}

/// Returns the scenarios to edit, with a sample from each directory of shipped ones.
fn subjects() -> Vec<File> {
    let mut random = Random(0);
    let mut files = vec![File { name: "random.json".to_owned(), text: RANDOM_SCENARIO.to_owned() }];
    for directory in ["", "weakenings", "steps"] {
        let mut paths = shipped_files(directory);
        random.shuffle(&mut paths);
        paths.truncate(cases(4, 10));
        files.extend(paths.iter().map(|path| File {
            name: path.file_name().expect("a name").to_string_lossy().into_owned(),
            text: fs::read_to_string(path).expect("a readable scenario"),
        }));
    }
    files
}

fn shipped_files(directory: &str) -> Vec<PathBuf> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios").join(directory);
    let mut paths = anachron::scenarios::scenario_files(&directory, |_| {}).expect("scenarios");
    paths.retain(|path| path.parent() == Some(&directory));
    paths
}

/// Runs the command on a catalogue of `file` and one other scenario.
fn run_with(dir: &TestDir, file: &File, options: &str) -> TestOutput {
    let path = dir.path().join("anomalies").join(&file.name);
    fs::create_dir_all(path.parent().expect("a parent")).expect("a directory");
    fs::write(&path, &file.text).expect("a writable file");
    dir.write("anomalies/other.steps", "A writes X=1\nB reads X: returns 1\n");

    let output = dir.anachron(&format!("{COMMAND} {options}")).run();
    fs::remove_file(path).expect("the file exists");
    output
}

/// Tries the edits on every subject, and asserts that `is_right` accepts each exit code with its list of differences.
fn assert_edits(edits: &[(&'static str, Edit)], is_right: fn(i32, &[Json]) -> bool) {
    let mut tallies: BTreeMap<&str, Tally> =
        edits.iter().map(|&(name, _)| (name, Tally::default())).collect();
    for (subject, seed) in subjects().iter().zip(1..) {
        let dir = TestDir::new();
        let mut random = Random(seed);
        run_with(&dir, subject, "--update-baseline --threads 1").assert_code(0);

        for (&(name, edit), index) in edits.iter().zip(0_u64..) {
            // An edit that has been tried skips some subjects, and its neighbours skip others.
            if tallies[name].tried > 0 && !(seed + index).is_multiple_of(cases(4, 1)) {
                continue;
            }
            let Some(edited) = edit(subject.clone(), &mut random) else { continue };
            let output = run_with(&dir, &edited, "--output jsonl --threads 3");
            let summary = output.json_objects().pop().expect("a summary");
            let differences = summary["baseline"]["differences"].as_array().expect("a comparison");

            let tally = tallies.get_mut(name).expect("a tally");
            tally.tried += 1;
            tally.met += usize::from(summary["met"] == summary["variants"] && summary["invalid"].is_null());
            if !is_right(output.code, differences) {
                tally.wrong.push(format!("{} (seed {seed}): code {}, {summary}", subject.name, output.code));
            }
        }
    }

    for (name, Tally { tried, met, wrong }) in &tallies {
        println!("{name}: {tried} tried, {met} met their expectations, {} wrong", wrong.len());
    }
    tallies.retain(|_, tally| tally.tried == 0 || !tally.wrong.is_empty());
    assert!(tallies.is_empty(), "{tallies:#?}");
}

mod slow {
    use super::*;

    #[test]
    fn every_damage_is_a_difference() {
        assert_edits(DAMAGE, |code, differences| {
            // A file that does not load is an error, and is not compared.
            if code == 2 { differences.is_empty() } else { code != 0 && !differences.is_empty() }
        });
    }

    #[test]
    fn no_harmless_edit_is_a_difference() {
        assert_edits(HARMLESS, |code, differences| code == 0 && differences.is_empty());
    }
}
