//! Parses and writes a cluster file's `schedule`, whose entries are those of a scenario's `faults`, written in TOML.
//!
//! An entry with an [`Effect`] is converted to a crash or a pause, so that the scenario parser reads its times and targets.

use std::collections::BTreeMap;

use anachron_environment::{Fault, UnsyncedTail};
use anachron_scenario::{Scenario, parse_duration};
use anachron_vocabulary::{Diagnostic, Endpoint, NodeId, VirtualDuration, VirtualTime};
use serde_json::{Value as Json, json};
use toml::{Spanned, Table};

use super::errors::{Diagnostics, choose};
use super::plan::{CRASH_POINTS, DAMAGES, Plan, PlannedFault, damage_name, first_alternative};
use super::servers::CLIENT_HOST;
use crate::hosts::Effect;

const CRASH_PARAMETERS: [&str; 3] = ["restart", "unsynced", "wipe"];

/// The limit of a stall that does not specify one.
const DEFAULT_STALL: VirtualDuration = VirtualDuration::millis(2);

/// Builds a scenario from a cluster's hosts and the given faults, using the scenario parser to validate them.
pub(super) fn parse_scenario(
    servers: &[String],
    duration: VirtualDuration,
    faults: &[Json],
) -> Result<Scenario, Vec<Diagnostic>> {
    let hosts: Vec<&str> = servers.iter().map(String::as_str).chain([CLIENT_HOST]).collect();
    // A scenario needs a strategy and a client, but neither is run.
    let scenario = json!({
        "strategy": "raft",
        "cluster": { "nodes": hosts },
        "clients": [{ "name": "Unused", "operations": [{ "f": "read", "at": "0ns" }] }],
        "duration": format!("{}ns", duration.0),
        "faults": faults,
    });
    Scenario::resolve(&scenario)
        .map_err(|errors| errors.iter().map(|error| error.diagnostic.clone()).collect())
}

/// Parses the entries of a `schedule`, adding any problems to `errors`. A lasting fault with no end heals after `duration`.
pub(super) fn parse(
    entries: &[Spanned<Table>],
    servers: &[String],
    actions: &BTreeMap<String, Effect>,
    duration: VirtualDuration,
    errors: &mut Diagnostics<'_>,
) -> Vec<PlannedFault> {
    let parse_entry = |entry: &Table| {
        let mut entry = entry.clone();
        let effect = take_effect(&mut entry, actions).map_err(|message| vec![message])?;
        let mut faults = Vec::new();
        for mut scheduled in parse_scenario(servers, duration, &[json!(nest_crash_parameters(entry))])?.faults
        {
            read_kills(&mut scheduled.fault);
            validate(&scheduled.fault, effect.as_ref(), NodeId::from_index(servers.len()))
                .map_err(|message| vec![message])?;
            scheduled.until =
                scheduled.until.or((!scheduled.fault.is_instantaneous()).then_some(VirtualTime(duration.0)));
            faults.push(PlannedFault { scheduled, effect: effect.clone() });
        }
        Ok::<_, Vec<Diagnostic>>(faults)
    };
    let mut schedule = Vec::new();
    for entry in entries {
        match parse_entry(entry.get_ref()) {
            Ok(faults) => schedule.extend(faults),
            Err(messages) => messages.into_iter().for_each(|message| errors.add(entry.span(), message)),
        }
    }
    schedule
}

/// Replaces each crash that keeps its unsynced writes with a kill, which is what it means for a server.
pub(super) fn read_kills(fault: &mut Fault) {
    fault.for_each_part_mut(&mut |part| {
        if let Fault::Crash { node, tail: UnsyncedTail::Keep, wipe: false } = *part {
            *part = Fault::Kill { node };
        }
    });
}

/// Reverses [`read_kills`].
fn write_kills(fault: &mut Fault) {
    fault.for_each_part_mut(&mut |part| {
        if let Fault::Kill { node } = *part {
            *part = Fault::Crash { node, tail: UnsyncedTail::Keep, wipe: false };
        }
    });
}

/// Returns the label of a fault whose entry in a `schedule` gives none.
pub(super) fn default_label(fault: &Fault, scenario: &Scenario) -> String {
    let mut written = fault.clone();
    write_kills(&mut written);
    written.label(&|endpoint| scenario.endpoint_name(endpoint).to_owned())
}

/// Removes the fields that describe an effect from an entry, and returns the effect.
fn take_effect(entry: &mut Table, actions: &BTreeMap<String, Effect>) -> Result<Option<Effect>, Diagnostic> {
    let take_text = |entry: &mut Table, name: &str| match entry.remove(name) {
        Some(toml::Value::String(text)) => Ok(Some(text)),
        Some(_) => Err(format!("`{name}` must be a string")),
        None => Ok(None),
    };
    let take_duration =
        |entry: &mut Table, name| take_text(entry, name)?.map(|text| parse_duration(&text)).transpose();
    let (targets, effect) = if let Some(name) = take_text(entry, "action")? {
        if actions.is_empty() {
            return Err(Diagnostic::new(format!("unknown action `{name}`"))
                .with_hint(format!("define it in an `[actions.{name}]` table")));
        } else if entry.contains_key("until") || entry.contains_key("lasting") {
            return Err(Diagnostic::new("an action lasts until its command exits")
                .with_hint("remove `until` or `lasting`"));
        }
        let action = choose("action", &name, actions.iter().map(|(name, action)| (&**name, action)))?;
        entry.insert("lasting".to_owned(), format_duration(PlannedFault::ACTION_LENGTH).into());
        let targets = entry.remove("host").ok_or("an action needs a `host` to run on")?;
        (targets, action.clone())
    } else if let Some(targets) = entry.remove("stall") {
        (targets, Effect::Stall(take_duration(entry, "up_to")?.unwrap_or(DEFAULT_STALL)))
    } else if let Some(targets) = entry.remove("short-sends") {
        (targets, Effect::ShortSends)
    } else if let Some(targets) = entry.remove("stop") {
        (targets, Effect::Stop)
    } else if let Some(target) = entry.remove("corrupt") {
        let damage =
            take_text(entry, "damage")?.map_or(Ok(DAMAGES[0].1), |name| choose("damage", &name, DAMAGES))?;
        let choice =
            entry.remove("choice").map_or(Some(0), |choice| u64::try_from(choice.as_integer()?).ok());
        let choice = choice.ok_or("`choice` must be an integer that is not negative")?;
        let effect = Effect::Corrupt { damage, file: take_text(entry, "file")?.unwrap_or_default(), choice };
        let kill = Table::from_iter([("nodes".to_owned(), target), ("unsynced".to_owned(), "keep".into())]);
        return match entry.insert("crash".to_owned(), kill.into()) {
            Some(_) => Err("an entry can have only one fault".into()),
            None => Ok(Some(effect)),
        };
    } else if let Some(name) = take_text(entry, "on")? {
        let point = choose("crash point", &name, CRASH_POINTS.map(|(name, point, _)| (name, point)))?;
        let nth = entry
            .remove("nth")
            .map_or(Some(1), |nth| u32::try_from(nth.as_integer()?).ok().filter(|nth| *nth > 0));
        let nth = nth.ok_or("`nth` must be a positive integer")?;
        return Ok(Some(Effect::AimedCrash { point, nth, downtime: take_duration(entry, "down")? }));
    } else {
        return Ok(None);
    };
    match entry.insert("pause".to_owned(), targets) {
        Some(_) => Err("an entry can have only one fault".into()),
        None => Ok(Some(effect)),
    }
}

/// The inverse of [`take_effect`].
fn add_effect(entry: &mut Table, effect: &Effect) {
    let mut set = |name: &str, value: toml::Value| entry.insert(name.to_owned(), value);
    let field = match effect {
        &Effect::AimedCrash { point, nth, downtime } => {
            let name =
                CRASH_POINTS.iter().find(|(_, other, _)| *other == point).map_or("call", |(name, ..)| name);
            set("on", name.into());
            set("nth", nth.into());
            entry.extend(downtime.map(|downtime| ("down".to_owned(), format_duration(downtime).into())));
            return;
        }
        Effect::Corrupt { damage, file, choice } => {
            set("damage", damage_name(*damage).into());
            set("choice", choice.cast_signed().into());
            entry.extend((!file.is_empty()).then(|| ("file".to_owned(), file.clone().into())));
            let kill = entry.remove("crash");
            for (old, new) in [("restart", "until"), ("nodes", "corrupt")] {
                entry.extend(kill.as_ref().and_then(|kill| Some((new.to_owned(), kill.get(old)?.clone()))));
            }
            return;
        }
        Effect::Stall(limit) => {
            set("up_to", format_duration(*limit).into());
            "stall"
        }
        Effect::ShortSends => "short-sends",
        Effect::Action { name, .. } => {
            set("action", name.clone().into());
            entry.remove("until");
            "host"
        }
        _ => "stop",
    };
    let targets = entry.remove("pause");
    entry.extend(targets.map(|targets| (field.to_owned(), targets)));
}

pub(super) fn format_duration(VirtualDuration(nanoseconds): VirtualDuration) -> String {
    let units = [(1_000_000_000, "s"), (1_000_000, "ms")];
    let (size, unit) =
        units.into_iter().find(|(size, _)| nanoseconds.is_multiple_of(*size)).unwrap_or((1, "ns"));
    format!("{}{unit}", nanoseconds / size)
}

/// Moves the parameters that an entry has beside `crash` into it, where a scenario has them. One that is given in both places
/// stays, so that it is reported. `until` is another name for `restart`, because an aimed crash may restart earlier.
fn nest_crash_parameters(mut entry: Table) -> Table {
    let has_restart = entry.contains_key("restart")
        || entry.get("crash").is_some_and(|crash| crash.get("restart").is_some());
    if entry.contains_key("crash")
        && !has_restart
        && let Some(until) = entry.remove("until")
    {
        entry.insert("restart".to_owned(), until);
    }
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

fn validate(fault: &Fault, effect: Option<&Effect>, client: NodeId) -> Result<(), Diagnostic> {
    match fault {
        Fault::AtRandom { fault, .. } => validate(fault, effect, client),
        // The alternatives differ only in the leader, and the last one, for the client's host, is never used.
        Fault::AtLeader(_) => validate(first_alternative(fault), effect, client),
        _ if matches!(effect, Some(Effect::AimedCrash { .. })) && fault.downed_node().is_none() => {
            Err("`on` applies only to a `crash` of one host".into())
        }
        _ if matches!(effect, Some(Effect::Corrupt { .. })) && !matches!(fault, Fault::Kill { .. }) => {
            Err(Diagnostic::new("`corrupt` applies to one host").with_hint("add an entry for each"))
        }
        Fault::Together(parts) => parts.iter().try_for_each(|part| validate(part, None, client)),
        Fault::CrashWriting { .. } | Fault::CrashSyncing { .. } => {
            Err(Diagnostic::new("this fault is not available for real servers")
                .with_hint("use `crash` with `on = \"write\"` or `on = \"sync\"`"))
        }
        Fault::Acknowledged { .. }
        | Fault::SlowMessages { .. }
        | Fault::Rot { .. }
        | Fault::ClientCrash { .. }
        | Fault::SessionExpiry { .. } => Err("this fault is not available for real servers".into()),
        _ if fault.endpoints().iter().any(|endpoint| matches!(endpoint, Endpoint::Client(_))) => {
            Err(Diagnostic::new("a fault can only target hosts")
                .with_hint(format!("all clients run on the host `{CLIENT_HOST}`")))
        }
        Fault::Partition { .. } | Fault::Isolate { .. } => Ok(()),
        _ if fault.links().is_none() && fault.nodes().contains(&client) => Err(Diagnostic::new(format!(
            "only network faults can affect `{CLIENT_HOST}`, which records the history"
        ))
        .with_hint("list the servers by name")),
        _ => Ok(()),
    }
}

/// Returns the faults of a plan as the entries of a `schedule`.
pub(super) fn write(plan: &Plan) -> Result<Vec<toml::Value>, String> {
    let write_entry = |PlannedFault { scheduled, effect }: &PlannedFault| {
        let mut scheduled = scheduled.clone();
        write_kills(&mut scheduled.fault);
        let scenario = Scenario { faults: vec![scheduled], ..plan.scenario.clone() };
        let text = scenario.to_json().map_err(|error| error.to_string())?;
        let file: Json = serde_json::from_str(&text).map_err(|error| error.to_string())?;
        let mut entry = Table::try_from(&file["faults"][0]).map_err(|error| error.to_string())?;
        if let Some(effect) = effect {
            add_effect(&mut entry, effect);
        }
        Ok(entry.into())
    };
    plan.faults.iter().map(write_entry).collect()
}
