//! The rules that the simulator itself checks, in `obligations` and `versions`. Each is defined together with its explanation.

use anachron_trace::Rule;

use crate::Duties;

pub(super) const READ_CONFIRMATION: Rule = Rule {
    name: "Read Confirmation",
    says: "Before a node serves a read, it hears from as many nodes as its read quorum, itself included. Only messages that were \
        sent after the read arrived count.",
    source: "`Replica::quorums`",
};

pub(super) const UPDATE_DURABILITY: Rule = Rule {
    name: "Update Durability",
    says: "Before a node acknowledges an update, as many nodes as its durable quorum sync a record that they wrote after the update \
        arrived.",
    source: "`Replica::quorums`",
};

/// The rule behind [`Replica::upholds`](anachron_node::Replica::upholds).
pub const PROMISE_KEEPING: Rule = Rule {
    name: "Promise Keeping",
    says: "A node's state keeps supporting each message that promises something, such as a vote or an acknowledgement, also after a \
        restart. A violation at a restart usually means that the state was not written to the disk, not synced before the \
        message left, or not read back.",
    source: "`Replica::upholds`",
};

/// The rule that [`Successors`](crate::Successors) checks.
pub const SUCCESSOR_COMPLETENESS: Rule = Rule {
    name: "Successor Completeness",
    says: "A node that may take over without asking others for their logs has every committed entry.",
    source: "`Replica::may_promote` and `Replica::log_length`",
};

pub(super) const WRITE_QUORUM: Rule = Rule {
    name: "Write Quorum",
    says: "When a write is acknowledged, `w` distinct nodes have synced it, or a write that supersedes it.",
    source: "The options of a leaderless or multi-leader strategy",
};

pub(super) const VERSION_RETENTION: Rule = Rule {
    name: "Version Retention",
    says: "A node keeps a version until it is superseded, handed off or purged, also across restarts.",
    source: "The options of a leaderless or multi-leader strategy",
};

pub(super) const TOMBSTONE_PURGE: Rule = Rule {
    name: "Tombstone Purge",
    says: "A tombstone is purged only after every replica has synced it.",
    source: "The options of a leaderless or multi-leader strategy",
};

pub(super) const VERSION_DURABILITY: Rule = Rule {
    name: "Version Durability",
    says: "A new version leaves its coordinator only once it is synced there, so that a restart cannot reuse it.",
    source: "The options of a leaderless or multi-leader strategy",
};

pub(super) const READ_QUORUM: Rule = Rule {
    name: "Read Quorum",
    says: "The result of a read includes the replies of `r` distinct nodes.",
    source: "The options of a leaderless or multi-leader strategy",
};

pub(super) const REPLY_COMPLETENESS: Rule = Rule {
    name: "Reply Completeness",
    says: "A reply to a read includes all that its sender stores for the key, including tombstones and hints.",
    source: "The options of a leaderless or multi-leader strategy",
};

pub(super) const DELETE_DURABILITY: Rule = Rule {
    name: "Delete Durability",
    says: "No node passes on a deleted value after agreeing to purge its tombstone. After the purge, the value does not return, unless a message with it has outlasted the grace period.",
    source: "The options of a leaderless or multi-leader strategy",
};

pub(super) const READ_REPAIR: Rule = Rule {
    name: "Read Repair",
    says: "A read sends the newest version to the stale nodes that the option `read_repair` names.",
    source: "The options of a leaderless or multi-leader strategy",
};

pub(super) const CLOCK_CONDITION: Rule = Rule {
    name: "Clock Condition",
    says: "A new logical timestamp exceeds all timestamps that its node has seen.",
    source: "Lamport 1978",
};

pub(super) const CAUSAL_SUPERSESSION: Rule = Rule {
    name: "Causal Supersession",
    says: "A version supersedes every version in its causal past, so the two are never siblings.",
    source: "Parker et al. 1983 (version vectors); Preguiça et al. 2010",
};

pub(super) const DELIVERY_ORDER: Rule = Rule {
    name: "Delivery Order",
    says: "Under FIFO delivery, a node applies a write only after the earlier writes that its leader has made since it booted. \
        Under causal delivery, it applies a write only after all that its leader had applied.",
    source: "Birman, Schiper and Stephenson 1991",
};

pub(super) const LEASE_SUPPORT: Rule = Rule {
    name: "Lease Support",
    says: "After a node has acknowledged a leader's heartbeat, it does not vote in a later term until the lease has expired, even if \
        it restarts. The lease starts when the heartbeat is sent, and ends early if its leader crashes, steps down or hands over.",
    source: "Ongaro 2014, section 6.4.1",
};

/// The rules behind [`OBLIGATIONS`].
pub const OBLIGATION_RULES: [Rule; 16] = [
    READ_CONFIRMATION,
    UPDATE_DURABILITY,
    PROMISE_KEEPING,
    SUCCESSOR_COMPLETENESS,
    WRITE_QUORUM,
    VERSION_RETENTION,
    TOMBSTONE_PURGE,
    VERSION_DURABILITY,
    READ_QUORUM,
    REPLY_COMPLETENESS,
    DELETE_DURABILITY,
    READ_REPAIR,
    CLOCK_CONDITION,
    CAUSAL_SUPERSESSION,
    DELIVERY_ORDER,
    LEASE_SUPPORT,
];

/// The invariants that are checked only with [`SimulationSettings::check_obligations`](crate::SimulationSettings::check_obligations).
pub const OBLIGATIONS: &[&str] = &names(OBLIGATION_RULES);

/// Returns those of the [`OBLIGATIONS`] that can apply to a configuration with these duties.
pub fn obligations_of(duties: &Duties) -> Vec<&'static str> {
    let applies = |rule: &Rule| match *rule {
        READ_CONFIRMATION | UPDATE_DURABILITY | PROMISE_KEEPING | SUCCESSOR_COMPLETENESS => true,
        LEASE_SUPPORT => duties.lease.is_some(),
        _ => duties.versions.is_some(),
    };
    OBLIGATION_RULES.into_iter().filter(applies).map(|rule| rule.name).collect()
}

const fn names<const N: usize>(rules: [Rule; N]) -> [&'static str; N] {
    let mut names = [""; N];
    let mut index = 0;
    while index < N {
        names[index] = rules[index].name;
        index += 1;
    }
    names
}
