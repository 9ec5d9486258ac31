//! The layout of a sweep's tables and notes.

use crate::harness::TestDir;

/// Writes `s.json`, whose clients send more requests than they have streams for.
fn fixture() -> TestDir {
    let dir = TestDir::new();
    dir.write(
        "s.json",
        r#"{"duration": "1s", "cluster": {"network": {"latency": {"uniform": {"low": "1ms", "high": "9ms"}}}},
            "clients": [{"name": "c", "count": 2, "node": "round-robin", "streams": 1, "workload": {"operations": 20, "rate": 200}}],
            "variants": [{"name": "weak", "strategy": "lamport"}, {"name": "abd", "strategy": "abd"}]}"#,
    );
    dir
}

const SWEEP: &str = "sweep s.json --seed-count 4 --vary cluster.nodes=3,5 --vary cluster.clock_skew=0ms,5ms";

#[test]
fn every_width_gives_one_table_with_a_column_per_field() {
    let dir = fixture();
    dir.anachron(&format!("{SWEEP} --metric stale-reads,latency.read.ok,messages --out all.jsonl")).run();
    let mut keys = Vec::new();
    for variant in ["weak", "abd"] {
        keys.extend([["3", "0ms"], ["3", "5ms"], ["5", "0ms"], ["5", "5ms"]].map(|[a, b]| [variant, a, b]));
    }
    for (width, against) in
        [(60, ""), (80, ""), (80, "--against abd"), (110, ""), (300, ""), (300, "--against abd")]
    {
        let stdout =
            dir.anachron(&format!("merge all.jsonl --width {width} {against}")).run().assert_code(1).stdout;
        let lines: Vec<Vec<&str>> = stdout.lines().map(|line| line.split_whitespace().collect()).collect();
        let with = |words: &[&str]| lines.iter().filter(|line| line.windows(3).any(|it| it == words)).count();
        assert_eq!(with(&["variant", "nodes", "clock_skew"]), 1, "{stdout}");

        // The table has a line for each row, or for each of its five statistics and its count of violations.
        let is_long = lines.iter().any(|line| line.starts_with(&["metric", "variant"]));
        assert!(keys.iter().all(|key| with(key) == if is_long { 6 } else { 1 }), "{stdout}");
        assert!(width < 110 || !is_long, "{stdout}");
        assert_eq!(stdout.contains("difference"), !against.is_empty(), "{stdout}");
        assert_eq!(stdout.matches("overloaded:").count(), 1, "{stdout}");
    }
    dir.anachron("merge all.jsonl").run().assert_stderr_has("warning: weak nodes=3 clock_skew=5ms; ");
    let named = dir.anachron("merge all.jsonl --metric latency,latency.read.ok.max --width 300").run().stdout;
    assert!(named.contains("latency.read.ok.max") && !named.contains(".p90"), "{named}");
}

#[test]
fn plot_adds_no_table() {
    let dir = fixture();
    let stdout = |options: &str| dir.anachron(&format!("{SWEEP} {options}")).run().assert_code(1).stdout;
    assert_eq!(stdout("--plot p.svg"), stdout(""));
    assert!(stdout("--plot p.svg --metric violations").contains("with 95% confidence intervals"));
}

#[test]
fn violations_are_a_percentage_with_or_without_a_metric() {
    let dir = fixture();
    for options in ["", "--metric violations"] {
        let output = dir.anachron(&format!("sweep s.json --seed-count 4 {options}")).run();
        assert!(output.find_line("abd").contains(" 0 % (0–49)"), "{}", output.stdout);
    }
}

#[test]
fn difference_from_a_constant_share_uses_the_pairs() {
    let dir = fixture();
    let lows = |command: &str| -> Vec<f64> {
        let objects = dir.anachron(&format!("{command} --output jsonl")).run().json_objects();
        objects.iter().filter_map(|row| row["differences"]["stale-reads"]["low"].as_f64()).collect()
    };
    let sweep = "sweep s.json --seed-count 20 --metric stale-reads";
    let paired = lows(&format!("{sweep} --against abd"));
    assert!(paired.len() == 1 && paired[0] > 0.0, "{paired:?}");
    // Against a constant, the pairs are known even if the baseline is chosen after the sweep.
    dir.anachron(&format!("{sweep} --out all.jsonl")).run();
    assert_eq!(lows("merge all.jsonl --against abd"), paired);
}
