//! After an error, no JUnit file or report of an earlier command remains.

use crate::harness::TestDir;

const WRITE: &str = "{\"client\":0,\"f\":\"write\",\"arg\":5,\"call\":0,\"return\":1}\n";
const FAILED_WRITE: &str =
    "{\"client\":0,\"f\":\"write\",\"arg\":5,\"call\":0,\"return\":1,\"outcome\":\"fail\"}\n";

#[test]
fn error_replaces_the_junit_file_and_removes_the_report() {
    let dir = TestDir::new();
    dir.write("h.jsonl", WRITE);
    dir.anachron("check h.jsonl --small --junit r.xml --report r.html").run().assert_code(0);
    let (junit, report) = (dir.read("r.xml"), dir.read("r.html"));
    assert!(junit.contains(r#"failures="0" errors="0""#), "{junit}");

    for command in [
        "check missing.jsonl",
        "check h.jsonl --mapping missing.mapping",
        "check h.jsonl --no-such-flag",
        "merge missing.jsonl",
        "sweep missing.json",
        "sweep --strategy no-such-strategy",
        "campaign no-such-mode",
        "catalogue --baseline b.json --update-baseline",
    ] {
        for files in ["--junit r.xml --report r.html", "--junit=r.xml --report=r.html"] {
            dir.write("r.xml", &junit).write("r.html", &report).write("summary.md", "");
            let command = dir.anachron(&format!("{command} {files}"));
            let output = command.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", "summary.md").run();
            let output = output.assert_code(2).assert_stderr_has("::error ");
            assert!(dir.read("r.xml").contains("<error "), "{}", output.stderr);
            assert!(!dir.path().join("r.html").exists(), "{}", output.stderr);
            assert!(dir.read("summary.md").contains("error: "), "{}", output.stderr);
        }
    }
}

#[test]
fn error_leaves_other_files_alone() {
    let dir = TestDir::new();
    dir.write("h.jsonl", WRITE).write("r.xml", "<testsuites/>").write("r.html", "<p>mine</p>");
    dir.anachron("merge missing.jsonl --junit r.xml --report r.html").run().assert_code(2);
    assert_eq!((dir.read("r.xml"), dir.read("r.html")), ("<testsuites/>".into(), "<p>mine</p>".into()));

    // Neither an input nor the output of another kind of command is an earlier result.
    dir.anachron("check h.jsonl --junit own.xml --certificate own.json").run().assert_code(0);
    dir.anachron("sweep --strategy abd --operations 2 --seed 0 --plot plot.svg").run().assert_code(0);
    dir.write("marks.json", r#"{"score": 1, "tests": []}"#);
    for (command, file) in [
        ("check own.xml --junit own.xml", "own.xml"),
        ("check ./own.json --certificate=own.json", "own.json"),
        ("run missing.json --report plot.svg", "plot.svg"),
        ("grade missing.json --gradescope marks.json --bin node", "marks.json"),
    ] {
        let before = dir.read(file);
        dir.anachron(command).run().assert_code(2);
        assert_eq!(dir.read(file), before, "{command}");
    }

    // `verify` has no such option, so the file was meant as its input.
    dir.anachron("check h.jsonl --certificate c.json").run().assert_code(0);
    dir.anachron("verify --certificate c.json h.jsonl").run().assert_code(2);
    dir.anachron("verify c.json h.jsonl").run().assert_code(0);
}

#[test]
fn history_without_a_successful_operation_gets_a_report() {
    let dir = TestDir::new();
    let check = || dir.anachron("check h.jsonl --small --report r.html --certificate c.json").run();
    dir.write("h.jsonl", WRITE);
    check().assert_code(0);
    assert!(!dir.read("r.html").contains("no successful operations"));

    dir.write("h.jsonl", FAILED_WRITE);
    check().assert_code(5).assert_stderr_has("no certificate was written");
    assert!(dir.read("r.html").contains("did not succeed, so there is nothing to check"));
    assert!(!dir.path().join("c.json").exists());
    dir.anachron("check h.jsonl --report r.svg").run().assert_code(5);
    assert!(dir.read("r.svg").starts_with("<svg"));
}
