//! `anachron cluster` with the small servers and clients in `tests/data/clusters`.
//!
//! Most expectations are *cases* in those Python scripts: functions that assert what Linux does, and that run on a
//! simulated host. The tests here supply the hosts and the faults.

mod account;
mod assertions;
mod boot;
mod clients;
mod corruption;
mod debugging;
mod disk;
mod faults;
mod findings;
mod guided;
mod isolation;
mod known;
mod network;
mod options;
mod preemption;
mod recovery;
mod replay;
mod report;
mod roots;
mod sanitizers;
mod saved;
mod searches;
mod system_calls;
mod workloads;

use std::path::Path;
use std::sync::LazyLock;

use serde_json::Value as Json;

use crate::harness::{TestCommand, TestDir, TestOutput, report_skip};
use crate::programs::toolchain;

/// A shell command that prints a valid history.
const PRINT_HISTORY: &str = r#"printf '{"process":0,"type":"%s","f":"write","value":1}\n' invoke ok"#;

/// A shell command for a server that does nothing.
const IDLE: &str = "exec sleep 9999";

/// The path of the Python interpreter.
static PYTHON: LazyLock<&Path> = LazyLock::new(|| Path::new(&*toolchain::PYTHON));

/// Returns a shell command that runs a script in `tests/data/clusters`. The script's name may be followed by arguments.
fn python(script: &str) -> String {
    format!("\"{}\" -SB \"$CLUSTER_DIR\"/{script}", PYTHON.display())
}

/// Returns the table of a group of servers. `settings` holds further lines.
fn servers(name: &str, settings: &str, run: &str) -> String {
    format!("[servers.{name}]\n{settings}\nrun = '''\n{run}\n'''\n")
}

/// Returns the table of a client that starts the schedule, runs a command, waits for the faults and prints a history.
fn client(run: &str) -> String {
    format!("[clients]\nrun = '''\necho\n{run}\nsleep $ANACHRON_DURATION\n{PRINT_HISTORY}\n'''\n")
}

/// Writes `test.toml`, whose relative paths start from `tests/data/clusters`.
fn write_cluster(dir: &TestDir, parts: &[&str]) {
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/clusters");
    dir.write("test.toml", format!("directory = '{}'\n{}", scripts.display(), parts.join("\n")));
}

/// Returns a directory with a `test.toml` that consists of `parts`.
fn cluster(parts: &[&str]) -> TestDir {
    let dir = TestDir::new();
    write_cluster(&dir, parts);
    dir
}

/// Returns a directory with one of the benchmark's servers, its client and its cluster file as `test.toml`. Reports a skip and
/// returns `None` if there is no C compiler.
fn planted_bug(name: &str) -> Option<TestDir> {
    let (sources, dir) =
        (Path::new(env!("CARGO_MANIFEST_DIR")).join("../../python/benches/planted_bugs"), TestDir::new());
    for program in [name, "client"] {
        let Some(executable) = toolchain::compile(&["cc"], &sources.join(format!("{program}.c"))) else {
            report_skip("cc not found");
            return None;
        };
        std::os::unix::fs::symlink(executable, dir.path().join(program)).expect("a link");
    }
    dir.write("test.toml", std::fs::read(sources.join(format!("{name}.toml"))).expect("a cluster file"));
    Some(dir)
}

/// Builds an `anachron` command that finds Python and the other programs.
fn command(dir: &TestDir, arguments: &str) -> TestCommand {
    let python = PYTHON.parent().expect("an absolute path").display();
    let path = format!("{python}:{}", std::env::var("PATH").unwrap_or_default());
    dir.anachron(arguments).env("PATH", &path)
}

/// Runs `anachron cluster`. Reports a skip and returns `None` if this machine cannot run programs in virtual time.
fn run_file(dir: &TestDir, file: &str, flags: &str) -> Option<TestOutput> {
    let output = command(dir, &format!("cluster --width 500 {flags}")).arg(file).run();
    if output.stderr.contains("can't run in virtual time here") {
        report_skip(output.stderr.trim());
        return None;
    }
    Some(output)
}

/// Like [`run_file`], for `test.toml`.
fn run(dir: &TestDir, flags: &str) -> Option<TestOutput> {
    run_file(dir, "test.toml", flags)
}

/// Runs a cluster, asserts that `scripts` scripts finish and that all of their cases pass, and returns the log.
#[track_caller]
fn assert_cases_pass(dir: &TestDir, scripts: usize) -> Option<String> {
    let output = run(dir, "--log log")?;
    let log = std::fs::read_to_string(dir.path().join("log")).unwrap_or_default();
    assert!(!log.contains("  failed "), "{log}");
    output.assert_code(0);
    assert_eq!(log.matches("  finished\n").count(), scripts, "{log}");
    Some(log)
}

/// Returns the values that a script has logged for comparison with another run.
fn results(log: &str) -> Vec<&str> {
    log.lines().filter_map(|line| Some(line.split_once("result: ")?.1)).collect()
}

/// Returns the record of kind `cluster` in the output of `--output jsonl`.
#[track_caller]
fn summary(output: &TestOutput) -> Json {
    let found = output.json_objects().into_iter().find(|object| object["kind"] == "cluster");
    found.unwrap_or_else(|| panic!("no summary:\n{}\n{}", output.stdout, output.stderr))
}

/// Asserts that the replay command of a failure reproduces its exit code and its fingerprint.
#[track_caller]
fn assert_replays(dir: &TestDir, output: &TestOutput) {
    let original = summary(output);
    assert_eq!(original["deterministic"], true, "{}", output.stderr);
    let (_, arguments) =
        original["replay"].as_str().and_then(|line| line.split_once(' ')).expect("a command");
    let replay = command(dir, &format!("{arguments} --output jsonl")).run().assert_code(output.code);
    assert_eq!(summary(&replay)["fingerprint"], original["fingerprint"]);
}

#[test]
fn duration_without_a_unit_gets_an_example() {
    let dir = cluster(&["duration = 10", &client("true")]);
    dir.anachron("cluster test.toml").run().assert_code(2).assert_stderr_has("such as \"10s\"");
}

#[test]
fn the_option_for_an_ambiguous_history_can_be_passed() {
    let lines = r#"'{"op":"put","value":1,"ok":true,"start":1,"end":2}' '{"op":"get","value":1,"ok":true,"start":3,"end":4}' \
        '{"op":"get","value":null,"ok":false,"start":5,"end":6}'"#;
    let client =
        format!("[clients]\nrun = '''\necho\nsleep $ANACHRON_DURATION\nprintf '%s\\n' {lines}\n'''\n");
    let dir = cluster(&[&servers("s", "", IDLE), &client]);
    let Some(output) = run(&dir, "") else { return };
    assert!(output.assert_code(2).stderr.contains("`--names read.false-means=absent`"));
    assert_replays(
        &dir,
        &run(&dir, "--names read.false-means=absent --output jsonl").expect("a run").assert_code(1),
    );
}

#[test]
fn scenario_commands_point_to_cluster() {
    let dir = cluster(&[&client("true")]);
    for arguments in ["run test.toml", "shrink test.toml"] {
        dir.anachron(arguments).run().assert_code(2).assert_stderr_has("anachron cluster test.toml");
    }
}

#[test]
fn every_cluster_file_in_the_docs_parses() {
    let (root, dir) = (Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."), TestDir::new());
    dir.write("client.py", "");
    std::fs::create_dir(dir.path().join("redis-image")).unwrap();
    let (mut pending, mut count) =
        (vec![root.join("README.md"), root.join("docs"), root.join("examples/clusters")], 0);
    while let Some(path) = pending.pop() {
        pending.extend(std::fs::read_dir(&path).into_iter().flatten().map(|entry| entry.unwrap().path()));
        let page = std::fs::read_to_string(&path).unwrap_or_default();
        let snippets = page.split("```toml\n").skip(1).filter_map(|rest| rest.split("```").next());
        for snippet in
            snippets.filter(|snippet| !snippet.contains("dependencies") && !snippet.contains("anachron ="))
        {
            // An excerpt may leave out the servers and the clients.
            let tables = [("[servers.", servers("etcd", "count = 3", IDLE)), ("[clients]", client(""))];
            let missing = tables.iter().filter(|(header, _)| !snippet.contains(header));
            dir.write("test.toml", missing.fold(snippet.to_owned(), |text, (_, table)| text + table));
            // The file is parsed before its variables are set, so this error shows that it is valid.
            let output = command(&dir, "cluster test.toml --env UNDECLARED=1").run();
            assert!(output.stderr.contains("has no variable"), "{}: {}", path.display(), output.stderr);
            count += 1;
        }
    }
    assert!(count >= 2);
}
