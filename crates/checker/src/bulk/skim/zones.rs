//! The values that registers of a stream may still hold, by the zones of `stream::clusters`, which has the proof.

use anachron_history::{Plain, PlainEffect};

use crate::bulk::registers::{Zone, conflict};
use crate::bulk::{ByValue, OfValue};
use crate::memory::Memory;

/// What is known of the operations on one value of one register.
#[derive(Clone, Debug)]
struct Cluster {
    value: u64,
    register: u32,
    is_written: bool,
    written_from: i64,
    /// `i64::MAX`: none has returned, so the cluster may be left out.
    earliest_return: i64,
    latest_call: i64,
    /// The lines of its write, of what returned first and of what was called last; 0 for those that there are not.
    lines: [u64; 3],
}

impl OfValue for Cluster {
    #[inline]
    fn place(&self) -> (u32, u64) {
        (self.register, self.value)
    }
}

/// The values that registers may hold.
#[derive(Debug)]
pub(super) struct Zones {
    initial: u64,
    memory: usize,
    /// How many registers there are: they have their numbers by first appearance.
    registers: u32,
    clusters: ByValue<Cluster>,
}

impl Zones {
    pub(super) fn new(initial: u64, memory: usize) -> Self {
        Self { initial, memory, registers: 0, clusters: ByValue::new(Memory::new(memory)) }
    }

    /// Takes an operation; false if it can't be judged here.
    pub(super) fn add(&mut self, line: u64, plain: &Plain) -> bool {
        let &Plain { key: register, effect, call, returned } = plain;
        // The extreme timestamps mean "before everything" and "never returned" here. A write that returns at the latest
        // possible time constrains nothing, so it can be treated as one that never returned, but a read cannot.
        if call == i64::MIN || returned == Some(i64::MAX) && matches!(effect, PlainEffect::Read(_)) {
            return false;
        }
        let new = Cluster {
            value: self.initial,
            register,
            is_written: true,
            written_from: i64::MIN,
            earliest_return: i64::MIN,
            latest_call: i64::MIN,
            lines: [0; 3],
        };
        if register >= self.registers {
            self.registers = register + 1;
            if self.clusters.entry(new.clone()).is_none() {
                return false;
            }
        }
        let (value, is_write) = match effect {
            PlainEffect::Write(value) => (value, true),
            PlainEffect::Read(value) => (value, false),
            PlainEffect::Nothing => return true,
            _ => return false,
        };
        let new = Cluster { value, is_written: false, earliest_return: i64::MAX, ..new };
        let Some(cluster) = self.clusters.entry(new) else { return false };
        if is_write {
            if cluster.is_written {
                return false;
            }
            (cluster.is_written, cluster.written_from, cluster.lines[0]) = (true, call, line);
        }
        if let Some(end) = returned.filter(|&end| end < cluster.earliest_return) {
            (cluster.earliest_return, cluster.lines[1]) = (end, line);
        }
        if call > cluster.latest_call {
            (cluster.latest_call, cluster.lines[2]) = (call, line);
        }
        true
    }

    /// True if the operations have an order, and each value that was read before the watermark was written.
    pub(super) fn are_fine(&self, watermark: i64) -> bool {
        let clusters = &self.clusters.entries;
        let mut zones = Vec::with_capacity(clusters.len());
        for cluster in clusters.iter().filter(|cluster| cluster.earliest_return < i64::MAX) {
            let &Cluster { value, register, is_written, written_from, earliest_return, latest_call, .. } =
                cluster;
            if earliest_return < if is_written { written_from } else { watermark } {
                return false;
            }
            zones.push(Zone::new(register, value, earliest_return, latest_call));
        }
        zones.sort_unstable();
        !zones.chunk_by(|a, b| a.register == b.register).any(|zones| conflict(zones).is_some())
    }

    /// Forgets what was overwritten before the watermark. True if there was any.
    pub(super) fn forget(&mut self, watermark: i64) -> bool {
        let clusters = std::mem::take(&mut self.clusters.entries);
        // Of each register, when the value was last called that overwrites the others.
        let mut overwritten = vec![i64::MIN; self.registers as usize];
        for cluster in clusters.iter().filter(|cluster| cluster.earliest_return < watermark) {
            let latest = &mut overwritten[cluster.register as usize];
            *latest = cluster.latest_call.max(*latest);
        }
        let before = clusters.len();
        self.clusters = ByValue::new(Memory::new(self.memory));
        for cluster in clusters {
            let by = overwritten[cluster.register as usize];
            let is_past = cluster.earliest_return < watermark && cluster.latest_call <= watermark;
            // Who was called last overwrites the others, and not itself.
            if !is_past || cluster.latest_call == by || cluster.earliest_return >= by {
                self.clusters.entry(cluster);
            }
        }
        self.clusters.entries.len() < before
    }

    /// The lines that show all this, in their order.
    pub(super) fn lines(&self) -> Vec<u64> {
        let mut lines: Vec<u64> = self.clusters.entries.iter().flat_map(|cluster| cluster.lines).collect();
        lines.sort_unstable();
        lines.dedup();
        lines.retain(|&line| line > 0);
        lines
    }
}
