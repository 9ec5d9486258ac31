//! Options that several strategies have, with the same type, default and range.

use anachron_replication::common::ReceiveRule;

use super::strategy::description::{OptionRow, Purpose, ValueType};
use super::strategy::{OptionError, Options};
use super::{BATCH_SIZE, ELECTION_TIMEOUT, FLAG, HEARTBEAT, RANDOMIZED_TIMEOUT, RESEND, SUSPICION_TIMEOUT};

pub(super) const ENTRIES_PER_MESSAGE: OptionRow = OptionRow::new(
    "entries_per_message",
    ValueType::Number(1, 1_000_000),
    "maximum number of log entries per message",
)
.default("64")
.drawn_since(1, BATCH_SIZE)
.purpose(Purpose::BatchSize);

pub(super) const fn resend_interval(help: &'static str) -> OptionRow {
    OptionRow::new("resend_interval", ValueType::Duration, help).default("100ms").drawn_since(1, RESEND)
}

pub(super) const fn heartbeat_interval(help: &'static str) -> OptionRow {
    let row = OptionRow::new("heartbeat_interval", ValueType::Duration, help).default("50ms");
    row.drawn_since(1, HEARTBEAT).purpose(Purpose::Heartbeat)
}

pub(super) const fn election_timeout(help: &'static str) -> OptionRow {
    let row = OptionRow::new("election_timeout", ValueType::DurationRange, help).default(RANDOMIZED_TIMEOUT);
    row.drawn_since(1, ELECTION_TIMEOUT).purpose(Purpose::ElectionTimeout)
}

pub(super) const fn check_quorum(help: &'static str) -> OptionRow {
    let row = OptionRow::new("check_quorum", ValueType::Flag, help).default("true");
    row.drawn_since(1, FLAG).purpose(Purpose::QuorumCheck)
}

pub(super) const fn suspicion_timeout(name: &'static str, help: &'static str) -> OptionRow {
    let row = OptionRow::new(name, ValueType::Duration, help)
        .values("a duration longer than the heartbeat interval");
    row.default("300ms").drawn_since(1, SUSPICION_TIMEOUT).purpose(Purpose::SuspicionTimeout)
}

/// The rule by which a Lamport clock treats a higher counter.
pub(super) const LAMPORT_RULE: OptionRow = OptionRow::new(
    "lamport_rule",
    ValueType::Choice(&["max", "max-plus-one"]),
    "what a Lamport clock becomes when its node receives a higher counter: that maximum, or the maximum plus one as in the \
     lecture; this can change which of two concurrent writes wins",
)
.default("max");

/// Reads [`LAMPORT_RULE`].
pub(super) fn receive_rule(options: &Options<'_>) -> Result<ReceiveRule, OptionError> {
    let rules = [("max", ReceiveRule::Maximum), ("max-plus-one", ReceiveRule::MaximumPlusOne)];
    options.select(LAMPORT_RULE.name, &rules)
}
