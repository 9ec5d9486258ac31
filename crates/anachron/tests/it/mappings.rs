//! Tests of mappings, and of how a check accounts for every field of a file.

mod ambiguities;
mod fields;
mod harnesses;
mod languages;
mod layouts;
mod responses;
mod rules;
mod serializers;
mod values;

use anachron::check::{Checker, Error, Verdict};

fn checker(mapping: &str) -> Checker {
    Checker::new().mapping(mapping.parse().unwrap_or_else(|error| panic!("{mapping}\n{error}")))
}

/// Returns the rules of each `--names` in the hints of an error.
fn offered_rules(error: &Error) -> Vec<String> {
    if let Error::Ambiguous(ambiguous) = error {
        return ambiguous.choices.iter().map(|choice| choice.rules.clone()).collect();
    }
    let text = error.to_string();
    let options = text.split("`--names ").skip(1);
    options.map(|rest| rest.split('`').next().unwrap().trim_matches('\'').replace(r"'\''", "'")).collect()
}

/// Returns the rules that are offered for an ambiguous file, each with the verdict that it gives.
fn choices(mapping: &str, text: &str) -> Vec<(String, Verdict)> {
    let error = match checker(mapping).check_str(text) {
        Err(error @ Error::Ambiguous(_)) => error,
        result => panic!("{mapping}\n{text}is not ambiguous: {result:?}"),
    };
    let follow = |rules: String| {
        let report = checker(&format!("{mapping}\n{rules}\n"))
            .check_str(text)
            .unwrap_or_else(|error| panic!("{rules}\n{text}{error}"));
        (rules, report.verdict())
    };
    offered_rules(&error).into_iter().map(follow).collect()
}

/// Returns the verdicts of the readings of an ambiguous file.
fn verdicts(text: &str) -> Vec<Verdict> {
    choices("", text).into_iter().map(|(_, verdict)| verdict).collect()
}

/// Returns the verdict on a file, and requires the same one from the printed mapping. Unless that has an ambiguous field, the
/// check is strict.
fn verdict(mapping: &str, text: &str) -> Verdict {
    let check = |checker: &Checker, mapping: &str| {
        checker.check_str(text).unwrap_or_else(|error| panic!("{mapping}\n{text}\n{error}")).verdict()
    };
    let verdict = check(&checker(mapping), mapping);
    let printed = checker(mapping).infer_mapping(text.as_bytes()).unwrap();
    assert_eq!(
        check(&checker(&printed).strict(!printed.contains("# Ambiguous")), &printed),
        verdict,
        "{printed}\n{text}"
    );
    verdict
}

/// Returns the legal and the illegal history of a template with one `«legal|illegal»`.
fn twins(template: &str) -> [String; 2] {
    let (before, rest) = template.split_once('«').unwrap();
    let (choices, after) = rest.split_once('»').unwrap();
    let (legal, illegal) = choices.split_once('|').unwrap();
    [legal, illegal].map(|choice| format!("{before}{choice}{after}"))
}

/// Checks each entry of a table of titles, mappings and templates in strict mode, and returns the titles and mappings.
fn check_table(table: &str) -> Vec<(&str, &str)> {
    let mut failures = Vec::new();
    let entries = table.split("\n== ").skip(1).map(|entry| {
        let (header, template) = entry.split_once("--\n").unwrap();
        let (title, mapping) = header.split_once('\n').unwrap();
        for (text, expected) in twins(template).iter().zip([Verdict::Pass, Verdict::Violation]) {
            match checker(mapping).strict(true).check_str(text) {
                Ok(report) if report.verdict() == expected => assert_eq!(verdict(mapping, text), expected),
                Ok(report) => failures.push(format!("{title}: expected {expected:?}\n{report}")),
                Err(error) => failures.push(format!("{title}: {error}")),
            }
        }
        (title, mapping)
    });
    let entries = entries.collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    entries
}
