//! The search around a passing script, and the account of its operations.

use anachron::scenarios::CATALOGUE;
use serde_json::{Value as Json, json};

use crate::harness::{TestDir, TestOutput, anachron, runs_all_cases};

fn scenario(file: &Json) -> TestDir {
    let dir = TestDir::new();
    dir.write("s.json", file.to_string());
    dir
}

fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Runs a printed command. Its quoted words have no spaces.
fn follow(dir: &TestDir, arguments: &str) -> TestOutput {
    let words = arguments.split_whitespace().skip(1);
    words.fold(dir.anachron("run"), |command, word| command.arg(word.trim_matches('\''))).run()
}

/// Runs a scenario so that its advice is quoted for a POSIX shell.
fn run(dir: &TestDir, options: &str) -> TestOutput {
    dir.anachron(format!("run s.json {options}").trim()).env("SHELL", "sh").run()
}

/// Returns the arguments of the printed command, if the output promises that it fails.
fn failing_command(output: &TestOutput) -> Option<&str> {
    let command = output.stdout.lines().find_map(|line| line.strip_prefix("  Run:    anachron "))?;
    unwrapped(&output.stdout).contains("the run fails").then_some(command)
}

fn client(name: &str, node: &str, operation: &Json) -> Json {
    json!({"name": name, "node": node, "operations": [operation]})
}

#[test]
fn nearest_failure_is_named_and_its_command_fails() {
    let write = client("A", "n1", &json!({"at": "20ms", "f": "write", "arg": 1}));
    let failover = json!([{"at": "5ms", "partition": [["n1"], ["rest"]]}, {"at": "80ms", "crash": "n1"}]);
    for (strategy, clients, faults, clause, warning) in [
        (
            "leader",
            [
                client("A", "n1", &json!({"at": "20ms", "f": "acquire"})),
                client("B", "leader", &json!({"at": "1s", "f": "acquire"})),
            ],
            &failover,
            "if B retries,",
            "B's acquire at 1000 ms got no result (n1 was down)",
        ),
        (
            "lww",
            [write.clone(), client("B", "n2", &json!({"at": "40ms", "f": "read", "key": "y"}))],
            &json!([failover[0]]),
            "uses the key",
            "no `read` could see an update",
        ),
        (
            "leader",
            [
                client("A", "n1", &json!({"at": "20ms", "f": "cas", "arg": [7, 1]})),
                json!({"name": "B", "node": {"leader": ["n2", "n3"]}, "operations": [{"at": "1s", "f": "cas", "arg": [7, 2]}]}),
            ],
            &failover,
            "if the initial value is 7,",
            "no `cas` changed a value",
        ),
        (
            "single-leader",
            [write.clone(), client("B", "leader", &json!({"at": "1s", "f": "read"}))],
            &json!([{"at": "30ms", "crash": "n1"}]),
            "if failover is automatic and replication lags",
            "no `read` succeeded",
        ),
    ] {
        let dir = scenario(&json!({"engine": 4, "strategy": strategy, "clients": clients, "faults": faults}));
        let output = run(&dir, "").assert_stderr_has(warning);
        assert!(unwrapped(&output.stdout).contains(clause), "{}", output.stdout);
        follow(&dir, failing_command(&output).unwrap()).assert_code(1);
        let for_programs = run(&dir, "--output jsonl").assert_code(output.code);
        assert!(!for_programs.stderr.contains("--set"));
    }
}

#[test]
fn quorum_anomaly_is_found_although_the_slow_link_also_delays_the_first_read() {
    let dir = scenario(&json!({
        "strategy": {"name": "lamport", "options": {"r": 2, "w": 3}},
        "clients": [
            client("W", "n2", &json!({"at": "5ms", "f": "write", "arg": 1})),
            client("A", "n2", &json!({"at": "15ms", "f": "read"})),
            client("B", "n1", &json!({"at": "35ms", "f": "read"})),
        ],
        "faults": [{"at": "0ms", "slow-link": {"from": "n2", "to": ["n1", "n3"], "extra": "60ms"}}],
    }));
    follow(&dir, failing_command(&run(&dir, "").assert_code(0)).unwrap()).assert_code(1);
}

/// A retry would be a second write, which ABD does not claim to tolerate.
#[test]
fn search_stays_within_what_the_strategy_tolerates() {
    let dir = scenario(&json!({
        "strategy": "abd",
        "clients": [
            client("A", "n1", &json!({"at": "10ms", "f": "write", "arg": 1})),
            {"name": "B", "node": "n2", "operations": [
                {"at": "40ms", "f": "read"}, {"f": "write", "arg": 2}, {"at": "300ms", "f": "read"},
            ]},
        ],
        "faults": [{"at": "0ms", "until": "60ms", "cut": {"from": "n1", "to": "A"}}],
    }));
    run(&dir, "--set clients.A.retry.after_timeout=new-request").assert_code(1);
    run(&dir, "--strict")
        .assert_code(0)
        .assert_stdout_has("A's write at 10 ms got no result (n1's reply was lost)")
        .assert_stdout_has("edited scripts, which is not a proof");
}

#[test]
fn messages_logs_and_lost_elections_are_shown() {
    let dir = scenario(&json!({
        "strategy": {"name": "raft", "options": {"initial_leader": "n1"}},
        "clients": [client("A", "n1", &json!({"at": "20ms", "f": "write", "arg": 1}))],
        "faults": [{"at": "15ms", "until": "30ms", "slow-link": {"from": "n1", "to": "n3", "extra": "90ms"}}],
        "operator": [{"at": "80ms", "promote": "n3"}],
    }));
    let text = unwrapped(&run(&dir, "--between 20ms..75ms --expect linearizable").stdout);
    for part in [
        "n3 lost the election that began at 80 ms",
        "20 ms A to n1: write 1, arrives at 22 ms",
        "arrives at 114 ms, queued behind the `AppendEntries` of 22 ms",
        "n1 [term 1] #1 no-op, #2 write x=1",
        "n3 [term 1] #1* no-op",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    run(&dir, "--between 5ms..1ms").assert_code(2);
}

#[test]
fn only_another_name_replaces_the_options_of_a_file() {
    let dir = scenario(&json!({
        "strategy": {"name": "raft", "options": {"pre_vote": false}},
        "clients": [client("A", "n1", &json!({"at": "20ms", "f": "write", "arg": 1}))],
    }));
    run(&dir, "").assert_code(5).assert_stdout_has("operations succeed");
    run(&dir, "--strategy raft").assert_code(5);
    run(&dir, "--strategy raft-log --expect linearizable").assert_code(0).assert_stderr_has("`pre_vote`");
}

#[test]
fn late_instance_does_not_hide_why_a_fault_was_idle() {
    anachron("sweep --strategy abd --faults leader-crash --seed-count 20")
        .run()
        .assert_stderr_has("has no leader");
}

/// A linear congruential generator, with Knuth's constants.
struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).unwrap() % bound.max(1)
    }

    fn pick<'j>(&mut self, list: &'j mut Json) -> Option<&'j mut Json> {
        let items = list.as_array_mut()?;
        let index = self.below(items.len());
        items.get_mut(index)
    }
}

/// Makes one of the mistakes of a beginner. The result may be invalid, or still fail.
fn spoil(mut file: Json, nodes: &[String], dice: &mut Dice) -> Option<Json> {
    let scale = [30, 100, 1_000][dice.below(3)];
    let time = json!(format!("{}ms", dice.below(scale)));
    let client = dice.pick(&mut file["clients"])?;
    match dice.below(9) {
        0 | 1 => dice.pick(client.get_mut("operations")?)?["at"] = time,
        2 => dice.pick(client.get_mut("operations")?)?["key"] = json!("other"),
        3 => client["node"] = json!(nodes[dice.below(nodes.len())]),
        4 => client["timeout"] = time,
        5 => dice.pick(file.get_mut("faults")?)?["at"] = time,
        6 => dice.pick(file.get_mut("faults")?)?["until"] = time,
        7 => dice.pick(file.get_mut("operator")?)?["at"] = time,
        _ => _ = file.get_mut("faults")?.as_array_mut()?.pop(),
    }
    Some(file)
}

/// Follows each remedy, and returns their number.
pub(crate) fn follow_remedies(dir: &TestDir, output: &TestOutput) -> usize {
    let warnings = |output: &TestOutput| output.stderr.matches("warning: ").count();
    // One hint may refer to the command under `Nearby`.
    let nearby = output.stdout.split_once("Nearby:").and_then(|(_, rest)| rest.split_once(" --set"));
    let nearby = nearby.map(|(promise, rest)| {
        format!("{}: add `--set{}\n", unwrapped(promise), rest.lines().next().unwrap())
    });
    let hints = output.stderr.replace("the edit under `Nearby`", &nearby.unwrap_or_default());
    let remedies: Vec<_> = hints.lines().filter_map(|line| line.split_once(": add `--set")).collect();
    for (promise, options) in &remedies {
        let after = follow(dir, &format!("run s.json --output jsonl --set{}", options.trim_end_matches('`')));
        assert!(warnings(&after) < warnings(output), "{promise}: {}", after.stderr);
        assert_eq!(after.code != 0, promise.contains("the run fails"), "{promise}");
    }
    remedies.len()
}

#[test]
fn strict_accepts_scripts_that_test_something_without_a_later_read() {
    let read_then =
        |update: Json| json!([{"name": "A", "operations": [{"at": "10ms", "f": "read"}, update]}]);
    let acquire = |name, at| json!({"name": name, "operations": [{"at": at, "f": "acquire"}]});
    for file in [
        json!({"strategy": "sync", "initial": 0, "clients": read_then(json!({"f": "cas", "arg": [0, 1]}))}),
        json!({"strategy": "sync", "engine": 4, "clients": read_then(json!({"f": "write", "arg": 1}))}),
        json!({
            "strategy": "lease-lock", "engine": 4, "cluster": {"nodes": 6},
            "clients": [acquire("A", "500ms"), acquire("B", "2s")], "faults": [{"at": "1s", "crash": "n3"}],
        }),
    ] {
        run(&scenario(&file), "--strict --output jsonl").assert_code(0);
    }
}

mod slow {
    use super::*;

    #[test]
    fn spoiled_scripts_fail_again_but_not_under_raft() {
        let mut dice = Dice(97);
        let [mut spoiled, mut found, mut remedies, mut raft_variants] = [0; 4];
        let stride = if runs_all_cases() { 1 } else { 5 };
        for built_in in CATALOGUE.iter().step_by(stride) {
            let original: Json = serde_json::from_str(built_in.text).unwrap();
            let is_scripted =
                original["clients"].as_array().unwrap().iter().all(|client| client.get("workload").is_none());
            if !is_scripted || original["variants"][0]["expect"]["verdict"] != "not-linearizable" {
                continue;
            }
            let parsed = built_in.scenario().unwrap();
            let candidates =
                (0..100).filter_map(|_| spoil(original.clone(), &parsed.cluster.nodes, &mut dice));
            let Some(dir) =
                candidates.map(|file| scenario(&file)).find(|dir| run(dir, "--output jsonl").code == 0)
            else {
                continue;
            };
            spoiled += 1;
            let output = run(&dir, "").assert_code(0);
            remedies += follow_remedies(&dir, &output);
            if let Some(command) = failing_command(&output) {
                assert!([1, 6].contains(&follow(&dir, command).code), "{command}");
                found += 1;
            }
            if parsed.variant("raft").is_some_and(|raft| !raft.expect.is_anomaly()) {
                assert_eq!(failing_command(&run(&dir, "--variant raft")), None, "{}", built_in.id);
                raft_variants += 1;
            }
        }
        println!("{found} of {spoiled} fail again; {remedies} remedies; {raft_variants} Raft variants");
        assert!(spoiled >= 50 / stride && remedies >= 10 / stride && raft_variants >= 10 / stride);
        assert!(found * 10 >= spoiled * 9);
    }
}
