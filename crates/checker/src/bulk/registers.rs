//! The summary of registers whose written values are unique: one [`Zone`] per value.

use anachron_history::{CompactEffect, CompactOperation};

use super::BulkVerdict;
use super::table::{Keyed, ValueTable};
use crate::decide::zones::{Zone, first_conflict};
use crate::stream::is_before;

/// The operations on one value of one register.
#[derive(Debug)]
pub(super) struct Cluster<L> {
    value: u64,
    register: u32,
    is_written: bool,
    /// Whether any operation has returned. If none has, the write may never have taken effect.
    has_returned: bool,
    write_call: i64,
    zone: Zone,
    /// The lines of the write, the earliest return and the latest call.
    lines: [L; 3],
}

impl<L> Keyed for Cluster<L> {
    #[inline]
    fn key(&self) -> (u32, u64) {
        (self.register, self.value)
    }
}

/// All registers of a history. [`Summary`](super::Summary) documents the methods.
#[derive(Debug)]
pub(super) struct Registers<L> {
    initial: u64,
    pub(super) clusters: ValueTable<Cluster<L>>,
}

impl<L: Copy + Default> Registers<L> {
    pub(super) fn new(initial: u64, memory: usize) -> Self {
        Self { initial, clusters: ValueTable::new(memory) }
    }

    #[inline]
    pub(super) fn add(&mut self, line: L, operation: &CompactOperation) -> bool {
        let &CompactOperation { key: register, effect, call, returned } = operation;
        if call == i64::MIN {
            // This timestamp is reserved for the write of the initial value.
            return false;
        }
        let (value, is_write) = match (effect, returned) {
            (CompactEffect::Write(value), _) => (value, true),
            (CompactEffect::Read(value), Some(_)) => (value, false),
            (CompactEffect::Read(_), None) | (CompactEffect::Nothing, _) => return true,
            _ => return false,
        };
        // The cluster of the initial value is created when that value is read. If an earlier cluster for it
        // was discarded, the new cluster conflicts with the cluster that overwrote the initial value.
        let is_initial = value == self.initial;
        let new = Cluster {
            value,
            register,
            is_written: is_initial,
            has_returned: is_initial,
            write_call: i64::MIN,
            zone: if is_initial { Zone::INITIAL } else { Zone::EMPTY },
            lines: [L::default(); 3],
        };
        let Some(cluster) = self.clusters.get_or_insert(new) else { return false };
        if is_write {
            if cluster.is_written {
                return false;
            }
            (cluster.is_written, cluster.write_call, cluster.lines[0]) = (true, call, line);
        }
        if let Some(end) = returned.filter(|&end| !cluster.has_returned || end < cluster.zone.earliest_return)
        {
            (cluster.has_returned, cluster.zone.earliest_return, cluster.lines[1]) = (true, end, line);
        }
        if call > cluster.zone.latest_call {
            (cluster.zone.latest_call, cluster.lines[2]) = (call, line);
        }
        true
    }

    pub(super) fn check(&self, watermark: i64) -> BulkVerdict {
        let clusters = self.clusters.entries.iter().filter(|cluster| cluster.has_returned);
        let is_read_before_write = |cluster: &&Cluster<L>| {
            let first = cluster.zone.earliest_return;
            if cluster.is_written { first < cluster.write_call } else { is_before(first, watermark) }
        };
        // Represent each violation as `(time, register, values)`, so that the minimum is the earliest.
        let early_reads = clusters.clone().filter(is_read_before_write);
        let early_read =
            early_reads.map(|cluster| (cluster.zone.earliest_return, cluster.register, cluster.value)).min();
        let early_read = early_read.map(|(time, register, value)| (time, register, vec![value]));
        let zones = clusters.filter(|cluster| !is_read_before_write(cluster));
        let zones = zones.map(|cluster| (cluster.register, cluster.zone, cluster.value));
        let verdict = self.clusters.with_sorted(zones, |zones| {
            let conflicts = zones.chunk_by(|a, b| a.0 == b.0).filter_map(|zones| {
                let [(forward, forward_value), (_, other_value)] =
                    first_conflict(zones.iter().map(|&(_, zone, value)| (zone, value)))?;
                Some((forward.latest_call, zones[0].0, vec![forward_value, other_value]))
            });
            // Like the full check, report the earliest violation: later ones are often its consequences.
            let first = conflicts.chain(early_read).min();
            first.map_or(BulkVerdict::Linearizable, |(_, register, values)| {
                BulkVerdict::violation(register, values)
            })
        });
        verdict.unwrap_or(BulkVerdict::Unsaid)
    }

    /// Discards overwritten clusters. Registers must be numbered densely.
    pub(super) fn discard(&mut self, watermark: i64) -> bool {
        let clusters = &self.clusters.entries;
        // For each register, the zone with the latest call among the clusters with a return before the
        // watermark. Any cluster that one of those clusters overwrites is also overwritten by this zone.
        let register_count = clusters.iter().map(|cluster| cluster.register as usize + 1).max().unwrap_or(0);
        let mut latest = vec![Zone::INITIAL; register_count];
        for cluster in clusters.iter().filter(|cluster| cluster.zone.earliest_return < watermark) {
            let latest = &mut latest[cluster.register as usize];
            if cluster.zone.latest_call > latest.latest_call {
                *latest = cluster.zone;
            }
        }
        self.clusters.retain(|cluster| {
            let latest = latest[cluster.register as usize];
            // A cluster does not overwrite itself.
            cluster.zone.latest_call == latest.latest_call
                || !cluster.zone.is_overwritten_by(latest, watermark)
        })
    }

    pub(super) fn lines(&self) -> impl Iterator<Item = L> {
        self.clusters.entries.iter().flat_map(|cluster| cluster.lines)
    }
}
