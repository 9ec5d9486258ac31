//! Sentences about Kafka-style polls that skip messages or go backwards.
//!
//! The history parser records such a poll as a read of a marker, such as `"offset 9 after 2 (poll-skip)"`,
//! which no operation writes. The checker therefore finds a garbage read, and this module describes it in
//! terms of the poll.

use anachron_vocabulary::{OperationId, Value};

use crate::explain::explanation::Sentence;
use crate::explain::fact::Fact;
use crate::explain::render::{Renderer, format_name};
use crate::explain::subject::Subject;

/// A poll that skipped a message, or returned an offset that its consumer had already passed.
pub(crate) struct PollAnomaly<'a> {
    poll: OperationId,
    client: &'a str,
    from: i64,
    to: i64,
    /// Jepsen's name for the anomaly.
    name: &'a str,
}

impl<'a> PollAnomaly<'a> {
    /// Parses the marker that `poll` read, or returns `None` if its result is not a marker.
    pub(crate) fn parse(subject: &Subject<'a>, poll: OperationId) -> Option<Self> {
        let Value::Text(marker) = subject.observed_value(poll)? else { return None };
        let (client, _) =
            subject.history().client_name(subject.record(poll).client).rsplit_once(", poll ")?;
        let (offsets, name) = marker.strip_prefix("offset ")?.strip_suffix(')')?.split_once(" (")?;
        let (to, from) = offsets.split_once(" after ")?;
        Some(Self { poll, client, from: from.parse().ok()?, to: to.parse().ok()?, name })
    }

    fn is_skip(&self) -> bool {
        self.from < self.to
    }

    fn describe(&self, renderer: &Renderer<'_>) -> String {
        let log = match renderer.subject.history().key_name(renderer.subject.key()) {
            "" => "the log".to_owned(),
            key => format_name(key, "log"),
        };
        let (client, from, to) = (format_name(self.client, "client"), self.from, self.to);
        format!("{client} polled offset {to} of {log} directly after offset {from}")
    }

    pub(crate) fn title(&self) -> &'static str {
        if self.is_skip() { "Skipped message" } else { "Non-monotonic poll" }
    }

    pub(crate) fn summary(&self, renderer: &Renderer<'_>) -> String {
        format!("{} ({})", self.describe(renderer), self.name)
    }

    /// Restates the argument for a garbage read in terms of the poll. The first of `steps` is about the poll.
    pub(crate) fn sentences(&self, renderer: &Renderer<'_>, steps: Vec<Vec<Fact>>) -> Vec<Sentence> {
        let mut steps = steps.into_iter();
        let label = renderer.label(self.poll);
        let poll = Sentence {
            facts: steps.next().unwrap_or_default(),
            text: format!("{label}: {}.", self.describe(renderer)),
        };
        let text = if self.is_skip() {
            format!("The log has a message between these offsets, which {label} skipped.")
        } else {
            format!(
                "A consumer's offsets must increase, but {label} returned an offset that its consumer had \
                 already passed."
            )
        };
        vec![poll, Sentence { facts: steps.flatten().collect(), text }]
    }
}
