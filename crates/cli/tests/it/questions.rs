//! `anachron check` where the question is half the answer: which model, which initial value, and whether there is
//! anything to judge.

use std::fmt::Write as _;
use std::time::{Duration, Instant};

use crate::check::hard;
use crate::harness::{Folder, anachron};

/// Operations one after another, each by a client of its own.
fn history(operations: &[&str]) -> String {
    operations.iter().enumerate().fold(String::new(), |mut text, (number, operation)| {
        let (call, end) = (2 * number, 2 * number + 1);
        writeln!(text, "{{\"client\":{number},{operation},\"call\":{call},\"return\":{end}}}")
            .expect("a string");
        text
    })
}

fn check(options: &str, operations: &[&str]) -> crate::harness::Ran {
    Folder::new().file("h.jsonl", history(operations)).anachron(&format!("check h.jsonl {options}")).run()
}

const TAKE: &str = r#""f":"acquire-as","arg":1"#;

#[test]
fn an_acquire_with_a_number_is_asked_for() {
    check("", &[TAKE, TAKE]).ends_with(2).notes("--model semaphore --initial N");
    check("--model semaphore", &[TAKE, TAKE]).ends_with(2).notes("--initial 2");
    check("--model semaphore --initial 2 --verify", &[TAKE, TAKE]).ends_with(0);
    let ran = check("--model semaphore --initial 2 --verify", &[TAKE, TAKE, TAKE]).ends_with(1);
    ran.says("semaphore limit exceeded").says("3 permits of the semaphore were held concurrently");
}

#[test]
fn an_owner_releases_what_it_holds() {
    let (take, give) = (r#""f":"acquire-as","arg":"n1""#, r#""f":"release-as","arg":"n2""#);
    check("--verify", &[take, give])
        .ends_with(1)
        .says("model owned-lock (inferred)")
        .says("without holding it");
    let twice = check("", &[take, take, r#""f":"release-as","arg":"n1""#]).ends_with(1);
    twice.says("`--model reentrant-lock`");
    check("--model reentrant-lock", &[take, take]).ends_with(0);
}

#[test]
fn a_history_tells_which_objects_of_a_story_begin_with_their_own_value() {
    let story = include_str!("../../../scenario/tests/data/own-initial.json");
    let folder = Folder::new();
    folder.file("accounts.json", story);
    folder.anachron("run accounts.json --verify --levels --history seen.jsonl").run().ends_with(0);
    folder.anachron("check seen.jsonl --model register --verify").run().ends_with(0);
}

#[test]
fn a_read_before_every_write_names_the_initial_value() {
    let preloaded =
        [r#""f":"read","ret":50"#, r#""f":"cas","arg":[50,51],"ret":true"#, r#""f":"read","ret":51"#];
    check("", &preloaded).ends_with(1).says("`--initial 50`");
    check("--initial any --verify", &preloaded).ends_with(0).says("initially the object was 50");
    let two = [
        r#""key":"a","f":"read","ret":5"#,
        r#""key":"b","f":"read","ret":6"#,
        r#""key":"a","f":"write","arg":1"#,
    ];
    check("", &two).ends_with(1).says("may have started with a different value");
    check("--initial any", &two).ends_with(0).says("initially a was 5, b was 6");
    // A stale read is one, whatever was there at first.
    let stale = [r#""f":"write","arg":1"#, r#""f":"write","arg":2"#, r#""f":"read","ret":1"#];
    check("--initial any --verify", &stale).ends_with(1).says("NOT LINEARIZABLE: stale read");
    assert!(!check("", &stale).stdout.contains("hint"));
    // Where both are so, the value that was there shows what else is wrong.
    let both = [r#""f":"read","ret":0"#, stale[0], stale[1], stale[2]];
    check("", &both).ends_with(1).says("NOT LINEARIZABLE: garbage read").says("`--initial 0`");
    check("--initial 0 --verify", &both).ends_with(1).says("NOT LINEARIZABLE: stale read");
}

#[test]
fn certificates_name_the_initial_value() {
    let folder = Folder::new();
    for (name, last, code) in [("fine", 51, 0), ("wrong", 52, 1)] {
        let read = format!(r#""f":"read","ret":{last}"#);
        let text = history(&[r#""f":"read","ret":50"#, r#""f":"write","arg":51"#, &read]);
        folder.file(name, text);
        folder
            .anachron(&format!("check {name} --initial any --certificate proof.json"))
            .run()
            .ends_with(code);
        folder.anachron(&format!("verify proof.json {name}")).run().ends_with(0).says("certificate verified");
    }
}

#[test]
fn a_text_that_looks_like_the_number_is_told() {
    let ran = check("", &[r#""f":"write","arg":83"#, r#""f":"read","ret":"83""#]).ends_with(1);
    ran.says("the string \"83\" was read, but the number 83 was written");
}

#[test]
fn nothing_observed_is_no_pass() {
    let folder = Folder::new();
    let failed = r#"{"client":0,"f":"write","arg":1,"call":0,"return":1,"outcome":"fail"}"#;
    folder
        .file("failed.jsonl", failed)
        .file("none.edn", "[]")
        .file("fine.jsonl", history(&[r#""f":"write","arg":1"#]));
    folder
        .anachron("check failed.jsonl")
        .run()
        .ends_with(5)
        .says("no successful operations: the only operation did not succeed");
    folder.anachron("check none.edn").run().ends_with(5).says("no client operations");
    folder
        .anachron("check failed.jsonl fine.jsonl")
        .run()
        .ends_with(5)
        .says("1 with no successful operations");
    let objects = folder.anachron("check failed.jsonl --output jsonl").run().ends_with(5).objects();
    assert_eq!(objects[0]["verdict"], "nothing-observed");
}

#[test]
fn registers_are_written_alone_and_read_together() {
    let write = r#""key":"x","f":"write","arg":1"#;
    check("--verify", &[write, r#""f":"multi-read","arg":["x","y"],"ret":[1,null]"#]).ends_with(0);
    check("--verify", &[write, r#""f":"multi-read","arg":["x","y"],"ret":[2,null]"#]).ends_with(1);
    let append = r#""f":"txn","arg":[["append","5",1]],"ret":[null]"#;
    let read = |seen: &str| format!(r#""f":"txn","arg":[["r","5",null]],"ret":[{seen}]"#);
    check("--verify", &[append, append, &read("[1,1]")]).ends_with(0);
    check("--verify", &[append, append, &read("[1]")]).ends_with(1);
}

/// One key is certainly wrong, and another would take hours.
#[test]
fn a_certain_violation_waits_for_no_other_key() {
    let stale = [
        r#""key":"bad","f":"write","arg":1"#,
        r#""key":"bad","f":"write","arg":2"#,
        r#""key":"bad","f":"read","ret":1"#,
    ];
    let folder = Folder::new();
    folder.file("h.jsonl", hard() + &history(&stale).replace("\"client\":", "\"client\":10"));
    let start = Instant::now();
    let ran = folder.anachron("check h.jsonl --budget 1h").run().ends_with(1);
    ran.says("NOT LINEARIZABLE: stale read").says("1 other object is undecided: the object without a key.");
    assert!(start.elapsed() < Duration::from_mins(1), "{:?}", start.elapsed());
}

/// What is piped in is judged as the file is, within the budget.
#[test]
fn a_piped_file_takes_no_longer_than_a_file() {
    let start = Instant::now();
    anachron("check - --lag 0 --budget 1s").stdin(hard()).run().ends_with(3).says("the time limit");
    assert!(start.elapsed() < Duration::from_mins(1), "{:?}", start.elapsed());
}

#[test]
fn the_verdict_is_told_before_its_certificate_fails() {
    let ran = check("--certificate /dev/full", &[r#""f":"write","arg":1"#]).ends_with(70);
    ran.says("✓ LINEARIZABLE").notes("cannot write to `/dev/full`");
}
