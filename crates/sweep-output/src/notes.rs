//! The notes on a row of a sweep, which say what its figures and its pass do not cover.
//!
//! ```text
//! note: abd: out of time after 310 of 1,000 seeds; the results cover only those seeds
//! note: not tested, because no run had any: crashes, pauses
//! ```
//!
//! The first kind is part of the result's text. The second follows it, and only matters if no bug was found.

use anachron_findings::{CoverageWarning, Severity};
use anachron_report::notice::{Level, Notice, Shown};
use anachron_report::number::{count, thousands};
use anachron_run_output::notices::of_coverage;

use super::metrics::missing;
use super::{FALLBACKS, Row};

/// The count of the runs in which exactly one node was ever the leader.
pub const ONE_LEADER: &str = "one leader";

fn in_result(code: &str, text: impl Into<String>) -> Notice {
    Notice::note(code, text).shown(Shown::InResult)
}

impl Row<'_> {
    /// Returns the notes on the row's figures, and on the failures that no guarantee forbids.
    pub(super) fn notes(self) -> Vec<Notice> {
        let mut notes = Vec::new();
        for (label, runs) in self.excused() {
            notes.push(in_result("excused", format!("excused in {}: {label}", count(runs, "run"))));
        }
        if self.summary().all_runs_identical() {
            notes.push(in_result(
                "identical-runs",
                "every seed produced the same run, so no rate is estimated",
            ));
        }
        notes.extend(self.metric_notes());
        if self.count(FALLBACKS) > 0 {
            let runs = count(self.count(FALLBACKS), "run");
            let text = format!(
                "{runs} used the classic generator, because the strategy rejected the generated scenario"
            );
            notes.push(in_result("fallback-scenarios", text));
        }
        if self.summary().nothing_observed > 0 && self.empty_runs_warning().is_none() {
            // Some of the runs that a search draws are expected to have too many faults.
            let shown = if self.header().checks_guarantees() { Shown::IfVerbose } else { Shown::InResult };
            notes.push(Notice::note("empty-runs", self.describe_empty_runs()).shown(shown));
        }
        notes.extend(self.unfinished_note());

        let observations =
            self.search_notes().into_iter().filter(|note| self.coverage().is_observation(note));
        notes.extend(observations.map(|note| of_coverage(self.coverage(), &note, Level::Note)));
        notes
    }

    /// Returns a note for each reason why the statistics could mislead.
    pub(super) fn metric_notes(self) -> Vec<Notice> {
        let header = self.header();
        let sums = &self.tally().metrics;
        let mut notes = Vec::new();
        let omissions = sums.omissions(&header.metrics).into_iter();
        notes.extend(omissions.map(|omission| in_result(omission.omitted.code(), omission.text)));
        notes.extend(
            sums.named_caveats(&header.metrics).into_iter().map(|(code, text)| in_result(code, text)),
        );
        notes.extend(missing::notes(self));
        if !self.summary().all_runs_identical()
            && let Some(text) = sums.interval_caveat(&header.metrics)
        {
            // The table marks these percentiles.
            notes.push(Notice::note("doubtful-percentiles", text).shown(Shown::IfVerbose));
        }

        if let Some(baseline) = self.baseline() {
            let text = sums.comparison_caveat(&baseline.tally().metrics, &header.metrics);
            notes.extend(text.map(|text| in_result("unequal-periods", text)));
            if header.is_unpaired {
                let text = "the baseline was chosen after the sweep, so the differences are not paired by seed and their \
                            intervals may be wider than necessary";
                // The table has differences only on request.
                let shown = if header.baseline.is_empty() { Shown::IfVerbose } else { Shown::InResult };
                notes.push(Notice::note("unpaired", text).shown(shown));
            }
        }

        let revised = header.metrics_revised_since(header.metric_version).join(", ");
        if !revised.is_empty() {
            let text = format!(
                "an earlier release measured {revised}, under definitions that have since been corrected"
            );
            notes.push(in_result("revised-metrics", text));
        }
        notes
    }

    pub(super) fn describe_empty_runs(self) -> String {
        let runs = count(self.summary().nothing_observed, "run");
        let first = self.first_empty_seed().map(|seed| format!(", starting with seed {seed}"));
        format!("{runs} had no successful operations to check{}", first.unwrap_or_default())
    }

    /// Returns a note if the sweep has stopped before its last seed. A merge of such a sweep has a failure instead.
    pub(super) fn unfinished_note(self) -> Option<Notice> {
        let results = self.results;
        let seeds = results.seeds();
        let total = seeds.end - seeds.start;
        let done = self.summary().seeds;
        if results.is_complete() || done >= total || seeds.end == u64::MAX || self.header().is_partial {
            return None;
        }
        let reason = if results.is_interrupted() { "interrupted" } else { "out of time" };
        let text = format!(
            "{reason} after {} of {}; the results cover only those seeds",
            thousands(done),
            count(total, "seed")
        );
        Some(in_result("unfinished", text))
    }

    /// Returns the notes on what the runs have not tested, the most important first.
    pub(super) fn untested(self) -> Vec<Notice> {
        let mut notes = Vec::new();
        if self.severity() == Severity::Pass && self.coverage().has_faults() {
            notes.extend(self.one_leader_note());
        }
        for note in self.search_notes().iter().filter(|note| !self.coverage().is_observation(note)) {
            let shown =
                if self.coverage().follows_from_options(note) { Shown::IfVerbose } else { Shown::Always };
            notes.push(of_coverage(self.coverage(), note, Level::Note).shown(shown));
        }
        notes
    }

    /// Returns the notes of a search, unless it has found a bug.
    fn search_notes(self) -> Vec<CoverageWarning> {
        if self.broken() == 0 { self.coverage().notes() } else { Vec::new() }
    }

    fn one_leader_note(self) -> Option<Notice> {
        if self.count(ONE_LEADER) < self.summary().seeds {
            return None;
        }
        let text = "not tested: a change of leader, because the first leader was never replaced in any run";
        // A measurement has the environment that its question needs.
        let shown = if self.header().metrics.is_empty() { Shown::Always } else { Shown::IfVerbose };
        Some(Notice::note("no-leader-change", text).shown(shown))
    }
}
