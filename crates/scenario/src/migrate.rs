//! Reads the field names of earlier releases, which saved scenarios and paths may use.
//!
//! ```
//! let json = anachron_scenario::canonical_json(r#"{"cure": "Run Raft.", "afterwards": {"heal": false}}"#);
//! assert_eq!(json, r#"{"fix":"Run Raft.","recovery":{"heal":false}}"#);
//! ```

use crate::json::{Kind, Node, Origin};

/// A field that has been renamed.
struct Renamed {
    /// The path of the enclosing object, in today's names. `*` matches any field or array element.
    parent: &'static [&'static str],
    earlier: &'static str,
    name: &'static str,
}

const fn renamed(parent: &'static [&'static str], earlier: &'static str, name: &'static str) -> Renamed {
    Renamed { parent, earlier, name }
}

/// Parents precede their children.
const RENAMED: [Renamed; 16] = [
    renamed(&[], "story", "setup"),
    renamed(&[], "notice", "result"),
    renamed(&[], "cure", "fix"),
    renamed(&[], "afterwards", "recovery"),
    renamed(&["clients", "*", "retry"], "ask_again_for_lock", "lock_retry_interval"),
    renamed(&["operator", "*"], "tell", "send_to"),
    renamed(&["variants", "*"], "notice", "result"),
    renamed(&["variants", "*", "operator", "*"], "tell", "send_to"),
    renamed(&["variants", "*", "strategy"], "weakenings", "injected_bugs"),
    renamed(&["variants", "*", "expect"], "kind", "anomaly"),
    renamed(&["variants", "*", "expect"], "falls_silent", "stalls"),
    renamed(&["variants", "*", "expect"], "keeps", "retains"),
    renamed(&["variants", "*", "expect"], "breaks", "violates"),
    renamed(&["variants", "*", "expect"], "measures", "metrics"),
    renamed(&["variants", "*", "expect", "metrics", "*"], "least", "min"),
    renamed(&["variants", "*", "expect", "metrics", "*"], "most", "max"),
];

/// Returns today's name of a field that has been renamed.
pub(crate) fn new_name(earlier: &str) -> Option<&'static str> {
    RENAMED.iter().find(|field| field.earlier == earlier).map(|field| field.name)
}

/// Gives the fields of a file with a `variants` array today's names. A field that is given under both names is left for the decoder
/// to reject.
pub(crate) fn rename_fields(tree: &mut Node) {
    for Renamed { parent, earlier, name } in RENAMED {
        tree.visit(parent, &mut |object| {
            if object.field(name).is_none()
                && let Kind::Object(members) = &mut object.kind
                && let Some(member) = members.iter_mut().find(|member| member.key == earlier)
            {
                name.clone_into(&mut member.key);
                member.origin = Origin::Renamed(earlier.to_owned());
            }
        });
    }
}

/// Gives the segments of a path today's names.
pub fn rename_path(segments: &mut [&str]) {
    for Renamed { parent, earlier, name } in RENAMED {
        let is_inside = parent.iter().zip(&*segments).all(|(step, segment)| *step == "*" || step == segment);
        if is_inside && segments.get(parent.len()) == Some(&earlier) {
            segments[parent.len()] = name;
        }
    }
}

/// Gives the fields of a canonical file their earlier names, under which sweep files hash a scenario.
pub fn restore_earlier_names(file: &mut serde_json::Value) {
    for field in RENAMED.iter().rev() {
        restore_name(file, field.parent, field);
    }
}

/// Returns the text in which earlier releases saved a scenario, so that an output can recognize it as Anachron's own.
pub fn earlier_text(scenario: &crate::Scenario) -> Option<String> {
    let mut file = crate::serialize::write(scenario).ok()?;
    restore_earlier_names(&mut file);
    Some(crate::format_file(&file))
}

fn restore_name(value: &mut serde_json::Value, path: &[&str], field: &Renamed) {
    use serde_json::Value::{Array, Object};

    match (path.split_first(), value) {
        (None, Object(fields)) if fields.contains_key(field.name) => {
            let restore = |name: String| if name == field.name { field.earlier.to_owned() } else { name };
            *fields =
                std::mem::take(fields).into_iter().map(|(name, value)| (restore(name), value)).collect();
        }
        (Some((&"*", rest)), Array(items)) => {
            for item in items {
                restore_name(item, rest, field);
            }
        }
        (Some((&step, rest)), Object(fields)) => {
            for (_, value) in fields.iter_mut().filter(|(name, _)| step == "*" || *name == step) {
                restore_name(value, rest, field);
            }
        }
        _ => {}
    }
}
