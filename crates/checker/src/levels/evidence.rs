//! Evidence that a consistency level holds or is violated, and its text form.
//!
//! ```text
//! read of a value that was never written: c3 read x 7 @40-42 ms
//! ```
//!
//! If a level holds, the evidence usually consists of orders that can be replayed. If it is violated, the
//! evidence names the operations responsible, often with the reason why each must precede the next, or states
//! that an exhaustive search found no order.

use std::fmt;

use anachron_history::{History, TimeUnit, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply};

use crate::HistoryVerdict;

/// One end of a [`Link`]: an operation, or `None` for the object's initial value.
pub type Endpoint = Option<OperationId>;

/// The reason one operation must precede another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LinkReason {
    /// The initial value precedes every write.
    Initial,
    /// Session order: the same client performed them in this order.
    Session,
    /// The second operation read the value that the first wrote.
    ReadsFrom,
    /// Causal order: a path of session-order and reads-from edges leads from the first to the second.
    Causal,
    /// Both are writes to the same object. `read` follows the first but observed the second, so the first was
    /// overwritten.
    Overwritten {
        /// The read that observed the second write.
        read: OperationId,
    },
    /// An anti-dependency: the first operation read a value that the second overwrote.
    NotYet,
    /// Both are writes to the same object. The operation `met` had made the first visible to a session. That
    /// session's `read` then observed the second, so the second cannot be older than the first.
    NotOlder {
        /// The read that observed the second write.
        read: OperationId,
        /// The operation that made the first write visible to the session, directly or through another
        /// session.
        met: OperationId,
    },
}

/// One edge of a cycle or path.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Link {
    /// The predecessor.
    pub from: Endpoint,
    /// The successor.
    pub to: Endpoint,
    /// The reason for the edge.
    pub why: LinkReason,
}

/// An order of operations that explains one client's reads.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct View {
    /// The client.
    pub client: ClientId,
    /// The client's reads and the writes that must precede them. The remaining writes can follow in any order
    /// that satisfies the level's ordering constraints.
    pub order: Vec<OperationId>,
}

/// An order of the writes to one object. The initial value precedes all of them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VersionOrder {
    /// The client to which the order applies, or `None` if it applies to all.
    pub client: Option<ClientId>,
    /// The object.
    pub key: Key,
    /// The writes, oldest first.
    pub order: Vec<OperationId>,
}

/// Evidence that a consistency level holds or is violated.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Evidence {
    /// The linearizability verdict, with a certificate for each subhistory.
    Judgement(HistoryVerdict),
    /// A single order of operations.
    Order(Vec<OperationId>),
    /// One order per object.
    Orders(Vec<(Key, Vec<OperationId>)>),
    /// One view per client that has reads.
    Views(Vec<View>),
    /// The order of the writes to each object.
    Versions(Vec<VersionOrder>),
    /// Each read, considered individually, returns a permitted value.
    EveryReadFits,
    /// A read of a value that was never written.
    ThinAir {
        /// The read.
        read: OperationId,
    },
    /// A cycle of ordering constraints.
    Cycle {
        /// The client whose view contains the cycle, or `None` if all clients share the order.
        client: Option<ClientId>,
        /// The edges of the cycle.
        links: Vec<Link>,
    },
    /// A read returned the initial value although a write precedes it.
    InitialOverwritten {
        /// The client in whose view the write precedes the read, or `None` if all clients share the order.
        client: Option<ClientId>,
        /// The path from the write to the read.
        links: Vec<Link>,
    },
    /// A read returned an overwritten value.
    Overwritten {
        /// The write that overwrote the value.
        by: OperationId,
        /// The path from the observed write, through `by`, to the read.
        links: Vec<Link>,
    },
    /// A read returned before the write that it observed was called.
    FromTheFuture {
        /// The read.
        read: OperationId,
        /// The write that it observed.
        write: OperationId,
    },
    /// A stale read: in real time, `by` lies entirely between the observed write and the read.
    Stale {
        /// The read.
        read: OperationId,
        /// The write that it observed, or `None` for the initial value.
        write: Endpoint,
        /// An intervening write.
        by: OperationId,
    },
    /// A read that is stale by one or more versions: in real time, every write in `between` lies entirely
    /// between the observed write and the read.
    Behind {
        /// The read.
        read: OperationId,
        /// The write that it observed, or `None` for the initial value.
        write: Endpoint,
        /// The intervening writes.
        between: Vec<OperationId>,
    },
    /// A contradiction: these operations have no linearization, because two values of a register would each
    /// have to precede the other.
    Clash(Vec<OperationId>),
    /// An exhaustive search found no valid order.
    NoOrder {
        /// The number of configurations explored.
        configurations: u64,
    },
}

impl Evidence {
    /// Returns the name of this kind of evidence in machine-readable output.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Judgement(_) => "judgement",
            Self::Order(_) => "order",
            Self::Orders(_) => "orders",
            Self::Views(_) => "views",
            Self::Versions(_) => "versions",
            Self::EveryReadFits => "every-read-fits",
            Self::ThinAir { .. } => "thin-air",
            Self::Cycle { .. } => "cycle",
            Self::InitialOverwritten { .. } => "initial-overwritten",
            Self::Overwritten { .. } => "overwritten",
            Self::FromTheFuture { .. } => "from-the-future",
            Self::Stale { .. } => "stale",
            Self::Behind { .. } => "behind",
            Self::Clash(_) => "clash",
            Self::NoOrder { .. } => "no-order",
        }
    }

    /// Formats the evidence as text, one item per line, using the client and key names of `history`.
    pub fn describe<'a>(&'a self, history: &'a History) -> impl fmt::Display + 'a {
        fmt::from_fn(move |f| write_evidence(f, self, history))
    }

    /// Returns the distinct operations involved in a violation, in order of first mention. The list is empty
    /// for [`NoOrder`](Self::NoOrder) and for evidence that a level holds.
    pub fn operations(&self) -> Vec<OperationId> {
        let mut operations: Vec<OperationId> = Vec::new();
        let mut add = |id: OperationId| {
            if !operations.contains(&id) {
                operations.push(id);
            }
        };
        match self {
            Self::Judgement(verdict) => {
                if let Some((_, counterexample)) = verdict.violation() {
                    counterexample.operations.iter().for_each(|operation| add(operation.id));
                }
            }
            Self::ThinAir { read } => add(*read),
            Self::Cycle { links, .. }
            | Self::InitialOverwritten { links, .. }
            | Self::Overwritten { links, .. } => {
                for link in links {
                    link.from.into_iter().chain(link.to).for_each(&mut add);
                    match link.why {
                        LinkReason::Overwritten { read } => add(read),
                        LinkReason::NotOlder { read, met: via } => [via, read].into_iter().for_each(&mut add),
                        _ => {}
                    }
                }
            }
            Self::FromTheFuture { read, write } => [*read, *write].into_iter().for_each(add),
            Self::Stale { read, write, by } => {
                write.iter().chain([by, read]).copied().for_each(add);
            }
            Self::Behind { read, write, between } => {
                write.iter().chain(between).chain([read]).copied().for_each(add);
            }
            Self::Clash(ids) => ids.iter().copied().for_each(add),
            Self::Order(_)
            | Self::Orders(_)
            | Self::Views(_)
            | Self::Versions(_)
            | Self::EveryReadFits
            | Self::NoOrder { .. } => {}
        }
        operations
    }
}

fn write_evidence(f: &mut fmt::Formatter<'_>, evidence: &Evidence, history: &History) -> fmt::Result {
    let show = |id: &OperationId| display_operation(history, *id);
    let list = |f: &mut fmt::Formatter<'_>, ids: &[OperationId]| {
        for (index, id) in ids.iter().enumerate() {
            write!(f, "{}{}", if index == 0 { "" } else { "; " }, show(id))?;
        }
        Ok(())
    };
    let path = |f: &mut fmt::Formatter<'_>, links: &[Link]| {
        links.iter().try_for_each(|link| write!(f, "\n  {}", display_link(history, *link)))
    };
    let perspective = |f: &mut fmt::Formatter<'_>, client: Option<ClientId>| match client {
        Some(client) => write!(f, " from the perspective of {}", history.client_name(client)),
        None => Ok(()),
    };
    match evidence {
        Evidence::Judgement(verdict) => match verdict.violation() {
            Some((_, counterexample)) => {
                let ids: Vec<OperationId> = counterexample.operations.iter().map(|op| op.id).collect();
                f.write_str("these operations have no valid order: ")?;
                list(f, &ids)
            }
            None => f.write_str("a linearization for each object"),
        },
        Evidence::Order(order) => {
            f.write_str("valid order: ")?;
            list(f, order)
        }
        Evidence::Orders(orders) => orders.iter().enumerate().try_for_each(|(index, (key, order))| {
            let separator = if index == 0 { "" } else { "\n" };
            write!(f, "{separator}valid order for {}: ", history.key_name(*key))?;
            list(f, order)
        }),
        Evidence::Views(views) => views.iter().enumerate().try_for_each(|(index, view)| {
            let separator = if index == 0 { "" } else { "\n" };
            write!(f, "{separator}valid order as seen by {}: ", history.client_name(view.client))?;
            list(f, &view.order)
        }),
        Evidence::Versions(versions) => versions.iter().enumerate().try_for_each(|(index, version_order)| {
            if index > 0 {
                f.write_str("\n")?;
            }
            if let Some(client) = version_order.client {
                write!(f, "for {}, ", history.client_name(client))?;
            }
            write!(f, "write order of {}: ", history.key_name(version_order.key))?;
            list(f, &version_order.order)
        }),
        Evidence::EveryReadFits => f.write_str("every read returns a permitted value"),
        Evidence::ThinAir { read } => {
            write!(f, "read of a value that was never written: {}", show(read))
        }
        Evidence::Cycle { client, links } => {
            f.write_str("cyclic ordering constraints")?;
            perspective(f, *client)?;
            path(f, links)
        }
        Evidence::InitialOverwritten { client, links } => {
            f.write_str("read of the initial value after a write")?;
            perspective(f, *client)?;
            path(f, links)
        }
        Evidence::Overwritten { by, links } => {
            write!(f, "read of a value overwritten by {}", show(by))?;
            path(f, links)
        }
        Evidence::FromTheFuture { read, write } => {
            write!(f, "{} returned before {} started", show(read), show(write))
        }
        Evidence::Stale { read, write, by } => {
            write!(f, "{} observed {}", show(read), display_endpoint(history, *write))?;
            write!(f, ", but {} overwrote that value before the read started", show(by))
        }
        Evidence::Behind { read, write, between } => {
            write!(f, "{} observed {}", show(read), display_endpoint(history, *write))?;
            f.write_str(", but these writes came in between: ")?;
            list(f, between)
        }
        Evidence::Clash(ids) => {
            f.write_str("these operations have no valid order: ")?;
            list(f, ids)
        }
        Evidence::NoOrder { configurations } => {
            write!(f, "an exhaustive search of {configurations} states found no valid order")
        }
    }
}

/// Formats a timestamp. Nanoseconds are shown as milliseconds with up to three decimals (`40`, `40.2`); other
/// units are unchanged.
fn format_time(unit: TimeUnit, time: Timestamp) -> String {
    if unit != TimeUnit::Nanoseconds {
        return time.0.to_string();
    }
    let sign = if time.0 < 0 { "-" } else { "" };
    let micros = time.0.unsigned_abs() / 1_000;
    let text = format!("{sign}{}.{:03}", micros / 1_000, micros % 1_000);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// Displays an operation's client, name, key, values and time interval.
fn display_operation(history: &History, id: OperationId) -> impl fmt::Display {
    fmt::from_fn(move |f| {
        let record = history.record(id);
        write!(f, "{} ", history.client_name(record.client))?;
        f.write_str(record.operation.name())?;
        match history.key_name(record.key) {
            "" => {}
            key => write!(f, " {key}")?,
        }
        match &record.operation {
            Operation::CompareAndSet { expected, new } => write!(f, " {expected} to {new}")?,
            other => other.arguments().iter().try_for_each(|value| write!(f, " {value}"))?,
        }
        match &record.outcome {
            Outcome::Ok(Reply::Value(value)) => write!(f, " {value}")?,
            Outcome::Ok(Reply::Answer(swapped)) => {
                f.write_str(if *swapped { " (succeeded)" } else { " (failed)" })?;
            }
            Outcome::Ok(Reply::Done) | Outcome::Failed | Outcome::Unknown => {}
        }
        let at = |time: Timestamp| match history.time_unit {
            TimeUnit::Unstated => history.format_unitless(time.0),
            unit => format_time(unit, time),
        };
        let unit = if history.time_unit == TimeUnit::Nanoseconds { " ms" } else { "" };
        match record.returned() {
            Some(returned) => write!(f, " @{}-{}{unit}", at(record.call), at(returned)),
            None => write!(f, " @{}-?{unit}", at(record.call)),
        }
    })
}

fn display_endpoint(history: &History, endpoint: Endpoint) -> impl fmt::Display {
    fmt::from_fn(move |f| match endpoint {
        Some(id) => write!(f, "{}", display_operation(history, id)),
        None => f.write_str("the initial value"),
    })
}

fn display_link(history: &History, link: Link) -> impl fmt::Display {
    fmt::from_fn(move |f| {
        let show = |id| display_operation(history, id);
        write!(f, "{} precedes ", display_endpoint(history, link.from))?;
        write!(f, "{}: ", display_endpoint(history, link.to))?;
        match link.why {
            LinkReason::Initial => f.write_str("the initial value precedes all writes"),
            LinkReason::Session => f.write_str("session order"),
            LinkReason::ReadsFrom => f.write_str("reads-from"),
            LinkReason::Causal => f.write_str("causal order"),
            LinkReason::Overwritten { read } => {
                write!(f, "{} follows the first write but observed the second", show(read))
            }
            LinkReason::NotYet => f.write_str("the write overwrote the value read"),
            LinkReason::NotOlder { read, met: via } => {
                write!(
                    f,
                    "{} observed the second write after {} had made the first visible to the session",
                    show(read),
                    show(via)
                )
            }
        }
    })
}
