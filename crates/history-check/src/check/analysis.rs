//! The individual steps of a check, for callers that already have a verdict, such as a simulated run.
//!
//! ```
//! # use anachron_history_check as anachron;
//! use std::sync::atomic::AtomicBool;
//!
//! use anachron::check::Limits;
//! use anachron::check::analysis::Deadline;
//!
//! let interrupt = AtomicBool::new(true);
//! assert!(Deadline::start(Limits::default(), &interrupt).has_passed());
//! ```
//!
//! All steps for one history share a [`Deadline`]. The steps expect a well-formed history whose operations the
//! model supports. To check any other history, use [`Checker`](super::Checker).

mod deadline;
mod evidence;
mod isolation;
mod isolation_text;
mod levels;

use std::borrow::Cow;
use std::collections::BTreeMap;

use anachron_checker::levels::State;
use anachron_checker::proof::{Flaw, Verifier};
use anachron_checker::{CheckOptions, HistoryVerdict, Limit};
use anachron_history::{Record, Timestamp};
use anachron_report::levels::LevelStatus;
use anachron_report::number::count;
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply};
pub use deadline::Deadline;
pub(crate) use deadline::OptionalChecks;
pub use evidence::Evidence;
pub(crate) use evidence::first_undecided;
pub use isolation::{Isolation, IsolationOptions};
pub use levels::{Levels, check_levels};
pub(crate) use levels::{check_levels_within, check_levels_without_search, orders};

use super::{Error, History, Setting, Style, Syntax, Value, VerdictKind};

/// Options for rendering a result as text.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wording {
    /// The width, character set and colours.
    pub style: Style,
    /// How hints refer to settings, for example as command-line flags or as method calls.
    pub syntax: Syntax,
    /// Whether a stopped search was ended by an interrupt rather than by the time limit.
    pub interrupted: bool,
}

impl Wording {
    /// Returns the name of the limit that ended a search, and advice on raising it. The advice may be empty.
    pub(crate) fn describe_limit(self, limit: Limit) -> (String, String) {
        let quote = |setting, value| self.syntax.quote(setting, value);
        match limit {
            Limit::Stopped if self.interrupted => ("an interrupt".to_owned(), String::new()),
            Limit::Stopped => (
                "the time limit".to_owned(),
                format!(
                    "a larger {}, such as {}",
                    quote(Setting::Budget, ""),
                    quote(Setting::Budget, "10min")
                ),
            ),
            Limit::Memory => (limit.to_string(), format!("a larger {}", quote(Setting::Memory, ""))),
            Limit::Configurations => (limit.to_string(), String::new()),
        }
    }

    /// Returns a phrase such as "stopped by the time limit; try a larger budget".
    pub(crate) fn stopped_by(self, limit: Limit) -> String {
        match self.describe_limit(limit) {
            (limit, advice) if advice.is_empty() => format!("stopped by {limit}"),
            (limit, advice) => format!("stopped by {limit}; try {advice}"),
        }
    }
}

/// The result of verifying the certificates of the decided objects. Some may have been skipped, but none was rejected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Verification {
    is_decided: bool,
    too_large: u64,
    out_of_time: u64,
    interrupted: bool,
}

impl Verification {
    /// Returns whether the history has a verdict and every certificate was verified.
    pub fn is_complete(self) -> bool {
        self.is_decided && self.too_large == 0 && self.out_of_time == 0
    }

    /// Returns messages that confirm the verification or state what it skipped.
    pub fn messages(self) -> Vec<String> {
        let skipped = |total, reason: &str| {
            (total > 0).then(|| format!("{} NOT verified because {reason}", count(total, "certificate")))
        };
        let messages = [
            self.is_complete().then(|| "certificates verified".to_owned()),
            skipped(self.out_of_time, if self.interrupted { "of an interrupt" } else { "of the time limit" }),
            skipped(self.too_large, "the counterexample is too large for the verifier"),
        ];
        messages.into_iter().flatten().collect()
    }
}

/// Verifies each decided object's certificate with code that is independent of the search.
///
/// # Errors
/// Returns [`Error::InvalidCertificate`] if the verifier rejects one.
pub fn verify_objects(
    history: &History,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    deadline: &Deadline<'_>,
) -> Result<Verification, Error> {
    let verifier = Verifier::new(history);
    let (mut too_large, mut out_of_time) = (0, 0);
    for subhistory in
        verdict.parts.iter().filter(|subhistory| subhistory.verdict.kind() != VerdictKind::Undecided)
    {
        if deadline.has_passed() {
            out_of_time += 1;
            continue;
        }
        match verifier.verify(options, subhistory) {
            Ok(()) => {}
            // The verifier's own limit neither confirms nor refutes the certificate.
            Err(Flaw::TooBig) => too_large += 1,
            Err(flaw) => {
                return Err(Error::InvalidCertificate {
                    key: history.key_name(subhistory.key).to_owned(),
                    flaw,
                });
            }
        }
    }
    let is_decided = verdict.kind() != VerdictKind::Undecided;
    Ok(Verification { is_decided, too_large, out_of_time, interrupted: deadline.is_interrupted() })
}

/// Prepends a write of each object's initial value, because history files have no field for per-object initial values.
pub fn with_initial_writes<'h>(history: &'h History, initial: &BTreeMap<Key, Value>) -> Cow<'h, History> {
    if initial.is_empty() {
        return Cow::Borrowed(history);
    }
    let mut history = history.clone();
    let client = ClientId(history.clients.intern("initial"));
    let start = -2 * i64::try_from(initial.len()).expect("a length fits in i64");
    let writes = initial.iter().zip((start..).step_by(2)).map(|((&key, value), call)| Record {
        client,
        key,
        operation: Operation::Write(value.clone()),
        call: Timestamp(call),
        end: Some(Timestamp(call + 1)),
        outcome: Outcome::Ok(Reply::Done),
    });
    history.records.splice(0..0, writes);
    Cow::Owned(history)
}

pub(super) fn level_status(state: State) -> LevelStatus {
    match state {
        State::Holds => LevelStatus::Holds,
        State::Violated => LevelStatus::Broken,
        State::Undecided => LevelStatus::Undecided,
        State::NotDefined => LevelStatus::NotDefined,
    }
}
