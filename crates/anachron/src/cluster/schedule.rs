//! Parses and writes a cluster file's `schedule`, whose entries are those of a scenario's `faults`, written in TOML.

use anachron_scenario::{Scenario, ScheduledFault};
use anachron_vocabulary::{Endpoint, NodeId, VirtualDuration};
use anachron_world::Fault;
use serde_json::{Value as Json, json};
use toml::{Spanned, Table};

use super::file::{CLIENT_HOST, Diagnostics, Server};

const CRASH_PARAMETERS: [&str; 3] = ["restart", "unsynced", "wipe"];

/// Builds a scenario from a cluster's hosts and the given faults, using the scenario parser to validate them.
pub(super) fn parse_scenario(
    servers: &[Server],
    duration: VirtualDuration,
    faults: &[Json],
) -> Result<Scenario, Vec<String>> {
    let hosts: Vec<&str> = servers.iter().map(|server| &*server.name).chain([CLIENT_HOST]).collect();
    // A scenario needs a strategy and a client, but neither is run.
    let scenario = json!({
        "strategy": "raft",
        "cluster": { "nodes": hosts },
        "clients": [{ "name": "Unused", "operations": [{ "f": "read", "at": "0ns" }] }],
        "duration": format!("{}ns", duration.0),
        "faults": faults,
    });
    Scenario::parse(&scenario.to_string())
        .map_err(|errors| errors.iter().map(|error| error.message.clone()).collect())
}

/// Parses the entries of a `schedule`, adding any problems to `errors`. A lasting fault with no end heals after `duration`.
pub(super) fn parse(
    entries: &[Spanned<Table>],
    servers: &[Server],
    duration: VirtualDuration,
    errors: &mut Diagnostics<'_>,
) -> Vec<ScheduledFault> {
    let (mut schedule, client) = (Vec::new(), NodeId::from_index(servers.len()));
    for entry in entries {
        let faults =
            parse_scenario(servers, duration, &[json!(nest_crash_parameters(entry.get_ref().clone()))])
                .map(|scenario| scenario.faults);
        for message in faults.as_ref().err().into_iter().flatten() {
            errors.add(entry.span(), message);
        }
        for mut scheduled in faults.unwrap_or_default() {
            if let Err(message) = validate(&scheduled.fault, client) {
                errors.add(entry.span(), message);
            }
            scheduled.until =
                scheduled.until.or((!scheduled.fault.is_instantaneous())
                    .then_some(anachron_vocabulary::VirtualTime(duration.0)));
            schedule.push(scheduled);
        }
    }
    schedule
}

/// Moves the parameters that an entry has beside `crash` into it, where a scenario has them. One that is given in both places
/// stays, so that it is reported.
fn nest_crash_parameters(mut entry: Table) -> Table {
    let mut crash = match entry.remove("crash") {
        None => return entry,
        Some(toml::Value::Table(table)) if table.contains_key("nodes") => table,
        Some(targets) if CRASH_PARAMETERS.iter().any(|name| entry.contains_key(*name)) => {
            Table::from_iter([("nodes".to_owned(), targets)])
        }
        Some(other) => {
            entry.insert("crash".to_owned(), other);
            return entry;
        }
    };
    for name in CRASH_PARAMETERS {
        if !crash.contains_key(name)
            && let Some(value) = entry.remove(name)
        {
            crash.insert(name.to_owned(), value);
        }
    }
    entry.insert("crash".to_owned(), crash.into());
    entry
}

fn validate(fault: &Fault, client: NodeId) -> Result<(), String> {
    match fault {
        Fault::Together(parts) => parts.iter().try_for_each(|part| validate(part, client)),
        Fault::AtRandom { fault, .. } => validate(fault, client),
        Fault::AtLeader(_) => {
            Err("a fault cannot target the leader of a real cluster\nhint: name a host instead".to_owned())
        }
        Fault::Acknowledged { .. }
        | Fault::SlowMessages { .. }
        | Fault::CrashWriting { .. }
        | Fault::CrashSyncing { .. }
        | Fault::Rot { .. }
        | Fault::ClientCrash { .. }
        | Fault::SessionExpiry { .. } => Err("this fault is not available for real servers".to_owned()),
        _ if fault.endpoints().iter().any(|endpoint| matches!(endpoint, Endpoint::Client(_))) => {
            Err(format!("a fault can only target hosts\nhint: all clients run on the host `{CLIENT_HOST}`"))
        }
        Fault::Partition { .. } | Fault::Isolate { .. } => Ok(()),
        _ if fault.links().is_none() && fault.nodes().contains(&client) => Err(format!(
            "only network faults can affect `{CLIENT_HOST}`, which records the history\nhint: list the servers by name"
        )),
        _ => Ok(()),
    }
}

/// Returns the faults of a scenario as the entries of a `schedule`.
pub(super) fn write(scenario: &Scenario) -> Result<Vec<toml::Value>, String> {
    let text = scenario.to_json().map_err(|error| error.to_string())?;
    let file: Json = serde_json::from_str(&text).map_err(|error| error.to_string())?;
    let entries = file["faults"].as_array().into_iter().flatten();
    entries.map(|entry| toml::Value::try_from(entry).map_err(|error| error.to_string())).collect()
}
