//! Tests of the `watch` model.

use std::collections::BTreeMap;

use anachron::check::{Checker, Verdict};
use anachron_checker::testing::{TestRng, cases};
use serde_json::{Value as Json, json};

use super::{assert_anomaly, assert_no_field_is_dropped, assert_verdict, check, lines};

/// Returns writes of 1 to 4, at revisions 10 to 40, followed by one client's watch operations.
fn history(watches: &[(&str, Json, &[i64])], has_revisions: bool) -> Vec<Json> {
    let key = |value: i64| if value % 2 == 0 { "x" } else { "y" };
    let revision = |value: i64| has_revisions.then_some(10 * value);
    let writes = (1..=4).map(|value| {
        json!({"client": 0, "key": key(value), "f": "write", "arg": value, "revision": revision(value), "call": 2 * value, "return": 2 * value + 1})
    });
    let watches = watches.iter().zip(20..).map(|((f, arg, values), at)| {
        let events: Json = values
            .iter()
            .map(|&value| json!({"key": key(value), "value": value, "revision": revision(value)}))
            .collect();
        json!({"client": 1, "f": f, "arg": arg, "ret": events, "call": at, "return": at})
    });
    writes.chain(watches).collect()
}

#[test]
fn events_are_ordered_unique_and_complete() {
    for has_revisions in [false, true] {
        let with = |first, next| {
            history(&[("watch", Json::Null, first), ("watch-next", Json::Null, next)], has_revisions)
        };
        assert_verdict(&with(&[2], &[3]), Verdict::Pass);
        assert_anomaly(&with(&[1, 3], &[2]), "out of order");
        assert_anomaly(&with(&[1, 2], &[2]), "duplicate event");
        assert_anomaly(&with(&[1, 2], &[4]), "missing event");
        assert_anomaly(&with(&[4], &[5]), "wrong event");
    }
}

#[test]
fn a_resumed_watch_starts_where_it_asked_to() {
    let with = |values| history(&[("watch", json!({"after": 20}), values)], true);
    assert_no_field_is_dropped(&with(&[3, 4]));
    assert_anomaly(&with(&[4]), "missing event");
    assert_anomaly(&with(&[2, 3]), "wrong event");
    for (revision, verdict) in [(39, Verdict::Pass), (40, Verdict::Violation)] {
        let mut history = with(&[3]);
        history[4]["ret"].as_array_mut().unwrap().push(json!({"progress": revision}));
        assert_verdict(&history, verdict);
    }
}

#[test]
fn extra_fields_of_a_write_are_interpreted_or_refused() {
    let with = |name: &str, value| {
        let mut history = history(&[("watch", Json::Null, &[1, 3])], false);
        history[1][name] = value;
        history
    };
    assert_verdict(&with("error", json!("timeout")), Verdict::Pass);
    assert_verdict(&with("request_id", json!("r2")), Verdict::Violation);
    assert!(check(&with("prev", Json::Null)).is_err());
    assert!(check(&with("metadata", json!({"if_absent": true}))).is_err());
}

/// Returns a sequential history as JSON Lines, CSV, and Jepsen's events in JSON and EDN.
fn formats(history: &[Json]) -> [String; 4] {
    let columns = ["client", "key", "f", "arg", "ret", "revision", "call", "return"];
    let cell = |value: &Json| match value {
        Json::Null => String::new(),
        Json::String(text) => text.clone(),
        Json::Number(number) => number.to_string(),
        other => format!("\"{}\"", other.to_string().replace('"', "\"\"")),
    };
    let rows: String =
        history.iter().map(|line| columns.map(|name| cell(&line[name])).join(",") + "\n").collect();
    let events = history.iter().flat_map(|line| {
        [("invoke", "arg"), ("ok", "ret")].map(|(kind, value)| {
            json!({"process": line["client"], "type": kind, "f": line["f"], "key": line["key"], "value": line[value], "revision": line["revision"]})
        })
    });
    let events = lines(&events.collect::<Vec<_>>());
    let edn = events.replace("{\"", "{:").replace(",\"", " :").replace("\":", " ").replace("null", "nil");
    [lines(history), columns.join(",") + "\n" + &rows, events, edn]
}

#[test]
fn a_changed_event_is_a_violation_in_every_format() {
    for seed in 0..cases(100) {
        let mut rng = TestRng::new(seed);
        let (mut values, has_revisions) = ([1, 2, 3, 4], rng.permille(500));
        for verdict in [Verdict::Pass, Verdict::Violation] {
            for text in formats(&history(&[("watch", json!({"from": 0}), &values)], has_revisions)) {
                assert_eq!(Checker::new().check_str(&text).expect(&text).verdict(), verdict, "{text}");
            }
            values[rng.index(4)] += 1 + rng.below_i64(3);
        }
    }
}

/// Tries every order of the `rest` of the operations, and then looks for the watch's events among the changes.
fn brute_force(rest: &[Json], store: &BTreeMap<String, Json>, changes: &[Json], watch: &Json) -> bool {
    let events = watch["ret"].as_array().unwrap();
    let last_start = if watch["arg"].is_null() { changes.len() } else { 0 };
    if rest.iter().all(|line| line["return"].is_null())
        && (0..=last_start).any(|start| changes[start..].starts_with(events))
    {
        return true;
    }
    (0..rest.len()).any(|index| {
        let (mut rest, mut store, mut changes) = (rest.to_vec(), store.clone(), changes.to_vec());
        let line = rest.remove(index);
        let value = store.entry(line["key"].to_string()).or_default();
        let is_early = rest
            .iter()
            .any(|other| other["return"].is_u64() && other["return"].as_u64() < line["call"].as_u64());
        if is_early || line["f"] == "read" && line["return"].is_u64() && line["ret"] != *value {
            return false;
        }
        if line["f"] == "write" || line["f"] == "delete" && !value.is_null() {
            value.clone_from(&line["arg"]);
            changes.push(json!({"key": line["key"], "value": value}));
        }
        brute_force(&rest, &store, &changes, watch)
    })
}

#[test]
fn verdicts_match_brute_force() {
    let (mut passes, total) = (0, cases(1_500));
    for seed in 0..total {
        let mut rng = TestRng::new(seed);
        let (mut history, mut events) = (Vec::new(), Vec::new());
        for client in 0..5 {
            let (f, key) =
                (rng.choose(&["write", "write", "write", "delete", "read"]), rng.choose(&["x", "x", "y"]));
            let [arg, ret] = ["write", "read"].map(|name| (f == name).then(|| rng.below(3)));
            let call = 2 * client + rng.below(5);
            let end = rng.permille(750).then(|| call + rng.below(4));
            history.push(json!({"client": client, "key": key, "f": f, "arg": arg, "ret": ret, "call": call, "return": end}));
            if f != "read" && rng.permille(750) {
                events.push(json!({"key": key, "value": arg}));
            }
        }
        let arg = rng.permille(500).then(|| json!({"from": 0}));
        let watch = json!({"client": 9, "f": "watch", "arg": arg, "ret": events, "call": 0, "return": 99});
        let is_legal = brute_force(&history, &BTreeMap::new(), &[], &watch);
        let verdict = if is_legal { Verdict::Pass } else { Verdict::Violation };
        passes += u64::from(is_legal);
        history.push(watch);
        assert_verdict(&history, verdict);
        // Increasing revisions with room between them add no constraint.
        for (event, index) in history[5]["ret"].as_array_mut().unwrap().iter_mut().zip(1..) {
            event["revision"] = json!(10 * index);
        }
        assert_verdict(&history, verdict);
    }
    assert!((total / 10..total * 9 / 10).contains(&passes), "{passes} of {total} pass");
}
