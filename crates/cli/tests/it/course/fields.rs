//! Checks that every JSON field and CSV column that the commands write is documented.
//!
//! Programs rely on these outputs, so a new field must not go unexplained. `docs/output-fields.json` has the meanings:
//!
//! ```text
//! "objects": { "sweep": { "about": "The summary of one row of a search.", "fields": { "rate": "The share of …" } } }
//! ```
//!
//! The tests run every command, and look up each field that they write. The tables of `docs/output.md` are generated from
//! those fields, in the order in which they are written, and `UPDATE_EXPECT=1` rewrites them.

mod sample;
mod sweeps;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;

use serde_json::{Value as Json, json};

use super::{files_below, replace_table, root};
use crate::harness::TestDir;
use sample::{Sample, parse_objects};

/// The kind of object whose fields are the metrics that the user selected.
const METRIC_VALUES: &str = "measures";

/// The kinds that only an interrupt, a slow search or a very long run writes.
const RARE_KINDS: [&str; 4] = ["checkpoint", "interrupted", "limit", "progress"];

/// The columns that are named after the field that the sample varies, and after its metric.
const SELECTED_COLUMNS: [&str; 4] = ["loss", "available", "available_low", "available_high"];

/// How the description of a field starts if the keys of its value are data, such as the names of metrics.
const MAP: &str = "A map";

/// The contents of `docs/output-fields.json`.
struct Meanings(Json);

impl Meanings {
    fn load() -> Self {
        Self(sweeps::current_meanings())
    }

    fn of(&self, kind: &str, field: &str) -> Option<&str> {
        let object = self.0["objects"].get(kind)?;
        object["fields"][field].as_str().or(self.0["common"][field].as_str())
    }

    /// Returns the meaning of a column in a CSV file whose lines stand for objects of this kind.
    fn of_column(&self, kind: &str, column: &str) -> Option<&str> {
        // This is the only column whose field in JSON has another name.
        self.of(kind, if column == "seeds" { "judged" } else { column })
    }

    /// Returns whether the columns of a CSV file are all documented as those of summaries, of runs, or of a plot.
    fn cover_columns(&self, header: &str) -> bool {
        let columns = header.split(',').filter(|column| !SELECTED_COLUMNS.contains(column));
        let is_about = |kind| columns.clone().all(|column| self.of_column(kind, column).is_some());
        is_about("sweep")
            || is_about("seed")
            || columns.clone().all(|column| self.0["plot_columns"][column].is_string())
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
    assert!(meanings.cover_columns("variant,loss,seed,verdict"));
    assert!(!meanings.cover_columns("variant,seed,colour"));
    assert!(!meanings.cover_columns("measure,variant,value,rate"));
}

mod slow {
    use super::*;

    #[test]
    fn every_json_field_and_csv_column_is_documented() {
        let (meanings, dir) = (Meanings::load(), TestDir::new());
        let Sample { mut objects, csv_headers, commands, has_programs } = Sample::collect(&dir);

        // A new command or kind must join the sample, or its fields would pass unseen.
        if has_programs {
            let welcome =
                objects.iter().find(|object| object["kind"] == "welcome").expect("a list of commands");
            let names = welcome["commands"].as_array().expect("a list").iter().filter_map(Json::as_str);
            let not_run: Vec<&str> = names.filter(|name| !commands.contains(*name)).collect();
            assert!(not_run.is_empty(), "add these commands to fields/sample.rs: {not_run:?}");

            let documented = meanings.0["objects"].as_object().expect("a map").keys();
            let is_written = |kind: &str| objects.iter().any(|object| object["kind"] == kind);
            let unseen: Vec<&String> =
                documented.filter(|kind| !is_written(kind) && !RARE_KINDS.contains(&kind.as_str())).collect();
            assert!(unseen.is_empty(), "no command in fields/sample.rs writes these kinds: {unseen:?}");
        }

        for file in files_below("crates/cli/tests/golden") {
            objects.extend(parse_objects(&fs::read_to_string(root().join(file)).unwrap_or_default()));
        }
        let missing: BTreeSet<String> =
            objects.iter().flat_map(|object| meanings.undocumented(object)).collect();
        assert!(missing.is_empty(), "describe these fields in docs/output-fields.json: {missing:#?}");

        assert!(csv_headers.len() >= 5, "only these CSV files were written: {csv_headers:?}");
        for (file, header) in &csv_headers {
            assert!(meanings.cover_columns(header), "{file} has an undocumented column: {header}");
        }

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
                let meaning = meanings
                    .of_column(kind, name)
                    .unwrap_or_else(|| panic!("the column `{name}` has no meaning"));
                writeln!(rows, "| `{name}` | {meaning} |").expect("writing to a String cannot fail");
            }
            page = replace_table(&page, table, &rows);
        }
        expect_test::expect_file![path].assert_eq(&page);
    }
}
