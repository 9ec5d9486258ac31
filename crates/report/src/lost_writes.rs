//! Names the acknowledged writes that a run has lost.

use anachron_vocabulary::OperationId;

use crate::describe::phrase;
use crate::number::count;
use crate::text::sanitize;
use crate::trace_index::script_clients;
use crate::{ReportInput, Style};

/// Returns a sentence that names the first of the `lost` writes and counts the others, unless there are none.
pub fn describe_lost_writes(input: &ReportInput<'_>, lost: &[OperationId], style: Style) -> Option<String> {
    let (&first, others) = lost.split_first()?;
    let (history, names) = (input.history, script_clients(input.events));
    let client = history.record(first).client;
    let client =
        sanitize(names.get(client.index()).map_or(history.client_name(client), String::as_str), style);

    let write = phrase(history, first, style);
    let sentence = format!("Lost write: {client}'s {write} was acknowledged, but the replicas discarded it");
    if others.is_empty() {
        return Some(sentence);
    }
    Some(format!("{sentence} and {}", count(others.len() as u64, "later write")))
}
