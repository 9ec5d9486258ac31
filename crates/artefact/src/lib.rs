//! Packs experiments so that others can reproduce them.
//!
//! The module `anachron::artefact` has its public names, and an example.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.

mod checksum;
pub(crate) mod command;
mod compare;
mod create;
mod migrate;
mod policy;
pub mod published;
mod results;
mod sandbox;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anachron_experiment::ENGINE;
use anachron_files as output;
use anachron_files::display_path;
use anachron_loader::MissingGenerator;
use anachron_sorted::SortedMap;
pub use command::Executable;
pub use compare::Differences;
pub use create::{Bundle, Options, Progress};
use migrate::StoredCommand;
pub use policy::{Argument, ParsedCommand, Role, role};
use sandbox::{Sandbox, check_path, read_inside};
use serde::{Deserialize, Serialize};

/// The file whose presence makes a directory an artefact.
const MANIFEST: &str = "artefact.json";
/// The revision of human-readable output. Increase it when wording or layout changes without a new version number.
const TEXT_FORMAT: u32 = 16;

/// An error from creating or reproducing an artefact.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages document the fields
pub enum Error {
    /// The directory has no manifest.
    #[error("`{}` is not an artefact: it has no `{MANIFEST}`", display_path(.0))]
    NotAnArtefact(PathBuf),
    /// The destination is a file, or a directory that is not empty.
    #[error("`{}` already exists\nhint: choose a new directory, or remove this one first", display_path(.0))]
    AlreadyExists(PathBuf),
    /// A manifest, figure list or scenario is malformed, or contains something that is not allowed.
    #[error("{}: {reason}", display_path(path))]
    Invalid { path: PathBuf, reason: String },
    /// A path is absolute, or contains `..` or a backslash.
    #[error(
        "the path `{}` may lead outside the artefact\nhint: use a relative path without `..` or backslashes",
        display_path(.0)
    )]
    PathEscapes(PathBuf),
    /// A symbolic link leads outside the directory.
    #[error(
        "`{}` links to a file outside the artefact\nhint: replace the symbolic link with a copy of its target",
        display_path(.0)
    )]
    LinkEscapes(PathBuf),
    /// A path names a directory, a pipe or a device.
    #[error("`{}` is not a regular file", display_path(.0))]
    NotRegular(PathBuf),
    /// A command in a figure list reported an error. Figures are numbered from 1.
    #[error("figure {number} failed with exit code {code}")]
    CommandFailed { number: usize, command: String, code: i32, stderr: String },
    /// The executable cannot be started.
    #[error("cannot start `anachron`: {0}")]
    Spawn(io::Error),
    /// A file cannot be read.
    #[error("cannot read `{}`: {error}", display_path(path))]
    Read { path: PathBuf, error: io::Error },
    /// A file cannot be written.
    #[error(transparent)]
    Output(#[from] output::Error),
    /// The interrupt flag was set.
    #[error("interrupted")]
    Interrupted,
}

impl Error {
    fn reading(path: &Path) -> impl Fn(io::Error) -> Self + Copy {
        move |error| Self::Read { path: path.to_owned(), error }
    }

    fn writing(path: &Path) -> impl Fn(io::Error) -> Self + Copy {
        move |error| output::Error::Io { path: path.to_owned(), error }.into()
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct Manifest {
    anachron: String,
    engine: u32,
    #[serde(default)]
    text_format: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    commit: Option<String>,
    /// The checksums of the files that the commands read, by path.
    inputs: BTreeMap<String, String>,
    figures: Vec<Figure>,
}

/// A command and its recorded results.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Figure {
    /// The comment above the command in the figure list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The command line.
    pub command: String,
    /// The exit code.
    pub code: i32,
    /// The checksums of the files that the command wrote, including its standard output, by path.
    pub files: BTreeMap<String, String>,
}

impl Figure {
    /// Returns the title, or the command if there is none.
    pub fn name(&self) -> &str {
        self.title.as_deref().unwrap_or(&self.command)
    }

    /// Returns whether the title or the command contains one of `words`, ignoring case. An empty list matches every
    /// figure.
    pub fn matches(&self, words: &[String]) -> bool {
        matches_filter(&format!("{} {}", self.title.as_deref().unwrap_or_default(), self.command), words)
    }
}

fn matches_filter(text: &str, words: &[String]) -> bool {
    words.is_empty() || words.iter().any(|word| text.to_lowercase().contains(&word.to_lowercase()))
}

/// An artefact on disk.
#[derive(Debug)]
pub struct Artefact {
    directory: PathBuf,
    manifest: Manifest,
}

impl Artefact {
    /// Reads the manifest of an artefact from any release.
    ///
    /// # Errors
    /// Fails if the manifest is missing or malformed.
    pub fn open(directory: impl Into<PathBuf>) -> Result<Self, Error> {
        let directory = directory.into();
        let path = directory.join(MANIFEST);
        if !path.is_file() {
            return Err(Error::NotAnArtefact(directory));
        }
        let manifest = serde_json::from_slice(&read_inside(&directory, MANIFEST)?).map_err(|error| {
            Error::Invalid { path, reason: format!("invalid artefact manifest: {error}") }
        })?;
        Ok(Self { directory, manifest })
    }

    /// Returns the figures, in the order in which their commands run.
    pub fn figures(&self) -> &[Figure] {
        &self.manifest.figures
    }

    /// Returns the inputs and results that are missing or no longer match their checksum in the manifest.
    pub fn changed_files(&self) -> Vec<&str> {
        // A later command may overwrite a file, so the last checksum counts.
        let mut latest = SortedMap::new();
        latest.extend(
            self.manifest.inputs.iter().chain(self.figures().iter().flat_map(|figure| &figure.files)),
        );
        latest.retain(|name, sum| {
            !read_inside(&self.directory, name).is_ok_and(|bytes| checksum::matches(sum, &bytes))
        });
        latest.into_keys().map(String::as_str).collect()
    }

    /// Returns a warning if the artefact is from another engine version, where the same seeds may produce
    /// different runs.
    pub fn engine_warning(&self) -> Option<String> {
        let engine = self.manifest.engine;
        (engine != ENGINE).then(|| {
            format!(
                "results may differ: the artefact has engine version {engine}, and this build has {ENGINE}"
            )
        })
    }

    /// Returns whether the artefact was created with this build's version number and revision of human-readable output. If
    /// not, a rerun compares only exit codes and data.
    pub fn is_from_this_release(&self) -> bool {
        self.manifest.anachron == env!("CARGO_PKG_VERSION") && self.manifest.text_format == TEXT_FORMAT
    }

    /// Validates every command and input, and copies the inputs to a temporary directory. Nothing is run yet.
    ///
    /// # Errors
    /// Fails if a command is not allowed, if an input cannot be read or copied, or if a path or link may lead outside the
    /// artefact.
    pub fn prepare<'a>(&'a self, executable: &'a Executable) -> Result<Reproduction<'a>, Error> {
        let mut commands = Vec::new();
        for (figure, number) in self.figures().iter().zip(1..) {
            let invalid = |reason| Error::Invalid {
                path: self.directory.join(MANIFEST),
                reason: format!("figure {number}: {reason}"),
            };
            commands.push(
                migrate::read_command(&figure.command, self.manifest.text_format, executable)
                    .map_err(invalid)?,
            );
            figure
                .files
                .keys()
                .try_for_each(|name| check_path(name))
                .map_err(|error| invalid(error.to_string()))?;
        }
        let sandbox = Sandbox::new(Some(&self.directory))?;
        for name in self.manifest.inputs.keys() {
            sandbox.write(name, &read_inside(&self.directory, name)?)?;
        }
        for command in &commands {
            if let StoredCommand::Runnable(command) = command {
                command.inputs(sandbox.path())?;
            }
        }
        Ok(Reproduction { artefact: self, executable, commands, sandbox })
    }
}

/// A validated artefact whose figures can be rerun.
pub struct Reproduction<'a> {
    artefact: &'a Artefact,
    executable: &'a Executable,
    commands: Vec<StoredCommand>,
    sandbox: Sandbox,
}

impl Reproduction<'_> {
    /// Reruns the figure with this index in [`Artefact::figures`]. A figure may need the files of earlier ones.
    ///
    /// # Errors
    /// Fails if the command cannot be started, a file cannot be read or written, or `interrupted` is set. A command that
    /// runs and fails is reported in the [`Differences`] instead.
    pub fn rerun(&mut self, index: usize, interrupted: &AtomicBool) -> Result<Differences, Error> {
        let figure = &self.artefact.figures()[index];
        let command = match &self.commands[index] {
            StoredCommand::Runnable(command) => command,
            StoredCommand::Needs(missing) => return self.skip(figure, missing),
        };
        if let Some(missing) = migrate::missing_generator_of_input(command, self.sandbox.path())? {
            return self.skip(figure, &missing);
        }
        let run = command.run(self.executable, &self.sandbox, index + 1, interrupted)?;
        Differences::find(self.artefact, figure, &run, self.sandbox.path())
    }

    /// Reports a figure whose command needs something `missing`. Later commands get its recorded files.
    fn skip(&self, figure: &Figure, missing: &str) -> Result<Differences, Error> {
        for (name, sum) in &figure.files {
            if let Ok(bytes) = read_inside(&self.artefact.directory, name)
                && checksum::matches(sum, &bytes)
            {
                self.sandbox.write(name, &bytes)?;
            }
        }
        let reason = format!(
            "its command needs {missing}, which release {} was the last to have",
            MissingGenerator::LAST_RELEASE
        );
        Ok(Differences { not_compared: Some(reason), ..Differences::default() })
    }
}
