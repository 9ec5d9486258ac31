//! The prefixes of a metric's name, `[WINDOW:][GROUP:]METRIC`, which restrict it to some of the time and operations.

use std::ops::Range;

use anachron_findings::metrics::{split_window, window_length};
use anachron_vocabulary::{ClientId, Endpoint, NodeId};

use super::observed::MeasuredOperation;
use crate::Experiment;

/// The largest number of windows that `every-DURATION:` may stand for.
pub(super) const MAX_WINDOWS: u64 = 1000;

/// A subset of the operations.
#[derive(Clone, PartialEq)]
pub(super) enum Group {
    All,
    /// The operations of these clients, which are sorted.
    Clients(Vec<ClientId>),
    Node(NodeId),
    /// The read-only operations.
    Reads,
    /// All other operations.
    Writes,
}

impl Group {
    /// Finds the client, node or region with this name, in that order, or else `reads`, `writes` or the streams of a client.
    fn find(experiment: &Experiment, name: &str) -> Option<Self> {
        let clients = |matches: &dyn Fn(ClientId, &str) -> bool| {
            let all = (0..).map(ClientId).zip(&experiment.world.clients);
            all.filter_map(|(id, client)| matches(id, &client.name).then_some(id)).collect::<Vec<_>>()
        };
        let unless_empty = |ids: Vec<ClientId>| (!ids.is_empty()).then_some(Self::Clients(ids));
        let node =
            || Some(Self::Node(NodeId::from_index(experiment.nodes.iter().position(|node| node == name)?)));
        let region = || {
            let members = experiment.regions.get(name)?;
            Some(Self::Clients(clients(&|id, _| members.contains(&Endpoint::Client(id)))))
        };
        let other = || match name {
            "reads" => Some(Self::Reads),
            "writes" => Some(Self::Writes),
            _ => unless_empty(clients(&|_, client| without_stream(client) == name)),
        };
        unless_empty(clients(&|_, client| client == name)).or_else(node).or_else(region).or_else(other)
    }

    /// Returns whether the group has all operations of a client.
    pub(super) fn has_client(&self, client: ClientId) -> bool {
        match self {
            Self::All => true,
            Self::Clients(clients) => clients.binary_search(&client).is_ok(),
            Self::Node(_) | Self::Reads | Self::Writes => false,
        }
    }

    pub(super) fn contains(&self, operation: &MeasuredOperation<'_>) -> bool {
        match self {
            Self::All | Self::Clients(_) => self.has_client(operation.record.client),
            Self::Node(node) => operation.node == Some(*node),
            Self::Reads => operation.record.operation.is_read(),
            Self::Writes => !operation.record.operation.is_read(),
        }
    }
}

fn without_stream(client: &str) -> &str {
    client.rsplit_once('.').map_or(client, |(name, _)| name)
}

/// The operations and the time that a prefix selects.
pub(super) struct Scope {
    pub group: Group,
    pub window: Option<Range<u64>>,
}

impl Scope {
    /// Parses a prefix, which is empty or ends with a colon.
    pub(super) fn find(experiment: &Experiment, prefix: &str) -> Option<Self> {
        let (window, rest) = split_window(prefix).unzip();
        let group = match rest.unwrap_or(prefix).strip_suffix(':') {
            Some(name) => Group::find(experiment, name)?,
            None => Group::All,
        };
        Some(Self { group, window })
    }
}

/// Expands `regions:latency` into one metric name per region, and likewise for `clients:`, `nodes:` and `every-DURATION:`.
pub fn expand_groups(experiment: &Experiment, wanted: &[String]) -> Vec<String> {
    wanted.iter().flat_map(|name| expand(experiment, name)).collect()
}

fn expand(experiment: &Experiment, name: &str) -> Vec<String> {
    let Some((prefix, rest)) = name.split_once(':') else { return vec![name.to_owned()] };
    let duration = experiment.world.duration.0;
    let mut groups: Vec<String> = match (prefix, window_length(name)) {
        ("clients", _) => {
            let clients = experiment.world.clients.iter();
            let names = clients.map(|client| {
                if client.workload.rate().is_some() { without_stream(&client.name) } else { &client.name }
            });
            names.map(str::to_owned).collect()
        }
        ("nodes", _) => experiment.nodes.clone(),
        ("regions", _) => experiment.regions.keys().cloned().collect(),
        (_, Some(length)) if duration.div_ceil(length) <= MAX_WINDOWS => {
            let units = [(1_000_000_000, "s"), (1_000_000, "ms"), (1000, "us")];
            let (size, unit) = units.into_iter().find(|(size, _)| length % size == 0).unwrap_or((1, "ns"));
            let step = length / size;
            let window = |index: u64| format!("{}{unit}..{}{unit}", index * step, (index + 1) * step);
            (0..duration.div_ceil(length)).map(window).collect()
        }
        _ => vec![prefix.to_owned()],
    };
    groups.dedup();
    // A name has at most two prefixes.
    let metrics =
        if rest.matches(':').count() == 1 { expand(experiment, rest) } else { vec![rest.to_owned()] };
    metrics.iter().flat_map(|metric| groups.iter().map(move |group| format!("{group}:{metric}"))).collect()
}
