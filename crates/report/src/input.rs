//! The input of a report: a history, its verdict and, for a simulated run, its trace.
//!
//! ```text
//! history ─┐
//! trace    ├─▶ ReportInput ─▶ terminal, JSON Lines, HTML
//! verdict ─┘
//! ```
//!
//! This module determines the numbered operations, the anomalous operation and the cause, so that all output
//! formats agree.

use anachron_checker::explain::Explanation;
use anachron_checker::{CheckOptions, Counterexample, Extent, HistoryVerdict, SubhistoryVerdict, Verdict};
use anachron_history::{History, ResponseStats, Timestamp};
use anachron_trace::Event;
use anachron_vocabulary::{CaptionSegment, OperationId, VirtualTime};

use crate::caption::fill_caption;
use crate::cause::{Detail, cause_lines};
use crate::describe::{format_relative_time, origin};
use crate::number::{count, thousands};
use crate::verdict::{ObjectLinearization, quote_leading_name, summary_sentence};
use crate::{Cause, CauseLine, Contradiction, Marks, NodeName, ReportContent, Style, TimelineInput, Window};

/// The maximum length of a linearization whose operations are numbered.
const MAX_NUMBERED: usize = 20;

/// A history with its verdict, and the trace of its run if there is one.
#[derive(Clone, Copy, Debug)]
pub struct ReportInput<'a> {
    /// The operations that the clients observed.
    pub history: &'a History,
    /// The trace. Empty for a recorded history.
    pub events: &'a [Event],
    /// The nodes, in order of ID.
    pub nodes: &'a [NodeName],
    /// The options that the history was checked with.
    pub options: &'a CheckOptions,
    /// The verdict, with its certificates.
    pub judgement: &'a HistoryVerdict,
    /// The explanation of the violation, if there is one.
    pub explanation: Option<&'a Explanation>,
    /// How many of a run's operations received a response. It is `None` for a recorded history.
    pub responses: Option<ResponseStats>,
    /// A line for each of a run's invariant violations, whether expected or not, and for each of its other failures.
    pub run_failures: &'a [String],
}

impl<'a> ReportInput<'a> {
    /// Returns the first violation, which is the one that is reported, and its counterexample.
    pub fn violation(&self) -> Option<(&'a SubhistoryVerdict, &'a Counterexample)> {
        self.judgement.first_violation(self.history)
    }

    /// Returns words such as ` on x` that say whose operations a counterexample counts, if there are several objects.
    pub fn counted_object(&self) -> String {
        let name = self.violation().map_or("", |(subhistory, _)| self.history.key_name(subhistory.key));
        match name {
            _ if self.judgement.parts.len() < 2 => String::new(),
            "" => " without a key".to_owned(),
            _ if name.starts_with(char::is_alphabetic) && !name.contains(' ') => format!(" on {name}"),
            _ => format!(" on key {name}"),
        }
    }

    /// Returns the time from which displayed times are measured.
    pub fn origin(&self) -> Timestamp {
        origin(self.history, self.nodes)
    }

    /// Describes the number and time range of the anomalous results, if there is more than one.
    pub fn extent(&self, style: Style) -> Option<String> {
        let extent = self.explanation?.extent.filter(|extent| extent.wrong > 1)?;
        let Extent { wrong: anomalous, stale, reads, answers: results, first, last, complete } = extent;
        let time_text = |time| format_relative_time(self.history, self.origin(), time, style);
        let at_least = if complete { "" } else { "At least " };
        let total = count(results as u64, if reads { "read" } else { "result" });
        let adjective = if stale == anomalous { "stale" } else { "anomalous" };
        let stale_clause = match stale {
            0 => String::new(),
            all if all == anomalous => String::new(),
            some => {
                let verb = if some == 1 { "was" } else { "were" };
                format!("; {} of these {} {verb} stale", thousands(some as u64), thousands(anomalous as u64))
            }
        };
        let when = if first == last {
            format!("at {}", time_text(first))
        } else {
            format!("from {} to {}", time_text(first), time_text(last))
        };
        Some(format!(
            "{at_least}{} of {total} were {adjective}, {when}{stale_clause}.",
            thousands(anomalous as u64)
        ))
    }

    /// Returns the linearization of each object that has one.
    pub fn linearizations(&self) -> Vec<ObjectLinearization<'a>> {
        let subhistories = self.judgement.parts.iter();
        subhistories
            .filter_map(|subhistory| match &subhistory.verdict {
                Verdict::Linearizable(order) => {
                    Some(ObjectLinearization { key: subhistory.key, order: &order.0 })
                }
                _ => None,
            })
            .collect()
    }

    /// Returns the operations to number: those of the explanation, or a short linearization of a single
    /// object.
    pub fn marks(&self) -> Marks<'a> {
        let short_order = match self.linearizations().as_slice() {
            [only] if self.judgement.parts.len() == 1 && only.order.len() <= MAX_NUMBERED => only.order,
            _ => &[],
        };
        let numbered = self.explanation.map_or(short_order, |explanation| &explanation.numbered);
        Marks { numbered, wrong: self.anomalous_operation() }
    }

    /// Returns the anomalous operation and the operation that it contradicts.
    pub fn contradiction(&self) -> Contradiction<'a> {
        Contradiction::new(self)
    }

    /// Builds the content of the report, with a cause that replays have tested if there is one.
    pub fn content(&self, cause: Option<&Cause>, style: Style) -> ReportContent {
        ReportContent::new(self, cause.map_or_else(|| self.cause(style), |cause| cause.lines.clone()), style)
    }

    /// Returns the operation that cannot be linearized.
    pub fn anomalous_operation(&self) -> Option<OperationId> {
        self.explanation.and_then(|explanation| explanation.numbered.last().copied())
    }

    /// Returns the input for a timeline of `window`.
    pub fn timeline_input(&self, window: Window, style: Style) -> TimelineInput<'a> {
        TimelineInput {
            history: self.history,
            events: self.events,
            nodes: self.nodes,
            marks: self.marks(),
            window,
            style,
        }
    }

    /// Returns the events that led to an anomalous result, or that prevented one. Empty without a trace.
    pub fn cause(&self, style: Style) -> Vec<CauseLine> {
        cause_lines(&self.timeline_input(Window::Auto, style), self.judgement.kind(), Detail::Full)
    }

    /// Like [`cause`](Self::cause), but lists only the few most important events of a run without a violation.
    pub fn brief_cause(&self, style: Style) -> Vec<CauseLine> {
        cause_lines(&self.timeline_input(Window::Auto, style), self.judgement.kind(), Detail::Brief)
    }

    /// Returns a summary of how many operations received a response, and when responses stopped.
    pub fn response_summary(&self) -> Option<String> {
        let ResponseStats { called, answered, .. } = self.responses?;
        let operations = if called == 1 { "1 operation".to_owned() } else { format!("{called} operations") };
        let completed = match answered {
            0 => "none".to_owned(),
            _ if answered == called => "all".to_owned(),
            _ => answered.to_string(),
        };
        let silence = self.responses_stopped_at().map(|time| format!(", none after {time}"));
        Some(format!("{operations}, {completed} completed{}", silence.unwrap_or_default()))
    }

    /// Returns the time of a run's last response, if clients went on sending requests.
    pub fn responses_stopped_at(&self) -> Option<VirtualTime> {
        let since = self.responses.filter(|responses| responses.answered > 0)?.none_since?;
        Some(VirtualTime(u64::try_from(since.0).unwrap_or(0)))
    }

    /// Fills in a caption's placeholders with this run's results and times.
    pub fn caption(&self, segments: &[CaptionSegment], style: Style) -> String {
        fill_caption(segments, &self.timeline_input(Window::Whole, style))
    }

    /// Returns a one-line description of the violation, or a generic one if there is no explanation.
    pub fn headline(&self) -> &'a str {
        self.explanation
            .map_or("these operations have no linearization", |explanation| explanation.headline.as_str())
    }

    /// Returns the sentences of the explanation. For a run, a last sentence may add that a client's reads went back in time.
    pub fn sentences(&self) -> Vec<String> {
        let explanation = self.worded_explanation();
        let sentences =
            explanation.iter().flat_map(|explanation| &explanation.sentences).map(ToString::to_string);
        sentences.chain(self.back_in_time(Style::default())).collect()
    }

    /// Returns the [headline](Self::headline) without its title, in the words of the run's script if it has one.
    pub(crate) fn worded_summary(&self) -> String {
        self.worded_explanation()
            .map_or_else(|| self.headline().to_owned(), |explanation| explanation.summary().to_owned())
    }

    /// Returns the sentence that follows the title of a violation, such as `Client B read X=5 after the write of X=10 had completed.`
    pub fn violation_sentence(&self) -> String {
        summary_sentence(&quote_leading_name(&self.worded_summary(), &self.worded_history()))
    }
}
