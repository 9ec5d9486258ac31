//! Checks a large file without loading it into memory, and prints the verdict.

use std::path::Path;

use anachron::check::{Checker, History, Input, ReadOptions, Report};
use anachron::memory::{Fit, estimate_check_fit, estimate_fit, may_be_json_lines};
use anachron_report::number::{count, thousands};
use anachron_report::text::paragraph;

use super::input::show_progress;
use super::{Tally, is_stdin, print_note, read_history, tally_and_print, with_progress};
use crate::args::CheckArgs;
use crate::exit::CliError;
use crate::interrupt::exit_on_signal;
use crate::output::Output;
use crate::source::quote_path;

/// Checks a large file and prints the result. Returns `false` if the file is small, or must be loaded into memory
/// for another reason.
pub(super) fn check_if_large(
    checker: &Checker,
    path: &Path,
    args: &CheckArgs,
    tally: &mut Tally,
    output: &mut Output,
) -> Result<bool, CliError> {
    let (checker, progress) = with_progress(checker, path, output);
    // The HTML report of a large file does not show a linearization, so only `--certificate` needs one.
    let checker = checker.certify(args.certificate.is_some());
    let Some(file) = checker.check_large_file(path) else { return Ok(false) };
    drop(progress);
    let Some(report) = file.violation else {
        return tally_and_print(path, Report::from_large_file(&checker, file), args, tally, output)
            .map(|()| true);
    };
    tally.check_time += file.elapsed;
    let message = format!(
        "{}: found a violation among {} operations; showing {}.",
        quote_path(path, output.style),
        thousands(file.operations),
        count(report.history().records.len() as u64, "operation")
    );
    output.text(&paragraph("", &message, output.style))?;
    tally_and_print(path, report, args, tally, output).map(|()| true)
}

/// Reads a file. Fails if it does not fit in memory.
pub(super) fn load(
    path: &Path,
    options: &ReadOptions,
    args: &CheckArgs,
    output: &mut Output,
) -> Result<Input, CliError> {
    let limit = args.budget.memory;
    let progress = show_progress(path, output.style);
    let input = exit_on_signal(|| Input::read_within(path, options, limit));
    drop(progress);
    if let Some(input) = input {
        input.notes().iter().try_for_each(|note| print_note(path, note, output))?;
        return Ok(input);
    }

    match exit_on_signal(|| estimate_fit(path, args.model_file.is_some(), limit)) {
        Fit::Fits => read_history(path, None, options, output),
        fit => Err(out_of_memory("read", path, fit, args, output)),
    }
}

/// Fails if a history that has been loaded leaves too little memory to check it.
pub(super) fn ensure_memory(
    path: &Path,
    history: &History,
    args: &CheckArgs,
    output: &Output,
) -> Result<(), CliError> {
    match estimate_check_fit(history, args.budget.memory) {
        Fit::Fits => Ok(()),
        fit => Err(out_of_memory("check", path, fit, args, output)),
    }
}

fn out_of_memory(action: &str, path: &Path, fit: Fit, args: &CheckArgs, output: &Output) -> CliError {
    let name = quote_path(path, output.style);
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
