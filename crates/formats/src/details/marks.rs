//! Finds the values of an unread field, such as `code` or `error_msg`, that may be the only mark of a timeout.
//!
//! ```text
//! put a,      "code":0
//! put b,      "code":4      no response with a result has 4, so the put may have timed out
//! get → a,    "code":0
//! ```
//!
//! If the second put counted as a success, the read would be stale. No list of codes is complete, so the evidence is what the
//! file's successes look like, and the outcome is an [`Ambiguity`](crate::Ambiguity).

use anachron_history::is_observer;
use anachron_sorted::SortedMap;
use anachron_syntax::error::quoted;
use anachron_vocabulary::{Outcome, Reply};

use super::is_zero_value;
use super::resemblance::Occurrence;
use super::role::{is_failure_word, names_code, names_error, names_status, words};
use crate::aliases::{OutcomeHint, http_outcome, parse_outcome_word};
use crate::ambiguity::{Effect, Interpretation};
use crate::error_texts::describes_error;
use crate::error_words::{suggests_absence, suggests_trouble};
use crate::json_fields::ReportedOutcome;
use crate::keys::key_name;
use crate::naming::{quote_path, quote_value};
use crate::results::is_http_success;

/// The number of a field's distinct values that are remembered.
const MAX_VALUES: usize = 64;

/// The distinct values that one field has had on the operations that count as successful.
#[derive(Debug, Default)]
pub(super) struct Marks {
    values: SortedMap<String, Sightings>,
    /// Whether the field is named like a status or an error. Otherwise, only its values can show that it holds errors.
    pub(super) is_named: bool,
    /// Whether the name suggests free text or other metadata, in which only words of failure count.
    is_typical: bool,
}

/// Where one value has appeared.
#[derive(Debug, Default)]
struct Sightings {
    is_beside_result: bool,
    updates: usize,
}

impl Marks {
    pub(super) fn new(path: &str, is_typical: bool) -> Self {
        let is_typical = is_typical && !names_status(path) && !names_error(path);
        Self { values: SortedMap::new(), is_named: names_code(path) || describes_error(path), is_typical }
    }

    pub(super) fn has_success_word(&self) -> bool {
        self.values.keys().any(|text| parse_outcome_word(text) == Some(ReportedOutcome::Ok))
    }

    pub(super) fn add(&mut self, occurrence: &Occurrence<'_>) {
        let Outcome::Ok(reply) = occurrence.outcome else { return };
        if !self.is_named && occurrence.flag().is_some() {
            return;
        }
        let text = key_name(&occurrence.value);
        if self.values.len() < MAX_VALUES || self.values.contains_key(&text) {
            let sightings = self.values.entry(text).or_default();
            sightings.is_beside_result |= matches!(reply, Reply::Value(result) if !is_zero_value(result));
            sightings.updates += usize::from(!is_observer(occurrence.operation));
        }
    }

    /// Returns the other readings of the field at `path`, in a file that has this many successful `updates`.
    pub(super) fn readings(&self, path: &str, updates: usize) -> Vec<(Interpretation, Effect)> {
        // HTTP clients report 0 if no response came, whereas other protocols use it for success.
        let is_http = self.values.keys().any(|text| text.parse().is_ok_and(is_http_success));
        let has_success_word = self.has_success_word();
        let (marks, others): (Vec<_>, Vec<_>) = self.values.iter().partition(|(text, sightings)| {
            let is_unset = matches!(text.as_str(), "0" | "false") && !is_http || *text == "[]";
            let is_explained = sightings.is_beside_result || is_success(text) || suggests_absence(text);
            let is_failure =
                self.is_named && suggests_trouble(text) || has_success_word && is_failure_word(text);
            !is_unset && !is_explained && (!self.is_typical || is_failure)
        });

        // A code that every update has may just name the operation.
        let marked_updates: usize = marks.iter().map(|(_, sightings)| sightings.updates).sum();
        let is_suspect = if self.is_named {
            names_error(path)
                || marked_updates < updates
                || marks.iter().any(|(text, _)| suggests_trouble(text))
        } else {
            // One of many IDs may contain `500`, and a setting such as `leader` would be on every update.
            let has_codes = matches!(others[..], [(text, _)] if text == "0" || is_success(text));
            let is_error = |text: &str| {
                if text.parse::<i64>().is_ok() {
                    has_codes
                } else {
                    suggests_trouble(text) || is_failure_word(text)
                }
            };
            2 * marks.iter().filter(|(text, _)| is_error(text)).count() >= marks.len()
                && marked_updates < updates.max(2)
        };
        let Some((first, _)) = marks.first().filter(|_| is_suspect) else { return Vec::new() };

        // Messages that contain an address or an ID are too many to list.
        let test = if marks.len() < MAX_VALUES / 2 {
            marks.iter().map(|(text, _)| quote_value(text)).collect::<Vec<_>>().join(" or ")
        } else {
            others
                .iter()
                .fold("not null or \"\"".to_owned(), |test, (text, _)| test + " or " + &quote_value(text))
        };
        let reading = |text: &str, meaning: &str, outcome: &str, test: &str| {
            let premise = format!("{} in {} means {meaning}", quoted(text), quoted(path));
            Interpretation::new(premise, format!("{outcome} if {} is {test}", quote_path(path)))
        };
        let rejections = marks.iter().filter(|(text, sightings)| sightings.updates > 0 && is_rejection(text));
        rejections
            .map(|(text, _)| {
                (reading(text, "that the operation failed", "fail", &quote_value(text)), Effect::Either)
            })
            .chain([(reading(first, "an unknown outcome", "unknown", &test), Effect::Weaker)])
            .collect()
    }
}

/// Returns whether a value says that an update had no effect, so that no read may observe it.
fn is_rejection(text: &str) -> bool {
    let is_definite = |outcome| matches!(outcome, ReportedOutcome::Fail | ReportedOutcome::Mismatch);
    matches!(http_outcome(text), Some(OutcomeHint::Outcome(outcome)) if is_definite(outcome))
        || !suggests_trouble(text)
            && words(text).iter().filter_map(|word| parse_outcome_word(word)).any(is_definite)
}

fn is_success(text: &str) -> bool {
    parse_outcome_word(text) == Some(ReportedOutcome::Ok) || text.parse().is_ok_and(is_http_success)
}
