//! Resolves the names by which files and flags select a strategy: its own, those of its modes, and other common ones.

use anachron_scenario::Strategy;
use serde_json::Value as Json;

use super::mode;
use super::mode::Cluster;
use super::{Mode, OptionType, Purpose, StrategyEntry, modes_in};

/// The strategy or mode that other common names stand for.
pub const ALIASES: &[(&[&str], &str)] = &[
    (&["primary-backup", "leader-follower", "leader", "async"], "single-leader"),
    (&["sync"], "single-leader-synchronous"),
    (&["isr", "in-sync"], "in-sync-replicas"),
    (&["multi-master"], "multi-leader"),
    (&["lww", "last-write-wins", "last-writer-wins", "wall-clock"], "multi-leader-wall-clock"),
    (&["lamport-clock", "lamport-timestamp"], "lamport"),
    (&["version-vector", "vector-clock", "dynamo"], "leaderless"),
    (&["quorum"], "lamport-majorities"),
    (&["total-order-broadcast", "atomic-broadcast", "tob"], "total-order"),
    (&["consensus"], "raft"),
    (&["paxos", "multipaxos"], "multi-paxos"),
    (&["vr", "vsr"], "viewstamped"),
    (&["lock", "lease"], "lease-lock"),
];

/// Returns the strategy that a name selects, and the mode if it names one.
pub fn find<'t>(
    table: &'t [StrategyEntry],
    name: &str,
) -> Option<(&'t StrategyEntry, Option<&'static Mode>)> {
    ["", "s", "-replication"].iter().filter_map(|suffix| name.strip_suffix(suffix)).find_map(|name| {
        let alias = ALIASES.iter().find(|(aliases, _)| aliases.contains(&name));
        find_exact(table, name).or_else(|| find_exact(table, alias?.1))
    })
}

fn find_exact<'t>(
    table: &'t [StrategyEntry],
    name: &str,
) -> Option<(&'t StrategyEntry, Option<&'static Mode>)> {
    if let Some(entry) = table.iter().find(|entry| entry.name == name) {
        return Some((entry, None));
    }
    modes_in(table).find(|(_, mode)| mode.name == name).map(|(entry, mode)| (entry, Some(mode)))
}

/// Returns what a variant's `strategy` stands for, if it names a mode or an alias. Its options override those of the mode.
pub fn resolve(table: &[StrategyEntry], written: &Strategy, nodes: &[String]) -> Option<Strategy> {
    let (entry, mode) = find(table, &written.name).filter(|(entry, _)| entry.name != written.name)?;
    let mut strategy = Strategy { name: entry.name.to_owned(), ..written.clone() };
    let mode = mode.unwrap_or_else(|| typical_mode(entry));
    let size = mode_size(mode, entry.declared().value_for(Purpose::LockServers, written), nodes);
    for (name, value) in options(entry, mode, size, nodes).as_object()? {
        strategy.options.entry(name.clone()).or_insert_with(|| value.clone());
    }
    Some(strategy)
}

/// Returns the first of the modes that change the fewest defaults. Unlike the defaults, a mode recovers from faults without an
/// operator.
pub fn typical_mode(entry: &StrategyEntry) -> &'static Mode {
    let changed = |mode: &&Mode| {
        let options = mode::options(mode, 3);
        let differs = |value: &Json, default| value.to_string().trim_matches('"') != default;
        let choices = entry.options.iter().filter(|doc| entry.is_choice(doc.name));
        choices.filter(|doc| options.get(doc.name).is_some_and(|value| differs(value, doc.default))).count()
    };
    entry.campaign_modes().iter().min_by_key(changed).expect("every strategy has a mode")
}

/// Returns the number of replicas or lock servers among `nodes`.
pub fn mode_size(mode: &Mode, lock_nodes: Option<&Json>, nodes: &[String]) -> u16 {
    let size = match mode.cluster {
        Cluster::Alike => nodes.len() as u64,
        Cluster::Locks => lock_nodes.and_then(Json::as_u64).unwrap_or(nodes.len().saturating_sub(3) as u64),
    };
    u16::try_from(size.max(1)).unwrap_or(u16::MAX)
}

/// Returns the options of a mode, on `size` replicas or lock servers.
pub fn options(entry: &StrategyEntry, mode: &Mode, size: u16, nodes: &[String]) -> Json {
    let mut options = rename_nodes(mode::options(mode, size), nodes);
    // A sweep may vary the number of nodes.
    if mode.options.contains("$majority") {
        for (name, value) in options.as_object_mut().into_iter().flatten() {
            if entry.option_type(name) == Some(&OptionType::Quorum) && *value == size / 2 + 1 {
                *value = "quorum".into();
            }
        }
    }
    options
}

/// Replaces `n1`, `n2` and so on in a mode's options with the scenario's node names.
pub fn rename_nodes(options: Json, nodes: &[String]) -> Json {
    match options {
        Json::String(text) => {
            let index =
                text.strip_prefix('n').and_then(|number| number.parse::<usize>().ok()?.checked_sub(1));
            Json::String(index.and_then(|index| nodes.get(index)).cloned().unwrap_or(text))
        }
        Json::Array(items) => items.into_iter().map(|item| rename_nodes(item, nodes)).collect(),
        Json::Object(fields) => {
            fields.into_iter().map(|(name, value)| (name, rename_nodes(value, nodes))).collect()
        }
        other => other,
    }
}
