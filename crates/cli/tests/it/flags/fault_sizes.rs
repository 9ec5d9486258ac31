//! A fault in `--faults` can have a length and a magnitude, as in `partition:100ms` and `lossy:10%`.

use serde_json::{Value as Json, json};

use super::{records, run};
use crate::harness::{TestDir, anachron};

/// Returns how long each partition lasts in the runs of some seeds, in milliseconds, unless it is the last of its run.
fn partition_lengths(options: &str) -> Vec<u64> {
    let mut lengths = Vec::new();
    for seed in 0..4 {
        let dir = TestDir::new();
        run(&dir, &format!("--strategy abd --seed {seed} --trace trace.jsonl {options}"));
        let events: Vec<Json> =
            dir.read("trace.jsonl").lines().map(|line| line.parse().expect("JSON")).collect();
        let times = |what: &'static str| {
            events
                .iter()
                .filter(move |event| event["what"] == what)
                .filter_map(|event| event["at_ns"].as_u64())
        };
        let mut own: Vec<u64> = times("fault-begins")
            .zip(times("fault-ends"))
            .map(|(start, end)| (end - start) / 1_000_000)
            .collect();
        own.pop();
        lengths.extend(own);
    }
    assert!(lengths.len() > 3, "{options}: {lengths:?}");
    lengths
}

#[test]
fn every_size_of_every_fault_changes_its_field() {
    let dir = TestDir::new();
    for fault in records(&dir, "list faults", "fault-type") {
        let name = fault["name"].as_str().expect("a name");
        let typed = name.replace("slow-messages", "slow-messages:Vote");
        let group = fault["plan_groups"][0].as_str().expect("a group");
        for (index, size) in fault["sizes"].as_array().expect("sizes").iter().enumerate() {
            let size = size.as_str().expect("a name");
            let (value, field, expected) = match size {
                "lasting" => ("70ms", size, json!({"constant": "70ms"})),
                "mean_lasting" => ("70ms", "lasting", json!("70ms")),
                "drop" | "duplicate" | "reorder" | "down" => ("7%", size, json!(0.07)),
                "at_most_ppm" => ("7%", size, json!(70_000)),
                "bytes_per_second" => ("700", size, json!(700)),
                _ => ("70ms", size, json!("70ms")),
            };
            let label = if index == 0 { String::new() } else { format!("{size}=") };
            let mut flags = anachron::scenarios::Flags::default();
            flags.strategies = vec!["raft".to_owned()];
            flags.faults = vec![format!("{typed}:{label}{value}")];
            let source = flags.to_source(anachron::strategy::built_in_strategies()).expect(name);
            let scenario: Json = source.text().parse().expect("JSON");
            assert_eq!(scenario["fault_plan"][group][name][field], expected, "{name}:{size}");
        }
    }
}

#[test]
fn the_size_in_which_rows_differ_is_a_numeric_axis() {
    let lasting = "--faults partition --vary fault_plan.kinds.partition.lasting";
    for (options, axis, numbers) in [
        ("--faults partition:1s/partitions:100ms".to_owned(), "Partition length (ms)", ["100", "1000"]),
        (
            "--faults pause:mean_lasting=1s/pause:mean_lasting=2s".to_owned(),
            "Mean pause length (ms)",
            ["1000", "2000"],
        ),
        ("--faults crash,lossy:1/5/crash,lossy:10%".to_owned(), "Lossy, drop", ["0.1", "0.2"]),
        ("--faults clock-drift:1%/clock-drift:200ppm".to_owned(), "Clock drift, at most", ["0.0002", "0.01"]),
        (format!("{lasting}=50ms,100ms"), "lasting, mean (ms)", ["50", "100"]),
        (format!("{lasting}.constant=50ms,100ms"), "lasting constant (ms)", ["50", "100"]),
        ("--faults crash:1s/pause:2s".to_owned(), "Faults", ["crash:1s", "pause:2s"]),
    ] {
        let dir = TestDir::new();
        let output = dir
            .anachron(&format!("sweep --strategy abd --seeds 2 --operations 10 --plot p.svg {options}"))
            .run();
        assert!(dir.read("p.svg").contains(&format!("{axis}<")), "{options}");
        let data = dir.read("p.dat");
        let cells: Vec<&str> = data
            .lines()
            .filter(|line| !line.starts_with('#'))
            .skip(1)
            .filter_map(|line| line.split('\t').next())
            .collect();
        assert_eq!(cells, numbers, "{options}");
        assert_eq!(output.stdout.contains("mean lasting"), axis == "lasting, mean (ms)", "{}", output.stdout);
    }
}

#[test]
fn mistakes_in_sizes_are_explained() {
    for (faults, message) in [
        ("partition:100", "expected a duration"),
        ("partition:", "expected a duration"),
        ("partition:100ms/1s", "name the fault in each row"),
        ("partition:100ms/partition:1x", "invalid value `1x`"),
        ("partition:0ms", "greater than zero"),
        ("lossy:1s", "`lossy:lasting=1s`"),
        ("lossy:length=1s", "its sizes are drop, lasting, mean_lasting"),
        ("session-expiry:1s", "has no size"),
        ("crash:1s:mean_lasting=2s", "repeats a size"),
        ("crash:1s,crash:2s", "given twice"),
        ("slow-messages:5ms", "needs a type of message"),
        ("partiton:1s", "unknown fault `partiton`"),
    ] {
        anachron(&format!("sweep --strategy raft --faults {faults}"))
            .run()
            .assert_code(2)
            .assert_stderr_has(message);
    }
}

mod slow {
    use super::*;

    #[test]
    fn a_length_is_exact_unless_it_is_called_a_mean() {
        for options in [
            "--faults partition:100ms",
            "--faults partition:100ms --latency 30ms --duration 8s",
            "--faults partition:100ms --chaos --duration 8s",
            "--faults partition --set fault_plan.kinds.partition.lasting.constant=100ms",
        ] {
            let lengths = partition_lengths(options);
            assert!(lengths.iter().all(|&length| length == 100), "{options}: {lengths:?}");
        }
        let lengths = partition_lengths("--faults partition:mean_lasting=100ms");
        assert!(
            lengths.iter().any(|&length| length < 90) && lengths.iter().any(|&length| length > 110),
            "{lengths:?}"
        );
    }
}
