//! Serializes a scenario to the file format.
//!
//! ```
//! # let text = include_str!("../../../../scenarios/lamport-1-5-1.json");
//! use anachron_scenario::Scenario;
//!
//! let mut scenario = Scenario::parse(text).expect("a valid scenario");
//! scenario.title = "A new title".to_owned();
//! let json = scenario.to_json().expect("a serializable scenario");
//! assert_eq!(Scenario::parse(&json).as_ref(), Ok(&scenario));
//! ```
//!
//! Defaults are omitted and identical clients are grouped, as in a handwritten file. The output is resolved
//! again and compared with the input, so a scenario that the format cannot represent causes an error instead
//! of silently changing.

mod client;
mod cluster;
mod fault;
pub(crate) mod layout;
mod names;
mod plan;
pub(crate) mod quantity;
mod variant;

use anachron_vocabulary::{Diagnostic, Key};
use serde_json::{Map, Value as Json, json};

use self::names::Names;
use self::quantity::{duration, scalar};
use crate::quantity::DurationText;
use crate::resolve::load::KeySharing;
use crate::{Recovery, Scenario, SimulationOverrides};

/// An error for a scenario that the file format cannot represent.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct WriteError(Diagnostic);

impl From<WriteError> for Diagnostic {
    fn from(error: WriteError) -> Self {
        error.0
    }
}

impl WriteError {
    fn new(message: impl Into<Diagnostic>) -> Self {
        Self(message.into())
    }
}

/// A builder for a JSON object that preserves the order of its fields.
#[derive(Default)]
struct Object(Map<String, Json>);

impl Object {
    /// Adds a field.
    fn with(mut self, name: &str, value: impl Into<Json>) -> Self {
        self.0.insert(name.to_owned(), value.into());
        self
    }

    /// Adds a field unless it has its default value.
    fn with_unless(self, is_default: bool, name: &str, value: impl Into<Json>) -> Self {
        if is_default { self } else { self.with(name, value) }
    }

    /// Adds a field if `value` is `Some`.
    fn with_some(self, name: &str, value: Option<impl Into<Json>>) -> Self {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }

    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl From<Object> for Json {
    fn from(object: Object) -> Self {
        Self::Object(object.0)
    }
}

/// Returns the fields of the scenario's file, and checks that they resolve to an equal scenario.
pub(crate) fn write(scenario: &Scenario) -> Result<Json, WriteError> {
    exact_file(scenario).ok_or_else(|| explain_failure(&normalize(scenario)))
}

/// Like [`write()`], but does not look for the reason of a failure.
pub(crate) fn exact_file(scenario: &Scenario) -> Option<Json> {
    let scenario = normalize(scenario);
    // Keys are numbered in order of first use by default. Write a `keys` field only if that order does not
    // round-trip.
    let mut files = [false, true].into_iter().filter_map(|with_keys| to_json(&scenario, with_keys).ok());
    files.find(|file| Scenario::from_json(file).is_some_and(|resolved| resolved == scenario))
}

/// Returns why no file represents a normalized scenario.
fn explain_failure(scenario: &Scenario) -> WriteError {
    match to_json(scenario, true).map(|file| Scenario::parse(&layout::format_file(&file))) {
        Ok(Ok(parsed)) => WriteError::new(format!(
            "the scenario file format cannot represent this scenario's {}",
            first_difference(scenario, &parsed)
        )),
        Ok(Err(errors)) => WriteError(errors.diagnostic()),
        Err(error) => error,
    }
}

/// Returns an equivalent scenario, in the form that parsing gives it.
fn normalize(scenario: &Scenario) -> Scenario {
    let mut normal = scenario.clone();
    normal.fault_plan.normalize(u16::try_from(scenario.cluster.nodes.len()).unwrap_or(u16::MAX));
    let mut sharing = KeySharing::default();
    for client in &mut normal.clients {
        sharing.share(&mut client.workload);
    }
    normal
}

impl serde::Serialize for DurationText {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        duration(self.0).serialize(serializer)
    }
}

/// Names the first part of the scenario that did not survive the round trip.
fn first_difference(scenario: &Scenario, parsed: &Scenario) -> &'static str {
    match () {
        () if scenario.faults != parsed.faults => "faults",
        () if scenario.fault_plan != parsed.fault_plan => "fault plan",
        () if scenario.cluster != parsed.cluster => "links, clocks or disks",
        () if scenario.clients != parsed.clients => "clients",
        () if scenario.keys != parsed.keys => "keys",
        () if (&scenario.initial, &scenario.initial_by_key) != (&parsed.initial, &parsed.initial_by_key) => {
            "initial values"
        }
        () if scenario.operator != parsed.operator => "operator actions",
        () if scenario.variants != parsed.variants => "variants",
        () => "descriptive fields",
    }
}

fn to_json(scenario: &Scenario, with_keys: bool) -> Result<Json, WriteError> {
    let names = Names::new(scenario);
    let text = |text: &Option<String>| text.clone();
    let faults: Vec<Json> =
        scenario.faults.iter().map(|fault| fault::to_json(fault, &names)).collect::<Result<_, _>>()?;
    let fault_plan =
        scenario.fault_plan.has_recurring().then(|| plan::to_json(&scenario.fault_plan, scenario));
    let variants: Vec<Json> =
        scenario.variants.iter().map(|variant| variant::to_json(variant, scenario, &names)).collect();

    let operator = variant::operator(&scenario.operator, &names);
    let mut file = Object::default()
        .with("id", &*scenario.id)
        .with_some("engine", scenario.engine)
        .with_some("number", scenario.number)
        .with("title", &*scenario.title)
        .with_unless(!scenario.course, "course", true)
        .with_some("theme", text(&scenario.theme))
        .with_some("lesson", text(&scenario.lesson))
        .with_unless(scenario.setup.is_empty(), "setup", &*scenario.setup)
        .with_unless(scenario.result.is_empty(), "result", &*scenario.result)
        .with_some("why", text(&scenario.why))
        .with_some("rule", text(&scenario.rule))
        .with_some("fix", text(&scenario.fix))
        .with_unless(scenario.in_practice.is_empty(), "in_practice", json!(scenario.in_practice))
        .with_some("question", text(&scenario.question))
        .with_some("answer", text(&scenario.answer))
        .with_unless(scenario.source.is_empty(), "source", &*scenario.source)
        .with("model", scenario.model.name())
        .with_some("initial", initial(scenario))
        .with_unless(!with_keys, "keys", scenario.keys.clone())
        .with("cluster", cluster::to_json(&scenario.cluster, &scenario.fault_plan, &names))
        .with("clients", client::to_json(scenario, &names))
        .with_unless(faults.is_empty(), "faults", faults)
        // A fault's position selects its random numbers and is part of the fingerprint, so sorting would change the run.
        .with_unless(scenario.faults.is_sorted_by_key(|fault| fault.at), "keep_fault_order", true)
        .with_some("fault_plan", fault_plan)
        .with_unless(operator.is_empty(), "operator", operator)
        .with("duration", duration(scenario.duration))
        .with_unless(scenario.recovery == Recovery::default(), "recovery", recovery(&scenario.recovery))
        .with("variants", variants)
        .with_unless(scenario.presets.is_empty(), "settings", scenario.presets.clone());
    if scenario.has_steps() {
        file.0.retain(|field, _| !crate::steps::REPLACED_FIELDS.contains(&field.as_str()));
    }

    let simulation = simulation(scenario.simulation);
    let measurement = Object::default()
        .with_some("warm_up", scenario.measurement.warm_up.map(duration))
        .with_some("max_wait", scenario.measurement.max_wait.map(duration));
    Ok(file
        .with_unless(simulation.is_empty(), "simulation", simulation)
        .with_unless(scenario.allow_idle.is_empty(), "allow_idle", json!(scenario.allow_idle))
        .with_unless(scenario.known_failures.is_empty(), "known_failures", known_failures(scenario))
        .with_unless(measurement.is_empty(), "measurement", measurement)
        .with_some("checks", scenario.checks.as_ref().map(|checks| json!(checks)))
        .with_some("steps", scenario.steps.clone())
        .into())
}

fn simulation(overrides: SimulationOverrides) -> Object {
    let Json::Object(mut fields) = json!(overrides) else { unreachable!("a struct is an object") };
    fields.retain(|_, value| !value.is_null());
    Object(fields)
}

/// Serializes the known failures, with a single check as a string.
fn known_failures(scenario: &Scenario) -> Json {
    let checks = |checks: &[String]| if let [check] = checks { json!(check) } else { json!(checks) };
    scenario.known_failures.iter().map(|(variant, names)| (variant.clone(), checks(names))).collect()
}

fn initial(scenario: &Scenario) -> Option<Json> {
    if scenario.initial_by_key.is_empty() {
        let is_default = scenario.initial == scenario.model.default_initial();
        return (!is_default).then(|| scalar(&scenario.initial));
    }
    let name = |key: Key| scenario.keys.get(key.index()).cloned();
    let per_key =
        scenario.initial_by_key.iter().filter_map(|(&key, value)| Some((name(key)?, scalar(value))));
    Some(Json::Object(per_key.collect()))
}

fn recovery(recovery: &Recovery) -> Json {
    let default = Recovery::default();
    Object::default()
        .with_unless(recovery.heal == default.heal, "heal", recovery.heal)
        .with_unless(recovery.settle == default.settle, "settle", duration(recovery.settle))
        .into()
}
