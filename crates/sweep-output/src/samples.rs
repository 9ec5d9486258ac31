//! What a sweep file records of single runs, so that they can be repeated to confirm it.

use anachron_checker::VerdictKind;
use anachron_findings::Severity;
use anachron_trace::Fingerprint;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::RunRecord;
use super::tally::Tally;

/// The number of a row's first seeds of which its totals keep a [`Sample`].
pub(super) const SAMPLES: usize = 16;

/// What a file records of one run: part of its fingerprint, and whether it failed. Either may be unknown.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Sample(Option<u32>, Option<bool>);

impl Sample {
    /// Creates the sample of a run, of which either part may be unknown.
    pub fn new(fingerprint: Option<Fingerprint>, has_failed: Option<bool>) -> Self {
        Self(fingerprint.and_then(|fingerprint| u32::try_from(fingerprint.0 >> 96).ok()), has_failed)
    }

    pub(super) fn of(entry: &RunRecord) -> Self {
        let has_failed = entry.has_run_failure() || entry.verdict_kind() == VerdictKind::NotLinearizable;
        // An undecided verdict depends on the speed of the machine.
        Self::new(
            Some(entry.fingerprint),
            (entry.verdict_kind() != VerdictKind::Undecided).then_some(has_failed),
        )
    }

    /// Makes it unknown whether a run that passed had an anomaly.
    pub(super) fn forget_pass(&mut self) {
        self.1 = self.1.filter(|&has_failed| has_failed);
    }

    /// Returns whether the parts that both samples know are equal.
    pub fn agrees_with(self, Self(other_fingerprint, other_has_failed): Self) -> bool {
        let Self(fingerprint, has_failed) = self;
        fingerprint.zip(other_fingerprint).is_none_or(|(own, other)| own == other)
            && has_failed.zip(other_has_failed).is_none_or(|(own, other)| own == other)
    }
}

/// A run that a sweep file records.
#[derive(Clone, Copy)]
#[allow(missing_docs)] // the names document the fields
pub struct SavedRun {
    pub row: usize,
    pub seed: u64,
    pub sample: Sample,
    /// Whether the run is the first of its cause.
    has_cause: bool,
}

impl SavedRun {
    /// Reads a record of kind `seed`, or a CSV row that was converted to an object of strings, as a run of the first row.
    pub(super) fn from_record(record: &Json) -> Option<Self> {
        let (seed, verdict, troubles) = (&record["seed"], record["verdict"].as_str()?, &record["troubles"]);
        let has_troubles = troubles.as_array().map_or(troubles != "", |troubles| !troubles.is_empty());
        let has_failed = (verdict != VerdictKind::Undecided.name())
            .then_some(has_troubles || verdict == VerdictKind::NotLinearizable.name());
        Some(Self {
            row: 0,
            seed: seed.as_u64().or_else(|| seed.as_str()?.parse().ok())?,
            sample: Sample::new(Some(record["fingerprint"].as_str()?.parse().ok()?), has_failed),
            has_cause: false,
        })
    }

    /// Returns the first run of each kind of failure in a row.
    pub fn failures(row: usize, tally: &Tally) -> Vec<Self> {
        let [_, violation, failure, ..] = tally.examples;
        let mut runs = Vec::new();
        for example @ (seed, fingerprint) in tally.examples.into_iter().flatten() {
            let has_failed = [violation, failure].contains(&Some(example)).then_some(true);
            runs.push(Self {
                row,
                seed,
                sample: Sample::new(Some(fingerprint), has_failed),
                has_cause: false,
            });
        }
        let seeds = tally.causes.values().map(|&(_, seed)| seed);
        for seed in seeds.filter(|&seed| tally.summary.first_undecided != Some(seed)) {
            runs.push(Self { row, seed, sample: Sample::new(None, None), has_cause: true });
        }
        runs.dedup_by_key(|run| (run.seed, run.has_cause));
        runs
    }

    /// Returns the first runs of a row.
    pub fn first(row: usize, first_seed: u64, tally: &Tally) -> Vec<Self> {
        let seeds = first_seed..=u64::MAX;
        seeds
            .zip(&tally.samples)
            .map(|(seed, &sample)| Self { row, seed, sample, has_cause: false })
            .collect()
    }

    /// Returns whether a new run of the seed confirms this one.
    pub fn matches(self, entry: &RunRecord) -> bool {
        self.sample.agrees_with(Sample::of(entry)) && (!self.has_cause || entry.severity > Severity::Empty)
    }
}
