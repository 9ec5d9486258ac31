//! What a course needs of scripts: built-in names, slides, figures, Paxos without a stable leader, and useful refusals.

use std::fs;

use super::{SCRIPTS, assert_has, fingerprint, run, shipped};
use crate::harness::{TestDir, anachron};

fn file_names(directory: impl AsRef<std::path::Path>) -> Vec<String> {
    let entries = fs::read_dir(directory).expect("a directory");
    let mut names: Vec<String> =
        entries.map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned()).collect();
    names.retain(|name| name != anachron::output::LEDGER);
    names.sort();
    names
}

fn listed_scripts(filter: &str) -> Vec<String> {
    let listed = anachron(&format!("list {filter} --output jsonl")).run().assert_code(0).json_objects();
    let scripts = listed.iter().filter(|record| record["kind"] == "script");
    scripts.map(|script| script["id"].as_str().expect("an ID").to_owned()).collect()
}

fn figure(script: &str) -> String {
    let dir = TestDir::new();
    dir.write("test.steps", script).anachron("run test.steps --report figure.svg").run();
    dir.read("figure.svg")
}

#[test]
fn every_shipped_script_is_built_in() {
    let mut ids = listed_scripts("all");
    ids.sort();
    assert_eq!(ids.iter().map(|id| format!("{id}.steps")).collect::<Vec<_>>(), file_names(SCRIPTS));

    for id in ids {
        let built_in = TestDir::new().anachron(&format!("run {id}")).run();
        assert_eq!(fingerprint(&built_in), fingerprint(&run(shipped(&id), "")), "{id}");
    }
}

#[test]
fn course_lists_the_lectures_scripts_in_its_order() {
    let ids = listed_scripts("course");
    assert_eq!(ids.len(), 11);
    assert!(ids.is_sorted_by_key(|id| id["lecture-".len()..][..1].to_owned()), "{ids:?}");
    assert_eq!(ids[2..4], ["lecture-4-log", "lecture-4-concurrent-writes"]);
}

#[test]
fn built_in_script_does_not_hide_a_file_with_its_name() {
    let dir = TestDir::new();
    dir.write("paxos.steps", "A writes X=1")
        .anachron("run paxos")
        .run()
        .assert_code(2)
        .assert_stderr_has("paxos.steps");
}

#[test]
fn slides_cover_the_start_each_step_and_the_verdict() {
    let dir = TestDir::new();
    dir.anachron("run lecture-7-failover --slides deck").run().assert_code(1);

    let steps = (0..=5).map(|number| format!("step-0{number}.svg"));
    assert_eq!(
        file_names(dir.path().join("deck")),
        steps.chain(["verdict.svg".to_owned()]).collect::<Vec<_>>()
    );
    assert!(dir.read("deck/step-03.svg").contains("3. crash n1"));
    assert!(dir.read("deck/verdict.svg").contains("stale read"));

    dir.write("short.steps", "A writes X=1");
    dir.anachron("run short.steps --slides deck").run().assert_stderr_has("4 slides from another run");

    dir.anachron("run lamport-1-5-1 --slides timed").run().assert_code(2).assert_stderr_has("needs a script");
    assert!(!dir.path().join("timed").exists());
}

/// Returns the words on a slide, in the order in which they are drawn.
fn words_on(dir: &TestDir, slide: &str) -> String {
    let svg = dir.read(format!("deck/{slide}.svg").as_str());
    let texts = svg.lines().filter_map(|line| Some(line.strip_suffix("</text>")?.split_once('>')?.1));
    texts.collect::<Vec<_>>().join(" ")
}

#[test]
fn slides_keep_earlier_steps_and_end_with_the_history_and_the_cause() {
    let dir = TestDir::new();
    dir.anachron("run lecture-7-failover --slides deck").run().assert_code(1);

    assert!(!words_on(&dir, "step-01").contains("write 10"));
    for slide in ["step-02", "step-03", "step-04", "step-05", "verdict"] {
        let words = words_on(&dir, slide);
        assert!(words.contains("write 5") && words.contains("X=10 (in flight)"), "{slide}: {words}");
    }
    assert!(words_on(&dir, "step-04").contains("2:no-op"));

    let verdict = words_on(&dir, "verdict");
    for phrase in ["Step 5: B reads 5 (op3) ✗", "Step 4: an operator promoted n2", "down"] {
        assert!(verdict.contains(phrase), "{verdict}");
    }
}

#[test]
fn slides_have_no_shell_syntax() {
    for id in ["lecture-5-lamport-clocks", "lecture-5-siblings", "lecture-6-one-five-one"] {
        let dir = TestDir::new();
        dir.anachron(&format!("run {id} --slides deck")).run();
        let words = words_on(&dir, "verdict");
        assert!(words.contains("History") && !words.contains('`') && !words.contains("anachron"), "{words}");
    }
}

#[test]
fn comment_is_a_caption_only_under_the_scripts_own_strategy() {
    let script =
        "# Title\nstrategy version-vectors\n# First\n# words.\nA writes X=1\nB reads X\n# Last words.";
    for (options, has_captions) in [("", true), ("--strategy raft", false)] {
        let dir = TestDir::new();
        dir.write("test.steps", script).anachron(&format!("run test.steps --slides deck {options}")).run();

        assert_eq!(words_on(&dir, "step-01").contains("First words."), has_captions);
        assert_eq!(words_on(&dir, "verdict").contains("Last words."), has_captions);
        assert!(!words_on(&dir, "step-02").contains("words."));
    }
}

#[test]
fn second_crash_is_a_step_without_effect() {
    run("A writes X=1\ncrash n1\ncrash n1: has no effect\nrestart n1", "").assert_code(0);
    run("A writes X=1\ncrash n1\ncrash n1", "--strict").assert_code(5).assert_stderr_has("step 3");
}

#[test]
fn list_of_words_is_refused_at_its_line_with_a_line_that_works() {
    let steps = "A appends first to topic\nB reads topic";
    let output = run(format!("# Title\n{steps}"), "").assert_code(2);
    output.assert_stderr_has(":2:1").assert_stderr_has("add the line `model key-value`");
    run(format!("model key-value\n{steps}"), "").assert_code(0);
}

#[test]
fn error_of_a_changed_script_never_quotes_its_json() {
    let script = "# Title\n\nstrategy lamport r=3\nA writes X=1 at n2";
    for (script, options, expected) in [
        ("# Title\n\nA appends first to topic\nB reads topic", "--strategy raft", "test.steps:3:1"),
        (script, "--nodes 2", "test.steps:3:"),
        (script, "--nodes 1", "line 4: unknown node `n2`"),
        (script, "--strategy redlock", "`nodes 6`"),
    ] {
        let output = run(script, options).assert_code(2);
        assert!(
            output.stderr.contains(expected) && !output.stderr.contains("\"steps\""),
            "{}",
            output.stderr
        );
        assert!(!output.stderr.contains("variants"), "{}", output.stderr);
    }
}

#[test]
fn figure_has_a_wall_only_where_no_link_crosses_it() {
    for (fault, has_wall, note) in [
        ("partition n1 | n2 n3", true, None),
        ("isolate n2", false, Some("Links down: n1–n2, n2–n3")),
        ("cut n1 to n2", false, Some("Links down: n1 to n2")),
        ("crash n3", false, None),
    ] {
        let svg = figure(&format!("{fault}\nA writes X=1"));
        assert_eq!(svg.contains(r#"class="wall""#), has_wall, "{fault}");
        assert!(note.map_or(!svg.contains("Links down"), |note| svg.contains(note)), "{fault}");
    }
}

#[test]
fn figure_omits_a_start_that_says_nothing() {
    let svg = figure("strategy lamport\nA writes X=1\nshow");
    assert!(!svg.contains("At the start") && !svg.contains("replica"), "{svg}");
    assert!(figure("A writes X=1").contains("At the start"));
}

#[test]
fn paxos_leader_may_start_a_higher_ballot() {
    let deposed = "A writes X=1 reaching nobody: stays open\ndrop all\ntimeout n2 reaching n3: is elected\n\
                   B writes X=2 at n2 reaching n3\ndrop all\ncrash n2\n";
    for options in ["", "check_quorum=false"] {
        for verb in ["timeout", "promote"] {
            let start = format!("strategy multi-paxos {options}\n");
            let sitting =
                run(format!("{start}{verb} n1: is elected\nA writes X=1"), "--strict").assert_code(0);
            assert_has(&sitting, "promise ballot 2.n1");

            let script = format!("{start}{deposed}{verb} n1: is elected\nC reads X: returns 2");
            assert_has(&run(script, "--strict").assert_code(0), "promise ballot 3.n1");
            run(format!("{start}{verb} n1 reaching nobody: is not elected\nexpect nobody leads"), "--strict")
                .assert_code(0);
        }
    }
    run("strategy raft\ntimeout n1: has no effect\nA writes X=1", "--strict").assert_code(0);
}

#[test]
fn script_with_the_name_of_a_strategy_is_not_swept() {
    anachron("sweep abd --strict").run().assert_code(2).assert_stderr_has("`--strategy abd`");
}

#[test]
fn paxos_without_check_quorum_has_no_pre_votes() {
    assert!(figure("strategy multi-paxos\ntimeout n2").contains("PreVote"));
    assert!(!figure("strategy multi-paxos check_quorum=false\ntimeout n2").contains("PreVote"));
}

#[test]
fn refusal_names_the_word_that_is_needed() {
    for (line, hint) in [
        ("use raft", "use `strategy`"),
        ("5 nodes", "use `nodes`"),
        ("X starts at 0", "use `initially`"),
        ("A writes X=Node A is leader", r#"`X="Node A is leader"`"#),
        ("A writes X=hello world at n2", r#"`X="hello world"`"#),
        ("A writes X=5 locally", "`A writes X=5 reaching nobody`"),
        ("A writes X=6 reaching no one", "`reaching nobody`"),
        ("failover to n2", "use `promote`"),
        ("n2 becomes a candidate", "use `timeout`"),
        ("the message to n2 is lost", "use `drop`"),
        ("the message arrives", "use `deliver`"),
        ("assert X=5", "use `expect`"),
        ("2 seconds pass", "use `wait`"),
        ("start n1", "use `restart`"),
        ("n1 starts again", "use `restart`"),
        ("restore n1", "use `restart`"),
        ("restore the network", "use `heal`"),
        ("n1 loses its disk", "use `crash`"),
        ("frobnicate", "`strategy`, `nodes` and `initially`"),
    ] {
        run(format!("{line}\nshow"), "").assert_code(2).assert_stderr_has(hint);
    }
}
