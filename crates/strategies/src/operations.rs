//! The operations that a configuration supports.

use anachron_scenario::{Scenario, Strategy};
use anachron_vocabulary::Diagnostic;

use super::prerequisites::needs::operation_names;
use super::{Declared, OptionError, built_in_strategies};

/// What the replicas of a configuration store.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum DataType {
    /// Any object, because every replica applies the same operations.
    StateMachine,
    /// Values that are read, overwritten and deleted.
    Registers,
    /// Sets, of which a read returns the union. A write replaces the elements.
    Sets,
    /// Registers that transactions read and write.
    Transactions,
    /// One value per key, which a worker reads and writes back under a lock.
    Resource,
}

impl DataType {
    /// Returns whether the replicas execute the operation with this name, instead of rejecting it as unsupported.
    pub fn supports(self, operation: &str) -> bool {
        let is_on_set = matches!(operation, "add" | "remove" | "contains");
        let is_on_register = matches!(operation, "read" | "write" | "delete");
        match self {
            Self::StateMachine => operation != "txn",
            Self::Registers => is_on_register,
            Self::Sets => is_on_register || is_on_set,
            Self::Transactions => matches!(operation, "read" | "write" | "txn"),
            Self::Resource => !is_on_set && operation != "txn",
        }
    }
}

/// Fails if a described strategy would reject every update in the scenario, which would look like a liveness failure.
///
/// Only a trial run shows what another strategy supports, so it is never refused.
pub(super) fn ensure_supported(
    declared: Declared,
    scenario: &Scenario,
    spec: &Strategy,
) -> Result<(), OptionError> {
    let Some(description) = declared.protocol else { return Ok(()) };
    // A search and its saved cases have the operations that the trial chose, which may exceed the described ones.
    if declared.built_in_name().is_none() && scenario.checks.clone().is_some() {
        return Ok(());
    }
    let own = (description.data_type)(spec);

    let mut updates = Vec::new();
    for name in operation_names(scenario).filter(|name| !matches!(*name, "read" | "contains")) {
        if own.supports(name) {
            return Ok(());
        }
        if !updates.contains(&name) {
            updates.push(name);
        }
    }
    // If the clients only read, the only update is the one that tests liveness.
    if updates.is_empty() && scenario.recovery.heal {
        updates.push(scenario.model.probe().name());
    }
    let supports_all = |data_type: DataType| updates.iter().all(|name| data_type.supports(name));
    if supports_all(own) {
        return Ok(());
    }

    let others = built_in_strategies()
        .iter()
        .filter(|entry| entry.declared().data_type(&Strategy::named(entry.name)).is_some_and(supports_all));
    let mut message = Diagnostic::new(format!(
        "strategy `{}` does not support `{}`, so every update would fail",
        spec.name,
        updates.join("` or `")
    ))
    .with_hint(format!(
        "use one of these strategies: {}",
        others.map(|entry| entry.name).collect::<Vec<_>>().join(", ")
    ));

    // Another value of one of its own options may select a suitable data type.
    let entry = &description.entry;
    let words = |option: &'static str| entry.option_words(option).into_iter().map(move |word| (option, word));
    let mut choices = entry.options.iter().flat_map(|option| words(option.name));
    let remedy = choices.find(|&(option, word)| {
        let mut changed = spec.clone();
        changed.options.insert(option.to_owned(), word.into());
        supports_all((description.data_type)(&changed))
    });
    if let Some((option, word)) = remedy {
        message = message.with_hint(format!("or set its option `{option}` to \"{word}\""));
    } else if let Some(alternative) = description.alternative
        && supports_all(DataType::StateMachine)
    {
        message = message.with_hint(alternative);
    }
    Err(OptionError { option: "name".to_owned(), diagnostic: message })
}
