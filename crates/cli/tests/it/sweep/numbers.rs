//! Varied fields are numbers in scenarios, plots and data files.

use crate::harness::TestDir;

/// Writes `s.json`, in which wall clocks order the writes and the quorums overlap.
fn fixture() -> TestDir {
    let dir = TestDir::new();
    dir.write(
        "s.json",
        r#"{"cluster": {"network": {"latency": "1ms"}},
            "clients": [{"name": "c", "count": 3, "node": "round-robin",
                         "workload": {"operations": 12, "think_time": {"exponential": {"mean": "40ms"}}}}],
            "variants": [{"name": "clocks", "strategy": {"name": "leaderless", "options": {"versions": "wall-clock", "r": 2, "w": 2}}},
                         {"name": "abd", "strategy": "abd"}]}"#,
    );
    dir
}

/// Returns the values of an attribute in the elements that contain `marker`.
fn attributes(svg: &str, marker: &str, name: &str) -> Vec<f64> {
    let value = |element: &str| element.split_once(&format!(" {name}=\""))?.1.split('"').next()?.parse().ok();
    svg.split('<').filter(|element| element.contains(marker)).filter_map(value).collect()
}

fn fingerprint(dir: &TestDir, options: &str) -> serde_json::Value {
    let objects = dir.anachron(&format!("run s.json {options} --output jsonl")).run().json_objects();
    objects.iter().find(|object| object["kind"] == "run").expect(options)["fingerprint"].clone()
}

#[test]
fn decimals_and_ratios_give_the_same_run() {
    let dir = fixture();
    let with_drop = |drop: &str| fingerprint(&dir, &format!("--set cluster.network.drop={drop}"));
    for decimal in ["0.2", "\"0.2\"", "2e-1", "0.20000000000000004"] {
        assert_eq!(with_drop(decimal), with_drop("1/5"), "{decimal}");
    }
    dir.anachron("sweep s.json --vary cluster.network.drop=0.2,0,1/5")
        .run()
        .assert_code(2)
        .assert_stderr_has("duplicate value");
    assert_ne!(with_drop("0.02"), with_drop("1/5"));
    let with_sigma = |sigma: &str| {
        fingerprint(
            &dir,
            &format!(r#"--set cluster.network.latency={{"log-normal":{{"median":"1ms","sigma":{sigma}}}}}"#),
        )
    };
    assert_eq!(with_sigma("0.5"), with_sigma("\"1/2\""));
    dir.anachron("run s.json --set cluster.network.drop=1.5")
        .run()
        .assert_code(2)
        .assert_stderr_has("from 0 to 1");
}

#[test]
fn probabilities_are_numbers_on_axes_and_in_files() {
    let dir = fixture();
    let sweep =
        "sweep s.json --variant abd --seed-count 2 --vary cluster.network.drop=1/5,0,0.01 --plot p.svg";
    let ticks = || {
        // The first line of this class is the axis itself.
        let ticks = attributes(&dir.read("p.svg"), "class=\"axis\"", "x1");
        (ticks[2] - ticks[1]) / (ticks[3] - ticks[1])
    };
    dir.anachron(&format!("{sweep} --out all.csv")).run().assert_code(0);
    assert!((ticks() - 0.05).abs() < 0.001, "{}", ticks());
    let column = |file: &str, separator: char, index: usize| -> Vec<String> {
        dir.read(file)
            .lines()
            .skip(1)
            .map(|line| line.split(separator).nth(index).expect("a cell").to_owned())
            .collect()
    };
    assert_eq!(column("p.dat", '\t', 0), ["0", "0.01", "0.2"]);
    assert_eq!(column("p.csv", ',', 2), ["0.2", "0", "0.01"]);
    assert_eq!(column("all.csv", ',', 1), ["0.2", "0", "0.01"]);

    // Zero is a decade to the left of the smallest positive value.
    dir.anachron(&format!("{sweep} --axis drop=log")).run().assert_code(0).assert_stderr_has("left end");
    assert!((ticks() - 1.0 / 200_f64.log10()).abs() < 0.001, "{}", ticks());
    dir.anachron(&format!("{sweep} --axis latency=log"))
        .run()
        .assert_stderr_has("axis for `latency` is ignored");

    dir.anachron(
        "sweep s.json --variant abd --seed-count 1 --vary cluster.clocks.n1.offset=-500us,1s --out ms.csv",
    )
    .run();
    assert_eq!(column("ms.csv", ',', 1), ["-0.5", "1000"]);
}

#[test]
fn heatmaps_share_a_scale_on_which_zero_is_palest() {
    let dir = fixture();
    dir.anachron("sweep s.json --seed-count 3 --vary cluster.clocks.n1.offset=1s,2s --vary cluster.nodes=3 --heatmap --curves nodes --plot p.svg")
        .run()
        .assert_code(1);
    let svg = dir.read("p.svg");
    assert_eq!(attributes(&svg, "class=\"heat\"", "fill-opacity"), [1.0, 1.0, 0.08, 0.08]);
    assert!(!svg.contains("Intervals"), "{svg}");
    assert!(svg.contains(">clocks: Violations") && svg.contains(">Nodes<"), "{svg}");
}

#[test]
fn advice_about_a_metric_is_printed_once() {
    let dir = fixture();
    // A read of siblings is a violation, but is not stale.
    dir.write("s.json", dir.read("s.json").replace("wall-clock", "dotted"));
    let sweep =
        "sweep s.json --variant abd --variant clocks --seed-count 20 --metric stale-reads --width 400 -v";
    let options = r#"--set clients.c.workload={"operations":20} --vary cluster.network.latency=1ms,2ms,3ms"#;
    let output = dir.anachron(&format!("{sweep} {options}")).run();
    assert_eq!(output.stdout.matches("`--metric").count(), 1, "{}", output.stdout);
    output.assert_stdout_has("2 other").assert_stdout_has("sibling read");
}

#[test]
fn clock_skew_is_drawn_from_the_seed() {
    let dir = fixture();
    assert_eq!(fingerprint(&dir, "--set cluster.clock_skew=0ms"), fingerprint(&dir, ""));
    let sweep = "sweep s.json --variant clocks --seed-count 10 --metric stale-reads --output jsonl";
    let objects = dir.anachron(&format!("{sweep} --vary cluster.clock_skew=0ms,500ms")).run().json_objects();
    let rows = objects.iter().filter(|object| object["kind"] == "sweep");
    let stale: Vec<f64> = rows.filter_map(|row| row["measures"]["stale-reads"]["value"].as_f64()).collect();
    assert!(stale[0] == 0.0 && stale[1] > 0.05, "{stale:?}");

    // The shrunk scenario states the offsets that the seed drew.
    let failure =
        objects.iter().rfind(|object| object["kind"] == "seed" && object["anomaly"] == "stale-read");
    let seed = &failure.expect("a stale read")["seed"];
    dir.anachron(&format!("shrink s.json --set cluster.clock_skew=500ms --seed {seed} --out small.json"))
        .run()
        .assert_code(0);
    assert!(!dir.read("small.json").contains("clock_skew"));
    dir.anachron("run small.json").run().assert_code(1);

    let distribution = r#"cluster.clocks.n1.offset={"uniform":{"low":"0ms","high":"5ms"}}"#;
    dir.anachron(&format!("run s.json --set {distribution}"))
        .run()
        .assert_code(2)
        .assert_stderr_has("cluster.clock_skew");
}

#[test]
fn saved_sweep_without_metrics_plots_its_violation_rate() {
    let dir = fixture();
    let sweep = "sweep s.json --seed-count 4 --vary cluster.clock_skew=0ms,1s";
    dir.anachron(&format!("{sweep} --out all.jsonl")).run();
    dir.anachron("merge all.jsonl --out merged.jsonl --plot saved.svg").run().assert_code(1);
    dir.anachron(&format!("{sweep} --metric violations --plot direct.svg")).run();
    for extension in ["svg", "csv", "dat"] {
        assert_eq!(dir.read(&format!("saved.{extension}")), dir.read(&format!("direct.{extension}")));
    }
}

#[test]
fn merging_a_released_csv_file_converts_its_parameters() {
    let dir = TestDir::new();
    dir.write("old.csv", include_str!("../../data/sweeps-text-parameters/runs.csv"))
        .write("old.csv.state", include_str!("../../data/sweeps-text-parameters/runs.csv.state"));
    dir.anachron("merge old.csv --out new.csv").run().assert_code(0);
    let expected =
        dir.read("old.csv").replace(",1/100,'-5ms,", ",0.01,-5,").replace(",core\n", ",metric.core\n");
    assert_eq!(dir.read("new.csv"), expected);
    assert_eq!(expected.matches(",0.01,-5,").count(), 2);
}

#[test]
fn a_plot_has_one_legend_a_size_and_a_distribution_per_value() {
    let dir = TestDir::new();
    dir.write("s.json", r#"{"strategy": "abd", "clients": [{"name": "c", "workload": {"operations": 5, "mix": {"read": 1}}}],
        "settings": {"link": {"near": {"cluster.network.latency": "1ms"}, "far": {"cluster.network.latency": "9ms"}}}}"#);
    let plot = |arguments: &str| {
        dir.anachron(&format!("sweep s.json --seed-count 2 --plot p.svg {arguments}")).run().assert_code(0);
        dir.read("p.svg")
    };

    let svg = plot("--vary link --metric latency.read.ok,time-behind --plot-size 3x4in");
    assert_eq!(svg.matches(">Cumulative share").count(), 2, "{svg}");
    assert_eq!(
        (svg.matches(">link near<").count(), svg.matches("class=\"line s1\"").count()),
        (1, 3),
        "{svg}"
    );
    assert!(svg.contains("width=\"216pt\" height=\"288pt\"") && !svg.contains("default"), "{svg}");

    let svg = plot("--vary latency=1ms,9ms --metric throughput,latency.read.ok.p50,available");
    let names = ["Throughput (ops/s)", "Read latency, p50 (ms)", "Availability (%)"];
    let positions = names.map(|name| svg.find(name).unwrap_or_else(|| panic!("{name}: {svg}")));
    assert!(positions.is_sorted() && svg.contains(">Latency (ms)<") && !svg.contains('`'), "{svg}");

    assert!(plot("--vary latency=1ms,9ms --metric latency.read.ok --distribution").contains(">latency 9ms<"));
    for size in ["3x", "wide", "10pt", "nanin"] {
        dir.anachron(&format!("sweep s.json --plot p.svg --plot-size {size}")).run().assert_code(2);
    }
}

#[test]
fn a_share_that_is_the_same_in_every_run_has_no_interval() {
    let dir = TestDir::new();
    dir.write("s.json", r#"{"strategy": "abd", "cluster": {"network": {"latency": {"uniform": {"low": "1ms", "high": "3ms"}}}},
        "clients": [{"name": "c", "operations": [{"f": "write", "arg": 1}, {"f": "read"}]}]}"#);
    for metric in ["reads=f=read", "slow=took>1s"] {
        dir.anachron(&format!("sweep s.json --seed-count 3 --plot p.svg --define {metric}"))
            .run()
            .assert_code(0);
        assert!(!dir.read("p.svg").contains("class=\"span"), "{metric}");
    }
}

#[test]
fn constant_share_of_operations_has_no_interval() {
    let dir = fixture();
    let sweep = "sweep s.json --variant abd --seed-count 3 --vary latency=1ms,2ms --plot p.svg --metric";
    for (metric, has_interval) in [("stale-reads", false), ("violations", true)] {
        let output = dir.anachron(&format!("{sweep} {metric}")).run().stdout;
        let row = output.lines().rfind(|line| line.starts_with("2ms")).unwrap();
        assert_eq!(row.contains('('), has_interval, "{row}");
        assert_eq!(dir.read("p.svg").contains("Intervals"), has_interval);
        assert!(!row.contains("abd"), "{row}");
    }
}

#[test]
fn distribution_explains_its_markers() {
    let dir = fixture();
    dir.anachron("sweep s.json --variant abd --seed 1 --metric latency.read.ok --plot p.svg")
        .run()
        .assert_code(0);
    assert!(dir.read("p.svg").contains("median."));
}
