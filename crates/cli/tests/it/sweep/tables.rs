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
fn each_row_is_one_line_with_a_column_per_field() {
    let dir = fixture();
    dir.anachron(&format!("{SWEEP} --metric stale-reads,latency.read.ok --out all.jsonl")).run();
    let mut keys = Vec::new();
    for variant in ["weak", "abd"] {
        keys.extend([["3", "0ms"], ["3", "5ms"], ["5", "0ms"], ["5", "5ms"]].map(|[a, b]| [variant, a, b]));
    }
    for width in [80, 100, 140, 300] {
        let stdout = dir.anachron(&format!("merge all.jsonl --width {width}")).run().assert_code(1).stdout;
        let lines = stdout.lines().filter(|line| !line.starts_with(' '));
        let lines: Vec<Vec<&str>> = lines.map(|line| line.split_whitespace().collect()).collect();
        let mut headings: Vec<&str> = Vec::new();
        for table in
            lines.windows(9).filter(|table| table[0].starts_with(&["variant", "nodes", "clock_skew"]))
        {
            assert!(table[1..].iter().zip(&keys).all(|(line, key)| line.starts_with(key)), "{stdout}");
            headings.extend(&table[0][3..]);
        }
        assert!(headings.contains(&"violations") && headings.contains(&"stale-reads"), "{stdout}");
        headings.retain(|heading| heading.starts_with("latency"));
        headings.dedup();
        assert_eq!(
            headings,
            ["latency.read.ok.mean", "latency.read.ok.p50", "latency.read.ok.p99"],
            "{stdout}"
        );
        assert_eq!(stdout.matches("overloaded:").count(), 1, "{stdout}");
    }
    dir.anachron("merge all.jsonl").run().assert_stderr_has("warning: weak nodes=3 clock_skew=5ms; ");
    let named = dir.anachron("merge all.jsonl --metric latency,latency.read.ok.max").run().stdout;
    assert!(named.contains("latency.read.ok.max") && !named.contains(".p90"), "{named}");
}

#[test]
fn plot_adds_no_table() {
    let dir = fixture();
    let stdout = |options: &str| dir.anachron(&format!("{SWEEP} {options}")).run().assert_code(1).stdout;
    assert_eq!(stdout("--plot p.svg"), stdout(""));
    assert!(stdout("--plot p.svg --metric violations").contains("difference"));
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
