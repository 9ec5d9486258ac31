//! The meaning of each word of a script, its spellings, and its errors.

use super::{FAILOVER, assert_has, fingerprint, run};
use crate::harness::TestDir;

#[test]
fn spelling_does_not_change_the_run() {
    let utf16: Vec<u8> = format!("\u{feff}{FAILOVER}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let spellings = [
        FAILOVER.replace('\n', "\r\n").into_bytes(),
        FAILOVER.replace('\n', "\r").into_bytes(),
        FAILOVER.replace('\n', "  # a comment\n\n").into_bytes(),
        FAILOVER.replace(' ', " \t ").replace('=', " = ").into_bytes(),
        FAILOVER.replace(' ', "\u{a0}").into_bytes(),
        FAILOVER.replace("reaching n1", "reaching n1, n1").into_bytes(),
        FAILOVER.replace("reads X", "reads x").into_bytes(),
        FAILOVER.replace('\n', " // a comment\n1. ").into_bytes(),
        format!("// A comment\n{FAILOVER}").into_bytes(),
        FAILOVER.to_uppercase().into_bytes(),
        FAILOVER.to_lowercase().into_bytes(),
        FAILOVER.trim_end().as_bytes().to_vec(),
        format!("\u{feff}{FAILOVER}").into_bytes(),
        serde_json::json!({"steps": FAILOVER.lines().collect::<Vec<_>>()}).to_string().into_bytes(),
        utf16,
    ];

    for options in ["", "--strategy raft"] {
        let expected = fingerprint(&run(FAILOVER, options));
        for spelling in &spellings {
            assert_eq!(
                fingerprint(&run(spelling, options)),
                expected,
                "{}",
                String::from_utf8_lossy(spelling)
            );
        }
    }
}

#[test]
fn sentence_gives_the_run_of_its_step() {
    for (step, sentences) in [
        (
            "A writes X=5",
            &[
                "Client A sets X to 5.",
                "- A: put(X, 5)",
                "Step 2: A writes 5 to X",
                "A writes X := 5 at the leader",
            ][..],
        ),
        (
            "A writes X=5 reaching n1 n2",
            &["A writes X<-5 (reaching all except n3)", "A writes X=5, reaching only {n1, n2}"],
        ),
        ("A writes X=5 reaching n1", &["A writes X=5 reaching nobody"]),
        ("A writes X=\"a, b\"", &["A writes X='a, b'", "A writes X=[a, b]"]),
        ("A reads X at n2", &["A reads X from replica 2", "(3) A gets key X on follower n2"]),
        ("crash n1", &["Then the leader crashes.", "server n1 goes down", "kill n1"]),
        ("crash n1 n2 n3", &["n1, n2 and n3 fail", "crash all"]),
        ("promote n2", &["n2 becomes the leader", "n2 is promoted to primary"]),
        ("partition n1 | n2 n3", &["partition {n1} {n2, n3}", "n1 is cut off from the others", "isolate n1"]),
        ("crash n1 n2", &["crash leader, n2"]),
        (
            "partition n1 n2 | n3",
            &["partition {leader, n2} | {n3}", "partition leader n2 | n3", "partition (n1, n2) (n3)"],
        ),
        ("A writes X=\"the\"", &["A writes X=[the]"]),
        ("B reads X at n2", &["Follower 2 reads X", "N2 reads X"]),
        ("wait 2s", &["wait for 2 seconds"]),
    ] {
        let run_of = |line: &str| fingerprint(&run(format!("A writes X=1\n{line}\nA writes X=2"), ""));
        let expected = run_of(step);
        for sentence in sentences {
            assert_eq!(run_of(sentence), expected, "{sentence}");
        }
    }
    for ambiguous in [
        "A reads n2",
        "A writes 5 to n1",
        "A adds milk, eggs",
        "The follower reads X",
        "C1 writes X=1\nClient 1 crashes",
    ] {
        run(ambiguous, "").assert_code(2);
    }
    run("promote n2\ncrash the leader", "").assert_code(2).assert_stderr_has("name the node");
}

#[test]
fn step_is_echoed_with_its_key_and_its_node() {
    for (line, echo) in [
        ("B reads at n2", "B reads X at n2"),
        ("B writes 7", "B writes X=7"),
        ("A client reads x", "client reads X"),
        ("Client 1 sets X to 7 via server 3", "client 1 writes X=7 at n3"),
        ("n2 gets X", "n2 reads X at n2"),
        ("B changes X from nothing to \"all\"", "B changes X from nothing to \"all\""),
        ("Then the leader dies.", "crash n1"),
        ("partition n2", "partition n2 | n1 n3"),
    ] {
        assert_has(&run(format!("A writes X=1\n{line}"), ""), &format!(" 2 {echo} "));
    }
    assert_eq!(fingerprint(&run(FAILOVER.replace("reads X", "reads"), "")), fingerprint(&run(FAILOVER, "")));
    assert_has(&run("A writes X=5//first\nB reads X:returns 5", ""), "A writes X=5 ");
    assert_has(&run("A writes X=1\nA writes Y=\"X\"", ""), "A writes Y=\"X\"");
    assert_has(&run("A adds 5 to X", ""), "A adds 5 to the set X");
    assert_has(&run("nodes S1, S2 and S3\nA writes X=1 reaching S2", ""), "in flight to S3");
}

#[test]
fn stray_word_is_refused_with_a_line_that_works() {
    let register = "A writes X=1";
    for (start, line, suggestion) in [
        (register, "n2 gets partitioned", Some("isolate n2")),
        (register, "B reads it", Some("B reads X")),
        (register, "B reads again", Some("B reads X")),
        (register, "B reads 5 from n2", Some("B reads X at n2")),
        (register, "B reads stale", Some("B reads X")),
        (register, "B reads locally", Some("B reads X")),
        (register, "B writes X=10 only on n1", Some("B writes X=10 at n1 reaching nobody")),
        (register, "B writes X=10 on n2 only", Some("B writes X=10 at n2 reaching nobody")),
        (register, "B updates X from 5 to 3", Some("B changes X from 5 to 3")),
        (register, "B changes X to 6", Some("B writes X=6")),
        (register, "B reads X at n2 -> 1", Some("B reads X at n2: returns 1")),
        (register, "B reads X=1 at n2", Some("B reads X at n2: returns 1")),
        (register, "B reads X returns 1", Some("B reads X: returns 1")),
        (register, "B reads X: returns X=1", Some("B reads X: returns 1")),
        (register, "B changes X to 2 from 1", Some("B changes X from 1 to 2")),
        (register, "B writes X=2 reaching 2", Some("B writes X=2 reaching n2")),
        (register, "B writes X=2 reaching all but n3", Some("B writes X=2 reaching n1 n2")),
        ("A writes X=1\ncrash n2", "restart n2 with empty disk", Some("restart n2 without disk")),
        (register, "reconnect n2", None),
        (register, "isolate n1 and n2", None),
        (register, "B writes Y=X", None),
        (register, "B writes the value 5", Some("B writes X=5")),
        (register, "n1 writes X=2 to n2", Some("n1 writes X=2 at n1 reaching n2")),
        (register, "B waits 2s", Some("wait 2s")),
        (register, "n2 drops the message", Some("drop to n2")),
        (register, "cut n1 <-> n2", Some("cut n1 n2")),
        (register, "expect X=1", Some("expect X=1 at n1 n2 n3")),
        (register, "expect n1 is the leader", Some("expect n1 leads")),
        (register, "nodes S1-S3", Some("nodes S1 S2 S3")),
        (register, "nodes 5 servers", Some("nodes 5")),
        (register, "nodes five", Some("nodes 5")),
        ("A acquires L", "A releases the lock", Some("A releases L")),
        ("A acquires L", "B acquires the lock", Some("B acquires L")),
        (register, "B reads X at n2 at n3", None),
        (register, "B writes X=2 reaching n1 reaching n2", None),
        (register, "B writes X=2 reaching n1 to n3", None),
        (register, "B writes X=X+1", None),
        (register, "B writes X locally", None),
        (register, "B writes 5 to the leader", None),
        (register, "n4 reads X", None),
        (register, "everyone reads X", None),
        (register, "n1 kill n2", None),
        (register, "crash n2 (leader)", None),
        (register, "partition n1 and n2", None),
        (register, "nodes n1, ..., n5", None),
        (register, "strategy lamport r=1 r=3", None),
        ("A increments X", "A increments X to 2", None),
        ("A adds milk to cart", "B checks cart", None),
        (register, "n2 sets term to 2", None),
        ("A writes X=1\nA writes Y=1", "B reads at n2", None),
        ("initially X=1", "initially X=2\nshow", None),
    ] {
        let Err(errors) = anachron::Scenario::parse(&format!("{start}\n{line}")) else {
            panic!("`{line}` is accepted")
        };
        let error = errors.iter().next().expect("an error");
        assert_eq!(error.line, start.lines().count() + 1, "{errors}");
        if let Some(suggestion) = suggestion {
            assert!(
                error.diagnostic.to_string().contains(&format!("did you mean `{suggestion}`?")),
                "{errors}"
            );
            anachron::Scenario::parse(&format!("{start}\n{suggestion}")).expect("a suggestion is valid");
        }
    }
}

#[test]
fn every_name_of_a_strategy_gives_its_defaults() {
    let run_of = |name| fingerprint(&run(FAILOVER.replace("single-leader", name), ""));
    assert_eq!(run_of("primary backup"), run_of("single-leader"));
    assert_eq!(run_of("dynamo"), run_of("leaderless"));
}

#[test]
fn fault_acts_only_on_what_it_names() {
    let weak = |steps: &str| format!("strategy lamport\n{steps}\nA writes X=1\nB reads X at n2");
    let lease =
        |steps: &str| format!("strategy lease-lock\nnodes 6\nA acquires L\n{steps}\nB acquires L\nwait 2s");
    for (script, code, result) in [
        (weak("cut n1 to n2"), 1, "n2 returns nothing"),
        (weak("cut n2 to n1"), 0, "n2 returns 1"),
        (weak("isolate n2\nisolate n3"), 1, "n2 returns nothing"),
        (weak("isolate n2\ncut n2 n1\nheal"), 0, "n2 returns 1"),
        (weak("partition n1 B | n2 n3"), 0, "separates the client from n2"),
        (weak("") + "\ncrash n2\nrestart n2 without disk\nB reads X at n2", 1, "n2 returns nothing"),
        (lease("pause A"), 1, "both acquired L"),
        (lease("pause A\nmodel fencing-lock"), 0, "is granted with token 34"),
        (lease("crash A"), 0, "step 3 is granted"),
    ] {
        assert_has(&run(script, "").assert_code(code), result);
    }
}

#[test]
fn impossible_logs_are_refused() {
    run("log n1 2 1\nshow", "").assert_code(2).assert_stderr_has("cannot decrease");
    run("log n1 1 3\nlog n2 2 3\nshow", "").assert_code(2).assert_stderr_has("Log Matching");
    run("log n1 1 3\nterm 2\nshow", "").assert_code(2).assert_stderr_has("at least 3");
    run("log n1 1\nshow", "--strategy abd").assert_code(2).assert_stderr_has("cannot start from given logs");
}

#[test]
fn nothing_happens_unasked() {
    let script = "strategy raft\ncrash n1\nA writes X=1 at n2\n".to_owned() + &"drop all\n".repeat(500);
    let output = run(script.clone() + "show", "").assert_code(5);
    assert!(!output.stdout.contains("leader, term 2") && !output.stdout.contains("candidate"));

    assert_has(&run(script + "wait 2s\nA writes X=2", "").assert_code(0), "becomes leader in term");
}

#[test]
fn later_messages_overtake_unless_links_are_fifo() {
    let steps =
        "strategy lamport\nnodes A B\nc writes X=1 at A reaching A\nc writes Y=2 at A\nc reads Y at B\n";
    assert_has(&run(steps, "").assert_code(0), "B returns 2");
    assert_has(&run(format!("links fifo\n{steps}"), "").assert_code(1), "B returns nothing");
}

#[test]
fn dropped_message_never_arrives() {
    let script = |verb| {
        format!("strategy lamport\nc writes X=1 reaching n1\n{verb} n1 to n2\ndeliver all\nc reads X at n2")
    };
    run(script("deliver"), "").assert_code(0);
    run(script("drop"), "").assert_code(1);
}

#[test]
fn retry_after_a_lost_reply_needs_sessions() {
    let script = "A increments X without reply\ndrop n1 to A\nA retries\nB reads X";
    assert_has(&run(script, "").assert_code(0), "B reads X n1 returns 1");
    assert_has(&run(script, "--set strategy.options.sessions=false").assert_code(1), "returns 2");
}

#[test]
fn rejected_request_can_be_retried_elsewhere() {
    let output = run("strategy raft\nA writes X=1 at n2\nA retries at n1\nA retries", "").assert_code(0);
    assert_has(&output, "n2 refuses: it is not the leader");
    assert_has(&output, "A retries at n1 acknowledged by n1");
    assert_has(&output, "A has no open request");
}

#[test]
fn faults_last_until_a_step_ends_them() {
    let script = "strategy raft\npartition n1 | n2 n3\nA writes X=1\npause n2\nB reads X at n2\nheal\nresume n2\nwait 100ms";
    let output = run(script, "").assert_code(0);
    assert_has(&output, "n1 waits for n2 or n3");
    assert_has(&output, "stays open: n2 is paused");
    assert_has(&output, "wait 100ms step 2 is acknowledged");
}

#[test]
fn end_of_a_fault_is_described_as_what_it_is() {
    assert_has(&run("A writes X=1\nisolate n1\nheal reaching n1 n2", ""), "all links work");
    run("A writes X=1\ncrash n1\nresume n1", "")
        .assert_code(2)
        .assert_stderr_has("write `restart n1` instead");
}

#[test]
fn slow_clock_loses_the_later_write() {
    let script = "strategy lww\nclock n2 -5s\nA writes X=1 at n1\nB writes X=2 at n2\nB reads X at n2";
    assert_has(&run(script, "").assert_code(1), "n2 returns 1");
    run(script.replace("-5s", "5s"), "").assert_code(0);
}

#[test]
fn model_follows_from_the_operations() {
    for (script, result) in [
        ("initially X=1\nA changes X from 1 to 2\nB changes X from 1 to 3", "returns false"),
        ("A appends 1 to L\nA appends 2 to L\nB reads L", "returns [1"),
        ("A enqueues 7 to Q\nB dequeues from Q", "returns 7"),
        ("A adds milk to cart\nA removes milk from cart\nB checks milk in cart", "returns false"),
        ("initially X=100\nA decrements X by 3\nB reads X", "returns 97"),
        ("nodes leader follower\nA writes X=1 at leader", "acknowledged by Leader"),
        ("strategy transactions\ninitially X=7 Y=7\nA transacts read X and write Y=0", "returns [7"),
        ("A increments X by 3\nB reads X", "returns 3"),
        ("A writes X=a\nA deletes X\nB reads X", "returns nothing"),
        ("A acquires L\nB acquires L\nA releases L\nB acquires L", "refuses"),
        ("A claims leader=A\nB claims leader=B\nA resigns leader=A", "returns false"),
        ("strategy transactions\nA transacts write X=1\nB transacts read X, write Y=2", "returns [1"),
        ("leader writes X=1\nB: reads X", "returns 1"),
        ("strategy multi-leader\nnodes P Q\nQ writes X=1", "acknowledged by Q"),
    ] {
        assert_has(&run(script, "").assert_code(0), result);
    }
}

#[test]
fn key_may_end_like_an_adverb_or_never_be_written() {
    for (script, result) in [
        ("A writes anomaly=1\nB reads anomaly", "returns 1"),
        ("A sets assembly to 2\nA writes assembly 3\nB reads assembly", "returns 3"),
        ("A increments monopoly\nB reads monopoly", "returns 1"),
        ("A writes X=1\nB reads Y", "returns nothing"),
        ("A writes checking=1\nB reads savings", "returns nothing"),
    ] {
        assert_has(&run(script, "--strict").assert_code(0), result);
    }
    for script in [
        "A writes checking=1\nB reads chekcing",
        "A writes 1\nB reads locally\nC reads locally",
        "A increments locally",
    ] {
        run(script, "").assert_code(2).assert_stderr_has("write it in quotes");
    }
}

#[test]
fn json_scenario_gives_steps_variants_and_expectations() {
    let scenario = serde_json::json!({
        "steps": FAILOVER.lines().skip(1).collect::<Vec<_>>(),
        "variants": [
            {"strategy": "single-leader", "expect": {"verdict": "not-linearizable", "anomaly": "stale-read"}},
            {"strategy": "raft"},
        ],
    });
    let dir = TestDir::new();
    dir.write("both.json", scenario.to_string());
    dir.anachron("catalogue both.json --strict")
        .run()
        .assert_code(0)
        .assert_stdout_has("2 variants: all passed");
    assert_has(
        &dir.anachron("run both.json --variant raft").run().assert_code(0),
        "under single-leader, it is acknowledged",
    );

    let parsed = anachron::Scenario::parse(&scenario.to_string()).expect("a valid scenario");
    assert_eq!(anachron::Scenario::parse(&parsed.to_json().expect("a scenario can be saved")), Ok(parsed));
}

mod slow {
    use super::*;

    #[test]
    fn bad_line_has_a_position_and_a_suggestion() {
        for (line, position, hint) in [
            ("A wrties X=5", "3:3", "did you mean `A writes X=5`?"),
            ("crahs n1", "3:1", "did you mean `crash n1`?"),
            ("n1 crashs", "3:4", "did you mean `crash n1`?"),
            ("n1 sends m to n2", "3:4", "the strategy sends the messages"),
            ("A reads X -> 5", "3:11", "did you mean `A reads X: returns 5`?"),
            ("A acquires L", "3:1", "a write takes the lock itself"),
            ("everything explodes", "3:1", "the other steps are crash"),
            ("A writes X", "3:11", "for example, `A writes X=5`"),
            ("A reads X at n7", "3:14", "`nodes 5`"),
            ("A reads X reachign n1", "3:11", "did you mean `A reads X reaching n1`?"),
            ("A writes é=\"5", "3:12", "the quote is not closed"),
            ("restart n2", "3:9", "add `crash n2`"),
            ("deliver n1", "3:11", "for example, `deliver n1 to n2`"),
            ("wait 2", "3:6", "hint:"),
            ("wait 1m", "3:6", "no known unit"),
            ("A writes X=5: ok", "3:15", "`stays open`"),
            ("expect no stale read", "3:8", "did you mean `expect linearizable`?"),
            ("wait 10h", "3:6", "in total"),
            ("Z retries", "3:1", "no earlier operation"),
            ("log n1 1", "3:1", "before the first step"),
            ("strategy rafft", "3:10", "did you mean `raft`?"),
            ("strategy raft raeds=lease", "3:15", "did you mean `reads`?"),
            ("expect stale-raed", "3:8", "did you mean `stale-read`?"),
        ] {
            for ending in ["\n", "\r\n", "\r"] {
                let script = ["# A title", "A writes X=1", line].join(ending);
                run(script, "")
                    .assert_code(2)
                    .assert_stderr_has(&format!("test.steps:{position}"))
                    .assert_stderr_has(hint);
            }
        }
    }
}
