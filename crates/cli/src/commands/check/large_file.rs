//! Checks a large file without loading it into memory, and prints the verdict.

use std::path::Path;

use anachron::check::Report;
use anachron_report::number::{count, thousands};
use anachron_report::text::paragraph;

use super::{Tally, checker_with_progress, tally_and_print};
use crate::args::CheckArgs;
use crate::exit::CliError;
use crate::output::Output;
use crate::source::quote_path;

/// Checks a large file and prints the result. Returns `false` if the file is small, or must be loaded into memory
/// for another reason.
pub(super) fn check_if_large(
    path: &Path,
    args: &CheckArgs,
    tally: &mut Tally,
    output: &mut Output,
) -> Result<bool, CliError> {
    let (checker, progress) = checker_with_progress(path, args, output);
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
