//! Runs a guided search as a sweep, and saves the runs that it names as cluster files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};

use anachron_cluster::guide::{Case, Guide, lookahead};

use super::{Cluster, ClusterRun, Error, RunOptions};
use crate::artefact::sha256;
use crate::output::{OutputFile, display_path};
use crate::sweeps::{self, Repeat, Results, Sweep};

/// For each cause of failure and each assertion, the first seed so far and its run.
type FirstRuns = BTreeMap<String, (u64, Arc<Case>)>;

/// The notable runs of a [guided sweep](Cluster::guided_sweep). Their seeds only number them, so a replay needs their files.
pub struct GuidedRuns {
    cluster: Cluster,
    first: Arc<Mutex<FirstRuns>>,
}

impl Cluster {
    /// Plans a [sweep](Self::sweep) in which most runs repeat an earlier one up to a rare event, and continue with new faults.
    ///
    /// The first seed determines the whole search, for any number of threads. A sweep that is loaded from a file runs its earlier
    /// seeds again, because the file does not hold what the search has learned.
    ///
    /// # Errors
    /// Fails as [`sweep`](Self::sweep) does, and if the file has no random faults.
    pub fn guided_sweep(&self, options: &sweeps::Options) -> Result<(Sweep, GuidedRuns), sweeps::Error> {
        let digest = sha256(format!("guided {}", self.digest()).as_bytes());
        let sweep = self.empty_sweep(&format!("{} (guided)", self.name()), &digest, options)?;
        let guide = Guide::new(&self.file, sweep.results().seeds().start).ok_or_else(|| {
            sweeps::Error::Syntax(format!(
                "`{}` has no random faults for a guided search to choose\nhint: list some in `faults`",
                display_path(&self.path)
            ))
        })?;
        let runs = GuidedRuns { cluster: self.clone(), first: Arc::default() };
        let (cluster, first) = (self.for_one_thread(options), Arc::clone(&runs.first));
        let is_saved = options.storage.path().is_some();
        let run = move |seed, repeat: Repeat, interrupted: &AtomicBool| {
            let case = Arc::new(guide.case(seed));
            let run_options = RunOptions { traces_files: true, ..RunOptions::default() };
            let result =
                ClusterRun::new(&cluster, case.plan.clone(), case.plan.seed(), &run_options, interrupted);
            match &result {
                Ok(run) => {
                    // A branch of a run that a known failure has ended would often end in the same way.
                    let has_failed = run.assess().has_failed() || run.known.has_ended_run;
                    guide.record(&case, Some(&run.outcome), &run.assertions.hits, has_failed);
                }
                Err(_) => guide.record(&case, None, &[], true),
            }
            let entry = super::run::sweep_entry(seed, result, repeat, is_saved, interrupted)?;
            let causes = entry.cause.iter().map(|cause| format!("cause {cause}"));
            let mut first = first.lock().unwrap_or_else(PoisonError::into_inner);
            for key in causes.chain(entry.milestones.iter().cloned()) {
                if first.get(&key).is_none_or(|(other, _)| seed < *other) {
                    first.insert(key, (seed, Arc::clone(&case)));
                }
            }
            Some(entry)
        };
        Ok((sweep.with_runner(Arc::new(run)).with_lookahead(lookahead), runs))
    }
}

impl GuidedRuns {
    /// Writes a cluster file for the first run with each cause of failure, and for the first with each assertion or known
    /// failure unless its seed replays it. Creates `directory` if there are any. Returns their paths by seed.
    ///
    /// # Errors
    /// Fails if a file cannot be written.
    pub fn save(&self, results: &Results, directory: &Path) -> Result<BTreeMap<u64, PathBuf>, Error> {
        let failures: BTreeSet<u64> =
            results.rows().flat_map(crate::sweeps::Row::causes).map(|(.., seed)| seed).collect();
        let others: BTreeSet<u64> =
            results.rows().flat_map(|row| row.first_seeds().values().copied()).collect();
        let first = self.first.lock().unwrap_or_else(PoisonError::into_inner);
        let is_needed = |(seed, case): &(u64, Arc<Case>)| {
            failures.contains(seed) || others.contains(seed) && case.is_branch()
        };
        let cases: BTreeMap<u64, Arc<Case>> = first.values().filter(|run| is_needed(run)).cloned().collect();
        let save = |(seed, case): (u64, Arc<Case>)| {
            let path = self.write(seed, &case, directory).map_err(|error| {
                Error::Invalid(format!("cannot save seed {seed} in `{}`: {error}", display_path(directory)))
            })?;
            Ok((seed, path))
        };
        cases.into_iter().map(save).collect()
    }

    fn write(&self, seed: u64, case: &Case, directory: &Path) -> Result<PathBuf, Box<dyn std::error::Error>> {
        fs::create_dir_all(directory)?;
        let (file, sibling) = (&self.cluster.file, directory.join("cluster.toml"));
        // A schedule cannot express every random fault that targets the leader.
        let text = if case.plan.targets_leader() && !case.is_branch() {
            file.with_seed(&case.plan, &sibling)?
        } else {
            file.with_plan(&case.plan, &sibling)?
        };
        // The hash keeps the files of different searches apart.
        let path =
            directory.join(format!("{}-{seed}-{}.toml", self.cluster.name(), &sha256(text.as_bytes())[..6]));
        OutputFile::open(&path)?.write(|file| file.write_all(text.as_bytes()))?;
        Ok(path)
    }
}
