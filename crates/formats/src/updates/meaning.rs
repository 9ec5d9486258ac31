//! Infers what the results of each kind of update mean, from their types and the values in the history.

use std::collections::BTreeMap;

use anachron_history::{History, Record, TimeUnit, returns_element};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_syntax::error::{ParseResult, RawError};
use anachron_vocabulary::command::Returns;
use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use super::{Entry, is_ok};
use crate::Note;
use crate::aliases::{http_outcome, parse_outcome_word};
use crate::details::{Role, apply_status, as_bool, boolean, is_zero_value, word};
use crate::json_fields::ReportedOutcome;
use crate::verb::Verb;

/// The meaning of the results of one kind of update.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Meaning {
    /// The update succeeded.
    #[default]
    Ack,
    /// Whether the condition held. `null` means that it did not, as in Redis, if `is_null_false` is set.
    Applied {
        is_null_false: bool,
    },
    /// A position in a log, which [`offsets`](crate::offsets) checks.
    Offset,
    Command(Returns),
}

/// A kind of update: its verb, and whether it has a condition.
type Group = (Verb, bool);

pub(super) fn group(entry: &Entry) -> Group {
    (entry.verb, entry.is_conditional())
}

/// The statuses that HTTP stores commonly return. Other numbers are more likely to be data.
const STATUSES: [i64; 21] =
    [200, 201, 202, 204, 400, 401, 403, 404, 408, 409, 412, 413, 422, 423, 428, 429, 500, 502, 503, 504, 507];

/// Returns the meaning of the results of each kind of update, after applying those that are HTTP statuses.
pub(super) fn infer_all(
    history: &mut History,
    entries: &mut BTreeMap<usize, Entry>,
    has_batches: bool,
    has_strings: bool,
    notes: &mut Vec<Note>,
) -> ParseResult<SortedMap<Group, Meaning>> {
    let written: SortedSet<Value> =
        history.records.iter().filter_map(|record| record.operation.arguments().pop()).collect();
    for (&index, entry) in entries.iter_mut() {
        for detail in &mut entry.details.fields {
            if detail.role == Role::OutcomeWord && written.contains(&detail.value) {
                (detail.role, history.records[index].outcome) = (Role::Result, Outcome::Ok(Reply::Done));
            }
        }
    }
    apply_statuses(history, entries, &written, notes)?;
    let tags = entries.values().filter_map(|entry| entry.find(Role::IfMatch));
    let tags: SortedSet<&Value> = tags.map(|detail| super::build::header_value(&detail.value)).collect();
    let mut groups: SortedMap<Group, Vec<(&Record, &Value)>> = SortedMap::new();
    for (&index, entry) in entries.iter().filter(|(index, _)| is_ok(&history.records[**index])) {
        groups
            .entry(group(entry))
            .or_default()
            .extend(entry.result().map(|result| (&history.records[index], result)));
    }
    let returns_tags = |(verb, _): Group, results: &[(&Record, &Value)]| {
        verb != Verb::Delete && results.iter().any(|(_, result)| tags.contains(result))
    };
    let has_tags = groups.iter().any(|(group, results)| returns_tags(*group, results));
    // If writes and all other updates return `true`, or C's 0, that only reports success.
    let has_uniform_ack = groups.get(&(Verb::Write, false)).is_some_and(|results| !results.is_empty())
        && [boolean(true), Value::Integer(0)]
            .iter()
            .any(|ack| groups.values().flatten().all(|(_, result)| *result == ack));
    let mut meanings = SortedMap::new();
    for (&(verb, is_conditional), results) in &groups {
        let mut members = entries.values().filter(|entry| group(entry) == (verb, is_conditional));
        let example = members.find_map(|entry| entry.find(Role::Result));
        let evidence = Evidence { history, written: &written, results, has_strings };
        let meaning = match example {
            _ if verb.returns_previous_value() => Some(Meaning::Command(Returns::Previous)),
            _ if has_tags && matches!(verb, Verb::Write | Verb::PutIfAbsent) => {
                Some(Meaning::Command(Returns::Tag))
            }
            _ if is_conditional => evidence.conditional(verb),
            None => Some(Meaning::Ack),
            Some(_) if has_uniform_ack => Some(Meaning::Ack),
            Some(_) => evidence.unconditional(verb, has_batches),
        };
        match (meaning, example) {
            (None, Some(detail)) if word(&detail.value) == Some("false") => {
                return Err(RawError::expected(detail.at, format!("`null` as the result of `{verb}`")).note(
                    "if the operation was rejected and had no effect, record it with `\"outcome\":\"fail\"`",
                ));
            }
            (None, Some(detail)) => return Err(detail.unchecked(verb)),
            (Some(Meaning::Command(returns)), Some(_)) if !verb.returns_previous_value() => {
                let note = Note::ResultsAs { operation: verb.to_string(), meaning: describe(returns) };
                notes.extend((!notes.contains(&note)).then_some(note));
            }
            _ => {}
        }
        meanings.insert((verb, is_conditional), meaning.unwrap_or_default());
    }
    Ok(meanings)
}

fn describe(returns: Returns) -> &'static str {
    match returns {
        Returns::Previous => "the previous value",
        Returns::Plain | Returns::Current => "the resulting value",
        Returns::Existed => "whether the key existed",
        Returns::Size => "the new length",
        Returns::FirstIndex => "the index of the first new element",
        Returns::LastIndex => "the index of the last new element",
        Returns::Tag => "an ETag",
    }
}

/// Applies the results of updates as HTTP statuses, if all of them are statuses and they cannot be stored values
/// or lengths.
fn apply_statuses(
    history: &mut History,
    entries: &mut BTreeMap<usize, Entry>,
    written: &SortedSet<Value>,
    notes: &mut Vec<Note>,
) -> ParseResult<()> {
    let is_status = |value: &Value| matches!(value, Value::Integer(code) if STATUSES.contains(code));
    let results =
        || entries.values().filter_map(|entry| Some((entry.verb, &entry.find(Role::Result)?.value)));
    let has_nulls = entries.values().any(|entry| entry.result() == Some(&Value::Null));
    if results().next().is_none()
        || results().any(|(verb, result)| !is_status(result) || verb.returns_previous_value())
        || results()
            .any(|(_, result)| written.contains(result) && (has_nulls || *result > Value::Integer(299)))
    {
        return Ok(());
    }
    for (&index, entry) in entries {
        let fields = &mut entry.details.fields;
        let Some(position) = fields.iter().position(|detail| detail.role == Role::Result) else { continue };
        let hint =
            http_outcome(&fields[position].value.to_string()).expect("every listed status has an outcome");
        if !apply_status(&hint, entry.verb, &mut history.records[index].outcome, &mut fields[position])? {
            fields.remove(position);
        }
        let note = Note::ResultsAs { operation: entry.verb.to_string(), meaning: "an HTTP status" };
        notes.extend((!notes.contains(&note)).then_some(note));
    }
    if !written.iter().any(|value| matches!(value, Value::Integer(_))) {
        for record in history.records.iter_mut().filter(|record| record.operation == Operation::Read) {
            match &record.outcome {
                Outcome::Ok(Reply::Value(Value::Integer(404))) => {
                    record.outcome = Outcome::Ok(Reply::Value(Value::Null));
                }
                Outcome::Ok(Reply::Value(code @ Value::Integer(400..))) if is_status(code) => {
                    record.outcome = Outcome::Unknown;
                }
                _ => {}
            }
        }
    }
    Ok(())
}

/// Returns whether a result says that a condition held, or `None` if it is not such a result.
pub(super) fn as_applied(result: &Value) -> Option<bool> {
    as_bool(result).or_else(|| match word(result)? {
        "STORED" => Some(true),
        "NOT_STORED" | "EXISTS" => Some(false),
        other => (parse_outcome_word(other) == Some(ReportedOutcome::Ok)).then_some(true),
    })
}

/// The results of one kind of update, and the history that they come from.
struct Evidence<'a> {
    history: &'a History,
    written: &'a SortedSet<Value>,
    results: &'a [(&'a Record, &'a Value)],
    /// Whether the model requires appends to extend a string.
    has_strings: bool,
}

impl Evidence<'_> {
    fn values(&self) -> impl Iterator<Item = &Value> {
        self.results.iter().map(|(_, result)| *result).filter(|result| **result != Value::Null)
    }

    fn has_nulls(&self) -> bool {
        self.values().count() < self.results.len()
    }

    fn has_integers(&self) -> bool {
        self.values().any(|result| matches!(result, Value::Integer(_)))
    }

    fn reads(&self) -> impl Iterator<Item = (Key, &Value)> {
        self.history.records.iter().filter_map(|record| match (&record.operation, &record.outcome) {
            (Operation::Read, Outcome::Ok(Reply::Value(value))) => Some((record.key, value)),
            _ => None,
        })
    }

    /// Returns whether the results are stored values. Small integers may equal stored values by chance, so all of
    /// them must.
    fn are_stored_values(&self) -> bool {
        let is_stored = |result: &Value| self.written.contains(result);
        self.values().any(is_stored)
            && (!self.has_integers()
                || self.values().all(|result| is_stored(result) || is_zero_value(result)))
    }

    /// Returns whether the results are booleans, and not stored values that look like them.
    fn are_booleans(&self, parse: fn(&Value) -> Option<bool>) -> bool {
        self.values().all(|result| parse(result).is_some()) && !(self.has_nulls() && self.are_stored_values())
    }

    fn conditional(&self, verb: Verb) -> Option<Meaning> {
        let is_echo = |(record, result): &(&Record, &Value)| record.operation.arguments().contains(result);
        let is_ack = |pair: &(&Record, &Value)| is_echo(pair) || word(pair.1) == Some("");
        let is_false = |result: &Value| word(result) == Some("false");
        // Only events repeat their argument by convention. Elsewhere, `setnx 0 → 0` is a rejection.
        let may_echo = self.history.time_unit == TimeUnit::EventIndex || !self.are_booleans(as_bool);
        if may_echo && self.results.iter().all(is_ack) || self.values().next().is_none() {
            Some(Meaning::Ack)
        } else if self.are_booleans(as_applied) {
            Some(Meaning::Applied {
                is_null_false: self.values().all(|result| as_applied(result) == Some(true)),
            })
        } else if self.results.iter().all(|pair| is_ack(pair) || is_false(pair.1)) {
            Some(Meaning::Applied { is_null_false: false })
        } else if !self.are_stored_values() && (verb != Verb::PutIfAbsent || !self.has_nulls()) {
            None
        } else if self.has_nulls() || !self.results.iter().any(is_echo) {
            Some(Meaning::Command(Returns::Previous))
        } else {
            Some(Meaning::Command(Returns::Current))
        }
    }

    fn unconditional(&self, verb: Verb, has_batches: bool) -> Option<Meaning> {
        // A count of affected rows, or a return code.
        let is_constant = |code: i64| !self.has_nulls() && self.values().all(|result| *result == code.into());
        let are_integers = self.values().all(|result| matches!(result, Value::Integer(_)));
        let returns = match verb {
            Verb::Delete if self.are_booleans(as_bool) => Returns::Existed,
            Verb::Delete if self.are_stored_values() => Returns::Previous,
            Verb::Append | Verb::AppendAll if are_integers => {
                return self.append_number(has_batches || verb == Verb::AppendAll);
            }
            Verb::Append | Verb::AppendAll => self.append_value()?,
            Verb::PushFront | Verb::PushBack if are_integers && !is_constant(0) => Returns::Size,
            _ if is_constant(1) || is_constant(0) => return Some(Meaning::Ack),
            Verb::Write if self.are_stored_values() => {
                // Revisions that count from 1 never include the initial value.
                let has_initial = self.results.iter().any(|(_, result)| is_zero_value(result));
                (has_initial || !self.has_integers()).then_some(Returns::Previous)?
            }
            _ if verb.adds_elements() && are_integers && self.are_sizes() => Returns::Size,
            _ => return None,
        };
        Some(Meaning::Command(returns))
    }

    /// Returns whether the results of insertions are sizes. They could also be sequence numbers, which never repeat
    /// and which differ from sizes only after a removal.
    fn are_sizes(&self) -> bool {
        let distinct: SortedSet<_> =
            self.results.iter().map(|(record, result)| (record.key, *result)).collect();
        let last_return = self.results.iter().filter_map(|(record, _)| record.end).max();
        let removes =
            |record: &Record| returns_element(&record.operation) && Some(record.call) <= last_return;
        self.values().min() == Some(&Value::Integer(1))
            && (distinct.len() < self.results.len()
                || self.history.keys.len() == 1 && !self.history.records.iter().any(removes))
    }

    fn append_number(&self, is_batch: bool) -> Option<Meaning> {
        let records = &self.history.records;
        let is_append = |record: &Record| matches!(record.operation, Operation::Append(_));
        let is_list = records.iter().all(|record| is_append(record) || record.operation == Operation::Read)
            && !self.reads().any(|(_, value)| matches!(value, Value::Text(_)));
        if !is_list || self.has_strings {
            let could_be_length = |(record, result): &(&Record, &Value)| match (&record.operation, result) {
                (Operation::Append(Value::Text(suffix)), Value::Integer(length)) => {
                    usize::try_from(*length).is_ok_and(|length| length >= suffix.len())
                }
                _ => **result == Value::Null,
            };
            // These results could also be the number of bytes written.
            let is_own_length = |(record, result): &(&Record, &Value)| matches!((&record.operation, result), (Operation::Append(Value::Text(suffix)), Value::Integer(length)) if usize::try_from(*length) == Ok(suffix.len()));
            let keys: SortedSet<Key> = self.results.iter().map(|(record, _)| record.key).collect();
            let is_ambiguous = self.results.iter().all(is_own_length)
                && (keys.len() < self.results.len()
                    || records.iter().any(|record| matches!(record.operation, Operation::Write(_))));
            return (!is_ambiguous && self.results.iter().all(could_be_length))
                .then_some(Meaning::Command(Returns::Size));
        }
        let appends = records.iter().filter(|record| is_append(record) && is_ok(record)).count();
        let has_sizes = self.reads().any(|(_, value)| !matches!(value, Value::List(_) | Value::Null));
        if !is_batch && !has_sizes && appends == self.values().count() {
            return Some(Meaning::Offset);
        }
        // The smallest result belongs to the first append, whose position is known.
        let numbered = self.results.iter().filter(|(_, result)| **result != Value::Null);
        let (first, smallest) = numbered.min_by_key(|(_, result)| *result)?;
        let length = match &first.operation {
            Operation::Append(Value::List(batch)) if is_batch => i64::try_from(batch.len()).ok()?,
            _ => 1,
        };
        let first_index = self.count_matches(<[Value]>::first, 0);
        let last_index = self.count_matches(<[Value]>::last, 0);
        let size = self.count_matches(<[Value]>::last, 1);
        let candidates = [
            (last_index, **smallest == (length - 1).into(), Returns::LastIndex),
            (first_index, **smallest == 0.into(), Returns::FirstIndex),
            (size, **smallest == length.into(), Returns::Size),
        ];
        let (matches, fits_first, returns) =
            candidates.into_iter().max_by_key(|&(matches, fits, _)| (matches, fits))?;
        (matches > 0 || fits_first).then_some(Meaning::Command(returns))
    }

    /// Counts the appends for which the longest read has the selected element at their result minus `base`.
    fn count_matches(&self, select: fn(&[Value]) -> Option<&Value>, base: usize) -> usize {
        let mut longest: BTreeMap<Key, &[Value]> = BTreeMap::new();
        for (key, value) in self.reads() {
            if let Value::List(list) = value
                && longest.get(&key).is_none_or(|other| other.len() < list.len())
            {
                longest.insert(key, list);
            }
        }
        let matches = |(record, result): &(&Record, &Value)| {
            let (Operation::Append(argument), Value::Integer(number)) = (&record.operation, result) else {
                return None;
            };
            let found = longest.get(&record.key)?.get(usize::try_from(*number).ok()?.checked_sub(base)?)?;
            (found == argument || matches!(argument, Value::List(batch) if select(batch) == Some(found)))
                .then_some(())
        };
        self.results.iter().filter_map(matches).count()
    }

    /// Returns whether appends return the string or list before or after them.
    fn append_value(&self) -> Option<Returns> {
        let ends_with = |whole: &Value, piece: &Value| match (whole, piece) {
            (Value::Text(whole), Value::Text(piece)) => !piece.is_empty() && whole.ends_with(&**piece),
            (Value::List(whole), Value::List(batch)) if whole.ends_with(batch) => true,
            (Value::List(whole), element) => whole.last() == Some(element),
            _ => false,
        };
        let has_own = |(record, result): &&(&Record, &Value)| matches!(&record.operation, Operation::Append(piece) if ends_with(result, piece));
        let has_empty = self.results.iter().any(|(_, result)| is_zero_value(result));
        if !has_empty && 2 * self.results.iter().filter(has_own).count() > self.results.len() {
            return Some(Returns::Current);
        }
        let mut sample = self.values().filter(|result| !is_zero_value(result)).take(16);
        sample
            .any(|result| self.written.iter().any(|piece| ends_with(result, piece)))
            .then_some(Returns::Previous)
    }
}
