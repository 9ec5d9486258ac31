//! Checks a large file without loading it into memory, or makes sure that it fits.

use std::path::Path;

use anachron::check::{Checker, History, Input, ReadOptions, Report};
use anachron::memory::{Fit, estimate_check_fit, estimate_fit, may_be_json_lines};
use anachron_report::Style;

use super::input::show_progress;
use super::refusal::Refusal;
use super::{is_stdin, read_history, with_progress};
use crate::args::CheckArgs;
use crate::exit::CliError;
use crate::interrupt::exit_on_signal;
use crate::source::quote_path;

/// Checks a large file. Returns `None` if the file is small, or must be loaded into memory for another reason.
pub(super) fn check_if_large(
    checker: &Checker,
    path: &Path,
    args: &CheckArgs,
    style: Style,
) -> Option<Report> {
    if args.merge {
        return None;
    }
    let (checker, _progress) = with_progress(checker, path, style);
    // The HTML report of a large file does not show a linearization, so only `--certificate` needs one.
    let checker = checker.certify(args.certificate.is_some());
    let file = checker.check_large_file(path)?;
    Some(Report::from_large_file(&checker, file).named(quote_path(path, style)))
}

/// Reads a file. Fails if it does not fit in memory.
pub(super) fn load(
    path: &Path,
    options: &ReadOptions,
    args: &CheckArgs,
    style: Style,
) -> Result<Input, Refusal> {
    let limit = args.budget.memory;
    let progress = show_progress(path, style);
    let input = exit_on_signal(|| Input::read_within(path, options, limit));
    drop(progress);
    if let Some(input) = input {
        return Ok(input);
    }

    match exit_on_signal(|| estimate_fit(path, args.model_file.is_some(), limit)) {
        Fit::Fits => read_history(path, None, options, style),
        fit => Err(out_of_memory("read", path, fit, args, style).into()),
    }
}

/// Fails if a history that has been loaded leaves too little memory to check it.
pub(super) fn ensure_memory(
    path: &Path,
    history: &History,
    args: &CheckArgs,
    style: Style,
) -> Result<(), CliError> {
    match estimate_check_fit(history, args.budget.memory) {
        Fit::Fits => Ok(()),
        fit => Err(out_of_memory("check", path, fit, args, style)),
    }
}

fn out_of_memory(action: &str, path: &Path, fit: Fit, args: &CheckArgs, style: Style) -> CliError {
    let name = quote_path(path, style);
    let remedy = if args.budget.memory.is_some() { "raise `--memory`" } else { "make more memory available" };
    if is_stdin(path) {
        return CliError::internal(format!("not enough memory to {action} standard input")).with_hint(remedy);
    }
    let hint = if fit == Fit::OnlyAsStream && args.can_stream() && may_be_json_lines(path) {
        format!("{remedy}; JSON Lines in time order can also be streamed: `anachron check - < {name}`")
    } else {
        remedy.to_owned()
    };
    CliError::internal(format!("not enough memory to {action} {name}")).with_hint(hint)
}
