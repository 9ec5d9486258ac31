//! Runs the `anachron` binary and compares its output with golden files.
//!
//! A golden file lists command lines, each with its stdout, stderr and exit code. Values that vary between
//! runs or releases are replaced with the placeholders `<time>`, `<rate>`, `<fingerprint>`, `<version>`,
//! `<engine>` and `<folder>`. `UPDATE_EXPECT=1` rewrites the files; review the diff before committing it.

use std::fmt::Write as _;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};

use anachron_experiment::ENGINE;

pub(crate) use test_support::{cases, report_skip, runs_all_cases};

/// A temporary directory that is removed on drop.
pub(crate) struct TestDir(PathBuf);

impl TestDir {
    pub(crate) fn new() -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let path = std::env::temp_dir().join(format!("anachron-cli-{}-{number}", std::process::id()));
        fs::create_dir_all(&path).expect("a temporary directory");
        Self(path)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    /// Writes a file in this directory.
    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) -> &Self {
        fs::write(self.0.join(name), content).expect("a temporary file");
        self
    }

    /// Returns the contents of a file in this directory.
    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    /// Builds a command that runs in this directory. `arguments` is split at whitespace.
    pub(crate) fn anachron(&self, arguments: &str) -> TestCommand {
        TestCommand::new(self.path(), arguments.split_whitespace())
    }
}

impl Drop for TestDir {
    fn drop(&mut self) {
        // Cleanup is best effort.
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Returns the path of a generated scenario in `tests/data/cases`, which has a rare run that a test needs.
pub(crate) fn saved_case(name: &str) -> String {
    format!("{}/tests/data/cases/{name}.json", env!("CARGO_MANIFEST_DIR"))
}

/// Builds a command that runs in a shared temporary directory, for tests that need no files.
pub(crate) fn anachron(arguments: &str) -> TestCommand {
    // `anachron test` leaves a store behind, which `cargo clean` should remove.
    let dir = if arguments.starts_with("test ") {
        env!("CARGO_TARGET_TMPDIR").into()
    } else {
        std::env::temp_dir()
    };
    TestCommand::new(&dir, arguments.split_whitespace())
}

/// A builder for one invocation of the binary, with an initially empty environment.
///
/// Set `ANACHRON_PROGRAM` to test a binary other than the one that Cargo built.
pub(crate) struct TestCommand {
    command: Command,
    input: Vec<u8>,
    command_line: String,
}

impl TestCommand {
    fn new<'a>(dir: &Path, arguments: impl Iterator<Item = &'a str>) -> Self {
        let program = std::env::var_os("ANACHRON_PROGRAM").unwrap_or(env!("CARGO_BIN_EXE_anachron").into());
        let mut command = Command::new(program);
        command.current_dir(dir).env_clear();
        let test_command = Self { command, input: Vec::new(), command_line: "$ anachron".to_owned() };
        arguments.fold(test_command, Self::arg)
    }

    /// Builds a command that runs in `dir`. `arguments` is split at whitespace.
    pub(crate) fn in_dir(dir: &Path, arguments: &str) -> Self {
        Self::new(dir, arguments.split_whitespace())
    }

    /// Like `in_dir`, but double quotes group words into one argument.
    pub(crate) fn parse(dir: &Path, arguments: &str) -> Self {
        let mut words = vec![String::new()];
        let mut in_quotes = false;
        for c in arguments.chars() {
            match c {
                '"' => in_quotes = !in_quotes,
                c if c.is_whitespace() && !in_quotes => words.push(String::new()),
                c => words.last_mut().expect("at least one word").push(c),
            }
        }
        words.retain(|word| !word.is_empty());
        words.iter().fold(Self::new(dir, std::iter::empty()), |command, word| command.arg(word))
    }

    /// Appends one argument, which may contain spaces.
    pub(crate) fn arg(mut self, argument: &str) -> Self {
        self.command.arg(argument);
        let is_bare = !argument.contains(|c: char| c.is_whitespace() || c == '\'' || c == '"');
        let quoted = if is_bare { argument.to_owned() } else { format!("{argument:?}") };
        write!(self.command_line, " {quoted}").expect("writing to a String cannot fail");
        self
    }

    /// Sets the working directory.
    pub(crate) fn current_dir(mut self, dir: &Path) -> Self {
        self.command.current_dir(dir);
        self
    }

    pub(crate) fn env(mut self, name: &str, value: &str) -> Self {
        self.command.env(name, value);
        self.command_line.insert_str(2, &format!("{name}={value} "));
        self
    }

    pub(crate) fn stdin(mut self, input: impl Into<Vec<u8>>) -> Self {
        self.input = input.into();
        self
    }

    /// Returns the underlying `Command`, for tests that need more control over the process.
    pub(crate) fn into_command(self) -> Command {
        self.command
    }

    pub(crate) fn run(mut self) -> TestOutput {
        let piped = [Stdio::piped(), Stdio::piped(), Stdio::piped()];
        let [stdin, stdout, stderr] = piped;
        let mut child =
            self.command.stdin(stdin).stdout(stdout).stderr(stderr).spawn().expect("the process starts");
        // The write fails with a broken pipe if the child exits without reading its input.
        let _ = child.stdin.take().expect("stdin is piped").write_all(&self.input);
        let output = child.wait_with_output().expect("the process exits");
        TestOutput::new(self.command_line, output)
    }
}

/// The output and exit code of a finished command.
pub(crate) struct TestOutput {
    command_line: String,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
    pub(crate) code: i32,
}

impl TestOutput {
    /// Returns the number of rows that both streams take in a terminal with 80 columns.
    pub(crate) fn rows(&self) -> usize {
        let lines = self.stdout.lines().chain(self.stderr.lines().filter(|line| !is_progress(line)));
        lines.map(|line| line.chars().count().div_ceil(80).max(1)).sum()
    }

    fn new(command_line: String, output: Output) -> Self {
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("the output is UTF-8");
        let (stdout, stderr) = (text(output.stdout), text(output.stderr));
        let stderr: String =
            stderr.split_inclusive('\n').filter(|line| !line.starts_with(SLOW_BUILD_NOTE)).collect();
        let code = output
            .status
            .code()
            .unwrap_or_else(|| panic!("{command_line} was terminated by {}", output.status));
        assert!(!stderr.contains("panicked"), "{command_line}\n{stderr}");
        Self { command_line, stdout, stderr, code }
    }

    /// Asserts that the exit code is `code`.
    #[track_caller]
    pub(crate) fn assert_code(self, code: i32) -> Self {
        assert_eq!(self.code, code, "{}\n{}\n{}", self.command_line, self.stdout, self.stderr);
        self
    }

    /// Asserts that stdout contains `text`.
    #[track_caller]
    pub(crate) fn assert_stdout_has(self, text: &str) -> Self {
        assert!(
            self.stdout.contains(text),
            "{}: stdout does not contain {text:?}:\n{}",
            self.command_line,
            self.stdout
        );
        self
    }

    /// Asserts that stderr contains `text`.
    #[track_caller]
    pub(crate) fn assert_stderr_has(self, text: &str) -> Self {
        assert!(
            self.stderr.contains(text),
            "{}: stderr does not contain {text:?}:\n{}",
            self.command_line,
            self.stderr
        );
        self
    }

    /// Parses stdout as JSON Lines, asserting that every object has a version and a kind.
    #[track_caller]
    pub(crate) fn json_objects(&self) -> Vec<serde_json::Value> {
        let objects: Vec<serde_json::Value> = self
            .stdout
            .lines()
            .map(|line| serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}")))
            .collect();
        for object in &objects {
            assert_eq!(object["v"], 1, "{object}");
            assert!(object["kind"].is_string(), "{object}");
        }
        objects
    }

    /// Returns the first line of stdout that starts with `prefix`.
    #[track_caller]
    pub(crate) fn find_line(&self, prefix: &str) -> &str {
        let found = self.stdout.lines().find(|line| line.starts_with(prefix));
        found.unwrap_or_else(|| panic!("{} has no line {prefix:?}:\n{}", self.command_line, self.stdout))
    }

    /// Formats the command and its output for a golden file.
    fn to_golden(&self) -> String {
        let mut out = format!("{}\n{}", self.command_line, self.stdout);
        if !out.ends_with('\n') {
            out.push_str("<no line feed>\n");
        }
        let stderr: Vec<&str> = self.stderr.lines().filter(|line| !is_progress(line)).collect();
        if !stderr.is_empty() {
            writeln!(out, "[stderr]\n{}", stderr.join("\n")).expect("writing to a String cannot fail");
        }
        writeln!(out, "[exit {}]", self.code).expect("writing to a String cannot fail");
        let out: String = out.lines().map(|line| mask_volatile(line) + "\n").collect();
        // Whether the footer wraps before its last field depends on the elapsed time.
        let out = out.replace(" lost\ncomputed in", " lost · computed in");
        out.replace(" lost - computed in", " lost · computed in")
            .replace("computed\nin <time>", "computed in <time>")
    }
}

/// The start of the note that precedes the first progress message of an unoptimized build.
pub(crate) const SLOW_BUILD_NOTE: &str = "note: this build is not optimized";

/// Returns whether a line of stderr is a progress message. These appear only on slow machines.
pub(crate) fn is_progress(line: &str) -> bool {
    // The format is `TASK: [DONE of TOTAL UNITS, ]SECONDS s[, MESSAGE]`, and the task may contain colons.
    let is_elapsed = |part: &str| part.strip_suffix(" s").is_some_and(|number| number.parse::<u64>().is_ok());
    line.starts_with(SLOW_BUILD_NOTE)
        || line.match_indices(": ").any(|(at, _)| {
            let mut parts = line[at + 2..].split(", ");
            let first = parts.next().unwrap_or_default();
            is_elapsed(first) || first.contains(" of ") && parts.next().is_some_and(is_elapsed)
        })
}

/// Compares `outputs` with the golden file `tests/golden/{name}.txt`.
#[track_caller]
pub(crate) fn assert_golden(name: &str, outputs: &[TestOutput]) {
    let temp_dir = std::env::temp_dir().display().to_string();
    let sections: Vec<String> = outputs.iter().map(TestOutput::to_golden).collect();
    let actual = sections.join("\n").replace(&temp_dir, "<folder>");
    let actual = actual
        .split("<folder>/anachron-cli-")
        .map(|part| part.trim_start_matches(|c: char| c.is_ascii_digit() || c == '-'));
    let actual = actual.collect::<Vec<_>>().join("<folder>");
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/golden/{name}.txt"));
    expect_test::expect_file![path].assert_eq(&actual);
}

/// Replaces timings, fingerprints and version numbers in a line with placeholders.
pub(crate) fn mask_volatile(line: &str) -> String {
    if let Some((path, number)) = line.rsplit_once(".rs:")
        && number.parse::<u32>().is_ok()
    {
        return format!("{path}.rs:<line>");
    }
    let line = line.replace(concat!("anachron ", env!("CARGO_PKG_VERSION")), "anachron <version>");
    let line =
        line.replace(concat!("\"version\":\"", env!("CARGO_PKG_VERSION"), "\""), "\"version\":\"<version>\"");
    let line = mask_fingerprints(&line)
        .replace(&format!("engine {ENGINE}"), "engine <engine>")
        .replace(&format!("\"engine\":{ENGINE}"), "\"engine\":<engine>");
    if let Some((before, after)) = line.split_once("\"check_ms\":") {
        let rest = after.trim_start_matches(|c: char| c.is_ascii_digit() || ".e-".contains(c));
        return format!("{before}\"check_ms\":<time>{rest}");
    }
    let wall_time_markers = [
        " messages, ",
        " messages up to ",
        "computed in ",
        "checking took ",
        " per second",
        " operations  ",
        " operation  ",
        " rows in ",
        "1 row in ",
        " states in ",
    ];
    // In a narrow terminal, a duration may wrap onto a line by itself.
    let is_only_duration = mask_durations(&line) == "<time>";
    if is_only_duration || wall_time_markers.iter().any(|marker| line.contains(marker)) {
        mask_durations(&line)
    } else {
        line
    }
}

/// Replaces each duration such as `735 µs`, and its padding, with `<time>`, and each rate with `<rate>`.
fn mask_durations(line: &str) -> String {
    let is_unit = |word: &str| ["µs", "us", "ms", "s", "min"].contains(&word.trim_end_matches([',', '.']));
    let is_number = |word: &str| word.parse::<f64>().is_ok();
    let is_rate = |words: &[&str]| words.len() > 2 && words[1] == "per" && words[2] == "second";
    let words: Vec<&str> = line.split(' ').collect();
    let mut out: Vec<&str> = Vec::new();
    let mut index = 0;
    while index < words.len() {
        let current = words[index];
        if is_number(current) && words.get(index + 1).is_some_and(|unit| is_unit(unit)) {
            // `1 min 5 s` is a single duration.
            while out.last().is_some_and(|word| ["", "<time>"].contains(word)) {
                out.pop();
            }
            out.push(if words[index + 1].ends_with(',') { "<time>," } else { "<time>" });
            index += 2;
        } else if is_number(&current.replace(',', "")) && is_rate(&words[index..]) {
            out.push("<rate>");
            index += 1;
        } else {
            out.push(current);
            index += 1;
        }
    }
    out.join(" ")
}

fn mask_fingerprints(line: &str) -> String {
    let mut out = String::new();
    let mut rest = line;
    while let Some(start) = rest.find(|c: char| c.is_ascii_hexdigit()) {
        let (before, tail) = rest.split_at(start);
        let length = tail.find(|c: char| !c.is_ascii_hexdigit()).unwrap_or(tail.len());
        out.push_str(before);
        out.push_str(if length == 32 { "<fingerprint>" } else { &tail[..length] });
        rest = &tail[length..];
    }
    out + rest
}

/// Returns the path of the corpus of real histories. If `../shared` does not exist, reports a skip and
/// returns `None`.
pub(crate) fn corpus() -> Option<PathBuf> {
    let corpus = test_support::shared_dir()?.join("corpus");
    assert!(corpus.is_dir(), "../shared has no corpus directory");
    Some(corpus)
}

#[test]
fn volatile_values_are_masked() {
    assert_eq!(
        mask_volatile("5 operations · 33 messages, 3 lost · 535 µs · converged"),
        "5 operations · 33 messages, 3 lost · <time> · converged"
    );
    assert_eq!(
        mask_volatile("✓ linearizable  a  85 operations     49.3 ms"),
        "✓ linearizable  a  85 operations <time>"
    );
    assert_eq!(mask_volatile("642 µs"), "<time>");
    assert_eq!(mask_volatile("10 runs in 1.2 s, 8,000 per second"), "10 runs in <time>, <rate> per second");
    assert_eq!(mask_volatile("   finished at 10.1 ms."), "   finished at 10.1 ms.");
    assert_eq!(mask_volatile("run 42269c10163dd9edec96bc6bd8e68acc"), "run <fingerprint>");
    assert_eq!(mask_volatile("{\"check_ms\":0.5e-3}"), "{\"check_ms\":<time>}");
}
