//! Tests of the `etcd` model.

use std::collections::BTreeMap;
use std::fs;

use anachron::check::{Checker, Input, Model, ReadOptions, Verdict, verify};
use anachron_checker::CheckOptions;
use anachron_checker::testing::{TestRng, cases};
use serde_json::{Value as Json, json};

use super::{assert_anomaly, assert_no_field_is_dropped, assert_verdict, check, lines, pointers};

fn put(key: &str, value: &str, lease: i64) -> Json {
    let step =
        json!({"Type": "put-operation", "Put": {"Key": key, "Value": {"Value": value}, "LeaseID": lease}});
    json!({"Type": "txn", "Txn": {"OperationsOnSuccess": [step]}})
}

fn done(revision: i64) -> Json {
    json!({"Txn": {"Failure": false, "Results": [{"Deleted": 0}]}, "Revision": revision})
}

fn list(revision: i64) -> Json {
    json!({"Type": "range", "Range": {"Start": "a", "End": "z", "Revision": revision}})
}

fn entry(key: &str, value: &str, modified: i64, version: i64) -> Json {
    json!({"Key": key, "Value": {"Value": value}, "ModRevision": modified, "Version": version})
}

fn rows(entries: &[Json], revision: i64) -> Json {
    json!({"Range": {"KVs": entries, "Count": entries.len()}, "Revision": revision})
}

fn grant(revision: i64) -> (Json, Json) {
    (
        json!({"Type": "leaseGrant", "LeaseGrant": {"LeaseID": 7}}),
        json!({"LeaseGrant": {}, "Revision": revision}),
    )
}

fn revoke(revision: i64) -> (Json, Json) {
    (
        json!({"Type": "leaseRevoke", "LeaseRevoke": {"LeaseID": 7}}),
        json!({"LeaseRevoke": {}, "Revision": revision}),
    )
}

fn compact(revision: i64) -> (Json, Json) {
    (json!({"Type": "compact", "Compact": {"Revision": revision}}), json!({"Compact": {}, "Revision": -1}))
}

fn timeout() -> Json {
    json!({"Error": "deadline exceeded"})
}

fn event(key: &str, value: &str, revision: i64, is_create: bool) -> Json {
    json!({"Type": "put-operation", "Key": key, "Value": {"Value": value}, "Revision": revision, "IsCreate": is_create})
}

fn watch(responses: &[Json]) -> Json {
    json!({"Request": {"Key": "", "WithPrefix": true, "Revision": 2}, "Responses": responses})
}

/// Returns a sequential history that starts by putting `a=1` with lease 7, at revision 2.
fn history(rest: &[(Json, Json)]) -> Vec<Json> {
    let start = [grant(1), (put("a", "1", 7), done(2))];
    let numbered = start.iter().chain(rest).zip(1..);
    numbered
        .map(|((input, output), at)| json!({"ClientId": at % 4, "Input": input, "Output": output, "Call": 10 * at, "Return": 10 * at + 5}))
        .collect()
}

#[test]
fn each_guarantee_accepts_the_right_response_and_rejects_a_wrong_one() {
    let (old, new) = ([entry("a", "1", 2, 1)], [entry("a", "2", 3, 2)]);
    let (overwrite, lost) = ((put("a", "2", 0), done(3)), (put("a", "2", 0), timeout()));
    let compacted = json!({"ClientError": "mvcc: required revision has been compacted"});
    let mut conditional = put("b", "1", 0);
    conditional["Txn"]["Conditions"] = json!([{"Key": "a", "ExpectedVersion": 1}]);
    for (before, request, right, wrong, title) in [
        (vec![], put("b", "1", 0), done(3), done(2), "revision regression"),
        (vec![], put("b", "1", 0), done(3), done(4), "unexplained revision"),
        (vec![], conditional, done(3), json!({"Txn": {"Failure": true}, "Revision": 2}), "wrong branch"),
        (vec![overwrite.clone()], list(0), rows(&new, 3), rows(&old, 3), "stale read"),
        (vec![overwrite.clone()], list(2), rows(&old, 3), rows(&[], 3), "old revision"),
        (vec![overwrite.clone(), compact(3)], list(2), compacted.clone(), rows(&old, 3), ""),
        (vec![overwrite, revoke(3)], list(0), rows(&new, 3), rows(&[], 3), "wrong response"),
        (vec![revoke(3)], list(0), rows(&[], 3), rows(&old, 3), "wrong response"),
        (vec![revoke(3)], put("b", "1", 7), timeout(), done(4), "wrong response"),
        (vec![(compact(2).0, timeout())], list(1), compacted.clone(), rows(&old, 2), ""),
        (vec![], compact(2).0, compact(2).1, compacted, "wrong response"),
        (vec![lost, (list(0), rows(&old, 2))], list(0), rows(&new, 3), rows(&old, 3), "unexplained revision"),
    ] {
        let with = |response| history(&[before.clone(), vec![(request.clone(), response)]].concat());
        assert_verdict(&with(right), Verdict::Pass);
        assert_anomaly(&with(wrong), title);
    }
}

#[test]
fn watches_must_agree_with_requests_whose_outcome_is_unknown() {
    let requests = history(&[(put("b", "2", 0), timeout()), (put("c", "3", 0), done(4))]);
    let with = |responses: &[&Json]| {
        [requests.clone(), vec![watch(&responses.iter().copied().cloned().collect::<Vec<_>>())]].concat()
    };
    let [a, b, c] = [("a", "1", 2), ("b", "2", 3), ("c", "3", 4)]
        .map(|(key, value, at)| json!({"Events": [event(key, value, at, true)]}));
    let progress = json!({"IsProgressNotify": true, "Revision": 4});
    assert_verdict(&with(&[&a, &b, &c, &progress]), Verdict::Pass);
    assert_anomaly(&with(&[&b, &c]), "missing event");
    assert_anomaly(&with(&[&a, &b, &progress]), "missing event");
    assert_anomaly(&with(&[&a, &b, &b]), "duplicate event");
    assert_anomaly(&with(&[&a, &c, &b]), "out of order");
    assert_verdict(&with(&[&a, &c]), Verdict::Violation);
    assert!(check(&[watch(&[a])]).unwrap_err().to_string().contains("without the requests"));
}

/// Returns a legal history in which consecutive requests overlap, and a watch on it.
fn random_history(rng: &mut TestRng) -> Vec<Json> {
    let mut store = BTreeMap::from([("a", entry("a", "1", 2, 1))]);
    let mut snapshots = vec![(2, vec![store["a"].clone()])];
    let (mut revision, mut requests, mut events) = (2, Vec::new(), vec![event("a", "1", 2, true)]);
    for index in 0..8 {
        let (key, value) = (rng.choose(&["a", "b", "c"]), format!("v{index}"));
        match rng.below(6) {
            0 => requests.push((put(key, &value, 0), timeout())),
            1 | 2 => {
                let (at, entries) = &snapshots[rng.index(snapshots.len())];
                requests.push((list(*at), rows(entries, revision)));
            }
            kind => {
                revision += 1;
                let version = store.get(key).map_or(0, |entry| entry["Version"].as_i64().unwrap()) + 1;
                let mut event = event(key, &value, revision, version == 1);
                if let Some(mut previous) = store.insert(key, entry(key, &value, revision, version)) {
                    previous.as_object_mut().unwrap().remove("Key");
                    event["PrevValue"] = previous;
                }
                events.push(event);
                snapshots.push((revision, store.values().cloned().collect()));
                requests.push((put(key, &value, 0), if kind == 3 { timeout() } else { done(revision) }));
            }
        }
    }
    let mut history = history(&[requests, vec![compact(revision)]].concat());
    for operation in &mut history {
        operation["Return"] = json!(operation["Return"].as_u64().unwrap() + rng.below(25));
    }
    history.push(watch(&[json!({"Events": events, "Revision": revision})]));
    history
}

#[test]
fn an_impossible_value_in_any_field_of_a_response_is_a_violation() {
    let mut checked = 0;
    for seed in 0..cases(20) {
        let history = random_history(&mut TestRng::new(seed));
        assert_verdict(&history, Verdict::Pass);
        for (index, line) in history.iter().enumerate() {
            let results = pointers(line, "")
                .into_iter()
                .filter(|path| path.starts_with("/Output") || path.starts_with("/Responses"));
            for pointer in results.filter(|path| !path.ends_with("Error") && !path.ends_with("Type")) {
                let mut changed = history.clone();
                let value = changed[index].pointer_mut(&pointer).unwrap();
                *value = match &*value {
                    Json::Bool(flag) => json!(!flag),
                    Json::Number(_) => json!(99),
                    Json::String(_) => json!("other"),
                    _ => continue,
                };
                assert_verdict(&changed, Verdict::Violation);
                checked += 1;
            }
        }
    }
    assert!(checked > 0, "only {checked} cases were checked");
}

#[test]
fn unknown_fields_are_refused() {
    assert_no_field_is_dropped(&random_history(&mut TestRng::new(1)));
}

#[test]
fn every_route_checks_revisions() {
    for (revision, verdict) in [(3, Verdict::Pass), (2, Verdict::Violation)] {
        let history = history(&[(put("b", "1", 0), done(revision))]);
        let directory = tempfile::tempdir().unwrap();
        for (index, operation) in history.iter().enumerate() {
            let client = directory.path().join(format!("client-{index}"));
            fs::create_dir(&client).unwrap();
            fs::write(client.join("operations.json"), format!("{operation:#}")).unwrap();
        }
        let checker = Checker::new().model(Model::Register);
        let report = checker.check_file(directory.path()).unwrap();
        assert_eq!((report.verdict(), report.model_name()), (verdict, "etcd"));
        assert!(checker.check_file(directory.path().join("client-0/operations.json")).is_err());
        assert_eq!(checker.check(report.history().clone()).unwrap().verdict(), verdict);
        assert_eq!(checker.check_str(&json!(history).to_string()).unwrap().verdict(), verdict);
        for model in Model::ALL {
            assert!(anachron_checker::check(report.history(), &CheckOptions::new(model)).is_err(), "{model}");
        }
        assert!(report.certificate().is_none());
        let other = check(&[json!({"client": 0, "f": "write", "arg": 1, "call": 0, "return": 1})]).unwrap();
        let input = Input::parse(lines(&history).as_bytes(), &ReadOptions::default()).unwrap();
        assert!(verify(&other.certificate().unwrap(), input).is_err());

        let phantom = watch(&[json!({"Events": [event("a", "9", 2, true)]})]);
        fs::write(directory.path().join("client-1/watch.json"), phantom.to_string()).unwrap();
        assert_eq!(checker.check_file(directory.path()).unwrap().verdict(), Verdict::Violation);
    }
}

#[test]
fn a_store_that_was_not_empty_is_an_error() {
    let history = history(&[(put("b", "1", 0), done(40))]);
    assert!(check(&history[2..]).unwrap_err().to_string().contains("empty store"));
}

/// The revision of a store, and the value, last change and version of each key.
type Snapshot = (i64, BTreeMap<&'static str, (String, i64, i64)>);

/// Collects every state that some of the `updates` produce in some order. An update without a value is a delete.
fn reachable(state: Snapshot, updates: &[(&'static str, Option<String>)], found: &mut Vec<Snapshot>) {
    for index in 0..updates.len() {
        let mut rest = updates.to_vec();
        let (mut revision, mut store) = state.clone();
        match rest.remove(index) {
            (key, None) => revision += i64::from(store.remove(key).is_some()),
            (key, Some(value)) => {
                revision += 1;
                let version = store.get(key).map_or(0, |old| old.2) + 1;
                store.insert(key, (value, revision, version));
            }
        }
        reachable((revision, store), &rest, found);
    }
    found.push(state);
}

mod slow {
    use super::*;

    /// Half of the 60 writes of a partition take effect, and only the entries that remain are ever read.
    #[test]
    fn a_burst_of_unknown_writes_is_decided() {
        for seed in 0..4 {
            let mut rng = TestRng::new(seed);
            let mut store = BTreeMap::from([("a", ("1".to_owned(), 2, 1))]);
            let mut revision = 2;
            let mut requests = Vec::new();
            for number in 2..62 {
                let key = rng.choose(&["a", "b", "c", "d", "e", "f", "g", "h"]);
                let takes_effect = rng.permille(500);
                if rng.permille(300) {
                    let step = json!({"Type": "delete-operation", "Delete": {"Key": key}});
                    requests
                        .push((json!({"Type": "txn", "Txn": {"OperationsOnSuccess": [step]}}), timeout()));
                    revision += i64::from(takes_effect && store.remove(key).is_some());
                } else {
                    requests.push((put(key, &number.to_string(), 0), timeout()));
                    if takes_effect {
                        revision += 1;
                        let version = store.get(key).map_or(0, |old| old.2) + 1;
                        store.insert(key, (number.to_string(), revision, version));
                    }
                }
            }
            let entries: Vec<Json> = store
                .iter()
                .map(|(key, (value, modified, version))| entry(key, value, *modified, *version))
                .collect();
            requests.push((list(0), rows(&entries, revision)));
            assert_verdict(&history(&requests), Verdict::Pass);
            requests.push((list(0), rows(&entries, revision - 1)));
            assert_verdict(&history(&requests), Verdict::Violation);
        }
    }

    #[test]
    fn bursts_of_unknown_writes_agree_with_brute_force() {
        let mut verdicts = [0, 0];
        let seeds = cases(150).max(30);
        for seed in 0..seeds {
            let mut rng = TestRng::new(seed);
            let updates: Vec<_> = (2..8)
                .map(|value| (rng.choose(&["a", "b", "c"]), rng.permille(700).then(|| value.to_string())))
                .collect();
            let mut legal = Vec::new();
            reachable((2, BTreeMap::from([("a", ("1".to_owned(), 2, 1))])), &updates, &mut legal);
            let (mut revision, mut store) = legal[rng.index(legal.len())].clone();
            match (rng.below(4), store.values_mut().next()) {
                (0, Some(entry)) => entry.1 += 1,
                (1, Some(entry)) => entry.2 += 1,
                (2, _) => revision += 1,
                _ => {}
            }
            let request = |(key, value): &(&str, Option<String>)| match value {
                Some(value) => put(key, value, 0),
                None => {
                    json!({"Type": "txn", "Txn": {"OperationsOnSuccess": [{"Type": "delete-operation", "Delete": {"Key": key}}]}})
                }
            };
            let mut requests: Vec<_> = updates.iter().map(|update| (request(update), timeout())).collect();
            let entries: Vec<Json> = store
                .iter()
                .map(|(key, (value, modified, version))| entry(key, value, *modified, *version))
                .collect();
            requests.push((list(0), rows(&entries, revision)));
            let is_legal = legal.contains(&(revision, store));
            assert_verdict(&history(&requests), if is_legal { Verdict::Pass } else { Verdict::Violation });
            verdicts[usize::from(is_legal)] += 1;
        }
        assert!(verdicts.iter().all(|&count| count >= seeds / 10), "{verdicts:?}");
    }
}
