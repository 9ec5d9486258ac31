//! The result of reading a history.

use anachron_history::{History, Record, Servers, Timestamp};
use anachron_vocabulary::Value;

use super::naming::{Inferred, Naming, statements};
use super::{Facts, Format, Note, Parsed};

/// A history, with the mapping and the assumptions under which it was read and the fields that it leaves out.
///
/// ```
/// use anachron_formats::ReadOptions;
/// use anachron_formats::read;
///
/// let reading = read(br#"{"client":0,"op":"write","arg":1,"call":0,"return":5,"host":"a"}"#, &ReadOptions::default())?;
/// assert_eq!(reading.history().records.len(), 1);
/// assert!(reading.ignored_fields().eq(["host"]));
/// # Ok::<(), anachron_formats::ParseError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Reading {
    /// The history and its metadata, for Anachron's other crates.
    pub parsed: Parsed,
    /// The times of the events, for reports.
    pub event_times: super::EventTimes,
    /// The fields whose meaning depends on the entire file.
    pub ambiguities: super::Ambiguities,
    pub(super) declared: Naming,
    pub(super) inferred: Inferred,
    /// The `:index` of each client event, if it differs from the event's time in the history.
    pub(super) event_indices: Vec<i64>,
    /// The history with each register replaced by a counter of its versions, if those look wrong.
    pub(super) version_counters: Vec<Record>,
    pub(super) may_have_increments: bool,
    pub(super) may_have_appends: bool,
}

impl Reading {
    /// Wraps a history that needs no interpretation.
    pub fn new(history: History, notes: Vec<Note>, initial_hint: Option<Value>) -> Self {
        Parsed {
            history,
            format: Format::JsonLines,
            initial_hint,
            notes,
            facts: Facts::default(),
            faults: Vec::new(),
            servers: Servers::default(),
        }
        .into()
    }

    /// Returns the operations that clients observed.
    pub fn history(&self) -> &History {
        &self.parsed.history
    }

    /// Iterates over pairs of the standard name of an operation and another word that the file has for it.
    pub fn operation_words(&self) -> impl Iterator<Item = (&str, &str)> {
        self.inferred.operation_words().chain(self.declared.operation_words())
    }

    /// Returns each inferred rule as a line of a mapping.
    pub(super) fn inferred_rules(&self) -> Vec<String> {
        let mut rules = self.inferred.rules(!self.ambiguities.open.is_empty());
        for rule in self.ambiguities.settled.iter().flat_map(|settled| statements(&settled.rules, false)) {
            let rule = rule.replacen('=', " = ", 1) + "\n";
            if !rules.contains(&rule) {
                rules.push(rule);
            }
        }
        rules
    }

    /// Iterates over the paths of the fields that the history does not reflect, including those declared as ignored.
    pub fn ignored_fields(&self) -> impl Iterator<Item = &str> {
        let paths = self.parsed.notes.iter().flat_map(|note| match note {
            Note::NotRead(paths) | Note::DeclaredIgnored(paths) => &**paths,
            _ => &[],
        });
        paths.map(String::as_str)
    }

    /// Returns whether a certificate may be about numbered events or about counters.
    pub fn has_other_views(&self) -> bool {
        !self.event_indices.is_empty() || !self.version_counters.is_empty()
    }

    /// Replaces the rank of each event with its `:index`, by which the user can find it in the file. The order is the same.
    pub fn number_events(&mut self) {
        let indices = std::mem::take(&mut self.event_indices);
        let Some(last) = indices.len().checked_sub(1) else { return };
        let number = |time: &mut Timestamp| {
            if let Ok(rank) = usize::try_from(time.0) {
                time.0 = indices[rank.min(last)]
                    .saturating_add(i64::try_from(rank.saturating_sub(last)).unwrap_or(i64::MAX));
            }
        };
        for record in self.parsed.history.records.iter_mut().chain(&mut self.version_counters) {
            number(&mut record.call);
            record.end.iter_mut().for_each(number);
        }
        self.parsed.faults.iter_mut().for_each(|fault| number(&mut fault.at));
        self.event_times.numbers = indices;
    }

    /// Returns the history as counters of its registers' versions, if the versions look wrong.
    pub fn version_counters(&self) -> Option<Parsed> {
        self.version_counters.first()?;
        let mut counters = self.parsed.clone();
        counters.history.records.clone_from(&self.version_counters);
        counters.facts.failed_cas.clear();
        Some(counters)
    }
}

impl From<Parsed> for Reading {
    fn from(parsed: Parsed) -> Self {
        Self {
            parsed,
            event_times: super::EventTimes::default(),
            ambiguities: super::Ambiguities::default(),
            declared: Naming::default(),
            inferred: Inferred::default(),
            event_indices: Vec::new(),
            version_counters: Vec::new(),
            may_have_increments: true,
            may_have_appends: true,
        }
    }
}
