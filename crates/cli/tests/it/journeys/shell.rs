//! Runs the commands of a journey in a directory that has its input files.

use std::cell::RefCell;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use serde_json::Value as Json;

use super::files::{Written, snapshot};
use super::laws::{Breach, ensure};
use super::passes::reported_failures;
use crate::harness::TestDir;

const TIMED: &str = r#"{
  "engine": 4,
  "duration": "600ms",
  "cluster": {"network": {"latency": {"empirical": {"file": "delays.txt"}}}},
  "clients": [{"name": "c", "count": 3, "node": "round-robin", "workload": {"operations": 6, "think_time": "20ms"}}],
  "faults": [{"at": "30ms", "until": "200ms", "partition": [["n1"], ["n2", "n3"]]}],
  "variants": [{"name": "lamport", "strategy": {"name": "leaderless", "options": {"r": 1, "w": 1}}}]
}"#;

const LOSSY: &str = r#"{
  "engine": 4,
  "strategy": "raft",
  "cluster": {"network": {"drop": 0.01}},
  "clients": [{"name": "c", "count": 2, "workload": {"operations": 6, "think_time": "20ms"}}]
}"#;

/// A scenario whose leader is cut off, and that nobody replaces.
const MANUAL: &str = r#"{
  "engine": 4,
  "strategy": "single-leader",
  "duration": "600ms",
  "clients": [{"name": "c", "count": 2, "node": "round-robin", "workload": {"operations": 12, "think_time": "40ms"}}],
  "faults": [{"at": "100ms", "until": "400ms", "isolate": "leader"}]
}"#;

/// The scripts that are not shipped, because a statement in each is false.
const FALSE_SCRIPTS: [(&str, &str); 2] = [
    ("false-statement.steps", "strategy raft\nA writes X=1: is acknowledged\nB reads X: returns 2\n"),
    ("false-state.steps", "strategy abd\nA writes X=1\nexpect X=2 at n1\nB reads X\n"),
];

/// The number of commands that all shells have run.
pub(super) static COMMANDS_RUN: AtomicU64 = AtomicU64::new(0);

/// The files that a sweep file has copies of.
const INPUTS: [(&str, &str); 3] =
    [("timed.json", TIMED), ("lossy.json", LOSSY), ("delays.txt", "0.5\n2\n9ms\n")];

/// A command that names this path reads a scenario from a pipe.
pub(super) const PIPE: &str = "/dev/stdin";

pub(super) struct Shell {
    pub dir: TestDir,
    pub executable: PathBuf,
    /// The search whose files the later commands open.
    origin: String,
    /// Whether the executable is an earlier release, which need not keep the laws that are newer.
    pub is_release: bool,
    written: RefCell<Written>,
}

pub(super) struct Output {
    pub command: String,
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

/// Returns the executable that has the built-in strategies.
pub(super) fn standard_executable() -> PathBuf {
    std::env::var_os("ANACHRON_PROGRAM").unwrap_or(env!("CARGO_BIN_EXE_anachron").into()).into()
}

/// Returns the executable of `examples/own-strategy`, which a test of the whole workspace builds.
pub(super) fn custom_executable() -> Option<PathBuf> {
    let candidates = [standard_executable(), env!("CARGO_BIN_EXE_anachron").into()];
    candidates.into_iter().map(|path| path.with_file_name("custom-cli")).find(|path| path.is_file())
}

/// Returns the JSON records of a kind in some lines.
pub(super) fn records(lines: &str, kind: &str) -> Vec<Json> {
    let start = format!(r#"{{"v":1,"kind":"{kind}","#);
    lines
        .lines()
        .filter(|line| line.starts_with(&start))
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

impl Shell {
    /// Creates a directory with the files that `search` may name.
    pub(super) fn new(executable: PathBuf, search: &str) -> Self {
        let dir = TestDir::new();
        for (name, text) in INPUTS {
            dir.write(name, text);
        }
        for (name, text) in FALSE_SCRIPTS.into_iter().chain([("manual.json", MANUAL)]) {
            dir.write(name, text);
        }
        dir.write("single.py", include_str!("../../data/programs/single.py"));
        if let Some(script) = search.split(' ').find(|word| word.rsplit('.').next() == Some("steps"))
            && !dir.path().join(script).exists()
        {
            let shipped = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios/steps");
            dir.write(script, fs::read(shipped.join(script)).unwrap());
        }
        Self { dir, executable, origin: search.to_owned(), is_release: false, written: RefCell::default() }
    }

    pub(super) fn remove_inputs(&self) {
        for (name, _) in INPUTS {
            fs::remove_file(self.dir.path().join(name)).unwrap();
        }
    }

    pub(super) fn restore_inputs(&self) {
        for (name, text) in INPUTS {
            self.dir.write(name, text);
        }
    }

    /// Changes the runs of the scenario files, and dates them before any sweep file.
    pub(super) fn edit_scenarios(&self) {
        for (name, text) in [("timed.json", TIMED), ("lossy.json", LOSSY)] {
            assert!(text.contains("20ms"));
            self.dir.write(name, text.replace("20ms", "35ms"));
            self.set_date(name, SystemTime::UNIX_EPOCH);
        }
    }

    /// Writes a text to another directory, with the line ends of Windows and a date in the future. Returns its path.
    pub(super) fn write_moved(&self, name: &str, text: &str) -> String {
        let path = format!("elsewhere/{name}");
        fs::create_dir_all(self.dir.path().join("elsewhere")).unwrap();
        self.dir.write(&path, text.replace('\n', "\r\n"));
        self.set_date(&path, SystemTime::now() + Duration::from_hours(24));
        path
    }

    fn set_date(&self, name: &str, date: SystemTime) {
        fs::File::options().write(true).open(self.dir.path().join(name)).unwrap().set_modified(date).unwrap();
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.dir.path().join(name).exists()
    }

    /// Runs the executable with arguments that are separated by spaces.
    pub(super) fn call(&self, arguments: &str) -> Result<Output, Breach> {
        self.call_with(arguments, &[])
    }

    /// Like [`call`](Self::call), with further arguments that may contain spaces.
    pub(super) fn call_with(&self, arguments: &str, words: &[&str]) -> Result<Output, Breach> {
        let mut command = Command::new(&self.executable);
        command.args(arguments.split_whitespace()).args(words);
        if arguments.contains(PIPE) {
            let (reader, mut writer) = io::pipe().unwrap();
            writer
                .write_all(TIMED.replace(r#"{"file": "delays.txt"}"#, r#"["1ms", "9ms"]"#).as_bytes())
                .unwrap();
            command.stdin(reader);
        }
        self.run(command, format!("{arguments} {}", words.join(" ")))
    }

    /// Pastes a printed command into a shell.
    pub(super) fn paste(&self, line: &str) -> Result<Output, Breach> {
        let (_, arguments) = line.split_once(' ').unwrap();
        let mut command = Command::new("/bin/sh");
        command.args(["-c", &format!("exec \"$0\" {arguments}")]).arg(&self.executable);
        self.run(command, line.to_owned())
    }

    /// Runs any command, and applies the laws that hold for each.
    pub(super) fn run(&self, mut command: Command, line: String) -> Result<Output, Breach> {
        if command.get_envs().all(|(name, _)| name != "GITHUB_ACTIONS") {
            command.env_remove("GITHUB_ACTIONS");
        }
        let before = snapshot(self.dir.path());
        let result = command.current_dir(self.dir.path()).output().unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let output = Output {
            command: line,
            code: result.status.code().unwrap_or(-1),
            stdout: text(&result.stdout),
            stderr: text(&result.stderr),
        };
        ensure(1, (0..=6).contains(&output.code), "an internal error", &output)?;

        COMMANDS_RUN.fetch_add(1, Ordering::Relaxed);
        if !self.is_release {
            let destroyed =
                self.written.borrow_mut().destroyed(&output.command, &before, &snapshot(self.dir.path()));
            ensure(9, destroyed.is_empty(), format_args!("destroyed {destroyed:?}"), &output)?;

            let failures = reported_failures(&output, &self.origin, self.dir.path());
            ensure(8, failures.is_empty(), failures.join("\n"), &output)?;
        }
        Ok(output)
    }
}
