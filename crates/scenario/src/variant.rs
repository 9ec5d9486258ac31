//! Variants: the strategies that a scenario runs, and their expected results.

use anachron_environment::{NodeChoice, OperatorAction};
use anachron_vocabulary::{ClientId, Value, VirtualDuration, VirtualTime};
use serde::Deserialize;
use serde::de::{Deserializer, Error as _};

/// A strategy to run against the scenario's operations and faults.
///
/// To build one, start from [`Variant::new`] and modify its fields, because future versions may add more.
#[derive(Clone, PartialEq, Debug)]
pub struct Variant {
    /// The name, unique within the scenario.
    pub name: String,
    /// A short description.
    pub title: String,
    /// A description of this variant's result.
    pub result: Option<String>,
    /// The strategy that the nodes run.
    pub strategy: Strategy,
    /// Overrides of how clients select a node. Each applies to all of that client's operations.
    pub node_choices: Vec<(ClientId, NodeChoice)>,
    /// Operator actions that replace the scenario's, if set.
    pub operator: Option<Vec<OperatorAction>>,
    /// The default seed.
    pub seed: u64,
    /// The expected result.
    pub expect: Expectation,
}

impl Variant {
    /// Returns whether the variant has another seed than the default one.
    pub fn has_chosen_seed(&self) -> bool {
        self.seed != crate::resolve::DEFAULT_SEED
    }

    /// Creates a variant with seed 1 that is expected to be linearizable.
    pub fn new(name: &str, strategy: Strategy) -> Self {
        Self {
            name: name.to_owned(),
            title: name.to_owned(),
            result: None,
            strategy,
            node_choices: Vec::new(),
            operator: None,
            seed: 1,
            expect: Expectation::new(ExpectedVerdict::Linearizable),
        }
    }
}

/// The name and configuration of a strategy.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Strategy {
    /// The name, such as `single-leader` or `raft`.
    pub name: String,
    /// The options as raw JSON. They are validated when the strategy is built, because this crate does not
    /// know the strategies.
    #[serde(default)]
    pub options: serde_json::Map<String, serde_json::Value>,
    /// The names of the bugs to inject.
    #[serde(default, rename = "injected_bugs")]
    pub weakenings: Vec<String>,
}

impl Strategy {
    /// Creates a strategy with default options and no injected bugs.
    pub fn named(name: &str) -> Self {
        Self { name: name.to_owned(), options: serde_json::Map::new(), weakenings: Vec::new() }
    }
}

/// The expected result of a variant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Expectation {
    /// The verdict.
    pub verdict: ExpectedVerdict,
    /// The anomaly, by the checker's name for it, such as `stale-read`. Requires the verdict
    /// `not-linearizable`.
    pub anomaly: Option<String>,
    /// The consistency levels that hold for the variant's seed. Every other level must be violated or not
    /// applicable. Requires the verdict `not-linearizable`. Not checked if `None`.
    pub holds: Option<Vec<ExpectedLevel>>,
    /// The smallest k for which the history of the variant's seed is k-atomic. Not checked if `None`.
    pub k_atomicity: Option<u64>,
    /// Whether the replicas converge after healing. Not checked if `None`.
    pub converges: Option<bool>,
    /// Whether an operation completes after healing. Not checked if `None`.
    pub progresses: Option<bool>,
    /// Whether the cluster stalls: from some point until the end of the run, no node responds to any client.
    /// If `None`, a stall is not expected.
    pub stalls: Option<bool>,
    /// Written values that the replicas must still store after healing, possibly as siblings. A write that no
    /// later write has observed must not be lost.
    pub retains: Vec<Value>,
    /// The names of the invariants that the run is expected to violate. Any other violation is a run failure.
    pub violates: Vec<String>,
    /// The expected availability during the run.
    pub available: Vec<Available>,
    /// Bounds on the run's metrics.
    pub metrics: Vec<Bounds>,
    /// The seeds to check in addition to the variant's default seed.
    pub seeds: Option<SeedRange>,
    /// Bounds on the metrics of all the runs of `seeds` together. They do not apply without `seeds`.
    pub range_metrics: Vec<Bounds>,
}

impl Expectation {
    /// Creates an expectation that specifies only the verdict.
    pub fn new(verdict: ExpectedVerdict) -> Self {
        Self {
            verdict,
            anomaly: None,
            holds: None,
            k_atomicity: None,
            converges: None,
            progresses: None,
            stalls: None,
            retains: Vec::new(),
            violates: Vec::new(),
            available: Vec::new(),
            metrics: Vec::new(),
            seeds: None,
            range_metrics: Vec::new(),
        }
    }
}

/// An availability expectation: of the operations that `clients` call in `from..by`, none, some or all return
/// a result by `by`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Available {
    /// The clients whose operations count. Never empty.
    pub clients: Vec<ClientId>,
    /// The start of the interval.
    pub from: VirtualTime,
    /// The end of the interval, and the deadline for results. Later than `from`.
    pub by: VirtualTime,
    /// How many of the operations complete.
    pub completes: Completes,
}

/// Bounds on a metric. At least one bound is set.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Bounds {
    /// The name of the metric, such as `latency.read.ok.p99`. It is validated when the scenario runs, because
    /// this crate does not know the metrics.
    pub metric: String,
    /// The inclusive lower bound.
    pub min: Option<Quantity>,
    /// The inclusive upper bound.
    pub max: Option<Quantity>,
}

/// An exact duration or number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Quantity {
    /// A duration.
    Time(VirtualDuration),
    /// A number without a unit, such as a count or a ratio, in millionths.
    Millionths(u64),
}

/// How many operations complete. An operation that is rejected or receives no response has not completed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Completes {
    /// No operation completes.
    None,
    /// At least one operation completes.
    Some,
    /// Every operation completes.
    All,
}

impl Completes {
    /// Returns the name in scenario files: `none`, `some` or `all`.
    pub fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Some => "some",
            Self::All => "all",
        }
    }
}

/// A consistency level weaker than linearizability, named as in `anachron check --levels`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ExpectedLevel(&'static str);

impl ExpectedLevel {
    /// The levels that can hold for a non-linearizable history, from the top of the hierarchy down.
    pub const NAMES: [&'static str; 13] = [
        "sequential",
        "causal_memory",
        "causal_convergence",
        "weak_causal",
        "pram",
        "read_your_writes",
        "monotonic_reads",
        "monotonic_writes",
        "writes_follow_reads",
        "four_session_guarantees_one_order_each",
        "four_session_guarantees_one_order_for_all",
        "regular",
        "safe",
    ];

    /// Finds a level by its name, in any letter case and with spaces or hyphens for its underscores.
    pub(crate) fn find(text: &str) -> Option<Self> {
        let spelled = text.to_ascii_lowercase().replace([' ', '-'], "_");
        let spelled = if spelled == "causal" { "weak_causal" } else { &spelled };
        Self::NAMES.into_iter().find(|&name| name == spelled).map(Self)
    }

    /// Returns the level's name.
    pub fn name(self) -> &'static str {
        self.0
    }
}

impl<'de> Deserialize<'de> for ExpectedLevel {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::find(&text).ok_or_else(|| D::Error::unknown_variant(&text, &Self::NAMES))
    }
}

/// The expected verdict. A scenario cannot expect *undecided*.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExpectedVerdict {
    /// The history has a linearization.
    Linearizable,
    /// The history has no linearization.
    NotLinearizable,
}

impl ExpectedVerdict {
    /// Returns the name in scenario files: `linearizable` or `not-linearizable`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::NotLinearizable => "not-linearizable",
        }
    }
}

impl Expectation {
    /// Returns whether an anomaly is expected: the history is not linearizable, the replicas diverge, the
    /// cluster makes no progress after healing, or it is unavailable to some clients.
    pub fn is_anomaly(&self) -> bool {
        !self.is_passing() || self.has_unavailable_clients()
    }

    /// Returns whether the history is expected to be linearizable while the cluster is unavailable to some
    /// clients.
    pub fn is_safe_but_unavailable(&self) -> bool {
        self.verdict == ExpectedVerdict::Linearizable && self.has_unavailable_clients()
    }

    /// Describes the expected unavailability, if any.
    pub fn describe_unavailability(&self) -> Option<&'static str> {
        if self.progresses == Some(false) {
            return Some("no operation completes, even after healing");
        }
        self.has_unavailable_clients().then_some("unavailable to some clients during the run")
    }

    fn has_unavailable_clients(&self) -> bool {
        self.available.iter().any(|available| available.completes == Completes::None)
    }

    /// Returns whether the variant is expected to pass: the history is linearizable, and neither divergence
    /// nor a lack of progress is expected after healing. A passing variant may be unavailable while faults
    /// are active.
    pub fn is_passing(&self) -> bool {
        self.verdict == ExpectedVerdict::Linearizable
            && self.converges != Some(false)
            && self.progresses != Some(false)
    }
}

/// A range of seeds to check an expectation against.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SeedRange {
    /// The first seed.
    pub from: u64,
    /// The exclusive end of the range. Greater than `from`.
    pub to: u64,
    /// The seeds for which the expectation must hold.
    pub occurs: Occurs,
}

/// How often an expectation must hold across a range of seeds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Occurs {
    /// It must hold for every seed, including the variant's default seed.
    #[default]
    Always,
    /// It must hold for at least one seed in the range, and for the variant's default seed.
    Within,
    /// It must not hold for any seed, including the variant's default seed.
    Never,
}
