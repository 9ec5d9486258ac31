//! Checks the other readings of a file whose fields are ambiguous.
//!
//! The reader proposes the rules of a mapping for each meaning of such a field. The file is read and checked with those that may
//! change the verdict. If one does, there is no verdict:
//!
//! ```text
//! error: h.jsonl: the verdict depends on the meaning of `ok`
//! hint: if `ok` is the outcome of `read`, pass `--names read.false-means=unknown`
//! hint: if `ok` says whether `read` found a value, pass `--names read.false-means=absent`
//! ```

use std::fmt;
use std::sync::Arc;

use anachron_budget::clock::Instant;
use anachron_formats::{Ambiguity, Effect, Naming, ReadOptions, names_option};
use anachron_history::{History, Record};
use anachron_vocabulary::{Diagnostic, Outcome, Reply};

use super::input::Source;
use super::{Checker, Error, Input, Report, Value, Verdict};
use crate::stream::memory::can_copy;

/// The number of readings that are checked. If a file has more, the user must choose among them.
const MAX_READINGS: usize = 64;

/// The number of fields that one error asks about. It has a choice for each combination of their meanings.
const MAX_ASKED: usize = 3;

/// The fields on whose meaning a verdict depends, and the ways to read them.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Ambiguous {
    /// The paths of the fields.
    pub fields: Vec<String>,
    /// The readings, of which the user must declare one.
    pub choices: Vec<Choice>,
    /// Whether the readings are known to disagree. Otherwise, one of them could not be checked.
    pub is_confirmed: bool,
}

/// One reading of an [ambiguous](Ambiguous) file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Choice {
    /// A clause that states what the fields mean.
    pub premise: String,
    /// The rules that declare this, to be added to the [mapping](Checker::mapping).
    pub rules: String,
}

impl Ambiguous {
    pub(crate) fn new(ambiguities: &[Ambiguity], is_confirmed: bool) -> Self {
        let join = |first: &str, separator: &str, second: &str| {
            if first.is_empty() || second.is_empty() {
                [first, second].concat()
            } else {
                [first, separator, second].concat()
            }
        };
        let mut ambiguous = Self { fields: Vec::new(), choices: vec![Choice::default()], is_confirmed };
        for Ambiguity { field, assumed, other, .. } in ambiguities.iter().take(MAX_ASKED) {
            if !ambiguous.fields.contains(field) {
                ambiguous.fields.push(field.clone());
            }
            let extend = |choice: &Choice| {
                [assumed, other].map(|reading| Choice {
                    premise: join(&choice.premise, " and ", &reading.premise),
                    // A rule that only confirms a field gives way to an earlier choice of that field.
                    rules: Some(join(&choice.rules, ",", &reading.rules))
                        .filter(|rules| choice.rules.is_empty() || rules.parse::<Naming>().is_ok())
                        .unwrap_or_else(|| choice.rules.clone()),
                })
            };
            ambiguous.choices = ambiguous.choices.iter().flat_map(extend).collect();
        }
        ambiguous
    }

    /// Returns the problem, with a hint for each choice.
    pub fn diagnostic(&self) -> Diagnostic {
        let verb = if self.is_confirmed { "depends" } else { "may depend" };
        let hint = |choice: &Choice| format!("if {}, pass {}", choice.premise, names_option(&choice.rules));
        Diagnostic::new(format!("the verdict {verb} on the meaning of `{}`", self.fields.join("` and `")))
            .with_hints(self.choices.iter().map(hint))
    }
}

impl fmt::Display for Ambiguous {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.diagnostic().fmt(f)
    }
}

/// A way to read a file, and its result.
struct Checked {
    /// The fields that have their other meaning.
    switched: Vec<Ambiguity>,
    /// The fields that are still ambiguous then.
    open: Vec<Ambiguity>,
    report: Report,
}

/// A search for a reading of a file that has another verdict.
struct Search<'a> {
    checker: &'a Checker,
    source: &'a Source,
    start: Instant,
    /// The sorted rules of each reading that has been checked.
    tried: Vec<Vec<String>>,
}

/// Checks a history in each reading that may matter.
///
/// # Errors
/// Fails with [`Error::Ambiguous`] if the readings disagree.
pub(super) fn check_readings(checker: &Checker, mut input: Input) -> Result<Report, Error> {
    let (open, source) = (std::mem::take(&mut input.0.ambiguities.open), input.1.clone());
    let start = Instant::now();
    let result = checker.check_reading(input);
    let Some(source) = source.filter(|_| !open.is_empty()) else { return result };

    let mut search = Search { checker, source: &source, start, tried: Vec::new() };
    let first = match result {
        Ok(report) => Checked { switched: Vec::new(), open, report },
        // The model rules out this reading, as a counter does if a read returns a word.
        Err(error @ Error::Unsupported(_)) => {
            let mut others = open.chunks(1).chain([&*open]).map(|switched| search.check(switched));
            others.find_map(|other| other.ok().flatten()).ok_or(error)?
        }
        Err(error) => return Err(error),
    };
    search.compare(first)
}

impl Search<'_> {
    /// Checks the file with the other meaning of the fields in `switched`. Returns `None` if it then makes no sense.
    ///
    /// # Errors
    /// Fails if that reading has no verdict, which leaves open whether it matters.
    fn check(&self, switched: &[Ambiguity]) -> Result<Option<Checked>, Error> {
        let result = self.source.read(&options_with(&self.source.options, switched)).and_then(|mut input| {
            let mut open = std::mem::take(&mut input.0.ambiguities.open);
            open.retain(|field| switched.iter().all(|known| known.other.rules != field.other.rules));
            let report = self.checker.after(self.start.elapsed()).check_reading(input)?;
            Ok(Checked { switched: switched.to_vec(), open, report })
        });
        match result {
            Ok(checked) if checked.report.verdict() != Verdict::Undecided => Ok(Some(checked)),
            Ok(_) | Err(Error::Read { .. } | Error::TooLarge | Error::Unchecked(_)) => {
                Err(refuse(switched, false))
            }
            Err(_) => Ok(None),
        }
    }

    /// Requires every reading to have the verdict of the `first`, and returns a report whose evidence holds in all of them.
    fn compare(&mut self, first: Checked) -> Result<Report, Error> {
        let Checked { switched, open, report: mut best } = first;
        let (verdict, settled) = (best.verdict(), switched.len());
        if verdict == Verdict::Undecided {
            return Ok(best);
        }
        // More timeouts would make the history empty.
        let may_be_empty = verdict == Verdict::Pass && !has_nonzero_result(best.history());

        let mut pending = vec![(switched, open)];
        while let Some((switched, mut open)) = pending.pop() {
            open.retain(|field| may_be_empty || field.effect.may_change(verdict == Verdict::Violation));
            // The fields that can change the verdict in only one direction need one check, unless they contradict each other.
            let (mut singles, together): (Vec<_>, Vec<_>) = open.into_iter().partition(|field| {
                may_be_empty || matches!(field.effect, Effect::Either | Effect::Disruptive)
            });
            let mut steps = vec![together];
            while let Some(step) = steps.pop().or_else(|| singles.pop().map(|field| vec![field])) {
                let next = [&*switched, &*step].concat();
                if step.is_empty() || !self.is_new(&next) {
                    continue;
                }
                if self.tried.len() > MAX_READINGS || !can_copy(best.history(), self.checker.limits.memory) {
                    return Err(refuse(&step, false));
                }
                match self.check(&next)? {
                    Some(other) if other.report.verdict() != verdict => {
                        return Err(refuse(&self.minimize(next, settled, verdict)[settled..], true));
                    }
                    Some(other) => {
                        pending.push((other.switched, other.open));
                        // The weakest reading's counterexample, like the strictest one's linearization, also holds in the others.
                        let is_bound =
                            matches!(step[0].effect, Effect::Weaker | Effect::Stricter) && !may_be_empty;
                        if is_bound
                            && (verdict != Verdict::Violation
                                || other.report.counterexample() != best.counterexample())
                        {
                            best = other.report;
                        }
                    }
                    None if step.len() > 1 => singles.extend(step),
                    None => {}
                }
            }
        }
        Ok(best)
    }

    fn is_new(&mut self, switched: &[Ambiguity]) -> bool {
        let mut rules: Vec<String> = switched.iter().map(|field| field.other.rules.clone()).collect();
        anachron_sorted::ascending(&mut rules);
        let is_new = !self.tried.contains(&rules);
        self.tried.extend(is_new.then_some(rules));
        is_new
    }

    /// Drops the fields after the first `settled` ones without which the reading still has another verdict.
    fn minimize(&self, mut switched: Vec<Ambiguity>, settled: usize, verdict: Verdict) -> Vec<Ambiguity> {
        for index in (settled..switched.len()).rev() {
            let fewer = [&switched[..index], &switched[index + 1..]].concat();
            if fewer.len() > settled
                && matches!(self.check(&fewer), Ok(Some(other)) if other.report.verdict() != verdict)
            {
                switched = fewer;
            }
        }
        switched
    }
}

fn refuse(ambiguities: &[Ambiguity], is_confirmed: bool) -> Error {
    Error::Ambiguous(Ambiguous::new(ambiguities, is_confirmed))
}

fn options_with(original: &ReadOptions, switched: &[Ambiguity]) -> ReadOptions {
    switched.iter().fold(original.clone(), |options, field| field.other.options(&options))
}

/// Returns whether a result is more than what an unset response would have.
fn has_nonzero_result(history: &History) -> bool {
    let is_nonzero = |record: &Record| match &record.outcome {
        Outcome::Ok(Reply::Value(value)) => ![Value::Null, 0.into(), "".into()].contains(value),
        outcome => *outcome == Outcome::Ok(Reply::Answer(true)),
    };
    history.records.iter().any(is_nonzero)
}

/// Iterates over the readings of a file, other than `input`, that a certificate may be about.
pub(super) fn other_inputs(input: &Input) -> impl Iterator<Item = Input> + use<> {
    let (source, open): (Option<Arc<Source>>, _) = (input.1.clone(), input.0.ambiguities.open.clone());
    let subsets = 1..1_usize << open.len().min(MAX_READINGS.ilog2() as usize);
    subsets.filter_map(move |subset| {
        let chosen = open.iter().zip(0..usize::BITS).filter(|(_, bit)| subset >> bit & 1 == 1);
        let switched: Vec<Ambiguity> = chosen.map(|(field, _)| field.clone()).collect();
        let source = source.as_ref()?;
        source.read(&options_with(&source.options, &switched)).ok()
    })
}
