//! Runs a test with many seeds.

use std::num::NonZeroUsize;
use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::{env, fs};

use anachron_files::sha256::sha256;
use anachron_report::Style;
use anachron_run::Severity;
use anachron_sweep as sweeps;
use anachron_sweep::{
    FileHashes, Options, Programs, Repeatability, Results, Row, RunIdentity, RunRecord, StopAt, Sweep,
};
use serde_json::{Value as Json, json};

use super::{Error, Generator, Nemesis, Test, TestRun, Topology};
use crate::runtime::{Test as TestGenerator, to_file_form};

/// The reason why [`Test::search`] has no results.
#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    /// A seed cannot be run.
    #[error(transparent)]
    Test(#[from] Error),
    /// The results cannot be saved.
    #[error(transparent)]
    Sweep(#[from] sweeps::Error),
}

impl Test {
    /// Runs seeds in parallel until one does not pass, calling `progress` after each run.
    /// Returns the run with the lowest seed that did not pass, or with the highest seed if all pass, together with
    /// the number of runs.
    ///
    /// # Errors
    /// Fails if `seeds` is empty, or as [`run`](Self::run) does.
    pub fn run_until_failure<'a>(
        &'a self,
        seeds: Range<u64>,
        interrupt: &'a AtomicBool,
        progress: &(dyn Fn() + Sync),
    ) -> Result<(TestRun<'a>, u64), Error> {
        self.search_until_failure(seeds, interrupt, progress).map(|(run, totals)| (run, totals.runs()))
    }

    /// Like [`run_until_failure`](Self::run_until_failure), with the totals of all runs.
    pub(super) fn search_until_failure<'a>(
        &'a self,
        seeds: Range<u64>,
        interrupt: &'a AtomicBool,
        progress: &(dyn Fn() + Sync),
    ) -> Result<(TestRun<'a>, Results), Error> {
        let mut options = Options::default();
        options.seeds = Some(seeds);
        options.stop_at = Some(StopAt::Failure);
        let sweep = self.plan(&options, &[]).map_err(SearchError::Sweep);
        match sweep.and_then(|sweep| self.search(sweep, interrupt, &|_| progress())) {
            Ok((results, Some(run))) => Ok((run, results)),
            Ok((_, None)) => Err(Error::Interrupted),
            Err(SearchError::Test(error)) => Err(error),
            // Without a file, only the range of seeds can be invalid.
            Err(SearchError::Sweep(_)) => Err(Error::NoSeeds),
        }
    }

    /// Plans a sweep for [`search`](Self::search), whose file must not overwrite the program or any of `inputs`.
    ///
    /// # Errors
    /// Fails if there are no seeds, or if the file is unusable or belongs to another program or test.
    pub fn plan(&self, options: &Options, inputs: &[&Path]) -> Result<Sweep, sweeps::Error> {
        let mut options = options.clone();
        options.limits = self.limits;
        if self.is_live {
            // Live runs would disturb each other's timing.
            options.limits.threads = NonZeroUsize::MIN;
        }
        let digest = options.storage.path().map(|_| self.digest()).transpose()?.unwrap_or_default();
        let inputs: Vec<&Path> = self.program.files().chain(inputs.iter().copied()).collect();
        let programs = options.storage.path().map(|_| Programs {
            directory: working_directory(),
            scripts: Some(self.scripts()),
            repeatability: if self.is_live { Repeatability::Impossible } else { Repeatability::Optional },
        });
        Sweep::with_rows(
            (&format!("test-{}", self.workload), &digest),
            &[self.workload.name()],
            &inputs,
            programs.as_ref(),
            &options,
        )
    }

    /// Runs a sweep, and returns its results with the first run that did not pass, or else the last run. There is no run after
    /// an interrupt, or for a shard without seeds. Each run is passed to `on_run` as soon as it has ended.
    ///
    /// # Errors
    /// Fails if a seed cannot be run, or if the results cannot be saved.
    pub fn search<'a>(
        &'a self,
        mut sweep: Sweep,
        interrupt: &'a AtomicBool,
        on_run: &(dyn Fn(&TestRun<'a>) + Sync),
    ) -> Result<(Results, Option<TestRun<'a>>), SearchError> {
        // Runs are large, so only the one to report is kept.
        let (kept, error) = (Mutex::new(None::<TestRun<'a>>), OnceLock::new());
        let lock = || kept.lock().unwrap_or_else(PoisonError::into_inner);
        let rank = |run: &TestRun<'_>| match run.status() {
            Severity::Pass => (1, u64::MAX - run.seed()),
            _ => (0, run.seed()),
        };
        let stops_at_failure = sweep.stop_at() == Some(StopAt::Failure);
        let (scripts, interpreter) = (OnceLock::new(), self.interpreter(&sweep));
        let work = |_, seed| {
            if stops_at_failure && lock().as_ref().is_some_and(|run| rank(run) < (0, seed)) {
                return None;
            }
            let run = self.run(seed, interrupt).map_err(|reason| error.set(reason)).ok()?;
            let mut entry = RunRecord::new(seed, run.fingerprint(), &run.assessment);
            entry.binaries.clone_from(&interpreter);
            entry.identity = (entry.cause.is_some() && !self.is_live)
                .then(|| RunIdentity::new(scripts.get_or_init(|| self.scripts()), run.fingerprint()));
            entry.coverage = run.account();
            on_run(&run);
            let mut kept = lock();
            *kept = kept.take().into_iter().chain([run]).min_by_key(rank);
            Some(entry)
        };
        let results = sweep.drive(interrupt, &work, &mut |_| ControlFlow::Continue(()))?;
        if interrupt.load(Ordering::Relaxed) && !results.is_complete() {
            return Ok((results, None));
        }
        error.into_inner().filter(|_| !results.is_complete()).map_or(Ok(()), Err)?;
        let mut run = lock().take();
        // The seed to report may have been loaded from the file.
        let first_failure = results.rows().flat_map(Row::causes).next().map(|(.., seed)| seed);
        let last = results.runs().checked_sub(1).map(|index| results.seeds().start + index);
        if let Some(seed) =
            first_failure.or(last.filter(|&last| run.as_ref().is_none_or(|run| run.seed() < last)))
            && run.as_ref().is_none_or(|run| run.seed() != seed)
        {
            run = Some(self.run(seed, interrupt)?);
        }
        Ok((results, run))
    }

    /// Returns the hashes of the program's files, and of the scripts that they name.
    fn scripts(&self) -> FileHashes {
        FileHashes::of_scripts(&working_directory(), self.program.files().map(Path::to_owned))
    }

    /// Returns the hash of a program that is a command in `PATH`, such as an interpreter, if the sweep is saved.
    fn interpreter(&self, sweep: &Sweep) -> FileHashes {
        FileHashes::new(&working_directory(), self.program.interpreter().filter(|_| sweep.is_saved()))
    }

    /// Returns a hash of the program's files and of the settings that affect a run.
    fn digest(&self) -> Result<String, sweeps::Error> {
        let files: Vec<String> =
            self.program.files().map(|path| sha256(&fs::read(path).unwrap_or_default())).collect();
        let scenario = self.scenario.clone().map(|scenario| to_file_form(self.workload, scenario).to_json());
        let scenario = scenario.transpose().map_err(|error| {
            sweeps::Error::Syntax(format!("cannot save a search of this scenario: {error}").into())
        })?;
        let models: Vec<&str> = self.models.iter().map(|model| model.name()).collect();

        let settings = json!({
            "command": self.program.command_line(Style::default()),
            "files": files,
            "live": self.is_live,
            "scenario": scenario,
            "generated": generator_settings(&self.scenario_generator),
            "classic": self.fault_generator == Some(Generator::Classic),
            "topology": topology_name(self.topology),
            "clients": self.clients,
            "clients_per_node": self.clients_per_node,
            "rate": self.rate,
            "operations": self.operations,
            "models": models,
            "availability": self.availability,
            "services": self.allows_services,
            "reported_state": self.checks_reported_state,
        });
        Ok(sha256(settings.to_string().as_bytes()))
    }
}

/// Returns the settings from which each seed generates its scenario.
fn generator_settings(generator: &TestGenerator) -> Json {
    let TestGenerator {
        workload,
        nodes,
        clients,
        pause,
        time,
        latency,
        loss,
        nemeses,
        nemesis_interval,
        keys,
        steps,
        writes,
    } = generator;
    let nemesis_name =
        |nemesis: &Nemesis| Nemesis::ALL.iter().find(|(_, listed)| listed == nemesis).map(|(name, _)| *name);
    // Three quantiles tell apart all the distributions that a test can have.
    let latencies = [1, 2, 3].map(|quarters| latency.sample([u64::MAX / 4 * quarters; 2]).0);
    json!({
        "workload": workload.name(),
        "nodes": nodes,
        "clients": clients,
        "pause_ns": pause.map(|pause| pause.0),
        "time_ns": time.0,
        "latency_quartiles_ns": latencies,
        "loss": loss.to_string(),
        "nemeses": nemeses.iter().map(nemesis_name).collect::<Vec<_>>(),
        "nemesis_interval_ns": nemesis_interval.0,
        "keys": keys,
        "steps": steps,
        "writes": writes,
    })
}

fn topology_name(topology: Topology) -> String {
    match topology {
        Topology::Grid => "grid".to_owned(),
        Topology::Line => "line".to_owned(),
        Topology::Total => "total".to_owned(),
        Topology::Tree(children) => format!("tree{children}"),
    }
}

impl TestRun<'_> {
    /// Returns what identifies the run: the versions of the simulator, the program's files and the fingerprint.
    pub fn identity(&self) -> RunIdentity {
        RunIdentity::new(&self.test.scripts(), self.fingerprint())
    }
}

fn working_directory() -> PathBuf {
    env::current_dir().unwrap_or_default()
}
