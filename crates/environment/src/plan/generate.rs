//! Draws the schedule of random faults for one seed.
//!
//! Each recurring fault is a renewal process with its own random stream, or one such process for each node, link or region. A run
//! that omits an entry therefore draws the same faults for the others. The limits are applied afterwards, across all entries.

use anachron_vocabulary::{ClientId, Endpoint, NodeId, VirtualDuration, VirtualTime};

use super::instantiate::Unit;
use super::{FaultPlan, Interval, RandomEntry, RecurringFault, Scope, limits};
use crate::sampling::{FaultRng, SampledClients, SampledTargets};
use crate::{Distribution, FAULTS, Fault, FaultFamily, ScheduledFault};

/// The limit on a schedule's length, which bounds time and memory if the intervals are very short.
pub const MAX_FAULTS: usize = 100_000;

/// The first stream index of the entries that are not [positional](RandomEntry::is_positional).
const FIRST_TYPE_INDEX: usize = 1 << 22;

/// The stream index of the first family, which is higher than that of any entry.
const FIRST_FAMILY_INDEX: usize = 1 << 23;

/// What random faults can target.
pub struct Topology<'a> {
    /// The number of nodes.
    pub nodes: u16,
    /// The streams of each client. See [`ClientPlan::group_by_process`](crate::ClientPlan::group_by_process).
    pub clients: &'a [Vec<ClientId>],
    /// The members of each region.
    pub regions: Vec<&'a [Endpoint]>,
    /// Returns the name of an endpoint in labels.
    pub name: &'a dyn Fn(Endpoint) -> String,
}

/// The random faults of one run.
#[derive(Default)]
pub struct RandomSchedule {
    /// The faults, sorted by start time.
    pub faults: Vec<ScheduledFault>,
    /// For each fault, the index of its entry.
    pub origins: Vec<usize>,
    /// For each entry, what the schedule lacks.
    pub shortfalls: Vec<Shortfall>,
}

/// The faults that an entry asks for, but a run does not get.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Shortfall {
    /// The number of faults that `max_down` or `max_crashed` has removed, in whole or in part.
    pub limited: u64,
    /// Whether the schedule reached [`MAX_FAULTS`] before the entry's last fault.
    pub is_truncated: bool,
}

/// A fault that has been drawn, and that a limit may still remove.
pub(super) struct Candidate {
    pub(super) origin: usize,
    pub(super) scheduled: ScheduledFault,
    pub(super) is_limited: bool,
}

impl FaultPlan {
    /// Generates the schedule for a seed.
    ///
    /// # Panics
    /// Panics if there are no nodes.
    pub fn generate(&self, seed: u64, topology: &Topology<'_>) -> RandomSchedule {
        assert!(topology.nodes > 0, "the cluster must have at least one node");
        let mut generator = Generator {
            plan: self,
            seed,
            topology,
            candidates: Vec::new(),
            shortfalls: vec![Shortfall::default(); self.entries.len()],
        };
        for origin in 0..self.entries.len() {
            generator.draw_entry(origin);
        }
        let Generator { mut candidates, shortfalls, .. } = generator;
        candidates.sort_by_key(|candidate| candidate.scheduled.at);
        limits::limit_nodes_crashed(self, topology.nodes, &mut candidates);
        limits::limit_nodes_down(self, topology.nodes, &mut candidates);
        let mut schedule = RandomSchedule { shortfalls, ..RandomSchedule::default() };
        for Candidate { origin, mut scheduled, is_limited } in candidates {
            schedule.shortfalls[origin].limited += u64::from(is_limited);
            if !scheduled.fault.parts().is_empty() {
                scheduled.label = scheduled.fault.label(topology.name);
                schedule.faults.push(scheduled);
                schedule.origins.push(origin);
            }
        }
        schedule
    }
}

struct Generator<'a> {
    plan: &'a FaultPlan,
    seed: u64,
    topology: &'a Topology<'a>,
    candidates: Vec<Candidate>,
    shortfalls: Vec<Shortfall>,
}

impl Generator<'_> {
    fn draw_entry(&mut self, origin: usize) {
        let entry = &self.plan.entries[origin];
        match entry {
            RandomEntry::ClockSkew(max) => {
                let rng = FaultRng::for_clock_skew(self.seed);
                self.draw_clocks(origin, rng, max.0, |node, by| Fault::ClockStep { node, by });
            }
            RandomEntry::ClockDrift { max_ppm } => {
                let rng = FaultRng::for_clock_drift(self.seed);
                self.draw_clocks(origin, rng, u64::from(*max_ppm), |node, ppm| Fault::ClockDrift {
                    node,
                    ppm: i32::try_from(ppm).unwrap_or(i32::MAX),
                });
            }
            RandomEntry::Recurring(fault) => {
                let stream = if entry.is_positional() {
                    self.plan.entries[..origin].iter().filter(|entry| entry.is_positional()).count()
                } else {
                    fault.type_stream()
                };
                if !fault.is_omitted(self.seed, stream) {
                    for unit in fault.units(self.topology) {
                        self.draw_process(origin, stream, fault, unit);
                    }
                }
            }
        }
    }

    /// Adds a lasting error to each node's clock. For one seed, the errors are proportional to `max`.
    fn draw_clocks(&mut self, origin: usize, mut rng: FaultRng, max: u64, fault: fn(NodeId, i64) -> Fault) {
        for node in (0..self.topology.nodes).map(NodeId) {
            let error = SampledTargets::sample(1, &mut rng).scale(VirtualDuration(max));
            if error != 0 {
                self.push(origin, VirtualTime::ZERO, None, fault(node, error));
            }
        }
    }

    /// Adds the consecutive faults of one unit.
    fn draw_process(&mut self, origin: usize, stream: usize, recurring: &RecurringFault, unit: Unit) {
        /// Added to every interval and duration, so that time advances even if they are zero.
        const TICK: VirtualDuration = VirtualDuration(1);
        let mut rng = match unit.number() {
            Some(number) => FaultRng::for_unit(self.seed, stream, number),
            None => FaultRng::new(self.seed, stream),
        };
        let mut client_rng =
            (recurring.scope == Scope::Clients).then(|| FaultRng::for_clients(self.seed, stream));
        let mut last_start = self.plan.from;
        let mut last_end = self.plan.from;
        loop {
            let at = match &recurring.interval {
                Interval::Every(every) => last_end.max(last_start + sample(every, &mut rng)),
                Interval::Uptime(uptime) => last_end + sample(uptime, &mut rng),
            } + TICK;
            if at >= self.plan.until {
                return;
            }
            if self.candidates.len() >= MAX_FAULTS {
                self.shortfalls[origin].is_truncated = true;
                return;
            }
            last_start = at;
            last_end = (at + sample(&recurring.lasting, &mut rng) + TICK).min(self.plan.until);
            let mut targets = SampledTargets::sample(self.topology.nodes, &mut rng);
            targets.clients =
                client_rng.as_mut().and_then(|rng| SampledClients::sample(self.topology.clients, rng));
            let fault = recurring.instantiate(unit, &targets, self.topology);
            if fault.parts().is_empty() {
                return; // There is nothing to target, as for a client fault without clients.
            }
            let until = (!fault.is_instantaneous()).then_some(last_end);
            self.push(origin, at, until, fault);
        }
    }

    fn push(&mut self, origin: usize, at: VirtualTime, until: Option<VirtualTime>, fault: Fault) {
        let scheduled = ScheduledFault { at, until, fault, label: String::new() };
        self.candidates.push(Candidate { origin, scheduled, is_limited: false });
    }
}

fn sample(distribution: &Distribution, rng: &mut FaultRng) -> VirtualDuration {
    match distribution {
        // Saved seeds depend on this consuming a single word.
        Distribution::Exponential { .. } => distribution.sample([rng.bits(), 0]),
        _ => distribution.sample([rng.bits(), rng.bits()]),
    }
}

impl RecurringFault {
    /// Returns a stream index that does not depend on the plan's other entries.
    fn type_stream(&self) -> usize {
        const STREAMS_PER_TYPE: usize = 16;
        let name = self.kind.name();
        let row = FAULTS.iter().position(|fault_type| fault_type.name == name).unwrap_or_default();
        FIRST_TYPE_INDEX + row * STREAMS_PER_TYPE + self.scope as usize
    }

    /// Returns whether a run omits this entry or its whole family.
    fn is_omitted(&self, seed: u64, stream: usize) -> bool {
        let Some(probability) = self.omit else { return false };
        let family =
            if self.scope == Scope::Clients { FaultFamily::Clients } else { self.kind.row().effect.family() };
        [stream, FIRST_FAMILY_INDEX + family as usize]
            .iter()
            .any(|&stream| probability.happens(FaultRng::for_omission(seed, stream).bits()))
    }
}
