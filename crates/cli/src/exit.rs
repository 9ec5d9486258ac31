//! Exit codes, and the failures that lead to some of them.

use std::fmt::Display;
use std::io;
use std::path::Path;
use std::process::ExitCode;

use anachron_report::{Style, text};

use crate::output::note;

/// How the program ends. The numbers are part of the interface: scripts and CI rely on them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Exit {
    /// Linearizable, nothing found, proven, or as expected.
    Fine = 0,
    /// A violation was found, an expectation missed, or a proof refuted.
    Violation = 1,
    /// Bad usage or unreadable input.
    Usage = 2,
    /// Not decided within the budget.
    Undecided = 3,
    /// A run is not the one that it should be: its fingerprint differs, or another engine made that one.
    Diverged = 4,
    /// Nothing was selected, or nothing observed: no operation happened.
    Nothing = 5,
    /// No violation, and yet no pass: an invariant was broken, clients were no longer answered, or replicas did not agree.
    Unsound = 6,
    /// Something that should not happen: a bug, or results that can't be written.
    Internal = 70,
    /// The reader interrupted.
    Interrupted = 130,
    /// Whoever read the results stopped reading before the end, so there may be more than they know: the code that a
    /// shell shows for a program that such a reader ends (128 and the number of SIGPIPE).
    NobodyReads = 141,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

/// The exit codes, for the manual page.
pub(crate) const TABLE: &str = "\
Exit codes:
  0    linearizable, matches `--expect`, or the certificate is valid
  1    violation found, expectation not met, or the certificate is invalid
  2    invalid arguments or input
  3    undecided: the time or memory budget ran out
  4    a replay or a reproduced artefact differs from the original
  5    no operation succeeded, or nothing was selected (such as an empty
       seed range)
  6    linearizable, but with an unexpected invariant, liveness or
       convergence failure
  70   internal error, or the results could not be written
  130  interrupted
  141  standard output was closed early, as by `head`";

/// Why a command could not do its work.
#[derive(Debug)]
pub(crate) enum Failure {
    /// What is wrong, for people, and the exit code.
    Told(Exit, String),
    /// Whoever read the results has stopped reading: not an error, but nobody listens any more.
    NobodyReads,
}

impl Failure {
    /// Bad usage or unreadable input.
    pub(crate) fn usage(message: impl Into<String>) -> Self {
        Self::Told(Exit::Usage, message.into())
    }

    /// Something that should not happen.
    pub(crate) fn internal(message: impl Display) -> Self {
        Self::Told(Exit::Internal, message.to_string())
    }

    /// Appends a `hint:` line that says what to do next.
    pub(crate) fn with_hint(self, hint: impl Display) -> Self {
        match self {
            Self::Told(exit, message) => Self::Told(exit, format!("{message}\nhint: {hint}")),
            Self::NobodyReads => self,
        }
    }

    /// Input that the system won't let us read.
    pub(crate) fn unreadable(path: &Path, error: &io::Error) -> Self {
        // A line feed in a name must not look like a line of ours.
        let shown = text::sentence(&path.display().to_string(), Style::default());
        Self::usage(format!("cannot read `{shown}`: {}", why(error)))
    }

    /// Says on stderr what is wrong, and with which code to end.
    pub(crate) fn report(self) -> Exit {
        match self {
            Self::Told(exit, message) => {
                // An interrupt was asked for.
                note(&if exit == Exit::Interrupted { message } else { format!("error: {message}") });
                exit
            }
            Self::NobodyReads => Exit::NobodyReads,
        }
    }
}

/// Why input can't be read, for people.
pub(crate) fn why(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::NotFound => "file not found".to_owned(),
        io::ErrorKind::IsADirectory => "it is a directory".to_owned(),
        io::ErrorKind::PermissionDenied => "permission denied".to_owned(),
        io::ErrorKind::InvalidData => "invalid UTF-8".to_owned(),
        _ => error.to_string(),
    }
}

/// Writing results failed.
impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        if error.kind() == io::ErrorKind::BrokenPipe {
            Self::NobodyReads
        } else {
            Self::internal(format_args!("cannot write the results: {error}"))
        }
    }
}
