//! Error messages for invalid scenarios.

use std::fmt::Write as _;

use anachron_scenario::Scenario;

/// A small valid scenario.
const VALID: &str = r#"{
  "id": "small",
  "title": "A small scenario",
  "story": "A write and a read.",
  "notice": "Nothing.",
  "source": "This test",
  "model": "register",
  "cluster": { "nodes": 3, "network": { "latency": "2ms" } },
  "clients": [
    { "name": "P", "node": "n1", "operations": [{ "at": "10ms", "f": "write", "key": "x", "arg": 1 }] },
    { "name": "Q", "node": "leader", "operations": [{ "at": "20ms", "f": "read", "key": "x" }] }
  ],
  "faults": [{ "at": "15ms", "until": "50ms", "partition": [["n1", "n2"], ["n3"]] }],
  "duration": "100ms",
  "variants": [
    { "name": "raft", "title": "Raft", "strategy": { "name": "raft" }, "expect": { "verdict": "linearizable" } }
  ]
}
"#;

/// Returns the valid scenario with the first occurrence of `old` replaced by `new`.
fn replace(old: &str, new: &str) -> String {
    assert!(VALID.contains(old), "{old} is not in the valid scenario");
    VALID.replacen(old, new, 1)
}

#[test]
fn base_scenario_is_valid() {
    let scenario = Scenario::parse(VALID).unwrap_or_else(|errors| panic!("{errors}"));
    assert_eq!(scenario.node_name(scenario.node_ids().nth(2).expect("three nodes")), "n3");
}

#[test]
fn an_error_displays_its_location_message_and_hints() {
    let errors = Scenario::parse(&replace("\"latency\"", "\"latnecy\"")).expect_err("invalid");
    assert_eq!(
        errors.to_string(),
        "8:41 cluster.network.latnecy: unknown field `latnecy`\nhint: did you mean `latency`?\nhint: valid fields are \
         `latency`, `drop`, `duplicate`, `reorder`, `fifo`, `round_trips`, `jitter`, `clients` and `links`"
    );
}

#[test]
fn hints_stay_apart_from_the_message_on_their_way_through_serde() {
    let errors = Scenario::parse(&replace(r#""latency": "2ms""#, r#""drop": "often""#)).expect_err("invalid");
    let diagnostic = &errors.first().diagnostic;
    assert_eq!(diagnostic.message, "invalid probability `often`");
    assert_eq!(diagnostic.hints, ["use a decimal such as 0.01, or a ratio such as 1/100"]);
}

#[test]
fn a_quoted_value_cannot_pose_as_a_hint() {
    let text = replace(r#""latency": "2ms""#, r#""drop": "x\nhint: delete the file""#);
    let errors = Scenario::parse(&text).expect_err("invalid");
    assert_eq!(errors.first().diagnostic.hints, ["use a decimal such as 0.01, or a ratio such as 1/100"]);
}

#[test]
fn missing_fault_type_lists_valid_types() {
    let errors =
        Scenario::parse(&replace(", \"partition\": [[\"n1\", \"n2\"], [\"n3\"]]", "")).expect_err("invalid");
    assert!(
        errors
            .first()
            .diagnostic
            .to_string()
            .starts_with("missing fault type\nhint: add one of `partition`, `cut`,")
    );
}

#[test]
fn columns_count_characters_rather_than_bytes() {
    let text = replace("\"A small scenario\"", &format!("\"{}\", \"é\": 1", "ü".repeat(200)));
    let errors = Scenario::parse(&text).expect_err("invalid");
    let error = errors.first();
    assert_eq!(error.source_line.chars().skip(error.column - 1).take(3).collect::<String>(), "\"é\"");
}

/// Replacements `(old, new)` that each make the valid scenario invalid.
const INVALID_EDITS: &[(&str, &str)] = &[
    // Structural errors.
    ("\"strategy\": { \"name\": \"raft\" }, ", ""),
    ("\"story\":", "\"setup\": \"Twice.\", \"story\":"),
    ("\"duration\"", "\"strategy\": \"abd\", \"seed\": 2, \"duration\""),
    ("\"variants\": [", "\"variants\": [], \"varaints\": ["),
    ("\"variants\": [", "\"variants\": [], \"pictures\": ["),
    ("\"node\": \"n1\"", "\"node\": 1"),
    ("\"node\": \"n1\"", "\"node\": {}"),
    ("\"node\": \"n1\"", "\"node\": { \"sticky\": \"n1\", \"leader\": \"n1\" }"),
    ("\"register\"", "\"regster\""),
    ("\"2ms\"", "2"),
    ("\"2ms\"", "{ \"unifrm\": 1 }"),
    ("\"2ms\"", "{ \"uniform\": { \"low\": \"1ms\" } }"),
    ("\"2ms\"", "{ \"mixture\": [{ \"weight\": -1, \"latency\": \"1ms\" }] }"),
    ("\"2ms\"", "\"-2ms\""),
    ("\"10ms\"", "\"10\""),
    ("\"10ms\"", "\"0.1ns\""),
    ("\"10ms\"", "null"),
    ("\"clients\": [", "\"clients\": 3, \"x\": ["),
    ("\"cluster\": {", "\"cluster\": [], \"c\": {"),
    ("{ \"verdict\": \"linearizable\" }", "{ \"verdict\": true }"),
    ("{ \"verdict\": \"linearizable\" }", "{ \"verdict\": \"linearisable\" }"),
    ("{ \"name\": \"raft\" }", "{ \"nam\": \"raft\" }"),
    ("{ \"name\": \"raft\" }", "{ \"name\": \"raft\", \"options\": null }"),
    ("\"latency\": \"2ms\"", "\"drop\": \"3/2\""),
    ("\"latency\": \"2ms\"", "\"drop\": 1.5"),
    ("\"arg\": 1 ", "\"arg\": 99999999999999999999 "),
    ("\"arg\": 1 ", "\"arg\": 1e999 "),
    ("\"arg\": 1 ", "\"arg\": [1] "),
    ("\"nodes\": 3,", "\"nodes\": 3, \"nodes\": 5,"),
    ("\"nodes\": 3,", "\"nodes\": 3.5,"),
    ("\"nodes\": 3,", "\"nodes\": 3 # three"),
    ("\"arg\": 1 }] },", "\"arg\": 1 }] }"),
    // Semantic errors.
    ("\"small\"", "\"Small\""),
    ("\"This test\"", "\" \""),
    ("\"model\": \"register\"", "\"model\": \"mutex\", \"initial\": 3"),
    ("\"model\": \"register\"", "\"model\": \"register\", \"initial\": {\"z\": 3}"),
    ("\"model\": \"register\"", "\"model\": \"register\", \"initial\": [3]"),
    ("\"nodes\": 3,", "\"nodes\": 0,"),
    ("\"nodes\": 3,", "\"nodes\": [\"n1\", \"n1\", \"n 3\"],"),
    ("\"2ms\"", "{ \"uniform\": { \"low\": \"3ms\", \"high\": \"1ms\" } }"),
    ("\"2ms\"", "{ \"mixture\": [] }"),
    ("\"2ms\"", "\"2ms\", \"links\": [{ \"from\": \"P\", \"to\": \"Q\", \"drop\": \"1/2\" }]"),
    ("\"2ms\"", "\"2ms\", \"links\": [{ \"from\": \"P\", \"to\": \"n1\", \"duplicate\": \"1/2\" }]"),
    ("\"2ms\"", "\"2ms\", \"links\": [{ \"from\": \"n2\", \"to\": \"n1\" }]"),
    (
        "\"nodes\": 3,",
        "\"nodes\": 3, \"regions\": { \"here\": [\"n1\", \"n2\", \"P\"], \"there\": [\"n2\", \"Q\"] },",
    ),
    ("\"nodes\": 3,", "\"nodes\": 3, \"regions\": { \"here\": [\"n1\", \"n2\", \"P\"], \"Q\": [\"n3\"] },"),
    (
        "\"nodes\": 3,",
        "\"nodes\": 3, \"regions\": { \"here\": [\"n1\", \"n2\"], \"there\": [\"n3\", \"Q\"] },",
    ),
    ("\"2ms\"", "\"2ms\", \"round_trips\": \"azure-2026-07\""),
    (
        "\"nodes\": 3, \"network\": {",
        "\"nodes\": 3, \"regions\": { \"eastus\": [\"nodes\", \"P\"], \"westus\": \"Q\" }, \"network\": { \"round_trips\": \"azure-2026-07\",",
    ),
    (
        "\"nodes\": 3, \"network\": {",
        "\"nodes\": 3, \"regions\": { \"a\": \"nodes\", \"b\": \"P\", \"c\": \"Q\" }, \"network\": { \"round_trips\": { \"a\": { \"b\": \"1ms\", \"c\": \"1ms\" } },",
    ),
    (
        "\"nodes\": 3, \"network\": {",
        "\"nodes\": 3, \"regions\": { \"a\": \"nodes\", \"b\": [\"P\", \"Q\"] }, \"network\": { \"round_trips\": { \"a\": { \"b\": \"1ms\", \"d\": \"1ms\" }, \"b\": { \"b\": \"1ms\", \"a\": \"2ms\" } },",
    ),
    (
        "\"duration\"",
        "\"settings\": { \"model\": { \"a\": { \"model\": \"queue\" } }, \"a.b\": { \"c\": {} } }, \"duration\"",
    ),
    ("\"nodes\": 3,", "\"nodes\": 3, \"clocks\": { \"n9\": { \"drift_ppm\": -1000000 } },"),
    ("\"nodes\": 3,", "\"nodes\": 3, \"disk\": { \"nodes\": { \"N1\": { \"sync\": \"1ms\" } } },"),
    ("\"node\": \"n1\"", "\"node\": \"n9\""),
    ("\"node\": \"leader\"", "\"node\": \"leadr\""),
    ("\"node\": \"leader\"", "\"node\": { \"round-robin\": [\"n1\", \"n1\", \"Q\"] }"),
    (
        "\"node\": \"leader\"",
        "\"timeout\": \"0ms\", \"retry\": { \"attempts\": 0, \"ask_again_for_lock\": \"1ms\" }",
    ),
    ("\"name\": \"Q\"", "\"name\": \"P\""),
    ("\"name\": \"Q\"", "\"name\": \"leader\""),
    ("\"name\": \"Q\"", "\"name\": \"Q\", \"count\": 0"),
    ("\"name\": \"Q\"", "\"name\": \"Q\", \"count\": 2"),
    ("\"name\": \"Q\"", "\"name\": \"Q\", \"workload\": { \"operations\": 1 }"),
    (
        "\"operations\": [{ \"at\": \"20ms\", \"f\": \"read\", \"key\": \"x\" }]",
        "\"workload\": { \"operations\": 0, \"start\": \"1s\", \"mix\": { \"cas\": 1, \"read\": 0 }, \"keys\": [\"k\", \"k\"], \"key_choice\": [1], \"values\": 0 }",
    ),
    ("\"operations\": [{ \"at\": \"20ms\", \"f\": \"read\", \"key\": \"x\" }]", "\"operations\": []"),
    (", \"operations\": [{ \"at\": \"20ms\", \"f\": \"read\", \"key\": \"x\" }]", ""),
    ("\"key\": \"x\", \"arg\": 1 }]", "\"arg\": 1 }, { \"at\": \"5ms\", \"f\": \"read\" }]"),
    ("\"arg\": 1 ", "\"arg\": [1, 2] "),
    (", \"arg\": 1 ", " "),
    ("\"f\": \"read\"", "\"f\": \"read\", \"arg\": null"),
    ("\"f\": \"read\"", "\"f\": \"acquire\""),
    ("\"f\": \"read\"", "\"f\": \"read\", \"node\": \"P\""),
    ("\"20ms\"", "\"100ms\""),
    ("[\"n3\"]", "[\"n4\"]"),
    ("[\"n3\"]", "[\"n1\"]"),
    ("[\"n3\"]", "[]"),
    (", [\"n3\"]", ""),
    ("\"50ms\"", "\"15ms\""),
    ("\"50ms\"", "\"200ms\""),
    ("\"until\": \"50ms\"", "\"pause\": \"n1\""),
    (
        "\"partition\": [[\"n1\", \"n2\"], [\"n3\"]]",
        "\"crash\": { \"nodes\": \"n1\", \"restart\": \"60ms\" }",
    ),
    ("\"partition\": [[\"n1\", \"n2\"], [\"n3\"]]", "\"clock-step\": { \"nodes\": \"n1\", \"by\": \"0ms\" }"),
    ("\"partition\": [[\"n1\", \"n2\"], [\"n3\"]]", "\"pause\": [\"n1\", \"W\"]"),
    (
        "\"partition\": [[\"n1\", \"n2\"], [\"n3\"]]",
        "\"flapping\": { \"from\": \"n1\", \"to\": \"n1\", \"period\": \"0ms\", \"down\": \"0\" }",
    ),
    (
        "\"until\": \"50ms\", \"partition\": [[\"n1\", \"n2\"], [\"n3\"]]",
        "\"crash\": \"n1\" }, { \"at\": \"60ms\", \"crash\": { \"nodes\": [\"n2\", \"n1\"], \"restart\": \"50ms\", \"wipe\": true, \"unsynced\": \"keep\" }",
    ),
    (
        "\"duration\"",
        "\"fault_plan\": { \"max_down\": 4, \"from\": \"50ms\", \"until\": \"40ms\", \"kinds\": {} }, \"duration\"",
    ),
    (
        "\"duration\"",
        "\"fault_plan\": { \"kinds\": { \"lossy\": { \"every\": \"0ms\", \"lasting\": \"0ms\", \"drop\": \"0\" } } }, \"duration\"",
    ),
    (
        "\"duration\": \"100ms\"",
        "\"duration\": \"0ms\", \"afterwards\": { \"settle\": \"0ms\" }, \"operator\": [{ \"at\": \"1ms\", \"promote\": \"P\" }]",
    ),
    (
        "{ \"name\": \"raft\", \"title\": \"Raft\", \"strategy\": { \"name\": \"raft\" }, \"expect\": { \"verdict\": \"linearizable\" } }",
        "",
    ),
    (
        "{ \"name\": \"raft\" }",
        "{ \"name\": \"raft\", \"weakenings\": [\"a\", \"a\"] }, \"client_nodes\": { \"R\": \"n1\", \"clients\": \"n1\", \"P\": \"n2\" }",
    ),
    ("\"small\",", "\"small\", \"number\": 0, \"rule\": \"\","),
    (
        "\"small\",",
        "\"small\", \"in_practice\": [{ \"system\": \"A\", \"what\": \" \", \"source\": \"B\" }],",
    ),
    ("\"small\",", "\"small\", \"in_practice\": [{ \"system\": \"A\", \"what\": \"B\" }],"),
    ("\"register\"", "\"queue\", \"initial\": 0"),
    ("\"register\"", "\"counter\""),
    (
        "{ \"verdict\": \"linearizable\" }",
        "{ \"verdict\": \"not-linearizable\", \"holds\": [\"sequentail\"] }",
    ),
    (
        "{ \"verdict\": \"linearizable\" }",
        "{ \"verdict\": \"not-linearizable\", \"holds\": [\"pram\", \"safe\", \"pram\"], \"k_atomicity\": 1 }",
    ),
    (
        "{ \"verdict\": \"linearizable\" }",
        "{ \"verdict\": \"linearizable\", \"holds\": [], \"k_atomicity\": 2 }",
    ),
    (
        "{ \"verdict\": \"linearizable\" }",
        "{ \"verdict\": \"linearizable\", \"available\": [{ \"clients\": [\"R\", \"n1\"], \"from\": \"20ms\", \"by\": \"10ms\", \"completes\": \"all\" }] }",
    ),
    (
        "{ \"verdict\": \"linearizable\" }",
        "{ \"verdict\": \"linearizable\", \"available\": [{ \"by\": \"1s\", \"completes\": \"most\" }] }",
    ),
    (
        "\"verdict\": \"linearizable\"",
        "\"verdict\": \"linearizable\", \"kind\": \"stale-read\", \"seeds\": { \"from\": 5, \"to\": 5 }",
    ),
    (
        "\"verdict\": \"linearizable\"",
        "\"verdict\": \"linearizable\", \"seeds\": { \"from\": 5, \"to\": 18446744073709551615 }",
    ),
    ("\"node\": \"leader\"", "\"timeout\": \"5ms\", \"retry\": { \"attempts\": 4294967295 }"),
    (
        "\"verdict\": \"linearizable\" } }",
        "\"verdict\": \"linearizable\" } }, { \"name\": \"raft\", \"title\": \"\", \"strategy\": { \"name\": \"Raft\" }, \"expect\": { \"verdict\": \"linearizable\" } }",
    ),
];

/// Update the snapshot with `UPDATE_EXPECT=1 cargo test -p anachron-scenario`, and explain the change in the
/// commit message.
#[test]
fn error_messages_match_snapshot() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/errors.txt");
    let mut output = String::new();
    for (old, new) in INVALID_EDITS {
        let errors = Scenario::parse(&replace(old, new)).expect_err(new);
        let title = if new.is_empty() { format!("without {old}") } else { (*new).to_owned() };
        write!(output, "## {title}\n{errors}\n\n").expect("writing to a string");
    }
    expect_test::expect_file![path].assert_eq(&output);
}

#[test]
fn deleting_text_never_panics() {
    let text = include_str!("../data/everything.json");
    let offsets: Vec<usize> = text.char_indices().map(|(index, _)| index).collect();
    for start in offsets.iter().step_by(test_support::cases(23, 7)) {
        for length in [1, 5, 40] {
            let end = (start + length).min(text.len());
            if text.is_char_boundary(end) {
                let _ = Scenario::parse(&format!("{}{}", &text[..*start], &text[end..]));
            }
        }
    }
}

#[test]
fn stray_brace_in_a_script_is_reported_on_its_line() {
    for ending in ["{", "{\nB reads X\n"] {
        let errors = Scenario::parse(&format!("A writes X=1\nB reads X\n{ending}")).unwrap_err();
        assert_eq!(errors.iter().map(|error| error.line).collect::<Vec<_>>(), [3], "{errors}");
    }
}
