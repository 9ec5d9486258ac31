//! The totals of a sweep, row by row.

use std::ops::Range;
use std::path::Path;

use anachron_checker::VerdictKind;
use anachron_findings::{Coverage, DETERMINISM, Severity, TEST_ERROR};
use anachron_trace::Fingerprint;
use anachron_vocabulary::VirtualDuration;
use serde_json::{Map, Value as Json};

use super::fields::COLUMN_COUNTS;
use super::file::StoredSweep;
use super::header::{Case, Header};
use super::metrics::{Estimate, Statistic, anomalies};
use super::report::SeedMap;
use super::tally::{BROKEN_GUARANTEE, EMPTY_RUN, SavedCase, Tally};
use super::{Criterion, Error, RunIdentity, RunRecord, StopAt, Summary, records};

/// The progress and running totals of a sweep.
#[derive(Clone, PartialEq, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Progress {
    pub is_complete: bool,
    pub next_seed: u64,
    /// One tally per case, in the order of the header.
    pub tallies: Vec<Tally>,
}

/// The totals of a complete or partial sweep.
#[derive(Clone, Debug)]
pub struct Results {
    #[doc(hidden)] // only for `anachron-sweep`
    pub header: Header,
    #[doc(hidden)] // only for `anachron-sweep`
    pub progress: Progress,
    /// For each row, the index of the row that it is compared with.
    pub(super) baselines: Vec<usize>,
    #[doc(hidden)] // only for `anachron-sweep`
    pub replay_commands: Vec<String>,
    /// The row of each replay command.
    pub(super) rows_of_commands: Vec<usize>,
    #[doc(hidden)] // only for `anachron-sweep`
    pub is_out_of_time: bool,
    /// Whether the summary has the columns of a campaign of modes, which a merge of its file lacks.
    pub shows_modes: bool,
    /// The results by seed, if a report needs them.
    #[doc(hidden)] // only for `anachron-sweep`
    pub seed_map: Option<SeedMap>,
}

impl Results {
    #[doc(hidden)] // only for `anachron-sweep`
    pub fn new(header: Header, progress: Option<Progress>) -> Result<Self, Error> {
        let progress = progress.unwrap_or_else(|| Progress {
            is_complete: false,
            next_seed: header.first_seed,
            tallies: vec![Tally::default(); header.cases.len()],
        });
        Ok(Self {
            baselines: header.baselines()?,
            header,
            progress,
            replay_commands: Vec::new(),
            rows_of_commands: Vec::new(),
            is_out_of_time: false,
            shows_modes: false,
            seed_map: None,
        })
    }

    /// Reads a sweep file. For an unfinished sweep, the results are those of its last checkpoint.
    ///
    /// # Errors
    /// Fails if the file is missing, is not a sweep file, or does not match its checksums.
    pub fn open(path: impl AsRef<Path>) -> Result<Self, Error> {
        let stored = StoredSweep::open(path.as_ref())?;
        match stored.corruption {
            Some(reason) => Err(Error::Invalid { path: stored.path, reason: reason.into() }),
            None => Self::new(stored.header, stored.progress),
        }
    }

    /// Adds the runs of one seed to the tallies of their `rows`.
    #[doc(hidden)] // only for `anachron-sweep`
    pub fn add_seed(&mut self, rows: &Range<usize>, entries: &[RunRecord]) {
        let Self { header, progress, baselines, .. } = self;
        for (row, entry) in rows.clone().zip(entries) {
            let tally = &mut progress.tallies[row];
            tally.add(entry, header);
            if baselines[row] != row && !header.metrics.is_empty() && !header.is_unpaired {
                tally.pairs.add(&entry.metrics, &entries[baselines[row]].metrics);
            }
        }
        progress.next_seed += 1;
        progress.is_complete = entries.iter().any(|entry| ends_sweep(entry, header));
    }

    /// Returns what is required of each run.
    pub fn criterion(&self) -> Criterion {
        self.header.criterion
    }

    /// Returns the ID of the scenario.
    pub fn scenario(&self) -> &str {
        &self.header.scenario
    }

    /// Returns the seeds of this sweep or shard, including those that have not run.
    pub fn seeds(&self) -> Range<u64> {
        self.header.seeds()
    }

    /// Returns the number of runs so far, over all rows.
    pub fn runs(&self) -> u64 {
        self.rows().map(|row| row.summary().seeds).sum()
    }

    /// Returns whether the sweep has reached its last seed or its stop condition.
    pub fn is_complete(&self) -> bool {
        self.progress.is_complete
    }

    /// Returns whether the sweep ended before it was complete and before its time was up.
    pub fn is_interrupted(&self) -> bool {
        !self.is_complete() && !self.is_out_of_time && !self.header.is_partial
    }

    /// Returns the first seed that gave two different runs. The sweep of a cluster repeats its first seed and each failing one.
    pub fn nondeterministic_seed(&self) -> Option<u64> {
        self.rows().filter_map(|row| Some(row.summary().troubles.get(DETERMINISM)?.1)).min()
    }

    /// Returns whether the first failure of a cluster's search is that its servers or its client did not run properly.
    pub fn has_broken_test(&self) -> bool {
        self.rows().any(|row| {
            let broken = row.summary().troubles.get(TEST_ERROR).map(|(_, seed, _)| *seed);
            broken.is_some() && broken == row.first_failure().map(|(seed, _)| seed)
        })
    }

    /// Returns the most severe result of any run. An interrupted sweep, and the merge of an unfinished one, is at best
    /// undecided.
    pub fn status(&self) -> Severity {
        let least = match self.runs() {
            _ if self.is_interrupted() || self.header.is_partial => Severity::Undecided,
            0 => Severity::Empty,
            _ => Severity::Pass,
        };
        self.rows().map(Row::severity).fold(least, Ord::max)
    }

    /// Returns the kinds of fault in the runs, such as `partition, crash` or `none`. A slash separates those of different rows.
    /// Returns `None` if they are not recorded.
    pub fn faults(&self) -> Option<String> {
        let mut rows: Vec<String> = Vec::new();
        for kinds in &self.header.faults {
            let kinds = if kinds.is_empty() { "none".to_owned() } else { kinds.join(", ") };
            if !rows.contains(&kinds) {
                rows.push(kinds);
            }
        }
        // The header may come from an untrusted file.
        (!rows.is_empty())
            .then(|| anachron_report::text::sanitize(&rows.join(" / "), anachron_report::Style::default()))
    }

    /// Like [`faults`](Self::faults), but returns `None` if the rows have different kinds.
    pub(super) fn common_faults(&self) -> Option<String> {
        let are_common = self.header.faults.windows(2).all(|pair| pair[0] == pair[1]);
        if are_common { self.faults() } else { None }
    }

    /// Returns whether every run has an account of what it exercised, and no row has a [warning](Coverage::warnings).
    pub fn is_fully_exercised(&self) -> bool {
        self.rows().all(|row| row.coverage_warnings().is_empty())
    }

    /// Returns the identity of a run of a node program or a cluster, if its seed is the first with its cause.
    pub fn identity(&self, seed: u64) -> Option<RunIdentity> {
        self.progress.tallies.iter().find_map(|tally| {
            let (cause, _) = tally.causes.iter().find(|(_, (_, first))| *first == seed)?;
            tally.identities.get(cause)?.parse().ok()
        })
    }

    /// Returns the path at which the search of a cluster has saved a run.
    pub fn saved_file(&self, seed: u64) -> Option<&Path> {
        self.saved_cases().find(|case| case.number == seed).map(|case| Path::new(&case.file))
    }

    /// Returns the saved cases of all rows.
    pub fn saved_cases(&self) -> impl Iterator<Item = &SavedCase> {
        self.progress.tallies.iter().flat_map(|tally| &tally.saved)
    }

    /// Returns whether this is one shard of a larger sweep.
    pub fn is_shard(&self) -> bool {
        self.header.shard.is_some()
    }

    /// Returns the expected verdict, if one was specified.
    pub fn expectation(&self) -> Option<&str> {
        self.header.expect.as_deref()
    }

    /// Returns the bugs that were injected into every variant.
    pub fn injected_bugs(&self) -> &[String] {
        &self.header.injected_bugs
    }

    /// Returns the variant and the values that select the row with which each row is compared.
    pub fn baseline(&self) -> &[String] {
        &self.header.baseline
    }

    /// Returns the names of the statistics that a row may have.
    pub fn statistic_names(&self) -> &[String] {
        &self.header.statistics
    }

    /// Returns a copy that reports and plots only these metrics. Any percentile of a collected distribution can be named.
    /// So can a count of runs, such as `violations` or `failed`, which then appears in tables and plots.
    /// An empty list, like `all`, selects what the sweep selected.
    ///
    /// # Errors
    /// Fails if the sweep did not collect one of them.
    pub fn with_metrics(&self, names: &[String]) -> Result<Self, Error> {
        let mut results = self.clone();
        if !names.is_empty() {
            (results.header.metrics, results.header.statistics) = super::metrics::select_saved(self, names)?;
        }
        Ok(results)
    }

    /// Returns the rows, of which there is at least one. The rows of a variant are adjacent.
    pub fn rows(&self) -> impl ExactSizeIterator<Item = Row<'_>> {
        (0..self.header.cases.len()).map(|index| Row { results: self, index })
    }

    /// Returns the [`Row::max_wait`] of all rows, unless the sweep varies it.
    pub(super) fn shared_max_wait(&self) -> Option<VirtualDuration> {
        let first = self.rows().find_map(Row::max_wait)?;
        self.rows().filter_map(Row::max_wait).all(|other| other == first).then_some(first)
    }

    /// Returns the distinct variants, in order.
    pub fn variants(&self) -> Vec<&str> {
        let mut variants: Vec<&str> = self.rows().map(Row::variant).collect();
        variants.dedup();
        variants
    }

    /// Returns, for each variant that had a problem, a shell command that replays one such run. The list is empty unless these
    /// results come from a sweep that has just run.
    pub fn replay_commands(&self) -> &[String] {
        &self.replay_commands
    }

    /// Returns the first of the [`replay_commands`](Self::replay_commands) whose row does not pass.
    pub fn first_failing_command(&self) -> Option<&str> {
        let mut commands = self.rows_of_commands.iter().zip(&self.replay_commands);
        let failing = commands.find(|&(&index, _)| Row { results: self, index }.severity() != Severity::Pass);
        failing.map(|(_, command)| command.as_str())
    }
}

fn ends_sweep(entry: &RunRecord, header: &Header) -> bool {
    match header.stop_at {
        Some(StopAt::Violation) => entry.verdict_kind() == VerdictKind::NotLinearizable,
        Some(StopAt::Failure) => entry.severity > Severity::Empty || entry.cause.is_some(),
        Some(StopAt::BrokenGuarantee) => entry.cause.is_some(),
        None => false,
    }
}

/// The results of one variant at one combination of parameter values.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Row<'a> {
    pub results: &'a Results,
    pub index: usize,
}

impl<'a> Row<'a> {
    #[doc(hidden)] // only for `anachron-sweep`
    pub fn case(self) -> &'a Case {
        &self.results.header.cases[self.index]
    }

    #[doc(hidden)] // only for `anachron-sweep`
    pub fn tally(self) -> &'a Tally {
        &self.results.progress.tallies[self.index]
    }

    #[doc(hidden)] // only for `anachron-sweep`
    pub fn header(self) -> &'a Header {
        &self.results.header
    }

    /// Returns the most severe result of any run.
    pub fn severity(self) -> Severity {
        self.tally().severity(self.header())
    }

    /// Returns the name of the variant.
    pub fn variant(self) -> &'a str {
        &self.case().variant
    }

    /// Returns the value of each varied field, by path.
    pub fn parameters(self) -> &'a Map<String, Json> {
        &self.case().parameters
    }

    /// Returns a short name that is safe to display, such as `raft latency=5ms`.
    pub fn label(self) -> String {
        self.case().label()
    }

    /// Returns the counts of verdicts and of run failures, such as invariant violations.
    pub fn summary(self) -> &'a Summary {
        &self.tally().summary
    }

    /// Returns the number of runs that had a run failure, such as a violated invariant, or no successful operations.
    pub fn failed(self) -> u64 {
        let Summary { seeds, unsound, nothing_observed, .. } = *self.summary();
        // If a file does not record the overlap, the sum may exceed the number of runs.
        unsound.saturating_add(nothing_observed).saturating_sub(self.tally().failed_and_vacuous).min(seeds)
    }

    /// Returns the number of runs that broke a guarantee of their own configuration, which need not include linearizability.
    /// Only a campaign and a sweep with `--chaos` check that.
    pub fn broken_guarantees(self) -> Option<u64> {
        self.header().checks_guarantees().then(|| self.count(BROKEN_GUARANTEE))
    }

    /// Returns the number of runs of a campaign or a chaos sweep that broke a guarantee.
    pub(super) fn broken(self) -> u64 {
        self.count(BROKEN_GUARANTEE)
    }

    /// Returns the number of runs that are not linearizable.
    pub(super) fn not_linearizable(self) -> u64 {
        self.summary().violations
    }

    /// Returns the number of runs for which linearizability or the mode's guarantee is undecided.
    pub fn undecided(self) -> u64 {
        self.summary().undecided
    }

    /// Returns the states of interest that the runs of a chaos sweep reached, each with its number of runs.
    pub(super) fn states(self) -> impl Iterator<Item = (&'a str, u64)> {
        let counts = self.tally().counts.iter().map(|(name, &runs)| (name.as_str(), runs));
        counts.filter(move |&(name, _)| self.header().chaos.is_some() && !COLUMN_COUNTS.contains(&name))
    }

    /// Returns the first seed of a scenario with which no operation succeeded.
    pub(super) fn first_empty_seed(self) -> Option<u64> {
        self.first_seeds().get(EMPTY_RUN).copied()
    }

    /// Returns whether some runs had no successful operation, but too few to keep the row from passing.
    pub(super) fn has_few_empty_runs(self) -> bool {
        !self.tally().has_too_many_empty_runs(self.header(), false) && self.first_empty_seed().is_some()
    }

    /// Returns what the runs have exercised. It omits the runs of a file that does not record that.
    pub fn coverage(self) -> &'a Coverage {
        &self.tally().coverage
    }

    /// Returns the number of runs that were decided, but not with the expected verdict.
    pub fn unexpected(self) -> u64 {
        self.tally().unexpected
    }

    /// Returns the number of runs that were undecided although another verdict was expected.
    pub fn unconfirmed(self) -> u64 {
        self.tally().unconfirmed
    }

    /// Returns each cause of a run that did not pass, with its number of runs and its first seed, in seed order. For the sweep
    /// of a scenario, the list is empty and the [`summary`](Self::summary) has the groups.
    pub fn causes(self) -> Vec<(&'a str, u64, u64)> {
        let mut causes: Vec<_> =
            self.tally().causes.iter().map(|(cause, &(runs, seed))| (&**cause, runs, seed)).collect();
        anachron_sorted::by_key(&mut causes, |&(.., seed)| seed);
        causes
    }

    /// Returns each kind of finding that a second run showed to be a false alarm, with its number of runs.
    pub fn excused(self) -> impl Iterator<Item = (&'a str, u64)> {
        self.tally().excused.iter().map(|(label, &runs)| (&**label, runs))
    }

    /// Returns the sums of the [`counts`](super::RunRecord::counts) of the runs.
    pub fn counts(self) -> &'a std::collections::BTreeMap<String, u64> {
        &self.tally().counts
    }

    /// Returns the first seed of each of the runs' [`milestones`](super::RunRecord::milestones).
    pub fn first_seeds(self) -> &'a std::collections::BTreeMap<String, u64> {
        &self.tally().first_seeds
    }

    /// Returns the sum of one of the [`counts`](super::RunRecord::counts) of the runs.
    pub fn count(self, name: &str) -> u64 {
        self.tally().count(name)
    }

    /// Returns the first seed with which a replica panicked, and the panic's message.
    pub fn first_panic(self) -> Option<(u64, &'a str)> {
        let (_, seed, message) = self.summary().troubles.get(anachron_trace::PANIC_INVARIANT)?;
        Some((*seed, message))
    }

    /// Returns the first seed whose run did not have the expected verdict, including undecided runs. Returns `None`
    /// if no expected verdict was specified.
    pub(crate) fn first_unexpected_seed(self) -> Option<u64> {
        let [unexpected, ..] = self.tally().examples;
        unexpected.map(|(seed, _)| seed)
    }

    /// Returns the seed and fingerprint of the first run that had a problem: an unexpected verdict, a violation, a run
    /// failure, an undecided verdict, or a lack of progress or convergence after healing.
    pub fn first_failure(self) -> Option<(u64, Fingerprint)> {
        self.tally().examples.into_iter().flatten().min_by_key(|(seed, _)| *seed)
    }

    /// Returns the statistics. They have no confidence intervals if every seed produced the same run.
    pub fn statistics(self) -> Vec<Statistic> {
        let mut statistics = self.tally().metrics.statistics(&self.header().metrics);
        if self.summary().all_runs_identical() {
            for statistic in &mut statistics {
                statistic.estimate = statistic.estimate.without_interval();
            }
        }
        statistics.extend(anomalies::statistics(self));
        statistics
    }

    /// Returns the statistics for tables and plots, in which a constant share has no interval.
    pub(super) fn displayed_statistics(self) -> Vec<Statistic> {
        let mut statistics = self.statistics();
        let hidden = anomalies::hidden(self.results);
        statistics.retain(|statistic| !hidden.contains(&&statistic.name));
        for statistic in statistics.iter_mut().filter(|it| self.tally().metrics.is_constant_share(&it.name)) {
            statistic.estimate = statistic.estimate.without_interval();
        }
        statistics
    }

    /// Returns a sentence for each reason why the statistics could mislead, such as overload or an unfinished election.
    pub fn caveats(self) -> Vec<String> {
        self.metric_notes().into_iter().map(|note| note.text).collect()
    }

    /// Returns the length from which a wait counts against `available`, if that metric is selected and the runs recorded it.
    pub fn max_wait(self) -> Option<VirtualDuration> {
        let is_selected = self.header().statistics.iter().any(|name| name.ends_with("available"));
        if is_selected { self.tally().metrics.max_wait() } else { None }
    }

    /// Returns the row that this row is compared with, or `None` if this row is its own baseline.
    pub fn baseline(self) -> Option<Self> {
        let index = self.results.baselines[self.index];
        (index != self.index).then_some(Self { index, ..self })
    }

    /// Returns this row's value of a statistic minus the baseline's, with runs paired by seed. Returns `None` if the
    /// row has no baseline or the difference cannot be estimated.
    pub fn difference(self, statistic: &str) -> Option<Estimate> {
        let (tally, baseline) = (self.tally(), self.baseline()?.tally());
        let difference = if self.header().is_unpaired {
            tally.metrics.unpaired_difference(statistic, &baseline.metrics)?
        } else {
            tally.pairs.difference(statistic, &tally.metrics, &baseline.metrics)?
        };
        let is_exact = tally.summary.all_runs_identical() && baseline.summary.all_runs_identical();
        Some(if is_exact { difference.without_interval() } else { difference })
    }

    /// Returns the row as a JSON Lines record of kind `sweep`.
    pub fn to_json(self) -> String {
        records::row_json(self)
    }
}
