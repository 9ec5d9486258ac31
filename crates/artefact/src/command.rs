//! Parses and runs the command that produces a figure.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_files::LEDGER;
use anachron_loader::scenario_files;
pub(crate) use anachron_loader::split_words;

use super::policy::{Approved, ParsedCommand, approve};
use super::sandbox::{Sandbox, delay_files};
use super::{Error, checksum};

/// The exit codes that are results. Any other code is an error.
const RESULT_CODES: [i32; 6] = [0, 1, 3, 4, 5, 6];
/// The exit code of an internal error.
const INTERNAL_ERROR: i32 = 70;
/// The exit code of a child process that could not execute its program.
const NOT_EXECUTED: i32 = 127;

/// The `anachron` executable that runs an artefact's commands.
#[derive(Clone, Debug)]
pub struct Executable {
    pub(super) path: PathBuf,
    parse: fn(&[String]) -> Result<ParsedCommand, String>,
}

impl Executable {
    /// Describes the executable at `path`.
    ///
    /// `parse` receives a command line, starting with `anachron`. The allow-list is applied to its result, so it must be the
    /// executable's own parser and report every argument that was given.
    pub fn new(path: PathBuf, parse: fn(&[String]) -> Result<ParsedCommand, String>) -> Self {
        Self { path, parse }
    }
}

/// A command line that has passed the allow-list.
pub(super) struct Command {
    /// The arguments, without the program name.
    pub arguments: Vec<String>,
    pub approved: Approved,
    /// Whether the summaries of its sweep are among the command's files.
    pub keeps_summaries: bool,
    /// Whether the recorded exit code says anything about the result.
    pub has_recorded_code: bool,
}

/// The results of running a [`Command`].
pub(super) struct Run<'a> {
    pub subcommand: &'a str,
    pub code: i32,
    /// Whether `code` can be compared with the recorded one.
    pub has_recorded_code: bool,
    /// Standard error, if the exit code is not one of [`RESULT_CODES`].
    pub stderr: Option<String>,
    /// The name of the file that holds standard output.
    pub stdout_file: String,
    /// The checksums of the files that the command created or changed, by path.
    pub files: BTreeMap<String, String>,
}

/// Returns whether an argument may be an override that reads a file, which could be outside the artefact.
fn may_name_delay_file(argument: &str) -> bool {
    // Paths ignore closing brackets, and JSON can escape letters.
    let text = argument.replace(']', "").replace('[', ".");
    let is_object = text.contains(r#""empirical""#) || text.contains("empirical=");
    text.contains("empirical.file=")
        || is_object && text.contains(r#""file""#)
        || text.contains(r"\u006")
        || text.contains(r"\u007")
}

impl Command {
    pub(super) fn parse(line: &str, executable: &Executable) -> Result<Self, String> {
        let mut words = split_words(line)?;
        if words.first().is_none_or(|program| program != "anachron") {
            return Err("expected a command that starts with `anachron`".to_owned());
        }
        if words.iter().any(|word| may_name_delay_file(word)) {
            return Err("an artefact cannot name a file of delays in `--set` or `--vary`\n\
                        hint: name it in the scenario's `settings`"
                .to_owned());
        }
        let approved = approve((executable.parse)(&words)?)?;
        Ok(Self { arguments: words.split_off(1), approved, keeps_summaries: true, has_recorded_code: true })
    }

    fn is_sweep(&self) -> bool {
        ["sweep", "merge", "campaign", "compare"].contains(&&*self.approved.subcommand)
    }

    pub(super) fn end_of_options(&self) -> usize {
        self.arguments.iter().position(|argument| argument == "--").unwrap_or(self.arguments.len())
    }

    /// Returns the files under `root` that the command reads, including its scenarios' delay files. An argument that is not
    /// an existing file is skipped, because it may be a built-in scenario or the output of an earlier command.
    ///
    /// Fails if a scenario refers to a file outside `root`.
    pub(super) fn inputs(&self, root: &Path) -> Result<Vec<String>, Error> {
        let Approved { scenarios, inputs, .. } = &self.approved;
        let scenarios: Vec<String> = scenarios.iter().flat_map(|name| expand_directory(root, name)).collect();
        let mut files: Vec<String> = scenarios.iter().chain(inputs).cloned().collect();
        files.retain(|name| root.join(name).is_file());
        for scenario in &scenarios {
            files.extend(delay_files(root, scenario)?);
        }
        Ok(files)
    }

    /// Runs the command as figure `number`.
    pub(super) fn run(
        &self,
        executable: &Executable,
        sandbox: &Sandbox,
        number: usize,
        interrupted: &AtomicBool,
    ) -> Result<Run<'_>, Error> {
        // Validate the inputs again, because an earlier command may have written the scenario.
        self.inputs(sandbox.path())?;
        let before = checksum::hash_directory(sandbox.path())?;
        // The output goes to a file, so tables need not fit a terminal.
        let width: &[&str] = if self.approved.has("--width") { &[] } else { &["--width", "140"] };
        let (options, rest) = self.arguments.split_at(self.end_of_options());
        let summaries_file = format!("output-{number}.jsonl");
        let summaries = self.is_sweep().then(|| format!("--summaries={summaries_file}"));
        // A relative path might be resolved against the sandbox, whose files are untrusted.
        let output = std::process::Command::new(std::path::absolute(&executable.path).map_err(Error::Spawn)?)
            .args(width)
            .args(options.iter().chain(&summaries).chain(rest))
            .current_dir(sandbox.path())
            .env_clear()
            .envs(sandbox.environment())
            .stdin(Stdio::null())
            .output()
            .map_err(Error::Spawn)?;
        if interrupted.load(Ordering::Relaxed) {
            return Err(Error::Interrupted);
        }
        if output.status.code() == Some(NOT_EXECUTED) {
            let reason = format!(
                "the system could not execute it\n{}hint: under an emulator, register the emulator with binfmt_misc, or use a native build",
                String::from_utf8_lossy(&output.stderr)
            );
            return Err(Error::Spawn(std::io::Error::other(reason)));
        }
        let stdout_file = format!("output-{number}.txt");
        sandbox.write(&stdout_file, &output.stdout)?;
        let mut files = checksum::hash_directory(sandbox.path())?;
        files.retain(|name, sum| before.get(name) != Some(sum) && !Path::new(name).ends_with(LEDGER));
        // Termination by a signal counts as an internal error.
        let code = output.status.code().unwrap_or(INTERNAL_ERROR);
        let stderr = (!RESULT_CODES.contains(&code))
            .then(|| String::from_utf8_lossy(&output.stderr).trim_end().to_owned());

        if !self.keeps_summaries {
            files.remove(&summaries_file);
        }
        Ok(Run {
            subcommand: &self.approved.subcommand,
            code,
            has_recorded_code: self.has_recorded_code,
            stderr,
            stdout_file,
            files,
        })
    }
}

/// Returns the scenarios of a catalogue's directory, relative to `root`. Any other name is returned unchanged.
fn expand_directory(root: &Path, name: &str) -> Vec<String> {
    let directory = root.join(name);
    let Some(Ok(files)) = directory.is_dir().then(|| scenario_files(&directory, |_| {})) else {
        return vec![name.to_owned()];
    };
    files
        .iter()
        .map(|file| file.strip_prefix(root).unwrap_or(file).to_string_lossy().replace('\\', "/"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overrides_cannot_read_files() {
        let executable =
            Executable::new("anachron".into(), |words| Ok(ParsedCommand::new(&words[1], Vec::new())));
        let parse =
            |change| Command::parse(&format!("anachron run --set 'cluster.network.{change}'"), &executable);
        for change in [
            "latency.empirical.file=../a",
            "latency[empirical][file]=../a",
            r#"latency.empirical={"file":"../a"}"#,
            r#"latency={"empirical":{"fil\u0065":"../a"}}"#,
        ] {
            assert!(parse(change).is_err_and(|message| message.contains("file of delays")), "{change}");
        }
        assert!(parse(r#"latency.empirical=["1ms"]"#).is_ok());
    }

    #[test]
    fn only_anachron_can_be_run() {
        let executable =
            Executable::new("anachron".into(), |words| Ok(ParsedCommand::new(&words[1], Vec::new())));
        for line in ["", "echo anachron", "./anachron run a.json", "X=1 anachron run a.json"] {
            let message = Command::parse(line, &executable).err().expect(line);
            assert!(message.contains("starts with `anachron`"), "{line}: {message}");
        }
        assert!(Command::parse("anachron run", &executable).is_ok());
    }
}
