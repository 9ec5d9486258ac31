//! Turns the names given to `--strategy` into variants.

use anachron_report::notice::Notice;
use anachron_scenario::Strategy;
use anachron_strategies::description::Purpose;
use anachron_strategies::mode::Cluster;
use anachron_strategies::names::typical_mode;
use anachron_strategies::{Mode, StrategyEntry, modes_in, names};
use anachron_vocabulary::Diagnostic;
use serde_json::{Value as Json, json};

use super::normalize;
use crate::{Error, Source, did_you_mean};

/// What one name selects.
pub(super) struct Choice {
    /// The name of the variant.
    pub(super) name: String,
    pub(super) entry: &'static StrategyEntry,
    /// The named mode, or the strategy's [`typical_mode`].
    pub(super) mode: &'static Mode,
}

/// The options of a mode without which a cluster has no leader at first, or after a fault.
const LEADERSHIP: [Purpose; 2] = [Purpose::InitialLeader, Purpose::Failover];

impl Choice {
    /// Like [`strategy`](Self::strategy), for an existing scenario. As in a file, a strategy's own name keeps its other defaults.
    fn strategy_in_scenario(&self, size: u16, nodes: &[String]) -> Json {
        let mut strategy = self.strategy(size, nodes);
        if self.name == self.entry.name
            && let Json::Object(options) = &mut strategy["options"]
        {
            let kept = LEADERSHIP.map(|purpose| self.entry.declared().option_for(purpose));
            options.retain(|option, _| kept.contains(&Some(option.as_str())));
            if options.is_empty() {
                return self.entry.name.into();
            }
        }
        strategy
    }

    /// Returns a variant's `strategy` for the mode, on `size` replicas or lock servers.
    pub(super) fn strategy(&self, size: u16, nodes: &[String]) -> Json {
        json!({"name": self.entry.name, "options": names::options(self.entry, self.mode, size, nodes)})
    }
}

/// Resolves the names of strategies and modes, and their aliases. Drops repetitions.
pub(super) fn choose(table: &'static [StrategyEntry], typed: &[String]) -> Result<Vec<Choice>, Error> {
    let mut choices: Vec<Choice> = Vec::new();
    for name in expand(table, typed) {
        let (entry, mode) = names::find(table, &name).ok_or_else(|| unknown(table, &name))?;
        if choices.iter().all(|choice| choice.name != name) {
            choices.push(Choice { name, entry, mode: mode.unwrap_or_else(|| typical_mode(entry)) });
        }
    }
    Ok(choices)
}

/// Normalizes names, and replaces `all` with every strategy that runs on ordinary replicas.
fn expand(table: &[StrategyEntry], typed: &[String]) -> Vec<String> {
    let mut names = Vec::new();
    for name in typed.iter().map(|name| normalize(name)) {
        if name == "all" {
            let entries = table.iter().filter(|entry| typical_mode(entry).cluster == Cluster::Alike);
            names.extend(entries.map(|entry| entry.name.to_owned()));
        } else {
            names.push(name);
        }
    }
    names
}

fn unknown(table: &[StrategyEntry], name: &str) -> Error {
    if name == crate::PROGRAM_STRATEGY {
        return Error::Flag(
            Diagnostic::new("the strategy `program` needs a node program")
                .with_hint("specify it with `--bin`"),
        );
    }
    let mut known: Vec<&str> = table.iter().map(|entry| entry.name).collect();
    let strategies = known.join(", ");
    known.extend(modes_in(table).map(|(_, mode)| mode.name));
    known.extend(names::ALIASES.iter().flat_map(|(aliases, _)| *aliases));
    Error::Flag(
        Diagnostic::new(format!("unknown strategy `{name}`"))
            .with_hints(did_you_mean(name, &known))
            .with_hint(format!("the strategies are {strategies}"))
            .with_hint("a mode is also accepted; run `anachron list --modes` to see them"),
    )
}

/// Returns the first variant of a timed scenario's `file` that has this name for its strategy, which it may give options.
fn variant_naming<'a>(source: &Source, file: &'a Json, name: &str) -> Option<&'a Json> {
    let has_name = |variant: &&Json| {
        let strategy = &variant["strategy"];
        strategy.as_str().or(strategy["name"].as_str()).is_some_and(|written| normalize(written) == name)
    };
    if source.scenario.has_steps() { None } else { file["variants"].as_array()?.iter().find(has_name) }
}

/// Returns the variants that run an existing scenario on `nodes`.
///
/// A strategy that the scenario already names keeps the options, routing, commands and seed of that variant. Any other gets the last
/// three from the first variant.
pub(super) fn variants(source: &Source, typed: &[String], nodes: &[String]) -> Result<Json, Error> {
    let file = source.document.fields();
    let mut variants = Vec::new();
    for name in &expand(source.strategies, typed) {
        let mut variant = json!({});
        if let Some(existing) = source.scenario.variant(name) {
            variant.clone_from(&file["variants"][source.variant_index(existing)]);
        } else {
            let choice = choose(source.strategies, std::slice::from_ref(name))?.remove(0);
            let own = variant_naming(source, file, name);
            let first = own.unwrap_or(&file["variants"][0]);
            let option = choice.entry.declared().option_for(Purpose::LockServers);
            let lock_servers = option.and_then(|name| first["strategy"]["options"].get(name));
            let size = names::mode_size(choice.mode, lock_servers, nodes);
            variant["name"] = choice.name.as_str().into();
            // A name means the same in the flag as in a script's `strategy` line.
            variant["strategy"] = match own {
                Some(own) => own["strategy"].clone(),
                None if source.scenario.has_steps() => name.as_str().into(),
                None => choice.strategy_in_scenario(size, nodes),
            };
            for field in ["client_nodes", "operator", "seed"] {
                if let Some(value) = first.get(field) {
                    variant[field] = value.clone();
                }
            }
        }
        if !variants.contains(&variant) {
            variants.push(variant);
        }
    }
    Ok(variants.into())
}

/// Returns the modes that a variant may be running: those of its strategy that make no other choice between named alternatives.
pub fn possible_modes(table: &[StrategyEntry], strategy: &Strategy) -> Vec<&'static Mode> {
    let entry = table.iter().find(|entry| entry.name == strategy.name);
    entry.map(|entry| entry.possible_modes(strategy)).unwrap_or_default()
}

/// Returns a note for each name in `--strategy` that replaces the scenario's own options for the same strategy.
pub fn replaced_options(source: &Source, typed: &[String]) -> Vec<Notice> {
    if typed.is_empty() || source.scenario.has_steps() {
        return Vec::new();
    }
    let selected = expand(source.strategies, typed);
    let file = source.document.fields();
    let is_new = |name: &&String| {
        source.scenario.variant(name).is_none() && variant_naming(source, file, name).is_none()
    };
    let notes = selected.iter().filter(is_new).filter_map(|name| {
        let choice = choose(source.strategies, std::slice::from_ref(name)).ok()?.pop()?;
        let entry = choice.entry;
        let own = source.scenario.variants.iter().find(|variant| variant.strategy.name == entry.name)?;
        let nodes = &source.scenario.cluster.nodes;
        let lock_servers = entry.declared().value_for(Purpose::LockServers, &own.strategy);
        let size = names::mode_size(choice.mode, lock_servers, nodes);
        let used = choice.strategy_in_scenario(size, nodes);
        let replaced =
            own.strategy.options.iter().filter(|&(option, value)| used["options"][option] != *value);
        let options: Vec<&str> = replaced.map(|(option, _)| option.as_str()).collect();
        (!options.is_empty() && !selected.contains(&own.name)).then(|| {
            let text = format!(
                "`--strategy {name}` does not use the scenario's values of `{}`",
                options.join("`, `")
            );
            Notice::note("replaced-options", text)
                .with_hint(format!("to keep them, write `{}` in place of `{name}` in that flag", own.name))
        })
    });
    notes.collect()
}
