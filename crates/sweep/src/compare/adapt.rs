//! Puts a mode in the place of a scenario's variants, and changes nothing else unless the mode cannot work otherwise.

use anachron_experiment::campaign;
use anachron_loader::{PROGRAM_STRATEGY, Source, missing_promotion, pipeline, without_operator_of_flags};
use anachron_scenario::{AfterTimeout, Change, NodeChoice, Variant, parse_duration};
use anachron_strategies::description::{Purpose, Routing};
use anachron_strategies::mode::Retries;
use anachron_strategies::names::rename_nodes;
use anachron_strategies::{Mode, StrategyEntry};
use anachron_sweep_output::header::change;
use serde_json::{Value as Json, json};

/// The options that give nodes the roles on which faults and commands may rely.
const ROLE_OPTIONS: [Purpose; 3] = [Purpose::InitialLeader, Purpose::Voters, Purpose::Learners];

/// The changes that make a scenario run a mode, and a sentence for each that overrides what the scenario says.
pub(super) type Adaptation = (Vec<Change>, Vec<String>);

/// Keeps the routing, the operator commands and the timings and roles of the variant that is most like the mode.
pub(super) fn adapt(source: &Source, strategy: &StrategyEntry, mode: &Mode) -> Adaptation {
    // The mode gets an operator only if it needs one itself.
    let source = &*without_operator_of_flags(source);
    let scenario = &source.scenario;
    let mut variant = mode_variant(source, strategy, mode);
    if source.is_from_flags() {
        pipeline(strategy, &mut variant["strategy"]["options"]);
    }
    let closest = closest_variant(&scenario.variants, strategy, &variant["strategy"]["options"]);
    let base = closest.unwrap_or(&scenario.variants[0]);
    let file = source.document.fields();
    for field in ["client_nodes", "operator"] {
        if let Some(value) = file["variants"][source.variant_index(base)].get(field) {
            variant[field] = value.clone();
        }
    }
    let mut changes = Vec::new();
    if strategy.name == PROGRAM_STRATEGY {
        // Its mode's options suit only a campaign.
        variant["strategy"]["options"] = base.strategy.options.clone().into();
    }
    let mut overrides = inherit_options(source, strategy, base, &mut variant["strategy"]["options"]);
    // The steps of a script say which node each request goes to, and nothing is retried.
    let clients = if scenario.has_steps() { Vec::new() } else { scenario.clients_for(base) };
    if mode.retries == Retries::GiveUp
        && clients.iter().any(|client| client.retry.after_timeout != AfterTimeout::GiveUp)
    {
        changes.push(change("clients.*.retry.after_timeout", json!("give-up")));
        overrides.push(
            "clients give up after a timeout, because a retry could execute an operation twice".to_owned(),
        );
    }
    let has_redirects = strategy.routing() == Routing::Leader;
    if closest.is_none()
        && has_redirects
        && clients.iter().any(|client| matches!(client.choice, NodeChoice::Fixed(_)))
    {
        let groups = file["clients"].as_array().into_iter().flatten().enumerate();
        let is_node = |choice: &Json| scenario.cluster.nodes.iter().any(|node| choice == node);
        for (index, client) in groups.filter(|(_, client)| is_node(&client["node"])) {
            changes.push(change(&format!("clients.{index}.node"), json!({"leader": [client["node"]]})));
        }
        let choices = variant
            .get_mut("client_nodes")
            .and_then(Json::as_object_mut)
            .into_iter()
            .flat_map(|choices| choices.values_mut());
        for choice in choices.filter(|choice| is_node(choice)) {
            *choice = json!({"leader": [choice]});
        }
        overrides.push(
            "a client with a fixed node follows redirects, because that node may not serve its requests"
                .to_owned(),
        );
    }
    changes.push(change("variants", json!([variant])));

    // A scenario that flags have built gets its operator by itself.
    if strategy.has_manual_failover(mode)
        && !source.is_from_flags()
        && let Ok(adapted) = source.with_changes(&changes, &[])
        && let Some(promotion) = missing_promotion(&adapted, &adapted.scenario.variants[0])
    {
        changes.extend(promotion.changes(0));
        overrides.push(format!("an operator {promotion}, because failover is manual"));
    }
    (changes, overrides)
}

/// Copies the options of `base` that set timings or roles to those of a mode. Returns a sentence for each remaining difference.
fn inherit_options(
    source: &Source,
    strategy: &StrategyEntry,
    base: &Variant,
    options: &mut Json,
) -> Vec<String> {
    let base_entry = source.strategies.iter().find(|entry| entry.name == base.strategy.name);
    let declared = base_entry.map(StrategyEntry::declared).unwrap_or_default();
    let roles = ROLE_OPTIONS.map(|purpose| declared.option_for(purpose));
    let is_same_strategy = base.strategy.name == strategy.name;
    let mut overrides = Vec::new();
    // Nobody has asked for the other options of a scenario that flags have built.
    let is_chosen = |name: &str| !source.is_from_flags() || source.names_option(name);
    for (name, value) in &base.strategy.options {
        let doc = strategy.options.iter().find(|doc| doc.name == name);
        let is_timing =
            value.get(0).unwrap_or(value).as_str().is_some_and(|text| parse_duration(text).is_ok());
        let is_role = roles.contains(&Some(name.as_str()));
        match doc {
            Some(_) if is_role || is_timing && is_same_strategy => options[name] = value.clone(),
            _ if !is_chosen(name) => {}
            Some(doc)
                if is_same_strategy
                    && options.get(name).unwrap_or(&Change::new(name, doc.default).value) != value =>
            {
                overrides.push(format!("the mode overrides the scenario's option `{name}`"));
            }
            None if is_role => overrides.push(format!("the strategy lacks the scenario's option `{name}`")),
            _ => {}
        }
    }
    if is_same_strategy && !base.strategy.weakenings.is_empty() {
        overrides.push("the scenario's bugs are not injected".to_owned());
    }
    if let Some(option) = strategy.declared().option_for(Purpose::InitialLeader)
        && let Some(leader) = options[option].as_str()
        && !base.strategy.options.contains_key(option)
        && !source.is_from_flags()
    {
        overrides.push(format!("the mode starts with {leader} as its leader"));
    }
    overrides
}

fn mode_variant(source: &Source, strategy: &StrategyEntry, mode: &Mode) -> Json {
    let nodes = &source.scenario.cluster.nodes;
    let options =
        campaign::mode_options(mode, u16::try_from(nodes.len()).expect("a scenario's cluster is small"));
    json!({
        "name": mode.name,
        "title": strategy.summary,
        "strategy": {"name": strategy.name, "options": rename_nodes(options, nodes)},
        "expect": {"verdict": if mode.is_linearizable() { "linearizable" } else { "not-linearizable" }},
    })
}

/// Returns the first of a strategy's variants that differs from `options` in the fewest values.
fn closest_variant<'a>(
    variants: &'a [Variant],
    strategy: &StrategyEntry,
    options: &Json,
) -> Option<&'a Variant> {
    variants.iter().filter(|variant| variant.strategy.name == strategy.name).min_by_key(|variant| {
        strategy
            .options
            .iter()
            .filter(|option| variant.strategy.options.get(option.name) != options.get(option.name))
            .count()
    })
}
