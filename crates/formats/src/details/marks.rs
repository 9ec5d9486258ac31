//! Finds the values of an unread field, such as `code` or `error_msg`, that may be the only mark of a timeout.
//!
//! ```text
//! put a,      "code":0
//! put b,      "code":4      no response with a result has 4, so the put may have timed out
//! get → a,    "code":0
//! ```
//!
//! If the second put counted as a success, the read would be stale. No list of codes is complete, so the evidence is what the
//! file's successes look like, and the outcome is an [`Ambiguity`].

use anachron_history::is_observer;
use anachron_sorted::SortedMap;
use anachron_syntax::error::quoted;
use anachron_vocabulary::{Outcome, Reply, Value};

use super::is_zero_value;
use super::resemblance::Occurrence;
use super::role::{is_failure_word, names_code};
use crate::aliases::parse_outcome_word;
use crate::ambiguity::{Ambiguity, Effect, Interpretation};
use crate::error_texts::describes_error;
use crate::error_words::{suggests_absence, suggests_trouble};
use crate::json_fields::ReportedOutcome;
use crate::keys::key_name;
use crate::naming::{quote_path, quote_value};
use crate::results::is_http_success;

/// The number of a field's distinct values that are remembered.
const MAX_VALUES: usize = 64;

/// The distinct values that one field has had on the operations that count as successful.
#[derive(Debug)]
pub(super) struct Marks {
    values: SortedMap<String, Sightings>,
    /// Whether the field is named like a status or an error. Otherwise, only its texts can show that it holds errors.
    is_named: bool,
}

/// Where one value has appeared.
#[derive(Debug, Default)]
struct Sightings {
    is_beside_result: bool,
    updates: usize,
}

impl Marks {
    /// Returns `None` if the field's name is typical of metadata, and says nothing of errors.
    pub(super) fn new(path: &str, is_typical: bool) -> Option<Self> {
        let is_named = names_code(path) || describes_error(path);
        (is_named || !is_typical).then(|| Self { values: SortedMap::new(), is_named })
    }

    pub(super) fn add(&mut self, occurrence: &Occurrence<'_>) {
        let Outcome::Ok(reply) = occurrence.outcome else { return };
        if !self.is_named && !matches!(occurrence.value, Value::Text(_) | Value::List(_)) {
            return;
        }
        let text = key_name(&occurrence.value);
        if self.values.len() < MAX_VALUES || self.values.contains_key(&text) {
            let sightings = self.values.entry(text).or_default();
            sightings.is_beside_result |= matches!(reply, Reply::Value(result) if !is_zero_value(result));
            sightings.updates += usize::from(!is_observer(occurrence.operation));
        }
    }

    /// Returns the readings of the field at `path`, in a file that has this many successful `updates`. Unless the field
    /// `has_codes`, it holds free text, in which only words of trouble count.
    pub(super) fn find(&self, path: &str, has_codes: bool, updates: usize) -> Option<Ambiguity> {
        // HTTP clients report 0 if no response came, whereas other protocols use it for success.
        let is_http = self.values.keys().any(|text| text.parse().is_ok_and(is_http_success));
        let (marks, others): (Vec<_>, Vec<_>) = self.values.iter().partition(|(text, sightings)| {
            let is_unset = matches!(text.as_str(), "0" | "false") && !is_http || *text == "[]";
            let is_explained = sightings.is_beside_result || is_success(text) || suggests_absence(text);
            !is_unset && !is_explained && (has_codes || suggests_trouble(text))
        });
        let has_trouble = marks.iter().any(|(text, _)| suggests_trouble(text));

        // A code that every update has may just name the operation.
        let marked_updates: usize = marks.iter().map(|(_, sightings)| sightings.updates).sum();
        let is_suspect = if self.is_named {
            has_trouble || marked_updates < updates
        } else {
            // One of many IDs may contain `500`, and a setting such as `leader` would be on every update.
            let errors = marks.iter().filter(|(text, _)| suggests_trouble(text) || is_failure_word(text));
            2 * errors.count() >= marks.len() && marked_updates < updates.max(2)
        };
        let (first, _) = marks.first().filter(|_| is_suspect)?;

        // Messages that contain an address or an ID are too many to list.
        let test = if marks.len() < MAX_VALUES / 2 {
            marks.iter().map(|(text, _)| quote_value(text)).collect::<Vec<_>>().join(" or ")
        } else {
            others
                .iter()
                .fold("not null or \"\"".to_owned(), |test, (text, _)| test + " or " + &quote_value(text))
        };
        let field = quote_path(path);
        Some(Ambiguity {
            field: path.to_owned(),
            assumed: Interpretation::new(
                format!("{} is not the outcome", quoted(path)),
                format!("ignore={field}"),
            ),
            other: Interpretation::new(
                format!("{} in {} means an unknown outcome", quoted(first), quoted(path)),
                format!("unknown if {field} is {test}"),
            ),
            effect: Effect::Weaker,
        })
    }
}

fn is_success(text: &str) -> bool {
    parse_outcome_word(text) == Some(ReportedOutcome::Ok) || text.parse().is_ok_and(is_http_success)
}
