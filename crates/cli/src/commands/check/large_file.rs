//! Checks a large file without loading it into memory, and prints the verdict.

use std::path::Path;

use anachron::check::{History, Report};
use anachron::memory::{Fit, estimate_check_fit, estimate_fit, may_be_json_lines};
use anachron_report::number::{count, thousands};
use anachron_report::text::paragraph;

use super::{Tally, checker_with_progress, is_stdin, tally_and_print};
use crate::args::CheckArgs;
use crate::exit::CliError;
use crate::interrupt::{exit_on_signal, interrupted};
use crate::output::Output;
use crate::source::quote_path;

/// Checks a large file and prints the result. Returns `false` if the file is small, or must be loaded into memory
/// for another reason. Fails if it must be loaded and does not fit.
pub(super) fn check_if_large(
    path: &Path,
    args: &CheckArgs,
    tally: &mut Tally,
    output: &mut Output,
) -> Result<bool, CliError> {
    let (checker, progress) = checker_with_progress(path, args, output);
    // The HTML report of a large file does not show a linearization, so only `--certificate` needs one.
    let checker = checker.certify(args.certificate.is_some());
    let Some(file) = checker.check_large_file(path) else {
        if is_stdin(path) || interrupted() {
            return Ok(false);
        }
        return match exit_on_signal(|| estimate_fit(path, args.model_file.is_some(), args.budget.memory)) {
            Fit::Fits => Ok(false),
            fit => Err(out_of_memory("read", path, fit, args, output)),
        };
    };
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
