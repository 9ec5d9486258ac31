//! Parses the scenario snippets in the manual.
//!
//! Every JSON block is treated as a scenario or a part of one, with two exceptions: histories in JSON Lines, and blocks
//! marked `<!-- file: PATH -->`, which the commands on their page run (`crates/cli/tests/it/course.rs`).

use std::fs;
use std::path::{Path, PathBuf};

use anachron_scenario::Scenario;

fn markdown_files(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let files = paths.flat_map(|path| if path.is_dir() { markdown_files(&path) } else { vec![path] });
    files.filter(|path| path.extension().is_some_and(|extension| extension == "md")).collect()
}

fn snippets(page: &str) -> Vec<String> {
    let (mut lines, mut previous, mut blocks) = (page.lines(), "", Vec::new());
    while let Some(line) = lines.next() {
        if matches!(line, "```json" | "```jsonc") && !previous.starts_with("<!-- file: ") {
            blocks.push(lines.by_ref().take_while(|line| *line != "```").collect::<Vec<_>>().join("\n"));
        }
        previous = line;
    }
    blocks.retain(|block| !block.lines().all(|line| line.starts_with("{\"") && line.ends_with('}')));
    blocks
}

/// Turns a list of faults or of top-level fields into a scenario, by adding the required fields that it lacks.
fn complete(snippet: &str) -> String {
    if snippet.starts_with("{\n") {
        return snippet.to_owned();
    }
    let fields = if snippet.starts_with('{') {
        format!("\"faults\": [{snippet}\n]")
    } else if snippet.starts_with("\"walkthrough\"") {
        format!("\"variants\": [{{\"name\": \"example\",\n\"strategy\": \"raft\", {snippet}\n}}]")
    } else {
        snippet.to_owned()
    };
    let names = if snippet.contains("\"c1\"") { ["c1", "c2", "c3"] } else { ["A", "B", "C"] };
    let clients =
        names.map(|name| format!(r#"{{"name": "{name}", "operations": [{{"f": "write", "arg": 1}}]}}"#));
    let defaults = [
        ("\"strategy\":", "\"raft\"".to_owned()),
        ("\"duration\":", "\"10s\"".to_owned()),
        ("\"clients\":", format!("[{}]", clients.join(", "))),
    ];
    let has = |key: &str| fields.lines().any(|line| line.starts_with(key));
    // Variants have their own strategies.
    let is_given = |key: &str| has(key) || key == "\"strategy\":" && snippet.starts_with("\"variants\":");
    let missing = defaults.iter().filter(|(key, _)| !is_given(key));
    let missing: String = missing.flat_map(|(key, value)| [*key, value.as_str(), ",\n"]).collect();
    format!("{{{missing}{fields}\n}}")
}

#[test]
fn scenario_snippets_parse() {
    let (mut count, mut failures) = (0, Vec::new());
    for page in markdown_files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs")) {
        for snippet in snippets(&fs::read_to_string(&page).unwrap()) {
            count += 1;
            if let Err(errors) = Scenario::parse(&complete(&snippet)) {
                failures.push(format!("{}:\n{snippet}\n{errors}", page.display()));
            }
        }
    }
    assert!(count > 0, "the manual has snippets");
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

#[test]
fn misspelled_snippet_is_rejected() {
    let parses = |fault: &str| {
        let page = format!("```jsonc\n{{ \"at\": \"1s\", \"{fault}\": \"n1\" }}\n```");
        Scenario::parse(&complete(&snippets(&page)[0])).is_ok()
    };
    assert!(parses("crash"));
    assert!(!parses("crush"));
}
