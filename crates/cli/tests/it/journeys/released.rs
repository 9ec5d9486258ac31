//! Compares this build with the last release: what that accepted has the same exit code and JSON values, apart from [`CORRECTIONS`].
//!
//! `cargo xtask test "last release's binary"` builds the release, and names it and its `scenarios/` in the variables below.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use serde_json::{Value as Json, json};

use super::draw::{CUSTOM, Journey, with_options};
use super::shell::{Output, Shell, records, standard_executable};
use crate::harness::report_skip;

const PROGRAM_VAR: &str = "ANACHRON_RELEASED_PROGRAM";
const SCENARIOS_VAR: &str = "ANACHRON_RELEASED_SCENARIOS";

/// The number of journeys, unless `ANACHRON_JOURNEYS` selects them.
const JOURNEYS: u64 = 1_000;

/// The fields whose values are text for people, or depend on the machine.
const UNPROMISED_FIELDS: &str =
    "text hint headline sentence sentences summary title notes seconds elapsed_ms";

/// A line of a built-in strategy's source, which moves with every edit.
const SOURCE_LINE: &str = "failure.events.calls.line";

/// A difference from the release that is intended.
struct Correction {
    /// Words that the command contains.
    command: &'static [&'static str],
    /// The starts of the [`Difference::path`]s that may differ.
    paths: &'static [&'static str],
    /// Returns whether the outputs of the release and of this build differ as the correction says.
    applies: fn(&Output, &Output) -> bool,
    /// What the release got wrong.
    wrong_result: &'static str,
}

/// The built-in scenarios that did not list an invariant which their bug violates.
const CORRECTED_SCENARIOS: [&str; 2] = ["paxos-own-value", "raft-half-is-majority"];

/// The start of every path, for a command that makes other runs.
const EVERYTHING: &[&str] = &[""];

const CORRECTIONS: &[Correction] = &[
    Correction {
        command: &["--seeds 2 "],
        paths: EVERYTHING,
        applies: |released, _| !released.command.starts_with("sweep --"),
        wrong_result: "`--seeds N` ran only the seed N, unless flags built the scenario of a sweep.",
    },
    Correction {
        command: &["false-stat"],
        paths: &["exit 0 to 1", "exit 5 to 1", "seed", "sweep."],
        applies: |_, current| current.code == 1,
        wrong_result: "A script with a false statement passed.",
    },
    Correction {
        command: &[],
        paths: &["exit 0 to 5", "sweep.result", "sweep.notices"],
        applies: |_, current| current.stdout.contains(r#""code":"no-failover""#),
        wrong_result: "A sweep passed although nobody had replaced a lost leader.",
    },
    Correction {
        command: &["--strategy "],
        paths: EVERYTHING,
        applies: |released, _| !released.command.contains("--chaos"),
        wrong_result: "Flags built clients that distorted measurements, and no operator for manual failover.",
    },
    Correction {
        command: &["--benchmark"],
        paths: EVERYTHING,
        applies: |_, _| true,
        wrong_result: "A client that could not resend a request waited for its whole deadline.",
    },
    Correction {
        command: &[],
        paths: &["sweep.rate_", "sweep.measures", "sweep.differences", "sweep.anomalies", "sweep.notices"],
        applies: |_, current| current.stdout.contains(r#""kind":"sweep""#),
        wrong_result: "Some intervals were too narrow, `anomalies` counted one kind in a run, and notes described the clients.",
    },
    Correction {
        command: &["--bin "],
        paths: EVERYTHING,
        applies: |_, _| true,
        wrong_result: "A crash of a node program kept its unsynced writes, because the program had no simulated disk.",
    },
    Correction {
        command: &["catalogue "],
        paths: &["exit 0 to 6", "exit 1 to 6", "exit 5 to 6", "expectation.", "catalogue."],
        applies: |_, current| current.code == 6,
        wrong_result: "A variant with an injected bug, an expected anomaly or a known failure passed although it violated an unlisted invariant.",
    },
    Correction {
        command: &["; run "],
        paths: &["exit 6 to 0", "run.troubles"],
        applies: passes_corrected_scenario,
        wrong_result: "Two built-in scenarios failed by an invariant that their bug is meant to violate.",
    },
    Correction {
        command: &["--chaos"],
        paths: &["exit 5 to 0", "sweep.coverage.warnings"],
        applies: notes_what_faults_rule_out,
        wrong_result: "A search got a warning for a situation that the user's own choice of faults ruled out.",
    },
    Correction {
        command: &["--inject-bug vr-amnesiac-replica-counts"],
        paths: &[
            "exit 0 to 1",
            "campaign.broken",
            "campaign.causes",
            "finding.broken",
            "finding.cause",
            "finding.clean",
            "sweep.broken_guarantees",
            "sweep.result",
        ],
        applies: |released, current| (released.code, current.code) == (0, 1),
        wrong_result: "A search passed although a recovering node had forgotten a view that it had announced.",
    },
];

/// Returns whether a corrected scenario ran by its name, and lost only a violated invariant.
fn passes_corrected_scenario(released: &Output, current: &Output) -> bool {
    let is_corrected = |id: &&str| released.command.contains(&format!("run {id} "));
    let troubles = |output: &Output| -> Vec<Json> {
        let runs = records(&output.stdout, "run");
        runs.iter()
            .filter_map(|run| run["troubles"].as_array())
            .flatten()
            .map(|it| it["trouble"].clone())
            .collect()
    };
    CORRECTED_SCENARIOS.iter().any(is_corrected)
        && troubles(released) == ["broken-invariant"]
        && troubles(current).is_empty()
}

/// Returns whether some rows have a note in place of the warning about unreachable situations, and no other warning differs.
fn notes_what_faults_rule_out(released: &Output, current: &Output) -> bool {
    let warnings = |row: &Json| -> Vec<Json> {
        row["coverage"]["warnings"].as_array().into_iter().flatten().map(|it| it["name"].clone()).collect()
    };
    let mut is_corrected = false;
    for (old, new) in records(&released.stdout, "sweep").iter().zip(&records(&current.stdout, "sweep")) {
        let mut expected = warnings(old);
        if expected != warnings(new) {
            expected.retain(|name| name != "unreachable-situations");
            let mut notices = new["notices"].as_array().into_iter().flatten();
            if expected != warnings(new) || !notices.any(|notice| notice["code"] == "ruled-out-by-faults") {
                return false;
            }
            is_corrected = true;
        }
    }
    // Any warning that remains still fails `--strict`.
    let has_warning = records(&current.stdout, "sweep").iter().any(|row| !warnings(row).is_empty());
    is_corrected && (released.code == current.code || !has_warning)
}

struct Difference {
    /// `exit 0 to 1`, or the kind of a record followed by its fields, as in `run.verdict`.
    path: String,
    released: String,
    current: String,
}

/// Adds the values that the release has printed, and that are missing or different. This build may have further fields.
fn compare_values(path: &str, released: &Json, current: &Json, differences: &mut Vec<Difference>) {
    match (released, current) {
        (Json::Object(fields), Json::Object(_)) => {
            for (name, value) in fields {
                if !UNPROMISED_FIELDS.split(' ').any(|field| field == name) {
                    compare_values(&format!("{path}.{name}"), value, &current[name], differences);
                }
            }
        }
        (Json::Array(items), Json::Array(others)) if items.len() == others.len() => {
            for (item, other) in items.iter().zip(others) {
                compare_values(path, item, other, differences);
            }
        }
        _ if released == current || path == SOURCE_LINE => {}
        _ => differences.push(Difference {
            path: path.to_owned(),
            released: released.to_string(),
            current: current.to_string(),
        }),
    }
}

fn records_by_kind(stdout: &str) -> BTreeMap<String, Vec<Json>> {
    let mut by_kind = BTreeMap::<String, Vec<Json>>::new();
    for record in stdout.lines().filter_map(|line| serde_json::from_str::<Json>(line).ok()) {
        by_kind.entry(record["kind"].as_str().unwrap_or_default().to_owned()).or_default().push(record);
    }
    by_kind
}

fn compare_outputs(released: &Output, current: &Output) -> Vec<Difference> {
    let mut differences = Vec::new();
    let exit = format!("exit {} to {}", released.code, current.code);
    compare_values(&exit, &released.code.into(), &current.code.into(), &mut differences);

    let mut current = records_by_kind(&current.stdout);
    for (kind, records) in records_by_kind(&released.stdout) {
        let others = current.remove(&kind).unwrap_or_default();
        compare_values(&kind, &records.into(), &others.into(), &mut differences);
    }
    differences
}

#[derive(Default, Debug)]
struct Totals {
    compared: u64,
    refused: u64,
    /// The number of commands that each correction has changed.
    corrected: BTreeMap<&'static str, u64>,
    unexplained: u64,
}

/// Runs commands with both binaries, each in a directory of its own.
struct Comparison<'a> {
    released: Shell,
    current: Shell,
    /// The command that has created the files on which later ones work.
    origin: &'a str,
    totals: &'a Mutex<Totals>,
}

impl<'a> Comparison<'a> {
    fn new(program: &Path, origin: &'a str, totals: &'a Mutex<Totals>) -> Self {
        let mut released = Shell::new(program.to_owned(), origin);
        released.is_release = true;
        Self { released, current: Shell::new(standard_executable(), origin), origin, totals }
    }

    /// Returns the output of the release, if that has accepted the command.
    fn run(&self, command: &str) -> Option<Output> {
        let Some(released) = self.released.call(command).ok().filter(|output| output.code != 2) else {
            self.totals.lock().unwrap().refused += 1;
            return None;
        };
        let current = self.current.call(command).unwrap_or_else(|breach| panic!("{}", breach.text));

        let context = format!("{} ; {command} ", self.origin);
        let mut corrected = BTreeSet::new();
        let mut totals = self.totals.lock().unwrap();
        totals.compared += 1;
        let corrections = CORRECTIONS.iter().filter(|correction| {
            correction.command.iter().all(|word| context.contains(word))
                && (correction.applies)(&released, &current)
        });
        for Difference { path, released, current } in compare_outputs(&released, &current) {
            let correction = corrections
                .clone()
                .find(|correction| correction.paths.iter().any(|start| path.starts_with(start)));
            if let Some(correction) = correction {
                corrected.insert(correction.wrong_result);
            } else {
                totals.unexplained += 1;
                println!(
                    "`{path}` differs: {context}\n  released: {released:.300}\n  current:  {current:.300}"
                );
            }
        }
        for wrong_result in corrected {
            *totals.corrected.entry(wrong_result).or_default() += 1;
        }
        Some(released)
    }
}

fn released_path(variable: &str) -> Option<PathBuf> {
    let path = std::env::var_os(variable).map(PathBuf::from);
    if path.is_none() {
        report_skip("only `cargo xtask test \"last release's binary\"` builds the last release");
    }
    path
}

/// Calls `compare` with each item on all cores, and fails if a difference is not a listed correction.
fn compare_all<T: Send>(items: Vec<T>, compare: impl Fn(T, &Mutex<Totals>) + Sync) -> Totals {
    let remaining = Mutex::new(items.into_iter());
    let totals = Mutex::new(Totals::default());
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                while let Some(item) = { || remaining.lock().unwrap().next() }() {
                    compare(item, &totals);
                }
            });
        }
    });

    let totals = totals.into_inner().unwrap();
    println!("{totals:#?}");
    assert_eq!(totals.unexplained, 0, "the messages above list the differences");
    totals
}

#[test]
fn journeys_give_the_results_of_the_last_release() {
    let Some(program) = released_path(PROGRAM_VAR) else { return };
    // The release's executable has no custom strategy.
    let searches = super::selected_seeds().unwrap_or(0..u64::MAX).map(|seed| Journey::draw(seed).search);
    let limit = if super::selected_seeds().is_some() { usize::MAX } else { JOURNEYS.try_into().unwrap() };
    let searches: Vec<String> = searches.filter(|search| !search.contains(CUSTOM)).take(limit).collect();

    let count = searches.len() as u64;
    let totals = compare_all(searches, |search, totals| {
        let search = with_options(&search, "--output jsonl");
        let comparison = Comparison::new(&program, &search, totals);
        if comparison.run(&format!("{search} --out all.jsonl")).is_some() {
            // This build must also read the release's file as the release does.
            comparison.run("merge all.jsonl --strict --output jsonl");
            comparison.current.dir.write("all.jsonl", comparison.released.dir.read("all.jsonl"));
            comparison.run("run all.jsonl --strict --output jsonl");
        }
    });
    assert!(totals.compared >= 2 * count, "the release refuses too much");
}

fn add_scenario_files(directory: &Path, files: &mut Vec<PathBuf>) {
    for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            add_scenario_files(&path, files);
        } else if path.extension().is_some_and(|extension| extension == "json" || extension == "steps") {
            files.push(path);
        }
    }
}

#[test]
fn shipped_scenarios_give_the_results_of_the_last_release() {
    let Some((program, directory)) = released_path(PROGRAM_VAR).zip(released_path(SCENARIOS_VAR)) else {
        return;
    };
    let mut files = Vec::new();
    add_scenario_files(&directory, &mut files);
    files.retain(|file| !file.ends_with("schema.json"));

    let count = files.len() as u64;
    let totals = compare_all(files, |file, totals| {
        let comparison = Comparison::new(&program, "", totals);
        let file = file.display();
        let verified = comparison.run(&format!("catalogue {file} --max-seeds 1 --strict --output jsonl"));
        for record in records(&verified.map(|output| output.stdout).unwrap_or_default(), "expectation") {
            let variant = record["variant"].as_str().unwrap();
            comparison.run(&format!("run {file} --variant {variant} --strict --output jsonl"));
        }
    });
    assert!(count > 100 && totals.compared >= 2 * count, "too few scenarios have run");
}

#[test]
fn corrected_scenarios_differ_from_the_last_release_only_as_listed() {
    let Some(program) = released_path(PROGRAM_VAR) else { return };
    let totals = compare_all(CORRECTED_SCENARIOS.to_vec(), |id, totals| {
        Comparison::new(&program, "", totals).run(&format!("run {id} --output jsonl"));
    });
    assert_eq!(totals.corrected.values().sum::<u64>(), 2);
}

#[test]
fn correction_of_chaos_excuses_only_what_faults_rule_out() {
    let output = |code, warnings: &[&str], note: &str| {
        let warnings: Vec<Json> = warnings.iter().map(|name| json!({ "name": name })).collect();
        let row =
            json!({"v": 1, "kind": "sweep", "coverage": {"warnings": warnings}, "notices": [{"code": note}]});
        Output { command: String::new(), code, stdout: row.to_string(), stderr: String::new() }
    };
    let (unreachable, note) = ("unreachable-situations", "ruled-out-by-faults");
    for (released, current, is_excused) in [
        (output(5, &[unreachable], ""), output(0, &[], note), true),
        (output(5, &[unreachable, "crash"], ""), output(5, &["crash"], note), true),
        (output(5, &[unreachable], ""), output(0, &[], "another"), false),
        (output(5, &[unreachable, "crash"], ""), output(0, &[], note), false),
        (output(5, &[unreachable, "crash"], ""), output(0, &["crash"], note), false),
        (output(5, &[], ""), output(0, &[], note), false),
    ] {
        assert_eq!(notes_what_faults_rule_out(&released, &current), is_excused, "{}", current.stdout);
    }
}

#[test]
fn comparison_with_a_release_notices_every_change_but_text_and_new_fields() {
    let paths = |code: i32, stdout: &str| -> Vec<String> {
        let output = |code, stdout: &str| Output {
            command: String::new(),
            code,
            stdout: stdout.to_owned(),
            stderr: String::new(),
        };
        let released = output(0, r#"{"kind":"run","verdict":"linearizable","troubles":[],"text":"a"}"#);
        compare_outputs(&released, &output(code, stdout))
            .into_iter()
            .map(|difference| difference.path)
            .collect()
    };
    assert!(
        paths(0, r#"{"kind":"run","verdict":"linearizable","troubles":[],"text":"b","new":1}"#).is_empty()
    );
    assert_eq!(paths(1, r#"{"kind":"run","troubles":[1]}"#), ["exit 0 to 1", "run.verdict", "run.troubles"]);
    assert_eq!(paths(0, ""), ["run"]);
}
