//! Regions: who lives where, and how long a message takes from one to another.

use std::collections::{BTreeMap, BTreeSet};

use anachron_vocabulary::VirtualDuration;

use super::check::Check;
use super::latency;
use super::names::{Names, each};
use crate::json::shortened;
use crate::nearest::suggestion_or_all;
use crate::path::Path;
use crate::regions::{PublishedTable, Regions, pair};
use crate::written::{self, LatencyText, RoundTrips};

/// Reads the regions of a cluster, and lets their names stand for those who live there.
pub(crate) fn resolve(
    check: &mut Check<'_>,
    path: &Path,
    names: &mut Names,
    written: &written::Cluster,
) -> Regions {
    let mut regions = Regions::default();
    let before = check.count();
    let place = path.field("regions");
    let mut placed = BTreeSet::new();
    for (name, who) in &written.regions {
        let place = place.field(name);
        let mut members = names.endpoints(check, &place, each(&place, who));
        if let Some(twice) = members.iter().find(|end| placed.contains(*end)) {
            check.error(&place, format!("`{}` is already in another region", names.name(*twice)));
        }
        placed.extend(members.iter().copied());
        members.sort_unstable();
        regions.members.insert(name.clone(), members);
    }
    for (name, members) in &regions.members {
        names.add(check, &place.field(name), name, members.clone());
    }
    if !regions.members.is_empty()
        && check.count() == before
        && let Some(homeless) = names.everybody().find(|end| !placed.contains(end))
    {
        check.error(
            &place,
            format!(
                "`{}` is not in any region\nhint: assign every node and client to a region",
                names.name(homeless)
            ),
        );
    }
    round_trips(check, &path.field("network"), &mut regions, &written.network);
    regions
}

fn round_trips(check: &mut Check<'_>, path: &Path, regions: &mut Regions, written: &written::Network) {
    let place = path.field("round_trips");
    if let Some(LatencyText(jitter)) = &written.jitter {
        latency::check(check, &path.field("jitter"), jitter);
        if written.round_trips.is_none() {
            check.error(&path.field("jitter"), "`jitter` requires `round_trips`");
        }
        regions.jitter = Some(jitter.clone());
    }
    let Some(trips) = &written.round_trips else { return };
    let before = check.count();
    if regions.members.len() < 2 {
        check.error(
            &place,
            "`round_trips` requires at least two regions\nhint: define them in `cluster.regions`",
        );
    }
    regions.round_trips = match trips {
        RoundTrips::Published(name) => {
            regions.published = Some(name.clone());
            published(check, &place, regions, name)
        }
        RoundTrips::Own(table) => own(check, &place, regions, table),
    };
    if check.count() > before {
        regions.round_trips.clear();
        return;
    }
    let missing = pairs(regions).into_iter().find(|pair| !regions.round_trips.contains_key(pair));
    if let Some((one, other)) = missing {
        check.error(&place, format!("missing round-trip time between `{one}` and `{other}`"));
    }
}

/// Every two regions.
fn pairs(regions: &Regions) -> Vec<(String, String)> {
    let names: Vec<&String> = regions.members.keys().collect();
    let numbers = (0..names.len()).flat_map(|at| (at + 1..names.len()).map(move |other| (at, other)));
    numbers.map(|(one, other)| pair(names[one], names[other])).collect()
}

type Trips = BTreeMap<(String, String), VirtualDuration>;

fn published(check: &mut Check<'_>, place: &Path, regions: &Regions, name: &str) -> Trips {
    let tables = PublishedTable::all();
    let Some(table) = tables.iter().find(|table| table.name == name) else {
        let near = suggestion_or_all(name, tables.iter().map(|table| &*table.name));
        check.error(place, format!("unknown round-trip table `{}`{near}", shortened(name)));
        return Trips::new();
    };
    for region in regions.members.keys().filter(|region| !table.regions.contains_key(*region)) {
        let near = suggestion_or_all(region, table.regions.keys().map(|region| &**region));
        check.error(place, format!("table `{name}` has no region `{}`{near}", shortened(region)));
    }
    let trip = |pair: (String, String)| table.round_trip(&pair.0, &pair.1).map(|trip| (pair, trip));
    pairs(regions).into_iter().filter_map(trip).collect()
}

fn own(check: &mut Check<'_>, place: &Path, regions: &Regions, table: &written::OwnRoundTrips) -> Trips {
    let mut trips = Trips::new();
    let mut known = |path: &Path, name: &String| {
        if !regions.members.contains_key(name) {
            let near = suggestion_or_all(name, regions.members.keys().map(|region| &**region));
            check.error(path, format!("unknown region `{}`{near}", shortened(name)));
        }
    };
    let mut found = Vec::new();
    for (one, others) in table {
        let place = place.field(one);
        known(&place, one);
        for (other, trip) in others {
            let place = place.field(other);
            known(&place, other);
            found.push((place, pair(one, other), trip.0));
        }
    }
    for (place, pair, trip) in found {
        if pair.0 == pair.1 {
            let why = "a round-trip time requires two different regions\nhint: `cluster.network.latency` applies within a region";
            check.error(&place, why);
        } else if trips.contains_key(&pair) {
            check.error(
                &place,
                "duplicate round-trip time\nhint: specify each pair of regions once, in either direction",
            );
        }
        trips.insert(pair, trip);
    }
    trips
}
