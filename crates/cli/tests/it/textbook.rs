//! `check` on histories without times: its wording, exit codes and JSON.

use crate::harness::{TestDir, TestOutput};

const SEQUENTIAL: &str = "P1: W(x)1\nP2:        R(x)0 R(x)1\n";
const NOT_SEQUENTIAL: &str = "P1: W(x)1\nP2:        R(x)1 R(x)0\n";
const TWO_ORDERS: &str = "client,f,value\na,write,1\nb,write,2\nc,read,1\nc,read,2\nd,read,2\nd,read,1\n";

fn check(history: &str, arguments: &str) -> TestOutput {
    TestDir::new().write("h", history).anachron(format!("check h {arguments}").trim_end()).run()
}

fn verdict(history: &str) -> serde_json::Value {
    check(history, "--output jsonl").json_objects().pop().unwrap()
}

#[test]
fn spacing_is_not_real_time() {
    check(SEQUENTIAL, "")
        .assert_code(0)
        .assert_stdout_has("A legal order: P2:R(x)0, P1:W(x)1, P2:R(x)1")
        .assert_stderr_has("spacing is not read as time");
    check(SEQUENTIAL, "h").assert_code(0).assert_stdout_has("2 sequentially consistent");
    assert_eq!(verdict(SEQUENTIAL)["verdict"], "sequential");
    check(SEQUENTIAL, "--expect linearizable").assert_code(3).assert_stderr_has("without times");
    for option in ["--expect regular", "--initial any", "--verify", "--certificate c.json"] {
        check(SEQUENTIAL, option).assert_code(2).assert_stderr_has("needs real time");
    }
    check(NOT_SEQUENTIAL, "").assert_code(1).assert_stderr_has("assumed the initial value 0");
    check(NOT_SEQUENTIAL, "--expect not-linearizable").assert_code(0);
    TestDir::new().anachron("check -").stdin(NOT_SEQUENTIAL).run().assert_code(1);
}

#[test]
fn a_declared_initial_value_is_used_or_rejected() {
    check("initially 5\nP: R(x)5", "").assert_code(0);
    check("initially 5\nP: R(x)0", "").assert_code(1);
    check("initially q={5}\nP: q.deq():5", "").assert_code(2).assert_stderr_has("cannot start with");
}

#[test]
fn touching_intervals_do_not_reorder_a_process() {
    check("P: W(x)1 [0,1] R(x)1 [1,2]", "").assert_code(0);
    check("P: W(x)1 [0,1] R(x)0 [1,2]", "").assert_code(1).assert_stdout_has("stale read");
}

#[test]
fn recorded_values_may_repeat_as_in_a_textbook() {
    let allowed = "client,f,value\na,write,1\na,write,2\na,write,1\nb,read,2\nb,read,1\n";
    for option in ["", "--expect pram", "--expect causal-memory"] {
        check(allowed, option).assert_code(0);
        check(&format!("{allowed}b,read,2\n"), option).assert_code(1);
    }
}

#[test]
fn a_long_history_with_repeated_values_passes_only_if_it_is_sequential() {
    let writer = format!("P1: {}W(x)3\n", "W(x)1 R(x)1 W(x)2 R(x)2 ".repeat(300));
    check(&format!("{writer}P2: R(x)2 R(x)1 R(x)3"), "--expect pram").assert_code(0);
    check(&format!("{writer}P2: R(x)3 R(x)1"), "--expect pram")
        .assert_code(2)
        .assert_stderr_has("unique values");
}

#[test]
fn recorded_reads_and_writes_are_answered_as_registers() {
    for option in ["", "--expect sequential", "--model register"] {
        check(TWO_ORDERS, option)
            .assert_code(1)
            .assert_stdout_has("NOT SEQUENTIALLY CONSISTENT")
            .assert_stdout_has("c and d disagree on the order");
    }
    for (level, code) in [
        ("causal-memory", 0),
        ("causal", 1),
        ("causal --model register", 0),
        ("pram", 0),
        ("pram --model register", 0),
        ("causal-convergence", 1),
        ("serializable", 0),
        ("causal --model transactions", 1),
    ] {
        check(TWO_ORDERS, &format!("--expect {level}")).assert_code(code);
    }
    check(TWO_ORDERS, "--expect causal")
        .assert_stdout_has("VIOLATED: causal convergence")
        .assert_stderr_has("`--expect causal-memory`");
    assert_eq!(verdict(TWO_ORDERS)["model"], "transactions");
}

#[test]
fn causal_means_causal_memory_on_a_whiteboard() {
    let changes_mind = "P1: W(x)a\nP2: W(x)b\nP3: R(x)a R(x)b R(x)a";
    check(changes_mind, "--expect causal").assert_code(1);
    check(changes_mind, "--expect weak-causal").assert_code(0);
    check("P1: W(x)a___R(x)b\nP2: W(x)b___R(x)a", "--expect causal").assert_code(0);
}

#[test]
fn a_timed_whiteboard_may_repeat_values() {
    check("P1: W(x)0 @0-1 W(x)1 @2-3\nP2: R(x)0 @4-5", "--expect pram").assert_code(0);
    check("P1: W(x)0 @0-1 W(x)1 @2-3\nP2: R(x)1 @4-5 R(x)0 @6-7", "--expect pram").assert_code(1);
}

#[test]
fn registers_may_start_as_false_or_none() {
    check("P1: W(x)true R(y)false\nP2: W(y)true R(x)true", "").assert_code(0);
    check("P1: W(x)true R(y)false\nP2: W(y)true R(x)false", "").assert_code(1);
    check("P1: W(x)1\nP2: R(x)None R(x)1", "").assert_code(0);
    check("P1: W(x)none\nP2: R(x)0 R(x)none", "").assert_code(0);
    check("P1: W(f)true W(turn)1 R(g)false\nP2: R(turn)0", "").assert_code(0);
    check("P1: W(f)true W(turn)1\nP2: R(turn)0 R(turn)1 R(f)false", "").assert_code(1);
}

/// Returns a text as other editors and typists would save it.
fn variants(text: &str) -> [String; 4] {
    [
        text.to_owned(),
        format!("\u{feff}{}\r\n", text.replace('\n', " \r\n\r\n")),
        text.replace('\n', "\r").to_uppercase(),
        text.replace(' ', "  ").to_lowercase(),
    ]
}

#[test]
fn every_example_of_explain_shows_its_anomaly() {
    for kind in anachron::check::AnomalyKind::ALL {
        let (_, section) = kind.page().split_once("## Example\n\n").unwrap();
        let (example, _) = section.split_once("\n\n").unwrap();
        for text in variants(example) {
            let report = anachron::check::Checker::new().check_str(&text);
            let report = report.unwrap_or_else(|error| panic!("{text}\n{error}"));
            assert_eq!(report.anomaly(), Some(kind), "{text}\n{report}");
        }
    }
}

#[test]
fn a_drawing_states_real_time() {
    let stale =
        "A: |--Wx3--|  |------Wx8------|\nB:              |--Rx8--|\nC:                        |--Rx3--|";
    for text in &variants(stale)[..3] {
        check(text, "").assert_code(1).assert_stdout_has("NOT LINEARIZABLE: stale read");
    }
    check(&stale.replace("A:", "  ").replace("B:", "  "), "").assert_code(1).assert_stdout_has("stale read");
    check(&stale.replace("C:    ", "C:"), "").assert_code(0).assert_stdout_has("LINEARIZABLE");
}

#[test]
fn many_processes_are_ordered_one_after_another() {
    let text: String = (1..=300)
        .flat_map(|n| ["P", "#: W(x)# R(x)#\n"].map(|part| part.replace('#', &n.to_string())))
        .collect();
    check(&text, "").assert_code(0).assert_stdout_has("SEQUENTIALLY CONSISTENT");
}
