//! Loading and modifying scenarios.
#![cfg(feature = "simulation")]

use std::path::Path;

use anachron::scenarios::{self, CATALOGUE, Change, Error, Source, Suggestion, quote, quote_path};
use anachron_report::Style;

#[test]
fn built_in_scenarios_are_ordered_by_number_and_named_after_their_files() {
    let key = |built_in: &scenarios::BuiltIn| {
        let scenario = built_in.scenario().unwrap_or_else(|errors| panic!("{}: {errors}", built_in.id));
        assert_eq!(scenario.id, built_in.id);
        (scenario.number.unwrap_or(u32::MAX), scenario.id)
    };
    let order: Vec<_> = CATALOGUE.iter().map(key).collect();
    assert!(order.len() > 60 && order.is_sorted(), "{order:?}");
}

#[test]
fn an_unknown_name_gets_a_suggestion() {
    let suggestion = |name| match Source::load(name) {
        Err(Error::NotFound { suggestion, .. }) => suggestion,
        other => panic!("{other:?}"),
    };
    assert_eq!(suggestion("lamport-151"), Some(Suggestion::Scenario("lamport-1-5-1")));
    assert_eq!(suggestion("lost-acked-write"), Some(Suggestion::Scenario("lost-acked-write-on-failover")));
    assert_eq!(suggestion("stale-read"), Some(Suggestion::Anomaly("stale-read")));
    assert_eq!(suggestion("raft"), Some(Suggestion::Strategy("raft")));
    assert_eq!(suggestion("zebra"), None);
}

#[test]
fn an_injected_bug_survives_later_changes() {
    let bugs = ["sl-promote-any".to_owned()];
    let source = Source::load("lost-acked-write-on-failover").unwrap().with_changes(&[], &bugs).unwrap();
    let source = source.with_changes(&[Change::new("duration", "200ms")], &[]).unwrap();
    assert_eq!(source.variant(None).unwrap().strategy.weakenings, bugs);
    let raft = source.variant(Some("raft")).unwrap();
    assert!(matches!(source.experiment(raft), Err(Error::UnknownBug { .. })));
}

#[cfg(unix)]
#[test]
fn words_are_quoted_for_a_posix_shell() {
    for (word, quoted) in [
        ("a/b-c.json", "a/b-c.json"),
        ("it's.json", r"'it'\''s.json'"),
        ("", "''"),
        ("a b", "'a b'"),
        ("bell\u{7}\n1'", r"$'bell\007\0121\''"),
        ("naïve", "'naïve'"),
    ] {
        assert_eq!(quote(word.as_ref(), Style::default()), quoted);
    }
    let ascii = Style { ascii: true, ..Style::default() };
    assert_eq!(quote("naïve".as_ref(), ascii), r"$'na\303\257ve'");
    assert_eq!(quote_path(Path::new("--help.json"), ascii), "./--help.json");
    assert_eq!(quote_path(Path::new("-"), ascii), "-");
}

#[test]
fn a_built_in_scenario_has_its_path_in_the_repository() {
    for (id, directory) in [
        (CATALOGUE[0].id, "scenarios"),
        (scenarios::INJECTED_BUGS[0].id, "scenarios/weakenings"),
        (scenarios::PUBLISHED[0].id, "scenarios/published"),
    ] {
        assert_eq!(Source::load(id).unwrap().file, format!("{directory}/{id}.json"));
    }
}
