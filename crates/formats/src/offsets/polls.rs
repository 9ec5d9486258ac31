//! Finds polls that skip messages or go backwards, following the anomalies of Jepsen's Kafka workload.
//!
//! | anomaly | meaning |
//! |---|---|
//! | `poll-skip` | a consumer's poll starts beyond the message that follows its previous poll |
//! | `nonmonotonic-poll` | a consumer's poll starts at or before the last message of its previous poll |
//! | `int-poll-skip`, `int-nonmonotonic-poll` | a consumer skips messages or goes backwards within one operation |
//!
//! Offsets may be sparse, so only an offset that was acknowledged or polled counts as skipped. A consumer's
//! position is unknown after an assign, subscribe, crash or rebalance, and after a poll or transaction that
//! did not succeed. A subscribed consumer shares its logs with a group and may be moved at any time, so
//! between operations it may go backwards, and may skip messages that another member received.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use anachron_history::History;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Outcome, Value};

use super::super::Note;
use super::super::verb::Verb;
use super::{Log, LogAccess};

/// The state of a process's consumer when it invokes an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Consumer {
    /// Incremented whenever the consumer may have moved to another offset.
    pub(crate) epoch: u32,
    pub(crate) is_subscribed: bool,
    /// Whether a rebalance happened during the operation.
    pub(crate) was_rebalanced: bool,
}

/// Two messages that a consumer received in succession, although the second does not directly follow the
/// first in the log.
#[derive(Clone, Copy)]
pub(super) struct Jump {
    from: i64,
    to: i64,
    /// The first offset that was skipped, or `None` if the consumer went backwards.
    skipped: Option<i64>,
    /// Whether one operation received both messages.
    is_internal: bool,
}

impl Jump {
    fn name(self) -> &'static str {
        match (self.is_internal, self.skipped) {
            (false, Some(_)) => "poll-skip",
            (false, None) => "nonmonotonic-poll",
            (true, Some(_)) => "int-poll-skip",
            (true, None) => "int-nonmonotonic-poll",
        }
    }

    /// Returns the result to record for the poll. The register never holds a bare string, so the checker
    /// reports the poll as a violation.
    pub(super) fn value(self) -> Value {
        Value::from(&*format!("offset {} after {} ({})", self.to, self.from, self.name()))
    }

    pub(super) fn note(self, client: &str, log: &str) -> Note {
        let Self { from, to, skipped, .. } = self;
        let log = if log.is_empty() { "the log".to_owned() } else { format!("log {log}") };
        let consequence = match skipped {
            Some(skipped) => format!("skipping the message at offset {skipped}"),
            None => "going back to messages that it had already passed".to_owned(),
        };
        Note::PollAnomaly(format!(
            "{}: client {client} received offset {to} of {log} directly after offset {from}, {consequence}",
            self.name()
        ))
    }
}

/// The last offset that a consumer received from each log, and the record index of the poll that returned it.
#[derive(Default)]
struct Positions<'a> {
    epoch: u32,
    last: BTreeMap<&'a str, (i64, usize)>,
}

/// Returns the first jump of each poll, keyed by its index in `accesses`.
///
/// `operations` and `accesses` are sorted by record. Successive operations are compared only if `consumers`
/// has an entry for both.
pub(super) fn find_jumps(
    history: &History,
    operations: &[(usize, Verb)],
    accesses: &[(usize, String, LogAccess)],
    logs: &SortedMap<String, Log>,
    consumers: &SortedMap<usize, Consumer>,
) -> SortedMap<usize, Jump> {
    let is_ok = |index: usize| matches!(history.records[index].outcome, Outcome::Ok(_));
    let may_poll = |verb: Verb| matches!(verb, Verb::Dequeue | Verb::Transaction);
    let all_polls_known = operations.iter().all(|&(index, verb)| !may_poll(verb) || is_ok(index));
    let mut polled: BTreeSet<(&str, i64)> = BTreeSet::new();
    for (_, log, access) in accesses {
        if let LogAccess::Poll(entries) = access {
            polled.extend(entries.iter().map(|(offset, _)| (&**log, *offset)));
        }
    }
    let mut jumps = SortedMap::new();
    let mut positions: SortedMap<ClientId, Positions<'_>> = SortedMap::new();
    let mut accesses = accesses.iter().enumerate().peekable();
    for &(index, verb) in operations {
        let position = positions.entry(history.records[index].client).or_default();
        let is_tracked = consumers.contains_key(&index);
        let consumer = consumers.get(&index).copied().unwrap_or_default();
        let loses_position = may_poll(verb) && !(is_tracked && is_ok(index));
        if loses_position || is_tracked && position.epoch != consumer.epoch {
            *position = Positions { epoch: consumer.epoch, ..Positions::default() };
        }
        while let Some((access_index, (_, name, access))) = accesses.next_if(|(_, access)| access.0 == index)
        {
            let (LogAccess::Poll(entries), Some(log)) = (access, logs.get(name)) else { continue };
            if consumer.was_rebalanced {
                position.last.clear();
            }
            for &(to, _) in entries {
                let Some((from, previous)) = position.last.insert(name, (to, index)) else { continue };
                let is_internal = previous == index;
                let is_shared = consumer.is_subscribed && !is_internal;
                let is_missed =
                    |offset: &i64| !is_shared || all_polls_known && !polled.contains(&(name, *offset));
                let skipped = (from < to).then(|| {
                    let between = log.entries.range((Bound::Excluded(from), Bound::Excluded(to)));
                    between.map(|(offset, _)| *offset).find(is_missed)
                });
                if skipped.map_or(!is_shared, |skipped| skipped.is_some()) {
                    jumps.entry(access_index).or_insert(Jump {
                        from,
                        to,
                        skipped: skipped.flatten(),
                        is_internal,
                    });
                }
            }
        }
        if loses_position || consumer.was_rebalanced {
            position.last.clear();
        }
    }
    jumps
}
