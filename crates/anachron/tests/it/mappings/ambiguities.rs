//! Fields whose meaning depends on the entire file, or that remain ambiguous.

use anachron::check::{AnomalyKind, Checker, Error, Input, ReadOptions, Value, Verdict};
use anachron_formats::LineReader;

use super::{checker, choices, offered_rules, twins, verdict, verdicts};
use crate::results::examples::text;

/// Expands twins of operations, in which `<1 true>` stands for a Go response with that `Value` and `Ok`.
fn lines(operations: &str) -> [String; 2] {
    let outputs = operations.replace(" true>", ",'Ok':true}").replace(" false>", ",'Ok':false}");
    twins(&outputs.replace('<', "'Output':{'Value':")).map(|twin| text(&twin))
}

/// Expands twins of rows that are separated by `; `, and adds consecutive times.
fn table(header: &str, rows: &str) -> [String; 2] {
    twins(rows).map(|rows| {
        let rows =
            rows.split("; ").zip(0..).map(|(row, step)| format!("{row},{},{}\n", 2 * step, 2 * step + 1));
        format!("{header},start,end\n{}", rows.collect::<String>())
    })
}

/// Asserts that one file simply passes, and that the other is refused with an option for a pass and one for a violation.
fn assert_only_second_is_refused(agreeing: &str, differing: &str) {
    assert_eq!(verdict("", agreeing), Verdict::Pass, "{agreeing}");

    let offered = choices("", differing);
    for expected in [Verdict::Pass, Verdict::Violation] {
        assert!(offered.iter().any(|(_, verdict)| *verdict == expected), "{differing}{offered:?}");
    }

    let mapping = Checker::new().infer_mapping(differing.as_bytes()).unwrap();
    assert_eq!(choices(&mapping, differing), offered, "{mapping}");
}

#[test]
fn the_entire_file_settles_a_field() {
    let statuses = |rows| table("op,value,result,status", rows);
    for files in [
        lines("put 'arg':1,<0 true>; cas 'arg':[«1|3»,2],<0 true>; get <2 true>"),
        lines("put 'arg':1; cas 'arg':[«1|3»,2],'Output':{'Swapped':true,'Value':0}"),
        lines("put 'arg':1,<0 true>; cas 'arg':[«3|1»,2],<0 true>; cas 'arg':[1,4],<1 true>"),
        lines("incr <0 true>; incr <0 true>; get <«2|1» true>"),
        lines("get 'result':null,'ok':true; put 'arg':1; get 'result':null,'ok':«false|true»"),
        lines(
            "put 'arg':1; cas 'arg':[3,2],'result':false,'ok':true; cas 'arg':[1,2],'result':false,'ok':«false|true»",
        ),
        lines("put 'arg':1,'swapped':false; delete 'swapped':false; get 'ret':«null|1»,'swapped':false"),
        statuses("write,ok,,ok; write,«ok|down»,,ok; read,,ok,ok"),
        statuses("write,pending,,ok; write,done,,ok; read,,«done|pending»,ok"),
        table("op,value,result", "write,a,; read,,a; write,ok,; read,,ok; read,,«ok|a»"),
        twins(
            r#"{"op":"write","value":1,"invoke":0,"response":«7|5»}
           {"op":"read","value":null,"invoke":6,"response":9}"#,
        ),
        twins(
            r#"{"op":"write","value":1,"start":0,"responded_at":«null|5»}
           {"op":"read","value":null,"start":6,"responded_at":9}"#,
        ),
        twins(
            r#"{"op":"write","value":1,"start":1,"end":«0,"error":"timeout"|5»}
           {"op":"read","value":null,"start":6,"end":9}"#,
        ),
        twins("op,value,start,end,ok\nwrite,1,1,«0,false|5,true»\nread,,6,9,true\n"),
        twins("op,value,start,end\nwrite,1,900,1.100\nread,«1|»,1.200,1.300\n"),
        twins("op,value,start,response_time\nwrite,1,1004,1005\nread,«1|»,1006,1009\n"),
        twins("client,op,value,start,response_time\n0,write,1,4,5\n0,read,«1|»,6,9\n"),
    ] {
        for (text, expected) in files.iter().zip([Verdict::Pass, Verdict::Violation]) {
            assert_eq!(verdict("", text), expected, "{text}");
        }
    }
}

#[test]
fn a_file_is_refused_only_if_the_readings_disagree() {
    let timeouts = "put 'arg':1,'ok':false; ".repeat(8);
    for [agreeing, differing] in [
        lines(&format!("{timeouts}put 'arg':2,'ok':false; get 'result':«2|1»,'ok':true")),
        lines("«get <0 false>; put 'arg':1,<0 true>|put 'arg':1,<0 true>; get <0 false>»; get <1 true>"),
        lines(
            "enqueue 'arg':1,<0 true>; «dequeue <1 true>; |»dequeue <0 false>; enqueue 'arg':1,<0 true>; dequeue <1 true>",
        ),
        lines("put 'arg':1,<0 true>; delete <0 true>; «|put 'arg':1,<0 true>; »delete <0 false>"),
        lines("put 'arg':1,'ok':false; get 'result':«1,'ok':true|null,'ok':false»; get 'result':1,'ok':true"),
        lines("put 'arg':1,<0 false>; put 'arg':2,<0 false>; get <«2|1» true>"),
        lines("put 'arg':1; cas 'arg':[«3|1»,2],'result':null,'ok':false"),
        lines(
            "put 'arg':'pending'; put 'arg':'«pending|done»'; get 'result':'pending'; put 'arg':'x'; get 'result':'x'",
        ),
        table("key,op,value", "1,write,5; 1.0,«write,6|read,»"),
        table("key,op,value", "1,write,5; «1.0,write,5; |»1.0,read,5"),
    ] {
        assert_only_second_is_refused(&agreeing, &differing);
    }
}

#[test]
fn times_with_two_readings_are_checked_with_both() {
    let never = i64::MAX;
    let events = "process,type,f,value,time";
    for rows in [
        "op,value,start_ms,end_ms,start_us,end_us; write,1,0,1,100,1200; read,«1|»,1,2,1700,2100"
                .to_owned(),
        "op,value,start,end,start_ms,end_ms,start_us,end_us; write,1,7,7,0,1,100,1200; read,«1|»,7,7,1,2,1700,2100"
                .to_owned(),
        "op,value,start,response_time; write,1,4,5; read,«1|»,6,9".to_owned(),
        format!("op,value,call,return; write,1,0,«3|1»; read,,2,{never}; read,1,4,5"),
        format!("op,value,start_ns,end_ns,start_ms,end_ms; write,1,0,«3,10,13|1,10,11»; read,,2,{never},12,{never}; read,1,4,5,14,15"),
        format!("op,value,start,end; write,1,0,«3|1»; read,,2,{never}; read,1,4,5"),
        format!("{events}; 0,invoke,write,1,10; 0,ok,write,1,20; 1,invoke,read,,15; 1,ok,read,«1|»,25"),
        format!("{events}; 0,invoke,write,1,10; 1,invoke,read,,22; 0,ok,write,1,20; 1,ok,read,«1|»,25"),
        r#"op,value,start,end; write,1,0,"1,500"; read,«1|»,2,3"#.to_owned(),
        "op,value,start,end; write,1,0,1.500; read,«1|»,2,3".to_owned(),
    ] {
        let [agreeing, differing] = twins(&(rows.replace("; ", "\n") + "\n"));
        assert_only_second_is_refused(&agreeing, &differing);
    }
}

#[test]
fn a_counter_that_returns_only_zeros_does_not_pass() {
    let increments = text(&["incr 'arg':1,'result':0"; 9].join("; "));
    assert_eq!(verdicts(&increments), [Verdict::Violation, Verdict::Pass]);
}

#[test]
fn merged_files_and_streams_report_their_ambiguity() {
    let lost_key = text("put 'arg':1,'ok':true; get 'result':0,'ok':false");
    let files: Vec<&[u8]> = lost_key.lines().map(str::as_bytes).collect();
    let merged =
        Checker::new().check_input(Input::merge(&files, &ReadOptions::default()).unwrap()).unwrap_err();
    assert!(matches!(merged, Error::Ambiguous(_)), "{merged}");
    assert_eq!(offered_rules(&merged), ["read.false-means=unknown", "read.false-means=absent"]);

    for (rules, is_untested) in [("", true), ("false-means=absent", false)] {
        let mut reader = LineReader::with_options(checker(rules).input_options());
        for line in &files {
            reader.read(line).unwrap();
        }
        assert_eq!(!reader.ambiguities(&Value::Null).is_empty(), is_untested);
    }
}

#[test]
fn errors_suggest_a_return_time_a_meaning_or_a_custom_model() {
    for (rules, text, advice) in [
        ("", r#"{"op":"write","value":1,"start":0,"response":5}"#.to_owned(), "`--names return=response`"),
        ("", r#"{"op":"read","value":1,"start":3,"end":0}"#.to_owned(), "`--names zero-is-unset=end`"),
        (
            "",
            r#"{"op":"write","value":1,"start":30,"response_ms":2}"#.to_owned(),
            "`--names duration=response_ms`",
        ),
        ("", r#"{"op":"write","value":1,"start_ms":1,"end_ns":1100000}"#.to_owned(), "in one unit"),
        ("", r#"{"op":"write","value":1,"start":0.01,"response_time_ms":12.5}"#.to_owned(), "in one unit"),
        ("", text("inc :value 4 => :value {4 1}"), "`--model-file`"),
        ("as-number=key", text("put 'arg':1"), "a table"),
    ] {
        let error = checker(rules).check_str(&text).unwrap_err().to_string();
        assert!(error.contains(advice), "{error}");
    }
    let error = "write.false-means=absent".parse::<anachron::check::Naming>().unwrap_err().to_string();
    assert!(error.contains("`unknown` or `nothing`"), "{error}");
}

#[test]
fn a_timed_out_cas_that_cannot_apply_does_not_hide_a_stale_read() {
    let anomaly = |expected: u8| {
        let cas = format!("cas 'arg':[{expected},2],'outcome':'unknown'");
        let operations = format!("put 'arg':3; put 'arg':2; {cas}; put 'arg':1; get 'ret':1; get 'ret':2");
        Checker::new().check_str(&text(&operations)).unwrap().anomaly()
    };
    // No operation writes 4, and 3 has been overwritten, but the CAS may find 1.
    assert_eq!([4, 3, 1].map(anomaly), [Some(AnomalyKind::StaleRead), Some(AnomalyKind::StaleRead), None]);
}
