//! Everything that there is to tell of a run or of a check, as one value.
//!
//! ```text
//! history ─┐
//! trace    ├─▶ Telling ─▶ terminal, JSON Lines, page
//! verdict ─┘
//! ```
//!
//! The writers differ in form only: which operations are numbered, which one can't be placed and what the servers were
//! doing are decided here.

use anachron_checker::explain::Explanation;
use anachron_checker::{CheckOptions, Core, Extent, Judgement, PartVerdict, Verdict};
use anachron_history::{History, Timestamp};
use anachron_trace::Event;
use anachron_vocabulary::{OperationId, Piece};

use crate::caption::fill;
use crate::cause::{Detail, chain};
use crate::number::{count, thousands};
use crate::verdict::Placed;
use crate::words::{counted, origin};
use crate::{Account, CauseLine, Clash, Marks, NodeName, Picture, Style, Window};

/// An order of more operations than this is not numbered.
const NUMBERED_ORDER: usize = 20;

/// A history with its verdict, and the trace of its run if there is one.
#[derive(Clone, Copy, Debug)]
pub struct Telling<'a> {
    /// What the clients saw.
    pub history: &'a History,
    /// What the observer saw; empty for a history from a file.
    pub events: &'a [Event],
    /// The nodes, in the order of their ids.
    pub nodes: &'a [NodeName],
    /// What the history was judged against.
    pub options: &'a CheckOptions,
    /// The verdict, with its certificates.
    pub judgement: &'a Judgement,
    /// Why the history is not linearizable.
    pub explanation: Option<&'a Explanation>,
    /// What stands beside a run's verdict: who was answered, then what else went wrong. Empty for a history from a file.
    pub beside: &'a [String],
}

impl<'a> Telling<'a> {
    /// The violation that is told, the first one, and its core.
    pub fn violation(&self) -> Option<(&'a PartVerdict, &'a Core)> {
        self.judgement.first_violation(self.history)
    }

    /// The moment from which times are told.
    pub fn origin(&self) -> Timestamp {
        origin(self.history, self.nodes)
    }

    /// How many answers are wrong, and from when to when, if there is more than one.
    pub fn extent(&self, style: Style) -> Option<String> {
        let extent = self.explanation?.extent.filter(|extent| extent.wrong > 1)?;
        let Extent { wrong, stale, reads, answers, first, last, complete } = extent;
        let at = |time| counted(self.history, self.origin(), time, style);
        let least = if complete { "" } else { "At least " };
        let of = count(answers as u64, if reads { "read" } else { "result" });
        let wrong_or_stale = if stale == wrong { "stale" } else { "anomalous" };
        let among_them = match stale {
            0 => String::new(),
            all if all == wrong => String::new(),
            some => {
                let verb = if some == 1 { "was" } else { "were" };
                format!("; {} of these {} {verb} stale", thousands(some as u64), thousands(wrong as u64))
            }
        };
        let when = if first == last {
            format!("at {}", at(first))
        } else {
            format!("from {} to {}", at(first), at(last))
        };
        Some(format!("{least}{} of {of} were {wrong_or_stale}, {when}{among_them}.", thousands(wrong as u64)))
    }

    /// An order for each object that has one.
    pub fn orders(&self) -> Vec<Placed<'a>> {
        let parts = self.judgement.parts.iter();
        parts
            .filter_map(|part| match &part.verdict {
                Verdict::Linearizable(order) => Some(Placed { key: part.key, order: &order.0 }),
                _ => None,
            })
            .collect()
    }

    /// The operations that carry a number: those of the proof, or a short order of one object.
    pub fn marks(&self) -> Marks<'a> {
        let short_order = match self.orders().as_slice() {
            [only] if self.judgement.parts.len() == 1 && only.order.len() <= NUMBERED_ORDER => only.order,
            _ => &[],
        };
        let numbered = self.explanation.map_or(short_order, |explanation| &explanation.numbered);
        Marks { numbered, wrong: self.wrong() }
    }

    /// The answer that can't be right, and what it should have known.
    pub fn clash(&self) -> Clash<'a> {
        Clash::new(self)
    }

    /// What is told of all this, ready to be written.
    pub fn account(&self, style: Style) -> Account {
        Account::new(self, style)
    }

    /// The operation that can't be placed.
    pub fn wrong(&self) -> Option<OperationId> {
        self.explanation.and_then(|explanation| explanation.numbered.last().copied())
    }

    /// The picture of a part of the run.
    pub fn picture(&self, window: Window, style: Style) -> Picture<'a> {
        Picture {
            history: self.history,
            events: self.events,
            nodes: self.nodes,
            marks: self.marks(),
            window,
            style,
        }
    }

    /// What the servers were doing: on the way to a wrong answer, or where they refused one. Empty without a trace.
    pub fn cause(&self, style: Style) -> Vec<CauseLine> {
        chain(&self.picture(Window::Auto, style), self.judgement.decision(), Detail::Full)
    }

    /// Returns the few most important events of [`cause`](Self::cause), without details that the timeline shows.
    pub fn brief_cause(&self, style: Style) -> Vec<CauseLine> {
        chain(&self.picture(Window::Auto, style), self.judgement.decision(), Detail::Brief)
    }

    /// How many operations of a run were answered, and from when on none was.
    pub fn answered(&self) -> Option<&'a str> {
        self.beside.first().map(String::as_str)
    }

    /// What went wrong with a run whatever its verdict: a broken invariant, clients that are no longer answered.
    pub fn troubles(&self) -> &'a [String] {
        self.beside.get(1..).unwrap_or_default()
    }

    /// A caption as this run makes it: with the answers and times that it has to fill in.
    pub fn caption(&self, pieces: &[Piece], style: Style) -> String {
        fill(pieces, &self.picture(Window::Whole, style))
    }

    /// The violation in one line.
    pub fn headline(&self) -> &'a str {
        self.explanation
            .map_or("these operations have no linearization", |explanation| explanation.headline.as_str())
    }

    /// The proof, step by step.
    pub fn sentences(&self) -> Vec<String> {
        let sentences = self.explanation.map(|explanation| explanation.sentences.iter());
        sentences.into_iter().flatten().map(ToString::to_string).collect()
    }
}
