//! The `simulation` and `measurement` objects of a scenario file.
//!
//! ```
//! let scenario = anachron_scenario::Scenario::parse(
//!     r#"{"engine": 4, "simulation": {"retry_reads": false},
//!         "strategy": "raft", "clients": [{"name": "A", "workload": {"operations": 5}}]}"#,
//! )?;
//! let settings = scenario.simulation_settings();
//! assert!(settings.final_reads && !settings.retry_reads);
//! # Ok::<(), anachron_scenario::ScenarioErrors>(())
//! ```

use anachron_environment::SimulationSettings;
use anachron_vocabulary::VirtualDuration;
use serde::{Deserialize, Serialize};

use crate::{Model, Scenario};

/// The engine that runs a file which names none, or an earlier one.
const DEFAULT_ENGINE: u32 = 3;

/// The `measurement` object, which affects only metrics.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Measurement {
    /// The time at the start of a run that metrics ignore.
    pub warm_up: Option<VirtualDuration>,
    /// The wait for a success at which the system counts as unavailable.
    pub max_wait: Option<VirtualDuration>,
}

/// The `simulation` object. Each field overrides the engine's default for the field of [`SimulationSettings`] with the same name.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[allow(missing_docs)] // `SimulationSettings` describes the fields.
pub struct SimulationOverrides {
    pub final_reads: Option<bool>,
    pub wait_for_leader: Option<bool>,
    pub retry_reads: Option<bool>,
    pub release_locks: Option<bool>,
    pub expire_leases: Option<bool>,
    pub spread_clients: Option<bool>,
    pub service_time: Option<bool>,
    pub program_disk: Option<bool>,
    pub benchmark: Option<bool>,
    pub standard_clients: Option<bool>,
    pub end_loss: Option<bool>,
}

impl Scenario {
    /// Returns the engine version that runs the scenario.
    pub fn engine_version(&self) -> u32 {
        self.engine.unwrap_or_default().max(DEFAULT_ENGINE)
    }

    /// Returns the defaults of the scenario's engine, overridden by the file's `simulation` object.
    pub fn simulation_settings(&self) -> SimulationSettings {
        let file = self.simulation;
        let mut settings = SimulationSettings::of_engine(self.engine_version());
        settings.final_reads = file.final_reads.unwrap_or(settings.final_reads);
        settings.wait_for_leader = file.wait_for_leader.unwrap_or(settings.wait_for_leader);
        settings.first_planned_fault = settings.wait_for_leader.then_some(self.faults.len());
        settings.retry_reads = file.retry_reads.unwrap_or(settings.retry_reads);
        settings.release_locks = file.release_locks.unwrap_or(settings.release_locks);
        settings.expire_leases =
            file.expire_leases.unwrap_or(settings.expire_leases || self.model == Model::FencingLock);
        settings.spread_clients = file.spread_clients.unwrap_or(settings.spread_clients);
        settings.service_time = file.service_time.unwrap_or(settings.service_time);
        settings.program_disk = file.program_disk.unwrap_or(settings.program_disk);
        settings.benchmark = file.benchmark.or(file.standard_clients).unwrap_or(settings.benchmark);
        settings.standard_clients = settings.benchmark && file.standard_clients == Some(true);
        settings.end_loss = file.end_loss.unwrap_or(settings.end_loss);
        settings.script = self.script();
        settings
    }

    /// Returns whether supervised node programs have a simulated disk, as they do unless the file says otherwise.
    pub fn has_program_disk(&self) -> bool {
        self.simulation.program_disk.unwrap_or(true)
    }
}
