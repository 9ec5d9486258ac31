//! Checks the other readings of a file whose fields are ambiguous.
//!
//! The reader assumes one meaning for each such field. If another meaning may change the verdict, the file is read and checked
//! again with it. A different verdict qualifies the headline and adds a warning, and a strict check then cannot pass.

use std::sync::Arc;
use std::time::Instant;

use anachron_history::format::{Ambiguities, Effect};
use anachron_report::text::sanitize;
use serde_json::json;

use super::input::Source;
use super::{Checker, Detail, Error, Input, Report, Style, Verdict};
use crate::stream::memory::can_copy;

const WARNING: &str = "the verdict depends on an ambiguous field";

/// The ambiguous fields of a file, and the means to read it again.
pub(super) struct Readings {
    ambiguities: Ambiguities,
    source: Option<Arc<Source>>,
}

/// The assumptions on which a verdict depends. It is empty if all readings agree.
#[derive(Clone, Default, Debug)]
pub(crate) struct Dependence {
    fields: Vec<String>,
    premises: Vec<String>,
    /// For each reading with another verdict, a sentence on the assumed one and a sentence on the other.
    choices: Vec<[String; 2]>,
}

impl Readings {
    pub(super) fn take(input: &mut Input) -> Self {
        Self { ambiguities: std::mem::take(&mut input.0.ambiguities), source: input.1.clone() }
    }

    /// Qualifies a report if another reading has another verdict.
    ///
    /// # Errors
    /// If the check is strict and would otherwise pass.
    pub(super) fn compare(&self, checker: &Checker, mut report: Report) -> Result<Report, Error> {
        let irrelevant = match report.verdict() {
            Verdict::Undecided => return Ok(report),
            Verdict::Violation => Effect::Stricter,
            Verdict::Pass | Verdict::Empty => Effect::Weaker,
        };
        let open = &self.ambiguities.open;
        let relevant: Vec<usize> =
            (0..open.len()).filter(|&index| open[index].effect != irrelevant).collect();
        let Some(source) = self.source.as_deref().filter(|_| !relevant.is_empty()) else { return Ok(report) };

        // Two fields may change the verdict only together, as when a write and the read that misses it both have a false flag.
        let mut trials: Vec<&[usize]> = relevant.chunks(1).collect();
        trials.extend((relevant.len() > 1).then_some(&*relevant));

        let start = Instant::now();
        let mut dependence = Dependence::default();
        for switched in trials {
            if switched.len() > 1 && !dependence.fields.is_empty() {
                break;
            }
            let mut checker = checker.clone();
            checker.limits.time =
                checker.limits.time.map(|time| time.saturating_sub(report.elapsed() + start.elapsed()));
            let other = if can_copy(report.history(), checker.limits.memory) {
                self.check(checker, source, switched)
            } else {
                Some(Verdict::Undecided)
            };
            if let Some(other) = other.filter(|&other| other != report.verdict()) {
                dependence.add(&self.ambiguities, switched, [report.verdict(), other]);
            }
        }

        if checker.read_options.strict && report.verdict() == Verdict::Pass {
            dependence.require_none()?;
        }
        let warnings =
            dependence.choices.iter().map(|[assumed, other]| format!("{WARNING}: {assumed}; {other}"));
        report.notes.extend(warnings);
        report.dependence = dependence;
        Ok(report)
    }

    /// Returns the verdict with the other meaning of the fields in `switched`, or `None` if the file then makes no sense.
    fn check(&self, checker: Checker, source: &Source, switched: &[usize]) -> Option<Verdict> {
        let checker = checker.certify(false).verify(false).all_levels(false).detail(Detail::Summary);
        let input = source.read(&self.ambiguities.options(&source.options, switched));
        match input.and_then(|input| checker.check_input(input)) {
            Ok(report) => Some(report.verdict()),
            Err(Error::Read { .. } | Error::TooLarge | Error::Unchecked(_)) => Some(Verdict::Undecided),
            Err(_) => None,
        }
    }
}

fn describe_choice(premises: &[String], verdict: Verdict, option: &str) -> String {
    let consequence = match verdict {
        Verdict::Pass => "passes",
        Verdict::Violation => "has a violation",
        Verdict::Undecided => "could not be decided",
        Verdict::Empty => "has no successful operations",
    };
    format!("if {}, the history {consequence} (pass {option})", premises.join(" and "))
}

impl Dependence {
    /// Records the `verdicts` with the assumed and with the other meaning of the fields in `switched`.
    fn add(&mut self, ambiguities: &Ambiguities, switched: &[usize], verdicts: [Verdict; 2]) {
        let (mut assumed, mut other) = (Vec::new(), Vec::new());
        for ambiguity in switched.iter().map(|&index| &ambiguities.open[index]) {
            assumed.push(ambiguity.assumed.premise.clone());
            other.push(ambiguity.other.premise.clone());
            if !self.fields.contains(&ambiguity.field) {
                self.fields.push(ambiguity.field.clone());
            }
        }
        self.choices.push([
            describe_choice(&assumed, verdicts[0], &ambiguities.names_option(&[])),
            describe_choice(&other, verdicts[1], &ambiguities.names_option(switched)),
        ]);
        self.premises.append(&mut assumed);
    }

    fn require_none(&self) -> Result<(), Error> {
        match self.choices.first() {
            Some([assumed, other]) => {
                Err(Error::Unchecked(format!("{WARNING}\nhint: {assumed}\nhint: {other}")))
            }
            None => Ok(()),
        }
    }

    /// Returns the words that continue a headline, which are empty if the verdict depends on no assumption.
    pub(crate) fn qualification(&self, style: Style) -> String {
        if self.premises.is_empty() {
            return String::new();
        }
        sanitize(&format!(", assuming that {}", self.premises.join(" and ")), style)
    }

    /// Returns a sentence that states the assumptions, if there are any.
    #[cfg(feature = "html")]
    pub(crate) fn sentence(&self) -> Option<String> {
        (!self.premises.is_empty())
            .then(|| format!("The verdict assumes that {}.", self.premises.join(" and ")))
    }

    /// Adds the fields to a JSON record, if there are any.
    pub(crate) fn add_to(&self, record: &mut serde_json::Value) {
        if !self.fields.is_empty() {
            record["ambiguous_fields"] = json!(self.fields);
        }
    }
}

impl Report {
    /// Fails if another reading of the file has another verdict.
    #[doc(hidden)]
    pub fn require_one_reading(&self) -> Result<(), Error> {
        self.dependence.require_none()
    }
}
