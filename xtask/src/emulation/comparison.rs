//! Runs commands with another platform's binary and with Linux's, and compares their exit codes, output and files.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;
use std::{fs, thread};

use super::Runner;
use crate::step::{command_output, run_command};
use crate::{binary, create_empty_dir, dist, target_dir};

/// The files of the repository that the commands read, and their names in the working directory.
const INPUTS: [(&str, &str); 7] = [
    ("docs/sweeps/reading.json", "reading.json"),
    ("docs/examples/doctors.edn", "doctors.edn"),
    ("examples/clusters/etcd/cluster.toml", "cluster.toml"),
    ("assignments/abd", "assignment"),
    ("crates/cli/tests/data/assignments/abd_solution.py", "assignment/solution.py"),
    ("crates/cli/tests/data/assignments/raft_solution.py", "assignment/raft_node.py"),
    ("crates/cli/tests/data/artefact-0.1.0", "released"),
];

/// The commands that must give the same results everywhere. Later ones read the files of earlier ones.
const COMMANDS: [&str; 29] = [
    "run lost-acked-write-on-failover --report run.html --history history.jsonl --trace trace.jsonl",
    "run lost-acked-write-on-failover --variant raft",
    "run utf-16.json",
    "check history.jsonl --certificate certificate.json",
    "check doctors.edn",
    "verify certificate.json history.jsonl",
    "list",
    "explain stale-read",
    "new mine --schema",
    "shrink lost-acked-write-on-failover --out small.json",
    "explore new-old-inversion-strict-quorum --out explored.json",
    "sweep reading.json --variant lease --seeds 0..4 --out all.jsonl --plot all.svg",
    "sweep reading.json --variant lease --seeds 0..4 --resume all.jsonl",
    "sweep reading.json --variant lease --seeds 0..3 --out all.jsonl --replace",
    "sweep reading.json --variant lease --seeds 0..4 --every-run --out runs.csv",
    "sweep reading.json --variant lease --seeds 0..4 --shard 1/2 --out shard-1.jsonl",
    "sweep reading.json --variant lease --seeds 0..4 --shard 2/2 --out shard-2.jsonl",
    "merge shard-1.jsonl shard-2.jsonl --out merged.jsonl",
    "compare reading.json abd --seeds 0..2",
    "campaign abd --seed-count 2 --out campaign.jsonl",
    "matrix abd --seeds 1",
    "mutants abd-async-write-back --seeds 1 --max-seeds 1",
    "catalogue lamport-1-5-1",
    "catalogue mine.json",
    "completions powershell",
    "man --dir man",
    "run missing.json",
    "sweep reading.json --out missing/all.jsonl",
    "new mine",
];

/// The figures of an artefact. The second prints a command with a quoted word.
const FIGURES: &str = "anachron sweep reading.json --seeds 0..2 --out figure.jsonl\r\n\
                       anachron run lamport-1-5-1 --set 'title=a b'\r\n";

/// The JSON fields that hold real times or rates.
const TIMING_FIELDS: [&str; 2] = ["\"check_ms\":", "\"seconds\":"];

/// The tests of one platform's binary.
pub(super) struct Comparison<'a> {
    /// The platform's runner and working directory.
    subject: (&'a Runner, PathBuf),
    /// Those of Linux.
    reference: (Runner, PathBuf),
    /// The subcommands that have not been tested yet.
    untested: BTreeSet<String>,
    failures: Vec<String>,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(root: &Path, name: &str, runner: &'a Runner) -> Result<Self, String> {
        let words = vec![binary::find_or_build(root)?.into()];
        let linux = Runner { words, variables: Vec::new(), python: "python3".into() };
        let base = target_dir(root).join("emulation").join(format!("{name} runs"));
        let (dir, linux_dir) = (base.join("subject"), base.join("linux"));
        for dir in [&dir, &linux_dir] {
            create_empty_dir(dir)?;
            for (from, to) in INPUTS {
                run_command(Command::new("cp").arg("-R").arg(root.join(from)).arg(dir.join(to)))?;
            }
            dist::write(&dir.join("figures.txt"), FIGURES)?;
            let scenario =
                String::from_utf8_lossy(&read(&root.join("scenarios/lamport-1-5-1.json"))?).into_owned();
            let utf16: Vec<u8> =
                format!("\u{feff}{scenario}").encode_utf16().flat_map(u16::to_le_bytes).collect();
            fs::write(dir.join("utf-16.json"), utf16).map_err(|error| error.to_string())?;
        }
        let overview = command_output(linux.command().arg("--help"))?;
        let names = overview.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
        let untested = names.filter(|name| !["anachron", ""].contains(name)).map(str::to_owned).collect();
        Ok(Self { subject: (runner, dir), reference: (linux, linux_dir), untested, failures: Vec::new() })
    }

    /// Returns the working directory of the platform's binary.
    pub(super) fn dir(&self) -> &Path {
        &self.subject.1
    }

    /// Tests every command but `site`, `artefact` and `reproduce`.
    pub(super) fn check_portable_commands(&mut self) {
        for line in COMMANDS {
            self.compare(line);
        }
        for name in ["resumed.jsonl", "resumed.csv"] {
            let result = self.resume_killed_sweep(name);
            self.record(name, result);
        }
        let result = self.compare_files();
        self.record("files", result);
        self.expect("help run", 0, "--expect-run");
        self.expect("cluster cluster.toml", 2, "Linux");
        for (line, node, text) in [
            ("test -w lin-kv --nodes 3 --time-limit 8 --rate 5 --live", "raft_node", "✓ LINEARIZABLE"),
            // Without a supervisor, these three use lockstep.
            ("test -w lin-kv --nodes 3 --time-limit 8 --rate 5 --no-store", "raft_node", "✓ LINEARIZABLE"),
            ("run assignment/scenarios/write-back.json", "solution", "✓ LINEARIZABLE"),
            ("grade assignment/suite.json --case write-back --no-store", "solution", "✓"),
        ] {
            self.expect(&format!("{line} --bin PYTHON -- assignment/{node}.py"), 0, text);
        }
        let result = self.serve_store();
        self.record("serve", result);
    }

    /// Reproduces an artefact of each binary with the other, and one of the first release.
    pub(super) fn check_artefacts(&mut self) {
        self.expect("artefact ../foreign figures.txt --without-binary", 0, "");
        let result = ["reproduce ../foreign", "artefact native figures.txt"]
            .into_iter()
            .try_for_each(|line| command_output(&mut self.on_linux(line)).map(drop));
        self.record("reproducing on Linux", result);
        self.expect("reproduce ../linux/native", 0, "2 of 2 figures reproduced");
        self.expect("reproduce released", 3, "1 of 2 figures reproduced, 1 not compared");
        let _ = fs::remove_dir_all(self.dir().with_file_name("foreign"));
    }

    /// Runs a command with both binaries, and requires the same exit code and JSON output.
    pub(super) fn compare(&mut self, line: &str) {
        let describe = |mut command: Command| {
            let Output { status, stdout, stderr } = output(command.args(["--output", "jsonl"]))?;
            let mut text = String::from_utf8_lossy(&stdout).into_owned();
            for field in TIMING_FIELDS {
                let parts =
                    text.split(field).map(|part| part.trim_start_matches(|c| "0123456789.e-".contains(c)));
                text = parts.collect::<Vec<_>>().join(field);
            }
            Ok::<_, String>((format!("{status}\n{text}"), String::from_utf8_lossy(&stderr).into_owned()))
        };
        let result = describe(self.on_linux(line)).and_then(|(expected, _)| {
            let (actual, stderr) = describe(self.on_subject(line))?;
            let ends = ["(end)"];
            let mut lines = actual.lines().chain(ends).zip(expected.lines().chain(ends));
            lines.find(|(actual, expected)| actual != expected).map_or(Ok(()), |(actual, expected)| {
                Err(format!("found `{actual}`, but Linux has `{expected}`\n{stderr}"))
            })
        });
        self.record(line, result);
    }

    /// Runs a command with the platform's binary, and requires an exit code and some text in either stream.
    pub(super) fn expect(&mut self, line: &str, code: i32, text: &str) {
        let result = expect_output(&mut self.on_subject(line), code, text);
        self.record(line, result);
    }

    /// Records the result of a test. If its name starts with a subcommand, that has now been tested.
    pub(super) fn record(&mut self, name: &str, result: Result<(), String>) {
        self.untested.remove(name.split(' ').next().unwrap_or_default());
        self.failures.extend(result.err().map(|error| format!("{name}: {error}")));
    }

    /// Allows a subcommand to have no test.
    pub(super) fn omit(&mut self, subcommand: &str) {
        self.untested.remove(subcommand);
    }

    /// Fails if a test has failed, or if a subcommand has none.
    pub(super) fn finish(mut self) -> Result<(), String> {
        self.failures.extend(self.untested.iter().map(|name| format!("`{name}` was not tested")));
        if self.failures.is_empty() { Ok(()) } else { Err(self.failures.join("\n")) }
    }

    fn on_subject(&self, line: &str) -> Command {
        command(self.subject.0, &self.subject.1, line)
    }

    fn on_linux(&self, line: &str) -> Command {
        command(&self.reference.0, &self.reference.1, line)
    }

    /// Kills a sweep after its first checkpoint, and resumes it. Linux runs the same sweep without an interruption.
    fn resume_killed_sweep(&self, name: &str) -> Result<(), String> {
        let line = format!(
            "sweep reading.json --variant lease --seeds 0..100 --threads 1 --every-run --resume {name}"
        );
        let log = self.dir().join(name.replace(".csv", ".csv.state"));
        let mut sweep = Running::start(self.on_subject(&line).stdout(Stdio::null()))?;
        while !fs::read_to_string(&log).is_ok_and(|text| text.contains(r#""kind":"checkpoint""#)) {
            if !matches!(sweep.0.try_wait(), Ok(None)) {
                return Err("the sweep ended before its first checkpoint".to_owned());
            }
            thread::sleep(Duration::from_millis(20));
        }
        // Freeze the sweep, so that it still holds its file however slowly the second one starts.
        run_command(Command::new("kill").args(["-STOP", &sweep.0.id().to_string()]))?;
        expect_output(&mut self.on_subject(&line), 2, "another process is writing to it")?;
        drop(sweep);
        expect_output(&mut self.on_subject(&line), 0, "")?;
        expect_output(&mut self.on_linux(&line), 0, "")
    }

    fn compare_files(&self) -> Result<(), String> {
        let (mut actual, mut expected) = (BTreeMap::new(), BTreeMap::new());
        read_tree(self.dir(), Path::new(""), &mut actual)?;
        read_tree(&self.reference.1, Path::new(""), &mut expected)?;
        let names: BTreeSet<&PathBuf> = actual.keys().chain(expected.keys()).collect();
        let different: Vec<_> =
            names.into_iter().filter(|&name| actual.get(name) != expected.get(name)).collect();
        if different.is_empty() { Ok(()) } else { Err(format!("these differ from Linux's: {different:?}")) }
    }

    /// Fetches the list of saved runs from `anachron serve`.
    fn serve_store(&self) -> Result<(), String> {
        let mut server =
            Running::start(self.on_subject("serve --host 127.0.0.1 --port 0").stdout(Stdio::piped()))?;
        let mut fetch = || {
            let (mut banner, mut page) = (String::new(), String::new());
            BufReader::new(server.0.stdout.as_mut().expect("piped")).read_line(&mut banner)?;
            let address = banner.split('/').nth(2).unwrap_or_default();
            let mut stream = TcpStream::connect(address)?;
            write!(stream, "GET / HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n")?;
            stream.read_to_string(&mut page).map(|_| page)
        };
        let page = fetch().map_err(|error| error.to_string())?;
        if page.contains("lin-kv") { Ok(()) } else { Err(format!("the saved run is not listed:\n{page}")) }
    }
}

/// A process that is killed when it is dropped.
struct Running(Child);

impl Running {
    fn start(command: &mut Command) -> Result<Self, String> {
        command.stderr(Stdio::null()).spawn().map(Self).map_err(|error| error.to_string())
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// Builds a command from a line of arguments, in which `PYTHON` stands for the interpreter.
fn command(runner: &Runner, dir: &Path, line: &str) -> Command {
    let mut command = runner.command();
    let words = line.split(' ').map(|word| if word == "PYTHON" { &*runner.python } else { word.as_ref() });
    command.args(words).current_dir(dir).stdin(Stdio::null());
    command
}

fn output(command: &mut Command) -> Result<Output, String> {
    command.output().map_err(|error| error.to_string())
}

/// Runs a command, and requires an exit code and some text in either stream.
pub(super) fn expect_output(command: &mut Command, code: i32, text: &str) -> Result<(), String> {
    let Output { status, stdout, stderr } = output(command)?;
    let printed = String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned();
    if status.code() == Some(code) && printed.contains(text) {
        Ok(())
    } else {
        Err(format!("expected exit code {code} and `{text}`, found {status}:\n{printed}"))
    }
}

fn read(path: &Path) -> Result<Vec<u8>, String> {
    fs::read(path).map_err(|error| format!("cannot read `{}`: {error}", path.display()))
}

/// Reads every file under `base/path`, by its path from `base`.
fn read_tree(base: &Path, path: &Path, files: &mut BTreeMap<PathBuf, Vec<u8>>) -> Result<(), String> {
    let full = base.join(path);
    if !full.is_dir() {
        files.insert(path.to_owned(), read(&full)?);
        return Ok(());
    }
    dist::files_in(&full)?
        .iter()
        .try_for_each(|entry| read_tree(base, &path.join(dist::file_name(entry)), files))
}
