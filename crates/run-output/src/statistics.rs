//! Renders the footer of a run, which counts its operations and messages.

use std::collections::BTreeSet;

use anachron_report::number::{count, thousands};
use anachron_report::{Style, verdict};
use anachron_trace::EventKind;
use anachron_vocabulary::Outcome;

use crate::Run;

/// What the simulator has counted in a whole run.
#[derive(Clone, Copy, Debug)]
pub struct Statistics {
    /// The number of messages that were sent.
    pub sent: u64,
    /// The number of messages that were lost.
    pub lost: u64,
    /// The state after all faults had healed, if the run went on that far.
    pub after_healing: Option<AfterHealing>,
}

/// The state of a cluster after all faults have healed.
#[derive(Clone, Copy, Debug)]
pub struct AfterHealing {
    /// Whether the replicas converged, if that was checked.
    pub converged: Option<bool>,
    /// Whether a new request completed.
    pub progressed: bool,
}

/// Renders the numbers of operations and messages, and whether the replicas converge and make progress after healing.
pub fn statistics_text(run: &Run<'_>, statistics: &Statistics, style: Style) -> String {
    let ((sent, lost), period) = if run.is_truncated {
        ((statistics.sent, statistics.lost), "in total")
    } else {
        (messages_until_last_response(run), "up to the last response")
    };
    let responses = run.input.response_summary().unwrap_or_default();
    let messages = format!("{} {period}, {} lost", count(sent, "message"), thousands(lost));
    let mut text = verdict::footer(&[responses, messages], style);

    if let Some(state) = statistics.after_healing {
        let replicas = match state.converged {
            Some(true) => "the replicas converge",
            Some(false) => "the replicas diverge",
            None => "convergence is not checked",
        };
        let requests =
            if state.progressed { "operations complete" } else { "a new request does not complete" };
        text += &verdict::footer(&[format!("after all faults heal, {replicas} and {requests}")], style);
    }
    text
}

/// Counts the messages sent up to the last response, and how many of them were lost.
///
/// Later messages, such as those of the convergence check, are not needed to complete the operations.
fn messages_until_last_response(run: &Run<'_>) -> (u64, u64) {
    let completed = run.input.history.records.iter().filter(|record| record.outcome != Outcome::Unknown);
    let end =
        completed.filter_map(|record| record.end).max().map_or(0, |end| u64::try_from(end.0).unwrap_or(0));
    let (mut sent, mut lost) = (BTreeSet::new(), 0);
    for event in run.input.events {
        match &event.what {
            EventKind::Sent { message, .. } if event.time.0 <= end => drop(sent.insert(*message)),
            EventKind::Lost { message, .. } if sent.contains(message) => lost += 1,
            _ => {}
        }
    }
    (sent.len() as u64, lost)
}
