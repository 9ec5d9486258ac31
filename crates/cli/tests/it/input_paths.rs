//! Property test: the verdict does not depend on how a history reaches `anachron check`.
//!
//! `ANACHRON_HISTORIES` sets the number of histories per model, and `ANACHRON_SEED` the first seed.

use std::io::Write as _;

use anachron_checker::Model;
use anachron_checker::testing::{self, Shape, TestRng};
use anachron_formats::write_json_lines;
use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::Outcome;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};

use crate::harness::{TestCommand, TestDir};

/// Makes `command` treat every input as too large to hold in memory.
pub(crate) fn as_large(command: TestCommand) -> TestCommand {
    command.env("ANACHRON_TEST_LARGE_INPUT_BYTES", "0")
}

fn env_or(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().expect("a number"))
}

/// Generates a history that may contain a violation, timeouts and failed operations.
fn random_history(model: Model, rng: &mut TestRng) -> History {
    let is_register = matches!(model, Model::Register | Model::CasRegister | Model::KeyValue);
    // A stream is checked in batches of 512 operations, so some histories have to be longer than that.
    let is_large = rng.permille(80);
    let shape = Shape {
        model,
        operations: if is_large { 550 + rng.index(200) } else { 4 + rng.index(16) },
        concurrency: 1 + rng.index(3),
        values: if is_register { rng.choose(&[0, 0, 4]) } else { 0 },
        keys: if model == Model::Transactions { 1 } else { rng.choose(&[1, 1, 3]) },
        unknown_permille: if is_large { rng.choose(&[0, 5]) } else { rng.choose(&[0, 100, 300]) },
        seed: rng.next_u64(),
    };
    let mut history = testing::linearizable(&shape);
    match rng.below(6) {
        0 | 1 => drop(testing::inject_violation(&mut history, rng.next_u64())),
        2 => drop(testing::inject_false_failure(&mut history, rng.next_u64())),
        3 => drop(testing::inject_duplicate(&mut history, rng.next_u64())),
        _ => {}
    }
    history
}

/// Returns a random non-decreasing map of the timestamps `0..=last`, which may merge them or move them to the extremes.
fn random_clock(last: i64, rng: &mut TestRng) -> impl Fn(i64) -> i64 + use<> {
    let tick = rng.choose(&[1, 1, 8, 64]);
    let (low, high) =
        (rng.below_i64(last.unsigned_abs() / 2 + 1), last - rng.below_i64(last.unsigned_abs() / 2 + 1));
    let kind = rng.below(8);
    move |time| match kind {
        0 => (time / tick).saturating_add(i64::MAX - high / tick),
        1 => i64::MIN + (time - low).max(0) / tick,
        2 if time <= low => i64::MIN,
        2 | 3 if time >= high => i64::MAX,
        4 => (time / tick - last / tick / 2) * (i64::MAX / (last + 1)),
        5 => time / tick - last,
        _ => time / tick,
    }
}

/// Sorts records as a recorder would log them: on completion, with timeouts at any later position.
fn sort_as_logged(records: &mut [Record], last: i64, rng: &mut TestRng) {
    let delay = rng.choose(&[1, last.unsigned_abs() / 4 + 1, 4 * last.unsigned_abs() + 1]);
    records.sort_by_cached_key(|record| match (&record.outcome, record.end) {
        (Outcome::Unknown, _) | (_, None) => record.call.0 + rng.below_i64(delay),
        (_, Some(end)) => end.0,
    });
}

/// Returns the smallest positive `--lag` that the records satisfy.
fn required_lag(records: &[Record]) -> usize {
    let logged: Vec<&Record> = records.iter().filter(|record| record.outcome != Outcome::Failed).collect();
    let is_ok = |record: &Record| matches!(record.outcome, Outcome::Ok(_));
    let lags = logged.iter().enumerate().filter(|(_, record)| is_ok(record)).filter_map(|(index, record)| {
        Some(index - logged[..index].iter().position(|other| is_ok(other) && other.call > record.call)?)
    });
    lags.max().unwrap_or(0).max(1)
}

/// Splits each line into a call and a return. `original` has the same records before their timestamps were merged.
fn as_events(lines: &str, original: &[Record]) -> String {
    let mut events: Vec<(i64, usize, Value)> = Vec::new();
    for (line, record) in lines.lines().zip(original) {
        let line: Value = serde_json::from_str(line).expect("a JSON object");
        let pick = |event: &str, names: &[&str]| {
            let mut fields = json!({ "event": event, "client": line["client"] });
            for &name in names.iter().filter(|&&name| line.get(name).is_some()) {
                fields[name] = line[name].clone();
            }
            fields
        };
        events.push((record.call.0, 0, pick("call", &["key", "f", "arg", "call"])));
        let end = record.end.filter(|_| record.outcome != Outcome::Unknown);
        let mut fields = pick("return", &["ret", "return", "outcome"]);
        if end.is_none() {
            fields = pick("return", &[]);
            (fields["return"], fields["outcome"]) = (line["call"].clone(), json!("unknown"));
        }
        events.push((end.unwrap_or(record.call).0, 1, fields));
    }
    events.sort_by_key(|&(time, rank, _)| (time, rank));
    events.iter().map(|(.., event)| event.to_string() + "\n").collect()
}

pub(crate) fn gzip(text: &str) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(text.as_bytes()).and_then(|()| encoder.finish()).expect("writing to memory")
}

/// Checks one random history through every input path. Returns the common exit code, or `None` if a search
/// ran out of time.
fn check_all_input_paths(model: Model, seed: u64, dir: &TestDir) -> Option<i32> {
    let rng = &mut TestRng::new(seed);
    let mut history = random_history(model, rng);
    let last = history.records.iter().map(|record| record.end.unwrap_or(record.call).0).max().unwrap_or(0);
    sort_as_logged(&mut history.records, last, rng);
    let original = history.records.clone();
    let clock = random_clock(last, rng);
    for record in &mut history.records {
        record.call = Timestamp(clock(record.call.0));
        record.end = record.end.map(|end| Timestamp(clock(end.0)));
    }
    let mut text = Vec::new();
    write_json_lines(&history, &mut text).expect("writing to memory");
    let text = String::from_utf8(text).expect("JSON is UTF-8");
    dir.write("history.jsonl", &text).write("history.jsonl.gz", gzip(&text));

    let initial =
        if model.has_initial() { format!("--initial {}", testing::initial(model)) } else { String::new() };
    let lag = required_lag(&history.records);
    let check = |input: &str| {
        dir.anachron(&format!("check {input} --model {model} {initial} --lag {lag} --budget 200ms"))
    };
    let mut paths = vec![
        ("gzip file", check("history.jsonl.gz")),
        ("large file", as_large(check("history.jsonl"))),
        ("large stream", as_large(check("-")).stdin(text.clone())),
        ("large stream of events", as_large(check("-")).stdin(as_events(&text, &original))),
    ];
    paths.push(if rng.permille(500) {
        ("stream", check("-").stdin(text.clone()))
    } else {
        ("large gzip stream", as_large(check("-")).stdin(gzip(&text)))
    });
    let file_output = check("history.jsonl").run();
    assert!(matches!(file_output.code, 0 | 1 | 3 | 5), "{model}, seed {seed}: {}", file_output.stderr);
    if file_output.code == 3 {
        return None;
    }
    let mut is_decided = true;
    for (path, command) in paths {
        let output = command.run();
        let is_out_of_time = output.code == 3 && output.stdout.contains("--budget");
        is_decided &= !is_out_of_time;
        // A stream whose buffer is gone has no verdict if it cannot keep a client's order.
        let lacks_buffer = output.code == 3 && output.stdout.contains("the stream is too large");
        assert!(
            output.code == file_output.code || is_out_of_time || lacks_buffer,
            "{model}, seed {seed}, lag {lag}: exit code {} for the file, {} for the {path}\n{}{}\n{}",
            file_output.code,
            output.code,
            output.stdout,
            output.stderr,
            if history.records.len() < 50 { &text } else { "" }
        );
    }
    is_decided.then_some(file_output.code)
}

mod slow {
    use super::*;

    #[test]
    fn every_input_path_gives_the_same_verdict() {
        let dir = TestDir::new();
        let (first, histories) = (env_or("ANACHRON_SEED", 0), env_or("ANACHRON_HISTORIES", 8));
        let models = [
            Model::Register,
            Model::KeyValue,
            Model::CasRegister,
            Model::Queue,
            Model::Stack,
            Model::Transactions,
        ];
        let mut codes = Vec::new();
        for (offset, model) in (0..).zip(models) {
            codes.extend(
                (first..first + histories).map(|seed| check_all_input_paths(model, seed * 8 + offset, &dir)),
            );
        }
        let count = |code| codes.iter().filter(|&&other| other == code).count();
        let (passes, violations, undecided) = (count(Some(0)), count(Some(1)), count(None));
        println!("{passes} passes, {violations} violations, {undecided} undecided");
        assert!(passes * 8 > codes.len() && violations * 8 > codes.len() && undecided * 4 < codes.len());
    }
}
