//! Translated text, and the way back from its offsets to those of the original.

use crate::format::canonical::quote;
use crate::format::error::RawError;

#[derive(Clone, Copy, Debug)]
struct Span {
    start: usize,
    source: usize,
    /// Whether the text is a copy of that at `source`.
    is_copy: bool,
}

/// A text that is being translated.
#[derive(Default, Debug)]
pub(in crate::format) struct Output {
    pub(in crate::format) text: String,
    /// The origin of each piece, if errors are to be located.
    spans: Option<Vec<Span>>,
}

impl Output {
    /// Creates an output that can locate errors.
    pub(in crate::format) fn traced() -> Self {
        Self { text: String::new(), spans: Some(Vec::new()) }
    }

    /// Appends text that stands for what is at offset `source`.
    pub(super) fn push(&mut self, source: usize, text: &str, is_copy: bool) {
        if let Some(spans) = &mut self.spans {
            spans.push(Span { start: self.text.len(), source, is_copy });
        }
        self.text.push_str(text);
    }

    /// Starts a member of an object, or an element of an array if it has no name.
    pub(super) fn start_member(&mut self, source: usize, name: Option<&str>) {
        self.push(source, if self.text.ends_with(['{', '[']) { "" } else { "," }, false);
        if let Some(name) = name {
            quote(name, &mut self.text);
            self.text.push(':');
        }
    }

    pub(super) fn checkpoint(&self) -> (usize, usize) {
        (self.text.len(), self.spans.as_ref().map_or(0, Vec::len))
    }

    /// Removes everything after a checkpoint.
    pub(super) fn restore(&mut self, (length, span_count): (usize, usize)) {
        self.text.truncate(length);
        self.spans.iter_mut().for_each(|spans| spans.truncate(span_count));
    }

    /// Converts an error in the translation to one in the original.
    #[cold]
    pub(in crate::format) fn locate(&self, mut error: RawError) -> RawError {
        let spans = self.spans.as_deref().unwrap_or_default();
        let span = |at: usize| spans[..spans.partition_point(|span| span.start <= at)].last();
        if span(error.at()).is_some_and(|span| !span.is_copy) {
            error = error.describe_in(&self.text);
        }
        error.map_offsets(|at| {
            span(at).map_or(usize::MAX, |span| span.source + if span.is_copy { at - span.start } else { 0 })
        })
    }
}
