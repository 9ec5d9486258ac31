//! The links that a fault takes down and the nodes that it isolates, for diagrams and availability metrics.

use anachron_vocabulary::{Endpoint, NodeId};

use crate::targets::Targets;
use crate::{Fault, FaultEffect};

impl Fault {
    /// Returns whether a network fault applies to a link.
    pub fn covers(&self, (from, to): (Endpoint, Endpoint)) -> bool {
        match self.targets() {
            Targets::Groups(groups) => groups.iter().enumerate().any(|(index, group)| {
                let has_receiver =
                    |(other, group): (usize, &Vec<Endpoint>)| other != index && group.contains(&to);
                group.contains(&from) && groups.iter().enumerate().any(has_receiver)
            }),
            Targets::Endpoints(alone) => alone.contains(&from) != alone.contains(&to),
            Targets::Links([senders, receivers]) => senders.contains(&from) && receivers.contains(&to),
            Targets::Node(_) | Targets::Client(_) | Targets::Inner(_) | Targets::Faults(_) => false,
        }
    }

    /// Returns the directed links between nodes that this fault takes down. A partition includes both
    /// directions.
    pub fn cuts(&self, nodes: u16) -> Vec<(NodeId, NodeId)> {
        let cut = self.cut_links(nodes);
        let all = (0..nodes).flat_map(|from| (0..nodes).map(move |to| (NodeId(from), NodeId(to))));
        all.zip(cut).filter_map(|(link, is_cut)| is_cut.then_some(link)).collect()
    }

    /// Like [`cuts`](Self::cuts), but includes the links on which the fault loses every message in another way.
    pub fn dead_links(&self, nodes: u16) -> Vec<(NodeId, NodeId)> {
        let mut links = self.cuts(nodes);
        for part in self.parts() {
            if let Self::Lossy { from, to, drop: loss } | Self::Flapping { from, to, down: loss, .. } = part
                && loss.happens(u64::MAX)
            {
                links.extend(Self::Cut { from: from.clone(), to: to.clone() }.cuts(nodes));
            }
        }
        links
    }

    /// Returns a row-major matrix, indexed by sender and receiver, of whether each link is down.
    fn cut_links(&self, nodes: u16) -> Vec<bool> {
        let count = usize::from(nodes);
        let mut cut = vec![false; count * count];
        let mut block = |from: &[Endpoint], to: &[Endpoint]| {
            let index = |endpoint: &Endpoint| {
                if let Endpoint::Node(node) = endpoint { Some(node.index()) } else { None }
            };
            for from in from.iter().filter_map(index) {
                to.iter().filter_map(index).for_each(|to| cut[from * count + to] = true);
            }
        };
        // A flapping link lets some messages through.
        let is_cut =
            |part: &&Self| part.effect() == Some(FaultEffect::Cut) && !matches!(part, Self::Flapping { .. });
        for part in self.parts().iter().filter(is_cut) {
            match part.targets() {
                Targets::Links([from, to]) => block(from, to),
                Targets::Groups(groups) => {
                    for (index, group) in groups.iter().enumerate() {
                        let others = groups.iter().enumerate().filter(|&(other, _)| other != index);
                        others.for_each(|(_, other)| block(group, other));
                    }
                }
                Targets::Endpoints(alone) => {
                    let all = (0..nodes).map(|node| Endpoint::Node(NodeId(node)));
                    let others: Vec<Endpoint> = all.filter(|other| !alone.contains(other)).collect();
                    block(alone, &others);
                    block(&others, alone);
                }
                Targets::Node(_) | Targets::Client(_) | Targets::Inner(_) | Targets::Faults(_) => {}
            }
        }
        cut
    }

    /// Returns the nodes outside the largest connected component, such as the smaller side of a partition. A
    /// link that works in either direction counts as connected. The result is empty if the cluster stays
    /// connected.
    pub fn separates(&self, nodes: u16) -> Vec<NodeId> {
        let count = usize::from(nodes);
        let cut = self.cut_links(nodes);
        let linked = |a: usize, b: usize| !(cut[a * count + b] && cut[b * count + a]);
        let mut seen = vec![false; count];
        let mut components: Vec<Vec<usize>> = Vec::new();
        for first in 0..count {
            if std::mem::replace(&mut seen[first], true) {
                continue;
            }
            let mut component = Vec::with_capacity(count - first);
            component.push(first);
            let mut next = 0;
            while let Some(&current) = component.get(next) {
                next += 1;
                for (other, seen) in seen.iter_mut().enumerate() {
                    if !*seen && linked(current, other) {
                        *seen = true;
                        component.push(other);
                    }
                }
            }
            components.push(component);
        }
        let max_size = components.iter().map(Vec::len).max().unwrap_or(0);
        if let Some(largest) = components.iter().position(|component| component.len() == max_size) {
            components.remove(largest);
        }
        let mut separated: Vec<NodeId> = components.into_iter().flatten().map(NodeId::from_index).collect();
        separated.sort_unstable();
        separated
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn endpoint(node: u16) -> Endpoint {
        Endpoint::Node(NodeId(node))
    }

    #[test]
    fn separates_smaller_side_unless_bridged() {
        let split = Fault::Partition {
            groups: vec![vec![endpoint(0), endpoint(3)], vec![endpoint(1), endpoint(2), endpoint(4)]],
        };
        assert_eq!(split.separates(5), [NodeId(0), NodeId(3)]);
        let bridge = Fault::Partition { groups: vec![vec![endpoint(0)], vec![endpoint(1)]] };
        assert_eq!(bridge.separates(3), []);
        assert_eq!(bridge.cuts(3), [(NodeId(0), NodeId(1)), (NodeId(1), NodeId(0))]);
    }

    #[test]
    fn one_way_failure_does_not_separate_nodes() {
        let (first, others) = (vec![endpoint(0)], vec![endpoint(1), endpoint(2)]);
        let outbound = Fault::Cut { from: first.clone(), to: others.clone() };
        assert_eq!(outbound.separates(3), []);
        assert_eq!(outbound.cuts(3), [(NodeId(0), NodeId(1)), (NodeId(0), NodeId(2))]);
        let inbound = Fault::Cut { from: others, to: first.clone() };
        assert_eq!(Fault::together([outbound, inbound]).separates(3), [NodeId(0)]);
        assert_eq!(Fault::Isolate { alone: first }.separates(3), [NodeId(0)]);
        assert_eq!(Fault::Pause { node: NodeId(0) }.separates(3), []);
    }
}
