//! The table of strategies, which maps a name to a function that configures the strategy.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! The simulator is generic over the replica type. [`Strategy`] erases that type, at the cost of one dynamic call per run.
//!
//! Each built-in strategy has one `Description`, which travels with the configured strategy (`Strategy::declared`). It has one
//! row for each option. It derives the guarantees, the tolerated faults, the data type and the roles from a run's final
//! options, and lists the situations that a search should reach. A trial run, and not the description, chooses the operations
//! of a strategy that is not built in. Clippy rejects `find`, so that general code does not look a strategy up by its name.
//!
//! The simulator takes the rules that it checks from the description (`Duties`), so a node that ignores an option cannot turn
//! off its check. Each seed of `--chaos` also runs a drill or a general test as a separate simulation, which leaves the seed's
//! own run unchanged.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | The built-in strategies, and how to add one | `built_in/mod.rs` |
//! | Descriptions | `description.rs` |
//! | An option, and how to add one | `option_row.rs` |
//! | Modes, and what a configuration guarantees | `mode.rs`, `promises.rs` |
//! | What the chaos generator may assume | `declared.rs` |
//! | Short tests on a healthy cluster | `drill.rs`, `separate_tests.rs` |
//! | Strategies without a description | `conventions.rs` |

pub mod benchmark;
mod built_in;
pub mod conventions;
mod declared;
pub mod description;
pub mod draw;
pub mod drill;
pub mod feature;
pub mod lists;
pub mod mode;
pub mod names;
pub mod obligations;
pub(crate) mod operations;
mod option_row;
mod option_values;
mod options;
pub mod prerequisites;
pub(crate) mod promises;
pub mod rng;
mod rules;
pub mod separate_tests;
mod signature;
mod situation;
mod variant_mode;
mod warnings;
pub mod watchdog;

use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, PoisonError};

use anachron_explore::{Cluster, Nodes, Setup};
use anachron_node::Replica;
use anachron_scenario::Scenario;
use anachron_sim::{Control, Environment, Run, simulate};
use anachron_simulators::Simulated;
use anachron_trace::{Event, EventKind, Observer, Recorder, TraceLevel};
use anachron_vocabulary::{Diagnostic, Initial};
use built_in::ENTRIES;
pub use declared::{Declared, ManualFailover, starting_from_null};
pub use description::Purpose;
pub use description::Roles;
pub use description::{Description, Rules};
pub use draw::Preserve;
pub use mode::Mode;
pub use operations::DataType;
pub use options::did_you_mean;
pub use options::{OptionDoc, OptionError, Options};
pub use promises::Promises;
pub use promises::Survives;
pub use signature::OptionType;
pub use warnings::option_warning;

// The built-in strategies name this module as a plug-in would, which lets a test compile them in another crate.
pub use crate as strategy;

/// A configured strategy that can run in any environment.
pub trait Strategy: Send + Sync {
    /// Simulates until the run ends or `interrupted` is set. A panic in a replica ends the run, and is reported to `observer`.
    fn simulate(
        &self,
        environment: &Environment,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
    ) -> Run;

    /// Returns nodes that the model checker can step individually, or `None` if the
    /// strategy supports only complete runs.
    fn nodes(&self, setup: Setup) -> Option<Box<dyn Nodes>> {
        let _ = setup;
        None
    }

    /// Returns whether the nodes can start from given logs. See [`Replica::journal_with_log`].
    fn accepts_logs(&self) -> bool {
        false
    }

    /// Returns whether campaigns may erase a node's disk. See [`Replica::TOLERATES_DISK_LOSS`].
    fn tolerates_disk_loss(&self) -> bool {
        false
    }

    /// Returns the initial values that the clients must see in place of null, if the replicas do not know them.
    fn initial_as_null(&self) -> Option<&Initial> {
        None
    }

    /// Returns what the strategy has [declared](Declared::attach).
    fn declared(&self) -> Declared {
        Declared::new()
    }

    /// Runs without an observer. A panic in a replica propagates, because there is no observer to report it
    /// to.
    fn run(&self, environment: &Environment) -> Run {
        self.simulate(environment, &mut PropagatePanics, &AtomicBool::new(false))
    }

    /// Runs and records every event.
    fn run_observed(&self, environment: &Environment) -> (Run, Vec<Event>) {
        let mut recorder = Recorder::default();
        let run = self.simulate(environment, &mut recorder, &AtomicBool::new(false));
        (run, recorder.events)
    }
}

/// Turns any replica type and its configuration into a [`Strategy`].
#[derive(Clone, Debug)]
pub struct Configured<R: Replica>(pub R::Config);

/// A built-in replica type and its configuration. Unlike [`Configured`], it uses the precompiled simulator.
pub struct BuiltIn<R: Replica>(pub R::Config);

impl<R> Strategy for Configured<R>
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
        simulate::<R>(environment, &self.0, observer, Control::guarded(interrupted))
    }

    fn nodes(&self, setup: Setup) -> Option<Box<dyn Nodes>> {
        Some(Box::new(Cluster::new::<R>(self.0.clone(), setup, None)))
    }

    fn accepts_logs(&self) -> bool {
        R::journal_with_log(1, &[]).is_some()
    }

    fn tolerates_disk_loss(&self) -> bool {
        R::TOLERATES_DISK_LOSS
    }
}

impl<R> Strategy for BuiltIn<R>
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

    fn nodes(&self, setup: Setup) -> Option<Box<dyn Nodes>> {
        Some(R::nodes(&self.0, setup))
    }

    fn accepts_logs(&self) -> bool {
        R::journal_with_log(1, &[]).is_some()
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

/// A closure that builds a strategy from a variant's options.
type ConfigureClosure = dyn Fn(&Options<'_>) -> Result<Box<dyn Strategy>, OptionError> + Send + Sync;

/// The code that builds the strategy of a [`StrategyEntry`] from a variant's options.
#[derive(Clone, Copy)]
pub enum Configure {
    /// A function, which a constant can name.
    Function(fn(&Options<'_>) -> Result<Box<dyn Strategy>, OptionError>),
    /// A closure, for a strategy that is added at run time, such as a node program.
    Closure(&'static ConfigureClosure),
}

impl Configure {
    /// Builds the strategy.
    ///
    /// # Errors
    /// Fails if the strategy rejects the options.
    pub fn call(self, options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
        match self {
            Self::Function(function) => function(options),
            Self::Closure(closure) => closure(options),
        }
    }

    /// Returns whether both are the same function or the same closure.
    fn is_same_as(self, other: Self) -> bool {
        match (self, other) {
            (Self::Function(own), Self::Function(other)) => std::ptr::fn_addr_eq(own, other),
            (Self::Closure(own), Self::Closure(other)) => std::ptr::addr_eq(own, other),
            _ => false,
        }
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
    pub configure: Configure,
}

impl StrategyEntry {
    /// Creates an entry with no options, modes or injectable bugs. Add those with struct update syntax.
    pub const fn new(
        name: &'static str,
        configure: fn(&Options<'_>) -> Result<Box<dyn Strategy>, OptionError>,
    ) -> Self {
        let configure = Configure::Function(configure);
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

/// Returns whether a built-in strategy has this name, so that every executable and every report can run it.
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
            let message = Diagnostic::new(
                "the strategy `program` starts processes, which a browser or a scenario alone cannot do",
            )
            .with_hint("use `anachron run` with `--bin`");
            return Err(OptionError { option: "name".to_owned(), diagnostic: message });
        }
        let names: Vec<&str> = table.iter().map(|entry| entry.name).collect();
        let suggestion = did_you_mean(&spec.name, names.iter().copied());
        let message = Diagnostic::new(format!("unknown strategy `{}`", spec.name))
            .with_hints(suggestion)
            .with_hint(format!("the available strategies are {}", names.join(", ")));
        return Err(OptionError { option: "name".to_owned(), diagnostic: message });
    };
    let options = Options::new(entry, scenario, spec)?;
    let strategy = entry.configure.call(&options)?;
    operations::ensure_supported(strategy.declared(), scenario, spec)?;
    Ok(strategy)
}
