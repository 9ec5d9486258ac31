//! Converts a counterexample from the model checker into a scenario that takes the same steps in the same
//! order.
//!
//! Steps are a few milliseconds of virtual time apart. Faults prevent anything else from happening between
//! them:
//! - A message that is not delivered in the next step is delayed by slowing its link at the instant it is sent.
//! - Clocks are frozen, except while the path waits for a timer. Timeouts can be random, so the steps up to
//!   that point are simulated to find out when the timer fires.

use anachron_explore::{Clocks, Input, MessageId, Nodes, PathStep};
use anachron_scenario::{Recovery, Regions, Scenario, Variant};
use anachron_sim::plan::FaultPlan;
use anachron_sim::{
    AfterTimeout, ClientPlan, DiskSettings, Distribution, Fault, Link, NodeChoice, OperatorAction, Retry,
    ScheduledFault, ScriptedOperation, Workload,
};
use anachron_sorted::SortedMap;
use anachron_strategies::StrategyEntry;
use anachron_trace::EventKind;
use anachron_vocabulary::{Endpoint, NodeId, OperatorCommand, VirtualDuration, VirtualTime};

use super::ClientCall;
use crate::Experiment;
use crate::events::{crash, default_label, scheduled};
use crate::shrink::expecting_success;

/// The latency of a message that is not delayed.
const LATENCY: VirtualDuration = VirtualDuration::millis(1);
/// The interval between two steps, unless the second delivers a message that the first sent.
const STEP_INTERVAL: VirtualDuration = VirtualDuration::millis(2);
/// The margin around a step: how long a fault or running clock extends before or after it.
const MARGIN: VirtualDuration = VirtualDuration::micros(200);
/// A duration that outlasts the generated scenario.
const FOREVER: VirtualDuration = VirtualDuration::secs(600);
/// The longest time to wait for a timer to fire.
const MAX_TIMER_WAIT: VirtualDuration = VirtualDuration::secs(30);

/// A counterexample and the configuration in which it was found.
pub(super) struct Path<'a> {
    pub(super) strategies: &'static [StrategyEntry],
    pub(super) scenario: &'a Scenario,
    pub(super) variant: &'a Variant,
    pub(super) nodes: &'a dyn Nodes,
    pub(super) calls: &'a [ClientCall],
    pub(super) commands: &'a [(NodeId, OperatorCommand)],
    pub(super) clocks: Clocks,
    pub(super) clock_offsets: &'a [i64],
    pub(super) fifo_links: bool,
    /// The messages that the nodes send when they first boot.
    pub(super) initial_sends: &'a [MessageId],
    pub(super) steps: &'a [PathStep],
}

/// An interval in which clocks are not frozen.
struct ClockInterval {
    /// The node whose clock runs, or `None` for all nodes.
    node: Option<NodeId>,
    from: VirtualTime,
    until: Option<VirtualTime>,
}

/// Returns a scenario with one variant that replays `path`, or `None` if a timer does not fire as required.
pub(super) fn schedule_path(path: &Path<'_>) -> Option<Scenario> {
    let mut times = vec![VirtualTime::ZERO];
    let mut intervals = Vec::new();
    for (index, step) in path.steps.iter().enumerate() {
        let last = times[index];
        if step.input != Input::Timer {
            let delivers_previous_send =
                matches!(step.input, Input::Message(message) if path.sent_before(index).contains(&message));
            times.push(last + if delivers_previous_send { LATENCY } else { STEP_INTERVAL });
            continue;
        }
        let from = last + STEP_INTERVAL;
        let node = (path.clocks == Clocks::Own).then_some(step.node);
        intervals.push(ClockInterval { node, from, until: None });
        let fires_at = path.next_timer(index, &times, &intervals, step.node, from)?;
        intervals.last_mut().expect("an interval was just pushed").until = Some(fires_at + MARGIN);
        times.push(fires_at);
    }
    Some(path.scenario_until(path.steps.len(), &times, &intervals, STEP_INTERVAL))
}

impl Path<'_> {
    /// Returns the messages sent in the step before step `index`.
    fn sent_before(&self, index: usize) -> &[MessageId] {
        index.checked_sub(1).map_or(self.initial_sends, |previous| &self.steps[previous].sends)
    }

    /// Simulates the steps before `step_index` and returns the time of the first timer that fires at or after
    /// `from`. Returns `None` if no timer fires, or if the first one is not on `node`.
    fn next_timer(
        &self,
        step_index: usize,
        times: &[VirtualTime],
        intervals: &[ClockInterval],
        node: NodeId,
        from: VirtualTime,
    ) -> Option<VirtualTime> {
        let scenario = self.scenario_until(step_index, times, intervals, MAX_TIMER_WAIT);
        let experiment =
            Experiment::with_strategies(self.strategies, &scenario, &scenario.variants[0]).ok()?;
        let (_, events) = experiment.strategy.run_observed(&experiment.environment(self.variant.seed));
        let first = events.iter().find_map(|event| match event.what {
            EventKind::Timer { node, .. } if event.time >= from => Some((node, event.time)),
            _ => None,
        });
        first.filter(|&(timer_node, _)| timer_node == node).map(|(_, time)| time)
    }

    /// Returns a scenario that takes the first `end` steps at `times` and then runs for `extra_time`.
    fn scenario_until(
        &self,
        end: usize,
        times: &[VirtualTime],
        intervals: &[ClockInterval],
        extra_time: VirtualDuration,
    ) -> Scenario {
        let mut scenario = self.scenario.clone();
        let duration = times[end].since(VirtualTime::ZERO) + extra_time;
        let network = &mut scenario.cluster.network;
        network.exceptions.clear();
        network.regions = Regions::default();
        network.between_nodes =
            Link { fifo: self.fifo_links, ..Link::reliable(Distribution::Constant(LATENCY)) };
        network.with_clients = Link::reliable(Distribution::ZERO);
        let disk = DiskSettings { write: Distribution::ZERO, sync: Distribution::ZERO };
        scenario.cluster.disks = vec![disk; scenario.cluster.nodes.len()];
        for (clock, &offset) in scenario.cluster.clocks.iter_mut().zip(self.clock_offsets) {
            *clock = anachron_sim::ClockSettings { offset, drift_ppm: 0 };
        }
        scenario.fault_plan = FaultPlan::default();
        scenario.duration = duration;
        scenario.recovery = Recovery { heal: false, ..Recovery::default() };
        scenario.clients = self.clients(end, times, duration);
        scenario.operator = self.operator(end, times);
        scenario.faults = self.faults(end, times, intervals);
        for fault in &mut scenario.faults {
            fault.label = default_label(&fault.fault, self.scenario);
        }
        anachron_sorted::by_key(&mut scenario.faults, |fault| fault.at);
        scenario.variants = vec![expecting_success(&Variant {
            node_choices: Vec::new(),
            operator: None,
            ..self.variant.clone()
        })];
        scenario
    }

    fn clients(&self, end: usize, times: &[VirtualTime], duration: VirtualDuration) -> Vec<ClientPlan> {
        let mut clients = self.scenario.clients.clone();
        for (client_index, client) in clients.iter_mut().enumerate() {
            let calls = self.steps[..end].iter().zip(&times[1..]).filter_map(|(step, &at)| {
                let Input::Request(call) = step.input else { return None };
                let client_call = &self.calls[usize::from(call)];
                (client_call.client == client_index).then(|| ScriptedOperation {
                    at,
                    key: client_call.request.key,
                    operation: client_call.request.operation.clone(),
                    node: Some(step.node),
                })
            });
            client.workload = Workload::Script(calls.collect());
            client.choice = NodeChoice::Fixed(NodeId(0));
            client.timeout = FOREVER;
            client.retry = Retry {
                attempts: 1,
                backoff: Distribution::ZERO,
                backoff_multiplier: None,
                max_backoff: None,
                after_timeout: AfterTimeout::GiveUp,
                lock_retry_interval: None,
                deadline: None,
            };
        }
        let has_calls = |client: &ClientPlan| client.workload.operations() > 0;
        if clients.iter().any(has_calls) {
            clients.retain(has_calls);
        } else {
            // A scenario needs a client, so keep one that sends a request after the last step.
            clients.truncate(1);
            let request = &self.calls[0].request;
            clients[0].workload = Workload::Script(vec![ScriptedOperation {
                at: VirtualTime(duration.0 - LATENCY.0),
                key: request.key,
                operation: request.operation.clone(),
                node: Some(NodeId(0)),
            }]);
        }
        clients
    }

    fn operator(&self, end: usize, times: &[VirtualTime]) -> Vec<OperatorAction> {
        let steps = self.steps[..end].iter().zip(&times[1..]);
        let actions = steps.filter_map(|(step, &at)| match step.input {
            Input::Command(index) => {
                let (node, command) = self.commands[usize::from(index)].clone();
                Some(OperatorAction { at, node, command })
            }
            _ => None,
        });
        actions.collect()
    }

    fn faults(&self, end: usize, times: &[VirtualTime], intervals: &[ClockInterval]) -> Vec<ScheduledFault> {
        let mut faults = self.slow_links(&self.transits(end, times));
        // The start times of the syncs in progress.
        let mut syncing: SortedMap<NodeId, Vec<VirtualTime>> = SortedMap::new();
        let slow_disk = |node: NodeId, start: VirtualTime, duration: VirtualDuration| {
            fault_at_instant(start, Fault::SlowDisk { node, extra: Distribution::Constant(duration) })
        };
        for (index, step) in self.steps[..end].iter().enumerate() {
            let (node, now) = (step.node, times[index + 1]);
            match step.input {
                Input::Sync => {
                    let start = syncing.get_mut(&node).expect("a sync is in progress").remove(0);
                    faults.push(slow_disk(node, start, now.since(start)));
                }
                Input::Crash => {
                    let unfinished = syncing.remove(&node).into_iter().flatten();
                    faults.extend(unfinished.map(|start| slow_disk(node, start, FOREVER)));
                    let later = self.steps[index + 1..end].iter().zip(&times[index + 2..]);
                    let mut boots =
                        later.filter(|(later, _)| later.node == node && later.input == Input::Boot);
                    let until = boots.next().map(|(_, &time)| time);
                    faults.push(scheduled(crash(node), now, until));
                }
                _ => {}
            }
            syncing.entry(node).or_default().extend(vec![now; step.syncs]);
        }
        for (node, starts) in syncing {
            faults.extend(starts.into_iter().map(|start| slow_disk(node, start, FOREVER)));
        }
        for node in self.scenario.node_ids() {
            let mut frozen_from = Some(VirtualTime::ZERO);
            for interval in
                intervals.iter().filter(|interval| interval.node.is_none_or(|owner| owner == node))
            {
                let from = frozen_from.expect("only the last interval is open-ended");
                faults.push(scheduled(Fault::ClockFreeze { node }, from, Some(interval.from)));
                frozen_from = interval.until;
            }
            faults.extend(frozen_from.map(|from| scheduled(Fault::ClockFreeze { node }, from, None)));
        }
        faults
    }

    /// Returns every message between nodes that is sent at boot or in the first `end` steps, with its send time
    /// and latency. A message that is never delivered has the latency [`FOREVER`].
    fn transits(&self, end: usize, times: &[VirtualTime]) -> Vec<Transit> {
        let undelivered =
            |message: &MessageId, sent_at| Transit { message: *message, sent_at, latency: FOREVER };
        let mut transits: Vec<Transit> =
            self.initial_sends.iter().map(|message| undelivered(message, VirtualTime::ZERO)).collect();
        for (step, &now) in self.steps[..end].iter().zip(&times[1..]) {
            if let Input::Message(message) = step.input {
                let mut in_flight = transits.iter_mut().filter(|transit| transit.latency == FOREVER);
                let delivered = in_flight
                    .find(|transit| transit.message == message)
                    .expect("a delivered message was sent earlier");
                delivered.latency = now.since(delivered.sent_at);
            }
            transits.extend(step.sends.iter().map(|message| undelivered(message, now)));
        }
        if self.fifo_links {
            self.deliver_skipped(&mut transits);
        }
        transits
    }

    /// Schedules each message that the path skips to arrive just before the next delivered message on its link.
    ///
    /// On a FIFO link, a skipped message would otherwise block those behind it. Delivering it has no effect.
    fn deliver_skipped(&self, transits: &mut [Transit]) {
        let mut next_arrival: SortedMap<_, VirtualTime> = SortedMap::new();
        for transit in transits.iter_mut().rev() {
            let link = self.nodes.ends(transit.message);
            if transit.latency == FOREVER
                && let Some(arrival) = next_arrival.get(&link)
            {
                transit.latency = arrival.since(transit.sent_at);
            } else if transit.latency != FOREVER {
                next_arrival.insert(link, transit.sent_at + transit.latency);
            }
        }
    }

    /// Returns the faults that give each message its latency. Messages sent on the same link at the same time
    /// can have different latencies only if they are of different kinds.
    fn slow_links(&self, transits: &[Transit]) -> Vec<ScheduledFault> {
        let mut slow: SortedMap<_, Vec<Endpoint>> = SortedMap::new();
        for &Transit { message, sent_at, latency } in
            transits.iter().filter(|transit| transit.latency != LATENCY)
        {
            let link = self.nodes.ends(message);
            let conflicts = |other: &Transit| {
                other.sent_at == sent_at && other.latency != latency && self.nodes.ends(other.message) == link
            };
            let kind = transits.iter().any(conflicts).then(|| self.nodes.kind(message));
            let to = slow.entry((sent_at, latency, link.0, kind)).or_default();
            if !to.contains(&Endpoint::Node(link.1)) {
                to.push(Endpoint::Node(link.1));
            }
        }
        let fault = |((sent_at, latency, from, kind), to): (_, Vec<Endpoint>)| {
            let (from, extra) = (vec![Endpoint::Node(from)], Distribution::Constant(latency - LATENCY));
            let fault = match kind {
                None => Fault::Slow { from, to, extra },
                Some(messages) => Fault::SlowMessages { from, to, messages, extra },
            };
            fault_at_instant(sent_at, fault)
        };
        slow.into_iter().map(fault).collect()
    }
}

/// A message in transit.
#[derive(Clone, Copy)]
struct Transit {
    message: MessageId,
    sent_at: VirtualTime,
    latency: VirtualDuration,
}

/// Schedules `fault` for a short interval around `time`, so that it affects only the sends or syncs that start
/// at that instant.
fn fault_at_instant(time: VirtualTime, fault: Fault) -> ScheduledFault {
    scheduled(fault, VirtualTime(time.0.saturating_sub(MARGIN.0)), Some(time + MARGIN))
}
