//! Registers whose values are written once, by the zones of `decide::clusters`, which has the proof.

use std::rc::Rc;

use anachron_history::{Plain, PlainEffect};

use super::{ByValue, Conclusion, OfValue};
use crate::memory::Memory;

/// What is known of the operations on one value of one register.
#[derive(Debug)]
struct Cluster {
    value: u64,
    register: u32,
    is_written: bool,
    written_from: i64,
    /// Whether any operation has returned. If none has, the write may never have taken effect.
    has_returned: bool,
    earliest_return: i64,
    latest_call: i64,
}

impl OfValue for Cluster {
    #[inline]
    fn place(&self) -> (u32, u64) {
        (self.register, self.value)
    }
}

/// All registers of a history.
#[derive(Debug)]
pub(super) struct Registers {
    initial: u64,
    clusters: ByValue<Cluster>,
}

/// The zone of a cluster. Zones are sorted by register, then by start and end.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Zone {
    pub(super) register: u32,
    start: i64,
    end: i64,
    is_forward: bool,
    value: u64,
}

impl Zone {
    /// Of a value whose first operation returned at one time, and whose last was called at another.
    pub(super) fn new(register: u32, value: u64, first: i64, last: i64) -> Self {
        Self { register, start: first.min(last), end: first.max(last), is_forward: first < last, value }
    }
}

impl Registers {
    pub(super) fn new(initial: u64, memory: Rc<Memory>) -> Self {
        Self { initial, clusters: ByValue::new(memory) }
    }

    #[inline]
    pub(super) fn add(&mut self, plain: &Plain) -> bool {
        let &Plain { key: register, effect, call, returned } = plain;
        let (value, is_write) = match effect {
            PlainEffect::Write(value) => (value, true),
            PlainEffect::Read(value) => (value, false),
            PlainEffect::Nothing => return true,
            _ => return false,
        };
        if call == i64::MIN {
            // This timestamp is reserved for the write of the initial value, which precedes every operation.
            return false;
        }
        let initial = self.initial;
        let new = Cluster {
            value,
            register,
            is_written: false,
            written_from: i64::MIN,
            has_returned: false,
            earliest_return: i64::MAX,
            latest_call: i64::MIN,
        };
        let Some(cluster) = self.clusters.entry(new) else { return false };
        if is_write {
            if cluster.is_written || value == initial {
                return false;
            }
            cluster.is_written = true;
            cluster.written_from = call;
        }
        if let Some(returned) = returned {
            cluster.has_returned = true;
            cluster.earliest_return = cluster.earliest_return.min(returned);
        }
        cluster.latest_call = cluster.latest_call.max(call);
        true
    }

    pub(super) fn conclude(self) -> Conclusion {
        let ByValue { entries: clusters, table, memory } = self.clusters;
        memory.give_back(table.bytes());
        drop(table);
        let mut zones: Vec<Zone> = Vec::new();
        if !memory.room(&mut zones, clusters.len()) {
            return Conclusion::Unsaid;
        }
        // Reads of a value that was not yet written: the earliest one, with its register and value.
        let mut unwritten: Option<(i64, u32, u64)> = None;
        for cluster in clusters.into_iter().filter(|cluster| cluster.has_returned) {
            let Cluster { value, register, is_written, written_from, earliest_return, latest_call, .. } =
                cluster;
            if !is_written && value != self.initial || earliest_return < written_from {
                let read = (earliest_return, register, value);
                unwritten = Some(unwritten.map_or(read, |other| other.min(read)));
                continue;
            }
            // The initial value counts as written before all operations.
            let first = if value == self.initial { i64::MIN } else { earliest_return };
            zones.push(Zone::new(register, value, first, latest_call));
        }
        zones.sort_unstable();
        // Like the full check, prefer an early violation: later ones are often its consequences.
        let conflicts = zones.chunk_by(|a, b| a.register == b.register).filter_map(conflict);
        let conflicts = conflicts.map(|(one, other)| (one.end, one.register, vec![one.value, other.value]));
        let unwritten = unwritten.map(|(time, register, value)| (time, register, vec![value]));
        let first = conflicts.chain(unwritten).min();
        first.map_or(Conclusion::Linearizable, |(_, register, values)| Conclusion::clash(register, values))
    }
}

/// The first two zones that conflict: two forward ones that overlap, or a backward one inside a forward one.
pub(super) fn conflict(zones: &[Zone]) -> Option<(&Zone, &Zone)> {
    let mut last: Option<&Zone> = None;
    for zone in zones {
        if let Some(forward) = last
            && if zone.is_forward { zone.start < forward.end } else { zone.end < forward.end }
        {
            return Some((forward, zone));
        }
        if zone.is_forward && last.is_none_or(|forward| forward.end < zone.end) {
            last = Some(zone);
        }
    }
    None
}
