//! Validates the structure of the groups of named settings. A setting's changes are validated only when it is
//! applied.

use anachron_vocabulary::Diagnostic;
use serde_json::{Map, Value as Json};

use super::context::Context;
use crate::path::Path;

/// Checks that all names are valid and unambiguous, and that no group or setting is empty.
pub(crate) fn validate(cx: &mut Context<'_>, path: &Path, raw: &Map<String, Json>) {
    for (group, settings) in raw {
        let path = path.field(group);
        check_group_name(cx, &path, group);
        if cx.root_field(group).is_some() || group == "strategy" {
            cx.error(
                &path,
                Diagnostic::new(format!("`{group}` is already the name of a scenario field"))
                    .with_hint("choose another name"),
            );
        }
        let Some(settings) = non_empty_object(cx, &path, settings) else { continue };
        for (setting, changes) in settings {
            let path = path.field(setting);
            cx.check_name(&path, setting);
            non_empty_object(cx, &path, changes);
        }
    }
}

/// Checks that a group name is valid and has no `.`, so that `--set` and `--vary` cannot mistake it for a path.
fn check_group_name(cx: &mut Context<'_>, path: &Path, group: &str) {
    cx.check_name(path, group);
    if group.contains('.') {
        cx.error(path, "the name of a group of settings must not contain `.`");
    }
}

fn non_empty_object<'j>(cx: &mut Context<'_>, path: &Path, json: &'j Json) -> Option<&'j Map<String, Json>> {
    let object = json.as_object().filter(|fields| !fields.is_empty());
    if object.is_none() {
        cx.schema_error(path, "expected an object with at least one field");
    }
    object
}
