//! Confirms that the results in a sweep file still apply, by running some of its seeds again.

use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use anachron_checker::VerdictKind;
use anachron_experiment::assess::Severity;
use anachron_experiment::sweep::in_batches;
use anachron_files::display_path;
use anachron_report::notice::Notice;
use anachron_report::number::count;
use anachron_trace::Fingerprint;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::file::StoredSweep;
use super::provenance::FileHashes;
use super::tally::Tally;
use super::{Entry, Error, Limits, Mismatch};

/// The number of a row's first seeds of which its totals keep a [`Sample`].
pub(super) const SAMPLES: usize = 16;

/// The time after which a file of the same build is trusted, once its failures and one seed of each row have recurred.
pub(super) const CONFIRMATION_TIME: Duration = Duration::from_millis(500);

/// The programs that a sweep tests.
#[allow(missing_docs)] // the names document the fields
pub struct Programs {
    /// The directory to which their paths are relative.
    pub directory: PathBuf,
    /// The scripts, if they are known before a run has read them.
    pub scripts: Option<FileHashes>,
    pub repeatability: Repeatability,
}

/// Whether two runs of one seed must be the same.
#[derive(Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs)] // the names document the variants
pub enum Repeatability {
    Required,
    /// The programs may be nondeterministic.
    Optional,
    /// The programs run in real time.
    Impossible,
}

/// What a file records of one run: part of its fingerprint, and whether it failed. Either may be unknown.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Sample(Option<u32>, Option<bool>);

impl Sample {
    pub(super) fn new(fingerprint: Option<Fingerprint>, has_failed: Option<bool>) -> Self {
        Self(fingerprint.and_then(|fingerprint| u32::try_from(fingerprint.0 >> 96).ok()), has_failed)
    }

    pub(super) fn of(entry: &Entry) -> Self {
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

    pub(super) fn agrees_with(self, Self(other_fingerprint, other_has_failed): Self) -> bool {
        let Self(fingerprint, has_failed) = self;
        fingerprint.zip(other_fingerprint).is_none_or(|(own, other)| own == other)
            && has_failed.zip(other_has_failed).is_none_or(|(own, other)| own == other)
    }
}

/// A run that a sweep file records.
#[derive(Clone, Copy)]
pub(super) struct SavedRun {
    row: usize,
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
    pub(super) fn failures(row: usize, tally: &Tally) -> Vec<Self> {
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
    pub(super) fn first(row: usize, first_seed: u64, tally: &Tally) -> Vec<Self> {
        let seeds = first_seed..=u64::MAX;
        seeds
            .zip(&tally.samples)
            .map(|(seed, &sample)| Self { row, seed, sample, has_cause: false })
            .collect()
    }

    fn matches(self, entry: &Entry) -> bool {
        self.sample.agrees_with(Sample::of(entry)) && (!self.has_cause || entry.severity > Severity::Empty)
    }
}

/// Results that were loaded from a file, and are not confirmed until some of their seeds have run again.
pub(super) struct Loaded {
    path: PathBuf,
    /// The runs to repeat, of which all but the first `required` are skipped once time is up.
    runs: Vec<SavedRun>,
    required: usize,
    binaries: FileHashes,
    repeatability: Repeatability,
    /// The notes on what was loaded, if that is worth saying.
    pub(super) notices: Vec<Notice>,
}

impl Loaded {
    /// Plans to confirm a sweep of strategies. Returns `None` if the file has no results.
    pub(super) fn of_strategies(stored: &StoredSweep, build: Option<&str>) -> Option<Self> {
        let header = &stored.header;
        let tallies = &stored.progress.as_ref()?.tallies;
        let mut runs = Vec::new();
        let mut optional = Vec::new();
        for (row, tally) in tallies.iter().enumerate() {
            let mut first = SavedRun::first(row, header.first_seed, tally).into_iter();
            runs.extend(first.next());
            runs.extend(SavedRun::failures(row, tally));
            optional.extend(first);
        }
        anachron_sorted::by_key(&mut optional, |run| run.seed);

        let is_same_build = header.build.as_deref() == build;
        // A program is slow, and the header has its hashes.
        let required = runs.len() + if is_same_build || header.host.is_some() { 0 } else { optional.len() };
        runs.extend(optional);
        let note = (!is_same_build).then(|| {
            let text = format!(
                "`{}` is from {}; a sample of its seeds runs again, which cannot show that all the others still apply",
                display_path(&stored.path),
                describe_build(header.build.as_deref())
            );
            Notice::note("other-build", text)
                .with_hint("if a strategy has changed, start over with `--out` and `--replace`")
        });
        tallies.iter().any(|tally| tally.summary.seeds > 0).then(|| Self {
            path: stored.path.clone(),
            runs,
            required,
            binaries: FileHashes::default(),
            repeatability: if header.host.is_some() {
                Repeatability::Optional
            } else {
                Repeatability::Required
            },
            notices: Vec::from_iter(note),
        })
    }

    /// Plans to confirm a search by `test` or `cluster`. Returns `None` if the file has no results, and fails if a file that they
    /// depend on has changed.
    pub(super) fn of_programs(stored: &StoredSweep, programs: &Programs) -> Result<Option<Self>, Error> {
        let tally = stored.progress.as_ref().map(|progress| &progress.tallies[0]);
        let Some(tally) = tally.filter(|tally| tally.summary.seeds > 0) else { return Ok(None) };
        let (path, repeatability) = (stored.path.clone(), programs.repeatability);
        if let Some(file) = tally.binaries.changed_file(&programs.directory) {
            return Err(Error::ResumeMismatch { path, mismatch: Mismatch::Program(file) });
        }
        let run = stored.first_run().map_err(Error::reading(&path))?;
        let run = run.filter(|_| repeatability != Repeatability::Impossible);
        let (name, runs) = (display_path(&path), count(tally.summary.seeds, "run"));
        let rerun = run.map(|run| format!("; running seed {} again to confirm them", run.seed));
        let mut notices = vec![Notice::note(
            "loaded-runs",
            format!("loaded {runs} from `{name}`{}", rerun.unwrap_or_default()),
        )];
        if stored.header.host.is_none() {
            let text = format!(
                "`{name}` is from an earlier build, which did not record the programs or the version of the host simulation"
            );
            let hint = "if either has changed, start over with `--out` and `--replace`";
            notices.push(Notice::note("other-build", text).with_hint(hint));
        }
        let runs = Vec::from_iter(run);
        Ok(Some(Self {
            path,
            required: runs.len(),
            runs,
            binaries: tally.binaries.clone(),
            repeatability,
            notices,
        }))
    }

    /// Runs the saved seeds again. Returns false if `run` gives no result, as after an interrupt.
    pub(super) fn confirm(
        &self,
        run: &(dyn Fn(usize, u64) -> Option<Entry> + Sync),
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> Result<bool, Error> {
        let start = Instant::now();
        let work = |index: u64| {
            let index = usize::try_from(index).ok()?;
            if index >= self.required && start.elapsed() > CONFIRMATION_TIME {
                return Some(Ok(()));
            }
            self.repeat(self.runs[index], run)
        };
        let mut confirmed = 0;
        let mut result = Ok(());
        in_batches(1, 0..self.runs.len() as u64, limits.threads, interrupted, &work, &mut |repeated| {
            confirmed += 1;
            result = repeated;
            if result.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        result.map_err(|mismatch| Error::ResumeMismatch { path: self.path.clone(), mismatch })?;
        Ok(confirmed == self.runs.len())
    }

    fn repeat(
        &self,
        saved: SavedRun,
        run: &dyn Fn(usize, u64) -> Option<Entry>,
    ) -> Option<Result<(), Mismatch>> {
        let entry = run(saved.row, saved.seed)?;
        if let Some(file) = entry.binaries.conflict(&self.binaries) {
            return Some(Err(Mismatch::Program(file)));
        }
        // A different run of a nondeterministic program does not show that the program has changed.
        let is_confirmed = saved.matches(&entry)
            || self.repeatability == Repeatability::Optional
                && run(saved.row, saved.seed)?.fingerprint != entry.fingerprint;
        Some(if is_confirmed { Ok(()) } else { Err(Mismatch::Run(saved.seed)) })
    }
}

/// Returns a noun phrase for the build that a header names.
pub(super) fn describe_build(build: Option<&str>) -> String {
    build.map_or("a build that it does not name".to_owned(), |build| {
        format!("build {}", display_path(build.as_ref()))
    })
}
