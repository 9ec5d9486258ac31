//! `anachron catalogue` with directories.

use std::fs;

use anachron::studies::{Evaluator, Status};

use crate::harness::TestDir;

fn scenario(verdict: &str) -> String {
    let client = r#"{"name": "A", "operations": [{"f": "write", "arg": 1}]}"#;
    format!(r#"{{"strategy": "abd", "clients": [{client}], "expect": {{"verdict": "{verdict}"}}}}"#)
}

/// Creates `raft/`, whose name is also a filter, with a passing scenario and a nested failing one of the same ID.
fn project() -> TestDir {
    let dir = TestDir::new();
    for path in ["raft/nested", "raft/.hidden", "empty"] {
        fs::create_dir_all(dir.path().join(path)).expect("a directory");
    }
    dir.write("raft/a.json", scenario("linearizable"))
        .write("raft/nested/a.json", scenario("not-linearizable"))
        .write("raft/.hidden/b.json", "{")
        .write("raft/README.md", "Anomalies")
        .write("raft/history.json", "{\"f\": \"read\"}\n{\"f\": \"read\"}\n")
        .write("raft/schema.json", anachron::scenarios::SCHEMA);
    dir
}

#[test]
fn directory_runs_its_scenarios_once_and_no_others() {
    let dir = project();
    for arguments in ["raft", "raft/", ".", "raft/nested raft/a.json ./raft"] {
        dir.anachron(&format!("catalogue {arguments}"))
            .run()
            .assert_code(1)
            .assert_stdout_has("2 scenarios, 2 variants: 1 passed, 1 failed")
            .assert_stdout_has("a.json  1 variant")
            .assert_stderr_has("schema.json`, which is not a scenario");
    }
    dir.anachron("catalogue raft/nested followers/raft --max-seeds 0")
        .run()
        .assert_code(1)
        .assert_stdout_has("back-in-time-two-followers");
    dir.write("raft/nested/a.json", scenario("linearizable"));
    dir.anachron("catalogue raft")
        .run()
        .assert_code(0)
        .assert_stdout_has("2 scenarios, 2 variants: all passed");
}

#[test]
fn empty_directory_and_broken_files_are_errors() {
    let dir = project();
    for arguments in ["empty", "raft/a.json empty"] {
        dir.anachron(&format!("catalogue {arguments}"))
            .run()
            .assert_code(5)
            .assert_stderr_has("no scenario files in `empty`");
    }
    for broken in
        ["", "{", "null", "{}", "[]", "\"\"", &scenario("linearizable").replace("clients", "cleints")]
    {
        dir.write("raft/nested/a.json", broken);
        dir.anachron("catalogue raft").run().assert_code(2).assert_stderr_has("a.json");
    }
}

#[test]
fn file_is_neither_a_filter_nor_a_built_in_scenario() {
    let dir = TestDir::new();
    for name in ["lamport", "lamport-1-5-1"] {
        dir.write(name, scenario("not-linearizable"));
        let output = dir.anachron(&format!("catalogue {name}")).run().assert_code(1);
        let (_, replay) = output.stdout.split_once("Replay: anachron ").expect("a replay command");
        if cfg!(unix) {
            dir.anachron(replay.lines().next().expect("a line")).run().assert_code(0);
        }
    }
}

#[test]
fn missing_directory_is_not_a_filter() {
    let dir = TestDir::new();
    dir.anachron("catalogue two-followers/")
        .run()
        .assert_code(5)
        .assert_stderr_has("directory `two-followers/` not found");
    dir.anachron("catalogue back-in-time-two-followers/ --max-seeds 0").run().assert_code(0);
    assert!(Evaluator::default().select(&["two-followers/"]).is_err());
}

#[cfg(unix)]
#[test]
fn symbolic_links_are_followed_once() {
    let dir = project();
    let link =
        |target: &str, name: &str| std::os::unix::fs::symlink(target, dir.path().join(name)).expect("a link");
    link("..", "raft/nested/cycle");
    dir.anachron("catalogue raft").run().assert_code(1).assert_stdout_has("2 scenarios");
    link("missing.json", "raft/dangling.json");
    dir.anachron("catalogue raft").run().assert_code(2).assert_stderr_has("dangling.json");
}

#[test]
fn library_selects_directories() {
    let (dir, evaluator) = (project(), Evaluator::default());
    let select = |name: &str| evaluator.select(&[dir.path().join(name).to_str().expect("a UTF-8 path")]);
    let selection = select("raft").expect("valid scenarios");
    assert_eq!(selection.sources().count(), 2);
    assert_eq!(evaluator.verify(&selection, None).expect("valid variants").status(), Status::Violation);
    assert!(select("empty").is_err());
}

#[test]
fn artefact_includes_a_directory() {
    let dir = project();
    dir.write("figures.txt", "anachron catalogue raft\n");
    dir.anachron("artefact paper figures.txt --without-binary").run().assert_code(0);
    assert!(dir.read("paper/output-1.txt").contains("2 scenarios, 2 variants: 1 passed, 1 failed"));
    dir.anachron("reproduce paper").run().assert_code(0);
}

#[test]
fn scenario_that_is_wrapped_or_misnamed_is_never_skipped() {
    let inner = scenario("linearizable");
    let script = r#"{"steps": ["A writes X=1"]}"#;
    for (name, scenario, other) in [
        ("list.json", format!("[{inner}]"), "[1]"),
        ("object.json", format!(r#"{{"scenarios": [{inner}]}}"#), r#"{"scenarios": [1]}"#),
        ("scripts.json", format!("[{script}]"), r#"[{"steps": ["make test"]}]"#),
        ("lines.json", format!("{{\"suite\": 1}}\n{inner}"), "{\"suite\": 1}\n{\"suite\": 2}"),
        ("copy.json.bak", inner.clone(), "{}"),
        ("script.step", "A writes X=1".to_owned(), "Some notes"),
    ] {
        let dir = TestDir::new();
        let select = || Evaluator::default().select(&[dir.path().to_str().expect("a UTF-8 path")]);
        dir.write("a.json", &inner).write(name, other).anachron("catalogue .").run().assert_code(0);
        assert!(select().is_ok(), "{name}");

        let output = dir.write(name, scenario).anachron("catalogue .").run().assert_code(2);
        output.assert_stderr_has(name).assert_stdout_has("1 passed, 0 failed, 1 could not be loaded");
        assert!(select().is_err(), "{name}");
    }
}

#[test]
fn fault_must_act_in_some_variant() {
    let dir = TestDir::new();
    let write = |first: &str| {
        let clients = r#"[{"name": "A", "node": "n1", "operations": [{"at": "20ms", "f": "write", "arg": 1}, {"at": "90ms", "f": "read"}]}]"#;
        let faults = r#"[{"at": "5ms", "clock-step": {"nodes": "n1", "by": "200ms"}}]"#;
        let variants =
            format!(r#"[{{"name": "a", "strategy": "{first}"}}, {{"name": "b", "strategy": "abd"}}]"#);
        dir.write(
            "s.json",
            format!(r#"{{"engine": 4, "clients": {clients}, "faults": {faults}, "variants": {variants}}}"#),
        );
    };

    write("multi-leader-wall-clock");
    dir.anachron("catalogue s.json --strict").run().assert_code(0);
    assert!(!dir.anachron("catalogue s.json").run().assert_code(0).stderr.contains("warning"));
    dir.anachron("run s.json --variant b --strict").run().assert_code(5);

    write("abd");
    let output =
        dir.anachron("catalogue s.json --width 400").run().assert_code(5).assert_stdout_has("had no effect");

    // The printed entry accepts the fault.
    let entry = output.stdout.split('`').find(|code| code.starts_with("\"allow_idle\"")).expect("an entry");
    dir.write("s.json", dir.read("s.json").replacen('{', &format!("{{{entry}, "), 1));
    dir.anachron("catalogue s.json").run().assert_code(0);
}
