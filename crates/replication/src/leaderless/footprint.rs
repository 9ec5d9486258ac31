//! The size of version metadata: O(n) for version vectors and O(1) for timestamps (chapter 4 of the course),
//! measured on the versions that the strategy creates.
//!
//! Every message and record that carries a value also carries this metadata, so it is both a network and a
//! storage cost. Numbers are encoded by [`Encoder`](crate::common::Encoder).

use std::fmt::Write as _;

use anachron_node::RequestId;
use anachron_vocabulary::{ClientId, NodeId, Value};

use crate::common::{
    Actors, Content, DottedVersions, HybridClock, LamportClock, LastWriterWins, ReceiveRule, VectorVersions,
    Versioning, VersioningParams, Versions, WallClock, Write,
};

/// The number of nodes and clients that write a single key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClusterSize {
    /// The number of nodes, which take turns as coordinator.
    pub nodes: u16,
    /// The number of clients, which take turns writing.
    pub writers: u32,
}

impl ClusterSize {
    /// A series that increases first the number of nodes and then the number of clients.
    pub const GROWING: [Self; 11] = [
        Self { nodes: 1, writers: 3 },
        Self { nodes: 2, writers: 3 },
        Self { nodes: 3, writers: 3 },
        Self { nodes: 5, writers: 3 },
        Self { nodes: 10, writers: 3 },
        Self { nodes: 20, writers: 3 },
        Self { nodes: 50, writers: 3 },
        Self { nodes: 100, writers: 3 },
        Self { nodes: 3, writers: 10 },
        Self { nodes: 3, writers: 100 },
        Self { nodes: 3, writers: 1000 },
    ];
}

/// The bytes of version metadata per value, after every node and client has taken part in at least three
/// writes and all of them have propagated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Footprint {
    /// The cluster size that was measured.
    pub crowd: ClusterSize,
    /// A Lamport timestamp.
    pub lamport: usize,
    /// A wall-clock timestamp.
    pub wall_clock: usize,
    /// A hybrid timestamp.
    pub hybrid: usize,
    /// A version vector with one entry per node.
    pub vector_of_nodes: usize,
    /// A version vector with one entry per client.
    pub vector_of_clients: usize,
    /// A dotted version vector with one entry per node.
    pub dotted: usize,
}

/// Measures the metadata of every versioning scheme.
pub fn measure(size: ClusterSize) -> Footprint {
    Footprint {
        crowd: size,
        lamport: metadata_bytes::<LastWriterWins<LamportClock>>(size, Actors::Nodes),
        wall_clock: metadata_bytes::<LastWriterWins<WallClock>>(size, Actors::Nodes),
        hybrid: metadata_bytes::<LastWriterWins<HybridClock>>(size, Actors::Nodes),
        vector_of_nodes: metadata_bytes::<VectorVersions>(size, Actors::Nodes),
        vector_of_clients: metadata_bytes::<VectorVersions>(size, Actors::Clients),
        dotted: metadata_bytes::<DottedVersions>(size, Actors::Nodes),
    }
}

/// Returns the metadata size after a series of sequential writes, each observed by every node.
fn metadata_bytes<V: Versioning>(size: ClusterSize, actors: Actors) -> usize {
    let params = |node| VersioningParams {
        node: NodeId(node),
        disk: None,
        actors,
        receive_rule: ReceiveRule::Maximum,
    };
    let mut nodes: Vec<V> = (0..size.nodes).map(|node| V::new(params(node))).collect();
    let mut versions = V::Versions::absent(&Value::Null);
    let writes = 3 * u32::from(size.nodes).max(size.writers);
    for write in 0..writes {
        let coordinator = (write % u32::from(size.nodes)) as usize;
        let context = versions.seen();
        let inputs = Write {
            node: NodeId::from_index(coordinator),
            request: RequestId {
                client: ClientId(write % size.writers),
                serial: u64::from(write / size.writers) + 1,
            },
            // One write per millisecond.
            wall_clock: i64::from(write) * 1_000_000,
            held: &versions,
            context: &context,
            counter_floor: 0,
        };
        versions = nodes[coordinator].write(Content::Value(i64::from(write).into()), inputs);
        for node in &mut nodes {
            node.observe(&versions);
        }
    }
    versions.metadata_bytes()
}

/// Formats a table with a row for each cluster size and a column for each versioning scheme.
pub fn table(sizes: &[ClusterSize]) -> String {
    let headers =
        ["nodes", "writers", "lamport", "vector", "wall clock", "hybrid", "client vector", "dotted"];
    let mut text = String::from("bytes of version metadata per value\n");
    let push_row = |text: &mut String, cells: &[String]| {
        for (cell, header) in cells.iter().zip(headers) {
            write!(text, "{cell:>width$}  ", width = header.len()).expect("writing to a string cannot fail");
        }
        text.truncate(text.trim_end().len());
        text.push('\n');
    };
    push_row(&mut text, &headers.map(str::to_owned));
    for &size in sizes {
        let footprint = measure(size);
        let numbers = [
            usize::from(size.nodes),
            size.writers as usize,
            footprint.lamport,
            footprint.vector_of_nodes,
            footprint.wall_clock,
            footprint.hybrid,
            footprint.vector_of_clients,
            footprint.dotted,
        ];
        push_row(&mut text, &numbers.map(|number| number.to_string()));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn footprint(nodes: u16, writers: u32) -> Footprint {
        measure(ClusterSize { nodes, writers })
    }

    /// A clock that detects concurrency needs an entry per writer (Charron-Bost 1991).
    #[test]
    fn vectors_grow_with_actors_but_timestamps_do_not() {
        for nodes in [1_u16, 2, 5, 10, 50, 100] {
            let bytes = footprint(nodes, 3);
            // One byte for the length, and one each for the node, disk ID and counter of every entry.
            assert_eq!(bytes.vector_of_nodes, 1 + 3 * usize::from(nodes));
            assert_eq!(bytes.dotted, 3 + bytes.vector_of_nodes);
            assert_eq!(bytes.vector_of_clients, 1 + 2 * 3);
            // A timestamp grows only with its counter, by one byte per factor of 128.
            assert!(bytes.lamport <= 3, "{bytes:?}");
        }
        assert_eq!(footprint(3, 100).vector_of_clients, 1 + 2 * 100);
        assert_eq!(footprint(3, 100).vector_of_nodes, footprint(3, 3).vector_of_nodes);
    }
}
