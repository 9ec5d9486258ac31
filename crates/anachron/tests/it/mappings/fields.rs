//! Files without a mapping: the fields that are refused, those that are named as ignored, and the hints about them.

use anachron::check::{AnomalyKind, Checker, Input, Model, ReadOptions, Report, Verdict, verify};

use super::{checker, verdict};
use crate::results::examples::text;

/// Returns the rules of the first `--names` in an error or a hint.
fn advice(message: &str) -> &str {
    let (_, rest) = message.split_once("`--names ").unwrap_or_else(|| panic!("no advice in {message}"));
    rest.split('`').next().unwrap().trim_matches('\'')
}

fn check(operations: &str) -> Report {
    Checker::new().check_str(&text(operations)).unwrap_or_else(|error| panic!("{operations}: {error}"))
}

/// Returns the rules that are proposed to remove a violation, either in a hint or as the last reading of a refused file.
fn proposed(text: &str) -> Option<String> {
    match Checker::new().check_str(text) {
        Ok(report) => {
            assert_eq!(report.verdict(), Verdict::Violation, "{report}");
            report.hints().first().map(|hint| advice(hint).to_owned())
        }
        Err(error) => super::offered_rules(&error).pop(),
    }
}

fn repeat(step: impl Fn(usize) -> String) -> String {
    (1..=20).map(step).collect::<Vec<_>>().join("; ")
}

#[test]
fn a_field_that_behaves_like_a_result_is_refused_with_advice_that_works() {
    let lost_update = repeat(|n| format!("incr 'seq':{}", if n > 12 { n - 1 } else { n }));
    for (expected, operations) in [
        (
            Verdict::Pass,
            "put 'arg':'a','grpc_code':'OK'; get 'ret':null,'grpc_code':'DeadlineExceeded'; get 'ret':'a','grpc_code':'OK'",
        ),
        (Verdict::Pass, "put 'arg':'a','rpc':''; get 'ret':null,'rpc':'Unavailable'; get 'ret':'a','rpc':''"),
        (Verdict::Empty, "put 'arg':'a','request_state':'done'; get 'ret':null,'request_state':'timeout'"),
        (Verdict::Violation, "incr 'total':1; get 'ret':1,'total':0; incr 'total':2; incr 'total':2"),
        (Verdict::Violation, "incr 'n':1; incr 'n':1; incr 'n':2; incr 'n':2; get 'ret':4,'n':0"),
        (Verdict::Violation, "put 'arg':'a','n':0; get 'ret':'a','n':0; delete 'n':1; delete 'n':1"),
        (Verdict::Pass, "put 'arg':1,'rows':0; delete 'rows':1; delete 'rows':0; get 'ret':null,'rows':0"),
        (Verdict::Violation, "incr 'expired':false; get 'ret':0,'expired':false; incr 'expired':true"),
        (Verdict::Violation, "incr 'ticket_number':1; incr 'ticket_number':1; get 'ret':2"),
        (Verdict::Violation, "incr 'sequence_number':1; incr 'sequence_number':1"),
        (Verdict::Violation, "acquire 'lease_token':7; release; acquire 'lease_token':5"),
        (Verdict::Violation, &lost_update),
    ] {
        let error = Checker::new().check_str(&text(operations)).expect_err(operations);
        let rules = super::offered_rules(&error).into_iter().find(|rules| !rules.starts_with("ignore="));
        assert_eq!(verdict(&rules.unwrap(), &text(operations)), expected, "{operations}: {error}");
    }
}

#[test]
fn declared_fields_may_be_zero_filled_omitted_or_boolean() {
    for (names, refused, template) in [
        (
            "outcome=code,fail=FailedPrecondition",
            true,
            "put 'arg':'a','code':'OK'; put 'arg':'b','code':'FailedPrecondition'; get 'ret':«'a'|'b'»,'code':'OK'",
        ),
        (
            "outcome=completed",
            true,
            "put 'arg':'a','completed':true; get 'ret':null,'completed':«false|true»; get 'ret':'a','completed':true; put 'arg':'b','completed':false",
        ),
        (
            "outcome=failed",
            false,
            "put 'arg':'a','failed':false; get 'ret':null,'failed':«true|false»; get 'ret':'a','failed':false",
        ),
        ("outcome=http", false, "put 'arg':'a','http':«503|200»; get 'http':404"),
        ("current=total", true, "incr 'total':1; get 'ret':1,'total':0; incr 'total':«2|1»"),
        ("existed=n", true, "put 'arg':'a','n':0; get 'ret':'a','n':0; delete 'n':1; delete 'n':«0|1»"),
        ("applied=output.swapped", false, "put 'arg':'a'; cas 'arg':[«'z'|'a'»,'b'],'output':{}"),
    ] {
        let [legal, illegal] = super::twins(template).map(|operations| text(&operations));
        assert_eq!(
            [verdict(names, &legal), verdict(names, &illegal)],
            [Verdict::Pass, Verdict::Violation],
            "{template}"
        );
        assert!(!refused || Checker::new().check_str(&legal).is_err(), "{template}");
    }
}

#[test]
fn zero_filled_and_omitted_fields_need_no_mapping() {
    for template in [
        "get 'output':{}; put 'input':{'value':'a'}; get 'output':{«'value':'a','found':true|»}",
        "put 'arg':'a'; cas 'arg':[«'z'|'a'»,'b'],'output':{}; cas 'arg':['a','c'],'output':{'swapped':true}",
        "put 'arg':'a'; cas 'arg':[«'z'|'a'»,'b'],'status':'ok'; cas 'arg':['a','c'],'status':'ok','swapped':true",
        "put 'arg':'a'; delete 'output':{'existed':true}; «|put 'arg':'b'; »delete 'output':{}",
        "setnx 'arg':'a','applied':true; setnx 'arg':'b'; get 'ret':«'a'|'b'»",
        "put 'value':'a','output':''; get 'value':'','output':«'a'|'b'»",
        "put 'value':0,'result':true; get 'value':«0|1»,'result':true",
        "put 'value':7,'result':0; get 'value':0,'result':«7|8»",
        "put 'arg':{}; get 'output':«{}|{'value':1}»",
        "put 'arg':1,'warm':false; get 'ret':«1|2»",
        "write :value [nil 3] => :value [1 3]; write :value [nil 4] => :value [«2|3» 4]; read :value [nil nil] => :value [nil 4]",
    ] {
        let verdicts = super::twins(template).map(|operations| verdict("", &text(&operations)));
        assert_eq!(verdicts, [Verdict::Pass, Verdict::Violation], "{template}");
    }
}

#[test]
fn metadata_is_named_under_the_headline_and_refused_in_strict_mode() {
    let ballots = |length| {
        (0..length)
            .map(|n| format!("put 'arg':'v{n}','ballot':{0}; delete 'ballot':{0}", 1 + n / 8))
            .collect::<Vec<_>>()
            .join("; ")
    };
    for (fields, operations) in [
        ("ballot", &*ballots(5)),
        ("ballot", &ballots(10)),
        ("ballot", &ballots(20)),
        ("seq", &repeat(|n| format!("incr 'seq':{n}"))),
        (
            "sequence_number",
            &repeat(|n| {
                format!("incr 'sequence_number':{0}; get 'ret':{n},'sequence_number':{0}", n.div_ceil(2))
            }),
        ),
        ("zxid", &repeat(|n| format!("incr 'zxid':{}; get 'ret':{n},'zxid':0", 3 * n))),
        ("fanout", "enqueue 'arg':7,'fanout':3; enqueue 'arg':8,'fanout':5; dequeue 'ret':7,'fanout':0"),
        ("inject", "put 'arg':1,'inject':''; get 'ret':1,'inject':'crash'"),
        ("health", "put 'arg':1,'health':'ok'; get 'ret':1,'health':'degraded'"),
        ("size meta", "put 'arg':1,'size':128,'meta':{'a':1,'b':2}; get 'ret':1"),
        ("meta.zone", "put 'arg':1,'meta':{'zone':1,'statuscode':200}; get 'ret':1"),
        ("input.trace", "put 'input':{'value':1,'trace':'t'}; get 'ret':1"),
        ("arg", "put 'arg':1; get 'arg':'quorum','ret':1"),
        (
            "lane final?",
            "write :value 1 :lane 2 => :value 1 :lane 2; read :final? true :lane 3 => :value 1 :lane 3",
        ),
    ] {
        let (report, mut expected) = (check(operations), fields.split(' ').collect::<Vec<_>>());
        let mut ignored = report.undeclared_fields().to_vec();
        ignored.sort();
        expected.sort_unstable();
        assert_eq!(ignored, expected, "{operations}");
        assert!(report.to_string().split("\n\n").next().unwrap().contains("Ignored fields: `"), "{report}");
        assert_eq!(verdict("", &text(operations)), Verdict::Pass);
        let error =
            Checker::new().strict(true).check_str(&text(operations)).expect_err(operations).to_string();
        let declared = checker(advice(&error)).strict(true).check_str(&text(operations)).expect(operations);
        assert_eq!(
            (declared.ignored_fields().len(), declared.undeclared_fields()),
            (expected.len(), &[][..])
        );
    }
}

#[test]
fn a_used_field_is_not_ignored() {
    let operations =
        "put 'key':null,'path':'/a','arg':1,'doc':{'old':null}; get 'key':null,'path':'/a','ret':1";
    let report = checker("key=path,previous=doc.old").strict(true).check_str(&text(operations)).unwrap();
    assert_eq!(report.ignored_fields(), [""; 0]);
}

/// Expands operations without a key, of two clients that take turns.
fn shared(operations: &str) -> String {
    let text = text(operations).replace("\"key\":\"k\",", "");
    let line = |(index, line): (usize, &str)| {
        line.replacen(&index.to_string(), &(index / 2 % 2).to_string(), 1) + "\n"
    };
    text.lines().enumerate().map(line).collect()
}

#[test]
fn a_hint_has_been_tried() {
    for (expected, operations) in [
        (
            "key=path",
            "put 'path':'/a','arg':1; put 'path':'/b','arg':2; get 'path':'/a','ret':1; get 'path':'/b','ret':2",
        ),
        (
            "key=account_id",
            "put 'account_id':7,'arg':1; put 'account_id':8,'arg':2; get 'account_id':7,'ret':1",
        ),
        ("unknown if rc is 14", "put 'arg':1,'rc':0; get 'ret':null,'rc':14; get 'ret':1,'rc':0"),
    ] {
        assert_eq!(proposed(&shared(operations)).as_deref(), Some(expected), "{operations}");
        assert_eq!(verdict(expected, &shared(operations)), Verdict::Pass);
    }
}

#[test]
fn a_key_that_only_one_client_uses_is_offered_unless_it_is_named_like_a_server() {
    for (field, expected) in
        [("path", Some("key=path")), ("partition", Some("key=partition")), ("replica", None)]
    {
        let line = |(index, operation): (usize, &str)| {
            let (client, times) = (index % 2, format!(r#""call":{},"return":{}"#, 2 * index, 2 * index + 1));
            format!("{{\"client\":{client},\"{field}\":\"p{client}\",{operation}:{client},{times}}}\n")
        };
        let [write, read] = [r#""f":"write","arg""#, r#""f":"read","ret""#];
        let text: String = [write, write, read, read].into_iter().enumerate().map(line).collect();
        assert_eq!(proposed(&text.replace(":0,\"call", ":2,\"call")).as_deref(), expected, "{text}");
    }
}

#[test]
fn an_unknown_integer_in_a_watch_event_may_be_its_revision() {
    let text = text(
        "put 'arg':1,'revision':2; watch 'arg':{'from':2},'ret':[{'key':'k','value':1,'ModRevision':2}]",
    );
    let error = Checker::new().check_str(&text).unwrap_err().to_string();
    assert_eq!(checker(advice(&error)).check_str(&text).unwrap().verdict(), Verdict::Pass, "{error}");
}

#[test]
fn no_hint_hides_the_bug() {
    for operations in [
        // Each replica alone is linearizable.
        "put 'server':'a','arg':1; put 'server':'b','arg':2; get 'server':'a','ret':1; get 'server':'b','ret':2",
        // The field does not explain the violation.
        "put 'path':'/a','arg':1; put 'path':'/b','arg':2; get 'path':'/b','ret':1",
        // The stale read returned a value, so it did not fail.
        "put 'arg':1,'rc':0; put 'arg':2,'rc':0; get 'ret':1,'rc':14; get 'ret':2,'rc':0",
        "put 'arg':1,'durable':false; get 'ret':null,'durable':true; get 'ret':null,'durable':true",
        "put 'arg':1; get 'ret':null,'cache':'miss'; get 'ret':1",
        "put 'arg':1,'lane':1; get 'ret':null,'lane':2; get 'ret':1,'lane':3",
    ] {
        let report = Checker::new().check_str(&shared(operations)).expect(operations);
        assert_eq!(report.verdict(), Verdict::Violation);
        assert!(report.hints().iter().all(|hint| !hint.contains("--names")), "{report}");
    }
    let report = check("generate => :value 7; generate => :value 7");
    assert!(report.hints().is_empty() && report.to_string().contains("duplicate ID"), "{report}");
}

#[test]
fn a_missing_key_or_process_is_an_error_with_advice_that_works() {
    let events = [(1, "invoke", "write"), (2, "invoke", "read"), (1, "ok", "write"), (2, "ok", "read")];
    let json =
        events.map(|(p, kind, f)| format!(r#"{{"lane":0,"p":{p},"type":"{kind}","f":"{f}","value":1}}"#));
    let edn = events.map(|(p, kind, f)| format!("{{:p {p} :type :{kind} :f :{f} :value 1}}"));
    let arguments = [
        "SET 'args':['a','x'],'result':'OK'; GET 'args':['a'],'result':'x'",
        "put 'params':['a','x']; get 'params':['a'],'ret':'x'",
        "put 'arg':{'key':'a','value':1}; get 'arg':{'key':'a'},'ret':1",
    ];
    for text in arguments.map(shared).into_iter().chain([json.join("\n"), edn.join("\n")]) {
        let error = Checker::new().check_str(&text).expect_err(&text).to_string();
        assert_eq!(verdict(advice(&error), &text), Verdict::Pass, "{error}");
    }
}

#[test]
fn versions_count_the_updates() {
    let write = |version| format!("write :value [nil 3] => :value [{version} 3]");
    let stale = text(&format!("{}; {}; read :value [nil nil] => :value [1 3]", write(1), write(2)));
    let report = Checker::new().certify(true).check_str(&stale).unwrap();
    assert_eq!((report.verdict(), report.model()), (Verdict::Violation, Model::Counter));
    assert!(report.counterexample().unwrap().iter().any(|id| id.0 == 2), "{report}");
    verify(&report.certificate().unwrap(), Input::parse(stale.as_bytes(), &ReadOptions::default()).unwrap())
        .unwrap();
    // A key starts at version 0 only if it starts without a value.
    let later = format!("{}; {}; read :value [nil nil] => :value [8 3]", write(7), write(8));
    assert_eq!(verdict("", &text(&later)), Verdict::Pass);
    assert_eq!(
        verdict("", &text(&format!("read :value [nil nil] => :value [nil nil]; {later}"))),
        Verdict::Violation
    );
    // A write with an unknown outcome may have created the missing version, but only once.
    let timeout = "{:process 1 :type :invoke :f :write :value [nil 3]}\n";
    for (version, expected) in [(3, Verdict::Pass), (4, Verdict::Violation)] {
        let rest =
            text(&format!("{}; {}; read :value [nil nil] => :value [{version} 3]", write(1), write(version)));
        assert_eq!(verdict("", &format!("{timeout}{rest}")), expected);
    }
}

#[test]
fn events_are_numbered_by_their_index() {
    let history = "{:index 0 :process 0 :type :invoke :f :write :value 1} {:index 1 :process 0 :type :ok :f :write :value 1}
        {:index 2 :process :nemesis :type :info :f :start} {:index 3 :process :nemesis :type :info :f :start}
        {:index 4 :process 1 :type :invoke :f :read} {:index 5 :process 1 :type :ok :f :read :value nil}";
    let input = || Input::parse(history.as_bytes(), &ReadOptions::default()).unwrap();
    let report = Checker::new().check_input(input()).unwrap();
    assert_eq!((report.anomaly(), report.history().records[1].call.0), (Some(AnomalyKind::StaleRead), 4));
    // Earlier certificates number the events by their rank.
    let ranked = Checker::new().check(input().history().clone()).unwrap();
    for certificate in [report.certificate(), ranked.certificate()] {
        verify(&certificate.unwrap(), input()).unwrap();
    }
}
