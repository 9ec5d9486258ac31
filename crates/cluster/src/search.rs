//! Runs a random or guided search as a sweep, and saves its notable runs as cluster files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};

use anachron_files::sha256::sha256;
use anachron_files::{display_path, write_numbered};
use anachron_sorted::SortedMap;
use anachron_sweep as sweeps;
use anachron_sweep::{Repeat, Results, SavedCase, Sweep};
use anachron_vocabulary::Diagnostic;

use super::{Cluster, ClusterRun, Error, RunOptions};
use crate::hosts::description::Plan;
use crate::hosts::guide::{Case, Guide, lookahead};

/// The notable runs of a [guided sweep](Cluster::search). Their seeds only number them, so a replay needs their files.
pub struct GuidedRuns {
    cluster: Cluster,
}

impl Cluster {
    /// Plans a [sweep](Self::sweep) that saves the first run with each cause of failure in `directory` as soon as it has found it.
    ///
    /// In a guided sweep, some runs repeat an earlier one up to a rare event, and continue with new faults. The first seed determines
    /// the whole search, for any number of threads. An unfinished one that is loaded from a file runs its earlier seeds again, because
    /// the file does not hold what the search has learned.
    ///
    /// # Errors
    /// Fails as [`sweep`](Self::sweep) does, and if a guided sweep has no random faults.
    pub fn search(
        &self,
        options: &sweeps::Options,
        is_guided: bool,
        directory: Option<&Path>,
    ) -> Result<(Sweep, GuidedRuns), sweeps::Error> {
        let (sweep, guide) = if is_guided {
            let (sweep, guide) = self.empty_guided_sweep(options)?;
            (sweep, Some(guide))
        } else {
            (self.empty_sweep(&self.name(), &self.digest(), options)?, None)
        };
        let cluster = Self { limits: options.limits.per_thread(), ..self.clone() };
        let is_saved = options.storage.path().is_some();
        let (directory, first_seeds) = (directory.map(Path::to_owned), Mutex::new(SortedMap::new()));
        let run = move |number, repeat: Repeat, interrupted: &AtomicBool| {
            let case = guide.as_ref().map(|guide| guide.case(number));
            let plan = case.as_ref().map_or_else(|| cluster.file.plan(number), |case| case.plan.clone());
            let run_options = RunOptions { traces_files: is_guided, ..RunOptions::default() };
            let result = ClusterRun::new(&cluster, plan.clone(), plan.seed(), &run_options, interrupted);
            if let Some((guide, case)) = guide.as_ref().zip(case.as_ref()) {
                record(guide, case, result.as_ref().ok());
            }
            let mut entry = super::run::sweep_entry(number, result, repeat, is_saved, interrupted)?;
            let is_branch = case.as_ref().is_some_and(Case::is_branch);
            let is_notable = entry.cause.is_some() && (is_guided || directory.is_some())
                || !entry.milestones.is_empty() && (is_branch || plan.seed() != number);
            entry.saved = is_notable
                .then(|| cluster.describe_case(number, &plan, is_branch, directory.as_deref()))
                .flatten();
            if let (Some(cause), Some(saved), Some(directory)) = (&entry.cause, &entry.saved, &directory) {
                let mut first_seeds = first_seeds.lock().unwrap_or_else(PoisonError::into_inner);
                let first = first_seeds.entry(cause.clone()).or_insert(number);
                if number <= *first {
                    *first = number;
                    // `GuidedRuns::save` tries again, and reports the error.
                    let _ = cluster.write_case(saved, directory);
                }
            }
            Some(entry)
        };
        Ok((sweep.with_runner(Arc::new(run)), GuidedRuns { cluster: self.clone() }))
    }

    fn empty_guided_sweep(&self, options: &sweeps::Options) -> Result<(Sweep, Guide), sweeps::Error> {
        let digest = sha256(format!("guided {}", self.digest()).as_bytes());
        let sweep = self.empty_sweep(&format!("{} (guided)", self.name()), &digest, options)?;
        let guide = Guide::new(&self.file, sweep.results().seeds().start).ok_or_else(|| {
            sweeps::Error::Syntax(
                Diagnostic::new(format!(
                    "`{}` has no random faults for a guided search to choose",
                    display_path(&self.path)
                ))
                .with_hint("list some in `faults`"),
            )
        })?;
        Ok((sweep.with_lookahead(lookahead), guide))
    }

    /// Returns what a sweep file stores of a run, or `None` if TOML cannot represent its faults. It has no commands, so a sweep
    /// file from someone else cannot supply any.
    fn describe_case(
        &self,
        number: u64,
        plan: &Plan,
        is_branch: bool,
        directory: Option<&Path>,
    ) -> Option<SavedCase> {
        let schedule = is_branch.then(|| plan.schedule()).transpose().ok()?;
        let case = SavedCase { number, seed: plan.seed(), schedule, file: String::new() };
        let path = self.case_path(&case, directory.unwrap_or("".as_ref()));
        Some(SavedCase { file: path.to_string_lossy().into_owned(), ..case })
    }

    fn case_path(&self, case: &SavedCase, directory: &Path) -> PathBuf {
        // The hash keeps the files of different searches apart.
        let schedule = case
            .schedule
            .as_ref()
            .map_or("None".to_owned(), |text| format!("Some({})", serde_json::json!(text)));
        let hash = sha256(format!("{} {} {schedule}", self.digest(), case.seed).as_bytes());
        directory.join(format!("{}-{}-{}.toml", self.name(), case.number, &hash[..6]))
    }

    fn write_case(&self, case: &SavedCase, directory: &Path) -> Result<PathBuf, Box<dyn std::error::Error>> {
        // The text has a path relative to `directory`, so it is built only once that exists.
        let text = |path: &Path| self.case_text(case, path).map_err(std::io::Error::other);
        Ok(write_numbered(&self.case_path(case, directory), text)?)
    }

    fn case_text(&self, case: &SavedCase, path: &Path) -> Result<String, String> {
        let file = &self.file;
        match (&case.schedule, file.plan(case.seed)) {
            (Some(schedule), _) => file.with_plan(&file.plan_with_schedule(case.seed, schedule)?, path),
            // A schedule cannot express every random fault that targets the leader.
            (None, plan) if plan.targets_leader() => file.with_seed(&plan, path),
            (None, plan) => file.with_plan(&plan, path),
        }
    }
}

/// Passes the result of a case to the guide.
fn record(guide: &Guide, case: &Case, run: Option<&ClusterRun>) {
    match run {
        Some(run) => {
            // A branch of a run that a known failure has ended would often end in the same way.
            let has_failed = run.assess().has_failed() || run.known.has_ended_run;
            guide.record(case, Some(&run.outcome), &run.assertions.hits, has_failed);
        }
        None => guide.record(case, None, &[], true),
    }
}

impl GuidedRuns {
    /// Writes a cluster file for the first run with each cause of failure, and for the first with each assertion or known
    /// failure unless its seed replays it. This includes the runs that were loaded from a sweep file. Creates `directory` if there are
    /// any. Returns their paths by seed.
    ///
    /// # Errors
    /// Fails if a file cannot be written.
    pub fn save(&self, results: &Results, directory: &Path) -> Result<BTreeMap<u64, PathBuf>, Error> {
        let save = |case: &SavedCase| {
            let path = self.cluster.write_case(case, directory).map_err(|error| {
                Error::Invalid(
                    format!("cannot save seed {} in `{}`: {error}", case.number, display_path(directory))
                        .into(),
                )
            })?;
            Ok((case.number, path))
        };
        results.saved_cases().map(save).collect()
    }
}
