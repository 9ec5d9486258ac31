//! The warnings that qualify the pass of a row, and that `--strict` rejects.
//!
//! Each has a name by which `allow_idle` accepts it. Three doubts could change the result, and are therefore failures: a false
//! statement in a script, a run that was cut short, and an unfinished sweep. The last two cannot be accepted.

use anachron_findings::{CUT_SHORT, CoverageWarning, Findings, Problem, Severity, UNANSWERED, judge};
use anachron_history::describe_unanswered;
use anachron_report::notice::{Failure, Level, Notice};
use anachron_report::number::{count, thousands};
use anachron_run_output::notices::{self, of_warning};

use super::Row;
use crate::coverage_text;

impl Row<'_> {
    /// Returns the reasons to doubt a pass.
    pub(super) fn warnings(self) -> Vec<Notice> {
        self.coverage_warnings().into_iter().chain(self.empty_runs_warning()).collect()
    }

    /// Returns the doubts about the row's coverage. If the same clock skew acts on another variant, then this one's immunity is a
    /// result of the sweep, and not a flaw.
    pub(super) fn doubts(self) -> Vec<CoverageWarning> {
        let mut doubts = self.coverage().warnings();
        doubts.retain(|doubt| {
            let mut peers = self.results.rows().filter(|row| row.parameters() == self.parameters());
            !(doubt.is_immunity && peers.any(|row| row.coverage().has_exercised(&doubt.name)))
        });
        doubts
    }

    /// Returns the `coverage` object of the row's summary.
    pub(super) fn coverage_json(self) -> serde_json::Value {
        let mut coverage = self.coverage().to_json();
        coverage["warnings"] = serde_json::json!(self.doubts());
        coverage
    }

    /// Returns the warnings about what the runs have exercised.
    pub(super) fn coverage_warnings(self) -> Vec<Notice> {
        let (coverage, policy) = (self.coverage(), self.header().policy());
        let mut found = self.doubts();
        // A run has failed or passed when it ended, so `merge` cannot accept a failure afterwards.
        found.retain(|warning| {
            warning.name == CUT_SHORT
                || judge(&Findings::of(warning.problem), policy) > Severity::Pass
                || !self.accepts(&warning.name)
        });
        let mut warnings: Vec<Notice> =
            found.iter().map(|warning| of_warning(coverage, warning, policy)).collect();

        // Totals that do not record coverage have only the count.
        let cut_off = self.summary().cut_off;
        if cut_off > 0 && found.iter().all(|warning| warning.name != CUT_SHORT) {
            let severity = judge(&Findings::of([Problem::CutShort]), policy);
            let level = notices::failure(severity).map_or(Level::Warning, Level::Failure);
            let text = format!("{} reached the step limit", count(cut_off, "run"));
            warnings.push(Notice::new(level, CUT_SHORT, text));
        }
        warnings.extend(self.unanswered_warning());
        warnings.extend(self.unfinished_failure());
        warnings.extend(self.unrecorded_warning());

        if self.header().campaign.is_some() && self.severity() < Severity::Failure {
            for (name, text) in coverage_text::failed_operations(coverage) {
                if let Some(mut warning) =
                    self.named_warning(name, &text, "check that the strategy serves it")
                {
                    "not-exercised".clone_into(&mut warning.code);
                    warnings.push(warning);
                }
            }
            let unreached = coverage.unreached().collect::<Vec<_>>().join("; ");
            if !unreached.is_empty() && !coverage.notes_unreached_states() {
                let text = format!("no run reached: {unreached}");
                warnings.extend(self.named_warning("unreached-states", &text, "run more seeds"));
            }
        }
        warnings
    }

    /// Returns a warning if the policy tolerates the runs without a successful operation, but would not under `--strict`.
    pub(super) fn empty_runs_warning(self) -> Option<Notice> {
        if !self.tally().has_too_many_empty_runs(self.header(), true) || self.severity() != Severity::Pass {
            return None;
        }
        self.named_warning(
            "empty-runs",
            &self.describe_empty_runs(),
            "use fewer faults, more nodes or more operations",
        )
    }

    /// Returns a warning if some runs have no account of what they exercised.
    fn unrecorded_warning(self) -> Option<Notice> {
        if self.coverage().runs() == self.summary().seeds {
            return None;
        }
        let text = "some runs have no record of what they exercised";
        self.named_warning(
            "unrecorded-coverage",
            text,
            "if an earlier release saved them, run the sweep again with `--replace`",
        )
    }

    fn unfinished_failure(self) -> Option<Notice> {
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
        let hint = format!("unless it is still running, continue it with `--resume`{limit}");
        Some(Notice::failure(Failure::Undecided, "unfinished", text).with_hint(hint))
    }

    fn accepts(self, name: &str) -> bool {
        self.header().accepted_warnings.contains(name)
    }

    /// Returns a warning whose hint ends with its name, unless the sweep accepts that.
    fn named_warning(self, name: &str, text: &str, remedy: &str) -> Option<Notice> {
        (!self.accepts(name)).then(|| {
            Notice::warning(name, text).with_hint(format!("{remedy}; or accept `{name}` in `allow_idle`"))
        })
    }

    /// Returns the first seed with which a client received no response, although it does in another variant.
    pub(super) fn first_unanswered_seed(self) -> Option<u64> {
        self.milestones(&format!("{UNANSWERED}:")).map(|(_, seed)| seed).min()
    }

    fn unanswered_warning(self) -> Option<Notice> {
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
