//! Tests histories without timestamps: Plume's text format, dbcop's JSON, sessions in JSON Lines, and
//! completions without invocations.

use anachron_formats::{Note, Parsed, parse};
use anachron_history::Timestamp;
use anachron_vocabulary::Value;

use crate::jepsen::edn;

#[track_caller]
fn read(text: &str) -> Parsed {
    let parsed = parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{error}\n{text}"));
    assert_eq!(parsed.history.validate(), Ok(()));
    assert!(parsed.notes.contains(&Note::NoClock), "{:?}", parsed.notes);
    let no_time = (Timestamp(0), Some(Timestamp(0)));
    assert!(parsed.history.records.iter().all(|record| (record.call, record.end) == no_time));
    parsed
}

#[track_caller]
fn assert_rejected(text: &str, message: &str) {
    let error = parse(text.as_bytes(), None).expect_err(text).to_string();
    assert!(error.contains(message), "{error}");
}

/// The reference history in the native format: client 1 commits one write and aborts another, and client 2
/// reads.
const NATIVE: &str = r#"{"client":1,"f":"txn","arg":[["w",3,8],["r",4,null]],"ret":[null,0],"call":0,"return":0}
{"client":1,"f":"txn","arg":[["w",4,9]],"outcome":"fail","call":0,"return":0}
{"client":2,"f":"txn","arg":[["r",3,null],["r",4,null]],"ret":[8,0],"call":0,"return":0}"#;

#[test]
fn every_format_gives_the_same_records() {
    let completions =
        edn(&["1 ok txn [[:w 3 8] [:r 4 0]]", "1 fail txn [[:w 4 9]]", "2 ok txn [[:r 3 8] [:r 4 0]]"]);
    for text in [
        "w(3,8,1,10)\nr(4,0,1,10)\nr(3,8,1,-1)\nw(4,9,1,-1)\nr(3,8,2,11)\nr(4,0,2,11)\n",
        "# ids per session\r\nW( 3, 8, 1, 0 )\r\nr(04,0,1,0)\r\n\r\nw(4,9,1,-1)\r\nr(3,8,2,0)\r\nr(4,0,2,0)",
        "w(3,8,1,5)\nw(4,9,1,-1)\nr(3,8,2,2)\nr(4,0,1,5)\nr(4,0,2,2)\n",
        "w(3,8,1,1)\nr(4,0,1,1)\nw(4,9,1,-1)\nr(3,8,2,2)\nr(4,0,2,2)\nw(3,0,7,3)\nw(4,0,7,3)\n",
        r#"[[{"events":[["w",3,8],["r",4,0]],"committed":true},{"events":[["w",4,9]],"committed":false}],
            [{"events":[{"Read":{"variable":3,"version":8}},{"Read":{"variable":4,"version":0}}],"committed":true}]]"#,
        r#"{"params":{"id":0},"info":"test","data":[
            [{"events":[{"write":true,"variable":3,"value":8,"success":true},
                        {"write":false,"variable":3,"value":0,"success":false},
                        {"write":false,"variable":4,"value":0,"success":true}],"success":true},
             {"events":[{"write":true,"variable":4,"value":9,"success":false}],"success":true}],
            [{"events":[{"write":false,"variable":3,"value":8,"success":true},
                        {"write":false,"variable":4,"value":0,"success":true}],"success":true}]]}"#,
        &NATIVE.replace(r#","call":0,"return":0"#, ""),
        &NATIVE.replace(r#","call":0,"return":0"#, "").replace(r#""ret""#, r#""outcome":"ok","ret""#),
        r#"{"session":1,"op":"txn","value":[["w",3,8],["r",4,0]]}
           {"session":1,"op":"txn","value":[["w",4,9]],"status":"aborted"}
           {"session":2,"op":"txn","value":[["r",3,8],["r",4,0]]}"#,
        "client;f;arg;ret;outcome\n1;txn;[[\"w\",3,8],[\"r\",4]];[null,0];ok\n1;txn;[[\"w\",4,9]];;fail\n\
         2;txn;[[\"r\",3],[\"r\",4]];[8,0];ok\n",
        &completions,
        r#"[{"process":1,"type":"ok","f":"txn","value":[["w",3,8],["r",4,0]]},
            {"process":1,"type":"fail","f":"txn","value":[["w",4,9]]},
            {"process":2,"type":"ok","value":[["r",3,8],["r",4,0]]}]"#,
    ] {
        assert_eq!(read(text).history.records, read(NATIVE).history.records, "{text}");
    }
}

#[test]
fn session_order_is_the_order_of_first_appearance() {
    let interleaved = read("w(a,1,0,9)\nw(a,2,0,4)\nw(b,3,0,9)\nw(b,4,0,4)\nw(c,5,0,9)\n");
    let grouped = read("w(a,1,0,0)\nw(b,3,0,0)\nw(c,5,0,0)\nw(a,2,0,1)\nw(b,4,0,1)\n");
    assert_eq!(interleaved.history.records, grouped.history.records);
    assert_eq!((grouped.history.records.len(), grouped.initial_hint), (2, Some(Value::Integer(0))));
}

#[test]
fn dbcop_reads_zero_as_the_initial_state_unless_it_is_written() {
    let history = |events: &str| read(&format!(r#"[[{{"events":[{events}],"committed":true}}]]"#));
    assert_eq!(history(r#"["r",1,0]"#).initial_hint, Some(Value::Integer(0)));
    let mixed = history(r#"["w",1,0],["r",1,0],["r",2,0]"#);
    assert_eq!(mixed.history.records, history(r#"["w",1,0],["r",1,0],["r",2,null]"#).history.records);
    assert_ne!(mixed.history.records, history(r#"["w",1,0],["r",1,null],["r",2,null]"#).history.records);
    assert_eq!(mixed.initial_hint, None);
}

#[test]
fn completions_without_processes_have_no_session_order() {
    let parsed = read("{:type :ok, :value [[:w :x 1]]}\n{:type :ok, :value [[:r :x nil]]}");
    assert_ne!(parsed.history.records[0].client, parsed.history.records[1].client);
}

#[test]
fn register_operations_become_transactions() {
    let expected = read(&edn(&["0 ok txn [[:w \"k\" 1]]", "0 ok txn [[:r \"k\" nil]]"])).history.records;
    for text in [
        "client,key,f,arg,ret\n0,k,write,1,\n0,k,read,,\n",
        "{:process 0 :type :ok :f :write :key \"k\" :value 1}\n{:process 0 :type :ok :f :read :key \"k\" :value nil}",
    ] {
        let parsed = read(text);
        assert_eq!(parsed.history.records, expected, "{text}");
        assert!(parsed.notes.contains(&Note::SingleStepTransactions));
    }
}

#[test]
fn a_single_completion_needs_its_invocation_unless_it_is_a_transaction() {
    assert_rejected(&edn(&["0 ok read 1"]), "a preceding `:invoke` by process `0`");
    assert_rejected("INFO  jepsen.util - 0\t:ok\t:write\t1", "a preceding `:invoke` by process `0`");
    assert_eq!(read(&edn(&["0 ok txn [[:w 1 1]]"])).history.records.len(), 1);
}

#[test]
fn operations_that_need_real_time_are_rejected() {
    assert_rejected(
        &edn(&["0 ok enqueue 1", "1 ok dequeue 1"]),
        "only transactions, reads, writes and appends",
    );
    assert_rejected(&edn(&["0 ok append 1", "0 ok append 2", "1 ok append 1"]), "line 3");
    assert_rejected(&edn(&["0 ok write 1", "0 ok read [1]"]), "not a set or a string");
    assert_rejected(&edn(&["0 ok send [[:send \"a\" [0 1]]]"; 2]), "offsets cannot be checked");
    assert_rejected(r#"{"client":0,"f":"write","arg":1,"t0":5,"t1":9}"#, "--names call=t0,return=t1");
}

#[test]
fn partly_missing_times_and_malformed_sessions_are_rejected() {
    let (timed, untimed) =
        (NATIVE.lines().next().expect("a line"), r#"{"client":2,"f":"txn","arg":[["r",3,8]]}"#);
    assert_rejected(&format!("{timed}\n{untimed}"), "a field `call`");
    assert_rejected(&format!("{untimed}\n{timed}"), "timestamps on every operation or on none");
    assert_rejected(&format!("{untimed}\n{}", untimed.replace("]]", "]],\"ret\":[8]")), "or in none");
    assert_rejected(
        &edn(&["0 ok txn [[:w 1 1]]", "1 invoke txn [[:r 1 nil]]"]),
        "a preceding `:invoke` by process `0`",
    );
    assert_rejected("w(1,2,0,0)\nr(1,two,0,1)", "line 2, column 5: expected a value");
    assert_rejected("w(1,2,0,0)\nr(1,2,0)", "line 2, column 8: expected `,`");
    assert_rejected("w(1,2,0,0)\nx(1,2,0,1)", "line 2, column 1");
    assert_rejected("[[\n{\"events\":[[\"r\",1,0]]}]]", "line 2, column 1: expected a transaction with");
    assert_rejected(
        r#"[[{"events":[{"Scan":{"variable":1}}],"committed":true}]]"#,
        "column 14: expected a read or write event",
    );
}
