//! Tests the HTML report and the website: runs the type checker and the linter, checks that the bundle is up to
//! date, and runs the browser tests.
//!
//! This step requires Node.js, npm and Chromium. If one is missing, the step is skipped with a notice, so
//! contributors need them only to work on the report.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::cargo_tests::ALL_CASES_VAR;
use crate::skips::record_skip;
use crate::step::run_command;
use crate::tools::Tool;
use crate::{binary, dist, target_dir, tools};

/// The scenarios for which a full report is generated. They cover several strategies and models, and
/// nodes that store sibling values.
const SCENARIOS: [&str; 6] = [
    "lost-acked-write-on-failover",
    "lamport-1-5-1",
    "tob-local-reads",
    "lock-granted-twice",
    "version-vector-3-1-siblings",
    "two-doctors-on-call",
];

const TOOLS: [Tool; 3] = [
    (&["node"], "nodejs"),
    (&["npm"], "npm"),
    (&["chromium", "chromium-browser", "google-chrome"], "chromium"),
];

/// Runs the step with a sample of the scenarios, seeds and screen sizes.
pub(crate) fn run(root: &Path) -> Result<(), String> {
    run_with(root, &[])
}

/// Runs the step with all cases.
pub(crate) fn run_all_cases(root: &Path) -> Result<(), String> {
    run_with(root, &[(ALL_CASES_VAR, "1")])
}

fn run_with(root: &Path, variables: &[(&str, &str)]) -> Result<(), String> {
    if let Some(missing) = tools::ensure_installed(&TOOLS) {
        record_skip(&format!("browser tests: required tools not found; run `apt-get install {missing}`"));
        return Ok(());
    }
    // The tests prefer the headless shell, which opens a page in a third of the CPU time.
    tools::ensure_installed(&[(&["chromium-headless-shell"], "chromium-headless-shell")]);
    let web = root.join("crates/page/web");
    let npm = |arguments: &[&str]| run_command(Command::new("npm").current_dir(&web).args(arguments));
    npm(&["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"])?;
    npm(&["run", "--silent", "lint"])?;
    let out_dir = target_dir(root).join("page");
    check_bundle(&web, &out_dir.join("dist"))?;
    let pages = out_dir.join("pages");
    fs::create_dir_all(&pages).map_err(|error| format!("cannot create `{}`: {error}", pages.display()))?;
    write_reports(root, &pages)?;
    let site = out_dir.join("site");
    // Remove the previous site, so that stale files cannot hide broken links.
    let _ = fs::remove_dir_all(&site);
    let anachron = binary::find_or_build(root)?;
    run_command(Command::new(&anachron).arg("site").arg(&site).stdout(Stdio::null()))?;
    let mut test = Command::new("node");
    test.current_dir(&web).env("PAGES", &pages).env("SITE", &site).env("ANACHRON", &anachron);
    test.envs(variables.iter().copied());
    // Browser tests are mostly idle, so run two files at a time. On two cores, Node.js defaults to one.
    test.args(["--test", "--test-reporter=tap", "--test-concurrency=2"]).env("BROWSER_TIMEOUT_MS", "60000");
    let files = dist::files_in(&web.join("test"))?;
    test.args(files.iter().filter(|file| dist::file_name(file).ends_with(".test.mjs")));
    let output =
        test.stderr(Stdio::inherit()).output().map_err(|error| format!("cannot run `node`: {error}"))?;
    let stdout = String::from_utf8_lossy(&output.stdout);
    // Save the output, which has the duration of every test.
    dist::write(&out_dir.join("tests.tap"), &stdout)?;
    stdout.lines().filter_map(|line| Some(line.split_once(" # SKIP ")?.1)).for_each(record_skip);
    if output.status.success() {
        // Print the test names, and the timings that tests log as TAP comments.
        stdout
            .lines()
            .filter(|line| line.starts_with("ok ") || line.starts_with("# ") && line.contains(" ms after "))
            .for_each(|line| println!("   {line}"));
        return Ok(());
    }
    println!("{stdout}");
    Err("the browser tests did not pass".to_owned())
}

/// Checks that the committed bundle matches a fresh build in `out_dir`.
fn check_bundle(web: &Path, out_dir: &Path) -> Result<(), String> {
    run_command(Command::new("node").current_dir(web).arg("build.mjs").arg(out_dir))?;
    let digests = ["page.js.sha256", "loader.js.sha256", "style.css.sha256"];
    for name in ["page.js", "loader.js", "style.css", "site.js", "site.css"].into_iter().chain(digests) {
        let read = |path: PathBuf| {
            fs::read(&path).map_err(|error| format!("cannot read `{}`: {error}", path.display()))
        };
        if read(web.join("dist").join(name))? != read(out_dir.join(name))? {
            return Err(format!("`crates/page/web/dist/{name}` is out of date"));
        }
    }
    Ok(())
}

/// Generates HTML reports: for scenarios, a long run, a history with script injection in its
/// names, a history with Unix timestamps, and one with 100,000 operations.
fn write_reports(root: &Path, pages: &Path) -> Result<(), String> {
    let binary = binary::find_or_build(root)?;
    let anachron = |arguments: &[&str], name: &str| {
        let page = pages.join(format!("{name}.html"));
        let mut command = Command::new(&binary);
        command.current_dir(pages).args(arguments).arg("--report").arg(&page).stdout(Stdio::null());
        let command_line = format!("anachron {} --report {name}.html", arguments.join(" "));
        // Most of these runs find a violation, so exit code 1 is expected.
        match command.status() {
            Ok(status) if matches!(status.code(), Some(0 | 1)) => Ok(()),
            Ok(status) => Err(format!("`{command_line}` did not succeed ({status})")),
            Err(error) => Err(format!("cannot run `{command_line}`: {error}")),
        }
    };
    for scenario in SCENARIOS {
        anachron(&["run", scenario], scenario)?;
    }
    anachron(&["run", SCENARIOS[0], "--small"], "small")?;
    let write = |name: &str, text: String| {
        fs::write(pages.join(name), text).map_err(|error| format!("cannot write `{name}`: {error}"))
    };
    write("hostile.jsonl", SCRIPT_INJECTION.to_owned())?;
    anachron(&["check", "hostile.jsonl"], "hostile")?;
    write("recorded.jsonl", UNIX_TIMESTAMPS.to_owned())?;
    anachron(&["check", "recorded.jsonl"], "recorded")?;
    write("long.json", LONG_RUN.to_owned())?;
    anachron(&["run", "long.json", "--variant", "read-index"], "long")?;
    write("huge.jsonl", large_history())?;
    anachron(&["check", "huge.jsonl", "--initial", "0"], "huge")
}

const SCRIPT_INJECTION: &str = r#"{"client":"</script><img onerror=alert(1) src=x>","key":"<img onerror=alert(2) src=x>","f":"write","arg":"</script><script>alert(3)</script>","call":1,"return":2}
{"client":"b","key":"<img onerror=alert(2) src=x>","f":"read","ret":null,"call":3,"return":4}
"#;

/// A history with a stale read, timestamped in nanoseconds since the Unix epoch.
const UNIX_TIMESTAMPS: &str = r#"{"client":"a","key":"x","f":"write","arg":1,"call":1700000000000000000,"return":1700000000000000010}
{"client":"a","key":"x","f":"write","arg":2,"call":1700000000000000040,"return":1700000000000000050}
{"client":"b","key":"x","f":"read","ret":1,"call":1700000000000000070,"return":1700000000000000080}
"#;

/// A scenario with too many events for its report to include a second variant.
const LONG_RUN: &str = r#"{"id": "long", "title": "A long run", "model": "register", "initial": 0, "duration": "10s",
"cluster": {"nodes": 3, "network": {"latency": "1ms"}},
"clients": [
  {"name": "w", "node": {"leader": "nodes"}, "timeout": "100ms", "workload": {"operations": 450, "mix": {"write": 1}, "think_time": "15ms"}},
  {"name": "r", "node": "n3", "timeout": "100ms", "workload": {"operations": 450, "mix": {"read": 1}, "think_time": "15ms"}}],
"faults": [{"at": "5s", "until": "7s", "partition": [["n1", "n2"], ["n3"]]}],
"variants": [
  {"name": "read-index", "strategy": {"name": "raft", "options": {"reads": "read-index"}}},
  {"name": "local", "strategy": {"name": "raft", "options": {"reads": "local"}}}]}
"#;

/// Generates a sequential history of 100,000 operations by 20 clients on one register, with a stale read near
/// the middle.
fn large_history() -> String {
    let mut text = String::new();
    for operation in 0..100_000_u64 {
        let (client, call) = (operation % 20, operation * 10);
        let written = operation / 2 * 2 + 1;
        let line = match operation {
            50_001 => format!(r#""f":"read","ret":{},"call":{call},"return":{}"#, written - 4_000, call + 5),
            _ if operation % 2 == 0 => {
                format!(r#""f":"write","arg":{written},"call":{call},"return":{}"#, call + 5)
            }
            _ => format!(r#""f":"read","ret":{written},"call":{call},"return":{}"#, call + 5),
        };
        writeln!(text, r#"{{"client":{client},"key":"x",{line}}}"#).expect("writing to a string cannot fail");
    }
    text
}
