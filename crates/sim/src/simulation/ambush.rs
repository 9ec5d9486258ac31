//! Aims faults at the moment in which one node knows what the others do not.
//!
//! An ambush knows nothing about the protocol. It repeats three phases:
//!
//! 1. A minority is cut off, so that it lags, and the disk of another node stalls.
//! 2. The ambush waits for a *cue*, such as the acknowledgement of an update.
//! 3. The node that acted loses power or is cut off, and others may restart. The lagging nodes return, and join the next quorum.
//!
//! Each fault joins the run's schedule, which [`Run::settled_faults`](crate::Run::settled_faults) returns. It starts a nanosecond
//! after its cue, so that a scenario which lists it gives the same run without an ambush.

mod cue;

use anachron_node::Random;
use anachron_vocabulary::{Endpoint, NodeId, Ratio, VirtualDuration, VirtualTime};

use super::{SimEvent, Simulation};
use crate::replicas::Replicas;
use crate::{AmbushLimits, Distribution, Fault, ScheduledFault, UnsyncedTail};
use cue::{Cue, Sighting};

/// What stands between a fault and its cue in the label that a saved scenario stores.
pub const CUE_SEPARATOR: &str = " after ";

/// The names under which a campaign counts the runs that have each kind of cue.
pub const AMBUSH_CUES: [&str; 5] = [
    "ambush after an acknowledged update",
    "ambush after a message",
    "ambush after appending several records",
    "ambush after appending to unsynced records",
    "ambush after a change of role or term",
];

/// The probabilities from which a run draws that of each optional part of a round.
const PART_PERCENTS: [u64; 4] = [0, 50, 100, 100];

/// The probability that the stalled disk belongs to the node that last acknowledged an update.
const WRITER_STALLS_PERCENT: u64 = 40;

/// The probability that a round ends with the stall, if no cue has come by then.
const ENDS_WITH_STALL_PERCENT: u64 = 50;

/// The probabilities that the node that acted loses power, with and without unsynced records.
const UNSYNCED_CRASH_PERCENT: u64 = 75;
const SYNCED_CRASH_PERCENT: u64 = 25;

/// The probability that it otherwise stays connected, unless it has acknowledged an update.
const STAYS_PERCENT: u64 = 40;

/// The probability that its messages in flight are lost although it stays connected.
const LOSS_PERCENT: u64 = 70;

/// The probability that only the nodes with unsynced records restart with it, instead of all.
const ONLY_UNSYNCED_PERCENT: u64 = 50;

/// The probability that some of a node's unsynced records survive.
const PARTIAL_PERCENT: u64 = 25;

const INSTANT: VirtualDuration = VirtualDuration(1);

/// A range of milliseconds, before the time scale applies.
type Millis = (u64, u64);

/// The random choices of one run.
struct Ambush<'a> {
    limits: &'a AmbushLimits,
    random: Random,
    cues: [Cue; 2],
    lag_percent: u64,
    stall_percent: u64,
    restart_percent: u64,
    /// The probability that what the isolated nodes send arrives when they return.
    late_percent: u64,
    /// The duration of the last phase.
    aftermath: Millis,
    last_cue: VirtualTime,
}

impl<'a> Ambush<'a> {
    fn new(limits: &'a AmbushLimits, mut random: Random) -> Self {
        Self {
            limits,
            cues: [pick(&mut random, &Cue::WEIGHTED), pick(&mut random, &Cue::WEIGHTED)],
            lag_percent: pick(&mut random, &PART_PERCENTS),
            stall_percent: pick(&mut random, &PART_PERCENTS),
            restart_percent: pick(&mut random, &PART_PERCENTS),
            late_percent: pick(&mut random, &PART_PERCENTS) / 2,
            aftermath: pick(&mut random, &[(10, 80), (80, 400), (350, 700)]),
            last_cue: VirtualTime::ZERO,
            random,
        }
    }

    fn percent(&mut self, percent: u64) -> bool {
        self.random.below(100) < percent
    }

    /// Returns a positive duration in one of the ranges.
    fn duration(&mut self, ranges: &[Millis]) -> VirtualDuration {
        let (low, high) = pick(&mut self.random, ranges);
        let micros = low * 1_000 + 1 + self.random.below((high - low) * 1_000);
        VirtualDuration::micros(micros).saturating_mul(self.limits.time_scale)
    }

    /// Returns the nodes that satisfy a condition.
    fn nodes(&self, is_match: impl Fn(NodeId) -> bool) -> Vec<NodeId> {
        (0..self.limits.names.len()).map(NodeId::from_index).filter(|&node| is_match(node)).collect()
    }

    /// Adds random candidates to some nodes until those are the largest minority.
    fn fill_minority(&mut self, mut nodes: Vec<NodeId>, mut candidates: Vec<NodeId>) -> Vec<NodeId> {
        while nodes.len() < (self.limits.names.len() - 1) / 2 && !candidates.is_empty() {
            let node = pick(&mut self.random, &candidates);
            candidates.retain(|&other| other != node);
            nodes.push(node);
        }
        nodes
    }

    /// Returns the other nodes, and then a minority.
    fn sides(&self, minority: &[NodeId]) -> [Vec<Endpoint>; 2] {
        [false, true].map(|side| endpoints(self.nodes(|node| minority.contains(&node) == side)))
    }

    /// Returns a fault that ends within the window, and whose label names its cue.
    fn schedule(
        &self,
        fault: Fault,
        [at, until]: [VirtualTime; 2],
        cue: Option<&Sighting>,
    ) -> ScheduledFault {
        let name = |node: NodeId| self.limits.names[node.index()].clone();
        let mut label = fault.label(&|endpoint| match endpoint {
            Endpoint::Node(node) => name(node),
            Endpoint::Client(_) => unreachable!("an ambush leaves the clients alone"),
        });
        if let Some(cue) = cue {
            label = format!("{label}{CUE_SEPARATOR}{} {}", name(cue.node), cue.action);
        }
        ScheduledFault { at, until: Some(until.min(self.limits.window.end)), fault, label }
    }
}

fn pick<T: Copy>(random: &mut Random, items: &[T]) -> T {
    items[usize::try_from(random.below(items.len() as u64)).expect("the index is less than a length")]
}

fn endpoints(nodes: Vec<NodeId>) -> Vec<Endpoint> {
    nodes.into_iter().map(Endpoint::Node).collect()
}

impl Simulation<'_> {
    /// Runs the simulation through the window of an ambush.
    #[cold]
    pub(super) fn run_ambush(&mut self, replicas: &mut dyn Replicas, limits: &AmbushLimits) {
        let ambush = &mut Ambush::new(limits, self.streams.ambush());
        self.counts_writes = true;

        let mut end = limits.window.start;
        while end + INSTANT < limits.window.end
            && ambush.last_cue <= limits.last_cue_after
            && !self.poll_stop()
        {
            self.run_until(replicas, end, None);
            end = self.run_round(replicas, ambush, end + INSTANT);
        }
    }

    /// Prepares for a cue and reacts to it. Returns the time at which the last of those faults ends.
    fn run_round(
        &mut self,
        replicas: &mut dyn Replicas,
        ambush: &mut Ambush<'_>,
        start: VirtualTime,
    ) -> VirtualTime {
        // The node that serves the clients must keep its quorum, or nothing would happen.
        let mut lagging = Vec::new();
        if ambush.percent(ambush.lag_percent) {
            lagging = ambush.fill_minority(lagging, ambush.nodes(|node| Some(node) != self.last_writer));
        }

        let mut delay = ambush.duration(&[(0, 1), (0, 30), (0, 150)]);
        let mut patience = ambush.duration(&[(150, 500)]);
        if ambush.percent(ambush.stall_percent) {
            let length = self.stall_disk(ambush, &lagging, start);
            delay = delay.min(VirtualDuration(length.0 / 2));
            if ambush.percent(ENDS_WITH_STALL_PERCENT) {
                patience = length;
            }
        }
        let deadline = (start + delay + patience).min(ambush.limits.window.end);
        let lag = (!lagging.is_empty()).then(|| {
            let partition = Fault::Partition { groups: ambush.sides(&lagging).into() };
            self.add_fault(ambush.schedule(partition, [start, deadline], None))
        });

        self.run_until(replicas, (start + delay).min(deadline), None);
        let cue = pick(&mut ambush.random, &ambush.cues);
        let sighting = self.wait_for_cue(replicas, cue, &lagging, deadline, &mut ambush.random);
        let at = self.now + INSTANT;
        let Some(sighting) = sighting.filter(|_| at < deadline) else { return deadline };

        ambush.last_cue = self.now;
        self.observer.sometimes(AMBUSH_CUES[cue as usize], true);
        if let Some(index) = lag {
            self.faults.to_mut()[index].until = Some(at);
            self.queue.push(at, SimEvent::Fault { index, begins: false });
        }
        self.remove_knowledge(ambush, cue, &sighting, &lagging)
    }

    /// Stalls the disk of a node that does not lag, and returns for how long.
    fn stall_disk(
        &mut self,
        ambush: &mut Ambush<'_>,
        lagging: &[NodeId],
        start: VirtualTime,
    ) -> VirtualDuration {
        let informed = ambush.nodes(|node| !lagging.contains(&node));
        let node = match self.last_writer {
            Some(writer) if ambush.percent(WRITER_STALLS_PERCENT) => writer,
            _ => pick(&mut ambush.random, &informed),
        };
        let length = ambush.duration(&[(15, 100)]);
        let stall = Fault::SlowDisk { node, extra: Distribution::Constant(length) };
        self.add_fault(ambush.schedule(stall, [start, start + length], None));
        length
    }

    /// Restarts or cuts off the nodes that know most. Returns the time at which they are all back.
    fn remove_knowledge(
        &mut self,
        ambush: &mut Ambush<'_>,
        cue: Cue,
        sighting: &Sighting,
        lagging: &[NodeId],
    ) -> VirtualTime {
        let actor = sighting.node;
        let at = self.now + INSTANT;
        let until = at + ambush.duration(&[ambush.aftermath]);
        let unsynced = ambush.nodes(|node| {
            let journal = &self.processes[node.index()].journal;
            journal.appended() > journal.durable()
        });

        let crash_percent =
            if unsynced.contains(&actor) { UNSYNCED_CRASH_PERCENT } else { SYNCED_CRASH_PERCENT };
        let forgets = ambush.limits.crashable.contains(&actor) && ambush.percent(crash_percent);
        let mut restarted = Vec::from_iter(forgets.then_some(actor));
        if ambush.percent(ambush.restart_percent) {
            let needs_records = ambush.percent(ONLY_UNSYNCED_PERCENT);
            let others = ambush.limits.crashable.iter().filter(|&&node| node != actor);
            restarted.extend(others.filter(|node| !needs_records || unsynced.contains(node)));
        }

        // A node that has forgotten something must be in the next quorum, so the others that were in touch are cut off.
        let stays = forgets || cue != Cue::Acknowledgement && ambush.percent(STAYS_PERCENT);
        let has_forgotten = |node| restarted.contains(&node) && unsynced.contains(&node);
        let informed = ambush.nodes(|node| node != actor && !lagging.contains(&node) && !has_forgotten(node));
        let isolated = ambush.fill_minority(if stays { Vec::new() } else { vec![actor] }, informed);

        let mut faults = Vec::new();
        if !isolated.is_empty() {
            let [to, from] = ambush.sides(&isolated);
            faults.push((Fault::Partition { groups: vec![to.clone(), from.clone()] }, until));
            if ambush.percent(ambush.late_percent) {
                faults.push((Fault::DelayedDuplicates { from, to, duplicate: Ratio::ONE }, until));
            }
        }
        if stays && ambush.percent(LOSS_PERCENT) {
            let [to, from] = ambush.sides(&[actor]);
            faults.push((Fault::Cut { from, to }, until.min(at + ambush.limits.flight_time)));
        }
        for node in restarted {
            let tail = if cue == Cue::Backlog {
                UnsyncedTail::Any
            } else if cue == Cue::Records || ambush.percent(PARTIAL_PERCENT) {
                pick(&mut ambush.random, &[UnsyncedTail::Prefix, UnsyncedTail::Any])
            } else {
                UnsyncedTail::Lose
            };
            faults.push((Fault::Crash { node, tail, wipe: false }, at + ambush.duration(&[(0, 2)])));
        }

        for (fault, end) in faults {
            self.add_fault(ambush.schedule(fault, [at, end], Some(sighting)));
            self.observer.on_cued_fault(at);
        }
        until
    }

    /// Appends a fault to the schedule of the run in progress, and returns its index.
    fn add_fault(&mut self, scheduled: ScheduledFault) -> usize {
        let index = self.faults.len();
        self.queue.push(scheduled.at, SimEvent::Fault { index, begins: true });
        if let Some(until) = scheduled.until {
            self.queue.push(until, SimEvent::Fault { index, begins: false });
        }
        self.faults.to_mut().push(scheduled);
        self.active_faults.push(false);
        self.activity.on_fault_added();
        index
    }
}
