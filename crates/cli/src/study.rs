//! Connects [`anachron::studies`] to the terminal: progress, partial results, errors and exit codes.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use anachron::Scenario;
use anachron::check::Limits;
use anachron::output::write_numbered;
use anachron::scenarios::name_after_file;
use anachron::studies::{Error, Evaluator, Event};
use anachron_report::number::{count, format_elapsed};

use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, request_stop};
use crate::output::{Output, status};
use crate::output_target::{OutputTarget, display_path};
use crate::progress::Progress;
use crate::source;

/// Returns an evaluator with this executable's strategies and interrupt flag.
pub(crate) fn evaluator() -> Evaluator<'static> {
    let mut evaluator = Evaluator::default();
    evaluator.strategies = crate::strategies();
    evaluator.interrupted = &INTERRUPTED;
    evaluator
}

/// Runs a study, showing its progress and printing its partial results. A write error stops the study.
pub(crate) fn run<T>(
    limits: Limits,
    output: &mut Output,
    study: impl FnOnce(&Evaluator<'_>) -> Result<T, Error>,
) -> Result<T, CliError> {
    run_with(&evaluator(), limits, output, study)
}

/// Like [`run`], with the strategies of `base`.
pub(crate) fn run_with<T>(
    base: &Evaluator<'_>,
    limits: Limits,
    output: &mut Output,
    study: impl FnOnce(&Evaluator<'_>) -> Result<T, Error>,
) -> Result<T, CliError> {
    let executable = source::executable(output.style);
    let console = Mutex::new(Console { output, progress: None, write_result: Ok(()) });
    let observer = |event: Event<'_>| console.lock().unwrap_or_else(PoisonError::into_inner).show(event);
    let mut evaluator = *base;
    (evaluator.executable, evaluator.limits, evaluator.observer) = (&executable, limits, &observer);
    let result = study(&evaluator);
    console.into_inner().unwrap_or_else(PoisonError::into_inner).write_result?;
    Ok(result?)
}

struct Console<'a> {
    output: &'a mut Output,
    progress: Option<Progress>,
    /// The first write error, if any.
    write_result: io::Result<()>,
}

impl Console<'_> {
    fn show(&mut self, event: Event<'_>) {
        match (event, &self.progress) {
            (Event::Started(task, total), _) => {
                self.progress = Some(Progress::new(task, total, self.output.style));
            }
            (Event::Advanced, Some(progress)) => progress.advance(),
            (Event::Failed, Some(progress)) => progress.record_violation(),
            (Event::Message(message), Some(progress)) => progress.set_message(message),
            (Event::Finished, _) => self.progress = None,
            (Event::Notice(notice), _) => self.output.notify(notice.clone()),
            (Event::Result(result), _) if self.write_result.is_ok() => {
                self.write_result = self.output.print(result).and_then(|()| self.output.flush());
                if self.write_result.is_err() {
                    request_stop();
                }
            }
            _ => {}
        }
    }
}

/// Flushes the results, then prints the amount of work and its duration to stderr, so that stdout stays reproducible.
pub(crate) fn print_duration(amount: u64, unit: &str, start: Instant, output: &mut Output) -> io::Result<()> {
    output.flush()?;
    status(&format!("{} in {}", count(amount, unit), format_elapsed(start.elapsed())));
    Ok(())
}

/// Writes `contents` to `target` if there is one, even after an interrupt.
pub(crate) fn save(target: Option<OutputTarget>, contents: impl FnOnce() -> String) -> Result<(), CliError> {
    target.map_or(Ok(()), |target| target.write_uninterruptible(|file| file.write_all(contents().as_bytes())))
}

/// Writes a scenario under a name that Anachron has chosen, with a number if that is taken, and returns its path.
pub(crate) fn save_scenario(path: &Path, scenario: &Scenario) -> Result<PathBuf, CliError> {
    Ok(write_numbered(path, |free| {
        let mut scenario = scenario.clone();
        // The scenarios of one directory need different IDs.
        if free != path {
            name_after_file(&mut scenario, free);
        }
        scenario.to_json().map_err(io::Error::other)
    })?)
}

/// Like [`save_scenario`], and says so.
pub(crate) fn save_case(path: &Path, scenario: &Scenario, output: &Output) -> Result<(), CliError> {
    let path = save_scenario(path, scenario)?;
    status(&format!("Wrote {}", display_path(&path)));
    if !crate::interrupt::interrupted() {
        output.notify_all(crate::program::explain_size(scenario));
    }
    Ok(())
}

/// Returns the error that ends an interrupted study before it writes its report.
pub(crate) fn interrupted_error() -> CliError {
    CliError::Message(
        Exit::Interrupted,
        "interrupted: the results are incomplete, so no report was written".into(),
    )
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        let message = error.diagnostic();
        let hint = match error {
            Error::Scenario(error) => return error.into(),
            Error::Sweep(error) => return (*error).into(),
            Error::DuplicateName { .. } => return Self::internal(message),
            Error::Panicked { .. } => return Self::Message(Exit::Violation, message),
            Error::Nondeterministic { .. } => return Self::Message(Exit::Diverged, message),
            Error::UnknownMode { .. } => "run `anachron list --modes` to see all modes",
            Error::UnknownStrategy { .. } => "run `anachron list --strategies` to see all strategies",
            Error::UnknownBug { .. } | Error::UnknownMutant { .. } => {
                "run `anachron list --strategies <STRATEGY>` to see a strategy's injectable bugs"
            }
            Error::NotExplorable { scenario, .. } => {
                &format!("use `anachron sweep {scenario}` to test it with many seeds")
            }
            _ => return Self::usage(message),
        };
        Self::usage(message).with_hint(hint)
    }
}
