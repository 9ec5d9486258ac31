//! Fields whose names say nothing, so that only their values show whether they are metadata.

use anachron::check::{Checker, Verdict};
use anachron_formats::LineReader;

use super::examples::{check, history};

/// Reads sequential operations as a stream, and returns the first error.
fn stream_error(operations: &str) -> Option<String> {
    let mut reader = LineReader::default();
    let read = history(operations).lines().try_for_each(|line| reader.read(line.as_bytes()).map(drop));
    read.and_then(|()| reader.require_metadata()).err().map(|error| format!("{error:?}"))
}

/// Each line has the role that a hint must suggest for the field `zq`, or `-`, and a history that is wrong only in `zq`.
const HIDDEN_VIOLATIONS: &str = "\
previous put 'arg':'p'; put 'arg':'q','zq':'p'; put 'arg':'r','zq':'p'; get 'ret':'r'
previous put 'arg':5,'zq':null; put 'arg':6,'zq':5; put 'arg':7,'zq':5
if-value put 'arg':'p'; put 'arg':'q','zq':'p'; put 'arg':'r','zq':'p'
if-absent put 'arg':'p','zq':true; put 'arg':'q','zq':true; get 'ret':'q','zq':false
existed put 'arg':'p'; delete 'zq':true; delete 'zq':true
existed put 'arg':'p'; delete 'zq':1; delete 'zq':1
existed put 'arg':'p'; get 'ret':'p','zq':true; delete 'zq':false; get 'ret':null,'zq':false
length enqueue 'arg':'p','zq':1; enqueue 'arg':'q','zq':1; dequeue 'ret':'p'
current append 'arg':'p','zq':'p'; append 'arg':'q','zq':'ppq'
existed put 'arg':'p','zq':true; delete 'zq':true; delete 'zq':true; get 'ret':null
- incr 'arg':1,'zq':1; incr 'arg':1,'zq':1; get 'ret':2
- put 'arg':'p','zq':'SET k p NX'; put 'arg':'q','zq':'SET k q NX'
- put 'arg':'p'; delete 'zq':{'n':1}; delete 'zq':{'n':1}
previous write :value 5 => :value 5; write :value 6 => :value 6 :zq 5; write :value 7 => :value 7 :zq 5
if-absent write :value 5 :zq true => :value 5; write :value 6 :zq true => :value 6";

#[test]
fn a_field_that_behaves_like_a_result_prevents_a_pass() {
    for line in HIDDEN_VIOLATIONS.lines() {
        let (role, operations) = line.split_once(' ').unwrap();
        let error = format!("{:?}", check("", operations).expect_err(operations));
        assert!(error.contains("--names ignore=zq"), "{operations}: {error}");
        check("ignore=zq", operations).expect(operations).assert();
        if role != "-" {
            let names = format!("{role}=zq");
            assert!(error.contains(&names), "{operations}: {error}");
            assert_eq!(check(&names, operations).expect(line).verdict(), Verdict::Violation, "{line}");
        }
        if !operations.contains(" => ") {
            assert!(stream_error(operations).is_some_and(|error| error.contains("ignore=zq")), "{line}");
        }
    }
}

#[test]
fn tables_and_porcupine_histories_follow_the_same_rule() {
    let create = |value, call: u8| {
        let input = format!(r#"{{"Op":"put","Key":"k","Value":"{value}","Zq":true}}"#);
        format!(r#"{{"Input":{input},"Call":{call},"Output":{{}},"Return":{}}}"#, call + 1)
    };
    for (field, text) in [
        ("zq", "client,op,value,zq,start,end\n0,put,p,,0,1\n0,put,q,p,2,3\n0,put,r,p,4,5\n".to_owned()),
        ("Input.Zq", [create("p", 0), create("q", 2)].join("\n")),
    ] {
        let error = format!("{:?}", Checker::new().check_str(&text).expect_err(&text));
        assert!(error.contains(&format!("ignore={field}`")), "{error}");
    }
}

#[test]
fn an_error_code_beside_a_successful_update_causes_no_false_alarm() {
    let operations = |code| format!("put 'arg':'p'; put 'arg':'q','error_code':{code}; get 'ret':'p'");
    assert!(format!("{:?}", check("", &operations(11)).unwrap_err()).contains("ignore=error_code"));
    assert_eq!(check("", &operations(0)).unwrap().verdict(), Verdict::Violation);
}

#[test]
fn a_rejection_in_an_unfamiliar_field_does_not_hide_an_aborted_read() {
    for [success, rejection] in [["200", "412"], ["'OK'", "'FailedPrecondition'"]] {
        let operations = format!(
            "put 'arg':'p','zq':{success}; put 'arg':'q','zq':{rejection}; get 'ret':'q','zq':{success}"
        );
        let rule = format!("fail if zq is {}", rejection.trim_matches('\''));
        assert!(check("", &operations).unwrap_err().to_string().contains(&rule), "{operations}");
        assert_eq!(check(&rule, &operations).unwrap().verdict(), Verdict::Violation);
    }
}

#[test]
fn a_field_that_behaves_like_metadata_passes() {
    for operations in [
        "put 'arg':'p','zq':'r-1'; put 'arg':'q','zq':'r-2'; get 'ret':'q'",
        "put 'arg':'p','zq':'p'; put 'arg':'q','zq':'q'; get 'ret':'q'",
        "put 'arg':1,'zq':1; put 'arg':2,'zq':1; get 'ret':2,'zq':1",
        "put 'arg':1,'zq':2; put 'arg':2,'zq':1; get 'ret':2",
        "put 'arg':'p','zq':true; get 'ret':'p','zq':true",
        "put 'arg':'p','zq':true; put 'arg':'q','zq':false; get 'ret':'q','zq':true; get 'ret':'q','zq':false",
        "put 'arg':'p'; get 'ret':'p','zq':true",
        "put 'arg':'p','zq':412; get 'ret':'p','zq':97",
        "enqueue 'arg':'p','zq':1; dequeue 'ret':'p','zq':2",
        "incr 'zq':1700000000; incr 'zq':2.5; get 'ret':2",
        "incr 'attempt':1,'retried':false,'fsync':true,'version':'3.5.1'; get 'ret':1",
        "write :value 5 :zq 1 => :value 5 :zq 1; read :value nil :zq 2 => :value 5 :zq 2",
    ] {
        check("", operations).expect(operations).assert();
        assert!(operations.contains(" => ") || stream_error(operations).is_none(), "{operations}");
    }
}

#[test]
fn a_suggestive_name_needs_less_evidence() {
    for (field, operations) in [
        ("extra.previous", "put 'arg':'p'; put 'arg':'q','extra':{'previous':'z'}"),
        ("num_removed", "put 'arg':'p'; delete 'num_removed':1; delete 'num_removed':1"),
        ("index", "append 'arg':'p','index':0; append 'arg':'q','index':0"),
        ("value_len", "append 'arg':'p','value_len':1; append 'arg':'q','value_len':1"),
        ("size", "enqueue 'arg':'p'; dequeue 'ret':'p','size':4"),
    ] {
        let error = format!("{:?}", check("", operations).expect_err(operations));
        assert!(error.contains(&format!("ignore={field}`")), "{operations}: {error}");
        check(&format!("ignore={field}"), operations).expect(operations).assert();
    }
    for operations in [
        "put 'arg':'p'; put 'arg':'q','raft':{'prev':7}",
        "append 'arg':'p','index':0; append 'arg':'q','index':1",
        "append 'arg':'p','index':0; append 'arg':'q','index':0; get 'ret':'pq','index':0",
        "enqueue 'arg':'pq'; dequeue 'ret':'pq','size':2",
        "incr 'acks':1,'replicas':3,'txid':7,'wal':true,'producer':2,'value_size':1; get 'ret':1",
    ] {
        check("", operations).expect(operations).assert();
    }
}

/// Returns the operations for the steps 1 to 40.
fn repeat(step: impl Fn(usize) -> String) -> String {
    (1..=40).map(step).collect::<Vec<_>>().join("; ")
}

#[test]
fn long_histories_tell_metadata_on_updates_from_results() {
    let counter = |zq: fn(usize) -> usize| repeat(|n| format!("incr 'zq':{}", zq(n))) + "; get 'ret':40";
    let register = |zq: fn(usize) -> usize| {
        let put = |n| format!("put 'arg':{},'zq':{}; get 'ret':{0}", n % 7 + 1, zq(n));
        format!("put 'arg':1; {}", repeat(put))
    };
    let deletes = |zq: fn(usize) -> usize| repeat(|n| format!("put 'arg':'p'; delete 'zq':{}", zq(n)));
    let queue =
        |zq: fn(usize) -> usize| repeat(|n| format!("enqueue 'arg':{n},'zq':{}; dequeue 'ret':{n}", zq(n)));
    for operations in [
        queue(|_| 3),
        queue(|n| n),
        repeat(|_| "put 'arg':'p','zq':true; get 'ret':'p'; delete 'zq':true".to_owned()),
    ] {
        check("", &operations).expect(&operations).assert();
        assert_eq!(stream_error(&operations), None, "{operations}");
    }
    // Only updates have these fields. Each of the last four is a result that is wrong at step 30 only.
    for operations in [
        counter(|n| n % 3),
        register(|n| n % 3),
        deletes(|n| n % 4),
        repeat(|n| format!("put 'arg':'n{}','zq':'n{}'", n % 3, n % 2)),
        counter(|n| if n == 30 { 29 } else { n }),
        register(|n| if n == 30 { 99 } else { (n - 1) % 7 + 1 }),
        deletes(|n| if n == 30 { 2 } else { 1 }),
        queue(|n| if n == 30 { 2 } else { 1 }),
    ] {
        let error = format!("{:?}", check("", &operations).expect_err(&operations));
        assert!(error.contains("ignore=zq") && stream_error(&operations).is_some(), "{operations}: {error}");
    }
}
