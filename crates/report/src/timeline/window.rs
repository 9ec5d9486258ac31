//! Chooses the part of a run that the timeline shows.
//!
//! A violation that spans five milliseconds of a ten-second run would be one column wide, so the timeline of
//! a large history zooms in on the counterexample.

use super::{Marked, TimelineInput};
use crate::describe::{interval, origin};
use anachron_history::Record;
use anachron_trace::EventKind;
use anachron_vocabulary::OperationId;

/// The time range that a timeline shows.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Window {
    /// The entire run if the history is small. Otherwise the counterexample or, without one, the first
    /// operations.
    #[default]
    Auto,
    /// The entire run.
    Whole,
    /// An explicit range, in the history's time unit.
    Between(i64, i64),
}

/// A violation in a history of up to this many operations is drawn with all of its context.
pub(super) const SMALL_HISTORY: usize = 16;
/// A history without a violation is drawn in full if it has up to this many operations. A larger one is
/// drawn only as far as its first [`SMALL_HISTORY`] operations.
const MAX_UNZOOMED: usize = 40;

/// Returns whether an operation is in progress at any time of a window.
pub(crate) fn is_visible(record: &Record, (from, to): (i64, i64)) -> bool {
    record.call.0 <= to && record.end.is_none_or(|end| end.0 >= from)
}

/// Returns the times of the first call and the last end, or `None` if there are no operations, and the operations that
/// may be visible. One pass finds both, because it takes long in a large history.
pub(crate) fn scan(input: &TimelineInput<'_>, marked: &Marked) -> (Option<(i64, i64)>, Vec<OperationId>) {
    let is_zoomed = input.window == Window::Auto && is_violation_in_large_history(input);
    let widest = marked_range(input, marked).filter(|_| is_zoomed).unwrap_or((i64::MIN, i64::MAX));
    let (mut first, mut last, mut ids) = (i64::MAX, i64::MIN, Vec::new());
    for (id, record) in input.history.iter() {
        first = first.min(record.call.0);
        last = last.max(record.end.unwrap_or(record.call).0);
        if is_visible(record, widest) {
            ids.push(id);
        }
    }
    ((!input.history.records.is_empty()).then_some((first, last)), ids)
}

/// Returns the time range of the entire timeline, given the span of its operations.
///
/// A run continues after its last operation to check that the replicas converge. That part is excluded.
pub(crate) fn full_range(input: &TimelineInput<'_>, (first, last): (i64, i64)) -> (i64, i64) {
    // Add a small margin at the end. With a trace, add one at the start too, and include any faults or
    // operator commands before the first operation.
    let margin = last.saturating_sub(first) / 20;
    let end = last.saturating_add(margin);
    let faults = input.events.iter().filter(|event| {
        matches!(
            event.what,
            EventKind::FaultBegins { .. } | EventKind::Crashed { .. } | EventKind::Operator { .. }
        )
    });
    let first_event = faults.map(|event| i64::try_from(event.time.0).unwrap_or(i64::MAX)).min();
    let start = first.saturating_sub(margin).min(first_event.unwrap_or(i64::MAX));
    let start = if input.events.is_empty() {
        first
    } else if start <= last / 4 {
        0 // close enough to zero to start the axis there
    } else {
        start
    };
    (start, end.max(start))
}

/// Returns whether there is a violation in a history of more than [`SMALL_HISTORY`] operations.
pub(crate) fn is_violation_in_large_history(input: &TimelineInput<'_>) -> bool {
    input.history.records.len() > SMALL_HISTORY && input.marks.wrong.is_some()
}

/// Returns the window to draw.
pub(crate) fn choose(input: &TimelineInput<'_>, marked: &Marked, full: (i64, i64)) -> (i64, i64) {
    let records = &input.history.records;
    let zoomed = match input.window {
        Window::Between(a, b) => return (a.min(b), a.max(b)),
        Window::Auto if is_violation_in_large_history(input) => marked_range(input, marked),
        Window::Auto if records.len() > MAX_UNZOOMED => {
            let mut calls: Vec<i64> = records.iter().map(|record| record.call.0).collect();
            anachron_sorted::ascending(&mut calls);
            Some((full.0, calls[SMALL_HISTORY]))
        }
        Window::Auto | Window::Whole => None,
    };
    zoomed.map_or(full, |(from, to)| (from.max(full.0), to.min(full.1)))
}

/// Returns the span of the marked operations, with a margin on either side for their labels.
fn marked_range(input: &TimelineInput<'_>, marked: &Marked) -> Option<(i64, i64)> {
    let records = || marked.keys().map(|&id| input.history.record(id));
    let from = records().map(|record| record.call.0).min()?;
    let to = records().map(|record| record.returned().unwrap_or(record.call).0).max()?;
    let margin = (to.saturating_sub(from) / 8).max(1);
    Some((from.saturating_sub(margin), to.saturating_add(margin.saturating_mul(2))))
}

/// Returns a sentence that says which part of the run is shown. The run lasts from `start` to `end`.
pub(crate) fn note(input: &TimelineInput<'_>, (start, end): (i64, i64), shown: (i64, i64)) -> String {
    let history = input.history;
    let begin = origin(history, input.nodes).0;
    let span = |from: i64, to: i64| {
        interval(history, from.saturating_sub(begin), to.saturating_sub(begin), input.style)
    };
    format!("Showing {} (the history spans {}).", span(shown.0, shown.1), span(start, end.max(shown.1)))
}
