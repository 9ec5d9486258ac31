//! Generates the scenarios of the guarantee matrix. Each has a variant for every mode that can run in it.
//!
//! To make rows comparable, all variants get the same operations and, for a given seed, the same faults. The faults are therefore
//! those that every built-in mode tolerates, and clients give up after a timeout. A [campaign](crate::campaign) tests the rest of
//! a mode's fault model. Each client is a session that contacts its home node first, and another node only when redirected, as
//! the session guarantees assume.
//!
//! - `matrix-faults`: sessions read and write two registers under random faults, which are then healed.
//! - `matrix-cut-n1-n2`: the named minority is permanently partitioned. A client at each of its nodes writes
//!   and reads.
//! - `matrix-crash-n1-n4`: the named nodes crash permanently. Starting five seconds later, a client at each
//!   remaining node writes and reads.
//!
//! Lock services have their own scenarios, such as `matrix-locks-cut-l1-l2`, whose faults affect the lock servers. Clients contact
//! the workers, one of which is partitioned with the minority, and the resource is always reachable.

use anachron_scenario::Scenario;
use anachron_strategies::mode::{Clocks, Cluster, Crashes, Object, options, with_value};
use anachron_strategies::{Mode, StrategyEntry, is_built_in, modes, modes_in};
use serde_json::{Value as Json, json};

use crate::{Experiment, ExperimentError};

/// The number of replicas.
pub(super) const NODES: u16 = 5;
/// The prefix of the scenario IDs.
const PREFIX: &str = "matrix-";
/// The infix of the scenario IDs for lock services.
const LOCKS: &str = "locks-";
/// The registers of `matrix-faults`. Other data types use only the first key.
const KEYS: [&str; 2] = ["x", "y"];
/// The number of rounds of operations in each session, and the interval between them.
const ROUNDS: usize = 5;
const ROUND_MS: usize = 700;
/// The name prefix of the clients whose operations measure availability.
pub(super) const PROBE_PREFIX: &str = "asks-at-";

/// A set of replicas, with one bit per node index.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Nodes(u8);

impl Nodes {
    /// Returns every set of `size` nodes, in ascending order of their bit masks.
    pub(crate) fn sets_of(size: u32) -> impl Iterator<Item = Self> {
        (1..1u8 << NODES).map(Self).filter(move |set| set.0.count_ones() == size)
    }

    /// Returns the names of the nodes inside or outside the set.
    fn names(self, cluster: Cluster, inside: bool) -> Vec<String> {
        let mut names = cluster.names(NODES);
        names.truncate(usize::from(NODES));
        let is_inside = |index: usize| self.0 >> index & 1 == 1;
        let replicas = names.into_iter().enumerate();
        replicas.filter(|(index, _)| is_inside(*index) == inside).map(|(_, name)| name).collect()
    }

    /// Parses a set of at most `max_size` nodes, such as `n1-n4`.
    fn parse(text: &str, cluster: Cluster, max_size: u32) -> Option<Self> {
        (1..=max_size).flat_map(Self::sets_of).find(|set| set.names(cluster, true).join("-") == text)
    }
}

/// The faults of a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FaultPattern {
    /// Random faults of the kinds that every built-in mode tolerates.
    Faults,
    /// These nodes are partitioned from the others.
    Cut(Nodes),
    /// These nodes crash and stay down.
    Crash(Nodes),
}

/// A scenario of the matrix.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MatrixScenario {
    /// The faults.
    pub trouble: FaultPattern,
    /// The roles of the nodes.
    pub cluster: Cluster,
}

impl MatrixScenario {
    /// Returns the scenario ID.
    pub fn id(self) -> String {
        let cluster = match self.cluster {
            Cluster::Alike => "",
            Cluster::Locks => LOCKS,
        };
        let join_names = |nodes: Nodes| nodes.names(self.cluster, true).join("-");
        match self.trouble {
            FaultPattern::Faults => format!("{PREFIX}{cluster}faults"),
            FaultPattern::Cut(nodes) => format!("{PREFIX}{cluster}cut-{}", join_names(nodes)),
            FaultPattern::Crash(nodes) => format!("{PREFIX}{cluster}crash-{}", join_names(nodes)),
        }
    }

    /// Parses a scenario ID.
    pub fn parse(id: &str) -> Option<Self> {
        let rest = id.strip_prefix(PREFIX)?;
        let (rest, cluster) =
            rest.strip_prefix(LOCKS).map_or((rest, Cluster::Alike), |rest| (rest, Cluster::Locks));
        let faults = if rest == "faults" {
            FaultPattern::Faults
        } else if let Some(nodes) = rest.strip_prefix("cut-") {
            FaultPattern::Cut(Nodes::parse(nodes, cluster, u32::from(NODES) / 2)?)
        } else {
            FaultPattern::Crash(Nodes::parse(rest.strip_prefix("crash-")?, cluster, u32::from(NODES) - 1)?)
        };
        Some(Self { trouble: faults, cluster })
    }

    /// Returns the scenario as JSON, with a variant for each mode in `table` that supports it.
    ///
    /// The operations and faults do not depend on `table`, so adding a strategy changes no other variant's runs.
    pub fn text(self, table: &[StrategyEntry]) -> String {
        let modes = modes_in(table).filter(|&(entry, mode)| {
            mode.cluster == self.cluster
                && !entry.has_manual_failover(mode)
                && (is_built_in(entry.name) || check_support(entry, mode).is_ok())
        });
        self.generate(&modes.map(|(entry, mode)| variant(entry, mode)).collect::<Vec<_>>()).to_string()
    }

    fn generate(self, variants: &[Json]) -> Json {
        let mut scenario = json!({
            "id": self.id(),
            "source": "The guarantee matrix in reports/catalogue.md",
            "model": self.object().model(),
            "cluster": {
                "nodes": self.cluster.names(NODES),
                "network": {"latency": {"uniform": {"low": "1ms", "high": "10ms"}}},
                "disk": {"sync": {"uniform": {"low": "0ms", "high": "4ms"}}},
            },
            "variants": variants,
        });
        let pattern_fields = match self.trouble {
            FaultPattern::Faults => self.random_fault_fields(),
            FaultPattern::Cut(minority) => self.partition_fields(minority),
            FaultPattern::Crash(down) => self.crash_fields(down),
        };
        for (field, value) in pattern_fields.as_object().expect("an object") {
            scenario[field] = value.clone();
        }
        scenario
    }

    /// Prepares the scenario's variant for one mode.
    pub(super) fn experiment(
        self,
        entry: &StrategyEntry,
        mode: &Mode,
    ) -> Result<Experiment, ExperimentError> {
        let scenario = Scenario::resolve(&self.generate(&[variant(entry, mode)])).map_err(|errors| {
            ExperimentError::World(
                errors.diagnostic().within(format_args!("invalid scenario `{}`", self.id())),
            )
        })?;
        Experiment::with_strategies(std::slice::from_ref(entry), &scenario, &scenario.variants[0])
    }

    fn built_in_modes(self) -> impl Iterator<Item = &'static Mode> {
        modes().map(|(_, mode)| mode).filter(move |mode| mode.cluster == self.cluster)
    }

    /// Returns the data type. A scenario has one model, so all built-in modes with this kind of cluster must
    /// use the same data type.
    fn object(self) -> Object {
        let mut objects = self.built_in_modes().map(|mode| mode.object);
        let first = objects.next().expect("every kind of cluster has a mode");
        assert!(objects.all(|object| object == first), "another data type needs its own scenario");
        first
    }

    /// Returns the clock and crash faults that every built-in mode with this cluster tolerates.
    fn fault_model(self) -> (Clocks, Crashes) {
        let drift = self.built_in_modes().filter_map(|mode| max_drift(mode.clocks)).min();
        let only_minority = self.built_in_modes().any(|mode| mode.crashes == Crashes::MinorityRestarts);
        (
            drift.map_or(Clocks::Anything, Clocks::DriftWithin),
            if only_minority { Crashes::MinorityRestarts } else { Crashes::Restart },
        )
    }

    fn random_fault_fields(self) -> Json {
        let homes = self.cluster.entry_nodes(NODES);
        let sessions: Vec<Json> =
            homes.iter().enumerate().map(|(index, home)| self.session(home, index, homes.len())).collect();
        let (clocks, crashes) = self.fault_model();
        let minority = NODES / 2;
        json!({
            "title": "Client sessions under faults that every strategy should tolerate",
            "setup": "Five nodes act as replicas or lock servers, and each client session is attached to \
                one node. Random network, node, disk and clock faults are injected until 4.5 s, and then \
                all faults are healed.",
            "result": "Only the client operations are scripted. Each seed produces a different run, and all \
                strategies face the same faults for a given seed.",
            "clients": sessions,
            "fault_plan": {
                "from": "300ms", "until": "4500ms", "max_down": minority,
                "max_crashed": if crashes == Crashes::MinorityRestarts { minority } else { NODES },
                "kinds": fault_kinds(clocks),
            },
            "duration": "5s",
            "recovery": {"heal": true, "settle": "2s"},
        })
    }

    /// Returns the client session whose home node is `home`. With registers, each round reads one register,
    /// writes the other and reads both. With other data types, each round updates and reads one list, or
    /// acquires and releases one lock.
    fn session(self, home: &str, index: usize, session_count: usize) -> Json {
        let object = self.object();
        let [write, read] = object.operations();
        let mut operations = Vec::new();
        for round in 0..ROUNDS {
            let [written_key, other_key] =
                [(index + round) % 2, (index + round + 1) % 2].map(|key| KEYS[key]);
            let calls = match object {
                Object::Register => {
                    vec![(read, other_key), (write, written_key), (read, written_key), (read, other_key)]
                }
                Object::Lock | Object::List => vec![(write, KEYS[0]), (read, KEYS[0])],
            };
            let first_index = operations.len();
            let value = (home, 10 * index + round);
            operations
                .extend(calls.into_iter().map(|(f, key)| scripted_operation(object, f, key, home, value)));
            operations[first_index]["at"] =
                json!(format!("{}ms", 400 + ROUND_MS * round + ROUND_MS / session_count * index));
        }
        client(&format!("at-{home}"), home, "250ms", &operations)
    }

    fn partition_fields(self, minority: Nodes) -> Json {
        let [inside, outside] = [true, false].map(|inside| minority.names(self.cluster, inside));
        // Clients of a lock service contact workers, so one worker joins the minority.
        let (homes, others) = match self.cluster {
            Cluster::Alike => (inside.clone(), Vec::new()),
            Cluster::Locks => {
                let mut workers = self.cluster.entry_nodes(NODES);
                let others = workers.split_off(1);
                (workers, others)
            }
        };
        let mut clients = vec![self.warm_up_client()];
        clients.extend(
            homes.iter().enumerate().map(|(index, home)| self.probe_client(home, 2_500 + 700 * index)),
        );
        let probes = homes.iter().map(|home| format!("{PROBE_PREFIX}{home}"));
        let workers = homes.iter().filter(|home| !inside.contains(home)).cloned();
        let minority_side: Vec<String> = inside.iter().cloned().chain(workers).chain(probes).collect();
        let majority_side: Vec<&String> = outside.iter().chain(&others).collect();
        let (inside, outside) = (inside.join(" and "), outside.join(", "));
        json!({
            "title": format!("Availability of a minority: {inside} partitioned"),
            "setup": format!("At 1 s, a partition separates {inside} from {outside}. Starting at 2.5 s, \
                clients send requests to {}.", homes.join(" and ")),
            "result": "The test is whether clients on the minority side receive responses before the scenario ends at 4.5 s.",
            "clients": clients,
            "faults": [{"at": "1s", "partition": [minority_side, majority_side], "label": "partition"}],
            "duration": "4500ms",
            "recovery": {"heal": false},
        })
    }

    fn crash_fields(self, down: Nodes) -> Json {
        let down = down.names(self.cluster, true);
        let homes: Vec<String> =
            self.cluster.entry_nodes(NODES).into_iter().filter(|home| !down.contains(home)).collect();
        let mut clients = vec![self.warm_up_client()];
        for (index, home) in homes.iter().enumerate() {
            // The nodes may not have detected the crash when the first pair of operations is sent, so only
            // the second pair counts.
            let early = self.operation_pair(home, 3_000 + 600 * index, ("early", 10 + index));
            clients.push(client(&format!("early-at-{home}"), home, "500ms", &early));
            clients.push(self.probe_client(home, 6_000 + 600 * index));
        }
        json!({
            "title": format!("Availability after the crash of {}", down.join(", ")),
            "setup": format!("At 1 s, a permanent crash takes down {}. Clients send requests to each of {} \
                in turn, from 3 s and again from 6 s.", down.join(", "), homes.join(", ")),
            "result": "The test is whether every remaining node responds to the requests sent at 6 s or later.",
            "clients": clients,
            "faults": [{"at": "1s", "crash": down}],
            "duration": "9s",
            "recovery": {"heal": false},
        })
    }

    /// Returns a client that writes and reads before any fault, following redirects.
    fn warm_up_client(self) -> Json {
        let homes = self.cluster.entry_nodes(NODES);
        let operations = self.operation_pair(&homes[0], 300, ("before", 0));
        json!({
            "name": "before", "node": {"leader": homes}, "timeout": "500ms", "retry": retry_policy(),
            "operations": operations,
        })
    }

    /// Returns a client whose two operations measure availability.
    fn probe_client(self, home: &str, at_ms: usize) -> Json {
        client(
            &format!("{PROBE_PREFIX}{home}"),
            home,
            "500ms",
            &self.operation_pair(home, at_ms, ("late", at_ms)),
        )
    }

    /// Returns a write and a read, or an acquire and a release, 300 ms apart.
    fn operation_pair(self, home: &str, at_ms: usize, value: (&str, usize)) -> [Json; 2] {
        let object = self.object();
        let [write, read] = object.operations();
        [(write, at_ms), (read, at_ms + 300)].map(|(f, at_ms)| {
            let mut operation = scripted_operation(object, f, KEYS[0], home, value);
            operation["at"] = json!(format!("{at_ms}ms"));
            operation
        })
    }
}

/// Checks that a mode can run in the matrix's scenarios. Every built-in mode can, unless it needs an operator.
///
/// # Errors
/// Fails if the mode has another data type, does not tolerate the faults, or rejects a cluster of five nodes.
pub fn check_support(entry: &StrategyEntry, mode: &Mode) -> Result<(), ExperimentError> {
    let scenario = MatrixScenario { trouble: FaultPattern::Faults, cluster: mode.cluster };
    let (clocks, crashes) = scenario.fault_model();
    let tolerates_drift =
        max_drift(mode.clocks).is_none_or(|bound| max_drift(clocks).is_some_and(|drift| drift <= bound));
    let reason = if mode.object != scenario.object() {
        format!("the matrix requires the `{}` model", scenario.object().model())
    } else if !tolerates_drift || crashes == Crashes::Restart && mode.crashes != crashes {
        format!("the matrix requires a mode that tolerates {}, and {clocks}", crashes.description())
    } else if entry.has_manual_failover(mode) {
        "the matrix has no operator, so it requires a mode that replaces its leader by itself".to_owned()
    } else if let Err(error) = scenario.experiment(entry, mode) {
        return Err(ExperimentError::World(
            error.problem().within(format_args!("the matrix uses {NODES} nodes")),
        ));
    } else {
        return Ok(());
    };
    Err(ExperimentError::World(reason.into()))
}

/// Returns the bound on clock drift in parts per million, if there is one.
fn max_drift(clocks: Clocks) -> Option<u32> {
    match clocks {
        Clocks::Anything => None,
        Clocks::DriftWithin(ppm) => Some(ppm),
    }
}

/// Returns the variant for a mode. It is expected to be linearizable if and only if the mode guarantees that.
fn variant(entry: &StrategyEntry, mode: &Mode) -> Json {
    let verdict = if mode.is_linearizable() { "linearizable" } else { "not-linearizable" };
    json!({
        "name": mode.name,
        "title": entry.summary,
        "expect": {"verdict": verdict},
        "strategy": {"name": entry.name, "options": options(mode, NODES)},
    })
}

/// Returns the kinds and rates of faults for a clock model.
fn fault_kinds(clocks: Clocks) -> Json {
    let mut kinds = json!({
        "partition": {"every": "1500ms", "lasting": "400ms"},
        "isolate": {"every": "1500ms", "lasting": "400ms"},
        "cut": {"every": "1s", "lasting": "500ms"},
        "bridge": {"every": "2s", "lasting": "400ms"},
        "flapping": {"every": "2s", "lasting": "800ms", "period": "60ms", "down": "1/2"},
        "slow-link": {"every": "1s", "lasting": "800ms", "extra": {"exponential": {"mean": "80ms"}}},
        "lossy": {"every": "2s", "lasting": "800ms", "drop": "1/5"},
        "duplicating": {"every": "2s", "lasting": "800ms", "duplicate": "1/4"},
        "reordering": {"every": "2s", "lasting": "800ms", "reorder": "1/4"},
        "crash": {"every": "800ms", "lasting": "250ms"},
        "crash-writing": {"every": "800ms", "lasting": "250ms"},
        "pause": {"every": "1s", "lasting": "250ms"},
        "slow-disk": {"every": "2s", "lasting": "800ms", "extra": {"exponential": {"mean": "20ms"}}},
        "clock-step": {"every": "1s", "at_most": "2s"},
    });
    match clocks {
        Clocks::Anything => kinds["clock-freeze"] = json!({"every": "2s", "lasting": "300ms"}),
        Clocks::DriftWithin(ppm) => {
            kinds["clock-drift"] = json!({"every": "1s", "lasting": "1s", "at_most_ppm": ppm});
        }
    }
    kinds
}

/// Returns an operation that is first sent to `node`. An update's value is `{name}-{number}`, or just
/// `number` for a list.
fn scripted_operation(object: Object, f: &str, key: &str, node: &str, (name, number): (&str, usize)) -> Json {
    let operation = json!({"f": f, "key": key, "node": node});
    let value = if object == Object::List { json!(number) } else { json!(format!("{name}-{number}")) };
    if f == object.operations()[0] { with_value(object, operation, value) } else { operation }
}

/// Returns a client that contacts `home` unless it is redirected.
fn client(name: &str, home: &str, timeout: &str, operations: &[Json]) -> Json {
    json!({
        "name": name, "node": {"leader": [home]}, "timeout": timeout, "retry": retry_policy(),
        "operations": operations,
    })
}

/// Returns the policy that is safe for every mode: retry after a rejection, and give up after a timeout.
fn retry_policy() -> Json {
    json!({"attempts": 12, "backoff": "20ms", "after_timeout": "give-up"})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scenario_ids_round_trip() {
        for cluster in [Cluster::Alike, Cluster::Locks] {
            let sets = |sizes: std::ops::RangeInclusive<u32>| sizes.flat_map(Nodes::sets_of);
            let patterns = std::iter::once(FaultPattern::Faults)
                .chain(sets(1..=2).map(FaultPattern::Cut))
                .chain(sets(1..=4).map(FaultPattern::Crash));
            for faults in patterns {
                let scenario = MatrixScenario { trouble: faults, cluster };
                assert_eq!(MatrixScenario::parse(&scenario.id()), Some(scenario));
            }
        }
        for other in ["matrix-", "matrix-cut-n1-n2-n3", "matrix-crash-n2-n1", "matrix-locks-cut-n1", "faults"]
        {
            assert_eq!(MatrixScenario::parse(other), None, "{other}");
        }
    }
}
