//! Reduces field aliases and shorthands to the canonical form of a scenario file.
//!
//! The canonical form is what Anachron writes and what tools that edit scenarios as JSON rely on: no
//! comments, no field aliases, and a `variants` array in which each variant has a `name` and a `strategy`
//! object. A field with an alias has a *documented* name, which the manual and error messages use, and a
//! *stored* name, which Anachron writes.

use std::collections::BTreeSet;

use crate::json::{self, Kind, Member, Node, Origin, strip_comments};
use crate::resolve::is_kebab_case;

/// The fields of a variant that may appear at the top level of a file with a single variant.
pub(crate) const VARIANT_FIELDS: [&str; 3] = ["strategy", "seed", "expect"];

/// The name of the variant that a top-level `strategy` defines.
const DEFAULT_VARIANT: &str = "default";

/// The fields that have an alias, each as the path of the enclosing object, the documented name and the
/// stored name. Parents precede their children.
const ALIASES: [(&[&str], &str, &str); 16] = [
    (&[], "setup", "story"),
    (&[], "result", "notice"),
    (&[], "fix", "cure"),
    (&[], "recovery", "afterwards"),
    (&["clients", "*", "retry"], "lock_retry_interval", "ask_again_for_lock"),
    (&["operator", "*"], "send_to", "tell"),
    (&["variants", "*"], "result", "notice"),
    (&["variants", "*", "operator", "*"], "send_to", "tell"),
    (&["variants", "*", "strategy"], "injected_bugs", "weakenings"),
    (&["variants", "*", "expect"], "anomaly", "kind"),
    (&["variants", "*", "expect"], "stalls", "falls_silent"),
    (&["variants", "*", "expect"], "retains", "keeps"),
    (&["variants", "*", "expect"], "violates", "breaks"),
    (&["variants", "*", "expect"], "metrics", "measures"),
    (&["variants", "*", "expect", "measures", "*"], "min", "least"),
    (&["variants", "*", "expect", "measures", "*"], "max", "most"),
];

/// Converts a scenario file to standard JSON in canonical form, for tools that read or edit it by field name.
///
/// Removes comments and trailing commas, replaces field aliases with the names that
/// [`Scenario::to_json`](crate::Scenario::to_json) writes, and expands a top-level `strategy` to `variants`.
/// The text is not validated, and is unchanged if it is already canonical.
///
/// ```
/// let json = anachron_scenario::canonical_json(r#"{"fix": "Run Raft.", "strategy": "abd", /* no faults */}"#);
/// assert_eq!(json, r#"{"cure":"Run Raft.","variants":[{"name":"default","strategy":{"name":"abd"}}]}"#);
/// ```
pub fn canonical_json(text: &str) -> String {
    let rewritten = json::parse(text).ok().and_then(|mut tree| {
        canonicalize(&mut tree);
        tree.is_rewritten().then(|| json::decode::<serde_json::Value>(&tree).ok())?
    });
    rewritten.map_or_else(|| strip_comments(text), |json| json.to_string())
}

/// Returns the name under which a stored field is documented.
pub fn documented_name(stored: &str) -> &str {
    ALIASES.iter().find(|alias| alias.2 == stored).map_or(stored, |alias| alias.1)
}

/// Rewrites a path, split into segments, so that it applies to the canonical form.
pub(crate) fn canonicalize_path(segments: &mut Vec<&str>) {
    if segments.first().is_some_and(|first| VARIANT_FIELDS.contains(first)) {
        segments.splice(0..0, ["variants", "*"]);
    }
    for (parent, documented, stored) in ALIASES {
        let is_inside = parent.iter().zip(&*segments).all(|(step, segment)| *step == "*" || step == segment);
        if is_inside && segments.get(parent.len()) == Some(&documented) {
            segments[parent.len()] = stored;
        }
    }
}

/// Rewrites a parsed file in canonical form. A field given under both of its names is left for the decoder to
/// reject.
pub(crate) fn canonicalize(tree: &mut Node) {
    crate::steps::expand_variant(tree);
    expand_single_variant(tree);
    visit(tree, &["variants", "*", "strategy"], &mut |strategy| {
        if matches!(strategy.kind, Kind::String(_)) {
            strategy.kind = Kind::Object(vec![Member::implicit("name", strategy.clone())]);
        }
    });
    visit(tree, &["variants"], &mut name_variants);
    for (parent, documented, stored) in ALIASES {
        visit(tree, parent, &mut |object| {
            if object.field(stored).is_none()
                && let Kind::Object(members) = &mut object.kind
                && let Some(member) = members.iter_mut().find(|member| member.key == documented)
            {
                stored.clone_into(&mut member.key);
                member.origin = Origin::Renamed(documented.to_owned());
            }
        });
    }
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

/// Calls `action` on every value that matches `pattern`, in which `*` matches any field or array element.
fn visit(node: &mut Node, pattern: &[&str], action: &mut dyn FnMut(&mut Node)) {
    let Some((&step, rest)) = pattern.split_first() else { return action(node) };
    match &mut node.kind {
        Kind::Array(items) if step == "*" => items.iter_mut().for_each(|item| visit(item, rest, action)),
        Kind::Object(members) => {
            for member in members.iter_mut().filter(|member| step == "*" || member.key == step) {
                visit(&mut member.value, rest, action);
            }
        }
        _ => {}
    }
}
