//! Collects the lines that explain what caused a verdict, and keeps the most important ones.

use anachron_sorted::SortedSet;
use anachron_vocabulary::{NodeId, OperationId, Value, VirtualTime};
use anachron_world::Environment;

use super::faults::Faults;
use super::settings::Setting;
use super::{CauseLine, Detail, Priority};
use crate::describe::record_phrase;
use crate::phrases::Phrases;
use crate::text::{format_value, truncate};
use crate::timeline::TimelineInput;
use crate::trace_index::{Fate, Status, TraceIndex};

/// The width at which a value is truncated.
pub(super) const MAX_VALUE_WIDTH: usize = 40;

/// Background lines are kept only up to this total.
pub(super) const USUAL_LINES: usize = 6;

/// Encloses an operation's label in a line until the lines are in order. Untrusted text has this character escaped.
const MENTION: char = '\0';

/// One or more statements that semicolons join, and the faults that brought them about.
#[derive(Default)]
pub(super) struct Clause {
    /// Each statement, with its own faults.
    parts: Vec<(String, Faults)>,
    pub(super) faults: Faults,
    /// The names of the cited faults, settings or bugs, each in brackets.
    pub(super) citations: Vec<String>,
}

impl Clause {
    pub(super) fn new(text: String, faults: Faults) -> Self {
        Self { parts: vec![(text, faults.clone())], faults, citations: Vec::new() }
    }

    pub(super) fn text(&self) -> String {
        let parts: Vec<&str> = self.parts.iter().map(|(text, _)| text.as_str()).collect();
        self.citations.iter().fold(parts.join("; "), |text, citation| format!("{text} [{citation}]"))
    }

    /// Returns whether this has every statement of another clause.
    pub(super) fn includes(&self, other: &Self) -> bool {
        other.parts.iter().all(|part| self.parts.contains(part))
    }

    /// Appends another clause, if there is one.
    pub(super) fn and(mut self, other: Option<impl Into<Self>>) -> Self {
        if let Some(other) = other.map(Into::into) {
            self.faults.extend(other.faults);
            self.parts.extend(other.parts);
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

impl From<String> for Clause {
    fn from(text: String) -> Self {
        Self::new(text, Faults::new())
    }
}

pub(super) struct Line {
    priority: Priority,
    at: VirtualTime,
    /// The index of a step, which orders simultaneous lines.
    step: usize,
    pub(super) clause: Clause,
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
    pub(super) lines: Vec<Line>,
    /// Whether the lines mark their mentions of operations, for [`Self::introduce_operations`].
    pub(super) marks_mentions: bool,
    /// Lines that are shown only to cite a fault which no other line has.
    pub(super) reserve: Vec<(VirtualTime, Clause)>,
    /// The updates that have been followed, each with a node and its fate there.
    pub(super) followed: Vec<(OperationId, NodeId, Fate)>,
    /// What became of a lock's grant, as noun phrases.
    pub(super) lock_effects: SortedSet<&'static str>,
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
            marks_mentions: false,
            reserve: Vec::new(),
            followed: Vec::new(),
            lock_effects: SortedSet::new(),
            elections: Vec::new(),
            choices: Vec::new(),
        }
    }

    fn insert(&mut self, line: Line) {
        if !self.lines.iter().any(|other| other.at == line.at && other.clause.text() == line.clause.text()) {
            self.lines.push(line);
        }
    }

    /// Adds a line about the step at an index.
    pub(super) fn add(&mut self, priority: Priority, step: usize, clause: impl Into<Clause>) {
        self.insert(Line { priority, at: self.trace.steps[step].at, step, clause: clause.into() });
    }

    /// Adds a line about a moment, before the steps at that time.
    pub(super) fn add_at(&mut self, priority: Priority, at: VirtualTime, clause: impl Into<Clause>) {
        self.insert(Line { priority, at, step: 0, clause: clause.into() });
    }

    /// Keeps at most `limit` of the most important lines, and sorts them by time.
    pub(super) fn finish(&mut self, limit: usize) -> Vec<CauseLine> {
        let is_optional =
            |line: &Line| line.priority == Priority::Background && line.clause.faults.is_empty();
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
        self.lines.drain(..).map(|line| CauseLine { at: line.at, text: line.clause.text() }).collect()
    }

    /// Returns the times of the lines that cite a fault, a setting or a bug.
    pub(super) fn citing_times(&self) -> Vec<VirtualTime> {
        self.lines.iter().filter(|line| !line.clause.citations.is_empty()).map(|line| line.at).collect()
    }

    /// Describes each numbered operation where it is first mentioned, and removes the marks.
    pub(super) fn introduce_operations(&self, lines: &mut [CauseLine]) {
        for &id in self.input.marks.numbered {
            let mention = self.short_label(id);
            if let Some(line) = lines.iter_mut().find(|line| line.text.contains(&mention)) {
                line.text = line.text.replacen(&mention, &self.operation(id), 1);
            }
        }
        for line in lines {
            line.text.retain(|character| character != MENTION);
        }
    }

    pub(super) fn name(&self, node: NodeId) -> String {
        self.phrases.node(node)
    }

    fn label(&self, id: OperationId) -> Option<String> {
        let position = self.input.marks.numbered.iter().position(|&numbered| numbered == id)?;
        Some(self.input.style.mark(position + 1))
    }

    /// Returns `op2 (write x=2)`, or only `op2` with [`Detail::Brief`]. An operation without a number is
    /// identified by its client and its description instead.
    pub(super) fn operation(&self, id: OperationId) -> String {
        let history = self.input.history;
        let phrase = record_phrase(history, &self.phrases.record(id), self.input.style);
        match self.label(id) {
            Some(label) if self.detail == Detail::Brief => label,
            Some(label) => format!("{label} ({phrase})"),
            None => {
                let client = history.record(id).client;
                let name = self
                    .phrases
                    .namesake(client)
                    .unwrap_or_else(|| self.phrases.shorten(history.client_name(client)));
                format!("{name}'s `{phrase}`")
            }
        }
    }

    /// Returns `op2`, or describes an operation that has no number.
    pub(super) fn short_label(&self, id: OperationId) -> String {
        match self.label(id) {
            Some(label) if self.marks_mentions => format!("{MENTION}{label}{MENTION}"),
            _ => self.passing_label(id),
        }
    }

    /// Like [`Self::short_label`], for a mention that never introduces the operation.
    pub(super) fn passing_label(&self, id: OperationId) -> String {
        self.label(id).unwrap_or_else(|| self.operation(id))
    }

    /// Formats a node's role: ` as leader in term 2`. Empty with [`Detail::Brief`], and for a node that has
    /// no term and is not the leader.
    pub(super) fn role(&self, status: Status) -> String {
        let has_one_term = self.trace.leaders.iter().all(|leader| leader.term == status.term);
        match status.term {
            _ if self.detail == Detail::Brief || status.role.is_empty() => String::new(),
            0 if status.is_leader || matches!(status.role, "middle" | "tail") => {
                format!(" as {}", role_noun(status.role))
            }
            0 => String::new(),
            _ if has_one_term => format!(" as {}", role_noun(status.role)),
            term => format!(" as {} in {}", role_noun(status.role), self.phrases.term(term)),
        }
    }

    /// Formats a stored value.
    pub(super) fn value(&self, value: &Value) -> String {
        truncate(
            &format_value(&self.phrases.worded(value), self.input.style),
            MAX_VALUE_WIDTH,
            self.input.style,
        )
    }

    /// Formats a duration in nanoseconds.
    pub(super) fn duration(&self, nanoseconds: u64) -> String {
        self.phrases.duration(nanoseconds)
    }
}

/// Turns a role into a noun.
pub(super) fn role_noun(role: &str) -> String {
    if matches!(role, "middle" | "joining") { format!("{role} node") } else { role.to_owned() }
}
