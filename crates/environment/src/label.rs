//! Labels for faults in timelines, such as `n1 n2 down` or `link down n1 ↔ n3`.

use anachron_vocabulary::{Endpoint, NodeId};

use crate::Fault;
use crate::targets::Targets;

impl Fault {
    /// Returns the default label for timelines, such as `n1 n2 down` or `link down n1 ↔ n3`. A scenario may
    /// override it.
    pub fn label(&self, name: &dyn Fn(Endpoint) -> String) -> String {
        match self {
            Self::AtRandom { fault, .. } | Self::Acknowledged { fault, .. } => fault.label(name),
            Self::AtLeader(by_leader) => label_at_leader(by_leader, name),
            _ => self.label_with(&|endpoints| {
                endpoints.iter().map(|&endpoint| name(endpoint)).collect::<Vec<_>>().join(" ")
            }),
        }
    }

    /// Builds the label, using `names` to format each group of endpoints.
    fn label_with(&self, names: &dyn Fn(&[Endpoint]) -> String) -> String {
        let parts = self.parts();
        let Some(first) = parts.first() else { return String::new() };
        let describe = |part: &Self| part.details().map_or("".into(), |details| details.shown);
        let description = describe(first);
        if parts.iter().any(|part| describe(part) != description) {
            return parts.iter().map(|part| part.label_with(names)).collect::<Vec<_>>().join(", ");
        }
        match first.targets() {
            Targets::Groups(groups) => {
                let sides: Vec<String> = groups.iter().map(|group| names(group)).collect();
                format!("{description} {}", sides.join(" | "))
            }
            Targets::Links([from, to]) if from == to => format!("{description} among {}", names(from)),
            Targets::Links([from, to]) => {
                format!(
                    "{description} {} {} {}",
                    names(from),
                    if parts.len() > 1 { '↔' } else { '→' },
                    names(to)
                )
            }
            _ => format!("{} {description}", names(&self.endpoints())),
        }
    }
}

/// Returns the label of a fault that targets the leader, before the leader is known: `leader down`, or
/// `link down leader → follower`.
fn label_at_leader(by_leader: &[Fault], name: &dyn Fn(Endpoint) -> String) -> String {
    let Some(leader) = by_leader.iter().position(|fault| !fault.parts().is_empty()) else {
        return String::new();
    };
    let is_leader = |endpoint: &Endpoint| *endpoint == Endpoint::Node(NodeId::from_index(leader));
    by_leader[leader].label_with(&|endpoints| {
        let mut words = Vec::new();
        if endpoints.iter().any(is_leader) {
            words.push("leader".to_owned());
        }
        match endpoints
            .iter()
            .filter(|endpoint| matches!(endpoint, Endpoint::Node(_)) && !is_leader(endpoint))
            .count()
        {
            0 => {}
            1 => words.push("follower".to_owned()),
            _ => words.push("followers".to_owned()),
        }
        words.extend(
            endpoints
                .iter()
                .filter(|endpoint| matches!(endpoint, Endpoint::Client(_)))
                .map(|&endpoint| name(endpoint)),
        );
        words.join(" ")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn label(fault: &Fault) -> String {
        fault.label(&|endpoint| endpoint.to_string())
    }

    fn endpoints(nodes: &[u16]) -> Vec<Endpoint> {
        nodes.iter().map(|&node| Endpoint::Node(NodeId(node))).collect()
    }

    #[test]
    fn labels_name_effect_and_targets() {
        let cut = |from: &[u16], to: &[u16]| Fault::Cut { from: endpoints(from), to: endpoints(to) };
        assert_eq!(label(&cut(&[0], &[1, 2])), "link down n1 → n2 n3");
        assert_eq!(label(&Fault::together([cut(&[0], &[1]), cut(&[1], &[0])])), "link down n1 ↔ n2");
        assert_eq!(
            label(&Fault::Partition { groups: vec![endpoints(&[0]), endpoints(&[1, 2])] }),
            "partition n1 | n2 n3"
        );
        let pause = |node| Fault::Pause { node: NodeId(node) };
        assert_eq!(label(&Fault::together([pause(0), pause(2)])), "n1 n3 paused");
        assert_eq!(label(&Fault::together([pause(0), cut(&[1], &[2])])), "n1 paused, link down n2 → n3");
        assert_eq!(label(&Fault::ClockStep { node: NodeId(1), by: -5_000_000 }), "n2 clock −5 ms");
        assert_eq!(label(&Fault::AtLeader((0..3).map(pause).collect())), "leader paused");
        let inbound_cuts = vec![cut(&[1, 2], &[0]), cut(&[0, 2], &[1]), cut(&[0, 1], &[2])];
        assert_eq!(label(&Fault::AtLeader(inbound_cuts)), "link down followers → leader");
    }
}
