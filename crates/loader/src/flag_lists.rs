//! Builds a scenario for each combination of the flags that have several values, as in `--nodes 3,5 --loss 0,5%`.
//!
//! Other fields follow from a flag, such as the quorums from `--nodes`. A row of a list is therefore built from the start,
//! whereas `--vary` changes one field of the finished scenario.

use std::sync::Arc;

use anachron_report::number::thousands;
use anachron_vocabulary::Diagnostic;
use serde_json::Value as Json;

use super::conflicts::erases;
use super::overrides::{in_file_syntax, varied_change};
use super::{Change, Error, FlagList, Flags, Source};

/// The maximum number of combinations, each of which holds a whole scenario.
const MAX_COMBINATIONS: usize = 1_000;

#[derive(Default)]
pub(super) struct FlagLists {
    pub(super) lists: Vec<FlagList>,
    /// The scenario of each combination. The last list varies fastest.
    pub(super) sources: Vec<Source>,
}

fn set_value(flags: &mut Flags, name: &str, value: &Json) -> Result<(), Error> {
    flags.set(name, &value.as_str().map_or_else(|| value.to_string(), str::to_owned))
}

/// Calls `build` with each combination of values in `flags`. Returns the first scenario, from which a sweep finds the others.
///
/// # Errors
/// Fails if `build` does, if a value is invalid, or if there are too many combinations.
pub fn source_of_flag_lists<E: From<Error>>(
    flags: &Flags,
    lists: &[FlagList],
    mut build: impl FnMut(&Flags) -> Result<Source, E>,
) -> Result<Source, E> {
    let total = lists.iter().map(|list| list.values.len()).fold(1, usize::saturating_mul);
    if !(1..=MAX_COMBINATIONS).contains(&total) {
        let [total, limit] = [total, MAX_COMBINATIONS].map(|number| thousands(number as u64));
        let message = Diagnostic::new(format!(
            "the flags have {total} combinations of values, but the limit is {limit}"
        ))
        .with_hint("split them between several sweeps");
        return Err(Error::Flag(message).into());
    }

    let mut combinations = vec![flags.clone()];
    for list in lists {
        for mut flags in std::mem::take(&mut combinations) {
            for value in &list.values {
                set_value(&mut flags, &list.flag, value)?;
                combinations.push(flags.clone());
            }
        }
    }

    let sources: Vec<Source> = combinations.iter().map(&mut build).collect::<Result<_, E>>()?;
    let mut first = sources[0].clone();
    if !lists.is_empty() {
        first.flag_lists = Arc::new(FlagLists { lists: lists.to_vec(), sources });
    }
    Ok(first)
}

/// Returns whether one of `changes` replaces the field of a flag that has a list.
pub fn is_list_overridden(source: &Source, list: &FlagList, changes: &[Change]) -> bool {
    let path = Flags::path_of(&list.flag, &[]);
    path.is_some_and(|path| erases(source, &[&path], changes, None))
}

/// Returns the flag whose field `--vary NAME=VALUE` changes, and the paths at which the scenario of that flag differs from the
/// varied one. Returns `None` if there is no difference. `flags` are those with which this scenario was built.
pub fn side_effects_of_flag(
    source: &Source,
    flags: &Flags,
    name: &str,
    value: &Json,
) -> Option<(&'static str, Vec<String>)> {
    let change = varied_change(source, name, value).ok()?;
    let (flag, ..) = Flags::default().fields().into_iter().find(|(_, path, _)| *path == change.path)?;

    let mut own = if source.is_from_flags() { flags.clone() } else { Flags::default() };
    set_value(&mut own, flag, value).ok()?;
    let (flagged, base) = if source.is_from_flags() {
        (own.to_source(source.strategies).ok()?, flags.to_source(source.strategies).ok()?)
    } else {
        (source.with_flags(&own, &[]).ok()?, source.clone())
    };

    // The varied scenario need not be valid.
    let mut varied = base.document.fields().clone();
    in_file_syntax(&base, &change).ok()?.apply_to_canonical(&mut varied).ok()?;
    let mut paths = Vec::new();
    collect_differences("", flagged.document.fields(), &varied, &mut paths);
    (!paths.is_empty()).then_some((flag, paths))
}

/// Adds the paths at which two values differ. A list of several items, such as the kinds of fault, counts as one field.
fn collect_differences(path: &str, own: &Json, other: &Json, paths: &mut Vec<String>) {
    let child = |name: &str| if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
    match (own, other) {
        _ if own == other => {}
        (Json::Object(fields), Json::Object(_)) => {
            for (name, field) in fields {
                collect_differences(&child(name), field, &other[name], paths);
            }
        }
        (Json::Array(items), Json::Array(others)) if items.iter().all(|item| item["name"].is_string()) => {
            for (item, other) in items.iter().zip(others) {
                collect_differences(&child(item["name"].as_str().unwrap_or_default()), item, other, paths);
            }
        }
        _ => paths.push(path.to_owned()),
    }
}
