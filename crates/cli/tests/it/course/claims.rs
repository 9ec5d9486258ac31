//! Checks what the course's prose says about its runs: its comparisons and its quotations.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use serde_json::Value as Json;

use super::{markdown_files, root};

/// The value of each setting of a variant, by its path.
type Settings = BTreeMap<String, String>;

/// The fields of a variant that do not affect its run.
const DESCRIPTIONS: [&str; 5] = ["name", "title", "result", "expect", "walkthrough"];

/// Options that form one choice together with another option.
const PARTS: [(&str, &str); 2] = [("followers", "replication"), ("w", "r")];

fn chapters() -> impl Iterator<Item = (String, String)> {
    let files = markdown_files(&["docs/course"]).into_iter();
    let names = files.filter_map(|path| Some(path.file_name()?.to_str()?.to_owned()));
    names.filter(|name| name.starts_with(|c: char| c.is_ascii_digit())).map(|name| {
        let text = fs::read_to_string(root().join("docs/course").join(&name)).expect("a chapter");
        (name, text)
    })
}

fn flatten(path: &str, json: &Json, settings: &mut Settings) {
    match json.as_object() {
        Some(fields) => {
            for (name, field) in fields {
                flatten(&format!("{path}.{name}"), field, settings);
            }
        }
        None => drop(
            settings.insert(path.to_owned(), json.as_str().map_or_else(|| json.to_string(), str::to_owned)),
        ),
    }
}

/// Returns the settings with which `anachron run ARGUMENTS` runs.
fn settings(arguments: &[&str]) -> Settings {
    let text =
        fs::read_to_string(root().join(format!("scenarios/{}.json", arguments[0]))).expect("a scenario");
    let scenario: Json = serde_json::from_str(&text).expect("JSON");
    let values =
        |flag: &'static str| arguments.windows(2).filter(move |pair| pair[0] == flag).map(|pair| pair[1]);
    let mut variants = scenario["variants"].as_array().expect("variants").iter().enumerate();
    let (index, variant) = variants
        .find(|(_, variant)| values("--variant").all(|name| variant["name"] == name))
        .expect("the variant exists");
    let mut settings = Settings::new();
    for (name, field) in variant.as_object().expect("an object") {
        if !DESCRIPTIONS.contains(&name.as_str()) {
            flatten(name, field, &mut settings);
        }
    }
    for (path, value) in values("--set").filter_map(|assignment| assignment.split_once('=')) {
        settings.insert(path.trim_start_matches(&format!("variants.{index}.")).to_owned(), value.to_owned());
    }
    for (flag, path) in [("--seed", "seed"), ("--inject-bug", "injected bug")] {
        settings.extend(values(flag).map(|value| (path.to_owned(), value.to_owned())));
    }
    settings
}

/// Returns the choices in which two runs differ. Replacing the strategy is one choice, whatever its options and the operator
/// commands that it needs.
fn differences(first: &Settings, second: &Settings) -> BTreeSet<String> {
    let is_replaced = first["strategy.name"] != second["strategy.name"];
    let is_part_of_strategy = |path: &str| path.starts_with("strategy.") || path == "operator";
    let paths = first.keys().chain(second.keys()).filter(|&path| first.get(path) != second.get(path));
    let options = paths.map(|path| {
        if is_replaced && is_part_of_strategy(path) {
            "strategy"
        } else {
            path.trim_start_matches("strategy.options.")
        }
    });
    options
        .map(|name| PARTS.iter().find(|(part, _)| *part == name).map_or(name, |(_, whole)| whole).to_owned())
        .collect()
}

/// Returns the runs of a page that differ in several choices from the scenario's default and from each earlier run of it. A reader
/// cannot tell which of those choices explains the result.
fn confounded_runs(page: &str) -> Vec<&str> {
    let mut earlier: BTreeMap<String, Vec<Settings>> = BTreeMap::new();
    let commands = page.lines().filter_map(|line| line.strip_prefix("$ anachron run "));
    // A script has no variants to compare.
    let commands = commands.filter(|command| command.strip_suffix(".steps").is_none());
    let is_confounded = |command: &&str| {
        let arguments: Vec<&str> = command.split_whitespace().collect();
        let runs = earlier.entry(arguments[0].to_owned()).or_insert_with(|| vec![settings(&arguments[..1])]);
        let run = settings(&arguments);
        let is_confounded = runs.iter().all(|other| differences(other, &run).len() > 1);
        runs.push(run);
        is_confounded
    };
    commands.filter(is_confounded).collect()
}

/// Returns the text that a sentence about "the output" quotes, but that none of the page's code blocks contains.
fn misquotations(page: &str) -> Vec<String> {
    let part = |start| {
        page.split("\n```")
            .skip(start)
            .step_by(2)
            .flat_map(str::split_whitespace)
            .collect::<Vec<_>>()
            .join(" ")
    };
    // Bold text is a term that is being defined, and italic text is quoted.
    let (prose, output) = (part(0).replace("**", ""), part(1));
    let sentences = prose.split(". ").filter(|sentence| {
        ["the output", "this output", "terminal output"]
            .iter()
            .any(|words| sentence.to_lowercase().contains(words))
    });
    let quotations =
        sentences.flat_map(|sentence| ['"', '`', '*'].map(|mark| sentence.split(mark).skip(1).step_by(2)));
    quotations.flatten().filter(|quotation| !output.contains(quotation)).map(str::to_owned).collect()
}

#[test]
fn each_comparison_changes_one_thing() {
    for (name, page) in chapters() {
        assert_eq!(confounded_runs(&page), [""; 0], "{name}");
    }
    let page = "$ anachron run deposed-leader-reads --variant raft-read-index\n";
    assert_eq!(confounded_runs(page).len(), 1, "this variant also enables pre-vote and check-quorum");
    let page = "$ anachron run lock-granted-twice --variant raft\n";
    assert_eq!(confounded_runs(page).len(), 1, "this variant also has another seed");
}

#[test]
fn quoted_output_is_in_the_output() {
    for (name, page) in chapters() {
        assert_eq!(misquotations(&page), [""; 0], "{name}");
    }
    let page = |words: &str| {
        format!("\n```console\nw1 reported a failure\n```\nIt fails (\"{words}\" in the output).")
    };
    assert_eq!(misquotations(&page("w1 rejected")), ["w1 rejected"]);
    assert_eq!(misquotations(&page("w1 reported")), [""; 0]);
}
