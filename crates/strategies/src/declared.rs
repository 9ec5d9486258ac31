//! What a strategy tells the chaos generator about itself, beyond its [`Mode`].
//!
//! A declaration accompanies the configured strategy, so it does not depend on the name under which that is registered.

use std::sync::atomic::AtomicBool;

use anachron_explore::{Nodes, Setup};
use anachron_scenario::{Change, Check, Scenario, Variant};
use anachron_sim::{Duties, Environment, Run};
use anachron_trace::Observer;
use anachron_vocabulary::{Initial, NodeId};

use super::description::{Description, Roles, Rules};
use super::draw::{Preserve, draw_options};
use super::mode::{Convergence, RequiredLinks, Retries};
use super::prerequisites::{Inactive, Subject};
use super::{DataType, Mode, Promises, Purpose, Strategy, StrategyEntry, conventions, find};
use crate::rng::Rng;

/// The probability that a declared option is drawn. Otherwise it keeps the mode's value.
const VARY_PERCENT: u64 = 50;

/// The liveness checks that a strategy claims to pass, and the options that a search may vary.
///
/// ```
/// use anachron_strategies::Declared;
/// use anachron_scenario::Check;
///
/// const DECLARED: Declared = Declared::new()
///     .checks(&[Check::StableLeader, Check::CatchUp])
///     .vary(&[("batch_size", &["1", "4", "64"])]);
/// ```
#[derive(Clone, Copy, Default, Debug)]
pub struct Declared {
    checks: &'static [Check],
    options: &'static [(&'static str, &'static [&'static str])],
    /// The description that derives the promises from the options, and gives the ranges of the options.
    pub protocol: Option<&'static Description>,
    /// What that description derives from the options of the configured strategy.
    pub duties: Duties,
    /// Whether the nodes are processes, which are slow to simulate and cannot declare anything.
    pub is_program: bool,
    /// Whether the replicas have a configuration of their own, so that no option may be drawn.
    pub is_configured: bool,
}

/// The nodes between which an operator moves the leadership.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ManualFailover {
    /// The first leader.
    pub leader: NodeId,
    /// The node after it, which is the same node in a cluster of one.
    pub successor: NodeId,
}

impl Declared {
    /// The declaration of a node program.
    pub const PROGRAM: Self = Self { is_program: true, ..Self::new() };

    /// Creates a declaration that claims nothing.
    pub const fn new() -> Self {
        Self {
            checks: &[],
            options: &[],
            protocol: None,
            duties: Duties::NONE,
            is_program: false,
            is_configured: false,
        }
    }

    /// Claims these checks, so that a run which breaks one fails. A check that is not claimed only reports what it saw.
    ///
    /// The checks that can be claimed are `StableLeader`, `CatchUp`, `Completion` and `Membership`.
    #[must_use]
    pub const fn checks(self, checks: &'static [Check]) -> Self {
        Self { checks, ..self }
    }

    /// Lets each seed draw these options from their values, which are written as for `--set`. No value may weaken a guarantee.
    ///
    /// Include values that turn off a redundant repair mechanism, which could mask a bug in another.
    #[must_use]
    pub const fn vary(self, options: &'static [(&'static str, &'static [&'static str])]) -> Self {
        Self { options, ..self }
    }

    /// Returns a strategy that runs like `strategy` and has this declaration.
    pub fn attach(self, strategy: Box<dyn Strategy>) -> Box<dyn Strategy> {
        Box::new(Annotated { declared: self, initial_as_null: strategy.initial_as_null().cloned(), strategy })
    }

    /// Returns the declaration of the built-in strategy with this name, for the generators whose runs depend on it.
    #[expect(clippy::disallowed_methods)] // under another name, those generators must keep treating a strategy as custom
    pub fn of_name(name: &str) -> Self {
        Self { is_program: name == "program", ..find(name).map(StrategyEntry::declared).unwrap_or_default() }
    }

    pub(super) const fn of_protocol(description: &'static Description) -> Self {
        Self { protocol: Some(description), ..Self::new() }
    }

    /// Returns the declaration of replicas that are configured with the default options of a description.
    pub const fn of_defaults(description: &'static Description) -> Self {
        Self { is_configured: true, ..Self::of_protocol(description) }
    }

    /// Returns a variant's configuration, if the strategy describes it.
    pub fn subject<'a>(self, scenario: &'a Scenario, variant: &'a Variant) -> Option<Subject<'a>> {
        Some(Subject { description: self.protocol?, scenario, variant })
    }

    /// Returns whether the strategy must pass a check, provided that its configuration promises it.
    pub fn claims(self, check: Check, mode: &Mode) -> bool {
        self.protocol.is_some()
            || self.checks.contains(&check)
            || check == Check::Probes && mode.required_links().is_some()
    }

    /// Returns what a variant guarantees, if the strategy derives that from its options.
    pub fn promises(self, scenario: &Scenario, variant: &Variant) -> Option<Promises> {
        self.subject(scenario, variant).map(Subject::promises)
    }

    /// Returns a mode without the retries and the convergence that a variant does not promise.
    pub fn narrow(self, mut mode: Mode, scenario: &Scenario, variant: &Variant) -> Mode {
        let Some(promises) = self.promises(scenario, variant) else { return mode };
        if !promises.deduplicates {
            mode.retries = Retries::GiveUp;
        }
        if !promises.catches_up && mode.at_rest == Convergence::AllAgree {
            mode.at_rest = Convergence::MayDiffer;
        }
        mode
    }

    /// Returns what the replicas store, if the strategy has a description.
    pub fn data_type(self, strategy: &anachron_scenario::Strategy) -> Option<DataType> {
        self.protocol.map(|description| (description.data_type)(strategy))
    }

    /// Returns the roles of the nodes, if the strategy has a description.
    pub fn roles(self, scenario: &Scenario, variant: &Variant) -> Option<Roles> {
        self.subject(scenario, variant).map(|subject| (subject.description.roles)(subject))
    }

    /// Returns the number of lock servers, if the strategy has any.
    pub fn lock_servers(self, scenario: &Scenario, variant: &Variant) -> Option<usize> {
        let Roles::LockServers(count) = self.roles(scenario, variant)? else { return None };
        Some(count)
    }

    /// Returns the options and injected bugs that a variant sets, but whose prerequisites are not met.
    pub fn inactive_settings(self, scenario: &Scenario, variant: &Variant) -> Vec<Inactive> {
        self.subject(scenario, variant).map(Subject::inactive_settings).unwrap_or_default()
    }

    /// Returns the promises for which a run is built. Where the strategy makes none, they are those of a typical consensus protocol.
    pub fn assumed_promises(self, mode: &Mode, scenario: &Scenario) -> Promises {
        self.promises(scenario, &scenario.variants[0]).unwrap_or_else(|| {
            let is_tolerant = mode.required_links() != Some(RequiredLinks::All);
            let voters = if is_tolerant { scenario.cluster.nodes.len() } else { 0 };
            let promises = Promises::state_machine(mode.is_linearizable()).with_elections(voters, true);
            let catches_up = mode.at_rest != Convergence::MayDiffer;
            Promises { tolerates_minority: is_tolerant, catches_up, ..promises }
        })
    }

    /// Draws the options of a scenario's only variant, except those named in `fixed`.
    pub fn draw_options(
        self,
        version: u32,
        scenario: &mut Scenario,
        fixed: &[String],
        preserve: Preserve,
        rng: &mut Rng,
    ) {
        if let Some(description) = self.protocol {
            draw_options(description, version, scenario, fixed, preserve, rng);
        }

        for &(name, values) in self.options.iter().filter(|(_, values)| !values.is_empty()) {
            let value = Change::new(name, rng.pick(values)).value;
            if rng.percent(VARY_PERCENT) && !fixed.iter().any(|option| option == name) {
                scenario.variants[0].strategy.options.insert(name.to_owned(), value);
            }
        }
    }
}

/// The facts about a described protocol that other crates use.
impl Declared {
    /// Returns the name under which the protocol is built in, and under which the catalogue has examples of it.
    pub fn built_in_name(self) -> Option<&'static str> {
        Some(self.protocol?.entry.name).filter(|name| super::is_built_in(name))
    }

    /// Returns a summary that fits on one line of a list.
    pub fn tagline(self) -> Option<&'static str> {
        Some(self.protocol?.tagline)
    }

    /// Returns the heading under which a list repeats a mode, if there is one.
    pub fn mode_heading(self, mode: &str) -> Option<&'static str> {
        self.protocol?.mode_headings.iter().find(|(name, _)| *name == mode).map(|(_, heading)| *heading)
    }

    /// Returns the names of the situations that the guarantees are about.
    pub fn situation_names(self) -> Vec<&'static str> {
        self.protocol
            .iter()
            .flat_map(|description| description.situations)
            .map(|situation| situation.name)
            .collect()
    }

    /// Returns whether each update needs twelve message delays within one lease.
    pub fn has_short_leases(self) -> bool {
        self.protocol.is_some_and(|description| description.has_short_leases)
    }

    /// Returns the rules by which a variant completes operations.
    pub fn rules(self, scenario: &Scenario, variant: &Variant) -> Option<Rules> {
        let subject = self.subject(scenario, variant)?;
        Some(subject.description.rules?(subject))
    }

    /// Returns the first leader of a variant and its successor, if only an operator can replace a leader.
    pub fn manual_failover(self, scenario: &Scenario, variant: &Variant) -> Option<ManualFailover> {
        if !self.rules(scenario, variant)?.has_manual_failover {
            return None;
        }
        let nodes = &scenario.cluster.nodes;
        let named = self.value_for(Purpose::InitialLeader, &variant.strategy);
        let leader = named.and_then(|name| nodes.iter().position(|node| name == node)).unwrap_or(0);
        let successor = NodeId::from_index((leader + 1) % nodes.len());
        Some(ManualFailover { leader: NodeId::from_index(leader), successor })
    }

    /// Returns the name of the option that has a purpose. A strategy without a description may lack that option.
    pub fn option_for(self, purpose: Purpose) -> Option<&'static str> {
        match self.protocol {
            Some(description) => description.option_for(purpose),
            None => conventions::option_for(purpose),
        }
    }

    /// Returns the explicit value of that option.
    pub fn value_for(
        self,
        purpose: Purpose,
        strategy: &anachron_scenario::Strategy,
    ) -> Option<&serde_json::Value> {
        strategy.options.get(self.option_for(purpose)?)
    }

    /// Returns whether a variant guarantees linearizability, if the strategy derives that from its options.
    pub fn promises_linearizability(self, scenario: &Scenario, variant: &Variant) -> Option<bool> {
        Some(self.promises(scenario, variant)?.linearizable)
    }

    /// Returns the names of the options and injected bugs that a variant sets, but whose prerequisites are not met.
    pub fn inactive_names(self, scenario: &Scenario, variant: &Variant) -> Vec<String> {
        self.inactive_settings(scenario, variant).into_iter().map(|setting| setting.name).collect()
    }
}

/// Returns a strategy whose clients see `initial`, although the registers of `strategy` start from null.
pub fn starting_from_null(strategy: Box<dyn Strategy>, initial: Initial) -> Box<dyn Strategy> {
    Box::new(Annotated { declared: strategy.declared(), initial_as_null: Some(initial), strategy })
}

/// A strategy with the facts that its entry knows and its replica type does not.
struct Annotated {
    strategy: Box<dyn Strategy>,
    declared: Declared,
    initial_as_null: Option<Initial>,
}

impl Strategy for Annotated {
    fn simulate(
        &self,
        environment: &Environment,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
    ) -> Run {
        self.strategy.simulate(environment, observer, interrupted)
    }

    fn nodes(&self, setup: Setup) -> Option<Box<dyn Nodes>> {
        // Only the simulator's clients exchange the initial values with null.
        if self.initial_as_null.is_some() { None } else { self.strategy.nodes(setup) }
    }

    fn accepts_logs(&self) -> bool {
        self.initial_as_null.is_none() && self.strategy.accepts_logs()
    }

    fn tolerates_disk_loss(&self) -> bool {
        self.strategy.tolerates_disk_loss()
    }

    fn initial_as_null(&self) -> Option<&Initial> {
        self.initial_as_null.as_ref()
    }

    fn declared(&self) -> Declared {
        self.declared
    }
}
