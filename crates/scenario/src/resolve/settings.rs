//! Lists of settings that go together. Whether each makes a scenario shows when it is made.

use serde_json::{Map, Value as Json};

use super::check::Check;
use crate::path::Path;

/// Makes sure that each has a name of its own, and changes something.
pub(crate) fn check(check: &mut Check<'_>, path: &Path, written: &Map<String, Json>) {
    for (list, settings) in written {
        let path = path.field(list);
        name(check, &path, list);
        if check.top(list).is_some() || list == "strategy" {
            check.error(
                &path,
                format!("`{list}` is already the name of a scenario field\nhint: choose another name"),
            );
        }
        let Some(settings) = fields(check, &path, settings) else { continue };
        for (setting, changes) in settings {
            let path = path.field(setting);
            check.plain_name(&path, setting);
            fields(check, &path, changes);
        }
    }
}

/// What `--set` and `--vary` could take for a path is no name of a list.
fn name(check: &mut Check<'_>, path: &Path, list: &str) {
    check.plain_name(path, list);
    if list.contains('.') {
        check.error(path, "the name of a group of settings must not contain `.`");
    }
}

fn fields<'j>(check: &mut Check<'_>, path: &Path, json: &'j Json) -> Option<&'j Map<String, Json>> {
    let found = json.as_object().filter(|fields| !fields.is_empty());
    if found.is_none() {
        check.form(path, "expected an object with at least one field");
    }
    found
}
