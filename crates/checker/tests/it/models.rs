//! Checks the steps of adding a model that the compiler cannot enforce. See `src/model.rs`.

use anachron_checker::proof::verify;
use anachron_checker::{CheckOptions, Model, VerdictKind, check};
use anachron_formats::parse;

/// For each model, a valid and an invalid sequential history that distinguish it from the other models.
const EXAMPLES: [(Model, &str, &str); 19] = [
    (Model::Register, "write 1; write 2; read → 2", "write 1; write 2; read → 1"),
    (Model::CasRegister, "write 1; cas [1,2] → true; read → 2", "write 1; cas [2,3] → true"),
    (Model::KeyValue, r#"write "a"; append "b"; read → "ab""#, r#"write "a"; append "b"; read → "b""#),
    (
        Model::MultiRegister,
        r#"multi-write {"x":1,"y":2}; multi-read ["x","y"] → [1,2]"#,
        r#"multi-write {"x":1,"y":2}; multi-read ["x","y"] → [1,1]"#,
    ),
    (Model::Mutex, "acquire; release; acquire", "acquire; acquire"),
    (Model::FencingLock, "acquire → 1; release; acquire → 2", "acquire → 2; release; acquire → 1"),
    (Model::LeaderRegister, "claim 1 → true; claim 2 → false; read → 1", "claim 1 → true; claim 2 → true"),
    (Model::Queue, "enqueue 1; enqueue 2; dequeue → 1", "enqueue 1; enqueue 2; dequeue → 2"),
    (Model::Stack, "push 1; push 2; pop → 2", "push 1; push 2; pop → 1"),
    (Model::Set, "add 1; add 1; read → [1]", "add 1; add 1; read → [1,1]"),
    (Model::Multiset, "add 1; add 1; read → [1,1]", "add 1; add 1; read → [1]"),
    (Model::Counter, "increment 2; increment 3; read → 5", "increment 2; increment 3; read → 6"),
    (Model::List, "append 1; append 2; read → [1,2]", "append 1; append 2; read → [2,1]"),
    (Model::PriorityQueue, "insert 2; insert 1; extract-min → 1", "insert 2; insert 1; extract-min → 2"),
    (Model::OwnedLock, "acquire-as 1; release-as 1; acquire-as 2", "acquire-as 1; acquire-as 1"),
    (
        Model::ReentrantLock,
        "acquire-as 1; acquire-as 1; release-as 1",
        "acquire-as 1; acquire-as 1; release-as 1; acquire-as 2",
    ),
    (
        Model::Semaphore,
        "acquire-permits 1; release-permits 1; acquire-permits 1",
        "acquire-permits 1; acquire-permits 1",
    ),
    (
        Model::Transactions,
        r#"txn [["w","x",1]] → [null]; txn [["r","x",null]] → [1]"#,
        r#"txn [["w","x",1]] → [null]; txn [["r","x",null]] → [2]"#,
    ),
    (Model::Deque, "push-front 1; push-front 2; pop-back → 1", "push-front 1; push-front 2; pop-back → 2"),
];

/// Checks a sequential history, verifies the certificate and returns the verdict.
fn check_sequential(model: Model, operations: &str) -> VerdictKind {
    let line = |(number, text): (usize, &str)| {
        let (request, result) = text.split_once(" → ").unwrap_or((text, "null"));
        let (name, argument) = request.split_once(' ').unwrap_or((request, "null"));
        let (call, end) = (2 * number, 2 * number + 1);
        format!(r#"{{"client":0,"f":"{name}","arg":{argument},"ret":{result},"call":{call},"return":{end}}}"#)
    };
    let lines: Vec<String> = operations.split("; ").enumerate().map(line).collect();
    let history = parse(lines.join("\n").as_bytes(), None).expect(operations).history;
    let options = CheckOptions::new(model);
    let verdict = check(&history, &options).expect(operations);
    for result in &verdict.parts {
        assert_eq!(verify(&history, &options, result), Ok(()), "{model}: {operations}");
    }
    verdict.kind()
}

#[test]
fn every_model_accepts_and_rejects_its_examples() {
    assert_eq!(EXAMPLES.map(|(model, ..)| model), Model::ALL, "one example per model");
    for (model, valid, invalid) in EXAMPLES {
        assert_eq!(check_sequential(model, valid), VerdictKind::Linearizable, "{model}: {valid}");
        assert_eq!(check_sequential(model, invalid), VerdictKind::NotLinearizable, "{model}: {invalid}");
    }
}

#[test]
fn model_list_is_complete() {
    let source = include_str!("../../src/model.rs");
    assert_eq!(source.matches("=> info(").count(), Model::ALL.len(), "`Model::ALL` lists every model");
}

#[test]
fn every_model_operation_can_be_parsed() {
    let arguments = ["null", "1", "[1,2]", r#"["x"]"#, r#"{"x":1}"#, r#"[["r","x",null]]"#];
    let results = ["null", "1", "true", "[1]", "[]"];
    for model in Model::ALL {
        for name in model.operations() {
            let parses = |arg: &str, ret: &str| {
                let line =
                    format!(r#"{{"client":0,"f":"{name}","arg":{arg},"ret":{ret},"call":1,"return":2}}"#);
                parse(line.as_bytes(), None)
                    .is_ok_and(|parsed| model.supports(&parsed.history.records[0].operation))
            };
            let is_parsed = arguments.iter().any(|arg| results.iter().any(|ret| parses(arg, ret)));
            assert!(is_parsed, "`{name}` of {model} is missing from the history crate's `verb.rs`");
        }
    }
}

#[test]
fn every_model_is_documented() {
    let docs = include_str!("../../../../docs/models.md");
    let rows: Vec<&str> = docs.lines().filter(|line| line.starts_with("| `")).collect();
    for model in Model::ALL {
        let name = format!("`{model}`");
        let is_documented =
            rows.iter().any(|row| row.split('|').nth(1).is_some_and(|names| names.contains(&name)));
        assert!(is_documented, "docs/models.md has no row for {model}");
    }
}
