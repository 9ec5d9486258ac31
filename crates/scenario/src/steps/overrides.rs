//! Finds the lines of a JSON scenario's `steps` that its other fields override, and that would therefore be ignored.

use anachron_vocabulary::Diagnostic;
use serde_json::{Value as Json, json};

use super::compile::Compiler;
use super::{Lines, node_names};
use crate::ScenarioError;
use crate::json::{self, Node};
use crate::path::Path;

impl ScenarioError {
    /// Creates an error located at one of the lines of a script, by its index.
    pub fn in_steps(text: &str, line: usize, message: impl Into<Diagnostic>) -> Self {
        let text = text.trim_start_matches('\u{feff}');
        let path = Path::default().field("steps").index(line);
        let (offset, path) = json::parse(text).map_or((0, path.clone()), |tree| tree.locate(&path));
        Self::at(text, offset, &path, message)
    }
}

/// Returns an error for each line in the `steps` of a valid `file` that no variant follows, located in its `text`.
pub(crate) fn find_ignored_lines(file: &Json, text: &str) -> Vec<ScenarioError> {
    let Some(mut tree) = json::from_value(file) else { return Vec::new() };
    let Some(lines) = Lines::of(&tree) else { return Vec::new() };
    crate::canonical::canonicalize(&mut tree);
    lines.set_fields(&mut tree, &["cluster", "model"]);

    let error = |(line, field): (usize, String)| {
        let message = Diagnostic::new(format!(
            "this line would be ignored, because the scenario's `{field}` overrides it"
        ))
        .with_hint(format!("move it into `{field}`, or remove it"));
        ScenarioError::in_steps(text, line, message)
    };
    ignored_lines(&lines, &tree).into_iter().map(error).collect()
}

/// Returns the index of each ignored line, and the field that overrides it.
fn ignored_lines(lines: &Lines, tree: &Node) -> Vec<(usize, String)> {
    let Ok(file) = json::decode::<Json>(tree) else { return Vec::new() };
    let nodes = node_names(tree);
    let at = |root: &Json, path: &[String]| path.iter().fold(root, |value, name| &value[name]).clone();

    let mut ignored = Vec::new();
    for (line, field) in lines.fields() {
        let root = &field.path[0];
        let is_of_variant = root == "strategy" || root == "expect";
        let is_followed = if is_of_variant {
            let mut variants = file["variants"].as_array().into_iter().flatten();
            variants.any(|variant| match at(variant, &field.path) {
                Json::Null => field.value == json!({"verdict": "linearizable"}),
                actual => includes(&actual, &field.value),
            })
        } else if field.path.ends_with(&["nodes".to_owned()]) {
            field.value == json!(nodes) || field.value == nodes.len()
        } else {
            at(&file, &field.path) == field.value
        };
        if !is_followed && ignored.last().is_none_or(|(last, _)| *last != line) {
            let has_variants = is_of_variant && tree.has_explicit_field("variants");
            ignored.push((line, if has_variants { "variants".to_owned() } else { root.clone() }));
        }
    }

    let compiler = Compiler::run(lines.lines.iter().map(|(line, _)| line.as_str()), &nodes);
    if let (Some(stated), Some(actual)) = (compiler.initial, file.get("initial")) {
        let mut values = stated.value.as_object().into_iter().flatten();
        let is_shared = stated.value.is_object() && values.all(|(_, value)| value == actual);
        if !is_shared && !includes(actual, &stated.value) {
            ignored.push((stated.line, "initial".to_owned()));
        }
    }
    ignored
}

/// Returns whether a value has everything that a line states, in any letter case.
fn includes(actual: &Json, stated: &Json) -> bool {
    match (actual, stated) {
        (Json::Object(_), Json::Object(fields)) => {
            fields.iter().all(|(name, value)| includes(&actual[name], value))
        }
        (Json::Array(actual), Json::Array(items)) => {
            items.iter().all(|item| actual.iter().any(|other| includes(other, item)))
        }
        (Json::String(actual), Json::String(stated)) => actual.eq_ignore_ascii_case(stated),
        _ => actual == stated,
    }
}
