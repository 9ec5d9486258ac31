//! Writes random histories in random layouts, and reads them through the matching mapping.

use anachron::check::{Checker, Input, ReadOptions, Verdict};
use anachron_checker::testing::{TestRng, cases};
use anachron_formats::{LineReader, ParsedLine};
use serde_json::{Map, Value, json};

use super::{checker, verdict};

const KINDS: [&str; 4] = ["read", "write", "cas", "delete"];
const OUTCOMES: [&str; 3] = ["ok", "fail", "unknown"];

/// Names that say nothing, and names that suggest something else.
const NAMES: [&str; 20] = [
    "a", "b1", "Cx", "d_e", "zq", "w", "value", "result", "key", "type", "status", "error", "ret", "call",
    "op", "old", "version", "found", "id", "time",
];

fn below(rng: &mut TestRng, bound: usize) -> usize {
    usize::try_from(rng.next_u64() % bound as u64).unwrap()
}

/// Returns native operations on a store. In half of the histories, one result is changed.
fn operations(rng: &mut TestRng) -> Vec<Value> {
    let (mut store, corrupted) = ([Value::Null, Value::Null], below(rng, 24));
    let operation = |index: usize| {
        let (f, key, value) =
            (KINDS[if index == 0 { 1 } else { below(rng, 4) }], below(rng, 2), json!(1 + below(rng, 4)));
        let outcome = OUTCOMES[if index == 0 { 0 } else { below(rng, 8).saturating_sub(5) }];
        let expected = if below(rng, 2) == 0 && !store[key].is_null() {
            store[key].clone()
        } else {
            json!(1 + below(rng, 4))
        };
        let (arg, ret, next) = match f {
            "read" => {
                (Value::Null, if index == corrupted { value } else { store[key].clone() }, store[key].clone())
            }
            "write" => (value.clone(), Value::Null, value),
            "cas" => {
                let matches = expected == store[key];
                (
                    json!([expected, value]),
                    json!(matches != (index == corrupted)),
                    if matches { value } else { store[key].clone() },
                )
            }
            _ => (Value::Null, Value::Null, Value::Null),
        };
        if outcome == "ok" || outcome == "unknown" && below(rng, 2) == 0 {
            store[key] = next;
        }
        let (call, end) = (100 + 10 * index - below(rng, 12), 101 + 10 * index + below(rng, 12));
        let ret = if outcome == "ok" { ret } else { Value::Null };
        json!({ "client": index % 3, "key": format!("k{key}"), "f": f, "arg": arg, "ret": ret, "call": call, "return": end, "outcome": outcome })
    };
    (0..12).map(operation).collect()
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Container {
    Lines,
    Array,
    Wrapper,
    Edn,
    Table,
    /// Records are arrays.
    Tuples,
    Headerless,
}

/// The slots of a record. Each kind of operation uses only some.
const SLOTS: [&str; 13] = [
    "client", "key", "f", "written", "expected", "read", "swapped", "call", "return", "outcome", "event",
    "id", "noise",
];

#[allow(clippy::struct_excessive_bools)] // the choices are independent
struct Layout {
    container: Container,
    /// The path of each of the [`SLOTS`].
    paths: Vec<String>,
    has_events: bool,
    has_ids: bool,
    has_codes: bool,
    /// Whether zero values are omitted, as with Go's `omitempty`. Otherwise every unused slot has one.
    omits_zeros: bool,
}

impl Layout {
    fn new(rng: &mut TestRng) -> Self {
        use Container::{Array, Edn, Headerless, Lines, Table, Tuples, Wrapper};
        let container = [Lines, Lines, Array, Wrapper, Edn, Table, Tuples, Headerless][below(rng, 8)];
        let (mut names, mut positions) = (NAMES.to_vec(), 0);
        let path = |slot: usize| {
            let name = names.swap_remove(below(rng, names.len()));
            match (container, below(rng, 5)) {
                (Tuples | Headerless, _) => format!("[{slot}]"),
                _ if SLOTS[slot] == "noise" => "lane".to_owned(),
                (Table, _) | (_, 0 | 1) => name.to_owned(),
                (_, 2) => format!("{}.{name}", ["input", "output", "data"][below(rng, 3)]),
                (_, 3) => format!("x.y.{name}"),
                _ => {
                    positions += 1;
                    format!("args[{}]", positions - 1)
                }
            }
        };
        let paths = (0..SLOTS.len()).map(path).collect();
        let mut flip = || below(rng, 2) == 0;
        Self { container, paths, has_events: flip(), has_ids: flip(), has_codes: flip(), omits_zeros: flip() }
    }

    fn mapping(&self) -> String {
        let [client, key, f, written, expected, read, swapped, call, end, outcome, event, id, noise] =
            &*self.paths
        else {
            unreachable!()
        };
        let mut rules = vec![
            format!("client = {client} or 0, key = {key}, f = {f} or 0, outcome = {outcome} or 0"),
            format!("call = {call}, return = {end}, ignore = {noise}"),
            format!("write.arg = {written}, cas.expected = {expected}, cas.new = {written}"),
            format!("read.ret = {read} or null, zero-is-unset = {read}, cas.ret = {swapped} or false"),
        ];
        let word = |words: &[&str], index| self.word(words, index).to_string();
        rules.extend((0..4).map(|index| format!("{} = {}", KINDS[index], word(&KINDS, index))));
        rules.extend((0..3).map(|index| format!("{} = {}", OUTCOMES[index], word(&OUTCOMES, index))));
        rules.push(if self.has_events {
            format!("invoke if {event} is go")
        } else {
            format!("ignore = {event}")
        });
        rules.push(format!("{} = {id}", if self.has_events && self.has_ids { "id" } else { "ignore" }));
        if self.has_events {
            rules.push(format!("ignore = {event}"));
        }
        rules.extend((self.container == Container::Wrapper).then(|| "operations = run.log".to_owned()));
        rules.join("\n")
    }

    fn word(&self, words: &[&str], index: usize) -> Value {
        if self.has_codes { json!(index) } else { json!(format!("X{}", words[index])) }
    }

    /// Returns the time and the slots of each record of an operation.
    fn records(&self, id: usize, operation: &Value) -> Vec<(u64, Vec<Value>)> {
        let code = |words: &[&str], field: &str| {
            self.word(words, words.iter().position(|word| operation[field] == *word).unwrap())
        };
        let (arg, ret) = (&operation["arg"], &operation["ret"]);
        let number = |value: &Value| json!(value.as_u64().unwrap_or(0));
        let slots = vec![
            operation["client"].clone(),
            operation["key"].clone(),
            code(&KINDS, "f"),
            number(arg.get(1).unwrap_or(arg)),
            number(&arg[0]),
            number(ret),
            json!(*ret == true),
            operation["call"].clone(),
            operation["return"].clone(),
            code(&OUTCOMES, "outcome"),
            json!("go"),
            json!(id + 1),
            json!(id % 5 + 7),
        ];
        let time = |field: &str| operation[field].as_u64().unwrap();
        if !self.has_events {
            return vec![(time("call"), slots)];
        }
        let without = |names: &[&str]| -> Vec<Value> {
            slots
                .iter()
                .zip(SLOTS)
                .map(|(value, slot)| if names.contains(&slot) { Value::Null } else { value.clone() })
                .collect()
        };
        let mut end =
            without(&["key", "f", "written", "expected", "call", if self.has_ids { "client" } else { "" }]);
        end[10] = json!("back");
        vec![(time("call"), without(&["read", "swapped", "return", "outcome"])), (time("return"), end)]
    }

    fn object(&self, slots: &[Value]) -> Value {
        let mut root = Value::Object(Map::new());
        for (path, value) in self.paths.iter().zip(slots) {
            if path.starts_with("args[") {
                let args = root.as_object_mut().unwrap().entry("args").or_insert(json!([]));
                args.as_array_mut().unwrap().push(value.clone());
            } else if !(value.is_null() || self.omits_zeros && (*value == 0 || *value == false)) {
                *path.split('.').fold(&mut root, |node, name| &mut node[name]) = value.clone();
            }
        }
        root
    }

    fn write(&self, operations: &[Value]) -> String {
        let mut records: Vec<_> =
            operations.iter().enumerate().flat_map(|(id, operation)| self.records(id, operation)).collect();
        records.sort_by_key(|(time, _)| *time);
        let cell = |value: &Value| if value.is_null() { String::new() } else { value.to_string() };
        let line = |(_, slots): &(u64, Vec<Value>)| match self.container {
            Container::Edn => edn(&self.object(slots)),
            Container::Table | Container::Headerless => slots.iter().map(cell).collect::<Vec<_>>().join(","),
            Container::Tuples => json!(slots).to_string(),
            _ => self.object(slots).to_string(),
        };
        let lines: Vec<String> = records.iter().map(line).collect();
        match self.container {
            Container::Array => format!("[\n{}\n]", lines.join(",\n")),
            Container::Tuples if self.has_ids => format!("[{}]", lines.join(",")),
            Container::Wrapper => format!("{{\"run\":{{\"log\":[{}]}}}}", lines.join(",\n")),
            Container::Table => format!("{}\n{}", self.paths.join(","), lines.join("\n")),
            _ => lines.join("\n"),
        }
    }
}

fn edn(value: &Value) -> String {
    match value {
        Value::Null => "nil".to_owned(),
        Value::Array(items) => format!("[{}]", items.iter().map(edn).collect::<Vec<_>>().join(" ")),
        Value::Object(members) => {
            format!(
                "{{{}}}",
                members
                    .iter()
                    .map(|(name, value)| format!(":{name} {}", edn(value)))
                    .collect::<Vec<_>>()
                    .join(", ")
            )
        }
        other => other.to_string(),
    }
}

/// Describes the operations of a file in call order, independently of its layout.
fn describe(text: &str, options: &ReadOptions) -> Vec<String> {
    let input = Input::parse(text.as_bytes(), options)
        .unwrap_or_else(|error| panic!("{}\n{text}\n{error}", options.names));
    let history = input.history();
    let mut lines: Vec<String> = history
        .records
        .iter()
        .map(|record| {
            let (client, key) = (history.client_name(record.client), history.key_name(record.key));
            format!("{:?}", (record.call, record.end, client, key, &record.operation, &record.outcome))
        })
        .collect();
    lines.sort();
    lines
}

#[test]
fn any_layout_has_the_verdict_of_the_original() {
    let mut verdicts = Vec::new();
    for seed in 0..cases(500) {
        let mut rng = TestRng::new(seed);
        let (operations, layout) = (operations(&mut rng), Layout::new(&mut rng));
        let native = operations.iter().map(Value::to_string).collect::<Vec<_>>().join("\n");
        let (mapping, text) = (layout.mapping(), layout.write(&operations));
        let mut options = ReadOptions::default();
        (options.names, options.strict) = (mapping.parse().unwrap(), true);
        assert_eq!(
            describe(&text, &options),
            describe(&native, &ReadOptions::default()),
            "seed {seed}\n{mapping}\n{text}"
        );
        let expected = Checker::new().check_str(&native).unwrap().verdict();
        assert_eq!(verdict(&mapping, &text), expected, "seed {seed}");
        if layout.container == Container::Lines {
            let mut reader = LineReader::with_options(&options);
            let lines = text.lines().map(|line| {
                reader.read(line.as_bytes()).unwrap_or_else(|error| panic!("{mapping}\n{text}\n{error}"))
            });
            assert_eq!(
                lines.filter(|line| !matches!(line, ParsedLine::Ended { .. })).count(),
                operations.len()
            );
            let lines: Vec<String> = text.lines().map(str::to_owned).collect();
            assert_eq!(
                checker(&mapping).check_lines(lines).finish().unwrap().verdict,
                expected,
                "seed {seed}"
            );
        }
        verdicts.push(expected);
    }
    assert!(verdicts.contains(&Verdict::Pass) && verdicts.contains(&Verdict::Violation));
}
