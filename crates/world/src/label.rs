//! What pictures call a fault: `n1 n2 down`, `link down n1 ↔ n3`.

use anachron_vocabulary::{Endpoint, NodeId};

use crate::Fault;
use crate::ends::Struck;

impl Fault {
    /// What pictures call it, unless the story has a label for it: `n1 n2 down`, `link down n1 ↔ n3`.
    pub fn label(&self, name: &dyn Fn(Endpoint) -> String) -> String {
        match self {
            Self::AtRandom { fault, .. } | Self::Acknowledged { fault, .. } => fault.label(name),
            Self::AtLeader(each) => label_at_leader(each, name),
            _ => self.label_of(&|ends| ends.iter().map(|&end| name(end)).collect::<Vec<_>>().join(" ")),
        }
    }

    /// As [`label`](Self::label), with a name for several ends at once.
    fn label_of(&self, names: &dyn Fn(&[Endpoint]) -> String) -> String {
        let parts = self.parts();
        let Some(first) = parts.first() else { return String::new() };
        let shown = |part: &Self| part.told().map_or("".into(), |told| told.shown);
        let words = shown(first);
        if parts.iter().any(|part| shown(part) != words) {
            return parts.iter().map(|part| part.label_of(names)).collect::<Vec<_>>().join(", ");
        }
        match first.struck() {
            Struck::Groups(groups) => {
                let sides: Vec<String> = groups.iter().map(|group| names(group)).collect();
                format!("{words} {}", sides.join(" | "))
            }
            Struck::Links([from, to]) if from == to => format!("{words} among {}", names(from)),
            Struck::Links([from, to]) => {
                format!("{words} {} {} {}", names(from), if parts.len() > 1 { '↔' } else { '→' }, names(to))
            }
            _ => format!("{} {words}", names(&self.endpoints())),
        }
    }
}

/// What a fault at the leader is called before anybody knows who that is: `leader down`, `link down leader → follower`.
fn label_at_leader(each: &[Fault], name: &dyn Fn(Endpoint) -> String) -> String {
    let Some(leader) = each.iter().position(|fault| !fault.parts().is_empty()) else { return String::new() };
    let is_leader = |end: &Endpoint| *end == Endpoint::Node(NodeId::from_index(leader));
    each[leader].label_of(&|ends| {
        let mut words = Vec::new();
        if ends.iter().any(is_leader) {
            words.push("leader".to_owned());
        }
        match ends.iter().filter(|end| matches!(end, Endpoint::Node(_)) && !is_leader(end)).count() {
            0 => {}
            1 => words.push("follower".to_owned()),
            _ => words.push("followers".to_owned()),
        }
        words.extend(ends.iter().filter(|end| matches!(end, Endpoint::Client(_))).map(|&end| name(end)));
        words.join(" ")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn label(fault: &Fault) -> String {
        fault.label(&|end| end.to_string())
    }

    fn ends(nodes: &[u16]) -> Vec<Endpoint> {
        nodes.iter().map(|&node| Endpoint::Node(NodeId(node))).collect()
    }

    #[test]
    fn a_fault_is_called_what_it_does_to_whom() {
        let cut = |from: &[u16], to: &[u16]| Fault::Cut { from: ends(from), to: ends(to) };
        assert_eq!(label(&cut(&[0], &[1, 2])), "link down n1 → n2 n3");
        assert_eq!(label(&Fault::together([cut(&[0], &[1]), cut(&[1], &[0])])), "link down n1 ↔ n2");
        assert_eq!(
            label(&Fault::Partition { groups: vec![ends(&[0]), ends(&[1, 2])] }),
            "partition n1 | n2 n3"
        );
        let pause = |node| Fault::Pause { node: NodeId(node) };
        assert_eq!(label(&Fault::together([pause(0), pause(2)])), "n1 n3 paused");
        assert_eq!(label(&Fault::together([pause(0), cut(&[1], &[2])])), "n1 paused, link down n2 → n3");
        assert_eq!(label(&Fault::ClockStep { node: NodeId(1), by: -5_000_000 }), "n2 clock −5 ms");
        assert_eq!(label(&Fault::AtLeader((0..3).map(pause).collect())), "leader paused");
        let deaf = vec![cut(&[1, 2], &[0]), cut(&[0, 2], &[1]), cut(&[0, 1], &[2])];
        assert_eq!(label(&Fault::AtLeader(deaf)), "link down followers → leader");
    }
}
