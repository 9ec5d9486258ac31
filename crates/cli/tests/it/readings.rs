//! `check` claims only what it has checked, and its advice on how to read a file works.

use std::fmt::Write as _;

use crate::harness::{TestDir, TestOutput};
use crate::input_paths::as_large;

/// Returns consecutive operations of one client. `;` separates them, and `'` stands for `"`.
fn lines(operations: &str) -> String {
    let mut text = String::new();
    for (time, fields) in (1..).zip(operations.replace('\'', "\"").split(';')) {
        writeln!(text, r#"{{"client":0,{fields},"call":{time}0,"return":{time}5}}"#).unwrap();
    }
    text
}

fn edn(events: &str) -> String {
    events.split(';').map(|event| ["{:process 0 :type ", event, "}\n"].concat()).collect()
}

fn check(text: &str, options: &str) -> TestOutput {
    TestDir::new().write("h", text).anachron(&format!("check h {options}")).run()
}

#[test]
fn a_wrong_result_fails_and_its_twin_passes() {
    let lock = lines("'f':'acquire','ret':1; 'f':'release'; 'f':'acquire','ret':@");
    let cas = lines("'f':'write','arg':5; 'f':'cas','arg':[5,6],'ret':5; 'f':'cas','arg':[4,7],'ret':@");
    let write = ":invoke :f :write :value 6; :ok :f :write";
    for (text, options, right, wrong) in [
        (lock.clone(), "--model fencing-lock", "2", "1"),
        (lock.clone(), "--model fencing-lock", "2", "0"),
        (lock.replace("\"ret\"", "\"token\""), "", "2", "1"),
        (edn(":invoke :f :acquire; :ok :token 5; :invoke :f :release; :ok; :invoke :f :acquire; :ok :token @").replace(":token", ":f :acquire :token"), "", "6", "3"),
        (cas.clone(), "--names cas.previous=ret", "6", "5"),
        (cas.clone(), "--names previous=ret", "6", "5"),
        (cas.replace("\"ret\":5", "\"ret\":6"), "--names cas.current=ret", "6", "7"),
        (lines("'f':'write','arg':6; 'f':'cas','arg':[4,7],'ret':false,'previous':@"), "--names previous=previous", "6", "5"),
        (edn(&format!("{write}; :invoke :f :cas :value [4 7]; :ok :f :cas :value @")), "--names cas.previous=value", "6", "5"),
        (edn(&format!("{write}; :invoke :f :cas :value [4 7]; :fail :f :cas :saw @")), "--names previous=saw", "6", "5"),
        (lines("'f':'append','arg':'ab','ret':2; 'f':'append','arg':'cde','ret':@"), "--model key-value", "5", "4"),
        (lines("'f':'read','ret':[9,9]; 'f':'transfer','arg':{'from':0,'to':1,'amount':5}; 'f':'read','ret':[4,@]"), "", "14", "9"),
        (edn(&format!(":info :f :capture; :info :f :read; {write}; :invoke :f :read; :ok :value @")), "", "6", "nil"),
        (edn(":invoke :f :write :value [0 [[:w 0 1]]]; :ok :value [0 [[:w 0 1]]]; :invoke :f :read :value [0 [[:r 0 nil]]]; :ok :value [0 [[:r 0 @]]]"), "", "1", "nil"),
        (lines("'op':'put','value':1,'output':null; 'op':'get','value':1,'output':@"), "--names ret=output", "1", "null"),
    ] {
        check(&text.replace('@', right), options).assert_code(0);
        check(&text.replace('@', wrong), options).assert_code(1);
    }
    // These results may also be the numbers of bytes written, but they are not offsets.
    check(&lines("'f':'append','arg':'ab','ret':2; 'f':'append','arg':'cde','ret':3"), "--model key-value")
        .assert_code(2);
    let dir = TestDir::new();
    dir.write("h", lock.replace('@', "1"));
    as_large(dir.anachron("check - --model fencing-lock")).stdin(dir.read("h")).run().assert_code(1);
    dir.anachron("check h --model fencing-lock --certificate c").run().assert_code(1);
    dir.anachron("verify c h").run().assert_code(0);
}

#[test]
fn an_empty_second_result_is_rejected() {
    for (name, empty) in [("output", "null"), ("result", "0"), ("response", "''"), ("output", "{}")] {
        let text = lines(&format!("'op':'put','value':1; 'op':'get','value':1,'{name}':{empty}"));
        check(&text, "").assert_code(2).assert_stderr_has(&format!("ignore={name}"));
        check(&text, &format!("--strict --names ignore={name}")).assert_code(0);
    }
}

#[test]
fn a_constant_total_is_not_linearizability() {
    let undone =
        lines("'f':'read','ret':[9,9]; 'f':'transfer'; 'f':'read','ret':[4,14]; 'f':'read','ret':[9,9]");
    let output = check(&undone, "--levels").assert_code(0).assert_stdout_has("CONSTANT TOTAL");
    assert!(!output.stdout.contains("LINEARIZABLE") && !output.stdout.contains("holds"));
    assert_eq!(check(&undone, "--output jsonl").json_objects().last().unwrap()["verdict"], "constant-total");
    check(&undone, "--expect linearizable").assert_code(2);
    check(&undone, "--expect sequential").assert_code(2);
    check(&undone.replace("14", "15"), "--expect linearizable").assert_code(1);
}

#[test]
fn a_pass_states_its_assumptions() {
    let stale = lines("'f':'write','arg':2,'reply':'Stored'; 'f':'read','ret':1,'reply':'Value'");
    let rules = "--names outcome=reply,ok=Stored,unknown=*";
    check(&stale, rules)
        .assert_code(2)
        .assert_stderr_has("no `read` succeeded")
        .assert_stderr_has("matched `Value`");
    as_large(TestDir::new().anachron(&format!("check - {rules}"))).stdin(stale.clone()).run().assert_code(2);
    check(&stale, &format!("{rules},ok=Value")).assert_code(1);
    check(&stale, &format!("{rules},unknown=Value")).assert_code(5).assert_stdout_has("no successful reads");
    check(&edn(r#":invoke :f :get :key "x"; :ok :f :get :key "x" :value """#), "")
        .assert_code(0)
        .assert_stderr_has(r#"assumed the initial value """#);
}

#[test]
fn a_wildcard_discards_no_result() {
    let rules = "--names outcome=reply,ok=Stored,ok=Empty,unknown=*";
    let operations = lines(
        "'f':'read','ret':null,'reply':'Empty'; 'f':'write','arg':2,'reply':'Stored'; 'f':'read','ret':@,'reply':'Other'",
    );
    let event = |kind, value, reply| {
        format!(r#"{{"process":0,"type":"{kind}","f":"read","value":{value},"reply":"{reply}"}}"#)
    };
    let call = event("invoke", "null", "");
    let events =
        [&*call, &event("return", "null", "Empty"), &call, &event("return", "@", "Other")].join("\n");
    let zero_filled = "'f':'write','arg':1,'reply':'Other'; 'f':'read','ret':0,'reply':'Other'; 'f':'read','ret':1,'reply':'Stored'";
    check(&lines(zero_filled), rules).assert_code(0);
    for text in [operations, events] {
        check(&text.replace('@', "null"), rules).assert_code(0);
        check(&text.replace('@', "0"), rules).assert_code(2);
        let stale = text.replace('@', "1");
        check(&stale, rules).assert_code(2).assert_stderr_has("ok=Other");
        check(&stale, &format!("{rules},ok=Other")).assert_code(1);
        check(&stale, &format!("{rules},unknown=Other")).assert_code(0);
    }
}

#[test]
fn large_inputs_say_that_no_read_succeeded() {
    for (outcome, code) in [(",'outcome':'unknown'", 5), ("", 0)] {
        let dir = TestDir::new();
        dir.write("h", lines(&format!("'f':'write','arg':1; 'f':'read','ret':1{outcome}")));
        for command in [dir.anachron("check h"), dir.anachron("check -").stdin(dir.read("h"))] {
            let output = as_large(command).run().assert_code(code);
            assert_eq!(output.stdout.contains("no successful reads"), code == 5);
        }
    }
}

#[test]
fn an_update_is_never_dropped_or_taken_to_have_succeeded() {
    let phased = lines("'f':'write','arg':1,'phase':'@'; 'f':'read','ret':1,'phase':'main'");
    check(&phased.replace('@', "warmup"), "").assert_code(0);
    check(&phased.replace('@', "fail").replace("main", "ok"), "").assert_code(2);
    check(&edn(":invoke :f :read; :ok :value 1; :info :f :write :value 1"), "").assert_code(2);
}

#[test]
fn files_of_single_clients_can_be_merged() {
    let dir = TestDir::new();
    dir.write("a", lines("'f':'write','arg':1; 'f':'read','ret':1"));
    for (end, code) in [("18", 1), ("22", 0), ("x", 2)] {
        dir.write("b", format!("client,f,arg,call,return\n1,write,2,17,{end}\n"));
        let output = dir.anachron("check a b --merge").run().assert_code(code);
        if code == 2 {
            output.assert_stderr_has("b:2:");
        } else {
            dir.anachron("check a b").run().assert_code(0).assert_stderr_has("--merge");
        }
    }
    dir.write("c", edn(":invoke :f :read; :ok :value nil"));
    dir.anachron("check c c --merge").run().assert_code(2).assert_stderr_has("a time on every event");
}

#[cfg(unix)]
#[test]
fn a_suggested_option_survives_a_shell() {
    for name in ["x'$(echo y)'", "a;echo b", "a b,c", "$HOME", "a|b"] {
        for (field, options) in
            [("'@':'a'", "--strict"), ("'output':{'@':7}", ""), ("'@':{'if_match_all':1}", "")]
        {
            let dir = TestDir::new();
            dir.write("h", lines(&format!("'f':'write','arg':1,{field}")).replace('@', name));
            let error = dir
                .anachron(&format!("check h {options} --output jsonl"))
                .run()
                .assert_code(2)
                .json_objects()
                .remove(0);
            let mut texts = error.as_object().unwrap().values().filter_map(|value| value.as_str());
            let (_, rest) = texts.find_map(|text| text.rsplit_once("`--names ")).unwrap();
            let word = &rest[..=rest.rfind('\'').unwrap()];
            let pasted =
                std::process::Command::new("sh").args(["-c", &format!("printf %s {word}")]).output().unwrap();
            let rule = String::from_utf8(pasted.stdout).unwrap();
            assert!(rule.contains(name), "{word}");
            dir.anachron(&format!("check h {options} --names")).arg(&rule).run().assert_code(0);
        }
    }
}
