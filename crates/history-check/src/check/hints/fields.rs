//! Tests whether another reading of a field explains a violation.
//!
//! Any history passes if each operation has its own key or an unknown outcome. A reading therefore counts only if the
//! history supports it, and still has something to check.

use anachron_formats::{
    Alternative, AlternativeKind, Ambiguity, Parsed, alternatives, names_option, parse_with,
};
use anachron_history::{History, Record};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Outcome, Reply, Value};

use super::Hints;
use crate::check::Checker;
use crate::check::input::Source;

/// A meaning of an ignored field with which the file is linearizable.
pub(in crate::check) struct Misreading {
    pub(in crate::check) ambiguity: Ambiguity,
    /// Whether the field is named like metadata, so that the violation stands.
    pub(in crate::check) is_unlikely: bool,
}

impl Misreading {
    pub(in crate::check) fn hint(&self) -> String {
        let other = &self.ambiguity.other;
        format!("{} makes the history linearizable; pass it if {}", names_option(&other.rules), other.premise)
    }
}

impl Hints<'_> {
    /// Finds a rule with which the file is linearizable.
    pub(in crate::check) fn misread_field(
        &self,
        checker: &Checker,
        parsed: &Parsed,
        source: &Source,
    ) -> Option<Misreading> {
        self.checks.remaining()?;
        let bytes = source.small_file()?;
        let checker = checker.clone().model(self.options.model);
        let passes = |Alternative { ambiguity, kind }: &Alternative| {
            self.checks.remaining()?;
            let options = ambiguity.other.options(&source.options);
            let mut other = parse_with(bytes, &options).ok()?;
            let options = checker.prepare_keys(&mut other).ok()?;
            let is_plausible = match kind {
                AlternativeKind::Key => has_objects(&other.history),
                AlternativeKind::UnlikelyKey => has_objects(&other.history) && has_shared_key(&other.history),
                AlternativeKind::Outcome => keeps_observations(self.history, &other.history),
                AlternativeKind::Result => !other.history.is_vacuous(),
            };
            is_plausible.then(|| self.passing_verdict(&other.history, &options))?
        };
        let Alternative { ambiguity, kind } =
            alternatives(bytes, &source.options, parsed).into_iter().find(|other| passes(other).is_some())?;
        Some(Misreading { ambiguity, is_unlikely: kind == AlternativeKind::UnlikelyKey })
    }
}

fn is_zero(value: &Value) -> bool {
    *value == Value::Integer(0) || *value == Value::from("")
}

/// Returns the value that an operation returned, unless it found none.
fn observed(record: &Record) -> Option<&Value> {
    match &record.outcome {
        Outcome::Ok(Reply::Value(value)) if *value != Value::Null => Some(value),
        _ => None,
    }
}

/// Returns whether several keys are updated, and an update is seen.
fn has_objects(history: &History) -> bool {
    let is_update = |record: &&Record| !record.operation.is_read();
    let updaters: SortedSet<_> = history.records.iter().filter(is_update).map(|record| record.key).collect();
    let is_seen = |record: &Record| {
        updaters.contains(&record.key) && observed(record).is_some_and(|value| !is_zero(value))
    };
    updaters.len() > 1 && history.records.iter().any(is_seen)
}

/// Returns whether the keys are more than other names for the clients.
fn has_shared_key(history: &History) -> bool {
    let uses: SortedSet<_> = history.records.iter().map(|record| (record.client, record.key)).collect();
    uses.len() > history.keys.len().min(history.clients.len())
}

/// Returns whether `other` drops no value that an operation observed. An operation that returned one did not fail.
fn keeps_observations(history: &History, other: &History) -> bool {
    let is_kept =
        |(old, new): (&Record, &Record)| old.outcome == new.outcome || observed(old).is_none_or(is_zero);
    history.records.len() == other.records.len()
        && history.records.iter().zip(&other.records).all(is_kept)
        && !other.is_vacuous()
}
