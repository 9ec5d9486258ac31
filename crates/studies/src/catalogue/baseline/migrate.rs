//! Reads the lines that releases up to 2eaee26b wrote for a scenario whose fields have since been renamed.
//!
//! ```text
//! expect.metrics: {stale-reads: {least: "0.1", most: "0.5"}}     earlier
//! expect.metrics: {stale-reads: {max: "0.5", min: "0.1"}}        today
//! ```
//!
//! A new name changes the order of an object's fields, whether the object fits on one line, and the hash of a long value, so a
//! recorded line cannot always be translated by itself. Instead, each value of the present scenario is written in both ways.
//! Recorded lines are replaced only if they are exactly the earlier form of such a value, so a changed value still differs.

use std::borrow::Cow;
use std::collections::BTreeMap;

use anachron_loader::Source;
use anachron_scenario::migrate::{rename_path, restore_earlier_names};
use serde_json::Value as Json;

use super::lines::Lines;
use super::{Entry, describe};

/// The values of one scenario that earlier releases wrote differently, by the first of their earlier lines.
#[derive(Default)]
pub(super) struct Spellings(BTreeMap<String, Vec<Spelling>>);

/// The lines of one value.
struct Spelling {
    earlier: Vec<String>,
    today: Vec<String>,
}

impl Spellings {
    /// Finds them in the [file](describe::file) of `source`.
    pub(super) fn new(source: &Source, file: &Json) -> Self {
        let [earlier, today] = [earlier_file(file), file.clone()].map(|it| describe::all_fields(source, it));
        let mut spellings = Self::default();
        for ((label, earlier), (_, today)) in earlier.iter().zip(&today) {
            spellings.add((label, earlier), (label, today));
        }
        spellings
    }

    /// Adds a labelled value, and then its parts, so that a change to one part leaves the others out of the difference.
    fn add(&mut self, (earlier_label, earlier): (&str, &Json), (label, today): (&str, &Json)) {
        if earlier_label == label && earlier == today {
            return;
        }
        let spelling = Spelling { earlier: lines(earlier_label, earlier), today: lines(label, today) };
        let is_split = spelling.earlier.len() > 1;
        if let Some(first) = spelling.earlier.first() {
            self.0.entry(first.clone()).or_default().push(spelling);
        }

        match (earlier, today) {
            (Json::Object(earlier), Json::Object(today)) => {
                for ((earlier_name, earlier), (name, today)) in earlier.iter().zip(today) {
                    let earlier_label = format!("{earlier_label}.{earlier_name}");
                    self.add((&earlier_label, earlier), (&format!("{label}.{name}"), today));
                }
            }
            (Json::Array(earlier), Json::Array(today)) if is_split => {
                for (earlier, today) in earlier.chunks(1).zip(today.chunks(1)) {
                    self.add((earlier_label, &Json::from(earlier)), (label, &Json::from(today)));
                }
            }
            _ => {}
        }
    }

    /// Returns a recorded entry with the lines that this build writes for the same values.
    pub(super) fn translate<'e>(&self, recorded: &'e Entry) -> Cow<'e, Entry> {
        let mut entry = Cow::Borrowed(recorded);
        if !self.0.is_empty() {
            let Entry { lines, variants, .. } = entry.to_mut();
            *lines = self.translate_lines(lines);
            for variant in variants {
                variant.lines = self.translate_lines(&variant.lines);
            }
        }
        entry
    }

    fn translate_lines(&self, mut rest: &[String]) -> Vec<String> {
        let mut lines = Vec::new();
        while let Some(first) = rest.first() {
            // A whole value takes precedence over its parts. It has more lines, or as many and was added before them.
            let matches = self.0.get(first).into_iter().flatten().filter(|it| rest.starts_with(&it.earlier));
            let (length, today) = match matches.rev().max_by_key(|spelling| spelling.earlier.len()) {
                Some(Spelling { earlier, today }) => (earlier.len(), &today[..]),
                None => (1, &rest[..1]),
            };
            lines.extend_from_slice(today);
            rest = &rest[length..];
        }
        lines
    }
}

fn lines(label: &str, value: &Json) -> Vec<String> {
    let mut lines = Lines::default();
    lines.add(label, value);
    lines.0
}

/// Returns a file with the names that earlier baselines have. Those are today's for the fields of the scenario, and of a
/// variant, its strategy and its expectation, and the earlier ones everywhere below.
fn earlier_file(file: &Json) -> Json {
    let mut file = file.clone();
    restore_earlier_names(&mut file);
    rename_fields(&mut file, &[]);
    for variant in file.get_mut("variants").and_then(Json::as_array_mut).into_iter().flatten() {
        rename_fields(variant, &["variants", "*"]);
        for field in ["strategy", "expect"] {
            if let Some(object) = variant.get_mut(field) {
                rename_fields(object, &["variants", "*", field]);
            }
        }
    }
    file
}

/// Gives the fields of the object at `path` today's names, and keeps their order.
fn rename_fields(object: &mut Json, path: &[&str]) {
    let Json::Object(fields) = object else { return };
    for (name, value) in std::mem::take(fields) {
        let mut segments = [path, &[name.as_str()]].concat();
        rename_path(&mut segments);
        fields.insert(segments[path.len()].to_owned(), value);
    }
}

/// Sorts the scenario's own fields, with which an entry starts. Earlier releases sorted them by their earlier names.
pub(super) fn sort_fields(entry: &mut Entry) {
    fn field(line: &str) -> &str {
        line.split(['.', ':', ' ']).next().unwrap_or(line)
    }

    let setup = describe::split_setup(&entry.lines).0;
    let count = setup.iter().take_while(|line| !matches!(field(line), "client" | "start")).count();
    entry.lines[..count].sort_by(|first, second| field(first).cmp(field(second)));
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Checks the translation of a value at every size. `value` takes the names of two fields, a size and a number.
    fn assert_translated(label: &str, names: [[&str; 2]; 2], value: fn([&str; 2], usize, u32) -> Json) {
        let [earlier_names, names] = names;
        for size in 1..260 {
            let [earlier, today] = [earlier_names, names].map(|names| value(names, size, 5));
            let mut spellings = Spellings::default();
            spellings.add((label, &earlier), (label, &today));

            let today = lines(label, &today);
            assert_eq!(spellings.translate_lines(&lines(label, &earlier)), today);
            assert_eq!(spellings.translate_lines(&today), today);
            assert_ne!(spellings.translate_lines(&lines(label, &value(earlier_names, size, 6))), today);
        }
    }

    #[test]
    fn bounds_are_translated_at_every_length() {
        assert_translated(
            "expect",
            [["least", "most"], ["min", "max"]],
            |[min, max], size, bound| json!({"verdict": "linearizable", "metrics": {"m".repeat(size): {min: 1, max: bound}}}),
        );
    }

    #[test]
    fn clients_are_translated_at_every_length() {
        let names = [["ask_again_for_lock", "attempts"], ["lock_retry_interval", "attempts"]];
        assert_translated(
            "client A",
            names,
            |[interval, attempts], size, number| json!({"retry": {interval: number, attempts: "1".repeat(size)}}),
        );
    }

    #[test]
    fn commands_are_translated_even_if_they_end_in_a_hash() {
        assert_translated(
            "operator",
            [["tell", "voters"], ["send_to", "voters"]],
            |[to, voters], size, last| json!([{"at": "1s", to: "tell", "remove": "n2"}, {to: "n1", voters: ["n".repeat(size), last]}]),
        );
    }
}
