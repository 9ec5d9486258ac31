//! The census of a run, and the sweeps that count it.

use serde_json::{Value as Json, json};

use crate::harness::{TestDir, anachron};

const FAILOVER: &str =
    "strategy single-leader\nA writes X=5\nA writes X=10 reaching n1\ncrash n1\npromote n2\n";

fn run_record(records: Vec<Json>) -> Json {
    records.into_iter().find(|record| record["kind"] == "run").expect("a `run` record")
}

#[test]
fn a_lost_write_differs_from_a_replica_that_lags() {
    for (scenario, anomalies) in [
        ("lecture-7-failover", json!(["stale-read", "lost-write"])),
        ("lecture-5-clock-skew", json!(["stale-read", "lost-write"])),
        ("lecture-3-leadership", json!(["stale-read"])),
    ] {
        let run = run_record(anachron(&format!("run {scenario} --output jsonl")).run().json_objects());
        assert_eq!((&run["anomaly"], &run["anomalies"]), (&json!("stale-read"), &anomalies), "{scenario}");
    }
    anachron("explain lost-write").run().assert_code(0).assert_stdout_has("acknowledged");
}

#[test]
fn a_loss_that_no_read_shows_is_named_only_with_a_proof() {
    let skew = "strategy multi-leader conflicts=wall-clock\nnodes A B\nclock A +5s\nc writes X=1 at A\nc writes X=2 at B\n";
    let lamport = "strategy lamport\nnodes A B\nc writes X=1 at A reaching A\nc writes X=2 at A reaching A\n";
    let cases = [
        (FAILOVER.to_owned(), 1),
        (FAILOVER.replace(" reaching n1", ""), 0),
        // The leader comes back with the write.
        (FAILOVER.replace("promote n2\n", ""), 0),
        // A later write does not hide the loss.
        (format!("{FAILOVER}A writes X=11 at n2\n"), 1),
        (format!("{skew}c writes X=3 at A\n"), 1),
        (format!("{skew}c writes X=3 at A\n").replace("clock A +5s\n", ""), 0),
        (format!("{lamport}c writes X=3 at B reaching B\ndeliver all\nc writes X=4 at B\n"), 1),
        (format!("{lamport}deliver all\nc writes X=3 at B reaching B\nc writes X=4 at B\n"), 0),
    ];
    let dir = TestDir::new();
    for (script, lost) in cases {
        dir.write("s.steps", &script);
        let run = run_record(dir.anachron("run s.steps --output jsonl").run().assert_code(0).json_objects());
        assert_eq!(run["lost_writes"].as_array().map(Vec::len), Some(lost), "{script}");
        assert_eq!(run["verdict"], "linearizable");
        assert_eq!(dir.anachron("run s.steps").run().stdout.contains("Lost write"), lost > 0, "{script}");
    }

    dir.write("s.steps", FAILOVER);
    let records = dir.anachron("run s.steps --metric lost-writes --output jsonl").run().json_objects();
    assert!(records.iter().any(|record| record["lost-writes"] == 0.5), "{records:?}");
}

#[test]
fn a_sweep_counts_the_census_of_each_run() {
    for flags in ["", "--chaos"] {
        let source = format!("--strategy lamport --faults partition {flags}");
        let sweep =
            format!("sweep {source} --seed-count 4 --metric anomalies,violated,causes --output jsonl");
        let summary = anachron(&sweep).run().json_objects().pop().unwrap();
        let run = |seed| {
            run_record(anachron(&format!("run {source} --seed {seed} --output jsonl")).run().json_objects())
        };
        let runs = [0, 1, 2, 3].map(run);

        let mut total = 0;
        for (statistic, estimate) in summary["measures"].as_object().unwrap() {
            let (group, name) = statistic.split_once('.').unwrap();
            let field = if group == "violated" { "violated_levels" } else { group };
            let count =
                runs.iter().filter(|run| run[field].as_array().unwrap().contains(&json!(name))).count();
            // A level is not defined for every history of a chaos run.
            if flags.is_empty() || group != "violated" {
                assert_eq!(
                    estimate["value"],
                    f64::from(u8::try_from(count).unwrap()) / 4.0,
                    "{sweep}: {statistic}"
                );
            }
            total += count;
        }
        assert!(total > 4, "{summary}");
    }
}

#[test]
fn a_sweep_has_only_the_census_that_it_asks_for_and_that_suits_its_model() {
    let dir = TestDir::new();
    let sweep = "sweep --strategy lamport --faults partition --seed-count 5 --output jsonl";
    let summary = dir.anachron(&format!("{sweep} --metric anomalies")).run().json_objects().pop().unwrap();
    let mut names: Vec<&String> = summary["measures"].as_object().unwrap().keys().collect();
    names.sort();
    let kinds = ["cycle", "flip-flop", "from-the-future", "lost-write", "no-order", "phantom", "stale-read"];
    assert_eq!(json!(names), json!(kinds.map(|kind| format!("anomalies.{kind}"))));

    dir.anachron(&format!("{sweep} --out s.jsonl")).run().assert_code(1);
    assert!(!dir.read("s.jsonl").contains("anomalies."));
    dir.anachron("merge s.jsonl --metric anomalies").run().assert_code(2);
}

#[test]
fn a_run_that_cannot_show_a_loss_has_no_value() {
    let share = |options: &str| {
        let sweep = "sweep --strategy single-leader-asynchronous --faults leader-crash,partition --seeds 10";
        let records = anachron(&format!("{sweep} --metric anomalies.lost-write --output jsonl {options}"))
            .run()
            .json_objects();
        let row = records.iter().find(|record| record["kind"] == "sweep").expect("a row");
        row["measures"]["anomalies.lost-write"]["value"].as_f64()
    };
    assert!(share("") > Some(0.0));
    assert_eq!(share("--set recovery.settle=1ms"), None);
    assert_eq!(share("--model counter"), None);
}
