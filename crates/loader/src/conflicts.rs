//! Finds the settings that a later one overrides.
//!
//! A field has many names: a flag, a preset, an index or a name in an array, `*`, or an enclosing object. Paths are therefore never
//! compared. Instead, a marker is written to the earlier path, and the setting is overridden if the later change erases it.

use anachron_report::Style;
use anachron_report::notice::Notice;
use anachron_report::number::thousands;
use anachron_scenario::Change;
use anachron_vocabulary::Diagnostic;
use serde_json::{Value as Json, json};

use super::{Error, Flags, Source, quote, varied_change};

/// The only field of a marker. It is an object, so that it survives a change to a field inside it.
const MARKER: &str = "$marker";

/// The flags from which a scenario without a file also derives its timeouts and its workload.
const SCALING_FLAGS: [&str; 4] = ["latency", "jitter", "duration", "operations"];

/// The number of rows that a sweep may have.
const MAX_ROWS: usize = 10_000;

/// The total length of a sweep's scenarios. Each combination of values has its own, which takes many times its length in memory.
const MAX_TOTAL_BYTES: usize = 20 << 20;

/// Returns a note for each of `flags` that `changes` override. A change may have any name that `--vary` accepts. For a list of
/// presets, `null` stands for all of them.
pub fn overridden_flags(source: &Source, flags: &Flags, changes: &[Change]) -> Vec<Notice> {
    let list = |names: &[String]| (!names.is_empty()).then(|| names.join(","));
    let lists = [
        ("strategy", "strategy.name", list(&flags.strategies)),
        ("faults", "fault_plan.kinds", list(&flags.faults).filter(|faults| faults != "none")),
    ];

    let mut warnings = Vec::new();
    for (flag, path, value) in flags.fields().into_iter().chain(lists) {
        let Some(value) = value else { continue };
        let own = Change::new(path, &value);
        let erases = |change: &Change| {
            let fields = fields_set_by(source, &change.path, [&change.value]);
            fields.iter().any(|fields| erases(source, &[path], fields, None))
        };
        let overriding: Vec<&Change> = changes.iter().filter(|change| erases(change)).collect();
        let Some(winner) = overriding.last() else { continue };
        if overriding.iter().all(|change| change.value == own.value) {
            continue;
        }

        let typed = quote(value.as_ref(), Style::default());
        let text = format!("`--{flag} {typed}` is overridden by the setting of `{}`", winner.path);
        warnings.push(if source.is_from_flags() && SCALING_FLAGS.contains(&flag) {
            Notice::note("overridden-flag", format!("{text}, and only adjusts the timeouts and the workload"))
        } else {
            Notice::note("overridden-flag", text).with_hint("remove one of them")
        });
    }
    warnings
}

fn ensure_few_rows(source: &Source, parameters: &[(&str, &[Json])], variants: usize) -> Result<(), Error> {
    let counts = parameters.iter().map(|&(name, values)| match values.len() {
        0 => fields_set_by(source, name, values).len().max(1),
        count => count,
    });
    let rows = counts.fold(variants, usize::saturating_mul);
    let limit = MAX_ROWS.min(MAX_TOTAL_BYTES.div_ceil(source.text().len().max(1)).saturating_mul(variants));
    if rows <= limit {
        return Ok(());
    }

    let [rows, limit] = [rows, limit].map(|number| thousands(number as u64));
    Err(Error::Flag(
        Diagnostic::new(format!(
            "the sweep would have {rows} rows, but the limit for this scenario is {limit}"
        ))
        .with_hint(
            "each combination of a variant and `--vary` values is a row; split them between several sweeps",
        ),
    ))
}

/// Checks that no varied parameter overrides an earlier one in any of `variants`, whose rows would then be mislabelled. Each
/// parameter is a name and its values, of which a list of presets may have none. Also fails if there are too many rows.
pub fn ensure_independent(
    source: &Source,
    parameters: &[(&str, &[Json])],
    variants: &[&str],
) -> Result<(), Error> {
    ensure_few_rows(source, parameters, variants.len())?;

    let fields: Vec<_> =
        parameters.iter().map(|&(name, values)| fields_set_by(source, name, values)).collect();
    for (later, alternatives) in fields.iter().enumerate() {
        let is_overridden = |earlier: &Vec<Change>| {
            let paths: Vec<&str> = earlier.iter().map(|change| &*change.path).collect();
            let erases = |&variant: &&str| {
                alternatives.iter().any(|changes| erases(source, &paths, changes, Some(variant)))
            };
            variants.iter().any(erases)
        };
        if let Some(earlier) = fields[..later].iter().position(|all| all.iter().any(is_overridden)) {
            return Err(Error::Flag(
                Diagnostic::new(format!(
                    "`{}` and `{}` vary the same field",
                    parameters[earlier].0, parameters[later].0
                ))
                .with_hint("list all values in one `--vary`, separated by commas"),
            ));
        }
    }
    Ok(())
}

/// Returns the changes of each selected preset or, for any other name, the change of its first value.
fn fields_set_by<'a>(
    source: &Source,
    name: &str,
    values: impl IntoIterator<Item = &'a Json>,
) -> Vec<Vec<Change>> {
    let values: Vec<&Json> = values.into_iter().filter(|value| !value.is_null()).collect();
    let lists = &source.scenario.presets;
    let Some(presets) = lists.get(name).and_then(Json::as_object) else {
        let change = values.first().and_then(|value| varied_change(source, name, value).ok());
        return vec![change.into_iter().collect()];
    };

    let is_selected = |preset: &str| values.is_empty() || values.iter().any(|value| *value == preset);
    let selected = presets.iter().filter(|(preset, _)| is_selected(preset));
    let to_change = |(path, value): (&String, &Json)| Change { path: path.clone(), value: value.clone() };
    selected.map(|(_, fields)| fields.as_object().into_iter().flatten().map(to_change).collect()).collect()
}

/// Returns whether `changes` replace everything that `paths` select, in one variant or else in all. An invalid path is reported
/// when it is applied.
pub(super) fn erases(source: &Source, paths: &[&str], changes: &[Change], variant: Option<&str>) -> bool {
    let is_marked = |scenario: &Json| {
        let mut fields = scenario.as_object().into_iter().flatten();
        fields.any(|(name, field)| match (field.as_array(), variant) {
            (Some(all), Some(variant)) if name == "variants" => {
                all.iter().any(|own| own["name"] == variant && has_marker(own))
            }
            _ => has_marker(field),
        })
    };

    let mut scenario = source.document.fields().clone();
    let mut markers =
        paths.iter().map(|&path| Change { path: path.to_owned(), value: json!({ MARKER: true }) });
    markers.all(|marker| marker.apply_to_canonical(&mut scenario).is_ok())
        && is_marked(&scenario)
        && changes.iter().all(|change| change.apply_to_canonical(&mut scenario).is_ok())
        && !is_marked(&scenario)
}

fn has_marker(value: &Json) -> bool {
    match value {
        Json::Object(fields) => fields.contains_key(MARKER) || fields.values().any(has_marker),
        Json::Array(items) => items.iter().any(has_marker),
        _ => false,
    }
}
