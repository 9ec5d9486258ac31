//! Collects evidence on the inferred fields whose meaning one record does not show.
//!
//! ```text
//! put a → {"Value":"","Ok":false}      no put ever sets `Ok`,
//! get   → {"Value":"a","Ok":true}      so it does not say whether a put timed out
//! ```
//!
//! A reader first gives each field its usual meaning, and records what it sees in [`Guesses`]. At the end of the file, `decide`
//! examines that evidence. If it rules out the usual meaning, it proposes the rules of a mapping, with which the file is read again.
//!
//! The evidence consists of booleans, zero values and words for outcomes. A template keeps those in its text, so the general
//! reader sees each combination at least once.

mod decide;
pub(super) mod times;

use anachron_history::History;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_syntax::node::Node;
use anachron_vocabulary::Value;

use super::aliases::{means_not_found, parse_outcome_word, ranks};
use super::details::{is_zero_value, word};
use super::json_fields::{Field, ReportedOutcome};
use super::results::is_http_success;
use super::source::Source;
use super::values::stored_value;
use super::verb::{ResultShape, Verb};

/// The number of distinct words for outcomes that are remembered.
const MAX_WORDS: usize = 64;

/// The number of records that are searched for a successful HTTP status.
const MAX_SEARCHED_ROWS: usize = 1_000;

/// What the inferred fields of a response say about its outcome. If they differ, the last case counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Look {
    /// They are omitted or `null`.
    Silent,
    /// The error is `""`.
    EmptyError,
    Success,
    /// They state another outcome, or that the outcome is known.
    Other,
}

/// Something that a response to one kind of operation has shown. The *flag* is a boolean such as `ok` or `success`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Sign {
    FlagIsTrue,
    /// The flag is false, although the operation returned and no other field reports an error.
    FlagIsFalse,
    /// The flag is false, and another field says that the outcome is known.
    KnownFlagIsFalse,
    ValueBesideFalse,
    NothingBesideTrue,
    ZeroBesideTrue,
    Look(Look),
    /// A response with this look has a result other than a zero value.
    ResultWith(Look),
    /// The operation returns a boolean, and has a field for it besides the flag.
    AnswerField,
    /// The flag is true, and another field has the boolean result `false`.
    DenialBesideTrue,
    /// A compare-and-set has an integer as its only result.
    NumberAsAnswer,
    /// The result is 0 or `""`.
    Zero,
    NonZero,
}

/// The inferred fields of a response.
pub(super) struct Observation<'a> {
    pub(super) verb: Verb,
    /// The outcome, if each field has its usual meaning.
    pub(super) stated: Option<ReportedOutcome>,
    /// The path and the value of the flag.
    pub(super) flag: Option<(&'a str, bool)>,
    /// The path of the result, if it is inferred.
    pub(super) result_path: Option<&'a str>,
    pub(super) result: Option<Value>,
    /// What a field such as `found` says.
    pub(super) found: Option<bool>,
    /// What a field such as `swapped` says.
    pub(super) answer: Option<bool>,
}

/// The words for outcomes that lookups have had in a field such as `result`.
#[derive(Default, Debug)]
struct Words {
    path: String,
    verbs: SortedSet<Verb>,
    seen: SortedSet<String>,
    /// Whether another field has stated the outcome beside such a word.
    has_status: bool,
    /// Whether another field has held the value beside such a word.
    has_value: bool,
}

/// The evidence so far.
#[derive(Default, Debug)]
#[allow(clippy::struct_excessive_bools)] // each is a separate observation
pub(super) struct Guesses {
    /// Whether statuses are those of HTTP, so that 0 or -1 means that no response came.
    pub(super) is_http: bool,
    /// The responses that `blank-outcome = unknown` applies to. Only the entire file shows what its successes look like.
    pub(super) blanks: Vec<(Verb, Look)>,
    /// Each sign, with the path of the field that first showed it.
    signs: SortedMap<(Verb, Sign), String>,
    words: Words,
    /// Whether an update without a result has had the result 0, so that the file writes unset fields.
    pub(super) has_zero_filled_result: bool,
    /// The field such as `response` that has been taken as a return time.
    pub(super) response_time: Option<String>,
    /// Any other field that has held a return time.
    pub(super) return_time: Option<String>,
    pub(super) times: times::InferredTimes,
    /// Whether a lookup has had 0 or `""` in an inferred field, and no field such as `found`.
    pub(super) has_zero_lookup: bool,
    /// Whether a lookup has had 0 or `""` beside a field which says that it found a value.
    pub(super) has_found_zero: bool,
    /// Whether a field such as `found` has said that a lookup found a value.
    pub(super) has_found_field: bool,
    /// Whether an operation that returns a boolean has succeeded with neither that result nor the flag.
    pub(super) has_flagless_answer: bool,
    /// The name of a status field that has had 0 or -1 before any success of HTTP.
    pub(super) zero_status: Option<String>,
}

impl Guesses {
    /// Returns whether a result of 0 in the field at `path` says nothing about an operation that has the flag too.
    pub(super) fn is_unset_beside_flag(&self, verb: Verb, path: &str) -> bool {
        verb.result_shape() == ResultShape::Bool
            && names_stored_value(path)
            && self.sign(verb, Sign::NonZero).is_none()
    }

    /// Returns the path of the field that has shown a sign.
    fn sign(&self, verb: Verb, sign: Sign) -> Option<&str> {
        self.signs.get(&(verb, sign)).map(String::as_str)
    }

    fn add(&mut self, verb: Verb, sign: Sign, path: &str) {
        self.signs.entry((verb, sign)).or_insert_with(|| path.to_owned());
    }

    /// Records the response of an operation that has a return time.
    pub(super) fn observe(&mut self, observation: &Observation<'_>) {
        let &Observation { verb, stated, flag, result_path, found, answer, .. } = observation;
        if stated > Some(ReportedOutcome::NotOk) {
            return;
        }
        if let Some((path, is_true)) = flag {
            for sign in flag_signs(observation, is_true) {
                self.add(verb, sign, path);
            }
        }

        if let (Verb::CompareAndSet, None, None, Some(path), Some(Value::Integer(_))) =
            (verb, flag, answer, result_path, &observation.result)
        {
            self.add(verb, Sign::NumberAsAnswer, path);
        }

        let is_zero_lookup = verb.is_lookup() && observation.result.as_ref().is_some_and(is_zero);
        self.has_zero_lookup |= is_zero_lookup && result_path.is_some() && found.is_none();
        self.has_found_field |= found == Some(true);
        self.has_found_zero |= is_zero_lookup && found == Some(true);

        // A result is in doubt only if no other field explains it, or if the flag competes with it.
        let has_succeeded = stated != Some(ReportedOutcome::NotOk);
        let is_in_doubt = match verb.result_shape() {
            ResultShape::Value => has_succeeded && found.is_none(),
            ResultShape::Bool => has_succeeded && flag.is_some() && answer.is_none(),
            _ => true,
        };
        if is_in_doubt
            && let (Some(path), Some(result)) = (result_path, &observation.result)
            && *result != Value::Null
        {
            self.add(verb, if is_zero(result) { Sign::Zero } else { Sign::NonZero }, path);
        }
    }

    /// Records the look of a response, which the field at `path` gives it.
    pub(super) fn observe_look(&mut self, verb: Verb, look: Look, path: &str, has_result: bool) {
        self.add(verb, Sign::Look(look), path);
        if has_result {
            self.add(verb, Sign::ResultWith(look), path);
        }
    }

    /// Returns whether responses with this look can be timeouts, which those that have results cannot.
    pub(super) fn may_be_timeout(&self, verb: Verb, look: Look) -> bool {
        self.sign(verb, Sign::ResultWith(look)).is_none()
    }

    /// Returns whether an earlier response to this kind of operation has looked more like a success.
    pub(super) fn has_seen_better(&self, verb: Verb, look: Look) -> bool {
        let has = |look| self.sign(verb, Sign::Look(look)).is_some();
        look != Look::Success && has(Look::Success) || look == Look::EmptyError && has(Look::Silent)
    }

    /// Returns whether a status of 0 at the start of `source` is followed by those of HTTP. This needs no valid history.
    pub(super) fn is_http_later(&self, source: Source<'_>) -> bool {
        let Some(name) = &self.zero_status else { return false };

        // In a file whose successes have the status 0, the search would otherwise read every record.
        let mut rows = 0..MAX_SEARCHED_ROWS;
        let has_success = source.find_map(|row| {
            let mut members = row.members.iter().flat_map(|member| member.children().iter().chain([member]));
            let is_success =
                members.any(|member| member.name == *name && member.integer().is_some_and(is_http_success));
            (is_success || rows.next().is_none()).then_some(is_success)
        });
        self.is_http || has_success == Some(true)
    }

    /// Returns the path of a flag that has been true.
    pub(super) fn true_flag(&self) -> Option<&str> {
        self.signs.iter().find(|((_, sign), _)| *sign == Sign::FlagIsTrue).map(|(_, path)| &**path)
    }

    /// Records a word for an outcome in a field that may also hold the result of a lookup.
    pub(super) fn observe_word(&mut self, verb: Verb, path: &str, word: &str, has_status: bool) {
        let words = &mut self.words;
        path.clone_into(&mut words.path);
        words.verbs.insert(verb);
        words.has_status |= has_status;
        if words.seen.len() < MAX_WORDS {
            words.seen.insert(word.to_owned());
        }
    }

    /// Records that a lookup has had its value in one field, and a word for its outcome in another that may hold results.
    pub(super) fn observe_value_beside_word(&mut self) {
        self.words.has_value = true;
    }

    /// Returns the field in which lookups have had a word for an outcome, if the history also stores that word.
    pub(super) fn field_of_stored_word(&self, history: &History) -> Option<&str> {
        let mut stored = history.records.iter().filter_map(|record| word(stored_value(&record.operation)?));
        stored.any(|word| self.words.seen.iter().any(|seen| seen == word)).then_some(&self.words.path)
    }

    /// Returns the words for outcomes that the arguments in a file contain. This needs no valid history.
    #[cold]
    fn written_words(source: Source<'_>) -> SortedSet<String> {
        fn collect(members: &[Node<'_>], words: &mut SortedSet<String>) {
            for member in members {
                let ranks = ranks(&member.name).unwrap_or_default();
                if member.is_map() {
                    collect(member.children(), words);
                } else if ranks[Field::Arg as usize].or(ranks[Field::New as usize]).is_some()
                    && let Ok(value) = member.value()
                {
                    let parts =
                        if let Value::List(parts) = &value { parts } else { std::slice::from_ref(&value) };
                    words.extend(parts.iter().filter_map(outcome_word).map(str::to_owned));
                }
            }
        }

        let mut words = SortedSet::new();
        source.find_map(|row| {
            collect(&row.members, &mut words);
            (words.len() >= MAX_WORDS).then_some(())
        });
        words
    }
}

/// Returns what the flag of a response shows.
fn flag_signs(observation: &Observation<'_>, is_true: bool) -> impl Iterator<Item = Sign> + use<> {
    let result = observation.result.as_ref().unwrap_or(&Value::Null);
    let is_lookup = observation.verb.is_lookup();
    let answer = observation.answer.or_else(|| word(result)?.parse().ok());
    let has_answer_field = !is_lookup && (answer.is_some() || observation.result == Some(Value::Null));

    let (sign, detail) = if is_true {
        let detail = match observation.found {
            _ if !is_lookup => (answer == Some(false)).then_some(Sign::DenialBesideTrue),
            Some(found) => (!found).then_some(Sign::NothingBesideTrue),
            None if observation.result == Some(Value::Null) => Some(Sign::NothingBesideTrue),
            None => is_zero(result).then_some(Sign::ZeroBesideTrue),
        };
        (Some(Sign::FlagIsTrue), detail)
    } else if observation.stated != Some(ReportedOutcome::NotOk) {
        (Some(Sign::KnownFlagIsFalse), None)
    } else if outcome_word(result).is_some() {
        // The result describes the error.
        (None, None)
    } else {
        let has_value = !is_zero_value(result) || observation.found == Some(true);
        (Some(Sign::FlagIsFalse), (is_lookup && has_value).then_some(Sign::ValueBesideFalse))
    };
    sign.into_iter().chain(detail).chain(has_answer_field.then_some(Sign::AnswerField))
}

/// Returns whether a value is what Go writes for an unset number or string.
pub(super) fn is_zero(value: &Value) -> bool {
    matches!(value, Value::Integer(0)) || matches!(value, Value::Text(text) if text.is_empty())
}

/// Returns the text of a value that could also state an outcome.
fn outcome_word(value: &Value) -> Option<&str> {
    word(value).filter(|text| parse_outcome_word(text).is_some() || means_not_found(text))
}

/// Returns whether a field has a name such as `value`, which suits a stored value better than any other result.
fn names_stored_value(path: &str) -> bool {
    let name = path.rsplit('.').next().unwrap_or(path);
    ["value", "val"].iter().any(|known| name.eq_ignore_ascii_case(known))
}
