//! Edits of scenario files. Whether one changes what is tested follows from the file format, and not from a run.

use serde_json::{Value as Json, json};

use super::super::random::Random;

#[derive(Clone)]
pub(super) struct File {
    pub name: String,
    pub text: String,
}

/// Returns the edited file, or `None` if the edit does not apply to it.
pub(super) type Edit = fn(File, &mut Random) -> Option<File>;

pub(super) const DAMAGE: &[(&str, Edit)] = &[
    // A catalogue ignores such a name.
    ("delete the file", |file, _| Some(File { name: ".deleted".to_owned(), ..file })),
    ("truncate the file", truncate),
    ("empty the file", |file, random| {
        Some(File { text: (*random.choose(&["", "null", "{}", r#"{"title": "Gone"}"#])).to_owned(), ..file })
    }),
    ("drop a variant", |file, random| remove(file, random, "/variants/*")),
    ("drop a fault", |file, random| remove(file, random, "/faults/*")),
    ("drop a random fault", |file, random| remove(file, random, "/fault_plan/kinds/*")),
    ("drop an injected bug", |file, random| remove(file, random, "/variants/*/strategy/injected_bugs/*")),
    ("drop an option", |file, random| remove(file, random, "/variants/*/strategy/options/*")),
    ("drop a client", |file, random| remove(file, random, "/clients/*")),
    ("drop an operation", |file, random| remove(file, random, "/clients/*/operations/*")),
    ("drop a command", |file, random| remove(file, random, "/operator/*")),
    ("drop a claim", |file, random| remove(file, random, "/claims/*/*")),
    ("drop an expectation", |file, random| {
        let field = random.choose(&["anomaly", "holds", "converges", "progresses", "violates", "seeds"]);
        remove(file.clone(), random, &format!("/variants/*/expect/{field}"))
            .or_else(|| remove(file, random, "/variants/*/expect/seeds"))
    }),
    ("drop a line", drop_line),
    ("drop an outcome", |file, random| {
        replace_line(file, random, |line| Some(line.split_once(": ")?.0.to_owned()))
    }),
    ("change a digit", |file, random| {
        replace_line(file, random, |line| line.contains('1').then(|| line.replacen('1', "2", 1)))
    }),
    ("scale a time", scale_time),
    ("lower the seeds", |file, random| change(file, random, "/variants/*/expect/seeds/to", decrement)),
    ("lower the operations", |file, random| {
        change(file, random, "/clients/*/workload/operations", decrement)
    }),
    ("change the seed", |file, random| {
        change(file, random, "/variants/*", |variant| variant["seed"] = 977.into())
    }),
    ("change the strategy", |file, random| {
        change(file, random, "/variants/*/strategy", |strategy| {
            let is_raft = *strategy == "raft" || strategy["name"] == "raft";
            *strategy = if is_raft { "multi-paxos" } else { "raft" }.into();
        })
    }),
    ("turn off healing", |file, _| {
        edit_json(file, |json| {
            let recovery = json.get("recovery");
            recovery.is_none().then(|| json["recovery"] = json!({ "heal": false }))
        })
    }),
    ("toggle the final reads", |file, _| {
        edit_json(file, |json| {
            let has_reads = json["simulation"]["final_reads"].as_bool().unwrap_or(json["engine"] == 4);
            json["simulation"]["final_reads"] = (!has_reads).into();
            Some(())
        })
    }),
    ("wrap the file", |file, _| {
        edit_json(file, |json| {
            *json = json!([json.take()]);
            Some(())
        })
    }),
    ("add a known failure", |file, random| {
        let rules = random.choose(&[json!("stuck"), json!(["silent", "diverged"])]).clone();
        edit_json(file, |json| {
            let name = json["variants"][0]["name"].as_str()?.to_owned();
            json["known_failures"][name] = rules;
            Some(())
        })
    }),
    ("accept a warning", |file, _| {
        edit_json(file, |json| {
            json["allow_idle"]["final_reads"] = "They may fail.".into();
            Some(())
        })
    }),
];

pub(super) const HARMLESS: &[(&str, Edit)] = &[
    ("leave it alone", |file, _| Some(file)),
    ("rename the file", |file, _| Some(File { name: format!("new-{}", file.name), ..file })),
    ("move the file", |file, _| Some(File { name: format!("moved/{}", file.name), ..file })),
    ("convert the line ends", |file, _| Some(File { text: file.text.replace('\n', "\r\n"), ..file })),
    ("add a byte order mark", |file, _| Some(File { text: format!("\u{feff}{}", file.text), ..file })),
    ("indent and add blank lines", |file, _| Some(File { text: file.text.replace('\n', "\n\n   "), ..file })),
    ("add comments", |file, _| {
        let comment = if is_script(&file) { "# A comment" } else { "// A comment" };
        Some(File {
            text: format!("{comment}\n{}", file.text.replace('\n', &format!(" {comment}\n"))),
            ..file
        })
    }),
    ("show the state", |file, _| is_script(&file).then(|| File { text: file.text + "\nshow\n", ..file })),
    ("minify", |file, _| edit_json(file, |_| Some(()))),
    ("shuffle the keys", |file, random| {
        edit_json(file, |json| {
            shuffle_keys(json, random);
            Some(())
        })
    }),
    ("reorder the later variants", |file, random| {
        change(file, random, "/variants", |variants| variants.as_array_mut().expect("a list")[1..].reverse())
    }),
    ("reorder the levels", |file, random| {
        change(file, random, "/variants/*/expect/holds", |holds| {
            holds.as_array_mut().expect("a list").reverse();
        })
    }),
    ("rewrite the prose", |file, _| {
        edit_json(file, |json| {
            for field in ["id", "title", "lesson", "setup", "result", "why", "source", "question", "answer"] {
                if let Some(text) = json.get_mut(field) {
                    *text = "other-words".into();
                }
            }
            Some(())
        })
    }),
    ("rename a variant", |file, random| {
        // Claims refer to variants by name.
        let has_references = file.text.contains("\"claims\"");
        change(file, random, "/variants/*/name", |name| *name = "other-name".into())
            .filter(|_| !has_references)
    }),
    ("retitle a variant", |file, random| {
        change(file, random, "/variants/*", |variant| variant["title"] = "Other words".into())
    }),
    ("rewrite a reason", |file, random| {
        change(file, random, "/allow_idle/*", |reason| *reason = "Other words".into())
    }),
    ("use earlier names", |file, _| {
        let text =
            file.text.replace("\"injected_bugs\":", "\"weakenings\":").replace("\"setup\":", "\"story\":");
        (text != file.text).then_some(File { text, ..file })
    }),
    ("respell the times", |file, _| {
        edit_json(file, |json| {
            for (pointer, milliseconds) in times(json) {
                *json.pointer_mut(&pointer)? = format!("{milliseconds}000us").into();
            }
            Some(())
        })
    }),
];

fn is_script(file: &File) -> bool {
    !file.text.starts_with('{')
}

/// Returns whether a script tests something else without this line. A `strategy` or `nodes` line may only state the default.
fn is_essential(line: &str) -> bool {
    !line.is_empty() && !["#", "show", "strategy", "nodes"].iter().any(|start| line.starts_with(start))
}

fn truncate(file: File, random: &mut Random) -> Option<File> {
    let lines: Vec<&str> = file.text.lines().collect();
    let last = lines.iter().rposition(|line| is_essential(line))?;
    let kept = random.below(last) + 1;
    Some(File { text: lines[..kept].join("\n"), ..file })
}

fn drop_line(file: File, random: &mut Random) -> Option<File> {
    replace_line(file, random, |_| Some(String::new()))
}

/// Replaces one of a script's essential lines for which `replace` has a result.
fn replace_line(file: File, random: &mut Random, replace: fn(&str) -> Option<String>) -> Option<File> {
    if !is_script(&file) {
        return None;
    }
    let mut lines: Vec<String> = file.text.lines().map(str::to_owned).collect();
    let indices =
        (0..lines.len()).filter(|&index| is_essential(&lines[index]) && replace(&lines[index]).is_some());
    let index = pick(indices.collect(), random)?;
    lines[index] = replace(&lines[index])?;
    Some(File { text: lines.join("\n"), ..file })
}

fn scale_time(file: File, random: &mut Random) -> Option<File> {
    edit_json(file, |json| {
        let (pointer, milliseconds) = pick(times(json), random)?;
        *json.pointer_mut(&pointer)? = format!("{}ms", milliseconds * random.choose(&[2, 3, 10])).into();
        Some(())
    })
}

/// Returns the positive times in milliseconds, with their pointers. A catalogue does not run the presets in `settings`.
fn times(json: &Json) -> Vec<(String, u64)> {
    let mut times = Vec::new();
    for pointer in (1..10).flat_map(|depth| find(json, &"/*".repeat(depth))) {
        let text = json.pointer(&pointer).and_then(Json::as_str).unwrap_or_default();
        if let Some(Ok(milliseconds @ 1..)) = text.strip_suffix("ms").map(str::parse)
            && !pointer.starts_with("/settings")
        {
            times.push((pointer, milliseconds));
        }
    }
    times
}

fn decrement(number: &mut Json) {
    *number = (number.as_u64().expect("a number") - 1).into();
}

fn shuffle_keys(json: &mut Json, random: &mut Random) {
    match json {
        Json::Array(items) => items.iter_mut().for_each(|item| shuffle_keys(item, random)),
        Json::Object(fields) => {
            let mut entries: Vec<_> = std::mem::take(fields).into_iter().collect();
            random.shuffle(&mut entries);
            fields.extend(entries);
            fields.values_mut().for_each(|value| shuffle_keys(value, random));
        }
        _ => {}
    }
}

/// Removes one of the values that match a pattern.
fn remove(file: File, random: &mut Random, pattern: &str) -> Option<File> {
    edit_json(file, |json| {
        let pointer = pick(find(json, pattern), random)?;
        let (parent, name) = pointer.rsplit_once('/')?;
        match json.pointer_mut(parent)? {
            Json::Array(items) => drop(items.remove(name.parse().ok()?)),
            object => drop(object.as_object_mut()?.shift_remove(name)?),
        }
        Some(())
    })
}

/// Changes one of the values that match a pattern.
fn change(file: File, random: &mut Random, pattern: &str, change: fn(&mut Json)) -> Option<File> {
    edit_json(file, |json| {
        let pointer = pick(find(json, pattern), random)?;
        json.pointer_mut(&pointer).map(change)
    })
}

fn edit_json(file: File, edit: impl FnOnce(&mut Json) -> Option<()>) -> Option<File> {
    let mut json: Json = serde_json::from_str(&file.text).ok()?;
    edit(&mut json)?;
    Some(File { text: json.to_string(), ..file })
}

/// Returns the JSON pointers that match a pattern, in which `*` stands for any field or index.
fn find(json: &Json, pattern: &str) -> Vec<String> {
    let mut pointers = vec![String::new()];
    for step in pattern.split('/').skip(1) {
        let mut children = Vec::new();
        for parent in &pointers {
            let names: Vec<String> = match json.pointer(parent) {
                Some(Json::Array(items)) => (0..items.len()).map(|index| index.to_string()).collect(),
                Some(Json::Object(fields)) => fields.keys().cloned().collect(),
                _ => Vec::new(),
            };
            let matches = names.iter().filter(|name| step == "*" || *name == step);
            children.extend(matches.map(|name| format!("{parent}/{name}")));
        }
        pointers = children;
    }
    pointers
}

fn pick<T>(mut items: Vec<T>, random: &mut Random) -> Option<T> {
    random.shuffle(&mut items);
    items.pop()
}
