//! `anachron test` gives the right verdict on nodes that forward, wait, restart or lose messages.

use serde_json::{Value as Json, json};

use super::{PYTHON, run_or_skip, source_path};
use crate::harness::{TestDir, TestOutput};

fn run_node(dir: &TestDir, flags: &str, mode: &str) -> Option<TestOutput> {
    let command = dir.anachron(&format!("test --no-store --width 500 {flags} --bin")).arg(&PYTHON);
    run_or_skip(command.arg("--").arg("-S").arg(&source_path("cluster.py").to_string_lossy()).arg(mode))
}

/// Runs `cluster.py` and asserts the exit code and a part of the output.
#[track_caller]
fn assert_verdict(flags: &str, mode: &str, code: i32, text: &str) {
    if let Some(output) = run_node(&TestDir::new(), flags, mode) {
        output.assert_code(code).assert_stdout_has(text);
    }
}

/// A scenario with two nodes, each of which has one client.
struct Scenario {
    workload: &'static str,
    operations: [Vec<Json>; 2],
    faults: Json,
}

impl Scenario {
    /// Returns a scenario in which the clients send echoes at the given seconds.
    fn echoes(times: [&[u32]; 2], faults: Json) -> Self {
        let echo = |at: &u32| json!({"at": format!("{at}s"), "f": "contains", "arg": at});
        Self { workload: "echo", operations: times.map(|times| times.iter().map(echo).collect()), faults }
    }

    #[track_caller]
    fn assert_verdict(&self, mode: &str, code: i32, text: &str) {
        let clients = self.operations.iter().zip(1..).filter(|(operations, _)| !operations.is_empty());
        let clients = clients.map(|(operations, number)| {
            json!({
                "name": format!("c{number}"), "node": format!("n{number}"), "timeout": "5s",
                "retry": {"attempts": 1}, "operations": operations,
            })
        });
        let scenario = json!({
            "model": if ["kafka", "unique-ids"].contains(&self.workload) { "queue" } else { "set" },
            "cluster": {"nodes": 2, "network": {"latency": "200us"}},
            "strategy": "program", "duration": "40s", "recovery": {"heal": false},
            // The program does not sync the file by which it recognizes a restart.
            "simulation": {"program_disk": false},
            "clients": clients.collect::<Vec<_>>(), "faults": self.faults,
        });
        let dir = TestDir::new();
        dir.write("scenario.json", scenario.to_string());
        if let Some(output) = run_node(&dir, &format!("-w {} --scenario scenario.json", self.workload), mode)
        {
            output.assert_code(code).assert_stdout_has(text);
        }
    }
}

fn restart_of_n2() -> Json {
    json!({"at": "2s", "lasting": "1s", "crash": "n2"})
}

#[test]
fn error_response_to_a_forwarded_request_is_definite() {
    let flags = "-w txn-list-append --nodes 2 --time-limit 1 --rate 30 --key-count 1";
    assert_verdict(flags, "correct", 0, "✓");
    assert_verdict(flags, "aborts-but-applies", 1, "✗");
}

#[test]
fn slow_echo_gets_its_full_timeout() {
    assert_verdict("-w echo --nodes 2 --time-limit 6.8", "slow", 0, "more operations not sent");
}

#[test]
fn last_write_to_a_key_is_read() {
    let flags = "-w txn-list-append --nodes 1 --time-limit 5 --max-writes-per-key 1";
    assert_verdict(&format!("{flags} --output jsonl"), "stores-nothing", 1, r#""anomaly":""#);
}

#[test]
fn first_requests_meet_a_partition() {
    let flags = "-w broadcast --nodes 2 --time-limit 1 --rate 200 --nemesis partition --log-net-send";
    let Some(output) = run_node(&TestDir::new(), flags, "gossips") else { return };
    let first_gossip = output.stdout.lines().find(|line| line.contains("\"gossip\"")).expect("a message");
    assert!(first_gossip.ends_with("(dropped: link cut)"), "{first_gossip}");
}

#[test]
fn test_without_operations_has_no_verdict() {
    assert_verdict(
        "-w echo --nodes 1 --time-limit 1 --rate 0 --availability total",
        "correct",
        5,
        "nothing to check",
    );
}

#[test]
fn final_poll_survives_lost_requests() {
    let flags = "-w kafka --nodes 1 --time-limit 1 --rate 20 --key-count 1";
    assert_verdict(flags, "drops-one-poll", 0, "✓");
    assert_verdict(flags, "one-malformed-poll", 0, "✓");
    assert_verdict(flags, "drops-polls", 3, "no final poll reached the end");
    assert_verdict(flags, "empty-polls", 1, "is missing from log 0");
}

#[test]
fn kafka_scenario_needs_a_read_of_all_logs() {
    let send = json!({"at": "1s", "f": "enqueue", "key": "0", "arg": 7});
    let poll = json!({"at": "20s", "f": "dequeue", "key": "new"});
    let scenario = Scenario { workload: "kafka", operations: [vec![send, poll], vec![]], faults: json!([]) };
    scenario.assert_verdict("empty-polls", 3, "no read of all logs");
}

#[test]
fn message_to_self_has_latency() {
    let flags = "-w echo --nodes 1 --time-limit 1 --latency 100 --output jsonl";
    let Some(output) = run_node(&TestDir::new(), flags, "ticks") else { return };
    // The run lasts 6 s after the first request.
    assert_eq!(output.assert_code(0).json_objects()[0]["messages"], 60);
}

#[test]
fn one_dropped_request_is_not_silence() {
    let generate = |at| json!({"at": at, "f": "dequeue"});
    let operations = [vec![generate("1s")], vec![generate("2s")]];
    Scenario { workload: "unique-ids", operations, faults: json!([]) }.assert_verdict("drops-first", 0, "✓");
    assert_verdict("-w unique-ids --nodes 4 --time-limit 1 --rate 4 --seeds 3", "drops-first", 0, "✓");
}

#[test]
fn setup_after_a_restart_may_wait_for_a_fault_to_end() {
    let partition = json!({"at": "2s", "until": "20s", "partition": [["n1"], ["n2"]]});
    Scenario::echoes([&[1], &[30]], json!([restart_of_n2(), partition])).assert_verdict("asks-peer", 0, "✓");
    let scenario = Scenario::echoes([&[1], &[1]], json!([restart_of_n2()]));
    scenario.assert_verdict("hangs-after-restart", 6, "did not respond to `init` within 10 s");
}

#[test]
fn setup_after_a_restart_is_part_of_the_outage() {
    let restart = json!({"at": "2s", "lasting": "900ms", "crash": "n2"});
    Scenario::echoes([&[1], &[3, 20]], json!([restart])).assert_verdict("slow-restart", 0, "✓");
}

#[test]
fn gossip_waits_for_the_topology_after_a_restart() {
    for (mode, at) in [("gossips", "3100ms"), ("asks-peer", "5s")] {
        let (add, read) = (json!({"at": at, "f": "add", "arg": 1}), json!({"at": "20s", "f": "read"}));
        let operations = [vec![add], vec![read]];
        let scenario = Scenario { workload: "broadcast", operations, faults: json!([restart_of_n2()]) };
        scenario.assert_verdict(mode, 0, "(1 of 2 nodes read)");
    }
}

#[test]
fn outage_excuses_only_the_echoes_of_its_node() {
    let scenario =
        |node| Scenario::echoes([&[1, 3], &[]], json!([{"at": "2s", "until": "9s", "pause": node}]));
    scenario("n1").assert_verdict("answers-once", 0, "✓");
    scenario("n2").assert_verdict("answers-once", 6, "n1 did not echo");
}

#[test]
fn restarts_do_not_delay_the_clients() {
    let flags = "-w echo --nodes 9 --time-limit 0.2 --rate 200 --nemesis restart --nemesis-interval 0.02 --log-net-send";
    let dir = TestDir::new();
    dir.write("node.sh", ECHO_NODE);
    let Some(output) =
        run_or_skip(dir.anachron(&format!("test --no-store {flags} --seed 0 --bin /bin/sh node.sh")))
    else {
        return;
    };
    let first = output.stdout.lines().find(|line| line.contains("Please echo")).expect("a request");
    assert!(first.starts_with("10"), "{first}");
}

#[test]
fn live_test_continues_after_a_restart() {
    assert_verdict("--live -w echo --nodes 1 --time-limit 1 --rate 20 --nemesis restart", "correct", 0, "✓");
}

/// An echo node in POSIX shell, which needs little CPU time to start, and 30 ms for `init`.
const ECHO_NODE: &str = r#"
while read -r line; do
    src=${line#*'"src":"'}; src=${src%%'"'*}
    me=${line#*'"dest":"'}; me=${me%%'"'*}
    request=${line#*'"msg_id":'}; request=${request%%[!0-9]*}
    text=${line#*'"echo":"'}; fields="\"type\":\"echo_ok\",\"echo\":\"${text%%'"'*}\""
    [ "$src" = c0 ] && /bin/sleep 0.03 && fields='"type":"init_ok"'
    echo "{\"src\":\"$me\",\"dest\":\"$src\",\"body\":{$fields,\"in_reply_to\":$request}}"
done
"#;

mod slow {
    use super::*;

    #[test]
    fn clients_of_a_slow_node_share_keys_with_the_others() {
        let flags = "-w txn-list-append --nodes 2 --time-limit 8 --rate 60 --key-count 1";
        assert_verdict(flags, "slow", 0, "more operations not sent");
        assert_verdict(flags, "slow-and-stale", 1, "✗");
        // The second run would end before the request at which the node exits.
        assert_verdict(flags, "slow-and-exits", 6, "exited");
    }

    #[test]
    fn node_may_spin_while_another_is_paused() {
        let mut scenario =
            Scenario::echoes([&[], &[]], json!([{"at": "1s", "until": "6500ms", "pause": "n2"}]));
        scenario.operations[0].push(json!({"at": "2s", "f": "contains", "arg": "lock"}));
        scenario.assert_verdict("spins", 0, "✓");
    }

    #[test]
    fn swarm_is_the_default_unless_a_maelstrom_option_fixes_the_faults() {
        let fingerprint = |flags: &str| {
            let flags = format!("-w echo --nodes 3 --time-limit 2 --output jsonl {flags}");
            let output = run_node(&TestDir::new(), &flags, "")?.assert_code(0);
            output.json_objects().iter().find_map(|object| object["fingerprint"].as_str().map(str::to_owned))
        };
        let Some(default) = fingerprint("--nemesis partition,kill") else { return };
        assert_eq!(fingerprint("--nemesis partition,kill --generator swarm --seed 0"), Some(default.clone()));
        let classic = fingerprint("--nemesis partition,kill --generator classic");
        assert_ne!(classic, Some(default));
        assert_eq!(fingerprint("--nemesis partition,kill --nemesis-interval 10"), classic);
        assert_eq!(
            fingerprint("--nemesis partition"),
            fingerprint("--nemesis partition --generator classic")
        );
        let conflict =
            run_node(&TestDir::new(), "-w echo --generator swarm --nemesis-interval 1", "").unwrap();
        conflict.assert_code(2).assert_stderr_has("cannot be combined");
    }
}
