//! One correct and one broken history for each way of recording a condition or a result.

use anachron::check::{Checker, Error, Model, ReadOptions, Report, Value, Verdict};
use anachron_formats::LineReader;

/// Expands `put 'arg':1; get 'ret':1` into sequential operations on one key.
pub(crate) fn history(operations: &str) -> String {
    let line = |(index, operation): (usize, &str)| {
        let (f, fields) = operation.split_once(' ').unwrap_or((operation, "'node':'n1'"));
        let key = if fields.contains("'key'") { "" } else { "'key':'k'," };
        format!(
            "{{'client':{index},'f':'{f}',{key}{fields},'call':{},'return':{}}}\n",
            2 * index,
            2 * index + 1
        )
    };
    operations.split("; ").enumerate().map(line).collect::<String>().replace('\'', "\"")
}

/// Expands `write :value 1 => :value 1` into sequential Jepsen events.
fn events(operations: &str) -> String {
    let pair = |operation: &str| {
        let (call, completion) = operation.split_once(" => ").unwrap();
        let f = call.split(' ').next().unwrap();
        format!("{{:process 0 :type :invoke :f :{call}}}\n{{:process 0 :type :ok :f :{f} {completion}}}")
    };
    operations.split("; ").map(pair).collect::<Vec<_>>().join("\n")
}

pub(crate) fn check(names: &str, operations: &str) -> Result<Report, Error> {
    let mut options = ReadOptions::default();
    options.names = names.parse().unwrap();
    Checker::new().read_options(options).verify(true).check_str(&text(operations))
}

/// Expands operations with [`events`] or [`history`].
pub(crate) fn text(operations: &str) -> String {
    if operations.contains(" => ") { events(operations) } else { history(operations) }
}

/// Returns the two histories of a template with one `<correct|broken>`.
pub(crate) fn twins(template: &str) -> [String; 2] {
    let parts: Vec<&str> = template.splitn(2, '<').flat_map(|part| part.split('|')).collect();
    let (broken, rest) = parts[2].split_once('>').unwrap();
    [parts[1], broken].map(|choice| format!("{}{choice}{rest}", parts[0]))
}

/// Each line is a template, optionally after a value for `--names` and `: `.
pub(crate) const TWINS: &str = "\
put 'arg':'p','ret':null; put 'arg':'q','ret':'p'; put 'arg':'r','ret':<'q'|'p'>
put 'arg':5,'result':null; put 'arg':6,'result':5; put 'arg':7,'result':<6|null>
put 'arg':'p'; put 'arg':'q','output':{'prev':<'p'|null>}
put 'arg':'p','output':{'created':true}; put 'arg':'q','output':{'created':<false|true>}
previous=old: put 'arg':'p','old':null; put 'arg':'q','old':<'p'|'z'>
getset 'arg':'p','ret':null; getset 'arg':'q','ret':<'p'|null>
put 'arg':'p'; del 'ret':1; del 'ret':<0|1>
put 'arg':'p'; delete 'deleted':<true|false>
put 'arg':'p'; delete 'value':<true|false>
put 'arg':'p'; delete 'value':<1|0>
existed=value: put 'arg':5; delete 'value':<1|0>
put 'arg':'p'; delete 'found':true; delete 'found':<false|true>
put 'arg':'p'; delete 'ret':{'count':1}; delete 'ret':{'count':<0|1>}
put 'arg':'p'; remove 'ret':'p'; remove 'ret':<null|'p'>
put 'arg':'p'; delete 'status':<204|404>
put 'arg':'p'; delete 'ret':200; delete 'ret':<404|200>; delete 'ret':404
put 'arg':'failed','ret':null; put 'arg':'q','ret':'failed'; get 'ret':<'q'|'failed'>
put 'arg':'p','existed':false; put 'arg':'q','existed':<true|false>
put 'arg':'p','ret':0; delete 'ret':0; get 'ret':<null|'p'>
append 'arg':'p','ret':''; append 'arg':'q','ret':<'p'|'pq'>
append 'arg':'p','ret':'p'; append 'arg':'q','ret':<'pq'|'pqq'>
append 'arg':'pp','ret':2; append 'arg':'q','ret':<3|4>; get 'ret':'ppq'
append 'arg':[4,5],'ret':2; append 'arg':[6,7],'ret':<4|6>; read 'ret':[4,5,6,7]
append 'arg':[4,5],'ret':0; append 'arg':[6,7],'ret':<2|5>; read 'ret':[4,5,6,7]
append 'arg':[4,5]; append 'arg':[6]; read 'ret':<[4,5,6]|[4,6,5]>
rpush 'arg':'p','ret':1; rpush 'arg':'q','ret':<2|1>; lpop 'ret':'p'
putIfAbsent 'arg':'p','ret':null; putIfAbsent 'arg':'q','ret':<'p'|null>
write=putIfAbsent: putIfAbsent 'arg':'p','ret':null; putIfAbsent 'arg':'q','ret':<'p'|null>
setnx 'arg':1,'ret':1; setnx 'arg':0,'ret':<0|1>
set 'arg':'p','nx':true,'ret':'OK'; set 'arg':'q','nx':true,'ret':<null|'OK'>
set 'arg':'p','flags':['XX'],'ret':<false|true>
put 'arg':'p'; put 'arg':'q','request':{'headers':{'If-None-Match':['*']}},'status':<412|201>
put 'arg':'p','options':{'if_absent':true},'ret':<201|412>; get 'ret':'p'
put 'arg':'p'; put 'arg':'q','if_value':<'p'|'z'>
if-value=arg: put 'arg':'p'; delete 'arg':<'p'|'z'>,'ret':true
put 'arg':'p','ret':'t1'; put 'arg':'p','ret':'t2'; put 'arg':'q','if_match':<'t2'|'t1'>,'ret':'t3'
put 'arg':'p'; get 'ret':'p','etag':'t1'; delete 'if_match':'t1','status':<204|412>
put 'arg':'p','output':{'etag':'t1'}; get 'output':{'value':'p','etag':<'t1'|'t0'>}
put 'arg':'p','ret':200; put 'arg':'q','ret':<409|200>; get 'ret':'p'
put 'arg':'p','status_code':200; put 'arg':'q','status_code':<503|400>; get 'ret':'q'
status=code: put 'arg':'p','code':200; put 'arg':'q','code':<412|200>; get 'ret':'p'
put 'arg':'p','ret':201; put 'arg':'q','ret':<422|201>; get 'ret':'p'
txn 'arg':[['w','x',1]],'ret':[null],'rowcount':1; txn 'arg':[['r','x',null]],'ret':[<1|null>],'rowcount':0
put 'arg':'p'; cas 'arg':['z','q'],'outcome':'ok','output':{'applied':<false|true>}
put 'arg':'p'; cas 'arg':['p','q'],'ok':true,'swapped':<true|false>
if-version=version: put 'arg':'p','version':0,'err':null; put 'arg':'q','version':<1|0>,'err':null
set 'arg':'40'; incr 'ret':41; get 'ret':<'41'|'40'>
get 'ret':0; set 'arg':40; incr 'arg':2; get 'ret':<42|2>
put 'arg':1; put 'key':'l','arg':1; put 'arg':2; size 'key':null,'ret':<2|3>
add 'arg':'p'; add 'arg':'p'; size 'ret':<1|3>
add 'arg':'p','added':true; add 'arg':'p','added':<false|true>
txn 'arg':[['w','x',1]],'ret':[null],'committed':<true|false>; txn 'arg':[['r','x',null]],'ret':[1]
acquire 'arg':'p','ret':7; release 'arg':'p'; acquire 'arg':'q','ret':<8|6>
read => :value nil; add :value 2 => :value 2; read => :value 2; add :value -2 => :value -2; read => :value <0|nil>
write :value 1 => :value 1 :prev nil; write :value 2 => :value 2 :prev <1|2>
write :value 1 => :value 1; cas :value [3 4] => :value [3 4] :applied? <false|true>
write :value 1 => :value 1; write :value 2 :opts {:if-absent true} => :value 2 :status <412|200>";

#[test]
fn conditions_and_results_decide_the_verdict() {
    let mut failures = Vec::new();
    for line in TWINS.lines() {
        let (names, template) = line.split_once(": ").unwrap_or(("", line));
        for (operations, expected) in twins(template).iter().zip([Verdict::Pass, Verdict::Violation]) {
            match check(names, operations) {
                Ok(report)
                    if report.verdict() == expected
                        && report.anomaly().is_some() == (expected != Verdict::Pass) => {}
                other => failures.push(format!("{operations}: {other:?}")),
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn a_field_that_cannot_be_checked_is_named_and_can_be_ignored() {
    for (field, operations) in [
        ("ret", "put 'arg':'p','ret':17"),
        ("ret", "enqueue 'arg':'p','ret':'m-17'"),
        ("ret", "txn 'arg':[['w','x',1]],'ret':[9]"),
        ("output.balance", "put 'arg':'p','output':{'balance':3}"),
        ("output.revision", "get 'output':{'value':null,'revision':3}"),
        ("output.version", "put 'arg':'p','output':{'version':3}; put 'arg':'q','output':{'version':3}"),
        ("headers.If-Unmodified-Since", "put 'arg':'p','headers':{'If-Unmodified-Since':'Monday'}"),
        ("output.count", "incr 'output':{'count':1}; incr 'output':{'count':1}"),
        ("replaced_value", "put 'arg':'p','replaced_value':'z'"),
        ("ret", "put 'arg':500,'ret':200; put 'arg':200,'ret':500"),
        ("overwrite", "put 'arg':'p','overwrite':false"),
        ("applied", "put 'arg':'p','applied':false"),
        ("condition", "txn 'arg':[['w','x',1]],'ret':[null],'condition':'x > 0'"),
        ("if_seq_no", "put 'arg':'p','if_seq_no':0"),
        ("arg", "delete 'arg':'p'"),
        ("rejections", "acquire 'ret':false; acquire 'ret':true"),
        ("result", "write :value 1 => :value 1 :result 17"),
    ] {
        let error = check("", operations).expect_err(operations);
        assert!(format!("{error:?}").contains(&format!("ignore={field}`")), "{operations}: {error:?}");
        check(&format!("ignore={field}"), operations).expect(operations).assert();
    }
}

#[test]
fn a_delete_result_that_may_be_unset_has_advice_that_checks_it() {
    let advice = |report: &Report| {
        let note = report.notes().iter().find(|note| note.contains("unset"))?;
        Some(note.rsplit_once("--names ")?.1.split_once('`')?.0.to_owned())
    };
    let absent = "'output':{'value':0,'found':false}";
    // Each delete reports a missing key, which is wrong if the put comes first.
    for (put, delete, get) in [
        ("put 'value':0", "delete 'value':0", "get 'value':null"),
        ("put 'value':true", "delete 'value':false", "get 'value':null"),
        ("put 'value':5,'ret':0", "delete 'value':0", "get 'value':null"),
        ("write :value 5 => :value 5", "delete :value nil => :value 0", "read :value nil => :value nil"),
        ("put 'arg':5,'output':{'value':0}", "delete 'output':{'value':0}", "get 'output':{'value':null}"),
        (&format!("put 'arg':5,{absent}"), &format!("delete {absent}"), &format!("get {absent}")),
    ] {
        let broken = [put, delete, get].join("; ");
        let rule = match check("", &broken) {
            Err(Error::Ambiguous(ambiguous)) => ambiguous.choices[1].rules.clone(),
            report => advice(&report.unwrap()).expect(&broken),
        };
        for (operations, expected) in
            [([delete, get, put].join("; "), Verdict::Pass), (broken, Verdict::Violation)]
        {
            let report = check(&rule, &operations).unwrap();
            assert_eq!((report.verdict(), advice(&report)), (expected, None), "{operations}: {report}");
        }
    }
    for delete in
        ["'value':1; delete 'value':0", "'value':null", "'value':0,'ret':1", "'value':0,'found':true"]
    {
        let report = check("", &format!("put 'value':5; delete {delete}")).unwrap();
        assert_eq!((report.verdict(), advice(&report)), (Verdict::Pass, None), "{report}");
    }
}

#[test]
fn metadata_passes_in_files_and_streams() {
    for fields in [
        "'ret':'OK'",
        "'ret':'p'",
        "'ret':true,'request_id':'r-1','latency_ms':1.5,'size':128,'created':1700000000",
        "'ret':{'ok':true,'requestId':'r-1'}",
        "'output':{'Value':'','Found':false,'ServedBy':'n2','LeaderId':2,'Term':7,'ElapsedNs':9}",
        "'headers':{'Content-Type':'text/plain','X-Request-Id':'r-1'},'status':200",
        "'server':{'version':'3.5','status':'leader','applied':0},'tags':['a']",
    ] {
        let operations = format!("put 'arg':'p',{fields}; get 'ret':'p'");
        check("", &operations).expect(fields).assert();
        LineReader::default().read(history(&operations).lines().next().unwrap().as_bytes()).expect(fields);
    }
}

#[test]
fn incremental_readers_decline_what_they_cannot_check() {
    for operation in [
        "write 'arg':'p','ret':'q'",
        "delete 'ret':true",
        "append 'arg':'p','ret':1",
        "enqueue 'arg':'p','ret':2",
        "write 'arg':'p','headers':{'If-None-Match':'*'}",
        "getset 'arg':'p','ret':null",
    ] {
        let line = history(operation);
        let error = LineReader::default().read(line.trim().as_bytes()).expect_err(operation);
        assert!(error.hints[0].contains("check the file"));
        assert!(anachron_history::CompactReader::default().read(line.as_bytes()).is_none());
    }
}

#[test]
fn each_key_can_have_its_own_initial_value() {
    let checker = Checker::new().initial(Value::Literal(r#"{"*":1,"k":30,"l":40}"#.into())).verify(true);
    for template in [
        "get 'ret':30; get 'key':'m','ret':1; get 'key':'l','ret':<40|30>",
        "incr 'ret':31; incr 'key':'l','ret':<41|1>",
        "txn 'arg':[['r','k',null],['r','l',null]],'ret':[30,<40|1>]",
        "multi-read 'arg':['l','m'],'ret':[<40|null>,1]",
    ] {
        let verdicts =
            twins(template).map(|operations| checker.check_str(&history(&operations)).unwrap().verdict());
        assert_eq!(verdicts, [Verdict::Pass, Verdict::Violation], "{template}");
    }
    checker.check_str(&history("get 'ret':{'*':1,'k':30,'l':40}")).unwrap().assert();
}

#[test]
fn store_operations_work_with_a_chosen_model_and_an_unknown_initial_value() {
    let checker = Checker::new().model(Model::Counter).any_initial().verify(true);
    let verdicts = twins("incr 'ret':8; getset 'arg':3,'ret':<8|7>")
        .map(|operations| checker.check_str(&history(&operations)).unwrap().verdict());
    assert_eq!(verdicts, [Verdict::Pass, Verdict::Violation]);
}

#[test]
fn explanations_show_operations_and_times_as_recorded() {
    let text = check("", "setnx 'arg':'p','ret':1; setnx 'arg':'q','ret':1").unwrap().to_string();
    assert!(text.contains("put-if-absent of k=q") && !text.contains("CAS"), "{text}");
    let table = "client,op,value,start,end\n0,write,1,7.5,8.25\n1,read,,9.125,12\n";
    let text = Checker::new().check_str(table).unwrap().to_string();
    assert!(text.contains("t=8.25") && text.contains("t=9.125") && !text.contains("0000"), "{text}");
}

#[test]
fn an_aborted_read_is_not_blamed_on_the_initial_value() {
    for operations in [
        "put 'arg':7,'outcome':'fail'; get 'ret':7",
        "txn 'arg':[['w','x',7]],'outcome':'fail'; txn 'arg':[['r','x',null]],'ret':[7]",
    ] {
        let report = check("", operations).unwrap();
        assert!(report.verdict() == Verdict::Violation && report.hints().is_empty(), "{report}");
    }
}

#[test]
fn hints_name_the_option_that_helps() {
    let report = check("", "get 'ret':9; put 'arg':3; put 'arg':4; get 'ret':3; put 'arg':9").unwrap();
    assert!(
        report.hints()[0].contains("`.initial(9)` removes this violation but reveals another"),
        "{report}"
    );
    let error = Checker::new()
        .check_str(r#"{"Input":{"Op":0},"Call":1,"Output":{"Value":""},"Return":2}"#)
        .unwrap_err();
    assert!(format!("{error:?}").contains("--names read=0,write=1"), "{error:?}");
}
