//! No file can make Anachron start a program, and an artefact cannot reach outside its directory.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};

use serde_json::json;

use crate::harness::{TestDir, anachron};

const SCENARIO: &str = include_str!("../../../../docs/sweeps/rare.json");

/// Every command, with argument lists that make it read a file. The list is empty for commands that read
/// none.
const COMMAND_CASES: [(&str, &[&str]); 24] = [
    ("run", &["program.json", "history.jsonl"]),
    ("test", &["--scenario program.json"]),
    ("grade", &["program.json --bin ./missing"]),
    // A cluster file is a script, but no other kind of file can pass for one.
    ("cluster", &["program.json", "history.jsonl"]),
    ("check", &["history.jsonl --certificate cert.json"]),
    ("verify", &["cert.json history.jsonl", "history.jsonl history.jsonl"]),
    ("explain", &["program.json"]),
    ("explore", &["program.json"]),
    (
        "sweep",
        &[
            "program.json --seed 0",
            "ok.json --seed 0 --out s.jsonl --set title=./mark",
            "ok.json --resume s.jsonl",
        ],
    ),
    ("compare", &["program.json abd --seed 0"]),
    ("merge", &["s.jsonl --out all.jsonl"]),
    ("shrink", &["program.json"]),
    ("mutants", &["abd-no-write-back --seeds 1 --most-seeds 1 --most-runs 1 --cases cases"]),
    ("artefact", &["out figures.txt --without-program"]),
    ("reproduce", &["paper", "--figures published.json"]),
    ("catalogue", &["program.json"]),
    ("site", &["site --scenarios cases --course none"]),
    ("serve", &[]),
    ("list", &[]),
    ("campaign", &[]),
    ("matrix", &[]),
    ("new", &[]),
    ("completions", &[]),
    ("man", &[]),
];

/// Returns a directory with a valid scenario and a script `mark` that creates the file `marker`.
fn fixture() -> TestDir {
    let dir = TestDir::new();
    fs::create_dir(dir.path().join("paper")).expect("a directory");
    dir.write("ok.json", SCENARIO).write("paper/ok.json", SCENARIO);
    for name in ["mark", "paper/mark", "paper/rsvg-convert"] {
        dir.write(name, format!("#!/bin/sh\n: > '{}/marker'\n", dir.path().display()));
        fs::set_permissions(dir.path().join(name), fs::Permissions::from_mode(0o755))
            .expect("the script can be made executable");
    }
    dir
}

fn write_manifest(dir: &TestDir, input: &str, commands: &[&str]) {
    let figure = |command| json!({ "command": format!("anachron {command}"), "code": 0, "files": {} });
    let figures: Vec<_> = commands.iter().map(figure).collect();
    let inputs = json!({ "ok.json": "0", input: "0" });
    let manifest = json!({ "anachron": "0.1.0", "engine": 3, "inputs": inputs, "figures": figures });
    dir.write("paper/artefact.json", manifest.to_string());
}

#[test]
fn no_file_starts_a_program() {
    let welcome = anachron("--output jsonl").run().json_objects();
    for command in welcome[0]["commands"].as_array().expect("a list") {
        assert!(COMMAND_CASES.iter().any(|(name, _)| command == name), "add {command} to COMMAND_CASES");
    }
    let dir = fixture();
    let program_scenario =
        SCENARIO.replace("single-leader", "program").replace(r#""reads": "any""#, r#""bin": "./mark""#);
    let read = json!({ "client": "./mark", "f": "read", "ret": "./mark", "call": 0, "return": 1 });
    let published = json!([{
        "of": "./mark", "story": "program.json", "measure": "stale-reads", "published": 1, "unit": "%",
        "precision": 1, "seeds": 1, "source": "./mark",
    }]);
    fs::create_dir(dir.path().join("cases")).expect("a directory");
    dir.write("program.json", &program_scenario)
        .write("cases/abd-no-write-back.json", &program_scenario)
        .write("cases/a.json", &program_scenario);
    dir.write("history.jsonl", read.to_string()).write("published.json", published.to_string());
    dir.write("figures.txt", "anachron run ok.json --bin=/bin/sh mark");
    write_manifest(&dir, "mark", &["run ok.json --bin sh -- mark"]);
    let marker = dir.path().join("marker");
    for (command, cases) in COMMAND_CASES {
        for arguments in cases {
            dir.anachron(&format!("{command} {arguments}")).env("PATH", ".:/usr/bin:/bin").run();
            assert!(!marker.exists(), "{command} {arguments}");
        }
    }
    std::process::Command::new("/bin/sh").arg(dir.path().join("mark")).status().expect("a shell");
    assert!(marker.exists(), "the script must leave a marker when it runs");
}

#[test]
fn artefact_is_validated_before_anything_runs() {
    let dir = fixture();
    symlink("../ok.json", dir.path().join("paper/link.json")).expect("a link");
    dir.write("paper/far.json", r#"{"latency": {"empirical": {"file": "../ok.json"}}}"#);
    for (input, command, reason) in [
        ("mark", "run ok.json --bin sh mark", "`--bin` is not allowed"),
        ("mark", "run ok.json --trace ../a=b", "outside the artefact"),
        ("../ok.json", "run ok.json", "outside the artefact"),
        ("link.json", "run link.json", "outside the artefact"),
        ("far.json", "run far.json", "outside the artefact"),
    ] {
        write_manifest(&dir, input, &["run ok.json", command]);
        assert_eq!(dir.anachron("reproduce paper").run().assert_code(2).assert_stderr_has(reason).stdout, "");
    }
}

#[test]
fn svg_converter_never_comes_from_the_artefact() {
    let dir = fixture();
    write_manifest(&dir, "rsvg-convert", &["sweep ok.json --seeds 0..2 --plot a.pdf"]);
    let path = format!(":.:{}/paper", dir.path().display());
    dir.anachron("reproduce paper").env("PATH", &path).run().assert_code(4);
    assert!(!dir.path().join("marker").exists());
}

#[test]
fn artefact_from_first_release_is_compared_by_its_data() {
    let artefact = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/artefact-0.1.0");
    let output = anachron("reproduce")
        .arg(artefact)
        .run()
        .assert_code(3)
        .assert_stdout_has("1 of 2 figures reproduced, 1 not compared");
    assert_eq!(output.stderr, "", "the old checksums must match");
}
