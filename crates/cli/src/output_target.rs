//! Connects [`anachron::output`] to the command line's interrupts, hints and exit codes.

use std::io;
use std::path::Path;

use anachron::output::{self, Error, OutputFile, Rejection, Staged, Writer};
pub(crate) use anachron::output::{Kind, display_path};

use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal};
use crate::stale_results;

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        let message = error.to_string();
        match error {
            Error::Rejected { reason, .. } => {
                let hint = match reason {
                    Rejection::Input => "choose another path",
                    Rejection::StandardStream => "use /dev/stdout to append to standard output",
                    Rejection::OtherOutput => "choose a different path for each output",
                    Rejection::OtherKind(_) => "choose another path, or delete the file first",
                    Rejection::Edited => "move or delete the file, or write somewhere else",
                    Rejection::Extension(kind) => &format!("name a `.{}` file", kind.extensions()[0]),
                    _ => return Self::usage(message),
                };
                Self::usage(message).with_hint(hint)
            }
            Error::Interrupted { .. } => Self::Message(Exit::Interrupted, message.into()),
            Error::Io { error, .. } if error.kind() == io::ErrorKind::BrokenPipe => error.into(),
            _ => Self::internal(message),
        }
    }
}

/// The output files of a command.
pub(crate) struct Outputs(pub output::Outputs);

impl Outputs {
    /// Creates an empty set of outputs, none of which may overwrite one of `inputs`.
    pub(crate) fn new(inputs: &[&Path]) -> Self {
        Self(output::Outputs::new(inputs))
    }

    pub(crate) fn open(&mut self, path: &Path, kind: Kind) -> Result<OutputTarget, CliError> {
        OutputTarget::open_in(&mut self.0, path, kind)
    }

    /// Opens a file if the user has asked for it.
    pub(crate) fn open_requested(
        &mut self,
        path: Option<&Path>,
        kind: Kind,
    ) -> Result<Option<OutputTarget>, CliError> {
        path.map(|path| self.open(path, kind)).transpose()
    }

    /// Writes files whose names the user has not given, unless the command is interrupted.
    pub(crate) fn write_directory(
        &mut self,
        directory: &Path,
        files: &[(String, Vec<u8>)],
    ) -> Result<(), CliError> {
        Ok(self.0.write_directory(directory, files, Some(&INTERRUPTED))?)
    }
}

/// Checks that files can be created in a directory.
pub(crate) fn check_directory(directory: &Path) -> Result<(), CliError> {
    Ok(output::check_directory(directory)?)
}

/// Creates a directory and its missing parents.
pub(crate) fn create_directory(directory: &Path) -> Result<(), CliError> {
    std::fs::create_dir_all(directory).map_err(|error| {
        CliError::usage(format!("cannot create directory `{}`: {error}", display_path(directory)))
    })
}

/// An output file of a command.
pub(crate) struct OutputTarget(pub OutputFile);

impl OutputTarget {
    /// Opens an output, checking it against `inputs` but not against the command's other outputs.
    pub(crate) fn open(path: &Path, kind: Kind, inputs: &[&Path]) -> Result<Self, CliError> {
        Outputs::new(inputs).open(path, kind)
    }

    /// Opens an output of a task in the library, such as a sweep.
    pub(crate) fn open_in(outputs: &mut output::Outputs, path: &Path, kind: Kind) -> Result<Self, CliError> {
        // Opening a named pipe blocks until it has a reader, so let a signal exit immediately.
        Ok(Self(exit_on_signal(|| outputs.open(path, kind))?))
    }

    /// Writes the file, unless the command is interrupted.
    pub(crate) fn write(
        self,
        content: impl FnOnce(&mut Writer<'_>) -> io::Result<()>,
    ) -> Result<(), CliError> {
        self.commit(self.0.stage(Some(&INTERRUPTED), content)?)
    }

    /// Like [`write`](Self::write), for the history of a simulated run.
    pub(crate) fn write_history(
        self,
        history: impl FnOnce(&mut Vec<u8>) -> io::Result<()>,
    ) -> Result<(), CliError> {
        self.commit(self.0.stage_history(Some(&INTERRUPTED), history)?)
    }

    /// Writes the file, even after an interrupt.
    pub(crate) fn write_uninterruptible(
        self,
        content: impl FnOnce(&mut Writer<'_>) -> io::Result<()>,
    ) -> Result<(), CliError> {
        self.commit(self.0.stage(None, content)?)
    }

    fn commit(&self, staged: Staged) -> Result<(), CliError> {
        staged.commit()?;
        stale_results::mark_current(self.0.path());
        Ok(())
    }
}
