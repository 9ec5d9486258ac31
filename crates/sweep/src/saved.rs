//! Confirms that the results in a sweep file still apply, by running some of its seeds again.

use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use anachron_experiment::sweep::in_batches;
use anachron_files::display_path;
use anachron_report::notice::Notice;
use anachron_report::number::count;
use anachron_sweep_output::Error as ResultsError;
use anachron_sweep_output::file::StoredSweep;
use anachron_sweep_output::provenance::FileHashes;
use anachron_sweep_output::samples::SavedRun;

use super::{Error, Limits, Mismatch, RunRecord};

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
        let run = stored.first_run().map_err(ResultsError::reading(&path))?;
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
        run: &(dyn Fn(usize, u64) -> Option<RunRecord> + Sync),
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
        run: &dyn Fn(usize, u64) -> Option<RunRecord>,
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
