//! The cluster's configuration in the absence of faults: nodes, links, clocks and disks.

use std::collections::BTreeMap;

use anachron_environment::{
    AfterTimeout, ClientPlan, ClockSettings, DiskSettings, Distribution, Link, NodeChoice, Retry, Workload,
};
use anachron_vocabulary::{Endpoint, NodeId, Ratio};

use crate::regions::Regions;
use crate::resolve::client::{DEFAULT_ATTEMPTS, DEFAULT_BACKOFF, DEFAULT_TIMEOUT};

/// The nodes of a scenario, with their network, clocks and disks.
#[derive(Clone, PartialEq, Debug)]
pub struct Cluster {
    /// The nodes' names, by [`NodeId`]. Never empty.
    pub nodes: Vec<String>,
    /// The links among nodes and between clients and nodes.
    pub network: Network,
    /// Each node's clocks, by [`NodeId`].
    pub clocks: Vec<ClockSettings>,
    /// Each node's disk, by [`NodeId`].
    pub disks: Vec<DiskSettings>,
}

/// All directed links. Clients have links to nodes only, not to each other.
#[derive(Clone, PartialEq, Debug)]
pub struct Network {
    /// The link between two nodes, unless [`exceptions`](Self::exceptions) overrides it.
    pub between_nodes: Link,
    /// The link between a client and a node, in either direction, unless [`exceptions`](Self::exceptions)
    /// overrides it. It never duplicates messages, because a request models one library call over one
    /// connection.
    pub with_clients: Link,
    /// The regions, their members and the latencies between them.
    pub regions: Regions,
    /// Links that differ from the defaults, by sender and receiver. Includes the links between regions.
    pub exceptions: BTreeMap<(Endpoint, Endpoint), Link>,
}

impl Cluster {
    /// Creates a cluster of nodes named `n1`, `n2`, …, with default links, clocks and disks.
    pub fn with_nodes(nodes: usize) -> Self {
        Self {
            nodes: (1..=nodes).map(|number| format!("n{number}")).collect(),
            network: Network {
                between_nodes: defaults::link(),
                with_clients: defaults::link(),
                regions: Regions::default(),
                exceptions: BTreeMap::new(),
            },
            clocks: vec![ClockSettings::default(); nodes],
            disks: vec![defaults::disk(); nodes],
        }
    }

    /// Creates a client of this cluster with default settings: it sends requests to the leader, times out
    /// after 100 ms, and does not retry after a timeout.
    pub fn client(&self, name: &str, workload: Workload) -> ClientPlan {
        ClientPlan {
            name: name.to_owned(),
            workload,
            choice: NodeChoice::Leader((0..self.nodes.len()).map(NodeId::from_index).collect()),
            timeout: DEFAULT_TIMEOUT,
            retry: Retry {
                attempts: DEFAULT_ATTEMPTS,
                backoff: DEFAULT_BACKOFF,
                backoff_multiplier: None,
                max_backoff: None,
                after_timeout: AfterTimeout::GiveUp,
                lock_retry_interval: None,
                deadline: None,
            },
        }
    }
}

impl Network {
    /// Returns the directed link between two endpoints.
    pub fn link(&self, from: Endpoint, to: Endpoint) -> &Link {
        self.exceptions.get(&(from, to)).unwrap_or(match (from, to) {
            (Endpoint::Node(_), Endpoint::Node(_)) => &self.between_nodes,
            _ => &self.with_clients,
        })
    }
}

/// Overrides for the settings of a link. `None` leaves a setting unchanged.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct LinkChange {
    /// See [`Link::latency`].
    pub latency: Option<Distribution>,
    /// See [`Link::drop`].
    pub drop: Option<Ratio>,
    /// See [`Link::duplicate`].
    pub duplicate: Option<Ratio>,
    /// See [`Link::reorder`].
    pub reorder: Option<Ratio>,
    /// See [`Link::fifo`].
    pub fifo: Option<bool>,
}

impl LinkChange {
    /// Returns a copy of `link` with the overrides applied.
    #[must_use]
    pub fn apply(&self, link: &Link) -> Link {
        Link {
            latency: self.latency.clone().unwrap_or_else(|| link.latency.clone()),
            drop: self.drop.unwrap_or(link.drop),
            duplicate: self.duplicate.unwrap_or(link.duplicate),
            reorder: self.reorder.unwrap_or(link.reorder),
            fifo: self.fifo.unwrap_or(link.fifo),
        }
    }
}

/// Defaults for the cluster settings that a file omits.
pub(crate) mod defaults {
    use anachron_vocabulary::VirtualDuration;

    use super::{DiskSettings, Distribution, Link};

    pub(crate) const NODES: u16 = 3;

    /// A reliable FIFO link with a one-way latency of 2 ms.
    pub(crate) fn link() -> Link {
        Link { fifo: true, ..Link::reliable(Distribution::Constant(VirtualDuration::millis(2))) }
    }

    /// A disk whose sync latency is nonzero, but too small to show on a millisecond timeline.
    pub(crate) fn disk() -> DiskSettings {
        DiskSettings { write: Distribution::ZERO, sync: Distribution::Constant(VirtualDuration::micros(100)) }
    }
}
