//! Writes random histories whose keys and values could be mistaken for numbers in every format that can hold them. Each file
//! must get the verdict of the naive checker on the original, or have an ambiguous field whose other reading gives it.

use anachron_checker::testing::TestRng;
use anachron_checker::{CheckOptions, Model, VerdictKind, check, naive};
use anachron_formats::{ReadOptions, Reading, read};
use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};
use serde_json::json;

/// The keys, the clients and the values of a history each come from one of these.
const TOKENS: [&[&str]; 6] = [
    &["9fc1", "0e41", "0e87", "1e03", "1000", "0"],
    &["78e51061", "1e999", "2e999", "12345678", "00000000"],
    &["1", "1.0", "1.00", "1e0", "10e-1", "01", "-0", "0"],
    &["7", "8", "007", "2.5", "18446744073709551616", "18446744073709551617"],
    &["a", "\"a\"", " a", "a ", "a,b", "a;b", "1", "\"1\"", " 1"],
    &["true", "True", "\"true\"", "x", "1E3", "1e3"],
];

struct Access {
    client: &'static str,
    key: &'static str,
    /// The expected value of a compare-and-set, which always succeeds.
    expected: Option<&'static str>,
    is_read: bool,
    /// The value that is written or read.
    value: Option<&'static str>,
    call: i64,
    end: i64,
}

impl Access {
    fn name(&self) -> &'static str {
        match (self.is_read, self.expected) {
            (true, _) => "read",
            (false, None) => "write",
            (false, Some(_)) => "cas",
        }
    }

    fn argument(&self) -> serde_json::Value {
        match (self.is_read, self.expected) {
            (true, _) => json!(null),
            (false, None) => json!(self.value),
            (false, Some(expected)) => json!([expected, self.value]),
        }
    }

    fn result(&self) -> serde_json::Value {
        if self.is_read { json!(self.value) } else { json!(self.expected.map(|_| true)) }
    }

    fn record(&self) -> Record {
        let value = self.value.map_or(Value::Null, Value::from);
        let (operation, reply) = match (self.is_read, self.expected) {
            (true, _) => (Operation::Read, Reply::Value(value)),
            (false, None) => (Operation::Write(value), Reply::Done),
            (false, Some(expected)) => {
                (Operation::CompareAndSet { expected: expected.into(), new: value }, Reply::Answer(true))
            }
        };
        let (call, end) = (Timestamp(self.call), Some(Timestamp(self.end)));
        Record { client: ClientId(0), key: Key(0), operation, call, end, outcome: Outcome::Ok(reply) }
    }
}

/// Generates operations that each overlap the next. An observed value is usually the latest one, and always a written one.
fn generate(rng: &mut TestRng) -> Vec<Access> {
    let [clients, keys, values] = [(); 3].map(|()| rng.choose(&TOKENS));
    let keys = [(); 2].map(|()| rng.choose(keys));
    let mut accesses: Vec<Access> = Vec::new();
    for step in 0..4 + rng.index(12) {
        let key = rng.choose(&keys);
        // On a key that never holds it, a zero means "no value".
        let is_foreign_zero =
            |access: &Access| access.key != key && access.value.is_some_and(|value| value.parse() == Ok(0.0));
        let written: Vec<&Access> =
            accesses.iter().filter(|access| !access.is_read && !is_foreign_zero(access)).collect();
        let is_stale = !written.is_empty() && rng.permille(200);
        let observed = if is_stale {
            rng.choose(&written).value
        } else {
            written.iter().rfind(|access| access.key == key).and_then(|access| access.value)
        };
        let is_read = step > 0 && rng.permille(500);
        let call = 10 * i64::try_from(step).expect("a short history");
        accesses.push(Access {
            client: clients[step % clients.len()],
            key,
            expected: if !is_read && rng.permille(250) { observed } else { None },
            is_read,
            value: if is_read { observed } else { Some(rng.choose(values)) },
            call,
            end: call + rng.choose(&[5, 15]),
        });
    }
    accesses
}

fn is_linearizable(accesses: &[Access]) -> bool {
    accesses.iter().all(|first| {
        let records = accesses.iter().filter(|access| access.key == first.key).map(Access::record).collect();
        let history = History { records, ..History::default() };
        naive::linearization(&history, &CheckOptions::new(Model::CasRegister)).is_some()
    })
}

/// Returns the calls and the returns in time order, each with its time, its type and its value.
fn events(accesses: &[Access]) -> Vec<(i64, &'static str, &Access, serde_json::Value)> {
    let mut events = Vec::new();
    for access in accesses {
        events.push((access.call, "invoke", access, access.argument()));
        events.push((
            access.end,
            "ok",
            access,
            if access.is_read { access.result() } else { access.argument() },
        ));
    }
    events.sort_by_key(|&(time, ..)| time);
    events
}

/// When a table's writer quotes a cell.
#[derive(Clone, Copy, PartialEq)]
enum Quoting {
    IfNeeded,
    Strings,
    Always,
}

fn table(
    header: &str,
    separator: char,
    quoting: Quoting,
    rows: impl Iterator<Item = serde_json::Value>,
) -> String {
    let cell = |value: &serde_json::Value| {
        let text = value.as_str().map_or_else(|| value.to_string().replace("null", ""), str::to_owned);
        let is_needed = text.contains([separator, '"', ' ']);
        let is_quoted =
            is_needed || quoting == Quoting::Always || quoting == Quoting::Strings && value.is_string();
        if is_quoted { format!("\"{}\"", text.replace('"', "\"\"")) } else { text }
    };
    let separator = separator.to_string();
    let row = |row: serde_json::Value| {
        row.as_array().expect("a row").iter().map(cell).collect::<Vec<_>>().join(&separator)
    };
    lines([header.replace(',', &separator)].into_iter().chain(rows.map(row)))
}

fn lines(lines: impl Iterator<Item = impl ToString>) -> String {
    lines.map(|line| line.to_string() + "\n").collect()
}

/// Returns a history in each format, with the mapping that it needs.
fn files(accesses: &[Access]) -> Vec<(String, &'static str)> {
    let events = events(accesses);
    let process =
        |access: &Access| accesses.iter().position(|other| other.client == access.client).expect("a client");
    let edn = |value: &serde_json::Value| value.to_string().replace("null", "nil");
    let operations = || {
        accesses.iter().map(|a| json!([a.client, a.key, a.name(), a.argument(), a.result(), a.call, a.end]))
    };
    let native = accesses.iter().map(|a| {
        json!({"client": a.client, "key": a.key, "f": a.name(), "arg": a.argument(), "ret": a.result(), "call": a.call, "return": a.end})
    });
    let porcupine = accesses.iter().map(|a| {
        json!({"ClientId": a.client, "Input": {"Op": a.name(), "Key": a.key, "Value": a.argument()}, "Call": a.call, "Output": {"Value": a.result()}, "Return": a.end})
    });
    let recorder = events.iter().map(|&(time, kind, a, _)| match kind {
        "invoke" => json!({"event": "call", "client": a.client, "key": a.key, "f": a.name(), "arg": a.argument(), "call": time}),
        _ => json!({"event": "return", "client": a.client, "ret": a.result(), "return": time}),
    });
    let json_events = events
        .iter()
        .map(|(_, kind, a, value)| json!({"type": kind, "process": a.client, "key": a.key, "f": a.name(), "value": value}));
    let maps = events.iter().map(|(_, kind, a, value)| {
        format!(
            "{{:process {}, :type :{kind}, :f :{}, :key {}, :value {}}}",
            process(a),
            a.name(),
            json!(a.key),
            edn(value)
        )
    });
    let columns = || {
        events.iter().map(|(_, kind, a, value)| {
            format!("{}\t:{kind}\t:{}\t[{} {}]", process(a), a.name(), json!(a.key), edn(value))
        })
    };
    let event_rows =
        events.iter().map(|(time, kind, a, value)| json!([time, kind, a.client, a.name(), a.key, value]));

    let header = "client,key,f,arg,ret,call,return";
    vec![
        (lines(native.clone()), ""),
        (serde_json::to_string_pretty(&native.collect::<Vec<_>>()).expect("JSON"), ""),
        (lines(porcupine), ""),
        (lines(recorder), ""),
        (lines(json_events), ""),
        (lines(maps), ""),
        (lines(columns().map(|event| format!("[{event}]"))), ""),
        (lines(columns()), ""),
        (lines(columns().map(|event| format!("INFO  jepsen.util - {event}"))), ""),
        (table(header, ',', Quoting::IfNeeded, operations()), ""),
        (table(header, ',', Quoting::Strings, operations()), ""),
        (table(header, '|', Quoting::Always, operations()), ""),
        (table("worker,object,op,value,result,start,end", '\t', Quoting::IfNeeded, operations()), ""),
        (
            table("who,row,f,sent,got,call,return", ';', Quoting::IfNeeded, operations()),
            "client=who,key=row,arg=sent,ret=got",
        ),
        (table("time,type,process,f,key,value", ',', Quoting::IfNeeded, event_rows), ""),
    ]
}

mod slow {
    use super::*;

    #[test]
    fn every_format_gives_the_verdict_of_the_original() {
        let mut rng = TestRng::new(41);
        // For each format, the numbers of violations, passes and refusals.
        let mut counts = [[0; 3]; 15];
        let rounds = test_support::cases(300, 1_000);
        for _ in 0..rounds {
            let accesses = generate(&mut rng);
            let expected = is_linearizable(&accesses);
            for ((text, mapping), counts) in files(&accesses).into_iter().zip(&mut counts) {
                let mut options = ReadOptions::default();
                options.names = mapping.parse().unwrap_or_default();
                options.keys =
                    if text.contains("\t:invoke") { anachron_formats::Keys::Tuples } else { options.keys };
                let read = |options: &ReadOptions| {
                    read(text.as_bytes(), options).unwrap_or_else(|error| panic!("{error}\n{text}"))
                };
                let passes = |reading: &Reading| {
                    let verdict = check(reading.history(), &CheckOptions::new(Model::CasRegister));
                    verdict.expect("a register").kind() == VerdictKind::Linearizable
                };
                let reading = read(&options);
                if passes(&reading) == expected {
                    counts[usize::from(expected)] += 1;
                    continue;
                }
                // The command refuses a file whose readings disagree, and offers the right one.
                let mut others =
                    reading.ambiguities.open.iter().map(|field| read(&field.other.options(&options)));
                assert!(others.any(|other| passes(&other) == expected), "{text}");
                counts[2] += 1;
            }
        }
        assert!(
            counts
                .iter()
                .all(|&[violations, passes, _]| violations > rounds * 15 / 100 && passes > rounds * 3 / 10),
            "{counts:?}"
        );
        // Only the six tables can be ambiguous.
        let refusing = counts.iter().filter(|[.., refusals]| *refusals > 0).count();
        assert!(
            (1..=6).contains(&refusing) && counts.iter().all(|[.., refusals]| *refusals < rounds / 4),
            "{counts:?}"
        );
    }
}
