//! Everything that general code may know about a protocol, as functions of a configuration's final options.
//!
//! ```
//! use anachron_strategies::description::*;
//! use anachron_strategies::OptionError;
//! use anachron_strategies::Options;
//! use anachron_strategies::Strategy;
//! use anachron_strategies::StrategyEntry;
//!
//! const OPTIONS: &[OptionRow] =
//!     &[OptionRow::new("stale_reads", ValueType::Flag, "whether followers serve reads").default("false")];
//!
//! const ENTRY: StrategyEntry = StrategyEntry {
//!     options: option_docs!(OPTIONS),
//!     ..StrategyEntry::new("kv", |options| DESCRIPTION.configure(options, configure))
//! };
//!
//! static DESCRIPTION: Description =
//!     Description::new(ENTRY, OPTIONS, |subject| Promises::state_machine(subject.is("stale_reads", "false")))
//!         .prerequisites(&[&[(&["stale_reads=true"], &[needs::READ])]]);
//! # fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> { Err(options.error("name", "")) }
//!
//! assert_eq!(ENTRY.options[0].values, "true or false");
//! ```
//!
//! A described strategy must pass every check that its [`Promises`] allow. If it accepts commands that change its members, its
//! replicas must report their voters in `audited_log`, so that a removed node need not converge.

use std::fmt;

use anachron_scenario::{Change, Model};
pub use anachron_sim::{CausalContext, DeliveryOrder, Duties, Precision, Repair, Supersession, VersionRules};
use anachron_vocabulary::{Diagnostic, Key, NodeId};

pub use super::draw::Range;
pub use super::drill::Drill;
pub use super::feature::FeatureDraw;
pub use super::operations::DataType;
pub use super::option_row::{OptionRow, Purpose, ValueType, ValuesHelp};
pub use super::option_values::OptionValue;
pub use super::prerequisites::{Need, Remedy, Rule, Subject, needs};
pub use super::promises::{Promises, Survives};
pub use super::rules::Rules;
pub use super::situation::Situation;
use super::{Declared, OptionError, Options, Strategy, StrategyEntry};
#[doc(inline)]
pub use crate::option_docs;

type ListDrills = fn(Subject<'_>, &[NodeId]) -> Vec<Drill>;

/// The description of a protocol. It accompanies the configured strategy, under whichever name that is registered.
///
/// `option_docs!` turns the rows into the entry's `options`, and `Description::configure` lets a function read them with
/// `options.value` and `options.select`.
///
/// A run warns about a setting that lacks a *prerequisite*. Some seeds draw a *feature*, which is a combination of options and
/// faults, as a whole. A search names each `Situation` of the description that no run reached. It learns what an option controls
/// from its `Purpose`, and never from its name.
///
/// Two further parts of a description check that a feature does its job:
///
/// - `duties` derives rules for each step from the options. `Duties::with_lease` forbids a node to vote during a lease that it
///   supports. A transfer of the leadership lifts that rule for its term, and a change of the members lifts it for the rest of
///   the run.
/// - `drills` lists short tests, such as `Drill::new(period).promote(node).expect_leader(node)`. Each seed of `--chaos` runs one
///   on a new, healthy cluster with the options that it drew, unless a bug is injected. The built-in drills cover promotions,
///   transfers, membership changes, sloppy quorums and rejoining leaders.
#[derive(Clone, Copy)]
#[allow(missing_docs)] // the names document the fields
pub struct Description {
    pub entry: StrategyEntry,
    pub options: &'static [OptionRow],
    pub promises: fn(Subject<'_>) -> Promises,
    pub tagline: &'static str,
    pub mode_headings: &'static [(&'static str, &'static str)],
    pub prerequisites: &'static [&'static [Rule]],
    pub features: &'static [FeatureDraw],
    pub situations: &'static [Situation],
    pub duties: fn(&Options<'_>) -> Result<Duties, OptionError>,
    pub drills: Option<ListDrills>,
    pub data_type: fn(&anachron_scenario::Strategy) -> DataType,
    pub roles: fn(Subject<'_>) -> Roles,
    pub routing: Routing,
    pub rules: Option<fn(Subject<'_>) -> Rules>,
    pub base_mode: Option<fn(Subject<'_>) -> &'static str>,
    pub omitted_models: &'static [Model],
    pub alternative: Option<&'static str>,
    pub has_short_leases: bool,
    pub replica_of: Option<fn(Key, usize) -> NodeId>,
    pub explore_error: fn(Subject<'_>) -> Option<Diagnostic>,
}

impl Description {
    /// Describes a state machine with a leader, whose nodes are all replicas. `promises` returns the guarantees of a
    /// configuration, and the faults under which they hold.
    pub const fn new(
        entry: StrategyEntry,
        options: &'static [OptionRow],
        promises: fn(Subject<'_>) -> Promises,
    ) -> Self {
        Self {
            entry,
            options,
            promises,
            tagline: entry.summary,
            mode_headings: &[],
            prerequisites: &[],
            features: &[],
            situations: &[],
            duties: |_| Ok(Duties::NONE),
            drills: None,
            data_type: |_| DataType::StateMachine,
            roles: |_| Roles::Replicas,
            routing: Routing::Leader,
            rules: None,
            base_mode: None,
            omitted_models: &[],
            alternative: None,
            has_short_leases: false,
            replica_of: None,
            explore_error: |_| None,
        }
    }

    /// Sets a summary that fits on one line of a list.
    #[must_use]
    pub const fn tagline(self, tagline: &'static str) -> Self {
        Self { tagline, ..self }
    }

    /// Pairs names of modes with headings, under which `anachron list --modes` repeats them.
    #[must_use]
    pub const fn mode_headings(self, mode_headings: &'static [(&'static str, &'static str)]) -> Self {
        Self { mode_headings, ..self }
    }

    /// Lists what options and injected bugs need in order to act. A run warns about a setting that lacks a prerequisite.
    #[must_use]
    pub const fn prerequisites(self, prerequisites: &'static [&'static [Rule]]) -> Self {
        Self { prerequisites, ..self }
    }

    /// Lists the combinations of options and faults that some seeds draw as a whole.
    #[must_use]
    pub const fn features(self, features: &'static [FeatureDraw]) -> Self {
        Self { features, ..self }
    }

    /// Lists the situations that the guarantees are about.
    #[must_use]
    pub const fn situations(self, situations: &'static [Situation]) -> Self {
        Self { situations, ..self }
    }

    /// Derives from the options what the simulator checks in each step.
    #[must_use]
    pub const fn duties(self, duties: fn(&Options<'_>) -> Result<Duties, OptionError>) -> Self {
        Self { duties, ..self }
    }

    /// Lists the drills that a configuration must pass, given its nodes in a random order. Each seed of `--chaos` runs one of them.
    #[must_use]
    pub const fn drills(self, drills: fn(Subject<'_>, &[NodeId]) -> Vec<Drill>) -> Self {
        Self { drills: Some(drills), ..self }
    }

    /// Says what the replicas store. A hand-written scenario is refused if this type has none of its updates. The operations of a
    /// search follow from it only for a built-in strategy, and otherwise from a trial.
    #[must_use]
    pub const fn data_type(self, data_type: fn(&anachron_scenario::Strategy) -> DataType) -> Self {
        Self { data_type, ..self }
    }

    /// Says which nodes are not replicas.
    #[must_use]
    pub const fn roles(self, roles: fn(Subject<'_>) -> Roles) -> Self {
        Self { roles, ..self }
    }

    /// Says which node serves a request.
    #[must_use]
    pub const fn routing(self, routing: Routing) -> Self {
        Self { routing, ..self }
    }

    /// Sets the function that says whether a configuration has manual failover.
    #[must_use]
    pub const fn rules(self, rules: fn(Subject<'_>) -> Rules) -> Self {
        Self { rules: Some(rules), ..self }
    }

    /// Names the mode whose clients and messages a search starts from. It is needed only if the options can combine choices that no
    /// mode has. Changing its result changes the runs of `--chaos`.
    #[must_use]
    pub const fn base_mode(self, base_mode: fn(Subject<'_>) -> &'static str) -> Self {
        Self { base_mode: Some(base_mode), ..self }
    }

    /// Lists the models of the data type that a generator does not add to the mode's own. Changing them changes the case of each
    /// seed. A custom strategy still gets a model if its trial shows that it supports it.
    #[must_use]
    pub const fn omitted_models(self, omitted_models: &'static [Model]) -> Self {
        Self { omitted_models, ..self }
    }

    /// Says what to use instead, for updates that only a replicated state machine supports.
    #[must_use]
    pub const fn alternative(self, hint: &'static str) -> Self {
        Self { alternative: Some(hint), ..self }
    }

    /// Says that each update needs twelve message delays within one lease, so that a long latency must lengthen the lease.
    #[must_use]
    pub const fn with_short_leases(self) -> Self {
        Self { has_short_leases: true, ..self }
    }

    /// Names a replica of a key, given the number of nodes. It is needed only if other nodes may store the key too.
    #[must_use]
    pub const fn replica_of(self, replica_of: fn(Key, usize) -> NodeId) -> Self {
        Self { replica_of: Some(replica_of), ..self }
    }

    /// Gives the reason why the model checker must refuse a configuration, if there is one.
    #[must_use]
    pub const fn explore_error(self, explore_error: fn(Subject<'_>) -> Option<Diagnostic>) -> Self {
        Self { explore_error, ..self }
    }

    /// Calls `configure` with the defaults of the options filled in, and attaches this description to the result.
    ///
    /// # Errors
    /// Fails if `configure` does.
    pub fn configure(
        &'static self,
        options: &Options<'_>,
        configure: fn(&Options<'_>) -> Result<Box<dyn Strategy>, OptionError>,
    ) -> Result<Box<dyn Strategy>, OptionError> {
        let mut spec = options.spec.clone();
        for row in self.options {
            if let Some(default) = row.default {
                spec.options.entry(row.name).or_insert_with(|| Change::new("", default).value);
            }
        }

        let options = Options { spec: &spec, rows: self.options, ..*options };
        let strategy = configure(&options)?;
        let mut declared = Declared::of_protocol(self);
        declared.duties = (self.duties)(&options)?;
        Ok(declared.attach(strategy))
    }

    /// Returns the name of the option that has this purpose.
    pub fn option_for(&self, purpose: Purpose) -> Option<&'static str> {
        self.options.iter().find(|row| row.purpose == Some(purpose)).map(|row| row.name)
    }
}

impl fmt::Debug for Description {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.entry.name)
    }
}

/// The node that serves a client's request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Routing {
    /// A leader, to which another node may redirect the client.
    Leader,
    /// The node that receives the request, by itself.
    Local,
    /// The node that receives the request, which contacts a quorum of replicas.
    Coordinator,
}

/// The roles that a configuration gives to the nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Roles {
    /// Every node is a replica.
    Replicas,
    /// This node manages the membership and stores no objects. The others are replicas.
    Manager(NodeId),
    /// This many nodes are lock servers. The next is the resource, and the rest are workers.
    LockServers(usize),
}

impl Roles {
    /// Returns the roles of a cluster whose manager an option names. By default, it is the last node.
    pub fn managed_by(subject: Subject<'_>, option: &str) -> Self {
        Self::Manager(subject.node(option).unwrap_or(NodeId::from_index(subject.nodes() - 1)))
    }
}
