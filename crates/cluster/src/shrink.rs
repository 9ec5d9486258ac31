//! Shrinks the fault schedule of a failing run, and writes the result as a cluster file.

use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use anachron_experiment::assess::{Assessment, Finding};
use anachron_experiment::shrink::{Settings, shrink_schedule};
use anachron_files::marks::SHRUNK_CLUSTER;
use anachron_scenario::Scenario;

use super::{ClusterRun, Error, RunOptions};

/// The maximum number of runs for shrinking. It is low because each run takes seconds.
const MAX_RUNS: u64 = 100;

/// The result of shrinking a failing run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Shrunk {
    /// A cluster file with an explicit schedule and a seed, which fails in the same way.
    pub file: String,
    /// The number of faults before shrinking.
    pub faults_before: usize,
    /// The number of faults after shrinking.
    pub faults_after: usize,
    /// The number of runs used.
    pub runs: u64,
}

impl ClusterRun {
    /// Removes faults and shortens the run while it fails in the same way. The resulting file is meant to be saved at `path`.
    ///
    /// `on_progress` receives the number of runs and of faults before each run. After an interrupt, the
    /// result is the smallest schedule found so far.
    ///
    /// # Errors
    /// Fails if the run has not failed, or if the result cannot be represented in TOML.
    pub fn shrink(
        &self,
        path: &Path,
        interrupted: &AtomicBool,
        on_progress: &(dyn Fn(u64, usize) + Sync),
    ) -> Result<Shrunk, Error> {
        let original = self.assess();
        if !original.has_failed() {
            return Err(Error::Invalid("nothing to shrink: the run has not failed".into()));
        }
        let (mut cluster, limits) = (self.cluster.clone(), self.cluster.limits);
        cluster.limits = limits.per_thread();
        let resolved = self.plan.resolve(&self.outcome).without_empty_faults();
        let first = resolved.labelled_scenario();
        let to_plan = |scenario: &Scenario| resolved.reduced_to(scenario);
        let (started, fewest_faults) = (AtomicU64::new(0), AtomicUsize::new(first.faults.len()));
        let run = |scenario: &Scenario, seed| {
            on_progress(started.fetch_add(1, Ordering::Relaxed), fewest_faults.load(Ordering::Relaxed));
            Some(
                Self::new(&cluster, to_plan(scenario), seed, &RunOptions::default(), interrupted)
                    .ok()?
                    .assess(),
            )
        };
        let settings = Settings { threads: limits.threads, limits, most_runs: MAX_RUNS };
        let (smallest, mut runs) =
            shrink_schedule(&first, &original, &run, settings, interrupted, &|_, size| {
                fewest_faults.store(size.faults, Ordering::Relaxed);
            });
        let mut plan = to_plan(&smallest);
        if std::mem::take(&mut plan.splits_sends) {
            runs += 1;
            let whole = Self::new(&cluster, plan.clone(), plan.seed(), &RunOptions::default(), interrupted);
            let cause = |assessment: &Assessment| assessment.cause().map(Finding::label);
            plan.splits_sends = !whole.is_ok_and(|whole| cause(&whole.assess()) == cause(&original));
        }
        let file = self
            .cluster
            .file
            .with_plan(&plan, path)
            .map_err(|error| Error::Invalid(format!("cannot write the cluster file: {error}").into()))?;
        let file = format!("{SHRUNK_CLUSTER}\n{file}");
        Ok(Shrunk { file, faults_before: first.faults.len(), faults_after: smallest.faults.len(), runs })
    }
}
