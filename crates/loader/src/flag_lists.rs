//! Builds a scenario for each combination of the flags that have several values, as in `--nodes 3,5 --loss 0,5%`.
//!
//! Other fields follow from a flag, such as the quorums from `--nodes`. A row of a list is therefore built from the start,
//! whereas `--vary` with a path changes one field of the finished scenario.

use std::sync::Arc;

use anachron_report::number::thousands;
use anachron_vocabulary::Diagnostic;
use serde_json::Value as Json;

use super::conflicts::erases;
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
