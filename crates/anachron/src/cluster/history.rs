//! Parses and checks the history that the client has printed.

use anachron_cluster::{EPOCH, UPTIME};
use anachron_history::format::Note;
use anachron_history::{History, TimeUnit, Timestamp};
use anachron_vocabulary::VirtualTime;
use serde_json::Value as Json;

use super::file::{ClusterFile, Initial};
use crate::check::{Checker, Detail, Error, Input, Limits, Model, ReadOptions, Report};

/// Checks the history of a client that printed its first line at `start`.
pub(super) fn check(
    file: &ClusterFile,
    text: &str,
    start: VirtualTime,
    limits: Limits,
) -> Result<Report, Error> {
    let mut input = match text.trim_start() {
        "" => Input::new(History::default())?,
        text => Input::parse(text.as_bytes(), &ReadOptions::default())?,
    };
    align_timestamps(&mut input, start);
    let mut checker = Checker::new().limits(limits).certify(true).detail(Detail::Verdict);
    let declared = declared_model(text);
    if declared.is_some() {
        input.0.notes.retain(|note| !matches!(note, Note::NotRead(fields) if *fields == ["model"]));
    }
    if let Some(model) = file.model.or(declared) {
        checker = checker.model(model);
    }
    if let Some(level) = file.level {
        checker = checker.level(level);
    }
    match &file.initial {
        Some(Initial::Value(value)) => checker.initial(value.clone()),
        Some(Initial::Any) => checker.any_initial(),
        None => checker,
    }
    .check_input(input)
}

/// Returns `text` without a last line that has no line feed, which a client that was cut short may not have finished.
pub(super) fn complete_lines(text: &str) -> &str {
    &text[..text.rfind('\n').map_or(0, |end| end + 1)]
}

/// Returns the model in the first line's `model` field, which the Python client sets.
fn declared_model(text: &str) -> Option<Model> {
    let first: Json = serde_json::from_str(text.trim_start().lines().next()?).ok()?;
    Model::from_name(first["model"].as_str()?)
}

/// Shifts the history's timestamps so that they are relative to `start`, as the times of the faults are. Does nothing unless
/// they are nanosecond readings of the client's wall clock or monotonic clock.
fn align_timestamps(Input(parsed): &mut Input, start: VirtualTime) {
    let first = parsed.history.records.iter().map(|record| record.call.0).min().unwrap_or(0);
    let Some(base) = [EPOCH, UPTIME].into_iter().find(|base| first >= base.cast_signed()) else { return };
    if parsed.history.time_unit == TimeUnit::Nanoseconds {
        let origin = (base + start.0).cast_signed().min(first);
        for record in &mut parsed.history.records {
            (record.call, record.end) =
                (Timestamp(record.call.0 - origin), record.end.map(|end| Timestamp(end.0 - origin)));
        }
    }
}
