//! Raft's invariants, checked against the states that nodes report.

use serde_json::{Value as Json, json};

use super::{PYTHON, run_or_skip};
use crate::harness::{TestDir, TestOutput};

/// An echo node that first plays its part of `script.json`, in which a step takes 10 ms. A step is a node and
/// either the states that it reports or the type of a message that it sends.
const NODE: &str = r#"
import json, sys, time
for line in sys.stdin:
    message = json.loads(line)
    me, body = message["dest"], message["body"]
    def send(dest, **fields):
        print(json.dumps({"src": me, "dest": dest, "body": fields}), flush=True)
    if "msg_id" in body:
        send(message["src"], **{**body, "type": body["type"] + "_ok", "in_reply_to": body["msg_id"]})
    if body["type"] == "init":
        start = time.monotonic() // 1 + 0.06
        for index, (node, *actions) in enumerate(json.load(open("script.json"))):
            if node == me:
                time.sleep(start + index / 100 - time.monotonic())
                for action in actions:
                    if isinstance(action, str):
                        send(me, type=action)
                    else:
                        print("@state", json.dumps(action), file=sys.stderr, flush=True)
"#;

const TEST: &str = "test --no-store --threads 1 -w echo --nodes 2 --time-limit 1";

fn run(command: &str, script: &[Json], suite: &Json) -> Option<TestOutput> {
    let dir = TestDir::new();
    dir.write("node.py", NODE).write("script.json", json!(script).to_string());
    dir.write("suite.json", suite.to_string());
    run_or_skip(dir.anachron(&format!("{command} --bin {} -- -S node.py", *PYTHON)))
}

/// Returns a step in which `node` reports a state.
fn state(node: &str, role: &str, term: u64, commit: i64, log: impl Into<Json>) -> Json {
    json!([node, { "role": role, "term": term, "commit": commit, "log": log.into() }])
}

/// Adds a field to the state of a step.
fn with(mut step: Json, name: &str, value: impl Into<Json>) -> Json {
    step[1][name] = value.into();
    step
}

/// Asserts the exit code, and that the output contains `text` when it is unwrapped.
#[track_caller]
fn assert_result(script: &[Json], code: i32, text: &str) {
    let Some(output) = run(TEST, script, &Json::Null) else { return };
    let unwrapped = output.assert_code(code).stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(unwrapped.contains(text), "{unwrapped}");
}

#[track_caller]
fn assert_checked_and_correct(script: &[Json]) {
    let Some(output) = run(TEST, script, &Json::Null) else { return };
    let stdout = output.assert_code(0).stdout;
    assert!(!stdout.contains("not checked"), "{stdout}");
}

/// n0 commits one entry and appends another, which n1 replaces in a later term. In the broken history, n0 had
/// committed that one too. `commit` and `log` translate to a program's conventions.
fn failover(is_broken: bool, commit: impl Fn(i64) -> i64, log: impl Fn(&[u64]) -> Json) -> Vec<Json> {
    let step = |node, role, term, count, terms: &[u64]| state(node, role, term, commit(count), log(terms));
    vec![
        step("n0", "leader", 1, 0, &[]),
        step("n0", "leader", 1, 1, &[1]),
        step("n0", "leader", 1, 1 + i64::from(is_broken), &[1, 1]),
        step("n1", "leader", 2, 0, &[1]),
        step("n1", "leader", 2, 2, &[1, 2]),
        step("n0", "follower", 2, 2, &[1, 2]),
    ]
}

#[test]
fn every_numbering_of_the_log_is_checked() {
    let terms = |terms: &[u64]| json!(terms);
    let with_sentinel = |terms: &[u64]| [0].iter().chain(terms).map(|term| json!({ "term": term })).collect();
    let first_index =
        |script: Vec<Json>| script.into_iter().map(|step| with(step, "first_index", 0)).collect();
    for is_broken in [false, true] {
        for script in [
            failover(is_broken, |count| count, terms),
            failover(is_broken, |count| count - 1, terms),
            failover(is_broken, |count| count, with_sentinel),
            failover(is_broken, |count| count + 1, with_sentinel),
            first_index(failover(is_broken, |count| count - 1, terms)),
        ] {
            if is_broken {
                assert_result(&script, 6, "entry at index 2 (term 1), which violates Leader Completeness");
            } else {
                assert_checked_and_correct(&script);
            }
        }
    }
}

#[test]
fn each_invariant_is_explained() {
    let committed = state("n0", "leader", 2, 2, [1, 2]);
    let start = [state("n0", "leader", 1, 1, [1]), state("n1", "follower", 1, 1, [1, 1, 1]), committed];
    for (last, text) in [
        (
            state("n1", "leader", 2, 1, [1, 2]),
            "n0 and n1 both became leader in term 2, which violates Election Safety",
        ),
        (
            state("n1", "follower", 2, 1, [1, 2, 1]),
            "and now has different entries before it, which violates Log Matching",
        ),
        (
            state("n0", "follower", 3, 2, [1]),
            "n0 deletes its committed entry at index 2, which violates State",
        ),
        (
            state("n1", "follower", 2, 2, [1, 1, 1]),
            "Step: n1 handles a timer Before: role=follower term=1 commit=1 log=[1×3] (reported at 70",
        ),
    ] {
        assert_result(&[&start[..], &[last]].concat(), 6, text);
    }
    // Only the last report of a step counts.
    let mut repair = state("n1", "follower", 2, 2, [1, 1, 1]);
    repair.as_array_mut().expect("a step").push(state("n1", "follower", 2, 2, [1, 2])[1].take());
    assert_checked_and_correct(&[&start[..], &[repair]].concat());
}

#[test]
fn compacted_logs_need_a_first_index() {
    let script = |last_term| {
        [
            with(state("n0", "leader", 2, 3, [1, 1, 2]), "first_index", 1),
            with(state("n0", "leader", 2, 4, [2, 2]), "first_index", 3),
            with(state("n1", "follower", 3, 3, [last_term]), "first_index", 4),
            with(state("n1", "leader", 4, 3, [last_term]), "first_index", 4),
        ]
    };
    assert_checked_and_correct(&script(2));
    assert_result(&script(3), 6, "violates Leader Completeness");
    let hidden = [state("n0", "leader", 2, 1, [1, 1, 2]), state("n0", "leader", 2, 4, [2, 2])];
    assert_result(&hidden, 0, "needs a `first_index`");
}

#[test]
fn other_protocols_are_not_held_to_the_invariants_of_raft() {
    let broken = failover(true, |count| count, |terms| json!(terms));
    let sending = |kind: &str| [&broken[..], &[json!(["n0", kind])]].concat();
    let declaring = |protocol: &str| {
        let mut script = sending("prepare");
        script[0][1]["protocol"] = protocol.into();
        script
    };
    assert_result(&sending("RequestVote"), 6, "violates Leader Completeness");
    assert_result(&sending("prepare"), 0, "do not look like Raft's");
    assert_result(&declaring("raft"), 6, "violates Leader Completeness");
    assert_checked_and_correct(&declaring("paxos"));
    let values = [state("n0", "leader", 1, 1, [7]), state("n1", "leader", 2, 1, [8])];
    assert_result(&values, 0, "must be a term");
}

#[test]
fn suite_decides_whether_a_reported_log_costs_points() {
    let test = json!({ "nodes": 2, "time_limit": 1 });
    let case = json!({ "name": "a", "points": 1, "workload": "echo", "test": test, "hint": "A guess." });
    let grade = |script: &[Json], check_invariants: bool| {
        let suite = json!({ "check_invariants": check_invariants, "cases": [case] });
        run("grade suite.json --no-store --threads 1", script, &suite)
    };
    let broken = failover(true, |count| count, |terms| json!(terms));
    let Some(output) = grade(&broken, true) else { return };
    assert!(
        !output.assert_code(1).assert_stdout_has("hint: Leader Completeness").stdout.contains("A guess.")
    );
    grade(&broken, false).expect("the first run was not skipped").assert_code(0);
    let roles = ["n0", "n1"].map(|node| json!([node, { "role": "leader", "term": 1, "commit": 0 }]));
    grade(&roles, true).expect("the first run was not skipped").assert_code(0);
}
