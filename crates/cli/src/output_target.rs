//! Connects [`anachron::output`] to the command line's interrupts, hints and exit codes.

use std::io;
use std::path::Path;

pub(crate) use anachron::output::display_path;
use anachron::output::{self, Error, OutputFile, Rejection, Writer};

use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal};

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        let message = error.to_string();
        match error {
            Error::Rejected { reason, .. } => {
                let hint = match reason {
                    Rejection::Input => "choose another path",
                    Rejection::StandardStream => "use /dev/stdout to append to standard output",
                    Rejection::OtherOutput => "choose a different path for each output",
                    Rejection::SweepResults => "choose another path, or delete the file first",
                    _ => return Self::usage(message),
                };
                Self::usage(message).with_hint(hint)
            }
            Error::Interrupted { .. } => Self::Message(Exit::Interrupted, message),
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

    pub(crate) fn open(&mut self, path: &Path) -> Result<OutputTarget, CliError> {
        // Opening a named pipe blocks until it has a reader, so let a signal exit immediately.
        Ok(OutputTarget(exit_on_signal(|| self.0.open(path))?))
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
    pub(crate) fn open(path: &Path, inputs: &[&Path]) -> Result<Self, CliError> {
        Outputs::new(inputs).open(path)
    }

    /// Writes the file, unless the command is interrupted.
    pub(crate) fn write(
        self,
        content: impl FnOnce(&mut Writer<'_>) -> io::Result<()>,
    ) -> Result<(), CliError> {
        Ok(self.0.stage(Some(&INTERRUPTED), content)?.commit()?)
    }

    /// Writes the file, even after an interrupt.
    pub(crate) fn write_uninterruptible(
        self,
        content: impl FnOnce(&mut Writer<'_>) -> io::Result<()>,
    ) -> Result<(), CliError> {
        Ok(self.0.write(content)?)
    }

    /// Writes the file, failing if the path already exists.
    pub(crate) fn write_new(
        &self,
        content: impl FnOnce(&mut Writer<'_>) -> io::Result<()>,
    ) -> Result<(), CliError> {
        Ok(self.0.stage(Some(&INTERRUPTED), content)?.commit_new()?)
    }
}
