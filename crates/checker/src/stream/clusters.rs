//! The incremental zone test for a register with unique values.
//!
//! ```text
//! w(1), r→1, w(2), r→2     1 is overwritten and discarded: any later read of 1 is a violation
//! ```
//!
//! A *cluster* is a write and the reads of its value. A search frontier would contain every subset of the
//! open writes that may have taken effect, whereas four timestamps determine whether two clusters conflict
//! (see `decide::zones`, and Golab, Li and Shah 2011, section 4). With n tracked values, a return costs
//! O(log n), plus a scan of the clusters that it newly orders before its own. Memory is proportional to the
//! number of operations that overlap the longest open read.
//!
//! If a value that is still tracked is written again, or an operation other than read, write or delete
//! occurs, the object falls back to the search ([`UniqueRegister::into_frontier`]).
//!
//! # Proof
//!
//! Calls and returns are processed in time order, with calls first at equal times. Every unprocessed
//! operation was therefore called at the current time or later. An operation that has not returned may return
//! any result. So a violation is found at the return that makes it certain.
//!
//! **Conflicts.** Let `first(C)` be a cluster's earliest return and `last(C)` its latest call. A must precede
//! B if first(A) < last(B), and two clusters conflict if each must precede the other. When the first
//! operation of a cluster returns, no known call is later, so the cluster has no conflict. After that, only
//! last(C) can grow, when a read returns. A cluster D then has to precede C for the first time if
//! old last(C) ≤ first(D) < new last(C). The two conflict if C must also precede D.
//!
//! **Discarding clusters.** `decide::zones` proves which clusters can be discarded. The horizon is the
//! earliest call of an open read, or the current time if there is none.
//!
//! Two things are retained indefinitely: a write of unknown outcome whose value has not been read, and every
//! value that an open read could return, for as long as that read stays open.
//!
//! **Falling back to the search.** Some linearization starts with all overwritten clusters, and their values
//! can no longer be observed. The search can therefore start from the value of any cluster that can come last
//! among them. A read that has returned cannot observe a write that is called later, so each cluster can be
//! replaced by its *witnesses*: its write, its first operation to return and its last to be called.

use std::collections::{BTreeMap, BTreeSet};

use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use super::discarded::DiscardedClusters;
use super::frontier::Frontier;
use super::{StreamOperation, ViolationKind, size};
use crate::ObjectState;
use crate::decide::zones::Zone;
use crate::memory::{ALLOCATION_OVERHEAD, bytes};

/// The minimum number of new clusters between two attempts to discard overwritten ones.
const DISCARD_THRESHOLD: usize = 4;

/// A value, its zone, and the operations that determine the zone.
#[derive(Clone, Debug)]
pub(super) struct Cluster {
    pub(super) value: Value,
    is_initial: bool,
    write: Option<StreamOperation>,
    /// The operation that returned first.
    first_returned: Option<StreamOperation>,
    /// The operation that was called last, among the write and the reads that have returned.
    last_called: Option<StreamOperation>,
    /// Whether any operation of the cluster has returned. If none has, the write may never have taken effect.
    has_returned: bool,
    zone: Zone,
    /// Whether the value can no longer be read. The cluster is retained only because its write is open and
    /// may still fail.
    is_overwritten: bool,
}

impl Cluster {
    /// Creates the cluster of the initial value, which counts as written before every call.
    fn initial(value: Value) -> Self {
        Self {
            value,
            is_initial: true,
            write: None,
            first_returned: None,
            last_called: None,
            has_returned: true,
            zone: Zone::INITIAL,
            is_overwritten: false,
        }
    }

    fn from_write(value: Value, write: StreamOperation) -> Self {
        Self {
            is_initial: false,
            zone: Zone { latest_call: write.call, ..Zone::EMPTY },
            last_called: Some(write.clone()),
            write: Some(write),
            has_returned: false,
            ..Self::initial(value)
        }
    }

    /// Returns whether this cluster is an unused entry, because its write failed or it was discarded.
    fn is_vacant(&self) -> bool {
        self.write.is_none() && !self.has_returned
    }

    fn vacate(&mut self) {
        self.write = None;
        self.has_returned = false;
        self.zone.earliest_return = Zone::EMPTY.earliest_return;
    }

    /// Records the return of an operation, and returns whether it is the first.
    fn record_return(&mut self, operation: &StreamOperation, now: i64) -> bool {
        let is_first = !std::mem::replace(&mut self.has_returned, true);
        if is_first {
            self.zone.earliest_return = now;
            self.first_returned = Some(operation.clone());
        }
        is_first
    }

    /// Returns whether this cluster must precede `other`.
    pub(super) fn precedes(&self, other: &Self) -> bool {
        // The initial value also precedes operations that are called at `i64::MIN`.
        self.is_initial || self.zone.must_precede(other.zone)
    }

    /// Returns whether an operation of this cluster returned before `time`.
    pub(super) fn returned_before(&self, time: i64) -> bool {
        self.zone.earliest_return < time
    }

    fn is_written_by(&self, id: u64) -> bool {
        self.write.as_ref().is_some_and(|write| write.mark == id)
    }

    /// Returns the distinct operations that determine the zone.
    pub(super) fn witnesses(&self) -> Vec<StreamOperation> {
        let mut witnesses: Vec<StreamOperation> = Vec::with_capacity(3);
        for op in [&self.write, &self.first_returned, &self.last_called].into_iter().flatten() {
            if witnesses.iter().all(|other| other.mark != op.mark) {
                witnesses.push(op.clone());
            }
        }
        witnesses
    }

    /// Returns the heap memory of the witnesses. The cluster shares its value with the write.
    pub(super) fn heap_bytes(&self) -> usize {
        let others = [&self.first_returned, &self.last_called].into_iter().flatten();
        let reads = others.filter(|op| !self.is_written_by(op.mark));
        self.write.iter().chain(reads).map(StreamOperation::heap_bytes).sum()
    }
}

/// The known status of an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Status {
    Open,
    /// The operation succeeded and its reply is known.
    Succeeded,
    Unknown,
    Failed,
}

/// An operation that has been recorded but whose end has not been processed.
#[derive(Clone, Debug)]
struct InFlight {
    op: StreamOperation,
    status: Status,
    /// Whether its call has been processed.
    is_called: bool,
    /// Whether it was recorded after the watermark had passed its call.
    is_late: bool,
}

/// The operations that prove a violation, and how they prove it.
pub(super) type Contradiction = (Vec<StreamOperation>, ViolationKind);

/// A register whose values are unique.
#[derive(Clone, Debug, Default)]
pub(super) struct UniqueRegister {
    /// The operations whose end has not been processed, by ID. Boxing them keeps a map with one entry small.
    in_flight: BTreeMap<u64, Box<InFlight>>,
    /// The call time and ID of each read that has been called and has not returned.
    open_reads: BTreeSet<(i64, u64)>,
    clusters: Vec<Cluster>,
    /// The index of each value in `clusters`. A vacant cluster is treated as absent.
    values: BTreeMap<Value, usize>,
    /// The earliest return and index of each cluster in which an operation has returned, in ascending order.
    /// Overwritten clusters are excluded.
    by_return: Vec<(i64, usize)>,
    /// The value from which a fallback search starts: the initial value, or that of the last cluster to be
    /// vacated after it was overwritten.
    base_value: Value,
    /// The horizon at which a cluster was last discarded, or the time passed to `forget_before`.
    discard_horizon: Option<i64>,
    /// The number of clusters that triggers the next attempt to discard overwritten ones.
    discard_at: usize,
}

/// Returns the value that a write or delete stores, or `None` for any other operation.
fn written_value(operation: &Operation) -> Option<Value> {
    match operation {
        Operation::Write(value) => Some(value.clone()),
        Operation::Delete => Some(Value::Null),
        _ => None,
    }
}

impl UniqueRegister {
    pub(super) fn new(initial: Value) -> Self {
        Self {
            in_flight: BTreeMap::new(),
            open_reads: BTreeSet::new(),
            clusters: vec![Cluster::initial(initial.clone())],
            values: anachron_sorted::insert_all([(initial.clone(), 0)]),
            by_return: vec![(i64::MIN, 0)],
            base_value: initial,
            discard_horizon: None,
            discard_at: DISCARD_THRESHOLD,
        }
    }

    /// Declares that all omitted earlier values were overwritten by operations that returned before `time`.
    pub(super) fn forget_before(&mut self, time: i64) {
        self.discard_horizon = Some(time);
    }

    /// Adds an operation whose outcome is not known yet.
    pub(super) fn open(&mut self, op: StreamOperation) {
        self.insert(InFlight { op, status: Status::Open, is_called: false, is_late: false });
    }

    /// Adds an operation that has returned or whose outcome is unknown.
    pub(super) fn add(&mut self, op: StreamOperation, is_late: bool) {
        let status = if op.answer.is_some() { Status::Succeeded } else { Status::Unknown };
        self.insert(InFlight { op, status, is_called: false, is_late });
    }

    fn insert(&mut self, entry: InFlight) {
        let previous = self.in_flight.insert(entry.op.mark, Box::new(entry));
        assert!(previous.is_none(), "operation IDs are unique");
    }

    pub(super) fn get_open(&self, id: u64) -> &StreamOperation {
        let entry = self.in_flight.get(&id).filter(|entry| entry.status == Status::Open);
        &entry.expect("the operation is open").op
    }

    /// Records the outcome of an open operation. It is processed later, by [`on_end`](Self::on_end).
    pub(super) fn close(&mut self, id: u64, end: i64, outcome: Outcome) {
        let entry = self.in_flight.get_mut(&id).expect("the operation is open");
        entry.status = match outcome {
            Outcome::Ok(reply) => {
                entry.op.answer = Some((end, reply));
                Status::Succeeded
            }
            Outcome::Unknown => Status::Unknown,
            Outcome::Failed => Status::Failed,
        };
    }

    pub(super) fn mark_open_unknown(&mut self) {
        for entry in self.in_flight.values_mut().filter(|entry| entry.status == Status::Open) {
            entry.status = Status::Unknown;
        }
    }

    /// Returns the operations that are still open.
    pub(super) fn into_open(self) -> BTreeMap<u64, StreamOperation> {
        let open = self.in_flight.into_iter().filter(|(_, entry)| entry.status == Status::Open);
        anachron_sorted::insert_all(open.map(|(id, entry)| (id, entry.op)))
    }

    /// Processes an operation's call. Returns `false` if the zone test cannot handle the operation.
    pub(super) fn on_call(&mut self, id: u64) -> bool {
        let entry = self.in_flight.get_mut(&id).expect("a call is processed before its end");
        let call = entry.op.call;
        if entry.op.operation == Operation::Read {
            entry.is_called = true;
            if entry.status == Status::Unknown {
                self.in_flight.remove(&id);
            } else {
                self.open_reads.insert((call, id));
            }
            return true;
        }
        let Some(value) = written_value(&entry.op.operation) else { return false };
        let cluster = Cluster::from_write(value.clone(), entry.op.clone());
        match self.values.get(&value) {
            Some(&index) if !self.clusters[index].is_vacant() => return false,
            Some(&index) => self.clusters[index] = cluster,
            None => {
                self.values.insert(value, self.clusters.len());
                if self.clusters.len() == self.clusters.capacity() {
                    // Clusters are large, and most keys need only a few.
                    self.clusters.reserve_exact(1 + self.clusters.len() / 2);
                }
                self.clusters.push(cluster);
            }
        }
        entry.is_called = true;
        if entry.status == Status::Unknown {
            self.in_flight.remove(&id);
        }
        true
    }

    /// Processes an operation's end, and returns the violation that it reveals, if any.
    pub(super) fn on_end(
        &mut self,
        key: Key,
        id: u64,
        now: i64,
        discarded: &mut DiscardedClusters,
    ) -> Option<Contradiction> {
        // An operation of unknown outcome may already have been removed at its call.
        let InFlight { op, status, .. } = *self.in_flight.remove(&id)?;
        let contradiction = match written_value(&op.operation) {
            None => {
                self.open_reads.remove(&(op.call, id));
                if status == Status::Succeeded { self.on_read_return(key, op, now, discarded) } else { None }
            }
            Some(value) => self.on_write_end(&value, op, status, now),
        };
        if contradiction.is_none() && self.clusters.len() >= self.discard_at {
            self.discard_overwritten(key, now, discarded);
            self.discard_at = 2 * self.clusters.len() + DISCARD_THRESHOLD;
        }
        contradiction
    }

    fn on_write_end(
        &mut self,
        value: &Value,
        op: StreamOperation,
        status: Status,
        now: i64,
    ) -> Option<Contradiction> {
        let index = *self.values.get(value)?;
        let cluster = &mut self.clusters[index];
        // The cluster was overwritten and discarded before the write's end was processed.
        if !cluster.is_written_by(op.mark) {
            return None;
        }
        if status == Status::Failed {
            let reads: Vec<StreamOperation> =
                cluster.witnesses().into_iter().filter(|witness| witness.mark != op.mark).collect();
            if !reads.is_empty() {
                return Some((reads, ViolationKind::Alone));
            }
            cluster.vacate();
        } else if cluster.is_overwritten {
            self.base_value = cluster.value.clone();
            cluster.vacate();
        } else if status == Status::Succeeded {
            if cluster.record_return(&op, now) {
                self.by_return.push((now, index));
            }
            cluster.write = Some(op);
        }
        None
    }

    fn on_read_return(
        &mut self,
        key: Key,
        op: StreamOperation,
        now: i64,
        discarded: &DiscardedClusters,
    ) -> Option<Contradiction> {
        let Some((_, Reply::Value(value))) = &op.answer else { unreachable!("the reply was validated") };
        let readable = |&index: &usize| {
            let cluster = &self.clusters[index];
            !cluster.is_vacant() && !cluster.is_overwritten
        };
        let Some(index) = self.values.get(value).copied().filter(readable) else {
            let value = value.clone();
            return Some(self.explain_invalid_read(key, &value, op, discarded));
        };
        let cluster = &mut self.clusters[index];
        let (previous_call, call) = (cluster.zone.latest_call, op.call);
        let is_first = cluster.record_return(&op, now);
        if is_first {
            self.by_return.push((now, index));
        }
        if call <= previous_call && cluster.last_called.is_some() {
            return None;
        }
        cluster.zone.latest_call = call;
        cluster.last_called = Some(op);
        if is_first {
            return None;
        }
        let cluster = &self.clusters[index];
        let from = self.by_return.partition_point(|&(first, _)| first < previous_call);
        let to = self.by_return.partition_point(|&(first, _)| first < call);
        let conflict = self.by_return[from..to]
            .iter()
            .find(|&&(_, other)| other != index && cluster.precedes(&self.clusters[other]));
        let &(_, other) = conflict?;
        Some((union(cluster.witnesses(), self.clusters[other].witnesses()), ViolationKind::Alone))
    }

    /// Explains a read of a value that was never written, or that was overwritten before the read was called.
    fn explain_invalid_read(
        &self,
        key: Key,
        value: &Value,
        read: StreamOperation,
        discarded: &DiscardedClusters,
    ) -> Contradiction {
        let Some(since) = self.discard_horizon else { return (vec![read], ViolationKind::Alone) };
        let retained = self.values.get(value).map(|&index| &self.clusters[index]);
        let cluster =
            retained.filter(|cluster| cluster.is_overwritten).or_else(|| discarded.find(key, value));
        let returned = || self.by_return.iter().map(|&(_, index)| &self.clusters[index]);
        if let Some(cluster) = cluster {
            let is_overwriter =
                |other: &&Cluster| other.returned_before(read.call) && cluster.precedes(other);
            let overwriter =
                discarded.for_key(key).find(is_overwriter).or_else(|| returned().find(is_overwriter));
            if let Some(overwriter) = overwriter {
                return (
                    union(union(cluster.witnesses(), overwriter.witnesses()), vec![read]),
                    ViolationKind::Alone,
                );
            }
        }
        let overwriter = returned().rfind(|cluster| cluster.returned_before(since));
        let overwriter = overwriter.map_or(Vec::new(), Cluster::witnesses);
        (union(overwriter, vec![read]), ViolationKind::Forgotten { since })
    }

    /// Discards the overwritten clusters.
    fn discard_overwritten(&mut self, key: Key, now: i64, discarded: &mut DiscardedClusters) {
        let horizon = self.open_reads.first().map_or(now, |&(call, _)| call.min(now));
        let count = self.by_return.partition_point(|&(first, _)| first < horizon);
        let latest_call = |&&(_, index): &&(i64, usize)| self.clusters[index].zone.latest_call;
        let Some(&(_, latest)) = self.by_return[..count].iter().max_by_key(latest_call) else { return };
        let overwriter = &self.clusters[latest];
        let is_newly_overwritten = |(index, cluster): (usize, &Cluster)| {
            index != latest
                && !cluster.is_overwritten
                && cluster.zone.is_overwritten_by(overwriter.zone, horizon)
        };
        let overwritten: Vec<bool> = self.clusters.iter().enumerate().map(is_newly_overwritten).collect();
        let mut new_indices = Vec::with_capacity(self.clusters.len());
        let mut retained = 0;
        for (cluster, is_overwritten) in self.clusters.iter_mut().zip(overwritten) {
            if is_overwritten {
                self.discard_horizon = Some(horizon);
                discarded.push(key, cluster.clone());
                let is_open = |write: &StreamOperation| {
                    self.in_flight.get(&write.mark).is_some_and(|entry| entry.status != Status::Succeeded)
                };
                cluster.is_overwritten = cluster.write.as_ref().is_some_and(is_open);
                if !cluster.is_overwritten {
                    // Only a vacated cluster may provide the base value, because a fallback search replays
                    // the retained ones. If the search started from a retained cluster's value, the reads
                    // would not need that cluster's write, which could then fail or take effect later.
                    self.base_value = cluster.value.clone();
                    cluster.vacate();
                }
            }
            new_indices.push((!cluster.is_vacant()).then_some(retained));
            retained += usize::from(!cluster.is_vacant());
        }
        self.clusters.retain(|cluster| !cluster.is_vacant());
        self.values.retain(|_, index| new_indices[*index].inspect(|&new| *index = new).is_some());
        self.by_return.retain_mut(|(_, index)| match new_indices[*index] {
            Some(new) => {
                *index = new;
                !self.clusters[new].is_overwritten
            }
            None => false,
        });
    }

    /// Converts this register into a search frontier.
    pub(super) fn into_frontier(self) -> Frontier {
        let mut frontier = Frontier::starting_at(ObjectState::Holds(self.base_value), self.discard_horizon);
        let mut writes: BTreeSet<u64> = BTreeSet::new();
        for cluster in self.clusters.iter().filter(|cluster| !cluster.is_vacant()) {
            writes.extend(cluster.write.as_ref().map(|write| write.mark));
            for op in cluster.witnesses() {
                if !self.in_flight.contains_key(&op.mark) {
                    frontier.add(op, false);
                }
            }
        }
        for (id, entry) in self.in_flight {
            let InFlight { op, status, is_called, is_late } = *entry;
            // An overwritten write has already taken effect, and must not be linearized again.
            let is_consumed = is_called && op.operation != Operation::Read && !writes.contains(&id);
            match status {
                Status::Failed => {}
                Status::Open => frontier.open(op),
                Status::Succeeded | Status::Unknown if is_consumed => {}
                Status::Succeeded | Status::Unknown => frontier.add(op, is_late && !is_called),
            }
        }
        frontier
    }

    pub(super) fn shrink(&mut self) {
        self.clusters.shrink_to(2 * self.clusters.len());
        if self.in_flight.is_empty() {
            self.in_flight = BTreeMap::new();
        }
        if self.open_reads.is_empty() {
            self.open_reads = BTreeSet::new();
        }
    }

    pub(super) fn bytes(&self) -> usize {
        let boxed = size_of::<InFlight>() + ALLOCATION_OVERHEAD;
        // Each timed-out write becomes a cluster that is never discarded, and many may do so at one watermark.
        let timed_out = self.in_flight.values().filter(|entry| entry.status == Status::Unknown).count();
        // Growing the vector of clusters copies it.
        let future_clusters = 2 * timed_out + self.clusters.len().saturating_sub(DISCARD_THRESHOLD);
        self.clusters.iter().map(Cluster::heap_bytes).sum::<usize>()
            + self.in_flight.values().map(|entry| boxed + entry.op.heap_bytes()).sum::<usize>()
            + bytes(&self.clusters)
            + future_clusters * size_of::<Cluster>()
            + bytes(&self.by_return)
            + size::value(&self.base_value)
            + size::tree::<(Value, usize)>(self.values.len())
            + size::tree::<(u64, Box<InFlight>)>(self.in_flight.len())
            + size::tree::<(i64, u64)>(self.open_reads.len())
    }
}

/// Returns the union of two lists of operations.
fn union(mut all: Vec<StreamOperation>, more: Vec<StreamOperation>) -> Vec<StreamOperation> {
    for op in more {
        if all.iter().all(|other| other.mark != op.mark) {
            all.push(op);
        }
    }
    all
}
