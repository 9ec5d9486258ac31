//! Weighs the evidence on errors that needs the finished history, for operations and events alike.
//!
//! ```text
//! get → "E1042"    put a    get → a    delete    get → "E1042"
//! ```
//!
//! These reads had nothing to find, and the file has no other way to say so. The error may therefore mean "no value".
//!
//! A history does not record which error each operation had, and a template hides all but the first occurrence from the reader.
//! So if the failed lookups as a whole have this pattern, the file is read again with a rule that singles out the error.

use std::collections::BTreeSet;

use anachron_history::{History, Record, returns_element};
use anachron_syntax::error::ParseResult;
use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use super::error_texts::ErrorTexts;
use super::guesses::is_zero;
use super::zeros::{is_explicit_miss, is_lookup, lookup_result, stores_zero};
use super::{ReadOptions, Reading};

/// Reads the same records with further rules. Returns `None` if they contradict the file.
pub(super) type Reread<'a> = &'a dyn Fn(&str) -> ParseResult<Option<Reading>>;

/// Adds the ambiguities of the fields that may mark timeouts, and of the errors that may mean a missing key.
pub(super) fn weigh_errors(
    mut reading: Reading,
    options: &ReadOptions,
    reread: Reread<'_>,
) -> ParseResult<Reading> {
    if let Some(mark) = reading.timeout_mark.take().filter(|_| !options.keeps_zeros) {
        let mut ambiguity = mark.ambiguity;
        if mark.is_likely
            && let Some(marked) = reread(&ambiguity.other.rules)?
        {
            reading = marked;
            ambiguity = ambiguity.reversed();
        }
        reading.ambiguities.open.push(ambiguity);
    }

    let errors = std::mem::take(&mut reading.errors);
    let has_pattern = has_pattern_of_misses(&errors, &reading, reread)?;
    reading.ambiguities.open.extend(errors.ambiguity(has_pattern, &options.names));
    Ok(reading)
}

/// Returns whether the errors whose words say nothing occur where a missing key would.
fn has_pattern_of_misses(errors: &ErrorTexts, reading: &Reading, reread: Reread<'_>) -> ParseResult<bool> {
    let history = reading.history();
    let Some(rule) = errors.rule_for_opaque().filter(|_| !reports_misses(history)) else { return Ok(false) };
    let has_failed =
        |record: &&Record| is_lookup(&record.operation) && !matches!(record.outcome, Outcome::Ok(_));
    if !look_like_misses(history.records.iter().filter(has_failed), history) {
        return Ok(false);
    }
    // There is nothing to single out, unless lookups have also failed with another error or by an ambiguous field.
    if errors.are_all_opaque() && reading.ambiguities.open.is_empty() {
        return Ok(true);
    }

    let Some(other) = reread(&rule)? else { return Ok(false) };
    Ok(look_like_misses(other.history().records.iter().filter(|record| is_explicit_miss(record)), history))
}

/// Returns whether a successful lookup has said that it found nothing.
fn reports_misses(history: &History) -> bool {
    let is_zero_stored = history.records.iter().any(|record| stores_zero(&record.operation));
    let mut results = history.records.iter().filter_map(lookup_result);
    results.any(|result| *result == Value::Null || is_zero(result) && !is_zero_stored)
}

/// Returns whether one of the failed `lookups` had nothing to find, because no operation on its key had succeeded, or the last
/// one to do so had removed a value.
fn look_like_misses<'a>(mut lookups: impl Iterator<Item = &'a Record> + Clone, history: &History) -> bool {
    let successes = history
        .records
        .iter()
        .filter(|record| matches!(&record.outcome, Outcome::Ok(reply) if *reply != Reply::Answer(false)));
    let mut successes: Vec<&Record> = successes.collect();
    anachron_sorted::by_key(&mut successes, |record| (record.key, record.end));

    !is_initial_outage(lookups.clone(), history)
        && lookups.any(|lookup| {
            let earlier = successes
                .partition_point(|record| (record.key, record.end) < (lookup.key, Some(lookup.call)));
            let previous = successes[..earlier].last().filter(|record| record.key == lookup.key);
            previous.is_none_or(|record| {
                record.operation.name() == Operation::Delete.name() || returns_element(&record.operation)
            })
        })
}

/// Returns whether `lookups` failed only until the first one succeeded, and that one found a value which was written meanwhile.
/// The store was then starting up. A value of one key says nothing about another, so each key must have had a value since.
fn is_initial_outage<'a>(mut lookups: impl Iterator<Item = &'a Record> + Clone, history: &History) -> bool {
    let outage_end = lookups.clone().map(|lookup| lookup.end.unwrap_or(lookup.call)).max();
    let found =
        history.records.iter().filter_map(|record| Some((record.end, lookup_result(record)?, record.key)));
    let Some((end, value, _)) = found.clone().min() else { return false };

    let mut earlier = history.records.iter().filter(|record| Some(record.call) < outage_end);
    let found_keys: BTreeSet<Key> = found.map(|(_, _, key)| key).collect();
    end >= outage_end
        && earlier.any(|record| record.operation.arguments().contains(value))
        && lookups.all(|lookup| found_keys.contains(&lookup.key))
}
