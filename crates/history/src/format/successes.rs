//! Finds the kinds of operation that never succeeded.

use anachron_vocabulary::{Operation, Outcome};

use super::Note;
use super::details::is_observer;
use super::naming::{names_option, quote_value};
use super::note::quote_list;
use super::raw::RawOperation;
use crate::History;

/// For each kind of operation: its name, whether it observes the state, and whether one has succeeded.
#[doc(hidden)]
#[derive(Default, Debug)]
pub struct Successes(Vec<(String, bool, bool)>);

impl Successes {
    pub fn of(history: &History) -> Self {
        let mut successes = Self::default();
        history.records.iter().for_each(|record| successes.add(&record.operation, &record.outcome));
        successes
    }

    pub(super) fn add(&mut self, operation: &Operation, outcome: &Outcome) {
        let name = RawOperation::unpack(operation).map_or_else(|| operation.name(), |raw| raw.f);
        let is_ok = matches!(outcome, Outcome::Ok(_));
        if let Some(kind) = self.0.iter_mut().find(|kind| kind.0 == name) {
            kind.2 |= is_ok;
        } else if self.0.len() < super::details::MAX_NAMES {
            self.0.push((name.to_owned(), is_observer(operation), is_ok));
        }
    }

    /// Returns a note if some kinds of operation succeeded and others never did.
    pub fn note(&self) -> Option<Note> {
        let kinds: Vec<String> =
            self.0.iter().filter(|(.., is_ok)| !is_ok).map(|(name, ..)| name.clone()).collect();
        (1..self.0.len()).contains(&kinds.len()).then_some(Note::NeverSucceeded(kinds))
    }

    /// Returns a problem and a hint if the `words` that `*` matched may have discarded every read.
    pub(super) fn discarded_reads(&self, words: &[String]) -> Option<(String, String)> {
        let (name, ..) = self.0.iter().find(|(_, observes, is_ok)| *observes && !is_ok)?;
        let values: Vec<String> = words.iter().map(|word| quote_value(word)).collect();
        let hint = format!(
            "if a word means success, map it as in {}; otherwise pass {}",
            names_option(&format!("ok={}", values[0])),
            names_option(&format!("unknown={}", values.join(" or ")))
        );
        Some((format!("no `{name}` succeeded, and `*` in the mapping matched {}", quote_list(words)), hint))
    }
}
