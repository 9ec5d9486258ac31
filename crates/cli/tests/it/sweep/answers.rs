//! The default output of a measurement: its table, its anomalies, and the notes on misleading figures.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use crate::harness::{TestDir, anachron};

const OMISSIONS: [&str; 2] = ["omitted-operations", "late-responses"];

fn summaries(command: &str) -> Vec<Json> {
    let mut records = anachron(&format!("{command} --output jsonl")).run().json_objects();
    records.retain(|record| record["kind"] == "sweep");
    assert!(!records.is_empty(), "{command}");
    records
}

/// Returns the codes of the notes on omitted operations in the last row of a sweep.
fn omissions(flags: &str) -> BTreeSet<&'static str> {
    let last = summaries(&format!("sweep --seed-count 6 {flags}")).pop().unwrap();
    let has = |code: &&str| last["notices"].as_array().unwrap().iter().any(|notice| notice["code"] == *code);
    OMISSIONS.into_iter().filter(has).collect()
}

#[test]
fn a_note_depends_on_the_runs_and_on_the_selected_metric() {
    for (flags, expected) in [
        ("--strategy abd --faults crash --metric latency.write.ok.mean", &["omitted-operations"][..]),
        ("--strategy abd --faults crash --metric latency.read.ok.mean", &[]),
        ("--strategy abd --faults crash --metric completed", &[]),
        ("--strategy raft --faults crash --metric latency.write.ok.mean", &[]),
        ("--strategy abd --loss 30% --metric latency.write.ok.mean", &[]),
        ("--strategy abd --latency 200ms --duration 4s --metric throughput", &["late-responses"]),
        ("--strategy abd --metric latency,throughput", &[]),
    ] {
        assert_eq!(omissions(flags), expected.iter().copied().collect(), "{flags}");
    }
}

#[test]
fn nine_rows_take_twenty_lines_and_the_plot_has_their_caution() {
    let dir = TestDir::new();
    let sweep = "sweep --strategy single-leader,lamport,raft --nodes 3,5,9 --metric latency.write.ok.mean";
    let output = dir.anachron(&format!("{sweep} --seed-count 10 --plot p.svg")).run();
    assert!(output.stdout.lines().count() <= 20, "{}", output.stdout);
    assert!(dir.read("p.svg").contains("Faults: none.") && !dir.read("p.svg").contains("Caution"));

    let sweep =
        "sweep --strategy abd --faults crash --metric latency.write.ok.mean --seed-count 6 --plot q.svg";
    dir.anachron(sweep).run().assert_stdout_has("the latency omits");
    assert!(dir.read("q.svg").contains("Caution: latencies omit"));
}

#[test]
fn the_field_anomalies_counts_the_runs_that_report_each_kind() {
    for flags in ["", "--chaos"] {
        let dir = TestDir::new();
        let sweep = format!("sweep --strategy raft-local --faults partition --seed-count 30 {flags}");
        let output = dir.anachron(&format!("{sweep} --metric anomalies --out s.jsonl --output jsonl")).run();
        let records = output.json_objects();
        let mut expected: BTreeMap<&str, u32> = BTreeMap::new();
        for anomaly in records.iter().filter_map(|record| record["anomaly"].as_str()) {
            *expected.entry(anomaly).or_default() += 1;
        }
        assert!(expected.len() > 1, "{sweep}: {expected:?}");

        let summary = records.last().unwrap();
        assert_eq!(summary["anomalies"].as_object().unwrap().len(), expected.len());
        let table = dir.anachron("merge s.jsonl --out s.csv").run().stdout;
        for (kind, runs) in expected {
            let (entry, metric) =
                (&summary["anomalies"][kind], &summary["measures"][format!("anomalies.{kind}")]);
            let [low, value, high] = ["low", "value", "high"].map(|field| entry[field].as_f64().unwrap());
            assert!((value - f64::from(runs) / 30.0).abs() < 1e-9 && low < value && value < high, "{entry}");
            // The census also counts the runs whose verdict names another kind.
            assert!(metric["value"].as_f64().unwrap() >= value, "{metric}");
            assert!(table.contains(kind) && dir.read("s.csv").contains(&format!("{kind}={runs}")), "{table}");
        }
        assert!(!table.contains("write-skew"), "{table}");
    }
}

#[test]
fn a_plot_does_not_overwrite_a_csv_file_of_the_user() {
    let dir = TestDir::new();
    let sweep = "sweep --strategy raft --seed-count 1 --plot mine.svg";
    dir.anachron(sweep).run().assert_code(0);
    dir.anachron(sweep).run().assert_code(0);
    dir.write("mine.csv", "a,b\n");
    dir.anachron(sweep).run().assert_code(2).assert_stderr_has("mine.csv");
    assert_eq!(dir.read("mine.csv"), "a,b\n");
}

#[test]
fn an_artefact_of_another_release_is_compared_by_its_summaries() {
    let dir = TestDir::new();
    dir.write("commands.txt", "anachron sweep --strategy lamport --seed-count 3 --metric stale-reads\n");
    dir.anachron("artefact a commands.txt --without-binary").run().assert_code(0);
    assert!(dir.read("a/output-1.jsonl").contains("stale-reads"));
    dir.anachron("reproduce ./a").run().assert_code(0);

    let manifest = dir.read("a/artefact.json").replace(env!("CARGO_PKG_VERSION"), "99.0.0");
    dir.write("a/artefact.json", manifest.replace("--seed-count 3", "--seed-count 3 -v"));
    dir.anachron("reproduce ./a").run().assert_code(0).assert_stdout_has("formats output-1.txt differently");
    dir.write("a/artefact.json", manifest.replace("--seed-count 3", "--seed-count 4"));
    dir.anachron("reproduce ./a").run().assert_code(4).assert_stdout_has("output-1.jsonl differs");
}

#[test]
fn a_plot_names_the_rows_whose_fault_had_no_effect() {
    let dir = TestDir::new();
    let has_note = |faults: &str| {
        dir.anachron(&format!(
            "sweep --strategy lamport,raft --faults {faults} --seed-count 12 --plot p.svg"
        ))
        .run();
        dir.read("p.svg").contains("A fault had no effect")
    };
    assert!(has_note("partition/clock-skew"));
    assert!(!has_note("partition/drops"));
}

#[test]
fn a_throughput_says_when_it_omits_late_responses() {
    let note = |latency: &str, metrics: &str| {
        let flags = format!("--strategy abd --duration 4s --faults none --latency {latency} --seed-count 2");
        let row = summaries(&format!("sweep {flags} --metric {metrics}")).remove(0);
        row["notices"].as_array().unwrap().iter().find(|notice| notice["code"] == "late-responses").cloned()
    };
    assert!(note("1s", "throughput").is_some());
    assert_eq!(note("1s", "throughput"), note("1s", "throughput,completed"));
    assert_eq!(note("1ms", "throughput"), None);
}
