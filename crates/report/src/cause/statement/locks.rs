//! Statements about the grant, expiry and release of a lock, and about the writes that it should protect.

use anachron_history::Record;
use anachron_vocabulary::{NodeId, OperationId, VirtualDuration};

use super::{Statement, Wording};
use crate::cause::chain::Chain;
use crate::cause::tenure::Tenure;
use crate::trace_index::{Message, Step};

/// A statement about a lock.
pub(in crate::cause) enum Lock<'a> {
    /// A tenure began, and these nodes had stored its grant.
    Obtained(Tenure, Vec<NodeId>),
    /// The client of this acquire had not called a release.
    Unreleased(&'a Record),
    /// The grant to a worker was removed on this message.
    GrantRemoved(NodeId, &'a Message<'a>),
    /// These nodes had not stored the grant to a worker.
    GrantUnstored(NodeId, Vec<NodeId>),
    /// The resource stored this write.
    Accepted(Tenure, &'a Message<'a>),
    /// A write was computed from a value that the resource had read before it stored `victim`.
    Erased { write: &'a Message<'a>, read: &'a Step<'a>, victim: OperationId },
    /// The resource had no highest token after it accepted a write in this step.
    TokensUnchecked(&'a Step<'a>),
    /// These nodes considered a worker's lease expired.
    Expired { nodes: Vec<NodeId>, worker: NodeId, ttl: VirtualDuration },
    /// This step considered a worker's lease expired, at an age below its time to live.
    ExpiredEarly { step: &'a Step<'a>, worker: NodeId, ttl: VirtualDuration, age: VirtualDuration },
    /// This step made the only request for a lease. It follows `Expired`.
    Unrenewed(&'a Step<'a>),
    /// This step requested the last renewal of a lease. It follows `Expired`.
    LastRenewal(&'a Step<'a>),
    /// The client of `acquire` got this response to its release.
    ReleaseRejected { response: Statement<'a>, acquire: &'a Record, preceding: Option<Preceding> },
    /// A release was called at this age of its lease. It follows `ReleaseRejected`.
    Overrun { release: &'a Record, age: VirtualDuration },
}

/// An event between a grant and the rejection of its release.
#[derive(Clone, Copy)]
pub(in crate::cause) enum Preceding {
    /// The worker that obtained the lock and rejected the release restarted.
    Restart,
    /// Some node considered the lease expired.
    Expiry,
}

impl Wording for Lock<'_> {
    fn say(&self, chain: &Chain<'_>) -> String {
        let phrases = &chain.phrases;
        match *self {
            Self::Obtained(ref tenure, ref grantors) => {
                let source = if grantors.is_empty() || chain.trace.has_log {
                    String::new()
                } else {
                    format!(" from {}", phrases.nodes(grantors))
                };
                let (worker, label) = (chain.name(tenure.worker), chain.owned_label(tenure.id));
                format!("{worker} obtained the lock{source} for {label}{}", token(tenure))
            }
            Self::Unreleased(acquire) => format!("{} had not released it", phrases.client(acquire.client)),
            Self::GrantRemoved(worker, message) => {
                let (name, sender) = (chain.receiver(message), chain.sender(message));
                format!("{name} removed the grant to {} on a message from {sender}", chain.name(worker))
            }
            Self::GrantUnstored(worker, ref nodes) => {
                format!("{} had not stored the grant to {}", phrases.nodes(nodes), chain.name(worker))
            }
            Self::Accepted(ref tenure, write) => {
                let (name, label) = (chain.receiver(write), chain.mention(tenure.id));
                format!("{name} accepted {label} from {}{}", chain.sender(write), token(tenure))
            }
            Self::Erased { write, read, victim } => {
                let (worker, time) = (chain.sender(write), phrases.time(read.at));
                format!("{worker} had read the value at {time}, so this erased {}", chain.mention(victim))
            }
            Self::TokensUnchecked(step) => format!("{} does not check tokens", chain.actor(step)),
            Self::Expired { ref nodes, worker, ttl } => {
                format!("{} {}", phrases.nodes(nodes), chain.expiry(worker, ttl))
            }
            Self::ExpiredEarly { step, worker, ttl, age } => format!(
                "{} {} after only {}",
                chain.actor(step),
                chain.expiry(worker, ttl),
                chain.duration(age.0)
            ),
            Self::Unrenewed(step) => {
                format!("it was requested at {}, and not renewed after that", phrases.time(step.at))
            }
            Self::LastRenewal(step) => format!("its last renewal was requested at {}", phrases.time(step.at)),
            Self::Overrun { release, age } => {
                let client = phrases.client(release.client);
                format!("{client} called it {} after the lock was requested", chain.duration(age.0))
            }
            Self::ReleaseRejected { ref response, acquire, preceding } => {
                let reason = match preceding {
                    Some(Preceding::Restart) => " after a restart",
                    Some(Preceding::Expiry) => " after a node had considered the lease expired",
                    None => "",
                };
                let client = phrases.client(acquire.client);
                format!("{}{reason}, so {client} still holds the lock in the history", response.say(chain))
            }
        }
    }
}

impl Chain<'_> {
    fn expiry(&self, worker: NodeId, ttl: VirtualDuration) -> String {
        format!("considered {}'s lease of {} expired", self.name(worker), self.duration(ttl.0))
    }

    /// Names an operation with its client, since one worker may serve several.
    fn owned_label(&self, id: OperationId) -> String {
        if self.input.marks.numbered.contains(&id) {
            format!("{}'s {}", self.phrases.client(self.trace.history.record(id).client), self.mention(id))
        } else {
            self.mention(id)
        }
    }
}

fn token(tenure: &Tenure) -> String {
    tenure.token.map(|token| format!(", with token {token}")).unwrap_or_default()
}
