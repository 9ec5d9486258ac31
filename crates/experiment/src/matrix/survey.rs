//! Runs a mode in every scenario of the matrix and computes its row.

use std::sync::atomic::{AtomicBool, Ordering};

use anachron_checker::levels::{Level, State, classify_with_verdict};
use anachron_checker::{Budget, VerdictKind};
use anachron_history::History;
use anachron_strategies::mode::{Cluster, Object};
use anachron_strategies::{Mode, StrategyEntry};
use anachron_vocabulary::{Operation, Outcome};

use super::scenario::{NODES, PROBE_PREFIX};
use super::{Cell, CellStatus, FaultPattern, Guarantee, MatrixScenario, Nodes, Row, Witness};
use crate::check::Limits;
use crate::{Experiment, ExperimentError, RunResult};

/// The default number of seeds for `matrix-faults`.
pub const SEEDS: u64 = 400;
/// The seed for scenarios whose faults are scripted.
const SCRIPTED_SEED: u64 = 1;
/// The budget for checking the consistency levels of one history. It counts work, so that results do not
/// depend on the machine.
const MAX_CONFIGURATIONS: u64 = 200_000;
const MEMORY_LIMIT: usize = 256 << 20;

/// The results so far for a guarantee that must hold in every run.
#[derive(Clone, Copy, Default)]
struct Tally {
    first_violation: Option<u64>,
    undecided: u64,
}

impl Tally {
    fn add(&mut self, seed: u64, state: State) {
        match state {
            State::Violated => self.first_violation = self.first_violation.or(Some(seed)),
            State::Undecided => self.undecided += 1,
            State::Holds | State::NotDefined => {}
        }
    }

    fn cell(self, runs: u64, scenario: MatrixScenario) -> Cell {
        let (answer, said) = match self {
            Self { first_violation: Some(seed), .. } => (CellStatus::Broken, format!("seed {seed}")),
            Self { undecided: 0, .. } => (CellStatus::Holds, format!("{runs} runs")),
            Self { undecided, .. } => (CellStatus::Undecided, format!("{undecided} of {runs}")),
        };
        Cell { answer, said, runs, shown: self.first_violation.map(|seed| Witness { world: scenario, seed }) }
    }
}

/// Computes the row of a mode, or returns `None` if interrupted.
///
/// # Errors
/// Fails if the mode cannot run in one of the scenarios, or if a replica panics. This function does not test
/// the other conditions of [`check_support`](super::check_support).
pub fn row(
    entry: &'static StrategyEntry,
    mode: &'static Mode,
    seeds: u64,
    interrupted: &AtomicBool,
) -> Result<Option<Row>, ExperimentError> {
    let survey = Survey { entry, mode, interrupted };
    let Some(under_faults) = survey.under_faults(seeds)? else { return Ok(None) };
    let Some(minority) = survey.minority()? else { return Ok(None) };
    let Some(crashes) = survey.crashes()? else { return Ok(None) };
    let mut cells = under_faults.into_iter().chain(minority).chain([crashes]);
    let cells = std::array::from_fn(|_| cells.next().expect("a cell for each column"));
    Ok(Some(Row { entry, mode, cells }))
}

struct Survey<'a> {
    entry: &'static StrategyEntry,
    mode: &'static Mode,
    interrupted: &'a AtomicBool,
}

impl Survey<'_> {
    fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    fn scenario(&self, faults: FaultPattern) -> MatrixScenario {
        MatrixScenario { trouble: faults, cluster: self.mode.cluster }
    }

    /// Runs one seed to completion. A replica's panic is returned as an error, because it truncates the history,
    /// which could then look correct.
    fn run(
        scenario: MatrixScenario,
        experiment: &Experiment,
        seed: u64,
    ) -> Result<RunResult, ExperimentError> {
        let limits = Limits { time: None, memory: MEMORY_LIMIT, threads: std::num::NonZeroUsize::MIN };
        let result = experiment.run(seed, limits, &AtomicBool::new(false));
        match result.panic() {
            Some(panic) => Err(ExperimentError::World(
                format!("in scenario `{}` with seed {seed}, {panic}", scenario.id()).into(),
            )),
            None => Ok(result),
        }
    }

    fn scripted_history(&self, scenario: MatrixScenario) -> Result<History, ExperimentError> {
        Ok(Self::run(scenario, &scenario.experiment(self.entry, self.mode)?, SCRIPTED_SEED)?.run.history)
    }

    /// Tests the consistency levels and convergence.
    fn under_faults(&self, seeds: u64) -> Result<Option<Vec<Cell>>, ExperimentError> {
        let scenario = self.scenario(FaultPattern::Faults);
        let experiment = scenario.experiment(self.entry, self.mode)?;
        let levels: Vec<Level> = Guarantee::ALL
            .iter()
            .filter_map(|column| if let Guarantee::Level(level) = column { Some(*level) } else { None })
            .collect();
        let mut tallies = vec![Tally::default(); levels.len()];
        let mut convergence = Tally::default();
        for seed in 0..seeds {
            if self.is_interrupted() {
                return Ok(None);
            }
            let has_no_violation = |tally: &Tally| tally.first_violation.is_none();
            if !tallies.iter().chain([&convergence]).any(has_no_violation) {
                break;
            }
            let result = Self::run(scenario, &experiment, seed)?;
            let converged = result.run.rest.as_ref().is_some_and(|state| state.converged);
            convergence.add(seed, if converged { State::Holds } else { State::Violated });
            // Linearizability implies every weaker level, because a client's operations never share a timestamp.
            if result.verdict_kind() != VerdictKind::Linearizable && tallies.iter().any(has_no_violation) {
                self.check_levels(&experiment, &result, &levels, &mut tallies);
            }
        }
        let cell = |(&level, tally): (&Level, &Tally)| {
            let is_defined = self.mode.object == Object::Register || applies_to_any_model(level);
            if is_defined { tally.cell(seeds, scenario) } else { not_defined() }
        };
        let mut cells: Vec<Cell> = levels.iter().zip(&tallies).map(cell).collect();
        // A lock service's resource is not replicated, so convergence does not apply.
        let has_replicas = self.mode.cluster == Cluster::Alike;
        cells.push(if has_replicas { convergence.cell(seeds, scenario) } else { not_defined() });
        Ok((!self.is_interrupted()).then_some(cells))
    }

    fn check_levels(
        &self,
        experiment: &Experiment,
        result: &RunResult,
        levels: &[Level],
        tallies: &mut [Tally],
    ) {
        let mut stop = || self.is_interrupted();
        let mut budget = Budget::with_stop(&mut stop).configurations(MAX_CONFIGURATIONS).memory(MEMORY_LIMIT);
        let verdict = result.verdict.clone();
        let history = &result.run.history;
        let level_results =
            classify_with_verdict(history, &experiment.options, verdict, &mut budget, &mut |_| {})
                .expect("the history was just checked against this model");
        for (level, tally) in levels.iter().zip(tallies) {
            tally.add(result.seed, level_results.state(*level));
        }
    }

    /// Tests reads and writes in every minority of two nodes.
    fn minority(&self) -> Result<Option<[Cell; 2]>, ExperimentError> {
        let mut counts = [Availability::default(), Availability::default()];
        for nodes in Nodes::sets_of(u32::from(NODES) / 2) {
            if self.is_interrupted() {
                return Ok(None);
            }
            let scenario = self.scenario(FaultPattern::Cut(nodes));
            let history = self.scripted_history(scenario)?;
            let filters: [fn(&Operation) -> bool; 2] = [is_read, |operation| !is_read(operation)];
            for (count, filter) in counts.iter_mut().zip(filters) {
                count.add(count_successes(&history, filter), scenario);
            }
        }
        let [reads, writes] = counts.map(Availability::cell);
        let reads = if self.mode.object == Object::Lock { not_defined() } else { reads };
        Ok(Some([reads, writes]))
    }

    /// Finds the largest f such that, whichever f nodes crash, requests succeed at every remaining node.
    fn crashes(&self) -> Result<Option<Cell>, ExperimentError> {
        let mut runs = 0;
        for down in 1..u32::from(NODES) {
            for nodes in Nodes::sets_of(down) {
                if self.is_interrupted() {
                    return Ok(None);
                }
                let scenario = self.scenario(FaultPattern::Crash(nodes));
                let history = self.scripted_history(scenario)?;
                runs += 1;
                let (succeeded, total) = count_successes(&history, |_| true);
                if succeeded < total {
                    let tolerated = down - 1;
                    let status = match tolerated {
                        0 => CellStatus::Broken,
                        count if count < u32::from(NODES) / 2 => CellStatus::Partly,
                        _ => CellStatus::Holds,
                    };
                    let shown = Some(Witness { world: scenario, seed: SCRIPTED_SEED });
                    return Ok(Some(Cell { answer: status, said: format!("f = {tolerated}"), runs, shown }));
                }
            }
        }
        let all_but_one = Nodes::sets_of(u32::from(NODES) - 1).next().expect("a set of nodes");
        let witness =
            Some(Witness { world: self.scenario(FaultPattern::Crash(all_but_one)), seed: SCRIPTED_SEED });
        Ok(Some(Cell { answer: CellStatus::Holds, said: format!("f = {}", NODES - 1), runs, shown: witness }))
    }
}

/// The counts of probe requests and their successes, summed over the scenarios of all minorities.
#[derive(Default)]
struct Availability {
    runs: u64,
    succeeded: usize,
    total: usize,
    /// The first scenarios with a successful request, and with an unsuccessful one.
    first_success: Option<MatrixScenario>,
    first_failure: Option<MatrixScenario>,
}

impl Availability {
    fn add(&mut self, (succeeded, total): (usize, usize), scenario: MatrixScenario) {
        self.runs += 1;
        self.succeeded += succeeded;
        self.total += total;
        if succeeded > 0 {
            self.first_success.get_or_insert(scenario);
        }
        if succeeded < total {
            self.first_failure.get_or_insert(scenario);
        }
    }

    fn cell(self) -> Cell {
        let (status, scenario) = match (self.succeeded, self.first_failure) {
            (_, None) => (CellStatus::Holds, self.first_success),
            (0, first_failure) => (CellStatus::Broken, first_failure),
            (_, first_failure) => (CellStatus::Partly, first_failure),
        };
        Cell {
            answer: status,
            said: format!("{} of {}", self.succeeded, self.total),
            runs: self.runs,
            shown: scenario.map(|scenario| Witness { world: scenario, seed: SCRIPTED_SEED }),
        }
    }
}

/// Returns `(succeeded, total)` for the probe clients' operations that match `filter`. In a partition
/// scenario, the partition lasts until the end, so any response comes from the minority.
fn count_successes(history: &History, filter: impl Fn(&Operation) -> bool) -> (usize, usize) {
    let probes = history.records.iter().filter(|record| {
        history.client_name(record.client).starts_with(PROBE_PREFIX) && filter(&record.operation)
    });
    let total = probes.clone().count();
    let succeeded = probes.filter(|record| matches!(record.outcome, Outcome::Ok(_))).count();
    assert!(total > 0, "without probe operations, the guarantee would hold vacuously");
    (succeeded, total)
}

fn is_read(operation: &Operation) -> bool {
    matches!(operation, Operation::Read)
}

/// Returns whether a level is defined for every data type, and not only for registers.
fn applies_to_any_model(level: Level) -> bool {
    matches!(level, Level::Linearizable | Level::Sequential)
}

fn not_defined() -> Cell {
    Cell { answer: CellStatus::NotDefined, said: "–".to_owned(), runs: 0, shown: None }
}
