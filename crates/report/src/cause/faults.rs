//! Attributes the loss or delay of a message, and the state of a node or its clock, to the faults that were acting on it.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use anachron_sorted::SortedSet;
use anachron_trace::{Endpoint, Loss};
use anachron_vocabulary::{ClientId, NodeId, OperationId, VirtualTime};
use anachron_world::{Fault, FaultView};

use super::Priority;
use super::chain::{Chain, Clause};
use super::settings::Setting;
use crate::trace_index::{Delivery, FaultSpan, Message};

/// Indices into [`TraceIndex::faults`](crate::trace_index::TraceIndex::faults), followed by those of [`Chain::settings`].
pub(super) type Faults = BTreeSet<usize>;

type Period = RangeInclusive<VirtualTime>;

/// Returns whether a fault can take a node down, or keep it down.
fn stops(view: FaultView<'_>, node: NodeId) -> bool {
    view.crash_target() == Some(node)
        || matches!(view, FaultView::Plain(Fault::Rot { node: target, .. }) if *target == node)
}

/// Lists the reasons why messages were lost: `link cut, receiver down`. Empty if none was lost by `until`.
pub(super) fn loss_reasons(messages: &[&Message<'_>], until: VirtualTime) -> String {
    let occurs = |loss: &Loss| {
        messages.iter().any(|message| matches!(message.delivery, Delivery::Lost { at, reason } if at <= until && reason == *loss))
    };
    let reasons = [Loss::Cut, Loss::Dropped, Loss::ReceiverDown].into_iter().filter(occurs);
    reasons.map(|reason| reason.to_string()).collect::<Vec<_>>().join(", ")
}

impl<'a> Chain<'a> {
    /// Like [`find_views`](Self::find_views), for faults other than kills and client pauses.
    fn find(
        &self,
        period: &Period,
        acts: impl Fn(&Fault) -> bool,
        shows: impl Fn(&FaultSpan<'_>) -> bool,
    ) -> Faults {
        self.find_views(period, |view| matches!(view, FaultView::Plain(fault) if acts(fault)), shows)
    }

    /// Returns the faults in a period that have a matching effect or, without the environment, that the trace shows to match.
    fn find_views(
        &self,
        period: &Period,
        acts: impl Fn(FaultView<'_>) -> bool,
        shows: impl Fn(&FaultSpan<'_>) -> bool,
    ) -> Faults {
        let is_match = |span: &FaultSpan<'_>| {
            let is_active = span.at <= *period.end()
                && span.until.is_none_or(|end| end > *period.start() || span.at == *period.start());
            is_active
                && match (span.number, self.environment) {
                    (None, _) => false,
                    (Some(number), Some(environment)) => {
                        environment.faults.get(number).is_some_and(|fault| fault.fault.views().any(&acts))
                    }
                    (Some(_), None) => shows(span),
                }
        };
        (0..self.trace.faults.len()).filter(|&index| is_match(&self.trace.faults[index])).collect()
    }

    fn on_node(&self, node: NodeId, period: &Period, is_kind: impl Fn(&Fault) -> bool) -> Faults {
        self.find(period, |fault| is_kind(fault) && fault.nodes() == [node], |_| false)
    }

    /// Returns the faults that kept a node down at some time in a period.
    pub(super) fn crash_faults(&self, node: NodeId, period: &Period) -> Faults {
        self.find_views(period, |view| stops(view, node), |span| span.crashed.contains(&node))
    }

    /// Returns the faults that kept a node's writes from becoming or staying durable in a period.
    pub(super) fn disk_faults(&self, node: NodeId, period: &Period) -> Faults {
        self.on_node(node, period, |fault| {
            matches!(fault, Fault::SlowDisk { .. } | Fault::LyingSync { .. } | Fault::Rot { .. })
        })
    }

    /// Returns the faults that changed a node's clock in a period. A step changes only the wall clock.
    pub(super) fn clock_faults(&self, node: NodeId, period: &Period, is_wall: bool) -> Faults {
        let mut faults = self.on_node(node, period, |fault| match fault {
            Fault::ClockStep { .. } => is_wall,
            _ => matches!(fault, Fault::ClockDrift { .. } | Fault::ClockFreeze { .. }),
        });
        faults.extend(self.clock_settings(node, is_wall));
        faults
    }

    /// Says how a node's clock deviated in a period, if it did.
    pub(super) fn clock_rate(&self, node: NodeId, period: &Period, is_wall: bool) -> Option<Clause<'a>> {
        let (faults, name) = (self.clock_faults(node, period, is_wall), self.name(node));
        let environment = self.environment?;
        let rate = |ppm: i32| {
            format!("ran {}% {}", f64::from(ppm.unsigned_abs()) / 1e4, if ppm < 0 { "slow" } else { "fast" })
        };
        let parts = faults
            .iter()
            .filter_map(|&fault| self.trace.faults.get(fault)?.number)
            .flat_map(|number| environment.faults[number].fault.parts());
        let length = period.end().since(*period.start()).0;
        let drift = |ppm: i32| (length / 1_000_000 * u64::from(ppm.unsigned_abs()), rate(ppm));
        // Each deviation has an estimate of its size, and the largest is described.
        let deviations = parts.filter(|part| part.nodes() == [node]).filter_map(|part| match *part {
            Fault::ClockStep { by, .. } if is_wall => Some((
                by.unsigned_abs(),
                format!(
                    "had jumped {} by {}",
                    if by < 0 { "back" } else { "forward" },
                    self.duration(by.unsigned_abs())
                ),
            )),
            Fault::ClockDrift { ppm, .. } => Some(drift(ppm)),
            Fault::ClockFreeze { .. } => Some((length, "was frozen".to_owned())),
            _ => None,
        });
        let configured = environment.clocks.get(node.index()).filter(|clock| clock.drift_ppm != 0);
        let (_, text) = deviations.chain(configured.map(|clock| drift(clock.drift_ppm))).max()?;
        Some(Clause::new(format!("{name}'s clock {text}"), faults))
    }

    /// Returns the faults that slowed a message down on its link.
    pub(super) fn delays_on(&self, message: &Message<'_>) -> Faults {
        let (link, sent) = ((message.from, message.to), message.sent);
        let delays = |fault: &Fault| match fault {
            Fault::SlowMessages { messages, .. } => *messages == message.summary.kind,
            _ => matches!(
                fault,
                Fault::Slow { .. }
                    | Fault::Narrow { .. }
                    | Fault::Reordering { .. }
                    | Fault::DelayedDuplicates { .. }
            ),
        };
        self.find(&(sent..=sent), |fault| delays(fault) && fault.covers(link), |_| false)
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
                let loses = |fault: &Fault| match fault {
                    Fault::Lossy { .. } => reason == Loss::Dropped,
                    Fault::Partition { .. }
                    | Fault::Isolate { .. }
                    | Fault::Cut { .. }
                    | Fault::Flapping { .. } => reason == Loss::Cut,
                    _ => false,
                };
                let nodes = message.sender().zip(message.receiving_peer());
                let cuts = |span: &FaultSpan<'_>| nodes.is_some_and(|link| span.down_links.contains(&link));
                faults.extend(self.find(&(end..=end), |fault| loses(fault) && fault.covers(link), cuts));
                if reason == Loss::Dropped {
                    faults.extend(self.setting_index(Setting::Loss));
                }
            }
            (_, receiver) => {
                // A message that waits for a pause is delivered at the very moment at which the pause ends.
                let waiting = VirtualTime(end.0.saturating_sub(1));
                let holds = |fault: &Fault| {
                    matches!(fault, Fault::Pause { .. } | Fault::Busy { .. })
                        && fault.endpoints() == [receiver]
                };
                faults.extend(self.find(&(waiting..=waiting), holds, |_| false));
            }
        }
        faults
    }

    /// Says that a node crashed or was paused between two steps, if it did or was.
    pub(super) fn outage(&self, node: NodeId, first: usize, last: usize) -> Option<Clause<'a>> {
        let (trace, name) = (self.trace, self.name(node));
        let latest = trace.steps_of(node, ..=first).next_back().map_or(first, |(index, _)| index);
        let (index, step) =
            trace.steps_of(node, latest..=last).find(|(_, step)| step.after.down || step.after.paused)?;
        let (at, period) = (self.phrases.time(step.at), step.at..=step.at);
        if step.after.down {
            return Some(Clause::new(format!("{name} crashed at {at}"), self.crash_faults(node, &period)));
        }
        let end = trace.steps_of(node, index..).find(|(_, step)| !step.after.paused);
        let crash = end
            .filter(|&(end, step)| end <= last && step.after.down)
            .and_then(|(end, _)| self.outage(node, end, end));
        let end = end.map(|(_, step)| format!(" to {}", self.phrases.time(step.at))).unwrap_or_default();
        let faults = self.on_node(node, &period, |fault| matches!(fault, Fault::Pause { .. }));
        Some(Clause::new(format!("{name} was paused from {at}{end}"), faults).and(crash))
    }

    /// Says that a client was paused or down in a period, if it was.
    pub(super) fn client_outage(&self, client: ClientId, period: &Period) -> Option<Clause<'a>> {
        let faults = self.find_views(
            period,
            |view| {
                view == FaultView::PauseClient(&client)
                    || view == FaultView::Plain(&Fault::ClientCrash { client })
            },
            |_| false,
        );
        (!faults.is_empty())
            .then(|| Clause::new(format!("client {} was unresponsive", self.phrases.client(client)), faults))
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
        let (dropped, mut delayed): (Vec<&Message<'_>>, Vec<&Message<'_>>) =
            (self.messages_between(first, last).filter(|message| is_match(message)))
                .partition(|message| message.arrived().is_none() && message.ended() <= until);
        delayed.retain(|message| {
            !matches!(message.delivery, Delivery::Lost { .. }) && !self.faults_on(message).is_empty()
        });
        let mut messages = if dropped.is_empty() { delayed } else { dropped };
        let from = messages.first()?.from;
        messages.retain(|message| message.from == from);
        let receivers: SortedSet<Endpoint> = messages.iter().map(|message| message.to).collect();
        let to = crate::phrases::list(
            &receivers.into_iter().map(|to| self.phrases.endpoint(to)).collect::<Vec<_>>(),
        );
        let (subject, verb) = if messages.len() == 1 { ("a message", "was") } else { ("messages", "were") };
        let fate = match loss_reasons(&messages, until) {
            reasons if reasons.is_empty() => "delayed".to_owned(),
            reasons => format!("lost ({reasons})"),
        };
        let text = format!("{subject} from {} to {to} {verb} {fate}", self.phrases.endpoint(from));
        Some(Clause::new(text, messages.iter().flat_map(|message| self.faults_on(message)).collect()))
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
        let end = self
            .trace
            .history
            .record(id)
            .end
            .map_or(VirtualTime::MAX, |end| crate::trace_index::virtual_time(end.0));
        let is_read = self.trace.history.record(id).operation.is_read();
        for message in self.trace.messages.for_operation(id).filter(|message| message.sent <= end) {
            if message.receiving_peer().is_none() || is_read {
                self.reserve_message(message, &format!("a message for {}", self.short_label(id)));
            }
        }
    }

    fn reserve_message(&mut self, message: &Message<'_>, subject: &str) {
        let [from, to] = [message.from, message.to].map(|endpoint| self.phrases.endpoint(endpoint));
        let fate = match message.delivery {
            Delivery::Lost { reason, .. } => format!("lost ({reason})"),
            Delivery::Delivered { at, .. } => format!("delayed until {}", self.phrases.time(at)),
            Delivery::InFlight => "delayed".to_owned(),
        };
        self.reserve.push((
            message.sent,
            Clause::new(format!("{subject} from {from} to {to} was {fate}"), self.faults_on(message)),
        ));
    }

    /// Returns the faults that acted on the data's path.
    pub(super) fn faults_on_path(&self) -> Faults {
        let clauses = self.lines.iter().map(|line| &line.clause);
        clauses.flat_map(|clause| clause.faults.iter().copied()).collect()
    }

    /// Names a fault by its label, and by its start if another has the same label.
    pub(super) fn fault_name(&self, fault: usize) -> String {
        let span = &self.trace.faults[fault];
        let is_ambiguous = self.trace.faults.iter().filter(|other| other.label == span.label).count() > 1;
        let start = if is_ambiguous { format!(" at {}", self.phrases.time(span.at)) } else { String::new() };
        format!("`{}`{start}", self.phrases.text(span.label))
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
            let Clause { citations, faults, .. } = clause;
            faults.retain(|fault| cited.contains(fault));
            let names: Vec<String> =
                faults.range(..self.trace.faults.len()).map(|&fault| self.fault_name(fault)).collect();
            if !names.is_empty() {
                citations.push(format!(
                    "fault{} {}",
                    if names.len() > 1 { "s" } else { "" },
                    names.join(", ")
                ));
            }
            for setting in faults.iter().filter_map(|&index| self.setting(index)) {
                citations.push(self.setting_name(setting));
            }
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
            None => self.phrases.fault_line(span).into(),
        }
    }

    /// Lists the faults on some nodes since a time, for a trace that does not show the data.
    pub(super) fn add_nearby_faults(&mut self, nodes: &[NodeId], since: VirtualTime) {
        let first = self.trace.steps.partition_point(|step| step.at < since);
        for &node in nodes {
            let stop = self
                .trace
                .steps_of(node, first..self.trace.early_steps().len())
                .find(|(_, step)| step.after.down);
            if let Some((step, crash)) =
                stop.and_then(|(step, _)| Some((step, self.outage(node, step, step)?)))
                && !self.has_line_with(&crash)
            {
                self.add(Priority::Fault, step, crash);
            }
        }
        let cited = self.faults_on_path();
        for (index, fault) in self.trace.faults.iter().enumerate() {
            let affects = fault.nodes.is_empty()
                || !fault.isolated.is_empty()
                || fault.nodes.iter().any(|node| nodes.contains(node));
            if affects
                && fault.number.is_some()
                && fault.until.is_none_or(|end| end >= since)
                && !cited.contains(&index)
            {
                self.add_at(Priority::Background, fault.at, self.phrases.fault_line(fault));
            }
        }
    }
}
