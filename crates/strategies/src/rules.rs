//! What a description says about how a configuration works.

/// The rules by which a configuration completes operations.
///
/// Only `has_manual_failover` has an effect. No explanation cites the other fields, because a rule need not be what decided a step.
/// A replica gives its reasons with [`Context::reasons`](anachron_node::Context::reasons).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Rules {
    /// A clause that says when an update is acknowledged.
    pub update: &'static str,
    /// A clause that says how writes are ordered.
    pub order: Option<&'static str>,
    /// A clause that says what a read returns.
    pub read: &'static str,
    /// A clause that says how a leader is chosen.
    pub election: Option<&'static str>,
    /// Whether a leader needs a majority for every update.
    pub needs_majority: bool,
    /// Whether an option lets a follower serve reads.
    pub can_read_anywhere: bool,
    /// Whether only an operator replaces the leader, although an option would let the nodes elect one.
    pub has_manual_failover: bool,
}

impl Rules {
    /// The `order` of a protocol with one log.
    pub const LOG_ORDER: &str = "one leader orders the writes in its log";

    /// Returns the rules of a strategy that says nothing about order or elections.
    pub const fn new(update: &'static str, read: &'static str) -> Self {
        Self {
            update,
            order: None,
            read,
            election: None,
            needs_majority: false,
            can_read_anywhere: false,
            has_manual_failover: false,
        }
    }

    /// Returns the rules of a strategy with one leader and one log.
    pub const fn with_leader(update: &'static str, read: &'static str, election: &'static str) -> Self {
        Self { order: Some(Self::LOG_ORDER), election: Some(election), ..Self::new(update, read) }
    }

    /// Returns the rules of a strategy whose leader replicates its log to a majority.
    pub const fn consensus(read: &'static str, election: &'static str) -> Self {
        let update = "the leader acknowledges a write once a majority has stored it";
        Self { needs_majority: true, ..Self::with_leader(update, read, election) }
    }

    /// Returns the rules of a strategy in which any node accepts a write.
    pub const fn without_leader(update: &'static str, order: &'static str, read: &'static str) -> Self {
        Self { order: Some(order), election: Some("no node is elected"), ..Self::new(update, read) }
    }
}
