//! Results that nothing writes, the options that hints offer, and the verdicts that a history cannot support.

use anachron::check::{AnomalyKind, Checker, Error, Expected, Input, Model, Verdict, VerdictKind};

use super::responses::flat;
use super::{checker, choices, offered_rules, twins, verdict};

fn json(lines: &str) -> String {
    lines.replace('\'', "\"").replace("; ", "\n") + "\n"
}

#[test]
fn a_value_that_nothing_writes_may_mean_no_value() {
    for (word, rule) in [
        ("'NotFound'", "NotFound"),
        ("'(nil)'", "\"(nil)\""),
        ("-1", "-1"),
        ("'key k is gone'", "\"key * is gone\""),
    ] {
        for operations in [
            "get 'value':WORD; put 'value':3",
            "put 'value':3; delete; get 'value':WORD",
            "dequeue 'value':77",
        ] {
            let text = flat(&operations.replace("WORD", word));
            let rule = if operations.contains("WORD") { rule } else { "77" };
            let expected =
                [("no-value=".to_owned(), Verdict::Violation), (format!("no-value={rule}"), Verdict::Pass)];
            assert_eq!(choices("", &text), expected, "{text}");
        }

        // Where the key cannot be missing, both readings are violations. The explanation holds in both.
        let anomaly = |operations: &str| {
            Checker::new().check_str(&flat(&operations.replace("WORD", word))).unwrap().anomaly()
        };
        assert_eq!(anomaly("put 'value':3; get 'value':WORD"), Some(AnomalyKind::Phantom));
        assert_eq!(
            anomaly("get 'value':WORD; put 'value':3; put 'value':4; get 'value':3"),
            Some(AnomalyKind::StaleRead)
        );
    }
}

#[test]
fn a_declaration_settles_a_word_for_no_value() {
    let text = flat("get 'value':'NotFound'; put 'value':3; delete; get 'value':'NotFound'");
    assert_eq!(verdict("not-found=NotFound", &text), Verdict::Pass);
    let initial = Checker::new().initial(-1).check_str(&flat("get 'value':-1; put 'value':3")).unwrap();
    assert_eq!(initial.verdict(), Verdict::Pass);
    assert_eq!(
        verdict("", &json("{'client':0,'f':'read','ret':-1,'call':0,'return':1}")),
        Verdict::Violation
    );
}

#[test]
fn each_key_has_its_own_zero() {
    let operation = |(row, step): (&str, u8)| {
        let [op, key, value] = row.split(' ').collect::<Vec<_>>()[..] else { unreachable!() };
        json(&format!(
            "{{'op':'{op}','key':'{key}','value':{value},'start':{},'end':{}}}",
            2 * step,
            2 * step + 1
        ))
    };
    let file = |rows: &str| rows.split("; ").zip(0..).map(operation).collect::<String>();
    let [legal, illegal] =
        twins("get name ''; get count 0; put name 'a'; put count 5; get count «5|0»").map(|rows| file(&rows));
    let unrelated = file("put other 0; get other 0");
    for extra in ["", &unrelated] {
        assert_eq!(verdict("", &(legal.clone() + extra)), Verdict::Pass);
        assert_eq!(verdict("", &(illegal.clone() + extra)), Verdict::Violation);
    }
}

#[test]
fn a_format_has_its_own_null() {
    for null in ["NA", "\\N"] {
        let template = format!(
            "op,value,result,start,end\nread,{null},{null},0,1\nwrite,7,{null},2,3\nread,{null},«7|{null}»,4,5\n"
        );
        assert_eq!(twins(&template).map(|text| verdict("", &text)), [Verdict::Pass, Verdict::Violation]);
    }
    let quoted = "op,value,start,end\nwrite,\"NA\",0,1\nread,«\"NA\"|NA»,2,3\n";
    assert_eq!(twins(quoted).map(|text| verdict("", &text)), [Verdict::Pass, Verdict::Violation]);
}

#[test]
fn a_count_may_be_text() {
    for template in [
        "incrby 'value':2,'result':'2'; incrby 'value':3,'result':«'5'|'3'»",
        "incr 'value':'2'; get 'result':«'2'|'1'»",
        "put 'value':'a'; del 'result':'1'; del 'result':«'0'|'1'»",
    ] {
        let verdicts = twins(template).map(|twin| Checker::new().check_str(&flat(&twin)).unwrap().verdict());
        assert_eq!(verdicts, [Verdict::Pass, Verdict::Violation], "{template}");
    }
    let expected =
        [("digits=text".to_owned(), Verdict::Violation), ("digits=number".to_owned(), Verdict::Pass)];
    assert_eq!(choices("", &flat("put 'value':5; get 'result':'5'")), expected);
}

#[test]
fn the_first_option_of_an_error_gives_the_verdict() {
    for (rule, template) in [
        (
            "return=ret",
            "{'op':'put','value':7,'call':100,'ret':140}; {'op':'get','value':«7|null»,'call':200,'ret':230}",
        ),
        (
            "return=done_ns",
            "{'op':'put','value':7,'invoke_ns':100,'done_ns':140}; {'op':'get','value':«7|null»,'invoke_ns':200,'done_ns':230}",
        ),
        (
            "call=t0,return=t1",
            "{'op':'put','value':7,'t0':100,'t1':140}; {'op':'get','value':«7|null»,'t0':200,'t1':230}",
        ),
        (
            "f=payload.kind,value=payload.value",
            "{'kind':'invoke','op':0,'thread':1,'payload':{'kind':'write','value':7}}; {'kind':'return','op':0,'thread':1,'payload':{}}; \
             {'kind':'invoke','op':1,'thread':2,'payload':{'kind':'read'}}; {'kind':'return','op':1,'thread':2,'payload':{'value':«7|null»}}",
        ),
    ] {
        for (text, expected) in twins(template).iter().zip([Verdict::Pass, Verdict::Violation]) {
            let error = Checker::new().check_str(&json(text)).unwrap_err();
            assert_eq!(offered_rules(&error)[0], rule, "{error}");
            assert_eq!(checker(rule).check_str(&json(text)).unwrap().verdict(), expected, "{text}");
        }
    }
    let error = Checker::new().check_str(&json("{'kind':'scan','start':0,'end':1}")).unwrap_err();
    assert!(offered_rules(&error).contains(&"skip if kind is scan".to_owned()), "{error}");
}

#[test]
fn layouts_that_need_no_option() {
    let put = "'input':{'op':'put','value':'p'},'ok':true,'output':{'ok':true},'start':0,'end':1";
    let cas = "'input':{'op':'cas','expect':'p','value':'q'},'ok':true,'output':{'ok':«true|false»},'start':2,'end':3";
    let events = "{:type :invoke, :process 0, :f :write, :value 1} {:type :ok, :process 0, :f :write, :value 1} \
                  {:type :invoke, :process 0, :f :read} {:type :ok, :process 0, :f :read, :value «1|2»}";
    let pair = |written: &str, read: &str| {
        events.replace(":value 1", &format!(":value {written}")).replace("«1|2»", read)
    };
    for template in [
        json(
            "{'cmd':{'kind':'put','value':7},'start':0,'end':1}; {'cmd':{'kind':'get'},'result':«7|null»,'start':2,'end':3}",
        ),
        json(&format!("{{{put}}}; {{{cas}}}")),
        json(
            "{'f':'write','arg':1,'call':0.5,'return':10.5}; {'f':'read','ret':«1|null»,'call':9300000000.5,'return':9300000001.5}",
        ),
        json(
            "{'f':'read','ret':«1|null»,'call':9300000000,'return':9300000001}; {'f':'write','arg':1,'call':0.5,'return':10.5}",
        ),
        format!("{{:seed 12, :history [{events}]}}"),
        pair("#inst \"1985-04-12T23:20:50.52Z\"", "#inst \"1985-04-13T01:20:50.«520|521»+02:00\""),
        pair("#:a{:b 1, :_/c 2, :d/e 3}", "{:a/b 1, «:c|:a/c» 2, :d/e 3}"),
    ] {
        let verdicts = twins(&template).map(|text| {
            Checker::new().check_str(&text).unwrap_or_else(|error| panic!("{text}{error}")).verdict()
        });
        assert_eq!(verdicts, [Verdict::Pass, Verdict::Violation], "{template}");
    }
}

#[test]
fn a_mapping_may_end_its_lines_with_carriage_returns() {
    let parse = |text: &str| anachron::check::Naming::from_file_contents(text.as_bytes()).unwrap();
    assert_eq!(parse("f = a # why\rkey = b"), parse("f = a # why\nkey = b"));
}

#[test]
fn a_named_model_accepts_its_usual_operations() {
    for (model, first) in [(Model::Queue, 2), (Model::Stack, 3), (Model::PriorityQueue, 1)] {
        for [add, take] in [["put", "get"], ["push", "pop"], ["add", "poll"]] {
            for result in 1..=3 {
                let text = flat(&format!(
                    "{add} 'value':2; {add} 'value':1; {add} 'value':3; {take} 'result':{result}"
                ));
                let report = Checker::new().model(model).check_str(&text).unwrap();
                assert_eq!(report.verdict() == Verdict::Pass, result == first, "{model}: {text}");
            }
        }
    }
}

const WRITES: &str = "{'client':'A','f':'write','arg':1,'call':0,'return':1}; {'client':'A','f':'write','arg':2,'call':2,'return':3}";

#[test]
fn a_pass_needs_the_entire_file_and_a_successful_read() {
    let read = |fields: &str| json(&format!("{{'client':'B','f':'read',{fields},'call':5,'return':6}}"));
    for (rest, expected) in [
        (read("'ret':2"), Verdict::Pass),
        (read("'ret':2") + "{\"client\":", Verdict::Undecided),
        (read("'ret':1") + "{\"client\":", Verdict::Violation),
        (read("'outcome':'fail'"), Verdict::Empty),
        (read("'outcome':'unknown'"), Verdict::Empty),
    ] {
        let report = Checker::new().check_str(&(json(WRITES) + &rest)).unwrap();
        assert_eq!(report.verdict(), expected, "{rest}");
        assert_eq!(report.account("").failure().is_none(), expected == Verdict::Pass, "{rest}");
    }
}

#[test]
fn a_history_without_times_is_only_sequential() {
    let text = json(
        "{'client':'A','f':'write','arg':1}; {'client':'A','f':'write','arg':2}; {'client':'B','f':'read','ret':1}",
    );
    for checker in [Checker::new(), Checker::new().model(Model::Register)] {
        let report = checker.check_str(&text).unwrap();
        assert_eq!((report.verdict(), report.linearizability()), (Verdict::Pass, VerdictKind::Undecided));
        let expecting = checker.expected(Expected::Verdict(VerdictKind::Linearizable, None));
        assert_eq!(expecting.check_str(&text).unwrap().verdict(), Verdict::Undecided);
    }
}

#[test]
fn a_client_keeps_its_order_at_equal_timestamps() {
    for (client, end, expected) in
        [("A", 4, Verdict::Violation), ("A", 3, Verdict::Violation), ("B", 4, Verdict::Pass)]
    {
        let text =
            json(&format!("{WRITES}; {{'client':'{client}','f':'read','ret':1,'call':3,'return':{end}}}"));
        let checker = Checker::new();
        let report = checker.check_str(&text).unwrap();
        assert_eq!(report.verdict(), expected, "{text}");

        let input = Input::parse(text.as_bytes(), checker.input_options()).unwrap();
        let verified = checker.check_certificate(&report.certificate().unwrap(), input, "h").unwrap();
        assert!(verified.result.is_ok(), "{verified:?}");
    }

    // Porcupine ignores clients, so a name whose operations overlap is not a sequential client.
    let operation = |input: &str, call: u8, end: u8| {
        json(&format!("{{'ClientId':0,{input},'Call':{call},'Return':{end}}}"))
    };
    let put = |value: u8, call, end| operation(&format!("'Input':{{'Op':'put','Value':{value}}}"), call, end);
    let get = |call, end| operation("'Input':{'Op':'get'},'Output':{'Value':1}", call, end);
    let sequential = put(1, 0, 1) + &put(2, 2, 3) + &get(3, 4);
    assert_eq!(verdict("", &sequential), Verdict::Violation);
    assert_eq!(verdict("", &(sequential + &put(3, 10, 20) + &put(4, 11, 21))), Verdict::Pass);
}

#[test]
fn an_ignored_key_is_no_violation() {
    let text = json(
        "{'op':'put','slot':'a','value':1,'start':0,'end':1}; {'op':'put','slot':'b','value':2,'start':2,'end':3}; \
         {'op':'get','slot':'a','value':1,'start':4,'end':5}",
    );
    assert!(matches!(Checker::new().check_str(&text), Err(Error::Ambiguous(_))));
    assert_eq!(
        choices("", &text),
        [("ignore=slot".to_owned(), Verdict::Violation), ("key=slot".to_owned(), Verdict::Pass)]
    );
}
