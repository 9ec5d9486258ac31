//! The versions of one key, and which of them supersedes which.
//!
//! Vectors are never compared. A write's causal past is the versions that it has seen, and their pasts (Lamport 1978).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anachron_node::{AuditedVersion, Request, RequestId};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Key, NodeId};

/// The position of a version in its key's [`Lineage`].
pub(super) type VersionIndex = usize;

/// The origin of a version.
pub(super) struct Origin {
    pub(super) request: Request,
    pub(super) coordinator: NodeId,
    /// The versions of any key that a node must apply first.
    pub(super) dependencies: Vec<(Key, VersionIndex)>,
    /// The number of the write. One that keeps unseen values creates a version for each, and they share their parents.
    pub(super) write: u64,
    /// The versions that the write has seen.
    pub(super) parents: Arc<[VersionIndex]>,
    /// False if the write may have seen only some of them, because several nodes answered its client's last read.
    pub(super) has_seen_all: bool,
    /// The writer and its sequence number, if the version may supersede that writer's earlier ones.
    pub(super) sequence: Option<(u32, u64)>,
}

struct Entry {
    version: AuditedVersion,
    origin: Origin,
    /// The number of versions when this one was last written. A retry, or a write after a crash or under a frozen clock, may repeat a version.
    written_at: VersionIndex,
    /// For each writer, the highest [`Origin::sequence`] of this version and its past.
    latest: SortedMap<u32, u64>,
}

#[derive(Default)]
pub(super) struct Lineage {
    entries: Vec<Entry>,
    by_id: BTreeMap<u64, VersionIndex>,
}

impl Lineage {
    pub(super) fn find(&self, version: &AuditedVersion) -> Option<VersionIndex> {
        self.by_id.get(&version.id).copied()
    }

    /// Returns the positions of the known ones among `versions`.
    pub(super) fn find_all(&self, versions: &[AuditedVersion]) -> Vec<VersionIndex> {
        versions.iter().filter_map(|version| self.find(version)).collect()
    }

    pub(super) fn version(&self, index: VersionIndex) -> &AuditedVersion {
        &self.entries[index].version
    }

    /// Returns the request that wrote a version.
    pub(super) fn request(&self, index: VersionIndex) -> &Request {
        &self.entries[index].origin.request
    }

    pub(super) fn origin(&self, index: VersionIndex) -> &Origin {
        &self.entries[index].origin
    }

    /// Returns whether a version was last written before `other` was first written.
    pub(super) fn predates(&self, index: VersionIndex, other: VersionIndex) -> bool {
        self.entries[index].written_at <= other
    }

    pub(super) fn add(&mut self, version: &AuditedVersion, origin: Origin) -> VersionIndex {
        let mut latest = SortedMap::new();
        let inherited = origin.parents.iter().flat_map(|&parent| self.entries[parent].latest.iter());
        for (writer, number) in inherited.map(|(&writer, &number)| (writer, number)).chain(origin.sequence) {
            let highest = latest.entry(writer).or_insert(number);
            *highest = number.max(*highest);
        }

        let written_at = self.entries.len();
        let mut entry = Entry { version: version.clone(), origin, written_at, latest };
        let index = *self.by_id.entry(version.id).or_insert(written_at);
        match self.entries.get_mut(index) {
            Some(earlier) => {
                // A node that stores this version may have applied either write, so only their common dependencies bind it.
                entry
                    .origin
                    .dependencies
                    .retain(|dependency| earlier.origin.dependencies.contains(dependency));
                *earlier = entry;
            }
            None => self.entries.push(entry),
        }
        index
    }

    /// Returns one of `wanted` that is not among `held`, and that none of those may supersede.
    pub(super) fn find_missing(
        &self,
        held: &[VersionIndex],
        wanted: &[VersionIndex],
    ) -> Option<VersionIndex> {
        let is_outranked = |&index: &VersionIndex| held.iter().any(|&other| self.outranks(other, index));
        let open: Vec<_> = wanted.iter().copied().filter(|index| !is_outranked(index)).collect();
        let past = self.past(held, *open.iter().min()?, |_| true);
        open.into_iter().find(|index| !past.contains(index))
    }

    pub(super) fn covers(&self, held: &[VersionIndex], wanted: &[VersionIndex]) -> bool {
        self.find_missing(held, wanted).is_none()
    }

    /// Returns those of `versions` that another of them must supersede.
    pub(super) fn superseded(&self, versions: &[VersionIndex]) -> Vec<VersionIndex> {
        let (Some(&oldest), [_, _, ..]) = (versions.iter().min(), versions) else { return Vec::new() };
        let past = self.past(versions, oldest, |origin| origin.has_seen_all);
        versions.iter().copied().filter(|index| past.contains(index)).collect()
    }

    /// Returns whether every correct replica replaces `second` with `first`. A writer's later version need not replace its earlier one.
    pub(super) fn must_supersede(&self, first: VersionIndex, second: VersionIndex) -> bool {
        match (&self.version(first).timestamp, &self.version(second).timestamp) {
            (Some(newer), Some(older)) => newer > older,
            _ => self.past(&[first], second, |origin| origin.has_seen_all).contains(&second),
        }
    }

    /// Returns whether one of `held` is a version that a request has written, or must supersede one.
    pub(super) fn has_seen(&self, held: &[VersionIndex], request: RequestId) -> bool {
        let mut written = (0..self.entries.len()).filter(|&index| self.request(index).id == request);
        written.any(|index| held.iter().any(|&other| other == index || self.must_supersede(other, index)))
    }

    /// Returns whether `first` is `second`, or may replace it without having seen it.
    fn outranks(&self, first: VersionIndex, second: VersionIndex) -> bool {
        let [newer, older] = [first, second].map(|index| &self.entries[index]);
        if let (Some(newer), Some(older)) = (&newer.version.timestamp, &older.version.timestamp) {
            return newer >= older;
        }
        let is_reached =
            |(writer, number)| newer.latest.get(&writer).is_some_and(|&highest| highest >= number);
        first == second || older.origin.sequence.is_some_and(is_reached)
    }

    /// Returns the causal past of `versions`, back to the time at which `oldest` was first written.
    fn past(
        &self,
        versions: &[VersionIndex],
        oldest: VersionIndex,
        follows: fn(&Origin) -> bool,
    ) -> BTreeSet<VersionIndex> {
        let (mut past, mut writes) = (BTreeSet::new(), BTreeSet::new());
        let mut unvisited = versions.to_vec();
        while let Some(index) = unvisited.pop() {
            let Entry { origin, written_at, .. } = &self.entries[index];
            if *written_at > oldest && follows(origin) && writes.insert(origin.write) {
                unvisited.extend(origin.parents.iter().filter(|&&parent| past.insert(parent)));
            }
        }
        past
    }
}
