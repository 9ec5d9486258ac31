//! The warnings that qualify the pass of a row, and that `--strict` rejects.
//!
//! Each has a name by which `allow_idle` accepts it, except for the warnings that a run was cut short or the sweep is unfinished.

use anachron_experiment::CUT_SHORT;
use anachron_experiment::assess::{Severity, UNANSWERED};
use anachron_history::describe_unanswered;
use anachron_report::number::{count, thousands};
use anachron_report::{Style, text};

use super::Row;
use crate::strategy::operation_coverage;

/// A reason to doubt a pass.
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub struct Warning {
    /// The problem.
    pub text: String,
    /// What to do about it. It may be empty.
    pub hint: String,
}

impl Warning {
    /// Returns a warning for each of a row's [`caveats`](Row::caveats).
    #[doc(hidden)]
    pub fn of_caveats(row: Row<'_>) -> Vec<Self> {
        row.caveats().iter().map(|caveat| Self::new(caveat, "")).collect()
    }

    pub(super) fn new(text: &str, hint: &str) -> Self {
        Self { text: text::sanitize(text, Style::default()), hint: text::sanitize(hint, Style::default()) }
    }
}

impl Row<'_> {
    /// Returns the warnings that are always printed.
    #[doc(hidden)]
    pub fn warnings(self) -> Vec<Warning> {
        let coverage = self.coverage();
        let mut found = coverage.warnings();
        found.retain(|warning| warning.name == CUT_SHORT || !self.accepts(&warning.name));
        let mut warnings: Vec<Warning> =
            found.iter().map(|warning| Warning::new(&warning.text, &warning.hint)).collect();

        // The totals of an earlier release have only the count.
        let cut_off = self.summary().cut_off;
        if cut_off > 0 && found.iter().all(|warning| warning.name != CUT_SHORT) {
            warnings.push(Warning::new(&format!("{} reached the step limit", count(cut_off, "run")), ""));
        }
        warnings.extend(self.unanswered_warning());
        warnings.extend(self.partial_warning());

        if self.header().modes().is_some() && self.severity() < Severity::Failure {
            for (name, text) in operation_coverage::failed_operations(coverage) {
                warnings.extend(self.named_warning(name, &text, "check that the strategy serves it"));
            }
            let unreached = coverage.unreached().collect::<Vec<_>>().join("; ");
            if !unreached.is_empty() && !coverage.notes_unreached_states() {
                let text = format!("no run reached: {unreached}");
                warnings.extend(self.named_warning("unreached-states", &text, "run more seeds"));
            }
        }
        warnings
    }

    /// Returns the reasons for which only `--strict` rejects the row.
    #[doc(hidden)]
    pub fn strict_warnings(self) -> Vec<Warning> {
        let summary = self.summary();
        let mut warnings = Vec::from_iter(self.unrecorded_warning());
        if self.tally().has_too_many_empty_runs(self.header(), true) {
            let text = format!(
                "{} of {} had no successful operation",
                thousands(summary.nothing_observed),
                count(summary.seeds, "run")
            );
            warnings.extend(self.named_warning(
                "empty-runs",
                &text,
                "use fewer faults, more nodes or more operations",
            ));
        }
        warnings
    }

    /// Returns a warning if some runs have no account of what they exercised.
    pub(super) fn unrecorded_warning(self) -> Option<Warning> {
        if self.coverage().runs() == self.summary().seeds {
            return None;
        }
        let text = "the file is from an earlier release, which did not record what each run exercised";
        self.named_warning("unrecorded-coverage", text, "run the sweep again, with `--replace`")
    }

    fn partial_warning(self) -> Option<Warning> {
        let header = self.header();
        if !header.is_partial {
            return None;
        }

        let finished = self.summary().seeds;
        let (seeds, limit) = if header.is_unlimited() {
            (count(finished, "seed"), " and `--time`")
        } else {
            (format!("{} of {}", thousands(finished), count(header.end_seed - header.first_seed, "seed")), "")
        };
        let text = format!("the sweep is unfinished, so the results cover only {seeds}");
        Some(Warning::new(&text, &format!("unless it is still running, continue it with `--resume`{limit}")))
    }

    fn accepts(self, name: &str) -> bool {
        self.header().accepted_warnings.contains(name)
    }

    /// Returns a warning whose hint ends with its name, unless the sweep accepts that.
    fn named_warning(self, name: &str, text: &str, remedy: &str) -> Option<Warning> {
        (!self.accepts(name))
            .then(|| Warning::new(text, &format!("{remedy}; or accept `{name}` in `allow_idle`")))
    }

    /// Returns the first seed with which a client received no response, although it does in another variant.
    pub(super) fn first_unanswered_seed(self) -> Option<u64> {
        self.milestones(&format!("{UNANSWERED}:")).map(|(_, seed)| seed).min()
    }

    fn unanswered_warning(self) -> Option<Warning> {
        let seed = self.first_unanswered_seed()?;
        let prefix = format!("{UNANSWERED}:");
        let clients = self.milestones(&prefix).filter(|&(_, first)| first == seed);
        let clients: Vec<String> = clients.map(|(client, _)| client.to_owned()).collect();
        let text = format!(
            "seed {seed}: {}; `run` fails on this, which occurs in {}",
            describe_unanswered(&clients),
            count(self.count(UNANSWERED), "run")
        );
        self.named_warning(UNANSWERED, &text, "if that is intended, declare it in `expect.available`")
    }
}

impl<'a> Row<'a> {
    /// Returns the rest of the name and the first seed of each milestone that starts with `prefix`.
    fn milestones(self, prefix: &str) -> impl Iterator<Item = (&'a str, u64)> {
        self.first_seeds().iter().filter_map(move |(name, &seed)| Some((name.strip_prefix(prefix)?, seed)))
    }
}
