//! Experiments that are described by flags.

mod fault_rows;
mod fault_sizes;
mod workload;

use anachron_strategies::built_in_strategies;
use serde_json::Value as Json;

use crate::harness::{TestDir, anachron};

fn records(dir: &TestDir, arguments: &str, kind: &str) -> Vec<Json> {
    let output = dir.anachron(&format!("{arguments} --output jsonl")).run();
    assert!(output.code < 2, "{arguments}: exit {}\n{}", output.code, output.stderr);
    output.json_objects().into_iter().filter(|object| object["kind"] == kind).collect()
}

fn run(dir: &TestDir, arguments: &str) -> Json {
    records(dir, &format!("run {arguments}"), "run").remove(0)
}

#[test]
fn every_strategy_completes_most_operations() {
    let dir = TestDir::new();
    for entry in built_in_strategies() {
        let command = format!("run --strategy {} --faults none --operations 10", entry.name);
        let operations = records(&dir, &command, "operation");
        let succeeded = operations.iter().filter(|operation| operation["outcome"] == "ok").count();
        assert!(succeeded >= 24, "{}: {succeeded}", entry.name);
    }
}

#[test]
fn every_kind_of_fault_is_accepted() {
    let error = anachron("run --strategy abd --faults zebra").run().assert_code(2).stderr;
    let kinds = error.lines().find_map(|line| line.strip_prefix("hint: the faults are ")).expect(&error);
    assert!(kinds.split(", ").count() >= 29);
    let command = format!(
        "new all --faults {},leader-crash,partitions,all",
        kinds.replace(' ', "").replace("slow-messages", "slow-messages:Vote")
    );
    TestDir::new().anachron(&command).run().assert_code(0);
}

#[test]
fn saved_file_and_overrides_give_the_same_run_as_flags() {
    let dir = TestDir::new();
    let flags =
        "--strategy paxos --nodes 4 --ops 10 --faults leader-crash --inject-bug paxos-read-skips-round";
    dir.anachron(&format!("new saved {flags}")).run().assert_code(0);
    for (short, long) in [
        (flags, "saved.json"),
        (
            "saved.json --nodes 5 --loss 5%",
            "saved.json --set cluster.nodes=5 --set cluster.network.drop=0.05",
        ),
        (
            "saved.json --strategy abd --skew 5ms",
            "saved.json --set strategy=abd --set cluster.clock_skew=5ms",
        ),
    ] {
        let original = run(&dir, short);
        assert_eq!(original["engine"], 4);
        assert_eq!(original["fingerprint"], run(&dir, long)["fingerprint"], "{short}");
        run(&dir, original["replay"].as_str().expect("a command").trim_start_matches("anachron run"));
    }
}

#[test]
fn guessed_commands_print_the_command_that_works() {
    for (guess, command) in [
        ("run raft --nodes 5", "run --strategy raft --nodes 5"),
        ("simulate --protocol paxos --partition", "run --strategy paxos --faults partition"),
        ("run --strategy raft --runs 10", "sweep --strategy raft --seeds 10"),
        ("compare raft lamport", "sweep --strategy raft,lamport"),
        ("compare raft vs lamport", "sweep --strategy raft,lamport"),
        ("sweep --param nodes --range 3..7 --step 2", "sweep --strategy raft --nodes 3,5,7"),
        ("sweep --vary strategy=raft,lamport", "sweep --strategy raft,lamport"),
        ("sweep --nodes 3,5", "sweep --strategy raft --nodes 3,5"),
        ("run --strategy dynamo --r 2", "run --strategy dynamo --set strategy.options.r=2"),
        ("run --strategy raft --latency 10", "run --strategy raft --latency 10ms"),
        ("run --strategy abd --set nodes=5", "run --strategy abd --set cluster.nodes=5"),
        ("run --strategy raft --no-prevote", "run --strategy raft --set strategy.options.pre_vote=false"),
        ("run --strategy raft --read-mode lease", "run --strategy raft --set strategy.options.reads=lease"),
        ("new --strategy raft", "new my-scenario --strategy raft"),
    ] {
        anachron(guess).run().assert_code(2).assert_stderr_has(&format!("hint: try `anachron {command}`"));
    }
    for (guess, remark) in
        [("--r 2", "it omits `--r 2`"), ("--crash-rate 0.1", "random faults in place of `--crash-rate 0.1`")]
    {
        anachron(&format!("run --strategy raft {guess}")).run().assert_code(2).assert_stderr_has(remark);
    }
    for hopeless in ["run lamport-1-5-1 --zebra", "run --strategy raft --nodes many", "run zebra --partition"]
    {
        assert!(!anachron(hopeless).run().assert_code(2).stderr.contains("hint: try"), "{hopeless}");
    }
}

#[test]
fn no_command_is_suggested_that_fails_too() {
    let dir = TestDir::new();
    dir.write("taken.json", "{}").write("other.jsonl", "{}");
    for command in [
        "sweep --strategy raft --vary loss=0,0.1 --metric nonsense",
        "sweep --strategy raft --vary loss=0,0.1 --out missing/all.jsonl",
        "sweep --strategy raft --vary loss=0,0.1 --vary loss=0.2",
        "sweep raft --out other.jsonl",
        "sweep raft --plot a.gif",
        "sweep raft --variant nonsense",
        "run raft --metric nonsense",
        "run raft --report missing/a.html",
        "run --bin ./missing",
        "shrink raft --out missing/a.json",
        "init taken",
    ] {
        let output = dir.anachron(command).run().assert_code(2);
        assert!(!output.stderr.contains("hint: try `anachron"), "{command}\n{}", output.stderr);
    }

    dir.anachron("sweep raft --metric latency --out all.jsonl --plot a.svg --report a.html")
        .run()
        .assert_stderr_has("hint: try `anachron sweep --strategy raft --metric latency --out all.jsonl");
    let output = dir.anachron("sweep --strategy raft --faults clock-drift --metric nonsense").run();
    assert_eq!(
        output.stderr.matches("is brief and at most 1%").count(),
        1,
        "a trial prints nothing: {}",
        output.stderr
    );
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 2, "a trial writes nothing");
}

const TWO_CLIENTS: &str = r#"{"strategy": "abd", "settings": {"network": {"slow": {"cluster.network.latency": "9ms"}}},
    "clients": [{"name": "A", "workload": {"operations": 2}}, {"name": "B", "workload": {"operations": 2}}]}"#;

#[test]
fn a_field_cannot_be_varied_under_two_names() {
    let dir = TestDir::new();
    dir.write("s.json", TWO_CLIENTS);
    let sweep =
        |first, second| dir.anachron(&format!("sweep s.json --seed 1 --vary {first} --vary {second}")).run();
    for (first, second) in [
        ("latency=1ms,8ms", "cluster.network.latency=2ms,3ms"),
        ("cluster.network.latency=2ms", "latency=1ms"),
        ("latency=1ms,8ms", "network"),
        ("network", "latency=1ms,8ms"),
        ("latency=1ms,8ms", "cluster.network={}"),
        ("clients.A.timeout=1s,2s", "clients[0].timeout=3s"),
        ("clients.A.timeout=1s,2s", "clients.*.timeout=3s"),
        ("seed=1,2", "variants.default.seed=3"),
    ] {
        let output = sweep(first, second).assert_code(2).assert_stderr_has("vary the same field");
        assert!(!output.stderr.contains("hint: try"), "{}", output.stderr);
    }
    for (first, second) in [
        ("clients.*.timeout=1s,2s", "clients.A.timeout=3s"),
        ("clients.A.timeout=1s,2s", "clients.B.timeout=3s"),
        ("network", "nodes=3,5"),
    ] {
        sweep(first, second).assert_code(0);
    }
}

#[test]
fn an_overridden_flag_gets_a_warning() {
    let dir = TestDir::new();
    dir.write("s.json", TWO_CLIENTS);
    for command in [
        "run s.json --nodes 5 --set cluster.nodes=7",
        "run --strategy abd --operations 2 --set cluster.nodes=7 --nodes 5",
        "run s.json --strategy raft --set strategy=abd",
        "shrink s.json --nodes 5 --set cluster.nodes=7",
        "sweep s.json --seed 1 --nodes 5 --vary nodes=5,7",
        "sweep s.json --seed 1 --latency 1ms --vary network",
        "compare s.json abd --seed 1 --nodes 5 --set cluster.nodes=7",
        "campaign abd --chaos --seed 1 --nodes 5 --set cluster.nodes=3",
        "new mine --nodes 5 --set cluster.nodes=7",
    ] {
        dir.anachron(command).run().assert_stderr_has("` is overridden by");
    }
    for changes in ["--set cluster.nodes=5", "--set cluster.network.latency=1ms"] {
        let output = dir.anachron(&format!("run s.json --nodes 5 {changes}")).run().assert_code(0);
        assert!(!output.stderr.contains("overridden"), "{}", output.stderr);
    }
}

mod slow {
    use super::*;

    #[test]
    fn weak_strategies_are_caught_and_raft_passes() {
        let command = "sweep --strategy single-leader,lamport,version-vectors,raft --seed-count 100 -v";
        let output = anachron(command).run().assert_code(1);
        let replays: Vec<&str> =
            output.stdout.lines().filter_map(|line| line.strip_prefix("Replay: anachron ")).collect();
        assert_eq!(replays.len(), 3, "{}", output.stdout);
        for replay in replays {
            assert!(!replay.contains("--variant raft"));
            anachron(replay).run().assert_code(1);
        }
    }
}
