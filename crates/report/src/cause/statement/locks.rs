//! Statements about the grant, expiry and release of a lock, and about the writes that it should protect.

use anachron_history::Record;
use anachron_vocabulary::{NodeId, OperationId};

use super::{Statement, Wording};
use crate::cause::chain::Chain;
use crate::cause::tenure::Tenure;
use crate::trace_index::{Message, Step};

/// A statement about a lock. Its durations are in nanoseconds.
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
    Erased {
        write: &'a Message<'a>,
        read: &'a Step<'a>,
        victim: OperationId,
    },
    /// The resource had no highest token after it accepted a write in this step.
    TokensUnchecked(&'a Step<'a>),
    Expired {
        nodes: Vec<NodeId>,
        worker: NodeId,
        ttl: u64,
    },
    ExpiredEarly {
        step: &'a Step<'a>,
        worker: NodeId,
        ttl: u64,
        age: u64,
    },
    NoticedLate,
    /// This step requested a lease without a token.
    Unrenewable(&'a Step<'a>),
    /// This step made the only request for a lease.
    Unrenewed(&'a Step<'a>),
    LastRenewal(&'a Step<'a>),
    /// A release was called at this age of its lease.
    Overrun {
        release: &'a Record,
        age: u64,
        ttl: u64,
    },
    ReleaseRejected {
        response: Statement<'a>,
        acquire: &'a Record,
        has_restarted: bool,
        has_expired: bool,
    },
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
                let (name, label) = (chain.receiver(write), chain.short_label(tenure.id));
                format!("{name} accepted {label} from {}{}", chain.sender(write), token(tenure))
            }
            Self::Erased { write, read, victim } => {
                let (worker, time) = (chain.sender(write), phrases.time(read.at));
                format!("{worker} had read the value at {time}, so this erased {}", chain.short_label(victim))
            }
            Self::TokensUnchecked(step) => format!("{} does not check tokens", chain.actor(step)),
            Self::Expired { ref nodes, worker, ttl } => {
                format!("{} {}", phrases.nodes(nodes), chain.expiry(worker, ttl))
            }
            Self::ExpiredEarly { step, worker, ttl, age } => format!(
                "{} {} after only {}",
                chain.actor(step),
                chain.expiry(worker, ttl),
                chain.duration(age)
            ),
            Self::NoticedLate => "a server notices an expiry only when it is next asked".to_owned(),
            Self::Unrenewable(step) => {
                format!("it was requested at {}, and Redlock never renews a lock", phrases.time(step.at))
            }
            Self::Unrenewed(step) => {
                format!("it was requested at {}, and not renewed after that", phrases.time(step.at))
            }
            Self::LastRenewal(step) => format!("its last renewal was requested at {}", phrases.time(step.at)),
            Self::Overrun { release, age, ttl } => {
                let margin = if age < ttl {
                    ", and a worker ends a lease slightly early to allow for clock drift"
                } else {
                    ""
                };
                let client = phrases.client(release.client);
                format!("{client} called it {} after the lock was requested{margin}", chain.duration(age))
            }
            Self::ReleaseRejected { ref response, acquire, has_restarted, has_expired } => {
                let reason = if has_restarted {
                    " after a restart"
                } else if has_expired {
                    " after the lease had run out"
                } else {
                    ""
                };
                let client = phrases.client(acquire.client);
                format!("{}{reason}, so {client} still holds the lock in the history", response.say(chain))
            }
        }
    }
}

impl Chain<'_> {
    fn expiry(&self, worker: NodeId, ttl: u64) -> String {
        format!("considered {}'s lease of {} expired", self.name(worker), self.duration(ttl))
    }

    /// Names an operation with its client, since one worker may serve several.
    fn owned_label(&self, id: OperationId) -> String {
        if self.input.marks.numbered.contains(&id) {
            format!(
                "{}'s {}",
                self.phrases.client(self.trace.history.record(id).client),
                self.short_label(id)
            )
        } else {
            self.short_label(id)
        }
    }
}

fn token(tenure: &Tenure) -> String {
    tenure.token.map(|token| format!(", with token {token}")).unwrap_or_default()
}
