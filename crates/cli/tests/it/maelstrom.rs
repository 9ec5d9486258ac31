//! What `anachron test` offers to Maelstrom's users: its options, statistics and store. Also tests the second
//! run of a failure.

use std::fs;

use serde_json::Value as Json;

use crate::harness::{TestDir, TestOutput, anachron, report_skip};

/// A node in POSIX shell, which starts quickly. Its argument selects how it responds.
const NODE: &str = r#"
send() { echo "{\"src\":\"$me\",\"dest\":\"$1\",\"body\":{$2}}"; }
values= id=same
[ "$1" = stateful ] && { [ -e seen ] && id=other; : > seen; }
while read -r line; do
    src=${line#*'"src":"'}; src=${src%%'"'*}
    me=${line#*'"dest":"'}; me=${me%%'"'*}
    type=${line#*'"type":"'}; type=${type%%'"'*}
    request=${line#*'"msg_id":'}; request=${request%%[!0-9]*}
    fields=
    case $type in
    init) echo "started $me" >&2 ;;
    generate)
        [ "$1" = unique ] && id=$src-$request && send lin-tso '"type":"ts","msg_id":1'
        [ "$1" = lingering ] && id=$src-$request && { /bin/sleep 3 && send lin-tso '"type":"ts","msg_id":1' & }
        [ "$2" = failing ] && [ "$request" != 1 ] &&
            send "$src" "\"type\":\"error\",\"code\":13,\"in_reply_to\":$request" && continue
        [ "$1" = slow ] && id=$src-$request && /bin/sleep 0.7
        fields=",\"id\":\"$id\"" ;;
    broadcast) value=${line#*'"message":'}; values=$values${values:+,}${value%%[!0-9]*} ;;
    # With `late`, a read returns the values as of the previous read, until there are no new ones.
    read) [ "$1" = late ] || shown=$values; fields=",\"messages\":[$shown]"; shown=$values
        [ "$1" = zero ] && fields=',"value":0' ;;
    echo) fields=",\"echo\":\"$(echo "$line" | /bin/sed 's/.*"echo":"\([^"]*\)".*/\1/')\""
        [ "$request" = 2 ] && continue ;;
    # Reads return null, so no transaction observes any write.
    txn) steps=${line#*'"txn":'}; fields=",\"txn\":${steps%%]]*}]]"
        [ "$1" = short ] && [ "$request" = 2 ] && fields=',"txn":[]' ;;
    *_ok) continue ;;
    esac
    send "$src" "\"type\":\"${type}_ok\",\"in_reply_to\":$request$fields"
done
"#;

/// Tests the node. Returns `None` if this machine cannot run node programs in virtual time.
fn test(dir: &TestDir, flags: &str, mode: &str) -> Option<TestOutput> {
    dir.write("node.sh", NODE);
    let output =
        dir.anachron(&format!("test --time-limit 1 --rate 20 {flags} --bin /bin/sh node.sh {mode}")).run();
    if output.stderr.contains("can't run in virtual time here") {
        report_skip(output.stderr.trim());
        return None;
    }
    Some(output)
}

fn test_json(dir: &TestDir, flags: &str, mode: &str) -> Option<Json> {
    let mut records = test(dir, &format!("{flags} --output jsonl"), mode)?.json_objects();
    assert_eq!(records.len(), 1);
    records.pop()
}

fn entries(dir: &TestDir, path: &str) -> Vec<String> {
    let entries = fs::read_dir(dir.path().join(path)).expect("a directory");
    let mut names: Vec<String> =
        entries.map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

#[test]
fn store_has_maelstroms_layout() {
    let dir = TestDir::new();
    let Some(passed) = test_json(&dir, "-w unique-ids --nodes 2 --seeds 3", "unique") else { return };
    assert_eq!(entries(&dir, "store"), ["current", "latest", "unique-ids"]);
    assert_eq!(entries(&dir, "store/unique-ids").len(), 2, "one run and the link to it");
    assert_eq!(entries(&dir, "store/latest"), ["history.edn", "node-logs", "report.html", "results.edn"]);
    assert_eq!(dir.read("store/latest/node-logs/n1.log"), "started n1\n");
    assert!(dir.read("store/latest/report.html").contains("All IDs are unique"));
    let operations = passed["operations"].as_u64().expect("a number");
    assert_eq!(dir.read("store/latest/history.edn").lines().count() as u64, 2 * operations);
    let results = dir.read("store/latest/results.edn");
    let per_operation = format!(":msgs-per-op {}}}", passed["net"]["servers"]["per_operation"]);
    for expected in [&format!(":ok-count {operations},"), ":by-f {:generate {:valid? true,", &per_operation] {
        assert!(results.contains(expected), "{expected}: {results}");
    }
    assert!(results.ends_with("\n :valid? true}\n"), "{results}");

    test(&dir, "-w unique-ids --nodes 2", "same").expect("not skipped").assert_code(1);
    let failed = dir.read("store/latest/results.edn");
    assert!(failed.contains(":duplicated-count 1,") && failed.ends_with("\n :valid? false}\n"), "{failed}");
    assert_eq!(dir.read(&format!("{}/results.edn", passed["store"].as_str().expect("a path"))), results);
}

/// Responds to every request of every workload, with a constant that is valid but wrong.
const CONSTANT_NODE: &str = r#"
while read -r line; do
    src=${line#*'"src":"'}; src=${src%%'"'*}
    type=${line#*'"type":"'}; type=${type%%'"'*}
    request=${line#*'"msg_id":'}; request=${request%%[!0-9]*}
    case $1:$type in
    *:echo) fields=',"echo":{"a":1.5}' ;;
    *:generate) fields=',"id":null' ;;
    broadcast:read) fields=',"messages":null' ;;
    g-set:read) fields=',"value":[{},"x"]' ;;
    *:read) fields=',"value":18446744073709551617' ;;
    *:txn) steps=${line#*'"txn":'}; fields=",\"txn\":${steps%%]]*}]]" ;;
    *:send) fields=',"offset":0' ;;
    *:poll) fields=',"msgs":{}' ;;
    *:list_committed_offsets) fields=',"offsets":{}' ;;
    *) fields= ;;
    esac
    echo "{\"src\":\"n0\",\"dest\":\"$src\",\"body\":{\"type\":\"${type}_ok\",\"in_reply_to\":$request$fields}}"
done
"#;

#[test]
fn violation_of_every_workload_is_saved() {
    let dir = TestDir::new();
    if test(&dir, "-w unique-ids --nodes 1 --no-store", "unique").is_none() {
        return;
    }
    dir.write("constant.sh", CONSTANT_NODE);
    for workload in anachron::programs::Workload::ALL {
        let flags = format!("test -w {workload} --nodes 1 --time-limit 1 --rate 20 --key-count 1");
        dir.anachron(&format!("{flags} --bin /bin/sh constant.sh {workload}")).run().assert_code(1);
        assert!(dir.read(&format!("store/{workload}/latest/results.edn")).ends_with(" :valid? false}\n"));
    }
}

#[test]
fn unwritable_store_fails_after_the_verdict() {
    let dir = TestDir::new();
    let Some(output) = test(&dir, "-w unique-ids --nodes 1 --no-store", "unique") else { return };
    output.assert_code(0);
    assert_eq!(entries(&dir, "."), ["node.sh"]);
    for (mode, verdict) in [("unique", "all IDs are unique"), ("same", "Duplicate ID")] {
        let output = test(&dir, "-w unique-ids --nodes 1 --store node.sh", mode).expect("not skipped");
        output.assert_code(70).assert_stdout_has(verdict).assert_stderr_has("the results were not saved");
    }
}

#[test]
fn backlog_of_a_slow_node_does_not_lower_availability() {
    let flags = "-w unique-ids --nodes 1 --availability total --no-store";
    let Some(output) = test(&TestDir::new(), flags, "slow") else { return };
    output.assert_code(0);
}

#[test]
fn failure_is_run_twice() {
    let (dir, flags) = (TestDir::new(), "-w unique-ids --nodes 1 --no-store");
    let Some(stable) = test_json(&dir, flags, "same") else { return };
    assert_eq!((&stable["deterministic"], &stable["divergence"]), (&true.into(), &Json::Null));
    assert_eq!(test_json(&dir, flags, "unique").expect("not skipped")["deterministic"], Json::Null);

    let unstable = test_json(&dir, flags, "stateful").expect("not skipped");
    assert_eq!((&unstable["status"], &unstable["deterministic"]), (&"violation".into(), &false.into()));
    let body = |run: &str| unstable["divergence"][run]["body"].as_str().expect("a body");
    assert!(body("first").contains("\"same\"") && body("second").contains("\"other\""), "{unstable}");

    fs::remove_file(dir.path().join("seen")).expect("the node wrote it");
    let output = test(&dir, flags, "stateful").expect("not skipped").assert_code(1);
    let output = output.assert_stdout_has("Duplicate ID same").assert_stdout_has("is not deterministic");
    assert!(output.find_line("    run 2: ").contains("n0 → c1"), "{}", output.stdout);
    assert!(output.find_line("Replay: ").ends_with("# not deterministic, so results vary"));
}

#[test]
fn service_messages_are_counted_and_logged() {
    let (dir, flags) = (TestDir::new(), "-w unique-ids --nodes 1 --no-store");
    let Some(output) = test(&dir, &format!("{flags} --log-net-send --log-net-recv"), "unique") else {
        return;
    };
    let result = test_json(&dir, flags, "unique").expect("not skipped");
    let per_operation = result["net"]["servers"]["per_operation"].as_f64().expect("a number");
    output
        .assert_stdout_has(&format!("{per_operation:.2} server messages per operation"))
        .assert_stdout_has("  sent      n0 → lin-tso  {\"type\":\"ts\"")
        .assert_stdout_has("  received  lin-tso → n0  {")
        .assert_stdout_has("  received  c1 → n0  {\"type\":\"generate\"");
    // The service's last response comes after the last operation.
    assert_eq!(result["net"]["servers"]["sent"], 2 * result["operations"].as_u64().expect("a number") - 1);
}

#[test]
fn messages_after_the_last_operation_are_not_counted() {
    let (dir, flags) = (TestDir::new(), "-w unique-ids --nodes 1 --no-store");
    let Some(output) = test(&dir, &format!("{flags} --log-net-send"), "lingering") else { return };
    output.assert_stdout_has("  sent      n0 → lin-tso  {");
    // With `failing`, the last operation ends with an indefinite error.
    for mode in ["lingering", "lingering failing"] {
        let result = test_json(&dir, flags, mode).expect("not skipped");
        assert_eq!(result["net"]["servers"]["sent"], 0, "{mode}");
    }
}

#[test]
fn final_reads_of_a_counter_are_marked_in_the_history() {
    let dir = TestDir::new();
    let Some(_) = test(&dir, "-w g-counter --nodes 1", "zero") else { return };
    let history = dir.read("store/latest/history.edn");
    let marked: Vec<bool> = history.lines().rev().map(|line| line.contains(":final? true")).collect();
    assert!(marked[..2] == [true; 2] && !marked[2..].contains(&true), "{history}");
}

#[test]
fn unanswered_echo_makes_the_workload_invalid() {
    let dir = TestDir::new();
    let Some(output) = test(&dir, "-w echo --nodes 1", "") else { return };
    output.assert_code(6);
    let results = dir.read("store/latest/results.edn");
    assert!(results.contains(":workload {:valid? false"), "{results}");
}

#[test]
fn one_transaction_of_the_wrong_length_fails_the_test() {
    let flags = "-w txn-rw-register --nodes 1 --no-store --consistency-models read-uncommitted";
    let Some(result) = test_json(&TestDir::new(), flags, "short") else { return };
    assert!(result["broken"].to_string().contains("wrong number of micro-operations"), "{result}");
}

#[test]
fn stable_latencies_measure_stale_reads() {
    let (dir, flags) = (TestDir::new(), "-w broadcast --nodes 1 --concurrency 2");
    let Some(prompt) = test(&dir, flags, "prompt") else { return };
    prompt.assert_code(0).assert_stdout_has("stable latency: median 0 ms, p95 0 ms, p99 0 ms, max 0 ms");
    assert!(
        dir.read("store/latest/results.edn").contains(":stable-latencies {0 0, 0.5 0, 0.95 0, 0.99 0, 1 0}")
    );
    let late = test_json(&dir, flags, "late").expect("not skipped");
    assert!(late["stable_latencies_ms"]["median"].as_u64().expect("a number") > 0, "{late}");
}

#[test]
fn every_consistency_model_in_a_list_is_checked() {
    let dir = TestDir::new();
    let check = |models: &str| {
        test(&dir, &format!("-w txn-rw-register --nodes 1 --key-count 1 --consistency-models {models}"), "")
    };
    let Some(weak) = check("read-uncommitted,PL-2") else { return };
    weak.assert_code(0).assert_stdout_has("satisfy read uncommitted and read committed");
    assert!(dir.read("store/latest/report.html").contains("Transactions satisfy read uncommitted and"));
    dir.anachron("check store/latest/history.edn --expect read-committed").run().assert_code(0);
    dir.anachron("check store/latest/history.edn --expect serializable").run().assert_code(1);
    let strong = check("read-committed,strong-session-serializable").expect("not skipped");
    strong.assert_code(1).assert_stdout_has("This violates session serializability");
    assert!(dir.read("store/latest/results.edn").contains(":strong-session-serializable"));
    for indirect in ["monotonic-writes", "monotonic-view"] {
        check(indirect).expect("not skipped").assert_code(3).assert_stdout_has("is not checked directly");
        assert!(dir.read("store/latest/results.edn").ends_with(":valid? :unknown}\n"));
    }
}

#[test]
fn last_list_of_consistency_models_applies() {
    let flags = "-w txn-rw-register --nodes 1 --key-count 1 --no-store \
                 --consistency-models serializable --consistency-models read-uncommitted,PL-2";
    let Some(output) = test(&TestDir::new(), flags, "") else { return };
    output.assert_code(0).assert_stdout_has("satisfy read uncommitted and read committed");
}

#[test]
fn node_names_are_combined_and_validated() {
    let dir = TestDir::new();
    dir.write("hosts", "alpha\n\n10.0.0.1\n");
    let flags =
        "-w unique-ids --nodes-file hosts --nodes a,b -n cache --node d --leave-db-running --password secret";
    let Some(output) = test(&dir, flags, "same") else { return };
    let output = output.assert_code(1).assert_stdout_has("6 nodes").assert_stderr_has("has no effect");
    assert!(!output.stdout.contains("secret"), "{}", output.stdout);
    let logs = entries(&dir, "store/latest/node-logs");
    assert_eq!(logs, ["10.0.0.1.log", "a.log", "alpha.log", "b.log", "cache.log", "d.log"]);
    for (flags, reason) in [
        ("--nodes a,a", "given twice"),
        ("--nodes a,c1", "clients"),
        ("-n seq-kv", "service"),
        ("-n ../a", "letters, digits"),
        ("-n 3", "use `--nodes 3`"),
        ("--nodes-file missing", "file not found"),
    ] {
        test(&dir, flags, "").expect("not skipped").assert_code(2).assert_stderr_has(reason);
    }
}

#[test]
fn unavailable_commands_point_to_an_alternative() {
    anachron("analyze").run().assert_code(2).assert_stderr_has("--history FILE");
    anachron("demo").run().assert_code(2).assert_stderr_has("anachron new my-node --node python");
}

#[test]
fn unique_ids_history_is_not_checked_as_a_queue() {
    let dir = TestDir::new();
    for (mode, code) in [("unique", 0), ("same", 1)] {
        let flags = format!("-w unique-ids --nodes 1 --no-store --history {mode}.jsonl");
        let Some(output) = test(&dir, &flags, mode) else { return };
        output.assert_code(code);
        let check = |flags: &str| dir.anachron(&format!("check {mode}.jsonl{flags}")).run();
        check("").assert_code(2).assert_stderr_has("--names generate=dequeue");
        check(" --names generate=dequeue").assert_code(code);
    }
}
