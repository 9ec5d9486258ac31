//! The table of strategies, which maps a name to a function that configures the strategy.
//!
//! The simulator is generic over the replica type. [`Strategy`] erases that type, at the cost of one dynamic call per run.

pub(crate) mod benchmark;
mod built_in;
pub(crate) mod conventions;
mod declared;
pub mod description;
pub(crate) mod draw;
pub(crate) mod drill;
mod dynamic;
pub(crate) mod feature;
pub(crate) mod lists;
pub mod mode;
#[doc(hidden)]
pub mod names;
pub(crate) mod obligations;
pub(crate) mod operations;
mod option_row;
mod option_values;
mod options;
pub(crate) mod prerequisites;
pub(crate) mod promises;
mod rules;
pub(crate) mod separate_tests;
mod settings;
mod signature;
mod situation;
mod variant_mode;
mod warnings;
#[doc(hidden)]
pub mod watchdog;

use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, PoisonError};

use anachron_explore::{Cluster, Nodes, Setup};
use anachron_node::Replica;
use anachron_scenario::Scenario;
use anachron_sim::{Environment, Run, simulate_catching};
use anachron_simulators::Simulated;
use anachron_trace::{Event, EventKind, Observer, Recorder, TraceLevel};

// The built-in strategies name this module as a plug-in would, which lets a test compile them in another crate.
use crate::strategy;
use crate::watch::InvariantMonitor;
use built_in::ENTRIES;

pub use declared::{Declared, ManualFailover};
pub use description::Description;
#[doc(hidden)]
pub use description::Rules;
pub(crate) use description::{Purpose, Roles};
pub(crate) use draw::Preserve;
pub use mode::Mode;
pub(crate) use operations::DataType;
pub(crate) use options::did_you_mean;
pub use options::{OptionDoc, OptionError, Options};
pub(crate) use promises::{Promises, Survives};
pub use settings::AcceptsSettings;
pub(crate) use settings::{bind, bind_settings};
#[doc(hidden)]
pub use signature::OptionType;
pub use warnings::option_warning;

/// A configured strategy that can run in any environment.
pub trait Strategy: Send + Sync {
    /// Runs without an observer. A panic in a replica propagates, because there is no observer to report it
    /// to.
    fn run(&self, environment: &Environment) -> Run;

    /// Runs and records every event.
    fn run_observed(&self, environment: &Environment) -> (Run, Vec<Event>);

    /// Runs with an [`InvariantMonitor`] attached.
    fn run_watched(&self, environment: &Environment) -> (Run, InvariantMonitor) {
        let (run, events) = self.run_observed(environment);
        let mut monitor = InvariantMonitor::default();
        for event in events {
            monitor.observe(event);
        }
        (run, monitor)
    }

    /// Returns nodes that the [model checker](crate::explore) can step individually, or `None` if the
    /// strategy supports only complete runs.
    fn nodes(&self, setup: Setup) -> Option<Box<dyn Nodes>> {
        let _ = setup;
        None
    }

    /// Returns the means to run with other settings than those of engine 3. If it is `None`, a scenario that has such settings is
    /// refused.
    fn accepts_settings(&self) -> Option<&dyn AcceptsSettings> {
        None
    }

    /// Returns whether campaigns may erase a node's disk. See [`Replica::TOLERATES_DISK_LOSS`].
    fn tolerates_disk_loss(&self) -> bool {
        false
    }

    /// Returns what the strategy has [declared](Declared::attach).
    fn declared(&self) -> Declared {
        Declared::new()
    }

    /// Simulates with an observer until the run ends or `interrupted` is set. The default implementation
    /// ignores `interrupted`.
    fn run_until(
        &self,
        environment: &Environment,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
    ) -> Run {
        let _ = interrupted;
        if observer.attention() == TraceLevel::Nothing {
            return self.run(environment);
        }
        let (run, events) = self.run_observed(environment);
        for event in events {
            observer.observe(event);
        }
        run
    }
}

/// Turns any replica type and its configuration into a [`Strategy`].
#[derive(Clone, Debug)]
pub struct Configured<R: Replica>(pub R::Config);

/// A built-in replica type and its configuration. Unlike [`Configured`], it uses the precompiled simulator.
#[doc(hidden)]
pub struct BuiltIn<R: Replica>(pub R::Config);

/// A simulation that reports to an observer. Every implementation is also a [`Strategy`].
pub trait Simulate: Send + Sync {
    /// Simulates until the run ends or `interrupted` is set.
    fn simulate(
        &self,
        environment: &Environment,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
    ) -> Run;

    /// See [`Strategy::accepts_settings`].
    fn accepts_settings(&self) -> Option<&dyn AcceptsSettings> {
        None
    }

    /// See [`Strategy::tolerates_disk_loss`].
    fn tolerates_disk_loss(&self) -> bool {
        false
    }

    /// See [`Strategy::declared`].
    fn declared(&self) -> Declared {
        Declared::new()
    }

    /// See [`Strategy::nodes`].
    fn nodes(&self, setup: Setup) -> Option<Box<dyn Nodes>> {
        let _ = setup;
        None
    }
}

impl<R> Simulate for Configured<R>
where
    R: Replica + 'static,
    R::Config: Send + Sync,
{
    fn simulate(
        &self,
        environment: &Environment,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
    ) -> Run {
        watchdog::start();
        simulate_catching::<R>(environment, &self.0, observer, interrupted)
    }

    fn accepts_settings(&self) -> Option<&dyn AcceptsSettings> {
        Some(self)
    }

    fn nodes(&self, setup: Setup) -> Option<Box<dyn Nodes>> {
        Some(Box::new(Cluster::new::<R>(self.0.clone(), setup, None)))
    }

    fn tolerates_disk_loss(&self) -> bool {
        R::TOLERATES_DISK_LOSS
    }
}

impl<R> Simulate for BuiltIn<R>
where
    R: Simulated,
    R::Config: Send + Sync,
{
    fn simulate(
        &self,
        environment: &Environment,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
    ) -> Run {
        watchdog::start();
        R::simulate(environment, &self.0, observer, interrupted)
    }

    fn accepts_settings(&self) -> Option<&dyn AcceptsSettings> {
        Some(self)
    }

    fn nodes(&self, setup: Setup) -> Option<Box<dyn Nodes>> {
        Some(R::nodes(&self.0, setup))
    }
}

/// An observer that requests no events, and so receives only a replica's panic, which it raises again.
struct PropagatePanics;

impl Observer for PropagatePanics {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Nothing
    }

    fn observe(&mut self, event: Event) {
        if let EventKind::Broken { node, text, .. } = event.what {
            panic!("{node} {text}");
        }
    }
}

impl<S: Simulate> Strategy for S {
    fn run(&self, environment: &Environment) -> Run {
        self.simulate(environment, &mut PropagatePanics, &AtomicBool::new(false))
    }

    fn run_observed(&self, environment: &Environment) -> (Run, Vec<Event>) {
        let mut recorder = Recorder::default();
        let run = self.simulate(environment, &mut recorder, &AtomicBool::new(false));
        (run, recorder.events)
    }

    fn run_watched(&self, environment: &Environment) -> (Run, InvariantMonitor) {
        let mut monitor = InvariantMonitor::default();
        let run = self.simulate(environment, &mut monitor, &AtomicBool::new(false));
        (run, monitor)
    }

    fn run_until(
        &self,
        environment: &Environment,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
    ) -> Run {
        self.simulate(environment, observer, interrupted)
    }

    fn accepts_settings(&self) -> Option<&dyn AcceptsSettings> {
        Simulate::accepts_settings(self)
    }

    fn nodes(&self, setup: Setup) -> Option<Box<dyn Nodes>> {
        Simulate::nodes(self, setup)
    }

    fn tolerates_disk_loss(&self) -> bool {
        Simulate::tolerates_disk_loss(self)
    }

    fn declared(&self) -> Declared {
        Simulate::declared(self)
    }
}

/// An entry in the table of strategies.
#[derive(Clone, Copy)]
pub struct StrategyEntry {
    /// The name in scenario files.
    pub name: &'static str,
    /// The family of protocols that the strategy belongs to, such as `consensus`.
    pub family: &'static str,
    /// A one-sentence description.
    pub summary: &'static str,
    /// The supported options.
    pub options: &'static [OptionDoc],
    /// The named configurations, each with its guarantee.
    pub modes: &'static [Mode],
    /// Returns the bugs that can be injected.
    pub weakenings: fn() -> Vec<BugDoc>,
    /// Builds the strategy from a variant's options.
    pub configure: fn(&Options<'_>) -> Result<Box<dyn Strategy>, OptionError>,
}

impl StrategyEntry {
    /// Creates an entry with no options, modes or injectable bugs. Add those with struct update syntax.
    pub const fn new(
        name: &'static str,
        configure: fn(&Options<'_>) -> Result<Box<dyn Strategy>, OptionError>,
    ) -> Self {
        let (family, summary) = ("custom", "a custom strategy");
        Self { name, family, summary, options: &[], modes: &[], weakenings: Vec::new, configure }
    }

    /// Returns the bugs that can be injected into this strategy.
    pub fn injectable_bugs(&self) -> Vec<BugDoc> {
        (self.weakenings)()
    }

    /// Returns the modes that campaigns test. If the entry declares none, returns [`Mode::BASE`] under the
    /// entry's name.
    pub fn campaign_modes(&self) -> &'static [Mode] {
        // Campaigns need `'static` modes, so one is leaked per strategy name.
        static DEFAULTS: Mutex<Vec<&'static Mode>> = Mutex::new(Vec::new());
        if !self.modes.is_empty() {
            return self.modes;
        }
        let mut defaults = DEFAULTS.lock().unwrap_or_else(PoisonError::into_inner);
        let mode = defaults.iter().copied().find(|mode| mode.name == self.name).unwrap_or_else(|| {
            let mode = &*Box::leak(Box::new(Mode { name: self.name, ..Mode::BASE }));
            defaults.push(mode);
            mode
        });
        std::slice::from_ref(mode)
    }
}

/// A description of a bug that can be injected into a strategy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BugDoc {
    /// The name in scenario files.
    pub name: &'static str,
    /// What the bug does.
    pub summary: &'static str,
    /// The system or publication in which the bug was reported.
    pub source: &'static str,
}

/// Returns the built-in strategies, in the order in which they are listed to users.
pub fn built_in_strategies() -> &'static [StrategyEntry] {
    ENTRIES
}

/// The first 15 [built-in strategies](built_in_strategies). This array cannot grow.
pub static STRATEGIES: [StrategyEntry; 15] = *ENTRIES.first_chunk().expect("no strategy is removed");

/// Returns whether a built-in strategy has this name, so that every executable and every report can run it.
#[doc(hidden)]
pub fn is_built_in(name: &str) -> bool {
    built_in_strategies().iter().any(|entry| entry.name == name)
}

/// Finds a built-in strategy by name.
pub fn find(name: &str) -> Option<&'static StrategyEntry> {
    built_in_strategies().iter().find(|entry| entry.name == name)
}

/// Returns every mode of every built-in strategy, each with its strategy.
pub fn modes() -> impl Iterator<Item = (&'static StrategyEntry, &'static Mode)> {
    modes_in(built_in_strategies())
}

/// Returns the [campaign modes](StrategyEntry::campaign_modes) of every strategy in `table`, each with its strategy.
pub fn modes_in(table: &[StrategyEntry]) -> impl Iterator<Item = (&StrategyEntry, &'static Mode)> {
    table.iter().flat_map(|entry| entry.campaign_modes().iter().map(move |mode| (entry, mode)))
}

/// Looks up the strategy that `spec` names in `table`, which is [`built_in_strategies`] or a custom table, and
/// configures it.
///
/// # Errors
/// Fails if the strategy is not found, rejects an option or injected bug, or supports none of the scenario's updates.
pub fn configure(
    table: &[StrategyEntry],
    scenario: &Scenario,
    spec: &anachron_scenario::Strategy,
) -> Result<Box<dyn Strategy>, OptionError> {
    let Some(entry) = table.iter().find(|entry| entry.name == spec.name) else {
        if spec.name == "program" {
            let message = "the strategy `program` starts processes, which a browser or a scenario alone cannot do\n\
                           hint: use `anachron run` with `--bin`";
            return Err(OptionError { option: "name".to_owned(), message: message.to_owned() });
        }
        let names: Vec<&str> = table.iter().map(|entry| entry.name).collect();
        let suggestion = did_you_mean(&spec.name, names.iter().copied());
        let message = format!(
            "unknown strategy `{}`{suggestion}\nhint: the available strategies are {}",
            spec.name,
            names.join(", ")
        );
        return Err(OptionError { option: "name".to_owned(), message });
    };
    let options = Options::new(entry, scenario, spec)?;
    let strategy = (entry.configure)(&options)?;
    operations::ensure_supported(strategy.declared(), scenario, spec)?;
    bind(strategy, scenario)
}
