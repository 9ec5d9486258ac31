//! Tests the responses to the script editor.

use serde_json::{Value as Json, json};

use crate::handle_request;

const FAILOVER: &str = include_str!("../../../../scenarios/steps/lecture-7-failover.steps");
const PARTITION: &str = "A writes X=1\npartition n1 n2 | n3\nA writes X=2\nB reads X at n3";

fn send(action: &str, text: &str, strategy: &str) -> Json {
    let request = json!({ "do": action, "text": text, "strategy": strategy }).to_string();
    serde_json::from_slice(&handle_request(request.as_bytes()).expect("a valid request")).expect("JSON")
}

#[test]
fn script_gets_a_verdict_and_a_comparison() {
    let run = |strategy| run_script("A writes X=5 reaching n1\ncrash n1\npromote n2\nB reads X", strategy);
    assert_eq!(run("")["verdict"], "✗ NOT LINEARIZABLE: stale read");
    assert_eq!(run("raft")["verdict"], "✓ LINEARIZABLE");
    assert!(run("raft")["text"].to_string().contains("Step 1 stays open"));
}

/// Returns the response to a script under a strategy.
fn run_script(text: &str, strategy: &str) -> Json {
    send("script", text, strategy)
}

/// Returns the words of a response's text, without its line breaks.
fn unwrapped_text(response: &Json) -> String {
    response["text"].as_str().expect("a text").split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the data of a response's figure, which has the captions.
fn figure_data(response: &Json) -> String {
    // The data is compressed, and a whole report marks it with an ID.
    let report = response["figure"].as_str().expect("a figure").replace("<script ", "<script id=\"data\" ");
    anachron_page::read_data(report.as_bytes()).expect("the figure has data").to_string()
}

#[test]
fn fix_says_what_the_script_does_to_unfinished_writes() {
    let concurrent = include_str!("../../../../scenarios/steps/lecture-4-concurrent-writes.steps");
    let text = unwrapped_text(&run_script(concurrent, "abd"));
    assert!(text.contains("The client of step 2 abandons that operation to start step 4."), "{text}");

    // This client starts no further operation.
    let failover = include_str!("../../../../scenarios/steps/lecture-7-failover.steps");
    let text = unwrapped_text(&run_script(failover, "raft"));
    assert!(!text.contains("abandons"), "{text}");
}

#[test]
fn fix_does_not_say_that_a_read_may_take_effect() {
    let script = "strategy multi-leader\nA writes X=1 at n1 reaching n1 n2 without reply\n\
                  C reads X at n1 reaching n1\nB reads X at n3";
    let data = figure_data(&run_script(script, "abd"));
    assert!(data.contains("The fix: step 3, whose result was the violation, now returns 1."), "{data}");
}

#[test]
fn fix_says_which_writes_it_refuses() {
    let script = "strategy multi-leader\nA writes X=1 at n2 reaching n2\nB reads X at n1";
    let data = figure_data(&run_script(script, "raft"));
    let caption = "The fix: the strategy refuses step 1. Step 2 returns";
    assert!(data.contains(caption), "{data}");
}

#[test]
fn only_a_fix_may_ignore_a_clock_without_a_warning() {
    let skew = include_str!("../../../../scenarios/steps/lecture-5-clock-skew.steps");
    let fixed = run_script(skew, "abd");
    assert_eq!(fixed["verdict"], "✓ LINEARIZABLE");
    assert!(unwrapped_text(&fixed).contains("The skew of step 1 has no effect"), "{}", fixed["text"]);

    let idle = run_script("clock n1 +5s\nA writes X=1\nB reads X", "abd");
    assert_eq!(idle["verdict"], "✓ LINEARIZABLE, BUT SEE STEP 1, with 1 warning");
}

#[test]
fn saved_script_has_the_verdict_of_the_page() {
    for script in [
        FAILOVER,
        PARTITION,
        include_str!("../../../../scenarios/steps/lecture-4-concurrent-writes.steps"),
        include_str!("../../../../scenarios/steps/lecture-5-clock-skew.steps"),
        include_str!("../../../../scenarios/steps/quorums.steps"),
        include_str!("../../../../scenarios/steps/raft-figure-7.steps"),
    ] {
        for strategy in ["", "raft", "abd", "total-order", "multi-leader"] {
            let shown = run_script(script, strategy);
            let Some(saved) = shown["saved"].as_str() else {
                assert_ne!(strategy, "", "{script}");
                continue;
            };
            let reopened = run_script(saved, "");
            assert_eq!(
                (&reopened["verdict"], &reopened["saved"]),
                (&shown["verdict"], &shown["saved"]),
                "{saved}"
            );
            assert_eq!(shown["hasFalseStatement"], false, "{saved}");
        }
    }
}

#[test]
fn saved_script_has_only_the_captions_of_its_run() {
    let saved =
        |text: &str, strategy: &str| run_script(text, strategy)["saved"].as_str().expect("a text").to_owned();
    let script = "# Lost\n# Acknowledged.\n# under raft: Waits.\nA writes X=1 reaching n1: is acknowledged\n\
                  # Under load: slow.\nB reads X at n1\n# Fine.\nexpect linearizable under raft\n";
    assert_eq!(saved(script, ""), script);
    let under_raft = saved(script, "raft");
    assert_eq!(
        under_raft,
        "# The same steps under raft\nstrategy raft\n# Waits.\nA writes X=1 reaching n1: stays open\n\
         B reads X at n1\nexpect linearizable\n"
    );
    assert!(!saved(script, "abd").contains("Waits"));

    // A comment is about a strategy only if an `expect` line names that.
    assert!(
        figure_data(&run_script(script, ""))
            .contains(r#""captions":["","Acknowledged.","Under load: slow.","Fine."]"#)
    );

    let disproved = saved(&script.replace("at n1", "at n1: returns 2"), "");
    assert!(
        disproved.contains("# Acknowledged.") && !disproved.contains("slow") && !disproved.contains("Fine")
    );
    assert!(!saved(&format!("{script}expect stale-read"), "").contains("Fine"));
}

#[test]
fn unfinished_script_has_only_its_finished_steps() {
    for (text, lines, steps) in [
        ("A writes X=1\nB raeds X at n3", json!([2]), 1),
        ("# Title\nstrategy ra\nA writes X=1", json!([2]), 0),
        ("", json!([1]), 0),
    ] {
        let response = run_script(text, "");
        assert_eq!((&response["problem"]["lines"], &response["start"]["steps"]), (&lines, &json!(steps)));
        assert_eq!((&response["verdict"], &response["saved"]), (&Json::Null, &Json::Null));
    }
}

#[test]
fn false_expectation_is_marked() {
    for statement in ["expect stale-read", "expect B returns 2", "expect n2 leads"] {
        let response = run_script(&format!("A writes X=1\nB reads X\n{statement}"), "");
        assert_eq!(response["verdict"], "✗ LINEARIZABLE, BUT AN EXPECTATION IS FALSE", "{statement}");
    }
    assert_eq!(run_script("A writes X=1\nB reads X\nexpect linearizable", "")["verdict"], "✓ LINEARIZABLE");
    let other_anomaly = run_script(&FAILOVER.replace("stale-read", "two-holders"), "");
    assert_eq!(other_anomaly["hasFalseStatement"], true);
}

#[test]
fn refusal_leads_to_an_option_and_then_to_a_fix() {
    let permission = &run_script(PARTITION, "")["permission"];
    let setup = "strategy single-leader reads=any";
    assert_eq!(*permission, json!({ "step": 4, "option": "reads=any", "setup": [setup] }));
    assert_eq!(run_script(&format!("{PARTITION}: is refused"), "")["permission"], Json::Null);

    let allowed = format!("{setup}\n{PARTITION}");
    let fixed = run_script(&allowed, run_script(&allowed, "")["fix"].as_str().expect("a fix"));
    assert_eq!((&fixed["verdict"], &fixed["permission"]), (&json!("✓ LINEARIZABLE"), &Json::Null));
    assert!(figure_data(&fixed).contains("so the price is availability"));
}

#[test]
fn other_order_becomes_a_failing_script() {
    let passing = send("orders", FAILOVER, "raft");
    assert!(passing["summary"].as_str().is_some_and(|text| text.starts_with("✓ no violation in any order")));
    assert_eq!(passing["script"], Json::Null);

    assert_eq!(run_script(FAILOVER, "raft-leader-memory")["verdict"], "✓ LINEARIZABLE");
    let failing = send("orders", FAILOVER, "raft-leader-memory");
    let found = run_script(failing["script"].as_str().expect("a script"), "");
    assert_eq!(found["verdict"], "✗ NOT LINEARIZABLE: stale read");
}
