//! Finds the other reading of inferred call and return times.
//!
//! ```text
//! "start_ms":1,"start_ns":1400000      either field may be the call time
//! "start":3,"response_time":12         the operation returned at 12, or took 12
//! "Return":9223372036854775807         the operation returned very late, or never
//! ```

use anachron_history::{History, Record};
use anachron_syntax::error::quoted;
use anachron_vocabulary::{Outcome, Reply};

use crate::aliases::{normalize_name, strip_time_suffixes};
use crate::ambiguity::{Ambiguity, Effect, Interpretation};
use crate::details::is_zero_value;
use crate::naming::quote_path;

/// The greatest 64-bit integer, and the greatest that JavaScript represents exactly.
const GREATEST_TIMES: [i64; 2] = [i64::MAX, (1 << 53) - 1];

/// A field that has been taken as a time, although it is neither standard nor declared.
#[derive(Debug)]
pub(crate) struct TimeField {
    pub(crate) path: String,
    /// Another field whose name suits the same time, and that has had a different value.
    pub(crate) rival: Option<String>,
}

#[derive(Default, Debug)]
pub(crate) struct InferredTimes {
    pub(crate) call: Option<TimeField>,
    pub(crate) end: Option<TimeField>,
    /// The path of the return time, unless it is native or the mapping has a condition on it.
    pub(crate) return_path: Option<String>,
    /// Whether a line has had both times. One such line shows their names.
    pub(crate) has_compared_units: bool,
}

impl InferredTimes {
    /// Returns the open questions about the times. A stream has no `history`.
    pub(super) fn ambiguities(&self, history: Option<&History>) -> Vec<Ambiguity> {
        let mut found = Vec::from_iter(self.rival_fields());
        let Some(history) = history else { return found };

        // A mapping can declare the return time only once.
        if found.is_empty() {
            found.extend(self.duration(history));
        }
        found.extend(self.infinite_return(history, has_zero_result));
        found
    }

    /// Switches both times together, since a second clock usually has a field for each.
    fn rival_fields(&self) -> Option<Ambiguity> {
        let mut assumed = Vec::new();
        let mut other = Vec::new();
        for (target, field) in [("call", &self.call), ("return", &self.end)] {
            if let Some(TimeField { path, rival: Some(rival) }) = field {
                assumed.push((target, path.as_str()));
                other.push((target, rival.as_str()));
            }
        }

        let &(_, path) = assumed.first()?;
        Some(Ambiguity {
            field: path.to_owned(),
            assumed: as_times(&assumed),
            other: as_times(&other),
            effect: Effect::Either,
        })
    }

    /// Porcupine has no unknown outcome, so its users give an unanswered operation the greatest return time. Returns the two
    /// readings of that time, if one of the operations that have it `is_relevant`.
    pub(crate) fn infinite_return(
        &self,
        history: &History,
        is_relevant: fn(&Record) -> bool,
    ) -> Option<Ambiguity> {
        let path = self.return_path.as_ref()?;
        let never = history.records.iter().find_map(|record| {
            record.end.map(|end| end.0).filter(|end| GREATEST_TIMES.contains(end) && is_relevant(record))
        })?;

        let subject = format!("an operation whose {} is {never}", quoted(path));
        let rule = |outcome: &str| format!("{outcome} if {} is {never}", quote_path(path));
        Some(Ambiguity {
            field: path.clone(),
            assumed: Interpretation::new(format!("{subject} has a result"), rule("ok")),
            other: Interpretation::new(format!("{subject} never returned"), rule("unknown")),
            effect: Effect::Weaker,
        })
    }

    fn duration(&self, history: &History) -> Option<Ambiguity> {
        let path = &self.end.as_ref()?.path;
        if !may_name_duration(path) || self.call.as_ref().is_some_and(|call| names_request(&call.path)) {
            return None;
        }

        // Durations can all exceed their call times only if the clock starts with the test.
        let first_call = history.records.iter().map(|record| record.call).min()?;
        let last_return = history.records.iter().filter_map(Record::returned).max()?;
        (first_call.0 <= last_return.0 / 2).then(|| Ambiguity {
            field: path.clone(),
            assumed: as_times(&[("return", path)]),
            other: Interpretation::new(
                format!("{} is a duration", quoted(path)),
                format!("duration={}", quote_path(path)),
            ),
            effect: Effect::Weaker,
        })
    }
}

/// Describes pairs of `call` or `return` and the path of that time.
fn as_times(fields: &[(&str, &str)]) -> Interpretation {
    let mut premises = Vec::new();
    let mut rules = Vec::new();
    for (target, path) in fields {
        premises.push(format!("{} is the {target} time", quoted(path)));
        rules.push(format!("{target}={}", quote_path(path)));
    }
    Interpretation::new(premises.join(" and "), rules.join(","))
}

/// Returns whether an operation has the result that an unset response would give it.
fn has_zero_result(record: &Record) -> bool {
    match &record.outcome {
        Outcome::Ok(Reply::Value(value)) => is_zero_value(value),
        outcome => *outcome == Outcome::Ok(Reply::Answer(false)),
    }
}

/// Returns whether an operation has a result that a program would not leave in place of a missing one.
pub(crate) fn has_real_result(record: &Record) -> bool {
    matches!(record.outcome, Outcome::Ok(Reply::Value(_) | Reply::Answer(_))) && !has_zero_result(record)
}

/// Returns whether a name is like `response_time` or `response_ms`, and unlike `response_at`.
pub(crate) fn may_name_duration(name: &str) -> bool {
    let name = normalize_name(name);
    let (stem, suffixes) = name.split_at(strip_time_suffixes(&name).len());
    matches!(stem, "response" | "resp")
        && !["at", "ts", "timestamp"].iter().any(|word| suffixes.starts_with(word))
}

/// The unit that the name of a time states, from the finest to the coarsest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NamedUnit {
    Nanoseconds,
    Microseconds,
    Milliseconds,
    Seconds,
    Unstated,
}

impl NamedUnit {
    pub(crate) fn of(name: &str) -> Self {
        let name = normalize_name(name);
        let suffixes = &name[strip_time_suffixes(&name).len()..];
        let units = [
            (["nanoseconds", "nanos", "ns"].as_slice(), Self::Nanoseconds),
            (&["microseconds", "micros", "us"], Self::Microseconds),
            (&["milliseconds", "millis", "ms"], Self::Milliseconds),
            (&["seconds"], Self::Seconds),
        ];
        let stated = units.into_iter().find(|(words, _)| words.iter().any(|word| suffixes.ends_with(word)));
        stated.map_or(Self::Unstated, |(_, unit)| unit)
    }
}

/// Returns whether the call time has a name whose counterpart is the time of a response.
fn names_request(name: &str) -> bool {
    matches!(strip_time_suffixes(&normalize_name(name)), "invoke" | "invoked" | "invocation" | "request")
}
