//! A missing key and a timeout, as programs write them.

use anachron::check::{Certificate, Checker, Error, Input, ReadOptions, Value, Verdict};
use anachron_formats::{LineReader, Note};

use super::serializers::{MISSING_KEY_ERRORS, OPAQUE_ERROR, UNRELATED_ERRORS};
use super::{checker, choices, twins, verdicts};

/// Writes consecutive operations of one client on the key `k`. They are separated by `; `, and each has a name and fields.
pub(super) fn flat(operations: &str) -> String {
    let lines = operations.split("; ").zip(1..).map(|(operation, step)| {
        let (name, fields) = operation.split_once(' ').unwrap_or((operation, "'node':'n1'"));
        let end = if fields.contains("'end'") { String::new() } else { format!(",'end':{}", 10 * step + 5) };
        format!("{{'client':0,'op':'{name}','key':'k',{fields},'start':{}{end}}}\n", 10 * step)
    });
    lines.collect::<String>().replace('\'', "\"")
}

/// Like [`flat`], with `error` in the place of `ERROR`.
fn with_error(operations: &str, error: &str) -> String {
    flat(operations).replace("ERROR", &format!("{error:?}"))
}

fn verdict(rules: &str, text: &str) -> Verdict {
    checker(rules).check_str(text).unwrap_or_else(|error| panic!("{rules}\n{text}{error}")).verdict()
}

fn passes_strictly(rules: &str, text: &str) -> bool {
    match checker(rules).strict(true).check_str(text) {
        Ok(report) => report.verdict() == Verdict::Pass,
        Err(Error::Ambiguous(_)) => false,
        Err(error) => panic!("{rules}\n{text}{error}"),
    }
}

/// Asserts that a file passes in only one of two readings, which its printed mapping leaves open and each flag settles.
fn assert_doubtful_pass(text: &str) {
    let mapping = Checker::new().infer_mapping(text.as_bytes()).unwrap();
    let offered = choices("", text);
    assert_eq!(choices(&mapping, text), offered, "{mapping}");

    let ([(passing, Verdict::Pass), (failing, Verdict::Violation)]
    | [(failing, Verdict::Violation), (passing, Verdict::Pass)]) = &offered[..]
    else {
        panic!("{text}{offered:?}")
    };
    let uncommented = |rule: &str| mapping.replace(&format!("# {rule}  #"), &format!("{rule}  #"));
    assert!(passes_strictly(passing, text), "{passing}\n{text}");
    assert!(passes_strictly(&uncommented(passing), text), "{mapping}");
    assert_eq!(verdict(&uncommented(failing), text), Verdict::Violation, "{mapping}");
}

const LOST_WRITE: &str = "put 'value':'a','err':''; get 'value':'a','err':''; get 'value':'','err':ERROR";

#[test]
fn an_error_for_a_missing_key_does_not_hide_a_lost_write() {
    for error in MISSING_KEY_ERRORS {
        let text = with_error(LOST_WRITE, error);
        if !Checker::new().check_str(&text).is_ok_and(|report| report.verdict() == Verdict::Violation) {
            assert_doubtful_pass(&text);
        }
        let correct = with_error(
            "get 'value':'','err':ERROR; put 'value':'a','err':''; get 'value':'a','err':''",
            error,
        );
        assert!(passes_strictly("", &correct), "{correct}");
    }
}

#[test]
fn other_errors_are_quoted_and_pass_strictly() {
    for error in UNRELATED_ERRORS {
        let text = with_error(&format!("get 'value':'','err':ERROR; {LOST_WRITE}"), error);
        let report =
            Checker::new().strict(true).check_str(&text).unwrap_or_else(|error| panic!("{text}{error}"));
        assert_eq!(report.verdict(), Verdict::Pass);
        assert_eq!(report.notes().iter().filter(|note| note.contains(error)).count(), 1, "{report}");
    }
}

#[test]
fn an_error_without_telling_words_may_be_a_miss_unless_the_file_rules_that_out() {
    let before_first_write = format!("get 'value':'','err':ERROR; {LOST_WRITE}");
    assert_doubtful_pass(&with_error(&before_first_write, OPAQUE_ERROR));
    assert_doubtful_pass(&with_error(LOST_WRITE, OPAQUE_ERROR));
    for operations in [
        format!("{before_first_write}; put 'value':'b','err':ERROR"),
        format!("get 'value':null,'err':''; {before_first_write}"),
    ] {
        assert!(passes_strictly("", &with_error(&operations, OPAQUE_ERROR)), "{operations}");
    }
}

#[test]
fn an_error_is_found_wherever_a_harness_puts_it() {
    for fields in [
        "'value':null,'status':'error','error_type':'KeyError'",
        "'value':null,'ok':false,'error':{'name':'ReplyError','message':'key is missing'}",
        "'result':{'Err':{'KeyMissing':'k'}}",
    ] {
        let text = flat(&format!("put 'value':1; get 'value':1; get {fields}"));
        assert_eq!(verdicts(&text), [Verdict::Pass, Verdict::Violation], "{text}");
    }
}

#[test]
fn one_rule_covers_errors_that_name_their_key_or_request() {
    let miss = |index: usize| {
        let operation =
            format!("get 'value':'','err':'key k{index} is missing (request {})'", 70_000 + index);
        flat(&operation)
            .replace("\"k\"", &format!("\"k{index}\""))
            .replace(":0,", &format!(":{},", index + 1))
    };
    let lost_write = with_error(LOST_WRITE, "key k is missing (request 12345)");
    assert_doubtful_pass(&((0..300).map(miss).collect::<String>() + &lost_write));
}

#[test]
fn events_and_streams_doubt_the_same_errors() {
    let events = "{'event':'invoke','process':0,'f':'write','value':1}\n{'event':'return','process':0,'f':'write'}\n\
        {'event':'invoke','process':0,'f':'read'}\n{'event':'return','process':0,'f':'read','value':1}\n\
        {'event':'invoke','process':0,'f':'read'}\n{'event':'return','process':0,'f':'read','value':0,'error':'redis: nil'}\n";
    assert_doubtful_pass(&events.replace('\'', "\""));

    for (error, is_untested) in [("redis: nil", true), ("connection refused", false)] {
        let mut reader = LineReader::default();
        for line in with_error(LOST_WRITE, error).lines() {
            reader.read(line.as_bytes()).unwrap();
        }
        assert_eq!(!reader.ambiguities(&Value::Null).is_empty(), is_untested);
        assert!(reader.notes().contains(&Note::UnknownErrors(vec![error.to_owned()])));
    }
}

#[test]
fn a_blank_response_beside_a_success_has_an_unknown_outcome() {
    for operations in [
        "put 'value':1,'ok':true; put 'value':2; get 'value':1,'ok':true",
        "put 'value':2,'ok':null; put 'value':1,'ok':true; put 'value':2,'ok':null; get 'value':1,'ok':true",
        "put 'value':1,'error':null; put 'value':2,'error':''; get 'value':1,'error':null",
        "put 'value':1; put 'value':2,'error':''; get 'value':1",
        "put 'value':1,'err':'OK'; put 'value':2,'err':''; get 'value':1,'err':'OK'",
    ] {
        assert_doubtful_pass(&flat(operations));
    }
}

#[test]
fn the_file_settles_a_miss_or_a_timeout() {
    let timeouts = ["0", "-1", "9223372036854775807", "9007199254740991", "18446744073709551615", "Infinity"]
        .map(|end| format!("put 'value':1; put 'value':2,'end':«{end}|25»; put 'value':3; get 'value':2"));
    let others = [
        "get 'value':''; put 'value':'a'; get 'value':«'a'|''»",
        "get 'value':0; put 'value':1; «delete; |»get 'value':0",
        "enqueue 'value':1; «dequeue 'value':1; |»dequeue 'value':0",
        "get; put 'value':1; get 'value':1; get« 'value':1|»",
        "get 'value':null,'status':0; put 'value':1,'status':200; get 'value':null,'status':«0|200»; get 'value':1,'status':200",
        "put 'value':1,'status_code':200; put 'value':2,'status_code':«0|200»; get 'value':1,'status_code':200",
        "put 'value':1,'error':null; cas 'old':1,'new':2,«'result':null,'error':''|'result':true»; get 'value':1",
        "put 'value':1,'expectedValue':null; cas 'value':2,'expectedValue':«1|3»,'result':true",
    ];
    for operations in timeouts.iter().map(String::as_str).chain(others) {
        let [legal, illegal] = twins(operations).map(|twin| flat(&twin));
        assert!(passes_strictly("", &legal), "{legal}");
        assert_eq!(verdict("", &illegal), Verdict::Violation, "{illegal}");
    }
}

#[test]
fn a_zero_stays_a_value_if_the_file_has_another_way_to_say_none() {
    for operations in
        ["get 'value':null; get 'value':0", "get 'value':0,'found':true", "get 'value':0; put 'value':0"]
    {
        assert_eq!(verdict("", &flat(operations)), Verdict::Violation, "{operations}");
    }
}

#[test]
fn a_flag_that_writes_leave_unset_is_the_result_of_a_delete() {
    let start = "put 'value':1,'ok':false; get 'value':1,'ok':true; delete 'ok':true";
    assert!(passes_strictly("", &flat(start)));
    assert!(!passes_strictly("", &flat(&format!("{start}; delete 'ok':true"))));
}

#[test]
fn a_put_that_may_have_applied_is_counted() {
    let maybe = "put 'value':'b','expected_version':0,'err':'ErrMaybe'";
    let text = flat(&format!("put 'value':'a','expected_version':0,'err':'OK'; {maybe}; {maybe}"));
    let parsed = anachron_formats::parse(text.as_bytes(), None).unwrap();
    assert_eq!((parsed.history.records.len(), parsed.history.clients.len()), (5, 2));
    assert!(parsed.notes.contains(&Note::SplitPuts { puts: 2, clients: 1 }), "{:?}", parsed.notes);
}

#[test]
fn a_rule_for_reads_leaves_the_result_of_a_cas_to_inference() {
    let operations =
        "put 'value':1; cas 'old':«1|3»,'new':2,'output':{'ok':true}; get 'output':{'value':2,'ok':true}";
    let verdicts = twins(operations).map(|twin| verdict("read.ret=output.value", &flat(&twin)));
    assert_eq!(verdicts, [Verdict::Pass, Verdict::Violation]);
}

#[test]
fn a_mapping_that_an_earlier_release_printed_still_declares_its_guess() {
    let text = flat("put 'value':'a','ok':true; get 'value':'','ok':false; get 'value':'a','ok':true");
    assert_doubtful_pass(&text);
    assert!(passes_strictly(include_str!("released.mapping"), &text));
}

#[test]
fn a_pass_that_an_earlier_release_certified_is_still_verified() {
    let text = r#"{"client":0,"op":"get","key":"a","value":0,"start":0,"end":1}
{"client":0,"op":"put","key":"a","value":1,"start":2,"end":3}
{"client":0,"op":"delete","key":"a","start":4,"end":5}"#;
    let certificate = br#"{"v":1,"kind":"certificate","model":"key-value","initial":0,"operations":3,
"history":"493a0a690cb3e55e1ddd49baabe65f30","verdict":"linearizable","objects":[
{"key":"a","verdict":"linearizable","order":[0,1,2]}]}"#;
    let is_verified = |text: &str| {
        let input = Input::parse(text.as_bytes(), &ReadOptions::default()).unwrap();
        let certificate = Certificate::read(certificate).unwrap();
        Checker::new().check_certificate(&certificate, input, "history").unwrap().result.is_ok()
    };
    assert!(is_verified(text));
    assert!(!is_verified(&text.replace(":1,", ":2,")));
}
