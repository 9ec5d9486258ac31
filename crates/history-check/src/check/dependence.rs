//! The doubts about how a history was read, on which its verdict depends.
//!
//! A file may allow two readings with different verdicts: `"ok":false` may be a timeout or a missing key, a failed
//! compare-and-set may or may not have seen the value, and equal timestamps may or may not be ordered. Whatever finds such a
//! doubt records it in a [`Dependence`], which words it for every output:
//!
//! ```text
//! ✓ LINEARIZABLE, assuming that a client's operations with equal timestamps may be concurrent
//! note: client A called `read()` (operation 2) at the timestamp at which its `write(2)` (operation 1) returned. …
//! ```

use anachron_checker::CheckOptions;
use anachron_formats::Ambiguities;
use anachron_history::History;
use anachron_report::notice::{Level, Notice};
use anachron_vocabulary::Diagnostic;
use serde_json::json;

use super::{Error, OperationId, Setting, Syntax, Verdict};

/// The assumptions on which a verdict depends. It is empty if all readings agree.
#[derive(Clone, Default, Debug)]
pub(crate) struct Dependence {
    /// The paths of the ambiguous fields.
    pub(super) fields: Vec<String>,
    /// A clause for each assumption that the headline must state.
    pub(super) premises: Vec<String>,
    /// What the other readings give. A strict check rejects only an ambiguous field, so the other doubts are notes.
    pub(super) notices: Vec<Notice>,
}

/// What is known about the other reading of a history that has passed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OtherReading {
    Violates,
    Undecided,
}

impl Dependence {
    /// Records the `verdicts` with the assumed and with the other meaning of the fields in `switched`.
    pub(super) fn add_fields(
        &mut self,
        ambiguities: &Ambiguities,
        switched: &[usize],
        verdicts: [Verdict; 2],
    ) {
        let (mut fields, mut assumed, mut other) = (Vec::new(), Vec::new(), Vec::new());
        for ambiguity in switched.iter().map(|&index| &ambiguities.open[index]) {
            fields.push(ambiguity.field.as_str());
            assumed.push(ambiguity.assumed.premise.clone());
            other.push(ambiguity.other.premise.clone());
            if !self.fields.contains(&ambiguity.field) {
                self.fields.push(ambiguity.field.clone());
            }
        }
        fields.dedup();

        let text = format!("the verdict depends on an ambiguous field, `{}`", fields.join("` and `"));
        let choices = [
            describe_choice(&assumed, verdicts[0], &ambiguities.names_option(&[])),
            describe_choice(&other, verdicts[1], &ambiguities.names_option(switched)),
        ];
        self.notices.push(Notice::warning("ambiguous-field", text).with_hint(choices.join("\n")));
        self.premises.append(&mut assumed);
    }

    /// Records that a pass needs the compare-and-sets that failed without a reason to have observed nothing.
    pub(super) fn add_failed_cas(&mut self, other: OtherReading, syntax: Syntax) {
        let premise = "a compare-and-set that failed without a reason was not executed";
        let (consequence, purpose) = match other {
            OtherReading::Violates => ("the history is not linearizable", "see the counterexample"),
            OtherReading::Undecided => {
                ("there is too little memory to decide the history", "check only that case")
            }
        };
        let text = format!(
            "a compare-and-set that failed without a reason is treated as not executed. If such a failure means that the \
             value did not match, {consequence}"
        );
        let hint = format!("use {} to {purpose}", syntax.quote(Setting::FailedCas, "observed"));
        self.notices.push(Notice::note("failed-cas", text).with_hint(hint));
        self.premises.push(premise.to_owned());
    }

    /// Records that a certificate holds only if those compare-and-sets did observe a value.
    pub(super) fn add_observed_cas(&mut self) {
        let premise = "each `cas` that failed without a reason found a different value";
        let text =
            format!("the certificate was made with `--failed-cas observed`: it assumes that {premise}");
        self.notices.push(Notice::note("failed-cas", text));
        self.premises.push(premise.to_owned());
    }

    /// Records that a linearization reverses two operations of a client, the first of which returned when the second was called.
    pub(super) fn add_equal_timestamps(
        &mut self,
        history: &History,
        options: &CheckOptions,
        ([first, second], other): ([OperationId; 2], OtherReading),
        syntax: Syntax,
    ) {
        let consequence = match other {
            OtherReading::Violates => {
                "The history is linearizable only if such operations are treated as concurrent"
            }
            OtherReading::Undecided => {
                "The linearization treats them as concurrent and reverses them, and whether another one keeps every client's order is undecided"
            }
        };
        let text = format!(
            "client {} called {} at the timestamp at which its {} returned. {consequence}",
            history.client_name(history.record(first).client),
            describe_operation(history, second),
            describe_operation(history, first),
        );

        let mut hint = "record with a finer clock".to_owned();
        // The weaker levels cannot be checked without an initial value.
        if !options.any_initial {
            hint = format!(
                "{hint}, or use {} to check sequential consistency",
                syntax.quote(Setting::AllLevels, "")
            );
        }
        self.notices.push(Notice::note("equal-timestamps", text).with_hint(hint));
        self.premises.push("a client's operations with equal timestamps may be concurrent".to_owned());
    }

    /// Records that the search for failed compare-and-sets and equal timestamps that matter did not finish.
    pub(super) fn add_untested(&mut self) {
        let text = "time ran out while testing whether the verdict depends on failed compare-and-sets or equal timestamps";
        self.notices.push(Notice::note("out-of-time", text));
    }

    /// Fails if there is a doubt that a strict check rejects.
    pub(super) fn require_no_warning(&self) -> Result<(), Error> {
        let warning = self.notices.iter().find(|notice| notice.level == Level::Warning);
        warning.map_or(Ok(()), |warning| {
            Err(Error::Unchecked(
                Diagnostic::new(&warning.text).with_hints(warning.hint.lines().map(str::to_owned)),
            ))
        })
    }

    /// Returns the words that continue a headline, which are empty if the verdict depends on no assumption.
    pub(super) fn qualification(&self) -> String {
        if self.premises.is_empty() {
            return String::new();
        }
        format!(", assuming that {}", self.premises.join(" and "))
    }

    /// Adds the fields and the premises to a JSON record, if there are any.
    pub(super) fn add_to(&self, record: &mut serde_json::Value) {
        if !self.premises.is_empty() {
            record["assumptions"] = json!(self.premises);
        }
        if !self.fields.is_empty() {
            record["ambiguous_fields"] = json!(self.fields);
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

fn describe_operation(history: &History, id: OperationId) -> String {
    let operation = &history.record(id).operation;
    format!("`{}{}` (operation {})", operation.name(), operation.format_arguments(ToString::to_string), id.0)
}
