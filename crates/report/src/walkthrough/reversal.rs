//! Finds and describes non-monotonic reads by one client, such as reads that return 1, then 5, then 1 again.
//!
//! A minimal counterexample ends at the first anomalous result, so it often leaves these reads out.

use anachron_vocabulary::{OperationId, VirtualTime};

use super::{MAX_OPERATIONS, Narrator};
use crate::contradiction::{Tone, operation_value};
use crate::trace_index::virtual_time;
use crate::{ReportInput, Span};

/// A sequence of reads by one client, in which the last read returns an older value than an earlier read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Reversal {
    /// Two reads, or three if the first returned the same value as the last.
    pub(super) reads: Vec<OperationId>,
    /// The time at which the last read returned.
    pub(super) at: VirtualTime,
}

/// Returns the first reversal that ends after `after`, in a small history with a violation.
pub(super) fn find_reversal(input: &ReportInput<'_>, after: VirtualTime) -> Option<Reversal> {
    let history = input.history;
    if input.explanation.is_none() || history.records.len() > MAX_OPERATIONS {
        return None;
    }
    let reversals = input.reads_back_in_time().into_iter().filter_map(|reads| {
        let at = virtual_time(history.record(*reads.last()?).returned()?.0);
        (at > after).then_some(Reversal { reads, at })
    });
    reversals.min_by_key(|reversal| reversal.at)
}

impl Narrator<'_> {
    /// Describes a reversal: `C also reads non-monotonically: 1, then 5, then 1 again.`
    pub(super) fn reversal(&self, reads: &[OperationId]) -> Vec<Span> {
        let history = self.trace.history;
        let client = self.phrases.client(history.record(reads[0]).client);
        let opening = crate::content::capitalize_word(&format!("{client} also reads non-monotonically: "));
        let mut spans = vec![Span::plain(opening)];
        for (position, &id) in reads.iter().enumerate() {
            if position > 0 {
                spans.push(Span::plain(", then "));
            }
            let value = operation_value(history, id);
            let text = value.map(|value| self.phrases.keyed_value(history.record(id).key, value));
            let tone = if position + 1 == reads.len() { Tone::Got } else { Tone::Plain };
            spans.push(Span { text: text.unwrap_or_default(), tone });
        }
        spans.push(Span::plain(if reads.len() > 2 { " again." } else { "." }));
        spans
    }
}
