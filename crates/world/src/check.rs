//! What a world must hold to before it runs.
//!
//! A scenario file is checked where it is read, with line and column. A world that a program builds comes without
//! that: an unknown node in a list of endpoints would be taken for a client, silently. Here a description that makes
//! no sense is refused with a sentence that says which part of it is wrong.

use std::collections::BTreeSet;

use anachron_vocabulary::{Endpoint, Key, NodeId, VirtualDuration};

use crate::{
    ClientPlan, Distribution, Fault, Field, NodeChoice, OperationKind, UNIQUE_VALUES_A_CLIENT, Values,
    Workload, World,
};

/// Longest run, afterwards included: a history's timestamps are signed.
const LONGEST: VirtualDuration = VirtualDuration(i64::MAX.cast_unsigned());

/// What is wrong with a description, in a sentence.
type Checked = Result<(), String>;

macro_rules! ensure {
    ($holds:expr, $($otherwise:tt)+) => {
        if !$holds {
            return Err(format!($($otherwise)+));
        }
    };
}

impl World {
    /// Refuses a description that makes no sense.
    ///
    /// # Errors
    /// Names the first part that is wrong.
    pub fn check(&self) -> Checked {
        ensure!(self.nodes > 0, "the cluster must have at least one node");
        let nodes = usize::from(self.nodes);
        let peace = self
            .afterwards
            .as_ref()
            .map_or(0, |after| u128::from(after.settle.0) + u128::from(after.within.0));
        let end = u128::from(self.duration.0) + peace;
        ensure!(
            end <= u128::from(LONGEST.0),
            "the run exceeds the maximum duration of {LONGEST} (292 years)"
        );
        ensure!(
            self.clocks.len() <= nodes && self.disks.len() <= nodes,
            "more clocks or disks are configured than there are nodes"
        );
        unique("key", self.keys.iter())?;
        unique("client", self.clients.iter().map(|client| &client.name))?;
        for link in [&self.network, &self.client_network] {
            link.latency.check("link latency")?;
        }
        for disk in &self.disks {
            disk.write.check("disk write latency")?;
            disk.sync.check("disk sync latency")?;
        }
        for special in &self.special_links {
            self.knows([special.from, special.to], "a link override")?;
            ensure!(special.from != special.to, "a link override connects {} to itself", special.from);
            special.link.latency.check("latency of a link override")?;
        }
        self.clients.iter().try_for_each(|client| self.check_client(client))?;
        for (number, action) in self.operator.iter().enumerate() {
            let named = action.command.nodes().iter().chain([&action.node]);
            self.knows_nodes(named, &format!("operator action {number}"))?;
        }
        for (number, scheduled) in self.faults.iter().enumerate() {
            let what = format!("fault {number} ({})", scheduled.label);
            ensure!(scheduled.until.is_none_or(|until| until > scheduled.at), "{what} ends before it starts");
            self.knows(scheduled.fault.endpoints(), &what)?;
            ensure!(
                scheduled.until.is_none()
                    || !matches!(scheduled.fault, Fault::AtRandom { .. } | Fault::Acknowledged { .. }),
                "{what} has a random or triggered start, so it cannot have a fixed end time"
            );
            scheduled.fault.parts().iter().try_for_each(|part| part.check(self.nodes, &what))?;
        }
        Ok(())
    }

    fn knows(&self, ends: impl IntoIterator<Item = Endpoint>, what: &str) -> Checked {
        let clients = self.clients.len();
        for end in ends {
            match end {
                Endpoint::Node(node) => self.knows_nodes([&node], what)?,
                Endpoint::Client(client) => ensure!(
                    client.index() < clients,
                    "{what} refers to client {client}, but there are only {clients} clients"
                ),
            }
        }
        Ok(())
    }

    fn knows_nodes<'a>(&self, nodes: impl IntoIterator<Item = &'a NodeId>, what: &str) -> Checked {
        for node in nodes {
            ensure!(node.0 < self.nodes, "{what} refers to {node}, but there are only {} nodes", self.nodes);
        }
        Ok(())
    }

    fn knows_key(&self, key: Key, what: &str) -> Checked {
        ensure!(key.index() < self.keys.len(), "{what} refers to the undefined key {}", key.0);
        Ok(())
    }

    fn check_client(&self, client: &ClientPlan) -> Checked {
        let what = format!("client {}", client.name);
        match &client.choice {
            NodeChoice::Fixed(node) => self.knows_nodes([node], &what)?,
            NodeChoice::RoundRobin(list) | NodeChoice::Sticky(list) | NodeChoice::Leader(list) => {
                ensure!(!list.is_empty(), "{what} has an empty list of nodes");
                self.knows_nodes(list, &what)?;
            }
            NodeChoice::Nearest => {}
        }
        client.retry.backoff.check(&format!("retry backoff of {what}"))?;
        let generated = match &client.workload {
            Workload::Generated(generated) => generated,
            Workload::Script(operations) => {
                return operations.iter().try_for_each(|scripted| {
                    self.knows_key(scripted.key, &what)?;
                    self.knows_nodes(&scripted.node, &what)
                });
            }
        };
        generated.keys.iter().try_for_each(|&(_, key)| self.knows_key(key, &what))?;
        ensure!(
            generated.keys.iter().any(|&(weight, _)| weight > 0),
            "{what} has no key with a positive weight"
        );
        let mut kinds =
            generated.mix.iter().filter(|&&(weight, _)| weight > 0).map(|&(_, kind)| kind).peekable();
        ensure!(kinds.peek().is_some(), "{what} has no operation with a positive weight");
        let unique = generated.values == Values::Unique && kinds.any(OperationKind::takes_value);
        ensure!(
            !unique || generated.operations < UNIQUE_VALUES_A_CLIENT,
            "{what} must have fewer than {UNIQUE_VALUES_A_CLIENT} operations to write unique values"
        );
        ensure!(generated.values != Values::Below(0), "{what} has an empty range of values");
        generated.think_time.check(&format!("think time of {what}"))
    }
}

fn unique<'a>(what: &str, names: impl Iterator<Item = &'a String>) -> Checked {
    let mut seen = BTreeSet::new();
    for name in names {
        ensure!(seen.insert(name), "duplicate {what} name `{name}`");
    }
    Ok(())
}

impl Fault {
    /// Checks what does not depend on the rest of the world.
    fn check(&self, nodes: u16, what: &str) -> Checked {
        match self {
            Self::Partition { groups } => {
                let mut seen = BTreeSet::new();
                for member in groups.iter().flatten() {
                    ensure!(
                        seen.insert(member),
                        "{what} puts {member} on more than one side of the partition"
                    );
                }
            }
            Self::Flapping { period, .. } => {
                ensure!(*period > VirtualDuration::ZERO, "{what} must have a period greater than zero");
            }
            Self::Narrow { bytes_per_second, .. } => {
                ensure!(*bytes_per_second > 0, "{what} must have a bandwidth greater than zero");
            }
            Self::AtRandom { lasting, fault, .. } | Self::Acknowledged { lasting, fault, .. } => {
                match self {
                    Self::AtRandom { after, .. } => after.check(what)?,
                    Self::Acknowledged { writes, .. } => {
                        ensure!(*writes > 0, "{what} must wait for at least one write");
                    }
                    _ => {}
                }
                lasting.as_ref().map_or(Ok(()), |lasting| lasting.check(what))?;
                let is_drawn =
                    |part: &Self| matches!(part, Self::AtRandom { .. } | Self::Acknowledged { .. });
                ensure!(
                    !fault.parts().iter().any(is_drawn),
                    "{what} has more than one random or triggered start"
                );
                fault.parts().iter().try_for_each(|part| part.check(nodes, what))?;
            }
            Self::AtLeader(each) => {
                ensure!(
                    each.len() == usize::from(nodes),
                    "{what} must define one fault for each possible leader"
                );
                for part in each.iter().flat_map(Self::parts) {
                    let is_open =
                        matches!(part, Self::AtRandom { .. } | Self::Acknowledged { .. } | Self::AtLeader(_));
                    ensure!(
                        !is_open,
                        "{what} targets the leader, so it cannot contain another targeted, random or triggered fault"
                    );
                    part.check(nodes, what)?;
                }
            }
            Self::Together(_) => return Err(format!("{what} contains nested fault groups")),
            _ => {}
        }
        for (_, field) in self.told().into_iter().flat_map(|told| told.fields) {
            if let Field::Distribution(lengths) = field {
                lengths.check(what)?;
            }
        }
        Ok(())
    }
}

impl Distribution {
    fn check(&self, what: &str) -> Checked {
        match self {
            Self::Constant(_) | Self::Exponential { .. } => {}
            Self::Uniform { low, high } => {
                ensure!(low <= high, "{what}: the lower bound {low} exceeds the upper bound {high}");
            }
            Self::LogNormal { sigma, .. } => {
                ensure!(
                    sigma.is_finite() && *sigma >= 0.0,
                    "{what}: sigma must be finite and non-negative, found {sigma}"
                );
            }
            Self::Pareto { shape, .. } => {
                ensure!(
                    shape.is_finite() && *shape > 0.0,
                    "{what}: the shape must be finite and positive, found {shape}"
                );
            }
            Self::Empirical(values) => {
                ensure!(!values.is_empty(), "{what}: an empirical distribution requires at least one value");
            }
            Self::Mixture(parts) => {
                ensure!(
                    parts.iter().any(|(weight, _)| *weight > 0),
                    "{what}: a mixture requires at least one component with a positive weight"
                );
                for (_, part) in parts {
                    ensure!(!matches!(part, Self::Mixture(_)), "{what}: mixtures cannot be nested");
                    part.check(what)?;
                }
            }
            Self::Shifted { rest, .. } => rest.check(what)?,
        }
        Ok(())
    }
}
