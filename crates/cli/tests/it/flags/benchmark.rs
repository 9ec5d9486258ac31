//! `--benchmark` measures the cost that a strategy declares, at one pace.
//!
//! For example, Raft declares two message delays for a write. At a latency of 20 ms, a client that is 2 ms from the leader must
//! therefore wait 44 ms, in a cluster of any size.

use anachron::strategy::built_in_strategies;
use anachron_node::Random;
use anachron_strategies::mode::{Cluster, Object, PaperCost};
use anachron_strategies::{Mode, modes_in};
use serde_json::Value as Json;

use super::{records, run};
use crate::harness::{TestDir, anachron};

/// The time that a request and its response take between a client and a node, in milliseconds.
const CLIENT_ROUND_TRIP: f64 = 4.0;

/// The time that the disk syncs of an operation may add. It is less than a redirect or a message delay.
const SYNCS: f64 = 0.95;

/// A mode, with a drawn size and latency.
struct Case {
    mode: &'static Mode,
    nodes: u16,
    latency_ms: u16,
}

impl Case {
    /// Draws two cases for each mode that replicates a register.
    fn draw_all() -> Vec<Self> {
        let mut random = Random::new(144, 0);
        let mut pick = |values: [u16; 4]| values[usize::try_from(random.below(4)).unwrap()];
        let modes = modes_in(built_in_strategies())
            .filter(|(entry, mode)| mode.object == Object::Register && !entry.is_transactional())
            .filter(|(_, mode)| mode.cluster == Cluster::Alike)
            .flat_map(|(_, mode)| [mode, mode]);
        modes.map(|mode| Self { mode, nodes: pick([3, 4, 5, 9]), latency_ms: pick([1, 2, 10, 30]) }).collect()
    }

    /// Returns a sweep whose load is so light that the median operation waits for no other.
    fn command(&self, metrics: &str) -> String {
        let Self { mode, nodes, latency_ms } = self;
        format!(
            "sweep --strategy {} --nodes {nodes} --latency {latency_ms}ms --faults none --operations 12 --duration 8s \
             --seed-count 1 --metric {metrics}",
            mode.name
        )
    }

    fn is_declared(&self, cost: PaperCost, measured_ms: f64) -> bool {
        let delays = u32::try_from((cost.delays.of)(self.nodes.into())).unwrap();
        let declared = CLIENT_ROUND_TRIP + f64::from(delays) * f64::from(self.latency_ms);
        (declared..=declared + SYNCS).contains(&measured_ms)
    }
}

fn metric(row: &Json, name: &str) -> f64 {
    row["measures"][name]["value"].as_f64().unwrap_or_else(|| panic!("no {name} in {row}"))
}

#[test]
fn every_mode_has_its_declared_latency() {
    let dir = TestDir::new();
    let mut compared = 0;
    for case in Case::draw_all() {
        let command = case.command("latency.write.ok.p50,latency.read.ok.p50") + " --benchmark";
        let row = records(&dir, &command, "sweep").remove(0);
        let [write, read] = ["write", "read"].map(|kind| metric(&row, &format!("latency.{kind}.ok.p50")));

        assert!(case.is_declared(case.mode.write, write), "{command}: a write takes {write} ms");
        compared += 1;
        // The other modes say why their reads cost more than in the paper.
        if case.mode.difference.is_none() {
            assert!(case.is_declared(case.mode.read, read), "{command}: a read takes {read} ms");
            compared += 1;
        }
    }
    assert!(compared >= 130, "{compared}");
}

#[test]
fn without_the_flag_a_latency_that_differs_has_a_note() {
    let dir = TestDir::new();
    let mut differing = 0;
    for case in Case::draw_all() {
        let is_read_declared = case.mode.difference.is_none();
        for (kind, cost) in [("write", case.mode.write)]
            .into_iter()
            .chain(is_read_declared.then_some(("read", case.mode.read)))
        {
            let name = format!("latency.{kind}.ok.p50");
            let command = case.command(&name);
            let row = records(&dir, &command, "sweep").remove(0);
            let names_flag =
                |notice: &Json| notice["hint"].as_str().is_some_and(|hint| hint.contains("--benchmark"));
            if !case.is_declared(cost, metric(&row, &name)) {
                assert!(row["notices"].as_array().unwrap().iter().any(names_flag), "{command}\n{row}");
                differing += 1;
            }
        }
    }
    assert!(differing >= 50, "{differing}");
}

#[test]
fn every_row_has_the_same_pace_until_the_end() {
    let command = "sweep --strategy lamport,abd,raft --latency 2ms,200ms --nodes 3,5 --faults none --duration 6s --benchmark \
                   --seed-count 1 --metric 4s..6s:throughput";
    let rows = records(&TestDir::new(), command, "sweep");
    let called = |row: &Json, kind: &str| row["coverage"]["operations"][kind]["called"].as_u64().unwrap();
    assert_eq!(rows.len(), 12);
    for row in &rows {
        assert_eq!(
            called(row, "read") + called(row, "write"),
            called(&rows[0], "read") + called(&rows[0], "write")
        );
        // Three clients send ten operations per second each.
        assert!((22.0..38.0).contains(&metric(row, "4s..6s:throughput")), "{row}");
    }
}

#[test]
fn no_timeout_hides_the_writes_that_loss_delays() {
    let command = "sweep --strategy raft,abd --faults none --loss 30% --benchmark --seed-count 5 \
                   --metric latency.write.ok.mean,completed.overall";
    let [raft, abd] = &records(&TestDir::new(), command, "sweep")[..] else { panic!("two rows") };
    assert!(metric(raft, "completed") > 0.999 && metric(abd, "completed") > 0.999, "{raft}\n{abd}");
    // ABD needs two rounds, each of which may wait for a resend.
    assert!(metric(abd, "latency.write.ok.mean") > metric(raft, "latency.write.ok.mean"));
}

#[test]
fn a_protocol_without_an_initial_leader_starts_elected() {
    let dir = TestDir::new();
    let scenario = r#"{"engine": 4, "strategy": "raft", "clients": [{"name": "c", "count": 3, "workload": {"operations": 9}}]}"#;
    dir.write("s.json", scenario);
    let slowest = |flag: &str| {
        let command =
            format!("sweep s.json --duration 2s --seed-count 3 --metric latency.write.ok.max {flag}");
        metric(&records(&dir, &command, "sweep")[0], "latency.write.ok.max")
    };
    // A write waits for at most one other, and not for an election or a redirect.
    assert!(slowest("--benchmark") < 12.5);
    assert!(slowest("--set clients.c.retry.attempts=100") > 100.0);
}

#[test]
fn clients_leave_a_leader_that_has_crashed() {
    let command =
        "sweep --strategy raft --faults none --benchmark --seed-count 2 --metric outage,completed.overall";
    let crash = r#"faults=[{"at": "1s", "crash": "n1"}]"#;
    let output = anachron(command).arg("--set").arg(crash).arg("--output=jsonl").run().assert_code(0);
    let row = output.json_objects().into_iter().find(|object| object["kind"] == "sweep").unwrap();
    assert!(metric(&row, "completed") > 0.999 && metric(&row, "outage.mean") < 1_000.0, "{row}");
}

#[test]
fn replays_sweep_files_and_saved_scenarios_keep_the_flag() {
    let dir = TestDir::new();
    let flags = "--strategy single-leader-any-reads --nodes 4 --operations 20";
    let expected = run(&dir, &format!("{flags} --benchmark --seed 1"));
    assert_ne!(expected["fingerprint"], run(&dir, &format!("{flags} --seed 1"))["fingerprint"]);

    let output = dir.anachron(&format!("run {flags} --benchmark --seed 1")).run();
    let replay = output.find_line("Replay: ").trim_start_matches("Replay: anachron run ");
    dir.anachron(&format!("sweep {flags} --benchmark --seed-count 2 --out s.jsonl")).run();
    assert!(dir.anachron("sweep --resume s.jsonl --seed-count 3").run().code < 2);
    dir.anachron(&format!("new saved.json {flags} --benchmark")).run().assert_code(0);
    for arguments in [replay, "s.jsonl --seed 1", "saved.json --seed 1"] {
        assert_eq!(run(&dir, arguments)["fingerprint"], expected["fingerprint"], "{arguments}");
    }
    dir.anachron(&format!("sweep {flags} --seed-count 4 --resume s.jsonl")).run().assert_code(2);
}

#[test]
fn the_flag_needs_a_random_workload_of_its_own() {
    anachron("run lamport-1-5-1 --benchmark").run().assert_code(2).assert_stderr_has("scripted clients");
    anachron("sweep --strategy raft --benchmark --chaos")
        .run()
        .assert_code(2)
        .assert_stderr_has("its own workload");
    let passed = anachron("sweep --strategy raft --benchmark --seed-count 2").run().assert_code(0);
    assert!(
        !(passed.stdout + &passed.stderr).contains("--chaos"),
        "no hint suggests a command that is refused"
    );
}

#[test]
fn a_client_takes_the_nodes_in_turn_however_many_streams_it_uses() {
    let dir = TestDir::new();
    for flags in ["lamport --nodes 3", "abd --nodes 4 --latency 200ms", "lamport --nodes 5 --operations 900"]
    {
        let command =
            format!("sweep --strategy {flags} --faults none --benchmark --clients 1 --seed-count 1");
        let output = dir
            .anachron(&format!("{command} --output jsonl"))
            .arg("--define=first = count where node = n1")
            .arg("--define=third = count where node = n3")
            .run();
        let row = output.json_objects().into_iter().find(|object| object["kind"] == "sweep").unwrap();
        assert!((0.0..=1.0).contains(&(metric(&row, "first.mean") - metric(&row, "third.mean"))), "{row}");
    }

    // A read then misses the client's own last write, as it does with one stream.
    let command = "sweep --strategy lamport --latency 200ms --faults none --benchmark --seed-count 10 --metric stale-reads";
    let stale =
        |flags: &str| metric(&records(&dir, &format!("{command} {flags}"), "sweep")[0], "stale-reads");
    assert!((stale("") - stale("--set clients.c.streams=1")).abs() < 0.04);
}

#[test]
fn the_names_of_the_clients_do_not_change_a_benchmark() {
    let dir = TestDir::new();
    let stale_reads = |names: [&str; 2]| {
        let clients = names.map(|name| serde_json::json!({"name": name, "workload": {"operations": 9}}));
        let scenario =
            serde_json::json!({"engine": 4, "strategy": "lamport", "duration": "3s", "clients": clients});
        dir.write("s.json", scenario.to_string());
        let command = "sweep s.json --benchmark --latency 50ms --seed-count 3 --metric stale-reads";
        records(&dir, command, "sweep")[0]["measures"].clone()
    };
    assert_eq!(stale_reads(["east", "west"]), stale_reads(["site.1", "site.2"]));
}
