//! Operator actions: commands that a cluster file defines, and that the fault plan runs on servers' hosts.

use std::collections::{BTreeMap, BTreeSet};

use anachron_cluster::{Effect, ServerState};
use anachron_report::Style;
use anachron_report::text::sanitize;
use anachron_world::Fault;
use serde::Deserialize;
use toml::Spanned;

use super::ClusterRun;
use super::faults::FaultType;
use super::file::{Diagnostics, choose};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawAction {
    run: String,
    server: Option<Spanned<String>>,
}

/// Validates the `[actions]` tables.
pub(super) fn resolve(
    raw: &BTreeMap<Spanned<String>, RawAction>,
    errors: &mut Diagnostics<'_>,
) -> BTreeMap<String, Effect> {
    let states = [
        ("running", ServerState::Running),
        ("stopped", ServerState::Stopped),
        ("removed", ServerState::Removed),
    ];
    let mut actions = BTreeMap::new();
    for (name, RawAction { run, server }) in raw {
        if FaultType::ALL.iter().any(|(other, _)| other == name.get_ref()) {
            errors.add(name.span(), format!("`{name}` is the name of a fault type\nhint: rename the action"));
        }
        let server = errors
            .convert(server.as_ref(), |state| choose("server state", state, states))
            .unwrap_or_default();
        actions.insert(
            name.to_string(),
            Effect::Action { name: name.to_string(), command: run.clone(), server },
        );
    }
    actions
}

/// Splits the names in `faults` into fault types and actions.
pub(super) fn resolve_fault_names(
    names: &[Spanned<String>],
    defined: &BTreeMap<String, Effect>,
    errors: &mut Diagnostics<'_>,
) -> (Vec<FaultType>, Vec<Effect>) {
    let (mut types, mut actions) = (Vec::new(), Vec::new());
    for name in names {
        match defined.get(name.get_ref()) {
            Some(Effect::Action { server: ServerState::Removed, .. }) => errors.add(
                name.span(),
                format!("`{name}` removes a server for good, so it cannot run at random\nhint: add it to `schedule`"),
            ),
            Some(action) => actions.push(action.clone()),
            None => {
                let choices = || FaultType::ALL.into_iter().chain(defined.keys().map(|name| (&**name, &[][..])));
                types.extend(errors.convert(Some(name), |name| choose("fault", name, choices())).into_iter().flatten());
            }
        }
    }
    (types, actions)
}

impl ClusterRun {
    /// Returns warnings about faults that may have tested nothing: actions that always failed, and faults that never found a leader.
    pub(super) fn ineffective_faults(&self) -> Vec<String> {
        let results = &self.outcome.actions;
        let has_succeeded =
            |name: &String| results.iter().any(|(other, is_success)| other == name && *is_success);
        let failed: BTreeSet<&String> =
            results.iter().map(|(name, _)| name).filter(|name| !has_succeeded(name)).collect();
        let warn = |name: &String| {
            format!(
                "warning: the action `{}` never succeeded\nhint: `--log` shows its output",
                sanitize(name, Style::default())
            )
        };
        let mut warnings: Vec<String> = failed.into_iter().map(warn).collect();
        let faults = self.plan.faults.iter().zip(&self.outcome.faults);
        let mut at_leader =
            faults.filter(|(planned, _)| matches!(planned.scheduled.fault, Fault::AtLeader(_))).peekable();
        if self.until.is_none()
            && at_leader.peek().is_some()
            && at_leader.all(|(_, resolved)| resolved.parts().is_empty())
        {
            warnings.push(
                "warning: no leader was known when the faults that target it started, so they had no effect\n\
                 hint: add a `leader` method to the client class, or log `anachron: leader HOST` from the client"
                    .to_owned(),
            );
        }
        warnings
    }
}
