//! The settings of a test.

use std::ops::Range;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anachron_environment::Distribution;
use anachron_history_check::assertion::save_report;
use anachron_history_check::check::analysis::Wording;
use anachron_history_check::check::{IsolationLevel, Limits};
use anachron_loader::PROGRAM_STRATEGY;
use anachron_report::Style;
use anachron_run::Severity;
use anachron_scenario::Scenario;
use anachron_sweep::in_tests::{replay_command, replayed_generator, replayed_seed};
use anachron_vocabulary::VirtualDuration;

use super::recording::Detail;
use super::swarm::reschedule_faults;
use super::{
    ConsistencyModel, Error, Generator, Nemesis, Program, Progress, Ratio, TestRun, Topology, Workload,
};
use crate::runtime::{Test as TestGenerator, from_file_form, variant};

/// The message latency within a single machine. With zero latency, requests would never overlap.
const LOCAL_LATENCY: Distribution =
    Distribution::Uniform { low: VirtualDuration::micros(50), high: VirtualDuration::micros(500) };

/// The distribution of message latencies around their mean.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Latency {
    /// The mean, plus up to 0.5 ms of jitter.
    Constant,
    /// Uniform from zero to twice the mean.
    Uniform,
    /// Exponential.
    Exponential,
}

impl Latency {
    /// Each distribution with its name on the command line.
    pub const ALL: [(&'static str, Self); 3] =
        [("constant", Self::Constant), ("uniform", Self::Uniform), ("exponential", Self::Exponential)];
}

/// A test of a node program. The defaults are Maelstrom's.
#[derive(Clone, Debug)]
#[must_use]
#[allow(clippy::struct_excessive_bools)] // the settings are independent
pub struct Test {
    pub(super) program: Program,
    pub(super) workload: Workload,
    pub(super) topology: Topology,
    /// The models that transactions must satisfy.
    pub(super) models: Vec<ConsistencyModel>,
    pub(super) availability: f64,
    pub(super) limits: Limits,
    pub(super) is_live: bool,
    pub(super) allows_services: bool,
    /// Whether invariants such as Election Safety apply to the state that nodes report about themselves.
    pub(super) checks_reported_state: bool,
    /// Whether a protocol's invariants apply to nodes that also report their logs or their data.
    pub(super) checks_reported_logs: bool,
    pub(super) has_log_times: bool,
    /// The scenario to run with every seed. Without one, each seed generates its own.
    pub(super) scenario: Option<Scenario>,
    pub(super) scenario_generator: TestGenerator,
    /// The fault generator, if the user chose one.
    pub(super) fault_generator: Option<Generator>,
    /// The total number of clients, which overrides `clients_per_node`.
    pub(super) clients: Option<usize>,
    pub(super) clients_per_node: usize,
    pub(super) rate: f64,
    /// The names of the operations to generate, or `None` for all.
    pub(super) operations: Option<Vec<String>>,
}

impl Test {
    /// Creates a test with five nodes (`n1` to `n5`), five operations per second for 60 s, and no faults.
    pub fn new(program: Program, workload: Workload) -> Self {
        let scenario_generator = TestGenerator {
            workload,
            nodes: (1..=5).map(|number| format!("n{number}")).collect(),
            clients: 0,
            pause: None,
            time: VirtualDuration::secs(60),
            latency: LOCAL_LATENCY,
            loss: Ratio::ZERO,
            nemeses: Vec::new(),
            nemesis_interval: VirtualDuration::secs(10),
            keys: if workload == Workload::LinKv { 2 } else { 10 },
            steps: 4,
            writes: 16,
        };
        Self {
            program,
            workload,
            topology: Topology::Grid,
            models: vec![IsolationLevel::STRICT_SERIALIZABLE.into()],
            availability: 0.0,
            limits: Limits::default(),
            is_live: false,
            allows_services: true,
            checks_reported_state: true,
            checks_reported_logs: true,
            has_log_times: false,
            scenario: None,
            scenario_generator,
            fault_generator: None,
            clients: None,
            clients_per_node: 1,
            rate: 5.0,
            operations: None,
        }
    }

    /// Sets the number of nodes, which are named `n0`, `n1` and so on. The default nodes start at `n1` instead.
    pub fn nodes(self, count: usize) -> Self {
        self.node_names((0..count).map(|number| format!("n{number}")).collect())
    }

    /// Sets the names of the nodes. A name consists of ASCII letters, digits, `-`, `_` and `.`, and must differ
    /// from those of clients (`c0`, `c1`, …) and services.
    pub fn node_names(mut self, names: Vec<String>) -> Self {
        self.scenario_generator.nodes = names;
        self
    }

    /// Sets the number of clients. The default is one per node.
    pub fn clients(self, count: usize) -> Self {
        Self { clients: Some(count), ..self }
    }

    /// Sets the number of clients for each node.
    pub fn clients_per_node(self, count: usize) -> Self {
        Self { clients: None, clients_per_node: count, ..self }
    }

    /// Sets the number of operations per second, across all clients.
    pub fn rate(self, rate: f64) -> Self {
        Self { rate, ..self }
    }

    /// Restricts the workload to the operations with these [names](Workload::operation_names), such as `read` and `write`.
    ///
    /// They keep their relative frequencies. The workload's final reads, if it has any, are still performed.
    pub fn operations(self, names: impl IntoIterator<Item: Into<String>>) -> Self {
        Self { operations: Some(names.into_iter().map(Into::into).collect()), ..self }
    }

    /// Sets whether nodes may use Maelstrom's services, such as `lin-kv`. By default they may.
    pub fn allow_services(self, allows_services: bool) -> Self {
        Self { allows_services, ..self }
    }

    /// Sets the duration of the workload, in virtual time.
    pub fn duration(mut self, duration: Duration) -> Self {
        self.scenario_generator.time = to_virtual(duration);
        self
    }

    /// Sets the number of keys in use at a time. The default is 2 for `lin-kv`, and otherwise 10.
    pub fn keys(mut self, count: usize) -> Self {
        self.scenario_generator.keys = count;
        self
    }

    /// Sets the maximum number of reads and writes per transaction. The default is 4.
    pub fn max_transaction_length(mut self, length: usize) -> Self {
        self.scenario_generator.steps = length;
        self
    }

    /// Sets the number of writes after which the `kafka` and transaction workloads retire a key. The default is 16.
    pub fn max_writes_per_key(mut self, writes: usize) -> Self {
        self.scenario_generator.writes = writes;
        self
    }

    /// Sets the latency of messages between nodes. A mean of zero selects the default, 0.05 to 0.5 ms.
    pub fn latency(mut self, mean: Duration, distribution: Latency) -> Self {
        let mean = to_virtual(mean);
        self.scenario_generator.latency = match distribution {
            _ if mean == VirtualDuration::ZERO => LOCAL_LATENCY,
            Latency::Constant => Distribution::Shifted { by: mean, rest: Box::new(LOCAL_LATENCY) },
            Latency::Uniform => {
                Distribution::Uniform { low: VirtualDuration::ZERO, high: mean.saturating_mul(2) }
            }
            Latency::Exponential => Distribution::Exponential { mean },
        };
        self
    }

    /// Sets the fraction of messages between nodes that are dropped.
    pub fn loss(mut self, loss: Ratio) -> Self {
        self.scenario_generator.loss = loss;
        self
    }

    /// Adds a kind of fault to inject.
    pub fn nemesis(mut self, nemesis: Nemesis) -> Self {
        self.scenario_generator.nemeses.push(nemesis);
        self
    }

    /// Selects [`Generator::Classic`] and sets its mean time between faults, which is capped at a quarter of the duration. The
    /// default is 10 s.
    pub fn nemesis_interval(mut self, interval: Duration) -> Self {
        self.scenario_generator.nemesis_interval = to_virtual(interval);
        self.generator(Generator::Classic)
    }

    /// Sets how the nemeses are scheduled. The default is [`Generator::Swarm`].
    ///
    /// If partitions are the only nemesis, they always follow Maelstrom's schedule.
    pub fn generator(self, generator: Generator) -> Self {
        Self { fault_generator: Some(generator), ..self }
    }

    /// Sets the topology that the broadcast workload suggests to the nodes. The default is a grid.
    pub fn topology(self, topology: Topology) -> Self {
        Self { topology, ..self }
    }

    /// Sets the isolation level that transactions must satisfy. The default is strict serializability.
    pub fn isolation(self, isolation: IsolationLevel) -> Self {
        self.consistency_models([isolation.into()])
    }

    /// Sets several consistency models, all of which transactions must satisfy.
    pub fn consistency_models(self, models: impl IntoIterator<Item = ConsistencyModel>) -> Self {
        Self { models: models.into_iter().collect(), ..self }
    }

    /// Sets the fraction of operations that must succeed. The default is 0.
    pub fn availability(self, availability: f64) -> Self {
        Self { availability, ..self }
    }

    /// Sets the limits for checking each history, and the number of seeds that run in parallel.
    pub fn limits(self, limits: Limits) -> Self {
        Self { limits, ..self }
    }

    /// Sets whether the nodes run in real time. Such runs work on every platform, but cannot be replayed or shrunk.
    pub fn live(mut self, is_live: bool) -> Self {
        self.program.is_live = is_live;
        Self { is_live, ..self }
    }

    /// Returns whether the nodes run in [lockstep](Program::lockstep), by request or because the supervisor is unavailable.
    pub fn is_lockstep(&self) -> bool {
        self.program.is_lockstep()
    }

    /// Sets whether each line of a [saved log](TestRun::write_logs) starts with its virtual time. By default, the
    /// files hold exactly what the nodes wrote.
    pub fn log_times(self, has_log_times: bool) -> Self {
        Self { has_log_times, ..self }
    }

    /// Takes the nodes, clients and faults from a scenario, such as one from [`TestRun::shrink`], instead of generating them.
    ///
    /// If the scenario's first variant has the strategy `program`, a run must also meet its `available` expectations.
    ///
    /// # Errors
    /// Fails if the workload cannot run or check the scenario's operations.
    pub fn scenario(self, scenario: Scenario) -> Result<Self, Error> {
        let scenario = from_file_form(self.workload, scenario).map_err(Error::Invalid)?;
        self.program
            .node_config(&scenario, self.workload, self.topology, None)
            .map_err(|problem| Error::Invalid(problem.into()))?;
        Ok(Self { scenario: Some(scenario), ..self })
    }

    /// Returns the seed of the test's scenario, or 0 if it has none.
    pub fn default_seed(&self) -> u64 {
        self.scenario.as_ref().map_or(0, |scenario| scenario.variants[0].seed)
    }

    /// Returns a view of this test's progress, which another thread can display.
    pub fn progress(&self) -> Progress {
        self.program.progress()
    }

    /// Runs and checks one seed.
    ///
    /// # Errors
    /// Fails if the settings are invalid or the program cannot start, or on an interrupt.
    pub fn run<'a>(&'a self, seed: u64, interrupt: &'a AtomicBool) -> Result<TestRun<'a>, Error> {
        self.run_with(self.fault_generator.unwrap_or(Generator::Swarm), seed, interrupt)
    }

    /// Returns the fault generator if it was chosen by default and affects the runs, so that a replay command must name it.
    pub fn implicit_generator(&self) -> Option<Generator> {
        let matters = self.scenario.is_none()
            && self.scenario_generator.nemeses.iter().any(|&nemesis| nemesis != Nemesis::Partition);
        (matters && self.fault_generator.is_none()).then_some(Generator::Swarm)
    }

    fn run_with<'a>(
        &'a self,
        faults: Generator,
        seed: u64,
        interrupt: &'a AtomicBool,
    ) -> Result<TestRun<'a>, Error> {
        if self.is_live && self.needs_virtual_time() {
            return Err(Error::NeedsVirtualTime);
        }
        if self.models.is_empty() {
            return Err(Error::Invalid("at least one consistency model is required".into()));
        }
        if let Some(scenario) = &self.scenario {
            return TestRun::of_scenario(
                self,
                &self.with_program_variant(scenario)?,
                seed,
                Detail::Start,
                interrupt,
            );
        }
        let generator = self.validated_generator()?;
        let mut scenario = generator.scenario_with_operations(seed, &self.validated_operations()?);
        if faults != Generator::Classic {
            reschedule_faults(&mut scenario, &generator.nemeses, seed);
        }
        let mut run = TestRun::generated(self, scenario, &generator, interrupt)?;
        run.fault_generator = faults;
        Ok(run)
    }

    /// Returns a scenario whose first variant runs the program.
    fn with_program_variant(&self, scenario: &Scenario) -> Result<Scenario, Error> {
        if let Some(own) = scenario.variants.iter().find(|variant| variant.strategy.name == PROGRAM_STRATEGY)
        {
            return Ok(Scenario { variants: vec![own.clone()], ..scenario.clone() });
        }
        let mut only = variant(scenario.variants[0].seed);
        // Grades depend on the runs of engine 3.
        if !self.is_live && scenario.engine_version() > 3 {
            only.strategy.options = self.program.measurements(self.workload)?.scenario_options(scenario);
        }
        Ok(Scenario { variants: vec![only], ..scenario.clone() })
    }

    /// Asserts that every seed passes. If `ANACHRON_SEED` is set, only that seed is run, with the
    /// generator that `ANACHRON_GENERATOR` names, if any.
    ///
    /// # Panics
    /// Panics with the explanation, the path of an HTML report and the seed if a run does not pass, which includes an undecided
    /// run and one without successful operations. Like `anachron test`, it also fails if none of the listed faults occurred, or if
    /// the test cannot run.
    #[track_caller]
    pub fn assert(&self, seeds: Range<u64>) {
        let interrupt = AtomicBool::new(false);
        let result = match (replayed_seed(), replayed_generator()) {
            (Ok(Some(seed)), Ok(named)) => {
                self.run_with(self.fault_generator.or(named).unwrap_or(Generator::Swarm), seed, &interrupt)
            }
            (Ok(None), _) => match self.search_until_failure(seeds, &interrupt, &|| {}) {
                Ok((run, totals)) if run.status() == Severity::Pass && totals.status() != Severity::Pass => {
                    let account = totals.account(false);
                    panic!("{}\n{}", account.headline(Style::default()), account.all_remarks())
                }
                result => result.map(|(run, _)| run),
            },
            (Err(message), _) | (_, Err(message)) => panic!("{message}"),
        };
        let run = match result {
            Ok(run) if run.status() == Severity::Pass => return,
            Ok(run) => run,
            Err(error) => panic!("{error}"),
        };
        let command = replay_command(run.fault_generator, run.seed());
        let text = run.text(Wording::default()).unwrap_or_else(|error| format!("{error}\n"));
        let report = save_report(|file| run.write_html(command.clone(), file));
        let replay = if self.is_live { String::new() } else { format!("\nReplay: {command}") };
        panic!("seed {} failed\n{text}{report}{replay}", run.seed());
    }

    pub(super) fn workload_duration(&self) -> VirtualDuration {
        self.scenario.as_ref().map_or(self.scenario_generator.time, |scenario| scenario.duration)
    }
}

fn to_virtual(duration: Duration) -> VirtualDuration {
    VirtualDuration(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX))
}
