//! Times one history of registers in several formats, against the cost of merely parsing it.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::path::Path;

use serde_json::Value;

use crate::history::{Fault, Line, STALE_PERCENT, Workload};
use crate::{CHECK, Measurement, Result, measure};

type Access<'a> = Line<'a, Option<i64>>;

/// Returns the sum of the numbers in a file, which no reader can do much sooner.
pub fn sum_numbers(path: &str) -> Result<u64> {
    let mut file = BufReader::with_capacity(1 << 17, File::open(path)?);
    let mut sum = 0_u64;
    let mut number = 0_u64;
    while let block @ [_, ..] = file.fill_buf()? {
        for &byte in block {
            if byte.is_ascii_digit() {
                number = number.wrapping_mul(10).wrapping_add((byte - b'0').into());
            } else {
                sum = sum.wrapping_add(std::mem::take(&mut number));
            }
        }
        let length = block.len();
        file.consume(length);
    }
    Ok(sum)
}

/// Spells a value that may be missing.
fn spell(value: Option<i64>, null: &str) -> String {
    value.map_or(null.to_owned(), |number| number.to_string())
}

/// Spells a time in microseconds as a date.
fn date(time: i64) -> String {
    let seconds = time / 1_000_000;
    format!("2026-05-01T00:{:02}:{:02}.{:06}Z", seconds / 60, seconds % 60, time % 1_000_000)
}

fn to_csv(lines: &[Access<'_>], spell_time: fn(i64) -> String) -> Result<String> {
    let mut text = "client,key,f,arg,ret,call,return\n".to_owned();
    for &Line { client, key, f, arg, ret, call, returned } in lines {
        let (start, end) = (spell_time(call), returned.map(spell_time).unwrap_or_default());
        writeln!(text, "{client},{key},{f},{},{},{start},{end}", spell(arg, ""), spell(ret, ""))?;
    }
    Ok(text)
}

fn with_status(lines: &[Access<'_>]) -> Result<String> {
    let mut text = String::new();
    for &Line { client, key, f, arg, ret, call, returned } in lines {
        let (value, end) = (spell(arg.or(ret), "null"), spell(returned, "null"));
        writeln!(
            text,
            r#"{{"client":{client},"op":"{f}","key":{key},"value":{value},"call":{call},"return":{end},"result":"ok"}}"#
        )?;
    }
    Ok(text)
}

struct Event<'a, V> {
    index: usize,
    time: i64,
    is_call: bool,
    line: &'a Line<'a, V>,
}

impl Event<'_, Option<i64>> {
    /// Returns Jepsen's type and value.
    fn type_and_value(&self) -> (&'static str, String) {
        let &Line { key, arg, ret, .. } = self.line;
        let (kind, value) = if self.is_call { ("invoke", arg) } else { ("ok", arg.or(ret)) };
        (kind, format!("[{key} {}]", spell(value, "nil")))
    }
}

/// Writes a line for each call and each return, in the order of their times.
fn to_events<V>(lines: &[Line<'_, V>], spell_event: fn(&Event<'_, V>) -> String) -> String {
    let mut events = Vec::new();
    for line in lines {
        events.push((line.call, true, line));
        events.extend(line.returned.map(|time| (time, false, line)));
    }
    events.sort_by_key(|&(time, is_call, _)| (time, !is_call));
    let events = events.into_iter().enumerate();
    events
        .map(|(index, (time, is_call, line))| spell_event(&Event { index, time, is_call, line }) + "\n")
        .collect()
}

fn edn_event(event: &Event<'_, Option<i64>>) -> String {
    let (Event { index, time, line: Line { client, f, .. }, .. }, (kind, value)) =
        (event, event.type_and_value());
    format!("{{:index {index}, :time {time}, :type :{kind}, :process {client}, :f :{f}, :value {value}}}")
}

fn log_event(event: &Event<'_, Option<i64>>) -> String {
    let (kind, value) = event.type_and_value();
    format!("{}\t:{kind}\t:{}\t{value}", event.line.client, event.line.f)
}

fn recorder_event(&Event { time, is_call, line, .. }: &Event<'_, Option<i64>>) -> String {
    let &Line { client, key, f, arg, ret, .. } = line;
    if is_call {
        let arg = spell(arg, "null");
        format!(r#"{{"event":"call","client":{client},"key":{key},"f":"{f}","arg":{arg},"call":{time}}}"#)
    } else {
        format!(r#"{{"event":"return","client":{client},"ret":{},"return":{time}}}"#, spell(ret, "null"))
    }
}

fn jepsen_test_event(&Event { is_call, line, .. }: &Event<'_, Value>) -> String {
    let Line { client, key, f, arg, ret, .. } = line;
    let kind = match (is_call, ret) {
        (true, _) => "invoke",
        (false, Value::Bool(false)) => "fail",
        (false, _) => "ok",
    };
    let value = if *f == "read" && !is_call { ret } else { arg };
    let value = value.to_string().replace("null", "nil").replace(',', " ");
    format!("{{:type :{kind}, :process {client}, :f :{f}, :value [{key} {value}]}}")
}

fn measure_pass(program: &Path, arguments: &[&str], file: &Path) -> Result<Measurement> {
    let measurement = measure(program, arguments, file, 10)?;
    if measurement.passes != Some(true) {
        return Err(format!("`{}` did not pass", file.display()).into());
    }
    Ok(measurement)
}

/// Times the usual Jepsen test, whose registers have five values and compare-and-set. Returns a paragraph.
fn jepsen_test(anachron: &Path, registers: &Workload, file: &Path) -> Result<String> {
    let names = &["read", "read", "write", "cas"];
    let mut json = Vec::new();
    Workload { model: "cas-register", names, values: Some(5), ..*registers }.write(1, false, &mut json)?;
    let json = String::from_utf8(json)?;
    let lines: Vec<Line<'_>> = json.lines().map(serde_json::from_str).collect::<serde_json::Result<_>>()?;
    fs::write(file, to_events(&lines, jepsen_test_event))?;
    Ok(format!(
        "\nWith five values and compare-and-set in EDN, as in the usual Jepsen test, Anachron takes {}. porcupine-rs takes {} \
         with a reader that only splits lines.\n",
        measure_pass(anachron, &CHECK, file)?,
        measure_pass(&std::env::current_exe()?, &["--peer", "jepsen"], file)?
    ))
}

/// Times a history with stale reads on most keys, in each format that the peer reads. Returns a section of the report.
pub fn benchmark_failures(anachron: &Path, registers: &Workload, seed: u64, file: &Path) -> Result<String> {
    let workload = Workload { operations: 2_000_000, keys: 2_000, fault: Fault::Lag, ..*registers };
    let mut json = Vec::new();
    workload.write(seed, true, &mut json)?;
    let json = String::from_utf8(json)?;
    let accesses: Vec<Access<'_>> =
        json.lines().map(serde_json::from_str).collect::<serde_json::Result<_>>()?;
    let lines: Vec<Line<'_>> = json.lines().map(serde_json::from_str).collect::<serde_json::Result<_>>()?;

    let mut section = format!(
        "\n## Failures by format\n\n{} operations on {} registers, where {STALE_PERCENT}% of the reads miss the last update.\n\n\
         | format | anachron | porcupine-rs |\n|---|---|---|\n",
        workload.operations, workload.keys
    );
    for (name, reader, text) in [
        ("JSON Lines", "register", &json),
        ("CSV", "csv", &to_csv(&accesses, |time| time.to_string())?),
        ("EDN", "jepsen", &to_events(&lines, jepsen_test_event)),
    ] {
        fs::write(file, text)?;
        let ours = measure(anachron, &CHECK, file, 20)?;
        let peer = measure(&std::env::current_exe()?, &["--peer", reader], file, 20)?;
        if ours.passes == Some(true) || peer.passes == Some(true) {
            return Err(format!("`{}` passed", file.display()).into());
        }
        writeln!(section, "| {name} | {ours} | {peer} |")?;
    }
    fs::remove_file(file)?;
    Ok(section)
}

/// Returns a section of the report. `file` is for temporary use.
pub fn benchmark(anachron: &Path, workload: &Workload, file: &Path) -> Result<String> {
    let mut json = Vec::new();
    workload.write(1, false, &mut json)?;
    let json = String::from_utf8(json)?;
    let lines: Vec<Access<'_>> = json.lines().map(serde_json::from_str).collect::<serde_json::Result<_>>()?;
    let synonyms = [("client", "process"), ("arg", "value"), ("call", "start"), ("return", "end")];
    let renamed = synonyms.iter().fold(json.clone(), |text, (name, synonym)| text.replace(name, synonym));

    let mut section = format!(
        "\n## Formats\n\nThe passing history of {} register operations, with an inferred model. The bare parse only adds up the file's numbers.\n\n\
         | format | anachron | bare parse |\n|---|---|---|\n",
        workload.operations
    );
    for (name, text) in [
        ("JSON Lines", &json),
        ("other field names", &renamed),
        ("a status in `result`", &with_status(&lines)?),
        ("the recorders' calls and returns", &to_events(&lines, recorder_event)),
        ("CSV", &to_csv(&lines, |time| time.to_string())?),
        ("CSV with dates", &to_csv(&lines, date)?),
        ("EDN", &to_events(&lines, edn_event)),
        ("Jepsen's text log", &to_events(&lines, log_event)),
    ] {
        fs::write(file, text)?;
        let ours = measure_pass(anachron, &CHECK, file)?;
        let bare = measure(&std::env::current_exe()?, &["--parse"], file, 10)?;
        writeln!(section, "| {name} | {ours} | {bare} |")?;
    }
    section += &jepsen_test(anachron, workload, file)?;
    fs::remove_file(file)?;
    Ok(section)
}
