//! Regions: the placement of nodes and clients, and the latencies between regions.
//!
//! A [`PublishedTable`] contains round-trip times measured by third parties, from `round-trips.json`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use anachron_environment::{Distribution, Link};
use anachron_vocabulary::{Endpoint, VirtualDuration};
use serde::Deserialize;

use crate::Network;
use crate::quantity::DurationText;
use crate::resolve::is_link;

/// The regions of a cluster.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Regions {
    /// The members of each region, by region name. Nodes precede clients, and both are sorted by ID. Regions
    /// do not overlap.
    pub members: BTreeMap<String, Vec<Endpoint>>,
    /// The name of the [`PublishedTable`] that the round-trip times come from, if any.
    pub published: Option<String>,
    /// The round-trip time for each pair of regions. The two names in a key are sorted.
    pub round_trips: BTreeMap<(String, String), VirtualDuration>,
    /// The delay added to half the round-trip time for each message between regions.
    pub jitter: Option<Distribution>,
}

impl Regions {
    /// Maps each member through `mapping`. Removes the members that map to `None`, any regions left empty, and
    /// the round-trip times of those regions. If no round-trip times remain, clears `published` and `jitter`.
    pub fn map_members(&mut self, mapping: &dyn Fn(Endpoint) -> Option<Endpoint>) {
        for members in self.members.values_mut() {
            *members = members.iter().filter_map(|&endpoint| mapping(endpoint)).collect();
        }
        self.members.retain(|_, members| !members.is_empty());
        let remains = |name: &String| self.members.contains_key(name);
        self.round_trips.retain(|(first, second), _| remains(first) && remains(second));
        if self.round_trips.is_empty() {
            (self.published, self.jitter) = (None, None);
        }
    }

    /// Returns every directed link between regions that have a round-trip time, with its one-way latency.
    fn links(&self) -> Vec<((Endpoint, Endpoint), Distribution)> {
        let mut links = Vec::new();
        for ((first, second), rtt) in &self.round_trips {
            let half = VirtualDuration(rtt.0 / 2);
            let latency = match &self.jitter {
                None => Distribution::Constant(half),
                Some(jitter) => Distribution::Shifted { by: half, rest: Box::new(jitter.clone()) },
            };
            for &from in &self.members[first] {
                for &to in self.members[second].iter().filter(|&&to| is_link(from, to)) {
                    links.extend([((from, to), latency.clone()), ((to, from), latency.clone())]);
                }
            }
        }
        links
    }
}

impl Network {
    /// Sets the latency of the links between regions, leaving their other settings unchanged.
    pub(crate) fn apply_region_latencies(&mut self) {
        for ((from, to), latency) in self.regions.links() {
            let link = Link { latency, ..self.link(from, to).clone() };
            self.exceptions.insert((from, to), link);
        }
    }

    /// Returns this network without link overrides other than those that its regions imply.
    pub(crate) fn without_overrides(&self) -> Self {
        let mut network = Self { exceptions: BTreeMap::new(), ..self.clone() };
        network.apply_region_latencies();
        network
    }
}

/// Returns the sorted key for a pair of regions.
pub(crate) fn pair_key(first: &str, second: &str) -> (String, String) {
    (first.min(second).to_owned(), first.max(second).to_owned())
}

/// A published table of measured round-trip times between regions.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PublishedTable {
    /// The name by which a scenario's `round_trips` field selects this table.
    pub name: String,
    /// A description of the measurements, including their date.
    pub says: String,
    /// The publication that the measurements come from.
    pub source: String,
    /// The regions in the table and their locations.
    pub regions: serde_json::Map<String, serde_json::Value>,
    round_trips: BTreeMap<String, BTreeMap<String, DurationText>>,
}

static TABLES: LazyLock<Vec<PublishedTable>> = LazyLock::new(|| {
    let text = include_str!("round-trips.json");
    serde_json::from_str(text).expect("the embedded tables are valid")
});

impl PublishedTable {
    /// Returns all built-in tables.
    pub fn all() -> &'static [Self] {
        &TABLES
    }

    /// Returns the round-trip time between two regions, given in either order.
    pub fn round_trip(&self, first: &str, second: &str) -> Option<VirtualDuration> {
        let lookup = |from: &str, to: &str| self.round_trips.get(from)?.get(to);
        lookup(first, second).or_else(|| lookup(second, first)).map(|rtt| rtt.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn published_tables_list_each_pair_once() {
        for table in PublishedTable::all() {
            let names: Vec<&String> = table.regions.keys().collect();
            for (index, first) in names.iter().enumerate() {
                for second in &names[index + 1..] {
                    let rtt = table
                        .round_trip(first, second)
                        .unwrap_or_else(|| panic!("{first} has no round-trip time to {second}"));
                    assert!(VirtualDuration::millis(1) < rtt && rtt < VirtualDuration::secs(1));
                }
            }
            let pairs: usize = table.round_trips.values().map(BTreeMap::len).sum();
            assert_eq!(pairs, names.len() * (names.len() - 1) / 2);
        }
    }
}
