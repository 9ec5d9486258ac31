//! Presents a program's named arguments as options of its strategy, so that `--set` and `--vary` can change them.
//!
//! | Argument | Values of the option `name` |
//! |---|---|
//! | `--name=5`, `-name=5` or `--name 5` | A replacement for `5` |
//! | `--name` | `false` omits the argument |
//!
//! Options may come from an untrusted file, and text could be code for an interpreter. A file can therefore only replace one
//! number with another.

use std::ffi::OsString;

use anachron_loader::{Change, Number};
use anachron_strategies::OptionError;
use anachron_vocabulary::Diagnostic;
use serde_json::{Map, Value as Json};

use super::Program;

impl Program {
    /// Returns `typed` as a JSON string, if `path` names one of a program's `arguments` and a scenario would otherwise alter the text,
    /// as it turns `1.10` into `1.1`.
    pub fn protected_value(arguments: &[OsString], path: &str, typed: &str) -> Option<String> {
        let name = path.split_once("strategy.options.").map_or(path, |(_, name)| name);
        named(arguments).find(|argument| argument.name == name && argument.value.is_some())?;

        let value = Change::new(path, typed).value;
        let printed = value.to_string();
        let is_kept = value.is_string() || printed == typed && !has_whole_float(&value);
        (!is_kept).then(|| Json::from(typed).to_string())
    }
}

/// An argument that an option can change.
pub(super) struct Named<'a> {
    pub(super) name: &'a str,
    /// `None` for a switch.
    pub(super) value: Option<&'a str>,
    /// The position of the switch, or of the argument that ends with the value.
    position: usize,
}

pub(super) fn named(arguments: &[OsString]) -> impl Iterator<Item = Named<'_>> {
    let text = |position: usize| arguments.get(position)?.to_str();
    let all = (0..arguments.len()).filter_map(move |position| {
        let argument = text(position)?.strip_prefix('-')?;
        if let Some((name, value)) = argument.trim_start_matches('-').split_once('=') {
            return Some(Named { name, value: Some(value), position });
        }
        let name = argument.strip_prefix('-')?;
        let value = text(position + 1).filter(|next| !next.starts_with('-') || is_number(next));
        Some(Named { name, value, position: position + usize::from(value.is_some()) })
    });
    all.filter(|Named { name, .. }| {
        !name.is_empty() && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter))
    })
}

/// Returns the arguments with the values of `options`. `trusted` has the values that the caller has supplied, by option.
pub(super) fn apply(
    arguments: &[OsString],
    options: &Map<String, Json>,
    trusted: &[(String, Json)],
) -> Result<Vec<OsString>, OptionError> {
    let mut changed: Vec<Option<OsString>> = arguments.iter().cloned().map(Some).collect();
    for Named { name, value, position } in named(arguments) {
        let Some(option) = options.get(name) else { continue };
        let error = |diagnostic| Err(OptionError { option: name.to_owned(), diagnostic });
        let is_trusted = trusted.iter().any(|(other, value)| other == name && value == option);
        let Some(old) = value else {
            match option {
                Json::Bool(true) => {}
                Json::Bool(false) if is_trusted => changed[position] = None,
                Json::Bool(false) => {
                    return error(
                        Diagnostic::new("a file cannot remove a program's argument")
                            .with_hint(format!("delete this option, and omit `--{name}` from the command")),
                    );
                }
                _ => return error(format!("expected true or false for `--{name}`, found {option}").into()),
            }
            continue;
        };
        let new = option.as_str().map_or_else(|| option.to_string(), str::to_owned);
        if !(is_trusted || new == old || is_number(old) && is_number(&new)) {
            return error(
                Diagnostic::new("a file can change only the numbers among a program's arguments")
                    .with_hint(format!("to accept {option}, write it in the program's argument `{name}`")),
            );
        }
        let argument = arguments[position].to_string_lossy();
        changed[position] = Some(format!("{}{new}", &argument[..argument.len() - old.len()]).into());
    }
    Ok(changed.into_iter().flatten().collect())
}

/// Returns whether a value contains a number such as `2.0`, which a scenario reads as an integer.
fn has_whole_float(value: &Json) -> bool {
    match value {
        Json::Array(items) => items.iter().any(has_whole_float),
        Json::Object(fields) => fields.values().any(has_whole_float),
        _ => value.is_f64() && value.as_f64().is_some_and(|number| number.fract() == 0.0),
    }
}

fn is_number(text: &str) -> bool {
    // A fraction could be a path.
    Number::parse(text).is_some() && !text.contains('/')
}
