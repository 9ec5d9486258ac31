//! Limits a generated scenario to what Maelstrom does to a node program, and to what the program's trial has shown to work.
//!
//! Maelstrom delays, reorders and drops messages. It never duplicates one, resends a request, disturbs a clock or restarts a node.
//! A trial can show that a program recovers from a restart. No short trial can show that it tolerates the others, so the user
//! has to name them.
//!
//! `trial/program.rs` measures the program in that trial, and `shrink/budgeted.rs` orders the passes that shrink its failures.

use anachron_findings::coverage::SearchNote;
use anachron_scenario::{Scenario, Variant};
use anachron_sim::plan::{FaultType, RandomEntry, Tolerated};
use anachron_sim::{AfterTimeout, ClientPlan, Fault, NodeChoice, Workload};
use anachron_vocabulary::{NodeId, Operation, VirtualTime};
use serde_json::{Map, Value as Json};

use super::trial::{ProgramTrial, Restart};
use crate::requirements::is_probe_client;
use crate::swarm::Kind;

pub(super) const CLOCK_SPEED: &str = "clock_speed";

/// The options that adapt a program to a scenario. Any other changes one of its arguments.
const ADAPTATIONS: [&str; 6] =
    ["warm_up", "initial_leader", CLOCK_SPEED, "retry_unavailable", "integers", ProgramTrial::OPTION];

/// The number of response times that a client waits in addition to its drawn timeout.
const PATIENCE: u64 = 2;

/// Returns the options of a variant that change the program's arguments.
pub(super) fn arguments(variant: &Variant) -> Map<String, Json> {
    let mut options = variant.strategy.options.clone();
    options.retain(|name, _| !ADAPTATIONS.contains(&name.as_str()));
    options
}

/// Renames the nodes `n1`, `n2` and so on to `n0`, `n1` and so on, unless they have other names.
pub(super) fn number_from_zero(scenario: &mut Scenario) {
    let names = |first| {
        (first..).take(scenario.cluster.nodes.len()).map(|number: usize| format!("n{number}")).collect()
    };
    let [usual, from_zero]: [Vec<String>; 2] = [names(1), names(0)];
    if scenario.cluster.nodes == usual {
        scenario.cluster.nodes = from_zero;
        scenario.variants[0].strategy.options.remove("initial_leader");
        crate::shrink::relabel_faults(scenario);
    }
}

impl ProgramTrial {
    /// Returns whether the program must tolerate a type of fault.
    fn allows(self, row: &FaultType) -> bool {
        match row.programs {
            Tolerated::Always => true,
            Tolerated::WithDisk => matches!(self.restart, Restart::Kept(_)),
            Tolerated::Never => false,
        }
    }

    /// Returns whether a kind of fault is worth drawing, because [`restrict`](Self::restrict) keeps its main effect.
    pub(super) fn allows_kind(self, kind: Kind) -> bool {
        kind == Kind::Client || kind.main_fault().is_some_and(|row| self.allows(row))
    }

    /// Removes whatever the program need not tolerate from a scenario. `is_named` tells which fields the user has chosen.
    pub(super) fn restrict(self, scenario: &mut Scenario, is_named: &dyn Fn(&str) -> bool) {
        if !is_named("faults") && !is_named("fault_plan") {
            self.restrict_faults(scenario);
        }
        if !is_named("operator") {
            scenario.operator.clear();
        }

        let nodes: Vec<NodeId> = scenario.node_ids().collect();
        for client in &mut scenario.clients {
            let is_probe = matches!(client.workload, Workload::Script(_)) && is_probe_client(&client.name);
            if is_probe || !is_named("clients.timeout") {
                client.timeout = client.timeout + self.response.unwrap_or_default().saturating_mul(PATIENCE);
            }
            if is_probe {
                make_repeatable(client, &nodes, self.forwards);
            } else if !is_named("clients.retry") {
                client.retry.after_timeout = AfterTimeout::GiveUp;
            }
        }

        if let Restart::Kept(time) = self.restart
            && !is_named("recovery.settle")
        {
            scenario.recovery.settle = scenario.recovery.settle + time;
        }
        scenario.variants[0].strategy.options.entry("integers").or_insert(true.into());
        if self.needs_node_zero {
            number_from_zero(scenario);
        }
    }

    fn restrict_faults(self, scenario: &mut Scenario) {
        let is_excess = |part: &Fault| !part.row().is_some_and(|row| self.allows(row));
        scenario.faults.retain(|scheduled| {
            if scheduled.at > VirtualTime::ZERO {
                return !scheduled.fault.any_part(&is_excess);
            }
            // The user's clock offsets stay. The delayed boot would undo the warm-up, and start all nodes at the same instant.
            !scheduled.fault.any_part(&|part| part.crash_target().is_some())
        });

        scenario.fault_plan.entries.retain(|entry| match entry {
            RandomEntry::Recurring(fault) => self.allows(fault.kind.row()),
            _ => true,
        });
    }

    /// Returns the notes on the faults that [`restrict`](Self::restrict) removes.
    pub(super) fn notes(self) -> Vec<SearchNote> {
        let mut notes = vec![SearchNote::new(
            "maelstrom",
            "not tested: duplicated messages and clock faults, because Maelstrom causes neither",
            "to test them, name them, as in `--chaos --faults partition,duplicating,clock-step`",
        )];
        let use_disk = "to test them, keep its state in the directory that `ANACHRON_DISK` names";
        let (reason, hint) = match self.restart {
            Restart::Kept(_) => return notes,
            Restart::Elsewhere => (
                "keeps its data outside its disk, and may not expect a restart",
                "to test them, name them, as in `--chaos --faults partition,crash`",
            ),
            Restart::Lost => ("lost an acknowledged write when all nodes restarted in a trial", use_disk),
            Restart::Unknown => ("did not read a write back after all nodes restarted in a trial", use_disk),
        };
        notes.push(SearchNote::new(
            "crashes",
            &format!("not tested: crashes, because the program {reason}"),
            hint,
        ));
        notes
    }
}

/// Lets a probe client retry until it gets a result. It only reads, because a program may execute a resent update twice.
fn make_repeatable(client: &mut ClientPlan, nodes: &[NodeId], is_forwarded: bool) {
    let Workload::Script(script) = &mut client.workload else { return };
    for scripted in script {
        scripted.operation = Operation::Read;
        scripted.node = scripted.node.filter(|_| is_forwarded);
    }
    client.retry.after_timeout = AfterTimeout::NewRequest;
    if !is_forwarded && matches!(&client.choice, NodeChoice::Leader(only) if only.len() == 1) {
        client.choice = NodeChoice::Leader(nodes.to_vec());
    }
}
