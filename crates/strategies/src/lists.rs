//! Rejects the lists that the built-in strategies cannot store.
//!
//! Their state machine does not know the model, and takes an object for a string if the first value appended to it is one.

use anachron_scenario::{Model, Scenario, ScenarioError};
use anachron_sim::{OperationKind, Workload};
use anachron_vocabulary::{Diagnostic, Operation, Value, VirtualTime};

use super::Declared;

/// Fails if a list may start with a string, so that a read would return a string instead of a list.
pub fn validate(declared: Declared, scenario: &Scenario) -> Result<(), Diagnostic> {
    match refusal(scenario) {
        Some((_, message)) if declared.built_in_name().is_some() => Err(message),
        _ => Ok(()),
    }
}

impl Declared {
    /// Returns the built-in strategies' error for a script that starts a list with a string, at that step's line in `text`.
    pub fn locate_string_list(scenario: &Scenario, text: &str) -> Option<ScenarioError> {
        let (at, message) = refusal(scenario)?;
        let line = scenario.script()?.steps.iter().find(|step| step.at == at)?.line;
        Some(ScenarioError::in_steps(text, line, message))
    }
}

/// Returns the time of an append that may start a list with a string, and the error that describes it.
fn refusal(scenario: &Scenario) -> Option<(VirtualTime, Diagnostic)> {
    if scenario.model != Model::List {
        return None;
    }
    let workloads = || scenario.clients.iter().map(|client| &client.workload);
    let reads = |workload: &Workload| match workload {
        Workload::Script(script) => script.iter().any(|step| step.operation.is_read()),
        Workload::Generated(_) => true,
    };
    for client in &scenario.clients {
        let Workload::Script(script) = &client.workload else { continue };
        for (index, step) in script.iter().enumerate() {
            let Operation::Append(text @ Value::Text(_)) = &step.operation else { continue };
            let appends =
                |other: &anachron_sim::ScriptedOperation| other.key == step.key && !other.operation.is_read();
            let appends_earlier = |workload: &Workload| match workload {
                Workload::Script(script) => script.iter().any(|other| appends(other) && other.at < step.at),
                Workload::Generated(generated) => {
                    generated.start < step.at
                        && generated.mix.iter().any(|&(_, kind)| kind == OperationKind::Append)
                }
            };
            if !script[..index].iter().any(appends)
                && !workloads().any(appends_earlier)
                && workloads().any(reads)
            {
                let remedy = if scenario.has_steps() {
                    "add the line `model key-value`"
                } else {
                    "set `model` to `key-value`"
                };
                let message = Diagnostic::new(format!(
                    "{} appends {text}, but the built-in strategies cannot start a list with a string",
                    client.name
                ))
                .with_hint(format!("append integers, or {remedy} to concatenate strings"));
                return Some((step.at, message));
            }
        }
    }
    None
}
