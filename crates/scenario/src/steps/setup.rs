//! Reads the lines of a script that stand for other fields of a scenario, such as `strategy raft` and `nodes 5`.

use serde_json::{Value as Json, json};

use super::names::TITLES;
use super::sentence::is_phrase;
use super::words::{LineError, Word, Words};
use crate::resolve::LEADER;

/// The keywords of these lines, each with an example.
pub(super) const KEYWORDS: [(&str, &str); 6] = [
    ("strategy", "strategy lamport r=2 w=2"),
    ("inject", "inject raft-commit-old-term"),
    ("expect", "expect stale-read"),
    ("nodes", "nodes A B C"),
    ("model", "model fencing-lock"),
    ("links", "links fifo"),
];

const NUMBERS: [&str; 9] = ["one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];

/// The value that a line gives to a field.
pub(super) struct Field {
    pub(super) path: Vec<String>,
    pub(super) value: Json,
    /// The position in the line to which an error in the value points.
    pub(super) offset: usize,
}

fn field(path: &[&str], value: impl Into<Json>, word: Word<'_>) -> Field {
    Field {
        path: path.iter().map(|&name| name.to_owned()).collect(),
        value: value.into(),
        offset: word.offset,
    }
}

/// Reads the rest of a line that starts with one of [`KEYWORDS`].
pub(super) fn read(keyword: &str, words: &mut Words<'_>) -> Result<Vec<Field>, LineError> {
    words.accept("=");
    let first = words.argument("an argument")?;
    let name = first.text.to_lowercase();
    let mut names = vec![first];

    let fields = match keyword {
        "strategy" => {
            // A name may be written as several words, as in `chain replication`.
            let mut name = name.replace('_', "-");
            while !words.peek(1).is_some_and(|next| next.is("="))
                && let Some(word) = words.take_unless(&["with"])
            {
                name = format!("{name}-{}", word.text.to_lowercase());
            }
            words.accept("with");

            let mut fields = vec![field(&["strategy", "name"], name, first)];
            while let Some(option) = words.take_unless(&[]) {
                words.require("=")?;
                let name = option.text.to_lowercase().replace('-', "_");
                if fields[1..].iter().any(|earlier| earlier.path.last() == Some(&name)) {
                    return Err(option.error(format!("the line already sets `{}`", option.excerpt())));
                }
                fields.push(field(&["strategy", "options", &name], option_value(words)?, option));
            }
            fields
        }
        "model" => vec![field(&["model"], name, first)],
        "inject" => {
            names.extend(std::iter::from_fn(|| words.take_unless(&[])));
            let bugs: Json = names.iter().map(|bug| bug.text.to_lowercase()).collect();
            vec![field(&["strategy", "injected_bugs"], bugs, first)]
        }
        "expect" => {
            names.extend(std::iter::from_fn(|| words.take_unless(&[])));
            let name = names.iter().map(|word| word.text.to_lowercase()).collect::<Vec<_>>().join("-");
            if name.starts_with("no-") && name != "no-order" {
                let error =
                    first.error("a script expects its verdict or its anomaly, not the absence of one");
                return Err(error.with_repairs(["expect linearizable".to_owned()]));
            }
            let expectation = match &*name {
                "linearizable" | "not-linearizable" => json!({"verdict": name}),
                _ => json!({"verdict": "not-linearizable", "anomaly": name}),
            };
            vec![field(&["expect"], expectation, first)]
        }
        "nodes" => vec![field(&["cluster", "nodes"], read_nodes(first, words)?, first)],
        _ if first.is("fifo") => vec![field(&["cluster", "network", "fifo"], true, first)],
        _ => return Err(first.error(format!("expected `fifo`, found `{}`", first.excerpt()))),
    };
    words.finish()?;
    Ok(fields)
}

/// Reads a number of nodes, or their names.
fn read_nodes(first: Word<'_>, words: &mut Words<'_>) -> Result<Json, LineError> {
    let mut names = vec![first];
    while let Some(word) = words.take_unless(&[]) {
        names.push(if word.is("and") { words.argument("a node")? } else { word });
    }
    if let Ok(count) = first.text.parse::<u64>() {
        if names.len() == 1 {
            return Ok(count.into());
        }
        if let Some(word) = names.iter().find(|name| !name.value().is_number()) {
            let error = word.error(format!("expected the end of the line, found `{}`", word.excerpt()));
            return Err(error.with_repairs([format!("nodes {count}")]));
        }
    }

    if let Some(index) = NUMBERS.iter().position(|number| first.is(number))
        && !names.get(1).is_some_and(|second| second.is_any(&NUMBERS))
    {
        let error = first.error("a number of nodes is written in digits");
        return Err(error.with_repairs([format!("nodes {}", index + 1)]));
    }

    for &name in &names {
        if let Some(range) = expand_range(name.text) {
            let error = name.error(format!("`{}` would be the name of one node", name.excerpt()));
            return Err(error.with_repairs([words.replaced(name, name, &range)]));
        }
        if name.is_reserved() || is_phrase(name) || name.is_in_parentheses && name.is_any(&TITLES) {
            return Err(name.error(format!("`{}` cannot be the name of a node", name.excerpt())));
        }
    }
    // In a scenario, `leader` stands for whichever node leads.
    Ok(names.iter().map(|node| if node.text == LEADER { "Leader" } else { node.text }).collect())
}

/// Returns the names that a word such as `S1-S5`, `n1..5` or `A-E` stands for, if it is a range.
fn expand_range(text: &str) -> Option<String> {
    let (first, last) = text.split_once("..").or_else(|| text.split_once(['-', '–', '…']))?;
    let last = last.trim_start_matches('.');
    let prefix = first.trim_end_matches(|c: char| c.is_ascii_digit());

    let names: Vec<String> = match (first.as_bytes(), last.as_bytes()) {
        (&[first], &[last]) if first.is_ascii_alphabetic() && last.is_ascii_alphabetic() => {
            (first..=last).map(|letter| char::from(letter).to_string()).collect()
        }
        _ => {
            let start: u8 = first[prefix.len()..].parse().ok()?;
            let end: u8 = last.strip_prefix(prefix).unwrap_or(last).parse().ok()?;
            (start..=end).map(|number| format!("{prefix}{number}")).collect()
        }
    };
    (names.len() > 1).then(|| names.join(" "))
}

/// Reads one value, or a list: several values, or any number in brackets.
fn option_value(words: &mut Words<'_>) -> Result<Json, LineError> {
    let has_brackets = words.accept("[");
    let mut values = Vec::new();
    while !words.peek(1).is_some_and(|next| next.is("="))
        && let Some(word) = words.take_unless(&[])
    {
        let text = word.text.to_lowercase();
        values.push(
            word.quoted().map_or_else(|| serde_json::from_str(&text).unwrap_or(text.into()), Json::from),
        );
    }

    if has_brackets {
        words.require("]")?;
        return Ok(values.into());
    }
    match values.len() {
        0 => Err(words.expected("a value")),
        1 => Ok(values.remove(0)),
        _ => Ok(values.into()),
    }
}
