//! Lists and remaps the targets of a fault. Targets are remapped, for example, when shrinking removes a node.

use anachron_vocabulary::{ClientId, Endpoint, NodeId};

use crate::Fault;

/// A reference to the targets of a fault.
pub(crate) enum Targets<'a> {
    Node(&'a NodeId),
    Client(&'a ClientId),
    Endpoints(&'a [Endpoint]),
    Links([&'a [Endpoint]; 2]),
    Groups(&'a [Vec<Endpoint>]),
    /// The targets of a wrapped fault.
    Inner(&'a Fault),
    Faults(&'a [Fault]),
}

/// A mutable reference to the targets of a fault.
pub(crate) enum TargetsMut<'a> {
    Node(&'a mut NodeId),
    Client(&'a mut ClientId),
    Endpoints(&'a mut Vec<Endpoint>),
    Links([&'a mut Vec<Endpoint>; 2]),
    Groups(&'a mut Vec<Vec<Endpoint>>),
    Inner(&'a mut Fault),
    Faults(&'a mut Vec<Fault>),
}

/// Maps an endpoint to its replacement, or to `None` to remove it.
type EndpointMap<'a> = &'a dyn Fn(Endpoint) -> Option<Endpoint>;

impl Fault {
    /// Returns all nodes and clients that the fault refers to, possibly with duplicates.
    pub fn endpoints(&self) -> Vec<Endpoint> {
        match self.targets() {
            Targets::Node(node) => vec![Endpoint::Node(*node)],
            Targets::Client(client) => vec![Endpoint::Client(*client)],
            Targets::Endpoints(endpoints) => endpoints.to_vec(),
            Targets::Links(endpoints) => endpoints.concat(),
            Targets::Groups(groups) => groups.concat(),
            Targets::Inner(fault) => fault.endpoints(),
            Targets::Faults(parts) => parts.iter().flat_map(Self::endpoints).collect(),
        }
    }

    /// Returns the senders and receivers if this is a link fault.
    pub fn links(&self) -> Option<[&[Endpoint]; 2]> {
        if let Targets::Links(links) = self.targets() { Some(links) } else { None }
    }

    /// Returns the target of a fault on a single node.
    pub fn node(&self) -> Option<NodeId> {
        if let Targets::Node(node) = self.targets() { Some(*node) } else { None }
    }

    /// Returns the affected nodes, in ID order.
    pub fn nodes(&self) -> Vec<NodeId> {
        let node = |endpoint| if let Endpoint::Node(node) = endpoint { Some(node) } else { None };
        let mut nodes: Vec<NodeId> = self.endpoints().into_iter().filter_map(node).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }

    /// Returns this fault with its endpoints mapped, or `None` if no target remains.
    ///
    /// Endpoints that map to the same one are deduplicated. A fault that targets the leader is always
    /// returned, and keeps one entry, possibly empty, for each of the original nodes.
    ///
    /// ```
    /// use anachron_vocabulary::{Endpoint, NodeId};
    /// use anachron_environment::Fault;
    ///
    /// let without_n1 = |endpoint| match endpoint {
    ///     Endpoint::Node(NodeId(0)) => None,
    ///     Endpoint::Node(NodeId(node)) => Some(Endpoint::Node(NodeId(node - 1))),
    ///     client => Some(client),
    /// };
    /// let pause = |node| Fault::Pause { node: NodeId(node) };
    /// assert_eq!(pause(2).map_endpoints(&without_n1), Some(pause(1)));
    /// assert_eq!(pause(0).map_endpoints(&without_n1), None);
    /// ```
    #[must_use]
    pub fn map_endpoints(&self, map: EndpointMap<'_>) -> Option<Self> {
        let mut fault = self.clone();
        fault.remap(map).then_some(fault)
    }

    /// Maps the endpoints in place. Returns whether the fault should be kept, which is normally when it still
    /// has a target.
    fn remap(&mut self, map: EndpointMap<'_>) -> bool {
        let is_at_leader = matches!(self, Self::AtLeader(_));
        let has_targets = match self.targets_mut() {
            TargetsMut::Node(node) => match map(Endpoint::Node(*node)) {
                Some(Endpoint::Node(mapped)) => {
                    *node = mapped;
                    true
                }
                _ => false,
            },
            TargetsMut::Client(client) => match map(Endpoint::Client(*client)) {
                Some(Endpoint::Client(mapped)) => {
                    *client = mapped;
                    true
                }
                _ => false,
            },
            TargetsMut::Endpoints(endpoints) => {
                *endpoints = map_unique(endpoints, map);
                !endpoints.is_empty()
            }
            TargetsMut::Links([from, to]) => {
                (*from, *to) = (map_unique(from, map), map_unique(to, map));
                has_link(from, to)
            }
            TargetsMut::Groups(groups) => {
                let mut seen: Vec<Endpoint> = Vec::new();
                for group in &mut *groups {
                    *group = map_unique(group, map);
                    group.retain(|endpoint| !seen.contains(endpoint));
                    seen.extend(&*group);
                }
                groups.retain(|group| !group.is_empty());
                groups.len() > 1
            }
            TargetsMut::Inner(fault) => fault.remap(map),
            TargetsMut::Faults(faults) if is_at_leader => {
                for fault in faults {
                    if !fault.remap(map) {
                        *fault = Self::Together(Vec::new());
                    }
                }
                true
            }
            TargetsMut::Faults(parts) => {
                parts.retain_mut(|part| part.remap(map));
                !parts.is_empty()
            }
        };
        if let Self::Together(parts) = self
            && parts.len() == 1
        {
            *self = parts.remove(0);
        }
        has_targets
    }
}

/// Maps a list of endpoints, dropping removed ones and duplicates.
fn map_unique(endpoints: &[Endpoint], map: EndpointMap<'_>) -> Vec<Endpoint> {
    let mut mapped: Vec<Endpoint> = Vec::with_capacity(endpoints.len());
    for endpoint in endpoints.iter().filter_map(|&endpoint| map(endpoint)) {
        if !mapped.contains(&endpoint) {
            mapped.push(endpoint);
        }
    }
    mapped
}

/// Returns whether any link leads from `from` to `to`. There are no links between clients, or from an
/// endpoint to itself.
fn has_link(from: &[Endpoint], to: &[Endpoint]) -> bool {
    let is_link = |from: &Endpoint, to: &Endpoint| {
        from != to && !matches!((from, to), (Endpoint::Client(_), Endpoint::Client(_)))
    };
    from.iter().any(|from| to.iter().any(|to| is_link(from, to)))
}
