//! Checks that the manual stays short, and that what it repeats agrees with the original.
//!
//! A sentence that stands in two places tends to become false in one of them. For example, Concepts repeats twelve definitions of the
//! glossary, so its table is generated from there. `UPDATE_EXPECT=1` rewrites it.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use super::{links, markdown_files, replace_table, root};
use crate::harness::anachron;

/// The terms that a reader needs in the first week, in the order of Concepts.
const FIRST_TERMS: [&str; 12] = [
    "scenario",
    "script",
    "strategy",
    "variant",
    "seed",
    "history",
    "verdict",
    "anomaly",
    "sweep",
    "chaos",
    "shrinking",
    "catalogue",
];

/// The pages in `docs/` that a command generates.
const GENERATED: [&str; 2] = ["docs/catalogue.md", "docs/strategies.md"];

fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(root().join(path)).expect("a page")
}

fn word_count(path: impl AsRef<Path>) -> usize {
    read(path).split_whitespace().count()
}

/// Returns the numbers in a text, each rounded to two significant digits, as the README gives them.
fn figures(text: &str) -> Vec<String> {
    let words = text.split_whitespace().map(|word| word.replace([',', '*', '%'], ""));
    let numbers = words.filter_map(|word| word.trim_end_matches('.').parse::<f64>().ok());
    numbers.map(|number| format!("{number:.1e}")).collect()
}

#[test]
fn manual_and_readme_are_short() {
    let mut pages = markdown_files(&["docs"]);
    pages.retain(|page| !GENERATED.iter().any(|generated| page == Path::new(generated)));
    let words: usize = pages.iter().map(word_count).sum();
    assert!(pages.len() <= 25 && words <= 52_000, "the manual has {} pages and {words} words", pages.len());
    assert!(word_count("README.md") <= 900, "the README has {} words", word_count("README.md"));
}

#[test]
fn concepts_has_the_definitions_of_the_glossary() {
    let glossary = read("docs/course/glossary.md");
    let mut rows = String::new();
    for term in FIRST_TERMS {
        let definition = glossary.lines().find_map(|line| {
            let mut cells = line.strip_prefix("| ")?.split(" | ");
            let main_term = cells.next()?.split(", ").next()?;
            if main_term == term { cells.next() } else { None }
        });
        let definition = definition.unwrap_or_else(|| panic!("the glossary lacks `{term}`"));
        writeln!(rows, "| {term} | {definition} |").expect("writing to a String cannot fail");

        let explained = anachron(&format!("explain {term} --output jsonl")).run().json_objects();
        assert_eq!(explained[0]["text"], definition.replace(['*', '`'], ""));
    }
    let page = replace_table(&read("docs/concepts.md"), "terms", &rows);
    expect_test::expect_file![root().join("docs/concepts.md")].assert_eq(&page);
}

#[test]
fn every_metric_is_in_the_manual() {
    let page = read("docs/metrics.md");
    let metrics = anachron("list --metrics --output jsonl").run().json_objects();
    assert!(metrics.len() > 20);
    for name in metrics.iter().filter_map(|metric| metric["name"].as_str()) {
        assert!(page.contains(&format!("`{name}`")), "docs/metrics.md does not name `{name}`");
    }
}

#[test]
fn readme_figures_are_in_their_reports() {
    let readme = read("README.md");
    let mut count = 0;
    for row in readme.lines().filter(|line| line.starts_with('|') && line.contains("](reports/")) {
        let link = links(row).next().expect("a link");
        let report = read(link.split('#').next().unwrap_or(link));
        let known = figures(&report);
        for figure in figures(row) {
            assert!(known.contains(&figure), "{link} does not have the README's figure {figure}");
            count += 1;
        }
    }
    assert!(count >= 5, "only {count} figures were found");
}

#[test]
fn ci_runs_the_commands_of_the_readme() {
    let (readme, script) = (read("README.md"), read(".ci/run"));
    let lines = readme.lines().skip_while(|line| *line != "```sh").skip(1).take_while(|line| *line != "```");
    let commands: Vec<&str> = lines.filter_map(|line| line.split('#').next()).map(str::trim).collect();
    assert_eq!(commands.len(), 2);
    for command in commands {
        assert!(script.lines().any(|line| line.starts_with(command)), ".ci/run does not run `{command}`");
    }
}
