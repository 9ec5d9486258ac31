//! Tests parsing of the histories that Jepsen, Knossos and Maelstrom write.

use anachron_formats::{Format, Keys, Note, ReadOptions, fault_bands, parse, parse_with};
use anachron_history::{History, Timestamp};
use anachron_vocabulary::{OperationId, Outcome, Reply};

/// Summarizes each operation, in call order: `0 x: cas 1 2 → true`.
pub(crate) fn summarize(history: &History) -> Vec<String> {
    let mut records: Vec<_> = history.records.iter().collect();
    records.sort_by_key(|record| record.call);
    let summaries = records.into_iter().map(|record| {
        let outcome = match &record.outcome {
            Outcome::Ok(Reply::Done) => String::new(),
            Outcome::Ok(Reply::Value(value)) => format!(" → {value}"),
            Outcome::Ok(Reply::Answer(answer)) => format!(" → {answer}"),
            Outcome::Failed => " failed".to_owned(),
            Outcome::Unknown => " unknown".to_owned(),
        };
        let (client, key) = (history.client_name(record.client), history.key_name(record.key));
        let arguments = record.operation.format_arguments(ToString::to_string);
        format!("{client} {key}: {}{arguments}{outcome}", record.operation.name())
    });
    summaries.collect()
}

/// Converts events of the form `process type f value` to EDN maps, one per line.
pub(crate) fn edn(events: &[&str]) -> String {
    let event = |event: &&str| {
        let mut parts = event.splitn(4, ' ');
        let mut next = || parts.next().unwrap_or("nil");
        format!("{{:process {}, :type :{}, :f :{}, :value {}}}\n", next(), next(), next(), next())
    };
    events.iter().map(event).collect()
}

/// Converts events of the form `process type f value` to Jepsen log lines.
pub(crate) fn log(events: &[&str]) -> String {
    let event = |event: &&str| {
        let mut parts = event.splitn(4, ' ');
        let mut next = || parts.next().unwrap_or("nil");
        format!("INFO  jepsen.util - {}\t:{}\t:{}\t{}\n", next(), next(), next(), next())
    };
    events.iter().map(event).collect()
}

#[track_caller]
fn assert_parses_as(text: &str, expected: &[&str], notes: &[Note]) {
    let parsed = parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{error}\n{text}"));
    assert_eq!(parsed.history.validate(), Ok(()));
    assert_eq!(
        (summarize(&parsed.history), &*parsed.notes),
        (expected.iter().map(ToString::to_string).collect(), notes),
        "{text}"
    );
}

#[track_caller]
fn assert_rejected(text: &str, message: &str) {
    let error = parse(text.as_bytes(), None).expect_err(text).to_string();
    assert!(error.contains(message), "{error}\n{text}");
}

#[test]
fn independent_keys_are_detected_from_calls() {
    let notes = [Note::IndependentKeys];
    let cases: [(&[&str], &[&str]); 8] = [
        (
            &["0 invoke write [x 3]", "0 ok write [x 3]", "1 invoke read [x nil]", "1 ok read [x 3]"],
            &["0 x: write 3", "1 x: read → 3"],
        ),
        (
            &[
                "0 invoke cas [x [3 4]]",
                "0 ok cas [x [3 4]]",
                "0 invoke cas [y [1 2]]",
                "0 info cas [y [1 2]]",
            ],
            &["0 x: cas 3 4 → true", "0 y: cas 1 2 unknown"],
        ),
        (&["0 invoke cas [x 3 4]", "0 ok cas [x 3 4]"], &["0 x: cas 3 4 → true"]),
        (
            &[
                "0 invoke acquire [a nil]",
                "1 invoke acquire [b nil]",
                "0 ok acquire [a nil]",
                "0 invoke release [a nil]",
            ],
            &["0 a: acquire", "1 b: acquire unknown", "0 a: release unknown"],
        ),
        (
            &[
                "0 invoke enqueue [a 1]",
                "0 ok enqueue [a 1]",
                "0 invoke dequeue [a nil]",
                "0 ok dequeue [a 1]",
            ],
            &["0 a: enqueue 1", "0 a: dequeue → 1"],
        ),
        (
            &["0 invoke add [a 1]", "0 ok add [a 1]", "0 invoke read [a nil]", "0 ok read [a #{1}]"],
            &["0 a: add 1", "0 a: read → [1]"],
        ),
        (&["0 invoke increment [a 5]", "0 fail increment [a 5]"], &["0 a: increment 5 failed"]),
        (&["0 invoke txn [a [[:r 1 nil]]]", "0 ok txn [a [[:r 1 7]]]"], &["0 a: txn [r, \"1\", null] → [7]"]),
    ];
    for (events, expected) in cases {
        assert_parses_as(&edn(events), expected, &notes);
        assert_parses_as(&log(events), expected, &notes);
    }
}

#[test]
fn register_values_can_be_vectors() {
    let events = ["0 invoke write [1 2]", "0 ok write [1 2]", "1 invoke read nil", "1 ok read [1 2]"];
    assert_parses_as(&edn(&events), &["0 : write [1, 2]", "1 : read → [1, 2]"], &[]);
    // The compare-and-set changes 7 to `[1 2]`; 7 is not a key.
    let events = ["0 invoke write 7", "0 ok write 7", "1 invoke cas [7 [1 2]]", "1 ok cas [7 [1 2]]"];
    assert_parses_as(&edn(&events), &["0 : write 7", "1 : cas 7 [1, 2] → true"], &[]);
    // With only writes, both interpretations give the same verdict.
    assert_parses_as(&edn(&["0 invoke write [1 2]", "0 ok write [1 2]"]), &["0 : write [1, 2]"], &[]);
}

#[test]
fn ambiguous_keys_require_an_option() {
    let text = edn(&["0 invoke write [1 2]", "0 ok write [1 2]", "1 invoke read [1 2]", "1 ok read [1 2]"]);
    assert_rejected(&text, "`--keys tuples`");
    let read = |keys| {
        let mut options = ReadOptions::default();
        options.keys = keys;
        summarize(&parse_with(text.as_bytes(), &options).expect("an explicit key option").history)
    };
    assert_eq!(read(Keys::Tuples), ["0 1: write 2", "1 1: read → 2"]);
    assert_eq!(read(Keys::None), ["0 : write [1, 2]", "1 : read → [1, 2]"]);
    assert_rejected(&edn(&["0 invoke read [1 nil]", "1 invoke read nil"]), "`--keys none`");
}

#[test]
fn register_versions_are_separated_from_values() {
    let events = [
        "0 invoke write [x [nil 5]]",
        "0 ok write [x [1 5]]",
        "1 invoke read [x [nil nil]]",
        "1 ok read [x [1 5]]",
        "1 invoke cas [x [nil [5 6]]]",
        "1 ok cas [x [2 [5 6]]]",
    ];
    let notes = [Note::Versions, Note::IndependentKeys];
    assert_parses_as(&edn(&events), &["0 x: write 5", "1 x: read → 5", "1 x: cas 5 6 → true"], &notes);
}

#[test]
fn custom_names_can_be_configured() {
    let mut options = ReadOptions::default();
    options.names = "f=op,write=set!,read=fetch".parse().expect("the name mappings are valid");
    let events = ["0 invoke set! 1", "0 ok set! 1", "1 invoke fetch nil", "1 ok fetch 1"];
    for text in [edn(&events).replace(":f ", ":op "), log(&events)] {
        let history = parse_with(text.as_bytes(), &options).expect("a history").history;
        assert_eq!(summarize(&history), ["0 : write 1", "1 : read → 1"]);
    }
}

#[test]
fn accepts_operation_aliases() {
    let events = [
        "0 invoke lock nil",
        "0 ok lock nil",
        "0 invoke unlock nil",
        "0 ok unlock nil",
        "0 invoke offer 1",
        "0 ok offer 1",
        "0 invoke poll nil",
        "0 ok poll 1",
        "0 invoke drain nil",
        "0 ok drain (2 3)",
        "0 invoke inc nil",
        "0 ok inc nil",
        "0 invoke put 1",
        "0 ok put 1",
        "0 invoke get nil",
        "0 ok get 1",
    ];
    let expected = [
        "0 : acquire",
        "0 : release",
        "0 : enqueue 1",
        "0 : dequeue → 1",
        "0 : drain → [2, 3]",
        "0 : increment 1",
        "0 : write 1",
        "0 : read → 1",
    ];
    assert_parses_as(&edn(&events), &expected, &[]);
    assert_parses_as(&log(&events), &expected, &[]);
}

#[test]
fn acquire_argument_is_the_owner() {
    let events = ["0 invoke acquire 2", "0 ok acquire 2", "0 invoke release 2", "0 ok release 2"];
    assert_parses_as(&edn(&events), &["0 : acquire-as 2", "0 : release-as 2"], &[]);
    let tokens = ["0 invoke acquire nil", "0 ok acquire 33", "0 invoke release 33", "0 ok release 33"];
    assert_parses_as(&edn(&tokens), &["0 : acquire → 33", "0 : release 33"], &[]);
}

#[test]
fn parses_transaction_steps() {
    let events = [
        "0 invoke txn [[:append 5 1] [:r 6 nil]]",
        "0 ok txn [[:append 5 1] [:r 6 []]]",
        "1 invoke txn [[:r 5 nil] [:w :a 2]]",
        "1 ok txn [[:r 5 [1]] [:w :a 2]]",
        // Jepsen's long-fork workload names read-only transactions `read`.
        "1 invoke read [[:r 5 nil] [:r :a nil]]",
        "1 ok read [[:r 5 [1]] [:r :a 2]]",
    ];
    let expected = [
        "0 : txn [append, \"5\", 1] [r, \"6\", null] → [null, null]",
        "1 : txn [r, \"5\", null] [w, \":a\", 2] → [[1], null]",
        "1 : txn [r, \"5\", null] [r, \":a\", null] → [[1], 2]",
    ];
    assert_parses_as(&edn(&events), &expected, &[]);
    assert_parses_as(&log(&events), &expected, &[]);
    assert_rejected(&edn(&["0 invoke txn [[:swap 5 1]]"]), "transaction steps");
}

#[test]
fn index_and_time_determine_order() {
    let event = |order: &str, event: &str| edn(&[event]).replacen('{', &format!("{{{order}, "), 1);
    let text = |orders: [&str; 4]| {
        let events = ["1 invoke read nil", "1 ok read 1", "0 invoke write 1", "0 ok write 1"];
        orders.iter().zip(events).map(|(order, text)| event(order, text)).collect::<String>()
    };
    let (write_first, read_first) = (["0 : write 1", "1 : read → 1"], ["1 : read → 1", "0 : write 1"]);
    assert_parses_as(&text([":index 2", ":index 3", ":index 0", ":index 1"]), &write_first, &[]);
    assert_parses_as(&text([":time 30", ":time 40", ":time 10", ":time 20"]), &write_first, &[]);
    // Events that are close together may be out of time order. These operations are concurrent, so the file
    // order is kept.
    assert_parses_as(&text([":time 30", ":time 40", ":time 25", ":time 50"]), &read_first, &[]);
    // Knossos assigns indices later, so -1 means that there is no index.
    assert_parses_as(&text([":index -1", ":index -1", ":index -1", ":index -1"]), &read_first, &[]);
    assert_rejected(
        &text([":index 0, :time 30", ":index 1, :time 40", ":index 2, :time 10", ":index 3, :time 20"]),
        "`:time` to give the same order",
    );
    assert_rejected(&text([":index 2", ":index 3", ":index 0", ":x 1"]), "an event with `:index`");
    assert_rejected(&text([":time 40", ":time 30", ":time 10", ":time 20"]), "in `:time` order");
    // Events with equal timestamps are concurrent.
    let equal = text([":time 30", ":time 40", ":time 10", ":time 20"])
        + &event(":time 20", "2 invoke read nil")
        + &event(":time 25", "2 ok read nil");
    let history = parse(equal.as_bytes(), None).expect("the history is valid").history;
    let [write, early_read, late_read] = &*history.records else { panic!("expected three operations") };
    assert!(!write.precedes(early_read) && write.precedes(late_read) && early_read.precedes(late_read));
}

#[test]
fn consecutive_runs_use_separate_keys() {
    let run = |value: &str| {
        let events =
            log(&[&format!("0 invoke write {value}"), &format!("0 ok write {value}"), "1 invoke read nil"]);
        format!("INFO  jepsen.core - Worker 0 starting\nINFO  jepsen.core - Worker 1 starting\n{events}")
    };
    let expected = ["0 run 1: write 3", "1 run 1: read unknown", "0 run 2: write 4", "1 run 2: read unknown"];
    let complete = "INFO  jepsen.core - Run complete, writing\n";
    assert_parses_as(&[&run("3"), complete, &run("4"), complete].concat(), &expected, &[Note::Runs(2)]);
    // The first run was killed before it completed.
    assert_parses_as(&[run("3"), run("4")].concat(), &expected, &[Note::Runs(2)]);
    // The start of the first run is missing.
    let first = run("3");
    let without_start = first.split_once("Worker 1 starting\n").expect("the run has a start marker").1;
    assert_parses_as(&[without_start, &run("4")].concat(), &expected, &[Note::Runs(2)]);
    let keyed_events = ["0 invoke read [x nil]", "0 ok read [x 1]"];
    let text = [log(&keyed_events).as_str(), complete, &log(&keyed_events)].concat();
    assert_parses_as(
        &text,
        &["0 run 1: x: read → 1", "0 run 2: x: read → 1"],
        &[Note::Runs(2), Note::IndependentKeys],
    );
}

#[test]
fn events_quoted_in_a_report_are_ignored() {
    let events = ["0 invoke write 3", "0 ok write 3", "1 invoke read nil", "1 ok read 4"];
    let report = "Not linearizable. Linearizable prefix was:\n0\t:invoke\t:write\t3\n0\t:ok\t:write\t3\n\n\
        Followed by inconsistent operation:\n1\t:ok\t:read\t4\n\nWorld with fixed history:\n0\t:invoke\t:write\t3\n";
    let expected = ["0 : write 3", "1 : read → 4"];
    assert_parses_as(&[&log(&events), report].concat(), &expected, &[Note::Report]);
    let bare = log(&events).replace("INFO  jepsen.util - ", "");
    assert_parses_as(&[&bare, report].concat(), &expected, &[Note::Report]);
}

#[test]
fn accepts_log_prefixes_of_all_versions() {
    for prefix in [
        "INFO  jepsen.util - ",
        "   INFO  jepsen.util - ",
        "INFO [2020-06-02 15:33:51,841] jepsen worker 0 - jepsen.util ",
        "2024-05-09 17:50:31,880{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ",
        "2026-09-01 10:00:01,000{GMT}\tINFO\t[jepsen worker 0] jepsen.print: ",
        "2026-09-01 10:00:01,000{GMT}\tINFO\t[jepsen worker 0] jepsen.util: [ 31000245 ] ",
        "[12.5 s] ",
        "INFO\t[jepsen worker 0] jepsen.print: ",
        "\u{1b}[34mINFO \u{1b}[0;39m \u{1b}[1mjepsen.util\u{1b}[0m - ",
        "",
    ] {
        let events = [
            "0\t:invoke\t:cas\t[1 2]",
            "0\t:fail\t:cas\t[1 2]",
            "0\t:invoke\t:cas\t[1 2]",
            "0\t:fail\t:cas\t[1 2]\t:conn-refused",
            "0\t:invoke\t:read\tnil",
            "0\t:info\t:read\tnil\tindeterminate: [unclosed",
        ];
        let text: String = events.iter().map(|event| format!("{prefix}{event}\n")).collect();
        let expected = ["0 : cas 1 2 failed", "0 : cas 1 2 failed", "0 : read unknown"];
        for text in [text.clone(), text.replace('\t', "  ")] {
            assert_parses_as(&text, &expected, &[]);
            assert_eq!(
                anachron_formats::parse(text.as_bytes(), None).unwrap().facts.failed_cas,
                [OperationId(0)]
            );
        }
    }
}

#[test]
fn accepts_vector_events_and_missing_process() {
    let expected = ["3 : write 1", "4 : read → 1"];
    assert_parses_as(
        "[3 :invoke :write 1]\n[3 :ok :write 1]\n[4 :invoke :read nil]\n[4 :ok :read 1]\n",
        &expected,
        &[],
    );
    assert_parses_as(
        "[[3 :invoke :write 1] [3 :ok :write 1] (4 :invoke :read) (4 :ok :read 1)]",
        &expected,
        &[],
    );
    let no_process = "[{:type :invoke, :f :write, :value 1} {:type :ok, :f :write, :value 1}";
    assert_parses_as(&format!("{no_process}]"), &["0 : write 1"], &[Note::OneProcess]);
    assert_rejected(
        &format!("{no_process} {{:process 1, :type :invoke, :f :read}}]"),
        "an event with `:process`",
    );
}

#[test]
fn truncated_last_event_is_ignored() {
    let events = ["0 invoke write 1", "0 ok write 1", "1 invoke read nil"];
    let expected = ["0 : write 1", "1 : read unknown"];
    let notes = [Note::LastLineCut { line: 4 }];
    for end in [
        "{:proc",
        "{:process 1, :type :ok, :f :re",
        "{:process 1, :type :ok, :f :read, :value {:a 1}",
        "{:process 1, :type :ok, :f :read, :value \"ab",
    ] {
        assert_parses_as(&format!("{}{end}", edn(&events)), &expected, &notes);
        assert_parses_as(&format!("[{}{end}", edn(&events)), &expected, &notes);
    }
    for end in [
        "INFO  jepsen.util - 1\t:o",
        "INFO  jepsen.util - 1\t:ok\t:re",
        "INFO  jepsen.util - 1\t:ok\t:read\t[1 2",
    ] {
        assert_parses_as(&format!("{}{end}", log(&events)), &expected, &notes);
    }
    // A missing bracket before the last line is an error, because it would swallow the following events.
    assert_rejected(&edn(&events).replacen("1}", "[1}", 1), "`]`");
    assert_rejected(
        &format!("{}{}", edn(&events).replacen(":value nil}", ":value nil", 1), edn(&["1 ok read 1"])),
        "expected",
    );
}

#[test]
fn nemesis_events_become_fault_intervals() {
    let events = [
        "0 invoke write 1",
        ":nemesis info start-partition :majority",
        ":nemesis info start-partition [:isolated {\"n1\" #{\"n2\"}}]",
        "0 ok write 1",
        ":nemesis info kill :all",
        "0 invoke read nil",
        ":nemesis info stop-partition nil",
        ":nemesis info stop-partition :network-healed",
        "0 ok read 1",
    ];
    for text in [edn(&events), log(&events)] {
        let parsed = parse(text.as_bytes(), None).expect("a history");
        assert_eq!(parsed.faults.len(), 5);
        let bands: Vec<_> = fault_bands(&parsed.faults)
            .into_iter()
            .map(|band| (band.name, band.value.to_string(), band.from.0, band.to.map(|Timestamp(to)| to)))
            .collect();
        assert_eq!(
            bands,
            [
                (
                    "partition".into(),
                    "[\":isolated\", {\"n1\" #{\"n2\"}}]"
                        .replace('"', "")
                        .replace("{n1 #{n2}}", "{\"n1\" #{\"n2\"}}"),
                    1,
                    Some(3)
                ),
                ("kill".into(), ":all".into(), 2, None),
            ]
        );
    }
    let nemesis_only = log(&[":nemesis info kill :all"]);
    assert_eq!(
        parse(nemesis_only.as_bytes(), Some(Format::JepsenLog)).expect("a history").history.records.len(),
        0
    );
}
