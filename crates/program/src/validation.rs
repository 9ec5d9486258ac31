//! Validates the settings of a test.
//!
//! # Differences from Maelstrom's options
//!
//! The node names from `--nodes-file`, `--nodes` and `--node` are combined, in that order, and each option may be repeated.
//! `--node-count` overrides all three. In Maelstrom, it replaces only `--nodes`, and the last `--nodes` applies.
//!
//! - `--nemesis`
//!   - Maelstrom: Allows spaces around commas. The last list applies.
//!   - Anachron: Allows no spaces. Repeated lists are combined.
//! - `--bin`
//!   - Maelstrom: Resolves symbolic links.
//!   - Anachron: Does not resolve them. A bare name is looked up in `PATH` if no file has that name.
//! - `--nodes 3`, `-n 3`
//!   - Maelstrom: A node named `3`.
//!   - Anachron: `--nodes 3` means three nodes; `-n 3` is an error.
//! - Node names
//!   - Maelstrom: Any text. A name that starts with `c` counts as a client.
//!   - Anachron: Up to 200 letters, digits, `-`, `_` and `.`, starting with a letter or digit. In `--nodes`, a name cannot start
//!     with a digit. The names of services, and `c` followed by a number, are rejected.
//! - Sizes
//!   - Maelstrom: Unlimited.
//!   - Anachron: `--rate` up to 1,000,000; `--node-count` up to 100; `--key-count` and `--max-txn-length` up to 1,000;
//!     `--concurrency` up to `1000`, or `1000n` (1,000 clients per node).
//! - `--log-stderr`, `--log-net-send`, `--log-net-recv`
//!   - Maelstrom: Print during the run.
//!   - Anachron: Print after the run, for the reported seed, with virtual times.
//! - `serve`
//!   - Maelstrom: Listens on all interfaces.
//!   - Anachron: Listens on `--host`, by default 127.0.0.1.

use std::collections::BTreeSet;

use anachron_environment::{Fault, FaultEffect, RandomEntry, Scope};
use anachron_vocabulary::{Diagnostic, VirtualDuration};

use super::{Error, Nemesis, Test};
use crate::runtime::Test as TestGenerator;

const MAX_NAME_LENGTH: usize = 200;

impl Test {
    /// Returns the names of the operations to generate. Fails if there are none, or if one is unknown.
    pub(super) fn validated_operations(&self) -> Result<Vec<&str>, Error> {
        let (workload, known) = (self.workload, self.workload.operation_names());
        let Some(names) = &self.operations else { return Ok(known.to_vec()) };
        let problem = match names.iter().find(|name| !known.contains(&name.as_str())) {
            Some(name) => format!("the `{workload}` workload has no operation `{}`", name.escape_debug()),
            None if names.is_empty() => "at least one operation is required".to_owned(),
            None => return Ok(names.iter().map(String::as_str).collect()),
        };
        Err(Error::Invalid(Diagnostic::new(problem).with_hint(format!("choose from {}", known.join(", ")))))
    }

    /// Validates the settings, and returns the scenario generator that they describe.
    pub(super) fn validated_generator(&self) -> Result<TestGenerator, Error> {
        let TestGenerator { nodes, keys, steps, writes, time, nemesis_interval, .. } =
            &self.scenario_generator;
        let clients = self.clients.unwrap_or(self.clients_per_node.saturating_mul(nodes.len()));
        let valid_durations = VirtualDuration::micros(100)..=VirtualDuration::secs(1_000_000);
        let requirements = [
            (
                u16::try_from(nodes.len()).is_ok_and(|count| count > 0),
                "the number of nodes must be from 1 to 65535",
            ),
            (clients > 0, "the number of clients must be at least 1"),
            (*keys > 0, "the number of keys must be at least 1"),
            (*steps > 0, "the maximum transaction length must be at least 1"),
            (*writes > 0, "the maximum number of writes per key must be at least 1"),
            ((0.0..=1e6).contains(&self.rate), "the rate must be from 0 to 1000000"),
            (
                [time, nemesis_interval].iter().all(|d| valid_durations.contains(d)),
                "the time limit and the nemesis interval must be from 0.1 ms to 1000000 s",
            ),
        ];
        if let Some((_, message)) = requirements.iter().find(|(is_met, _)| !is_met) {
            return Err(Error::Invalid((*message).into()));
        }
        validate_node_names(nodes).map_err(|problem| Error::Invalid(problem.into()))?;
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // positive, and the cast saturates
        let pause = (self.rate > 0.0).then(|| VirtualDuration((1.0 / self.rate * 1e9) as u64));
        Ok(TestGenerator { clients, pause, ..self.scenario_generator.clone() })
    }

    /// Returns whether a fault pauses a node or changes its clock.
    pub(super) fn needs_virtual_time(&self) -> bool {
        let Some(scenario) = &self.scenario else {
            return self
                .scenario_generator
                .nemeses
                .iter()
                .any(|nemesis| matches!(nemesis, Nemesis::Clock | Nemesis::Pause));
        };
        let is_random = scenario.fault_plan.entries.iter().any(|entry| match entry {
            RandomEntry::Recurring(fault) => {
                fault.scope != Scope::Clients && is_pause_or_clock(fault.kind.row().effect)
            }
            RandomEntry::ClockSkew(_) | RandomEntry::ClockDrift { .. } => true,
        });
        is_random || scenario.faults.iter().any(|scheduled| affects_time(&scheduled.fault))
    }
}

/// Returns whether `fault`, or any fault inside it, pauses a node or changes its clock.
fn affects_time(fault: &Fault) -> bool {
    fault.any_part(&|part| part.node().is_some() && part.effect().is_some_and(is_pause_or_clock))
}

fn is_pause_or_clock(effect: FaultEffect) -> bool {
    effect == FaultEffect::Pause || effect.changes_clock()
}

/// Checks that the names are unique, differ from those of clients and services, and are valid as file names.
fn validate_node_names(names: &[String]) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    for name in names {
        let is_portable = name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && name.len() <= MAX_NAME_LENGTH
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        let problem = if !is_portable {
            "a name has up to 200 letters, digits, `-`, `_` and `.`, and starts with a letter or digit"
        } else if name.strip_prefix('c').is_some_and(|number| number.parse::<u64>().is_ok()) {
            "names such as `c1` belong to clients"
        } else if ["lin-kv", "seq-kv", "lww-kv", "lin-tso"].contains(&&**name) {
            "it is the name of a service"
        } else if !seen.insert(name) {
            "it is given twice"
        } else {
            continue;
        };
        return Err(format!("invalid node name `{}`: {problem}", name.escape_debug()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::NodeId;

    use super::*;

    #[test]
    fn nested_pauses_affect_time() {
        let pauses = Fault::Together([0, 1].map(|node| Fault::Pause { node: NodeId(node) }).into());
        assert!(affects_time(&pauses));
        assert!(affects_time(&Fault::AtLeader(vec![pauses])));
        assert!(!affects_time(&Fault::Together(vec![Fault::DiskFull { node: NodeId(0) }])));
    }
}
