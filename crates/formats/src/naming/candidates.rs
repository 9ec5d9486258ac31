//! Proposes rules for a record that lacks a field, from the members that it has instead.
//!
//! ```text
//! {"op":"put","value":7,"invoke_ns":100,"done_ns":140}      if `done_ns` is the return time, pass `--names return=done_ns`
//! ```

use anachron_syntax::error::{RawError, quoted};
use anachron_syntax::node::{Node, Row};
use anachron_syntax::timestamp::{is_never, is_time};

use super::{Naming, names_option, quote_path, quote_value};
use crate::aliases::ranks;
use crate::details::{is_typical_of_metadata, words};
use crate::json_fields::{Field, Fields};
use crate::verb::{ResultShape, Verb};

/// The number of rules that one hint proposes.
const MAX_PROPOSED: usize = 3;

/// A longer path is no name of a field, and its rule would fill the screen.
const MAX_PATH_BYTES: usize = 150;

/// Returns the path and the node of each member that is not an object with members, and that `fields` does not use.
fn leaves<'r>(members: &'r [Node<'r>], prefix: &str, fields: &Fields<'_>) -> Vec<(String, &'r Node<'r>)> {
    let expand = |member: &'r Node<'r>| match format!("{prefix}{}", member.name) {
        _ if fields.holds(member) && !member.is(fields.at(Field::F)) => Vec::new(),
        path if member.is_map() => leaves(member.children(), &(path + "."), fields),
        path => vec![(path, member)],
    };
    members.iter().flat_map(expand).collect()
}

fn is_named_like(field: Field, path: &str) -> bool {
    ranks(path.rsplit('.').next().unwrap_or(path)).is_some_and(|ranks| ranks[field as usize].is_some())
}

/// Joins the advice for each path that may have this `meaning`. `rule` formats the rule for a quoted path.
fn advise(
    paths: impl Iterator<Item = String>,
    meaning: &str,
    rule: impl Fn(&str) -> String,
) -> Option<String> {
    let advice = |path: String| {
        format!("if {} is {meaning}, pass {}", quoted(&path), names_option(&rule(&quote_path(&path))))
    };
    let paths = paths.filter(|path| path.len() <= MAX_PATH_BYTES);
    Some(paths.take(MAX_PROPOSED).map(advice).collect::<Vec<_>>().join("; ")).filter(|text| !text.is_empty())
}

/// What a member holds, from the likeliest argument or result to the least likely.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Content {
    Value,
    Flag,
    Nothing,
}

/// Returns the paths of the unused members that may hold an argument or a result, with the likeliest first.
fn value_paths(row: &Row<'_>, fields: &Fields<'_>, field: Field) -> Vec<(Content, String)> {
    let mut members = leaves(&row.members, "", fields);
    members.retain(|(_, node)| !node.is(fields.at(Field::F)));
    // Serde writes the value of a `Result` in the member `Ok`.
    let is_named = |(path, node): &(String, &Node<'_>)| {
        is_named_like(field, path) || field == Field::Ret && path.ends_with(".Ok") && node.flag().is_none()
    };
    let has_named_value = members.iter().any(|member| is_named(member) && !member.1.is_null());
    members.retain(|member| {
        let name = member.0.rsplit('.').next().unwrap_or(&member.0);
        is_named(member)
            || !has_named_value
                && (!is_typical_of_metadata(name) || name.starts_with("member"))
                && ranks(name).is_none()
    });
    let content = |node: &Node<'_>| match node.flag() {
        Some(_) => Content::Flag,
        None if node.is_null() => Content::Nothing,
        None => Content::Value,
    };
    let mut paths: Vec<_> = members.into_iter().map(|(path, node)| (content(node), path)).collect();
    anachron_sorted::by_key(&mut paths, |(content, _)| *content);
    paths
}

/// Returns the path of a declared argument. Its rule hides it from the other kinds of operation, which may use it too.
fn hidden_argument(naming: &Naming) -> Option<String> {
    naming.moved_paths().first().filter(|_| naming.is_partial("arg")).cloned()
}

/// Proposes the members that may hold the argument of an operation.
pub(crate) fn for_argument(
    row: &Row<'_>,
    fields: &Fields<'_>,
    verb: Verb,
    naming: &Naming,
) -> Option<String> {
    let paths = value_paths(row, fields, Field::Arg)
        .into_iter()
        .map(|(_, path)| path)
        .chain(hidden_argument(naming).filter(|_| verb == Verb::CompareAndSet));
    let members = leaves(&row.members, "", &Fields::default());
    let expected = members.iter().find(|(path, _)| is_named_like(Field::Expected, path));
    match expected {
        // A record with a place for the expected value has one for the new value of both kinds of update.
        Some((expected, _)) if matches!(verb, Verb::Write | Verb::CompareAndSet) => {
            advise(paths, "the new value", |path| {
                format!("write.arg={path},cas.expected={},cas.new={path}", quote_path(expected))
            })
        }
        _ if verb == Verb::CompareAndSet => None,
        _ => advise(paths, "the argument", |path| format!("{verb}.arg={path}")),
    }
}

/// Returns the rule for a result at `path` that may be omitted.
pub(crate) fn result_rule(verb: Verb, path: &str) -> String {
    let default = if verb.result_shape() == ResultShape::Bool { "false" } else { "null" };
    format!("{verb}.ret={path} or {default}")
}

/// The members that may hold the result of one kind of operation, in any of its records.
#[derive(Default, Debug)]
pub(crate) struct Results(Vec<(Content, String)>);

impl Results {
    pub(crate) fn add(&mut self, row: &Row<'_>, fields: &Fields<'_>, verb: Verb, naming: &Naming) {
        let hidden = hidden_argument(naming).filter(|_| verb.is_lookup());
        let mut paths = std::mem::take(&mut self.0);
        paths.extend(value_paths(row, fields, Field::Ret));
        paths.extend(hidden.map(|path| (Content::Nothing, path)));
        anachron_sorted::by_key(&mut paths, |(content, _)| *content);
        for (content, path) in paths {
            if self.0.len() < MAX_PROPOSED && self.0.iter().all(|(_, other)| *other != path) {
                self.0.push((content, path));
            }
        }
    }

    pub(crate) fn propose(self, verb: Verb) -> Option<String> {
        advise(self.0.into_iter().map(|(_, path)| path), "the result", |path| result_rule(verb, path))
    }
}

/// Proposes the member at `path` as the result of an operation.
pub(crate) fn for_result_at(verb: Verb, path: &str) -> Option<String> {
    advise([path.to_owned()].into_iter(), "the result", |path| result_rule(verb, path))
}

/// Returns the path of a member that is `true`, preferably of one that is named like `found`.
pub(crate) fn true_flag(row: &Row<'_>, fields: &Fields<'_>) -> Option<String> {
    let flags = leaves(&row.members, "", fields).into_iter().filter(|(_, node)| node.flag() == Some(true));
    flags.map(|(path, _)| path).min_by_key(|path| !words(path).iter().any(|word| word == "found"))
}

/// Proposes meanings for the `null` that an operation with a boolean result has at `path`.
pub(crate) fn for_null_answer(row: &Row<'_>, fields: &Fields<'_>, verb: Verb, path: &str) -> String {
    let flags = leaves(&row.members, "", fields).into_iter().filter(|(_, node)| node.flag().is_some());
    let mut advice = Vec::from_iter(advise(flags.map(|(path, _)| path), "the result", |path| {
        format!("{verb}.ret={path}")
    }));
    let unknown = names_option(&format!("{verb}.unknown if {} is null", quote_path(path)));
    advice.push(format!("if the operation has no result because its outcome is unknown, pass {unknown}"));
    if verb == Verb::CompareAndSet {
        let previous = |path: &str| format!("cas.previous={path}");
        advice.extend(advise([path.to_owned()].into_iter(), "the value that the key had before", previous));
    }
    advice.join("; ")
}

/// Proposes the members that may hold the times which a record lacks.
pub(crate) fn for_times(row: &Row<'_>, fields: &Fields<'_>) -> Option<String> {
    let size = |node: &Node<'_>| (node.word().split('.').next().map(str::len), node.word().into_owned());
    let mut times = leaves(&row.members, "", fields);
    let is_unset = |(path, node): &&(String, &Node<'_>)| {
        (node.is_null() || is_never(node) || node.integer() == Some(-1))
            && !path.contains('.')
            && ranks(path).is_none()
    };
    let unset: Vec<String> = times.iter().filter(is_unset).map(|(path, _)| path.clone()).collect();
    times.extend(fields.at(Field::Ret).map(|node| (node.name.to_string(), node)));
    times.retain(|(_, node)| is_time(node));
    // Times are usually the greatest numbers of a record.
    anachron_sorted::by_cached_key(&mut times, |(_, node)| size(node));
    if let Some(advice) = for_duration(&times, fields) {
        return Some(advice);
    }
    let latest_first = times.iter().rev();
    match (fields.at(Field::Call), fields.at(Field::Return)) {
        (Some(call), _) => {
            let later =
                latest_first.filter(|(_, node)| size(node) >= size(call)).map(|(path, _)| path.clone());
            advise(later.chain(unset), "the return time", |path| format!("return={path}"))
        }
        (None, Some(_)) => {
            advise(latest_first.map(|(path, _)| path.clone()), "the call time", |path| format!("call={path}"))
        }
        (None, None) => {
            let unreturned =
                times.iter().rev().flat_map(|(call, _)| unset.iter().map(move |end| (call, end)));
            let pairs = times.windows(2).rev().map(|pair| (&pair[0].0, &pair[1].0)).chain(unreturned);
            let advice = pairs.take(MAX_PROPOSED).map(|(call, end)| {
                let rules = format!("call={},return={}", quote_path(call), quote_path(end));
                format!(
                    "if {} and {} are the times, pass {}",
                    quoted(call),
                    quoted(end),
                    names_option(&rules)
                )
            });
            advice.reduce(|text, more| text + "; " + &more)
        }
    }
}

/// Proposes a member of `times`, which ends with the greatest, that is named like a duration. It then stands for the return time.
fn for_duration(times: &[(String, &Node<'_>)], fields: &Fields<'_>) -> Option<String> {
    let is_duration = |word: &String| ["duration", "elapsed", "latency", "took"].contains(&word.as_str());
    let (duration, _) = times.iter().find(|(path, _)| words(path).iter().any(is_duration))?;
    // A member that may be the return time is the better choice.
    let others = times.iter().filter(|(path, node)| {
        path != duration && !is_typical_of_metadata(path) && !node.is(fields.at(Field::Ret))
    });
    if fields.at(Field::Return).is_some() || others.count() > usize::from(fields.at(Field::Call).is_none()) {
        return None;
    }
    let call = fields.at(Field::Call).map_or(&*times.last()?.0, |node| &node.name);
    let rules = names_option(&format!("call={},duration={}", quote_path(call), quote_path(duration)));
    let unit = |path: &str| words(path).pop().filter(|word| ["s", "ms", "us", "ns"].contains(&word.as_str()));
    if unit(call).zip(unit(duration)).is_some_and(|(first, second)| first != second) {
        return Some(format!(
            "convert {} to the unit of {}, and pass {rules}",
            quoted(duration),
            quoted(call)
        ));
    }
    Some(format!(
        "if {} is the call time, and {} the duration in the same unit, pass {rules}",
        quoted(call),
        quoted(duration)
    ))
}

/// Adds advice to the `error` for a record without a known operation. The record `is_event` if it has one value for both directions.
#[cold]
pub(crate) fn for_operation(error: RawError, row: &Row<'_>, naming: &Naming, is_event: bool) -> RawError {
    let members = leaves(&row.members, "", &Fields::default());
    let is_operation = |word: &str| Verb::from_alias(naming.operation(word)).is_some();
    // Serde writes an enumeration as `{"Put":{"key":1}}`.
    let is_variant =
        |node: &&Node<'_>| matches!(node.children(), [only] if only.is_map() && is_operation(&only.name));
    if let Some(node) = row.members.iter().find(is_variant).filter(|_| !is_event) {
        let rules = |path: &str| format!("f={path},key={path}.*.key,arg={path}.*.value");
        return error
            .note(advise([node.name.to_string()].into_iter(), "the operation", rules).unwrap_or_default());
    }
    let names = members.iter().filter(|(path, node)| {
        node.text().is_some_and(is_operation)
            && !is_named_like(Field::Arg, path)
            && !is_named_like(Field::Key, path)
    });
    // The key and the value are likely to stand beside the name.
    let rules = |path: &str| {
        let parent = &path[..path.rfind('.').map_or(0, |at| at + 1)];
        let sibling = |(target, field): (&str, Field)| {
            let mut paths = members.iter().map(|(path, _)| path).filter(|_| !parent.is_empty());
            Some(format!(
                ",{target}={}",
                paths.find(|other| other.starts_with(parent) && is_named_like(field, other))?
            ))
        };
        let targets = [("key", Field::Key)].into_iter().chain(is_event.then_some(("value", Field::Arg)));
        targets.filter_map(sibling).fold(format!("f={path}"), |rules, rule| rules + &rule)
    };
    if let Some(advice) = advise(names.map(|(path, _)| path.clone()), "the operation", rules) {
        return error.note(advice);
    }

    let unknown = members.iter().find(|(path, node)| node.text().is_some() && is_named_like(Field::F, path));
    let Some((path, node)) = unknown.filter(|_| !is_event) else { return error };
    let word = quote_value(&node.word());
    Verb::unknown_name_error(node.at, &format!("{} is {word}", quote_path(path)))
}
