//! Resolves the cluster's links, clocks and disks.

use std::collections::BTreeMap;

use anachron_environment::{ClockSettings, DiskSettings, Distribution};
use anachron_vocabulary::{Diagnostic, Endpoint, Ratio};

use super::context::Context;
use super::latency;
use super::names::{Names, with_paths};
use crate::cluster::defaults;
use crate::path::Path;
use crate::quantity::RatioText;
use crate::raw::{self, LatencyText};
use crate::regions::Regions;
use crate::{Cluster, LinkChange, Network};

/// The error for `from` and `to` endpoints that no link connects.
pub(super) fn no_link() -> Diagnostic {
    Diagnostic::new("no link connects `from` to `to`")
        .with_hint("a link connects two different nodes, or a client and a node")
}

/// The maximum number of sender and receiver pairs in one link override. It also limits the number of region
/// members times the number of nodes, if `round_trips` is set.
const MAX_LINKS: usize = 100_000;

pub(crate) fn resolve(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    nodes: Vec<String>,
    regions: Regions,
    raw: &raw::Cluster,
) -> Cluster {
    let network = resolve_network(cx, &path.field("network"), names, regions, &raw.network);
    let mut clocks = vec![ClockSettings::default(); nodes.len()];
    for (name, clock) in &raw.clocks {
        let path = path.field("clocks").field(name);
        let drift_ppm = clock.drift_ppm.unwrap_or(0);
        cx.check_range(&path.field("drift_ppm"), drift_ppm, -999_999, 1_000_000);
        let offset = clock.offset.map_or(0, |offset| offset.0);
        if let Some(node) = names.node(cx, &path, name) {
            clocks[node.index()] = ClockSettings { offset, drift_ppm };
        }
    }
    let disks = resolve_disks(cx, &path.field("disk"), names, nodes.len(), &raw.disk);
    Cluster { nodes, network, clocks, disks }
}

/// Adds a random delay to a fixed latency. A plain duration is the upper bound of a uniform delay.
fn add_jitter(cx: &mut Context<'_>, path: &Path, latency: &mut Distribution, jitter: &Distribution) {
    let Distribution::Constant(base) = *latency else {
        cx.error(
            path,
            Diagnostic::new("`jitter` requires a fixed `latency`")
                .with_hint("remove `jitter`, since the latency already varies"),
        );
        return;
    };
    *latency = match jitter {
        Distribution::Constant(max) => Distribution::Uniform { low: base, high: base + *max },
        other => Distribution::Shifted { by: base, rest: Box::new(other.clone()) },
    };
}

fn resolve_network(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    regions: Regions,
    raw: &raw::Network,
) -> Network {
    let ratio = |ratio: Option<RatioText>| ratio.map(|ratio| ratio.0);
    let node_links = LinkChange {
        latency: distribution(raw.latency.as_ref()),
        drop: ratio(raw.drop),
        duplicate: ratio(raw.duplicate),
        reorder: ratio(raw.reorder),
        fifo: raw.fifo,
    };
    check_link_latency(cx, path, &node_links);
    let client_links = LinkChange {
        latency: distribution(raw.clients.latency.as_ref()),
        drop: ratio(raw.clients.drop),
        duplicate: None,
        reorder: ratio(raw.clients.reorder),
        fifo: raw.clients.fifo,
    };
    check_link_latency(cx, &path.field("clients"), &client_links);
    let mut network = Network {
        between_nodes: node_links.apply(&defaults::link()),
        with_clients: client_links.apply(&defaults::link()),
        regions,
        exceptions: BTreeMap::new(),
    };
    if let (Some(LatencyText(jitter)), None) = (&raw.jitter, &raw.round_trips) {
        add_jitter(cx, &path.field("jitter"), &mut network.between_nodes.latency, jitter);
    }
    let member_count: usize = network.regions.members.values().map(Vec::len).sum();
    if !network.regions.round_trips.is_empty()
        && member_count.saturating_mul(names.all_nodes().len()) > MAX_LINKS
    {
        let message = format!("too many links between regions (the limit is {MAX_LINKS})");
        cx.error(&path.field("round_trips"), message);
    } else {
        network.apply_region_latencies();
    }
    for (index, link) in raw.links.iter().enumerate() {
        let path = path.field("links").index(index);
        let change = LinkChange {
            latency: distribution(link.latency.as_ref()),
            drop: ratio(link.drop),
            duplicate: ratio(link.duplicate),
            reorder: ratio(link.reorder),
            fifo: link.fifo,
        };
        check_link_latency(cx, &path, &change);
        if change == LinkChange::default() {
            cx.schema_error(
                &path,
                Diagnostic::new("the link override has no settings")
                    .with_hint("add `latency`, `drop`, `duplicate`, `reorder` or `fifo`"),
            );
        }
        let from = names.endpoints(cx, &path.field("from"), with_paths(&path.field("from"), &link.from));
        let to = names.endpoints(cx, &path.field("to"), with_paths(&path.field("to"), &link.to));
        if from.len().saturating_mul(to.len()) > MAX_LINKS {
            let message = Diagnostic::new(format!("the override matches more than {MAX_LINKS} links"))
                .with_hint("apply these settings to `cluster.network` instead");
            cx.error(&path, message);
            continue;
        }
        let pairs = link_pairs(&from, &to, link.both_ways);
        if pairs.is_empty() && !from.is_empty() && !to.is_empty() {
            cx.error(&path, no_link());
        }
        let node_only = |pair: &(Endpoint, Endpoint)| matches!(pair, (Endpoint::Node(_), Endpoint::Node(_)));
        if change.duplicate.is_some_and(|ratio| ratio != Ratio::ZERO) && !pairs.iter().all(node_only) {
            cx.error(&path.field("duplicate"), "client links cannot duplicate messages");
        }
        for pair in pairs {
            let changed = change.apply(network.link(pair.0, pair.1));
            network.exceptions.insert(pair, changed);
        }
    }
    network
}

/// Returns whether a link exists between two endpoints: they must differ and must not both be clients.
pub(crate) fn is_link(from: Endpoint, to: Endpoint) -> bool {
    from != to && !matches!((from, to), (Endpoint::Client(_), Endpoint::Client(_)))
}

/// Returns whether any link connects the two sets.
pub(crate) fn any_link(from: &[Endpoint], to: &[Endpoint]) -> bool {
    from.iter().any(|&from| to.iter().any(|&to| is_link(from, to)))
}

/// Returns the links between two sets, sorted and without duplicates.
fn link_pairs(from: &[Endpoint], to: &[Endpoint], both_ways: bool) -> Vec<(Endpoint, Endpoint)> {
    let mut pairs = Vec::new();
    for &from in from {
        for &to in to.iter().filter(|&&to| is_link(from, to)) {
            pairs.push((from, to));
            if both_ways {
                pairs.push((to, from));
            }
        }
    }
    anachron_sorted::ascending(&mut pairs);
    pairs.dedup();
    pairs
}

fn distribution(raw: Option<&LatencyText>) -> Option<Distribution> {
    raw.map(|LatencyText(distribution)| distribution.clone())
}

fn check_link_latency(cx: &mut Context<'_>, path: &Path, change: &LinkChange) {
    if let Some(latency) = &change.latency {
        latency::validate(cx, &path.field("latency"), latency);
    }
}

/// Validates a latency that the file gives, and puts it in place of `target`.
fn override_latency(cx: &mut Context<'_>, path: &Path, target: &mut Distribution, raw: Option<&LatencyText>) {
    if let Some(LatencyText(latency)) = raw {
        latency::validate(cx, path, latency);
        target.clone_from(latency);
    }
}

fn resolve_disks(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    nodes: usize,
    raw: &raw::Disk,
) -> Vec<DiskSettings> {
    let mut common = defaults::disk();
    override_latency(cx, &path.field("write"), &mut common.write, raw.write.as_ref());
    override_latency(cx, &path.field("sync"), &mut common.sync, raw.sync.as_ref());

    let mut disks = vec![common.clone(); nodes];
    for (name, raw) in &raw.nodes {
        let path = path.field("nodes").field(name);
        let mut disk = common.clone();
        override_latency(cx, &path.field("write"), &mut disk.write, raw.write.as_ref());
        override_latency(cx, &path.field("sync"), &mut disk.sync, raw.sync.as_ref());
        if let Some(node) = names.node(cx, &path, name) {
            disks[node.index()] = disk;
        }
    }
    disks
}
