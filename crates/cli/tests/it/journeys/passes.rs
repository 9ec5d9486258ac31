//! The eighth law: if a command exits with 0, none of its outputs reports a failure or an unmet statement.
//!
//! The exit code comes from the levels of a command's notices, so those alone would prove nothing. This module also reads what a
//! user sees: the verdicts and counts in JSON, the marks and sentences of the text, the elements of JUnit and the headline of a
//! report. What may be reported all the same follows only from the words that were typed:
//!
//! | Command | May report |
//! |-|-|
//! | A shard, `compare` and `mutants` | Any result of a run |
//! | One with `--expect not-linearizable` or a scenario that lists violated invariants, `shrink`, `catalogue` and `matrix` | A violation and its symptoms |
//! | A campaign, and a run that `--chaos` has drawn | A history that is not linearizable, since a mode may promise less |
//!
//! A command that opens the file of a search may report what that search may, but `merge` is no shard.

use std::fs;
use std::path::Path;

use serde_json::Value as Json;

use super::outputs::{all_strings, page_data};
use super::shell::{Output, Shell, standard_executable};

/// What the outputs of a command that passes may report. Each variant includes the earlier ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Excuse {
    Nothing,
    WeakHistories,
    Violations,
    AnyResult,
}

/// The sentences by which every format says that a script is wrong, or that a part of a run or search is missing.
const UNMET: [&str; 4] =
    ["the script states `", "reached its step limit", "stopped at its limit", "the sweep is unfinished"];

/// Returns whether a word names a built-in scenario that expects an invariant to be violated.
fn lists_violated_invariants(word: &str) -> bool {
    anachron::scenarios::built_in(word).is_some_and(|built_in| {
        built_in.scenario().unwrap().variants.iter().any(|variant| !variant.expect.violates.is_empty())
    })
}

impl Excuse {
    /// Returns the excuse of a command line. `origin` is the search whose files it may open.
    fn of(command: &str, origin: &str) -> Self {
        let words: Vec<&str> = command.split([' ', '=']).collect();
        let name = words.iter().find(|word| !word.contains("anachron") && **word != "custom-cli");
        let name = name.copied().unwrap_or_default();
        let mentions = |text: &str| command.contains(text) || origin.contains(text);
        if words.contains(&"--shard") || ["compare", "mutants"].contains(&name) {
            Self::AnyResult
        } else if mentions("--expect not-linearizable")
            || words.iter().copied().chain(origin.split(' ')).any(lists_violated_invariants)
            || ["shrink", "catalogue", "matrix"].contains(&name)
        {
            Self::Violations
        } else if mentions("campaign") || name == "run" && mentions("--chaos") {
            Self::WeakHistories
        } else {
            Self::Nothing
        }
    }
}

/// The failures that have been found in the outputs of one command.
struct Reading {
    excuse: Excuse,
    failures: Vec<String>,
}

impl Reading {
    /// Records a failure, unless the command has the excuse that it `needs`.
    fn add(&mut self, needs: Excuse, place: &str, what: &str) {
        if self.excuse < needs {
            self.failures.push(format!("{place} reports {what:.120}"));
        }
    }

    fn read_sentences(&mut self, place: &str, text: &str) {
        let unwrapped = text.split_whitespace().collect::<Vec<_>>().join(" ");
        for sentence in UNMET.into_iter().filter(|sentence| unwrapped.contains(sentence)) {
            self.add(Excuse::AnyResult, place, sentence);
        }
    }

    fn read_headline(&mut self, place: &str, line: &str) {
        let Some((mark, rest)) = line.split_once(' ') else { return };
        let is_cross = ["✗", "X"].contains(&mark);
        if is_cross && rest.starts_with("NOT LINEARIZABLE") && !rest.starts_with("NOT LINEARIZABLE in ") {
            self.add(Excuse::WeakHistories, place, line);
        } else if is_cross && !rest.starts_with("FAILED") && !rest.contains(" runs") {
            self.add(Excuse::Violations, place, line);
        } else if is_cross || mark == "?" {
            self.add(Excuse::AnyResult, place, line);
        }
    }

    fn read_record(&mut self, place: &str, record: &Json) {
        let kind = record["kind"].as_str().unwrap_or_default();
        let is_set = |field: &str| match &record[field] {
            Json::Array(items) => !items.is_empty(),
            value => value.as_u64() > Some(0) || *value == true,
        };
        let fields: &[(&str, Excuse)] = match kind {
            "run" | "seed" => &[("troubles", Excuse::Violations)],
            "sweep" | "campaign" => &[
                ("violations", Excuse::WeakHistories),
                ("no_pass_without_violation", Excuse::AnyResult),
                ("broken_guarantees", Excuse::AnyResult),
                ("broken", Excuse::AnyResult),
                ("undecided", Excuse::AnyResult),
            ],
            "catalogue" => &[("missed", Excuse::AnyResult), ("undecided", Excuse::AnyResult)],
            _ => &[],
        };
        for &(field, needs) in fields.iter().filter(|(field, _)| is_set(field)) {
            self.add(needs, place, &format!("`{kind}.{field}`"));
        }

        if ["run", "seed", "verdict"].contains(&kind) {
            match record["verdict"].as_str() {
                Some("not-linearizable") => self.add(Excuse::WeakHistories, place, "a violation"),
                Some("undecided") => self.add(Excuse::AnyResult, place, "an undecided history"),
                _ => {}
            }
        }
        if kind == "limit" && record["of"] == "steps" {
            self.add(Excuse::Violations, place, "a run that was cut short");
        }
        for notice in record["notices"].as_array().into_iter().flatten() {
            if notice["level"] == "failure" {
                self.add(Excuse::AnyResult, place, &notice["text"].to_string());
            }
        }
    }

    /// Reads text or JSON Lines.
    fn read_lines(&mut self, place: &str, text: &str) {
        self.read_sentences(place, text);
        for line in text.lines() {
            match serde_json::from_str::<Json>(line) {
                Ok(record) => self.read_record(place, &record),
                Err(_) => self.read_headline(place, line),
            }
        }
    }

    fn read_errors(&mut self, stderr: &str) {
        self.read_sentences("standard error", stderr);
        for line in stderr.lines() {
            if line.contains("cannot write") {
                // Nothing excuses a failed write.
                self.failures.push(format!("standard error reports {line}"));
            } else if line.starts_with("error: ") || line.starts_with("::error") {
                self.add(Excuse::AnyResult, "standard error", line);
            }
        }
    }

    fn read_junit(&mut self, xml: &str) {
        self.read_sentences("JUnit", xml);
        for element in ["<failure", "<error"].into_iter().filter(|element| xml.contains(element)) {
            self.add(Excuse::AnyResult, "JUnit", element);
        }
    }

    fn read_report(&mut self, html: &str) {
        if let Some((_, headline)) = html.split_once("<div class=\"still\"><h1>") {
            self.read_headline("the report", headline.split('<').next().unwrap());
        }

        // The other tabs of a run's report show variants that the exit code is not about.
        let data = page_data(html);
        let open = data["open"].as_u64().map(|index| &data["views"][usize::try_from(index).unwrap()]);
        if let Some(status) = open.and_then(|view| view["status"].as_str()) {
            self.read_headline("the report", status);
        }
        self.read_sentences("the report", &all_strings(open.unwrap_or(&data)));
    }
}

/// Returns a description of each failure that a command reports although it has passed. Its files are in `directory`.
pub(super) fn reported_failures(output: &Output, origin: &str, directory: &Path) -> Vec<String> {
    if output.code != 0 {
        return Vec::new();
    }
    let mut reading = Reading { excuse: Excuse::of(&output.command, origin), failures: Vec::new() };
    reading.read_lines("standard output", &output.stdout);
    reading.read_errors(&output.stderr);

    let words: Vec<&str> = output.command.split_whitespace().collect();
    for pair in words.windows(2) {
        let Ok(text) = fs::read_to_string(directory.join(pair[1])) else { continue };
        match (pair[0], pair[1].rsplit('.').next()) {
            ("--junit", _) => reading.read_junit(&text),
            ("--report", Some("html")) => reading.read_report(&text),
            ("--out" | "--resume", Some("jsonl")) => reading.read_lines("the sweep file", &text),
            _ => {}
        }
    }
    reading.failures
}

/// Runs a command, and returns the places that report a failure if its exit code is replaced with 0.
fn places_if_passed(shell: &Shell, command: &str, code: i32) -> Vec<String> {
    let output = shell.call(command).unwrap_or_else(|breach| panic!("{}", breach.text));
    assert_eq!(output.code, code, "{command}: {}", output.stderr);

    let failures = reported_failures(&Output { code: 0, ..output }, "", shell.dir.path());
    let mut places: Vec<String> =
        failures.iter().map(|failure| failure.split(" reports ").next().unwrap().to_owned()).collect();
    places.dedup();
    places
}

#[test]
fn law_of_passes_finds_a_failure_in_every_output() {
    let shell = Shell::new(standard_executable(), "");
    let outputs = "--operations 6 --seeds 8 --junit j.xml --report r.html --out s.jsonl --replace";
    for format in ["human", "jsonl"] {
        let sweep = |strategy| format!("sweep --strategy {strategy} {outputs} --output {format}");
        assert_eq!(
            places_if_passed(&shell, &sweep("lamport-one"), 1),
            ["standard output", "JUnit", "the report", "the sweep file"]
        );
        assert_eq!(places_if_passed(&shell, &sweep("abd"), 0), [""; 0]);
    }

    assert_eq!(
        places_if_passed(&shell, "run false-statement.steps --small --report r.html", 1),
        ["standard output", "standard error", "the report"]
    );
    let other_strategy = "run false-statement.steps --strategy abd --small --report r.html";
    assert_eq!(places_if_passed(&shell, other_strategy, 0), [""; 0]);
}

#[test]
fn law_of_passes_excuses_only_what_was_typed() {
    let violation = r#"{"kind":"sweep","violations":1}"#;
    let broken = r#"{"kind":"sweep","broken_guarantees":1}"#;
    let unwritten = "error: cannot write `a.svg`";
    for (command, origin, stdout, stderr, is_lawful) in [
        ("merge s.jsonl", "sweep --shard 1/1", violation, "", false),
        ("sweep --shard 1/2", "", violation, "", true),
        ("sweep --shard 1/2", "", "", unwritten, false),
        ("merge s.jsonl", "sweep --expect not-linearizable", violation, "", true),
        ("merge s.jsonl", "campaign lamport", violation, "", true),
        ("merge s.jsonl", "campaign lamport", broken, "", false),
        ("compare", "", broken, "", true),
    ] {
        let [command, stdout, stderr] = [command, stdout, stderr].map(str::to_owned);
        let output = Output { command, code: 0, stdout, stderr };
        let failures = reported_failures(&output, origin, Path::new("missing"));
        assert_eq!(failures.is_empty(), is_lawful, "{}: {failures:?}", output.command);
    }
}
