//! Lets the API check follow the public modules that a crate re-exports from another.
//!
//! `cargo semver-checks` reads one crate at a time, so it would report every item of `anachron::check` as removed. The release's
//! rustdoc JSON is therefore split in two. The modules that have moved are compared with the crate that now defines them, and
//! the others with the original crate.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

/// Top-level modules that `from` defined in a release, and now re-exports from `to` under the same names.
struct Move {
    from: &'static str,
    to: &'static str,
    modules: &'static [&'static str],
}

const MOVES: [Move; 2] = [
    Move { from: "anachron", to: "anachron_check", modules: &["check", "record", "stream"] },
    Move {
        from: "anachron_experiment",
        to: "anachron_check_runner",
        modules: &["check", "large_file", "memory"],
    },
];

/// The names that an early release had for two of those modules, with their present names.
const FORMER_NAMES: [(&str, &str); 2] = [("judge", "check"), ("long", "large_file")];

/// Returns the current crates that provide the API of the released crate `name`, each with the rustdoc JSON of its part.
/// `directory` has the JSON of the release.
pub(crate) fn baselines(directory: &Path, name: &str) -> Result<Vec<(String, PathBuf)>, String> {
    let original = directory.join(format!("{name}.json"));
    let Some(moved) = MOVES.iter().find(|moved| moved.from == name) else {
        return Ok(vec![(name.to_owned(), original)]);
    };
    let text =
        fs::read(&original).map_err(|error| format!("cannot read `{}`: {error}", original.display()))?;
    let api: Value = serde_json::from_slice(&text)
        .map_err(|error| format!("cannot parse `{}`: {error}", original.display()))?;

    let mut parts = Vec::new();
    for current in [moved.from, moved.to] {
        let path = directory.join(format!("{name}-in-{current}.json"));
        fs::write(&path, part_in(&api, moved, current).to_string())
            .map_err(|error| format!("cannot write `{}`: {error}", path.display()))?;
        parts.push((current.to_owned(), path));
    }
    Ok(parts)
}

/// Returns the part of a released API that the crate `current` now defines, under the name of that crate.
fn part_in(api: &Value, moved: &Move, current: &str) -> Value {
    let root = api["root"].to_string();
    let items =
        api["index"][&root]["inner"]["module"]["items"].as_array().expect("the root of a crate is a module");
    let (moved_ids, other_ids): (Vec<Value>, Vec<Value>) = items.iter().cloned().partition(|id| {
        let item = &api["index"][id.to_string()];
        item["inner"]["module"].is_object() && moved.modules.contains(&present_name(item))
    });

    // The tool only compares the items that it can reach from the root.
    let mut part = api.clone();
    part["index"][&root]["name"] = current.into();
    if current == moved.to {
        for id in moved_ids.iter().map(Value::to_string) {
            part["index"][&id]["name"] = present_name(&api["index"][&id]).into();
        }
        part["index"][&root]["inner"]["module"]["items"] = moved_ids.into();
    } else {
        part["index"][&root]["inner"]["module"]["items"] = other_ids.into();
        // A deprecated alias of a moved module still leads to it.
        for id in moved_ids {
            part["index"][id.to_string()]["inner"]["module"]["items"] = Value::Array(Vec::new());
        }
    }
    part
}

fn present_name(module: &Value) -> &str {
    let name = module["name"].as_str().unwrap_or_default();
    FORMER_NAMES.iter().find(|(former, _)| *former == name).map_or(name, |(_, present)| present)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_item_is_in_exactly_one_part() {
        let api = json!({"root": 0, "index": {
            "0": {"name": "anachron", "inner": {"module": {"items": [1, 2, 3]}}},
            "1": {"name": "check", "inner": {"module": {"items": []}}},
            "2": {"name": "sweeps", "inner": {"module": {"items": []}}},
            "3": {"name": "record", "inner": {"function": {}}},
        }});
        for (current, items) in [("anachron", json!([2, 3])), ("anachron_check", json!([1]))] {
            let root = &part_in(&api, &MOVES[0], current)["index"]["0"];
            assert_eq!(*root, json!({"name": current, "inner": {"module": {"items": items}}}));
        }
    }

    #[test]
    fn a_module_with_a_former_name_is_compared_under_its_present_one() {
        let api = json!({"root": 0, "index": {
            "0": {"name": "anachron_experiment", "inner": {"module": {"items": [1]}}},
            "1": {"name": "judge", "inner": {"module": {"items": [2]}}},
        }});
        let part = part_in(&api, &MOVES[1], "anachron_check_runner");
        assert_eq!(part["index"]["0"]["inner"]["module"]["items"], json!([1]));
        assert_eq!(part["index"]["1"], json!({"name": "check", "inner": {"module": {"items": [2]}}}));
    }
}
