//! Reads a history file, and determines its model and initial state.

use std::io::{ErrorKind, Read};
use std::path::Path;

use anachron_checker::{CheckOptions, Model, fit};
use anachron_experiment::memory::is_enough_to_read;
use anachron_history::{Note, Parsed, parse_with};
use anachron_report::jsonl;
use anachron_vocabulary::Value;

use super::tell;
use crate::args::{CheckArgs, Initial, Reading};
use crate::commands::guess::guess;
use crate::diagnostic::history_error;
use crate::exit::{Failure, why};
use crate::interrupt::at_the_mercy_of;
use crate::output::Output;
use crate::progress::Progress;

/// Reads and parses a history, or parses `buffered` if the input has been read already.
pub(crate) fn read(
    file: &Path,
    name: &str,
    buffered: Option<Vec<u8>>,
    reading: &Reading,
    output: &mut Output,
) -> Result<Parsed, Failure> {
    let options = reading.options(reading.input_format.format());
    let progress = Progress::start(&format!("reading {name}"), output.style);
    let bytes = at_the_mercy_of(|| {
        if let Some(bytes) = buffered {
            return Ok(bytes);
        }
        if file.as_os_str() != "-" {
            return std::fs::read(file);
        }
        let mut bytes = Vec::new();
        std::io::stdin().lock().read_to_end(&mut bytes).map(|_| bytes)
    });
    let is_too_large = match &bytes {
        Ok(bytes) => !is_enough_to_read(bytes.len()),
        Err(error) => error.kind() == ErrorKind::OutOfMemory,
    };
    if is_too_large {
        return Err(Failure::internal(format_args!("not enough memory to read {name}")));
    }
    let parsed = bytes.map(|bytes| at_the_mercy_of(|| parse_with(&bytes, &options)));
    drop(progress);
    let shown = file.display().to_string();
    match parsed {
        Ok(Ok(parsed)) => {
            // A failed compare-and-set is mentioned only if the verdict depends on it.
            for note in parsed.notes.iter().filter(|note| !matches!(note, Note::FailedCas(_))) {
                tell(file, name, &note.to_string(), output)?;
            }
            Ok(parsed)
        }
        Ok(Err(error)) => {
            let position = Some((error.line as u64, error.column as u64));
            output.object(|| jsonl::error(&shown, position, &error.to_string()))?;
            Err(Failure::usage(history_error(name, &error, output.style)))
        }
        Err(error) => {
            output.object(|| jsonl::error(&shown, None, &why(&error)))?;
            Err(Failure::unreadable(file, &error))
        }
    }
}

/// Determines the model and initial state, and normalizes the history for that model.
pub(super) fn prepare(parsed: &mut Parsed, args: &CheckArgs, name: &str) -> Result<CheckOptions, Failure> {
    let usage = |message| Failure::usage(format!("{name}: {message}"));
    let model = match args.model.as_deref().and_then(Model::from_name) {
        Some(model) => model,
        None => guess(parsed, args.initial.is_some())
            .map_err(|why| usage(format!("cannot infer the model: {why}")))?,
    };
    fit(&mut parsed.history, model);
    if let Some((problem, hint)) = invalid_initial(model, args) {
        return Err(usage(problem).with_hint(hint));
    }
    let options = CheckOptions::new(model);
    // A format's initial value for registers does not apply to other models.
    let implied = parsed.initial_hint.clone().filter(|hint| {
        model.has_initial() && !matches!((model, hint), (Model::Counter | Model::List, Value::Text(_)))
    });
    Ok(match (&args.initial, implied) {
        (Some(Initial::Any), _) => options.any_initial(),
        (Some(Initial::Value(initial)), _) => options.initial(initial.clone()),
        (None, Some(initial)) => options.initial(initial),
        (None, None) => options,
    })
}

/// Returns an error message and a hint if `--initial` does not suit the model.
fn invalid_initial(model: Model, args: &CheckArgs) -> Option<(String, &'static str)> {
    let requires = |what, hint| Some((format!("the `{model}` model requires {what}"), hint));
    let permits =
        requires("an initial number of permits", "pass `--initial <PERMITS>`, for example `--initial 2`");
    let Some(initial) = &args.initial else { return permits.filter(|_| model == Model::Semaphore) };
    match (model, initial) {
        (Model::Transactions, Initial::Any) => None,
        (_, Initial::Any) if args.levels => Some((
            "`--initial any` cannot be used with `--levels`".to_owned(),
            "pass the initial value, for example `--initial 0`",
        )),
        _ if !model.has_initial() => Some((
            format!("`--initial` cannot be used with the `{model}` model"),
            "this model always starts in the same state; remove `--initial`",
        )),
        (Model::MultiRegister, Initial::Any) => Some((
            format!("`--initial any` cannot be used with the `{model}` model"),
            "pass the value that every register starts with, for example `--initial 0`",
        )),
        (_, Initial::Any)
        | (Model::Counter, Initial::Value(Value::Integer(_)))
        | (Model::List, Initial::Value(Value::List(_)))
        | (Model::Semaphore, Initial::Value(Value::Integer(0..))) => None,
        (Model::Semaphore, _) => permits,
        (Model::Counter, _) => requires("an integer as its initial value", "for example, pass `--initial 0`"),
        (Model::List, _) => requires("a list as its initial value", "for example, pass `--initial '[]'`"),
        _ => None,
    }
}
