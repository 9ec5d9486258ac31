//! The workload of flags measures the cost that a strategy declares, at one pace.
//!
//! For example, Raft declares two message delays for a write. At a latency of 20 ms, a client that is 2 ms from the leader must
//! therefore wait 44 ms, in a cluster of any size.

use std::sync::atomic::AtomicBool;

use anachron::Experiment;
use anachron::scenarios::Flags;
use anachron::strategy::built_in_strategies;
use anachron_experiment::shrink::make_explicit;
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

/// The usual delay of a message between nodes, unless flags give another.
const DEFAULT_LATENCY_MS: u16 = 2;

/// A mode, with a drawn size and latency.
struct Case {
    mode: &'static Mode,
    nodes: u16,
    /// The latency between nodes, unless it is the default.
    latency_ms: Option<u16>,
}

impl Case {
    /// Draws two cases for each mode that replicates a register. The first has the default latency and load.
    fn draw_all() -> Vec<Self> {
        let mut random = Random::new(144, 0);
        let mut pick = |values: [u16; 4]| values[usize::try_from(random.below(4)).unwrap()];
        let modes = modes_in(built_in_strategies())
            .filter(|(entry, mode)| mode.object == Object::Register && !entry.is_transactional())
            .filter(|(_, mode)| mode.cluster == Cluster::Alike);
        let mut cases = Vec::new();
        for (_, mode) in modes {
            for latency_ms in [None, Some(pick([1, 2, 10, 30]))] {
                cases.push(Self { mode, nodes: pick([3, 4, 5, 9]), latency_ms });
            }
        }
        cases
    }

    /// Returns a sweep in which the median operation waits for no other.
    fn command(&self, metrics: &str) -> String {
        let Self { mode, nodes, latency_ms } = self;
        let delays = latency_ms.map(|latency| format!("--latency {latency}ms --operations 12 --duration 8s"));
        let delays = delays.unwrap_or_default();
        format!("sweep --strategy {} --nodes {nodes} {delays} --seeds 1 --metric {metrics}", mode.name)
    }

    fn is_declared(&self, cost: PaperCost, measured_ms: f64) -> bool {
        let delays = u32::try_from((cost.delays.of)(self.nodes.into())).unwrap();
        let declared =
            CLIENT_ROUND_TRIP + f64::from(delays) * f64::from(self.latency_ms.unwrap_or(DEFAULT_LATENCY_MS));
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
        let command = case.command("latency.write.ok.p50,latency.read.ok.p50");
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
fn clients_that_visit_every_node_miss_the_declared_latency() {
    let (_, mode) = modes_in(built_in_strategies()).find(|(_, mode)| mode.name == "raft-log").unwrap();
    let case = Case { mode, nodes: 3, latency_ms: None };
    let write = |flags: &str| {
        let command = case.command("latency.write.ok.p50") + flags;
        metric(&records(&TestDir::new(), &command, "sweep")[0], "latency.write.ok.p50")
    };
    assert!(case.is_declared(mode.write, write("")));
    assert!(!case.is_declared(mode.write, write(" --set clients.c.node=round-robin")));
}

#[test]
fn raft_pipelines_in_a_sweep_and_in_a_comparison() {
    let dir = TestDir::new();
    let write = |command: &str, statistic: &str| -> Vec<f64> {
        let rows = records(&dir, &format!("{command} --latency 50ms --faults none --seeds 2"), "sweep");
        rows.iter().map(|row| metric(row, statistic).round()).collect()
    };
    let sweep = "sweep --strategy raft --metric latency.write.ok.mean";
    assert_eq!(write(sweep, "latency.write.ok.mean"), [104.0]);
    assert!(
        write(&format!("{sweep} --set strategy.options.pipelining=false"), "latency.write.ok.mean")[0]
            > 120.0
    );
    assert_eq!(write("compare --strategy raft", "latency.write.ok.p50"), [104.0; 6]);
}

#[test]
fn a_measurement_of_speed_has_only_the_faults_that_are_named() {
    let lasting = "--set fault_plan.kinds.crash.lasting=100ms";
    for (flags, faults) in [
        ("--metric latency.write.ok.mean,c1:throughput,messages", "none"),
        ("--metric latency --loss 1%", "message loss"),
        ("--metric latency --faults leader-crash", "leader-crash"),
        ("--metric latency --faults none/pause", "none / pause"),
        (&format!("--metric latency {lasting}"), "partition, crash"),
        ("--metric latency,stale-reads", "partition, crash"),
        ("", "partition, crash"),
        ("--chaos", "drawn for each seed"),
    ] {
        let dir = TestDir::new();
        let output =
            dir.anachron(&format!("sweep --strategy raft --seeds 1 --width 200 --out s.jsonl {flags}")).run();
        output.assert_code(0).assert_stdout_has(&format!("· faults: {faults} ·"));
        dir.anachron("merge s.jsonl --width 200").run().assert_stdout_has(&format!("(faults: {faults})"));
    }

    let dir = TestDir::new();
    let fingerprint = |flags: &str| run(&dir, &format!("--strategy raft {flags}"))["fingerprint"].clone();
    assert_eq!(fingerprint("--metric latency"), fingerprint("--faults none"));
    assert_ne!(fingerprint("--metric latency"), fingerprint(""));
}

#[test]
fn the_name_of_a_flag_in_vary_gives_the_runs_of_that_flag() {
    let dir = TestDir::new();
    let completed = |flags: &str| -> Vec<f64> {
        let command =
            format!("sweep --strategy abd --faults none --seeds 2 --metric completed.overall {flags}");
        let rows = dir.anachron(&format!("{command} --output jsonl")).run().json_objects();
        rows.iter().filter(|row| row["kind"] == "sweep").map(|row| metric(row, "completed")).collect()
    };
    assert_eq!(completed("--vary latency=2ms,400ms"), [1.0, 1.0]);
    // A path leaves the timeouts as they are.
    assert!(completed("--vary cluster.network.latency=2ms,400ms")[1] < 1.0);
}

#[test]
fn the_default_delays_expose_weak_strategies_without_a_fault() {
    let violations = |flags: &str| {
        let rows = records(&TestDir::new(), &format!("sweep --faults none --seeds 40 {flags}"), "sweep");
        rows.iter().map(|row| row["violations"].as_u64().unwrap() > 0).collect::<Vec<_>>()
    };
    assert_eq!(
        violations("--strategy lamport,version-vectors,multi-leader,abd,raft"),
        [true, true, true, false, false]
    );
    assert_eq!(violations("--strategy lamport --latency 2ms"), [false]);
}

#[test]
fn a_client_that_cannot_resend_retries_reads_and_gives_up_on_writes() {
    let dir = TestDir::new();
    let operations = |flags: &str| {
        let command = format!("run --strategy abd --faults none --output jsonl {flags} --set");
        let output = dir.anachron(&command).arg(r#"faults=[{"at": "0ms", "crash": "n1"}]"#).run();
        let mut ended = output.json_objects();
        ended.retain(|record| record["kind"] == "operation" && record["end"].is_u64());
        ended
    };
    let ended = operations("");
    let unknown: Vec<&Json> = ended.iter().filter(|operation| operation["outcome"] == "unknown").collect();
    assert!(unknown.len() > 10, "{unknown:?}");
    for operation in unknown {
        let wait = operation["end"].as_u64().unwrap() - operation["call"].as_u64().unwrap();
        assert_eq!((operation["f"].as_str(), wait), (Some("write"), 1_000_000_000), "{operation}");
    }

    // With only `benchmark`, which saved scenarios have, those operations are pending until the end.
    let ended = operations("--set simulation.standard_clients=false --set simulation.benchmark=true");
    assert!(ended.iter().all(|operation| operation["outcome"] == "ok"));
}

#[test]
fn liveness_is_not_required_while_messages_are_lost() {
    let dir = TestDir::new();
    let sweep = "sweep --strategy raft --faults none --loss 70% --seeds 10";
    let stuck = |flags: &str| {
        let row = records(&dir, &format!("{sweep} {flags}"), "sweep").remove(0);
        assert_eq!(row["result"], "pass", "{row}");
        row["coverage"]["final_reads"]["succeeded"].as_u64().unwrap()
    };
    // Flags end the loss, so the final reads succeed. A file keeps its loss, and only its probes are repeated without it.
    assert!(stuck("") > stuck("--set simulation.end_loss=false"));

    // A cluster that stays stuck without the loss still fails.
    let crashes = r#"faults=[{"at": "1s", "lasting": "1s", "crash": "nodes"}]"#;
    let command = "run --strategy viewstamped --faults none --loss 1% --set simulation.end_loss=false --set";
    dir.anachron(command).arg(crashes).run().assert_code(6);
}

#[test]
fn a_default_gives_way_to_the_choice_that_it_would_defeat() {
    let dir = TestDir::new();
    let saved = |change: &str| -> Json {
        let _ = std::fs::remove_file(dir.path().join("s.json"));
        let command = format!("new s.json --strategy raft --set expect.verdict=linearizable --set {change}");
        dir.anachron(&command).run().assert_code(0);
        serde_json::from_str(&dir.read("s.json")).unwrap()
    };
    let untouched = saved("clients.c.timeout=100ms");
    for (change, pointer) in [
        ("clients.c.workload.think_time=5ms", "/clients/0/workload/rate"),
        ("clients.*.workload.rate=20", "/clients/0/streams"),
        ("clients.0.retry.after_timeout=give-up", "/clients/0/retry/deadline"),
        ("clients.c.retry.backoff=1s", "/clients/0/retry/max_backoff"),
        ("cluster.network.jitter=1ms", "/cluster/network/latency"),
        ("cluster.network.latency.exponential.mean=5ms", "/cluster/network/latency/mixture"),
    ] {
        assert!(untouched.pointer(pointer).is_some() && saved(change).pointer(pointer).is_none(), "{change}");
    }
}

#[test]
fn scripting_the_operations_of_a_run_keeps_its_history() {
    let never = AtomicBool::new(false);
    let mut random = Random::new(158, 0);
    // The history lacks the later steps of a transaction that has not ended.
    let modes = modes_in(built_in_strategies()).filter(|(entry, _)| !entry.is_transactional());
    for (_, mode) in modes.filter(|(_, mode)| mode.cluster == Cluster::Alike) {
        let mut flags = Flags::default();
        flags.strategies = vec![mode.name.to_owned()];
        let scenario = flags.to_source(built_in_strategies()).unwrap().scenario;
        let seed = random.below(1_000);
        let explicit = make_explicit(&scenario, &scenario.variants[0], seed).unwrap();

        let [original, scripted] = [&scenario, &explicit].map(|scenario| {
            let run = Experiment::new(scenario, &scenario.variants[0]).unwrap().run_unobserved(seed, &never);
            let records = run.history.records.into_iter().filter(|record| record.call.0 < 4_000_000_000);
            records.map(|record| (record.call, record.end)).collect::<Vec<_>>()
        });
        assert_eq!(original, scripted, "{} with seed {seed}", mode.name);
    }
}

#[test]
fn immunity_to_clock_skew_is_a_result_if_another_strategy_suffers() {
    let sweep =
        "sweep --faults clock-skew --latency 2ms --seeds 10 --strict --expect linearizable --strategy";
    let warnings = |strategies: &str| {
        let rows = anachron(&format!("{sweep} {strategies} --output jsonl")).run().json_objects();
        let raft = rows.iter().find(|row| row["kind"] == "sweep" && row["variant"] == "raft").unwrap();
        (
            raft["coverage"]["warnings"].as_array().unwrap().len(),
            raft["notices"].to_string().contains("had no effect"),
        )
    };
    assert_eq!(warnings("raft,multi-leader-wall-clock"), (0, false));
    assert_eq!(warnings("raft,lamport"), (1, true));
}

#[test]
fn idle_messages_are_measured_after_the_last_arrival() {
    let row =
        records(&TestDir::new(), "sweep --strategy raft --seeds 2 --metric idle-messages", "sweep").remove(0);
    // Every 50 ms, the leader sends two heartbeats and gets two responses.
    assert!((metric(&row, "idle-messages") - 80.0).abs() <= 4.0, "{row}");
}

#[test]
fn every_row_has_the_same_pace_until_the_end() {
    let command = "sweep --strategy lamport,abd,raft --latency 2ms,200ms --nodes 3,5 --faults none --duration 6s \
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
    let command = "sweep --strategy raft,abd --faults none --loss 30% --seed-count 5 \
                   --metric latency.write.ok.mean,completed.overall";
    let [raft, abd] = &records(&TestDir::new(), command, "sweep")[..] else { panic!("two rows") };
    assert!(metric(raft, "completed") > 0.999 && metric(abd, "completed") > 0.995, "{raft}\n{abd}");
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
    let command = "sweep --strategy raft --faults none --seed-count 2 --metric outage,completed.overall";
    let crash = r#"faults=[{"at": "1s", "crash": "n1"}]"#;
    let output = anachron(command).arg("--set").arg(crash).arg("--output=jsonl").run().assert_code(0);
    let row = output.json_objects().into_iter().find(|object| object["kind"] == "sweep").unwrap();
    assert!(metric(&row, "completed") > 0.999 && metric(&row, "outage.mean") < 1_000.0, "{row}");
}

#[test]
fn an_earlier_sweep_of_flags_does_not_replay() {
    let dir = TestDir::new();
    dir.write("flags.jsonl", include_str!("../../data/release-2eaee26b/stored/sweeps/flags.jsonl"));
    dir.write("chaos.jsonl", include_str!("../../data/sweeps-by-release/78a96d8f-chaos.jsonl"));
    for command in ["run", "sweep --seeds 12 --resume"] {
        for (file, reason) in
            [("flags.jsonl", "its flags give other runs"), ("chaos.jsonl", "earlier generator")]
        {
            dir.anachron(&format!("{command} {file}")).run().assert_code(2).assert_stderr_has(reason);
        }
    }
}

#[test]
fn the_flag_benchmark_changes_only_a_file() {
    let dir = TestDir::new();
    let flags = "--strategy single-leader-any-reads --nodes 4 --operations 20";
    assert_eq!(run(&dir, &format!("{flags} --benchmark"))["fingerprint"], run(&dir, flags)["fingerprint"]);

    dir.write(
        "s.json",
        r#"{"engine": 4, "strategy": "lamport", "clients": [{"name": "c", "workload": {"operations": 9}}]}"#,
    );
    let expected = run(&dir, "s.json --benchmark --seed 1");
    assert_ne!(expected["fingerprint"], run(&dir, "s.json --seed 1")["fingerprint"]);

    let output = dir.anachron("run s.json --benchmark --seed 1").run();
    let replay = output.find_line("Replay: ").trim_start_matches("Replay: anachron run ");
    dir.anachron("sweep s.json --benchmark --seed-count 2 --out s.jsonl").run();
    assert!(dir.anachron("sweep --resume s.jsonl --seed-count 3").run().code < 2);
    for arguments in [replay, "s.jsonl --seed 1"] {
        assert_eq!(run(&dir, arguments)["fingerprint"], expected["fingerprint"], "{arguments}");
    }
    dir.anachron("sweep s.json --seed-count 4 --resume s.jsonl").run().assert_code(2);
    anachron("run lamport-1-5-1 --benchmark").run().assert_code(2).assert_stderr_has("scripted clients");
}

#[test]
fn a_client_takes_the_nodes_in_turn_however_many_streams_it_uses() {
    let dir = TestDir::new();
    for flags in ["lamport --nodes 3", "abd --nodes 4 --latency 200ms", "lamport --nodes 5 --operations 900"]
    {
        let command = format!("sweep --strategy {flags} --faults none --clients 1 --seed-count 1");
        let output = dir
            .anachron(&format!("{command} --output jsonl"))
            .arg("--define=first = count where node = n1")
            .arg("--define=third = count where node = n3")
            .run();
        let row = output.json_objects().into_iter().find(|object| object["kind"] == "sweep").unwrap();
        assert!((0.0..=1.0).contains(&(metric(&row, "first.mean") - metric(&row, "third.mean"))), "{row}");
    }

    // A read then misses the client's own last write, as it does with one stream.
    let command =
        "sweep --strategy lamport --latency 200ms --faults none --seed-count 10 --metric stale-reads";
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

#[test]
fn a_compare_and_set_often_matches() {
    let matches = |flags: &str| {
        let command = format!("sweep --strategy raft --model cas-register --seeds 20 {flags}");
        !anachron(&command).run().stderr.contains("no `cas` changed a value")
    };
    assert!(matches(""));
    assert!(matches("--clients 8 --keys 3"));
    assert!(!matches("--set simulation.standard_clients=false"));
}

#[test]
fn a_run_holds_a_failover_at_any_latency() {
    let dir = TestDir::new();
    for latency in ["100ms", "1h"] {
        let command = format!("sweep --strategy raft-leader-memory,raft --latency {latency} --seeds 8");
        let rows = records(&dir, &command, "sweep");
        assert!(rows[0]["violations"] != 0 && rows[1]["violations"] == 0, "{command}");
    }
}

#[test]
fn a_saved_workload_follows_later_choices() {
    let dir = TestDir::new();
    dir.anachron("new n.json --strategy raft").run().assert_code(0);
    for scenario in ["n.json", "--strategy raft"] {
        let throughput = |flags: &str| {
            let command = format!("sweep {scenario} --faults none --seeds 2 --metric throughput {flags}");
            metric(&records(&dir, &command, "sweep")[0], "throughput")
        };
        assert!((25.0..35.0).contains(&throughput("--jitter 5ms")));
        assert!(throughput("--set clients.c.workload.think_time=1ms") > 200.0);
        for flag in ["--operations 400", "--set clients.c.workload.operations=400"] {
            let total = throughput(&format!("{flag} --duration 2s")) * 2.0;
            assert!((1_100.0..1_300.0).contains(&total), "{scenario} {flag}: {total}");
        }
    }
}
