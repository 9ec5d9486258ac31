//! Exit codes, and the errors that end a command.

use std::fmt::Display;
use std::io;
use std::path::Path;
use std::process::ExitCode;

use anachron::Diagnostic;
use anachron::sweeps::{Criterion, Results};
use anachron_report::notice::{Failure, Notice};
use anachron_report::{Style, text};

use crate::output;

/// An exit code. Scripts rely on the numbers, so they never change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Exit {
    /// The check passed, or the result was as expected.
    Success = 0,
    /// A violation was found, an expectation or a statement of a script was not met, or a certificate is invalid.
    Violation = 1,
    /// Invalid arguments or input.
    Usage = 2,
    /// The evidence is incomplete: a budget ran out, a run reached its step limit, or a merged search is unfinished.
    Undecided = 3,
    /// A replay or a reproduced artefact differs from the original, a replay requires another engine version, or
    /// two runs of one seed differ.
    Diverged = 4,
    /// Nothing was selected, or the runs have tested nothing.
    Empty = 5,
    /// The history is linearizable, but the run has an unexpected invariant, liveness or convergence failure.
    RunFailure = 6,
    /// An internal error occurred, there is not enough memory, or the results could not be written.
    Internal = 70,
    /// A signal interrupted the command.
    Interrupted = 130,
    /// Stdout was closed early. A shell reports the same code for a process killed by SIGPIPE.
    BrokenPipe = 141,
}

/// A situation in which the exit code of a result is not the usual one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Context {
    Campaign,
    /// A shard that has run all its seeds.
    CompleteShard,
    /// A shard that ran out of time.
    PartialShard,
    /// Two runs of a seed differed.
    Nondeterministic,
    /// The client of a cluster broke.
    BrokenTest,
}

/// The exit codes that replace the usual ones. The first row that applies wins. `docs/output.md` has the same table.
const EXCEPTIONS: [(Context, &[Exit], Exit); 5] = {
    use Exit::{Diverged, Empty, RunFailure, Success, Undecided, Usage, Violation};
    [
        (Context::BrokenTest, &[Success, Empty, Undecided, RunFailure], Usage),
        (Context::Nondeterministic, &[Success, Empty, Undecided, RunFailure, Violation], Diverged),
        // A batch scheduler must retry a shard if, and only if, it is incomplete.
        (Context::CompleteShard, &[Empty, Undecided, RunFailure, Violation], Success),
        (Context::PartialShard, &[Success], Undecided),
        (Context::Campaign, &[RunFailure], Violation),
    ]
};

impl Context {
    /// Returns the contexts of a search that has ended.
    pub(crate) fn of_search(results: &Results) -> [Option<Self>; 4] {
        [
            results
                .is_shard()
                .then(|| if results.is_complete() { Self::CompleteShard } else { Self::PartialShard }),
            results.nondeterministic_seed().map(|_| Self::Nondeterministic),
            (results.criterion() == Criterion::Guarantees).then_some(Self::Campaign),
            results.has_broken_test().then_some(Self::BrokenTest),
        ]
    }
}

impl Exit {
    /// Returns the exit code of an account with this failure.
    pub(crate) fn of(failure: Option<Failure>, contexts: &[Option<Context>]) -> Self {
        let usual = match failure {
            None => Self::Success,
            Some(Failure::Empty) => Self::Empty,
            Some(Failure::Undecided) => Self::Undecided,
            Some(Failure::Run) => Self::RunFailure,
            Some(Failure::Violation) => Self::Violation,
            Some(Failure::Diverged) => Self::Diverged,
            Some(Failure::Invalid) => Self::Usage,
            Some(_) => Self::Internal,
        };
        let mut exceptions = EXCEPTIONS.iter().filter(|(context, ..)| contexts.contains(&Some(*context)));
        exceptions.find(|(_, replaced, _)| replaced.contains(&usual)).map_or(usual, |&(.., exit)| exit)
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

/// The exit codes, for the manual page.
pub(crate) const EXIT_CODES_HELP: &str = "\
Exit codes:
  0    linearizable, matches `--expect`, or the certificate is valid
  1    violation found, expectation not met, false statement in a script, or
       the certificate is invalid
  2    invalid arguments or input
  3    undecided: the time or memory budget ran out, a run reached its step
       limit, or a merged search is unfinished
  4    a replay or a reproduced artefact differs from the original, or two
       runs of one seed differ
  5    no operation succeeded, nobody replaced a lost leader, or nothing was
       selected; with `--strict`, part of a scenario was not exercised
  6    linearizable, but with an unexpected invariant, liveness or
       convergence failure
  70   internal error, not enough memory, or the results could not be written
  130  interrupted
  141  standard output was closed early, for example by `head`";

/// An error that ends a command.
#[derive(Debug)]
pub(crate) enum CliError {
    /// The exit code and the message to print.
    Message(Exit, Diagnostic),
    /// An error, and a hint that says what to do next.
    Hinted(Box<Self>, String),
    /// Stdout was closed early. No message is printed.
    BrokenPipe,
}

impl CliError {
    /// Creates an error for invalid arguments or input.
    pub(crate) fn usage(message: impl Into<Diagnostic>) -> Self {
        Self::Message(Exit::Usage, message.into())
    }

    /// Creates an error for an internal failure, a lack of memory or a failed write.
    pub(crate) fn internal(message: impl Display) -> Self {
        Self::Message(Exit::Internal, message.to_string().into())
    }

    /// Appends a `hint:` line that says what to do next.
    pub(crate) fn with_hint(self, hint: impl Display) -> Self {
        if let Self::BrokenPipe = self { self } else { Self::Hinted(Box::new(self), hint.to_string()) }
    }

    /// Converts the error to a notice. Returns `None` for an interrupt or a closed pipe, which are not results.
    pub(crate) fn notice(&self, code: &str) -> Option<Notice> {
        let (failure, message) = match self {
            Self::Message(Exit::Interrupted, _) | Self::BrokenPipe => return None,
            Self::Hinted(error, hint) => return Some(error.notice(code)?.with_hint(hint)),
            Self::Message(Exit::Usage, message) => (Failure::Invalid, message),
            Self::Message(_, message) => (Failure::Internal, message),
        };
        let Diagnostic { message, hints } = message;
        let (text, excerpt) = message.split_once('\n').unwrap_or((message, ""));
        let details = Diagnostic::new(excerpt).with_hints(hints.clone());
        Some(Notice::failure(failure, code, text).with_details(details.to_string()))
    }

    /// Returns whether the arguments or the input are invalid.
    pub(crate) fn is_usage(&self) -> bool {
        matches!(self, Self::Message(Exit::Usage, _))
            || matches!(self, Self::Hinted(error, _) if error.is_usage())
    }

    /// Creates an error for a file that cannot be read.
    pub(crate) fn unreadable(path: &Path, error: &io::Error) -> Self {
        // Escape the name so that a line feed in it cannot start a line of the message.
        let name = text::sanitize(&path.display().to_string(), Style::default());
        Self::usage(format!("cannot read `{name}`: {}", describe_io_error(path, error)))
    }

    /// Prints the message, if there is one, to stderr and returns the exit code.
    pub(crate) fn report(self) -> Exit {
        let (exit, diagnostic) = match self {
            // An interrupt is not an error, so its message has no `error:` prefix.
            Self::Message(Exit::Interrupted, message) => (Exit::Interrupted, message),
            Self::Message(exit, message) => (exit, message.within("error")),
            Self::Hinted(error, hint) => (error.report(), Diagnostic::default().with_hint(hint)),
            Self::BrokenPipe => return Exit::BrokenPipe,
        };
        output::diagnose(&diagnostic);
        exit
    }
}

/// Describes an error from accessing `path`, omitting the OS error code for the common kinds.
pub(crate) fn describe_io_error(path: &Path, error: &io::Error) -> String {
    match error.kind() {
        // Windows denies access to a directory, and rejects the name of a pattern that was not expanded.
        io::ErrorKind::PermissionDenied if cfg!(windows) && path.is_dir() => "it is a directory".to_owned(),
        io::ErrorKind::InvalidFilename if path.to_string_lossy().contains(['*', '?']) => {
            "no file matches this pattern".to_owned()
        }
        io::ErrorKind::NotFound => "file not found".to_owned(),
        io::ErrorKind::IsADirectory => "it is a directory".to_owned(),
        io::ErrorKind::PermissionDenied => "permission denied".to_owned(),
        io::ErrorKind::InvalidData => "invalid UTF-8".to_owned(),
        _ => error.to_string(),
    }
}

/// Converts an error from writing the results.
impl From<io::Error> for CliError {
    fn from(error: io::Error) -> Self {
        if error.kind() == io::ErrorKind::BrokenPipe {
            Self::BrokenPipe
        } else {
            Self::internal(format_args!("cannot write the results: {error}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_failure_has_precedence() {
        use Failure::{Diverged, Empty, Internal, Invalid, Run, Undecided, Violation};
        let mut failures = [Internal, Invalid, Diverged, Violation, Run, Undecided, Empty];
        failures.sort();
        assert_eq!(failures.map(|failure| Exit::of(Some(failure), &[]) as u8), [5, 3, 6, 1, 4, 2, 70]);
    }

    #[test]
    fn exceptions_apply_only_in_their_context() {
        let code = |failure, contexts: &[Context]| {
            Exit::of(failure, &contexts.iter().copied().map(Some).collect::<Vec<_>>()) as u8
        };
        assert_eq!(code(Some(Failure::Run), &[]), 6);
        assert_eq!(code(Some(Failure::Run), &[Context::Campaign]), 1);
        assert_eq!(code(Some(Failure::Run), &[Context::Campaign, Context::CompleteShard]), 0);
        assert_eq!(code(None, &[Context::PartialShard]), 3);
        assert_eq!(code(Some(Failure::Run), &[Context::BrokenTest, Context::CompleteShard]), 2);
        assert_eq!(code(Some(Failure::Violation), &[Context::BrokenTest]), 1);
        assert_eq!(code(Some(Failure::Violation), &[Context::Nondeterministic]), 4);
        assert_eq!(code(Some(Failure::Internal), &[Context::CompleteShard]), 70);
    }
}
