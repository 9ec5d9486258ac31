//! Identifies the run of a cluster, and tests that its seed replays.

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anachron_sweep::{FileHashes, RunIdentity, is_script};
use anachron_trace::Fingerprint;

use super::{ClusterRun, Error};

/// The result of running a seed more than once.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Repetition {
    Same,
    /// The runs differ. The text describes the first difference, if it is known.
    Different(Option<String>),
}

/// Returns the source of a cached Python module, which Python reads in its place, or else `path` itself.
fn source_file(path: &Path) -> PathBuf {
    let source = || {
        let cache = path.parent().filter(|parent| parent.ends_with("__pycache__"))?;
        let (module, _) = path.file_name()?.to_str()?.split_once('.')?;
        Some(cache.with_file_name(format!("{module}.py")))
    };
    source().unwrap_or_else(|| path.to_owned())
}

impl ClusterRun {
    /// Returns what identifies the run: the versions of the simulator, the files that it has read, and the fingerprint.
    pub fn identity(&self) -> RunIdentity {
        RunIdentity::new(&self.files(), self.fingerprint())
    }

    /// Returns the hashes of the binaries that the run has loaded, and of the test's own files among those that it has read.
    /// These are the files in the cluster's directory and its images, those that the cluster file names, and any other scripts except Python's
    /// installed modules.
    pub(super) fn files(&self) -> FileHashes {
        let (file, outcome) = (&self.cluster.file, &self.outcome);
        let (text, real) = (file.canonical_text(), file.directory.canonicalize());
        let is_own = |path: &PathBuf| {
            let is_installed = path.iter().any(|name| name.to_string_lossy().starts_with("python3"));
            path.starts_with(&file.directory)
                || file.images().any(|image| path.starts_with(image))
                || real.as_ref().is_ok_and(|real| path.starts_with(real))
                || path.to_str().is_some_and(|path| text.contains(path))
                || is_script(path) && !is_installed
        };
        // A file that the run changes is not one of its inputs.
        let reads = outcome.outside_reads.difference(&outcome.outside_writes).map(|path| source_file(path));
        FileHashes::new(&file.directory, reads.filter(is_own).chain(outcome.binaries.iter().cloned()))
    }

    /// Tests that the seed replays, by running it again unless an `earlier` run had the same fingerprint. If any of the runs
    /// differ, this one fails.
    ///
    /// # Errors
    /// Fails on an interrupt, or if the simulation cannot start.
    pub fn repeat(&mut self, earlier: Option<Fingerprint>, interrupted: &AtomicBool) -> Result<(), Error> {
        let second =
            if earlier == Some(self.fingerprint()) { Ok(None) } else { self.differing_rerun(interrupted) };
        self.repetition = Some(match second {
            Ok(None) if earlier.is_none_or(|earlier| earlier == self.fingerprint()) => Repetition::Same,
            Ok(second) => Repetition::Different(second.and_then(|second| self.first_difference(&second))),
            Err(error @ (Error::Interrupted | Error::Simulation(_))) => return Err(error),
            Err(error) => {
                let problem = error.to_string();
                Repetition::Different(problem.lines().next().map(|line| format!("  second run: {line}\n")))
            }
        });
        Ok(())
    }

    /// Returns whether the seed replays, or `None` if it has not been [repeated](Self::repeat).
    pub fn is_deterministic(&self) -> Option<bool> {
        self.repetition.as_ref().map(|repetition| *repetition == Repetition::Same)
    }

    /// Describes the failure to replay, if there is one.
    pub(super) fn nondeterminism(&self) -> Option<String> {
        let Some(Repetition::Different(difference)) = &self.repetition else { return None };
        let difference =
            difference.as_ref().map(|lines| format!("; the first difference is:\n{}", lines.trim_end()));
        Some(format!("two runs of seed {} differed{}", self.seed, difference.unwrap_or_default()))
    }
}
