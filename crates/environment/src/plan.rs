//! The faults that a seed decides: a scenario's `fault_plan`, its clock skew and its clock drift.

mod generate;
mod instantiate;
mod limits;
#[cfg(test)]
mod tests;

use anachron_vocabulary::{NodeId, Ratio, VirtualDuration, VirtualTime};

use crate::{Distribution, FaultKind};

pub use generate::{MAX_FAULTS, RandomSchedule, Shortfall, Topology};

/// The random faults of a scenario, and their limits.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct FaultPlan {
    /// The sources of faults.
    pub entries: Vec<RandomEntry>,
    /// The earliest start of a recurring fault.
    pub from: VirtualTime,
    /// The time by which every recurring fault ends.
    pub until: VirtualTime,
    /// The limit on nodes that are down or paused together. Without one, each entry has its own default.
    pub max_down: Option<u16>,
    /// The limit on distinct nodes that crash.
    pub max_crashed: u16,
}

/// One source of random faults.
#[derive(Clone, PartialEq, Debug)]
#[allow(clippy::large_enum_variant)] // Nearly every entry is of the large variant.
pub enum RandomEntry {
    /// A fault that starts and ends repeatedly.
    Recurring(RecurringFault),
    /// Offsets each wall clock by at most this much, for the whole run.
    ClockSkew(VirtualDuration),
    /// Changes the rate of each node's clocks, for the whole run.
    ClockDrift {
        /// The largest change, in parts per million.
        max_ppm: u32,
    },
}

/// A fault that starts and ends repeatedly.
#[derive(Clone, PartialEq, Debug)]
pub struct RecurringFault {
    /// The type of fault, with its parameters.
    pub kind: FaultKind,
    /// How it finds its targets.
    pub scope: Scope,
    /// The nodes that it may target, if not all.
    pub nodes: Option<Vec<NodeId>>,
    /// The time between its occurrences.
    pub interval: Interval,
    /// The time to repair.
    pub lasting: Distribution,
    /// The probability that a run omits the entry. Independently, its whole family, such as all clock faults, is omitted with the same
    /// probability. Varying the faults between runs finds more bugs (Groce et al. 2012, "Swarm Testing").
    pub omit: Option<Ratio>,
}

/// The time before the next fault.
#[derive(Clone, PartialEq, Debug)]
pub enum Interval {
    /// The time since the start of the previous fault, which must also have ended.
    Every(Distribution),
    /// The time to failure, since the end of the previous fault.
    Uptime(Distribution),
}

/// How a recurring fault finds its targets. The order determines random streams, so only append to it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    /// One fault at a time, on random nodes.
    Any,
    /// One fault at a time, on the leader.
    Leader,
    /// One fault at a time, on clients or their links.
    Clients,
    /// Each node fails and recovers independently.
    PerNode,
    /// So does each link between two nodes, in both directions.
    PerLink,
    /// So does each region, with all of its nodes.
    PerRegion,
}

impl Scope {
    /// All scopes, in the order of a file.
    pub const ALL: [Self; 6] =
        [Self::Any, Self::Leader, Self::Clients, Self::PerNode, Self::PerLink, Self::PerRegion];

    /// Returns the name of the group in a `fault_plan`.
    pub fn field(self) -> &'static str {
        match self {
            Self::Any => "kinds",
            Self::Leader => "at_leader",
            Self::Clients => "at_clients",
            Self::PerNode => "per_node",
            Self::PerLink => "per_link",
            Self::PerRegion => "per_region",
        }
    }

    /// Returns whether each target has a sequence of faults of its own.
    pub fn is_independent(self) -> bool {
        matches!(self, Self::PerNode | Self::PerLink | Self::PerRegion)
    }
}

impl RandomEntry {
    /// Returns whether the entry's position selects its random stream. The stream of any other entry depends on its type and scope.
    /// Saved seeds depend on this rule.
    fn is_positional(&self) -> bool {
        let fault = match self {
            Self::Recurring(fault) => fault,
            Self::ClockSkew(_) => return true,
            Self::ClockDrift { .. } => return false,
        };
        !fault.kind.has_own_stream()
            && !fault.scope.is_independent()
            && fault.nodes.is_none()
            && matches!(fault.interval, Interval::Every(Distribution::Exponential { .. }))
            && matches!(fault.lasting, Distribution::Exponential { .. })
    }

    /// Returns a name such as `crash`, `at_leader.pause` or `clock_skew`.
    pub fn name(&self) -> String {
        match self {
            Self::Recurring(RecurringFault { kind, scope: Scope::Any, .. }) => kind.name().to_owned(),
            Self::Recurring(RecurringFault { kind, scope, .. }) => {
                format!("{}.{}", scope.field(), kind.name())
            }
            Self::ClockSkew(_) => "clock_skew".to_owned(),
            Self::ClockDrift { .. } => "clock_drift_ppm".to_owned(),
        }
    }
}

impl RecurringFault {
    /// Creates a fault on random nodes, whose intervals and durations are exponentially distributed with these means.
    pub fn new(kind: FaultKind, mean_interval: VirtualDuration, mean_duration: VirtualDuration) -> Self {
        Self {
            kind,
            scope: Scope::Any,
            nodes: None,
            interval: Interval::Every(Distribution::Exponential { mean: mean_interval }),
            lasting: Distribution::Exponential { mean: mean_duration },
            omit: None,
        }
    }

    /// Returns whether the fault is meant to strike any number of nodes together, so that a limit defeats its purpose.
    pub fn is_unbounded(&self) -> bool {
        self.scope.is_independent() || matches!(self.kind, FaultKind::CrashAll(_))
    }

    /// Returns how many nodes may be down once this fault has started, if the plan sets no limit.
    fn default_max_down(&self, nodes: u16) -> u16 {
        if self.is_unbounded() {
            nodes
        } else if self.kind == FaultKind::Kill {
            largest_minority(nodes).max(1)
        } else {
            largest_minority(nodes)
        }
    }

    /// Estimates the fraction of the requested rate that is reached, given that each fault waits for the previous one to end.
    #[allow(clippy::cast_precision_loss)] // The result is an estimate.
    pub fn reachable_rate(&self) -> f64 {
        const POINTS: u64 = 512;
        /// The fractional parts of the square roots of 2, 3, 5 and 7, whose multiples spread evenly in four dimensions.
        const STEPS: [u64; 4] =
            [0x6a09_e667_f3bc_c908, 0xbb67_ae85_84ca_a73b, 0x3c6e_f372_fe94_f82b, 0xa54f_f53a_5f1d_36f1];
        let Interval::Every(every) = &self.interval else { return 1.0 };
        let mut requested = 1.0;
        let mut actual = 1.0;
        for point in 1..=POINTS {
            let words = STEPS.map(|step| step.wrapping_mul(point));
            let interval = every.sample([words[0], words[2]]);
            requested += interval.0 as f64;
            actual += interval.max(self.lasting.sample([words[1], words[3]])).0 as f64;
        }
        requested / actual
    }
}

impl FaultPlan {
    /// Returns whether the seed decides no fault.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Gives the plan the form that parsing its file would give it, for a cluster of `nodes` nodes.
    pub fn normalize(&mut self, nodes: u16) {
        if self.is_empty() {
            *self = Self::default();
            return;
        }

        let (positional, others): (Vec<_>, Vec<_>) =
            self.entries.drain(..).partition(RandomEntry::is_positional);
        self.entries = [positional, others].concat();

        let minority = largest_minority(nodes);
        if self.max_down.is_none() && self.is_default_max_down(minority, nodes) {
            self.max_down = Some(minority);
        }
    }

    /// Returns the entries of the file's `fault_plan`.
    pub fn recurring(&self) -> impl Iterator<Item = &RecurringFault> {
        self.entries.iter().filter_map(|entry| match entry {
            RandomEntry::Recurring(fault) => Some(fault),
            RandomEntry::ClockSkew(_) | RandomEntry::ClockDrift { .. } => None,
        })
    }

    /// Returns whether the file has a `fault_plan`.
    pub fn has_recurring(&self) -> bool {
        self.recurring().next().is_some()
    }

    /// Returns the largest offset of a wall clock.
    pub fn clock_skew(&self) -> Option<VirtualDuration> {
        self.entries
            .iter()
            .find_map(|entry| if let RandomEntry::ClockSkew(max) = entry { Some(*max) } else { None })
    }

    /// Returns the largest lasting drift of a clock.
    pub fn clock_drift_ppm(&self) -> Option<u32> {
        self.entries.iter().find_map(|entry| {
            if let RandomEntry::ClockDrift { max_ppm } = entry { Some(*max_ppm) } else { None }
        })
    }

    /// Returns whether setting `max_down` to `limit` is the same as omitting it.
    pub fn is_default_max_down(&self, limit: u16, nodes: u16) -> bool {
        limit == largest_minority(nodes)
            && self.recurring().all(|fault| fault.default_max_down(nodes) == limit)
    }
}

fn largest_minority(nodes: u16) -> u16 {
    nodes.saturating_sub(1) / 2
}
