//! The law of spelling: a baseline records what a step means, so only another meaning is a difference.
//!
//! Each seed draws a script from a table of meanings, and writes it twice with spellings drawn from the grammar of steps.

use super::super::random::Random;
use crate::harness::{TestDir, cases};

/// Each row has the spellings of one sequence of steps. No two rows mean the same, and each leaves the cluster healthy.
const MEANINGS: &[&[&str]] = &[
    &["wait 1s", "wait 1000ms", "sleep 1 second", "wait for 1000000us"],
    &["wait 1500ms", "wait 1.5s"],
    &["clock n2 +2s", "clock n2 2000ms"],
    &["clock n2 -2s", "clock n2 - 2000 ms"],
    &["C writes X=2", "client C sets X to 2", "C writes X=2 reaching all", "C writes X=2 reaching n3 n1 n2"],
    &["C writes X=2 reaching n1 n2", "C writes X=2 reaching n2 n1", "C writes X=2 reaching all except n3"],
    &["C writes X=2 reaching n1 n3", "C writes X=2 reaching [n3, n1]"],
    &["D reads X at n2 reaching n3", "D reads X reaching n2 n3 at n2", "D gets X from n2 reaching n3 and n2"],
    &["D reads X at n2", "D reads X via n2 reaching n1 n3"],
    &["crash n2 n3\nrestart n2 n3", "n3 and n2 crash\nrestart n3 n2", "kill n3, n2\nrestart all"],
    &["crash n2\nrestart n2", "n2 goes down\nn2 comes back up"],
    &["pause n1 n2\nresume n1 n2", "pause n2 n1\nresume n2 n1"],
    &[
        "partition n1 | n2 n3\nheal",
        "partition n3 n2 | n1\nheal",
        "partition n1 | rest\nheal",
        "isolate n1\nheal all",
    ],
    &["partition n2 | n1 n3\nheal", "n2 is isolated\nheal"],
    &["partition n1 | rest\npartition n2 | rest\nheal", "partition n2 n3 | n1\npartition n3 n1 | n2\nheal"],
    // Unlike a second `partition`, a second `isolate` leaves the first in place.
    &["isolate n1\nisolate n2\nheal", "isolate n1 from n3 n2\nisolate n1 n3\nheal"],
    &["cut n1 n2\nheal", "cut n2 n1\nheal", "cut link between n2 and n1\nheal"],
    &["cut n1 to n2\nheal", "cut from n1 to n2\nheal"],
    &["cut n2 to n1\nheal"],
    &["cut n1 to n2 n3\nheal", "cut n1 to n3 n2\nheal"],
    &["deliver n1 n2 to n3", "deliver messages from n2 n1 to n3"],
    &["drop to n1 n2", "lose all messages to n2 n1"],
    &[
        "E writes Y=7\nexpect Y=7 at n1 n2 n3",
        "E writes Y=7\nexpect Y=7 at all",
        "E writes Y=7\nexpect Y=7 on n3 n2 n1",
    ],
    &["E writes Y=7\nexpect Y=7 at n1 n2", "E writes Y=7\nexpect Y=7 at n2 n1"],
    &[
        "E writes Z=1\nexpect Z=1 at n2\nexpect E is acknowledged",
        "E writes Z=1\nexpect E is acknowledged\nexpect Z=1 at n2",
    ],
];

fn spell(meanings: &[usize], random: &mut Random) -> String {
    let steps: Vec<&str> = meanings.iter().map(|&index| *random.choose(MEANINGS[index])).collect();
    let script = format!("strategy abd\nA writes X=1\n{}\nB reads X", steps.join("\n"));
    // A step that is drawn at random may have no effect.
    let idle: serde_json::Map<_, _> =
        (1..20).map(|step| (format!("step-{step}"), "It is random.".into())).collect();
    serde_json::json!({ "steps": script.lines().collect::<Vec<_>>(), "allow_idle": idle }).to_string()
}

#[test]
fn only_another_meaning_of_a_step_is_a_difference() {
    let mut wrong = Vec::new();
    let seeds = cases(16, 40);
    for seed in 0..seeds {
        let dir = TestDir::new();
        let mut random = Random(seed);
        let mut meanings: Vec<usize> = (0..MEANINGS.len()).collect();
        random.shuffle(&mut meanings);
        let original = spell(&meanings[..4], &mut random);
        dir.write("s.json", &original);
        dir.anachron("catalogue s.json --baseline b.txt --update-baseline").run().assert_code(0);

        // The table has similar meanings side by side.
        let same = spell(&meanings[..4], &mut random);
        meanings[0] = (meanings[0] + 1) % MEANINGS.len();
        for (script, code) in [(same, 0), (spell(&meanings[..4], &mut random), 1)] {
            let output = dir.write("s.json", &script).anachron("catalogue s.json --baseline b.txt").run();
            if output.code != code {
                wrong.push(format!("seed {seed}:\n{original}\n{script}\n{}{}", output.stdout, output.stderr));
            }
        }
    }
    assert!(wrong.is_empty(), "{} of {} wrong:\n{}", wrong.len(), 2 * seeds, wrong.join("\n"));
}

#[test]
fn order_of_a_result_matters_only_in_a_list() {
    for (verb, key, code) in [("adds", "the set X", 0), ("appends", "X", 1)] {
        let dir = TestDir::new();
        let script =
            |result| format!("A {verb} 1 to {key}\nA {verb} 2 to {key}\nA reads X: returns {result}\n");
        dir.write("s.steps", script("[1, 2]"));
        dir.anachron("catalogue s.steps --baseline b.txt --update-baseline").run().assert_code(0);
        dir.write("s.steps", script("[2, 1]"));
        let output = dir.anachron("catalogue s.steps --baseline b.txt").run().assert_code(code);
        assert_eq!(output.stdout.contains("no differences"), code == 0);
    }
}

#[test]
fn request_without_at_reaches_the_node_that_gets_it() {
    // The receiver is the first leader, the promoted one, or the first node that is up.
    for (start, receiver, other, last) in [
        ("A writes Y=1", "n1", "n2", "n3"),
        ("show\ncrash n1\npromote n3\nrestart n1", "n3", "n2", "n1"),
        ("strategy leaderless\nnodes 4\ncrash n1", "n2", "n3", "n1 n4"),
    ] {
        for (recorded, current, code) in [
            (format!("reaching {receiver} {other}"), format!("reaching {other}"), 0),
            ("reaching nobody".to_owned(), format!("reaching {receiver}"), 0),
            (format!("reaching {other} {last}"), String::new(), 0),
            (format!("reaching {receiver} {other}"), format!("reaching {receiver}"), 1),
        ] {
            let dir = TestDir::new();
            dir.write("s.steps", format!("{start}\nA writes Z=1\nB writes X=1 {recorded}\n"));
            dir.anachron("catalogue s.steps --baseline b.txt --update-baseline").run().assert_code(0);
            dir.write("s.steps", format!("{start}\nA writes Z=1\nB writes X=1 {current}\n"));
            dir.anachron("catalogue s.steps --baseline b.txt").run().assert_code(code);
        }
    }
}
