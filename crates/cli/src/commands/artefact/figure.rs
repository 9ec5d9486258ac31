//! The command behind a figure: parsing it, running it, and finding the files that it wrote.

use std::collections::BTreeMap;
use std::fs;
use std::hash::Hasher as _;
use std::path::Path;
use std::process::Stdio;

use anachron_trace::FingerprintHasher;
use clap::CommandFactory as _;

use super::policy::{Approved, approve};
use super::sandbox::{Sandbox, referenced_files};
use crate::args::Cli;
use crate::exit::{Exit, Failure};
use crate::interrupt::interrupted;
use crate::target::shown;

/// Checksums by relative path.
pub(super) type Files = BTreeMap<String, String>;

/// A command line that has passed the allow-list.
pub(super) struct Command {
    /// The comment above the command.
    pub title: Option<String>,
    pub line: String,
    /// The arguments, without the program name.
    arguments: Vec<String>,
    approved: Approved,
}

impl Command {
    /// Parses a figure list: one command per line, optionally preceded by a `#` line with its title.
    pub(super) fn parse_list(text: &str) -> Result<Vec<Self>, String> {
        let mut commands = Vec::new();
        let mut title: Option<String> = None;
        for (number, line) in text.lines().map(str::trim).enumerate() {
            if let Some(comment) = line.strip_prefix('#') {
                title = Some(comment.trim().to_owned());
            } else if !line.is_empty() {
                let parsed = Self::parse(line).map_err(|why| format!("line {}: {why}", number + 1))?;
                commands.push(Self { title: title.take(), ..parsed });
            }
        }
        if commands.is_empty() {
            return Err("no commands found\nhint: write one `anachron` command per line".to_owned());
        }
        Ok(commands)
    }

    pub(super) fn parse(line: &str) -> Result<Self, String> {
        let mut words = words(line)?;
        if words.first().is_none_or(|program| program != "anachron") {
            return Err("expected a command that starts with `anachron`".to_owned());
        }
        let approved = approve(&words)?;
        Ok(Self { title: None, line: line.to_owned(), arguments: words.split_off(1), approved })
    }

    /// Returns the title, or the command line if there is none.
    pub(super) fn name(&self) -> &str {
        self.title.as_deref().unwrap_or(&self.line)
    }

    /// Returns the name of the subcommand, such as `sweep`.
    pub(super) fn subcommand(&self) -> &str {
        let cli = Cli::command();
        self.arguments.iter().find(|word| cli.find_subcommand(word).is_some()).map_or("", String::as_str)
    }

    /// Returns the files under `root` that the command reads. Others are built in, or written by an earlier command.
    pub(super) fn inputs(&self, root: &Path) -> Result<Vec<String>, Failure> {
        let Approved { scenarios, inputs, .. } = &self.approved;
        let mut files: Vec<String> = scenarios.iter().chain(inputs).cloned().collect();
        files.retain(|name| root.join(name).is_file());
        for scenario in scenarios {
            files.extend(referenced_files(root, scenario)?);
        }
        Ok(files)
    }

    /// Checks that the command's scenario files refer to nothing outside the sandbox.
    pub(super) fn check_scenarios(&self, sandbox: &Sandbox) -> Result<(), Failure> {
        self.inputs(sandbox.path()).map(drop)
    }

    /// Runs the command as figure `number`, and returns its exit code and the files that it wrote or changed.
    pub(super) fn run(&self, sandbox: &Sandbox, number: usize) -> Result<(i32, Files), Failure> {
        // An earlier command may have written the scenario since the artefact was validated.
        self.check_scenarios(sandbox)?;
        let before = checksums(sandbox.path())?;
        // The output goes to a file, so tables need not fit a terminal.
        let width: &[&str] = if self.approved.has_width { &[] } else { &["--width", "140"] };
        let ran = std::process::Command::new(super::current_exe()?)
            .args(width)
            .args(&self.arguments)
            .current_dir(sandbox.path())
            .env_clear()
            .envs(sandbox.environment())
            .stdin(Stdio::null())
            .output()
            .map_err(|error| Failure::internal(format!("cannot start `anachron`: {error}")))?;
        if interrupted() {
            return Err(Failure::Told(Exit::Interrupted, "interrupted".to_owned()));
        }
        let code = ran.status.code().unwrap_or(Exit::Internal as i32);
        if code == Exit::Usage as i32 || code == Exit::Internal as i32 {
            crate::output::note(String::from_utf8_lossy(&ran.stderr).trim_end());
        }
        sandbox.write(&stdout_file(number), &ran.stdout)?;
        let mut written = checksums(sandbox.path())?;
        written.retain(|name, sum| before.get(name) != Some(sum));
        Ok((code, written))
    }
}

/// Returns the name of the file that holds the standard output of figure `number`.
pub(super) fn stdout_file(number: usize) -> String {
    format!("output-{number}.txt")
}

/// Splits a line into words, with a shell's rules for quotes and backslashes. Nothing is expanded.
fn words(line: &str) -> Result<Vec<String>, String> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None::<char>);
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        match (letter, quote) {
            (letter, Some(open)) if letter == open => quote = None,
            ('\'' | '"', None) => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            ('\\', None | Some('"')) => {
                word.get_or_insert_default().push(letters.next().ok_or("trailing backslash")?);
            }
            (letter, None) if letter.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    if quote.is_some() { Err("unclosed quote".to_owned()) } else { Ok(words) }
}

pub(super) fn checksum(bytes: &[u8]) -> String {
    let mut hasher = FingerprintHasher::default();
    hasher.write(bytes);
    hasher.fingerprint().to_string()
}

/// Returns the checksum of every file under a directory, except for `bin/`.
pub(super) fn checksums(folder: &Path) -> Result<Files, Failure> {
    let mut files = Files::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(within) = folders.pop() {
        let unreadable = |error: &std::io::Error| Failure::unreadable(&within, error);
        for entry in fs::read_dir(&within).map_err(|error| unreadable(&error))? {
            let path = entry.map_err(|error| unreadable(&error))?.path();
            let name = path.strip_prefix(folder).unwrap_or(&path).to_string_lossy().replace('\\', "/");
            if path.is_dir() {
                folders.extend((name != "bin").then_some(path));
            } else {
                let bytes =
                    fs::read(&path).map_err(|error| Failure::usage(format!("{}: {error}", shown(&path))))?;
                files.insert(name, checksum(&bytes));
            }
        }
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_split_like_a_shell() {
        let line = r#"anachron sweep 'my story.json' --define "slow = took > 50ms" a\ b ''"#;
        let expected = ["anachron", "sweep", "my story.json", "--define", "slow = took > 50ms", "a b", ""];
        assert_eq!(words(line), Ok(expected.map(str::to_owned).to_vec()));
        assert!(words("anachron 'x").is_err() && words("x\\").is_err());
    }

    #[test]
    fn only_anachron_can_be_run() {
        for line in ["", "echo anachron", "./anachron run a.json", "X=1 anachron run a.json"] {
            let message = Command::parse(line).err().expect(line);
            assert!(message.contains("starts with `anachron`"), "{line}: {message}");
        }
        assert!(Command::parse("anachron run a.json --report x.html").is_ok());
    }
}
