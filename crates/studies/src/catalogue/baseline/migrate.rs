//! Reads the lines of a baseline that name a scenario's fields as earlier releases did.

use serde_json::Value as Json;

use super::Entry;
use super::lines::Lines;

/// The start of the lines that may have a renamed field, and its earlier and present names.
const RENAMED: [(&str, &str, &str); 2] =
    [("operator: ", "tell", "send_to"), ("client ", "ask_again_for_lock", "lock_retry_interval")];

/// Gives an entry the lines that this build writes for the same scenario.
pub(super) fn rename_fields(entry: &mut Entry) {
    rename_in_lines(&mut entry.lines);
    for variant in &mut entry.variants {
        rename_in_lines(&mut variant.lines);
    }
}

fn rename_in_lines(lines: &mut Vec<String>) {
    for (start, earlier, name) in RENAMED {
        for index in (0..lines.len()).rev() {
            let line = &lines[index];
            if !line.starts_with(start) || !line.contains(earlier) {
                continue;
            }
            if let Some((object, value)) = line.split_once(&format!(".retry.{earlier}: ")) {
                // Each field of a long object has a line, and those lines are sorted.
                let prefix = format!("{object}.retry.");
                lines[index] = format!("{prefix}{name}: {value}");
                let siblings = lines[index..].iter().take_while(|line| line.starts_with(&prefix)).count();
                lines[index..index + siblings].sort();
            } else if let Some((label, fields)) = line.split_once(": {")
                && let Some(value) = parse_renamed(&format!("{{{fields}"), earlier, name)
            {
                // The new name changes the order of the fields, and may make the object too long for one line.
                let mut renamed = Lines::default();
                renamed.add(label, &if label == "operator" { Json::Array(vec![value]) } else { value });
                lines.splice(index..=index, renamed.0);
            }
        }
    }
}

/// Parses a value that is written on one line, and renames its fields that are called `earlier`.
fn parse_renamed(mut text: &str, earlier: &str, name: &str) -> Option<Json> {
    const PUNCTUATION: [char; 7] = ['{', '}', '[', ']', ',', ':', ' '];

    let mut json = String::new();
    while !text.is_empty() {
        let length = if text.starts_with('"') {
            let mut strings = serde_json::Deserializer::from_str(text).into_iter::<String>();
            strings.next()?.ok()?;
            strings.byte_offset()
        } else {
            text.find(PUNCTUATION).unwrap_or(text.len()).max(1)
        };
        let (token, rest) = text.split_at(length);
        let is_field = rest.starts_with(':');
        let is_json =
            token.starts_with(PUNCTUATION) || !is_field && serde_json::from_str::<Json>(token).is_ok();
        if is_json {
            json += token;
        } else {
            json += &Json::from(if is_field && token == earlier { name } else { token }).to_string();
        }
        text = rest;
    }
    serde_json::from_str(&json).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the lines of a client and of a command, whose names and values resemble the renamed fields.
    fn lines([send_to, interval]: [&str; 2], padding: usize) -> Vec<String> {
        let retry = json!({interval: "5ms", "attempts": 50, "backoff": "1".repeat(padding) + "ms", "max_backoff": "1s"});
        let mut lines = Lines::default();
        lines.add(
            "client tell",
            &json!({"node": "ask_again_for_lock", "retry": retry, "timeout": "a, \"b\": {"}),
        );
        lines.add(
            "operator",
            &json!([{"at": "1s", send_to: "tell", "step_down": true, "voters": ["n1", "tell"]}]),
        );
        lines.add("seed", &json!(1));
        lines.0
    }

    #[test]
    fn earlier_lines_become_todays_at_every_length() {
        for padding in 1..80 {
            let today = lines(["send_to", "lock_retry_interval"], padding);
            for mut stored in [lines(["tell", "ask_again_for_lock"], padding), today.clone()] {
                rename_in_lines(&mut stored);
                assert_eq!(stored, today);
            }
        }
    }
}
