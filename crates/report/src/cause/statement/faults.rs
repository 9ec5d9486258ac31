//! Statements about what faults did to nodes, clocks and messages.

use anachron_sorted::SortedSet;
use anachron_trace::{Endpoint, Loss};
use anachron_vocabulary::{ClientId, NodeId, OperationId};

use super::Wording;
use crate::cause::chain::Chain;
use crate::cause::faults::Faults;
use crate::phrases::list;
use crate::trace_index::{Delivery, FaultSpan, Message, Step};

pub(in crate::cause) enum Hindrance<'a> {
    Fault(&'a FaultSpan<'a>),
    /// A node's clock had these equally large deviations. There is at least one.
    Clock(NodeId, Vec<Deviation>),
    /// An injected bug first changed what this node did.
    FirstDeviation(NodeId),
    Crashed(&'a Step<'a>),
    /// A pause began with the first step, and ended with the second.
    Paused(&'a Step<'a>, Option<&'a Step<'a>>),
    Restarted(&'a Step<'a>),
    RestartedWithout {
        what: Forgotten,
        boot: &'a Step<'a>,
        crash: Option<&'a Step<'a>>,
    },
    Unresponsive(ClientId),
    /// One or more messages from one sender were lost for these reasons, or else delayed.
    Obstructed(Vec<&'a Message<'a>>, Vec<Loss>),
    /// A message for an operation was lost or delayed.
    Detour(OperationId, &'a Message<'a>),
}

#[derive(Clone, Copy)]
pub(in crate::cause) enum Deviation {
    /// The clock was stepped by this many nanoseconds.
    Jump(i64),
    /// The clock's rate was off by this many parts per million.
    Drift(i32),
    Freeze,
}

/// What a node lacked after a restart.
#[derive(Clone, Copy)]
pub(in crate::cause) enum Forgotten {
    Update(OperationId),
    Vote,
    HighestToken,
    /// The grant of a lock to this worker.
    Grant(NodeId),
}

impl Wording for Hindrance<'_> {
    fn say(&self, chain: &Chain<'_>) -> String {
        let phrases = &chain.phrases;
        match *self {
            Self::Fault(span) => phrases.fault_line(span),
            Self::Clock(node, ref deviations) => {
                // The alphabet breaks a tie, so that the order of the faults does not matter.
                let deviation = deviations.iter().map(|&deviation| chain.deviation(deviation)).max();
                format!("{}'s clock {}", chain.name(node), deviation.unwrap_or_default())
            }
            Self::FirstDeviation(node) => {
                format!("{} first deviated from the correct protocol", chain.name(node))
            }
            Self::Crashed(step) => format!("{} crashed at {}", chain.actor(step), phrases.time(step.at)),
            Self::Paused(start, end) => {
                let end = end.map(|end| format!(" to {}", phrases.time(end.at))).unwrap_or_default();
                format!("{} was paused from {}{end}", chain.actor(start), phrases.time(start.at))
            }
            Self::Restarted(boot) => format!("{} restarted at {}", chain.actor(boot), phrases.time(boot.at)),
            Self::RestartedWithout { what, boot, crash } => {
                let text = format!("{} restarted without {}", chain.actor(boot), chain.forgotten(what));
                let Some(crash) = crash else { return text };
                let loss = phrases.data_loss(crash).map(|data| format!(" in which it lost {data}"));
                format!("{text}, after a crash at {}{}", phrases.time(crash.at), loss.unwrap_or_default())
            }
            Self::Unresponsive(client) => format!("client {} was unresponsive", phrases.client(client)),
            Self::Obstructed(ref messages, ref reasons) => {
                let receivers: SortedSet<Endpoint> = messages.iter().map(|message| message.to).collect();
                let to = list(&receivers.into_iter().map(|to| phrases.endpoint(to)).collect::<Vec<_>>());
                let (subject, verb) =
                    if messages.len() == 1 { ("a message", "was") } else { ("messages", "were") };
                let fate = match list_losses(reasons) {
                    reasons if reasons.is_empty() => "delayed".to_owned(),
                    reasons => format!("lost ({reasons})"),
                };
                format!("{subject} from {} to {to} {verb} {fate}", chain.sender(messages[0]))
            }
            Self::Detour(id, message) => {
                let (from, to) = (chain.sender(message), chain.receiver(message));
                let fate = match message.delivery {
                    Delivery::Lost { reason, .. } => format!("lost ({reason})"),
                    Delivery::Delivered { at, .. } => format!("delayed until {}", phrases.time(at)),
                    Delivery::InFlight => "delayed".to_owned(),
                };
                format!("a message for {} from {from} to {to} was {fate}", chain.mention(id))
            }
        }
    }
}

impl Chain<'_> {
    fn deviation(&self, deviation: Deviation) -> String {
        match deviation {
            Deviation::Jump(by) => {
                let direction = if by < 0 { "back" } else { "forward" };
                format!("had jumped {direction} by {}", self.duration(by.unsigned_abs()))
            }
            Deviation::Drift(ppm) => {
                let direction = if ppm < 0 { "slow" } else { "fast" };
                format!("ran {}% {direction}", f64::from(ppm.unsigned_abs()) / 1e4)
            }
            Deviation::Freeze => "was frozen".to_owned(),
        }
    }

    fn forgotten(&self, what: Forgotten) -> String {
        match what {
            Forgotten::Update(id) => self.mention(id),
            Forgotten::Vote => "its vote".to_owned(),
            Forgotten::HighestToken => "its highest token".to_owned(),
            Forgotten::Grant(worker) => format!("the grant to {}", self.name(worker)),
        }
    }

    /// Names a fault by its label, and by its start if another has the same label.
    pub(in crate::cause) fn fault_name(&self, fault: usize) -> String {
        let span = &self.trace.faults[fault];
        let is_ambiguous = self.trace.faults.iter().filter(|other| other.label == span.label).count() > 1;
        let start = if is_ambiguous { format!(" at {}", self.phrases.time(span.at)) } else { String::new() };
        format!("`{}`{start}", self.phrases.text(span.label))
    }

    /// Returns one citation for the injected faults, and one for each setting.
    pub(in crate::cause) fn citations(&self, faults: &Faults) -> Vec<String> {
        let names: Vec<String> =
            faults.range(..self.trace.faults.len()).map(|&fault| self.fault_name(fault)).collect();
        let plural = if names.len() > 1 { "s" } else { "" };
        let injected = (!names.is_empty()).then(|| format!("fault{plural} {}", names.join(", ")));
        let settings = faults.iter().filter_map(|&index| self.setting(index));
        injected.into_iter().chain(settings.map(|setting| self.setting_name(setting))).collect()
    }
}

/// Lists the reasons why messages were lost: `link cut, receiver down`.
pub(super) fn list_losses(reasons: &[Loss]) -> String {
    reasons.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}
