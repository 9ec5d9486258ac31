//! Tests of the models of entire stores: etcd, and key-value stores with watches.

mod etcd;
mod watches;

use anachron::check::{Checker, Error, Report, Verdict};
use serde_json::Value as Json;

fn lines(objects: &[Json]) -> String {
    objects.iter().map(|object| object.to_string() + "\n").collect()
}

fn check(objects: &[Json]) -> Result<Report, Error> {
    Checker::new().check_str(&lines(objects))
}

/// Asserts a history's verdict, and returns the text of its report.
#[track_caller]
fn assert_verdict(objects: &[Json], verdict: Verdict) -> String {
    let report = check(objects).unwrap_or_else(|error| panic!("{error}\n{}", lines(objects)));
    assert_eq!(report.verdict(), verdict, "{report}\n{}", lines(objects));
    report.to_string()
}

#[track_caller]
fn assert_anomaly(objects: &[Json], title: &str) {
    let text = assert_verdict(objects, Verdict::Violation);
    assert!(text.lines().next().is_some_and(|line| line.ends_with(title)), "{text}");
}

/// Returns a JSON pointer to `value`, which is at `path`, and to everything in it.
fn pointers(value: &Json, path: &str) -> Vec<String> {
    let mut found = vec![path.to_owned()];
    for (name, member) in value.as_object().into_iter().flatten() {
        found.extend(pointers(member, &format!("{path}/{name}")));
    }
    for (index, element) in value.as_array().into_iter().flatten().enumerate() {
        found.extend(pointers(element, &format!("{path}/{index}")));
    }
    found
}

/// Asserts that a legal history is refused if any of its objects has an unknown field, unless that field is ignored.
fn assert_no_field_is_dropped(history: &[Json]) {
    let mut options = anachron::check::ReadOptions::default();
    options.names = "ignore=unless".parse().unwrap();
    for (index, line) in history.iter().enumerate() {
        for pointer in pointers(line, "") {
            let mut changed = history.to_vec();
            let Some(object) = changed[index].pointer_mut(&pointer).unwrap().as_object_mut() else {
                continue;
            };
            object.insert("unless".to_owned(), 3.into());
            let error = check(&changed).expect_err(&pointer).to_string();
            assert!(error.contains("`unless`"), "{pointer}: {error}");
            Checker::new().read_options(options.clone()).check_str(&lines(&changed)).unwrap().assert();
        }
    }
}
