//! The running totals of one row, which can be merged across seeds and files.

use std::collections::{BTreeMap, BTreeSet};

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_findings::metrics::{Pairs, Sums};
use anachron_findings::{Coverage, Problem, SameRun, Severity, Summary, intern};
use anachron_scenario::Document;
use anachron_trace::Fingerprint;
use serde::{Deserialize, Serialize};

use super::criterion::Severities;
use super::file::parse_cause;
use super::header::Header;
use super::provenance::FileHashes;
use super::run_record::RunRecord;
use super::samples::{SAMPLES, Sample};

/// The milestone of a scenario's run in which no operation succeeded.
pub const EMPTY_RUN: &str = "no successful operation";

/// The count and the milestone of the runs in which a statement of a script is false.
pub const FALSE_STATEMENT: &str = "false statement";

/// The milestone of a run that has stopped at its step limit.
pub const STEP_LIMIT: &str = "step limit reached";

/// The count of the chaos runs that broke a guarantee of their own configuration.
pub const BROKEN_GUARANTEE: &str = "broken guarantee";

/// A run of a cluster that a search has saved as a file. It has all that is needed to write that file again.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SavedCase {
    /// The number of the run in its search.
    pub number: u64,
    /// The seed with which it ran.
    pub seed: u64,
    /// The `schedule` of a run whose faults are not those of its seed.
    pub schedule: Option<String>,
    /// The path of the file, on the machine that ran the search.
    pub file: String,
}

/// The totals of one row's runs.
#[derive(Clone, PartialEq, Default, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Tally {
    pub severities: Severities,
    /// The first runs, for confirming a saved sweep.
    pub samples: Vec<Sample>,
    pub summary: Summary,
    /// The number of runs that were decided, but not as expected.
    pub unexpected: u64,
    /// The number of runs that were undecided although another verdict was expected.
    pub unconfirmed: u64,
    /// The number of runs that had both a run failure and no successful operations.
    pub failed_and_vacuous: u64,
    /// The seed and fingerprint of the first run with each kind of problem, most severe first. See
    /// `Tally::add`.
    pub examples: [Option<(u64, Fingerprint)>; 6],
    pub metrics: Sums,
    pub coverage: Coverage,
    /// The metrics paired, seed by seed, with those of the baseline row.
    pub pairs: Pairs,
    /// The number of runs and the first seed of each [`RunRecord::cause`].
    pub causes: BTreeMap<String, (u64, u64)>,
    /// The causes whose runs were undecided or empty, and have not failed.
    pub inconclusive_causes: BTreeSet<String>,
    /// The number of runs for each of [`RunRecord::excused`].
    pub excused: BTreeMap<String, u64>,
    /// The sums of [`RunRecord::counts`].
    pub counts: BTreeMap<String, u64>,
    /// The first seed of each of [`RunRecord::milestones`].
    pub first_seeds: BTreeMap<String, u64>,
    /// The union of [`RunRecord::binaries`].
    pub binaries: FileHashes,
    /// The [`RunRecord::identity`] of the first seed of each cause, by cause.
    pub identities: BTreeMap<String, String>,
    /// The [`RunRecord::saved`] of the first seed of each cause and milestone.
    pub saved: Vec<SavedCase>,
    /// The [`RunRecord::scenario`] of each cause's first seed, and of the first violation, as JSON. A later release may draw others.
    pub scenarios: BTreeMap<u64, String>,
}

impl Tally {
    /// Returns the sum of one of the [`RunRecord::counts`].
    pub fn count(&self, name: &str) -> u64 {
        self.counts.get(name).copied().unwrap_or(0)
    }

    /// Counts the run of the next seed of a sweep.
    pub fn add(&mut self, entry: &RunRecord, header: &Header) {
        self.severities = self.severities.plus(Severities::of_run(entry.severity));
        // The searches of `test` and `cluster` record every run instead.
        if header.stated_criterion.is_some() {
            self.add_samples(&[Sample::of(entry)]);
        }
        self.add_totals(entry);

        let expectation = header.policy().expectation;
        let of_verdict = expectation.unwrap_or_default().severity(entry.verdict_kind(), entry.anomaly());
        let is_unexpected = expectation.is_some() && of_verdict != Severity::Pass;
        let is_undecided = entry.verdict_kind() == VerdictKind::Undecided;
        self.unexpected += u64::from(is_unexpected && !is_undecided);
        self.unconfirmed += u64::from(is_unexpected && is_undecided);
        let problems = [
            is_unexpected,
            entry.verdict_kind() == VerdictKind::NotLinearizable,
            entry.has_run_failure() || !entry.coverage.false_statements().is_empty(),
            is_undecided || entry.ending.is_cut_off,
            entry.ending.has_progressed == Some(false),
            entry.ending.has_converged == Some(false) && !entry.may_diverge,
        ];
        for (example, _) in self.examples.iter_mut().zip(problems).filter(|(_, occurred)| *occurred) {
            example.get_or_insert((entry.seed, entry.fingerprint));
        }
        if let Some(scenario) = entry.scenario.as_ref().filter(|_| self.is_first_failure(entry.seed))
            && let Ok(document) = Document::of_scenario(scenario)
        {
            self.scenarios.insert(entry.seed, document.fields().to_string());
        }
    }

    /// Adds a run to the totals that do not depend on a sweep's options.
    pub fn add_totals(&mut self, entry: &RunRecord) {
        let RunRecord { seed, cause, excused, counts, milestones, identity, saved, .. } = entry;
        self.binaries.extend(&entry.binaries);
        self.metrics.add(&entry.metrics);
        self.coverage.merge(&entry.coverage);
        if let Some(cause) = cause {
            if let Some(identity) = identity.as_ref().filter(|_| !self.causes.contains_key(cause)) {
                self.identities.insert(cause.clone(), identity.to_string());
            }
            self.causes.entry(cause.clone()).or_insert((0, *seed)).0 += 1;
            if !entry.assessment.has_failed() {
                self.inconclusive_causes.insert(cause.clone());
            }
        }
        for label in excused {
            *self.excused.entry(label.clone()).or_default() += 1;
        }
        for &(name, count) in counts.iter().filter(|(_, count)| *count > 0) {
            *self.counts.entry(name.to_owned()).or_default() += count;
        }
        for name in milestones {
            self.first_seeds.entry(name.clone()).or_insert(*seed);
        }
        self.keep_first_cases(saved.as_slice());
        self.summary.merge(&entry.summary());
        self.failed_and_vacuous += u64::from(entry.ending.is_empty && entry.has_run_failure());
    }

    /// Returns whether a seed is the first of its cause, or the first example of a problem.
    fn is_first_failure(&self, seed: u64) -> bool {
        self.causes.values().any(|&(_, first)| first == seed)
            || self.examples.iter().flatten().any(|&(first, _)| first == seed)
    }

    /// Adds the samples of the seeds that follow those counted so far.
    fn add_samples(&mut self, samples: &[Sample]) {
        if self.samples.len() as u64 == self.summary.seeds {
            self.samples.extend(samples.iter().take(SAMPLES.saturating_sub(self.samples.len())));
        }
    }

    fn keep_first_cases(&mut self, cases: &[SavedCase]) {
        for case in cases {
            let mut first = self.causes.values().map(|(_, seed)| seed).chain(self.first_seeds.values());
            if first.any(|&seed| seed == case.number) {
                self.saved.push(case.clone());
            }
        }
    }

    /// Adds the totals of `later`, whose seeds follow those of this tally.
    pub fn merge(&mut self, later: &Self) {
        self.severities = self.severities.plus(later.severities);
        self.add_samples(&later.samples);
        self.summary.merge(&later.summary);
        self.unexpected += later.unexpected;
        self.unconfirmed += later.unconfirmed;
        self.failed_and_vacuous += later.failed_and_vacuous;
        self.metrics.merge(&later.metrics);
        self.coverage.merge(&later.coverage);
        self.pairs.merge(&later.pairs);
        self.binaries.extend(&later.binaries);
        let first = later.identities.iter().filter(|(cause, _)| !self.causes.contains_key(*cause));
        self.identities.extend(first.map(|(cause, text)| (cause.clone(), text.clone())));
        for (cause, &(runs, first_seed)) in &later.causes {
            self.causes.entry(cause.clone()).or_insert((0, first_seed)).0 += runs;
        }
        self.inconclusive_causes.extend(later.inconclusive_causes.iter().cloned());
        for (sums, later) in [(&mut self.excused, &later.excused), (&mut self.counts, &later.counts)] {
            for (name, count) in later {
                *sums.entry(name.clone()).or_default() += count;
            }
        }
        for (name, &seed) in &later.first_seeds {
            self.first_seeds.entry(name.clone()).or_insert(seed);
        }
        self.keep_first_cases(&later.saved);
        for (example, later) in self.examples.iter_mut().zip(later.examples) {
            *example = example.or(later);
        }
        for (&seed, scenario) in &later.scenarios {
            if self.is_first_failure(seed) {
                self.scenarios.insert(seed, scenario.clone());
            }
        }
    }
}

/// A [`Tally`] in a sweep file. The serialized field names are part of the format.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct StoredTally {
    seeds: u64,
    violations: u64,
    undecided: u64,
    diverged: u64,
    /// The number of runs in which no probe operation succeeded after healing.
    stuck: u64,
    /// The number of runs that reached the step limit.
    #[serde(rename = "cut_off")]
    step_limit_reached: u64,
    /// The number of runs without successful operations.
    #[serde(rename = "nothing_observed")]
    vacuous: u64,
    /// The number of runs with a run failure, such as an invariant violation.
    #[serde(rename = "unsound")]
    failed_runs: u64,
    /// See [`Tally::unexpected`].
    #[serde(rename = "missed")]
    unexpected: u64,
    /// See [`Tally::unconfirmed`].
    #[serde(rename = "open")]
    unconfirmed: u64,
    first_violation: Option<u64>,
    first_undecided: Option<u64>,
    first_diverged: Option<u64>,
    first_stuck: Option<u64>,
    /// The number of operations in the smallest counterexample.
    #[serde(rename = "smallest_core")]
    smallest_counterexample: Option<usize>,
    /// The count and first seed of each anomaly.
    #[serde(rename = "kinds")]
    anomalies: BTreeMap<String, (u64, u64)>,
    /// The count, first seed and first message of each kind of run failure.
    #[serde(rename = "troubles")]
    failures: BTreeMap<String, (u64, u64, String)>,
    /// The fingerprint that all runs share, if any.
    same_run: Option<String>,
    /// See [`Tally::examples`].
    #[serde(rename = "worth_seeing")]
    examples: [Option<(u64, String)>; 6],
    #[serde(rename = "measures", default, skip_serializing_if = "is_default")]
    metrics: Sums,
    #[serde(default, skip_serializing_if = "is_default")]
    pairs: Pairs,
    #[serde(default, skip_serializing_if = "is_default")]
    causes: BTreeMap<String, (u64, u64)>,
    #[serde(default, skip_serializing_if = "is_default")]
    excused: BTreeMap<String, u64>,
    #[serde(default, skip_serializing_if = "is_default")]
    counts: BTreeMap<String, u64>,
    #[serde(default, skip_serializing_if = "is_default")]
    first_seeds: BTreeMap<String, u64>,
    #[serde(default, skip_serializing_if = "is_default")]
    binaries: FileHashes,
    #[serde(default, skip_serializing_if = "is_default")]
    identities: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "is_default")]
    coverage: Coverage,
    #[serde(default, skip_serializing_if = "is_default")]
    saved: Vec<SavedCase>,
    #[serde(default, skip_serializing_if = "is_default")]
    failed_and_vacuous: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub severities: Option<Severities>,
    #[serde(default, skip_serializing_if = "is_default")]
    samples: Vec<Sample>,
    #[serde(default, skip_serializing_if = "is_default")]
    scenarios: BTreeMap<u64, String>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl From<&Tally> for StoredTally {
    fn from(tally: &Tally) -> Self {
        let summary = &tally.summary;
        Self {
            seeds: summary.seeds,
            violations: summary.violations,
            undecided: summary.undecided,
            diverged: summary.diverged,
            stuck: summary.stuck,
            step_limit_reached: summary.cut_off,
            vacuous: summary.nothing_observed,
            failed_runs: summary.unsound,
            unexpected: tally.unexpected,
            unconfirmed: tally.unconfirmed,
            failed_and_vacuous: tally.failed_and_vacuous,
            first_violation: summary.first_violation,
            first_undecided: summary.first_undecided,
            first_diverged: summary.first_diverged,
            first_stuck: summary.first_stuck,
            smallest_counterexample: summary.smallest_core,
            anomalies: summary
                .kinds
                .iter()
                .map(|(kind, occurrences)| (kind.name().to_owned(), *occurrences))
                .collect(),
            failures: summary
                .troubles
                .iter()
                .map(|(&kind, occurrences)| (kind.to_owned(), occurrences.clone()))
                .collect(),
            same_run: match summary.same_run {
                SameRun::All(fingerprint) => Some(fingerprint.to_string()),
                SameRun::NoRun | SameRun::No => None,
            },
            examples: tally
                .examples
                .map(|example| example.map(|(seed, fingerprint)| (seed, fingerprint.to_string()))),
            metrics: tally.metrics.clone(),
            pairs: tally.pairs.clone(),
            causes: tally.causes.clone(),
            excused: tally.excused.clone(),
            counts: tally.counts.clone(),
            first_seeds: tally.first_seeds.clone(),
            binaries: tally.binaries.clone(),
            identities: tally.identities.clone(),
            coverage: tally.coverage.clone(),
            saved: tally.saved.clone(),
            severities: (summary.seeds > 0).then_some(tally.severities),
            samples: tally.samples.clone(),
            scenarios: tally.scenarios.clone(),
        }
    }
}

impl TryFrom<StoredTally> for Tally {
    type Error = String;

    fn try_from(stored: StoredTally) -> Result<Self, String> {
        if stored.violations.checked_add(stored.undecided).is_none_or(|sum| sum > stored.seeds) {
            return Err("there are more verdicts than seeds".to_owned());
        }
        let fingerprint = |text: &str| text.parse::<Fingerprint>().map_err(|error| error.to_string());
        let kinds = stored.anomalies.into_iter().map(|(name, occurrences)| {
            AnomalyKind::from_name(&name)
                .map(|kind| (kind, occurrences))
                .ok_or_else(|| format!("unknown anomaly `{name}`"))
        });
        let mut examples = [None; 6];
        for (example, stored) in examples.iter_mut().zip(stored.examples) {
            *example =
                stored.map(|(seed, text)| fingerprint(&text).map(|parsed| (seed, parsed))).transpose()?;
        }
        let summary = Summary {
            seeds: stored.seeds,
            violations: stored.violations,
            undecided: stored.undecided,
            diverged: stored.diverged,
            stuck: stored.stuck,
            cut_off: stored.step_limit_reached,
            nothing_observed: stored.vacuous,
            troubles: stored
                .failures
                .into_iter()
                .map(|(kind, occurrences)| (intern(kind), occurrences))
                .collect(),
            unsound: stored.failed_runs,
            first_violation: stored.first_violation,
            first_undecided: stored.first_undecided,
            first_diverged: stored.first_diverged,
            first_stuck: stored.first_stuck,
            smallest_core: stored.smallest_counterexample,
            kinds: kinds.collect::<Result<_, _>>()?,
            same_run: match (stored.seeds, stored.same_run) {
                (0, _) => SameRun::NoRun,
                (_, Some(text)) => SameRun::All(fingerprint(&text)?),
                (_, None) => SameRun::No,
            },
            interrupted: false,
        };
        let inconclusive = stored.causes.keys().filter(|cause| parse_cause(cause) != Problem::Failure);
        Ok(Self {
            summary,
            inconclusive_causes: inconclusive.cloned().collect(),
            unexpected: stored.unexpected,
            unconfirmed: stored.unconfirmed,
            failed_and_vacuous: stored.failed_and_vacuous,
            saved: stored.saved,
            severities: stored.severities.unwrap_or_default(),
            samples: stored.samples,
            scenarios: stored.scenarios,
            examples,
            metrics: stored.metrics,
            coverage: stored.coverage,
            pairs: stored.pairs,
            causes: stored.causes,
            excused: stored.excused,
            counts: stored.counts,
            first_seeds: stored.first_seeds,
            binaries: stored.binaries,
            identities: stored.identities,
        })
    }
}
