//! Confirms that the results in the sweep file of a node program or a cluster still apply.

use std::path::PathBuf;

use anachron_checker::VerdictKind;
use anachron_report::number::count;
use anachron_trace::Fingerprint;
use serde_json::Value as Json;

use super::file::StoredSweep;
use super::provenance::FileHashes;
use super::{Entry, Error, Mismatch};
use crate::output::display_path;

/// The programs that a sweep tests.
#[cfg_attr(not(any(feature = "programs", feature = "clusters")), allow(dead_code))]
pub(crate) struct Programs {
    /// The directory to which their paths are relative.
    pub directory: PathBuf,
    /// The scripts, if they are known before a run has read them.
    pub scripts: Option<FileHashes>,
    pub repeatability: Repeatability,
}

/// Whether two runs of one seed must be the same.
#[derive(Clone, Copy, PartialEq, Eq)]
#[cfg_attr(not(all(feature = "programs", feature = "clusters")), allow(dead_code))]
pub(crate) enum Repeatability {
    Required,
    /// The programs may be nondeterministic.
    Optional,
    /// The programs run in real time.
    Impossible,
}

/// The first run that a sweep file records.
#[derive(Clone, Copy)]
pub(super) struct SavedRun {
    seed: u64,
    fingerprint: Fingerprint,
    /// `None` if the verdict was undecided, which depends on the speed of the machine.
    has_failed: Option<bool>,
}

impl SavedRun {
    /// Reads a record of kind `seed`, or a CSV row that was converted to an object of strings.
    pub(super) fn from_record(record: &Json) -> Option<Self> {
        let (seed, verdict, troubles) = (&record["seed"], record["verdict"].as_str()?, &record["troubles"]);
        let has_troubles = troubles.as_array().map_or(troubles != "", |troubles| !troubles.is_empty());
        Some(Self {
            seed: seed.as_u64().or_else(|| seed.as_str()?.parse().ok())?,
            fingerprint: record["fingerprint"].as_str()?.parse().ok()?,
            has_failed: (verdict != VerdictKind::Undecided.name())
                .then_some(has_troubles || verdict == VerdictKind::NotLinearizable.name()),
        })
    }

    fn matches(self, Entry { outcome, .. }: &Entry) -> bool {
        let has_failed = outcome.has_run_failure() || outcome.decision == VerdictKind::NotLinearizable;
        self.fingerprint == outcome.fingerprint
            && (outcome.decision == VerdictKind::Undecided
                || self.has_failed.is_none_or(|saved| saved == has_failed))
    }
}

/// Results that were loaded from a file, and are not confirmed until one of their seeds has run again.
pub(super) struct Loaded {
    path: PathBuf,
    run: Option<SavedRun>,
    binaries: FileHashes,
    repeatability: Repeatability,
    /// The message that says what was loaded.
    pub(super) note: String,
}

impl Loaded {
    /// Returns `None` if the file has no results. Fails if a file that they depend on has changed.
    pub(super) fn new(stored: &StoredSweep, programs: &Programs) -> Result<Option<Self>, Error> {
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
        let warning = stored.header.host.is_none().then(|| {
            format!(
                "\nwarning: `{name}` is from an earlier build, which did not record the programs or the version of the host simulation\n\
                 hint: if either has changed, start over with `--out` and `--replace`"
            )
        });
        let note = format!(
            "Loaded {runs} from `{name}`{}{}",
            rerun.unwrap_or_default(),
            warning.unwrap_or_default()
        );
        Ok(Some(Self { path, run, binaries: tally.binaries.clone(), repeatability, note }))
    }

    /// Runs the saved seed again. Returns false if `run` gives no result, as after an interrupt.
    pub(super) fn confirm(self, run: impl Fn(u64) -> Option<Entry>) -> Result<bool, Error> {
        let Some(saved) = self.run else { return Ok(true) };
        let Some(entry) = run(saved.seed) else { return Ok(false) };
        let refuse = |mismatch| Err(Error::ResumeMismatch { path: self.path.clone(), mismatch });
        if let Some(file) = entry.binaries.conflict(&self.binaries) {
            return refuse(Mismatch::Program(file));
        }
        if saved.matches(&entry) {
            return Ok(true);
        }
        if self.repeatability == Repeatability::Optional {
            // A different run of a nondeterministic program does not show that the program has changed.
            let Some(second) = run(saved.seed) else { return Ok(false) };
            if second.outcome.fingerprint != entry.outcome.fingerprint {
                return Ok(true);
            }
        }
        refuse(Mismatch::Run(saved.seed))
    }
}
