//! Links, clocks and disks.

use std::collections::BTreeMap;

use anachron_vocabulary::{Endpoint, Ratio};
use anachron_world::{ClockSettings, DiskSettings, Distribution};

use super::check::Check;
use super::latency;
use super::names::{Names, each};
use crate::cluster::defaults;
use crate::path::Path;
use crate::quantity::RatioText;
use crate::regions::Regions;
use crate::written::{self, LatencyText};
use crate::{Cluster, LinkChange, Network};

/// The error for `from` and `to` fields that select nothing.
pub(super) const NO_LINK: &str =
    "no link connects `from` to `to`\nhint: a link connects two different nodes, or a client and a node";

/// How many links one entry of the file may change.
const MOST_LINKS: usize = 100_000;

pub(crate) fn resolve(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    nodes: Vec<String>,
    regions: Regions,
    written: &written::Cluster,
) -> Cluster {
    let network = network(check, &path.field("network"), names, regions, &written.network);
    let mut clocks = vec![ClockSettings::default(); nodes.len()];
    for (name, clock) in &written.clocks {
        let path = path.field("clocks").field(name);
        let drift_ppm = clock.drift_ppm.unwrap_or(0);
        check.between(&path.field("drift_ppm"), drift_ppm, -999_999, 1_000_000);
        let offset = clock.offset.map_or(0, |offset| offset.0);
        if let Some(node) = names.node(check, &path, name) {
            clocks[node.index()] = ClockSettings { offset, drift_ppm };
        }
    }
    let disks = disks(check, &path.field("disk"), names, nodes.len(), &written.disk);
    Cluster { nodes, network, clocks, disks }
}

fn network(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    regions: Regions,
    written: &written::Network,
) -> Network {
    let ratio = |ratio: Option<RatioText>| ratio.map(|ratio| ratio.0);
    let among = LinkChange {
        latency: distribution(written.latency.as_ref()),
        drop: ratio(written.drop),
        duplicate: ratio(written.duplicate),
        reorder: ratio(written.reorder),
        fifo: written.fifo,
    };
    check_change(check, path, &among);
    let clients = LinkChange {
        latency: distribution(written.clients.latency.as_ref()),
        drop: ratio(written.clients.drop),
        duplicate: None,
        reorder: ratio(written.clients.reorder),
        fifo: written.clients.fifo,
    };
    check_change(check, &path.field("clients"), &clients);
    let mut network = Network {
        between_nodes: among.of(&defaults::link()),
        with_clients: clients.of(&defaults::link()),
        regions,
        exceptions: BTreeMap::new(),
    };
    let living: usize = network.regions.members.values().map(Vec::len).sum();
    if !network.regions.round_trips.is_empty() && living.saturating_mul(names.all_nodes().len()) > MOST_LINKS
    {
        let message = format!("too many links between regions (the limit is {MOST_LINKS})");
        check.error(&path.field("round_trips"), message);
    } else {
        network.connect_regions();
    }
    for (index, link) in written.links.iter().enumerate() {
        let path = path.field("links").index(index);
        let change = LinkChange {
            latency: distribution(link.latency.as_ref()),
            drop: ratio(link.drop),
            duplicate: ratio(link.duplicate),
            reorder: ratio(link.reorder),
            fifo: link.fifo,
        };
        check_change(check, &path, &change);
        if change == LinkChange::default() {
            check.form(
                &path,
                "the link override has no settings\nhint: add `latency`, `drop`, `duplicate`, `reorder` or `fifo`",
            );
        }
        let from = names.endpoints(check, &path.field("from"), each(&path.field("from"), &link.from));
        let to = names.endpoints(check, &path.field("to"), each(&path.field("to"), &link.to));
        if from.len().saturating_mul(to.len()) > MOST_LINKS {
            let message = format!(
                "the override matches more than {MOST_LINKS} links\nhint: apply these settings to `cluster.network` instead"
            );
            check.error(&path, message);
            continue;
        }
        let pairs = pairs(&from, &to, link.both_ways);
        if pairs.is_empty() && !from.is_empty() && !to.is_empty() {
            check.error(&path, NO_LINK);
        }
        let node_only = |pair: &(Endpoint, Endpoint)| matches!(pair, (Endpoint::Node(_), Endpoint::Node(_)));
        if change.duplicate.is_some_and(|ratio| ratio != Ratio::ZERO) && !pairs.iter().all(node_only) {
            check.error(&path.field("duplicate"), "client links cannot duplicate messages");
        }
        for pair in pairs {
            let changed = change.of(network.link(pair.0, pair.1));
            network.exceptions.insert(pair, changed);
        }
    }
    network
}

/// There is no link to oneself, and none between two clients.
pub(crate) fn is_link(from: Endpoint, to: Endpoint) -> bool {
    from != to && !matches!((from, to), (Endpoint::Client(_), Endpoint::Client(_)))
}

/// True if there is a link between two sets.
pub(crate) fn any_link(from: &[Endpoint], to: &[Endpoint]) -> bool {
    from.iter().any(|&from| to.iter().any(|&to| is_link(from, to)))
}

/// The links between two sets.
fn pairs(from: &[Endpoint], to: &[Endpoint], both_ways: bool) -> Vec<(Endpoint, Endpoint)> {
    let mut pairs = Vec::new();
    for &from in from {
        for &to in to.iter().filter(|&&to| is_link(from, to)) {
            pairs.push((from, to));
            if both_ways {
                pairs.push((to, from));
            }
        }
    }
    pairs.sort_unstable();
    pairs.dedup();
    pairs
}

fn distribution(written: Option<&LatencyText>) -> Option<Distribution> {
    written.map(|LatencyText(distribution)| distribution.clone())
}

fn check_change(check: &mut Check<'_>, path: &Path, change: &LinkChange) {
    if let Some(latency) = &change.latency {
        latency::check(check, &path.field("latency"), latency);
    }
}

fn disks(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    nodes: usize,
    written: &written::Disk,
) -> Vec<DiskSettings> {
    let mut changed =
        |path: &Path, disk: &DiskSettings, write: Option<&LatencyText>, sync: Option<&LatencyText>| {
            for (field, latency) in [("write", write), ("sync", sync)] {
                if let Some(LatencyText(latency)) = latency {
                    latency::check(check, &path.field(field), latency);
                }
            }
            DiskSettings {
                write: distribution(write).unwrap_or_else(|| disk.write.clone()),
                sync: distribution(sync).unwrap_or_else(|| disk.sync.clone()),
            }
        };
    let common = changed(path, &defaults::disk(), written.write.as_ref(), written.sync.as_ref());
    let special: Vec<(&String, DiskSettings)> = written
        .nodes
        .iter()
        .map(|(name, of)| {
            let path = path.field("nodes").field(name);
            (name, changed(&path, &common, of.write.as_ref(), of.sync.as_ref()))
        })
        .collect();
    let mut disks = vec![common; nodes];
    for (name, disk) in special {
        if let Some(node) = names.node(check, &path.field("nodes").field(name), name) {
            disks[node.index()] = disk;
        }
    }
    disks
}
