//! The fields of a scenario file that [`Scenario`] has no field for.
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
//!
//! `Scenario` cannot gain fields, but everything that copies, shrinks or saves one must keep these. They are therefore stored in
//! [`Scenario::settings`], under a key that no file can use. Only this module knows that.

use std::collections::BTreeMap;

use anachron_vocabulary::VirtualDuration;
use anachron_world::{
    ClientSettings, FaultPlan, PlanSupplement, RandomEntry, RandomFaults, SimulationSettings, Workload,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json, json};

use crate::model::FENCING_LOCK;
use crate::quantity::DurationText;
use crate::resolve::plan::read_groups;
use crate::serialize::plan::write_groups;
use crate::{Model, Scenario, SettingLists};

const KEY: &str = "$extension";

/// The engine that runs a file which names none, or an earlier one.
const DEFAULT_ENGINE: u32 = 3;

/// The checks that one variant is known to fail.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum KnownFailures {
    One(String),
    Several(Vec<String>),
}

impl From<Vec<String>> for KnownFailures {
    fn from(rules: Vec<String>) -> Self {
        match <[String; 1]>::try_from(rules) {
            Ok([rule]) => Self::One(rule),
            Err(rules) => Self::Several(rules),
        }
    }
}

impl From<KnownFailures> for Vec<String> {
    fn from(known: KnownFailures) -> Self {
        match known {
            KnownFailures::One(rule) => vec![rule],
            KnownFailures::Several(rules) => rules,
        }
    }
}

/// The fields, as a file has them.
#[derive(Serialize, Deserialize, Default)]
#[serde(default)]
pub(crate) struct Extension {
    /// The name of the model, if [`Model`] has no variant for it.
    pub(crate) model: Option<String>,
    pub(crate) simulation: Simulation,
    pub(crate) allow_idle: BTreeMap<String, String>,
    pub(crate) known_failures: BTreeMap<String, KnownFailures>,
    pub(crate) measurement: Measurement,
    pub(crate) checks: Option<crate::Checks>,
    pub(crate) steps: Option<Vec<String>>,
    /// The fields of the clients that have any, by name. A file has them in its `clients`.
    pub(crate) clients: BTreeMap<String, ClientFields>,
    /// The random faults that [`Scenario::fault_plan`] cannot hold. A file has them in its `fault_plan` and `cluster`.
    pub(crate) random_faults: StoredSupplement,
}

/// The stored form of a [`PlanSupplement`].
#[derive(Serialize, Deserialize, Default)]
#[serde(default)]
pub(crate) struct StoredSupplement {
    groups: Map<String, Json>,
    clock_drift_ppm: Option<u32>,
    unset_max_down: Option<u16>,
}

impl StoredSupplement {
    /// Divides random faults between [`Scenario::fault_plan`] and the extension.
    pub(crate) fn split(faults: &RandomFaults, nodes: &[String]) -> (Option<FaultPlan>, Self) {
        if faults.entries.is_empty() {
            return (None, Self::default());
        }
        let (plan, supplement) = faults.to_stored(u16::try_from(nodes.len()).unwrap_or(u16::MAX));
        let stored = Self {
            groups: write_groups(&supplement.entries, nodes).expect("a file has no nested random faults"),
            clock_drift_ppm: faults.clock_drift_ppm(),
            unset_max_down: supplement.unset_max_down,
        };
        (Some(plan), stored)
    }
}

/// The `measurement` object, which affects only metrics.
#[derive(Serialize, Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(crate) struct Measurement {
    warm_up: Option<DurationText>,
    max_wait: Option<DurationText>,
}

/// The stored form of [`ClientSettings`].
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize, Default)]
pub(crate) struct ClientFields {
    pub(crate) rate: Option<f64>,
    pub(crate) arrivals: Option<u32>,
    pub(crate) backoff_multiplier: Option<f64>,
    pub(crate) max_backoff: Option<DurationText>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) repeats_mix: bool,
}

impl ClientFields {
    fn to_settings(self) -> ClientSettings {
        let mut settings = ClientSettings::default();
        settings.rate = self.rate;
        settings.arrivals = self.arrivals;
        settings.backoff_multiplier = self.backoff_multiplier;
        settings.max_backoff = self.max_backoff.map(|max| max.0);
        settings.repeats_mix = self.repeats_mix;
        settings
    }
}

/// The `simulation` object, which overrides the engine's defaults.
#[derive(Serialize, Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(crate) struct Simulation {
    final_reads: Option<bool>,
    pub(crate) wait_for_leader: Option<bool>,
    retry_reads: Option<bool>,
    release_locks: Option<bool>,
    expire_leases: Option<bool>,
    spread_clients: Option<bool>,
    service_time: Option<bool>,
    program_disk: Option<bool>,
    benchmark: Option<bool>,
}

impl Extension {
    pub(crate) fn of(scenario: &Scenario) -> Self {
        let decode = |json| Self::deserialize(json).expect("only this module writes the key");
        let mut extension: Self = scenario.settings.get(KEY).map(decode).unwrap_or_default();
        // Removing the plan removes all random faults, and changing its limit makes that explicit.
        match &scenario.fault_plan {
            None => extension.random_faults = StoredSupplement::default(),
            Some(plan) => {
                _ = extension.random_faults.unset_max_down.take_if(|limit| *limit != plan.max_nodes_down);
            }
        }
        // Since the file was parsed, a client may have been removed or given a script.
        let mut stored = std::mem::take(&mut extension.clients);
        for client in &scenario.clients {
            let Some(mut fields) = stored.remove(&client.name) else { continue };
            if let Workload::Script(_) = client.workload {
                fields = ClientFields { rate: None, arrivals: None, repeats_mix: false, ..fields };
            }
            if fields != ClientFields::default() {
                extension.clients.insert(client.name.clone(), fields);
            }
        }
        extension
    }

    /// Returns whether a field is set, without decoding any.
    pub(crate) fn has_field(scenario: &Scenario, name: &str) -> bool {
        scenario.settings.get(KEY).is_some_and(|fields| fields.get(name).is_some())
    }

    /// Decodes one field, which is much faster than decoding all. It must be one that [`Self::of`] does not adjust.
    pub(crate) fn field<T: DeserializeOwned + Default>(scenario: &Scenario, name: &str) -> T {
        let json = scenario.settings.get(KEY).and_then(|fields| fields.get(name));
        json.map(|json| T::deserialize(json).expect("only this module writes the key")).unwrap_or_default()
    }

    /// Returns the fields that are set, and that a file has at its top level.
    pub(crate) fn top_level_fields(self) -> Map<String, Json> {
        Self { clients: BTreeMap::new(), random_faults: StoredSupplement::default(), ..self }.fields()
    }

    /// Returns the fields that are set.
    pub(crate) fn fields(&self) -> Map<String, Json> {
        let Json::Object(mut fields) = json!(self) else { unreachable!("a struct is an object") };
        remove_unset(&mut fields);
        fields
    }

    /// Returns the value of [`Scenario::settings`] for these fields and a file's presets.
    pub(crate) fn store(&self, mut presets: SettingLists) -> SettingLists {
        let fields = self.fields();
        if !fields.is_empty() {
            presets.insert(KEY.to_owned(), fields.into());
        }
        presets
    }
}

fn remove_unset(fields: &mut Map<String, Json>) {
    fields.values_mut().filter_map(Json::as_object_mut).for_each(remove_unset);
    fields.retain(|_, value| !value.is_null() && !value.as_object().is_some_and(Map::is_empty));
}

impl Scenario {
    /// Returns the engine version that runs the scenario.
    pub fn engine_version(&self) -> u32 {
        self.engine.unwrap_or_default().max(DEFAULT_ENGINE)
    }

    /// Returns the defaults of the scenario's engine, overridden by the file's `simulation` object.
    pub fn simulation_settings(&self) -> SimulationSettings {
        let Extension { simulation: file, clients, .. } = Extension::of(self);
        let mut settings = SimulationSettings::of_engine(self.engine_version());
        settings.final_reads = file.final_reads.unwrap_or(settings.final_reads);
        settings.wait_for_leader = file.wait_for_leader.unwrap_or(settings.wait_for_leader);
        settings.first_planned_fault = settings.wait_for_leader.then_some(self.faults.len());
        settings.retry_reads = file.retry_reads.unwrap_or(settings.retry_reads);
        settings.release_locks = file.release_locks.unwrap_or(settings.release_locks);
        settings.expire_leases =
            file.expire_leases.unwrap_or(settings.expire_leases || self.has_fencing_tokens());
        settings.spread_clients = file.spread_clients.unwrap_or(settings.spread_clients);
        settings.service_time = file.service_time.unwrap_or(settings.service_time);
        settings.program_disk = file.program_disk.unwrap_or(settings.program_disk);
        settings.benchmark = file.benchmark.unwrap_or(settings.benchmark);
        settings.script = self.script();
        settings.clients = clients.into_iter().map(|(name, fields)| (name, fields.to_settings())).collect();
        settings
    }

    /// Returns whether supervised node programs have a simulated disk, as they do unless the file says otherwise.
    #[doc(hidden)]
    pub fn has_program_disk(&self) -> bool {
        Extension::field::<Simulation>(self, "simulation").program_disk.unwrap_or(true)
    }

    /// Gives node programs an ordinary directory, so that a crash only kills them.
    #[doc(hidden)]
    pub fn remove_program_disk(&mut self) {
        let mut extension = Extension::of(self);
        extension.simulation.program_disk = Some(false);
        self.settings = extension.store(self.presets());
    }

    /// Returns all faults that the seed decides. [`fault_plan`](Self::fault_plan) has only some of them.
    #[doc(hidden)]
    pub fn random_faults(&self) -> RandomFaults {
        self.fault_plan.as_ref().map(|plan| plan.view(&self.plan_supplement())).unwrap_or_default()
    }

    /// Replaces all faults that the seed decides.
    #[doc(hidden)]
    pub fn set_random_faults(&mut self, faults: &RandomFaults) {
        let mut extension = Extension::of(self);
        (self.fault_plan, extension.random_faults) = StoredSupplement::split(faults, &self.cluster.nodes);
        self.settings = extension.store(self.presets());
    }

    /// Returns the random faults that [`fault_plan`](Self::fault_plan) lacks.
    #[doc(hidden)]
    pub fn plan_supplement(&self) -> PlanSupplement {
        let StoredSupplement { groups, clock_drift_ppm, unset_max_down } = Extension::of(self).random_faults;
        let mut entries = Vec::new();
        if !groups.is_empty() {
            entries = read_groups(&Json::Object(groups).to_string(), &self.cluster.nodes);
        }
        entries.extend(clock_drift_ppm.map(|max_ppm| RandomEntry::ClockDrift { max_ppm }));
        PlanSupplement { entries, unset_max_down }
    }

    /// Returns the time at the start of a run that metrics ignore.
    pub fn warm_up(&self) -> VirtualDuration {
        Extension::field::<Measurement>(self, "measurement")
            .warm_up
            .map_or(VirtualDuration::ZERO, |time| time.0)
    }

    /// Returns the wait for a success at which the system counts as unavailable, if the file sets it.
    pub fn max_wait(&self) -> Option<VirtualDuration> {
        Extension::field::<Measurement>(self, "measurement").max_wait.map(|time| time.0)
    }

    /// Returns whether the model is `fencing-lock`: a [`Model::Mutex`] whose grants have increasing tokens.
    pub fn has_fencing_tokens(&self) -> bool {
        self.model == Model::Mutex && Extension::of(self).model.as_deref() == Some(FENCING_LOCK)
    }

    /// Returns the name of the model that histories are checked against.
    pub fn model_name(&self) -> &'static str {
        if self.has_fencing_tokens() { FENCING_LOCK } else { self.model.name() }
    }

    /// Returns the file's `allow_idle` object: the names of what may have no effect, each with the reason.
    pub fn allowed_idle(&self) -> BTreeMap<String, String> {
        Extension::field(self, "allow_idle")
    }

    /// Adds an entry to `allow_idle`.
    #[doc(hidden)]
    pub fn allow_idle(&mut self, name: &str, reason: &str) {
        let mut extension = Extension::of(self);
        extension.allow_idle.insert(name.to_owned(), reason.to_owned());
        self.settings = extension.store(self.presets());
    }

    /// Returns the file's `known_failures` object: the names of variants, each with the checks that it must fail.
    #[doc(hidden)]
    pub fn known_failures(&self) -> BTreeMap<String, Vec<String>> {
        let stored: BTreeMap<String, KnownFailures> = Extension::field(self, "known_failures");
        stored.into_iter().map(|(variant, rules)| (variant, rules.into())).collect()
    }

    /// Replaces the `known_failures` object.
    #[doc(hidden)]
    pub fn set_known_failures(&mut self, known_failures: BTreeMap<String, Vec<String>>) {
        let known_failures =
            known_failures.into_iter().map(|(variant, rules)| (variant, rules.into())).collect();
        self.settings = Extension { known_failures, ..Extension::of(self) }.store(self.presets());
    }

    /// Returns the groups of named settings in the file's `settings` object.
    pub fn presets(&self) -> SettingLists {
        let mut presets = self.settings.clone();
        presets.shift_remove(KEY);
        presets
    }
}
