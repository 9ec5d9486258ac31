//! Checks that every JSON field and CSV column that the commands write is documented.
//!
//! Programs rely on these outputs, so a new field must not go unexplained. `docs/output-fields.json` has the meanings:
//!
//! ```text
//! "objects": { "sweep": { "about": "The summary of one row of a search.", "fields": { "rate": "The share of …" } } }
//! ```
//!
//! The tests run a sample of commands, and look up each field that they write. The tables of `docs/output.md` are generated from
//! those fields, in the order in which they are written, and `UPDATE_EXPECT=1` rewrites them.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;

use serde_json::{Value as Json, json};

use super::{copy_directory, files_below, replace_table, root};
use crate::harness::TestDir;

/// Commands that together write most kinds of object. The golden files add those of the slower commands.
const COMMANDS: &str = "
run lost-acked-write-on-failover --levels --metric messages --trace trace.jsonl
run two-votes-one-term
check docs/course/one-five-one.jsonl --model register --levels --certificate proof.json
check docs/course/one-five-one.jsonl --expect causal
check docs/course/one-five-one.jsonl --print-mapping
check docs/examples/doctors.edn --levels
check missing.jsonl
verify proof.json docs/course/one-five-one.jsonl
sweep --strategy lamport,raft --operations 10 --loss 0,5% --seed-count 2 --metric available --out sweep.jsonl
sweep --strategy single-leader --chaos --seed-count 2 --shard 1/2 --out shard.jsonl
merge sweep.jsonl
compare docs/sweeps/reading.json abd chain --seed-count 1
campaign abd --seed-count 1 --out campaign.jsonl
shrink lost-acked-write-on-failover
explore new-old-inversion-strict-quorum
catalogue deposit-lost --baseline baseline.txt --update-baseline
catalogue lost-acked-write-on-failover --baseline baseline.txt --max-seeds 1 --claims
catalogue broken.steps wrong.steps
matrix abd --seeds 1
list
list --strategies abd
list --modes
list --anomalies
list --metrics
list --regions
list --clocks
list faults
explain quorum
explain lamport-1-5-1
new example
completions bash
artefact paper figures.txt --without-binary
reproduce paper";

/// The files of JSON objects that [`COMMANDS`] write.
const WRITTEN_FILES: [&str; 4] = ["trace.jsonl", "sweep.jsonl", "shard.jsonl", "campaign.jsonl"];

/// The kind of object whose fields are the metrics that the user selected.
const METRIC_VALUES: &str = "measures";

/// How the description of a field starts if the keys of its value are data, such as the names of metrics.
const MAP: &str = "A map";

/// The contents of `docs/output-fields.json`.
struct Meanings(Json);

impl Meanings {
    fn load() -> Self {
        let text = fs::read_to_string(root().join("docs/output-fields.json")).expect("the list of fields");
        Self(serde_json::from_str(&text).expect("JSON"))
    }

    fn of(&self, kind: &str, field: &str) -> Option<&str> {
        let object = self.0["objects"].get(kind)?;
        object["fields"][field].as_str().or(self.0["common"][field].as_str())
    }

    /// Returns the paths of the fields of an object, and of the objects directly in it, that have no meaning.
    fn undocumented(&self, object: &Json) -> Vec<String> {
        let kind = object["kind"].as_str().expect("a kind");
        let mut missing = Vec::new();
        for (field, value) in object.as_object().expect("an object") {
            match self.of(kind, field) {
                None if kind == METRIC_VALUES => {}
                None => missing.push(format!("{kind}.{field}")),
                Some(meaning) if meaning.starts_with(MAP) => {}
                Some(meaning) => {
                    let unnamed = inner_fields(value).filter(|name| !meaning.contains(&format!("`{name}`")));
                    missing.extend(unnamed.map(|name| format!("{kind}.{field}.{name}")));
                }
            }
        }
        missing
    }
}

/// Returns the fields of an object, or of the objects in a list.
fn inner_fields(value: &Json) -> impl Iterator<Item = &String> {
    let elements = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    elements.iter().filter_map(Json::as_object).flat_map(serde_json::Map::keys)
}

fn parse_objects(text: &str) -> Vec<Json> {
    let lines = text.lines().filter(|line| line.starts_with(r#"{"v":1,"kind":"#));
    // A golden file may have a line in which a timing is masked.
    lines.filter_map(|line| serde_json::from_str(line).ok()).collect()
}

/// Runs [`COMMANDS`], and returns the objects that they print or save.
fn written_objects(dir: &TestDir) -> Vec<Json> {
    copy_directory(&root().join("docs"), &dir.path().join("docs"));
    dir.write("figures.txt", "# Figure\nanachron sweep --strategy abd --seeds 0..1\n");
    dir.write("broken.steps", "A jumps").write("wrong.steps", "A writes X=1\nB reads X: returns 2");

    let mut objects = Vec::new();
    // The first line is empty, which stands for `anachron` without a command.
    for command in COMMANDS.lines() {
        let printed = dir.anachron(&format!("--output jsonl {command}")).run().json_objects();
        assert!(!printed.is_empty(), "`anachron {command}` printed nothing");
        objects.extend(printed);
    }
    objects.extend(WRITTEN_FILES.iter().flat_map(|file| parse_objects(&dir.read(file))));
    objects
}

/// Returns the columns of the CSV file that a sweep writes with these further flags.
fn csv_columns(dir: &TestDir, flags: &str) -> Vec<String> {
    dir.anachron(&format!("sweep --strategy abd --seed-count 1 --replace --out rows.csv {flags}"))
        .run()
        .assert_code(0);
    dir.read("rows.csv").lines().next().expect("a header").split(',').map(str::to_owned).collect()
}

/// Returns the fields of the objects of one kind, in the order in which they first occur.
fn fields_of(kind: &str, objects: &[Json]) -> Vec<String> {
    let mut seen = BTreeSet::from(["v", "kind"]);
    let fields = objects.iter().filter(|object| object["kind"] == kind).flat_map(inner_fields);
    fields.filter(|field| seen.insert(field.as_str())).cloned().collect()
}

#[test]
fn every_json_field_and_csv_column_is_documented() {
    let (meanings, dir) = (Meanings::load(), TestDir::new());
    let mut objects = written_objects(&dir);
    for file in files_below("crates/cli/tests/golden") {
        objects.extend(parse_objects(&fs::read_to_string(root().join(file)).unwrap_or_default()));
    }

    let kinds: BTreeSet<&str> = objects.iter().filter_map(|object| object["kind"].as_str()).collect();
    assert!(kinds.len() >= 40, "only these kinds were written: {kinds:?}");
    let missing: BTreeSet<String> = objects.iter().flat_map(|object| meanings.undocumented(object)).collect();
    assert!(missing.is_empty(), "describe these fields in docs/output-fields.json: {missing:#?}");

    let tables = [
        ("run", "run", fields_of("run", &objects)),
        ("expectation", "expectation", fields_of("expectation", &objects)),
        ("catalogue", "catalogue", fields_of("catalogue", &objects)),
        ("csv-summary", "sweep", csv_columns(&dir, "--chaos")),
        ("csv-run", "seed", csv_columns(&dir, "--every-run")),
    ];
    let path = root().join("docs/output.md");
    let mut page = fs::read_to_string(&path).expect("the page on output");
    for (table, kind, fields) in tables {
        let mut rows = String::new();
        // These two have their own paragraphs, because they are in many objects.
        for name in fields.iter().filter(|name| !["notices", "coverage"].contains(&name.as_str())) {
            // This is the only column whose field in JSON has another name.
            let field = if name == "seeds" { "judged" } else { name };
            let meaning =
                meanings.of(kind, field).unwrap_or_else(|| panic!("the column `{name}` has no meaning"));
            writeln!(rows, "| `{name}` | {meaning} |").expect("writing to a String cannot fail");
        }
        page = replace_table(&page, table, &rows);
    }
    expect_test::expect_file![path].assert_eq(&page);
}

/// Covers the kinds that only a rare event or a slow command writes.
#[test]
fn every_kind_in_the_source_is_documented() {
    let meanings = Meanings::load();
    let mut kinds = BTreeSet::new();
    for file in files_below("crates").iter().filter(|file| file.extension().is_some_and(|it| it == "rs")) {
        if file.iter().any(|part| part == "tests") {
            continue;
        }
        let source = fs::read_to_string(root().join(file)).expect("a source file");
        let calls = source.split("jsonl::line(").skip(1);
        let names = calls.filter_map(|call| call.trim_start().strip_prefix('"')?.split('"').next());
        kinds.extend(names.map(str::to_owned));
    }
    assert!(kinds.len() >= 40, "only these kinds were found: {kinds:?}");
    kinds.retain(|kind| meanings.0["objects"].get(kind).is_none());
    assert!(kinds.is_empty(), "describe these kinds in docs/output-fields.json: {kinds:?}");
}

#[test]
fn an_unknown_field_is_reported() {
    let meanings = Meanings::load();
    let run = json!({ "v": 1, "kind": "run", "seed": 1, "colour": "red", "troubles": [{ "text": "", "shade": 2 }] });
    assert_eq!(meanings.undocumented(&run), ["run.colour", "run.troubles.shade"]);
    assert_eq!(meanings.undocumented(&json!({ "kind": "zebra" })), ["zebra.kind"]);
}
