//! Collects the lines that explain what caused a verdict, and keeps the most important ones.

use std::cell::RefCell;

use anachron_environment::Environment;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::faults::Faults;
use super::settings::Setting;
use super::statement::Wording;
use super::{CauseKind, CauseLine, Detail, Priority};
use crate::phrases::Phrases;
use crate::timeline::TimelineInput;
use crate::trace_index::{Fate, TraceIndex};

/// The width at which a value is truncated.
pub(super) const MAX_VALUE_WIDTH: usize = 40;

/// Background lines are kept only up to this total.
pub(super) const USUAL_LINES: usize = 6;

/// One or more statements that semicolons join, and the faults that brought them about.
#[derive(Default)]
pub(super) struct Clause<'a> {
    /// Each statement, with its own faults.
    pub(super) parts: Vec<(Box<dyn Wording + 'a>, Faults)>,
    pub(super) faults: Faults,
    /// The names of the cited faults, settings or bugs, each in brackets.
    pub(super) citations: Vec<String>,
}

impl<'a> Clause<'a> {
    pub(super) fn new(statement: impl Wording + 'a, faults: Faults) -> Self {
        Self { parts: vec![(Box::new(statement), faults.clone())], faults, citations: Vec::new() }
    }

    /// Appends another clause, if there is one.
    pub(super) fn and(mut self, other: Option<impl Into<Self>>) -> Self {
        if let Some(other) = other.map(Into::into) {
            self.faults.extend(other.faults);
            self.parts.extend(other.parts);
        }
        self
    }

    /// Attributes every statement to one fault alone.
    pub(super) fn attribute_to(mut self, fault: usize) -> Self {
        self.faults = Faults::from([fault]);
        for (_, faults) in &mut self.parts {
            faults.clone_from(&self.faults);
        }
        self
    }

    /// Removes the additions that only other faults brought about, because the line's citation would seem to cover them.
    pub(super) fn restrict_to(&mut self, cited: &Faults) {
        if self.faults.is_disjoint(cited) {
            return;
        }
        let additions = self.parts.split_off(1);
        self.parts.extend(
            additions.into_iter().filter(|(_, faults)| faults.is_empty() || !faults.is_disjoint(cited)),
        );
    }
}

impl<'a, S: Wording + 'a> From<S> for Clause<'a> {
    fn from(statement: S) -> Self {
        Self::new(statement, Faults::new())
    }
}

pub(super) struct Line<'a> {
    priority: Priority,
    at: VirtualTime,
    /// The index of a step, which orders simultaneous lines.
    step: usize,
    pub(super) clause: Clause<'a>,
}

/// A builder for the lines that explain a verdict's cause. Each line has a priority.
pub(super) struct Chain<'a> {
    pub(super) input: &'a TimelineInput<'a>,
    pub(super) trace: &'a TraceIndex<'a>,
    /// The environment of a simulated run, if it is known.
    pub(super) environment: Option<&'a Environment>,
    pub(super) settings: Vec<Setting>,
    pub(super) phrases: Phrases<'a>,
    pub(super) detail: Detail,
    pub(super) lines: Vec<Line<'a>>,
    /// The operations that their next mention describes. Empty until the lines are in their final order.
    pub(super) unmentioned: RefCell<SortedSet<OperationId>>,
    /// Lines that are shown only to cite a fault which no other line has.
    pub(super) reserve: Vec<(VirtualTime, Clause<'a>)>,
    /// The updates that have been followed, each with a node and its fate there.
    pub(super) followed: Vec<(OperationId, NodeId, Fate)>,
    /// What became of a lock's grant.
    pub(super) lock_effects: SortedSet<CauseKind>,
    /// The steps of the elections that have a line.
    pub(super) elections: Vec<usize>,
    /// The reads whose choice between two versions has a line.
    pub(super) choices: Vec<OperationId>,
}

impl<'a> Chain<'a> {
    pub(super) fn new(input: &'a TimelineInput<'a>, trace: &'a TraceIndex<'a>, detail: Detail) -> Self {
        let phrases = Phrases::new(trace, input.style);
        Self {
            input,
            trace,
            environment: None,
            settings: Vec::new(),
            phrases,
            detail,
            lines: Vec::new(),
            unmentioned: RefCell::default(),
            reserve: Vec::new(),
            followed: Vec::new(),
            lock_effects: SortedSet::new(),
            elections: Vec::new(),
            choices: Vec::new(),
        }
    }

    fn insert(&mut self, line: Line<'a>) {
        if !self
            .lines
            .iter()
            .any(|other| other.at == line.at && self.text(&other.clause) == self.text(&line.clause))
        {
            self.lines.push(line);
        }
    }

    /// Adds a line about the step at an index.
    pub(super) fn add(&mut self, priority: Priority, step: usize, clause: impl Into<Clause<'a>>) {
        self.insert(Line { priority, at: self.trace.steps[step].at, step, clause: clause.into() });
    }

    /// Adds a line about a moment, before the steps at that time.
    pub(super) fn add_at(&mut self, priority: Priority, at: VirtualTime, clause: impl Into<Clause<'a>>) {
        self.insert(Line { priority, at, step: 0, clause: clause.into() });
    }

    /// Keeps at most `limit` of the most important lines, and sorts them by time.
    pub(super) fn finish(&mut self, limit: usize) -> Vec<CauseLine> {
        let is_optional =
            |line: &Line<'_>| line.priority == Priority::Background && line.clause.faults.is_empty();
        anachron_sorted::by_key(&mut self.lines, |line| (is_optional(line), line.priority, line.at));
        let required = self.lines.iter().filter(|line| !is_optional(line)).count();
        let wanted = if self.detail == Detail::Brief { required } else { required.max(USUAL_LINES) };
        self.lines.truncate(wanted.min(limit));
        anachron_sorted::by_key(&mut self.lines, |line| {
            let rank = match line.priority {
                Priority::Stamp => 0,
                Priority::Contest => 1,
                Priority::Response => 3,
                _ => 2,
            };
            (line.at, line.step, rank)
        });
        let lines = std::mem::take(&mut self.lines);
        lines.iter().map(|line| CauseLine { at: line.at, text: self.text(&line.clause) }).collect()
    }

    /// Returns the times of the lines that cite a fault, a setting or a bug.
    pub(super) fn citing_times(&self) -> Vec<VirtualTime> {
        self.lines.iter().filter(|line| !line.clause.citations.is_empty()).map(|line| line.at).collect()
    }
}
