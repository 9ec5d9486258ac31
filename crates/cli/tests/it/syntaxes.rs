//! Property tests: a history means the same in every syntax, and no result is dropped silently.
//!
//! `python/tests/test_frames.py` has both properties for data frames.

use anachron::check::{Checker, Verdict};
use anachron_checker::testing::TestRng;
use anachron_formats::{ReadOptions, read};
use serde_json::{Value, json};

const WORKLOADS: [&str; 6] = ["register", "queue", "counter", "set", "lock", "bank"];
const OPERATIONS: i64 = 12;

/// A result that no workload can produce.
const IMPOSSIBLE: i64 = -777;

#[derive(Clone, Debug)]
struct Op {
    client: i64,
    f: &'static str,
    arg: Value,
    ret: Value,
    /// `ok`, `fail` or `info`.
    outcome: &'static str,
    times: [i64; 2],
    /// Further fields of the operation, or of its return.
    extra: Record,
}

type Record = Vec<(&'static str, Value)>;

/// Runs operations one at a time, and widens their intervals until they overlap. The history is thus linearizable.
fn generate(workload: &str, seed: u64) -> Vec<Op> {
    let rng = &mut TestRng::new(seed);
    let mut items: Vec<i64> = Vec::new();
    let generate = |step: i64| {
        let before = items.clone();
        let value = 100 + step;
        let last = json!(items.last());
        let is_fixed = step < 2 || step == OPERATIONS - 1 || workload == "lock";
        let is_update = if is_fixed { step % 2 == 0 } else { rng.permille(500) };
        items.extend(is_update.then_some(value));
        let (f, arg, ret) = match (workload, is_update) {
            ("register", true) if step % 3 == 2 => ("cas", json!([last, value]), json!(true)),
            ("register", true) => ("write", json!(value), Value::Null),
            ("register", false) => ("read", Value::Null, last),
            ("queue", true) => ("enqueue", json!(value), Value::Null),
            ("queue", false) => ("dequeue", Value::Null, json!((!items.is_empty()).then(|| items.remove(0)))),
            ("counter", true) => ("increment", json!(value), Value::Null),
            ("counter", false) => ("read", Value::Null, json!(items.iter().sum::<i64>())),
            ("set", true) => ("add", json!(value), Value::Null),
            ("set", false) => ("read", Value::Null, json!(items)),
            ("lock", true) => ("acquire", Value::Null, json!(value)),
            ("lock", false) => ("release", Value::Null, Value::Null),
            (_, true) => ("transfer", json!([0, 1, 1]), Value::Null),
            (_, false) => ("read", Value::Null, json!([50 - items.len(), 50 + items.len()])),
        };
        let outcome = if is_fixed { "ok" } else { rng.choose(&["ok", "ok", "ok", "ok", "fail", "info"]) };
        if outcome == "fail" {
            items = before;
        }
        let mut extra = Vec::new();
        if !seed.is_multiple_of(3) {
            extra = vec![
                ("host", json!(rng.choose(&["n1", "n2"]))),
                ("latency_ms", json!(rng.below(50))),
                ("phase", json!(rng.choose(&["ok", "crash"]))),
            ];
        }
        let (client, reach) = if workload == "lock" { (step / 2 % 3, 4) } else { (step % 3, 14) };
        let times = [10 * step + 19 - rng.below_i64(reach), 10 * step + 21 + rng.below_i64(reach)];
        Op { client, f, arg, ret: if outcome == "ok" { ret } else { Value::Null }, outcome, times, extra }
    };
    (0..OPERATIONS).map(generate).collect()
}

fn wrong(result: &Value) -> Value {
    match result {
        Value::Bool(flag) => json!(!flag),
        Value::Array(_) => json!([IMPOSSIBLE]),
        _ => json!(IMPOSSIBLE),
    }
}

fn operations(ops: &[Op], names: [&'static str; 7]) -> Vec<Record> {
    let record = |op: &Op| {
        let values = [
            json!(op.client),
            json!(op.f),
            op.arg.clone(),
            json!(op.times[0]),
            op.ret.clone(),
            json!(op.times[1]),
            json!(op.outcome),
        ];
        names.into_iter().zip(values).chain(op.extra.clone()).collect()
    };
    ops.iter().map(record).collect()
}

/// Returns a record for each call and each return, in time order.
fn events(ops: &[Op], call: fn(&Op) -> Record, end: fn(&Op) -> Record) -> Vec<Record> {
    let both = |op: &Op| [(op.times[0], call(op)), (op.times[1], [end(op), op.extra.clone()].concat())];
    let mut events: Vec<_> = ops.iter().flat_map(both).collect();
    events.sort_by_key(|(time, _)| *time);
    events.into_iter().map(|(_, record)| record).collect()
}

fn jepsen_event(op: &Op, kind: &str, value: &Value, time: i64) -> Record {
    vec![
        ("process", json!(op.client)),
        ("type", json!(kind)),
        ("f", json!(op.f)),
        ("value", value.clone()),
        ("time", json!(time)),
    ]
}

fn object(record: &Record) -> Value {
    record.iter().cloned().collect()
}

fn lines(records: &[Record]) -> String {
    records.iter().map(|record| object(record).to_string() + "\n").collect()
}

fn edn_value(value: &Value) -> String {
    match value.as_str() {
        Some(word) if !word.is_empty() => format!(":{word}"),
        _ => value.to_string().replace("null", "nil"),
    }
}

fn edn(records: &[Record]) -> String {
    let entries = |record: &Record| {
        record.iter().map(|(name, value)| format!(":{name} {}", edn_value(value))).collect::<Vec<_>>()
    };
    records.iter().map(|record| ["{", &entries(record).join(", "), "}\n"].concat()).collect()
}

fn table(records: &[Record], separator: &str) -> String {
    let names: Vec<&str> =
        records.iter().max_by_key(|record| record.len()).unwrap().iter().map(|(name, _)| *name).collect();
    let row = |record: &Record| {
        let cells =
            record.iter().map(|(_, value)| if value.is_null() { String::new() } else { value.to_string() });
        cells.collect::<Vec<_>>().join(separator) + "\n"
    };
    names.join(separator) + "\n" + &records.iter().map(row).collect::<String>()
}

fn by_client(records: &[Record]) -> String {
    let array = |client: i64| {
        records
            .iter()
            .filter(|record| record[0].1 == client)
            .map(|record| object(&record[1..].to_vec()))
            .collect::<Value>()
    };
    json!({ "a": array(0), "b": array(1), "c": array(2) }).to_string()
}

/// Returns the name, the text and the mapping of each way to write a history.
fn render(ops: &[Op]) -> [(&'static str, String, &'static str); 16] {
    const RULES: &str = "client=who, f=what, arg=x or null, call=t0, ret=y or null, return=t1, outcome=how";
    let native = operations(ops, ["client", "f", "arg", "call", "ret", "return", "outcome"]);
    let aliased = operations(ops, ["worker", "op", "input", "start", "result", "end", "status"]);
    let mapped = operations(ops, ["who", "what", "x", "t0", "y", "t1", "how"]);
    let halves = events(
        ops,
        |op| {
            vec![
                ("client", json!(op.client)),
                ("event", json!("call")),
                ("f", json!(op.f)),
                ("arg", op.arg.clone()),
                ("call", json!(op.times[0])),
            ]
        },
        |op| {
            vec![
                ("client", json!(op.client)),
                ("event", json!("return")),
                ("ret", op.ret.clone()),
                ("return", json!(op.times[1])),
                ("outcome", json!(op.outcome)),
            ]
        },
    );
    let jepsen = events(
        ops,
        |op| jepsen_event(op, "invoke", &op.arg, op.times[0]),
        |op| jepsen_event(op, op.outcome, if op.ret.is_null() { &op.arg } else { &op.ret }, op.times[1]),
    );
    let log = |record: &Record| {
        record[..4].iter().map(|(_, value)| edn_value(value)).collect::<Vec<_>>().join("\t") + "\n"
    };
    [
        ("JSON Lines", lines(&native), ""),
        (
            "wrapped array",
            format!("{:#}", json!({ "history": native.iter().map(object).collect::<Value>() })),
            "",
        ),
        ("CSV", table(&native, ","), ""),
        ("aliases", lines(&aliased), ""),
        ("TSV with aliases", table(&aliased, "\t"), ""),
        ("mapped JSON", lines(&mapped), RULES),
        ("mapped EDN", edn(&mapped), RULES),
        ("mapped CSV", table(&mapped, ","), RULES),
        ("calls and returns", lines(&halves), ""),
        ("calls and returns by ID", lines(&halves).replace("client", "n"), "id=n"),
        ("operations by client", by_client(&native), "operations=*"),
        ("events by client", by_client(&jepsen), "operations=*"),
        ("JSON events", lines(&jepsen), ""),
        ("CSV events", table(&jepsen, ","), ""),
        ("EDN", edn(&jepsen), ""),
        ("log", jepsen.iter().map(log).collect(), ""),
    ]
}

#[test]
fn every_syntax_gives_the_same_verdict() {
    for (workload, seed) in
        WORKLOADS.into_iter().flat_map(|workload| (0..3).map(move |seed| (workload, seed)))
    {
        let mut ops = generate(workload, seed);
        let expected = if seed < 2 { Verdict::Pass } else { Verdict::Violation };
        if expected == Verdict::Violation {
            let last = ops.iter_mut().rfind(|op| op.f != "release").unwrap();
            last.ret = wrong(&last.ret);
        }
        for (syntax, text, rules) in render(&ops) {
            let checker = Checker::new().mapping(rules.parse().unwrap());
            let file =
                checker.check_str(&text).map(|report| report.verdict()).map_err(|error| error.to_string());
            let stream = checker.check_stream(std::io::Cursor::new(text.clone())).finish();
            let stream = stream.map(|summary| summary.verdict).map_err(|error| error.to_string());
            assert_eq!(
                [file, stream],
                [Ok(expected), Ok(expected)],
                "{workload}, seed {seed}, {syntax}:\n{text}"
            );
        }
    }
}

/// Returns the records and the ignored fields in each syntax, unless the file is rejected.
fn readings(ops: &[Op]) -> impl Iterator<Item = (&'static str, Option<Reading>)> {
    render(ops).into_iter().map(|(syntax, text, rules)| {
        let mut options = ReadOptions::default();
        options.names = rules.parse().unwrap();
        let reading = read(text.as_bytes(), &options).ok();
        (
            syntax,
            reading.map(|reading| {
                (reading.history().records.clone(), reading.ignored_fields().map(String::from).collect())
            }),
        )
    })
}

/// The same record has another meaning as an operation than as a pair of Jepsen events.
#[test]
fn intended_differences() {
    let pass = Some(Verdict::Pass);
    let violation = Some(Verdict::Violation);
    for (operation, as_operation, [call, end], as_events) in [
        (
            r#""f":"get","key":"x","ret":"""#,
            violation,
            [r#":f :get :key "x""#, r#":f :get :key "x" :value """#],
            pass,
        ),
        (
            r#""f":"write","arg":1,"prev":7"#,
            None,
            [":f :write :value 1", ":f :write :value 1 :prev 7"],
            violation,
        ),
        (r#""f":"cas","arg":[null,1]"#, None, [":f :cas :value [nil 1]", ":f :cas"], pass),
        (r#""op":"write","arg":1"#, pass, [":op :write :value 1", ":op :write :value 1"], None),
    ] {
        let verdict = |text: String| Checker::new().check_str(&text).ok().map(|report| report.verdict());
        assert_eq!(
            verdict(format!(r#"{{"client":0,{operation},"call":0,"return":1}}"#)),
            as_operation,
            "{operation}"
        );
        assert_eq!(
            verdict(format!("{{:process 0 :type :invoke {call}}}\n{{:process 0 :type :ok {end}}}")),
            as_events,
            "{end}"
        );
    }
}

/// The records of a history, and its ignored fields.
type Reading = (Vec<anachron_history::Record>, Vec<String>);

mod slow {
    use super::*;

    #[test]
    fn changing_a_result_changes_the_history_or_names_the_field() {
        let mut compared = 0;
        for (workload, seed) in WORKLOADS.into_iter().zip(0..) {
            // With a second field, each result is recorded twice, and only the copy changes.
            for second in [None, Some("output"), Some("response"), Some("answer")] {
                let mut ops = generate(workload, seed);
                for op in &mut ops {
                    op.extra.extend(second.map(|name| (name, op.ret.clone())));
                }
                let originals: Vec<_> = readings(&ops).collect();
                for index in (0..ops.len()).filter(|&index| !ops[index].ret.is_null()).take(2) {
                    let empty = second.into_iter().flat_map(|_| [Value::Null, json!(0), json!("")]);
                    for value in empty.chain([wrong(&ops[index].ret)]) {
                        let mut changed = ops.clone();
                        let op = &mut changed[index];
                        *(if second.is_some() { &mut op.extra.last_mut().unwrap().1 } else { &mut op.ret }) =
                            value;
                        for ((syntax, new), (_, old)) in readings(&changed).zip(&originals) {
                            let (before, _) =
                                old.as_ref().unwrap_or_else(|| panic!("{workload}, {syntax}, {second:?}"));
                            let is_noticed = new.is_none_or(|(after, ignored)| {
                                after != *before || ignored.iter().any(|name| Some(&**name) == second)
                            });
                            // A log has no second field.
                            assert!(
                                is_noticed || syntax == "log" && second.is_some(),
                                "{syntax}: {:?}",
                                changed[index]
                            );
                            compared += 1;
                        }
                    }
                }
            }
        }
        assert_eq!(compared, WORKLOADS.len() * 2 * 13 * 16);
    }
}
