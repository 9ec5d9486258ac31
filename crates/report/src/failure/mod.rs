//! Finds the steps behind a failure: a violated invariant or guarantee, a stall or divergence.
//!
//! ```text
//! 500.0 ms  an operator tells n1 to remove n4. n1 takes the members to be n1 n2 (was n1 n2 n4)
//! ```
//!
//! A [`Failure`] carries its evidence as data. The `derivation` starts there, with the first `difference` between replicas or the
//! last progress before a `stall`, and the `slice` follows the trace backwards. Every line describes a step that occurred, and on which
//! the evidence depends. No replay tests whether that step was necessary.

mod derivation;
mod difference;
mod first_difference;
mod obstacles;
mod program;
mod promise;
mod slice;
pub(crate) mod sources;
mod stall;
mod statement;
mod trace;
mod wording;

use std::sync::Arc;

use anachron_environment::script::Script;
use anachron_trace::Investigation;
use anachron_vocabulary::{Key, NodeId, OperationId, Value, VirtualTime};
use derivation::Derivation;
pub use trace::FailureTrace;

use crate::Style;
use crate::style::Ink;
use crate::text::{paragraph, sanitize};

/// A failure of a property other than linearizability.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    kind: Kind,
    /// The name of the invariant or the guarantee. Empty for other kinds.
    property: String,
    /// The first line of the description.
    text: String,
    /// The other lines, such as a traceback.
    details: Vec<String>,
    /// What each node stores when the replicas are compared, if that is known.
    contents: Vec<Vec<(Key, Value)>>,
    investigation: Arc<Investigation>,
    /// Whether the explanation for people cites the replicas' source code.
    cites_sources: bool,
    /// Whether the nodes are processes of a program.
    is_of_program: bool,
    /// The step of a script in which an invariant is violated.
    script_step: Option<usize>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Kind {
    Invariant(VirtualTime),
    /// The operations of the counterexample.
    Guarantee(Vec<OperationId>),
    Liveness {
        /// The request that shows the failure. Without it or `until`, that is the last one that did not succeed.
        request: Option<OperationId>,
        /// The nodes that are stuck, if the check names them.
        nodes: Vec<NodeId>,
        /// The deadline that the nodes missed.
        until: Option<VirtualTime>,
    },
    Divergence,
    /// The lost values, if they are known.
    LostWrite(Vec<Value>),
}

impl Failure {
    /// Creates the violation of an invariant. The explanation starts from the step at that time.
    pub fn invariant(name: &str, at: VirtualTime, text: &str) -> Self {
        Self { property: name.to_owned(), ..Self::new(Kind::Invariant(at), text) }
    }

    /// Creates a liveness failure. The explanation follows `request`, or else the last request that did not succeed.
    pub fn liveness(request: Option<OperationId>, text: &str) -> Self {
        Self::new(Kind::Liveness { request, nodes: Vec::new(), until: None }, text)
    }

    /// Creates the liveness failure of some nodes, or of the cluster, which is evident at `until`.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn missed_deadline(nodes: Vec<NodeId>, until: VirtualTime, text: &str) -> Self {
        Self::new(Kind::Liveness { request: None, nodes, until: Some(until) }, text)
    }

    /// Creates the violation of a consistency guarantee, which `operations` show.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn guarantee(name: &str, operations: Vec<OperationId>, text: &str) -> Self {
        Self { property: name.to_owned(), ..Self::new(Kind::Guarantee(operations), text) }
    }

    /// Creates the failure of replicas to converge.
    pub fn divergence(text: &str) -> Self {
        Self::new(Kind::Divergence, text)
    }

    /// Creates the loss of a write that nothing superseded.
    pub fn lost_write(text: &str) -> Self {
        Self::lost_values(Vec::new(), text)
    }

    /// Like [`lost_write`](Self::lost_write), with the values that are lost.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn lost_values(values: Vec<Value>, text: &str) -> Self {
        Self::new(Kind::LostWrite(values), text)
    }

    fn new(kind: Kind, text: &str) -> Self {
        let mut lines = text.lines().map(str::to_owned);
        let text = lines.next().unwrap_or_default();
        Self {
            kind,
            property: String::new(),
            text,
            details: lines.collect(),
            contents: Vec::new(),
            investigation: Arc::default(),
            cites_sources: false,
            is_of_program: false,
            script_step: None,
        }
    }

    /// Adds what each node stores at the end of the run, which a truncated trace may not show.
    #[must_use]
    pub fn with_final_contents(self, contents: Vec<Vec<(Key, Value)>>) -> Self {
        Self { contents, ..self }
    }

    /// Adds what a repetition of the run has found, and sets whether the explanation cites the source code.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    #[must_use]
    pub fn with_investigation(self, investigation: Arc<Investigation>, cites_sources: bool) -> Self {
        Self { investigation, cites_sources, ..self }
    }

    /// Sets whether the nodes are processes of a program, whose failure is explained only by what it read and wrote.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    #[must_use]
    pub fn of_program(self, is_of_program: bool) -> Self {
        Self { is_of_program, ..self }
    }

    /// Makes the sentence name the step of a script instead of a time.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    #[must_use]
    pub fn in_script(self, script: &Script) -> Self {
        Self {
            script_step: self.time().map(|time| script.steps.partition_point(|step| step.at <= time)),
            ..self
        }
    }

    /// Returns the time of an invariant violation. Other failures have no single time.
    pub fn time(&self) -> Option<VirtualTime> {
        if let Kind::Invariant(at) = self.kind { Some(at) } else { None }
    }

    /// Returns the request that shows a liveness failure, if one was given.
    pub fn request(&self) -> Option<OperationId> {
        if let Kind::Liveness { request, .. } = self.kind { request } else { None }
    }

    /// Returns the operations that show the failure.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn operations(&self) -> &[OperationId] {
        match &self.kind {
            Kind::Guarantee(operations) => operations,
            Kind::Liveness { request, .. } => request.as_slice(),
            _ => &[],
        }
    }

    fn title(&self) -> &'static str {
        match self.kind {
            Kind::Invariant(_) => "Invariant violated",
            Kind::Guarantee(_) => "Guarantee violated",
            Kind::Liveness { .. } => "Liveness failure",
            Kind::Divergence => "Replicas diverge",
            Kind::LostWrite(_) => "Write lost",
        }
    }

    fn with_property(&self, title: &str, style: Style) -> String {
        match &*self.property {
            "" => title.to_owned(),
            property => format!("{title}: {}", sanitize(property, style)),
        }
    }

    /// Returns a headline that names the property, such as `Invariant violated: Election Safety`.
    pub fn headline(&self) -> String {
        self.with_property(self.title(), Style::default())
    }

    /// Returns a sentence that describes the failure.
    pub fn sentence(&self) -> String {
        let text = self.text.trim_end().trim_end_matches('.');
        let period = if text.ends_with(':') { "" } else { "." };
        match self.kind {
            Kind::Invariant(_) if let Some(step) = self.script_step => {
                format!("In step {step}, {text}{period}")
            }
            Kind::Invariant(at) => format!("At {at}, {text}{period}"),
            _ if text.starts_with(char::is_uppercase) => format!("{text}{period}"),
            _ => format!("In this run, {text}{period}"),
        }
    }

    /// Returns the lines of the description after the first, such as a traceback.
    pub fn details(&self) -> &[String] {
        &self.details
    }

    /// Returns whether `line` quotes the description of this failure.
    pub fn is_quoted_in(&self, line: &str) -> bool {
        line.contains(&self.text)
    }

    /// Renders the headline and the sentence for a terminal.
    pub fn verdict_text(&self, style: Style) -> String {
        let badge = format!("{} {}", style.glyphs().fail, self.title().to_uppercase());
        let headline = self.with_property(&style.paint(Ink::Violation, &badge), style);
        let details = self.details.iter().map(|line| {
            // A stack trace depends on its indentation.
            if self.is_of_program {
                format!("    {}\n", sanitize(line, style))
            } else {
                paragraph("    ", line, style)
            }
        });
        let details: String = details.collect();
        format!("{headline}\n{}{details}", paragraph("  ", &self.sentence(), style))
    }
}
