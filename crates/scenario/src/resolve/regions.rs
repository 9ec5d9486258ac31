//! Resolves regions and the round-trip times between them.

use std::collections::BTreeMap;

use anachron_sorted::SortedSet;
use anachron_vocabulary::{Diagnostic, VirtualDuration};

use super::context::Context;
use super::latency;
use super::names::{Names, with_paths};
use crate::json::excerpt;
use crate::path::Path;
use crate::raw::{self, LatencyText, RoundTrips};
use crate::regions::{PublishedTable, Regions, pair_key};
use crate::suggest::choice_hint;

/// Resolves the cluster's regions and binds each region's name to its members.
pub(crate) fn resolve(cx: &mut Context<'_>, path: &Path, names: &mut Names, raw: &raw::Cluster) -> Regions {
    let mut regions = Regions::default();
    let initial_errors = cx.error_count();
    let regions_path = path.field("regions");
    let mut assigned = SortedSet::new();
    for (name, member_names) in &raw.regions {
        let region_path = regions_path.field(name);
        let mut members = names.endpoints(cx, &region_path, with_paths(&region_path, member_names));
        if let Some(duplicate) = members.iter().find(|endpoint| assigned.contains(*endpoint)) {
            cx.error(&region_path, format!("`{}` is already in another region", names.name(*duplicate)));
        }
        assigned.extend(members.iter().copied());
        anachron_sorted::ascending(&mut members);
        regions.members.insert(name.clone(), members);
    }
    for (name, members) in &regions.members {
        names.add(cx, &regions_path.field(name), name, members.clone());
    }
    if !regions.members.is_empty()
        && cx.error_count() == initial_errors
        && let Some(unassigned) = names.all_endpoints().find(|endpoint| !assigned.contains(endpoint))
    {
        cx.error(
            &regions_path,
            Diagnostic::new(format!("`{}` is not in any region", names.name(unassigned)))
                .with_hint("assign every node and client to a region"),
        );
    }
    resolve_round_trips(cx, &path.field("network"), &mut regions, &raw.network);
    regions
}

fn resolve_round_trips(cx: &mut Context<'_>, path: &Path, regions: &mut Regions, raw: &raw::Network) {
    let table_path = path.field("round_trips");
    if let Some(LatencyText(jitter)) = &raw.jitter {
        latency::validate(cx, &path.field("jitter"), jitter);
        if raw.round_trips.is_some() {
            regions.jitter = Some(jitter.clone());
        }
    }
    let Some(table) = &raw.round_trips else { return };
    let initial_errors = cx.error_count();
    if regions.members.len() < 2 {
        cx.error(
            &table_path,
            Diagnostic::new("`round_trips` requires at least two regions")
                .with_hint("define them in `cluster.regions`"),
        );
    }
    regions.round_trips = match table {
        RoundTrips::Published(name) => {
            regions.published = Some(name.clone());
            published_table(cx, &table_path, regions, name)
        }
        RoundTrips::Custom(table) => custom_table(cx, &table_path, regions, table),
    };
    if cx.error_count() > initial_errors {
        regions.round_trips.clear();
        return;
    }
    let missing = pairs(regions).into_iter().find(|pair| !regions.round_trips.contains_key(pair));
    if let Some((first, second)) = missing {
        cx.error(&table_path, format!("missing round-trip time between `{first}` and `{second}`"));
    }
}

/// Returns all pairs of distinct regions.
fn pairs(regions: &Regions) -> Vec<(String, String)> {
    let names: Vec<&String> = regions.members.keys().collect();
    let indices =
        (0..names.len()).flat_map(|first| (first + 1..names.len()).map(move |second| (first, second)));
    indices.map(|(first, second)| pair_key(names[first], names[second])).collect()
}

type RttTable = BTreeMap<(String, String), VirtualDuration>;

fn published_table(cx: &mut Context<'_>, path: &Path, regions: &Regions, name: &str) -> RttTable {
    let tables = PublishedTable::all();
    let Some(table) = tables.iter().find(|table| table.name == name) else {
        let hint = choice_hint(name, tables.iter().map(|table| &*table.name));
        cx.error(
            path,
            Diagnostic::new(format!("unknown round-trip table `{}`", excerpt(name))).with_hints(hint),
        );
        return RttTable::new();
    };
    for region in regions.members.keys().filter(|region| !table.regions.contains_key(*region)) {
        let hint = choice_hint(region, table.regions.keys().map(|region| &**region));
        cx.error(
            path,
            Diagnostic::new(format!("table `{name}` has no region `{}`", excerpt(region))).with_hints(hint),
        );
    }
    let rtt = |pair: (String, String)| table.round_trip(&pair.0, &pair.1).map(|rtt| (pair, rtt));
    pairs(regions).into_iter().filter_map(rtt).collect()
}

fn custom_table(
    cx: &mut Context<'_>,
    path: &Path,
    regions: &Regions,
    table: &raw::CustomRoundTrips,
) -> RttTable {
    let mut rtts = RttTable::new();
    for (first, others) in table {
        let path = path.field(first);
        check_region(cx, &path, regions, first);
        for (second, rtt) in others {
            let path = path.field(second);
            check_region(cx, &path, regions, second);

            let is_duplicate = rtts.insert(pair_key(first, second), rtt.0).is_some();
            if first == second {
                let message = Diagnostic::new("a round-trip time requires two different regions")
                    .with_hint("`cluster.network.latency` applies within a region");
                cx.error(&path, message);
            } else if is_duplicate {
                let message = Diagnostic::new("duplicate round-trip time")
                    .with_hint("specify each pair of regions once, in either direction");
                cx.error(&path, message);
            }
        }
    }
    rtts
}

fn check_region(cx: &mut Context<'_>, path: &Path, regions: &Regions, name: &str) {
    if !regions.members.contains_key(name) {
        let hint = choice_hint(name, regions.members.keys().map(|region| &**region));
        cx.error(path, Diagnostic::new(format!("unknown region `{}`", excerpt(name))).with_hints(hint));
    }
}
