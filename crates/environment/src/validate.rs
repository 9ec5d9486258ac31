//! Validation of an environment before it is run.
//!
//! Scenario files are validated when they are parsed, with line and column numbers. An environment that is
//! built in code skips that step, so a mistake could go unnoticed: for example, an unknown node in a list of
//! endpoints would be treated as a client. This module rejects invalid input with a message that names the
//! invalid part.

use std::collections::BTreeSet;
use std::fmt::Display;

use anachron_vocabulary::{Endpoint, Key, NodeId, VirtualDuration};

use crate::{
    ClientPlan, Distribution, Environment, Fault, Field, NodeChoice, OperationKind, UNIQUE_VALUES_PER_CLIENT,
    Values, Workload,
};

/// The maximum duration of a run, including the final probes. A history's timestamps are signed 64-bit
/// integers.
const MAX_DURATION: VirtualDuration = VirtualDuration(i64::MAX.cast_unsigned());

/// The result of validation, with a message on failure.
type Validation = Result<(), String>;

macro_rules! ensure {
    ($condition:expr, $($message:tt)+) => {
        if !$condition {
            return Err(format!($($message)+));
        }
    };
}

impl Environment {
    /// Validates the environment.
    ///
    /// # Errors
    /// Returns a message that describes the first invalid part.
    pub fn validate(&self) -> Validation {
        ensure!(self.nodes > 0, "the cluster must have at least one node");
        let nodes = usize::from(self.nodes);
        let probe_time = self
            .recovery
            .as_ref()
            .map_or(0, |probes| u128::from(probes.settle.0) + u128::from(probes.within.0));
        let end = u128::from(self.duration.0) + probe_time;
        ensure!(
            end <= u128::from(MAX_DURATION.0),
            "the run exceeds the maximum duration of {MAX_DURATION} (292 years)"
        );
        ensure!(
            self.clocks.len() <= nodes && self.disks.len() <= nodes,
            "more clocks or disks are configured than there are nodes"
        );
        validate_unique("key", self.keys.iter())?;
        validate_unique("client", self.clients.iter().map(|client| &client.name))?;
        for link in [&self.network, &self.client_network] {
            link.latency.validate(&"link latency")?;
        }
        for disk in &self.disks {
            disk.write.validate(&"disk write latency")?;
            disk.sync.validate(&"disk sync latency")?;
        }
        for link_override in &self.link_overrides {
            self.validate_endpoints([link_override.from, link_override.to], &"a link override")?;
            ensure!(
                link_override.from != link_override.to,
                "a link override connects {} to itself",
                link_override.from
            );
            link_override.link.latency.validate(&"latency of a link override")?;
        }
        self.clients.iter().try_for_each(|client| self.validate_client(client))?;
        for (number, action) in self.operator.iter().enumerate() {
            let targets = action.command.nodes().iter().chain([&action.node]);
            self.validate_nodes(targets, &format_args!("operator action {number}"))?;
        }
        for (number, scheduled) in self.faults.iter().enumerate() {
            let context = format_args!("fault {number} ({})", scheduled.label);
            ensure!(
                scheduled.until.is_none_or(|until| until > scheduled.at),
                "{context} must end after it starts"
            );
            self.validate_endpoints(scheduled.fault.endpoints(), &context)?;
            ensure!(
                scheduled.until.is_none()
                    || !matches!(scheduled.fault, Fault::AtRandom { .. } | Fault::Acknowledged { .. }),
                "{context} has a random or triggered start, so it cannot have a fixed end time"
            );
            scheduled.fault.parts().iter().try_for_each(|part| part.validate(self.nodes, &context))?;
        }
        Ok(())
    }

    fn validate_endpoints(
        &self,
        endpoints: impl IntoIterator<Item = Endpoint>,
        context: &dyn Display,
    ) -> Validation {
        let clients = self.clients.len();
        for endpoint in endpoints {
            match endpoint {
                Endpoint::Node(node) => self.validate_nodes([&node], context)?,
                Endpoint::Client(client) => ensure!(
                    client.index() < clients,
                    "{context} refers to client {client}, but the number of clients is {clients}"
                ),
            }
        }
        Ok(())
    }

    fn validate_nodes<'a>(
        &self,
        nodes: impl IntoIterator<Item = &'a NodeId>,
        context: &dyn Display,
    ) -> Validation {
        for node in nodes {
            ensure!(
                node.0 < self.nodes,
                "{context} refers to {node}, but the number of nodes is {}",
                self.nodes
            );
        }
        Ok(())
    }

    fn validate_key(&self, key: Key, context: &dyn Display) -> Validation {
        ensure!(key.index() < self.keys.len(), "{context} refers to the undefined key {}", key.0);
        Ok(())
    }

    fn validate_client(&self, client: &ClientPlan) -> Validation {
        let context = format_args!("client {}", client.name);
        match &client.choice {
            NodeChoice::Fixed(node) => self.validate_nodes([node], &context)?,
            NodeChoice::RoundRobin(list) | NodeChoice::Sticky(list) | NodeChoice::Leader(list) => {
                ensure!(!list.is_empty(), "{context} has an empty list of nodes");
                self.validate_nodes(list, &context)?;
            }
            NodeChoice::Nearest => {}
        }
        client.retry.backoff.validate(&format_args!("retry backoff of {context}"))?;
        let generated = match &client.workload {
            Workload::Generated(generated) => generated,
            Workload::Script(operations) => {
                return operations.iter().try_for_each(|scripted| {
                    self.validate_key(scripted.key, &context)?;
                    self.validate_nodes(&scripted.node, &context)
                });
            }
        };
        generated.keys.iter().try_for_each(|&(_, key)| self.validate_key(key, &context))?;
        let mut earlier = self.clients.iter().take_while(|other| other.name != client.name);
        let shares_keys = generated.keys.is_empty()
            && earlier.any(|other| matches!(other.workload, Workload::Generated(_)));
        ensure!(
            shares_keys || generated.keys.iter().any(|&(weight, _)| weight > 0),
            "{context} has no key with a positive weight"
        );
        let mut kinds =
            generated.mix.iter().filter(|&&(weight, _)| weight > 0).map(|&(_, kind)| kind).peekable();
        ensure!(kinds.peek().is_some(), "{context} has no operation with a positive weight");
        let unique = generated.values == Values::Unique && kinds.any(OperationKind::takes_value);
        ensure!(
            !unique || generated.operations < UNIQUE_VALUES_PER_CLIENT,
            "{context} must have fewer than {UNIQUE_VALUES_PER_CLIENT} operations to write unique values"
        );
        ensure!(generated.values != Values::Below(0), "{context} has an empty range of values");
        generated.think_time.validate(&format_args!("think time of {context}"))
    }
}

fn validate_unique<'a>(kind: &str, names: impl Iterator<Item = &'a String>) -> Validation {
    let mut seen = BTreeSet::new();
    for name in names {
        ensure!(seen.insert(name), "duplicate {kind} name `{name}`");
    }
    Ok(())
}

impl Fault {
    /// Validates a fault's parameters and nesting for a cluster of `nodes` nodes.
    fn validate(&self, nodes: u16, context: &dyn Display) -> Validation {
        match self {
            Self::Partition { groups } => {
                let mut seen = BTreeSet::new();
                for member in groups.iter().flatten() {
                    ensure!(seen.insert(member), "{context} lists {member} more than once in a partition");
                }
            }
            Self::Flapping { period, .. } => {
                ensure!(*period > VirtualDuration::ZERO, "{context} must have a period greater than zero");
            }
            Self::Narrow { bytes_per_second, .. } => {
                ensure!(*bytes_per_second > 0, "{context} must have a bandwidth greater than zero");
            }
            Self::AtRandom { lasting, fault, .. } | Self::Acknowledged { lasting, fault, .. } => {
                match self {
                    Self::AtRandom { after, .. } => after.validate(context)?,
                    Self::Acknowledged { writes, .. } => {
                        ensure!(*writes > 0, "{context} must wait for at least one write");
                    }
                    _ => {}
                }
                lasting.as_ref().map_or(Ok(()), |lasting| lasting.validate(context))?;
                let has_dynamic_start =
                    |part: &Self| matches!(part, Self::AtRandom { .. } | Self::Acknowledged { .. });
                ensure!(
                    !fault.parts().iter().any(has_dynamic_start),
                    "{context} has more than one random or triggered start"
                );
                fault.parts().iter().try_for_each(|part| part.validate(nodes, context))?;
            }
            Self::AtLeader(by_leader) => {
                ensure!(
                    by_leader.len() == usize::from(nodes),
                    "{context} must define one fault for each possible leader"
                );
                for part in by_leader.iter().flat_map(Self::parts) {
                    let is_dynamic =
                        matches!(part, Self::AtRandom { .. } | Self::Acknowledged { .. } | Self::AtLeader(_));
                    ensure!(
                        !is_dynamic,
                        "{context} targets the leader, so it cannot contain a fault that also targets the leader or has a random or triggered start"
                    );
                    part.validate(nodes, context)?;
                }
            }
            Self::Together(_) => return Err(format!("{context} nests one `Fault::Together` inside another")),
            _ => {}
        }
        for (_, field) in self.details().into_iter().flat_map(|details| details.fields) {
            if let Field::Distribution(distribution) = field {
                distribution.validate(context)?;
            }
        }
        Ok(())
    }
}

impl Distribution {
    fn validate(&self, context: &dyn Display) -> Validation {
        match self {
            Self::Constant(_) | Self::Exponential { .. } => {}
            Self::Uniform { low, high } => {
                ensure!(low <= high, "{context}: the lower bound {low} exceeds the upper bound {high}");
            }
            Self::LogNormal { sigma, .. } => {
                ensure!(
                    sigma.is_finite() && *sigma >= 0.0,
                    "{context}: sigma must be finite and non-negative, found {sigma}"
                );
            }
            Self::Pareto { shape, .. } => {
                ensure!(
                    shape.is_finite() && *shape > 0.0,
                    "{context}: the shape must be finite and positive, found {shape}"
                );
            }
            Self::Empirical(values) => {
                ensure!(
                    !values.is_empty(),
                    "{context}: an empirical distribution requires at least one value"
                );
            }
            Self::Mixture(components) => {
                ensure!(
                    components.iter().any(|(weight, _)| *weight > 0),
                    "{context}: a mixture requires at least one component with a positive weight"
                );
                for (_, component) in components {
                    ensure!(!matches!(component, Self::Mixture(_)), "{context}: mixtures cannot be nested");
                    component.validate(context)?;
                }
            }
            Self::Shifted { rest, .. } => rest.validate(context)?,
        }
        Ok(())
    }
}
