//! Stores the faults that [`Fault`] and [`FaultPlan`] have no case for, and reads them back as typed views.
//!
//! ```
//! use anachron_vocabulary::NodeId;
//! use anachron_world::{Fault, FaultView};
//!
//! assert_eq!(Fault::kill(NodeId(1)).views().collect::<Vec<_>>(), [FaultView::Kill(NodeId(1))]);
//! ```
//!
//! Those types are released, so they cannot grow. No other module may depend on the encodings below.

use anachron_vocabulary::{ClientId, Endpoint, NodeId, VirtualDuration};

use crate::random_faults::{Interval, RandomEntry, RandomFaults, RandomKind, RecurringFault, Scope};
use crate::{Distribution, Fault, FaultKind, FaultPlan, FaultView, PlannedFault, UnsyncedTail};

impl Fault {
    /// Creates a fault that kills a node's process and restarts it when the fault ends. Every record survives,
    /// but the unsynced ones stay unsynced, so a later crash can lose them.
    ///
    /// The fault has two parts, which must stay together: a disk that makes nothing durable, and a crash that
    /// keeps every record. Use [`together`](Self::together) to kill several nodes, but schedule
    /// other kinds of fault separately: a mixed fault is not a kill, and makes the records durable.
    pub fn kill(node: NodeId) -> Self {
        Self::Together(kill_parts(node).into())
    }

    /// Creates a fault that suspends a node or a client. A paused client keeps its session, but sends nothing, and handles its
    /// responses and timeouts when it resumes.
    pub fn pause(target: Endpoint) -> Self {
        match target {
            Endpoint::Node(node) => Self::Pause { node },
            // No file can describe a link without receivers.
            Endpoint::Client(_) => {
                Self::Slow { from: vec![target], to: Vec::new(), extra: Distribution::ZERO }
            }
        }
    }

    /// Returns the simultaneous effects that the fault consists of. Use this instead of [`parts`](Self::parts) to find out what a
    /// fault does.
    #[doc(hidden)]
    pub fn views(&self) -> impl Iterator<Item = FaultView<'_>> + Clone {
        let parts = self.parts();
        let is_kill = |pair: &[Self]| matches!(pair[0], Self::LyingSync { node } if pair == kill_parts(node));
        let parts_per_view = if parts.chunks(2).all(is_kill) { 2 } else { 1 };
        parts.chunks(parts_per_view).map(|chunk| match chunk {
            [Self::LyingSync { node }, _] => FaultView::Kill(*node),
            _ => chunk[0].part_view(),
        })
    }

    /// Returns the view of a single part, which is never a kill.
    pub(crate) fn part_view(&self) -> FaultView<'_> {
        paused_client(self).map_or(FaultView::Plain(self), FaultView::PauseClient)
    }
}

fn kill_parts(node: NodeId) -> [Fault; 2] {
    [Fault::LyingSync { node }, Fault::Crash { node, tail: UnsyncedTail::Keep, wipe: false }]
}

fn paused_client(part: &Fault) -> Option<&ClientId> {
    match part {
        Fault::Slow { from, to, extra } if to.is_empty() && *extra == Distribution::ZERO => {
            if let [Endpoint::Client(client)] = &from[..] { Some(client) } else { None }
        }
        _ => None,
    }
}

impl PlannedFault {
    /// Returns the entry that offsets each node's wall clock at the start of a run, by an amount that is drawn
    /// uniformly from `-max` to `max`. It is a clock step that never recurs, and ignores the plan's time limits.
    ///
    /// Put it last in a plan, so that the other kinds keep their random streams.
    pub fn clock_skew(max: VirtualDuration) -> Self {
        Self {
            kind: FaultKind::ClockStep(max),
            mean_interval: VirtualDuration(u64::MAX),
            mean_duration: VirtualDuration::ZERO,
        }
    }

    pub(crate) fn view(&self) -> RandomEntry {
        let (omit, kind) = match &self.kind {
            FaultKind::ClockStep(max) if *self == Self::clock_skew(*max) => {
                return RandomEntry::ClockSkew(*max);
            }
            FaultKind::Sometimes(probability, kind) => (Some(*probability), &**kind),
            kind => (None, kind),
        };
        let (scope, kind) = match kind {
            FaultKind::AtLeader(kind) => (Scope::Leader, &**kind),
            FaultKind::AtClients(kind) => (Scope::Clients, &**kind),
            kind => (Scope::Any, kind),
        };
        RandomEntry::Recurring(RecurringFault {
            kind: RandomKind::Plain(kind.clone()),
            scope,
            nodes: None,
            interval: Interval::Every(Distribution::Exponential { mean: self.mean_interval }),
            lasting: Distribution::Exponential { mean: self.mean_duration },
            omit,
        })
    }
}

impl RandomEntry {
    /// Returns the entry as a [`FaultPlan`] stores it, or `None` if it must be stored elsewhere.
    pub fn to_planned(&self) -> Option<PlannedFault> {
        match self {
            Self::ClockSkew(max) => Some(PlannedFault::clock_skew(*max)),
            Self::Recurring(RecurringFault {
                kind: RandomKind::Plain(kind),
                scope,
                nodes: None,
                interval: Interval::Every(Distribution::Exponential { mean: mean_interval }),
                lasting: Distribution::Exponential { mean: mean_duration },
                omit,
            }) => {
                let mut kind = match scope {
                    Scope::Any => kind.clone(),
                    Scope::Leader => FaultKind::AtLeader(Box::new(kind.clone())),
                    Scope::Clients => FaultKind::AtClients(Box::new(kind.clone())),
                    Scope::PerNode | Scope::PerLink | Scope::PerRegion => return None,
                };
                if let Some(probability) = omit {
                    kind = FaultKind::Sometimes(*probability, Box::new(kind));
                }
                Some(PlannedFault { kind, mean_interval: *mean_interval, mean_duration: *mean_duration })
            }
            Self::Recurring(_) | Self::ClockDrift { .. } => None,
        }
    }
}

/// The part of a scenario's [`RandomFaults`] that a [`FaultPlan`] cannot hold.
#[doc(hidden)]
#[derive(Clone, PartialEq, Debug, Default)]
pub struct PlanSupplement {
    pub entries: Vec<RandomEntry>,
    /// The value of [`FaultPlan::max_nodes_down`] that means that no limit was chosen.
    pub unset_max_down: Option<u16>,
}

impl FaultPlan {
    /// Returns the random faults of this plan, followed by those of its supplement.
    #[doc(hidden)]
    pub fn view(&self, supplement: &PlanSupplement) -> RandomFaults {
        let is_limit_unset = supplement.unset_max_down == Some(self.max_nodes_down);
        RandomFaults {
            entries: self
                .kinds
                .iter()
                .map(PlannedFault::view)
                .chain(supplement.entries.iter().cloned())
                .collect(),
            from: self.from,
            until: self.until,
            max_down: if is_limit_unset { None } else { Some(self.max_nodes_down) },
            max_crashed: self.max_nodes_crashed,
        }
    }
}

impl RandomFaults {
    /// Reverses [`FaultPlan::view`], for a cluster of `nodes` nodes.
    pub fn to_stored(&self, nodes: u16) -> (FaultPlan, PlanSupplement) {
        let mut plan = FaultPlan {
            kinds: Vec::new(),
            from: self.from,
            until: self.until,
            max_nodes_down: self.max_down.unwrap_or(crate::random_faults::largest_minority(nodes)),
            max_nodes_crashed: self.max_crashed,
        };
        let mut supplement = PlanSupplement::default();
        for entry in &self.entries {
            match entry.to_planned() {
                Some(planned) => plan.kinds.push(planned),
                None => supplement.entries.push(entry.clone()),
            }
        }
        if self.max_down.is_none() && !self.is_default_max_down(plan.max_nodes_down, nodes) {
            supplement.unset_max_down = Some(plan.max_nodes_down);
        }
        (plan, supplement)
    }
}
