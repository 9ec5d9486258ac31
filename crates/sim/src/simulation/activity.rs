//! Records whether each fault and operator command acts.
//!
//! The simulator reports an [`Occasion`] wherever a fault could make a difference. Only the active faults that have not acted yet
//! are compared with it, so most of a run pays for one test of an empty list.

use anachron_environment::{DiskAccess, FaultEffect, Magnitude};
use anachron_node::{ClockReads, IgnoredCommand};
use anachron_trace::{Activity, Idle, Loss};
use anachron_vocabulary::{ClientId, Endpoint, NodeId, VirtualTime};

use super::Simulation;
use crate::replicas::Replicas;
use crate::{Distribution, Environment, Fault};

/// An event that a fault may have caused or changed.
#[derive(Clone, Copy)]
pub(super) enum Occasion<'a> {
    /// The fault has started.
    Start,
    /// A message was sent on a link that may delay or duplicate it.
    Sent {
        link: (Endpoint, Endpoint),
        is_duplicated: bool,
    },
    /// A message of this type was sent.
    SentType((Endpoint, Endpoint), &'a str),
    /// A message reached the end of a link that may lose it.
    Arrived((Endpoint, Endpoint), Option<Loss>),
    /// An input had to wait for a node.
    Deferred(NodeId),
    /// A client had something to do while it was paused.
    HeldBack(ClientId),
    /// A node spent time on an input.
    Processed(NodeId),
    /// A node that is down was due to boot.
    Boot(NodeId),
    /// A node crashed on a write.
    WriteCrash(NodeId),
    SyncStarted(NodeId),
    SyncDue(NodeId),
}

/// The time at which a fault or command first acted, or else why it has not acted so far.
type Status = Result<VirtualTime, Idle>;

/// A clock that a fault has changed. The error remains after the fault, so any later read counts.
struct UnreadClock {
    fault: usize,
    node: NodeId,
}

pub(super) struct ActivityLog {
    pub(super) faults: Vec<Status>,
    commands: Vec<Status>,
    /// The active faults that have not acted yet.
    watched: Vec<usize>,
    /// The steps, which change only a wall clock.
    unread_steps: Vec<UnreadClock>,
    /// The drifts and freezes, which change both clocks and the timers.
    unread_rates: Vec<UnreadClock>,
    message_types: Vec<String>,
    pub(super) steps: Vec<anachron_trace::StepFinding>,
    /// Whether a client had operations left when the workload ended.
    pub(super) is_workload_unfinished: bool,
}

impl ActivityLog {
    pub(super) fn new(env: &Environment) -> Self {
        let initial = |fault: &Fault| match fault {
            Fault::Acknowledged { .. } => Err(Idle::NotTriggered),
            _ => Err(Idle::NotStarted),
        };
        Self {
            faults: env.faults.iter().map(|scheduled| initial(&scheduled.fault)).collect(),
            commands: vec![Err(Idle::NodeDown); env.operator.len()],
            watched: Vec::new(),
            unread_steps: Vec::new(),
            unread_rates: Vec::new(),
            message_types: Vec::new(),
            steps: Vec::new(),
            is_workload_unfinished: false,
        }
    }

    pub(super) fn on_fault_added(&mut self) {
        self.faults.push(Err(Idle::NotStarted));
    }

    pub(super) fn on_missing_target(&mut self, fault: usize, reason: Idle) {
        self.faults[fault] = Err(reason);
    }

    pub(super) fn on_fault_end(&mut self, fault: usize) {
        self.watched.retain(|&watched| watched != fault);
    }

    pub(super) fn on_command(&mut self, index: usize, now: VirtualTime, ignored: Option<IgnoredCommand>) {
        self.commands[index] = ignored.map_or(Ok(now), |reason| Err(Idle::Ignored(reason)));
    }
}

impl Simulation<'_> {
    /// Starts watching the fault at `index`, which is about to begin.
    pub(super) fn watch_fault(&mut self, index: usize) {
        if self.compare(index, Occasion::Start) {
            return;
        }
        for part in self.faults[index].fault.parts() {
            match part.effect().zip(part.node()) {
                // The final probes restart such a node, but its reads then come too late.
                Some((effect, node)) if effect.changes_clock() && self.is_down_for_good(node) => {}
                Some((FaultEffect::WallClock, node)) => {
                    self.activity.unread_steps.push(UnreadClock { fault: index, node });
                }
                Some((FaultEffect::ClockRate, node)) => {
                    self.activity.unread_rates.push(UnreadClock { fault: index, node });
                }
                _ if self.activity.watched.last() == Some(&index) => {}
                _ => self.activity.watched.push(index),
            }
        }
    }

    /// Returns whether a clock fault is waiting for its clock to be read.
    #[inline]
    pub(crate) fn is_watching_clocks(&self) -> bool {
        !self.activity.unread_steps.is_empty() || !self.activity.unread_rates.is_empty()
    }

    /// Records which clock faults a node's last step has noticed.
    pub(crate) fn note_clock_reads(&mut self, node: NodeId, reads: &ClockReads) {
        let ActivityLog { faults, unread_steps, unread_rates, .. } = &mut self.activity;
        let timers = &self.processes[node.index()].timers;
        let rates = unread_rates.extract_if(.., |clock| {
            let is_timed = self.active_faults[clock.fault] && timers.is_any_set();
            clock.node == node && (reads.has_wall() || reads.has_monotonic() || is_timed)
        });
        let steps = reads.has_wall().then(|| unread_steps.extract_if(.., |clock| clock.node == node));
        for clock in rates.chain(steps.into_iter().flatten()) {
            faults[clock.fault] = faults[clock.fault].or(Ok(self.now));
        }
    }

    #[inline]
    pub(super) fn note(&mut self, occasion: Occasion<'_>) {
        if !self.activity.watched.is_empty() {
            self.compare_watched(occasion);
        }
    }

    #[inline(never)]
    fn compare_watched(&mut self, occasion: Occasion<'_>) {
        let is_lost_anyway = match occasion {
            Occasion::Arrived((_, Endpoint::Node(node)), _) => !self.processes[node.index()].is_up,
            Occasion::Sent { link: (_, Endpoint::Node(node)), .. } => self.is_down_for_good(node),
            _ => false,
        };
        if is_lost_anyway {
            return;
        }
        let mut watched = std::mem::take(&mut self.activity.watched);
        watched.retain(|&index| !self.compare(index, occasion));
        self.activity.watched = watched;
        if let Occasion::SentType(_, name) = occasion
            && !self.activity.message_types.iter().any(|known| known == name)
        {
            self.activity.message_types.push(name.to_owned());
        }
    }

    /// Updates the status of the fault at `index`, and returns whether it has acted.
    fn compare(&mut self, index: usize, occasion: Occasion<'_>) -> bool {
        for part in self.faults[index].fault.parts() {
            let effect = match (part, occasion) {
                (Fault::PauseClient { client }, Occasion::HeldBack(held)) if *client == held => Ok(()),
                (Fault::PauseClient { .. }, _) => Err(Idle::NoInput),
                (_, Occasion::Start) => self.effect_at_start(part),
                _ => effect(part, occasion),
            };
            let status = &mut self.activity.faults[index];
            match effect {
                Ok(()) => {
                    *status = Ok(self.now);
                    return true;
                }
                Err(reason) => *status = status.map_err(|earlier| earlier.max(reason)),
            }
        }
        false
    }

    /// Returns whether starting a fault has an effect, or else what it is waiting for.
    fn effect_at_start(&self, fault: &Fault) -> Result<(), Idle> {
        let Some(effect) = fault.effect() else { return Ok(()) };
        let is_finished = |endpoint: &Endpoint| matches!(endpoint, Endpoint::Client(client) if self.clients[client.index()].is_finished());
        let has_timer = |node: NodeId| self.processes[node.index()].timers.is_any_set();
        match effect {
            _ if is_zero(fault) => Err(Idle::Zero),
            _ if matches!(fault, Fault::SlowMessages { .. }) => Err(Idle::NoSuchMessage),
            FaultEffect::Cut
            | FaultEffect::Loss
            | FaultEffect::Delay
            | FaultEffect::Duplication
            | FaultEffect::LateDuplication => Err(Idle::NoMessage),
            FaultEffect::Pause | FaultEffect::Backlog => Err(Idle::NoInput),
            FaultEffect::Corruption => Err(Idle::NoRestart),
            FaultEffect::ClientCrash | FaultEffect::SessionEnd
                if self.now > VirtualTime::ZERO && fault.endpoints().iter().all(is_finished) =>
            {
                Err(Idle::NoInput)
            }
            FaultEffect::CrashAt(_)
            | FaultEffect::DiskError(_)
            | FaultEffect::SlowSync
            | FaultEffect::LostSync => Err(Idle::NoDiskAccess),
            FaultEffect::WallClock | FaultEffect::ClockRate
                if fault.node().is_some_and(|node| self.is_down_for_good(node)) =>
            {
                Err(Idle::NodeDown)
            }
            FaultEffect::WallClock => Err(Idle::WallClockUnread),
            FaultEffect::ClockRate if !fault.node().is_some_and(has_timer) => Err(Idle::ClocksUnread),
            FaultEffect::Crash
            | FaultEffect::ClientCrash
            | FaultEffect::SessionEnd
            | FaultEffect::ClockRate => Ok(()),
        }
    }

    /// Returns whether a node stays down for the rest of the history.
    fn is_down_for_good(&self, node: NodeId) -> bool {
        let is_crash = |part: &Fault| part.downed_node() == Some(node);
        let mut faults = self.faults.iter().zip(&self.active_faults);
        !self.processes[node.index()].is_up
            && !self.settings.final_reads
            && faults.any(|(other, &is_active)| {
                is_active && other.until.is_none() && other.fault.parts().iter().any(is_crash)
            })
    }

    /// Returns the time at which the last operation of the workload ended.
    fn workload_end(&self) -> VirtualTime {
        let deadline = self.env.duration.0;
        let history = &self.history_records[..self.history_length.unwrap_or(self.history_records.len())];
        let workload = history.iter().filter(|record| record.call.0.unsigned_abs() <= deadline);
        let ends = workload.map(|record| record.end.map_or(deadline, |end| end.0.unsigned_abs()));
        VirtualTime(ends.fold(if self.activity.is_workload_unfinished { deadline } else { 0 }, Ord::max))
    }

    /// Passes the record of a finished run to the observer.
    pub(super) fn report_activity(&mut self, replicas: &mut dyn Replicas) {
        let end = self.workload_end();
        let has_final_reads = self.final_read_slots.end > 0;
        let is_leaderless =
            self.activity.faults.contains(&Err(Idle::NoLeader)) && self.leader(replicas).is_none();
        let conclude = |status: Status| match status {
            Ok(time) => (time > end && !has_final_reads).then_some(Idle::TooLate),
            Err(Idle::NoLeader) if is_leaderless => Some(Idle::Leaderless),
            Err(reason) => Some(reason),
        };
        let is_unnoticed = |part: &Fault| {
            part.node_with(FaultEffect::LostSync)
                .is_some_and(|node| self.processes[node.index()].incarnation == 1)
        };
        let mut activity = Activity::default();
        activity.faults.reserve_exact(self.faults.len());
        for (&status, scheduled) in self.activity.faults.iter().zip(self.faults.iter()) {
            let idle = match status {
                // Starting earlier would not help if the strategy does not use the clock.
                Err(reason @ (Idle::WallClockUnread | Idle::ClocksUnread)) => Some(reason),
                // A fault that starts after the workload has nothing to act on, whatever it was waiting for.
                Err(_) if scheduled.at > end && scheduled.at.0 < self.env.duration.0 => {
                    Some(Idle::StartedLate)
                }
                Ok(_) if scheduled.fault.parts().iter().all(is_unnoticed) => Some(Idle::NoRestart),
                _ => conclude(status),
            };
            activity.late_faults += u64::from(idle.is_none() && status.is_ok_and(|time| time > end));
            activity.faults.push(idle);
        }
        activity.commands = std::mem::take(&mut self.activity.commands).into_iter().map(conclude).collect();
        activity.message_types = std::mem::take(&mut self.activity.message_types);
        activity.steps = std::mem::take(&mut self.activity.steps);
        activity.idle_hooks = self.obligations.as_ref().map(|obligations| obligations.idle_hooks());
        self.observer.on_activity(activity);
    }
}

/// Returns whether an active fault acts on an occasion. The error is [`Idle::NotStarted`] if the two are unrelated.
fn effect(fault: &Fault, occasion: Occasion<'_>) -> Result<(), Idle> {
    let on_link = |link, has_acted: bool| match fault.covers(link) && !is_zero(fault) {
        true if has_acted => Ok(()),
        true => Err(Idle::Chance),
        false => Err(Idle::NotStarted),
    };
    if let Fault::SlowMessages { messages, .. } = fault {
        return match occasion {
            Occasion::SentType(link, name) if messages == name => on_link(link, true),
            _ => Err(Idle::NotStarted),
        };
    }
    match (fault.effect().ok_or(Idle::NotStarted)?, occasion) {
        (FaultEffect::Cut, Occasion::Arrived(link, loss)) => on_link(link, loss == Some(Loss::Cut)),
        (FaultEffect::Loss, Occasion::Arrived(link, loss)) => on_link(link, loss == Some(Loss::Dropped)),
        (FaultEffect::Delay, Occasion::Sent { link, .. }) => on_link(link, true),
        (FaultEffect::Duplication | FaultEffect::LateDuplication, Occasion::Sent { link, is_duplicated }) => {
            on_link(link, is_duplicated)
        }
        (FaultEffect::Pause, Occasion::Deferred(node) | Occasion::Boot(node))
        | (FaultEffect::Backlog, Occasion::Processed(node))
        | (FaultEffect::Corruption, Occasion::Boot(node))
        | (
            FaultEffect::CrashAt(DiskAccess::Write) | FaultEffect::DiskError(DiskAccess::Write),
            Occasion::WriteCrash(node),
        )
        | (FaultEffect::SlowSync, Occasion::SyncStarted(node))
        | (
            FaultEffect::CrashAt(DiskAccess::Sync)
            | FaultEffect::DiskError(DiskAccess::Sync)
            | FaultEffect::LostSync,
            Occasion::SyncDue(node),
        ) if fault.node() == Some(node) && !is_zero(fault) => Ok(()),
        _ => Err(Idle::NotStarted),
    }
}

fn is_zero(fault: &Fault) -> bool {
    match fault.magnitude() {
        Some(Magnitude::Probability(probability)) => probability.is_zero(),
        Some(Magnitude::Delay(delay)) => *delay == Distribution::ZERO,
        _ => false,
    }
}
