//! Verdicts that depend on how a history is read: formats without timestamps, Kafka logs, banks, conditional
//! writes and inferred models.

use crate::harness::{TestDir, TestOutput};

fn check(history: &str, arguments: &str) -> TestOutput {
    let dir = TestDir::new();
    dir.write("history", history);
    dir.anachron(format!("check history {arguments}").trim_end()).run()
}

/// Builds sequential EDN events from `process f argument => result`. Without a result, the argument is repeated.
fn events(operations: &[&str]) -> String {
    let event = |operation: &&str| {
        let (process, rest) = operation.split_once(' ').expect("a process");
        let (f, values) = rest.split_once(' ').expect("a function");
        let (argument, result) = values.split_once(" => ").unwrap_or((values, values));
        let (kind, result) = if result == "fail" { ("fail", argument) } else { ("ok", result) };
        format!(
            "{{:process {process}, :type :invoke, :f :{f}, :value {argument}}}\n\
             {{:process {process}, :type :{kind}, :f :{f}, :value {result}}}\n"
        )
    };
    operations.iter().map(event).collect::<Vec<_>>().concat()
}

#[test]
fn untimed_formats_are_checked_from_files_and_standard_input() {
    for write_skew in [
        "r(1,0,0,0)\nr(2,0,1,0)\nw(2,7,0,0)\nw(1,8,1,0)\n",
        r#"[[{"events":[["r",1,null],["w",2,7]],"committed":true}],[{"events":[["r",2,0],["w",1,8]],"committed":true}]]"#,
        "{:process 4 :type :ok :value [[:r 1 nil] [:w 2 7]]}\n{:process 5 :type :ok :value [[:r 2 nil] [:w 1 8]]}\n",
        "{\"client\":0,\"f\":\"txn\",\"arg\":[[\"r\",1,null],[\"w\",2,7]]}\n\
         {\"client\":1,\"f\":\"txn\",\"arg\":[[\"r\",2,null],[\"w\",1,8]]}\n",
    ] {
        check(write_skew, "--expect serializable")
            .assert_code(1)
            .assert_stdout_has("write skew")
            .assert_stderr_has("real-time order is not checked");
        check(write_skew, "--expect snapshot-isolation").assert_code(0);
        TestDir::new().anachron("check -").stdin(write_skew).run().assert_code(1);
    }
    check("w(1,5,0,-1)\nr(1,5,1,0)\n", "--expect read-committed")
        .assert_code(1)
        .assert_stdout_has("aborted read");
}

/// Checks a log with messages at the sparse offsets 2, 5 and 9, followed by these operations.
fn check_polls(operations: &[&str]) -> TestOutput {
    let sends =
        [2, 5, 9].map(|offset| format!("7 send [[:send 1 {offset}0]] => [[:send 1 [{offset} {offset}0]]]"));
    let operations: Vec<&str> = sends.iter().map(String::as_str).chain(operations.iter().copied()).collect();
    check(&events(&operations), "--verify")
}

const POLL_2: &str = "0 poll [[:poll]] => [[:poll {1 [[2 20]]}]]";
const POLL_5: &str = "0 poll [[:poll]] => [[:poll {1 [[5 50]]}]]";
const POLL_9: &str = "0 poll [[:poll]] => [[:poll {1 [[9 90]]}]]";

#[test]
fn polls_must_not_skip_or_go_backwards() {
    check_polls(&[POLL_2, "0 poll [[:poll]] => [[:poll {}]]", "1 assign [1]", POLL_9])
        .assert_code(1)
        .assert_stdout_has("poll-skip")
        .assert_stderr_has("skipping the message at offset 5");
    check_polls(&[POLL_5, POLL_2]).assert_code(1).assert_stderr_has("nonmonotonic-poll");
    check_polls(&[POLL_5, POLL_5]).assert_code(1).assert_stderr_has("nonmonotonic-poll");
    check_polls(&["0 txn [[:poll] [:poll]] => [[:poll {1 [[2 20]]}] [:poll {1 [[9 90]]}]]"])
        .assert_code(1)
        .assert_stderr_has("int-poll-skip");
    check_polls(&["0 subscribe [1]", POLL_2, POLL_9]).assert_code(1).assert_stderr_has("poll-skip");
}

#[test]
fn valid_consumer_position_changes_pass() {
    let other_member = POLL_5.replacen('0', "1", 1);
    let rebalanced = format!("{POLL_9}, :rebalance-log [{{:type :assigned, :keys [1]}}]");
    for operations in [
        &[POLL_2, POLL_5, POLL_9][..],
        &[POLL_2, "0 assign [1]", POLL_9, "0 crash nil", POLL_2],
        &[POLL_2, "0 poll [[:poll]] => fail", POLL_9],
        &[POLL_2, &rebalanced],
        &["0 subscribe [1]", POLL_2, &other_member, POLL_9, POLL_5],
    ] {
        check_polls(operations).assert_code(0);
    }
}

#[test]
fn bank_reports_first_wrong_total() {
    const TRANSFER: &str = "1 transfer {:from 0, :to 1, :amount 2}";
    let drifted = ["0 read nil => [38 41]"; 3];
    check(&events(&["0 read nil => [40 40]", TRANSFER, "0 read nil => [38 42]"]), "").assert_code(0);
    for start in
        [&["0 read nil => [40 40]", TRANSFER][..], &[TRANSFER, "0 read nil => {0 38, 1 42}", TRANSFER]]
    {
        check(&events(&[start, &drifted].concat()), "--verify")
            .assert_code(1)
            .assert_stdout_has("read total=79");
    }
    check(&events(&[TRANSFER, "0 read nil => [-2 82]"]), "")
        .assert_code(1)
        .assert_stdout_has("account 0 at -2");
    check(&events(&[TRANSFER, "0 read nil => 80"]), "").assert_code(2).assert_stderr_has("history:4:");
}

#[test]
fn conditions_on_writes_are_checked_or_rejected() {
    let puts = |field: &str| {
        format!(
            "{{\"client\":0,\"f\":\"put\",\"arg\":\"a\",{field},\"ret\":true,\"call\":1,\"return\":2}}\n\
             {{\"client\":1,\"f\":\"put\",\"arg\":\"b\",{field},\"ret\":true,\"call\":3,\"return\":4}}\n"
        )
    };
    for field in [r#""version":0"#, r#""prev_value":"z""#, r#""ttl":5"#] {
        check(&puts(field), "").assert_code(2).assert_stderr_has("may change its meaning");
    }
    check(&puts(r#""if_match":"e1""#), "").assert_code(2).assert_stderr_has("`if_match`");
    check(&puts(r#""ifNotExists":true"#), "").assert_code(1);
    check(&puts(r#""version":0"#), "--names if-version=version").assert_code(1);
    check(&puts(r#""version":0"#), "--names ignore=version").assert_code(0);
    check(&puts(r#""nx":false,"version":null"#), "").assert_code(0);
    let edn = events(&["0 write 1, :version 0"]);
    check(&edn, "").assert_code(2).assert_stderr_has("put-if-version");
    check(&edn, "--names ignore=version").assert_code(0);
    check(r#"{"process":0,"type":"invoke","f":"delete","if_version":3}"#, "")
        .assert_code(2)
        .assert_stderr_has("`if_version`");
}

#[test]
fn set_model_is_inferred_from_collection_reads() {
    let history = |result: &str| events(&["0 write 11", "1 write 12", &format!("2 read nil => {result}")]);
    check(&history("[12 11]"), "--verify").assert_code(0).assert_stdout_has("model set");
    check(&history("#{11 12}"), "").assert_code(0);
    check(&history("[12]"), "").assert_code(1);
    check(&history("[12 11]"), "--model list").assert_code(1);
    let transactions =
        events(&["0 txn [[:w 1 11]]", "0 txn [[:w 1 12]]", "1 txn [[:r 1 nil]] => [[:r 1 #{11 12}]]"]);
    check(&transactions, "").assert_code(2).assert_stderr_has("sets in transactions");
}

#[test]
fn version_on_a_return_line_is_checked() {
    let history = r#"{"client":0,"f":"put-if-version","arg":["a",0],"ret":true,"call":1,"return":2}
{"event":"call","client":0,"f":"read","call":3}
{"event":"return","client":0,"ret":"a","version":VERSION,"return":4}
"#;
    for (version, code) in [("1", 0), ("7", 1)] {
        check(&history.replace("VERSION", version), "").assert_code(code);
    }
}

#[test]
fn nil_error_is_no_error() {
    let history = "{:process 0 :type :invoke :f :cas :value [nil 1]}
{:process 0 :type :fail :f :cas :value [nil 1] :error ERROR}
{:process 0 :type :invoke :f :read}
{:process 0 :type :ok :f :read :value nil}
";
    for (error, code) in [("nil", 1), (":unavailable", 0)] {
        check(&history.replace("ERROR", error), "--failed-cas observed").assert_code(code);
    }
}

#[test]
fn empty_literal_is_an_ordinary_value() {
    let history = r#"{"client":0,"f":"write","arg":[{"literal":""},1],"call":0,"return":1}"#;
    check(history, "").assert_code(0);
    check(history, "--verify --certificate proof.json").assert_code(0).assert_stdout_has("Verify: ");
}

/// Builds JSON Lines from the operation, argument, result, call time and return time of each operation. Each
/// has a different client, and the result `fail` marks a failed operation.
fn timed(operations: &[&str]) -> String {
    let line = |(client, operation): (usize, &&str)| {
        let words: Vec<&str> = operation.split(' ').collect();
        let [f, arg, ret, call, end] = words[..] else { panic!("expected five words: {operation}") };
        let ret = if ret == "fail" { r#"null,"outcome":"fail""# } else { ret };
        format!(r#"{{"client":{client},"f":"{f}","arg":{arg},"ret":{ret},"call":{call},"return":{end}}}"#)
    };
    operations.iter().enumerate().map(line).collect::<Vec<_>>().join("\n")
}

#[test]
fn lower_commit_is_ignored_only_after_a_higher_one() {
    for (operations, code) in [
        (&["commit 5 fail 0 1", "commit 3 null 2 3", "list null null 4 5"][..], 1),
        (&["commit 5 null 0 100", "list null 5 1 2", "commit 3 null 3 4", "list null 5 5 6"], 0),
        (&["commit 5 null 0 1", "commit 3 null 3 4", "list null 3 5 6"], 0),
        (&["commit 5 null 0 1", "commit 3 null 3 4", "list null 5 5 6", "list null 3 7 8"], 1),
    ] {
        let history =
            timed(operations).replace("commit", "commit_offsets").replace("list", "list_committed_offsets");
        check(&history, "").assert_code(code);
    }
}

#[test]
fn repeated_messages_get_the_right_offsets() {
    let poll = "poll null [[0,7]] 5 6";
    for (operations, code) in [
        (&["send 7 fail 0 1", "send 7 null 2 null", poll][..], 0),
        (&["send 7 null 10 null", "send 7 null 2 null", poll], 0),
        (&["send 7 fail 0 1", poll], 1),
        (&["append 7 0 0 1", "read null [7] 2 3", "append 7 1 4 5"], 0),
    ] {
        check(&timed(operations), "").assert_code(code);
    }
}

#[test]
fn poll_in_an_unrecognized_shape_is_reported() {
    let history = timed(&["send 7 0 0 1", r#"poll null [{"offset":0,"value":8}] 2 3"#]);
    check(&history, "").assert_stderr_has("polls whose result is not a list");
}

#[test]
fn reads_of_a_versioned_key_identify_their_put() {
    let (seven, eight) = ("put [7,0] null 0 null", "put [8,0] null 0 null");
    for (operations, code) in [
        (&["read null [9,0] 0 1", "put [7,0] true 2 3"][..], 1),
        (&[r#"read null ["",0] 0 1"#, "put [7,0] true 2 3"], 0),
        (&[seven, "read null 7 2 3"], 0),
        (&[seven, eight, "read null 8 2 3"], 0),
        (&[seven, eight, "read null 8 2 3", "read null 7 4 5"], 1),
        (&[r#"put [8,1] "maybe" 0 1"#, "put [7,0] true 2 3", "read null [8,2] 4 5"], 1),
        (&[r#"put [8,1] "maybe" 0 3"#, "put [7,0] true 1 2", "read null [8,2] 4 5"], 0),
    ] {
        check(&timed(operations).replace("put", "put-if-version"), "").assert_code(code);
    }
}

#[test]
fn a_put_that_may_have_applied_is_one_operation_of_one_client() {
    let history = timed(&["put [7,0] true 0 1", r#"put [8,1] "maybe" 2 3"#]).replace("put", "put-if-version");
    let certain = history.replace(r#""maybe""#, "true");
    let size = |history: &str| {
        let output = check(history, "--width 200").assert_code(0);
        let footer = output.stdout.lines().find(|line| line.contains(" object")).expect("a footer");
        footer.split(" object").next().expect("a part").to_owned()
    };
    assert!(size(&history).contains("2 operations"));
    assert_eq!(size(&history), size(&certain));
}

#[test]
fn result_that_looks_like_an_outcome_is_reported() {
    let history = r#"{"client":0,"f":"write","value":"pending","call":0,"return":1}
{"client":0,"f":"write","value":"shipped","call":2,"return":3}
{"client":1,"f":"read","result":"pending","call":4,"return":5}
"#;
    check(history, "").assert_code(2).assert_stderr_has("read.ret=result if result is pending");
    check(history, "--output jsonl").assert_stdout_has(r#""ambiguous_fields":["result"]"#);
    check(history, "--names ret=result").assert_code(1);
}

#[test]
fn fencing_lock_does_not_ignore_tokens_beyond_64_bits() {
    let history = timed(&[
        "acquire null 9223372036854775813 0 5",
        "release null null 10 15",
        "acquire null 9223372036854775809 20 25",
    ]);
    check(&history, "--model fencing-lock").assert_code(2);
    // Without a model, they may be random IDs.
    check(&history, "").assert_code(0);
}

#[test]
fn hints_for_omitted_and_unfamiliar_results_can_be_pasted() {
    let omitted = r#"{"client":0,"op":"get","output":{"status":"ok"},"call":0,"return":1}
{"client":0,"op":"put","arg":5,"output":{"status":"ok"},"call":2,"return":3}
{"client":0,"op":"get","output":{"status":"ok","value":5},"call":4,"return":5}"#;
    let owners = events(&["0 acquire nil => :n1", "1 acquire nil => :n2"]);
    for (history, rule, code) in
        [(omitted, "read.ret=output.value or null", 0), (&owners, "acquire.ret=null", 1)]
    {
        check(history, "").assert_code(2).assert_stderr_has(rule);
        TestDir::new().write("h", history).anachron("check h --names").arg(rule).run().assert_code(code);
    }
}
