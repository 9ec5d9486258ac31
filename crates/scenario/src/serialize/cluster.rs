//! Serializes nodes, regions, links, clocks and disks, omitting defaults.

use anachron_environment::{ClockSettings, DiskSettings, FaultPlan, Link};
use anachron_sorted::SortedMap;
use anachron_vocabulary::Endpoint;
use serde_json::{Value as Json, json};

use super::Object;
use super::names::Names;
use super::quantity::{distribution, duration, ratio, signed};
use crate::cluster::defaults;
use crate::{Cluster, Network, Regions};

pub(crate) fn to_json(cluster: &Cluster, random_faults: &FaultPlan, names: &Names<'_>) -> Json {
    let is_numbered =
        cluster.nodes.iter().enumerate().all(|(index, name)| *name == format!("n{}", index + 1));
    let nodes = if is_numbered { json!(cluster.nodes.len()) } else { json!(cluster.nodes) };
    let network = network(&cluster.network, names);
    let regions = &cluster.network.regions.members;
    let regions = regions
        .iter()
        .fold(Object::default(), |object, (name, members)| object.with(name, names.endpoints(members)));
    let mut clocks = Object::default();
    for (name, clock) in cluster.nodes.iter().zip(&cluster.clocks) {
        if *clock != ClockSettings::default() {
            clocks = clocks.with(name, clock_settings(*clock));
        }
    }
    let disk = disks(&cluster.disks, &cluster.nodes);
    Object::default()
        .with("nodes", nodes)
        .with_unless(regions.is_empty(), "regions", regions)
        .with_unless(network.is_empty(), "network", network)
        .with_unless(clocks.is_empty(), "clocks", clocks)
        .with_some("clock_skew", random_faults.clock_skew().map(duration))
        .with_some("clock_drift_ppm", random_faults.clock_drift_ppm())
        .with_unless(disk.is_empty(), "disk", disk)
        .into()
}

fn clock_settings(clock: ClockSettings) -> Json {
    Object::default()
        .with_unless(clock.offset == 0, "offset", signed(clock.offset))
        .with_unless(clock.drift_ppm == 0, "drift_ppm", clock.drift_ppm)
        .into()
}

fn network(network: &Network, names: &Names<'_>) -> Object {
    let clients = link_diff(&network.with_clients, &defaults::link());
    let links = link_overrides(network, names);
    link_diff(&network.between_nodes, &defaults::link())
        .with_some("round_trips", round_trips(&network.regions))
        .with_some("jitter", network.regions.jitter.as_ref().map(distribution))
        .with_unless(clients.is_empty(), "clients", clients)
        .with_unless(links.is_empty(), "links", links)
}

fn round_trips(regions: &Regions) -> Option<Json> {
    if let Some(name) = &regions.published {
        return Some(json!(name));
    }
    let mut table = json!({});
    for ((first, second), rtt) in &regions.round_trips {
        table[first][second] = json!(duration(*rtt));
    }
    (!regions.round_trips.is_empty()).then_some(table)
}

/// Returns the settings in which `link` differs from `base`.
fn link_diff(link: &Link, base: &Link) -> Object {
    Object::default()
        .with_unless(link.latency == base.latency, "latency", distribution(&link.latency))
        .with_unless(link.drop == base.drop, "drop", ratio(link.drop))
        .with_unless(link.duplicate == base.duplicate, "duplicate", ratio(link.duplicate))
        .with_unless(link.reorder == base.reorder, "reorder", ratio(link.reorder))
        .with_unless(link.fifo == base.fifo, "fifo", link.fifo)
}

/// Serializes the link overrides, merging those with the same sender and settings.
fn link_overrides(network: &Network, names: &Names<'_>) -> Vec<Json> {
    let base = network.without_overrides();
    let changes: SortedMap<(Endpoint, Endpoint), Json> = network
        .exceptions
        .iter()
        .filter(|(pair, link)| base.exceptions.get(pair) != Some(link))
        .map(|(&(from, to), link)| {
            let mut change = link_diff(link, base.link(from, to));
            if change.is_empty() {
                change = change.with("latency", distribution(&link.latency));
            }
            ((from, to), change.into())
        })
        .collect();
    let mut remaining = changes.clone();
    let mut entries = Vec::new();
    for (&(from, to), change) in &changes {
        if !remaining.contains_key(&(from, to)) {
            continue;
        }
        let is_same = |pair: &(Endpoint, Endpoint)| remaining.get(pair) == Some(change);
        let both_ways = is_same(&(to, from));
        let receivers: Vec<Endpoint> = remaining
            .keys()
            .filter(|pair| pair.0 == from && is_same(pair) && is_same(&(pair.1, from)) == both_ways)
            .map(|pair| pair.1)
            .collect();
        for &to in &receivers {
            remaining.remove(&(from, to));
            if both_ways {
                remaining.remove(&(to, from));
            }
        }
        let mut entry = Object::default()
            .with("from", names.endpoint(from))
            .with("to", names.endpoints(&receivers))
            .with_unless(!both_ways, "both_ways", true);
        if let Json::Object(change) = change {
            entry.0.extend(change.clone());
        }
        entries.push(entry.into());
    }
    entries
}

/// Serializes the most common disk settings, and an override for each node that differs.
fn disks(disks: &[DiskSettings], nodes: &[String]) -> Object {
    let occurrences = |disk: &DiskSettings| disks.iter().filter(|other| *other == disk).count();
    let Some(common) = disks.iter().rev().max_by_key(|disk| occurrences(disk)) else {
        return Object::default();
    };
    let mut overrides = Object::default();
    for (name, node_disk) in nodes.iter().zip(disks).filter(|(_, node_disk)| *node_disk != common) {
        overrides = overrides.with(name, disk_diff(node_disk, common));
    }
    disk_diff(common, &defaults::disk()).with_unless(overrides.is_empty(), "nodes", overrides)
}

/// Returns the settings in which `disk` differs from `base`.
fn disk_diff(disk: &DiskSettings, base: &DiskSettings) -> Object {
    Object::default().with_unless(disk.write == base.write, "write", distribution(&disk.write)).with_unless(
        disk.sync == base.sync,
        "sync",
        distribution(&disk.sync),
    )
}
