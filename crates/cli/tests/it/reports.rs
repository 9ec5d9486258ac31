//! The data of HTML reports: failures, and large histories and long runs, which hold only a summary and some windows.

use std::io::Read as _;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value as Json, json};

use crate::harness::{TestDir, saved_case};
use crate::input_paths::as_large;
use crate::large_files::{read, write};
use crate::run::{UNANSWERED, late_removals};

/// Returns the data of `report.html`, and whether the file embeds the simulator.
pub(crate) fn report_data(dir: &TestDir) -> (Json, bool) {
    let html = dir.read("report.html");
    let (_, data) = html.split_once(r#"<script id="data" type="text/plain">"#).expect("a data element");
    let gzip = BASE64_STANDARD.decode(data.split_once('<').expect("an end tag").0).expect("base64");
    let mut text = String::new();
    flate2::read::GzDecoder::new(&gzip[..]).read_to_string(&mut text).expect("gzip");
    (serde_json::from_str(&text).expect("JSON"), html.contains(r#"<script id="engine""#))
}

fn list(json: &Json) -> &[Json] {
    json.as_array().expect("a list")
}

fn number(json: &Json) -> i64 {
    json.as_i64().expect("an integer")
}

/// Returns the labels of the numbered operations, such as `read 5`.
fn counterexample(view: &Json) -> Vec<String> {
    let item = |items: &Json, index: &Json| items[usize::try_from(number(index)).expect("an index")].clone();
    let label = |operation| item(&view["labels"], &item(&view["operations"]["label"], operation));
    let text = |label: Json| ["verb", "value"].map(|field| label[field].as_str().expect("text")).join(" ");
    list(&view["numbered"]).iter().map(label).map(text).collect()
}

/// Returns 12,000 operations that write and read back 0, 1, 2 and so on. The read of `stale` returns 2,000 instead.
fn history(stale: Option<i64>) -> String {
    let pair = |value| {
        let result = if Some(value) == stale { 2_000 } else { value };
        write(value, value * 20, value * 20 + 5) + &read(result, value * 20 + 10, value * 20 + 15)
    };
    (0..6_000).map(pair).collect()
}

#[test]
fn large_history_keeps_the_counterexample_and_counts_every_operation() {
    let dir = TestDir::new();
    for (stale, code, verdict) in [(None, 0, "linearizable"), (Some(4_500), 1, "not-linearizable")] {
        dir.write("history.jsonl", history(stale));
        let check = || dir.anachron("check history.jsonl --report report.html");
        for (command, is_in_memory) in [(check(), true), (as_large(check()), false)] {
            let output = command.run().assert_code(code);
            let is_excerpt = ["found a violation among", "to save a linearization"]
                .map(|text| output.stdout.contains(text) || output.stderr.contains(text));
            assert!(is_in_memory || is_excerpt.contains(&true), "{}", output.stdout);
            let (data, has_engine) = report_data(&dir);
            let (view, overview) = (&data["views"][0], &data["views"][0]["overview"]);
            assert_eq!(
                (&view["verdict"], &data["source"], has_engine),
                (&json!(verdict), &Json::Null, false)
            );
            assert_eq!(list(&overview["bins"]).iter().map(|bin| number(&bin[1])).sum::<i64>(), 12_000);
            assert!(view["omitted"].as_str().expect("a note").contains("of 12,000 operations"));

            let calls: Vec<i64> = list(&view["operations"]["call"]).iter().map(number).collect();
            assert!(calls.len() < 5_000 && calls.is_sorted_by(|a, b| a < b), "{} operations", calls.len());
            let is_in_gap = |call| {
                list(&overview["gaps"]).iter().any(|gap| (number(&gap[0])..=number(&gap[1])).contains(&call))
            };
            assert!(
                (0..12_000)
                    .map(|index| index * 10)
                    .all(|call| calls.binary_search(&call).is_ok() || is_in_gap(call))
            );
            if stale.is_some() {
                assert_eq!(counterexample(view).last().expect("a counterexample"), "read 2000");
                assert!(!is_in_gap(89_900) && !is_in_gap(90_100) && !list(&view["proof"]).is_empty());
            }
        }
    }
}

#[test]
fn promotion_counts_as_a_fault_and_a_rejected_write_is_not_discarded() {
    let dir = TestDir::new();
    dir.anachron("shrink --any-cause -o s.json").arg(&saved_case("promotion")).run().assert_code(0);
    dir.anachron("run s.json --small --report report.html").run().assert_code(1);
    let view = &report_data(&dir).0["views"][0];
    assert!(!view["cause"].to_string().contains("No fault"), "{}", view["cause"]);
    assert!(view["deck"].to_string().contains("did not store"), "{}", view["deck"]);
}

#[test]
fn small_history_is_complete_and_editable() {
    let dir = TestDir::new();
    dir.write("history.jsonl", write(1, 0, 5) + &write(2, 10, 15) + &read(1, 20, 25));
    dir.anachron("check history.jsonl --report report.html").run().assert_code(1);
    let (data, has_engine) = report_data(&dir);
    let view = &data["views"][0];
    assert_eq!((&view["omitted"], &view["overview"], has_engine), (&json!(""), &Json::Null, true));
    assert_eq!(counterexample(view), ["write 1", "write 2", "read 1"]);
}

/// Returns a scenario in which n3 is cut off at 3 s and then serves a read, which is stale if it is local.
fn late_partition(writers: u32) -> String {
    let variant = |reads| {
        let options = json!({ "reads": reads, "initial_leader": "n1" });
        json!({ "name": reads, "strategy": { "name": "raft", "options": options } })
    };
    let write_load = json!({ "operations": 1_100, "mix": { "write": 1 }, "think_time": "1ms" });
    let reads = json!({ "operations": 1, "mix": { "read": 1 }, "start": "3050ms" });
    let scenario = json!({
        "id": "late", "title": "t", "model": "register", "initial": 0, "duration": "10s",
        "cluster": { "nodes": 3, "network": { "latency": "10us" } },
        "clients": [
            { "name": "w", "count": writers, "node": "n1", "timeout": "100ms", "workload": write_load },
            { "name": "r", "node": "n3", "timeout": "100ms", "workload": reads },
        ],
        "faults": [{ "at": "3s", "partition": [["n1", "n2"], ["n3"]] }],
        "variants": [variant("read-index"), variant("local")],
    });
    scenario.to_string()
}

#[test]
fn long_run_keeps_the_events_that_lead_to_the_counterexample() {
    let dir = TestDir::new();
    for (writers, is_complete) in [(2, true), (10, false)] {
        dir.write("late.json", late_partition(writers));
        dir.anachron("run late.json --variant local --report report.html").run().assert_code(1);
        let (data, has_engine) = report_data(&dir);
        let pending = if is_complete {
            json!([{ "name": "read-index", "seed": "1", "command": "anachron run late.json --variant read-index --seed 1" }])
        } else {
            Json::Null
        };
        assert_eq!((has_engine, &data["pending"]), (is_complete, &pending));
        let view = &data["views"][0];
        let omitted = view["omitted"].as_str().expect("a note");
        assert!(omitted.contains("Messages and node state are complete"), "{omitted}");
        assert_eq!([omitted.contains("other variants"), view["overview"].is_object()], [!is_complete; 2]);

        let read =
            usize::try_from(number(list(&view["numbered"]).last().expect("a counterexample"))).unwrap();
        let call = number(&view["operations"]["call"][read]);
        assert!((number(&view["traced"][0])..number(&view["traced"][1])).contains(&call));
        assert!(
            list(&view["messages"]["sent"]).contains(&json!(call)) && list(&view["events"]).len() < 8_000
        );
        assert!(list(&view["bars"]).iter().any(|bar| bar["tone"] == "got" && bar["value"] != ""));
        assert!(!list(&view["cause"]).is_empty() && list(&view["faults"]).len() == 1);
    }
}

#[test]
fn report_opens_at_a_failure_that_the_history_does_not_show() {
    const MS: i64 = 1_000_000;
    let dir = TestDir::new();
    for (scenario, headline, at, event) in [
        (
            late_removals(500, 1),
            "Invariant violated: One Configuration Change at a Time",
            501 * MS,
            "to remove n4",
        ),
        (
            late_removals(90_000, 1),
            "Invariant violated: One Configuration Change at a Time",
            90_001 * MS,
            "to remove n4",
        ),
        (UNANSWERED.to_owned(), "Liveness failure", 50 * MS, "is lost"),
    ] {
        dir.write("s.json", scenario)
            .anachron("run s.json --small --report report.html")
            .run()
            .assert_code(6);
        let view = &report_data(&dir).0["views"][0];
        assert_eq!((&view["headline"][0]["text"], &view["failure"]["at"]), (&json!(headline), &json!(at)));
        assert!((number(&view["window"][0])..number(&view["window"][1])).contains(&at));
        assert!(view["cause"].to_string().contains(event), "{}", view["cause"]);
        assert!(list(&view["events"]).iter().any(|event| event["at"] == at));
        let last_step = list(&view["stage"]["moments"]).last().expect("a walkthrough");
        assert!(number(&last_step["to"]) >= at && last_step["kind"] == "event");
    }
}

#[test]
fn chosen_seed_applies_to_every_variant() {
    let dir = TestDir::new();
    // The other variant of the long run is left to the browser.
    for (operations, tabs) in [(5, 2), (400, 1)] {
        let flags = format!("--strategy raft,abd --variant raft --operations {operations} --seed 7");
        dir.anachron(&format!("run {flags} --report report.html")).run().assert_code(0);
        let (data, _) = report_data(&dir);
        assert_eq!(list(&data["views"]).len(), tabs);
        let variants = list(&data["views"]).iter().chain(data["pending"].as_array().into_iter().flatten());
        assert_eq!(variants.map(|variant| &variant["seed"]).collect::<Vec<_>>(), ["7", "7"]);
    }
}
