//! Rejects the lists that the built-in strategies cannot store.
//!
//! Their state machine does not know the model, and takes an object for a string if the first value appended to it is one.

use anachron_scenario::{Model, Scenario};
use anachron_sim::{OperationKind, Workload};
use anachron_vocabulary::{Operation, Value};

use super::Declared;

/// Fails if a list may start with a string, so that a read would return a string instead of a list.
pub(crate) fn validate(declared: Declared, scenario: &Scenario) -> Result<(), String> {
    if scenario.model != Model::List || declared.built_in_name().is_none() {
        return Ok(());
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
                return Err(format!(
                    "{} appends {text}, but the built-in strategies cannot start a list with a string\n\
                     hint: append integers, or set `model` to `key-value` to concatenate strings",
                    client.name
                ));
            }
        }
    }
    Ok(())
}
