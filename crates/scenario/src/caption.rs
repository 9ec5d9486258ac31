//! Parses the placeholders in a caption (a scenario's `setup` or `result` text), such as the two in
//! `C reads {C#1} at {C#1 when}.`
//!
//! - `{C#1}`: the result of client C's first operation.
//! - `{C#1 when}`, `{C#1 took}`, `{C#1 by}`: its return time, its latency and the node that responded.
//! - `{C#1 stamp}`: the timestamp or vector clock of the value that it wrote.
//! - `{n2 at 60ms}`: the value that n2 stores at 60 ms.
//! - `{leader at 60ms}`: the leader at that time.
//!
//! Any other braces are literal text, so that a caption can contain a set such as `{bread, milk}`.

use std::ops::Range;

use anachron_vocabulary::{
    CaptionSegment, ClientId, Diagnostic, NodeId, OperationFact, Placeholder, VirtualTime,
};

use crate::json::excerpt;
use crate::path::Path;
use crate::suggest::{choice_hint, join_or};
use crate::{Scenario, parse_duration};

impl Scenario {
    /// Returns each text that can have placeholders, with its path.
    pub(crate) fn captions(&self) -> Vec<(Path, &str)> {
        let root = Path::default();
        let mut captions = vec![(root.field("setup"), &*self.setup), (root.field("result"), &*self.result)];
        for (index, variant) in self.variants.iter().enumerate() {
            let path = root.field("variants").index(index).field("result");
            captions.extend(variant.result.as_deref().map(|notice| (path, notice)));
        }
        captions
    }
}

/// A byte range of a caption, and either the segment parsed from it or an error message.
pub(crate) type ParsedSegment = (Range<usize>, Result<CaptionSegment, Diagnostic>);

/// Splits a caption into literal text and placeholders, in order.
pub(crate) fn split_caption(text: &str, scenario: &Scenario) -> Vec<ParsedSegment> {
    let mut segments: Vec<ParsedSegment> = Vec::new();
    let mut consumed = 0;
    let mut search_from = 0;
    while let Some(open) = text[search_from..].find('{').map(|at| search_from + at) {
        search_from = open + 1;
        let end = text[open..].find('}').map(|at| open + at);
        let inner = text[open + 1..end.unwrap_or(text.len())].trim();
        if !is_placeholder(inner) {
            continue;
        }
        let (end, placeholder) = match end {
            Some(end) => (end + 1, parse_placeholder(inner, scenario)),
            None => {
                (text.len(), Err(Diagnostic::new("unterminated placeholder").with_hint("close it with `}`")))
            }
        };
        if consumed < open {
            segments.push((consumed..open, Ok(CaptionSegment::Text(text[consumed..open].to_owned()))));
        }
        segments.push((open..end, placeholder.map(CaptionSegment::Blank)));
        (consumed, search_from) = (end, end);
    }
    if consumed < text.len() {
        segments.push((consumed..text.len(), Ok(CaptionSegment::Text(text[consumed..].to_owned()))));
    }
    segments
}

/// Returns whether `inner` has the form `C#1 …` or `n2 at 60ms`. Does not resolve the names.
fn is_placeholder(inner: &str) -> bool {
    let first = inner.split_whitespace().next().unwrap_or_default();
    let is_operation = first.split_once('#').is_some_and(|(client, _)| !client.is_empty());
    is_operation
        || inner.split_once(" at ").is_some_and(|(_, time)| time.starts_with(|c: char| c.is_ascii_digit()))
}

fn parse_placeholder(inner: &str, scenario: &Scenario) -> Result<Placeholder, Diagnostic> {
    if let Some((subject, time)) = inner.split_once(" at ") {
        let at = VirtualTime(parse_duration(time.trim())?.0);
        return match subject.trim() {
            "leader" => Ok(Placeholder::Leader { at }),
            subject => Ok(Placeholder::Holds { node: resolve_node(subject, scenario)?, at }),
        };
    }
    let mut words = inner.split_whitespace();
    let (name, number) = words.next().and_then(|first| first.split_once('#')).unwrap_or_default();
    let Some(client) = scenario.clients.iter().position(|client| client.name == name) else {
        let hint = choice_hint(name, scenario.clients.iter().map(|client| &*client.name));
        return Err(Diagnostic::new(format!("unknown client `{}`", excerpt(name))).with_hints(hint));
    };
    let operation_count = scenario.clients[client].workload.operations();
    let number =
        number.parse().ok().filter(|number| (1..=operation_count).contains(number)).ok_or_else(|| {
            Diagnostic::new(format!("invalid operation number for client `{name}`"))
                .with_hint(format!("use a number from 1 to {operation_count}, as in `{{{name}#1}}`"))
        })?;
    let fact = match words.next() {
        None => OperationFact::Answer,
        Some(word) => {
            let known = OperationFact::WORDS.into_iter().find(|(attribute, _)| *attribute == word);
            let (Some((_, fact)), None) = (known, words.next()) else {
                let attributes = join_or(OperationFact::WORDS.map(|(word, _)| word));
                let hint = format!("`{name}#{number}` can be followed by {attributes}");
                return Err(Diagnostic::new(format!("unknown placeholder attribute `{}`", excerpt(word)))
                    .with_hint(hint));
            };
            fact
        }
    };
    Ok(Placeholder::Operation { client: ClientId::from_index(client), number, fact })
}

fn resolve_node(name: &str, scenario: &Scenario) -> Result<NodeId, Diagnostic> {
    let index = scenario.cluster.nodes.iter().position(|node| node == name);
    index.map(NodeId::from_index).ok_or_else(|| {
        let known = scenario.cluster.nodes.iter().map(|node| &**node).chain(["leader"]);
        Diagnostic::new(format!("unknown node `{}`", excerpt(name))).with_hints(choice_hint(name, known))
    })
}
