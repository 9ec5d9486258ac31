//! Applies overrides to a scenario's document, explains those that fail, and lists the paths that can be overridden.

use anachron_scenario::{Change, Document, Scenario, ScenarioError, Variant, without_percent};
use anachron_vocabulary::Diagnostic;
use serde_json::{Value as Json, json};

use super::flags::drift_ppm;
use super::program::program_option_path;
use super::{Error, Flags, Number, PROGRAM_STRATEGY, Source, delays};

/// The maximum number of paths in an error message.
const MAX_LISTED_PATHS: usize = 24;

/// The description of an option that stands for an argument of a node program.
pub const PROGRAM_ARGUMENT: &str = "An argument of the program";

/// The fields whose values are data or references, even if they look like numbers.
const DATA_FIELDS: [&str; 5] = ["arg", "key", "keys", "name", "label"];

/// Returns the scenario's times and other quantities and the variant's strategy options, each with its path and current value.
/// Fields that the file omits are not listed.
pub fn changeable_fields(source: &Source, variant: &Variant) -> Vec<Change> {
    let scenario = source.document.fields();
    let (own, prefix) =
        (&scenario["variants"][source.variant_index(variant)], format!("variants.{}", variant.name));
    let mut found = Vec::new();
    for field in ["faults", "fault_plan"] {
        collect_quantities(field, &scenario[field], &mut found);
    }
    match own.get("operator") {
        Some(operator) => collect_quantities(&format!("{prefix}.operator"), operator, &mut found),
        None => collect_quantities("operator", &scenario["operator"], &mut found),
    }
    for (name, value) in own["strategy"]["options"].as_object().into_iter().flatten() {
        found.push(Change { path: format!("{prefix}.strategy.options.{name}"), value: value.clone() });
    }
    for field in ["cluster", "duration", "clients"] {
        collect_quantities(field, &scenario[field], &mut found);
    }
    found
}

/// Returns the document with every change applied, and its scenario. Only the final document must be valid, so fields that
/// depend on each other can be changed in any order.
pub(super) fn changed_document(source: &Source, changes: &[Change]) -> Result<(Document, Scenario), Error> {
    let failed = |index: usize, reason| Error::Change { change: changes[index].to_string(), reason };
    let mut converted = Vec::new();
    let conversion = changes
        .iter()
        .try_for_each(|change| in_file_syntax(source, change).map(|change| converted.push(change)));
    // The earliest change that fails is reported, whether its path or its value is wrong.
    let document =
        source.document.with_changes(&converted).map_err(|(index, reason)| failed(index, reason))?;
    conversion?;

    let id = &source.scenario.id;
    let errors = match document.resolve(id) {
        Ok(scenario) => return Ok((document, scenario)),
        Err(errors) => errors,
    };
    let error = errors.first();
    let is_same =
        |other: &ScenarioError| (&other.path, &other.diagnostic) == (&error.path, &error.diagnostic);
    let lacks_error = |&count: &usize| {
        let earlier = source.document.with_changes(&converted[..count]).ok();
        earlier.and_then(|earlier| earlier.resolve(id).err()).is_none_or(|errors| !errors.iter().any(is_same))
    };
    let culprit = (1..changes.len()).rfind(lacks_error).unwrap_or(0);
    Err(failed(culprit, explain(source, &changes[culprit], error)))
}

/// Converts the values that only an override may have: files of delays, percentages and rates of drift.
fn in_file_syntax(source: &Source, change: &Change) -> Result<Change, Error> {
    let Change { path, value } = change;
    if let Some(inlined) = inline_delays(source, change)? {
        return Ok(inlined);
    }
    Ok(match value.as_str() {
        Some(_) if is_program_argument(source, path) => change.clone(),
        Some(text) if path.ends_with("_ppm") && (text.ends_with('%') || text.ends_with("ppm")) => {
            let (sign, rate) = text.strip_prefix('-').map_or((1, text), |rate| (-1, rate));
            Change { path: path.clone(), value: (sign * i64::from(drift_ppm(rate)?)).into() }
        }
        // A title or a preset may be called `5%`. Options are validated only later.
        Some(text)
            if text.ends_with('%') && (path.contains(".options.") || !accepts(source, path, change)) =>
        {
            Change::new(path, &without_percent(text))
        }
        _ => change.clone(),
    })
}

/// Returns whether a path names an argument of the node program, which gets its value as it was typed.
fn is_program_argument(source: &Source, path: &str) -> bool {
    let Some((_, name)) = path.split_once("strategy.options.") else { return false };
    let program = source.strategies.iter().find(|entry| entry.name == PROGRAM_STRATEGY);
    let mut options = program.iter().flat_map(|entry| entry.options);
    options.any(|option| option.name == name && option.meaning == PROGRAM_ARGUMENT)
}

/// Returns whether the name of a varied parameter stands for an argument of the node program.
pub fn varies_program_argument(source: &Source, name: &str) -> bool {
    varied_change(source, name, &Json::Null).is_ok_and(|change| is_program_argument(source, &change.path))
}

/// Returns a change with the contents of the delay files that it names, or `None` if it names none.
pub fn inline_delays(source: &Source, change: &Change) -> Result<Option<Change>, Error> {
    delays::inline_change(change, &source.delay_files, source.path.as_deref().unwrap_or("".as_ref()))
}

/// Returns the change for one value of a varied parameter, whose name is a path, a list of settings or a flag such as `loss`.
pub fn varied_change(source: &Source, name: &str, value: &Json) -> Result<Change, Error> {
    let is_taken = source.scenario.presets.contains_key(name) || name == "clients" && !value.is_number();
    let flag = Flags::default().fields().into_iter().find(|(flag, ..)| *flag == name && !is_taken);
    if flag.is_none()
        && !is_taken
        && let Some(path) = program_option_path(source, name)
    {
        return Ok(Change { path, value: value.clone() });
    }
    let value = match flag {
        Some(("clock-drift", ..)) if value.is_number() => drift_ppm(&value.to_string())?.into(),
        // Between regions, a plain duration would be a constant.
        Some(("jitter", ..)) if value.is_string() => {
            json!({ "uniform": { "low": "0ms", "high": value } })
        }
        _ => value.clone(),
    };
    Ok(Change { path: flag.map_or(name, |(_, path, _)| path).to_owned(), value })
}

/// Describes the error that a change caused. If its path is wrong, suggests a path that works or lists the paths.
fn explain(
    source: &Source,
    change: &Change,
    ScenarioError { path, diagnostic, .. }: &ScenarioError,
) -> Diagnostic {
    let is_at_path = dotted(path) == dotted(&change.path);
    let place = script_line(source, path).map_or_else(|| path.clone(), |line| format!("line {line}"));
    let reason = if is_at_path { diagnostic.clone() } else { diagnostic.clone().within(place) };
    let problem = reason.message.lines().next().unwrap_or_default().to_owned();
    let message = &diagnostic.message;
    if change.path == "faults" && change.value.as_str().is_some_and(Flags::is_fault) {
        return Diagnostic::new(problem).with_hint(
            "name random faults with `--faults`; in a sweep, `--faults partition/drops` has a row for each",
        );
    }
    let is_unknown = message.starts_with("unknown field");
    let is_mismatch =
        ["expected an array", "expected an object"].iter().any(|start| message.starts_with(start));
    let name = change.path.rsplit('.').next().unwrap_or_default();
    // Any option is valid in a file, so only those of the scenario's strategies are suggested.
    let uses = |name| source.scenario.variants.iter().all(|variant| variant.strategy.name == name);
    let strategies: Vec<_> = source.strategies.iter().filter(|entry| uses(entry.name)).copied().collect();
    if is_unknown
        && let Some(path) = Flags::path_of(name, &strategies)
        && (name == change.path || accepts(source, &path, change))
    {
        return Diagnostic::new(problem).with_hint(format!("did you mean `{path}`?"));
    }
    if !is_unknown && !is_mismatch || diagnostic.hints.iter().any(|hint| hint.starts_with("did you mean")) {
        return reason;
    }
    let parameters = changeable_fields(source, &source.scenario.variants[0]);
    if let Some(path) = working_path(source, change, &parameters) {
        return Diagnostic::new(problem).with_hint(format!("did you mean `{path}`?"));
    }
    let is_top_level = !dotted(path).contains('.');
    if is_top_level && !parameters.is_empty() {
        let listed = parameters.iter().take(MAX_LISTED_PATHS).map(|parameter| format!("  {parameter}"));
        return Diagnostic::new(problem)
            .with_hint("this scenario has these times and options:")
            .with_hints(listed)
            .with_hint(format!("`{} run {} -v` lists them all", source.executable, source.name));
    }
    reason
}

/// Returns the number of the script's line that a path such as `steps[3]` refers to.
fn script_line(source: &Source, path: &str) -> Option<usize> {
    let index = dotted(path).strip_prefix("steps.")?.parse().ok()?;
    Some(ScenarioError::in_steps(source.script.as_ref()?.text(), index, String::new()).line)
}

/// Returns a longer path with which the change is valid: a listed one with the same ending, or one with a node
/// name or `*` inserted.
fn working_path(source: &Source, change: &Change, parameters: &[Change]) -> Option<String> {
    let typed = dotted(&change.path);
    let mut listed = parameters.iter().filter(|parameter| parameter.path.ends_with(&format!(".{typed}")));
    // A name with several meanings is better answered by the entire list.
    let listed = listed.next().filter(|_| listed.next().is_none()).map(|parameter| parameter.path.clone());
    let inserted = typed.match_indices('.').flat_map(|(dot, _)| {
        [&*source.scenario.cluster.nodes[0], "*"]
            .map(|segment| format!("{}.{segment}{}", &typed[..dot], &typed[dot..]))
    });
    listed.into_iter().chain(inserted).find(|path| accepts(source, path, change))
}

/// Returns whether a change's value is valid at another path.
fn accepts(source: &Source, path: &str, change: &Change) -> bool {
    let moved = Change { path: path.to_owned(), value: change.value.clone() };
    let changed = source.document.with_changes(&[moved]);
    changed.is_ok_and(|changed| {
        changed.text() != source.text() && Scenario::from_json(changed.fields()).is_some()
    })
}

/// Writes `faults[0].at` as `faults.0.at`.
pub(super) fn dotted(path: &str) -> String {
    path.replace('[', ".").replace(']', "")
}

fn collect_quantities(path: &str, value: &Json, found: &mut Vec<Change>) {
    match value {
        Json::Object(fields) => {
            for (name, field) in fields.iter().filter(|(name, _)| !DATA_FIELDS.contains(&name.as_str())) {
                // A path cannot refer to a name that contains a dot.
                if !name.contains('.') {
                    collect_quantities(&format!("{path}.{name}"), field, found);
                }
            }
        }
        // The samples of an empirical distribution are not worth a line each.
        Json::Array(items) if items.iter().all(Json::is_object) => {
            for (index, item) in items.iter().enumerate() {
                let name = item["name"].as_str().filter(|name| !name.contains('.'));
                collect_quantities(
                    &format!("{path}.{}", name.map_or(index.to_string(), str::to_owned)),
                    item,
                    found,
                );
            }
        }
        _ if value.is_number() || value.as_str().and_then(Number::parse).is_some() => {
            found.push(Change { path: path.to_owned(), value: value.clone() });
        }
        _ => {}
    }
}
