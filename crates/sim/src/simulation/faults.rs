//! Implements fault injection: updates nodes, disks, clocks and links when a fault begins or ends.
//!
//! The effects of an active fault are implemented in `network.rs` for links, `simulation/throttling.rs` for throttling,
//! `simulation/steps.rs` for writes and syncs, `simulation/busy.rs` for processing time, and
//! [`Simulation::defer`] for pauses.

use anachron_trace::{EventKind, Idle, Loss, TraceLevel};
use anachron_vocabulary::{Endpoint, NodeId, VirtualDuration, VirtualTime};

use super::{Occasion, SimEvent, Simulation};
use crate::journal::Corruption;
use crate::process::AfterSync;
use crate::replicas::Replicas;
use crate::timers::Timers;
use crate::{DiskEvent, Fault, UnsyncedTail};

/// The state of the active faults on one node. The default is a node without faults.
#[derive(Default)]
pub(crate) struct NodeFaults {
    /// The number of active faults that keep the node down.
    pub(super) crashes: u32,
    /// Crashes that the next write triggers, each with its effect on the unsynced tail.
    pub(super) crash_on_write: Vec<UnsyncedTail>,
    /// Crashes that trigger when the next sync is about to complete.
    pub(super) crash_on_sync: Vec<UnsyncedTail>,
    /// The number of active crash-on-write and crash-on-sync faults that have triggered. Together they count
    /// once in `crashes`.
    pub(super) triggered_crashes: usize,
    /// The number of active failing-write faults whose error the replica has handled.
    pub(super) handled_disk_errors: usize,
    /// The number of active faults that freeze the clock.
    pub(super) freezes: u32,
    /// The number of active faults that make syncs succeed without persisting anything.
    pub(super) lying_syncs: u32,
    /// The schedule indices of the active faults that slow the disk.
    pub(super) slow_disks: Vec<usize>,
}

/// Returns whether a fault is implemented by [`Network::apply_faults`](crate::network::Network::apply_faults).
fn is_network_fault(fault: &Fault) -> bool {
    fault.links().is_some() && !matches!(fault, Fault::SlowMessages { .. } | Fault::Narrow { .. })
}

impl Simulation<'_> {
    /// Starts or ends the fault at `index` in the schedule. Does nothing if the fault is already in that state,
    /// or if it would start after the schedule is over.
    pub(super) fn set_fault_active(&mut self, replicas: &mut dyn Replicas, index: usize, begins: bool) {
        if self.active_faults[index] == begins || (begins && self.schedule_over) {
            return;
        }
        self.active_faults[index] = begins;
        self.record_step(9, index as u64, u64::from(begins));
        if begins && let Fault::AtLeader(per_leader) = &self.faults[index].fault {
            let resolved = self.leader(replicas).and_then(|leader| per_leader.get(leader.index()).cloned());
            match &resolved {
                None => self.activity.on_missing_target(index, Idle::NoLeader),
                Some(fault) if fault.parts().is_empty() => {
                    self.activity.on_missing_target(index, Idle::Excluded);
                }
                Some(_) => {}
            }
            self.faults.to_mut()[index].fault = resolved.unwrap_or(Fault::Together(Vec::new()));
        }
        let fault = self.faults[index].fault.clone();
        if fault.parts().is_empty() && !self.env.faults[index].fault.parts().is_empty() {
            return; // The fault has found no target, so the trace must not show it.
        }
        if begins {
            self.watch_fault(index);
        } else {
            self.activity.on_fault_end(index);
        }
        let is_observed = self.trace_level >= TraceLevel::Invariants && self.observer.wants_faults();
        if is_observed {
            let event = if begins {
                // Timelines omit a fault if the rows of its nodes show it, but those do not show a client.
                let pauses_client =
                    fault.parts().iter().any(|part| matches!(part, Fault::PauseClient { .. }));
                EventKind::FaultBegins {
                    fault: index,
                    label: self.faults[index].label.clone(),
                    nodes: if pauses_client { Vec::new() } else { fault.nodes() },
                    separates: fault.separates(self.env.nodes),
                    cuts: fault.dead_links(self.env.nodes),
                }
            } else {
                EventKind::FaultEnds { fault: index }
            };
            self.observe_at(TraceLevel::Invariants, || event);
        }
        let mut is_network_updated = false;
        for part in fault.parts() {
            // One update of the network covers all parts, such as both directions of a link.
            if !(is_network_updated && is_network_fault(part)) {
                self.apply_fault(replicas, part, begins);
                is_network_updated |= is_network_fault(part);
            }
        }
        if begins && fault.is_instantaneous() {
            self.active_faults[index] = false;
            self.activity.on_fault_end(index);
            if is_observed {
                self.observe_at(TraceLevel::Invariants, || EventKind::FaultEnds { fault: index });
            }
        }
    }

    /// Counts an acknowledged write and schedules the faults that it triggers.
    pub(super) fn on_write_acknowledged(&mut self, node: NodeId) {
        self.acknowledged_writes += 1;
        self.last_writer = Some(node);
        for index in 0..self.faults.len() {
            if !matches!(self.faults[index].fault, Fault::Acknowledged { .. }) {
                continue;
            }
            let mut random = self.streams.schedule(index);
            let bits = std::array::from_fn(|_| random.bits());
            let Some(triggered) = self.faults[index].try_trigger(self.acknowledged_writes, self.now, bits)
            else {
                continue;
            };
            self.queue.push(triggered.at, SimEvent::Fault { index, begins: true });
            if let Some(until) = triggered.until {
                self.queue.push(until, SimEvent::Fault { index, begins: false });
            }
            self.faults.to_mut()[index] = triggered;
        }
    }

    /// Returns the delay that active faults add to a message of the given kind.
    pub(super) fn message_delay(&self, from: NodeId, to: NodeId, kind: &str) -> VirtualDuration {
        let mut delay = VirtualDuration::ZERO;
        for (index, scheduled) in
            self.faults.iter().enumerate().filter(|&(index, _)| self.active_faults[index])
        {
            for part in scheduled.fault.parts() {
                let Fault::SlowMessages { from: senders, to: receivers, messages, extra } = part else {
                    continue;
                };
                let is_affected = messages == kind
                    && senders.contains(&Endpoint::Node(from))
                    && receivers.contains(&Endpoint::Node(to));
                if is_affected {
                    let mut random = self.streams.slow_messages(index, from, to, self.now);
                    delay = delay + extra.sample([random.bits(), random.bits()]);
                }
            }
        }
        delay
    }

    pub(super) fn apply_fault(&mut self, replicas: &mut dyn Replicas, fault: &Fault, begins: bool) {
        let now = self.now;
        match fault {
            Fault::Partition { .. }
            | Fault::Isolate { .. }
            | Fault::Cut { .. }
            | Fault::Flapping { .. }
            | Fault::Slow { .. }
            | Fault::Lossy { .. }
            | Fault::Duplicating { .. }
            | Fault::DelayedDuplicates { .. }
            | Fault::Reordering { .. } => {
                let active = self.faults.iter().zip(&self.active_faults).filter(|(_, active)| **active);
                self.network.apply_faults(active.map(|(scheduled, _)| scheduled));
            }
            Fault::SlowMessages { .. } => {
                self.slow_message_faults =
                    if begins { self.slow_message_faults + 1 } else { self.slow_message_faults - 1 };
            }
            Fault::Crash { node, tail, wipe } => {
                self.set_crashed(replicas, *node, Some(*tail), *wipe, begins);
            }
            Fault::Kill { node } => self.set_crashed(replicas, *node, None, false, begins),
            Fault::CrashWriting { node, tail } | Fault::CrashSyncing { node, tail } => {
                let process = &mut self.processes[node.index()];
                let armed = if matches!(fault, Fault::CrashWriting { .. }) {
                    &mut process.faults.crash_on_write
                } else {
                    &mut process.faults.crash_on_sync
                };
                if begins {
                    armed.push(*tail);
                } else if armed.pop().is_none() {
                    process.faults.triggered_crashes -= 1;
                    if process.faults.triggered_crashes == 0 {
                        process.faults.crashes -= 1;
                        self.try_boot(replicas, *node);
                    }
                }
                self.report_crash_on_write(*node);
            }
            Fault::DiskFull { node } => {
                let crash = Fault::CrashWriting { node: *node, tail: UnsyncedTail::AllButLast };
                self.apply_fault(replicas, &crash, begins);
            }
            Fault::FailingWrite { node }
                if !begins && self.processes[node.index()].faults.handled_disk_errors > 0 =>
            {
                self.processes[node.index()].faults.handled_disk_errors -= 1;
            }
            Fault::FailingWrite { node } => {
                let crash = Fault::CrashSyncing { node: *node, tail: UnsyncedTail::AllButOne };
                self.apply_fault(replicas, &crash, begins);
            }
            Fault::Rot { node, unnoticed } => {
                let corruption = if *unnoticed { Corruption::Undetected } else { Corruption::Detected };
                let journal = &mut self.processes[node.index()].journal;
                if begins {
                    journal.corrupt(corruption, &mut self.streams.crash(*node, now));
                } else {
                    journal.repair(corruption);
                    self.try_boot(replicas, *node);
                }
            }
            Fault::Pause { node } => self.set_paused(replicas, *node, begins),
            Fault::PauseClient { client } => self.set_client_paused(*client, begins),
            Fault::Narrow { from, to, bytes_per_second } => {
                self.throttle(from, to, *bytes_per_second, begins);
            }
            Fault::Busy { node, each: delay } => self.set_busy(*node, delay, begins),
            Fault::ClientCrash { client } => self.set_client_crashed(*client, begins),
            Fault::SessionExpiry { client } => {
                if begins {
                    self.begin_session(*client);
                }
            }
            Fault::ClockStep { node, by } => {
                if begins {
                    self.processes[node.index()].clock.step_wall(*by);
                }
            }
            Fault::ClockDrift { node, .. } => {
                let drift_ppm = self.current_drift(*node);
                self.processes[node.index()].clock.set_drift(now, drift_ppm);
                self.reschedule_timers(*node);
            }
            Fault::ClockFreeze { node } => self.set_clock_frozen(*node, begins),
            Fault::SlowDisk { node, .. } => self.update_slow_disk(*node),
            Fault::Together(_) => unreachable!("compound faults are split into their parts"),
            Fault::AtLeader(_) | Fault::AtRandom { .. } | Fault::Acknowledged { .. } => {
                unreachable!("a fault is resolved before it begins")
            }
            Fault::LyingSync { node } => {
                let lying = &mut self.processes[node.index()].faults.lying_syncs;
                *lying = if begins { *lying + 1 } else { *lying - 1 };
            }
        }
    }

    /// Starts or ends a pause fault.
    fn set_paused(&mut self, replicas: &mut dyn Replicas, node: NodeId, begins: bool) {
        let process = &mut self.processes[node.index()];
        if begins {
            process.pause_count += 1;
            if process.pause_faults() == 1 {
                self.observe_at(TraceLevel::Invariants, || EventKind::Paused { node });
            }
        } else {
            process.pause_count -= 1;
            let (pauses, can_resume) = (process.pause_faults(), process.pause_count == 0);
            if pauses == 0 {
                self.observe_at(TraceLevel::Invariants, || EventKind::Resumed { node });
            }
            if can_resume {
                self.resume(replicas, node);
                self.try_boot(replicas, node);
            } else {
                // Another pause now holds back whatever this one has delayed.
                self.note(Occasion::Deferred(node));
            }
        }
    }

    /// Recomputes which active faults slow a node's disk.
    fn update_slow_disk(&mut self, node: NodeId) {
        let slows_disk = |fault: &Fault| {
            let is_slow_disk =
                |part: &Fault| matches!(part, Fault::SlowDisk { node: target, .. } if *target == node);
            fault.parts().iter().any(is_slow_disk)
        };
        let indices = (0..self.active_faults.len())
            .filter(|&index| self.active_faults[index] && slows_disk(&self.faults[index].fault));
        self.processes[node.index()].faults.slow_disks = indices.collect();
    }

    /// Starts or ends a fault that freezes a node's clocks.
    fn set_clock_frozen(&mut self, node: NodeId, begins: bool) {
        let process = &mut self.processes[node.index()];
        if begins {
            process.faults.freezes += 1;
            process.clock.freeze(self.now);
        } else {
            process.faults.freezes -= 1;
            if process.faults.freezes == 0 {
                process.clock.thaw(self.now);
            }
        }
        self.reschedule_timers(node);
    }

    /// Starts or ends a fault that [crashes](Self::crash) a node.
    fn set_crashed(
        &mut self,
        replicas: &mut dyn Replicas,
        node: NodeId,
        tail: Option<UnsyncedTail>,
        wipe: bool,
        begins: bool,
    ) {
        if begins {
            self.crash(replicas, node, tail, wipe);
        } else {
            self.processes[node.index()].faults.crashes -= 1;
            self.try_boot(replicas, node);
        }
    }

    /// Crashes a node or, without a `tail`, kills its process. If it is already down, the fault keeps it down, and
    /// may still wipe its disk or lose the records that a kill left unsynced.
    fn crash(&mut self, replicas: &mut dyn Replicas, node: NodeId, tail: Option<UnsyncedTail>, wipe: bool) {
        let mut random = self.streams.crash(node, self.now);
        let process = &mut self.processes[node.index()];
        process.faults.crashes += 1;
        let killed_at = process.killed_at.take_if(|_| tail.is_some());
        if wipe {
            self.observer.sometimes("disk lost", true);
        } else if killed_at.is_some_and(|position| position > process.journal.durable()) {
            self.observer.sometimes("power loss after a kill with unsynced data", true);
        }
        // The node may already be down, or waiting for a pause to end before it boots. A node that crashes at
        // time zero has not booted yet either, but its crash is still reported.
        let at_start = process.faults.crashes == 1 && self.now == VirtualTime::ZERO;
        if !process.is_up && !at_start {
            if let Some(tail) = tail.filter(|_| wipe || killed_at.is_some()) {
                let records = replicas.records(node);
                process.journal.crash(records, tail, wipe, self.gap_policy, &mut random);
                self.report_power_loss(node, tail, wipe);
            }
            return;
        }
        self.trace_log(replicas, node);
        let process = &mut self.processes[node.index()];
        process.finish_processing();
        process.is_up = false;
        process.timers = Timers::default();
        process.write_latency = VirtualDuration::ZERO;
        let (deferred, unsent) =
            (std::mem::take(&mut process.deferred), std::mem::take(&mut process.after_sync));
        let waiting = process.busy.as_mut().map(|busy| std::mem::take(&mut busy.waiting));
        let records = replicas.stop(node);
        let lost_records = if let Some(tail) = tail {
            process.journal.crash(records, tail, wipe, self.gap_policy, &mut random)
        } else {
            process.journal.kill();
            process.killed_at = Some(process.journal.appended());
            0
        };
        if let Some(tail) = tail {
            self.report_power_loss(node, tail, wipe);
        }
        self.clear_trace_state(node);
        for (_, effect) in unsent {
            if let AfterSync::Send(_, message) = effect {
                replicas.discard(message, None);
            }
        }
        for event in deferred.into_iter().map(|(_, event)| event).chain(waiting.into_iter().flatten()) {
            self.discard_deferred(replicas, &event);
        }
        self.observe_at(TraceLevel::Invariants, || EventKind::Crashed { node, lost_records });
    }

    fn report_crash_on_write(&self, node: NodeId) {
        let is_armed = !self.processes[node.index()].faults.crash_on_write.is_empty();
        self.report_disk_event(node, DiskEvent::CrashOnWrite(is_armed));
    }

    fn report_power_loss(&self, node: NodeId, tail: UnsyncedTail, wipe: bool) {
        self.report_disk_event(node, if wipe { DiskEvent::Wipe } else { DiskEvent::PowerLoss(tail) });
    }

    pub(super) fn report_disk_event(&self, node: NodeId, event: DiskEvent) {
        if let Some(listener) = self.disk_listener {
            listener(node, event);
        }
    }

    /// Discards a deferred event of a node that has crashed.
    fn discard_deferred(&mut self, replicas: &mut dyn Replicas, event: &SimEvent) {
        if let SimEvent::Message { message, .. } = event {
            replicas.discard(*message, None);
        }
        if let &SimEvent::Message { id, .. } | &SimEvent::Request { id, .. } = event {
            self.statistics.receiver_down += 1;
            self.observe(|| EventKind::Lost { message: id, why: Loss::ReceiverDown });
        }
    }

    /// Triggers the crashes that were waiting for a node's next write.
    #[cold]
    pub(super) fn trigger_write_crash(&mut self, replicas: &mut dyn Replicas, node: NodeId) {
        self.note(Occasion::WriteCrash(node));
        let armed = std::mem::take(&mut self.processes[node.index()].faults.crash_on_write);
        self.report_crash_on_write(node);
        self.trigger_crash(replicas, node, &armed);
    }

    /// Triggers any crashes that were waiting for a node's next sync. Returns whether the node crashed.
    pub(super) fn trigger_sync_crash(&mut self, replicas: &mut dyn Replicas, node: NodeId) -> bool {
        let armed = std::mem::take(&mut self.processes[node.index()].faults.crash_on_sync);
        self.trigger_crash(replicas, node, &armed)
    }

    fn trigger_crash(&mut self, replicas: &mut dyn Replicas, node: NodeId, armed: &[UnsyncedTail]) -> bool {
        let Some(&tail) = armed.last() else { return false };
        self.processes[node.index()].faults.triggered_crashes += armed.len();
        self.crash(replicas, node, Some(tail), false);
        true
    }

    /// Boots a node that is down, unless a fault keeps it down or paused, or its journal is unreadable.
    pub(super) fn try_boot(&mut self, replicas: &mut dyn Replicas, node: NodeId) {
        let process = &self.processes[node.index()];
        if process.is_up || process.faults.crashes > 0 {
            return;
        }
        self.note(Occasion::Boot(node));
        let process = &mut self.processes[node.index()];
        let is_corrupted = process.journal.is_corrupted();
        if process.pause_count == 0 && process.journal.open(replicas.records(node), self.gap_policy) {
            if is_corrupted {
                self.report_disk_event(node, DiskEvent::Truncation);
            }
            self.boot(replicas, node);
        }
    }

    /// Returns a node's current clock drift: that of the most recently started active fault, or else the
    /// configured one.
    fn current_drift(&self, node: NodeId) -> i32 {
        let configured = self.env.clocks.get(node.index()).copied().unwrap_or_default().drift_ppm;
        let active = self.faults.iter().zip(&self.active_faults).filter(|(_, active)| **active);
        let parts =
            active.flat_map(|(scheduled, _)| scheduled.fault.parts().iter().map(|part| (scheduled.at, part)));
        let drifts = parts.filter_map(|(at, part)| match part {
            Fault::ClockDrift { node: target, ppm } if *target == node => Some((at, *ppm)),
            _ => None,
        });
        drifts.max_by_key(|&(at, _)| at).map_or(configured, |(_, ppm)| ppm)
    }

    /// Processes a node's deferred events in arrival order, until none remain or the node becomes busy again.
    /// They bypass the event queue, where they would run after other events with the current time.
    pub(super) fn resume(&mut self, replicas: &mut dyn Replicas, node: NodeId) {
        loop {
            let process = &mut self.processes[node.index()];
            if process.pause_count > 0 {
                return; // The node is busy with the event that it just handled.
            }
            let Some((arrived_at, event)) = process.deferred.pop_front() else { return };
            // A write in an earlier event may have triggered a crash.
            if !self.processes[node.index()].is_up {
                self.discard_deferred(replicas, &event);
                continue;
            }
            match event {
                // A timer event is identified by its time, which has passed, so the timer must be
                // rescheduled.
                SimEvent::Timer { timer, incarnation, .. } => {
                    let process = &mut self.processes[node.index()];
                    match process.timers.on_deferred_event(timer, arrived_at, self.now, &process.clock) {
                        Some(fire_at) if fire_at == self.now => {
                            self.on_timer(replicas, node, incarnation, timer);
                        }
                        Some(fire_at) => {
                            self.queue.push(fire_at, SimEvent::Timer { node, incarnation, timer });
                        }
                        None => {}
                    }
                }
                SimEvent::Message { from, to, drop_sample, deferred, id, message } => {
                    self.on_message(replicas, (from, to), drop_sample, deferred, id, message);
                }
                SimEvent::Request { to, drop_sample, deferred, id, request } => {
                    self.on_request(replicas, to, drop_sample, deferred, id, request);
                }
                SimEvent::Synced { incarnation, position, .. } => {
                    self.on_synced(replicas, node, incarnation, position);
                }
                SimEvent::Operator { index } => self.on_operator_action(replicas, index),
                SimEvent::Processed { incarnation, .. } => self.on_processed(replicas, node, incarnation),
                _ => unreachable!("only node inputs are deferred"),
            }
        }
    }

    pub(super) fn reschedule_timers(&mut self, node: NodeId) {
        let process = &mut self.processes[node.index()];
        let incarnation = process.incarnation;
        for (fire_at, timer) in process.timers.reschedule(self.now, &process.clock) {
            self.queue.push(fire_at, SimEvent::Timer { node, incarnation, timer });
        }
    }
}
