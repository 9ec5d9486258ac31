//! Shrinks the fault schedule of a failing run, and writes the result as a cluster file.

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anachron_experiment::shrink::{Settings, shrink_schedule};
use anachron_scenario::Scenario;

use super::plan::Plan;
use super::{ClusterRun, Error, RunOptions, schedule};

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
    /// `on_progress` receives the number of runs and of faults after each improvement. After an interrupt, the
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
            return Err(Error::Invalid("nothing to shrink: the run has not failed".to_owned()));
        }
        let (mut cluster, limits) = (self.cluster.clone(), self.cluster.limits);
        cluster.limits = limits.per_thread();
        // A fault that found no leader has no parts, and had no effect.
        let mut resolved = self.plan.resolve(&self.outcome);
        resolved.faults.retain(|fault| !fault.scheduled.fault.parts().is_empty());
        let first = resolved.labelled_scenario();
        let to_plan = |scenario: &Scenario| resolved.reduced_to(scenario);
        let run = |scenario: &Scenario, seed| {
            Some(
                Self::new(&cluster, to_plan(scenario), seed, &RunOptions::default(), interrupted)
                    .ok()?
                    .assess(),
            )
        };
        let settings = Settings { threads: limits.threads, limits, most_runs: MAX_RUNS };
        let (smallest, runs) =
            shrink_schedule(&first, &original, &run, settings, interrupted, &|runs, size| {
                on_progress(runs, size.faults);
            });
        let file = self
            .explicit_file(&to_plan(&smallest), path)
            .map_err(|error| Error::Invalid(format!("cannot write the cluster file: {error}")))?;
        Ok(Shrunk { file, faults_before: first.faults.len(), faults_after: smallest.faults.len(), runs })
    }

    /// Returns the cluster file with the seed, duration and faults of `plan`, and the environment variables of this
    /// run. Its `directory` is adjusted for a file saved at `path`.
    fn explicit_file(&self, plan: &Plan, path: &Path) -> Result<String, String> {
        let (file, scenario) = (&self.cluster.file, &plan.scenario);
        let seed = i64::try_from(scenario.variants[0].seed).map_err(|_| "the seed is too large for TOML")?;
        let mut head = toml::Table::new();
        let target = std::path::absolute(path).ok().and_then(|path| path.parent()?.canonicalize().ok());
        if let Some(directory) =
            target.map(|target| relative_path(&target, &file.directory)).filter(|path| path != Path::new(""))
        {
            head.insert("directory".to_owned(), directory.to_string_lossy().into_owned().into());
        }
        head.insert("seed".to_owned(), seed.into());
        head.insert("duration".to_owned(), schedule::format_duration(scenario.duration).into());
        let mut rest = file.table.clone();
        rest.retain(|key, _| {
            !["directory", "seed", "duration", "faults", "max_down", "schedule"].contains(&key)
        });
        if !file.variables.is_empty() {
            rest.insert("env".to_owned(), file.variables.clone().into());
        }
        // One fault per line is easier to read than an array of tables.
        let faults =
            schedule::write(plan)?.iter().fold(String::new(), |lines, entry| format!("{lines}  {entry},\n"));
        Ok(format!("{head}schedule = [\n{faults}]\n\n{rest}"))
    }
}

/// Returns the relative path from one absolute directory to another, or `to` itself if they share at most the root.
fn relative_path(from: &Path, to: &Path) -> PathBuf {
    let shared = from.components().zip(to.components()).take_while(|(left, right)| left == right).count();
    if shared <= 1 {
        return to.to_owned();
    }
    from.components()
        .skip(shared)
        .map(|_| std::path::Component::ParentDir)
        .chain(to.components().skip(shared))
        .collect()
}
