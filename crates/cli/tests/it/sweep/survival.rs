//! The time to the first anomaly, and metrics of which some runs have no value or a negative one.

use serde_json::{Value as Json, json};

use crate::harness::TestDir;

/// The probability that a round has a stale read.
const LOSS: f64 = 0.1;
const ROUND_MS: f64 = 20.0;

/// Writes `s.json`. In each round, one node takes a write and the other serves a read, which is stale if one message was lost.
fn fixture(rounds: u32) -> TestDir {
    let at = |round: u32, offset: u32| format!("{}ms", 20 * round + offset);
    let writes: Json =
        (0..rounds).map(|n| json!({"at": at(n, 1), "f": "write", "key": "x", "arg": n})).collect();
    let reads: Json = (0..rounds).map(|n| json!({"at": at(n, 18), "f": "read", "key": "x"})).collect();
    let network = json!({"latency": "1ms", "drop": LOSS, "clients": {"latency": "1ms", "drop": 0}});
    let scenario = json!({
        "strategy": "lamport",
        "cluster": {"nodes": 2, "network": network},
        "clients": [{"name": "w", "node": "n1", "operations": writes}, {"name": "r", "node": "n2", "operations": reads}],
    });

    let dir = TestDir::new();
    dir.write("s.json", scenario.to_string());
    dir
}

fn objects(dir: &TestDir, command: &str, kind: &str) -> Vec<Json> {
    let mut objects = dir.anachron(&format!("{command} --output jsonl")).run().json_objects();
    objects.retain(|object| object["kind"] == kind);
    objects
}

fn covers(statistic: &Json, truth: f64) -> bool {
    let bound = |name: &str| statistic[name].as_f64().expect("an interval");
    (bound("low")..=bound("high")).contains(&truth)
}

/// Returns the numbers of each step in the data of `p.svg`, from its value on.
fn steps(dir: &TestDir, measure: &str) -> Vec<Vec<f64>> {
    let csv = dir.read("p.csv");
    let lines = csv.lines().filter(|line| line.starts_with(&format!("{measure},")));
    lines.map(|line| line.split(',').skip(2).filter_map(|cell| cell.parse().ok()).collect()).collect()
}

/// The first stale read has a geometric distribution.
#[test]
fn mean_and_rate_do_not_depend_on_the_length_of_a_run() {
    let mean = ROUND_MS / LOSS;
    for rounds in [2, 30] {
        let sweep =
            "sweep s.json --seeds 200 --metric first-anomaly,anomaly-rate --define t=first(end)where(stale)";
        let row = objects(&fixture(rounds), sweep, "sweep").remove(0);
        let measures = &row["measures"];
        assert!(covers(&measures["first-anomaly.mean"], mean), "{row}");
        assert!(covers(&measures["anomaly-rate"], 3.6e6 / mean), "{row}");
        assert_eq!(measures["t.mean"]["runs"], row["violations"]);

        // The median is in round 7. The runs that had an anomaly give a mean that cannot exceed their length.
        if rounds == 2 {
            assert!(measures["first-anomaly.p50"].is_null() && !covers(&measures["t.mean"], mean), "{row}");
        } else {
            assert!(covers(&measures["first-anomaly.p50"], 7.0 * ROUND_MS), "{row}");
        }
    }
}

#[test]
fn first_anomaly_is_the_return_of_the_first_stale_read() {
    let sweep =
        "sweep s.json --seeds 20 --every-run --metric first-anomaly.max --define t=first(end)where(stale)";
    let runs = objects(&fixture(7), sweep, "seed");
    for run in &runs {
        assert_eq!(run["measures"]["first-anomaly.max"], run["measures"]["t.mean"], "{run}");
    }
    let failed = runs.iter().filter(|run| run["measures"]["t.mean"].is_number()).count();
    assert!(failed > 0 && failed < runs.len());
}

#[test]
fn survival_curve_follows_its_closed_form_and_merges_exactly() {
    let dir = fixture(5);
    let sweep = "sweep s.json --seeds 200 --metric first-anomaly,anomaly-rate";
    dir.anachron(&format!("{sweep} --out whole.jsonl --plot p.svg")).run().assert_code(1);
    assert!(dir.read("p.svg").contains("Anomaly-free runs"));

    let steps = steps(&dir, "first-anomaly.cdf");
    assert_eq!(steps.len(), 6);
    for step in steps {
        let [time, _, low, high] = step[..] else { panic!("{step:?}") };
        assert!((low..=high).contains(&(1.0 - (1.0 - LOSS).powf(time / ROUND_MS))), "{step:?}");
    }

    for shard in [1, 2] {
        dir.anachron(&format!("{sweep} --shard {shard}/2 --out {shard}.jsonl")).run();
    }
    dir.anachron("merge 2.jsonl 1.jsonl --out merged.jsonl").run().assert_code(1);
    assert_eq!(dir.read("merged.jsonl"), dir.read("whole.jsonl"));
}

#[test]
fn runs_without_an_anomaly_have_a_rate_but_no_time() {
    let dir = fixture(5);
    let sweep = "sweep s.json --set cluster.network.drop=0 --seeds 2 --metric first-anomaly,anomaly-rate";
    let row = objects(&dir, sweep, "sweep").remove(0);
    assert_eq!(row["measures"].as_object().expect("a map").len(), 1, "{row}");
    assert_eq!(row["measures"]["anomaly-rate"]["value"], 0.0);
    assert!(row["caveats"].to_string().contains("no workload showed an anomaly"), "{row}");
}

#[test]
fn anomaly_of_only_a_final_read_is_censored_with_a_note() {
    let scenario = json!({
        "engine": 4,
        "strategy": "single-leader",
        "cluster": {"nodes": 2, "network": {"latency": "50ms", "clients": {"latency": "1ms"}}},
        "clients": [{"name": "w", "node": "n1", "operations": [{"at": "10ms", "f": "write", "arg": 1}]}],
        "faults": [{"at": "0ms", "partition": [["n1"], ["n2"]]}, {"at": "20ms", "crash": "n1"}],
        "operator": [{"at": "30ms", "promote": "n2"}],
    });
    let dir = TestDir::new();
    dir.write("s.json", scenario.to_string());

    let row = objects(&dir, "sweep s.json --seeds 1 --metric anomaly-rate", "sweep").remove(0);
    assert!(row["violations"] == 1 && row["measures"]["anomaly-rate"]["value"] == 0.0, "{row}");
    assert!(row["caveats"].to_string().contains("only the final reads showed an anomaly"), "{row}");
}

#[test]
fn custom_metric_counts_its_runs_and_its_curve_ends_at_their_share() {
    let dir = fixture(5);
    let sweep =
        "sweep s.json --seeds 20 --define t=first(end)where(stale) --define all=first(end) --metric t";
    let failed = objects(&dir, sweep, "sweep")[0]["violations"].as_f64().expect("a count");
    assert!(failed > 0.0 && failed < 20.0);

    let output = dir.anachron(&format!("{sweep} --plot p.svg")).run();
    assert!(output.find_line("runs with t").ends_with(&format!(" {failed} of 20")), "{}", output.stdout);
    assert!(!output.stdout.contains("runs with all"), "{}", output.stdout);
    assert!((steps(&dir, "t.cdf").last().expect("a step")[1] - failed / 20.0).abs() < 1e-9);
    assert!(dir.read("p.svg").contains("Some runs have no value"));
}

#[test]
fn negative_value_is_refused() {
    let dir = fixture(1);
    for command in ["sweep s.json --seeds 2 --out all.jsonl", "run s.json"] {
        let with = |definition: &str| {
            dir.anachron(&format!("{command} --set cluster.network.drop=0 --define")).arg(definition).run()
        };
        let output =
            with("slack = 1ms - took").assert_code(2).assert_stderr_has("`slack` has a negative value");
        assert!(!output.stdout.contains("slack.mean"), "{}", output.stdout);
        if command.starts_with("sweep") {
            dir.anachron("merge all.jsonl").run().assert_code(2).assert_stderr_has("negative value");
            std::fs::remove_file(dir.path().join("all.jsonl")).expect("the file exists");
        }
        with("slack = 1s - took").assert_code(0).assert_stdout_has("slack.mean");
    }
}

#[test]
fn lost_messages_count_as_exercised() {
    let exercised = |loss: &str| {
        let sweep = format!("sweep --strategy abd --faults none --loss {loss} --seeds 2 --width 200");
        TestDir::new().anachron(&sweep).run().assert_code(0).find_line("Exercised:").to_owned()
    };
    let lossy = exercised("5%");
    assert!(lossy.contains("messages lost at random") && !lossy.contains("no faults"), "{lossy}");
    assert!(exercised("0").contains("no faults"));
}
