//! Cites the lines of a replica's source code that made the calls of a step.

use std::collections::BTreeSet;

use anachron_node::Call;
use anachron_trace::Investigation;
use anachron_vocabulary::VirtualTime;

use super::slice::Slice;
use crate::Style;
use crate::phrases::Phrases;
use crate::style::Ink;
use crate::text::{paragraph, sanitize};
use crate::trace_index::Step;

/// The maximum number of citations for one step.
const MAX_CITATIONS: usize = 10;

/// The consecutive calls that one line of code has made.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Citation {
    pub(crate) file: &'static str,
    pub(crate) line: u32,
    pub(crate) method: &'static str,
    /// The first of the calls, such as ``send `Ack` to n2``, and the number of the others.
    pub(crate) text: String,
}

impl Citation {
    pub(crate) fn location(&self, style: Style) -> String {
        format!("{}:{}", sanitize(&self.file.replace('\\', "/"), style), self.line)
    }

    pub(crate) fn render(&self, indent: usize, style: Style) -> String {
        let location = self.location(style);
        let lead = format!("{}{location}  ", " ".repeat(indent));
        // A long path leaves too little room beside it.
        let text = if 2 * lead.len() > style.columns() {
            format!("{}\n{}", lead.trim_end(), paragraph(&" ".repeat(indent + 2), &self.text, style))
        } else {
            paragraph(&lead, &self.text, style)
        };
        text.replacen(&location, &style.paint(Ink::Dim, &location), 1)
    }
}

/// Describes the calls of all steps at an instant, and of the earlier steps whose messages a sync releases then.
pub(crate) fn citations_at(
    at: VirtualTime,
    investigation: &Investigation,
    phrases: &Phrases<'_>,
) -> Vec<Citation> {
    let (trace, steps) = (phrases.trace, &phrases.trace.steps);
    let slice = Slice::new(trace, investigation);
    let now = steps.partition_point(|step| step.at < at)..steps.partition_point(|step| step.at <= at);
    let sent = steps[now.clone()].iter().flat_map(Step::sent).filter_map(|id| trace.messages.get(id));
    let cited = sent.filter_map(|message| slice.sender_of(message)).chain(now);
    let cited: BTreeSet<_> =
        cited.filter_map(|index| Some((steps[index].number, steps[index].node()?))).collect();

    let mut all = Vec::new();
    for (step, node) in cited {
        for citation in citations(investigation.calls_in(node, step), phrases) {
            let text = format!("{}, step {step}: {}", phrases.node(node), citation.text);
            all.push(Citation { text, ..citation });
        }
    }
    all
}

/// Describes calls in order.
pub(crate) fn citations<'a>(calls: impl Iterator<Item = &'a Call>, phrases: &Phrases<'_>) -> Vec<Citation> {
    let calls: Vec<&Call> = calls.collect();
    let cite = |run: &[&Call]| {
        let Call { method, receiver, delay, subject, location } = run[0];
        let is_broadcast = run.iter().all(|call| call.subject == *subject);
        let shown = if is_broadcast { run } else { &run[..1] };
        let receivers: Vec<_> = shown.iter().filter_map(|call| call.receiver).collect();
        let mut parts = vec![(*method).to_owned()];
        parts.extend((!subject.is_empty()).then(|| phrases.quoted(subject)));
        parts.extend(receiver.map(|_| format!("to {}", phrases.nodes(&receivers))));
        parts.extend(delay.map(|delay| format!("for {delay}")));
        if run.len() > receivers.len().max(1) {
            parts.push(format!("(and {} more)", run.len() - receivers.len().max(1)));
        }
        Citation { file: location.file(), line: location.line(), method, text: parts.join(" ") }
    };
    // Different messages to different nodes are listed separately.
    let is_repetition = |a: &&Call, b: &&Call| {
        a.location == b.location && (a.receiver == b.receiver || a.subject == b.subject)
    };
    let mut citations: Vec<_> = calls.chunk_by(is_repetition).map(cite).collect();
    if citations.len() > MAX_CITATIONS {
        citations.truncate(MAX_CITATIONS);
        citations[MAX_CITATIONS - 1].text += ", and then further calls";
    }
    citations
}
