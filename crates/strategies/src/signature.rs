//! Finds the types of an entry's options, and what its strategy declares, before there is a scenario.
//!
//! The accessor with which `configure` parses an option is that option's type, so configuring each mode once reveals the types of
//! built-in and custom strategies alike. An [`OptionDoc`](super::OptionDoc) only has text for people.

use std::ops::RangeInclusive;
use std::sync::{Mutex, OnceLock, PoisonError};

use anachron_scenario::Scenario;
use anachron_sim::catch_panic;
use serde_json::json;

use super::description::Routing;
use super::mode;
use super::operations::DataType;
use super::{Declared, Mode, Options, Promises, StrategyEntry, conventions};

/// The numbers of nodes that are tried, because a strategy may reject some.
const CLUSTER_SIZES: [u16; 5] = [5, 3, 4, 2, 1];

/// The type of an option's values.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum OptionType {
    /// One of these names, each of which selects another algorithm.
    Choice(Vec<String>),
    /// A boolean.
    Flag,
    /// A duration.
    Duration,
    /// A pair of durations.
    DurationRange,
    /// An integer.
    Number(RangeInclusive<usize>),
    /// A number of replicas, `quorum` or `all`.
    Quorum,
    /// The name of a node.
    Node,
    /// A list of such names.
    Nodes,
}

impl OptionType {
    /// Returns the values that are words.
    pub fn words(&self) -> Vec<&str> {
        match self {
            Self::Choice(names) => names.iter().map(String::as_str).collect(),
            Self::Quorum => vec!["quorum", "all"],
            _ => Vec::new(),
        }
    }
}

/// The options that a `configure` function has parsed, with their types.
pub(super) type ParsedOptions = Mutex<Vec<(&'static str, OptionType)>>;

#[derive(Default)]
struct Signature {
    types: Vec<(&'static str, OptionType)>,
    declared: Declared,
    /// The data type of a mode, if the strategy describes it.
    data_type: Option<DataType>,
    /// The promises of each mode, which only a search needs.
    promises: OnceLock<Vec<Promises>>,
}

impl Signature {
    fn observe(entry: &StrategyEntry) -> Self {
        let mut signature = Self::default();
        for mode in entry.campaign_modes() {
            let is_accepted = CLUSTER_SIZES.into_iter().any(|size| signature.try_mode(entry, mode, size));
            if is_accepted && entry.options.iter().all(|option| signature.type_of(option.name).is_some()) {
                break;
            }
        }
        signature
    }

    /// Configures a mode, records what that reveals, and returns whether the strategy has accepted it.
    fn try_mode(&mut self, entry: &StrategyEntry, mode: &Mode, size: u16) -> bool {
        let Some(scenario) = smallest_scenario(mode, size) else { return false };
        let variant = &scenario.variants[0];
        let Ok(options) = Options::new(entry, &scenario, &variant.strategy) else { return false };

        // A run reports the panic of a custom strategy.
        let parsed = ParsedOptions::default();
        let configured = catch_panic(|| entry.configure.call(&options.recording(&parsed)));
        self.types.extend(parsed.into_inner().unwrap_or_else(PoisonError::into_inner));

        let Ok(Ok(strategy)) = configured else { return false };
        self.declared = strategy.declared();
        self.data_type = self.declared.data_type(&variant.strategy);
        true
    }

    fn type_of(&self, option: &str) -> Option<&OptionType> {
        self.types.iter().find(|(name, _)| *name == option).map(|(_, option_type)| option_type)
    }
}

/// Returns a scenario that has a mode's options and cluster, and no faults.
fn smallest_scenario(mode: &Mode, size: u16) -> Option<Scenario> {
    let file = json!({
        "model": mode.object.model(),
        "cluster": {"nodes": mode.cluster.names(size)},
        "strategy": {"name": "any", "options": mode::options(mode, size)},
        "clients": [{"name": "c", "workload": {"operations": 1}}],
    });
    Scenario::from_json(&file)
}

impl StrategyEntry {
    /// Returns what the strategy declares. If a run is at hand, ask its configured strategy instead.
    pub fn declared(&self) -> Declared {
        self.signature().declared
    }

    /// Returns which node serves a request.
    pub fn routing(&self) -> Routing {
        self.declared().protocol.map_or_else(|| conventions::routing(self), |description| description.routing)
    }

    /// Returns the type of an option, or `None` if no mode reads it.
    pub fn option_type(&self, option: &str) -> Option<&'static OptionType> {
        self.signature().type_of(option)
    }

    /// Returns the values of an option that are words.
    pub fn option_words(&self, option: &str) -> Vec<&'static str> {
        self.option_type(option).map(OptionType::words).unwrap_or_default()
    }

    /// Returns whether an option is a choice between named alternatives, which selects an algorithm instead of tuning it.
    pub fn is_choice(&self, option: &str) -> bool {
        matches!(self.option_type(option), Some(OptionType::Choice(_)))
    }

    /// Returns whether the strategy is meant for transactions rather than single operations.
    pub fn is_transactional(&self) -> bool {
        self.signature().data_type == Some(DataType::Transactions)
    }

    /// Returns whether the strategy's description says that only an operator replaces the leader of a mode.
    pub fn has_manual_failover(&self, mode: &Mode) -> bool {
        let scenario = if self.options.is_empty() { None } else { smallest_scenario(mode, 3) };
        let rules = scenario.and_then(|scenario| self.declared().rules(&scenario, &scenario.variants[0]));
        rules.is_some_and(|rules| rules.has_manual_failover)
    }

    /// Returns what each mode promises without faults, if the strategy is described.
    pub fn promises_of_modes(&self) -> &'static [Promises] {
        let signature = self.signature();
        signature.promises.get_or_init(|| {
            let scenarios = self.campaign_modes().iter().filter_map(|mode| smallest_scenario(mode, 3));
            scenarios
                .filter_map(|scenario| signature.declared.promises(&scenario, &scenario.variants[0]))
                .collect()
        })
    }

    /// Returns the entry's signature, which is observed once and never freed, because tables are static.
    fn signature(&self) -> &'static Signature {
        static KNOWN: Mutex<Vec<(StrategyEntry, &'static Signature)>> = Mutex::new(Vec::new());
        let known = || KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        let is_same = |other: &Self| {
            other.configure.is_same_as(self.configure)
                && std::ptr::eq(other.options, self.options)
                && std::ptr::eq(other.modes, self.modes)
        };
        if let Some(&(_, signature)) = known().iter().find(|(entry, _)| is_same(entry)) {
            return signature;
        }

        // The lock is not held here, because a strategy may configure another.
        let signature = &*Box::leak(Box::new(Signature::observe(self)));
        known().push((*self, signature));
        signature
    }
}
