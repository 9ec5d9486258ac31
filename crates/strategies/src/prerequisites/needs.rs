//! Prerequisites that concern a scenario's faults, clients and operator commands.

use anachron_node::OperatorCommand;
use anachron_scenario::{Cluster, Scenario};
use anachron_sim::plan::{FaultEffect, FaultType};
use anachron_sim::{AfterTimeout, Link, ScheduledFault, Workload};

use super::{Need, Remedy, Subject};
use crate::obligations::may_lose_synced_data;

/// A node that boots after a crash.
pub const RESTART: Need = Need::Feature {
    what: "a node that restarts",
    is_present: |subject| subject.has_fault_among(&subject.scenario.faults, |row| row.effect.may_crash()),
    remedy: |subject| {
        // By default, a random crash must leave a majority running.
        let limit =
            if subject.scenario.cluster.nodes.len() < 3 { " --set fault_plan.max_down=1" } else { "" };
        Remedy::Pass(subject.random_fault("crash", "lasting") + limit)
    },
};

/// A restart after the first boot. A node that merely starts late meets [`RESTART`], but not this.
pub const LOST_MEMORY: Need = Need::Feature {
    what: "a node that restarts",
    is_present: |subject| subject.loses_memory(),
    remedy: |subject| Remedy::Pass(subject.random_fault("crash", "lasting")),
};

/// A fault that separates some nodes.
pub const PARTITION: Need = Need::Feature {
    what: "a partition",
    is_present: |subject| subject.has_fault(&["partition", "isolate", "cut"]),
    remedy: |subject| Remedy::Pass(subject.random_fault("partition", "lasting")),
};

/// A wall clock that jumps.
pub const CLOCK_STEP: Need = Need::Feature {
    what: "a clock step",
    is_present: |subject| subject.has_effect(&[FaultEffect::WallClock]),
    remedy: |subject| Remedy::Pass(subject.random_fault("clock-step", "at_most")),
};

/// A node that pauses, is busy or has a slow disk.
pub const SLOW_NODE: Need = Need::Feature {
    what: "a slow node",
    is_present: |subject| {
        let cluster = &subject.scenario.cluster;
        subject.has_effect(&[FaultEffect::Pause, FaultEffect::Backlog, FaultEffect::SlowSync])
            || cluster.disks != Cluster::with_nodes(cluster.nodes.len()).disks
    },
    remedy: |subject| Remedy::Pass(subject.random_fault("pause", "lasting")),
};

/// A link that duplicates messages.
pub const DUPLICATES: Need = Need::Feature {
    what: "duplicated messages",
    is_present: |subject| {
        let network = &subject.scenario.cluster.network;
        network.exceptions.values().chain([&network.between_nodes]).any(|link| !link.duplicate.is_zero())
            || subject.has_effect(&[FaultEffect::Duplication, FaultEffect::LateDuplication])
    },
    remedy: |_| Remedy::Pass("--set cluster.network.duplicate=0.1".to_owned()),
};

/// A read by a client, or a final read.
pub const READ: Need = Need::Feature {
    what: "a read",
    is_present: |subject| {
        subject.has_operation(&["read", "contains"]) || subject.scenario.simulation_settings().final_reads
    },
    remedy: |_| Remedy::Edit("give a client a `read` operation".to_owned()),
};

/// A request that reaches the session table twice, or after a later one.
pub const RETRY: Need = Need::Feature {
    what: "a client that repeats a request after a timeout",
    is_present: |subject| {
        let scenario = subject.scenario;
        let network = &scenario.cluster.network;
        let reorders = |link: &Link| !link.fifo || !link.reorder.is_zero();
        scenario.clients.iter().any(|client| client.retry.after_timeout == AfterTimeout::SameRequest)
            || subject.has_fault(&["reordering"])
            || network.exceptions.values().chain([&network.with_clients]).any(reorders)
    },
    remedy: |_| Remedy::Pass("--set \"clients.*.retry.after_timeout=same-request\"".to_owned()),
};

/// Returns the name of each scripted operation, and of each kind that a workload may generate.
pub(crate) fn operation_names(scenario: &Scenario) -> impl Iterator<Item = &'static str> {
    scenario.clients.iter().flat_map(|client| {
        let (script, mix) = match &client.workload {
            Workload::Script(script) => (&script[..], &[][..]),
            Workload::Generated(generated) => (&[][..], &generated.mix[..]),
        };
        let generated = mix.iter().filter(|(weight, _)| *weight > 0).map(|(_, kind)| kind.name());
        script.iter().map(|scripted| scripted.operation.name()).chain(generated)
    })
}

impl Subject<'_> {
    /// Returns whether a client may call an operation with one of these names.
    pub fn has_operation(self, names: &[&str]) -> bool {
        operation_names(self.scenario).any(|name| names.contains(&name))
    }

    /// Returns whether the operator sends a command that matches.
    pub fn has_command(self, is_match: fn(&OperatorCommand) -> bool) -> bool {
        self.scenario.operator_for(self.variant).iter().any(|action| is_match(&action.command))
    }

    /// Returns the remedy that adds `command` to the operator commands that this variant uses.
    pub fn add_command(self, command: &str) -> Remedy {
        let owner = if self.variant.operator.is_some() { "this variant's " } else { "" };
        Remedy::Edit(format!("add a `{command}` command to {owner}`operator`"))
    }

    /// Returns whether a node may crash while it is running. A crash at time zero only delays its first boot.
    pub fn loses_memory(self) -> bool {
        let faults = match &self.scenario.faults[..] {
            [first, rest @ ..]
                if first.at.0 == 0 && first.fault.parts().iter().all(|part| part.downed_node().is_some()) =>
            {
                rest
            }
            all => all,
        };
        self.has_fault_among(faults, |row| row.effect.may_crash())
    }

    /// Returns whether a node may lose data that it has synced.
    pub fn loses_synced_data(self) -> bool {
        may_lose_synced_data(self.scenario) || self.has_effect(&[FaultEffect::Corruption])
    }

    /// Returns whether a scheduled or random fault has one of these names.
    fn has_fault(self, names: &[&str]) -> bool {
        self.has_fault_among(&self.scenario.faults, |row| names.contains(&row.name))
    }

    /// Returns whether a scheduled or random fault has one of these effects.
    fn has_effect(self, effects: &[FaultEffect]) -> bool {
        self.has_fault_among(&self.scenario.faults, |row| effects.contains(&row.effect))
    }

    /// Returns whether the row of a random fault, or of one of `faults`, matches.
    fn has_fault_among(self, faults: &[ScheduledFault], is_match: impl Fn(&FaultType) -> bool) -> bool {
        self.scenario.fault_plan.recurring().any(|fault| is_match(fault.kind.row()))
            || faults
                .iter()
                .any(|scheduled| scheduled.fault.any_part(&|part| part.row().is_some_and(&is_match)))
    }

    /// Returns the arguments that inject a fault about four times per run. `size` names its other field.
    fn random_fault(self, kind: &str, size: &str) -> String {
        let every = self.scenario.duration.0.div_ceil(4_000_000);
        let prefix = format!("--set fault_plan.kinds.{kind}");
        format!("{prefix}.every={every}ms {prefix}.{size}={}ms", every.div_ceil(2))
    }
}
