//! Compares this build with the last release: what that accepted has the same exit code and JSON values, apart from [`CORRECTIONS`].
//!
//! `cargo xtask test "last release's binary"` builds the release, and names it and its `scenarios/` in the variables below.
//! Without them, the tests compare a small sample with the outputs that the release has left in [`SAMPLE`].

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use serde_json::{Value as Json, json};

use super::draw::{CUSTOM, Journey, with_options};
use super::shell::{Output, Shell, records, standard_executable};
use crate::harness::cases;

const PROGRAM_VAR: &str = "ANACHRON_RELEASED_PROGRAM";
const SCENARIOS_VAR: &str = "ANACHRON_RELEASED_SCENARIOS";

/// The variable that names a file, to which the release's outputs are appended as a new recording.
const RECORD_VAR: &str = "ANACHRON_RECORD_RELEASE";

/// A directory with a few of the release's `scenarios/`, and its `outputs.jsonl` for those and for a few journeys.
const SAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/release-302b72062/sample");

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

const CORRECTIONS: &[Correction] = &[];

struct Difference {
    /// `exit 0 to 1`, or the kind of a record followed by its fields, as in `run.verdict`.
    path: String,
    released: String,
    current: String,
}

fn is_promised(field: &str) -> bool {
    !UNPROMISED_FIELDS.split(' ').any(|other| other == field)
}

/// Adds the values that the release has printed, and that are missing or different. This build may have further fields.
fn compare_values(path: &str, released: &Json, current: &Json, differences: &mut Vec<Difference>) {
    match (released, current) {
        (Json::Object(fields), Json::Object(_)) => {
            for (name, value) in fields {
                if is_promised(name) {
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

/// The source of the release's outputs.
enum Release {
    Program(PathBuf),
    /// The lines of a file that [`record`] has written.
    Recording(Vec<Json>),
}

impl Release {
    fn find() -> Self {
        if let Some(program) = std::env::var_os(PROGRAM_VAR) {
            return Self::Program(program.into());
        }
        let lines = fs::read_to_string(Path::new(SAMPLE).join("outputs.jsonl")).unwrap();
        Self::Recording(lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect())
    }
}

fn remove_unpromised_fields(value: &mut Json) {
    match value {
        Json::Object(fields) => {
            fields.retain(|name, _| is_promised(name));
            fields.values_mut().for_each(remove_unpromised_fields);
        }
        Json::Array(items) => items.iter_mut().for_each(remove_unpromised_fields),
        _ => {}
    }
}

/// Appends an output of the release to the file that [`RECORD_VAR`] names, if it is set.
fn record(origin: &str, command: &str, output: &Output) {
    let Some(path) = std::env::var_os(RECORD_VAR) else { return };
    let mut records: Json =
        output.stdout.lines().filter_map(|line| serde_json::from_str::<Json>(line).ok()).collect();
    remove_unpromised_fields(&mut records);
    let line = json!({"origin": origin, "command": command, "code": output.code, "records": records});
    let mut file = fs::File::options().create(true).append(true).open(path).unwrap();
    file.write_all(format!("{line}\n").as_bytes()).unwrap();
}

fn recorded_output(recording: &[Json], origin: &str, command: &str) -> Option<Output> {
    let line = recording.iter().find(|line| line["origin"] == origin && line["command"] == command)?;
    let records: Vec<String> = line["records"].as_array()?.iter().map(Json::to_string).collect();
    let code = line["code"].as_i64()?.try_into().ok()?;
    Some(Output { command: command.to_owned(), code, stdout: records.join("\n"), stderr: String::new() })
}

/// Returns each difference between two outputs of a command, with the correction that explains it. `context` has the command.
fn explain<'c>(
    corrections: &'c [Correction],
    context: &str,
    released: &Output,
    current: &Output,
) -> Vec<(Difference, Option<&'c Correction>)> {
    let corrections = corrections.iter().filter(|correction| {
        correction.command.iter().all(|word| context.contains(word))
            && (correction.applies)(released, current)
    });
    let mut explained = Vec::new();
    for difference in compare_outputs(released, current) {
        let correction = corrections
            .clone()
            .find(|correction| correction.paths.iter().any(|start| difference.path.starts_with(start)));
        explained.push((difference, correction));
    }
    explained
}

/// Runs commands with this build and with the release, each in a directory of its own.
struct Comparison<'a> {
    /// The shell of the release's binary. Without one, its outputs are in `recording`.
    released: Option<Shell>,
    recording: &'a [Json],
    current: Shell,
    /// The command that has created the files on which later ones work.
    origin: &'a str,
    totals: &'a Mutex<Totals>,
}

impl<'a> Comparison<'a> {
    fn new(release: &'a Release, origin: &'a str, totals: &'a Mutex<Totals>) -> Self {
        let (released, recording) = match release {
            Release::Program(program) => {
                let mut shell = Shell::new(program.clone(), origin);
                shell.is_release = true;
                (Some(shell), &[][..])
            }
            Release::Recording(lines) => (None, &lines[..]),
        };
        Self { released, recording, current: Shell::new(standard_executable(), origin), origin, totals }
    }

    /// Returns the output of the release, if that has accepted the command.
    fn released_output(&self, command: &str) -> Option<Output> {
        let Some(shell) = &self.released else {
            return recorded_output(self.recording, self.origin, command);
        };
        let output = shell.call(command).ok().filter(|output| output.code != 2)?;
        record(self.origin, command, &output);
        Some(output)
    }

    /// Compares the outputs of a command and returns that of the release, if that has accepted it.
    fn run(&self, command: &str) -> Option<Output> {
        let Some(released) = self.released_output(command) else {
            self.totals.lock().unwrap().refused += 1;
            return None;
        };
        let current = self.current.call(command).unwrap_or_else(|breach| panic!("{}", breach.text));

        let context = format!("{} ; {command} ", self.origin);
        let mut corrected = BTreeSet::new();
        let mut totals = self.totals.lock().unwrap();
        totals.compared += 1;
        for (Difference { path, released, current }, correction) in
            explain(CORRECTIONS, &context, &released, &current)
        {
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

/// Returns the commands with which the journeys start.
fn searches(release: &Release) -> Vec<String> {
    if let Release::Recording(lines) = release {
        let origins = lines.iter().filter_map(|line| line["origin"].as_str()).filter(|it| !it.is_empty());
        return origins.collect::<BTreeSet<_>>().into_iter().map(str::to_owned).collect();
    }
    // The release's executable has no custom strategy.
    let searches = super::selected_seeds().unwrap_or(0..u64::MAX).map(|seed| Journey::draw(seed).search);
    let limit = if super::selected_seeds().is_some() { usize::MAX } else { JOURNEYS.try_into().unwrap() };
    let searches = searches.filter(|search| !search.contains(CUSTOM)).take(limit);
    searches.map(|search| with_options(&search, "--output jsonl")).collect()
}

#[test]
fn journeys_give_the_results_of_the_last_release() {
    let release = Release::find();
    let searches = searches(&release);

    let count = searches.len() as u64;
    let totals = compare_all(searches, |search, totals| {
        let comparison = Comparison::new(&release, &search, totals);
        if comparison.run(&format!("{search} --out all.jsonl")).is_some() {
            comparison.run("merge all.jsonl --strict --output jsonl");
            // This build must also read the release's file as the release does.
            if let Some(released) = &comparison.released {
                comparison.current.dir.write("all.jsonl", released.dir.read("all.jsonl"));
            }
            comparison.run("run all.jsonl --strict --output jsonl");
        }
    });
    assert!(count > 0 && totals.compared >= 2 * count, "the release refuses too much");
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
    let release = Release::find();
    let directory =
        std::env::var_os(SCENARIOS_VAR).map_or(Path::new(SAMPLE).join("scenarios"), PathBuf::from);
    let mut files = Vec::new();
    add_scenario_files(&directory, &mut files);
    files.retain(|file| !file.ends_with("schema.json"));

    let count = files.len() as u64;
    let totals = compare_all(files, |file, totals| {
        let comparison = Comparison::new(&release, "", totals);
        // A recording must not depend on where the file is.
        let text = fs::read(&file).unwrap();
        let file = file.file_name().unwrap().to_str().unwrap();
        for shell in comparison.released.iter().chain([&comparison.current]) {
            shell.dir.write(file, &text);
        }

        let verified = comparison.run(&format!("catalogue {file} --max-seeds 1 --strict --output jsonl"));
        for record in records(&verified.map(|output| output.stdout).unwrap_or_default(), "expectation") {
            let variant = record["variant"].as_str().unwrap();
            comparison.run(&format!("run {file} --variant {variant} --strict --output jsonl"));
        }
    });
    assert!(count >= cases(5, 100) && totals.compared >= 2 * count, "too few scenarios have run");
}

fn output(code: i32, stdout: &str) -> Output {
    Output { command: String::new(), code, stdout: stdout.to_owned(), stderr: String::new() }
}

#[test]
fn correction_excuses_only_its_commands_and_paths() {
    let corrections = [Correction {
        command: &["--chaos"],
        paths: &["exit 0 to"],
        applies: |_, current| current.code == 1,
        wrong_result: "A violation passed.",
    }];
    let excused = |command: &str, code: i32| -> Vec<bool> {
        let released = output(0, r#"{"kind":"run","messages":1}"#);
        let current = output(code, r#"{"kind":"run","messages":2}"#);
        explain(&corrections, command, &released, &current).iter().map(|(_, it)| it.is_some()).collect()
    };
    assert_eq!(excused("run --chaos", 1), [true, false]);
    assert_eq!(excused("run --chaos", 5), [false, false]);
    assert_eq!(excused("run", 1), [false, false]);
}

#[test]
fn comparison_with_a_release_notices_every_change_but_text_and_new_fields() {
    let paths = |code: i32, stdout: &str| -> Vec<String> {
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
