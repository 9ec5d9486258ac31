//! Reads a history from a file or standard input, and words the errors.

use std::path::{Path, PathBuf};

use anachron::check::{Checker, Error, Input, ReadOptions, read_history_bytes};
use anachron_report::{Style, jsonl, text};
use serde_json::json;

use super::is_stdin;
use super::refusal::Refusal;
use super::store::find_history;
use crate::diagnostic::history_error;
use crate::exit::{CliError, Exit, describe_io_error};
use crate::interrupt::exit_on_signal;
use crate::output::Output;
use crate::progress::Progress;
use crate::source::quote_path;

/// A smaller file is read too quickly to need the thread of a progress display.
const SMALL_FILE_BYTES: u64 = 256 << 10;

pub(super) fn show_progress(path: &Path, style: Style) -> Option<Progress> {
    let is_small =
        path.metadata().is_ok_and(|metadata| metadata.is_file() && metadata.len() < SMALL_FILE_BYTES);
    (!is_small).then(|| Progress::start(&format!("reading {}", quote_path(path, style)), style))
}

/// Reads and parses a history, or parses `buffered` if the input has already been read.
pub(crate) fn read_history(
    path: &Path,
    buffered: Option<Vec<u8>>,
    options: &ReadOptions,
    style: Style,
) -> Result<Input, Refusal> {
    let progress = show_progress(path, style);
    let input = exit_on_signal(|| match buffered {
        Some(bytes) => Input::parse(&bytes, options),
        None if is_stdin(path) => Input::parse(&read_bytes(path)?, options),
        None => Input::read(path, options),
    });
    drop(progress);
    input.map_err(|error| refuse(path, error, style))
}

/// Reads several files as one history.
#[allow(clippy::result_large_err)] // returned once per history
pub(super) fn read_merged(paths: &[PathBuf], options: &ReadOptions, style: Style) -> Result<Input, Refusal> {
    let input = exit_on_signal(|| {
        let files =
            paths.iter().enumerate().map(|(index, path)| read_bytes(path).map_err(|error| (index, error)));
        let files = files.collect::<Result<Vec<_>, _>>()?;
        Input::merge(&files.iter().map(Vec::as_slice).collect::<Vec<_>>(), options)
    });
    input.map_err(|(index, error)| refuse(&paths[index], error, style))
}

fn read_bytes(path: &Path) -> Result<Vec<u8>, Error> {
    read_history_bytes((!is_stdin(path)).then_some(path))
}

/// Prints the mapping with which `checker` reads a history.
pub(super) fn print_mapping(path: &Path, checker: &Checker, output: &mut Output) -> Result<Exit, CliError> {
    let mapping = match exit_on_signal(|| checker.infer_mapping(&read_bytes(path)?)) {
        Ok(mapping) => mapping,
        Err(error) => return refuse(path, error, output.style).report(path, output),
    };
    output.json_line(|| {
        jsonl::line("mapping", json!({ "file": path.display().to_string(), "text": mapping }))
    })?;
    // Wrapping or escaping a rule would change it, so only control characters are escaped.
    let style = Style { ascii: false, ..output.style };
    mapping.lines().try_for_each(|line| output.verbatim(&(text::sanitize(line, style) + "\n")))?;
    Ok(Exit::Success)
}

/// Converts an error in reading a history.
fn refuse(path: &Path, error: Error, style: Style) -> Refusal {
    let (name, file) = (quote_path(path, style), path.display().to_string());
    match error {
        Error::Parse(error) => {
            let record =
                jsonl::error(&file, Some((error.line as u64, error.column as u64)), &error.to_string());
            Refusal::new(CliError::usage(history_error(&name, &error, style)), record)
        }
        Error::Read { source, .. } => {
            let record = jsonl::error(&file, None, &describe_io_error(path, &source));
            let hint = find_history(path)
                .map(|found| format!("pass the history in it: {}", quote_path(&found, style)));
            Refusal::new(
                hint.into_iter().fold(CliError::unreadable(path, &source), CliError::with_hint),
                record,
            )
        }
        Error::TooLarge => CliError::internal(format_args!("not enough memory to read {name}")).into(),
        error => CliError::usage(format!("{name}: {error}")).into(),
    }
}
