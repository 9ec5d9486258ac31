//! Identifies the run of a cluster, and tests that its seed replays.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use anachron_trace::Fingerprint;
use toml::Value;

use super::{Cluster, ClusterRun, Error};
use crate::artefact::sha256;
use crate::sweeps::{FileHashes, RunIdentity, hash_file};

/// The result of running a seed more than once.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Repetition {
    Same,
    /// The runs differ. The text describes the first difference, if it is known.
    Different(Option<String>),
}

impl Cluster {
    /// Returns the hashes of the scripts that the file names, and of any other file that it names in `$CLUSTER_DIR`.
    pub(super) fn scripts(&self) -> FileHashes {
        let file = &self.file;
        let mut pending: Vec<&Value> =
            file.table.iter().filter(|(key, _)| *key != "env").map(|(_, value)| value).collect();
        let mut lines: Vec<&str> = file.variables.values().map(String::as_str).collect();
        while let Some(value) = pending.pop() {
            match value {
                Value::String(text) => lines.push(text),
                Value::Array(values) => pending.extend(values),
                Value::Table(table) => pending.extend(table.values()),
                _ => {}
            }
        }
        let mut text = lines.join("\n").replace(['"', '\''], "").replace("${CLUSTER_DIR}", "$CLUSTER_DIR");
        // In reverse order, a name comes before its prefixes.
        for (name, value) in file.variables.iter().rev() {
            text = text.replace(&format!("${{{name}}}"), value).replace(&format!("${name}"), value);
        }
        let paths = text.split("$CLUSTER_DIR/").skip(1).filter_map(|rest| {
            rest.split(|c: char| c.is_whitespace() || ";&|<>()`,:".contains(c)).next().map(PathBuf::from)
        });
        FileHashes::of_scripts(
            &file.directory,
            paths.chain(file.client.python_file().map(PathBuf::from)),
            &text,
        )
    }
}

impl ClusterRun {
    /// Returns what identifies the run: the versions of the simulator, the scripts and binaries, and the fingerprint.
    pub fn identity(&self) -> RunIdentity {
        let mut files = self.binaries();
        files.extend(&self.cluster.scripts());
        RunIdentity::new(&files, self.fingerprint())
    }

    pub(super) fn binaries(&self) -> FileHashes {
        FileHashes::new(&self.cluster.file.directory, &self.outcome.binaries)
    }

    /// Returns a short hash of the executables, libraries and Java archives that the run has loaded. A replay is guaranteed to
    /// match only while they are unchanged.
    pub fn binaries_hash(&self) -> String {
        let mut hashes: Vec<String> =
            self.outcome.binaries.iter().filter_map(|path| hash_file(path)).collect();
        hashes.sort();
        hashes.dedup();
        sha256(hashes.concat().as_bytes())[..12].to_owned()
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
