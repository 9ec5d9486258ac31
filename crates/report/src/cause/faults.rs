//! Attributes the loss or delay of a message, and the state of a node or its clock, to the faults that were acting on it.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use anachron_environment::{Fault, FaultEffect, Magnitude};
use anachron_trace::{Endpoint, Loss};
use anachron_vocabulary::{ClientId, NodeId, OperationId, VirtualTime};

use super::Priority;
use super::chain::{Chain, Clause};
use super::settings::Setting;
use super::statement::faults::{Deviation, Forgotten, Hindrance};
use crate::trace_index::{Delivery, FaultSpan, Message, virtual_time};

/// Indices into [`TraceIndex::faults`](crate::trace_index::TraceIndex::faults), followed by those of [`Chain::settings`].
pub(super) type Faults = BTreeSet<usize>;

type Period = RangeInclusive<VirtualTime>;

/// Returns whether a fault can take a node down, or keep it down.
fn stops(part: &Fault, node: NodeId) -> bool {
    part.crash_target() == Some(node) || part.node_with(FaultEffect::Corruption) == Some(node)
}

/// Returns how a fault loses the messages on a link, if it does.
fn loss_on(fault: &Fault, link: (Endpoint, Endpoint)) -> Option<Loss> {
    let loss = match fault.effect()? {
        FaultEffect::Loss => Loss::Dropped,
        FaultEffect::Cut => Loss::Cut,
        _ => return None,
    };
    fault.covers(link).then_some(loss)
}

/// Returns the reasons why messages were lost by `until`.
pub(super) fn loss_reasons(messages: &[&Message<'_>], until: VirtualTime) -> Vec<Loss> {
    let occurs = |loss: &Loss| {
        messages.iter().any(|message| matches!(message.delivery, Delivery::Lost { at, reason } if at <= until && reason == *loss))
    };
    [Loss::Cut, Loss::Dropped, Loss::ReceiverDown].into_iter().filter(occurs).collect()
}

impl<'a> Chain<'a> {
    /// Returns the faults in a period that have a matching part, which only the environment shows.
    fn find(&self, period: &Period, acts: impl Fn(&Fault) -> bool) -> Faults {
        self.find_or_infer(period, acts, |_| false)
    }

    /// Returns the faults in a period that have a matching part or, without the environment, that the trace shows to match.
    fn find_or_infer(
        &self,
        period: &Period,
        acts: impl Fn(&Fault) -> bool,
        shows: impl Fn(&FaultSpan<'_>) -> bool,
    ) -> Faults {
        let is_match = |span: &FaultSpan<'_>| {
            let is_active = span.at <= *period.end()
                && span.until.is_none_or(|end| end > *period.start() || span.at == *period.start());
            is_active
                && match (span.number, self.environment) {
                    (None, _) => false,
                    (Some(number), Some(environment)) => environment
                        .faults
                        .get(number)
                        .is_some_and(|fault| fault.fault.parts().iter().any(&acts)),
                    (Some(_), None) => shows(span),
                }
        };
        (0..self.trace.faults.len()).filter(|&index| is_match(&self.trace.faults[index])).collect()
    }

    /// Returns the faults that had one of these effects on a node in a period.
    fn on_node(&self, node: NodeId, period: &Period, effects: &[FaultEffect]) -> Faults {
        self.find(period, |fault| effects.iter().any(|&effect| fault.node_with(effect) == Some(node)))
    }

    /// Returns the faults that kept a node down at some time in a period.
    pub(super) fn crash_faults(&self, node: NodeId, period: &Period) -> Faults {
        self.find_or_infer(period, |part| stops(part, node), |span| span.crashed.contains(&node))
    }

    /// Returns the faults that kept a node's writes from becoming or staying durable in a period.
    pub(super) fn disk_faults(&self, node: NodeId, period: &Period) -> Faults {
        self.on_node(node, period, &[FaultEffect::SlowSync, FaultEffect::LostSync, FaultEffect::Corruption])
    }

    /// Returns the faults that changed a node's clock in a period. A step changes only the wall clock.
    pub(super) fn clock_faults(&self, node: NodeId, period: &Period, is_wall: bool) -> Faults {
        let mut faults = self.on_node(node, period, &[FaultEffect::ClockRate]);
        if is_wall {
            faults.extend(self.on_node(node, period, &[FaultEffect::WallClock]));
        }
        faults.extend(self.clock_settings(node, is_wall));
        faults
    }

    /// Says how a node's clock deviated in a period, if it did.
    pub(super) fn clock_rate(&self, node: NodeId, period: &Period, is_wall: bool) -> Option<Clause<'a>> {
        let faults = self.clock_faults(node, period, is_wall);
        let environment = self.environment?;
        let parts = faults
            .iter()
            .filter_map(|&fault| self.trace.faults.get(fault)?.number)
            .flat_map(|number| environment.faults[number].fault.parts());
        let length = period.end().since(*period.start()).0;
        let drift = |ppm: i32| (length / 1_000_000 * u64::from(ppm.unsigned_abs()), Deviation::Drift(ppm));
        // Each deviation has an estimate of its size, and the largest is described.
        let deviations =
            parts.filter(|part| part.nodes() == [node]).filter_map(|part| match part.magnitude()? {
                Magnitude::Step(by) if is_wall => Some((by.unsigned_abs(), Deviation::Jump(by))),
                Magnitude::Drift(ppm) => Some(drift(ppm)),
                Magnitude::Standstill => Some((length, Deviation::Freeze)),
                _ => None,
            });
        let configured = environment.clocks.get(node.index()).filter(|clock| clock.drift_ppm != 0);
        let all: Vec<_> = deviations.chain(configured.map(|clock| drift(clock.drift_ppm))).collect();
        let largest = all.iter().map(|&(size, _)| size).max()?;
        let deviations =
            all.into_iter().filter_map(|(size, deviation)| (size == largest).then_some(deviation));
        Some(Clause::new(Hindrance::Clock(node, deviations.collect()), faults))
    }

    /// Returns the faults that slowed a message down on its link.
    pub(super) fn delays_on(&self, message: &Message<'_>) -> Faults {
        let (link, sent) = ((message.from, message.to), message.sent);
        let delays = |fault: &Fault| match fault {
            Fault::SlowMessages { messages, .. } => *messages == message.summary.kind,
            _ => matches!(fault.effect(), Some(FaultEffect::Delay | FaultEffect::LateDuplication)),
        };
        self.find(&(sent..=sent), |fault| delays(fault) && fault.covers(link))
    }

    /// Returns the faults that lost or delayed a message.
    pub(super) fn faults_on(&self, message: &Message<'_>) -> Faults {
        let link = (message.from, message.to);
        let mut faults = self.delays_on(message);
        let end = message.ended();
        match (message.delivery, message.to) {
            (Delivery::Lost { reason: Loss::ReceiverDown, .. }, Endpoint::Node(node)) => {
                faults.extend(self.crash_faults(node, &(end..=end)));
            }
            (Delivery::Lost { reason, .. }, _) => {
                let nodes = message.sender().zip(message.receiving_peer());
                let cuts = |span: &FaultSpan<'_>| nodes.is_some_and(|link| span.down_links.contains(&link));
                faults.extend(self.find_or_infer(
                    &(end..=end),
                    |part| loss_on(part, link) == Some(reason),
                    cuts,
                ));
                if reason == Loss::Dropped {
                    faults.extend(self.setting_index(Setting::Loss));
                }
            }
            (_, receiver) => {
                // A message that waits for a pause is delivered at the very moment at which the pause ends.
                let waiting = VirtualTime(end.0.saturating_sub(1));
                let holds = |fault: &Fault| {
                    matches!(fault.effect(), Some(FaultEffect::Pause | FaultEffect::Backlog))
                        && fault.node().map(Endpoint::Node) == Some(receiver)
                };
                faults.extend(self.find(&(waiting..=waiting), holds));
            }
        }
        faults
    }

    /// Says that a node crashed or was paused between two steps, if it did or was.
    pub(super) fn outage(&self, node: NodeId, first: usize, last: usize) -> Option<Clause<'a>> {
        let trace = self.trace;
        let latest = trace.steps_of(node, ..=first).next_back().map_or(first, |(index, _)| index);
        let (index, step) =
            trace.steps_of(node, latest..=last).find(|(_, step)| step.after.down || step.after.paused)?;
        let period = step.at..=step.at;
        if step.after.down {
            return Some(Clause::new(Hindrance::Crashed(step), self.crash_faults(node, &period)));
        }
        let end = trace.steps_of(node, index..).find(|(_, step)| !step.after.paused);
        let crash = end
            .filter(|&(end, step)| end <= last && step.after.down)
            .and_then(|(end, _)| self.outage(node, end, end));
        let faults = self.on_node(node, &period, &[FaultEffect::Pause]);
        Some(Clause::new(Hindrance::Paused(step, end.map(|(_, step)| step)), faults).and(crash))
    }

    /// Describes a restart after which a node lacked something that it had stored since the step at index `since`.
    pub(super) fn restart_without(
        &self,
        node: NodeId,
        boot: usize,
        what: Forgotten,
        since: usize,
    ) -> Clause<'a> {
        let trace = self.trace;
        let mut steps = trace.steps_of(node, ..boot).map(|(_, step)| step);
        let crash = steps.rfind(|step| step.after.down && !step.before.down);
        let statement = Hindrance::RestartedWithout { what, boot: &trace.steps[boot], crash };
        let Some(crash) = crash else { return statement.into() };
        let mut faults = self.crash_faults(node, &(crash.at..=trace.steps[boot].at));
        faults.extend(self.disk_faults(node, &(trace.steps[since].at..=crash.at)));
        Clause::new(statement, faults)
    }

    /// Says that a client was paused or down in a period, if it was.
    pub(super) fn client_outage(&self, client: ClientId, period: &Period) -> Option<Clause<'a>> {
        let faults = self.find(period, |part| {
            matches!(part.effect(), Some(FaultEffect::Pause | FaultEffect::ClientCrash))
                && part.endpoints() == [Endpoint::Client(client)]
        });
        (!faults.is_empty()).then(|| Clause::new(Hindrance::Unresponsive(client), faults))
    }

    /// Returns the messages that were on their way at some time between two steps.
    pub(super) fn messages_between(
        &self,
        first: usize,
        last: usize,
    ) -> impl DoubleEndedIterator<Item = &'a Message<'a>> + use<'a> {
        let (first, last) = (&self.trace.steps[first], &self.trace.steps[last]);
        let messages = self.trace.messages.all.iter();
        messages.filter(move |message| message.position < last.start && message.ended() >= first.at)
    }

    /// Says that matching messages were lost, or else delayed by a fault, between two steps. Describes the first affected sender.
    pub(super) fn obstruction(
        &self,
        first: usize,
        last: usize,
        is_match: impl Fn(&Message<'_>) -> bool,
    ) -> Option<Clause<'a>> {
        let until = self.trace.steps[last].at;
        let (dropped, mut delayed): (Vec<&'a Message<'a>>, Vec<&'a Message<'a>>) =
            (self.messages_between(first, last).filter(|message| is_match(message)))
                .partition(|message| message.arrived().is_none() && message.ended() <= until);
        delayed.retain(|message| {
            // No fault delays what a node sends to itself.
            message.from != message.to
                && !matches!(message.delivery, Delivery::Lost { .. })
                && !self.faults_on(message).is_empty()
        });
        let mut messages = if dropped.is_empty() { delayed } else { dropped };
        let from = messages.first()?.from;
        messages.retain(|message| message.from == from);
        let faults = messages.iter().flat_map(|message| self.faults_on(message)).collect();
        let reasons = loss_reasons(&messages, until);
        Some(Clause::new(Hindrance::Obstructed(messages, reasons), faults))
    }

    /// Says what kept one node from hearing from another between two steps, if anything did.
    pub(super) fn silence(&self, from: NodeId, to: NodeId, first: usize, last: usize) -> Option<Clause<'a>> {
        let on_link = |from, to| {
            self.obstruction(first, last, |message| {
                (message.sender(), message.receiving_peer()) == (Some(from), Some(to))
            })
        };
        let outage = self.outage(from, first, last);
        if let Some(losses) = on_link(from, to) {
            return Some(losses.and(outage));
        }
        outage.or_else(|| on_link(to, from)).or_else(|| self.outage(to, first, last))
    }

    /// Reserves a line for each fault on the messages that decided where and when an operation was served.
    pub(super) fn reserve_detours(&mut self, id: OperationId) {
        let record = self.trace.history.record(id);
        let end = record.end.map_or(VirtualTime::MAX, |end| virtual_time(end.0));
        for message in self.trace.messages.for_operation(id).filter(|message| message.sent <= end) {
            if message.receiving_peer().is_none() || record.operation.is_read() {
                let detour = Clause::new(Hindrance::Detour(id, message), self.faults_on(message));
                self.reserve.push((message.sent, detour));
            }
        }
    }

    /// Returns the faults that acted on the data's path.
    pub(super) fn faults_on_path(&self) -> Faults {
        let clauses = self.lines.iter().map(|line| &line.clause);
        clauses.flat_map(|clause| clause.faults.iter().copied()).collect()
    }

    /// Names the cited faults in the lines that they brought about, and adds a line for each that has none.
    pub(super) fn cite(&mut self, cited: &Faults) {
        for &fault in cited {
            if self.faults_on_path().contains(&fault) {
                continue;
            }
            if let Some(index) = self.reserve.iter().position(|(_, clause)| clause.faults.contains(&fault)) {
                let (at, clause) = self.reserve.remove(index);
                self.add_at(Priority::Fault, at, clause);
            } else if let Some(span) = self.trace.faults.get(fault) {
                self.add_at(Priority::Fault, span.at, self.first_effect(fault));
            }
        }
        let mut lines = std::mem::take(&mut self.lines);
        for clause in lines.iter_mut().map(|line| &mut line.clause) {
            clause.restrict_to(cited);
            clause.faults.retain(|fault| cited.contains(fault));
            clause.citations.extend(self.citations(&clause.faults));
        }
        self.lines = lines;
    }

    /// Says what a fault did that only a replay has shown to matter.
    fn first_effect(&self, fault: usize) -> Clause<'a> {
        let (trace, span) = (self.trace, &self.trace.faults[fault]);
        let first = trace.steps.partition_point(|step| step.at <= span.at).saturating_sub(1);
        let last = trace.early_steps().len() - 1;
        let mut outages = span.nodes.iter().filter_map(|&node| self.outage(node, first, last));
        let effect = outages.find(|outage| outage.faults.contains(&fault));
        let effect = effect
            .or_else(|| self.obstruction(first, last, |message| self.faults_on(message).contains(&fault)));
        match effect {
            Some(effect) => effect.attribute_to(fault),
            None => Hindrance::Fault(span).into(),
        }
    }
}
