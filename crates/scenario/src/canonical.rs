//! Expands the shorthands of a scenario file to its canonical form.
//!
//! The canonical form is what Anachron writes and what tools that edit scenarios as JSON rely on: no comments, today's field
//! names, and a `variants` array in which each variant has a `name` and a `strategy` object.

use std::collections::BTreeSet;

use serde_json::Value as Json;

use crate::json::{self, Kind, Member, Node, strip_comments};
use crate::migrate;
use crate::resolve::is_kebab_case;

/// The fields of a variant that may appear at the top level of a file with a single variant.
pub(crate) const VARIANT_FIELDS: [&str; 3] = ["strategy", "seed", "expect"];

/// The name of the variant that a top-level `strategy` defines.
const DEFAULT_VARIANT: &str = "default";

/// Converts a scenario file to standard JSON in canonical form, for tools that read or edit it by field name.
///
/// Removes comments and trailing commas, renames the fields of earlier releases,
/// and expands a top-level `strategy` to `variants`.
/// The text is not validated, and is unchanged if it is already canonical.
///
/// ```
/// let json = anachron_scenario::canonical_json(r#"{"fix": "Run Raft.", "strategy": "abd", /* no faults */}"#);
/// assert_eq!(json, r#"{"fix":"Run Raft.","variants":[{"name":"default","strategy":{"name":"abd"}}]}"#);
/// ```
pub fn canonical_json(text: &str) -> String {
    json::parse(text).ok().and_then(rewritten).map_or_else(|| strip_comments(text), |json| json.to_string())
}

/// Returns the canonical form of a file's fields, or `None` if they already have it.
pub(crate) fn canonical_form(file: &Json) -> Option<Json> {
    rewritten(json::from_value(file)?)
}

fn rewritten(mut tree: Node) -> Option<Json> {
    canonicalize(&mut tree);
    if tree.is_rewritten() { json::decode(&tree).ok() } else { None }
}

/// Rewrites a path, split into segments, so that it applies to the canonical form.
pub(crate) fn canonicalize_path(segments: &mut Vec<&str>) {
    if segments.first().is_some_and(|first| VARIANT_FIELDS.contains(first)) {
        segments.splice(0..0, ["variants", "*"]);
    }
    migrate::rename_path(segments);
}

/// Rewrites a parsed file in canonical form.
pub(crate) fn canonicalize(tree: &mut Node) {
    crate::steps::expand_variant(tree);
    expand_single_variant(tree);
    tree.visit(&["variants", "*", "strategy"], &mut |strategy| {
        if matches!(strategy.kind, Kind::String(_)) {
            strategy.kind = Kind::Object(vec![Member::implicit("name", strategy.clone())]);
        }
    });
    tree.visit(&["variants"], &mut name_variants);
    migrate::rename_fields(tree);
}

/// Moves a top-level `strategy`, `seed` and `expect` into a variant.
fn expand_single_variant(tree: &mut Node) {
    if tree.field("variants").is_some() || tree.field("strategy").is_none() {
        return;
    }
    let start = tree.start;
    let Kind::Object(members) = &mut tree.kind else { return };
    let mut variant = vec![name_field(start, DEFAULT_VARIANT.to_owned())];
    variant.extend(members.extract_if(.., |member| VARIANT_FIELDS.contains(&&*member.key)));
    let variants = Kind::Array(vec![Node::new(start, Kind::Object(variant))]);
    members.push(Member::implicit("variants", Node::new(start, variants)));
}

/// Names each unnamed variant after its strategy: `raft`, `raft-2`, and so on.
fn name_variants(variants: &mut Node) {
    let Kind::Array(variants) = &mut variants.kind else { return };
    let mut used_names: BTreeSet<String> =
        variants.iter().filter_map(|variant| Some(variant.field("name")?.as_str()?.to_owned())).collect();
    for variant in variants.iter_mut().filter(|variant| variant.field("name").is_none()) {
        let strategy = variant.field("strategy").and_then(|strategy| strategy.field("name")?.as_str());
        let base = strategy.filter(|name| is_kebab_case(name)).unwrap_or(DEFAULT_VARIANT);
        let (mut name, mut number) = (base.to_owned(), 1);
        while !used_names.insert(name.clone()) {
            number += 1;
            name = format!("{base}-{number}");
        }
        if let Kind::Object(members) = &mut variant.kind {
            members.insert(0, name_field(variant.start, name));
        }
    }
}

fn name_field(start: usize, name: String) -> Member {
    Member::implicit("name", Node::new(start, Kind::String(name)))
}
