//! Describes what a scenario tests, as the lines of a baseline.
//!
//! The description starts from the parsed scenario, so layout, comments and aliases do not affect it. It then removes the
//! fields that are known to be prose. Any other field is recorded, including one that is added to the format later. An option of
//! a strategy is recorded even if it has its default value.

use std::borrow::Cow;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use anachron_environment::script::{ScriptStep, StepAction};
use anachron_experiment::campaign::with_stated_checks;
use anachron_history_check::check::Limits;
use anachron_loader::{DESCRIPTION_FIELDS, Source};
use anachron_scenario::{Claims, Script, parse_duration};
use anachron_sorted::SortedSet;
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{Endpoint, NodeId};
use serde_json::{Value as Json, json};

use super::lines::{Field, Lines, fields_of};
use super::results::add_results;
use super::{Entry, Origin, VariantEntry, paths};
use crate::catalogue::VariantResult;

/// The fields of a scenario that are not descriptions, but that no run of `catalogue` depends on.
const UNUSED_FIELDS: [&str; 3] = ["id", "settings", "claims"];

/// The lists of a variant whose order has no meaning.
const VARIANT_SETS: [&str; 4] =
    ["/strategy/injected_bugs", "/expect/holds", "/expect/violates", "/expect/retains"];

/// Returns a scenario as this build would save it.
pub(super) fn file(source: &Source) -> Json {
    // A scenario that code has changed may have no file format. Its text then describes it best.
    let text = source.scenario.to_json().unwrap_or_else(|_| source.canonical_text());
    serde_json::from_str(&text).expect("a valid scenario is JSON")
}

/// Returns the entry for the results of one scenario and its [`file()`], in the baseline at this path.
pub(super) fn entry(
    results: &[VariantResult<'_>],
    mut file: Json,
    receivers: &[Option<NodeId>],
    baseline: &Path,
) -> Entry {
    let source = results[0].source;
    let origin = match &source.path {
        Some(path) => Origin::File(paths::relative(path, baseline).replace(char::is_control, "?")),
        None => Origin::BuiltIn(source.scenario.id.clone()),
    };

    let definitions = take(&mut file, "variants");
    let mut variants = Vec::new();
    for result in results {
        let mut lines = Lines::default();
        lines.add_fields(&variant_fields(definitions[source.variant_index(result.variant)].clone()));
        add_statements(&mut lines, result);
        add_implied_checks(&mut lines, result);
        add_results(&mut lines, result);
        variants.push(VariantEntry { name: result.variant.name.clone(), lines: lines.0 });
    }
    variants.sort_by(|first, second| first.name.cmp(&second.name));

    let mut lines = scenario_lines(source, file).0;
    respell_steps(&mut lines, source, receivers);
    Entry { origin, lines, variants }
}

/// Returns the values that an entry takes from a [`file()`], for the scenario and all its variants.
pub(super) fn all_fields(source: &Source, mut file: Json) -> Vec<Field> {
    let variants = take(&mut file, "variants");
    let mut fields = scenario_fields(source, file);
    fields.extend(variants.as_array().into_iter().flatten().cloned().flat_map(variant_fields));
    fields
}

fn scenario_fields(source: &Source, mut file: Json) -> Vec<Field> {
    remove_prose(&mut file);
    file["engine"] = source.scenario.engine_version().into();
    sort_lists(&mut file, &["/checks/require", "/checks/observe"]);
    let clients = take(&mut file, "clients");
    take(&mut file, "steps");

    let mut fields = fields_of(&file);
    for mut client in clients.as_array().cloned().unwrap_or_default() {
        let name = take(&mut client, "name");
        let name = name.as_str().unwrap_or_default();
        let operations = take(&mut client, "operations");
        fields.push((format!("client {name}"), client));
        fields.push((format!("client {name} calls"), operations));
    }
    fields
}

fn scenario_lines(source: &Source, file: Json) -> Lines {
    let mut lines = Lines::default();
    lines.add_fields(&scenario_fields(source, file));
    if let Some(script) = source.scenario.script() {
        if let Some(start) = &script.start {
            lines.add("start", &json!({ "term": start.term, "logs": start.logs }));
        }
        add_script(&mut lines, &script);
    }
    lines
}

fn remove_prose(file: &mut Json) {
    for field in DESCRIPTION_FIELDS.into_iter().chain(UNUSED_FIELDS) {
        take(file, field);
    }
    for fault in file.get_mut("faults").and_then(Json::as_array_mut).into_iter().flatten() {
        take(fault, "label");
    }

    // These fields give reasons, of which only the presence matters.
    if let Some(Json::Object(reasons)) = file.get("allow_idle") {
        file["allow_idle"] = reasons.keys().cloned().collect();
    }
    if let Some(reason) = file.pointer_mut("/checks/outside_fault_model") {
        *reason = true.into();
    }
}

/// Adds the steps and the statements of a script, in the words in which they were understood.
fn add_script(lines: &mut Lines, script: &Script) {
    add_claims(lines, script, 0);
    for (step, number) in script.steps.iter().zip(1..) {
        if step.action != StepAction::Show {
            lines.add_text("step", &step.text);
        }
        if let Some((outcome, _)) = script.stated_outcome(number) {
            lines.add_text("outcome", &format!("{}: {}", step.text, outcome.text));
        }
        add_claims(lines, script, number);
    }
}

/// Adds the `expect` lines after a number of steps. They are about one state, so their order has no meaning.
fn add_claims(lines: &mut Lines, script: &Script, steps: usize) {
    let claims = script.expectations_after(steps).iter().filter(|statement| !statement.is_outcome());
    for claim in claims.map(|claim| &claim.text).collect::<SortedSet<_>>() {
        lines.add_text("expect", claim);
    }
}

/// Gives the lines of [`add_script`], with which an entry ends, their canonical spelling. They stay as they are if they are
/// no script for the nodes of `source`, in which case the entry differs anyway.
pub(super) fn respell_steps(lines: &mut Vec<String>, source: &Source, receivers: &[Option<NodeId>]) {
    let mut steps: Vec<String> = Vec::new();
    let mut setup_length = 0;
    for line in lines.iter() {
        match line.split_once(": ") {
            Some(("step", step)) => steps.push(step.to_owned()),
            Some(("expect", claim)) => steps.push(format!("expect {claim}")),
            Some(("outcome", step_with_outcome)) => {
                steps.pop();
                steps.push(step_with_outcome.to_owned());
            }
            _ if steps.is_empty() => setup_length += 1,
            _ => return,
        }
    }

    let Some(script) = source.scenario.canonical_script(&steps, receivers.to_vec()) else { return };
    let mut canonical = Lines::default();
    add_script(&mut canonical, &script);
    lines.splice(setup_length.., canonical.0);
}

/// Divides the lines of an entry into its setup and its script.
pub(super) fn split_setup(lines: &[String]) -> (&[String], &[String]) {
    let is_setup =
        |line: &&String| !matches!(line.split_once(": "), Some(("step" | "expect" | "outcome", _)));
    lines.split_at(lines.iter().take_while(is_setup).count())
}

/// Returns the part of a script's canonical spelling that does not depend on its [`receivers`].
pub(super) fn outline(lines: &[String]) -> String {
    let steps = split_setup(lines).1.iter().filter(|line| !line.starts_with("outcome: "));
    steps.filter_map(|line| line.split(" reaching ").next()).collect()
}

/// Returns, for each recorded step of a script, the node that gets its request under every variant.
pub(super) fn receivers(source: &Source) -> Vec<Option<NodeId>> {
    let Some(script) = source.scenario.script() else { return Vec::new() };
    let mut traces = Vec::new();
    for variant in &source.scenario.variants {
        let Ok(experiment) = source.experiment(variant) else { return Vec::new() };
        traces.push(experiment.run_with_events(variant.seed, Limits::default(), &AtomicBool::new(false)).1);
    }

    let steps = script.steps.iter().filter(|step| step.action != StepAction::Show);
    let shared = steps.map(|step| {
        let mut nodes = traces.iter().map(|events| first_receiver(events, step));
        nodes.next()?.filter(|&first| nodes.all(|other| other == Some(first)))
    });
    shared.collect()
}

fn first_receiver(events: &[Event], step: &ScriptStep) -> Option<NodeId> {
    events.iter().filter(|event| (step.at..step.end).contains(&event.time)).find_map(|event| {
        match event.what {
            EventKind::Sent { from: Endpoint::Client(_), to: Endpoint::Node(node), .. } => Some(node),
            _ => None,
        }
    })
}

fn variant_fields(mut variant: Json) -> Vec<Field> {
    for field in ["name", "title", "result"] {
        take(&mut variant, field);
    }
    sort_lists(&mut variant, &VARIANT_SETS);
    if let Some(options) = variant.pointer_mut("/strategy/options") {
        normalize_durations(options);
    }
    fields_of(&variant)
}

/// Adds what the scenario says about a variant in other places than the variant itself.
fn add_statements(
    lines: &mut Lines,
    VariantResult { source, variant, campaign_mode, .. }: &VariantResult<'_>,
) {
    if let Some(mode) = campaign_mode {
        lines.add_text("checks", &format!("the guarantees of {mode}"));
    }
    if let Some(alternative) = source.alternative(variant) {
        for stated in alternative.script.expectations.iter().filter(|stated| stated.is_alternative) {
            lines.add_text("statement", &format!("{} after step {}", stated.text, stated.step));
        }
    } else if source.scenario.has_steps() && variant.strategy != source.first_strategy {
        lines.add_text("stated outcomes", "not checked under this strategy");
    }

    let Claims { fixes, mut causes, .. } = source.document.claims().unwrap_or_default();
    if fixes.contains(&variant.name) {
        lines.add_text("claim", "is a fix");
    }
    if source.variant_index(variant) == 0 {
        causes.sort();
        for cause in causes {
            lines.add_text("claim", &format!("is caused by {cause}"));
        }
    }
}

/// Adds the checks that an older case has only because of its ID, so that a new ID shows as their loss.
fn add_implied_checks(lines: &mut Lines, VariantResult { source, variant, .. }: &VariantResult<'_>) {
    let entry = source.strategies.iter().find(|entry| entry.name == variant.strategy.name);
    let Cow::Owned(stated) = with_stated_checks(entry, &source.scenario, variant) else { return };
    let mut file: Json = serde_json::from_str(&stated.to_json().unwrap_or_default()).unwrap_or_default();
    lines.add("implied checks", &take(&mut file, "checks"));
}

/// Removes a field from an object, and returns its value or null.
fn take(object: &mut Json, field: &str) -> Json {
    object.as_object_mut().and_then(|fields| fields.shift_remove(field)).unwrap_or_default()
}

fn sort_lists(object: &mut Json, pointers: &[&str]) {
    for pointer in pointers {
        if let Some(Json::Array(items)) = object.pointer_mut(pointer) {
            items.sort_by_key(Json::to_string);
        }
    }
}

/// Gives each duration one spelling. Unlike other fields, a strategy's options keep that of the file.
fn normalize_durations(value: &mut Json) {
    match value {
        Json::Array(items) => items.iter_mut().for_each(normalize_durations),
        Json::Object(fields) => fields.values_mut().for_each(normalize_durations),
        Json::String(text) => {
            if let Ok(duration) = parse_duration(text) {
                *text = format_nanoseconds(duration.0);
            }
        }
        _ => {}
    }
}

/// Formats a duration exactly, in the largest unit that divides it.
fn format_nanoseconds(nanoseconds: u64) -> String {
    let mut units = [("s", 1_000_000_000), ("ms", 1_000_000), ("us", 1_000)].into_iter();
    let (unit, length) = units.find(|&(_, length)| nanoseconds.is_multiple_of(length)).unwrap_or(("ns", 1));
    format!("{}{unit}", nanoseconds / length)
}
