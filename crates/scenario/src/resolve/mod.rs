//! Resolves a raw file into a complete, validated scenario.
//!
//! Errors are accumulated so that the user sees all of them together. A function that finds one records it
//! and continues with a placeholder value. The scenario is returned only if no errors were recorded.

pub(crate) mod client;
mod cluster;
mod context;
mod defaults;
mod fault;
mod fields;
mod latency;
pub(crate) mod load;
mod names;
mod plan;
mod regions;
mod settings;
mod transaction;
mod variant;

use std::borrow::Cow;
use std::collections::BTreeMap;

use anachron_vocabulary::{Diagnostic, Key, Value, VirtualDuration};
use serde_json::Value as Json;

use self::client::Keys;
pub(crate) use self::cluster::is_link;
pub(crate) use self::context::is_kebab_case;
use self::context::{ClassifiedError, Context};
pub(crate) use self::defaults::{DEFAULT_ID, MODELS};
pub(crate) use self::fields::fill_with_rest;
use self::names::Names;
pub(crate) use self::names::{FOLLOWERS, LEADER, REST};
pub(crate) use self::variant::DEFAULT_SEED;
use crate::canonical::{VARIANT_FIELDS, canonicalize};
use crate::caption::split_caption;
use crate::json::{self, Node};
use crate::path::Path;
use crate::raw::{self, File};
use crate::{
    InPractice, LATEST_ENGINE, Measurement, Model, Recovery, Scenario, ScenarioError, ScenarioErrors,
};

/// Parses and validates the text of a scenario file. `name` is the file stem, which provides the default ID. `written`
/// receives the file's fields.
pub(crate) fn parse(text: &str, name: &str, written: Option<&mut Json>) -> Result<Scenario, ScenarioErrors> {
    parse_with_diagnostics(text, name, written).map_err(|diagnostics| {
        ScenarioErrors::new(diagnostics.into_iter().map(|(error, _is_schema_error)| error).collect())
    })
}

/// Like [`parse`], but also reports for each error whether the JSON schema detects it.
pub(crate) fn parse_with_diagnostics(
    text: &str,
    name: &str,
    written: Option<&mut Json>,
) -> Result<Scenario, Vec<ClassifiedError>> {
    // Some editors start a file with a byte order mark.
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    // Positions count line feeds, but a script may have only carriage returns.
    let has_only_returns = crate::steps::is_script(text) && !text.contains('\n');
    let text = &*if has_only_returns { Cow::Owned(text.replace('\r', "\n")) } else { Cow::Borrowed(text) };
    let mut tree = json::parse_as_written(text)
        .map_err(|error| vec![(ScenarioError::at(text, error.offset, &error.path, error.message), true)])?;
    if let Some(written) = written {
        *written = json::decode(&tree).unwrap_or_default();
    }
    json::convert_whole_floats(&mut tree);
    resolve_tree(tree, text, name)
}

/// Validates the fields of a scenario file. Without a text, errors have no position, so none is returned.
pub(crate) fn from_json(file: &Json, name: &str) -> Option<Scenario> {
    resolve_tree(json::from_value(file)?, "", name).ok()
}

/// Resolves a tree whose positions refer to `text`, which is empty if the tree has none.
fn resolve_tree(mut tree: Node, text: &str, name: &str) -> Result<Scenario, Vec<ClassifiedError>> {
    crate::counts::RESOLVED.increment();
    let diagnostic = |(offset, path, message)| (ScenarioError::at(text, offset, &path, message), true);
    let step_errors = crate::steps::expand(&mut tree, text);
    if !step_errors.is_empty() {
        return Err(step_errors
            .into_iter()
            .take(context::MAX_DIAGNOSTICS)
            .map(|error| (diagnostic(error).0, false))
            .collect());
    }
    let (file, errors) = json::decode_all::<File>(&mut tree, canonicalize);
    let mut diagnostics: Vec<ClassifiedError> =
        errors.into_iter().take(context::MAX_DIAGNOSTICS).map(diagnostic).collect();
    let Some(file) = file.filter(|_| !has_invalid_declarations(&tree)) else { return Err(diagnostics) };
    let mut cx = Context::new(text, &tree);
    let scenario = resolve_scenario(&mut cx, file, name);
    if !cx.is_incomplete("clients") {
        check_captions(&mut cx, &scenario);
    }
    diagnostics.extend(cx.finish());
    if diagnostics.is_empty() { Ok(scenario) } else { Err(diagnostics) }
}

/// Returns whether the declaration of a node, region or client failed to decode. Validating the rest of the file would then report
/// correct references to it as errors.
fn has_invalid_declarations(tree: &Node) -> bool {
    let is_invalid = |object: &Node, fields: &[&str]| {
        object.rejected || fields.iter().filter_map(|field| object.field(field)).any(Node::has_rejections)
    };
    let is_invalid_client = |client| is_invalid(client, &["name", "count", "streams"]);
    tree.field("cluster").is_some_and(|cluster| is_invalid(cluster, &["nodes", "regions"]))
        || tree
            .field("clients")
            .is_some_and(|clients| clients.rejected || clients.children().any(is_invalid_client))
}

/// Validates the fields that do not affect the simulation.
fn check_metadata(cx: &mut Context<'_>, root: &Path, file: &File) {
    if let Some(id) = &file.id {
        cx.check_kebab_case(&root.field("id"), id);
    }
    for (field, text) in [
        ("title", &file.title),
        ("theme", &file.theme),
        ("lesson", &file.lesson),
        ("setup", &file.setup),
        ("result", &file.result),
        ("why", &file.why),
        ("rule", &file.rule),
        ("fix", &file.fix),
        ("question", &file.question),
        ("answer", &file.answer),
        ("source", &file.source),
    ] {
        if let Some(text) = text {
            cx.check_not_blank(&root.field(field), text);
        }
    }
    for (field, number) in [("number", file.number), ("engine", file.engine)] {
        if number == Some(0) {
            cx.schema_error(&root.field(field), format!("`{field}` must be at least 1"));
        }
    }
    if let Some(engine) = file.engine.filter(|&engine| engine > LATEST_ENGINE) {
        let message = Diagnostic::new(format!(
            "engine {engine} is newer than this build, whose latest engine is {LATEST_ENGINE}"
        ))
        .with_hint(format!("upgrade Anachron, or set `engine` to {LATEST_ENGINE}"));
        cx.schema_error(&root.field("engine"), message);
    }
    for (index, InPractice { system, what, source }) in file.in_practice.iter().enumerate() {
        for (field, text) in [("system", system), ("what", what), ("source", source)] {
            cx.check_not_blank(&root.field("in_practice").index(index).field(field), text);
        }
    }
    for (name, reason) in &file.allow_idle {
        cx.check_not_blank(&root.field("allow_idle").field(name), reason);
    }
}

/// Checks that the file has clients, and either a single strategy or a list of variants.
fn check_required_fields(cx: &mut Context<'_>, root: &Path, file: &File) {
    if file.clients.is_none() {
        let message = Diagnostic::new("missing field `clients`")
            .with_hint("for example, `\"clients\": [{\"name\": \"A\", \"workload\": {\"operations\": 10}}]`");
        cx.schema_error(&root.field("clients"), message);
    }
    if cx.root_field("variants").is_none() {
        let message = Diagnostic::new("missing field `strategy`").with_hint(
            "for example, `\"strategy\": \"raft\"`; to compare several strategies, use `variants`",
        );
        cx.schema_error(&root.field("strategy"), message);
    }
    for field in VARIANT_FIELDS {
        if cx.is_explicit("variants") && cx.is_explicit(field) {
            let message =
                Diagnostic::new(format!("a top-level `{field}` cannot be combined with `variants`"))
                    .with_hint("move it into a variant");
            cx.schema_error(&root.field(field), message);
        }
    }
}

fn resolve_scenario(cx: &mut Context<'_>, file: File, name: &str) -> Scenario {
    let root = Path::default();
    check_metadata(cx, &root, &file);
    check_required_fields(cx, &root, &file);
    let id = file.id.unwrap_or_else(|| defaults::id_from_file_stem(name));

    let has_clients = file.clients.is_some();
    let mut clients = file.clients.unwrap_or_default();
    load::add_default_streams(&mut clients);
    if has_clients && clients.is_empty() && file.steps.is_none() {
        cx.schema_error(&root.field("clients"), "expected at least one client");
    }
    let model = file.model.map_or_else(|| defaults::infer_model(cx, &clients), |named| named.0);

    let is_scripted_counter = model == Model::Counter && file.steps.is_some();
    if file.initial.is_some() && !model.has_initial() && !is_scripted_counter {
        let message = Diagnostic::new(format!("the `{model}` model has a fixed initial state"))
            .with_hint("remove `initial`");
        cx.schema_error(&root.field("initial"), message);
    }
    let duration = file.duration.map_or_else(|| defaults::infer_duration(cx), |duration| duration.0);
    cx.check_positive(&root.field("duration"), duration);

    let mut names = Names::default();
    let nodes = names.add_nodes(cx, &root.field("cluster").field("nodes"), file.cluster.nodes.as_ref());
    names.add_clients(cx, &root.field("clients"), &clients);

    let regions = regions::resolve(cx, &root.field("cluster"), &mut names, &file.cluster);
    let cluster = cluster::resolve(cx, &root.field("cluster"), &names, nodes, regions, &file.cluster);
    let mut keys = Keys::new(cx, &root.field("keys"), model, &file.keys);
    let clients = client::resolve(cx, &root.field("clients"), &names, &mut keys, duration, clients);
    let (initial, initial_by_key) = resolve_initial(cx, &root.field("initial"), model, &keys, file.initial);
    let mut faults = fault::resolve(cx, &root.field("faults"), &names, duration);
    if !file.keep_fault_order {
        anachron_sorted::by_key(&mut faults, |fault| fault.at);
    }
    let fault_plan = plan::resolve(cx, &names, &file.cluster, duration);
    let operator = variant::resolve_operator(cx, &root.field("operator"), &names, duration, &file.operator);
    let recovery = resolve_recovery(cx, &root.field("recovery"), &file.recovery);
    check_total_duration(cx, &root, duration, &recovery);
    let variants =
        file.variants.map(|raw| variant::resolve(cx, &root.field("variants"), &names, duration, raw));
    let variants = variants.unwrap_or_default();
    settings::validate(cx, &root.field("settings"), &file.settings);
    if let Some(problem) = file.checks.as_ref().and_then(crate::Checks::problem) {
        cx.error(&root.field("checks"), problem);
    }

    Scenario {
        title: file.title.unwrap_or_else(|| id.clone()),
        id,
        engine: file.engine,
        number: file.number,
        course: file.course,
        theme: file.theme,
        lesson: file.lesson,
        setup: file.setup.unwrap_or_default(),
        result: file.result.unwrap_or_default(),
        why: file.why,
        rule: file.rule,
        fix: file.fix,
        in_practice: file.in_practice,
        question: file.question,
        answer: file.answer,
        source: file.source.unwrap_or_default(),
        model,
        initial,
        initial_by_key,
        keys: keys.into_names(),
        cluster,
        clients,
        faults,
        fault_plan,
        operator,
        duration,
        recovery,
        variants,
        presets: file.settings,
        simulation: file.simulation,
        measurement: Measurement {
            warm_up: file.measurement.warm_up.map(|time| time.0),
            max_wait: file.measurement.max_wait.map(|time| time.0),
        },
        allow_idle: file.allow_idle,
        known_failures: file
            .known_failures
            .into_iter()
            .map(|(variant, checks)| (variant, checks.names))
            .collect(),
        checks: file.checks,
        steps: file.steps,
    }
}

/// Returns the common initial value and the per-key overrides.
fn resolve_initial(
    cx: &mut Context<'_>,
    path: &Path,
    model: Model,
    keys: &Keys,
    raw: Option<raw::Initial>,
) -> (Value, BTreeMap<Key, Value>) {
    let per_key = match raw {
        None => return (model.default_initial(), BTreeMap::new()),
        Some(raw::Initial::Shared(value)) => return (value, BTreeMap::new()),
        Some(raw::Initial::PerKey(per_key)) => per_key,
    };
    if model == Model::Transactions {
        cx.error(
            path,
            Diagnostic::new("the `transactions` model does not support per-key initial values")
                .with_hint("specify a single value for all keys"),
        );
    }
    let mut overrides = BTreeMap::new();
    for (name, value) in per_key {
        match keys.find(&name) {
            Ok(key) if value == model.default_initial() => drop(overrides.remove(&key)),
            Ok(key) => drop(overrides.insert(key, value)),
            Err(_) if cx.is_incomplete("clients") => {}
            Err(message) => cx.error(&path.field(&name), message),
        }
    }
    (model.default_initial(), overrides)
}

/// Checks that the placeholders in all captions are valid and refer to existing clients and nodes.
fn check_captions(cx: &mut Context<'_>, scenario: &Scenario) {
    for (path, text) in scenario.captions() {
        for (range, segment) in split_caption(text, scenario) {
            if let Err(message) = segment {
                cx.error_in_string(&path, range.start, message);
            }
        }
    }
}

/// Checks that the run fits in 63 bits of nanoseconds, including the convergence and liveness checks that
/// follow it.
fn check_total_duration(cx: &mut Context<'_>, root: &Path, duration: VirtualDuration, recovery: &Recovery) {
    let settle = if recovery.heal { u128::from(recovery.settle.0) } else { 0 };
    let max = u128::from(i64::MAX.unsigned_abs());
    if u128::from(duration.0) + 2 * settle > max {
        let field =
            if 2 * settle > max { root.field("recovery").field("settle") } else { root.field("duration") };
        let message = "the run is too long: `duration` plus twice `settle` must not exceed 292 years";
        cx.error(&field, message);
    }
}

fn resolve_recovery(cx: &mut Context<'_>, path: &Path, raw: &raw::Recovery) -> Recovery {
    let default = Recovery::default();
    let settle = raw.settle.map_or(default.settle, |settle| settle.0);
    let heal = raw.heal.unwrap_or(default.heal);
    if heal && settle == VirtualDuration::ZERO {
        cx.schema_error(
            &path.field("settle"),
            Diagnostic::new("`settle` must be greater than zero")
                .with_hint("to skip the recovery phase, set `heal` to `false`"),
        );
    }
    Recovery { heal, settle }
}
